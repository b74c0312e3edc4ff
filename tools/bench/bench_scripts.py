"""What each command on keys costs inside a script, on large values, beside redis-server. One node and one Redis run the same script,
which repeats a call. The figure is the process's CPU time for a repetition, so it holds on a busy machine. It includes a share of
reading the keys and of storing the changes. A command that the installed Redis does not run in scripts has no ratio."""

import argparse
import contextlib
import json
import re
import socket
import subprocess
from typing import Any

import script_cases
from bench_clients import PATIENCE_SECONDS, packed
from bench_console import check_programs, fail, folder_of, list_of, parser_of, positive, say, show, show_json
from bench_servers import REDIS_PORT, RESP_PORT, Eddy, Redis, Servers, settle
from local_cluster import cpu_seconds

SETTINGS = {"EDDY_BOOTSTRAP_DATABASES": "linearizable", "EDDY_LIMITS_DEADLINE_MS": "60000"}
DATABASE = "1"
# A script is made longer until it takes about so long, or has a repetition for one element in ELEMENTS_PER_REPETITION.
SCRIPT_SECONDS = 0.15
ELEMENTS_PER_REPETITION = 10


class Refused(Exception):
    """An error reply."""


class Client:
    """A connection to the only process of some servers."""

    def __init__(self, servers: Servers, port: int, stack: contextlib.ExitStack) -> None:
        self.servers = servers
        self.connection = stack.enter_context(socket.create_connection((servers.host(1), port), PATIENCE_SECONDS))
        self.replies = stack.enter_context(self.connection.makefile("rb"))
        self.seconds_for(["SELECT", DATABASE])

    def skip_reply(self) -> None:
        line = self.replies.readline()
        if not line:
            fail("a server has closed the connection")
        if line[:1] == b"-":
            raise Refused(line[1:].decode().strip())
        if line[:1] == b"$" and int(line[1:]) >= 0:
            self.replies.read(int(line[1:]) + 2)
        for _ in range(int(line[1:]) if line[:1] == b"*" else 0):
            self.skip_reply()

    def seconds_for(self, words: list[str]) -> float:
        before = cpu_seconds(self.servers.processes)
        self.connection.sendall(packed(words))
        self.skip_reply()
        return cpu_seconds(self.servers.processes) - before


def start_redis(servers: Servers) -> None:
    host = servers.host(1)
    # Protected mode knows only 127.0.0.1 as a loopback address.
    servers.spawn("redis", ["redis-server", "--bind", host, "--port", str(REDIS_PORT), "--protected-mode", "no", "--save", "",
                            "--dir", servers.folder], stdout=subprocess.DEVNULL)
    ping = ["redis-cli", "-h", host, "-p", str(REDIS_PORT), "ping"]
    servers.wait_until(lambda: subprocess.run(ping, capture_output=True).stdout.strip() == b"PONG", "Redis did not answer")


def script_of(case: str, elements: int, first: int, count: int) -> list[str]:
    """The EVAL that runs the case for `count` numbers."""
    keys = sorted(set(re.findall(r"@\w+", case)))
    commands = [command.split() for command in case.replace("MIDDLE", str(elements // 2)).split(";")]
    calls = " ".join("redis.call(%s)" % ", ".join(json.dumps(word).replace("#", '" .. i .. "') for word in words) for words in commands)
    return ["EVAL", f"for i = ARGV[1] + 0, ARGV[2] + 0 do {calls} end", str(len(keys)), *keys, str(first), str(first + count - 1)]


def measure_case(case: str, elements: int, eddy: Client, redis: Client) -> dict[str, Any]:
    """Both servers get the same scripts, so that their keys stay equal. The last and longest script counts."""
    first, count, most = 1, 1, max(elements // ELEMENTS_PER_REPETITION, 1)
    while True:
        script = script_of(case, elements, first, count)
        try:
            seconds = eddy.seconds_for(script)
        except Refused as error:
            fail(f"{case}: {error}")
        try:
            redis_seconds = redis.seconds_for(script)
        except Refused as error:
            if not re.search("Unknown Redis command|not allowed from script", str(error)):
                fail(f"{case}, on Redis: {error}")
            redis_seconds = 0
        if count == most or seconds > SCRIPT_SECONDS / 3:
            return {"case": case, "repetitions": count, "eddy_us": round(1e6 * seconds / count, 2),
                    "redis_us": round(1e6 * redis_seconds / count, 2) or None,
                    "ratio": round(seconds / redis_seconds, 1) if redis_seconds else None}
        first, count = first + count, min(most, int(count * SCRIPT_SECONDS / seconds))


def measure(options: argparse.Namespace, cases: list[str]) -> list[dict[str, Any]]:
    rows = []
    with folder_of(options) as folder, contextlib.ExitStack() as stack:
        node = stack.enter_context(Eddy(options, folder, nodes=1, settings=SETTINGS))
        server = stack.enter_context(Servers(options, folder))
        start_redis(server)
        eddy, redis = Client(node, RESP_PORT, stack), Client(server, REDIS_PORT, stack)
        used = set(re.findall(r"@\w+", " ".join(cases)))
        for words in script_cases.fills(options.elements):
            if not used.isdisjoint(words):
                eddy.seconds_for(words)
                redis.seconds_for(words)
        settle(node)
        for case in cases:
            rows.append(measure_case(case, options.elements, eddy, redis))
            say(options, "%(case)s: %(eddy_us)s us, ratio %(ratio)s" % rows[-1])
    return rows


def main(arguments: list[str]) -> None:
    cases = list(filter(None, script_cases.CASES.splitlines()))
    names = sorted({case.split()[0] for case in cases})
    parser = parser_of("./dev bench --scripts", __doc__)
    parser.add_argument("--command", type=list_of(str.upper, names), default=names, help="such as PFADD,LPOS [all]")
    parser.add_argument("--elements", type=positive, help="of each large collection [20000]")
    options = parser.parse_args(arguments)
    options.elements = options.elements or (1000 if options.quick else 20_000)
    check_programs(options, "eddyd")
    if not Redis.is_installed():
        fail("there is no Redis to compare with: apt-get install redis-server")
    rows = measure(options, [case for case in cases if case.split()[0] in options.command])
    if options.json:
        show_json({"rows": rows})
    else:
        rows.sort(key=lambda row: -(row["ratio"] or 0))
        show(["call", "repetitions", "Eddy us", "Redis us", "ratio"], [[str(value or "") for value in row.values()] for row in rows])
