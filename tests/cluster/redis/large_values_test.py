"""Commands on keys of several megabytes get the replies of Redis, through every node and in every kind of database. Such commands wait
for memory, are handed back by the key leader and run again, which small ones never do."""

import concurrent.futures
import hashlib
import os
import random
import unittest

import harness
import redis_servers
from harness import OK, STANDALONE
from replicated_log_test import BOOTSTRAP, FLAGS

SEED = int(os.environ.get("EDDY_SEED", "1"))
ROUNDS = int(os.environ.get("EDDY_ROUNDS", "60"))
CLIENTS = 3
NOISE = random.Random(0).randbytes(2_000_000)
UNORDERED = {"SMEMBERS", "SUNION", "SINTER", "SDIFF", "HKEYS", "HVALS", "HGETALL"}
READ_ALL = "return redis.call(ARGV[1], KEYS[1], unpack(ARGV, 2))"


class Commands:
    """Draws the commands of one client. Its keys stay below ten megabytes each."""

    def __init__(self, tag, seed):
        self.tag, self.draw, self.entries = tag, random.Random(seed), 0

    def key(self, kind):
        return "{%s}%s%d" % (self.tag, kind, self.draw.randrange(2))

    def value(self, size):
        start = self.draw.randrange(1000)
        return NOISE[start:start + size]

    def shape(self):
        """How many elements of which size: few that are large, or enough for chunks."""
        return self.draw.choice([(1, 10), (2, 400_000), (150, 8_000), (1000, 600)])

    def member(self, size):
        number = self.draw.randrange(400 if size > 600 else 3000) if size < 100_000 else self.draw.randrange(4)
        return b"%d:" % number + NOISE[:size]

    def on_string(self, key):
        draw = self.draw
        return draw.choice([("SET", key, self.value(draw.choice([10, 300_000, 1_900_000]))), ("GET", key), ("STRLEN", key),
                            ("SETRANGE", key, draw.randrange(3_000_000), "x"), ("GETRANGE", key, 1000, -1000), ("BITCOUNT", key),
                            ("GETSET", key, self.value(1_500_000)), ("GETDEL", key), ("GETEX", key, "EX", 10_000)])

    def on_list(self, key):
        count, size = self.shape()
        return self.draw.choice([("RPUSH", key, *(self.value(size) for _ in range(count)))] * 3 + [
            ("LRANGE", key, 0, -1), ("LRANGE", key, 100, 300), ("LPOP", key, 200), ("RPOP", key, 1000), ("LTRIM", key, -300, -1),
            ("LINDEX", key, 130), ("LREM", key, 0, self.value(size)), ("LPOS", key, self.value(size)), ("LSET", key, 0, self.value(size))])

    def on_hash(self, key):
        count, size = self.shape()
        fields = [self.member(size)[:8] for _ in range(count)]
        return self.draw.choice([("HSET", key, *(word for field in fields for word in (field, self.value(size))))] * 3 + [
            ("HGETALL", key), ("HVALS", key), ("HMGET", key, *fields), ("HDEL", key, *fields), ("HLEN", key), ("HGET", key, fields[0])])

    def on_set(self, key):
        count, size = self.shape()
        members = [self.member(size) for _ in range(count)]
        return self.draw.choice([("SADD", key, *members)] * 3 + [
            ("SMEMBERS", key), ("SREM", key, *members), ("SMISMEMBER", key, *members), ("SCARD", key)])

    def on_sorted_set(self, key):
        count, size = self.shape()
        members = [self.member(size) for _ in range(count)]
        return self.draw.choice([("ZADD", key, *(word for member in members for word in (self.draw.randrange(100), member)))] * 3 + [
            ("ZRANGE", key, 0, -1, "WITHSCORES"), ("ZRANGEBYSCORE", key, 20, 80), ("ZPOPMIN", key, 300), ("ZREM", key, *members),
            ("ZREMRANGEBYRANK", key, 50, 400), ("ZRANK", key, members[0])])

    def on_stream(self, key):
        self.entries += 1
        entry = ("XADD", key, "MAXLEN", 12, "%d-1" % self.entries, "field", self.value(self.draw.choice([10, 400_000])))
        return self.draw.choice([entry] * 4 + [("XRANGE", key, "-", "+"), ("XREVRANGE", key, "+", "-", "COUNT", 5), ("XLEN", key)])

    def on_several_keys(self):
        key = self.key
        kind = self.draw.choice("slhez")
        return self.draw.choice([
            ("MGET", key("s"), key("s"), key("l")), ("BITOP", "XOR", key("s"), key("s"), key("s")), ("SUNION", key("e"), key("e")),
            ("SDIFF", key("e"), key("e")), ("SINTERSTORE", key("e"), key("e"), key("e")), ("ZUNIONSTORE", key("z"), 2, key("z"), key("z")),
            ("LMOVE", key("l"), key("l"), "LEFT", "RIGHT"), ("BLMPOP", 0.01, 2, key("l"), key("l"), "LEFT", "COUNT", 200),
            ("RENAME", key(kind), key(kind)), ("COPY", key(kind), key(kind), "REPLACE"), ("DEL", key(kind), key(kind)),
            ("XREAD", "STREAMS", key("x"), key("x"), 0, 0), ("EVAL", READ_ALL, 1, key("l"), "LRANGE", 0, -1),
            ("EVAL", READ_ALL, 1, key("z"), "ZPOPMAX", 200)])

    def pipeline(self):
        """Its commands share a key, or a transaction, so they keep their order."""
        if self.draw.random() < .25:
            return [self.on_several_keys()]
        kind, command_on = self.draw.choice([("s", self.on_string), ("l", self.on_list), ("h", self.on_hash), ("e", self.on_set),
                                             ("z", self.on_sorted_set), ("x", self.on_stream)])
        key = self.key(kind)
        commands = [command_on(key) for _ in range(self.draw.choice([1, 1, 4]))]
        if self.draw.random() < .2:
            return [("MULTI",), *(command for command in commands if command[0] not in UNORDERED), ("EXEC",)]
        return commands


def outline(reply):
    """Short enough for a failure's message."""
    if isinstance(reply, list):
        return [outline(each) for each in reply]
    return (len(reply), hashlib.sha1(reply).hexdigest()[:8]) if isinstance(reply, bytes) and len(reply) > 40 else reply


class Client(harness.RespClient):
    def receive(self):
        try:
            return super().receive()
        except harness.RespError as error:
            return str(error)

    def replies(self, commands):
        # A server may stop reading while its replies are not taken.
        with concurrent.futures.ThreadPoolExecutor(1) as sender:
            sender.submit(lambda: [self.send(*command) for command in commands])
            replies = [self.receive() for _ in commands]
        return [outline(sorted(reply) if command[0] in UNORDERED and isinstance(reply, list) else reply)
                for command, reply in zip(commands, replies)]


@redis_servers.needs_redis_7_0
class LargeValuesTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        # One of the four is no replica of a key.
        cls.cluster = cls.enterClassContext(harness.Cluster(4, flags=(*FLAGS, "--memory-limit", "512MiB"), environment=BOOTSTRAP))
        cls.redis = cls.enterClassContext(redis_servers.Server("redis-server"))

    def compare(self, port, database, tag):
        commands = Commands(tag, "%d %s" % (SEED, tag))
        model = self.enterContext(Client(self.redis.host, redis_servers.PORT))
        clients = [self.enterContext(Client(node.address, port)) for node in self.cluster.nodes]
        for client in clients:
            client.ask("SELECT", database)
        for number in range(ROUNDS):
            pipeline = commands.pipeline()
            self.assertEqual(commands.draw.choice(clients).replies(pipeline), model.replies(pipeline),
                             "round %d: %s" % (number, [outline(list(command[:4])) for command in pipeline]))

    def assert_like_redis(self, port, database):
        with concurrent.futures.ThreadPoolExecutor(CLIENTS) as pool:
            list(pool.map(lambda number: self.compare(port, database, "%d.%d.%d" % (port, database, number)), range(CLIENTS)))

    def test_eventual(self):
        self.assert_like_redis(harness.RESP, 0)

    def test_with_a_replicated_log(self):
        self.assert_like_redis(STANDALONE, 0)

    def test_linearizable_without_a_log(self):
        ended = self.cluster.nodes[0].ctl("bucket", "set", "redis:2", "consistency=linearizable", "log=false")
        self.assertEqual(ended.returncode, OK, ended)
        self.assert_like_redis(STANDALONE, 2)

    def test_a_page_of_a_scan_spans_many_large_values(self):
        clients = [self.enterContext(Client(node.address, STANDALONE)) for node in self.cluster.nodes]
        keys = [b"key%d" % number for number in range(14)]
        for client in clients:
            client.ask("SELECT", 3)
        for key in keys:
            clients[0].ask("SET", key, NOISE[:1_100_000])
        for client in clients:
            self.assertCountEqual(client.ask("SCAN", 0, "COUNT", 100)[1], keys)


class OversizedReplyTest(unittest.TestCase):
    """No message between nodes can carry a reply of more than 64 MiB."""

    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(harness.Cluster(2, flags=("--memory-limit", "1GiB", "--durability", "os")))

    def setUp(self):
        # Only one of them leads a key.
        self.clients = [self.enterContext(Client(node.address)) for node in self.cluster.nodes]
        self.value = NOISE[:1_000_000]

    def test_a_pop_removes_nothing(self):
        for _ in range(70):
            self.clients[0].ask("RPUSH", "jobs", self.value)
        for client in self.clients:
            reply = outline(client.ask("LPOP", "jobs", 70))
            self.assertEqual(client.ask("LLEN", "jobs"), 70)
            self.assertRegex(reply, "nothing done.*64 MiB")

    def test_a_pop_from_a_sorted_set_removes_nothing(self):
        ask = self.clients[0].ask
        for number in range(70):
            ask("ZADD", "ranked", number, b"%d" % number + self.value)
        self.assertRegex(outline(ask("ZPOPMIN", "ranked", 70)), "nothing done.*64 MiB")
        self.assertEqual(ask("ZCARD", "ranked"), 70)

    def test_a_claim_moves_no_entry(self):
        ask = self.clients[0].ask
        ask("XADD", "stream", "1-1", "field", self.value)
        ask("XGROUP", "CREATE", "stream", "group", 0)
        ask("XREADGROUP", "GROUP", "group", "first", "STREAMS", "stream", ">")
        self.assertRegex(ask("XCLAIM", "stream", "group", "second", 0, *["1-1"] * 70), "nothing done.*64 MiB")
        self.assertEqual(ask("XPENDING", "stream", "group")[3], [[b"first", b"1"]])

    def test_a_read_in_a_transaction_leaves_its_writes_alone(self):
        commands = [("MULTI",), ("HSET", "hash", "field", self.value), ("HMGET", "hash", *["field"] * 70), ("EXEC",)]
        added, read = self.clients[0].replies(commands)[-1]
        self.assertRegex(read, "64 MiB")
        self.assertEqual([added, self.clients[0].ask("HSTRLEN", "hash", "field")], [1, len(self.value)])

    def test_a_group_gets_all_entries_of_many_streams_in_several_calls(self):
        ask, streams = self.clients[0].ask, ["stream%d" % number for number in range(70)]
        for stream in streams:
            ask("XGROUP", "CREATE", stream, "group", 0, "MKSTREAM")
            ask("XADD", stream, "*", "field", self.value)
        calls = []
        while reply := ask("XREADGROUP", "GROUP", "group", "worker", "NOACK", "STREAMS", *streams, *[">"] * len(streams)):
            calls.append([stream.decode() for stream, _ in reply])
        self.assertGreater(len(calls), 1)
        self.assertCountEqual(sum(calls, []), streams)
        # A call may begin with any stream, but its reply has the order of the arguments.
        self.assertEqual(calls, [sorted(call, key=streams.index) for call in calls])

    def test_busy_streams_do_not_keep_a_group_from_the_last_one(self):
        ask, streams = self.clients[0].ask, ["busy%d" % number for number in range(40)]
        for stream in streams:
            ask("XGROUP", "CREATE", stream, "group", 0, "MKSTREAM")
        served = streams
        # A call reads at least 17 of the 40 streams.
        for _ in range(40):
            for stream in served:
                ask("XADD", stream, "MAXLEN", 1, "*", "field", self.value)
            reply = ask("XREADGROUP", "GROUP", "group", "worker", "NOACK", "STREAMS", *streams, *[">"] * len(streams))
            served = [stream.decode() for stream, _ in reply]
            if streams[-1] in served:
                break
        self.assertIn(streams[-1], served)

    def test_a_group_keeps_its_entries_when_another_stream_is_too_large(self):
        ask = self.clients[0].ask
        for stream, values in (("small", ["value"]), ("large", [self.value] * 70)):
            ask("XGROUP", "CREATE", stream, "group", 0, "MKSTREAM")
            for value in values:
                ask("XADD", stream, "*", "field", value)
        read = ("XREADGROUP", "GROUP", "group", "worker", "NOACK", "STREAMS", "small", "large", ">", ">")
        for words in (read, (*read[:4], "BLOCK", 0, *read[4:])):
            self.assertEqual(ask(*words)[0][0], b"small")
            # The next call reports the refusal, although the other stream has more to give.
            ask("XADD", "small", "*", "field", "value")
            self.assertRegex(outline(ask(*words)), "smaller COUNT|64 MiB")

        # Streams of one hash slot are read by a program, which begins with any of them.
        def is_refused():
            ask("XADD", "{large}small", "*", "field", "value")
            return "smaller COUNT" in str(outline(ask(*read[:5], "BLOCK", 0, "STREAMS", "{large}small", "large", ">", ">")))

        ask("XGROUP", "CREATE", "{large}small", "group", 0, "MKSTREAM")
        self.assertTrue(any(is_refused() for _ in range(60)))


if __name__ == "__main__":
    unittest.main()
