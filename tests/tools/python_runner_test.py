"""tests/python_runner.py tells passed, failed and skipped test files apart, and records each skipped case."""

import os
import subprocess
import sys
import tempfile
import textwrap
import unittest
from pathlib import Path

RUNNER = Path(os.environ["EDDY_ROOT"], "tests", "python_runner.py")
PASSES = "def test_passes(self): pass\n"
FAILS = "def test_fails(self): self.fail()\n"
SKIPS = "def test_skips(self): self.skipTest('no\\nprogram')\n"
SKIPPED_LINE = "x_test.py Case.test_skips: no program"


def file_with(cases):
    return f"import unittest\nclass Case(unittest.TestCase):\n{textwrap.indent(cases, '    ')}unittest.main()\n"


class RunnerTest(unittest.TestCase):
    def outcome(self, source, *arguments):
        """The exit code, and the recorded lines."""
        with tempfile.TemporaryDirectory() as folder:
            script, skipped = Path(folder, "x_test.py"), Path(folder, "skipped")
            script.write_text(source)
            skipped.touch()
            ended = subprocess.run([sys.executable, RUNNER, script, *arguments], capture_output=True, timeout=60,
                                   env={**os.environ, "EDDY_ROOT": folder, "EDDY_SKIPPED": str(skipped)})
            return ended.returncode, skipped.read_text().splitlines()

    def test_a_skipped_case_is_recorded_and_hides_no_result(self):
        self.assertEqual(self.outcome(file_with(PASSES)), (0, []))
        self.assertEqual(self.outcome(file_with(PASSES + SKIPS)), (0, [SKIPPED_LINE]))
        self.assertEqual(self.outcome(file_with(FAILS + SKIPS)), (1, [SKIPPED_LINE]))

    def test_a_file_in_which_nothing_ran_is_skipped(self):
        self.assertEqual(self.outcome(file_with(SKIPS)), (77, [SKIPPED_LINE]))
        self.assertEqual(self.outcome(file_with("@classmethod\ndef setUpClass(cls): raise unittest.SkipTest('no server')\n" + PASSES)),
                         (77, ["x_test.py setUpClass (Case): no server"]))
        self.assertEqual(self.outcome("import unittest\nraise unittest.SkipTest('no module')\n"),
                         (77, ["x_test.py (all cases): no module"]))

    def test_a_file_without_cases_fails(self):
        self.assertEqual(self.outcome(file_with("pass\n")), (1, []))

    def test_a_plain_script_keeps_its_arguments_and_exit_code(self):
        for code in (0, 3):
            self.assertEqual(self.outcome("import sys\nsys.exit(int(sys.argv[1]))\n", str(code)), (code, []))


if __name__ == "__main__":
    unittest.main()
