"""A node that was away, or lost its disk, comes back to the same records as the others: by hints alone, then by
anti-entropy alone. EDDY_REPAIR_KEYS says how many keys are written; a quarter of them is deleted."""

import base64
import json
import os
import shutil
import subprocess
import time
import unittest

import harness

KEYS = int(os.environ.get("EDDY_REPAIR_KEYS", "8000"))
REPAIR_SECONDS = 120
ROUND_SECONDS = int(os.environ.get("EDDY_ROUND_SECONDS", "2"))


def lines(numbers, value):
    return "".join(json.dumps({"bucket": "default", "key": "k%d" % i, "value": value(i)}) + "\n"
                   for i in numbers).encode()


class RepairTest(unittest.TestCase):
    def write(self, cluster, node):
        """Writes the keys, then deletes every fourth."""
        path = os.path.join(cluster.folder, "keys.jsonl")
        with open(path, "wb") as file:
            file.write(lines(range(KEYS), lambda i: "%d-" % i + "x" * 1000))
        self.assertEqual(node.ctl("import", path).returncode, harness.OK)
        with harness.RespClient(node.address) as client:
            for i in range(0, KEYS, 4):
                client.send("SET", "r%d" % i, "v")
            for i in range(0, KEYS, 4):
                client.receive()
            for i in range(0, KEYS, 4):
                client.send("DEL", "r%d" % i)
            for i in range(0, KEYS, 4):
                client.receive()

    def counters(self, nodes, name):
        total = 0
        for node in nodes:
            status = json.loads(node.ctl("status", "--json").stdout)
            mine = next(each for each in status["nodes"] if each["name"] == node.name)
            total += mine["counters"][name]
        return total

    def synced(self, nodes):
        return self.counters(nodes, "sync_pushed") + self.counters(nodes, "sync_pulled")

    def repair(self, node):
        ended = node.ctl("repair", "--all", "--wait", "--json", "--timeout", "20s", seconds=REPAIR_SECONDS)
        self.assertEqual(ended.returncode, harness.OK, ended)
        said = json.loads(ended.stdout)
        self.assertEqual(said["equal"], said["partitions"])
        print("equal after %.1f s" % said["seconds"])

    def alone(self, cluster, node):
        """What the node itself holds, shown while the others are down."""
        for other in cluster.nodes:
            if other is not node:
                other.kill()
        shown = node.ctl("export", "-r", "1", "--direct")
        self.assertIn(shown.returncode, (harness.OK, harness.PARTIAL), shown.stderr[-500:])
        for other in cluster.nodes:
            if other is not node:
                other.start()
        for other in cluster.nodes:
            other.wait_ready()
        return sorted(shown.stdout.splitlines())

    def assert_same(self, cluster, one, other):
        first, second = self.alone(cluster, one), self.alone(cluster, other)
        self.assertEqual(len(first), KEYS)
        self.assertEqual(second, first)

    def test_hints_alone_bring_a_node_up_to_date(self):
        with harness.Cluster(3, start=False) as cluster:
            cluster.flags = ("--config", self.config(cluster, 0))
            cluster.start()
            n1, n2, n3 = cluster.nodes
            n3.stop()
            self.write(cluster, n1)
            harness.wait_until(lambda: self.counters([n1, n2], "hints_kept") >= KEYS, "a hint for every key")
            n3.start()
            n3.wait_ready()
            begun = time.monotonic()
            # Both may keep a hint for one key, so counting what was delivered does not say what is left.
            harness.wait_until(lambda: json.loads(n1.ctl("hints", "--json").stdout)["hints"] == [], "the hints",
                               REPAIR_SECONDS)
            print("delivered after %.1f s" % (time.monotonic() - begun))
            self.assertEqual(self.synced(cluster.nodes), 0)
            self.assert_same(cluster, n1, n3)

    def test_a_log_keeps_hints_then_keys_and_then_says_that_it_drops_them(self):
        settings = {"EDDY_BACKGROUND_HINT_BYTES_MAX": "1MiB", "EDDY_BACKGROUND_ANTI_ENTROPY_SECONDS": "0"}
        with harness.Cluster(3, ("--standalone-port", str(harness.STANDALONE)), environment=settings) as cluster:
            with cluster.nodes[0].resp(harness.STANDALONE) as client:
                client.ask("SET", "first", "v")
                address = client.ask("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster")[0].decode()
            away, _, leader = sorted(cluster.nodes, key=lambda node: node.address == address)

            def kept(field):
                return sum(owner[field] for node in cluster.nodes if node is not away
                           for owner in node.admin("hints.show")["owners"])

            def miss(values):
                with leader.resp(harness.STANDALONE) as client:
                    for start in range(0, len(values), 10):
                        client.ask("MSET", *(word for pair in values[start:start + 10] for word in pair))

            away.stop()
            values = [("key%d" % i, "%d-" % i + "x" * 20000) for i in range(200)]
            miss(values)
            harness.wait_until(lambda: kept("keys") >= len(values), "a hint for every key")
            self.assertGreater(kept("keys_without_value"), 0)
            self.assertLess(kept("bytes"), 3 << 20)
            self.assertNotIn(b"has dropped", leader.ctl("status").stdout)
            away.restart()
            harness.wait_until(lambda: kept("keys") == 0, "the hints", REPAIR_SECONDS)
            self.assertGreaterEqual(self.counters(cluster.nodes, "hints_delivered"), len(values))
            for key, value in values[::10]:
                shown = away.admin("key.show", bucket_base64=base64.b64encode(b"redis:0").decode(),
                                   key_base64=base64.b64encode(key.encode()).decode())
                self.assertEqual([sibling["bytes"] for sibling in shown["record"]["siblings"]], [len(value)])

            away.stop()
            miss([("%d-" % i + "k" * 20000, "v") for i in range(200)])
            harness.wait_until(lambda: kept("has_dropped"), "the limit of the keys")
            self.assertIn(b"has dropped", leader.ctl("status").stdout)
            self.assertIn(b"not even the keys", b" ".join(leader.ctl("doctor").stdout.split()))

    def test_anti_entropy_alone_fills_an_empty_disk(self):
        with harness.Cluster(3) as cluster:
            n1, _, n3 = cluster.nodes
            self.write(cluster, n1)
            n3.kill()
            shutil.rmtree(n3.directory)
            # What it is now is another node, which comes in the place of the one that was lost.
            n3.start("--replace", "n3")
            n3.wait_ready()
            self.repair(n1)
            self.assertGreaterEqual(self.synced(cluster.nodes), KEYS)
            self.assert_same(cluster, n1, n3)

    def test_a_crashed_replica_is_repaired_without_reading_whole_leaves(self):
        with harness.Cluster(3, environment={"EDDY_PARTITIONS": "1"}) as cluster:
            n1, _, n3 = cluster.nodes

            def write(numbers):
                imported = n1.ctl("import", "-", stdin=lines(numbers, lambda _: "x" * 100))
                self.assertEqual(imported.returncode, harness.OK, imported)
                harness.wait_until(lambda: json.loads(n1.ctl("hints", "--json").stdout)["hints"] == [], "the hints")
                self.repair(n1)

            def counted(nodes):
                return [self.counters(nodes, name) for name in ("syncs_unnarrowed", "sync_equal_bytes")]

            write(range(4000))
            # An earlier copy of its disk lacks writes for which nobody keeps a hint.
            n3.kill()
            earlier = shutil.copytree(n3.directory, os.path.join(cluster.folder, "earlier"))
            n3.start()
            n3.wait_ready()
            write(range(4000, 4100))
            n3.kill()
            shutil.rmtree(n3.directory)
            os.rename(earlier, n3.directory)
            unnarrowed, equal_bytes = counted(cluster.nodes[:2])
            n3.start()
            n3.wait_ready()
            self.repair(n1)
            unnarrowed_now, equal_bytes_now = counted(cluster.nodes)
            self.assertEqual(unnarrowed_now, unnarrowed)
            # A comparison may read what the other one has just repaired.
            self.assertLess(equal_bytes_now - equal_bytes, 100 * 300)
            self.assertGreaterEqual(self.synced(cluster.nodes), 100)

    def test_replicas_that_are_equal_are_compared_by_their_roots_alone(self):
        with harness.Cluster(3, start=False) as cluster:
            cluster.flags = ("--config", self.config(cluster, ROUND_SECONDS), "--durability", "os")
            cluster.start()
            n1 = cluster.nodes[0]
            filled = n1.ctl("bench", "--op", "get", "--listener", "native", "--keys", str(KEYS), "--value-bytes", "100",
                            "--connections", "16", "--depth", "16", "--duration", "100ms", "--warm-up", "0s",
                            "--pids", str(n1.process.pid), seconds=300)
            self.assertEqual(filled.returncode, harness.OK, filled)
            self.repair(n1)

            def counted():
                return {name: self.counters(cluster.nodes, name) for name in
                        ("syncs_equal", "syncs_levelled", "peer_bytes_written", "replica_writes")}

            def equal():
                return self.counters(cluster.nodes, "syncs_equal")

            # Each partition is compared by each pair of its three owners.
            comparisons = 256 * 3
            before, cpu = counted(), sum(node.cpu_seconds() for node in cluster.nodes)
            # Asking costs the nodes more than what is measured.
            harness.wait_until(lambda: equal() >= before["syncs_equal"] + comparisons, "a round",
                               20 * ROUND_SECONDS, every=ROUND_SECONDS / 2)
            after = counted()
            done = {name: after[name] - before[name] for name in after}
            rounds = done["syncs_equal"] / comparisons
            print("%d equal records: %.1f rounds; of each %.0f bytes between nodes, and %.3f s of processor time, "
                  "all else that idle nodes do included" % (
                      KEYS, rounds, done["peer_bytes_written"] / rounds,
                      (sum(node.cpu_seconds() for node in cluster.nodes) - cpu) / rounds))
            self.assertEqual(done["syncs_levelled"], 0)
            self.assertEqual(done["replica_writes"], 0)
            self.assertLess(done["peer_bytes_written"] / rounds, 1 << 20)

    def test_hash_trees_are_kept_over_a_stop_and_a_crash(self):
        with harness.Cluster(3) as cluster:
            n1, _, n3 = cluster.nodes
            self.repair(n1)

            def write(value):
                with harness.RespClient(n1.address) as client:
                    for i in range(200):
                        client.ask("SET", "k%d" % i, value)

            write("before")
            for end in (n3.stop, n3.kill):
                end()
                write("while it was down")
                n3.start()
                n3.wait_ready()
                # It has its hints before anybody compares.
                self.repair(n1)
                self.assertEqual(self.counters([n3], "trees_built"), 0)

    def test_settings_of_a_small_bucket_read_no_other_data(self):
        with harness.Cluster(3) as cluster:
            n1 = cluster.nodes[0]
            values, value_bytes = 200, 50_000
            with harness.RespClient(n1.address) as client:
                for i in range(values):
                    client.ask("SET", "k%d" % i, os.urandom(value_bytes))

            def done(*words):
                ended = n1.ctl(*words, seconds=REPAIR_SECONDS)
                self.assertEqual(ended.returncode, harness.OK, ended)
                return ended.stdout

            def bytes_read():
                harness.wait_until(lambda: not json.loads(done("tasks", "--json"))["tasks"], "the end of all tasks", REPAIR_SECONDS)
                with open("/proc/%d/io" % n1.process.pid) as file:
                    return int(file.readline().split()[1])

            self.repair(n1)
            done("compact")
            before, built = bytes_read(), self.counters([n1], "trees_built")
            done("bucket", "create", "locks", "consistency=linearizable")
            done("bucket", "create", "small", "n=1")
            for key in "abc":
                done("put", key, "value", "--bucket", "small")
            # These are estimates, because the former replicas may still have copies.
            self.assertRegex(n1.ctl("bucket", "drop", "small").stderr, rb"on all nodes: [1-9] key")
            self.assertRegex(done("bucket", "set", "small", "bytes_max=10B", "--plan"), rb"holds [1-9] key")
            done("bucket", "drop", "small", "--yes")
            self.assertLess(bytes_read() - before, values * value_bytes / 2)
            self.assertEqual(self.counters([n1], "trees_built"), built)

    def test_a_large_drop_is_a_task_that_obeys_the_background_rate(self):
        with harness.Cluster(1) as cluster:
            (node,) = cluster.nodes
            keys = 1001  # two pages; at the lowest rate, the second one has to wait for a minute
            with node.resp() as client:
                for i in range(keys):
                    client.send("EDDY.PUT", "large", "k%d" % i, "v")
                for _ in range(keys):
                    client.receive()

            def set_rate(rate):
                self.assertEqual(node.ctl("settings", "set", "background.bytes_per_second=" + rate).returncode, harness.OK)

            def progress():
                return [task["done"] for task in node.admin("tasks.show")["tasks"] if task["kind"] == "drop"]

            set_rate("64KiB")
            drop = cluster.launch([harness.EDDYCTL, "--node", node.address, "bucket", "drop", "large", "--yes"],
                                  os.path.join(cluster.folder, "drop.log"), stdout=subprocess.PIPE)
            harness.wait_until(lambda: any(progress()), "the first page")
            self.assertRegex(node.ctl("tasks").stdout, rb"n1/drop +\d+ of 256 partitions")
            set_rate("")
            self.assertEqual(drop.communicate(timeout=REPAIR_SECONDS)[0], b"large is gone; 1,001 keys were deleted\n")
            self.assertEqual(progress(), [])

    def test_status_names_a_node_that_was_full_until_it_is_verified(self):
        with harness.Cluster(3, ("--enable-fault-injection",)) as cluster:
            n1, _, n3 = cluster.nodes

            def is_named():
                return b"n3 may lack writes" in b" ".join(n1.ctl("status").stdout.split())

            def is_verified():
                self.repair(n1)
                return not is_named()

            self.assertFalse(is_named())
            n3.admin("fault.set", rules=[], disk_full=True)
            harness.wait_until(is_named, "the full disk")
            n3.admin("fault.set", rules=[], disk_full=False)
            harness.wait_until(lambda: not n3.counter("now_out_of_room"), "disk space")
            harness.wait_until(is_verified, "n3 to be verified", REPAIR_SECONDS)

    def test_status_and_mistakes(self):
        with harness.Cluster(3) as cluster:
            n1, n2, n3 = cluster.nodes
            self.repair(n1)
            status = json.loads(n1.ctl("repair", "status", "--json").stdout)
            self.assertEqual(status["partitions_never_equal"], 0)
            self.assertEqual([node["trees_known"] for node in status["nodes"]], [256] * 3)
            self.assertIn(b"all 256 partitions were verified in sync on all their replicas",
                          n1.ctl("repair", "status").stdout)
            ended = n1.ctl("repair", "--key", "k", "--wait", "--json")
            self.assertEqual(json.loads(ended.stdout)["partitions"], 1, ended)

            for words, code, text in ((("repair",), harness.USAGE, b"--all"),
                                      (("repair", "--all", "--key", "k"), harness.USAGE, b"--all"),
                                      (("repair", "--partition", "256"), harness.USAGE, b"the last is 255"),
                                      (("repair", "--partition", "x"), harness.USAGE, b"partition")):
                ended = n1.ctl(*words)
                self.assertEqual(ended.returncode, code, ended)
                self.assertIn(text, ended.stderr)
            n3.kill()
            ended = n1.ctl("repair", "--all", "--wait")
            self.assertEqual(ended.returncode, harness.UNHEALTHY, ended)
            self.assertIn(b"n3", ended.stderr)
            ended = n1.ctl("repair", "status")
            self.assertEqual(ended.returncode, harness.UNHEALTHY)

            n2.stop()
            n2.start("--config", self.config(cluster, 0))
            n2.wait_ready()
            ended = n2.ctl("repair", "--all")
            self.assertNotEqual(ended.returncode, harness.OK)
            self.assertIn(b"anti_entropy_seconds", ended.stderr)

    @staticmethod
    def config(cluster, anti_entropy_seconds):
        path = os.path.join(cluster.folder, "anti-entropy.toml")
        with open(path, "w", encoding="utf-8") as file:
            file.write("[background]\nanti_entropy_seconds = %d\n" % anti_entropy_seconds)
        return path


if __name__ == "__main__":
    unittest.main(verbosity=2)
