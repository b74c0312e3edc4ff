"""The operations on keys, which clients and sessions share."""

from __future__ import annotations

import base64
import dataclasses
import enum
import inspect
import json
import math
import numbers
import time
import warnings
from typing import Any, Awaitable, Callable, Iterable, Literal, Mapping, Sequence, Tuple, TypeVar, Union, cast

from . import _metadata
from ._cluster import NO_PRIMARY, Cluster, Data, Request, error_of, quote, target, to_bytes
from ._connection import Response
from ._errors import BatchError, Conflict, EddyError


class Deletion(enum.Enum):
    DELETE = enum.auto()


DELETE = Deletion.DELETE  # what a merge function returns to delete the key

T = TypeVar("T")
Key = TypeVar("Key", bound=Data)
Merge = Callable[[Tuple[bytes, ...]], Union[Data, Deletion, None, Awaitable[Union[Data, Deletion, None]]]]
Quorum = Union[int, Literal["one", "quorum", "all"]]

ATTEMPTS = 64
CONCURRENCY = 16
_TTL_MAX_SECONDS = 100 * 365 * 24 * 3600


@dataclasses.dataclass(frozen=True)
class Entry:
    """The state of a key."""

    values: tuple[bytes, ...]  # distinct, oldest first; empty if the key does not exist
    context: str | None  # for the write that replaces these values
    version: str | None  # for a conditional write
    type: str = "string"  # or that of a Redis collection, such as "hash", whose value is JSON
    expires_at_ms: int | None = None  # when the last of the values expires, in Unix milliseconds; None: never
    no_primary: bool = False  # only fallback nodes answered, so the key may hold other values too
    # In a bucket with the property `metadata`: those of the last of the values that has any. Names are in lower case.
    content_type: str | None = None
    metadata: Mapping[str, str] = dataclasses.field(default_factory=dict, hash=False)

    @property
    def value(self) -> bytes | None:
        """The only value, or None if the key does not exist. Raises an EddyError with the code "siblings" if there are several."""
        if len(self.values) > 1:
            raise EddyError("siblings", f"there are {len(self.values)} values, written at the same time: merge `values`, and write the "
                            "result with `context`, as Client.update does")
        return self.values[0] if self.values else None


def bytes_in(fields: Mapping[str, Any], name: str) -> bytes | None:
    """A field that the node sends as text, or in Base64 if it is binary."""
    if name + "_base64" in fields:
        return base64.b64decode(fields[name + "_base64"])
    return str(fields[name]).encode() if name in fields else None


def entry_from_json(shown: Mapping[str, Any]) -> Entry | None:
    """None if the node left out the values because of their size."""
    siblings = sorted(shown["siblings"], key=lambda sibling: (sibling["written_ms"], sibling["dot"]))
    context, version = shown["context"] or None, shown.get("version")
    expiries = [sibling.get("expires_at_ms") for sibling in siblings]
    expires_at_ms = None if None in expiries else max(expiries, default=None)
    if siblings and "type" in siblings[0]:
        collection = json.dumps(siblings[0]["value"], ensure_ascii=False, separators=(",", ":"))
        return Entry((collection.encode() + b"\n",), context, version, siblings[0]["type"], expires_at_ms)
    values = [value for sibling in siblings if (value := bytes_in(sibling, "value")) is not None]
    if len(values) < len(siblings):
        return None
    # A write that was retried may be stored twice.
    return Entry(tuple(reversed(dict.fromkeys(reversed(values)))), context, version, expires_at_ms=expires_at_ms,
                 **_metadata.from_siblings(siblings))


def milliseconds(seconds: float) -> int:
    if isinstance(seconds, bool) or not isinstance(seconds, numbers.Number):
        raise TypeError(f"ttl must be a number of seconds, not {type(seconds).__name__}")
    if not 0 < seconds < math.inf:
        raise ValueError("ttl must be positive and finite; pass None for no expiry")
    return max(1, round(seconds * 1000))


async def resolved(result: T | Awaitable[T]) -> T:
    return cast(T, await result if inspect.isawaitable(result) else result)


class AsyncKeys:
    """`r`, `pr`, `w`, `pw` and `sloppy` override the bucket's quorums for one operation. Linearizable buckets refuse them.

    A quorum is a number of replicas, "one", "quorum" (a majority) or "all"."""

    def __init__(self, cluster: Cluster):
        self._cluster = cluster

    async def get(self, bucket: str, key: Data, *, r: Quorum | None = None, pr: Quorum | None = None, sloppy: bool | None = None) -> Entry:
        """Reads a key. The entry has no values if the key does not exist."""
        return (await self._read(_path(bucket, key), {}, r, pr, sloppy))[0]

    async def put(self, bucket: str, key: Data, value: Data, *, context: str | None = None, ttl: float | None = None,
                  expires_at_ms: int | None = None, if_version: str | None = None, if_absent: bool = False,
                  content_type: str | None = None, metadata: Mapping[str, str] | None = None,
                  w: Quorum | None = None, pw: Quorum | None = None, sloppy: bool | None = None) -> str | None:
        """Replaces the values that `context` has seen, and returns the context for the next write. `ttl` is in seconds.

        Without a context the value becomes a sibling, or replaces the others in a last-writer-wins bucket. With `if_version`
        (of an Entry) or `if_absent`, it raises Conflict if another client has written since. In place of `ttl`, the
        `expires_at_ms` of an Entry keeps the key's expiry. `content_type` and `metadata` need a bucket with the property
        `metadata`."""
        if expires_at_ms is not None:
            if ttl is not None:
                raise ValueError("give ttl or expires_at_ms, not both")
            if isinstance(expires_at_ms, bool) or not isinstance(expires_at_ms, int):
                raise TypeError(f"expires_at_ms must be an int, not {type(expires_at_ms).__name__}")
            # For a node of version 0.5, which ignores the exact time. It takes at most a hundred years.
            ttl = min(max(expires_at_ms / 1000 - time.time(), 0.001), _TTL_MAX_SECONDS)
        headers = _metadata.to_headers(content_type, metadata)
        where = target(_path(bucket, key), w=w, pw=pw, sloppy=sloppy, ttl=None if ttl is None else f"{milliseconds(ttl)}ms",
                       metadata=True if headers else None)
        return await self._write("PUT", where, to_bytes(value), context, if_version, if_absent, expires_at_ms, headers)

    async def delete(self, bucket: str, key: Data, *, context: str | None = None, if_version: str | None = None,
                     w: Quorum | None = None, pw: Quorum | None = None, sloppy: bool | None = None) -> str | None:
        """Deletes the values that `context` has seen, or without a context all values."""
        return await self._write("DELETE", target(_path(bucket, key), w=w, pw=pw, sloppy=sloppy), b"", context, if_version, False)

    async def update(self, bucket: str, key: Data, merge: Merge, *, ttl: float | None = None, keep_expiry: bool = True,
                     attempts: int = ATTEMPTS, on_no_primary: Callable[[], object] | None = None,
                     r: Quorum | None = None, pr: Quorum | None = None, w: Quorum | None = None, pw: Quorum | None = None,
                     sloppy: bool | None = None) -> str | None:
        """Reads a key, passes all its values to `merge`, and writes the result. DELETE deletes the key.

        None deletes it too, with a warning, because a function that lacks its `return` gives None. The key keeps the expiry that
        was read, unless `ttl` gives another or `keep_expiry` is False. It keeps its content type and metadata too.

        A concurrent write is not lost. In an eventually consistent bucket it becomes a sibling. In a linearizable bucket the
        update starts again, so `merge` can run several times; Conflict is raised after `attempts` or the client's timeout.

        If no primary replica can be reached, a bucket with siblings gives `merge` what the fallback nodes know, which may be
        nothing, and the result becomes a sibling. `on_no_primary` is called before that, and may raise to prevent it."""
        for pause in self._cluster.pauses(attempts):
            await self._cluster.pause(pause)
            entry, is_blind = await self._read(_path(bucket, key), {"X-Eddy-For-Update": "true" if w is None else f"w={w}"}, r, pr, sloppy)
            if entry.no_primary and on_no_primary:
                await resolved(on_no_primary())
            merged: Data | Deletion | None = await resolved(merge(entry.values))
            if merged is None and entry.values:
                warnings.warn(f"the merge function {getattr(merge, '__qualname__', merge)} returned None, which deletes the key: return "
                              "the new value, or eddy_client.DELETE if you mean to delete it", RuntimeWarning, stacklevel=2)
            expires_at_ms = entry.expires_at_ms if keep_expiry and ttl is None else None
            try:
                if merged is not None and not isinstance(merged, Deletion):
                    return await self.put(bucket, key, merged, context=entry.context, ttl=ttl, expires_at_ms=expires_at_ms,
                                          content_type=entry.content_type, metadata=entry.metadata, w=w, pw=pw, sloppy=sloppy)
                if is_blind:
                    raise EddyError("unavailable", "nothing deleted: too few of the key's primary replicas answered to know what it "
                                    "holds; start them, or try again")
                # A delete without a context would remove values that were written after the read.
                return entry.context and await self.delete(bucket, key, context=entry.context, w=w, pw=pw, sloppy=sloppy)
            except Conflict as error:
                conflict = error
        raise conflict

    async def get_many(self, bucket: str, keys: Iterable[Data], *, concurrency: int = CONCURRENCY,
                       r: Quorum | None = None, pr: Quorum | None = None, sloppy: bool | None = None) -> list[Entry]:
        """Reads keys concurrently, not atomically, and returns their entries in order. Raises BatchError if any read fails."""
        return await self._batch(_key_list(keys), concurrency, lambda key: self.get(bucket, key, r=r, pr=pr, sloppy=sloppy))

    async def put_many(self, bucket: str, values: Mapping[Key, Data], *, contexts: Mapping[Key, str | None] | None = None,
                       ttl: float | None = None, concurrency: int = CONCURRENCY,
                       w: Quorum | None = None, pw: Quorum | None = None, sloppy: bool | None = None) -> list[str | None]:
        """Writes keys concurrently, not atomically, and returns their contexts in order. Raises BatchError if any write fails."""
        known = contexts or {}
        return await self._batch([(key, to_bytes(value)) for key, value in values.items()], concurrency,
                                 lambda pair: self.put(bucket, *pair, context=known.get(pair[0]), ttl=ttl, w=w, pw=pw, sloppy=sloppy))

    async def delete_many(self, bucket: str, keys: Iterable[Key], *, contexts: Mapping[Key, str | None] | None = None,
                          concurrency: int = CONCURRENCY,
                          w: Quorum | None = None, pw: Quorum | None = None, sloppy: bool | None = None) -> list[str | None]:
        """Deletes keys concurrently, not atomically, and returns their contexts in order. Raises BatchError if any delete fails."""
        known = contexts or {}
        return await self._batch(_key_list(keys), concurrency,
                                 lambda key: self.delete(bucket, key, context=known.get(key), w=w, pw=pw, sloppy=sloppy))

    async def _read(self, path: str, headers: dict[str, str], r: Quorum | None, pr: Quorum | None,
                    sloppy: bool | None) -> tuple[Entry, bool]:
        """Also returns whether the read was blind: answered only because `headers` say that an update follows."""
        for pause in self._cluster.pauses():
            await self._cluster.pause(pause)
            response = await self._send(Request("GET", target(path, r=r, pr=pr, sloppy=sloppy), headers))
            context = response.headers.get("x-eddy-context")
            if response.status == 200:
                expiry = response.headers.get("x-eddy-expires-at-ms")
                entry: Entry | None = Entry((response.body,), context, _version_of(response),
                                            response.headers.get("x-eddy-type") or "string", int(expiry) if expiry else None,
                                            **_metadata.from_headers(response.headers))
            elif response.status == 404:
                entry = Entry((), context, None)
            elif response.status == 409:
                shown = json.loads(response.body)
                for sibling in shown["siblings"]:
                    if "value" not in sibling and "value_base64" not in sibling:
                        await self._fetch_value(sibling, target(path, r=r, pr=pr, sloppy=sloppy, dot=sibling["dot"]), headers)
                entry = entry_from_json(shown)
            else:
                raise error_of(response)
            if entry:
                return dataclasses.replace(entry, no_primary=NO_PRIMARY in response.headers), "x-eddy-blind" in response.headers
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
                     if_absent: bool, expires_at_ms: int | None = None, metadata: Mapping[str, str] | None = None) -> str | None:
        headers = dict(metadata or {})
        if expires_at_ms is not None:
            headers["X-Eddy-Expires-At-Ms"] = str(expires_at_ms)
        if context:
            headers["X-Eddy-Context"] = context
        if if_version is not None:
            headers["If-Match"] = f'"{if_version}"'
        if if_absent:
            headers["If-None-Match"] = "*"
        response = await self._send(Request(method, where, headers, body, writes=True, once=if_absent or if_version is not None))
        if response.status in (200, 204):
            return response.headers.get("x-eddy-context")
        if response.status == 412:
            raise Conflict("the key has changed since it was read: read it again", _version_of(response))
        raise error_of(response)

    async def _batch(self, items: Sequence[Any], concurrency: int, operation: Callable[[Any], Awaitable[T]]) -> list[T]:
        """Starts nothing after the first failure, because during an outage every further key would wait for its own timeout."""
        if concurrency < 1:
            raise ValueError("concurrency must be at least 1")
        results: list[Any] = [EddyError("skipped", "not tried, because another key of the batch had failed")] * len(items)
        indexes = iter(range(len(items)))
        failed = False

        async def work() -> None:
            nonlocal failed
            while not failed and (index := next(indexes, None)) is not None:
                try:
                    results[index] = await operation(items[index])
                except EddyError as error:
                    results[index], failed = error, True
                except BaseException:
                    failed = True
                    raise

        if items:
            await self._cluster.runtime.run_workers(work, min(concurrency, len(items)))
        if failed:
            raise BatchError(results)
        return results


def _key_list(keys: Iterable[T]) -> list[T]:
    if isinstance(keys, (str, bytes)):
        raise TypeError("give a list of keys, not one key")
    return list(keys)


def _path(bucket: str, key: Data) -> str:
    # Without a key, the path would list the bucket.
    if not key:
        raise EddyError("invalid-argument", "a key cannot be empty")
    return f"/kv/{quote(bucket)}/{quote(key)}"


def _version_of(response: Response) -> str | None:
    tag = response.headers.get("etag")
    return tag.strip('"') if tag else None
