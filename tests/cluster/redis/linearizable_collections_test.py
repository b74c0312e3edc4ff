"""Large collections in a linearizable bucket: they lie in chunks, and every way to read or change a key still works on them."""

import http.client
import tempfile
import threading
import unittest

import redis

import harness
from harness import OK, Cluster

MANY = 1_000
MOVE_JOBS = """for i = 1, ARGV[1] do redis.call('RPUSH', KEYS[2], redis.call('LPOP', KEYS[1])) end return redis.call('LLEN', KEYS[2])"""


def numbers(first, end):
    return [b"%d" % number for number in range(first, end)]


class LinearizableCollectionsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(3)
        cls.addClassCleanup(cls.cluster.close)
        assert cls.cluster.nodes[0].ctl("bucket", "create", "redis", "consistency=linearizable").returncode == OK
        for node in cls.cluster.nodes:
            harness.wait_until(lambda node=node: b"linearizable" in node.ctl("bucket", "list").stdout, "the bucket to be known")

    def setUp(self):
        self.clients = [redis.Redis(node.address, harness.RESP, socket_timeout=60, retry=None) for node in self.cluster.nodes]
        for client in self.clients:
            self.addCleanup(client.close)
        self.a, self.b, self.c = self.clients
        self.a.flushdb()

    def http(self, method, key, body=None, **headers):
        connection = http.client.HTTPConnection(self.cluster.nodes[1].address, harness.HTTP, timeout=60)
        self.addCleanup(connection.close)
        connection.request(method, "/kv/redis/" + key, body, {name.replace("_", "-"): value for name, value in headers.items()})
        return connection.getresponse()

    def test_a_collection_may_exceed_one_record(self):
        for number in range(40):
            self.a.hset("files", number, b"%02d" % number * 512 * 1024)
        self.assertEqual((self.b.hlen("files"), self.c.hget("files", 39)[:4]), (40, b"3939"))
        self.assertEqual((self.b.delete("files"), self.c.hlen("files")), (1, 0))

    def test_each_type_is_the_same_through_every_node(self):
        self.a.rpush("list", *range(MANY))
        self.a.sadd("set", *range(MANY))
        self.a.hset("hash", mapping={number: number for number in range(MANY)})
        self.a.zadd("zset", {number: number for number in range(MANY)})
        for number in range(100):
            self.a.xadd("stream", {"n": number})
        for number in range(90):
            client = self.clients[number % 3]
            replies = (client.lpop("list"), client.rpush("list", MANY + number), client.srem("set", number),
                       client.hincrby("hash", number % 50 + 500, 1), client.zpopmax("zset")[0][1],
                       client.xadd("stream", {"n": 100 + number}))
            self.assertEqual(replies[:5], (b"%d" % number, MANY, 1, number % 50 + 501 + number // 50, MANY - 1 - number))
        self.assertEqual(self.b.lrange("list", 0, -1), numbers(90, MANY + 90))
        self.assertEqual(self.c.smembers("set"), set(numbers(90, MANY)))
        self.assertEqual(self.b.zrange("zset", 0, -1), numbers(0, MANY - 90))
        self.assertEqual([fields[b"n"] for _, fields in self.c.xrange("stream")], numbers(0, 190))

    def test_an_ended_collection_leaves_nothing_to_the_next(self):
        ends = (lambda: self.b.delete("ended"), lambda: self.b.set("ended", "text") and self.c.getdel("ended"),
                lambda: self.b.pexpire("ended", 1), lambda: self.http("DELETE", "ended"), lambda: self.b.rename("ended", "renamed"))
        for number, end in enumerate(ends):
            members = numbers(number * MANY, number * MANY + 300)
            self.assertEqual(self.a.sadd("ended", *members), 300)
            self.assertEqual(self.c.smembers("ended"), set(members))
            end()
            harness.wait_until(lambda: not self.c.exists("ended"), "the key to be gone")
        self.assertEqual(self.a.scard("renamed"), 300)

    def test_transactions_and_scripts_span_large_keys(self):
        self.a.rpush("ready", *range(300))
        self.a.rpush("taken", *self.a.lpop("ready", 120))
        self.assertEqual(self.b.lmove("ready", "taken"), b"120")
        # One list outgrows its own record, and the other is read beyond it until the coordinator copies it.
        self.assertEqual(self.c.eval(MOVE_JOBS, 2, "ready", "taken", 29), 150)
        self.assertEqual((self.a.lrange("taken", 0, -1), self.b.lrange("ready", 0, -1)), (numbers(0, 150), numbers(150, 300)))
        self.a.sadd("drawn", *range(MANY))
        drawn, length = self.b.pipeline().spop("drawn", 5).llen("ready").execute()
        self.assertEqual((self.c.smembers("drawn") | set(drawn), self.c.scard("drawn"), length), (set(numbers(0, MANY)), MANY - 5, 150))

    def test_watch_and_conditional_writes_notice_a_change_of_a_chunk(self):
        self.a.sadd("watched", *range(MANY))
        for keys in (["watched"], ["watched", "other"]):
            with self.b.pipeline() as watching:
                watching.watch(*keys)
                watching.multi()
                self.assertEqual(watching.sadd("watched", len(keys) + MANY).execute(), [1])
                watching.watch(*keys)
                self.a.srem("watched", 500 + len(keys))
                watching.multi()
                self.assertRaises(redis.WatchError, watching.delete("watched").execute)
        context = self.http("GET", "watched").getheader("X-Eddy-Context")
        self.a.srem("watched", 600)
        self.assertNotEqual(self.http("DELETE", "watched", X_Eddy_Context=context).status, 204)
        context = self.http("GET", "watched").getheader("X-Eddy-Context")
        self.assertEqual(self.http("DELETE", "watched", X_Eddy_Context=context).status, 204)
        self.assertEqual(self.a.exists("watched"), 0)

    def test_a_restore_brings_back_the_log_and_keeps_a_changed_collection(self):
        for key in ("saved", "changed", "deleted"):
            self.a.rpush(key, *range(300))
            self.assertEqual((self.a.rpop(key), self.a.lpop(key, 130)), (b"299", numbers(0, 130)))
        node = self.cluster.nodes[0]
        with tempfile.TemporaryDirectory() as folder, Cluster(1) as other:
            self.assertEqual(node.ctl("backup", "create", folder).returncode, OK)
            self.a.rpop("changed")
            self.a.delete("deleted")
            for target, flags in ((other.nodes[0], ()), (other.nodes[0], ()), (node, ("--over-deletes", "--bucket", "redis"))):
                ended = target.ctl("backup", "restore", folder, *flags)
                self.assertEqual(ended.returncode, OK, ended)
            with other.nodes[0].resp() as client:
                self.assertEqual((client.ask("LRANGE", "saved", 0, -1), client.ask("LLEN", "saved")), (numbers(130, 299), 169))
        self.assertEqual([self.b.lrange(key, 0, -1) for key in ("saved", "changed", "deleted")],
                         [numbers(130, 299), numbers(130, 298), numbers(130, 299)])

    def test_workers_take_each_job_once(self):
        self.a.rpush("jobs", *range(400))
        taken = []

        def work(client):
            while job := client.blpop("jobs", 0.2):
                taken.append(job[1])

        workers = [threading.Thread(target=work, args=(client,)) for client in self.clients * 2]
        for worker in workers:
            worker.start()
        for worker in workers:
            worker.join()
        self.assertEqual(sorted(taken + self.b.lrange("jobs", 0, -1), key=int), numbers(0, 400))


if __name__ == "__main__":
    unittest.main()
