"""A penalty moves the keys of eventually consistent buckets, and health checks agree with what commands get."""

import unittest

from harness import STANDALONE, Cluster, RespError, wait_until

FLAGS = ("--enable-fault-injection", "--standalone-port", str(STANDALONE))
SECONDS = 90
KEYS = 30


def reply_of(node, *words):
    with node.resp(STANDALONE) as client:
        try:
            return client.ask(*words)
        except (RespError, ConnectionError) as error:
            return str(error)


def master_of(cluster, asked):
    named = reply_of(asked, "SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster")
    return next((node for node in cluster.nodes if [node.address.encode()] == named[:1]), None)


class SickNodeTest(unittest.TestCase):
    def test_an_avoided_node_leads_eventual_keys_only_if_it_is_alone(self):
        with Cluster(3, FLAGS, environment={"EDDY_BOOTSTRAP_DATABASES": "eventual"}) as cluster:
            avoided = wait_until(lambda: master_of(cluster, cluster.nodes[0]), "a master")
            others = [node for node in cluster.nodes if node is not avoided]

            def count_forwarded(value):
                before = avoided.counter("forwards")
                with avoided.resp() as client:
                    self.assertEqual([client.ask("INCR", key) for key in range(KEYS)], [value] * KEYS)
                return avoided.counter("forwards") - before

            count_forwarded(1)
            avoided.ctl("leader", "avoid", avoided.name).check_returncode()
            for node in cluster.nodes:
                wait_until(lambda node=node: master_of(cluster, node) in others, "another master")
            self.assertGreaterEqual(count_forwarded(2), KEYS)
            with others[0].resp() as client:
                slots = client.ask("CLUSTER", "SLOTS")
            self.assertEqual(sum(last - first + 1 for first, last, master, *_ in slots if master[0] == avoided.address.encode()), 1)

            avoided.ctl("bucket", "set", "redis", "r=1", "w=1").check_returncode()
            for node in others:
                node.stop()
            self.assertEqual(count_forwarded(3), 0)

    def test_a_node_that_reaches_a_majority_but_not_the_leader_fails_health_checks(self):
        with Cluster(3, FLAGS, environment={"EDDY_BOOTSTRAP_DATABASES": "linearizable"}) as cluster:
            leader, apart, third = cluster.nodes
            leader.ctl("leader", "move", "redis:0", leader.name).check_returncode()
            apart.admin("fault.set", rules=[{"peer": leader.name, "drop": True, "tunnel": False}])
            self.assertIsInstance(reply_of(apart, "INCR", "count"), str)
            wait_until(lambda: "CLUSTERDOWN" in str(reply_of(apart, "PING")), "PING to fail", SECONDS)
            self.assertEqual(reply_of(apart, "ROLE")[0], b"slave")
            self.assertIsNone(master_of(cluster, apart))
            wait_until(lambda: b"cut off from the leader" in third.ctl("status").stdout, "status to say so", SECONDS)
            wait_until(lambda: reply_of(third, "PING") == b"PONG", "the third node to pass", SECONDS)

            apart.admin("fault.set", rules=[])
            wait_until(lambda: reply_of(apart, "PING") == b"PONG", "PING to succeed", SECONDS)
            self.assertEqual(reply_of(apart, "INCR", "other"), 1)

    def test_health_checks_and_status_name_a_node_whose_requests_fail(self):
        with Cluster(3, FLAGS, environment={"EDDY_BOOTSTRAP_DATABASES": "linearizable"}) as cluster:
            sick, healthy, _ = cluster.nodes
            for fault, symptom in (({"delay_ms": 2500}, b"n1 is much slower"), ({"drop": True}, b"refuse reads and writes")):
                sick.admin("fault.set", rules=[{"peer": peer, "way": "in", **fault} for peer in ("n2", "n3")])

                def is_named(symptom=symptom):
                    status = healthy.ctl("status").stdout
                    return symptom in status and b"only the clients of n1:" in status

                wait_until(is_named, "status to name the node", SECONDS, every=1)
                wait_until(lambda: "CLUSTERDOWN" in str(reply_of(sick, "PING")), "PING to fail", SECONDS)


if __name__ == "__main__":
    unittest.main(verbosity=2)
