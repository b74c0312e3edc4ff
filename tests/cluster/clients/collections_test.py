"""Hashes, sets, sorted sets, lists and numbers beyond the Redis door, also those that both sides of a partition have changed: a Redis
client reads the same after an export and an import, and after a backup and a restore; eddyctl and HTTP show them, and explain who
lacks what."""

import json
import shutil
import tempfile
import unittest
import urllib.error
import urllib.request

import harness
from harness import HTTP, OK, Cluster

LATER_MS = 4_102_444_800_000  # the year 2100
KEYS = ("hash", "set", "zset", "list", "number", "text", "mixed")


def write(client):
    for words in (
            ("HSET", "hash", "apples", "2", "pears", "1", b"\xff", b"\x00"), ("HINCRBY", "hash", "apples", "5"),
            ("HPEXPIREAT", "hash", LATER_MS, "FIELDS", "1", "pears"), ("PEXPIREAT", "hash", LATER_MS + 7),
            ("SADD", "set", "a", "b", b"\xff", ""), ("ZADD", "zset", "1.5", "a", "inf", "b", "-2", "c"),
            ("ZINCRBY", "zset", "0.1", "a"), ("RPUSH", "list", "a", "b", "a", ""), ("LPUSH", "list", "first"),
            ("INCRBY", "number", "5"), ("SET", "text", "hello"), ("PEXPIREAT", "text", LATER_MS)):
        client.ask(*words)


def read(client, key):
    """All that a client can see of it."""
    kind = client.ask("TYPE", key)
    seen = [kind, client.ask("PEXPIRETIME", key)]
    if kind == b"hash":
        words = client.ask("HGETALL", key)
        seen.append(sorted(zip(words[::2], words[1::2])))
        fields = sorted(words[::2])
        seen.append(client.ask("HPEXPIRETIME", key, "FIELDS", len(fields), *fields))
    elif kind == b"set":
        seen.append(sorted(client.ask("SMEMBERS", key)))
    elif kind == b"zset":
        seen.append(client.ask("ZRANGE", key, "0", "-1", "WITHSCORES"))
    elif kind == b"list":
        seen.append(client.ask("LRANGE", key, "0", "-1"))
    else:
        seen.append(client.ask("GET", key))
    return seen


def read_all(node):
    with node.resp() as client:
        return {key: read(client, key) for key in KEYS}


def http(node, target, method="GET", body=None, headers=None):
    request = urllib.request.Request("http://%s:%d/kv/redis/%s" % (node.address, HTTP, target), body, headers or {}, method=method)
    try:
        with urllib.request.urlopen(request, timeout=30) as reply:
            return reply.status, reply.headers, reply.read()
    except urllib.error.HTTPError as error:
        with error:
            return error.code, error.headers, error.read()


class CollectionsTest(unittest.TestCase):
    def setUp(self):
        self.folder = tempfile.mkdtemp(prefix="eddy-collections-")
        self.addCleanup(shutil.rmtree, self.folder)

    def done(self, ended):
        self.assertEqual(ended.returncode, OK, ended)
        return ended.stdout

    def cut(self, *sides):
        """So that nobody hears those on the other sides; one side: the network is whole again."""
        others = {node.name: {other.name for side in sides if node not in side for other in side} for side in sides for node in side}
        nodes = [node for side in sides for node in side]
        for node in nodes:
            self.done(node.ctl("faults", "set", json.dumps([{"peer": name, "drop": True, "tunnel": False} for name in others[node.name]])))
        for node in nodes:
            harness.wait_until(lambda node=node: self.missed_by(node) == others[node.name], "%s to notice" % node.name)

    def missed_by(self, node):
        members = json.loads(node.ctl("members", "--json").stdout)["members"]
        return {member["name"] for member in members if not member["reachable"]}

    def test_what_both_sides_of_a_partition_made_reads_the_same_elsewhere(self):
        with Cluster(4, flags=("--enable-fault-injection",)) as cluster:
            n1, n2, n3, n4 = cluster.nodes
            with n1.resp() as client:
                write(client)
            self.done(n1.ctl("repair", "--all", "--wait"))
            self.cut((n1, n2), (n3, n4))
            with n1.resp() as left, n3.resp() as right:
                for client, side, count in ((left, "left", 10), (right, "right", 20)):
                    client.ask("HINCRBY", "hash", "apples", count)
                    client.ask("HSET", "hash", side, "1")
                    client.ask("SADD", "set", side)
                    client.ask("ZINCRBY", "zset", count, "a")
                    client.ask("RPUSH", "list", side)
                    client.ask("INCRBY", "number", count)
                left.ask("SREM", "set", "b")
                left.ask("HSET", "mixed", "f", "v")
                right.ask("SADD", "mixed", "m")
            said = n1.ctl("explain", "set", "--bucket", "redis").stdout.decode()
            for sentence in ("lacks 'left'.", "lacks 'right'.", "still has 'b', which was removed elsewhere.", "Not converged."):
                self.assertIn(sentence, said)
            self.cut(cluster.nodes)
            self.done(n1.ctl("hints", "wait"))
            self.done(n1.ctl("repair", "--all", "--wait"))

            before = read_all(n1)
            self.assertEqual(before["hash"][2], sorted([(b"apples", b"37"), (b"pears", b"1"), (b"\xff", b"\x00"), (b"left", b"1"),
                                                        (b"right", b"1")]))
            self.assertEqual(before["set"][2], [b"", b"a", b"left", b"right", b"\xff"])
            self.assertEqual(before["number"][2], b"35")
            self.assertEqual(len(before["list"][2]), 7)
            self.assertEqual(before["mixed"][0], b"hash")
            self.assertEqual(read_all(n4), before)
            exported = self.done(n1.ctl("export", "--bucket", "redis"))
            self.assertEqual(exported.count(b"\n"), len(KEYS))
            self.done(n2.ctl("backup", "create", self.folder))

        with Cluster(2) as target:
            n1, n2 = target.nodes
            for node in target.nodes:
                self.done(node.ctl("import", "-", stdin=exported))
                self.assertEqual(read_all(n1), before)
                self.assertEqual(self.done(node.ctl("export", "--bucket", "redis")), exported)
            # They live on as what they were, and an import brings back what was exported.
            with n2.resp() as client:
                self.assertEqual(client.ask("HINCRBY", "hash", "apples", "1"), 38)
                self.assertEqual(client.ask("INCR", "number"), 36)
                self.assertEqual(client.ask("RPUSH", "list", "last"), 8)
                self.assertEqual(client.ask("DEL", "zset"), 1)
                self.assertEqual(client.ask("SET", "set", "text"), b"OK")
            self.done(n1.ctl("import", "-", stdin=exported))
            self.assertEqual(read_all(n2), before)

        with Cluster(2) as target:
            n1, n2 = target.nodes
            self.done(n1.ctl("backup", "restore", self.folder))
            self.assertEqual(read_all(n2), before)
            self.assertIn(b"no keys restored", self.done(n2.ctl("backup", "restore", self.folder)))
            with n2.resp() as client:
                client.ask("DEL", *KEYS)
            self.done(n1.ctl("backup", "restore", self.folder, "--over-deletes"))
            self.assertEqual(read_all(n1), before)
            with n1.resp() as client:
                self.assertEqual(client.ask("INCR", "number"), 36)

    def test_the_other_doors_show_and_replace_them(self):
        with Cluster(1) as cluster:
            node = cluster.nodes[0]
            with node.resp() as client:
                write(client)
                client.ask("HDEL", "hash", b"\xff")

                def get(key, *flags):
                    return json.loads(self.done(node.ctl("get", key, "--bucket", "redis", *flags)))

                shown = {"hash": {"apples": "7", "pears": "1"}, "set": ["a", "b", {"base64": "/w=="}, ""],
                         "zset": [["c", -2], ["a", 1.6], ["b", "inf"]], "list": ["first", "a", "b", "a", ""]}
                for key, value in shown.items():
                    self.assertEqual(get(key), value)
                    self.assertEqual((get(key, "--json")["type"], get(key, "--json")["value"]), (key, value))
                    status, headers, body = http(node, key)
                    self.assertEqual((status, headers["X-Eddy-Type"], json.loads(body)), (200, key, value))
                    everything = json.loads(http(node, key + "?all=true")[2])
                    self.assertEqual((everything["siblings"][0]["type"], everything["siblings"][0]["value"]), (key, value))
                    self.assertGreater(json.loads(http(node, key + "?values=false")[2])["siblings"][0]["bytes"], 0)
                self.assertEqual(http(node, "hash")[1]["X-Eddy-Expires-At-Ms"], str(LATER_MS + 7))
                self.assertEqual(http(node, "number")[2], b"5")
                self.assertEqual(node.get("number", "--bucket", "redis"), "5")

                # As SET and DEL do.
                self.assertEqual(node.put("hash", "text", "--bucket", "redis"), OK)
                self.assertEqual(client.ask("GET", "hash"), b"text")
                self.assertEqual(http(node, "set", "PUT", b"text")[0], 204)
                self.assertEqual(client.ask("GET", "set"), b"text")
                self.assertEqual(http(node, "zset", "DELETE", None, {"X-Eddy-Context": http(node, "zset")[1]["X-Eddy-Context"]})[0], 204)
                self.assertEqual(http(node, "zset")[0], 404)
                self.assertEqual(node.ctl("del", "list", "--bucket", "redis").returncode, OK)
                self.assertEqual(client.ask("TYPE", "list"), b"none")

    def test_an_import_takes_what_people_write(self):
        with Cluster(1) as cluster:
            node = cluster.nodes[0]
            lines = (b'{"key":"h","type":"hash","value":{"a":"1"}}\n{"key":"z","type":"zset","value":{"ann":5}}\n'
                     b'{"key":"l","type":"list","value":["x","x"]}\n{"key":"h2","type":"hash","value":{"a":"1"}}\n'
                     b'{"key":"h2","value":"replaced"}\n')
            self.done(node.ctl("import", "-", "--into", "redis", stdin=lines))
            with node.resp() as client:
                self.assertEqual(client.ask("HGETALL", "h"), [b"a", b"1"])
                self.assertEqual(client.ask("ZSCORE", "z", "ann"), b"5")
                self.assertEqual(client.ask("LRANGE", "l", "0", "-1"), [b"x", b"x"])
                self.assertEqual(client.ask("GET", "h2"), b"replaced")
            wrong = node.ctl("import", "-", stdin=b'{"key":"h","value":{"a":"1"}}\n')
            self.assertEqual(wrong.returncode, harness.PARTIAL, wrong)
            self.assertIn(b'add "type":"hash"', wrong.stderr)

            # A large one travels in parts, and its elements are no siblings that somebody has to resolve.
            elements = json.dumps(["%d:%s" % (number, "v" * 2000) for number in range(12000)])
            self.done(node.ctl("import", "-", "--into", "redis", "--timeout", "60s", seconds=120,
                               stdin=b'{"key":"large","type":"set","value":%s}\n' % elements.encode()))
            with node.resp() as client:
                self.assertEqual(client.ask("SCARD", "large"), 12000)
            self.assertIn(b"none of", node.ctl("siblings", "top").stdout)
            self.done(node.ctl("get", "large", "--bucket", "redis", "--all", "--no-values"))


if __name__ == "__main__":
    unittest.main(verbosity=2)
