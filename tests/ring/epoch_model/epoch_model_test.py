"""A model of partitions that move one at a time (docs/internals/decisions/partition-moves.md).

The design is not built yet, and the model shares no code with Eddy. To run more seeds, or to find a
catching seed after a change of the model, see `explore.py --help`.
"""

import unittest
from collections.abc import Callable
from typing import Any

import schedules
from explore import explore
from log import Log
from paxos import Paxos
from quorums import Quorums
from tombstones import Tombstones
from world import Violation, World
from wrong_rules import Wrong

SEEDS = range(1, 41)

CATCHING_SEEDS: dict[Wrong, tuple[type[World], int]] = {
    Wrong.OLD_QUORUM_ONLY: (Paxos, 4),
    Wrong.COPY_OUTLIVES_EPOCH: (Paxos, 2),
    Wrong.LEAVER_IS_SKIPPED: (Quorums, 7),
    Wrong.REPAIRS_OLD_ONLY: (Quorums, 11),
    Wrong.N_CHANGES_AT_ONCE: (Quorums, 7),
    Wrong.STAYERS_NEVER_COPY: (Quorums, 16),
    Wrong.LISTED_NODES_NEVER_COPY: (Quorums, 5),
    Wrong.WALKS_THE_RING: (Quorums, 4),
    Wrong.APPLIES_TO_OLD_ONLY: (Log, 1),
    Wrong.COPY_EARNS_TRUST: (Log, 1),
}

COUNTEREXAMPLES: dict[Wrong, tuple[type[World], Callable[[Any], None]]] = {
    Wrong.NO_FENCE: (Paxos, schedules.sources_restart_after_the_copy),
    Wrong.FENCE_IN_MEMORY: (Paxos, schedules.sources_restart_after_the_copy),
    Wrong.ANSWERS_OUTLIVE_EPOCH: (Paxos, schedules.new_replica_answers_before_its_copy),
    Wrong.PARTIAL_SWITCH: (Paxos, schedules.move_of_two_replicas_is_cancelled_after_one_copy),
    Wrong.MAJORITY_OF_SURVIVORS: (Paxos, schedules.two_of_five_replicas_are_removed),
    Wrong.COPY_DROPS_PROMISES: (Paxos, schedules.election_spans_a_move),
    Wrong.NEW_ROUND_REPLACES_PROMISES: (Paxos, schedules.election_spans_a_move),
    Wrong.ELECTS_BY_OLD_ONLY: (Paxos, schedules.election_follows_the_copy),
    Wrong.WRITES_BACK_TO_OLD_ONLY: (Paxos, schedules.read_completes_a_change_after_the_copy),
    Wrong.ROUND_OUTLIVES_HANDOVER: (Paxos, schedules.returning_leader_gets_an_outdated_row),
    Wrong.TERM_OUTLIVES_HANDOVER: (Log, schedules.leader_returns_with_an_empty_disk),
    Wrong.RECORD_READS_ARE_UNFENCED: (Log, schedules.read_of_records_arrives_after_the_handover),
    Wrong.ASKS_REPLICAS_ONLY: (Tombstones, schedules.absent_member_holds_a_hint),
    Wrong.SKIPS_ABSENT_MEMBER: (Tombstones, schedules.absent_member_holds_a_hint),
    Wrong.SYNCHRONISES_OLD_ONLY: (Tombstones, schedules.new_replica_has_copied_the_value),
    Wrong.IGNORES_EPOCH: (Tombstones, schedules.former_replica_has_missed_the_switch),
    Wrong.IGNORES_JOINS: (Tombstones, schedules.put_is_resent_to_a_new_member),
    Wrong.RESEND_ESCAPES_FENCE: (Tombstones, schedules.put_is_resent_during_the_fence),
    Wrong.SERVES_REMOVED_MEMBERS: (Tombstones, schedules.removed_member_holds_a_hint),
}


class RulesTest(unittest.TestCase):
    def assert_holds(self, subject: type[World], *expected_events: str) -> None:
        events = explore(subject, SEEDS)
        for event in ("switches", "changes of n", *expected_events):
            self.assertGreater(events[event], 0, event)

    def test_strict_reads_are_fresh_while_replicas_and_n_change(self) -> None:
        self.assert_holds(Quorums, "reads")

    def test_a_key_stays_linearizable_although_rounds_outlast_epochs(self) -> None:
        self.assert_holds(Paxos, "writes in a round from an earlier epoch")

    def test_a_log_stays_linearizable_although_terms_outlast_epochs(self) -> None:
        self.assert_holds(Log, "disk reads in a term from an earlier epoch")

    def test_deleted_values_stay_deleted(self) -> None:
        self.assert_holds(Tombstones, "removals", "removals during a move")

    def test_the_counterexamples_do_not_break_the_rules(self) -> None:
        for subject, schedule in dict.fromkeys(COUNTEREXAMPLES.values()):
            with self.subTest(schedule.__name__):
                world = subject()
                schedule(world)
                world.check()
                world.settle()


class WrongRulesTest(unittest.TestCase):
    def test_each_has_a_seed_or_a_counterexample(self) -> None:
        self.assertCountEqual([*CATCHING_SEEDS, *COUNTEREXAMPLES], Wrong)

    def test_the_recorded_seeds_catch_them(self) -> None:
        for wrong, (subject, seed) in CATCHING_SEEDS.items():
            with self.subTest(wrong.name), self.assertRaisesRegex(Violation, "acknowledged write"):
                subject(seed, wrong).run()

    def test_the_counterexamples_catch_them(self) -> None:
        for wrong, (subject, schedule) in COUNTEREXAMPLES.items():
            with self.subTest(wrong.name), self.assertRaises(Violation):
                world = subject(wrong=wrong)
                schedule(world)
                # The others have to fail in a reply or a vote, and not only in an invariant.
                if isinstance(world, Tombstones):
                    world.check()


class LimitsTest(unittest.TestCase):
    def test_removing_a_majority_loses_writes(self) -> None:
        with self.assertRaisesRegex(Violation, "a reply lacks an acknowledged write"):
            schedules.majority_is_removed(Paxos())

    def test_a_removed_member_can_serve_a_stale_read_of_one_replica(self) -> None:
        with self.assertRaisesRegex(Violation, "a read misses an acknowledged write"):
            schedules.removed_member_answers_alone(Quorums())


if __name__ == "__main__":
    unittest.main(verbosity=2)
