"""Access keys, signatures and ACL rules for DynamoDB's API, on a node whose user `default` is off."""

import base64
import datetime
import hashlib
import http.client
import itertools
import json
import unittest

import dynamodb_support as support
import harness
from dynamodb_support import error_of, index, typed

from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

NUMBERS = itertools.count()
ADMIN = {"Authorization": "Basic " + base64.b64encode(b"admin:password").decode()}
SECRET = "s3cr3t/with+signs" * 4  # longer than a block of SHA-256, which HMAC hashes first
GET = {"TableName": "orders", "Key": typed({"customer": "acme#1", "number": 1})}


class AccessTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.node = cls.enterClassContext(harness.Cluster(1, environment={"EDDY_LISTENERS_CORS_ORIGINS": "https://app.example/"})).nodes[0]
        cls.redis = cls.enterClassContext(cls.node.resp())
        support.create_table(support.client(cls.node), "orders", "customer", "number:N", index_keys=("stage",),
                             GlobalSecondaryIndexes=[index("staged", "stage")], LocalSecondaryIndexes=[index("own", "customer", "stage")])
        cls.redis.ask("ACL", "SETUSER", "admin", "on", ">password", "allkeys", "allcommands")
        cls.redis.ask("AUTH", "admin", "password")
        cls.redis.ask("ACL", "SETUSER", "default", "off")

    def http(self, method, path, body=None, headers=ADMIN):
        connection = http.client.HTTPConnection(self.node.address, harness.HTTP, timeout=60)
        self.addCleanup(connection.close)
        connection.request(method, path, body and json.dumps(body), {"Content-Type": "application/json", **headers})
        reply = connection.getresponse()
        return reply.status, reply.read().decode()

    def settings(self):
        return json.loads(self.http("GET", "/admin/v1/settings.show")[1])["values"]

    def change(self, name, value):
        return self.http("POST", "/admin/v1/settings.change", {"changes": [{"name": name, "value": value}]})[0]

    def user(self, *rules):
        """The name of a new user, which is also the id of its access key."""
        name = "user%d" % next(NUMBERS)
        self.redis.ask("ACL", "SETUSER", name, "on", *rules)
        self.assertEqual(self.change("access_key/" + name, {"user": name, "secret": SECRET}), 200)
        harness.wait_until(lambda: "access_key/" + name in self.settings(), "the key")
        return name

    def client(self, *rules):
        return support.client(self.node, self.user(*rules), SECRET)

    def signed(self, key, body, service="dynamodb", minutes=0, target="GetItem"):
        headers = {"X-Amz-Target": "DynamoDB_20120810." + target} if target else {}
        request = AWSRequest("POST", support.endpoint(self.node) + "/", headers, body)
        signer = SigV4Auth(Credentials(key, SECRET), service, "eu-north-1")
        at = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(minutes=minutes)
        request.context["timestamp"] = request.headers["X-Amz-Date"] = at.strftime("%Y%m%dT%H%M%SZ")
        text = signer.string_to_sign(request, signer.canonical_request(request))
        names = signer.signed_headers(signer.headers_to_sign(request))
        parts = signer.scope(request), names, signer.signature(text, request)
        return {"X-Amz-Date": request.context["timestamp"],
                "Authorization": "AWS4-HMAC-SHA256 Credential=%s, SignedHeaders=%s, Signature=%s" % parts}

    def outcome(self, operation, body, headers=None):
        status, reply = support.post(self.node.address, operation, body, headers)
        return "ok" if status == 200 else reply["__type"].partition("#")[2]

    def assert_denied(self, call, **request):
        self.assertEqual(error_of(call, **request)["Error"]["Code"], "AccessDeniedException")

    def test_records_of_a_stream_need_the_right_to_read_all_keys(self):
        owner = self.client("allkeys", "allcommands")
        arn = support.create_table(owner, "streamed", "id", **support.stream_of())["TableDescription"]["LatestStreamArn"]
        owner.put_item(TableName="streamed", Item=typed({"id": "acme#1"}))
        consumer = support.Consumer(support.streams_client(self.node, self.user("%R~@table:streamed/*", "+@read"), SECRET), arn)
        self.assertEqual(len(consumer.wait_for(1)), 1)
        (shard,) = consumer.streams.describe_stream(StreamArn=arn)["StreamDescription"]["Shards"]
        for rules in (("~@table:streamed/acme#*", "+@read"), ("~@table:orders/*", "+@read"), ("%W~@table:streamed/*", "+@all"),
                      ("allkeys", "+@read", "-dynamodb|getrecords", "-dynamodb|getsharditerator")):
            with self.subTest(rules):
                streams = support.streams_client(self.node, self.user(*rules), SECRET)
                self.assertIn(arn, [stream["StreamArn"] for stream in streams.list_streams()["Streams"]])
                self.assert_denied(streams.get_shard_iterator, StreamArn=arn, ShardId=shard["ShardId"], ShardIteratorType="LATEST")
                self.assert_denied(streams.get_records, ShardIterator=consumer.iterators[0])
        self.assert_denied(self.client("allkeys", "+@all", "-@dangerous").update_table, TableName="streamed",
                           StreamSpecification={"StreamEnabled": False})

    def test_the_caller_identity_needs_a_signature_and_no_permission(self):
        user = self.user()
        self.assertEqual(support.client(self.node, user, SECRET, service="sts").get_caller_identity()["UserId"], user)
        for key, secret, code in ((user, "wrong", "SignatureDoesNotMatch"), ("unknown", SECRET, "InvalidClientTokenId")):
            self.assertEqual(error_of(support.client(self.node, key, secret, service="sts").get_caller_identity)["Error"]["Code"], code)

    def test_only_listed_origins_get_cors(self):
        for method, origin in itertools.product(("OPTIONS", "POST"), ("https://app.example", "https://app.example.other")):
            connection = http.client.HTTPConnection(self.node.address, harness.HTTP, timeout=60)
            self.addCleanup(connection.close)
            connection.request(method, "/", headers={**ADMIN, "Origin": origin, "X-Amz-Target": "DynamoDB_20120810.ListTables"})
            reply, is_listed = connection.getresponse(), origin == "https://app.example"
            self.assertEqual(reply.getheader("Access-Control-Allow-Origin"), origin if is_listed else None)
            self.assertEqual((reply.status < 300, b"cors_origins" not in reply.read()), (is_listed, is_listed))

    def test_an_unsigned_altered_or_stale_request_is_refused_before_it_is_parsed(self):
        key, body = self.user("allkeys", "allcommands"), json.dumps(GET).encode()
        self.assertEqual(self.outcome("GetItem", body, self.signed(key, body, minutes=-14)), "ok")
        self.assertEqual(self.outcome("GetItem", b"{", self.signed(key, b"{")), "SerializationException")
        self.assertEqual(self.outcome("GetItem", b"{"), "MissingAuthenticationTokenException")
        self.assertEqual(self.outcome("GetItem", b"{", self.signed("unknown", b"{")), "UnrecognizedClientException")
        for headers in (self.signed(key, body), self.signed(key, b"{", minutes=-16), self.signed(key, b"{", minutes=16),
                        self.signed(key, b"{", service="s3"), self.signed(key, b"{", target="Scan")):
            self.assertEqual(self.outcome("GetItem", b"{", headers), "InvalidSignatureException")
        self.assertEqual(self.outcome("DeleteItem", body, self.signed(key, body, target=None)), "IncompleteSignatureException")
        self.assertEqual(error_of(support.client(self.node, key, "wrong").list_tables)["Error"]["Code"], "InvalidSignatureException")

    def test_signatures_over_a_normalized_request_or_a_date_header_are_accepted(self):
        signer = SigV4Auth(Credentials(self.user("allkeys", "allcommands"), SECRET), "dynamodb", "eu-north-1")
        for path, more in (("/?b=1&a=2", {}), ("/a//b%20c/", {}), ("/", {"X-Note": "a\tb"}), ("/", {"Date": "set by the signer"})):
            with self.subTest(path=path, headers=more):
                headers = {"X-Amz-Target": "DynamoDB_20120810.GetItem", "Content-Type": "application/x-amz-json-1.0", **more}
                request = AWSRequest("POST", support.endpoint(self.node) + path, headers, json.dumps(GET).encode())
                signer.add_auth(request)
                self.assertEqual(self.http("POST", path, GET, dict(request.headers))[0], 200)
                self.assertEqual(self.http("POST", "/other", GET, dict(request.headers))[0], 400)

    def test_the_history_names_who_flushed_and_keeps_only_the_latest_flushes(self):
        for _ in range(21):
            self.redis.ask("FLUSHDB")
        flushes = [event for event in json.loads(self.http("GET", "/admin/v1/events.show")[1])["events"] if event["kind"] == "flush"]
        self.assertEqual(len(flushes), 20)
        self.assertRegex(flushes[-1]["text"], "FLUSHDB .* from user .?admin")

    def test_passwords_and_tokens_work_too(self):
        token = "5a" * 32
        self.user("#" + hashlib.sha256(token.encode()).hexdigest(), "allkeys", "+@read")
        self.assertEqual(self.outcome("GetItem", GET, ADMIN), "ok")
        self.assertEqual(self.outcome("GetItem", GET, {"Authorization": "Bearer " + token}), "ok")
        self.assertEqual(self.outcome("DeleteItem", GET, {"Authorization": "Bearer " + token}), "AccessDeniedException")
        self.assertEqual(self.outcome("GetItem", GET, {"Authorization": "Bearer " + "00" * 32}), "UnrecognizedClientException")

    def test_key_patterns_match_partition_keys(self):
        db = self.client("~@table:orders/acme#*", "+@all", "-@dangerous")
        own, foreign = GET["Key"], typed({"customer": "other", "number": 1})
        by_customer = {"TableName": "orders", "KeyConditionExpression": "customer = :c"}
        db.put_item(TableName="orders", Item=own)
        db.describe_table(TableName="orders")
        self.assertEqual(db.query(**by_customer, ExpressionAttributeValues=typed({":c": "acme#1"}))["Items"], [own])
        db.query(**by_customer, IndexName="own", ExpressionAttributeValues=typed({":c": "acme#1"}))
        self.assert_denied(db.query, **by_customer, ExpressionAttributeValues=typed({":c": "other"}))
        self.assert_denied(db.get_item, TableName="orders", Key=foreign)
        self.assert_denied(db.batch_get_item, RequestItems={"orders": {"Keys": [own, foreign]}})
        self.assert_denied(db.batch_write_item, RequestItems={"orders": [{"DeleteRequest": {"Key": key}} for key in (own, foreign)]})
        self.assert_denied(db.transact_get_items, TransactItems=[{"Get": {"TableName": "orders", "Key": key}} for key in (own, foreign)])
        self.assert_denied(db.transact_write_items,
                           TransactItems=[{"Delete": {"TableName": "orders", "Key": key}} for key in (own, foreign)])
        self.assert_denied(db.scan, TableName="orders")
        self.assert_denied(db.query, TableName="orders", IndexName="staged", KeyConditionExpression="stage = :s",
                           ExpressionAttributeValues=typed({":s": "acme#1"}))
        self.assert_denied(db.delete_table, TableName="orders")
        self.assertEqual(db.get_item(**GET)["Item"], own)

    def test_rules_name_operations_and_tell_reading_from_writing(self):
        writer = self.client("%W~@table:orders/*", "+dynamodb", "-dynamodb|deleteitem")
        item = typed({"customer": "w", "number": 1})
        writer.put_item(TableName="orders", Item=item)
        self.assert_denied(writer.put_item, TableName="orders", Item=item, ReturnValues="ALL_OLD")
        self.assert_denied(writer.put_item, TableName="orders", Item=item, ConditionExpression="attribute_exists(secret)")
        self.assert_denied(writer.delete_item, TableName="orders", Key=item)
        self.assert_denied(lambda: support.create_table(writer, "another", "id"))
        self.assertGreater(self.client("%R~@table:orders/*", "+@read").scan(TableName="orders")["Count"], 0)
        with self.assertRaisesRegex(harness.RespError, "no command"):
            self.redis.ask("ACL", "SETUSER", "typo", "+dynamodb|getitems")

    def test_rights_hold_for_each_action_of_a_transaction_or_batch(self):
        key = typed({"customer": "each", "number": 1})
        item = {"TableName": "orders", "Key": key}
        requests = {
            "put": ("TransactWriteItems", {"TransactItems": [{"Put": {"TableName": "orders", "Item": key}}]}),
            "update": ("TransactWriteItems", {"TransactItems": [{"Update": {**item, "UpdateExpression": "REMOVE n"}}]}),
            "delete": ("TransactWriteItems", {"TransactItems": [{"Delete": item}]}),
            "check": ("TransactWriteItems", {"TransactItems": [{"ConditionCheck": {**item, "ConditionExpression": "NOT a = b"}}]}),
            "get": ("TransactGetItems", {"TransactItems": [{"Get": item}]}),
            "batch put": ("BatchWriteItem", {"RequestItems": {"orders": [{"PutRequest": {"Item": key}}]}}),
            "batch delete": ("BatchWriteItem", {"RequestItems": {"orders": [{"DeleteRequest": {"Key": key}}]}}),
            "batch get": ("BatchGetItem", {"RequestItems": {"orders": {"Keys": [key]}}})}
        in_transaction = {"put", "update", "delete", "check"}
        for rules, allowed in {"+@all -dynamodb|deleteitem": requests.keys() - {"delete", "batch delete"},
                               "+@all -dynamodb|putitem -dynamodb|updateitem": requests.keys() - {"put", "update", "batch put"},
                               "+@all -dynamodb|getitem": requests.keys() - {"get", "check", "batch get"},
                               "+@all -dynamodb|transactwriteitems": requests.keys() - in_transaction,
                               "-dynamodb|deleteitem +dynamodb|batchwriteitem": {"batch put"},
                               "+dynamodb|transactwriteitems": in_transaction,
                               "+@all -dynamodb +dynamodb|batchgetitem": {"batch get"},
                               "+dynamodb|putitem": {"put"}}.items():
            user = self.user("allkeys", *rules.split())
            for name, (operation, request) in requests.items():
                with self.subTest(rules=rules, request=name):
                    body = json.dumps(request).encode()
                    status, reply = support.post(self.node.address, operation, body, self.signed(user, body, target=operation))
                    self.assertEqual(status, 200 if name in allowed else 400, reply)
                    if status == 400:
                        self.assertRegex(reply["Message"], r"User %s .* table orders: .* \+dynamodb\|" % user)
        refusal = error_of(self.client("+@all").get_item, **item)["Error"]["Message"]
        self.assertIn("on table orders: that needs the ACL rule %R~@table:orders/each", refusal)

    def test_secrets_are_never_shown_and_keys_go_with_their_user(self):
        name = self.user("allkeys", "allcommands")
        db = support.client(self.node, name, SECRET)
        self.assertEqual(self.settings()["access_key/" + name]["value"], {"user": name})
        self.assertNotIn(SECRET, self.http("GET", "/admin/v1/settings.show")[1] + self.node.log())
        for key, value in (("a/b", {"user": name, "secret": "s"}), ("k", {"user": "nobody", "secret": "s"}), ("k", {"user": name})):
            self.assertEqual(self.change("access_key/" + key, value), 400)
        self.redis.ask("ACL", "SETUSER", name, "off")
        self.assertEqual(error_of(db.list_tables)["Error"]["Code"], "UnrecognizedClientException")
        self.redis.ask("ACL", "DELUSER", name)
        self.redis.ask("ACL", "SETUSER", name, "on", "allkeys", "allcommands")
        self.assertNotIn("access_key/" + name, self.settings())
        self.assertEqual(error_of(db.list_tables)["Error"]["Code"], "UnrecognizedClientException")

    def test_a_foreign_web_page_is_refused(self):
        self.assertEqual(support.post(self.node.address, "GetItem", GET, {**ADMIN, "Origin": "http://elsewhere.example"})[0], 403)


if __name__ == "__main__":
    unittest.main(verbosity=2)
