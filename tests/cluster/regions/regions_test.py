"""Clusters of several regions, whose links are delayed and cut by fault injection."""

import concurrent.futures
import contextlib
import http.client
import itertools
import json
import os
import re
import subprocess
import time
import unittest

import harness
from harness import OK, RespError, wait_until

ROUND_TRIP_MS = 40
SECONDS = 60
TWO_REGIONS = ("eu",) * 3 + ("us",) * 3


def get(node, path, body=None):
    """With a body, it is a POST."""
    connection = http.client.HTTPConnection(node.address, harness.HTTP, timeout=SECONDS)
    try:
        connection.request("POST" if body else "GET", path, body, {"Content-Type": "application/json"})
        response = connection.getresponse()
        return response.status, response.read().decode()
    finally:
        connection.close()


def lag_of(node, source, target):
    """In seconds, as this node's metrics have it; None if it is unknown."""
    found = re.search(rf'^eddy_region_lag_seconds{{from="{source}",to="{target}"}} (\S+)', get(node, "/metrics")[1], re.M)
    return float(found[1]) if found else None


def stores(node, text, suffix=".log"):
    """Whether the text is in a file of the node: by default its write-ahead log, which holds all that these tests write."""
    for folder, _, names in os.walk(node.directory):
        for name in names:
            with contextlib.suppress(FileNotFoundError), open(os.path.join(folder, name), "rb") as file:
                if name.endswith(suffix) and text in file.read():
                    return True
    return False


class RegionsCase(unittest.TestCase):
    def start(self, regions=TWO_REGIONS, environment=None, verdict="SAFE"):
        self.cluster = self.enterContext(harness.Cluster(len(regions), ("--enable-fault-injection",), False, environment=environment))
        for node, region in zip(self.cluster.nodes, regions):
            node.region = region
            if region == "arbiter":
                node.environment = {"EDDY_NODE_WEIGHT": "0"}
        self.cluster.start()
        self.link()
        self.eu = self.cluster.nodes[0]
        self.us = next(iter(self.cluster.nodes_in("us")), None)
        self.wait_for_verdict(self.eu, verdict)

    def link(self, *cut):
        self.cluster.set_links(ROUND_TRIP_MS, cut)

    def ctl(self, node, *words):
        ended = node.ctl(*words, seconds=2 * SECONDS)
        self.assertEqual(ended.returncode, OK, ended)
        return (ended.stdout + ended.stderr).decode()

    def assert_refused(self, node, text, *words):
        ended = node.ctl(*words)
        self.assertNotEqual(ended.returncode, OK, ended)
        self.assertIn(text, " ".join(ended.stderr.decode().split()))

    def wait_for_verdict(self, node, verdict):
        wait_until(lambda: node.ctl("status").stdout.startswith(verdict.encode()), f"the verdict {verdict}", SECONDS)

    def set_bucket(self, verb, name, *properties):
        self.ctl(self.eu, "bucket", verb, name, *properties, "--yes", "--wait")
        running = [node for node in self.cluster.nodes if node.is_running()]
        wait_until(lambda: len({node.admin("settings.show")["version"] for node in running}) == 1, "all nodes to have the settings")

    def catch_up(self, *pairs):
        """Until the second region of each pair has all that the first has acknowledged by now."""
        began = time.monotonic()
        for source, target in pairs or (("eu", "us"), ("us", "eu")):
            def has_arrived():
                age = time.monotonic() - began
                lag = lag_of(self.cluster.nodes_in(target)[0], source, target)
                return lag is not None and lag < age

            wait_until(has_arrived, f"{target} to catch up with {source}", SECONDS)

    def client(self, node, database=0):
        client = self.enterContext(node.resp())
        client.ask("SELECT", database)
        return client

    def kill(self, region):
        for node in self.cluster.nodes_in(region):
            node.kill()

    def restart(self, region):
        for node in self.cluster.nodes_in(region):
            node.start()
        for node in self.cluster.nodes_in(region):
            node.wait_ready()


class ReplicationTest(RegionsCase):
    def test_both_sides_of_a_cut_write_and_their_writes_merge(self):
        # Without anti-entropy, only the outbox can bring the writes across.
        self.start(environment={"EDDY_BACKGROUND_ANTI_ENTROPY_SECONDS": "0"})
        eu, us = self.client(self.eu), self.client(self.us)
        eu.ask("MSET", "{k}deleted", "old", "{k}kept", "old")
        eu.ask("SADD", "set", "removed", "renewed")
        self.catch_up()
        self.assertEqual(us.ask("MGET", "{k}deleted", "{k}kept"), [b"old", b"old"])

        self.link("us")
        for client, name in ((eu, "eu"), (us, "us")):
            for _ in range(50):
                client.ask("INCR", "counter")
            client.ask("HSET", "hash", name, "1")
            client.ask("EDDY.PUT", "default", "cart", name)
        eu.ask("SREM", "set", "removed", "renewed")
        us.ask("SADD", "set", "renewed")
        us.ask("DEL", "{k}deleted")
        self.assertEqual((eu.ask("GET", "counter"), us.ask("GET", "counter")), (b"50", b"50"))
        wait_until(lambda: get(self.us, "/readyz?lag=1s")[0] == 503, "the lag to grow")
        self.assertEqual(get(self.us, "/readyz")[0], 200)
        self.assertEqual(get(self.us, "/readyz?lag=soon")[0], 400)
        self.wait_for_verdict(self.eu, "DEGRADED: eu and us do not reach each other")
        self.assertNotIn(b"force-layout", self.eu.ctl("doctor").stdout)

        # The outbox is on disk.
        self.kill("eu")
        self.restart("eu")
        self.link()
        self.catch_up()
        for client in (self.client(self.eu), us):
            self.assertEqual(client.ask("GET", "counter"), b"100")
            self.assertEqual(sorted(client.ask("HKEYS", "hash")), [b"eu", b"us"])
            self.assertEqual(client.ask("SMEMBERS", "set"), [b"renewed"])
            self.assertEqual(client.ask("MGET", "{k}deleted", "{k}kept"), [None, b"old"])
            self.assertEqual(sorted(client.ask("EDDY.GET", "default", "cart")[1]), [b"eu", b"us"])
        wait_until(lambda: get(self.us, "/readyz?lag=1s")[0] == 200, "the lag to shrink")

    def test_the_lag_is_unknown_while_a_write_quorum_is_silent(self):
        self.start()
        self.catch_up()
        for node in self.cluster.nodes[1:3]:
            node.kill()
        wait_until(lambda: lag_of(self.eu, "eu", "us") is None, "the lag to be unknown")
        self.assertIn('eddy_region_lag_known{from="eu",to="us"} 0', get(self.eu, "/metrics")[1])

    def test_an_outbox_that_overflows_loses_nothing(self):
        self.start(environment={"EDDY_BACKGROUND_OUTBOX_BYTES_MAX": "1MiB", "EDDY_BACKGROUND_ANTI_ENTROPY_SECONDS": "0"})
        self.link("us")
        eu, us = self.client(self.eu), self.client(self.us)
        keys = [f"{{{k % 4}}}{k:01000}" for k in range(1500)]
        for key in keys:
            eu.ask("SET", key, "1")
        wait_until(lambda: self.eu.counter("outbox_overflows") > 0, "the outbox to overflow")
        self.link()
        self.catch_up()
        self.assertEqual(sum(us.ask("EXISTS", key) for key in keys), len(keys))

    def test_a_backlog_sends_each_key_once_and_does_not_delay_w_regions(self):
        self.start(("eu", "us"), verdict="")
        self.set_bucket("create", "orders", "w_regions=2")
        self.link("us")
        wait_until(lambda: self.eu.ctl("put", "probe", "x", "--bucket", "orders").stderr.count(b"can be reached"), "the cut to be noticed")
        eu = self.client(self.eu)
        keys = [f"{k:0500}" for k in range(8000)]  # more than the sender holds in memory
        for value, at in itertools.product("ab", range(0, len(keys), 1000)):
            eu.ask("MSET", *(word for key in keys[at:at + 1000] for word in (key, value)))
        self.cluster.set_links(600)
        wait_until(lambda: self.eu.counter("parcel_records_sent") > 100, "the link to return")
        eu.ask("EDDY.PUT", "orders", "order", "paid")
        self.assertEqual(self.client(self.us).ask("EDDY.GET", "orders", "order")[1], [b"paid"])
        self.link()
        self.catch_up(("eu", "us"))
        self.assertEqual(self.client(self.us).ask("MGET", *keys[::100]), [b"b"] * 80)
        self.assertLess(self.eu.counter("parcel_records_sent"), 1.3 * len(keys))

    def test_the_outbox_is_not_sent_again_after_a_restart(self):
        self.start(("eu", "us"), verdict="")
        self.client(self.eu).ask("MSET", *(word for k in range(200) for word in (f"{{k}}{k}", "1")))
        # A purge waits until the outbox has been removed from the disk.
        self.ctl(self.eu, "compact", "--purge", "--member", self.eu.name)
        self.kill("eu")
        self.restart("eu")
        self.catch_up()
        self.assertEqual(self.eu.counter("parcel_records_sent"), 0)

    def test_an_event_arrives_after_its_key(self):
        self.start()
        eu, us, subscriber = self.client(self.eu), self.client(self.us), self.client(self.us)
        eu.ask("CONFIG", "SET", "notify-keyspace-events", "K$")
        subscriber.ask("SUBSCRIBE", "__keyspace@0__:page")
        for _ in range(10):
            value = os.urandom(100_000)
            eu.ask("SET", "page", value)
            self.assertEqual(subscriber.receive()[2], b"set")
            self.assertTrue(us.ask("GET", "page") == value)

    def test_wait_counts_the_replicas_of_other_regions(self):
        self.start()
        eu, us = self.client(self.eu), self.client(self.us)
        self.cluster.set_links(400)
        eu.ask("SET", "order", "paid")
        self.assertIn(eu.ask("WAIT", 1, 0), (1, 2))
        self.assertIn(eu.ask("WAIT", 3, 0), (3, 4))
        self.assertEqual(us.ask("GET", "order"), b"paid")
        self.assertIn(eu.ask("WAIT", 100, 0), (3, 4))
        self.link("us")
        eu.ask("SET", "order", "sent")
        self.assertIn(eu.ask("WAIT", 3, 300), (1, 2))
        with self.eu.resp() as leaving:
            leaving.send("WAIT", 3, 0)
            wait_until(lambda: b"flags=b" in eu.ask("CLIENT", "LIST"), "the client to wait")
        wait_until(lambda: b"flags=b" not in eu.ask("CLIENT", "LIST"), "the client to be gone")

    def test_wait_does_not_count_a_region_that_is_being_drained(self):
        self.start()
        eu = self.client(self.eu)
        # The drain cannot end while one of its members is down.
        self.cluster.nodes[-1].kill()
        self.ctl(self.eu, "region", "remove", "us", "--yes")
        eu.ask("SET", "order", "paid")
        self.assertIn(eu.ask("WAIT", 3, 2000), (1, 2))

    def test_both_regions_change_one_large_sorted_set(self):
        self.start()
        eu, us = self.client(self.eu), self.client(self.us)
        eu.ask("ZADD", "ranks", *(word for k in range(120) for word in (k, f"m{k}")))
        self.catch_up()

        def add(client, name):
            for k in range(120, 400):
                client.ask("ZADD", "ranks", k, f"m{k}", k + 0.5, f"{name}{k}")
                client.ask("ZREM", "ranks", f"m{k - 120}") if k % 10 == 0 and k < 240 else client.ask("ZRANK", "ranks", f"m{k}")

        with concurrent.futures.ThreadPoolExecutor() as threads:
            list(threads.map(add, (eu, us), ("eu", "us")))
        self.catch_up()
        expected = [f"m{k}" for k in range(120) if k % 10] + [f"{name}{k}" for k in range(120, 400) for name in ("m", "eu", "us")]
        for client in (eu, us):
            self.assertEqual(client.ask("ZCARD", "ranks"), len(expected))
            self.assertEqual(client.ask("ZRANGE", "ranks", 0, -1), [member.encode() for member in expected])

    def test_the_client_library_stays_in_its_region_and_fails_over(self):
        self.start()
        command = [harness.EDDYCTL, "--node", self.us.address, "--timeout", "30s", "import", "--window", "1", "-"]
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as importer:
            def write(key, reader):
                importer.stdin.write(json.dumps({"key": key, "value": "1"}).encode() + b"\n")
                importer.stdin.flush()
                wait_until(lambda: reader.get(key), f"{key} to be written")

            for k in range(20):
                write(f"local{k}", self.us)
            self.assertEqual([node.counter("puts") + node.counter("restores") for node in self.cluster.nodes_in("eu")], [0, 0, 0])
            self.kill("us")
            write("far", self.eu)
            importer.communicate(timeout=SECONDS)

    def test_tools_call_a_far_region_healthy(self):
        self.start()
        self.cluster.set_links(500)
        self.catch_up()
        self.assertRegex(self.ctl(self.eu, "status"), r"^SAFE: all 6 nodes in 2 regions(.|\n)*region lag +eu to us [\d.]+ s")
        self.assertEqual(self.eu.admin("cluster.status")["verdict"], "safe")
        findings = self.eu.admin("cluster.doctor")["findings"]
        self.assertEqual({each["subject"] for each in findings if each["weight"] == "problem"}, {"configuration"}, findings)
        self.assertRegex(self.ctl(self.us, "region", "list"), r"us +eu +[\d.]+ s .* up")
        slots = self.client(self.us).ask("CLUSTER", "SLOTS")
        self.assertEqual({replica[0].decode() for each in slots for replica in each[2:]},
                         {node.address for node in self.cluster.nodes_in("us")})


class BucketsTest(RegionsCase):
    def test_a_restricted_bucket_is_on_no_disk_elsewhere_until_it_moves(self):
        self.start()
        self.assert_refused(self.eu, "no region 'asia', only eu and us", "bucket", "create", "patients", "regions=asia")
        self.assert_refused(self.eu, "asks for 4 replicas in region eu", "bucket", "create", "patients", "regions=eu:4")
        self.ctl(self.eu, "bucket", "create", "patients", "regions=eu")
        us = self.client(self.us)
        us.ask("EDDY.PUT", "patients", "confidential-name", "confidential-value")
        us.ask("EDDY.PUT", "default", "public-name", "public-value")
        self.assertEqual(us.ask("EDDY.GET", "patients", "confidential-name")[1], [b"confidential-value"])
        self.ctl(self.eu, "repair", "--all", "--wait")
        self.catch_up()
        for node in self.cluster.nodes:
            self.assertEqual((stores(node, b"confidential"), stores(node, b"public-value")), (node.region == "eu", True), node.name)
        self.assert_refused(self.us, "is stored only in region eu", "region", "remove", "eu", "--yes")

        self.ctl(self.eu, "compact", "--region", "eu")
        self.assert_refused(self.eu, "there is no region 'asia'", "compact", "--purge", "--region", "asia")
        self.set_bucket("set", "patients", "regions=us")
        self.assertEqual([node.name for node in self.cluster.nodes_in("eu") if stores(node, b"confidential", suffix="")], [])
        self.kill("eu")
        self.assertEqual(us.ask("EDDY.GET", "patients", "confidential-name")[1], [b"confidential-value"])

    def test_a_move_also_purges_the_names_of_deleted_keys(self):
        self.start(("eu", "us"), verdict="")
        eu = self.client(self.eu, 2)
        eu.ask("SET", "confidential-name", "value")
        eu.ask("DEL", "confidential-name")
        for number in range(50):
            eu.ask("HSET", "patched", f"confidential-field-{number}", "value")
        self.set_bucket("set", "redis:2", "regions=us:1")
        self.assertFalse(stores(self.eu, b"confidential", suffix=""))

    def test_w_regions_loses_nothing_with_a_region(self):
        self.start()
        self.assert_refused(self.eu, "w_regions = 3, but is stored in 2", "bucket", "create", "orders", "w_regions=3")
        self.set_bucket("create", "orders", "w_regions=2")
        self.cluster.set_links(400)
        self.client(self.eu).ask("EDDY.PUT", "orders", "order", "paid")
        self.kill("eu")
        us = self.client(self.us)
        self.assertEqual(us.ask("EDDY.GET", "orders", "order")[1], [b"paid"])
        with self.assertRaisesRegex(RespError, "w_regions = 2"):
            us.ask("EDDY.PUT", "orders", "next", "paid")

    def test_a_queue_has_a_home_that_fails_over_and_returns(self):
        self.start()
        eu, us = self.client(self.eu, 1), self.client(self.us, 1)
        jobs = [b"job%d" % k for k in range(40)]
        us.ask("RPUSH", "queue", *jobs)
        with concurrent.futures.ThreadPoolExecutor() as threads:
            popped = threads.map(lambda client: [client.ask("LPOP", "queue") for _ in range(15)], (eu, us))
            self.assertCountEqual([job for some in popped for job in some], jobs[:30])
        with self.assertRaisesRegex(RespError, "home"):
            self.client(self.us).ask("XREADGROUP", "GROUP", "workers", "ann", "STREAMS", "stream", ">")

        self.catch_up()
        self.kill("eu")
        wait_until(lambda: not any(member["reachable"] for member in json.loads(self.ctl(self.us, "members", "--json"))["members"]
                                   if member["region"] == "eu"), "us to miss eu")
        self.assertEqual(us.ask("LPOP", "queue"), jobs[30])
        self.restart("eu")
        self.link()
        self.assertEqual(self.client(self.eu, 1).ask("LPOP", "queue"), jobs[31])
        wait_until(lambda: not any(region["replaced_as_home"] for region in self.us.admin("cluster.status")["regions"]),
                   "the home to return", SECONDS)
        self.assertEqual(us.ask("LRANGE", "queue", 0, -1), jobs[32:])

    def test_a_read_waits_for_the_next_region_to_take_over(self):
        self.start(("eu", "us"), verdict="")
        us = self.client(self.us, 1)
        us.ask("SET", "session", "ann")
        self.catch_up()
        self.link("us")
        self.assertEqual(us.ask("GET", "session"), b"ann")

    def test_a_linearizable_bucket_over_three_regions_survives_each(self):
        self.start(("eu", "us", "ap"), verdict="DEGRADED: Region eu is WORKING")
        self.set_bucket("create", "redis:2", "consistency=linearizable", "regions=eu:1,us:1,ap:1")
        self.assertEqual(self.client(self.eu, 2).ask("SET", "lock", "eu", "NX"), b"OK")
        self.kill("eu")
        us = self.client(self.us, 2)
        self.assertEqual((us.ask("SET", "lock", "us", "NX"), us.ask("GET", "lock")), (None, b"eu"))
        self.assertEqual(us.ask("MSET", "from", "1", "to", "2"), b"OK")

    def test_a_transaction_stays_in_the_regions_of_its_buckets(self):
        self.start()
        self.set_bucket("create", "accounts", "consistency=linearizable", "regions=us")
        self.set_bucket("create", "elsewhere", "consistency=linearizable")
        self.ctl(self.eu, "txn", "--bucket", "accounts", "--put", "confidential-a=1", "--put", "confidential-b=2")
        self.assertEqual([stores(node, b"confidential") for node in self.cluster.nodes_in("eu")], [False] * 3)
        self.assertEqual(self.ctl(self.us, "keys", "--all-buckets").count("\n"), 2)
        writes = [{"bucket": bucket, "key": "k", "value": "1"} for bucket in ("accounts", "elsewhere")]
        self.assertIn("the same regions", get(self.us, "/txn", json.dumps({"writes": writes}))[1])
        self.kill("eu")
        self.ctl(self.us, "txn", "--bucket", "accounts", "--put", "confidential-a=0", "--put", "confidential-b=3")


class ChangesTest(RegionsCase):
    VALUES = {f"key{k}": f"value{k}" for k in range(200)}

    def test_a_cluster_becomes_the_first_region_gets_a_second_and_is_drained(self):
        self.start(("",) * 3)
        self.eu.put_new(self.VALUES)
        self.ctl(self.eu, "region", "rename", "default", "eu", "--yes", "--wait")
        for node in self.cluster.nodes:
            node.region = "eu"
        self.assert_refused(self.eu, "no node of region 'us' has asked to join", "region", "add", "us", "--yes")
        for waiting in (1, 2, 3):
            node = self.cluster.add()
            node.region = "us"
            node.start()
            wait_until(lambda: len(json.loads(self.ctl(self.eu, "region", "list", "--json"))["waiting"].get("us", ())) == waiting,
                       f"{node.name} to wait")
            if waiting == 1:
                self.assert_refused(self.eu, "would have 1 of the 3 members", "region", "add", "us", "--yes")
        self.assertRegex(self.ctl(self.eu, "region", "add", "us", "--plan"), r"crosses between regions: .* at 1 Gbit/s")
        self.ctl(self.eu, "region", "add", "us", "--yes", "--wait")
        self.us = self.cluster.nodes[3]
        self.link("us")
        self.us.assert_holds(self.VALUES)

        self.eu.put_new({"late": "value"})
        self.link()
        self.ctl(self.us, "region", "remove", "eu", "--yes", "--wait")
        self.kill("eu")
        self.us.assert_holds({**self.VALUES, "late": "value"})
        self.wait_for_verdict(self.us, "SAFE")

    def test_a_new_region_needs_a_choice_for_linearizable_data(self):
        settings = {"EDDY_BUCKET_DEFAULTS_N": "1", "EDDY_BUCKET_redis_N": "1", "EDDY_PARTITIONS": "16"}
        self.start(("eu",), harness.USERS_DEFAULTS | settings, "")
        self.ctl(self.eu, "bucket", "set", "~tables", "n=1", "--yes", "--wait")
        self.eu.dynamodb("CreateTable", {"TableName": "orders", "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
                                         "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
                                         "BillingMode": "PAY_PER_REQUEST"})
        us = self.cluster.add()
        us.region = "us"
        us.start()
        wait_until(lambda: json.loads(self.ctl(self.eu, "region", "list", "--json"))["waiting"], "us to wait")
        self.assert_refused(self.eu, "pass --yes", "region", "add", "us")
        self.eu.dynamodb("PutItem", {"TableName": "orders", "Item": {"id": {"S": "first-order"}}})
        self.assert_refused(self.eu, "--linearizable stay", "region", "add", "us", "--yes")
        self.ctl(self.eu, "put", "first-job", "waiting", "--bucket", "redis:0")
        added = self.eu.ctl("region", "add", "us", "--linearizable", "spread", "--yes", "--json", seconds=2 * SECONDS)
        self.assertEqual(added.returncode, OK, added)
        self.assertTrue(json.loads(added.stdout)["settled"])
        self.assertEqual(json.loads(self.ctl(self.eu, "region", "list", "--json"))["not_copied"], [])
        self.assertEqual([stores(us, text, "") for text in (b"first-order", b"first-job")], [True, True])

    def test_a_rename_carries_the_buckets_along(self):
        self.start()
        self.set_bucket("create", "patients", "regions=us")
        self.set_bucket("create", "redis:1", "regions=eu:2,us", "home=us")
        eu = self.client(self.eu, 1)
        eu.ask("EDDY.PUT", "patients", "confidential-name", "value")
        self.assertEqual(eu.ask("INCR", "id"), 1)
        self.assert_refused(self.eu, "already", "region", "rename", "us", "eu", "--yes")

        self.cluster.nodes[1].kill()
        wait_until(lambda: not all(each["reachable"] for each in json.loads(self.ctl(self.eu, "members", "--json"))["members"]),
                   "the node to be missed")
        self.assert_refused(self.eu, "only while all members are up", "region", "rename", "us", "ohio", "--yes")
        self.cluster.nodes[1].restart()
        self.wait_for_verdict(self.eu, "WORKING")  # redis:1 needs both of its replicas in eu

        # As if the command had been interrupted after its first step.
        self.eu.admin("settings.change", changes=[{"name": "renamed_region", "value": {"from": "us", "to": "typo"}}], wait=True)
        self.assertEqual(eu.ask("INCR", "id"), 2)
        self.assert_refused(self.eu, "region rename us typo", "bucket", "create", "more", "regions=us")
        self.ctl(self.eu, "region", "rename", "us", "ohio", "--yes")
        values = {name: each["value"] for name, each in self.us.admin("settings.show")["values"].items()}
        self.assertEqual(values["bucket/patients"], {"regions": "ohio"})
        self.assertEqual(values["bucket/redis:1"], {"regions": "eu:2,ohio", "home": "ohio"})
        self.assertNotIn("renamed_region", values)
        self.assertEqual((eu.ask("INCR", "id"), eu.ask("EDDY.GET", "patients", "confidential-name")[1]), (3, [b"value"]))
        self.assertEqual([node.name for node in self.cluster.nodes_in("eu") if stores(node, b"confidential")], [])
        self.wait_for_verdict(self.eu, "WORKING")

    def test_a_move_that_waits_for_another_region_names_its_members(self):
        self.start(("eu", "eu", "eu", "us"), verdict="DEGRADED")
        self.set_bucket("create", "notes", "regions=eu:1,us:1")
        self.kill("us")
        client = self.client(self.eu)
        for number in range(50):
            client.ask("EDDY.PUT", "notes", number, "only in eu")
        self.ctl(self.eu, "cluster", "leave", "n2", "--yes")
        wait_until(lambda: b"wait for n4, which does not answer" in self.eu.ctl("transfers").stdout, "the cause to show", SECONDS)
        self.restart("us")
        self.ctl(self.eu, "cluster", "wait")

    def test_the_first_of_two_regions_is_lost(self):
        self.start()
        self.eu.put_new(self.VALUES)
        self.catch_up()
        self.assert_refused(self.us, "still answer", "region", "remove", "eu", "--lost", "--yes")
        self.kill("eu")
        self.assert_refused(self.us, "--lost --without-vote", "region", "remove", "eu", "--lost", "--yes")
        said = self.ctl(self.us, "region", "remove", "eu", "--lost", "--without-vote", "--yes", "--wait")
        self.assertRegex(said, r"Writes that eu acknowledged in the last [\d.]+ s")
        self.wait_for_verdict(self.us, "SAFE")
        self.us.assert_holds(self.VALUES)
        self.eu.start()
        wait_until(lambda: self.eu.process.poll() is not None or "removed from the cluster" in self.eu.log(), "eu to be refused")

    def test_an_arbiter_lets_the_second_region_decide(self):
        self.start((*TWO_REGIONS, "arbiter"))
        self.eu.put_new(self.VALUES)
        self.catch_up()
        arbiter = self.cluster.nodes[-1]
        arbiter.assert_holds({"key1": "value1"})
        self.assertFalse(stores(arbiter, b"value1"))
        self.kill("eu")
        self.ctl(self.us, "bucket", "create", "carts", "r=1")
        self.ctl(self.us, "region", "remove", "eu", "--lost", "--yes", "--wait")
        self.us.assert_holds(self.VALUES)


if __name__ == "__main__":
    unittest.main(verbosity=2)
