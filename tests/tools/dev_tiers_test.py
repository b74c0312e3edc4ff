"""Every test is in one tier of ./dev test, and ./dev reports progress while a long command is silent.

usage: dev_tiers_test.py BUILD_DIR
"""

import json
import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

BUILD = sys.argv.pop(1)
TIERS = {"quick", "gate", "deep", "long"}


def start(script):
    return subprocess.Popen(["bash", "-euo", "pipefail", "-c", "source tools/dev/progress.sh; " + script], cwd=os.environ["EDDY_ROOT"],
                            env={**os.environ, "EDDY_PROGRESS_SECONDS": "0.05"}, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)


class TiersTest(unittest.TestCase):
    def test_every_test_is_in_one_tier_and_extended_is_gate_and_deep(self):
        # From another folder, because ctest would overwrite the log of the run that includes this test.
        with tempfile.TemporaryDirectory() as folder:
            Path(folder, "CTestTestfile.cmake").write_text(f'subdirs("{BUILD}")\n')
            tests = json.loads(subprocess.check_output(["ctest", "--show-only=json-v1"], cwd=folder))["tests"]
        self.assertGreater(len(tests), 200)
        for test in tests:
            labels = {label for each in test["properties"] if each["name"] == "LABELS" for label in each["value"]}
            self.assertEqual(len(labels & TIERS), 1, test["name"])
            self.assertEqual("extended" in labels, bool(labels & {"gate", "deep"}), test["name"])


class ProgressTest(unittest.TestCase):
    def test_a_silent_command_gets_lines_until_it_ends_and_keeps_its_exit_code(self):
        with start("with_progress compiling 'about 3 minutes' sh -c 'read line; exit 7'") as process:
            for _ in range(2):
                self.assertRegex(process.stdout.readline(), r"^Still compiling after \d+ min \d\d s, of about 3 minutes$")
            process.communicate("\n", timeout=60)
        self.assertEqual(process.returncode, 7)

    def test_the_estimate_follows_the_speed_and_number_of_cores(self):
        with start("probe_ms() { echo $((reference_probe_ms / 2)); }; estimate 2400 2; echo; estimate 2400 32") as process:
            self.assertEqual(process.communicate()[0], "about 10 minutes\nabout a minute")


if __name__ == "__main__":
    unittest.main()
