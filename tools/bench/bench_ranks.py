"""What the first rank in a large sorted set costs after a failover: the new leader's CPU time, the memory of the score order, and how
long another client's ZINCRBY on that key waits. Three nodes, in a database with a replicated log."""

import argparse
import concurrent.futures
import random
import socket
import time
import urllib.request
from typing import cast

from bench_clients import PATIENCE_SECONDS, packed
from bench_console import check_programs, fail, folder_of, parser_of, positive, say, show, show_json
from bench_servers import RESP_PORT, Eddy, settle
from local_cluster import HTTP, Cluster, Node

DATABASE = 1
BATCH = 30_000  # each command rewrites most chunks, so few large ones fill the set soonest
SETTINGS = {"EDDY_BOOTSTRAP_DATABASES": "linearizable", "EDDY_STORAGE_MEMORY_LIMIT": "2GiB", "EDDY_LIMITS_DEADLINE_MS": "60000"}


def ask(node: Node, *words: object) -> None:
    with socket.create_connection((node.address, RESP_PORT), PATIENCE_SECONDS) as connection, connection.makefile("rb") as replies:
        connection.sendall(packed(["SELECT", str(DATABASE)]) + packed([str(word) for word in words]))
        replies.readline()
        if (line := replies.readline())[:1] not in (b":", b"$"):
            fail(f"{words[0]}: {line.decode().strip()}")


def order_bytes(node: Node) -> float:
    with urllib.request.urlopen(f"http://{node.address}:{HTTP}/metrics") as page:
        return float(page.read().split(b'eddy_memory_account_bytes{account="score_orders"}')[1].split()[0])


def longest_wait_ms(node: Node, rank: concurrent.futures.Future[None]) -> float:
    longest = 0.0
    while not concurrent.futures.wait([rank], timeout=0.05).done:
        began = time.monotonic()
        ask(node, "ZINCRBY", "board", 1, "player:1")
        longest = max(longest, time.monotonic() - began)
    return 1000 * longest


def measure(options: argparse.Namespace, servers: Eddy) -> dict[str, int]:
    nodes, scores = list(cast(Cluster, servers.group).nodes), random.Random(1)
    say(options, f"adding {options.members} members")
    for first in range(0, options.members, BATCH):
        numbers = range(first, min(first + BATCH, options.members))
        ask(nodes[0], "ZADD", "board", *(word for n in numbers for word in (scores.randrange(10**7), f"player:{n}")))
    ask(nodes[0], "ZADD", "board", 10**7 // 2, "player:0")
    settle(servers)
    leader = max(nodes, key=order_bytes)
    leader.kill()
    nodes.remove(leader)
    servers.processes[:] = [each for each in servers.processes if each is not leader.process]
    ask(nodes[0], "ZCARD", "board")
    settle(servers)

    before, began = [node.cpu_seconds() for node in nodes], time.monotonic()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        rank = pool.submit(ask, nodes[0], "ZREVRANK", "board", "player:0")
        waited_ms = longest_wait_ms(nodes[0], rank)
        rank.result()
    return {"members": options.members,
            "first_rank_ms": round(1000 * (time.monotonic() - began)),
            "leader_cpu_ms": round(1000 * max(node.cpu_seconds() - used for node, used in zip(nodes, before))),
            "longest_write_ms": round(waited_ms),
            "bytes_per_member": round(max(map(order_bytes, nodes)) / options.members)}


def main(arguments: list[str]) -> None:
    parser = parser_of("./dev bench --ranks", __doc__)
    parser.add_argument("--members", type=positive, help="of the sorted set [1000000]")
    parser.add_argument("--build", metavar="DIR", help="measure the programs in this folder instead")
    options = parser.parse_args(arguments)
    options.members = options.members or (5000 if options.quick else 1_000_000)
    options.bin = options.build or options.bin
    check_programs(options, "eddyd")
    with folder_of(options) as folder, Eddy(options, folder, settings=SETTINGS) as servers:
        figures = measure(options, servers)
    if options.json:
        show_json(figures)
    else:
        show([name.replace("_", " ") for name in figures], [[str(value) for value in figures.values()]])
