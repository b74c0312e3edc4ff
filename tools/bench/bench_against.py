"""Compares SET and GET in this build with another build: CPU time of three nodes per command, from a plain Redis client. OTHER is
the folder with the other eddyd and eddyctl, such as build/release/bin of another clone.

Two clusters of one program differ by a few percent, so each round starts new ones. Measurements alternate; the table shows medians."""

import argparse
import base64
import contextlib
import os
import statistics

from bench_apps import PROPERTIES, start_eddy
from bench_clients import Script, costs_in_turns, packed, play
from bench_commands import Cell, load_of
from bench_console import check_programs, folder_of, list_of, parser_of, positive, say, show, show_json
from bench_servers import REDIS_PORT, Eddy, settle
from local_cluster import cpu_seconds

# The bytes of a value, and the number of SETs. They fill several memtables, so flushes are part of the cost.
LARGE_SETS = {Cell("SET of 1 MB", "one node", 1): (1_000_000, 40), Cell("SET of 10 MB", "one node", 1): (10_000_000, 6)}

Samples = dict[Cell, list[tuple[float, float]]]  # microseconds in this build and in the other


def measure_large(options: argparse.Namespace, other: argparse.Namespace) -> Samples:
    samples: Samples = {cell: [] for cell in LARGE_SETS}
    for number in range(options.rounds):
        order = 1 if number % 2 else -1
        with contextlib.ExitStack() as running:
            stores = [start_eddy(build, running, PROPERTIES["log"])[0] for build in (options, other)[::order]]
            for cell, (size, requests) in LARGE_SETS.items():
                value = base64.b64encode(os.urandom(size * 3 // 4)).decode()
                sets = [(packed(["SET", f"{size}:{key}", value]), 1) for key in range(requests)]
                costs = []
                for store in stores:
                    settle(store.servers)
                    before = cpu_seconds(store.servers.processes)
                    play(store.servers, [Script((store.host, REDIS_PORT), sets)])
                    # Much of the work follows the reply.
                    settle(store.servers)
                    costs.append(1e6 * (cpu_seconds(store.servers.processes) - before) / requests)
                this, that = costs[::order]
                samples[cell].append((this, that))
                say(options, "round %d: %s: %.0f us, the other %.0f" % (number + 1, cell.command, this, that))
    return samples


def measure(options: argparse.Namespace, other: argparse.Namespace) -> Samples:
    cells = [Cell(name, "one node", depth) for depth in options.depth for name in ("SET", "GET")]
    samples: Samples = {cell: [] for cell in cells}
    for number in range(options.rounds):
        # Neither is always the first.
        order = 1 if number % 2 else -1
        with contextlib.ExitStack() as running:
            clusters = [running.enter_context(Eddy(build, running.enter_context(folder_of(build)), door="resp"))
                        for build in (options, other)[::order]]
            for cell in cells:
                requests = options.requests if cell.depth > 1 else max(options.requests // 4, 1)
                this, that = costs_in_turns([load_of(options, cluster, cell, requests) for cluster in clusters], requests)[::order]
                samples[cell].append((this.us, that.us))
                say(options, "round %d: %s, depth %d: %.1f us, the other %.1f" % (number + 1, cell.command, cell.depth, this.us, that.us))
    return samples


def rows_of(samples: Samples) -> list[dict]:
    return [{"command": cell.command, "depth": cell.depth, "us": round(statistics.median(this for this, _ in costs), 2),
             "other_us": round(statistics.median(that for _, that in costs), 2),
             "ratio": round(statistics.median(this / that for this, that in costs), 3)} for cell, costs in samples.items()]


def main(arguments: list[str]) -> None:
    parser = parser_of("./dev bench --against", __doc__)
    parser.add_argument("other", metavar="OTHER")
    parser.add_argument("--rounds", type=positive, help="[16; with --large-values 4]")
    parser.add_argument("--large-values", action="store_true", help="measure SETs of 1 MB and 10 MB in a database with a replicated log")
    parser.add_argument("--depth", type=list_of(positive), default=[1, 16], help="commands in each batch of a connection [1,16]")
    parser.add_argument("--connections", type=positive, default=50, help="[50]")
    parser.add_argument("--keys", type=positive, default=5000, help="[5000]")
    parser.add_argument("--requests", type=positive, default=60_000, help="per measurement; a quarter of that at depth 1 [60000]")
    options = parser.parse_args(arguments)
    quick_rounds, rounds = (1, 4) if options.large_values else (2, 16)
    options.rounds = options.rounds or (quick_rounds if options.quick else rounds)
    other = argparse.Namespace(**{**vars(options), "bin": options.other})
    for build in (options, other):
        check_programs(build, "eddyd", "eddyctl")
    rows = rows_of((measure_large if options.large_values else measure)(options, other))
    if options.json:
        return show_json({"rows": rows})
    return show(["", "depth", "us", "the other's us", "ratio"],
                [[row["command"], str(row["depth"]), "%.1f" % row["us"], "%.1f" % row["other_us"], "%.2f" % row["ratio"]] for row in rows])
