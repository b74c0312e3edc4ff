"""Eddy as a cache: the counts of keys, and eviction from a bucket with a size limit."""

import concurrent.futures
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

    def configure(self, database, policy, keys=LIMIT_KEYS):
        client = self.client(self.n2, database)
        wanted = {"maxmemory": str(keys * len(VALUE)), "maxmemory-policy": policy}
        self.assertEqual(client.execute_command("CONFIG", "SET", *(word for pair in wanted.items() for word in pair)), b"OK")
        for node in self.cluster.nodes:
            other = self.client(node, database)
            wait_until(lambda: other.config_get("maxmemory*") == wanted, "all nodes to have the limit")
        return client

    def names(self, prefix, count):
        return ["%s:%d" % (prefix, number) for number in range(count)]

    def test_the_least_recently_used_keys_go_whether_they_expire_or_not(self):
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
        used, unused, new = self.names("used", 10), self.names("unused", 80), self.names("new", 30)
        self.set_all(client, used, VALUE, ex=3600)
        self.set_all(client, unused, VALUE)
        self.assertEqual(client.mget(used), [VALUE] * len(used))
        self.set_all(client, new, VALUE)
        wait_until(lambda: client.dbsize() <= LIMIT_KEYS, "the bucket to fit its limit")
        self.assertEqual(client.exists(*used, *new), len(used + new))
        self.assertIn(wait_until(events.get_message, "an event")["data"].decode(), unused)
        wait_until(lambda: sum(node.counter("keys_evicted") for node in self.cluster.nodes) >= 20, "the evictions to be counted")
        memory = client.info("memory")
        self.assertEqual((memory["maxmemory"], memory["maxmemory_policy"]), (LIMIT_KEYS * len(VALUE), "allkeys-lru"))
        wait_until(lambda: 0.8 < client.info("memory")["used_memory"] / memory["maxmemory"] <= 1, "INFO to show the size")
        self.assertEqual(self.client(self.n2, 9).info("memory")["maxmemory_policy"], "noeviction")

    def test_lfu_keeps_keys_that_were_used_often_through_a_scan(self):
        client = self.configure(3, "allkeys-lfu")
        often = self.names("often", 10)
        self.set_all(client, often, VALUE)
        for _ in range(5):
            client.mget(often)
        self.set_all(client, self.names("once", 3 * LIMIT_KEYS), VALUE)
        self.assertEqual(client.exists(*often), len(often))

    def test_volatile_policies_evict_only_keys_that_expire(self):
        client = self.configure(4, "volatile-ttl")
        kept, late = self.names("kept", 30), self.names("late", 30)
        self.set_all(client, kept, VALUE)
        self.set_all(client, late, VALUE, ex=7200)
        self.set_all(client, self.names("soon", 2 * LIMIT_KEYS), VALUE, ex=3600)
        self.assertEqual(client.exists(*kept, *late), len(kept + late))
        with self.assertRaisesRegex(redis.ResponseError, "maxmemory"):
            for key in self.names("more", 2 * LIMIT_KEYS):
                client.set(key, VALUE)
                kept.append(key)
        self.assertEqual((client.exists(*kept), client.exists(*late)), (len(kept), 0))

    def test_noeviction_refuses_growth_and_allows_reads_and_deletes(self):
        client = self.configure(5, "noeviction")
        stored = []
        with self.assertRaisesRegex(redis.ResponseError, "command not allowed when used memory > 'maxmemory'.*redis:5"):
            for key in self.names("job", 2 * LIMIT_KEYS):
                client.set(key, VALUE)
                stored.append(key)
        self.assertTrue(0.95 * LIMIT_KEYS <= len(stored) <= 1.1 * LIMIT_KEYS, len(stored))
        with self.assertRaisesRegex(redis.ResponseError, "maxmemory"):
            client.eval("redis.call('DEL', KEYS[1]) redis.pcall('LPUSH', KEYS[2], 'x')", 2, stored[0], "list")
        self.assertEqual(client.eval("return redis.call('EXISTS', unpack(KEYS))", len(stored), *stored), len(stored))
        self.assertEqual(client.pipeline().delete(*stored[:20]).execute(), [20])
        self.assertTrue(client.set("again", VALUE))

    def test_noeviction_holds_for_pipelined_scripts(self):
        client = self.configure(10, "noeviction")
        pipeline = client.pipeline(transaction=False)
        for key in self.names("made", 3 * LIMIT_KEYS):
            pipeline.eval("return redis.call('SET', KEYS[1], string.rep('x', 10000))", 1, key)
        replies = pipeline.execute(raise_on_error=False)
        stored = replies.count(b"OK")
        self.assertTrue(0.95 * LIMIT_KEYS <= stored <= 1.1 * LIMIT_KEYS, stored)
        self.assertEqual(sum("maxmemory" in str(reply) for reply in replies), len(replies) - stored)

    def test_scripts_that_write_more_than_they_bring_wait_too(self):
        client = self.configure(8, "allkeys-lru")
        self.set_all(client, self.names("first", 2 * LIMIT_KEYS), VALUE)
        sizes = []
        pipeline = client.pipeline(transaction=False)
        for key in self.names("made", 3 * LIMIT_KEYS):
            pipeline.eval("redis.call('SET', KEYS[1], string.rep('x', 10000))", 1, key)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            written = pool.submit(pipeline.execute)
            while not sizes or not written.done():
                sizes.append(client.dbsize())
            written.result()
        self.assertLessEqual(max(sizes), 1.1 * LIMIT_KEYS)

    def test_a_limit_without_a_unit_and_an_unknown_policy_are_refused(self):
        client = self.client(self.n1, 6)
        for words, text in ((("maxmemory", "512", "maxmemory-policy", "allkeys-lru"), "give maxmemory a unit"),
                            (("maxmemory", "much"), "such as 100mb"), (("maxmemory-policy", "lru"), "allkeys-lru, allkeys-lfu")):
            with self.assertRaisesRegex(redis.ResponseError, text):
                client.execute_command("CONFIG", "SET", *words)
        client.config_set("maxmemory", "1.5GiB")
        self.assertEqual(client.config_get("maxmemory*"), {"maxmemory": str(1536 << 20), "maxmemory-policy": "noeviction"})

    def test_commands_about_the_server_run_in_transactions_and_scripts(self):
        client = self.client(self.n1, 7)
        queued = client.pipeline().set("a", 1).dbsize().execute_command("SELECT", 7).script_load("return 7").client_setname("worker")
        _, size, _, name, _, info = queued.info("server").execute()
        self.assertEqual((size, client.evalsha(name, 0), client.client_getname(), info["server_name"]), (1, 7, "worker", "eddy"))
        self.assertEqual(client.eval("return redis.call('PUBSUB', 'NUMSUB', 'news')", 0), [b"news", 0])
        with self.assertRaisesRegex(redis.ResponseError, "stays in its database"):
            client.pipeline().execute_command("SELECT", 8).execute()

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


class LoadTest(CacheCase):
    def flood(self, nodes, database, prefix):
        """The most keys that the database has held."""
        def write(node):
            client = self.client(node, database)
            for batch in range(5):
                self.set_all(client, ("%s:%s:%d:%d" % (prefix, node.address, batch, number) for number in range(400)), VALUE[:1000])

        watcher, sizes = self.client(nodes[0], database), []
        with concurrent.futures.ThreadPoolExecutor() as pool:
            writers = [pool.submit(write, node) for node in nodes]
            while not sizes or not all(writer.done() for writer in writers):
                sizes.append(watcher.dbsize())
            for writer in writers:
                writer.result()
        return max(sizes)

    def test_pipelines_stay_within_the_limit_also_with_a_node_down(self):
        with Cluster(3) as cluster:
            first = self.client(cluster.nodes[0])
            first.execute_command("CONFIG", "SET", "maxmemory", "1mb", "maxmemory-policy", "allkeys-lru")
            for node in cluster.nodes:
                wait_until(lambda: self.client(node, 1).config_get("maxmemory") == {"maxmemory": "1048576"}, "the inherited limit")
            standalone = cluster.nodes[0].admin("settings.show")["values"]["bucket/redis:0"]["value"]
            self.assertEqual(standalone, {"bytes_max": "0B", "eviction": "noeviction"})
            keys_max = 1.1 * (1 << 20) / 1060
            for database in (0, 1):
                self.assertLessEqual(self.flood(cluster.nodes, database, "all"), keys_max)
            cluster.nodes[0].kill()
            for database in (0, 1):
                self.assertLessEqual(self.flood(cluster.nodes[1:], database, "two"), keys_max)
                self.assertGreater(self.client(cluster.nodes[1], database).dbsize(), 0.7 * keys_max)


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
