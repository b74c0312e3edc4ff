"""Garage's K2V API, on LMDB with its syncs turned on. It has no conditional writes."""

import argparse
import base64
import contextlib
import hashlib
import hmac
import json
import os
import re
import secrets
import shutil
import subprocess
import time
from collections.abc import Iterator
from typing import Any

from bench_console import fail, folder_of
from bench_servers import Servers
from bench_tables import http_request
from peers.stores import SORT_KEY, Channel, HttpChannel, Store, Values

RPC_PORT, K2V_PORT = 3901, 3904
CONFIGURATION = """metadata_dir = "{folder}/meta{k}"
data_dir = "{folder}/data{k}"
db_engine = "lmdb"
replication_factor = 3
consistency_mode = "consistent"
metadata_fsync = true
data_fsync = true
rpc_secret = "{secret}"
rpc_bind_addr = "{host}:{rpc_port}"
rpc_public_addr = "{host}:{rpc_port}"

[s3_api]
s3_region = "garage"

[k2v_api]
api_bind_addr = "{host}:{k2v_port}"
"""


class GarageStore(Store):
    lacks = ("create",)

    def __init__(self, servers: Servers) -> None:
        self.servers = servers
        secret = secrets.token_hex(32)
        for k in (1, 2, 3):
            with open(self.configuration_of(k), "w", encoding="utf-8") as file:
                file.write(CONFIGURATION.format(folder=servers.folder, k=k, secret=secret, host=servers.host(k), rpc_port=RPC_PORT,
                                                k2v_port=K2V_PORT))
            # By default it logs each request.
            servers.spawn(f"g{k}", ["garage", "-c", self.configuration_of(k), "server"], settings={"RUST_LOG": "warn"})
        nodes = {k: self.command(k, "node", "id", "-q").strip() for k in (1, 2, 3)}
        for k, node in nodes.items():
            self.command(k, "node", "connect", nodes[k % 3 + 1])
        for k, node in nodes.items():
            self.command(1, "layout", "assign", "--zone", f"z{k}", "--capacity", "20G", node[:16])
        self.command(1, "layout", "apply", "--version", "1")
        for k in nodes:
            servers.wait_until(lambda k=k: "layout version: 1" in self.command(k, "layout", "show"), "Garage had not spread its layout")
        self.command(1, "bucket", "create", "bench")
        key = re.search(r"Key ID:\s+(\S+).*Secret key:\s+(\S+)", self.command(1, "key", "create", "bench"), re.DOTALL)
        self.key_id, self.key_secret = key.groups() if key else fail("Garage has not shown its new key")
        self.command(1, "bucket", "allow", "--read", "--write", "bench", "--key", "bench")
        for k in nodes:
            self.insist(servers.host(k), self.put("ready", b"yes"))

    def configuration_of(self, k: int) -> str:
        return os.path.join(self.servers.folder, f"g{k}.toml")

    def command(self, k: int, *words: str) -> str:
        """Repeats it until node k is far enough to run it."""
        runs = []

        def has_run() -> bool:
            runs.append(subprocess.run(["garage", "-c", self.configuration_of(k), *words], capture_output=True, text=True))
            return runs[-1].returncode == 0

        self.servers.wait_until(has_run, f"garage {' '.join(words)} did not succeed")
        return runs[-1].stdout

    def signed(self, method: str, path: str, query: str, body: bytes = b"", headers: str = "") -> bytes:
        """With Amazon's Signature Version 4. The body is not signed, which spares Garage a hash."""
        now = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
        scope = f"{now[:8]}/garage/k2v/aws4_request"
        names = "host;x-amz-content-sha256;x-amz-date"
        own = f"x-amz-content-sha256:UNSIGNED-PAYLOAD\nx-amz-date:{now}\n"
        digest = hashlib.sha256(f"{method}\n{path}\n{query}\nhost:localhost\n{own}\n{names}\nUNSIGNED-PAYLOAD".encode()).hexdigest()
        signature = f"AWS4{self.key_secret}".encode()
        for part in (*scope.split("/"), f"AWS4-HMAC-SHA256\n{now}\n{scope}\n{digest}"):
            signature = hmac.digest(signature, part.encode(), "sha256")
        own += f"Authorization: AWS4-HMAC-SHA256 Credential={self.key_id}/{scope},SignedHeaders={names},Signature={signature.hex()}\n"
        return http_request(method, f"{path}?{query}" if query else path, body, own.replace("\n", "\r\n") + headers)

    def insert(self, items: list[tuple[str, str, bytes]]) -> bytes:
        body = [{"pk": key, "sk": sort, "ct": None, "v": base64.b64encode(value).decode()} for key, sort, value in items]
        return self.signed("POST", "/bench", "", json.dumps(body).encode())

    def search(self, searches: list[dict[str, Any]]) -> bytes:
        return self.signed("POST", "/bench", "search=", json.dumps(searches).encode())

    def connect(self, host: str) -> Channel:
        return HttpChannel((host, K2V_PORT))

    # Garage keeps a counter for each partition key, so a key is a sort key, and its last two characters are the partition key.
    def put(self, key: str, value: bytes) -> bytes:
        return self.signed("PUT", f"/bench/{key[-2:]}", f"sort_key={key}", value)

    def get(self, key: str) -> bytes:
        return self.signed("GET", f"/bench/{key[-2:]}", f"sort_key={key}", headers="Accept: application/octet-stream\r\n")

    def create(self, key: str, value: bytes) -> bytes:
        raise NotImplementedError

    def put_batch(self, values: Values) -> bytes:
        return self.insert([(key[-2:], key, value) for key, value in values.items()])

    def get_batch(self, keys: list[str]) -> bytes:
        return self.search([{"partitionKey": key[-2:], "start": key, "singleItem": True} for key in keys])

    def put_rows(self, key: str, rows: Values) -> bytes:
        return self.insert([(key, sort, value) for sort, value in rows.items()])

    def get_rows(self, key: str, rows: range) -> bytes:
        return self.search([{"partitionKey": key, "start": SORT_KEY.format(rows.start), "limit": len(rows)}])


def why_missing(_options: argparse.Namespace) -> str | None:
    return None if shutil.which("garage") else "garage is not on the PATH; ./dev installs it if micromamba is there"


@contextlib.contextmanager
def start(options: argparse.Namespace) -> Iterator[Store]:
    with folder_of(options) as folder, Servers(options, folder) as servers:
        yield GarageStore(servers)
