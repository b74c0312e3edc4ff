"""Clients that do not read: the others are served, the node's memory stays bounded, and only the largest consumers are closed."""

import contextlib
import os
import http.client
import socket
import unittest

import harness
from memory_test import figures, peak_mib

LIMIT_MIB = 192
VALUE = b"v" * 1_000_000


def command(*words):
    return b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(word), word) for word in words)


class SlowClientsTest(unittest.TestCase):
    def setUp(self):
        self.stack = self.enterContext(contextlib.ExitStack())
        flags = ("--memory-limit", "%dMiB" % LIMIT_MIB, "--durability", "os")
        # The suite runs twice, because most containers forbid io_uring.
        settings = {"EDDY_LISTENERS_IO_URING": os.environ.get("IO_URING", "true")}
        cluster = self.stack.enter_context(harness.Cluster(1, flags=flags, environment=settings))
        self.node = cluster.nodes[0]
        self.other = self.connect()
        self.other.ask("SET", "small", "x")

    def connect(self):
        return self.stack.enter_context(self.node.resp())

    def evicted(self):
        return figures(self.node)["eddy_client_connections_evicted_total"]

    def wait_for_buffers(self, least_bytes):
        harness.wait_until(lambda: figures(self.node)["eddy_client_buffer_bytes"] >= least_bytes, "unread output to pile up")

    def assert_others_are_served(self):
        for _ in range(20):
            self.assertEqual(self.other.ask("GET", "small"), b"x")
        self.assertEqual(figures(self.node)["eddy_client_requests_crowded_out_total"], 0)
        self.assertLess(peak_mib(self.node), 1.25 * LIMIT_MIB)

    def test_an_unread_pipeline_waits_and_loses_nothing(self):
        self.other.ask("SET", "large", VALUE)
        slow = self.connect()
        slow.socket.sendall(command(b"GET", b"large") * 300 + command(b"SET", b"large", b"new") + command(b"GET", b"large"))
        self.wait_for_buffers(len(VALUE))
        self.assert_others_are_served()
        self.assertTrue(all(slow.receive() == VALUE for _ in range(300)))
        self.assertEqual([slow.receive(), slow.receive()], [b"OK", b"new"])
        self.assert_others_are_served()

    def test_an_unread_http_pipeline_waits_and_loses_nothing(self):
        self.other.ask("EDDY.PUT", "default", "large", VALUE)
        slow = self.stack.enter_context(socket.create_connection((self.node.address, harness.HTTP), timeout=30))
        slow.sendall(b"GET /kv/default/large HTTP/1.1\r\nHost: localhost\r\n\r\n" * 50)
        self.wait_for_buffers(len(VALUE))
        self.assert_others_are_served()
        replies = self.stack.enter_context(slow.makefile("rb"))
        for _ in range(50):
            self.assertIn(b" 200 ", replies.readline())
            length = int(http.client.parse_headers(replies)["Content-Length"])
            self.assertTrue(replies.read(length) == VALUE)

    def test_a_pipeline_that_is_written_whole_before_any_reply_is_read_ends(self):
        self.other.ask("SET", "large", VALUE)
        client = self.connect()
        # More in both directions than the kernel buffers, and more input than the node's client buffers.
        client.socket.sendall(command(b"GET", b"large") * 8 + command(b"SET", b"key", b"w" * 2000) * 40_000)
        self.assertTrue(all(client.receive() == VALUE for _ in range(8)))
        self.assertEqual([client.receive() for _ in range(40_000)], [b"OK"] * 40_000)
        self.assertEqual(self.evicted(), 0)

    def test_the_largest_consumers_are_closed_when_the_buffers_are_full(self):
        self.other.ask("SET", "medium", VALUE * 6)
        self.other.ask("SET", "large", VALUE * 15)
        smaller = self.connect()
        smaller.send("GET", "medium")
        for _ in range(4):
            self.connect().send("GET", "large")
        harness.wait_until(lambda: self.evicted() >= 1, "a client to be closed")
        self.assertIn("the largest consumer of client buffers", self.node.log())
        self.assertTrue(smaller.receive() == VALUE * 6)
        self.assertEqual(self.other.ask("GET", "small"), b"x")

    def test_paused_subscribers_share_messages_and_are_closed_in_the_end(self):
        subscribers = [self.connect() for _ in range(20)]
        for subscriber in subscribers:
            subscriber.ask("SUBSCRIBE", "news")
        messages = [b"%03d" % number + VALUE[:100_000] for number in range(200)]
        for message in messages:
            self.assertEqual(self.other.ask("PUBLISH", "news", message), 20)
        self.assert_others_are_served()
        self.assertTrue(all(subscribers[0].receive() == [b"message", b"news", message] for message in messages))
        subscribers[0].close()
        self.assertEqual(self.evicted(), 0)
        for message in messages * 2:
            self.other.ask("PUBLISH", "news", message)
        harness.wait_until(lambda: self.evicted() == 19, "the paused subscribers to be closed")
        self.assert_others_are_served()
        harness.wait_until(lambda: figures(self.node)["eddy_client_buffer_bytes"] == 0, "their messages to be freed")


if __name__ == "__main__":
    unittest.main()
