"""The clients of bench_failover.py. Each stays with one node, sends one write after the other, and retries nothing."""

import base64
import http.client
import json
import random
import socket
import time
from typing import NamedTuple

from bench_clients import packed
from bench_etcd import CLIENT_PORT
from bench_servers import HTTP_PORT, RESP_PORT
from bench_tables import api_request, http_request

SPREAD, COUNTERS, LOGGED, TABLE, ETCD = "spread bucket", "spread INCR", "logged database", "table", "etcd"
PORTS = {SPREAD: RESP_PORT, COUNTERS: RESP_PORT, LOGGED: RESP_PORT, TABLE: HTTP_PORT, ETCD: CLIENT_PORT}
TABLE_NAME = "failover"
KEYS = 30
TIMEOUT_SECONDS = 10
PAUSE_AFTER_ERROR_SECONDS = 0.02


class Request(NamedTuple):
    began: float
    ended: float
    error: str | None

    @property
    def succeeded(self) -> bool:
        return self.error is None


class History(NamedTuple):
    requests: list[Request]
    pushed: set[str]  # jobs, as acknowledged
    popped: set[str]


class Connection:
    """Every failure, including an error reply, is an OSError or an HTTPException."""

    def __init__(self, workload: str, host: str) -> None:
        self.socket = socket.create_connection((host, PORTS[workload]), TIMEOUT_SECONDS)
        self.replies = self.socket.makefile("rb")
        if workload == LOGGED:
            self.redis("SELECT", "1")

    def redis(self, *words: str) -> str:
        """For replies of one line. Null is the empty string."""
        self.socket.sendall(packed(list(words)))
        line = self.replies.readline().decode().strip()
        if not line or line.startswith("-"):
            raise OSError(line)
        if line == "$-1":
            return ""
        return self.replies.readline().decode().strip() if line.startswith("$") else line[1:]

    def http(self, request: bytes) -> bytes:
        self.socket.sendall(request)
        with http.client.HTTPResponse(self.socket) as response:
            response.begin()
            body = response.read()
        if response.status != http.client.OK:
            raise OSError(body.decode(errors="replace"))
        return body


def write(connection: Connection, workload: str, host: str, history: History) -> None:
    number = len(history.requests)
    key, value = f"key{number % KEYS}", f"{host}-{number}"
    if workload == SPREAD:
        connection.redis("SET", key, value)
    elif workload == COUNTERS:
        connection.redis("INCR", f"count-{key}")
    elif workload == TABLE:
        connection.http(api_request("PutItem", TableName=TABLE_NAME, Item={"pk": {"S": key}, "sk": {"S": "-"}, "text": {"S": value}}))
    elif workload == ETCD:
        body = {"key": base64.b64encode(key.encode()).decode(), "value": base64.b64encode(value.encode()).decode()}
        connection.http(http_request("POST", "/v3/kv/put", json.dumps(body).encode()))
    elif number % 2 == 0:
        connection.redis("RPUSH", "jobs", value)
        history.pushed.add(value)
    else:
        history.popped.add(connection.redis("LPOP", "jobs"))


def run_client(workload: str, host: str, until: float, rate_max: int | None) -> History:
    history = History([], set(), set())
    connection = None
    while (began := time.monotonic()) < until:
        error = None
        try:
            connection = connection or Connection(workload, host)
            write(connection, workload, host, history)
        except (OSError, http.client.HTTPException) as failure:
            connection, error = None, str(failure) or "the connection was closed"
            time.sleep(PAUSE_AFTER_ERROR_SECONDS)
        history.requests.append(Request(began, time.monotonic(), error))
        if rate_max:
            time.sleep(max(0.0, began + random.uniform(0.5, 1.5) / rate_max - time.monotonic()))
    return history


def lost_jobs(host: str, histories: list[History]) -> int:
    """Empties the queue, and counts the acknowledged jobs that no client has received."""
    connection = Connection(LOGGED, host)
    received = set(iter(lambda: connection.redis("LPOP", "jobs"), "")).union(*(history.popped for history in histories))
    return sum(len(history.pushed - received) for history in histories)
