"""Operators name machines: membership commands and wait --safe-to-stop cover all cores of a node."""

import json
import unittest

import harness
from harness import OK, UNHEALTHY, USAGE


class MachinesTest(unittest.TestCase):
    def members(self, node):
        shown = node.ctl("members", "--json")
        return {each["name"]: each for each in json.loads(shown.stdout)["members"]} if shown.returncode == OK else {}

    def planned(self, node, *words):
        shown = node.ctl("cluster", *words, "--plan", "--json")
        return set(json.loads(shown.stdout)["changes"]) if shown.returncode == OK else shown.stderr

    def test_membership_commands_cover_all_cores_of_a_machine(self):
        with harness.Cluster(3, flags=("--memory-limit", "512MiB"), environment={"EDDY_PARTITIONS": "16"}, start=False) as cluster:
            n1, _, n3 = cluster.nodes
            n3.flags = ("--cores", "2")
            cluster.start()
            harness.wait_until(lambda: len(self.members(n1)) == 4, "both cores to join", 90)
            self.assertEqual(n1.ctl("cluster", "wait").returncode, OK)
            self.assertEqual(self.planned(n1, "leave", "n3"), {"n3 leaves", "n3.core2 leaves"})
            self.assertEqual(self.planned(n1, "leave", "n3.core1"), {"n3 leaves"})
            self.assertEqual(self.planned(n1, "leave", "n3.core2"), {"n3.core2 leaves"})
            self.assertEqual(self.planned(n1, "set-weight", "n3", "50"), {"n3 gets weight 50", "n3.core2 gets weight 50"})
            self.assertEqual(self.planned(n1, "set-zone", "n3", "z"), {"n3 gets zone 'z'", "n3.core2 gets zone 'z'"})
            self.assertEqual(self.planned(n1, "force-layout", "--lost", "n3,n3.core2"), {"n3 is removed", "n3.core2 is removed"})
            self.assertEqual(n1.ctl("wait", "--safe-to-stop", "n3").stdout, b"n3 is safe to stop\n")

            n4 = harness.Node(cluster, 4)
            n4.environment = {"EDDY_AUTO_JOIN": "false"}
            n4.start("--host", n4.address, "--zone", "z3", "--cores", "2")
            harness.wait_until(lambda: self.planned(n1, "join", "n4") == {"n4 joins", "n4.core2 joins"}, "n4's cores to ask", 90)
            self.assertEqual(self.planned(n1, "replace", "n1", "n4"), {"n4 takes over from n1", "n4.core2 joins"})
            replaced = n1.ctl("cluster", "replace", "n3", "n4", "--yes", "--wait", seconds=180)
            self.assertEqual(replaced.returncode, OK, replaced)
            harness.wait_until(lambda: set(self.members(n1)) == {"n1", "n2", "n4", "n4.core2"}, "n3's cores to be gone", 90)

    def test_a_zone_alone_writes_without_w_zones_and_its_loss_is_only_noted(self):
        with harness.Cluster(3, environment={"EDDY_PARTITIONS": "16"}) as cluster:
            n1, n2, n3 = cluster.nodes
            twins = [harness.Node(cluster, k) for k in (4, 5)]
            for twin, zone in zip(twins, ("z1", "z2")):
                twin.flags = ("--host", twin.address, "--zone", zone)
                twin.restart()
            n4, n5 = twins
            self.assertEqual(n1.ctl("cluster", "wait").returncode, OK)
            self.assertEqual(n1.ctl("bucket", "create", "orders", "w_zones=2").returncode, OK)
            for node in (n1, n4):
                harness.wait_until(lambda: b"orders" in node.ctl("bucket", "list").stdout, "the new bucket")

            for node in (n2, n3, n5):
                node.stop()
            with n1.resp() as client:
                client.ask("EDDY.PUT", "default", "k", "v")
                self.assertRaisesRegex(harness.RespError, "w_zones = 2", client.ask, "EDDY.PUT", "orders", "k", "v")
            for node in (n2, n3, n5):
                node.restart()
            self.assertEqual(n2.ctl("wait", "--safe-to-stop", "n1", seconds=120).returncode, OK)

            for node in (n1, n4):
                node.kill()
            harness.wait_until(lambda: n2.ctl("members").stdout.count(b"DEAD") == 2, "the zone to be missed")
            self.assertEqual(n2.ctl("cluster", "leave", "n1", "--force", "--yes").returncode, OK)
            removed = n2.ctl("cluster", "leave", "n4", "--force", "--yes", "--wait", seconds=180)
            self.assertEqual(removed.returncode, OK, removed)
            self.assertEqual(n2.counter("now_lost_buckets"), 0)
            self.assertIn(b"nodes of zone 'z1' were given up at", b" ".join(n2.ctl("doctor").stdout.split()))
            n2.assert_holds({"k": "v"})

    def test_a_node_is_safe_to_stop_once_the_others_have_caught_up(self):
        with harness.Cluster(4) as cluster:
            n1, n2 = cluster.nodes[:2]
            n2.stop()
            refused = n1.ctl("wait", "--safe-to-stop", "--max-wait", "1ms")
            self.assertEqual(refused.returncode, UNHEALTHY, refused)
            self.assertIn(b"n2 does not answer", refused.stderr)
            self.assertEqual(n1.ctl("wait", "--safe-to-stop", "n9").returncode, USAGE)

            def leaves_hints():
                n1.put_new({"k%d" % next(numbers): "v" for _ in range(20)})
                return json.loads(n1.ctl("hints", "--json").stdout)["hints"]

            numbers = iter(range(1_000_000))
            harness.wait_until(leaves_hints, "hints for n2", 60)
            self.assertEqual(n1.ctl("wait", "--safe-to-stop", "n2").returncode, OK, "it is stopped already")
            n2.start()
            self.assertEqual(json.loads(n1.ctl("wait", "--safe-to-stop", "--json", seconds=120).stdout)["node"], "n1")
            self.assertTrue(n2.is_ready())

    def test_the_only_node_is_never_safe_to_stop(self):
        with harness.Cluster(1) as cluster:
            refused = cluster.nodes[0].ctl("wait", "--safe-to-stop")
            self.assertEqual(refused.returncode, UNHEALTHY, refused)
            self.assertIn(b"no quorum without n1", refused.stderr)


if __name__ == "__main__":
    unittest.main()
