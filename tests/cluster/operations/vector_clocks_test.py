"""Vector clocks as people read them: in key.explain, eddyctl explain and eddyctl get."""

import json
import os
import unittest
import urllib.request

import harness


class VectorClocksTest(unittest.TestCase):
    def said(self, node, *words):
        ended = node.ctl(*words)
        self.assertEqual(ended.returncode, harness.OK, ended)
        return ended.stdout.decode()

    def explain(self, node, key, *words):
        return json.loads(self.said(node, "explain", key, "--json", *words))

    def cut(self, *sides):
        for side in sides:
            others = {node.name for each in sides if each is not side for node in each}
            for node in side:
                self.said(node, "faults", "set", json.dumps([{"peer": name, "drop": True, "tunnel": False} for name in others]))

    def test_versions_and_copies_are_ordered(self):
        with harness.Cluster(3, flags=("--enable-fault-injection",)) as cluster:
            n1, n2, n3 = cluster.nodes
            for key in ("cart", "gone"):
                self.said(n1, "put", key, "apples", "-w", "3")
            context = json.loads(self.said(n1, "get", "cart", "--json"))["context"]
            self.cut((n1,), (n2,), (n3,))
            self.said(n1, "put", "cart", "pears", "--context", context, "-w", "1")
            self.said(n2, "put", "cart", "plums", "--context", context, "-w", "1")
            self.said(n1, "del", "gone", "-w", "1", "--context", json.loads(self.said(n1, "get", "gone", "-r", "1", "--json"))["context"])

            shown = self.explain(n1, "cart")
            facts = ("value", "writer", "replaced", "older_than", "newer_than", "concurrent_with")
            self.assertEqual([tuple(version[name] for name in facts) for version in shown["versions"]],
                             [("apples", "n1", True, [2, 3], [], []), ("pears", "n1", False, [], [1], [3]),
                              ("plums", "n2", False, [], [1], [2])])
            self.assertEqual([version["held_by"] for version in shown["versions"]], [["n3"], ["n1"], ["n2"]])
            self.assertEqual([entry["writer"] for entry in shown["clock"]], ["n1", "n2"])
            records = [node["record"] for node in shown["nodes"]]
            self.assertEqual([(record["older_than"], record["concurrent_with"]) for record in records],
                             [([], ["n2"]), ([], ["n1"]), (["n1", "n2"], [])])
            text = self.said(n1, "explain", "cart")
            self.assertRegex(text, r"v2  'pears'  written by n1 \(n1:\d+\) at \S+Z, 5 B\n +newer than v1; concurrent with v3\n")
            self.assertRegex(text, r"\nn3  one value \(v1\), .*, clock \{n1:\d+\}\n +older than n1 and n2\n")
            self.assertRegex(self.said(n1, "explain", "cart", "--clocks", "stored"), r"context \{[0-9a-f]{8}:")
            # A delete leaves the clock as it was.
            self.assertEqual(self.explain(n1, "gone")["nodes"][0]["record"]["newer_than"], ["n2", "n3"])
            self.assertIn("replaced or deleted", self.said(n1, "explain", "gone"))

            self.cut(cluster.nodes)
            harness.wait_until(lambda: n3.ctl("get", "cart", "-r", "3").returncode == harness.SIBLINGS, "the network to heal")
            text = self.said(n3, "get", "cart", "--all", "-r", "3", "--clocks", "readable")
            self.assertRegex(text, r"\nclock \{n1:\d+, n2:\d+\}; the siblings are concurrent")
            self.assertRegex(text, r"\nwritten by n2 \(n2:\d+\)  time \S+  5 bytes\nplums\n")
            siblings = json.loads(self.said(n3, "get", "cart", "--all", "-r", "3", "--clocks", "readable", "--json"))["siblings"]
            self.assertEqual({each["value"]: each["writer"] for each in siblings}, {"pears": "n1", "plums": "n2"})

    def test_values_are_bounded_and_elements_have_writers(self):
        with harness.Cluster(1) as cluster:
            (n1,) = cluster.nodes
            for key, value, shown in (("whole", "x" * 1024, "x" * 1024), ("cut", "x" * 1023 + "é", "x" * 1023)):
                self.said(n1, "put", key, value)
                with urllib.request.urlopen(f"http://{n1.address}:{harness.HTTP}/admin/v1/key.explain?bucket=default&key={key}") as reply:
                    (version,) = json.load(reply)["versions"]
                self.assertEqual((version["value"], version.get("value_truncated", False)), (shown, shown != value))
            with n1.resp() as client:
                client.ask("SADD", "set", "member")
            self.assertEqual(self.explain(n1, "set", "--bucket", "redis")["versions"], [])
            self.assertIn("'member'  written by n1 (n1:", self.said(n1, "explain", "set", "--bucket", "redis"))

    def test_a_writer_keeps_its_name_after_it_has_left_and_the_others_have_restarted(self):
        with harness.Cluster(4) as cluster:
            *others, n4 = cluster.nodes
            n1 = others[0]
            key = next(key for key in map(str, range(100)) if "n4" in json.loads(self.said(n1, "ring", key, "--json"))["preference_list"])
            self.said(n4, "put", key, "plums", "-w", "3")

            def stored_names():
                path = os.path.join(n1.directory, "WRITERS")
                if not os.path.exists(path):
                    return set()
                with open(path, encoding="utf-8") as file:
                    return {line.split()[1] for line in file}

            harness.wait_until(lambda: stored_names() == {"n1", "n2", "n3", "n4"}, "n1 to learn the names")
            self.assertEqual(n1.ctl("cluster", "leave", "n4", "--yes", "--wait", seconds=120).returncode, harness.OK)
            for node in cluster.nodes:
                node.kill()
            for node in others:
                node.start()
            for node in others:
                node.wait_ready()
            self.assertEqual([version["writer"] for version in self.explain(n1, key)["versions"]], ["n4"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
