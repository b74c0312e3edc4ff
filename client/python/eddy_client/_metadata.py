"""The content type and the metadata of a value, to and from HTTP headers."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

from ._errors import EddyError

_PREFIX = "x-eddy-meta-"


def is_header(name: str) -> bool:
    return name == "content-type" or name.startswith(_PREFIX)


def to_headers(content_type: str | None, metadata: Mapping[str, str] | None) -> dict[str, str]:
    headers = {_PREFIX + name.lower(): text for name, text in (metadata or {}).items()}
    if content_type:
        headers["content-type"] = content_type
    for name, text in headers.items():
        if not isinstance(text, str):
            raise TypeError(f"the content type and the values of metadata must be str, not {type(text).__name__}")
        if not re.fullmatch(r"[a-z0-9!#$%&'*+.^_`|~-]+", name) or re.search(r"[\x00-\x1f\x7f]", text):
            raise EddyError("invalid-argument", f"{name!r}: names in metadata have letters, digits and '-', and values have no "
                            "control characters")
    return headers


def from_headers(headers: Mapping[str, str]) -> dict[str, Any]:
    """The two fields of a Sibling."""
    texts = {name: text.encode("latin-1").decode(errors="replace") for name, text in headers.items() if is_header(name)}
    content_type = texts.pop("content-type", None)
    return {"content_type": content_type if "x-eddy-typed" in headers else None,
            "metadata": {name[len(_PREFIX):]: text for name, text in texts.items()}}
