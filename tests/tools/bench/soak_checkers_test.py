"""The soak test's checkers accept what a correct cluster may do, and report each kind of fault."""

import concurrent.futures
import os
import sys
import tempfile
import unittest

sys.path.insert(0, os.path.join(os.environ["EDDY_ROOT"], "tools", "bench"))

from soak_parts.soak_clients import Lost, Refused  # noqa: E402
from soak_parts.soak_costs import Phase, Usage, judge_growth, judge_idleness, usage_of  # noqa: E402
from soak_parts.soak_database import Strings, outcome_of  # noqa: E402
from soak_parts.soak_ledgers import Jobs, Outcome, Session, Versions  # noqa: E402


class VersionsTest(unittest.TestCase):
    def setUp(self):
        self.versions = Versions(3)
        self.versions.note(0, 11, Outcome.DONE)
        self.versions.note(0, 12, Outcome.DONE)
        self.versions.note(1, 22, Outcome.DONE)

    def test_only_the_last_acknowledged_version_is_right(self):
        self.assertIsNone(self.versions.judge(0, 12))
        self.assertIn("has version 11", self.versions.judge(0, 11))
        self.assertIn("is missing", self.versions.judge(0, 0))

    def test_a_write_of_unknown_outcome_may_show_but_a_refused_one_may_not(self):
        self.versions.note(0, 13, outcome_of(Lost()))
        self.versions.note(0, 14, outcome_of(Refused("EDDYUNKNOWN it may be stored")))
        self.versions.note(0, 15, outcome_of(Refused("TRYAGAIN nothing written")))
        for version in (12, 13, 14):
            self.assertIsNone(self.versions.judge(0, version))
        self.assertIn("has version 15", self.versions.judge(0, 15))

    def test_an_index_shows_exactly_the_current_items_of_a_group(self):
        self.assertIsNone(self.versions.judge_group(2, 10, {0: 12, 1: 22}))
        self.assertIsNone(self.versions.judge_group(0, 10, {}))
        self.assertIn("key 1 is missing", self.versions.judge_group(2, 10, {0: 12}))
        self.assertIn("has version 11", self.versions.judge_group(1, 10, {0: 11}))
        self.assertIn("belongs to group 2", self.versions.judge_group(1, 10, {0: 12}))

    def test_an_item_may_be_missing_only_if_an_unknown_write_may_have_moved_it(self):
        self.versions.note(1, 32, Outcome.UNKNOWN)
        self.assertIn("key 1 is missing", self.versions.judge_group(2, 10, {0: 12}))
        self.versions.note(1, 33, Outcome.UNKNOWN)
        self.assertIsNone(self.versions.judge_group(2, 10, {0: 12}))

    def test_a_string_must_have_all_bytes_of_its_own_write(self):
        strings = Strings(None, 1000, 100, seed=1)
        strings.versions.note(3, 7, Outcome.DONE)
        self.assertIsNone(strings.judge(3, strings.value(3, 7)))
        self.assertIn("is missing", strings.judge(3, None))
        self.assertIn("has version 6", strings.judge(3, strings.value(3, 6)))
        for value in (strings.value(3, 7)[:-1], strings.value(4, 7), b""):
            self.assertIn("no client wrote", strings.judge(3, value))


class JobsTest(unittest.TestCase):
    def setUp(self):
        self.jobs = Jobs()
        for job, outcome in enumerate((Outcome.DONE, Outcome.UNKNOWN, Outcome.REFUSED, Outcome.DONE), 1):
            self.jobs.note(job, outcome)

    def test_each_job_comes_once_and_one_of_unknown_outcome_may_come_late(self):
        for job in (1, 4, 2):
            self.assertIsNone(self.jobs.judge_taken(job))
            self.assertIn("twice", self.jobs.judge_taken(job))
        self.assertIn("refused", self.jobs.judge_taken(3))

    def test_acknowledged_jobs_keep_their_order(self):
        self.assertIsNone(self.jobs.judge_taken(4))
        self.assertIn("after job 4", self.jobs.judge_taken(1))

    def test_an_undelivered_job_must_still_be_stored(self):
        self.jobs.judge_taken(4)
        self.assertIsNone(self.jobs.judge_remaining([1]))
        self.assertIn("such as job 1", self.jobs.judge_remaining([2, 4]))


class SessionTest(unittest.TestCase):
    def test_a_session_exists_until_its_expiry_and_no_longer(self):
        session = Session(1, expires_from=100, expires_by=104)
        self.assertIsNone(session.judge(True, 90, 91))
        self.assertIn("is missing", session.judge(False, 90, 91))
        self.assertIsNone(session.judge(False, 110, 111))
        self.assertIn("still exists", session.judge(True, 110, 111))
        for exists in (False, True):
            self.assertIsNone(session.judge(exists, 102, 102))
            self.assertIsNone(session.judge(exists, 90, 111))


class CostsTest(unittest.TestCase):
    def test_reads_and_writes_may_each_double_for_an_operation(self):
        first = Phase(10, Usage(read=50_000, written=900_000))
        self.assertEqual(judge_growth(first, Phase(20, Usage(read=200_000, written=3_600_000)), 0), [])
        self.assertIn("read 10,200 bytes", *judge_growth(first, Phase(5, Usage(read=51_000)), 10**9))
        self.assertIn("wrote 181,000 bytes", *judge_growth(first, Phase(10, Usage(written=1_810_000)), 10**9))

    def test_a_first_phase_without_reads_still_sets_a_limit(self):
        self.assertEqual(judge_growth(Phase(1, Usage()), Phase(1, Usage(read=2000)), 0), [])
        self.assertEqual(len(judge_growth(Phase(1, Usage()), Phase(1, Usage(read=3000)), 0)), 1)

    def test_compactions_may_rewrite_the_files_once_more(self):
        last = Phase(10, Usage(compaction_read=10**6, compaction_written=10**6))
        self.assertEqual(judge_growth(Phase(10, Usage()), last, 10**6), [])
        self.assertEqual(len(judge_growth(Phase(10, Usage()), last, 10**6 // 2)), 2)

    def test_a_node_that_reads_writes_compacts_or_spins_is_not_idle(self):
        self.assertIsNone(judge_idleness("n1", Usage(written=50_000), 0.2, 10))
        for usage, cpu_seconds in ((Usage(read=10**6), 0), (Usage(written=10**6), 0), (Usage(compaction_read=10**6), 0), (Usage(), 2)):
            self.assertIn("n1 does not fall idle", judge_idleness("n1", usage, cpu_seconds, 10))

    def test_reads_count_unless_the_main_thread_makes_them(self):
        before = usage_of([os.getpid()])
        with tempfile.TemporaryFile() as file, concurrent.futures.ThreadPoolExecutor() as pool:
            os.write(file.fileno(), bytes(3 * 10**6))
            os.pread(file.fileno(), 2 * 10**6, 0)
            pool.submit(os.pread, file.fileno(), 10**6, 0).result()
        used = usage_of([os.getpid()]) - before
        self.assertEqual((round(used.read / 10**6), round(used.written / 10**6)), (1, 3))


if __name__ == "__main__":
    unittest.main()
