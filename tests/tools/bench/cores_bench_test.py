"""./dev bench --cores measures every cell."""

import json
import os
import subprocess
import unittest


class CoresBenchTest(unittest.TestCase):
    def bench(self, *words):
        ended = subprocess.run([os.path.join(os.environ["EDDY_ROOT"], "tools", "bench", "bench.py"), os.environ["EDDY_BIN"], "--cores", "1,2",
                                "--quick", "--json", *words], capture_output=True, text=True, timeout=250)
        self.assertEqual(ended.returncode, 0, ended.stderr)
        return json.loads(ended.stdout), ended.stderr

    def test_the_table_is_whole(self):
        said, _ = self.bench()
        self.assertEqual([row["cores"] for row in said["nodes"]], [1, 2] * 4)
        self.assertTrue(all(row["us"] > 0 for row in said["nodes"]), said)

    def test_asking_for_the_disk_table_points_to_its_result(self):
        said, note = self.bench("--only", "disk")
        self.assertEqual(said, {"nodes": [], "disk": []})
        self.assertIn("docs/reference/benchmarks.md", note)


if __name__ == "__main__":
    unittest.main()
