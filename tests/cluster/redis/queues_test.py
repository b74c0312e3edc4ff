"""Commands that wait for their keys: as in Redis, beside which they run here, through every node, and past the death of one."""

import concurrent.futures
import contextlib
import itertools
import threading
import unittest

import redis

import harness
from harness import Cluster, RespClient
from types_test import RedisServer

DATABASE = 1  # whose keys lie together
LINEARIZABLE = 5
APART = (0, LINEARIZABLE)  # where no first owner waits for several keys
# Each finds something at once, or nothing for a moment.
ASKED = (
    ("RPUSH l a b c d e f", "RPUSH l2 x", "ZADD z 1 one 2 two 3 three 4 four", "SET s text"),
    ("BLPOP none l 1", "BRPOP l 1", "BLPOP none 0.01", "BRPOP none nor 0.01", "BLMOVE l l2 LEFT RIGHT 1", "BRPOPLPUSH l l2 1", "LRANGE l2 0 -1",
     "BLMOVE none l2 LEFT RIGHT 0.01", "BRPOPLPUSH none l2 0.01", "BLMPOP 1 2 none l LEFT COUNT 2", "BLMPOP 0.01 1 none LEFT"),
    ("BZPOPMIN none z 1", "BZPOPMAX z 1", "BZPOPMIN none 0.01", "BZMPOP 1 1 z MAX COUNT 5", "BZMPOP 0.01 1 z MIN"),
    ("BLPOP s 1", "BLPOP none s 1", "BZPOPMIN s 1", "BLMOVE s l LEFT LEFT 1", "BRPOPLPUSH l2 s 1", "BLPOP l x", "BLPOP l -1", "BLMPOP 1 0 l LEFT",
     "BLMPOP 1 1 l SIDE", "BLMOVE l l UP DOWN 1", "BZMPOP x 1 z MIN", "CLIENT UNBLOCK x", "CLIENT UNBLOCK 999999"),
    ("SUBSCRIBE channel; PING; PING text; UNSUBSCRIBE channel; PING", "SET a{t} ohmytext; SET b{t} mynewtext; LCS a{t} b{t}; LCS a{t} b{t} LEN",
     "LCS a{t} b{t} IDX", "LCS a{t} b{t} IDX WITHMATCHLEN MINMATCHLEN 4", "LCS a{t} none{t}", "LCS a{t} s", "LCS a{t} b{t} IDX LEN",
     "ZRANGESTORE to z 0 -1; ZRANGE to 0 -1 WITHSCORES", "ZRANGESTORE to z (1 +inf BYSCORE LIMIT 0 1; ZRANGE to 0 -1", "ZRANGESTORE to z 0 1 WITHSCORES",
     "ZRANGESTORE to none 0 -1; EXISTS to"),
    ("COMMAND GETKEYS XREADGROUP GROUP streams streams STREAMS x >",),
    ("MULTI; BLPOP none 0; BRPOPLPUSH none l 0; BLMPOP 0 1 none LEFT; BZPOPMIN none 0; BLPOP l2 0; EXEC",),
)


def replies(connection, line):
    """The bytes with which the server answers these commands."""
    for command in line.split("; ") + ["ECHO end-of-line"]:
        connection.send(*command.split())
    received = b""
    while not received.endswith(b"$11\r\nend-of-line\r\n"):
        piece = connection.file.read1()
        if not piece:
            raise ConnectionError("closed after %r" % received)
        received += piece
    return received


class QueuesTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(3)
        cls.cluster.nodes[0].ctl("bucket", "create", "redis:%d" % LINEARIZABLE, "consistency=linearizable")
        for node in cls.cluster.nodes:
            harness.wait_until(lambda node=node: b"linearizable" in node.ctl("bucket", "list").stdout, "the bucket to be known")

    @classmethod
    def tearDownClass(cls):
        cls.cluster.close()

    def client(self, node=0, database=DATABASE, **options):
        client = redis.Redis(self.cluster.nodes[node].address, harness.RESP, db=database, socket_timeout=30, **options)
        self.addCleanup(client.close)
        return client

    def waits(self, client_id, node=0):
        """Whether that client of the node waits for a key."""
        return b"flags=b" in self.client(node).execute_command("CLIENT", "LIST", "ID", client_id)

    def pop_later(self, pool, node, *words, database=DATABASE):
        """Waits in another thread; returns its future once it does."""
        client = self.client(node, database, single_connection_client=True)
        client_id = client.client_id()
        future = pool.submit(client.execute_command, *words)
        harness.wait_until(lambda: future.done() or self.waits(client_id, node), "the client to wait")
        return future

    def test_they_answer_as_in_redis(self):
        with RedisServer() as theirs, RespClient(self.cluster.nodes[0].address) as ours:
            for version in (2, 3):
                for one in (theirs, ours):
                    replies(one, "HELLO %d; SELECT 2; FLUSHDB" % version)
                for line in (line for lines in ASKED for line in lines):
                    with self.subTest(version=version, line=line):
                        self.assertEqual(replies(ours, line), replies(theirs, line))

    def test_a_client_is_woken_through_any_node_and_by_programs(self):
        pushes = (lambda client: client.rpush("woken", "plain"), lambda client: client.eval("return redis.call('RPUSH', 'woken', 'script')", 0),
                  lambda client: client.pipeline(transaction=True).incr("n").rpush("woken", "transaction").execute(),
                  lambda client: (client.rpush("old", "renamed"), client.rename("old", "woken")))
        with concurrent.futures.ThreadPoolExecutor() as pool:
            for number, push in enumerate(pushes):
                waiting = self.pop_later(pool, number % 3, "BLPOP", "woken", 20)
                push(self.client((number + 1) % 3))
                self.assertEqual(waiting.result()[0], b"woken")

    def test_keys_that_lie_apart_answer_as_in_redis(self):
        lines = ("RPUSH l a b c d; RPUSH l2 x; ZADD z 1 one 2 two; SET s text; XADD x 1 f v; XADD y 2 g w; XGROUP CREATE x g 0; XGROUP CREATE y g 0",
                 "BLPOP none l2 l 1", "BRPOP none l2 l 1", "BRPOP none nor 0.05", "BLMPOP 1 2 none l LEFT COUNT 2", "BZPOPMAX none z 1", "BLPOP none s 1",
                 "BLMPOP 1 2 none l SIDE", "BLMPOP 1 3 none l LEFT", "BLMPOP 1 9 none l LEFT", "XREAD BLOCK 0 STREAMS x none y 0 0 0", "XREAD BLOCK 50 STREAMS x y $ $",
                 "XREADGROUP GROUP g c BLOCK 0 STREAMS x y > >", "XREADGROUP GROUP g c BLOCK 50 STREAMS x y > >",
                 "XREADGROUP GROUP g c BLOCK 0 STREAMS x y 0 0", "DEL l l2 z s x y")
        with RedisServer() as theirs, RespClient(self.cluster.nodes[0].address) as ours:
            for version, database in itertools.product((2, 3), APART):
                for one in (theirs, ours):
                    replies(one, "HELLO %d; SELECT %d" % (version, database))
                for line in lines:
                    with self.subTest(version=version, database=database, line=line):
                        self.assertEqual(replies(ours, line), replies(theirs, line))

    def test_of_keys_that_lie_apart_each_client_takes_one_element(self):
        queues = ["apart%d" % number for number in range(4)]
        for database in APART:
            with self.subTest(database=database), concurrent.futures.ThreadPoolExecutor(9) as pool:
                waiting = [self.pop_later(pool, number % 3, "BLPOP", *queues, 20, database=database) for number in range(9)]
                client = self.client(0, database)
                with client.pipeline(transaction=False) as pushes:
                    for number in range(12):
                        pushes.rpush(queues[number % 4], number)
                    pushes.execute()
                taken = [future.result()[1] for future in waiting]
                left = [element for queue in queues for element in client.lrange(queue, 0, -1)]
                self.assertEqual(sorted(map(int, taken + left)), list(range(12)))

    def test_who_waits_for_keys_that_lie_apart_can_be_unblocked(self):
        client = self.client(0, 0, single_connection_client=True)
        client_id = client.client_id()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            waiting = pool.submit(client.blpop, ["never", "nor-this"], 0)
            harness.wait_until(lambda: self.client().client_unblock(client_id), "the client to wait")
            self.assertIsNone(waiting.result())

    def test_an_element_moves_between_any_lists_where_that_is_atomic(self):
        with self.assertRaisesRegex(redis.ResponseError, "don't hash to the same slot"):
            self.client(0, 0).brpoplpush("todo", "doing", 1)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            waiting = self.pop_later(pool, 1, "BRPOPLPUSH", "todo", "doing", 20, database=LINEARIZABLE)
            client = self.client(2, LINEARIZABLE)
            client.pipeline(transaction=True).incr("jobs").rpush("todo", "job").execute()
            self.assertEqual(waiting.result(), b"job")
            self.assertEqual((client.llen("todo"), client.lrange("doing", 0, -1)), (0, [b"job"]))

    def test_concurrent_moves_take_each_element_once(self):
        for database, size in ((0, 300), (DATABASE, 300), (LINEARIZABLE, 20)):
            def move_all(node, database=database):
                client = self.client(node % 3, database)
                return list(iter(lambda: client.lmove("source", "target"), None))

            with self.subTest(database=database), concurrent.futures.ThreadPoolExecutor(4) as pool:
                jobs = [b"%03d" % number for number in range(size)]
                self.client(0, database).rpush("source", *jobs)
                workers = 1 if database == LINEARIZABLE else 4  # conflicting transactions may time out on a busy machine
                self.assertEqual(sorted(itertools.chain(*pool.map(move_all, range(workers)))), jobs)
                self.assertEqual(sorted(self.client(1, database).lrange("target", 0, -1)), jobs)

    def test_one_of_two_overlapping_msetnx_wins(self):
        for database in (DATABASE, LINEARIZABLE):
            clients = [self.client(node, database) for node in range(2)]
            with self.subTest(database=database), concurrent.futures.ThreadPoolExecutor(2) as pool:
                for number in range(10):
                    keys = ["left%d" % number, "right%d" % number]
                    won = [pool.submit(client.msetnx, dict.fromkeys(keys, node)) for node, client in enumerate(clients)]
                    self.assertEqual(sorted(future.result() for future in won), [False, True])

    def test_large_collections_are_renamed_and_combined_within_a_slot(self):
        client = self.client()
        client.sadd("many", *range(1000))
        client.sadd("more", *range(500, 1500))
        self.assertEqual(client.sunionstore("more", "many", "more"), 1500)
        self.assertTrue(client.rename("more", "many"))
        self.assertTrue(client.smove("many", "more", 7))
        self.assertEqual((client.scard("many"), client.smembers("more")), (1499, {b"7"}))

    def assert_served_in_order(self, keys, database):
        """A client shows as waiting a moment before it stands in line, so on a busy machine neighbours can change places. The
        round is then repeated. Without a line, one round in 362,880 would pass."""
        def is_served_in_order():
            with concurrent.futures.ThreadPoolExecutor(9) as pool:
                waiting = [self.pop_later(pool, number % 3, "BLPOP", *keys, 30, database=database) for number in range(9)]
                served = concurrent.futures.as_completed(waiting)
                client = self.client(0, database)
                for number in range(9):
                    client.rpush(keys[-1], number)
                    next(served)
                order = [int(future.result()[1]) for future in waiting]
            self.assertEqual(sorted(order), list(range(9)))
            return order == sorted(order)

        harness.wait_until(is_served_in_order, "clients to be served in the order of their arrival", harness.READY_SECONDS)

    def test_who_has_waited_longest_is_first(self):
        def is_served_in_order():
            with concurrent.futures.ThreadPoolExecutor(9) as pool:
                waiting = [self.pop_later(pool, number % 3, "BLPOP", "fair", 20) for number in range(9)]
                self.client().rpush("fair", *range(9))
                return [int(future.result()[1]) for future in waiting] == list(range(9))

        harness.wait_until(is_served_in_order, "one push to serve clients in the order of their arrival", harness.READY_SECONDS)

    def test_also_where_keys_lie_apart(self):
        for database in APART:
            with self.subTest(database=database):
                self.assert_served_in_order(("idle", "line"), database)

    def test_who_waits_hears_that_the_element_can_go_nowhere(self):
        client = self.client()
        client.set("nolist", "text")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            for number, words in enumerate((("BRPOPLPUSH", "from", "nolist", 0), ("BLMOVE", "from", "nolist", "LEFT", "LEFT", 0))):
                waiting = self.pop_later(pool, number, *words)
                # Another type is nothing to wait for, and no reason to stop.
                client.set("from", "text")
                client.delete("from")
                client.rpush("from", "element")
                with self.assertRaisesRegex(redis.ResponseError, "WRONGTYPE"):
                    waiting.result(timeout=20)
                self.assertEqual(client.lrange("from", 0, -1), [b"element"])
                client.delete("from")

    def test_nothing_is_taken_for_a_client_that_is_gone(self):
        with RespClient(self.cluster.nodes[1].address) as gone:
            gone.ask("SELECT", "1")
            gone_id = gone.ask("CLIENT", "ID")
            gone.send("BLPOP", "left", "0")
            harness.wait_until(lambda: self.waits(gone_id, 1), "the client to wait")
        harness.wait_until(lambda: not self.waits(gone_id, 1), "the node to notice")
        self.client().rpush("left", "stays")
        self.assertEqual(self.client(2).lrange("left", 0, -1), [b"stays"])

    def test_each_element_is_taken_once(self):
        total, taken, lock = 400, [], threading.Lock()

        def work(number):
            client = self.client(number % 3)
            while True:
                element = client.brpoplpush("work", "taken", 20)
                if element == b"end":
                    return
                with lock:
                    taken.append(int(element))
        with concurrent.futures.ThreadPoolExecutor(9) as pool:
            workers = [pool.submit(work, number) for number in range(6)]
            pushes = [pool.submit(lambda first: [self.client(first).lpush("work", n) for n in range(first, total, 3)], first) for first in range(3)]
            for push in pushes:
                push.result()
            self.client().lpush("work", *["end"] * 6)
            for worker in workers:
                worker.result()
        self.assertEqual(sorted(taken), list(range(total)))
        self.assertEqual(self.client().llen("taken"), total + 6)

    def test_waiting_outlives_the_first_owner(self):
        with Cluster(3) as cluster:
            def client(node):
                made = redis.Redis(cluster.nodes[node].address, harness.RESP, db=DATABASE, socket_timeout=60)
                self.addCleanup(made.close)
                return made

            # One of them is the key's first owner.
            with concurrent.futures.ThreadPoolExecutor() as pool:
                for dies in range(3):
                    asked, pushes = (node for node in range(3) if node != dies)
                    waiting = [pool.submit(client(asked).blpop, "queue", 60) for _ in range(3)]
                    harness.wait_until(lambda: client(asked).info("clients")["blocked_clients"] == 3, "three clients to wait")
                    cluster.nodes[dies].kill()
                    with contextlib.suppress(redis.RedisError):
                        client(pushes).rpush("queue", "a", "b", "c")
                    self.assertEqual(sorted(future.result()[1] for future in waiting), [b"a", b"b", b"c"])
                    cluster.nodes[dies].restart()
                    cluster.nodes[dies].wait_ready()

    def test_subscribers_hear_what_happens_to_keys(self):
        client = self.client(0, 0)
        client.config_set("notify-keyspace-events", "Exg$K")
        harness.wait_until(lambda: all(self.client(node).config_get("notify*") == {"notify-keyspace-events": "g$xKE"} for node in range(3)), "all to know")
        with self.client(1).pubsub() as listener:
            listener.psubscribe("__key*__:*")
            listener.get_message(timeout=20)
            client.set("event", "x", px=300)
            client.rpush("silent", "list events were not asked for")
            client.eval("return redis.call('DEL', KEYS[1])", 1, "silent")
            heard = []
            while not {("__keyevent@0__:expired", "event"), ("__keyevent@0__:del", "silent")} <= set(heard):
                message = listener.get_message(timeout=20)
                self.assertIsNotNone(message, heard)
                heard.append((message["channel"].decode(), message["data"].decode()))
        self.assertEqual(sorted(heard), sorted([("__keyspace@0__:event", "set"), ("__keyevent@0__:set", "event"), ("__keyspace@0__:event", "expire"),
                                                ("__keyevent@0__:expire", "event"), ("__keyspace@0__:silent", "del"), ("__keyevent@0__:del", "silent"),
                                                ("__keyspace@0__:event", "expired"), ("__keyevent@0__:expired", "event")]))
        client.config_set("notify-keyspace-events", "")

    def test_a_node_that_stops_sends_its_clients_elsewhere(self):
        def stop_while_a_client_waits():
            with Cluster(1) as cluster, RespClient(cluster.nodes[0].address) as client:
                client.send("BLPOP", "queue", "0")
                with redis.Redis(cluster.nodes[0].address, harness.RESP) as node:
                    harness.wait_until(lambda: node.info("clients")["blocked_clients"] == 1, "the client to wait")
                cluster.nodes[0].stop()
                with self.assertRaises(OSError):
                    client.receive()

        # A stopping node gives the requests that it has taken three seconds.
        harness.assert_no_wait_for_timer(stop_while_a_client_waits, 3, "the stop")


if __name__ == "__main__":
    unittest.main(verbosity=2)
