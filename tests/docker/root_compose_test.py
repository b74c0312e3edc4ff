"""The procedures of docs/operate/docker.md, in containers of the root compose.yaml.

It runs as its own project, from a copy that publishes on another loopback address, so that it leaves a developer's cluster alone."""

import os
import pathlib
import sys
import tempfile
import unittest

sys.path.insert(0, os.path.join(os.environ["EDDY_ROOT"], "tests", "cluster", "support"))
import harness  # noqa: E402
from commands import ROOT  # noqa: E402
from compose_test import compose_program, must, run, setUpModule  # noqa: E402, F401

PROJECT = "eddyroottest"
ADDRESS = "127.74.0.9"


class RootComposeTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        copy = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()), "compose.yaml")
        copy.write_text(pathlib.Path(ROOT, "compose.yaml").read_text().replace("127.0.0.1", ADDRESS))
        cls.words = (*compose_program(), "-p", PROJECT, "-f", str(copy))
        down = ("--profile", "more", "down", "-v")
        cls.addClassCleanup(cls.compose, *down)
        cls.compose(*down)  # of a run that was cut short
        cls.compose("up", "-d", "--no-build")
        cls.wait_safe(3)

    @classmethod
    def compose(cls, *words):
        return must(*cls.words, *words, seconds=600)

    @classmethod
    def eddyctl(cls, command):
        return cls.compose("run", "--rm", "-T", "eddyctl", *command.split())

    @classmethod
    def wait_for(cls, command, text):
        harness.wait_until(lambda: text in run(*cls.words, "exec", "-T", "node1", "eddyctl", command).stdout, f"{command}: {text}", 90)

    @classmethod
    def wait_safe(cls, nodes):
        cls.wait_for("status", f"SAFE: all {nodes} nodes are ready")

    def test_the_host_reads_what_a_container_wrote(self):
        self.eddyctl("put greeting hello")
        self.assertEqual(must(harness.EDDYCTL, "get", "greeting", "--node", ADDRESS), "hello")

    def test_an_encrypted_backup_brings_a_deleted_key_back(self):
        self.eddyctl("put basket apples")
        self.eddyctl("backup keygen /reports/key")
        place = "/backups --key-file /reports/key"
        self.eddyctl(f"backup create {place}")
        self.compose("exec", "-T", "node1", "eddyctl", "backup", "verify", *place.split())
        self.eddyctl("del basket")
        self.eddyctl(f"backup restore {place} --over-deletes")
        self.assertEqual(self.eddyctl("get basket"), "apples")

    def test_the_report_of_a_chaos_test_outlives_its_container(self):
        self.eddyctl("chaos --seconds 5 --rate 100 --clients 8")
        self.assertIn("<html", self.compose("exec", "-T", "node1", "cat", "/reports/report.html"))

    def test_a_fourth_node_joins_and_leaves(self):
        self.compose("up", "-d", "node4")
        self.wait_safe(4)
        self.eddyctl("cluster wait")
        self.eddyctl("cluster leave n4 --yes --wait")
        self.compose("rm", "-sf", "node4")
        self.wait_safe(3)

    def test_a_node_that_lost_its_volume_is_replaced(self):
        self.eddyctl("put cart pears")
        self.compose("rm", "-sf", "node3")
        must("docker", "volume", "rm", f"{PROJECT}_node3")
        self.compose("up", "-d", "node3")
        self.wait_for("members", "asks to join")
        self.eddyctl("cluster replace n3 n3 --force --yes --wait")
        self.wait_safe(3)
        self.assertEqual(self.eddyctl("get cart -r 1 --node node3"), "pears")


if __name__ == "__main__":
    unittest.main(verbosity=2)
