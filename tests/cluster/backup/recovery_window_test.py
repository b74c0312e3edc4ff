"""What eddyctl shows of the recovery window while nodes leave and fail."""

import json
import time
import unittest

import harness
from restore_data import done


class RecoveryWindowTest(unittest.TestCase):
    def test_the_window_ends_where_a_write_quorum_lacks_its_history(self) -> None:
        node, second, third, _ = self.enterContext(harness.Cluster(4)).nodes

        def since_ms() -> int | None:
            buckets = json.loads(done(node.ctl("bucket", "list", "--recovery", "--json")))["buckets"]
            return buckets[0]["since_ms"] if buckets else None

        self.assertNotIn("recovery ", node.ctl("status").stdout.decode())
        done(node.ctl("bucket", "create", "carts", "point_in_time=true"))
        harness.wait_until(lambda: (since_ms() or float("inf")) < 1000 * time.time() - 3000, "a window of three seconds")
        self.assertRegex(node.ctl("status").stdout.decode(), r"recovery +window: .*since")

        before_leave_ms = int(1000 * time.time())
        self.assertNotIn("Make a backup first", done(node.ctl("cluster", "leave", "n4", "--yes", "--wait")))
        self.assertLess(since_ms(), before_leave_ms)
        self.assertIn("Make a backup first", done(node.ctl("cluster", "leave", "n3", "--plan")))
        third.kill()
        self.assertGreaterEqual(since_ms(), before_leave_ms)
        second.kill()
        self.assertIsNone(since_ms())


if __name__ == "__main__":
    unittest.main()
