"""A backup survives a store that keeps eddyctl waiting until the node has dropped its connection, which takes 30 seconds."""

import os
import socket
import threading
import unittest

import harness
import s3_mock
from s3_backup_case import S3BackupCase, set_values

ESTABLISHED = "01"


def native_connections(node):
    local = "%s:%04X" % (socket.inet_aton(node.address)[::-1].hex().upper(), harness.NATIVE)
    with open("/proc/net/tcp", encoding="ascii") as table:
        return [row for row in map(str.split, table) if row[1] == local and row[3] == ESTABLISHED]


class BackupSlowStoreTest(S3BackupCase):
    def test_the_backup_continues_on_a_new_connection(self):
        set_values(self.node, {b"more%d" % i: os.urandom(500_000) for i in range(220)})  # more than eddyctl holds in memory
        s3 = s3_mock.S3Mock()
        self.addCleanup(s3.close)
        self.endpoint = s3.endpoint
        dropped = threading.Event()

        def hold_the_first_part(request):
            if "partNumber" in request.query and not dropped.is_set():
                harness.wait_until(lambda: not native_connections(self.node), "the node to drop eddyctl", seconds=90)
                dropped.set()

        s3.fault = hold_the_first_part
        self.backup("create", "--s3-timeout", "2m")
        self.assertTrue(dropped.is_set())
        self.backup("verify")


if __name__ == "__main__":
    unittest.main()
