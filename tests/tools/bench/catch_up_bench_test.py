"""`./dev bench --catch-up` with little data: both nodes catch up under writes, and nothing is lost or left behind."""

import json
import os
import subprocess
import sys
import tempfile
import unittest

BENCH = os.path.join(os.environ["EDDY_ROOT"], "tools", "bench", "bench.py")


def bench(*words):
    command = ["timeout", "270", sys.executable, BENCH, os.environ["EDDY_BIN"], "--catch-up", *words]
    return subprocess.run(command, capture_output=True, text=True)


class CatchUpBenchTest(unittest.TestCase):
    def test_both_nodes_catch_up_and_every_key_is_checked(self):
        with tempfile.TemporaryDirectory() as folder:
            done = bench("--quick", "--json", "--data", "4M", "--rate", "200", "--dir", folder)
            self.assertEqual(done.returncode, 0, done.stderr[-3000:] + done.stdout[-3000:])
            self.assertEqual(os.listdir(folder), [])
        load, healthy, crash, replace, check = json.loads(done.stdout)["phases"]
        self.assertGreater(healthy["written_bytes_per_write"], 2000)
        self.assertNotEqual(crash["node"], replace["node"])
        for row in (crash, replace):
            self.assertGreater(row["ops_per_s"], 0, row)
            self.assertGreater(row["in_sync_s"], 0, row)
        # The crashed node gets hints instead.
        self.assertGreater(replace["records_copied"], 0, replace)
        self.assertEqual((check["keys"], check["wrong"]), (load["keys"], 0))

    def test_a_spread_bucket_and_a_table_and_another_build(self):
        for kind, more in (("spread", ("--against", os.environ["EDDY_BIN"])), ("table", ())):
            done = bench("--quick", "--json", "--data", "1M", "--rate", "100", "--kind", kind, *more)
            self.assertEqual(done.returncode, 0, done.stderr[-3000:] + done.stdout[-3000:])
            result = json.loads(done.stdout)
            for build in (result, result["other"]) if more else (result,):
                load, healthy, _, _, check = build["phases"]
                self.assertGreater(healthy["ops_per_s"], 0)
                self.assertEqual((check["keys"], check["wrong"]), (load["keys"], 0))

    def test_bad_input_is_refused(self):
        for words in (("--data", "0"), ("--rate", "0"), ("--value-bytes", "2000000")):
            refused = bench(*words)
            self.assertEqual(refused.returncode, 2, words)
            self.assertIn(words[0], refused.stderr.splitlines()[-1])


if __name__ == "__main__":
    unittest.main()
