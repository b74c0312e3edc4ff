"""How running nodes keep and give up the history of buckets with point_in_time."""

import os
import pathlib
import shutil
import unittest

from harness import OK, USAGE, Cluster, may_mount, wait_until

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
        asked = node.ctl("compact", "--purge")
        self.assertEqual((asked.returncode, b"point_in_time" in asked.stderr), (USAGE, True), asked)
        self.ctl(node, "compact", "--purge", "--yes")
        self.assertGreater(window(node)["since"], since)
        node.stop()
        files = [path for path in pathlib.Path(node.directory).rglob("*") if path.is_file()]
        self.assertEqual([path for path in files if secret in path.read_bytes()], [])

    def save_history(self, node, mib):
        for number in range(mib):
            ask(node, "SET", number, os.urandom(1 << 20))
        pass_tick(node)
        ask(node, "DEL", *range(mib))
        self.ctl(node, "compact")
        wait_until(lambda: node.admin("undo.show")["bytes"] > mib << 20, "the pages")

    def test_a_full_disk_keeps_a_history_that_would_not_free_enough(self):
        (node,) = self.start(1)
        self.save_history(node, 2)
        node.admin("fault.set", rules=[], disk_full=True)
        wait_until(lambda: "refuses writes other than deletes" in node.log(), "the full disk")
        for _ in range(5):
            pass_tick(node)
        self.assertEqual(node.counter("now_undo_shortened"), 0)

    @unittest.skipUnless(may_mount(), "no mount namespaces here")
    def test_a_full_disk_shortens_the_window_if_writes_then_resume(self):
        (node,) = self.enterContext(Cluster(1, start=False, environment={"EDDY_STORAGE_DISK_RESERVE_PERCENT": "50"})).nodes
        os.makedirs(node.directory)
        node.wrapper = ("unshare", "-rm", "sh", "-c", 'mount -t tmpfs -o size=400m tmpfs "$0" && exec "$@"', node.directory)
        node.restart()
        self.ctl(node, "bucket", "create", "redis:1", "point_in_time=true")
        self.save_history(node, 16)
        disk = f"/proc/{node.process.pid}/root{node.directory}"
        with open(f"{disk}/other", "ab", buffering=0) as other:
            def is_shortened():
                if node.counter("now_undo_shortened"):
                    return True
                other.write(bytes(max(0, shutil.disk_usage(disk).free - (198 << 20))))
                return False

            wait_until(is_shortened, "the pages to go", every=0.3)
        wait_until(lambda: node.admin("undo.show")["bytes"] < 16 << 20, "their files to go")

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
