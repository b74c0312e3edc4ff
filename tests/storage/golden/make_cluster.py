"""Makes the directories of n1 and n2 of a small cluster, as an eddyd of that version leaves them: n1 was stopped in order, n2 was
killed, and n3 is away, so that the others keep hints for it. `records.json` says what a client reads there.

    EDDY_BIN=FOLDER-OF-ITS-PROGRAMS PYTHONPATH=tests/cluster/support python3 tests/storage/golden/make_cluster.py DIRECTORY
"""

import json
import os
import shutil
import sys

import harness

# Few, so that the hash trees which a clean stop keeps are small.
SETTINGS = {"EDDY_PARTITIONS": "4", "EDDY_BACKGROUND_REAP_MINUTES": "0"}
KEPT = (".sst", ".log")
NEVER_MS = 4_102_444_800_000  # the year 2100


def put(node, key, *values, bucket="shop", flags=()):
    """Siblings, where there are several values: who writes has seen nothing."""
    for value in values:
        code = node.ctl("put", "--bucket", bucket, "--blind", *flags, "--", key, "-", stdin=value.encode()).returncode
        assert code == harness.OK, (key, code)
    return [{"bucket": bucket, "key": key, "values": sorted(values)}]


def delete(node, key):
    assert node.ctl("del", "--bucket", "shop", "--", key).returncode == harness.OK
    return [{"bucket": "shop", "key": key, "values": []}]


def collect(n1, n2):
    """Collections and a number that two nodes have added to; nothing where that version has none."""
    written = {}

    def run(node, name, key, *words, shows):
        with node.resp() as client:
            client.ask(name, key, *words)
        written[key] = shows

    try:
        run(n1, "HSET", "hash", "apples", "2", "pears", "1", shows=None)
    except harness.RespError:
        return []
    run(n2, "HINCRBY", "hash", "apples", "5", shows={"apples": "7", "pears": "1"})
    run(n1, "SADD", "set", "a", "b", "c", shows=None)
    run(n2, "SREM", "set", "b", shows=["a", "c"])
    # More than lie in one record.
    many = {"field:%d" % number: str(number) for number in range(300)}
    run(n1, "HSET", "many", *(word for pair in many.items() for word in pair), shows=None)
    run(n2, "HDEL", "many", "field:7", shows={field: value for field, value in many.items() if value != "7"})
    run(n1, "ZADD", "zset", "2", "bob", "1.5", "ann", shows=None)
    run(n2, "ZINCRBY", "zset", "1", "ann", shows=[["bob", 2], ["ann", 2.5]])
    run(n1, "RPUSH", "list", "b", "c", "b", shows=None)
    run(n2, "LPUSH", "list", "a", shows=["a", "b", "c", "b"])
    run(n1, "INCRBY", "number", "5", shows=None)
    run(n2, "INCRBY", "number", "-7", shows="-2")
    return [{"bucket": "redis", "key": key, "values": [shows]} for key, shows in written.items()]


def derive(node):
    """Strings with notes, in the versions that write them."""
    with node.resp() as client:
        client.ask("SET", "appended", "a")
        client.ask("APPEND", "appended", "b")
        client.ask("SET", "extended", "still here", "PX", 2000)
        client.ask("PEXPIREAT", "extended", NEVER_MS)
        client.ask("SET", "shortened", "gone")
        client.ask("PEXPIRE", "shortened", 1)
    shown = {"appended": ["ab"], "extended": ["still here"], "shortened": []}
    return [{"bucket": "redis", "key": key, "values": values} for key, values in shown.items()]


def log(node):
    """A stream of more entries than lie in one record, as that version shows it; nothing where it has none."""
    try:
        with node.resp() as client:
            for number in range(1, 151):
                client.ask("XADD", "stream", number, "n", number)
            # More pending entries than lie in one record, too.
            client.ask("XGROUP", "CREATE", "stream", "group", 0)
            client.ask("XREADGROUP", "GROUP", "group", "consumer", "STREAMS", "stream", ">")
    except harness.RespError:
        return []
    shown = json.loads(node.ctl("get", "--all", "--json", "--bucket", "redis", "stream").stdout)
    return [{"bucket": "redis", "key": "stream", "values": [sibling["value"] for sibling in shown["siblings"]]}]


def queue(n1, n2):
    """A list with chunks and a log, in a linearizable bucket; nothing where that version has no such bucket."""
    if n2.ctl("bucket", "create", "redis:5", "consistency=linearizable").returncode != harness.OK:
        return []
    harness.wait_until(lambda: b"redis:5" in n1.ctl("bucket", "list").stdout, "n1 to know the bucket")
    with n1.resp() as client:
        client.ask("SELECT", 5)
        client.ask("RPUSH", "jobs", *range(400))
        client.ask("RPOP", "jobs")
    return [{"bucket": "redis:5", "key": "jobs", "values": [[str(number) for number in range(399)]]}]


def describe(node):
    """Two siblings with metadata; nothing where that version keeps none."""
    if node.ctl("bucket", "create", "pages", "metadata=true").returncode != harness.OK:
        return []
    put(node, "index", "<p>hello</p>", bucket="pages", flags=("--content-type", "text/html", "--meta", "owner=Jürgen"))
    put(node, "index", "hello", bucket="pages", flags=("--meta", "draft=yes"))
    return [{"bucket": "pages", "key": "index", "values": ["<p>hello</p>", "hello"],
             "metadata": {"<p>hello</p>": ["text/html", {"owner": "Jürgen"}], "hello": [None, {"draft": "yes"}]}}]


def write(cluster):
    """All kinds of records, over several lives of the nodes, so that they lie in several files."""
    n1, n2, n3 = cluster.nodes
    records = put(n1, "one", "a value")
    records += put(n2, "cart", "apples", "pears", "plums")
    records += put(n1, "empty", "") + put(n2, "grüße an alle", "größer")
    # The members have decided something, where that version can.
    if n1.ctl("bucket", "create", "decided", "conflict=lww").returncode == harness.OK:
        put(n1, "one of two", "earlier", "later", bucket="decided")
        records.append({"bucket": "decided", "key": "one of two", "values": ["later"]})
    # One order of changes, likewise.
    if n2.ctl("bucket", "create", "exact", "consistency=linearizable").returncode == harness.OK:
        harness.wait_until(lambda: "linearizable" in n1.ctl("bucket", "list").stdout.decode(), "n1 to know the bucket")
        put(n1, "voted", "before", bucket="exact")
        assert n2.ctl("put", "--bucket", "exact", "voted", "after").returncode == harness.OK
        records.append({"bucket": "exact", "key": "voted", "values": ["after"]})
        # Several keys at one moment, likewise.
        if n1.ctl("txn", "--bucket", "exact", "--put", "pays=1", "--put", "paid=2").returncode == harness.OK:
            records += [{"bucket": "exact", "key": key, "values": [value]} for key, value in (("pays", "1"), ("paid", "2"))]
    # A bucket with keys has got another number of replicas, likewise.
    moved = put(n1, "moved", "a value", bucket="pairs")
    if n2.ctl("bucket", "create", "pairs", "n=2", "--yes", "--wait").returncode == harness.OK:
        records += moved
    # Undo pages, likewise. A restart begins a new tick, so the later change is saved.
    keeps_history = n1.ctl("bucket", "create", "undone", "conflict=lww", "point_in_time=true").returncode == harness.OK
    if keeps_history:
        put(n1, "changed", "before", bucket="undone")
    records += put(n1, "large", "0123456789abcdef" * 5000)
    put(n1, "gone", "soon")
    n1.stop()
    n1.restart()
    records += delete(n2, "gone")
    records += put(n1, "later", "tomorrow", flags=("--ttl", "20000d"))
    put(n1, "expired", "at once", flags=("--ttl", "1ms"))
    records.append({"bucket": "shop", "key": "expired", "values": []})
    with n1.resp() as client:
        client.ask("SET", "user:7", "Ada")
        client.ask("SET", "user:7", "Grace", "PXAT", NEVER_MS)
        records.append({"bucket": "redis", "key": "user:7", "values": ["Grace"]})
        try:
            client.ask("SET", "", "the empty key")
            records.append({"bucket": "redis", "key": "", "values": ["the empty key"]})
        except harness.RespError:
            pass  # 0.1 has none
    records += collect(n1, n2) + derive(n1) + log(n1) + queue(n1, n2) + describe(n1)
    for number in range(100):
        records += put(n1 if number % 2 else n2, "item:%d" % number, "value of %d" % number)
    assert n1.ctl("repair", "--all", "--wait").returncode == harness.OK
    n2.kill()
    n2.restart()
    n3.kill()
    harness.wait_until(lambda: b"unreachable" in n1.ctl("status").stdout and b"unreachable" in n2.ctl("status").stdout,
                       "n3 to be missed")
    if keeps_history:
        records += put(n1, "changed", "after", bucket="undone")
    records += put(n1, "for n3", "kept until it is back") + put(n2, "for n3, too", "likewise")
    n2.kill()
    assert n1.stop() == harness.STOPPED
    return records


def keep(node, target):
    """What a start needs; the rest is RocksDB's notes."""
    os.makedirs(target)
    for name in sorted(os.listdir(node.directory)):
        if name == "CURRENT" or name.startswith("MANIFEST") or name.endswith(KEPT):
            shutil.copyfile(os.path.join(node.directory, name), os.path.join(target, name))


def main():
    target = sys.argv[1]
    with harness.Cluster(3, start=False) as cluster:
        for node in cluster.nodes:
            node.environment = SETTINGS
        cluster.start()
        records = write(cluster)
        for node in cluster.nodes[:2]:
            keep(node, os.path.join(target, node.name))
    with open(os.path.join(target, "records.json"), "w", encoding="utf-8") as file:
        json.dump(records, file, indent=1, ensure_ascii=False)
        file.write("\n")


if __name__ == "__main__":
    main()
