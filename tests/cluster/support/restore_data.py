"""The data of restore_test.py, and what makes the backups in golden/:

    EDDY_BIN=DIR python3 restore_data.py golden/COMMIT.tar.xz [--strings]

DIR has the programs of that released commit. --strings is for one that has no other types, users or functions."""

import os
import sys
import tarfile
import tempfile

import harness

FOREVER_MS = 4102444800000  # 2100
LARGE = 300  # elements; more than fit in one record
ADMIN = ("admin", "sesame-open")
LIBRARY = "#!lua name=shop\nredis.register_function('one', function() return 1 end)"
# In the configuration, where every version reads them.
CONFIGURED = {"EDDY_BUCKET_sessions_CONFLICT": "lww", "EDDY_BUCKET_sessions_R": "1"}


def done(ended):
    assert ended.returncode == harness.OK, ended
    return ended.stdout.decode()


def fill_strings(node):
    for value in ("apples", "pears"):
        done(node.ctl("put", "cart", value, "--bucket", "shop", "--blind"))
        done(node.ctl("put", "ann", value, "--bucket", "sessions", "--blind"))
    with node.resp() as redis:
        redis.ask("SET", "text", "two apples")
        redis.ask("SET", "until 2100", "then gone", "PXAT", FOREVER_MS)
        redis.ask("SET", "deleted", "gone")
        redis.ask("DEL", "deleted")


def fill_collections(redis, size, suffix):
    numbers = range(size)
    redis.ask("HSET", "hash" + suffix, *(word for i in numbers for word in ("f%d" % i, i)))
    redis.ask("HINCRBY", "hash" + suffix, "f%d" % (size - 1), 1000)
    redis.ask("PEXPIREAT", "hash" + suffix, FOREVER_MS)
    redis.ask("ZADD", "zset" + suffix, *(word for i in numbers for word in (-i, "m%d" % i)))
    # One command with so few bytes would put them all into the key's own record.
    for half in (numbers[:size // 2], numbers[size // 2:]):
        redis.ask("SADD", "set" + suffix, *half)
        redis.ask("RPUSH", "list" + suffix, *half)
    for i in numbers:
        redis.send("XADD", "stream" + suffix, "%d-1" % (i + 1), "number", i)
    for _ in numbers:
        redis.receive()
    redis.ask("XGROUP", "CREATE", "stream" + suffix, "packers", 0)
    redis.ask("XREADGROUP", "GROUP", "packers", "ann", "COUNT", 2, "STREAMS", "stream" + suffix, ">")


def collection_keys(suffix):
    return [name + suffix for name in ("hash", "set", "zset", "list", "stream")]


def read_collections(redis, suffix):
    fields = redis.ask("HGETALL", "hash" + suffix)
    return {"hash": dict(zip(fields[::2], fields[1::2])),
            "expiry": redis.ask("PEXPIRETIME", "hash" + suffix),
            "set": sorted(map(int, redis.ask("SMEMBERS", "set" + suffix))),
            "zset": redis.ask("ZRANGE", "zset" + suffix, 0, -1),
            "list": list(map(int, redis.ask("LRANGE", "list" + suffix, 0, -1))),
            "stream": [entry[0] for entry in redis.ask("XRANGE", "stream" + suffix, "-", "+")],
            "pending": redis.ask("XPENDING", "stream" + suffix, "packers")[:3]}


def expected_collections(size):
    numbers = range(size)
    return {"hash": {b"f%d" % i: b"%d" % (i + 1000 * (i == size - 1)) for i in numbers},
            "expiry": FOREVER_MS,
            "set": list(numbers),
            "zset": [b"m%d" % i for i in reversed(numbers)],
            "list": list(numbers),
            "stream": [b"%d-1" % (i + 1) for i in numbers],
            "pending": [2, b"1-1", b"2-1"]}


def fill_all(node):
    """Ends with the user `default` turned off."""
    fill_strings(node)
    done(node.ctl("bucket", "create", "redis:5", "consistency=linearizable"))
    done(node.ctl("bucket", "create", "archive"))
    done(node.ctl("put", "old", "kept", "--bucket", "archive"))
    done(node.ctl("bucket", "set", "archive", "closed=true"))
    with node.resp() as redis:
        fill_collections(redis, 3, ":small")
        fill_collections(redis, LARGE, ":large")
        redis.ask("FUNCTION", "LOAD", LIBRARY)
        redis.ask("CONFIG", "SET", "notify-keyspace-events", "Ex")
    # Keys of one Redis database share a slot; these are anywhere, so they take distributed transactions.
    done(node.ctl("bucket", "create", "bank", "consistency=linearizable"))
    for i in range(5):
        done(node.ctl("txn", "--bucket", "bank", "--put", "ann=%d" % (100 - i), "--put", "bob=%d" % i))
    with node.resp() as redis:
        redis.ask("SELECT", 5)
        fill_collections(redis, 3, ":exact")
    done(node.ctl("user", "set", ADMIN[0], "on", "allkeys", "allcommands", ">" + ADMIN[1]))
    done(node.ctl("user", "set", "default", "off"))


def as_admin(node, *words):
    return node.ctl(*words, "--user", ADMIN[0], "--password-file", "/dev/stdin", stdin=ADMIN[1].encode())


def configured_cluster(nodes):
    cluster = harness.Cluster(nodes, start=False)
    for node in cluster.nodes:
        node.environment = CONFIGURED
    return cluster


def make_golden(path, strings_only):
    with configured_cluster(1) as cluster, tempfile.TemporaryDirectory() as folder:
        cluster.start()
        node = cluster.nodes[0]
        (fill_strings if strings_only else fill_all)(node)
        done(node.ctl("backup", "create", folder) if strings_only else as_admin(node, "backup", "create", folder))
        with tarfile.open(path, "w:xz") as archive:
            for name in os.listdir(folder):
                archive.add(os.path.join(folder, name), name)


if __name__ == "__main__":
    make_golden(sys.argv[1], "--strings" in sys.argv[2:])
