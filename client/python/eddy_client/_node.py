"""One listed address: the hosts that its name stands for, their recent failures, and the idle connections to them."""

from __future__ import annotations

import collections
import contextlib
import dataclasses
import itertools
import math
import random
import ssl
import time
import urllib.parse
from collections.abc import Iterator
from typing import Any

from . import _cluster_pin, _metadata
from ._cluster_pin import ClusterPin
from ._connection import Connection, Limit, Response
from ._errors import EddyError
from ._replies import is_from_node
from ._request import Request, with_fragile_key_in_query
from ._runtime import Runtime

PORT = 7480

# The slowest rate at which a node is expected to store a large value.
_BYTES_PER_SECOND = 8 * 1024 * 1024
# In attempt timeouts. Often no other node can take over a conditional write, so giving up early would only hide its outcome.
_ONCE_PATIENCE = 3
# As long as a node allows itself for a large value.
_PATIENT_SECONDS = 10.0
_DOWN_MAX_SECONDS = 30.0
_LOOKUP_PERIOD_SECONDS = 30.0


@dataclasses.dataclass
class Attempt:
    """One exchange of a request. Node.exchange fills in all fields but the first."""

    is_patient: bool = False  # uses a new connection, which shows that the node is alive, and then waits long
    was_sent: bool = False  # the node may have received the whole request
    was_upgraded: bool = False  # the cluster had confirmed by then that it recognises repeated writes
    host: Host | None = None


class _Stranger(ConnectionError):
    def __init__(self, text: str, advice: str):
        super().__init__(text)
        self.advice = advice


def _not_a_node(response: Response) -> _Stranger:
    text = " ".join(response.body[:200].decode("utf-8", "replace").split())
    return _Stranger(f"the response {response.status} {text and repr(text) + ' '}is not from a node",
                     "does the proxy reach a node, and pass on /livez and all X-Eddy headers?")


class NoResponse(EddyError):
    def __init__(self, address: str, cause: OSError):
        self.is_untrusted = isinstance(cause, ssl.SSLCertVerificationError)
        self.is_late = isinstance(cause, TimeoutError)
        advice = "does `tls` trust the cluster's CA?" if self.is_untrusted else getattr(cause, "advice", "is a node running there?")
        super().__init__("unavailable", f"{address}: {str(cause) or type(cause).__name__} ({advice})")


class Stream(Response):
    """A response whose body has not been read. The caller closes the connection."""

    def __init__(self, head: Response, host: Host, connection: Connection):
        super().__init__(head.status, head.headers)
        self.host = host
        self.connection = connection


class Health:
    """What has failed is tried last for a while, longer after each failure, so that a hung node delays few requests."""

    def __init__(self) -> None:
        self._failures = 0
        self._down_until = 0.0

    def is_down(self) -> bool:
        return self._down_until > time.monotonic()

    def failed(self) -> None:
        self._failures += 1
        self._down_until = time.monotonic() + min(_DOWN_MAX_SECONDS, 0.5 * 2 ** min(self._failures, 10))

    def begin_attempt(self, seconds: float) -> None:
        """After a failure, one request at a time finds out whether it works again."""
        if self._failures:
            self._down_until = max(self._down_until, time.monotonic() + seconds)

    def answered(self) -> None:
        self._failures, self._down_until = 0, 0.0


class Host(Health):
    def __init__(self, found: tuple[Any, ...]):
        super().__init__()
        self.found = found  # by getaddrinfo
        # No lock, because a thread that held one at a fork would never release it in the child.
        self.idle: collections.deque[Connection] = collections.deque()

    def take_idle(self) -> Iterator[Connection]:
        with contextlib.suppress(IndexError):
            while True:
                yield self.idle.pop()

    def close(self, count: int | None = None) -> None:
        for connection in itertools.islice(self.take_idle(), count):
            connection.close()


class Node:
    def __init__(self, address: str, tls: ssl.SSLContext | None, runtime: Runtime, pin: ClusterPin):
        parts = urllib.parse.urlsplit("//" + address)
        if not parts.hostname:
            raise ValueError(f"{address!r} is not an address: give HOST or HOST:PORT")
        self.address = address
        self.hosts: list[Host] = []
        self._name, self._port, self._prefix = parts.hostname, parts.port or PORT, parts.path
        self._authority = f"[{self._name}]:{self._port}" if ":" in self._name else f"{self._name.encode('idna').decode()}:{self._port}"
        self._tls = tls
        self._runtime = runtime
        self._pin = pin
        self._lookups = Health()
        self._look_up_at = -math.inf
        self._turns = itertools.count(random.randrange(1 << 16))

    def is_down(self) -> bool:
        return all(host.is_down() for host in self.hosts) if self.hosts else self._lookups.is_down()

    def close(self) -> None:
        for host in self.hosts:
            host.close()

    async def exchange(self, request: Request, limit: Limit, attempt: Attempt) -> Response:
        """Raises NoResponse, also for a response that is not a node's. The caller tells `attempt.host` how useful a response was."""
        try:
            host, connection = await self._connect(limit, attempt.is_patient)
        except OSError as error:
            self._look_up_at = -math.inf
            raise NoResponse(self.address, error) from error
        attempt.host, attempt.was_upgraded = host, self._pin.is_upgraded
        with contextlib.ExitStack() as unless_kept:
            unless_kept.callback(connection.close)
            try:
                response = await self._ask(connection, request, limit, attempt)
            except OSError as error:
                host.failed()
                raise NoResponse(self.address, error) from error
            if request.streams and response.status == 200:
                unless_kept.pop_all()
                return Stream(response, host, connection)
            if attempt.was_sent and host in self.hosts:
                unless_kept.pop_all()
                host.idle.append(connection)
        return response

    async def _ask(self, connection: Connection, request: Request, limit: Limit, attempt: Attempt) -> Response:
        silence = limit.silence * (_ONCE_PATIENCE if request.once else 1)
        if attempt.is_patient:
            limit = Limit(max(silence, _PATIENT_SECONDS), limit.deadline)
        # A node refuses an oversized request before it has read all of it, and its response says why.
        with contextlib.suppress(ConnectionError, ssl.SSLError):
            await connection.send(self._encode(request), limit)
            attempt.was_sent = True
        response = await connection.read_head(Limit(max(silence, limit.silence) + len(request.body) / _BYTES_PER_SECOND, limit.deadline))
        if not (request.streams and response.status == 200):
            response.body = await connection.read_body(limit)
        # A body that is too large for a proxy has reached no node, and would be refused again.
        if not (is_from_node(response, attempt.was_upgraded) or response.status == 413 or request.probes):
            raise _not_a_node(response)
        self._pin.note(response.headers)
        return response

    def _encode(self, request: Request) -> bytes:
        headers = {"Host": self._authority, **request.headers}
        if request.method in ("PUT", "POST"):
            headers["Content-Length"] = str(len(request.body))
        where = with_fragile_key_in_query(request.target) if self._pin.is_upgraded else request.target
        lines = [f"{request.method} {self._prefix}{where} HTTP/1.1", *(f"{name}: {text}" for name, text in headers.items()), "", ""]
        return "\r\n".join(lines).encode() + request.body

    async def _look_up(self, limit: Limit) -> None:
        """A name keeps its hosts while the name server fails."""
        self._look_up_at = time.monotonic() + _LOOKUP_PERIOD_SECONDS
        try:
            found = dict.fromkeys(await self._runtime.resolve(self._name, self._port, limit.seconds()))
        except OSError:
            if self.hosts:
                return
            self._lookups.failed()
            raise
        known = {host.found: host for host in self.hosts}
        self.hosts = [known.pop(each) if each in known else Host(each) for each in found]
        self._pin.expect(self.address, list(found))
        for host in known.values():
            host.close()

    async def _connect(self, limit: Limit, anew: bool) -> tuple[Host, Connection]:
        if not self.hosts or self._look_up_at <= time.monotonic():
            await self._look_up(limit)
        failure = OSError("the name has no address")
        for host in in_turn(self.hosts, next(self._turns)):
            host.begin_attempt(limit.silence)
            for connection in () if anew else host.take_idle():
                if connection.is_reusable():
                    return host, connection
                connection.close()
            try:
                return host, await self._open(host, limit)
            except OSError as error:
                host.failed()
                if not isinstance(failure, ssl.SSLCertVerificationError):
                    failure = error
            if limit.seconds() <= 0:
                break
        raise failure

    async def _open(self, host: Host, limit: Limit) -> Connection:
        with contextlib.ExitStack() as unless_kept:
            connection = await Connection.open(self._runtime, host.found, self._name, self._tls, limit)
            unless_kept.callback(connection.close)
            await connection.send(self._encode(Request("HEAD", _cluster_pin.PATH)), limit)
            head = await connection.read_head(limit)
            if not is_from_node(head, False):
                raise _not_a_node(head)
            if not self._pin.admits(self.address, host.found, head.headers):
                raise _Stranger("the node belongs to another cluster than the node that answered first", "check the addresses")
            if connection.is_reusable():
                unless_kept.pop_all()
                return connection
        # Some proxies allow only one request on a connection.
        return await Connection.open(self._runtime, host.found, self._name, self._tls, limit)


def in_turn(choices: list[Any], turn: int) -> list[Any]:
    """Those that are up, beginning with another one at each turn, and then those that are down."""
    up = [each for each in choices if not each.is_down()]
    first = turn % len(up) if up else 0
    return up[first:] + up[:first] + [each for each in choices if each not in up]


def check_headers(request: Request) -> None:
    for name, text in request.headers.items():
        if not isinstance(text, str):
            raise TypeError(f"{name} must be the str that the client returned, not {type(text).__name__}")
        # Contexts and session tokens often come back from a browser.
        if not (text.isascii() and text.isprintable()) and not _metadata.is_header(name):
            raise EddyError("invalid-argument", f"{name} has a character that no token has: pass the token unchanged")
