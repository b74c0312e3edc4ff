"""A bytes_max in the configuration deletes no stored keys by mistake."""

import re
import unittest

import harness

VALUES = {f"key{i}": "x" * 100 for i in range(20)}


class CacheLimitsTest(unittest.TestCase):
    def test_a_lower_limit_is_applied_with_a_warning(self):
        (node,) = self.enterContext(harness.Cluster(1)).nodes
        node.put_new({"large": "x" * 50_000})
        node.stop()
        node.environment = {"EDDY_BUCKET_default_BYTES_MAX": "20KiB"}
        node.restart()
        self.assertIn("deletes keys of bucket 'default'", node.log())

    def test_a_limit_that_seems_to_lack_its_unit_is_refused(self):
        cluster = self.enterContext(harness.Cluster(1))
        node = cluster.nodes[0]
        node.put_new(VALUES)

        def start_with(**settings):
            node.process.terminate()
            node.process.wait(60)
            node.environment = settings
            node.start()

        for former in ({}, {"EDDY_BUCKET_default_BYTES_MAX": "1MiB"}):
            start_with(**former)
            node.wait_ready()
            start_with(EDDY_BUCKET_default_BYTES_MAX="10")
            self.assertEqual(node.process.wait(20), harness.BAD_CONFIG)
            self.assertIn("holds 20 keys", node.log())
            start_with(**former)
            node.wait_ready()
            node.assert_holds(VALUES)

        advice = re.search("'eddyctl (bucket set [^']*)'", node.log())[1].split()
        self.assertEqual(node.ctl(*advice, "--yes").returncode, harness.OK)
        harness.wait_until(lambda: node.get("key0") is None, "the eviction")


if __name__ == "__main__":
    unittest.main(verbosity=2)
