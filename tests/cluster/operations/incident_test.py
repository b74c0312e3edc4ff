"""Admin commands that an operator gives, often by mistake, while members are down."""

import json
import unittest
from concurrent.futures import ThreadPoolExecutor

from redis.cluster import RedisCluster

import harness
from harness import OK, REFUSED, RESP, RespError, wait_until


class IncidentTest(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(
            harness.Cluster(3, environment={"EDDY_BOOTSTRAP_DATABASES": "linearizable", "EDDY_PARTITIONS": "16"}))
        self.n1, self.n2, self.n3 = self.cluster.nodes

    def ctl(self, line, node=None, code=OK):
        ended = (node or self.n1).ctl(*line.split())
        if code is not None:
            self.assertEqual(ended.returncode, code, ended)
        return " ".join((ended.stdout + ended.stderr).decode().split())

    def shown(self, field, node=None):
        return (node or self.n1).admin("cluster.show")[field]

    def kill(self, *nodes):
        for node in nodes:
            node.kill()
        wait_until(lambda: sum(not each["reachable"] for each in self.shown("members")) == len(nodes), "n1 to miss them")

    def logged(self, *command):
        """Returns an error as its text."""
        with self.n1.resp() as redis:
            redis.ask("SELECT", 1)
            try:
                return redis.ask(*command)
            except RespError as error:
                return str(error)

    def await_service(self):
        wait_until(lambda: isinstance(self.logged("INCR", "count"), int), "the database to take a write")

    def replica_counts(self):
        return {each["n"] for each in json.loads(self.n1.ctl("bucket", "list", "--json").stdout)["placement"]}

    def test_harmful_changes_wait_until_they_are_harmless_or_cancelled(self):
        self.kill(self.n3)
        self.ctl("cluster set-weight n1 200")
        for line in ("cluster leave n2 --yes", "cluster leave n2 --force --yes", "bucket set redis n=2 --yes"):
            with self.subTest(line):
                self.assertRegex(self.ctl(line), "Verdict with this change: NOT SAFE.* waits for n3 to come back")
                wait_until(lambda: self.shown("waiting", self.n2), "n2 to hear of it")
                for command in ("status", "doctor"):
                    self.assertRegex(self.ctl(command, self.n2, None), "staged.* n1 gets weight 200.* waits for n3")
                self.await_service()
                self.assertIn("withdraws a waiting change", self.ctl("cluster cancel --yes", self.n2))
                wait_until(lambda: not self.shown("orders"), "n1 to withdraw it")
                self.assertEqual(self.shown("versions"), [1])
        self.assertIn("stays staged", self.ctl("cluster leave n2 --yes --plan"))
        self.ctl("bucket set redis n=2 --yes")
        self.n3.restart()
        self.ctl("cluster wait")
        self.assertEqual(self.replica_counts(), {2, 3})
        for n in (5, 3):
            self.ctl(f"bucket defaults n={n} --all --yes --wait")
            self.assertEqual(self.replica_counts(), {n})

    def test_waiting_for_a_withdrawn_change_is_no_success(self):
        self.kill(self.n3)
        with ThreadPoolExecutor() as pool:
            waited = pool.submit(self.ctl, "cluster leave n2 --yes --wait", code=REFUSED)
            wait_until(lambda: self.shown("waiting"), "the change to wait")
            self.ctl("cluster cancel --yes")
            self.assertIn("it was withdrawn", waited.result())

    def test_a_waiting_order_survives_the_restart_of_all_nodes(self):
        self.kill(self.n3)
        self.assertIn("Accepted, but not begun", self.ctl("cluster leave n2 --yes"))
        for node in (self.n1, self.n2):
            node.stop()
        self.cluster.start()
        self.ctl("cluster wait")
        self.assertEqual({each["name"] for each in self.shown("members")}, {"n1", "n3"})
        self.assertIn("n2 leaves", self.ctl("history"))

    def test_a_waiting_order_survives_the_loss_of_its_node(self):
        self.kill(self.n3)
        self.ctl("bucket set redis n=2 --yes")
        wait_until(lambda: self.shown("orders", self.n2), "n2 to hear of it")
        self.n1.kill()
        self.n3.restart()
        wait_until(lambda: self.shown("waiting", self.n2), "another node to take the order")
        self.ctl("cluster leave n1 --force --yes", self.n2)
        self.ctl("cluster wait", self.n2)
        self.assertRegex(self.ctl("history", self.n2), r'bucket/redis \{[^}]*"n":2')

    def test_a_waiting_change_of_n_survives_other_properties_or_fails_aloud(self):
        self.kill(self.n3)
        self.ctl("bucket set redis n=2 --yes")
        self.assertNotIn("withdraws", self.ctl("bucket set redis siblings_max=20 --yes", self.n2))
        self.n3.restart()
        self.ctl("cluster wait")
        self.assertRegex(self.ctl("bucket set redis siblings_max=20 --yes"), r"n ?= ?2")
        self.ctl("bucket set redis n=3 --yes --wait")

        self.kill(self.n3)
        self.ctl("bucket set redis n=2 --yes")
        self.assertIn("This withdraws a waiting change", self.ctl("bucket set redis w=3 --yes"))
        self.n3.restart()
        self.assertIn("not carried out", self.ctl("cluster wait", code=REFUSED))
        for command in ("history", "doctor"):
            self.assertIn("not carried out", self.ctl(command, self.n2, None))
        self.ctl("cluster clear")
        self.ctl("cluster wait")

    def test_correcting_a_wrong_name_does_not_start_the_wrong_removal(self):
        self.kill(self.n3)
        self.ctl("cluster leave n2 --force --yes")
        wait_until(lambda: self.shown("waiting"), "the change to wait")
        self.assertIn("would also start the forced removal", self.ctl("cluster leave n3 --force --yes", code=REFUSED))
        self.ctl("cluster cancel --yes")
        self.ctl("cluster leave n3 --force --yes --wait")
        self.assertEqual({each["name"] for each in self.shown("members")}, {"n1", "n2"})

    def test_a_node_that_has_left_closes_its_subscribers(self):
        with self.n3.resp() as subscriber:
            subscriber.ask("SUBSCRIBE", "news")
            self.ctl("cluster leave n3 --yes --wait")
            self.assertEqual(subscriber.file.read(), b"")

    def test_a_change_that_moves_no_replica_ends_beside_a_dead_member(self):
        self.kill(self.n3)
        for line in ("cluster set-weight n2 300", "bucket set redis n=4"):
            self.ctl(line + " --yes --wait")
            self.await_service()
        self.assertEqual((self.replica_counts(), {each["weight"] for each in self.shown("members")}), ({3, 4}, {100, 300}))

    def test_a_lost_majority_is_given_up_only_on_purpose_and_is_marked(self):
        self.await_service()
        self.assertIn("--insist", self.ctl("cluster force-layout --lost n2,n3 --yes", code=REFUSED))
        self.kill(self.n2, self.n3)
        self.assertIn("waits for a majority", self.ctl("cluster leave n3 --force --yes"))
        self.ctl("cluster cancel --yes")
        self.assertEqual(self.shown("orders"), [])
        self.ctl("cluster leave n3 --force --yes")
        wait_until(lambda: self.shown("waiting"), "the change to wait")
        self.assertIn("may have lost acknowledged writes", self.ctl("cluster force-layout --lost n2,n3 --yes --wait"))
        wait_until(lambda: not self.shown("waiting"), "the overtaken change to disappear")
        self.assertIn("was lost with a majority of its replicas", self.logged("GET", "count"))
        self.ctl("cluster accept-loss --all --yes")
        self.await_service()


class RemovedMemberTest(unittest.TestCase):
    def test_a_cluster_client_reloads_its_slots(self):
        nodes = self.enterContext(harness.Cluster(3, environment={"EDDY_PARTITIONS": "16"})).nodes
        client = self.enterContext(RedisCluster(nodes[0].address, RESP))
        # redis-py 4.3 keeps the role in which it first sees a node, and fails when it loses its only primary.
        leaver = next(node for node in nodes if node.address != client.get_primaries()[0].host)
        keys = [f"key{number}" for number in range(30)]
        self.assertIn(leaver.address, {client.get_node_from_key(key).host for key in keys})
        self.assertEqual(nodes[0].ctl("cluster", "leave", leaver.name, "--yes", "--wait").returncode, OK)
        self.assertEqual([client.set(key, "value") for key in keys], [True] * len(keys))


class IsolatedMemberTest(unittest.TestCase):
    def test_a_cluster_client_fetches_its_slots_from_another_node(self):
        flags = ["--enable-fault-injection", "--shard-port", str(harness.SHARD)]
        nodes = self.enterContext(harness.Cluster(3, flags=flags, environment={"EDDY_PARTITIONS": "16"})).nodes
        client = self.enterContext(RedisCluster(nodes[0].address, RESP))
        first = next(iter(client.nodes_manager.startup_nodes.values()))
        isolated = next(node for node in nodes if node.address == first.host)
        isolated.admin("fault.set", rules=[{"peer": node.name, "drop": True} for node in nodes if node is not isolated])
        for node in nodes:
            missed = 2 if node is isolated else 1
            wait_until(lambda: sum(not each["reachable"] for each in node.admin("cluster.show")["members"]) == missed, "the partition")
        client.nodes_manager.initialize()
        self.assertNotIn(isolated.address, {node.host for node in client.get_nodes()})


class DeadMemberTest(unittest.TestCase):
    """With four members, data can move although one is dead."""

    def setUp(self):
        self.cluster = self.enterContext(harness.Cluster(4, environment={"EDDY_PARTITIONS": "16"}))
        self.n1, _, _, self.n4 = self.cluster.nodes
        self.n1.put_new({f"key{number}": "value" for number in range(20)})
        self.n4.kill()
        wait_until(lambda: [each["reachable"] for each in self.shown("members")].count(False) == 1, "n1 to miss n4")

    ctl = IncidentTest.ctl
    shown = IncidentTest.shown

    def test_a_change_that_needs_it_can_be_cancelled(self):
        for line in ("cluster leave n4 --yes", "bucket set redis n=4 --yes"):
            with ThreadPoolExecutor() as pool:
                waited = pool.submit(self.ctl, line + " --wait", code=REFUSED)
                wait_until(lambda: "for n4, which does not answer" in self.ctl("members", code=None), "the change to wait")
                self.ctl("cluster cancel --yes --wait")
                self.assertIn("is not in effect", waited.result())
        self.assertEqual([each["leaving"] for each in self.shown("members")], [False] * 4)

    def test_no_plan_is_safe_while_it_is_leaving_and_doctor_proposes_its_removal(self):
        self.assertIn("Verdict with this change: DEGRADED", self.ctl("cluster leave n4 --yes"))
        wait_until(lambda: "for n4, which does not answer" in self.ctl("members", code=None), "the change to wait")
        self.assertIn("Verdict with this change: DEGRADED", self.ctl("cluster set-weight n1 30 --plan"))
        advice = self.ctl("doctor", code=None)
        self.assertRegex(advice, r"partitions wait for it.* remove it: eddyctl .*cluster leave n4 --force && eddyctl .*cluster commit")
        self.ctl("cluster leave n4 --force")
        self.assertIn("Verdict with this change: SAFE", self.ctl("cluster plan"))
        self.ctl("cluster commit --yes --wait")
        self.assertEqual(len(self.shown("members")), 3)

    def test_the_tools_work_while_partitions_are_in_layouts_with_different_zones(self):
        self.ctl("cluster set-zone n2 z1 --yes")
        wait_until(lambda: (self.shown("moves") or {}).get("switched"), "some partitions to switch")
        self.assertIn("for n4, which does not answer", self.ctl("status", code=None))
        self.assertIn("partition", self.ctl("explain key1"))
        self.assertNotIn("Other regions", self.ctl("ring"))

    def test_it_holds_up_only_its_own_partitions_and_no_later_order(self):
        self.ctl("cluster set-weight n1 30 --yes")

        def awaited():
            moves = self.shown("moves")
            return moves and moves["switched"] > 0 and {tuple(each["absent"]) for each in moves["partitions"]} == {("n4",)}

        wait_until(awaited, "the other partitions to switch")
        for command in ("transfers", "status", "members"):
            self.assertRegex(self.ctl(command, code=None), r"new replicas: [1-9]\d* of \d+ moving.* for n4, which does not answer")
        self.assertNotIn("not begun", self.ctl("cluster set-weight n2 50 --yes"))
        wait_until(lambda: self.shown("versions")[-1] == 3, "the second change to begin")
        self.ctl("cluster leave n4 --force --yes --wait")
        self.assertEqual(len(self.shown("versions")), 1)


class SecondZoneTest(unittest.TestCase):
    ctl = IncidentTest.ctl
    shown = IncidentTest.shown

    def test_a_node_leaves_only_when_its_records_are_in_two_zones(self):
        cluster = self.enterContext(harness.Cluster(4, environment={"EDDY_PARTITIONS": "16"}))
        self.n1, n2, n3, _ = cluster.nodes
        self.ctl("cluster set-zone n4 z1 --yes --wait")
        self.n1.put_new({f"key{number}": "value" for number in range(20)})
        n3.kill()
        wait_until(lambda: [each["reachable"] for each in self.shown("members")].count(False) == 1, "n1 to miss n3")
        self.ctl("cluster leave n2 --yes")
        wait_until(lambda: self.shown("leaving") and self.shown("leaving", n2), "n2 to give up its partitions")
        self.assertIn("n2 is handing over data", self.ctl("transfers", code=None))
        for command in ("transfers", "status", "members", "doctor"):
            self.assertRegex(self.ctl(command, code=None), "n2 has given up its partitions.* may wait for n3")
        n3.restart()
        self.ctl("cluster wait")
        self.assertEqual({each["name"] for each in self.shown("members")}, {"n1", "n3", "n4"})


if __name__ == "__main__":
    unittest.main(verbosity=2)
