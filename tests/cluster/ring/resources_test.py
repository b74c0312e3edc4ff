"""What a move or a new number of replicas costs in disk space, traffic and memory."""

import os
import pathlib
import unittest

import harness
from harness import OK, wait_until


class ResourcesTest(unittest.TestCase):
    def ctl(self, node, *words):
        ended = node.ctl(*words, seconds=120)
        self.assertEqual(ended.returncode, OK, ended)

    def test_an_old_replica_frees_the_space_of_large_values(self):
        cluster = self.enterContext(harness.Cluster(1, environment={"EDDY_PARTITIONS": "16"}))
        first = cluster.nodes[0]
        self.ctl(first, "bucket", "create", "files", "n=1", "--yes", "--wait")
        with first.resp() as client:
            for number in range(400):
                client.ask("EDDY.PUT", "files", f"file{number}", os.urandom(50_000))
        self.ctl(first, "compact")

        def table_bytes():
            return sum(entry.stat().st_size for entry in list(pathlib.Path(first.directory).glob("*.sst")) if entry.exists())

        before = table_bytes()
        self.assertGreater(before, 400 * 50_000)
        cluster.add().restart()
        self.ctl(first, "cluster", "wait")
        wait_until(lambda: table_bytes() < before * 3 // 4, "the files to shrink", every=0.5)

    def test_the_steps_of_other_partitions_do_not_restart_the_copy_of_a_large_hash(self):
        cluster = self.enterContext(harness.Cluster(1, environment={"EDDY_PARTITIONS": "64"}))
        first = cluster.nodes[0]
        with first.resp() as client:
            for number in range(600):
                client.ask("SET", f"key{number}", os.urandom(10_000))
            for batch in range(40):
                client.ask("HSET", "large", *(word for field in range(500) for word in (f"{batch}:{field}", os.urandom(300))))
        self.ctl(first, "settings", "set", "background.bytes_per_second=2MiB")
        second = cluster.add()
        second.restart()
        self.ctl(first, "cluster", "wait")
        self.assertLess(second.counter("sync_equal_bytes"), 40 * 500 * 300)

    def test_a_number_of_replicas_whose_trees_do_not_fit_is_refused(self):
        settings = {"EDDY_PARTITIONS": "4096", "EDDY_STORAGE_MEMORY_LIMIT": "256MiB"}
        (node,) = self.enterContext(harness.Cluster(1, environment=settings)).nodes
        refused = node.ctl("bucket", "create", "other", "n=2", "--yes")
        self.assertEqual(refused.returncode, harness.USAGE, refused)
        self.assertIn(b"raise memory_limit", refused.stderr)
        self.ctl(node, "bucket", "create", "same", "n=3", "--yes")


if __name__ == "__main__":
    unittest.main()
