"""A full SCAN reads each value at most once on each of the two replicas that it asks, and no large value that was deleted."""

import os
import pathlib
import unittest

import harness
from harness import RESP, STANDALONE, USERS_DEFAULTS, wait_until

KEYS = 100
VALUE_BYTES = 100_000
SETTINGS = {"EDDY_BOOTSTRAP_DATABASES": "linearizable", "EDDY_STORAGE_MEMORY_LIMIT": "256MiB"}


def file_bytes_read(cluster):
    """By all threads but the event loops, which read the sockets."""
    def read_by(path):
        return int(pathlib.Path(path).read_text().split()[1])

    pids = [node.process.pid for node in cluster.nodes]
    return sum(read_by(f"/proc/{pid}/io") - read_by(f"/proc/{pid}/task/{pid}/io") for pid in pids)


def scan(client):
    cursor, keys = client.ask("SCAN", 0, "TYPE", "string")
    while cursor != b"0":
        cursor, page = client.ask("SCAN", cursor, "TYPE", "string")
        keys += page
    return keys


class ScanReadsTest(unittest.TestCase):
    def test_each_value_is_read_once(self):
        keys = [b"key:%d" % n for n in range(KEYS)]
        # With four nodes, some pages are listed by a node that is not one of their replicas.
        with harness.Cluster(4, flags=("--standalone-port", str(STANDALONE)), environment=SETTINGS) as cluster:
            for port in RESP, STANDALONE:
                with cluster.nodes[0].resp(port) as client:
                    for key in keys:
                        client.ask("SET", key, os.urandom(VALUE_BYTES))
            repaired = cluster.nodes[0].ctl("repair", "--all", "--wait")
            self.assertEqual(repaired.returncode, harness.OK, repaired)
            # A restart moves the values into files, and empties the caches.
            for node in cluster.nodes:
                node.stop()
            cluster.start()
            totals = [-1]
            wait_until(lambda: totals.append(file_bytes_read(cluster) // VALUE_BYTES) or totals[-1] == totals[-2],
                       "the nodes kept reading after their start", every=1)

            for port in RESP, STANDALONE:
                with self.subTest(port=port), cluster.nodes[0].resp(port) as client:
                    gets, before = sum(node.counter("gets") for node in cluster.nodes), file_bytes_read(cluster)
                    self.assertCountEqual(scan(client), keys)
                    # If a replica is late, the third one is asked too.
                    self.assertLess(file_bytes_read(cluster) - before, 3.2 * KEYS * VALUE_BYTES)
                    self.assertEqual(sum(node.counter("gets") for node in cluster.nodes), gets)

    def test_deleted_large_values_stop_being_read(self):
        value_bytes = 10 << 20
        with harness.Cluster(3, flags=("--standalone-port", str(STANDALONE)), environment=SETTINGS | USERS_DEFAULTS) as cluster:
            for port in STANDALONE, RESP:
                with self.subTest(port=port), cluster.nodes[0].resp(port) as client:
                    for n in range(4):
                        self.assertEqual(client.ask("SET", f"large:{n}", os.urandom(value_bytes)), b"OK")
                    self.assertEqual(client.ask("FLUSHDB"), b"OK")
                    keys = [b"key:%d" % n for n in range(50)]
                    for key in keys:
                        client.ask("SET", key, "small")

                    def bytes_read_by_scan():
                        before = file_bytes_read(cluster)
                        self.assertCountEqual(scan(client), keys)
                        return file_bytes_read(cluster) - before

                    wait_until(lambda: bytes_read_by_scan() < value_bytes, "a scan that reads no deleted value", every=1)


if __name__ == "__main__":
    unittest.main()
