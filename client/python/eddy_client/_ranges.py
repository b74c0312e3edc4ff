"""Reads a range of rows or of an index, through as many of the node's pages as it takes."""

from __future__ import annotations

import json
from typing import Any

from . import _frames
from ._cluster import Cluster
from ._entry import Page, Row, bytes_in, entry_from_json
from ._keys import AsyncKeys
from ._replies import error_of
from ._request import Data, Request, target, to_bytes

_PAGE_MAX = 1000


async def read(cluster: Cluster, bucket: str, key: Data, path: str, after: Data | None, limit: int | None, quorums: dict[str, Any]) -> Page:
    """`key`: whose rows these are; empty for an index."""
    if limit is not None and limit < 1:
        raise ValueError("limit must be at least 1; pass None for the whole range")
    page = Page()
    while True:
        wanted = _PAGE_MAX if limit is None else min(_PAGE_MAX, limit - len(page))
        response = await cluster.send(Request("GET", target(path, after=after, limit=wanted, **quorums), _frames.ACCEPT))
        if response.status != 200:
            raise error_of(response)
        shown, frames = _frames.decode(response)
        for found in shown["rows" if key else "keys"]:
            name, sort = to_bytes(key) or bytes_in(found, "key") or b"", bytes_in(found, "sort")
            entry = entry_from_json(found, frames) or await AsyncKeys(cluster).get(bucket, name, sort=sort, **quorums)
            if entry.values:
                page.append(Row(**vars(entry), key=name, sort=sort, term=found.get("term")))
        page.is_degraded |= shown["answered"] < shown["needed"]
        after = page.next = bytes_in(shown, "next")
        if after is None or len(page) == limit:
            return page


async def delete(cluster: Cluster, path: str) -> int:
    deleted, after = 0, None
    while True:
        response = await cluster.send(Request("DELETE", target(path, after=after), writes=True))
        if response.status != 200:
            raise error_of(response)
        shown = json.loads(response.body)
        deleted += shown["deleted"]
        if (after := bytes_in(shown, "next")) is None:
            return deleted
