"""The state of a key, as a read or a change feed shows it, and the result of a write."""

from __future__ import annotations

import base64
import dataclasses
import json
from collections.abc import Mapping, Sequence
from typing import Any

from . import _metadata
from ._connection import Response
from ._errors import EddyError


@dataclasses.dataclass(frozen=True)
class Sibling:
    """One of a key's values, with all that was written with it."""

    value: bytes
    written_ms: int | None = dataclasses.field(default=None, compare=False)  # in Unix milliseconds, where the node tells it
    expires_at_ms: int | None = None  # None: never
    content_type: str | None = None
    metadata: Mapping[str, str] = dataclasses.field(default_factory=dict, hash=False)  # names are in lower case
    index: Mapping[str, Sequence[str]] = dataclasses.field(default_factory=dict, hash=False)  # its terms, by index


@dataclasses.dataclass(frozen=True)
class Entry:
    """The state of a key."""

    values: tuple[bytes, ...]  # distinct, oldest first; empty if the key does not exist
    context: str | None  # for the write that replaces these values
    version: str | None  # for a conditional write
    type: str = "string"  # or that of a Redis collection, such as "hash", whose value is JSON
    expires_at_ms: int | None = None  # when the last of the values expires, in Unix milliseconds; None: never
    no_primary: bool = False  # only fallback nodes answered, so the key may hold other values too
    # Those of the last of the siblings that has any.
    content_type: str | None = None
    metadata: Mapping[str, str] = dataclasses.field(default_factory=dict, hash=False)
    siblings: tuple[Sibling, ...] = ()  # oldest first

    @property
    def value(self) -> bytes | None:
        """The only value, or None if the key does not exist. Raises an EddyError with the code "siblings" if there are several."""
        if len(self.values) > 1:
            raise EddyError("siblings", f"there are {len(self.values)} values, written at the same time: merge `values`, and write the "
                            "result with `context`, as Client.update does")
        return self.values[0] if self.values else None


@dataclasses.dataclass(frozen=True)
class Row(Entry):
    """A row of a range, or a key that a look-up has found."""

    key: bytes = b""
    sort: bytes | None = None  # None for a plain key
    term: str | None = None  # by which it was found


class Page(list[Row]):
    """A list of rows or keys."""

    next: bytes | None = None  # pass it as `after` to continue; None at the end
    is_degraded = False  # fewer primary replicas than the read quorum answered, so recent writes may be missing


class Written(str):
    """The context for the next write. After a conditional put, `version` is the key's new version."""

    version: str | None = None


def bytes_in(fields: Mapping[str, Any], name: str) -> bytes | None:
    """A field that the node sends as text, or in Base64 if it is binary."""
    if name + "_base64" in fields:
        return base64.b64decode(fields[name + "_base64"])
    return str(fields[name]).encode() if name in fields else None


def version_of(response: Response) -> str | None:
    # A proxy that compresses the value marks the tag as weak.
    return response.headers.get("etag", "").removeprefix("W/").strip('"') or None


def entry_from_value(response: Response) -> Entry:
    headers = response.headers
    written_ms, expires_at_ms = (int(headers[name]) if name in headers else None for name in ("x-eddy-written-ms", "x-eddy-expires-at-ms"))
    sibling = Sibling(response.body, written_ms, expires_at_ms, **_metadata.from_headers(headers))
    return _entry_of([sibling], headers.get("x-eddy-context"), version_of(response), headers.get("x-eddy-type") or "string")


def entry_from_json(shown: Mapping[str, Any], frames: Sequence[bytes] = ()) -> Entry | None:
    """None if the node left out the values because of their size."""
    siblings: list[Sibling] = []
    kind, listed = "string", shown["siblings"]
    for each in listed if len(listed) < 2 else sorted(listed, key=lambda each: (each["written_ms"], each["dot"])):
        if "value_frame" in each:
            value: bytes | None = frames[each["value_frame"]]
        elif "type" in each:
            kind, value = each["type"], json.dumps(each["value"], ensure_ascii=False, separators=(",", ":")).encode() + b"\n"
        else:
            value = bytes_in(each, "value")
        if value is None:
            return None
        siblings.append(Sibling(value, each["written_ms"], each.get("expires_at_ms"), each.get("content_type"), each.get("metadata", {}),
                                each.get("index", {})))
    return _entry_of(siblings, shown["context"] or None, shown.get("version"), kind, shown.get("no_primary", False))


def answer_from_json(answer: Any) -> Any:
    """What a command answers, with bytes for its strings."""
    if isinstance(answer, list):
        return [answer_from_json(item) for item in answer]
    if isinstance(answer, dict):
        return base64.b64decode(answer["base64"])
    return answer.encode() if isinstance(answer, str) else answer


def _entry_of(siblings: Sequence[Sibling], context: str | None, version: str | None, kind: str, no_primary: bool = False) -> Entry:
    if len(siblings) == 1:
        only = siblings[0]
        return Entry((only.value,), context, version, kind, only.expires_at_ms, no_primary, only.content_type, only.metadata, (only,))
    # A write that was retried may be stored twice.
    values = tuple(reversed(dict.fromkeys(sibling.value for sibling in reversed(siblings))))
    expiries = [sibling.expires_at_ms for sibling in siblings if sibling.expires_at_ms is not None]
    expires_at_ms = max(expiries, default=None) if len(expiries) == len(siblings) else None
    described = next((sibling for sibling in reversed(siblings) if sibling.content_type or sibling.metadata), Sibling(b""))
    return Entry(values, context, version, kind, expires_at_ms, no_primary, described.content_type, described.metadata, tuple(siblings))
