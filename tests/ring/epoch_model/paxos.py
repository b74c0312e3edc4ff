"""A linearizable key whose replicas move.

Rows, promises and votes follow storage/features/voted/voted.h, elections follow ElectOp, and reads
follow GetOp. Any old or new replica may lead at any time, so safety does not depend on the choice
of a key leader. The value is the set of the writes so far.

Invariants: the replies fit one order that respects real time. A ballot names one value. The latest
row of every majority has all that was acknowledged, and a promise to the last elected leader.
"""

import collections
from collections.abc import Generator, Iterable
from typing import Any, NamedTuple

from nodes import Call, Node, Steps
from world import Action, Violation, World
from wrong_rules import Wrong

Round = tuple[int, int]  # a number from a clock, and a unique one for the proposer's dot
Ballot = tuple[Round, int]  # a round, and the number of a change in it
Writes = frozenset[int]


class Row(NamedTuple):
    accepted: Ballot = ((0, 0), 0)
    promised: Round = (0, 0)
    value: Writes = frozenset()

    @property
    def is_settled(self) -> bool:
        return self.accepted[0] == self.promised


def join_rows(rows: Iterable[Row]) -> Row:
    rows = list(rows)
    latest = max(rows, key=lambda row: row.accepted)
    return Row(latest.accepted, max(row.promised for row in rows), latest.value)


class Paxos(World):
    KEYS: tuple[str, ...] = ("row",)
    EMPTY: dict[str, Any] = {"row": Row()}

    def __init__(self, seed: int | None = None, wrong: Wrong | None = None):
        super().__init__(seed, wrong)
        # The rounds that each node may continue (ActorLease::rounds), and their first epochs.
        self.rounds: dict[str, dict[Round, int]] = collections.defaultdict(dict)
        self.clock_lags = {} if self.is_directed else {
            name: self.random.choice((0, 0, 1000)) for name in self.nodes}
        self.proposed: dict[Ballot, Writes] = {}
        self.elected: Round = (0, 0)  # the greatest
        self.acknowledged: Writes = frozenset()

    def join(self, key: str, ours: Any, theirs: Any) -> Any:
        return join_rows((ours, theirs))

    def actions(self) -> list[tuple[float, Action]]:
        return [(1, self.write), (0.7, self.write_if_leading), (1, self.read), (0.2, self.repair)]

    def on_crash(self, node: Node) -> None:
        self.rounds[node.name].clear()

    def on_handover(self, node: Node) -> None:
        if self.wrong is not Wrong.ROUND_OUTLIVES_HANDOVER:
            self.rounds[node.name].clear()

    def row_for_copy(self, node: Node, key: str) -> Any:
        row = self.row(node, key)
        if self.wrong in (Wrong.COPY_DROPS_PROMISES, Wrong.NEW_ROUND_REPLACES_PROMISES):
            return row._replace(promised=row.accepted[0])
        return row

    # A replica.

    def is_replica(self, node: Node) -> bool:
        return node.name in self.holders(node.layout, "row")

    def promise(self, node: Node, round_: Round) -> Row | None:
        row: Row = self.store(node, "row", Row(promised=round_))
        return row if row.promised == round_ else None

    def vote(self, node: Node, row: Row) -> bool | None:
        joined = join_rows((self.row(node, "row"), row))
        if not joined.is_settled or joined.promised != row.promised:
            return None
        self.store(node, "row", row)
        return True

    # A leader.

    def elect(self, node: Node) -> Generator[Call, bool, tuple[Round, Writes]]:
        """Returns a new round, and the latest value of those that have promised it."""
        dot = next(self.numbers)
        clock = dot - self.clock_lags.get(node.name, 0)
        round_ = (max(self.row(node, "row").promised[0] + 1, clock), dot)
        self.rounds[node.name][round_] = node.layout.epoch
        self.promise(node, round_)
        rows = yield from self.quorum(node, "row", lambda replica: self.promise(replica, round_),
                                      old_only=self.wrong is Wrong.ELECTS_BY_OLD_ONLY)
        self.elected = max(self.elected, round_)
        return round_, join_rows(rows.values()).value

    def leads(self, node: Node) -> bool:
        own = self.row(node, "row")
        began_in = self.rounds[node.name].get(own.promised)
        if self.wrong is Wrong.NEW_ROUND_REPLACES_PROMISES and began_in != node.layout.epoch:
            return False
        return began_in is not None and own.is_settled

    def write(self, node: Node) -> Steps:
        before = self.acknowledged
        if not self.is_replica(node):
            return
        if self.leads(node):
            (round_, change), _, value = self.row(node, "row")
        else:
            round_, value = yield from self.elect(node)
            change = 0
        row = Row((round_, change + 1), round_, value | {next(self.numbers)})
        # The leader's own replica goes first, so it has whatever any other one gets.
        if not self.is_replica(node) or not self.vote(node, row):
            return
        if self.proposed.setdefault(row.accepted, row.value) != row.value:
            raise Violation("one ballot names two values")
        yield from self.quorum(node, "row", lambda replica: self.vote(replica, row))
        self.reply(before, row.value)
        if self.rounds[node.name].get(round_, node.layout.epoch) < node.layout.epoch:
            self.events["writes in a round from an earlier epoch"] += 1

    def write_if_leading(self, _: Node) -> Steps:
        """Makes long rounds likely, which writes at random nodes would end."""
        for node in self.nodes.values():
            if self.leads(node):
                self.start(node, self.write(node))
        yield from ()

    # Any node.

    def read(self, node: Node) -> Steps:
        before = self.acknowledged
        rows = yield from self.quorum(node, "row", lambda replica: self.row(replica, "row"))
        row = join_rows(rows.values())
        if not row.is_settled:
            return  # Only a new round can settle it.
        if any(each != row for each in rows.values()):
            yield from self.quorum(node, "row", lambda replica: self.vote(replica, row),
                                   old_only=self.wrong is Wrong.WRITES_BACK_TO_OLD_ONLY)
        self.reply(before, row.value)

    def repair(self, node: Node) -> Steps:
        """Anti-entropy, which joins rows whatever was promised."""
        key = self.random.choice(self.KEYS)
        row, other = self.row(node, key), self.random.choice(self.holders(node.layout, key))
        yield Call(lambda replica: self.store(replica, key, row), other)

    # The invariants.

    def reply(self, acknowledged_before: Writes, shown: Writes) -> None:
        if not acknowledged_before <= shown:
            raise Violation("a reply lacks an acknowledged write")
        if not (shown <= self.acknowledged or self.acknowledged <= shown):
            raise Violation("two replies fit no single order")
        self.acknowledged |= shown
        self.events["replies"] += 1

    def known_to(self, quorum: tuple[Node, ...]) -> Writes:
        return join_rows(self.row(node, "row") for node in quorum).value

    def check(self) -> None:
        for quorum in self.read_quorums("row"):
            if not self.acknowledged <= self.known_to(quorum):
                raise Violation("a majority lacks an acknowledged write")
            if max(self.row(node, "row").promised for node in quorum) < self.elected:
                raise Violation("a majority lacks the promise to an elected leader")

    def finish(self) -> None:
        replies = self.events["replies"]
        self.clock_lags = dict.fromkeys(self.nodes, -1000)
        leader = self.nodes[self.layout.new.order[0]]
        self.crash(leader)
        self.do(self.write, leader.name, self.layout.members)
        if self.events["replies"] == replies:
            raise Violation("a write fails although all members are up")
