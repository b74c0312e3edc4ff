"""Bytes of a stopped node's files are flipped: it starts, never answers 'absent' for what it lost, says so, and gets it
back from the others; and where a log was cut off, or files were written anew, likewise."""

import glob
import json
import os
import pathlib
import socket
import unittest

import harness

KEYS = 3000
MEND_SECONDS = 90


def size_without_padding(log):
    with open(log, "rb") as file:
        return len(file.read().rstrip(b"\0"))


def flip(path, offset):
    with open(path, "r+b") as file:
        file.seek(offset)
        byte = file.read(1)
        file.seek(offset)
        file.write(bytes([byte[0] ^ 0x40]))


def lose(path, offset):
    """What a sector that cannot be read any more leaves."""
    with open(path, "r+b") as file:
        file.seek(offset)
        file.write(bytes(512))


class RotTest(unittest.TestCase):
    def fill(self, cluster):
        path = os.path.join(cluster.folder, "keys.jsonl")
        with open(path, "w", encoding="ascii") as file:
            for i in range(KEYS):
                file.write(json.dumps({"bucket": "default", "key": "k%d" % i, "value": "%d-" % i + "x" * 500}) + "\n")
        self.assertEqual(cluster.nodes[0].ctl("import", path).returncode, harness.OK)
        # Of the three replicas two make an import; here all three are to have everything.
        ended = cluster.nodes[0].ctl("repair", "--all", "--wait", seconds=120)
        self.assertEqual(ended.returncode, harness.OK, ended)

    def now(self, node, name):
        status = json.loads(node.ctl("status", "--json").stdout)
        mine = next(each for each in status["nodes"] if each["name"] == node.name)
        return mine.get("counters", {}).get(name)

    def assert_all_there(self, node):
        """Every key, read through this node: some other value, or none, would be a lie."""
        node.assert_holds({"k%d" % i: "%d-" % i + "x" * 500 for i in range(0, KEYS, 7)})

    def mended(self, node):
        return self.now(node, "now_damaged_ranges") == 0

    def alone(self, cluster, node):
        """What the node itself holds, shown while the others are down."""
        for other in cluster.nodes:
            if other is not node:
                other.stop()
        shown = node.ctl("export", "-r", "1", "--direct")
        self.assertIn(shown.returncode, (harness.OK, harness.PARTIAL), shown.stderr[-500:])
        return len(shown.stdout.splitlines())

    def test_a_rotten_table_is_written_anew_and_filled_by_the_others(self):
        with harness.Cluster(3) as cluster:
            self.fill(cluster)
            n3 = cluster.nodes[2]
            self.assertEqual(n3.stop(), harness.STOPPED)
            table = harness.largest_table(n3.directory)
            size = os.path.getsize(table)
            for part in (3, 5, 8):
                flip(table, size * part // 10)
            corrupt = pathlib.Path(table).read_bytes()
            manager = self.enterContext(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK))
            manager.bind("\0" + cluster.folder[-80:])
            n3.environment = {**n3.environment, "NOTIFY_SOCKET": "@" + cluster.folder[-80:]}
            n3.start()
            # Its trees, built at the start, find it; or a client does.
            harness.wait_until(lambda: "corrupt files were rewritten" in n3.log(), "the salvage", MEND_SECONDS)
            n3.wait_ready()
            self.assertIn("reopens its data directory", n3.log())
            self.assert_all_there(n3)
            harness.wait_until(lambda: self.mended(n3), "the mending", MEND_SECONDS)
            self.assertGreater(self.now(n3, "partitions_mended"), 0)
            self.assertIn("records have been repaired from the other replicas", n3.log())
            self.assertIsNone(n3.process.poll())
            # After STOPPING=1, systemd would kill the node.
            self.assertEqual([manager.recv(100), manager.recv(100)], [b"READY=1"] * 2)
            self.assertEqual(pathlib.Path(n3.directory, "corrupt", os.path.basename(table)).read_bytes(), corrupt)
            self.assertEqual(self.alone(cluster, n3), KEYS)

    def assert_reports_loss(self, node, bucket, named):
        """Corrupts a block among keys of the bucket, of which the node has the only replica."""
        with node.resp() as client:
            for i in range(100):
                client.ask("EDDY.PUT", bucket, "k%d" % i, "x" * 2000)
        self.assertEqual(node.stop(), harness.STOPPED)
        for table in pathlib.Path(node.directory).glob("*.sst"):
            if (offset := table.read_bytes().find(b"x" * 2000)) >= 0:
                flip(table, offset)
        pathlib.Path(node.directory, "SALVAGE").touch()
        node.restart()
        harness.wait_until(lambda: self.mended(node), "the comparison", MEND_SECONDS)
        self.assertEqual(node.stop(), harness.STOPPED)
        self.assertNotIn("repaired", node.log())
        loss = "%s: restore them with 'eddyctl backup restore'" % named
        self.assertIn(loss, node.log())
        node.restart()
        self.assertIn(loss, json.dumps(node.admin("cluster.events")))
        report = b"may have lost records to corruption"
        harness.wait_until(lambda: report in node.ctl("status", "--json").stdout, "the mark", MEND_SECONDS)
        self.assertIn(b"NOT SAFE", node.ctl("status").stdout)
        self.assertIn(report, node.ctl("doctor", "--json").stdout)
        self.assertEqual(node.ctl("cluster", "accept-loss", "--all", "--yes").returncode, harness.OK)
        self.assertFalse(pathlib.Path(node.directory, "LOST-RECORDS").exists())
        for command in ("status", "doctor"):
            self.assertNotIn(report, node.ctl(command, "--json").stdout)

    def test_a_single_node_reports_a_bad_block_as_a_loss(self):
        with harness.Cluster(1) as cluster:
            self.assert_reports_loss(cluster.nodes[0], "default", "all buckets without properties of their own")

    def test_a_restore_keeps_the_loss_mark_while_a_collection_lacks_elements(self):
        cluster = self.enterContext(harness.Cluster(1, environment={"EDDY_BOOTSTRAP_DATABASES": "linearizable"}))
        node, backups = cluster.nodes[0], os.path.join(cluster.folder, "backups")
        elements = [os.urandom(100) for _ in range(KEYS)]
        with node.resp() as client:
            client.ask("SELECT", 1)
            client.ask("RPUSH", "list", *elements)
        self.assertEqual(node.ctl("backup", "create", backups).returncode, harness.OK)
        self.assertEqual(node.stop(), harness.STOPPED)
        for table in pathlib.Path(node.directory).glob("*.sst"):
            if (offset := table.read_bytes().find(elements[KEYS // 2][20:60])) >= 0:
                flip(table, offset)
        pathlib.Path(node.directory, "SALVAGE").touch()
        node.restart()
        harness.wait_until(lambda: node.counter("now_lost_buckets") > 0, "the mark", MEND_SECONDS)

        with node.resp() as client:
            client.ask("SELECT", 1)
            self.assertRaisesRegex(harness.RespError, "lost to corruption", client.ask, "LLEN", "list")

        ended = node.ctl("backup", "restore", backups)
        self.assertEqual(ended.returncode, harness.PARTIAL, ended)
        self.assertRegex(ended.stderr.decode(), "May lack data of the backup: 'list'.*\n.*--overwrite.*\n.*accept-loss redis:1")
        self.assertEqual(node.ctl("status").returncode, harness.UNHEALTHY)
        self.assertEqual(node.ctl("backup", "restore", backups, "--bucket", "redis:1", "--overwrite", "--yes").returncode, harness.OK)
        self.assertEqual(node.ctl("status").returncode, harness.OK)
        with node.resp() as client:
            client.ask("SELECT", 1)
            self.assertEqual(client.ask("LRANGE", "list", 0, -1), elements)

    def test_a_bad_block_in_a_bucket_with_one_replica_is_a_loss(self):
        with harness.Cluster(2) as cluster:
            self.assertEqual(cluster.nodes[0].ctl("bucket", "create", "single", "n=1").returncode, harness.OK)
            self.assert_reports_loss(cluster.nodes[0], "single", "those of bucket 'single'")

    def test_a_single_node_refuses_linearizable_keys_after_losing_a_part_of_its_log(self):
        (node,) = self.enterContext(harness.Cluster(1)).nodes
        self.assertEqual(node.ctl("bucket", "create", "bank", "consistency=linearizable").returncode, harness.OK)
        with node.resp() as client:
            for i in range(100):
                client.ask("EDDY.PUT", "bank", "k%d" % i, "x" * 2000)
        node.kill()
        log = max(glob.glob(os.path.join(node.directory, "*.log")), key=size_without_padding)
        lose(log, size_without_padding(log) // 2)
        node.restart()
        with node.resp() as client:
            for i in range(100):
                self.assertRaises(harness.RespError, client.ask, "EDDY.GET", "bank", "k%d" % i)
        harness.wait_until(lambda: node.counter("now_lost_buckets") > 0, "the mark", MEND_SECONDS)
        self.assertIn(b"lost to corruption", node.ctl("get", "k99", "--bucket", "bank").stderr)
        self.assertEqual(node.ctl("cluster", "accept-loss", "--all", "--yes").returncode, harness.OK)
        harness.wait_until(lambda: self.mended(node), "the end of the damage", MEND_SECONDS)
        self.assertEqual(node.get("k0", "--bucket", "bank"), "x" * 2000)

    def test_a_rotten_log_is_noticed_and_the_node_answers_for_nothing_until_it_is_filled(self):
        with harness.Cluster(3) as cluster:
            self.fill(cluster)
            n1, n2, n3 = cluster.nodes
            n3.kill()
            logs = sorted(glob.glob(os.path.join(n3.directory, "*.log")), key=size_without_padding)
            size = size_without_padding(logs[-1])
            self.assertGreater(size, 100_000)
            # One wrong byte is put right, and costs nothing.
            flip(logs[-1], size // 3)
            n3.start()
            n3.wait_ready()
            self.assertIn("have been corrected", n3.log())
            self.assertEqual(self.now(n3, "now_damaged_ranges"), 0)

            self.fill(cluster)
            n3.kill()
            logs = sorted(glob.glob(os.path.join(n3.directory, "*.log")), key=size_without_padding)
            self.assertGreater(size_without_padding(logs[-1]), 100_000)
            lose(logs[-1], 10_000)
            n2.stop()
            n3.start()
            n3.wait_ready()
            self.assertIn("write-ahead log is corrupt", n3.log())
            # One owner is away, so nothing can be mended yet, and n3 is no second witness.
            self.assertEqual(self.now(n3, "now_damaged_ranges"), 16384)
            for i in range(0, KEYS, 100):
                self.assertEqual(n3.get("k%d" % i, "-r", "1"), "%d-" % i + "x" * 500)
            shown = n1.ctl("status")
            self.assertIn(b"n3 has corrupt records", shown.stdout)
            n2.restart()
            harness.wait_until(lambda: self.mended(n3), "the mending", MEND_SECONDS)
            self.assert_all_there(n3)
            self.assertEqual(self.alone(cluster, n3), KEYS)


if __name__ == "__main__":
    unittest.main()
