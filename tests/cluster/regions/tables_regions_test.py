"""Tables in two regions: a global table takes writes on both sides of a cut, and a linearizable one is the same in both."""

import pathlib
import random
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


if __name__ == "__main__":
    unittest.main()
