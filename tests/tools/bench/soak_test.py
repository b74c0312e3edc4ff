"""`./dev soak` with little data and less time: every kind of write and of restart, all that was acknowledged is there in the end,
nothing is left behind; and it says no where it must."""

import json
import os
import subprocess
import sys
import tempfile
import unittest

ROOT = os.environ["EDDY_ROOT"]
sys.path.insert(0, os.path.join(ROOT, "tools", "bench"))
from soak_parts.soak_records import Records


def soak(*words):
    """The ended process. One that takes too long is told to end, and not killed, so that its nodes end with it."""
    command = ["timeout", "570", sys.executable, os.path.join(ROOT, "tools", "bench", "soak.py"), os.environ["EDDY_BIN"], *words]
    return subprocess.run(command, capture_output=True, text=True)


class SoakTest(unittest.TestCase):
    def test_what_was_acknowledged_outlives_restarts_and_a_lost_disk(self):
        with tempfile.TemporaryDirectory() as folder:
            done = soak("--json", "--minutes", "0.2", "--data", "64M", "--memory", "68M", "--dir", folder)
            self.assertEqual(done.returncode, 0, done.stderr[-3000:] + done.stdout[-3000:])
            self.assertEqual(os.listdir(folder), [])
        report = json.loads(done.stdout)
        self.assertTrue(report["kept"])
        self.assertEqual({row["what"] for row in report["restarts"]}, {"stopped", "killed", "lost"})
        self.assertEqual([row["what"] for row in report["costs"]],
                         ["new keys", "reads", "reads with a write", "a queue, with slow consumers", "all kinds, with restarts",
                          "every key at n1", "every key at n2", "every key at n3"])
        for row in report["costs"]:
            self.assertGreater(row["ops_per_s"], 0, row)
        self.assertEqual([row["what"] for row in report["applications"]], ["logged database", "indexed table"])
        for row in report["applications"]:
            self.assertGreater(row["operations"], row["failures"], row)
        self.assertEqual([row["what"] for row in report["healthy_phases"]], ["first", "last"])
        for row in report["healthy_phases"]:
            self.assertGreater(row["written_bytes_per_op"], 0, row)
        self.assertIsNotNone(report["idle_after_s"])

    def test_bad_input_is_refused_with_what_to_do(self):
        for words, says in ((("--minutes", "0"), "--minutes"), (("--data", "1M"), "--data must be"), (("--data", "much"), "--data"),
                            (("--nodes", "2"), "--nodes"), (("--data", "1000G"), "less --data"),
                            (("--dir", "/nowhere"), "make it first")):
            refused = soak(*words)
            self.assertNotEqual(refused.returncode, 0, words)
            self.assertIn(says, refused.stderr)
            self.assertEqual(refused.stdout, "")


class RecordsTest(unittest.TestCase):
    """What the soak takes for right and wrong."""

    def setUp(self):
        self.records = Records(7, 1 << 20)

    def judge(self, *writes, key=3):
        return self.records.judge(key, [self.records.value(key, write) for write in writes])

    def test_the_last_write_is_there_and_nothing_else(self):
        self.records.replaced(3, 1, set())
        self.records.replaced(3, 2, {1})
        self.assertIsNone(self.judge(2))
        self.assertIn("lost", self.judge())
        self.assertIn("write 1, which was replaced", self.judge(1, 2))
        self.assertIn("no client wrote", self.records.judge(3, [b"3 2 and more"]))

    def test_siblings_stay_until_they_are_replaced_and_what_is_deleted_stays_so(self):
        self.records.replaced(3, 1, set())
        self.records.added(3, 2)
        self.assertIsNone(self.judge(2, 1))
        self.assertIn("lost", self.judge(2))
        self.records.replaced(3, 0, {1, 2})
        self.assertIsNone(self.judge())
        self.assertIn("deleted", self.judge(2))

    def test_a_write_of_unknown_outcome_may_be_there_or_not_until_it_was_seen_and_replaced(self):
        self.records.replaced(3, 1, set())
        self.records.unknown(3, 2, adds=False)
        for shown in ((1,), (2,), (1, 2)):
            self.assertIsNone(self.judge(*shown))
        self.assertIn("lost", self.judge())
        self.records.replaced(3, 3, {1})
        self.assertIsNone(self.judge(3, 2), "it comes late")
        self.assertIn("write 1", self.judge(3, 1))
        self.records.replaced(3, 4, {2, 3})
        self.assertFalse(self.records.unsure)
        self.assertIsNone(self.judge(4))

    def test_what_expires_is_gone_in_the_end(self):
        self.records.replaced(3, 1, set(), expires=True)
        self.assertIsNone(self.judge(1))
        self.assertIsNone(self.judge())
        self.records.expire()
        self.assertIn("expired", self.judge(1))


if __name__ == "__main__":
    unittest.main()
