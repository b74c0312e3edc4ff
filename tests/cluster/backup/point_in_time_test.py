"""`backup restore --at` after mistakes, from backups that are made afterwards. undo_pages_test.py has the full disk and the purge."""

import concurrent.futures
import datetime
import json
import os
import re
import subprocess
import threading
import time
import unittest
import unittest.mock
from collections.abc import Callable
from typing import Any

import harness
import s3_mock
from harness import Cluster, Node, RespClient, wait_until
from past import PRECISION_SECONDS, iso, mark_moment
from restore_data import LARGE, done, expected_collections, fill_collections, read_collections
from s3_backup_case import S3BackupCase
from tests.cluster.regions.regions_test import stores

OLD_PROGRAMS = os.environ.get("EDDY_OLD_BIN", "")
FAULTS = ("--enable-fault-injection",)
PARTIAL = 7


def second_of(text: str) -> int:
    return int(datetime.datetime.fromisoformat(text).timestamp())


class PastCase(unittest.TestCase):
    """The cases of a class share one cluster and one backup directory."""

    cluster: Cluster
    node: Node
    backups: str

    @classmethod
    def use(cls, cluster: Cluster) -> None:
        cls.cluster = cls.enterClassContext(cluster)
        cls.node = cluster.nodes[0]
        cls.backups = os.path.join(cluster.folder, "backups")

    @classmethod
    def ctl(cls, *words: str) -> str:
        return str(done(cls.node.ctl(*words, seconds=120)))

    @classmethod
    def create(cls, *buckets: str) -> None:
        """Each is a name and its other properties."""
        for bucket in buckets:
            cls.ctl("bucket", "create", *bucket.split(), "point_in_time=true", "--yes", "--wait")

    @classmethod
    def database(cls, number: int) -> RespClient:
        client = cls.enterClassContext(cls.node.resp())
        client.ask("SELECT", number)
        return client

    @classmethod
    def backup(cls, verb: str, *words: str) -> Any:
        return json.loads(cls.ctl("backup", verb, cls.backups, *words, "--json"))

    def restore(self, bucket: str, at: int | str, *words: str) -> Any:
        return self.backup("restore", "--bucket", bucket, "--at", str(at), *(words or ("--overwrite", "--yes")))

    def refusal(self, bucket: str, at: int, *words: str) -> str:
        ended = self.node.ctl("backup", "restore", self.backups, "--bucket", bucket, "--at", str(at), *words)
        self.assertEqual(ended.returncode, harness.REFUSED, ended)
        return " ".join(ended.stderr.decode().split())

    def listed(self, name: str) -> Any:
        history = self.backup("list")["backups"][-1]["history"]
        return next(each for each in history if name in (each.get("bucket"), each.get("table")))


class MistakesTest(PastCase):
    moment: int
    cart: list[Any]

    @classmethod
    def setUpClass(cls) -> None:
        cls.use(Cluster(3, FAULTS))
        cls.create("redis:1", "redis:2 log=true", "redis:3 log=true", "carts", "dropped conflict=lww", "off")
        spread, logged, cleared = (cls.database(number) for number in (1, 2, 3))
        for client in (spread, logged, cleared):
            fill_collections(client, LARGE, "")
        for bucket, value in (("carts", "apples"), ("carts", "pears"), ("dropped", "old"), ("off", "old")):
            cls.ctl("put", "key", value, "--bucket", bucket, "--blind")
        cls.cart = spread.ask("EDDY.GET", "carts", "key")
        cls.create_table()
        cls.put_order("open")
        cleared.ask("FLUSHDB")
        cleared.ask("RPUSH", "list", "after the flush")
        cls.moment = mark_moment()

        cls.cluster.nodes[2].admin("fault.set", rules=[], clock_offset_ms=4000)
        for client in (spread, logged, cleared):
            client.ask("FLUSHDB")
            client.ask("RPUSH", "list", -1)
            client.ask("SET", "later", "stays")
        spread.ask("EDDY.PUT", "carts", "key", "mistake", "CONTEXT", cls.cart[0])
        cls.ctl("put", "key", "mistake", "--bucket", "off")
        cls.put_order("cancelled")
        cls.node.dynamodb("DeleteTable", {"TableName": "orders"})
        cls.ctl("bucket", "drop", "dropped", "--yes")
        cls.backup("create")

    @classmethod
    def create_table(cls) -> None:
        cls.node.dynamodb("CreateTable", {
            "TableName": "orders", "BillingMode": "PAY_PER_REQUEST", "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
            "AttributeDefinitions": [{"AttributeName": name, "AttributeType": "S"} for name in ("id", "phase")],
            "GlobalSecondaryIndexes": [{"IndexName": "by-phase", "KeySchema": [{"AttributeName": "phase", "KeyType": "HASH"}],
                                        "Projection": {"ProjectionType": "ALL"}}]})
        wait_until(lambda: cls.node.dynamodb("DescribeTable", {"TableName": "orders"})["Table"]["TableStatus"] == "ACTIVE", "the table")
        cls.node.dynamodb("UpdateContinuousBackups",
                          {"TableName": "orders", "PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True}})

    @classmethod
    def put_order(cls, phase: str) -> None:
        cls.node.dynamodb("PutItem", {"TableName": "orders", "Item": {"id": {"S": "1"}, "phase": {"S": phase}}})

    def test_large_collections_return_after_a_flush_and_new_writes(self) -> None:
        for number in (1, 2):
            with self.subTest(number):
                self.restore(f"redis:{number}", self.moment)
                client = self.database(number)
                self.assertEqual(read_collections(client, ""), expected_collections(LARGE))
                self.assertEqual(client.ask("GET", "later"), b"stays")

    def test_what_was_cleared_before_the_moment_stays_absent(self) -> None:
        self.restore("redis:3", self.moment, "--as", "redis:9")
        copy = self.database(9)
        self.assertEqual((copy.ask("KEYS", "*"), copy.ask("LRANGE", "list", 0, -1)), ([b"list"], [b"after the flush"]))

    def test_siblings_return_and_their_old_context_replaces_them(self) -> None:
        self.restore("carts", self.moment)
        self.assertCountEqual(self.database(1).ask("EDDY.GET", "carts", "key")[1], [b"apples", b"pears"])
        # A context belongs to its bucket's name, so only another cluster can show that it survives.
        with Cluster(1) as other, other.nodes[0].resp() as client:
            done(other.nodes[0].ctl("backup", "restore", self.backups, "--bucket", "carts", "--at", str(self.moment)))
            self.assertCountEqual(client.ask("EDDY.GET", "carts", "key")[1], self.cart[1])
            client.ask("EDDY.PUT", "carts", "key", "both", "CONTEXT", self.cart[0])
            self.assertEqual(client.ask("EDDY.GET", "carts", "key")[1], [b"both"])

    def test_a_deleted_table_returns_with_its_index(self) -> None:
        self.backup("restore", "--table", "orders", "--at", str(self.moment))
        items = wait_until(lambda: self.node.dynamodb("Scan", {"TableName": "orders", "IndexName": "by-phase"})["Items"], "the index")
        self.assertEqual(items, [{"id": {"S": "1"}, "phase": {"S": "open"}}])

    def test_a_mistyped_table_is_refused_with_the_real_names(self) -> None:
        refused = self.node.ctl("backup", "restore", self.backups, "--table", "ordres", "--at", str(self.moment))
        self.assertRegex(refused.stderr.decode(), "nothing was restored.*ordres.*(Check the name|Tables at that time).*orders")

    def test_a_dropped_bucket_returns_with_its_properties(self) -> None:
        self.restore("dropped", self.moment, "--over-deletes")
        self.assertEqual(self.node.get("key", "--bucket", "dropped"), "old")
        self.ctl("put", "key", "no sibling", "--bucket", "dropped", "--blind")
        self.assertEqual(len(self.database(1).ask("EDDY.GET", "dropped", "key")[1]), 1)

    def test_switching_off_leaves_the_window_of_an_earlier_backup(self) -> None:
        self.ctl("bucket", "set", "off", "point_in_time=false", "--yes")
        self.ctl("put", "key", "unsaved", "--bucket", "off")
        self.refusal("off", self.moment, "--backup", self.backup("create")["id"])
        self.restore("off", self.moment)
        self.assertEqual(self.node.get("key", "--bucket", "off"), "old")

    def test_times_are_understood_or_refused_with_one_that_works(self) -> None:
        typed = datetime.datetime.fromtimestamp(self.moment, datetime.timezone(datetime.timedelta(hours=5.5))).isoformat()
        self.assertEqual(self.restore("carts", typed, "--plan")["at"], iso(self.moment))
        for distance in (-3600, 3600):
            (nearest,) = re.findall(r"nearest covered time is (\S+Z)", self.refusal("carts", self.moment + distance))
            self.assertEqual(self.restore("carts", nearest, "--plan")["at"], nearest)
        self.assertIn("point_in_time", self.refusal("default", self.moment))

    def test_a_proposal_of_another_time_asks_again_and_skips_no_keys(self) -> None:
        for bucket in ("carts", "default"):
            refusal = self.refusal(bucket, self.moment - 3600, "--overwrite", "--yes", "--continue-from", "8" * 16)
            self.assertIn("--overwrite", refusal)
            self.assertNotRegex(refusal, "--yes|--continue-from")


class Writer:
    """Repeats a numbered step on a connection of its own."""

    def __init__(self, client: RespClient, step: Callable[[RespClient, int], None]) -> None:
        self.client, self.step = client, step
        self.acknowledged: list[float] = []

    def run(self, stop: threading.Event) -> None:
        # The pause limits the CPU time.
        while not stop.wait(0.01):
            self.step(self.client, len(self.acknowledged) + 1)
            self.acknowledged.append(time.time())

    def steps_by(self, second: float) -> int:
        return sum(at < second for at in self.acknowledged)


def transfer(client: RespClient, _number: int) -> None:
    for command in ("MULTI", "DECR ann", "INCR bob", "EXEC"):
        client.ask(*command.split())


def enqueue(client: RespClient, number: int) -> None:
    client.ask("RPUSH", "jobs", number)


def add_to_cart(client: RespClient, number: int) -> None:
    client.ask("HSET", "cart", number, "apples")


class ProcedureTest(PastCase):
    """Follows "Restore to a point in time" in docs/operate/restore.md."""

    def test_a_bank_a_queue_and_a_cart_return_to_the_moment_before(self) -> None:
        self.use(Cluster(3, ("--standalone-port", str(harness.STANDALONE)), environment={"EDDY_BOOTSTRAP_DATABASES": "linearizable"}))
        self.create("redis:1 consistency=linearizable", "redis:2")
        self.ctl("bucket", "set", "redis:0", "point_in_time=true")
        bank, queue, cart = self.database(1), self.enterContext(self.node.resp(harness.STANDALONE)), self.database(2)
        writers = [Writer(bank, transfer), Writer(queue, enqueue), Writer(cart, add_to_cart)]
        stop = threading.Event()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            running = [pool.submit(writer.run, stop) for writer in writers]
            try:
                wait_until(lambda: all(writer.acknowledged for writer in writers), "the load")
                nightly = str(self.backup("create")["id"])
                self.cluster.nodes[2].kill()
                mark_moment()
            finally:
                stop.set()
        for each in running:
            each.result()
        queue.ask("FLUSHALL")
        self.assertEqual([client.ask("DBSIZE") for client in (bank, queue, cart)], [0, 0, 0])
        enqueue(queue, -1)

        self.assertEqual(self.backup("create")["without"], ["n3"])
        flush = min(each["at"] for each in self.listed("redis:0")["deletes"] if each["everything"])
        self.assertIn(f"{flush}  deleted keys: all", self.ctl("backup", "list", self.backups))
        moment = second_of(flush) - PRECISION_SECONDS
        for number in range(3):
            self.restore(f"redis:{number}", iso(moment), "--exact", "--yes")

        jobs, items = list(map(int, queue.ask("LRANGE", "jobs", 0, -1))), sorted(map(int, cart.ask("HKEYS", "cart")))
        for numbers in (jobs, items):
            self.assertEqual(numbers, list(range(1, len(numbers) + 1)))
        for writer, steps in zip(writers, (self.whole_transfers(bank), len(jobs), len(items))):
            self.assertGreaterEqual(steps, writer.steps_by(moment - PRECISION_SECONDS))
            self.assertLessEqual(steps, writer.steps_by(moment + 1) + 1)
        self.backup("restore", "--backup", nightly, "--bucket", "redis:1", "--overwrite", "--yes")
        self.assertGreater(self.whole_transfers(bank), 0)

    def whole_transfers(self, bank: RespClient) -> int:
        ann, bob = (int(bank.ask("GET", name)) for name in ("ann", "bob"))
        self.assertEqual(ann + bob, 0)
        return bob


class MembersTest(PastCase):
    def test_joins_keep_the_window_and_the_second_leave_ends_it(self) -> None:
        self.use(Cluster(3))
        self.create("default")
        values = {f"key{i}": "old" for i in range(30)}
        self.node.put_new(values)
        moment = mark_moment()
        for _ in range(2):
            self.cluster.add().restart()
            self.ctl("cluster", "wait")
        self.ctl("cluster", "leave", "n3", "--yes", "--wait")
        self.node.put_new(dict.fromkeys(values, "mistake"))
        early = self.backup("create")["id"]
        self.assertLessEqual(second_of(self.listed("default")["from"]), moment)

        self.ctl("cluster", "leave", "n2", "--yes", "--wait")
        late = self.backup("create")["id"]
        self.assertGreater(second_of(self.listed("default")["from"]), moment)
        refusal = self.refusal("default", moment, "--backup", late)
        self.assertIn("lacks the history of n2 and n3", refusal)
        self.assertIn(f"--backup {early} --at ", refusal)
        self.assertIn(f"nearest covered time is {iso(moment)}", refusal)
        self.restore("default", moment)
        self.node.assert_holds(values)


class CoresTest(PastCase):
    def test_the_keys_of_all_cores_return(self) -> None:
        self.use(Cluster(3, ("--cores", "2")))
        wait_until(lambda: len(json.loads(self.node.ctl("status", "--json").stdout)["nodes"]) == 6, "all cores", harness.READY_SECONDS)
        self.ctl("cluster", "wait")
        self.create("default")
        values = {f"key{i}": "old" for i in range(50)}
        self.node.put_new(values)
        moment = mark_moment()
        self.node.put_new(dict.fromkeys(values, "mistake"))
        self.backup("create")
        self.restore("default", moment)
        self.node.assert_holds(values)


class RegionsTest(PastCase):
    def test_a_bucket_that_leaves_a_region_takes_only_its_own_history(self) -> None:
        self.use(Cluster(2, start=False))
        self.node.region, self.cluster.nodes[1].region = "eu", "us"
        self.cluster.start()
        self.create("redis:1", "redis:2 regions=eu:1")
        staying, moving = self.database(1), self.database(2)
        secret = os.urandom(64)
        staying.ask("SET", "key", "old")
        moving.ask("SET", "key", secret)
        moment = mark_moment()
        for client in (staying, moving):
            client.ask("SET", "key", "mistake")
        self.ctl("bucket", "set", "redis:2", "regions=us:1", "--yes")
        self.assertFalse(stores(self.node, secret[16:48], suffix=""))
        self.backup("create")
        self.restore("redis:1", moment)
        self.assertEqual(staying.ask("GET", "key"), b"old")
        self.refusal("redis:2", moment)


class EncryptedS3Test(S3BackupCase):
    def test_a_history_that_needs_the_work_directory_is_rewound(self) -> None:
        s3 = s3_mock.S3Mock(None)
        self.addCleanup(s3.close)
        self.endpoint = s3.endpoint
        key = self.new_key()
        done(self.node.ctl("bucket", "set", "redis", "point_in_time=true"))
        moment = mark_moment()
        client = self.enterContext(self.node.resp())
        names = client.ask("KEYS", "*")
        values = [client.ask("GET", name) for name in names]
        client.ask("FLUSHDB")
        self.backup("create", *key)
        self.backup("restore", *key, "--bucket", "redis", "--at", str(moment), "--over-deletes")
        self.assertTrue([client.ask("GET", name) for name in names] == values)


class EverythingTest(PastCase):
    def test_one_restore_undoes_a_flushall_and_leaves_buckets_without_a_history(self) -> None:
        self.use(Cluster(1))
        self.create("redis:1", "redis:2")
        clients = [self.database(number) for number in (1, 2)]
        for client in clients:
            client.ask("SET", "key", "old")
        local = datetime.datetime.fromtimestamp(mark_moment(), datetime.timezone(datetime.timedelta(hours=3)))
        clients[0].ask("FLUSHALL")
        self.ctl("put", "key", "in the backup")
        self.backup("create")
        self.ctl("put", "key", "stays")
        with unittest.mock.patch.dict(os.environ, TZ="EAT-3"):
            self.backup("restore", "--at", local.strftime("%Y-%m-%d %H:%M:%S"), "--overwrite", "--yes")
        self.assertEqual([client.ask("GET", "key") for client in clients], [b"old", b"old"])
        self.assertEqual(self.node.get("key"), "stays")
        self.create("late")
        later = self.backup("create")["id"]
        ended = self.node.ctl("backup", "restore", self.backups, "--backup", later, "--at", local.isoformat(), "--json")
        self.assertEqual((ended.returncode, json.loads(ended.stdout)["left_out"]), (PARTIAL, ["bucket 'late'"]))


class TwoClustersTest(PastCase):
    def test_a_time_that_both_cover_needs_the_name_of_a_backup(self) -> None:
        self.use(Cluster(1))
        twin = self.enterContext(Cluster(1)).nodes[0]
        for node, value in ((self.node, "ours"), (twin, "theirs")):
            done(node.ctl("bucket", "create", "carts", "point_in_time=true", "--yes", "--wait"))
            done(node.ctl("put", "key", value, "--bucket", "carts"))
        moment = mark_moment()
        self.ctl("put", "key", "mistake", "--bucket", "carts")
        done(twin.ctl("backup", "create", self.backups, seconds=120))
        ours = self.backup("create")["id"]
        self.assertRegex(self.refusal("carts", moment, "--overwrite", "--yes"), "this one, made its last backup at .* --cluster ")
        self.restore("carts", moment, "--backup", ours, "--overwrite", "--yes")
        self.assertEqual(self.node.get("key", "--bucket", "carts"), "ours")


@unittest.skipUnless(OLD_PROGRAMS, "EDDY_OLD_BIN does not name the programs of the previous release")
class PreviousReleaseTest(PastCase):
    def test_its_eddyctl_backs_up_nodes_with_a_history(self) -> None:
        self.use(Cluster(3, start=False))
        self.cluster.eddyd = os.path.join(OLD_PROGRAMS, "eddyd")
        self.cluster.start()
        self.restart_with(harness.EDDYD)
        self.create("default")
        mark_moment()
        self.ctl("put", "key", "old")
        self.create("redis:1 log=true")
        logged = self.database(1)
        logged.ask("SET", "key", "logged", "EX", 3600)

        def run_old(verb: str, *words: str) -> None:
            done(subprocess.run([os.path.join(OLD_PROGRAMS, "eddyctl"), "backup", verb, self.backups, "--node", self.node.address, *words],
                                capture_output=True, timeout=60))

        for verb in ("create", "verify", "list"):
            run_old(verb)
        logged.ask("DEL", "key")
        run_old("restore", "--over-deletes")
        self.assertEqual(logged.ask("GET", "key"), b"logged")
        self.ctl("put", "key", "mistake")
        self.backup("restore", "--bucket", "default", "--overwrite", "--yes")
        self.assertEqual(self.node.get("key"), "old")

    def test_a_backup_under_load_lets_an_upgrade_be_rolled_back(self) -> None:
        self.use(Cluster(3, start=False))
        self.cluster.eddyd = old = os.path.join(OLD_PROGRAMS, "eddyd")
        self.cluster.start()
        self.restart_with(harness.EDDYD)
        with concurrent.futures.ThreadPoolExecutor() as pool, self.node.resp() as client:
            made = pool.submit(self.backup, "create")
            wait_until(lambda: client.ask("SET", "key", "value") and made.done(), "the backup")
        made.result()
        self.restart_with(old)
        self.assertEqual(self.database(0).ask("GET", "key"), b"value")

    def restart_with(self, eddyd: str) -> None:
        self.node.stop()
        self.cluster.eddyd = eddyd
        self.node.restart()
        self.ctl("cluster", "wait")


if __name__ == "__main__":
    unittest.main()
