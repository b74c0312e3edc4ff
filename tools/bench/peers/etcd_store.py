"""etcd's gRPC API. Batches are transactions, and the rows of a key are keys with a common prefix."""

import argparse
import contextlib
import struct
from collections.abc import Iterator

from bench_clients import Address
from bench_console import fail, folder_of
from bench_etcd import CLIENT_PORT, DATA, END_HEADERS, END_STREAM, FRAME_HEAD_BYTES, HEADERS, SETTINGS, WINDOW_UPDATE, Etcd, frame, short
from peers.stores import SORT_KEY, Channel, Store, Values

FLAGS = ("--max-request-bytes=10485760", "--quota-backend-bytes=8000000000", "--election-timeout=5000")
# Of HTTP/2.
RST_STREAM, PING, GOAWAY = 3, 6, 7
ACK = 1
INITIAL_WINDOW_SETTING = b"\0\4"
WINDOW_BYTES_DEFAULT = 65535
FRAME_BYTES_MAX = 16384
OWN_WINDOW = (1 << 30).to_bytes(4, "big")
FRAME_HEAD = struct.Struct(">IBI")
GRPC_HEAD_BYTES = 5


def varint(number: int) -> bytes:
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def field(number: int, value: bytes) -> bytes:
    """Of Protocol Buffers."""
    return varint(number << 3 | 2) + varint(len(value)) + value


def call(method: str, message: bytes) -> bytes:
    """The length of the headers in one byte, the headers, and the body."""
    names = {":method": "POST", ":scheme": "http", ":path": f"/etcdserverpb.KV/{method}", "content-type": "application/grpc",
             "te": "trailers"}
    headers = b"".join(b"\0" + short(name) + short(text) for name, text in names.items())
    return bytes([len(headers)]) + headers + len(message).to_bytes(GRPC_HEAD_BYTES, "big") + message


class GrpcChannel(Channel):
    """Unlike the scripts of bench_etcd.py it obeys flow control, which large values need."""

    def __init__(self, address: Address) -> None:
        super().__init__(address)
        self.stream = -1
        self.unsent = memoryview(b"")
        # The buffer begins with the body so far. Frames from `parsed` on have not been looked at.
        self.body_bytes = self.parsed = 0
        self.initial_window = self.connection_window = self.stream_window = WINDOW_BYTES_DEFAULT
        self.output = [b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", frame(SETTINGS, 0, 0, INITIAL_WINDOW_SETTING + OWN_WINDOW),
                       frame(WINDOW_UPDATE, 0, 0, OWN_WINDOW)]

    def send(self, request: bytes) -> None:
        self.buffer.move(0, self.parsed, self.filled - self.parsed)
        self.body_bytes, self.parsed, self.filled = 0, 0, self.filled - self.parsed
        self.stream += 2
        self.stream_window = self.initial_window
        self.output.append(frame(HEADERS, END_HEADERS, self.stream, request[1:1 + request[0]]))
        self.unsent = memoryview(request)[1 + request[0]:]
        self.flush()

    def flush(self) -> None:
        while (size := min(len(self.unsent), self.connection_window, self.stream_window, FRAME_BYTES_MAX)) > 0:
            piece, self.unsent = self.unsent[:size], self.unsent[size:]
            self.output.append(frame(DATA, 0 if self.unsent else END_STREAM, self.stream, bytes(piece)))
            self.connection_window -= size
            self.stream_window -= size
        if self.output:
            self.socket.sendall(b"".join(self.output))
            self.output.clear()

    def take_control_frame(self, kind: int, flags: int, stream: int, payload: bytes) -> None:
        if kind == WINDOW_UPDATE and stream == 0:
            self.connection_window += int.from_bytes(payload, "big")
        elif kind == WINDOW_UPDATE and stream == self.stream:
            self.stream_window += int.from_bytes(payload, "big")
        elif kind == PING and not flags & ACK:
            self.output.append(frame(PING, ACK, 0, payload))
        elif kind == SETTINGS and not flags & ACK:
            for at in range(0, len(payload), 6):
                if payload.startswith(INITIAL_WINDOW_SETTING, at):
                    growth = int.from_bytes(payload[at + 2:at + 6], "big") - self.initial_window
                    self.initial_window += growth
                    self.stream_window += growth
            self.output.append(frame(SETTINGS, ACK, 0, b""))
        elif kind == GOAWAY or (kind == RST_STREAM and stream == self.stream):
            fail("etcd has broken off a request")

    def take_reply(self) -> memoryview | None:
        while (begin := self.parsed + FRAME_HEAD_BYTES) <= self.filled:
            size_and_kind, flags, stream = FRAME_HEAD.unpack_from(self.buffer, self.parsed)
            size, kind = divmod(size_and_kind, 256)
            if begin + size > self.filled:
                break
            self.parsed = begin + size
            if kind == DATA:
                self.buffer.move(self.body_bytes, begin, size)
                self.body_bytes += size
            elif kind == HEADERS and flags & END_STREAM:
                if self.body_bytes == 0:
                    fail("etcd has refused a request: is the machine busy? Try again")
                self.output.append(frame(WINDOW_UPDATE, 0, 0, self.body_bytes.to_bytes(4, "big")))
                return self.view[GRPC_HEAD_BYTES:self.body_bytes]
            else:
                self.take_control_frame(kind, flags, stream, self.buffer[begin:self.parsed])
        self.flush()
        return None


def put_request(key: str, value: bytes) -> bytes:
    return field(1, key.encode()) + field(2, value)


class EtcdStore(Store):
    def __init__(self, members: Etcd) -> None:
        self.servers = members

    def connect(self, host: str) -> Channel:
        return GrpcChannel((host, CLIENT_PORT))

    def confirms(self, operation: str, keys: int, body: bytes) -> bool:
        # In the reply to a transaction, `succeeded` follows the header.
        return operation == "put" or body.startswith(b"\x10\x01", 2 + body[1])

    def put(self, key: str, value: bytes) -> bytes:
        return call("Put", put_request(key, value))

    def get(self, key: str) -> bytes:
        return call("Range", field(1, key.encode()))

    def create(self, key: str, value: bytes) -> bytes:
        create_revision_is_zero = b"\x10\x01" + field(3, key.encode()) + b"\x28\0"
        return call("Txn", field(1, create_revision_is_zero) + field(2, field(2, put_request(key, value))))

    def put_batch(self, values: Values) -> bytes:
        return call("Txn", b"".join(field(2, field(2, put_request(key, value))) for key, value in values.items()))

    def get_batch(self, keys: list[str]) -> bytes:
        return call("Txn", b"".join(field(2, field(1, field(1, key.encode()))) for key in keys))

    def put_rows(self, key: str, rows: Values) -> bytes:
        return self.put_batch({f"{key}/{sort}": value for sort, value in rows.items()})

    def get_rows(self, key: str, rows: range) -> bytes:
        # With an end instead of a limit, because etcd counts all keys of a range.
        first, end = (f"{key}/{SORT_KEY.format(number)}".encode() for number in (rows.start, rows.stop))
        return call("Range", field(1, first) + field(2, end))


def why_missing(_options: argparse.Namespace) -> str | None:
    return None if Etcd.is_installed() else "etcd and etcdctl are not on the PATH; ./dev installs them if micromamba is there"


@contextlib.contextmanager
def start(options: argparse.Namespace) -> Iterator[Store]:
    with folder_of(options) as folder, Etcd(options, folder, FLAGS) as members:
        yield EtcdStore(members)
