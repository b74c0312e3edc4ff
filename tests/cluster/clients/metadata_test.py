"""Content types and metadata on every interface, and reads that need no value."""

import json
import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

import harness
import toolchains
from browser import Page, find_chromium
from http_keys_support import ask

ROOT = pathlib.Path(os.environ["EDDY_ROOT"])
sys.path.insert(0, str(ROOT / "client/python"))
from eddy_client import Client, EddyError  # noqa: E402

PAGE = {"Content-Type": "text/html; charset=utf-8", "X-Eddy-Meta-Owner": "ann"}
DESCRIBED = (PAGE["Content-Type"], "ann")
PLAIN = ("application/octet-stream", None)
# By name, the properties and the number of the Redis database.
BUCKETS = {"redis:1": (("conflict=siblings", "log=false"), 1), "redis:2": (("conflict=lww", "log=false"), 2),
           "redis:3": (("consistency=linearizable", "log=false"), 3), "redis:4": (("log=true",), 4)}
JAVASCRIPT = """
const client = new (require(process.argv[1]).Client)(process.argv[2]);
const refusal = (bucket, metadata) => client.put(bucket, "js", "v", { metadata }).catch((error) => error.code);
client.put("pages", "js", "v", { contentType: "text/plain", metadata: { City: "Forlì à" } })
  .then(() => client.update("pages", "js", () => "w"))
  .then(() => Promise.all([client.get("pages", "js"), refusal("bare", { a: "b" }), refusal("pages", { a: "b\\r\\nc: d" })]))
  .then(([{ contentType, metadata }, ...codes]) => console.log(JSON.stringify([contentType, metadata, codes])))
  .finally(() => client.close());
"""


def setUpModule():
    global cluster, n1, n2
    # Four nodes, so that each forwards some keys.
    cluster = unittest.enterModuleContext(harness.Cluster(4))
    n1, n2 = cluster.nodes[:2]
    ctl("bucket", "create", "bare", "metadata=false", "--yes", "--wait")
    create("pages")
    for bucket, (properties, _) in BUCKETS.items():
        create(bucket, *properties)


def ctl(*words, **more):
    ended = n1.ctl(*words, **more)
    assert ended.returncode == harness.OK, ended
    return ended


def create(bucket, *properties):
    ctl("bucket", "create", bucket, "metadata=true", *properties, "--yes", "--wait")
    for node in cluster.nodes:
        harness.wait_until(lambda node=node: ask(node, "PUT", f"{bucket}/ready?metadata=true", "v", PAGE).status == 204, bucket)


def described(target, node=None):
    headers = ask(node or n2, "GET", target).headers
    return headers["Content-Type"], headers["X-Eddy-Meta-Owner"]


class KeyCase(unittest.TestCase):
    def put(self, target, value, headers=PAGE):
        reply = ask(n1, "PUT", target, value, headers)
        self.assertEqual(reply.status, 204, reply.body)


class MetadataTest(KeyCase):
    def test_a_bucket_keeps_it_by_default(self):
        self.put("default/k", "v")
        self.assertEqual(described("default/k"), DESCRIBED)

    def test_a_bucket_with_metadata_false_ignores_it_unless_the_client_insists(self):
        self.put("bare/k", "v", {**PAGE, "X-Eddy-Meta-Large": "x" * 5000})
        self.assertEqual(described("bare/k"), PLAIN)
        self.assertIn(b"metadata=true", ask(n1, "PUT", "bare/k?metadata=true", "v", PAGE).body)
        self.assertIn(b"metadata=true", n1.ctl("put", "--bucket", "bare", "k", "v", "--meta", "a=b").stderr)

    def test_every_kind_of_bucket_keeps_it_until_the_value_is_replaced(self):
        for bucket, (_, database) in BUCKETS.items():
            with self.subTest(bucket), n2.resp() as redis:
                self.put(f"{bucket}/k?ttl=1h", "1")
                self.assertEqual([described(f"{bucket}/k", node) for node in cluster.nodes], [DESCRIBED] * 4)
                redis.ask("SELECT", database)
                self.assertTrue(0 < redis.ask("TTL", "k") <= 3600)
                for command in (("GET", "k"), ("PERSIST", "k"), ("APPEND", "k", "0"), ("INCR", "k"), ("EXPIRE", "k", 900),
                                ("EVAL", "redis.call('APPEND', KEYS[1], '0') return redis.call('EXPIRE', KEYS[1], 800)", 1, "k")):
                    redis.ask(*command)
                    self.assertEqual(described(f"{bucket}/k"), DESCRIBED, command)
                self.assertEqual(redis.ask("GET", "k"), b"110")
                tag = ask(n1, "HEAD", f"{bucket}/k").headers["ETag"]
                self.put(f"{bucket}/k", "2", {"If-Match": tag, "Content-Type": "text/css"})
                self.assertEqual(described(f"{bucket}/k"), ("text/css", None))
                redis.ask("GETSET", "k", "3")
                self.assertEqual(described(f"{bucket}/k"), PLAIN)

    def test_a_key_that_was_a_large_collection_keeps_it(self):
        for bucket in ("redis:2", "redis:3", "redis:4"):
            with self.subTest(bucket), n1.resp() as redis:
                redis.ask("SELECT", BUCKETS[bucket][1])
                redis.ask("SADD", "was large", *range(600))
                self.put(f"{bucket}/was%20large", "v")
                redis.ask("APPEND", "was large", "w")
                self.assertEqual((described(f"{bucket}/was%20large"), redis.ask("GET", "was large")), (DESCRIBED, b"vw"))

    def test_siblings_are_equal_only_with_equal_metadata(self):
        for _ in range(3):
            self.put("pages/equal?w=3", "v")
        self.assertEqual(len(ask(n2, "GET", "pages/equal?all=true").json()["siblings"]), 1)
        self.put("pages/equal?w=3", "v", {"X-Eddy-Meta-Owner": "bob"})
        conflict = ask(n2, "GET", "pages/equal")
        shown = {each["metadata"]["owner"]: each.get("content_type") for each in conflict.json()["siblings"]}
        self.assertEqual((conflict.status, shown), (409, {"ann": PAGE["Content-Type"], "bob": None}))

    def test_the_limits(self):
        for headers, status in (({"X-Eddy-Meta-A": "x" * 2047}, 204), ({"X-Eddy-Meta-A": "x" * 2048}, 413),
                                ({f"X-Eddy-Meta-{i}": "x" for i in range(64)}, 204), ({f"X-Eddy-Meta-{i}": "x" for i in range(65)}, 413),
                                ({"Content-Type": "x" * 255}, 204), ({"Content-Type": "x" * 256}, 413),
                                ({"X-Eddy-Meta-": "x"}, 400), ({"X-Eddy-Meta-A": b"\xff"}, 400)):
            self.assertEqual(ask(n1, "PUT", "pages/limits", "v", headers).status, status, str(headers)[:40])

    def test_a_stored_value_runs_no_script_and_adds_no_header(self):
        for kind in ("text/html", "image/svg+xml", "Multipart/X-Mixed-Replace; boundary=a"):
            self.put("redis:2/script", "<script>alert(1)</script>" * 20, {"Content-Type": kind})
            for method in ("GET", "HEAD"):
                headers = ask(n2, method, "redis:2/script").headers
                self.assertRegex(headers["Content-Security-Policy"], "^sandbox; default-src 'none'")
                self.assertEqual(headers["X-Content-Type-Options"], "nosniff")
                self.assertEqual(headers["Content-Disposition"], "attachment" if "boundary" in kind else None)
        for flags in (("--meta", "a=b\r\nSet-Cookie: c"), ("--meta", "a: b\nc=d"), ("--content-type", "a\nb: c")):
            self.assertEqual(n1.ctl("put", "--bucket", "pages", "header", "v", *flags).returncode, harness.USAGE, flags)
        line = {"bucket": "pages", "key": "header", "value": "v", "written_at_ms": 1, "metadata": {"a": "b\r\nc: d"}}
        self.assertEqual(n1.ctl("import", "-", stdin=json.dumps(line).encode()).returncode, harness.PARTIAL)
        self.assertEqual(ask(n2, "GET", "pages/header").status, 404)

    @unittest.skipUnless(find_chromium(), "Chromium is not installed")
    def test_a_browser_shows_a_stored_page_and_image_without_their_scripts(self):
        content = "<text id='shown'>stored</text><script>document.getElementById('shown').textContent = 'ran'</script>"
        with Page() as page:
            for name, kind, value in (("page", "text/html", content),
                                      ("image", "image/svg+xml", f"<svg xmlns='http://www.w3.org/2000/svg'>{content}</svg>")):
                self.put(f"pages/{name}", value, {"Content-Type": kind})
                page.open(f"http://{n2.address}:{harness.HTTP}/kv/pages/{name}")
                page.wait(f"location.pathname.endsWith('{name}') && document.readyState === 'complete'")
                self.assertEqual(page.run("[document.getElementById('shown').textContent, origin]"), ["stored", "null"], kind)

    def test_eddyctl_export_import_and_restore(self):
        create("saved")
        create("copy")
        ctl("put", "--bucket", "saved", "k", "v", "--content-type", PAGE["Content-Type"], "--meta", "Owner=ann", "--if-version", "none")
        shown = json.loads(ctl("get", "--bucket", "saved", "k", "--json").stdout)
        self.assertEqual((shown["content_type"], shown["metadata"]["owner"]), DESCRIBED)
        self.assertIn(b"meta owner=", ctl("get", "--bucket", "saved", "k", "--all").stdout)
        exported = ctl("export", "--bucket", "saved").stdout
        ctl("import", "-", "--into", "copy", stdin=exported)
        self.assertEqual(described("copy/k"), DESCRIBED)
        self.assertIn(b"metadata=true", ctl("import", "-", "--into", "bare", stdin=exported).stderr)
        with tempfile.TemporaryDirectory() as folder:
            ctl("backup", "create", folder)
            ctl("put", "--bucket", "saved", "k", "v", "--meta", "owner=bob")
            ctl("backup", "restore", folder, "--bucket", "saved", "--overwrite", "--yes")
        self.assertEqual(described("saved/k"), DESCRIBED)

    def test_a_repaired_replica_has_it(self):
        create("everywhere", "n=4")
        behind = cluster.nodes[3]
        behind.stop()
        self.put("everywhere/k?sloppy=false", "v")
        behind.restart()
        ctl("repair", "--all", "--wait")
        self.assertEqual(described("everywhere/k?r=1", behind), DESCRIBED)

    def test_python(self):
        with Client(n1.address) as client:
            client.put("pages", "py", "v", content_type="text/plain", metadata={"City": "Forlì à"})
            client.put("pages", "py", "a sibling without any")
            client.update("pages", "py", b"+".join)
            entry = client.get("pages", "py")
            self.assertEqual((len(entry.values), entry.content_type, entry.metadata), (1, "text/plain", {"city": "Forlì à"}))
            client.put("pages", "py", "v", context=entry.context)
            self.assertEqual((client.get("pages", "py").content_type, client.get("pages", "py").metadata), (None, {}))
            self.assertRaisesRegex(EddyError, "metadata=true", client.put, "bare", "py", "v", content_type="text/plain")
            self.assertRaisesRegex(EddyError, "control", client.put, "pages", "py", "v", metadata={"a": "b\r\nc: d"})

    def test_javascript(self):
        toolchains.require("node")
        ended = subprocess.run(["node", "-e", JAVASCRIPT, ROOT / "client/javascript", n2.address], capture_output=True, timeout=60)
        self.assertEqual(json.loads(ended.stdout or "null"), ["text/plain", {"city": "Forlì à"}, ["invalid-argument"] * 2], ended.stderr)


class RegionsTest(unittest.TestCase):
    def test_it_arrives_in_another_region(self):
        regions = self.enterContext(harness.Cluster(2, start=False, environment={"EDDY_BACKGROUND_ANTI_ENTROPY_SECONDS": "0"}))
        eu, us = regions.nodes
        eu.region, us.region = "eu", "us"
        regions.start()
        self.assertEqual(eu.ctl("bucket", "create", "pages", "metadata=true").returncode, harness.OK)
        regions.wait_for_settings()
        self.assertEqual(ask(eu, "PUT", "pages/k", "v", PAGE).status, 204)
        harness.wait_until(lambda: ask(us, "GET", "pages/k").status == 200, "the value")
        eu.kill()
        self.assertEqual(described("pages/k", us), DESCRIBED)


class OutlineTest(KeyCase):
    BYTES = 400_000

    def assert_moves_nothing(self, method, target, headers, status):
        """Returns a reply of each node. A hedged read or background traffic costs another attempt, whereas a node that sends the
        value to the one that has forwarded the request never passes."""
        def written():
            return sum(node["counters"]["peer_bytes_written"] for node in json.loads(n1.ctl("status", "--json").stdout)["nodes"])

        def replies_without_the_value():
            before = written()
            replies = [ask(node, method, target, headers=headers) for node in cluster.nodes]
            self.assertEqual([reply.status for reply in replies], [status] * 4)
            return replies if written() - before < self.BYTES / 2 else None

        return harness.wait_until(replies_without_the_value, f"{method} of {target} not to move the value")

    def assert_outlined(self, target, names):
        # A replica that was late for the write gets the value as a hint too.
        harness.wait_until(lambda: not json.loads(ctl("hints", "--json").stdout)["hints"], "the hints")
        ctl("repair", "--all", "--wait")
        whole = ask(n1, "GET", target)
        for reply in self.assert_moves_nothing("HEAD", target, {}, whole.status):
            self.assertEqual([reply.headers[name] for name in names], [whole.headers[name] for name in names])
        if whole.status == 200:
            for tags in (f'"0123456789abcdef", W/{whole.headers["ETag"]}', "*"):
                self.assert_moves_nothing("GET", target, {"If-None-Match": tags}, 304)
        for node in cluster.nodes:
            self.assertEqual(ask(node, "GET", target, headers={"If-None-Match": '"0123456789abcdef"'}).body[-100:], whole.body[-100:])

    def test_a_value(self):
        for bucket in BUCKETS:
            with self.subTest(bucket):
                self.put(f"{bucket}/large?ttl=1h", os.urandom(self.BYTES))
                self.assert_outlined(f"{bucket}/large", ("ETag", "Content-Length", "Content-Type", "X-Eddy-Meta-Owner",
                                                         "X-Eddy-Expires-At-Ms", "X-Eddy-Context"))

    def test_equal_and_different_siblings(self):
        value = os.urandom(self.BYTES)
        self.put("pages/large?w=3", value)
        self.put("pages/large?w=3&ttl=1h", value)
        self.assert_outlined("pages/large", ("ETag", "Content-Length", "X-Eddy-Expires-At-Ms"))
        self.put("pages/large?w=3", "another")
        self.assert_outlined("pages/large", ("Content-Type", "X-Eddy-Context"))
        self.assertEqual(len(ask(n1, "GET", "pages/large", headers={"If-None-Match": "*"}).json()["siblings"]), 2)

    def test_collections(self):
        with n1.resp() as redis:
            for fields in (4, 400):
                redis.ask("HSET", f"hash{fields}", *(word for i in range(fields) for word in (i, "x" * (self.BYTES // fields))))
                self.assert_outlined(f"redis/hash{fields}", ("ETag", "Content-Type", "X-Eddy-Type"))


class LargeCollectionContextTest(unittest.TestCase):
    def test_a_context_deletes_nothing_that_was_written_after_its_read(self):
        for bucket, (_, database) in BUCKETS.items():
            for node in cluster.nodes:
                with self.subTest(bucket=bucket, node=node.address), n1.resp() as redis:
                    key = f"grown-{node.address}"

                    def read_context():
                        return {"X-Eddy-Context": ask(node, "HEAD", f"{bucket}/{key}").headers["X-Eddy-Context"]}

                    def delete(context):
                        return ask(node, "DELETE", f"{bucket}/{key}", headers=context).status

                    redis.ask("SELECT", database)
                    redis.ask("HSET", key, *range(2000))
                    outdated = read_context()
                    redis.ask("HSET", key, "late", 1)
                    self.assertEqual((delete(outdated), redis.ask("HLEN", key)), (409, 1001))
                    current = read_context()
                    self.assertEqual((delete(current), redis.ask("HLEN", key)), (204, 0))
                    redis.ask("RPUSH", key, "again")
                    self.assertEqual((delete(current), redis.ask("LLEN", key)), (409, 1))


if __name__ == "__main__":
    unittest.main()
