"""Cassandra 5.0 through version 4 of CQL's protocol, with prepared statements at QUORUM. It has the options of its "latest"
configuration (tries, unified compaction and Paxos v2), and syncs its commit log before it acknowledges."""

import argparse
import contextlib
import glob
import json
import os
import shutil
import struct
from collections.abc import Iterator
from typing import Any

from bench_clients import Address
from bench_console import fail, folder_of
from bench_servers import Servers
from peers.stores import SORT_KEY, Channel, Store, Values

CQL_PORT = 9042
ERROR, STARTUP, QUERY, PREPARE, EXECUTE, BATCH = 0, 1, 7, 9, 10, 13
QUORUM = b"\0\4"
UNLOGGED = PREPARED = b"\1"
VALUES_AND_NO_METADATA = b"\3"
FRAME_HEAD = struct.Struct(">BBhBI")

SCHEMA = ("CREATE KEYSPACE IF NOT EXISTS bench WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}",
          "CREATE TABLE IF NOT EXISTS bench.kv (k text PRIMARY KEY, v blob)",
          "CREATE TABLE IF NOT EXISTS bench.rows (k text, s text, v blob, PRIMARY KEY (k, s))")
STATEMENTS = {"put": "INSERT INTO bench.kv (k, v) VALUES (?, ?)",
              "get": "SELECT v FROM bench.kv WHERE k = ?",
              "create": "INSERT INTO bench.kv (k, v) VALUES (?, ?) IF NOT EXISTS",
              "get_batch": "SELECT k, v FROM bench.kv WHERE k IN ?",
              "put_row": "INSERT INTO bench.rows (k, s, v) VALUES (?, ?, ?)",
              "get_rows": "SELECT s, v FROM bench.rows WHERE k = ? AND s >= ? LIMIT ?"}

OPENED_PACKAGES = [f"java.base/{name}" for name in (
    "jdk.internal.misc", "jdk.internal.ref", "jdk.internal.util", "jdk.internal.loader", "jdk.internal.reflect", "jdk.internal.math",
    "jdk.internal.module", "sun.nio.ch", "java.io", "java.nio", "java.lang", "java.lang.ref", "java.lang.reflect", "java.lang.module",
    "java.math", "java.net", "java.util", "java.util.concurrent", "java.util.concurrent.atomic")] + [
    "java.management.rmi/com.sun.jmx.remote.internal.rmi", "java.rmi/sun.rmi.registry", "java.rmi/sun.rmi.server",
    "jdk.management/com.sun.management.internal"]
# Without a port for JMX, which therefore does not listen.
JAVA_FLAGS = ["-XX:+UseG1GC", "-XX:MaxTenuringThreshold=1", "-XX:G1HeapRegionSize=16m", "-XX:MaxGCPauseMillis=300",
              "-XX:InitiatingHeapOccupancyPercent=70", "-XX:+AlwaysPreTouch", "-XX:+PerfDisableSharedMem",
              "-Dio.netty.tryReflectionSetAccessible=true", "-Djava.net.preferIPv4Stack=true", "-Dchronicle.analytics.disable=true",
              "-Dcassandra-foreground=yes", "-Dcassandra.skip_wait_for_gossip_to_settle=0", "-Dcassandra.ring_delay_ms=1000",
              *(f"--add-opens={name}=ALL-UNNAMED" for name in OPENED_PACKAGES)]
LOG_ERRORS = """<configuration>
  <appender name="E" class="ch.qos.logback.core.ConsoleAppender"><encoder><pattern>%msg%n</pattern></encoder></appender>
  <root level="ERROR"><appender-ref ref="E"/></root>
</configuration>"""


def configuration_of(hosts: list[str], host: str) -> dict[str, Any]:
    return {"cluster_name": "bench", "listen_address": host, "rpc_address": host, "native_transport_port": CQL_PORT,
            "seed_provider": [{"class_name": "org.apache.cassandra.locator.SimpleSeedProvider",
                               "parameters": [{"seeds": ",".join(hosts)}]}],
            "partitioner": "org.apache.cassandra.dht.Murmur3Partitioner", "endpoint_snitch": "SimpleSnitch",
            "num_tokens": 1, "initial_token": str(-2**63 + hosts.index(host) * 2**64 // len(hosts)), "auto_bootstrap": False,
            "crypto_provider": {"class_name": "org.apache.cassandra.security.JREProvider"},
            "commitlog_sync": "batch", "storage_compatibility_mode": "NONE", "paxos_variant": "v2", "sstable": {"selected_format": "bti"},
            "memtable": {"configurations": {"default": {"class_name": "TrieMemtable"}}}, "memtable_allocation_type": "offheap_objects",
            "default_compaction": {"class_name": "UnifiedCompactionStrategy", "parameters": {"scaling_parameters": "T4"}},
            "batch_size_warn_threshold": "1024KiB", "batch_size_fail_threshold": "2048KiB",
            "unlogged_batch_across_partitions_warn_threshold": 1000,
            **{f"{name}_timeout": "30s" for name in ("request", "read_request", "write_request", "cas_contention", "native_transport")}}


def frame(opcode: int, body: bytes) -> bytes:
    return FRAME_HEAD.pack(4, 0, 0, opcode, len(body)) + body


def sized(value: bytes, length_bytes: int = 4) -> bytes:
    return len(value).to_bytes(length_bytes, "big") + value


def listed(values: list[bytes], count_bytes: int = 2) -> bytes:
    return len(values).to_bytes(count_bytes, "big") + b"".join(map(sized, values))


class CqlChannel(Channel):
    def __init__(self, address: Address) -> None:
        super().__init__(address)
        self.ask(frame(STARTUP, b"\0\1" + sized(b"CQL_VERSION", 2) + sized(b"3.0.0", 2)))

    def take_reply(self) -> memoryview | None:
        if self.filled < FRAME_HEAD.size:
            return None
        *_, opcode, body_bytes = FRAME_HEAD.unpack_from(self.buffer)
        body = self.take(FRAME_HEAD.size, body_bytes)
        if body is not None and opcode == ERROR:
            fail(f"Cassandra has refused a request: {bytes(body[6:500]).decode(errors='replace')}")
        return body


class CassandraStore(Store):
    def __init__(self, servers: Servers) -> None:
        self.servers = servers
        hosts = [servers.host(k) for k in (1, 2, 3)]
        for host, text in [*((host, "SELECT key FROM system.local") for host in hosts), *((hosts[0], text) for text in SCHEMA)]:
            self.insist(host, frame(QUERY, sized(text.encode()) + QUORUM + b"\0"))
        # All nodes give a statement the same id.
        replies = {name: self.insist(host, frame(PREPARE, sized(text.encode()))) for host in hosts for name, text in STATEMENTS.items()}
        self.ids = {name: reply[4:6 + reply[5]] for name, reply in replies.items()}
        for host in hosts:
            self.insist(host, self.put("ready", b"yes"))

    def connect(self, host: str) -> Channel:
        return CqlChannel((host, CQL_PORT))

    def confirms(self, operation: str, keys: int, body: bytes) -> bool:
        return operation != "create" or body.endswith(sized(b"\1"))  # the column [applied]

    def execute(self, statement: str, *values: bytes) -> bytes:
        return frame(EXECUTE, self.ids[statement] + QUORUM + VALUES_AND_NO_METADATA + listed(list(values)))

    def batch(self, statement: str, each: list[list[bytes]]) -> bytes:
        statements = b"".join(PREPARED + self.ids[statement] + listed(values) for values in each)
        return frame(BATCH, UNLOGGED + len(each).to_bytes(2, "big") + statements + QUORUM + b"\0")

    def put(self, key: str, value: bytes) -> bytes:
        return self.execute("put", key.encode(), value)

    def get(self, key: str) -> bytes:
        return self.execute("get", key.encode())

    def create(self, key: str, value: bytes) -> bytes:
        return self.execute("create", key.encode(), value)

    def put_batch(self, values: Values) -> bytes:
        return self.batch("put", [[key.encode(), value] for key, value in values.items()])

    def get_batch(self, keys: list[str]) -> bytes:
        return self.execute("get_batch", listed([key.encode() for key in keys], count_bytes=4))

    def put_rows(self, key: str, rows: Values) -> bytes:
        return self.batch("put_row", [[key.encode(), sort.encode(), value] for sort, value in rows.items()])

    def get_rows(self, key: str, rows: range) -> bytes:
        return self.execute("get_rows", key.encode(), SORT_KEY.format(rows.start).encode(), len(rows).to_bytes(4, "big"))


def jars_of(options: argparse.Namespace, pattern: str) -> list[str]:
    return sorted(glob.glob(os.path.join(glob.escape(options.cassandra_jars), pattern)))


def why_missing(options: argparse.Namespace) -> str | None:
    if not jars_of(options, "cassandra-all-*.jar"):
        return f"its jars are not in {options.cassandra_jars}; ./dev fetches them if Maven is there"
    if not options.cassandra_java or not shutil.which(options.cassandra_java):
        return "it needs Java 17: name that with --cassandra-java; ./dev installs one if micromamba is there"
    return None


@contextlib.contextmanager
def start(options: argparse.Namespace) -> Iterator[Store]:
    with folder_of(options) as folder, Servers(options, folder) as servers:
        hosts = [servers.host(k) for k in (1, 2, 3)]
        with open(os.path.join(folder, "logback.xml"), "w", encoding="utf-8") as file:
            file.write(LOG_ERRORS)
        for k, host in enumerate(hosts, 1):
            data = os.path.abspath(os.path.join(folder, f"c{k}"))
            with open(f"{data}.yaml", "w", encoding="utf-8") as configuration:
                json.dump(configuration_of(hosts, host), configuration)
            servers.spawn(f"c{k}", [options.cassandra_java, f"-Xms{options.cassandra_heap}", f"-Xmx{options.cassandra_heap}", *JAVA_FLAGS,
                                    f"-javaagent:{jars_of(options, 'jamm-*.jar')[0]}", f"-Dlogback.configurationFile={file.name}",
                                    f"-Dcassandra.config=file://{data}.yaml", f"-Dcassandra.storagedir={data}",
                                    "-cp", ":".join(jars_of(options, "*.jar")), "org.apache.cassandra.service.CassandraDaemon"])
        yield CassandraStore(servers)
