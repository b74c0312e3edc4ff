"""Homes that move, the vote, and commands that must take effect once across regions."""

import concurrent.futures
import json
import threading
import unittest

import harness
from harness import STANDALONE, RespError, wait_until
from tests.cluster.redis.leader_failure_test import leader_of
from regions_test import SECONDS, TWO_REGIONS, RegionsCase, stores

VOTE = {"EDDY_BOOTSTRAP_FAILOVER": "vote", "EDDY_LISTENERS_STANDALONE": str(STANDALONE), "EDDY_LISTENERS_SENTINEL": "26379"}


def refusal_of(client, *words):
    try:
        client.ask(*words)
    except RespError as error:
        return str(error)
    return ""


class PlannedMoveTest(RegionsCase):
    def test_job_ids_stay_unique_while_the_home_moves(self):
        self.start()
        stop = threading.Event()
        ids = [[], []]

        def draw(node, drawn):
            with node.resp() as client:
                client.ask("SELECT", 1)
                while not stop.is_set():
                    drawn.append(client.ask("INCR", "id"))
                    self.assertGreaterEqual(int(client.ask("GET", "id")), drawn[-1])

        with concurrent.futures.ThreadPoolExecutor() as threads:
            clients = [threads.submit(draw, node, drawn) for node, drawn in zip((self.eu, self.us), ids)]
            try:
                for change in ("home=us", "home=", "regions=us"):
                    self.set_bucket("set", "redis:1", change)
                    counts = [len(drawn) for drawn in ids]
                    wait_until(lambda: any(client.done() for client in clients)
                               or all(len(drawn) > count + 20 for drawn, count in zip(ids, counts)), "both clients to go on", SECONDS)
            finally:
                stop.set()
        for client in clients:
            client.result()
        self.assertEqual(sorted(ids[0] + ids[1]), list(range(1, len(ids[0] + ids[1]) + 1)))


class VoteTest(RegionsCase):
    def test_only_the_side_with_the_vote_serves_until_the_other_is_promoted(self):
        self.start(environment=VOTE)
        eu, us = self.client(self.eu, 1), self.client(self.us, 1)
        self.assertEqual((eu.ask("INCR", "id"), us.ask("INCR", "id")), (1, 2))

        self.link("us")
        wait_until(lambda: "eddyctl region promote" in refusal_of(us, "GET", "id"), "us to refuse", SECONDS)
        self.assertIn("has no vote", refusal_of(us, "INCR", "id"))
        with self.us.resp(STANDALONE) as standalone:
            self.assertIn("CLUSTERDOWN", refusal_of(standalone, "PING"))
            self.assertRaises((ConnectionError, EOFError), standalone.ask, "INCR", "id")
        self.assertEqual(self.client(self.us).ask("INCR", "visits"), 1)
        self.assertEqual(eu.ask("INCR", "id"), 3)
        self.assert_refused(self.us, "hold the vote", "region", "promote", "us", "--yes")
        self.link()
        self.catch_up()
        self.assertEqual(us.ask("INCR", "id"), 4)

        self.catch_up()
        self.kill("eu")
        wait_until(lambda: "has no vote" in refusal_of(us, "GET", "id"), "us to refuse", SECONDS)
        self.assertIn("redis:1", self.us.ctl("status").stdout.decode())
        self.assertIn("region promote us", self.us.ctl("doctor", "--json").stdout.decode())
        self.assert_refused(self.us, "no region 'asia'", "region", "promote", "asia", "--yes")
        self.assert_refused(self.us, "only 0 of the 3 members", "region", "promote", "eu", "--yes")
        promoted = self.us.ctl("region", "promote", "us", "--yes", "--json")
        self.assertEqual(json.loads(promoted.stdout), {"promoted": [node.name for node in self.cluster.nodes_in("us")]})
        self.assertEqual(us.ask("INCR", "id"), 5)
        self.assertRegex(self.ctl(self.us, "region", "list"), r"us +3 +3 +data, promoted")

        self.restart("eu")
        self.link()
        self.assertEqual(self.client(self.eu, 1).ask("INCR", "id"), 6)
        wait_until(lambda: "promoted" not in self.ctl(self.us, "region", "list"), "the promotion to end", SECONDS)

    def test_with_an_arbiter_the_second_region_takes_over_by_itself(self):
        self.start((*TWO_REGIONS, "arbiter"), environment=VOTE)
        sentinel = self.enterContext(self.cluster.nodes[-1].resp(26379))

        def region_of_master():
            try:
                master = sentinel.ask("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster")
            except RespError:
                return None
            return master and next(node.region for node in self.cluster.nodes if node.address == master[0].decode())

        self.assertEqual(region_of_master(), "eu")
        self.set_bucket("set", "redis", "home=us")
        wait_until(lambda: region_of_master() == "us", "Sentinel to name the home", SECONDS)
        eu, us = self.client(self.eu, 1), self.client(self.us, 1)
        self.assertEqual(us.ask("INCR", "id"), 1)
        self.catch_up()
        self.link("us")
        wait_until(lambda: not refusal_of(eu, "GET", "id"), "eu to take over", SECONDS)
        self.assertEqual(eu.ask("INCR", "id"), 2)
        self.assertIn("has no vote", refusal_of(us, "INCR", "id"))
        wait_until(lambda: region_of_master() == "eu", "Sentinel to name the new home", SECONDS)


class ResendTest(RegionsCase):
    def assert_counts_once_after_a_crash(self, bucket, database):
        leader = leader_of(self.cluster, bucket)
        neighbours = [node for node in self.cluster.nodes_in("eu") if node is not leader]
        client = self.client(neighbours[0], database)
        client.ask("SET", "warm", "up")
        self.catch_up()
        # The other region hears from the leader sooner than its neighbours do.
        rules = [{"peer": f"{node.address}:{harness.PEER}", "way": "out", "delay_ms": 400} for node in neighbours]
        leader.admin("fault.set", rules=rules)
        key = f"count-{database}"
        client.send("INCR", key)
        wait_until(lambda: stores(leader, key.encode()), "the leader to store the result")
        leader.kill()
        self.assertEqual(client.receive(), 1)
        leader.restart()
        self.link()
        self.ctl(self.us, "repair", "--all", "--wait")
        self.catch_up()
        self.assertEqual([self.client(node, database).ask("GET", key) for node in (neighbours[0], self.us)], [b"1", b"1"])

    def test_a_resent_command_counts_once(self):
        self.start()
        self.assert_counts_once_after_a_crash("redis:1", 1)
        self.set_bucket("set", "redis:2", "w_regions=2")
        self.assert_counts_once_after_a_crash("redis:2", 2)


if __name__ == "__main__":
    unittest.main(verbosity=2)
