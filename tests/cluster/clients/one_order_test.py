"""Linearizable buckets: one order of each key's changes, through any node and whoever dies."""

import threading
import unittest

import redis

import harness
from harness import NOT_FOUND, OK, USAGE, Cluster

DATABASE = 5


class OneOrderTest(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(3)
        self.addCleanup(self.cluster.close)
        self.n1, self.n2, self.n3 = self.cluster.nodes
        for bucket in ("exact", "redis:%d" % DATABASE):
            self.ask(self.n1, "bucket", "create", bucket, "consistency=linearizable")
        for node in self.cluster.nodes:
            harness.wait_until(lambda node=node: self.ask(node, "bucket", "list").count("linearizable") == 2, "the buckets to be known")

    def ask(self, node, *words, code=OK, **more):
        ended = node.ctl(*words, **more)
        self.assertEqual(ended.returncode, code, ended)
        return (ended.stdout + ended.stderr).decode()

    def client(self, node, **options):
        client = redis.Redis(node.address, harness.RESP, db=DATABASE, socket_timeout=20, **options)
        self.addCleanup(client.close)
        return client

    def test_no_number_is_given_twice_while_a_first_owner_dies(self):
        given, refused, over = [], [], threading.Event()

        def count(node):
            client = self.client(node, retry=None)
            while not over.is_set():
                try:
                    given.append(client.incr("tickets"))
                except redis.RedisError as error:
                    refused.append(error)

        counting = [threading.Thread(target=count, args=(node,)) for node in self.cluster.nodes * 2]
        for thread in counting:
            thread.start()
        try:
            for node in self.cluster.nodes:
                before = len(given)
                harness.wait_until(lambda: len(given) > before + 50, "numbers to be given")
                node.kill()
                left = len(given)
                harness.wait_until(lambda: len(given) > left + 50, "others to go on")
                node.start()
                node.wait_ready()
        finally:
            over.set()
            for thread in counting:
                thread.join()
        self.assertEqual(len(given), len(set(given)))
        last = int(self.client(self.n2).get("tickets"))
        self.assertGreaterEqual(last, max(given))
        self.assertLessEqual(last, len(given) + len(refused))

    def test_without_a_majority_nobody_is_misled(self):
        self.client(self.n1).set("lock", "ann", nx=True)
        self.ask(self.n1, "put", "--bucket", "exact", "k", "v")
        self.n2.kill()
        harness.wait_until(lambda: self.n1.ctl("put", "--bucket", "exact", "k", "w").returncode == OK, "two to go on without the third")
        self.n3.kill()
        for words in (("get",), ("put",), ("del",)):
            ended = self.n1.ctl(*words, "--bucket", "exact", "k", *(("x",) if words == ("put",) else ()))
            self.assertIn(ended.returncode, (harness.NOT_DONE, harness.UNKNOWN), ended)
        self.n2.start()
        self.n2.wait_ready()
        harness.wait_until(lambda: self.n1.ctl("get", "--bucket", "exact", "k").returncode == OK, "two to be enough again")
        self.assertFalse(self.client(self.n1).set("lock", "bob", nx=True))
        self.assertEqual(self.client(self.n2).get("lock"), b"ann")

    def test_a_write_replaces_what_was_read_or_nothing(self):
        with self.n2.resp() as door:
            first = door.ask("EDDY.PUT", "exact", "k", "1")
            second = door.ask("EDDY.PUT", "exact", "k", "2", "CONTEXT", first)
            with self.assertRaisesRegex(harness.RespError, "changed since"):
                door.ask("EDDY.PUT", "exact", "k", "3", "CONTEXT", first)
            with self.assertRaisesRegex(harness.RespError, "changed since"):
                door.ask("EDDY.DEL", "exact", "k", "CONTEXT", first)
            self.assertEqual(door.ask("EDDY.GET", "exact", "k")[1], [b"2"])
            door.ask("EDDY.DEL", "exact", "k", "CONTEXT", second)
            self.assertEqual(door.ask("EDDY.GET", "exact", "k")[1], [])
            with self.assertRaisesRegex(harness.RespError, "leave r, w"):
                door.ask("EDDY.PUT", "exact", "k", "3", "W", "1")

    def test_the_context_of_an_absent_key_is_a_condition(self):
        one, two = self.client(self.n1), self.client(self.n2)

        def read(client, key):
            return client.execute_command("EDDY.GET", "exact", key)

        def put(client, key, value, context, *more):
            return client.execute_command("EDDY.PUT", "exact", key, value, "CONTEXT", context, *more)

        def assert_refused(*words):
            with self.assertRaisesRegex(redis.ResponseError, "changed since it was read"):
                two.execute_command(*words)

        for key in ("deleted", "expired"):
            one.execute_command("EDDY.PUT", "exact", key, "old", *(("PX", 1) if key == "expired" else ()))
        one.execute_command("EDDY.DEL", "exact", "deleted")
        for key in ("new", "deleted", "expired"):
            harness.wait_until(lambda key=key: read(one, key)[1] == [], "the key to be absent")
            first, second = read(one, key)[0], read(two, key)[0]
            written = put(one, key, "100", first)
            assert_refused("EDDY.PUT", "exact", key, "1", "CONTEXT", second)
            assert_refused("EDDY.DEL", "exact", key, "CONTEXT", second)
            self.assertEqual(read(two, key)[1], [b"100"])

            # A delete is a change too, for readers of the value and for earlier readers of its absence.
            one.execute_command("EDDY.DEL", "exact", key, "CONTEXT", written)
            assert_refused("EDDY.PUT", "exact", key, "101", "CONTEXT", written)
            assert_refused("EDDY.DEL", "exact", key, "CONTEXT", written)
            assert_refused("EDDY.PUT", "exact", key, "1", "CONTEXT", second)
            put(two, key, "again", read(two, key)[0])
            one.execute_command("EDDY.PUT", "exact", key, "without a context")
            self.assertEqual(read(two, key)[1], [b"without a context"])

        lease = put(one, "lease", "mine", read(one, "lease")[0], "PX", 500)
        harness.wait_until(lambda: read(one, "lease")[1] == [], "the lease to expire")
        put(one, "lease", "theirs", read(one, "lease")[0], "PX", 1)
        assert_refused("EDDY.PUT", "exact", "lease", "still mine", "CONTEXT", lease)

    def test_a_bucket_stays_as_it_was_made(self):
        self.client(self.n1).incr("there")
        refused = self.ask(self.n2, "bucket", "set", "redis:5", "consistency=eventual", code=USAGE)
        self.assertIn("cannot be changed", refused)
        self.ask(self.n1, "put", "--bucket", "plain", "k", "v")
        self.assertIn("has keys", self.ask(self.n1, "bucket", "create", "plain", "consistency=linearizable", code=USAGE))
        # What the error proposes; and another bucket may have the name of one that was dropped.
        exported = self.n1.ctl("export", "--bucket", "plain").stdout
        self.ask(self.n1, "import", "--into", "exact", "-", stdin=exported)
        self.assertEqual(self.ask(self.n3, "get", "--bucket", "exact", "k").strip(), "v")
        self.ask(self.n1, "bucket", "drop", "exact", "--yes")
        for node in self.cluster.nodes:
            harness.wait_until(lambda node=node: "exact" not in self.ask(node, "bucket", "list"), "the bucket to be gone")
        self.ask(self.n1, "get", "--bucket", "exact", "k", code=NOT_FOUND)
        self.ask(self.n2, "put", "--bucket", "exact", "k", "eventual")
        self.assertEqual(self.ask(self.n3, "get", "--bucket", "exact", "k").strip(), "eventual")

    def test_a_bucket_changes_its_consistency_while_it_is_empty(self):
        self.ask(self.n1, "bucket", "set", "redis", "consistency=linearizable")
        self.ask(self.n1, "put", "--bucket", "exact", "k", "v")
        self.assertIn("while it has keys", self.ask(self.n1, "bucket", "set", "exact", "consistency=eventual", code=USAGE))

    def test_transactions_and_scripts_see_and_change_what_is_there(self):
        client = self.client(self.n1)
        with client.pipeline(transaction=True) as one:
            self.assertEqual(one.hset("account", "ann", 5).hincrby("account", "ann", -2).hincrby("account", "bob", 2).execute(), [1, 3, 2])
            self.assertEqual(one.incr("a").incr("b").execute(), [1, 1])
        self.assertEqual(client.eval("return redis.call('HGET', KEYS[1], 'ann')", 1, "account"), b"3")
        self.assertEqual(self.client(self.n3).hgetall("account"), {b"ann": b"3", b"bob": b"2"})


if __name__ == "__main__":
    unittest.main()
