"""A script may take longer than a request's deadline and than failure detection, and only makes other clients wait."""

import concurrent.futures
import json
import unittest

import harness
from harness import STANDALONE, RespError, wait_until
from leader_failure_test import leader_of

ENDLESS = "while true do redis.call('INCR', KEYS[1]) end"
# Calls commands for ARGV[1] seconds.
SLOW = ("local stop = os.clock() + ARGV[1] while os.clock() < stop do redis.call('GET', KEYS[1]) end "
        "return redis.call('INCR', KEYS[1])")
FAILURES = ("log_elections", "hung_peers", "gossip_deaths", "peer_connections_lost", "client_requests_too_late")


def ask(node, *words, port=STANDALONE):
    with node.resp(port) as client:
        return client.ask(*words)


class LongScriptsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(harness.Cluster(flags=("--standalone-port", str(STANDALONE)),
                                                            environment={"EDDY_BOOTSTRAP_DATABASES": "linearizable"}))

    def total(self, counter):
        return sum(node.counter(counter) for node in self.cluster.nodes)

    def set_limit(self, name, milliseconds):
        self.assertEqual(ask(self.cluster.nodes[0], "CONFIG", "SET", name, milliseconds), b"OK")
        wanted = [b"busy-reply-threshold", b"%d" % milliseconds, b"lua-time-limit", b"%d" % milliseconds]
        wait_until(lambda: all(ask(node, "CONFIG", "GET", "busy-*", "lua-*") == wanted for node in self.cluster.nodes),
                   "all nodes to have the limit")

    def doctor_reports_scripts(self):
        findings = json.loads(self.cluster.nodes[0].ctl("doctor", "--json").stdout)["findings"]
        return any("lua-time-limit" in finding["advice"] for finding in findings)

    def test_a_slow_script_runs_once_while_other_clients_wait_and_the_leader_stays(self):
        nodes = self.cluster.nodes
        self.assertEqual([ask(node, "INCR", "slow") for node in nodes], [1, 2, 3])
        leader = leader_of(self.cluster, "redis:0")
        before = {name: self.total(name) for name in FAILURES}

        def count(node):
            done = 0
            while not script.done():
                ask(node, "INCR", "beside")
                done += 1
            return done

        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            script = pool.submit(ask, next(node for node in nodes if node is not leader), "EVAL", SLOW, 1, "slow", 4.5)
            done = sum(pool.map(count, nodes))
        self.assertEqual(script.result(), 4)
        self.assertEqual(int(ask(leader, "GET", "beside")), done)
        self.assertEqual({name: self.total(name) for name in FAILURES}, before)

    def test_the_limit_is_a_setting_and_a_stopped_script_is_reported(self):
        node = self.cluster.nodes[1]
        self.assertEqual(ask(node, "CONFIG", "GET", "lua-time-limit"), [b"lua-time-limit", b"5000"])
        for wrong in (0, 60001, "soon"):
            self.assertRaisesRegex(RespError, "argument", ask, node, "CONFIG", "SET", "lua-time-limit", wrong)
        self.set_limit("lua-time-limit", 60)
        for port in (STANDALONE, harness.RESP):
            with self.assertRaisesRegex(RespError, "nothing written.* 60 ms.*lua-time-limit"):
                ask(node, "EVAL", ENDLESS, 1, "endless", port=port)
            self.assertIsNone(ask(node, "GET", "endless", port=port))
        self.assertEqual(self.total("scripts_timed_out"), 2)
        self.assertTrue(self.doctor_reports_scripts())
        self.set_limit("busy-reply-threshold", 5000)
        self.assertFalse(self.doctor_reports_scripts())


if __name__ == "__main__":
    unittest.main()
