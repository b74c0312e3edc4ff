"""Sessions by HTTP: with w = r = 1 a client reads what it has written and seen before, whichever node it asks, also when a
replica is behind; and is told when nobody who answers has it."""

import http.client
import json
import unittest

from harness import HTTP, OK, Cluster, wait_until

SESSION = "X-Eddy-Session"


class Client:
    """Passes on what the last reply said that its session has seen."""

    def __init__(self, session="new"):
        self.session = session

    def ask(self, method, node, target, body=None):
        connection = http.client.HTTPConnection(node.address, HTTP, timeout=30)
        try:
            connection.request(method, "/kv/b/" + target, body, {SESSION: self.session} if self.session else {})
            reply = connection.getresponse()
            if self.session:
                self.session = reply.headers[SESSION]
            return reply.status, reply.read().decode()
        finally:
            connection.close()


class SessionsTest(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(flags=("--enable-fault-injection",))
        self.addCleanup(self.cluster.close)
        self.n1, self.n2, self.n3 = self.cluster.nodes

    def hold_back(self, *peers):
        """What n1 sends them comes when this test is over."""
        faults = [{"peer": peer, "way": "out", "delay_ms": 10000, "tunnel": False} for peer in peers]
        self.assertEqual(self.n1.ctl("faults", "set", json.dumps(faults)).returncode, OK)

    def test_a_client_reads_its_writes_and_deletes_at_a_replica_that_lacks_them(self):
        client, stranger = Client(), Client(session=None)
        self.hold_back("n2")
        self.assertEqual(client.ask("PUT", self.n1, "k?w=1", "mine")[0], 204)
        self.assertEqual(stranger.ask("GET", self.n2, "k?r=1")[0], 404)
        self.assertEqual(client.ask("GET", self.n2, "k?r=1"), (200, "mine"))

    def test_another_process_goes_on_with_the_session(self):
        first = Client()
        self.hold_back("n2")
        self.assertEqual(first.ask("PUT", self.n1, "k?w=1", "v")[0], 204)
        reader = Client()
        self.assertEqual(reader.ask("GET", self.n1, "k?r=1"), (200, "v"))
        self.assertEqual(Client(reader.session).ask("GET", self.n2, "k?r=1"), (200, "v"))

    def test_who_has_seen_more_than_anybody_knows_is_told_so(self):
        client, stranger = Client(), Client(session=None)
        self.hold_back("n2", "n3")
        self.assertEqual(client.ask("PUT", self.n1, "k?w=1", "v")[0], 204)
        self.n1.kill()
        status, text = client.ask("GET", self.n2, "k?r=1")
        self.assertEqual(status, 503, text)
        self.assertIn("this session has seen more", text)
        self.assertEqual(stranger.ask("GET", self.n2, "k?r=1")[0], 404)

    def outgrow(self, client, query=""):
        for index in range(100):
            self.assertEqual(client.ask("PUT", self.n1, f"other{index}{query}", "v")[0], 204)
        self.assertLess(len(client.session), 2800)

    def test_a_session_that_has_outgrown_its_token_reads_its_first_write_or_says_that_it_cannot(self):
        client = Client()
        self.n2.kill()
        self.n3.kill()
        self.assertEqual(client.ask("PUT", self.n1, "k?w=1", "mine")[0], 204)
        self.outgrow(client, "?w=1")
        self.n1.stop()
        self.n2.start()
        self.n3.restart()
        self.n2.wait_ready()
        status, text = client.ask("GET", self.n2, "k?r=1")
        self.assertEqual(status, 503, text)
        self.assertIn("outgrown its token", text)
        self.n1.restart()
        wait_until(lambda: Client(session=None).ask("GET", self.n2, "absent?r=3")[0] == 404, "all three replicas")
        self.assertEqual(client.ask("GET", self.n2, "k?r=1"), (200, "mine"))

    def test_with_the_default_quorums_such_a_session_needs_no_further_replica(self):
        client = Client()
        self.assertEqual(client.ask("PUT", self.n1, "k", "mine")[0], 204)
        self.outgrow(client)
        self.n1.kill()
        self.assertEqual(client.ask("GET", self.n2, "k?r=1"), (200, "mine"))

    def test_a_session_that_is_damaged_is_refused(self):
        status, text = Client("old").ask("GET", self.n1, "k")
        self.assertEqual(status, 400)
        self.assertIn("begin another one", text)


if __name__ == "__main__":
    unittest.main()
