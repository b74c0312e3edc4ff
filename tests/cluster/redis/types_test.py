"""Commands on every type that Eddy has: a cluster and a Redis server get the same ones, and must answer
the same, whichever node is asked."""

import os
import random
import re
import shutil
import subprocess
import tempfile
import time
import unittest

import harness
from harness import Cluster, RespClient, RespError
from redis_servers import needs_redis_7_0

COMMANDS = 6000
# Most share a hash slot, which these commands need.
KEYS = ["k0{t}", "k1{t}", "k2{t}", "k3{t}", "k4{t}", "k5"]
NEEDS_ONE_SLOT = re.compile(r"RENAME|RENAMENX|SMOVE|MSETNX|BITOP|\w*STORE(DIST)?")
WORDS = ["a", "b", "c", "dd", "", "5", "-3", "10.5", "x y", "\x00\xff"]
NUMBERS = ["0", "1", "-1", "2", "3", "-2", "100", "-100", "7", "no"]
SCORES = ["0", "1", "-1", "2.5", "3", "(1", "(3", "-inf", "+inf", "no"]
ENDS = ["-", "+", "[a", "(a", "[c", "(dd", "no"]
# Whose members all have one score: only then is it said what a range of names is.
LEVEL = "level"
# Replies whose order Redis leaves open.
UNORDERED = {"SMEMBERS", "HKEYS", "HVALS", "HGETALL", "SINTER", "SUNION", "SDIFF", "KEYS"}
SEARCHES = {"GEOSEARCH", "GEORADIUS", "GEORADIUS_RO", "GEORADIUSBYMEMBER", "GEORADIUSBYMEMBER_RO"}
COUNTED = ["counted0{t}", "counted1{t}", "counted2"]
MAPS = ["map0{t}", "map1{t}"]
# No two members are ever at the same distance from anything.
PLACES = {"Palermo": ("13.361389", "38.115556"), "Catania": ("15.087269", "37.502669"), "Rome": ("12.4964", "41.9028"),
          "Suva": ("178.44", "-18.14"), "Apia": ("-171.75", "-13.83"), "Quito": ("-78.51", "-0.22"), "Alert": ("-62.3", "82.5")}
# What is sorted; each has weights that differ, as text.
SORTED = ["sorted0{t}", "sorted1{t}"]
SORTABLE = ["1", "2", "10", "-3", "2.5", "1e2", "07", "inf"]


def words_of(draw):
    """A command that may well be wrong."""
    pick = draw.choice

    def some(what, most=3):
        return [pick(what) for _ in range(draw.randint(1, most))]

    def pairs(first, second):
        return [word for _ in range(draw.randint(1, 3)) for word in (pick(first), pick(second))]

    def bits():
        size = pick(["u1", "u8", "i8", "i5", "u63", "i64", "u64", "x"]), pick(["0", "3", "#1", "#2", "100", "-1"])
        return pick([["GET", *size], ["GET", *size], ["OVERFLOW", pick(["WRAP", "SAT", "FAIL", "no"])],
                     ["SET", *size, pick(NUMBERS)], ["INCRBY", *size, pick([*NUMBERS, "9223372036854775807"])]])

    flags = [word for word in ("NX", "XX", "GT", "LT", "CH") if draw.random() < .12]
    return pick([
        lambda: ["SET", pick(WORDS), *pick([[], [], ["NX"], ["XX"], ["GET"], ["KEEPTTL"], ["EX", "100"], ["NX", "GET"]])],
        lambda: [pick(["GET", "STRLEN", "TYPE", "EXISTS", "INCR", "DECR", "GETDEL", "PERSIST", "DEL", "LLEN", "HLEN", "SCARD",
                       "ZCARD", "SMEMBERS", "HGETALL", "HKEYS", "HVALS", "LPOP", "RPOP", "ZPOPMIN", "ZPOPMAX", "BITCOUNT"])],
        lambda: [pick(["APPEND", "GETSET", "SETNX"]), pick(WORDS)],
        lambda: [pick(["INCRBY", "DECRBY"]), pick(NUMBERS)],
        lambda: ["INCRBYFLOAT", pick(["0.5", "-1.25", "3", "no"])],
        lambda: ["SETRANGE", pick(NUMBERS), pick(WORDS)],
        lambda: [pick(["GETRANGE", "LRANGE", "LTRIM"]), pick(NUMBERS), pick(NUMBERS)],
        lambda: ["SETBIT", pick(["0", "7", "9", "no"]), pick(["0", "1", "2"])],
        lambda: [pick(["GETBIT", "LINDEX"]), pick(NUMBERS)],
        lambda: ["BITPOS", pick(["0", "1"]), *pick([[], ["0"], ["1", "-1"], ["0", "9", "BIT"]])],
        lambda: ["EXPIRE", str(draw.randint(500, 10 ** 6)), *pick([[], ["NX"], ["XX"], ["GT"], ["LT"], ["NX", "XX"]])],
        lambda: [pick(["HSET", "HMSET"]), *pairs(WORDS, WORDS)],
        lambda: ["HSETNX", pick(WORDS), pick(WORDS)],
        lambda: [pick(["HDEL", "HMGET", "SADD", "SREM", "ZREM", "SMISMEMBER", "ZMSCORE", "LPUSH", "RPUSH", "LPUSHX",
                       "RPUSHX"]), *some(WORDS)],
        lambda: [pick(["HGET", "HEXISTS", "HSTRLEN", "SISMEMBER", "ZSCORE", "ZRANK", "ZREVRANK"]), pick(WORDS)],
        lambda: [pick(["HINCRBY"]), pick(WORDS), pick(NUMBERS)],
        lambda: ["HINCRBYFLOAT", pick(WORDS), pick(["0.5", "2"])],
        lambda: ["ZADD", *flags, *pairs(SCORES, WORDS)],
        lambda: ["ZADD", *flags[:1], "INCR", pick(["1", "-2.5"]), pick(WORDS)],
        lambda: ["ZINCRBY", pick(["1", "0.5", "-2", "no"]), pick(WORDS)],
        lambda: [pick(["ZRANGE", "ZREVRANGE"]), pick(NUMBERS), pick(NUMBERS), *pick([[], ["WITHSCORES"]])],
        lambda: [pick(["ZRANGEBYSCORE", "ZREVRANGEBYSCORE"]), pick(SCORES), pick(SCORES),
                 *pick([[], ["WITHSCORES"], ["LIMIT", "1", "2"]])],
        lambda: ["ZRANGE", pick(SCORES), pick(SCORES), "BYSCORE", *pick([[], ["REV"], ["LIMIT", "0", "1"]])],
        lambda: [pick(["ZCOUNT", "ZREMRANGEBYSCORE"]), pick(SCORES), pick(SCORES)],
        lambda: ["ZREMRANGEBYRANK", pick(NUMBERS), pick(NUMBERS)],
        lambda: [pick(["LPOP", "RPOP", "ZPOPMIN", "ZPOPMAX"]), pick(["0", "1", "2", "9", "-1"])],
        lambda: ["LSET", pick(NUMBERS), pick(WORDS)],
        lambda: ["LREM", pick(NUMBERS), pick(WORDS)],
        lambda: ["LINSERT", pick(["BEFORE", "AFTER", "no"]), pick(WORDS), pick(WORDS)],
        lambda: [pick(["BITFIELD", "BITFIELD", "BITFIELD_RO"]), *[word for _ in range(draw.randint(1, 3)) for word in bits()]],
        lambda: ["PFCOUNT"],
        lambda: ["LPOS", pick(WORDS), *pick([[], ["COUNT", "0"], ["RANK", "-1"], ["RANK", "2", "COUNT", "1"]])],
    ])()


def counted_words_of(draw):
    """On HyperLogLogs: few elements and many, so that they are kept in either way."""
    pick = draw.choice
    first = draw.randrange(30000)
    return pick([
        lambda: ["PFADD", pick(COUNTED), *[str(first + number) for number in range(pick([0, 1, 3, 3000]))]],
        lambda: ["PFCOUNT", pick(COUNTED)],
        lambda: ["PFCOUNT", pick(COUNTED), pick([*COUNTED, *KEYS]), pick(COUNTED)],
        lambda: ["PFMERGE", pick(COUNTED), *[pick([*COUNTED, *COUNTED, *KEYS]) for _ in range(draw.randrange(3))]],
        lambda: [pick(["DEL", "EXISTS", "TTL", "PERSIST"]), pick(COUNTED)],
        lambda: [pick(["RENAME", "COPY"]), pick(COUNTED), pick(COUNTED)],
    ])()


def place_words_of(draw):
    """On places."""
    pick = draw.choice
    names = [*PLACES, "nowhere"]
    radius = pick(["0", "200", "2000", "20000", "-1", "no"]), pick(["km", "KM", "mi", "ft", "m", "no"])
    where = pick(list(PLACES.values()))

    def places():
        return [word for name in draw.sample(list(PLACES), draw.randint(1, 3)) for word in (*PLACES[name], name)]

    def options(*more):
        return [word for word in ("WITHDIST", "WITHHASH", "WITHCOORD", "ASC", "DESC") if draw.random() < .3] + pick(
            [[], [], ["COUNT", pick(["1", "2", "0"])], ["ANY"], *more])

    def around():
        return [*pick([["FROMMEMBER", pick(names)], ["FROMLONLAT", *where], []]),
                *pick([["BYRADIUS", *radius], ["BYBOX", radius[0], pick(["300", "9000", "-1"]), radius[1]], []])]

    stored = [["STORE", pick(MAPS)], ["STOREDIST", pick(MAPS)]]
    return pick([
        lambda: ["GEOADD", pick(MAPS), *pick([[], ["NX"], ["XX"], ["CH"], ["NX", "XX"]]), *places()],
        lambda: ["GEOADD", pick(MAPS), pick(["181", "no", "-180"]), "10", "edge"],
        lambda: [pick(["GEOPOS", "GEOHASH"]), pick(MAPS), *draw.sample(names, 2)],
        lambda: ["GEODIST", pick(MAPS), pick(names), pick(names), *pick([[], ["km"], ["FT"], ["no"], ["m", "m"]])],
        lambda: ["GEOSEARCH", pick(MAPS), *around(), *options()],
        lambda: ["GEOSEARCH", pick(MAPS), *around(), *options()],
        lambda: ["GEOSEARCHSTORE", pick(MAPS), pick(MAPS), *around(), *options(["STOREDIST"])],
        lambda: ["GEORADIUS", pick(MAPS), *where, *radius, *options(*stored)],
        lambda: ["GEORADIUS_RO", pick(MAPS), *where, *radius, *options(*stored)],
        lambda: [pick(["GEORADIUSBYMEMBER", "GEORADIUSBYMEMBER_RO"]), pick(MAPS), pick(names), *radius, *options(*stored)],
        lambda: ["ZRANGE", pick(MAPS), "0", "-1"],
        lambda: ["DEL", pick(MAPS)],
    ])()


def sort_words_of(draw):
    """SORT, on lists, sets and sorted sets, and what it sorts by."""
    pick = draw.choice
    element = pick(SORTABLE)
    options = pick([[], ["BY", "number:*"], ["BY", "text:*", "ALPHA"], ["BY", "hash:*->weight"], ["BY", "nosort"], ["BY"]])
    for more in (["ALPHA"], ["ASC"], ["DESC"], ["LIMIT", pick(NUMBERS), pick(NUMBERS)], ["GET", "#"], ["GET", "text:*"],
                 ["GET", "hash:*->name"], ["GET", "fixed"], ["STORE", pick(SORTED)], ["no"]):
        # As text, equal weights leave the order open.
        ties = more == ["ALPHA"] and options[1:] in (["number:*"], ["hash:*->weight"])
        if draw.random() < .15 and not ties:
            options = options + more
    return pick([
        lambda: ["DEL", pick(SORTED)],
        lambda: ["RPUSH", pick(SORTED), element, pick(SORTABLE), pick([*SORTABLE, "word"])],
        lambda: ["SADD", pick(SORTED), element, pick(SORTABLE)],
        lambda: ["ZADD", pick(SORTED), "1", element, "2", pick(SORTABLE)],
        lambda: ["SET", "number:" + element, pick(["1", "2", "-1.5", " 3", "", "no"])],
        lambda: ["SET", "text:" + element, pick("az") + element],
        lambda: ["HSET", "hash:" + element, "weight", pick(["5", "6"]), "name", pick(WORDS)],
        lambda: ["SORT", pick([*SORTED, *SORTED, *KEYS]), *options],
        lambda: ["SORT", pick(SORTED), *options],
        lambda: ["SORT_RO", pick(SORTED), *options],
    ])()


def level_words_of(draw):
    if draw.random() < .4:
        return ["ZADD", LEVEL, *[word for _ in range(3) for word in ("0", draw.choice(WORDS))]]
    name = draw.choice(["ZRANGEBYLEX", "ZREVRANGEBYLEX", "ZLEXCOUNT", "ZREMRANGEBYLEX"])
    return [name, LEVEL, draw.choice(ENDS), draw.choice(ENDS)]


def words_on_many(draw):
    """A command on several keys."""
    pick = draw.choice

    def keys(least=1):
        return [pick(KEYS) for _ in range(draw.randint(least, 3))]

    def counted():
        named = keys()
        return [str(len(named)), *named]

    return pick([
        lambda: [pick(["SINTER", "SUNION", "SDIFF", "DEL", "EXISTS", "MGET", "UNLINK"]), *keys()],
        lambda: [pick(["SINTERSTORE", "SUNIONSTORE", "SDIFFSTORE"]), pick(KEYS), *keys()],
        lambda: ["SINTERCARD", *counted(), *pick([[], ["LIMIT", "1"]])],
        lambda: [pick(["ZINTER", "ZUNION", "ZDIFF"]), *counted(), *pick([[], ["WITHSCORES"]])],
        lambda: [pick(["ZINTERSTORE", "ZUNIONSTORE"]), pick(KEYS), "2", pick(KEYS), pick(KEYS),
                 *pick([[], ["WEIGHTS", "2", "-1"], ["AGGREGATE", "MAX"]])],
        lambda: ["ZDIFFSTORE", pick(KEYS), *counted()],
        lambda: [pick(["RENAME", "RENAMENX", "COPY", "RPOPLPUSH"]), pick(KEYS), pick(KEYS)],
        lambda: ["COPY", pick(KEYS), pick(KEYS), "REPLACE"],
        lambda: ["SMOVE", pick(KEYS), pick(KEYS), pick(WORDS)],
        lambda: ["LMOVE", pick(KEYS), pick(KEYS), pick(["LEFT", "RIGHT", "no"]), pick(["LEFT", "RIGHT"])],
        lambda: ["MSETNX", pick(KEYS), pick(WORDS), pick(KEYS), pick(WORDS)],
        lambda: ["BITOP", pick(["AND", "OR", "XOR", "NOT"]), pick(KEYS), *keys()],
        lambda: ["LMPOP", *counted(), pick(["LEFT", "RIGHT"]), *pick([[], ["COUNT", "2"]])],
        lambda: ["ZMPOP", *counted(), pick(["MIN", "MAX"])],
        lambda: ["KEYS", pick(["k*", "k[1-3]*", "nothing"])],
        lambda: ["DBSIZE"],
        lambda: ["MOVE", pick(KEYS), pick(["1", "2", "0", "16", "no"])],
        lambda: [pick(["FLUSHDB", "DBSIZE", "DBSIZE", "DBSIZE"])],
    ])()


def answer(client, words):
    try:
        reply = client.ask(*words)
    except RespError as error:
        return "error", str(error)
    if words[0] in SEARCHES and "ANY" in words:
        return "reply", len(reply)
    # By a name without a star, a set stays in whatever order it is.
    unsorted = words[0].startswith("SORT") and "BY" in words and "*" not in "".join(words[words.index("BY"):][1:2])
    if isinstance(reply, list) and (unsorted or words[0] in SEARCHES and not {"ASC", "DESC", "COUNT"} & set(words)):
        return "reply", sorted(reply, key=repr)
    if words[0] in UNORDERED and isinstance(reply, list):
        size = 2 if words[0] == "HGETALL" else 1
        reply = sorted(tuple(reply[at:at + size]) for at in range(0, len(reply), size))
    return "reply", reply


class Resp3Client(RespClient):
    """Replies with the types that they came with."""

    def __init__(self, address, port=harness.RESP):
        super().__init__(address, port)
        self.ask("HELLO", "3")

    def receive(self):
        line = self.file.readline()
        kind, rest = line[:1], line[1:-2]
        if kind in b"$=":
            return kind, self.file.read(int(rest) + 2)[:-2]
        if kind in b"*~>%":
            return kind, [self.receive() for _ in range(int(rest) * (2 if kind == b"%" else 1))]
        return kind, rest


class RedisServer:
    """Debian's, on a loopback port that is free."""

    def __init__(self, client=RespClient):
        self.client_class = client

    def __enter__(self):
        self.port = harness.reserve_port()
        self.folder = tempfile.mkdtemp(prefix="eddy-redis-")
        self.process = subprocess.Popen(
            ["redis-server", "--port", str(self.port), "--bind", "127.0.0.1", "--save", "", "--dir", self.folder],
            stdout=subprocess.DEVNULL, env={**os.environ, "LC_ALL": "C"})

        def opens():
            try:
                return self.client_class("127.0.0.1", self.port)
            except OSError:
                return None
        self.client = harness.wait_until(opens, "the Redis server")
        return self.client

    def __exit__(self, *_):
        self.client.close()
        self.process.kill()
        self.process.wait()
        shutil.rmtree(self.folder)


class TypesTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(nodes=4)
        cls.clients = [RespClient(node.address) for node in cls.cluster.nodes]

    @classmethod
    def tearDownClass(cls):
        for client in cls.clients:
            client.close()
        cls.cluster.close()

    @needs_redis_7_0
    def test_answers_as_redis_does(self):
        seed = int(os.environ.get("EDDY_SEED", "1"))
        draw = random.Random(seed)
        asked = []
        self.clients[0].ask("FLUSHALL")
        with RedisServer() as redis:
            for _ in range(COMMANDS):
                if not asked or asked[-1] == ["FLUSHDB"]:
                    # Those without a weight may come in any order.
                    for client in (redis, self.clients[0]):
                        client.ask("MSET", *[word for element in [*SORTABLE, "word"] for word in ("text:" + element, element)])
                kind = draw.random()
                if kind < .6:
                    name, *arguments = words_of(draw)
                    words = [name, draw.choice(KEYS), *arguments]
                elif kind < .8:
                    words = draw.choice([counted_words_of, place_words_of, place_words_of, sort_words_of])(draw)
                else:
                    words = level_words_of(draw) if kind < .85 else words_on_many(draw)
                asked.append(words)
                # What it leaves is not for a comparison by bytes: Redis writes some numbers out longer.
                found = answer(draw.choice(self.clients), words)
                spans_slots = any(word in (KEYS[-1], COUNTED[-1]) or (words[0] == "SORT" and "*" in word) for word in map(str, words))
                if "CROSSSLOT" in str(found) and spans_slots and any(NEEDS_ONE_SLOT.fullmatch(str(word)) for word in words):
                    continue
                wanted = answer(redis, words)
                if wanted != found:
                    keys = {*KEYS, *COUNTED, *MAPS, *SORTED}
                    same_key = [each[:20] for each in asked if set(each) & set(words) & keys][-12:]
                    self.fail("seed %d: %r\n   wanted %r\n      got %r\nbefore: %s" % (
                        seed, words[:20], wanted, found, "\n        ".join(map(repr, same_key))))

    @needs_redis_7_0
    def test_types_of_replies_are_those_of_redis_in_resp3(self):
        places = [word for name, place in PLACES.items() for word in (*place, name)]
        commands = [
            ["DEL", "p", "b", "h", "s"],
            ["GEOADD", "p", *places],
            ["GEOPOS", "p", "Rome", "nowhere"],
            ["GEODIST", "p", "Rome", "Quito"],
            ["GEODIST", "p", "Rome", "nowhere"],
            ["GEOHASH", "p", "Rome", "nowhere"],
            ["GEOSEARCH", "p", "FROMMEMBER", "Rome", "BYRADIUS", "900", "km", "ASC", "WITHCOORD", "WITHDIST", "WITHHASH"],
            ["BITFIELD", "b", "OVERFLOW", "FAIL", "SET", "u8", "0", "300", "GET", "i8", "0"],
            ["PFADD", "h", "x"],
            ["PFCOUNT", "h", "none"],
            ["SORT", "p", "BY", "nosort", "GET", "#", "GET", "none:*"],
            ["OBJECT", "ENCODING", "none"],
            ["DUMP", "none"],
        ]
        with RedisServer(Resp3Client) as redis, Resp3Client(self.cluster.nodes[1].address) as client:
            for words in commands:
                self.assertEqual(client.ask(*words), redis.ask(*words), words)

    def test_a_key_is_called_what_redis_would_call_it(self):
        large = [str(number) for number in range(1200)]
        makes = [["SET", "x", "12"], ["SET", "x", "twelve"], ["SET", "x", "12" * 50], ["HSET", "x", "f", "v"], ["HSET", "x", *large],
                 ["HSET", "x", "f", "v" * 65], ["SADD", "x", "1", "2"], ["SADD", "x", *large, "word"], ["ZADD", "x", "1", "a"],
                 ["ZADD", "x", *large], ["RPUSH", "x", *["word" * 50] * 100]]
        client = self.clients[3]
        with RedisServer() as redis:
            for make in makes:
                written_after = time.monotonic()
                for each in (client, redis):
                    each.ask("DEL", "x")
                    each.ask(*make)
                self.assertEqual(client.ask("OBJECT", "ENCODING", "x"), redis.ask("OBJECT", "ENCODING", "x"), make[:4])
            for words in (["OBJECT", "REFCOUNT", "x"], ["OBJECT", "FREQ", "x"], ["OBJECT", "FREQ", "none"],
                          ["MEMORY", "USAGE", "none"], ["MEMORY", "USAGE", "x", "SAMPLES"]):
                self.assertEqual(answer(client, words), answer(redis, words), words)
        self.assertIn(client.ask("OBJECT", "IDLETIME", "x"), range(int(time.monotonic() - written_after) + 1))
        self.assertGreater(client.ask("MEMORY", "USAGE", "x"), 20000)
        self.assertIn(b"ENCODING", client.ask("OBJECT", "HELP"))

    def test_what_was_dumped_is_restored_and_nothing_else(self):
        client = self.clients[0]
        makes = [["SET", "old", "\x00\xff"], ["HSET", "old", "a", "1", "b", ""], ["SADD", "old", "a", ""], ["ZADD", "old", "1.5", "a", "-inf", "b"],
                 ["RPUSH", "old", *[str(number) for number in range(1000)]], ["PFADD", "old", "a", "b"]]
        for make in makes:
            client.ask("DEL", "old", "new")
            client.ask(*make)
            payload = client.ask("DUMP", "old")
            self.assertEqual(client.ask("RESTORE", "new", "0", payload), b"OK")
            self.assertEqual(client.ask("DUMP", "new"), payload)
            self.assertEqual(client.ask("TTL", "new"), -1)
            self.assertEqual(answer(client, ["RESTORE", "new", "0", payload]),
                             ("error", "BUSYKEY Target key name already exists."))
            self.assertEqual(client.ask("RESTORE", "new", "100000", payload, "REPLACE"), b"OK")
            self.assertIn(client.ask("TTL", "new"), range(70, 101))
        with RedisServer() as redis:
            redis.ask("SET", "x", "v")
            foreign = redis.ask("DUMP", "x")
            for words in (["RESTORE", "x", "0", foreign[:-1], "REPLACE"], ["RESTORE", "x", "-1", foreign, "REPLACE"],
                          ["RESTORE", "x", "0", foreign, "no"], ["RESTORE", "x", "0", foreign, "FREQ", "300"]):
                self.assertEqual(answer(client, ["RESTORE", "n", *words[2:]]), answer(redis, words), words[-1])
        self.assertIsNone(client.ask("DUMP", "n"))
        self.assertEqual(client.ask("RESTORE", "new", "1", payload, "REPLACE", "ABSTTL"), b"OK")
        self.assertEqual(client.ask("EXISTS", "new"), 0)

    def test_the_keys_of_a_slot_are_counted_and_named(self):
        client = self.clients[2]
        keys = {b"{slot}%d" % number for number in range(40)}
        for key in keys:
            client.ask("SET", key, "v")
        slot = client.ask("CLUSTER", "KEYSLOT", "{slot}")
        self.assertEqual(client.ask("CLUSTER", "COUNTKEYSINSLOT", slot), 40)
        self.assertEqual(set(client.ask("CLUSTER", "GETKEYSINSLOT", slot, 1000)), keys)
        self.assertEqual(len(client.ask("CLUSTER", "GETKEYSINSLOT", slot, 3)), 3)
        self.assertEqual(client.ask("CLUSTER", "COUNTKEYSINSLOT", (slot + 1) % 16384), 0)

    def test_a_key_moves_to_another_database(self):
        client = self.clients[1]
        client.ask("RPUSH", "moving", "a", "b")
        self.assertEqual(client.ask("MOVE", "moving", 5), 1)
        self.assertEqual(client.ask("EXISTS", "moving"), 0)
        with self.cluster.nodes[0].resp() as there:
            there.ask("SELECT", 5)
            self.assertEqual(there.ask("LRANGE", "moving", 0, -1), [b"a", b"b"])

    def test_every_key_is_found_by_a_scan_through_any_node(self):
        wanted = {b"scan:%d" % number for number in range(3000)}
        for key in wanted:
            self.clients[0].send("SET", key, "v")
        for _ in wanted:
            self.clients[0].receive()
        for count in ("10", "1000"):
            found, cursor = set(), b"0"
            while True:
                client = random.Random(cursor).choice(self.clients)
                cursor, page = client.ask("SCAN", cursor, "MATCH", "scan:*", "COUNT", count)
                found.update(page)
                if cursor == b"0":
                    break
            self.assertEqual(found, wanted)
        self.assertIn(self.clients[1].ask("RANDOMKEY"), wanted | {b"count", b"fields", b"queue"} | set(
            self.clients[1].ask("KEYS", "*")))
        self.assertEqual(self.clients[2].ask("SCAN", "0", "TYPE", "hash", "MATCH", "scan:*")[1], [])

    def test_long_patterns_are_matched(self):
        client, name = self.clients[0], b"glob:" + b"a" * 3000 + b"z"
        client.ask("SET", name, "1")
        client.ask("SADD", "globbed", name, "other")
        for pattern in ("glob*" + "?" * 2000 + "z*", "glob:" + "*" * 2000 + "z", "glob:" + "[ab]" * 3000 + "z"):
            self.assertEqual(client.ask("KEYS", pattern), [name])
            self.assertEqual(client.ask("SSCAN", "globbed", "0", "MATCH", pattern)[1], [name])
            listener = self.cluster.nodes[0].resp()
            self.assertEqual(listener.ask("PSUBSCRIBE", pattern)[2], 1)
            client.ask("PUBLISH", name, "heard")
            self.assertEqual(listener.receive()[2:], [name, b"heard"])
        client.ask("DEL", name, "globbed")

    def test_what_is_published_reaches_subscribers_of_all_nodes(self):
        listeners = [node.resp() for node in self.cluster.nodes]
        for listener in listeners:
            self.assertEqual(listener.ask("SUBSCRIBE", "news"), [b"subscribe", b"news", 1])
            self.assertEqual(listener.ask("PSUBSCRIBE", "n[ea]ws"), [b"psubscribe", b"n[ea]ws", 2])
            with self.assertRaisesRegex(RespError, "Can't execute 'get'"):
                listener.ask("GET", "k")
        self.assertEqual(self.clients[0].ask("PUBLISH", "news", "hello"), 2)
        for listener in listeners:
            self.assertEqual(listener.receive(), [b"message", b"news", b"hello"])
            self.assertEqual(listener.receive(), [b"pmessage", b"n[ea]ws", b"news", b"hello"])
            self.assertEqual(listener.ask("UNSUBSCRIBE"), [b"unsubscribe", b"news", 1])
            self.assertEqual(listener.ask("PUNSUBSCRIBE"), [b"punsubscribe", b"n[ea]ws", 0])
            self.assertIsNone(listener.ask("GET", "absent"))
            listener.close()
        self.assertEqual(self.clients[0].ask("PUBSUB", "NUMSUB", "news"), [b"news", 0])

    def test_one_of_many_gets_a_lock(self):
        for key in range(50):
            for client in self.clients:
                client.send("SET", "lock%d" % key, "mine", "NX")
            self.assertEqual([client.receive() for client in self.clients].count(b"OK"), 1)

    def test_no_increment_and_no_push_is_lost(self):
        for _ in range(300):
            for client in self.clients:
                client.send("INCR", "count")
                client.send("HINCRBY", "fields", "f", "2")
                client.send("RPUSH", "queue", "x")
        seen = set()
        for _ in range(300):
            for client in self.clients:
                seen.add(client.receive())
                client.receive()
                client.receive()
        self.assertEqual(len(seen), 1200)
        for client in self.clients:
            self.assertEqual(client.ask("GET", "count"), b"1200")
            self.assertEqual(client.ask("HGET", "fields", "f"), b"2400")
            self.assertEqual(client.ask("LLEN", "queue"), 1200)


if __name__ == "__main__":
    unittest.main()
