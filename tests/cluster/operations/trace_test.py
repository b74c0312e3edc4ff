"""Who looks at a running cluster: the steps of one request, also where a replica is slow or hangs; the keys that clients
ask for most; how stale reads may be."""

import json
import signal
import subprocess
import unittest

import harness
from harness import EDDYCTL, NATIVE, OK, USAGE, Cluster


class TraceTest(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(flags=("--enable-fault-injection",))
        self.addCleanup(self.cluster.close)
        self.n1, self.n2, self.n3 = self.cluster.nodes

    def json(self, node, *words):
        ended = node.ctl(*words, "--json")
        self.assertEqual(ended.returncode, OK, ended)
        return json.loads(ended.stdout)

    def trace(self, *words):
        traced = self.json(self.n1, "trace", "k", "--direct", *words)
        self.assertEqual([each["node"] for each in traced["requests"]], ["n1"], traced)
        return traced["requests"][0], traced

    def slow_down(self, peer, delay_ms):
        self.assertEqual(self.n1.ctl("faults", "set", json.dumps([{"peer": peer, "delay_ms": delay_ms, "tunnel": False}])).returncode, OK)

    def test_a_read_and_a_write_show_every_node_that_takes_part(self):
        self.assertEqual(self.n1.put("k", "v"), OK)
        read, _ = self.trace("-r", "3")
        self.assertEqual((read["ending"], read["door"], read["command"]), ("ok", "native", "GET"))
        self.assertEqual(sorted(step["node"] for step in read["steps"]), ["n1", "n2", "n3"])
        others = [step for step in read["steps"] if step["node"] != "n1"]
        for step in others:
            self.assertEqual(step["us"], step["there_us"] + step["way_us"])
            self.assertEqual([inner["what"] for inner in step["steps"]], ["read"])
        self.assertEqual(sum(step["awaited"] for step in read["steps"]), 1)

        write, _ = self.trace("--put", "traced", "-w", "3")
        self.assertEqual(write["command"], "PUT")
        self.assertEqual(sorted(step["node"] for step in write["steps"]), ["n1", "n2", "n3"])
        own = next(step for step in write["steps"] if step["node"] == "n1")
        self.assertLessEqual(own["taken_us"], own["us"])
        self.assertEqual(self.n2.get("k"), "traced")

        shown = self.n2.ctl("trace", "k", "-r", "3").stdout.decode()
        self.assertRegex(shown, r"GET of '?k'? in bucket '?default'?, via n\d's native port: ok after \d+\.\d\d ms")
        self.assertRegex(shown, r"read: \d+\.\d\d ms on the node, \d+\.\d\d ms in the network")

    def test_a_slow_replica_is_named_with_its_time(self):
        self.slow_down("n3", 120)

        def write_that_n2_completes():
            """On a busy machine n2, or the disk of n1, may be later still."""
            write, _ = self.trace("--put", "v")
            late = next(step for step in write["steps"] if step["node"] == "n3")
            return not late["awaited"] and late["us"] and write["us"] < late["us"] and late

        late = harness.wait_until(write_that_n2_completes, "a write that does not wait for n3")
        self.assertGreaterEqual(late["us"], 115_000)
        self.assertGreaterEqual(late["way_us"], 100_000)

    def test_a_replica_that_hangs_is_shown_and_holds_up_nothing(self):
        self.n3.signal(signal.SIGSTOP)
        self.addCleanup(self.n3.signal, signal.SIGCONT)
        write, traced = self.trace("--put", "v", "--wait", "1s")
        self.assertEqual(write["ending"], "ok")
        # Once the others have missed it, they keep a hint.
        hung = [step["us"] for step in write["steps"] if "n3" in (step["node"], step.get("hint_for"))]
        self.assertEqual(set(hung), {None}, write)
        self.assertEqual([each["name"] for each in traced["silent"]], ["n3"])
        shown = self.n1.ctl("trace", "k", "--direct", "--put", "w", "--wait", "100ms").stdout.decode()
        self.assertRegex(shown, r"n3 +write: no answer yet|hint for n3, which does not answer")
        self.assertIn("n3 did not report its steps", shown)

    def test_an_owner_that_is_known_to_be_away_is_named_by_its_hint(self):
        self.n3.kill()
        harness.wait_until(lambda: [step for step in self.trace("--put", "v")[0]["steps"] if step.get("hint_for") == "n3"],
                           "a hint for n3")

    def test_the_next_request_of_an_application_can_be_traced(self):
        tracing = subprocess.Popen(
            [EDDYCTL, "--node", "%s:%d" % (self.n1.address, NATIVE), "trace", "theirs", "--bucket", "redis", "--next", "--json"],
            stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        self.addCleanup(tracing.kill)
        with self.n2.resp() as client:
            harness.wait_until(lambda: client.ask("INCR", "theirs") and tracing.poll() is not None, "the trace")
        traced = json.loads(tracing.communicate()[0])["requests"][0]
        self.assertEqual((traced["node"], traced["door"], traced["command"]), ("n2", "redis", "INCR"))
        self.assertTrue(traced["steps"])

    def test_mistakes_are_told(self):
        self.assertEqual(self.n1.ctl("trace").returncode, USAGE)
        self.assertEqual(self.n1.ctl("trace", "k", "--next", "--put", "v").returncode, USAGE)
        self.assertEqual(self.n1.ctl("top", "--by", "size").returncode, USAGE)


class KeysTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster()
        cls.addClassCleanup(cls.cluster.close)

    def json(self, *words):
        ended = self.cluster.nodes[0].ctl(*words, "--json")
        self.assertEqual(ended.returncode, OK, ended)
        return json.loads(ended.stdout)

    def test_busy_and_large_keys_are_found_and_doctor_names_the_busy_one(self):
        with self.cluster.nodes[1].resp() as client:
            client.ask("SET", "hot", "v")
            client.ask("SET", "large", "v" * 300_000)
            for i in range(0, 2000, 100):
                client.ask("HSET", "hash", *[word for k in range(i, i + 100) for word in ("field%d" % k, "x" * 200)])
            for i in range(200):
                client.ask("GET", "cold%d" % i)

            def is_named():
                for _ in range(30):
                    for _ in range(100):
                        client.send("GET", "hot")
                    for _ in range(100):
                        client.receive()
                found = [each for each in self.json("doctor")["findings"] if each["subject"] == "keys"]
                return found[0]["weight"] == "warning" and found[0]

            finding = harness.wait_until(is_named, "the warning")
        self.assertIn("hot", finding["text"])
        self.assertIn("top --keys", finding["advice"])

        top = self.json("top", "--keys", "--count", "1")
        self.assertEqual((top["keys"][0]["bucket"], top["keys"][0]["key"]), ("redis", "hot"))
        self.assertGreater(top["keys"][0]["share"], 0.5)
        large = self.json("top", "--keys", "--by", "size", "--most", "2", "--count", "1")["keys"]
        self.assertEqual([each["key"] for each in large], ["hash", "large"])
        self.assertGreater(large[0]["bytes"], 400_000)
        shown = self.cluster.nodes[2].ctl("top", "--keys", "--count", "1").stdout.decode()
        self.assertRegex(shown, r"share +reads/s +writes/s +size +bucket +key\n\d+\.\d %")

    def test_staleness_is_foreseen_and_counted_for_each_bucket(self):
        node = self.cluster.nodes[0]
        with node.resp() as client:
            for i in range(100):
                client.ask("SET", "s%d" % (i % 10), str(i))
                client.ask("GET", "s%d" % (i % 10))
        buckets = {each["name"]: each["staleness"] for each in self.json("bucket", "list", "--staleness")["buckets"]}
        predicted = {(each["r"], each["after_ms"]): each["share"] for each in buckets["redis"]["predicted"]}
        self.assertEqual(predicted[(2, 0)], 0)
        self.assertGreaterEqual(predicted[(1, 0)], predicted[(1, 100)])
        self.assertLessEqual(predicted[(1, 0)], 0.34)
        self.assertIsNotNone(buckets["redis"]["observed"])
        self.assertEqual(self.json("explain", "s1", "--bucket", "redis")["staleness"].keys(), buckets["redis"].keys())

    def test_a_target_for_staleness_chooses_r(self):
        with harness.Cluster(3) as cluster, cluster.nodes[0].resp() as client:
            node = cluster.nodes[0]
            self.assertIn(b"99.9% @ 10ms", node.ctl("bucket", "set", "redis", "staleness=soon").stderr)
            self.assertEqual(node.ctl("bucket", "set", "redis", "staleness=90% @ 100ms").returncode, harness.OK)

            def explains(text):
                for i in range(50):
                    client.ask("SET", "t%d" % i, i)
                    client.ask("GET", "t%d" % ((i + 25) % 50))
                return text in b" ".join(node.ctl("explain", "t1", "--bucket", "redis").stdout.split())

            def sent():
                return json.loads(node.ctl("status", "--json").stdout)["nodes"][0]["counters"]["peer_messages_sent"]

            def reads_ask_one():
                """On a busy machine replicas lag, and the node goes back to r = 2 for a while."""
                harness.wait_until(lambda: explains(b"r = 1 at n1"), "r = 1 to be chosen")
                before = sent()
                for _ in range(4000):
                    client.ask("GET", "t1")
                return sent() - before < 3000

            harness.wait_until(reads_ask_one, "reads to ask one", harness.READY_SECONDS)
            cluster.nodes[2].stop()
            harness.wait_until(lambda: explains(b"a member is away"), "reads to ask two")


if __name__ == "__main__":
    unittest.main()
