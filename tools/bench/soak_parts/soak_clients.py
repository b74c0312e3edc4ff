"""The clients of a soak: a connection to each node, on which many requests wait at once, and the records that say what each reply
must be. Nothing here waits for a node that is down: others are asked."""

import collections
import random
import socket
import time

from soak_parts.soak_records import SIBLINGS_MAX

BUCKET = b"soak"
DEPTH = 64  # requests at once, on each connection; and while nodes catch up, which waits for clients that wait
DEPTH_OF_LIFE = 16
EXPIRES_AFTER_SECONDS = 30
REDIAL_SECONDS = 0.1
REPLY_SECONDS = 30
EXAMPLES_MAX = 20

# Kinds of operations: nothing more than the read, or what is written after it.
READ, REPLACE, ADD, DELETE, EXPIRE = range(5)


class Refused(Exception):
    """An error reply; `code` is its first word."""

    def __init__(self, text):
        super().__init__(text)
        self.code = text.split(" ", 1)[0]


class Lost(Exception):
    """The connection has ended, or nothing came in time: whatever was asked may have been done."""


class Connection:
    """RESP2 to one node."""

    def __init__(self, host):
        self.socket = socket.create_connection((host, 7379), timeout=REPLY_SECONDS)
        self.file = self.socket.makefile("rb", 1 << 16)

    def send(self, commands):
        parts = []
        for command in commands:
            parts.append(b"*%d\r\n" % len(command))
            for word in command:
                parts += (b"$%d\r\n" % len(word), word, b"\r\n")
        self.socket.sendall(b"".join(parts))

    def receive(self):
        line = self.file.readline()
        kind = line[:1]
        if kind == b"$":
            length = int(line[1:])
            if length < 0:
                return None
            if len(bulk := self.file.read(length + 2)) == length + 2:
                return bulk[:-2]
        if kind == b"*":
            return [self.receive() for _ in range(int(line[1:]))]
        if kind == b"-":
            return Refused(line[1:-2].decode())
        if kind in (b"+", b":"):
            return line[1:-2]
        raise ConnectionError("the node has ended the connection")

    def close(self):
        self.file.close()
        self.socket.close()


class Clients:
    """`hosts`: of the nodes, by number."""

    def __init__(self, records, hosts, seed):
        self.records = records
        self.hosts = hosts
        self.random = random.Random(seed)
        self.connections = {}
        self.redial_at = dict.fromkeys(hosts, 0.0)
        self.operations = 0
        self.written_bytes = 0
        self.refusals = collections.Counter()  # by code
        self.unknown = 0
        self.alone_seconds = []  # of requests while nothing else was asked
        self.wrong = []  # what must never be; the first ones
        self.wrongs = 0

    def close(self):
        for connection in self.connections.values():
            connection.close()
        self.connections.clear()

    def nodes(self):
        """Those that can be asked now."""
        for k, host in self.hosts.items():
            if k in self.connections or time.monotonic() < self.redial_at[k]:
                continue
            try:
                self.connections[k] = Connection(host)
            except OSError:
                self.redial_at[k] = time.monotonic() + REDIAL_SECONDS
        return sorted(self.connections)

    def lose(self, k):
        connection = self.connections.pop(k, None)
        if connection:
            connection.close()
        self.redial_at[k] = time.monotonic() + REDIAL_SECONDS

    def ask(self, commands_by_node):
        """All at once; the replies by node and in order: what came, Refused or Lost."""
        for k, commands in commands_by_node.items():
            if commands and k in self.connections:
                try:
                    self.connections[k].send(commands)
                except OSError:
                    self.lose(k)
        return {k: [self.reply(k) for _ in commands] for k, commands in commands_by_node.items()}

    def reply(self, k):
        if k in self.connections:
            try:
                reply = self.connections[k].receive()
                if isinstance(reply, Refused):
                    self.refusals[reply.code] += 1
                return reply
            except (OSError, ValueError):
                self.lose(k)
        return Lost()

    # Commands

    def get(self, key, *words):
        return (b"EDDY.GET", BUCKET, b"%d" % key, *words)

    def put(self, key, write, *words):
        value = self.records.value(key, write)
        self.written_bytes += len(value)
        return (b"EDDY.PUT", BUCKET, b"%d" % key, value, *words)

    # What clients do

    def fill(self, keys):
        """Writes each of the keys for the first time; gives those that nobody took."""
        nodes = self.nodes()
        if not nodes:
            return keys
        shares = {k: keys[i::len(nodes)] for i, k in enumerate(nodes)}
        replies = self.ask({k: [self.put(key, 1) for key in share] for k, share in shares.items()})
        left = []
        for k, share in shares.items():
            for key, reply in zip(share, replies[k]):
                self.operations += 1
                if isinstance(reply, bytes):
                    self.records.replaced(key, 1, set())
                else:
                    left.append(key)  # the same value again, whatever became of the first
        return left

    def turn(self, weights, depth=DEPTH):
        """Reads of some keys at each node, and then what the weights of READ to EXPIRE say."""
        nodes = self.nodes()
        if not nodes:
            return
        keys = self.random.sample(range(self.records.keys), depth * len(nodes))
        shares = {k: keys[i::len(nodes)] for i, k in enumerate(nodes)}
        shown = self.ask({k: [self.get(key) for key in share] for k, share in shares.items()})
        writes = {k: [self.choose(key, reply, weights) for key, reply in zip(share, shown[k]) if self.check(key, reply, k)]
                  for k, share in shares.items()}
        writes = {k: [write for write in of_node if write] for k, of_node in writes.items()}
        replies = self.ask({k: [command for _, command in of_node] for k, of_node in writes.items()})
        for k, of_node in writes.items():
            for (outcome, _), reply in zip(of_node, replies[k]):
                outcome(reply)

    def check(self, key, reply, k):
        """Whether there was an answer; what is wrong with it is noted."""
        self.operations += 1
        if not isinstance(reply, list):
            return False
        wrong = self.records.judge(key, reply[1])
        if wrong:
            self.wrongs += 1
            if len(self.wrong) < EXAMPLES_MAX:
                self.wrong.append("key %d, asked of n%d, %s" % (key, k, wrong))
        return not wrong

    def choose(self, key, reply, weights):
        """(what to do with the reply, command); None: nothing is written."""
        context, values = reply
        kind = self.random.choices(range(len(weights)), weights)[0]
        if kind == READ:
            return None
        records = self.records
        seen = {records.write_of(key, value) for value in values}
        if kind == ADD and (records.expires(key) or len(seen) >= SIBLINGS_MAX):
            kind = REPLACE
        write = 0 if kind == DELETE else records.newest[key] + 1
        expires = kind == EXPIRE

        def outcome(came):
            self.operations += 1
            if isinstance(came, bytes):
                records.added(key, write) if kind == ADD else records.replaced(key, write, seen, expires)
            elif isinstance(came, Lost) or came.code == "EDDYUNKNOWN":
                self.unknown += 1
                records.unknown(key, write, kind == ADD, expires)

        seen_words = (b"CONTEXT", context) if context else ()
        if kind == DELETE:
            return outcome, (b"EDDY.DEL", BUCKET, b"%d" % key, *seen_words)
        if kind == ADD:
            return outcome, self.put(key, write)
        ttl = (b"EX", b"%d" % EXPIRES_AFTER_SECONDS) if expires else ()
        return outcome, self.put(key, write, *seen_words, *ttl)

    def read_alone(self, k, count):
        """How long each of so many reads took, one after the other, at one node."""
        seconds = []
        for _ in range(count):
            key = self.random.randrange(self.records.keys)
            if k not in self.nodes():
                break
            began = time.perf_counter()
            reply = self.ask({k: [self.get(key)]})[k][0]
            if self.check(key, reply, k):
                seconds.append(time.perf_counter() - began)
        return seconds

    def read_replica(self, k, keys):
        """Asks one node for what it holds itself; gives the keys for which it had no answer."""
        if k not in self.nodes():
            return keys
        replies = self.ask({k: [self.get(key, b"R", b"1") for key in keys]})[k]
        left = [key for key, reply in zip(keys, replies) if not isinstance(reply, list)]
        for key, reply in zip(keys, replies):
            if isinstance(reply, list):
                self.check(key, reply, k)
        return left
