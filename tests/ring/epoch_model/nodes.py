"""What nodes do with every kind of data: fence requests, copy, and hand over.

Each node uses the layout that it has learnt. Each key is copied by itself, as if it were on its own
page, and every write to a disk is synced. An operation is a generator that yields calls.
"""

import collections
import dataclasses
import string
from collections.abc import Callable, Collection, Generator
from typing import Any, NamedTuple

from partition import Layout, Partition, QuorumSize, majority, without
from wrong_rules import Wrong


@dataclasses.dataclass
class Node:
    name: str
    layout: Layout
    stored_layout: Layout
    rows: dict[str, Any] = dataclasses.field(default_factory=dict)


@dataclasses.dataclass
class Call:
    """One request to several nodes. Yielding it gives False if one of them has a later epoch."""

    serve: Callable[[Node], Any]  # returns None to refuse
    targets: str
    is_enough: Callable[[Collection[str]], bool] | None = None  # by default, all must answer
    is_fenced: bool = True
    answers: dict[str, Any] = dataclasses.field(default_factory=dict)


Steps = Generator[Call, bool, Any]


@dataclasses.dataclass(eq=False)
class Operation:
    node: Node
    steps: Steps
    call: Call
    layout: Layout  # that the call names


class Message(NamedTuple):
    sender: str
    receiver: str
    arrive: Callable[[], None]


class Nodes(Partition):
    EMPTY: dict[str, Any] = {}  # the row of each key that a node does not store
    KEEPS_ORDER = False  # of the messages between two nodes

    def __init__(self, members: str, n: int, wrong: Wrong | None):
        super().__init__(members, n, wrong)
        self.nodes = {name: Node(name, self.layout, self.layout) for name in members}
        self.operations: list[Operation] = []
        self.messages: collections.deque[Message] = collections.deque()

    def join(self, key: str, ours: Any, theirs: Any) -> Any:
        raise NotImplementedError

    def on_crash(self, node: Node) -> None:
        """Forgets what the subject keeps in memory."""

    def on_handover(self, node: Node) -> None:
        """The node deletes a row that it has handed over."""

    def add_member(self) -> str:
        name = string.ascii_letters.swapcase()[len(self.nodes)]
        self.decide(members=self.layout.members + name)
        self.nodes[name] = Node(name, self.layout, self.layout)
        return name

    # Requests.

    def learn(self, node: Node, layout: Layout, by_request: bool = False) -> None:
        if layout.version > node.layout.version:
            node.layout = layout
        if not (by_request and self.wrong is Wrong.FENCE_IN_MEMORY):
            node.stored_layout = node.layout

    def start(self, node: Node, steps: Steps) -> None:
        if call := next(steps, None):
            self.operations.append(Operation(node, steps, call, node.layout))
            self.send(self.operations[-1])

    def resume(self, operation: Operation, succeeded: bool) -> None:
        try:
            operation.call = operation.steps.send(succeeded)
        except StopIteration:
            self.operations.remove(operation)
        else:
            operation.layout = operation.node.layout
            self.send(operation)

    def send(self, operation: Operation) -> None:
        for target in self.addressees(operation):
            self.send_to(operation, self.nodes[target])

    def addressees(self, operation: Operation) -> str:
        return without(operation.call.targets, operation.call.answers)

    def send_to(self, operation: Operation, target: Node) -> None:
        call, layout, sender = operation.call, operation.layout, operation.node

        def serve() -> None:
            if call.is_fenced:
                self.learn(target, layout, by_request=True)
            own = target.layout
            if sender.name in own.removed and self.wrong is not Wrong.SERVES_REMOVED_MEMBERS:
                return
            if call.is_fenced and layout.version < own.epoch and self.wrong is not Wrong.NO_FENCE:
                self.messages.append(Message(target.name, sender.name, lambda: refused(own)))
            elif (answer := call.serve(target)) is not None:
                self.messages.append(Message(target.name, sender.name, lambda: answered(answer)))

        def is_awaited() -> bool:
            return operation.call is call and operation in self.operations

        def refused(newer: Layout) -> None:
            if is_awaited():
                self.learn(sender, newer, by_request=True)
                self.resume(operation, False)

        def answered(answer: Any) -> None:
            if is_awaited():
                call.answers[target.name] = answer
                names = call.answers.keys()
                if call.is_enough(names) if call.is_enough else len(names) == len(call.targets):
                    self.resume(operation, True)

        self.messages.append(Message(sender.name, target.name, serve))

    def quorum(self, node: Node, key: str, serve: Callable[[Node], Any],
               size: QuorumSize = majority, old_only: bool = False,
               is_fenced: bool = True) -> Generator[Call, bool, dict[str, Any]]:
        """Returns the answers of a quorum of the old and one of the new replicas, of one epoch."""
        answers: dict[str, Any] = {}
        while True:
            layout = node.layout
            answers = answers if self.wrong is Wrong.ANSWERS_OUTLIVE_EPOCH else {}
            targets = self.holders(layout, key)
            if (yield Call(serve, targets,
                           lambda names: self.is_quorum(layout, key, names, size, old_only),
                           is_fenced, answers)):
                return answers

    # Rows, and how they move.

    def row(self, node: Node, key: str) -> Any:
        return node.rows.get(key, self.EMPTY[key])

    def store(self, node: Node, key: str, row: Any) -> Any:
        if row != self.EMPTY[key]:
            node.rows[key] = self.join(key, self.row(node, key), row)
        return self.row(node, key)

    def row_for_copy(self, node: Node, key: str) -> Any:
        return self.row(node, key)

    def copy(self, node: Node, key: str) -> Steps:
        layout = node.layout
        sources, needed = self.voters(layout, layout.old, key, majority)
        leavers = without(sources, self.replicas(layout.new, key))
        if self.wrong is Wrong.LEAVER_IS_SKIPPED:
            leavers = ""
        call = Call(lambda source: self.row_for_copy(source, key), sources,
                    lambda names: len(names) >= needed and not without(leavers, names))
        if (yield call):
            for row in call.answers.values():
                self.store(node, key, row)
            self.copies.add((layout.epoch, node.name, key))

    def hand_over(self, node: Node, key: str) -> Steps:
        layout, row = node.layout, node.rows[key]
        stored = yield Call(lambda other: self.store(other, key, row), self.holders(layout, key))
        if stored and node.layout.epoch == layout.epoch and node.rows.get(key) == row:
            del node.rows[key]
            self.on_handover(node)

    def upkeep(self, node: Node, key: str) -> None:
        layout = node.layout
        if node.name in self.copiers(layout, key):
            if (layout.epoch, node.name, key) not in self.copies:
                self.start(node, self.copy(node, key))
        elif key in node.rows and node.name not in self.holders(layout, key):
            self.start(node, self.hand_over(node, key))

    # The network and the faults.

    def deliver(self, passes: Callable[[Message], bool]) -> None:
        """Delivers messages, and those that they cause. The others stay in flight."""
        held: collections.deque[Message] = collections.deque()
        blocked = set()
        while self.messages:
            message = self.messages.popleft()
            if message[:2] not in blocked and passes(message):
                message.arrive()
                continue
            held.append(message)
            if self.KEEPS_ORDER:
                blocked.add(message[:2])
        self.messages = held

    def crash(self, node: Node) -> None:
        node.layout = node.stored_layout
        self.operations = [each for each in self.operations if each.node is not node]
        self.on_crash(node)
