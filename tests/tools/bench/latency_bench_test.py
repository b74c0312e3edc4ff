"""./dev bench --fairness and --ycsb have a row for each store and case, and leave nothing behind."""

import json
import os
import shutil
import subprocess
import tempfile
import unittest


@unittest.skipUnless(shutil.which("redis-server"), "Redis is not installed")
class LatencyBenchTest(unittest.TestCase):
    def rows_of(self, *arguments):
        with tempfile.TemporaryDirectory() as folder:
            ended = subprocess.run([os.path.join(os.environ["EDDY_ROOT"], "tools", "bench", "bench.py"), os.environ["EDDY_BIN"],
                                    *arguments, "--quick", "--json", "--dir", folder], capture_output=True, text=True)
            self.assertEqual(ended.returncode, 0, ended.stderr)
            self.assertEqual(os.listdir(folder), [])
        return json.loads(ended.stdout)["rows"]

    def test_a_quiet_client_is_measured_beside_busy_ones(self):
        rows = self.rows_of("--fairness", "--store", "logged", "--clients", "1")
        self.assertEqual([row["case"] for row in rows], ["idle", "bulk", "large", "collections"])
        for row in rows:
            self.assertTrue(0 < row["p50_ms"] <= row["p99_ms"], row)
            self.assertEqual(row["busy_per_s"] > 0, row["case"] != "idle")

    def test_each_workload_runs_on_each_store(self):
        rows = self.rows_of("--ycsb", "--data", "1M", "--workload", "a,c", "--rate", "200", "--seconds", "1")
        stores = ["spread", "logged"] + (["kvrocks"] if shutil.which("kvrocks") else [])
        self.assertEqual([(row["workload"], row["store"]) for row in rows], [(workload, store) for workload in "ac" for store in stores])
        for row in rows:
            self.assertTrue(0 < row["p50_us"] <= row["p99_us"] <= row["p999_us"], row)


if __name__ == "__main__":
    unittest.main()
