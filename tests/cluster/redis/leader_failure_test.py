"""Clients of the other nodes see no error when a key leader is killed or stopped, and expiry events outlast a restart."""

import concurrent.futures
import json
import signal
import threading
import unittest

import harness
import redis
from harness import STANDALONE, wait_until

LINEARIZABLE = 5
SECONDS = 90
FLAGS = ("--standalone-port", str(STANDALONE))
COUNT_BOTH = "redis.call('INCR', KEYS[2]) return redis.call('INCR', KEYS[1])"
TAKE = "local job = redis.call('LMOVE', KEYS[1], KEYS[2], 'LEFT', 'RIGHT') redis.call('INCR', KEYS[3]) return job"


def leader_of(cluster, bucket):
    cluster.end_penalties()
    shown = json.loads(cluster.nodes[0].ctl("explain", "any", "--bucket", bucket, "--json").stdout)
    return next(node for node in cluster.nodes if node.name == shown["layouts"][0]["owners"][0])


class Worker(threading.Thread):
    """Passes numbered jobs through lists of its own, with every kind of command. Each reply shows whether a command ran twice."""

    def __init__(self, node, database, name):
        super().__init__(name=name)
        self.client = redis.Redis(node.address, STANDALONE, database, socket_timeout=SECONDS, decode_responses=True)
        self.rounds = 0
        self.error = None
        self.stopping = False

    def run(self):
        ready, taken, count = (f"{self.name}:{key}" for key in ("ready", "taken", "count"))
        try:
            while not self.stopping:
                job = str(self.rounds)
                replies = [self.client.pipeline().rpush(ready, job).incr(count).execute(),
                           self.client.eval(TAKE, 3, ready, taken, count),
                           self.client.blpop(taken, 0),
                           self.client.incr(count),
                           self.client.set(f"{self.name}:last", job)]
                assert replies == [[1, 3 * self.rounds + 1], job, (taken, job), 3 * self.rounds + 3, True], (job, replies)
                self.rounds += 1
        except (redis.RedisError, AssertionError) as error:
            self.error = error


class LeaderFailureTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(harness.Cluster(flags=FLAGS))
        assert cls.cluster.nodes[0].ctl("bucket", "create", f"redis:{LINEARIZABLE}", "consistency=linearizable").returncode == harness.OK

    def assert_restart_is_invisible(self, database, end):
        """`end`: ends the process of the node that it is given."""
        leader = leader_of(self.cluster, f"redis:{database}")
        others = [node for node in self.cluster.nodes if node is not leader]
        workers = [Worker(others[number % 2], database, f"{self.id()}:{number}") for number in range(4)]

        def wait_for_progress():
            before = [worker.rounds for worker in workers]
            wait_until(lambda: all(worker.error or worker.rounds > rounds + 2 for worker, rounds in zip(workers, before)),
                       "the workers to make progress", SECONDS)

        for worker in workers:
            worker.start()
        try:
            wait_for_progress()
            end(leader)
            wait_for_progress()
            leader.restart()
            wait_for_progress()
        finally:
            for worker in workers:
                worker.stopping = True
                worker.join()
        self.assertEqual([worker.error for worker in workers], [None] * len(workers))
        returned = redis.Redis(leader.address, STANDALONE, database)
        self.assertEqual([int(returned.get(f"{worker.name}:count")) for worker in workers], [3 * worker.rounds for worker in workers])

    def test_a_killed_leader_of_an_eventual_database_causes_no_error(self):
        self.assert_restart_is_invisible(0, harness.Node.kill)

    def test_a_killed_leader_of_a_linearizable_database_causes_no_error(self):
        self.assert_restart_is_invisible(LINEARIZABLE, harness.Node.kill)

    def test_an_orderly_stop_of_the_leader_of_a_linearizable_database_causes_no_error(self):
        self.assert_restart_is_invisible(LINEARIZABLE, lambda leader: self.assertEqual(leader.stop(), harness.STOPPED))

    def test_forwarded_scripts_that_share_a_linearizable_commit_run_once_when_the_leader_is_killed(self):
        leader = leader_of(self.cluster, f"redis:{LINEARIZABLE}")
        others = [node for node in self.cluster.nodes if node is not leader]
        counts, stopping = [], threading.Event()

        def count(node):
            client = redis.Redis(node.address, STANDALONE, LINEARIZABLE, socket_timeout=SECONDS)
            while not stopping.is_set():
                counts.append(client.eval(COUNT_BOTH, 2, "shared:count", "shared:copy"))

        with concurrent.futures.ThreadPoolExecutor(16) as pool:
            clients = [pool.submit(count, node) for node in others * 8]
            try:
                for step in (leader.kill, leader.restart, stopping.set):
                    enough = len(counts) + 200
                    wait_until(lambda: len(counts) > enough or any(client.done() for client in clients), "the scripts", SECONDS)
                    step()
            finally:
                stopping.set()
        self.assertEqual([client.exception() for client in clients], [None] * len(clients))
        self.assertEqual(sorted(counts), list(range(1, len(counts) + 1)))

    def test_a_leader_that_returns_from_an_orderly_stop_can_write_linearizable_keys(self):
        leader = leader_of(self.cluster, f"redis:{LINEARIZABLE}")
        other = next(node for node in self.cluster.nodes if node is not leader)
        keys = [f"restart:{number}" for number in range(20)]

        def increment_all(node):
            with redis.Redis(node.address, STANDALONE, LINEARIZABLE, socket_timeout=SECONDS) as client:
                return {client.incr(key) for key in keys}

        self.assertEqual(increment_all(leader), {1})
        self.assertEqual(leader.stop(), harness.OK)
        self.assertEqual(increment_all(other), {2})
        leader.restart()
        self.assertEqual(increment_all(leader), {3})

    def test_a_command_outlasts_a_hung_leader_of_a_linearizable_database(self):
        leader = leader_of(self.cluster, f"redis:{LINEARIZABLE}")
        other = next(node for node in self.cluster.nodes if node is not leader)
        client = redis.Redis(other.address, STANDALONE, LINEARIZABLE, socket_timeout=SECONDS)
        self.assertEqual(client.incr("hung"), 1)
        leader.signal(signal.SIGSTOP)
        try:
            self.assertEqual(client.incr("hung"), 2)
        finally:
            leader.signal(signal.SIGCONT)
        self.assertEqual(redis.Redis(leader.address, STANDALONE, LINEARIZABLE, socket_timeout=SECONDS).incr("hung"), 3)

    def test_an_expiry_event_outlasts_a_restart(self):
        restarted, listening = self.cluster.nodes[:2]
        client = redis.Redis(restarted.address, STANDALONE)
        client.config_set("notify-keyspace-events", "Ex")
        self.addCleanup(client.config_set, "notify-keyspace-events", "")
        wait_until(lambda: client.config_get("notify-keyspace-events") == {"notify-keyspace-events": "xE"}, "the setting")
        subscriber = self.enterContext(listening.resp(STANDALONE))
        subscriber.ask("SUBSCRIBE", "__keyevent@0__:expired")
        client.set("session", "ann", px=2000)
        self.assertEqual(restarted.stop(), harness.OK)
        restarted.restart()
        self.assertEqual(subscriber.receive()[2], b"session")


if __name__ == "__main__":
    unittest.main()
