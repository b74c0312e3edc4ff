"""A command on one bucket harms no Redis database, and asking for more safety takes no log away."""

import unittest

from cli_case import OK, USAGE, CliTest, Cluster
from harness import STANDALONE

LOGS = {"EDDY_BOOTSTRAP_DATABASES": "linearizable"}


class DatabasesTest(CliTest):
    def start(self, environment, *flags):
        cluster = Cluster(1, flags=("--standalone-port", str(STANDALONE), *flags), environment=environment)
        (self.node,) = self.enterContext(cluster).nodes
        self.redis = self.enterContext(self.node.resp(STANDALONE))

    def in_effect(self, bucket):
        settings = self.node.admin("config.show")["settings"]
        return {each["key"]: each["value"] for each in settings if each["section"] == f"bucket.{bucket}"}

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
                self.assertEqual(self.paste(ended.stderr), OK)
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

    def test_more_safety_in_the_file_of_a_new_cluster_keeps_the_log(self):
        self.start(LOGS, "--config", self.folder_file("eddy.toml", b'[bucket."redis:0"]\ndurability = "sync"\n'))
        self.assertGreater(self.redis.ask("EDDY.LOCK", "lock", 100), 0)


if __name__ == "__main__":
    unittest.main(verbosity=2)
