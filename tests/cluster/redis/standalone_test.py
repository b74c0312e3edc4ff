"""The standalone port, Sentinel mode and the shard port, on three nodes (docs/develop/redis.md)."""

import json
import logging
import os
import unittest

import harness
import redis
import redis.sentinel
from harness import RESP, SHARD, STANDALONE, RespError, wait_until

logging.getLogger("redis").setLevel(logging.CRITICAL)  # RedisCluster logs each NOSCRIPT that it handles

FLAGS = ("--standalone-port", str(STANDALONE))


def fields(flat):
    return dict(zip(flat[::2], flat[1::2]))


class Ports(unittest.TestCase):
    """Tests that share one healthy cluster."""

    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(harness.Cluster(flags=FLAGS, environment={"EDDY_LISTENERS_SENTINEL_NAMES": "mymaster,jobs"}))
        cls.nodes = cls.cluster.nodes
        for node in cls.nodes:
            with node.resp(STANDALONE) as client:
                wait_until(lambda: len(client.ask("SENTINEL", "SENTINELS", "mymaster")) == 2, "the nodes to reach each other")

    def connect(self, port, k=0):
        return self.enterContext(self.nodes[k].resp(port))

    def setUp(self):
        self.standalone, self.plain = self.connect(STANDALONE), self.connect(RESP)
        self.standalone.ask("FLUSHALL")
        self.plain.ask("FLUSHDB")

    def test_the_standalone_port_says_that_it_is_one_server(self):
        info = redis.Redis(self.nodes[0].address, STANDALONE).info()
        self.assertEqual([info[name] for name in ("redis_mode", "role", "cluster_enabled", "tcp_port", "db0_bucket")],
                         ["standalone", "master", 0, STANDALONE, "redis:0"])
        self.assertEqual(fields(self.standalone.ask("HELLO"))[b"mode"], b"standalone")
        self.assertEqual(self.standalone.ask("ROLE"), [b"master", 0, []])
        self.assertRaisesRegex(RespError, "cluster support disabled", self.standalone.ask, "CLUSTER", "SLOTS")
        self.assertIn(b" db=0 ", self.standalone.ask("CLIENT", "INFO"))
        self.assertEqual(fields(self.plain.ask("HELLO"))[b"mode"], b"cluster")

    def test_any_keys_go_together_in_database_0(self):
        script = "redis.call('select', 0) return redis.call('rpush', KEYS[2], 'job:' .. redis.call('incr', KEYS[1]))"
        self.assertEqual(self.standalone.ask("EVAL", script, 2, "last", "waiting"), 1)
        self.assertEqual(self.connect(STANDALONE, 1).ask("BLMOVE", "waiting", "working", "LEFT", "RIGHT", 5), b"job:1")
        self.assertRaisesRegex(RespError, "CROSSSLOT.*standalone port", self.plain.ask, "EVAL", script, 2, "last", "waiting")

    def test_each_port_has_its_own_database_0_and_shares_the_others(self):
        self.plain.ask("SET", "k", "spread")
        self.standalone.ask("SET", "k", "colocated")
        self.assertEqual(self.nodes[1].get("k", "--bucket", "redis:0"), "colocated")
        self.assertEqual(self.standalone.ask("MOVE", "k", 3), 1)
        self.standalone.ask("SELECT", 3)
        self.assertEqual(self.standalone.ask("COPY", "k", "copy", "DB", 0), 1)
        self.standalone.ask("RESET")
        self.assertEqual(self.standalone.ask("KEYS", "*"), [b"copy"])
        self.assertRaisesRegex(RespError, "out of range", self.standalone.ask, "SELECT", 16)
        self.plain.ask("SELECT", 3)
        self.assertEqual(self.plain.ask("GET", "k"), b"colocated")
        self.plain.ask("FLUSHALL")
        self.assertEqual(self.standalone.ask("DBSIZE"), 1)
        self.plain.ask("RESET")
        self.plain.ask("SET", "k", "spread")
        self.standalone.ask("FLUSHALL")
        self.assertEqual((self.standalone.ask("DBSIZE"), self.plain.ask("GET", "k")), (0, b"spread"))

    def enable_events(self):
        self.plain.ask("CONFIG", "SET", "notify-keyspace-events", "E$")
        self.addCleanup(self.plain.ask, "CONFIG", "SET", "notify-keyspace-events", "")
        wait_until(lambda: self.plain.ask("CONFIG", "GET", "notify-keyspace-events")[1], "the events to be on")

    def subscribe(self, port, k=0):
        subscriber = self.connect(port, k)
        subscriber.ask("SUBSCRIBE", "__keyevent@0__:set", "end")
        subscriber.receive()
        return subscriber

    @staticmethod
    def messages(subscriber):
        return list(iter(lambda: subscriber.receive()[2], b"end"))

    def test_keyspace_events_of_database_0_stay_on_their_port(self):
        self.enable_events()
        subscribers = [self.subscribe(STANDALONE), self.subscribe(RESP)]
        self.standalone.ask("SET", "colocated", 1)
        self.standalone.ask("PUBLISH", "__keyevent@0__:set", "by hand")
        self.plain.ask("SET", "spread", 1)
        self.plain.ask("PUBLISH", "end", "end")
        self.assertEqual([self.messages(each) for each in subscribers], [[b"colocated", b"by hand"], [b"spread"]])

    def test_a_message_follows_the_writes_before_it(self):
        subscriber, reader = self.connect(STANDALONE), self.connect(STANDALONE, 1)
        subscriber.ask("SUBSCRIBE", "ready")
        for number in range(100):
            self.standalone.socket.sendall(b"HSET job:%d state new\r\nPUBLISH ready job:%d\r\n" % (number, number))
            self.assertEqual(reader.ask("HGET", subscriber.receive()[2], "state"), b"new")
            self.assertEqual([self.standalone.receive(), self.standalone.receive()], [1, 1])

    def test_a_cluster_client_sees_each_key_and_event_once(self):
        self.enable_events()
        subscribers = [self.subscribe(SHARD, k) for k in range(3)]
        keys = sorted(b"user:%d" % number for number in range(60))
        for key in keys:
            self.plain.ask("SET", key, 1)
        self.plain.ask("PUBLISH", "end", "end")
        self.assertEqual(sorted(key for each in subscribers for key in self.messages(each)), keys)

        cluster = redis.RedisCluster(self.nodes[0].address, RESP)
        self.assertEqual(sorted((node.host, node.port) for node in cluster.get_primaries()), [(node.address, SHARD) for node in self.nodes])
        self.assertEqual(sorted(cluster.scan_iter(count=7)), keys)
        self.assertEqual(sorted(cluster.keys(target_nodes=cluster.PRIMARIES)), keys)
        self.assertEqual(cluster.dbsize(target_nodes=cluster.PRIMARIES), len(keys))
        self.assertEqual(sorted(redis.Redis(self.nodes[0].address, RESP).scan_iter(count=20)), keys)

    def test_a_cluster_client_releases_its_locks(self):
        cluster = redis.RedisCluster(self.nodes[0].address, RESP)
        for number in range(12):
            with cluster.lock(f"lock:{number}", timeout=60):
                pass
        self.assertEqual(self.plain.ask("DBSIZE"), 0)

    def test_a_loaded_script_becomes_known_on_every_node(self):
        name = self.standalone.ask("SCRIPT", "LOAD", "return 'everywhere'")
        other = self.connect(STANDALONE, 2)
        wait_until(lambda: other.ask("SCRIPT", "EXISTS", name) == [1], "n3 to know the script")

    def test_a_scripts_error_is_not_taken_for_a_signal_between_nodes(self):
        script = "redis.call('INCR', KEYS[1]) return redis.error_reply(ARGV[1])"
        library = f"#!lua name=echo\nredis.register_function('fail', function(KEYS, ARGV) {script} end)"
        self.standalone.ask("FUNCTION", "LOAD", "REPLACE", library)
        errors = ["EDDYKEYS Kg==", "EDDYALONE x", "EDDYUNKNOWN x", "EDDYSCRIPT x"]
        client = redis.Redis(self.nodes[0].address, STANDALONE)
        for error in errors:
            for command in (("EVAL", script), ("FCALL", "fail")):
                self.assertRaisesRegex(redis.ResponseError, f"^{error}$", client.execute_command, *command, 1, "runs", error)
        # A script that lists keys makes those around it in a pipeline run one by one.
        for is_transaction, beside in ((True, "return 1"), (False, "return 1"), (False, "redis.call('KEYS', '*') return 1")):
            pipeline = client.pipeline(is_transaction)
            for error in errors:
                pipeline.eval(script, 1, "runs", error)
            replies = pipeline.eval(beside, 1, "runs").execute(raise_on_error=False)
            self.assertEqual([str(reply) for reply in replies], [*errors, "1"])
        self.assertEqual(int(client.get("runs")), 5 * len(errors))

    def test_all_sentinels_name_the_same_master(self):
        addresses = {tuple(self.connect(STANDALONE, k).ask("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "jobs")) for k in range(3)}
        self.assertEqual(len(addresses), 1)
        masters = [fields(master) for master in self.standalone.ask("SENTINEL", "MASTERS")]
        self.assertEqual([master[b"name"] for master in masters], [b"mymaster", b"jobs"])
        self.assertEqual({(master[b"ip"], master[b"port"]) for master in masters}, addresses)

    def test_import_and_doctor_say_which_database_0_is_meant(self):
        path = os.path.join(self.cluster.folder, "one-key.rdb")
        with open(path, "wb") as file:
            file.write(b"REDIS0009\x00\x01k\x01v\xff" + bytes(8))
        said = self.nodes[0].ctl("import", path, "--standalone")
        self.assertIn(b"bucket redis:0", said.stdout + said.stderr)
        self.assertEqual((self.standalone.ask("GET", "k"), self.plain.ask("GET", "k")), (b"v", None))
        said = self.nodes[0].ctl("import", path)
        self.assertIn(b"add --standalone", said.stdout + said.stderr)
        self.assertEqual(self.plain.ask("GET", "k"), b"v")
        self.assertEqual(self.nodes[0].ctl("import", path, "--standalone", "--into", "b").returncode, harness.USAGE)
        findings = json.loads(self.nodes[0].ctl("doctor", "--json").stdout)["findings"]
        self.assertEqual([each["weight"] for each in findings if each["subject"] == "standalone" and "redis:0" in each["text"]], ["good"])


class Failures(unittest.TestCase):
    def test_a_sentinel_client_fails_over_when_its_node_is_killed(self):
        cluster = self.enterContext(harness.Cluster(flags=FLAGS))
        sentinel = redis.sentinel.Sentinel([(node.address, STANDALONE) for node in cluster.nodes], socket_timeout=30)

        def agreed_master():
            masters = {each.sentinel_get_master_addr_by_name("mymaster")[0].decode() for each in sentinel.sentinels}
            return len(masters) == 1 and next(node for node in cluster.nodes if node.address in masters)

        master = wait_until(agreed_master, "the sentinels to agree")
        others = [node for node in cluster.nodes if node is not master]
        subscriber = self.enterContext(others[0].resp(STANDALONE))
        subscriber.ask("SUBSCRIBE", "+switch-master")
        client = sentinel.master_for("mymaster")
        client.set("before", 1)
        master.kill()

        def writes():
            try:
                return client.set("after", 2)
            except (redis.ConnectionError, redis.ResponseError):
                return False

        wait_until(writes, "the client to fail over")
        self.assertEqual(client.mget("before", "after"), [b"1", b"2"])
        name, old, old_port, new, new_port = subscriber.receive()[2].decode().split()
        self.assertEqual((name, old, int(old_port), int(new_port)), ("mymaster", master.address, STANDALONE, STANDALONE))
        self.assertIn(new, [node.address for node in others])


if __name__ == "__main__":
    unittest.main()
