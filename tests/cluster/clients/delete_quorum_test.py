"""Redis's DEL and `eddyctl del` consult max(R, W) replicas, like HTTP's DELETE."""

import unittest

import harness
from http_keys_support import ask


class DeleteQuorumTest(unittest.TestCase):
    def test_a_delete_with_r_1_removes_a_value_that_one_replica_has_missed(self):
        cluster = self.enterContext(harness.Cluster(3, environment={"EDDY_BACKGROUND_ANTI_ENTROPY_SECONDS": "0"}))
        n1, n2, n3 = cluster.nodes
        for verb, bucket in ("create", "default"), ("set", "redis"):
            changed = n1.ctl("bucket", verb, bucket, "r=1", "--yes")
            self.assertEqual(changed.returncode, harness.OK, changed.stderr)
        cluster.wait_for_settings()
        keys = [f"k{number}" for number in range(20)]
        n3.kill()
        for key in keys:
            self.assertEqual(ask(n1, "PUT", f"default/{key}", "v").status, 204)
            self.assertEqual(ask(n1, "PUT", f"redis/{key}", "v").status, 204)
        n1.kill()  # with the hints for n3
        n3.start()
        n3.wait_ready()
        harness.wait_until(lambda: all(ask(node, "GET", "default/absent?r=2").status == 404 for node in (n2, n3)), "n2 and n3 to connect")
        with n3.resp() as redis:
            self.assertEqual(redis.ask("DEL", *keys), len(keys))
        for key in keys:
            self.assertEqual(n3.ctl("del", key).returncode, harness.OK)
            self.assertEqual([ask(n2, "GET", f"{bucket}/{key}?r=2").status for bucket in ("default", "redis")], [404, 404])


if __name__ == "__main__":
    unittest.main()
