"""Large values cross links that need half a minute for them. Each case runs in a network namespace of its own."""

import itertools
import os
import random
import shutil
import subprocess
import sys
import unittest

import harness
from harness import OK, Cluster, wait_until
from packet_loss_test import INSIDE, ISOLATED, shell

SECONDS = 180
QUEUES = "tc qdisc add dev lo root handle 1: htb"


def slow_down(nodes, rate):
    """Each direction of each node's peer port gets the rate. The queue is short enough for the round trip that the manual allows."""
    shell("ip link set lo mtu 1500 gso_max_segs 1")  # loopback's own packets would not fit in the queue
    shell(QUEUES)
    for number, (node, (address, port)) in enumerate(itertools.product(nodes, (("dst", "dport"), ("src", "sport"))), start=1):
        shell(f"tc class add dev lo parent 1: classid 1:{number} htb rate {rate} quantum 1500;"
              f"tc qdisc add dev lo parent 1:{number} bfifo limit 15000;"
              "tc filter add dev lo parent 1: protocol ip u32 match ip protocol 6 0xff "
              f"match ip {address} {node.address}/32 match ip {port} {harness.PEER} 0xffff flowid 1:{number}")


def replicate_largest_value():
    with Cluster(3, environment=harness.USERS_DEFAULTS) as cluster:
        n1, n2, n3 = cluster.nodes
        cluster.wait_for_settings()
        before = [node.counter("peer_connections_lost") for node in cluster.nodes]
        slow_down(cluster.nodes, "5mbit")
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


def send_to_another_region():
    with Cluster(2, start=False, environment=harness.USERS_DEFAULTS) as cluster:
        eu, us = cluster.nodes
        eu.region, us.region = "eu", "us"
        cluster.start()
        slow_down(cluster.nodes, "400kbit")
        value = random.Random(1).randbytes(1 << 20)  # which compression does not shorten
        with eu.resp() as client:
            client.ask("EDDY.PUT", "default", "large", value)
        wait_until(lambda: us.counter("parcel_records_received") > 0, "the value to arrive", SECONDS, every=0.5)
        sent = eu.counter("parcel_bytes_sent")
        assert sent < 2 * len(value), sent


class SlowLinksTest(unittest.TestCase):
    def run_isolated(self, case):
        os.environ["PATH"] += ":/usr/sbin"
        trial = [*ISOLATED, "sh", "-ec", QUEUES]
        if not shutil.which("unshare") or subprocess.run(trial, capture_output=True, timeout=30).returncode:
            self.skipTest("needs network namespaces and tc")
        command = [*ISOLATED, sys.executable, "-B", __file__, INSIDE, case.__name__]
        self.assertEqual(subprocess.run(command, env={**os.environ, "PYTHONPATH": ":".join(sys.path)}).returncode, 0)

    def test_the_largest_value_reaches_all_replicas_and_breaks_no_connection(self):
        self.run_isolated(replicate_largest_value)

    def test_a_value_is_not_sent_to_another_region_again_while_it_is_on_its_way(self):
        self.run_isolated(send_to_another_region)


if __name__ == "__main__":
    if INSIDE in sys.argv:
        shell("ip link set lo up")
        globals()[sys.argv[-1]]()
    else:
        unittest.main(verbosity=2)
