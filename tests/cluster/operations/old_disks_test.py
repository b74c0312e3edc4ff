"""Nodes that start on snapshots or clones of their disks delete nothing, and bring no deleted key back."""

import shutil
import unittest

import harness
from harness import wait_until

VALUES = {f"k{i}": f"v{i}" for i in range(20)}


class OldDisksTest(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(harness.Cluster(3, environment={"EDDY_PARTITIONS": "16"}))
        self.n1, self.n2, self.n3 = self.nodes = self.cluster.nodes
        # The tombstones of a cache are removed within seconds.
        self.assertEqual(self.n1.ctl("bucket", "create", "cache", "bytes_max=64MiB", "--yes").returncode, harness.OK)
        self.cluster.wait_for_settings()
        with self.n1.resp() as client:
            client.ask("EDDY.PUT", "cache", "deleted", "v", "W", "3")

    def restart(self, nodes):
        for node in nodes:
            node.start()
        for node in nodes:
            node.wait_ready()

    def take_snapshots(self, nodes):
        for node in nodes:
            node.stop()
        for node in nodes:
            shutil.copytree(node.directory, node.directory + ".copy")
        self.restart(nodes)

    def switch_disks(self, nodes):
        """Stops the nodes, and gives each the other one of its two directories."""
        for node in nodes:
            node.stop()
            node.directory = node.directory.removesuffix(".copy") if node.directory.endswith(".copy") else node.directory + ".copy"

    def has_reaped(self):
        return (all(node.counter("now_removal_round") for node in self.nodes) and
                any(node.counter("tombstones_reaped") for node in self.nodes))

    def remove_a_tombstone(self):
        with self.n1.resp() as client:
            client.ask("EDDY.DEL", "cache", "deleted")
        wait_until(self.has_reaped, "the removal", 60, every=0.5)

    def wait_for_doctor(self, text):
        def report():
            said = " ".join(self.n3.ctl("doctor").stdout.decode().split())
            return text in said and said

        return wait_until(report, "doctor to say: " + text, every=0.2)

    def test_a_disk_from_a_drill_stops_the_healthy_nodes_only_while_it_runs(self):
        self.take_snapshots(self.nodes)
        self.assertEqual(self.n1.ctl("bucket", "create", "of-the-drill").returncode, harness.OK)
        self.remove_a_tombstone()
        self.switch_disks(self.nodes)
        self.restart(self.nodes)
        self.n1.put_new(VALUES)

        self.switch_disks([self.n3])
        self.n3.start()
        said = self.wait_for_doctor("n1 and n2 serve nothing, because n3 claims a later removal")
        self.assertIn("keep all data directories", said)
        self.assertFalse(self.n1.is_ready())

        self.switch_disks([self.n3])
        self.n1.wait_ready()
        self.n2.wait_ready()
        self.n1.assert_holds(VALUES)
        self.assertNotIn(b"of-the-drill", self.n1.ctl("bucket", "list").stdout)
        self.n3.restart()
        self.n3.assert_holds(VALUES, "R", "3")

    def test_a_backup_leaves_out_a_node_that_is_behind(self):
        self.take_snapshots([self.n3])
        self.remove_a_tombstone()
        self.switch_disks([self.n3])
        self.n3.start()
        self.wait_for_doctor("n3 serves nothing")
        backups = self.cluster.folder + "/backups"
        self.assertIn(b"n3: it has missed a removal", self.n1.ctl("backup", "create", backups).stderr)
        ended = self.n1.ctl("backup", "restore", backups, "--bucket", "cache", "--exact", "--yes")
        self.assertEqual(ended.returncode, harness.OK, ended)
        self.assertIsNone(self.n1.get("deleted", "--bucket", "cache"))

    def test_replacing_two_nodes_that_are_behind_is_a_loss(self):
        self.n1.put_new(VALUES, "W", "3")
        self.take_snapshots([self.n1, self.n2])
        self.remove_a_tombstone()

        self.switch_disks([self.n1])
        self.n1.start()
        self.assertIn("keep this one", self.wait_for_doctor("n1 serves nothing, because it runs on a snapshot"))
        with self.n2.resp() as client:
            self.assertEqual(client.ask("EDDY.GET", "cache", "deleted")[1], [])

        self.switch_disks([self.n2])
        self.n2.start()
        self.wait_for_doctor("n1 and n2 serve nothing")
        self.n1.stop()
        self.n2.stop()
        forced = self.n3.ctl("cluster", "force-layout", "--lost", "n1,n2", "--yes")
        self.assertEqual(forced.returncode, harness.OK, forced)
        wait_until(lambda: b"accept-loss" in self.n3.ctl("doctor").stdout, "the loss to be marked", every=0.2)


if __name__ == "__main__":
    unittest.main()
