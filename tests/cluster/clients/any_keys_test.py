"""Transactions on keys that lie anywhere, in linearizable buckets, by every door."""

import json
import random
import threading
import unittest
import urllib.error
import urllib.request

import redis

import harness
from harness import HTTP, OK, REFUSED, USAGE, Cluster

DATABASE = 5
ACCOUNTS = 6
# As Redisson takes and gives back a lock; its second key is the channel on which it tells so.
TAKE = """if ((redis.call('exists', KEYS[1]) == 0) or (redis.call('hexists', KEYS[1], ARGV[2]) == 1)) then
redis.call('hincrby', KEYS[1], ARGV[2], 1); redis.call('pexpire', KEYS[1], ARGV[1]); return nil; end;
return redis.call('pttl', KEYS[1]);"""
GIVE_BACK = """if (redis.call('hexists', KEYS[1], ARGV[3]) == 0) then return nil; end;
local counter = redis.call('hincrby', KEYS[1], ARGV[3], -1);
if (counter > 0) then redis.call('pexpire', KEYS[1], ARGV[2]); return 0;
else redis.call('del', KEYS[1]); redis.call('publish', KEYS[2], ARGV[1]); return 1; end;"""


class AnyKeysTest(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(3)
        self.addCleanup(self.cluster.close)
        self.n1, self.n2, self.n3 = self.cluster.nodes
        for bucket in ("bank", "stock", "redis:%d" % DATABASE):
            self.assertEqual(self.n1.ctl("bucket", "create", bucket, "consistency=linearizable").returncode, OK)
        for node in self.cluster.nodes:
            harness.wait_until(lambda node=node: node.ctl("bucket", "list").stdout.count(b"linearizable") == 3, "the buckets to be known")

    def client(self, node, **options):
        client = redis.Redis(node.address, harness.RESP, db=DATABASE, socket_timeout=30, **options)
        self.addCleanup(client.close)
        return client

    def transaction(self, node, body, content_type="application/json"):
        """Status and what it says."""
        request = urllib.request.Request("http://%s:%d/txn" % (node.address, HTTP),
                                         body if isinstance(body, bytes) else json.dumps(body).encode(), {"Content-Type": content_type})
        try:
            with urllib.request.urlopen(request, timeout=30) as reply:
                return reply.status, json.loads(reply.read())
        except urllib.error.HTTPError as error:
            with error:
                return error.code, json.loads(error.read())

    def test_http_writes_all_or_nothing(self):
        status, said = self.transaction(self.n1, {"bucket": "bank", "checks": [{"key": "ann", "exists": False}],
                                                  "writes": [{"key": "ann", "value": "10"}, {"key": "bob", "value": "0"},
                                                             {"bucket": "stock", "key": "pears", "value_base64": "/w=="}]})
        self.assertEqual((status, said), (200, {"committed": True}))
        both = {"bucket": "bank", "reads": [{"key": "ann"}, {"key": "bob"}, {"key": "eve"}]}
        status, said = self.transaction(self.n2, both)
        self.assertEqual([read["value"] for read in said["reads"]], ["10", "0", None])
        seen = said["reads"][0]["version"]
        # The version is the one that a plain read shows.
        plain = json.loads(self.n3.ctl("get", "--bucket", "bank", "ann", "--json").stdout)
        self.assertEqual(plain["version"], seen)
        move = {"bucket": "bank", "checks": [{"key": "ann", "version": seen}],
                "writes": [{"key": "ann", "command": ["DECRBY", "4"]}, {"key": "bob", "command": ["INCRBY", "4"]}]}
        status, said = self.transaction(self.n3, move)
        self.assertEqual([each["answer"] for each in said["answers"]], [6, 4])
        status, said = self.transaction(self.n1, move)
        self.assertEqual((status, said["committed"], said["failed"]["key"]), (412, False, "ann"))
        status, said = self.transaction(self.n1, {"bucket": "bank", "checks": [{"key": "ann", "value": "6"}],
                                                  "writes": [{"key": "ann", "delete": True}, {"key": "bob", "command": ["LPUSH", "x"]}]})
        self.assertEqual(status, 400, said)
        self.assertIn("WRONGTYPE", said["error"]["text"])
        self.assertEqual([read["value"] for read in self.transaction(self.n2, both)[1]["reads"]], ["6", "4", None])

    def test_http_says_what_is_wrong(self):
        for body, words in ((b"{", "not valid JSON"), ([], "is an object"), ({}, "is an object"), ({"bucket": "bank", "wrtes": []}, "wrtes"),
                            ({"reads": [{"key": "ann"}]}, "bucket"), ({"bucket": "bank", "writes": [{"key": "ann"}]}, "value"),
                            ({"bucket": "bank", "checks": [{"key": "ann"}]}, "version"),
                            ({"bucket": "bank", "writes": [{"key": "ann", "command": ["NO"]}]}, "NO"),
                            ({"bucket": "plain", "reads": [{"key": "ann"}]}, "consistency=linearizable"),
                            ({"bucket": "bank", "reads": [{"key": "k%d" % k} for k in range(10001)]}, "10000 keys at most")):
            status, said = self.transaction(self.n1, body)
            self.assertIn(status, (400, 413, 501), said)
            self.assertIn(words, said["error"]["text"])
        self.assertEqual(self.transaction(self.n1, {}, "text/plain")[0], 415)

    def test_eddyctl_moves_what_is_there(self):
        def txn(node, *words, code=OK):
            ended = node.ctl("txn", "--bucket", "bank", *words)
            self.assertEqual(ended.returncode, code, ended)
            return (ended.stdout + ended.stderr).decode()

        txn(self.n1, "--if-version", "ann=none", "--put", "ann=5", "--put", "bob=0")
        self.assertEqual(txn(self.n2, "--if", "ann=5", "--put", "ann=2", "--put", "bob=3", "--get", "ann"), "ann=5\n")
        self.assertIn("the condition on key 'ann' failed", txn(self.n3, "--if", "ann=5", "--put", "ann=9", code=REFUSED))
        self.assertEqual(json.loads(txn(self.n3, "--get", "ann", "--get", "bob", "--json"))["reads"][1]["value"], "3")
        self.assertIn("nothing to do", txn(self.n1, code=USAGE))
        self.assertIn("KEY=VALUE", txn(self.n1, "--put", "ann", code=USAGE))

    def test_money_is_neither_made_nor_lost_while_nodes_die(self):
        names = ["account%d" % k for k in range(ACCOUNTS)]
        self.client(self.n1).mset({name: 100 for name in names})
        over, moved, sums, failed = threading.Event(), [], [], []

        def move(node, seed):
            client, draw = self.client(node, retry=None), random.Random(seed)
            while not over.is_set():
                source, target = draw.sample(names, 2)
                try:
                    with client.pipeline(transaction=True) as both:
                        both.watch(source, target)
                        there = int(both.get(source)), int(both.get(target))
                        both.multi()
                        both.set(source, there[0] - 1).set(target, there[1] + 1).execute()
                        moved.append(1)
                except (redis.RedisError, OSError) as error:
                    failed.append(error)

        def look(node):
            client = self.client(node, retry=None)
            while not over.is_set():
                try:
                    with client.pipeline(transaction=True) as all_of_them:
                        for name in names:
                            all_of_them.get(name)
                        sums.append(sum(int(each) for each in all_of_them.execute()))
                except (redis.RedisError, OSError) as error:
                    failed.append(error)

        running = [threading.Thread(target=move, args=(node, k)) for k, node in enumerate(self.cluster.nodes * 2)]
        running += [threading.Thread(target=look, args=(node,)) for node in self.cluster.nodes]
        for thread in running:
            thread.start()
        try:
            for node in self.cluster.nodes:
                for dies in (True, False):
                    before = len(moved), len(sums)
                    harness.wait_until(lambda: len(moved) > before[0] + 20 and len(sums) > before[1] + 5, "money to move: %s" % failed[-3:], 60)
                    if dies:
                        node.kill()
                node.start()
                node.wait_ready()
        finally:
            over.set()
            for thread in running:
                thread.join()
        self.assertEqual(set(sums), {100 * ACCOUNTS})
        self.assertEqual(sum(int(each) for each in self.client(self.n2).mget(names)), 100 * ACCOUNTS)

    def test_a_key_is_free_soon_after_its_coordinator_has_died(self):
        client, names = self.client(self.n2, retry=None), ["k%d" % k for k in range(40)]
        over = threading.Event()

        def write():
            other = self.client(self.n1, retry=None)
            while not over.is_set():
                try:
                    with other.pipeline(transaction=True) as all_of_them:
                        for name in names:
                            all_of_them.incr(name)
                        all_of_them.execute()
                except (redis.RedisError, OSError):
                    return

        writing = [threading.Thread(target=write) for _ in range(4)]
        for thread in writing:
            thread.start()
        harness.wait_until(lambda: int(client.get(names[0]) or 0) > 5, "transactions to run")
        self.n1.kill()
        over.set()
        for thread in writing:
            thread.join()
        harness.wait_until(lambda: self.n2.ctl("get", "--bucket", "bank", "none").returncode == harness.NOT_FOUND, "two to be enough")
        # The client does not retry, so a key that stays locked beyond the deadline of one request fails this.
        for name in names:
            self.assertGreater(int(client.get(name)), 5)
        # What another node coordinates for a client of the dead one may still come.
        with client.pipeline(transaction=True) as all_of_them:
            for name in names:
                all_of_them.get(name)
            self.assertEqual(len(set(all_of_them.execute())), 1, "all keys have grown together")

    def test_scripts_and_redisson_find_their_keys(self):
        client = self.client(self.n1)
        self.assertEqual(client.eval("redis.call('SET', KEYS[1], 1) redis.call('SET', 'unnamed', 2) return redis.call('MGET', KEYS[1], 'unnamed')", 1, "named"), [b"1", b"2"])
        heard = client.pubsub(ignore_subscribe_messages=True)
        heard.subscribe("channel")
        self.assertIsNone(client.eval(TAKE, 1, "redisson", 30000, "ann"))
        self.assertGreater(self.client(self.n2).eval(TAKE, 1, "redisson", 30000, "bob"), 20000)
        self.assertIsNone(self.client(self.n3).eval(GIVE_BACK, 2, "redisson", "channel", 0, 30000, "bob"))
        self.assertEqual(self.client(self.n3).eval(GIVE_BACK, 2, "redisson", "channel", 0, 30000, "ann"), 1)
        self.assertEqual(client.exists("redisson"), 0)
        harness.wait_until(lambda: heard.get_message(timeout=0.1), "the lock to be told of")


if __name__ == "__main__":
    unittest.main()
