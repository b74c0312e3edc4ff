"""Eddy as a cache, on three nodes.

hits   The hit rate of an application that writes each key that it misses, beside one Redis server with the same policy. Both get the same
       requests, drawn from a Zipf distribution, and have room for a tenth of the keys.
cost   The servers' CPU time for a SET of a new key in a full cache, with the eviction and the later removal of its tombstone, relative
       to the same SET without a limit. And the largest size of the cache meanwhile, relative to its limit.
flush  The time that FLUSHDB takes, for two numbers of keys."""

import argparse
import contextlib
import itertools
import random
import socket
import subprocess
import time
from collections.abc import Iterable
from typing import Any

from bench_clients import PATIENCE_SECONDS, SLOTS, TURNS, Load, packed, scripts_of
from bench_console import check_programs, fail, folder_of, list_of, parser_of, positive, say, show, show_json
from bench_servers import REDIS_PORT, RESP_PORT, Eddy, Redis, Servers, settle
from local_cluster import cpu_seconds

CASES = ("hits", "cost", "flush")
POLICIES = ("allkeys-lru", "allkeys-lfu", "volatile-lru", "volatile-ttl")
DATABASES = {"spread": 0, "colocated": 1}
ZIPF_EXPONENT = 0.99
BATCH = 50


class Client:
    def __init__(self, host: str, port: int, database: int = 0) -> None:
        self.connection = socket.create_connection((host, port), 10 * PATIENCE_SECONDS)
        self.replies = self.connection.makefile("rb")
        self.ask("SELECT", str(database))

    def close(self) -> None:
        self.replies.close()
        self.connection.close()

    def read(self) -> str | None:
        line = self.replies.readline().decode().strip()
        if line[:1] in ("", "-"):
            fail(line[1:] or "a server has hung up")
        if line[0] != "$":
            return line[1:]
        return None if line == "$-1" else self.replies.read(int(line[1:]) + 2)[:-2].decode()

    def ask_all(self, commands: Iterable[list[str]]) -> list[str | None]:
        left, replies = iter(commands), []
        while batch := list(itertools.islice(left, 1000)):
            self.connection.sendall(b"".join(map(packed, batch)))
            replies += [self.read() for _ in batch]
        return replies

    def ask(self, *words: str) -> str:
        return self.ask_all([list(words)])[0] or ""

    def figure(self, section: str, name: str) -> int:
        return int(dict(line.split(":", 1) for line in self.ask("INFO", section).splitlines() if ":" in line)[name])

    def fill_to_limit(self, commands: Iterable[list[str]], policy: str) -> int:
        """Makes what these commands have written the limit, and returns it."""
        self.ask("CONFIG", "SET", "maxmemory", "1000gb", "maxmemory-policy", policy)
        self.ask_all(commands)
        limit = self.figure("memory", "used_memory")
        self.ask("CONFIG", "SET", "maxmemory", str(limit))
        return limit


class RedisServer(Servers):
    def __init__(self, options: argparse.Namespace, folder: str) -> None:
        super().__init__(options, folder)
        self.spawn("redis", ["redis-server", "--port", str(REDIS_PORT), "--bind", self.host(1), "--protected-mode", "no", "--dir", folder,
                             "--save", ""], stdout=subprocess.DEVNULL)

    def answers(self) -> bool:
        with socket.socket() as probe:
            return probe.connect_ex((self.host(1), REDIS_PORT)) == 0


def start_eddy(options: argparse.Namespace, running: contextlib.ExitStack) -> Eddy:
    eddy = Eddy(options, running.enter_context(folder_of(options)), options.durability, door="resp")
    running.enter_context(eddy)
    return eddy


def connect(running: contextlib.ExitStack, host: str, port: int, database: int = 0) -> Client:
    return running.enter_context(contextlib.closing(Client(host, port, database)))


def hit_rates(options: argparse.Namespace, policy: str) -> dict[str, Any]:
    def write(key: str) -> list[str]:
        return ["SET", key, "x" * 1000, *(["EX", "3600"] if policy.startswith("volatile") else [])]

    keys = ["page:%07d" % rank for rank in range(options.keys)]
    weights = [(rank + 1) ** -ZIPF_EXPONENT for rank in range(options.keys)]
    requests = random.Random(1).choices(keys, weights, k=options.requests)
    warm = len(requests) // 2
    with contextlib.ExitStack() as running:
        redis = running.enter_context(RedisServer(options, running.enter_context(folder_of(options))))
        redis.wait_until(redis.answers, "Redis did not answer")
        clients = {"eddy": connect(running, start_eddy(options, running).node, RESP_PORT),
                   "redis": connect(running, redis.host(1), REDIS_PORT)}
        hits = dict.fromkeys(clients, 0)
        for client in clients.values():
            client.fill_to_limit(map(write, keys[-len(keys) // 10:]), policy)
        # In turns, so that time passes alike for both: Redis knows the last use of a key only to a second.
        for at, (name, client) in itertools.product(range(0, len(requests), BATCH), clients.items()):
            batch = requests[at:at + BATCH]
            missed = [key for key, value in zip(batch, client.ask_all(["GET", key] for key in batch)) if value is None]
            client.ask_all(map(write, missed))
            hits[name] += len(batch) - len(missed) if at >= warm else 0
        held = {name + "_keys": int(client.ask("DBSIZE")) for name, client in clients.items()}
    return {"policy": policy, **{name: round(100 * count / (len(requests) - warm), 1) for name, count in hits.items()}, **held}


def load_of_new_keys(options: argparse.Namespace, eddy: Eddy, database: int) -> Load:
    writes = ((key, ["SET", key, "x" * 100]) for key in map("new:{:07d}".format, range(options.requests)))
    scripts = scripts_of(writes, [(eddy.node, RESP_PORT)] * SLOTS, options.connections, options.depth)
    return Load(eddy, [script._replace(batches=[(packed(["SELECT", str(database)]), 1), *script.batches]) for script in scripts])


def write_cost(options: argparse.Namespace, kind: str) -> dict[str, Any]:
    database = DATABASES[kind]
    old = [["SET", "old:%07d" % number, "x" * 100] for number in range(options.keys // 2)]
    with contextlib.ExitStack() as running:
        plain, cache = start_eddy(options, running), start_eddy(options, running)
        connect(running, plain.node, RESP_PORT, database).ask_all(old)
        clients = [connect(running, cache.host(k), RESP_PORT, database) for k in (1, 2, 3)]
        limit = clients[0].fill_to_limit(old, "allkeys-lru")
        loads = [running.enter_context(load_of_new_keys(options, eddy, database)) for eddy in (plain, cache)]
        settle(plain, cache)
        before = [cpu_seconds(load.servers.processes) for load in loads]
        seconds, peak = [0.0, 0.0], 0
        for turn, (k, load) in itertools.product(range(TURNS), enumerate(loads)):
            seconds[k] -= time.monotonic()
            load.play(turn, TURNS)
            seconds[k] += time.monotonic()
            peak = max(peak, clients[0].figure("memory", "used_memory"))

        def are_removed() -> bool:
            time.sleep(0.5)
            removed, evicted = (sum(client.figure("eddy", name) for client in clients) for name in ("tombstones_reaped", "keys_evicted"))
            return removed >= 0.95 * evicted

        cache.wait_until(are_removed, "the tombstones of evicted keys were not removed")
        settle(plain, cache)
        set_us, cache_us = (1e6 * (cpu_seconds(load.servers.processes) - was) / options.requests for load, was in zip(loads, before))
    return {"database": kind, "set_us": round(set_us, 1), "cache_us": round(cache_us, 1), "times_set": round(cache_us / set_us, 2),
            "sets_per_s": round(options.requests / seconds[0]), "cache_sets_per_s": round(options.requests / seconds[1]),
            "peak_of_limit": round(peak / limit, 3)}


def flush_times(options: argparse.Namespace, kind: str) -> dict[str, Any]:
    seconds = []
    for keys in (options.keys // 5, 2 * options.keys):
        with contextlib.ExitStack() as running:
            eddy = start_eddy(options, running)
            client = connect(running, eddy.node, RESP_PORT, DATABASES[kind])
            client.ask_all(["SET", "key:%d" % number, "x" * 100] for number in range(keys))
            settle(eddy)
            began = time.monotonic()
            client.ask("FLUSHDB")
            seconds.append(time.monotonic() - began)
    return {"database": kind, "keys": options.keys // 5, "seconds": round(seconds[0], 2), "seconds_for_ten_times": round(seconds[1], 2),
            "times": round(seconds[1] / seconds[0], 1)}


def main(arguments: list[str]) -> None:
    parser = parser_of("./dev bench --cache", __doc__)
    parser.add_argument("--cases", type=list_of(str, CASES), default=list(CASES), help="[%s]" % ",".join(CASES))
    parser.add_argument("--policy", type=list_of(str, POLICIES), default=list(POLICIES), help="for hits [%s]" % ",".join(POLICIES))
    parser.add_argument("--keys", type=positive, help="for hits; cost holds half as many, and flush a fifth and twice as many [100000]")
    parser.add_argument("--requests", type=positive, help="for hits and cost [200000]")
    parser.add_argument("--depth", type=positive, default=16, help="for cost: commands in each batch of a connection [16]")
    parser.add_argument("--connections", type=positive, default=50, help="for cost [50]")
    parser.add_argument("--durability", choices=("os", "sync"), default="sync", help="[sync]")
    options = parser.parse_args(arguments)
    options.keys = options.keys or (10_000 if options.quick else 100_000)
    options.requests = options.requests or (20_000 if options.quick else 200_000)
    if options.keys < 1000:
        parser.error("--keys must be at least 1000")
    check_programs(options, "eddyd", "eddyctl")
    if "hits" in options.cases and not Redis.is_installed():
        fail("the hit rate is compared with Redis's: apt-get install redis-server, or use --cases cost,flush")
    measures = {"hits": (hit_rates, options.policy), "cost": (write_cost, DATABASES), "flush": (flush_times, DATABASES)}
    results: dict[str, list[dict[str, Any]]] = {}
    for case in options.cases:
        measure, variants = measures[case]
        for variant in variants:
            say(options, "%s, %s" % (case, variant))
            results.setdefault(case, []).append(measure(options, variant))
    if options.json:
        show_json(results)
        return
    for rows in results.values():
        show([name.replace("_", " ") for name in rows[0]], [[str(value) for value in row.values()] for row in rows])
        print()
