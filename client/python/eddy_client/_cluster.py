"""Sends a request to one node after another until it has a final response, and tracks whether a write may have been stored."""

from __future__ import annotations

import base64
import contextlib
import dataclasses
import itertools
import math
import random
import ssl
import threading
import time
from collections.abc import Iterator, Sequence

from . import _region_report
from ._addresses import read_addresses
from ._cluster_pin import ClusterPin
from ._connection import Limit, Response
from ._errors import EddyError, UnknownOutcome
from ._node import Attempt, Node, NoResponse, check_headers, in_turn
from ._region_choice import PATIENCE_SECONDS, RegionChoice
from ._replies import error_of
from ._request import Request
from ._runtime import BlockingRuntime, Runtime, run_blocking
from ._turns import Turns
from ._write_ids import WriteIds

CONNECTIONS = 64
NO_PRIMARY = "x-eddy-no-primary"  # a header
# http-503 is the response of a node that has too many connections.
WORTH_RETRYING = {"unavailable", "busy", "timeout", "corruption", "io", "http-503", "unknown-outcome"}
# A node that has left the cluster answers `unavailable`. Probes tell it from one that only lacks a quorum.
_NOT_AN_ANSWER = {"unavailable", "http-502", "http-503", "http-504"}
_LARGE_BYTES = 1024 * 1024
# After so many attempts without a response in time, a large value is a likelier cause than another hung node.
_HASTY_ATTEMPTS = 2
_BACKOFF_MAX_SECONDS = 0.5
# Each of the two rounds of a new client's probes gets this share of the timeout, so that a hung node leaves time for the request.
_DISCOVERY_SHARE = 0.25
_DISCOVERY_POLL_SECONDS = 0.002


class _Attempts:
    """What the attempts of one request have shown so far."""

    def __init__(self, request: Request, write_id: str | None, node_count: int):
        self.failure = EddyError("unavailable", "no node could be tried in time")
        self.maybe_stored = False
        self._request = request
        self._write_id = write_id
        self._node_count = node_count
        self._began = time.monotonic()
        self._is_recognised = True  # by the cluster, if it is sent again
        self._distrust: EddyError | None = None  # a refused certificate, which a node that is down must not hide
        self._untrusted = self._late = self._unknown = 0

    def next(self) -> tuple[Request, Attempt]:
        request = self._request
        if self._write_id:
            age = f"; age={math.ceil((time.monotonic() - self._began) * 1000)}" if self.maybe_stored else ""
            request = dataclasses.replace(request, headers={**request.headers, "X-Eddy-Request-Id": self._write_id + age})
        return request, Attempt(is_patient=len(request.body) >= _LARGE_BYTES or self._late >= _HASTY_ATTEMPTS)

    def begin_round(self) -> None:
        self._untrusted = 0

    def is_final(self, response: Response) -> bool:
        # An error on a retry says nothing about the first attempt, which may even have caused it.
        return response.status < (400 if self.maybe_stored else 500) or (response.status == 412 and self._is_recognised)

    def note_error(self, attempt: Attempt, response: Response) -> None:
        self.failure = error_of(response)
        if self.failure.code == "unknown-outcome":
            self._unknown += self.maybe_stored
            self._note_doubt(attempt)

    def note_silence(self, attempt: Attempt, lost: NoResponse) -> None:
        self.failure = EddyError(lost.code, str(lost))
        if lost.is_untrusted:
            self._distrust = self.failure
            self._untrusted += 1
        elif attempt.was_sent:
            self._late += lost.is_late
            self._note_doubt(attempt)
        elif self._distrust:
            self.failure = self._distrust

    def is_hopeless(self) -> bool:
        return (self.failure.code not in WORTH_RETRYING or (self._request.once and not self._is_recognised)
                or self._untrusted == self._node_count or self._unknown > self._node_count)

    def error(self) -> EddyError:
        return UnknownOutcome("unknown-outcome", f"the write may be stored; {self.failure}") if self.maybe_stored else self.failure

    def _note_doubt(self, attempt: Attempt) -> None:
        if self._request.writes:
            self.maybe_stored = True
            self._is_recognised &= attempt.was_upgraded


class Cluster:
    """Safe for any number of threads and tasks."""

    def __init__(self, runtime: Runtime, nodes: str | Sequence[str], user: str, password: str, tls: ssl.SSLContext | bool | None,
                 timeout: float, attempt_timeout: float, regions: str | Sequence[str] | None, connections: int):
        addresses, tls = read_addresses(nodes, tls)
        if isinstance(tls, bool):
            tls = ssl.create_default_context() if tls else None
        if tls is not None and not hasattr(tls, "wrap_socket"):
            raise TypeError("tls must be True or an ssl.SSLContext, such as ssl.create_default_context(cafile=FILE)")
        if not all(isinstance(text or "", str) for text in (user, password)):
            raise TypeError("user and password must be str")
        if not isinstance(connections, int) or connections < 1:
            raise ValueError("connections must be a whole number, and at least 1")
        self.runtime = runtime
        self.timeout = timeout
        self.attempt_timeout = attempt_timeout
        self.heard_at = -math.inf  # when a node last responded
        # Correctness does not depend on these turns, so a merge function that waits for another update cannot deadlock.
        self.updates = Turns(runtime, 1, timeout)
        self._connections = connections
        self._requests = Turns(runtime, connections)
        self._answered_at = -math.inf  # when a request last got its final response
        self._write_ids = WriteIds()
        self._pin = ClusterPin(addresses)
        self._nodes = [Node(address, tls, runtime, self._pin) for address in addresses]
        if not self._nodes:
            raise ValueError("no node to talk to: give at least one")
        self._tls = tls
        self._named_regions = _region_names(regions)
        self._choice = RegionChoice(random.sample(range(len(self._nodes)), len(self._nodes)), self._named_regions)
        self._turns = itertools.count()
        self._discovery_ends: float | None = None  # None before the first request
        login = f"{user or ''}:{password or ''}"
        self._login = {"Authorization": "Basic " + base64.b64encode(login.encode()).decode()} if user or password else {}

    def close(self) -> None:
        for node in self._nodes:
            node.close()

    async def send(self, request: Request) -> Response:
        """The first response of a node that a retry would not change. If a write gets an error or raises one, nothing was
        stored, unless the error is UnknownOutcome."""
        request = dataclasses.replace(request, headers={**self._login, **request.headers})
        check_headers(request)
        queued_at = time.monotonic()
        async with self._requests.take():
            # A queue that moves may be long. During an outage, its requests must not each wait for a timeout of their own.
            if time.monotonic() > max(queued_at, self._answered_at) + self.timeout:
                raise EddyError("unavailable", "nothing sent: no node answered while the request waited for a connection")
            with self._write_ids.next() if request.writes else contextlib.nullcontext() as write_id:
                response = await self._try_nodes(request, _Attempts(request, write_id, len(self._nodes)))
            self._answered_at = time.monotonic()
            return response

    async def _try_nodes(self, request: Request, attempts: _Attempts) -> Response:
        limit = Limit(self.attempt_timeout, time.monotonic() + self.timeout)
        await self._discover()
        previous = 0  # the node of the last attempt

        def may_take(index: int) -> bool:
            # Another region could not recognise the write.
            return not attempts.maybe_stored or self._choice.share_region(previous, index)

        for pause in _backoff(limit.deadline):
            await self.pause(pause)
            attempts.begin_round()
            no_primary: EddyError | None = None
            chosen = {self._nodes[index]: index for index in self._choose() if may_take(index)}
            if attempts.maybe_stored and not chosen:
                break
            for node in in_turn(list(chosen), next(self._turns)):
                if time.monotonic() >= limit.deadline:
                    break
                if chosen[node] not in self._choose() or not may_take(chosen[node]):
                    continue
                previous = chosen[node]
                sent, attempt = attempts.next()
                try:
                    response = await self._exchange(previous, sent, limit, attempt)
                except NoResponse as lost:
                    attempts.note_silence(attempt, lost)
                else:
                    if attempts.is_final(response):
                        return response
                    attempts.note_error(attempt, response)
                    if NO_PRIMARY in response.headers:
                        no_primary = attempts.failure
                if attempts.is_hopeless():
                    raise attempts.error()
            # No node is on the side of the key's primary replicas, and waiting for them is not worth it.
            if no_primary or (request.one_round and chosen):
                attempts.failure = no_primary or attempts.failure
                break
        raise attempts.error()

    async def is_upgraded(self) -> bool:
        """Whether no node is of version 0.6. The first call may have to ask."""
        if not self._pin.is_upgraded and self.heard_at == -math.inf:
            with contextlib.suppress(EddyError):
                await self.send(Request("GET", "/livez", one_round=True))
        return self._pin.is_upgraded

    def pauses(self, attempts: int | None = None) -> Iterator[float]:
        """The pause before each attempt: none before the first, and then random and growing ones until the timeout."""
        return itertools.islice(_backoff(time.monotonic() + self.timeout), None if attempts is None else max(1, attempts))

    async def pause(self, seconds: float) -> None:
        if seconds:
            await self.runtime.sleep(seconds)

    async def _exchange(self, index: int, request: Request, limit: Limit, attempt: Attempt) -> Response:
        began = time.monotonic()
        try:
            response = await self._nodes[index].exchange(request, limit, attempt)
        except NoResponse:
            self._choice.note_silence(index, began, time.monotonic())
            raise
        self.heard_at = time.monotonic()
        assert attempt.host
        if _is_answer(response):
            attempt.host.answered()
            self._choice.note_answer(index, self.heard_at)
        else:
            attempt.host.failed()
            self._choice.note_silence(index, began, self.heard_at)
        hosts = [host for node in self._nodes for host in node.hosts]
        if sum(len(host.idle) for host in hosts) > self._connections:
            max(hosts, key=lambda host: len(host.idle)).close(1)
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
        with contextlib.suppress(NoResponse):
            response = await node.exchange(Request("GET", _region_report.PATH, probes=True), Limit(seconds, began + seconds), Attempt())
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
