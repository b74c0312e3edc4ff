"""Runs YCSB's workloads A (50% updates), B (5% updates) and C (only reads) with ten times as much data as memory_limit.

  spread    database 0 of port 7379, through one node
  logged    a database with a replicated log, at its leader
  kvrocks   a master and two replicas, if kvrocks is in the PATH (conda-forge has it); it does not wait for its replicas

Each store has three servers, syncs every write, and runs by itself. Keys are chosen by a zipfian distribution. Requests leave at a
fixed rate, and latency counts from the time at which each was due, so a stall delays all requests that fall into it.
CPU time is that of all three servers for one request. Written bytes are all that their disk receives, so nothing else should use it.
The table shows the medians of the rounds.

The kernel's page cache is not limited, so reads reach the disk only if three copies of the data exceed this machine's memory."""

import argparse
import base64
import contextlib
import os
import random
import shutil
import socket
import statistics
from pathlib import Path
from typing import Any

from bench_apps import PROPERTIES, Store, start_eddy
from bench_clients import PATIENCE_SECONDS, packed
from bench_console import check_programs, count, fail, list_of, parser_of, positive, say, show, show_json
from bench_fairness import OK, Exchange, perform
from bench_load import load
from bench_redis_benchmark import start_kvrocks
from bench_servers import REDIS_PORT, RESP_PORT, settle
from soak import MIB, bytes_of

STORES = ("spread", "logged", "kvrocks")
WORKLOADS = ("a", "b", "c")
DATA_PER_MEMORY = 10
SECTOR_BYTES = 512
COLUMNS = {"ops_per_s": "ops/s", "cpu_us": "CPU us", "written_bytes": "bytes written", "p50_us": "p50 us", "p99_us": "p99 us",
           "p999_us": "p99.9 us", "failed": "failed"}


def start(options: argparse.Namespace, running: contextlib.ExitStack, name: str) -> Store:
    mebibytes = options.memory // MIB
    if name == "kvrocks":
        # It has no limit for the whole process, so its cache and its four memtables get half each.
        return start_kvrocks(options, running, "--rocksdb.block_cache_size", str(mebibytes // 2),
                             "--rocksdb.write_buffer_size", str(min(mebibytes // 8, 64)))
    limited = argparse.Namespace(**{**vars(options), "eddyd": [f"--memory-limit={mebibytes}MiB", *options.eddyd]})
    return start_eddy(limited, running, PROPERTIES["log"])[0]


def fill_in_batches(store: Store, keys: int, value_bytes: int) -> None:
    """Writes the keys of `eddyctl bench`, whose own SETs would cost Kvrocks a sync each."""
    batch = max(MIB // 8 // value_bytes, 1)
    with socket.create_connection((store.host, REDIS_PORT), PATIENCE_SECONDS) as connection:
        for first in range(0, keys, batch):
            words = ["MSET"]
            for key in range(first, min(first + batch, keys)):
                words += [f"key:{key:012}", base64.b64encode(random.randbytes(value_bytes)).decode()[:value_bytes]]
            perform(connection, Exchange(packed(words), len(OK)))


def disk_statistics(store: Store) -> Path:
    device = os.stat(store.servers.folder).st_dev
    return Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat")


def written_bytes(store: Store) -> int:
    """Prefers the disk's count. Linux charges a process for each folio of the page cache that it changes: up to 512 KiB for a sync of
    Eddy's log, of which only the changed blocks are written."""
    if disk_statistics(store).exists():
        return SECTOR_BYTES * int(disk_statistics(store).read_text().split()[6])
    return sum(int(Path(f"/proc/{process.pid}/io").read_text().partition("\nwrite_bytes:")[2].split()[0])
               for process in store.servers.processes)


def run_workload(store: Store, **flags: Any) -> dict[str, float]:
    before = written_bytes(store)
    row = load(store.servers, fill=False, warm_up="0ms", **flags)
    if row["absent"]:
        fail(f"{row['absent']} reads found nothing, although every key was written")
    return {**row, "cpu_us": row["server_us"], "written_bytes": (written_bytes(store) - before) / row["operations"],
            "failed": sum(row["errors"].values()) + row["unsent"]}


def measure(options: argparse.Namespace, name: str) -> list[dict[str, Any]]:
    samples: dict[str, list[dict[str, float]]] = {workload: [] for workload in options.workload}
    keys = max(options.data // options.value_bytes, 1)
    with contextlib.ExitStack() as running:
        store = start(options, running, name)
        flags = {"door": "standalone", "node": f"{store.host}:{RESP_PORT if name == 'spread' else REDIS_PORT}", "keys": keys,
                 "value_bytes": options.value_bytes, "rate": options.rate, "timeout": "30s"}
        if not disk_statistics(store).exists():
            say(options, "the folder has no block device, so the written bytes may be far too high; pass a --dir on ext4 or XFS")
        say(options, f"{name}: writing {count(keys)} keys")
        if name == "kvrocks":
            fill_in_batches(store, keys, options.value_bytes)
        load(store.servers, fill=name != "kvrocks", workload="c", duration="1s", **flags)
        settle(store.servers)
        for number in range(1, options.rounds + 1):
            for workload, rounds in samples.items():
                rounds.append(run_workload(store, workload=workload, duration=f"{options.seconds}s", seed=number, **flags))
                say(options, f"{name}, round {number}: workload {workload} has a p99.9 of {count(rounds[-1]['p999_us'])} us")
    return [{"store": name, "workload": workload,
             **{field: round(statistics.median(row[field] for row in rounds)) for field in COLUMNS},
             "failed": sum(row["failed"] for row in rounds)} for workload, rounds in samples.items()]


def main(arguments: list[str]) -> None:
    parser = parser_of("./dev bench --ycsb", __doc__)
    parser.add_argument("--store", type=list_of(str, STORES), default=list(STORES), help=f"{','.join(STORES)} [all]")
    parser.add_argument("--workload", type=list_of(str, WORKLOADS), default=list(WORKLOADS), help="a,b,c [all]")
    parser.add_argument("--memory", type=bytes_of, metavar="SIZE", help="memory_limit of each node [256M; with --quick 72M]")
    parser.add_argument("--data", type=bytes_of, metavar="SIZE", help="size of all values [ten times --memory; with --quick once]")
    parser.add_argument("--value-bytes", type=positive, default=1000, help="[1000]")
    parser.add_argument("--rate", type=positive, default=1000, help="requests a second [1000]")
    parser.add_argument("--seconds", type=positive, help="of each measurement [20; with --quick 2]")
    parser.add_argument("--rounds", type=positive, help="how often each row is measured [3; with --quick 1]")
    options = parser.parse_args(arguments)
    options.memory = options.memory or (72 if options.quick else 256) * MIB
    options.data = options.data or options.memory * (1 if options.quick else DATA_PER_MEMORY)
    options.seconds = options.seconds or (2 if options.quick else 20)
    options.rounds = options.rounds or (1 if options.quick else 3)
    check_programs(options, "eddyd", "eddyctl")
    if not shutil.which("redis-cli"):
        fail("redis-cli is not installed: apt-get install redis-tools")
    if "kvrocks" in options.store and not shutil.which("kvrocks"):
        options.store.remove("kvrocks")
        say(options, "without rows for Kvrocks: install it from conda-forge, and add its folder to the PATH")
    rows = sorted((row for name in options.store for row in measure(options, name)), key=lambda row: str(row["workload"]))
    if options.json:
        show_json({"rows": rows})
    else:
        show(["workload", "store", *COLUMNS.values()],
             [[row["workload"].upper(), row["store"], *(count(row[field]) for field in COLUMNS)] for row in rows])
