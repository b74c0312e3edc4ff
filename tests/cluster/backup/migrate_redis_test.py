"""An import from Redis takes everything or says what it left: clusters, logins, functions, append-only files and --delete."""

import gzip
import json
import os
import shlex
import signal
import subprocess
import tempfile
import unittest
from unittest import mock

import harness
import redis_servers

RDB_FILES = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "tools", "rdb", "data")
LIBRARY = "#!lua name=shop\nredis.register_function{function_name='price', callback=function() return %d end, flags={'no-writes'}}"


class IntoOneNode(unittest.TestCase):
    program = "redis-server"

    @classmethod
    def setUpClass(cls):
        cls.node = cls.enterClassContext(harness.Cluster(1)).nodes[0]

    def setUp(self):
        self.eddy = self.enterContext(self.node.resp())
        self.eddy.ask("FLUSHALL")
        self.eddy.ask("FUNCTION", "FLUSH")

    def server(self, *flags):
        return self.enterContext(redis_servers.Server(self.program, *flags))

    def run_import(self, *words, code=harness.OK, **more):
        """Its figures, with standard error under "said"."""
        ended = self.node.ctl("import", *words, "--json", **more)
        self.assertEqual(ended.returncode, code, ended)
        return {**json.loads(ended.stdout), "said": ended.stderr.decode()}

    def refusal(self, *words, **more):
        ended = self.node.ctl("import", *words, **more)
        self.assertNotIn(ended.returncode, (harness.OK, harness.PARTIAL), ended)
        return ended.stderr.decode()

    def keys(self, database=0):
        self.eddy.ask("SELECT", database)
        return {key.decode() for key in self.eddy.ask("KEYS", "*")}


class ClusterTest(IntoOneNode):
    def setUp(self):
        super().setUp()
        self.masters = redis_servers.form_cluster(self, self.program)
        self.owners = {}  # slot: master
        self.names = set()
        for tag in range(18):
            slot = self.masters[0].ask("CLUSTER", "KEYSLOT", tag)
            self.owners[slot] = self.masters[slot // 5462]
            names = [f"{{{tag}}}{i}" for i in range(100)]
            self.owners[slot].ask("MSET", *(word for name in names for word in (name, name)))
            self.names.update(names)

    def next_master(self, master, step=1):
        return self.masters[(self.masters.index(master) + step) % 3]

    def test_half_moved_slots_are_imported_once_and_survive_delete(self):
        for slot, owner in self.owners.items():
            redis_servers.begin_move(slot, owner, self.next_master(owner))
            redis_servers.move_keys(slot, owner, self.next_master(owner), 40)
        stale = [f"{{{tag}}}stale" for tag in range(18)]
        for name in stale:
            self.eddy.ask("SET", name, "x")
        figures = self.run_import(self.masters[1].url, "--delete", "--yes")
        self.assertEqual((figures["stored"], figures["there"], figures["deleted"]), (len(self.names), 0, len(stale)))
        self.assertEqual(self.keys(), self.names)

    def test_no_key_is_missed_when_every_slot_moves_during_the_import(self):
        importing = self.enterContext(subprocess.Popen(
            [harness.EDDYCTL, "import", self.masters[0].url, "--rate", "1000", "--timeout", "60s", "--node", self.node.address],
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT))
        self.addCleanup(importing.kill)
        harness.wait_until(lambda: self.eddy.ask("DBSIZE") > 0, "the first keys")
        importing.send_signal(signal.SIGSTOP)
        for i, (slot, owner) in enumerate(self.owners.items()):
            target = self.next_master(owner, 1 + i % 2)
            redis_servers.begin_move(slot, owner, target)
            redis_servers.move_keys(slot, owner, target)
            if i % 3:
                redis_servers.end_move(slot, target, self.masters)
        importing.send_signal(signal.SIGCONT)
        said = importing.communicate(timeout=120)[0]
        self.assertEqual(importing.returncode, harness.OK, said)
        self.assertEqual(self.keys(), self.names)

        self.masters[0].ask("ACL", "SETUSER", "default", "-cluster")
        self.assertIn("other masters", self.run_import(self.masters[0].url, "--dry-run", code=harness.PARTIAL)["said"])


class LoginTest(IntoOneNode):
    def test_passwords_work_as_pasted_and_are_never_shown(self):
        old = self.server()
        old.ask("SET", "a", 1)
        for password in ("Kq7wZp/x4+T=", "Kq7wZp@:#?[ ]", "Kq7wZp%", "Kq7wZp%2F"):
            old.ask("ACL", "SETUSER", "default", "resetpass", ">" + password)
            old.ask("ACL", "SETUSER", "ann", "reset", "on", ">2" + password, "~*", "+scan", "+dump", "+pttl", "+select", "+info")
            self.run_import(f"redis://:{password}@{old.host}/0")
            self.run_import(f"redis://ann:2{password}@{old.host}")
            with mock.patch.dict(os.environ, REDISCLI_AUTH="2" + password):
                self.run_import(f"redis://ann@{old.host}")
            said = self.refusal(f"redis://bob:{password}@{old.host}")
            self.assertIn("WRONGPASS", said)
            self.assertNotIn("Kq7wZp", said)

    def test_keys_that_the_user_may_not_read_are_named(self):
        old = self.server()
        old.ask("MSET", "app:1", 1, *(word for i in range(300) for word in (f"other:{i}", i)))
        old.ask("ACL", "SETUSER", "ann", "on", "nopass", "~app:*", "+@all")
        figures = self.run_import(f"redis://ann:@{old.host}", code=harness.PARTIAL)
        self.assertEqual((figures["stored"], figures["failed"], figures["complete"]), (1, 300, True))

    def test_a_client_certificate_is_shown_to_the_source(self):
        old = self.server()
        old.ask("SET", "a", 1)
        for words in (("ca", "--of", "old"), ("node", "old", "--of", "old", "--host", old.host), ("client", "ann")):
            subprocess.run([harness.EDDYCTL, "cert", *words, "--dir", old.folder], check=True, capture_output=True)
        ca, certificate = os.path.join(old.folder, "ca.crt"), os.path.join(old.folder, "ann.crt")
        old.ask("CONFIG", "SET", "tls-cert-file", "old.crt", "tls-key-file", "old.key", "tls-ca-cert-file", ca, "tls-port", 6380)
        url = f"rediss://{old.host}:6380"
        self.assertIn("--source-ca", self.refusal(url))
        self.assertIn("--source-cert", self.refusal(url, "--source-ca", ca))
        self.assertIn("rediss://", self.refusal(f"{old.url}:6380"))
        self.assertEqual(self.run_import(url, "--source-ca", ca, "--source-cert", certificate)["stored"], 1)


class DeleteTest(IntoOneNode):
    def setUp(self):
        super().setUp()
        self.old = self.server()
        self.old.ask("SET", "kept", 1)
        for database in (1, 0):
            self.eddy.ask("SELECT", database)
            self.eddy.ask("MSET", "ours", 1, "ours too", 2)

    def test_only_used_or_named_databases_are_touched(self):
        figures = self.run_import(self.old.url, "--delete", "--yes")
        self.assertEqual((figures["deleted"], self.keys(0), self.keys(1)), (2, {"kept"}, {"ours", "ours too"}))
        self.assertIn("Deleting keys that the source lacks: 2 in bucket redis\n", figures["said"])
        self.assertIn("Database 1 is left alone", figures["said"])

        self.assertIn("--yes", self.run_import(self.old.url + "/1", "--delete", code=harness.PARTIAL)["error"])
        self.assertEqual(len(self.keys(1)), 2)
        self.assertEqual(self.run_import(self.old.url + "/1", "--delete", "--yes")["deleted"], 2)
        self.assertEqual((self.keys(0), self.keys(1)), ({"kept"}, set()))

    def test_a_script_deletes_nothing_without_yes(self):
        self.assertRegex(self.run_import(self.old.url, "--delete", code=harness.PARTIAL)["error"], r"--yes.* 2 keys \(2 B\)")
        self.assertEqual(self.keys(0), {"kept", "ours", "ours too"})


class ContentsTest(IntoOneNode):
    def test_types_that_eddy_lacks_are_counted_and_the_rest_is_stored(self):
        figures = self.run_import(os.path.join(RDB_FILES, "redis-8.8.rdb"), code=harness.PARTIAL)
        self.assertEqual((figures["failed"], figures["unsupported_types"]), (2, {"array": 1, "vectorset": 1}))
        self.assertIn("'vectors' in bucket redis", figures["said"])
        self.assertIn("Not imported: 1 key of type array", figures["said"])
        self.assertEqual(self.eddy.ask("FCALL", "f", 0), 1)
        # The entry that XNACK had released is the only one that has been idle for so long.
        claimed = self.eddy.ask("XAUTOCLAIM", "stream:released", "packers", "bob", 10**12, 0, "JUSTID")
        self.assertEqual(claimed[1], [b"1-0"])

    def test_functions_are_loaded_but_replace_no_others(self):
        old = self.server()
        old.ask("FUNCTION", "LOAD", LIBRARY % 5)
        self.assertNotIn("libraries", self.run_import(old.url, "--no-functions"))
        self.assertEqual(self.run_import(old.url, "--dry-run")["libraries"], 1)
        self.assertEqual(self.eddy.ask("FUNCTION", "LIST"), [])
        self.assertEqual(self.run_import(old.url)["libraries"], 1)
        self.assertNotIn("libraries", self.run_import(old.url))

        old.ask("FUNCTION", "LOAD", "REPLACE", LIBRARY % 6)
        self.assertIn("'shop'", self.run_import(old.url, code=harness.PARTIAL)["left_out"][0])
        self.assertEqual(self.eddy.ask("FCALL", "price", 0), 5)
        old.ask("ACL", "SETUSER", "default", "-function")
        self.assertIn("NOPERM", self.run_import(old.url, code=harness.PARTIAL)["left_out"][0])

    def test_an_append_only_directory_is_imported_whole_or_refused(self):
        old = self.server("--appendonly", "yes", "--appendfsync", "always", "--appenddirname", "my log")
        directory = os.path.join(old.folder, "my log")
        base, commands = (os.path.join(directory, "appendonly.aof.2." + end) for end in ("base.rdb", "incr.aof"))
        old.ask("SET", "early", 1)
        old.ask("BGREWRITEAOF")
        harness.wait_until(lambda: b"aof_rewrite_in_progress:0" in old.ask("INFO", "persistence"), "the rewrite")
        figures = self.run_import(directory)
        self.assertEqual((figures["stored"], figures["said"]), (1, ""))

        old.ask("SET", "late", 2)
        old.process.kill()
        self.assertIn("lacks every write", self.run_import(base)["warnings"][0])
        for path in (commands, os.path.join(directory, "appendonly.aof.manifest"), directory):
            said = self.refusal(path)
            self.assertIn("redis-cli --rdb dump.rdb", said)
        # The proposed way leads to all the data.
        again = self.server(*shlex.split(said.split("redis-server --bind 127.0.0.1")[1]), "--repl-diskless-sync-delay", "0")
        dump = subprocess.run(["redis-cli", "-h", again.host, "--rdb", "-"], check=True, capture_output=True, timeout=60).stdout
        self.assertEqual(self.run_import("-", stdin=dump)["said"], "")
        self.assertEqual(self.keys(), {"early", "late"})

    def test_a_wrong_file_is_refused_with_the_remedy(self):
        with open(os.path.join(RDB_FILES, "redis-7.0.rdb"), "rb") as file:
            dump = file.read()
        self.assertIn("zcat", self.refusal("-", stdin=gzip.compress(dump)))
        self.assertIn("such as dump.rdb", self.refusal(RDB_FILES))
        with tempfile.NamedTemporaryFile(buffering=0) as copy:
            copy.write(dump)
            self.assertIn("is the input file", self.refusal(copy.name, "--errors", copy.name))


if __name__ == "__main__":
    unittest.main(verbosity=2)
