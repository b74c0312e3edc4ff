"""Continuous backups through outages of nodes and of the store, what the cluster knows of them, and the manual's drill."""

import concurrent.futures
import contextlib
import glob
import http.client
import itertools
import json
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import tempfile
import threading
import time
import unittest

import harness
import s3_mock
from backup_service import BackupService
from harness import OK, Cluster, wait_until
from past import mark_moment
from restore_data import LARGE, done, expected_collections, fill_collections, read_collections


def backup_findings(node):
    return [each for each in json.loads(node.ctl("doctor", "--json").stdout)["findings"] if each["subject"] == "backups"]


class RunCase(unittest.TestCase):
    def setUp(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory(prefix="eddy-backup-"))
        self.place, self.variables = os.path.join(self.folder, "backups"), {}

    def use_s3(self):
        s3 = s3_mock.S3Mock()
        self.addCleanup(s3.close)
        self.place = f"s3://{s3_mock.BUCKET}/eddy"
        self.variables = {"AWS_ENDPOINT_URL": s3.endpoint, "AWS_REGION": s3_mock.REGION, "AWS_ACCESS_KEY_ID": s3_mock.ACCESS_KEY,
                          "AWS_SECRET_ACCESS_KEY": s3_mock.SECRET_KEY, "AWS_SESSION_TOKEN": s3_mock.TOKEN, "AWS_MAX_ATTEMPTS": "1"}
        return s3

    def serve(self, node, *words):
        return self.enterContext(BackupService(node, self.place, *words, variables=self.variables))

    def backup(self, node, verb, *words, code=OK):
        ended = subprocess.run([harness.EDDYCTL, "backup", verb, self.place, "--node", node.address, "--json", *words],
                               env={"TMPDIR": self.folder, **self.variables}, capture_output=True, timeout=120)
        self.assertEqual(ended.returncode, code, ended)
        return json.loads(ended.stdout)


class ServiceTest(RunCase):
    def test_it_outlasts_its_entry_node_and_the_cluster_remembers_its_last_backup(self):
        n1, n2, n3 = self.enterContext(Cluster(3)).nodes
        self.assertEqual([(each["weight"], each["text"][:15]) for each in backup_findings(n1)], [("good", "note: no backup")])
        service = self.serve(n1)
        service.wait_for("verified", since=0)
        n1.kill()
        service.next_backup(without=["n1"])
        n2.kill()
        service.wait_for("failed", lambda event: "without n1 and n2" in event["text"])
        self.assertIn("may lack acknowledged writes", str(backup_findings(n3)))
        n2.restart()
        service.next_backup(without=["n1"])
        self.assertEqual(service.stop(), OK)

        last = n3.admin("backup.last")["made"]["id"]
        n1.restart()
        wait_until(lambda: n1.admin("backup.last")["made"]["id"] == last, "n1 to hear of the backups that it has missed")
        self.assertRegex(n1.ctl("status").stdout.decode(), "backup .* old, without n1; last verified .* cost the writes of the last")
        self.assertEqual(n1.admin("settings.show")["version"], 0, "configuration files no longer apply")
        for node in (n1, n2, n3):
            node.stop()
        n3.restart()
        self.assertEqual(n3.admin("cluster.status")["backups"]["made"]["id"], last)
        wait_until(lambda: n3.counter("now_backup_overdue"), "the backup to be overdue", every=0.5)

    def test_two_copies_share_a_store_that_fails_with_a_lease_in_it(self):
        (node,) = self.enterContext(Cluster(1)).nodes
        s3 = self.use_s3()
        flags = ("--keep", "2", "--keep-hourly", "0", "--keep-daily", "0")
        first = self.serve(node, *flags)
        first.wait_for("verified", since=0)
        s3.fault = lambda request: s3_mock.error(503, "SlowDown") if any("/prune." in name for name in list(s3.objects)) else None
        first.wait_for("failed", lambda event: event["text"].startswith("no backup"))
        self.assertEqual(node.counter("now_backup_failing"), 1)
        s3.fault = lambda request: None
        first.next_backup()
        second = self.serve(node, *flags)
        wait_until(lambda: "has just made" in str(first.events("skipped") + second.events("skipped")), "one copy to give way", 90)
        self.assertEqual(first.stop(), OK)
        self.assertLessEqual(len(second.wait_for("pruned")["kept"]), 4)
        self.assertEqual((second.stop(), first.events("damaged") + second.events("damaged")), (OK, []))
        self.backup(node, "verify", "--all")

    def test_a_damaged_file_is_found_and_fetched_again(self):
        (node,) = self.enterContext(Cluster(1)).nodes
        node.put_new({"key": os.urandom(100_000)})
        done(node.ctl("compact"))
        with open(max(glob.glob(self.backup(node, "create")["path"] + "/n1/*.sst"), key=os.path.getsize), "r+b") as table:
            table.write(b"damage")
        self.backup(node, "verify", code=harness.UNHEALTHY)
        self.assertIn("is damaged", str(backup_findings(node)))
        # As after a verification that could not write its marks.
        shutil.rmtree(os.path.join(self.place, "marks", "damaged"))
        service = self.serve(node)
        service.wait_for("damaged", since=0)
        service.wait_for("verified", since=0)
        self.assertEqual(node.counter("now_backup_damaged"), 0)

    def test_the_backup_that_a_restore_reads_is_not_thinned(self):
        (node,) = self.enterContext(Cluster(1)).nodes
        s3, reading, thinned = self.use_s3(), threading.Event(), threading.Event()
        node.put_new({"key": "value"})
        first = self.backup(node, "create")

        def stall_first_download(request):
            if request.method == "GET" and "/objects/" in request.key and not reading.is_set():
                reading.set()
                thinned.wait(90)

        s3.fault = stall_first_download
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            restore = pool.submit(self.backup, node, "restore", "--yes")
            self.assertTrue(reading.wait(90))
            service = self.serve(node, "--keep", "1", "--keep-hourly", "0", "--keep-daily", "0", "--adopt")
            self.assertIn(first["path"], service.wait_for("pruned")["kept"])
            thinned.set()
            restore.result()
        service.wait_for("pruned", lambda event: first["path"] in event["removed"], since=0)

    def test_a_restore_holds_its_backup_under_a_policy_or_says_that_it_cannot(self):
        (node,) = self.enterContext(Cluster(1)).nodes
        s3, written = self.use_s3(), []

        def demand_encryption(request):
            if request.method == "PUT" and "x-amz-server-side-encryption" not in request.headers:
                return s3_mock.error(403, "AccessDenied")
            written.extend([request.key] if request.method == "PUT" else [])

        s3.fault = demand_encryption
        self.backup(node, "create", "--s3-sse", "AES256")
        for flags in ((), ("--s3-sse", "AES256")):
            ended = subprocess.run([harness.EDDYCTL, "backup", "restore", self.place, "--node", node.address, *flags],
                                   env={"TMPDIR": self.folder, **self.variables}, capture_output=True, timeout=120, check=True)
            self.assertEqual((b"cannot protect" in ended.stderr, "/leases/restore." in str(written)), (not flags, bool(flags)))

    def test_thinning_continues_beside_an_archived_backup_and_leaves_it_whole(self):
        (node,) = self.enterContext(Cluster(1)).nodes
        s3 = self.use_s3()
        for value in ("archived", "next"):
            node.put_new({"key": value})
            done(node.ctl("compact"))
            self.backup(node, "create")
        s3.classes[min(name for name in s3.objects if "/manifests/" in name)] = "GLACIER"
        service = self.serve(node, "--keep", "1", "--keep-hourly", "0", "--keep-daily", "0", "--adopt")
        service.wait_for("pruned")
        self.assertEqual(service.stop(), OK)
        self.assertIn("is archived", service.log.read_text(encoding="utf-8"))
        self.assertIn(s3.classes.popitem()[0], s3.objects)
        self.backup(node, "verify", "--all")

    def test_a_write_to_the_new_cluster_does_not_hide_the_backup_of_the_lost_one(self):
        with Cluster(1) as lost:
            lost.nodes[0].put_new({"key": "value"})
            self.backup(lost.nodes[0], "create")
            last = self.backup(lost.nodes[0], "list")["backups"][0]["cluster_id"]
        (node,) = self.enterContext(Cluster(1)).nodes
        node.put_new({"session": "new"})
        self.backup(node, "create")
        refused = node.ctl("backup", "restore", self.place, "--yes")
        self.assertNotEqual(refused.returncode, OK)
        self.assertIn(f"--cluster {last}", refused.stderr.decode())

    def test_the_user_of_the_manual_may_do_everything_that_it_needs(self):
        (node,) = self.enterContext(Cluster(1)).nodes
        done(node.ctl("bucket", "create", "default", "point_in_time=true", "--yes", "--wait"))
        manual = pathlib.Path(__file__).parents[3].joinpath("docs/operate/continuous-backup.md").read_text(encoding="utf-8")
        words = shlex.split(re.search(r"user set backup .*?--new-password", manual.replace("\\\n", ""))[0])
        self.variables = {"EDDY_USER": "backup", "EDDY_PASSWORD": json.loads(node.ctl(*words, "--json").stdout)["password"]}
        service = self.serve(node, "--keep", "1")
        service.wait_for("pruned")
        self.assertNotRegex(service.log.read_text(encoding="utf-8"), "WARNING|failed")
        self.assertEqual(node.admin("backup.last")["made"]["without"], [])

    def test_mistakes_end_it_at_once(self):
        (node,) = self.enterContext(Cluster(1)).nodes
        self.backup(node, "run", "--every", "1ms", code=harness.USAGE)
        self.use_s3()
        self.variables["AWS_SECRET_ACCESS_KEY"] = "wrong"
        self.backup(node, "run", code=harness.REFUSED)


class MissingNodesTest(RunCase):
    OLD = {f"key{i}": "old" for i in range(40)}

    def make_mistake(self, node):
        """Returns the flags that undo it."""
        done(node.ctl("bucket", "create", "default", "point_in_time=true", "--yes", "--wait"))
        node.put_new(self.OLD)
        moment = mark_moment()
        node.put_new(dict.fromkeys(self.OLD, "mistake"))
        return "--bucket", "default", "--at", str(moment), "--overwrite", "--yes"

    def test_a_zone_may_be_down_and_a_damaged_backup_is_passed_over(self):
        cluster = self.enterContext(Cluster(4, start=False))
        for node in cluster.nodes:
            node.seeds = cluster.seeds.replace("/z4", "/z3")
        cluster.start()
        n1, n2, n3, n4 = cluster.nodes
        undo = self.make_mistake(n1)
        n3.kill()
        n4.kill()
        first = self.backup(n1, "create")
        self.assertEqual(first["without"], ["n3", "n4"])
        self.assertIsNotNone(n1.admin("cluster.recovery")["buckets"][0]["since_ms"])
        self.backup(n1, "create")
        os.remove(first["path"] + "/n1/CURRENT")
        with Cluster(1) as fresh:
            self.backup(fresh.nodes[0], "restore")
            self.backup(fresh.nodes[0], "restore", *undo)
            fresh.nodes[0].assert_holds(self.OLD)
        n2.kill()
        self.backup(n1, "create", code=harness.NOT_DONE)

    @unittest.skipUnless(harness.LONG, "in the long tier")
    def test_without_skips_all_cores_of_a_machine(self):
        n1 = self.enterContext(Cluster(3, ("--cores", "2"))).nodes[0]
        wait_until(lambda: len(json.loads(n1.ctl("status", "--json").stdout)["nodes"]) == 6, "all cores", harness.READY_SECONDS)
        done(n1.ctl("cluster", "wait"))
        self.assertEqual(self.backup(n1, "create", "--without", "n2")["without"], ["n2", "n2.core2"])

    def test_a_node_may_die_during_the_transfer(self):
        n1, _, n3 = self.enterContext(Cluster(3)).nodes
        # Without data and a rate, all files of n3 can have arrived before the first upload begins.
        n1.put_new({f"k{number}": os.urandom(100_000) for number in range(4)}, "W", "3")
        self.use_s3().fault = lambda request: n3.kill() if "/objects/" in request.key and n3.is_running() else None
        self.assertEqual(self.backup(n1, "create", "--rate", "1")["without"], ["n3"])
        self.assertEqual(self.backup(n1, "list")["partial"], [])

    def test_a_node_that_joins_before_the_cut_is_included(self):
        cluster = self.enterContext(Cluster(2))
        n1 = cluster.nodes[0]

        def join(_request):
            if len(cluster.nodes) == 2:
                cluster.add().start()
                cluster.nodes[2].wait_ready()
                done(n1.ctl("cluster", "wait"))

        self.use_s3().fault = join
        self.assertEqual([node["name"] for node in self.backup(n1, "create")["nodes"]], ["n1", "n2", "n3"])
        self.assertEqual(self.backup(n1, "list")["partial"], [])

    def test_a_backup_restarts_five_times_while_members_change(self):
        n1, _n2 = self.enterContext(Cluster(2)).nodes
        weights = []

        def change_members(request):
            # Each attempt begins with this object.
            if weights and request.method == "PUT" and request.key.endswith(".partial"):
                done(n1.ctl("cluster", "set-weight", "n2", str(weights.pop()), "--yes", "--wait"))

        self.use_s3().fault = change_members
        weights += range(10, 15)
        self.assertEqual((len(self.backup(n1, "create")["nodes"]), weights), (2, []))
        weights += range(20, 26)
        self.assertIn("the members keep changing", str(self.backup(n1, "create", code=harness.REFUSED)))
        self.assertEqual((len(self.backup(n1, "list")["backups"]), weights), (1, []))
        self.backup(n1, "create")
        self.assertEqual(self.backup(n1, "list")["partial"], [])

    def replace(self, asked, node):
        node.kill()
        shutil.rmtree(node.directory)
        node.start("--replace", node.name)
        node.wait_ready()
        done(asked.ctl("cluster", "wait", seconds=120))

    @unittest.skipUnless(harness.LONG, "in the long tier")
    def test_thinning_keeps_the_history_of_replaced_nodes(self):
        n1, n2, n3 = self.enterContext(Cluster(3)).nodes
        service = self.serve(n1, "--keep", "1", "--keep-hourly", "0", "--keep-daily", "0")
        undo = self.make_mistake(n1)
        for node in (n3, n2):
            self.replace(n1, node)
            service.next_backup()
        service.wait_for("pruned")
        self.assertNotIn("shortened", str(backup_findings(n1)))
        self.backup(n1, "restore", *undo)
        n1.assert_holds(self.OLD)

    @unittest.skipUnless(harness.LONG, "in the long tier")
    def test_without_backups_the_doctor_warns_of_replaced_nodes(self):
        n1, n2, n3 = self.enterContext(Cluster(3)).nodes
        self.make_mistake(n1)
        self.replace(n1, n3)
        self.assertNotIn("shortened", str(backup_findings(n1)))
        self.replace(n1, n2)
        for findings in (backup_findings(n1), n2.admin("cluster.doctor")):
            self.assertIn("n2 and n3 has shortened the recovery window", str(findings))


class DatabaseLoad:
    """Adds each number to a key of every type."""

    def __init__(self, database, is_atomic):
        self.database, self.is_atomic = database, is_atomic

    def write(self, node, n):
        commands = [f"HSET h {n} x", f"SADD s {n}", f"ZADD z {n} {n}", f"RPUSH l {n}", f"XADD x * n {n}", f"APPEND t {n},", "INCR c"]
        with node.resp() as redis:
            for command in (f"SELECT {self.database}", *(["MULTI", *commands, "EXEC"] if self.is_atomic else commands)):
                redis.ask(*command.split())

    def read(self, node):
        with node.resp() as redis:
            redis.ask("SELECT", self.database)
            return [*(redis.ask(*command.split()) for command in ("HKEYS h", "SMEMBERS s", "ZRANGE z 0 -1", "LRANGE l 0 -1")),
                    [entry[1][1] for entry in redis.ask("XRANGE", "x", "-", "+")], redis.ask("GET", "t").split(b",")[:-1],
                    range(int(redis.ask("GET", "c")))]


class SiblingLoad:
    is_atomic = False

    def write(self, node, n):
        node.put_new({f"cart{n % 20}": n})

    def read(self, node):
        with node.resp() as redis:
            return [[value for i in range(20) for value in (redis.ask("EDDY.GET", "default", f"cart{i}") or [None, []])[1]]]


class TableLoad:
    """Each transaction writes to two tables with an index and a stream."""

    TABLES = ("orders", "invoices")
    is_atomic = True

    def __init__(self, node):
        for table in self.TABLES:
            node.dynamodb("CreateTable", {
                "TableName": table, "BillingMode": "PAY_PER_REQUEST", "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
                "AttributeDefinitions": [{"AttributeName": name, "AttributeType": "N"} for name in ("id", "total")],
                "StreamSpecification": {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"},
                "GlobalSecondaryIndexes": [{"IndexName": "by-total", "KeySchema": [{"AttributeName": "total", "KeyType": "HASH"}],
                                            "Projection": {"ProjectionType": "ALL"}}]})

    def write(self, node, n):
        item = {"id": {"N": str(n)}, "total": {"N": "1"}}
        node.dynamodb("TransactWriteItems", {"TransactItems": [{"Put": {"TableName": table, "Item": item}} for table in self.TABLES]})

    def read(self, node):
        return [[item["id"]["N"] for item in node.dynamodb("Scan", {"TableName": table, **index})["Items"]]
                for table in self.TABLES for index in ({}, {"IndexName": "by-total"})]


def write_until_failure(load, nodes, stop):
    """The times at which 0, 1, 2 and so on were acknowledged."""
    acknowledged = []
    with contextlib.suppress(OSError, http.client.HTTPException, harness.RespError, AssertionError):
        for node in itertools.cycle(nodes):
            load.write(node, len(acknowledged))
            acknowledged.append(time.time())
            # The pause limits the CPU time.
            if stop.wait(0.05):
                break
    return acknowledged


class DrillTest(RunCase):
    """Follows "Rehearse the loss of the cluster" in docs/operate/continuous-backup.md."""

    def test_a_new_cluster_lacks_only_the_writes_after_the_last_round_began(self):
        cluster = self.enterContext(Cluster(3, environment={"EDDY_BOOTSTRAP_DATABASES": "linearizable"}))
        node = cluster.nodes[0]
        self.use_s3()
        key = ("--key-file", os.path.join(self.folder, "key"))
        done(node.ctl("backup", "keygen", key[1]))
        done(node.ctl("bucket", "create", "redis:2", "consistency=linearizable", "log=false", "--yes"))
        done(node.ctl("bucket", "create", "redis:3", "consistency=eventual", "log=false", "--yes"))
        with node.resp() as redis:
            fill_collections(redis, LARGE, "")
        loads = [*(DatabaseLoad(number, number in (1, 2)) for number in range(4)), SiblingLoad(), TableLoad(node)]
        service, stop = self.serve(node, *key, "--keep", "2"), threading.Event()
        with concurrent.futures.ThreadPoolExecutor(len(loads)) as pool:
            writers = [pool.submit(write_until_failure, load, cluster.nodes, stop) for load in loads]
            try:
                service.wait_for("pruned")
                service.next_backup()
                for each in cluster.nodes:
                    each.kill()
                    shutil.rmtree(each.directory)
            finally:
                stop.set()

        cluster.start()
        service.wait_for("waiting", since=0)
        began = service.events("backup")[-1]["began_ms"] / 1000
        self.backup(node, "restore", *key)
        for load, writer in zip(loads, writers):
            with self.subTest(type(load).__name__, **vars(load)):
                required = sum(at < began for at in writer.result())
                self.assertGreater(required, 0)
                found = [sorted(map(int, numbers)) for numbers in load.read(node)]
                for numbers in found:
                    self.assertEqual(numbers, list(range(max(required, len(found[0] if load.is_atomic else numbers)))))
        with node.resp() as redis:
            self.assertEqual(read_collections(redis, ""), expected_collections(LARGE))
        service.next_backup()


if __name__ == "__main__":
    unittest.main()
