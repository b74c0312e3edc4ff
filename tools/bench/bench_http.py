"""What GET and PUT on /kv cost beside Redis's GET and SET: the CPU time of three nodes per request, with all clients at one node and
one request at a time on each connection. PUT and SET overwrite keys of spread buckets in which the last write wins. `PUT, new key`
writes to a bucket with default properties. The measurements take short turns, and the table shows medians."""

import argparse
import contextlib
import itertools
import statistics
from collections.abc import Callable
from typing import Any

from bench_clients import Load, Script, costs_in_turns, packed, resp_replies_in
from bench_console import check_programs, count, folder_of, parser_of, positive, say, show, show_json
from bench_servers import HTTP_PORT, RESP_PORT, Eddy
from bench_tables import http_replies_in, http_request

Requests = Callable[[int], bytes]  # makes the request with this number


def requests_of(options: argparse.Namespace) -> dict[str, Requests]:
    value, new_keys = "v" * options.value_bytes, itertools.count()
    return {"HTTP PUT": lambda number: http_request("PUT", f"/kv/bench/{number % options.keys}", value.encode()),
            "HTTP PUT, new key": lambda _: http_request("PUT", f"/kv/carts/{next(new_keys)}", value.encode()),
            "HTTP GET": lambda number: http_request("GET", f"/kv/bench/{number % options.keys}"),
            "Redis SET": lambda number: packed(["SET", str(number % options.keys), value]),
            "Redis GET": lambda number: packed(["GET", str(number % options.keys)])}


def load_of(options: argparse.Namespace, eddy: Eddy, name: str, requests: Requests, total: int) -> Load:
    port, replies_in = (HTTP_PORT, http_replies_in) if name.startswith("HTTP") else (RESP_PORT, resp_replies_in)
    batches = [(requests(number), 1) for number in range(total)]
    return Load(eddy, [Script((eddy.node, port), batches[k::options.connections]) for k in range(options.connections)], replies_in)


def measure(options: argparse.Namespace, builds: list[argparse.Namespace]) -> list[dict[str, Any]]:
    requests = requests_of(options)
    with contextlib.ExitStack() as running:
        clusters = [running.enter_context(Eddy(build, running.enter_context(folder_of(build)), options.durability)) for build in builds]
        for eddy in clusters:
            eddy.create_bucket("bench", "conflict=lww")
            for name in ("HTTP PUT", "Redis SET"):
                with load_of(options, eddy, name, requests[name], options.keys) as load:
                    load.play()
        rows = []
        for name, request in requests.items():
            rounds = [costs_in_turns([load_of(options, eddy, name, request, options.requests) for eddy in clusters], options.requests)
                      for _ in range(options.rounds)]
            row: dict[str, Any] = {"request": name}
            for prefix, costs in zip(("", "other_"), zip(*rounds)):
                row[f"{prefix}us"] = round(statistics.median(cost.us for cost in costs), 1)
                row[f"{prefix}per_s"] = round(statistics.median(cost.per_second for cost in costs))
            say(options, f"{name}: {row['us']} us")
            rows.append(row)
    return rows


def main(arguments: list[str]) -> None:
    parser = parser_of("./dev bench --http", __doc__)
    parser.add_argument("--against", metavar="OTHER", help="also measure the eddyd and eddyctl in this folder")
    parser.add_argument("--durability", choices=("os", "sync"), default="sync", help="[sync]")
    parser.add_argument("--value-bytes", type=positive, default=100, metavar="N", help="[100]")
    parser.add_argument("--connections", type=positive, default=16, metavar="N", help="[16]")
    parser.add_argument("--keys", type=positive, metavar="N", help="[5000]")
    parser.add_argument("--requests", type=positive, metavar="N", help="per measurement [20000]")
    parser.add_argument("--rounds", type=positive, metavar="N", help="[5]")
    options = parser.parse_args(arguments)
    options.keys = options.keys or (200 if options.quick else 5000)
    options.requests = options.requests or (1000 if options.quick else 20_000)
    options.rounds = options.rounds or (1 if options.quick else 5)
    builds = [options, *([argparse.Namespace(**{**vars(options), "bin": options.against})] if options.against else [])]
    for build in builds:
        check_programs(build, "eddyd", "eddyctl")
    rows = measure(options, builds)
    if options.json:
        show_json({"rows": rows})
        return
    show(["request", "us", "requests/s", *(["the other's us", "the other's requests/s"] if options.against else [])],
         [[name, *map(count, figures)] for name, *figures in (row.values() for row in rows)])
