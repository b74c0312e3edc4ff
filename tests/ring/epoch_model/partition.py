"""Where one partition is, and the decisions that move it.

An oracle stands for the members' Paxos, so there is one sequence of layouts. A node is named by a
letter, and a string is a list of nodes.
"""

from collections.abc import Callable, Collection
from typing import Any, NamedTuple

from wrong_rules import Wrong

QuorumSize = Callable[[int], int]  # of so many replicas


class Side(NamedTuple):
    """The replicas of a bucket are the first `n` of the list that the layout gives a partition."""

    order: str
    n: int


class Layout(NamedTuple):
    version: int
    epoch: int  # the version that last changed `old` or `new`
    old: Side
    new: Side  # equal to `old` unless the partition moves
    members: str
    removed: str


def majority(n: int) -> int:
    return n // 2 + 1


def without(names: str, others: Collection[str]) -> str:
    return "".join(name for name in names if name not in others)


class Partition:
    KEYS: tuple[str, ...] = ()

    def __init__(self, members: str, n: int, wrong: Wrong | None):
        self.wrong = wrong
        first = Side(members[:max(n, 3)], n)
        self.layout = Layout(0, 0, first, first, members, "")  # the newest one
        self.copies: set[tuple[int, str, str]] = set()  # epoch, node and key

    # Placement.

    def replicas(self, side: Side, key: str) -> str:
        return side.order[:side.n]

    def holders(self, layout: Layout, key: str) -> str:
        """The old and the new replicas that are not removed."""
        old, new = self.replicas(layout.old, key), self.replicas(layout.new, key)
        return without(old + without(new, old), layout.removed)

    def copiers(self, layout: Layout, key: str) -> str:
        old, new = self.replicas(layout.old, key), self.replicas(layout.new, key)
        if len(new) < len(old) and self.wrong is not Wrong.STAYERS_NEVER_COPY:
            return new
        if self.wrong is Wrong.LISTED_NODES_NEVER_COPY and len(new) == len(old):
            return without(new, layout.old.order)
        return without(new, old)

    def voters(self, layout: Layout, side: Side, key: str, size: QuorumSize) -> tuple[str, int]:
        """The replicas that count on one side, and how many of them form a quorum."""
        replicas = self.replicas(side, key)
        survivors = without(replicas, layout.removed)
        if self.wrong is Wrong.MAJORITY_OF_SURVIVORS:
            replicas = survivors
        return survivors, min(size(len(replicas)), len(survivors))

    def is_quorum(self, layout: Layout, key: str, names: Collection[str],
                  size: QuorumSize = majority, old_only: bool = False) -> bool:
        old_only = old_only or self.wrong is Wrong.OLD_QUORUM_ONLY
        for side in (layout.old,) if old_only else (layout.old, layout.new):
            voters, needed = self.voters(layout, side, key, size)
            if sum(name in names for name in voters) < needed:
                return False
        return True

    # Decisions.

    def decide(self, **changes: Any) -> None:
        last = self.layout
        self.layout = last._replace(version=last.version + 1, **changes)
        if (self.layout.old, self.layout.new) != (last.old, last.new):
            self.layout = self.layout._replace(epoch=self.layout.version)

    def move(self, order: str, n: int | None = None) -> None:
        """Sets the target, whatever is under way."""
        self.decide(new=Side(order, n or self.layout.new.n))

    def cancel(self) -> None:
        self.decide(new=self.layout.old)

    def remove_member(self, name: str, successor: str) -> None:
        last = self.layout
        self.decide(new=Side(last.new.order.replace(name, successor), last.new.n),
                    members=without(last.members, name), removed=last.removed + name)

    def has_copied(self, name: str, key: str) -> bool:
        epoch = self.layout.epoch
        epochs = range(epoch + 1) if self.wrong is Wrong.COPY_OUTLIVES_EPOCH else [epoch]
        return any((each, name, key) in self.copies for each in epochs)

    def switch(self) -> None:
        """Ends the move if all its copies are complete."""
        old, new = self.layout.old, self.layout.new
        late = [name for key in self.KEYS for name in self.copiers(self.layout, key)
                if not self.has_copied(name, key)]
        if old != new and not late:
            self.decide(old=new)
        elif self.wrong is Wrong.PARTIAL_SWITCH and old.n == new.n == len(old.order):
            if ready := without(without(new.order, old.order), late):
                leaver = without(old.order, new.order)[0]
                self.decide(old=Side(old.order.replace(leaver, ready[0]), old.n))
