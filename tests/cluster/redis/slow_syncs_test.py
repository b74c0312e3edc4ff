"""No job is lost while its pop waits for syncs, even if those take longer than a deadline or its worker hangs up."""

import contextlib
import shutil
import socket
import unittest

import harness
from hanging_syncs import prepare_hanging_syncs

PORTS = (harness.RESP, harness.STANDALONE)
JOBS = 20
RACES = 400


@unittest.skipUnless(shutil.which("cc"), "needs a C compiler")
class SlowSyncsTest(unittest.TestCase):
    def setUp(self):
        flags = ("--standalone-port", str(harness.STANDALONE))
        self.cluster = self.enterContext(harness.Cluster(3, flags=flags, start=False, environment=harness.USERS_DEFAULTS))
        self.switch = prepare_hanging_syncs(self.cluster, *self.cluster.nodes, files="*.log")
        self.cluster.start()
        self.producers = [self.enterContext(self.cluster.nodes[2].resp(port)) for port in PORTS]
        self.clock = self.enterContext(self.cluster.nodes[2].resp())
        for producer in self.producers:
            producer.ask("RPUSH", "queue", *["job"] * JOBS)

    def connect_workers(self, nodes):
        return [self.enterContext(node.resp(port)) for node in nodes for port in PORTS]

    @contextlib.contextmanager
    def hanging_syncs(self):
        self.switch.touch()
        try:
            yield
        finally:
            self.switch.unlink()

    def let_pass(self, seconds):
        self.assertEqual(self.clock.ask("BLPOP", "empty", seconds), [])

    def assert_jobs_arrive(self, workers):
        """No other job may be missing."""
        self.assertEqual([worker.receive() for worker in workers], [[b"queue", b"job"]] * len(workers))
        left = JOBS - len(workers) // len(PORTS)
        harness.wait_until(lambda: all(producer.ask("LLEN", "queue") == left for producer in self.producers), f"{left} jobs")

    def test_waiting_workers_get_their_jobs_and_those_of_others_return(self):
        gone, polling, waiting = (self.connect_workers(self.cluster.nodes) for _ in range(3))
        with self.hanging_syncs():
            for worker in gone + waiting:
                worker.send("BLPOP", "queue", 0)
            for worker in polling:
                worker.send("LPOP", "queue")
            self.let_pass(4)
            for worker in gone + polling:
                worker.close()
            self.let_pass(0.5)
        self.assert_jobs_arrive(waiting)

    def test_the_jobs_of_pipelined_pops_return(self):
        gone, waiting = (self.connect_workers(self.cluster.nodes[:1]) for _ in range(2))
        with self.hanging_syncs():
            for worker in gone:
                worker.send_together([("SET", "heartbeat", 1), ("BLPOP", "queue", 0), ("RPOP", "queue", 2)])
                worker.close()
            self.let_pass(0.5)
            for worker in waiting:
                worker.send("BLPOP", "queue", 0)
        self.assert_jobs_arrive(waiting)

    def test_a_job_is_delivered_or_returns_whenever_its_worker_hangs_up(self):
        for producer, port in zip(self.producers, PORTS, strict=True):
            producer.ask("RPUSH", "race", *range(RACES))
            delivered = sum(self.pop_and_hang_up(self.cluster.nodes[race % 3], port, race % 40) for race in range(RACES))
            harness.wait_until(lambda each=producer, left=RACES - delivered: each.ask("LLEN", "race") == left, "the other jobs")

    @staticmethod
    def pop_and_hang_up(node, port, pings):
        """Returns whether the job has arrived. The pings move the hang-up through the time that a pop takes."""
        with node.resp(port) as worker, node.resp(port) as other:
            worker.send("BLPOP", "race", 0)
            for _ in range(pings):
                other.ask("PING")
            worker.socket.shutdown(socket.SHUT_WR)
            return worker.file.read() != b""

    def test_a_stopping_node_delivers_or_returns_the_jobs_that_it_has_taken(self):
        stopping = self.cluster.nodes[0]
        gone, workers = (self.connect_workers([stopping]) for _ in range(2))
        with self.hanging_syncs():
            for worker in gone + workers:
                worker.send("BLPOP", "queue", 0)
            self.let_pass(0.2)
            stopping.process.terminate()
            self.let_pass(3.5)
            for worker in gone:
                worker.close()
        self.assert_jobs_arrive(workers)


if __name__ == "__main__":
    unittest.main()
