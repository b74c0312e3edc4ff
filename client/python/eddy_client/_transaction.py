"""Optimistic transactions: reads remember versions, writes are buffered, and one request checks the versions and writes."""

from __future__ import annotations

import base64
import json
from typing import Any

from ._cluster import Cluster
from ._entry import Entry, answer_from_json, bytes_in
from ._errors import Conflict, EddyError
from ._keys import AsyncKeys
from ._replies import error_of
from ._request import Data, Request, milliseconds, to_bytes, word_of


class AsyncTransaction:
    """Reads and writes any keys of linearizable buckets atomically. The reads are consistent with each other only if commit()
    succeeds. Nothing is locked, so a transaction can simply be abandoned."""

    def __init__(self, cluster: Cluster):
        self._cluster = cluster
        self._read: dict[tuple[bytes, bytes], Entry] = {}
        self._written: dict[tuple[bytes, bytes], bytes | None] = {}
        self._commanded: set[tuple[bytes, bytes]] = set()  # keys whose new value only the commit computes
        self._checks: list[dict[str, Any]] = []
        self._writes: list[dict[str, Any]] = []
        self._ended = False

    async def get(self, bucket: str, key: Data) -> bytes | None:
        """The value, or None if the key does not exist. Sees this transaction's own puts and deletes."""
        name = self._name(bucket, key)
        if name in self._commanded:
            raise EddyError("invalid-argument", "a command changes this key at the commit: read the key before the command")
        if name in self._written:
            return self._written[name]
        if name not in self._read:
            self._read.setdefault(name, await AsyncKeys(self._cluster).get(bucket, key))
        return self._read[name].value

    def put(self, bucket: str, key: Data, value: Data, *, ttl: float | None = None) -> None:
        """`ttl` is in seconds."""
        expiry = {} if ttl is None else {"ttl_ms": milliseconds(ttl)}
        self._write(self._name(bucket, key), to_bytes(value), {**_field("value", to_bytes(value)), **expiry})

    def delete(self, bucket: str, key: Data) -> None:
        self._write(self._name(bucket, key), None, {"delete": True})

    def command(self, bucket: str, key: Data, command: str, *arguments: Data | float) -> None:
        """Runs a single-key Redis command at the commit, such as command("bank", "bob", "INCRBY", 3)."""
        name = self._name(bucket, key)
        words = [word_of(argument) for argument in arguments]
        # The node omits the replies of SET and DEL in upper case, which is how it runs puts and deletes.
        self._writes.append({**_key_fields(name), "command": [command.lower(), *words]})
        self._commanded.add(name)

    def check(self, bucket: str, key: Data, *, version: str | None = None, value: Data | None = None, exists: bool | None = None) -> None:
        """Commits only if, before the writes, the key has this version, has this value, or does or does not exist."""
        if [version, value, exists].count(None) != 2:
            raise ValueError("give exactly one of version, value and exists")
        condition: dict[str, Any] = {"exists": exists} if version is None else {"version": version}
        if value is not None:
            condition = _field("value", to_bytes(value))
        self._checks.append({**_key_fields(self._name(bucket, key)), **condition})

    async def commit(self) -> list[Any]:
        """Returns the replies of the commands, in order. Raises Conflict if a key that was read has changed or a check fails,
        and UnknownOutcome if the transaction may have committed as a whole."""
        self._require_open()
        self._ended = True
        unchanged = [dict(_key_fields(name), version=entry.version) if entry.values else dict(_key_fields(name), exists=False)
                     for name, entry in self._read.items()]
        if not (unchanged or self._checks or self._writes):
            return []
        body = json.dumps({"checks": unchanged + self._checks, "writes": self._writes}, ensure_ascii=False, separators=(",", ":"))
        writes = bool(self._writes)
        response = await self._cluster.send(
            Request("POST", "/txn", {"Content-Type": "application/json"}, body.encode(), writes=writes, once=writes))
        if response.status == 412:
            failed = json.loads(response.body)["failed"]
            bucket, key = bytes_in(failed, "bucket"), bytes_in(failed, "key")
            raise Conflict(f"nothing written: the key {key!r} has changed, or its check failed", failed["version"], bucket, key)
        if response.status != 200:
            raise error_of(response)
        return [answer_from_json(answer["answer"]) for answer in json.loads(response.body).get("answers", [])]

    def _has_outdated_read(self, conflict: Conflict) -> bool:
        """Otherwise an explicit check failed, and would fail again."""
        entry = self._read.get((conflict.bucket or b"", conflict.key or b""))
        return entry is not None and entry.version != conflict.version

    def _require_open(self) -> None:
        if self._ended:
            raise EddyError("invalid-argument", "commit() has been called: start a new transaction")

    def _name(self, bucket: str, key: Data) -> tuple[bytes, bytes]:
        self._require_open()
        return to_bytes(bucket), to_bytes(key)

    def _write(self, name: tuple[bytes, bytes], value: bytes | None, fields: dict[str, Any]) -> None:
        self._writes.append({**_key_fields(name), **fields})
        self._written[name] = value
        self._commanded.discard(name)


def _field(name: str, data: bytes) -> dict[str, Any]:
    return {name + "_base64": base64.b64encode(data).decode()}


def _key_fields(name: tuple[bytes, bytes]) -> dict[str, Any]:
    return {**_field("bucket", name[0]), **_field("key", name[1])}
