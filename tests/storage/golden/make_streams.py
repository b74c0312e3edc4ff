"""Makes the directories of two nodes that were killed right after a write to a table with a stream. The stream then has a batch, and the
last event still waits in its item. They also hold an archive of receipts. `streams.json` has the table and the images of that event.

    EDDY_BIN=FOLDER-OF-ITS-PROGRAMS PYTHONPATH=tests/cluster/support python3 tests/storage/golden/make_streams.py DIRECTORY
"""

import json
import os
import signal
import sys

import dynamodb_support as support
import harness
from make_cluster import SETTINGS, keep

ARCHIVED_BYTES = 10_000  # more than an item keeps in its own receipts


def main():
    target = sys.argv[1]
    with harness.Cluster(2, environment=SETTINGS) as cluster:
        node = cluster.nodes[0]
        dynamodb = support.client(node)
        arn = support.create_table(dynamodb, "orders", "id", **support.stream_of())["TableDescription"]["LatestStreamArn"]
        for letter in "abc":
            dynamodb.put_item(TableName="orders", Item=support.typed({"id": "large", "text": letter * ARCHIVED_BYTES}),
                              ReturnValues="ALL_OLD")
        old, new = (support.typed({"id": "small", "phase": phase}) for phase in ("open", "sent"))
        dynamodb.put_item(TableName="orders", Item=old)
        support.Consumer(support.streams_client(node), arn).wait_for(4)
        node.dynamodb("PutItem", {"TableName": "orders", "Item": new})
        for each in cluster.nodes:
            each.process.send_signal(signal.SIGSTOP)
        for each in cluster.nodes:
            each.kill()
            keep(each, os.path.join(target, each.name))
    with open(os.path.join(target, "streams.json"), "w", encoding="utf-8") as file:
        file.write(json.dumps([["orders", old, new]]) + "\n")


if __name__ == "__main__":
    main()
