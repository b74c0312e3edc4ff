"""Restore and import into keys that are in use: what they report, what they leave alone, and the commands that they propose."""

import json
import os
import subprocess
import unittest

from cli_case import EDDYCTL, OK, PARTIAL, USAGE, CliTest, Cluster, wait_until

import restore_data as data  # cli_case has put its folder on the path
from harness import RespError

LOGGED, VOTED, EVENTUAL = ("log=true",), ("consistency=linearizable",), ("consistency=eventual",)
SIZES = {":small": 3, ":large": data.LARGE}


def counts_in(report):
    return {name: outcome["count"] for name, outcome in report["outcomes"].items() if outcome["count"]}


class LiveKeysTest(CliTest):
    """The backup is of another cluster, so the keys here have seen none of its writes."""

    DATABASES = dict(enumerate([LOGGED, VOTED, EVENTUAL] + [LOGGED, VOTED] * 3, 1))
    COUNTERS = 500

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.backups = os.path.join(cls.folder, "backups")
        with Cluster(1, flags=("--durability", "os")) as source, source.nodes[0].resp() as redis:
            for number, properties in cls.DATABASES.items():
                for node in (cls.node, source.nodes[0]):
                    data.done(node.ctl("bucket", "create", f"redis:{number}", *properties))
                redis.ask("SELECT", number)
                if number <= 5:
                    cls.fill(redis)
                elif number <= 7:
                    redis.ask("RPUSH", "jobs", *range(2000))
                else:
                    cls.add_to_counters(redis, 1_000_000)
            data.done(source.nodes[0].ctl("bucket", "create", "empty", *VOTED))
            data.done(source.nodes[0].ctl("backup", "create", cls.backups))

    @staticmethod
    def fill(redis, more=0):
        redis.ask("INCRBY", "stock", 100 + more)
        for suffix, size in SIZES.items():
            data.fill_collections(redis, size + more, suffix)

    @classmethod
    def add_to_counters(cls, redis, amount):
        for number in range(cls.COUNTERS):
            redis.send("INCRBY", number, amount)
        return [redis.receive() for _ in range(cls.COUNTERS)]

    def assert_filled(self, more=0):
        self.assertEqual(int(self.redis.ask("GET", "stock")), 100 + more)
        for suffix, size in SIZES.items():
            self.assertTrue(data.read_collections(self.redis, suffix) == data.expected_collections(size + more), suffix)

    def select(self, number):
        self.redis = self.enterContext(self.node.resp())
        self.redis.ask("SELECT", number)
        self.words = ("backup", "restore", self.backups, "--bucket", f"redis:{number}")

    def restore(self, *flags):
        return counts_in(self.ctl_json(*self.words, *flags))

    def start_restore(self, *flags):
        return subprocess.Popen([EDDYCTL, *self.words, *flags, "--json", "--node", self.node.address],
                                stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)

    def test_linearizable_keys_stay_until_the_proposed_command_replaces_them(self):
        for number in (4, 5):
            with self.subTest(self.DATABASES[number]):
                self.select(number)
                self.fill(self.redis, 1)
                kept = self.run_ctl(*self.words)
                self.assertEqual(kept.returncode, PARTIAL)
                self.assert_filled(1)
                self.assertIn(b"no keys restored, 11 kept because they are newer", kept.stdout)
                self.assertIn(b"' in bucket 'redis:%d'; and 6 more" % number, kept.stderr)
                self.assertIn("current value of 11 keys", self.ctl_json(*self.words, "--overwrite", code=USAGE)["error"]["text"])
                self.ctl(*self.words, "--overwrite", "--plan")
                self.assert_filled(1)
                self.assertEqual(self.paste(kept.stderr), OK)
                self.assert_filled()

    def test_every_key_is_accounted_for(self):
        for number in (1, 2, 3):
            with self.subTest(self.DATABASES[number]):
                self.select(number)
                self.assertEqual(self.restore(), {"restored": 11})
                self.assertEqual(self.restore(), {"equal": 11})
                for _ in range(2):
                    for suffix in SIZES:
                        self.redis.ask("RPOP", "list" + suffix)
                        self.redis.ask("HSET", "hash" + suffix, "f1", 7)
                        self.redis.ask("DEL", "stream" + suffix)
                    self.assertEqual(self.restore(), {"equal": 5, "newer": 4, "deleted": 2})
                    self.assertEqual(self.restore("--over-deletes"), {"restored": 2, "equal": 5, "newer": 4})
                    self.assertEqual(self.restore("--overwrite", "--yes"), {"restored": 4, "equal": 7})
                    self.assert_filled()
                self.redis.ask("FLUSHDB")
                self.assertEqual(self.paste(self.run_ctl(*self.words).stderr), OK)
                self.assert_filled()

    def test_an_interrupted_large_collection_refuses_clients_until_it_is_completed(self):
        for number, flags in ((6, ()), (6, ("--over-deletes",)), (7, ()), (7, ("--over-deletes",))):
            with self.subTest(self.DATABASES[number], flags=flags):
                self.select(number)
                self.redis.ask("DEL", "jobs")
                with self.start_restore("--rate", "2", *flags) as process:
                    wait_until(lambda: self.redis.ask("KEYS", "*"), "the first jobs")
                    process.kill()
                for command in (("RPUSH", "jobs", "new"), ("LLEN", "jobs"), ("DEL", "jobs"), ("SET", "jobs", "text"),
                                ("EVAL", "return redis.call('LPOP', KEYS[1])", 1, "jobs")):
                    with self.assertRaisesRegex(RespError, "is being restored"):
                        self.redis.ask(*command)
                self.assertEqual(self.restore(*flags), {"restored": 1})
                self.assertTrue(self.redis.ask("LRANGE", "jobs", 0, -1) == [b"%d" % job for job in range(2000)])
                self.assertEqual(self.redis.ask("TTL", "jobs"), -1)

    def test_a_counter_that_is_created_during_the_restore_is_not_added_to(self):
        for number in (8, 9):
            with self.subTest(self.DATABASES[number]):
                self.select(number)
                with self.start_restore("--window", "100") as process:
                    while process.poll() is None and not self.redis.ask("DBSIZE"):
                        pass
                    answers = self.add_to_counters(self.redis, 1)
                    process.communicate(timeout=60)
                self.assertTrue(self.add_to_counters(self.redis, 0) == answers)

    def test_a_bucket_that_the_backup_lacks_is_an_error_and_an_empty_one_is_not(self):
        words = ("backup", "restore", self.backups, "--bucket")
        self.assertRegex(self.ctl_json(*words, "rdis:1", code=USAGE)["error"]["text"], "no bucket 'rdis:1'; it has .*'redis:1'")
        for bucket in ("empty", "default"):
            self.assertEqual(counts_in(self.ctl_json(*words, bucket)), {})

    def test_an_import_replaces_a_large_collection(self):
        for number, properties in enumerate((LOGGED, VOTED, EVENTUAL), 10):
            with self.subTest(properties):
                self.ctl("bucket", "create", f"redis:{number}", *properties)
                self.select(number)
                data.fill_collections(self.redis, 3, "")
                exported = self.ctl("export", "--bucket", f"redis:{number}")
                self.redis.ask("FLUSHDB")
                data.fill_collections(self.redis, data.LARGE, "")
                report = self.ctl_json("import", "-", stdin=exported)
                self.assertTrue(data.read_collections(self.redis, "") == data.expected_collections(3))
                self.assertEqual(counts_in(report), {"restored": 5})

    def test_an_import_into_one_bucket_warns_of_a_key_that_two_have(self):
        lines = "".join(json.dumps({"bucket": bucket, "key": "k", "value": bucket}) + "\n" for bucket in "ab")
        report = self.ctl_json("import", "-", "--into", "both", stdin=lines.encode())
        self.assertIn("1 of the keys, such as 'k'", report["warnings"][0])
        report = self.ctl_json("import", "-", stdin=lines.encode() + b"oops\n", code=PARTIAL)
        self.assertEqual((counts_in(report), report["outcomes"]["failed"]["examples"]), ({"restored": 2, "failed": 1}, ["line 3"]))


class LoggedCollectionTest(CliTest):
    JOBS = [b"%d" % job for job in range(20_000)]

    def setUp(self):
        self.node = self.enterContext(Cluster(1, flags=("--durability", "os", "--enable-fault-injection"))).nodes[0]
        self.ctl("bucket", "set", "redis:1", "log=true")
        self.redis = self.enterContext(self.node.resp())
        self.redis.ask("SELECT", 1)
        self.redis.ask("RPUSH", "jobs", *self.JOBS)
        backups = os.path.join(self.folder, self.key())
        self.ctl("backup", "create", backups)
        self.command = [EDDYCTL, "backup", "restore", backups, "--bucket", "redis:1", "--node", self.node.address]

    def edits(self):
        return self.node.counter("edits")

    def is_being_restored(self, key):
        try:
            self.redis.ask("LLEN", key)
        except RespError as error:
            self.assertIn("being restored", str(error))
            return True
        return False

    def test_a_restore_that_dies_after_a_flush_leaves_no_part_of_the_key(self):
        self.redis.ask("DEL", "jobs")
        with subprocess.Popen([*self.command, "--over-deletes", "--rate", "20"], stderr=subprocess.DEVNULL) as process:
            wait_until(lambda: self.redis.ask("KEYS", "*"), "the first jobs")
            self.redis.ask("FLUSHDB")
            flushed = self.edits()
            wait_until(lambda: self.edits() > flushed + 3, "more chunks")
            process.kill()
        self.ctl("faults", "set", "[]", "--clock-offset", "180000")  # beyond the lease
        # A node keeps the agreed time until it next compares clocks (node/cluster/cluster_clock.h).
        wait_until(lambda: not self.is_being_restored("jobs"), "the lease to end")
        self.assertEqual(self.redis.ask("LLEN", "jobs"), 0)
        self.redis.ask("RPUSH", "jobs", "new")
        self.assertEqual(self.redis.ask("LRANGE", "jobs", 0, -1), [b"new"])

    def test_an_overwritten_key_is_never_empty_or_partial(self):
        for live in (1, 3000):
            self.redis.ask("DEL", "jobs")
            self.redis.ask("RPUSH", "jobs", *["wrong"] * live)
            lengths = set()
            with subprocess.Popen([*self.command, "--overwrite", "--yes"], stdout=subprocess.DEVNULL) as process:
                while process.poll() is None:
                    try:
                        lengths.add(self.redis.ask("LLEN", "jobs"))
                    except RespError as error:
                        self.assertIn("is being restored", str(error))
            self.assertEqual((process.returncode, lengths - {live, len(self.JOBS)}), (OK, set()))
            self.assertTrue(self.redis.ask("LRANGE", "jobs", 0, -1) == self.JOBS)


if __name__ == "__main__":
    unittest.main(verbosity=2)
