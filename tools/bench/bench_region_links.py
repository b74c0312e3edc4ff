"""The link between two regions of one node each, for bench_regions.py: how fast a backlog crosses it, and what a small change costs."""

import argparse
import contextlib
import http.client
import os
import time
from collections.abc import Iterable, Iterator
from itertools import islice

from bench_clients import PATIENCE_SECONDS
from bench_console import fail, folder_of, say
from bench_region_clients import Client, Word, done, p95, processes_of, wait_for_regions, wan_bytes
from bench_servers import Eddy
from local_cluster import HTTP

NEAR_MS, FAR_MS = 10, 450
PIPELINE = 500
HASH_FIELDS = 100
BACKLOG_SECONDS = 600
BACKLOG_MEMORY_MIB = 128


def run(client: Client, commands: Iterable[list[Word]]) -> None:
    commands = iter(commands)
    while some := list(islice(commands, PIPELINE)):
        client.send(some)
        for _ in some:
            done(client.receive())


class Link:
    def __init__(self, cluster: Eddy, client: Client) -> None:
        self.cluster, self.eu = cluster, client

    def counter(self, node: int, name: str) -> int:
        with contextlib.closing(http.client.HTTPConnection(self.cluster.host(node), HTTP, timeout=PATIENCE_SECONDS)) as connection:
            connection.request("GET", "/metrics")
            page = connection.getresponse().read().decode()
        return int(float(page.split(f"\neddy_{name}_total ")[1].split()[0]))

    def cut(self) -> None:
        processes_of(self.cluster).set_links(0, ["us"])
        self.cluster.wait_until(lambda: "nothing written" in str(self.eu.ask("EDDY.PUT", "orders", os.urandom(8), 1)),
                                "the cut was not noticed")

    def reconnect(self, round_trip_ms: int) -> float:
        """Returns when the first key has arrived, with that time."""
        before = self.counter(2, "parcel_records_received") + self.counter(2, "replica_writes")
        processes_of(self.cluster).set_links(round_trip_ms)
        self.cluster.wait_until(lambda: self.counter(2, "parcel_records_received") + self.counter(2, "replica_writes") > before,
                                "the link did not return")
        return time.monotonic()

    def catch_up_rate(self, round_trip_ms: int, keys: int, passes: int = 1) -> float:
        """Keys a second that were written during a cut, from the first one to the last."""
        with Client(self.cluster.host(2)) as us:
            wanted = int(done(us.ask("DBSIZE")) or 0) + keys
            self.cut()
            run(self.eu, (["SET", f"{wanted}:{k}", "x" * 100] for _ in range(passes) for k in range(keys)))
            began = self.reconnect(round_trip_ms)
            while (missing := wanted - int(done(us.ask("DBSIZE")) or 0)) > 0 and time.monotonic() < began + 30:
                time.sleep(0.02)
            return (keys - missing) / (time.monotonic() - began)

    def wan_bytes_each(self, commands: list[list[Word]], pause: float = 0) -> float:
        """Beyond the traffic of an idle cluster."""
        wait_for_regions(self.cluster)
        idle_from, idle_began = wan_bytes(self.cluster), time.monotonic()
        time.sleep(2)
        before, began = wan_bytes(self.cluster), time.monotonic()
        if not pause:
            run(self.eu, commands)
        for command in commands if pause else ():
            time.sleep(pause)
            done(self.eu.ask(*command))
        wait_for_regions(self.cluster)
        idle = (before - idle_from) / (began - idle_began) * (time.monotonic() - began)
        return round((wan_bytes(self.cluster) - before - idle) / len(commands), 1)

    def peak_memory_mib(self) -> int:
        peaks = []
        for process in self.cluster.processes:
            with open(f"/proc/{process.pid}/status") as status:
                peaks.append(int(status.read().split("VmHWM:")[1].split()[0]) >> 10)
        return max(peaks)


@contextlib.contextmanager
def link_of(options: argparse.Namespace, **settings: str) -> Iterator[Link]:
    with folder_of(options) as folder, Eddy(options, folder, nodes=2, settings=settings, regions=("eu", "us")) as cluster:
        cluster.create_bucket("orders", "w_regions=2")
        processes_of(cluster).set_links(options.round_trip)
        with Client(cluster.host(1)) as client:
            yield Link(cluster, client)


def measure_small_changes(options: argparse.Namespace, link: Link) -> dict[str, float]:
    keys = range(int(options.requests))
    run(link.eu, (["HSET", f"hash:{k}", *(word for f in range(HASH_FIELDS) for word in (f"field:{f}", os.urandom(5).hex()))] for k in keys))
    run(link.eu, (["INCR", f"counter:{k}"] for k in keys))
    changes: dict[str, list[list[Word]]] = {"hset": [["HSET", f"hash:{k}", "field:7", os.urandom(5).hex()] for k in keys],
                                            "incr": [["INCR", f"counter:{k}"] for k in keys]}
    return {f"{name}_{pace}_bytes": link.wan_bytes_each(commands, pause)
            for name, commands in changes.items() for pace, pause in (("pipelined", 0), ("paced", 0.005))}


def measure_rewrites(options: argparse.Namespace, link: Link) -> float:
    keys = int(options.keys)
    wait_for_regions(link.cluster)
    before = link.counter(1, "parcel_records_sent")
    link.catch_up_rate(options.round_trip, keys, passes=3)
    wait_for_regions(link.cluster)
    return round((link.counter(1, "parcel_records_sent") - before) / keys, 2)


def measure_backlog(options: argparse.Namespace) -> dict[str, float]:
    """Writes ten times as much data as memory during a cut, and times other clients while it crosses."""
    def time_clients(link: Link, local: list[float], urgent: list[float]) -> None:
        for _ in range(20):
            reply, milliseconds = link.eu.timed("SET", f"local:{len(local)}", "x")
            done(reply)
            local.append(milliseconds)
        reply, milliseconds = link.eu.timed("EDDY.PUT", "orders", f"order:{len(local)}", "paid")
        done(reply)
        urgent.append(milliseconds)

    keys = 50_000 if options.quick else 1_000_000
    with link_of(options, EDDY_STORAGE_MEMORY_LIMIT=f"{BACKLOG_MEMORY_MIB}MiB") as link:
        idle: list[float] = []
        for _ in range(10):
            time_clients(link, idle, [])
        link.cut()
        run(link.eu, (["SET", f"backlog:{k}", os.urandom(1350)] for k in range(keys)))
        began = link.reconnect(options.round_trip)
        local: list[float] = []
        urgent: list[float] = []
        while not local or link.counter(2, "parcel_records_received") < keys:
            if time.monotonic() > began + BACKLOG_SECONDS:
                fail("the backlog did not arrive")
            time_clients(link, local, urgent)
        return {"backlog_seconds": round(time.monotonic() - began, 1), "backlog_peak_mib": link.peak_memory_mib(),
                "idle_set_p95_ms": p95(idle), "backlog_set_p95_ms": p95(local),
                "backlog_w_regions_median_ms": round(sorted(urgent)[len(urgent) // 2], 1)}


def measure_link(options: argparse.Namespace) -> dict[str, float]:
    keys = 20_000 if options.quick else 1_000_000
    with link_of(options) as link:
        say(options, "small changes")
        results = measure_small_changes(options, link)
        results["rewritten_records"] = measure_rewrites(options, link)
    say(options, "catching up")
    for name, round_trip_ms in (("near", NEAR_MS), ("far", FAR_MS), ("outbox", options.round_trip)):
        # A node that holds more keys takes new ones more slowly.
        with link_of(options) as link:
            results[f"{name}_keys_per_second"] = round(link.catch_up_rate(round_trip_ms, keys))
    with link_of(options, EDDY_BACKGROUND_OUTBOX_BYTES_MAX="1MiB") as link:
        run(link.eu, (["SET", f"old:{k}", "x" * 100] for k in range(keys // 50)))
        wait_for_regions(link.cluster)
        results["overflow_keys_per_second"] = round(link.catch_up_rate(options.round_trip, max(keys, 50_000)))
    say(options, "a large backlog")
    return results | measure_backlog(options)
