"""Keeps all connections of a client in one cluster: that of the first node that answers, as in libeddy (client/cluster_pin.h).

Threads share the pin without a lock, because of forks."""

from __future__ import annotations

from collections.abc import Hashable, Mapping, Sequence

PATH = "/livez"


class ClusterPin:
    def __init__(self, addresses: Sequence[str]):
        self.is_upgraded = False  # no node is of version 0.6, so the cluster recognises a repeated write by its id
        self._pinned: dict[str, str] = {}  # setdefault is atomic, so only one answer is the first
        # The cluster's id at each host of each address.
        self._seen_at: dict[str, dict[Hashable, str | None]] = {address: {None: None} for address in addresses}

    def expect(self, address: str, hosts: Sequence[Hashable]) -> None:
        self._seen_at[address] = {host: self._seen_at[address].get(host) for host in hosts}

    def admits(self, address: str, host: Hashable, headers: Mapping[str, str]) -> bool:
        """`headers` are those of PATH. A node that has not joined yet tells only the name."""
        name, cluster_id = headers.get("x-eddy-cluster-base64"), headers.get("x-eddy-cluster-id")
        has_other_name = name is not None and self._pinned.setdefault("name", name) != name
        self._seen_at[address] = {**self._seen_at[address], host: None if has_other_name else cluster_id}
        if has_other_name or cluster_id is None:
            return not has_other_name
        # The cluster has been rebuilt under its name.
        if all(seen == cluster_id for hosts in self._seen_at.values() for seen in hosts.values()):
            self._pinned["id"] = cluster_id
        if self._pinned.setdefault("id", cluster_id) != cluster_id:
            return False
        self.is_upgraded = "x-eddy-request-ids" in headers
        return True

    def note(self, headers: Mapping[str, str]) -> None:
        """Connections outlast the end of an upgrade, so other responses tell of it too."""
        self.is_upgraded |= "x-eddy-request-ids" in headers
