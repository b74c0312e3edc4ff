"""Buckets whose only region is lost refuse requests until they are restored or the operator accepts the loss."""

import json
import os
import shlex
import threading
import unittest

import regions_test
from harness import UNHEALTHY, RespError

LOST = "was lost with region eu"


class LostRegionTest(regions_test.RegionsCase):
    def setUp(self):
        self.start(("eu", "us", "us"), verdict="DEGRADED")
        self.set_bucket("create", "redis:5", "consistency=linearizable")
        self.set_bucket("create", "patients", "regions=eu:1")
        self.backups = os.path.join(self.cluster.folder, "backups")
        self.accounts = self.client(self.us, 5)
        self.accounts.ask("SET", "balance", 100)

    def said(self, *words):
        return " ".join(self.us.ctl(*words).stdout.decode().split())

    def assert_lost(self, *command):
        with self.assertRaisesRegex(RespError, LOST):
            self.accounts.ask(*command)

    def test_no_write_gets_in_before_the_restore(self):
        self.accounts.ask("RPUSH", "ledger", *range(3000))
        self.accounts.ask("EDDY.PUT", "patients", "ada", "record")
        self.ctl(self.us, "backup", "create", self.backups)
        self.kill("eu")
        self.wait_for_verdict(self.us, "NOT SAFE")
        self.assertIn("Buckets 'patients' and 'redis:5' refuse reads and writes", self.said("status"))

        acknowledged, removed = [], threading.Event()

        def deposit(client):
            while not removed.is_set():
                try:
                    acknowledged.append(client.ask("INCR", "balance"))
                except RespError:
                    pass

        depositor = threading.Thread(target=deposit, args=(self.client(self.cluster.nodes[2], 5),))
        depositor.start()
        try:
            self.ctl(self.us, "region", "remove", "eu", "--lost", "--without-vote", "--yes", "--wait")
        finally:
            removed.set()
            depositor.join()
        self.assertEqual(acknowledged, [])
        for command in (("GET", "balance"), ("INCR", "balance"), ("DEL", "balance"), ("MSET", "a", 1, "b", 2), ("SCAN", 0),
                        ("EVAL", "return redis.call('GET', KEYS[1])", 1, "balance")):
            self.assert_lost(*command)
        self.assertIn(b"redis_version", self.accounts.ask("INFO"))
        self.assertEqual(self.us.ctl("status").returncode, UNHEALTHY)
        self.assertIn("bucket set patients regions=REGION", self.said("doctor"))

        # Neither a restart, nor new regions, nor a backup from after the loss reopens them.
        self.us.kill()
        self.us.restart()
        self.accounts = self.client(self.us, 5)
        self.ctl(self.us, "bucket", "set", "patients", "regions=us:2", "--yes")
        self.ctl(self.us, "backup", "create", self.backups + "-later")
        self.assertIn(b"this backup was made after the loss", self.us.ctl("backup", "restore", self.backups + "-later").stderr)
        self.assert_lost("GET", "balance")

        self.ctl(self.us, "backup", "restore", self.backups, "--bucket", "redis:5")
        self.assertEqual((self.accounts.ask("INCR", "balance"), self.accounts.ask("LLEN", "ledger")), (101, 3000))
        self.assert_lost("EDDY.GET", "patients", "ada")
        self.assertRegex(self.said("doctor"), f"backup restore {self.backups} --backup 2")
        self.ctl(self.us, "backup", "restore", self.backups)
        self.assertEqual(self.accounts.ask("EDDY.GET", "patients", "ada")[1], [b"record"])
        self.assertNotIn(LOST, self.said("status"))

    def test_a_table_that_names_no_bucket_refuses_requests_until_it_is_restored(self):
        self.us.dynamodb("CreateTable", {"TableName": "orders", "BillingMode": "PAY_PER_REQUEST",
                                         "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
                                         "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}]})
        item = {"id": {"S": "first"}}
        self.us.dynamodb("PutItem", {"TableName": "orders", "Item": item})
        self.ctl(self.us, "backup", "create", self.backups)
        self.kill("eu")
        self.ctl(self.us, "region", "remove", "eu", "--lost", "--without-vote", "--yes", "--wait")
        with self.assertRaisesRegex(AssertionError, LOST):
            self.us.dynamodb("GetItem", {"TableName": "orders", "Key": item})
        self.assertIn("'~tables'", self.said("status"))
        self.ctl(self.us, "bucket", "set", "patients", "regions=us:2", "--yes")
        self.ctl(self.us, "backup", "restore", self.backups)
        self.assertEqual(self.us.dynamodb("GetItem", {"TableName": "orders", "Key": item}), {"Item": item})

    def test_the_operator_accepts_the_loss_or_drops_the_bucket(self):
        self.kill("eu")
        self.ctl(self.us, "cluster", "force-layout", "--lost", "n1", "--yes", "--wait")
        self.assert_refused(self.us, "--yes", "region", "accept-loss", "redis:5")
        self.assert_refused(self.us, "is not lost", "region", "accept-loss", "redis:4", "--yes")
        self.assert_lost("GET", "balance")
        findings = json.loads(self.us.ctl("doctor", "--json").stdout)["findings"]
        commands = [command for each in findings for command in each["commands"]]
        self.assertIn(f"eddyctl --node {self.us.address} region accept-loss redis:5", commands)
        self.ctl(self.us, "region", "accept-loss", "redis:5", "--yes")
        self.assertEqual(self.accounts.ask("INCR", "balance"), 1)
        self.ctl(self.us, "bucket", "drop", "patients", "--yes")
        self.assertIn("No bucket is lost", self.ctl(self.us, "region", "accept-loss", "--all"))


class ProtectedDataTest(regions_test.RegionsCase):
    def test_the_commands_that_doctor_proposes_save_a_queue_and_a_table(self):
        self.start(("eu", "us"), {"EDDY_BOOTSTRAP_DATABASES": "linearizable"}, verdict="DEGRADED")
        self.client(self.eu, 1).ask("RPUSH", "jobs", *range(100))
        self.client(self.eu, 2).ask("RPUSH", "jobs", *range(50))
        self.eu.dynamodb("CreateTable", {"TableName": "orders", "BillingMode": "PAY_PER_REQUEST",
                                         "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
                                         "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}]})
        item = {"id": {"S": "first"}}
        self.eu.dynamodb("PutItem", {"TableName": "orders", "Item": item})
        self.assertIn("'~tables', 'redis:0'", self.ctl(self.eu, "region", "list"))
        self.assertRegex(self.ctl(self.eu, "bucket", "list", "--placement"),
                         r"redis:0 +linearizable \(log\) +1 in eu \(n1\) +n1 .* loses all keys")
        finding, = [each for each in self.eu.admin("cluster.doctor")["findings"] if "stored only in region eu" in each["text"]]
        self.assertIn("log=false failover=vote regions=eu", json.dumps(finding))
        self.set_bucket("set", "redis:2", "log=false", "failover=vote", "regions=eu:1,us:1")
        for command in finding["commands"]:
            self.set_bucket(*shlex.split(command.partition(" bucket ")[2]))
        self.assertNotIn("Not copied", self.ctl(self.eu, "region", "list"))
        self.assertIn("1 in eu and 1 in us", self.ctl(self.eu, "table", "show", "orders"))

        self.kill("eu")
        self.ctl(self.us, "region", "remove", "eu", "--lost", "--without-vote", "--yes", "--wait")
        self.assertEqual(self.client(self.us, 1).ask("RPUSH", "jobs", "next"), 101)
        self.assertEqual(self.client(self.us, 2).ask("RPUSH", "jobs", "next"), 51)
        self.assertEqual(self.us.dynamodb("GetItem", {"TableName": "orders", "Key": item}), {"Item": item})


if __name__ == "__main__":
    unittest.main(verbosity=2)
