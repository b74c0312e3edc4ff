"""How the replicas of a large logged database, spread bucket or table catch up while a client overwrites random keys at a fixed
rate. Three nodes run on default settings, apart from memory_limit. Each phase prints its result when it ends.

  load     writes every key once
  healthy  measures what the nodes read and write for each of the client's writes
  crash    kills a node without the client, starts it again, and waits for its Merkle trees and for `eddyctl repair --all --wait`
  replace  kills the other such node, replaces it with an empty node, and also waits for the transfer
  check    stops the client and the third node, and reads the keys from the two nodes that had to catch up

The results:

  ready_s, transferred_s, trees_built_s, in_sync_s  until the node serves clients, has its partitions, has its trees, is verified equal
  read_mib, node_read_mib                           file reads of all nodes, and of the recovering node
  read_bytes_per_write                              file reads for each write of the healthy phase
  disk_reads_per_record                             growth of eddy_store_disk_reads_total, divided by the number of keys
  disk_reads_per_record_beyond_healthy              the same, less what the client's writes needed in the healthy phase

Times count from the node's start. Bytes and disk reads are summed over the nodes, and compactions are listed separately.
The exit code is 10 if an acknowledged write is lost or a phase does not end in time; the build of --against does not count."""

import argparse
import concurrent.futures
import contextlib
import dataclasses
import shutil
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterable, Iterator
from typing import Any

from bench_console import check_programs, fail, folder_of, parser_of, positive, say, show, show_json
from bench_servers import settle
from soak import BROKEN, DATA_BYTES_MAX, MIB, Cluster, bytes_of, check_room, size
from soak_parts.soak_costs import Usage, metrics_of, read_by_loop, usage_of
from soak_parts.soak_database import LOADED_VERSION, Database, Strings
from soak_parts.soak_items import VALUE_BYTES_MAX, Items

POLL_SECONDS, PROGRESS_SECONDS, SETTLE_SECONDS = 0.25, 20, 120
WRITE_EVERY_SECONDS = 0.01
PIPELINE_MAX = 1000
KINDS: dict[str, Callable[[list[str]], Database]] = {
    "logged": Database, "spread": lambda hosts: Database(hosts, "spread bucket", 0), "table": Items}
COMPARED = ("seconds", "read_mib", "node_read_mib", "written_mib", "compaction_written_mib")

Row = dict[str, Any]


@contextlib.contextmanager
def writing(strings: Strings, rate: int) -> Iterator[None]:
    """Overwrites keys on another thread. Slow replies make the next pipeline longer, which keeps up the rate."""
    stop = threading.Event()

    def write() -> None:
        began, passed = time.monotonic(), 0
        while not stop.wait(WRITE_EVERY_SECONDS):
            due = int((time.monotonic() - began) * rate)
            strings.overwrite(min(due - passed, PIPELINE_MAX))
            passed = due

    with concurrent.futures.ThreadPoolExecutor() as pool:
        writer = pool.submit(write)
        try:
            yield
        finally:
            stop.set()
        writer.result()


@dataclasses.dataclass(frozen=True)
class Totals:
    seconds: float
    usage: Usage
    disk_reads: int
    records_copied: int
    operations: int
    failures: int

    def __sub__(self, other: "Totals") -> "Totals":
        return Totals(*(getattr(self, field.name) - getattr(other, field.name) for field in dataclasses.fields(self)))

    def row(self) -> Row:
        return {"seconds": round(self.seconds, 1), "ops_per_s": round(self.operations / self.seconds), "failed_ops": self.failures,
                **{f"{name}_mib": round(total / MIB, 1) for name, total in dataclasses.asdict(self.usage).items()}}


class CatchUp:
    def __init__(self, options: argparse.Namespace, cluster: Cluster, database: Database) -> None:
        self.options, self.cluster, self.database = options, cluster, database
        self.strings = Strings(database, options.data, options.value_bytes, seed=1)
        self.rows: list[Row] = []
        self.late: list[str] = []
        self.disk_reads_per_write = 0.0  # while all nodes are healthy
        self.progress_at = time.monotonic()

    def metrics(self) -> dict[int, dict[str, float]]:
        """Of the nodes that should be running."""
        for process in self.cluster.processes:
            if process.poll() is not None:
                fail(self.cluster.end_of(process))
        return {k: metrics_of(self.cluster.host(k)) for k, process in self.cluster.running.items() if process in self.cluster.processes}

    def totals(self) -> Totals:
        nodes = self.metrics().values()
        return Totals(time.monotonic(), sum(map(read_by_loop, nodes), usage_of(process.pid for process in self.cluster.processes)),
                      int(sum(node["store_disk_reads_total"] for node in nodes)),
                      int(sum(node["sync_pulled_total"] + node["sync_pushed_total"] for node in nodes)),
                      self.database.operations, self.database.failures)

    def use_leader(self) -> int:
        """Sends the client to the database's leader, or else to the first running node, and returns that node."""
        leader: int = self.cluster.wait_for_leader() if self.options.kind == "logged" else min(self.metrics())
        self.database.host = self.cluster.host(leader)
        return leader

    def is_progress_due(self) -> bool:
        if time.monotonic() < self.progress_at + PROGRESS_SECONDS:
            return False
        self.progress_at = time.monotonic()
        return True

    def is_late(self, what: str, before: Totals) -> bool:
        if time.monotonic() < before.seconds + self.options.timeout:
            return False
        self.late.append(f"{what} within {self.options.timeout} s; --timeout allows more time")
        return True

    def finish(self, phase: str, row: Row) -> None:
        self.rows.append({"phase": phase, **row})
        line = f"{phase}: " + ", ".join(f"{name} {'not reached' if value is None else value}" for name, value in row.items())
        if self.options.json:
            say(self.options, line)
        else:
            print(line, flush=True)

    def load(self) -> None:
        self.use_leader()
        before = self.totals()
        for keys in self.strings.batches(self.strings.keys):
            if self.is_late("the keys were not loaded", before):
                return
            self.strings.load(keys)
            if self.is_progress_due():
                say(self.options, f"load: {keys[-1] / len(self.strings.keys):.0%}")
        settle(self.cluster, seconds=SETTLE_SECONDS)
        self.finish("load", {"keys": len(self.strings.keys), **(self.totals() - before).row()})

    def healthy(self) -> None:
        before = self.totals()
        time.sleep(self.options.healthy_seconds)
        used = self.totals() - before
        writes = max(used.operations, 1)
        self.disk_reads_per_write = used.disk_reads / writes
        self.finish("healthy", {**used.row(), "read_bytes_per_write": used.usage.read // writes,
                                "written_bytes_per_write": used.usage.written // writes,
                                "disk_reads_per_write": round(self.disk_reads_per_write, 2)})

    def until_trees_are_built(self, k: int) -> Iterator[None]:
        while not self.cluster.has_trees(k):
            yield

    def wait(self, k: int, state: str, polls: Iterable[None], before: Totals) -> bool:
        for _ in polls:
            if self.is_late(f"n{k} did not reach '{state}'", before):
                return False
            if state != "ready" and self.is_progress_due():
                used = self.totals() - before
                say(self.options, f"n{k} waits for '{state}': {used.seconds:.0f} s, {used.usage.read // MIB:,} MiB read, "
                    f"{used.records_copied:,} records copied, background work at {self.metrics()[k]['background_percent']:.0f} %")
            time.sleep(POLL_SECONDS)
        return True

    def recover(self, k: int, replaces: bool) -> None:
        cluster = self.cluster
        cluster.end(k, subprocess.Popen.kill).wait()
        if replaces:
            shutil.rmtree(cluster.directory(k))
        time.sleep(self.options.down_seconds)
        before = self.totals()
        cluster.begin(k, *(("--replace", f"n{k}") if replaces else ()))
        states = {"ready": cluster.until(k, "health"), **({"transferred": cluster.until(k, "cluster", "wait")} if replaces else {}),
                  "trees_built": self.until_trees_are_built(k), "in_sync": cluster.until(k, "repair", "--all", "--wait")}
        row: Row = {"node": f"n{k}", **{f"{state}_s": None for state in states}}
        for state, polls in states.items():
            if not self.wait(k, state, polls, before):
                break
            row[f"{state}_s"] = round(time.monotonic() - before.seconds, 1)
        if row["ready_s"] is None:
            fail(self.late[-1])
        used = self.totals() - before
        beyond_writes = max(used.disk_reads - self.disk_reads_per_write * used.operations, 0)
        of_node = usage_of([cluster.running[k].pid]) + read_by_loop(self.metrics()[k])
        self.finish("replace" if replaces else "crash", {
            **row, **used.row(), "node_read_mib": round(of_node.read / MIB, 1),
            "records_copied": used.records_copied, "disk_reads_per_record": round(used.disk_reads / len(self.strings.keys), 2),
            "disk_reads_per_record_beyond_healthy": round(beyond_writes / len(self.strings.keys), 2)})

    def check(self, untouched: int) -> None:
        # Until a replacement is complete, a quorum needs both old nodes.
        if not self.late:
            self.cluster.end(untouched, subprocess.Popen.kill).wait()
        self.use_leader()
        wanted = [key for key, version in enumerate(self.strings.versions.acknowledged)
                  if version != LOADED_VERSION or key % self.options.check_every == 0]
        before, checked = self.totals(), 0
        for keys in self.strings.batches(wanted):
            if self.is_late("the keys were not checked", before):
                break
            self.strings.check(keys)
            checked += len(keys)
            if self.is_progress_due():
                say(self.options, f"check: {checked / len(wanted):.0%}")
        self.cluster.look_at_memory()
        self.finish("check", {"keys": checked, "wrong": self.database.wrong_replies, "seconds": round(time.monotonic() - before.seconds, 1),
                              "node_memory_max_mib": max(self.cluster.memory_bytes_max.values()) // MIB})

    def run(self) -> None:
        self.load()
        if self.late:
            return
        leader = self.use_leader()
        crashed, replaced = (k for k in self.cluster.running if k != leader)
        with writing(self.strings, self.options.rate):
            self.healthy()
            self.recover(crashed, replaces=False)
            self.recover(replaced, replaces=True)
        self.check(leader)


def parse_options(arguments: list[str]) -> argparse.Namespace:
    parser: argparse.ArgumentParser = parser_of("./dev bench --catch-up", __doc__)
    parser.add_argument("--kind", choices=KINDS, default="logged", help="a logged database, a spread bucket or a DynamoDB table [logged]")
    parser.add_argument("--against", metavar="OTHER", help="afterwards measure the eddyd and eddyctl in this folder, and compare")
    parser.add_argument("--data", type=bytes_of, metavar="SIZE", help="of all values, such as 2.5G [256M]")
    parser.add_argument("--value-bytes", type=positive, default=2000, metavar="N", help="of each value [2000]")
    parser.add_argument("--memory", type=bytes_of, default=256 * MIB, metavar="SIZE", help="memory_limit of each node [256M]")
    parser.add_argument("--rate", type=positive, default=1000, metavar="N", help="writes a second [1000]")
    parser.add_argument("--healthy-seconds", type=positive, metavar="N", help="of the healthy phase [60, one period of anti-entropy]")
    parser.add_argument("--down-seconds", type=positive, metavar="N", help="for which a killed node stays down [5]")
    parser.add_argument("--check-every", type=positive, default=1, metavar="N",
                        help="of the keys that were never overwritten, check only every Nth [1]")
    parser.add_argument("--timeout", type=positive, default=1800, metavar="SECONDS", help="for each phase [1800]")
    parser.set_defaults(nodes=3, cache=False)
    options = parser.parse_args(arguments)
    if options.data is None:
        options.data = (16 if options.quick else 256) * MIB
    options.healthy_seconds = options.healthy_seconds or (3 if options.quick else 60)
    options.down_seconds = options.down_seconds or (1 if options.quick else 5)
    if not MIB <= options.data <= DATA_BYTES_MAX:
        parser.error(f"--data must be {size(MIB)} to {size(DATA_BYTES_MAX)}")
    value_bytes_max = VALUE_BYTES_MAX if options.kind == "table" else MIB
    if options.value_bytes > value_bytes_max:
        parser.error(f"--value-bytes must be at most {value_bytes_max}")
    check_programs(options, "eddyd", "eddyctl")
    options.other = options.against and argparse.Namespace(**{**vars(options), "bin": options.against})
    if options.other:
        check_programs(options.other, "eddyd", "eddyctl")
    return options


def measure(options: argparse.Namespace) -> Row:
    with folder_of(options) as folder:
        check_room(options, folder)
        with Cluster(options, folder) as cluster, contextlib.closing(KINDS[options.kind](list(cluster.hosts().values()))) as database:
            say(options, f"{options.bin}: nodes on {', '.join(cluster.hosts().values())}, with data and logs in {folder}")
            if isinstance(database, Items):
                database.create()
            benchmark = CatchUp(options, cluster, database)
            benchmark.run()
    broken = benchmark.late + database.complaints
    if not options.json:
        print("\n".join(f"BROKEN: {text}" for text in broken) or "KEPT: both nodes caught up, and no checked key has lost a write")
    return {"kept": not broken, "broken": broken, "phases": benchmark.rows}


def show_comparison(this: Row, other: Row) -> None:
    show(["phase", "", "this build", "the other", "ratio"],
         [[ours["phase"], name, str(ours[name]), str(theirs[name]), f"{ours[name] / theirs[name]:.2f}" if theirs[name] else ""]
          for ours, theirs in zip(this["phases"], other["phases"]) for name in COMPARED if name in ours])


def main(arguments: list[str]) -> None:
    options = parse_options(arguments)
    result = measure(options)
    if options.other:
        result["other"] = measure(options.other)
    if options.json:
        show_json({"kind": options.kind, "data_bytes": options.data, "value_bytes": options.value_bytes,
                   "memory_limit_bytes": options.memory, "rate": options.rate, **result})
    elif options.other:
        show_comparison(result, result["other"])
    if not result["kept"]:
        sys.exit(BROKEN)
