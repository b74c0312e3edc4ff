"""Makes the directories of two nodes whose format is higher than their rows need. n2 was killed. n1 has stopped cleanly, and so has
saved the Merkle trees of the colocated database 1. `log.json` has commands, and what they answer there.

    EDDY_BIN=FOLDER-OF-ITS-PROGRAMS PYTHONPATH=tests/cluster/support python3 tests/storage/golden/make_finished_upgrade.py DIRECTORY
"""

import json
import os
import sys

import harness
import redis
from make_cluster import SETTINGS, keep

KEYS = 300
REPLIES = [[["DBSIZE"], KEYS], [["GET", "key-0"], "0"], [["GET", f"key-{KEYS - 1}"], str(KEYS - 1)]]


def main():
    target = sys.argv[1]
    with harness.Cluster(2, environment={**SETTINGS, "EDDY_BOOTSTRAP_DATABASES": "linearizable"}) as cluster:
        n1, n2 = cluster.nodes
        redis.Redis(n1.address, harness.RESP, 1).mset({f"key-{number}": number for number in range(KEYS)})
        for words in (["upgrade", "finish", "--yes"], ["repair", "--all", "--wait"]):
            ended = n1.ctl(*words)
            assert ended.returncode == harness.OK, ended
        n1.stop()
        n2.kill()
        for node in cluster.nodes:
            keep(node, os.path.join(target, node.name))
    with open(os.path.join(target, "log.json"), "w", encoding="utf-8") as file:
        file.write(json.dumps(REPLIES) + "\n")


if __name__ == "__main__":
    main()
