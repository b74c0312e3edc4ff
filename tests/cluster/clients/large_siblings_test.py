"""A key crowded with large siblings becomes equal on all its owners, can be looked at, and is settled at each door."""

import json
import os
import pathlib
import subprocess
import tempfile
import unittest

import harness
from harness import HTTP, Cluster

PHOTO_BYTES = 11_000_000  # three are taken, and no fourth
TIMEOUT = ("--timeout", "50s")


class LargeSiblingsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(3)
        cls.nodes = cls.cluster.nodes
        cls.photos = []
        for _ in range(4):
            with tempfile.NamedTemporaryFile(dir=cls.cluster.folder, delete=False) as file:
                file.write(os.urandom(PHOTO_BYTES))
                cls.photos.append(file.name)

    @classmethod
    def tearDownClass(cls):
        cls.cluster.close()

    def crowd(self, key):
        """Each node takes a photo from somebody who has read none."""
        upload = ("put", key, "--blind", *TIMEOUT, "--file")
        uploads = [subprocess.Popen([harness.EDDYCTL, "--node", node.address, *upload, photo])
                   for node, photo in zip(self.nodes, self.photos)]
        self.assertEqual([ended.wait(60) for ended in uploads], [harness.OK] * 3)
        harness.wait_until(lambda: self.is_equal(key), "all owners to hold the same", 120, every=0.5)
        refused = self.nodes[0].ctl(*upload, self.photos[3])
        self.assertEqual(refused.returncode, harness.USAGE, refused.stderr)
        self.assertIn(b"eddyctl put does", harness.as_if_local(refused.stderr))

    def is_equal(self, key):
        ended = self.nodes[0].ctl("explain", key, "--json", *TIMEOUT)
        return ended.stdout and json.loads(ended.stdout)["converged"]

    def curl(self, target, *flags):
        ended = subprocess.run(["curl", "-sS", "--noproxy", "*", "--max-time", "50", *flags,
                                "http://%s:%d/kv/default/%s" % (self.nodes[1].address, HTTP, target)], capture_output=True)
        self.assertEqual(ended.returncode, 0, ended.stderr)
        return ended.stdout

    def test_with_eddyctl(self):
        self.crowd("ctl")
        node = self.nodes[0]
        listed = json.loads(node.ctl("get", "ctl", "--all", "--no-values", "--json", *TIMEOUT).stdout)["siblings"]
        self.assertEqual([sibling["bytes"] for sibling in listed], [PHOTO_BYTES] * 3)
        self.assertNotIn("value", listed[0])
        one = node.ctl("get", "ctl", "--dot", listed[1]["dot"], *TIMEOUT).stdout
        self.assertTrue(any(one == pathlib.Path(photo).read_bytes() for photo in self.photos[:3]))
        settled = node.ctl("put", "ctl", "one", *TIMEOUT)
        self.assertEqual(settled.returncode, harness.OK, settled.stderr)
        self.assertEqual(node.ctl("get", "ctl", *TIMEOUT).stdout, b"one")

    def test_with_http(self):
        self.crowd("http")
        listed = json.loads(self.curl("http?values=false&timeout=50s"))
        self.assertEqual([sibling["bytes"] for sibling in listed["siblings"]], [PHOTO_BYTES] * 3)
        one = self.curl("http?timeout=50s&dot=" + listed["siblings"][0]["dot"])
        self.assertEqual(len(one), PHOTO_BYTES)
        self.curl("http?timeout=50s", "--fail", "-H", "X-Eddy-Context: " + listed["context"], "-X", "PUT", "-d", "one")
        self.assertEqual(self.curl("http"), b"one")

    def test_with_resp(self):
        self.crowd("resp")
        with self.nodes[2].resp() as client:
            context, listed = client.ask("EDDY.GET", "default", "resp", "NOVALUES", "TIMEOUT", "50000")
            self.assertEqual(len(listed), 3)
            client.ask("EDDY.PUT", "default", "resp", "one", "CONTEXT", context, "TIMEOUT", "50000")
            self.assertEqual(client.ask("EDDY.GET", "default", "resp")[1], [b"one"])


if __name__ == "__main__":
    unittest.main()
