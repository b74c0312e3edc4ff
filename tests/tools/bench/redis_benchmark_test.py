"""./dev bench --redis-benchmark compares Eddy with each store that is installed."""

import json
import os
import shutil
import subprocess
import unittest


class RedisBenchmarkTest(unittest.TestCase):
    @unittest.skipUnless(shutil.which("redis-server"), "Redis is not installed")
    def test_each_depth_has_its_tests_and_their_mean(self):
        ended = subprocess.run([os.path.join(os.environ["EDDY_ROOT"], "tools", "bench", "bench.py"), os.environ["EDDY_BIN"],
                                "--redis-benchmark", "--quick", "--json", "--test", "rpop,lpush"], capture_output=True, text=True)
        self.assertEqual(ended.returncode, 0, ended.stderr)
        rows = json.loads(ended.stdout)["rows"]
        self.assertEqual([(row["depth"], row["test"]) for row in rows],
                         [(depth, test) for depth in (1, 16) for test in ("lpush", "rpop", "mean")])
        for row in rows:
            self.assertAlmostEqual(row["of_redis"], row["eddy_per_s"] / row["redis_per_s"], places=2)
            self.assertEqual("of_kvrocks" in row, bool(shutil.which("kvrocks")))

    @unittest.skipUnless(shutil.which("redis-server"), "Redis is not installed")
    def test_a_pop_runs_for_a_given_time(self):
        ended = subprocess.run([os.path.join(os.environ["EDDY_ROOT"], "tools", "bench", "bench.py"), os.environ["EDDY_BIN"],
                                "--redis-benchmark", "--quick", "--json", "--test", "spop", "--depth", "1", "--seconds", "1"],
                               capture_output=True, text=True)
        self.assertEqual(ended.returncode, 0, ended.stderr)
        rows = json.loads(ended.stdout)["rows"]
        self.assertEqual([(row["test"], row["eddy_per_s"] > 0) for row in rows], [("spop", True), ("mean", True)])


if __name__ == "__main__":
    unittest.main()
