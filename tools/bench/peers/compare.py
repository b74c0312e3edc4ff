"""Runs the same work on Eddy's HTTP API, Cassandra, Garage and etcd, and prints how many times better Eddy is. A peer that is not
installed is left out. Then it measures Eddy's client libraries, with one request in flight.

Each store has three nodes on loopback and three copies, and syncs a write on two nodes before it acknowledges. One client writes new
keys with random values and reads them, on 18 connections to all nodes (three for 4 MB, batches and rows), with one request in flight
on each. The stores take turns, and the tables show medians. CPU time is that of a store's three nodes, until they are idle again.
The client shares the machine and is written in Python. A star marks a rate that it may have limited, because it was busy for most
of the time. The CPU times do not include it. A whole run takes about 22 minutes.

Cassandra is loaded for ten minutes first, because it is up to five times slower until its code is compiled. It needs 13 GB of memory."""

import argparse
import collections
import contextlib
import itertools
import os
import statistics
import sys
import time
from collections.abc import Callable
from typing import Any

from bench_console import check_programs, count, folder_of, list_of, named, parser_of, positive, say, show, show_json
from bench_servers import settle
from peers import cassandra_store, eddy_store, etcd_store, garage_store, libraries, work
from peers.stores import Store

PEERS = {"Cassandra": cassandra_store, "Garage": garage_store, "etcd": etcd_store}
CHOICES = ("eddy", "cassandra", "garage", "etcd", "python", "javascript", "go", "java")
EDDY, OTHER = "Eddy", "other build"
WARM_UP_SECONDS = 0.5  # of each work
CLIENT_BUSY_SHARE = 0.75
Row = dict[str, Any]


def leave_out(name: str, reason: str, missing: dict[str, str]) -> None:
    missing[name] = reason
    print(named(f"without {name}: {reason}"), file=sys.stderr, flush=True)


def warm_up(options: argparse.Namespace, store: Store, seconds: float) -> None:
    """At least once with each work. It overwrites its keys and repeats only small values, or it would fill the disk."""
    end = time.monotonic() + seconds
    for number in itertools.count():
        for name in options.work:
            each = work.WORKS[name]
            if number == 0 or each.value_bytes <= 1000:
                work.measure(store, each, f"warm-{name}-{number if each.write == 'create' else 0}-", WARM_UP_SECONDS, is_warm_up=True)
        if time.monotonic() >= end or all(work.WORKS[name].value_bytes > 1000 for name in options.work):
            return


def compare_stores(options: argparse.Namespace, stores: dict[str, Store]) -> list[Row]:
    samples: dict[str, dict[str, list[work.Figures]]] = collections.defaultdict(lambda: collections.defaultdict(list))
    for number, kind, (name, store) in itertools.product(range(1, options.rounds + 1), options.work, stores.items()):
        for title, figures in work.measure(store, work.WORKS[kind], f"{number}-{kind}-", options.seconds).items():
            say(options, f"round {number}: {title}: {name} {count(figures.keys_per_s)} keys/s")
            samples[title][name].append(figures)
    rows = []
    for title, by_store in samples.items():
        medians = {name: work.Figures._make(map(statistics.median, zip(*rounds))) for name, rounds in by_store.items()}
        eddy = medians[EDDY]
        rows.append({"work": title, "stores": {
            name: own._asdict() | {"rate_ratio": eddy.keys_per_s / own.keys_per_s, "cpu_ratio": own.cpu_us / eddy.cpu_us}
            for name, own in medians.items()}})
    return rows


def compare_libraries(options: argparse.Namespace, builds: dict[str, Store], missing: dict[str, str]) -> list[Row]:
    rows = []
    with folder_of(options) as folder:
        for language, library in libraries.libraries_in(folder).items():
            if language.lower() not in options.only:
                continue
            if reason := libraries.why_unusable(library):
                leave_out(language, reason, missing)
                continue
            say(options, f"the client for {language}")
            rates: dict[str, dict[str, list[float]]] = collections.defaultdict(lambda: collections.defaultdict(list))
            for keys, number, (name, store) in itertools.product(libraries.TITLES, range(options.rounds), builds.items()):
                prefix = f"{language}-{keys}-{number}-"
                for title, rate in libraries.measure(library, store.servers, prefix, keys, options.seconds / 2).items():
                    rates[title][name].append(rate)
            for title, by_build in rates.items():
                medians = {name: statistics.median(rounds) for name, rounds in by_build.items()}
                rows.append({"work": f"{language}: {title}", "stores": {
                    name: {"keys_per_s": own, "rate_ratio": medians[EDDY] / own} for name, own in medians.items()}})
    return rows


def show_figure(heading: str, rows: list[Row], figure: str, ratio: str, shown: Callable[[float], str] = count) -> None:
    def cell(row: Row, name: str) -> str:
        own = row["stores"].get(name)
        if own is None:
            return "-"
        star = "*" if figure == "keys_per_s" and own.get("client_us", 0) * own["keys_per_s"] > 1e6 * CLIENT_BUSY_SHARE else ""
        return shown(own[figure]) + star + ("" if name == EDDY else f" ({own[ratio]:.2f})")

    def least_ratio(row: Row) -> str:
        ratios = [own[ratio] for name, own in row["stores"].items() if name in PEERS]
        return f"{min(ratios):.2f}" if ratios else "-"

    if not rows:
        return
    names = list(dict.fromkeys(name for row in rows for name in row["stores"]))
    has_peers = any(name in PEERS for name in names)
    show([heading, *names, *["ratio to the best peer"] * has_peers],
         [[row["work"], *(cell(row, name) for name in names), *[least_ratio(row)] * has_peers] for row in rows])
    print()


def parse_options(arguments: list[str]) -> argparse.Namespace:
    parser = parser_of("./dev bench --peers", __doc__)
    parser.add_argument("--only", type=list_of(str, CHOICES), default=CHOICES, metavar="NAMES",
                        help=f"some of {','.join(CHOICES)}; Eddy is measured beside any peer [all]")
    parser.add_argument("--work", type=list_of(str, tuple(work.WORKS)), default=list(work.WORKS), metavar="NAMES",
                        help=f"for the stores, some of {','.join(work.WORKS)} [all]")
    parser.add_argument("--against", metavar="DIR", help="also measure the eddyd and eddyctl in this folder, with the same clients")
    parser.add_argument("--seconds", type=positive, metavar="N", help="of a measurement, and half as many for a client library [2]")
    parser.add_argument("--rounds", type=positive, metavar="N", help="[3]")
    parser.add_argument("--cassandra-warm-up", type=positive, metavar="SECONDS", help="[600]")
    parser.add_argument("--cassandra-heap", metavar="SIZE", help="of each node [3g]")
    parser.add_argument("--cassandra-jars", default=os.path.join(libraries.FETCHED, "cassandra"), metavar="DIR",
                        help="[build/client-tools/cassandra]")
    parser.add_argument("--cassandra-java", metavar="PROGRAM", help="of Java 17 [the one that ./dev installs]")
    options: argparse.Namespace = parser.parse_args(arguments)
    options.seconds = options.seconds or (0.2 if options.quick else 2)
    options.rounds = options.rounds or (1 if options.quick else 3)
    options.cassandra_warm_up = options.cassandra_warm_up or (0 if options.quick else 600)
    options.cassandra_heap = options.cassandra_heap or ("512m" if options.quick else "3g")
    return options


def main(arguments: list[str]) -> None:
    options = parse_options(arguments)
    builds = {EDDY: options} | ({OTHER: argparse.Namespace(**vars(options) | {"bin": options.against})} if options.against else {})
    for build in builds.values():
        check_programs(build, "eddyd", "eddyctl")
    missing: dict[str, str] = {}
    peers = {name: peer for name, peer in PEERS.items() if name.lower() in options.only}
    for name, peer in peers.items():
        if reason := peer.why_missing(options):
            leave_out(name, reason, missing)
    rows = []
    with contextlib.ExitStack() as running:
        own = {name: running.enter_context(eddy_store.start(build)) for name, build in builds.items()}
        with contextlib.ExitStack() as running_peers:
            stores = own | {name: running_peers.enter_context(peer.start(options)) for name, peer in peers.items() if name not in missing}
            if peers or "eddy" in options.only:
                for name, store in stores.items():
                    seconds = options.cassandra_warm_up if name == "Cassandra" else 0
                    if seconds or not options.quick:
                        say(options, f"warming up {name}")
                        warm_up(options, store, seconds)
                        settle(store.servers)
                rows = compare_stores(options, stores)
        clients = compare_libraries(options, own, missing)
    if options.json:
        show_json({"rows": rows, "clients": clients, "missing": missing})
        return
    show_figure("keys/s", rows, "keys_per_s", "rate_ratio")
    show_figure("CPU us per key", rows, "cpu_us", "cpu_ratio", lambda us: f"{us:,.1f}")
    show_figure("keys/s of a client", clients, "keys_per_s", "rate_ratio")
    if len(stores) > 1:
        print("In brackets: how many times better Eddy is. A dash: the store has no such operation. "
              "A star: the load client may have limited the rate.")
