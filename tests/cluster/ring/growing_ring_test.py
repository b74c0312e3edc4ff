"""A ring of real nodes in three zones grows, loses a zone and a further node, and shrinks, all under checked writes."""

import contextlib
import json
import random
import shutil
import threading
import unittest

import harness
from harness import OK, PEER, RespError, wait_until

ZONES = 3
# Nodes in each zone.
AT_FIRST, GROWN, AT_LAST = (4, 6, 2) if harness.LONG else (2, 3, 1)
KEYS_AT_FIRST = 600
WRITE_PAUSE_SECONDS = 0.02
MOVE_SECONDS = 180
SETTINGS = {"EDDY_PARTITIONS": "128" if harness.LONG else "32", "EDDY_STORAGE_MEMORY_LIMIT": "96MiB"}
# Keeps a new node filling for as long as the test needs.
SLOW_FILL = {"EDDY_BACKGROUND_BYTES_PER_SECOND": "64KiB"}
VALUE_BYTES = 16_000


def zone_of(node):
    return (int(node.name[1:]) - 1) % ZONES + 1


def value_of(key):
    return (key.encode() * VALUE_BYTES)[:VALUE_BYTES if key.startswith("first") else 40]


class Writer(threading.Thread):
    """Writes new keys and deletes earlier ones. It remembers only what was acknowledged."""

    def __init__(self, nodes):
        super().__init__()
        self.nodes = nodes  # those that it may ask
        self.stored = set()
        self.deleted = set()
        self.acknowledged = 0
        self.stops = threading.Event()
        self.random = random.Random(1)

    def run(self):
        number = 0
        while not self.stops.wait(WRITE_PAUSE_SECONDS):
            number += 1
            with contextlib.suppress(OSError, RespError), self.random.choice(self.nodes).resp() as client:
                if number % 4 == 0 and self.stored:
                    self.delete(client, self.random.choice(sorted(self.stored)))
                else:
                    self.put(client, f"key{number}")
                self.acknowledged += 1

    def put(self, client, key):
        client.ask("EDDY.PUT", "default", key, value_of(key))
        self.stored.add(key)

    def delete(self, client, key):
        context, values = client.ask("EDDY.GET", "default", key)[:2]
        # A sloppy quorum may miss a value until its hint is delivered.
        if not values:
            return
        self.stored.remove(key)
        client.ask("EDDY.DEL", "default", key, "CONTEXT", context)
        self.deleted.add(key)

    def await_progress(self):
        goal = self.acknowledged + 20
        wait_until(lambda: self.acknowledged >= goal, "writes to be acknowledged", MOVE_SECONDS)

    def stop(self):
        self.stops.set()
        self.join()


class LargeRingTest(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(harness.Cluster(ZONES * AT_FIRST, start=False, environment=SETTINGS))
        self.cluster.seeds = ",".join(f"{node.name}@{node.address}:{PEER}/z{zone_of(node)}" for node in self.cluster.nodes)
        for node in self.cluster.nodes:
            node.seeds = self.cluster.seeds
        self.cluster.start()
        self.n1 = self.cluster.nodes[0]
        self.writer = Writer(self.nodes_in(1, 2))
        with self.n1.resp() as client:
            for number in range(KEYS_AT_FIRST):
                self.writer.put(client, f"first{number}")
        self.writer.start()
        self.addCleanup(self.writer.stop)

    def nodes_in(self, *zones):
        return [node for node in self.cluster.nodes if zone_of(node) in zones]

    def ctl(self, *words):
        ended = self.n1.ctl(*words, seconds=MOVE_SECONDS)
        self.assertEqual(ended.returncode, OK, ended)

    def shown(self, field):
        return self.n1.admin("cluster.show")[field]

    def verdict(self):
        """No step may lose data or stop the service, so the verdict must never say so."""
        status = json.loads(self.n1.ctl("status", "--json").stdout)
        self.assertNotEqual(status["verdict"], "impaired", status["headline"])
        return status["verdict"]

    def settle(self, members):
        wait_until(lambda: len(self.shown("members")) >= members, "the nodes to be admitted", MOVE_SECONDS)
        self.verdict()
        self.ctl("cluster", "wait")
        self.assertEqual(len(self.shown("members")), members)
        wait_until(lambda: self.verdict() == "safe", "the ring to be safe", MOVE_SECONDS)
        self.writer.await_progress()

    def lose(self, *nodes):
        for node in nodes:
            node.kill()
        for node in nodes:
            shutil.rmtree(node.directory)
        names = {node.name for node in nodes}
        wait_until(lambda: names <= {each["name"] for each in self.shown("members") if each["gossip"] == "dead"},
                   "the loss to be noticed", MOVE_SECONDS)
        self.assertEqual(self.verdict(), "degraded")
        self.writer.await_progress()

    def replace(self, node, settings):
        newest = self.shown("versions")[-1]
        node.environment = settings
        node.start("--replace", node.name)
        wait_until(lambda: self.shown("versions")[-1] > newest, f"the new {node.name} to be admitted", MOVE_SECONDS)
        node.wait_ready()

    def is_being_filled(self, node):
        receivers = json.loads(self.n1.ctl("transfers", "--json").stdout)["receivers"]
        return any(each["to"] == node.name and each["bytes"] > 0 and each["copied"] < each["partitions"] for each in receivers)

    def grow(self):
        for _ in range(ZONES * (GROWN - AT_FIRST)):
            node = self.cluster.add()
            node.flags = ("--host", node.address, "--zone", f"z{zone_of(node)}")
            node.start()
        self.settle(ZONES * GROWN)

    def replace_a_zone(self):
        *others, last = self.nodes_in(3)
        self.lose(*others, last)
        for node in others:
            self.replace(node, {})
        self.replace(last, SLOW_FILL)
        wait_until(lambda: self.is_being_filled(last), "the second loss to meet a transfer", MOVE_SECONDS)
        self.lose(last)
        self.assertGreater(len(self.shown("versions")), 1, "the transfer must not have ended")
        self.replace(last, {})
        self.settle(ZONES * GROWN)

    def shrink(self):
        staying = self.cluster.nodes[:ZONES * AT_LAST]
        self.writer.nodes = staying
        for node in self.cluster.nodes[len(staying):]:
            self.ctl("cluster", "leave", node.name)
        self.ctl("cluster", "commit", "--yes")
        self.settle(len(staying))
        return staying

    def test_nothing_is_lost_or_revived(self):
        self.grow()
        self.replace_a_zone()
        staying = self.shrink()
        self.writer.stop()
        self.assertTrue(self.writer.deleted)
        # All replicas are asked, so that a value which only one of them has revived shows too.
        with staying[-1].resp() as client:
            found = {key: client.ask("EDDY.GET", "default", key, "R", 3)[1] for key in self.writer.stored | self.writer.deleted}
        self.assertEqual([key for key in self.writer.stored if found[key] != [value_of(key)]], [], "lost")
        self.assertEqual([key for key in self.writer.deleted if found[key]], [], "revived")
        self.assertEqual(json.loads(self.n1.ctl("doctor", "--json").stdout)["problems"], 0)


if __name__ == "__main__":
    unittest.main()
