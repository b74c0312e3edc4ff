"""The DynamoDB tables of the feature matrix. Each object is also the model of what its table, its indexes and its stream must show."""

import base64
import json

from deployment import SECONDS, wait_until

GROUPS = ("open", "paid", "sent")
PARTITIONS = ("ann", "böb", "cy#1", "dee", "eve", "fay")
PAGE_ITEMS = 7
STREAM_OPERATIONS = ("ListStreams", "DescribeStream", "GetShardIterator", "GetRecords")


class TableError(AssertionError):
    pass


def call(client, operation, **request):
    """`client`: a deployment's HTTP client, whose login DynamoDB's API accepts too."""
    service = "DynamoDBStreams" if operation in STREAM_OPERATIONS else "DynamoDB"
    headers = {"X-Amz-Target": f"{service}_20120810.{operation}", "Content-Type": "application/x-amz-json-1.0"}
    status, body = client.request("POST", "/", json.dumps(request), headers)
    if status != 200:
        raise TableError(f"{operation}: {status} {body}")
    return json.loads(body)


def key_schema(partition, sort):
    return [{"AttributeName": partition, "KeyType": "HASH"}, {"AttributeName": sort, "KeyType": "RANGE"}]


def by_item(changes):
    """The changes of each item stay in their order."""
    return sorted(changes, key=lambda images: int((images[0] or images[1])["number"]["N"]))


class Table:
    """Its keys are `customer` and `number`. The global index has `state` and `rank`, and the local one `rank`."""

    def __init__(self, name, parent=None):
        self.name, self.parent = name, parent
        self.items = {}  # by customer and number
        self.serial = 0
        self.stream = None  # its ARN
        self.changes = []  # since the stream was enabled: the old and the new item, or None

    def create(self, deployment):
        """Without the items and the stream."""
        whole = {"Projection": {"ProjectionType": "ALL"}}
        types = {"customer": "S", "number": "N", "state": "S", "rank": "N"}
        definition = {"TableName": self.name, "BillingMode": "PAY_PER_REQUEST", "KeySchema": key_schema("customer", "number"),
                      "AttributeDefinitions": [{"AttributeName": name, "AttributeType": kind} for name, kind in types.items()],
                      "GlobalSecondaryIndexes": [{"IndexName": "by-state", "KeySchema": key_schema("state", "rank"), **whole}],
                      "LocalSecondaryIndexes": [{"IndexName": "by-rank", "KeySchema": key_schema("customer", "rank"), **whole}],
                      "Tags": [{"Key": "team", "Value": "shop"}] + ([{"Key": "eddy:bucket", "Value": self.parent}] if self.parent else [])}
        with deployment.http() as client:
            call(client, "CreateTable", **definition)
        self.stream = None

    def enable_stream(self, client):
        """Fails if the table has one."""
        wanted = {"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"}
        changed = call(client, "UpdateTable", TableName=self.name, StreamSpecification=wanted)
        self.stream, self.changes = changed["TableDescription"]["LatestStreamArn"], []
        wait_until(lambda: self.describe_stream(client)["StreamStatus"] == "ENABLED", "the stream to be enabled", SECONDS)

    def disable_stream(self, client):
        call(client, "UpdateTable", TableName=self.name, StreamSpecification={"StreamEnabled": False})
        wait_until(lambda: self.describe_stream(client)["StreamStatus"] == "DISABLED", "the stream to be disabled", SECONDS)
        self.stream = None

    def describe_stream(self, client):
        return call(client, "DescribeStream", StreamArn=self.stream)["StreamDescription"]

    def read_stream(self, client):
        """Its changes, once there are as many as expected."""
        def has_all():
            pages = [call(client, "GetRecords", ShardIterator=iterator) for iterator in iterators]
            iterators[:] = [page["NextShardIterator"] for page in pages]
            records = [record["dynamodb"] for page in pages for record in page["Records"]]
            changes.extend((record.get("OldImage"), record.get("NewImage")) for record in records)
            return not records and len(changes) >= len(self.changes)

        changes = []
        iterators = [call(client, "GetShardIterator", StreamArn=self.stream, ShardId=shard["ShardId"],
                          ShardIteratorType="TRIM_HORIZON")["ShardIterator"] for shard in self.describe_stream(client)["Shards"]]
        wait_until(has_all, f"the {len(self.changes)} records of the stream of {self.name}", SECONDS)
        return changes

    def new_item(self):
        """Every fifth is in no index."""
        self.serial += 1
        item = {"customer": {"S": PARTITIONS[self.serial % len(PARTITIONS)]}, "number": {"N": str(self.serial - 10)}, "visits": {"N": "0"},
                "total": {"N": "1234567890123456789012345678901234567.8"}, "tags": {"SS": ["one"]},
                "more": {"M": {"bytes": {"B": base64.b64encode(b"\0\xff").decode()}, "list": {"L": [{"NULL": True}, {"BOOL": False}]}}}}
        return item | (self.new_index_keys() if self.serial % 5 else {})

    def new_index_keys(self):
        return {"state": {"S": GROUPS[self.serial // 2 % len(GROUPS)]}, "rank": {"N": str(-self.serial)}}

    def add(self, client, count):
        for _ in range(count):
            item = self.new_item()
            call(client, "PutItem", TableName=self.name, Item=item, ConditionExpression="attribute_not_exists(customer)")
            self.items[item["customer"]["S"], int(item["number"]["N"])] = item
            self.changes.append((None, item))

    def change(self, client):
        """Deletes the oldest items and adds others. Of the rest, half get new index keys and half keep theirs."""
        for position, (key, item) in enumerate(list(self.items.items())):
            request = {"TableName": self.name, "Key": {name: item[name] for name in ("customer", "number")},
                       "ConditionExpression": "visits = :seen", "ExpressionAttributeValues": {":seen": item["visits"]}}
            if position < 3:
                call(client, "DeleteItem", **request)
                self.changes.append((self.items.pop(key), None))
                continue
            self.serial += 1
            changed = {"visits": {"N": str(int(item["visits"]["N"]) + 1)}} | (self.new_index_keys() if position % 2 else {})
            request["ExpressionAttributeValues"] |= {":" + name: value for name, value in changed.items()}
            call(client, "UpdateItem", **request, UpdateExpression="SET " + ", ".join(f"#{name} = :{name}" for name in changed),
                 ExpressionAttributeNames={"#" + name: name for name in changed})
            self.items[key] = item | changed
            self.changes.append((item, self.items[key]))
        self.add(client, 3)

    def read(self, client, operation, **request):
        items = []
        while True:
            page = call(client, operation, TableName=self.name, Limit=PAGE_ITEMS, **request)
            items += page["Items"]
            if "LastEvaluatedKey" not in page:
                return items
            request["ExclusiveStartKey"] = page["LastEvaluatedKey"]

    def comparisons(self, client):
        """What was read, what was found, and what was expected."""
        def ordered(items, name):
            return sorted((item for item in items if name in item), key=lambda item: int(item[name]["N"]))

        yield "Scan", ordered(self.read(client, "Scan"), "number"), ordered(self.items.values(), "number")
        for index, partition, sort, values in ((None, "customer", "number", PARTITIONS[:2]), ("by-rank", "customer", "rank", PARTITIONS),
                                               ("by-state", "state", "rank", GROUPS)):
            for value in values:
                found = self.read(client, "Query", **({"IndexName": index} if index else {}), KeyConditionExpression="#p = :p",
                                  ExpressionAttributeNames={"#p": partition}, ExpressionAttributeValues={":p": {"S": value}})
                expected = ordered((item for item in self.items.values() if item.get(partition) == {"S": value}), sort)
                yield f"Query of {value} in {index or 'the table'}", found, expected
        arn = call(client, "DescribeTable", TableName=self.name)["Table"]["TableArn"]
        tags = {tag["Key"]: tag["Value"] for tag in call(client, "ListTagsOfResource", ResourceArn=arn)["Tags"]}
        yield "tags", (tags.get("team"), tags.get("eddy:bucket")), ("shop", self.parent)
        if self.stream:
            yield "stream", by_item(self.read_stream(client)), by_item(self.changes)
