"""Which backups a restore takes, what its exit code promises, and which backups thinning leaves alone."""

import json
import os
import re
import shlex
import tempfile
import unittest
import urllib.request

from backup_service import BackupService
from harness import HTTP, NOT_DONE, OK, PARTIAL, REFUSED, USAGE, Cluster, wait_until

LIBRARY = "#!lua name={}\nredis.register_function('{}', function() return {} end)"
THIN = ("--keep", "1", "--keep-hourly", "0", "--keep-daily", "0")


class ChoiceCase(unittest.TestCase):
    def setUp(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory(prefix="eddy-backup-"))
        self.place = os.path.join(self.folder, "backups")

    def start(self):
        return self.enterContext(Cluster(1)).nodes[0]

    def ctl(self, node, *words, code=OK):
        ended = node.ctl(*words, seconds=120)
        self.assertEqual(ended.returncode, code, ended)
        return ended

    def backup(self, node, verb, *words, code=OK):
        return json.loads(self.ctl(node, "backup", verb, self.place, "--json", *words, code=code).stdout)

    def type(self, node, command, code=OK):
        """Runs a command that eddyctl has proposed."""
        return self.ctl(node, *shlex.split(re.sub(r" --node \S+", "", command))[1:], code=code)

    def findings(self, node):
        return [each for each in json.loads(node.ctl("doctor", "--json").stdout)["findings"] if each["subject"] == "backups"]


class ClustersTest(ChoiceCase):
    def test_a_successor_needs_no_flag_until_its_ancestor_turns_out_to_live(self):
        first, second = self.start(), self.start()
        first.put_new({"order": "paid"})
        self.backup(first, "create")
        self.backup(second, "restore")
        second.put_new({"test": "data"})
        self.assertNotIn(b"WARNING", self.ctl(second, "backup", "create", self.place).stderr)
        ancestor, successor = self.backup(first, "list")["backups"]
        self.assertEqual(successor["ancestors"], {ancestor["cluster_id"]: ancestor["id"]})
        third = self.start()
        self.assertEqual(self.backup(third, "restore", "--plan")["path"], successor["path"])
        self.assertEqual(self.backup(first, "restore", "--plan")["path"], ancestor["path"])

        with BackupService(first, self.place) as service:
            self.assertIn(successor["cluster_id"], service.wait_for("warning", since=0)["text"])
        self.backup(second, "create")
        for node, other in ((first, successor), (second, ancestor)):
            self.assertIn(f"another cluster (id {other['cluster_id']}) also backs up", str(self.findings(node)))
        refusal = self.backup(third, "restore", code=REFUSED)["error"]["text"]
        self.assertIsNone(third.get("order"))
        self.assertIn(f"--cluster {successor['cluster_id']}", refusal)
        self.type(third, re.search(f"eddyctl .* --cluster {ancestor['cluster_id']}", refusal)[0])
        self.assertEqual((third.get("order"), third.get("test")), ("paid", None))

        self.backup(third, "restore", "--cluster", "0" * 8, code=USAGE)
        self.backup(first, "restore", "--cluster", ancestor["cluster"])
        self.backup(first, "restore", "--cluster", "another-name", code=REFUSED)


class EarlyClientsTest(ChoiceCase):
    def write(self, node, *commands):
        with node.resp() as redis:
            return [redis.ask(*command) for command in commands]

    def test_data_that_gives_way_needs_a_choice_and_settings_return_anyway(self):
        lost, new = self.start(), self.start()
        for node in (lost, new):
            self.ctl(node, "bucket", "create", "redis:1", "consistency=linearizable")
        self.ctl(lost, "bucket", "create", "sessions", "conflict=lww")
        self.ctl(lost, "user", "set", "app", "on", "allkeys", "allcommands", ">sesame")
        self.write(lost, ("HSET", "same", "a", 1, "b", 1), ("HSET", "apart", "a", 1), ("SADD", "tags", "a"), ("SET", "number", 70),
                   ("FUNCTION", "LOAD", LIBRARY.format("shop", "price", 1)), ("FUNCTION", "LOAD", LIBRARY.format("bank", "fee", 2)),
                   ("SELECT", 1), ("RPUSH", "jobs", *range(2000)))
        self.backup(lost, "create")
        self.ctl(new, "put", "ann", "here", "--bucket", "sessions")
        self.write(new, ("HSET", "same", "a", 2), ("HSET", "apart", "b", 2), ("SADD", "tags", "b"), ("SET", "number", 1),
                   ("FUNCTION", "LOAD", LIBRARY.format("shop", "price", 9)), ("SELECT", 1), ("RPUSH", "jobs", "new"))

        displaced = self.backup(new, "restore", code=PARTIAL)["displaced"]
        self.assertEqual(sorted(each.split("'")[1] for each in displaced["examples"]), ["jobs", "number", "same"])
        self.assertEqual(displaced["functions"], ["function library 'shop'"])
        self.assertEqual(self.write(new, ("AUTH", "app", "sesame"), ("FCALL", "fee", 0), ("FCALL", "price", 0))[1:], [2, 9])
        buckets = json.loads(self.ctl(new, "bucket", "list", "--json").stdout)["buckets"]
        self.assertIn({"conflict": "lww"}, [each["properties"] for each in buckets if each["name"] == "sessions"])
        said = self.ctl(new, "backup", "restore", self.place, code=PARTIAL).stderr.decode()
        self.assertRegex(said, "Pass --overwrite .* or --keep-newer")

        self.type(new, displaced["to_keep"])
        self.type(new, displaced["to_replace"] + ("" if "--yes" in displaced["to_replace"] else " --yes"))
        self.assertEqual(self.write(new, ("FCALL", "price", 0), ("GET", "number"), ("HGET", "same", "a")), [1, b"70", b"1"])
        self.assertEqual(self.write(new, ("SELECT", 1), ("LLEN", "jobs"))[1], 2000)

        # These clients have seen the backup's data.
        self.write(new, ("SET", "number", 71), ("SELECT", 1), ("LPOP", "jobs"))
        self.ctl(new, "user", "drop", "app")
        again = self.backup(new, "restore")
        self.assertEqual((again["newer"], again["settings_restored"]), (2, []))


class ThinningTest(ChoiceCase):
    def test_backups_of_others_stay_until_they_are_adopted_and_pinned_ones_always(self):
        node = self.start()
        pinned, nightly = (self.backup(node, "create") for _ in range(2))
        self.assertTrue(self.backup(node, "pin", pinned["id"])["pinned"])
        self.backup(node, "pin", "20200101T000000.000Z", code=USAGE)
        with BackupService(node, self.place, *THIN) as service:
            event = service.wait_for("pruned", lambda each: each["removed"], since=0)
        self.assertEqual((event["unmarked"], event["kept"][:2]), ([nightly["id"]], [pinned["path"], nightly["path"]]))
        self.assertIn("--adopt", event["text"])
        with BackupService(node, self.place, *THIN, "--adopt") as service:
            service.wait_for("pruned", lambda each: nightly["path"] in each["removed"], since=0)
        self.assertIn(pinned["path"], self.backup(node, "prune", "--keep", "1")["kept"])
        listed = self.backup(node, "list")["backups"]
        self.assertEqual([(each["pinned"], each["by_service"]) for each in listed], [(True, False), (False, True)])
        self.backup(node, "unpin", pinned["id"])
        self.assertEqual(self.backup(node, "prune", "--keep", "1")["removed"], [pinned["path"]])


class CoverageTest(ChoiceCase):
    KEYS = [f"key{i}" for i in range(12)]

    def fill(self, node, bucket, value):
        with node.resp() as redis:
            for key in self.KEYS:
                redis.ask("EDDY.PUT", bucket, f"{value}-{key}", value)

    def count(self, node, bucket, value):
        with node.resp() as redis:
            return sum(bool((redis.ask("EDDY.GET", bucket, f"{value}-{key}") or [None, []])[1]) for key in self.KEYS)

    def test_a_bucket_with_one_replica_does_not_stop_the_backups_of_the_others(self):
        n1, _, n3 = self.enterContext(Cluster(3)).nodes
        for words in (("pages", "n=1"), ("locks", "n=1", "consistency=linearizable"), ("bank", "consistency=linearizable")):
            self.ctl(n1, "bucket", "create", *words, "--yes", "--wait")
        for bucket in ("default", "pages", "locks", "bank"):
            self.fill(n1, bucket, "old")
        with BackupService(n1, self.place, *THIN) as service:
            service.next_backup()
            n3.kill()
            wait_until(lambda: b"DEAD" in n1.ctl("members").stdout, "n3 to count as dead", 60, every=0.5)
            for bucket in ("default", "bank"):
                self.fill(n1, bucket, "new")
            service.next_backup(without=["n3"])
            service.wait_for("pruned")
            gap = "the last good backup of buckets 'bank', 'locks' and 'pages' is"
            for said in (service.events("warning")[-1]["text"], " ".join(n1.ctl("status").stdout.decode().split()), str(self.findings(n1))):
                self.assertIn(gap, said.replace("\\'", "'"))
            direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
            with direct.open(f"http://{n1.address}:{HTTP}/metrics", timeout=30) as metrics:
                self.assertIn(b'eddy_backup_bucket_age_seconds{bucket="pages"}', metrics.read())
        self.backup(n1, "create", code=NOT_DONE)
        whole, *_, newest = self.backup(n1, "list")["backups"]
        self.assertEqual((whole["uncovered_buckets"], newest["uncovered_buckets"]), ([], ["locks", "pages"]))

        target = self.start()
        restored = self.backup(target, "restore", "--exact", "--yes")
        self.assertEqual(restored["earlier_backups"], [{"path": whole["path"], "buckets": ["bank", "locks", "pages"]}])
        counts = [self.count(target, *each) for each in (("default", "new"), ("pages", "old"), ("locks", "old"), ("bank", "old"))]
        self.assertEqual((counts, self.count(target, "bank", "new")), ([len(self.KEYS)] * 4, 0))
        for bucket, source in (("pages", whole), ("bank", newest)):
            self.assertEqual(self.backup(target, "restore", "--bucket", bucket)["path"], source["path"])
        self.assertEqual(self.count(target, "bank", "new"), len(self.KEYS))
        self.assertEqual(self.backup(target, "restore", "--up-to", newest["id"])["uncovered_buckets"], [])

        os.rename(whole["path"], os.path.join(self.folder, "elsewhere"))
        self.assertEqual(self.backup(target, "restore", code=PARTIAL)["uncovered_buckets"], ["locks", "pages"])
        self.assertIn("'locks' and 'pages'", self.backup(target, "restore", "--exact", "--yes", code=REFUSED)["error"]["text"])
        self.backup(target, "restore", "--bucket", "default", "--exact", "--yes")


if __name__ == "__main__":
    unittest.main(verbosity=2)
