"""How running nodes keep and give up the history of buckets with point_in_time."""

import os
import pathlib
import unittest

from harness import OK, Cluster, wait_until

FAULTS = ("--enable-fault-injection",)


def window(node):
    return next(each for each in node.admin("undo.show")["buckets"] if each["name"] == "redis:1")


def pass_tick(node):
    tick = node.admin("undo.show")["tick"]
    wait_until(lambda: node.admin("undo.show")["tick"] > tick, "the next tick")


def ask(node, *words):
    with node.resp() as client:
        client.ask("SELECT", 1)
        return client.ask(*words)


class UndoPagesTest(unittest.TestCase):
    def ctl(self, node, *words):
        ended = node.ctl(*words)
        self.assertEqual(ended.returncode, OK, ended)

    def start(self, count):
        nodes = self.enterContext(Cluster(count, FAULTS)).nodes
        wait_until(lambda: nodes[0].counter("now_common_format") >= 17, "the members' formats")
        self.ctl(nodes[0], "bucket", "create", "redis:1", "log=true", "point_in_time=true")
        wait_until(lambda: all(node.admin("undo.show")["buckets"] for node in nodes), "the windows")
        return nodes

    def test_a_flush_is_listed_and_a_purge_asks_and_leaves_no_page(self):
        (node,) = self.start(1)
        since = window(node)["since"]
        secret = os.urandom(32)
        ask(node, "SET", "key", secret)
        pass_tick(node)
        ask(node, "FLUSHDB")
        wait_until(lambda: any(each["keys"] for each in window(node)["deletes"]), "the flush to be counted")
        node.kill()
        node.restart()
        self.assertEqual(window(node)["since"], since)
        purged = node.ctl("compact", "--purge")
        self.assertEqual((purged.returncode, b"point_in_time" in purged.stderr), (0, True), purged)
        self.assertGreater(window(node)["since"], since)
        node.stop()
        files = [path for path in pathlib.Path(node.directory).rglob("*") if path.is_file()]
        self.assertEqual([path for path in files if secret in path.read_bytes()], [])

    def test_a_full_disk_shortens_the_window(self):
        (node,) = self.start(1)
        ask(node, "SET", "key", os.urandom(2 << 20))
        pass_tick(node)
        ask(node, "DEL", "key")
        wait_until(lambda: node.admin("undo.show")["bytes"] > 2 << 20, "the page")
        node.admin("fault.set", rules=[], disk_full=True)
        wait_until(lambda: node.admin("undo.show")["bytes"] < 1 << 20, "the pages to go")
        self.assertEqual(node.counter("now_undo_shortened"), 1)

    def test_a_tick_spreads_with_the_messages(self):
        first, second = self.start(2)
        first.admin("fault.set", rules=[], clock_offset_ms=8000)
        pass_tick(first)
        tick = first.admin("undo.show")["tick"]
        ask(first, "SET", "key", "value")
        self.assertGreaterEqual(second.admin("undo.show")["tick"], tick)

    def test_impossible_settings_are_refused(self):
        (node,) = self.start(1)
        for other in ("bytes_max=1GiB", "durability=memory"):
            self.assertIn(b"point_in_time=false", node.ctl("bucket", "create", "b", "point_in_time=true", other).stderr)
        self.assertIn(b"within 1 to 840", node.ctl("settings", "set", "undo_hours=0").stderr)
        self.ctl(node, "settings", "set", "undo_hours=72")
        wait_until(lambda: node.admin("undo.show")["undo_hours"] == 72, "the setting")


if __name__ == "__main__":
    unittest.main()
