"""The cost of linearizability: CPU time of three nodes per command, and commands a second, in an eventual and in a linearizable
bucket. Clients send each command to the key leader, all keys were written before, and every write is synced.

Where etcd is installed (apt-get install etcd-server etcd-client), three members of it take the same writes at their leader."""

import argparse
import contextlib
import os
import statistics
import subprocess

from bench_clients import Load, costs_in_turns, masters_of, play, scripts_of
from bench_commands import COMMANDS, commands_on
from bench_console import check_programs, count, fail, folder_of, list_of, parser_of, positive, say, show, show_json
from bench_etcd import Etcd, grpc_replies_in
from bench_servers import RESP_PORT, Eddy, Servers

MEASURED = ("SET", "INCR", "EVAL")


def start(options: argparse.Namespace, running: contextlib.ExitStack) -> dict[str, Servers]:
    stores: dict[str, Servers] = {}
    for consistency in ("eventual", "linearizable"):
        stores[consistency] = running.enter_context(Eddy(options, running.enter_context(folder_of(options)), "sync", door="resp"))
    done = subprocess.run([os.path.join(options.bin, "eddyctl"), "bucket", "set", "redis", "consistency=linearizable", "--node",
                           stores["linearizable"].host(1)], capture_output=True, text=True)
    if done.returncode:
        fail("no linearizable bucket: " + done.stderr.strip())
    if Etcd.is_installed():
        stores["etcd"] = running.enter_context(Etcd(options, running.enter_context(folder_of(options))))
    return stores


def load_of(options: argparse.Namespace, servers: Servers, name: str, depth: int) -> Load:
    keys = ["%s:%d" % (name, k) for k in range(options.keys)]
    commands = commands_on(keys, name, options.requests)
    if isinstance(servers, Etcd):
        return Load(servers, servers.puts([key for key, _ in commands], COMMANDS[name][-1], options.connections, depth), grpc_replies_in)
    masters = masters_of((servers.host(1), RESP_PORT))
    play(servers, scripts_of(commands_on(keys, name, len(keys)), masters, options.connections, 16))
    return Load(servers, scripts_of(commands, masters, options.connections, depth))


def measure(options: argparse.Namespace, stores: dict[str, Servers], depth: int) -> list[dict]:
    cells = [(store, name) for name in MEASURED for store in stores if store != "etcd" or name == "SET"]
    rounds = []
    for number in range(options.rounds):
        say(options, "round %d at depth %d" % (number + 1, depth))
        rounds.append(costs_in_turns([load_of(options, stores[store], name, depth) for store, name in cells], options.requests))
    return [{"store": store, "command": name, "depth": depth, "us": round(statistics.median(costs[k].us for costs in rounds), 1),
             "times_set": round(statistics.median(costs[k].us / costs[0].us for costs in rounds), 2),
             "ops_per_s": round(statistics.median(costs[k].per_second for costs in rounds))} for k, (store, name) in enumerate(cells)]


def main(arguments: list[str]) -> None:
    parser = parser_of("./dev bench --one-order", __doc__)
    parser.add_argument("--rounds", type=positive, help="how often each row is measured [3]")
    parser.add_argument("--depth", type=list_of(positive), default=[1, 16], help="commands in each batch of a connection [1,16]")
    parser.add_argument("--connections", type=positive, default=64, help="[64]")
    parser.add_argument("--keys", type=positive, default=5000, help="[5000]")
    parser.add_argument("--requests", type=positive, default=20_000, help="per measurement [20000]")
    options = parser.parse_args(arguments)
    options.rounds = options.rounds or (1 if options.quick else 3)
    check_programs(options, "eddyd", "eddyctl")
    with contextlib.ExitStack() as running:
        stores = start(options, running)
        rows = [row for depth in options.depth for row in measure(options, stores, depth)]
    if options.json:
        return show_json({"rows": rows})
    return show(["depth", "command", "store", "us", "times an eventual SET", "ops/s"],
                [[str(row["depth"]), row["command"], row["store"], "%.1f" % row["us"], "%.2f" % row["times_set"], count(row["ops_per_s"])]
                 for row in rows])
