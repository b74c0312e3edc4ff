"""Seeded random requests get the same replies from Eddy as from other implementations of DynamoDB's API.

dynalite (npm) is compared on items, pages and errors, and moto (conda-forge or PyPI) on transactions. Each is skipped unless its
program is on the PATH: `dynalite` and `moto_server`. EDDY_SEED chooses the requests.
"""

import json
import os
import random
import shutil
import socket
import unittest

import dynamodb_support as support
import harness
from dynamodb_support import index, typed

SEED = int(os.environ.get("EDDY_SEED", "1"))
ORACLE_PORT = 8000
SIGNED = {"X-Amz-Date": "20260101T000000Z", "Authorization":
          "AWS4-HMAC-SHA256 Credential=madeup/20260101/us-east-1/dynamodb/aws4_request, SignedHeaders=host, Signature=0"}
TABLE = {"TableName": "things", "BillingMode": "PAY_PER_REQUEST", "KeySchema": support.key_schema("p", "s"),
         "AttributeDefinitions": support.definitions("p", "s:N", "g", "r:N"),
         "GlobalSecondaryIndexes": [index("far", "g", "r", projection=["a", "b"])],
         "LocalSecondaryIndexes": [index("near", "p", "r")]}
ARITY = {"EQ": 1, "NE": 1, "LT": 1, "LE": 1, "GT": 1, "GE": 1, "BETWEEN": 2, "IN": 3, "NULL": 0, "NOT_NULL": 0,
         "CONTAINS": 1, "BEGINS_WITH": 1}


class Requests:
    """Mostly valid requests on few keys. They avoid what the oracles are known to get wrong."""

    def __init__(self, seed):
        self.random = random.Random(seed)
        self.choice = self.random.choice
        self.values = {}
        self.ranks = iter(self.random.sample(range(10**6), 10**5))  # the order of equal index keys is unspecified

    def chance(self, probability):
        return self.random.random() < probability

    def scalar(self, kind=None):
        kind = kind or self.choice("SN")
        return {kind: self.choice(["a", "ab", "b", "ca"] if kind == "S" else ["1", "-2.5", "10", "7", "0.25"])}

    def value(self):
        return self.choice([self.scalar(), self.scalar(), self.scalar(), {"BOOL": True}, {"NULL": True}, {"SS": ["a", "b"]}, {"NS": ["7"]},
                            {"L": [self.scalar(), self.scalar()]}, {"M": {"x": self.scalar()}}])

    def key(self):
        key = typed({"p": self.choice("uvw"), "s": self.random.randrange(-3, 4)})
        if self.chance(0.02):
            key = self.choice([{"p": key["p"]}, {**key, "s": {"S": "1"}}, {**key, "p": {"N": "1"}}, {**key, "p": {}}])
        return key

    def item(self):
        item = self.key() | {name: self.value() for name in "abc" if self.chance(0.7)}
        if self.chance(0.6):
            item |= {"g": self.scalar("N" if self.chance(0.03) else "S"), "r": {"N": str(next(self.ranks))}}
        return item

    def placeholder(self, value):
        name = ":v%d" % len(self.values)
        self.values[name] = value
        return name

    def condition(self, names="abc", depth=0):
        if depth < 2 and self.chance(0.3):
            form = self.choice(["(%s AND %s)", "(%s OR %s)", "(NOT %s OR %s)"])
            return form % (self.condition(names, depth + 1), self.condition(names, depth + 1))
        name = self.choice(names)
        path = self.choice([name, name, name, name + ".x", name + "[1]"])
        return self.choice([
            lambda: "%s %s %s" % (path, self.choice(["=", "<>", "<", "<=", ">", ">="]), self.placeholder(self.scalar())),
            lambda: "%s(%s)" % (self.choice(["attribute_exists", "attribute_not_exists"]), path),
            lambda: "%s(%s, %s)" % (self.choice(["begins_with", "contains"]), path, self.placeholder(self.scalar("S"))),
            lambda: "%s BETWEEN %s AND %s" % (path, self.placeholder({"N": "0"}), self.placeholder(self.scalar("N"))),
            lambda: "%s IN (%s, %s)" % (path, self.placeholder(self.scalar()), self.placeholder(self.scalar()))])()

    def update(self):
        first, second = self.random.sample("abc", 2)
        return self.choice([
            lambda: "SET %s = %s REMOVE %s" % (first, self.placeholder(self.value()), second),
            lambda: "SET %s = if_not_exists(%s, %s)" % (first, second, self.placeholder(self.value())),
            lambda: "SET %s = %s + %s" % (first, second, self.placeholder(self.scalar("N"))),
            lambda: "SET %s.x = %s" % (first, self.placeholder(self.scalar())),
            lambda: "SET g = %s, r = %s" % (self.placeholder(self.scalar()), self.placeholder({"N": str(next(self.ranks))})),
            lambda: "ADD %s %s" % (first, self.placeholder(self.choice([self.scalar("N"), {"SS": ["c"]}]))),
            lambda: "DELETE %s %s" % (first, self.placeholder({"SS": ["a"]})),
            lambda: "REMOVE " + self.choice("ggrs")])()

    def comparisons(self, names="abc"):
        operator, kind = self.choice(list(ARITY)), self.choice("SN")
        values = [self.scalar("S" if operator == "BEGINS_WITH" else kind) for _ in range(ARITY[operator] + self.chance(0.03))]
        return {self.choice(names): {"ComparisonOperator": operator, "AttributeValueList": values}}

    def finish(self, request):
        values, self.values = self.values, {}
        return {"TableName": "things", **request, **({"ExpressionAttributeValues": values} if values else {})}

    def write(self):
        operation = self.choice(["PutItem", "PutItem", "UpdateItem", "UpdateItem", "UpdateItem", "DeleteItem"])
        request = {"Item": self.item()} if operation == "PutItem" else {"Key": self.key()}
        request["ReturnValues"] = self.choice(["NONE", "ALL_OLD"] + ["ALL_NEW", "UPDATED_OLD", "UPDATED_NEW"] * (operation == "UpdateItem"))
        is_legacy = self.chance(0.3)
        if operation == "UpdateItem" and is_legacy:
            request["AttributeUpdates"] = {self.choice("abc"): {"Action": self.choice(["PUT", "ADD", "DELETE"]), "Value": self.value()}}
        elif operation == "UpdateItem":
            request["UpdateExpression"] = self.update()
        # dynalite creates a missing item for an update that only removes, and DynamoDB does not.
        if request.get("UpdateExpression", "").startswith(("REMOVE", "DELETE")):
            request["ConditionExpression"] = "attribute_exists(p)"
        elif any(update["Action"] == "DELETE" for update in request.get("AttributeUpdates", {}).values()):
            request["Expected"] = {"p": {"ComparisonOperator": "NOT_NULL"}}
        elif self.chance(0.4):
            request |= {"Expected": self.comparisons()} if is_legacy else {"ConditionExpression": self.condition()}
        return operation, self.finish(request)

    def get(self):
        shown = self.choice([{}, {"AttributesToGet": ["a", "s"]}, {"ProjectionExpression": "a.x, b[1], c"}])
        return "GetItem", self.finish({"Key": self.key(), "ConsistentRead": self.chance(0.5), "ReturnConsumedCapacity": "TOTAL", **shown})

    def batch(self):
        if self.chance(0.5):
            return "BatchGetItem", {"RequestItems": {"things": {"Keys": [self.key() for _ in range(2)]}}}
        writes = [{"PutRequest": {"Item": self.item()}}, {"DeleteRequest": {"Key": self.key()}}]
        return "BatchWriteItem", {"RequestItems": {"things": writes}}

    def page(self):
        name, partition, sort = self.choice([(None, "p", "s"), (None, "p", "s"), ("near", "p", "r"), ("far", "g", "r")])
        request = {"IndexName": name} if name else {}
        if self.chance(0.4):
            request["FilterExpression"] = self.condition("ab")
        request |= self.choice([{}, {}, {"Select": "COUNT"}, {"ProjectionExpression": "s, a"}])
        if self.chance(0.2):
            return "Scan", self.finish(request)
        condition = "%s = %s" % (partition, self.placeholder(self.scalar("S") if partition == "g" else {"S": self.choice("uvw")}))
        if self.chance(0.6):
            bound = {"N": str(self.random.randrange(-3, 4) if sort == "s" else self.random.randrange(10**6))}
            condition += " AND %s %s %s" % (sort, self.choice(["=", "<", "<=", ">", ">="]), self.placeholder(bound))
        request |= {"KeyConditionExpression": condition, "ScanIndexForward": self.chance(0.5), "Limit": self.choice([1, 2, 100])}
        return "Query", self.finish(request)

    def of_items(self):
        return self.choice([self.write, self.write, self.write, self.get, self.batch, self.page, self.page])()

    def of_transactions(self):
        # moto does not check keys and operand types as DynamoDB does, so these are valid.
        keys = [typed({"p": "t", "s": s}) for s in self.random.sample(range(6), self.random.randint(1, 4))]
        if self.chance(0.3):
            return "TransactGetItems", {"TransactItems": [{"Get": self.finish({"Key": key})} for key in keys]}
        actions = []
        for key in keys:
            kind = self.choice(["Put", "Update", "Delete", "ConditionCheck"])
            action = {"Item": key | {"a": self.scalar("N")}} if kind == "Put" else {"Key": key}
            if kind == "Update":
                action["UpdateExpression"] = "ADD a " + self.placeholder({"N": "1"})
            if kind == "ConditionCheck" or self.chance(0.3):
                action["ConditionExpression"] = "attribute_not_exists(a) OR a > " + self.placeholder(self.scalar("N"))
                action["ReturnValuesOnConditionCheckFailure"] = self.choice(["ALL_OLD", "NONE"])
            actions.append({kind: self.finish(action)})
        return "TransactWriteItems", {"TransactItems": actions}


def comparable(part, is_unordered, name=None):
    """Without what may differ: the order of sets and of some lists, and members that are empty."""
    if isinstance(part, list):
        parts = [comparable(each, is_unordered) for each in part]
        is_sorted = name in ("SS", "NS") or (is_unordered and name in ("Items", "things"))
        return sorted(parts, key=lambda each: json.dumps(each, sort_keys=True)) if is_sorted else parts
    if not isinstance(part, dict):
        return part.partition("#")[2] if name == "__type" else part
    return {key.replace("Message", "message"): comparable(value, is_unordered, key) for key, value in part.items()
            if value is not None and not (key in ("Attributes", "ConsumedCapacity", "ItemCollectionMetrics") and not value)}


class OraclesTest(unittest.TestCase):
    def compare(self, program, arguments, make_request, count):
        if not shutil.which(program):
            self.skipTest(program + " is not installed")
        cluster = self.enterContext(harness.Cluster(3))
        oracle = cluster.host(200)
        cluster.launch([program, "--host", oracle, "--port", str(ORACLE_PORT), *arguments], os.path.join(cluster.folder, "oracle.log"))

        def listens():
            with socket.socket() as probe:
                return probe.connect_ex((oracle, ORACLE_PORT)) == 0

        def ask_oracle(operation, request):
            return support.post(oracle, operation, request, SIGNED, ORACLE_PORT)

        harness.wait_until(listens, program + " to listen", harness.READY_SECONDS)
        self.assertEqual((ask_oracle("CreateTable", TABLE)[0], support.post(cluster.nodes[0].address, "CreateTable", TABLE)[0]), (200, 200))
        harness.wait_until(lambda: ask_oracle("DescribeTable", {"TableName": "things"})[1]["Table"]["TableStatus"] == "ACTIVE", "the table")
        self.maxDiff, accepted = None, 0
        for number in range(count):
            operation, request = make_request()
            while True:
                replies = support.post(cluster.nodes[number % 3].address, operation, request), ask_oracle(operation, request)
                ours, theirs = (comparable(list(reply), operation in ("Scan", "BatchGetItem")) for reply in replies)
                self.assertEqual(ours, theirs, "seed %d, request %d: %s %s" % (SEED, number, operation, json.dumps(request)))
                if "LastEvaluatedKey" not in ours[1]:
                    break
                request["ExclusiveStartKey"] = ours[1]["LastEvaluatedKey"]
            accepted += ours[0] == 200
        self.assertGreater(accepted, count / 2)

    def test_items_and_pages_agree_with_dynalite(self):
        self.compare("dynalite", ["--createTableMs", "0"], Requests(SEED).of_items, 3000)

    def test_transactions_agree_with_moto(self):
        self.compare("moto_server", [], Requests(SEED).of_transactions, 300)


if __name__ == "__main__":
    unittest.main(verbosity=2)
