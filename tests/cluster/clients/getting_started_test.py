"""The console examples of the README and the tour print what the pages show, on nodes with the settings of compose.yaml."""

import os
import re
import subprocess
import textwrap
import unittest

import compose_files
import harness

# These show a state that the reader is told to wait for. All other commands run once.
POLLED = ("eddyctl members", "eddyctl hints")


def examples(page):
    """Each command in the page's console blocks, with a pattern for its output."""
    text = (compose_files.ROOT / page).read_text(encoding="utf-8")
    for block in re.findall(r"(?ms)^ *```console\n(.*?)^ *```", text):
        for example in re.split(r"(?m)^\$ ", textwrap.dedent(block))[1:]:
            command, _, shown = example.partition("\n")
            yield command, ".*".join(map(re.escape, " ".join(shown.split()).split("...")))


class GettingStartedTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        # Anti-entropy could repair the replica that the tour leaves to read repair.
        cls.cluster = cls.enterClassContext(harness.Cluster(
            flags=("--enable-fault-injection",), start=False, environment={"EDDY_BACKGROUND_ANTI_ENTROPY_SECONDS": "0"}))
        started = [service for service in compose_files.services("compose.yaml").values() if "profiles" not in service]
        for node, service in zip(cls.cluster.nodes, started, strict=True):
            node.environment = {name: str(value) for name, value in service["environment"].items()}
        cls.cluster.start()

    def output(self, command):
        n1, n2, n3 = (node.address for node in self.cluster.nodes)
        command = command.replace("127.0.0.1", n1).replace("redis-cli", f"redis-cli --no-raw -h {n1}").replace("curl", "curl -sS")
        environment = harness.daemon_environment(PATH=f"{harness.BIN}:{os.environ['PATH']}", EDDY_NODE=n1, n2=n2, n3=n3, no_proxy="*")
        ended = subprocess.run(command, shell=True, env=environment, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                               stderr=subprocess.STDOUT, text=True, timeout=60)
        return " ".join(ended.stdout.split())

    def follow(self, page):
        steps = list(examples(page))
        self.assertTrue(steps)
        for command, pattern in steps:
            if command in POLLED:
                harness.wait_until(lambda: re.fullmatch(pattern, self.output(command)), f"{command} to print {pattern}")
            else:
                self.assertRegex(self.output(command), f"^{pattern}$", command)

    def test_the_readme(self):
        self.follow("README.md")

    def test_the_tour(self):
        self.follow("docs/start/tour.md")


if __name__ == "__main__":
    unittest.main(verbosity=2)
