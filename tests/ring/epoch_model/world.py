"""The schedules that every subject runs under: drawn from a seed, or directed step by step.

Messages are delayed, lost and repeated. Nodes crash and are cut off. Targets and `n` change during
moves, and removed members keep running.
"""

import collections
import itertools
import random
import string
from collections.abc import Callable, Iterator

from nodes import Node, Nodes, Operation, Steps
from partition import Layout, QuorumSize, Side, majority, without
from wrong_rules import Wrong

Action = Callable[[Node], Steps]


class Violation(Exception):
    pass


class World(Nodes):
    COUNTS: tuple[tuple[int, ...], ...] = ((3,), (3,), (3,), (3, 5), (2, 3, 4))  # n, in one run
    STEPS = 80

    def __init__(self, seed: int | None = None, wrong: Wrong | None = None):
        """Without a seed, the partition is on ABC, and D and E are members too."""
        self.random = random.Random(seed or 0)
        self.is_directed = seed is None
        self.counts = (3,) if self.is_directed else self.random.choice(self.COUNTS)
        members = string.ascii_uppercase[:max(5, max(self.counts) + 1)]
        super().__init__(members, self.random.choice(self.counts), wrong)
        self.cut_off = ""
        self.thrift = 0.0  # the share of calls that reach a bare quorum, so that replicas differ
        self.numbers = itertools.count(1)
        self.events: collections.Counter[str] = collections.Counter()

    # What each subject defines.

    def actions(self) -> list[tuple[float, Action]]:
        """The operations that a random node begins, with their weights."""
        raise NotImplementedError

    def check(self) -> None:
        """Raises Violation unless the disks satisfy the subject's invariant."""
        raise NotImplementedError

    def finish(self) -> None:
        """Raises Violation unless the subject makes progress once all faults have ended."""
        raise NotImplementedError

    def read_quorums(self, key: str, size: QuorumSize = majority) -> Iterator[tuple[Node, ...]]:
        """All sets of replicas that could answer a read now, by the layout of any node."""
        def quorums(layout: Layout, side: Side) -> Iterator[tuple[Node, ...]]:
            voters, needed = self.voters(layout, side, key, size)
            willing = [self.nodes[name] for name in voters
                       if self.nodes[name].layout.epoch <= layout.epoch]
            return itertools.combinations(willing, needed)

        # The old replicas must be enough, because the move can be cancelled.
        yield from quorums(self.layout, self.layout.old)
        for layout in dict.fromkeys(node.layout for node in self.nodes.values()):
            if layout.epoch < self.layout.epoch:
                for old in quorums(layout, layout.old):
                    yield from (old + new for new in quorums(layout, layout.new))

    # Directed schedules.

    def connect(self, names: str) -> None:
        self.reach(names, names)

    def reach(self, senders: str, receivers: str) -> None:
        """Delivers in one direction, so the replies stay in flight."""
        self.deliver(lambda message: message.sender in senders and message.receiver in receivers)

    def resend(self, names: str) -> None:
        for operation in self.operations:
            if operation.node.name in names:
                self.send(operation)

    def time_out(self) -> None:
        self.operations.clear()
        self.messages.clear()

    def do(self, action: Action, name: str, among: str) -> None:
        """The node begins an operation, and only these nodes exchange messages."""
        self.start(self.nodes[name], action(self.nodes[name]))
        self.connect(among)

    def tell(self, names: str) -> None:
        for name in names:
            self.learn(self.nodes[name], self.layout)

    def work(self, names: str) -> None:
        """These nodes learn the layout, copy, and hand over, without the others."""
        self.tell(names)
        for name, key in itertools.product(names, self.KEYS):
            self.upkeep(self.nodes[name], key)
        self.connect(names)

    # Random schedules.

    def is_linked(self, sender: str, receiver: str) -> bool:
        return (sender in self.cut_off) == (receiver in self.cut_off)

    def addressees(self, operation: Operation) -> str:
        call, targets = operation.call, list(super().addressees(operation))
        if call.is_enough and self.random.random() < self.thrift:
            self.random.shuffle(targets)
            targets.sort(key=lambda name: not self.is_linked(operation.node.name, name))
            while targets and call.is_enough([*call.answers, *targets[:-1]]):
                targets.pop()
        return "".join(targets)

    def change_target(self) -> None:
        layout = self.layout
        if layout.old != layout.new and self.random.random() < 0.4:
            if without(layout.old.order, layout.removed) == layout.old.order:
                self.cancel()
                return
        n = self.random.choice(self.counts)
        order = list(layout.new.order + without(layout.members, layout.new.order))
        for _ in range(self.random.choice((1, 1, 2, 3))):
            here, there = self.random.randrange(n), self.random.randrange(n - 1, len(order))
            order[here], order[there] = order[there], order[here]
        self.move("".join(order[:max(n, 3)]), n)

    def replace_member(self) -> None:
        """Stops short of removing a majority, which would mark the partition as lost."""
        name = self.random.choice(self.layout.members)
        for key in self.KEYS:
            old = self.replicas(self.layout.old, key)
            if len(old) - len(without(old, self.layout.removed + name)) >= majority(len(old)):
                return
        self.remove_member(name, self.add_member())

    def draw_faults(self, rate: dict[str, float]) -> None:
        def happens(what: str, chance: float) -> bool:
            return self.random.random() < chance * rate[what]

        if happens("change", 0.12 if self.layout.old == self.layout.new else 0.05):
            self.change_target()
        if happens("replace", 0.02):
            self.replace_member()
        if happens("cut", 0.15):
            count = self.random.choice((0, 1, 1, 2))
            self.cut_off = "".join(self.random.sample(list(self.nodes), count))
        if happens("switch", 0.4):
            old = self.layout.old
            self.switch()
            self.events["switches"] += self.layout.old != old
            self.events["changes of n"] += self.layout.old.n != old.n
        for node in self.nodes.values():
            if node.name in without(self.layout.members, self.cut_off) and happens("gossip", 0.12):
                self.learn(node, self.layout)
            if happens("crash", 0.015):
                self.crash(node)
            for key in self.KEYS:
                if happens("upkeep", 0.3):
                    self.upkeep(node, key)
        self.operations = [each for each in self.operations if not happens("timeout", 0.08)]
        for operation in self.operations:
            if happens("resend", 0.3):
                self.send(operation)
        self.deliver(lambda message: self.is_linked(*message[:2]) and not happens("delay", 0.06))
        self.messages = collections.deque(
            each for each in self.messages if not happens("loss", 0.2))

    def run(self) -> None:
        # Each run has its own mix, because some violations need many faults and others calm.
        def skew() -> float:
            return self.random.choice((0.15, 1, 1, 3))

        self.thrift = self.random.choice((0.5, 0.9, 1))
        rate: dict[str, float] = collections.defaultdict(skew)
        actions = [action for _, action in self.actions()]
        weights = [weight * skew() for weight, _ in self.actions()]
        for action in self.random.choices(actions, weights, k=self.STEPS):
            node = self.random.choice(list(self.nodes.values()))
            self.start(node, action(node))
            self.draw_faults(rate)
            self.check()
        self.settle()

    def dispensable_members(self) -> str:
        """Those that neither gain nor give up the partition, and leave it a majority."""
        layout, needed = self.layout, ""
        for key in self.KEYS:
            voters, quorum = self.voters(layout, layout.old, key, majority)
            leavers = without(voters, self.replicas(layout.new, key))
            needed += self.copiers(layout, key) + (leavers if len(voters) > quorum else voters)
        return without(layout.members, needed)

    def settle(self) -> None:
        self.thrift, self.cut_off = 0, ""
        self.work(without(self.layout.members, self.dispensable_members()[:1]))
        self.switch()
        if self.layout.old != self.layout.new:
            raise Violation("a move waits for a member that it does not need")
        self.resend("".join(self.nodes))
        self.connect("".join(self.nodes))
        self.check()
        self.time_out()
        self.work(self.layout.members)
        self.check()
        for key in self.KEYS:
            others = without(self.layout.members, self.holders(self.layout, key))
            if any(key in self.nodes[name].rows for name in others):
                raise Violation("a node keeps a row although it is no replica")
        self.finish()
