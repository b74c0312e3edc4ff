"""Two of five nodes are cut off. They take additions to keys whose primary replicas are all on the other side."""

import json
import os
import pathlib
import subprocess
import sys
import unittest

import harness
import toolchains
from http_keys_support import ask

ROOT = pathlib.Path(os.environ["EDDY_ROOT"])
sys.path.insert(0, str(ROOT / "client/python"))
from eddy_client import DELETE, Client, EddyError  # noqa: E402

# A refusal that waited for the client's timeout would outlast the test's.
FOR_EVER = 3600
JAVASCRIPT = """
const { Client, DELETE } = require(process.argv[1]);
const client = new Client(process.argv[2], { timeoutMs: 3600000 });
const key = process.argv[3];
const say = (error) => console.log(error.code);
(async () => {
  await client.update("default", key, () => DELETE).catch(say);
  await client.update("redis", key, () => "x").catch(say);
  await client.update("default", key, () => "figs", { onNoPrimary: () => console.log("no primary") });
  console.log((await client.get("default", key)).noPrimary);
  client.close();
})();
"""


class BlindAdditionsTest(unittest.TestCase):
    def test_the_smaller_side_takes_additions_and_refuses_the_rest(self):
        cluster = self.enterContext(harness.Cluster(nodes=5, flags=["--enable-fault-injection"]))
        self.small, self.large = cluster.nodes[:2], cluster.nodes[2:]
        self.tag = next(f"{{{tag}}}" for tag in range(500) if self.is_on_the_large_side(f"{{{tag}}}"))
        self.fill_carts()
        # In place of a slow replica, a node of the smaller side may have taken a value.
        self.assertEqual(self.large[0].ctl("hints", "wait").returncode, harness.OK)
        self.set_cut(True)
        harness.wait_until(lambda: all(ask(node, "GET", f"default/{self.tag}?r=1&sloppy=false&timeout=200ms").status == 503
                                       and node.ctl("members").stdout.count(b"DEAD") == 3 for node in self.small), "the partition")
        with self.small[0].resp() as redis:
            self.add_with_commands(redis)
            self.refuse_commands(redis)
        self.add_over_http()
        self.add_with_eddyctl()
        self.add_with_clients()
        self.set_cut(False)
        harness.wait_until(lambda: self.small[0].ctl("status").returncode == harness.OK, "the healing")
        self.assertEqual(self.small[0].ctl("hints", "wait").returncode, harness.OK)
        self.check_carts()

    def test_a_lone_node_takes_an_update_with_w_1(self):
        cluster = self.enterContext(harness.Cluster(nodes=3))
        lone = cluster.nodes[0]
        for node in cluster.nodes[1:]:
            node.kill()
        self.assertEqual(lone.ctl("put", "cart", "bread", "-w", "1").returncode, harness.OK)
        with Client(lone.address) as client:
            client.update("default", "cart", lambda values: b" ".join([*values, b"figs"]), w=1)
            self.assertEqual(client.get("default", "cart", r=1).values, (b"bread figs",))

    def is_on_the_large_side(self, key):
        shown = json.loads(self.small[0].ctl("ring", key, "--json").stdout)
        return set(shown["preference_list"]) == {node.name for node in self.large}

    def set_cut(self, is_cut):
        for side, others in (self.small, self.large), (self.large, self.small):
            for node in side:
                node.admin("fault.set", rules=[{"peer": other.name, "drop": True} for other in others if is_cut])

    def fill_carts(self):
        tag = self.tag
        with self.large[0].resp() as redis:
            redis.ask("SADD", tag + "set", "bread")
            redis.ask("EXPIRE", tag + "set", 3600)
            redis.ask("HSET", tag + "hash", *(word for number in range(1000) for word in (f"f{number}", 10)))
            redis.ask("ZINCRBY", tag + "scores", 10, "ann")
            redis.ask("PFADD", tag + "visitors", "ann")
            redis.ask("RPUSH", tag + "list", "job")
        for name in "http", "ctl", "python", "js":
            self.assertEqual(ask(self.large[0], "PUT", f"default/{tag}{name}?w=3&ttl=1h", "bread").status, 204)

    def add_with_commands(self, redis):
        tag = self.tag
        self.assertEqual(redis.ask("SADD", tag + "set", "pears"), 1)
        self.assertEqual(redis.ask("HINCRBY", tag + "hash", "f999", 5), 5)
        self.assertEqual(redis.ask("HSET", tag + "hash", "f998", "x", "new", "y"), 2)
        redis.ask("ZINCRBY", tag + "scores", 5, "ann")
        redis.ask("ZADD", tag + "scores", 1, "bob")
        redis.ask("PFADD", tag + "visitors", "bob")
        redis.ask("SADD", tag + "list", "dropped")
        for number in range(300):
            redis.send("SADD", tag + "new", number)
        self.assertEqual([redis.receive() for _ in range(300)], [1] * 300)
        self.assertGreater(sum(node.counter("blind_additions") for node in self.small), 300)

    def refuse_commands(self, redis):
        for name, key, *words in (("SMEMBERS", "set"), ("SREM", "set", "pears"), ("HSETNX", "hash", "a", "b"), ("INCR", "number"),
                                  ("ZADD", "scores", "GT", 1, "ann"), ("RPUSH", "list", "a"), ("XADD", "stream", "*", "a", "b")):
            with self.assertRaisesRegex(harness.RespError, "primary replicas", msg=name):
                redis.ask(name, self.tag + key, *words)
        # The fallback nodes hold this value, but cannot know what else the key holds.
        redis.ask("SET", self.tag + "string", "figs")
        key = self.tag + "string"
        for words in ("DEL", key), ("GETDEL", key), ("EXPIRE", key, 0), ("EVAL", "return redis.call('DEL', KEYS[1])", 1, key):
            self.assertRaisesRegex(harness.RespError, "primary replicas", redis.ask, *words)
        redis.ask("MULTI")
        redis.ask("DEL", key)
        self.assertRaisesRegex(harness.RespError, "primary replicas", redis.ask, "EXEC")
        self.assertEqual((redis.ask("EXPIRE", key, 3600), redis.ask("APPEND", key, "!")), (1, 5))
        self.assertEqual(self.small[0].ctl("del", self.tag + "string", "--bucket", "redis").returncode, harness.NOT_DONE)

    def add_over_http(self):
        node, target = self.small[0], f"default/{self.tag}http"
        self.assertEqual(ask(node, "GET", target).status, 503)
        read = ask(node, "GET", target, headers={"X-Eddy-For-Update": "true"})
        self.assertEqual((read.status, read.headers["X-Eddy-No-Primary"], read.headers["X-Eddy-Blind"]), (404, "true", "true"))
        self.assertEqual(ask(node, "GET", target + "?pr=1", headers={"X-Eddy-For-Update": "true"}).status, 503)
        self.assertEqual(ask(node, "GET", target, headers={"X-Eddy-For-Update": "yes"}).status, 400)
        for refused in ask(node, "DELETE", target), ask(node, "PUT", target, "v", {"If-None-Match": "*"}):
            self.assertEqual((refused.status, refused.headers["X-Eddy-No-Primary"]), (503, "true"))
        written = ask(node, "PUT", target, "figs", {"X-Eddy-Context": read.headers["X-Eddy-Context"]})
        self.assertEqual((written.status, written.headers["X-Eddy-No-Primary"]), (204, "true"))
        self.assertIsNone(ask(self.large[0], "GET", target).headers["X-Eddy-No-Primary"])

    def add_with_eddyctl(self):
        node, key = self.small[1], self.tag + "ctl"
        refused = node.ctl("del", key, "--timeout", "1h")
        self.assertEqual(refused.returncode, harness.NOT_DONE)
        self.assertIn(b"nothing was deleted", refused.stderr)
        written = node.ctl("put", key, "figs")
        self.assertEqual(written.returncode, harness.OK, written.stderr)
        self.assertIn(b"no primary replica answered", written.stderr)
        self.assertTrue(json.loads(node.ctl("put", key, "figs", "--bucket", "redis", "--json").stdout)["no_primary"])

    def add_with_clients(self):
        key, addresses, calls = self.tag + "python", [node.address for node in self.small], []
        with Client(addresses, timeout=FOR_EVER) as client:
            self.assertRaisesRegex(EddyError, "nothing deleted", client.update, "default", key, lambda _: DELETE)
            self.assertRaisesRegex(EddyError, "primary replicas", client.update, "redis", key, lambda _: "x")
            client.update("default", key, lambda values: calls.append(values) or "figs", on_no_primary=lambda: calls.append("no primary"))
            self.assertEqual(calls, ["no primary", ()])
            self.assertTrue(client.get("default", key).no_primary)
        toolchains.require("node")
        said = subprocess.run(["node", "-e", JAVASCRIPT, ROOT / "client/javascript", ",".join(addresses), self.tag + "js"],
                              capture_output=True, text=True, timeout=60)
        self.assertEqual(said.stdout.splitlines(), ["unavailable", "unavailable", "no primary", "true"], said.stderr)

    def check_carts(self):
        tag = self.tag
        with self.large[1].resp() as redis:
            self.assertEqual(sorted(redis.ask("SMEMBERS", tag + "set")), [b"bread", b"pears"])
            self.assertGreater(redis.ask("TTL", tag + "set"), 0)
            self.assertEqual(redis.ask("HMGET", tag + "hash", "f998", "f999", "new"), [b"x", b"15", b"y"])
            self.assertEqual(redis.ask("HLEN", tag + "hash"), 1001)
            self.assertEqual(redis.ask("ZRANGE", tag + "scores", 0, -1, "WITHSCORES"), [b"bob", b"1", b"ann", b"15"])
            self.assertEqual(redis.ask("PFCOUNT", tag + "visitors"), 2)
            self.assertEqual(redis.ask("LRANGE", tag + "list", 0, -1), [b"job"])
            self.assertEqual((redis.ask("SREM", tag + "new", 7), redis.ask("SCARD", tag + "new")), (1, 299))
        with Client(self.large[0].address) as client:
            for name in "http", "ctl", "python", "js":
                cart = client.get("default", tag + name)
                self.assertEqual(sorted(cart.values), [b"bread", b"figs"], name)
                self.assertIsNotNone(cart.expires_at_ms, name)


if __name__ == "__main__":
    unittest.main()
