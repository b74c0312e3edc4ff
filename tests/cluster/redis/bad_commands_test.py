"""Every command on keys, with words that make little sense: alone, in a transaction and from a script, on small and large keys of each
type, in each kind of database. Each gets one reply, and no node is harmed."""

import os
import random
import unittest

import harness
from harness import OK, Cluster, RespClient, RespError

KEYS = ["{k}" + name for name in "text number absent hash set zset list stream Hash Set Zset List Stream".split()]
NUMBERS = [0, 0, 1, 1, 2, 3, 10, 200, -1, -2, -200, 1.5, "inf", "-inf", "nan", 2 ** 31, 2 ** 63 - 1, 1 - 2 ** 63, -2 ** 63, 2 ** 64 - 1]
WORDS = ["", "g", "g", *"""* - + $ > ~ (1 [1 1-1 5-* NX XX GT GET COUNT LIMIT MATCH LEFT RIGHT MIN MAX BEFORE WITHSCORES WITHVALUES BYSCORE BYLEX
    REV MAXLEN MINID STREAMS GROUP FORCE FULL IDLE EX PXAT FIELDS RANK BY STORE ALPHA WEIGHTS REPLACE AND NOT BIT SET u8 i64 km""".split()]
COMMANDS = 1500


class PatientClient(RespClient):
    def receive(self):
        """Errors are values, also within an array."""
        try:
            return super().receive()
        except RespError as error:
            return error


def fill(client):
    client.ask("DEL", *KEYS)
    client.ask("MSET", "{k}text", "text", "{k}number", 7)
    for named, size in ((str.lower, 4), (str.title, 400)):
        for command, name in (("HSET", "hash"), ("SADD", "set"), ("ZADD", "zset"), ("RPUSH", "list")):
            client.ask(command, "{k}" + named(name), *range(size))
        client.ask("EVAL", "for i = 1, ARGV[1] do redis.call('XADD', KEYS[1], i, 'f', i) end", 1, "{k}" + named("stream"), size)
        client.ask("XGROUP", "CREATE", "{k}" + named("stream"), "g", 0)


def commands_of(client):
    """Name, arity, and whether a key comes first."""
    rows = [row for command in client.ask("COMMAND") for row in (command, *command[9])]
    wanted = {b"readonly", b"write"}
    return [(row[0].decode().split("|"), row[1], row[3] != 0) for row in rows
            if wanted & set(row[2]) and not row[0].startswith((b"flush", b"function"))]


def draw(draws, commands):
    name, arity, has_key = draws.choice(commands)
    count = abs(arity) - len(name) + (draws.choice((0, 0, 1, 2, 3, 5)) if arity < 0 else 0)
    words = [draws.choice(draws.choice((NUMBERS, NUMBERS, WORDS, KEYS))) for _ in range(count)]
    if has_key and words:
        fitting = [key for key in KEYS if key[3].lower() == name[0][0].replace("x", "s")]
        words[0] = draws.choice(KEYS + 10 * fitting + ["", "k" * 70_000])
    return name + words


class BadCommandsTest(unittest.TestCase):
    def test_each_has_one_reply(self):
        draws = random.Random(int(os.environ.get("SEED", 1)))
        with Cluster(2) as cluster, PatientClient(cluster.nodes[0].address) as client:
            self.assertEqual(cluster.nodes[0].ctl("bucket", "create", "redis:2", "consistency=linearizable").returncode, OK)
            harness.wait_until(lambda: b"linearizable" in cluster.nodes[1].ctl("bucket", "list").stdout, "n2 to know the bucket")
            commands = commands_of(client)
            self.assertGreater(len(commands), 150)
            for number in range(3 * COMMANDS):
                if number % 250 == 0:
                    client.ask("SELECT", number // COMMANDS)
                    fill(client)
                words = draw(draws, commands)
                ways = [[["MULTI"], ["EXISTS", KEYS[0]], words, ["EXEC"]], [["EVAL", "return redis.pcall(unpack(ARGV))", 1, KEYS[0], *words]]]
                may_wait = words[0].startswith(("bl", "br", "bz"))
                sent = draws.choice(ways if may_wait else ways + [[words]])
                try:
                    last = [client.ask(*each) for each in (*sent, ["ECHO", number])][-1]
                except OSError as error:
                    last = error
                ended = [node.name for node in cluster.nodes if node.process.poll() is not None]
                self.assertEqual((last, ended), (b"%d" % number, []), [[str(word)[:40] for word in each] for each in sent])


if __name__ == "__main__":
    unittest.main()
