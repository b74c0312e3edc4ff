"""A bucket with keys gets another number of replicas: what moves is shown first, and clients notice nothing."""

import json
import subprocess
import threading
import unittest

import harness
from harness import NOT_DONE, OK, USAGE, Cluster

KEYS = 400


class ReplicasTest(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(5)
        self.addCleanup(self.cluster.close)
        self.n1, self.n2 = self.cluster.nodes[:2]

    def ask(self, node, *words, code=OK, **more):
        ended = node.ctl(*words, **more)
        self.assertEqual(ended.returncode, code, ended)
        return (ended.stdout + ended.stderr).decode()

    def fill(self):
        lines = b"".join(b'{"bucket":"carts","key":"k%d","value":"v%d"}\n' % (number, number) for number in range(KEYS))
        self.ask(self.n1, "import", "-", stdin=lines)

    def test_more_and_fewer_while_clients_go_on(self):
        self.fill()
        self.ask(self.n1, "bucket", "create", "carts")
        planned = json.loads(self.ask(self.n2, "bucket", "set", "carts", "n=5", "--plan", "--json"))
        bucket, = planned["buckets"]
        self.assertEqual((bucket["name"], bucket["n_before"], bucket["n"], bucket["keys"]), ("carts", 3, 5, KEYS))
        self.assertTrue(all(move["bytes"] > 0 for move in bucket["moves"]))
        self.assertEqual(sum(move["partitions"] for move in bucket["moves"]), 2 * 256)
        self.assertIn("--yes", self.ask(self.n2, "bucket", "set", "carts", "n=5", code=USAGE))

        over = threading.Event()
        wrong = []

        def write():
            count = 0
            while not over.wait(0.05):
                count += 1
                node = self.cluster.nodes[count % 5]
                put = node.ctl("put", "--bucket", "carts", "live", str(count))
                got = self.cluster.nodes[(count + 2) % 5].ctl("get", "--bucket", "carts", "live")
                if put.returncode != OK or got.stdout.strip() != str(count).encode():
                    wrong.append((count, put, got))

        writer = threading.Thread(target=write)
        writer.start()
        try:
            shown = self.ask(self.n2, "bucket", "set", "carts", "n=5", "--yes", "--wait")
            self.assertIn("n = 5 (was 3)", shown)
            self.assertIn("N = 5", self.ask(self.n1, "explain", "--bucket", "carts", "k1"))
            shown = self.ask(self.n1, "bucket", "set", "carts", "n=2", "--yes", "--wait")
            self.assertIn("(dropped)", shown)
        finally:
            over.set()
            writer.join()
        self.assertEqual(wrong, [])
        self.assertIn("N = 2", self.ask(self.n1, "explain", "--bucket", "carts", "k1"))
        for number in range(0, KEYS, 20):
            self.assertEqual(self.ask(self.n1, "get", "--bucket", "carts", "k%d" % number), "v%d" % number)
        # Nobody keeps a copy who owns none any more.
        records = 0
        for node in self.cluster.nodes:
            node.stop()
            shown = subprocess.run((harness.EDDYCTL, "inspect", node.directory, "--json"), capture_output=True, check=True, timeout=60)
            records += sum(bucket["records"] for bucket in json.loads(shown.stdout)["buckets"] if bucket["bucket"] == "carts")
        self.assertEqual(records, 2 * (KEYS + 1))

    def test_one_command_lets_everything_survive_two_failures(self):
        self.ask(self.n1, "bucket", "create", "carts", "n=2", "--yes", "--wait")
        self.n1.dynamodb("CreateTable", {"TableName": "orders", "BillingMode": "PAY_PER_REQUEST",
                                         "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
                                         "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}]})
        items = [{"id": {"S": str(number)}} for number in range(20)]
        for item in items:
            self.n1.dynamodb("PutItem", {"TableName": "orders", "Item": item})
        self.assertRegex(self.ask(self.n1, "bucket", "set", "orders", "n=5", code=USAGE), "bucket set '?~tables'? n=5")
        self.assertIn(b"has tables", self.n1.ctl("bucket", "drop", "~tables", "--yes").stderr)
        self.assertRegex(self.ask(self.n1, "bucket", "list"), "~tables .* yes")
        self.assertIn("~tables: n = 5 (was 3)", self.ask(self.n1, "bucket", "defaults", "n=5", "--all", "--yes", "--wait"))
        self.assertEqual({each["n"] for each in json.loads(self.ask(self.n1, "bucket", "list", "--json"))["placement"]}, {5})
        for node in self.cluster.nodes[3:]:
            node.kill()
        harness.wait_until(lambda: self.n1.ctl("status").stdout.startswith(b"DEGRADED"), "the failures to be noticed")
        for item in items:
            self.assertEqual(self.n1.dynamodb("GetItem", {"TableName": "orders", "Key": item}), {"Item": item})

    def test_a_change_that_is_held_up_can_be_cancelled(self):
        self.fill()
        absent = self.cluster.nodes[4]
        self.ask(self.n1, "bucket", "set", "~tables", "n=3", "--yes")  # its first change needs all members
        for change, cancel in ((("bucket", "create", "carts", "n=4"), ("bucket", "set", "carts", "n=3")),
                               (("bucket", "defaults", "n=5", "--all"), ("bucket", "defaults", "n=3", "--all")),
                               (("cluster", "leave", "n4"), ("cluster", "cancel"))):
            absent.kill()
            self.ask(self.n1, *change, "--yes")
            harness.wait_until(lambda: len(self.n1.admin("cluster.show")["versions"]) == 2, "the vote")
            self.ask(self.n1, *cancel, "--yes")
            absent.start()
            absent.wait_ready()
            self.ask(self.n1, "cluster", "wait")
            self.assertIn("n4", self.ask(self.n1, "members"))
            self.assertEqual({each["n"] for each in json.loads(self.ask(self.n1, "bucket", "list", "--json"))["placement"]}, {3})
            self.assertEqual(self.ask(self.n2, "get", "--bucket", "carts", "k7"), "v7")

    def test_a_member_that_is_down_holds_it_up_and_the_next_one_waits(self):
        self.fill()
        self.cluster.nodes[4].kill()
        self.ask(self.n1, "bucket", "create", "carts", "n=4", "--yes")
        said = self.ask(self.n1, "bucket", "set", "carts", "n=2", "--yes", code=NOT_DONE)
        self.assertIn("cluster wait", said)
        command = ("timeout", "60", harness.EDDYCTL, "cluster", "wait", "--node", self.n1.address)
        with subprocess.Popen(command, stderr=subprocess.PIPE) as waiting:
            self.assertTrue(any(b"Waiting for n5" in line and b"cluster leave n5 --force" in line for line in waiting.stderr))
            waiting.terminate()
        self.assertEqual(self.ask(self.n2, "get", "--bucket", "carts", "k7"), "v7")
        for node in self.cluster.nodes[:4]:
            node.kill()
        for node in self.cluster.nodes:
            node.start()
        for node in self.cluster.nodes:
            node.wait_ready()
        self.ask(self.n1, "cluster", "wait")
        self.assertIn("N = 4", self.ask(self.n2, "explain", "--bucket", "carts", "k1"))
        self.ask(self.n1, "bucket", "set", "carts", "n=2", "--yes", "--wait")


if __name__ == "__main__":
    unittest.main(verbosity=2)
