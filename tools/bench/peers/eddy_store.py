"""Eddy's HTTP API, with values in frames as the client libraries send them."""

import argparse
import contextlib
import json
from collections.abc import Iterator
from typing import Any

from bench_console import folder_of
from bench_servers import HTTP_PORT, Eddy
from bench_tables import http_request
from local_cluster import USERS_DEFAULTS
from peers.stores import SORT_KEY, Channel, HttpChannel, Store, Values

FRAMES = "application/x-eddy-frames"
ACCEPT_FRAMES = f"Accept: {FRAMES}\r\n"
SETTINGS = USERS_DEFAULTS | {"EDDY_STORAGE_MEMORY_LIMIT": "1GiB", "EDDY_LIMITS_DEADLINE_MS": "30000"}


def batch_of(operations: list[dict[str, Any]], values: Values) -> bytes:
    frames = [*values.values(), json.dumps({"bucket": "values", "operations": operations}, separators=(",", ":")).encode()]
    body = b"".join(len(frame).to_bytes(4, "big") + frame for frame in frames)
    return http_request("POST", "/batch", body, f"Content-Type: {FRAMES}\r\n{ACCEPT_FRAMES}")


class EddyStore(Store):
    def __init__(self, nodes: Eddy) -> None:
        self.servers = nodes
        nodes.create_bucket("locks", "consistency=linearizable")
        with self.connect(nodes.node).socket as connection, connection.makefile("rb") as reply:
            connection.sendall(batch_of([], {}))
            if reply.readline().startswith(b"HTTP/1.1 404"):  # version 0.6
                self.lacks = ("put_batch", "put_rows")

    def connect(self, host: str) -> Channel:
        return HttpChannel((host, HTTP_PORT))

    def confirms(self, operation: str, keys: int, body: bytes) -> bool:
        return keys == 1 or body.count(b'"status":204') == keys

    def put(self, key: str, value: bytes) -> bytes:
        return http_request("PUT", f"/kv/values/{key}", value)

    def get(self, key: str) -> bytes:
        return http_request("GET", f"/kv/values/{key}")

    def create(self, key: str, value: bytes) -> bytes:
        return http_request("PUT", f"/kv/locks/{key}", value, "If-None-Match: *\r\n")

    def put_batch(self, values: Values) -> bytes:
        return batch_of([{"op": "put", "key": key, "value_frame": number} for number, key in enumerate(values)], values)

    def get_batch(self, keys: list[str]) -> bytes:
        return batch_of([{"op": "get", "key": key} for key in keys], {})

    def put_rows(self, key: str, rows: Values) -> bytes:
        return batch_of([{"op": "put", "key": key, "sort": sort, "value_frame": number} for number, sort in enumerate(rows)], rows)

    def get_rows(self, key: str, rows: range) -> bytes:
        return http_request("GET", f"/rows/values/{key}?from={SORT_KEY.format(rows.start)}&limit={len(rows)}", headers=ACCEPT_FRAMES)


@contextlib.contextmanager
def start(options: argparse.Namespace) -> Iterator[Store]:
    with folder_of(options) as folder, Eddy(options, folder, "sync", settings=SETTINGS) as nodes:
        yield EddyStore(nodes)
