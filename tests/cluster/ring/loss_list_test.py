"""Two machines that are removed without a handover mark a loss, unless the replicas were verified in between."""

import unittest

import harness
from harness import OK, wait_until


class LossListTest(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(harness.Cluster(5, environment={"EDDY_PARTITIONS": "16"}))
        self.n1 = self.cluster.nodes[0]

    def ctl(self, *words):
        ended = self.n1.ctl(*words)
        self.assertEqual(ended.returncode, OK, ended)
        return " ".join((ended.stdout + ended.stderr).decode().split())

    def remove(self, node):
        return self.ctl("cluster", "leave", node.name, "--force", "--yes", "--wait")

    def test_one_removal_after_the_other_marks_nothing(self):
        values = {f"key{number}": "value" for number in range(50)}
        self.n1.put_new(values)
        for node in self.cluster.nodes[3:]:
            node.kill()
            self.remove(node)
            self.assertIsNone(self.n1.admin("cluster.show")["verification"])
        self.assertEqual(self.n1.counter("now_lost_buckets"), 0)
        self.n1.assert_holds(values, "R", 3)

    def test_a_removal_beside_a_dead_member_is_remembered_over_a_restart_of_all(self):
        *survivors, n4, n5 = self.cluster.nodes
        n4.kill()
        n5.kill()
        self.ctl("cluster", "leave", n5.name, "--force", "--yes")

        def verification():
            return self.n1.admin("cluster.show")["verification"] or {}

        wait_until(lambda: verification().get("blocked_by") == [n4.name], "the verification to wait for n4")
        for node in survivors:
            node.stop()
        for node in survivors:
            node.start()
        for node in survivors:
            node.wait_ready()
        self.assertEqual(verification()["removed"], [n5.name])
        self.assertEqual(self.n1.counter("now_lost_buckets"), 0)
        self.ctl("cluster", "leave", n4.name, "--force", "--yes")
        wait_until(lambda: self.n1.counter("now_lost_buckets") > 0, "the mark")


if __name__ == "__main__":
    unittest.main()
