"""Lets the quorums "one", "quorum" and "all" work through a node of version 0.5, which takes only numbers."""

from __future__ import annotations

import dataclasses
import re

from ._cluster import Cluster, Request
from ._connection import Response

_NAMED = re.compile(r"(?<=[?&])(r|w|pr|pw)=(one|quorum|all)(?=&|$)")
# No bucket has so many replicas, nor half as many.
_TOO_MANY = 200


def _with_numbers(request: Request, replicas: int) -> Request:
    sizes = {"one": 1, "quorum": replicas // 2 + 1, "all": replicas}
    return dataclasses.replace(request, target=_NAMED.sub(lambda found: f"{found[1]}={sizes[found[2]]}", request.target))


async def send(cluster: Cluster, request: Request) -> Response:
    """Such a node refuses a number that is too large without doing anything, and its error names the bucket's n."""
    response = await cluster.send(request)
    if response.status != 400 or b"expected a number of replicas" not in response.body or not _NAMED.search(request.target):
        return response
    response = await cluster.send(_with_numbers(request, _TOO_MANY))
    replicas = re.search(rb"can never be met with n = (\d+)", response.body) if response.status == 400 else None
    return await cluster.send(_with_numbers(request, int(replicas[1]))) if replicas else response
