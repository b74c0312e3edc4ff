"""Tables in several regions: a global table takes writes on both sides of a cut, and a linearizable one is the same in all."""

import concurrent.futures
import pathlib
import random
import threading
import unittest

import dynamodb_support as support
import regions_test
from dynamodb_support import all_items, index, typed
from harness import wait_until

COLORS = ("red", "green", "blue")


class TablesInRegionsTest(regions_test.RegionsCase):
    def setUp(self):
        self.start(("eu", "eu", "us", "us"), verdict="DEGRADED")
        self.sides = [support.client(self.eu), support.client(self.us)]

    def create(self, *properties):
        self.set_bucket("create", "parent", *properties)
        support.create_table(self.sides[0], "items", "id:N", index_keys=("color",), GlobalSecondaryIndexes=[index("by-color", "color")],
                             Tags=[{"Key": "eddy:bucket", "Value": "parent"}])

    def write_at_random(self, sides, choice, count):
        for _ in range(count):
            side, key = choice.choice(sides), {"id": choice.randrange(20)}
            if choice.random() < 0.2:
                side.delete_item(TableName="items", Key=typed(key))
            else:
                side.put_item(TableName="items", Item=typed(key | {"color": choice.choice(COLORS), "size": choice.randrange(3)}))

    def shown(self, side, index_name=None):
        items = all_items(side.scan, TableName="items", **({"IndexName": index_name} if index_name else {}))
        return sorted(items, key=lambda item: item["id"])

    def assert_all_agree(self, *index_names):
        expected = self.shown(self.sides[0])
        self.assertTrue(expected)
        for side in self.sides:
            for index_name in (None, *index_names):
                self.assertEqual(self.shown(side, index_name), expected, index_name)

    def add_index(self):
        self.sides[1].update_table(TableName="items", AttributeDefinitions=support.definitions("size:N"),
                                   GlobalSecondaryIndexUpdates=[{"Create": index("by-size", "size")}])
        for side in self.sides:
            support.wait_for_indexes(side, "items")

    def test_a_global_table_and_its_indexes_converge_after_a_cut(self):
        choice = random.Random(1)
        self.create("regions=eu:2,us:2")
        refusal = support.error_of(self.sides[0].update_table, TableName="items", **support.stream_of())["Error"]
        self.assertEqual(refusal["Code"], "ValidationException")
        self.assertIn("global table", refusal["Message"])
        self.write_at_random(self.sides, choice, 30)
        self.catch_up()
        self.link("us")
        self.write_at_random(self.sides, choice, 80)
        self.assertNotEqual(*map(self.shown, self.sides))
        for side in self.sides:
            self.assertEqual(self.shown(side, "by-color"), self.shown(side))
        self.link()
        self.catch_up()
        self.assert_all_agree("by-color")

        # The backfill meets the siblings that the cut has left.
        self.add_index()
        self.write_at_random(self.sides, choice, 10)
        self.catch_up()
        self.assert_all_agree("by-color", "by-size")

    def test_a_linearizable_table_shows_each_write_in_both_regions_at_once(self):
        self.create("consistency=linearizable", "regions=eu:2,us:1")
        wait_until(lambda: "items" in self.sides[1].list_tables()["TableNames"], "the table")
        self.write_at_random(self.sides, random.Random(2), 15)
        self.assert_all_agree("by-color")
        self.add_index()
        self.assert_all_agree("by-color", "by-size")

    def test_a_stream_is_read_everywhere_and_stored_only_in_the_regions_of_its_table(self):
        def regions_with(text):
            return {node.region for node in self.cluster.nodes for path in pathlib.Path(node.directory).rglob("*.log")
                    if text.encode() in path.read_bytes()}

        self.set_bucket("create", "parent", "consistency=linearizable", "regions=eu:2")
        created = support.create_table(self.sides[1], "items", "id:N", **support.stream_of(),
                                       Tags=[{"Key": "eddy:bucket", "Value": "parent"}, {"Key": "eddy:shards", "Value": "4"}])
        for number in range(20):
            self.sides[number % 2].put_item(TableName="items", Item=typed({"id": number, "text": "stays in Europe"}))
        consumer = support.Consumer(support.streams_client(self.us), created["TableDescription"]["LatestStreamArn"])
        self.assertEqual(len(consumer.wait_for(20)), 20)
        self.assertEqual(regions_with("stays in Europe"), {"eu"})

    def test_a_table_changes_its_regions_while_clients_write(self):
        support.create_table(self.sides[0], "items", "id:N", index_keys=("color",), GlobalSecondaryIndexes=[index("by-color", "color")])
        stop = threading.Event()
        written = [[], []]

        def write(node, items, first_id):
            # Without the SDK, whose retries would hide a refusal.
            while not stop.wait(0.02):
                items.append({"id": first_id + 2 * len(items), "color": COLORS[len(items) % 3]})
                node.dynamodb("PutItem", {"TableName": "items", "Item": typed(items[-1]),
                                          "ConditionExpression": "attribute_not_exists(id)"})

        def wait_for_writes():
            counts = [len(items) for items in written]
            wait_until(lambda: any(client.done() for client in clients)
                       or all(len(items) > count + 3 for items, count in zip(written, counts)), "both clients to go on")

        with concurrent.futures.ThreadPoolExecutor() as threads:
            clients = [threads.submit(write, node, written[side], side) for side, node in enumerate((self.eu, self.us))]
            try:
                wait_for_writes()
                for regions in ("eu:2,us:1", "us:2"):
                    self.set_bucket("set", "~tables", f"regions={regions}")
                    wait_for_writes()
            finally:
                stop.set()
        for client in clients:
            client.result()
        self.kill("eu")
        expected = sorted(written[0] + written[1], key=lambda item: item["id"])
        for index_name in (None, "by-color"):
            self.assertEqual(self.shown(self.sides[1], index_name), expected, index_name)


class ThreeRegionsTest(regions_test.RegionsCase):
    def test_a_table_and_a_database_with_a_log_outlive_the_first_region(self):
        self.start(("eu", "us", "ap"), {"EDDY_BOOTSTRAP_DATABASES": "linearizable"}, verdict="DEGRADED")
        ap = self.cluster.nodes[2]
        support.create_table(support.client(self.eu), "items", "id:N")

        def write(node):
            """Returns how often the database and the table have been written to."""
            reply = node.dynamodb("UpdateItem", {"TableName": "items", "Key": typed({"id": 1}), "UpdateExpression": "ADD writes :one",
                                                 "ExpressionAttributeValues": typed({":one": 1}), "ReturnValues": "ALL_NEW"})
            return self.client(node, 1).ask("RPUSH", "jobs", "job"), support.untyped(reply["Attributes"])["writes"]

        self.assertEqual(write(self.eu), (1, 1))
        for bucket in ("redis:1", "~tables"):
            self.set_bucket("set", bucket, "regions=eu:1,us:1,ap:1")
        self.assertEqual(write(self.eu), (2, 2))

        self.kill("eu")
        self.assertEqual([write(self.us), write(ap)], [(3, 3), (4, 4)])
        self.ctl(self.us, "region", "remove", "eu", "--lost", "--yes", "--wait")
        self.assertEqual([write(self.us), write(ap)], [(5, 5), (6, 6)])


if __name__ == "__main__":
    unittest.main()
