"""Nodes that listen on "::", as in the image, serve IPv4 and IPv6 alike."""

import json
import os
import re
import socket
import subprocess
import unittest

import harness
from harness import EDDYCTL, OK, wait_until

INSECURE = {"EDDY_LISTENERS_INSECURE": "true"}


def has_ipv6():
    try:
        socket.create_server(("::1", 0), family=socket.AF_INET6).close()
    except OSError:
        return False
    return True


def image_listen():
    with open(os.path.join(os.environ["EDDY_ROOT"], "docker", "Dockerfile"), encoding="utf-8") as file:
        return re.search(r"EDDY_LISTENERS_LISTEN=(\S+)", file.read())[1]


def ctl(address, *words):
    return subprocess.run((EDDYCTL, "--node", address, *words), capture_output=True, timeout=60)


@unittest.skipUnless(has_ipv6(), "no IPv6 on loopback here")
class DualStackTest(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(harness.Cluster(0, start=False))

    def start(self, name, *flags, settings=None):
        """Returns its native port."""
        port = harness.reserve_port()
        folder = os.path.join(self.cluster.folder, name)
        self.cluster.spawn("--name", name, "--data-dir", folder, "--native-port", str(port), "--resp-port", "0", "--http-port", "0",
                           *flags, log=folder + ".log", settings=settings)
        return port

    def test_the_image_forms_a_cluster_of_both_families(self):
        hosts = {"n1": "[::1]", "n2": "127.0.0.1", "n3": "[::1]"}
        seeds = ",".join(f"{name}@{host}:{harness.reserve_port()}" for name, host in hosts.items())
        addresses = [f"{host}:{self.start(name, '--seeds', seeds, '--listen', image_listen(), settings=INSECURE)}"
                     for name, host in hosts.items()]
        wait_until(lambda: ctl(addresses[0], "status").stdout.startswith(b"SAFE"), "the cluster", 60)
        self.assertEqual(ctl(addresses[1], "put", "key", "value", "-w", "3").returncode, OK)

        def datagrams():
            nodes = json.loads(ctl(addresses[0], "status", "--json").stdout)["nodes"]
            return [node["counters"]["gossip_datagrams_received"] for node in nodes]

        wait_until(lambda: min(datagrams()) > 2, "gossip to reach every node")

    def test_clients_of_both_families_are_local(self):
        port = self.start("n1", "--listen", "::", settings={"EDDY_LISTENERS_TRUST_LOCAL": "true"})
        wait_until(lambda: ctl(f"[::1]:{port}", "health").returncode == OK, "the node")
        for host in ("[::1]", "127.0.0.1"):
            self.assertEqual(ctl(f"{host}:{port}", "put", "key", "value").returncode, OK, host)

    def test_a_node_says_that_it_listens_on_the_other_family(self):
        self.start("n1", "--host", "::1", "--listen", "127.0.0.1")

        def log():
            with open(os.path.join(self.cluster.folder, "n1.log"), encoding="utf-8") as file:
                return file.read()

        wait_until(lambda: "which is an IPv6 address" in log(), "the warning")


if __name__ == "__main__":
    unittest.main(verbosity=2)
