"""The clients for Python and JavaScript, packed and installed as their users do it, against three nodes of which one dies."""

import concurrent.futures
import importlib
import os
import shutil
import subprocess
import sys
import tempfile
import unittest

import harness

ROOT = os.environ["EDDY_ROOT"]


def run(*words, **options):
    ended = subprocess.run(words, capture_output=True, text=True, timeout=120, **options)
    if ended.returncode != 0:
        raise AssertionError("%s: %s%s" % (words, ended.stdout, ended.stderr))
    return ended.stdout


def union(*more):
    """A merge of carts, which are lines."""
    return lambda carts: b"\n".join(sorted({line for cart in (*carts, *more) for line in cart.split(b"\n")}))


def install_for_python(folder):
    """From a copy, since setuptools builds beside its sources. Gives the folder that it is installed in."""
    sources = os.path.join(folder, "sources")
    installed = os.path.join(folder, "installed")
    shutil.copytree(os.path.join(ROOT, "client", "python"), sources)
    pip = [sys.executable, "-m", "pip", "--disable-pip-version-check"]
    run(*pip, "wheel", "--no-index", "--no-deps", "--no-build-isolation", "-w", folder, sources)
    (wheel,) = [name for name in os.listdir(folder) if name.endswith(".whl")]
    run(*pip, "install", "--no-index", "--no-deps", "--target", installed, os.path.join(folder, wheel))
    return installed


class HttpClientsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.installed = install_for_python(cls.enterClassContext(tempfile.TemporaryDirectory()))
        sys.path.insert(0, cls.installed)
        cls.eddy = importlib.import_module("eddy_client")

    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = folder.name
        self.cluster = harness.Cluster()
        self.addCleanup(self.cluster.close)
        self.nodes = [node.address for node in self.cluster.nodes]

    def test_the_client_for_python(self):
        self.assertTrue(os.path.exists(os.path.join(self.installed, "eddy_client", "py.typed")))
        eddy = self.eddy
        client = eddy.Client(self.nodes)
        self.addCleanup(client.close)

        self.assertEqual(client.get("carts", "ann").values, ())
        client.put("carts", "ann", "apples")
        client.put("carts", "ann", b"\xff")
        entry = client.get("carts", "ann")
        self.assertEqual(entry.values, (b"apples", b"\xff"))
        with self.assertRaisesRegex(eddy.EddyError, "merge `values`"):
            entry.value
        context = client.put("carts", "ann", "pears", context=entry.context)
        self.assertEqual(client.get("carts", "ann").value, b"pears")
        client.delete("carts", "ann", context=context)
        self.assertIsNone(client.get("carts", "ann").value)

        client.put("carts", "a/b\0 é", "1", if_absent=True)
        version = client.get("carts", "a/b\0 é").version
        client.put("carts", "a/b\0 é", "2", if_version=version)
        with self.assertRaises(eddy.Conflict) as conflict:
            client.put("carts", "a/b\0 é", "3", if_version=version)
        self.assertEqual(conflict.exception.version, client.get("carts", "a/b\0 é").version)
        self.assertEqual(list(client.keys("carts")), ["a/b\0 é".encode()])
        with self.assertRaisesRegex(eddy.EddyError, "255"):
            client.put("b" * 256, "key", "value")

        def add(k):
            if k == 20:
                self.cluster.nodes[0].kill()
            client.update("carts", "bob", union(b"item%d" % k))

        with concurrent.futures.ThreadPoolExecutor(6) as pool:
            list(pool.map(add, range(60)))
        client.update("carts", "bob", union())
        self.assertEqual(client.get("carts", "bob").value, union(*(b"item%d" % k for k in range(60)))(()))

        nobody = eddy.Client(self.nodes[0], timeout=0.3)
        with self.assertRaisesRegex(eddy.EddyError, "is a node running there"):
            nobody.get("carts", "bob")

    def install_for_javascript(self):
        sources = os.path.join(ROOT, "client", "javascript")
        if shutil.which("npm") is None:  # Debian's nodejs comes without it
            return shutil.copytree(sources, os.path.join(self.folder, "node_modules", "eddy-client"))
        package = run("npm", "pack", sources, cwd=self.folder).split()[-1]
        return run("npm", "install", "--offline", "--no-audit", "--no-fund", "./" + package, cwd=self.folder)

    def test_the_first_update_of_a_linearizable_key_is_not_lost(self):
        self.assertEqual(self.cluster.nodes[0].ctl("bucket", "create", "bank", "consistency=linearizable").returncode, harness.OK)
        for node in self.cluster.nodes:
            harness.wait_until(lambda node=node: b"bank" in node.ctl("bucket", "list").stdout, "the bucket")
        eddy = self.eddy
        with eddy.Client(self.nodes) as client:
            def after_another(_):
                client.update("bank", "ann", lambda _: "100")
                return "1"

            with self.assertRaises(eddy.EddyError) as refused:
                client.update("bank", "ann", after_another)
            self.assertEqual((refused.exception.code, client.get("bank", "ann").value), ("conflict", b"100"))
        script = """
            const client = new (require(process.argv[1]).Client)(process.argv[2]);
            (async () => {
              const { context } = await client.get("bank", "bob");
              await client.update("bank", "bob", () => "100");
              console.log(await client.put("bank", "bob", "1", { context }).catch((error) => error.code));
              client.close();
            })();"""
        self.assertEqual(run("node", "-e", script, os.path.join(ROOT, "client", "javascript"), self.nodes[0]), "conflict\n")

    def test_forked_workers_get_their_own_answers(self):
        eddy = self.eddy
        client = eddy.Client(self.nodes[0])
        self.addCleanup(client.close)
        for user in range(5):
            client.put("redis", "user%d" % user, "of %d" % user)

        def reads_its_own(user):
            return all(client.get("redis", "user%d" % user).value == b"of %d" % user for _ in range(150))

        workers = []
        for user in range(1, 5):
            workers.append(os.fork())
            if workers[-1] == 0:
                right = False
                try:
                    right = reads_its_own(user)
                    client.close()
                finally:
                    os._exit(0 if right else 1)
        in_parent = reads_its_own(0)
        self.assertEqual((in_parent, [os.waitpid(worker, 0)[1] for worker in workers]), (True, [0] * 4))

    def test_the_client_for_javascript(self):
        self.install_for_javascript()
        program = shutil.copy(os.path.join(ROOT, "tests", "cluster", "http_client.mjs"), self.folder)
        with subprocess.Popen(["node", program, *self.nodes], stdout=subprocess.PIPE, text=True) as process:
            self.assertEqual(process.stdout.readline(), "half\n")
            self.cluster.nodes[0].kill()
            self.assertEqual(process.stdout.read(), "all\n")
        self.assertEqual(process.returncode, 0)

    def test_a_list_that_people_change_without_a_network(self):
        self.install_for_javascript()
        program = shutil.copy(os.path.join(ROOT, "client", "examples", "list.mjs"), self.folder)

        def change(who, *words):
            return run("node", program, os.path.join(self.folder, who), *words)

        change("ann", "add", "milk")
        change("ann", "add", "old bread")
        change("ann", "sync", ",".join(self.nodes), "home")
        self.assertEqual(change("bob", "sync", ",".join(self.nodes), "home"), "milk\nold bread\n")
        change("ann", "add", "eggs")
        change("bob", "remove", "old bread")
        change("bob", "add", "milk")
        self.cluster.nodes[1].kill()
        for who in ("ann", "bob", "ann"):
            change(who, "sync", ",".join(self.nodes), "home")
        for who in ("ann", "bob"):
            self.assertEqual(change(who, "show"), "eggs\nmilk\nmilk\n")


if __name__ == "__main__":
    unittest.main(verbosity=2)
