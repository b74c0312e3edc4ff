"""A change feed: server-sent events from one node at a time, resumed on another node from the last position."""

from __future__ import annotations

import collections
import dataclasses
import json
import math
import time
from typing import Any, Literal

from ._cluster import WORTH_RETRYING, Cluster
from ._connection import Limit
from ._entry import Entry, bytes_in, entry_from_json
from ._errors import EddyError, error_from_json
from ._keys import AsyncKeys
from ._node import Stream
from ._replies import error_of
from ._request import Data, Request, quote, target

# A node sends something at least this often.
HEARTBEAT_SECONDS = 10.0
_RECONNECT_PAUSE_SECONDS = 0.1


@dataclasses.dataclass(frozen=True)
class Change:
    """After "listing", all keys follow. At "listed", discard every key that has not appeared since "listing"."""

    kind: Literal["changed", "listing", "listed"]
    key: bytes = b""
    # The key's current state, without values if it was deleted. None for the other kinds, and for a collection that is too
    # large to be read over HTTP.
    entry: Entry | None = None
    sort: bytes | None = None  # of a row


class AsyncChangeFeed:
    """Delivers every change at least once, whichever nodes fail. For one reader at a time.

    An error or a cancellation skips nothing, and the next call continues. Save `position` after you have processed a change,
    and pass it as `since` to resume in another process."""

    def __init__(self, cluster: Cluster, bucket: str, prefix: Data | None, key: Data | None, since: str | None, rows: bool):
        self._cluster = cluster
        self._bucket, self._prefix, self._key, self._rows = bucket, prefix, key, rows
        self._position = since
        self._stream: Stream | None = None
        self._heard_at = 0.0
        self._unparsed = b""
        self._events: collections.deque[dict[str, str]] = collections.deque()  # received, and not yet delivered
        self._is_listing = False
        self._reading = False
        self._closed = False

    @property
    def position(self) -> str:
        # A reader that resumed in the middle of a listing would take the rest for all keys.
        return "0" if self._is_listing else self._position or ""

    async def poll(self, timeout: float | None = None) -> Change | None:
        """The next change, or None after `timeout` seconds or close(). Failing over to another node can take longer."""
        deadline = math.inf if timeout is None else time.monotonic() + timeout
        while not self._closed:
            if self._events:
                if change := await self._take_event():
                    return change
            elif not await self._receive(deadline):
                break
        return None

    def close(self) -> None:
        """Also ends a wait in another thread or task."""
        self._closed = True
        if not self._reading:
            self._disconnect()
        elif stream := self._stream:
            stream.connection.interrupt()

    def __aiter__(self) -> AsyncChangeFeed:
        return self

    async def __anext__(self) -> Change:
        if change := await self.poll():
            return change
        raise StopAsyncIteration

    async def __aenter__(self) -> AsyncChangeFeed:
        return self

    async def __aexit__(self, *_: object) -> None:
        self.close()

    async def _subscribe(self) -> None:
        """Waits for the first position, so that no change after this call can be missed."""
        deadline = time.monotonic() + self._cluster.timeout
        try:
            while not self._events:
                if not await self._receive(deadline):
                    raise EddyError("unavailable", "no node started the change feed in time: try again")
            if "data" not in self._events[0]:
                await self._take_event()
        except BaseException:
            self.close()
            raise

    async def _receive(self, deadline: float) -> bool:
        """Reads from the current node, or fails over. Returns False if the deadline passed without any data."""
        self._reading = True
        try:
            if self._stream and self._stream.connection.is_inherited():
                self._disconnect()
            stream = self._stream or await self._connect()
            hung_at = self._heard_at + HEARTBEAT_SECONDS + self._cluster.attempt_timeout
            try:
                data = b"" if self._closed else await stream.connection.read_some(Limit(math.inf, min(deadline, hung_at)))
            except OSError as error:
                if isinstance(error, TimeoutError) and error.errno is None and time.monotonic() < hung_at:
                    return False
                data = b""
            if data:
                self._parse(data)
            elif not self._closed:
                await self._leave_node()
            return bool(data) or time.monotonic() < deadline
        finally:
            self._reading = False
            if self._closed:
                self._disconnect()

    async def _connect(self) -> Stream:
        where = target(f"/changes/{quote(self._bucket)}", prefix=self._prefix or None, key=self._key, since=self._position or None,
                       rows=self._rows or None)
        response = await self._cluster.send(Request("GET", where, streams=True))
        if not isinstance(response, Stream):
            raise error_of(response)
        self._stream, self._unparsed, self._heard_at = response, b"", time.monotonic()
        return response

    def _disconnect(self) -> None:
        stream, self._stream = self._stream, None
        if stream:
            stream.connection.close()

    async def _leave_node(self) -> None:
        if self._stream:
            self._stream.host.failed()
        self._disconnect()
        await self._cluster.pause(_RECONNECT_PAUSE_SECONDS)

    def _parse(self, data: bytes) -> None:
        self._heard_at = time.monotonic()
        *events, self._unparsed = (self._unparsed + data).split(b"\n\n")
        for event in events:
            self._events.append({name: text.strip() for name, _, text in (line.partition(":") for line in event.decode().split("\n"))})

    async def _take_event(self) -> Change | None:
        event = self._events[0]
        kind = event.get("event")
        change = None
        if kind in ("listing", "listed"):
            change = Change("listing" if kind == "listing" else "listed")
            self._is_listing = kind == "listing"
        elif kind is None and "data" in event:
            shown = json.loads(event["data"])
            if "siblings" not in shown:
                raise EddyError("unsupported", "this client cannot follow a table: read its stream with an AWS SDK")
            key = bytes_in(shown, "key") or b""
            change = Change("changed", key, entry_from_json(shown) or await self._read_large(key, shown), bytes_in(shown, "sort"))
        # Only now, so that a failed read leaves the event for the next call.
        self._events.popleft()
        self._position = event.get("id", self._position)
        if kind == "refused":
            await self._leave_node()
            error = error_from_json(json.loads(event["data"]))
            if error.code not in WORTH_RETRYING:
                raise error
        return change

    async def _read_large(self, key: bytes, shown: dict[str, Any]) -> Entry | None:
        keys, sort = AsyncKeys(self._cluster), bytes_in(shown, "sort")
        try:
            entry = await keys.get(self._bucket, key, sort=sort)
            if entry.version == shown.get("version"):
                return entry
            # The entry is newer than the event, or older because the bucket's read quorum is smaller than the feed's.
            response = await self._cluster.send(Request("GET", target("/admin/v1/changes.next", bucket=self._bucket, key=key, wait_ms=0)))
            if response.status != 200:
                raise error_of(response)
            r = json.loads(response.body).get("r")
            return await keys.get(self._bucket, key, sort=sort, r=r, sloppy=None if r is None else False)
        except EddyError as error:
            if error.code != "too-large":
                raise
            return None
