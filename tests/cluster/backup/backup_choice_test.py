"""Which backups a restore takes, what its exit code promises, and which backups thinning leaves alone."""

import json
import os
import pathlib
import re
import shlex
import shutil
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
    def test_a_restore_asks_between_a_cluster_and_one_that_was_restored_from_it(self):
        first, second = self.start(), self.start()
        first.put_new({"order": "paid"})
        self.backup(first, "create")
        self.backup(second, "restore")
        second.put_new({"test": "data"})
        self.assertNotIn(b"WARNING", self.ctl(second, "backup", "create", self.place).stderr)
        ancestor, successor = self.backup(first, "list")["backups"]
        self.assertEqual(successor["ancestors"], {ancestor["cluster_id"]: ancestor["id"]})
        third = self.start()
        self.backup(third, "restore", "--plan", code=REFUSED)
        self.assertEqual(self.backup(second, "restore", "--plan")["path"], successor["path"])
        self.assertEqual(self.backup(first, "restore", "--plan")["path"], ancestor["path"])

        with BackupService(first, self.place) as service:
            self.assertIn(successor["cluster_id"], service.wait_for("warning", since=0)["text"])
        self.backup(second, "create")
        for node, other in ((first, successor), (second, ancestor)):
            self.assertIn(f"another cluster (id {other['cluster_id']}) also backs up", str(self.findings(node)))
        for node, words, meant in ((first, (), ancestor), (third, (), successor),
                                   (second, ("--cluster", ancestor["cluster_id"]), ancestor)):
            self.assertIn(f"cluster with id {meant['cluster_id']}", self.ctl(node, "backup", "verify", self.place, *words).stdout.decode())
        listed = self.backup(third, "list", "--cluster", ancestor["cluster_id"])["backups"]
        self.assertEqual({each["cluster_id"] for each in listed}, {ancestor["cluster_id"]})
        for verb in ("list", "verify"):
            self.backup(third, verb, "--cluster", "0" * 8, code=USAGE)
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

    def test_a_key_has_the_backups_data_or_is_reported_in_every_run(self):
        many = " ".join(f"{i} v{i}" for i in range(3000))
        # The lost cluster's commands, the new one's, a read with its answer, and whether a merge keeps that answer.
        cases = [
            ("INCRBY K 70", "SET K 1", "GET K", b"70", False),
            ("SET K 70", "INCR K", "GET K", b"70", True),
            ("INCRBY K 70", "INCRBY K 0", "GET K", b"70", True),
            ("SETNX K old", "SETNX K new", "GET K", b"old", False),
            ("HSET K a 1 b 1", "HSET K a 2", "HGET K a", b"1", False),
            ("HSET K a 1", "HSET K b 2", "HGET K a", b"1", True),
            ("HSET K a 1", "HSET K b 2; EXPIRE K 999", "TTL K", -1, True),
            ("HSET K a 1", "SET K text", "TYPE K", b"hash", False),
            ("ZADD K 1 a", "ZADD K 2 a", "ZSCORE K a", b"1", False),
            ("XADD K 1-1 a 1", "XADD K 5-1 a 2; XTRIM K MINID 5", "XRANGE K 1 1", [[b"1-1", [b"a", b"1"]]], False),
            (f"HSET K {many}", "HSET K 7 new", "HGET K 7", b"v7", False),
            (f"SADD K {many}", "SADD K new", "SISMEMBER K v7", 1, True),
            (f"SADD K {many}", "SADD K new; EXPIRE K 999", "TTL K", -1, True),
        ]
        lost, new = self.start(), self.start()

        def run(node, database, column):
            commands = [[f"k{i}" if word == "K" else word for word in command.split()]
                        for i, case in enumerate(cases) for command in case[column].split("; ")]
            return self.write(node, ("SELECT", database), *commands)[1:]

        for node, column in ((lost, 0), (new, 1)):
            self.ctl(node, "bucket", "create", "redis:1", "consistency=eventual", "log=false", "--yes")
            self.ctl(node, "bucket", "create", "redis:2", "consistency=linearizable", "log=false", "--yes")
            for database in (1, 2):
                run(node, database, column)
        self.backup(lost, "create")
        for _ in range(2):
            counts = [self.backup(new, "restore", "--bucket", f"redis:{n}", code=PARTIAL)["displaced"]["count"] for n in (1, 2)]
            self.assertEqual([answer == case[3] for answer, case in zip(run(new, 1, 2), cases)], [case[4] for case in cases])
            self.assertEqual(counts, [sum(not case[4] for case in cases), len(cases)])
        self.backup(new, "restore", "--keep-newer")
        self.assertEqual(self.write(new, ("SELECT", 1), ("HMGET", "k4", "a", "b"))[1], [b"2", b"1"])
        self.backup(new, "restore", "--overwrite", "--yes")
        for database in (1, 2):
            self.assertEqual(run(new, database, 2), [case[3] for case in cases])


class RightsTest(ChoiceCase):
    def test_a_restore_names_a_missing_right_and_a_login_that_it_makes_necessary(self):
        lost, new = self.start(), self.start()
        for node in (lost, new):
            with node.resp() as redis:
                redis.ask("HSET", "same", "a", node.address)
        self.ctl(lost, "user", "set", "boss", "on", "allkeys", "allcommands", "nopass")
        self.ctl(lost, "user", "set", "default", "off", "--yes")
        password = pathlib.Path(self.folder, "password")
        password.write_text("any", encoding="utf-8")
        self.backup(lost, "create", "--user", "boss", "--password-file", str(password))

        self.ctl(new, "user", "set", "app", "on", "allkeys", "+@all", "-@dangerous", "nopass")
        refused = new.ctl("backup", "restore", self.place, "--user", "app", "--password-file", str(password))
        self.assertNotEqual(refused.returncode, OK)
        self.assertIn(b"lacks the right +eddy.restore", refused.stderr)
        self.assertNotRegex(refused.stderr, b"--keep-settings|To continue")
        self.assertIn(b"needs a login", self.ctl(new, "backup", "restore", self.place, code=PARTIAL).stderr)
        self.backup(new, "restore", "--overwrite", "--yes", "--user", "boss", "--password-file", str(password))


class ThinningTest(ChoiceCase):
    def test_a_backup_with_a_damaged_manifest_stays_whole_until_prune_names_it(self):
        other, node = self.start(), self.start()
        for each in (other, node):
            each.put_new({"owner": each.address})
        key = os.path.join(self.folder, "key")
        self.ctl(node, "backup", "keygen", key)
        for words in ((), ("--key-file", key)):
            self.place += "-next"
            path = self.backup(other, "create", *words)["path"]
            self.backup(node, "create", *words)
            manifest = pathlib.Path(path) if words else pathlib.Path(path, "backup.json")
            sound = manifest.read_bytes()
            damaged = sound[:-20] + bytes([sound[-20] ^ 1]) + sound[-19:]
            manifest.write_bytes(damaged)
            with BackupService(node, self.place, *THIN, "--adopt", *words) as service:
                service.wait_for("warning", lambda each, wanted=path: each.get("path") == wanted, since=0)
                service.wait_for("pruned", lambda each: each["removed"], since=0)
            manifest.write_bytes(sound)
            self.backup(other, "verify", "--backup", os.path.basename(path), *words)
            manifest.write_bytes(damaged)
            pruned = self.ctl(node, "backup", "prune", self.place, "--keep", "1", *words)
            self.assertIn(f"{path} was removed without knowing its cluster", pruned.stderr.decode())

    def test_backups_of_others_stay_until_they_are_adopted_and_pinned_ones_always(self):
        node = self.start()
        # The last verified backup stays in any case.
        pinned, nightly = self.backup(node, "create"), self.backup(node, "create", "--unverified")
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
        cluster = self.enterContext(Cluster(3))
        n1, _, n3 = cluster.nodes
        for words in (("pages", "n=1"), ("locks", "n=1", "consistency=linearizable"), ("bank", "consistency=linearizable")):
            self.ctl(n1, "bucket", "create", *words, "--yes", "--wait")
        cluster.wait_for_settings()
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
        # The service also keeps the backup that it has verified, which may be older than the last one with n3.
        self.backup(n1, "prune", "--keep", "1")
        whole, newest = self.backup(n1, "list")["backups"]
        self.assertEqual((whole["uncovered_buckets"], newest["uncovered_buckets"]), ([], ["locks", "pages"]))

        target = self.start()
        restored = self.backup(target, "restore", "--exact", "--yes", code=PARTIAL)
        self.assertEqual(restored["earlier_backups"], [{"path": whole["path"], "buckets": ["bank", "locks", "pages"]}])
        self.assertEqual(restored["left_behind"], {newest["id"]: ["bank"]})
        counts = [self.count(target, *each) for each in (("default", "new"), ("pages", "old"), ("locks", "old"), ("bank", "old"))]
        self.assertEqual((counts, self.count(target, "bank", "new")), ([len(self.KEYS)] * 4, 0))
        for bucket, earlier in (("pages", [whole["path"]]), ("bank", [])):
            self.assertEqual([each["path"] for each in self.backup(target, "restore", "--bucket", bucket)["earlier_backups"]], earlier)
        self.assertEqual(self.count(target, "bank", "new"), len(self.KEYS))
        self.assertEqual(self.backup(target, "restore", "--up-to", newest["id"], code=PARTIAL)["uncovered_buckets"], [])

        os.rename(whole["path"], os.path.join(self.folder, "elsewhere"))
        self.assertEqual(self.backup(target, "restore", code=PARTIAL)["uncovered_buckets"], ["locks", "pages"])
        self.assertIn("'locks' and 'pages'", self.backup(target, "restore", "--exact", "--yes", code=REFUSED)["error"]["text"])
        self.backup(target, "restore", "--bucket", "default", "--exact", "--yes")

    def test_a_bucket_that_is_marked_as_lost_comes_from_its_last_good_backup(self):
        cluster = self.enterContext(Cluster(3))
        n1, _, n3 = cluster.nodes
        self.ctl(n1, "bucket", "create", "cache", "n=1", "--yes", "--wait")
        cluster.wait_for_settings()
        self.fill(n1, "cache", "old")
        whole = self.backup(n1, "create")
        n3.kill()
        shutil.rmtree(n3.directory)
        n3.start("--replace", n3.name)
        n3.wait_ready()
        self.ctl(n1, "cluster", "wait")
        for bucket in ("default", "cache"):
            self.fill(n1, bucket, "new")
        with BackupService(n1, self.place, *THIN, "--adopt") as service:
            service.wait_for("pruned", lambda each: each["removed"], since=0)
            self.assertEqual(service.events("failed"), [])
            for said in (service.events("warning")[-1]["text"], " ".join(n1.ctl("status").stdout.decode().split())):
                self.assertIn("the last good backup of bucket 'cache' is", said)

        target = self.start()
        said = self.ctl(target, "backup", "restore", self.place).stderr.decode()
        self.assertIn(f"bucket 'cache' from backup {whole['id']}", said)
        self.assertEqual([self.count(target, *each) for each in (("cache", "old"), ("default", "new"))], [len(self.KEYS)] * 2)
        self.assertEqual(self.count(target, "cache", "new"), len(self.KEYS))
        # As in a backup of version 0.5.
        newest = self.backup(n1, "list")["backups"][-1]["path"]
        shutil.copytree(newest, os.path.join(self.folder, "plain"), ignore=shutil.ignore_patterns("notes.json"))
        self.ctl(target, "backup", "restore", os.path.join(self.folder, "plain"), code=PARTIAL)

        self.assertEqual(self.backup(n1, "restore")["reopened"], ["cache"])
        self.assertEqual(self.count(n1, "cache", "old"), len(self.KEYS))

    def test_a_region_that_is_down_does_not_stop_the_backups_of_the_others(self):
        cluster = self.enterContext(Cluster(2, start=False))
        eu, us = cluster.nodes
        eu.region, us.region = "eu", "us"
        cluster.start()
        self.ctl(eu, "bucket", "create", "local", "regions=eu:1", "--yes", "--wait")
        for bucket in ("default", "local"):
            self.fill(eu, bucket, "old")
        with BackupService(eu, self.place, *THIN) as service:
            service.next_backup()
            us.kill()
            self.fill(eu, "local", "new")
            service.next_backup(without=["n2"])
            service.wait_for("pruned")
        target = self.start()
        self.assertEqual(len(self.backup(target, "restore")["earlier_backups"]), 1)
        self.assertEqual([self.count(target, *each) for each in (("default", "old"), ("local", "new"))], [len(self.KEYS)] * 2)


if __name__ == "__main__":
    unittest.main(verbosity=2)
