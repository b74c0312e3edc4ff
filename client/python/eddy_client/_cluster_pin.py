"""Keeps all connections of a client in one cluster: that of the first node that answers, as in libeddy (client/cluster_pin.h).

Threads share the pin without a lock, because of forks."""

from __future__ import annotations

from typing import Mapping, Sequence

PATH = "/livez"


class ClusterPin:
    def __init__(self, addresses: Sequence[str]):
        self._pinned: dict[str, str] = {}  # setdefault is atomic, so only one answer is the first
        self._seen_at: dict[str, str | None] = dict.fromkeys(addresses)

    def admits(self, address: str, headers: Mapping[str, str]) -> bool:
        """`headers` are those of PATH. Nodes before 0.5 tell nothing, and a node that has not joined yet tells only the name."""
        name, cluster_id = headers.get("x-eddy-cluster-base64"), headers.get("x-eddy-cluster-id")
        if name is not None and self._pinned.setdefault("name", name) != name:
            self._seen_at[address] = None
            return False
        self._seen_at[address] = cluster_id
        if cluster_id is None:
            return True
        # The cluster has been rebuilt under its name.
        if set(self._seen_at.values()) == {cluster_id}:
            self._pinned["id"] = cluster_id
        return self._pinned.setdefault("id", cluster_id) == cluster_id
