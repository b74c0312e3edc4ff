"""A model of each data type: the commands that create a key, and the replies that Redis gives for it from then on.

No expectation comes from Eddy, except for the fencing token of a lock. data_set_test.py checks the models against redis-server.
"""

import time
from collections import namedtuple

# Enough elements for a collection to be stored in chunks, and for a list or a stream to have several.
SMALL, CHUNKED = 5, 300
# More than the 512 chunks of the first level hold, at 128 elements each.
TWO_CHUNK_LEVELS = 70_000
YEAR_2100_MS = 4102444800000
BINARY = b"\x00\xff\r\n\x80"

# A command and its expected reply. `shape` drops the parts of the reply that are not determined, such as the order of a set.
Step = namedtuple("Step", "command expected shape", defaults=(lambda reply: reply,))


def now_ms():
    return time.time_ns() // 1_000_000


def text(number):
    return str(number).encode()


def as_map(reply):
    return dict(zip(reply[::2], reply[1::2]))


def flat(pairs):
    return [word for pair in pairs for word in pair]


def names(size):
    """Names of elements, one of them binary."""
    return [b"e%d" % number for number in range(size - 1)] + [BINARY]


def in_batches(command, words):
    return [(*command, *words[first:first + 10_000]) for first in range(0, len(words), 10_000)]


class Value:
    """One key. A subclass models one type."""

    type = None  # as TYPE reports it; None if the key must not exist
    sizes = (SMALL,)  # the data set has a key of each size
    needs_linearizable = False
    in_redis_7_0 = True

    def __init__(self, bucket, key, size=SMALL):
        self.bucket, self.key, self.size = bucket, key, size
        self.expires_at_ms = None  # set with PEXPIREAT
        self.ttl_ms = None  # without expires_at_ms: the key expires this long after one of its writes
        self.persisted = False  # exempted from the bucket's TTL with PERSIST
        self.created_ms = now_ms()
        self.changes = 0

    def create(self):
        """Initialises the model, and returns the commands that write it."""
        raise NotImplementedError

    def reads(self):
        """Steps that read all of the value."""
        raise NotImplementedError

    def change(self):
        """Changes the model, and returns the steps that make the same change. A collection gains an element and loses an old one."""
        raise NotImplementedError

    def shown(self):
        """What HTTP and eddyctl show: a list with an item for each sibling. None where that is in an internal format."""
        return None

    def fresh_name(self):
        self.changes += 1
        return b"new%d" % self.changes

    def expiry_window(self):
        """The earliest and the latest correct time of expiry, or None if the key must not expire."""
        if self.expires_at_ms:
            return self.expires_at_ms, self.expires_at_ms
        return (self.created_ms + self.ttl_ms, now_ms() + self.ttl_ms) if self.ttl_ms else None

    def __repr__(self):
        return f"{self.bucket}/{self.key.decode(errors='backslashreplace')}"


class String(Value):
    type = "string"
    sizes = (0, SMALL, 20_000)

    def create(self):
        self.bytes = (BINARY * self.size)[:self.size]
        return [("SET", self.key, self.bytes)]

    def reads(self):
        return [Step(("GET", self.key), self.bytes)]

    def change(self):
        more = self.fresh_name()
        self.bytes += more
        return [Step(("APPEND", self.key, more), len(self.bytes))]

    def shown(self):
        return [self.bytes]


class StringOverHash(String):
    """The chunks of the replaced hash must stay deleted."""

    sizes = (SMALL,)

    def create(self):
        return Hash(self.bucket, self.key, CHUNKED).create() + super().create()


class Bitmap(String):
    sizes = (SMALL,)

    def create(self):
        self.bytes = b"\x80\x00\x01"
        return [("SETBIT", self.key, 0, 1), ("SETBIT", self.key, 23, 1)]

    def change(self):
        self.bytes += b"\x01"
        return [Step(("SETBIT", self.key, 8 * len(self.bytes) - 1, 1), 0)]


class Counter(String):
    sizes = (SMALL,)

    def create(self):
        self.bytes = b"1039"
        return [("SET", self.key, 1000), ("INCRBY", self.key, 42), ("DECRBY", self.key, 3)]

    def change(self):
        self.bytes = text(int(self.bytes) + 7)
        return [Step(("INCRBY", self.key, 7), int(self.bytes))]


class FloatCounter(String):
    sizes = (SMALL,)

    def create(self):
        self.bytes = b"1.25"
        return [("INCRBYFLOAT", self.key, 1.5), ("INCRBYFLOAT", self.key, -0.25)]

    def change(self):
        self.bytes = text(float(self.bytes) + 0.5)
        return [Step(("INCRBYFLOAT", self.key, 0.5), self.bytes)]


class Lock(Value):
    """A lock that is held. Its next holder must get a greater fencing token."""

    type = "string"
    needs_linearizable = True
    in_redis_7_0 = False
    TTL_MS = 86_400_000

    def create(self):
        self.token = 0
        self.ttl_ms = self.TTL_MS
        return [Step(("EDDY.LOCK", self.key, self.TTL_MS), "a greater token", self.acquired)]

    def acquired(self, token):
        if not isinstance(token, int) or token <= self.token:
            return f"{token} after {self.token}"
        self.token = token
        return "a greater token"

    def reads(self):
        return [Step(("GET", self.key), text(self.token))]

    def change(self):
        lock = ("EDDY.LOCK", self.key, self.TTL_MS)
        steps = [Step(lock, None), Step(("DELIFEQ", self.key, self.token), 1), Step(lock, "a greater token", self.acquired)]
        return steps + ([Step(("PEXPIREAT", self.key, self.expires_at_ms), 1)] if self.expires_at_ms else [])

    def shown(self):
        return [text(self.token)]


class Hash(Value):
    type = "hash"
    sizes = (SMALL, CHUNKED)

    def create(self):
        self.fields = {name: b"value of " + name for name in names(self.size)}
        commands = in_batches(("HSET", self.key), flat(self.fields.items()))
        del self.fields[b"e1"]
        self.fields[b"count"] = b"5"
        return commands + [("HDEL", self.key, "e1"), ("HINCRBY", self.key, "count", 5)]

    def reads(self):
        return [Step(("HGETALL", self.key), self.fields, as_map), Step(("HLEN", self.key), len(self.fields)),
                Step(("HMGET", self.key, BINARY, "e1"), [self.fields[BINARY], None])]

    def change(self):
        old = [name for name in self.fields if name not in (BINARY, b"count")][-1 if self.changes % 2 else 0]
        new = self.fresh_name()
        del self.fields[old]
        self.fields[new] = b"added"
        self.fields[b"count"] = text(int(self.fields[b"count"]) + 1)
        return [Step(("HSET", self.key, new, "added"), 1), Step(("HDEL", self.key, old), 1),
                Step(("HINCRBY", self.key, "count", 1), int(self.fields[b"count"]))]

    def shown(self):
        return [self.fields]


class HashWithFieldExpiry(Hash):
    """One field expires in the future, and another has expired."""

    in_redis_7_0 = False

    def create(self):
        return super().create() + [("HPEXPIREAT", self.key, YEAR_2100_MS - 1000, "FIELDS", 1, BINARY),
                                   ("HSET", self.key, "expired", 1), ("HPEXPIRE", self.key, 1, "FIELDS", 1, "expired")]

    def reads(self):
        return super().reads() + [Step(("HPEXPIRETIME", self.key, "FIELDS", 3, BINARY, "count", "expired"), [YEAR_2100_MS - 1000, -1, -2])]


class Set(Value):
    type = "set"
    sizes = (SMALL, CHUNKED)

    def create(self):
        self.members = [name for name in names(self.size) if name != b"e1"]
        return in_batches(("SADD", self.key), names(self.size)) + [("SREM", self.key, "e1")]

    def reads(self):
        return [Step(("SMEMBERS", self.key), sorted(self.members), sorted), Step(("SCARD", self.key), len(self.members)),
                Step(("SMISMEMBER", self.key, BINARY, "e1"), [1, 0])]

    def change(self):
        old = [name for name in self.members if name != BINARY][-1 if self.changes % 2 else 0]
        self.members.remove(old)
        self.members.append(self.fresh_name())
        return [Step(("SADD", self.key, self.members[-1]), 1), Step(("SREM", self.key, old), 1)]

    def shown(self):
        return [sorted(self.members)]


class RecreatedSet(Set):
    """The members of the deleted set must stay deleted."""

    sizes = (SMALL,)

    def create(self):
        return [("SADD", self.key, *range(CHUNKED)), ("DEL", self.key)] + super().create()


class SortedSet(Value):
    type = "zset"
    sizes = (SMALL, CHUNKED)

    def create(self):
        self.scores = {name: number * 37 % 101 / 4 for number, name in enumerate(names(self.size))}
        self.scores[BINARY] = float("inf")
        commands = in_batches(("ZADD", self.key), flat((score, name) for name, score in self.scores.items()))
        del self.scores[b"e1"]
        self.scores[b"rising"] = 2.5
        return commands + [("ZREM", self.key, "e1"), ("ZINCRBY", self.key, 2.5, "rising")]

    def ranked(self):
        return sorted(self.scores.items(), key=lambda member: member[::-1])

    def reads(self):
        return [Step(("ZRANGE", self.key, 0, -1, "WITHSCORES"), self.ranked(), self.scored), Step(("ZCARD", self.key), len(self.scores)),
                Step(("ZRANK", self.key, BINARY), len(self.scores) - 1)]

    @staticmethod
    def scored(reply):
        return [(name, float(score)) for name, score in zip(reply[::2], reply[1::2])]

    def change(self):
        old = [name for name in self.scores if name not in (BINARY, b"rising")][-1 if self.changes % 2 else 0]
        new = self.fresh_name()
        del self.scores[old]
        self.scores[new] = -0.5 * self.changes
        self.scores[b"rising"] += 1
        return [Step(("ZADD", self.key, self.scores[new], new), 1), Step(("ZREM", self.key, old), 1),
                Step(("ZINCRBY", self.key, 1, "rising"), self.scores[b"rising"], float)]

    def shown(self):
        return [self.ranked()]


class GeoIndex(SortedSet):
    def create(self):
        self.scores = {}
        return [("GEOADD", self.key, *flat(self.place(name) for name in names(self.size)))]

    def place(self, name):
        """Adds the member to the model, and returns its arguments for GEOADD. The score interleaves 26 bits of each coordinate."""
        number = len(self.scores) + self.changes
        longitude, latitude = 13 + number % 20 / 8, 38 + number // 20 / 8
        x, y = int((longitude + 180) / 360 * 2**26), int((latitude + 85.05112878) / (2 * 85.05112878) * 2**26)
        self.scores[name] = float(sum((x >> bit & 1) << 2 * bit + 1 | (y >> bit & 1) << 2 * bit for bit in range(26)))
        return longitude, latitude, name

    def reads(self):
        return [Step(("ZRANGE", self.key, 0, -1, "WITHSCORES"), self.ranked(), self.scored),
                Step(("GEOSEARCH", self.key, "FROMLONLAT", 13, 38, "BYRADIUS", 1000, "km"), sorted(self.scores), sorted)]

    def change(self):
        old = next(iter(self.scores))
        del self.scores[old]
        return [Step(("GEOADD", self.key, *self.place(self.fresh_name())), 1), Step(("ZREM", self.key, old), 1)]


class List(Value):
    type = "list"
    sizes = (SMALL, CHUNKED)

    def create(self):
        self.items = [b"twice", *names(self.size)[1:], b"twice"]
        return in_batches(("RPUSH", self.key), names(self.size) + [b"twice"]) + [("LPOP", self.key), ("LPUSH", self.key, "twice")]

    def reads(self):
        return [Step(("LRANGE", self.key, 0, -1), self.items), Step(("LLEN", self.key), len(self.items)),
                Step(("LINDEX", self.key, -2), self.items[-2])]

    def change(self):
        self.items.append(self.fresh_name())
        push = Step(("RPUSH", self.key, self.items[-1]), len(self.items))
        return [push, Step(("LPOP", self.key), self.items.pop(0))]

    def shown(self):
        return [self.items]


class HyperLogLog(Value):
    type = "hyperloglog"
    sizes = (SMALL, 3000)  # sparse and dense in Redis

    def create(self):
        self.elements = names(self.size)
        return [("PFADD", self.key, *self.elements)]

    def reads(self):
        count = len(self.elements)
        return [Step(("PFCOUNT", self.key), count, lambda estimate: count if abs(estimate - count) <= count // 50 else estimate)]

    def change(self):
        # Adding the same elements again changes no register unless one was lost.
        again = Step(("PFADD", self.key, *self.elements), 0)
        self.elements.append(self.fresh_name())
        return [again, Step(("PFADD", self.key, self.elements[-1]), True, lambda changed: changed in (0, 1))]


class Stream(Value):
    """A deleted entry, a group with pending entries, one of them delivered twice, and a group that has read nothing."""

    type = "stream"
    sizes = (SMALL, CHUNKED)

    def create(self):
        key = self.key
        self.entries = {}
        self.added = 0
        commands = [self.add().command for _ in range(self.size + 1)]
        del self.entries[self.id(5)]
        self.delivered = 4
        self.pending = {self.id(1): [b"bob", 2], self.id(3): [b"ann", 1], self.id(4): [b"bob", 1]}
        return commands + [
            ("XGROUP", "CREATE", key, "workers", 0), ("XGROUP", "CREATE", key, "waiting", 0),
            ("XREADGROUP", "GROUP", "workers", "ann", "COUNT", 3, "STREAMS", key, ">"),
            ("XREADGROUP", "GROUP", "workers", "bob", "COUNT", 1, "STREAMS", key, ">"),
            ("XACK", key, "workers", self.id(2)), ("XCLAIM", key, "workers", "bob", 0, self.id(1)),
            ("XGROUP", "CREATECONSUMER", key, "workers", "idle"), ("XDEL", key, self.id(5))]

    @staticmethod
    def id(number):
        return b"%d-%d" % (1000 + number // 2, number % 2)

    def add(self):
        self.added += 1
        new = self.id(self.added)
        self.entries[new] = [b"number", text(self.added), b"data", BINARY if self.added <= self.size else b"text"]
        return Step(("XADD", self.key, new, *self.entries[new]), new)

    @staticmethod
    def picking(*fields):
        return lambda reply: [as_map(reply)[field] for field in fields]

    def reads(self):
        key = self.key
        group = self.picking(b"name", b"consumers", b"pending", b"last-delivered-id")
        consumer = self.picking(b"name", b"pending")
        owners = [owner for owner, _ in self.pending.values()]
        return [
            Step(("XRANGE", key, "-", "+"), [list(entry) for entry in self.entries.items()]),
            Step(("XINFO", "STREAM", key), [len(self.entries), self.id(self.added), self.id(5), self.added],
                 self.picking(b"length", b"last-generated-id", b"max-deleted-entry-id", b"entries-added")),
            Step(("XINFO", "GROUPS", key), [[b"waiting", 0, 0, b"0-0"], [b"workers", 3, len(self.pending), self.id(self.delivered)]],
                 lambda groups: [group(each) for each in groups]),
            Step(("XINFO", "CONSUMERS", key, "workers"), [[name, owners.count(name)] for name in (b"ann", b"bob", b"idle")],
                 lambda consumers: [consumer(each) for each in consumers]),
            Step(("XPENDING", key, "workers", "-", "+", 100), self.pending,
                 lambda entries: {entry: [owner, deliveries] for entry, owner, _idle, deliveries in entries})]

    def change(self):
        add = self.add()
        self.delivered += 2 if self.delivered == 4 else 1
        entry, done = self.id(self.delivered), list(self.pending)[1]
        del self.pending[done]
        self.pending[entry] = [b"ann", 1]
        return [add, Step(("XACK", self.key, "workers", done), 1),
                Step(("XREADGROUP", "GROUP", "workers", "ann", "COUNT", 1, "STREAMS", self.key, ">"),
                     [[self.key, [[entry, self.entries[entry]]]]])]


class EmptyStream(Value):
    """Unlike other collections, a stream exists without elements."""

    type = "stream"

    def create(self):
        return [("XGROUP", "CREATE", self.key, "workers", "$", "MKSTREAM")]

    def reads(self):
        last_id = b"%d-0" % self.changes
        return [Step(("XINFO", "STREAM", self.key), [0, 1, last_id], Stream.picking(b"length", b"groups", b"last-generated-id"))]

    def change(self):
        self.changes += 1
        new = b"%d-0" % self.changes
        return [Step(("XADD", self.key, new, "a", "b"), new), Step(("XDEL", self.key, new), 1)]


class Deleted(Value):
    sizes = (SMALL, CHUNKED)

    def create(self):
        return Hash(self.bucket, self.key, self.size).create() + [("DEL", self.key)]

    def reads(self):
        return [Step(("EXISTS", self.key), 0), Step(("HGETALL", self.key), [])]

    def change(self):
        return [Step(("HSET", self.key, "e0", "again"), 1), Step(("HLEN", self.key), 1), Step(("DEL", self.key), 1)]

    def shown(self):
        return []


class Expired(Deleted):
    def create(self):
        return Hash(self.bucket, self.key, self.size).create() + [("PEXPIRE", self.key, 1)]


class Plain(Value):
    """`size` values written without a context by EDDY.PUT, which reaches every bucket. The verifier changes them with a context."""

    type = "string"

    def __init__(self, bucket, key, size, keeps_siblings):
        super().__init__(bucket, key, size)
        self.keeps_siblings = keeps_siblings

    def create(self):
        written = [BINARY + text(number) for number in range(self.size)]
        self.siblings = written if self.keeps_siblings else written[-1:]
        return [("EDDY.PUT", self.bucket, self.key, value, *self.expiry_words()) for value in written]

    def expiry_words(self):
        return ("PXAT", self.expires_at_ms) if self.expires_at_ms else ()

    def reads(self):
        return [Step(("EDDY.GET", self.bucket, self.key), sorted(self.siblings), lambda reply: sorted(reply[1]))]

    def shown(self):
        return sorted(self.siblings)


# The models that the data set has in every Redis database.
MODELS = (String, StringOverHash, Bitmap, Counter, FloatCounter, Lock, Hash, HashWithFieldExpiry, Set, RecreatedSet, SortedSet, GeoIndex,
          List, HyperLogLog, Stream, EmptyStream, Deleted, Expired)
