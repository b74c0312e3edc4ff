"""Makes the directories of two nodes with blind additions, a confirmed blind increment and a waiting order. `log.json` has commands,
and what they answer there. `orders.json` has the weight that the order gives a member.

    EDDY_BIN=FOLDER-OF-ITS-PROGRAMS PYTHONPATH=tests/cluster/support python3 tests/storage/golden/make_additions.py DIRECTORY
"""

import json
import os
import sys

import harness
import redis
from make_cluster import SETTINGS, keep


def ctl(node, *words):
    ended = node.ctl(*words)
    assert ended.returncode == harness.OK, ended
    return ended.stdout


def kill(node, witness):
    node.kill()
    harness.wait_until(lambda: b"unreachable" in witness.ctl("status").stdout, f"{node.name} to be missed")


def write(n1, n2):
    harness.wait_until(lambda: all(node.counter("now_common_format") >= 20 for node in (n1, n2)), "the common format")
    ctl(n1, "bucket", "create", "zoned", "w_zones=2")
    ctl(n1, "bucket", "create", "redis:1", "n=1", "--yes", "--wait")
    tags = (f"{{{number}}}" for number in range(100))
    tag = next(tag for tag in tags if json.loads(ctl(n1, "ring", tag, "--bucket", "redis:1", "--json"))["preference_list"] == ["n2"])
    client = redis.Redis(n1.address, harness.RESP, 1)
    client.sadd(tag + "set", "bread")
    client.hset(tag + "hash", mapping={f"f{number}": 10 for number in range(300)})
    kill(n2, n1)
    client.sadd(tag + "set", "pears")
    client.hincrby(tag + "hash", "f299", 5)
    client.zadd(tag + "new", {"ann": 1})
    assert n1.counter("blind_additions") == 3
    n2.restart()
    ctl(n1, "hints", "wait")
    assert client.hlen(tag + "hash") == 300
    kill(n2, n1)
    ctl(n1, "cluster", "set-weight", "n1", "200", "--yes")
    n1.stop()
    return [[["SCARD", tag + "set"], 2], [["HGET", tag + "hash", "f299"], "15"], [["ZCARD", tag + "new"], 1]]


def main():
    target = sys.argv[1]
    with harness.Cluster(2, environment=SETTINGS) as cluster:
        replies = write(*cluster.nodes)
        for node in cluster.nodes:
            keep(node, os.path.join(target, node.name))
    for name, entries in ("log.json", replies), ("orders.json", [["n1", 200]]):
        with open(os.path.join(target, name), "w", encoding="utf-8") as file:
            file.write(json.dumps(entries) + "\n")


if __name__ == "__main__":
    main()
