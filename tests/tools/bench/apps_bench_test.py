"""./dev bench --apps measures every store with every library. Needs Debian's python3-celery and ruby-sidekiq, and npm's bullmq in
NODE_PATH. A test whose library is missing skips."""

import json
import os
import subprocess
import unittest

STORES = ["redis", "redis-wait", "eddy", "eddy-other", "linearizable"]


class AppsBenchTest(unittest.TestCase):
    def assert_measures(self, app):
        ended = subprocess.run([os.path.join(os.environ["EDDY_ROOT"], "tools", "bench", "bench.py"), os.environ["EDDY_BIN"], "--apps",
                                "--quick", "--json", "--seconds", "1", "--app", app, "--store", ",".join(STORES)],
                               capture_output=True, text=True, timeout=250)
        if "is not installed" in ended.stderr:
            self.skipTest(ended.stderr.strip())
        self.assertEqual(ended.returncode, 0, ended.stderr)
        rows = json.loads(ended.stdout)["rows"]
        self.assertEqual([(row["app"], row["store"]) for row in rows], [(app, store) for store in STORES])
        self.assertEqual((rows[0]["of_redis"], rows[2]["of_eddy"]), (1, 1))
        self.assertTrue(all(row["cpu_us_per_job"] > 0 for row in rows), rows)

    def test_bullmq(self):
        self.assert_measures("bullmq")

    def test_sidekiq(self):
        self.assert_measures("sidekiq")

    def test_celery(self):
        self.assert_measures("celery")


if __name__ == "__main__":
    unittest.main()
