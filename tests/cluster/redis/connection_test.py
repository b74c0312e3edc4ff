"""A connection sees what one Redis server could show it, over real sockets and links (server/api/redis/connection/resp_order.h)."""

import concurrent.futures
import json
import unittest

import harness
from harness import RESP, STANDALONE, RespError, wait_until
from leader_failure_test import leader_of
from replicated_log_test import BOOTSTRAP, FLAGS, cut_off


class ConnectionCase(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(harness.Cluster(flags=FLAGS, environment=BOOTSTRAP))
        cls.leader = leader_of(cls.cluster, "redis:0")
        cls.near, cls.far = (node for node in cls.cluster.nodes if node is not cls.leader)

    def connect(self, node: harness.Node, port: int = STANDALONE) -> harness.RespClient:
        return self.enterContext(node.resp(port))


class HealthyTest(ConnectionCase):
    def test_commands_run_although_their_client_has_closed(self) -> None:
        with self.near.resp(STANDALONE) as client:
            # Each SELECT waits, so the replies meet a closed socket while commands are left.
            client.socket.sendall(b"RPUSH sent 1\r\nPUBLISH news 1\r\nSELECT 1\r\nSELECT 0\r\n" * 20)
        reader = self.connect(self.far)
        wait_until(lambda: reader.ask("LLEN", "sent") == 20, "all commands to run")

    def test_an_invalidation_precedes_the_message_about_its_write(self) -> None:
        listener, reader, writer = self.connect(self.far), self.connect(self.far), self.connect(self.near)
        reader.ask("CLIENT", "TRACKING", "ON", "REDIRECT", listener.ask("CLIENT", "ID"))
        listener.ask("SUBSCRIBE", "changed")
        for number in range(20):
            reader.ask("GET", "price")
            writer.socket.sendall(b"SET price %d\r\nPUBLISH changed price\r\n" % number)
            heard = list(iter(lambda: listener.receive()[2], b"price"))
            self.assertTrue([b"price"] in heard or None in heard, heard)
            self.assertEqual(writer.receive(), b"OK")
            writer.receive()

    def test_one_client_moves_a_busy_key_and_no_write_is_lost(self) -> None:
        writer, movers = self.connect(self.far), [self.connect(node) for node in self.cluster.nodes]
        for size in 1, 1, 600:
            writer.ask("RPUSH", "moving", *range(size))
            with concurrent.futures.ThreadPoolExecutor(3) as pool:
                moves = [pool.submit(mover.ask, "MOVE", "moving", 2) for mover in movers]
                while not all(move.done() for move in moves):
                    writer.ask("RPUSH", "moving", size)
                    size += 1
            self.assertEqual(sorted(move.result() for move in moves), [0, 0, 1])
            found = []
            for database in 2, 0:
                writer.ask("SELECT", database)
                found += map(int, writer.ask("LRANGE", "moving", 0, -1))
                writer.ask("DEL", "moving")
            self.assertEqual(found, list(range(size)))

    def test_move_publishes_the_events_of_redis(self) -> None:
        subscriber, client = self.connect(self.far), self.connect(self.near)
        client.ask("SET", "announced", 1)
        client.ask("CONFIG", "SET", "notify-keyspace-events", "Kg")
        self.addCleanup(client.ask, "CONFIG", "SET", "notify-keyspace-events", "")
        for other in map(self.connect, self.cluster.nodes):
            wait_until(lambda: other.ask("CONFIG", "GET", "notify-keyspace-events")[1], "the setting")
        subscriber.ask("PSUBSCRIBE", "__keyspace@*:announced")
        self.assertEqual(client.ask("MOVE", "announced", 3), 1)
        self.assertEqual(sorted(subscriber.receive()[2:] for _ in range(2)),
                         [[b"__keyspace@0__:announced", b"move_from"], [b"__keyspace@3__:announced", b"move_to"]])

    def test_a_blocked_group_read_fails_when_its_stream_expires(self) -> None:
        for port in STANDALONE, RESP:
            client = self.connect(self.near, port)
            client.ask("XGROUP", "CREATE", "brief", "workers", "$", "MKSTREAM")
            client.ask("PEXPIRE", "brief", 300)
            self.assertRaisesRegex(RespError, "NOGROUP", client.ask, *"XREADGROUP GROUP workers one BLOCK 0 STREAMS brief >".split())

    def test_small_replies_are_those_of_redis(self) -> None:
        client = self.connect(self.near)
        client.ask("SADD", "numbers", 10, -3, 2)
        self.assertEqual(client.ask("SMEMBERS", "numbers"), [b"-3", b"2", b"10"])
        self.assertEqual(client.ask("EVAL", "return redis.call('ECHO', 0.1)", 0), b"0.1")
        self.assertEqual([client.ask("CLIENT", "CAPA", "redirect"), client.ask("REPLICAOF", "NO", "ONE")], [b"OK"] * 2)
        self.assertRaisesRegex(RespError, "eddyctl import", client.ask, "REPLICAOF", "localhost", 1)


class SubscriptionTest(ConnectionCase):
    def delay(self, node: harness.Node, peer: harness.Node) -> None:
        rules = json.dumps([{"peer": peer.name, "way": "out", "delay_ms": 10}])
        self.assertEqual(node.ctl("faults", "set", rules).returncode, harness.OK)
        self.addCleanup(node.ctl, "faults", "set", "[]")

    def test_a_new_channel_is_counted_and_in_order_over_a_slow_link(self) -> None:
        self.delay(self.near, self.far)
        self.delay(self.far, self.near)
        publisher, subscriber = self.connect(self.near), self.connect(self.far)
        for channel in b"text1", b"text2", b"text3":
            self.assertEqual(publisher.ask("PUBLISH", channel, "too early"), 0)
            subscriber.ask("SUBSCRIBE", channel)
            self.assertEqual([publisher.ask("PUBLISH", channel, number) for number in range(10)], [1] * 10)
            self.assertEqual([int(subscriber.receive()[2]) for _ in range(10)], list(range(10)))
            subscriber.ask("UNSUBSCRIBE")

    def test_a_counted_message_precedes_the_end_of_its_subscription(self) -> None:
        self.delay(self.leader, self.far)
        publisher, subscriber = self.connect(self.leader), self.connect(self.far)
        for prefix, publish in ("", "PUBLISH"), ("P", "PUBLISH"), ("S", "SPUBLISH"):
            subscriber.ask(prefix + "SUBSCRIBE", "work")
            self.assertEqual(publisher.ask(publish, "work", "last"), 1)
            self.assertEqual(subscriber.ask(prefix + "UNSUBSCRIBE")[-1], b"last")
            self.assertEqual(subscriber.receive()[1:], [b"work", 0])
            self.assertEqual(publisher.ask(publish, "work", "too late"), 0)

    def test_pubsub_counts_all_nodes_only_on_the_standalone_port(self) -> None:
        for node in self.leader, self.far:
            subscriber = self.connect(node)
            for command in "SUBSCRIBE", "PSUBSCRIBE", "SSUBSCRIBE":
                subscriber.ask(command, "counted")
        questions = "NUMSUB counted", "SHARDNUMSUB counted", "CHANNELS count*", "SHARDCHANNELS count*", "NUMPAT"
        for port, count in (STANDALONE, 2), (RESP, 0):
            client, names = self.connect(self.near, port), [b"counted"] if count else []
            self.assertEqual([client.ask("PUBSUB", *each.split()) for each in questions],
                             [[b"counted", count], [b"counted", count], names, names, len(names)])

    def test_pipelined_subscriptions_share_votes_and_ignore_client_reply(self) -> None:
        subscriber, votes = self.connect(self.far), self.leader.counter("log_votes")
        subscriber.socket.sendall(b"CLIENT REPLY OFF\r\n" + b"".join(b"SUBSCRIBE many%d\r\n" % number for number in range(500)))
        self.assertEqual([subscriber.receive()[2] for _ in range(500)], list(range(1, 501)))
        self.assertLess(self.leader.counter("log_votes") - votes, 100)

    def test_messages_without_subscribers_take_no_votes(self) -> None:
        publisher = self.connect(self.near)

        def votes_of_messages() -> int:
            before = self.leader.counter("log_votes")
            self.assertEqual({publisher.ask("PUBLISH", "nobody", 1) for _ in range(100)}, {0})
            return self.leader.counter("log_votes") - before

        wait_until(lambda: votes_of_messages() < 10, "messages to skip the log")

    def test_a_tracking_client_hears_of_undeclared_keys_and_of_one_flush(self) -> None:
        listener, reader, writer = self.connect(self.far), self.connect(self.far), self.connect(self.near)
        reader.ask("CLIENT", "TRACKING", "ON", "REDIRECT", listener.ask("CLIENT", "ID"))
        listener.ask("SUBSCRIBE", "done")
        writer.ask("MSET", "first", 1, "second", 2)
        reader.socket.sendall(b"EVAL \"return redis.call('GET', 'first')\" 0\r\nEVAL \"return redis.call('GET', 'second')\" 1 other\r\n")
        self.assertEqual([reader.receive(), reader.receive()], [b"1", b"2"])

        def told_of(*command: str) -> list:
            writer.ask(*command)
            writer.ask("PUBLISH", "done", "done")
            return list(iter(lambda: listener.receive()[2], b"done"))

        self.assertEqual({keys[0] for keys in told_of("DEL", "first", "second") if keys}, {b"first", b"second"})
        self.assertEqual(told_of("FLUSHALL"), [None])


class CutOffTest(ConnectionCase):
    def test_a_node_closes_those_who_wait_and_its_messages_arrive_or_close_their_subscriber(self) -> None:
        subscriber, tracker, worker = (self.connect(self.far) for _ in range(3))
        publisher, beside, beyond = self.connect(self.far, RESP), self.connect(self.far, RESP), self.connect(self.near, RESP)
        for client in subscriber, beside, beyond:
            client.ask("SUBSCRIBE", "news")
        tracker.ask("CLIENT", "TRACKING", "ON")
        worker.send("BLPOP", "jobs", 0)
        wait_until(lambda: b"flags=b" in publisher.ask("CLIENT", "LIST"), "the worker to block")

        cut_off(self.cluster, self.far)
        self.assertEqual([subscriber.file.read(), tracker.file.read()], [b""] * 2)
        self.assertIn(worker.file.read(1), (b"", b"-"))
        publisher.ask("PUBLISH", "news", "during the cut")
        self.assertEqual(beside.receive()[2], b"during the cut")
        late = self.connect(self.far)
        self.assertEqual(late.ask("PUBSUB", "NUMSUB", "later"), [b"later", 0])
        late.socket.sendall(b"SUBSCRIBE later\r\nUNSUBSCRIBE later\r\n")
        self.assertEqual([late.receive()[2], late.receive()[2]], [1, 0])
        self.assertGreater(self.far.counter("subscriptions_unordered"), 0)
        cut_off(self.cluster, None)
        if beyond.file.peek(1):
            self.assertEqual(beyond.receive()[2], b"during the cut")


if __name__ == "__main__":
    unittest.main(verbosity=2)
