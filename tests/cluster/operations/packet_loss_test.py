"""The kernel drops a fifth of a leader's packets. The test runs in network namespaces of its own, which reach no other network."""

import contextlib
import json
import os
import shutil
import subprocess
import sys
import unittest

import harness
from harness import Cluster, wait_until

ISOLATED = ("unshare", "--map-root-user", "--net")
INSIDE = "--inside-namespace"
SECONDS = 150
LOSS = ("nft 'add table ip loss; add chain ip loss incoming { type filter hook input priority 0; }; "
        f"add rule ip loss incoming th sport != {{ {harness.NATIVE}, {harness.HTTP} }} iifname outer numgen random mod 5 0 drop'")


def shell(script, wrapper=()):
    subprocess.run([*wrapper, "sh", "-ec", script], check=True, timeout=30)


def attach(device, nodes, wrapper=()):
    """Moves the nodes' loopback addresses to the device."""
    shell(f"echo 1 > /proc/sys/net/ipv4/conf/{device}/route_localnet; ip link set lo up; ip address flush dev lo; ip link set {device} up",
          wrapper)
    for node in nodes:
        shell(f"ip address add {node.address}/24 dev {device}", wrapper)


def lose_packets_of_leader():
    shell("ip link set lo up")
    flags = ("--standalone-port", str(harness.STANDALONE))
    with Cluster(3, flags, start=False, environment={"EDDY_BOOTSTRAP_DATABASES": "linearizable"}) as cluster:
        n1, n2, lossy = cluster.nodes
        holder = cluster.launch(["unshare", "--net", "sh", "-c", "echo; exec sleep 600"], os.devnull, stdout=subprocess.PIPE)
        holder.stdout.readline()
        lossy.wrapper = ("nsenter", "--net", "--target", str(holder.pid))
        shell(f"ip link add name outer type veth peer name inner netns {holder.pid}")
        attach("outer", (n1, n2))
        attach("inner", (lossy,), lossy.wrapper)
        cluster.start()
        n1.ctl("leader", "move", "redis:0", lossy.name).check_returncode()
        shell(LOSS)

        def has_moved():
            with n1.resp(harness.STANDALONE) as client, contextlib.suppress(harness.RespError, ConnectionError):
                client.ask("INCR", "count")
                if client.ask("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster")[0] != lossy.address.encode():
                    return json.loads(n1.ctl("leader", "list", "--json").stdout)["penalties"].get(lossy.name) == "slow"
            return False

        wait_until(has_moved, "the lossy node to give up the lead", SECONDS)
        wait_until(lambda: b"DEGRADED: n3 is much slower" in n1.ctl("status").stdout, "status to name it", SECONDS, every=1)


class PacketLossTest(unittest.TestCase):
    def test_a_leader_that_loses_packets_gives_up_the_lead(self):
        os.environ["PATH"] += ":/usr/sbin"
        trial = [*ISOLATED, "sh", "-ec", f"ip link add name outer type veth peer name inner; {LOSS}"]
        if not shutil.which("unshare") or subprocess.run(trial, capture_output=True, timeout=30).returncode:
            self.skipTest("needs network namespaces, ip and nft")
        done = subprocess.run([*ISOLATED, sys.executable, "-B", __file__, INSIDE], env={**os.environ, "PYTHONPATH": ":".join(sys.path)})
        self.assertEqual(done.returncode, 0)


if __name__ == "__main__":
    if INSIDE in sys.argv:
        lose_packets_of_leader()
    else:
        unittest.main(verbosity=2)
