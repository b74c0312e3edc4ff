"""CLIENT TRACKING: a client that keeps what it has read is told to forget it, through whichever node it is changed."""

import itertools
import threading
import time
import unittest

import harness
from harness import Cluster, RespError

OWN_WRITE_KEPT_SECONDS = 2  # after that, a node takes a replica's report for another client's write


class Caching(harness.RespClient):
    """As client libraries do it, in RESP3."""

    def __init__(self, node: harness.Node, *options: str):
        super().__init__(node.address)
        self.kept, self.told = {}, []
        self.ask("HELLO", 3)
        self.ask("CLIENT", "TRACKING", "ON", *options)

    def receive(self):
        while (kind := self.file.peek(1)[:1]) in (b">", b"%", b"~", b"_"):
            size = int(self.file.readline()[1:-2] or 0)
            values = [self.receive() for _ in range(size * 2 if kind == b"%" else size)]
            if kind != b">":
                return None if kind == b"_" else values
            self.told += values[1] or [None]
            for key in values[1] or list(self.kept):
                self.kept.pop(key, None)
        return super().receive()

    def get(self, key: bytes):
        if key not in self.kept:
            self.kept[key] = self.ask("GET", key)
        return self.kept[key]

    def wait_until(self, condition):
        harness.wait_until(lambda: self.ask("PING") and condition(), "the client to be told")


class TrackingTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cluster = cls.enterClassContext(Cluster(4, flags=("--memory-limit", "128MiB")))
        cls.nodes = cluster.nodes

    def setUp(self):
        self.other = self.enterContext(self.nodes[1].resp())

    def caching(self, *options: str) -> Caching:
        return self.enterContext(Caching(self.nodes[0], *options))

    def test_a_script_invalidates_only_the_reads_that_precede_its_write(self):
        write, read = "redis.call('SET', KEYS[1], ARGV[1]) ", "redis.call('GET', KEYS[1]) "
        for database in (0, 1):
            client = self.caching()
            for each in (client, self.other):
                each.ask("SELECT", database)
            held, early, cached, marker = (b"%s%d" % (name, database) for name in (b"held", b"early", b"cached", b"marker"))
            client.ask("EVAL", write + read, 1, held, "mine")
            client.ask("EVAL", read + write, 1, early, "mine")
            client.get(cached)
            client.ask("EVAL", write + read, 1, cached, "mine")
            client.get(marker)
            self.other.ask("SET", marker, "changed")
            client.wait_until(lambda: {early, cached, marker} <= set(client.told))
            self.assertNotIn(held, client.told)
            self.other.ask("DEL", held)
            client.wait_until(lambda: held in client.told)

    def test_a_cache_ends_as_the_keys_are_while_a_node_is_killed(self):
        client, keys = self.caching(), [b"k%d" % number for number in range(20)]

        def write():
            for turn in range(50):
                if turn == 25:
                    self.nodes[3].kill()
                for key in keys:
                    harness.wait_until(lambda: set_key(key, turn), "a write")

        def set_key(key, value):
            try:
                return self.other.ask("SET", key, value)
            except RespError:
                return False

        self.addCleanup(self.nodes[3].restart)
        writer = threading.Thread(target=write)
        writer.start()
        while writer.is_alive():
            client.ask("PING")
            for key in keys:
                client.get(key)
        client.wait_until(lambda: {client.get(key) for key in keys} == {b"49"})

    def test_a_client_reads_its_own_writes(self):
        client = self.caching()
        for number in range(20):
            client.ask("SET", "own", number)
            self.assertEqual(client.get(b"own"), b"%d" % number)

    def told_until_marker(self, client: Caching) -> set[bytes]:
        """The keys of which the client is told before it hears of later writes by another client."""
        for _ in range(5):
            client.get(b"marker")
            self.other.ask("INCR", "marker")
            client.wait_until(lambda: b"marker" not in client.kept)
        told, client.told = set(client.told), []
        return told - {b"marker"}

    def test_noloop_hides_only_the_clients_own_writes(self):
        keys = (b"own:%d" % number for number in itertools.count())

        def write_in_time(is_broadcast: bool):
            # Every replica reports a change, so without prefixes the client would still hear of earlier writes to other keys.
            key = next(keys)
            client = self.caching("NOLOOP", *(("BCAST", "PREFIX", key.decode(), "PREFIX", "marker") if is_broadcast else ()))
            began = time.monotonic()
            for write in (("SET", key, 1), ("INCR", key), ("EVAL", "return redis.call('PEXPIRE', KEYS[1], 600000)", 1, key)):
                client.ask("GET", key)
                self.assertIn(client.ask(*write), (b"OK", 1, 2))
                client.ask("GET", key)
            told = self.told_until_marker(client)
            is_conclusive = not told or time.monotonic() - began < OWN_WRITE_KEPT_SECONDS
            return (client, key, told) if is_conclusive else None

        for is_broadcast in False, True:
            with self.subTest(is_broadcast=is_broadcast):
                client, key, told = harness.wait_until(lambda: write_in_time(is_broadcast), "writes that the node still remembers")
                self.assertEqual(told, set())
                self.other.ask("SET", key, "theirs")
                self.assertEqual(client.ask("SETNX", key, "mine"), 0)
                client.wait_until(lambda: key in client.told)

    def test_noloop_reports_the_expiry_that_the_client_has_set(self):
        client = self.caching("NOLOOP")
        client.ask("SET", "lease", "mine")
        client.get(b"lease")
        client.ask("PEXPIRE", "lease", 300)
        client.wait_until(lambda: b"lease" in client.told)

    def test_noloop_reports_a_change_just_before_the_clients_own(self):
        client = self.caching("NOLOOP", "BCAST", "PREFIX", "fields")
        self.other.ask("HSET", "fields", "theirs", 1)
        client.ask("HSET", "fields", "mine", 1)
        client.wait_until(lambda: b"fields" in client.told)

    def test_the_word_does_not_overtake_the_value(self):
        client = self.caching()
        client.socket.sendall(b"GET race\r\nSET race new\r\n")
        self.assertEqual((client.receive(), client.told), (None, []))
        self.assertEqual((client.receive(), client.told), (b"OK", [b"race"]))

    def test_what_expires_is_forgotten(self):
        def cached_before_it_expires():
            self.other.ask("SET", "brief", "v", "PX", 1000)
            client = self.caching()
            return client if client.get(b"brief") == b"v" else None

        client = harness.wait_until(cached_before_it_expires, "a cached value with an expiry")
        client.wait_until(lambda: client.get(b"brief") is None)

    def test_a_hash_is_forgotten_when_a_field_expires(self):
        client = self.caching()
        for size in 1, 3, 2000:
            key, lifetimes_ms = b"fields%d" % size, (500 << tries for tries in range(10))

            def cached_before_it_expires():
                self.other.ask("HSET", key, *(word for number in range(size) for word in (number, "v")))
                self.other.ask("HPEXPIRE", key, next(lifetimes_ms), "FIELDS", 1, 0)
                # The invalidations of those two writes may still be on their way.
                self.told_until_marker(client)
                # The node asks for the expiry beside the first read, so it has done that by the end of the second.
                return client.ask("HGET", key, 0) == client.ask("HGET", key, 0) == b"v"

            harness.wait_until(cached_before_it_expires, "a cached field with an expiry")
            client.wait_until(lambda: key in client.told)

    def test_a_script_has_its_undeclared_keys_tracked(self):
        client = self.caching()
        self.other.ask("SET", "{s}read", "old")
        self.told_until_marker(client)
        self.assertEqual(client.ask("EVAL", "return redis.call('GET', '{s}read')", 0), b"old")
        self.other.ask("SET", "{s}read", "new")
        client.wait_until(lambda: b"{s}read" in client.told)

    def test_a_blocked_reader_is_told_at_once(self):
        client = self.caching()
        client.get(b"price")
        client.send("XREAD", "BLOCK", 0, "STREAMS", "events", 0)
        with self.nodes[0].resp() as beside:
            harness.wait_until(lambda: b"flags=b" in beside.ask("CLIENT", "LIST"), "the reader to block")
        self.other.ask("SET", "price", 2)
        self.assertIn(b"price\r\n", iter(client.file.readline, b""))
        self.other.ask("XADD", "events", "*", "field", "value")
        self.assertEqual(client.receive()[0], b"events")
        client.told.clear()
        self.other.ask("XADD", "events", "*", "field", "value")
        client.wait_until(lambda: b"events" in client.told)

    def test_clients_choose_their_keys(self):
        by_prefix, opts_in, opts_out = self.caching("BCAST", "PREFIX", "yes"), self.caching("OPTIN"), self.caching("OPTOUT")
        for words in (("CLIENT", "CACHING", "YES"), ("MULTI",), ("HGETALL", "yes:1"), ("EXEC",), ("GET", "no")):
            opts_in.ask(*words)
        for words in (("CLIENT", "CACHING", "NO"), ("GET", "no"), ("HGET", "yes:1", "f")):
            opts_out.ask(*words)
        self.other.ask("SET", "no", 1)
        self.other.ask("HSET", "yes:1", "f", 1)
        for client in (by_prefix, opts_in, opts_out):
            client.wait_until(lambda: client.told)
            self.assertEqual(set(client.told), {b"yes:1"})
        self.assertEqual(by_prefix.ask("CLIENT", "TRACKINGINFO"), [b"flags", [b"on", b"bcast"], b"redirect", 0, b"prefixes", [b"yes"]])

    def test_nobody_hears_of_keys_that_he_may_not_read(self):
        client = self.caching("BCAST")
        client.ask("ACL", "SETUSER", "ann", "on", "nopass", "~hers", "+@all")
        client.ask("AUTH", "ann", "any")
        client.told.clear()
        self.other.ask("SET", "another's", 1)
        self.other.ask("SET", "hers", 1)
        client.wait_until(lambda: client.told)
        self.assertEqual(set(client.told), {b"hers"})

    def test_a_client_of_resp2_is_told_by_another_connection(self):
        with self.nodes[0].resp() as client, self.nodes[0].resp() as listener:
            client.ask("CLIENT", "TRACKING", "ON", "REDIRECT", listener.ask("CLIENT", "ID"))
            listener.ask("SUBSCRIBE", "__redis__:invalidate")
            client.ask("SELECT", 3)
            client.ask("GET", "told")
            self.nodes[2].put("told", "by another door", "--bucket", "redis:3")
            self.assertEqual(listener.receive(), [b"message", b"__redis__:invalidate", [b"told"]])
            listener.ask("RESET")
            self.assertEqual(listener.ask("CLIENT", "GETREDIR"), -1)

    def test_a_node_without_room_has_clients_forget(self):
        client = self.caching()
        for number in range(400):
            client.get(b"%d" % number + b"." * 60_000)
        self.assertTrue(200 < len(client.kept) < 300, len(client.kept))
        self.assertGreater(self.nodes[0].counter("tracked_keys_evicted"), 0)

    def test_mistakes_are_named(self):
        for words, why in (("TRACKING MAYBE", "syntax"), ("TRACKING ON PREFIX a", "requires BCAST"), ("TRACKING ON OPTIN OPTOUT", "compatible"),
                           ("TRACKING ON REDIRECT 99999", "does not exist"), ("CACHING YES", "OPTIN")):
            self.assertRaisesRegex(RespError, why, self.other.ask, "CLIENT", *words.split())


if __name__ == "__main__":
    unittest.main(verbosity=2)
