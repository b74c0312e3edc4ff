"""The cost of Redis commands relative to SET: CPU time of three nodes per command, in one run. Commands on counters, hashes, sets,
sorted sets and lists run on the key leader after a quorum read, so they cost more than a SET; the table says how many times
as much.

A cluster client sends each command to the key leader: on many keys with `few` elements, on many with a `hundred`, on `one key` that
stays small, and SADD on one `large` set. A plain client sends those on few elements to `one node`, which forwards most of them. Where
redis-server is installed, `redis` is the same on three masters and three replicas, with WAIT 1 after each batch of writes."""

import argparse
import contextlib
import random
import statistics
from collections.abc import Iterator
from typing import NamedTuple

from bench_clients import SLOTS, Command, Load, costs_in_turns, masters_of, play, scripts_of
from bench_console import check_programs, folder_of, list_of, parser_of, positive, say, show, show_json
from bench_servers import REDIS_PORT, RESP_PORT, Eddy, Redis, Servers

KEY, RANDOM = "KEY", "RANDOM"
COMMANDS = {
    "SET": ["SET", KEY, "x" * 16],
    "GET": ["GET", KEY],
    "INCR": ["INCR", KEY],
    "HSET": ["HSET", KEY, "element-1", RANDOM],
    "SADD": ["SADD", KEY, RANDOM],
    "ZADD": ["ZADD", KEY, RANDOM, "element-1"],
    "LPUSH": ["LPUSH", KEY, RANDOM],
    "LPOP": ["LPOP", KEY],
    "EVAL": ["EVAL", "return redis.call('SET', KEYS[1], ARGV[1])", "1", KEY, "x" * 16],
}
# The command that fills a collection, and the words for an element.
FILLS = {"HSET": ("HSET", ["element-%d", "value-%d"]), "SADD": ("SADD", ["element-%d"]), "ZADD": ("ZADD", ["%d", "element-%d"]),
         "LPUSH": ("RPUSH", ["element-%d"]), "LPOP": ("RPUSH", ["element-%d"])}
# By column: the commands that it has.
KINDS = {"few": COMMANDS, "one node": COMMANDS, "hundred": FILLS, "large": ["SADD"], "one key": ["SET", "GET", "INCR", "HSET", "ZADD"],
         "redis": COMMANDS}
FILLED_AT_ONCE = 50_000


class Cell(NamedTuple):
    command: str
    keys: str  # one of KINDS
    depth: int


def commands_on(keys: list[str], name: str, count: int) -> Iterator[Command]:
    """Equally many on each key."""
    draws = random.Random()
    for number in draws.sample(range(count), count):
        given = {KEY: keys[number % len(keys)], RANDOM: "%012d" % draws.randrange(10 ** 12)}
        yield given[KEY], [given.get(word, word) for word in COMMANDS[name]]


def fills_of(keys: list[str], name: str, elements: int) -> Iterator[Command]:
    command, element = FILLS[name]
    for begin in range(0, elements, FILLED_AT_ONCE):
        words = [word % i for i in range(begin, min(begin + FILLED_AT_ONCE, elements)) for word in element]
        yield from ((key, [command, key, *words]) for key in keys)


def load_of(options: argparse.Namespace, servers: Servers, cell: Cell, requests: int) -> Load:
    """On keys of its own, so that each round finds them as large; the large set is filled once."""
    name, kind, depth = cell
    prefix = random.getrandbits(32)
    keys = ["%08x:%d" % (prefix, k) for k in range(1 if kind == "one key" else options.keys)]
    address = (servers.host(1), REDIS_PORT if kind == "redis" else RESP_PORT)
    masters = [address] * SLOTS if kind == "one node" else masters_of(address)
    if kind == "large":
        keys = ["large"]
    elif kind == "hundred" or name == "LPOP":
        play(servers, scripts_of(fills_of(keys, name, 100 if kind == "hundred" else -(-requests // len(keys))), masters, 3, 50))
    else:
        play(servers, scripts_of(commands_on(keys, "SET" if name == "GET" else name, len(keys)), masters, 3, 50))
    waits = kind == "redis" and name != "GET"
    return Load(servers, scripts_of(commands_on(keys, name, requests), masters, options.connections, depth, waits))


def beside(cell: Cell) -> Cell:
    """The SET that it is compared with."""
    return Cell("SET", cell.keys if "SET" in KINDS[cell.keys] else "few", cell.depth)


def groups_of(options: argparse.Namespace) -> Iterator[list[Cell]]:
    """Cells that take turns. Large records come last and stay among themselves, or a SET would pay for their flushes."""
    for kinds in (["few"], ["one node"], ["one key"], ["redis"], ["hundred", "large"]):
        for depth in options.depth:
            asked = [Cell(name, kind, depth) for kind in options.on for name in options.command if name in KINDS[kind]]
            if group := list(dict.fromkeys(each for cell in asked for each in (beside(cell), cell) if each.keys in kinds)):
                yield from [group] * options.rounds


def measure(options: argparse.Namespace) -> list[dict]:
    groups = list(groups_of(options))
    samples: dict[Cell, list[float]] = {cell: [] for group in groups for cell in group}
    with folder_of(options) as folder, contextlib.ExitStack() as running:
        # One command that fills the large set writes all its chunks.
        eddy = running.enter_context(Eddy(options, folder, options.durability, door="resp", settings={"EDDY_LIMITS_DEADLINE_MS": "30000"}))
        redis = running.enter_context(Redis(options, folder)) if "redis" in options.on else eddy
        large = fills_of(["large"], "SADD", options.members)  # empty once it was played
        for group in groups:
            if any(cell.keys == "large" for cell in group):
                play(eddy, scripts_of(large, masters_of((eddy.node, RESP_PORT)), 1, 1))
            requests = options.requests if group[0].depth > 1 else max(options.requests // 4, 1)
            loads = [load_of(options, redis if cell.keys == "redis" else eddy, cell, requests) for cell in group]
            for cell, cost in zip(group, costs_in_turns(loads, requests)):
                samples[cell].append(cost.us)
                say(options, "round %d: %s, %s, depth %d: %.1f us" % (len(samples[cell]), *cell, cost.us))
    return [{**cell._asdict(), "us": round(statistics.median(costs), 2),
             "times_set": round(statistics.median(us / of_set for us, of_set in zip(costs, samples[beside(cell)])), 2)}
            for cell, costs in samples.items()]


def main(arguments: list[str]) -> None:
    parser = parser_of("./dev bench --commands", __doc__)
    parser.add_argument("--rounds", type=positive, help="how often each cell is measured [3]")
    parser.add_argument("--durability", choices=("os", "sync"), default="os", help="[os]")
    parser.add_argument("--command", type=list_of(str, COMMANDS), default=list(COMMANDS), help="[%s]" % ",".join(COMMANDS))
    parser.add_argument("--on", type=list_of(str, KINDS), default=list(KINDS), help="[%s]" % ",".join(KINDS))
    parser.add_argument("--depth", type=list_of(positive), default=[1, 16], help="commands in each batch of a connection [1,16]")
    parser.add_argument("--connections", type=positive, default=50, help="[50]")
    parser.add_argument("--keys", type=positive, default=5000, help="[5000]")
    parser.add_argument("--members", type=positive, help="members of the large set [1000000]")
    parser.add_argument("--requests", type=positive, help="per measurement; a quarter of that at depth 1 [40000]")
    options = parser.parse_args(arguments)
    options.rounds = options.rounds or (1 if options.quick else 3)
    options.requests = options.requests or (20_000 if options.quick else 40_000)
    options.members = options.members or (100_000 if options.quick else 1_000_000)
    check_programs(options, "eddyd", "eddyctl")
    if "redis" in options.on and not Redis.is_installed():
        options.on.remove("redis")
        say(options, "without a column for Redis Cluster: apt-get install redis-server adds it")
    rows = measure(options)
    if options.json:
        return show_json({"rows": rows})
    kinds = list(dict.fromkeys(row["keys"] for row in rows))
    cells = {(row["command"], row["depth"], row["keys"]): "%.1f (%.2f)" % (row["us"], row["times_set"]) for row in rows}
    lines = dict.fromkeys((row["command"], row["depth"]) for row in rows)
    return show(["us (times SET)", "depth", *kinds],
                [[name, str(depth), *(cells.get((name, depth, kind), "") for kind in kinds)] for name, depth in lines])
