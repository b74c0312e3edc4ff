"""In a database with a replicated log, a connection's commands and scripts take effect in order, whatever else the cluster does."""

import concurrent.futures
import contextlib
import os
import random
import threading
import types
import unittest

import harness
from harness import OK, STANDALONE, wait_until
from redis_servers import needs_redis_7_0
from replicated_log_test import BOOTSTRAP, FLAGS, SECONDS
from types_test import KEYS, RedisServer, answer, words_of, words_on_many

WRITERS = 6
# Both return what the connection has written before them. The second is so long that it travels to the leader by its SHA-1.
COUNT = "return {redis.call('INCR', KEYS[1] .. ':scripts'), tonumber(redis.call('GET', KEYS[1] .. ':after'))}"
SCRIPTS = (COUNT, "-- " + "long " * 2000 + "\n" + COUNT) * 3
OBSERVE = "return {redis.call('STRLEN', KEYS[1] .. ':value'), tonumber(redis.call('GET', KEYS[1] .. ':after')) or 0}"


def draw_command(draw):
    if draw.random() < .3:
        return words_on_many(draw)
    if draw.random() < .2:
        return ["EVAL", "return redis.call('RPUSH', ARGV[1], redis.call('TYPE', KEYS[1]).ok)", 1, draw.choice(KEYS), "types"]
    name, *arguments = words_of(draw)
    return [name, draw.choice(KEYS), *arguments] if draw.random() < .98 else ["LPOP", "types", 100]


class OrderTest(unittest.TestCase):
    def start(self, *flags):
        return self.enterContext(harness.Cluster(flags=(*FLAGS, *flags), environment=BOOTSTRAP))

    def write(self, client, name, value_bytes, rounds, stopping):
        while not stopping.is_set():
            number = rounds[name] + 1
            # The value's length is its version.
            client.send("SET", f"{name}:value", "v" * (value_bytes + number))
            client.send("INCR", f"{name}:after")
            for script in SCRIPTS:
                client.send("EVAL", script, 1, name)
            self.assertEqual([client.receive(), client.receive()], [b"OK", number])
            for count in range((number - 1) * len(SCRIPTS), number * len(SCRIPTS)):
                self.assertEqual(client.receive(), [count + 1, number])
            client.ask("MSET", f"{name}:left", number, f"{name}:right", number)
            if number % 2:
                self.assertEqual(client.ask("DEL", f"{name}:left", f"{name}:right"), 2)
            rounds[name] = number

    def observe(self, client, name, value_bytes, _rounds, stopping):
        while not stopping.is_set():
            length, after = client.ask("EVAL", OBSERVE, 1, name)
            self.assertGreaterEqual(max(length - value_bytes, 0), after, f"INCR of {name} has overtaken the SET before it")
            self.assertEqual(*client.ask("MGET", f"{name}:left", f"{name}:right"))

    def assert_order(self, cluster, steps=(), value_bytes=10, login=(), rounds_per_step=100):
        """Clients of every node write and observe, before and after each step."""
        rounds, stopping = {f"writer{number}": 0 for number in range(WRITERS)}, threading.Event()
        with contextlib.ExitStack() as stack:
            pool = stack.enter_context(concurrent.futures.ThreadPoolExecutor(2 * WRITERS))
            stack.callback(stopping.set)
            clients = []
            for number, name in enumerate(rounds):
                for work in (self.write, self.observe):
                    client = self.enterContext(cluster.nodes[number % len(cluster.nodes)].resp(STANDALONE))
                    if login:
                        client.ask("AUTH", *login)
                    clients.append(pool.submit(work, client, name, value_bytes, rounds, stopping))
            for step in (*steps, stopping.set):
                goal = max(rounds.values()) + rounds_per_step
                wait_until(lambda: min(rounds.values()) >= goal or any(each.done() for each in clients), "the clients", SECONDS)
                step()
        for each in clients:
            each.result()

    def test_a_small_write_stays_behind_a_large_one_that_waits_for_memory(self):
        cluster = self.start("--memory-limit", "256MiB")

        def count_quorum_reads():
            for node in cluster.nodes:
                with node.resp(STANDALONE) as client:
                    client.ask("INCR", "warm")
            return sum(node.counter("log_quorum_reads") for node in cluster.nodes)

        # An election and the quorum reads of a new leader get no more time behind large values.
        wait_until(lambda: count_quorum_reads() == count_quorum_reads(), "a leader that reads its own replica", SECONDS)
        self.assert_order(cluster, value_bytes=3_000_000, rounds_per_step=8)

    def test_during_backups(self):
        cluster = self.start()

        def back_up():
            ended = cluster.nodes[0].ctl("backup", "create", os.path.join(cluster.folder, "backups"))
            self.assertEqual(ended.returncode, OK, ended)

        self.assert_order(cluster, steps=[back_up] * 2)

    def test_with_several_cores(self):
        self.assert_order(self.start("--cores", "2", "--memory-limit", "512MiB"))

    def test_for_a_user_with_rights_to_some_keys(self):
        cluster = self.start()
        with cluster.nodes[0].resp(STANDALONE) as client:
            client.ask("ACL", "SETUSER", "worker", "on", ">secret", "~writer*", "+@all")
        for node in cluster.nodes:
            with node.resp(STANDALONE) as client:
                wait_until(lambda: client.ask("ACL", "GETUSER", "worker"), "the user to reach every node")
        self.assert_order(cluster, login=("worker", "secret"))

    @needs_redis_7_0
    def test_long_pipelines_get_the_replies_of_redis(self):
        draw = random.Random(int(os.environ.get("EDDY_SEED", "1")))
        cluster = self.start()
        clients = [self.enterContext(node.resp(STANDALONE)) for node in cluster.nodes]
        with RedisServer() as redis:
            for client in clients * 10:
                commands = [draw_command(draw) for _ in range(300)]
                for words in commands:
                    client.send(*words)
                for place, words in enumerate(commands):
                    found = answer(types.SimpleNamespace(ask=lambda *_: client.receive()), words)
                    self.assertEqual(found, answer(redis, words), commands[max(place - 20, 0):place + 1])

    @needs_redis_7_0
    def test_runs_of_reads_get_the_replies_of_redis_on_both_ports(self):
        draw = random.Random(int(os.environ.get("EDDY_SEED", "1")))
        cluster = self.start()
        writes = [("SET", "text", "v"), ("SET", "empty", ""), ("INCR", "number"), ("HSET", "hash", "f", "v"), ("SET", "gone", 1),
                  ("DEL", "gone"), ("SET", "large", "v" * 300_000), ("RPUSH", "chunks", *range(2000))]
        small = ["text", "empty", "number", "hash", "gone", "absent"]
        reads = [("GET",), ("MGET", "text", "hash"), ("HGETALL",), ("LLEN",), ("TTL",), ("EXISTS",)]

        def compare_and_count(keys, counter):
            for client in clients:
                commands = [[name, draw.choice(keys), *more] for name, *more in draw.choices(reads, k=100)]
                for words in commands:
                    client.send(*words)
                for words in commands:
                    self.assertEqual(answer(types.SimpleNamespace(ask=lambda *_: client.receive()), words), answer(redis, words), words)
            return sum(node.counter(counter) for node in cluster.nodes)

        for port in (STANDALONE, harness.RESP):
            clients = [self.enterContext(node.resp(port)) for node in cluster.nodes]
            with RedisServer() as redis:
                for words in writes:
                    self.assertEqual(clients[0].ask(*words), redis.ask(*words))
                for keys, counter in ((small, "run_keys_read"), ([*small, "large", "chunks"], "run_keys_returned")):
                    before = sum(node.counter(counter) for node in cluster.nodes)
                    wait_until(lambda: compare_and_count(keys, counter) > before, counter, SECONDS)


if __name__ == "__main__":
    unittest.main(verbosity=2)
