"""boto3 against real nodes. Importing it keeps the SDK away from AWS's endpoints, the user's credentials and the metadata service."""

import atexit
import http.client
import json
import os

import harness

for variable in [name for name in os.environ if name.startswith(("AWS_", "BOTO_"))]:
    del os.environ[variable]
os.environ.update(AWS_EC2_METADATA_DISABLED="true", AWS_CONFIG_FILE=os.devnull, AWS_SHARED_CREDENTIALS_FILE=os.devnull,
                  BOTO_CONFIG=os.devnull)

import boto3  # noqa: E402
from boto3.dynamodb.types import TypeDeserializer, TypeSerializer  # noqa: E402
from botocore.config import Config  # noqa: E402
from botocore.exceptions import ClientError  # noqa: E402

REGION = "us-east-1"
SESSION = boto3.session.Session(region_name=REGION)


def endpoint(node):
    return "http://%s:%d" % (node.address, harness.HTTP)


def client(node, key="madeupkey", secret="madeupsecret", service="dynamodb", **config):
    """With the SDK's defaults, retries included. `config` goes to botocore's Config."""
    made = SESSION.client(service, endpoint_url=endpoint(node), aws_access_key_id=key, aws_secret_access_key=secret,
                          config=Config(proxies={}, **config))
    atexit.register(made.close)
    return made


def streams_client(node, *login):
    return client(node, *login, service="dynamodbstreams")


def typed(plain):
    """{"id": 7} as {"id": {"N": "7"}}."""
    return TypeSerializer().serialize(plain)["M"]


def untyped(item):
    return TypeDeserializer().deserialize({"M": item})


def key_schema(*keys):
    """Of one or two keys such as "id" or "at:N"; the type is S unless it is given."""
    return [{"AttributeName": key.partition(":")[0], "KeyType": role} for key, role in zip(keys, ("HASH", "RANGE"))]


def definitions(*keys):
    return [{"AttributeName": name, "AttributeType": kind or "S"} for name, _, kind in sorted({key.partition(":") for key in keys})]


def index(name, *keys, projection="ALL"):
    """`projection`: ALL, KEYS_ONLY, or a list of the attributes to include."""
    shown = {"ProjectionType": projection}
    if isinstance(projection, list):
        shown = {"ProjectionType": "INCLUDE", "NonKeyAttributes": projection}
    return {"IndexName": name, "KeySchema": key_schema(*keys), "Projection": shown}


def create_table(dynamodb, name, *keys, index_keys=(), **more):
    """`index_keys`: the other attributes that the indexes in `more` use."""
    return dynamodb.create_table(TableName=name, KeySchema=key_schema(*keys), AttributeDefinitions=definitions(*keys, *index_keys),
                                 **({} if "ProvisionedThroughput" in more else {"BillingMode": "PAY_PER_REQUEST"}), **more)


def wait_for_indexes(dynamodb, table):
    def are_built():
        description = dynamodb.describe_table(TableName=table)["Table"]
        indexes = description.get("GlobalSecondaryIndexes", []) + description.get("LocalSecondaryIndexes", [])
        return all(each.get("IndexStatus", "ACTIVE") == "ACTIVE" for each in indexes)

    harness.wait_until(are_built, "the indexes of %s to be built" % table, harness.READY_SECONDS)


def all_items(read, **request):
    """The plain items of all pages of a client's query or scan."""
    items = []
    while True:
        page = read(**request)
        items += map(untyped, page["Items"])
        if "LastEvaluatedKey" not in page:
            return items
        request["ExclusiveStartKey"] = page["LastEvaluatedKey"]


def stream_of(view="NEW_AND_OLD_IMAGES"):
    """Arguments for create_table and update_table."""
    return {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": view}}


class Consumer:
    """Reads all shards of a stream from their beginning. `streams`, the client, may be replaced at any time."""

    def __init__(self, streams, arn):
        self.streams, self.records = streams, []
        shards = streams.describe_stream(StreamArn=arn)["StreamDescription"]["Shards"]
        starts = [streams.get_shard_iterator(StreamArn=arn, ShardId=shard["ShardId"], ShardIteratorType="TRIM_HORIZON") for shard in shards]
        self.iterators = [start["ShardIterator"] for start in starts]

    def poll(self):
        pages = [self.streams.get_records(ShardIterator=iterator) for iterator in self.iterators]
        self.records += [record for page in pages for record in page["Records"]]
        self.iterators = [page["NextShardIterator"] for page in pages if "NextShardIterator" in page]
        return self

    def wait_for(self, count):
        """All records so far, once there are at least so many."""
        harness.wait_until(lambda: len(self.poll().records) >= count, "%d records" % count, harness.READY_SECONDS)
        return self.records

    def wait_for_end(self):
        harness.wait_until(lambda: not self.poll().iterators, "the shards to close", harness.READY_SECONDS)
        return self.records


def error_of(call, **request):
    """The reply to a call that must fail, as boto3 parses it."""
    try:
        reply = call(**request)
    except ClientError as error:
        return error.response
    raise AssertionError("it did not fail: %r" % reply)


def post(address, operation, body, headers=None, port=harness.HTTP):
    """One request without the SDK's checks and retries. Returns the status and the parsed body."""
    connection = http.client.HTTPConnection(address, port, timeout=60)
    try:
        connection.request("POST", "/", body if isinstance(body, bytes) else json.dumps(body),
                           {"X-Amz-Target": "DynamoDB_20120810." + operation, "Content-Type": "application/x-amz-json-1.0",
                            **(headers or {})})
        reply = connection.getresponse()
        return reply.status, json.loads(reply.read())
    finally:
        connection.close()
