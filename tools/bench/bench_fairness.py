"""The latency of a quiet client beside busy ones, on Eddy and on Redis. Each store has three servers and syncs every write; Redis
does not wait for its replicas. The quiet client alternates GET and SET of a small value, and pauses 5 ms after each reply.

The busy clients send, each as fast as it is answered:

  idle          nothing
  bulk          pipelines of 1,000 SETs of 100 bytes
  large         SET and GET of 1 MB
  collections   HGETALL of 10,000 fields

All clients use the same node: the leader of a database with a replicated log (logged), another node (logged-other), or one node's
port 7379 (spread). `alone/s` is the rate of the busy clients' commands without the quiet client, and `busy/s` beside it.
The table shows the medians of the rounds."""

import argparse
import concurrent.futures
import contextlib
import itertools
import random
import shutil
import socket
import statistics
import time
from typing import Any, NamedTuple

from bench_apps import PROPERTIES, start_eddy, start_redis
from bench_clients import PATIENCE_SECONDS, Address, packed
from bench_console import check_programs, fail, list_of, parser_of, positive, say, show, show_json
from bench_servers import REDIS_PORT, RESP_PORT, settle

STORES = ("redis", "logged", "logged-other", "spread")
CASES = ("idle", "bulk", "large", "collections")
PAUSE_SECONDS = 0.005
WARM_UP_SECONDS = 0.5
PIPELINE, FIELDS = 1000, 10_000
OK = b"+OK\r\n"


class Exchange(NamedTuple):
    request: bytes
    reply_bytes: int
    commands: int = 1


def set_and_get(key: str, value_bytes: int) -> list[Exchange]:
    value = random.randbytes(value_bytes // 2).hex()
    return [Exchange(packed(["SET", key, value]), len(OK)), Exchange(packed(["GET", key]), len(f"${len(value)}\r\n{value}\r\n"))]


def perform(connection: socket.socket, exchange: Exchange) -> None:
    """Counts the bytes of the reply, because parsing them would make this client the bottleneck. No value has a minus sign."""
    connection.sendall(exchange.request)
    left = exchange.reply_bytes
    while left > 0:
        received = connection.recv(1 << 16) or fail("a server has closed the connection")
        if b"-" in received:
            fail(received.partition(b"-")[2].partition(b"\r")[0].decode())
        left -= len(received)


def prepare(connection: socket.socket, case: str, key: str) -> list[Exchange]:
    """Returns what one busy client repeats."""
    if case == "large":
        return set_and_get(key, 1_000_000)
    if case == "bulk":
        return [Exchange(b"".join(packed(["SET", f"{key}:{part}:{k}", "x" * 100]) for k in range(PIPELINE)), PIPELINE * len(OK), PIPELINE)
                for part in range(10)]
    words = [f"{kind}{k:011}" for k in range(FIELDS) for kind in ("field", "value")]
    for at in range(0, len(words), PIPELINE):
        perform(connection, Exchange(packed(["HMSET", key, *words[at:at + PIPELINE]]), len(OK)))
    return [Exchange(packed(["HGETALL", key]), len(packed(words)))]


def repeat(connection: socket.socket, exchanges: list[Exchange], seconds: float, pause: float = 0) -> list[float]:
    """Returns how long each exchange took, apart from those that ended in the warm-up."""
    latencies: list[float] = []
    begin = time.monotonic() + WARM_UP_SECONDS
    upcoming = itertools.cycle(exchanges)
    while (sent := time.monotonic()) < begin + seconds or not latencies:
        perform(connection, next(upcoming))
        if (answered := time.monotonic()) >= begin:
            latencies.append(answered - sent)
        time.sleep(pause)
    return latencies


def run_case(options: argparse.Namespace, address: Address, case: str) -> dict[str, float]:
    with contextlib.ExitStack() as opened:
        quiet, *busy = (opened.enter_context(socket.create_connection(address, PATIENCE_SECONDS))
                        for _ in range(1 if case == "idle" else 1 + options.clients))
        work = {connection: prepare(connection, case, f"{case}{k}") for k, connection in enumerate(busy)}
        pool = opened.enter_context(concurrent.futures.ThreadPoolExecutor(options.clients))

        def rate_of(connection: socket.socket, seconds: int) -> float:
            return work[connection][0].commands / statistics.mean(repeat(connection, work[connection], seconds))

        alone = sum(pool.map(rate_of, busy, itertools.repeat(options.alone_seconds)))
        rates = pool.map(rate_of, busy, itertools.repeat(options.seconds))
        latencies = sorted(repeat(quiet, set_and_get("quiet", 100), options.seconds, PAUSE_SECONDS))
    return {"p50_ms": 1000 * statistics.median(latencies), "p99_ms": 1000 * latencies[len(latencies) * 99 // 100],
            "alone_per_s": alone, "busy_per_s": sum(rates)}


def measure(options: argparse.Namespace) -> list[dict[str, Any]]:
    samples: dict[tuple[str, str], list[dict[str, float]]] = {(case, name): [] for case in options.case for name in options.store}
    with contextlib.ExitStack() as running:
        leader, other = start_eddy(options, running, PROPERTIES["log"])
        redis = start_redis(options, running, 2) if "redis" in options.store else leader
        addresses = {"redis": (redis.host, REDIS_PORT), "logged": (leader.host, REDIS_PORT), "logged-other": (other.host, REDIS_PORT),
                     "spread": (leader.host, RESP_PORT)}
        for number in range(1, options.rounds + 1):
            for (case, name), rounds in samples.items():
                settle(leader.servers, redis.servers)
                rounds.append(run_case(options, addresses[name], case))
                say(options, f"round {number}: {case} on {name}: p99 {rounds[-1]['p99_ms']:.1f} ms")
    return [{"case": case, "store": name, **{field: round(statistics.median(row[field] for row in rounds), 2) for field in rounds[0]}}
            for (case, name), rounds in samples.items()]


def main(arguments: list[str]) -> None:
    parser = parser_of("./dev bench --fairness", __doc__)
    parser.add_argument("--store", type=list_of(str, STORES), default=list(STORES), help=f"{','.join(STORES)} [all]")
    parser.add_argument("--case", type=list_of(str, CASES), default=list(CASES), help=f"{','.join(CASES)} [all]")
    parser.add_argument("--clients", type=positive, default=4, help="busy clients [4]")
    parser.add_argument("--seconds", type=positive, help="of each measurement [10; with --quick 1]")
    parser.add_argument("--alone-seconds", type=positive, help="of each measurement without the quiet client [--seconds]")
    parser.add_argument("--rounds", type=positive, help="how often each row is measured [3; with --quick 1]")
    options = parser.parse_args(arguments)
    options.seconds = options.seconds or (1 if options.quick else 10)
    options.alone_seconds = options.alone_seconds or options.seconds
    options.rounds = options.rounds or (1 if options.quick else 3)
    check_programs(options, "eddyd", "eddyctl")
    if not all(shutil.which(program) for program in ("redis-server", "redis-cli")):
        fail("Redis is not installed: apt-get install redis-server")
    rows = measure(options)
    if options.json:
        show_json({"rows": rows})
    else:
        show(["case", "store", "p50 ms", "p99 ms", "alone/s", "busy/s"],
             [[row["case"], row["store"], f"{row['p50_ms']:.1f}", f"{row['p99_ms']:.1f}", f"{row['alone_per_s']:,.0f}",
               f"{row['busy_per_s']:,.0f}"] for row in rows])
