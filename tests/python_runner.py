"""Runs one Python test file for ctest, and reports the cases that it skipped.

usage: python_runner.py SCRIPT [ARGUMENT..]

The file can import the modules of tests/cluster/support, and others by their path from the root.

If the variable EDDY_SKIPPED names a file, each skipped case appends a line with its reason. If every case was skipped, the
exit code is 77, which ctest shows as "Skipped". A file that runs unittest without any case fails.
"""

import os
import runpy
import sys
import unittest

SKIPPED = 77
NO_TESTS_RAN = 5  # unittest's exit code since Python 3.12


class Tally:
    def __init__(self, script):
        self.name = os.path.relpath(script, os.environ.get("EDDY_ROOT"))
        self.path = os.environ.get("EDDY_SKIPPED")
        self.used_unittest = False
        self.passed = 0
        self.skipped = 0

    def skip(self, case, reason):
        self.skipped += 1
        if self.path:
            # One write in append mode, so the lines of tests that run at once do not mix.
            with open(self.path, "a", encoding="utf-8") as file:
                file.write(" ".join(f"{self.name} {case}: {reason}".split()) + "\n")


def result_class(tally):
    class Result(unittest.TextTestResult):
        def startTestRun(self):
            super().startTestRun()
            tally.used_unittest = True

        def addSuccess(self, test):
            super().addSuccess(test)
            tally.passed += 1

        def addSubTest(self, test, subtest, err):
            super().addSubTest(test, subtest, err)
            tally.passed += err is None

        def addSkip(self, test, reason):
            super().addSkip(test, reason)
            tally.skip(test.id().replace("__main__.", ""), reason)

    return Result


def main():
    if len(sys.argv) < 2:
        return __doc__
    del sys.argv[0]
    script = sys.argv[0]
    sys.path[0] = os.path.dirname(os.path.abspath(script))
    tests = os.path.dirname(os.path.abspath(__file__))
    sys.path += [os.path.join(tests, "cluster", "support"), os.path.dirname(tests)]
    tally = Tally(script)
    unittest.TextTestRunner.resultclass = result_class(tally)
    try:
        runpy.run_path(script, run_name="__main__")
    except unittest.SkipTest as reason:
        print(f"skipped: {reason}")
        tally.skip("(all cases)", reason)
    except SystemExit as ended:
        if ended.code and not (tally.used_unittest and ended.code == NO_TESTS_RAN):
            return ended.code
    if tally.passed:
        return 0
    if tally.skipped:
        return SKIPPED
    return f"{script} has no test cases" if tally.used_unittest else 0


if __name__ == "__main__":
    sys.exit(main())
