"""HTTP/1.1 on a non-blocking socket. The standard library's client cannot be used from asyncio."""

from __future__ import annotations

import contextlib
import dataclasses
import os
import socket
import ssl
import time
from collections.abc import Callable
from typing import Any, TypeVar

from ._runtime import Runtime, is_ready

T = TypeVar("T")

# Enough for any context.
_HEAD_BYTES_MAX = 256 * 1024
_READ_BYTES = 64 * 1024


@dataclasses.dataclass(frozen=True)
class Limit:
    """How long to wait for a node."""

    silence: float  # seconds without any progress
    deadline: float  # by time.monotonic()

    def seconds(self) -> float:
        return min(self.silence, self.deadline - time.monotonic())


@dataclasses.dataclass
class Response:
    status: int
    headers: dict[str, str]  # with names in lower case
    body: bytes = b""


class Connection:
    """Raises OSError on any failure. After a TimeoutError or a cancellation, read_some() can be called again and loses nothing."""

    def __init__(self, runtime: Runtime, sock: socket.socket):
        self._runtime = runtime
        self._socket = sock
        self._pid = os.getpid()
        self._buffer = bytearray()
        # The body that is being read.
        self._chunked = False
        self._bytes_left: int | None = 0  # of the body or the chunk; None if the body ends with the connection
        self._keep_alive = False

    @classmethod
    async def open(cls, runtime: Runtime, found: tuple[Any, ...], name: str, tls: ssl.SSLContext | None, limit: Limit) -> Connection:
        """`found` is one result of getaddrinfo for `name`."""
        family, kind, protocol, _, address = found
        with contextlib.ExitStack() as on_failure:
            connection = cls(runtime, socket.socket(family, kind, protocol))
            on_failure.callback(connection.close)
            await connection._connect(address, name, tls, limit)
            on_failure.pop_all()
        return connection

    def close(self) -> None:
        """Sends nothing, so in a forked child it leaves the parent's connection working."""
        self._socket.close()

    def interrupt(self) -> None:
        """Makes a read in another thread or task fail."""
        if not self.is_inherited():
            with contextlib.suppress(OSError):
                socket.socket.shutdown(self._socket, socket.SHUT_RDWR)

    def is_inherited(self) -> bool:
        """Processes that share a socket read each other's responses, so a forked child must not use its parent's."""
        return self._pid != os.getpid()

    def is_reusable(self) -> bool:
        # An idle socket that is readable has been closed by the node.
        return self._keep_alive and not self._buffer and not self.is_inherited() and not is_ready(self._socket, False, 0)

    async def send(self, data: bytes, limit: Limit) -> None:
        rest = memoryview(data)
        while rest:
            rest = rest[await self._when_ready(lambda: self._socket.send(rest), True, limit):]

    async def read_head(self, limit: Limit) -> Response:
        status_line, *lines = (await self._read_until(b"\r\n\r\n", limit)).decode("latin-1").split("\r\n")
        if not status_line.startswith("HTTP/1."):
            raise ConnectionError("the response is not HTTP")
        headers = {name.lower(): text.strip(" \t") for name, _, text in (line.partition(":") for line in lines)}
        status = _number(status_line[9:12], 10)
        self._chunked = headers.get("transfer-encoding", "").lower() == "chunked"
        if self._chunked or status in (204, 304):
            self._bytes_left = 0
        else:
            self._bytes_left = _number(headers["content-length"], 10) if "content-length" in headers else None
        self._keep_alive = status_line.startswith("HTTP/1.1") and headers.get("connection", "").lower() != "close"
        return Response(status, headers)

    async def read_some(self, limit: Limit) -> bytes:
        """The next part of the body, or nothing at its end."""
        while self._chunked and self._bytes_left == 0:
            # The empty line is the end of the previous chunk.
            size = (await self._read_until(b"\r\n", limit)).partition(b";")[0]
            if size:
                self._bytes_left = _number(size.decode("latin-1"), 16)
                if self._bytes_left == 0:
                    # Only proxies send chunks. Giving up the connection saves parsing their trailers.
                    self._chunked = self._keep_alive = False
        if self._bytes_left == 0:
            return b""
        if not self._buffer:
            await self._fill(limit, may_end=self._bytes_left is None)
        part = bytes(self._buffer[:self._bytes_left])
        del self._buffer[:len(part)]
        if self._bytes_left is not None:
            self._bytes_left -= len(part)
        return part

    async def read_body(self, limit: Limit) -> bytes:
        parts = []
        while part := await self.read_some(limit):
            parts.append(part)
        return b"".join(parts)

    async def _connect(self, address: tuple[str, int], host: str, tls: ssl.SSLContext | None, limit: Limit) -> None:
        self._socket.setblocking(False)
        self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        with contextlib.suppress(BlockingIOError):
            self._socket.connect(address)
        await self._wait(True, limit)
        if code := self._socket.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR):
            raise OSError(code, os.strerror(code))
        if tls is not None:
            self._socket = secured = tls.wrap_socket(self._socket, server_hostname=host, do_handshake_on_connect=False)
            await self._when_ready(secured.do_handshake, False, limit)

    async def _read_until(self, end: bytes, limit: Limit) -> bytes:
        while (found := self._buffer.find(end)) < 0:
            if len(self._buffer) > _HEAD_BYTES_MAX:
                raise ConnectionError("the headers of the response are too large")
            await self._fill(limit, may_end=False)
        text = bytes(self._buffer[:found])
        del self._buffer[:found + len(end)]
        return text

    async def _fill(self, limit: Limit, may_end: bool) -> None:
        # Waiting first lets other tasks run even if data keeps arriving.
        if not (isinstance(self._socket, ssl.SSLSocket) and self._socket.pending()):
            await self._wait(False, limit)
        data = await self._when_ready(lambda: self._socket.recv(_READ_BYTES), False, limit)
        if not data and not may_end:
            raise ConnectionError("the node closed the connection")
        self._buffer += data

    async def _when_ready(self, call: Callable[[], T], writes: bool, limit: Limit) -> T:
        while True:
            try:
                return call()
            except BlockingIOError:
                writable = writes
            except (ssl.SSLWantReadError, ssl.SSLWantWriteError) as error:
                writable = isinstance(error, ssl.SSLWantWriteError)
            await self._wait(writable, limit)

    async def _wait(self, writable: bool, limit: Limit) -> None:
        if not await self._runtime.wait(self._socket, writable, limit.seconds()):
            raise TimeoutError("no response in time")


def _number(text: str, base: int) -> int:
    with contextlib.suppress(ValueError):
        if (number := int(text, base)) >= 0:
            return number
    raise ConnectionError("the response is not HTTP")
