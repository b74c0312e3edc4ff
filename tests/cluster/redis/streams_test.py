"""Streams and their groups: the same commands go to a cluster and to a Redis server, which must answer the same, and workers
of a group share what comes in through any node."""

import concurrent.futures
import os
import random
import re
import unittest

import redis

import harness
from harness import Cluster, RespClient
from redis_servers import needs_redis_7_0
from types_test import RedisServer

COMMANDS = 3000
DATABASE = 1  # whose keys lie together
KEYS = ["s0", "s1"]
GROUPS = ["g", "h"]
CONSUMERS = ["ann", "bob"]
# The shape of the tree that Redis keeps; and Redis 7.0 makes no consumer of who has claimed nothing, as 7.2 does.
VARIES = re.compile(rb"((?:radix-tree-(?:keys|nodes)|consumers)\r\n):\d+")
# In Redis 7.0, a group's counts stay wrong once one of these words has removed or skipped unread entries.
SPOIL_COUNTS = {"XDEL", "MAXLEN", "MINID", "XSETID", "ENTRIESREAD", "LASTID"}
COUNTS = re.compile(rb"((?:entries-read|lag)\r\n)(?::-?\d+|\$-1|_)")


def words_of(draw, next_id):
    """A command that may well be wrong."""
    pick = draw.choice

    def old():
        return "%d-%d" % (draw.randint(1, max(next_id, 1)), pick((0, 1, 1)))

    def ids(most=3):
        return [old() for _ in range(draw.randint(1, most))]

    def end():
        return pick(["-", "+", old(), old(), "(" + old(), str(next_id // 2), "no"])

    key, group, consumer = pick(KEYS), pick(GROUPS), pick(CONSUMERS)
    trim = pick([["MAXLEN", pick("0359")], ["MAXLEN", "=", "4"], ["MINID", old()], ["MAXLEN", "no"], ["MAXLEN", "-1"],
                 ["MAXLEN", "3", "LIMIT", "1"], ["MAXLEN", "3", "MINID", "1"]])
    return pick([
        *[lambda: ["XADD", key, "%d-1" % next_id, "f", "v%d" % next_id, *pick([[], ["g", "w"]])]] * 8,
        lambda: ["XADD", key, *pick([[], ["NOMKSTREAM"], trim]), pick(["%d" % next_id, "%d-*" % next_id, old(), "0-0", "no"]), "f", "v"],
        lambda: ["XADD", key, "%d-2" % next_id, "f", "v", "odd"],
        lambda: ["XLEN", key],
        lambda: [pick(["XRANGE", "XREVRANGE"]), key, end(), end(), *pick([[], ["COUNT", pick(["0", "2", "-1", "no"])], ["no"]])],
        lambda: ["XDEL", key, *ids()],
        lambda: ["XTRIM", key, *pick([trim, trim, ["no", "1"]])],
        lambda: ["XSETID", key, "%d-0" % next_id, *pick([[], ["ENTRIESADDED", pick(["100", "1"])], ["MAXDELETEDID", old()]])],
        lambda: ["XREAD", *pick([[], ["COUNT", "2"], ["BLOCK", "1"], ["no"]]), "STREAMS", *KEYS, *pick([[old(), old()], ["$", "0"], ["0"], [">", "0"]])],
        *[lambda: ["XGROUP", "CREATE", key, group, pick(["0", "$", old()]), *pick([[], ["MKSTREAM"], ["MKSTREAM", "ENTRIESREAD", "3"]])]] * 3,
        lambda: ["XGROUP", "SETID", key, group, pick(["0", "$", old()])],
        lambda: ["XGROUP", *pick([["DESTROY", key, group], ["DELCONSUMER", key, group, consumer]])],
        *[lambda: ["XREADGROUP", "GROUP", group, consumer, *pick([[], ["COUNT", "2"], ["NOACK"], ["BLOCK", "1"]]), "STREAMS", key, ">"]] * 5,
        lambda: ["XREADGROUP", "GROUP", group, consumer, "STREAMS", key, pick(["0", old(), "$", "no"])],
        *[lambda: ["XREADGROUP", "GROUP", group, consumer, *pick([[], ["COUNT", "1"], ["NOACK"], ["BLOCK", "1"]]),
                   "STREAMS", *pick([KEYS, KEYS[::-1], [key, key]]), *pick([[">", ">"], [">", "0"], ["0", ">"], [">", "no"]])]] * 3,
        lambda: ["XACK", key, group, *ids(5)],
        lambda: ["XPENDING", key, group],
        lambda: ["XCLAIM", key, group, consumer, "0", *ids(), *pick([[], ["JUSTID"], ["FORCE"], ["RETRYCOUNT", "7"], ["LASTID", old()], ["no"]])],
        lambda: ["XAUTOCLAIM", key, group, consumer, "0", pick(["0", old()]), *pick([[], ["COUNT", "1"], ["JUSTID"]])],
        lambda: ["XINFO", "STREAM", key],
        lambda: ["XINFO", "GROUPS", key],
        lambda: [pick(["TYPE", "EXISTS", "LLEN", "GET"]), key],
        lambda: ["OBJECT", "ENCODING", key],
        lambda: [pick(["COPY", "RENAME"]), *KEYS] if draw.random() < .2 else ["XLEN", key],
        lambda: ["DEL", key] if draw.random() < .2 else ["XINFO", "STREAM", key],
    ])()


def reply(connection, words):
    """As bytes."""
    connection.send(*words)
    connection.send("ECHO", "end-of-reply")
    received = b""
    while not received.endswith(b"$12\r\nend-of-reply\r\n"):
        received += connection.file.read1()
    return VARIES.sub(rb"\1", received)


class StreamsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(3)

    @classmethod
    def tearDownClass(cls):
        cls.cluster.close()

    def client(self, node=0, **options):
        client = redis.Redis(self.cluster.nodes[node].address, harness.RESP, db=DATABASE, decode_responses=True, socket_timeout=30, **options)
        self.addCleanup(client.close)
        return client

    @needs_redis_7_0
    def test_answers_as_redis_does(self):
        self.compare_with_redis(COMMANDS, compares_counts=False)

    @needs_redis_7_0
    def test_counts_a_groups_progress_as_redis_does(self):
        self.compare_with_redis(COMMANDS // 4, compares_counts=True)

    def compare_with_redis(self, commands, compares_counts):
        seed = int(os.environ.get("EDDY_SEED", "1"))
        draw = random.Random(seed)
        with RedisServer() as theirs:
            ours = [RespClient(node.address) for node in self.cluster.nodes]
            for connection in (theirs, *ours):
                self.addCleanup(connection.close)
                reply(connection, ("SELECT", "2"))
            reply(ours[0], ("DEL", *KEYS))
            asked = []
            for number in range(commands):
                if number == commands // 2:
                    for connection in (theirs, *ours):
                        reply(connection, ("HELLO", "3"))
                words = words_of(draw, number % 500 + 1)
                if number % 500 == 0:
                    words = ["DEL", *KEYS]
                if compares_counts and SPOIL_COUNTS & set(words):
                    words = ["XINFO", "GROUPS", draw.choice(KEYS)]
                asked.append(words)
                wanted, found = reply(theirs, words), reply(draw.choice(ours), words)
                if not compares_counts:
                    wanted, found = COUNTS.sub(rb"\1", wanted), COUNTS.sub(rb"\1", found)
                # Of several mistakes Redis's versions name different ones.
                if wanted != found and not (wanted.startswith(b"-") and found.startswith(b"-")):
                    before = [each for each in asked if set(each) & set(words) & set(KEYS)][-14:]
                    self.fail("seed %d: %r\n   wanted %r\n      got %r\nbefore: %s" % (seed, words, wanted, found, "\n        ".join(map(repr, before))))

    def test_workers_of_a_group_share_the_work(self):
        total = 300
        self.client().xgroup_create("jobs", "workers", "0", mkstream=True)

        def work(number):
            client, done = self.client(number % 3), []
            while True:
                for _, entries in client.xreadgroup("workers", "worker%d" % number, {"jobs": ">"}, count=5, block=20000):
                    for entry_id, fields in entries:
                        client.xack("jobs", "workers", entry_id)
                        if fields["job"] == "end":
                            return done
                        done.append(int(fields["job"]))
        with concurrent.futures.ThreadPoolExecutor() as pool:
            workers = [pool.submit(work, number) for number in range(4)]
            for job in range(total):
                self.client(job % 3).xadd("jobs", {"job": job})
            # Who is given several ends does no more with the others.
            while not all(worker.done() for worker in workers):
                self.client().xadd("jobs", {"job": "end"})
            self.assertEqual(sorted(job for worker in workers for job in worker.result()), list(range(total)))

    def test_whoever_reads_from_the_end_is_told_what_comes(self):
        def listen(number):
            return self.client(number).xread({"news": "$"}, block=20000)
        self.client().xadd("news", {"old": 1})
        with concurrent.futures.ThreadPoolExecutor() as pool:
            listeners = [pool.submit(listen, number) for number in range(3)]
            harness.wait_until(lambda: sum(self.client(node).info("clients")["blocked_clients"] for node in range(3)) == 3, "all to listen")
            new_id = self.client(1).xadd("news", {"new": 2})
            for listener in listeners:
                self.assertEqual(listener.result(), [["news", [(new_id, {"new": "2"})]]])

    def test_who_waits_for_a_group_hears_that_it_has_gone(self):
        client = self.client()
        for error, commands in (("WRONGTYPE", (("DEL", "brief"), ("SADD", "brief", "member"))), ("NOGROUP", (("DEL", "brief"), ("PING",)))):
            client.delete("brief")
            client.xgroup_create("brief", "g", "$", mkstream=True)
            with concurrent.futures.ThreadPoolExecutor() as pool:
                waiting = pool.submit(self.client(1).xreadgroup, "g", "c", {"brief": ">"}, block=20000)
                harness.wait_until(lambda: self.client(1).info("clients")["blocked_clients"] == 1, "the client to wait")
                pipe = client.pipeline(transaction=True)
                for words in commands:
                    pipe.execute_command(*words)
                pipe.execute()
                with self.assertRaisesRegex(redis.ResponseError, error):
                    waiting.result()

    def test_what_a_dead_worker_had_is_taken_over(self):
        client = self.client()
        client.xgroup_create("left", "g", "0", mkstream=True)
        ids = [client.xadd("left", {"n": n}) for n in range(3)]
        client.xreadgroup("g", "dead", {"left": ">"})
        self.assertEqual(client.xpending("left", "g")["consumers"], [{"name": "dead", "pending": 3}])
        _, claimed, _ = client.xautoclaim("left", "g", "alive", 0, "0-0")
        self.assertEqual([entry_id for entry_id, _ in claimed], ids)
        self.assertEqual([entry["times_delivered"] for entry in client.xpending_range("left", "g", "-", "+", 9, "alive")], [2] * 3)
        self.assertEqual({each["name"]: each["pending"] for each in client.xinfo_consumers("left", "g")}, {"alive": 3, "dead": 0})


if __name__ == "__main__":
    unittest.main(verbosity=2)
