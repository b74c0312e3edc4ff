"""The data set covers all that Eddy has, its expectations are those of Redis, and the verifier notices damage."""

import json
import os
import re
import shutil
import socket
import subprocess
import tempfile
import unittest

import transactions
from data_set import BUCKETS, REGION_PROPERTIES, DataSet, creation_steps, mismatch, wait_for_settings
from deployment import Deployment, Resp, harness, wait_until
from tables import call
from values import BINARY, CHUNKED, MODELS, YEAR_2100_MS, Plain
from verifier import Damage, change_keys, verify, verify_reads

ADD_IT = "add it to the feature matrix, as tests/matrix/README.md describes"


def source(path):
    with open(os.path.join(os.environ["EDDY_ROOT"], path), encoding="utf-8") as file:
        return file.read()


class CoverageTest(unittest.TestCase):
    def test_every_type_has_a_model(self):
        enumerators = re.findall(r"\bk\w+", re.search(r"enum class Type\b.*?\{(.*?)\}", source("model/types/contents.h"), re.S)[1])
        type_names = dict(re.findall(r'case Type::(k\w+):\s+return "([^"]+)";', source("model/types/elements.cc")))
        self.assertEqual({type_names[each] for each in enumerators}, {model.type or "none" for model in MODELS}, ADD_IT)

    def test_large_collections_exceed_one_record(self):
        self.assertGreater(CHUNKED, 2 * int(re.search(r"uint32_t elements = (\d+);", source("model/types/chunks/chunks.h"))[1]))

    def test_some_bucket_sets_each_property(self):
        described = subprocess.run([harness.EDDYCTL, "config", "describe", "bucket", "--json"], capture_output=True, check=True)
        for setting in json.loads(described.stdout)["settings"]:
            if setting["key"] == "log_databases":  # only the default of log
                continue
            with self.subTest(setting["key"]):
                used = {properties[setting["key"]] for properties in (*BUCKETS.values(), *REGION_PROPERTIES.values())
                        if setting["key"] in properties}
                self.assertTrue(used - {setting["default"]}, ADD_IT)
                # A crash loses writes that are only in memory, and the matrix crashes nodes.
                choices = set(re.findall(r'"([a-z]\w*)"', setting["expects"])) - {setting["default"], "memory"}
                self.assertLessEqual(choices, used, ADD_IT)


@unittest.skipUnless(shutil.which("redis-server"), "redis-server is not installed")
class RedisAgreesTest(unittest.TestCase):
    def test_redis_gives_the_expected_replies(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        path = os.path.join(folder, "socket")
        server = self.enterContext(subprocess.Popen(["redis-server", "--port", "0", "--unixsocket", path, "--dir", folder, "--save", ""],
                                                    stdout=subprocess.DEVNULL))
        self.addCleanup(server.kill)
        connection = socket.socket(socket.AF_UNIX)
        wait_until(lambda: connection.connect_ex(path) == 0, "redis-server to listen")
        client = self.enterContext(Resp(connection))

        def problems(steps):
            replies = client.pipeline([step.command for step in steps])
            return [(step.command[0], problem) for step, reply in zip(steps, replies) if (problem := mismatch(step, reply))]

        for value in DataSet().values:
            if value.bucket == "redis" and value.in_redis_7_0 and not isinstance(value, Plain):
                with self.subTest(value):
                    self.assertEqual(problems(creation_steps(value)), [])
                    wait_until(lambda: value.type or not client.ask("EXISTS", value.key), "the key to expire")
                    for _ in range(30):
                        self.assertEqual(problems(value.reads()), [])
                        self.assertEqual(problems(value.change()), [])


class VerifierTest(unittest.TestCase):
    # The database, the command that does the damage, and what the verifier must mention. No two damage the same key.
    DAMAGE = [
        (0, ("DEL", "String:0:lasting"), "redis/String:0:lasting"),
        (0, ("SET", "stray", "value"), "redis: SCAN"),
        (0, ("HSET", "Deleted:300:lasting", "e7", "back"), "redis/Deleted:300:lasting"),
        (0, ("PERSIST", "Set:300:expiring"), "redis/Set:300:expiring"),
        (0, ("PEXPIREAT", "Counter:5:expiring", YEAR_2100_MS), "redis/Counter:5:expiring"),
        (0, ("HPERSIST", "HashWithFieldExpiry:300:lasting", "FIELDS", 1, BINARY), "redis/HashWithFieldExpiry:300:lasting"),
        (1, ("HDEL", "Hash:300:lasting", "e250"), "redis:1/Hash:300:lasting"),
        (1, ("LMOVE", "List:300:lasting", "List:300:lasting", "LEFT", "RIGHT"), "redis:1/List:300:lasting"),
        (1, ("PFADD", "HyperLogLog:5:lasting", "stray"), "redis:1/HyperLogLog:5:lasting"),
        (2, ("ZINCRBY", "SortedSet:300:lasting", 0.25, "e200"), "redis:2/SortedSet:300:lasting"),
        (2, ("XCLAIM", "Stream:300:lasting", "workers", "bob", 0, "1000-1"), "redis:2/Stream:300:lasting"),
        (3, ("PERSIST", "List:5:lasting"), "redis:3/List:5:lasting"),
        (5, ("XGROUP", "DESTROY", "Stream:5:lasting", "waiting"), "redis:5/Stream:5:lasting"),
        (5, ("DEL", "Lock:5:lasting"), "redis:5/Lock:5:lasting"),
        (0, ("EDDY.PUT", "default", "three/values", "a fourth"), "default/three/values"),
        (0, ("FUNCTION", "DELETE", "arithmetic"), "functions"),
        (0, ("ACL", "SETUSER", "reader", "+del"), "users"),
    ]

    def test_damage_is_noticed(self):
        deployment = self.enterContext(Deployment())
        data = DataSet()
        data.write(deployment)
        verify(deployment, data)

        deployment.ctl("bucket", "set", "profiles", "closed=true")
        wait_for_settings(deployment)
        readable = [value for value in data.values if value.bucket == "profiles"]
        self.assertEqual(len(change_keys(deployment, data, readable, deployment.nodes[0])), len(readable))

        half = transactions.Transaction(deployment, data, "half")
        half.note_committed()
        for database, command, _ in self.DAMAGE:
            with deployment.resp(database=database) as client:
                client.ask(*command)
        with deployment.http() as client:
            stray = data.copy().tables[0].new_item() | {"state": {"S": "paid"}, "rank": {"N": "1"}}
            call(client, "PutItem", TableName="orders", Item=stray)
        wait_for_settings(deployment)
        with self.assertRaises(Damage) as raised:
            verify_reads(deployment, data)
        problems = "\n".join(raised.exception.problems)
        for mention in [mention for *_, mention in self.DAMAGE] + ["bucket properties", half.replaced, half.deleted, half.created]:
            self.assertIn(str(mention), problems)
        for mention in ("table orders: Scan", "table orders: Query of paid in by-state", "table orders: stream"):
            self.assertIn(mention, problems)
        for protocol in ("HGETALL", "HTTP", "eddyctl"):
            self.assertIn(f"redis:1/Hash:300:lasting: {protocol}", problems)
        notes = "\n".join(raised.exception.__notes__)
        for pattern in ("eddyctl slow:\n.", r"metrics of n3: [1-9]\d* syncs", 'last warnings of n3:\n.*"level"'):
            self.assertRegex(notes, pattern)


if __name__ == "__main__":
    unittest.main(verbosity=2)
