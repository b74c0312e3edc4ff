"""docs/operate/recovery.md, done command by command, as somebody does who has lost one disk, two of three, or all; and what `eddyctl doctor`
proposes in the same cases."""

import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest

import harness

PAGE = (pathlib.Path(os.environ["EDDY_ROOT"]) / "docs" / "operate" / "recovery.md").read_text(encoding="utf-8")
SETTLE_SECONDS = 120


def commands_under(heading):
    """The command lines below that heading, each with where it is typed: a node's name, "every node", or None."""
    section = PAGE.split("\n## %s\n" % heading)[1].split("\n## ")[0]
    fences = re.findall(r"^ *```(\w*)\n(.*?)^ *```", section, re.MULTILINE | re.DOTALL)
    lines = "".join(text for language, text in fences if not language).splitlines()
    assert lines, heading
    for line in lines:
        command, _, where = line.partition("#")
        yield command.strip(), where.strip().removeprefix("on ") or None


class LostNodesTest(unittest.TestCase):
    def setUp(self):
        self.backups = tempfile.mkdtemp(prefix="eddy-lost-")
        self.addCleanup(shutil.rmtree, self.backups)

    def type(self, cluster, command):
        """A line of eddyctl, in a shell that asks n1 as a matter of course."""
        ended = subprocess.run(["sh", "-c", command.replace("/backups", self.backups)], capture_output=True, timeout=SETTLE_SECONDS,
                               env={**os.environ, "EDDY_NODE": cluster.nodes[0].address,
                                    "PATH": "%s:%s" % (harness.BIN, os.environ["PATH"])})
        self.assertEqual(ended.returncode, harness.OK, (command, ended))

    def do(self, cluster, heading):
        for command, where in commands_under(heading):
            with self.subTest(command=command, where=where):
                if not command.startswith(("eddyd", "systemctl")):
                    self.type(cluster, command)
                    continue
                nodes = [node for node in cluster.nodes if where in (node.name, "every node")]
                self.assertTrue(nodes)
                flags = command.split()[3:] if command.startswith("eddyd") else []
                for node in nodes:
                    node.start(*flags)  # its configuration is the harness's
                # Whoever goes on waits for them to listen.
                for node in nodes:
                    harness.wait_until(lambda node=node: node.ctl("status").returncode != harness.NOT_DONE, node.name)
        for node in cluster.nodes:
            node.wait_ready()

    def lose(self, nodes):
        for node in nodes:
            node.kill()
        for node in nodes:
            shutil.rmtree(node.directory)

    def filled(self):
        cluster = harness.Cluster(3)
        self.addCleanup(cluster.close)
        for i in range(20):
            self.assertEqual(cluster.nodes[0].put("k%d" % i, "v%d" % i, "-w", "3"), harness.OK)
        self.assertEqual(cluster.nodes[0].ctl("backup", "create", self.backups).returncode, harness.OK)
        return cluster

    def expect_all(self, cluster):
        for node in cluster.nodes:
            for i in range(20):
                self.assertEqual(node.get("k%d" % i), "v%d" % i)
        self.assertEqual(cluster.nodes[0].put("after", "v", "-w", "3"), harness.OK)

    def test_fewer_than_half(self):
        cluster = self.filled()
        self.lose(cluster.nodes[2:])
        self.assertIn(b"--replace n3", cluster.nodes[0].ctl("doctor").stdout)
        self.do(cluster, "Replace a dead node")
        self.expect_all(cluster)

    def test_half_or_more(self):
        cluster = self.filled()
        n1 = cluster.nodes[0]
        self.lose(cluster.nodes[1:])
        advice = n1.ctl("doctor").stdout.decode()
        self.assertNotRegex(advice, "--replace n|--yes")
        # Whoever has tried that nevertheless is not stuck.
        cluster.nodes[1].start("--replace", "n2")
        harness.wait_until(lambda: b", which is lost" in n1.ctl("members").stdout, "n2 to ask")
        self.lose(cluster.nodes[1:2])
        self.do(cluster, "Recover from the loss of a majority")
        self.expect_all(cluster)

    def test_all(self):
        cluster = self.filled()
        self.lose(cluster.nodes)
        self.do(cluster, "Recover from the loss of all nodes")
        self.expect_all(cluster)


if __name__ == "__main__":
    unittest.main(verbosity=2)
