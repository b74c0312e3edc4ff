"""Imports from running servers, files and clusters of each Redis and Valkey version.

EDDY_REDIS_SERVERS lists the server programs, separated by colons."""

import os
import unittest

import harness
import migrate_redis_test
import migrate_test
import redis_data

PROGRAMS = [program for program in os.environ.get("EDDY_REDIS_SERVERS", "").split(":") if program]


class VersionTest(migrate_redis_test.IntoOneNode):
    def test_the_server_and_its_file_give_the_same_data(self):
        if not PROGRAMS:
            self.skipTest("EDDY_REDIS_SERVERS names no server programs")
        old = self.server()
        redis_data.fill(old)
        redis_data.add_what_is_new(old)
        old.ask("RPUSH", "list:2097146", os.urandom(2_097_146), "after")
        old.ask("SAVE")
        live = self.run_import(old.url)
        for key in old.ask("KEYS", "*"):
            if old.ask("TYPE", key) == b"stream":
                self.assertEqual(self.eddy.ask("XRANGE", key, "-", "+"), old.ask("XRANGE", key, "-", "+"), key)
            else:
                self.assertEqual(migrate_test.value_of(self.eddy, key), migrate_test.value_of(old, key), key)
        if b"number_of_libraries" in old.ask("INFO"):
            self.assertEqual(self.eddy.ask("FCALL", "f", 0), 1)
        # The one key that expires may differ by the time that its TTL took to arrive.
        self.assertGreaterEqual(self.run_import(os.path.join(old.folder, "dump.rdb"), "--dry-run")["there"], live["stored"] - 1)

        redis_data.add_what_redis_8_8_has(old)
        if old.ask("EXISTS", "array"):
            figures = self.run_import(old.url, code=harness.PARTIAL)
            self.assertEqual((figures["stored"], figures["unsupported_types"]), (1, {"array": 1, "vectorset": 1}))


def load_tests(loader, tests, _pattern):
    if not PROGRAMS:
        return tests
    suite = unittest.TestSuite()
    for program in PROGRAMS:
        for case in (VersionTest, migrate_redis_test.ClusterTest):
            suite.addTests(loader.loadTestsFromTestCase(type(f"{case.__name__}[{program}]", (case,), {"program": program})))
    return suite


if __name__ == "__main__":
    unittest.main(verbosity=2)
