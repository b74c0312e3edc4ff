"""A DynamoDB table that answers the SET and GET of soak_database.Strings, with one item for each key."""

import base64
import collections
import http.client
import json
import socket
import zlib
from collections.abc import Sequence
from typing import Any

from bench_servers import HTTP_PORT
from bench_tables import api_request
from soak_parts.soak_clients import REPLY_SECONDS, Lost, Refused
from soak_parts.soak_database import Command, Database

TABLE = "strings"
CONNECTIONS = 32
VALUE_BYTES_MAX = 399_000


def request_of(command: Command) -> bytes:
    key = {"id": {"S": command[1].decode()}}
    if command[0] == b"GET":
        return api_request("GetItem", TableName=TABLE, Key=key, ConsistentRead=True)
    return api_request("PutItem", TableName=TABLE, Item={**key, "value": {"B": base64.b64encode(command[2]).decode()}})


def reply_on(connection: socket.socket) -> Any:
    """The value of an item, None without one, or a Refused or a Lost."""
    with http.client.HTTPResponse(connection) as response:
        response.begin()
        body = response.read().decode()
    if response.status != http.client.OK:
        return Refused(body) if response.status == http.client.BAD_REQUEST else Lost(body)
    item = json.loads(body).get("Item")
    return item and base64.b64decode(item["value"]["B"])


class Items(Database):
    """Each connection has one request at a time. A key always uses the same connection, so its writes stay in order."""

    def __init__(self, hosts: Sequence[str]) -> None:
        super().__init__(hosts, name="table")
        self._sockets: dict[tuple[str, int], socket.socket] = {}

    def close(self) -> None:
        while self._sockets:
            self._sockets.popitem()[1].close()

    def _socket(self, lane: int) -> socket.socket:
        if (self.host, lane) not in self._sockets:
            self._sockets[self.host, lane] = socket.create_connection((self.host, HTTP_PORT), REPLY_SECONDS)
        return self._sockets[self.host, lane]

    def create(self) -> None:
        """The table takes requests a little later."""
        self._socket(0).sendall(api_request("CreateTable", TableName=TABLE, KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
                                            AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}],
                                            BillingMode="PAY_PER_REQUEST"))
        if isinstance(reply := reply_on(self._socket(0)), Exception):
            raise reply

    def _exchange(self, commands: Sequence[Command]) -> list[Any]:
        replies: list[Any] = [Refused("UNSENT an earlier request has lost its connection")] * len(commands)
        lanes = collections.defaultdict(list)
        for place, command in reversed(list(enumerate(commands))):
            lanes[zlib.crc32(command[1]) % CONNECTIONS].append(place)
        try:
            while asked := [(self._socket(lane), places.pop()) for lane, places in lanes.items() if places]:
                for connection, place in asked:
                    replies[place] = Lost("the connection has ended")
                    connection.sendall(request_of(commands[place]))
                for connection, place in asked:
                    replies[place] = reply_on(connection)
        except (OSError, http.client.HTTPException):
            self.close()
            self.use_next_node()
        return replies
