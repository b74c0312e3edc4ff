"""Sends operations on many keys through POST /batch. Each operation has the name and the arguments of a method of the client."""

from __future__ import annotations

import base64
from collections.abc import Awaitable, Callable, Iterator, Mapping, Sequence
from typing import Any

from . import _frames
from ._cluster import WORTH_RETRYING
from ._connection import Response
from ._entry import Written, entry_from_json
from ._errors import Conflict, EddyError, UnknownOutcome, error_from_json
from ._replies import error_of
from ._request import Request, milliseconds, to_bytes

Operation = Mapping[str, Any]

_OPERATIONS_MAX = 1000
_BYTES_MAX = 768 * 1024  # of a request with several operations; nginx refuses 1 MiB by default
_OPERATION_BYTES = 256
_COMMON = {"op", "key", "sort", "sloppy"}
_ARGUMENTS = {"get": _COMMON | {"r", "pr"},
              "delete": _COMMON | {"context", "if_version", "w", "pw"},
              "put": _COMMON | {"value", "context", "ttl", "expires_at_ms", "if_version", "if_absent", "content_type", "metadata", "index",
                                "w", "pw"}}


def check(operations: Sequence[Operation]) -> None:
    """Finds a program's mistakes before anything is written."""
    for operation in operations:
        known = _ARGUMENTS.get(operation.get("op", ""))
        if known is None or "key" not in operation or (operation["op"] == "put" and "value" not in operation):
            raise TypeError('an operation is a dict with "op" (get, put or delete) and "key", and a put has a "value"')
        if not known.issuperset(operation):
            raise TypeError(f"a {operation['op']} does not take {', '.join(operation.keys() - known)}")
        for name in ("key", "value"):
            if not isinstance(operation.get(name, ""), (str, bytes)):
                to_bytes(operation[name])
        if operation.get("ttl") is not None:
            milliseconds(operation["ttl"])


async def run(send: Callable[[Request], Awaitable[Response]], bucket: str, operations: Sequence[Operation]) -> list[Any]:
    """A result or an EddyError for each operation. NotImplemented stands for one that is not done, and is worth a request of its own."""
    results: list[Any] = []
    for members, frames in _requests(operations):
        is_conditional = any("if_match" in each or "if_none_match" in each for each in members)
        body = _frames.encode({"bucket": bucket, "operations": members}, frames)
        try:
            response = await send(Request("POST", "/batch", {"Content-Type": _frames.TYPE, **_frames.ACCEPT}, body,
                                          writes=any(each["op"] != "get" for each in members), once=is_conditional))
            if response.status != 200:
                raise error_of(response)
        except EddyError as error:
            results += [error] * len(members)
            if error.code in WORTH_RETRYING:
                return results + [EddyError("skipped", "not tried, because no node responded")] * (len(operations) - len(results))
            continue
        document, frames = _frames.decode(response)
        results += [_result(each, result, frames) for each, result in zip(members, document["results"])]
    return results


def _requests(operations: Sequence[Operation]) -> Iterator[tuple[list[dict[str, Any]], list[bytes]]]:
    members: list[dict[str, Any]] = []
    frames: list[bytes] = []
    names: set[tuple[Any, Any]] = set()
    size = 0
    for operation in operations:
        member, value = _member(operation), to_bytes(operation["value"]) if "value" in operation else None
        name = (member.get("key") or member.get("key_base64"), member.get("sort") or member.get("sort_base64"))
        more = _OPERATION_BYTES + len(value or b"") + len(name[0] or "") + len(member.get("context", ""))
        # A node refuses a key that is in one batch twice.
        if members and (len(members) == _OPERATIONS_MAX or size + more > _BYTES_MAX or name in names):
            yield members, frames
            members, frames, names, size = [], [], set(), 0
        if value is not None:
            member["value_frame"] = len(frames)
            frames.append(value)
        members.append(member)
        names.add(name)
        size += more
    if members:
        yield members, frames


def _member(operation: Operation) -> dict[str, Any]:
    member = {name: given for name, given in operation.items() if given is not None and name != "value"}
    for name in ("key", "sort"):
        if not isinstance(member.get(name, ""), str):
            data = to_bytes(member.pop(name))
            try:
                member[name] = data.decode()
            except UnicodeDecodeError:
                member[name + "_base64"] = base64.b64encode(data).decode()
    if "ttl" in member:
        member["ttl_ms"] = milliseconds(member.pop("ttl"))
    if "if_version" in member:
        member["if_match"] = member.pop("if_version")
    if member.pop("if_absent", False):
        member["if_none_match"] = "*"
    return member


def _result(member: Mapping[str, Any], result: Mapping[str, Any], frames: Sequence[bytes]) -> Any:
    if result["status"] == 412:
        return Conflict("the key is not as the condition requires: read it again", result.get("version"))
    if "error" in result:
        error = error_from_json(result)
        return NotImplemented if error.code in WORTH_RETRYING and not isinstance(error, UnknownOutcome) else error
    if member["op"] == "get":
        return entry_from_json(result, frames) or NotImplemented
    written = Written(result.get("context", ""))
    written.version = result.get("version")
    return written if written or "if_match" in member or "if_none_match" in member else None
