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


class StalledStoresTest(unittest.TestCase):
    @unittest.skipUnless(shutil.which("cc"), "needs a C compiler")
    def test_pops_outlast_a_stall(self):
        flags = ("--memory-limit", "128MiB", "--standalone-port", str(harness.STANDALONE))
        with harness.Cluster(3, flags=flags, start=False) as cluster, contextlib.ExitStack() as stack:
            switch = prepare_hanging_syncs(cluster, *cluster.nodes, files="*.sst")
            cluster.start()
            workers = {(node.name, port): stack.enter_context(node.resp(port))
                       for node in cluster.nodes for port in (harness.RESP, harness.STANDALONE)}
            for (name, port), worker in workers.items():
                worker.ask("RPUSH", f"jobs:{name}:{port}", "job")

            with concurrent.futures.ThreadPoolExecutor() as pool, cluster.nodes[0].resp() as clock:
                switch.touch()
                try:
                    for node in cluster.nodes:
                        pool.submit(fill_memtables, node, switch)
                    harness.wait_until(lambda: takes_no_writes(cluster), "the stall", 60)
                    for (name, port), worker in workers.items():
                        worker.send("BLPOP", f"jobs:{name}:{port}", 0)
                    self.assertEqual(clock.ask("BLPOP", "empty", STALL_SECONDS), [])
                finally:
                    switch.unlink()
            for (name, port), worker in workers.items():
                self.assertEqual(worker.receive(), [f"jobs:{name}:{port}".encode(), b"job"])


if __name__ == "__main__":
    unittest.main()
