"""eddyctl needs only the native port of one node, whatever is at the addresses that the members announce."""

import json
import os
import socket
import subprocess
import unittest

import harness
from harness import HTTP, NATIVE, OK, REFUSED, UNHEALTHY, Cluster
from port_forward import PortForward

KEYS = sorted(f"k{i}" for i in range(30))
LINES = "".join(json.dumps({"key": key, "value": "v"}) + "\n" for key in KEYS).encode()
TABLE = {"TableName": "orders", "BillingMode": "PAY_PER_REQUEST", "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
         "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}]}


class OneNodeTest(unittest.TestCase):
    def hidden_cluster(self, *flags):
        """Three nodes, not started yet. Node k announces address 100 + k, and a tunnel leads to n1."""
        cluster = self.cluster = self.enterContext(Cluster(3, flags=("--durability", "os", *flags), start=False))
        for k, node in enumerate(cluster.nodes, 101):
            node.environment = {"EDDY_ANNOUNCE_HOST": cluster.host(k)}
        self.tunnel = self.enterContext(PortForward((cluster.host(200), 8400), (cluster.host(1), NATIVE)))
        self.login, self.options = {}, ["--node", f"{cluster.host(200)}:8400", "--timeout", "30s"]
        return cluster

    def swallow_packets(self, host):
        """Linux drops the connection requests for a port whose queue is full."""
        self.enterContext(socket.create_server((host, NATIVE), backlog=0))
        self.enterContext(socket.create_connection((host, NATIVE)))

    def run_ctl(self, command, stdin=b""):
        return subprocess.run([harness.EDDYCTL, *command.split(), *self.options], input=stdin, capture_output=True, timeout=120,
                              cwd=self.cluster.folder, env=harness.daemon_environment(**self.login))

    def ctl(self, command, stdin=b"", code=OK):
        ended = self.run_ctl(command, stdin)
        self.assertEqual(ended.returncode, code, ended)
        return ended.stdout

    def add_user(self, name, rules):
        return {"EDDY_USER": name, "EDDY_PASSWORD": json.loads(self.ctl(f"user set {name} on {rules} --new-password --json"))["password"]}

    def exported(self):
        return sorted(json.loads(line)["key"] for line in self.ctl("export --bucket shop").splitlines())

    def test_another_cluster_at_the_announced_addresses_gets_no_password_and_no_request(self):
        cluster = self.hidden_cluster()
        other = self.enterContext(Cluster(1)).nodes[0]
        self.assertEqual(other.put("k0", "theirs", "--bucket", "shop"), OK)
        decoys = [self.enterContext(PortForward((cluster.host(k), port), (other.address, port)))
                  for k in (101, 102, 103) for port in (NATIVE, HTTP)]
        cluster.start()
        self.login = self.add_user("ann", "allkeys allchannels allcommands")
        self.ctl("import - --into shop", LINES)
        self.assertEqual(self.exported(), KEYS)
        self.ctl("table list")
        self.ctl("bucket drop shop --yes")
        self.assertEqual(self.exported(), [])
        self.assertEqual(other.get("k0", "--bucket", "shop"), "theirs")

        cluster.nodes[2].kill()
        self.assertIn(b"another node", self.ctl("status --json", code=UNHEALTHY))
        self.assertNotRegex(b"".join(decoy.sent for decoy in decoys), rb"password|Authorization|shop")

    def test_commands_work_with_tls_and_the_callers_rights_where_packets_are_swallowed(self):
        cluster = self.hidden_cluster()
        self.ctl("cert ca --of test")
        for k, node in enumerate(cluster.nodes, 101):
            self.swallow_packets(cluster.host(k))
            self.ctl(f"cert node {node.name} --of test --host {node.address},{cluster.host(k)}")
            node.environment |= {"EDDY_TLS_CLIENTS": "accept", "EDDY_TLS_PEERS": "require", "EDDY_TLS_CA": f"{cluster.folder}/ca.crt",
                                 "EDDY_TLS_CERTIFICATE": node.directory + ".crt", "EDDY_TLS_KEY": node.directory + ".key"}
        cluster.start()
        n1, n2, _ = cluster.nodes
        n1.dynamodb("CreateTable", TABLE)
        self.options += ["--ca", "ca.crt"]
        self.ctl("members", code=REFUSED)
        self.options += ["--tls-name", n1.address]
        reader = self.add_user("reader", "~@other/* +@all -@dangerous")
        self.login = self.add_user("ann", "allkeys allchannels allcommands")
        self.ctl("user set default off")

        self.ctl("import - --into shop", LINES)
        self.ctl("table import orders -", b'{"Item": {"id": {"S": "a"}}}\n')
        self.ctl("put large - --bucket files", os.urandom(3 << 20))
        for command in ("status", "explain k1 --bucket shop", "config effective", "repair --all --wait", "hints", "top --count 1",
                        "bucket list --usage", "table export orders items", "debug bundle", "backup create backups",
                        "bucket drop shop --yes", "backup restore backups --bucket shop --over-deletes",
                        "bench --listener resp --keys 10 --duration 50ms --warm-up 10ms --connections 2 --value-bytes 10"):
            self.ctl(command)
        self.assertEqual(self.exported(), KEYS)
        self.assertIn("admin call repair.start by a client of n1", n2.log())

        calls = n2.log().count("admin call")
        for self.login in (reader, {}):
            for command in ("keys --bucket shop", "repair --all", "backup create refused"):
                self.assertIn(b"The node refused the request", self.run_ctl(command).stderr)
        self.assertEqual(n2.log().count("admin call"), calls)

    def test_a_node_of_one_region_or_an_arbiter_is_enough(self):
        cluster = self.hidden_cluster("--memory-limit", "512MiB")
        n1, n2, arbiter = cluster.nodes
        n1.region, n2.region, arbiter.region = "eu", "us", "vote"
        arbiter.environment["EDDY_NODE_WEIGHT"] = "0"
        cluster.start()
        for node in (n1, arbiter):
            self.tunnel.target = (node.address, NATIVE)
            self.ctl("import - --into shop", LINES)
            self.assertEqual(self.exported(), KEYS)
            self.ctl("backup create backups")

    def test_further_cores_are_reached_through_the_first(self):
        cluster = self.hidden_cluster("--memory-limit", "512MiB")
        cluster.nodes[0].flags = ("--cores", "2")
        cluster.start()

        def has_four_ready_members():
            status = self.run_ctl("status --json")
            return status.returncode == OK and len(json.loads(status.stdout)["nodes"]) == 4

        harness.wait_until(has_four_ready_members, "the second core", harness.READY_SECONDS, every=0.2)


if __name__ == "__main__":
    unittest.main(verbosity=2)
