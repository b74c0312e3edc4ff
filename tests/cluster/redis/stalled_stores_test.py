"""Jobs reach their workers although RocksDB stops the writes of a majority for longer than any deadline."""

import concurrent.futures
import contextlib
import os
import shutil
import unittest

import harness
from hanging_syncs import prepare_hanging_syncs
from memory_test import figures

# Under heavy load a write has five deadlines of two seconds in any case.
STALL_SECONDS = 13
VALUE = os.urandom(200_000)


def fill_memtables(node, switch):
    """Until the switch is turned off, or a write is refused."""
    with node.resp() as client, contextlib.suppress(harness.RespError):
        while switch.exists():
            client.ask("SET", os.urandom(8), VALUE)


def takes_no_writes(cluster):
    """A stall begins by slowing writes down, so the metric alone does not show that they have stopped."""
    is_stalled = sum(figures(node)["eddy_engine_stalled"] for node in cluster.nodes) >= 2
    return is_stalled and cluster.nodes[0].put("probe", "value", "--timeout", "2s") != harness.OK


class Worker:
    """Has a queue with one job."""

    def __init__(self, client, queue, command):
        self.client, self.queue, self.command = client, queue, command
        client.ask("RPUSH", queue, "job")

    def begin_pop(self):
        self.client.send(self.command, self.queue, *([0] if self.command == "BLPOP" else []))

    def job(self):
        """Admission may refuse an LPOP, which must leave the job in its queue. A BLPOP passes no admission."""
        try:
            reply = self.client.receive()
        except harness.RespError as error:
            if self.command == "BLPOP" or not str(error).startswith("TRYAGAIN"):
                raise
            return self.client.ask("LINDEX", self.queue, 0)
        return reply[1] if self.command == "BLPOP" else reply


class StalledStoresTest(unittest.TestCase):
    @unittest.skipUnless(shutil.which("cc"), "needs a C compiler")
    def test_pops_outlast_a_stall(self):
        flags = ("--memory-limit", "128MiB", "--standalone-port", str(harness.STANDALONE))
        with contextlib.ExitStack() as stack:
            cluster = stack.enter_context(harness.Cluster(3, flags=flags, start=False, environment=harness.USERS_DEFAULTS))
            switch = prepare_hanging_syncs(cluster, *cluster.nodes, files="*.sst")
            cluster.start()
            workers = [Worker(stack.enter_context(node.resp(port)), f"{node.name}:{port}:{command}".encode(), command)
                       for node in cluster.nodes for port in (harness.RESP, harness.STANDALONE) for command in ("LPOP", "BLPOP")]

            with concurrent.futures.ThreadPoolExecutor() as pool, cluster.nodes[0].resp() as clock:
                switch.touch()
                try:
                    for node in cluster.nodes:
                        pool.submit(fill_memtables, node, switch)
                    harness.wait_until(lambda: takes_no_writes(cluster), "the stall", 60)
                    for worker in workers:
                        worker.begin_pop()
                    self.assertEqual(clock.ask("BLPOP", "empty", STALL_SECONDS), [])
                finally:
                    switch.unlink()
            self.assertEqual([worker.job() for worker in workers], [b"job"] * len(workers))


if __name__ == "__main__":
    unittest.main()
