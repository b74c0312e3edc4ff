"""What readers saw comes back: random keys of buckets of every kind, exported, backed up, or copied with the nodes' directories, and
brought into a cluster that knows nothing; then what an operator meets at night: a mistaken delete, other settings, large values."""

import base64
import json
import os
import random
import shutil
import subprocess
import tempfile
import threading
import time
import unittest

import harness

KEYS, ROUND = 240, 20
SETTINGS = {"EDDY_BUCKET_sessions_CONFLICT": "lww", "EDDY_BUCKET_short_TTL_MS": "3600000", "EDDY_BUCKET_short_CONFLICT": "lww"}
BUCKETS = ("carts", "sessions", "short", "redis")
SHORT_MS, LONG_MS = 4000, 3_000_000


class Told(harness.Cluster):
    """Its nodes have the buckets of SETTINGS."""

    def __init__(self, nodes, settings=None):
        super().__init__(nodes, start=False)
        for node in self.nodes:
            node.environment = SETTINGS if settings is None else settings
        try:
            self.start()
        except BaseException:
            self.close()
            raise


def write_at_once(cluster, names, make):
    """Each of two clients writes all keys, through a node of its own and at the same moments."""
    together = threading.Barrier(2)

    def run(node, number):
        with node.resp() as redis:
            for first in range(0, len(names), ROUND):
                together.wait(30)
                some = names[first:first + ROUND]
                for name in some:
                    redis.send(*make(name, number))
                for _ in some:
                    redis.receive()

    threads = [threading.Thread(target=run, args=(node, number)) for number, node in enumerate(cluster.nodes[:2])]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()


def fill(cluster, seed):
    """Random keys, whole bytes among them; gives their names."""
    chance = random.Random(seed)
    names = [(chance.choice(BUCKETS), bytes(chance.choices(b"abc\x00\xff\"\n' ", k=8)) + b"%d" % i) for i in range(KEYS)]

    def put(name, number):
        return ("EDDY.PUT", *name, chance.randbytes(chance.randrange(40)) + b"%d" % number,
                *chance.choice([(), (), ("PX", LONG_MS + chance.randrange(10**6)), ("PX", chance.randrange(1, SHORT_MS))]))

    write_at_once(cluster, names, put)
    with cluster.nodes[0].resp() as redis:
        for name in chance.sample(names, KEYS // 8):
            redis.ask("EDDY.DEL", *name)
        for bucket, key in chance.sample(names, KEYS // 4):
            if bucket == "redis":
                redis.ask("PERSIST", key)
    return names


def let_expire():
    """Until what lives for seconds does not any more."""
    end = time.monotonic() + SHORT_MS / 1000
    harness.wait_until(lambda: time.monotonic() > end, "short lives to end")


def read(cluster, names):
    """By name, what a plain reader gets: values with their expiry, and of the last writer's with its time."""
    found = {}
    keys = b"".join(json.dumps({"bucket": bucket, "key_base64": base64.b64encode(key).decode()}).encode() + b"\n" for bucket, key in names)
    ended = cluster.nodes[0].ctl("export", "--keys", "-", stdin=keys)
    assert ended.returncode == harness.OK, ended
    for line in ended.stdout.splitlines():
        entry = json.loads(line)
        values = [(value.get("value", value.get("value_base64")), value.get("expires_at_ms"),
                   value.get("written_at_ms") if entry["bucket"] != "carts" else None)
                  for value in entry.get("siblings", [entry])]
        found[(entry["bucket"], entry.get("key", entry.get("key_base64")))] = sorted(values, key=str)
    return found


class RoundTripTest(unittest.TestCase):
    def setUp(self):
        self.folder = tempfile.mkdtemp(prefix="eddy-round-")
        self.addCleanup(shutil.rmtree, self.folder)

    def expect_the_same(self, source, target, names):
        """Now, and when what lives for seconds has expired."""
        def both():
            # Between two equal readings of the source nothing has expired.
            before, there, after = read(source, names), read(target, names), read(source, names)
            return (before, there) if before == after else None

        before, there = harness.wait_until(both, "a moment in which nothing expires")
        self.assertEqual(there, before)
        let_expire()
        self.assertEqual(read(target, names), read(source, names))

    def test_everything_reads_the_same_in_a_cluster_that_knew_nothing(self):
        seed = random.randrange(10**6)
        with self.subTest(seed=seed), Told(3) as source:
            names = fill(source, seed)
            n1 = source.nodes[0]
            self.assertEqual(n1.ctl("backup", "create", self.folder).returncode, harness.OK)
            exported = n1.ctl("export", "--all-buckets")
            self.assertEqual(exported.returncode, harness.OK, exported)
            with Told(2) as target:
                imported = target.nodes[1].ctl("import", "-", stdin=exported.stdout)
                self.assertEqual(imported.returncode, harness.OK, imported)
                self.expect_the_same(source, target, names)
                again = target.nodes[0].ctl("import", "-", stdin=exported.stdout)
                self.assertEqual(again.returncode, harness.OK, again)
                self.assertEqual(read(target, names), read(source, names))
            with Told(2) as target:
                restored = target.nodes[0].ctl("backup", "restore", self.folder)
                self.assertEqual(restored.returncode, harness.OK, restored)
                self.assertRegex(restored.stderr, rb"\AThe record of this restore .*\n(.* expired since .*--shift-expiry\n)?\Z")
                self.assertEqual(read(target, names), read(source, names))

    def test_other_settings_are_named_first_and_keys_still_read_as_before(self):
        with Told(3) as source:
            names = [("sessions", b"s%d" % i) for i in range(KEYS)]
            write_at_once(source, names, lambda name, number: ("EDDY.PUT", *name, b"by %d" % number))
            self.assertEqual(source.nodes[0].ctl("backup", "create", self.folder).returncode, harness.OK)
            before = {name: value[0][0] for name, value in read(source, names).items()}
        with Told(1, {}) as target:
            restored = target.nodes[0].ctl("backup", "restore", self.folder, "--keep-settings")
            self.assertEqual(restored.returncode, harness.OK, restored)
            self.assertIn(b'[bucket.sessions] conflict = "lww"', restored.stderr)
            now = read(target, names)
            self.assertEqual({name: [value[0] for value in values] for name, values in now.items()},
                             {name: [value] for name, value in before.items()})

    def test_copies_of_the_nodes_directories_are_as_good_as_a_backup(self):
        with Told(3) as source:
            names = fill(source, 7)
            let_expire()
            before = read(source, names)
            copies = os.path.join(self.folder, "copies")
            for node, how in zip(source.nodes, (harness.Node.stop, harness.Node.kill, harness.Node.stop)):
                how(node)
            for node in source.nodes:
                shutil.copytree(node.directory, os.path.join(copies, node.name, "var", "lib", "eddy"))
        with Told(2) as target:
            restored = target.nodes[0].ctl("backup", "restore", copies)
            self.assertEqual(restored.returncode, harness.OK, restored)
            self.assertIn(b"n1, n2, n3", restored.stderr)
            self.assertEqual(read(target, names), before)
            shutil.rmtree(os.path.join(copies, "n2"))
            restored = target.nodes[0].ctl("backup", "restore", copies)
            self.assertIn(b"no copy of n2", restored.stderr)

    def test_a_mistaken_delete_is_undone_by_who_says_so(self):
        with Told(3) as cluster:
            n1 = cluster.nodes[0]
            names = [(bucket, b"%d" % i) for i in range(40) for bucket in ("carts", "sessions")]
            write_at_once(cluster, names, lambda name, number: ("EDDY.PUT", *name, b"by %d" % number, "PX", LONG_MS))
            before = read(cluster, names)
            self.assertEqual(n1.ctl("backup", "create", self.folder).returncode, harness.OK)
            with n1.resp() as redis:
                for name in names:
                    redis.ask("EDDY.DEL", *name)
            kept = n1.ctl("backup", "restore", self.folder)
            self.assertEqual(kept.returncode, harness.OK, kept)
            self.assertNotRegex(kept.stdout + kept.stderr, rb"\d keys? restored")
            self.assertIn(b"no keys restored, 80 deleted since", kept.stdout)
            self.assertEqual(read(cluster, names), {})
            # As it is proposed.
            proposed = kept.stderr.decode().split("deleted since the backup: ")[1].strip()
            self.assertIn("--over-deletes", proposed)
            ended = subprocess.run(["sh", "-c", proposed], capture_output=True, timeout=60,
                                   env={**os.environ, "PATH": "%s:%s" % (harness.BIN, os.environ["PATH"])})
            self.assertEqual(ended.returncode, harness.OK, ended)
            self.assertIn(b"80 keys restored", ended.stdout)
            self.assertEqual(read(cluster, names), before)

    def test_large_values_get_through(self):
        with harness.Cluster(3) as cluster:
            n1 = cluster.nodes[0]
            photo = os.path.join(self.folder, "photo")
            for i in range(12):
                with open(photo, "wb") as file:
                    file.write(random.randbytes(8_000_000))
                ended = n1.ctl("put", "p%d" % i, "--bucket", "photos", "--file", photo, "--timeout", "30s")
                self.assertEqual(ended.returncode, harness.OK, ended)
            exported = n1.ctl("export", "--bucket", "photos", seconds=300)
            self.assertEqual((exported.returncode, exported.stdout.count(b"\n")), (harness.OK, 12), exported.stderr)
            imported = n1.ctl("import", "-", "--into", "copies", stdin=exported.stdout, seconds=300)
            self.assertEqual(imported.returncode, harness.OK, imported)


if __name__ == "__main__":
    unittest.main(verbosity=2)
