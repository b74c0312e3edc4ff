"""What the tests of eddyctl share: one real node in a temporary folder, and eddyctl run on it."""

import json
import os
import re
import subprocess
import sys
import unittest

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "cluster", "support"))

from harness import BIN, EDDYCTL, Cluster, daemon_environment, wait_until  # noqa: E402, F401

OK, FAILED, USAGE, NOT_FOUND, UNAVAILABLE, UNKNOWN, SIBLINGS, PARTIAL, UNHEALTHY, REFUSED = range(10)
BINARY = bytes(range(256)) * 3


class CliTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cluster = cls.enterClassContext(Cluster(1, flags=("--durability", "os"), start=False))
        cls.folder = cluster.folder
        (cls.node,) = cluster.nodes
        cls.node.seeds, cls.node.flags = "", ("--host", cls.node.address)
        cluster.start()

    def run_ctl(self, *words, stdin=b"", node=None, environment=None):
        command = [EDDYCTL, *words]
        if node is not False:
            command += ["--node", node or self.node.address]
        return subprocess.run(command, input=stdin, capture_output=True, timeout=60,
                              env={**os.environ, **(environment or {})})

    def ctl(self, *words, code=OK, **options):
        """Runs eddyctl, demands its exit code and gives what it printed."""
        ended = self.run_ctl(*words, **options)
        self.assertEqual(ended.returncode, code, ended)
        return ended.stdout

    def ctl_json(self, *words, code=OK, **options):
        return json.loads(self.ctl(*words, "--json", code=code, **options))

    def assert_error(self, words, code, text, **options):
        """The golden form of an error: nothing on standard output, exactly `text` on standard error."""
        ended = self.run_ctl(*words, **options)
        self.assertEqual((ended.stderr.decode(), ended.returncode, ended.stdout), (text, code, b""))

    @staticmethod
    def proposed(text):
        """The commands in it that stand in quotes, or behind a colon to the end of their line."""
        shown = text.decode()
        return re.findall(r"'(eddyctl [^'\n]*)'", shown) + re.findall(r": (eddyctl .*)$", shown, re.MULTILINE)

    @staticmethod
    def type(command):
        """The exit code of a command line in a shell whose environment names no node."""
        environment = daemon_environment(PATH="%s:%s" % (BIN, os.environ["PATH"]))
        ended = subprocess.run(["bash", "-c", command], stdin=subprocess.DEVNULL, capture_output=True, timeout=60,
                               env=environment)
        # On a terminal it would ask.
        asks = ended.returncode == USAGE and b"--yes" in ended.stderr
        return OK if asks else ended.returncode

    def paste(self, text):
        """The same of the one command that is proposed there."""
        (command,) = self.proposed(text)
        return self.type(command)

    def key(self):
        """A key that no other test uses."""
        return self.id().rsplit(".", 1)[1]

    def folder_file(self, name, content=b""):
        path = os.path.join(self.folder, name)
        with open(path, "wb") as file:
            file.write(content)
        return path
