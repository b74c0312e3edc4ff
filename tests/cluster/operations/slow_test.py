"""Who looks at what a cluster does: the slowest operations and where their time went, every command as it comes."""

import itertools
import json
import unittest

import redis

import harness
from harness import OK, RESP, USAGE, Cluster


class SlowTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(flags=("--enable-fault-injection",))
        cls.addClassCleanup(cls.cluster.close)
        cls.n1, cls.n2, cls.n3 = cls.cluster.nodes

    def client(self, node, **options):
        client = redis.Redis(node.address, RESP, socket_timeout=30, **options)
        self.addCleanup(client.close)
        return client

    def slow(self, *words):
        ended = self.n3.ctl("slow", "--json", "--count", "1000", *words)
        self.assertEqual(ended.returncode, OK, ended)
        return json.loads(ended.stdout)["operations"]

    def test_eddyctl_says_which_member_kept_an_operation_waiting(self):
        late = json.dumps([{"peer": peer, "delay_ms": 150} for peer in ("n2", "n3")])
        self.assertEqual(self.n1.ctl("faults", "set", late).returncode, OK)
        self.addCleanup(self.n1.ctl, "faults", "set", "[]")
        keys = ("late%d" % number for number in itertools.count())

        def put_that_waits_for_a_peer():
            """On a busy machine the node's own disk may be later still."""
            key = next(keys)
            self.assertEqual(self.n1.put(key, "x" * 5000, "-w", "3"), OK)
            put, = [each for each in self.slow() if each["key"] == key and each["command"] == "PUT"]
            return put["awaited"] in ("n2", "n3") and put["awaited_us"] >= 140_000 and put

        put = harness.wait_until(put_that_waits_for_a_peer, "a write that waits for a delayed peer")
        self.assertEqual((put["node"], put["door"], put["bucket"], put["ending"]), ("n1", "native", "default", "ok"))
        self.assertGreaterEqual(put["bytes"], 5000)
        self.assertGreaterEqual(put["us"], put["awaited_us"])
        shown = self.n2.ctl("slow", "--member", "n1").stdout.decode()
        self.assertRegex(shown, r"took +at +node")
        self.assertRegex(shown, r"n1 +native +PUT +'?default'? +'?late\d+'? .*waiting for n[23] \d+\.\d ms")
        self.assertEqual(self.n2.ctl("slow", "--member", "n9").returncode, USAGE)

    def test_redis_clients_read_the_slow_log(self):
        client = self.client(self.n2, client_name="observer")
        client.config_set("slowlog-log-slower-than", 0)
        self.addCleanup(client.config_set, "slowlog-log-slower-than", 10_000)
        client.slowlog_reset()
        client.set("seen", "v" * 300)
        noted = client.slowlog_get(10)
        self.assertEqual([each["command"].split(b" ")[0] for each in noted], [b"SET", b"SLOWLOG"])
        self.assertTrue(noted[0]["command"].endswith(b"(172 more bytes)"), noted)
        self.assertEqual(client.execute_command("SLOWLOG GET", 1)[0]["id"], noted[0]["id"] + 1)
        with self.n2.resp() as plain:
            self.assertEqual(plain.ask("SLOWLOG", "GET", 1)[0][5], b"observer")
        self.assertGreater(noted[0]["duration"], 0)
        self.assertGreaterEqual(client.slowlog_len(), 2)
        self.assertEqual(client.config_get("slowlog-max-len"), {"slowlog-max-len": "128"})
        self.assertIn(b"set", client.execute_command("LATENCY HISTOGRAM", "set"))
        self.assertEqual(self.client(self.n1).slowlog_len(), 0)

    def test_monitor_shows_what_others_send(self):
        other = self.client(self.n3)
        with self.client(self.n3).monitor() as monitor:
            other.set("watched", "v")
            shown = harness.wait_until(
                lambda: (lambda each: each if "watched" in each["command"] else None)(monitor.next_command()),
                "the command")
        self.assertEqual(shown["command"], "SET watched v")
        self.assertEqual(shown["db"], 0)


if __name__ == "__main__":
    unittest.main()
