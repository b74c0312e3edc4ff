"""Operators and Sentinel clients move the leader of a logged database, and a node that restarts does not take it back."""

import concurrent.futures
import json
import threading
import unittest

import harness
from tests.cluster.regions import regions_test
from harness import OK, STANDALONE, wait_until
from replicated_log_test import BOOTSTRAP, FLAGS, SECONDS, connect, cut_off


class LeaderMoveTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(harness.Cluster(flags=FLAGS, environment=BOOTSTRAP))
        cls.nodes = cls.cluster.nodes

    def setUp(self):
        wait_until(self.leader, "a leader", SECONDS)
        self.cluster.end_penalties()

    def ctl(self, *words):
        ended = self.nodes[0].ctl("leader", *words, "--json")
        self.assertEqual(ended.returncode, OK, ended)
        return json.loads(ended.stdout)

    def leader(self):
        name = self.ctl("list")["leaders"].get("redis:0")
        return next((node for node in self.nodes if node.name == name), None)

    def test_clients_notice_nothing_of_moves(self):
        counts, stopping = [], threading.Event()

        def count(node):
            client = connect(node)
            while not stopping.is_set():
                counts.append(client.incr("count"))

        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            clients = [pool.submit(count, node) for node in self.nodes]
            try:
                for node in self.nodes:
                    self.assertEqual(self.ctl("move", "redis:0", node.name)["moved"], {"redis:0": node.name})
                self.assertNotIn("n3", self.ctl("avoid", "n3.core1")["leaders"].values())
                self.assertIn(b"n3 (avoided)", self.nodes[0].ctl("status").stdout)
                self.assertEqual(self.ctl("reset", "n3")["avoided"], [])
                self.assertEqual(self.ctl("reset", "redis:0")["moved"], {})
            finally:
                stopping.set()
        self.assertEqual([client.exception() for client in clients], [None] * 3)
        self.assertEqual(sorted(counts), list(range(1, len(counts) + 1)))

    def test_mistakes_are_refused_with_a_next_step(self):
        for words, advice in ((("move", "redis:0", "n9"), b"choose one of"), (("move", "carts", "n1"), b"replicated log"),
                              (("avoid", "n9"), b"no member"), (("reset", "n9"), b"leader list")):
            ended = self.nodes[0].ctl("leader", *words)
            self.assertNotEqual(ended.returncode, OK, ended)
            self.assertIn(advice, ended.stderr)

    def test_restarted_leader_does_not_lead(self):
        leader = wait_until(self.leader, "a leader", SECONDS)
        leader.kill()
        leader.restart()
        wait_until(lambda: leader.name in self.ctl("list")["penalties"], "the penalty", SECONDS)
        self.assertIn(b"Its penalty", leader.ctl("leader", "reset", leader.name).stderr)
        self.assertIsNot(wait_until(self.leader, "a leader", SECONDS), leader)

    def test_sentinel_failover_names_another_master(self):
        with self.nodes[0].resp(STANDALONE) as sentinel:
            def master():
                return (sentinel.ask("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster") or [None])[0]

            for _ in range(2):
                before = wait_until(master, "a master", SECONDS)
                self.assertEqual(sentinel.ask("SENTINEL", "FAILOVER", "mymaster"), b"OK")
                moved_to = next(node for node in self.nodes if node.name == self.ctl("list")["moved"]["redis:0"])
                self.assertNotEqual(moved_to.address.encode(), before)
                wait_until(lambda: master() == moved_to.address.encode(), "the new master", SECONDS)

    def test_finding_the_master_gives_no_right_to_move_it(self):
        with self.nodes[0].resp(STANDALONE) as client:
            client.ask("ACL", "SETUSER", "app", "on", ">secret", "+sentinel")
            client.ask("AUTH", "app", "secret")
            with self.assertRaisesRegex(harness.RespError, "NOPERM.*settings.change"):
                client.ask("SENTINEL", "FAILOVER", "mymaster")

    def test_the_quorum_check_fails_on_a_lone_node(self):
        lone = self.nodes[0]
        self.assertEqual(regions_test.get(lone, "/quorumz")[0], 200)
        self.assertEqual(regions_test.get(lone, "/quorumz?table=orders")[0], 400)
        self.addCleanup(cut_off, self.cluster, None)
        cut_off(self.cluster, lone)
        wait_until(lambda: regions_test.get(lone, "/quorumz")[0] == 503, "the check to fail", SECONDS)
        self.assertEqual([regions_test.get(lone, path)[0] for path in ("/quorumz?bucket=redis:0", "/readyz")], [503, 200])


if __name__ == "__main__":
    unittest.main()
