"""Compares SET and GET in this build with another build: CPU time of three nodes per command, from a plain Redis client. OTHER is
the folder with the other eddyd and eddyctl, such as build/release/bin of another clone.

Two clusters of one program differ by a few percent, so each round starts new ones. Measurements alternate; the table shows medians."""

import argparse
import contextlib
import statistics

from bench_clients import costs_in_turns
from bench_commands import Cell, load_of
from bench_console import check_programs, folder_of, list_of, parser_of, positive, say, show, show_json
from bench_servers import Eddy


def measure(options: argparse.Namespace, other: argparse.Namespace) -> list[dict]:
    cells = [Cell(name, "one node", depth) for depth in options.depth for name in ("SET", "GET")]
    samples: dict[Cell, list[tuple[float, float]]] = {cell: [] for cell in cells}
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
    return [{"command": cell.command, "depth": cell.depth, "us": round(statistics.median(this for this, _ in costs), 2),
             "other_us": round(statistics.median(that for _, that in costs), 2),
             "ratio": round(statistics.median(this / that for this, that in costs), 3)} for cell, costs in samples.items()]


def main(arguments: list[str]) -> None:
    parser = parser_of("./dev bench --against", __doc__)
    parser.add_argument("other", metavar="OTHER")
    parser.add_argument("--rounds", type=positive, help="[16]")
    parser.add_argument("--depth", type=list_of(positive), default=[1, 16], help="commands in each batch of a connection [1,16]")
    parser.add_argument("--connections", type=positive, default=50, help="[50]")
    parser.add_argument("--keys", type=positive, default=5000, help="[5000]")
    parser.add_argument("--requests", type=positive, default=60_000, help="per measurement; a quarter of that at depth 1 [60000]")
    options = parser.parse_args(arguments)
    options.rounds = options.rounds or (2 if options.quick else 16)
    other = argparse.Namespace(**{**vars(options), "bin": options.other})
    for build in (options, other):
        check_programs(build, "eddyd", "eddyctl")
    rows = measure(options, other)
    if options.json:
        return show_json({"rows": rows})
    return show(["", "depth", "us", "the other's us", "ratio"],
                [[row["command"], str(row["depth"]), "%.1f" % row["us"], "%.1f" % row["other_us"], "%.2f" % row["ratio"]] for row in rows])
