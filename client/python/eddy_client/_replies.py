"""Tells a node's response from that of a proxy, which says nothing about a key or about the outcome of a write."""

from __future__ import annotations

import json

from ._connection import Response
from ._errors import EddyError, error_from_json


def error_of(response: Response) -> EddyError:
    try:
        return error_from_json(json.loads(response.body))
    except (ValueError, KeyError, TypeError):
        return EddyError(f"http-{response.status}", response.body.decode("utf-8", "replace").strip())


def is_from_node(response: Response, is_upgraded: bool) -> bool:
    """Until the cluster `is_upgraded`, it may have nodes of version 0.6, whose responses are known only by their form."""
    if "x-eddy-reply" in response.headers:
        return True
    if is_upgraded:
        return False
    if response.status in (204, 421, 426) or any(name.startswith("x-eddy-") for name in response.headers):
        return True
    if response.headers.get("content-type") == "text/event-stream" or response.body.startswith(b"too many clients"):
        return True
    try:
        shown = json.loads(response.body)
        return any(name in shown for name in ("keys", "committed", "position")) or shown["error"].keys() >= {"code", "text"}
    except (ValueError, KeyError, TypeError, AttributeError):
        return False
