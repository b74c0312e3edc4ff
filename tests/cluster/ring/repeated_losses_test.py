"""A node dies again and again while it fills."""

import os
import shutil
import unittest

import harness
from harness import OK, wait_until

# So much data keeps a new node filling for a minute.
SLOW_FILL = {"EDDY_BACKGROUND_BYTES_PER_SECOND": "64KiB"}
VALUES = {f"key{number}": os.urandom(10_000).hex() for number in range(200)}


class RepeatedLossesTest(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(harness.Cluster(3, environment={"EDDY_PARTITIONS": "16"}))
        self.n1, self.n2, self.n3 = self.cluster.nodes
        self.n1.put_new(VALUES)

    def versions(self):
        return self.n1.admin("cluster.show")["versions"]

    def replace_n3(self, settings):
        newest = self.versions()[-1]
        self.n3.kill()
        shutil.rmtree(self.n3.directory)
        self.n3.environment = settings
        self.n3.start("--replace", "n3")
        return lambda: self.versions()[-1] > newest

    def lose_n3_while_it_fills(self, times):
        for _ in range(times):
            wait_until(self.replace_n3(SLOW_FILL), "the new n3 to be admitted")
        self.assertEqual(len(self.versions()), times + 1)

    def assert_settles(self):
        ended = self.n1.ctl("cluster", "wait")
        self.assertEqual(ended.returncode, OK, ended)
        self.assertEqual(len(self.versions()), 1)
        self.n3.assert_holds(VALUES, "R", 3)

    def test_the_ring_takes_writes_and_settles(self):
        self.lose_n3_while_it_fills(6)
        self.n1.put_new({"late": "value"})
        wait_until(self.replace_n3({}), "the last n3 to be admitted")
        self.assert_settles()
        self.n3.assert_holds({"late": "value"})


if __name__ == "__main__":
    unittest.main()
