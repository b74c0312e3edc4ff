"""Keys of every type and encoding that a Redis server has.

    EDDY_BIN=build/release/bin python3 redis_data.py PROGRAM FILE

starts the server PROGRAM, fills it, and copies its RDB file to FILE. So each of tests/tools/rdb/data/ was made, by a server of the
version that it is named after."""

import os
import shutil
import sys

import harness
import redis_servers

FOREVER_MS = 4102444800000  # 2100

# So that few elements are a large collection.
SMALL = {"hash-max-ziplist-entries": 8, "zset-max-ziplist-entries": 8, "set-max-intset-entries": 8, "list-max-ziplist-size": 4}


def commands():
    """All keys, by commands that every server from Redis 5 on has."""
    yield from (("SELECT", 0), ("SET", "text", "two apples"), ("SET", "bytes", b"\x00\xff\r\n"), ("SET", "empty", ""))
    yield from (("SET", "n%d" % number, number) for number in (7, -300, 70000, -5000000000))
    yield from (("SET", "repeats", "apples and pears, " * 50), ("SET", "12345", "by number"))
    yield ("SET", "until 2100", "then gone", "PX", 10**15)
    yield ("PEXPIREAT", "until 2100", FOREVER_MS)
    yield ("RPUSH", "list", "b", 7, -8000, "a", "b", 10**12, "")
    yield ("RPUSH", "list:long", *("element %d" % i for i in range(20)), "x" * 9000, *range(20))
    yield ("SADD", "set", "pear", "apple", 12)
    yield ("SADD", "set:long", *("member %d" % i for i in range(20)))
    yield from (("SADD", "set:%d" % bits, 1, -(1 << (bits - 2)), 1 << (bits - 2)) for bits in (16, 32, 64))
    yield ("ZADD", "zset", 5, "ann", "-inf", "bob", 0.1, "cleo", "inf", "dan", 1e300, "eve")
    yield ("ZADD", "zset:long", *(word for i in range(20) for word in (i / 7, "member %d" % i)))
    yield ("HSET", "hash", "apples", 2, "pears", "x" * 60, "", "none")
    yield ("HSET", "hash:long", *(word for i in range(20) for word in ("field %d" % i, i * i)))
    yield ("PFADD", "visitors:few", *range(30))
    for first in range(0, 20000, 1000):
        yield ("PFADD", "visitors:many", *range(first, first + 1000))
    yield from (("XADD", "stream", "%d-%d" % (1000 + i // 3, i % 3 + 1), "sort", "pear", "count", i) for i in range(8))
    yield from (("XADD", "stream", "2000-0", "other", "fields"), ("XDEL", "stream", "1001-1"))
    yield from (("XGROUP", "CREATE", "stream", "packers", 0), ("XGROUP", "CREATE", "stream", "idle", "1001-2"))
    yield ("XREADGROUP", "GROUP", "packers", "ann", "COUNT", 3, "STREAMS", "stream", ">")
    yield ("XREADGROUP", "GROUP", "packers", "bob", "COUNT", 2, "STREAMS", "stream", ">")
    yield ("XACK", "stream", "packers", "1000-2")
    yield from (("XADD", "stream:empty", "5-5", "a", "b"), ("XDEL", "stream:empty", "5-5"))
    # Servers differ in how they encode a listpack entry of this size.
    yield from (("RPUSH", "list:16378", "x" * 16378, "after"), ("XADD", "stream:16378", "1-0", "body", "x" * 16378))
    yield from (("SELECT", 3), ("SET", "text", "in database 3"), ("SELECT", 0))


def fill(redis):
    """By anything with ask(*words)."""
    for name, value in SMALL.items():
        redis.ask("CONFIG", "SET", name, value)
    for command in commands():
        redis.ask(*command)


def add_what_is_new(redis):
    """What not every version has: functions, and fields that expire."""
    try:
        redis.ask("FUNCTION", "LOAD", "#!lua name=mylib\nredis.register_function('f', function() return 1 end)")
        redis.ask("HPEXPIREAT", "none", FOREVER_MS, "FIELDS", 1, "f1")
        for key, size in (("hash:expiring", 3), ("hash:expiring:long", 12)):
            redis.ask("HSET", key, *(word for i in range(size) for word in ("f%d" % i, i)))
            redis.ask("HPEXPIREAT", key, FOREVER_MS, "FIELDS", 1, "f1")
    except harness.RespError as error:
        print(error)


def add_what_redis_8_8_has(redis):
    """Types that Eddy lacks, and a pending entry that has no consumer."""
    try:
        redis.ask("ARSET", "array", 0, "short", 7, 3.5, "a text that is too long to be stored inline")
    except harness.RespError:
        return
    redis.ask("ARINSERT", "array", "inserted")
    redis.ask("ARSET", "array", 10**6, "far away")
    redis.ask("VADD", "vectors", "VALUES", 2, 0.5, 1, "point")
    for number in (1, 2):
        redis.ask("XADD", "stream:released", "%d-0" % number, "n", number)
    redis.ask("XGROUP", "CREATE", "stream:released", "packers", 0)
    redis.ask("XREADGROUP", "GROUP", "packers", "ann", "STREAMS", "stream:released", ">")
    redis.ask("XNACK", "stream:released", "packers", "FAIL", "IDS", 1, "1-0")


if __name__ == "__main__":
    with redis_servers.Server(sys.argv[1]) as filled:
        fill(filled)
        add_what_is_new(filled)
        add_what_redis_8_8_has(filled)
        filled.ask("SAVE")
        shutil.copyfile(os.path.join(filled.folder, "dump.rdb"), sys.argv[2])
