"""`./dev bench --http` with few requests: each has a cost, in both builds."""

import json
import os
import subprocess
import sys
import unittest

BENCH = os.path.join(os.environ["EDDY_ROOT"], "tools", "bench", "bench.py")


class HttpBenchTest(unittest.TestCase):
    def test_each_request_has_a_cost_in_both_builds(self):
        programs = os.environ["EDDY_BIN"]
        done = subprocess.run([sys.executable, BENCH, programs, "--http", "--quick", "--json", "--against", programs],
                              capture_output=True, text=True)
        self.assertEqual(done.returncode, 0, done.stderr[-3000:])
        rows = json.loads(done.stdout)["rows"]
        self.assertEqual([row["request"] for row in rows], ["HTTP PUT", "HTTP PUT, new key", "HTTP GET", "Redis SET", "Redis GET"])
        for row in rows:
            self.assertGreater(min(row["us"], row["other_us"]), 0, row)


if __name__ == "__main__":
    unittest.main()
