"""`eddy-sim --hunt` shares its budget between the modes, goes on after a failure, and prints commands that repeat it."""

import os
import re
import subprocess
import unittest

SIMULATOR = os.path.join(os.environ["EDDY_BIN"], "eddy-sim")


def simulate(*arguments):
    return subprocess.run([SIMULATOR, *arguments], capture_output=True, text=True, check=False)


def rows(output):
    """The seeds and the failures of each mode."""
    found = re.findall(r"^(\S.*?) +(\d+) +\d+\.\d +(\d+)$", output, re.MULTILINE)
    return {mode: (int(seeds), int(failures)) for mode, seeds, failures in found}


class HuntTest(unittest.TestCase):
    def test_begins_with_one_seed_of_each_mode(self):
        hunt = simulate("--hunt", "1ms", "--jobs", "2", "--seeds", "1..9")
        self.assertEqual(hunt.returncode, 0, hunt.stdout)
        table = rows(hunt.stdout)
        self.assertEqual([table[mode] for mode in ("--thin-writes", "--thin-reads", "--regions", "total")],
                         [(1, 0), (1, 0), (0, 0), (2, 0)])

    def test_lists_every_failure_with_a_command_that_repeats_it(self):
        hunt = simulate("--hunt", "1ms", "--jobs", "3", "--seeds", "1..9", "--plant", "gossip-mute", "--nodes", "3", "--seconds", "1")
        self.assertEqual(hunt.returncode, 1, hunt.stdout)
        self.assertEqual(rows(hunt.stdout)["total"], (3, 3))
        failures = re.findall(r"^(BROKEN .*)\nsee it again: eddy-sim (.*) --trace$", hunt.stdout, re.MULTILINE)
        self.assertEqual(len(failures), 3)
        violation, command = failures[0]
        self.assertIn(violation, simulate(*command.split()).stdout)

    def test_prints_how_often_each_rule_was_checked(self):
        hunt = simulate("--hunt", "1ms", "--jobs", "2", "--seeds", "1..9", "--focus", "none", "--seconds", "2")
        self.assertRegex(hunt.stdout, r"(?m)^  a read shows earlier writes and deletes +2 +100 % +\d+ +\d+ %$")
        self.assertRegex(hunt.stdout, r"(?m)^  Redis: QueueJudge +2 +100 % +2 +100 %$")

    def test_refuses_a_budget_without_a_unit(self):
        hunt = simulate("--hunt", "10")
        self.assertEqual(hunt.returncode, 2)
        self.assertIn("such as 30s or 10m", hunt.stderr)


if __name__ == "__main__":
    unittest.main()
