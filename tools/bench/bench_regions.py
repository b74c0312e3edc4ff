"""Measures a cluster of two regions, eu and us, with three nodes each, beside a cluster of one region. The delay between the regions
is injected in the nodes, and all nine processes share this machine's cores.

  latency   p95 of commands from one client that sends 200 a second; the clusters take turns
  visible   p95 of the time from a SET's reply in eu until a GET in us returns the value
  WAN       bytes that all nodes send to the other region for a SET of 100 random bytes, and for removing an expired key
  outage    clients of eu while us is cut off, and while it is killed; after that both regions must hold the same data
  link      between two regions of one node each: bytes for a small change, keys a second after a cut, and a large backlog"""

import argparse
import contextlib
import os
import random
import time
from collections.abc import Callable, Iterator
from typing import Any

from bench_clients import PATIENCE_SECONDS
from bench_console import check_programs, fail, folder_of, parser_of, positive, say, show, show_json
from bench_region_clients import Client, Word, done, p95, processes_of, wait_for_regions, wan_bytes
from bench_region_links import FAR_MS, NEAR_MS, measure_link
from bench_servers import Eddy, settle

REGIONS = ("eu",) * 3 + ("us",) * 3
FIRST_NODE = {"eu": 1, "us": 4}
IDLE_SECONDS = 10
TURNS = 10
COMMANDS: dict[str, Callable[[int], tuple[Word, ...]]] = {
    "SET": lambda k: ("SET", f"string:{k}", os.urandom(100)),
    "GET": lambda k: ("GET", f"string:{k}"),
    "INCR": lambda k: ("INCR", f"counter:{k}"),
    "HSET": lambda k: ("HSET", f"hash:{k}", f"field:{random.randrange(10)}", os.urandom(100))}


def measure_latency(options: argparse.Namespace, clients: dict[str, Client]) -> list[dict[str, Any]]:
    samples: dict[str, dict[str, list[float]]] = {name: {place: [] for place in clients} for name in COMMANDS}
    for _ in range(TURNS):
        for name, command in COMMANDS.items():
            for place, client in clients.items():
                for _ in range(options.requests // TURNS):
                    reply, milliseconds = client.timed(*command(random.randrange(100)))
                    done(reply)
                    samples[name][place].append(milliseconds)
    return [{"command": name, **{f"{place}_p95_ms": p95(times) for place, times in places.items()}} for name, places in samples.items()]


def measure_visibility(options: argparse.Namespace, eu: Client, us: Client) -> float:
    samples = []
    for k in range(max(options.requests // 10, 1)):
        time.sleep(random.uniform(0, 0.02))
        done(eu.ask("SET", f"visible:{k}", "1"))
        began = time.monotonic()
        while done(us.timed("GET", f"visible:{k}")[0]) is None:
            if time.monotonic() > began + PATIENCE_SECONDS:
                fail("a write did not arrive in the other region")
        samples.append(1000 * (time.monotonic() - began))
    return p95(samples)


def write_keys(client: Client, prefix: str, keys: int, *expiry: Word) -> None:
    for first in range(0, keys, 100):
        client.send([["SET", f"{prefix}:{k}", os.urandom(100), *expiry] for k in range(first, first + 100)])
        for _ in range(100):
            done(client.receive())


def measure_set_bytes(options: argparse.Namespace, cluster: Eddy, eu: Client) -> float:
    wait_for_regions(cluster)
    before = wan_bytes(cluster)
    write_keys(eu, "key", options.keys)
    wait_for_regions(cluster)
    return round((wan_bytes(cluster) - before) / int(options.keys), 1)


def measure_reaping(options: argparse.Namespace, cluster: Eddy, eu: Client) -> dict[str, float]:
    """The traffic of an idle cluster is left out, because most of the time goes by waiting for reap_minutes."""
    def reaped() -> int:
        return sum(node["counters"]["tombstones_reaped"] for node in processes_of(cluster).nodes[0].admin("cluster.status")["nodes"])

    before = reaped()
    # Long enough for all to arrive first.
    expires_at = time.time() + 3 + options.keys / 2000
    write_keys(eu, "expiring", options.keys, "PXAT", int(1000 * expires_at))
    wait_for_regions(cluster)
    time.sleep(max(expires_at - time.time(), 0))
    bytes_before, began = wan_bytes(cluster), time.monotonic()
    time.sleep(IDLE_SECONDS)
    idle_rate = (wan_bytes(cluster) - bytes_before) / (time.monotonic() - began)
    while reaped() - before < options.keys:
        if time.monotonic() > began + 10 * PATIENCE_SECONDS:
            fail("the expired keys were not removed")
        time.sleep(1)
    time.sleep(IDLE_SECONDS)
    sent = wan_bytes(cluster) - bytes_before - idle_rate * (time.monotonic() - began)
    return {"reap_bytes": round(sent / options.keys, 1), "idle_bytes_per_second": round(idle_rate)}


@contextlib.contextmanager
def cut(options: argparse.Namespace, cluster: Eddy) -> Iterator[None]:
    processes_of(cluster).set_links(options.round_trip, ["us"])
    yield
    processes_of(cluster).set_links(options.round_trip)


@contextlib.contextmanager
def killed(options: argparse.Namespace, cluster: Eddy) -> Iterator[None]:
    nodes = processes_of(cluster).nodes_in("us")
    for node in nodes:
        node.kill()
    cluster.processes[:] = [process for process in cluster.processes if process.poll() is None]
    yield
    for node in nodes:
        node.start()
    for node in nodes:
        node.wait_ready()
    processes_of(cluster).set_links(options.round_trip)


def measure_outage(options: argparse.Namespace, cluster: Eddy, eu: Client, name: str) -> dict[str, Any]:
    """Counts the commands during the outage and for as long after it."""
    replies: list[tuple[bytes | RuntimeError | None, float]] = []
    rounds = 0

    def work() -> None:
        nonlocal rounds
        until = time.monotonic() + options.outage
        while time.monotonic() < until:
            rounds += 1
            replies.extend((eu.timed("SET", f"{name}:{rounds}", rounds), eu.timed("INCR", f"{name}:count"),
                            eu.timed("HSET", f"{name}:hash", rounds % 10, 1), eu.timed("GET", f"{name}:{rounds}")))

    done(eu.ask("SET", f"{name}:deleted", 1))
    wait_for_regions(cluster)
    with (cut if name == "cut" else killed)(options, cluster):
        done(eu.ask("DEL", f"{name}:deleted"))
        work()
    work()
    wait_for_regions(cluster)
    expected = {f"{name}:{k}": b"%d" % k for k in range(1, rounds + 1)} | {f"{name}:count": b"%d" % rounds, f"{name}:deleted": None}
    with Client(cluster.host(FIRST_NODE["us"])) as us:
        wrong = sum(client.ask("GET", key) != value for key, value in expected.items() for client in (eu, us))
    return {"outage": name, "commands": len(replies), "failed": sum(isinstance(reply, RuntimeError) for reply, _ in replies),
            "slowest_ms": round(max(milliseconds for _, milliseconds in replies), 1), "wrong_after_healing": wrong}


def measure(options: argparse.Namespace) -> dict[str, Any]:
    with contextlib.ExitStack() as running:
        settings = {"EDDY_BACKGROUND_REAP_MINUTES": "1"}
        single = running.enter_context(Eddy(options, running.enter_context(folder_of(options)), settings=settings))
        cluster = running.enter_context(Eddy(options, running.enter_context(folder_of(options)), nodes=len(REGIONS), settings=settings,
                                             regions=REGIONS))
        processes_of(cluster).set_links(options.round_trip)
        clients = {"one_region": running.enter_context(Client(single.host(1))),
                   **{region: running.enter_context(Client(cluster.host(k))) for region, k in FIRST_NODE.items()}}
        settle(single, cluster)
        say(options, "latency")
        results: dict[str, Any] = {"round_trip_ms": options.round_trip, "latency": measure_latency(options, clients)}
        results["visible_p95_ms"] = measure_visibility(options, clients["eu"], clients["us"])
        say(options, "WAN traffic")
        results["set_bytes"] = measure_set_bytes(options, cluster, clients["eu"])
        if not options.quick:
            results |= measure_reaping(options, cluster, clients["eu"])
        say(options, "outages")
        results["outages"] = [measure_outage(options, cluster, clients["eu"], name) for name in ("cut", "killed")]
    return results | measure_link(options)


def main(arguments: list[str]) -> None:
    parser = parser_of("./dev bench --regions", __doc__)
    parser.add_argument("--round-trip", type=positive, default=80, help="between the regions, in milliseconds [80]")
    parser.add_argument("--requests", type=positive, help="of each command in each place [1000]")
    parser.add_argument("--outage", type=positive, help="seconds of each outage [15]")
    options = parser.parse_args(arguments)
    options.requests = max(options.requests or (50 if options.quick else 1000), TURNS)
    options.outage = options.outage or (2 if options.quick else 15)
    options.keys = 2000 if options.quick else 20_000
    if not 2 <= options.round_trip <= 1000:
        parser.error("--round-trip takes 2 to 1000 milliseconds")
    check_programs(options, "eddyd")
    results = measure(options)
    if options.json:
        show_json(results)
        return
    show(["p95, ms", "one region", "eu", "us"],
         [[row["command"], *(f"{row[place + '_p95_ms']:.2f}" for place in ("one_region", "eu", "us"))] for row in results["latency"]])
    print()
    figures = {"visible_p95_ms": "until a write is visible in us, p95, ms", "set_bytes": "WAN bytes for a SET",
               "reap_bytes": "WAN bytes for removing an expired key", "idle_bytes_per_second": "WAN bytes a second when idle",
               "hset_pipelined_bytes": "WAN bytes for one field of a hash of 100, pipelined",
               "hset_paced_bytes": "the same, 200 a second", "incr_pipelined_bytes": "WAN bytes for an INCR, pipelined",
               "incr_paced_bytes": "the same, 200 a second", "rewritten_records": "records for a key written three times in a cut",
               "near_keys_per_second": f"keys a second after a cut, at {NEAR_MS} ms", "far_keys_per_second": f"at {FAR_MS} ms",
               "outbox_keys_per_second": f"at {options.round_trip} ms", "overflow_keys_per_second": "the same after an outbox overflow",
               "backlog_seconds": "seconds for a large backlog", "backlog_peak_mib": "peak memory, MiB",
               "backlog_set_p95_ms": "p95 of a local SET beside it, ms", "idle_set_p95_ms": "the same without a backlog",
               "backlog_w_regions_median_ms": "median of a write with w_regions = 2 beside it, ms"}
    show(["", ""], [[text, f"{results[name]:g}"] for name, text in figures.items() if name in results])
    print()
    show(["us is", "commands in eu", "failed", "slowest, ms", "wrong after healing"],
         [[str(value) for value in row.values()] for row in results["outages"]])
