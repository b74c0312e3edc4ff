"""`./dev soak --cache` in its shortest form: garbage collection keeps up, and disk use levels off."""

import json
import os
import subprocess
import sys
import tempfile
import unittest

SOAK = os.path.join(os.environ["EDDY_ROOT"], "tools", "bench", "soak.py")


class SoakCacheTest(unittest.TestCase):
    def test_disk_use_levels_off(self):
        with tempfile.TemporaryDirectory() as folder:
            # `timeout` asks it to end, so that its nodes end with it.
            done = subprocess.run(["timeout", "840", sys.executable, SOAK, os.environ["EDDY_BIN"], "--cache", "--quick", "--json",
                                   "--memory", "128M", "--dir", folder], capture_output=True, text=True)
        self.assertEqual(done.returncode, 0, done.stderr[-3000:] + done.stdout[-3000:])
        report = json.loads(done.stdout)
        self.assertLess(max(report["disk_bytes_max_by_third"]), report["written_bytes"])


if __name__ == "__main__":
    unittest.main()
