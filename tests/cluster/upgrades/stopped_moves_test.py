"""Clusters that an earlier version has left in the middle of a move open whole, and complete it. tests/storage/golden/make_moves.py
has made them."""

import json
import os
import shutil
import tarfile
import tempfile
import unittest

from harness import OK, Cluster

MOVES = os.path.join(os.environ["EDDY_ROOT"], "tests", "storage", "golden", "moves")


class StoppedMovesTest(unittest.TestCase):
    def start(self, name):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        with tarfile.open(os.path.join(MOVES, name + ".tar.xz")) as archive:
            archive.extractall(folder)
        with open(os.path.join(folder, "move.json"), encoding="utf-8") as file:
            self.move = json.load(file)
        self.cluster = self.enterContext(Cluster(len(self.move["regions"]), start=False))
        for node, region in zip(self.cluster.nodes, self.move["regions"]):
            node.region = region
            shutil.move(os.path.join(folder, node.name), node.directory)
        self.cluster.start()
        self.n1 = self.cluster.nodes[0]

    def ctl(self, *words):
        ended = self.n1.ctl(*words)
        self.assertEqual(ended.returncode, OK, ended)
        return ended.stdout

    def assert_whole(self, node):
        wanted = {key: [key.encode() * self.move["repeats"]] for key in self.move["keys"]} | dict.fromkeys(self.move["deleted"], [])
        with node.resp() as client:
            for bucket in self.move["buckets"]:
                wrong = [key for key, values in wanted.items() if client.ask("EDDY.GET", bucket, key)[1] != values]
                self.assertEqual(wrong, [], (node.name, bucket))

    def assert_settles(self):
        self.ctl("cluster", "wait")
        self.assertEqual(len(self.n1.admin("cluster.show")["versions"]), 1)
        self.assert_whole(self.cluster.nodes[-1])

    def check(self, name):
        self.start(name)
        self.assert_whole(self.n1)
        self.assert_settles()

    def test_a_hold_at_format_19_ends(self):
        self.check("held")
        self.assertIn("had format 19, and now has 20", self.n1.log())
        self.assertEqual(json.loads(self.ctl("upgrade", "status", "--json"))["state"], "finished")

    def test_a_join(self):
        self.check("join")

    def test_a_join_by_partition(self):
        self.check("join-by-partition")

    def test_a_second_region(self):
        self.check("second-region")

    def test_a_change_of_n(self):
        self.check("change-of-n")

    def test_losses_keep_their_marks(self):
        self.start("losses")
        self.ctl("cluster", "wait")
        marks = self.n1.admin("settings.show")["values"]["lost_buckets"]["value"]["partitions"]
        for bucket, recorded in self.move["lost"]["partitions"].items():
            self.assertLessEqual(set(recorded["lost"]), set(marks[bucket]["lost"]), bucket)
            self.assertEqual(marks[bucket]["refuses"], recorded["refuses"], bucket)
        self.ctl("cluster", "accept-loss", "--all", "--yes")
        self.cluster.wait_for_settings()
        self.assert_settles()


if __name__ == "__main__":
    unittest.main()
