"""Table streams with boto3: records, iterators, a stream's life, the operator's view, restores, and nodes that die or join."""

import itertools
import json
import os
import re
import shutil
import signal
import subprocess
import threading
import time
import unittest
import urllib.request
from concurrent.futures import ThreadPoolExecutor

import dynamodb_support as support
import harness
from dynamodb_support import Consumer, all_items, error_of, stream_of, typed, untyped
from past import mark_moment

NUMBERS = itertools.count()
KEYS = ["key%d" % number for number in range(40)]
OFF = {"StreamSpecification": {"StreamEnabled": False}}


def shards(count):
    return {"Tags": [{"Key": "eddy:shards", "Value": str(count)}]}


def change_in(record):
    """The event's name, and the plain old and new image, or None."""
    images = (record["dynamodb"].get(name) for name in ("OldImage", "NewImage"))
    return record["eventName"], *(image and untyped(image) for image in images)


def number_of(record):
    return record["dynamodb"]["SequenceNumber"]


def addition(table, key):
    return {"TableName": table, "Key": typed({"id": key}), "UpdateExpression": "ADD n :one",
            "ExpressionAttributeValues": typed({":one": 1})}


class StreamsCase(unittest.TestCase):
    ENVIRONMENT = None

    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(harness.Cluster(3, ("--enable-fault-injection",), environment=cls.ENVIRONMENT))
        cls.node = cls.cluster.nodes[0]
        cls.db, cls.streams = support.client(cls.node), support.streams_client(cls.cluster.nodes[-1])

    def table(self, view="NEW_AND_OLD_IMAGES", **more):
        """Its name, and the ARN of its stream."""
        name = "table%d" % next(NUMBERS)
        return name, support.create_table(self.db, name, "id", **stream_of(view), **more)["TableDescription"]["LatestStreamArn"]

    def put(self, table, **item):
        self.db.put_item(TableName=table, Item=typed(item))

    def describe(self, arn, **more):
        return self.streams.describe_stream(StreamArn=arn, **more)["StreamDescription"]

    def wait_for_status(self, arn, status):
        harness.wait_until(lambda: self.describe(arn)["StreamStatus"] == status, "the stream to be " + status)

    def enable(self, table, view="NEW_AND_OLD_IMAGES"):
        arn = self.db.update_table(TableName=table, **stream_of(view))["TableDescription"]["LatestStreamArn"]
        self.wait_for_status(arn, "ENABLED")
        return arn

    def ctl(self, *words):
        ended = self.node.ctl(*words)
        self.assertEqual(ended.returncode, harness.OK, ended)
        return ended.stdout.decode()

    def assert_fails(self, code, text, call, **request):
        error = error_of(call, **request)["Error"]
        self.assertEqual(error["Code"], code + "Exception", error)
        self.assertIn(text, error["Message"])

    def assert_counts_up(self, records, counts):
        """`counts`: how often each item has been incremented."""
        seen = {}
        for _, old, new in map(change_in, records):
            seen.setdefault(new["id"], []).append((old["n"] if old else 0, new["n"]))
        self.assertEqual(seen, {key: [(n, n + 1) for n in range(count)] for key, count in counts.items()})
        self.assertEqual(len({record["eventID"] for record in records}), len(records))


class ApiTest(StreamsCase):
    def test_each_view_shows_its_images(self):
        first, second = {"id": "a", "text": "one", "same": 1}, {"id": "a", "more": {"x"}, "same": 1}
        for view, old, new, sizes in (("KEYS_ONLY", False, False, [3, 3, 3]), ("OLD_IMAGE", True, False, [3, 19, 17]),
                                      ("NEW_IMAGE", False, True, [19, 17, 3]), ("NEW_AND_OLD_IMAGES", True, True, [19, 33, 17])):
            with self.subTest(view):
                name, arn = self.table(view)
                began = int(time.time())
                for item in (first, first, second):
                    self.put(name, **item)
                for _ in range(2):
                    self.db.delete_item(TableName=name, Key=typed({"id": "a"}))
                records = Consumer(self.streams, arn).wait_for(3)
                expected = [("INSERT", None, first), ("MODIFY", first, second), ("REMOVE", second, None)]
                self.assertEqual(list(map(change_in, records)),
                                 [(event, before if old else None, after if new else None) for event, before, after in expected])
                self.assertEqual([record["dynamodb"]["SizeBytes"] for record in records], sizes)
                for record in records:
                    body = record.pop("dynamodb")
                    self.assertRegex(record.pop("eventID"), "^[0-9a-f]{32}$")
                    self.assertEqual(record, {"eventName": record["eventName"], "eventVersion": "1.1", "eventSource": "aws:dynamodb",
                                              "awsRegion": support.REGION})
                    self.assertEqual((body["Keys"], body["StreamViewType"]), (typed({"id": "a"}), view))
                    self.assertRegex(body["SequenceNumber"], "^[1-9][0-9]{20,39}$")
                    self.assertTrue(began <= body["ApproximateCreationDateTime"].timestamp() <= time.time())

    def test_transactions_and_expiry_appear(self):
        name, arn = self.table("KEYS_ONLY")
        self.db.update_time_to_live(TableName=name, TimeToLiveSpecification={"Enabled": True, "AttributeName": "ends"})
        expired = {"Put": {"TableName": name, "Item": typed({"id": "old", "ends": int(time.time()) - 1})}}
        self.db.transact_write_items(TransactItems=[expired, {"Update": addition(name, "counter")}])
        self.assertCountEqual([(record["eventName"], record["dynamodb"]["Keys"]["id"]["S"], record.get("userIdentity"))
                               for record in Consumer(self.streams, arn).wait_for(3)],
                              [("INSERT", "old", None), ("INSERT", "counter", None),
                               ("REMOVE", "old", {"PrincipalId": "dynamodb.amazonaws.com", "Type": "Service"})])

    def test_iterators_begin_where_their_type_says(self):
        def iterator(kind, **more):
            return self.streams.get_shard_iterator(StreamArn=arn, ShardId=shard["ShardId"], ShardIteratorType=kind, **more)["ShardIterator"]

        def numbers_from(position, limit=1000):
            numbers = []
            while (page := self.streams.get_records(ShardIterator=position, Limit=limit))["Records"]:
                self.assertLessEqual(len(page["Records"]), limit)
                numbers += map(number_of, page["Records"])
                position = page["NextShardIterator"]
            return numbers

        name, arn = self.table()
        (shard,) = self.describe(arn)["Shards"]
        self.db.batch_write_item(RequestItems={name: [{"PutRequest": {"Item": typed({"id": key})}} for key in "abcde"]})
        consumer = Consumer(self.streams, arn)
        consumer.wait_for(5)
        latest = iterator("LATEST")
        self.put(name, id="f")
        numbers = list(map(number_of, consumer.wait_for(6)))
        self.assertEqual(numbers, sorted(set(numbers), key=int))
        self.assertEqual(numbers_from(latest), numbers[5:])
        self.assertEqual(numbers_from(iterator("TRIM_HORIZON"), limit=2), numbers)
        start = shard["SequenceNumberRange"]["StartingSequenceNumber"]
        self.assertEqual(numbers_from(iterator("AT_SEQUENCE_NUMBER", SequenceNumber=start)), numbers)
        for at, number in enumerate(numbers):
            self.assertEqual(numbers_from(iterator("AT_SEQUENCE_NUMBER", SequenceNumber=number)), numbers[at:])
            self.assertEqual(numbers_from(iterator("AFTER_SEQUENCE_NUMBER", SequenceNumber=number)), numbers[at + 1:])

    def test_a_page_holds_at_most_a_megabyte(self):
        name, arn = self.table()
        for letter in "abcd":
            self.put(name, id="large", text=letter * 400_000)
        Consumer(self.streams, arn).wait_for(4)
        consumer = Consumer(self.streams, arn)
        self.assertEqual([len(consumer.poll().records) for _ in range(4)], [1, 2, 3, 4])

    def test_shards_and_streams_are_listed_in_pages(self):
        name, arn = self.table(**shards(3))
        whole = self.describe(arn)
        ids = [shard["ShardId"] for shard in whole.pop("Shards")]
        self.assertEqual(ids, sorted(set(ids)))
        self.assertRegex(" ".join(ids), r"^(shardId-\d{20}-[0-9a-f]{8} ?){3}$")
        table = self.db.describe_table(TableName=name)["Table"]
        self.assertEqual(table["StreamSpecification"], stream_of()["StreamSpecification"])
        self.assertRegex(table["LatestStreamLabel"], r"^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}$")
        self.assertEqual(arn, table["TableArn"] + "/stream/" + table["LatestStreamLabel"])
        self.assertLess(abs(whole.pop("CreationRequestDateTime") - table["CreationDateTime"]).total_seconds(), 60)
        self.assertEqual(whole, {"StreamArn": arn, "StreamLabel": table["LatestStreamLabel"], "StreamStatus": "ENABLED", "TableName": name,
                                 "StreamViewType": "NEW_AND_OLD_IMAGES", "KeySchema": table["KeySchema"]})
        self.assertEqual(self.describe(arn, Limit=2)["LastEvaluatedShardId"], ids[1])
        rest = self.describe(arn, Limit=2, ExclusiveStartShardId=ids[1])
        self.assertEqual(([shard["ShardId"] for shard in rest["Shards"]], rest.get("LastEvaluatedShardId")), (ids[2:], None))

        self.table()
        listed = self.streams.list_streams()["Streams"]
        first = self.streams.list_streams(Limit=1)
        self.assertEqual(first["Streams"] + self.streams.list_streams(ExclusiveStartStreamArn=first["LastEvaluatedStreamArn"])["Streams"],
                         listed)
        self.assertEqual(self.streams.list_streams(TableName=name)["Streams"],
                         [{"StreamArn": arn, "TableName": name, "StreamLabel": table["LatestStreamLabel"]}])

    def test_a_stream_stays_readable_after_it_is_disabled_or_its_table_deleted(self):
        name = "switched"
        self.assertNotIn("LatestStreamArn", support.create_table(self.db, name, "id", **OFF)["TableDescription"])
        self.put(name, id="a", n=0)
        first = self.enable(name)
        self.put(name, id="a", n=1)
        self.db.update_table(TableName=name, **OFF)
        table = self.db.describe_table(TableName=name)["Table"]
        self.assertEqual((table.get("StreamSpecification"), table["LatestStreamArn"]), (None, first))
        self.put(name, id="a", n=2)
        second = self.enable(name, "OLD_IMAGE")
        self.put(name, id="a", n=3)

        records = Consumer(self.streams, first).wait_for_end()
        self.assertEqual(list(map(change_in, records)), [("MODIFY", {"id": "a", "n": 0}, {"id": "a", "n": 1})])
        self.wait_for_status(first, "DISABLED")
        (shard,) = self.describe(first)["Shards"]
        self.assertGreaterEqual(int(shard["SequenceNumberRange"]["EndingSequenceNumber"]), int(number_of(records[0])))

        Consumer(self.streams, second).wait_for(1)
        self.db.delete_table(TableName=name)
        self.assertEqual(list(map(change_in, Consumer(self.streams, second).wait_for_end())), [("MODIFY", {"id": "a", "n": 2}, None)])
        self.assertCountEqual([stream["StreamArn"] for stream in self.streams.list_streams(TableName=name)["Streams"]], [first, second])

    def test_the_stream_of_a_deleted_table_gets_every_write_and_ends_on_full_disks(self):
        name, arn = self.table(**shards(2))
        self.db.batch_write_item(RequestItems={name: [{"PutRequest": {"Item": typed({"id": str(key)})}} for key in range(25)]})
        self.addCleanup(harness.wait_until, lambda: all(node.counter("now_out_of_room") == 0 for node in self.cluster.nodes), "space")
        for node in self.cluster.nodes:
            self.addCleanup(node.admin, "fault.set", rules=[])
            node.admin("fault.set", rules=[], disk_full=True)
        harness.wait_until(lambda: all(node.counter("now_out_of_room") for node in self.cluster.nodes), "full disks")
        self.db.delete_item(TableName=name, Key=typed({"id": "0"}))
        self.db.delete_table(TableName=name)
        self.assertEqual(len(Consumer(self.streams, arn).wait_for_end()), 26)

    def test_expired_records_are_reported_as_trimmed(self):
        def has_expired():
            self.put(name, id="a", n=next(NUMBERS))
            return int(self.describe(arn)["Shards"][0]["SequenceNumberRange"]["StartingSequenceNumber"]) > int(number_of(oldest))

        # The API cannot ask for a short retention, so the test writes the settings of a second stream itself.
        name, _ = self.table()
        shown = self.node.admin("settings.show")["values"]
        settings = {setting: each["value"] for setting, each in shown.items()}
        table, brief = settings["table/" + name], {"id": settings["table_ids"], "retention_s": 3}
        first = settings["stream/%d" % table["stream"]["id"]]
        changes = {"table/" + name: table | {"stream": table["stream"] | brief, "newest_id": brief["id"]}, "table_ids": brief["id"] + 1,
                   "stream/%d" % brief["id"]: first | brief | {"created_ms": first["created_ms"] + 1}}
        self.node.admin("settings.change", wait=True, changes=[
            {"name": setting, "value": value, "seen": shown.get(setting, {}).get("version", 0)} for setting, value in changes.items()])
        arn = self.db.describe_table(TableName=name)["Table"]["LatestStreamArn"]
        self.put(name, id="a")
        (oldest,) = Consumer(self.streams, arn).wait_for(1)
        late = Consumer(self.streams, arn)
        at = {"StreamArn": arn, "ShardId": self.describe(arn)["Shards"][0]["ShardId"], "ShardIteratorType": "AT_SEQUENCE_NUMBER",
              "SequenceNumber": number_of(oldest)}
        iterator = self.streams.get_shard_iterator(**at)["ShardIterator"]
        harness.wait_until(has_expired, "the first record to expire", harness.READY_SECONDS, every=0.2)
        self.assert_fails("TrimmedDataAccess", "TRIM_HORIZON", self.streams.get_shard_iterator, **at)
        self.assert_fails("TrimmedDataAccess", "TRIM_HORIZON", self.streams.get_records, ShardIterator=iterator)
        self.assertEqual(late.wait_for(1)[0]["eventName"], "MODIFY")

    def test_requests_for_no_stream_that_version_0_3_accepted_still_work(self):
        off_with_view = {"StreamSpecification": {"StreamEnabled": False, "StreamViewType": "KEYS_ONLY"}}
        self.assertNotIn("LatestStreamArn", support.create_table(self.db, "never", "id", **off_with_view)["TableDescription"])
        for request in (OFF, off_with_view):
            self.assertNotIn("LatestStreamArn", self.db.update_table(TableName="never", **request)["TableDescription"])

    def test_mistakes_get_the_errors_of_dynamodb(self):
        name, arn = self.table(**shards(2))
        shard, other = self.describe(arn)["Shards"]
        start = {"StreamArn": arn, "ShardId": shard["ShardId"], "ShardIteratorType": "TRIM_HORIZON"}
        at = start | {"ShardIteratorType": "AT_SEQUENCE_NUMBER"}
        iterator = self.streams.get_shard_iterator(**start)["ShardIterator"]
        support.create_table(self.db, "plain", "id")
        update, position, read = self.db.update_table, self.streams.get_shard_iterator, self.streams.get_records
        for code, text, call, request in (
                ("Validation", "already has an enabled stream", update, {"TableName": name, **stream_of("KEYS_ONLY")}),
                ("Validation", "must be specified", update, {"TableName": "plain", "StreamSpecification": {"StreamEnabled": True}}),
                ("Validation", "eddy:shards", self.table, shards(0)),
                ("Validation", "eddy:shards", self.db.tag_resource, {"ResourceArn": arn.partition("/stream/")[0], **shards("many")}),
                ("ResourceNotFound", "Table: absent not found", self.streams.list_streams, {"TableName": "absent"}),
                ("Validation", "Invalid StreamArn", self.streams.describe_stream, {"StreamArn": "x" * 40}),
                ("ResourceNotFound", "Stream: ", self.streams.describe_stream, {"StreamArn": arn[:-23] + "2001-01-01T00:00:00.000"}),
                ("ResourceNotFound", "Shard does not exist", position, start | {"ShardId": "x" * 30}),
                ("Validation", "enum value set", position, start | {"ShardIteratorType": "FIRST"}),
                ("Validation", "SequenceNumber", position, at),
                ("Validation", "SequenceNumber", position, start | {"SequenceNumber": "1" * 21}),
                ("Validation", "SequenceNumber", position, at | {"SequenceNumber": "x" * 21}),
                ("Validation", "SequenceNumber", position, at | {"SequenceNumber": other["SequenceNumberRange"]["StartingSequenceNumber"]}),
                ("Validation", "Invalid ShardIterator", read, {"ShardIterator": "nonsense"}),
                ("Validation", "Invalid ShardIterator", read, {"ShardIterator": iterator[:-4]}),
                ("Validation", "less than or equal to 1000", read, {"ShardIterator": iterator, "Limit": 1001})):
            with self.subTest(text, request=request):
                self.assert_fails(code, text, call, **request)


class OperatorTest(StreamsCase):
    def in_status(self, table):
        return next(stream for stream in json.loads(self.node.ctl("status", "--json").stdout)["streams"] if stream["table"] == table)

    def samples(self, series):
        """One from each running node."""
        opener, values = urllib.request.build_opener(urllib.request.ProxyHandler({})), []
        for node in filter(harness.Node.is_running, self.cluster.nodes):
            with opener.open(support.endpoint(node) + "/metrics") as page:
                (value,) = re.findall("^%s (.*)$" % re.escape(series), page.read().decode(), re.MULTILINE)
            values.append(float(value))
        return values

    def copy_directories(self):
        folder = os.path.join(self.cluster.folder, "copies")
        for node in self.cluster.nodes:
            node.signal(signal.SIGSTOP)
            try:
                shutil.copytree(node.directory, os.path.join(folder, node.name))
            finally:
                node.signal(signal.SIGCONT)
        return folder

    def test_changes_wait_in_their_items_while_a_shard_is_unavailable(self):
        def write(key, text=""):
            return support.post(self.node.address, "PutItem", {"TableName": name, "Item": typed({"id": key, "text": text})})

        def is_refused(key):
            return any(write(key, letter * 400_000)[1].get("__type", "").endswith("ThrottlingException") for letter in "abcde")

        # With one replica, a dead node takes a third of the items and of the shards with it.
        self.ctl("bucket", "create", "single", "consistency=linearizable", "n=1", "--yes", "--wait")
        name, arn = self.table("OLD_IMAGE", Tags=[{"Key": "eddy:bucket", "Value": "single"}, *shards(32)["Tags"]])
        victim = self.cluster.nodes[1]
        victim.kill()
        try:
            harness.wait_until(lambda: b"unreachable" in self.node.ctl("status").stdout, "n1 to miss n2")
            with ThreadPoolExecutor(40) as pool:
                written = [key for key, reply in zip(KEYS, pool.map(write, KEYS)) if reply[0] == 200]
            harness.wait_until(lambda: self.in_status(name)["delay_ms"] >= 1000, "the delay to grow")
            self.assertRegex(self.node.ctl("status").stdout.decode(), r"longest delay \d+ s, of table " + name)
            self.assertGreaterEqual(max(self.samples('eddy_stream_delay_seconds{table="%s"}' % name)), 1)
            self.assertTrue(any(map(is_refused, written)))
        finally:
            victim.restart()
        harness.wait_until(lambda: self.in_status(name)["delay_ms"] == 0, "the stream to catch up", harness.READY_SECONDS)
        self.ctl("table", "set", name, "stream=off")
        records = Consumer(self.streams, arn).wait_for_end()
        self.assertCountEqual([record["dynamodb"]["Keys"]["id"]["S"] for record in records if record["eventName"] == "INSERT"], written)

    def set_disks_full(self, full):
        for node in self.cluster.nodes:
            node.admin("fault.set", rules=[], disk_full=full)
        harness.wait_until(lambda: self.samples("eddy_out_of_room") == [full] * 3, "the nodes to notice their disks")

    def test_a_restore_does_not_replace_the_records_of_a_stream_that_is_closing(self):
        name, arn = self.table("KEYS_ONLY")
        self.assertIn("stream=keys_only", self.ctl("table", "set", name, "stream=on"))
        self.assertIn("stream=keys_only", self.ctl("table", "set", name, "stream=KEYS_ONLY"))
        self.put(name, id="a")
        folder = os.path.join(self.cluster.folder, "before-closing")
        self.ctl("backup", "create", folder)
        self.set_disks_full(True)
        try:
            self.db.delete_item(TableName=name, Key=typed({"id": "a"}))
            self.db.update_table(TableName=name, **OFF)
            refused = self.node.ctl("backup", "restore", folder, "--table", name, "--overwrite", "--yes", "--timeout", "2s")
            self.assertNotEqual(refused.returncode, harness.OK, refused)
        finally:
            self.set_disks_full(False)
        self.ctl("backup", "restore", folder, "--table", name, "--overwrite", "--yes")
        self.assertEqual([record["eventName"] for record in Consumer(self.streams, arn).wait_for_end()], ["INSERT", "REMOVE"])

    def test_a_delete_on_full_disks_reaches_the_stream_when_there_is_space(self):
        name, arn = self.table("KEYS_ONLY")
        self.put(name, id="a")
        consumer = Consumer(self.streams, arn)
        consumer.wait_for(1)
        self.set_disks_full(True)
        try:
            self.db.delete_item(TableName=name, Key=typed({"id": "a"}))
            harness.wait_until(lambda: self.in_status(name)["delay_ms"] >= 500, "the delay to grow")
            self.assertEqual(len(Consumer(self.streams, arn).poll().records), 1)
            folder = self.copy_directories()
        finally:
            self.set_disks_full(False)
        self.assertEqual([record["eventName"] for record in consumer.wait_for(2)], ["INSERT", "REMOVE"])
        # The copies hold the deleted item with its event.
        report = json.loads(self.ctl("backup", "restore", folder, "--table", name, "--as", "emptied", "--json"))
        self.assertEqual((report["restored"], report["tombstones"], report["items"]), (1, 1, 0))

    def test_tail_prints_changes_until_the_stream_ends(self):
        name, _ = self.table(**shards(2))
        self.put(name, id="a", n=1)
        earlier = json.loads(self.ctl("table", "tail", name, "--all", "--limit", "1", "--typed"))
        self.assertEqual(earlier["dynamodb"]["NewImage"], typed({"id": "a", "n": 1}))
        command = [harness.EDDYCTL, "table", "tail", name, "--node", self.node.address]
        with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as tail:
            try:
                self.assertIn("Following", tail.stderr.readline())
                self.put(name, id="a", n=2)
                line = json.loads(tail.stdout.readline())
                self.db.update_table(TableName=name, **OFF)
                self.assertEqual((tail.wait(harness.END_SECONDS), tail.stdout.read()), (harness.OK, ""))
            finally:
                tail.kill()
        self.assertRegex(line.pop("time"), r"^\d{4}-.*Z$")
        self.assertEqual(line, {"event": "MODIFY", "key": {"id": "a"}, "old": {"id": "a", "n": 1}, "new": {"id": "a", "n": 2}})
        support.create_table(self.db, "plain", "id")
        self.assertIn(b"has no stream", self.node.ctl("table", "tail", "plain").stderr)

    def test_status_tables_and_metrics_show_delay_and_size(self):
        name, _ = self.table("NEW_IMAGE")
        self.put(name, id="a", text=os.urandom(50_000))
        harness.wait_until(lambda: (shown := self.in_status(name))["bytes"] > 50_000 and shown["delay_ms"] == 0, "the record to count")
        self.assertGreater(sum(self.samples('eddy_stream_bytes{table="%s"}' % name)), 50_000)
        self.assertRegex(self.ctl("status"), r"streams +\d+, with [\d.]+ [KM]iB")
        self.assertRegex(self.ctl("table", "show", name), r"stream +enabled, new_image, 1 shard; no delay, .*KiB")
        shown = json.loads(self.ctl("table", "show", name, "--json"))["EddyStream"]
        self.assertEqual((shown["Status"], shown["Shards"], shown["DelayMs"]), ("ENABLED", 1, 0))
        self.assertGreater(shown["SizeBytes"], 50_000)
        self.ctl("table", "set", name, "stream=off")
        self.ctl("table", "set", name, "stream=new_image")
        harness.wait_until(lambda: json.loads(self.ctl("table", "show", name, "--json"))["EddyStream"].get("Records") == 0,
                           "only the new stream to count")

    def test_a_restore_adds_to_a_stream_and_gives_a_copy_none(self):
        name, arn = self.table()
        self.ctl("table", "set", name, "point_in_time=true")
        for key in "ab":
            self.put(name, id=key, n=1)
        moment = str(mark_moment())
        self.db.delete_item(TableName=name, Key=typed({"id": "b"}))
        folder = os.path.join(self.cluster.folder, "backups")
        self.ctl("backup", "create", folder)
        restore = ("backup", "restore", folder, "--table", name, "--at", moment, "--over-deletes")
        both = [{"id": key, "n": 1} for key in "ab"]

        self.ctl(*restore, "--as", "copy")
        self.assertCountEqual(all_items(self.db.scan, TableName="copy"), both)
        self.assertNotIn("LatestStreamArn", self.db.describe_table(TableName="copy")["Table"])
        self.assertRegex(self.node.ctl(*restore, "--as", "copy").stderr.decode(), "nothing was restored: table copy has items.*--overwrite")
        recovery = self.db.describe_continuous_backups(TableName="copy")["ContinuousBackupsDescription"]
        self.assertEqual(recovery["PointInTimeRecoveryDescription"]["PointInTimeRecoveryStatus"], "DISABLED")
        self.assertIn(b"stream=new_and_old_images", self.node.ctl("table", "set", "copy", "stream=on").stdout)
        self.ctl("table", "set", "copy", "stream=off")

        self.ctl(*restore)
        self.ctl("table", "set", name, "stream=off")
        self.assertCountEqual(all_items(self.db.scan, TableName=name), both)
        self.assertEqual(len(Consumer(self.streams, arn).wait_for_end()), 4)
        self.ctl("table", "set", name, "stream=new_image")
        arn = self.db.describe_table(TableName=name)["Table"]["LatestStreamArn"]
        self.wait_for_status(arn, "ENABLED")
        self.put(name, id="b", n=2)
        self.assertEqual(list(map(change_in, Consumer(self.streams, arn).wait_for(1))), [("MODIFY", None, {"id": "b", "n": 2})])


class ChangingClusterTest(StreamsCase):
    def test_each_change_appears_once_while_a_node_dies_and_another_joins(self):
        def write(key):
            while not stop.is_set():
                if key < "e":
                    self.db.update_item(**addition(name, key))
                else:
                    self.db.transact_write_items(TransactItems=[{"Update": addition(name, key)}])
                counts[key] += 1
                stop.wait(0.02)

        def await_progress():
            consumer.wait_for(sum(counts.values()) + 2 * len(counts))

        name, arn = self.table(**shards(6))
        counts, stop = dict.fromkeys("abcdef", 0), threading.Event()
        consumer = Consumer(support.streams_client(self.node), arn)
        with ThreadPoolExecutor(len(counts)) as pool:
            writers = [pool.submit(write, key) for key in counts]
            try:
                await_progress()
                self.cluster.nodes[1].kill()
                await_progress()
                self.cluster.nodes[1].restart()
                joined = self.cluster.add()
                joined.restart()
                self.ctl("cluster", "wait")
                consumer.streams = support.streams_client(joined)
                await_progress()
            finally:
                stop.set()
            for writer in writers:
                writer.result()
        self.db.update_table(TableName=name, **OFF)
        self.assert_counts_up(consumer.wait_for_end(), counts)


class CoresTest(StreamsCase):
    ENVIRONMENT = {"EDDY_NODE_CORES": "2"}

    def test_the_changes_of_all_cores_reach_the_stream(self):
        harness.wait_until(lambda: len(json.loads(self.ctl("members", "--json"))["members"]) == 6, "the second cores")
        self.ctl("cluster", "wait")
        name, arn = self.table(**shards(4))
        counts = dict.fromkeys("abcdefghijkl", 3)
        for key in list(counts) * 3:
            self.db.update_item(**addition(name, key))
        self.db.update_table(TableName=name, **OFF)
        self.assert_counts_up(Consumer(self.streams, arn).wait_for_end(), counts)


if __name__ == "__main__":
    unittest.main(verbosity=2)
