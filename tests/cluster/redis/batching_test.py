"""Commands that arrive together share the votes of a replicated log, whatever the size of their values and the database's settings."""

import concurrent.futures
import re
import unittest

import harness
import redis
from harness import STANDALONE, wait_until
from replicated_log_test import BOOTSTRAP, FLAGS, SECONDS

COUNT_CALL = "local n = redis.call('INCR', KEYS[1]) if n == 1 then redis.call('EXPIRE', KEYS[1], 900) end return n"
STORE = "return redis.call('SET', KEYS[1], ARGV[1])"
FILL = "return redis.call('SET', KEYS[1], string.rep('x', ARGV[1]))"
MEMORY_LIMIT = 256 << 20


def run(client, commands):
    pipeline = client.pipeline(transaction=False)
    for words in commands:
        pipeline.execute_command(*words)
    return pipeline.execute()


def renewals(keys):
    return [words for key in keys for words in (("GET", key), ("EXPIRE", key, 900))]


class BatchingCase(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        flags = (*FLAGS, "--memory-limit", f"{MEMORY_LIMIT >> 20}MiB")
        cls.cluster = cls.enterClassContext(harness.Cluster(flags=flags, environment=BOOTSTRAP))

    def connect(self, database, node=0):
        return self.enterContext(redis.Redis(self.cluster.nodes[node].address, STANDALONE, database, socket_timeout=SECONDS))

    def set_limit(self, database, limit, policy):
        wanted = {"maxmemory": str(limit), "maxmemory-policy": policy}
        self.connect(database).execute_command("CONFIG", "SET", *(word for pair in wanted.items() for word in pair))
        for node in range(len(self.cluster.nodes)):
            client = self.connect(database, node)
            wait_until(lambda: client.config_get("maxmemory*") == wanted, "all nodes to have the limit")

    def votes(self):
        return sum(node.counter("log_votes") for node in self.cluster.nodes)

    def votes_for(self, client, commands):
        before = self.votes()
        run(client, commands)
        return self.votes() - before


class BatchingTest(BatchingCase):
    def test_reads_of_5_kb_between_writes(self):
        client, keys = self.connect(1), [f"session:{number}" for number in range(200)]
        values = [key.encode().ljust(5000) for key in keys]
        run(client, [("SET", *pair) for pair in zip(keys, values)])
        self.assertEqual(run(client, renewals(keys))[::2], values)
        self.assertLess(self.votes_for(client, renewals(keys)), len(keys) / 2)

    def test_scripts_in_a_cache_with_room(self):
        self.set_limit(2, 1 << 30, "allkeys-lru")
        client, calls = self.connect(2), [("EVAL", COUNT_CALL, 1, f"calls:{number}") for number in range(200)]
        self.assertEqual(run(client, calls), [1] * len(calls))
        self.assertLess(self.votes_for(client, calls), len(calls) / 2)

    def test_batched_scripts_do_not_overfill_a_cache(self):
        value_bytes, keys_max = 10_000, 100
        self.set_limit(3, keys_max * value_bytes, "allkeys-lru")
        client, watcher, sizes = self.connect(3), self.connect(3), []
        run(client, [("SET", f"first:{number}", "x" * value_bytes) for number in range(keys_max)])
        with concurrent.futures.ThreadPoolExecutor() as pool:
            written = pool.submit(run, client, [("EVAL", FILL, 1, f"made:{number}", value_bytes) for number in range(2 * keys_max)])
            while not sizes or not written.done():
                sizes.append(watcher.dbsize())
            written.result()
        self.assertLessEqual(max(sizes), 1.1 * keys_max)


class SweepTest(BatchingCase):
    SIZES = (10, 100, 1000, 3000, 5000, 20_000, 60_000, 70_000, 250_000, 300_000, 1 << 20)
    # From 64 KiB on, a second vote applies each entry. And the number of batches that share a vote depends on timing.
    JUMP = 4

    def sweep(self, database):
        client, last = self.connect(database), {}
        for size in self.SIZES:
            keys, value = [f"{size}:{number}" for number in range(min(200, (8 << 20) // size))], "v" * size
            pipelines = {"writes": [("SET", key, value) for key in keys], "renewals": renewals(keys),
                         "scripts": [("EVAL", STORE, 1, key, value) for key in keys]}
            for name, commands in pipelines.items():
                votes = min(self.votes_for(client, commands) for _ in range(2))
                print(f"database {database}, {len(keys)} {name} of {size} bytes: {votes} votes")
                with self.subTest(name, size=size):
                    self.assertLessEqual(votes, 20 + len(keys) * size / 200_000)
                    # A few votes are the same for any pipeline, such as those that apply its last entry.
                    self.assertLessEqual((votes - 10) / (len(keys) * size), self.JUMP * last.get(name, 1))
                last[name] = votes / (len(keys) * size)
            client.delete(*keys)

    def test_without_a_limit(self):
        self.sweep(1)

    def test_in_a_cache(self):
        self.set_limit(2, 1 << 30, "allkeys-lru")
        self.sweep(2)

    def test_with_a_limit_and_no_eviction(self):
        self.set_limit(3, 1 << 30, "noeviction")
        self.sweep(3)

    def test_in_a_cache_with_keyspace_events(self):
        self.set_limit(4, 1 << 30, "volatile-lru")
        client = self.connect(4)
        client.config_set("notify-keyspace-events", "KEA")
        self.addCleanup(client.config_set, "notify-keyspace-events", "")
        self.sweep(4)

    def test_many_connections_with_large_replies_stay_within_the_memory_limit(self):
        keys, value = [f"page:{number}" for number in range(40)], b"v" * 50_000
        run(self.connect(5), [("SET", key, value) for key in keys])
        clients = [self.connect(5, number % 3) for number in range(100)]
        with concurrent.futures.ThreadPoolExecutor(len(clients)) as pool:
            for count in pool.map(lambda client: run(client, renewals(keys)).count(value), clients):
                self.assertEqual(count, len(keys))
        for node in self.cluster.nodes:
            with open(f"/proc/{node.process.pid}/status") as status:
                peak = 1024 * int(re.search(r"VmHWM:\s*(\d+)", status.read())[1])
            print(f"{node.name}: at most {peak >> 20} MiB")
            self.assertLessEqual(peak, MEMORY_LIMIT)


if __name__ == "__main__":
    unittest.main(verbosity=2)
