"""Directories that start on new addresses: a whole cluster moves, and a copy of one leaves the original alone."""

import os
import re
import shutil
import unittest

import harness
from harness import wait_until


def listed_hosts(node):
    return re.findall(r"127(?:\.\d+){3}", node.ctl("status").stdout.decode())


class NewAddressesTest(unittest.TestCase):
    def test_a_copy_of_a_cluster_runs_beside_the_original(self):
        with harness.Cluster(3) as production, harness.Cluster(3, start=False) as staging:
            production.nodes[0].put_new({"order": "kept"}, "W", "3")
            for original, copy in zip(production.nodes, staging.nodes):
                original.stop()
                shutil.copytree(original.directory, copy.directory)
            # Only n2 runs, so it could not tell the copies from its own peers.
            witness = production.nodes[1]
            witness.restart()
            first, late, third = staging.nodes

            # Two copies are a majority, which stores its new addresses, and then starts on them.
            for _ in range(2):
                first.start()
                third.start()
                wait_until(lambda: first.is_ready() and third.is_ready(), "the copies to be ready")
                wait_until(lambda: max(first.admin("cluster.show")["versions"]) > 1, "the copies to store an address")
                with first.resp() as client:
                    client.ask("EDDY.DEL", "default", "order")
                self.assertIn(third.address, listed_hosts(first))
                self.assertNotIn(witness.address, listed_hosts(first))
                first.stop()
                third.stop()
            self.assertEqual(witness.counter("peer_connections_made"), 0)
            witness.assert_holds({"order": "kept"}, "R", "1")

            staging.start()
            self.assertEqual(late.put("order", "new", "-w", "3"), harness.OK)
            wait_until(lambda: not any(os.path.exists(os.path.join(node.directory, "MOVED")) for node in staging.nodes),
                       "all addresses to be confirmed", 60)


if __name__ == "__main__":
    unittest.main()
