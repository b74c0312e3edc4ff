"""The blocking classes. Each wraps its asynchronous counterpart, which waits through BlockingRuntime and so never suspends."""

from __future__ import annotations

import functools
import ssl
from collections.abc import Callable, Coroutine, Iterator, Sequence
from typing import Any, Concatenate, ParamSpec, TypeVar

from ._client import AsyncClient, AsyncSession
from ._cluster import CONNECTIONS
from ._feed import AsyncChangeFeed, Change
from ._keys import ATTEMPTS, AsyncKeys, Quorum
from ._request import Data
from ._runtime import BlockingRuntime, run_blocking
from ._transaction import AsyncTransaction

T = TypeVar("T")
P = ParamSpec("P")


def _forwarded(method: Callable[Concatenate[Any, P], T]) -> Callable[Concatenate[Any, P], T]:
    @functools.wraps(method)
    def call(self: Any, /, *arguments: P.args, **options: P.kwargs) -> T:
        return method(self._inner, *arguments, **options)
    return call


def _blocking(method: Callable[Concatenate[Any, P], Coroutine[Any, Any, T]]) -> Callable[Concatenate[Any, P], T]:
    @functools.wraps(method)
    def call(self: Any, /, *arguments: P.args, **options: P.kwargs) -> T:
        return run_blocking(method(self._inner, *arguments, **options))
    return call


class _Keys:
    get = _blocking(AsyncKeys.get)
    put = _blocking(AsyncKeys.put)
    delete = _blocking(AsyncKeys.delete)
    update = _blocking(AsyncKeys.update)
    batch = _blocking(AsyncKeys.batch)
    get_many = _blocking(AsyncKeys.get_many)
    put_many = _blocking(AsyncKeys.put_many)
    delete_many = _blocking(AsyncKeys.delete_many)


class Session(_Keys):
    __doc__ = AsyncSession.__doc__

    def __init__(self, inner: AsyncSession):
        self._inner = inner

    @property
    def token(self) -> str:
        """Pass it to session() to continue in another process."""
        return self._inner.token


class Transaction:
    __doc__ = AsyncTransaction.__doc__

    def __init__(self, inner: AsyncTransaction):
        self._inner = inner

    get = _blocking(AsyncTransaction.get)
    put = _forwarded(AsyncTransaction.put)
    delete = _forwarded(AsyncTransaction.delete)
    command = _forwarded(AsyncTransaction.command)
    check = _forwarded(AsyncTransaction.check)
    commit = _blocking(AsyncTransaction.commit)


class ChangeFeed:
    __doc__ = AsyncChangeFeed.__doc__

    def __init__(self, inner: AsyncChangeFeed):
        self._inner = inner

    poll = _blocking(AsyncChangeFeed.poll)
    close = _forwarded(AsyncChangeFeed.close)

    @property
    def position(self) -> str:
        return self._inner.position

    def __iter__(self) -> ChangeFeed:
        return self

    def __next__(self) -> Change:
        if change := self.poll():
            return change
        raise StopIteration

    def __enter__(self) -> ChangeFeed:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


class _BlockingAsyncClient(AsyncClient):
    _runtime = BlockingRuntime()


class Client(_Keys):
    """`nodes` are the HTTP addresses of some nodes, as HOST, HOST:PORT or URL. The client spreads its requests over them.

    `timeout` limits a request with all its retries, in seconds. A node that is silent for `attempt_timeout` has failed.
    At most `connections` requests are in flight, and others wait for their turn.
    The client stays in the region of the first node while that region answers, unless `regions` names the regions to prefer.
    Any number of threads can share a client. A forked child can keep using it, and opens its own connections."""

    def __init__(self, nodes: str | Sequence[str], *, user: str = "", password: str = "", tls: ssl.SSLContext | bool | None = None,
                 timeout: float = 10.0, attempt_timeout: float = 2.0, regions: str | Sequence[str] | None = None,
                 connections: int = CONNECTIONS):
        self._inner = _BlockingAsyncClient(nodes, user=user, password=password, tls=tls, timeout=timeout, attempt_timeout=attempt_timeout,
                                           regions=regions, connections=connections)

    def __enter__(self) -> Client:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    close = _blocking(AsyncClient.close)
    key_page = _blocking(AsyncClient.key_page)
    rows = _blocking(AsyncClient.rows)
    delete_rows = _blocking(AsyncClient.delete_rows)
    find = _blocking(AsyncClient.find)
    command = _blocking(AsyncClient.command)

    def keys(self, bucket: str, prefix: Data = "", *, r: Quorum | None = None) -> Iterator[bytes]:
        """The bucket's keys with this prefix, in no particular order. There is no index, so the nodes scan all their records."""
        cursor = None
        while True:
            page = self.key_page(bucket, prefix, cursor=cursor, r=r)
            yield from page.keys
            if (cursor := page.cursor) is None:
                return

    def session(self, token: str | None = None) -> Session:
        """Starts a session, or continues the one that has this token."""
        return Session(self._inner.session(token))

    def transaction(self) -> Transaction:
        """Starts a transaction that you commit yourself."""
        return Transaction(self._inner.transaction())

    def transact(self, steps: Callable[[Transaction], T], *, attempts: int = ATTEMPTS) -> T:
        """Calls `steps` with a transaction and commits it, again after a conflict. See AsyncClient.transact."""
        return run_blocking(self._inner.transact(lambda inner: steps(Transaction(inner)), attempts=attempts))

    def changes(self, bucket: str, *, prefix: Data | None = None, key: Data | None = None, since: str | None = None,
                rows: bool = False) -> ChangeFeed:
        """Subscribes to the changes of a bucket, of the keys with a prefix, or of one key. See AsyncClient.changes."""
        return ChangeFeed(run_blocking(self._inner.changes(bucket, prefix=prefix, key=key, since=since, rows=rows)))
