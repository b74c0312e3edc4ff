"""Writes that are made only if the key is as somebody has seen it, by every door; of many at once, one goes through."""

import json
import threading
import unittest
import urllib.error
import urllib.request

import redis

from harness import HTTP, OK, REFUSED, RESP, USAGE, Cluster


class ConditionsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(flags=("--durability", "os"))
        cls.addClassCleanup(cls.cluster.close)
        cls.n1, cls.n2, cls.n3 = cls.cluster.nodes

    def http(self, node, method, path, body=None, **headers):
        """Status, ETag, body."""
        request = urllib.request.Request(
            "http://%s:%d%s" % (node.address, HTTP, path), body, method=method,
            headers={name.replace("_", "-"): text for name, text in headers.items()})
        try:
            with urllib.request.urlopen(request, timeout=30) as reply:
                return reply.status, reply.headers["ETag"], reply.read()
        except urllib.error.HTTPError as error:
            with error:
                return error.code, error.headers["ETag"], error.read()

    def test_http_writes_what_was_seen_and_no_more(self):
        for bucket in ("carts", "redis"):  # with siblings, and where the last writer wins
            path = "/kv/%s/http" % bucket
            self.assertEqual(self.http(self.n1, "PUT", path, b"a", If_Match="*")[0], 412)
            status, first, _ = self.http(self.n1, "PUT", path, b"a", If_None_Match="*")
            self.assertEqual(status, 204)
            self.assertEqual(self.http(self.n2, "PUT", path, b"b", If_None_Match="*")[:2], (412, first))
            self.assertEqual(self.http(self.n2, "GET", path), (200, first, b"a"))
            self.assertEqual(self.http(self.n3, "GET", path, If_None_Match=first), (304, first, b""))
            status, second, _ = self.http(self.n3, "PUT", path, b"b", If_Match=first)
            self.assertEqual(status, 204)
            self.assertEqual(self.http(self.n1, "DELETE", path, If_Match=first)[:2], (412, second))
            self.assertEqual(self.http(self.n1, "GET", path), (200, second, b"b"))
            self.assertEqual(self.http(self.n1, "DELETE", path, If_Match='"x", ' + second)[0], 204)
            self.assertEqual(self.http(self.n2, "GET", path, If_Match=second)[0], 412)

    def test_a_plain_write_and_one_of_redis_change_the_version(self):
        client = redis.Redis(self.n1.address, RESP, socket_timeout=30)
        self.addCleanup(client.close)
        seen = set()
        for write in (lambda: client.set("k", "1"), lambda: client.incr("k"), lambda: client.expire("k", 1000),
                      lambda: client.delete("k"), lambda: client.hset("k", mapping={"a": 1, "b": 2}),
                      lambda: client.hdel("k", "b")):
            write()
            version = self.http(self.n2, "GET", "/kv/redis/k")[1]
            self.assertNotIn(version, seen)
            seen.add(version)
        self.assertEqual(self.http(self.n3, "PUT", "/kv/redis/k", b"v", If_Match=version)[0], 204)
        self.assertEqual(client.get("k"), b"v")

    def test_eddyctl_takes_the_version_that_get_shows(self):
        self.assertEqual(self.n1.put("ctl", "a", "--if-version", "none"), OK)
        self.assertEqual(self.n1.put("ctl", "b", "--if-version", "none"), REFUSED)
        shown = json.loads(self.n2.ctl("get", "ctl", "--json").stdout)["version"]
        self.assertIn(shown.encode(), self.n3.ctl("get", "ctl", "--show-version").stderr)
        self.assertEqual(self.n2.put("ctl", "b", "--if-version", shown), OK)
        refused = self.n3.ctl("del", "ctl", "--if-version", shown)
        self.assertEqual(refused.returncode, REFUSED)
        self.assertIn(b"nothing was written", refused.stderr)
        self.assertEqual(self.n1.get("ctl"), "b")
        self.assertEqual(self.n1.put("ctl", "c", "--if-version", "b"), USAGE)
        self.assertEqual(self.n1.put("ctl", "c", "--if-version", shown, "--blind"), USAGE)

    def test_of_many_who_have_seen_the_same_one_writes(self):
        self.assertEqual(self.http(self.n1, "PUT", "/kv/carts/race", b"0")[0], 204)
        for turn in range(10):
            _, version, _ = self.http(self.n1, "GET", "/kv/carts/race")
            wrote = []

            def write(k, version=version, wrote=wrote):
                node = self.cluster.nodes[k % 3]
                wrote.append((self.http(node, "PUT", "/kv/carts/race", b"%d" % k, If_Match=version)[0], k))

            threads = [threading.Thread(target=write, args=(k,)) for k in range(6)]
            for thread in threads:
                thread.start()
            for thread in threads:
                thread.join()
            winners = [k for status, k in wrote if status == 204]
            self.assertEqual(sorted(status for status, _ in wrote), [204] + [412] * 5, turn)
            self.assertEqual(self.http(self.n2, "GET", "/kv/carts/race")[2], b"%d" % winners[0])

    def test_redis_clients_compare_values(self):
        client = redis.Redis(self.n3.address, RESP, socket_timeout=30, decode_responses=True)
        self.addCleanup(client.close)
        ask = client.execute_command
        self.assertIsNone(ask("SET", "lock", "me", "IFEQ", "nobody"))
        self.assertTrue(ask("SET", "lock", "me", "IFNE", "you"))
        digest = ask("DIGEST", "lock")
        self.assertEqual(ask("DELEX", "lock", "IFDNE", digest), 0)
        self.assertEqual(ask("DELIFEQ", "lock", "you"), 0)
        self.assertEqual(ask("DELEX", "lock", "IFDEQ", digest), 1)


if __name__ == "__main__":
    unittest.main()
