"""Settings that the members decide together: the same at every node at once, without a restart, by a majority, and for good."""

import json
import os
import subprocess
import unittest

import harness
from harness import NOT_FOUND, OK, REFUSED, SIBLINGS, UNKNOWN, USAGE, Cluster


class SettingsTest(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(3, start=False)
        self.addCleanup(self.cluster.close)
        config = os.path.join(self.cluster.folder, "all.toml")
        with open(config, "w", encoding="utf-8") as file:
            file.write('[background]\nanti_entropy_seconds = 1\n[bucket.old]\nconflict = "lww"\n')
        self.cluster.flags = ("--config", config)
        self.cluster.start()
        self.n1, self.n2, self.n3 = self.cluster.nodes

    def ask(self, node, *words, code=OK, **more):
        ended = node.ctl(*words, **more)
        self.assertEqual(ended.returncode, code, ended)
        return (ended.stdout + ended.stderr).decode()

    def version(self, node):
        return json.loads(self.ask(node, "settings", "show", "--json"))["version"]

    def two_blind_writes(self, bucket, key):
        for node, value in ((self.n1, "a"), (self.n2, "b")):
            self.ask(node, "put", "--bucket", bucket, "--blind", key, value)

    def test_a_bucket_is_changed_everywhere_at_once_and_for_good(self):
        self.two_blind_writes("carts", "before")
        self.ask(self.n3, "get", "--bucket", "carts", "before", code=SIBLINGS)
        self.ask(self.n2, "bucket", "create", "carts", "conflict=lww", "r=1", "--yes")
        for node in self.cluster.nodes:
            harness.wait_until(lambda node=node: self.version(node) == 1, "the settings to arrive")
        self.assertEqual(self.ask(self.n3, "get", "--bucket", "carts", "before").strip(), "b")
        self.two_blind_writes("old", "k")
        self.ask(self.n3, "get", "--bucket", "old", "k")  # what the files said holds on
        listed = self.ask(self.n1, "bucket", "list")
        self.assertRegex(listed, r"carts +r=1 conflict=lww|carts +conflict=lww r=1")
        self.assertRegex(listed, r"old +conflict=lww")

        # One that was away hears of it, and all know it after a restart.
        self.n3.stop()
        self.ask(self.n1, "bucket", "set", "carts", "r=", "w=3")
        self.n3.restart()
        self.assertIn("w=3", self.ask(self.n3, "bucket", "list"))
        for node in self.cluster.nodes:
            node.kill()
        for node in self.cluster.nodes:
            node.start()
        for node in self.cluster.nodes:
            node.wait_ready()
            self.assertEqual(self.version(node), 2)
        history = self.ask(self.n1, "settings", "history")
        self.assertIn("through n2", history)
        self.assertIn("through n1", history)
        self.ask(self.n1, "put", "--bucket", "carts", "-w", "1", "after", "v")

    def test_members_and_settings_have_one_history(self):
        self.ask(self.n2, "cluster", "set-weight", "n3", "200", "--yes", "--wait")
        self.assertEqual(self.version(self.n1), 0, "the files' buckets stay in force")

        def history(node):
            return json.loads(self.ask(node, "history", "--json"))["made"]

        harness.wait_until(lambda: history(self.n1), "the note to arrive")
        self.ask(self.n1, "bucket", "create", "carts", "r=1")
        for node in self.cluster.nodes:
            node.stop()
        for node in self.cluster.nodes:
            node.start()
        for node in self.cluster.nodes:
            node.wait_ready()
            layout, settings = harness.wait_until(
                lambda node=node: (lambda made: made if len(made) == 2 else None)(history(node)), "both")
            self.assertEqual((layout["kind"], layout["version"], settings["kind"]), ("layout", 2, "settings"))
            self.assertIn("through n2", layout["by"])
            self.assertIn("n3", layout["changes"][0])
        self.assertRegex(self.ask(self.n1, "history"), r"layout 2 .*through n2 .*n3")

    def test_keys_are_listed_and_counted_by_bucket(self):
        for key in ("user:1", "user:2", "cart:1"):
            self.ask(self.n1, "put", "--bucket", "shop", key, "12345")
        self.ask(self.n2, "put", "--bucket", "shop", "--blind", "cart:1", "1234567")
        self.ask(self.n3, "put", "--bucket", "other", "k", "v")
        self.ask(self.n3, "put", "--bucket", "shop", "gone", "v")
        self.ask(self.n1, "del", "--bucket", "shop", "gone")

        def keys(*words):
            return sorted(self.ask(self.n2, "keys", *words).splitlines())

        self.assertEqual(keys("--bucket", "shop"), ["cart:1", "user:1", "user:2"])
        self.assertEqual(keys("--bucket", "shop", "--prefix", "user:"), ["user:1", "user:2"])
        self.assertEqual(len(keys("--bucket", "shop", "-n", "2")), 2)
        self.assertIn("other\tk", keys("--all-buckets"))
        listed = [json.loads(line) for line in self.ask(self.n1, "keys", "--bucket", "shop", "--prefix", "cart", "--json").splitlines()]
        self.assertEqual(listed, [{"bucket": "shop", "key": "cart:1", "siblings": 2, "bytes": 12}])

        usage = json.loads(self.ask(self.n3, "bucket", "list", "--usage", "--json"))["buckets"]
        shop, = (bucket for bucket in usage if bucket["name"] == "shop")
        self.assertEqual((shop["keys"], shop["bytes"], shop["keys_with_siblings"]), (3, 22, 1))
        self.assertRegex(self.ask(self.n3, "bucket", "list", "--usage"), r"other +1 ")

    def test_a_change_needs_a_majority_and_nothing_else_does(self):
        self.ask(self.n1, "bucket", "create", "carts", "r=1")
        self.n2.kill()
        self.ask(self.n1, "bucket", "set", "carts", "w=1")
        self.ask(self.n1, "put", "--bucket", "carts", "k", "v")
        self.n3.kill()
        said = self.ask(self.n1, "bucket", "set", "carts", "pw=1", "--timeout", "1s", code=UNKNOWN)
        self.assertIn("majority", said)
        self.assertIn("w=1", self.ask(self.n1, "bucket", "list"))
        self.assertIn("v", self.ask(self.n1, "get", "--bucket", "carts", "k"))

    def test_what_cannot_be_is_refused_with_what_can(self):
        self.ask(self.n1, "put", "--bucket", "carts", "k", "v")
        said = self.ask(self.n1, "bucket", "create", "carts", "consistency=linearizable", code=USAGE)
        self.assertIn("export --bucket carts", said)
        self.assertIn("pass --yes", self.ask(self.n1, "bucket", "create", "carts", "n=2", code=USAGE))
        self.assertIn("did you mean 'conflict'?", self.ask(self.n1, "bucket", "create", "carts", "conflct=lww", code=USAGE))
        self.assertIn("bucket create crats", self.ask(self.n1, "bucket", "set", "crats", "r=1", code=USAGE))
        self.assertIn("KEY=VALUE", self.ask(self.n1, "bucket", "create", "carts", "lww", code=USAGE))
        self.ask(self.n1, "bucket", "create", "carts")
        self.assertIn("bucket set carts", self.ask(self.n1, "bucket", "create", "carts", "r=2", code=REFUSED))
        self.assertIn("cannot be changed", self.ask(self.n1, "bucket", "defaults", "consistency=linearizable", code=USAGE))
        # Of two who have seen the same, the second is told.
        change = '{"changes": [{"name": "bucket/carts", "value": {"r": 1}, "seen": 1}]}'
        for code in (200, 409):
            answer = harness.wait_until(lambda: self.post("settings.change", change), "an answer")
            self.assertEqual(answer, code)
            harness.wait_until(lambda: self.version(self.n1) == 2, "the first to be made")

    def post(self, call, body):
        ended = subprocess.run(
            ("curl", "-s", "-o", "/dev/null", "-w", "%{http_code}", "-H", "Content-Type: application/json", "-d", body,
             "http://%s:%d/admin/v1/%s" % (self.n1.address, harness.HTTP, call)), capture_output=True, check=True, timeout=60)
        return int(ended.stdout)

    def test_a_new_bucket_has_its_number_of_replicas_at_once(self):
        self.ask(self.n1, "bucket", "create", "pairs", "n=2")
        for number in range(20):
            self.ask(self.n2, "put", "--bucket", "pairs", "k%d" % number, "v")
        self.assertIn("N = 2", self.ask(self.n3, "explain", "--bucket", "pairs", "k1"))
        self.ask(self.n1, "repair", "--all", "--wait")

    def test_a_file_that_says_otherwise_is_not_obeyed_but_named(self):
        self.ask(self.n1, "bucket", "set", "old", "conflict=siblings")
        self.two_blind_writes("old", "k")
        self.ask(self.n3, "get", "--bucket", "old", "k", code=SIBLINGS)
        self.assertIn('the configuration of n1, n2 and n3 is not obeyed: bucket.old.conflict = "lww"', self.ask(self.n1, "doctor"))
        self.assertIn('n3  bucket.old.conflict = "lww"', self.ask(self.n1, "settings", "diff"))

    def test_the_background_rate_changes_everywhere_without_a_restart(self):
        name = "background.bytes_per_second"

        def wait_for_rates(*mebibytes):
            harness.wait_until(lambda: [node.admin("cluster.transfers")["bytes_per_second"] for node in self.cluster.nodes]
                               == [each << 20 for each in mebibytes], f"rates of {mebibytes} MiB")

        self.assertIn("128MiB", self.ask(self.n1, "settings", "set", f"{name}=fast", code=USAGE))
        self.assertIn("within 64KiB to 1TiB", self.ask(self.n1, "settings", "set", f"{name}=0", code=USAGE))
        self.assertEqual(json.loads(self.ask(self.n1, "settings", "set", f"{name}=", "--json")), {name: None, "version": 0})
        self.assertEqual(json.loads(self.ask(self.n1, "settings", "set", f"{name}=200MiB", "--json")), {name: 200 << 20, "version": 1})
        wait_for_rates(200, 200, 200)
        self.n3.kill()
        self.n3.environment = {"EDDY_BACKGROUND_BYTES_PER_SECOND": "8MiB"}
        self.n3.restart()
        wait_for_rates(200, 200, 200)
        self.assertIn(f"overridden in this node's configuration: {name} = 8", self.ask(self.n3, "settings", "show"))
        self.ask(self.n3, "settings", "set", f"{name}=")
        wait_for_rates(64, 64, 8)

    def test_a_dropped_bucket_leaves_nothing_and_its_name_is_free(self):
        self.assertIn("--yes", self.ask(self.n1, "bucket", "drop", "carts", code=USAGE))
        lines = b"".join(b'{"bucket":"carts","key":"i%d","value":"v"}\n' % number for number in range(2000))
        self.ask(self.n1, "import", "-", stdin=lines)
        self.n3.kill()
        said = self.ask(self.n1, "bucket", "drop", "carts", "--yes", code=harness.PARTIAL)
        self.assertIn("not all members", said)
        self.assertIn("closed", self.ask(self.n1, "put", "--bucket", "carts", "late", "v", code=USAGE))
        self.n3.restart()
        said = self.ask(self.n1, "bucket", "drop", "carts", "--yes")
        self.assertIn("carts is gone", said)
        self.assertEqual(self.ask(self.n3, "export", "--bucket", "carts"), "")
        self.ask(self.n3, "get", "--bucket", "carts", "-r", "1", "i7", code=NOT_FOUND)
        self.ask(self.n1, "bucket", "create", "carts", "n=2")
        self.ask(self.n1, "put", "--bucket", "carts", "k1", "again")


if __name__ == "__main__":
    unittest.main(verbosity=2)
