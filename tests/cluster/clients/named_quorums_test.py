"""`one`, `quorum` and `all` as r, w, pr and pw on every interface, also beside nodes of the programs in EDDY_OLD_BIN."""

import json
import os
import pathlib
import subprocess
import sys
import unittest

import harness
import toolchains
from http_keys_support import ask

ROOT = pathlib.Path(os.environ["EDDY_ROOT"])
sys.path.insert(0, str(ROOT / "client/python"))
from eddy_client import Client, EddyError  # noqa: E402

OLD_PROGRAMS = os.environ.get("EDDY_OLD_BIN", "")
JAVASCRIPT = """
const client = new (require(process.argv[1]).Client)(process.argv[2]);
client.update("wide", "js", () => "v", { r: "quorum", pr: "one", w: "all", ttlMs: 600000 })
  .then(() => client.update("wide", "js", () => "w"))
  .then(() => client.get("wide", "js", { r: "all" }))
  .then(({ values, expiresAtMs }) => console.log(String(values), expiresAtMs > Date.now()))
  .finally(() => client.close());
"""


class NamedQuorumsTest(unittest.TestCase):
    """Five nodes, so that n1 forwards some keys of the default bucket. The bucket `wide` has n = 5."""

    others = harness.EDDYD

    @classmethod
    def setUpClass(cls):
        cluster = cls.enterClassContext(harness.Cluster(nodes=5, start=False))
        cls.n1, cls.n2 = cluster.nodes[:2]
        for node in cluster.nodes:
            cluster.eddyd = harness.EDDYD if node is cls.n1 else cls.others
            node.start()
        for node in cluster.nodes:
            node.wait_ready()
        assert cls.n1.ctl("bucket", "create", "wide", "n=5").returncode == harness.OK
        for node in cluster.nodes:
            harness.wait_until(lambda node=node: ask(node, "PUT", "wide/ready?w=5", "v").status == 204, "five replicas")

    def test_over_http_they_follow_the_buckets_n(self):
        for bucket, sizes in (("default", (1, 2, 3)), ("wide", (1, 3, 5))):
            for index in range(20):
                self.assertEqual(ask(self.n1, "PUT", f"{bucket}/k{index}?w=all&pw=quorum", "v").status, 204)
                for name, size in zip(("one", "quorum", "all"), sizes):
                    for query in (f"r={name}", f"r=1&pr={name}"):
                        self.assertEqual(ask(self.n1, "GET", f"{bucket}/k{index}?all=true&{query}").json().get("needed"), size, query)

    def test_no_number_is_taken_for_a_name(self):
        for size in ("most", "253", "254", "255", "256"):
            self.assertEqual(ask(self.n1, "GET", f"default/k?r={size}").status, 400, size)
        self.assertIn(b"one, quorum, all", ask(self.n1, "GET", "default/k?r=most").body)

    def test_eddyctl(self):
        for node in (self.n1, self.n2):
            written = node.ctl("put", "ctl", "v", "--bucket", "wide", "-w", "all", "--pw", "one", "--json")
            self.assertEqual(json.loads(written.stdout).get("needed"), 5, written)
            self.assertEqual(json.loads(node.ctl("get", "ctl", "--bucket", "wide", "-r", "quorum", "--json").stdout)["needed"], 3)

    def test_redis_commands(self):
        with self.n1.resp() as client:
            client.ask("EDDY.PUT", "wide", "resp", "v", "W", "ALL")
        self.assertEqual(ask(self.n2, "GET", "wide/resp?r=1").body, b"v")

    def test_a_bucket_stores_them_as_numbers(self):
        created = self.n1.ctl("bucket", "create", "named", "r=one", "w=all", "pw=quorum", "--json")
        self.assertEqual(json.loads(created.stdout)["properties"], {"r": 1, "w": 3, "pw": 2}, created)

    def test_the_script_clients(self):
        with Client(self.n2.address) as client:
            client.update("wide", "py", lambda _: "v", r="quorum", pr="one", w="all", ttl=600)
            client.update("wide", "py", lambda _: "w", w="one")
            entry = client.get("wide", "py", r="all")
            self.assertEqual((entry.value, entry.expires_at_ms is None), (b"w", False))
            self.assertRaises(EddyError, client.get, "wide", "py", r="most")
        toolchains.require("node")
        ended = subprocess.run(["node", "-e", JAVASCRIPT, ROOT / "client/javascript", self.n2.address], capture_output=True, timeout=60)
        self.assertEqual(ended.stdout, b"w true\n", ended.stderr)


@unittest.skipUnless(OLD_PROGRAMS, "EDDY_OLD_BIN does not name the programs of the previous release")
class BesideOlderNodesTest(NamedQuorumsTest):
    others = os.path.join(OLD_PROGRAMS, "eddyd")


class OneNodeTest(unittest.TestCase):
    def test_they_count_the_replicas_that_there_are(self):
        with harness.Cluster(nodes=1) as cluster:
            [node] = cluster.nodes
            self.assertEqual(ask(node, "PUT", "b/k?w=all&pw=quorum", "v").status, 204)
            self.assertEqual(ask(node, "GET", "b/k?r=quorum&pr=all").body, b"v")


if __name__ == "__main__":
    unittest.main()
