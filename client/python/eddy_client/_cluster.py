"""Sends a request to one node after another until it has a final response, and tracks whether a write may have been stored."""

from __future__ import annotations

import base64
import collections
import contextlib
import dataclasses
import itertools
import json
import math
import random
import ssl
import threading
import time
import urllib.parse
from typing import Iterator, Mapping, Sequence, Union

from . import _metadata, _cluster_pin, _region_report
from ._addresses import read_addresses
from ._cluster_pin import ClusterPin
from ._connection import Connection, Limit, Response
from ._errors import EddyError, UnknownOutcome, error_from_json
from ._region_choice import PATIENCE_SECONDS, RegionChoice
from ._runtime import BlockingRuntime, Runtime, run_blocking

Data = Union[str, bytes]

PORT = 7480

# The http- codes are responses without JSON: from a node that has too many connections, or from a proxy.
MAY_BE_STORED = {"unknown-outcome", "http-502", "http-504"}
NO_PRIMARY = "x-eddy-no-primary"  # a header
WORTH_RETRYING = {"unavailable", "busy", "timeout", "corruption", "io", "http-503", *MAY_BE_STORED}
# A node that has left the cluster answers `unavailable`. Probes tell it from one that only lacks a quorum.
_NOT_AN_ANSWER = {"unavailable", "http-502", "http-503", "http-504"}
# The slowest rate at which a node is expected to store a large value.
_BYTES_PER_SECOND = 8 * 1024 * 1024
# In attempt timeouts. No other node can take over a request that is sent once, so giving up early would only hide its outcome.
_ONCE_PATIENCE = 3
_BACKOFF_MAX_SECONDS = 0.5
_DOWN_MAX_SECONDS = 30.0
_IDLE_CONNECTIONS_MAX = 64
# Each of the two rounds of a new client's probes gets this share of the timeout, so that a hung node leaves time for the request.
_DISCOVERY_SHARE = 0.25
_DISCOVERY_POLL_SECONDS = 0.002


def to_bytes(data: Data) -> bytes:
    if isinstance(data, str):
        return data.encode()
    try:
        return bytes(memoryview(data))
    except TypeError:
        raise TypeError(f"expected str or bytes, not {type(data).__name__}: encode it first, such as with json.dumps") from None


def quote(name: Data) -> str:
    return urllib.parse.quote(to_bytes(name), safe="")


def target(path: str, **parameters: Data | int | None) -> str:
    """The path with the parameters that are not None."""
    query = "&".join(f"{name}={quote(value if isinstance(value, (str, bytes)) else json.dumps(value))}"
                     for name, value in parameters.items() if value is not None)
    return f"{path}?{query}" if query else path


def error_of(response: Response) -> EddyError:
    try:
        return error_from_json(json.loads(response.body))
    except (ValueError, KeyError, TypeError):
        return EddyError(f"http-{response.status}", response.body.decode("utf-8", "replace").strip())


@dataclasses.dataclass(frozen=True)
class Request:
    method: str
    target: str
    headers: Mapping[str, str] = dataclasses.field(default_factory=dict)
    body: bytes = b""
    writes: bool = False
    once: bool = False  # a write that must not be sent again if it may have been stored
    streams: bool = False  # the caller reads the body of a 200 from the connection


class Stream(Response):
    """A response whose body has not been read. The caller closes the connection."""

    def __init__(self, head: Response, node: Node, connection: Connection):
        super().__init__(head.status, head.headers)
        self.node = node
        self.connection = connection


class _OtherCluster(ConnectionError):
    pass


class _NoResponse(EddyError):
    def __init__(self, node: Node, cause: OSError, sent: bool):
        self.sent = sent  # whether the node may have received the whole request
        self.untrusted = isinstance(cause, ssl.SSLCertVerificationError)
        advice = "does `tls` trust the cluster's CA?" if self.untrusted else "is a node running there?"
        if isinstance(cause, _OtherCluster):
            advice = "check the addresses"
        super().__init__("unavailable", f"{node.address}: {str(cause) or type(cause).__name__} ({advice})")


class Node:
    """One address, its recent failures, and the idle connections to it."""

    def __init__(self, address: str, tls: ssl.SSLContext | None, runtime: Runtime, pin: ClusterPin):
        parts = urllib.parse.urlsplit("//" + address)
        if not parts.hostname or parts.path:
            raise ValueError(f"{address!r} is not an address: give HOST or HOST:PORT")
        self.address = address
        self._host, self._port = parts.hostname, parts.port or PORT
        self._authority = f"[{self._host}]:{self._port}" if ":" in self._host else f"{self._host.encode('idna').decode()}:{self._port}"
        self._tls = tls
        self._runtime = runtime
        self._pin = pin
        # No lock, because a thread that held one at a fork would never release it in the child.
        self._idle: collections.deque[Connection] = collections.deque()
        self._failures = 0
        self._down_until = 0.0

    def is_down(self) -> bool:
        return self._down_until > time.monotonic()

    def failed(self) -> None:
        """The node is tried last for a while, longer after each failure, so that a hung node delays few requests."""
        self._failures += 1
        self._down_until = time.monotonic() + min(_DOWN_MAX_SECONDS, 0.5 * 2 ** min(self._failures, 10))

    def close(self) -> None:
        for connection in self._take_idle():
            connection.close()

    async def exchange(self, request: Request, limit: Limit) -> Response:
        message = self._encode(request)
        sent = False
        try:
            with contextlib.ExitStack() as unless_kept:
                connection = await self._connection(limit)
                unless_kept.callback(connection.close)
                # A node refuses an oversized request before it has read all of it, and its response says why.
                with contextlib.suppress(ConnectionError, ssl.SSLError):
                    await connection.send(message, limit)
                    sent = True
                silence = limit.silence * (_ONCE_PATIENCE if request.once else 1) + len(request.body) / _BYTES_PER_SECOND
                response = await connection.read_head(Limit(silence, limit.deadline))
                if request.streams and response.status == 200:
                    unless_kept.pop_all()
                    return Stream(response, self, connection)
                response.body = await connection.read_body(limit)
                if sent and len(self._idle) < _IDLE_CONNECTIONS_MAX:
                    unless_kept.pop_all()
                    self._idle.append(connection)
        except OSError as error:
            self.failed()
            raise _NoResponse(self, error, sent) from error
        self._failures, self._down_until = 0, 0.0
        return response

    def _encode(self, request: Request) -> bytes:
        headers = {"Host": self._authority, **request.headers}
        if request.method in ("PUT", "POST"):
            headers["Content-Length"] = str(len(request.body))
        for name, text in headers.items():
            if not isinstance(text, str):
                raise TypeError(f"{name} must be the str that the client returned, not {type(text).__name__}")
            # Contexts and session tokens often come back from a browser.
            if not (text.isascii() and text.isprintable()) and not _metadata.is_header(name):
                raise EddyError("invalid-argument", f"{name} has a character that no token has: pass the token unchanged")
        lines = [f"{request.method} {request.target} HTTP/1.1", *(f"{name}: {text}" for name, text in headers.items()), "", ""]
        return "\r\n".join(lines).encode() + request.body

    def _take_idle(self) -> Iterator[Connection]:
        with contextlib.suppress(IndexError):
            while True:
                yield self._idle.pop()

    async def _connection(self, limit: Limit) -> Connection:
        for connection in self._take_idle():
            if connection.is_reusable():
                return connection
            connection.close()
        with contextlib.ExitStack() as unless_kept:
            connection = await Connection.open(self._runtime, self._host, self._port, self._tls, limit)
            unless_kept.callback(connection.close)
            await connection.send(self._encode(Request("HEAD", _cluster_pin.PATH)), limit)
            if not self._pin.admits(self.address, (await connection.read_head(limit)).headers):
                raise _OtherCluster("the node belongs to another cluster than the node that answered first")
            if connection.is_reusable():
                unless_kept.pop_all()
                return connection
        # Some proxies allow only one request on a connection.
        return await Connection.open(self._runtime, self._host, self._port, self._tls, limit)


class Cluster:
    """Safe for any number of threads and tasks."""

    def __init__(self, runtime: Runtime, nodes: str | Sequence[str], user: str, password: str, tls: ssl.SSLContext | bool | None,
                 timeout: float, attempt_timeout: float, regions: str | Sequence[str] | None):
        addresses, tls = read_addresses(nodes, tls)
        if isinstance(tls, bool):
            tls = ssl.create_default_context() if tls else None
        if tls is not None and not hasattr(tls, "wrap_socket"):
            raise TypeError("tls must be True or an ssl.SSLContext, such as ssl.create_default_context(cafile=FILE)")
        if not all(isinstance(text or "", str) for text in (user, password)):
            raise TypeError("user and password must be str")
        self.runtime = runtime
        self.timeout = timeout
        self.attempt_timeout = attempt_timeout
        self._pin = ClusterPin(addresses)
        self._nodes = [Node(address, tls, runtime, self._pin) for address in addresses]
        if not self._nodes:
            raise ValueError("no node to talk to: give at least one")
        self._tls = tls
        self._named_regions = _region_names(regions)
        # Each client prefers another node, which spreads the load.
        self._choice = RegionChoice(random.sample(range(len(self._nodes)), len(self._nodes)), self._named_regions)
        self._discovery_ends: float | None = None  # None before the first request
        login = f"{user or ''}:{password or ''}"
        self._login = {"Authorization": "Basic " + base64.b64encode(login.encode()).decode()} if user or password else {}

    def close(self) -> None:
        for node in self._nodes:
            node.close()

    async def send(self, request: Request) -> Response:
        """The first response that a retry would not change. If a write gets an error or raises one, nothing was stored,
        unless the error is UnknownOutcome."""
        request = dataclasses.replace(request, headers={**self._login, **request.headers})
        limit = Limit(self.attempt_timeout, time.monotonic() + self.timeout)
        await self._discover()
        maybe_stored = False
        previous = 0  # the node of the last attempt
        failure = EddyError("unavailable", "no node could be tried in time")
        distrust: EddyError | None = None  # a refused certificate, which a node that is down must not hide
        for pause in _backoff(limit.deadline):
            await self.pause(pause)
            untrusted = 0
            no_primary: EddyError | None = None
            chosen = self._choose()
            # Another region could not recognise the write.
            if maybe_stored and not (chosen := [index for index in chosen if self._choice.share_region(previous, index)]):
                break
            for index in sorted(chosen, key=lambda index: self._nodes[index].is_down()):
                if time.monotonic() >= limit.deadline:
                    break
                if index not in self._choose() or (maybe_stored and not self._choice.share_region(previous, index)):
                    continue
                previous = index
                try:
                    response = await self._exchange(index, request, limit)
                except _NoResponse as lost:
                    failure = EddyError(lost.code, str(lost))
                    if lost.untrusted:
                        distrust = failure
                    elif distrust and not lost.sent:
                        failure = distrust
                    maybe_stored |= request.writes and lost.sent
                    untrusted += lost.untrusted
                else:
                    if response.status < (400 if maybe_stored else 500):
                        return response
                    failure = error_of(response)
                    if NO_PRIMARY in response.headers:
                        no_primary = failure
                    maybe_stored |= request.writes and failure.code in MAY_BE_STORED
                # A conflict on a retry is an unknown outcome too, because the first attempt may have caused it.
                if failure.code not in WORTH_RETRYING or (maybe_stored and request.once) or untrusted == len(self._nodes):
                    raise _final_error(failure, maybe_stored)
            # No node is on the side of the key's primary replicas, and waiting for them is not worth it.
            if no_primary:
                raise _final_error(no_primary, maybe_stored)
        raise _final_error(failure, maybe_stored)

    def pauses(self, attempts: int | None = None) -> Iterator[float]:
        """The pause before each attempt: none before the first, and then random and growing ones until the timeout."""
        return itertools.islice(_backoff(time.monotonic() + self.timeout), None if attempts is None else max(1, attempts))

    async def pause(self, seconds: float) -> None:
        if seconds:
            await self.runtime.sleep(seconds)

    async def _exchange(self, index: int, request: Request, limit: Limit) -> Response:
        began = time.monotonic()
        try:
            response = await self._nodes[index].exchange(request, limit)
        except _NoResponse:
            self._choice.note_silence(index, began, time.monotonic())
            raise
        if _is_answer(response):
            self._choice.note_answer(index, time.monotonic())
        else:
            self._choice.note_silence(index, began, time.monotonic())
        return response

    async def _discover(self) -> None:
        """Probes one node before the client's first request, and the others unless that one reports a single region."""
        if self._choice.has_one_region:
            return
        if self._discovery_ends is None:
            seconds = min(self.attempt_timeout, self.timeout * _DISCOVERY_SHARE)
            self._discovery_ends = time.monotonic() + 2 * seconds
            try:
                await self._probe_all(seconds)
            except BaseException:
                self._discovery_ends = None
                raise
            self._discovery_ends = -math.inf
        # Concurrent requests poll, because a lock would belong to one event loop, or stay locked in a forked child.
        while time.monotonic() < (self._discovery_ends or -math.inf):
            await self.runtime.sleep(_DISCOVERY_POLL_SECONDS)
        if self._discovery_ends is None:
            return await self._discover()
        regions = self._choice.regions
        if self._choice.current is None and regions and self._named_regions and regions.isdisjoint(self._named_regions):
            raise EddyError("invalid-argument", f"`regions` names no region of this cluster, which has {', '.join(sorted(regions))}")

    async def _probe_all(self, seconds: float) -> None:
        waiting = self._choice.start(time.monotonic())

        async def probe_next() -> None:
            index = waiting.pop(0)
            await self._probe(index, self._nodes[index], seconds)

        await probe_next()
        if not self._choice.has_one_region:
            await self.runtime.run_workers(probe_next, len(waiting))

    def _choose(self) -> list[int]:
        """The nodes to try. Starts the probes that are due in threads, so that no request waits for a region that is down."""
        now = time.monotonic()
        chosen = self._choice.nodes(now)
        for index in self._choice.take_probes(now):
            # No thread can start while the interpreter exits.
            with contextlib.suppress(RuntimeError):
                threading.Thread(target=self._probe_blocking, args=(index,), name="eddy-probe", daemon=True).start()
        return chosen

    def _probe_blocking(self, index: int) -> None:
        with contextlib.closing(Node(self._nodes[index].address, self._tls, BlockingRuntime(), self._pin)) as node:
            run_blocking(self._probe(index, node, PATIENCE_SECONDS))

    async def _probe(self, index: int, node: Node, seconds: float) -> None:
        began = time.monotonic()
        with contextlib.suppress(_NoResponse):
            response = await node.exchange(Request("GET", _region_report.PATH), Limit(seconds, began + seconds))
            if _is_answer(response):
                report = _region_report.report_from_metrics(response.body.decode("utf-8", "replace"))
                return self._choice.note_report(index, report, time.monotonic())
        self._choice.note_failed_probe(index, began, time.monotonic())


def _is_answer(response: Response) -> bool:
    return response.status < 500 or error_of(response).code not in _NOT_AN_ANSWER


def _region_names(regions: str | Sequence[str] | None) -> list[str]:
    if regions is None:
        return []
    given = regions.split(",") if isinstance(regions, str) else regions
    if not isinstance(given, (list, tuple)) or not all(isinstance(name, str) for name in given):
        raise TypeError('regions must be a list of names in the order of preference, such as ["eu", "us"]')
    names = [name.strip() for name in given]
    if not names or not all(names) or len(set(names)) < len(names):
        raise ValueError('regions must name at least one region, and each once, such as ["eu", "us"]')
    return names


def _backoff(deadline: float) -> Iterator[float]:
    yield 0.0
    longest = 0.01
    while time.monotonic() + longest < deadline:
        yield longest * random.uniform(0.1, 1.0)
        longest = min(2 * longest, _BACKOFF_MAX_SECONDS)


def _final_error(failure: EddyError, maybe_stored: bool) -> EddyError:
    return UnknownOutcome("unknown-outcome", f"the write may be stored; {failure}") if maybe_stored else failure
