"""The removal of tombstones from one partition, while it moves and members come and go.

The four steps are those of node/tombstones/reaper.h: synchronise, ask, fence and remove. Here a
member answers about one partition, and the partition need not be at rest. Writes and reads also go
to fallback nodes. A hint is a row on a node that is no replica, and is handed over like any other.

Invariant: no member ever holds a value whose tombstone was removed.
"""

import collections
import dataclasses
from collections.abc import Callable
from typing import Any, NamedTuple

from nodes import Call, Message, Node, Operation, Steps
from partition import Layout, without
from world import Action, Violation, World
from wrong_rules import Wrong

KEY = "key"


class Record(NamedTuple):
    seen: frozenset[int] = frozenset()
    values: frozenset[int] = frozenset()


@dataclasses.dataclass
class Fence:
    under_way: list[Operation] | None = None  # None: the remover's request has not arrived yet
    passed: set[str] = dataclasses.field(default_factory=set)


class Tombstones(World):
    KEYS = (KEY,)
    EMPTY = {KEY: Record()}
    COUNTS = ((3,), (3,), (2, 3, 4))
    KEEPS_ORDER = True

    def __init__(self, seed: int | None = None, wrong: Wrong | None = None):
        super().__init__(seed, wrong)
        # For each node, a number that changes when it stores a row for others, or restarts.
        self.notes: collections.Counter[str] = collections.Counter()
        self.fences: dict[str, dict[int, Fence]] = collections.defaultdict(dict)
        self.removers: set[Steps] = set()
        self.forgotten: set[int] = set()

    def join(self, key: str, ours: Record, theirs: Record) -> Record:
        deleted = (ours.seen - ours.values) | (theirs.seen - theirs.values)
        return Record(ours.seen | theirs.seen, (ours.values | theirs.values) - deleted)

    def actions(self) -> list[tuple[float, Action]]:
        return [(0.4, self.put), (1.2, self.delete), (0.2, self.read), (2, self.remove)]

    def store(self, node: Node, key: str, row: Record) -> Any:
        if node.name not in self.holders(node.layout, key):
            self.notes[node.name] += 1
        return super().store(node, key, row)

    def on_crash(self, node: Node) -> None:
        self.notes[node.name] += 1
        self.fences[node.name].clear()

    # Clients.

    def sloppy_call(self, node: Node, serve: Callable[[Node], Any]) -> Call:
        """Asks the replicas and one fallback node. Safety must not depend on the quorum."""
        replicas = self.holders(node.layout, KEY)
        others = without(node.layout.members, replicas)
        fallback = others[-1:] if self.is_directed or not others else self.random.choice(others)
        return Call(serve, replicas + fallback, lambda names: len(names) >= 2)

    def write(self, node: Node, record: Record) -> Steps:
        while not (yield self.sloppy_call(node, lambda other: self.store(other, KEY, record))):
            if self.wrong is Wrong.RESEND_ESCAPES_FENCE:
                self.start(node, self.write(node, record))
                return

    def put(self, node: Node) -> Steps:
        value = frozenset([next(self.numbers)])
        return self.write(node, Record(value, value))

    def read(self, node: Node, deletes: bool = False) -> Steps:
        """Repairs the replicas with what it finds, or deletes that."""
        call = self.sloppy_call(node, lambda other: self.row(other, KEY))
        if (yield call):
            record = Record()
            for answer in call.answers.values():
                record = self.join(KEY, record, answer)
            yield from self.write(node, Record(record.seen) if deletes else record)

    def delete(self, node: Node) -> Steps:
        return self.read(node, deletes=True)

    # Every member, as in node/tombstone_witness.h.

    def quiet_number(self, node: Node, asked: Layout) -> int | None:
        own = node.layout
        if own.epoch != asked.epoch and self.wrong is not Wrong.IGNORES_EPOCH:
            return None
        if own.members != asked.members and self.wrong is not Wrong.IGNORES_JOINS:
            return None
        if KEY in node.rows and node.name not in self.holders(own, KEY):
            return None
        return self.notes[node.name]

    def pass_fence(self, node: Node, number: int, asked: Layout, members: str) -> int | None:
        """Answers once all members have ended their operations and told this one so."""
        fence = self.fences[node.name].setdefault(number, Fence())
        if fence.under_way is None:
            fence.under_way = [each for each in self.operations
                               if each.node is node and each.steps not in self.removers]
        if any(each in self.operations for each in fence.under_way):
            return None
        for name in members:
            if node.name not in self.fences[name].get(number, Fence()).passed:
                self.tell_passed(node.name, name, number)
        return None if without(members, fence.passed) else self.quiet_number(node, asked)

    def tell_passed(self, sender: str, receiver: str, number: int) -> None:
        def arrive() -> None:
            self.fences[receiver].setdefault(number, Fence()).passed.add(sender)

        self.messages.append(Message(sender, receiver, arrive))

    # The remover.

    def remove(self, node: Node) -> Steps:
        steps = self.removal(node)
        self.removers.add(steps)
        return steps

    def removal(self, node: Node) -> Steps:
        layout, tombstone, number = node.layout, self.row(node, KEY), next(self.numbers)
        replicas, members = self.holders(layout, KEY), layout.members
        if node.name not in replicas or tombstone.values or not tombstone.seen:
            return
        if self.wrong is Wrong.ASKS_REPLICAS_ONLY:
            members = replicas
        if self.wrong is Wrong.SKIPS_ABSENT_MEMBER:
            members = without(members, without(self.cut_off, replicas))
        if self.wrong is Wrong.SYNCHRONISES_OLD_ONLY:
            replicas = without(self.replicas(layout.old, KEY), layout.removed)
        is_fenced = self.wrong is not Wrong.IGNORES_EPOCH

        synchronise = Call(lambda each: self.store(each, KEY, tombstone) == tombstone or None,
                           replicas)
        ask = Call(lambda each: self.quiet_number(each, layout), members, is_fenced=is_fenced)
        fence = Call(lambda each: self.pass_fence(each, number, layout, members), members,
                     is_fenced=is_fenced)
        if (yield synchronise) and (yield ask) and (yield fence) and ask.answers == fence.answers:
            self.forgotten |= tombstone.seen
            self.events["removals" if layout.old == layout.new else "removals during a move"] += 1
            # No copy of the values is left, so this is safe in any later epoch.
            yield Call(lambda each: self.drop(each, tombstone), replicas, is_fenced=False)

    def drop(self, node: Node, tombstone: Record) -> bool:
        if node.rows.get(KEY) == tombstone:
            del node.rows[KEY]
        return True

    def repeat_removers_calls(self) -> None:
        for operation in self.operations:
            if operation.steps in self.removers:
                self.send(operation)

    def draw_faults(self, rate: dict[str, float]) -> None:
        # A round takes several exchanges, and would rarely end among the faults.
        self.repeat_removers_calls()
        super().draw_faults(rate)

    def persist(self, names: str) -> None:
        """Removers repeat their calls often enough to pass a fence among these nodes."""
        for _ in range(3):
            self.repeat_removers_calls()
            self.connect(names)

    # The invariants.

    def check(self) -> None:
        for name in self.layout.members:
            if self.row(self.nodes[name], KEY).values & self.forgotten:
                raise Violation("a member holds a value whose tombstone is gone")

    def finish(self) -> None:
        members, replicas = self.layout.members, self.holders(self.layout, KEY)
        self.store(self.nodes[replicas[0]], KEY, Record(frozenset(range(next(self.numbers)))))
        self.do(self.remove, replicas[0], members)
        self.persist(members)
        if any(KEY in self.nodes[name].rows for name in members):
            raise Violation("a tombstone stays although all members are up")
