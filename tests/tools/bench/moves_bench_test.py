"""`./dev bench --moves` lets a node join, and shows that each record comes once, also where the node is killed on the way. How long
anything takes does not matter here."""

import json
import os
import subprocess
import sys
import tempfile
import unittest

BENCH = os.path.join(os.environ["EDDY_ROOT"], "tools", "bench", "bench.py")


class Moves(unittest.TestCase):
    def test_a_node_that_joins_is_filled_and_goes_on_when_it_was_killed(self):
        with tempfile.TemporaryDirectory() as folder:
            done = subprocess.run([sys.executable, BENCH, os.environ["EDDY_BIN"], "--moves", "--json", "--quiet", "--records",
                                   "20000", "--value-bytes", "100", "--limit", "1MiB", "--dir", folder, "--only",
                                   "alone,interrupted"],
                                  capture_output=True, text=True, timeout=250)
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertEqual(os.listdir(folder), [], "the data is gone")
        shown = json.loads(done.stdout)
        self.assertGreater(shown["alone"]["records"], 10000, "three quarters of them")
        self.assertLess(shown["alone"]["records"], 20000, "each came once")
        self.assertGreater(shown["interrupted"]["records_before"], 0)
        self.assertLess(shown["interrupted"]["records_after"], shown["alone"]["records"], "only the rest comes then")

    def test_the_ring_benchmark_measures_a_join_idle_traffic_and_a_death(self):
        done = subprocess.run([sys.executable, BENCH, os.environ["EDDY_BIN"], "--ring", "--nodes", "4", "--quick", "--json"],
                              capture_output=True, text=True, timeout=250)
        self.assertEqual(done.returncode, 0, done.stderr)
        for figure in ("join_kilobytes", "idle_datagrams_per_node_second", "death_seconds"):
            self.assertGreater(json.loads(done.stdout)[figure], 0, figure)


if __name__ == "__main__":
    unittest.main()
