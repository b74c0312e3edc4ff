"""Tables under /kv/ and /changes/."""

import base64
import json
import unittest

import dynamodb_support as support
import harness
from dynamodb_support import typed, untyped
from follow_test import Follower, put, request
from harness import wait_until


class ItemFollower(Follower):
    def take(self, event, data):
        self.events.append((event, data))
        if event == "message":
            self.values[untyped(data["Key"])["id"]] = data["Item"] and untyped(data["Item"])


class TableRoutesTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.nodes = cls.enterClassContext(harness.Cluster(3)).nodes
        cls.dynamodb = support.client(cls.nodes[0])
        support.create_table(cls.dynamodb, "orders", "customer", "number:N")
        for number in range(-2, 12):
            cls.dynamodb.put_item(TableName="orders", Item=typed({"customer": "a/b", "number": number}))

    def get(self, path, method="GET", headers=None):
        status, _, body = request(self.nodes[1], method, "/kv/" + path, headers=headers)
        return status, json.loads(body)

    def follow(self, table, since=None):
        follower = ItemFollower(self.nodes, "table:" + table, since)
        self.addCleanup(follower.stop)
        return follower

    def test_a_path_names_an_item(self):
        self.assertEqual(self.get("table:orders/a%2Fb/1e1"), (200, {"Item": typed({"customer": "a/b", "number": 10})}))
        support.create_table(self.dynamodb, "blobs", "id:B")
        self.dynamodb.put_item(TableName="blobs", Item=typed({"id": b"\0\xff"}))
        self.assertEqual(self.get("table%3Ablobs/%00%FF"), (200, {"Item": {"id": {"B": "AP8="}}}))

    def test_a_partition_key_lists_a_range(self):
        for query, numbers in (("", list(range(-2, 12))), ("from=9", [9, 10, 11]), ("to=-1", [-2, -1]), ("limit=2&after=8", [9, 10]),
                               ("from=2&to=5&reverse=true&after=4", [3, 2])):
            status, page = self.get("table:orders/a%2Fb?" + query)
            self.assertEqual((status, [untyped(item)["number"] for item in page["Items"]]), (200, numbers), query)

    def test_mistakes_are_named(self):
        for method, path, status, text in (
                ("GET", "a%2Fb/12", 404, "no item"), ("GET", "a/twelve", 400, "numeric"), ("GET", "a/1/2", 400, "PARTITION[/SORT]"),
                ("GET", "", 400, "empty"), ("GET", "a?form=1", 400, "form"), ("GET", "a?reverse=1", 400, "true or false"),
                ("GET", "a?limit=0", 400, "Limit"), ("GET", "a?from=2&to=1", 400, "BETWEEN"), ("GET", "%FF/1", 400, "UTF-8"),
                ("PUT", "a/1", 405, "DynamoDB"), ("DELETE", "a/1", 405, "DynamoDB")):
            with self.subTest(path):
                got, body = self.get("table:orders/" + path, method)
                self.assertEqual(got, status)
                self.assertIn(text, body["error"]["text"])

    def test_a_bucket_with_such_a_name_works_while_there_is_no_such_table(self):
        put(self.nodes[0], "table:chairs", "k", b"7")
        self.assertEqual(self.get("table:chairs/k"), (200, 7))

    def test_hidden_buckets_cannot_be_named(self):
        for path in ("/kv/%00table%2Ft1%2F/k", "/kv/%00table%2Ft1%2F/", "/changes/%00table%2Ft1%2F"):
            self.assertEqual(request(self.nodes[0], "GET", path)[0], 403, path)

    def test_a_feed_lists_follows_and_ends_with_its_table(self):
        support.create_table(self.dynamodb, "carts", "id")
        for name in ("old", "gone"):
            self.dynamodb.put_item(TableName="carts", Item=typed({"id": name}))
        follower = self.follow("carts", "0")
        wait_until(lambda: "listed" in follower.names(), "the listing")
        self.assertEqual(follower.values, {"old": {"id": "old"}, "gone": {"id": "gone"}})
        self.dynamodb.put_item(TableName="carts", Item=typed({"id": "new", "apples": 3}))
        self.dynamodb.delete_item(TableName="carts", Key=typed({"id": "gone"}))
        wait_until(lambda: follower.values == {"old": {"id": "old"}, "gone": None, "new": {"id": "new", "apples": 3}}, "the changes")
        follower.take = lambda event, data: (follower.events.append((event, data)), follower.stop())
        self.dynamodb.delete_table(TableName="carts")
        wait_until(lambda: "refused" in follower.names(), "the end")
        self.assertEqual(follower.events[-1][1]["error"]["text"], "the table has been deleted")

    def test_rights_on_partition_keys_hold(self):
        made = self.nodes[0].ctl("user", "set", "ann", "on", ">a long secret", "+@read", "~@table:orders/a*")
        self.assertEqual(made.returncode, harness.OK, made)
        login = {"Authorization": "Basic " + base64.b64encode(b"ann:a long secret").decode()}
        wait_until(lambda: self.get("table:orders/a%2Fb/1", headers=login)[0] == 200, "the user")
        self.assertEqual(self.get("table:orders/b", headers=login)[0], 403)
        self.assertEqual(request(self.nodes[1], "GET", "/changes/table:orders", headers=login)[0], 403)


if __name__ == "__main__":
    unittest.main()
