"""Collections that lie in several records: a Redis client cannot tell, whichever node it asks and whoever was away; everything that
lists, moves or ends keys takes them for one; and what both sides of a partition made of one becomes one again."""

import contextlib
import json
import pathlib
import random
import re
import shutil
import tempfile
import unittest

import harness
from harness import OK, Cluster, RespError

MANY = 5_000


def pipelined(client, commands):
    """Their replies; some at a time, so that neither side waits for the other to read."""
    replies = []
    for at in range(0, len(commands), 200):
        batch = commands[at:at + 200]
        for words in batch:
            client.send(*words)
        replies += [client.receive() for _ in batch]
    return replies


def name(i):
    return b"element:%d" % i


def walk(client, command, key, *options):
    found, cursor, pages = [], b"0", 0
    while True:
        cursor, page = client.ask(command, key, cursor, "COUNT", 100, *options)
        found += page
        pages += 1
        if cursor == b"0":
            return found, pages


class LargeCollectionsTest(unittest.TestCase):
    def done(self, ended):
        self.assertEqual(ended.returncode, OK, ended)
        return ended.stdout

    def fill(self, client):
        """One of each type, and a small key beside them."""
        replies = pipelined(client, [("SADD", "set", name(i)) for i in range(MANY)])
        self.assertEqual(replies, [1] * MANY)
        pipelined(client, [("HSET", "hash", *(word for i in range(at, at + 50) for word in (name(i), i))) for at in range(0, MANY, 50)])
        pipelined(client, [("ZADD", "zset", *(word for i in range(at, at + 500) for word in (i, name(i)))) for at in range(0, MANY, 500)])
        pipelined(client, [("RPUSH", "list", i) for i in range(MANY)])
        client.ask("SET", "text", "hello")

    def test_small_changes_reach_the_disk_as_patches_and_survive_a_kill_of_all_nodes(self):
        def log_bytes(node):
            logs = pathlib.Path(node.directory).glob("*.log")
            return sum(len(log.read_bytes().rstrip(b"\0")) for log in logs)

        with Cluster(3) as cluster:
            fields = {name(i): b"x" * 100 for i in range(100)}
            with cluster.nodes[0].resp() as client:
                client.ask("HSET", "hash", *(word for pair in fields.items() for word in pair))
                for i in range(100):
                    fields[name(i)] = b"%d" % i + b"y" * 100
                    client.ask("HSET", "hash", name(i), fields[name(i)])
            for node in cluster.nodes:
                node.kill()
            # A hundred whole records would have 1.2 MB.
            self.assertLess(sorted(map(log_bytes, cluster.nodes))[1], 300_000)
            cluster.start()
            with cluster.nodes[1].resp() as client:
                self.assertEqual(client.ask("HMGET", "hash", *fields), list(fields.values()))

    def test_no_client_can_tell_a_large_collection(self):
        with Cluster(3) as cluster:
            n1, n2, n3 = cluster.nodes
            with n1.resp() as a, n2.resp() as b, n3.resp() as c:
                self.fill(a)
                elements = {name(i) for i in range(MANY)}
                for client in (a, b, c):
                    self.assertEqual(client.ask("SCARD", "set"), MANY)
                    self.assertEqual(client.ask("HLEN", "hash"), MANY)
                    self.assertEqual(client.ask("ZCARD", "zset"), MANY)
                    self.assertEqual(client.ask("LLEN", "list"), MANY)
                    self.assertEqual(client.ask("SMISMEMBER", "set", name(0), name(MANY - 1), "other"), [1, 1, 0])
                    self.assertEqual(client.ask("HGET", "hash", name(4711)), b"4711")
                    self.assertEqual(client.ask("ZSCORE", "zset", name(4711)), b"4711")
                    self.assertEqual(client.ask("ZRANK", "zset", name(4711)), 4711)
                    self.assertEqual(client.ask("LINDEX", "list", 4711), b"4711")
                    self.assertEqual(client.ask("LRANGE", "list", -3, -1), [b"%d" % i for i in range(MANY - 3, MANY)])
                    self.assertEqual(client.ask("LRANGE", "list", 0, -1), [b"%d" % i for i in range(MANY)])
                    self.assertEqual(set(client.ask("SMEMBERS", "set")), elements)
                    self.assertEqual(len(client.ask("HGETALL", "hash")), 2 * MANY)
                    self.assertEqual([client.ask("TYPE", key) for key in ("set", "hash", "zset", "list", "text")],
                                     [b"set", b"hash", b"zset", b"list", b"string"])
                    for command, key, words in (("SSCAN", "set", 1), ("HSCAN", "hash", 2), ("ZSCAN", "zset", 2)):
                        found, pages = walk(client, command, key)
                        self.assertEqual(set(found[::words]), elements)
                        self.assertGreater(pages, 10)
                    self.assertEqual(set(walk(client, "ZSCAN", "zset", "NOSCORES")[0]), elements)
                    self.assertEqual(sorted(client.ask("KEYS", "*")), [b"hash", b"list", b"set", b"text", b"zset"])
                    self.assertEqual(client.ask("DBSIZE"), 5)
                    self.assertEqual(client.ask("OBJECT", "ENCODING", "hash"), b"hashtable")
                    self.assertGreater(client.ask("MEMORY", "USAGE", "set"), 20 * MANY)
                    for words in (("GET", "set"), ("HGET", "set", "x"), ("INCR", "list"), ("SADD", "hash", "x")):
                        with self.assertRaisesRegex(RespError, "WRONGTYPE"):
                            client.ask(*words)

                # Moves, copies and what is made of others.
                self.assertEqual(a.ask("RENAME", "set", "{set}2"), b"OK")
                self.assertEqual((b.ask("EXISTS", "set"), b.ask("SCARD", "{set}2")), (0, MANY))
                self.assertEqual(b.ask("COPY", "hash", "copied"), 1)
                self.assertEqual(c.ask("HLEN", "copied"), MANY)
                self.assertEqual(c.ask("RESTORE", "restored", 0, a.ask("DUMP", "zset")), b"OK")
                self.assertEqual(a.ask("ZRANGE", "restored", -1, -1, "WITHSCORES"), [name(MANY - 1), b"%d" % (MANY - 1)])
                a.ask("SADD", "{set}few", name(1), name(2), "other")
                self.assertEqual(sorted(b.ask("SINTER", "{set}few", "{set}2")), [name(1), name(2)])
                self.assertEqual(b.ask("SDIFFSTORE", "{set}rest", "{set}2", "{set}few"), MANY - 2)
                self.assertEqual(a.ask("SCARD", "{set}rest"), MANY - 2)
                self.assertEqual(a.ask("SORT", "list", "DESC", "LIMIT", 0, 2), [b"%d" % (MANY - 1), b"%d" % (MANY - 2)])

                # Programs see them, and change them.
                script = "redis.call('SADD', KEYS[1], 'x'); redis.call('SREM', KEYS[1], ARGV[1]); return redis.call('SCARD', KEYS[1])"
                self.assertEqual(c.ask("EVAL", script, 1, "{set}2", name(7)), MANY)
                b.ask("MULTI")
                b.ask("RPUSH", "list", "last")
                b.ask("LPOP", "list")
                b.ask("LLEN", "list")
                self.assertEqual(b.ask("EXEC"), [MANY + 1, b"0", MANY])
                self.assertEqual((a.ask("SISMEMBER", "{set}2", name(7)), a.ask("LINDEX", "list", -1)), (0, b"last"))

                # They end as one.
                self.assertEqual(a.ask("DEL", "{set}2", "copied", "restored", "{set}rest", "{set}few"), 5)
                self.assertEqual(b.ask("SET", "hash", "text"), b"OK")
                self.assertEqual(c.ask("GET", "hash"), b"text")
                self.assertEqual(c.ask("DEL", "hash"), 1)
                self.assertEqual(a.ask("PEXPIRE", "zset", 1), 1)
                harness.wait_until(lambda: b.ask("EXISTS", "zset") == 0, "the sorted set to expire")
                self.assertEqual((b.ask("HSET", "hash", "f", "v"), b.ask("ZADD", "zset", 1, "m"), b.ask("SADD", "{set}2", "m")), (1, 1, 1))
                for client in (a, b, c):
                    self.assertEqual(client.ask("HGETALL", "hash"), [b"f", b"v"])
                    self.assertEqual(client.ask("ZRANGE", "zset", 0, -1), [b"m"])
                    self.assertEqual(client.ask("SMEMBERS", "{set}2"), [b"m"])
                    self.assertEqual(sorted(client.ask("KEYS", "*")), [b"hash", b"list", b"text", b"zset", b"{set}2"])
                self.assertEqual(a.ask("FLUSHALL"), b"OK")
                self.assertEqual((b.ask("DBSIZE"), b.ask("LLEN", "list")), (0, 0))

    def test_a_stream_is_longer_than_a_record_and_outlives_its_nodes(self):
        # 72 MB either way. Each entry rewrites its chunk, so fewer and larger ones cost less.
        step = 500 if harness.LONG else 50
        entries, text, first_unread = 9 * step, b"x" * (8_000_000 // step), b"%d-0" % (6 * step + 1)
        with Cluster(3) as cluster:
            with cluster.nodes[0].resp() as client:
                for i in range(entries):
                    client.ask("XADD", "log", i + 1, "text", text)
                client.ask("XGROUP", "CREATE", "log", "group", 6 * step)
                self.assertEqual(client.ask("XREADGROUP", "GROUP", "group", "ann", "COUNT", 1, "STREAMS", "log", ">")[0][1][0][0], first_unread)
            for node in cluster.nodes:
                node.kill()
                node.restart()
            with cluster.nodes[1].resp() as client, cluster.nodes[2].resp() as waiting:
                def length():
                    with contextlib.suppress(RespError):
                        return client.ask("XLEN", "log")
                self.assertEqual(harness.wait_until(length, "the chunks to be counted"), entries)
                self.assertEqual(client.ask("XAUTOCLAIM", "log", "group", "bob", 0, 0)[1], [[first_unread, [b"text", text]]])
                waiting.send("XREAD", "BLOCK", 0, "STREAMS", "log", entries)
                last = client.ask("XADD", "log", "MAXLEN", entries, "*", "text", "last")
                self.assertEqual(waiting.receive(), [[b"log", [[last, [b"text", b"last"]]]]])
                for words in (("XRANGE", "log", "-", "+"), ("XTRIM", "log", "MAXLEN", 1)):
                    with self.assertRaisesRegex(RespError, "smaller COUNT, or trim in steps"):
                        client.ask(*words)
                self.assertEqual([client.ask("XTRIM", "log", "MAXLEN", "~", 1, "LIMIT", step) for _ in range(9)], [step] * 8 + [step - 1])
                self.assertEqual(waiting.ask("XRANGE", "log", "-", "+"), [[last, [b"text", b"last"]]])

    def test_pending_entries_outlive_a_restart_and_a_copy(self):
        with Cluster(3) as cluster:
            with cluster.nodes[0].resp() as client:
                pipelined(client, [("XADD", "jobs", i, "job", i) for i in range(1, 1_001)])
                client.ask("XGROUP", "CREATE", "jobs", "workers", 0)
                for consumer in ("ann", "bob"):
                    client.ask("XREADGROUP", "GROUP", "workers", consumer, "COUNT", 500, "STREAMS", "jobs", ">")
                self.assertEqual(client.ask("XACK", "jobs", "workers", 1, 400, 1_000, 1_001), 3)
            for node in cluster.nodes:
                node.kill()
                node.restart()
            with cluster.nodes[1].resp() as client:
                def summary(key):
                    with contextlib.suppress(RespError):
                        return client.ask("XPENDING", key, "workers")
                expected = [997, b"2-0", b"999-0", [[b"ann", b"498"], [b"bob", b"499"]]]
                self.assertEqual(harness.wait_until(lambda: summary("jobs"), "the stream to have a leader"), expected)
                client.ask("RESTORE", "copy", 0, client.ask("DUMP", "jobs"))
                self.assertEqual(summary("copy"), expected)
                self.assertEqual(client.ask("XGROUP", "DELCONSUMER", "jobs", "workers", "ann"), 498)
                self.assertEqual(client.ask("XPENDING", "jobs", "workers", "-", "+", 1)[0][:2], [b"501-0", b"bob"])

    def test_a_node_holds_only_so_much_of_a_collection_at_a_time(self):
        fields, value = [name(i) for i in range(1_500)], b"v" * 50_000
        with Cluster(1, flags=("--memory-limit", "256MiB")) as cluster, cluster.nodes[0].resp() as client:
            for field in fields:
                client.ask("HSET", "hash", field, value)
            for words in (("HDEL", "hash", *fields), ("HMGET", "hash", *fields)):
                with self.assertRaisesRegex(RespError, "nothing done: .* take fewer at a time"):
                    client.ask(*words)
            client.ask("MULTI")
            pipelined(client, [("HDEL", "hash", field) for field in fields])
            with self.assertRaisesRegex(RespError, "nothing done: .* take fewer at a time"):
                client.ask("EXEC")
            self.assertEqual(client.ask("HLEN", "hash"), len(fields))
            self.assertLess(len(client.ask("HSCAN", "hash", 0, "COUNT", len(fields))[1]), len(fields))
            # As the error proposes.
            self.assertEqual([client.ask("HDEL", "hash", *fields[at:at + 50]) for at in range(0, len(fields), 50)], [50] * 30)
            self.assertEqual(client.ask("EXISTS", "hash"), 0)

    def test_walks_are_bounded_and_wait_for_each_other(self):
        with Cluster(2) as cluster, contextlib.ExitStack() as opened:
            clients = [opened.enter_context(cluster.nodes[0].resp()) for _ in range(8)]
            clients[0].ask("SET", "one", 1)
            for client in clients:
                client.send("KEYS", "*")
            self.assertEqual([client.receive() for client in clients], [[b"one"]] * len(clients))
            pipelined(clients[0], [("SET", name(i), i) for i in range(30_000)])
            pages = [clients[0].ask("SCAN", 0, "MATCH", "one")]
            while pages[-1][0] != b"0":
                pages.append(clients[0].ask("SCAN", pages[-1][0], "MATCH", "one"))
            self.assertEqual([key for _, page in pages for key in page], [b"one"])
            self.assertIn(len(pages), range(2, 6))

    def test_nobody_counts_anew_because_the_first_owner_is_slow(self):
        with Cluster(4, flags=("--enable-fault-injection",)) as cluster, contextlib.ExitStack() as opened:
            clients = [opened.enter_context(node.resp()) for node in cluster.nodes]

            def edits():
                """Whoever has counted a key writes his name into it."""
                return [int(re.search(rb"\nedits:(\d+)", client.ask("INFO", "eddy"))[1]) for client in clients]
            clients[0].ask("SADD", "set", *map(name, range(300)))
            self.assertEqual({client.ask("SCARD", "set") for client in clients * 50}, {300})
            before = edits()
            first = cluster.nodes[before.index(max(before))]
            others = [node for node in cluster.nodes if node is not first]
            # Otherwise the slow node's penalty hands the key over after about two seconds, and a new leader has to count it.
            for node in others:
                self.done(first.ctl("leader", "avoid", node.name))
            self.done(first.ctl("faults", "set", json.dumps([{"peer": node.name, "delay_ms": 250} for node in others])))
            self.assertEqual({client.ask("SCARD", "set") for client in clients * 2}, {300})
            self.assertEqual(edits(), before)

    def test_queues_lose_nothing_and_give_nothing_twice(self):
        with Cluster(3) as cluster:
            clients = [node.resp() for node in cluster.nodes]
            popped = []
            for at in range(0, MANY, 100):
                pusher = clients[at // 100 % 3]
                pipelined(pusher, [("RPUSH", "queue", i) for i in range(at, at + 100)])
                popped += pipelined(clients[random.randrange(3)], [("LPOP", "queue")] * 60)
            popped += pipelined(clients[0], [("LPOP", "queue")] * (MANY - len(popped)))
            self.assertEqual(popped, [b"%d" % i for i in range(MANY)])
            self.assertEqual([client.ask("EXISTS", "queue") for client in clients], [0, 0, 0])
            for client in clients:
                client.close()

    def test_they_outlive_nodes_and_partitions(self):
        with Cluster(4, flags=("--enable-fault-injection",)) as cluster:
            n1, n2, n3, n4 = cluster.nodes
            with n1.resp() as client:
                pipelined(client, [("SADD", "set", name(i)) for i in range(1_000)])
                client.ask("SADD", "late", "0")

            def cut(apart):
                for side, others in (((n1, n2), (n3, n4)), ((n3, n4), (n1, n2))):
                    for node in side:
                        rules = [{"peer": o.name, "drop": True, "tunnel": False} for o in others] if apart else []
                        self.done(node.ctl("faults", "set", json.dumps(rules)))
                for node in cluster.nodes:
                    harness.wait_until(lambda node=node: self.reached_by(node) == (2 if apart else 4), "%s to notice" % node.name)

            cut(True)
            with n1.resp() as left, n3.resp() as right:
                # Both have it in several records; of the other one neither had before.
                pipelined(left, [("SADD", "set", b"left:%d" % i) for i in range(1_000)] + [("SREM", "set", name(i)) for i in range(100)])
                pipelined(right, [("SADD", "set", b"right:%d" % i) for i in range(1_000)] +
                          [("SREM", "set", name(i)) for i in range(50, 150)])
                pipelined(left, [("SADD", "late", i) for i in range(600)])
                pipelined(right, [("SADD", "late", i) for i in range(400, 1_000)])
            cut(False)
            self.done(n1.ctl("hints", "wait"))
            self.done(n1.ctl("repair", "--all", "--wait"))
            expected = {name(i) for i in range(150, 1_000)} | {b"%s:%d" % (side, i) for side in (b"left", b"right") for i in range(1_000)}
            for node in cluster.nodes:
                with node.resp() as client:
                    self.assertEqual(set(client.ask("SMEMBERS", "set")), expected)
                    self.assertEqual(client.ask("SCARD", "set"), len(expected))
                    self.assertEqual((client.ask("SCARD", "late"), len(client.ask("SMEMBERS", "late"))), (1_000, 1_000))

            # Whoever runs its commands now has to count it first.
            for node in cluster.nodes:
                other = cluster.nodes[node is n1]
                node.kill()
                with other.resp() as client:
                    harness.wait_until(lambda: self.reached_by(other) == 3, "the others to notice")
                    self.assertEqual(client.ask("SADD", "set", node.name), 1)
                    expected.add(node.name.encode())
                    self.assertEqual(client.ask("SCARD", "set"), len(expected))
                node.start()
                node.wait_ready()
                harness.wait_until(lambda: self.reached_by(other) == 4, "it to be back")
            with n2.resp() as client:
                self.assertEqual(set(client.ask("SMEMBERS", "set")), expected)

    def reached_by(self, node):
        return sum(member["reachable"] for member in json.loads(node.ctl("members", "--json").stdout)["members"])

    def test_operators_see_one_key(self):
        folder = tempfile.mkdtemp(prefix="eddy-large-")
        self.addCleanup(shutil.rmtree, folder)
        with Cluster(2) as cluster:
            n1, n2 = cluster.nodes
            with n1.resp() as client:
                self.fill(client)
                pipelined(client, [("XADD", "stream", i + 1, "number", i) for i in range(MANY)])
            self.assertEqual(sorted(self.done(n2.ctl("keys", "--bucket", "redis")).split()), [b"hash", b"list", b"set", b"stream", b"text", b"zset"])
            self.assertEqual(len(json.loads(self.done(n2.ctl("get", "hash", "--bucket", "redis")))), MANY)
            exported = self.done(n1.ctl("export", "--bucket", "redis"))
            self.assertEqual(exported.count(b"\n"), 6)
            self.done(n1.ctl("backup", "create", folder))
            self.assertEqual(n1.ctl("del", "list", "--bucket", "redis").returncode, OK)
            with n2.resp() as client:
                self.assertEqual((client.ask("LLEN", "list"), client.ask("EXISTS", "list")), (0, 0))
        for bring in (lambda node: node.ctl("import", "-", stdin=exported), lambda node: node.ctl("backup", "restore", folder)):
            with Cluster(2) as target:
                n1, n2 = target.nodes
                self.done(bring(n1))
                self.assertEqual(self.done(n1.ctl("export", "--bucket", "redis")), exported)
                with n2.resp() as client:
                    self.assertEqual(client.ask("SADD", "set", name(1), "more"), 1)
                    self.assertEqual((client.ask("SCARD", "set"), client.ask("LLEN", "list")), (MANY + 1, MANY))
                    self.assertEqual(client.ask("RPOP", "list"), b"%d" % (MANY - 1))
                    self.assertEqual(client.ask("XLEN", "stream"), MANY)
                    self.assertEqual(client.ask("XRANGE", "stream", 4000, "+", "COUNT", 1), [[b"4000-0", [b"number", b"3999"]]])


class ManyRecordsTest(unittest.TestCase):
    def test_one_command_changes_ten_thousand_records_on_all_replicas(self):
        keys = [b"{tag}%d" % i for i in range(10_000)]
        with Cluster(3) as cluster, cluster.nodes[0].resp() as client:
            self.assertEqual(client.ask("EVAL", "for _, key in ipairs(KEYS) do redis.call('SET', key, 1) end return #KEYS", len(keys), *keys),
                             len(keys))
            self.assertEqual(client.ask("EXISTS", *keys), len(keys))


if __name__ == "__main__":
    unittest.main()
