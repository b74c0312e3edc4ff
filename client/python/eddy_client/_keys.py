"""The operations on keys, which clients and sessions share."""

from __future__ import annotations

import base64
import dataclasses
import enum
import inspect
import time
from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from typing import Any, Literal, TypeVar, cast

from . import _batch, _frames, _metadata
from ._cluster import NO_PRIMARY, WORTH_RETRYING, Cluster
from ._connection import Response
from ._entry import Entry, Sibling, Written, entry_from_json, entry_from_value, version_of
from ._errors import BatchError, Conflict, EddyError
from ._replies import error_of
from ._request import Data, Request, Terms, milliseconds, quote, target, term_parameters, to_bytes


class Deletion(enum.Enum):
    DELETE = enum.auto()


DELETE = Deletion.DELETE  # what a merge function returns to delete the key

T = TypeVar("T")
Key = TypeVar("Key", bound=Data)
Merge = Callable[[tuple[bytes, ...]], Data | Deletion | Awaitable[Data | Deletion]]
Quorum = int | Literal["one", "quorum", "all"]

ATTEMPTS = 64
CONCURRENCY = 16


async def resolved(result: T | Awaitable[T]) -> T:
    return cast(T, await result if inspect.isawaitable(result) else result)


class AsyncKeys:
    """`r`, `pr`, `w`, `pw` and `sloppy` override the bucket's quorums for one operation. Linearizable buckets refuse them.

    A quorum is a number of replicas, "one", "quorum" (a majority) or "all". With `sort`, an operation is about the key's row
    with that sort key."""

    def __init__(self, cluster: Cluster):
        self._cluster = cluster

    async def get(self, bucket: str, key: Data, *, sort: Data | None = None,
                  r: Quorum | None = None, pr: Quorum | None = None, sloppy: bool | None = None) -> Entry:
        """Reads a key. The entry has no values if the key does not exist."""
        return (await self._read(key_path(bucket, key, sort), {}, r, pr, sloppy))[0]

    async def put(self, bucket: str, key: Data, value: Data, *, context: str | None = None, ttl: float | None = None,
                  expires_at_ms: int | None = None, if_version: str | None = None, if_absent: bool = False,
                  content_type: str | None = None, metadata: Mapping[str, str] | None = None,
                  sort: Data | None = None, index: Terms | None = None,
                  w: Quorum | None = None, pw: Quorum | None = None, sloppy: bool | None = None) -> Written | None:
        """Replaces the values that `context` has seen, and returns the context for the next write. `ttl` is in seconds.

        Without a context the value becomes a sibling, or replaces the others in a last-writer-wins bucket. With `if_version`
        (of an Entry) or `if_absent`, it raises Conflict if another client has written since, and the result also has
        the new `version`. In place of `ttl`, the `expires_at_ms` of an Entry keeps the key's expiry. `index` has the value's
        terms for find(), such as {"email": address}."""
        if expires_at_ms is not None:
            if ttl is not None:
                raise ValueError("give ttl or expires_at_ms, not both")
            if isinstance(expires_at_ms, bool) or not isinstance(expires_at_ms, int):
                raise TypeError(f"expires_at_ms must be an int, not {type(expires_at_ms).__name__}")
        headers = _metadata.to_headers(content_type, metadata)
        where = target(key_path(bucket, key, sort), w=w, pw=pw, sloppy=sloppy, ttl=None if ttl is None else f"{milliseconds(ttl)}ms",
                       metadata=True if headers else None)
        if terms := term_parameters(index):
            where += terms if "?" in where else "?" + terms[1:]
        return await self._write("PUT", where, to_bytes(value), context, if_version, if_absent, expires_at_ms, headers)

    async def delete(self, bucket: str, key: Data, *, context: str | None = None, if_version: str | None = None,
                     sort: Data | None = None,
                     w: Quorum | None = None, pw: Quorum | None = None, sloppy: bool | None = None) -> Written | None:
        """Deletes the values that `context` has seen, or without a context all values. The key's rows stay."""
        return await self._write("DELETE", target(key_path(bucket, key, sort), w=w, pw=pw, sloppy=sloppy), b"", context, if_version, False)

    async def update(self, bucket: str, key: Data, merge: Merge, *, ttl: float | None = None, keep_expiry: bool = True,
                     attempts: int = ATTEMPTS, on_no_primary: Callable[[], object] | None = None,
                     sort: Data | None = None, index: Terms | Callable[[bytes], Terms] | None = None,
                     r: Quorum | None = None, pr: Quorum | None = None, w: Quorum | None = None, pw: Quorum | None = None,
                     sloppy: bool | None = None) -> Written | None:
        """Reads a key, passes all its values to `merge`, and writes the result. DELETE deletes the key.

        None is a TypeError, because a function that lacks its `return` gives None. A Redis collection is refused. The key keeps
        the expiry that was read, unless `ttl` gives another or `keep_expiry` is False. A result that equals a sibling keeps that
        one's content type and metadata, and any other gets those of the Entry. Likewise it keeps that one's terms, or those of all
        siblings, unless `index` gives others or computes them from the result. A client's updates of one key run in turn.

        A concurrent write is not lost. In an eventually consistent bucket it becomes a sibling. In a linearizable bucket the
        update starts again, so `merge` can run several times; Conflict is raised after `attempts` or the client's timeout.

        If no primary replica can be reached, a bucket with siblings gives `merge` what the fallback nodes know, which may be
        nothing, and the result becomes a sibling. `on_no_primary` is called before that, and may raise to prevent it."""
        path, for_update = key_path(bucket, key, sort), {"X-Eddy-For-Update": "true" if w is None else f"w={w}"}
        async with self._cluster.updates.take(path):
            for pause in self._cluster.pauses(attempts):
                await self._cluster.pause(pause)
                entry, is_blind = await self._read(path, for_update, r, pr, sloppy)
                merged = await _merge(entry, merge, on_no_primary)
                try:
                    if not isinstance(merged, Deletion):
                        described = _description_of(merged, entry)
                        terms = _terms_of(described) if index is None else index(merged) if callable(index) else index
                        return await self.put(bucket, key, merged, context=entry.context, ttl=ttl, sort=sort, index=terms,
                                              expires_at_ms=entry.expires_at_ms if keep_expiry and ttl is None else None,
                                              content_type=described.content_type, metadata=described.metadata, w=w, pw=pw, sloppy=sloppy)
                    if is_blind:
                        raise EddyError("unavailable", "nothing deleted: too few of the key's primary replicas answered to know what it "
                                        "holds; start them, or try again")
                    # A delete without a context would remove values that were written after the read.
                    if not entry.context:
                        return None
                    return await self.delete(bucket, key, context=entry.context, sort=sort, w=w, pw=pw, sloppy=sloppy)
                except EddyError as error:
                    # At the limit of siblings, a write succeeds only if it has read some of them.
                    if not isinstance(error, Conflict) and not (error.code == "too-large" and "siblings" in str(error)):
                        raise
                    refusal = error
            raise refusal

    async def batch(self, bucket: str, operations: Iterable[_batch.Operation], *, concurrency: int = CONCURRENCY) -> list[Any]:
        """Runs gets, puts and deletes together, not atomically, and returns their results in order. Raises BatchError if any fails.

        An operation has the method's name and arguments: {"op": "put", "key": "ann", "sort": "7", "value": "hi"}. `concurrency`
        limits the operations that need requests of their own: those that are retried, and all while a node is of version 0.6."""
        if concurrency < 1:
            raise ValueError("concurrency must be at least 1")
        listed = list(operations)
        _batch.check(listed)
        is_batched = listed and not bucket.startswith("table:") and await self._cluster.is_upgraded()
        results = await _batch.run(self._send, bucket, listed) if is_batched else [NotImplemented] * len(listed)
        await self._run_singly(bucket, listed, results, concurrency)
        if any(isinstance(result, EddyError) for result in results):
            raise BatchError(results)
        return results

    async def get_many(self, bucket: str, keys: Iterable[Data], *, concurrency: int = CONCURRENCY,
                       r: Quorum | None = None, pr: Quorum | None = None, sloppy: bool | None = None) -> list[Entry]:
        """A batch that reads keys."""
        shared = _given(op="get", r=r, pr=pr, sloppy=sloppy)
        return await self.batch(bucket, [{"key": key, **shared} for key in _key_list(keys)], concurrency=concurrency)

    async def put_many(self, bucket: str, values: Mapping[Key, Data], *, contexts: Mapping[Key, str | None] | None = None,
                       ttl: float | None = None, concurrency: int = CONCURRENCY,
                       w: Quorum | None = None, pw: Quorum | None = None, sloppy: bool | None = None) -> list[Written | None]:
        """A batch that writes keys."""
        known, shared = _by_bytes(contexts), _given(op="put", ttl=ttl, w=w, pw=pw, sloppy=sloppy)
        puts = [{"key": key, "value": value, "context": known.get(to_bytes(key)) if known else None, **shared}
                for key, value in values.items()]
        return await self.batch(bucket, puts, concurrency=concurrency)

    async def delete_many(self, bucket: str, keys: Iterable[Key], *, contexts: Mapping[Key, str | None] | None = None,
                          concurrency: int = CONCURRENCY,
                          w: Quorum | None = None, pw: Quorum | None = None, sloppy: bool | None = None) -> list[Written | None]:
        """A batch that deletes keys."""
        known, shared = _by_bytes(contexts), _given(op="delete", w=w, pw=pw, sloppy=sloppy)
        deletes = [{"key": key, "context": known.get(to_bytes(key)), **shared} for key in _key_list(keys)]
        return await self.batch(bucket, deletes, concurrency=concurrency)

    async def _read(self, path: str, headers: dict[str, str], r: Quorum | None, pr: Quorum | None,
                    sloppy: bool | None) -> tuple[Entry, bool]:
        """Also returns whether the read was blind: answered only because `headers` say that an update follows."""
        for pause in self._cluster.pauses():
            await self._cluster.pause(pause)
            response = await self._send(Request("GET", target(path, r=r, pr=pr, sloppy=sloppy), {**headers, **_frames.ACCEPT}))
            if response.status == 200 and not _frames.is_framed(response):
                entry: Entry | None = entry_from_value(response)
            elif response.status == 404:
                entry = Entry((), response.headers.get("x-eddy-context"), None)
            elif response.status in (200, 409):
                shown, frames = _frames.decode(response)
                for sibling in shown["siblings"]:
                    if "value_frame" not in sibling and "value" not in sibling and "value_base64" not in sibling:
                        await self._fetch_value(sibling, target(path, r=r, pr=pr, sloppy=sloppy, dot=sibling["dot"]), headers)
                entry = entry_from_json(shown, frames)
            else:
                raise error_of(response)
            if entry:
                if NO_PRIMARY in response.headers:
                    entry = dataclasses.replace(entry, no_primary=True)
                return entry, "x-eddy-blind" in response.headers
        raise EddyError("busy", "the key's siblings kept changing while they were read: try again")

    async def _send(self, request: Request) -> Response:
        return await self._cluster.send(request)

    async def _fetch_value(self, sibling: dict[str, Any], where: str, headers: dict[str, str]) -> None:
        """Adds the value of a sibling that was too large to be listed, unless it has been replaced meanwhile."""
        response = await self._send(Request("GET", where, headers))
        if response.status == 200:
            sibling["value_base64"] = base64.b64encode(response.body)
        elif response.status != 404:
            raise error_of(response)

    async def _write(self, method: str, where: str, body: bytes, context: str | None, if_version: str | None,
                     if_absent: bool, expires_at_ms: int | None = None, metadata: Mapping[str, str] | None = None) -> Written | None:
        headers = dict(metadata or {})
        if expires_at_ms is not None:
            headers["X-Eddy-Expires-At-Ms"] = str(expires_at_ms)
        is_conditional = if_absent or if_version is not None
        # A linearizable bucket refuses an empty context, which would otherwise turn into a write without a condition.
        if context or (context is not None and not is_conditional):
            headers["X-Eddy-Context"] = context
        if if_version is not None:
            headers["If-Match"] = f'"{if_version}"'
        if if_absent:
            headers["If-None-Match"] = "*"
        response = await self._send(Request(method, where, headers, body, writes=True, once=is_conditional))
        if response.status in (200, 204):
            written = Written(response.headers.get("x-eddy-context", ""))
            written.version = version_of(response)
            return written if written or is_conditional else None
        if response.status == 412:
            raise Conflict("the key is not as the condition requires: read it again", version_of(response))
        raise error_of(response)

    async def _run_singly(self, bucket: str, operations: Sequence[_batch.Operation], results: list[Any], concurrency: int) -> None:
        """Fills in the results that are NotImplemented. It tries every key while any node responds. Once a key has used up its
        timeout, the others go to each node only once."""
        places = [place for place, result in enumerate(results) if result is NotImplemented]
        for place in places:
            results[place] = EddyError("skipped", "not tried, because no node responded")
        waiting = iter(places)
        keys, is_over = self, False

        async def work() -> None:
            nonlocal keys, is_over
            while not is_over and (place := next(waiting, None)) is not None:
                began, arguments = time.monotonic(), dict(operations[place])
                try:
                    results[place] = await getattr(keys, arguments.pop("op"))(bucket, **arguments)
                except EddyError as error:
                    results[place] = error
                    if error.code in WORTH_RETRYING:
                        is_over |= self._cluster.heard_at < began
                        keys = _OneRound(self)
                except BaseException:
                    is_over = True
                    raise

        if places:
            await self._cluster.runtime.run_workers(work, min(concurrency, len(places)))


class _OneRound(AsyncKeys):
    def __init__(self, keys: AsyncKeys):
        super().__init__(keys._cluster)
        self._keys = keys

    async def _send(self, request: Request) -> Response:
        return await self._keys._send(dataclasses.replace(request, one_round=True))


async def _merge(entry: Entry, merge: Merge, on_no_primary: Callable[[], object] | None) -> bytes | Deletion:
    if entry.type != "string":
        raise EddyError("invalid-argument", f"nothing written: the key is a {entry.type}, which update would turn into a string; change it "
                        "with command()")
    if entry.no_primary and on_no_primary:
        await resolved(on_no_primary())
    merged: Data | Deletion | None = await resolved(merge(entry.values))
    if merged is None:
        raise TypeError(f"nothing written: the merge function {getattr(merge, '__qualname__', merge)} returned None; return the new "
                        "value, or eddy_client.DELETE to delete the key")
    return merged if isinstance(merged, Deletion) else to_bytes(merged)


def _description_of(value: bytes, entry: Entry) -> Sibling | Entry:
    """Has the content type and the metadata for the result of a merge."""
    return next((sibling for sibling in reversed(entry.siblings) if sibling.value == value), entry)


def _terms_of(described: Sibling | Entry) -> Terms:
    terms: dict[str, list[str]] = {}
    for sibling in described.siblings if isinstance(described, Entry) else [described]:
        for name, own in sibling.index.items():
            terms.setdefault(name, []).extend(own)
    return terms


def _by_bytes(contexts: Mapping[Key, str | None] | None) -> dict[bytes, str | None]:
    """A text and its bytes name the same key, and a write that misses its context would replace values unseen."""
    return {to_bytes(key): context for key, context in (contexts or {}).items()}


def _given(**arguments: Any) -> dict[str, Any]:
    return {name: value for name, value in arguments.items() if value is not None}


def _key_list(keys: Iterable[T]) -> list[T]:
    if isinstance(keys, (str, bytes)):
        raise TypeError("give a list of keys, not one key")
    return list(keys)


def key_path(bucket: str, key: Data, sort: Data | None) -> str:
    # Without a key, the path would list the bucket.
    if not key:
        raise EddyError("invalid-argument", "a key cannot be empty")
    if to_bytes(bucket).startswith(b"table:") and b"/" in to_bytes(key):
        raise EddyError("invalid-argument", "this client cannot name the sort key of a table: use an AWS SDK")
    return f"/kv/{quote(bucket)}/{quote(key)}" + ("" if sort is None else f"?sort={quote(sort)}")
