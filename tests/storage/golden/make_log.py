"""Makes the directories of two nodes whose Redis database 1 has a replicated log. Both were killed right after a reply, so the last change
is only in the log's row. `log.json` has commands, and what they answer there.

    EDDY_BIN=FOLDER-OF-ITS-PROGRAMS PYTHONPATH=tests/cluster/support python3 tests/storage/golden/make_log.py DIRECTORY
"""

import json
import os
import signal
import sys

import harness
import redis
from make_cluster import SETTINGS, keep

TAKE_JOB = "redis.call('ZREM', 'many', 'member:7') redis.call('DEL', 'gone') return redis.call('LMOVE', 'wait', 'active', 'LEFT', 'LEFT')"
REPLIES = [[["LRANGE", "wait", 0, -1], ["b", "c"]], [["LRANGE", "active", 0, -1], ["a"]], [["ZCARD", "many"], 299],
           [["ZRANGE", "many", 6, 7], ["member:6", "member:8"]], [["GET", "gone"], None], [["GET", "number"], "5"], [["DBSIZE"], 4]]


def main():
    target = sys.argv[1]
    with harness.Cluster(2, environment={**SETTINGS, "EDDY_BOOTSTRAP_DATABASES": "linearizable"}) as cluster:
        clients = [redis.Redis(node.address, harness.RESP, 1) for node in cluster.nodes]
        for client in clients:
            client.set("gone", 1)
        clients[0].zadd("many", {f"member:{number}": number for number in range(300)})
        clients[1].rpush("wait", "a", "b", "c")
        clients[0].incrby("number", 5)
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
