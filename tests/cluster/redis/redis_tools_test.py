"""What operators run against a Redis server: INFO, DUMP and RESTORE, redis-cli --rdb, and all other commands of Redis.
A real redis-server is the reference."""

import os
import shutil
import subprocess
import tempfile
import unittest

import harness
import redis
import redis_data
import redis_servers
from harness import RESP, STANDALONE, RespError

LIBRARY = "#!lua name=mylib\nredis.register_function('f', function() return 1 end)"
# Redis then checks every byte of what it restores or loads.
STRICT = ("--sanitize-dump-payload", "yes", "--enable-debug-command", "yes")


def contents(server, key):
    """All that a redis-server holds under the key, apart from its encoding."""
    if key.startswith(b"visitors"):
        return server.ask("PFCOUNT", key)
    if server.ask("TYPE", key) == b"stream":
        info = server.ask("XINFO", "STREAM", key, "FULL", "COUNT", 0)
        return {name: value for name, value in zip(info[::2], info[1::2]) if not name.startswith(b"radix-tree")}
    return server.ask("DEBUG", "DIGEST-VALUE", key)


@unittest.skipUnless(shutil.which("redis-server"), "redis-server is not installed")
class RedisTools(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(harness.Cluster(nodes=1, flags=("--standalone-port", str(STANDALONE))))
        cls.node = cls.cluster.nodes[0]
        cls.source = cls.enterClassContext(redis_servers.Server("redis-server", *STRICT))
        redis_data.fill(cls.source)
        for number in range(250):
            cls.source.ask("XADD", "stream:long", f"{1000 + number // 7}-{300 * (number % 7)}", "n", number)
        cls.keys = cls.source.ask("KEYS", "*")

    def setUp(self):
        self.client = self.enterContext(self.node.resp(STANDALONE))
        self.client.ask("FLUSHALL")

    def restore_all(self):
        for key in self.keys:
            self.client.ask("RESTORE", key, max(self.source.ask("PEXPIRETIME", key), 0), self.source.ask("DUMP", key), "ABSTTL")

    def assert_has_all(self, server):
        self.assertEqual({key: contents(server, key) for key in server.ask("KEYS", "*")},
                         {key: contents(self.source, key) for key in self.keys})

    def test_every_type_goes_from_redis_to_eddy_and_back(self):
        self.restore_all()
        self.assertEqual(self.client.ask("ZSCORE", "zset", "bob"), b"-inf")
        with redis_servers.Server("redis-server", *STRICT) as target:
            for key in self.keys:
                target.ask("RESTORE", key, max(self.client.ask("PEXPIRETIME", key), 0), self.client.ask("DUMP", key), "ABSTTL")
            self.assert_has_all(target)

    def test_a_script_copies_a_hash_with_the_expiry_of_its_fields(self):
        self.client.ask("HSET", "old", "a", 1, "b", 2, "c", 3)
        self.client.ask("HPEXPIREAT", "old", redis_data.FOREVER_MS, "FIELDS", 1, "a")
        self.client.ask("HPEXPIREAT", "old", redis_data.FOREVER_MS + 5, "FIELDS", 1, "c")
        self.client.ask("EVAL", "return redis.call('restore', 'new', 0, redis.call('dump', 'old'))", 0)
        self.assertEqual(self.client.ask("HPEXPIRETIME", "new", "FIELDS", 3, "a", "b", "c"),
                         [redis_data.FOREVER_MS, -1, redis_data.FOREVER_MS + 5])

    def test_a_payload_of_eddy_0_1_restores(self):
        self.client.ask("RESTORE", "old", 0, bytes.fromhex("4544445901046c6973740200016100000162006317f52b1666f67e"))
        self.assertEqual(self.client.ask("LRANGE", "old", 0, -1), [b"a", b"b"])

    def test_redis_loads_what_redis_cli_has_copied(self):
        self.restore_all()
        self.client.ask("FUNCTION", "LOAD", "REPLACE", LIBRARY)
        self.client.ask("SELECT", 3)
        # More than a connection buffers, so that the transfer has to wait for its client.
        for number in range(12):
            self.client.ask("SET", number, bytes([number]) * 2**20)
        self.client.ask("DEL", 11)
        path = os.path.join(self.cluster.folder, "copy.rdb")
        subprocess.run(["redis-cli", "-h", self.node.address, "--rdb", path], check=True, capture_output=True, timeout=120)
        with redis_servers.Server("redis-server", *STRICT, "--dir", self.cluster.folder, "--dbfilename", "copy.rdb") as target:
            self.assert_has_all(target)
            self.assertEqual(target.ask("FCALL", "f", 0), 1)
            target.ask("SELECT", 3)
            self.assertEqual((target.ask("DBSIZE"), target.ask("GET", 7)), (11, b"\x07" * 2**20))

    def test_rdb_format_chooses_the_encoding_of_expiring_fields(self):
        self.addCleanup(self.client.ask, "CONFIG", "SET", "rdb-format", "redis")
        self.assertRaisesRegex(RespError, "redis, valkey", self.client.ask, "CONFIG", "SET", "rdb-format", "other")
        self.client.ask("HSETEX", "h", "PXAT", redis_data.FOREVER_MS, "FIELDS", 1, "f", "v")
        expiry = redis_data.FOREVER_MS.to_bytes(8, "little")
        for name, entry in ((b"valkey", b"\x16\x01h\x01\x01f\x01v" + expiry), (b"redis", b"\x18\x01h" + expiry + b"\x01\x01\x01f\x01v")):
            self.client.ask("CONFIG", "SET", "rdb-format", name)
            self.assertEqual(self.client.ask("CONFIG", "GET", "rdb-format"), [b"rdb-format", name])
            dump = subprocess.run(["redis-cli", "-h", self.node.address, "--rdb", "-"], check=True, capture_output=True, timeout=120).stdout
            self.assertTrue(dump.startswith(name.upper()))
            self.assertIn(entry, dump)

    def test_scripts_have_the_names_of_current_servers(self):
        script = "return {server.call('ECHO', redis.REDIS_VERSION), type(os.clock()), type(os.execute)}"
        self.assertEqual(self.client.ask("EVAL", script, 0), [b"7.4.0", b"number", b"nil"])
        for script in ("server.call = nil", "os.clock = nil"):
            self.assertRaisesRegex(RespError, "readonly table", self.client.ask, "EVAL", script, 0)

    def test_a_command_takes_more_arguments_than_keys(self):
        many = ["k"] * 65_537
        self.assertEqual(self.client.ask("SADD", "k", *many), 1)
        self.assertRaisesRegex(RespError, "up to 65536 keys", self.client.ask, "SUNION", *many)
        self.assertEqual(self.client.ask("SCARD", "k"), 1)

    def fill_large(self, client, key):
        """Gives the key, which is named after its type, many small elements and 66 MiB in large ones."""
        for number in range(300):
            element = b"%d" % number + (bytes(2**20) if number % 4 == 0 and number < 264 else b"")
            client.ask(*{"list": ("RPUSH", key, element), "set": ("SADD", key, element), "zset": ("ZADD", key, number / 7, element),
                         "hash": ("HSET", key, number, element), "stream": ("XADD", key, f"{1 + number // 7}-{number}", "f", element)}[key])
        client.ask("PEXPIREAT", key, redis_data.FOREVER_MS)

    def test_collections_that_are_too_large_for_one_read_are_copied_in_pages(self):
        path = os.path.join(self.cluster.folder, "large.rdb")
        for key in ("list", "set", "zset", "hash", "stream"):
            with self.subTest(key), redis_servers.Server("redis-server", *STRICT) as model:
                self.client.ask("FLUSHALL")
                for client in (self.client, model.client):
                    self.fill_large(client, key)
                    client.ask("SET", "small", "x")
                    if key == "stream":
                        client.ask("XGROUP", "CREATE", key, "workers", "1-0")
                        client.ask("XREADGROUP", "GROUP", "workers", "ann", "COUNT", 3, "STREAMS", key, ">")
                self.assertRaisesRegex(RespError, "up to 64 MB", self.client.ask, "DUMP", key)
                subprocess.run(["redis-cli", "-h", self.node.address, "--rdb", path], check=True, capture_output=True, timeout=120)
                with redis_servers.Server("redis-server", *STRICT, "--dir", self.cluster.folder, "--dbfilename", "large.rdb") as target:
                    groups = [("XPENDING", key, "workers"), ("XINFO", "GROUPS", key)] if key == "stream" else []
                    for command in (("DEBUG", "DIGEST"), ("PEXPIRETIME", key), *groups):
                        self.assertEqual(target.ask(*command), model.ask(*command), command)

    def test_the_log_names_a_large_key_that_changes_during_the_copy(self):
        self.fill_large(self.client, "list")
        with self.node.resp(STANDALONE) as copier:
            copier.ask("REPLCONF", "rdb-only", 1)
            copier.send("SYNC")
            copier.file.read(2**20)
            self.client.ask("LSET", "list", 0, "changed")
            copier.file.read()
        with open(self.node.log_path, encoding="utf-8") as log:
            self.assertRegex(log.read(), "cannot read the key 'list' of database 0: it changed")

    def test_redis_cli_makes_a_cluster_backup(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        with self.node.resp() as client:
            client.ask("SET", "order", "paid")
            self.addCleanup(self.node.ctl, "del", "order", "--bucket", "redis")
            client.ask("REPLCONF", "listening-port", 6380)
            self.assertRaisesRegex(RespError, "cannot feed a Redis replica", client.ask, "SYNC")
        command = ["redis-cli", "--cluster", "backup", f"{self.node.address}:{RESP}", folder]
        subprocess.run(command, check=True, capture_output=True, timeout=120)
        name = next(name for name in os.listdir(folder) if name.endswith(".rdb"))
        with redis_servers.Server("redis-server", "--dir", folder, "--dbfilename", name) as target:
            self.assertEqual(target.ask("GET", "order"), b"paid")

    def test_only_a_user_who_may_read_all_keys_gets_the_file(self):
        self.assertRaisesRegex(RespError, "redis-cli --rdb", self.client.ask, "SYNC")
        self.client.ask("ACL", "SETUSER", "some", "on", "nopass", "+@all", "~some:*")
        self.assertIn(b"key", self.client.ask("ACL", "DRYRUN", "some", "SYNC"))

    def test_the_empty_key_is_a_key(self):
        for port in (RESP, STANDALONE):
            with self.subTest(port=port), self.node.resp(port) as client:
                client.ask("FLUSHDB")
                self.assertEqual(client.ask("EVAL", "return redis.call('rpush', KEYS[1], 'a')", 1, ""), 1)
                self.assertEqual((client.ask("KEYS", "*"), client.ask("LRANGE", "", 0, -1)), ([b""], [b"a"]))
                client.ask("SET", "", "v")
                self.assertEqual([client.ask("GET", ""), client.ask("DEL", ""), client.ask("DBSIZE")], [b"v", 1, 0])
        self.assertRaisesRegex(RespError, "key is empty", self.client.ask, "EDDY.PUT", "default", "", "v")

    def test_the_empty_key_is_exported_and_imported(self):
        self.client.ask("SET", "", "v")
        exported = self.node.ctl("export", "--bucket", "redis:0").stdout
        self.client.ask("FLUSHDB")
        self.assertEqual(self.node.ctl("import", "-", stdin=exported).returncode, harness.OK)
        self.assertEqual(self.client.ask("GET", ""), b"v")

    def test_info_counts_what_clients_did(self):
        self.client.ask("SET", "there", 1)
        self.client.ask("CONFIG", "RESETSTAT")
        self.client.ask("GET", "there")
        self.client.ask("GET", "absent")
        self.client.ask("MGET", "there", "absent", "there")
        for wrong in (("LPUSH", "there", 1), ("GET",), ("SELECT", 99)):
            self.assertRaises(RespError, self.client.ask, *wrong)
        info = redis.Redis(self.node.address, STANDALONE).info("all")
        self.assertEqual([info[name] for name in ("keyspace_hits", "keyspace_misses", "total_error_replies")], [3, 2, 3])
        self.assertEqual(self.client.ask("INFO", "errorstats").split()[2:], [b"errorstat_ERR:count=2", b"errorstat_WRONGTYPE:count=1"])
        self.assertEqual([[info[f"cmdstat_{name}"][figure] for figure in ("calls", "rejected_calls", "failed_calls")]
                          for name in ("get", "lpush", "select")], [[2, 1, 0], [1, 0, 1], [1, 0, 1]])
        for name in ("total_net_input_bytes", "total_net_output_bytes", "maxclients", "used_memory_rss", "used_memory_peak"):
            self.assertGreater(info[name], 0, name)
        self.assertNotIn(b"cmdstat_", self.client.ask("INFO"))

    @redis_servers.needs_redis_7_0
    def test_client_info_has_the_fields_of_redis(self):
        def names(server):
            return [field.split(b"=")[0] for field in server.ask("CLIENT", "INFO").split()]

        self.assertEqual(names(self.client)[:len(names(self.source))], names(self.source))

    @redis_servers.needs_redis_7_0
    def test_every_command_of_redis_is_known_or_has_advice(self):
        with self.node.resp(RESP) as client:
            for name in [*self.source.ask("COMMAND", "LIST"), b"waitaof", b"cluster|myshardid", b"client|no-touch", b"client|setinfo"]:
                if client.ask("COMMAND", "INFO", name) == [None]:
                    self.assertRaisesRegex(RespError, "is not supported: ", client.ask, *name.split(b"|"))


if __name__ == "__main__":
    unittest.main()
