"""A demo is a cluster of its own that can be broken by hand, and leaves nothing behind."""

import json
import os
import re
import signal
import subprocess
import tempfile
import threading
import unittest
import urllib.request

import harness
from harness import EDDYCTL, OK, USAGE


class DemoTest(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = folder.name

    def demo(self, *flags):
        process = subprocess.Popen([EDDYCTL, "demo", "--keys", "50", *flags], stdin=subprocess.PIPE,
                                   stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, bufsize=1,
                                   env={**os.environ, "TMPDIR": self.folder})
        self.addCleanup(process.stdout.close)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def say(self, process, line, until):
        """Types a line and reads up to one that matches."""
        process.stdin.write(line + "\n")
        process.stdin.flush()
        seen = []
        watchdog = threading.Timer(harness.END_SECONDS, process.kill)
        watchdog.start()
        try:
            for shown in process.stdout:
                seen.append(shown)
                if re.search(until, shown):
                    return "".join(seen)
        finally:
            watchdog.cancel()
        raise AssertionError("%r said only %s" % (line, "".join(seen)))

    def end(self, process):
        process.stdin.close()
        rest = process.stdout.read()
        self.assertEqual(process.wait(harness.END_SECONDS), OK, rest)
        self.assertIn("their data is deleted", rest)
        self.assertEqual(os.listdir(self.folder), [])

    def test_a_region_is_cut_off_and_healed(self):
        process = self.demo("--regions", "2")
        self.say(process, "\\cut asia", "name one region: eu or us")
        self.say(process, "\\cut us", r"Cut off from each other: n4,n5,n6 \| n1,n2,n3")
        harness.wait_until(lambda: "down" in self.say(process, "region list", "^us +eu"), "the link to be down")
        self.say(process, "\\heal", "restored")
        harness.wait_until(lambda: "down" not in self.say(process, "region list", "^us +eu"), "the link to be up")
        self.end(process)

    def test_kill_partition_siblings_heal(self):
        process = self.demo("--nodes", "5", "--rate", "300")
        self.say(process, "get key:50 --bucket demo --json", "value 50")
        process.stdin.write("\\kill 2\n")
        self.assertRegex(self.say(process, "\\nodes", "^Every node"), r"n2 +DOWN")
        process.stdin.write("\\start 2\n")
        self.say(process, "\\partition 1,2|3,4,5", r"Cut off from each other: n1,n2 \| n3,n4,n5")

        def both_sides_have_written():
            shown = self.say(process, "\\siblings", "^Each side keeps accepting writes")
            rows = re.findall(r"^(cart:\d+) +by n(\d)  (.*)$", shown, re.M)
            values = {}
            for cart, node, text in rows:
                values.setdefault(cart, []).append(text)
            return any(len(set(texts)) > 1 and not any(text.startswith("(") for text in texts)
                       for texts in values.values())

        harness.wait_until(both_sides_have_written, "the two sides to differ")
        self.say(process, "\\load 0", "^0 a second")
        self.say(process, "\\heal", "The network is restored")
        harness.wait_until(lambda: "  |  " in self.say(process, "\\siblings", "^No cart|^The clients"),
                           "siblings once the two sides see each other")
        self.say(process, "\\load 300", "^300 a second")
        harness.wait_until(lambda: re.search("[1-9][0-9,]* conflicts resolved", self.say(process, "\\load", "a second")),
                           "a client to settle a conflict")
        self.say(process, "status", "SAFE|DEGRADED")
        self.end(process)

    def test_its_examples_work_at_any_size_and_the_console_is_named(self):
        for nodes, sides in (("2", r"n1 \| n2"), ("3", r"n1 \| n2,n3")):
            process = self.demo("--nodes", nodes, "--rate", "0")
            shown = self.say(process, "\\help", "^Every eddyctl command")
            console = re.search(r"Web console.*(http://\S+)", shown).group(1)
            with urllib.request.urlopen(console + "admin/v1/cluster.status") as reply:
                self.assertEqual(json.load(reply)["cluster"], "demo")
            process.stdin.write("put lost v --bucket redis\n")
            self.say(process, "get lost", "has this key: eddyctl get --bucket redis lost$")
            process.stdin.write("""faults set '[{"peer": "n2", "drop": true}]'\n""")
            self.say(process, "\\nodes", "^Links were cut")
            examples = re.findall(r"^(\\(?:kill|start|pause|continue|partition|cut) \S+)", shown, re.M)
            results = ("killed", "started", "paused", "resumed", "Cut off from each other: " + sides)
            for example, said in zip(examples, results, strict=True):
                self.say(process, example, said)
            self.say(process, "\\heal", "restored")
            self.say(process, "\\nodes", "^Every node reaches")
            self.end(process)

    def test_mistakes_are_said_and_break_nothing(self):
        process = self.demo("--nodes", "3", "--rate", "0")
        for line, said in (("\\kill", "name nodes"), ("\\kill 4", "not a node: the nodes are 1 to 3"), ("\\kill x", "not a node"),
                           ("\\kill 1,1", "named twice"), ("\\start 1", "already running"),
                           ("\\continue 1", "not paused"), ("\\partition", "name the sides"),
                           ("\\partition 1,2,3", "all nodes are on one side"),
                           ("\\partition 1|1,2", "on two sides"), ("\\heal 1", "takes no arguments"),
                           ("\\load 9999", "not a number from 0"), ("\\load x", "not a number"),
                           ("\\siblings a b", "one key"), ("\\kil 1", r"did you mean \\kill"),
                           ("shell", "already in a shell"), ("demo", "already in a shell")):
            self.say(process, line, said)
        self.say(process, "\\nodes", "^Every node reaches every other")
        process.stdin.write("health\n")
        self.end(process)
        for flags in (("--nodes", "0"), ("--nodes", "10"), ("--rate", "-1"), ("--keys", "x")):
            ended = subprocess.run([EDDYCTL, "demo", *flags], stdin=subprocess.DEVNULL, capture_output=True, timeout=30)
            self.assertEqual(ended.returncode, USAGE, ended)

    def test_nothing_is_left_when_it_is_killed(self):
        process = self.demo("--nodes", "1")
        shown = self.say(process, "\\nodes", "^Every node")
        host = re.search(r"(127\.\d+\.\d+\.\d+):7400", shown).group(1)
        process.send_signal(signal.SIGKILL)
        process.wait(harness.END_SECONDS)

        def gone():
            return subprocess.run([EDDYCTL, "health", "--node", host, "--timeout", "1s"],
                                  capture_output=True, timeout=30).returncode != OK

        harness.wait_until(gone, "its node to go with it")


if __name__ == "__main__":
    unittest.main()
