"""./dev bench --cores measures every cell."""

import json
import os
import subprocess
import unittest


class CoresBenchTest(unittest.TestCase):
    def test_both_tables_are_whole(self):
        ended = subprocess.run([os.path.join(os.environ["EDDY_ROOT"], "tools", "bench", "bench.py"), os.environ["EDDY_BIN"], "--cores", "1,2", "--quick", "--json"],
                               capture_output=True, text=True, timeout=250)
        self.assertEqual(ended.returncode, 0, ended.stderr)
        said = json.loads(ended.stdout)
        self.assertEqual([row["cores"] for row in said["nodes"]], [1, 2] * 4)
        self.assertEqual([row["way"] for row in said["disk"]], ["processes", "databases", "families"] * 2)
        self.assertTrue(all(row["us"] > 0 for row in said["nodes"] + said["disk"]), said)


if __name__ == "__main__":
    unittest.main()
