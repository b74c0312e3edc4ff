"""The client and its sessions, as coroutines. _blocking.py derives the blocking classes from them."""

from __future__ import annotations

import dataclasses
import json
import ssl
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from typing import Any, TypeVar

from . import _ranges
from ._cluster import CONNECTIONS, Cluster
from ._connection import Response
from ._entry import Page, answer_from_json, bytes_in
from ._errors import Conflict, EddyError
from ._feed import AsyncChangeFeed
from ._keys import ATTEMPTS, AsyncKeys, Quorum, key_path, resolved
from ._replies import error_of
from ._request import Data, Request, quote, target, word_of
from ._runtime import AsyncioRuntime, Runtime
from ._transaction import AsyncTransaction

T = TypeVar("T")


@dataclasses.dataclass(frozen=True)
class KeyPage:
    """Part of a listing. It can be short or empty, although more keys follow."""

    keys: tuple[bytes, ...]
    cursor: str | None  # for the next page, through any client; None at the end


class AsyncSession(AsyncKeys):
    """Reads its own writes and never reads an older state of a key than before, with any quorum and through any node.

    Requests run one at a time, because each needs the token from the previous response."""

    def __init__(self, cluster: Cluster, token: str | None):
        super().__init__(cluster)
        self._token = token or "new"
        self._lock = cluster.runtime.lock()

    @property
    def token(self) -> str:
        """Pass it to session() to continue in another process."""
        return self._token

    async def _send(self, request: Request) -> Response:
        async with self._lock:
            response = await super()._send(dataclasses.replace(request, headers={**request.headers, "X-Eddy-Session": self._token}))
            self._token = response.headers.get("x-eddy-session", self._token)
        return response


class AsyncClient(AsyncKeys):
    """Client for asyncio, with the same arguments. A write that is cancelled may have been stored."""

    _runtime: Runtime = AsyncioRuntime()

    def __init__(self, nodes: str | Sequence[str], *, user: str = "", password: str = "", tls: ssl.SSLContext | bool | None = None,
                 timeout: float = 10.0, attempt_timeout: float = 2.0, regions: str | Sequence[str] | None = None,
                 connections: int = CONNECTIONS):
        super().__init__(Cluster(self._runtime, nodes, user, password, tls, timeout, attempt_timeout, regions, connections))

    async def __aenter__(self) -> AsyncClient:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    async def close(self) -> None:
        """Closes the idle connections. A client that is used again opens new ones."""
        self._cluster.close()

    async def keys(self, bucket: str, prefix: Data = "", *, r: Quorum | None = None) -> AsyncIterator[bytes]:
        """The bucket's keys with this prefix, in no particular order. There is no index, so the nodes scan all their records."""
        cursor = None
        while True:
            page = await self.key_page(bucket, prefix, cursor=cursor, r=r)
            for key in page.keys:
                yield key
            if (cursor := page.cursor) is None:
                return

    async def key_page(self, bucket: str, prefix: Data = "", *, cursor: str | None = None, limit: int = 1000,
                       r: Quorum | None = None) -> KeyPage:
        """Up to `limit` of those keys, from the cursor of the previous page on."""
        response = await self._send(Request("GET", target(f"/kv/{quote(bucket)}/", limit=limit, prefix=prefix, after=cursor, r=r)))
        if response.status != 200:
            raise error_of(response)
        page = json.loads(response.body)
        return KeyPage(tuple(bytes_in(found, "key") or b"" for found in page["keys"]), page.get("next"))

    async def rows(self, bucket: str, key: Data, *, prefix: Data | None = None, from_: Data | None = None, to: Data | None = None,
                   reverse: bool = False, limit: int | None = None, after: Data | None = None,
                   r: Quorum | None = None, pr: Quorum | None = None, sloppy: bool | None = None) -> Page:
        """The key's rows in the order of their sort keys: all, or the first `limit`. `from_` and `to` are inclusive."""
        path = target(f"/rows/{quote(bucket)}/{quote(key)}", prefix=prefix, to=to, reverse=reverse, **{"from": from_})
        return await _ranges.read(self._cluster, bucket, key, path, after, limit, {"r": r, "pr": pr, "sloppy": sloppy})

    async def delete_rows(self, bucket: str, key: Data, *, prefix: Data | None = None, from_: Data | None = None, to: Data | None = None,
                          all: bool = False, w: Quorum | None = None, pw: Quorum | None = None, sloppy: bool | None = None) -> int:
        """Deletes a range of rows, or with `all` every row of the key, and returns their number. A concurrent write survives."""
        return await _ranges.delete(self._cluster, target(f"/rows/{quote(bucket)}/{quote(key)}", prefix=prefix, to=to, all=all,
                                                          w=w, pw=pw, sloppy=sloppy, **{"from": from_}))

    async def find(self, bucket: str, index: str, term: str | None = None, *, prefix: str | None = None, from_: str | None = None,
                   to: str | None = None, reverse: bool = False, limit: int | None = None, after: Data | None = None,
                   r: Quorum | None = None, pr: Quorum | None = None, sloppy: bool | None = None) -> Page:
        """The keys and rows that have a term in one of the bucket's indexes. An ordered index also takes a range of terms."""
        path = target(f"/index/{quote(bucket)}/{quote(index)}", term=term, prefix=prefix, to=to, reverse=reverse, **{"from": from_})
        return await _ranges.read(self._cluster, bucket, "", path, after, limit, {"r": r, "pr": pr, "sloppy": sloppy})

    async def command(self, bucket: str, key: Data, command: str, *arguments: Data | float, sort: Data | None = None,
                      w: Quorum | None = None, pw: Quorum | None = None, sloppy: bool | None = None) -> Any:
        """Runs a Redis command on a counter, set or map, such as command("stats", "ann", "HINCRBY", "logins", 1). It never counts twice.

        The answer is an int, a float, bytes, a list or None. It is also None for an addition that no primary replica has seen yet."""
        body = json.dumps({"command": [command, *map(word_of, arguments)]}).encode()
        response = await self._send(Request("POST", target(key_path(bucket, key, sort), w=w, pw=pw, sloppy=sloppy),
                                            {"Content-Type": "application/json"}, body, writes=True, once=True))
        if response.status != 200:
            raise error_of(response)
        return answer_from_json(json.loads(response.body).get("answer"))

    def session(self, token: str | None = None) -> AsyncSession:
        """Starts a session, or continues the one that has this token."""
        return AsyncSession(self._cluster, token)

    def transaction(self) -> AsyncTransaction:
        """Starts a transaction that you commit yourself."""
        return AsyncTransaction(self._cluster)

    async def transact(self, steps: Callable[[AsyncTransaction], Awaitable[T] | T], *, attempts: int = ATTEMPTS) -> T:
        """Calls `steps` with a transaction, commits it, and returns the result of `steps`. An exception in `steps` writes nothing.

        If a key that `steps` read has changed, it starts again. Conflict is raised after `attempts` or the client's timeout."""
        for pause in self._cluster.pauses(attempts):
            await self._cluster.pause(pause)
            transaction = self.transaction()
            result: T = await resolved(steps(transaction))
            try:
                await transaction.commit()
                return result
            except Conflict as error:
                if not transaction._has_outdated_read(error):
                    raise
                conflict = error
        raise conflict

    async def changes(self, bucket: str, *, prefix: Data | None = None, key: Data | None = None,
                      since: str | None = None, rows: bool = False) -> AsyncChangeFeed:
        """Subscribes to the changes of a bucket, of the keys with a prefix, or of one key; with `rows` also of their rows.

        `since` is None for changes from now on, "0" for all existing keys first, or the position of an earlier feed."""
        if key is not None and not key:
            raise EddyError("invalid-argument", "a key cannot be empty")
        feed = AsyncChangeFeed(self._cluster, bucket, prefix, key, since, rows)
        await feed._subscribe()
        return feed
