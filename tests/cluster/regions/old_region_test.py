"""A region that starts from an old snapshot refills from another one, and brings no deleted key back."""

import shutil
import unittest

import regions_test
from harness import wait_until


class OldRegionTest(regions_test.RegionsCase):
    def test_a_region_on_an_old_disk_refills_from_the_other(self):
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
        shutil.rmtree(self.us.directory)
        shutil.move(snapshot, self.us.directory)
        self.us.restart()
        wait_until(lambda: b"It has discarded its" in b" ".join(self.eu.ctl("doctor").stdout.split()), "doctor to report the refill")
        for node in (self.us, self.eu):
            with node.resp() as client:
                self.assertEqual(client.ask("EDDY.GET", "sessions", "kept")[1], [b"v"])
                self.assertEqual(client.ask("EDDY.GET", "sessions", "deleted")[1], [])


if __name__ == "__main__":
    unittest.main()
