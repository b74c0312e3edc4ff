"""A request, and how names appear in its target."""

from __future__ import annotations

import base64
import dataclasses
import json
import math
import numbers
import re
import urllib.parse
from collections.abc import Mapping, Sequence
from typing import Any, cast

Data = str | bytes
Terms = Mapping[str, str | Sequence[str]]  # by index

_KEY_TARGET = re.compile(r"(/(?:kv|rows)/[^/]*/)([^?]+)\??(.*)")
# Proxies resolve dot segments, merge slashes and refuse a zero byte in a path, even where these are percent-encoded.
_FRAGILE_KEY = re.compile(r"(^|%2F)\.{0,2}(%2F|$)|%00")


def to_bytes(data: Data) -> bytes:
    if isinstance(data, str):
        return data.encode()
    try:
        return bytes(memoryview(data))
    except TypeError:
        raise TypeError(f"expected str or bytes, not {type(data).__name__}: encode it first, such as with json.dumps") from None


def milliseconds(seconds: float) -> int:
    if isinstance(seconds, bool) or not isinstance(seconds, numbers.Number):
        raise TypeError(f"ttl must be a number of seconds, not {type(seconds).__name__}")
    if not 0 < seconds < math.inf:
        raise ValueError("ttl must be positive and finite; pass None for no expiry")
    return max(1, round(seconds * 1000))


def word_of(argument: Data | float) -> Any:
    """An argument of a command, for JSON."""
    if isinstance(argument, numbers.Number) and not isinstance(argument, bool):
        return str(argument)
    data = to_bytes(cast(Data, argument))
    try:
        return data.decode()
    except UnicodeDecodeError:
        return {"base64": base64.b64encode(data).decode()}


def term_parameters(index: Terms | None) -> str:
    """Each with a '&' before it."""
    pairs = [(name, term) for name, terms in (index or {}).items() for term in ([terms] if isinstance(terms, (str, bytes)) else terms)]
    return "".join(f"&index={quote(name)}:{quote(term)}" for name, term in pairs)


def quote(name: Data) -> str:
    return urllib.parse.quote(to_bytes(name), safe="")


def target(path: str, **parameters: Data | int | None) -> str:
    """The path with the parameters that are not None."""
    query = "&".join(f"{name}={quote(value if isinstance(value, (str, bytes)) else json.dumps(value))}"
                     for name, value in parameters.items() if value is not None)
    return f"{path}{'&' if '?' in path else '?'}{query}" if query else path


def with_fragile_key_in_query(where: str) -> str:
    """The same target in a form that no proxy changes. A node of version 0.6 refuses it."""
    found = _KEY_TARGET.fullmatch(where)
    if not found or not _FRAGILE_KEY.search(found[2]):
        return where
    return f"{found[1]}?key={found[2]}{'&' if found[3] else ''}{found[3]}"


@dataclasses.dataclass(frozen=True)
class Request:
    method: str
    target: str
    headers: Mapping[str, str] = dataclasses.field(default_factory=dict)
    body: bytes = b""
    writes: bool = False
    once: bool = False  # a write that may be sent again only to a cluster that recognises it
    streams: bool = False  # the caller reads the body of a 200 from the connection
    probes: bool = False  # a proxy's response will do
    one_round: bool = False  # each node is tried once
