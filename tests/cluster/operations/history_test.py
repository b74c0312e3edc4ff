"""The cluster remembers restarts and faults of its nodes, over restarts of all, and tells people and programs."""

import json
import os
import unittest
import urllib.request

import harness


class HistoryTest(unittest.TestCase):
    def test_a_crash_and_a_full_disk_are_remembered(self):
        with harness.Cluster(3, flags=("--enable-fault-injection",)) as cluster:
            n1, n2, n3 = cluster.nodes

            def events(node: harness.Node, kind: str) -> list[dict]:
                return [each for each in json.loads(n1.ctl("history", "--json").stdout)["events"] if (each["node"], each["kind"]) == (node.name, kind)]

            harness.wait_until(lambda: all(node.ctl("members").stdout.count(b"alive") == 3 for node in (n1, n2)), "gossip")
            n3.kill()
            harness.wait_until(lambda: ["n1", "n2"] in [each["by"] for each in events(n3, "dead")], "both to note one death")
            self.assertIn(b"only n3 recorded", n1.ctl("history").stderr)
            n3.restart()
            harness.wait_until(lambda: events(n3, "recovered") and events(n3, "back"), "its return")
            n2.ctl("faults", "set", "[]", "--disk-full")
            full = harness.wait_until(lambda: events(n2, "unwritable"), "a full disk")[0]
            n2.ctl("faults", "set", "[]")
            harness.wait_until(lambda: events(n2, "writable"), "room")

            for node in cluster.nodes:
                node.stop()
            with open(os.path.join(n1.directory, "EVENTS"), "ab") as file:
                file.write(b'[]\n{"at_ms": \xff')
            cluster.start()
            harness.wait_until(lambda: not n1.ctl("history").stderr, "all to answer")
            self.assertRegex(n1.ctl("history").stdout.decode(), "(?s)n3 is dead.*n3 started after a crash.*n2 refuses writes.*n1 stopped.*n1 started,")
            with urllib.request.urlopen("http://%s:%d/admin/v1/cluster.events?after_ms=%d" % (n2.address, harness.HTTP, full["at_ms"])) as answer:
                kinds = {each["kind"] for each in json.load(answer)["events"]}
            self.assertEqual(kinds & {"unwritable", "writable", "recovered"}, {"writable"})

    def test_a_join_is_listed_once_although_several_members_were_asked(self):
        with harness.Cluster(5, environment={"EDDY_PARTITIONS": "16"}) as cluster:
            n1, n2, *majority = cluster.nodes
            for node in majority:
                node.stop()
            joiner = cluster.add()
            joiner.start()
            harness.wait_until(lambda: all(node.admin("cluster.show")["orders"] for node in (n1, n2)), "both to be asked")
            for node in majority:
                node.start()
            for node in (*majority, joiner):
                node.wait_ready()
            self.assertEqual(n1.ctl("cluster", "wait").returncode, harness.OK)
            changes = [change for made in n1.admin("cluster.history")["made"] for change in made["changes"]]
            self.assertEqual(changes, ["n6 joins"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
