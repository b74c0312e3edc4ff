"""SPUBLISH goes only to the nodes with a subscriber in the channel's hash slot, and no subscriber misses a message because of that."""

import unittest

import harness

MESSAGE = b"m" * 10_000


class ShardedPubSubTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.nodes = cls.enterClassContext(harness.Cluster(3, flags=("--enable-fault-injection",))).nodes

    def copies_sent(self, publisher, channel, subscriber=None):
        """To how many nodes a message goes on average."""
        before = self.nodes[0].counter("peer_bytes_written")
        for _ in range(100):
            publisher.ask("SPUBLISH", channel, MESSAGE)
            if subscriber:
                self.assertEqual(subscriber.receive(), [b"smessage", channel, MESSAGE])
        return round((self.nodes[0].counter("peer_bytes_written") - before) / 100 / len(MESSAGE))

    def test_only_nodes_with_subscribers_get_messages(self):
        with self.nodes[0].resp() as publisher, self.nodes[1].resp() as subscriber:
            harness.wait_until(lambda: self.copies_sent(publisher, b"orders") == 0, "messages to go nowhere")
            self.assertEqual(subscriber.ask("SSUBSCRIBE", "orders"), [b"ssubscribe", b"orders", 1])
            harness.wait_until(lambda: self.copies_sent(publisher, b"orders", subscriber) == 1, "messages to go to one node")
            subscriber.ask("SUNSUBSCRIBE")
            harness.wait_until(lambda: self.copies_sent(publisher, b"orders") == 0, "messages to go nowhere again")

    def test_a_confirmed_subscription_gets_the_next_message_over_a_slow_link(self):
        self.assertEqual(self.nodes[2].ctl("faults", "set", '[{"peer": "n1", "delay_ms": 20}]').returncode, harness.OK)
        with self.nodes[0].resp() as publisher, self.nodes[2].resp() as subscriber:
            harness.wait_until(lambda: self.copies_sent(publisher, b"nobody") == 0, "messages to go nowhere")
            for number in range(10):
                channel = b"channel%d" % number
                self.assertEqual(subscriber.ask("SSUBSCRIBE", channel), [b"ssubscribe", channel, number + 1])
                publisher.ask("SPUBLISH", channel, "first")
                self.assertEqual(subscriber.receive(), [b"smessage", channel, b"first"])


if __name__ == "__main__":
    unittest.main()
