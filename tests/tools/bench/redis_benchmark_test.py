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


if __name__ == "__main__":
    unittest.main()
