"""Makes the directories of two nodes that were killed right after a reply. The row of database 1's log then holds its time, a message,
a clearing and the record of a long reply. They also hold chunks of consumers, an item with receipts, and the settings for leaders and
for the placement of tables. `log.json`, `tables.json` and `settings.json` have requests, and what they answer there.

    EDDY_BIN=FOLDER-OF-ITS-PROGRAMS PYTHONPATH=tests/cluster/support python3 tests/storage/golden/make_log_sections.py DIRECTORY
"""

import json
import os
import signal
import sys

import harness
import redis
from make_cluster import SETTINGS, keep

TAKE_JOB = "redis.call('UNLINK', 'many') redis.call('PUBLISH', 'jobs', 'taken') return redis.call('LPOP', 'wait')"
CONSUMERS = 200  # more than a stream's own record keeps
REPLIES = [[["LRANGE", "wait", 0, -1], ["b"]], [["LLEN", "many"], 0], [["DBSIZE"], 2],
           [["EVAL", "return #redis.call('XINFO', 'CONSUMERS', 'jobs', 'workers')", 0], CONSUMERS],
           [["XGROUP", "CREATECONSUMER", "jobs", "workers", "worker-0"], 0],
           [["EVAL", "return redis.call('XPENDING', 'jobs', 'workers')", 0], [1, "1-1", "1-1", [["worker-0", "1"]]]]]


def write_settings(node):
    """Returns commands of eddyctl, each with a field of its JSON and the field's value."""
    for words in (["leader", "move", "redis:1", "n2"], ["bucket", "set", "~tables", "n=2", "--yes"]):
        ended = node.ctl(*words)
        assert ended.returncode == harness.OK, ended
    return [[["leader", "list"], "moved", {"redis:1": "n2"}],
            [["bucket", "set", "~tables", "n=2", "--plan"], "buckets", []]]  # nothing is left to change


def write_consumers(client):
    client.xadd("jobs", {"job": "first"}, "1-1")
    client.xgroup_create("jobs", "workers", "0")
    for number in range(CONSUMERS):
        client.xreadgroup("workers", f"worker-{number}", {"jobs": ">"})


def write_receipts(node):
    """Returns requests with their replies. Receipts expire, so these only read and rewrite the item that has them."""
    node.dynamodb("CreateTable", {"TableName": "counters", "BillingMode": "PAY_PER_REQUEST",
                                  "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
                                  "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}]})
    key = {"TableName": "counters", "Key": {"id": {"S": "page"}}}

    def add(number):
        return {**key, "UpdateExpression": "ADD hits :n", "ExpressionAttributeValues": {":n": {"N": number}}, "ReturnValues": "ALL_NEW"}

    for invocation in ("first", "second"):
        node.dynamodb("UpdateItem", add("1"), {"amz-sdk-invocation-id": invocation, "amz-sdk-request": "attempt=1"})
    item = {"id": {"S": "page"}, "hits": {"N": "2"}}
    return [["GetItem", {**key, "ConsistentRead": True}, {"Item": item}], ["UpdateItem", add("0"), {"Attributes": item}]]


def main():
    target = sys.argv[1]
    with harness.Cluster(2, environment={**SETTINGS, "EDDY_BOOTSTRAP_DATABASES": "linearizable"}) as cluster:
        clients = [redis.Redis(node.address, harness.RESP, 1) for node in cluster.nodes]
        settings = write_settings(cluster.nodes[0])
        write_consumers(clients[0])
        tables = write_receipts(cluster.nodes[0])
        clients[0].rpush("many", *range(2000))
        clients[1].rpush("wait", "a" * 17_000, "b")
        clients[1].eval(TAKE_JOB, 0)
        for node in cluster.nodes:
            node.process.send_signal(signal.SIGSTOP)
        for node in cluster.nodes:
            node.kill()
            keep(node, os.path.join(target, node.name))
    for name, replies in (("log.json", REPLIES), ("tables.json", tables), ("settings.json", settings)):
        with open(os.path.join(target, name), "w", encoding="utf-8") as file:
            file.write(json.dumps(replies) + "\n")


if __name__ == "__main__":
    main()
