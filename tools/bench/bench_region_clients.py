"""What the benchmarks of regions share: a Redis client, and questions to the cluster."""

import contextlib
import socket
import time

from bench_clients import PATIENCE_SECONDS
from bench_console import fail
from bench_servers import RESP_PORT, Eddy
from local_cluster import Cluster

PAUSE_SECONDS = 0.005
Word = str | bytes | int


class Client(contextlib.AbstractContextManager["Client"]):
    """A Redis connection for replies that are no arrays. An error reply is returned as an exception."""

    def __init__(self, host: str) -> None:
        self.connection = socket.create_connection((host, RESP_PORT), PATIENCE_SECONDS)
        self.connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.replies = self.connection.makefile("rb")

    def __exit__(self, *_: object) -> None:
        self.replies.close()
        self.connection.close()

    def send(self, commands: list[list[Word]]) -> None:
        encoded = [[word if isinstance(word, bytes) else str(word).encode() for word in words] for words in commands]
        self.connection.sendall(b"".join(b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(word), word) for word in words)
                                         for words in encoded))

    def receive(self) -> bytes | RuntimeError | None:
        line = self.replies.readline()[:-2]
        if line.startswith(b"$"):
            return None if line == b"$-1" else self.replies.read(int(line[1:]) + 2)[:-2]
        return RuntimeError(line[1:].decode()) if line.startswith(b"-") or not line else line[1:]

    def ask(self, *words: Word) -> bytes | RuntimeError | None:
        self.send([list(words)])
        return self.receive()

    def timed(self, *words: Word) -> tuple[bytes | RuntimeError | None, float]:
        """The reply and its milliseconds, after a pause."""
        time.sleep(PAUSE_SECONDS)
        began = time.monotonic()
        return self.ask(*words), 1000 * (time.monotonic() - began)


def processes_of(cluster: Eddy) -> Cluster:
    assert isinstance(cluster.group, Cluster)
    return cluster.group


def p95(samples: list[float]) -> float:
    return round(sorted(samples)[len(samples) * 95 // 100], 3)


def done(reply: bytes | RuntimeError | None) -> bytes | None:
    if isinstance(reply, RuntimeError):
        fail(str(reply))
    assert not isinstance(reply, RuntimeError)
    return reply


def wait_for_regions(cluster: Eddy) -> None:
    """Until each region has all that the other has acknowledged by now."""
    began = time.monotonic()

    def have_all() -> bool:
        age_ms = 1000 * (time.monotonic() - began)
        regions = processes_of(cluster).nodes[0].admin("cluster.status")["regions"]
        return all(link["lag_ms"] is not None and link["lag_ms"] < age_ms for region in regions for link in region["links"])

    cluster.wait_until(have_all, "the regions did not catch up")


def wan_bytes(cluster: Eddy) -> int:
    return sum(node.admin("fault.show")["delayed_bytes"] for node in processes_of(cluster).nodes)
