"""Runs redis-benchmark on a database with a replicated log, as a new cluster has them, and on Redis. Kvrocks, which also keeps its
data in RocksDB, gets a further column if it is in the PATH (conda-forge has it).

Each store has three servers and syncs every write. Redis and Kvrocks reply without waiting for their replicas, so they can lose
acknowledged writes in a failover. 50 connections go to the leader, with 100,000 random keys or elements and values of 100 bytes.
The stores take turns. The table shows the medians of the rounds, and the geometric mean of each depth. CPU time is that of all
three servers for one request.

redis-benchmark has no time limit, so with --seconds it runs again until that time is used. The pops then get their elements between
those runs."""

import argparse
import contextlib
import csv
import os
import shutil
import statistics
import subprocess
from typing import Any, NamedTuple

from bench_apps import PROPERTIES, Store, ask, start_eddy, start_redis
from bench_console import check_programs, count, fail, folder_of, list_of, parser_of, positive, say, show, show_json
from bench_servers import REDIS_PORT, Servers, settle
from local_cluster import cpu_seconds

# They run in this order, so that each pop finds the elements of the test before it.
TESTS = ("set", "get", "incr", "lpush", "rpop", "sadd", "spop", "hset", "zadd", "zpopmin", "mset")
KEYS_PER_MSET = 10
CONNECTIONS = 50
KEYS = 100_000
# The test that adds elements for a pop, and the command that counts them.
POPS = {"rpop": ("lpush", "llen mylist"), "spop": ("sadd", "scard myset"), "zpopmin": ("zadd", "zcard myzset")}
FILL_DEPTH = 16


def start_kvrocks(options: argparse.Namespace, running: contextlib.ExitStack, *flags: str) -> Store:
    servers = running.enter_context(Servers(options, running.enter_context(folder_of(options))))
    master, *replicas = (servers.host(k) for k in (1, 2, 3))
    for host in (master, *replicas):
        servers.spawn(host, ["kvrocks", "--bind", host, "--port", str(REDIS_PORT), "--dir", os.path.join(servers.folder, host),
                             "--rocksdb.write_options.sync", "yes", *flags,
                             *(("--slaveof", f"{master} {REDIS_PORT}") if host != master else ())])
    servers.wait_until(lambda: all("master_link_status:up" in ask(host, "info", "replication") for host in replicas),
                       "Kvrocks was not ready")
    return Store(servers, master)


class Sample(NamedTuple):
    requests: int = 0
    seconds: float = 0
    cpu_seconds: float = 0


def run_test(name: str, store: Store, test: str, depth: int, requests: int) -> Sample:
    requests = max(requests, CONNECTIONS * depth)
    cpu_before = cpu_seconds(store.servers.processes)
    done = subprocess.run(["redis-benchmark", "--csv", "-h", store.host, "-p", str(REDIS_PORT), "-c", str(CONNECTIONS), "-d", "100",
                           "-r", str(KEYS), "-n", str(requests), "-P", str(depth), "-t", test], capture_output=True, text=True)
    cpu = cpu_seconds(store.servers.processes) - cpu_before
    results = list(csv.DictReader(done.stdout.splitlines()))
    if done.returncode or not results:
        fail(f"redis-benchmark failed at {test} on {name}: {done.stderr.strip()}")
    # It measures whole milliseconds, and reports an infinite rate for a shorter test.
    return Sample(requests, max(requests / float(results[0]["rps"]), 0.001), cpu)


def run_test_for(seconds: int, name: str, store: Store, test: str, depth: int) -> Sample:
    total, requests = Sample(), CONNECTIONS * depth
    while total.seconds < seconds:
        if test in POPS:
            add, size = POPS[test]
            requests = min(requests, KEYS // 2)
            while (missing := requests - int(ask(store.host, *size.split()))) > 0:
                run_test(name, store, add, FILL_DEPTH, missing)
        last = run_test(name, store, test, depth, requests)
        total = Sample(total.requests + last.requests, total.seconds + last.seconds, total.cpu_seconds + last.cpu_seconds)
        # A short run predicts the rate badly.
        requests = max(round(total.requests * min(seconds / total.seconds - 1, 20)), CONNECTIONS * depth)
    settle(store.servers, seconds=seconds)
    return total


def measure(options: argparse.Namespace, stores: dict[str, Store], depth: int) -> list[dict[str, Any]]:
    """A row for each test, and one for their mean."""
    tests = [test for test in TESTS if test in options.test]
    samples: dict[tuple[str, str], list[tuple[float, float]]] = {(test, name): [] for test in tests for name in stores}
    for number in range(options.rounds):
        for (test, name), rounds in samples.items():
            if options.seconds:
                sample = run_test_for(options.seconds, name, stores[name], test, depth)
            else:
                sample = run_test(name, stores[name], test, depth, options.requests // (KEYS_PER_MSET if test == "mset" else 1))
            rounds.append((sample.requests / sample.seconds, 1e6 * sample.cpu_seconds / sample.requests))
            say(options, f"depth {depth}, round {number + 1}: {test} on {name}: {count(rounds[-1][0])} a second")
    rows: dict[str, dict[str, Any]] = {test: {"test": test, "depth": depth} for test in (*tests, "mean")}
    for (test, name), rounds in samples.items():
        rows[test][f"{name}_per_s"] = round(statistics.median(rate for rate, _ in rounds), 1)
        rows[test][f"{name}_cpu_us"] = round(statistics.median(cpu for _, cpu in rounds), 1)
    for name in stores:
        rows["mean"][f"{name}_per_s"] = round(statistics.geometric_mean(rows[test][f"{name}_per_s"] for test in tests), 1)
    for row in rows.values():
        row.update({f"of_{name}": round(row["eddy_per_s"] / row[f"{name}_per_s"], 3) for name in stores if name != "eddy"})
    return list(rows.values())


def show_rows(rows: list[dict[str, Any]], names: list[str]) -> None:
    columns = [("test", "test", ""), ("depth", "depth", "")]
    columns += [(f"{name}/s", f"{name}_per_s", ",.0f") for name in names]
    columns += [(f"of {name}", f"of_{name}", ".2f") for name in names if name != "eddy"]
    columns += [(f"{name} CPU us", f"{name}_cpu_us", ".0f") for name in names]
    show([title for title, _, _ in columns],
         [[format(row[field], form) if field in row else "" for _, field, form in columns] for row in rows])


def main(arguments: list[str]) -> None:
    parser = parser_of("./dev bench --redis-benchmark", __doc__)
    parser.add_argument("--test", type=list_of(str, TESTS), default=list(TESTS), help=f"{','.join(TESTS)} [all]")
    parser.add_argument("--depth", type=list_of(positive), default=[1, 16], help="pipelined requests on each connection [1,16]")
    length = parser.add_mutually_exclusive_group()
    length.add_argument("--seconds", type=positive, help="of each test, instead of a number of requests")
    length.add_argument("--requests", type=positive, help="in each test, and a tenth of that in mset [8000; with --quick 2000]")
    parser.add_argument("--rounds", type=positive, help="how often each row is measured [3; with --quick 1]")
    options = parser.parse_args(arguments)
    options.requests = options.requests or (2_000 if options.quick else 8_000)
    options.rounds = options.rounds or (1 if options.quick else 3)
    check_programs(options, "eddyd", "eddyctl")
    if not all(shutil.which(program) for program in ("redis-server", "redis-cli", "redis-benchmark")):
        fail("Redis is not installed: apt-get install redis-server")
    with contextlib.ExitStack() as running:
        stores = {"eddy": start_eddy(options, running, PROPERTIES["log"])[0], "redis": start_redis(options, running, 2)}
        if shutil.which("kvrocks"):
            stores["kvrocks"] = start_kvrocks(options, running)
        else:
            say(options, "without a column for Kvrocks: install it from conda-forge, and add its folder to the PATH")
        if options.seconds and "get" in options.test:
            # Otherwise a store that writes slowly would be asked for more absent keys.
            for name, store in stores.items():
                run_test(name, store, "mset", 1, 2 * KEYS // KEYS_PER_MSET)
        rows = [row for depth in options.depth for row in measure(options, stores, depth)]
    if options.json:
        show_json({"rows": rows})
    else:
        show_rows(rows, list(stores))
