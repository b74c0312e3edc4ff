"""Whether a command costs what it touches: processor time of three nodes per command on a small and on a large collection, in turns,
and how long the first command on a large collection takes after all nodes were restarted."""

import argparse
import contextlib
import resource
import socket
import time
from collections.abc import Iterable, Iterator

from bench_clients import PATIENCE_SECONDS, Command, Load, costs_in_turns, masters_of, packed, play, scripts_of
from bench_console import check_programs, fail, folder_of, parser_of, positive, say, show, show_json
from bench_servers import RESP_PORT, STOP_SECONDS, Eddy, settle
from local_cluster import cpu_seconds

# Elements that one command adds. Each command rewrites most chunks of a hash, so few large ones fill it soonest.
BATCH = 30_000
DELIVERED = 1000  # entries that one XREADGROUP returns
SMALL = 100


def settings_with(memory_limit: str) -> dict[str, str]:
    return {"EDDY_STORAGE_MEMORY_LIMIT": memory_limit, "EDDY_LIMITS_DEADLINE_MS": "30000"}


def fill(servers: Eddy, commands: Iterable[list[str]]) -> None:
    play(servers, scripts_of(((words[1], words) for words in commands), masters_of((servers.host(1), RESP_PORT)), 1, 1))


def batches(command: str, key: str, elements: int) -> Iterator[list[str]]:
    for at in range(0, elements, BATCH):
        numbers = range(at, min(at + BATCH, elements))
        yield [command, key, *(word for n in numbers for word in ([] if command == "RPUSH" else [str(n)]) + ["member:%08d" % n])]


def add_entries(servers: Eddy, key: str, first: int, entries: int) -> None:
    adds = ((key, ["XADD", key, str(n), "f", "v"]) for n in range(first, first + entries))
    play(servers, scripts_of(adds, masters_of((servers.host(1), RESP_PORT)), 1, 1000))


def ask(servers: Eddy, *words: str) -> float:
    """Returns the milliseconds until the reply starts to arrive."""
    with socket.create_connection((servers.host(1), RESP_PORT), PATIENCE_SECONDS) as connection, connection.makefile("rb") as replies:
        began = time.monotonic()
        connection.sendall(packed(list(words)))
        if (line := replies.readline()).startswith(b"-"):
            fail("%s: %s" % (words[0], line.decode().strip()))
        return 1000 * (time.monotonic() - began)


def compare(servers: Eddy, case: str, small: list[Command], large: list[Command]) -> dict[str, object]:
    masters = masters_of((servers.host(1), RESP_PORT))
    costs = costs_in_turns([Load(servers, scripts_of(commands, masters, 1, 1)) for commands in (small, large)], len(small))
    return row_of(case, *(cost.us for cost in costs))


def row_of(case: str, small_us: float, large_us: float) -> dict[str, object]:
    return {"case": case, "small_us": round(small_us, 1), "large_us": round(large_us, 1), "times": round(large_us / small_us, 2)}


def pending_entries(options: argparse.Namespace, servers: Eddy) -> Iterator[dict[str, object]]:
    sizes = {"few": SMALL, "many": options.pending}
    for key, pending in sizes.items():
        add_entries(servers, key, 1, pending)
        ask(servers, "XGROUP", "CREATE", key, "g", "0")
        for _ in range(0, pending, DELIVERED):
            ask(servers, "XREADGROUP", "GROUP", "g", "crashed", "COUNT", str(DELIVERED), "STREAMS", key, ">")
    ids = [str(options.pending + SMALL + n) for n in range(1, options.requests + 1)]
    case = "%%s, %d against %d pending entries" % (options.pending, SMALL)
    yield compare(servers, case % "XLEN", *([(key, ["XLEN", key])] * len(ids) for key in sizes))
    yield compare(servers, case % "XADD", *([(key, ["XADD", key, n, "f", "v"]) for n in ids] for key in sizes))
    # A script makes the entry pending first, because Load cannot count replies that are arrays.
    claim = "redis.call('XCLAIM', KEYS[1], 'g', 'c', 0, ARGV[1], 'FORCE')"
    claims = ([(key, words) for n in ids for words in (["EVAL", claim, "1", key, n], ["XACK", key, "g", n])] for key in sizes)
    yield compare(servers, case % "XCLAIM and XACK", *claims)


def sorted_sets(options: argparse.Namespace, servers: Eddy) -> dict[str, object]:
    members = 25_000
    for number in range(options.sets):
        fill(servers, batches("ZADD", "board:%d" % number, members))

    def increments(first: int, sets: int) -> list[Command]:
        return [(key, ["ZINCRBY", key, "1", "member:%08d" % (n * 7919 % members)])
                for n in range(options.requests) for key in ["board:%d" % (first + n % sets)]]

    few = min(options.sets, 3)
    return compare(servers, "ZINCRBY, %d against %d sorted sets" % (options.sets, few), increments(options.sets - few, few),
                   increments(0, options.sets))


def linearizable_queue(options: argparse.Namespace, servers: Eddy) -> dict[str, object]:
    servers.create_bucket("redis", "consistency=linearizable")
    sizes = {"short": SMALL, "long": options.backlog}
    for key, backlog in sizes.items():
        fill(servers, batches("RPUSH", key, backlog))
    jobs = ([(key, ["RPUSH", key, "job"]), (key, ["LPOP", key])] * (options.requests // 2) for key in sizes)
    return compare(servers, "linearizable RPUSH and LPOP, %d against %d elements" % (options.backlog, SMALL), *jobs)


def serve_blocked(servers: Eddy, clients: int) -> float:
    """Returns the processor seconds that it takes to block so many clients on one list, and to give each an element."""
    with contextlib.ExitStack() as opened:
        connections = [opened.enter_context(socket.create_connection((servers.host(1 + n % 3), RESP_PORT), PATIENCE_SECONDS))
                       for n in range(clients)]
        settle(servers)
        before = cpu_seconds(servers.processes)
        for connection in connections:
            connection.sendall(packed(["BLPOP", "jobs", "0"]))
        settle(servers)
        fill(servers, (["RPUSH", "jobs", *["job"] * min(10, clients - at)] for at in range(0, clients, 10)))
        for connection in connections:
            if not (reply := connection.recv(1 << 10)).startswith(b"*2"):
                fail("BLPOP: " + reply.decode().strip())
        used = float(cpu_seconds(servers.processes) - before)
    return used


def blocked_clients(options: argparse.Namespace, servers: Eddy) -> dict[str, object]:
    few = max(options.clients // 10, 1)
    return row_of("BLPOP, %d against %d blocked clients" % (options.clients, few),
                  *(1e6 * serve_blocked(servers, clients) / clients for clients in (few, options.clients)))


def first_command(servers: Eddy, words: list[str]) -> dict[str, object]:
    before = cpu_seconds(servers.processes)
    took = ask(servers, *words)
    return {"command": words[0], "ms": round(took, 1), "cpu_ms": round(1000 * (cpu_seconds(servers.processes) - before), 1)}


def first_commands(options: argparse.Namespace, servers: Eddy) -> list[dict[str, object]]:
    for command, key in (("HSET", "hash"), ("RPUSH", "list"), ("ZADD", "zset")):
        fill(servers, batches(command, key, options.elements))
    add_entries(servers, "stream", 1, options.elements)
    settle(servers)
    servers.group.terminate(STOP_SECONDS)
    servers.processes.clear()
    for k in (1, 2, 3):
        servers.start(k)
    servers.wait_until(lambda: all(map(servers.is_ready, (1, 2, 3))), "the nodes were not ready")
    settle(servers)
    commands = (["HSET", "hash", "1", "v"], ["HLEN", "hash"], ["LPOP", "list"], ["XADD", "stream", "*", "f", "v"],
                ["ZINCRBY", "zset", "1", "member:00000001"], ["ZCARD", "zset"], ["ZRANGE", "zset", "0", "9"],
                ["ZRANK", "zset", "member:%08d" % (options.elements // 2)])
    return [first_command(servers, words) for words in commands]


def main(arguments: list[str]) -> None:
    parser = parser_of("./dev bench --large", __doc__)
    parser.add_argument("--pending", type=positive, help="pending entries of the large stream [100000]")
    parser.add_argument("--sets", type=positive, help="sorted sets of 25,000 members; a node's memory holds the order of about 45 [90]")
    parser.add_argument("--backlog", type=positive, help="elements of the long linearizable queue [50000]")
    parser.add_argument("--clients", type=positive, help="that are blocked on one list [5000]")
    parser.add_argument("--elements", type=positive, help="of the collections that are read after the restart [1000000]")
    parser.add_argument("--requests", type=positive, help="of a measurement [2000]")
    options = parser.parse_args(arguments)
    for name, quick, full in (("pending", 1000, 100_000), ("sets", 1, 90), ("backlog", 500, 50_000), ("elements", 1000, 1_000_000),
                              ("clients", 200, 5000), ("requests", 200, 2000)):
        setattr(options, name, getattr(options, name) or (quick if options.quick else full))
    check_programs(options, "eddyd", "eddyctl")
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    with folder_of(options) as folder, Eddy(options, folder, settings=settings_with("256MiB")) as servers:
        say(options, "pending entries and sorted sets")
        rows = [*pending_entries(options, servers), sorted_sets(options, servers)]
    with folder_of(options) as folder, Eddy(options, folder) as servers:
        say(options, "blocked clients")
        rows.append(blocked_clients(options, servers))
    with folder_of(options) as folder, Eddy(options, folder) as servers:
        say(options, "a linearizable queue")
        rows.append(linearizable_queue(options, servers))
    with folder_of(options) as folder, Eddy(options, folder, settings=settings_with("1GiB")) as servers:
        say(options, "first commands after a restart")
        firsts = first_commands(options, servers)
    if options.json:
        show_json({"rows": rows, "first_commands": firsts})
        return
    show(["case", "small us", "large us", "times"], [[str(value) for value in row.values()] for row in rows])
    show(["first command on %d elements" % options.elements, "ms", "CPU ms"], [[str(value) for value in row.values()] for row in firsts])
