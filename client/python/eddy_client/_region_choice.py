"""Which of the listed nodes a client uses: those of the first region in its order that answers. It returns to an earlier
region when that has caught up, as libeddy does (client/region_choice.h).

Pure: a node is its index in the client's list, and the time is a value, in seconds. Threads share the choice without a lock,
because of forks. A race between them can repeat a probe or delay a move."""

from __future__ import annotations

import dataclasses
import math
from collections.abc import Mapping, Sequence

PATIENCE_SECONDS = 2.0
_RETURN_LAG_MAX_SECONDS = 1.0
_PROBE_PERIOD_SECONDS = 1.0
# A forked child never gets the result of a probe that its parent started.
_PROBE_LOST_SECONDS = 10.0


@dataclasses.dataclass(frozen=True)
class Report:
    """A node's answer to a probe."""

    ready: bool
    regions: frozenset[str] = frozenset()  # all that store data; empty in a cluster with one region
    region: str | None = None  # the node's own, if that stores data
    lags: Mapping[str, float] = dataclasses.field(default_factory=dict)  # from other regions to the node's, where known


class RegionChoice:
    def __init__(self, spread: Sequence[int], named: Sequence[str] = ()):
        """`spread` has all nodes, in the order to try them within a region. The regions in `named` come before the others."""
        self._spread = list(spread)
        self._named = list(named)
        self.has_one_region = len(spread) == 1
        self.regions: frozenset[str] = frozenset()  # of the cluster; empty until a node has reported them
        self.current: str | None = None
        self._region_of: dict[int, str | None] = {}  # of the nodes that have reported; None for an arbiter
        self._probe_at = [-math.inf] * len(spread)
        self._started_at = -math.inf
        self._answered_at = -math.inf  # when the current region last answered, or became current
        self._silent_since: float | None = None
        self._given_up: set[int] = set()  # nodes that have failed after the region had been silent for PATIENCE_SECONDS

    def start(self, now: float) -> list[int]:
        """The nodes that a new client probes before its first request."""
        self._started_at = now
        return list(self._spread)

    def nodes(self, now: float) -> list[int]:
        """The nodes to try, in order. Empty while a new client waits for its own region."""
        if self.has_one_region:
            return self._spread
        order = self._order()
        if not order:
            return sorted(self._spread)
        if self.current not in order:
            if self._misses_own_region() and now < self._started_at + PATIENCE_SECONDS:
                return []
            self._move_to(order[0], now)
        return self._nodes_in(self.current)

    def share_region(self, first: int, second: int) -> bool:
        """Whether the two nodes are known to be in the same region."""
        return self.has_one_region or first == second or second in self._nodes_in(self._region_of.get(first))

    def take_probes(self, now: float) -> list[int]:
        """The nodes to probe now: those of unknown or preferred regions, and of the current one while that is silent."""
        if self.has_one_region:
            return []
        wanted = self._preferred() + ([] if self._silent_since is None else [self.current])
        due = [node for node in self._spread
               if self._probe_at[node] <= now and (node not in self._region_of or self._region_of[node] in wanted)]
        for node in due:
            self._probe_at[node] = now + _PROBE_LOST_SECONDS
        return due

    def note_report(self, node: int, report: Report | None, now: float) -> None:
        """The node has answered a probe. None stands for a proxy that hides the report."""
        self._probe_at[node] = now + _PROBE_PERIOD_SECONDS
        if report is None:
            self.has_one_region |= not self.regions
        elif not report.regions:
            # A node that is not ready may not know the cluster yet.
            self.has_one_region |= report.ready
        else:
            self.regions = report.regions
            self._region_of[node] = report.region
            # A region that has been removed sends no more writes to wait for.
            lag = report.lags.get(self.current, math.inf) if self.current in report.regions else 0.0
            if report.ready and report.region in self._preferred() and lag <= _RETURN_LAG_MAX_SECONDS:
                self._move_to(report.region, now)
        if report is None or report.ready:
            self.note_answer(node, now)

    def note_failed_probe(self, node: int, began: float, now: float) -> None:
        self._probe_at[node] = now + _PROBE_PERIOD_SECONDS
        self.note_silence(node, began, now)

    def note_answer(self, node: int, now: float) -> None:
        if self.current is not None and self._region_of.get(node) == self.current:
            self._move_to(self.current, now)

    def note_silence(self, node: int, began: float, now: float) -> None:
        """An attempt got no answer. Every node of the region must fail, so that one hung node does not move the client."""
        current, order, since = self.current, self._order(), self._silent_since
        if current not in order or self._region_of.get(node) != current:
            return
        if since is None:
            since = self._silent_since = max(began, self._answered_at)
        if now >= since + PATIENCE_SECONDS:
            self._given_up.add(node)
            if self._given_up.issuperset(self._nodes_in(current)):
                self._move_to(order[(order.index(current) + 1) % len(order)], now)

    def _move_to(self, region: str | None, now: float) -> None:
        self.current, self._answered_at, self._silent_since, self._given_up = region, now, None, set()

    def _nodes_in(self, region: str | None) -> list[int]:
        return [node for node in self._spread if region is not None and self._region_of.get(node) == region]

    def _order(self) -> list[str | None]:
        """The regions in which a listed node is known to be, the most preferred first."""
        listed = [self._region_of.get(node) for node in range(len(self._spread))]
        return [region for region in dict.fromkeys([*self._named, *listed]) if region is not None and region in listed]

    def _preferred(self) -> list[str | None]:
        current, order = self.current, self._order()
        return order[:order.index(current)] if current in order else []

    def _misses_own_region(self) -> bool:
        """Whether the client's own region may be one from which no node has reported."""
        unheard = self.regions.difference(self._order())
        own = next((region for region in self._named if region in self.regions), None)
        if own is not None:
            return own in unheard and len(self._region_of) < len(self._spread)
        return bool(unheard) and 0 not in self._region_of
