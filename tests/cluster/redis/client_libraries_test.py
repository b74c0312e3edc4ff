"""What the Redis libraries of Java and Go rely on with their default settings: late replies, WAIT, and commands on very many keys."""

import re
import signal
import unittest
import urllib.request
import uuid

import harness
from harness import RESP, STANDALONE, RespError, wait_until
from leader_failure_test import leader_of
from tracking_test import Caching

LOGGED = "redis:0"


def counter_of(node, name):
    """Asks this node alone, unlike `eddyctl status`."""
    with urllib.request.urlopen(f"http://{node.address}:{harness.HTTP}/metrics") as metrics:
        return int(re.search(rf"^eddy_{name}_total (\d+)", metrics.read().decode(), re.MULTILINE)[1])


class ClientLibrariesTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(harness.Cluster(flags=("--standalone-port", str(STANDALONE))))
        assert cls.cluster.nodes[0].ctl("bucket", "create", LOGGED, "log=true").returncode == harness.OK
        cls.cluster.wait_for_settings()

    def setUp(self):
        self.leader = leader_of(self.cluster, LOGGED)
        self.others = [node for node in self.cluster.nodes if node is not self.leader]

    def connect(self, port):
        return self.enterContext(self.leader.resp(port))

    def pause_followers(self, client):
        """A new leader reads from a quorum at first, and so would refuse a write before it has begun."""
        def reads_alone():
            before = counter_of(self.leader, "log_quorum_reads")
            client.ask("GET", uuid.uuid4().hex)
            return counter_of(self.leader, "log_quorum_reads") == before

        wait_until(reads_alone, "the leader to have all records")
        for node in self.others:
            node.signal(signal.SIGSTOP)

    def wait_for_replicas(self, client, count):
        wait_until(lambda: b"connected_slaves:%d" % count in client.ask("INFO", "replication"), f"{count} replicas")

    def test_a_write_that_outlasts_its_deadline_is_answered_when_the_log_has_decided_it(self):
        client = self.connect(STANDALONE)
        client.ask("SET", "visits", 1)
        resent = counter_of(self.leader, "commands_resent")
        self.pause_followers(self.connect(STANDALONE))
        try:
            client.send("INCR", "visits")
            wait_until(lambda: counter_of(self.leader, "commands_resent") > resent, "the first try to fail")
        finally:
            for node in self.others:
                node.signal(signal.SIGCONT)
        self.assertEqual(client.receive(), 2)
        self.assertEqual(client.ask("GET", "visits"), b"2")

    def test_a_tracking_client_without_a_majority_loses_its_cache_but_gets_the_reply_to_its_write(self):
        client, sentinel = self.enterContext(Caching(self.leader, port=STANDALONE)), self.connect(STANDALONE)
        client.ask("SET", "tracked", 1)
        client.get(b"tracked")
        self.pause_followers(self.connect(STANDALONE))
        try:
            client.send("INCR", "tracked")
            self.assertRegex(client.file.peek(1), b"^>")
            with self.assertRaisesRegex(RespError, "^CLUSTERDOWN .*'ping'"):
                wait_until(lambda: sentinel.ask("PING") != b"PONG", "the node to miss its majority")
        finally:
            for node in self.others:
                node.signal(signal.SIGCONT)
        self.assertEqual(client.receive(), 2)
        self.assertIn(None, client.told)

    def test_wait_counts_every_replica_that_has_the_writes(self):
        for port in (STANDALONE, RESP):
            client = self.connect(port)
            self.wait_for_replicas(client, 2)
            self.assertEqual(client.ask("WAIT", 2, 0), 2)
            client.ask("SET", "a", 1)
            client.ask("DEL", "absent")
            self.assertEqual(client.ask("WAIT", 1, 0), 1)
            self.assertEqual(client.ask("WAIT", 2, 0), 2)
            self.assertEqual(client.ask("WAIT", 9, 0), 2)

    def test_wait_counts_a_replica_that_was_away_only_when_it_has_caught_up(self):
        clients = [self.connect(port) for port in (STANDALONE, RESP)]
        away = self.others[1]
        away.kill()
        for client in clients:
            self.wait_for_replicas(client, 1)
            client.ask("SET", "missed", "value")
            self.assertEqual(client.ask("WAIT", 2, 100), 1)
        away.restart()
        for client in clients:
            self.assertEqual(client.ask("WAIT", 2, 0), 2)
        self.assertEqual([node.admin("hints.show")["owners"] for node in (self.leader, self.others[0])], [[], []])

    def test_reads_and_deletes_take_more_keys_than_other_commands(self):
        keys = [f"cache:{number}" for number in range(70_000)]
        for port in (STANDALONE, RESP):
            client = self.connect(port)
            client.ask("MSET", keys[0], "first", keys[-1], "last")
            self.assertEqual(client.ask("MGET", *keys), [b"first", *[None] * (len(keys) - 2), b"last"])
            self.assertEqual(client.ask("EXISTS", *keys), 2)
            self.assertEqual(client.ask("DEL", *keys), 2)
            self.assertEqual(client.ask("EXISTS", keys[0], keys[-1]), 0)

    def test_each_master_has_one_shard(self):
        shards = self.connect(RESP).ask("CLUSTER", "SHARDS")
        masters = [nodes[0][1] for _, _, _, nodes in shards]
        self.assertEqual(len(masters), len(self.cluster.nodes))
        self.assertEqual(len(set(masters)), len(masters))
        self.assertEqual(sum(last - first + 1 for _, slots, _, _ in shards for first, last in zip(slots[::2], slots[1::2])), 16384)

    def test_the_error_for_a_large_bitmap_names_the_limit(self):
        for command in (("SETBIT", "bloom", 190_000_000, 1), ("BITFIELD", "bloom", "SET", "u1", 190_000_000, 1)):
            with self.assertRaisesRegex(RespError, "at most 16 MiB"):
                self.connect(STANDALONE).ask(*command)


if __name__ == "__main__":
    unittest.main()
