"""The package that `./dev deb` builds has the profile-guided eddyd, and that program passes tests with real processes."""

import filecmp
import glob
import os
import sys
import tempfile
import unittest

sys.path.insert(0, os.path.join(os.environ["EDDY_ROOT"], "tests", "cluster", "support"))
import harness  # noqa: E402
from commands import ROOT, Commands, require_debian_compiler  # noqa: E402

must = Commands(harness.daemon_environment()).must
PROCESS_TESTS = ("redis/types_test", "clients/http_test", "redis/functions_test", "operations/kill_test",
                 "operations/rot_test", "redis/transactions_test")


def setUpModule():
    require_debian_compiler()


class ProfileGuidedTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = cls.enterClassContext(tempfile.TemporaryDirectory())
        must("./dev", "deb", seconds=3600)
        package = max(glob.glob(os.path.join(ROOT, "build/release/eddy_*.deb")), key=os.path.getmtime)
        must("dpkg-deb", "-x", package, cls.folder)
        cls.bin = os.path.join(cls.folder, "usr/bin")

    def test_the_package_has_the_server_that_was_compiled_with_a_profile(self):
        stripped = os.path.join(self.folder, "stripped")
        must("strip", "-o", stripped, "build/pgo/bin/eddyd")
        self.assertTrue(filecmp.cmp(stripped, os.path.join(self.bin, "eddyd"), shallow=False))
        self.assertNotIn("__gcov", must("nm", "build/pgo/bin/eddyd"), "it is still instrumented")
        self.assertTrue(glob.glob(os.path.join(ROOT, "build/pgo/node/**/*.gcda"), recursive=True))

    @unittest.skipUnless(os.uname().machine == "x86_64", "Eddy replaces it only on x86-64")
    def test_it_still_replaces_the_checksum_function_of_rocksdb(self):
        self.assertIn(" T rocksdb::crc32c::Extend(", must("nm", "--dynamic", "--demangle", os.path.join(self.bin, "eddyd")))

    def test_a_second_build_does_not_train_again(self):
        self.assertNotIn("Optimising", must("./dev", "build", "--preset", "pgo", "--programs", seconds=3600))

    def test_it_passes_process_tests(self):
        tests = Commands(harness.daemon_environment(EDDY_ROOT=ROOT, EDDY_BIN=self.bin))
        for name in PROCESS_TESTS:
            with self.subTest(name):
                tests.must(sys.executable, "tests/python_runner.py", f"tests/cluster/{name}.py", seconds=600)


if __name__ == "__main__":
    unittest.main(verbosity=2)
