"""The examples of the README, the start pages and the developer's pages print what the pages show, on nodes with the settings of
compose.yaml. The recipes also behave in a partition as their pages say.

Blocks in JavaScript that need ioredis run only in the long tier, which has it in NODE_PATH."""

import contextlib
import io
import os
import pathlib
import re
import subprocess
import sys
import unittest

import compose_files
import harness
import manual_pages
import toolchains
from harness import wait_until
from manual_pages import ROOT

sys.path.insert(0, str(ROOT / "client/python"))
import eddy_client  # noqa: E402

# These show a state that the reader is told to wait for. All other commands run once.
POLLED = ("eddyctl members", "eddyctl hints", "eddyctl status", "eddyctl get ann --bucket carts -r 3")


class Reader:
    """Follows pages in one folder, with one Python session. `nodes` stand for 127.0.0.1 to 127.0.0.3."""

    def __init__(self, test, cluster, nodes):
        self.test, self.cluster, self.nodes = test, cluster, nodes
        self.folder = pathlib.Path(cluster.folder)
        self.names = {}
        path = os.pathsep.join((harness.BIN, os.path.dirname(sys.executable), os.environ["PATH"]))
        self.environment = harness.daemon_environment(PATH=path, PYTHONPATH=str(ROOT / "client/python"), no_proxy="*",
                                                      EDDY_NODE=nodes[0].address, n2=nodes[1].address, n3=nodes[2].address)

    def follow(self, page, languages=("console", "python", "js")):
        steps = [(language, code) for language, code in manual_pages.blocks(page) if language in languages]
        self.test.assertTrue(steps, page)
        for language, code in steps:
            code = manual_pages.with_addresses(code, self.nodes)
            if name := re.match(r"(?:#|//) (\w+\.(?:py|mjs)) ", code):
                (self.folder / name[1]).write_text(code, encoding="utf-8")
            elif language == "console":
                self.type_commands(code)
            elif language == "python":
                with contextlib.redirect_stdout(io.StringIO()) as printed:
                    exec(compile(code, page, "exec"), self.names)
                if isinstance(self.names.get("client"), eddy_client.Client):
                    self.test.addCleanup(self.names["client"].close)
                self.test.assertEqual(printed.getvalue(), manual_pages.promised(code), page)
            elif harness.LONG or "ioredis" not in code:
                with self.test.subTest(page):
                    toolchains.require("node")
                    self.test.assertEqual(self.output("node --input-type=module", code), manual_pages.promised(code), page)

    def type_commands(self, console):
        for command, pattern in manual_pages.commands(console):
            def words():
                return " ".join(self.output(command).split())

            if command == "./dev up":
                self.restart_killed_node()
            elif command in POLLED:
                wait_until(lambda: re.fullmatch(pattern, words()), f"{command} to print {pattern}")
            else:
                self.test.assertRegex(words(), f"^{pattern}$", command)

    def restart_killed_node(self):
        self.nodes[2].end()
        self.nodes[2].restart()

    def output(self, command, stdin=""):
        command = command.replace("redis-cli", f"redis-cli --no-raw -h {self.nodes[0].address}").replace("curl", "curl -sS")
        return subprocess.run(command, shell=True, env=self.environment, cwd=self.folder, input=stdin, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, timeout=120).stdout


def start_cluster(test, nodes):
    """Its folder has the files that the pages expect: the packages for JavaScript, and the process ids of ./dev up."""
    service = compose_files.services("compose.yaml")["node1"]
    settings = {name: str(value) for name, value in service["environment"].items() if not re.search("ANNOUNCE|NODE_NAME|SEEDS", name)}
    # Anti-entropy could repair the replica that the tour leaves to read repair.
    settings["EDDY_BACKGROUND_ANTI_ENTROPY_SECONDS"] = "0"
    environment = harness.USERS_DEFAULTS | settings
    cluster = test.enterContext(harness.Cluster(nodes, ("--enable-fault-injection",), start=False, environment=environment))
    folder = pathlib.Path(cluster.folder)
    (folder / "node_modules").mkdir()
    (folder / "node_modules/eddy-client").symlink_to(ROOT / "client/javascript")
    if harness.LONG:
        (folder / "node_modules/ioredis").symlink_to(pathlib.Path(os.environ["NODE_PATH"], "ioredis"))
    for node in cluster.nodes:
        (folder / ".eddy" / node.name).mkdir(parents=True)
        node.flags = ("--pid-file", str(folder / ".eddy" / node.name / "eddyd.pid"))
    cluster.start()
    return cluster


class GettingStartedTest(unittest.TestCase):
    def setUp(self):
        self.cluster = start_cluster(self, 3)
        self.reader = Reader(self, self.cluster, self.cluster.nodes)

    def test_the_readme(self):
        self.reader.follow("README.md")

    def test_the_tour_and_then_the_cart(self):
        self.reader.follow("docs/start/tour.md")
        self.reader.follow("docs/start/cart.md")

    def test_the_recipes(self):
        pages = sorted((ROOT / "docs/develop/recipes").glob("*.md"))
        self.assertTrue(pages)
        for page in pages:
            with self.subTest(page.name):
                self.reader.follow(str(page))

    def test_the_pages_of_the_apis(self):
        for name in ("redis", "transactions", "tables", "partiql"):
            self.reader.follow(f"docs/develop/{name}.md")

    def test_the_redis_client_survives_its_master(self):
        self.reader.follow("docs/develop/connect/redis-clients.md")
        db, retrying = self.reader.names["db"], self.reader.names["retrying"]
        master = db.connection_pool.get_master_address()[0]
        next(node for node in self.cluster.nodes if node.address == master).kill()
        retrying(lambda: db.sadd("paid", "order:8"), harness.READY_SECONDS)
        self.assertEqual(retrying(lambda: db.smembers("paid")), {b"order:7", b"order:8"})


class PartitionTest(unittest.TestCase):
    """Five nodes, split into three and two. Each side runs the recipes before the split, and then uses their clients."""

    def test_each_recipe_behaves_as_its_page_says(self):
        self.cluster = start_cluster(self, 5)
        self.sides = self.cluster.nodes[:3], self.cluster.nodes[3:]
        for recipe in ("login", "lock", "queue"):
            Reader(self, self.cluster, self.sides[0]).follow(f"docs/develop/recipes/{recipe}.md", ["console"])
        self.cluster.wait_for_settings()
        logins, counters, locks, queues = map(self.on_both_sides, ("login", "counter", "lock", "queue"))
        many, few = (names["client"] for names in logins)
        token, elsewhere = self.key_with_replicas_among_few("logins", 1), self.key_with_replicas_among_few("logins", 0)
        counter, far_counter = self.key_with_replicas_among_few("views", 1), self.key_with_replicas_among_few("views", 0)
        lock_side = int(self.replicas_among_few("locks", locks[0]["LOCK"]) == 2)
        queue_side = int(self.replicas_among_few("jobs", "{mail}") == 2)
        many.put("logins", token, "ann", w=3)
        many.command("views", counter, "HINCRBY", "home", 10, w=3)

        self.split()
        many.delete("logins", token)
        self.assertEqual(few.get("logins", token).value, b"ann")
        few.put("logins", token, "ann", ttl=1800)
        with eddy_client.Client([self.sides[1][0].address], timeout=1) as impatient, self.assertRaises(eddy_client.EddyError) as refused:
            impatient.get("logins", elsewhere)
        self.assertEqual(refused.exception.code, "unavailable")
        few.put("logins", elsewhere, "bob")
        self.assertEqual(few.get("logins", elsewhere).value, b"bob")
        sums = [names["client"].command("views", counter, "HINCRBY", "home", more) for names, more in zip(counters, (5, 2))]
        self.assertEqual(sums, [15, 12])
        self.assertIsNone(few.command("views", far_counter, "HINCRBY", "home", 1))
        self.assertIsNotNone(locks[lock_side]["client"].transact(locks[lock_side]["acquire"]))
        queues[queue_side]["add"]("mail bob")
        with contextlib.redirect_stdout(io.StringIO()) as printed:
            queues[queue_side]["work"]()
        self.assertEqual(printed.getvalue(), "b'mail bob'\n")
        cut_off = locks[1 - lock_side]
        for refused in (lambda: cut_off["client"].transact(cut_off["acquire"]), queues[1 - queue_side]["work"]):
            with self.assertRaises(eddy_client.EddyError) as raised:
                refused()
            self.assertEqual(raised.exception.code, "unavailable")

        for node in self.sides[1]:
            node.admin("fault.set", rules=[])
        wait_until(lambda: [client.command("views", counter, "HGET", "home") for client in (many, few)] == [b"17"] * 2,
                   "the counter to merge")
        wait_until(lambda: many.get("logins", token).value == b"ann", "the renewed login to come back")

    def on_both_sides(self, recipe):
        readers = [Reader(self, self.cluster, (side * 2)[:3]) for side in self.sides]
        for reader in readers:
            reader.follow(f"docs/develop/recipes/{recipe}.md", ["python"])
        return [reader.names for reader in readers]

    def replicas_among_few(self, bucket, key):
        return len(re.findall(rb"(?m)^replica +n[45] ", self.cluster.nodes[0].ctl("ring", key, "--bucket", bucket).stdout))

    def key_with_replicas_among_few(self, bucket, count):
        return next(key for key in map(str, range(200)) if self.replicas_among_few(bucket, key) == count)

    def split(self):
        for node in self.sides[1]:
            node.admin("fault.set", rules=[{"peer": f"{peer.address}:{harness.PEER}", "drop": True} for peer in self.sides[0]])
        for side, other in (self.sides, self.sides[::-1]):
            for node in side:
                wait_until(lambda: node.ctl("members").stdout.count(b"DEAD") == len(other), f"{node.name} to see the partition")


if __name__ == "__main__":
    unittest.main(verbosity=2)
