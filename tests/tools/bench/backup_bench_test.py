"""`./dev bench --backup` measures import, backup and restore at each size. How long they take does not matter here."""

import json
import os
import subprocess
import sys
import tempfile
import unittest

BENCH = os.path.join(os.environ["EDDY_ROOT"], "tools", "bench", "bench.py")


class Backup(unittest.TestCase):
    def test_each_operation_has_a_row_for_each_size(self):
        with tempfile.TemporaryDirectory() as folder:
            done = subprocess.run([sys.executable, BENCH, os.environ["EDDY_BIN"], "--backup", "--json", "--quiet", "--keys", "20,200",
                                   "--every", "1", "--dir", folder], capture_output=True, text=True, timeout=250)
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertEqual(os.listdir(folder), [], "the data is gone")
        self.assertEqual([(row["operation"], row["keys"]) for row in json.loads(done.stdout)["rows"]],
                         [(operation, keys) for operation in ("backup create", "backup restore", "import") for keys in (20, 200)])
        self.assertGreater(json.loads(done.stdout)["run"]["uploaded_bytes_per_written_byte"], 1)

    def test_the_history_is_measured_alone(self):
        done = subprocess.run([sys.executable, BENCH, os.environ["EDDY_BIN"], "--backup", "--history", "--quick", "--json", "--quiet"],
                              capture_output=True, text=True, timeout=250)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual(list(json.loads(done.stdout)["ratios"]), ["SET, on / off", "rewind, ten times the history"])


if __name__ == "__main__":
    unittest.main()
