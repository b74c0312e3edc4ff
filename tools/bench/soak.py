#!/usr/bin/env python3
"""Runs a temporary cluster with ten times as much data as it has memory. In a bucket, clients write, replace, delete, set expiries and
create siblings. Others use a logged database with a queue and expiring sessions, and an indexed table. They keep writing while nodes
are stopped, killed and started again, and one comes back without its disk. In the end all that was acknowledged must be there, an
operation may read and write at most twice as many bytes as before the faults, and the nodes must fall idle. Prints what reads, writes,
restarts and rebuilds cost at that size. `./dev soak` builds and calls this."""

import contextlib
import json
import os
import random
import re
import shutil
import subprocess
import sys
import time

sys.dont_write_bytecode = True

from soak_parts import soak_cache
from bench_console import check_programs, count, fail, folder_of, parser_of, run, say, show, show_json
from bench_servers import Eddy, cpu_seconds, settle
from soak_parts.soak_applications import Applications
from soak_parts.soak_clients import DEPTH, DEPTH_OF_LIFE, EXPIRES_AFTER_SECONDS, Clients
from soak_parts.soak_costs import Phase, Usage, judge_growth, judge_idleness, metrics_of, read_by_loop, usage_of
from soak_parts.soak_database import DATABASE, DATABASE_SETTINGS, SESSION_SECONDS
from soak_parts.soak_queue import QueueSoak
from soak_parts.soak_records import Records

BROKEN = 10  # the exit code, as of `eddyctl chaos`

MIB = 1 << 20
UNITS = {"": 1, "K": 1 << 10, "M": MIB, "G": 1 << 30, "T": 1 << 40}
DATA_TO_MEMORY = 10
DATA_BYTES_MIN, DATA_BYTES_MAX = 16 * MIB, 1 << 40
# Of the data that one node holds: files that are being written anew, and what was replaced and is not gone yet.
DISK_TO_DATA = 3
# eddyd refuses writes when less is free.
DISK_RESERVE_PERCENT = 5

# What clients do beside reading, by the kinds of soak_clients: replace, add a sibling, delete, replace for a while.
MIXED = (50, 20, 12, 8, 10)
ONLY_READS, ONLY_WRITES = (1,), (0, 1)
MEASURED_SHARE = 0.1  # of the time, for reads and writes each
AWAY_SECONDS, QUIET_SECONDS = 2, 3
# The mixed load has a fixed pace, because background work gives way to clients that saturate the nodes.
TURN_SECONDS = 0.05
# Before a healthy phase is measured. Nodes look for an expired key ten seconds after its time.
WARM_UP_SECONDS = SESSION_SECONDS + 12
HEALTHY_SECONDS_MIN = 10
IDLE_SECONDS, IDLE_PATIENCE_SECONDS = 10, 300
REAPING_SECONDS_MAX = 3 * 3600  # the third replica's wait for a tombstone
FIRST_READS = 100
PATIENCE_SECONDS = 3600  # for what a node has to catch up with
ANSWER_SECONDS = 60

# Counters that stay 0 as long as no disk is broken, and here none is.
MUST_BE_ZERO = ("bad_records_found", "store_errors", "hints_corrupt", "now_damaged_ranges")


def bytes_of(text):
    """`2G`, `512MiB` or a number."""
    match = re.fullmatch(r"(\d+(?:\.\d+)?)([KMGT]?)(?:i?B)?", text.strip(), re.IGNORECASE)
    if not match:
        raise ValueError
    return int(float(match[1]) * UNITS[match[2].upper()])


def minutes(text):
    if not 0 < float(text) <= 7 * 24 * 60:
        raise ValueError
    return float(text)


def nodes(text):
    if not 3 <= int(text) <= 9:
        raise ValueError
    return int(text)


def size(number):
    for unit in "KMGT":
        number /= 1024
        if number < 1024:
            return "%.3g %siB" % (number, unit)
    return "%d TiB" % number


def milliseconds(samples, percent):
    return round(1000 * sorted(samples)[min(len(samples) - 1, len(samples) * percent // 100)], 2) if samples else None


class Cluster(Eddy):
    """The nodes, and what is known of them from outside."""

    def __init__(self, options, folder):
        self.memory_bytes_max = {}
        settings = {"EDDY_STORAGE_MEMORY_LIMIT": str(options.memory), **(soak_cache.SETTINGS if options.cache else DATABASE_SETTINGS)}
        if options.nodes > 3:
            # Where stand-ins count, a read may miss what they took.
            settings["EDDY_BUCKET_soak_SLOPPY"] = "false"
        super().__init__(options, folder, "sync", options.nodes, settings=settings)
        self.running = dict(enumerate(self.processes, 1))

    def hosts(self):
        return {k: self.host(k) for k in self.running}

    def directory(self, k):
        return os.path.join(self.folder, "n%d" % k)

    def end(self, k, how):
        """Without waiting for it."""
        self.look_at_memory()
        process = self.running[k]
        self.processes.remove(process)
        how(process)
        return process

    def begin(self, k, *flags):
        self.running[k] = self.start(k, *flags)

    def look_at_memory(self):
        for k, process in self.running.items():
            try:
                with open("/proc/%d/status" % process.pid, encoding="ascii") as status:
                    most = int(re.search(r"VmHWM:\s+(\d+) kB", status.read())[1]) * 1024
            except (OSError, TypeError):
                continue  # it has ended
            self.memory_bytes_max[k] = max(most, self.memory_bytes_max.get(k, 0))

    def disk_bytes(self, k):
        total = 0
        for entry in os.scandir(self.directory(k)):
            with contextlib.suppress(FileNotFoundError):  # a compaction has removed it
                total += entry.stat().st_size if entry.is_file() else 0
        return total

    def eddyctl(self, k, *words):
        return subprocess.Popen([os.path.join(self.bin, "eddyctl"), *words, "--node", self.host(k)], stdin=subprocess.DEVNULL,
                                stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)

    def until(self, k, *words):
        """Yields until eddyctl succeeds at the node. The caller limits the time."""
        while True:
            asked = self.eddyctl(k, *words)
            try:
                yield
                while asked.poll() is None:
                    yield
                if asked.returncode == 0:
                    return
            finally:
                asked.kill()
                asked.communicate()
            for process in self.processes:
                if process.poll() is not None:
                    fail(self.end_of(process))

    def wait_for_leader(self):
        """The node that leads the logged database."""
        metric, leaders = 'database_leader{database="redis:%d"}' % DATABASE, []

        def find():
            leaders.extend(k for k, process in self.running.items() if process in self.processes and metrics_of(self.host(k)).get(metric))
            return leaders

        self.wait_until(find, "the logged database had no leader")
        return leaders[0]

    def has_trees(self, k):
        status = self.group.nodes[k - 1].admin("repair.status")
        return 0 < len(status["partitions"]) <= status["trees_known"]

    def usage(self, k):
        return usage_of([self.running[k].pid]) + read_by_loop(metrics_of(self.host(k)))

    def total_usage(self):
        return sum(map(self.usage, self.running), Usage())

    def is_scrubbing(self):
        return any(task["kind"] == "scrub" for node in self.group.nodes for task in node.admin("tasks.show")["tasks"])

    def complaints(self):
        """What nodes say of their disks, though nobody has touched those."""
        shown = json.loads(self.eddyctl(1, "status", "--json").communicate()[0] or "{}")
        return ["%s counts %s %d" % (node["name"], name, node["counters"][name])
                for node in shown.get("nodes", []) for name in MUST_BE_ZERO if node.get("counters", {}).get(name)]


class Soak:
    def __init__(self, options, cluster):
        self.options = options
        self.cluster = cluster
        self.records = Records(options.seed, options.data // 2)
        self.applications = Applications(list(cluster.hosts().values()), options.data // 2, options.seed)
        self.clients = Clients(self.records, cluster.hosts(), options.seed)
        self.random = random.Random(options.seed)
        self.costs = []
        self.restarts = []
        self.healthy_phases = {}
        self.idle_after = None
        self.complaints = []

    def say(self, text):
        say(self.options, text)

    def complain(self, complaints):
        """At once, since whoever looks on need not wait for the end."""
        for text in complaints:
            if text not in self.complaints:
                self.say("BROKEN: " + text)
                self.complaints.append(text)

    # --- What things cost

    def operations(self):
        return self.clients.operations + self.applications.operations()

    def measure(self, what, turns):
        """Lets the turns pass; a row of what they cost."""
        clients, processes = self.clients, list(self.cluster.processes)
        before = self.operations(), clients.written_bytes, cpu_seconds(processes)
        began = time.monotonic()
        alone = [sample for took in turns for sample in took or ()]
        seconds = time.monotonic() - began
        operations = max(self.operations() - before[0], 1)
        row = {"what": what, "operations": operations, "ops_per_s": round(operations / seconds),
               "written_mib_per_s": round((clients.written_bytes - before[1]) / seconds / MIB, 1),
               # Of processes that have ended nobody knows.
               "cpu_us": round(1e6 * (cpu_seconds(processes) - before[2]) / operations, 1)
               if processes == self.cluster.processes else None,
               "p50_ms": milliseconds(alone, 50), "p99_ms": milliseconds(alone, 99)}
        self.costs.append(row)
        self.say("%s: %s a second" % (what, count(row["ops_per_s"])))

    def fill(self):
        left, batch = [], DEPTH * len(self.cluster.running)
        deadline = time.monotonic() + PATIENCE_SECONDS
        for first in range(0, self.records.keys, batch):
            left = self.clients.fill(left + list(range(first, min(first + batch, self.records.keys))))
            yield
        while left:
            if time.monotonic() > deadline:
                fail("%d keys could not be written: %s" % (len(left), dict(self.clients.refusals)))
            left = self.clients.fill(left)
            yield

    def turns(self, weights, seconds):
        """Turns of the clients, and between them reads that are alone, for which each gives the times."""
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            self.clients.turn(weights)
            yield self.clients.read_alone(self.random.choice(list(self.cluster.running)), 2)

    def healthy(self, name, seconds):
        """Measures the mixed load, once the nodes have ended the scrub that follows each start."""
        deadline = time.monotonic() + PATIENCE_SECONDS
        while self.cluster.is_scrubbing():
            if time.monotonic() > deadline:
                self.complain(["the nodes still scrub their data after %d s" % PATIENCE_SECONDS])
                break
            self.live_for(1)
        self.live_for(WARM_UP_SECONDS)
        operations, usage = self.operations(), self.cluster.total_usage()
        self.live_for(max(seconds, HEALTHY_SECONDS_MIN))
        phase = self.healthy_phases[name] = Phase(self.operations() - operations, self.cluster.total_usage() - usage)
        cost = phase.per_operation()
        self.say("%s healthy phase: %s bytes read and %s written for each operation" % (name, count(cost.read), count(cost.written)))
        return phase

    def busy_nodes(self):
        before = [(k, process, self.cluster.usage(k), cpu_seconds([process])) for k, process in self.cluster.running.items()]
        time.sleep(IDLE_SECONDS)
        verdicts = [judge_idleness("n%d" % k, self.cluster.usage(k) - usage, cpu_seconds([process]) - cpu, IDLE_SECONDS)
                    for k, process, usage, cpu in before]
        return [verdict for verdict in verdicts if verdict]

    def fall_idle(self):
        """Tombstones are removed long after their writes, so the nodes get more time while they remove any."""
        began = reaped_at = time.monotonic()
        reaped = 0
        while busy := self.busy_nodes():
            before, reaped = reaped, sum(metrics_of(host)["tombstones_reaped_total"] for host in self.cluster.hosts().values())
            if reaped > before:
                reaped_at = min(time.monotonic(), began + REAPING_SECONDS_MAX)
            if time.monotonic() > reaped_at + IDLE_PATIENCE_SECONDS:
                self.complain(busy)
                return
        self.idle_after = round(time.monotonic() - began - IDLE_SECONDS)

    # --- Restarts. Steps end at once, so that clients go on between them; what they give says nothing.

    def pause(self, seconds):
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            yield

    def until(self, k, *words):
        """Asks again and again until the node says yes."""
        deadline = time.monotonic() + PATIENCE_SECONDS
        for _ in self.cluster.until(k, *words):
            yield
            if time.monotonic() > deadline:
                fail("n%d: 'eddyctl %s' has not succeeded for %d s" % (k, " ".join(words), PATIENCE_SECONDS))

    def wait_for(self, k, *questions):
        for words in questions:
            for _ in self.until(k, *words):
                time.sleep(0.05)  # poll

    def restart(self, k, how):
        """`how`: stopped, killed, or lost, of which the disk is replaced."""
        self.complain(self.cluster.complaints())
        if how == "lost":
            # What is acknowledged is on two disks at least, and one is about to go.
            yield from self.until(k, "repair", "--all", "--wait")
        self.say("n%d is %s" % (k, how))
        process = self.cluster.end(k, subprocess.Popen.terminate if how == "stopped" else subprocess.Popen.kill)
        while process.poll() is None:
            yield
        if how == "lost":
            shutil.rmtree(self.cluster.directory(k))
        yield from self.pause(AWAY_SECONDS)
        began = time.monotonic()
        self.cluster.begin(k, *(("--replace", "n%d" % k) if how == "lost" else ()))
        yield from self.until(k, "health")
        ready = time.monotonic() - began
        first = self.clients.read_alone(k, FIRST_READS)
        # A crash can lose hints, so only a comparison shows that a replica has caught up.
        for words in (("hints", "wait"), ("cluster", "wait"), ("repair", "--all", "--wait")):
            yield from self.until(k, *words)
        whole = time.monotonic() - began
        row = {"node": "n%d" % k, "what": how, "ready_s": round(ready, 1), "whole_s": round(whole, 1),
               "first_reads_p50_ms": milliseconds(first, 50), "first_reads_p99_ms": milliseconds(first, 99)}
        if how == "lost":
            row["filled_mib_per_s"] = round(self.cluster.disk_bytes(k) / (whole or 1) / MIB, 1)
        self.restarts.append(row)
        self.say("n%d is ready after %.1f s, and has what it missed after %.1f s" % (k, ready, whole))

    def faults(self, seconds):
        """Each kind once at least, a lost disk once alone; then on until the time is over, or a promise is broken."""
        end = time.monotonic() + seconds
        kinds = ["stopped", "killed", "lost"]
        self.random.shuffle(kinds)
        while (kinds or time.monotonic() < end) and not self.complaints and not self.clients.wrong:
            yield from self.pause(QUIET_SECONDS)
            how = kinds.pop() if kinds else self.random.choice(("stopped", "killed"))
            yield from self.restart(self.random.choice(list(self.cluster.running)), how)

    def live(self, steps):
        """A turn of all clients after each step."""
        for _ in steps:
            next_at = time.monotonic() + TURN_SECONDS
            self.clients.turn(MIXED, DEPTH_OF_LIFE)
            self.applications.turn()
            self.complain(self.applications.complaints())
            time.sleep(max(0, next_at - time.monotonic()))
            yield

    def live_for(self, seconds):
        for _ in self.live(self.pause(seconds)):
            pass

    # --- The end

    def read_all(self, k):
        """What the node holds of every key."""
        left = []
        deadline = time.monotonic() + PATIENCE_SECONDS
        for first in range(0, self.records.keys, 4 * DEPTH):
            left += self.clients.read_replica(k, list(range(first, min(first + 4 * DEPTH, self.records.keys))))
            yield
        deadline = time.monotonic() + ANSWER_SECONDS
        while left and time.monotonic() < deadline:
            left = self.clients.read_replica(k, left[:DEPTH]) + left[DEPTH:]
            yield
        if left:
            self.complain(["n%d does not answer for %d keys, such as %d" % (k, len(left), left[0])])

    def check(self):
        self.wait_for(1, ("hints", "wait"), ("cluster", "wait"), ("repair", "--all", "--wait"))
        time.sleep(EXPIRES_AFTER_SECONDS + 1)  # by the nodes' clocks, which are ours
        self.records.expire()
        for k in self.cluster.running:
            self.measure("every key at n%d" % k, self.read_all(k))
        self.applications.check()
        self.complain(self.applications.complaints() + self.cluster.complaints())
        self.fall_idle()
        self.cluster.look_at_memory()

    def queue(self, seconds):
        queue = QueueSoak(list(self.cluster.hosts().values()))
        for _ in queue.turns(seconds):
            yield
        self.clients.operations += queue.operations
        self.complain(queue.complaints[:5])

    def run(self):
        seconds = 60 * self.options.minutes
        self.say("a bucket of %s keys, a logged database and a table, %s in all, at each of %d nodes with %s of memory" % (
            count(self.records.keys), size(self.options.data), self.options.nodes, size(self.options.memory)))
        self.cluster.wait_for_leader()
        self.applications.load()
        settle(self.cluster)
        self.measure("new keys", self.fill())
        settle(self.cluster)
        self.measure("reads", self.turns(ONLY_READS, MEASURED_SHARE * seconds))
        self.measure("reads with a write", self.turns(ONLY_WRITES, MEASURED_SHARE * seconds))
        self.measure("a queue, with slow consumers", self.queue(MEASURED_SHARE * seconds))
        first = self.healthy("first", MEASURED_SHARE * seconds)
        self.measure("all kinds, with restarts", self.live(self.faults((1 - 4 * MEASURED_SHARE) * seconds)))
        last = self.healthy("last", MEASURED_SHARE * seconds)
        self.complain(judge_growth(first, last, sum(self.cluster.disk_bytes(k) for k in self.cluster.running)))
        self.check()

    def report(self):
        clients = self.clients
        broken = clients.wrong + self.complaints
        return {"kept": not broken, "broken": broken, "wrong_replies": clients.wrongs, "seed": self.options.seed,
                "keys": self.records.keys, "data_bytes": self.options.data, "memory_limit_bytes": self.options.memory,
                "operations": clients.operations, "unknown_outcomes": clients.unknown, "refusals": dict(clients.refusals),
                "costs": self.costs, "restarts": self.restarts, "idle_after_s": self.idle_after,
                "applications": [client.report() for client in self.applications.clients],
                "healthy_phases": [{"what": name, **phase.report()} for name, phase in self.healthy_phases.items()],
                "nodes": [{"name": "n%d" % k, "disk_bytes": self.cluster.disk_bytes(k),
                           "memory_bytes_max": self.cluster.memory_bytes_max.get(k)} for k in self.cluster.running]}


def text(value):
    return "" if value is None else str(value)


def show_report(report):
    show(["operations", "how many", "a second", "written MiB/s", "CPU us", "alone p50 ms", "p99 ms"],
         [[row["what"], count(row["operations"]), count(row["ops_per_s"]), text(row["written_mib_per_s"]), text(row["cpu_us"]),
           text(row["p50_ms"]), text(row["p99_ms"])] for row in report["costs"]])
    print()
    show(["restart", "ready s", "whole s", "filled MiB/s", "first reads p50 ms", "p99 ms"],
         [["%s %s" % (row["node"], row["what"]), text(row["ready_s"]), text(row["whole_s"]), text(row.get("filled_mib_per_s")),
           text(row["first_reads_p50_ms"]), text(row["first_reads_p99_ms"])] for row in report["restarts"]])
    print()
    show(["application", "operations", "failures", "wrong replies"],
         [[row["what"], count(row["operations"]), count(row["failures"]), count(row["wrong_replies"])] for row in report["applications"]])
    print()
    show(["healthy phase", "bytes read per operation", "written", "read by compactions", "written by compactions"],
         [[row["what"], *(count(row[name + "_bytes_per_op"]) for name in ("read", "written", "compaction_read", "compaction_written"))]
          for row in report["healthy_phases"]])
    print()
    show(["node", "disk", "memory at most"],
         [[node["name"], size(node["disk_bytes"]), size(node["memory_bytes_max"] or 0)] for node in report["nodes"]])
    print()
    if report["idle_after_s"] is not None:
        print("the nodes were idle %d s after the last request" % report["idle_after_s"])
    for broken in report["broken"]:
        print(broken)
    print("%s: seed %d, %s keys, %s operations, %s of unknown outcome" % (
        "KEPT" if report["kept"] else "BROKEN", report["seed"], count(report["keys"]), count(report["operations"]),
        count(report["unknown_outcomes"])))


def parse_options(arguments):
    parser = parser_of("./dev soak", __doc__.replace(" `./dev soak` builds and calls this.", "") + """

The exit code is 0 if all checks pass, and 10 if not: then data and logs stay where the output says.""")
    parser.add_argument("--minutes", type=minutes, help="minimum duration of the load, after the keys are written [10]")
    parser.add_argument("--data", type=bytes_of, metavar="SIZE", help="of all values, which each of three nodes holds, such as "
                        "20G [ten times the memory]")
    parser.add_argument("--memory", type=bytes_of, metavar="SIZE", help="memory_limit of each node [256M]")
    parser.add_argument("--nodes", type=nodes, default=3, help="3 to 9 [3]")
    parser.add_argument("--seed", type=int, default=1, help="of values, clients and faults [1]")
    parser.add_argument("--cache", action="store_true", help="instead, write keys that soon expire or are deleted, and check that "
                        "disk use levels off; takes %d minutes at least" % soak_cache.MINUTES_MIN)
    options = parser.parse_args(arguments)
    if options.cache:
        options.minutes = options.minutes or (soak_cache.MINUTES_MIN if options.quick else 10)
        if options.minutes < soak_cache.MINUTES_MIN:
            parser.error("--cache needs --minutes %d or more" % soak_cache.MINUTES_MIN)
    options.minutes = options.minutes or (0.5 if options.quick else 10)
    options.memory = options.memory or (80 * MIB if options.quick else 256 * MIB)
    options.data = options.data or (160 * MIB if options.quick else DATA_TO_MEMORY * options.memory)
    if not DATA_BYTES_MIN <= options.data <= DATA_BYTES_MAX:
        parser.error("--data must be %s to %s" % (size(DATA_BYTES_MIN), size(DATA_BYTES_MAX)))
    check_programs(options, "eddyd", "eddyctl")
    return options


def check_room(options, folder):
    """Nobody shall find his disk full."""
    disk = shutil.disk_usage(folder)
    needed = 3 * DISK_TO_DATA * options.data
    free = disk.free - disk.total * DISK_RESERVE_PERCENT // 100
    if needed > free:
        fail("the run needs %s of disk at most, and %s has %s beside the %d %% that nodes leave free: name a folder on a larger "
             "disk with --dir, or take less --data" % (size(needed), folder, size(max(free, 0)), DISK_RESERVE_PERCENT))


def run_soak(options, cluster):
    if options.cache:
        return soak_cache.run_cache(list(cluster.hosts().values()), [cluster.directory(k) for k in cluster.running],
                                    int(60 * options.minutes), options.seed, lambda line: say(options, line))
    soak = Soak(options, cluster)
    try:
        soak.run()
        return soak.report()
    finally:
        soak.clients.close()
        soak.applications.close()


def main(arguments):
    options = parse_options(arguments)
    with folder_of(options) as folder:
        check_room(options, folder)
        with Cluster(options, folder) as cluster:
            report = run_soak(options, cluster)
        if not report["kept"]:
            report["evidence"] = folder + ".broken"
            os.rename(folder, report["evidence"])
    show_text = soak_cache.show_cache_report if options.cache else show_report
    show_json(report) if options.json else show_text(report)
    if not report["kept"]:
        print("soak: data and logs are in %s: remove it when you have looked at them" % report["evidence"], file=sys.stderr)
        sys.exit(BROKEN)


if __name__ == "__main__":
    run(main, sys.argv[1:])
