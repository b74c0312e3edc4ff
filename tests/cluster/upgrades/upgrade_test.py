"""Data of earlier versions: today's programs start on the directories that nodes of each one have left, one of them stopped in
order and one killed, and show everything that was written there. tests/storage/golden/make_cluster.py has made them."""

import glob
import json
import os
import shutil
import subprocess
import unittest

import dynamodb_support as support
import harness
import redis
from harness import NOT_FOUND, OK, Cluster

GOLDEN = os.path.join(os.environ["EDDY_ROOT"], "tests", "storage", "golden")


def stream_of(internal_records):
    """The stream of make_cluster.py as eddyctl shows it today. Version 0.2 showed one record for each entry, pending entry, group and consumer."""
    entries = [{"id": "%d-0" % number, "fields": [["n", str(number)]]} for number in range(1, 151)]
    group = {"name": "group", "last_delivered_id": "150-0", "consumers": 1, "pending": 150}
    has_group = len(internal_records) > 2 * len(entries)
    return {"last_id": "150-0", "entries": entries, "groups": [group] if has_group else []}


class UpgradeTest(unittest.TestCase):
    def read(self, node, record, r=None):
        """The values of a key, as that node shows them."""
        # The records of Redis types are what eddyctl shows. For plain values it is the long tier that pays a process for each.
        if not record["bucket"].startswith("redis") and not harness.LONG:
            with node.resp() as client:
                _, values = client.ask("EDDY.GET", record["bucket"], record["key"], *(("R", r) if r else ()))
            return sorted(value.decode() for value in values)
        flags = ("-r", str(r)) if r else ()
        ended = node.ctl("get", "--all", "--json", "--bucket", record["bucket"], *flags, "--", record["key"])
        if ended.returncode == NOT_FOUND:
            return []
        self.assertEqual(ended.returncode, OK, (record["key"], ended))
        return sorted(sibling["value"] for sibling in json.loads(ended.stdout)["siblings"])

    def alone(self, record):
        """What has one node answer for itself; in a linearizable bucket none does."""
        return None if record["bucket"] in ("exact", "redis:5") else 1

    def check(self, version, records):
        for record in records:
            if record["key"] == "stream" and isinstance(record["values"][0], list):
                record["values"] = [stream_of(record["values"][0])]
        with Cluster(3, start=False) as cluster:
            running = cluster.nodes[:2]
            for node in running:
                shutil.copytree(os.path.join(version, node.name), node.directory)
                inspected = subprocess.run([harness.EDDYCTL, "inspect", node.directory], capture_output=True, timeout=60)
                self.assertEqual(inspected.returncode, OK, inspected)
            for node in running:
                node.start()
            for node in running:
                node.wait_ready()
            for record in records:
                alone = self.alone(record)
                for node, r in ((running[0], None), (running[0], alone), (running[1], alone)):
                    self.assertEqual(self.read(node, record, r), record["values"], (record["key"], node.name, r))
                if "metadata" in record:
                    siblings = json.loads(running[1].ctl("get", "--all", "--json", "--bucket", record["bucket"], record["key"]).stdout)["siblings"]
                    self.assertEqual({each["value"]: [each.get("content_type"), each.get("metadata")] for each in siblings}, record["metadata"])
            # What was kept for n3 is for nobody else: its successor is filled by the others.
            successor = cluster.nodes[2]
            successor.start("--replace", "n3")
            successor.wait_ready()
            self.assertEqual(running[0].ctl("cluster", "wait").returncode, OK)
            for record in records:
                self.assertEqual(self.read(successor, record, self.alone(record)), record["values"], record["key"])

    def test_nodes_go_on_with_what_every_earlier_version_has_left(self):
        known = sorted(glob.glob(os.path.join(GOLDEN, "*", "records.json")))
        self.assertTrue(known)
        for path in known:
            with open(path, encoding="utf-8") as file:
                records = json.load(file)
            with self.subTest(os.path.basename(os.path.dirname(path))):
                self.check(os.path.dirname(path), records)

    def check_each_with(self, name, check):
        """Starts two nodes from every golden folder that has this JSON file, and calls `check(node, *entry)` for its entries."""
        known = sorted(glob.glob(os.path.join(GOLDEN, "*", name)))
        self.assertTrue(known)
        for path in known:
            with self.subTest(path), Cluster(2, start=False) as cluster:
                for node in cluster.nodes:
                    shutil.copytree(os.path.join(os.path.dirname(path), node.name), node.directory)
                    inspected = subprocess.run([harness.EDDYCTL, "inspect", node.directory], capture_output=True, timeout=60)
                    self.assertEqual(inspected.returncode, OK, inspected)
                cluster.start()
                with open(path, encoding="utf-8") as file:
                    for entry in json.load(file):
                        for node in cluster.nodes:
                            check(node, *entry)

    def test_tables_show_what_every_earlier_version_has_left(self):
        def check(node, operation, request, reply):
            self.assertEqual(node.dynamodb(operation, request), reply)
        self.check_each_with("tables.json", check)

    def test_streams_deliver_the_event_that_every_earlier_version_has_left_in_an_item(self):
        def check(node, table, old, new):
            # Earlier records have expired since.
            arn = node.dynamodb("DescribeTable", {"TableName": table})["Table"]["LatestStreamArn"]
            consumer = support.Consumer(support.streams_client(node), arn)
            found = harness.wait_until(lambda: [each["dynamodb"] for each in consumer.poll().records
                                                if each["dynamodb"]["NewImage"] == new], "the record")
            self.assertEqual([each["OldImage"] for each in found], [old])
        self.check_each_with("streams.json", check)

    def test_replicated_logs_and_patches_show_what_every_earlier_version_has_left(self):
        def check(node, command, reply):
            with redis.Redis(node.address, harness.RESP, 1, decode_responses=True) as client:
                self.assertEqual(client.execute_command(*command), reply)
        self.check_each_with("log.json", check)
        self.check_each_with("patches.json", check)

    def test_rows_and_indexes_show_what_every_earlier_version_has_left(self):
        def check(node, words, printed):
            self.assertEqual(node.ctl(*words).stdout.decode(), printed)
        self.check_each_with("rows.json", check)

    def test_hints_with_and_without_values_are_delivered(self):
        def check(node, key, value):
            self.assertEqual(node.ctl("hints", "wait").returncode, OK)
            self.assertEqual(self.read(node, {"bucket": "shop", "key": key}, 1), [value])
        self.check_each_with("hints.json", check)

    def test_settings_show_what_every_earlier_version_has_left(self):
        def check(node, words, field, value):
            self.assertEqual(json.loads(node.ctl(*words, "--json").stdout)[field], value)
        self.check_each_with("settings.json", check)

    def test_an_order_that_waited_in_an_earlier_version_is_carried_out(self):
        def check(node, name, weight):
            self.assertEqual(node.ctl("cluster", "wait").returncode, OK)
            self.assertEqual([each["weight"] for each in node.admin("cluster.show")["members"] if each["name"] == name], [weight])
        self.check_each_with("orders.json", check)

    def test_an_unfinished_restore_keeps_its_lock_and_the_stream_of_a_deleted_table_ends(self):
        def check(node, restore):
            self.assertEqual([each["id"] for each in node.admin("process.show")["restores"]], [restore])
            with node.resp() as client:
                client.ask("SELECT", 2)
                self.assertRaisesRegex(harness.RespError, "is being restored", client.ask, "GET", "key-0")
            self.assertTrue(node.admin("settings.show")["values"]["bucket/~tables"]["value"]["point_in_time"])
            streams = support.streams_client(node)
            (stream,) = streams.list_streams(TableName="orders")["Streams"]
            support.Consumer(streams, stream["StreamArn"]).wait_for_end()
            self.assertRegex(json.dumps(node.admin("settings.show")["values"]), "table_deleted_ms")
        self.check_each_with("restores.json", check)

    def test_regions_send_the_outboxes_that_every_earlier_version_has_left(self):
        known = sorted(glob.glob(os.path.join(GOLDEN, "*", "regions.json")))
        self.assertTrue(known)
        for path in known:
            # Without anti-entropy, only the outboxes can bring the writes across.
            with self.subTest(path), Cluster(2, start=False, environment={"EDDY_BACKGROUND_ANTI_ENTROPY_SECONDS": "0"}) as cluster:
                for node, region in zip(cluster.nodes, ("eu", "us")):
                    node.region = region
                    shutil.copytree(os.path.join(os.path.dirname(path), node.name), node.directory)
                    inspected = subprocess.run([harness.EDDYCTL, "inspect", node.directory], capture_output=True, timeout=60)
                    self.assertEqual(inspected.returncode, OK, inspected)
                cluster.start()
                with open(path, encoding="utf-8") as file:
                    replies = json.load(file)
                for node in cluster.nodes:
                    with node.resp() as client:
                        for command, reply in replies:
                            expected = reply.encode() if isinstance(reply, str) else reply
                            harness.wait_until(lambda: client.ask(*command) == expected, f"{command} to give {reply} at {node.name}")
                    self.assertEqual(node.get("key", "--bucket", "resident"), "only in eu")


if __name__ == "__main__":
    unittest.main(verbosity=2)
