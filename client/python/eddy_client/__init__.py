"""A client of Eddy over HTTP. It keeps connections, asks the next node when one fails, and shows contexts and siblings.

    client = Client(["127.0.0.1", "127.0.0.2"])
    entry = client.get("carts", "ann")
    client.put("carts", "ann", merge(entry.values), context=entry.context)
"""

from __future__ import annotations

import base64
import collections
import dataclasses
import http.client
import json
import os
import random
import select
import ssl
import time
import urllib.parse
from typing import Any, Callable, Deque, Dict, Iterator, Mapping, Optional, Sequence, Tuple, Union

__all__ = ["Client", "Conflict", "EddyError", "Entry", "UnknownOutcome"]
__version__ = "0.2.0"

PORT = 7480

# What another node, or the same one later, may do all the same.
_WORTH_RETRYING = {"unavailable", "busy", "timeout", "unknown-outcome", "corruption", "io"}
# Of the slowest network that large values are sent through.
_BYTES_PER_SECOND = 8 * 1024 * 1024
_BACKOFF_MAX_SECONDS = 0.5
_DOWN_MAX_SECONDS = 30.0


class EddyError(Exception):
    """Not done. `code` is for programs, such as "unavailable"; the text says what to do."""

    def __init__(self, code: str, text: str):
        super().__init__(text)
        self.code = code


class UnknownOutcome(EddyError):
    """The write may be stored: read the key, or write again where twice does no harm."""


class Conflict(EddyError):
    """Not done: the key has changed since. `version` is the one that it has now; None: there is no such key."""

    def __init__(self, text: str, version: Optional[str]):
        super().__init__("conflict", text)
        self.version = version


@dataclasses.dataclass(frozen=True)
class Entry:
    """What is stored under a key."""

    values: Tuple[bytes, ...]  # the one that was written last at the end; of equal ones one
    context: Optional[str]  # for the write that replaces them
    version: Optional[str]  # for a write that is to be done only if nobody has written since
    type: str = "string"  # of a key of Redis clients also "hash", "set", "zset" or "list": then the value is JSON

    @property
    def value(self) -> Optional[bytes]:
        """The value; None: nothing is stored. Values that were written at the same time want to be merged."""
        if len(self.values) > 1:
            raise EddyError("siblings", "there are %d values, written at the same time: merge `values`, and write the "
                            "result with `context`, as Client.update does" % len(self.values))
        return self.values[0] if self.values else None


@dataclasses.dataclass
class _Answer:
    status: int
    headers: Mapping[str, str]  # by their names in lower case
    body: bytes


class _Lost(Exception):
    """The node gave no answer. `sent`: it may have had the request."""

    def __init__(self, text: str, sent: bool):
        super().__init__(text)
        self.sent = sent


class _Pool:
    """The idle connections of one process to one node."""

    def __init__(self) -> None:
        self.pid = os.getpid()
        # No lock, because a thread that held one at a fork would never release it in the child.
        self._idle: Deque[http.client.HTTPConnection] = collections.deque()

    def take(self) -> Optional[http.client.HTTPConnection]:
        try:
            return self._idle.pop()
        except IndexError:
            return None

    def give(self, connection: http.client.HTTPConnection) -> None:
        self._idle.append(connection)

    def close(self) -> None:
        """Sends nothing, so in a forked child it leaves the parent's connections working."""
        for connection in iter(self.take, None):
            connection.close()


class _Node:
    """One address, with the connections to it that nobody uses at the moment."""

    def __init__(self, address: str, tls: Optional[ssl.SSLContext]):
        parts = urllib.parse.urlsplit("//" + address)
        if not parts.hostname or parts.path:
            raise ValueError("%r is no address: give HOST or HOST:PORT" % address)
        self.name = address
        self._host, self._port = parts.hostname, parts.port or PORT
        self._tls = tls
        self._pool = _Pool()
        self.down_until = 0.0
        self._failures = 0

    def _own_pool(self) -> _Pool:
        """Processes that share a socket read each other's answers, so a forked child starts without connections."""
        pool = self._pool
        if pool.pid != os.getpid():
            pool.close()
            pool = self._pool = _Pool()
        return pool

    def _connection(self, pool: _Pool, timeout: float) -> http.client.HTTPConnection:
        for connection in iter(pool.take, None):
            # One that can be read has been closed by the node.
            look = select.poll()
            look.register(connection.sock, select.POLLIN)
            if not look.poll(0):
                connection.sock.settimeout(timeout)
                return connection
            connection.close()
        if self._tls is not None:
            return http.client.HTTPSConnection(self._host, self._port, timeout=timeout, context=self._tls)
        return http.client.HTTPConnection(self._host, self._port, timeout=timeout)

    def ask(self, method: str, path: str, body: Optional[bytes], headers: Mapping[str, str], timeout: float) -> _Answer:
        pool = self._own_pool()
        connection = self._connection(pool, timeout)
        sent = connection.sock is not None
        try:
            if connection.sock is None:
                connection.connect()
            sent = True
            connection.request(method, path, body, dict(headers))
            response = connection.getresponse()
            answer = _Answer(response.status, {name.lower(): text for name, text in response.headers.items()},
                             response.read())
        except (OSError, http.client.HTTPException) as error:
            connection.close()
            raise _Lost("%s: %s" % (self.name, str(error) or type(error).__name__), sent) from error
        if response.will_close:
            connection.close()
        else:
            pool.give(connection)
        return answer

    def failed(self) -> None:
        """It is asked after the others for a while, longer each time: one that hangs is not to hold up many."""
        self._failures += 1
        self.down_until = time.monotonic() + min(_DOWN_MAX_SECONDS, 0.5 * 2 ** min(self._failures, 10))

    def worked(self) -> None:
        self._failures, self.down_until = 0, 0.0

    def close(self) -> None:
        self._pool.close()


class Client:
    """Any number of threads may use one. `nodes`: HOST or HOST:PORT of the HTTP doors; one of them is asked, and the next when it fails.

    A process that was forked may go on using it, and gets connections of its own.

    `timeout` is that of an operation in seconds, with all its attempts; after `attempt_timeout` another node is asked."""

    def __init__(self, nodes: Union[str, Sequence[str]], *, user: str = "", password: str = "",
                 tls: Optional[ssl.SSLContext] = None, timeout: float = 10.0, attempt_timeout: float = 2.0):
        addresses = nodes.split(",") if isinstance(nodes, str) else list(nodes)
        self._nodes = [_Node(address.strip(), tls) for address in addresses]
        if not self._nodes:
            raise ValueError("no node to talk to: give at least one")
        # Each client has its own favourite.
        random.shuffle(self._nodes)
        self._headers: Dict[str, str] = {}
        if user or password:
            login = base64.b64encode(("%s:%s" % (user, password)).encode()).decode()
            self._headers["Authorization"] = "Basic " + login
        self._timeout = timeout
        self._attempt_timeout = attempt_timeout

    def __enter__(self) -> Client:
        return self

    def __exit__(self, *_: Any) -> None:
        self.close()

    def close(self) -> None:
        """Ends the connections; a client that is used again makes new ones."""
        for node in self._nodes:
            node.close()

    # ---- Keys

    def get(self, bucket: str, key: Union[str, bytes]) -> Entry:
        """What is stored; no values: nothing is."""
        path = _path(bucket, key)
        answer = self._ask("GET", path)
        if answer.status == 200:
            return Entry((answer.body,), answer.headers.get("x-eddy-context"), _version_of(answer),
                         answer.headers.get("x-eddy-type") or "string")
        if answer.status == 404:
            return Entry((), answer.headers.get("x-eddy-context"), None)
        if answer.status == 409:
            said = json.loads(answer.body)
            siblings = sorted(said["siblings"], key=lambda sibling: (sibling["written_ms"], sibling["dot"]))
            values = [self._value_of(path, sibling) for sibling in siblings]
            # A write that was tried again may be there twice.
            last = {value: index for index, value in enumerate(values)}
            return Entry(tuple(value for index, value in enumerate(values) if last[value] == index),
                         said["context"], said.get("version"))
        raise _error_of(answer)

    def put(self, bucket: str, key: Union[str, bytes], value: Union[str, bytes], *, context: Optional[str] = None,
            ttl: Optional[float] = None, if_version: Optional[str] = None, if_absent: bool = False) -> Optional[str]:
        """Stores the value in place of what `context` has seen, and returns the context for the next write.

        Without a context the value stands beside those that there are, or replaces them where the last writer wins.
        `ttl` is in seconds. With `if_version` (of an Entry) or `if_absent` it is Conflict if somebody has written since."""
        data = value.encode() if isinstance(value, str) else value
        query = "" if ttl is None else "?ttl=%dms" % max(1, round(ttl * 1000))
        return self._write("PUT", _path(bucket, key) + query, data, context, if_version, if_absent)

    def delete(self, bucket: str, key: Union[str, bytes], *, context: Optional[str] = None,
               if_version: Optional[str] = None) -> Optional[str]:
        """Deletes what `context` has seen; without one, all that there is."""
        return self._write("DELETE", _path(bucket, key), None, context, if_version, False)

    def update(self, bucket: str, key: Union[str, bytes],
               merge: Callable[[Tuple[bytes, ...]], Union[str, bytes, None]], *, ttl: Optional[float] = None) -> Optional[str]:
        """Replaces what is stored by what `merge` makes of it; None deletes the key.

        `merge` gets all values: none, one, or several that were written at the same time. A write that comes in between
        is not lost: it stands beside this one, until the next merge. In a linearizable bucket it makes this an EddyError
        with the code "conflict", also if it creates or deletes the key: update again."""
        entry = self.get(bucket, key)
        merged = merge(entry.values)
        if merged is None:
            return self.delete(bucket, key, context=entry.context)
        return self.put(bucket, key, merged, context=entry.context, ttl=ttl)

    def keys(self, bucket: str, prefix: str = "") -> Iterator[bytes]:
        """All keys of the bucket that begin so. There is no index: it looks at everything that is stored."""
        after: Optional[str] = None
        while True:
            query = {"limit": "1000", "prefix": prefix, **({"after": after} if after else {})}
            answer = self._ask("GET", "/kv/%s/?%s" % (_quote(bucket), urllib.parse.urlencode(query)))
            if answer.status != 200:
                raise _error_of(answer)
            page = json.loads(answer.body)
            for found in page["keys"]:
                yield found["key"].encode() if "key" in found else base64.b64decode(found["key_base64"])
            after = page.get("next")
            if after is None:
                return

    # ---- Requests

    def _write(self, method: str, path: str, data: Optional[bytes], context: Optional[str], if_version: Optional[str],
               if_absent: bool) -> Optional[str]:
        headers: Dict[str, str] = {}
        if context:
            headers["X-Eddy-Context"] = context
        if if_version is not None:
            headers["If-Match"] = '"%s"' % if_version
        if if_absent:
            headers["If-None-Match"] = "*"
        # A second try would meet what the first one may have written.
        answer = self._ask(method, path, data, headers, once=if_absent or if_version is not None)
        if answer.status in (200, 204):
            return answer.headers.get("x-eddy-context")
        if answer.status == 412:
            raise Conflict("the key has changed since it was read: read it again", _version_of(answer))
        raise _error_of(answer)

    def _value_of(self, path: str, sibling: Mapping[str, Any]) -> bytes:
        if "value" in sibling:
            return str(sibling["value"]).encode()
        if "value_base64" in sibling:
            return base64.b64decode(sibling["value_base64"])
        # All of them together are too much for one answer.
        answer = self._ask("GET", "%s?dot=%s" % (path, sibling["dot"]))
        if answer.status != 200:
            raise _error_of(answer)
        return answer.body

    def _ask(self, method: str, path: str, data: Optional[bytes] = None, headers: Optional[Mapping[str, str]] = None,
             once: bool = False) -> _Answer:
        """The answer of the first node that has one for good. `once`: not again where it may have been done."""
        deadline = time.monotonic() + self._timeout
        maybe_done = False
        failure: EddyError = EddyError("unavailable", "no node could be asked in time")
        pause = 0.01
        while True:
            for node in sorted(self._nodes, key=lambda known: known.down_until > time.monotonic()):
                left = deadline - time.monotonic()
                if left <= 0:
                    break
                attempt = min(left, self._attempt_timeout + len(data or b"") / _BYTES_PER_SECOND)
                try:
                    answer = node.ask(method, path, data, {**self._headers, **(headers or {})}, attempt)
                except _Lost as lost:
                    node.failed()
                    maybe_done |= lost.sent and method != "GET"
                    failure = EddyError("unavailable", "%s (is a node running there?)" % lost)
                else:
                    node.worked()
                    if maybe_done and answer.status == 409:
                        # The conflict may be with what an earlier attempt of this write has stored.
                        raise _unknown(_error_of(answer))
                    if answer.status < 500:
                        return answer
                    failure = _error_of(answer)
                    if failure.code not in _WORTH_RETRYING:
                        raise failure
                    maybe_done |= failure.code == "unknown-outcome"
                if maybe_done and once:
                    raise _unknown(failure)
            if time.monotonic() + pause >= deadline:
                raise _unknown(failure) if maybe_done else failure
            time.sleep(pause * random.uniform(0.5, 1.0))
            pause = min(2 * pause, _BACKOFF_MAX_SECONDS)


def _unknown(failure: EddyError) -> UnknownOutcome:
    return UnknownOutcome("unknown-outcome", "the write may be stored; %s" % failure)


def _quote(name: Union[str, bytes]) -> str:
    return urllib.parse.quote(name, safe="")


def _path(bucket: str, key: Union[str, bytes]) -> str:
    return "/kv/%s/%s" % (_quote(bucket), _quote(key))


def _version_of(answer: _Answer) -> Optional[str]:
    tag = answer.headers.get("etag")
    return tag.strip('"') if tag else None


def _error_of(answer: _Answer) -> EddyError:
    try:
        error = json.loads(answer.body)["error"]
        code, text = str(error["code"]), str(error["text"])
    except (ValueError, KeyError, TypeError):
        code, text = "http-%d" % answer.status, answer.body.decode("utf-8", "replace").strip()
    return UnknownOutcome(code, text) if code == "unknown-outcome" else EddyError(code, text)
