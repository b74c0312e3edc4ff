"""Clients that keep writing every kind of data while nodes restart. Each write adds a new number and is sent once. In the end, every
acknowledged number must be there, and none twice. The keys and the table are then deleted, so the data set stays as it was."""

import collections
import concurrent.futures
import contextlib
import http.client
import itertools
import threading

from data_set import database_of
from deployment import SECONDS, RespError, wait_until
from tables import Table, TableError, call

# Spread, colocated with a history, logged, and linearizable.
BUCKETS = ("redis", "redis:2", "redis:4", "redis:5")
PAUSE_SECONDS = 0.1
PUSH = "redis.call('PUBLISH', 'load', ARGV[1]) return redis.call('RPUSH', KEYS[1], ARGV[1])"

# By key: the command that adds a number, and how to read all numbers.
KEYS = {
    "load:hash": (lambda key, n: ("HSET", key, n, "x" * 500), lambda ask, key: ask("HKEYS", key)),
    "load:set": (lambda key, n: ("SADD", key, n), lambda ask, key: ask("SMEMBERS", key)),
    "load:zset": (lambda key, n: ("ZADD", key, n, n), lambda ask, key: ask("ZRANGE", key, 0, -1)),
    "load:list": (lambda key, n: ("RPUSH", key, n), lambda ask, key: ask("LRANGE", key, 0, -1)),
    "load:script": (lambda key, n: ("EVAL", PUSH, 1, key, n), lambda ask, key: ask("LRANGE", key, 0, -1)),
    "load:string": (lambda key, n: ("APPEND", key, f"{n} "), lambda ask, key: ask("GET", key).split()),
    "load:stream": (lambda key, n: ("XADD", key, "*", "n", n), lambda ask, key: [entry[1][1] for entry in ask("XRANGE", key, "-", "+")]),
}


class Writer:
    def __init__(self, deployment, name):
        self.deployment, self.name = deployment, name
        self.acknowledged = collections.defaultdict(set)
        self.rounds = 0  # in which every write was acknowledged

    def run(self, stop):
        for number, node in enumerate(itertools.cycle(self.deployment.nodes)):
            if stop.wait(PAUSE_SECONDS):
                return
            # The node may be down, starting or stopping.
            with contextlib.suppress(OSError, http.client.HTTPException, RespError, TableError):
                self.write(node, number)
                self.rounds += 1

    def compare(self, key, found):
        counts = collections.Counter(map(int, found))
        lost, repeated = self.acknowledged[key] - counts.keys(), [number for number, count in counts.items() if count > 1]
        assert not lost and not repeated, f"{key} of {self.name}: lost {sorted(lost)}, repeated {repeated}"


class RedisWriter(Writer):
    def write(self, node, number):
        with self.deployment.resp(node, database_of(self.name)) as client:
            for key, (command, _) in KEYS.items():
                client.ask(*command(key, number))
                self.acknowledged[key].add(number)

    def check_and_delete(self):
        with self.deployment.resp(database=database_of(self.name)) as client:
            for key, (_, read) in KEYS.items():
                self.compare(key, read(client.ask, key))
                client.ask("DEL", key)


class TableWriter(Writer):
    def __init__(self, deployment, name):
        super().__init__(deployment, name)
        self.table = Table(name)
        self.table.create(deployment)
        with deployment.http() as client:
            self.table.enable_stream(client)

    def write(self, node, _number):
        item = self.table.new_item()
        with self.deployment.http(node) as client:
            call(client, "PutItem", TableName=self.name, Item=item)
        for key in ("items", "stream", "index") if "state" in item else ("items", "stream"):
            self.acknowledged[key].add(int(item["number"]["N"]))

    def check_and_delete(self):
        with self.deployment.http() as client:
            items = self.table.read(client, "Scan", ConsistentRead=True)
            self.table.changes = [(None, item) for item in items]
            for key, found in (("items", items), ("index", self.table.read(client, "Scan", IndexName="by-state")),
                               ("stream", [new for _, new in self.table.read_stream(client)])):
                self.compare(key, (item["number"]["N"] for item in found))
            call(client, "DeleteTable", TableName=self.name)


class Load:
    def __init__(self, deployment):
        self.writers = [*(RedisWriter(deployment, bucket) for bucket in BUCKETS), TableWriter(deployment, "load")]

    def wait_for_progress(self):
        for writer, before in [(writer, writer.rounds) for writer in self.writers]:
            wait_until(lambda: writer.rounds > before + 3, f"writes to {writer.name}", SECONDS)


@contextlib.contextmanager
def running_load(deployment):
    load, stop = Load(deployment), threading.Event()
    with concurrent.futures.ThreadPoolExecutor(len(load.writers)) as pool:
        runs = [pool.submit(writer.run, stop) for writer in load.writers]
        try:
            load.wait_for_progress()
            yield load
        finally:
            stop.set()
            for run in runs:
                run.result()
    deployment.ctl("hints", "wait")
    for writer in load.writers:
        writer.check_and_delete()
