"""Sentinel and health checks on nodes that are cut off, removed or restarted (docs/develop/redis.md)."""

import json
import unittest

import harness
import redis
import redis.sentinel
from harness import READY_SECONDS, STANDALONE, RespError, wait_until

SENTINEL = 26379
FLAGS = ("--standalone-port", str(STANDALONE), "--sentinel-port", str(SENTINEL), "--enable-fault-injection")


def master_named_by(node):
    with node.resp(SENTINEL) as client:
        address = client.ask("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster")
    return address[0].decode() if address else None


def agreed_master(nodes):
    def agreed():
        named = {master_named_by(node) for node in nodes}
        return len(named) == 1 and next((node for node in nodes if node.address in named), None)

    return wait_until(agreed, "the Sentinels to agree", READY_SECONDS)


class SentinelTest(unittest.TestCase):
    def assert_fails_checks(self, node, error):
        with node.resp(STANDALONE) as client, node.resp() as cluster_client:
            wait_until(lambda: client.ask("ROLE")[0] == b"slave", f"{node.name} to give up its role", READY_SECONDS)
            self.assertRaisesRegex(RespError, error, client.ask, "PING")
            self.assertNotIn(b"role:master", client.ask("INFO", "replication"))
            self.assertRaisesRegex(RespError, "^NOQUORUM", client.ask, "SENTINEL", "CKQUORUM", "mymaster")
            self.assertRaisesRegex(RespError, error, cluster_client.ask, "CLUSTER", "SLOTS")
        self.assertIsNone(master_named_by(node))

    def test_clients_leave_a_master_that_is_cut_off_and_return_with_it(self):
        cluster = self.enterContext(harness.Cluster(flags=FLAGS))
        first = agreed_master(cluster.nodes)
        others = [node for node in cluster.nodes if node is not first]
        direct = [self.enterContext(node.resp(STANDALONE)) for node in others]
        sentinel = redis.sentinel.Sentinel([(node.address, STANDALONE) for node in (first, *others)], socket_timeout=30)
        subscriber = self.enterContext(sentinel.master_for("mymaster").pubsub())
        subscriber.subscribe("news")

        def subscriber_is_at(node):
            try:
                subscriber.get_message()
            except redis.ConnectionError:  # it connects and subscribes again with the next call
                return False
            with node.resp() as client:  # this port counts only its node
                return client.ask("PUBSUB", "NUMSUB", "news")[1] == 1

        # Only the node that is about to be cut off is asked for this name.
        with first.resp(SENTINEL) as client:
            self.assertEqual(client.ask("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "jobs"), [first.address.encode(), b"6379"])
        with others[0].resp(SENTINEL) as client:
            wait_until(lambda: b"jobs" in client.ask("ROLE")[1], "the name to be shared")
        events = self.enterContext(redis.Redis(others[0].address, SENTINEL, socket_timeout=30).pubsub())
        events.subscribe("+switch-master")
        announcements = events.listen()
        next(announcements)

        rules = [{"peer": node.name, "drop": True} for node in others]
        self.assertEqual(first.ctl("faults", "set", json.dumps(rules)).returncode, harness.OK)
        self.assert_fails_checks(first, "^CLUSTERDOWN")
        second = agreed_master(others)
        self.assertEqual([next(announcements)["data"].split()[0] for _ in range(2)], [b"mymaster", b"jobs"])
        wait_until(lambda: subscriber_is_at(second), "the subscriber to fail over", READY_SECONDS)
        self.assertEqual(first.ctl("faults", "set", "[]").returncode, harness.OK)
        wait_until(lambda: subscriber_is_at(first), "the subscriber to fail back", READY_SECONDS)
        self.assertEqual([client.ask("PING") for client in direct], [b"PONG"] * 2)

    def test_a_removed_node_fails_the_checks(self):
        cluster = self.enterContext(harness.Cluster(4, flags=FLAGS))
        left = cluster.nodes[0].ctl("cluster", "leave", "n4", "--yes", "--wait", seconds=120)
        self.assertEqual(left.returncode, harness.OK, left)
        self.assert_fails_checks(cluster.nodes[3], "it was removed")


if __name__ == "__main__":
    unittest.main()
