"""A node that is busy refuses nothing as stalled, and slows writers down instead of failing their writes."""

import concurrent.futures
import os
import unittest

import harness
from harness import STANDALONE, RespError


def replies(client, count):
    found = []
    for _ in range(count):
        try:
            found.append(client.receive())
        except RespError as error:
            found.append(str(error))
    return found


class BusyNodeTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(harness.Cluster(flags=("--standalone-port", str(STANDALONE), "--memory-limit", "256MiB")))

    def test_slow_scripts_do_not_add_up_to_a_stall(self):
        node = self.cluster.nodes[0]
        with node.resp() as busy, node.resp() as idle:
            self.assertEqual(idle.ask("SET", "key", 0), b"OK")
            # Each runs for the 500 ms that a script may take, and together they pass the deadline of 2 s.
            for _ in range(6):
                self.assertRaisesRegex(RespError, "took longer", busy.ask, "EVAL", "while true do end", 0)
            self.assertEqual(idle.ask("SET", "key", 1), b"OK")
        self.assertEqual(node.counter("client_requests_too_late"), 0)

    def test_pipelines_of_large_writes_are_slowed_down_without_errors(self):
        value = os.urandom(20_000)

        def write(number):
            with self.cluster.nodes[number % 3].resp(STANDALONE if number % 2 else harness.RESP) as client:
                for count in range(500):
                    client.send("SET", f"{number}:{count}", value)
                return set(replies(client, 500))

        with concurrent.futures.ThreadPoolExecutor(12) as pool:
            self.assertEqual(set().union(*pool.map(write, range(12))), {b"OK"})


if __name__ == "__main__":
    unittest.main()
