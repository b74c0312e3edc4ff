"""The soak test's job queue, which runs beside slow consumers: a subscriber and a client with a long pipeline, neither of which reads.
Every acknowledged job must be taken exactly once and in order, and no request of the queue may fail."""

import collections
import contextlib
import socket
import time
from collections.abc import Iterator, Sequence

RESP_PORT = 7379
REPLY_SECONDS = 30
JOBS_PER_TURN = 32
# Enough for a list of many chunks.
BACKLOG = 2000
PADDING = b"." * 1000
MESSAGE = b"m" * 100_000
UNREAD_REPLIES = 200
# The node closes slow consumers in the end, so new ones take their place.
TURNS_PER_CONSUMER = 500


def encode(*words: bytes) -> bytes:
    return b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(word), word) for word in words)


class QueueSoak:
    """`hosts`: of nodes that stay up. `complaints` says what went wrong."""

    def __init__(self, hosts: Sequence[str]) -> None:
        self.hosts = hosts
        self.operations = 0
        self.complaints: list[str] = []
        self.waiting: collections.deque[bytes] = collections.deque()
        self.pushed = 0

    def connect(self, turn: int) -> socket.socket:
        return socket.create_connection((self.hosts[turn % len(self.hosts)], RESP_PORT), timeout=REPLY_SECONDS)

    def ask(self, connection: socket.socket, commands: Sequence[bytes]) -> list[bytes]:
        """The replies: a bulk string's content, or else the whole line."""
        connection.sendall(b"".join(commands))
        self.operations += len(commands)
        replies = []
        with connection.makefile("rb") as file:
            for _ in commands:
                line = file.readline().rstrip()
                if not line or line.startswith(b"-"):
                    self.complaints.append(f"a request of the queue failed: {line.decode(errors='replace') or 'no reply'}")
                replies.append(file.read(int(line[1:]) + 2)[:-2] if line.startswith(b"$") and line != b"$-1" else line)
        return replies

    def push(self, connection: socket.socket) -> None:
        jobs = [b"%d%s" % (self.pushed + number, PADDING) for number in range(JOBS_PER_TURN)]
        self.ask(connection, [*(encode(b"RPUSH", b"jobs", job) for job in jobs), encode(b"PUBLISH", b"news", MESSAGE)])
        self.pushed += len(jobs)
        self.waiting.extend(jobs)

    def take(self, connection: socket.socket, count: int) -> None:
        for job in self.ask(connection, [encode(b"LPOP", b"jobs")] * count):
            expected = self.waiting.popleft() if self.waiting else b"$-1"
            if job != expected and not self.complaints:
                self.complaints.append(f"the queue gave job {job.rstrip(b'.')!r} instead of {expected.rstrip(b'.')!r}")

    def turns(self, seconds: float) -> Iterator[None]:
        end = time.monotonic() + seconds
        with contextlib.ExitStack() as stack:
            clients = [stack.enter_context(self.connect(turn)) for turn in range(len(self.hosts))]
            slow = stack.enter_context(contextlib.ExitStack())
            self.ask(clients[0], [encode(b"SET", b"unread", MESSAGE)])
            turn = 0
            while time.monotonic() < end and not self.complaints:
                if turn % TURNS_PER_CONSUMER == 0:
                    slow.close()
                    slow.enter_context(self.connect(turn)).sendall(encode(b"SUBSCRIBE", b"news"))
                    slow.enter_context(self.connect(turn)).sendall(encode(b"GET", b"unread") * UNREAD_REPLIES)
                self.push(clients[turn % len(clients)])
                if len(self.waiting) > BACKLOG:
                    self.take(clients[(turn + 1) % len(clients)], JOBS_PER_TURN)
                turn += 1
                yield
            self.take(clients[0], len(self.waiting) + 1)
