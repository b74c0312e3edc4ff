"""The client and its sessions, as coroutines. _blocking.py derives the blocking classes from them."""

from __future__ import annotations

import dataclasses
import json
import ssl
from typing import Any, AsyncContextManager, AsyncIterator, Awaitable, Callable, Sequence, TypeVar

from ._cluster import Cluster, Data, Request, error_of, quote, target
from ._connection import Response
from ._errors import Conflict, EddyError
from ._feed import AsyncChangeFeed
from ._keys import ATTEMPTS, AsyncKeys, bytes_in, resolved
from ._runtime import AsyncioRuntime, Runtime
from ._transaction import AsyncTransaction

T = TypeVar("T")


class AsyncSession(AsyncKeys):
    """Reads its own writes and never reads an older state of a key than before, with any quorum and through any node.

    Requests run one at a time, because each needs the token from the previous response."""

    def __init__(self, cluster: Cluster, token: str | None):
        super().__init__(cluster)
        self._token = token or "new"
        self._lock: AsyncContextManager[Any] = cluster.runtime.lock()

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
                 timeout: float = 10.0, attempt_timeout: float = 2.0, regions: str | Sequence[str] | None = None):
        super().__init__(Cluster(self._runtime, nodes, user, password, tls, timeout, attempt_timeout, regions))

    async def __aenter__(self) -> AsyncClient:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    async def close(self) -> None:
        """Closes the idle connections. A client that is used again opens new ones."""
        self._cluster.close()

    async def keys(self, bucket: str, prefix: Data = "") -> AsyncIterator[bytes]:
        """The bucket's keys with this prefix, in no particular order. There is no index, so the nodes scan all their records."""
        after = None
        while True:
            keys, after = await self._page_of_keys(bucket, prefix, after)
            for key in keys:
                yield key
            if after is None:
                return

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
                      since: str | None = None) -> AsyncChangeFeed:
        """Subscribes to the changes of a bucket, of the keys with a prefix, or of one key.

        `since` is None for changes from now on, "0" for all existing keys first, or the position of an earlier feed."""
        if key is not None and not key:
            raise EddyError("invalid-argument", "a key cannot be empty")
        feed = AsyncChangeFeed(self._cluster, bucket, prefix, key, since)
        await feed._subscribe()
        return feed

    async def _page_of_keys(self, bucket: str, prefix: Data, after: str | None) -> tuple[list[bytes], str | None]:
        response = await self._send(Request("GET", target(f"/kv/{quote(bucket)}/", limit=1000, prefix=prefix, after=after)))
        if response.status != 200:
            raise error_of(response)
        page = json.loads(response.body)
        return [bytes_in(found, "key") or b"" for found in page["keys"]], page.get("next")
