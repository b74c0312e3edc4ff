"""A small disk fills up: one node's is a tmpfs in a mount namespace of its own, the others' is the machine's. Writes go
on through every node, nothing that was acknowledged is lost, and with room again the node catches up by itself."""

import contextlib
import glob
import json
import os
import re
import subprocess
import time
import unittest

import harness

DISK_MIB = 96
SECONDS = 90


def succeeds(node, *command):
    """A node that reopens its directory closes its connections."""
    with contextlib.suppress(harness.RespError, ConnectionError, EOFError), node.resp() as client:
        client.ask(*command)
        return True
    return False


@unittest.skipUnless(harness.may_mount(), "no mount namespaces here")
class DiskFullTest(unittest.TestCase):
    def use_small_disk(self, node):
        """Its data directory will be a small tmpfs that nobody else sees."""
        os.makedirs(node.directory)
        script = 'mount -t tmpfs -o size=%dm tmpfs "$1" && shift && exec "$@"' % DISK_MIB
        node.wrapper = ("unshare", "-rm", "sh", "-c", script, "sh", node.directory)

    def disk(self, node):
        """The node's data directory as it sees it."""
        return "/proc/%d/root%s" % (node.process.pid, node.directory)

    def now(self, asked, node, name):
        status = json.loads(asked.ctl("status", "--json").stdout)
        mine = next(each for each in status["nodes"] if each["name"] == node.name)
        return mine.get("counters", {}).get(name)

    def fill_to(self, node, free_percent):
        """Somebody else's file takes the room."""
        disk = os.statvfs(self.disk(node))
        room = (disk.f_bavail - disk.f_blocks * free_percent // 100) * disk.f_frsize
        with open(os.path.join(self.disk(node), "somebody-elses"), "ab") as file:
            if room > 0:
                os.posix_fallocate(file.fileno(), file.tell(), room)

    def has_small_logs(self, node):
        """At its first write, RocksDB allocates up to 70 MiB for a log, which the next flush gives back."""
        with contextlib.suppress(FileNotFoundError):
            return all(os.stat(log).st_blocks * 512 < 1 << 20 for log in glob.glob(self.disk(node) + "/*.log"))
        return False

    def fill_for_good(self, node, free_percent):
        """So that no flush can free the disk again."""
        def is_done():
            self.assertEqual(node.ctl("compact", "--member", node.name, seconds=SECONDS).returncode, harness.OK)
            # At any moment the node may take the room for a new log.
            with contextlib.suppress(OSError):
                self.fill_to(node, free_percent)
                if self.has_small_logs(node):
                    self.fill_to(node, free_percent)
                    return True
            return False

        harness.wait_until(is_done, "a full disk", SECONDS)

    def test_a_full_disk_refuses_puts_alone_and_the_others_stand_in(self):
        with harness.Cluster(4, start=False) as cluster:
            small = cluster.nodes[0]
            self.use_small_disk(small)
            cluster.start()
            before = {"before%d" % i: "v" for i in range(50)}
            small.put_new(before)

            self.fill_for_good(small, 3)
            harness.wait_until(lambda: self.now(small, small, "now_out_of_room") == 1, "the reserve", SECONDS)
            self.assertIn("refuses writes other than deletes", small.log())
            shown = cluster.nodes[1].ctl("status")
            self.assertRegex(shown.stdout, rb"n1 has [0-4] % of its disk free")
            top = cluster.nodes[1].ctl("top", "--count", "1", "--interval", "100ms").stdout.decode()
            self.assertRegex(top, f"(?m)^{small.name} +disk full ")
            ordered = cluster.nodes[1].ctl("cluster", "leave", "n4", "--yes")
            self.assertIn(b"n4 leaves: waits for disk space on n1", ordered.stderr)
            self.assertEqual(cluster.nodes[1].ctl("cluster", "cancel", "--yes").returncode, harness.OK)
            # Clients notice nothing, through whichever node, though two of three must be durable.
            for k, node in enumerate(cluster.nodes):
                self.assertEqual(node.put("during%d" % k, "w"), harness.OK)
                node.put_new({"during%d" % i: "w" for i in range(4 + k, 200, 4)})
            # What is there is read, also from this node alone, and deletes go on, and hold.
            small.assert_holds(before)
            for i in range(0, 50, 5):
                self.assertEqual(small.ctl("del", "before%d" % i).returncode, harness.OK)
                self.assertIsNone(small.get("before%d" % i))
            self.assertGreater(self.now(small, small, "store_refused_no_room"), 0)
            kept = [self.now(small, node, "hints_kept") for node in cluster.nodes[1:]]
            self.assertGreater(sum(kept), 0, "nobody stood in")

            os.unlink(os.path.join(self.disk(small), "somebody-elses"))
            harness.wait_until(lambda: self.now(small, small, "now_out_of_room") == 0, "room", SECONDS)
            ended = small.ctl("repair", "--all", "--wait", seconds=SECONDS)
            self.assertEqual(ended.returncode, harness.OK, ended)
            small.assert_holds({"during%d" % i: "w" for i in range(200)}, "R", 3)
            self.assertEqual(small.put("after", "x"), harness.OK)
            self.assertEqual(small.stop(), harness.STOPPED)

    def test_a_disk_that_somebody_fills_to_the_brim_brings_nothing_down_for_good(self):
        with harness.Cluster(3, start=False) as cluster:
            small = cluster.nodes[0]
            self.use_small_disk(small)
            cluster.start()
            self.assertEqual(small.put("before", "v"), harness.OK)
            self.fill_to(small, 0)
            # Whatever the engine meets there before the reserve is noticed, the others make the quorum.
            for i in range(100):
                self.assertEqual(cluster.nodes[1 + i % 2].put("k%d" % i, "w" * 1000), harness.OK)
            self.assertEqual(cluster.nodes[1].get("before"), "v")
            os.unlink(os.path.join(self.disk(small), "somebody-elses"))
            small.wait_ready()
            harness.wait_until(lambda: self.now(small, small, "now_out_of_room") == 0, "room", SECONDS)
            ended = small.ctl("repair", "--all", "--wait", seconds=SECONDS)
            self.assertEqual(ended.returncode, harness.OK, ended)
            small.assert_holds({"k%d" % i: "w" * 1000 for i in range(100)}, "R", 3)

    def test_a_store_that_met_the_end_of_the_disk_refuses_at_once_and_goes_on_by_itself(self):
        # The node is unready only until it has released its ballast and flushed, which can be over before a busy machine asks.
        harness.wait_until(self.fill_until_the_store_fails, "the node to be seen unready", SECONDS)

    def fill_until_the_store_fails(self):
        """Returns whether the node was seen unready."""
        with harness.Cluster(1, start=False) as cluster:
            alone = cluster.nodes[0]
            # Without a reserve the engine itself is the first to notice.
            alone.environment = {"EDDY_STORAGE_DISK_RESERVE_PERCENT": "0", "EDDY_BUCKET_DEFAULTS_N": "1",
                                 "EDDY_BUCKET_redis_N": "1"}
            alone.flags = ("--memory-limit", "128MiB")
            self.use_small_disk(alone)
            cluster.start()
            self.fill_to(alone, 40)
            with alone.resp() as client:
                stored, refusals, seen_unready, began = 0, 0, False, time.monotonic()
                while refusals < 5:
                    try:
                        client.ask("SET", "k%d" % stored, os.urandom(1 << 20))
                        stored, refusals = stored + 1, 0
                    except harness.RespError as refused:
                        seen_unready = seen_unready or not alone.is_ready()
                        # A write that is left to its deadline does not count.
                        is_prompt = re.search("No space left|disk", str(refused)) and "deadline" not in str(refused)
                        refusals = refusals + 1 if is_prompt else 0
                        self.assertLess(time.monotonic() - began, SECONDS, refused)
                        self.assertTrue(stored == 0 or len(client.ask("GET", "k0")) == 1 << 20)
                    self.assertLess(stored, 10 * DISK_MIB)
                os.unlink(os.path.join(self.disk(alone), "somebody-elses"))
            harness.wait_until(lambda: succeeds(alone, "SET", "after", "x"), "writes to be taken again")
            with alone.resp() as client:
                for i in range(stored):
                    self.assertEqual(len(client.ask("GET", "k%d" % i)), 1 << 20)
            self.assertEqual(alone.stop(), harness.STOPPED)
            return seen_unready

    def test_a_node_starts_on_a_disk_without_one_free_byte_and_then_reads_and_deletes(self):
        with harness.Cluster(1, start=False) as cluster:
            alone = cluster.nodes[0]
            self.use_small_disk(alone)
            # This process keeps the disk mounted between two starts of the node.
            holder = self.enterContext(subprocess.Popen([*alone.wrapper, "sh", "-c", "echo; exec cat"],
                                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE))
            holder.stdout.readline()
            alone.wrapper = ("nsenter", "--preserve-credentials", "-U", "-m", "-t", str(holder.pid))
            disk = "/proc/%d/root%s" % (holder.pid, alone.directory)
            cluster.start()
            alone.put_new({"kept": "value", "deleted": "value"})
            alone.kill()
            with open(disk + "/somebody-elses", "wb") as file:
                os.posix_fallocate(file.fileno(), 0, os.statvfs(disk).f_bavail * os.statvfs(disk).f_frsize)
            alone.restart()
            self.assertEqual(alone.get("kept"), "value")
            self.assertEqual(alone.ctl("del", "deleted").returncode, harness.OK)
            self.assertIsNone(alone.get("deleted"))

    def test_a_node_whose_share_cannot_fit_does_not_join_by_itself_and_the_plan_warns(self):
        with harness.Cluster(1, addresses=2) as cluster:
            first = cluster.nodes[0]
            with first.resp() as client:
                for i in range(3 * DISK_MIB):
                    client.ask("SET", "k%d" % i, os.urandom(1 << 20))
            harness.wait_until(lambda: json.loads(first.ctl("status", "--json").stdout)["nodes"][0]["data_bytes"] > 5 * DISK_MIB << 19,
                               "the size of the data")
            small = cluster.add()
            self.use_small_disk(small)
            small.start()
            harness.wait_until(lambda: "its disk has only" in small.log(), "the refusal")
            self.assertEqual(first.ctl("cluster", "join", small.name).returncode, harness.OK)
            planned = first.ctl("cluster", "plan")
            self.assertIn(b"n2 receives about", planned.stdout + planned.stderr)

    def start_on_small_disks(self, cluster, reserve_percent):
        for node in cluster.nodes:
            node.environment = {"EDDY_STORAGE_DISK_RESERVE_PERCENT": str(reserve_percent)}
            node.flags = ("--memory-limit", "128MiB")
            self.use_small_disk(node)
        cluster.start()

    def table_mib(self, node):
        return json.loads(node.ctl("compact", "status", "--member", node.name, "--json").stdout)["nodes"][0]["file_bytes"] >> 20

    def fill_and_await_refusal(self, cluster, free_percent):
        def is_compacted():
            """Background work, such as hints and the journal of the trees, may write again after the compaction's flush."""
            self.assertEqual(cluster.nodes[0].ctl("compact").returncode, harness.OK)
            return all(map(self.has_small_logs, cluster.nodes))

        harness.wait_until(is_compacted, "disks on which only deletes can free space", SECONDS)
        for node in cluster.nodes:
            self.fill_to(node, free_percent)
        for node in cluster.nodes:
            harness.wait_until(lambda: self.now(node, node, "now_out_of_room") == 1, "a full disk", SECONDS)
        self.assertFalse(succeeds(cluster.nodes[0], "SET", "more", "x"))

    def await_writes(self, cluster, table_mib):
        for node in cluster.nodes:
            harness.wait_until(lambda: self.table_mib(node) <= table_mib, "free space on " + node.name, SECONDS)
        harness.wait_until(lambda: succeeds(cluster.nodes[0], "SET", "more", "x"), "writes to be accepted", SECONDS)

    def test_deleting_half_of_the_keys_frees_a_disk_without_one_free_byte(self):
        with harness.Cluster(1, start=False) as cluster:
            self.start_on_small_disks(cluster, reserve_percent=0)
            alone = cluster.nodes[0]
            values = {"k%d" % i: os.urandom(1 << 18) for i in range(64)}
            with alone.resp() as client:
                for key, value in values.items():
                    client.ask("SET", key, value)
                self.fill_and_await_refusal(cluster, 0)
                for key in list(values)[::2]:
                    harness.wait_until(lambda: succeeds(alone, "DEL", key), "a delete to be accepted", SECONDS)
                    values[key] = None
                self.await_writes(cluster, table_mib=8)
                for key, value in values.items():
                    self.assertTrue(client.ask("GET", key) == value, key)
            self.assertEqual(alone.stop(), harness.STOPPED)

    def test_flushdb_and_bucket_drop_free_disks_that_are_below_the_reserve(self):
        with harness.Cluster(3, start=False) as cluster:
            self.start_on_small_disks(cluster, reserve_percent=20)
            first = cluster.nodes[0]
            self.assertEqual(first.ctl("bucket", "create", "strong", "consistency=linearizable").returncode, harness.OK)
            with first.resp() as client:
                for i in range(32):
                    client.ask("SET", "k%d" % i, os.urandom(1 << 17))
                    client.ask("HSET", "large", i, os.urandom(1 << 17))
                    client.ask("EDDY.PUT", "strong", i, os.urandom(1 << 17))
                self.fill_and_await_refusal(cluster, 15)
                client.ask("FLUSHDB")
            dropped = first.ctl("bucket", "drop", "strong", "--yes")
            self.assertEqual(dropped.returncode, harness.OK, dropped)
            self.await_writes(cluster, table_mib=0)

    def create_cache(self, node):
        """Its limit is larger than the disk."""
        harness.wait_until(lambda: node.ctl("bucket", "create", "redis:1", "bytes_max=1GiB", "--wait").returncode == harness.OK,
                           "the limit to be accepted", SECONDS)

    def test_a_cache_takes_writes_on_full_disks_and_evicts_only_to_pay_for_them(self):
        with harness.Cluster(3, start=False) as cluster:
            self.start_on_small_disks(cluster, reserve_percent=60)
            first = cluster.nodes[0]
            self.create_cache(first)
            with first.resp() as client:
                client.ask("SELECT", 1)
                for i in range(10):
                    client.ask("SET", "old%d" % i, os.urandom(100_000))
                self.fill_and_await_refusal(cluster, 50)
                self.assertEqual([client.ask("INCR", "n"), client.ask("DBSIZE")], [1, 11])
                for i in range(60):
                    client.ask("SET", "new%d" % i, os.urandom(100_000))
                harness.wait_until(lambda: client.ask("DBSIZE") < 40, "the cache to make room", SECONDS)
                self.assertIsNotNone(client.ask("GET", "new59"))

    def test_a_write_to_a_cache_waits_for_eviction_on_a_disk_without_one_free_byte(self):
        with harness.Cluster(1, start=False) as cluster:
            self.start_on_small_disks(cluster, reserve_percent=0)
            alone = cluster.nodes[0]
            self.create_cache(alone)
            with alone.resp() as client:
                client.socket.settimeout(150)
                client.ask("SELECT", 1)
                for i in range(64):
                    client.ask("SET", "k%d" % i, os.urandom(1 << 18))
                self.fill_and_await_refusal(cluster, 0)
                self.assertEqual(client.ask("SET", "more", "x"), b"OK")
                self.assertLess(client.ask("DBSIZE"), 65)

    @unittest.skipUnless(harness.LONG, "values are released ten seconds after they expire: set EDDY_LONG")
    def test_expiry_frees_full_disks(self):
        with harness.Cluster(3, start=False) as cluster:
            self.start_on_small_disks(cluster, reserve_percent=20)
            first = cluster.nodes[0]
            self.assertEqual(first.ctl("bucket", "create", "redis:1", "consistency=linearizable").returncode, harness.OK)
            with first.resp() as client, first.resp() as strong:
                strong.ask("SELECT", 1)
                client.ask("SET", "lasting", "v", "EX", 3600)
                for i in range(32):
                    client.ask("SET", "k%d" % i, os.urandom(1 << 17), "EX", 15)
                    client.ask("HSET", "large", i, os.urandom(1 << 17))
                    strong.ask("SET", "k%d" % i, os.urandom(1 << 17), "EX", 15)
                client.ask("EXPIRE", "large", 15)
                self.fill_and_await_refusal(cluster, 15)
                self.await_writes(cluster, table_mib=0)
                self.assertEqual(sorted(client.ask("KEYS", "*")), [b"lasting", b"more"])


def fill(*nodes):
    """Requires --enable-fault-injection."""
    for node in nodes:
        node.admin("fault.set", rules=[], disk_full=True)
    harness.wait_until(lambda: all(node.counter("now_out_of_room") for node in nodes), "full disks")


class FullReplicasTest(unittest.TestCase):
    def start(self, **environment):
        self.cluster = self.enterContext(harness.Cluster(3, ("--enable-fault-injection",), environment=environment))
        self.client = self.enterContext(self.cluster.nodes[0].resp())
        return self.cluster.nodes

    def test_a_node_remembers_over_a_restart_that_it_has_refused_writes(self):
        n1, n2, n3 = self.start()
        fill(n3)
        n2.stop()
        n3.stop()
        n3.restart()
        self.assertEqual((n3.counter("now_out_of_room"), n3.counter("now_unverified_after_full_disk")), (0, 1))
        n2.restart()
        self.assertEqual(n1.ctl("repair", "--all", "--wait").returncode, harness.OK)
        harness.wait_until(lambda: not os.path.exists(os.path.join(n3.directory, "WAS-FULL")), "the verification")
        self.assertEqual(n3.counter("now_unverified_after_full_disk"), 0)

    def test_a_write_that_only_one_replica_can_store_leaves_its_key_readable(self):
        n1, n2, n3 = self.start()
        self.client.ask("MSET", "{k}text", "old", "{k}other", "old")
        self.client.ask("SADD", "large", *map(str, range(2000)))
        n1.put_new({"plain": "old"}, "W", 3)
        self.assertEqual(n1.ctl("repair", "--all", "--wait").returncode, harness.OK)
        fill(n2, n3)
        harness.wait_until(lambda: all(len(node.admin("cluster.show")["full"]) == 2 for node in (n1, n2, n3)), "all to hear of it")
        for command in (("SET", "{k}text", "new"), ("MSET", "{k}text", "new", "{k}other", "new"), ("APPEND", "{k}text", "new"),
                        ("SADD", "large", "new"), ("EDDY.PUT", "default", "plain", "new"),
                        ("EVAL", "return redis.call('SET', KEYS[1], 'new')", "1", "{k}text")):
            for node in (n1, n2):
                with self.subTest(command[0], node=node.name), node.resp() as client:
                    self.assertRaisesRegex(harness.RespError, "^CLUSTERDOWN .*nothing written.*disk", client.ask, *command)
        self.assertEqual(self.client.ask("MGET", "{k}text", "{k}other"), [b"old", b"old"])
        n2.assert_holds({"plain": "old"}, "R", 3)
        n2.put_new({"once": "value"}, "W", 1)
        self.assertEqual(self.client.ask("SREM", "large", "1", "new"), 1)
        self.assertEqual(self.client.ask("DEL", "{k}text", "{k}other"), 2)

    def test_a_database_with_a_log_is_readable_from_a_full_replica_that_lags(self):
        n1, n2, n3 = self.start(EDDY_BOOTSTRAP_DATABASES="linearizable")
        self.client.ask("SELECT", 1)
        fill(n3)
        keys = [f"key{number}" for number in range(300)]
        for key in keys:
            self.client.ask("SET", key, key * 200)
        n2.kill()
        harness.wait_until(lambda: not all(each["reachable"] for each in n1.admin("cluster.show")["members"]), "n1 to miss n2")
        for key in keys:
            self.assertEqual(self.client.ask("GET", key), key.encode() * 200)

    def test_the_tools_name_a_full_disk_that_a_handover_waits_for(self):
        n1, _, n3 = self.start(EDDY_PARTITIONS="16")
        fill(n3)
        n1.put_new({f"key{number}": "value" for number in range(100)})
        n4 = self.cluster.add()
        n4.flags = ("--host", n4.address, "--zone", "z2")
        n4.start()
        n4.wait_ready()
        harness.wait_until(lambda: n1.admin("cluster.show")["versions"] == [2], "the partitions to switch")
        harness.wait_until(lambda: re.search(rb"n2 is handing over .* wait for disk space on n3", n1.ctl("transfers").stdout), "the reason")
        wait = ["timeout", str(SECONDS), harness.EDDYCTL, "cluster", "--node", n1.address, "wait"]
        with subprocess.Popen(wait, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE) as waiting:
            self.assertIn(b"Waiting for disk space on n3. Free some.", waiting.stderr.readline())
            n3.admin("fault.set", rules=[], disk_full=False)
            self.assertEqual(waiting.wait(), harness.OK)


class LinearizableTest(unittest.TestCase):
    """A read of a linearizable key needs a majority that stores the same value, so it may have to write."""

    def setUp(self):
        self.nodes = self.enterContext(harness.Cluster(3, ("--enable-fault-injection",))).nodes
        self.assertEqual(self.nodes[0].ctl("bucket", "create", "redis", "consistency=linearizable").returncode, harness.OK)
        for node in self.nodes:
            harness.wait_until(lambda node=node: b"linearizable" in node.ctl("bucket", "list").stdout, "the bucket to be known")
        self.client = self.enterContext(self.nodes[0].resp())

    def test_a_key_that_a_full_replica_has_missed_is_readable_when_another_replica_dies(self):
        fill(self.nodes[2])
        for key in ("a", "b"):
            self.client.ask("SET", key, "value")
        self.nodes[1].kill()
        self.assertEqual(self.client.ask("GET", "a"), b"value")
        fill(self.nodes[0])
        self.assertEqual(self.client.ask("GET", "b"), b"value")

    def test_a_leader_with_space_refuses_what_the_other_replicas_cannot_store(self):
        self.client.ask("MSET", "text", "old", "other", "old")
        self.client.ask("SADD", "large", *map(str, range(2000)))
        fill(*self.nodes[1:])
        harness.wait_until(lambda: not succeeds(self.nodes[0], "SET", "probe", "value"), "a refusal")
        for command in (("SET", "text", "new"), ("MSET", "text", "new", "other", "new"), ("SADD", "large", "new"),
                        ("EVAL", "return redis.call('SET', KEYS[1], 'new')", "1", "text")):
            with self.subTest(command[0]), self.assertRaisesRegex(harness.RespError, "^CLUSTERDOWN .*disks .* are full"):
                self.client.ask(*command)
        self.assertEqual(self.client.ask("MGET", "text", "other"), [b"old", b"old"])
        self.assertEqual(self.client.ask("SREM", "large", "1", "new"), 1)
        self.assertEqual(self.client.ask("DEL", "text", "other"), 2)


class CompactTest(unittest.TestCase):
    def test_compact_frees_the_space_of_deleted_keys_on_the_members_that_it_is_given(self):
        with harness.Cluster(3) as cluster:
            first = cluster.nodes[0]

            def compact(*words, code=harness.OK):
                ended = first.ctl("compact", *words, "--json")
                self.assertEqual(ended.returncode, code, ended)
                return {node["name"]: node for node in json.loads(ended.stdout)["nodes"]}

            with first.resp() as client:
                for i in range(16):
                    client.ask("SET", "k%d" % i, os.urandom(1 << 17))
                self.assertEqual(list(compact("--member", "n2")), ["n2"])
                self.assertEqual([node["requested"] for node in compact("status").values()], [False, True, False])
                client.ask("DEL", *("k%d" % i for i in range(1, 16)))
                cluster.nodes[2].kill()
                nodes = compact(code=harness.UNHEALTHY)
                self.assertGreater(nodes["n2"]["bytes_freed"], 14 << 17)
                self.assertLess(nodes["n1"]["file_bytes"], 2 << 17)
                self.assertIsNotNone(nodes["n3"]["error"])
                self.assertEqual(len(client.ask("GET", "k0")), 1 << 17)
            self.assertRegex(first.ctl("compact", "status", "--member", "n2").stdout, rb"^n2  freed 1.\d MiB; ")
            self.assertTrue(compact("--member", "n1", "--no-wait")["n1"]["running"])
            self.assertEqual(first.ctl("compact", "--member", "n9").returncode, harness.USAGE)


if __name__ == "__main__":
    unittest.main()
