"""Requests that have waited at a frozen node for longer than their deadline do not run when it resumes."""

import contextlib
import http.client
import json
import os
import select
import signal
import socket
import unittest

import harness
from harness import RespError

CLIENT_TIMEOUT_SECONDS = 2.5  # a little more than a node's deadline
STALLED = "stalled for longer"
COMMANDS = [("SET", "key", "old"), ("FLUSHALL",), ("BLPOP", "jobs", 0), ("EVAL", "return redis.call('DEL', KEYS[1])", 1, "key"),
            ("ACL", "SETUSER", "late", "on"), ("CONFIG", "SET", "slowlog-max-len", 7), ("PUBLISH", "news", "old"), ("SCRIPT", "FLUSH")]
ITEM = {"TableName": "orders", "Item": {"id": {"S": "a"}}}
REQUESTS = [("PUT", "/kv/default/key", "old", {}),
            ("POST", "/admin/v1/settings.change", {"changes": [{"name": "user/late", "value": "on"}]}, {}),
            ("POST", "/", ITEM, {"X-Amz-Target": "DynamoDB_20120810.PutItem"}),
            ("POST", "/", {"TableName": "orders"}, {"X-Amz-Target": "DynamoDB_20120810.DeleteTable"})]


class LateRequestsTest(unittest.TestCase):
    def connect(self, node):
        """A Redis client for each port, and an HTTP connection for each request."""
        links = [self.enterContext(contextlib.closing(http.client.HTTPConnection(node.address, harness.HTTP, timeout=30)))
                 for _ in REQUESTS]
        return [self.enterContext(node.resp(port)) for port in (harness.RESP, harness.STANDALONE)], links

    def test_nothing_runs_whether_its_connection_was_accepted_or_waited_in_the_listen_queue(self):
        node = self.enterContext(harness.Cluster(1, flags=("--standalone-port", str(harness.STANDALONE)))).nodes[0]
        node.dynamodb("CreateTable", {"TableName": "orders", "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
                                      "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
                                      "BillingMode": "PAY_PER_REQUEST"})
        clients, links = self.connect(node)
        for client in clients:
            client.ask("SET", "key", "kept")
            client.ask("RPUSH", "jobs", "a", "b")
        for link in links:
            link.request("GET", "/livez")
            link.getresponse().read()

        node.signal(signal.SIGSTOP)
        try:
            os.waitpid(node.process.pid, os.WUNTRACED)
            queued_clients, queued_links = self.connect(node)
            clients += queued_clients
            links += queued_links
            for client in clients:
                for command in [*COMMANDS, ("MULTI",), ("DEL", "key"), ("EXEC",)]:
                    client.send(*command)
            for link, (method, path, body, headers) in zip(links, REQUESTS * 2):
                link.request(method, path, json.dumps(body), {"Content-Type": "application/json", **headers})
            # More than the node's kernel takes, so the rest waits in the client's.
            pipeline = self.enterContext(node.resp())
            for _ in range(300):
                pipeline.send("SET", "key", "x" * 1000)
            silent = self.enterContext(node.resp())
            with socket.create_connection((node.address, harness.RESP), CLIENT_TIMEOUT_SECONDS) as impatient:
                impatient.sendall(b"SET key old\r\n")
                self.assertRaises(TimeoutError, impatient.recv, 1)
        finally:
            node.signal(signal.SIGCONT)

        for number, client in enumerate(clients):
            for command in COMMANDS:
                with self.subTest(client=number, command=command[0]):
                    self.assertRaisesRegex(RespError, STALLED, client.receive)
            self.assertEqual([client.receive(), client.receive()], [b"OK", b"QUEUED"])
            self.assertRaisesRegex(RespError, STALLED, client.receive)
        for link in links:
            reply = link.getresponse()
            self.assertIn(STALLED, reply.read().decode())
            self.assertEqual(reply.status, 503)
        for _ in range(300):
            self.assertRaisesRegex(RespError, STALLED, pipeline.receive)
        for client in (*clients, pipeline, silent):
            self.assertEqual(client.ask("GET", "key"), b"kept")
        self.assertEqual(silent.ask("ACL", "USERS"), [b"default"])
        self.assertEqual(node.dynamodb("Scan", {"TableName": "orders"})["Items"], [])

    def test_a_change_that_waited_for_another_member_does_not_run(self):
        node, silent = self.enterContext(harness.Cluster(2)).nodes
        link = self.enterContext(contextlib.closing(http.client.HTTPConnection(node.address, harness.HTTP, timeout=30)))
        body = {"changes": [{"name": "bucket/redis", "value": {"r": 1}}]}
        try:
            silent.signal(signal.SIGSTOP)
            os.waitpid(silent.process.pid, os.WUNTRACED)
            link.request("POST", "/admin/v1/settings.change", json.dumps(body), {"Content-Type": "application/json"})
            node.admin("settings.show")  # by now the node has read the change
            node.signal(signal.SIGSTOP)
            if select.select([link.sock], [], [], CLIENT_TIMEOUT_SECONDS)[0]:
                self.skipTest("the node answered before it was frozen")
        finally:
            node.signal(signal.SIGCONT)
            silent.signal(signal.SIGCONT)
        self.assertIn(STALLED, link.getresponse().read().decode())


if __name__ == "__main__":
    unittest.main()
