"""Holding and finishing an upgrade, on directories that the previous release has left. tests/matrix/rollback.py runs its programs."""

import json
import os
import shutil
import subprocess
import unittest

import harness
from harness import OK, Cluster, wait_until

OLD_DATA = os.path.join(os.environ["EDDY_ROOT"], "tests", "storage", "golden", "9238792a")
OLD_FORMAT = 20


class UpgradeHoldTest(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(2, start=False))
        self.n1, self.n2 = self.cluster.nodes
        for node in self.cluster.nodes:
            shutil.copytree(os.path.join(OLD_DATA, node.name), node.directory)

    def upgrade(self, node, *words):
        ended = node.ctl("upgrade", *words, "--json")
        self.assertEqual(ended.returncode, OK, ended)
        return json.loads(ended.stdout)

    def assert_refused(self, verb, text):
        ended = self.n1.ctl("upgrade", verb)
        self.assertNotEqual(ended.returncode, OK, ended)
        self.assertIn(text, ended.stderr)

    def format_after_stop(self, node):
        node.stop()
        return json.loads(subprocess.check_output([harness.EDDYCTL, "inspect", node.directory, "--json"], timeout=60))["format"]

    def test_a_hold_lasts_through_restarts_and_joins_until_the_finish(self):
        self.n1.start()
        wait_until(lambda: b"not held" in self.n1.ctl("upgrade", "status").stdout, "n1 to answer")
        self.assertEqual(self.upgrade(self.n1, "hold")["state"], "held")
        self.assert_refused("finish", b"n2 is unreachable")
        self.n2.restart()
        self.cluster.add().restart()
        self.assertEqual([self.format_after_stop(node) for node in self.cluster.nodes], [OLD_FORMAT] * 3)

        self.cluster.start()
        self.assertEqual(self.n1.ctl("wait", "--safe-to-stop", "n2").returncode, OK)
        for command in ("status", "doctor", "history"):
            self.assertIn(b"held at format 20", b" ".join(self.n2.ctl(command).stdout.split()), command)
        shown = self.upgrade(self.n2, "status")
        self.assertTrue(shown["can_roll_back"] and shown["waiting_features"], shown)
        self.assertIn(f"\n  - {shown['waiting_features'][0]}\n", self.n2.ctl("upgrade", "status").stdout.decode())
        self.assertEqual(shown["members_without_hold"], [])
        self.assert_refused("finish", b"--yes")
        shown = self.upgrade(self.n2, "finish", "--yes")
        self.assertFalse(shown["can_roll_back"] or shown["waiting_features"], shown)
        self.assert_refused("hold", b"there is no upgrade to hold")
        self.assertGreater(self.format_after_stop(self.n2), OLD_FORMAT)

        # It never hears from n2.
        newcomer = self.cluster.add()
        newcomer.restart()
        self.assertEqual(newcomer.counter("now_common_format"), shown["common_format"])

    def test_the_setting_holds_an_upgrade_of_all_nodes_at_once(self):
        self.n2.environment = {"EDDY_HOLD_UPGRADE": "true"}
        self.cluster.start()
        wait_until(lambda: self.n1.counter("now_upgrade_held"), "n1 to learn of the hold")
        self.upgrade(self.n1, "finish", "--yes")
        self.n2.stop()
        self.n2.restart()
        self.assertEqual(self.n2.counter("now_upgrade_held"), 0)

    def test_the_setting_does_not_hold_a_new_cluster(self):
        with Cluster(3, environment={"EDDY_HOLD_UPGRADE": "true"}) as cluster:
            wait_until(lambda: self.upgrade(cluster.nodes[0], "status")["state"] == "finished", "the newest format")

    def test_without_a_hold_it_finishes_by_itself(self):
        self.cluster.start()
        wait_until(lambda: self.upgrade(self.n1, "status")["state"] == "finished", "the finish")


if __name__ == "__main__":
    unittest.main()
