"""A region that starts from an old snapshot serves nothing, and brings no deleted key back."""

import shutil
import unittest

import regions_test
from harness import wait_until


class OldRegionTest(regions_test.RegionsCase):
    def test_a_region_on_an_old_disk_waits_for_its_newer_disk(self):
        self.start(("eu", "us"), {"EDDY_PARTITIONS": "16"}, verdict="DEGRADED")
        self.assert_refused(self.eu, "its replicas are in one zone", "bucket", "create", "orders", "w_zones=2")
        # The tombstones of a cache are removed within seconds.
        self.set_bucket("create", "sessions", "bytes_max=64MiB")
        with self.eu.resp() as client:
            for key in ("deleted", "kept"):
                client.ask("EDDY.PUT", "sessions", key, "v")
        self.catch_up(("eu", "us"))
        self.us.stop()
        snapshot = self.us.directory + ".snapshot"
        shutil.copytree(self.us.directory, snapshot)
        self.us.restart()
        with self.eu.resp() as client:
            client.ask("EDDY.DEL", "sessions", "deleted")
        wait_until(lambda: self.eu.counter("tombstones_reaped") > 0, "the tombstone to be removed", regions_test.SECONDS)

        self.us.stop()
        newer, self.us.directory = self.us.directory, snapshot
        self.us.start()
        wait_until(lambda: "missed a removal of tombstones" in self.us.log(), "the old region to stop serving")
        self.assertFalse(self.us.is_ready())
        self.us.stop()
        self.us.directory = newer
        self.us.restart()
        for node in (self.us, self.eu):
            with node.resp() as client:
                self.assertEqual(client.ask("EDDY.GET", "sessions", "kept")[1], [b"v"])
                self.assertEqual(client.ask("EDDY.GET", "sessions", "deleted")[1], [])


if __name__ == "__main__":
    unittest.main()
