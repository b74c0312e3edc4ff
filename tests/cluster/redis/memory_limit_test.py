"""Requests that together need several times memory_limit. All are answered, and no node's peak memory passes 1.25 times the limit.
The kernel also caps each node's heap, so a node that tried to hold everything at once would end."""

import concurrent.futures
import contextlib
import os
import unittest

import harness
from memory_test import figures, peak_mib
from replicated_log_test import BOOTSTRAP

LIMIT_MIB = 192
# Counts memory that is mapped but never touched too, such as the stacks of threads.
HEAP_CAP = ("prlimit", "--data=%d" % (4 * LIMIT_MIB << 20))
VALUE = os.urandom(1_000_000)


class MemoryLimitTest(unittest.TestCase):
    @contextlib.contextmanager
    def nodes(self, count, environment=None):
        flags = ("--memory-limit", "%dMiB" % LIMIT_MIB, "--durability", "os", "--standalone-port", str(harness.STANDALONE))
        with harness.Cluster(count, flags=flags, environment=environment, start=False) as cluster:
            for node in cluster.nodes:
                node.wrapper = HEAP_CAP
            cluster.start()
            yield cluster.nodes
            for node in cluster.nodes:
                self.assertLess(peak_mib(node), 1.25 * LIMIT_MIB, node.name)
                # A hedged read may still wait after its client has been answered.
                harness.wait_until(lambda: figures(node)["eddy_requests_parked"] == 0, "no request to wait", 60)

    def assert_all_read(self, nodes, command, is_right, clients=24, port=harness.RESP):
        """After small reads, so that the nodes expect small ones."""
        for node in nodes:
            with node.resp() as client:
                for _ in range(100):
                    client.ask("GET", "small")

        def reads_right(number):
            with nodes[number % len(nodes)].resp(port) as client:
                return is_right(client.ask(*command))

        with concurrent.futures.ThreadPoolExecutor(clients) as pool:
            self.assertTrue(all(pool.map(reads_right, range(clients))))

    def test_many_clients_read_a_large_list(self):
        with self.nodes(1) as nodes, nodes[0].resp() as client:
            elements = [b"%d" % number + VALUE[:20_000] for number in range(500)]
            for first in range(0, len(elements), 50):
                client.ask("RPUSH", "list", *elements[first:first + 50])
            self.assert_all_read(nodes, ("LRANGE", "list", 0, -1), lambda reply: reply == elements)

    def test_many_clients_get_large_replies_from_a_small_key(self):
        pair = [b"field", VALUE[:3_000]]
        for port in (harness.STANDALONE, harness.RESP):
            with self.subTest(port), self.nodes(1, BOOTSTRAP) as nodes, nodes[0].resp(port) as client:
                client.ask("HSET", "hash", *pair)
                self.assert_all_read(nodes, ("HRANDFIELD", "hash", -2000, "WITHVALUES"), lambda reply: reply == pair * 2000, 48, port)

    def test_many_scripts_have_large_replies(self):
        script = "return string.rep(string.rep('x', 10000), 1000)"
        with self.nodes(1, BOOTSTRAP) as nodes:
            for port, keys in (harness.STANDALONE, (1, "key")), (harness.RESP, (0,)):
                self.assert_all_read(nodes, ("EVAL", script, *keys), lambda reply: len(reply) == 10_000_000, port=port)

    def test_many_clients_read_large_siblings_through_replicas_and_through_another_node(self):
        with self.nodes(4) as nodes, nodes[0].resp() as client:
            photos = [VALUE * 4 + mark for mark in (b"1", b"2")]
            for photo in photos:
                client.ask("EDDY.PUT", "default", "photo", photo, "W", 3)
            self.assert_all_read(nodes, ("EDDY.GET", "default", "photo"), lambda reply: sorted(reply[1]) == photos, clients=32)

    def assert_all_change(self, nodes, command_of, clients=24):
        """Returns the replies."""
        def change(number):
            with nodes[number % len(nodes)].resp() as client:
                client.socket.settimeout(150)
                return client.ask(*command_of(number))

        with concurrent.futures.ThreadPoolExecutor(clients) as pool:
            return list(pool.map(change, range(clients)))

    def test_many_clients_change_large_values_with_short_commands(self):
        with self.nodes(3) as nodes, nodes[0].resp() as client:
            client.ask("SET", "hot", VALUE * 3)
            lengths = self.assert_all_change(nodes, lambda number: ("APPEND", "hot", "x"))
            self.assertEqual(sorted(lengths), list(range(3_000_001, 3_000_025)))
            self.assert_all_change(nodes, lambda number: ("SETRANGE", number, 3_000_000, "x"))

    def test_many_short_scripts_make_large_values(self):
        script = "return redis.call('SETRANGE', KEYS[1], 4000000, 'x')"
        # With three nodes, most scripts are forwarded.
        for count in (1, 3):
            with self.subTest(nodes=count), self.nodes(count) as nodes:
                self.assertEqual(self.assert_all_change(nodes, lambda number: ("EVAL", script, 1, number), clients=32), [4_000_001] * 32)

    def assert_transaction_is_refused(self, port, keys, reason):
        with self.nodes(3, BOOTSTRAP) as nodes:
            with nodes[0].resp(port) as client:
                for key in set(keys):
                    client.ask("SET", key, VALUE)
            # Only one of them leads the keys.
            for node in nodes:
                with node.resp(port) as client:
                    for command in [("MULTI",), ("INCR", "{t}runs"), *(("GET", key) for key in keys)]:
                        client.ask(*command)
                    with self.assertRaisesRegex(harness.RespError, "nothing.*" + reason):
                        client.ask("EXEC")
                    self.assertIsNone(client.ask("GET", "{t}runs"))

    def test_a_transaction_on_more_data_than_fits_is_refused(self):
        # With and without a replicated log.
        for port in (harness.STANDALONE, harness.RESP):
            with self.subTest(port):
                self.assert_transaction_is_refused(port, ["{t}%d" % number for number in range(200)], "more than the 96 MiB")

    def test_a_transaction_whose_reply_is_too_large_takes_no_effect(self):
        self.assert_transaction_is_refused(harness.RESP, ["{t}key"] * 70, "more than 64 MiB")

    def test_short_commands_that_would_need_gigabytes_are_refused(self):
        many = 2000
        repeat = "for i = 1, %d do redis.call(ARGV[1], '{t}' .. i, redis.call('GET', KEYS[1])) end" % many
        commands = [("HMGET", "hash", *["field"] * many), ("HRANDFIELD", "hash", -many, "WITHVALUES"), ("SRANDMEMBER", "set", -many),
                    ("SORT", "set", "ALPHA", *["GET", "#"] * many), ("XREAD", "STREAMS", *["stream"] * many, *[0] * many),
                    ("EVAL", "return #redis.call('MGET', unpack(KEYS))", many, *["{t}key"] * many),
                    ("EVAL", repeat, 1, "{t}key", "SET"), ("EVAL", repeat, 1, "{t}key", "PUBLISH")]
        for port in (harness.STANDALONE, harness.RESP):
            with self.nodes(1, BOOTSTRAP) as nodes, nodes[0].resp(port) as client:
                for command in [("HSET", "hash", "field"), ("SADD", "set"), ("XADD", "stream", "*", "field"), ("SET", "{t}key")]:
                    client.ask(*command, VALUE)
                for command in commands:
                    # On a slow machine, a script reaches its time limit first.
                    with self.subTest(command[:2]), self.assertRaisesRegex(harness.RespError, "64 MiB|took longer"):
                        client.ask(*command)
                for command in [("MULTI",), *(("SETRANGE", "{t}%d" % number, 8_000_000, "x") for number in range(many))]:
                    client.ask(*command)
                with self.assertRaisesRegex(harness.RespError, "nothing written.*64 MiB"):
                    client.ask("EXEC")
                self.assertEqual(client.ask("EXISTS", "{t}1"), 0)
                self.assertLess(peak_mib(nodes[0]), LIMIT_MIB, "a refused reply was in memory more than once")

    def test_commands_on_many_keys_take_them_one_at_a_time(self):
        with self.nodes(1) as nodes, nodes[0].resp() as client:
            client.ask("SET", "bits", VALUE)
            client.ask("SADD", "set", VALUE)
            client.ask("BITOP", "XOR", "{bits}result", *["bits"] * 301)
            self.assertEqual(client.ask("GET", "{bits}result"), VALUE)
            self.assertEqual(client.ask("SUNION", *["set"] * 300), [VALUE])

    def test_a_huge_mget_is_streamed_and_no_message_lands_inside_it(self):
        with self.nodes(1) as nodes, nodes[0].resp() as client, nodes[0].resp() as other:
            client.ask("SET", "key", VALUE)
            client.socket.sendall(b"HELLO 3\r\nSUBSCRIBE news\r\n")
            while client.file.readline() != b"news\r\n":
                pass
            client.file.readline()
            client.send("MGET", *["key", "none"] * 300)
            self.assertEqual(client.file.readline(), b"*600\r\n")
            self.assertEqual(other.ask("PUBLISH", "news", "meanwhile"), 1)
            for _ in range(300):
                self.assertTrue(client.receive() == VALUE)
                self.assertEqual(client.file.readline(), b"_\r\n")
            self.assertEqual(client.file.readline(), b">3\r\n")

    def test_open_transactions_and_subscriptions_are_refused_before_they_fill_the_node(self):
        with self.nodes(1) as nodes, contextlib.ExitStack() as stack:
            first, second, listener, small = (stack.enter_context(nodes[0].resp()) for _ in range(4))

            def queue(client):
                client.ask("MULTI")
                for _ in range(30):
                    client.ask("SET", "key", VALUE)

            queue(first)
            self.assertRaisesRegex(harness.RespError, "^OOM", queue, second)
            self.assertRaisesRegex(harness.RespError, "^EXECABORT", second.ask, "EXEC")
            with self.assertRaisesRegex(harness.RespError, "^OOM"):
                for number in range(1000):
                    listener.ask("SUBSCRIBE", b"%d" % number + VALUE[:50_000])
            self.assertEqual([small.ask("MULTI"), small.ask("INCR", "n"), small.ask("EXEC")], [b"OK", b"QUEUED", [1]])
            first.ask("DISCARD")
            queue(second)


if __name__ == "__main__":
    unittest.main()
