#!/usr/bin/env python3
"""Measures Eddy and the baseline, the minimal quorum store in tools/bench/floor, and prints the CPU time per operation of each
(user and system, all threads, summed over the three processes). Machines differ and are noisy, so compare the ratio
rather than the absolute figures. `./dev bench` builds and calls this.

Three nodes of each run on loopback addresses of their own with their data in a temporary folder, N = 3 and R = W = 2, all
clients at one coordinator. Keys are written once before they are measured; then every cell of the table is measured on
Eddy and on the baseline, one directly after the other, and all cells as many times as there are rounds. The table shows medians.

Where redis-server is installed, Redis Cluster is measured in the same rounds: three masters with a replica each, six processes."""

import contextlib
import statistics
import sys

sys.dont_write_bytecode = True

import bench_against
import bench_apps
import bench_backup
import bench_cache
import bench_catch_up
import bench_commands
import bench_cores
import bench_fairness
import bench_fault
import bench_http
import bench_large
import bench_limits
import bench_moves
import bench_order
import bench_ranks
import bench_redis_benchmark
import bench_regions
import bench_ring
import bench_scaling
import bench_scripts
import bench_tables
import bench_ycsb
from bench_console import (check_programs, count, folder_of, list_of, parser_of, positive, run, say, show, show_json)
from bench_load import load_without_errors
from bench_servers import Eddy, Floor, Redis, settle
from peers import compare

# Measurements of another kind, each with options of its own.
OTHERS = {"--commands": bench_commands.main, "--scaling": bench_scaling.main, "--fault": bench_fault.main, "--ring": bench_ring.main,
          "--moves": bench_moves.main, "--cores": bench_cores.main, "--one-order": bench_order.main,
          "--backup": bench_backup.main, "--large": bench_large.main, "--ranks": bench_ranks.main,
          "--limits": bench_limits.main, "--apps": bench_apps.main, "--regions": bench_regions.main,
          "--cache": bench_cache.main, "--tables": bench_tables.main, "--redis-benchmark": bench_redis_benchmark.main,
          "--catch-up": bench_catch_up.main, "--fairness": bench_fairness.main, "--ycsb": bench_ycsb.main,
          "--scripts": bench_scripts.main, "--http": bench_http.main, "--peers": compare.main,
          "--against": bench_against.main}  # last, because some of the others take it as an option


def kinds_of(options, durability):
    """How to start each kind of servers, by its name in the rows. Redis syncs its log each second, so `os` is the durability that
    it is to be compared with."""
    kinds = {"eddy": lambda folder: Eddy(options, folder, durability, door=options.door),
             "floor": lambda folder: Floor(options, folder, durability)}
    if options.redis and durability == "os":
        kinds["redis"] = lambda folder: Redis(options, folder)
    return kinds


def measure(options, durability):
    """The rows of one durability."""
    with folder_of(options) as folder, contextlib.ExitStack() as started:
        servers = {name: started.enter_context(start(folder)) for name, start in kinds_of(options, durability).items()}
        for value_bytes in options.value_bytes:
            common = {"value_bytes": value_bytes, "connections": options.connections, "keys": options.keys,
                      "duration": options.duration, "warm_up": options.warm_up}
            cells = [(op, depth) for op in options.op for depth in options.depth]
            samples = {cell: {name: [] for name in servers} for cell in cells}
            for kind in servers.values():
                load_without_errors(kind, op="set", depth=16, fill=True, **common)
            for number in range(options.rounds):
                for op, depth in cells:
                    settle(*servers.values())
                    for name, kind in servers.items():
                        row = load_without_errors(kind, op=op, depth=depth, fill=False, **common)
                        samples[op, depth][name].append(row)
                        say(options, "%s, round %d: %s of %d bytes at depth %d: %s %.1f us" % (
                            durability, number + 1, op, value_bytes, depth, kind.door, row["server_us"]))
            for (op, depth), of_cell in samples.items():
                yield row_of(op, depth, value_bytes, durability, of_cell)


def row_of(op, depth, value_bytes, durability, samples):
    def median(kind, name, digits=None):
        return round(statistics.median(row[name] for row in samples[kind]), digits)
    row = {"op": op, "depth": depth, "value_bytes": value_bytes, "durability": durability,
           "eddy_us": median("eddy", "server_us", 2), "floor_us": median("floor", "server_us", 2),
           "ratio": round(median("eddy", "server_us", 9) / median("floor", "server_us", 9), 3)}
    for kind in samples:
        prefix = "" if kind == "eddy" else kind + "_"
        if kind == "redis":
            row["redis_us"] = median("redis", "server_us", 2)
        for name in ("ops_per_s", "p50_us", "p99_us"):
            row[prefix + name] = median(kind, name)
    return row


COLUMNS = [("op", lambda row: row["op"]), ("bytes", lambda row: str(row["value_bytes"])),
           ("depth", lambda row: str(row["depth"])), ("durability", lambda row: row["durability"]),
           ("Eddy us", lambda row: "%.1f" % row["eddy_us"]), ("floor us", lambda row: "%.1f" % row["floor_us"]),
           ("ratio", lambda row: "%.2f" % row["ratio"]), ("ops/s", lambda row: count(row["ops_per_s"])),
           ("p50 us", lambda row: count(row["p50_us"])), ("p99 us", lambda row: count(row["p99_us"]))]
REDIS_COLUMNS = [("Redis us", lambda row: "%.1f" % row["redis_us"] if "redis_us" in row else ""),
                 ("Redis ops/s", lambda row: count(row["redis_ops_per_s"]) if "redis_us" in row else ""),
                 ("Redis p99 us", lambda row: count(row["redis_p99_us"]) if "redis_us" in row else "")]


def parse_options(arguments):
    parser = parser_of("./dev bench", __doc__.replace(" `./dev bench` builds and calls this.", "") + """

--commands measures instead what Redis's commands cost beside a SET, --one-order what a linearizable bucket costs, --scaling how the cost
of an operation grows, --fault what clients notice when a node is slow, dies, comes back, or joins, --moves how fast a node that joins is
filled, --backup how fast import, backup and restore are, --large and --ranks what large collections cost, --limits whether memory, disk and
time stay bounded, --cache how a cache compares with Redis, --apps how fast job queues run, --regions what a second region costs,
--ring what many members cost, --catch-up how the replicas of a large database or table recover under writes,
--scripts what each command costs inside a script, --http what GET and PUT on /kv cost, --peers how Eddy compares with Cassandra, Garage and etcd,
--fairness how long a quiet client waits beside busy ones, --ycsb the latency with more data than memory,
--tables what DynamoDB tables cost, --redis-benchmark how Eddy compares with Redis and Kvrocks, and --cores what more cores give;
each has its own --help.""")
    parser.add_argument("--rounds", type=positive, help="how often each cell is measured [3]")
    parser.add_argument("--durability", type=list_of(str, ("os", "sync")), help="os and sync [both]")
    parser.add_argument("--op", type=list_of(str, ("set", "get")), default=["set", "get"], help="set and get [both]")
    parser.add_argument("--value-bytes", type=list_of(positive), help="[100,1024]")
    parser.add_argument("--depth", type=list_of(positive), default=[1, 16],
                        help="requests outstanding on each connection [1,16]")
    parser.add_argument("--connections", type=positive, default=50, help="[50]")
    parser.add_argument("--keys", type=positive, default=100_000, help="[100000]")
    parser.add_argument("--duration", help="duration of a measurement [2s]")
    parser.add_argument("--warm-up", help="warm-up time before a measurement [500ms]")
    parser.add_argument("--listener", dest="door", choices=("native", "resp"), default="native", help="the protocol of Eddy to measure [native]")
    parser.add_argument("--no-redis", dest="redis", action="store_false", help="leave Redis Cluster out where it is installed")
    options = parser.parse_args(arguments)
    options.rounds = options.rounds or (1 if options.quick else 3)
    options.durability = options.durability or (["os"] if options.quick else ["os", "sync"])
    options.value_bytes = options.value_bytes or ([100] if options.quick else [100, 1024])
    options.duration = options.duration or ("1s" if options.quick else "2s")
    options.warm_up = options.warm_up or ("200ms" if options.quick else "500ms")
    check_programs(options, "eddyd", "eddyctl", "eddy-floor")
    if options.redis and not Redis.is_installed():
        options.redis = False
        say(options, "without a column for Redis Cluster: apt-get install redis-server adds it")
    return options


def main(arguments):
    for flag, other in OTHERS.items():
        if flag in arguments:
            arguments.remove(flag)
            return other(arguments)
    options = parse_options(arguments)
    rows = [row for durability in options.durability for row in measure(options, durability)]
    if options.json:
        return show_json({"rows": rows})
    columns = COLUMNS + (REDIS_COLUMNS if any("redis_us" in row for row in rows) else [])
    show([name for name, _ in columns], [[cell(row) for _, cell in columns] for row in rows])


if __name__ == "__main__":
    run(main, sys.argv[1:])
