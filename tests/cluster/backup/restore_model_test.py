"""Compares a cluster with a model after random work, a mistake, and an exact restore that is killed and continued with a node down.
The seed decides the data and the kills, but not the timing. EDDY_SEED chooses another one."""

import copy
import json
import os
import random
import shlex
import signal
import subprocess
import unittest

import harness
from harness import Cluster, RespError, wait_until
from past import mark_moment
from restore_data import done

DATABASES = {0: (), 1: ("log=true",), 2: ("log=false", "consistency=linearizable"), 3: ("log=false",)}
BUCKETS = {"carts": (), "locks": ("consistency=linearizable",)}
INDEX = {"GlobalSecondaryIndexes": [{"IndexName": "by-phase", "KeySchema": [{"AttributeName": "phase", "KeyType": "HASH"}],
                                     "Projection": {"ProjectionType": "ALL"}}]}
TABLES = {"plain": {}, "dropped": INDEX, "global": INDEX | {"Tags": [{"Key": "eddy:bucket", "Value": "carts"}]},
          "streamed": INDEX | {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"}}}
YEAR_2100 = 4_102_444_800
KEYS = [f"k{number}" for number in range(16)]
# By type: the commands that add elements, the command that reads them, and the elements in its reply. They are ascending numbers.
TYPES = {
    "string": (lambda key, new: [("APPEND", key, "".join(f"{n} " for n in new))], ("GET",), bytes.split),
    "list": (lambda key, new: [("RPUSH", key, *new)], ("LRANGE", 0, -1), list),
    "set": (lambda key, new: [("SADD", key, *new)], ("SMEMBERS",), lambda reply: sorted(reply, key=int)),
    "hash": (lambda key, new: [("HSET", key, *sorted(new * 2))], ("HVALS",), lambda reply: sorted(reply, key=int)),
    "zset": (lambda key, new: [("ZADD", key, *sorted(new * 2))], ("ZRANGE", 0, -1), list),
    "stream": (lambda key, new: [("XADD", key, n, "n", n) for n in new], ("XRANGE", "-", "+"), lambda reply: [e[1][1] for e in reply]),
}
REMOVES = {"list": ("LREM", 1), "set": ("SREM",), "hash": ("HDEL",), "zset": ("ZREM",), "stream": ("XDEL",)}


class World:
    """Changes the cluster and the model alike. The model has a dictionary for each database, bucket and table."""

    def __init__(self, node, redis, seed):
        self.node, self.redis, self.random = node, redis, random.Random(seed)
        self.model = {place: {} for place in (*DATABASES, *BUCKETS, *TABLES)}
        self.number = 0
        names = {f"redis:{number}" if number else "redis": properties for number, properties in DATABASES.items()}
        for name, properties in (names | BUCKETS | {"~tables": ()}).items():
            done(node.ctl("bucket", "create" if name in BUCKETS else "set", name, *properties, "point_in_time=true", "--yes", "--wait"))
        for name, options in TABLES.items():
            attributes = [{"AttributeName": each, "AttributeType": "S"} for each in (("id", "phase") if options else ("id",))]
            node.dynamodb("CreateTable", {"TableName": name, "BillingMode": "PAY_PER_REQUEST", "AttributeDefinitions": attributes,
                                          "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}], **options})

    def numbers(self, count):
        self.number += count
        return list(range(self.number - count + 1, self.number + 1))

    def work(self, steps):
        for _ in range(steps):
            place, key = self.random.choice([*self.model, *DATABASES]), self.random.choice(KEYS)
            change = self.change_key if place in DATABASES else self.change_value if place in BUCKETS else self.change_item
            deletes = self.random.random() < 0.2
            change(place, key, deletes)
            if deletes:
                self.model[place].pop(key, None)

    def change_key(self, database, key, deletes):
        self.redis.ask("SELECT", database)
        if deletes:
            self.redis.ask("DEL", key)
            return
        value = self.model[database].setdefault(key, {"type": self.random.choice(list(TYPES)), "elements": [], "expiry": -1})
        if len(value["elements"]) > 1 and value["type"] in REMOVES and self.random.random() < 0.4:
            name, *words = REMOVES[value["type"]]
            self.redis.ask(name, key, *words, value["elements"].pop(self.random.randrange(len(value["elements"]))))
            return
        new = self.numbers(self.random.choice((1, 2, 3, 150)))
        commands = TYPES[value["type"]][0](key, new)
        value["elements"] += new
        if self.random.random() < 0.2:
            value["expiry"] = YEAR_2100 + self.number
            commands.append(("EXPIREAT", key, value["expiry"]))
        for command in commands:
            self.redis.send(*command)
        for _ in commands:
            self.redis.receive()

    def change_value(self, bucket, key, deletes):
        if not deletes:
            new = self.numbers(1)
            self.redis.ask("EDDY.PUT", bucket, key, *new)
            self.model[bucket][key] = new if BUCKETS[bucket] else self.model[bucket].get(key, []) + new
        elif key in self.model[bucket]:
            done(self.node.ctl("del", key, "--bucket", bucket))

    def change_item(self, table, key, deletes):
        item = {"id": {"S": key}}
        if deletes:
            self.node.dynamodb("DeleteItem", {"TableName": table, "Key": item})
        else:
            self.model[table][key] = item | {"phase": {"S": str(self.numbers(1)[0])}}
            self.node.dynamodb("PutItem", {"TableName": table, "Item": self.model[table][key]})

    def read(self, place, **options):
        ask = self.redis.ask
        if place in TABLES:
            return {item["id"]["S"]: item for item in self.node.dynamodb("Scan", {"TableName": place, **options})["Items"]}
        if place in BUCKETS:
            return {key: values for key in KEYS if (values := sorted(map(int, ask("EDDY.GET", place, key)[1])))}
        ask("SELECT", place)
        found = {}
        for key in ask("KEYS", "*"):
            kind = ask("TYPE", key).decode()
            _, (name, *words), elements_in = TYPES[kind]
            elements = list(map(int, elements_in(ask(name, key, *words))))
            found[key.decode()] = {"type": kind, "elements": elements, "expiry": ask("EXPIRETIME", key)}
        return found

    def replay_stream(self):
        def call(operation, **request):
            return self.node.dynamodb(operation, request, {"X-Amz-Target": "DynamoDBStreams_20120810." + operation})

        arn = self.node.dynamodb("DescribeTable", {"TableName": "streamed"})["Table"]["LatestStreamArn"]
        items = {}
        for shard in call("DescribeStream", StreamArn=arn)["StreamDescription"]["Shards"]:
            iterator = call("GetShardIterator", StreamArn=arn, ShardId=shard["ShardId"], ShardIteratorType="TRIM_HORIZON")["ShardIterator"]
            while (page := call("GetRecords", ShardIterator=iterator))["Records"]:
                items |= {record["dynamodb"]["Keys"]["id"]["S"]: record["dynamodb"].get("NewImage") for record in page["Records"]}
                iterator = page["NextShardIterator"]
        return {key: item for key, item in items.items() if item}


class ModelCase(unittest.TestCase):
    def check(self, seed):
        with self.subTest(seed=seed), Cluster(3) as cluster, cluster.nodes[0].resp() as redis:
            node, other, down = cluster.nodes
            world = World(node, redis, seed)
            world.work(200)
            moment, wanted = mark_moment(), copy.deepcopy(world.model)
            flushed = world.random.choice(list(DATABASES))
            redis.ask("SELECT", flushed)
            redis.ask("FLUSHDB")
            world.model[flushed] = {}
            world.work(150)
            node.dynamodb("DeleteTable", {"TableName": "dropped"})
            down.kill()
            backups = os.path.join(cluster.folder, "backups")
            done(node.ctl("backup", "create", backups, "--without", down.name))

            words = ["backup", "restore", backups, "--at", str(moment), "--exact", "--yes", "--window", "2"]
            for _ in range(4):
                self.run_and_kill(world, world.random.choice((node, other)), words)
                self.assert_whole_or_refused(world, wanted)
                restores = node.admin("process.show")["restores"]
                if not restores:
                    break
                words = shlex.split(restores[0]["continue"])[1:]
            done(other.ctl(*words, seconds=120))
            self.assert_equal(world, wanted)
            wait_until(lambda: world.replay_stream() == wanted["streamed"], "the stream to have the restored items")

            down.restart()
            done(node.ctl("repair", "--all", "--wait", seconds=120))
            with down.resp() as world.redis:
                world.node = down
                self.assert_equal(world, wanted)
            again = json.loads(done(node.ctl(*words, "--json", seconds=120)))
            self.assertEqual((again["outcomes"]["restored"]["count"], again["removed"]), (0, 0))

    def run_and_kill(self, world, node, words):
        def run():
            records = node.admin("settings.show")["values"].get("record/restores")
            return records and records["value"][0]["run"]

        def writes():
            return node.counter("edits") + node.counter("puts")

        earlier = run()
        command = [harness.EDDYCTL, *words, "--node", node.address]
        with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
            wait_until(lambda: process.poll() is not None or run() != earlier, "the restore to be recorded", 60)
            enough = writes() + world.random.randrange(40)
            wait_until(lambda: process.poll() is not None or writes() >= enough, "some writes", 60)
            process.send_signal(world.random.choice((signal.SIGKILL, signal.SIGKILL, signal.SIGINT)))
        wait_until(lambda: world.node.admin("settings.show")["version"] >= node.admin("settings.show")["version"], "the record")

    def assert_whole_or_refused(self, world, wanted):
        for place in wanted:
            try:
                found = world.read(place)
            except (RespError, AssertionError) as error:
                self.assertRegex(str(error), "is being restored|ResourceNotFound" if place == "dropped" else "is being restored")
            else:
                self.assertEqual(found, wanted[place], place)

    def assert_equal(self, world, wanted):
        for place in wanted:
            self.assertEqual(world.read(place), wanted[place], place)
            if TABLES.get(place):
                self.assertEqual(world.read(place, IndexName="by-phase"), wanted[place], place)
        self.assertEqual(world.node.admin("process.show")["restores"], [])


class OneSeedTest(ModelCase):
    def test_the_cluster_equals_the_model(self):
        self.check(int(os.environ.get("EDDY_SEED", 1)))


class ManySeedsTest(ModelCase):
    def test_the_cluster_equals_the_model(self):
        for seed in range(2, 12):
            self.check(seed)


if __name__ == "__main__":
    unittest.main()
