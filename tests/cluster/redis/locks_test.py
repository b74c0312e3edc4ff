"""Locks in linearizable databases: one holder at a time, and a token by which a resource knows the last one."""

import threading
import unittest

import redis

import harness
from harness import OK, Cluster

DATABASE = 5


class FencedFile:
    """What a lock is for: it refuses whoever held the lock before somebody that it knows."""

    def __init__(self):
        self.newest, self.lines = 0, []

    def write(self, token, line):
        if token < self.newest:
            raise PermissionError("somebody else has had the lock since")
        self.newest = token
        self.lines.append(line)


class LocksTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(3)
        cls.addClassCleanup(cls.cluster.close)
        created = cls.cluster.nodes[0].ctl("bucket", "create", "redis:%d" % DATABASE, "consistency=linearizable")
        assert created.returncode == OK, created
        for node in cls.cluster.nodes:
            harness.wait_until(lambda node=node: b"linearizable" in node.ctl("bucket", "list").stdout, "the bucket to be known")
        cls.n1, cls.n2, cls.n3 = cls.cluster.nodes

    def client(self, node):
        client = redis.Redis(node.address, harness.RESP, db=DATABASE, socket_timeout=30)
        self.addCleanup(client.close)
        return client

    def test_a_lock_gives_greater_tokens_and_a_resource_refuses_an_old_holder(self):
        ann, bob = self.client(self.n1), self.client(self.n2)
        report = FencedFile()
        held = ann.execute_command("EDDY.LOCK", "report", 600000)
        self.assertIsNone(bob.execute_command("EDDY.LOCK", "report", 30000))
        self.assertEqual(ann.execute_command("DELIFEQ", "report", held), 1)
        first = ann.execute_command("EDDY.LOCK", "report", 300)
        report.write(first, "ann's")
        second = harness.wait_until(lambda: bob.execute_command("EDDY.LOCK", "report", 30000), "ann's lock to expire")
        self.assertGreater(second, first)
        self.assertLess(second, 2 ** 53, "every language has such a number")
        report.write(second, "bob's")
        with self.assertRaises(PermissionError):
            report.write(first, "ann's, who has slept")
        self.assertEqual(ann.execute_command("DELIFEQ", "report", first), 0)
        self.assertTrue(bob.execute_command("SET", "report", second, "IFEQ", second, "PX", 60000))
        self.assertEqual(bob.execute_command("DELIFEQ", "report", second), 1)
        tokens = [first, second]
        for turn in range(20):
            client = self.client(self.cluster.nodes[turn % 3])
            tokens.append(client.execute_command("EDDY.LOCK", "report", 30000))
            client.delete("report")
        self.assertEqual(tokens, sorted(set(tokens)))
        for refused, words in ((("EDDY.LOCK", "report", 0), "invalid expire"), (("EDDY.LOCK", "report", "x"), "not an integer")):
            with self.assertRaisesRegex(redis.ResponseError, words):
                ann.execute_command(*refused)
        eventual = redis.Redis(self.n1.address, harness.RESP, socket_timeout=30)
        self.addCleanup(eventual.close)
        with self.assertRaisesRegex(redis.ResponseError, "consistency=linearizable"):
            eventual.execute_command("EDDY.LOCK", "report", 1000)

    def test_the_lock_of_redis_py_has_one_holder(self):
        held, most = [], []

        def work(node):
            client = self.client(node)
            for _ in range(5):
                with client.lock("work", timeout=20, sleep=0.01):
                    held.append(node)
                    most.append(len(held))
                    held.pop()

        working = [threading.Thread(target=work, args=(node,)) for node in self.cluster.nodes]
        for thread in working:
            thread.start()
        for thread in working:
            thread.join()
        self.assertEqual(most, [1] * 15)


if __name__ == "__main__":
    unittest.main()
