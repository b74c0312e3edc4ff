"""Exact restores, shifted expiry, and what clients and operators see of a restore that has stopped."""

import contextlib
import json
import os
import shlex
import signal
import subprocess
import unittest

import harness
from harness import Cluster, RespError, wait_until
from past import mark_moment
from restore_data import done

KINDS = {1: ("log=true",), 2: ("log=false", "consistency=linearizable"), 3: ("log=false",)}
JOBS = 4000


class ExactRestoreTest(unittest.TestCase):
    def setUp(self):
        cluster = self.enterContext(Cluster(1, ("--durability", "os", "--enable-fault-injection")))
        self.node, self.backups = cluster.nodes[0], os.path.join(cluster.folder, "backups")
        self.clients = {number: self.enterContext(self.node.resp()) for number in KINDS}
        for number, properties in KINDS.items():
            self.ctl("bucket", "set", f"redis:{number}", *properties)
            self.clients[number].ask("SELECT", number)

    def ctl(self, *words):
        return done(self.node.ctl(*words))

    def ask_all(self, *command):
        return [client.ask(*command) for client in self.clients.values()]

    def back_up(self):
        self.ctl("backup", "create", self.backups)

    def restore(self, *flags):
        return json.loads(self.ctl("backup", "restore", self.backups, "--yes", "--json", *flags))

    def restores(self):
        return self.node.admin("process.show")["restores"]

    @contextlib.contextmanager
    def slow_restore(self, *flags):
        """Yields the process when it has locked something."""
        command = [harness.EDDYCTL, "backup", "restore", self.backups, "--yes", "--rate", "2", "--node", self.node.address, *flags]
        with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
            try:
                wait_until(lambda: any(restore["locked"] for restore in self.restores()), "the lock")
                yield process
            finally:
                process.kill()

    def pass_time(self, seconds):
        now = int(self.clients[1].ask("TIME")[0])
        self.node.admin("fault.set", rules=[], clock_offset_ms=seconds * 1000)
        wait_until(lambda: int(self.clients[1].ask("TIME")[0]) >= now + seconds, "the node to use the new time")

    def assert_refused(self, number, *command):
        with self.assertRaisesRegex(RespError, "TRYAGAIN.*is being restored", msg=f"database {number}"):
            self.clients[number].ask(*command)

    def create_table(self, name, items):
        self.node.dynamodb("CreateTable", {"TableName": name, "BillingMode": "PAY_PER_REQUEST",
                                           "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
                                           "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}]})
        for number in range(items):
            self.node.dynamodb("PutItem", {"TableName": name, "Item": {"id": {"S": str(number)}, "phase": {"N": "1"}}})

    def test_overwrite_counts_the_later_keys_and_exact_deletes_them(self):
        self.ask_all("MSET", "kept", 1, "again", 1)
        self.ask_all("DEL", "again")
        self.back_up()
        self.ask_all("MSET", "kept", 2, "again", 2, "later", 2)
        self.ctl("put", "key", "later", "--bucket", "new")
        ended = self.node.ctl("backup", "restore", self.backups, "--overwrite", "--yes")
        self.assertIn("7 created later and kept", done(ended))
        self.assertRegex(ended.stderr.decode(), "may now be split.*--exact")
        self.assertIn("This deletes 7 keys", self.restore("--exact", "--plan")["overwrites"][0])
        self.assertEqual(self.node.ctl("backup", "restore", self.backups, "--exact").returncode, harness.USAGE)
        self.assertEqual(self.restore("--exact", "--bucket", "redis:1", "--continue-from", "f" * 16)["removed"], 2)
        self.assertEqual(self.restore("--exact")["removed"], 5)
        self.assertEqual((self.ask_all("KEYS", "*"), self.node.get("key", "--bucket", "new")), ([[b"kept"]] * 3, None))
        self.ask_all("SET", "again", 3)
        self.assertIn("3 deleted to match the backup, 0 failed", self.ctl("backup", "restore", self.backups, "--exact", "--yes"))

    def test_a_dead_restore_is_shown_and_keeps_clients_out_until_it_is_continued(self):
        redis = self.clients[1]
        redis.ask("RPUSH", "jobs", *range(JOBS))
        self.back_up()
        redis.ask("DEL", "jobs")
        redis.send("BLPOP", "jobs", 0)
        with self.slow_restore("--bucket", "redis:1", "--exact"), self.assertRaisesRegex(RespError, "is being restored"):
            redis.receive()
        self.pass_time(180)
        for command in (("GET", "other"), ("SET", "other", 1), ("KEYS", "*"), ("BLPOP", "jobs", 0), ("FLUSHDB",)):
            self.assert_refused(1, *command)
        self.assertEqual(self.clients[2].ask("INCR", "other"), 1)
        (restore,) = self.node.admin("cluster.status")["restores"]
        for command in ("status", "doctor", "tasks"):
            said = " ".join(self.node.ctl(command).stdout.decode().split())
            self.assertRegex(said, f"has stopped unfinished.*--continue-from.*backup abandon {restore['id']}")
        self.assertEqual(self.node.ctl("status").returncode, harness.UNHEALTHY)
        self.assertEqual((self.node.admin("cluster.status")["verdict"], self.node.counter("now_unfinished_restores")), ("impaired", 1))
        good = self.node.admin("backup.last")["made"]["id"]
        self.back_up()  # of half of the work
        self.assertEqual(self.node.admin("backup.last")["made"]["id"], good)
        self.ctl("backup", "prune", self.backups, "--keep", "1")
        self.assertIn(f"before that, pass --backup {good}", self.node.ctl("backup", "restore", self.backups).stderr.decode())
        for words in (("tasks", "wait"), ("backup", "restore", self.backups), ("backup", "restore", self.backups, "--exact", "--yes")):
            self.assertEqual(self.node.ctl(*words).returncode, harness.REFUSED)
        self.ctl(*shlex.split(restore["continue"].replace("--rate 2", ""))[1:])
        self.assertEqual((redis.ask("LLEN", "jobs"), self.restores()), (JOBS, []))
        changes = [made["changes"][0]["name"] for made in self.node.admin("settings.show")["made"]]
        self.assertEqual(changes.count("record/restores"), 2, "the history keeps no heartbeats")

    def test_a_collection_is_completed_after_a_signal_and_stays_locked_after_a_kill(self):
        self.ask_all("RPUSH", "jobs", *range(JOBS))
        self.back_up()
        for number, stop in zip(KINDS, (signal.SIGINT, signal.SIGHUP, signal.SIGTERM)):
            flags = ("--bucket", f"redis:{number}", "--overwrite")
            self.clients[number].ask("RPUSH", "jobs", "later")
            with self.slow_restore(*flags) as process:
                process.send_signal(stop)
                process.wait(60)
            self.assertEqual(self.clients[number].ask("LLEN", "jobs"), JOBS)
        self.ask_all("RPUSH", "jobs", "later")
        for number in KINDS:
            with self.slow_restore("--bucket", f"redis:{number}", "--overwrite"):
                wait_until(lambda: sum(bool(restore["locked"]) for restore in self.restores()) == number, "its own lock")
        self.pass_time(180)
        for number in KINDS:
            self.assert_refused(number, "LLEN", "jobs")
            self.assert_refused(number, "EVAL", "return redis.call('LPOP', 'jobs')", 1, "other")
            self.clients[number].ask("SET", "other", 1)
            self.restore("--bucket", f"redis:{number}", "--overwrite")
        self.assertEqual((self.ask_all("LLEN", "jobs"), self.restores()), ([JOBS] * 3, []))

    def test_abandoning_stops_the_restore_and_deletes_its_new_table(self):
        self.create_table("orders", 100)
        self.back_up()
        with self.slow_restore("--table", "orders", "--as", "copy", "--timeout", "2s") as process:
            wait_until(lambda: "copy" in self.ctl("table", "list"), "the table")
            with self.assertRaisesRegex(AssertionError, "is being restored"):
                self.node.dynamodb("DeleteTable", {"TableName": "copy"})
            words = shlex.split(self.restores()[0]["abandon"])[1:]
            self.assertIn(b"deletes table copy", self.node.ctl(*words).stderr)
            self.ctl(*words, "--yes")
            self.assertEqual(process.wait(60), harness.PARTIAL)
        self.assertEqual((self.node.dynamodb("ListTables", {})["TableNames"], self.restores()), (["orders"], []))

    def test_a_closed_bucket_that_differs_is_refused_before_anything_is_locked(self):
        self.ask_all("SET", "key", "old")
        self.back_up()
        self.ask_all("SET", "key", "new")
        self.ctl("bucket", "set", "redis:3", "closed=true")
        self.assertIn(b"closed=false", self.node.ctl("backup", "restore", self.backups, "--exact", "--yes").stderr)
        self.assertEqual(self.ask_all("GET", "key"), [b"new"] * 3)

    def test_a_huge_collection_is_compared_by_its_content(self):
        redis = self.clients[1]
        redis.ask("RPUSH", "jobs", *["x" * 9000] * 1000)
        first = json.loads(self.ctl("backup", "create", self.backups, "--json"))["id"]
        redis.ask("LSET", "jobs", -1, "y" * 9000)
        self.back_up()
        self.assertEqual([self.restore("--exact", *flags)["back"] for flags in ((), ("--backup", first), (), ())], [0, 1, 1, 0])
        self.assertEqual(redis.ask("LINDEX", "jobs", -1)[:1], b"y")

    def test_expired_keys_are_counted_and_return_with_their_time_to_live(self):
        self.ask_all("SET", "session", "good", "EX", 1000)
        self.ask_all("RPUSH", "cart", *range(300))
        self.ask_all("EXPIRE", "cart", 1000)
        self.back_up()
        self.ask_all("SET", "session", "bad")
        self.pass_time(2000)
        self.assertRegex(self.node.ctl("backup", "restore", self.backups).stderr.decode(), "6 keys have expired since.*--shift-expiry")
        self.assertEqual(self.restore("--shift-expiry")["back"], 3)
        self.assertEqual((self.ask_all("GET", "session"), self.ask_all("LLEN", "cart")), ([b"bad"] * 3, [300] * 3))
        self.assertEqual(self.restore("--exact")["removed"], 6)
        self.restore("--exact", "--shift-expiry")
        self.assertEqual((self.ask_all("GET", "session"), self.ask_all("LLEN", "cart")), ([b"good"] * 3, [300] * 3))
        for left in self.ask_all("TTL", "session") + self.ask_all("TTL", "cart"):
            self.assertAlmostEqual(left, 950, delta=55)

    def test_tables_are_rewound_without_scratch_space_for_other_data(self):
        for bucket in ("~tables", "redis:1"):
            self.ctl("bucket", "set", bucket, "point_in_time=true")
        self.create_table("orders", 3)
        for number in range(12):
            self.clients[1].ask("SET", number, os.urandom(500_000))
        moment = str(mark_moment())
        self.clients[1].ask("DEL", *range(12))
        # The old items have a number there, which this index would refuse from a client.
        self.node.dynamodb("UpdateTable", {
            "TableName": "orders", "AttributeDefinitions": [{"AttributeName": "phase", "AttributeType": "S"}],
            "GlobalSecondaryIndexUpdates": [{"Create": {"IndexName": "by-phase", "Projection": {"ProjectionType": "ALL"},
                                                        "KeySchema": [{"AttributeName": "phase", "KeyType": "HASH"}]}}]})
        self.node.dynamodb("DeleteItem", {"TableName": "orders", "Key": {"id": {"S": "0"}}})
        self.back_up()
        for target, at, items in (("--table=orders", moment, 3), ("--table=orders", "latest", 2), ("--bucket=~tables", moment, 3)):
            self.restore(target, "--at", at, "--exact", "--work-dir", os.devnull)
            self.assertEqual(self.node.dynamodb("Scan", {"TableName": "orders"})["Count"], items)
        refused = self.node.ctl("backup", "restore", self.backups, "--bucket", "redis:1", "--at", moment, "--work-dir", os.devnull)
        self.assertIn(b"--work-dir", refused.stderr)

    def test_a_copy_leaves_a_database_its_log(self):
        self.ctl("put", "key", "value", "--bucket", "redis")
        self.ctl("bucket", "set", "redis", "log_databases=true", "--yes")
        self.back_up()
        ended = self.node.ctl("backup", "restore", self.backups, "--bucket", "redis", "--as", "redis:5", "--json", "--yes")
        self.assertEqual(json.loads(done(ended))["settings_restored"], [])
        self.assertIn(b"only database 0", ended.stderr)
        self.assertEqual(self.node.get("key", "--bucket", "redis:5"), "value")


class CutOffNodeTest(unittest.TestCase):
    def test_the_restore_uses_the_other_nodes(self):
        cluster = self.enterContext(Cluster(3, ("--enable-fault-injection",)))
        cut, node, _ = cluster.nodes
        backups, values = os.path.join(cluster.folder, "backups"), {f"key{number}": "old" for number in range(20)}
        node.put_new(values)
        done(node.ctl("bucket", "set", "default", "r=1"))
        done(node.ctl("backup", "create", backups))
        cut.admin("fault.set", rules=[{"peer": name, "drop": True} for name in ("n2", "n3")])
        wait_until(lambda: [sum(member["reachable"] for member in each.admin("cluster.show")["members"]) for each in cluster.nodes]
                   == [1, 2, 2], "the nodes to notice")
        node.put_new(dict.fromkeys([*values, "later"], "mistake"))
        report = json.loads(done(cut.ctl("backup", "restore", backups, "--exact", "--yes", "--json", "--node", node.address)))
        self.assertEqual((report["back"], report["removed"]), (20, 1))


if __name__ == "__main__":
    unittest.main()
