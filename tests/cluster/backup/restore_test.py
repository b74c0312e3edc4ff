"""What a restore gives back besides plain keys: collections, bucket properties, users, functions and transactions; into an empty
cluster and into one in use; from backups of this and of released versions, and from copied directories."""

import base64
import concurrent.futures
import json
import os
import shutil
import tarfile
import tempfile
import threading
import unittest
import urllib.request

import harness
import restore_data as data
from harness import OK, PARTIAL, REFUSED, Cluster, RespError
from restore_data import LARGE, as_admin, done

GOLDEN = os.path.join(os.path.dirname(os.path.abspath(__file__)), "golden")
MEMBERS = ["member %d" % i for i in range(LARGE)]


def wait_for_settings(cluster):
    """Until all nodes have the same version."""
    harness.wait_until(lambda: len({json.loads(done(node.ctl("settings", "show", "--json")))["version"] for node in cluster.nodes}) == 1,
                       "all nodes to have the new settings")


class RestoreCase(unittest.TestCase):
    def setUp(self):
        self.folder = tempfile.mkdtemp(prefix="eddy-restore-")
        self.addCleanup(shutil.rmtree, self.folder)

    def restore(self, node, *flags, source=None, code=OK):
        """The summary, with what was said beside it under "said"."""
        ended = node.ctl("backup", "restore", source or self.folder, "--json", *flags)
        self.assertEqual(ended.returncode, code, ended)
        return {**json.loads(ended.stdout), "said": ended.stderr.decode()}

    def buckets(self, ended):
        return {bucket["name"]: bucket["properties"] for bucket in json.loads(done(ended))["buckets"]}

    def assert_strings(self, redis):
        self.assertEqual(sorted(redis.ask("EDDY.GET", "shop", "cart")[1]), [b"apples", b"pears"])
        self.assertEqual(redis.ask("EDDY.GET", "sessions", "ann")[1], [b"pears"])
        self.assertEqual([redis.ask("GET", key) for key in ("text", "deleted")], [b"two apples", None])
        self.assertGreater(redis.ask("TTL", "until 2100"), 0)

    def assert_all(self, node):
        with node.resp() as redis:
            with self.assertRaisesRegex(RespError, "NOAUTH"):
                redis.ask("GET", "text")
            redis.ask("AUTH", *data.ADMIN)
            self.assert_strings(redis)
            self.assertEqual(data.read_collections(redis, ":small"), data.expected_collections(3))
            self.assertEqual(data.read_collections(redis, ":large"), data.expected_collections(LARGE))
            self.assertEqual(redis.ask("FCALL", "one", 1, "text"), 1)
            self.assertEqual(sorted(redis.ask("CONFIG", "GET", "notify-keyspace-events")[1]), sorted(b"Ex"))
            redis.ask("SELECT", 5)
            self.assertEqual(data.read_collections(redis, ":exact"), data.expected_collections(3))
        self.assertEqual(self.buckets(as_admin(node, "bucket", "list", "--json")),
                         {"archive": {"closed": True}, "bank": {"consistency": "linearizable"},
                          "redis:5": {"consistency": "linearizable"}, "sessions": {"conflict": "lww", "r": 1}})
        self.assertEqual(done(as_admin(node, "get", "old", "--bucket", "archive")), "kept")
        done(as_admin(node, "txn", "--bucket", "bank", "--if", "ann=96", "--if", "bob=4", "--put", "ann=0"))


class WholeClusterTest(RestoreCase):
    KEYS = 22

    @classmethod
    def setUpClass(cls):
        top = tempfile.mkdtemp(prefix="eddy-restore-")
        cls.addClassCleanup(shutil.rmtree, top)
        cls.backups, cls.copies = os.path.join(top, "backups"), os.path.join(top, "copies")
        with data.configured_cluster(3) as cluster:
            cluster.start()
            data.fill_all(cluster.nodes[0])
            done(as_admin(cluster.nodes[0], "backup", "create", cls.backups))
            for node in cluster.nodes:
                node.kill()
                shutil.copytree(node.directory, os.path.join(cls.copies, node.name))

    def test_an_empty_cluster_becomes_the_one_that_was_backed_up(self):
        for source, nodes in ((self.backups, 2), (self.copies, 1)):
            with self.subTest(source=source), Cluster(nodes) as cluster:
                planned = self.restore(cluster.nodes[0], "--plan", source=source)
                self.assertIn("user 'admin'", planned["settings_restored"])
                self.assertEqual(self.buckets(cluster.nodes[0].ctl("bucket", "list", "--json")), {})
                restored = self.restore(cluster.nodes[0], source=source)
                self.assertEqual((restored["back"], restored["failed"], restored["settings_differ"]), (self.KEYS, 0, []))
                self.assert_all(cluster.nodes[-1])

    def test_an_interrupted_restore_is_finished_by_the_same_command(self):
        with Cluster(1) as cluster:
            node = cluster.nodes[0]
            slow = cluster.launch([harness.EDDYCTL, "backup", "restore", self.backups, "--node", node.address, "--rate", "20"],
                                  os.path.join(self.folder, "log"))
            harness.wait_until(lambda: node.counter("restores"), "the first keys")
            slow.kill()
            slow.wait()
            self.restore(node, source=self.backups)
            self.assert_all(node)

    def test_a_cluster_in_use_keeps_its_settings_and_gets_those_that_it_lacks(self):
        with Cluster(1) as cluster:
            node = cluster.nodes[0]
            done(node.ctl("put", "ann", "here", "--bucket", "bank"))
            done(node.ctl("user", "set", "admin", "on", "allkeys", "allcommands", ">another"))
            refused = self.restore(node, source=self.backups, code=REFUSED)
            self.assertIn("bucket 'bank' is linearizable in the backup", refused["error"]["text"])
            self.assertIsNone(node.get("text", "--bucket", "redis"))

            done(node.ctl("bucket", "drop", "--yes", "--", "bank"))
            done(node.ctl("put", "bob", "here", "--bucket", "sessions"))
            restored = self.restore(node, source=self.backups)
            self.assertEqual(restored["back"], self.KEYS)
            self.assertEqual(restored["settings_differ"], ["user 'admin' differs from the backup's"])
            with node.resp() as redis:
                self.assertRaisesRegex(RespError, "NOAUTH", redis.ask, "GET", "text")
                self.assertRaisesRegex(RespError, "WRONGPASS", redis.ask, "AUTH", *data.ADMIN)
                redis.ask("AUTH", "admin", "another")
                self.assertEqual(redis.ask("FCALL", "one", 1, "text"), 1)
                self.assertEqual([redis.ask("EDDY.GET", *key)[1] for key in (("bank", "ann"), ("sessions", "bob"))], [[b"96"], [b"here"]])

    def test_too_few_copies_are_not_complete(self):
        with Cluster(1) as cluster:
            restored = self.restore(cluster.nodes[0], "--bucket", "bank", source=os.path.join(self.copies, "n1"), code=PARTIAL)
            self.assertCountEqual(restored["missing_nodes"], ["n2", "n3"])
            self.assertEqual(self.buckets(cluster.nodes[0].ctl("bucket", "list", "--json")), {"bank": {"consistency": "linearizable"}})


class ReleasedVersionsTest(RestoreCase):
    def restore_golden(self, commit, node):
        with tarfile.open(os.path.join(GOLDEN, commit + ".tar.xz")) as archive:
            archive.extractall(self.folder)
        self.assertEqual(self.restore(node)["settings_differ"], [])

    def test_dad90c4(self):
        # Its buckets were in the configuration, which its backups do not have.
        with data.configured_cluster(1) as cluster:
            cluster.start()
            node = cluster.nodes[0]
            self.restore_golden("dad90c4", node)
            with node.resp() as redis:
                self.assert_strings(redis)

    def test_8c54374(self):
        with Cluster(1) as cluster:
            self.restore_golden("8c54374", cluster.nodes[0])
            self.assert_all(cluster.nodes[0])

    def test_9238792a(self):
        with Cluster(1) as cluster:
            self.restore_golden("9238792a", cluster.nodes[0])
            self.assert_all(cluster.nodes[0])

    def test_checkpoints_that_were_masked_for_an_older_eddyctl(self):
        """A node of 0.6 gave them to an eddyctl that named format 15 or 19 in backup.begin."""
        for name in ("masked", "masked-2"):
            with self.subTest(name), Cluster(1) as cluster:
                with tarfile.open(os.path.join(GOLDEN, name + ".tar.xz")) as archive:
                    archive.extractall(os.path.join(self.folder, name))
                [node] = cluster.nodes
                self.restore(node, source=os.path.join(self.folder, name, "n1"))
                self.assertEqual(self.buckets(node.ctl("bucket", "list", "--json")), {"pages": {"metadata": True}})
                self.assertEqual(json.loads(done(node.ctl("get", "--bucket", "pages", "key", "--json")))["metadata"], {"owner": "ann"})


class SettingsTest(RestoreCase):
    def test_configured_defaults_many_users_and_the_largest_library(self):
        library = data.LIBRARY + "\n--" + "\"" * 250_000
        with Cluster(1, start=False) as source:
            node = source.nodes[0]
            node.environment = {"EDDY_BUCKET_DEFAULTS_CONSISTENCY": "linearizable", "EDDY_BUCKET_DEFAULTS_N": "2"}
            source.start()
            done(node.ctl("put", "k", "v"))
            node.stop()
            copy = os.path.join(self.folder, "copy")
            shutil.copytree(node.directory, copy)
            node.restart()
            with node.resp() as redis:
                for i in range(10):
                    redis.ask("ACL", "SETUSER", "user%d" % i, "on", "nopass", "+get", *("~%d:%s" % (k, "x" * 200) for k in range(60)))
                redis.ask("FUNCTION", "LOAD", library)
                users = redis.ask("ACL", "LIST")
            backups = os.path.join(self.folder, "backups")
            done(node.ctl("backup", "create", backups))
        with Cluster(2) as target:
            self.assertEqual(self.restore(target.nodes[0], source=backups)["settings_differ"], [])
            done(target.nodes[1].ctl("txn", "--if", "k=v", "--put", "k=w"))
            with target.nodes[1].resp() as redis:
                self.assertEqual((redis.ask("ACL", "LIST"), redis.ask("FCALL", "one", 1, "k")), (users, 1))
        # The copy was made before any settings were stored, so only its records say what the bucket was.
        with Cluster(1) as target:
            self.restore(target.nodes[0], source=copy)
            done(target.nodes[0].ctl("txn", "--if", "k=v", "--put", "k=w"))


class TransactionsTest(RestoreCase):
    ACCOUNTS = ["account:%d" % i for i in range(16)]

    def transfer(self, node, offset, stopping, made):
        with node.resp() as redis:
            while not stopping.is_set():
                first = len(made) + offset
                redis.ask("MULTI")
                redis.ask("DECR", self.ACCOUNTS[first % len(self.ACCOUNTS)])
                redis.ask("INCR", self.ACCOUNTS[(first * 7 + 3) % len(self.ACCOUNTS)])
                made.append(redis.ask("EXEC"))

    def test_transfers_during_backups_are_restored_whole(self):
        with Cluster(4) as source:
            # With one replica, each key is in one checkpoint only, and no later one makes up for it.
            done(source.nodes[0].ctl("bucket", "create", "redis", "consistency=linearizable", "n=1"))
            wait_for_settings(source)
            stopping, made = threading.Event(), []
            with concurrent.futures.ThreadPoolExecutor() as pool:
                clients = [pool.submit(self.transfer, node, 4 * i, stopping, made) for i, node in enumerate(source.nodes)]
                try:
                    harness.wait_until(lambda: len(made) > 20, "some transfers")
                    created = [source.nodes[0].ctl("backup", "create", self.folder, "--json") for _ in range(3)]
                finally:
                    stopping.set()
            for client in clients:
                client.result()
        for ended in created:
            self.assertEqual(ended.stderr, b"")
            with Cluster(1) as target, target.nodes[0].resp() as redis:
                self.restore(target.nodes[0], "--backup", json.loads(done(ended))["id"])
                self.assertEqual(sum(int(redis.ask("GET", account) or 0) for account in self.ACCOUNTS), 0)


class UndeleteTest(RestoreCase):
    def test_large_collections_come_back_once_and_newer_ones_stay(self):
        keys = data.collection_keys(":large")
        with Cluster(3) as cluster, cluster.nodes[1].resp() as redis:
            node = cluster.nodes[0]

            def counts(*flags):
                restored = self.restore(node, *flags)
                return {name: restored[name] for name in ("back", "there", "newer", "deleted_since", "failed") if restored[name]}

            data.fill_collections(redis, LARGE, ":large")
            redis.ask("SADD", "grows", "first")
            redis.ask("SET", "deleted", "gone")
            redis.ask("DEL", "deleted")
            done(node.ctl("backup", "create", self.folder))
            for closed in ("true", "false"):
                done(node.ctl("bucket", "set", "redis", "closed=" + closed))
                wait_for_settings(cluster)
                self.assertEqual(counts(), {"there": 6})
            for _ in range(2):
                redis.ask("SADD", "grows", *MEMBERS)
                redis.ask("SADD", "set:large", *("later %d" % i for i in range(50)))
                redis.ask("PEXPIRE", "set:large", 1)
                harness.wait_until(lambda: not redis.ask("EXISTS", "set:large"), "the set to expire")
                for key in ("grows", *keys):
                    if key != "set:large":
                        redis.ask("DEL", key)
                self.assertEqual(counts(), {"deleted_since": 6})
                self.assertEqual(redis.ask("DBSIZE"), 0)
                self.assertEqual(counts("--over-deletes"), {"back": 6})
                self.assertEqual(data.read_collections(redis, ":large"), data.expected_collections(LARGE))
                self.assertEqual(redis.ask("SMEMBERS", "grows"), [b"first"])

            self.assertEqual(redis.ask("RPOP", "list:large"), b"%d" % (LARGE - 1))
            redis.ask("DEL", "zset:large")
            redis.ask("RPUSH", "zset:large", "another type")
            redis.ask("SET", "hash:large", "text")
            self.assertNotIn("back", counts("--over-deletes"))
            self.assertEqual([redis.ask("LLEN", "list:large"), redis.ask("LLEN", "zset:large"), redis.ask("GET", "hash:large")],
                             [LARGE - 1, 1, b"text"])


class CopyTest(RestoreCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(3))
        cls.node = cls.cluster.nodes[0]

    def test_siblings_are_copied_and_a_write_with_their_context_replaces_them(self):
        data.fill_strings(self.node)
        done(self.node.ctl("backup", "create", self.folder))
        for bucket in ("shop", "redis"):
            self.restore(self.node, "--bucket", bucket, "--as", bucket + "-before")
        self.assertEqual(self.node.get("text", "--bucket", "redis-before"), "two apples")
        with self.node.resp() as redis:
            context, values = redis.ask("EDDY.GET", "shop-before", "cart")[:2]
            self.assertCountEqual(values, [b"apples", b"pears"])
            done(self.node.ctl("put", "cart", "both", "--bucket", "shop-before", "--context=" + context.decode()))
            self.assertEqual(redis.ask("EDDY.GET", "shop-before", "cart")[1], [b"both"])
            self.assertCountEqual(redis.ask("EDDY.GET", "shop", "cart")[1], values)

    def test_a_database_of_each_kind_is_copied_and_keys_of_the_target_are_protected(self):
        kinds = {1: ("log=true",), 2: ("log=false", "consistency=linearizable"), 3: ("log=false",)}
        redis = self.enterContext(self.node.resp())
        for number, properties in kinds.items():
            done(self.node.ctl("bucket", "set", f"redis:{number}", *properties))
            wait_for_settings(self.cluster)
            redis.ask("SELECT", number)
            data.fill_collections(redis, LARGE, "")
        done(self.node.ctl("backup", "create", self.folder))
        for number, properties in kinds.items():
            with self.subTest(properties):
                flags = ("--bucket", f"redis:{number}", "--as", f"redis:{number + 10}")
                redis.ask("SELECT", number)
                redis.ask("FLUSHDB")
                self.assertEqual(self.restore(self.node, *flags)["back"], 5)
                self.assertEqual(redis.ask("KEYS", "*"), [])
                redis.ask("SELECT", number + 10)
                self.assertEqual(data.read_collections(redis, ""), data.expected_collections(LARGE))
                redis.ask("RPUSH", "list", -1)
                self.assertIn("--overwrite", self.restore(self.node, *flags, code=REFUSED)["error"]["text"])
                self.assertEqual(self.restore(self.node, *flags, "--overwrite", "--yes")["back"], 1)
                self.assertEqual(data.read_collections(redis, ""), data.expected_collections(LARGE))

    def test_a_delete_in_the_original_does_not_reach_the_target(self):
        for bucket in ("target", "original"):
            done(self.node.ctl("put", "key", bucket, "--bucket", bucket))
        done(self.node.ctl("del", "key", "--bucket", "original"))
        done(self.node.ctl("backup", "create", self.folder))
        self.restore(self.node, "--bucket", "original", "--as", "target", "--overwrite", "--yes")
        self.assertEqual(self.node.get("key", "--bucket", "target"), "target")


class FullDiskTest(RestoreCase):
    def test_an_overwrite_deletes_nothing_that_it_cannot_write(self):
        node = self.enterContext(Cluster(1, ("--enable-fault-injection",))).nodes[0]
        done(node.ctl("bucket", "set", "redis:1", "consistency=linearizable", "log=true"))
        done(node.ctl("bucket", "set", "redis:2", "consistency=linearizable", "log=false"))
        clients = [self.enterContext(node.resp()) for _ in range(3)]
        for database, redis in enumerate(clients):
            redis.ask("SELECT", database)
            redis.ask("RPUSH", "list", *MEMBERS)
        done(node.ctl("backup", "create", self.folder))

        def ask_all(*command):
            return [redis.ask(*command) for redis in clients]

        ask_all("RPUSH", "list", "newer")
        self.assertEqual(self.restore(node, "--overwrite", "--yes")["back"], 3)
        self.assertEqual((ask_all("KEYS", "*"), ask_all("DBSIZE")), ([[b"list"]] * 3, [1] * 3))

        ask_all("RPUSH", "list", "newer")
        done(node.ctl("faults", "set", "[]", "--disk-full"))
        harness.wait_until(lambda: "refuses writes other than deletes" in node.log(), "the full disk")
        said = self.restore(node, "--overwrite", "--yes", code=PARTIAL)["said"]
        self.assertEqual(said.count("the key is unchanged, because a test write"), 3, said)
        self.assertEqual(ask_all("LLEN", "list"), [LARGE + 1] * 3)


class DroppedBucketTest(RestoreCase):
    def test_deleting_an_expired_collection_empties_its_chunks(self):
        with Cluster(1) as cluster, cluster.nodes[0].resp() as redis:
            redis.ask("SADD", "set", *MEMBERS)
            redis.ask("PEXPIRE", "set", 1)
            harness.wait_until(lambda: not redis.ask("EXISTS", "set"), "the set to expire")
            self.assertEqual(redis.ask("DEL", "set"), 0)
            page = {"keys": [], "cursor": base64.b64encode(b"h").decode()}
            while "cursor" in page:
                request = urllib.request.Request("http://%s:%d/admin/v1/buckets.stored" % (cluster.nodes[0].address, harness.HTTP),
                                                 json.dumps({"cursor": page["cursor"]}).encode(), {"Content-Type": "application/json"})
                with urllib.request.urlopen(request, timeout=30) as answer:
                    page = json.load(answer)
                self.assertEqual(len(page["keys"]), 0)

    def test_its_name_is_free_at_once_for_another_consistency(self):
        with Cluster(3) as cluster:
            n1, _, n3 = cluster.nodes
            keys = ["text", "expired", *data.collection_keys(":large")]

            def assert_empty_and_usable(value):
                for node in cluster.nodes:
                    with node.resp() as redis:
                        redis.ask("SELECT", 5)
                        self.assertEqual([redis.ask("TYPE", key) for key in keys], [b"none"] * len(keys))
                        self.assertEqual((redis.ask("KEYS", "*"), redis.ask("DBSIZE")), ([], 0))
                with n3.resp() as redis:
                    redis.ask("SELECT", 5)
                    self.assertEqual(redis.ask("SET", "text", value, "NX"), b"OK")
                    data.fill_collections(redis, LARGE, ":large")
                    self.assertEqual(data.read_collections(redis, ":large"), data.expected_collections(LARGE))
                    redis.ask("SADD", "expired", *MEMBERS)
                    redis.ask("PEXPIRE", "expired", 1)
                    harness.wait_until(lambda: not redis.ask("EXISTS", "expired"), "the set to expire")

            assert_empty_and_usable("eventual")
            for consistency in ("linearizable", "eventual", "linearizable"):
                done(n1.ctl("bucket", "drop", "redis:5", "--yes"))
                done(n1.ctl("bucket", "create", "redis:5", "consistency=" + consistency))
                wait_for_settings(cluster)
                assert_empty_and_usable(consistency)
            done(n1.ctl("repair", "--all", "--wait"))

    def test_a_replica_that_missed_the_delete_does_not_bring_the_value_back(self):
        with Cluster(3) as cluster:
            n1, n2, n3 = cluster.nodes
            keys = ["k%d" % i for i in range(12)]
            for key in keys:
                done(n1.ctl("put", key, "old", "--bucket", "locks", "-w", "3"))
            n3.kill()
            for key in keys:
                done(n1.ctl("del", key, "--bucket", "locks"))
            refused = n1.ctl("bucket", "create", "locks", "consistency=linearizable")
            self.assertIn(b"while a member is down", refused.stderr)
            n3.restart()
            done(n2.ctl("bucket", "create", "locks", "consistency=linearizable"))
            wait_for_settings(cluster)
            with n3.resp() as redis:
                self.assertEqual([redis.ask("EDDY.GET", "locks", key)[1] for key in keys], [[]] * len(keys))
            steps = [word for key in keys for word in ("--if-version", key + "=none", "--put", key + "=new")]
            done(n3.ctl("txn", "--bucket", "locks", *steps))


if __name__ == "__main__":
    unittest.main()
