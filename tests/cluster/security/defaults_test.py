"""What a node without any setting keeps from web pages, anonymous callers and other local users."""

import base64
import contextlib
import http.client
import json
import os
import pathlib
import socket
import unittest

import harness
from harness import wait_until

FOREIGN = {"Host": "page.example:7480"}
PROBES = ("/livez", "/readyz", "/quorumz", "/metrics")
TABLE = {"TableName": "customer-table", "BillingMode": "PAY_PER_REQUEST", "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
         "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
         "StreamSpecification": {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}}


def basic(user, password):
    return {"Authorization": "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()}


class DefaultsTest(unittest.TestCase):
    def start(self, **settings):
        self.addCleanup(os.umask, os.umask(0o022))
        self.cluster = self.enterContext(harness.Cluster(1, start=False, environment={**harness.USERS_DEFAULTS, **settings}))
        (self.node,) = self.cluster.nodes
        os.mkdir(self.node.directory, 0o755)
        self.cluster.start()

    def ask(self, path, headers=None, method="GET"):
        with contextlib.closing(http.client.HTTPConnection(self.node.address, harness.HTTP, timeout=60)) as connection:
            connection.request(method, path, "{}" if method == "POST" else None, headers or {})
            response = connection.getresponse()
            return response.status, response.read().decode()

    def create_admin(self):
        self.node.ctl("user", "set", "admin", "on", "allkeys", "allcommands", ">secret").check_returncode()
        return basic("admin", "secret")

    def test_a_new_cluster_has_linearizable_databases_and_votes(self):
        self.start()
        self.assertEqual(self.node.admin("settings.show")["values"]["bucket/redis"]["value"], {"log_databases": True, "failover": "vote"})

    def test_an_unknown_host_name_needs_a_secret(self):
        self.start()
        admin = self.create_admin()
        key = json.loads(self.node.ctl("user", "key", "add", "admin", "--json").stdout)["id"]

        def list_tables(access_key):
            return self.ask("/", {**FOREIGN, "X-Amz-Target": "DynamoDB_20120810.ListTables",
                                  "Authorization": f"AWS4-HMAC-SHA256 Credential={access_key}/x"}, "POST")

        for path in ("/", "/kv/b/k", "/kv/b/", "/admin/v1/status", "/admin/v1/settings.show"):
            for login in ({}, basic("default", "any")):
                self.assertEqual(self.ask(path, FOREIGN | login)[0], 421, (path, login))
        self.assertEqual(list_tables("made-up")[0], 421)
        self.assertIn("IncompleteSignature", list_tables(key)[1])
        self.assertEqual([self.ask(path, FOREIGN)[0] for path in PROBES], [200] * len(PROBES))
        self.assertEqual([self.ask("/kv/b/k", headers)[0] for headers in (FOREIGN | admin, {"Host": "service"})], [404, 404])

        # A cluster that requires a login asks for it under any name.
        self.node.ctl("user", "set", "default", "off").check_returncode()
        self.assertEqual([self.ask(path, FOREIGN)[0] for path in ("/", "/kv/b/k", "/admin/v1/status")], [200, 401, 401])

    def test_metrics_name_buckets_and_tables_only_to_those_who_may_see_them(self):
        self.start()
        admin = self.create_admin()
        self.node.dynamodb("CreateTable", TABLE)
        self.node.dynamodb("PutItem", {"TableName": TABLE["TableName"], "Item": {"id": {"S": "1"}}})
        wait_until(lambda: 'eddy_stream_bytes{table="customer-table"}' in self.ask("/metrics")[1], "the stream's metrics")
        self.assertNotIn("customer", self.ask("/metrics", FOREIGN)[1])
        self.node.ctl("user", "set", "default", "off").check_returncode()
        self.assertIn('eddy_bucket_requests_total{bucket="table customer-table"', self.ask("/metrics", admin)[1])
        anonymous = self.ask("/metrics")[1]
        self.assertNotIn("customer", anonymous)
        self.assertRegex(anonymous, r'eddy_bucket_requests_total{bucket="other",outcome="ok"} [1-9]')
        self.assertIn('eddy_stream_delay_seconds{table="(other)"}', anonymous)

    def test_files_are_private(self):
        self.start()
        written = pathlib.Path(self.cluster.folder, "written")
        written.mkdir()
        self.node.put_new({"card": "4711"})
        self.node.ctl("backup", "create", written / "backups").check_returncode()
        self.node.ctl("import", "-", "--errors", written / "rejected", stdin=b'{"key": "card", "value": 4711, "type": "?"}\n')
        self.node.ctl("cert", "ca", "--dir", written / "ca").check_returncode()
        self.node.stop()
        self.assertTrue((written / "rejected").exists())
        directory = pathlib.Path(self.node.directory)
        self.assertEqual(directory.stat().st_mode & 0o777, 0o750)
        shared = [path.name for folder in (directory, written) for path in folder.rglob("*") if path.stat().st_mode & 0o077]
        self.assertEqual(shared, ["ca.crt"])

    def test_probes_and_metrics_are_answered_at_the_limit_of_connections(self):
        self.start(EDDY_LIMITS_CONNECTIONS_MAX="20")
        for _ in range(120):
            self.enterContext(socket.create_connection((self.node.address, harness.HTTP), timeout=60))
        self.assertEqual([self.ask(path)[0] for path in PROBES], [200] * len(PROBES))
        status, text = self.ask("/kv/b/k")
        self.assertEqual((status, text.split(":")[0]), (503, "too many clients"))


if __name__ == "__main__":
    unittest.main(verbosity=2)
