"""Eventually consistent keys, while replicas move and `n` changes.

A record is the set of its writes. Two buckets share the partition: one changes its `n`, and the
other keeps three replicas. Each request chooses one replica, a majority or all. There is no
anti-entropy, so nothing covers for a wrong rule.

Invariant: a read sees every write that was acknowledged before it began, if R + W > N. A majority
read also sees what earlier majority reads have returned.
"""

from typing import NamedTuple

from nodes import Node, Steps
from partition import QuorumSize, Side, majority, without
from world import Action, Violation, World
from wrong_rules import Wrong


def one(n: int) -> int:
    return 1


def every(n: int) -> int:
    return n


SIZES = (one, majority, every)
# The writes that a read of each size must see.
MEETS: dict[QuorumSize, tuple[QuorumSize, ...]] = {
    one: (every,), majority: (majority, every), every: SIZES}


class Write(NamedTuple):
    key: str
    number: int
    size: QuorumSize
    removed: str  # the members that were removed when it began


class Quorums(World):
    KEYS = ("changing", "fixed")
    EMPTY = dict.fromkeys(KEYS, frozenset())
    COUNTS = ((3,), (3, 5), (3, 5), (2, 3, 4, 5))

    def __init__(self, seed: int | None = None, wrong: Wrong | None = None):
        super().__init__(seed, wrong)
        self.acknowledged: set[Write] = set()
        self.excuses_removed_members = True

    def replicas(self, side: Side, key: str) -> str:
        return side.order[:3 if key == "fixed" else side.n]

    def join(self, key: str, ours: frozenset[int], theirs: frozenset[int]) -> frozenset[int]:
        return ours | theirs

    def actions(self) -> list[tuple[float, Action]]:
        choice = self.random.choice
        return [(1, lambda node: self.write(node, choice(self.KEYS), choice(SIZES))),
                (1, lambda node: self.read(node, choice(self.KEYS), choice(SIZES)))]

    def move(self, order: str, n: int | None = None) -> None:
        old, new = self.layout.old, self.layout.new
        if self.wrong is Wrong.N_CHANGES_AT_ONCE and old == new and n and n != old.n:
            side = Side((old.order + without(order, old.order))[:max(n, 3)], n)
            self.decide(old=side, new=side)
        elif self.wrong is Wrong.WALKS_THE_RING and old == new and old.n > 3:
            walk = without(self.layout.members[::-1], old.order[:3])
            side = Side((old.order[:3] + walk)[:old.n], old.n)
            self.decide(old=side, new=side)
        else:
            super().move(order, n)

    def write(self, node: Node, key: str, size: QuorumSize) -> Steps:
        write = Write(key, next(self.numbers), size, node.layout.removed)
        record = frozenset([write.number])
        yield from self.quorum(node, key, lambda replica: self.store(replica, key, record), size)
        self.acknowledged.add(write)

    def read(self, node: Node, key: str, size: QuorumSize) -> Steps:
        earlier = list(self.acknowledged)
        answers = yield from self.quorum(node, key, lambda replica: self.row(replica, key), size)
        record = frozenset().union(*answers.values())
        # Nothing fences a removed member, and it alone can answer this read.
        is_excused = size is one and any(name in self.layout.removed for name in answers)
        if not (is_excused and self.excuses_removed_members):
            if not self.promised(earlier, key, size) <= record:
                raise Violation("a read misses an acknowledged write")
            self.events["reads"] += 1
        if size is majority:
            yield from self.quorum(node, key, lambda replica: self.store(replica, key, record),
                                   old_only=self.wrong is Wrong.REPAIRS_OLD_ONLY)
            self.acknowledged.update(Write(key, number, majority, "") for number in record)

    def promised(self, writes: list[Write], key: str, size: QuorumSize) -> set[int]:
        """A write to one replica may be lost with any member, which the cluster marks."""
        return {write.number for write in writes
                if write.key == key and write.size in MEETS[size]
                and (write.size is not one or write.removed == self.layout.removed)}

    def check(self) -> None:
        writes = list(self.acknowledged)
        for key in self.KEYS:
            for size in SIZES:
                promised = self.promised(writes, key, size)
                for quorum in self.read_quorums(key, size):
                    if size is one and any(node.name in self.layout.removed for node in quorum):
                        continue
                    if promised.difference(*(self.row(node, key) for node in quorum)):
                        raise Violation("a read quorum lacks an acknowledged write")

    def finish(self) -> None:
        members, reads = self.layout.members, self.events["reads"]
        self.do(lambda node: self.read(node, "changing", every), members[0], members)
        if self.events["reads"] == reads:
            raise Violation("a read fails although all members are up")
