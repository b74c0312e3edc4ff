"""No command, wrong clock or frozen leader undoes an acknowledged write or keeps a client waiting. All limits are the defaults."""

import json
import re
import signal
import unittest
import urllib.request

import harness

HOUR_MS = 3_600_000
LINEARIZABLE = 5
ADD_ONE = "return redis.call('SET', KEYS[1], redis.call('GET', KEYS[1]) + 1)"


class LostWritesTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(harness.Cluster(3, flags=("--enable-fault-injection",)))
        assert cls.cluster.nodes[0].ctl("bucket", "create", f"redis:{LINEARIZABLE}", "consistency=linearizable").returncode == harness.OK

    def replicas(self, bucket, key):
        """The key's leader comes first."""
        shown = json.loads(self.cluster.nodes[0].ctl("explain", key, "--bucket", bucket, "--json").stdout)
        by_name = {node.name: node for node in self.cluster.nodes}
        return [by_name[name] for name in shown["layouts"][0]["owners"]]

    def set_clock(self, node, offset_ms):
        node.admin("fault.set", rules=[], clock_offset_ms=offset_ms)
        self.addCleanup(node.admin, "fault.set", rules=[])

    def test_no_command_undoes_a_concurrent_set(self):
        # With the key at 1, each command races with SET 1000. Redis allows these final values.
        races = {("EXPIRE", "race", 900): {b"1000"}, ("GETEX", "race", "EX", 900): {b"1000"}, ("APPEND", "race", 7): {b"1000", b"10007"},
                 ("INCR", "race"): {b"1000", b"1001"}, ("EVAL", ADD_ONE, 1, "race"): {b"1000", b"1001"}}
        for database, bucket in (0, "redis"), (1, "redis:1"):
            leader, other, _ = self.replicas(bucket, "race")
            with leader.resp() as first, other.resp() as second:
                for client in first, second:
                    client.ask("SELECT", database)
                for command, allowed in races.items():
                    for _ in range(60):
                        second.ask("SET", "race", 1)
                        first.send(*command)
                        second.ask("SET", "race", 1000)
                        reply = first.receive()
                        value = second.ask("GET", "race")
                        self.assertIn(value, allowed, (bucket, command))
                        if command[0] == "INCR":
                            self.assertIn((reply, value), {(2, b"1000"), (1001, b"1001")}, bucket)

    def test_fencing_tokens_increase_when_the_clock_is_set_back(self):
        leader, other, _ = self.replicas(f"redis:{LINEARIZABLE}", "lock")
        tokens = []
        with other.resp() as client:
            client.ask("SELECT", LINEARIZABLE)
            for offset_ms in 0, -5_000:
                self.set_clock(leader, offset_ms)
                for _ in range(20):
                    tokens.append(client.ask("EDDY.LOCK", "lock", 30_000))
                    client.ask("DELIFEQ", "lock", tokens[-1])
        self.assertEqual(tokens, sorted(set(tokens)))

    def test_a_wrong_clock_expires_nothing_and_is_reported(self):
        wrong, right, _ = self.replicas("redis", "session")
        for offset_ms, direction in (2 * HOUR_MS, "ahead of"), (-2 * HOUR_MS, "behind"):
            with wrong.resp() as at_wrong, right.resp() as at_right:
                at_right.ask("SET", "session", "ann", "EX", 3600)
                self.set_clock(wrong, offset_ms)
                self.assertEqual(at_wrong.ask("SETNX", "session", "bob"), 0)
                self.assertEqual(at_wrong.ask("GET", "session"), b"ann")
                at_wrong.ask("SET", "other", "cy", "EX", 3600)
                self.assertAlmostEqual(at_right.ask("TTL", "other"), 3600, delta=60)
            finding = re.compile(f"clock of {wrong.name} is (2 h 0|1 h 59) min {direction}".encode())
            harness.wait_until(lambda finding=finding: finding.search(right.ctl("status").stdout), "status to name the clock")
            self.assertRegex(right.ctl("doctor").stdout, finding)
            with urllib.request.urlopen(f"http://{wrong.address}:{harness.HTTP}/metrics", timeout=10) as page:
                self.assertRegex(page.read(), rb"\neddy_clock_error_seconds 7(199|200)\n")

    def test_blocked_clients_leave_a_frozen_leader(self):
        leader, other, _ = self.replicas("redis:1", "jobs")
        with other.resp() as patient, other.resp() as impatient, other.resp() as producer:
            for client in patient, impatient, producer:
                client.ask("SELECT", 1)
            patient.send("BLPOP", "jobs", 0)
            impatient.send("BLPOP", "nothing", 2)
            harness.wait_until(lambda: b"blocked_clients:2" in producer.ask("INFO", "clients"), "both clients to block")
            leader.signal(signal.SIGSTOP)
            try:
                self.assertEqual(impatient.receive(), [])
                harness.wait_until(lambda: re.search(rb'"reachable": ?false', other.ctl("members", "--json").stdout),
                                   "the leader to be missed")
                producer.ask("RPUSH", "jobs", "job")
                self.assertEqual(patient.receive(), [b"jobs", b"job"])
            finally:
                leader.signal(signal.SIGCONT)
        self.assertEqual(other.ctl("wait", "--safe-to-stop", other.name).returncode, harness.OK)


if __name__ == "__main__":
    unittest.main(verbosity=2)
