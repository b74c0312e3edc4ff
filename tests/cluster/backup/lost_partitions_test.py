"""Data whose replicas were all replaced stays visibly lost until it is restored or the operator accepts the loss."""

import json
import os
import re
import shutil
import unittest

import harness
from harness import OK, REFUSED, UNHEALTHY, RespError

PARTIAL = 7
LOST = "was lost with all its replicas"
LOGGED, VOTED = 1, "locks"
LARGE_BYTES = 900_000
KEYS = [f"k{i}" for i in range(40)]


def key_schema(name):
    return [{"AttributeName": name, "KeyType": "HASH"}]


class LostPartitionsTest(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(harness.Cluster(7, environment={"EDDY_BOOTSTRAP_DATABASES": "linearizable"}))
        self.node = self.cluster.nodes[0]
        self.doomed = self.replicas_of(f"redis:{LOGGED}")
        self.node = next(node for node in self.cluster.nodes if node not in self.doomed)
        self.backups = os.path.join(self.cluster.folder, "backups")
        self.ctl("bucket", "create", VOTED, "consistency=linearizable")
        self.node.dynamodb("CreateTable", {
            "TableName": "orders", "BillingMode": "PAY_PER_REQUEST", "KeySchema": key_schema("id"),
            "AttributeDefinitions": [{"AttributeName": name, "AttributeType": "S"} for name in ("id", "owner")],
            "GlobalSecondaryIndexes": [{"IndexName": "owners", "KeySchema": key_schema("owner"), "Projection": {"ProjectionType": "ALL"}}]})
        # The hash tag puts these keys into the partition of the database.
        self.lost_key = "{redis:%d}" % LOGGED
        self.intact_key = next(key for key in KEYS if self.keeps_majority(VOTED, key))
        self.ask("SET", "invoice", 100)
        self.ask("RPUSH", "ledger", *range(3000))
        for key in (self.lost_key, self.intact_key):
            self.ask("EDDY.PUT", VOTED, key, "held")
            self.ask("EDDY.PUT", "carts", key, "full", "W", 3)
        for i in range(200):
            self.node.dynamodb("PutItem", {"TableName": "orders", "Item": {"id": {"S": f"o{i}"}, "owner": {"S": f"u{i}"}}})

    def ctl(self, *words, code=OK):
        ended = self.node.ctl(*words)
        self.assertEqual(ended.returncode, code, ended)
        return ended.stdout.decode()

    def said(self, *words):
        ended = self.node.ctl(*words)
        return " ".join((ended.stdout + ended.stderr).decode().split())

    def replicas_of(self, bucket, key="k"):
        names = [line.split()[1] for line in self.ctl("ring", key, "--bucket", bucket).splitlines() if line.startswith("replica")]
        return [node for node in self.cluster.nodes if node.name in names]

    def keeps_majority(self, bucket, key="k"):
        return sum(node in self.doomed for node in self.replicas_of(bucket, key)) < 2

    def ask(self, *command, database=LOGGED):
        with self.node.resp() as redis:
            redis.ask("SELECT", database)
            return redis.ask(*command)

    def assert_lost(self, *command):
        with self.assertRaisesRegex(RespError, LOST):
            self.ask(*command)

    def scanned(self, **options):
        ids = set()
        while True:
            page = self.node.dynamodb("Scan", {"TableName": "orders", **options})
            ids |= {item["id"]["S"] for item in page["Items"]}
            if "LastEvaluatedKey" not in page:
                return ids
            options["ExclusiveStartKey"] = page["LastEvaluatedKey"]

    def lose_disks(self):
        """Returns a copy of one of them."""
        self.ctl("repair", "--all", "--wait")
        for node in self.doomed:
            node.kill()
        copy = shutil.copytree(self.doomed[0].directory, os.path.join(self.cluster.folder, "copy"))
        for node in self.doomed:
            shutil.rmtree(node.directory)
        self.assertIn("replacing or removing those nodes loses these keys", self.said("doctor"))
        return copy

    def test_replaced_nodes_refuse_their_linearizable_data_until_it_is_restored(self):
        self.ask("SET", "scan", "x" * LARGE_BYTES)
        self.ctl("table", "set", "orders", "point_in_time=true")
        self.ctl("backup", "create", self.backups)
        (history,) = json.loads(self.ctl("backup", "list", self.backups, "--json"))["backups"][0]["history"]
        self.ask("EDDY.PUT", VOTED, self.intact_key, "newer")
        self.ctl("bucket", "create", "later", "consistency=linearizable")
        copy = self.lose_disks()
        for node in self.doomed:
            node.start("--replace", node.name)
        for node in self.doomed:
            node.wait_ready()
        self.ctl("cluster", "wait")

        for command in (("INCR", "invoice"), ("GET", "invoice"), ("DBSIZE",), ("KEYS", "*"), ("BLPOP", "ledger", 1),
                        ("EDDY.GET", VOTED, self.lost_key), ("EDDY.PUT", VOTED, self.lost_key, "taken")):
            self.assert_lost(*command)
        with self.assertRaisesRegex(AssertionError, LOST):
            self.scanned()
        self.assertEqual(self.ask("EDDY.GET", VOTED, self.intact_key)[1], [b"newer"])
        self.assertEqual(self.ask("EDDY.GET", "carts", self.lost_key)[1], [])
        self.ask("EDDY.PUT", "carts", self.lost_key + "new", "written meanwhile")
        intact = next(number for number in range(2, 16) if self.keeps_majority(f"redis:{number}"))
        self.assertEqual(self.ask("INCR", "invoice", database=intact), 1)

        verdicts = json.loads(self.ctl("status", "--json", code=UNHEALTHY))["buckets"]
        reported = {name for each in verdicts if "lost_partitions" in each for name in each["names"]}
        self.assertLessEqual({"", "redis", f"redis:{LOGGED}", VOTED, "~tables"}, reported)
        self.assertNotIn(f"redis:{intact}", reported)
        self.assertEqual(self.node.counter("now_lost_buckets"), len(reported))

        # Neither a restart nor a backup from after the loss reopens them.
        self.node.kill()
        self.node.restart()
        for words in (("backup", "create", self.backups), ("keys", "--bucket", "carts")):
            self.assertIn("this result lacks them", self.said(*words))
        self.assertIn("cannot be listed", self.said("export", "--bucket", VOTED))
        self.ctl("keys", "--bucket", VOTED, code=REFUSED)
        self.assertIn("stays linearizable", self.said("bucket", "set", f"redis:{LOGGED}", "log=false"))
        after_loss = json.loads(self.ctl("backup", "list", self.backups, "--json"))["backups"][-1]["id"]
        restore_later = ("backup", "restore", self.backups, "--backup", after_loss)
        self.assertIn("which --exact would delete", self.said(*restore_later, "--bucket", VOTED, "--exact", "--yes"))
        self.ctl("backup", "prune", self.backups, "--keep", "1")
        (before_loss,) = re.findall(r"from before the loss: .*? --backup (\S+)",
                                    self.said(*restore_later, "--bucket", f"redis:{LOGGED}"))
        self.assert_lost("GET", "invoice")

        self.ctl("table", "export", "orders", os.path.join(self.cluster.folder, "export"), code=REFUSED)
        self.ctl("cluster", "accept-loss", "redis:99x", "--yes", code=REFUSED)
        for moment in ((), ("--at", history["to"])):
            refusal = self.said("backup", "restore", self.backups, "--backup", before_loss, "--table", "orders", "--as", "copy", *moment)
            proposal = refusal.partition("or restore the lost data")[2]
            self.assertIn(f"--backup {before_loss}", proposal, refusal)
            self.assertNotRegex(proposal, "--at|--table")

        # One node's copy is too little to reopen the database, so the next restore finds the large list in a lost bucket.
        partial = json.loads(self.ctl("backup", "restore", copy, "--bucket", f"redis:{LOGGED}", "--json", code=PARTIAL))
        self.assertEqual((partial["back"], partial["failed"], partial["reopened"]), (3, 0, []))

        # The token skips all but the lost partitions, so --overwrite leaves the intact key alone.
        restored = json.loads(self.ctl("backup", "restore", self.backups, "--backup", before_loss, "--continue-from", "f" * 16,
                                       "--overwrite", "--yes", "--json", code=PARTIAL))
        self.assertEqual((restored["failed"], self.ask("STRLEN", "scan")), (0, LARGE_BYTES))
        self.assertEqual((restored["still_lost"], set(restored["reopened"])), (["later"], reported - {"later"}))
        self.ctl("bucket", "drop", "later", "--yes")
        self.assertEqual((self.ask("INCR", "invoice"), self.ask("LLEN", "ledger")), (101, 3000))
        self.assertEqual([self.ask("EDDY.GET", VOTED, key)[1] for key in (self.lost_key, self.intact_key)], [[b"held"], [b"newer"]])
        self.assertEqual(self.ask("EDDY.GET", "carts", self.lost_key)[1], [b"full"])
        self.assertEqual((len(self.scanned()), len(self.scanned(IndexName="owners"))), (200, 200))
        self.assertTrue(self.ctl("status").startswith("SAFE"))

    def test_the_operator_accepts_the_loss_of_removed_nodes(self):
        self.lose_disks()
        for node in self.doomed:
            self.ctl("cluster", "leave", node.name, "--force")
        self.ctl("cluster", "commit", "--yes", "--wait")
        self.assert_lost("INCR", "invoice")
        self.assertIn("cluster accept-loss", self.said("doctor"))
        self.assertIn("Name its bucket, '~tables'", self.said("cluster", "accept-loss", "orders", "--yes"))
        self.ctl("cluster", "accept-loss", f"redis:{LOGGED}", "--yes")
        self.assertEqual(self.ask("INCR", "invoice"), 1)
        self.assert_lost("EDDY.GET", VOTED, self.lost_key)

        self.ctl("cluster", "accept-loss", "--all", "--yes")
        self.assertEqual(self.ask("EDDY.GET", VOTED, self.lost_key)[1], [])
        self.assertTrue(self.ctl("status").startswith("SAFE"))
        self.ctl("tasks", "wait")
        self.assertEqual(self.scanned(IndexName="owners"), self.scanned())


if __name__ == "__main__":
    unittest.main(verbosity=2)
