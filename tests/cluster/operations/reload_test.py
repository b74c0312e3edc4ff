"""What a service manager and an operator tell a running node: SIGHUP reads the configuration again and ends nothing, and
systemd's protocol says when the node is ready, reloads and stops."""

import os
import signal
import socket
import unittest

import harness
from harness import Cluster


class ReloadTest(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(1, start=False)
        self.addCleanup(self.cluster.close)
        (self.node,) = self.cluster.nodes
        self.config = os.path.join(self.cluster.folder, "eddy.toml")
        self.cluster.flags = ("--config", self.config)
        self.manager = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.addCleanup(self.manager.close)
        self.manager.settimeout(harness.END_SECONDS)
        path = os.path.join(self.cluster.folder, "notify")
        self.manager.bind(path)
        os.environ["NOTIFY_SOCKET"] = path
        self.addCleanup(os.environ.pop, "NOTIFY_SOCKET")
        self.write("")
        self.node.start()

    def write(self, text):
        with open(self.config, "w", encoding="utf-8") as file:
            file.write(text)

    def told(self, state):
        """What the manager hears, up to this."""
        while state not in (said := self.manager.recv(4096).decode()):
            pass
        return said

    def reload(self, expected):
        before = self.node.log().count("SIGHUP")
        self.node.signal(signal.SIGHUP)
        harness.wait_until(lambda: self.node.log().count("SIGHUP") > before, "an answer in the log")
        self.assertIn(expected, self.node.log().split("SIGHUP")[-1])
        self.told("RELOADING=1")
        self.told("READY=1")

    def test_the_configuration_is_read_again_and_the_manager_hears_of_it(self):
        self.told("READY=1")
        self.node.wait_ready()
        self.reload("says the same")
        self.write('[log]\nlevel = "debug"\n[limits]\ndeadline_ms = 1000\n')
        self.reload("changed log.level; a restart is needed for: limits.deadline_ms")
        self.assertIn(b"debug", self.node.ctl("log-level").stdout)
        self.write('[log]\nlevel = "loud"\n')
        self.reload("nothing was changed")
        self.assertEqual(self.node.put("k", "v"), harness.OK)
        self.assertEqual(self.node.stop(), harness.STOPPED)
        self.told("STOPPING=1")

    def test_status_and_doctor_report_a_disk_reserve_that_stops_all_writes(self):
        self.node.wait_ready()
        self.node.stop()
        self.cluster.flags += ("--enable-fault-injection",)
        self.node.start()
        self.node.wait_ready()
        self.assertEqual(self.node.ctl("faults", "set", "[]", "--disk-full").returncode, harness.OK)
        harness.wait_until(lambda: self.node.put("k", "v") != harness.OK, "writes to be refused")
        status = self.node.ctl("status")
        self.assertEqual(status.returncode, harness.UNHEALTHY)
        self.assertIn(b"No node accepts writes", status.stdout)
        doctor = self.node.ctl("doctor")
        self.assertEqual(doctor.returncode, harness.UNHEALTHY)
        self.assertRegex(doctor.stdout, rb"problem +disk +n1 refuses writes")
        self.write("[storage]\ndisk_reserve_percent = 0\n")
        self.node.signal(signal.SIGHUP)
        harness.wait_until(lambda: self.node.put("k", "v") == harness.OK, "writes without a reserve")

    def test_a_reload_is_no_error_and_is_logged_at_every_level(self):
        self.node.wait_ready()
        self.write('[log]\nlevel = "error"\n')
        self.reload("changed log.level")
        (line,) = (line for line in self.node.log().splitlines() if "SIGHUP" in line)
        self.assertIn("info", line)


if __name__ == "__main__":
    unittest.main(verbosity=2)
