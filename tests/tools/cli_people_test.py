"""What eddyctl does for a person at a terminal: output that fits, has an order, and points to the next step."""

import fcntl
import json
import os
import pty
import re
import shlex
import struct
import subprocess
import termios
import unittest

from cli_case import EDDYCTL, NOT_FOUND, OK, Cluster, wait_until


def on_terminal(node, columns, *words):
    ours, theirs = pty.openpty()
    fcntl.ioctl(theirs, termios.TIOCSWINSZ, struct.pack("4H", 40, columns, 0, 0))
    shown = b""
    with subprocess.Popen([EDDYCTL, "--node", node.address, *words], stdout=theirs, stderr=theirs):
        os.close(theirs)
        try:
            while chunk := os.read(ours, 65536):
                shown += chunk
        except OSError:  # the other end is closed
            pass
    os.close(ours)
    return re.sub(r"\x1b\[[0-9;]*[A-Za-z]", "", shown.decode()).replace("\r\n", "\n")


class PeopleTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cluster = cls.enterClassContext(Cluster(3, flags=("--enable-fault-injection",)))
        cls.nodes = cluster.nodes
        cls.n1 = cluster.nodes[0]

    def said(self, *words, node=None):
        ended = (node or self.n1).ctl(*words)
        self.assertEqual(ended.returncode, OK, ended)
        return ended.stdout.decode()

    def test_the_help_begins_with_ten_commands(self):
        title, entries = re.search(r"^(\S.*):\n((?:  .*\n)+)", self.said("help"), re.MULTILINE).groups()
        self.assertEqual((title, len(entries.splitlines())), ("Common commands", 10))
        others = re.search(r"^Other commands:\n((?:  .*\n)+)", self.said("help"), re.MULTILINE).group(1)
        self.assertEqual([line.split()[0] for line in others.splitlines()], ["shell", "completion", "man", "version", "help"])

    def test_top_fits_the_terminal_unless_all_columns_are_wanted(self):
        top = ("top", "--count", "1", "--interval", "100ms")
        for columns in (20, 80, 120):
            shown = on_terminal(self.n1, columns, *top)
            self.assertLessEqual(max(map(len, shown.splitlines())), columns, shown)
            self.assertIn("--wide shows", shown)
        self.assertRegex(on_terminal(self.n1, 80, *top), r"\nnode +state +gets +puts .* get p99")
        for shown in (on_terminal(self.n1, 300, *top), on_terminal(self.n1, 80, *top, "--wide"), self.said(*top)):
            self.assertIn("peers in", shown)
            self.assertNotIn("--wide", shown)

    def test_the_ring_begins_with_a_summary_and_uses_the_buckets_n(self):
        self.said("bucket", "create", "single", "n=1", "--yes", "--wait")
        shown = on_terminal(self.n1, 100, "ring")
        self.assertRegex(shown, r"^\d+ partitions on 3 nodes; bucket 'default' has N = 3\n")
        self.assertRegex(shown, r"\nn2 .* 100.0%\n")
        self.assertLess(len(shown.splitlines()), 10)
        for shown in (on_terminal(self.n1, 100, "ring", "--bucket", "single", "--all"), self.said("ring", "--bucket", "single")):
            self.assertRegex(shown, r"^\d+ partitions on 3 nodes; bucket 'single' has N = 1\n")
            self.assertRegex(shown, r"\n5 +n\d( \(\w+\))?\n")
        for words, replicas in (((), 1), (("-n", "2"), 2)):
            ring = json.loads(self.said("ring", "logo", "--bucket", "single", "--json", *words))
            self.assertEqual((len(ring["preference_list"]), len(ring["fallbacks"])), (replicas, 3 - replicas))

    def test_a_key_that_is_not_found_names_the_buckets_that_have_it(self):
        key = "-user 7"
        with self.n1.resp() as client:
            client.ask("SET", key, "ann")
        for bucket in ("my shop", "emptied"):
            subprocess.run([EDDYCTL, "put", "--bucket", bucket, "--node", self.n1.address, "--", key, "ann"], check=True)
        subprocess.run([EDDYCTL, "del", "--bucket", "emptied", "--node", self.n1.address, "--", key], check=True)
        ended = subprocess.run([EDDYCTL, "get", "--node", self.n1.address, "--", key], capture_output=True, text=True)
        self.assertEqual((ended.returncode, ended.stdout), (NOT_FOUND, ""))
        pattern = re.compile(r"^Bucket '(.*)' has this key: eddyctl (.*)$", re.MULTILINE)
        self.assertEqual([bucket for bucket, _ in pattern.findall(ended.stderr)], ["redis"])
        advice = pattern.findall(on_terminal(self.n1, 200, "get", "--", key))
        self.assertEqual([bucket for bucket, _ in advice], ["my shop", "redis"])
        for _, command in advice:
            self.assertEqual(subprocess.run([EDDYCTL, *shlex.split(command)], capture_output=True).stdout, b"ann")

    def test_siblings_have_writers_on_a_terminal_and_dots_in_a_pipe(self):
        for node in self.nodes[:2]:
            self.said("put", "cart", node.name, "--blind", "-w", "3", node=node)
        self.assertRegex(on_terminal(self.n1, 100, "get", "cart", "--all"), r"\nwritten by n2 \(n2:\d+\) .*\nn2\n")
        for shown in (on_terminal(self.n1, 100, "get", "cart", "--all", "--clocks", "stored"), self.said("get", "cart", "--all")):
            self.assertRegex(shown, r"\ndot [0-9a-f]{32}:\d+ .*\nn2\n")

    def test_hints_across_a_cut_link_are_not_being_delivered(self):
        with Cluster(3, flags=("--enable-fault-injection",)) as cluster:
            n1, n2, n3 = cluster.nodes
            for node, peers in ((n1, ["n3"]), (n2, ["n3"]), (n3, ["n1", "n2"])):
                self.said("faults", "set", json.dumps([{"peer": peer, "drop": True, "tunnel": False} for peer in peers]), node=node)

            def states():
                n1.put("k", "v")
                # n3 reaches itself, which says nothing about the hints that others hold for it.
                return {hint["state"] for hint in json.loads(n3.ctl("hints", "--json").stdout)["hints"]}

            wait_until(lambda: states() == {"waits for the replica"}, "the hint to wait")

    def test_members_are_ordered_by_their_numbers(self):
        with Cluster(2, start=False) as cluster:
            cluster.nodes[0].name = "n10"
            for node in cluster.nodes:
                node.seeds = cluster.seeds.replace("n1@", "n10@")
            cluster.start()
            shown = self.said("members", node=cluster.nodes[0])
            self.assertEqual(re.findall(r"^n\d+", shown, re.MULTILINE), ["n2", "n10"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
