"""The calls that `./dev bench --scripts` measures: at least one for each command on keys, except RESTORE.

A case is a line of commands, separated by semicolons, and is named after the first. The others undo it or prepare it. In a word,
# stands for a number that grows with each repetition, and MIDDLE for half the number of elements. Words that begin with @ are keys."""

from collections.abc import Iterator

FEW = 10  # the elements of the small operands
STRING_BYTES = 100_000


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


# Cases that remove elements come after those that need them.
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
