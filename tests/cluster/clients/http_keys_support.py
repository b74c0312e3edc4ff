"""One HTTP request for a key, as the tests of siblings, tokens and quorums send it."""

import dataclasses
import http.client
import json

import harness


@dataclasses.dataclass
class Reply:
    status: int
    body: bytes
    headers: http.client.HTTPMessage

    def json(self):
        return json.loads(self.body)


def ask(node, method, target, body=None, headers=None):
    """`target` follows /kv/."""
    connection = http.client.HTTPConnection(node.address, harness.HTTP, timeout=30)
    try:
        connection.request(method, "/kv/" + target, body, headers or {})
        reply = connection.getresponse()
        return Reply(reply.status, reply.read(), reply.headers)
    finally:
        connection.close()
