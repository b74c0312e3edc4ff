"""Backups of one cluster that meet another: one that has replaced it under its name, or one with other regions."""

import json
import os
import re
import shlex
import tempfile
import unittest

from harness import OK, PARTIAL, REFUSED, USAGE, Cluster, RespError, wait_until


class BackupClustersTest(unittest.TestCase):
    def setUp(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory(prefix="eddy-backup-"))

    def ctl(self, node, *words, code=OK):
        ended = node.ctl(*words)
        self.assertEqual(ended.returncode, code, ended)
        return ended

    def backup(self, node, verb, *words, code=OK):
        return self.ctl(node, "backup", verb, self.folder, *words, code=code)

    def start(self, *regions):
        cluster = self.enterContext(Cluster(len(regions), start=False))
        for node, region in zip(cluster.nodes, regions):
            node.region = region
        cluster.start()
        return cluster

    def test_nightly_backups_of_a_cluster_that_came_back_empty_keep_the_data(self):
        with Cluster(1) as lost:
            self.ctl(lost.nodes[0], "put", "order", "paid")
            self.backup(lost.nodes[0], "create")
            (old,) = json.loads(self.backup(lost.nodes[0], "list", "--json").stdout)["backups"]
            self.assertEqual(old["cluster_id"], lost.nodes[0].admin("cluster.show")["identity"][:8])
        (node,) = self.start("").nodes
        self.assertIn(b"another cluster", self.backup(node, "create").stderr)
        self.backup(node, "create")
        self.assertIn(b"last complete backup", self.backup(node, "prune", "--keep", "1").stderr)
        self.assertEqual(len(json.loads(self.backup(node, "list", "--json").stdout)["backups"]), 2)

        advice = re.search(f": eddyctl (.* --cluster {old['cluster_id']})", self.backup(node, "restore", code=REFUSED).stderr.decode())[1]
        self.ctl(node, *shlex.split(advice))
        self.assertEqual(node.get("order"), "paid")

        forget = ("--keep", "1", "--forget", old["cluster_id"])
        self.assertIn(b"with 1 row in", self.backup(node, "prune", *forget, code=USAGE).stderr)
        self.assertTrue(os.path.exists(old["path"]))
        self.backup(node, "prune", *forget, "--yes")
        self.assertFalse(os.path.exists(old["path"]))

    def test_users_come_back_where_a_placement_cannot(self):
        source = self.start("eu", "us")
        eu = source.nodes[0]
        self.ctl(eu, "bucket", "create", "patients", "regions=eu:1")
        self.ctl(eu, "bucket", "create", "orders", "home=eu", "w_regions=2", "conflict=lww")
        self.ctl(eu, "user", "set", "app", "on", "allkeys", "allcommands", ">sesame")
        wait_until(lambda: all("user/app" in node.admin("settings.show")["values"] for node in source.nodes), "the settings")
        for bucket in ("patients", "orders"):
            self.ctl(eu, "put", "ada", "secret", "--bucket", bucket)
        asked = self.ctl(eu, "bucket", "set", "patients", "regions=", code=USAGE)
        self.assertIn(b"1 key (6 B): they are copied to region us", asked.stderr)
        with eu.resp() as redis:
            redis.ask("FUNCTION", "LOAD", "#!lua name=shop\nredis.register_function('one', function() return 1 end)")
        self.backup(eu, "create")

        for region, code, patient in (("", OK, "secret"), ("us", PARTIAL, None)):
            with self.subTest(region=region):
                (node,) = self.start(region).nodes
                self.assertIn(b"restricts bucket 'patients' to regions=eu", self.backup(node, "restore", code=code).stderr)
                self.assertEqual((node.get("ada", "--bucket", "orders"), node.get("ada", "--bucket", "patients")), ("secret", patient))
                with node.resp() as redis:
                    self.assertRaises(RespError, redis.ask, "AUTH", "app", "wrong")
                    redis.ask("AUTH", "app", "sesame")
                    self.assertEqual(redis.ask("FCALL", "one", 0), 1)
        self.ctl(node, "bucket", "create", "patients", "regions=us:1")
        self.backup(node, "restore")
        self.assertEqual(node.get("ada", "--bucket", "patients"), "secret")


if __name__ == "__main__":
    unittest.main(verbosity=2)
