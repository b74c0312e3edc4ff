"""What a held upgrade promises, with the programs of the previous release in EDDY_OLD_BIN."""

import json
import os
import shutil
import subprocess
import unittest
import urllib.request

from deployment import OLD_PROGRAMS, harness, wait_until
from tests.cluster.clients.http_keys_support import ask

OLD_EDDYD, OLD_EDDYCTL = (os.path.join(OLD_PROGRAMS or "", name) for name in ("eddyd", "eddyctl"))
HOLD = {"EDDY_HOLD_UPGRADE": "true"}
LIBRARY = "#!lua name=shop\nredis.register_function('one', function() return 1 end)"
TABLE = {"TableName": "orders", "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}], "BillingMode": "PAY_PER_REQUEST",
         "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
         "StreamSpecification": {"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"}}


def accepts(node, name, value):
    """Whether the node would change the setting."""
    seen = node.admin("settings.show")["values"].get(name, {}).get("version", 0)
    try:
        node.admin("settings.change", changes=[{"name": name, "value": value, "seen": seen}], plan=True)
    except harness.local_cluster.ClusterError:
        return False
    return True


@unittest.skipUnless(OLD_PROGRAMS, "EDDY_OLD_BIN does not name the programs of the previous release")
class PreviousReleaseTest(unittest.TestCase):
    def start_old(self, nodes=1, environment=None):
        cluster = self.enterContext(harness.Cluster(nodes, start=False, environment=environment))
        cluster.eddyd = OLD_EDDYD
        cluster.start()
        return cluster

    def start_held(self):
        cluster = self.start_old()
        [node] = cluster.nodes
        node.stop()
        cluster.eddyd, node.environment = harness.EDDYD, HOLD
        node.restart()
        self.assertEqual(self.state(node), "held")
        return node

    def run_ctl(self, program, node, *words, code=harness.OK):
        ended = subprocess.run([program, *words, "--node", node.address], capture_output=True, timeout=120)
        self.assertEqual(ended.returncode == harness.OK, code == harness.OK, ended)
        return ended

    def ctl(self, node, *words):
        return self.run_ctl(harness.EDDYCTL, node, *words)

    def state(self, node):
        return json.loads(self.ctl(node, "upgrade", "status", "--json").stdout)["state"]

    def test_a_held_cluster_accepts_exactly_the_rules_and_properties_that_it_accepts(self):
        [old], held = self.start_old().nodes, self.start_held()
        with harness.Cluster(1) as current, current.nodes[0].resp() as client:
            [new] = current.nodes
            wait_until(lambda: self.state(new) == "finished", "the newest format")
            categories = [name.decode() for name in client.ask("ACL", "CAT")]
            names = {name.decode() for category in categories for name in client.ask("ACL", "CAT", category)}
            names |= {"@" + name for name in categories} | {"eddy.restore", "eddy.keys", "dynamodb|getitem", "dynamodb|getrecords"}
            with urllib.request.urlopen(f"http://{new.address}:{harness.HTTP}/admin/v1/") as calls:
                names |= {"admin|" + each["call"] for each in json.load(calls)["calls"]}
            changes = [("user/ann", f"on nopass +{name}") for name in sorted(names)] + [("user/ann", "on (+admin|cluster.links)")]
            for each in new.admin("config.show")["settings"]:
                if each["section"] == "bucket_defaults":
                    changes += [(name, {each["key"]: value}) for name in ("bucket_defaults", "bucket/shop")
                                for value in (each["value"], 1, True, "os", "lww", "vote", "volatile-ttl") if value is not None]
            changes = [change for change in changes if accepts(new, *change)]
        refused = [change for change in changes if not accepts(held, *change)]
        self.assertEqual(refused, [change for change in changes if not accepts(old, *change)])
        self.ctl(held, "upgrade", "finish", "--yes")
        self.assertTrue(all(accepts(held, *change) for change in refused))

    def test_it_restores_every_kind_of_setting_that_a_held_cluster_has_taken(self):
        held = self.start_held()
        for words in (("bucket", "defaults", "siblings_max=50"), ("bucket", "create", "redis:3", "log=true", "point_in_time=true"),
                      ("bucket", "set", "~tables", "point_in_time=true"), ("settings", "set", "undo_hours=48"),
                      ("leader", "move", "redis:3", "n1"), ("user", "set", "ann", "on", "nopass", "+admin|backup.record"),
                      ("user", "key", "add", "ann")):
            self.ctl(held, *words)
        held.dynamodb("CreateTable", TABLE)
        with held.resp() as client:
            client.ask("CONFIG", "SET", "notify-keyspace-events", "KEA")
            client.ask("CONFIG", "SET", "lua-time-limit", 9000)
            client.ask("FUNCTION", "LOAD", LIBRARY)
        backups = os.path.join(held.cluster.folder, "backups")
        self.ctl(held, "backup", "create", backups)
        [old] = self.start_old().nodes
        self.run_ctl(OLD_EDDYCTL, old, "backup", "restore", backups)
        taken, restored = (node.admin("settings.show")["values"] for node in (held, old))
        self.assertLessEqual({name for name in taken if not name.startswith(("stream/", "leaders"))}, set(restored))

        held.stop()
        held.cluster.eddyd = OLD_EDDYD
        held.restart()
        self.assertEqual(held.admin("settings.show")["values"], taken)
        self.run_ctl(OLD_EDDYCTL, held, "user", "set", "ann", "off")

    def test_it_restores_the_backup_of_a_held_cluster_without_settings(self):
        held = self.start_held()
        held.put("key", "value")
        for program in (harness.EDDYCTL, OLD_EDDYCTL):
            backups = os.path.join(held.cluster.folder, "backups")
            self.run_ctl(program, held, "backup", "create", backups)
            [old] = self.start_old().nodes
            self.run_ctl(OLD_EDDYCTL, old, "backup", "restore", backups)
            self.assertEqual(old.get("key"), "value")
            shutil.rmtree(backups)

    def test_a_node_that_replaces_its_last_node_places_the_hold(self):
        cluster = self.start_old(3)
        self.assertEqual(self.state(cluster.nodes[0]), "not begun")
        cluster.eddyd = harness.EDDYD
        *upgraded, last = cluster.nodes
        for node in upgraded:
            node.stop()
            node.restart()
        last.kill()
        shutil.rmtree(last.directory)
        last.environment = HOLD
        last.start("--replace", last.name)
        last.wait_ready()
        self.ctl(last, "cluster", "wait")
        wait_until(lambda: all(node.counter("now_upgrade_held") for node in cluster.nodes), "the hold")
        self.assertEqual(self.state(upgraded[0]), "held")

    def test_its_eddyctl_reads_the_ring_while_only_some_partitions_use_a_new_zone(self):
        cluster = self.enterContext(harness.Cluster(4, start=False))
        cluster.seeds = ",".join(f"{node.name}@{node.address}:{harness.PEER}/{zone}" for node, zone in zip(cluster.nodes, "abab"))
        for node in cluster.nodes:
            node.seeds = cluster.seeds
        cluster.start()
        n1 = cluster.nodes[0]
        cluster.nodes[3].kill()
        n5 = cluster.add()
        n5.flags = ("--host", n5.address, "--zone", "c")
        n5.start()
        wait_until(lambda: (json.loads(n1.ctl("transfers", "--json").stdout)["moves"] or {}).get("switched"), "a switch")
        self.run_ctl(OLD_EDDYCTL, n1, "ring", "key")
        status = subprocess.run([OLD_EDDYCTL, "status", "--node", n1.address], capture_output=True, timeout=120)
        self.assertIn(b"n5", status.stdout, status)

    def test_it_reads_what_a_held_cluster_has_stored_about_a_lost_zone_and_a_backup(self):
        cluster = self.enterContext(harness.Cluster(3, start=False))
        survivor, *lost = cluster.nodes
        for node in cluster.nodes:
            node.seeds = cluster.seeds.replace("/z3", "/z2")
        cluster.eddyd = OLD_EDDYD
        cluster.start()
        survivor.put("key", "value", "-w", "3")
        for node in lost:
            node.kill()
        survivor.stop()
        config = os.path.join(cluster.folder, "eddy.toml")
        with open(config, "w", encoding="utf-8") as file:
            file.write("hold_upgrade = true\n[bucket.shop]\nsiblings_max = 50\n")

        def upgrade():
            cluster.eddyd = harness.EDDYD
            survivor.start("--config", config)
            wait_until(lambda: b"held" in survivor.ctl("upgrade", "status").stdout, "the survivor to answer")

        def roll_back():
            self.assertEqual(self.state(survivor), "held")
            stored = survivor.admin("settings.show")["values"], survivor.admin("cluster.history")
            survivor.stop()
            cluster.eddyd = OLD_EDDYD
            survivor.restart()
            self.assertEqual((survivor.admin("settings.show")["values"], survivor.admin("cluster.history")), stored)

        upgrade()
        self.ctl(survivor, "cluster", "force-layout", "--lost", "n2,n3", "--yes", "--wait")
        self.assertEqual(survivor.admin("settings.show")["values"]["bucket/shop"]["value"], {"siblings_max": 50})
        roll_back()

        survivor.stop()
        upgrade()
        survivor.wait_ready()
        backups = os.path.join(cluster.folder, "backups")
        self.ctl(survivor, "backup", "create", backups)
        roll_back()
        self.assertEqual(survivor.admin("backup.last")["made"]["destination"], backups)
        self.run_ctl(OLD_EDDYCTL, survivor, "bucket", "set", "shop", "siblings_max=60")
        [old] = self.start_old().nodes
        self.run_ctl(OLD_EDDYCTL, old, "backup", "restore", backups)
        self.assertEqual((survivor.get("key"), old.get("key")), ("value", "value"))

    def test_its_replicas_serve_our_deletes_outlines_admin_calls_and_tombstone_removal(self):
        cluster = self.start_old(3, {"EDDY_BACKGROUND_REAP_MINUTES": "1"})
        writer, old, new = cluster.nodes
        keys = [f"default/k{number}" for number in range(40)]
        new.stop()
        for key in keys:
            for value in ("one", "another"):
                self.assertEqual(ask(writer, "PUT", key, value).status, 204)
        writer.kill()  # with the hints
        cluster.eddyd, new.environment = harness.EDDYD, {"EDDY_BACKGROUND_ANTI_ENTROPY_SECONDS": "0"}
        new.restart()
        self.assertEqual({ask(new, "DELETE", key).status for key in keys}, {204})
        self.assertEqual({ask(node, "GET", key).status for key in keys for node in (old, new)}, {404})

        cluster.eddyd = OLD_EDDYD
        writer.restart()
        self.ctl(new, "hints", "wait")
        self.assertEqual({ask(writer, "GET", key + "?r=3").status for key in keys}, {404})
        self.assertEqual([each.get("error") for each in new.admin("cluster.links")["nodes"]], [None] * 3)
        self.assertEqual(ask(new, "PUT", "default/large?w=3", "x" * 9000).status, 204)
        for node in cluster.nodes:
            self.assertEqual(ask(node, "HEAD", "default/large").headers["Content-Length"], "9000")
        wait_until(lambda: all(node.counter("tombstones_reaped") for node in cluster.nodes), "a round of each node", 300, every=5)
        self.assertEqual({ask(writer, "GET", key + "?r=3").status for key in keys}, {404})


if __name__ == "__main__":
    unittest.main(verbosity=2)
