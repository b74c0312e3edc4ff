"""The colocated databases of a cluster that was bootstrapped with linearizable ones, and the conversion of an older database."""

import concurrent.futures
import json
import re
import signal
import threading
import unittest

import harness
import redis
from tests.cluster.regions import regions_test
from harness import OK, STANDALONE, wait_until
from leader_failure_test import leader_of

SECONDS = 90
FLAGS = ("--standalone-port", str(STANDALONE), "--enable-fault-injection")
BOOTSTRAP = {"EDDY_BOOTSTRAP_DATABASES": "linearizable"}
ADD_JOB = "local id = redis.call('INCR', KEYS[1]) redis.call('SET', 'job:' .. id, ARGV[1]) return id"
EMPTY_QUEUE = ("for _, id in ipairs(redis.call('LRANGE', KEYS[1], 0, -1)) do redis.call('DEL', 'job:' .. id, 'log:' .. id) end "
               "return redis.call('DEL', KEYS[1])")


def connect(node, database=0):
    return redis.Redis(node.address, STANDALONE, database, socket_timeout=SECONDS, decode_responses=True)


def cut_off(cluster, node):
    """Drops all messages between this node and the others. None: the network is whole again."""
    # The node itself comes first, so that all its links fail at one moment.
    for each in sorted(cluster.nodes, key=lambda other: other is not node):
        silent = [other for other in cluster.nodes if node in (each, other) and other is not each]
        ended = each.ctl("faults", "set", json.dumps([{"peer": other.name, "drop": True, "tunnel": False} for other in silent]))
        assert ended.returncode == OK, ended


def succeeds(call):
    try:
        return call()
    except redis.RedisError:
        return None


def uses_log(node, database):
    leader = leader_of(node.cluster, f"redis:{database}")
    before = leader.counter("log_votes")
    # Each of the other databases may still vote twice to finish its last entry.
    client, commands = connect(node, database), 50
    for _ in range(commands):
        client.incr("probe")
    return leader.counter("log_votes") >= before + commands


class NewClusterTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(harness.Cluster(flags=FLAGS, environment=BOOTSTRAP))

    def done(self, *words):
        ended = self.cluster.nodes[0].ctl(*words)
        self.assertEqual(ended.returncode, OK, ended)
        return ended.stdout.decode()

    def test_an_entry_with_many_large_values_is_applied_by_its_own_vote(self):
        leader = leader_of(self.cluster, "redis:0")
        client, keys, entries = connect(leader), [f"page:{number}" for number in range(20)], 10
        fill = "for _, key in ipairs(KEYS) do redis.call('SET', key, string.rep(ARGV[1], 16000)) end"
        before = sum(node.counter("log_votes") for node in self.cluster.nodes)
        for digit in range(entries):
            client.eval(fill, len(keys), *keys, digit)
        self.assertEqual(client.mget(keys), ["9" * 16000] * len(keys))
        self.assertEqual(client.delete(*keys), len(keys))
        self.assertGreaterEqual(sum(node.counter("log_votes") for node in self.cluster.nodes), before + 2 * entries)

    def test_collections_of_several_slices_are_renamed_copied_and_trimmed(self):
        leader = leader_of(self.cluster, "redis:0")
        client = connect(next(node for node in self.cluster.nodes if node is not leader))
        names = [f"player{number}" for number in range(5000)]
        # The second round writes into the cleared chunks of the source, and replaces a large key.
        for members in (names, names[500:]):
            client.zadd("sliced:next", {name: score for score, name in enumerate(members)})
            client.rename("sliced:next", "sliced:ranking")
            self.assertEqual(client.zremrangebyscore("sliced:ranking", 100, 3099), 3000)
            self.assertEqual(client.zrange("sliced:ranking", 0, -1), members[:100] + members[3100:])
        client.rpush("sliced:next", *names)
        client.copy("sliced:next", "sliced:copy")
        client.pipeline().rename("sliced:next", "sliced:ranking").rpush("sliced:next", *names[:-301:-1]).execute()
        lists = {"sliced:copy": names, "sliced:ranking": names, "sliced:next": names[:-301:-1]}
        self.assertEqual({key: client.lrange(key, 0, -1) for key in lists}, lists)
        self.assertEqual(client.delete(*lists), 3)

    def refused(self, *words):
        ended = self.cluster.nodes[0].ctl(*words)
        self.assertNotEqual(ended.returncode, OK, ended)
        return ended.stderr.decode()

    def test_both_sides_of_a_partition_never_issue_the_same_job_id(self):
        leader = leader_of(self.cluster, "redis:1")
        other = next(node for node in self.cluster.nodes if node is not leader)
        minority, majority = connect(leader, 1), connect(other, 1)
        self.assertEqual(minority.eval(ADD_JOB, 1, "id", "before"), 1)
        cut_off(self.cluster, leader)
        try:
            with self.assertRaises(redis.RedisError):
                minority.eval(ADD_JOB, 1, "id", "minority")
            job = wait_until(lambda: succeeds(lambda: majority.eval(ADD_JOB, 1, "id", "majority")), "another leader", SECONDS)
            with self.assertRaises(redis.RedisError):
                minority.get("id")
        finally:
            cut_off(self.cluster, None)
        self.assertEqual(wait_until(lambda: succeeds(lambda: minority.get(f"job:{job}")), "the leader to return", SECONDS), "majority")
        self.assertNotIn("minority", minority.mget(minority.keys("job:*")))

    def assert_counts_once(self, database, steps):
        leader = leader_of(self.cluster, f"redis:{database}")
        counts, stopping = [], threading.Event()
        rounds = [0] * 4

        def count(number, node):
            client = connect(node, database)
            while not stopping.is_set():
                counts.extend(client.pipeline(False).incr("count").incr("count").execute())
                counts.append(client.eval(ADD_JOB, 1, "count", "work"))
                assert int(client.get("count")) >= counts[0]
                rounds[number] += 1

        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            others = [node for node in self.cluster.nodes * 2 if node is not leader]
            clients = [pool.submit(count, number, node) for number, node in enumerate(others)]
            try:
                for step in (*steps(leader), stopping.set):
                    # Every client has to go on, because one deadline has room for one change of leader, not for two.
                    goals = [done + 15 for done in rounds]
                    wait_until(lambda: all(done > goal for done, goal in zip(rounds, goals)) or any(client.done() for client in clients),
                               "the clients", SECONDS)
                    step()
            finally:
                stopping.set()
                leader.process.send_signal(signal.SIGCONT)
        self.assertEqual([client.exception() for client in clients], [None] * len(clients))
        self.assertEqual(sorted(counts), list(range(1, len(counts) + 1)))

    def test_commands_run_once_and_without_an_error_when_the_leader_is_killed(self):
        self.assert_counts_once(2, lambda leader: (leader.kill, leader.restart))

    def test_commands_run_once_and_without_an_error_when_the_leader_stops(self):
        self.assert_counts_once(3, lambda leader: (leader.stop, leader.restart))

    def test_commands_run_once_and_without_an_error_when_the_leader_freezes(self):
        self.assert_counts_once(4, lambda leader: [lambda each=each: leader.process.send_signal(each)
                                                   for each in (signal.SIGSTOP, signal.SIGCONT)])

    def test_commands_run_once_and_without_an_error_while_a_partition_heals(self):
        def heal():
            cut_off(self.cluster, None)
            # A leader that is cut off again when only one of its links is back is given up by gossip, which takes longer than a deadline.
            wait_until(lambda: all(member["reachable"] for node in self.cluster.nodes for member in node.admin("cluster.show")["members"]),
                       "all links to return", SECONDS)

        self.assert_counts_once(14, lambda leader: (lambda: cut_off(self.cluster, leader), heal) * 3)

    def test_a_long_script_travels_to_the_leader_once_and_again_when_the_leader_has_lost_it(self):
        leader = leader_of(self.cluster, "redis:14")
        other = next(node for node in self.cluster.nodes if node is not leader)
        client, source = connect(other, 14), "-- " + "long " * 20_000 + "\nreturn redis.call('INCR', KEYS[1])"
        name = client.script_load(source)

        def sent():
            return float(re.search(r"^eddy_peer_bytes_written_total (\S+)", regions_test.get(other, "/metrics")[1], re.M)[1])

        self.assertEqual(client.eval(source, 1, "runs"), 1)
        before = sent()
        self.assertEqual([client.evalsha(name, 1, "runs") for _ in range(20)], list(range(2, 22)))
        self.assertLess(sent() - before, 5 * len(source))

        connect(leader, 14).script_flush()
        pipeline = client.pipeline(False)
        for _ in range(3):
            pipeline.evalsha(name, 1, "runs")
        # The calls before it still need the source after this node has forgotten it too.
        self.assertEqual(pipeline.script_flush().execute(), [22, 23, 24, True])
        self.assertRaises(redis.exceptions.NoScriptError, client.evalsha, name, 1, "runs")

    def test_scripts_that_arrive_during_each_others_votes_keep_their_order_when_the_leader_is_killed(self):
        leader = leader_of(self.cluster, "redis:5")
        other = next(node for node in self.cluster.nodes if node is not leader)
        self.addCleanup(connect(other, 5).flushdb)
        count = "return redis.call('INCR', 'undeclared')"
        # A script that lists keys has to be sent twice, and so has a long one that the next leader lacks.
        sources = [count] * 8 + ["redis.call('KEYS', 'none') " + count, "-- " + "long " * 2000 + "\n" + count]
        with harness.RespClient(other.address, STANDALONE) as client:
            client.ask("SELECT", 5)
            for number in range(1, 2007):
                if number <= 2000:
                    client.send("EVAL", sources[number % 10], 1, f"key:{number % 3}")
                if number > 6:
                    self.assertEqual(client.receive(), number - 6)
                if number == 1002:
                    leader.kill()
                    self.addCleanup(leader.restart)

    def test_listings_show_the_last_write(self):
        clients = [connect(node, 5) for node in self.cluster.nodes]
        for number in range(1, 31):
            clients[number % 3].set(f"key:{number}", 1)
            self.assertEqual(len(clients[(number + 1) % 3].keys()), number)
            clients[number % 3].set("last", 1)
            self.assertEqual(clients[(number + 2) % 3].dbsize(), number + 1)
            clients[0].delete("last")
        clients[0].set("last", 1)
        clients[1].flushdb()
        self.assertEqual(clients[2].exists("last", "key:1"), 0)

    def test_a_pipeline_takes_effect_in_order_across_keys(self):
        writer, reader = (connect(node, 6) for node in self.cluster.nodes[:2])
        pipeline = writer.pipeline(False)
        for number in range(300):
            # The write of "first" waits for the read, and that of "second" must not overtake it.
            pipeline.get("first").set("first", number).set("second", number)
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            written = pool.submit(pipeline.execute)
            while not written.done():
                first, second = (int(value or -1) for value in reader.pipeline().get("first").get("second").execute())
                self.assertGreaterEqual(first, second)
        self.assertEqual(written.result()[-3:], ["298", True, True])

    def test_commands_on_several_keys_are_atomic(self):
        # More keys than a connection gives to its node at once.
        keys, sets = ([f"{name}:{number}" for number in range(600)] for name in ("whole", "set"))
        writer = connect(self.cluster.nodes[0], 6)
        writer.sadd(sets[0], "member")

        def write():
            for number in range(100):
                writer.mset(dict.fromkeys(keys, number))
                writer.smove(sets[0], sets[-1], "member")
                writer.delete(*keys)
                writer.smove(sets[-1], sets[0], "member")

        def read(client):
            while not written.done():
                self.assertEqual(len(set(client.mget(keys))), 1)
                self.assertIn(client.exists(*keys), (0, len(keys)))
                self.assertEqual(client.sunion(sets), {"member"})

        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            written = pool.submit(write)
            list(pool.map(read, [connect(node, 6) for node in self.cluster.nodes]))
        written.result()

    def test_large_keys_are_read_and_deleted_in_their_place_in_a_pipeline(self):
        values = {f"large:{number}": str(number) * 1_200_000 for number in range(8)}
        for node in self.cluster.nodes:
            pipeline = connect(node, 6).pipeline(False)
            for key, value in values.items():
                pipeline.set(key, value)
            pipeline.mget(*values, "absent").exists(*values).delete(*values).set("large:0", "new").mget("large:0", "large:1")
            self.assertTrue(pipeline.execute()[len(values):] == [[*values.values(), None], 8, 8, True, ["new", None]])

    def test_mget_repeats_a_large_key_beyond_the_limit_of_a_transactions_reply(self):
        value = "v" * 1_000_000
        client = connect(self.cluster.nodes[0], 6)
        client.set("repeated", value)
        self.assertTrue(client.mget(["repeated", "absent"] * 70) == [value, None] * 70)

    def test_a_large_collection_is_whole_at_the_next_leader(self):
        leader = leader_of(self.cluster, "redis:8")
        client = connect(next(node for node in self.cluster.nodes if node is not leader), 8)
        for first in range(0, 3000, 100):
            client.zadd("scores", {f"member:{number}": number for number in range(first, first + 100)})
        client.zrem("scores", "member:0")
        leader.kill()
        self.addCleanup(leader.restart)
        self.assertEqual((client.zcard("scores"), client.zrange("scores", 0, 0)), (2999, ["member:1"]))

    def test_a_script_empties_a_long_queue_beside_clients_of_other_nodes(self):
        leader = leader_of(self.cluster, "redis:15")
        client, other = (connect(node, 15) for node in self.cluster.nodes if node is not leader)
        for first in range(0, 26_000, 1000):
            client.mset({f"job:{number}": "work" for number in range(first, first + 1000)})
            client.rpush("queue", *range(first, first + 1000))
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            emptied = pool.submit(client.eval, EMPTY_QUEUE, 1, "queue")
            while not emptied.done():
                other.exists("job:0")
        self.assertEqual(emptied.result(), 1)
        self.assertEqual(client.exists("queue", "job:0", "job:25999"), 0)

    def test_fencing_tokens_grow_across_leaders(self):
        leader = leader_of(self.cluster, "redis:9")
        client = connect(next(node for node in self.cluster.nodes if node is not leader), 9)
        tokens = []
        for step in (lambda: None, leader.kill, leader.restart):
            step()
            for _ in range(3):
                tokens.append(client.execute_command("EDDY.LOCK", "lock", 60000))
                self.assertIsNone(client.execute_command("EDDY.LOCK", "lock", 60000))
                client.delete("lock")
        self.assertEqual(tokens, sorted(set(tokens)))

    def test_a_conditional_write_fails_if_the_key_has_changed(self):
        node = self.cluster.nodes[0]
        connect(node, 10).set("key", "old")
        context = json.loads(self.done("get", "key", "--bucket", "redis:10", "--json"))["context"]
        self.done("put", "key", "first", "--bucket", "redis:10", "--context", context)
        self.assertIn("has changed", self.refused("put", "key", "second", "--bucket", "redis:10", "--context", context))
        self.assertEqual(connect(node, 10).get("key"), "first")

    def test_commands_for_older_databases_keep_working(self):
        node = self.cluster.nodes[0]
        for database, properties, has_log in ((7, "bytes_max=1MiB", True), (11, "w=1", False), (12, "consistency=linearizable", False),
                                              (13, "consistency=eventual", False)):
            with self.subTest(properties):
                self.done("bucket", "create", f"redis:{database}", properties, "--yes")
                self.assertEqual(uses_log(node, database), has_log)
        self.assertIn("replicated log", self.refused("bucket", "set", "redis:7", "w=1"))
        self.assertIn("redis:0 to redis:15", self.refused("bucket", "create", "carts", "log=true"))
        self.done("bucket", "drop", "redis:11", "--yes")
        self.assertTrue(uses_log(node, 11))


class RefusedWritesTest(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(harness.Cluster(flags=FLAGS, environment=BOOTSTRAP))
        self.client = connect(self.cluster.nodes[0])
        self.client.mset({"a": "x" * 2_000_000, "b": 2})

    def set_properties(self, *words):
        ended = self.cluster.nodes[0].ctl("bucket", "set", "redis:0", *words)
        self.assertEqual(ended.returncode, OK, ended)

    def assert_reads_and_deletes(self, error):
        client = self.client
        wait_until(lambda: not succeeds(lambda: client.set("c", 3)), "writes to be refused")
        self.assertRaisesRegex(redis.ResponseError, error, client.set, "c", 3)
        self.assertEqual([client.mget("b", "absent"), client.exists("a", "b"), client.delete("a", "b")], [["2", None], 2, 2])
        self.assertEqual(client.pipeline(False).delete("b").publish("news", "still sent").execute(), [0, 0])

    def test_a_closed_database_reads_and_deletes_several_keys(self):
        self.set_properties("closed=true")
        self.assert_reads_and_deletes("bucket redis:0 is closed")

    def test_a_database_over_its_limit_reads_and_deletes_several_keys(self):
        self.set_properties("bytes_max=1MiB", "eviction=noeviction", "--yes")
        self.assert_reads_and_deletes("maxmemory")

    def test_a_database_on_full_disks_reads_and_deletes_several_keys(self):
        for node in self.cluster.nodes:
            self.assertEqual(node.ctl("faults", "set", "[]", "--disk-full").returncode, OK)
        self.assert_reads_and_deletes("disk")
        # A long script travels to the leader by its SHA-1.
        for node in self.cluster.nodes * 2:
            self.assertEqual(connect(node).eval("-- " + "long " * 2000 + "\nreturn redis.call('DEL', KEYS[1])", 1, "absent"), 0)


class OlderClusterTest(unittest.TestCase):
    def test_bootstrap_changes_no_cluster_that_exists_and_one_command_converts_a_database(self):
        cluster = self.enterContext(harness.Cluster(flags=FLAGS))
        node = cluster.nodes[0]
        client = connect(node)
        client.rpush("queue", *range(500))
        self.assertEqual(client.blpop("queue", 1), ("queue", "0"))
        for each in cluster.nodes:
            each.environment = {**each.environment, **BOOTSTRAP}
            each.stop()
            each.restart()
        self.assertFalse(uses_log(node, 0))

        client = connect(node)
        self.assertEqual(client.blpop("queue", 1), ("queue", "1"))
        findings = json.loads(node.ctl("doctor", "--json").stdout)["findings"]
        commands = [command for finding in findings if "job" in finding["text"] for command in finding["commands"]]
        self.assertEqual(commands, [f"eddyctl --node {node.address} bucket set redis:0 log=true"])
        cluster.nodes[2].kill()
        self.assertNotEqual(node.ctl(*commands[0].split()[3:]).returncode, OK)
        cluster.nodes[2].restart()
        wait_until(lambda: node.ctl(*commands[0].split()[3:]).returncode == OK, "the cluster to be healthy", SECONDS)
        self.assertTrue(uses_log(node, 0))
        self.assertEqual(client.lrange("queue", 0, -1), [str(number) for number in range(2, 500)])
        self.assertNotIn("job", node.ctl("doctor").stdout.decode())

        # The way back asks first, and continues a command that was interrupted after its first step.
        self.assertIn(b"--yes", node.ctl("bucket", "set", "redis:0", "log=false").stderr)
        seen = node.admin("settings.show")["values"]["bucket/redis:0"]["version"]
        node.admin("settings.change", changes=[{"name": "bucket/redis:0", "value": {"log": True, "gives_up_log": True}, "seen": seen}])
        wait_until(lambda: b"gives_up_log" in node.ctl("bucket", "list").stdout, "the first step", SECONDS)
        self.assertTrue(client.ltrim("queue", 400, -1))
        ended = node.ctl("bucket", "set", "redis:0", "log=false", "--yes")
        self.assertEqual(ended.returncode, OK, ended)
        self.assertIn(b"log=false", ended.stdout)
        self.assertEqual(client.lrange("queue", 0, -1), [str(number) for number in range(402, 500)])

        # An empty database takes the same steps, because a client may write meanwhile, but needs no --yes.
        for log in ("true", "false"):
            ended = node.ctl("bucket", "set", "redis:1", f"log={log}")
            self.assertEqual(ended.returncode, OK, ended)
        self.assertEqual(node.admin("settings.show")["values"]["bucket/redis:1"]["value"], {"log": False, "gives_up_log": True})

    def test_a_member_that_once_answered_late_does_not_prevent_a_conversion(self):
        node, *others = self.enterContext(harness.Cluster(flags=FLAGS)).nodes
        self.assertEqual(node.ctl("bucket", "set", "redis:1", "log=true").returncode, OK)
        client = self.enterContext(node.resp())
        keys = [f"key{number}" for number in range(50)]
        for late in others:
            node.admin("fault.set", rules=[{"peer": late.name, "way": "out", "delay_ms": 150}])
            client.ask("MGET", *keys)
            node.admin("fault.set", rules=[])
            node.admin("settings.change", changes=[{"name": "bucket/redis:0", "value": {"log": True}}], plan=True)

    def test_pipelines_through_every_node_notice_nothing_of_a_conversion(self):
        cluster = self.enterContext(harness.Cluster(flags=FLAGS))

        def work(node, database, counts, stopping):
            client = connect(node, database)
            while not stopping.is_set():
                *_, job, count = client.pipeline(False).sadd("queues", "q").lpush("q", "job").rpop("q").incr("count").execute()
                self.assertEqual(job, "job")
                counts.append(count)

        def wait_for_more(counts, clients):
            goal = len(counts) + 50
            wait_until(lambda: len(counts) > goal or any(client.done() for client in clients), "the clients", SECONDS)

        for database in range(8):
            counts, stopping = [], threading.Event()
            with concurrent.futures.ThreadPoolExecutor(6) as pool:
                clients = [pool.submit(work, node, database, counts, stopping) for node in cluster.nodes * 2]
                try:
                    wait_for_more(counts, clients)
                    for log in ("true", "false", "true") if database < 2 else ("true",):
                        ended = cluster.nodes[0].ctl("bucket", "set", f"redis:{database}", f"log={log}", "--yes")
                        self.assertEqual(ended.returncode, OK, ended)
                        wait_for_more(counts, clients)
                finally:
                    stopping.set()
            self.assertEqual([client.exception() for client in clients], [None] * len(clients))
            self.assertEqual(sorted(counts), list(range(1, len(counts) + 1)))


if __name__ == "__main__":
    unittest.main(verbosity=2)
