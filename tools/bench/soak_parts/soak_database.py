"""Applications on a Redis database with a replicated log: strings, a job queue and expiring sessions. They keep running while nodes
fail, and check the replies against soak_ledgers."""

import collections
import itertools
import random
import time
from collections.abc import Callable, Sequence
from typing import Any

from bench_console import fail
from soak_parts.soak_clients import EXAMPLES_MAX, Connection, Lost, Refused
from soak_parts.soak_ledgers import Jobs, Outcome, Session, Versions

DATABASE = 1  # unlike database 0, it needs no standalone port
DATABASE_SETTINGS = {"EDDY_BOOTSTRAP_DATABASES": "linearizable"}
RETRY_SECONDS, RETRY_PAUSE_SECONDS = 120, 0.1
POOL_BYTES = 16 << 20
BATCH_BYTES, BATCH_KEYS_MAX = 2 << 20, 1000
LOADED_VERSION = 1
JOB_BYTES, SESSION_BYTES = 200, 300
BACKLOG = 500  # enough for a list of several chunks
SESSION_SECONDS = 5

Command = tuple[bytes, ...]


def outcome_of(reply: object) -> Outcome:
    if isinstance(reply, Refused):
        return Outcome.UNKNOWN if reply.code == "EDDYUNKNOWN" else Outcome.REFUSED
    return Outcome.UNKNOWN if isinstance(reply, Lost) else Outcome.DONE


class Client:
    """Counts a client's operations, and keeps the first of its wrong replies."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.operations = 0  # that have succeeded
        self.failures = 0
        self.last_failure = ""
        self.wrong_replies = 0
        self.complaints: list[str] = []

    def note_failure(self, reason: str) -> None:
        self.failures += 1
        self.last_failure = reason

    def complain(self, wrong: str | None) -> None:
        if wrong:
            self.wrong_replies += 1
            if len(self.complaints) < EXAMPLES_MAX:
                self.complaints.append(f"{self.name}: {wrong}")

    def retry(self, succeeds: Callable[[], bool]) -> None:
        """For loading and for the final check, which must not skip anything."""
        deadline = time.monotonic() + RETRY_SECONDS
        while not succeeds():
            if time.monotonic() > deadline:
                fail(f"{self.name}: requests have failed for {RETRY_SECONDS} s: {self.last_failure}")
            time.sleep(RETRY_PAUSE_SECONDS)

    def report(self) -> dict[str, Any]:
        return {"what": self.name, "operations": self.operations, "failures": self.failures, "wrong_replies": self.wrong_replies}


class Database(Client):
    """Sends pipelines to `host`, and moves on to the next node when the connection fails."""

    def __init__(self, hosts: Sequence[str], name: str = "logged database", number: int = DATABASE) -> None:
        super().__init__(name)
        self._number = number
        self._hosts = itertools.cycle(hosts)
        self._connections: dict[str, Connection] = {}
        self.host = next(self._hosts)

    def close(self) -> None:
        while self._connections:
            self._connections.popitem()[1].close()

    def use_next_node(self) -> None:
        self.host = next(self._hosts)

    def _connect(self) -> Connection:
        if self.host not in self._connections:
            connection = self._connections[self.host] = Connection(self.host)
            connection.send([(b"SELECT", b"%d" % self._number)])
            if (reply := connection.receive()) != b"OK":
                raise ConnectionError(reply)
        return self._connections[self.host]

    def _exchange(self, commands: Sequence[Command]) -> list[Any]:
        replies: list[Any] = []
        missing: Exception = Refused("UNSENT the node takes no connection")
        try:
            connection = self._connect()
            missing = Lost("the connection has ended")
            connection.send(commands)
            for _ in commands:
                replies.append(connection.receive())
        except (OSError, ValueError):
            if self.host in self._connections:
                self._connections.pop(self.host).close()
            self.use_next_node()
        return replies + [missing] * (len(commands) - len(replies))

    def ask(self, commands: Sequence[Command]) -> list[Any]:
        """One reply for each command, which may be a Refused or a Lost."""
        replies = self._exchange(commands)
        for reply in replies:
            if isinstance(reply, Exception):
                self.note_failure(str(reply))
            else:
                self.operations += 1
        return replies

    def ask_until_done(self, commands: Sequence[Command]) -> list[Any]:
        """Requires commands that may run twice."""
        replies: dict[int, Any] = {}

        def ask_the_rest() -> bool:
            left = [place for place in range(len(commands)) if place not in replies]
            for place, reply in zip(left, self.ask([commands[place] for place in left])):
                if not isinstance(reply, Exception):
                    replies[place] = reply
            return len(replies) == len(commands)

        self.retry(ask_the_rest)
        return [replies[place] for place in range(len(commands))]


class Strings:
    """The bulk of the database. Values do not compress, and follow from their key and version."""

    def __init__(self, database: Database, data_bytes: int, value_bytes: int, seed: int, ttl_seconds: int = 0) -> None:
        self._database = database
        self._value_bytes = value_bytes
        self._expiry: Command = (b"EX", b"%d" % ttl_seconds) if ttl_seconds else ()
        self._random = random.Random(seed)
        self._pool = self._random.randbytes(POOL_BYTES + value_bytes)
        self._next_version = itertools.count(LOADED_VERSION + 1)
        self.keys = range(max(data_bytes // value_bytes, 1))
        self.versions = Versions(len(self.keys))

    def value(self, key: int, version: int) -> bytes:
        head = b"%d %d " % (version, key)
        begin = (key * 2_654_435_761 + version * 40_503) % POOL_BYTES
        return head + self._pool[begin:begin + max(self._value_bytes - len(head), 0)]

    def judge(self, key: int, value: bytes | None) -> str | None:
        if value is None:
            return self.versions.judge(key, 0)
        version = value[:20].partition(b" ")[0]
        if not version.isdigit() or value != self.value(key, int(version)):
            return f"key {key} has a value that no client wrote"
        return self.versions.judge(key, int(version))

    def _set(self, key: int, version: int) -> Command:
        return (b"SET", b"string:%d" % key, self.value(key, version), *self._expiry)

    def batches(self, keys: Sequence[int]) -> list[Sequence[int]]:
        """For `load` and `check`."""
        step = min(BATCH_BYTES // self._value_bytes + 1, BATCH_KEYS_MAX)
        return [keys[first:first + step] for first in range(0, len(keys), step)]

    def load(self, keys: Sequence[int]) -> None:
        self._database.ask_until_done([self._set(key, LOADED_VERSION) for key in keys])
        for key in keys:
            self.versions.note(key, LOADED_VERSION, Outcome.DONE)

    def overwrite(self, count: int) -> None:
        writes = [(key, next(self._next_version)) for key in self._random.choices(self.keys, k=count)]
        for (key, version), reply in zip(writes, self._database.ask([self._set(*write) for write in writes])):
            self.versions.note(key, version, outcome_of(reply))

    def _read(self, keys: Sequence[int], ask: Callable[[Sequence[Command]], list[Any]]) -> None:
        for key, reply in zip(keys, ask([(b"GET", b"string:%d" % key) for key in keys])):
            if not isinstance(reply, Exception):
                self._database.complain(self.judge(key, reply))

    def turn(self, count: int) -> None:
        self._read(self._random.choices(self.keys, k=count), self._database.ask)
        self.overwrite(count)

    def check(self, keys: Sequence[int]) -> None:
        self._read(keys, self._database.ask_until_done)


class Queue:
    """Workers move a job to a second list and remove it there, so a job whose reply was lost is still stored."""

    def __init__(self, database: Database) -> None:
        self._database = database
        self._jobs = Jobs()
        self._next_job = itertools.count(1)

    def turn(self, count: int) -> None:
        ask = self._database.ask
        jobs = list(itertools.islice(self._next_job, count))
        for job, reply in zip(jobs, ask([(b"RPUSH", b"waiting", (b"%d" % job).ljust(JOB_BYTES)) for job in jobs])):
            self._jobs.note(job, outcome_of(reply))
        if len(self._jobs.waiting) <= BACKLOG:
            return
        taken = [reply for reply in ask([(b"LMOVE", b"waiting", b"active", b"LEFT", b"RIGHT")] * count) if isinstance(reply, bytes)]
        for payload in taken:
            self._database.complain(self._jobs.judge_taken(int(payload)))
        ask([(b"LREM", b"active", b"1", payload) for payload in taken])

    def check_and_delete(self) -> None:
        waiting, active = self._database.ask_until_done([(b"LRANGE", name, b"0", b"-1") for name in (b"waiting", b"active")])
        for payload in waiting:
            self._database.complain(self._jobs.judge_taken(int(payload)))
        self._database.complain(self._jobs.judge_remaining([int(payload) for payload in active]))
        self._database.ask_until_done([(b"DEL", b"waiting", b"active")])


class Sessions:
    """New keys that soon expire. Few of them are read, because a read would delete an expired key before the nodes find it."""

    def __init__(self, database: Database, seed: int) -> None:
        self._database = database
        self._random = random.Random(seed)
        self._next_number = itertools.count()
        self._recent: collections.deque[Session] = collections.deque()

    def turn(self, count: int) -> None:
        numbers = list(itertools.islice(self._next_number, count))
        sent_at = time.time()
        replies = self._database.ask([(b"SET", b"session:%d" % number, self._random.randbytes(SESSION_BYTES), b"EX",
                                       b"%d" % SESSION_SECONDS) for number in numbers])
        now = time.time()
        self._recent.extend(Session(number, sent_at + SESSION_SECONDS, now + SESSION_SECONDS)
                            for number, reply in zip(numbers, replies) if outcome_of(reply) is Outcome.DONE)
        while self._recent and self._recent[0].expires_by + SESSION_SECONDS < now:
            self._recent.popleft()
        if self._recent:
            session = self._random.choice(self._recent)
            reply, = self._database.ask([(b"GET", b"session:%d" % session.number)])
            if not isinstance(reply, Exception):
                self._database.complain(session.judge(reply is not None, now, time.time()))
