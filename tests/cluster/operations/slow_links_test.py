"""The largest value crosses the slowest links that a region may have. The test runs in a network namespace of its own."""

import itertools
import os
import shutil
import subprocess
import sys
import unittest

import harness
from harness import OK, Cluster, wait_until
from packet_loss_test import INSIDE, ISOLATED, shell

SECONDS = 180
RATE = "8600kbit"  # 1 MB/s, and the headers of the packets
QUEUES = "tc qdisc add dev lo root handle 1: htb"


def slow_down(nodes):
    """Each direction of each node's peer port gets the rate."""
    shell(QUEUES)
    for number, (node, (address, port)) in enumerate(itertools.product(nodes, (("dst", "dport"), ("src", "sport"))), start=1):
        shell(f"tc class add dev lo parent 1: classid 1:{number} htb rate {RATE} quantum 1500;"
              f"tc qdisc add dev lo parent 1:{number} pfifo limit 50;"
              "tc filter add dev lo parent 1: protocol ip u32 match ip protocol 6 0xff "
              f"match ip {address} {node.address}/32 match ip {port} {harness.PEER} 0xffff flowid 1:{number}")


def replicate_largest_value():
    shell("ip link set lo up mtu 1500")
    with Cluster(3, environment=harness.USERS_DEFAULTS) as cluster:
        n1, n2, n3 = cluster.nodes
        cluster.wait_for_settings()
        before = [node.counter("peer_connections_lost") for node in cluster.nodes]
        slow_down(cluster.nodes)
        value = "v" * (16 << 20)
        with n1.resp() as client:
            client.ask("EDDY.PUT", "default", "large", value, "W", "1")
        numbers = itertools.count()

        def has_arrived():
            # Small writes make the receivers wait for answers that are queued behind the large value.
            for node in (n2, n3):
                assert node.put(f"small{next(numbers)}", "v") == OK
            return b"\nConverged." in n1.ctl("explain", "large").stdout

        wait_until(has_arrived, "all replicas to hold the value, and no hint to be left", SECONDS, every=0.5)
        assert [node.counter("peer_connections_lost") for node in cluster.nodes] == before


class SlowLinksTest(unittest.TestCase):
    def test_the_largest_value_reaches_all_replicas_and_breaks_no_connection(self):
        os.environ["PATH"] += ":/usr/sbin"
        trial = [*ISOLATED, "sh", "-ec", QUEUES]
        if not shutil.which("unshare") or subprocess.run(trial, capture_output=True, timeout=30).returncode:
            self.skipTest("needs network namespaces and tc")
        done = subprocess.run([*ISOLATED, sys.executable, "-B", __file__, INSIDE], env={**os.environ, "PYTHONPATH": ":".join(sys.path)})
        self.assertEqual(done.returncode, 0)


if __name__ == "__main__":
    if INSIDE in sys.argv:
        replicate_largest_value()
    else:
        unittest.main(verbosity=2)
