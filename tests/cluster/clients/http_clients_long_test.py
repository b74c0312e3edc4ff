"""The Python and JavaScript clients as packages, installed in each documented way, and under load while every node fails in turn."""

import concurrent.futures
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import unittest

import harness
import http_clients_support as support
import toolchains
from http_clients_support import ROOT, run

sys.path.insert(0, str(ROOT / "client/python"))
from eddy_client import Client, UnknownOutcome  # noqa: E402

# In place of @types/node, which not every Node.js has.
NODE_TYPES = """
declare module "node:tls" { export interface SecureContextOptions { ca?: string } }
declare class Buffer extends Uint8Array {}
"""


class InstallationTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        """A repository with the files of this tree that matter, because setuptools builds beside its sources."""
        cls.repository = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        shutil.copytree(ROOT / "client", cls.repository / "client", ignore=shutil.ignore_patterns("build", "*.egg-info"))
        for name in ("package.json", "LICENSE", "README.md", "CMakeLists.txt", ".gitignore"):
            shutil.copy(ROOT / name, cls.repository)
        for words in (["init"], ["add", "."], ["-c", "user.name=test", "-c", "user.email=test@localhost", "commit", "-m", "Test"]):
            run("git", *words, cwd=cls.repository)

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def assert_python_installs(self, source):
        run(*toolchains.pip("install"), "--target", self.folder, source)
        run(sys.executable, "-I", "-S", "-c", "import sys; sys.path.append('.'); from eddy_client import *; AsyncClient", cwd=self.folder)
        self.assertTrue((self.folder / "eddy_client/py.typed").exists())
        (licence,) = self.folder.glob("eddy_client-*.dist-info/**/LICENSE")
        self.assertEqual(licence.read_bytes(), (ROOT / "LICENSE").read_bytes())

    def assert_javascript_installs(self, source):
        (self.folder / "package.json").write_text("{}", encoding="utf-8")
        run("npm", "install", "--offline", "--no-audit", "--no-fund", "--cache", self.folder / "cache", source, cwd=self.folder)
        run("node", "-e", "new (require('eddy-client').Client)('localhost').close()", cwd=self.folder)
        run("node", "--input-type=module", "-e", "import { BatchError, Client, EddyError } from 'eddy-client'", cwd=self.folder)
        installed = self.folder / "node_modules/eddy-client"
        self.assertEqual((installed / "LICENSE").read_bytes(), (ROOT / "LICENSE").read_bytes())
        self.assertEqual([path.name for suffix in ("ts", "cc", "py", "txt") for path in installed.rglob(f"*.{suffix}")], ["index.d.ts"])

    def test_python_from_a_wheel(self):
        run(*toolchains.pip("wheel"), "-w", self.folder, self.repository / "client/python")
        self.assert_python_installs(*self.folder.glob("*.whl"))

    def test_python_from_git(self):
        self.assert_python_installs(f"git+file://{self.repository}#subdirectory=client/python")

    def test_javascript_from_a_tarball(self):
        run("npm", "pack", "--cache", self.folder / "cache", self.repository / "client/javascript", cwd=self.folder)
        self.assert_javascript_installs(*self.folder.glob("*.tgz"))

    def test_javascript_from_git(self):
        self.assert_javascript_installs(f"git+file://{self.repository}")

    @unittest.skipUnless(shutil.which("tsc"), "node-typescript is not installed")
    def test_the_javascript_examples_match_the_types(self):
        shutil.copytree(ROOT / "client/javascript", self.folder / "node_modules/eddy-client")
        program, _ = support.example("client/javascript/README.md", "js")
        (self.folder / "example.mjs").write_text(program + "// @ts-expect-error\nclient.get('b', 'k', { w: 1 });\n", encoding="utf-8")
        (self.folder / "node.d.ts").write_text(NODE_TYPES, encoding="utf-8")
        run("tsc", "--noEmit", "--allowJs", "--checkJs", "--strict", "--noImplicitAny", "false", "--target", "es2022", "--module", "node16",
            "example.mjs", "node.d.ts", cwd=self.folder, env={**os.environ, "NODE_PATH": "/usr/share/nodejs"})

    def test_the_python_examples_match_the_types(self):
        program, _ = support.example("client/python/README.md", "python")
        wrong = "client.get('b', 'k', w=1)  # type: ignore[call-arg]\nclient.get('b', 'k').nothing  # type: ignore[attr-defined]\n"
        (self.folder / "example.py").write_text(program + wrong, encoding="utf-8")
        run("/usr/bin/mypy", "--check-untyped-defs", "--warn-unused-ignores", "example.py", cwd=self.folder,
            env={**os.environ, "MYPYPATH": str(ROOT / "client/python")})


# Adds to two keys until its input ends, and prints each count that its feed shows. Reports its outcomes on stderr.
COUNTER = """
import { Client } from "eddy-client";
const client = new Client(process.argv[1], { timeoutMs: 60_000 });
const feed = await client.changes("bank", { key: "js-a" });
let seen, done = 0, unknown = 0, running = true;
process.stdin.on("end", () => (running = false)).resume();
const following = (async () => {
  for await (const { entry } of feed) console.log(seen = Number(entry?.values[0] ?? seen ?? 0));
})();
while (running) {
  await client.transact(async (transaction) => {
    for (const key of ["js-a", "js-b"]) transaction.put("bank", key, String(Number((await transaction.get("bank", key)) ?? 0) + 1));
  }).then(() => done++, (error) => { if (error.code !== "unknown-outcome") throw error; unknown++; });
  await new Promise((resolve) => setTimeout(resolve, 20));
}
client.close();
await following;
console.error(done, unknown);
"""


class FailoverTest(unittest.TestCase):
    def test_transactions_apply_once_and_feeds_continue_while_each_node_dies_and_then_hangs(self):
        cluster = self.enterContext(support.cluster())
        nodes = ",".join(node.address for node in cluster.nodes)
        client = self.enterContext(Client(nodes, timeout=60))
        seen = {"py": 0, "js": 0}
        over = threading.Event()

        def add_one(transaction):
            for key in ("py-a", "py-b"):
                transaction.put("bank", key, str(int(transaction.get("bank", key) or 0) + 1))

        def count():
            done = unknown = 0
            while not over.wait(0.02):
                try:
                    client.transact(add_one)
                    done += 1
                except UnknownOutcome:
                    unknown += 1
            return done, unknown

        def follow(name, counts):
            for seen[name] in counts:
                pass

        def stored(key):
            return int(client.get("bank", key).value or 0)

        def wait_for_progress():
            for name in seen:
                target = stored(f"{name}-a") + 3
                harness.wait_until(lambda name=name, target=target: seen[name] >= target, f"the {name} feed to pass {target}", 150)

        with concurrent.futures.ThreadPoolExecutor(3) as pool, client.changes("bank", key="py-a") as feed, subprocess.Popen(
                ["node", "--input-type=module", "-e", COUNTER, nodes], cwd=cluster.folder, text=True,
                stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as javascript:
            counting = pool.submit(count)
            following = [pool.submit(follow, "py", (int(change.entry.value) for change in feed if change.entry)),
                         pool.submit(follow, "js", map(int, javascript.stdout))]
            try:
                for node in cluster.nodes:
                    node.kill()
                    wait_for_progress()
                    node.restart()
                for node in cluster.nodes:
                    node.signal(signal.SIGSTOP)
                    wait_for_progress()
                    node.signal(signal.SIGCONT)
            finally:
                over.set()
                javascript.stdin.close()
                report = javascript.stderr.read()
            self.assertEqual(javascript.wait(), 0, report)
        for each in following:
            each.result()
        for name, (done, unknown) in {"py": counting.result(), "js": map(int, report.split())}.items():
            first, second = client.transact(lambda reader, name=name: [int(reader.get("bank", f"{name}-{key}")) for key in "ab"])
            self.assertEqual(first, second)
            self.assertIn(first, range(done, done + unknown + 1))


if __name__ == "__main__":
    toolchains.require("node")
    toolchains.restart_in_default_python()
    unittest.main(verbosity=2)
