"""What each command on keys costs inside a script, on large values, beside redis-server. One node and one Redis run the same script,
which repeats a call. The figure is the process's CPU time for a repetition, so it holds on a busy machine. It includes a share of
reading the keys and of storing the changes. A command that the installed Redis does not run in scripts has no ratio."""

import argparse
import contextlib
import json
import re
import socket
import subprocess
from collections.abc import Iterator
from typing import Any

from bench_clients import PATIENCE_SECONDS, packed
from bench_console import check_programs, fail, folder_of, list_of, parser_of, positive, say, show, show_json
from bench_servers import REDIS_PORT, RESP_PORT, Eddy, Redis, Servers, settle
from local_cluster import cpu_seconds

SETTINGS = {"EDDY_BOOTSTRAP_DATABASES": "linearizable", "EDDY_LIMITS_DEADLINE_MS": "60000"}
DATABASE = "1"
# A script is made longer until it takes about so long, or has a repetition for one element in ELEMENTS_PER_REPETITION.
SCRIPT_SECONDS = 0.15
ELEMENTS_PER_REPETITION = 10
FEW = 10  # the elements of the small operands
STRING_BYTES = 100_000

# There is a case for each command on keys, except RESTORE. It is a line of commands, separated by semicolons, and is named after the
# first. The others undo it. In a word, # stands for a number that grows with each repetition, and MIDDLE for half the number of
# elements. Words that begin with @ are keys. Cases that remove elements come after those that need them.
CASES = """
GET @string
GETRANGE @string # #
SUBSTR @string # #
STRLEN @string
MGET @string @short
GETEX @string EX 10#0
SETNX @string y
MSETNX @string y
SETRANGE @string # y
APPEND @string y
GETBIT @string #
SETBIT @string # 1
BITCOUNT @string
BITPOS @zeros 1
BITFIELD @string INCRBY u8 # 1
BITFIELD_RO @string GET u8 #
BITOP AND @out @string @string
LCS @short @short LEN
SET @out #
SETEX @out 1000 #
PSETEX @out 1000000 #
GETSET @out #
MSET @out #
GETDEL @out; SET @out #
INCR @number
DECR @number
INCRBY @number 2
DECRBY @number 2
INCRBYFLOAT @number 0.5
DIGEST @string
DELEX @string IFEQ y
DELIFEQ @string y
MSETEX 1 @out # EX 1000

PFCOUNT @hll
PFADD @hll new#
PFADD @sparse new#
PFCOUNT @hll @sparse
PFMERGE @merged @hll @sparse

EXISTS @hash
TYPE @hash
TOUCH @hash
TTL @hash
PTTL @hash
EXPIRETIME @hash
PEXPIRETIME @hash
EXPIRE @hash 100#0
PEXPIRE @hash 100000#0
EXPIREAT @hash 4000000000
PEXPIREAT @hash 4000000000000
PERSIST @hash; EXPIRE @hash 100000
OBJECT ENCODING @hash
MEMORY USAGE @hash
DUMP @set
COPY @set @out REPLACE
RENAME @set @moved; RENAME @moved @set
RENAMENX @set @hash
SORT @list ALPHA LIMIT 0 10
SORT_RO @list ALPHA LIMIT 0 10
DEL @out; SET @out 1
UNLINK @out; SET @out 1

HGET @hash e#
HMGET @hash e# e1
HEXISTS @hash e#
HSTRLEN @hash e#
HLEN @hash
HRANDFIELD @hash
HSCAN @hash 0 COUNT 100
HGETALL @hash
HKEYS @hash
HVALS @hash
HSET @hash e# 1
HMSET @hash e# 2
HSETNX @hash e# 3
HINCRBY @hash e# 1
HINCRBYFLOAT @hash e# 0.5
HEXPIRE @hash 1000 FIELDS 1 e#
HPEXPIRE @hash 1000000 FIELDS 1 e#
HEXPIREAT @hash 4000000000 FIELDS 1 e#
HPEXPIREAT @hash 4000000000000 FIELDS 1 e#
HTTL @hash FIELDS 1 e#
HPTTL @hash FIELDS 1 e#
HEXPIRETIME @hash FIELDS 1 e#
HPEXPIRETIME @hash FIELDS 1 e#
HPERSIST @hash FIELDS 1 e#
HGETEX @hash EX 1000 FIELDS 1 e#
HSETEX @hash EX 1000 FIELDS 1 e# 1
HGETDEL @hash FIELDS 1 e#; HSET @hash e# 1
HDEL @hash e#; HSET @hash e# 1

LLEN @list
LINDEX @list 0
LINDEX @list #
LRANGE @list 0 9
LRANGE @list MIDDLE MIDDLE
LPOS @list e5
LPOS @list eMIDDLE
LINSERT @list AFTER e5 new; LREM @list 1 new
LREM @list 1 absent
LSET @list # new
LPUSH @list new
LPUSHX @list new
RPUSH @list new
RPUSHX @list new
RPOPLPUSH @list @other
LMOVE @list @other LEFT RIGHT
LMOVE @list @list LEFT RIGHT
BRPOPLPUSH @other @list 1
BLMOVE @other @list LEFT RIGHT 1
LPOP @list
RPOP @list
BLPOP @list 1; RPUSH @list new
BRPOP @list 1; LPUSH @list new
LMPOP 1 @list LEFT; RPUSH @list new
BLMPOP 1 1 @list LEFT; RPUSH @list new
LTRIM @list 1 -1

SISMEMBER @set e#
SMISMEMBER @set e# e1
SCARD @set
SRANDMEMBER @set
SSCAN @set 0 COUNT 100
SMEMBERS @set
SINTER @few @set
SINTERCARD 2 @few @set
SINTERSTORE @out @few @set
SDIFF @few @set
SDIFFSTORE @out @few @set
SUNION @few @set
SUNIONSTORE @out @few @set
SADD @set new#
SREM @set e#; SADD @set e#
SMOVE @set @taken e#
SPOP @set

ZSCORE @zset e#
ZMSCORE @zset e# e1
ZCARD @zset
ZRANK @zset e#
ZREVRANK @zset e#
ZCOUNT @zset # +inf
ZRANGE @zset 0 9
ZREVRANGE @zset 0 9
ZRANGEBYSCORE @zset # +inf LIMIT 0 10
ZREVRANGEBYSCORE @zset +inf # LIMIT 0 10
ZRANGEBYLEX @lex [e# + LIMIT 0 10
ZREVRANGEBYLEX @lex [e# - LIMIT 0 10
ZLEXCOUNT @lex [e# +
ZRANGESTORE @out @zset 0 9
ZRANDMEMBER @zset
ZSCAN @zset 0 COUNT 100
ZINTER 2 @zfew @zset
ZINTERCARD 2 @zfew @zset
ZINTERSTORE @out 2 @zfew @zset
ZDIFF 2 @zfew @zset
ZDIFFSTORE @out 2 @zfew @zset
ZUNION 2 @zfew @zset
ZUNIONSTORE @out 2 @zfew @zset
ZREMRANGEBYSCORE @zset # #; ZADD @zset # e#
ZREMRANGEBYLEX @lex [e# [e#
ZREM @zset e#; ZADD @zset # e#
ZINCRBY @zset 1 e#
ZADD @zset # new#
ZREMRANGEBYRANK @zset 0 0
ZPOPMIN @zset
ZPOPMAX @zset
BZPOPMIN @zset 1; ZADD @zset # a#
BZPOPMAX @zset 1; ZADD @zset # b#
ZMPOP 1 @zset MIN; ZADD @zset # c#
BZMPOP 1 1 @zset MIN; ZADD @zset # d#

GEOPOS @geo e#
GEOHASH @geo e#
GEODIST @geo e# e1
GEOSEARCH @geo FROMMEMBER e# BYRADIUS 20 km
GEOSEARCHSTORE @out @geo FROMMEMBER e# BYRADIUS 20 km
GEORADIUS @geo 1 1 20 km
GEORADIUS_RO @geo 1 1 20 km
GEORADIUSBYMEMBER @geo e# 20 km
GEORADIUSBYMEMBER_RO @geo e# 20 km
GEOADD @geo 50 50 new#

XLEN @stream
XRANGE @stream # + COUNT 10
XREVRANGE @stream + - COUNT 10
XREAD COUNT 10 STREAMS @stream #
XINFO STREAM @stream
XPENDING @stream g - + 10
XCLAIM @stream g d 0 #-1
XAUTOCLAIM @stream g c 0 # COUNT 1
XREADGROUP GROUP g c COUNT 1 STREAMS @stream >
XACK @stream g #-1
XGROUP CREATECONSUMER @stream g c
XSETID @stream 1000000#-1
XADD @stream * f #
XDEL @stream #-1
XDELEX @stream IDS 1 #-1
XACKDEL @stream g IDS 1 #-1
XTRIM @stream MINID #
"""


def fills(elements: int) -> Iterator[list[str]]:
    """The commands that create the keys."""
    for first in range(1, elements + 1, 5000):
        numbers = range(first, min(first + 5000, elements + 1))
        names = [f"e{n}" for n in numbers]
        for command, key in (("RPUSH", "@list"), ("SADD", "@set"), ("PFADD", "@hll")):
            yield [command, key, *names]
        yield ["HSET", "@hash", *(word for n in numbers for word in (f"e{n}", str(n)))]
        yield ["ZADD", "@zset", *(word for n in numbers for word in (str(n), f"e{n}"))]
        yield ["ZADD", "@lex", *(word for name in names for word in ("0", name))]
        yield ["GEOADD", "@geo", *(word for n in numbers for word in (str(n % 300 / 10), str(n // 300 % 600 / 10), f"e{n}"))]
    yield ["EVAL", "for i = 1, ARGV[1] do redis.call('XADD', KEYS[1], i .. '-1', 'f', i) end", "1", "@stream", str(elements)]
    yield ["XGROUP", "CREATE", "@stream", "g", "0"]
    yield ["XREADGROUP", "GROUP", "g", "c", "COUNT", str(elements // 2), "STREAMS", "@stream", ">"]
    few = [f"e{elements - n}" for n in range(FEW)]
    yield ["SADD", "@few", *few]
    yield ["ZADD", "@zfew", *(word for name in few for word in ("1", name))]
    yield ["SETBIT", "@zeros", str(8 * STRING_BYTES), "1"]
    yield ["MSET", "@string", "x" * STRING_BYTES, "@short", "x" * 100, "@number", "0"]


class Refused(Exception):
    """An error reply."""


class Client:
    """A connection to the only process of some servers."""

    def __init__(self, servers: Servers, port: int, stack: contextlib.ExitStack) -> None:
        self.servers = servers
        self.connection = stack.enter_context(socket.create_connection((servers.host(1), port), PATIENCE_SECONDS))
        self.replies = stack.enter_context(self.connection.makefile("rb"))
        self.seconds_for(["SELECT", DATABASE])

    def skip_reply(self) -> None:
        line = self.replies.readline()
        if not line:
            fail("a server has closed the connection")
        if line[:1] == b"-":
            raise Refused(line[1:].decode().strip())
        if line[:1] == b"$" and int(line[1:]) >= 0:
            self.replies.read(int(line[1:]) + 2)
        for _ in range(int(line[1:]) if line[:1] == b"*" else 0):
            self.skip_reply()

    def seconds_for(self, words: list[str]) -> float:
        before = cpu_seconds(self.servers.processes)
        self.connection.sendall(packed(words))
        self.skip_reply()
        return cpu_seconds(self.servers.processes) - before


def start_redis(servers: Servers) -> None:
    host = servers.host(1)
    # Protected mode knows only 127.0.0.1 as a loopback address.
    servers.spawn("redis", ["redis-server", "--bind", host, "--port", str(REDIS_PORT), "--protected-mode", "no", "--save", "",
                            "--dir", servers.folder], stdout=subprocess.DEVNULL)
    ping = ["redis-cli", "-h", host, "-p", str(REDIS_PORT), "ping"]
    servers.wait_until(lambda: subprocess.run(ping, capture_output=True).stdout.strip() == b"PONG", "Redis did not answer")


def script_of(case: str, elements: int, first: int, count: int) -> list[str]:
    """The EVAL that runs the case for `count` numbers."""
    keys = sorted(set(re.findall(r"@\w+", case)))
    commands = [command.split() for command in case.replace("MIDDLE", str(elements // 2)).split(";")]
    calls = " ".join("redis.call(%s)" % ", ".join(json.dumps(word).replace("#", '" .. i .. "') for word in words) for words in commands)
    return ["EVAL", f"for i = ARGV[1] + 0, ARGV[2] + 0 do {calls} end", str(len(keys)), *keys, str(first), str(first + count - 1)]


def measure_case(case: str, elements: int, eddy: Client, redis: Client) -> dict[str, Any]:
    """Both servers get the same scripts, so that their keys stay equal. The last and longest script counts."""
    first, count, most = 1, 1, max(elements // ELEMENTS_PER_REPETITION, 1)
    while True:
        script = script_of(case, elements, first, count)
        try:
            seconds = eddy.seconds_for(script)
        except Refused as error:
            fail(f"{case}: {error}")
        try:
            redis_seconds = redis.seconds_for(script)
        except Refused as error:
            if not re.search("Unknown Redis command|not allowed from script", str(error)):
                fail(f"{case}, on Redis: {error}")
            redis_seconds = 0
        if count == most or seconds > SCRIPT_SECONDS / 3:
            return {"case": case, "repetitions": count, "eddy_us": round(1e6 * seconds / count, 2),
                    "redis_us": round(1e6 * redis_seconds / count, 2) or None,
                    "ratio": round(seconds / redis_seconds, 1) if redis_seconds else None}
        first, count = first + count, min(most, int(count * SCRIPT_SECONDS / seconds))


def measure(options: argparse.Namespace, cases: list[str]) -> list[dict[str, Any]]:
    rows = []
    with folder_of(options) as folder, contextlib.ExitStack() as stack:
        node = stack.enter_context(Eddy(options, folder, nodes=1, settings=SETTINGS))
        server = stack.enter_context(Servers(options, folder))
        start_redis(server)
        eddy, redis = Client(node, RESP_PORT, stack), Client(server, REDIS_PORT, stack)
        used = set(re.findall(r"@\w+", " ".join(cases)))
        for words in fills(options.elements):
            if not used.isdisjoint(words):
                eddy.seconds_for(words)
                redis.seconds_for(words)
        settle(node)
        for case in cases:
            rows.append(measure_case(case, options.elements, eddy, redis))
            say(options, "%(case)s: %(eddy_us)s us, ratio %(ratio)s" % rows[-1])
    return rows


def main(arguments: list[str]) -> None:
    cases = list(filter(None, CASES.splitlines()))
    names = sorted({case.split()[0] for case in cases})
    parser = parser_of("./dev bench --scripts", __doc__)
    parser.add_argument("--command", type=list_of(str.upper, names), default=names, help="such as PFADD,LPOS [all]")
    parser.add_argument("--elements", type=positive, help="of each large collection [20000]")
    options = parser.parse_args(arguments)
    options.elements = options.elements or (1000 if options.quick else 20_000)
    check_programs(options, "eddyd")
    if not Redis.is_installed():
        fail("there is no Redis to compare with: apt-get install redis-server")
    rows = measure(options, [case for case in cases if case.split()[0] in options.command])
    if options.json:
        show_json({"rows": rows})
    else:
        rows.sort(key=lambda row: -(row["ratio"] or 0))
        show(["call", "repetitions", "Eddy us", "Redis us", "ratio"], [[str(value or "") for value in row.values()] for row in rows])
