"""A small random model of the replicated log's rules (docs/internals/decisions/replicated-log.md), independent of the code that ships.

A record is the set of writes that it holds, so a join is a union. Every command shows that set, and a write adds its number. Messages
are delayed, lost and repeated, replicas crash, and any replica may begin an election at any time. Each rule is also broken in turn, to
show that it is needed."""

import dataclasses
import random
import unittest

NODES = range(3)
MAJORITY = 2
STEPS = 150
WRONG_RULES = ("applies undecided entries", "applies a recovered row without a vote", "ignores the row of the last leader",
               "drops an entry before it is applied", "answers reads without a vote", "trusts its own records after an election",
               "acknowledges without a sync", "promises without a sync", "ignores promises")


class Violation(Exception):
    pass


@dataclasses.dataclass(frozen=True)
class Disk:
    promised: int = 0
    accepted: tuple = (0, 0)  # round and number of the row
    row: frozenset = frozenset()
    records: frozenset = frozenset()


@dataclasses.dataclass
class Entry:
    changes: frozenset = frozenset()
    replies: list = dataclasses.field(default_factory=list)  # (writes acknowledged before the command began, writes that it shows)


@dataclasses.dataclass
class Leader:
    round: int
    promises: dict = dataclasses.field(default_factory=dict)
    is_elected: bool = False
    is_open: bool = False
    has_copied: bool = False
    votes: int = 0
    open: Entry = dataclasses.field(default_factory=Entry)
    voting: Entry | None = None
    acks: set = dataclasses.field(default_factory=set)
    decided: frozenset = frozenset()  # and not yet applied


class World:
    def __init__(self, seed, wrong):
        self.random, self.wrong = random.Random(seed), wrong
        self.memory, self.synced = [Disk()] * 3, [Disk()] * 3
        self.leaders = [None] * 3
        self.messages, self.shown = [], []
        self.numbers = iter(range(1, 10 * STEPS))
        self.acknowledged = frozenset()

    def store(self, node, syncs, **fields):
        self.memory[node] = dataclasses.replace(self.memory[node], **fields)
        if syncs:
            self.synced[node] = self.memory[node]

    def broadcast(self, sender, handler, *arguments):
        """As in the node, the sender's own replica goes first, and nobody else is asked if it refuses."""
        if handler(sender, sender, *arguments):
            self.messages += [(handler, node, sender, *arguments) for node in NODES if node != sender]
        else:
            self.leaders[sender] = None

    def deliver(self, _):
        if self.messages:
            handler, *arguments = message = self.messages.pop(self.random.randrange(len(self.messages)))
            fate = self.random.random()
            if fate < 0.05:
                self.messages.append(message)
            if fate < 0.8:
                handler(*arguments)

    def crash(self, node):
        self.memory[node], self.leaders[node] = self.synced[node], None

    def elect(self, node):
        self.leaders[node] = Leader(next(self.numbers))
        self.broadcast(node, self.on_prepare, self.leaders[node].round)

    def on_prepare(self, node, sender, number):
        if number < self.memory[node].promised:
            return False
        self.store(node, self.wrong != "promises without a sync", promised=number)
        self.on_promise(sender, node, number, self.memory[node])
        return True

    def on_promise(self, node, sender, number, disk):
        leader = self.leaders[node]
        if leader is None or leader.round != number or leader.is_elected:
            return
        leader.promises[sender] = disk
        if len(leader.promises) < MAJORITY:
            return
        leader.is_elected = True
        row = max(leader.promises.values(), key=lambda each: each.accepted).row
        if self.wrong == "applies a recovered row without a vote":
            leader.decided = row
        elif self.wrong != "ignores the row of the last leader":
            leader.open.changes = row
        leader.is_open = not (leader.open.changes or leader.decided)

    def copy(self, node):
        if (leader := self.leaders[node]) and leader.is_open:
            self.store(node, True, records=frozenset().union(*(disk.records for disk in self.memory)))
            leader.has_copied = True

    def command(self, node):
        leader = self.leaders[node]
        if leader is None or not leader.is_open:
            return
        seen = self.memory[node].records | leader.decided | leader.open.changes | (leader.voting or Entry()).changes
        if not leader.has_copied and self.wrong != "trusts its own records after an election":
            seen |= self.memory[self.random.choice([other for other in NODES if other != node])].records
        written = {next(self.numbers)} if self.random.random() < 0.6 else set()
        leader.open.changes |= written
        if not written and self.wrong == "answers reads without a vote":
            self.check(self.acknowledged, seen)
        else:
            leader.open.replies.append((self.acknowledged, seen | written))

    def vote(self, node):
        leader = self.leaders[node]
        if leader is None or not leader.is_elected or leader.voting:
            return
        entry = leader.voting = leader.open
        leader.open, leader.acks, leader.votes = Entry(), set(), leader.votes + 1
        row = entry.changes | (frozenset() if self.wrong == "drops an entry before it is applied" else leader.decided)
        records = leader.decided | (entry.changes if self.wrong == "applies undecided entries" else frozenset())
        syncs = bool(row or records or leader.votes == 1) and self.wrong != "acknowledges without a sync"
        self.broadcast(node, self.on_vote, (leader.round, leader.votes), row, records, syncs)

    def on_vote(self, node, sender, ballot, row, records, syncs):
        disk = self.memory[node]
        if ballot[0] < disk.promised and self.wrong != "ignores promises":
            return False
        if ballot > disk.accepted:
            self.store(node, False, accepted=ballot, row=row, promised=max(disk.promised, ballot[0]))
        self.store(node, syncs, records=disk.records | records)
        self.messages.append((self.on_ack, sender, node, ballot))
        return True

    def on_ack(self, node, sender, ballot):
        leader = self.leaders[node]
        if leader is None or not leader.voting or ballot != (leader.round, leader.votes):
            return
        leader.acks.add(sender)
        if len(leader.acks) < MAJORITY:
            return
        entry, leader.voting = leader.voting, None
        leader.decided = entry.changes
        leader.is_open = leader.is_open or not leader.decided
        for reply in entry.replies:
            self.check(*reply)

    def check(self, acknowledged_before, shown):
        if not acknowledged_before <= shown:
            raise Violation(f"a reply lacks the acknowledged writes {sorted(acknowledged_before - shown)}")
        if any(not (shown <= other or other <= shown) for other in self.shown):
            raise Violation("two replies fit no single order")
        self.shown.append(shown)
        self.acknowledged |= shown

    def run(self):
        # Each run has its own mix, because some violations need many elections and others a long term.
        steps = (self.deliver, self.command, self.vote, self.elect, self.crash, self.copy)
        weights = (16, 6, 8, self.random.choice((0.3, 1, 1, 3)), self.random.choice((0.2, 0.5, 2)), 0.3)
        self.elect(0)
        for step in self.random.choices(steps, weights, k=STEPS):
            leading = [node for node in NODES if self.leaders[node]]
            step(self.random.choice(leading if leading and step in (self.command, self.vote) else NODES))
        return len(self.shown)


class LogModelTest(unittest.TestCase):
    def test_the_rules_keep_every_reply_linearizable(self):
        seeds = 3000
        self.assertGreater(sum(World(seed, None).run() for seed in range(seeds)), seeds)

    def test_each_rule_is_needed(self):
        for wrong in WRONG_RULES:
            with self.subTest(wrong), self.assertRaises(Violation):
                for seed in range(50_000):
                    World(seed, wrong).run()


if __name__ == "__main__":
    unittest.main(verbosity=2)
