"""What the compared stores have in common: each turns the same operations into requests of its own protocol."""

import abc
import mmap
import socket
import struct

from bench_clients import PATIENCE_SECONDS, Address
from bench_console import Failure, fail
from bench_servers import Servers
from local_cluster import ClusterError, wait_until

Values = dict[str, bytes]
SORT_KEY = "{:010}"  # of a row's number
START_SECONDS = 600
REPLY_BYTES_MAX = 8 << 20


class Channel(abc.ABC):
    """A connection with one request in flight. Replies stay where they have arrived, because fresh memory for a large one would cost
    the client more than it costs a server. So a reply is valid until the next request."""

    def __init__(self, address: Address) -> None:
        self.socket = socket.create_connection(address, PATIENCE_SECONDS)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        # With a timeout, Python polls before each call.
        self.socket.setblocking(True)
        for option in (socket.SO_RCVTIMEO, socket.SO_SNDTIMEO):
            self.socket.setsockopt(socket.SOL_SOCKET, option, struct.pack("ll", int(PATIENCE_SECONDS), 0))
        self.buffer = mmap.mmap(-1, REPLY_BYTES_MAX, mmap.MAP_PRIVATE)
        self.view = memoryview(self.buffer)
        self.filled = 0

    def send(self, request: bytes) -> None:
        self.socket.sendall(request)

    def receive(self) -> memoryview | None:
        """Reads from the socket once. Returns the body of the reply if that is complete, and fails if it is an error."""
        self.filled += self.socket.recv_into(self.view[self.filled:]) or fail("a server has hung up")
        return self.take_reply()

    def ask(self, request: bytes) -> bytes:
        self.send(request)
        while (reply := self.receive()) is None:
            pass
        return bytes(reply)

    def take(self, head_bytes: int, body_bytes: int) -> memoryview | None:
        if self.filled < head_bytes + body_bytes:
            return None
        self.filled = 0
        return self.view[head_bytes:head_bytes + body_bytes]

    @abc.abstractmethod
    def take_reply(self) -> memoryview | None:
        ...


class HttpChannel(Channel):
    def take_reply(self) -> memoryview | None:
        head_bytes = self.buffer.find(b"\r\n\r\n", 0, self.filled) + 4
        if head_bytes < 4:
            return None
        head = self.buffer[:head_bytes].lower()
        body = self.take(head_bytes, int(head.partition(b"\ncontent-length:")[2].partition(b"\r")[0] or 0))
        if body is not None and not head.startswith(b"http/1.1 2"):
            fail(f"a request has failed with status {head[9:12].decode()}: {bytes(body[:500]).decode(errors='replace')}")
        return body


class Store(abc.ABC):
    """Three nodes with three copies, which sync a write on two nodes before they acknowledge it. Reads see acknowledged writes."""

    servers: Servers
    lacks: tuple[str, ...] = ()  # the names of operations that it does not have

    @abc.abstractmethod
    def connect(self, host: str) -> Channel:
        ...

    def insist(self, host: str, request: bytes) -> bytes:
        """Repeats a request until a node that is starting accepts it."""
        errors: list[BaseException] = []

        def replies() -> list[bytes]:
            for process in self.servers.processes:
                if process.poll() is not None:
                    fail(self.servers.end_of(process))
            try:
                with (channel := self.connect(host)).socket:
                    return [channel.ask(request)]
            except (OSError, Failure) as error:
                errors.append(error)
                return []

        try:
            return wait_until(replies, f"the node at {host}", START_SECONDS, every=0.2)[0]
        except ClusterError as late:
            raise Failure(f"{late}: {errors[-1]}") from None

    def confirms(self, operation: str, keys: int, body: bytes) -> bool:
        """Whether a successful reply to a write says that all its keys were written."""
        return True

    @abc.abstractmethod
    def put(self, key: str, value: bytes) -> bytes:
        ...

    @abc.abstractmethod
    def get(self, key: str) -> bytes:
        ...

    @abc.abstractmethod
    def create(self, key: str, value: bytes) -> bytes:
        """A linearizable write of a key that must not exist."""

    @abc.abstractmethod
    def put_batch(self, values: Values) -> bytes:
        ...

    @abc.abstractmethod
    def get_batch(self, keys: list[str]) -> bytes:
        ...

    @abc.abstractmethod
    def put_rows(self, key: str, rows: Values) -> bytes:
        ...

    @abc.abstractmethod
    def get_rows(self, key: str, rows: range) -> bytes:
        ...
