"""Coming from elsewhere: what a real Redis holds, in its file or while it serves, is in the cluster afterwards, and so are writes that
went on meanwhile; a Riak is a mock of its documented HTTP API."""

import gzip
import http.server
import json
import os
import random
import shutil
import socket
import struct
import subprocess
import tempfile
import threading
import unittest
import urllib.parse
import zlib

import harness
import redis_data
from tests.cluster.redis.types_test import RedisServer

KEYS = 28  # that redis_data makes


def value_of(redis, key):
    """What a reader sees of a key, in any order that says nothing."""
    kind = redis.ask("TYPE", key)
    if kind == b"string" and (redis.ask("GET", key) or b"").startswith(b"HYLL"):
        kind = b"hyperloglog"
    ask = {
        b"none": lambda: None,
        b"string": lambda: redis.ask("GET", key),
        b"hyperloglog": lambda: redis.ask("PFCOUNT", key),
        b"list": lambda: redis.ask("LRANGE", key, 0, -1),
        b"set": lambda: sorted(redis.ask("SMEMBERS", key)),
        # The same score may be shown with another last digit.
        b"zset": lambda: [(member, float(score)) for member, score in zip(*[iter(redis.ask("ZRANGE", key, 0, -1, "WITHSCORES"))] * 2)],
        b"hash": lambda: sorted(zip(*[iter(redis.ask("HGETALL", key))] * 2)),
        b"stream": lambda: stream(redis, key),
    }
    return kind, ask[kind]()


def stream(redis, key):
    groups = redis.ask("XINFO", "GROUPS", key)
    pending = [redis.ask("XPENDING", key, group[1], "-", "+", 100) for group in groups]
    # Times since a delivery go on.
    return (redis.ask("XRANGE", key, "-", "+"), groups, [[entry[:2] + entry[3:] for entry in entries] for entries in pending],
            redis.ask("XINFO", "STREAM", key)[-12:-4])


def everything(redis):
    """All keys of all databases."""
    found = {}
    for database in range(16):
        redis.ask("SELECT", database)
        for key in redis.ask("KEYS", "*"):
            found[(database, key)] = (*value_of(redis, key), redis.ask("PEXPIRETIME", key))
    redis.ask("SELECT", 0)
    return found


class Importing(unittest.TestCase):
    def setUp(self):
        self.maxDiff = 4000
        self.cluster = harness.Cluster(3)
        self.addCleanup(self.cluster.close)
        self.node = self.cluster.nodes[0]
        self.folder = tempfile.mkdtemp(prefix="eddy-migrate-")
        self.addCleanup(shutil.rmtree, self.folder)

    def import_from(self, source, *words, code=harness.OK, **more):
        """The figures that it ends with."""
        ended = self.node.ctl("import", source, *words, "--json", **more)
        self.assertEqual(ended.returncode, code, ended)
        return json.loads(ended.stdout)

    def expect_the_same(self, theirs, slack_ms=0):
        """`slack_ms`: a running server tells how long a key has left, and that arrives some later."""
        with self.node.resp() as ours:
            there = everything(ours)
        here = everything(theirs)
        self.assertEqual(there.keys(), here.keys())
        for key, (kind, value, expiry) in here.items():
            self.assertEqual(there[key][:2], (kind, value), key)
            self.assertLessEqual(abs(there[key][2] - expiry), slack_ms, key)

    def path(self, name, content):
        path = os.path.join(self.folder, name)
        with open(path, "wb") as file:
            file.write(content)
        return path


class RedisTest(Importing):
    def test_a_file_of_redis(self):
        server = RedisServer()
        with server as theirs:
            redis_data.fill(theirs)
            theirs.ask("SET", "short", "gone soon", "PX", 1)
            harness.wait_until(lambda: theirs.ask("PTTL", "short") == -2, "a key to expire")
            theirs.ask("SAVE")
            with open(os.path.join(server.folder, "dump.rdb"), "rb") as file:
                dump = file.read()
            path = self.path("dump.rdb", dump)

            # Damaged: refused before anything is stored, with the place.
            for name, damaged, what in (("cut", dump[:5000], "byte 5,000: it ends here"),
                                        ("changed", dump[:3000] + bytes([dump[3000] ^ 1]) + dump[3001:], "byte ")):
                refused = self.node.ctl("import", self.path(name, damaged))
                self.assertNotEqual(refused.returncode, harness.OK)
                self.assertIn(what.encode(), refused.stderr)
                self.assertIn(b"nothing was stored", refused.stderr)
            with self.node.resp() as ours:
                self.assertEqual(ours.ask("DBSIZE"), 0)

            total = KEYS
            self.assertEqual(self.import_from(path, "--dry-run")["stored"], total)
            first = self.import_from(path)
            self.assertEqual((first["stored"], first["there"], first["failed"], first["complete"]), (total, 0, 0, True))
            self.expect_the_same(theirs)
            # Again, out of a pipe.
            again = self.import_from("-", stdin=dump)
            self.assertEqual((again["stored"], again["there"]), (0, total))
            rest = self.import_from(path, "--continue-from", "7", "--dry-run")
            self.assertEqual(rest["there"], total - 6)

            one_bucket = self.node.ctl("import", path, "--bucket", "copies")
            self.assertIn(b"--into copies", one_bucket.stderr)
            self.assertEqual(self.import_from(path, "--into", "copies")["stored"], total)

    def test_writes_that_go_on_meanwhile_are_not_lost(self):
        server = RedisServer()
        with server as theirs:
            redis_data.fill(theirs)
            theirs.ask("MSET", *(word for number in range(0, 3000, 2) for word in ("k%d" % number, number)))
            theirs.ask("CONFIG", "SET", "requirepass", "sesame:@")
            url = "redis://:%s@127.0.0.1:%d" % (urllib.parse.quote("sesame:@", safe=""), server.port)
            self.assertIn(b"NOAUTH", self.node.ctl("import", "redis://127.0.0.1:%d" % server.port).stderr)

            stop = threading.Event()

            def write():
                """An application that goes on until it is told to stop."""
                chance = random.Random(7)
                with harness.RespClient("127.0.0.1", server.port) as client:
                    client.ask("AUTH", "sesame:@")
                    while not stop.is_set():
                        key, number = "k%d" % chance.randrange(3000), chance.randrange(10**6)
                        command = chance.choice((("DEL", key), ("SET", key, number), ("SET", key, number, "EX", 10**6),
                                                 ("INCR", "hits"), ("RPUSH", "queue", number), ("LPOP", "queue"),
                                                 ("HSET", "h%d" % (number % 50), key, number), ("DEL", "h%d" % (number % 50)),
                                                 ("SADD", "s", number), ("SPOP", "s")))
                        client.ask(*command)

            application = threading.Thread(target=write)
            application.start()
            try:
                harness.wait_until(lambda: theirs.ask("EXISTS", "hits"), "the application to write")
                for _ in range(3):
                    self.import_from(url)
            finally:
                stop.set()
                application.join()
            last = self.import_from(url, "--delete", "--yes")
            self.assertGreater(last["there"], 0)
            self.expect_the_same(theirs, slack_ms=2000)

            # How one looks whether anything is missing.
            same = self.import_from(url, "--delete", "--dry-run")
            self.assertEqual((same["stored"], same["deleted"], same["there"]), (0, 0, theirs.ask("DBSIZE") + 1))
            theirs.ask("SET", "one more", "x")
            theirs.ask("DEL", "text")
            differs = self.import_from(url, "--delete", "--dry-run")
            self.assertEqual((differs["stored"], differs["deleted"]), (1, 1))
            with self.node.resp() as ours:
                self.assertEqual((ours.ask("GET", "text"), ours.ask("EXISTS", "one more")), (b"two apples", 0))

            # A server without keys is rather the wrong one.
            theirs.ask("FLUSHALL")
            refused = self.node.ctl("import", url, "--delete")
            self.assertIn(b"nothing was deleted", refused.stderr)
            with self.node.resp() as ours:
                self.assertGreater(ours.ask("DBSIZE"), 1000)

    def test_large_collections_are_as_quick_afterwards_as_small_ones(self):
        server = RedisServer()
        with server as theirs:
            add = "for i = 1, 30000, 1000 do local e = {} for j = i, i + 999 do e[#e + 1] = 'e' .. j %s end redis.call(ARGV[1], KEYS[1], unpack(e)) end"
            for command, key, more in (("SADD", "set", ""), ("RPUSH", "list", ""), ("HSET", "hash", "e[#e + 1] = j"), ("ZADD", "zset", "")):
                script = add % more if command != "ZADD" else add.replace("'e' .. j %s", "j e[#e + 1] = 'e' .. j")
                theirs.ask("EVAL", script, 1, key, command)
            theirs.ask("PEXPIREAT", "list", redis_data.FOREVER_MS)
            url = "redis://127.0.0.1:%d" % server.port
            self.assertEqual(self.import_from(url)["stored"], 4)
            self.expect_the_same(theirs, slack_ms=2000)
            self.assertEqual(self.import_from(url)["there"], 4)
            # What has changed takes the place of all that there was.
            for command in (("SREM", "set", "e7"), ("LSET", "list", 25000, "other"), ("HSET", "hash", "e29999", "other"), ("ZREM", "zset", "e1")):
                theirs.ask(*command)
            self.assertEqual(self.import_from(url)["stored"], 4)
            self.expect_the_same(theirs, slack_ms=2000)

    def test_a_source_that_ends_in_the_middle(self):
        server = RedisServer()
        with server as theirs, self.node.resp() as ours:
            for i in range(3000):
                theirs.send("SET", "k%d" % i, i)
            for _ in range(3000):
                theirs.receive()
            url = "redis://127.0.0.1:%d" % server.port
            importing = subprocess.Popen([harness.EDDYCTL, "import", url, "--rate", "500", "--json", "--node", self.node.address],
                                         stdout=subprocess.PIPE)
            harness.wait_until(lambda: ours.ask("DBSIZE") > 0, "the first keys")
            theirs.ask("CLIENT", "KILL", "TYPE", "normal", "SKIPME", "yes")
            figures = json.loads(importing.communicate(timeout=60)[0])
            self.assertEqual((importing.returncode, figures["complete"]), (harness.PARTIAL, False))
            self.assertIn("closed the connection", figures["error"])
            self.assertEqual(self.import_from(url)["there"], figures["stored"])

    def test_what_eddy_does_not_take_is_named_and_the_rest_goes_on(self):
        server = RedisServer()
        with server as theirs:
            theirs.ask("SET", "large", b"x" * (17 << 20))
            theirs.ask("SET", "k" * 70000, "long name")
            for i in range(9):
                theirs.ask("RPUSH", "films", bytes([65 + i]) * 8_000_000)
            for i in range(100):
                theirs.ask("SET", "n%d" % i, i)
            url = "redis://127.0.0.1:%d/0" % server.port
            errors = os.path.join(self.folder, "errors")
            ended = self.node.ctl("import", url, "--errors", errors)
            self.assertEqual(ended.returncode, harness.PARTIAL, ended)
            self.assertIn(b"'large' in bucket redis: too-large: the value has 17.0 MiB: the limit is 16.0 MiB", ended.stderr)
            self.assertIn(b"'films' in bucket redis: too-large: the list has more than 64.0 MiB", ended.stderr)
            self.assertIn(b"100 stored, 3 failed", ended.stdout)
            with open(errors, "rb") as file:
                self.assertEqual({json.loads(line)["key"][:5] for line in file}, {"large", "films", "kkkkk"})

    def test_a_redis_behind_tls(self):
        certificate, key = (os.path.join(self.folder, name) for name in ("cert.pem", "key.pem"))
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-days", "2",
                        "-keyout", key, "-out", certificate, "-subj", "/CN=localhost", "-addext", "subjectAltName=IP:127.0.0.1"],
                       check=True, capture_output=True)
        server = RedisServer()
        with server as theirs:
            theirs.ask("SET", "text", "two apples")
            with socket.socket() as reserved:  # so that no other test takes the port before Redis listens
                reserved.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
                reserved.bind(("127.0.0.1", 0))
                port = reserved.getsockname()[1]
                theirs.ask("CONFIG", "SET", "tls-cert-file", certificate, "tls-key-file", key, "tls-auth-clients", "no", "tls-port", port)
            url = "rediss://127.0.0.1:%d" % port
            self.assertNotEqual(self.node.ctl("import", url).returncode, harness.OK)
            os.environ["SSL_CERT_FILE"] = certificate
            try:
                self.assertEqual(self.import_from(url)["stored"], 1)
            finally:
                del os.environ["SSL_CERT_FILE"]

    def test_a_file_larger_than_the_memory_that_it_takes(self):
        path = os.path.join(self.folder, "large.rdb")
        value = random.randbytes(1 << 20)
        with open(path, "wb") as file:
            file.write(b"REDIS0011\xfe\x00")
            for i in range(400):
                # All but a few have expired, so that it is the file that takes the time.
                expiry = redis_data.FOREVER_MS if i % 100 == 0 else 10**12
                file.write(b"\xfc" + struct.pack("<Q", expiry) + b"\x00\x04%04d\x80" % i + struct.pack(">I", len(value)) + value)
            file.write(b"\xff" + bytes(8))
        process = subprocess.Popen([harness.EDDYCTL, "import", path, "--json", "--node", self.node.address], stdout=subprocess.PIPE)
        with process.stdout:
            figures = json.loads(process.stdout.read())
        _, status, used = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
        self.assertEqual((process.returncode, figures["stored"], figures["expired"]), (harness.OK, 4, 396))
        self.assertLess(used.ru_maxrss, 150_000, "KiB, of a file of 400 MiB")


class Riak(http.server.BaseHTTPRequestHandler):
    """As docs.riak.com describes its HTTP API: lists of buckets and keys, objects, siblings, deleted ones."""

    protocol_version = "HTTP/1.1"
    buckets = {}  # name: {key: values}; none: it was deleted. A function in their place answers the request.

    def log_message(self, *_):
        pass

    def answer(self, status, kind, body, encoding=None, vclock=True):
        self.send_response(status)
        self.send_header("Content-Type", kind)
        if encoding:
            self.send_header("Content-Encoding", encoding)
        if vclock:
            self.send_header("X-Riak-Vclock", "a85hYGBgzGDKBVIcR4M2cgczH7HPYEpkzGNlsP/VfYYvCwA=")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_GET(self):
        url = urllib.parse.urlsplit(self.path)
        parts = [urllib.parse.unquote(part) for part in url.path.split("/")[1:]]
        parts = parts[2:] if parts[0] == "types" else parts
        query = dict(urllib.parse.parse_qsl(url.query))
        if url.path == "/buckets" and query["buckets"] == "true":
            return self.answer(200, "application/json", json.dumps({"buckets": list(self.buckets)}).encode())
        keys = self.buckets.get(parts[1], {})
        if parts[2:] == ["keys"] and query["keys"] == "stream":
            self.send_response(200)
            self.send_header("Content-Type", "application/json")
            self.send_header("Transfer-Encoding", "chunked")
            self.end_headers()
            names = list(keys)
            text = "".join(json.dumps({"keys": names[first:first + 7]}) for first in range(0, len(names) + 1, 7)).encode()
            if parts[1] == "unlistable" or int(query.get("timeout", 60_000)) < 3_600_000:
                text += b'{"error":"timeout"}'
            for first in range(0, len(text), 50):
                chunk = text[first:first + 50]
                self.wfile.write(b"%x\r\n%s\r\n" % (len(chunk), chunk))
            self.wfile.write(b"0\r\n\r\n")
            return None
        values = keys.get(parts[3], [])
        if callable(values):
            return values(self, query)
        if not values:
            return self.answer(404, "text/plain", b"not found\n")
        if len(values) == 1:
            return self.answer(200, "application/octet-stream", values[0])
        if not self.headers["Accept"].startswith("multipart/mixed"):
            return self.answer(300, "text/plain", b"Siblings:\n16vic4eU9ny46o4KPiDz1f\n")
        body = b"".join(b"\r\n--YinLMzyUR9feB17okMytgKsylvh\r\nContent-Type: text/plain\r\nEtag: %d\r\n"
                        b"Last-Modified: Wed, 10 Mar 2010 18:00:%02d GMT\r\n%s\r\n%s"
                        % (i, 59 - i, b"" if value is not None else b"X-Riak-Deleted: true\r\n", value or b"")
                        for i, value in enumerate(values))
        return self.answer(300, "multipart/mixed; boundary=YinLMzyUR9feB17okMytgKsylvh", body + b"\r\n--YinLMzyUR9feB17okMytgKsylvh--\r\n")


class RiakTest(Importing):
    def serve(self):
        """The URL of a mock that ends with the test."""
        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Riak)
        threading.Thread(target=server.serve_forever).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        return "riak://127.0.0.1:%d" % server.server_address[1]

    def test_every_listed_object_arrives_or_is_named(self):
        def answers(*reply, **more):
            return lambda riak, _: riak.answer(*reply, **more)

        def on_one_replica(riak, query):
            if query.get("notfound_ok") != "false":
                return riak.answer(404, "text/plain", b"not found\n", vclock=False)
            if query.get("r") != "1":
                return riak.answer(503, "text/plain", b"R-value unsatisfied: 1/2\n", vclock=False)
            return riak.answer(200, "text/plain", b"apples")

        sibling = b"\r\n--x\r\nContent-Encoding: gzip\r\n\r\n%s\r\n--x--\r\n" % gzip.compress(b"apples")
        arrive = {"one replica": on_one_replica,
                  "..": [b"apples"],
                  "gzip": answers(200, "text/plain", gzip.compress(b"app") + gzip.compress(b"les"), "gzip"),
                  "deflate": answers(200, "text/plain", zlib.compress(b"apples"), "deflate"),
                  "raw deflate": answers(200, "text/plain", zlib.compress(b"apples", wbits=-15), "deflate"),
                  "sibling": answers(300, "multipart/mixed; boundary=x", sibling)}
        left = {"replicas down": answers(404, "text/plain", b"not found\n", vclock=False),
                "brotli": answers(200, "text/plain", b"?", "br"),
                "truncated": answers(200, "text/plain", gzip.compress(b"apples")[:-3], "gzip"),
                "too large": answers(200, "text/plain", gzip.compress(bytes(17 << 20)), "gzip")}
        Riak.buckets = {"left": left, "counters": {"c%d" % i: answers(200, "application/riak_hll", b"E\x01") for i in range(150)},
                        "unlistable": {"listed": [b"x"]}, "arrive": arrive}
        ended = self.node.ctl("import", self.serve(), "--json")
        figures = json.loads(ended.stdout)
        self.assertEqual((ended.returncode, figures["stored"], figures["failed"], figures["unsupported_types"]),
                         (harness.PARTIAL, len(arrive) + 1, len(left) + 150, {"riak_hll": 150}))
        self.assertIn("'unlistable'", figures["left_out"][0])
        for key in left:
            self.assertIn("'%s' in bucket left" % key, ended.stderr.decode())
        for key in arrive:
            self.assertEqual(self.node.get(key, "--bucket", "arrive"), "apples", key)

    def test_content_types_and_metadata_arrive_in_a_bucket_that_keeps_them(self):
        def siblings(*heads):
            body = b"".join(b"\r\n--x\r\n%s\r\n\r\napples" % head for head in heads) + b"\r\n--x--\r\n"
            return lambda riak, _: riak.answer(300, "multipart/mixed; boundary=x", body)

        Riak.buckets = {"described": {"k": siblings(b"Content-Type: text/plain\r\nX-Riak-Meta-Owner: J\xc3\xbcrgen", b"Content-Type: text/css"),
                                      "too much": siblings(b"X-Riak-Meta-Notes: " + b"x" * 3000)}}
        url = self.serve()
        for bucket, keeps in (("plain", "false"), ("described", "true")):
            self.assertEqual(self.node.ctl("bucket", "create", bucket, f"metadata={keeps}").returncode, harness.OK)
        self.cluster.wait_for_settings()
        self.assertIn("metadata=true", self.import_from(url, "--into", "plain")["warnings"][0])
        self.assertEqual(self.import_from(url, code=harness.PARTIAL)["stored"], 1)
        shown = json.loads(self.node.ctl("get", "--bucket", "described", "k", "--all", "--json").stdout)["siblings"]
        self.assertEqual({each["content_type"]: each.get("metadata") for each in shown}, {"text/plain": {"owner": "Jürgen"}, "text/css": None})

    def test_counters_sets_maps_and_indexes_arrive(self):
        def typed(kind, value):
            shown = json.dumps({"type": kind, "value": value}).encode()
            return lambda riak, _: riak.answer(200, *(("application/json", shown) if "/datatypes/" in riak.path else (f"application/riak_{kind}", b"?")))

        heads = b"X-Riak-Index-Age_int: 31\r\nX-Riak-Index-Age_int: -2\r\nX-Riak-Index-Other_bin: a, b\r\nOwner: ann"
        Riak.buckets = {"typed": {
            "counter": typed("counter", -5), "set": typed("set", ["a", "b"]),
            "map": typed("map", {"name_register": "Ann", "home_map": {"visits_counter": 2, "on_flag": True}, "tags_set": ["x"]}),
            "indexed": lambda riak, _: riak.answer(300, "multipart/mixed; boundary=x", b"\r\n--x\r\n%s\r\n\r\nv\r\n--x--\r\n" % heads)}}
        self.node.ctl("bucket", "create", "typed", "indexes=age_int:ordered")
        figures = json.loads(self.node.ctl("import", self.serve() + "/maps/typed", "--json").stdout)
        self.assertEqual((figures["stored"], [said.split(" ", 6)[:6] for said in figures["left_out"]]),
                         (4, [["1", "terms", "of", "the", "index", "'age_int'"], ["2", "terms", "of", "the", "index", "'other_bin',"]]))
        self.assertEqual([json.loads(self.node.get(key, "--bucket", "typed")) for key in ("counter", "set", "map")],
                         [-5, ["a", "b"], {"name": "Ann", "home.visits": "2", "home.on": "true", "tags.x": "true"}])
        found = json.loads(self.node.ctl("find", "age_int", "%020d" % 31, "--bucket", "typed", "--json").stdout)
        self.assertEqual((found["key"], found["metadata"]), ("indexed", {"owner": "ann"}))

    def test_a_riak_with_siblings(self):
        Riak.buckets = {
            "photos/of cats": {"k%d é/" % i: [random.randbytes(3000)] for i in range(200)},
            "carts": {"ann": [b"two apples", b"a pear\r\n", None], "bob": [], "cleo": [b""]},
        }
        url = self.serve()
        figures = self.import_from(url)
        self.assertEqual((figures["stored"], figures["failed"]), (202, 0))
        self.assertEqual(self.import_from(url)["there"], 202)
        self.assertEqual(self.import_from(url + "/carts", "--into", "copies")["stored"], 2)
        with self.node.resp() as ours:
            for key, values in Riak.buckets["photos/of cats"].items():
                self.assertEqual(ours.ask("EDDY.GET", "photos/of cats", key)[1], values)
            self.assertEqual(sorted(ours.ask("EDDY.GET", "carts", "ann")[1]), [b"a pear\r\n", b"two apples"])
            self.assertEqual(ours.ask("EDDY.GET", "carts", "bob")[1], [])
            self.assertEqual(ours.ask("EDDY.GET", "copies", "cleo")[1], [b""])


if __name__ == "__main__":
    unittest.main(verbosity=2)
