"""A connection sees what one Redis server could show it, over real sockets and links (docs/internals/decisions/connection-order.md)."""

import concurrent.futures
import unittest

import harness
from harness import RESP, STANDALONE, RespError, wait_until
from leader_failure_test import leader_of
from replicated_log_test import BOOTSTRAP, FLAGS, SECONDS, cut_off


class ConnectionCase(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(harness.Cluster(flags=FLAGS, environment=BOOTSTRAP))
        wait_until(lambda: all(node.counter("now_common_format") >= 19 for node in cls.cluster.nodes), "the common format", SECONDS)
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
        cut_off(self.cluster, None)
        if beyond.file.peek(1):
            self.assertEqual(beyond.receive()[2], b"during the cut")


if __name__ == "__main__":
    unittest.main(verbosity=2)
