"""What the compared stores have in common: each turns the same operations into requests of its own protocol."""

import abc
import socket

from bench_clients import PATIENCE_SECONDS, Address
from bench_console import Failure, fail
from bench_servers import Servers
from local_cluster import ClusterError, wait_until

Values = dict[str, bytes]
SORT_KEY = "{:010}"  # of a row's number
START_SECONDS = 600


class Channel(abc.ABC):
    """A connection with one request in flight."""

    def __init__(self, address: Address) -> None:
        self.socket = socket.create_connection(address, PATIENCE_SECONDS)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.received = bytearray()
        self._scratch = memoryview(bytearray(1 << 18))

    def send(self, request: bytes) -> None:
        self.socket.sendall(request)

    def receive(self) -> bytearray | None:
        """Reads from the socket once. Returns the body of the reply if that is complete, and fails if it is an error."""
        self.received += self._scratch[:self.socket.recv_into(self._scratch) or fail("a server has hung up")]
        return self.take_reply()

    def ask(self, request: bytes) -> bytearray:
        self.send(request)
        while (reply := self.receive()) is None:
            pass
        return reply

    def take(self, head_bytes: int, body_bytes: int) -> bytearray | None:
        if len(self.received) < head_bytes + body_bytes:
            return None
        body, self.received = self.received, bytearray()
        del body[:head_bytes]
        return body

    @abc.abstractmethod
    def take_reply(self) -> bytearray | None:
        ...


class HttpChannel(Channel):
    def take_reply(self) -> bytearray | None:
        head_bytes = self.received.find(b"\r\n\r\n") + 4
        if head_bytes < 4:
            return None
        head = self.received[:head_bytes].lower()
        body = self.take(head_bytes, int(head.partition(b"\ncontent-length:")[2].partition(b"\r")[0] or 0))
        if body is not None and not head.startswith(b"http/1.1 2"):
            fail(f"a request has failed with status {head[9:12].decode()}: {body[:500].decode(errors='replace')}")
        return body


class Store(abc.ABC):
    """Three nodes with three copies, which sync a write on two nodes before they acknowledge it. Reads see acknowledged writes."""

    servers: Servers
    lacks: tuple[str, ...] = ()  # the names of operations that it does not have

    @abc.abstractmethod
    def connect(self, host: str) -> Channel:
        ...

    def insist(self, host: str, request: bytes) -> bytearray:
        """Repeats a request until a node that is starting accepts it."""
        errors: list[BaseException] = []

        def replies() -> list[bytearray]:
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

    def confirms(self, operation: str, keys: int, body: bytearray) -> bool:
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
