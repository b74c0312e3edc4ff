"""The Debian package index of this machine, stored by a cluster of three of which one node is killed half-way: every
record that was acknowledged is read back byte for byte, through the native door and through RESP, from each node."""

import itertools
import json
import os
import subprocess
import sys
import unittest

import redis

from harness import EDDYCTL, LONG, RESP, Cluster

sys.path.insert(0, os.path.join(os.environ["EDDY_ROOT"], "tools", "packaging"))

import package_index  # noqa: E402

# Both doors see the bucket that holds the keys of Redis clients.
BUCKET = "redis"
PACKAGES_MAX = None if LONG else 5000


class PackageIndexTest(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster())
        self.packages = dict(itertools.islice(package_index.packages().items(), PACKAGES_MAX))
        # Also a machine without apt's lists has as many packages installed.
        self.assertGreater(len(self.packages), 100)
        self.lines = [package_index.line(BUCKET, name, stanza).encode() + b"\n" for name, stanza in self.packages.items()]

    def path(self, name):
        return os.path.join(self.cluster.folder, name)

    def load_and_kill_one_half_way(self):
        """Gives how many lines were acknowledged; those that were not are in the file 'errors'."""
        with subprocess.Popen([EDDYCTL, "import", "-", "--errors", self.path("errors"), "--json",
                               "--node", ",".join(node.address for node in self.cluster.nodes)],
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
            half = len(self.lines) // 2
            process.stdin.writelines(self.lines[:half])
            process.stdin.flush()
            self.cluster.nodes[2].kill()
            process.stdin.writelines(self.lines[half:])
            process.stdin.close()
            report = json.loads(process.stdout.read())
        self.assertTrue(report["complete"], report)
        return report["stored"]

    def export(self, *options):
        with subprocess.Popen([EDDYCTL, "export", "--quiet", "--bucket", BUCKET, *options], stdout=subprocess.PIPE) as process:
            entries = (json.loads(line) for line in process.stdout)
            read = {entry["key"].encode(): entry["value"].encode() for entry in entries}
        self.assertEqual(process.returncode, 0)
        return read

    def read_natively(self, k):
        """Everything, as node k alone gives it."""
        return self.export("--keys", self.path("keys"), "--direct", "--node", self.cluster.host(k))

    def read_by_resp(self, k):
        client = redis.Redis(self.cluster.host(k), RESP, socket_timeout=30)
        names = list(self.packages)
        read = {}
        for i in range(0, len(names), 500):
            some = names[i:i + 500]
            read.update(zip(some, client.mget(some)))
        client.close()
        return read

    def test_every_acknowledged_record_is_read_back_from_every_node(self):
        stored = self.load_and_kill_one_half_way()
        with open(self.path("errors"), "rb") as errors:
            not_acknowledged = {json.loads(line)["key"].encode() for line in errors}
        self.assertEqual(stored + len(not_acknowledged), len(self.packages))
        # Two of three replicas were there all the time: what was on its way to the killed node was sent again.
        self.assertEqual(not_acknowledged, set())

        self.cluster.nodes[2].restart()
        with open(self.path("keys"), "wb") as keys:
            keys.writelines(self.lines)
        for k in (1, 2, 3):
            for door, read in (("native", self.read_natively), ("RESP", self.read_by_resp)):
                found = read(k)
                wrong = [name for name, stanza in self.packages.items() if found.get(name) != stanza]
                self.assertEqual(wrong[:10], [], "through the %s door of n%d" % (door, k))
        # And without being told the keys: the lists of the three nodes, merged.
        self.assertEqual(self.export("--node", self.cluster.host(3)), self.packages)


if __name__ == "__main__":
    unittest.main(verbosity=2)
