"""Makes the directories of two killed nodes with a hash in three parts: its whole record in one table file, a patch in another, and a patch
in the write-ahead log. `patches.json` has commands, and what they answer there.

    EDDY_BIN=FOLDER-OF-ITS-PROGRAMS PYTHONPATH=tests/cluster/support python3 tests/storage/golden/make_patches.py DIRECTORY
"""

import json
import os
import sys

import harness
import redis
from make_cluster import SETTINGS, keep

REPLIES = [[["HLEN", "hash"], 100], [["HMGET", "hash", "field:1", "field:2", "field:3", "new"], ["in a table", None, "3", "in the log"]]]


def main():
    target = sys.argv[1]
    with harness.Cluster(2, environment=SETTINGS) as cluster:
        client = redis.Redis(cluster.nodes[0].address, harness.RESP, 1)
        client.hset("hash", mapping={f"field:{number}": number for number in range(100)})
        assert cluster.nodes[0].ctl("compact").returncode == harness.OK
        client.hset("hash", "field:1", "in a table")
        assert cluster.nodes[0].ctl("compact").returncode == harness.OK
        client.hdel("hash", "field:2")
        client.hset("hash", "new", "in the log")
        for node in cluster.nodes:
            node.kill()
            keep(node, os.path.join(target, node.name))
    with open(os.path.join(target, "patches.json"), "w", encoding="utf-8") as file:
        file.write(json.dumps(REPLIES) + "\n")


if __name__ == "__main__":
    main()
