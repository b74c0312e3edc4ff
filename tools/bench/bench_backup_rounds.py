"""What the rounds of `eddyctl backup run` cost, for `./dev bench --backup`: uploaded bytes, and the latency of a client."""

import argparse
import json
import os
import pathlib
import random
import socket
import time
from typing import Any

from bench_console import fail, folder_of, say
from bench_servers import RESP_PORT, Eddy

REQUESTS_PER_SECOND = 100
LOADED_ROUNDS = 3
FILL_BYTES_AT_ONCE = 1 << 20
WAIT_SECONDS = 3600


class Client:
    """Reads and writes incompressible values over one Redis connection."""

    def __init__(self, connection: socket.socket, value_bytes: int) -> None:
        self.connection, self.replies, self.value_bytes = connection, connection.makefile("rb"), value_bytes
        self.noise = random.randbytes(value_bytes + (16 << 20))

    def send(self, key: int, writes: bool) -> None:
        start = random.randrange(len(self.noise) - self.value_bytes)
        words = [b"SET", b"key:%d" % key, self.noise[start:start + self.value_bytes]] if writes else [b"GET", b"key:%d" % key]
        self.connection.sendall(b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(word), word) for word in words))

    def receive(self) -> bool:
        """False for an error reply."""
        line = self.replies.readline()
        if line in (b"", b"$-1\r\n"):
            fail("the node has closed the connection, or lacks a key")
        if line.startswith(b"$"):
            self.replies.read(int(line[1:]) + 2)
        return not line.startswith(b"-")

    def fill(self, keys: int) -> None:
        at_once = max(1, min(256, FILL_BYTES_AT_ONCE // self.value_bytes))
        for first in range(0, keys, at_once):
            left, until = list(range(first, min(keys, first + at_once))), time.monotonic() + 60
            # Nodes refuse writes while their compactions are far behind.
            while left:
                if time.monotonic() > until:
                    fail("the nodes keep refusing writes")
                for key in left:
                    self.send(key, writes=True)
                left = [key for key in left if not self.receive()]


class Service:
    def __init__(self, servers: Eddy, every_seconds: int) -> None:
        self.log = pathlib.Path(servers.folder, "backup.log")
        self.process = servers.group.launch([os.path.join(servers.bin, "eddyctl"), "backup", "run", os.path.join(servers.folder, "backups"),
                                             "--node", servers.node, "--every", f"{every_seconds}s", "--json"], str(self.log))

    def events(self, kind: str) -> list[dict[str, Any]]:
        text = self.log.read_text(encoding="utf-8")
        events = [json.loads(line) for line in text.split("\n")[:-1] if line.startswith("{")]
        if self.process.poll() is not None or any(each["event"] in ("failed", "damaged") for each in events):
            fail(f"eddyctl backup run has failed: {text}")
        return [each for each in events if each["event"] == kind]

    def wait_for(self, kind: str, count: int) -> dict[str, Any]:
        until = time.monotonic() + WAIT_SECONDS
        while len(events := self.events(kind)) < count:
            if time.monotonic() > until:
                fail(f"eddyctl backup run has not logged the event {kind}")
            time.sleep(0.1)
        return events[count - 1]


def p99_ms(seconds: list[float]) -> float | None:
    return round(1000 * sorted(seconds)[len(seconds) * 99 // 100], 1) if seconds else None


def measure_load(service: Service, client: Client, keys: int) -> dict[str, float | None]:
    """Latencies count from each request's scheduled time, so that a stall shows in all that it delays."""
    before, began, errors = len(service.events("backup")), time.time(), 0
    requests: list[tuple[float, float]] = []
    while len(requests) % 50 or len(service.events("backup")) < before + LOADED_ROUNDS:
        due = began + len(requests) / REQUESTS_PER_SECOND
        time.sleep(max(0, due - time.time()))
        client.send(random.randrange(keys), writes=len(requests) % 2 == 0)
        errors += not client.receive()
        requests.append((due, time.time() - due))
    # One more round stores the last writes.
    service.wait_for("backup", before + LOADED_ROUNDS + 1)
    rounds = service.events("backup")[before:]
    latencies: dict[bool, list[float]] = {True: [], False: []}
    for due, seconds in requests:
        latencies[any(0 <= 1000 * due - each["began_ms"] <= each["elapsed_ms"] for each in rounds)].append(seconds)
    written = len(requests) // 2 * client.value_bytes
    return {"written_mb": round(written / 1e6, 1),
            "uploaded_bytes_per_written_byte": round(sum(each["fetched_bytes"] for each in rounds) / written, 1),
            "longest_loaded_round_seconds": max(each["elapsed_ms"] for each in rounds) / 1000,
            "p99_ms_during_rounds": p99_ms(latencies[True]), "p99_ms_between_rounds": p99_ms(latencies[False]), "errors": errors}


def wait_for_compactions(servers: Eddy) -> None:
    """Until the table files of the nodes stay the same for two seconds."""
    before = None
    while before != (before := sorted(pathlib.Path(servers.folder).glob("n*/*.sst"))):
        time.sleep(2)


def measure(options: argparse.Namespace, keys: int) -> dict[str, float | None]:
    with folder_of(options) as folder, Eddy(options, folder, "sync") as servers:
        with socket.create_connection((servers.node, RESP_PORT), timeout=60) as connection:
            connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            client = Client(connection, options.value_bytes)
            client.fill(keys)
            wait_for_compactions(servers)
            say(options, "the cluster is filled")
            service = Service(servers, options.every or (1 if options.quick else 20))
            first = service.wait_for("backup", 1)
            service.wait_for("verified", 1)
            idle = service.wait_for("backup", len(service.events("backup")) + 2)
            say(options, f"an idle round has uploaded {idle['fetched_bytes']} bytes")
            data = keys * options.value_bytes
            return {"data_mb": round(data / 1e6, 1), "first_round_mb": round(first["fetched_bytes"] / 1e6, 1),
                    "first_round_seconds": first["elapsed_ms"] / 1000, "idle_round_seconds": idle["elapsed_ms"] / 1000,
                    "idle_round_percent_of_data": round(100 * idle["fetched_bytes"] / data, 3), **measure_load(service, client, keys)}
