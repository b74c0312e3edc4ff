"""Who founds a cluster: nodes that start for the first time do so at once, and a first seed that has lost its disk never does
while a node that may know its cluster is silent."""

import json
import shutil
import unittest

import harness
from harness import NOT_DONE, OK, REFUSED, USAGE, Cluster


def reason(node):
    """Why the node is not ready, as it says itself."""
    return json.loads(node.ctl("health", "--json").stdout or "{}").get("reason", "")


def wait_for_reason(node, text):
    return harness.wait_until(lambda: text in reason(node), "%s to say '%s'" % (node.name, text))


class FoundingTest(unittest.TestCase):
    def start(self, *args, **options):
        cluster = Cluster(*args, **options)
        self.addCleanup(cluster.close)
        return cluster

    def test_a_first_seed_that_lost_its_disk_serves_nobody_before_it_has_heard_of_the_others(self):
        cluster = self.start(3)
        n1, n2, n3 = cluster.nodes
        self.assertEqual(n2.put("customer:1", "Ada", "-w", "3"), OK)
        for node in cluster.nodes:
            node.kill()
        shutil.rmtree(n1.directory)
        n1.start()
        wait_for_reason(n1, "waiting for n2, n3")
        harness.wait_until(lambda: "cluster bootstrap" in n1.log(), "its log to say what to do")
        self.assertFalse(n1.is_ready())
        self.assertIn(b"cluster bootstrap", n1.ctl("status").stdout)
        self.assertEqual(n1.put("customer:2", "Bob"), NOT_DONE)
        self.assertEqual(n1.ctl("get", "customer:1").returncode, NOT_DONE)
        with n1.resp() as client:
            with self.assertRaisesRegex(harness.RespError, "waiting for n2, n3"):
                client.ask("GET", "customer:1")
        # One of the others is enough to know that there is a cluster.
        n2.start()
        wait_for_reason(n1, "--replace n1")
        refused = n1.ctl("cluster", "bootstrap", "--yes")
        self.assertEqual(refused.returncode, REFUSED, refused)
        self.assertIn(b"there is a cluster already", refused.stderr)
        n3.restart()
        n2.wait_ready()
        self.assertEqual(n2.ctl("cluster", "replace", "n1", "n1", "--force", "--yes", "--wait").returncode, OK)
        n1.wait_ready()
        self.assertEqual(n1.get("customer:1"), "Ada")

    def test_a_new_cluster_waits_for_a_missing_seed_until_it_is_told_not_to(self):
        cluster = self.start(3, start=False)
        n1, n2, n3 = cluster.nodes
        n2.start()
        n1.start()
        for node in (n1, n2):
            wait_for_reason(node, "waiting for n3, ")
        asked = n1.ctl("cluster", "bootstrap")
        self.assertEqual(asked.returncode, USAGE, asked)
        self.assertIn(b"--yes", asked.stderr)
        other = n2.ctl("cluster", "bootstrap", "--yes")
        self.assertEqual(other.returncode, REFUSED, other)
        self.assertIn(b"--node " + n1.address.encode(), other.stderr)
        founded = n1.ctl("cluster", "bootstrap", "--yes")
        self.assertEqual(founded.returncode, OK, founded)
        self.assertIn(b"n1, n2", founded.stdout)
        n1.wait_ready()
        n2.wait_ready()
        self.assertEqual(n2.put("k", "v"), OK)
        n3.restart()
        self.assertEqual(n3.get("k"), "v")

    def test_two_clusters_that_were_founded_apart_are_found_out(self):
        cluster = self.start(2, start=False)
        for node in cluster.nodes:
            node.seeds = "%s@%s:%d" % (node.name, node.address, harness.PEER)
            node.restart()
            self.assertEqual(node.stop(), harness.STOPPED)
        for node in cluster.nodes:
            node.seeds = cluster.seeds
            node.restart()
        for node, other in (cluster.nodes, reversed(cluster.nodes)):
            harness.wait_until(lambda node=node, text=("%s belongs to another cluster" % other.name).encode():
                               text in node.ctl("doctor").stdout, "the doctor to find it out")
            self.assertIn(b"separately bootstrapped", node.ctl("status").stdout)


if __name__ == "__main__":
    unittest.main(verbosity=2)
