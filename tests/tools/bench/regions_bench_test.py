"""./dev bench --regions measures every figure, and finds the same data in both regions."""

import json
import os
import subprocess
import unittest


class RegionsBenchTest(unittest.TestCase):
    def test_the_tables_are_whole(self):
        bench = os.path.join(os.environ["EDDY_ROOT"], "tools", "bench", "bench.py")
        ended = subprocess.run([bench, os.environ["EDDY_BIN"], "--regions", "--quick", "--json"], capture_output=True, text=True,
                               timeout=250)
        self.assertEqual(ended.returncode, 0, ended.stderr)
        said = json.loads(ended.stdout)
        self.assertEqual([row["command"] for row in said["latency"]], ["SET", "GET", "INCR", "HSET"])
        # The values are random, so they cannot be compressed.
        self.assertGreater(said["set_bytes"], 100)
        self.assertLess(said["hset_pipelined_bytes"], 300)
        self.assertLess(said["rewritten_records"], 1.1)
        self.assertGreater(said["overflow_keys_per_second"], 0)
        self.assertEqual([(row["outage"], row["wrong_after_healing"]) for row in said["outages"]], [("cut", 0), ("killed", 0)])


if __name__ == "__main__":
    unittest.main()
