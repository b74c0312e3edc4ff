"""With one link down, all nodes serve through a tunnel."""

import json
import os
import subprocess
import unittest

import harness
from harness import OK, Cluster, wait_until

FLAGS = ("--enable-fault-injection", "--standalone-port", str(harness.STANDALONE))


def relays(node):
    return {tunnel["peer"]: tunnel["relay"] for tunnel in node.admin("process.show")["tunnels"]}


def wait_for_tunnel(one, other, but=None):
    """Returns the name of the relay."""
    wait_until(lambda: relays(one).get(other.name) == relays(other).get(one.name) not in (None, but), "a tunnel")
    return relays(one)[other.name]


class TunnelTest(unittest.TestCase):
    def done(self, ended):
        self.assertEqual(ended.returncode, OK, ended)

    def assert_publishes(self, sender, receiver):
        with sender.resp() as publisher, receiver.resp() as subscriber:
            subscriber.ask("SUBSCRIBE", "news")
            publisher.ask("PUBLISH", "news", "hello")
            self.assertEqual(subscriber.receive(), [b"message", b"news", b"hello"])

    def test_hints_buckets_pubsub_and_repair_work_and_the_doctor_names_the_link(self):
        with Cluster(3, FLAGS, environment={"EDDY_BOOTSTRAP_DATABASES": "linearizable"}) as cluster:
            n1, _, n3 = cluster.nodes
            self.done(n1.ctl("bucket", "create", "voted", "consistency=linearizable"))
            n3.admin("fault.set", rules=[{"peer": "n1", "drop": True, "tunnel": False}])
            n1.put_new({"hinted": "v"})
            wait_until(lambda: n1.admin("process.show")["hints_for"] == ["n3"], "a hint")
            self.assertEqual(relays(n1), {})

            n3.admin("fault.set", rules=[{"peer": "n1", "drop": True}])
            self.assertEqual(wait_for_tunnel(n1, n3), "n2")
            wait_until(lambda: n1.counter("hints_delivered") > 0, "the hint to be delivered")
            for count, node in enumerate(cluster.nodes, 1):
                self.done(node.ctl("put", node.name, "v", "-w", "3"))
                self.done(node.ctl("put", "k", node.name, "--bucket", "voted"))
                for port in (harness.RESP, harness.STANDALONE):
                    with node.resp(port) as client:
                        self.assertEqual(client.ask("INCR", "count"), count)
            self.assert_publishes(n1, n3)
            self.assert_publishes(n3, n1)
            self.done(n1.ctl("repair", "--key", "hinted", "--wait"))

            self.assertIn(b"DEGRADED: n1 and n3 are using a relay", n1.ctl("status").stdout)
            # The console shows the second of these.
            for doctor in (json.loads(n1.ctl("doctor", "--json").stdout), n1.admin("cluster.doctor")):
                self.assertEqual([finding["text"] for finding in doctor["findings"] if finding["subject"] == "network"],
                                 ["the link between n1 and n3 is broken: they use a tunnel through n2"])

    def test_a_slow_and_a_lossy_link_get_tunnels(self):
        with Cluster(4, FLAGS) as cluster:
            n1 = cluster.nodes[0]
            n1.admin("fault.set", rules=[{"peer": "n2", "delay_ms": 3000}, {"peer": "n3", "lose_per_mille": 200}])

            def has_tunnels():
                # Only messages show that a link is poor, so the writes matter and their outcomes do not.
                for key in "abcd":
                    n1.put(key, "v", "-w", "1", "--timeout", "100ms")
                return relays(n1) == {"n2": "n4", "n3": "n4"}

            wait_until(has_tunnels, "two tunnels", 120)

    def test_tls_runs_through_a_tunnel_and_a_dead_relay_is_replaced(self):
        with Cluster(4, FLAGS, start=False) as cluster:
            for words in (("ca",), *(("node", node.name, "--host", node.address) for node in cluster.nodes)):
                self.done(subprocess.run((harness.EDDYCTL, "cert", *words, "--of", cluster.name, "--dir", cluster.folder),
                                         capture_output=True, timeout=60))
            for node in cluster.nodes:
                own = os.path.join(cluster.folder, node.name)
                node.environment = {"EDDY_TLS_CA": os.path.join(cluster.folder, "ca.crt"), "EDDY_TLS_PEERS": "require",
                                    "EDDY_TLS_CERTIFICATE": own + ".crt", "EDDY_TLS_KEY": own + ".key"}
            cluster.start()
            n1, n2, *others = cluster.nodes
            n1.admin("fault.set", rules=[{"peer": "n2", "way": "out", "drop": True}])
            name = wait_for_tunnel(n1, n2)
            self.assert_publishes(n1, n2)
            relay = next(node for node in others if node.name == name)
            self.assertGreater(relay.counter("tunnel_bytes_relayed"), 0)

            relay.kill()
            wait_for_tunnel(n1, n2, but=name)
            self.assert_publishes(n1, n2)
            self.assertEqual(n1.counter("now_tunnels"), 1)
            self.assertEqual(n1.stop(), 0)

    def test_the_cores_of_a_third_machine_relay(self):
        with Cluster(3, (*FLAGS, "--cores", "2")) as cluster:
            n1, _, n3 = cluster.nodes
            wait_until(lambda: len(json.loads(n1.ctl("members", "--json").stdout)["members"]) == 6, "all cores to join", every=0.2)
            self.done(n1.ctl("cluster", "wait"))
            n1.admin("fault.set", rules=[{"peer": name, "drop": True} for name in ("n3", "n3.core2")])
            wait_until(lambda: len(relays(n1)) == 2, "a tunnel to each core")
            wait_for_tunnel(n1, n3)
            self.assertLessEqual(set(relays(n1).values()), {"n2", "n2.core2"})
            self.assert_publishes(n1, n3)


if __name__ == "__main__":
    unittest.main(verbosity=2)
