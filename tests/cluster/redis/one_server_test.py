"""Events, WATCH, KEYS and expiry are those of one Redis server, despite crashes, other writers and wrong clocks."""

import concurrent.futures
import http.client
import time
import unittest

import harness
from harness import RESP, STANDALONE, wait_until
from leader_failure_test import leader_of
from replicated_log_test import BOOTSTRAP, FLAGS

MANY = " ".join(map(str, range(1200)))
# Each command finds what the one before has left.
EVENTS = (
    ("HSET k a 1 b 2", "hset"), ("HDEL k a", "hdel"), ("HDEL k b", "hdel del"), ("HDEL k b", ""),
    ("RPUSH k a", "rpush"), ("RPOPLPUSH k k", "lpush rpop"), ("LPOP k", "lpop del"),
    ("RPUSH k a", "rpush"), ("LTRIM k 1 0", "ltrim del"),
    ("SADD k a", "sadd"), ("SPOP k", "spop del"),
    ("SADD k a", "sadd"), ("SUNIONSTORE k {k}absent", "del"), ("ZUNIONSTORE k 1 {k}absent", ""),
    ("SET k EX NX", "set"), ("GETEX k", ""), ("GETEX k EX 100", "expire"), ("GETEX k PERSIST", "persist"), ("GETEX k PXAT 1", "del"),
    ("SETEX k 100 v", "set expire"), ("EXPIRE k -1", "del"),
    (f"ZADD k {MANY}", "zadd"), ("ZPOPMIN k", "zpopmin"), ("ZPOPMIN k 600", "zpopmin del"),
    (f"ZADD k {MANY}", "zadd"), ("ZREMRANGEBYRANK k 0 -1", "zremrangebyrank del"),
)


class OneServerTest(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(harness.Cluster(flags=FLAGS, environment=BOOTSTRAP))

    def connect(self, port: int = STANDALONE, node: int = 0) -> harness.RespClient:
        return self.enterContext(self.cluster.nodes[node].resp(port))

    def enable_events(self, letters: str) -> None:
        self.connect().ask("CONFIG", "SET", "notify-keyspace-events", letters)
        clients = [self.connect(node=node) for node in range(3)]
        wait_until(lambda: all(each.ask("CONFIG", "GET", "notify-keyspace-events")[1] for each in clients), "the setting")

    def test_commands_publish_the_events_of_redis(self) -> None:
        self.enable_events("KA")
        for port in STANDALONE, RESP:
            client, subscriber = self.connect(port), self.connect(port)
            subscriber.ask("SUBSCRIBE", "__keyspace@0__:k")
            for command, events in EVENTS:
                client.ask(*command.split())
                self.assertEqual([subscriber.receive()[2].decode() for _ in events.split()], events.split(), (port, command[:30]))

            client.ask("HSET", "k", "lasting", 1, "fleeting", 2)
            client.ask("HPEXPIRE", "k", 1000, "FIELDS", 1, "fleeting")
            self.assertEqual([subscriber.receive()[2] for _ in range(3)], [b"hset", b"hexpire", b"hexpired"], port)

    def test_hexpired_follows_a_copied_hash_and_survives_the_leader(self) -> None:
        self.enable_events("Eh")
        leader = leader_of(self.cluster, "redis:0")
        other = next(number for number, node in enumerate(self.cluster.nodes) if node is not leader)
        client = self.connect(node=other)
        client.ask("HSET", "old", "lasting", 1, "fleeting", 2)
        client.ask("HEXPIRE", "old", 4, "FIELDS", 1, "fleeting")
        client.ask("RESTORE", "restored", 0, client.ask("DUMP", "old"))
        client.ask("RENAME", "old", "renamed")
        leader.kill()
        client.ask("HLEN", "renamed")  # waits for the next leader
        client.ask("SUBSCRIBE", "__keyevent@0__:hexpired")
        self.assertEqual({client.receive()[2] for _ in range(2)}, {b"renamed", b"restored"})

    def test_watch_notices_a_member_that_came_and_went(self) -> None:
        client = self.connect()
        for size in 1, 600:
            client.ask("SADD", "set", *range(size))
            for command in "WATCH set", "SADD set brief", "SREM set brief", "MULTI", "SCARD set":
                client.ask(*command.split())
            self.assertEqual(client.ask("EXEC"), [], size)  # the null array, without the reply of SCARD

    def test_a_listing_of_several_slices_sees_one_moment(self) -> None:
        client = self.connect()
        for first in range(0, 11_000, 1000):
            client.ask("MSET", *(word for number in range(first, first + 1000) for word in (f"fixed:{number}", "")))
        client.ask("SET", "moving:0", "")
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            listed, moves = pool.submit(self.connect(node=1).ask, "KEYS", "*"), 0
            while not listed.done():
                client.ask("RENAME", f"moving:{moves}", f"moving:{moves + 1}")
                moves += 1
        keys = listed.result()
        self.assertEqual((len(keys), len(set(keys)), sum(key.startswith(b"moving") for key in keys)), (11_001, 11_001, 1))

    def test_only_the_leaders_clock_counts(self) -> None:
        leader = leader_of(self.cluster, "redis:0")
        behind = next(node for node in self.cluster.nodes if node is not leader)
        behind.admin("fault.set", rules=[], clock_offset_ms=-8000)
        client = self.enterContext(behind.resp(STANDALONE))
        before = int(self.enterContext(leader.resp(STANDALONE)).ask("TIME")[0])
        client.ask("SET", "lock", "held", "EX", 1000)
        self.assertGreaterEqual(client.ask("EXPIRETIME", "lock"), before + 1000)

        client.ask("HSET", "hash", "lasting", 1, "fleeting", 2)
        client.ask("HPEXPIRE", "hash", 1, "FIELDS", 1, "fleeting")
        wait_until(lambda: client.ask("HLEN", "hash") == 1, "the field to expire")
        connection = http.client.HTTPConnection(behind.address, harness.HTTP, timeout=harness.END_SECONDS)
        self.addCleanup(connection.close)
        connection.request("GET", "/kv/redis:0/hash")
        body = connection.getresponse().read()
        self.assertEqual((b"lasting" in body, b"fleeting" in body), (True, False), body)

        for key, headers in ("plain", {}), ("conditional", {"If-None-Match": "*"}):
            connection.request("PUT", f"/kv/redis:0/{key}?ttl=1000s", "held", headers)
            connection.getresponse().read()
            self.assertGreaterEqual(client.ask("EXPIRETIME", key), before + 1000, key)

    def test_an_expiry_event_of_a_spread_bucket_outlasts_a_crash_of_all_nodes(self) -> None:
        self.enable_events("Ex")
        client = self.connect(RESP)
        # Some of them expire after the restart, however long that takes.
        began = int(time.time())
        expiries = {b"session:%d" % number: began + 2 + number // 5 for number in range(600)}
        for key, second in expiries.items():
            client.send("SET", key, "", "EXAT", second)
        self.assertEqual({client.receive() for _ in expiries}, {b"OK"})
        for node in self.cluster.nodes:
            node.kill()
        for node in self.cluster.nodes:
            node.start()
        for node in self.cluster.nodes:
            node.wait_ready()
        subscriber = self.connect(RESP)
        subscriber.ask("SUBSCRIBE", "__keyevent@0__:expired")
        # The first event shows that a node has reached the others. From then on, none may be lost.
        subscriber.receive()
        now = time.time()
        missing = {key for key, second in expiries.items() if now < second <= now + 2}
        self.assertEqual(len(missing), 10)
        while missing:
            missing.discard(subscriber.receive()[2])


if __name__ == "__main__":
    unittest.main(verbosity=2)
