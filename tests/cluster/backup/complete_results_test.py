"""A restore or an export that exits with 0 has the right data, and otherwise says what it lacks."""

import json
import os
import shutil
import unittest

import harness
from harness import OK, PARTIAL, wait_until


class CompleteResultsTest(unittest.TestCase):
    def start(self, nodes):
        self.cluster = self.enterContext(harness.Cluster(nodes, environment={"EDDY_PARTITIONS": "16"}))
        self.n1 = self.cluster.nodes[0]
        self.backups = os.path.join(self.cluster.folder, "backups")
        return self.cluster.nodes

    def ctl(self, *words, code=OK):
        ended = self.n1.ctl(*words)
        self.assertEqual(ended.returncode, code, ended)
        return ended

    def restore(self, *words, code=OK):
        return json.loads(self.ctl("backup", "restore", self.backups, "--json", *words, code=code).stdout)

    def exported(self, *words, code=OK):
        return sorted(json.loads(line)["key"] for line in self.ctl("export", *words, code=code).stdout.splitlines())

    def test_a_key_stays_deleted_after_its_tombstone_is_gone(self):
        _, n2, n3 = nodes = self.start(3)
        # The tombstones of a cache are removed within seconds.
        self.ctl("bucket", "create", "cache", "bytes_max=64MiB")
        self.cluster.wait_for_settings()
        for key in ("deleted", "kept"):
            self.ctl("put", key, "v", "--bucket", "cache", "-w", "3")
        self.ctl("backup", "create", self.backups)
        self.ctl("del", "deleted", "--bucket", "cache")
        wait_until(lambda: any(node.counter("tombstones_reaped") > 0 for node in nodes), "the removal", 60, every=0.5)
        self.assertEqual(self.restore()["deleted_since"], 1)
        self.assertEqual(self.exported("--bucket", "cache"), ["kept"])

        for node in (n2, n3):
            node.kill()
            shutil.rmtree(node.directory)
        wait_until(lambda: self.n1.ctl("cluster", "force-layout", "--lost", "n2,n3", "--yes").returncode == OK, "the forced layout")
        wait_until(lambda: self.n1.counter("now_lost_buckets") > 0, "the mark")
        result = self.restore(code=PARTIAL)
        self.assertEqual((result["deleted_or_lost"]["cache"]["count"], result["still_lost"]), (1, ["cache"]))
        self.assertEqual(self.exported("--bucket", "cache", code=PARTIAL), ["kept"])
        self.assertEqual(self.restore("--over-deletes")["still_lost"], [])
        self.assertEqual(self.exported("--bucket", "cache"), ["deleted", "kept"])

    def test_no_restore_but_an_overwrite_brings_back_removed_elements(self):
        self.start(1)
        self.ctl("bucket", "create", "redis:3", "consistency=eventual", "bytes_max=64MiB")
        members = [f"member{number}" for number in range(500)]
        with self.n1.resp() as client:
            client.ask("SELECT", 3)
            client.ask("SADD", "set", *members)
            self.ctl("backup", "create", self.backups)
            client.ask("SREM", "set", *members[10:])
            wait_until(lambda: self.n1.counter("tombstones_reaped") > 0, "the removal", 60, every=0.5)
            for flags, size in (((), 10), (("--over-deletes",), 10), (("--overwrite", "--yes"), 500)):
                self.restore(*flags)
                self.assertEqual(client.ask("SCARD", "set"), size, flags)

    def test_a_newer_partial_backup_adds_eventual_keys_and_reports_linearizable_ones(self):
        _, n2, n3 = self.start(3)
        self.ctl("bucket", "create", "ledger", "consistency=linearizable")
        self.ctl("bucket", "create", "idle", "consistency=linearizable")
        self.cluster.wait_for_settings()
        self.ctl("put", "old", "v", "--bucket", "idle")
        self.ctl("backup", "create", self.backups)
        for bucket in ("default", "ledger"):
            self.ctl("put", "new", "v", "--bucket", bucket)
        self.ctl("repair", "--all", "--wait")
        n2.stop()
        n3.stop()
        self.ctl("backup", "create", self.backups, "--without", "n2", "--without", "n3")

        self.n1 = self.enterContext(harness.Cluster(1)).nodes[0]
        result = self.restore("--another-cluster", code=PARTIAL)
        self.assertEqual(list(result["left_behind"].values()), [["ledger"]])
        self.assertEqual([self.exported("--bucket", name) for name in ("default", "idle", "ledger")], [["new"], ["old"], []])

    def test_an_export_takes_a_prefix_and_refuses_an_unknown_bucket(self):
        self.start(1)
        self.n1.put_new({"ann:1": "v", "ann:2": "v", "bob:1": "v"})
        self.assertEqual(self.exported("--prefix", "ann:"), ["ann:1", "ann:2"])
        self.assertEqual(self.exported("--prefix", "eve:"), [])
        self.assertIn(b"there is no bucket 'defualt'", self.ctl("export", "--bucket", "defualt", code=harness.USAGE).stderr)


if __name__ == "__main__":
    unittest.main()
