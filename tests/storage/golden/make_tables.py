"""Makes the directories of two nodes with a table and an index, as an eddyd of that version leaves them. n1 was stopped in order, and n2
was killed. `tables.json` has requests of DynamoDB's API, and what they answer there.

    EDDY_BIN=FOLDER-OF-ITS-PROGRAMS PYTHONPATH=tests/cluster/support python3 tests/storage/golden/make_tables.py DIRECTORY
"""

import json
import os
import sys

import harness
from make_cluster import SETTINGS, keep

EVERY_TYPE = {"text": {"S": "größer"}, "fraction": {"N": "-0.000123"}, "bytes": {"B": "AP8="}, "yes": {"BOOL": True},
              "none": {"NULL": True}, "texts": {"SS": ["a", "b"]}, "numbers": {"NS": ["1", "20"]}, "blobs": {"BS": ["AA=="]},
              "list": {"L": [{"M": {"inner": {"N": "9" * 38}}}]}}


def key(number):
    return {"customer": {"S": "ann"}, "number": {"N": str(number)}}


def main():
    target = sys.argv[1]
    with harness.Cluster(2, environment=SETTINGS) as cluster:
        n1, n2 = cluster.nodes
        n1.dynamodb("CreateTable", {
            "TableName": "orders", "BillingMode": "PAY_PER_REQUEST",
            "AttributeDefinitions": [{"AttributeName": name, "AttributeType": kind}
                                     for name, kind in (("customer", "S"), ("number", "N"), ("stage", "S"))],
            "KeySchema": [{"AttributeName": "customer", "KeyType": "HASH"}, {"AttributeName": "number", "KeyType": "RANGE"}],
            "GlobalSecondaryIndexes": [{"IndexName": "by-stage", "KeySchema": [{"AttributeName": "stage", "KeyType": "HASH"}],
                                        "Projection": {"ProjectionType": "KEYS_ONLY"}}]})
        for number in range(-2, 4):
            n2.dynamodb("PutItem", {"TableName": "orders", "Item": {**key(number), "stage": {"S": "open"}}})
        n1.dynamodb("PutItem", {"TableName": "orders", "Item": {**key(0), **EVERY_TYPE, "stage": {"S": "sent"}}})
        n1.dynamodb("DeleteItem", {"TableName": "orders", "Key": key(3)})
        requests = [("Query", {"TableName": "orders", "KeyConditionExpression": "customer = :v",
                               "ExpressionAttributeValues": {":v": {"S": "ann"}}}),
                    ("Query", {"TableName": "orders", "IndexName": "by-stage", "KeyConditionExpression": "stage = :v",
                               "ExpressionAttributeValues": {":v": {"S": "open"}}})]
        replies = [[operation, request, n1.dynamodb(operation, request)] for operation, request in requests]
        assert [reply["Count"] for _, _, reply in replies] == [5, 4], replies
        n2.kill()
        assert n1.stop() == harness.STOPPED
        for node in cluster.nodes:
            keep(node, os.path.join(target, node.name))
    with open(os.path.join(target, "tables.json"), "w", encoding="utf-8") as file:
        file.write(json.dumps(replies) + "\n")


if __name__ == "__main__":
    main()
