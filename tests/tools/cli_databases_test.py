"""A command on one bucket harms no Redis database, and asking for more safety takes no log away."""

import unittest

from cli_case import OK, USAGE, CliTest, Cluster
from harness import STANDALONE
from local_cluster import USERS_DEFAULTS

LOGS = {"EDDY_BOOTSTRAP_DATABASES": "linearizable"}


class DatabasesTest(CliTest):
    def start(self, environment, *flags):
        cluster = Cluster(1, flags=("--standalone-port", str(STANDALONE), *flags), environment=environment)
        (self.node,) = self.enterContext(cluster).nodes
        self.redis = self.enterContext(self.node.resp(STANDALONE))

    def in_effect(self, bucket):
        settings = self.node.admin("config.show")["settings"]
        return {each["key"]: each["value"] for each in settings if each["section"] == f"bucket.{bucket}"}

    def send(self, bucket, value, unused=(), by="ann@desk"):
        """Changes a bucket with the request of eddyctl 0.3, and returns the properties that the node has stored."""
        def stored():
            return self.node.admin("settings.show")["values"].get(f"bucket/{bucket}", {})

        change = {"name": f"bucket/{bucket}", "value": value, "seen": stored().get("version", 0)}
        self.node.admin("settings.change", changes=[change], by=by, unused=list(unused), wait=True)
        return stored().get("value")

    def test_redis_keeps_its_consistency_while_a_database_that_inherits_it_has_keys(self):
        self.start({})
        self.ctl("put", "user", "ada", "--bucket", "redis:3")
        self.assertIn(b"a database that inherits", self.run_ctl("bucket", "set", "redis", "consistency=linearizable").stderr)
        self.assertNotIn(b"linearizable", self.ctl("bucket", "list", "--placement"))

    def test_the_list_explains_inheritance_once_it_shows_a_database(self):
        self.start({})
        self.assertNotIn(b"inherit", self.run_ctl("bucket", "list").stderr)
        self.ctl("put", "user", "ada", "--bucket", "redis:3")
        self.assertIn(b"inherit properties from the bucket redis", self.run_ctl("bucket", "list").stderr)

    def test_closing_and_dropping_redis_leave_the_databases_as_they_are(self):
        for environment in ({}, LOGS):
            with self.subTest(environment):
                self.start(environment)
                self.ctl("bucket", "set", "redis", "consistency=linearizable")
                self.redis.ask("RPUSH", "jobs", 1)
                self.ctl("put", "user", "ada", "--bucket", "redis")
                self.ctl("bucket", "set", "redis", "closed=true")
                self.ctl("put", "user", "bob", "--bucket", "redis", code=USAGE)
                self.assertEqual(self.redis.ask("RPUSH", "jobs", 2), 2)
                self.assertEqual(self.ctl_json("bucket", "drop", "redis", "--yes")["keys_deleted"], 1)
                self.assertEqual(self.redis.ask("RPUSH", "jobs", 3), 3)
                self.assertGreater(self.redis.ask("EDDY.LOCK", "lock", 100), 0)
                self.ctl("put", "user", "bob", "--bucket", "redis")

    def test_a_database_in_use_inherits_no_limit_or_expiry_until_it_is_named(self):
        for environment in ({}, LOGS):
            with self.subTest(environment):
                self.start(environment)
                self.redis.ask("RPUSH", "jobs", "x" * 50_000)
                ended = self.run_ctl("bucket", "set", "redis", "bytes_max=20KiB", "ttl_ms=60000", "--yes")
                self.assertEqual(ended.returncode, OK, ended)
                self.redis.ask("SET", "key", "value")
                self.assertEqual((self.redis.ask("CONFIG", "GET", "maxmemory")[1], self.redis.ask("TTL", "key")), (b"0", -1))
                (command,) = self.proposed(ended.stderr)
                self.assertEqual(self.type(command + " --yes"), OK)
                for database in (0, 1):
                    self.redis.ask("SELECT", database)
                    self.assertEqual(self.redis.ask("CONFIG", "GET", "maxmemory")[1], b"20480")

    def test_more_safety_keeps_the_log(self):
        self.start(LOGS)
        self.redis.ask("SET", "key", "value")
        for database, words in enumerate(("durability=sync", "sloppy=false", "w=3", "w=3 r=1", "pw=2", "consistency=linearizable")):
            with self.subTest(words):
                self.ctl("bucket", "set", f"redis:{database}", *words.split())
                self.assertTrue(self.in_effect(f"redis:{database}")["log"])
        self.ctl("bucket", "set", "redis:9", "w_regions=2", code=USAGE)
        self.assertIn(b"becomes eventually consistent", self.run_ctl("bucket", "set", "redis:9", "w=1").stderr)

    def test_the_defaults_of_buckets_do_not_reach_the_databases(self):
        self.start(LOGS)
        before = self.in_effect("redis:1")
        self.assertTrue(before["log"])
        self.ctl("bucket", "defaults", "w=3", "pw=2", "durability=sync", "sloppy=false")
        self.assertEqual(self.in_effect("redis:1"), before)

    def test_more_safety_in_the_file_of_a_new_cluster_keeps_the_log(self):
        self.start(LOGS, "--config", self.folder_file("eddy.toml", b'[bucket."redis:0"]\ndurability = "sync"\n'))
        self.assertGreater(self.redis.ask("EDDY.LOCK", "lock", 100), 0)

    def test_a_file_that_rules_out_a_log_starts_with_a_warning(self):
        path = self.folder_file("regions.toml", b'[bucket."redis:1"]\nw_regions = 2\n')
        self.start(USERS_DEFAULTS, "--config", path)
        self.assertIn("no replicated log for redis:1,", self.node.log())
        checked = self.run_ctl("config", "check", path, node=False)
        self.assertEqual(checked.returncode, OK, checked)
        self.assertIn(b"no replicated log for redis:1,", checked.stderr)

    def test_the_node_keeps_the_log_for_any_caller(self):
        self.start(LOGS)
        for number, value in enumerate(({"durability": "sync"}, {"sloppy": False}, {"w": 3}, {"pw": "2"})):
            self.assertEqual(self.send(f"redis:{number}", value, [f"redis:{number}"]), {**value, "log": True})
        for number, value in enumerate(({"w": 1}, {"consistency": "linearizable"}, {"w": 3, "log": False}), start=4):
            self.assertEqual(self.send(f"redis:{number}", value, [f"redis:{number}"]), value)
        with self.assertRaisesRegex(AssertionError, "would lose its replicated log"):
            self.send("redis:9", {"w_regions": 2}, ["redis:9"])

    def test_restored_and_stored_settings_keep_their_meaning(self):
        self.start(LOGS)
        for database, by in (("redis:1", "restore, ann@desk"), ("redis:2", "restore 0123abcd, ann@desk")):
            self.assertEqual(self.send(database, {"w": 3}, [database], by), {"w": 3})
            self.assertEqual(self.send(database, {"w": 3, "r": 3}, [database]), {"w": 3, "r": 3})

    def test_the_node_reopens_a_dropped_redis_for_any_caller(self):
        self.start(LOGS)
        self.send("redis", {"log_databases": True, "closed": True})
        self.assertEqual(self.send("redis", None, ["redis"]), {"log_databases": True})
        self.ctl("put", "user", "ada", "--bucket", "redis")

    def test_the_node_protects_only_the_databases_in_use_for_any_caller(self):
        self.start({})
        self.send("redis", {"r": 1})
        self.assertIsNone(self.send("redis", None, ["redis"]))
        self.redis.ask("RPUSH", "jobs", 1)
        self.redis.ask("LPOP", "jobs")
        self.send("redis", {"ttl_ms": 60000})
        values = self.node.admin("settings.show")["values"]
        self.assertEqual(values["bucket/redis:0"]["value"], {"ttl_ms": 0})
        self.assertNotIn("bucket/redis:1", values)


if __name__ == "__main__":
    unittest.main(verbosity=2)
