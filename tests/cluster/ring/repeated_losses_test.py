"""A node dies again and again while it fills, also in a ring that the programs of 0.5 in EDDY_OLD_BIN have frozen that way."""

import os
import shutil
import unittest

import harness
from harness import OK, wait_until

OLD_PROGRAMS = os.environ.get("EDDY_OLD_BIN", "")
# So much data keeps a new node filling for a minute.
SLOW_FILL = {"EDDY_BACKGROUND_BYTES_PER_SECOND": "64KiB"}
VALUES = {f"key{number}": os.urandom(10_000).hex() for number in range(200)}


class RepeatedLossesTest(unittest.TestCase):
    def start(self, eddyd):
        self.cluster = self.enterContext(harness.Cluster(3, start=False, environment={"EDDY_PARTITIONS": "16"}))
        self.cluster.eddyd = eddyd
        self.cluster.start()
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
        self.start(harness.EDDYD)
        self.lose_n3_while_it_fills(6)
        self.n1.put_new({"late": "value"})
        wait_until(self.replace_n3({}), "the last n3 to be admitted")
        self.assert_settles()
        self.n3.assert_holds({"late": "value"})

    @unittest.skipUnless(OLD_PROGRAMS, "EDDY_OLD_BIN does not name the programs of the previous release")
    def test_an_upgrade_frees_a_frozen_ring(self):
        self.start(os.path.join(OLD_PROGRAMS, "eddyd"))
        self.lose_n3_while_it_fills(3)
        self.cluster.eddyd = harness.EDDYD
        self.n1.stop()
        self.n1.restart()
        is_admitted = self.replace_n3({})
        wait_until(lambda: "n2 to run version 0.6" in str(self.n1.admin("cluster.show")["waiting"]), "n1 to name the old node")
        self.n2.stop()
        self.n2.restart()
        wait_until(is_admitted, "the last n3 to be admitted")
        self.assert_settles()


if __name__ == "__main__":
    unittest.main()
