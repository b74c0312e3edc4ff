"""TLS between nodes and for clients: a running cluster gets there node by node, certificates are renewed without a restart, and
whoever has none of the cluster's is no node of it."""

import json
import os
import shutil
import socket
import ssl
import subprocess
import sys
import threading
import unittest

import redis

import harness
from harness import EDDYCTL, OK, Cluster

sys.path.insert(0, os.path.join(os.environ["EDDY_ROOT"], "client", "python"))
import eddy_client  # noqa: E402


class Writer(threading.Thread):
    """Writes and reads as an application does: where a connection breaks, or a node says that it is still starting, it
    asks the next one."""

    def __init__(self, nodes):
        super().__init__()
        self.clients = [redis.Redis(node.address, harness.RESP, socket_timeout=20) for node in nodes]
        self.ended = threading.Event()
        self.done, self.refused = 0, []
        self.start()

    def run(self):
        while not self.ended.wait(0.002):
            key = "k%d" % (self.done % 100)
            for client in self.clients:
                try:
                    client.set(key, str(self.done))
                    self.done += 1
                    break
                except redis.ConnectionError:
                    continue
                except redis.ResponseError as error:
                    # A node that is starting says so, and a client goes to another one.
                    if isinstance(error, redis.exceptions.ClusterDownError) or str(error).startswith("CLUSTERDOWN"):
                        continue
                    self.refused.append(str(error))
                    break
            else:
                self.refused.append("no node takes it")

    def stop(self):
        try:
            harness.wait_until(lambda: self.done > 300 or self.refused, "enough writes")
        finally:
            self.ended.set()
            self.join()
        for client in self.clients:
            client.close()
        return self.done, self.refused


class TlsTest(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(3, start=False)
        self.addCleanup(self.cluster.close)
        self.folder = os.path.join(self.cluster.folder, "certificates")
        os.mkdir(self.folder)
        self.cert("ca")
        for node in self.cluster.nodes:
            self.cert("node", node.name, "--host", node.address)
            node.environment = {}
        self.ca = os.path.join(self.folder, "ca.crt")

    def cert(self, kind, *words, folder=None):
        cluster = () if kind == "client" else ("--of", self.cluster.name)
        ended = subprocess.run((EDDYCTL, "cert", kind, *words, *cluster, "--dir", folder or self.folder), capture_output=True, timeout=60)
        self.assertEqual(ended.returncode, OK, ended)

    def restart(self, node, **modes):
        """With these modes of [tls] from now on."""
        node.environment = {"EDDY_TLS_CA": self.ca, "EDDY_TLS_CERTIFICATE": os.path.join(self.folder, node.name + ".crt"),
                            "EDDY_TLS_KEY": os.path.join(self.folder, node.name + ".key"),
                            **{"EDDY_TLS_" + name.upper(): mode for name, mode in modes.items()}}
        if node.process is not None:
            node.stop()
        node.restart()

    def secured(self, node, *words):
        return subprocess.run((EDDYCTL, "--node", node.address, "--ca", self.ca, *words), capture_output=True, timeout=60)

    def test_a_running_cluster_gets_there_node_by_node(self):
        self.cluster.start()
        n1, n2, n3 = self.cluster.nodes
        writer = Writer(self.cluster.nodes)
        try:
            for mode in ("accept", "require"):
                for node in self.cluster.nodes:
                    self.restart(node, peers=mode)
                    harness.wait_until(lambda: n1.ctl("status").returncode == OK and n3.ctl("status").returncode == OK,
                                       "a safe cluster after %s with %s" % (node.name, mode))
        finally:
            done, refused = writer.stop()
        self.assertEqual(refused, [])
        self.assertGreater(done, 300)
        self.assertEqual(n2.ctl("repair", "--all", "--wait").returncode, OK)

        # What passes between them is nothing that anybody else understands.
        with socket.create_connection((n2.address, harness.PEER), timeout=20) as plain:
            plain.sendall(b"\0" * 16)
            self.assertIn(b"accepts only TLS", plain.recv(4096))

        # Neither their datagrams, which go on, and of which a stranger can make none.
        def counters():
            nodes = json.loads(n1.ctl("status", "--json").stdout)["nodes"]
            return next(node for node in nodes if node["name"] == "n2")["counters"]

        before = counters()
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as stranger:
            for datagram in (b"hello", b"EdGs" + bytes(100)):
                stranger.sendto(datagram, (n2.address, harness.PEER))
        harness.wait_until(lambda: counters()["gossip_datagrams_refused"] >= before["gossip_datagrams_refused"] + 2, "n2 to refuse them")
        harness.wait_until(lambda: counters()["gossip_datagrams_received"] >= before["gossip_datagrams_received"] + 10, "gossip")
        after = counters()
        self.assertEqual(after["gossip_datagrams_refused"], before["gossip_datagrams_refused"] + 2)

    def test_clients_speak_tls_at_the_same_doors(self):
        n1, n2, n3 = self.cluster.nodes
        for node in (n1, n2, n3):
            node.environment = {"EDDY_TLS_CLIENTS": "accept", "EDDY_TLS_PEERS": "require", "EDDY_TLS_CA": self.ca,
                                "EDDY_TLS_CERTIFICATE": os.path.join(self.folder, node.name + ".crt"),
                                "EDDY_TLS_KEY": os.path.join(self.folder, node.name + ".key")}
        self.cluster.start()
        self.assertEqual(self.secured(n1, "put", "k", "sealed").returncode, OK)
        self.assertEqual(n2.ctl("get", "k").stdout, b"sealed")
        large = os.urandom(5_000_000)
        client = redis.Redis(n3.address, harness.RESP, ssl=True, ssl_ca_certs=self.ca, ssl_check_hostname=True, socket_timeout=20)
        self.addCleanup(client.close)
        pipeline = client.pipeline(transaction=False)
        for number in range(300):
            pipeline.set("k%d" % number, "v%d" % number).get("k%d" % number)
        self.assertEqual(pipeline.execute()[-1], b"v299")
        client.set("large", large)
        self.assertEqual(client.get("large"), large)
        said = subprocess.run(("redis-cli", "-h", n1.address, "-p", str(harness.RESP), "--tls", "--cacert", self.ca, "get", "k7"),
                              capture_output=True, text=True, timeout=60)
        self.assertEqual(said.stdout, "v7\n", said)
        url = "https://%s:%d/kv/redis/large" % (n2.address, harness.HTTP)
        said = subprocess.run(("curl", "-s", "--cacert", self.ca, url), capture_output=True, timeout=60)
        self.assertEqual(said.stdout, large)

        with eddy_client.Client(n2.address, tls=ssl.create_default_context(cafile=self.ca)) as python:
            self.assertEqual(python.get("redis", "k7").value, b"v7")
        probe = (os.path.join(harness.BIN, "libeddy_probe"), ",".join(node.address for node in (n1, n2, n3)))
        said = subprocess.run((*probe, "tls_ca=" + self.ca), capture_output=True, timeout=60)
        self.assertEqual((said.returncode, said.stdout), (0, b""))

        # A client's certificate says who he is.
        self.cert("client", "ann")
        ann = os.path.join(self.folder, "ann")
        self.assertEqual(self.secured(n1, "user", "set", "ann", "on", "~ann:*", "+@all").returncode, OK)
        shown = ("--tls", "--cacert", self.ca, "--cert", ann + ".crt", "--key", ann + ".key")

        def as_ann(*words):
            return subprocess.run(("redis-cli", "-h", n1.address, "-p", str(harness.RESP), *shown, *words),
                                  capture_output=True, text=True, timeout=60).stdout
        self.assertEqual(as_ann("acl", "whoami"), "ann\n")
        self.assertIn("NOPERM", as_ann("get", "k7"))
        said = subprocess.run(("curl", "-s", "--cacert", self.ca, *shown[3:], url), capture_output=True, timeout=60)
        self.assertIn(b"No permissions", said.stdout)
        said = self.secured(n1, "--cert", ann + ".crt", "get", "k")
        self.assertIn(b"No permissions", said.stderr)
        self.assertEqual(self.secured(n1, "--cert", os.path.join(self.folder, "n2.crt"), "get", "k").stdout, b"sealed", "no client's")

        said = subprocess.run((*probe, "tls_ca=" + self.ca, "tls_certificate=%s.crt" % ann, "tls_key=%s.key" % ann),
                              capture_output=True, timeout=60)
        self.assertIn(b"nothing is stored: denied, No permissions", said.stdout)

        # Another authority's clients do not believe them, and they are told so.
        other = os.path.join(self.cluster.folder, "other")
        os.mkdir(other)
        self.cert("ca", folder=other)
        refused = subprocess.run((EDDYCTL, "--node", n1.address, "--ca", os.path.join(other, "ca.crt"), "get", "k"), capture_output=True, timeout=60)
        self.assertNotEqual(refused.returncode, OK)
        self.assertIn(b"certificate", refused.stderr)

        # Renewed without a restart.
        def serial(node):
            context = ssl.create_default_context(cafile=self.ca)
            with socket.create_connection((node.address, harness.RESP), timeout=20) as plain, \
                    context.wrap_socket(plain, server_hostname=node.address) as sealed:
                return sealed.getpeercert()["serialNumber"]

        before = serial(n1)
        for end in ("crt", "key"):
            os.remove(os.path.join(self.folder, "n1." + end))
        self.cert("node", "n1", "--host", n1.address)
        harness.wait_until(lambda: serial(n1) != before, "the new certificate")
        self.assertTrue(client.ping())

        # One whose name is not that of its certificate is no node.
        n3.stop()
        shutil.copy(os.path.join(self.folder, "n1.crt"), os.path.join(self.folder, "n3.crt"))
        shutil.copy(os.path.join(self.folder, "n1.key"), os.path.join(self.folder, "n3.key"))
        n3.start()
        harness.wait_until(lambda: "eddyctl cert node n3" in n1.log() + n2.log() + n3.log(), "n3 to be refused")
        self.assertIn(b"DEGRADED", n1.ctl("status").stdout)


    def test_another_authority_takes_over_without_a_failed_request(self):
        for node in self.cluster.nodes:
            node.environment = {"EDDY_TLS_PEERS": "require", "EDDY_TLS_CLIENTS": "accept", "EDDY_TLS_CA": self.ca,
                                "EDDY_TLS_CERTIFICATE": os.path.join(self.folder, node.name + ".crt"),
                                "EDDY_TLS_KEY": os.path.join(self.folder, node.name + ".key")}
        self.cluster.start()
        first = os.path.join(self.cluster.folder, "first.crt")
        shutil.copy(self.ca, first)
        writer = Writer(self.cluster.nodes)
        try:
            for count, step in enumerate(("add", "use", "drop"), 1):
                ended = subprocess.run((EDDYCTL, "cert", "rotate", "--authority", step, "--dir", self.folder), capture_output=True, timeout=60)
                self.assertEqual(ended.returncode, OK, ended)
                # They read the folder themselves, one sooner than the other.
                harness.wait_until(lambda: all(node.log().count("new certificates") >= count for node in self.cluster.nodes),
                                   "all nodes to read the files of the step " + step)
                # Connections made from now on are of the new files.
                self.cluster.nodes[count - 1].stop()
                self.cluster.nodes[count - 1].restart()
                harness.wait_until(lambda: self.cluster.nodes[0].ctl("status").returncode == OK, "a safe cluster after " + step)
        finally:
            done, refused = writer.stop()
        self.assertEqual(refused, [])
        self.assertGreater(done, 300)
        self.assertEqual(self.secured(self.cluster.nodes[1], "get", "nothing").returncode, harness.NOT_FOUND)
        refused = subprocess.run((EDDYCTL, "--node", self.cluster.nodes[1].address, "--ca", first, "get", "k"), capture_output=True, timeout=60)
        self.assertIn(b"certificate", refused.stderr, "the old authority is nobody's")


if __name__ == "__main__":
    unittest.main(verbosity=2)
