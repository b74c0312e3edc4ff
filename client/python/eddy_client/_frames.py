"""A JSON document whose values travel outside it, so that nobody encodes them: frames with a length before each, the document last."""

from __future__ import annotations

import json
from collections.abc import Sequence
from typing import Any

from ._connection import Response

TYPE = "application/x-eddy-frames"
ACCEPT = {"Accept": TYPE}


def encode(document: Any, frames: Sequence[bytes]) -> bytes:
    parts = []
    for frame in (*frames, json.dumps(document, separators=(",", ":")).encode()):
        parts += [len(frame).to_bytes(4, "big"), frame]
    return b"".join(parts)


def is_framed(response: Response) -> bool:
    # A stored value may have this content type too.
    return response.headers.get("content-type") == TYPE and "x-eddy-typed" not in response.headers


def decode(response: Response) -> tuple[Any, list[bytes]]:
    """The document and its frames. It also takes plain JSON."""
    body, frames, end = response.body, [], 0
    if not is_framed(response):
        return json.loads(body), []
    while end < len(body):
        begin = end + 4
        end = begin + int.from_bytes(body[begin - 4:begin], "big")
        frames.append(body[begin:end])
    return json.loads(frames.pop()), frames
