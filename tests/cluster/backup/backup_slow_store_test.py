"""A backup survives a store that keeps eddyctl waiting until its connection to the node is gone.

A node drops a client that leaves replies unread for 30 seconds. But the kernel's buffers may grow to hold them all, so a forwarded port
drops the connection here.
"""

import os
import threading
import time
import types
import unittest

import harness
import s3_mock
from port_forward import PortForward
from s3_backup_case import S3BackupCase, set_values

# After a shorter wait than two seconds, eddyctl blames the node.
WAIT_SECONDS = 5


class BackupSlowStoreTest(S3BackupCase):
    def test_the_backup_continues_on_a_new_connection(self):
        cluster = self.enterContext(harness.Cluster(1, start=False))
        node, forwarded = cluster.nodes[0], types.SimpleNamespace(address=cluster.host(101))
        node.environment = {"EDDY_ANNOUNCE_HOST": forwarded.address}
        forward = self.enterContext(PortForward((forwarded.address, harness.NATIVE), (node.address, harness.NATIVE)))
        cluster.start()
        set_values(node, {b"more%d" % i: os.urandom(500_000) for i in range(220)})  # more than eddyctl holds in memory
        s3 = s3_mock.S3Mock()
        self.addCleanup(s3.close)
        self.endpoint = s3.endpoint
        held, released, sent_at = threading.Event(), threading.Event(), {}
        self.addCleanup(released.set)

        def hold_uploads(request):
            if "/objects/" in request.key and request.method == "PUT":
                held.set()
                released.wait()

        def has_stopped_asking():
            return time.monotonic() - sent_at.setdefault(len(forward.sent), time.monotonic()) > WAIT_SECONDS

        s3.fault = hold_uploads
        running = self.start("create", "--s3-timeout", "2m", node=forwarded)
        self.assertTrue(held.wait(60))
        harness.wait_until(has_stopped_asking, "eddyctl to wait for the store", seconds=90)
        forward.drop_connections()
        reads = forward.sent.count(b"backup.read")
        released.set()
        said = running.communicate(timeout=120)
        self.assertEqual(running.returncode, harness.OK, said)
        self.assertGreater(forward.sent.count(b"backup.read"), reads)
        self.backup("verify")


if __name__ == "__main__":
    unittest.main()
