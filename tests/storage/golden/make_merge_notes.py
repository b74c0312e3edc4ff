"""Makes the directories of two nodes with the notes that merges need: a string's horizons, a large delete, a stream's writers and a
blind update. `log.json` has Redis commands and their replies, and `settings.json` the siblings that eddyctl shows.

    EDDY_BIN=FOLDER-OF-ITS-PROGRAMS PYTHONPATH=tests/cluster/support python3 tests/storage/golden/make_merge_notes.py DIRECTORY
"""

import http.client
import json
import os
import sys

import harness
import redis
from make_additions import ctl, kill
from make_cluster import NEVER_MS, SETTINGS, keep

READS = (("HGETALL", "deleted"), ("GET", "counter"), ("GET", "text"), ("PEXPIRETIME", "text"), ("GET", "new text"),
         ("GET", "new counter"), ("XLEN", "stream"), ("XINFO", "GROUPS", "stream"), ("XPENDING", "stream", "group"),
         ("XREADGROUP", "GROUP", "group", "ann", "STREAMS", "stream", ">"))


def delete_large_hash(client: redis.Redis) -> None:
    for first in range(0, 10_000, 500):
        client.hset("deleted", mapping={f"f{number}": "v" * 1000 for number in range(first, first + 500)})
    client.delete("deleted")
    # It waits until the chunks are empty.
    client.hset("deleted", "later", "changes")


def write_notes(client: redis.Redis) -> None:
    client.hset("deleted", "later", "stays")
    client.append("new text", "pears")
    client.incrby("new counter", 7)
    client.set("counter", 10)
    client.incrby("counter", 5)
    client.set("text", "bread")
    client.append("text", " and figs")
    client.pexpireat("text", NEVER_MS)
    additions = client.pipeline(transaction=False)
    for number in range(1, 301):
        additions.xadd("stream", {"n": number}, id=f"{number}-0")
    additions.execute()
    client.xgroup_create("stream", "group", id=0)
    client.xreadgroup("group", "ann", {"stream": ">"})
    client.xack("stream", "group", "1-0", "300-0")
    client.xtrim("stream", maxlen=290, approximate=False)


def update_blindly(n1: harness.Node, n2: harness.Node) -> str:
    """Returns the key, whose only replica is n2."""
    ctl(n1, "bucket", "create", "single", "n=1", "--yes", "--wait")
    key = next(key for key in map(str, range(100))
               if json.loads(ctl(n1, "ring", key, "--bucket", "single", "--json"))["preference_list"] == ["n2"])
    ctl(n1, "put", key, "bread", "--bucket", "single", "--ttl", "25000d")
    kill(n2, n1)
    connection = http.client.HTTPConnection(n1.address, harness.HTTP)
    connection.request("GET", f"/kv/single/{key}", headers={"X-Eddy-For-Update": "true"})
    read = connection.getresponse()
    read.read()
    assert read.headers["X-Eddy-Blind"] == "true", read.headers
    connection.request("PUT", f"/kv/single/{key}", "figs", {"X-Eddy-Context": read.headers["X-Eddy-Context"]})
    assert connection.getresponse().status == 204
    n2.restart()
    ctl(n1, "hints", "wait")
    return key


def main() -> None:
    target = sys.argv[1]
    with harness.Cluster(2, environment=SETTINGS) as cluster:
        n1, n2 = cluster.nodes
        ctl(n1, "bucket", "create", "redis:1", "consistency=eventual", "--yes", "--wait")
        client = redis.Redis(n1.address, harness.RESP, 1, decode_responses=True)
        delete_large_hash(client)
        # A restart moves the megabytes of the write-ahead log into compressed tables.
        for node in cluster.nodes:
            node.stop()
            node.restart()
        shows_siblings = ("get", update_blindly(n1, n2), "--bucket", "single", "--all")
        write_notes(client)
        files = {"log.json": [[words, client.execute_command(*words)] for words in READS],
                 "settings.json": [[shows_siblings, "siblings", json.loads(ctl(n1, *shows_siblings, "--json"))["siblings"]]]}
        n1.stop()
        n2.kill()
        for node in cluster.nodes:
            keep(node, os.path.join(target, node.name))
    for name, entries in files.items():
        with open(os.path.join(target, name), "w", encoding="utf-8") as file:
            file.write(json.dumps(entries) + "\n")


if __name__ == "__main__":
    main()
