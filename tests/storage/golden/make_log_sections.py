"""Makes the directories of two nodes that were killed right after a reply. The row of database 1's log then holds its time, a message,
a clearing and the record of a long reply. `log.json` has commands, and what they answer there.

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
REPLIES = [[["LRANGE", "wait", 0, -1], ["b"]], [["LLEN", "many"], 0], [["DBSIZE"], 1]]


def main():
    target = sys.argv[1]
    with harness.Cluster(2, environment={**SETTINGS, "EDDY_BOOTSTRAP_DATABASES": "linearizable"}) as cluster:
        clients = [redis.Redis(node.address, harness.RESP, 1) for node in cluster.nodes]
        clients[0].rpush("many", *range(2000))
        clients[1].rpush("wait", "a" * 17_000, "b")
        clients[1].eval(TAKE_JOB, 0)
        for node in cluster.nodes:
            node.process.send_signal(signal.SIGSTOP)
        for node in cluster.nodes:
            node.kill()
            keep(node, os.path.join(target, node.name))
    with open(os.path.join(target, "log.json"), "w", encoding="utf-8") as file:
        file.write(json.dumps(REPLIES) + "\n")


if __name__ == "__main__":
    main()
