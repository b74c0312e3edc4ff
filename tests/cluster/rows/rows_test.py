"""Rows, indexes and commands over HTTP and in eddyctl, and with the tools that move data. The contract tests cover the clients."""

import json
import os
import unittest

import harness
from rows_support import ctl, http

from eddy_client import Client


def setUpModule():
    global cluster, n1, n2, client
    cluster = unittest.enterModuleContext(harness.Cluster())
    n1, n2 = cluster.nodes[:2]
    client = unittest.enterModuleContext(Client([node.address for node in cluster.nodes]))


def create(bucket, *properties):
    ctl(n1, "bucket", "create", bucket, *properties)
    cluster.wait_for_settings()


def sorts(bucket, key):
    return [row.sort for row in client.rows(bucket, key)]


def found(bucket, index, term=None, **bounds):
    return [row.key for row in client.find(bucket, index, term, **bounds)]


class CommandTest(unittest.TestCase):
    def test_a_retry_counts_once_and_an_id_gets_no_other_answer(self):
        def add(node, key, amount):
            return http(node, "POST", f"/kv/stats/{key}", {"command": ["HINCRBY", "logins", amount], "request_id": "7f3a"})

        self.assertEqual([add(node, "ann", 2) for node in cluster.nodes], [(200, {"answer": 2})] * 3)
        self.assertEqual((add(n1, "bob", 5)[1], add(n1, "ann", 7)[1]), ({"answer": 5}, {"answer": 9}))
        self.assertNotIn("~attempts", ctl(n1, "export", "--all-buckets"))

    def test_no_command_but_set_and_del_drops_a_sibling(self):
        for value in ("1", "2"):
            client.put("stats", "crowded", value)
        for words in (["INCRBY", "1"], ["APPEND", "x"], ["EXPIRE", "100"]):
            self.assertEqual(http(n1, "POST", "/kv/stats/crowded", {"command": words})[0], 409)
            self.assertNotEqual(n1.ctl("command", "--bucket", "stats", "crowded", *words).returncode, 0)
        self.assertEqual(client.get("stats", "crowded").values, (b"1", b"2"))
        ctl(n1, "command", "--bucket", "stats", "crowded", "SET", "3")
        self.assertEqual(ctl(n1, "command", "--bucket", "stats", "crowded", "INCRBY", "-1"), "2\n")


class RowTest(unittest.TestCase):
    def test_wrong_requests_are_refused(self):
        twice = {"bucket": "b", "operations": [{"op": "get", "key": "k"}] * 2}
        many = {"bucket": "b", "operations": [{"op": "get", "key": str(number)} for number in range(1001)]}
        for status, *request in ((400, "POST", "/batch", twice), (413, "POST", "/batch", many), (400, "DELETE", "/rows/b/k?prefix="),
                                 (400, "GET", "/rows/b/k?limit=0"), (400, "GET", "/index/b/none?term=x"),
                                 (400, "PUT", "/kv/redis/k?sort=1"),
                                 (400, "PUT", "/kv/b/k?index=none:x"), (413, "PUT", "/kv/b/k?sort=" + "x" * 1025),
                                 (400, "POST", "/kv/b/k?sort=1", {"command": ["SADD", "x"]})):
            self.assertEqual(http(n1, *request)[0], status, request[:2])

    def test_eddyctl_writes_reads_explains_and_deletes_rows(self):
        for sort in "bac":
            ctl(n1, "put", "ann", sort * 2, "--bucket", "mail", "--sort", sort)
        self.assertEqual(ctl(n2, "rows", "ann", "--bucket", "mail", "--reverse", "-n", "2"), "'c'  'cc'\n'b'  'bb'\n")
        self.assertEqual(ctl(n2, "get", "ann", "--bucket", "mail", "--sort", "a"), "aa")
        self.assertIn("'ann' row 'a'", ctl(n2, "explain", "ann", "--bucket", "mail", "--sort", "a"))
        self.assertEqual((ctl(n1, "keys", "--bucket", "mail"), list(client.keys("mail"))), ("", []))
        self.assertEqual(n1.ctl("rows", "ann", "--bucket", "mail", "--delete").returncode, 2)
        self.assertEqual(ctl(n1, "rows", "ann", "--bucket", "mail", "--delete", "--to", "b"), "2 rows were deleted\n")
        self.assertEqual(sorts("mail", "ann"), [b"c"])

    def test_a_transaction_writes_rows_of_a_linearizable_bucket(self):
        create("ledger", "consistency=linearizable")
        writes = [{"key": "ann", "sort": sort, "value": "1"} for sort in "ab"]
        self.assertEqual(http(n1, "POST", "/txn", {"bucket": "ledger", "writes": writes})[0], 200)
        client.delete("ledger", "ann", sort="a")
        self.assertEqual((sorts("ledger", "ann"), client.get("ledger", "ann").values), ([b"b"], ()))

    def test_an_export_a_backup_and_a_drop_cover_rows_and_terms(self):
        for bucket in ("source", "copy"):
            create(bucket, "indexes=tag")
        client.put("source", "ann", "one", sort=b"\xff", index={"tag": "red"})
        client.put("source", "ann", "two", sort=b"\xff", index={"tag": "blue"})
        client.put("source", "bob", "three", index={"tag": "red"})
        lines = ctl(n1, "export", "--bucket", "source")
        self.assertEqual(len(lines.splitlines()), 2)
        ctl(n1, "import", "-", "--into", "copy", stdin=lines.encode())
        self.assertEqual((found("copy", "tag", "blue"), sorted(found("copy", "tag", "red"))), ([b"ann"], [b"ann", b"bob"]))

        folder = os.path.join(cluster.folder, "backups")
        ctl(n1, "backup", "create", folder)
        client.delete_rows("source", "ann", all=True)
        client.put("source", "eve", "later", sort="1", index={"tag": "red"})
        ctl(n1, "backup", "restore", folder, "--bucket", "source", "--exact", "--yes")
        self.assertEqual((sorts("source", "ann"), sorts("source", "eve")), ([b"\xff"], []))
        self.assertEqual((found("source", "tag", "blue"), sorted(found("source", "tag", "red"))), ([b"ann"], [b"ann", b"bob"]))

        self.assertIn("2 keys were deleted", ctl(n1, "bucket", "drop", "copy", "--yes"))
        self.assertEqual(sorts("copy", "ann"), [])


class IndexTest(unittest.TestCase):
    def advice(self):
        findings = json.loads(n1.ctl("doctor", "--json").stdout)["findings"]
        return [finding["text"] for finding in findings if "need a repair" in finding["text"] and "'people'" in finding["text"]]

    def test_an_update_drops_the_terms_of_a_removed_index_and_keeps_the_others(self):
        create("moved", "indexes=city,email")
        client.put("moved", "ann", "v", index={"city": "Oslo", "email": "ann@example.org"})
        ctl(n1, "bucket", "set", "moved", "indexes=city")
        cluster.wait_for_settings()
        client.update("moved", "ann", lambda values: "w")
        self.assertEqual(found("moved", "city", term="Oslo"), [b"ann"])
        ctl(n1, "index", "repair", "--bucket", "moved")

    def test_doctor_asks_for_the_repair_after_an_index_has_changed(self):
        create("people", "indexes=age")
        ctl(n1, "put", "ann", "v", "--bucket", "people", "--index", "age=31")
        self.assertEqual((ctl(n2, "find", "age", "31", "--bucket", "people"), self.advice()), ("'31'  'ann'  'v'\n", []))
        self.assertIn(b"age:ordered", n1.ctl("find", "age", "--from", "3", "--bucket", "people").stderr)
        self.assertIn(b"miss all present values", n1.ctl("bucket", "set", "people", "indexes=age:ordered").stderr)
        ctl(n1, "bucket", "set", "people", "indexes=age:ordered", "--yes")
        cluster.wait_for_settings()
        self.assertIn("look-ups miss some of its keys", self.advice()[0])
        self.assertEqual(json.loads(ctl(n1, "index", "repair", "--bucket", "people", "--json"))["added"], 1)
        self.assertEqual((found("people", "age", from_="3"), self.advice()), ([b"ann"], []))


class FeedTest(unittest.TestCase):
    def test_a_rolling_restart_costs_a_saved_position_nothing(self):
        client.put_many("fed", {f"old{number}": "v" for number in range(20)})
        with client.changes("fed") as feed:
            position = feed.position
        for node in cluster.nodes:
            ctl(node, "wait", "--safe-to-stop")
            node.stop()
            node.restart()
        client.put("fed", "new", "v", sort="row")
        client.put("fed", "new", "v")
        with client.changes("fed", since=position) as feed:
            change = feed.poll(30)
        self.assertEqual((change.kind, change.key, change.sort), ("changed", b"new", None))


if __name__ == "__main__":
    unittest.main()
