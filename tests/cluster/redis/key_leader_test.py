"""A key keeps one leader, and a connection's commands keep their order, through a full disk and an orderly restart."""

import json
import threading
import unittest

import harness

LINEARIZABLE = 5
SECONDS = 90


class Counters:
    """Clients on several nodes that pipeline INCRs of one key per database until the block ends."""

    def __init__(self, nodes, keys):
        self.over = threading.Event()
        self.errors = []
        self.replies = {(node.name, database): [] for node in nodes for database in keys}
        self.threads = [threading.Thread(target=self.count, args=(node, database, key))
                        for node in nodes for database, key in keys.items()]

    def count(self, node, database, key):
        with node.resp() as client:
            client.ask("SELECT", database)
            while not self.over.wait(0.01):
                for _ in range(3):
                    client.send("INCR", key)
                for _ in range(3):
                    try:
                        self.replies[node.name, database].append(client.receive())
                    except harness.RespError as error:
                        self.errors.append(str(error))

    def wait_for_progress(self):
        before = {client: len(replies) for client, replies in self.replies.items()}
        harness.wait_until(lambda: all(len(self.replies[client]) > count + 10 for client, count in before.items()), "progress", SECONDS)

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.over.set()
        for thread in self.threads:
            thread.join()


class KeyLeaderTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(harness.Cluster(3, flags=("--enable-fault-injection",)))
        bucket = "redis:%d" % LINEARIZABLE
        assert cls.cluster.nodes[0].ctl("bucket", "create", bucket, "consistency=linearizable").returncode == harness.OK
        cls.leader = cls.first_replica(bucket, "any")
        cls.others = [node for node in cls.cluster.nodes if node is not cls.leader]
        cls.tag = next(tag for tag in ("{%d}" % i for i in range(100)) if cls.first_replica("redis", tag) is cls.leader)

    @classmethod
    def first_replica(cls, bucket, key):
        shown = json.loads(cls.cluster.nodes[0].ctl("explain", key, "--bucket", bucket, "--json").stdout)
        return next(node for node in cls.cluster.nodes if node.name == shown["layouts"][0]["owners"][0])

    def counters(self, name):
        return Counters(self.others, {0: self.tag + name, LINEARIZABLE: name})

    def assert_one_order(self, counters):
        for replies in counters.replies.values():
            self.assertEqual(replies, sorted(replies))
        for database in (0, LINEARIZABLE):
            values = [value for node in self.others for value in counters.replies[node.name, database]]
            self.assertEqual(len(values), len(set(values)))

    def test_an_orderly_restart_causes_no_error_and_no_duplicate(self):
        with self.counters("restart") as counters:
            counters.wait_for_progress()
            self.assertEqual(self.leader.stop(), harness.OK)
            counters.wait_for_progress()
            self.leader.restart()
            counters.wait_for_progress()
        self.assertEqual(counters.errors, [])
        self.assert_one_order(counters)

    def test_a_leader_with_a_full_disk_has_one_successor(self):
        with self.counters("full") as counters:
            self.assertEqual(self.leader.ctl("faults", "set", "[]", "--disk-full").returncode, harness.OK)
            harness.wait_until(lambda: "refuses writes" in self.leader.log(), "the full disk", SECONDS)
            counters.wait_for_progress()
            self.assertEqual(self.leader.ctl("faults", "set", "[]").returncode, harness.OK)
            counters.wait_for_progress()
        self.assert_one_order(counters)

    def test_set_through_a_lagging_node_replaces_a_counter_and_a_hash(self):
        lagging, other = self.others
        delays = [{"peer": node.name, "delay_ms": 100} for node in (self.leader, other)]
        self.assertEqual(lagging.ctl("faults", "set", json.dumps(delays)).returncode, harness.OK)
        self.addCleanup(lagging.ctl, "faults", "set", "[]")
        with self.leader.resp() as first, lagging.resp() as second:
            for name, *arguments in (("INCRBY", 100), ("HSET", "field", "old")):
                first.ask(name, self.tag + name, *arguments)
                second.ask("SET", self.tag + name, 0)
                self.assertEqual(first.ask("INCR", self.tag + name), 1)


if __name__ == "__main__":
    unittest.main()
