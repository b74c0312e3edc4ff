"""The example of each page in docs/concepts prints what the page shows, on nodes that are set up as ./dev up does it."""

import os
import re
import subprocess
import unittest

import harness
import manual_pages

# The pages tell the reader to repeat these until they show a state. All other commands run once.
POLLED = ("eddyctl members", "eddyctl members --node $n3", "eddyctl hints", "eddyctl get season -r 1 --node $n3",
          "redis-cli -p 7379 -n 1 get likes", "redis-cli -p 7379 scard visitors")
NODES = {"hinted-handoff.md": 5, "regions.md": 6}


class ConceptExamplesTest(unittest.TestCase):
    def test_each_page(self):
        pages = sorted((manual_pages.ROOT / "docs/concepts").glob("*.md"))
        self.assertTrue(pages)
        for page in pages:
            with self.subTest(page.name), self.cluster_for(page.name) as cluster:
                cluster.start()
                # The next comparison is then a day away, and cannot repair a replica before the example shows that it is behind.
                cluster.nodes[0].ctl("repair", "--all", "--wait")
                self.follow(page, cluster)

    def cluster_for(self, page):
        has_regions = page == "regions.md"
        cluster = harness.Cluster(NODES.get(page, 3), ("--enable-fault-injection",), start=False, environment={
            "EDDY_BOOTSTRAP_DATABASES": "eventual" if has_regions else "linearizable",
            "EDDY_BACKGROUND_ANTI_ENTROPY_SECONDS": "86400"})
        seeds = ",".join(f"{node.name}@{node.address}:{harness.PEER}/z{k % 3 + 1}" for k, node in enumerate(cluster.nodes))
        for k, node in enumerate(cluster.nodes):
            node.seeds = seeds
            node.region = ("eu", "us")[k // 3] if has_regions else ""
        return cluster

    def follow(self, page, cluster):
        steps = list(manual_pages.commands(manual_pages.program(page, "console")))
        self.assertTrue(steps)
        for command, pattern in steps:
            if command.startswith("./dev link"):  # it would act on the checkout's own cluster
                cluster.set_links(80, cut=re.findall(r"cut (\w+)", command))
            elif command in POLLED:
                harness.wait_until(lambda: re.fullmatch(pattern, output(command, cluster)), f"{command} to print {pattern}")
            else:
                self.assertRegex(output(command, cluster), f"^{pattern}$", command)


def output(command, cluster):
    addresses = {node.name: node.address for node in cluster.nodes}
    command = re.sub(r"127\.0\.0\.(\d)\b", r"$n\1", command).replace("redis-cli", "redis-cli --no-raw -h $n1")
    environment = harness.daemon_environment(PATH=f"{harness.BIN}:{os.environ['PATH']}", EDDY_NODE=addresses["n1"], **addresses)
    ended = subprocess.run(command, shell=True, env=environment, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                           text=True, timeout=60)
    return " ".join(ended.stdout.split())


if __name__ == "__main__":
    unittest.main(verbosity=2)
