"""Eddy as a cache: the counts of keys, and eviction from a bucket with a size limit."""

import unittest

import redis

import harness
from harness import OK, Cluster, wait_until

VALUE = b"v" * 10_000
LIMIT_KEYS = 100


class CacheCase(unittest.TestCase):
    def client(self, node, database=0):
        client = redis.Redis(node.address, harness.RESP, db=database, socket_timeout=60)
        self.addCleanup(client.close)
        return client

    def set_all(self, client, keys, value=b"x", **options):
        pipeline = client.pipeline(transaction=False)
        for key in keys:
            pipeline.set(key, value, **options)
        self.assertTrue(all(pipeline.execute()))


class CacheTest(CacheCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(3)
        cls.addClassCleanup(cls.cluster.close)
        cls.n1, cls.n2, cls.n3 = cls.cluster.nodes

    def limit(self, bucket):
        limit = "bytes_max=%d" % (LIMIT_KEYS * len(VALUE))
        wait_until(lambda: self.n1.ctl("bucket", "create", bucket, limit, "--wait", "--yes").returncode == OK, "the limit to be accepted")

    def test_counts_follow_writes_deletes_and_expiry(self):
        client = self.client(self.n1, 1)
        self.assertIsNone(client.randomkey())
        self.set_all(client, ("short:%d" % i for i in range(1000)), px=1)
        self.set_all(client, ("long:%d" % i for i in range(3)), ex=3600)
        client.sadd("large", *range(1000))
        client.hset("emptied", "field", "x")
        client.hdel("emptied", "field")
        client.incr("counter")
        client.delete("long:0")
        live = {b"long:1", b"long:2", b"large", b"counter"}
        for node in self.cluster.nodes:
            other = self.client(node, 1)
            wait_until(lambda: other.dbsize() == len(live), "the expired keys to leave the count")
            wait_until(lambda: other.info("keyspace").get("db1", {}).get("expires") == 2, "INFO to count the keys that expire")
        self.assertEqual({client.randomkey() for _ in range(100)} - live, set())

    def test_keys_that_expire_go_first_and_then_those_least_recently_used(self):
        self.limit("redis:2")
        client = self.client(self.n2, 2)
        client.config_set("notify-keyspace-events", "Ee")
        for node in self.cluster.nodes:
            other = self.client(node)
            wait_until(lambda: other.config_get("notify-keyspace-events")["notify-keyspace-events"], "all nodes to have both settings")
        events = client.pubsub()
        self.addCleanup(events.close)
        events.subscribe("__keyevent@2__:evicted")
        self.assertEqual(events.get_message(timeout=60)["type"], "subscribe")
        used, unused, expiring, new = (["%s:%d" % (name, i) for i in range(count)]
                                       for name, count in (("used", 10), ("unused", 70), ("expiring", 10), ("new", 30)))
        self.set_all(client, used, VALUE)
        self.set_all(client, unused, VALUE)
        self.set_all(client, expiring, VALUE, ex=3600)
        for node in self.cluster.nodes:
            self.assertEqual(self.client(node, 2).exists(*used), len(used))
        self.set_all(client, new, VALUE)
        wait_until(lambda: client.dbsize() <= LIMIT_KEYS, "the bucket to fit its limit")
        wait_until(lambda: client.exists(*expiring) == 0, "the keys that expire to be evicted")
        self.assertEqual(client.exists(*used, *new), len(used + new))
        self.assertIn(wait_until(events.get_message, "an event")["data"].decode(), expiring + unused)
        wait_until(lambda: sum(node.counter("keys_evicted") for node in self.cluster.nodes) >= 20, "the evictions to be counted")

    def test_a_cache_on_all_nodes_takes_every_write_and_leaves_other_buckets_alone(self):
        self.limit("cache")
        keys = range(3 * LIMIT_KEYS)
        self.n1.put_new({"kept": "x"})
        with self.n3.resp() as client:
            for key in keys:
                client.ask("EDDY.PUT", "cache", str(key), VALUE)
            wait_until(lambda: sum(len(client.ask("EDDY.GET", "cache", str(key))[1]) for key in keys) <= LIMIT_KEYS, "the bucket to fit")
        self.n1.assert_holds({"kept": "x"})

    def test_a_limit_is_no_default(self):
        ended = self.n1.ctl("bucket", "defaults", "bytes_max=1GiB")
        self.assertNotEqual(ended.returncode, OK)
        self.assertIn(b"set it on each bucket", ended.stderr)


class CountsTest(CacheCase):
    def test_counts_with_hash_tags_survive_crashes_and_a_new_member(self):
        # More than a walk would count, and all in one hash slot.
        keys = 10_500
        with Cluster(1, flags=("--durability", "os")) as cluster:
            first = cluster.nodes[0]
            self.set_all(self.client(first), ("{queue}:%d" % i for i in range(keys)))
            self.assertEqual(self.client(first).dbsize(), keys)
            first.kill()
            first.restart()
            wait_until(lambda: self.client(first).dbsize() == keys, "the count after a crash")
            second = cluster.add()
            second.start()
            second.wait_ready()
            self.assertEqual(first.ctl("cluster", "wait").returncode, OK)
            wait_until(lambda: self.client(second).dbsize() == keys, "the count at the new member")


if __name__ == "__main__":
    unittest.main()
