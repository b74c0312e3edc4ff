"""The cart of the manual in four languages, each installed from a git repository outside the checkout, through a partition.
It also runs the programs in the READMEs of Go and Java."""

import json
import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

import harness
import manual_pages
from drivers import ROOT
from http_clients_support import run
from rows_support import ctl, split
from tests.cluster.clients import toolchains


class InstalledCartsTest(unittest.TestCase):
    def setUp(self):
        toolchains.require(*toolchains.OLDEST)
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.repository = self.folder / "eddy"
        shutil.copytree(ROOT / "client", self.repository / "client", ignore=shutil.ignore_patterns("build", "target", "*.egg-info"))
        shutil.copy(ROOT / "package.json", self.repository)
        for words in (["init", "-b", "main"], ["add", "."], ["commit", "-m", "Test"]):
            run("git", "-c", "user.name=test", "-c", "user.email=test@localhost", *words, cwd=self.repository)
        self.cluster = self.enterContext(harness.Cluster(flags=("--enable-fault-injection",)))

    def go_program(self, name, source):
        folder = self.folder / name
        folder.mkdir()
        (folder / "main.go").write_text(source)
        # Git takes the repository's address from the local folder, so nothing leaves the machine. Go allows that only with GOINSECURE.
        environment = {**os.environ, "GOPROXY": "direct", "GOSUMDB": "off", "GOPATH": str(self.folder / "go"), "GOFLAGS": "-modcacherw",
                       "GIT_ALLOW_PROTOCOL": "file", "GIT_CONFIG_COUNT": "1", "GIT_CONFIG_KEY_0": f"url.file://{self.folder}/.insteadOf",
                       "GIT_CONFIG_VALUE_0": "https://git.example.org/", "GOINSECURE": "git.example.org"}
        for words in (["mod", "init", name], ["mod", "edit", "-replace", "example.org/eddy=git.example.org/eddy.git/client/go@main"],
                      ["mod", "tidy"], ["build"]):
            run("go", *words, cwd=folder, env=environment)
        return [folder / name]

    def install_java(self):
        run("git", "clone", f"file://{self.repository}", self.folder / "clone")
        toolchains.fetched("maven_plugins")
        run("mvn", "--offline", "--batch-mode", "-f", "client/java", "package", cwd=self.folder / "clone")
        (jar,) = self.folder.glob("clone/client/java/target/*.jar")
        return [*toolchains.JAVA, "-cp", f"{jar}:{toolchains.class_path('gson')}"]

    def carts(self):
        run(*toolchains.pip("install"), "--target", self.folder, f"git+file://{self.repository}#subdirectory=client/python")
        shutil.copytree(self.repository / "client/javascript", self.folder / "node_modules/eddy-client")
        for name, language in (("cart.py", "python"), ("cart.mjs", "js")):
            (self.folder / name).write_text(manual_pages.program("docs/start/cart.md", language))
        return [["python3", self.folder / "cart.py"], ["node", self.folder / "cart.mjs"],
                self.go_program("cart", (ROOT / "client/examples/go/cart.go").read_text()),
                [*self.install_java(), ROOT / "client/examples/Cart.java"]]

    def test_each_side_changes_the_cart_in_each_language(self):
        carts, nodes = self.carts(), self.cluster.nodes
        ctl(nodes[0], "bucket", "create", "carts", "r=1", "w=1")
        self.cluster.wait_for_settings()
        for number, cart in enumerate(carts):
            run(*cart, nodes[0].address, "ann", "add", f"bread{number}", "1")
        split(nodes[:2], nodes[2:])
        for number, cart in enumerate(carts):
            run(*cart, nodes[0].address, "ann", "remove", f"bread{number}")
            run(*cart, nodes[2].address, "ann", "add", "apples", "1")
        split(nodes)
        self.assertEqual(len(json.loads(ctl(nodes[0], "get", "ann", "--bucket", "carts", "-r", "3", "--all", "--json"))["siblings"]), 2)
        ctl(nodes[0], "repair", "--key", "ann", "--bucket", "carts", "--wait")
        self.assertEqual([run(*cart, nodes[2].address, "ann") for cart in carts], ["4 apples\n"] * 4)

    def test_the_readmes_print_what_they_promise(self):
        for language in ("go", "java"):
            ctl(self.cluster.nodes[0], "bucket", "create", f"{language}-users", "indexes=email")
            self.cluster.wait_for_settings()
            source = manual_pages.with_addresses(manual_pages.program(f"client/{language}/README.md", language), self.cluster.nodes)
            source = source.replace('"users"', f'"{language}-users"').replace("ann", language)
            (self.folder / "Tour.java").write_text(source)
            command = self.go_program("tour", source) if language == "go" else [*self.install_java(), self.folder / "Tour.java"]
            promised = "".join(line.partition(" // ")[2] + "\n" for line in source.splitlines() if "rintln(" in line and " // " in line)
            self.assertEqual(subprocess.check_output(command, text=True, env=os.environ), promised)


if __name__ == "__main__":
    unittest.main()
