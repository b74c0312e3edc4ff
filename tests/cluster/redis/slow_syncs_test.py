"""No job is lost while the syncs of all nodes take longer than a deadline."""

import contextlib
import shutil
import unittest

import harness
from hanging_syncs import prepare_hanging_syncs

PORTS = (harness.RESP, harness.STANDALONE)
JOBS = 20


@unittest.skipUnless(shutil.which("cc"), "needs a C compiler")
class SlowSyncsTest(unittest.TestCase):
    def setUp(self):
        flags = ("--standalone-port", str(harness.STANDALONE))
        self.cluster = self.enterContext(harness.Cluster(3, flags=flags, start=False))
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
        gone, waiting = (self.connect_workers(self.cluster.nodes) for _ in range(2))
        with self.hanging_syncs():
            for worker in gone + waiting:
                worker.send("BLPOP", "queue", 0)
            self.let_pass(4)
            for worker in gone:
                worker.close()
            self.let_pass(0.5)
        self.assert_jobs_arrive(waiting)

    def test_a_stopping_node_delivers_the_jobs_that_it_has_taken(self):
        stopping = self.cluster.nodes[0]
        workers = self.connect_workers([stopping])
        with self.hanging_syncs():
            for worker in workers:
                worker.send("BLPOP", "queue", 0)
            self.let_pass(0.2)
            stopping.process.terminate()
            self.let_pass(4)
        self.assert_jobs_arrive(workers)


if __name__ == "__main__":
    unittest.main()
