#!/usr/bin/env python3
"""Runs the benchmarks' loads on three instrumented nodes on loopback, which write their profile when they stop. `./dev` calls this
between the two compilations of the preset pgo.

Each load is bounded by a count or a duration, and a slow machine does not fail the training."""

import argparse
import sys

sys.dont_write_bytecode = True

import bench_http  # noqa: E402
from bench_commands import COMMANDS, FILLS, Cell, load_of  # noqa: E402
from bench_console import check_programs, fail, folder_of, parser_of, run, say  # noqa: E402
from bench_load import load  # noqa: E402
from bench_servers import RESP_PORT, Eddy  # noqa: E402
from peers import work  # noqa: E402
from peers.eddy_store import EddyStore  # noqa: E402
from train_queues import run_queues  # noqa: E402

PATIENT = {"EDDY_LIMITS_DEADLINE_MS": "30000"}
KEYS = 20_000
COMMANDS_PER_CELL = 4000


def get_and_set(nodes: Eddy) -> None:
    """The cells of `./dev bench`, on both protocols."""
    for value_bytes, duration in ((1024, "300ms"), (100, "1s")):
        fill = True
        for door in ("native", "resp"):
            for op in ("set", "get"):
                for depth in (1, 16):
                    load(nodes, door=door, op=op, depth=depth, value_bytes=value_bytes, duration=duration, warm_up="100ms", keys=KEYS,
                         connections=50, fill=fill, timeout="30s")
                    fill = False


def http_requests(nodes: Eddy) -> None:
    """The cells of `./dev bench --http`, with small and with large values."""
    nodes.create_bucket("bench", "conflict=lww")
    for value_bytes, total in ((100, 20_000), (1024, 10_000), (100_000, 300)):
        options = argparse.Namespace(value_bytes=value_bytes, keys=total // 4, connections=16)
        for name, requests in bench_http.requests_of(options).items():
            if name.startswith("HTTP"):
                with bench_http.load_of(options, nodes, name, requests, total) as cell:
                    cell.play()


def batches_and_large_values(nodes: Eddy) -> None:
    """The cells of `./dev bench --peers` that http_requests does not cover."""
    store = EddyStore(nodes)
    for name in ("4MB", "conditional", "batches", "rows"):
        work.measure(store, work.WORKS[name], f"{name}-", seconds=1, is_warm_up=True)


def other_commands(nodes: Eddy) -> None:
    """The cells of `./dev bench --commands`."""
    cells = [Cell(name, kind, depth) for name in COMMANDS for kind in ("few", "one node") for depth in (1, 16)]
    for cell in cells + [Cell(name, "hundred", 16) for name in FILLS]:
        with load_of(argparse.Namespace(keys=500, connections=50), nodes, cell, COMMANDS_PER_CELL) as commands:
            commands.play()


def job_queues(nodes: Eddy) -> None:
    """In an eventual colocated database, a linearizable one, and one with a replicated log."""
    nodes.create_bucket("redis:3", "log=true")
    nodes.create_bucket("redis:2", "consistency=linearizable")
    addresses = [(nodes.host(k), RESP_PORT) for k in (1, 2, 3)]
    try:
        run_queues(addresses, database=1, rounds=900)
        run_queues(addresses, database=2, rounds=150)
        run_queues(addresses, database=3, rounds=1500)
    except OSError as error:
        fail(f"a job queue failed: {error}")


def main(arguments: list[str]) -> None:
    options = parser_of("train.py", __doc__).parse_args(arguments)
    check_programs(options, "eddyd", "eddyctl")
    for durability, loads in (("os", (other_commands,)), ("sync", (job_queues, batches_and_large_values))):
        say(options, f"three nodes with durability {durability}")
        with folder_of(options) as folder, Eddy(options, folder, durability, settings=PATIENT) as nodes:
            for each in (get_and_set, http_requests, *loads):
                each(nodes)
            for node in nodes.group.nodes:
                if node.stop() != 0:
                    fail(nodes.end_of(node.process))


if __name__ == "__main__":
    run(main, sys.argv[1:])
