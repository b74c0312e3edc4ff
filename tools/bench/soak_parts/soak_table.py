"""The soak test's table. Writes move items between the groups of a global index, and a query must show exactly a group's items."""

import http.client
import itertools
import json
import random
import socket
from collections.abc import Sequence
from typing import Any

from bench_servers import HTTP_PORT
from bench_tables import INDEX, api_request
from soak_parts.soak_clients import REPLY_SECONDS
from soak_parts.soak_database import Client
from soak_parts.soak_ledgers import Outcome, Versions

ITEMS, GROUPS = 300, 30
TEXT_BYTES = 500


class IndexedTable(Client):
    def __init__(self, hosts: Sequence[str], seed: int) -> None:
        super().__init__("indexed table")
        self._hosts = itertools.cycle(hosts)
        self._connections: dict[str, socket.socket] = {}
        self._random = random.Random(seed)
        self._versions = Versions(ITEMS)
        self._next_version = itertools.count(1)

    def close(self) -> None:
        while self._connections:
            self._connections.popitem()[1].close()

    def _call(self, operation: str, **arguments: Any) -> tuple[Outcome, Any]:
        """Asks the next node. Returns the outcome, and the reply if that is DONE."""
        host = next(self._hosts)
        try:
            if host not in self._connections:
                self._connections[host] = socket.create_connection((host, HTTP_PORT), REPLY_SECONDS)
            self._connections[host].sendall(api_request(operation, TableName="soak", **arguments))
            with http.client.HTTPResponse(self._connections[host]) as response:
                response.begin()
                body = response.read()
        except (OSError, http.client.HTTPException) as error:
            self.note_failure(str(error))
            if host not in self._connections:
                return Outcome.REFUSED, None
            self._connections.pop(host).close()
            return Outcome.UNKNOWN, None
        if response.status != http.client.OK:
            self.note_failure(body.decode(errors="replace"))
            return Outcome.REFUSED if response.status == http.client.BAD_REQUEST else Outcome.UNKNOWN, None
        self.operations += 1
        return Outcome.DONE, json.loads(body)

    def _put(self, key: int) -> bool:
        version = next(self._next_version)
        outcome, _ = self._call("PutItem", Item={"id": {"S": str(key)}, "version": {"N": str(version)},
                                                 "group": {"S": str(version % GROUPS)},
                                                 "text": {"S": self._random.randbytes(TEXT_BYTES // 2).hex()}})
        self._versions.note(key, version, outcome)
        return outcome is Outcome.DONE

    def _query(self, group: int) -> bool:
        items: list[Any] = []
        start: dict[str, Any] = {}
        while True:
            outcome, page = self._call("Query", IndexName=INDEX["IndexName"], KeyConditionExpression="#g = :g",
                                       ExpressionAttributeNames={"#g": "group"}, ExpressionAttributeValues={":g": {"S": str(group)}},
                                       **start)
            if outcome is not Outcome.DONE:
                return False
            items += page["Items"]
            if "LastEvaluatedKey" not in page:
                break
            start = {"ExclusiveStartKey": page["LastEvaluatedKey"]}
        shown = {int(item["id"]["S"]): int(item["version"]["N"]) for item in items}
        self.complain(f"group {group} lists an item twice" if len(shown) < len(items) else self._versions.judge_group(group, GROUPS, shown))
        return True

    def load(self) -> None:
        def create() -> bool:
            self._call("CreateTable", KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}], GlobalSecondaryIndexes=[INDEX],
                       AttributeDefinitions=[{"AttributeName": name, "AttributeType": "S"} for name in ("id", "group")],
                       BillingMode="PAY_PER_REQUEST")
            return self._query(0)

        self.retry(create)
        for key in range(ITEMS):
            self.retry(lambda: self._put(key))

    def turn(self) -> None:
        self._put(self._random.randrange(ITEMS))
        self._query(self._random.randrange(GROUPS))

    def check(self) -> None:
        for group in range(GROUPS):
            self.retry(lambda: self._query(group))
