"""A replicated log whose replicas move (node/features/log/database_log.h).

The log's row is the register of paxos.py, and holds the entries that a majority may not have
applied. Each vote also applies the previous entry to the records. The row and the records are
copied and handed over at different times. A leader runs one command at a time; the rules for
pipelined entries and unsynced votes are in tests/simulator/tests/log_model_test.py.

Invariants: the replies fit one order that respects real time. Every majority has all that was
acknowledged, in its latest row or in its records. So has a leader that trusts its disk.
"""

import dataclasses
from collections.abc import Generator
from typing import Any

from nodes import Call, Node, Steps
from paxos import Paxos, Round, Row, Writes
from world import Action, Violation
from wrong_rules import Wrong


@dataclasses.dataclass
class Term:
    round: Round
    epoch: int  # of the election
    votes: int = 0
    decided: Writes = frozenset()  # and not yet applied
    is_busy: bool = True
    has_all_records: bool = False


class Log(Paxos):
    KEYS = ("row", "records")
    EMPTY = {"row": Row(), "records": frozenset()}

    def __init__(self, seed: int | None = None, wrong: Wrong | None = None):
        super().__init__(seed, wrong)
        self.terms: dict[str, Term] = {}

    def join(self, key: str, ours: Any, theirs: Any) -> Any:
        return ours | theirs if key == "records" else super().join(key, ours, theirs)

    def actions(self) -> list[tuple[float, Action]]:
        return [(0.5, self.write), (2, self.at_leaders(self.command)),
                (0.7, self.at_leaders(self.compare)), (0.1, self.repair)]

    def at_leaders(self, action: Action) -> Action:
        def start_all(_: Node) -> Steps:
            for name in list(self.terms):
                self.start(self.nodes[name], action(self.nodes[name]))
            yield from ()
        return start_all

    def on_crash(self, node: Node) -> None:
        self.terms.pop(node.name, None)

    def on_handover(self, node: Node) -> None:
        if self.wrong is not Wrong.TERM_OUTLIVES_HANDOVER:
            self.terms.pop(node.name, None)

    def vote_and_apply(self, node: Node, row: Row, records: Writes) -> bool | None:
        if not self.vote(node, row):
            return None
        is_old = node.name in self.replicas(node.layout.old, "records")
        if is_old or self.wrong is not Wrong.APPLIES_TO_OLD_ONLY:
            self.store(node, "records", records)
        return True

    def append(self, node: Node, term: Term, entry: Writes) -> Generator[Call, bool, bool]:
        """One vote, which decides this entry and applies the previous one."""
        term.votes += 1
        row, records = Row((term.round, term.votes), term.round, term.decided | entry), term.decided
        if not self.is_replica(node) or not self.vote_and_apply(node, row, records):
            return False
        yield from self.quorum(node, "row", lambda each: self.vote_and_apply(each, row, records))
        term.decided = entry
        return True

    def write(self, node: Node) -> Steps:
        """Has the node elected, and runs a command."""
        if not self.is_replica(node):
            return
        round_, found = yield from self.elect(node)
        term = self.terms[node.name] = Term(round_, node.layout.epoch)
        if self.wrong is Wrong.COPY_EARNS_TRUST:
            term.has_all_records = (node.layout.epoch, node.name, "records") in self.copies
        # The row that was found may not have been decided, so it is voted on before it is applied.
        for entry in (found, frozenset[int]()):
            if not (yield from self.append(node, term, entry)):
                return
        term.is_busy = False
        yield from self.command(node)

    def compare(self, node: Node) -> Steps:
        """Anti-entropy brings the leader what all replicas of one epoch hold."""
        term = self.terms.get(node.name)
        if not term or term.is_busy or term.has_all_records or not self.is_replica(node):
            return
        call = Call(lambda replica: self.row(replica, "records"),
                    self.holders(node.layout, "records"))
        if (yield call):
            self.store(node, "records", frozenset().union(*call.answers.values()))
            term.has_all_records = True

    def command(self, node: Node) -> Steps:
        term, before = self.terms.get(node.name), self.acknowledged
        if not term or term.is_busy or not self.is_replica(node):
            return
        term.is_busy = True
        reads_disk = term.has_all_records
        if reads_disk:
            records = self.row(node, "records")
        else:
            answers = yield from self.quorum(
                node, "records", lambda replica: self.row(replica, "records"),
                is_fenced=self.wrong is not Wrong.RECORD_READS_ARE_UNFENCED)
            records = frozenset().union(*answers.values())
        entry = frozenset([next(self.numbers)])
        shown = records | term.decided | entry
        if self.terms.get(node.name) is term and (yield from self.append(node, term, entry)):
            term.is_busy = False
            self.reply(before, shown)
            if reads_disk and term.epoch < node.layout.epoch:
                self.events["disk reads in a term from an earlier epoch"] += 1

    def known_to(self, quorum: tuple[Node, ...]) -> Writes:
        return super().known_to(quorum).union(*(self.row(node, "records") for node in quorum))

    def check(self) -> None:
        super().check()
        for name, term in self.terms.items():
            if term.has_all_records and term.round == self.elected:
                if not self.acknowledged <= self.row(self.nodes[name], "records") | term.decided:
                    raise Violation("the leader trusts a disk that lacks an acknowledged write")
