"""An edit of the bucket properties in a member's configuration is refused, with the command that makes the change."""

import pathlib
import re
import shlex
import signal
import subprocess
import unittest

import harness
from harness import BAD_CONFIG, OK, wait_until

FIRST = '[bucket_defaults]\nsiblings_max = 50\n[bucket.carts]\nconflict = "lww"\nttl_ms = 86400000\n'
EDITED = '[bucket_defaults]\nsiblings_max = 100\n[bucket.carts]\nconflict = "lww"\n[bucket."new orders"]\nconsistency = "linearizable"\n'


class BucketSectionsTest(unittest.TestCase):
    def start(self, environment):
        self.cluster = self.enterContext(harness.Cluster(1, start=False, environment=environment))
        self.file = pathlib.Path(self.cluster.folder, "eddy.toml")
        self.file.write_text(FIRST)
        self.cluster.flags = ("--config", str(self.file))
        self.cluster.start()
        self.node = self.cluster.nodes[0]

    def check(self, **settings):
        return subprocess.run((harness.EDDYD, "--check-config", *self.cluster.flags, "--data-dir", self.node.directory),
                              env=harness.daemon_environment(**settings), capture_output=True, text=True, timeout=60)

    def restart_with(self, text):
        if self.node.is_running():
            self.node.stop()
        self.file.write_text(text)
        self.node.restart()

    def assert_edit_is_refused_until_the_cluster_has_it(self):
        self.assertEqual(self.check().returncode, OK)
        self.assertIn("eddyctl bucket set carts r=1\n", self.check(EDDY_BUCKET_carts_R="1").stderr)
        self.file.write_text(EDITED)
        checked = self.check()
        self.assertEqual(checked.returncode, BAD_CONFIG, checked)
        commands = re.search("cluster runs: (.*)", checked.stderr)[1]
        self.node.signal(signal.SIGHUP)
        wait_until(lambda: commands in self.node.log(), "the reload to name the commands")
        self.node.stop()
        self.node.start()
        self.assertEqual((self.node.end(), self.node.log().count(commands)), (BAD_CONFIG, 2))

        self.restart_with(FIRST)
        for command in commands.split(" && "):
            self.node.ctl(*shlex.split(command)[1:]).check_returncode()
        self.restart_with(FIRST)
        self.restart_with(EDITED)
        self.assertEqual(self.node.admin("config.show")["not_obeyed"], [])
        self.restart_with("")
        self.assertEqual(self.node.admin("settings.show")["values"]["bucket/carts"]["value"], {"conflict": "lww"})

    def test_in_a_new_cluster(self):
        self.start(harness.USERS_DEFAULTS)
        self.assert_edit_is_refused_until_the_cluster_has_it()

    def test_in_a_cluster_without_settings(self):
        self.start({})
        self.file.write_text("")
        self.assertIn("eddyctl bucket set carts conflict= ttl_ms=", self.check().stderr)
        self.file.write_text(FIRST)
        self.assert_edit_is_refused_until_the_cluster_has_it()

    def test_a_node_joins_and_restarts_with_other_sections(self):
        self.start(harness.USERS_DEFAULTS)
        self.file.write_text(EDITED)
        added = self.cluster.add()
        added.restart()
        added.stop()
        added.restart()
        self.assertNotEqual(added.admin("config.show")["not_obeyed"], [])

    def test_only_a_new_cluster_is_refused_for_sections_that_rule_out_logs(self):
        with harness.Cluster(1, start=False, environment={"EDDY_BUCKET_redis_W_ZONES": "2"}) as cluster:
            (node,) = cluster.nodes
            node.environment = harness.USERS_DEFAULTS
            node.start()
            self.assertEqual(node.end(), BAD_CONFIG)
            self.assertIn("[bootstrap]", node.log())
            for node.environment in ({}, harness.USERS_DEFAULTS):
                node.restart()
                self.assertEqual(node.admin("settings.show")["version"], 0)
                node.stop()


if __name__ == "__main__":
    unittest.main(verbosity=2)
