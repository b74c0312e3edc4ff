"""DynamoDB's API with boto3 on three nodes: tables, items, pages, indexes, transactions, expiry, and a node that is killed."""

import itertools
import json
import signal
import threading
import time
import unittest
import urllib.request
import uuid
from concurrent.futures import ThreadPoolExecutor
from decimal import Decimal

import dynamodb_support as support
import harness
from dynamodb_support import all_items, error_of, index, typed, untyped

NUMBERS = itertools.count()
INVALID = "One or more parameter values were invalid: "


class TablesCase(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(harness.Cluster(3))
        cls.node = cls.cluster.nodes[0]
        cls.db, cls.other, _ = [support.client(node) for node in cls.cluster.nodes]

    def table(self, *keys, **more):
        name = "table%d" % next(NUMBERS)
        support.create_table(self.db, name, *keys, **more)
        return name

    def load(self, table, items):
        self.write(table, [{"PutRequest": {"Item": typed(item)}} for item in items])

    def write(self, table, requests):
        for at in range(0, len(requests), 25):
            left = {table: requests[at:at + 25]}
            while left:
                left = self.db.batch_write_item(RequestItems=left)["UnprocessedItems"]

    def get(self, table, **key):
        item = self.other.get_item(TableName=table, Key=typed(key)).get("Item")
        return item and untyped(item)

    def query(self, table, condition, values, **more):
        return all_items(self.other.query, TableName=table, KeyConditionExpression=condition,
                         ExpressionAttributeValues=typed(values), **more)

    def attempts(self, operation, request, *numbers):
        """The statuses of these attempts, through changing nodes. All have the same invocation id."""
        return [support.post(self.cluster.nodes[next(NUMBERS) % 3].address, operation, request,
                             {"amz-sdk-invocation-id": "pinned", "amz-sdk-request": "attempt=%d" % number})[0] for number in numbers]

    def metric(self, name):
        """The sum over all nodes."""
        total = 0
        for node in self.cluster.nodes:
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(support.endpoint(node) + "/metrics") as page:
                total += sum(int(line.split()[-1]) for line in page if line.startswith(name.encode()))
        return total

    def assert_fails(self, code, call, **request):
        reply = error_of(call, **request)
        self.assertEqual(reply["Error"]["Code"], code, reply)
        return reply


class TablesTest(TablesCase):
    def test_a_table_is_described_changed_and_deleted_through_any_node(self):
        name = self.table("id", "at:N", ProvisionedThroughput={"ReadCapacityUnits": 5, "WriteCapacityUnits": 6},
                          Tags=[{"Key": "team", "Value": "shop"}])
        table = self.other.describe_table(TableName=name)["Table"]
        self.assertEqual((table["TableStatus"], table["KeySchema"], table["AttributeDefinitions"]),
                         ("ACTIVE", support.key_schema("id", "at"), support.definitions("id", "at:N")))
        self.assertEqual(table["ProvisionedThroughput"], {"ReadCapacityUnits": 5, "WriteCapacityUnits": 6, "NumberOfDecreasesToday": 0})
        self.assertIn(name, self.other.list_tables()["TableNames"])
        self.assert_fails("ResourceInUseException", lambda: support.create_table(self.other, name, "id"))

        arn = table["TableArn"]
        self.other.tag_resource(ResourceArn=arn, Tags=[{"Key": "stage", "Value": "test"}])
        self.other.untag_resource(ResourceArn=arn, TagKeys=["team"])
        with self.assertRaisesRegex(self.db.exceptions.ClientError, "ValidationException.*ARNs must start with 'arn:'"):
            self.db.list_tags_of_resource(ResourceArn="orders")
        self.assertEqual(self.db.list_tags_of_resource(ResourceArn=arn)["Tags"], [{"Key": "stage", "Value": "test"}])
        self.assert_fails("ValidationException", self.db.tag_resource, ResourceArn=arn, Tags=[{"Key": "eddy:bucket", "Value": "other"}])

        self.db.put_item(TableName=arn, Item=typed({"id": "a", "at": 1}))
        harness.wait_until(lambda: self.db.describe_table(TableName=name)["Table"]["ItemCount"] == 1, "the item to be counted")
        # Debian 12's boto3 predates deletion protection.
        support.post(self.node.address, "UpdateTable", {"TableName": name, "DeletionProtectionEnabled": True})
        self.assert_fails("ValidationException", self.db.delete_table, TableName=name)
        support.post(self.node.address, "UpdateTable", {"TableName": name, "DeletionProtectionEnabled": False})
        changed = self.db.update_table(TableName=name, BillingMode="PAY_PER_REQUEST")["TableDescription"]
        self.assertEqual(changed["BillingModeSummary"]["BillingMode"], "PAY_PER_REQUEST")
        self.assertEqual(self.db.delete_table(TableName=name)["TableDescription"]["TableStatus"], "DELETING")
        self.assert_fails("ResourceNotFoundException", self.other.get_item, TableName=name, Key=typed({"id": "a", "at": 1}))
        support.create_table(self.db, name, "id", "at:N")
        self.assertIsNone(self.get(name, id="a", at=1))

    def test_an_item_keeps_values_of_every_type(self):
        name = self.table("id:B")
        item = {"id": b"\0\xff", "text": "a\"\\\n\1\u00e9\U0001f600" * 9, "empty": "", "number": Decimal("-1." + "2" * 37), "flag": False,
                "nothing": None, "sets": [{"a", "b"}, {1, 2}, {b"\0"}], "map": {"list": [], "map": {"long": "x" * 20000}}}
        self.db.put_item(TableName=name, Item=typed(item))
        self.assertEqual(self.get(name, id=item["id"]), item)

    def test_conditions_updates_and_their_legacy_forms(self):
        name, key = self.table("id"), typed({"id": "a"})
        self.db.put_item(TableName=name, Item=typed({"id": "a", "n": 1, "tags": {"x"}}), Expected={"id": {"Exists": False}})
        self.assert_fails("ConditionalCheckFailedException", self.db.put_item, TableName=name, Item=key,
                          ConditionExpression="attribute_not_exists(id)")
        reply = self.db.update_item(TableName=name, Key=key, UpdateExpression="SET n = n + :d", ConditionExpression="n < :d",
                                    ExpressionAttributeValues=typed({":d": 2}), ReturnValues="UPDATED_NEW")
        self.assertEqual(untyped(reply["Attributes"]), {"n": 3})
        reply = self.db.update_item(TableName=name, Key=key, ReturnValues="ALL_NEW", ConditionalOperator="OR",
                                    AttributeUpdates={"tags": {"Action": "ADD", "Value": {"SS": ["y"]}}, "n": {"Action": "DELETE"}},
                                    Expected={"n": {"Value": {"N": "9"}}, "tags": {"ComparisonOperator": "NOT_NULL"}})
        self.assertEqual(untyped(reply["Attributes"]), {"id": "a", "tags": {"x", "y"}})
        _, refusal = support.post(self.node.address, "DeleteItem", {"TableName": name, "Key": key, "ConditionExpression": "n = tags",
                                                                    "ReturnValuesOnConditionCheckFailure": "ALL_OLD"})
        self.assertEqual(refusal["Item"], reply["Attributes"])
        self.assertEqual(self.db.delete_item(TableName=name, Key=key, ReturnValues="ALL_OLD")["Attributes"], reply["Attributes"])
        self.assertNotIn("Attributes", self.db.update_item(TableName=name, Key=key, UpdateExpression="REMOVE n", ReturnValues="ALL_NEW"))
        self.assertIsNone(self.get(name, id="a"))

    def test_queries_and_scans_page_through_items_in_order(self):
        name = self.table("id", "at:N")
        items = [{"id": id, "at": at, "even": at % 2 == 0} for id in "abc" for at in range(-10, 10)]
        self.load(name, items)
        self.assertEqual(self.query(name, "id = :id", {":id": "b"}, Limit=7), items[20:40])
        found = self.query(name, "id = :id AND #a BETWEEN :low AND :high", {":id": "a", ":low": -3, ":high": 4, ":yes": True}, Limit=3,
                           ExpressionAttributeNames={"#a": "at"}, FilterExpression="even = :yes", ProjectionExpression="#a",
                           ScanIndexForward=False)
        self.assertEqual(found, [{"at": at} for at in (4, 2, 0, -2)])
        scanned = [item for segment in range(3)
                   for item in all_items(self.db.scan, TableName=name, Segment=segment, TotalSegments=3, Limit=25)]
        self.assertCountEqual(scanned, items)
        counted = self.db.scan(TableName=name, Select="COUNT",
                               ScanFilter={"at": {"ComparisonOperator": "GE", "AttributeValueList": [{"N": "8"}]}})
        self.assertEqual((counted["Count"], counted["ScannedCount"], "Items" in counted), (6, 60, False))

    def test_a_batch_reads_at_most_16_mb_and_a_transaction_4_mb(self):
        name = self.table("id:N")
        self.load(name, [{"id": id, "filler": "x" * 400_000} for id in range(45)])
        request = {name: {"Keys": [typed({"id": id}) for id in range(50)], "ProjectionExpression": "id"}}
        first = self.db.batch_get_item(RequestItems=request)
        second = self.db.batch_get_item(RequestItems=first["UnprocessedKeys"])
        self.assertEqual((len(first["Responses"][name]), second["UnprocessedKeys"]), (41, {}))
        self.assertCountEqual(map(untyped, first["Responses"][name] + second["Responses"][name]), [{"id": id} for id in range(45)])
        gets = [{"Get": {"TableName": name, "Key": typed({"id": id})}} for id in range(11)]
        self.assert_fails("ValidationException", self.db.transact_get_items, TransactItems=gets)

    def test_indexes_follow_their_items_at_once_and_apply_their_projections(self):
        name = self.table("id", "at:N", index_keys=("stage", "price:N"),
                          GlobalSecondaryIndexes=[index("staged", "stage", projection=["note"])],
                          LocalSecondaryIndexes=[index("priced", "id", "price", projection="KEYS_ONLY")])
        self.load(name, [{"id": "a", "at": 1, "stage": "open", "price": 9, "note": "n"}, {"id": "a", "at": 2, "price": 5, "note": "m"}])
        self.assertEqual(self.query(name, "stage = :s", {":s": "open"}, IndexName="staged"),
                         [{"id": "a", "at": 1, "stage": "open", "note": "n"}])
        self.assertEqual(self.query(name, "id = :id", {":id": "a"}, IndexName="priced", Limit=1),
                         [{"id": "a", "at": 2, "price": 5}, {"id": "a", "at": 1, "price": 9}])
        self.assertEqual(self.query(name, "id = :id", {":id": "a"}, IndexName="priced", ProjectionExpression="note"),
                         [{"note": "m"}, {"note": "n"}])
        reply = self.db.update_item(TableName=name, Key=typed({"id": "a", "at": 1}), UpdateExpression="SET stage = :s",
                                    ExpressionAttributeValues=typed({":s": "sent"}), ReturnConsumedCapacity="INDEXES",
                                    ReturnItemCollectionMetrics="SIZE")
        self.assertEqual(reply["ConsumedCapacity"], {"TableName": name, "CapacityUnits": 3, "Table": {"CapacityUnits": 1},
                                                     "GlobalSecondaryIndexes": {"staged": {"CapacityUnits": 2}}})
        self.assertEqual(reply["ItemCollectionMetrics"]["ItemCollectionKey"], typed({"id": "a"}))
        self.assertEqual([item["stage"] for item in all_items(self.other.scan, TableName=name, IndexName="staged")], ["sent"])
        self.assert_fails("ValidationException", self.db.scan, TableName=name, IndexName="staged", Select="ALL_ATTRIBUTES")
        self.assert_fails("ValidationException", self.db.put_item, TableName=name, Item=typed({"id": "a", "at": 3, "stage": 1}))

    def test_a_page_of_an_index_is_measured_by_its_projection(self):
        name = self.table("id:N", index_keys=("holder",), GlobalSecondaryIndexes=[index("held", "holder", projection="KEYS_ONLY")])
        self.load(name, [{"id": id, "holder": "ann", "filler": "x" * 300_000} for id in range(6)])
        page = self.db.query(TableName=name, IndexName="held", KeyConditionExpression="holder = :h",
                             ExpressionAttributeValues=typed({":h": "ann"}))
        self.assertEqual(page["Count"], 6)

    def test_an_index_shows_an_item_that_keeps_moving_within_the_range(self):
        name = self.table("id:N", index_keys=("holder", "score:N"), GlobalSecondaryIndexes=[index("ranked", "holder", "score")])
        self.load(name, [{"id": id, "holder": "ann", "score": 20 * id} for id in range(5)])

        def move():
            for step in range(80):
                self.db.put_item(TableName=name, Item=typed({"id": 0, "holder": "ann", "score": step * 37 % 100}))

        with ThreadPoolExecutor(1) as pool:
            moving = pool.submit(move)
            for forward in itertools.takewhile(lambda _: not moving.done(), itertools.cycle((True, False))):
                items = self.query(name, "holder = :h", {":h": "ann"}, IndexName="ranked", ScanIndexForward=forward)
                self.assertCountEqual([item["id"] for item in items], range(5))
                self.assertEqual(items, sorted(items, key=lambda item: item["score"], reverse=not forward))
            moving.result()

    def test_an_index_is_added_to_a_table_in_use_then_rebuilt_and_deleted(self):
        name = self.table("id:N")
        self.load(name, [{"id": id, "colour": "red"} for id in range(50)] + [{"id": 50}, {"id": 51, "colour": 7}])
        created = self.db.update_table(TableName=name, AttributeDefinitions=support.definitions("colour"),
                                       GlobalSecondaryIndexUpdates=[{"Create": index("coloured", "colour")}])
        self.assertEqual(created["TableDescription"]["GlobalSecondaryIndexes"][0]["IndexName"], "coloured")
        self.load(name, [{"id": id, "colour": "blue"} for id in range(25)])
        support.wait_for_indexes(self.other, name)

        def reds():
            return sorted(item["id"] for item in self.query(name, "colour = :c", {":c": "red"}, IndexName="coloured"))

        def is_rebuilt():
            return "EddyBackfill" not in json.dumps(support.post(self.node.address, "DescribeTable", {"TableName": name}))

        self.assertEqual(reds(), list(range(25, 50)))
        self.assertEqual(support.post(self.node.address, "EddyRebuildIndex", {"TableName": name})[0], 200)
        self.assertEqual(reds(), list(range(25, 50)))
        harness.wait_until(is_rebuilt, "the rebuild", harness.READY_SECONDS)
        self.assertEqual(reds(), list(range(25, 50)))
        deleted = self.db.update_table(TableName=name, GlobalSecondaryIndexUpdates=[{"Delete": {"IndexName": "coloured"}}])
        self.assertEqual(deleted["TableDescription"]["AttributeDefinitions"], support.definitions("id:N"))
        self.assert_fails("ValidationException", reds)

    def test_a_transaction_applies_all_or_nothing_and_once_for_its_token(self):
        first, second = self.table("id"), self.table("id")
        self.load(first, [{"id": "ann", "credit": 5}])

        def pay(amount, token):
            values = typed({":n": amount})
            return self.db.transact_write_items(ClientRequestToken=token, ReturnConsumedCapacity="TOTAL", TransactItems=[
                {"Update": {"TableName": second, "Key": typed({"id": "shop"}), "UpdateExpression": "ADD credit :n",
                            "ExpressionAttributeValues": values}},
                {"Update": {"TableName": first, "Key": typed({"id": "ann"}), "UpdateExpression": "SET credit = credit - :n",
                            "ConditionExpression": "credit >= :n", "ExpressionAttributeValues": values,
                            "ReturnValuesOnConditionCheckFailure": "ALL_OLD"}}])

        self.assertEqual(pay(3, "one")["ConsumedCapacity"][0], {"TableName": second, "CapacityUnits": 2, "WriteCapacityUnits": 2})
        pay(3, "one")
        self.assert_fails("IdempotentParameterMismatchException", lambda: pay(1, "one"))
        reasons = self.assert_fails("TransactionCanceledException", lambda: pay(3, "two"))["CancellationReasons"]
        self.assertEqual(reasons, [{"Code": "None"}, {"Code": "ConditionalCheckFailed", "Message": "The conditional request failed",
                                                      "Item": typed({"id": "ann", "credit": 2})}])
        gets = [{"Get": {"TableName": table, "Key": typed({"id": id})}} for table, id in ((first, "ann"), (first, "bob"), (second, "shop"))]
        self.assertEqual(self.other.transact_get_items(TransactItems=gets)["Responses"],
                         [{"Item": typed({"id": "ann", "credit": 2})}, {}, {"Item": typed({"id": "shop", "credit": 3})}])

    def test_transactions_on_the_same_items_commit_once_or_are_canceled_as_conflicts(self):
        name = self.table("id")

        def add(number):
            ids = ("a", "b") if number % 2 else ("b", "a")
            updates = [{"Update": {"TableName": name, "Key": typed({"id": id}), "UpdateExpression": "ADD n :one",
                                   "ExpressionAttributeValues": typed({":one": 1})}} for id in ids]
            try:
                (self.db, self.other)[number // 2 % 2].transact_write_items(TransactItems=updates)
            except self.db.exceptions.ClientError as error:
                self.assertEqual([reason["Code"] for reason in error.response["CancellationReasons"]], ["TransactionConflict"] * 2)
                return 0
            return 1

        with ThreadPoolExecutor(16) as threads:
            committed = sum(threads.map(add, range(160)))
        self.assertGreater(committed, 160 // 2)
        self.assertEqual([self.get(name, id=id)["n"] for id in "ab"], [committed] * 2)

    def test_doctor_names_a_table_whose_queries_mostly_skip_deleted_items(self):
        name = self.table("id", "at:N")
        keys = [{"id": "jobs", "at": at} for at in range(1101)]
        self.load(name, keys)
        self.write(name, [{"DeleteRequest": {"Key": typed(key)}} for key in keys[:-1]])
        warning = ("table %s skip" % name).encode()

        def is_named_after(queries, start):
            for _ in range(queries):
                self.assertEqual(self.query(name, "id = :id AND #at >= :at", {":id": "jobs", ":at": start},
                                            ExpressionAttributeNames={"#at": "at"}), keys[-1:])
            return warning in b" ".join(self.node.ctl("doctor").stdout.split())

        self.assertTrue(is_named_after(5, start=0))
        self.assertFalse(is_named_after(5, start=1100))

    def test_an_attempt_that_the_sdk_repeats_takes_effect_once(self):
        name = self.table("id")
        request = {"TableName": name, "Key": typed({"id": "a"}), "UpdateExpression": "ADD n :one", "ReturnValues": "UPDATED_NEW",
                   "ConditionExpression": "attribute_not_exists(n)", "ExpressionAttributeValues": typed({":one": 1})}
        creation = {"TableName": name + "b", "KeySchema": support.key_schema("id"), "AttributeDefinitions": support.definitions("id"),
                    "BillingMode": "PAY_PER_REQUEST"}
        invocation = str(uuid.uuid4())
        for attempt, node in enumerate(self.cluster.nodes, 1):
            headers = {"amz-sdk-invocation-id": invocation, "amz-sdk-request": "attempt=%d; max=10" % attempt}
            self.assertEqual(support.post(node.address, "UpdateItem", request, headers), (200, {"Attributes": typed({"n": 1})}))
            self.assertEqual(support.post(node.address, "CreateTable", creation, headers)[0], 200)
        self.assertEqual(support.post(self.node.address, "UpdateItem", request, {"amz-sdk-invocation-id": str(uuid.uuid4())})[0], 400)

    def test_a_repeated_invocation_id_drops_no_write_and_grants_no_lock_twice(self):
        for more in ({}, {"index_keys": ("holder",), "GlobalSecondaryIndexes": [index("held", "holder")]}):
            name, item = self.table("id", **more), {"id": "lock", "holder": "worker"}
            put = {"TableName": name, "Item": typed(item), "ConditionExpression": "attribute_not_exists(id)"}
            for operation, request in (("PutItem", put), ("TransactWriteItems", {"TransactItems": [{"Put": put}]}),
                                       ("BatchWriteItem", {"RequestItems": {name: [{"PutRequest": {"Item": typed(item)}}]}})):
                with self.subTest(operation=operation, has_index=bool(more)):
                    for _ in range(2):
                        self.db.delete_item(TableName=name, Key=typed({"id": "lock"}))
                        self.assertEqual(self.attempts(operation, request, 1, 2), [200, 200])
                        self.assertEqual(self.get(name, id="lock"), item)
                    if operation != "BatchWriteItem":
                        self.assertEqual(self.attempts(operation, request, 1, 2), [400, 400])

    def test_an_attempt_that_a_later_one_has_overtaken_neither_runs_nor_succeeds(self):
        name = self.table("id")
        add = {"TableName": name, "Key": typed({"id": "a"}), "UpdateExpression": "ADD n :n", "ExpressionAttributeValues": typed({":n": 1})}
        self.assertEqual(self.attempts("UpdateItem", add, 2, 1, 3), [200, 500, 200])
        self.assertEqual(self.attempts("TransactWriteItems", {"TransactItems": [{"Update": add}]}, 2, 1, 3), [200, 500, 200])
        self.assertEqual(self.get(name, id="a")["n"], 2)

    def test_a_table_claims_no_encryption(self):
        name = self.table("id", SSESpecification={"Enabled": True})
        self.assertEqual(self.db.describe_table(TableName=name)["Table"]["SSEDescription"], {"Status": "DISABLED"})

    def test_point_in_time_recovery_claims_only_the_window_that_the_nodes_keep(self):
        name = self.table("id")
        began = int(time.time())

        def update(is_enabled, table=name, **more):
            wanted = {"PointInTimeRecoveryEnabled": is_enabled, **more}
            return support.post(self.node.address, "UpdateContinuousBackups",
                                {"TableName": table, "PointInTimeRecoverySpecification": wanted})

        def described():
            reply = self.cluster.nodes[1].dynamodb("DescribeContinuousBackups", {"TableName": name})
            return reply["ContinuousBackupsDescription"]["PointInTimeRecoveryDescription"]

        self.assertIn("TableNotFoundException", str(update(True, "unknown")))
        self.assertEqual(described(), {"PointInTimeRecoveryStatus": "DISABLED"})
        for more, days in (({"RecoveryPeriodInDays": 35}, 35), ({}, 2), ({"RecoveryPeriodInDays": 1}, 1)):
            self.assertEqual(update(True, **more)[0], 200)
            self.assertEqual(described()["RecoveryPeriodInDays"], days)
        harness.wait_until(lambda: "EarliestRestorableDateTime" in described(), "the window")
        self.assertGreaterEqual(described()["EarliestRestorableDateTime"], began)
        self.assertIn(b"recovery     since 2", self.node.ctl("table", "show", name).stdout)
        refusal = error_of(self.db.restore_table_to_point_in_time, SourceTableName=name, TargetTableName="copy", RestoreDateTime=began)
        self.assertIn(f"--table={name} --as=copy --at={began}", str(refusal))
        self.assertEqual(self.node.ctl("table", "set", name, "point_in_time=false", "--yes").returncode, harness.OK)
        self.assertEqual(described(), {"PointInTimeRecoveryStatus": "DISABLED"})
        update(True, RecoveryPeriodInDays=35)
        self.db.delete_table(TableName=name)
        self.assertEqual(self.node.admin("undo.show")["undo_hours"], 35 * 24)
        name = self.table("id")
        self.assertEqual(update(True, name, RecoveryPeriodInDays=7)[0], 200)
        self.assertIn(b"no longer gets its RecoveryPeriodInDays of 7", self.node.ctl("settings", "set", "undo_hours=72").stderr)
        self.node.ctl("settings", "set", "undo_hours=72", "--yes").check_returncode()
        self.assertIn("settings set undo_hours=96", str(update(True, name, RecoveryPeriodInDays=4)))
        self.assertEqual(update(True, name, RecoveryPeriodInDays=3)[0], 200)
        self.assertIn("eddyctl backup create", str(error_of(self.db.create_backup, TableName=name, BackupName="nightly")))

    def test_a_missing_item_has_nothing_to_remove_and_fails_not_contains(self):
        item = {"TableName": self.table("id"), "Key": typed({"id": "a"})}
        self.db.update_item(**item, UpdateExpression="REMOVE prefs.theme")
        self.assert_fails("ConditionalCheckFailedException", self.db.delete_item, **item,
                          Expected={"id": {"ComparisonOperator": "NOT_CONTAINS", "AttributeValueList": [{"S": "b"}]}})

    def test_a_retry_gets_its_large_item_after_a_transaction_has_changed_it(self):
        name = self.table("id")
        self.load(name, [{"id": "a", "text": "x" * 390_000}])
        add = {"TableName": name, "Key": typed({"id": "a"}), "UpdateExpression": "ADD n :n", "ExpressionAttributeValues": typed({":n": 1})}
        for attempt in (1, 2):
            _, reply = support.post(self.node.address, "UpdateItem", {**add, "ReturnValues": "ALL_NEW"},
                                    {"amz-sdk-invocation-id": "large", "amz-sdk-request": "attempt=%d" % attempt})
            self.assertEqual(reply["Attributes"]["n"], {"N": "1"})
            self.db.transact_write_items(TransactItems=[{"Update": add}])
        self.assertEqual(self.get(name, id="a")["n"], 3)

    def test_a_retry_succeeds_after_many_writes_that_repeat_a_large_attribute(self):
        item = {"TableName": self.table("id"), "Key": typed({"id": "a"}), "ReturnValues": "ALL_NEW"}
        add = {**item, "UpdateExpression": "ADD n :n", "ExpressionAttributeValues": typed({":n": 1})}
        save = {**item, "UpdateExpression": "SET body = :b ADD n :n", "ExpressionAttributeValues": typed({":b": "x" * 30_000, ":n": 1})}
        self.assertEqual(self.attempts("UpdateItem", save, 1), [200])
        for request in (add, save) * 6:
            self.db.update_item(**request)
        self.assertEqual(self.attempts("UpdateItem", save, 2), [200])
        self.assertEqual(self.get(item["TableName"], id="a")["n"], 13)

    def test_retries_get_their_values_after_the_whole_item_was_replaced_many_times(self):
        name = self.table("id")
        kinds = ("NONE", "ALL_OLD", "UPDATED_OLD", "ALL_NEW", "UPDATED_NEW", "ALL_OLD", "ALL_OLD", "ALL_OLD")

        def replace(number, attempt):
            request = {"TableName": name, "Key": typed({"id": "a"}), "UpdateExpression": "SET body = :b ADD n :n",
                       "ExpressionAttributeValues": typed({":b": str(number) * 390_000, ":n": 1}), "ReturnValues": kinds[number]}
            status, reply = support.post(self.cluster.nodes[(number + attempt) % 3].address, "UpdateItem", request,
                                         {"amz-sdk-invocation-id": "replace%d" % number, "amz-sdk-request": "attempt=%d" % attempt})
            self.assertEqual(status, 200, reply)
            return reply

        for number, first in enumerate([replace(number, 1) for number in range(len(kinds))]):
            self.assertTrue(replace(number, 2) == first, number)
        self.assertEqual(self.get(name, id="a")["n"], len(kinds))

    def test_retries_of_the_sdks_for_php_and_java_take_effect_once(self):
        name = self.table("id")
        add = {"TableName": name, "Key": typed({"id": "a"}), "UpdateExpression": "ADD n :n", "ExpressionAttributeValues": typed({":n": 1})}
        for sdk, retry in itertools.product(("aws-sdk", "amz-sdk"), ("0/0", "1/25", "2/50")):
            support.post(self.node.address, "UpdateItem", add, {sdk + "-invocation-id": sdk, sdk + "-retry": retry})
        self.assertEqual(self.get(name, id="a")["n"], 2)

    def test_a_change_of_a_table_tells_its_retry_from_a_new_request(self):
        table = {"TableName": "retried"}
        creation = {**table, "KeySchema": support.key_schema("id"), "AttributeDefinitions": support.definitions("id"),
                    "BillingMode": "PAY_PER_REQUEST"}
        expiry = {**table, "TimeToLiveSpecification": {"Enabled": True, "AttributeName": "ends"}}
        for operation, request in (("CreateTable", creation), ("UpdateTimeToLive", expiry), ("DeleteTable", table)):
            self.assertEqual(self.attempts(operation, request, 1, 2, 1), [200, 200, 400], operation)
        self.assertEqual(self.attempts("CreateTable", creation, 1) + self.attempts("DeleteTable", table, 3), [200, 200])
        self.assertIn("retried", self.db.list_tables()["TableNames"])

    def test_items_expire_and_leave_their_indexes(self):
        name, now = self.table("id", index_keys=("kind",), GlobalSecondaryIndexes=[index("kinds", "kind")]), int(time.time())
        times = {"expired": now - 5, "later": now + 3600, "ancient": 1, "text": str(now - 5)}
        self.load(name, [{"id": id, "kind": "k", "ends": ends} for id, ends in times.items()])
        self.db.update_time_to_live(TableName=name, TimeToLiveSpecification={"Enabled": True, "AttributeName": "ends"})
        self.assertEqual(self.other.describe_time_to_live(TableName=name)["TimeToLiveDescription"],
                         {"TimeToLiveStatus": "ENABLED", "AttributeName": "ends"})
        harness.wait_until(lambda: self.get(name, id="expired") is None, "the item to expire", 120)
        self.assertCountEqual([item["id"] for item in self.query(name, "kind = :k", {":k": "k"}, IndexName="kinds")],
                              ["later", "ancient", "text"])

    def test_a_table_in_an_eventual_bucket_has_no_transactions(self):
        self.node.ctl("bucket", "create", "loose").check_returncode()
        name = self.table("id", Tags=[{"Key": "eddy:bucket", "Value": "loose"}])
        self.assertEqual(support.post(self.node.address, "DescribeTable", {"TableName": name})[1]["Table"]["EddyConsistency"], "eventual")
        put = {"TableName": name, "Item": typed({"id": "a"})}
        self.assert_fails("ValidationException", self.db.transact_write_items, TransactItems=[{"Put": put}])
        self.db.put_item(**put)
        self.assertEqual(self.get(name, id="a"), {"id": "a"})

    def test_bad_requests_get_dynamodbs_errors(self):
        name = self.table("id")
        key, deep = {"TableName": name, "Key": typed({"id": "a"})}, {"S": "x"}
        for _ in range(32):
            deep = {"L": [deep]}

        def put(**attributes):
            return "PutItem", {"TableName": name, "Item": {"id": {"S": "a"}, **attributes}}

        cases = [
            (("GetItem", b"{"), "Serialization", ""),
            (("GetItem", {"TableName": 7}), "Serialization", "NUMBER_VALUE cannot be converted to String"),
            (("GetItem", {}), "Validation", "1 validation error detected: Value null at 'tableName' failed to satisfy constraint"),
            (("DeleteItem", {**key, "ReturnValues": "X", "ReturnConsumedCapacity": "Y"}), "Validation", "2 validation errors detected"),
            (("GetItem", {**key, "TableName": "missing"}), "ResourceNotFound", "Requested resource not found"),
            (("GetItem", {**key, "Key": typed({"id": 1})}), "Validation", "The provided key element does not match the schema"),
            (("GetItem", {**key, "ProjectionExpression": "a", "AttributesToGet": ["a"]}), "Validation", "Can not use both"),
            (("GetItem", {**key, **dict.fromkeys(map(str, range(100)))}), "Validation", "A structure of the request has more than"),
            (put(id={"S": ""}), "Validation", "One or more parameter values are not valid. The AttributeValue for a key"),
            (put(a={"SS": ["x", "x"]}), "Validation", INVALID + "Input collection [x, x] contains duplicates."),
            (put(a={"S": "x" * 409_600}), "Validation", "Item size has exceeded the maximum allowed size"),
            (put(a=deep), "Validation", "Nesting Levels have exceeded supported limits"),
            (("PutItem", b"[" * 100_000 + b"]" * 100_000), "Validation", "Nesting Levels have exceeded supported limits"),
            (("UpdateItem", {**key, "UpdateExpression": "REMOVE id"}), "Validation", INVALID + "Cannot update attribute id."),
            (("BatchGetItem", {"RequestItems": {name: {"Keys": [key["Key"]] * 2}}}), "Validation", "Provided list of item keys"),
            (("TransactWriteItems", {"TransactItems": [{"Delete": key}] * 2}), "Validation", "Transaction request cannot include multiple"),
            (("TransactGetItems", {"TransactItems": [{"Get": {**key, "Key": {}}}]}), "TransactionCanceled", "Transaction cancelled"),
            (("UpdateTable", {"TableName": name, "ReplicaUpdates": []}), "Validation", "Eddy does not support"),
            (("CreateBackup", {}), "UnknownOperation", "Eddy does not support the operation"),
        ]
        for (operation, body), kind, beginning in cases:
            with self.subTest(operation=operation, beginning=beginning):
                status, error = support.post(self.node.address, operation, body)
                self.assertEqual((status, error["__type"].partition("#")[2]), (400, kind + "Exception"))
                self.assertEqual(error.get("message", error.get("Message"))[:len(beginning)], beginning)
        status, error = support.post(self.node.address, "PutItem", b"", {"Content-Length": str(17 * 1024 * 1024)})
        self.assertEqual((status, error["__type"].partition("#")[2]), (413, "ValidationException"))
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(support.endpoint(self.node) + "/metrics") as page:
            self.assertIn(b'eddy_dynamodb_requests_total{operation="PutItem",outcome="invalid"}', page.read())


class ConflictTest(TablesCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(harness.Cluster(1))
        cls.node, = cls.cluster.nodes
        cls.db = cls.other = support.client(cls.node)

    def addition(self, table, id):
        return {"TableName": table, "Key": typed({"id": id}), "UpdateExpression": "ADD n :one",
                "ExpressionAttributeValues": typed({":one": 1})}

    def transact(self, actions):
        return support.post(self.node.address, "TransactWriteItems", {"TransactItems": actions})

    def test_contended_transactions_take_turns_and_prepare_one_index_entry_each(self):
        name = self.table("id", index_keys=("n:N",), GlobalSecondaryIndexes=[index("by-n", "n")])
        before = self.metric("eddy_table_index_entries_written_total")
        with ThreadPoolExecutor(16) as threads:
            self.assertEqual(list(threads.map(self.transact, [[{"Update": self.addition(name, "a")}]] * 32)), [(200, {})] * 32)
        self.assertEqual(self.get(name, id="a")["n"], 32)
        # The search for stale entries may fence the item, which costs another entry.
        self.assertLess(self.metric("eddy_table_index_entries_written_total") - before, 40)

    def test_hot_keys_and_metrics_name_the_table(self):
        name = self.table("id")

        def is_listed():
            self.db.update_item(**self.addition(name, "popular"))
            return any(key.get("table") == "table " + name and "popular" in key["item"] for key in self.node.admin("keys.top")["keys"])

        harness.wait_until(is_listed, "a sample of the item")
        self.assertGreater(self.metric('eddy_bucket_requests_total{bucket="table %s",outcome="ok"}' % name), 0)

    def test_concurrent_transactions_on_the_same_items_all_commit(self):
        name = self.table("id")
        transactions = [[{"Update": self.addition(name, id)} for id in ids] for ids in ("ab", "ba") * 4]
        # They run at the same time, and name their items in both orders.
        with ThreadPoolExecutor(8) as threads:
            self.assertEqual(list(threads.map(self.transact, transactions)), [(200, {})] * 8)
        self.assertEqual([self.get(name, id=id)["n"] for id in "ab"], [8, 8])


class ExpiryTest(TablesCase):
    def test_a_table_is_read_once_and_later_items_expire_without_reading_it(self):
        name, later = self.table("id:N"), int(time.time()) + 3600
        self.load(name, [{"id": id, "ends": later} for id in range(100)])
        self.db.update_time_to_live(TableName=name, TimeToLiveSpecification={"Enabled": True, "AttributeName": "ends"})
        harness.wait_until(lambda: self.metric("eddy_table_rows_walked_total") >= 100, "the table to be read")
        walked, soon = self.metric("eddy_table_rows_walked_total"), int(time.time()) + 1
        self.load(name, [{"id": id, "ends": soon} for id in range(3)])
        self.db.transact_write_items(TransactItems=[{"Put": {"TableName": name, "Item": typed({"id": id, "ends": ends})}}
                                                    for id, ends in ((0, later), (3, soon))])
        harness.wait_until(lambda: not any(self.get(name, id=id) for id in (1, 2, 3)), "the items to expire")
        self.assertEqual(self.metric("eddy_table_rows_walked_total"), walked)
        self.assertEqual(len(all_items(self.db.scan, TableName=name)), 97)


class KilledNodeTest(TablesCase):
    def test_no_write_is_lost_or_repeated(self):
        name = self.table("id", index_keys=("n:N",), GlobalSecondaryIndexes=[index("counted", "n")])
        counts, stop = [0] * 9, threading.Event()
        clients = [support.client(node) for node in self.cluster.nodes]

        def write(writer):
            def add(id):
                return {"TableName": name, "Key": typed({"id": id}), "UpdateExpression": "ADD n :one",
                        "ExpressionAttributeValues": typed({":one": 1})}

            db = clients[writer % 3]
            while not stop.is_set():
                if writer < 6:
                    reply = db.update_item(**add("w%d" % writer), ReturnValues="UPDATED_NEW")
                    self.assertEqual(untyped(reply["Attributes"]), {"n": counts[writer] + 1})
                else:
                    db.transact_write_items(TransactItems=[{"Update": add("w%d" % writer)}, {"Update": add("twin%d" % writer)}])
                counts[writer] += 1

        with ThreadPoolExecutor(len(counts)) as pool:
            writers = [pool.submit(write, writer) for writer in range(len(counts))]

            def await_progress(of):
                before = list(counts)
                harness.wait_until(lambda: all(counts[each] >= before[each] + 3 or writers[each].done() for each in of), "more writes", 120)

            try:
                for k in (1, 2, 0) * 3 if harness.LONG else (1,):
                    await_progress(range(len(counts)))
                    self.cluster.nodes[k].kill()
                    await_progress([writer for writer in range(len(counts)) if writer % 3 != k])
                    self.cluster.nodes[k].restart()
                await_progress(range(len(counts)))
            finally:
                stop.set()
            for writer in writers:
                writer.result()
        expected = [{"id": "w%d" % writer, "n": n} for writer, n in enumerate(counts)]
        expected += [{"id": "twin%d" % w, "n": counts[w]} for w in (6, 7, 8)]
        self.assertCountEqual(all_items(self.db.scan, TableName=name), expected)
        self.assertCountEqual(all_items(self.db.scan, TableName=name, IndexName="counted"), expected)


@unittest.skipUnless(harness.LONG, "an item drops outcomes only after ten seconds")
class FrozenNodeTest(TablesCase):
    def test_an_attempt_that_has_waited_at_a_frozen_node_does_not_count_again(self):
        name, frozen = self.table("id"), self.cluster.nodes[2]

        def add(node, id, invocation, attempt):
            request = {"TableName": name, "Key": typed({"id": id}), "UpdateExpression": "ADD n :one",
                       "ExpressionAttributeValues": typed({":one": 1})}
            headers = {"amz-sdk-invocation-id": invocation, "amz-sdk-request": "attempt=%d" % attempt}
            return support.post(node.address, "UpdateItem", request, headers)[0]

        def add_as_an_sdk(id, first_attempt=1, invocation=None):
            invocation = invocation or str(uuid.uuid4())
            self.assertTrue(any(add(self.node, id, invocation, attempt) == 200 for attempt in range(first_attempt, 10)))

        # The frozen node leads some of the items, so their first attempts wait between the nodes too.
        ids, rounds = ["item%d" % number for number in range(12)], 1
        with ThreadPoolExecutor(2 * len(ids)) as pool:
            frozen.signal(signal.SIGSTOP)
            try:
                waiting = [pool.submit(add, frozen, id, id, 1) for id in ids]
                list(pool.map(lambda id: add_as_an_sdk(id, 2, id), ids))
                until = time.monotonic() + 12
                while time.monotonic() < until:
                    list(pool.map(add_as_an_sdk, ids))
                    rounds += 1
            finally:
                frozen.signal(signal.SIGCONT)
            self.assertEqual({each.result() for each in waiting} - {500, 503}, set())
        self.assertCountEqual(all_items(self.db.scan, TableName=name), [{"id": id, "n": rounds} for id in ids])


class NoQuorumTest(TablesCase):
    def test_a_request_without_a_quorum_never_gets_a_400(self):
        name, key = self.table("id"), typed({"id": "a"})
        item = {"TableName": name, "Key": key}
        self.db.put_item(TableName=name, Item=key)
        for node in self.cluster.nodes[1:]:
            node.kill()
        reads = {"GetItem": item, "Scan": {"TableName": name}, "BatchGetItem": {"RequestItems": {name: {"Keys": [key]}}},
                 "TransactGetItems": {"TransactItems": [{"Get": item}]}, "ListTables": {}}
        # The others may have created it.
        unknown = {"TableName": "unknown"}
        reads |= {"DescribeTable": unknown, "DescribeContinuousBackups": unknown, "DeleteTable": unknown,
                  "PutItem": {**unknown, "Item": key}}
        writes = {"DeleteItem": item, "BatchWriteItem": {"RequestItems": {name: [{"DeleteRequest": {"Key": key}}]}},
                  "TransactWriteItems": {"TransactItems": [{"Delete": item}]}}
        with ThreadPoolExecutor(len(reads) + len(writes)) as pool:
            replies = {operation: pool.submit(support.post, self.node.address, operation, body)
                       for operation, body in (reads | writes).items()}
        for operation, reply in replies.items():
            self.assertIn(reply.result()[0], (503,) if operation in reads else (500, 503), (operation, reply.result()))
            self.assertNotIn("a smaller", str(reply.result()), operation)


if __name__ == "__main__":
    unittest.main(verbosity=2)
