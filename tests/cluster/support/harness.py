"""Real eddyd processes for tests: the clusters of tools/local_cluster.py in a folder that goes with them, and clients for their
nodes. Waiting is polling with a bounded deadline; only processes started here are ended, and all of them."""

import contextlib
import http.client
import json
import os
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import time
import unittest

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "..", "tools"))

import local_cluster  # noqa: E402
from local_cluster import (END_SECONDS, HTTP, NATIVE, PEER, PORTS, READY_SECONDS, RESP, SHARD, STANDALONE,  # noqa: E402, F401
                           USERS_DEFAULTS, daemon_environment, reserve_network, reserve_port, wait_until)

BIN = os.environ["EDDY_BIN"]
EDDYD = os.path.join(BIN, "eddyd")
EDDYCTL = os.path.join(BIN, "eddyctl")

# Set for the tests of the long tier. A test file that is in both tiers chooses its size by this.
LONG = bool(os.environ.get("EDDY_LONG"))

# eddyd's exit codes, and eddyctl's.
STOPPED, FAILED, BAD_CONFIG, NO_DOOR, NO_DIRECTORY = range(5)
OK, _, USAGE, NOT_FOUND, NOT_DONE, UNKNOWN, SIBLINGS, PARTIAL, UNHEALTHY, REFUSED = range(10)


def free_network(_nodes):
    return reserve_network()


def assert_no_wait_for_timer(action, timer_seconds, what):
    """Repeats the action until it ends before the timer could have. A busy machine costs more attempts, whereas an action
    that waits for the timer never passes."""
    def is_sooner():
        began = time.monotonic()
        action()
        return time.monotonic() - began < timer_seconds

    wait_until(is_sooner, what + " not to wait for its timer", READY_SECONDS)


def as_if_local(text):
    """What was said, without the options that name the cluster in each command that it proposes."""
    return re.sub(rb"(eddyctl) --node \S+", rb"\1", text)


def may_mount():
    """Whether a test may mount a small disk that nobody else sees."""
    probe = ["unshare", "-rm", "sh", "-c", "mount -t tmpfs -o size=1m tmpfs /mnt"]
    return shutil.which("unshare") and subprocess.run(probe, capture_output=True, timeout=20).returncode == 0


def largest_table(directory):
    """Of a data directory, other than those of `meta`, which outgrow the tables of a few records."""
    of_meta = os.listdir(os.path.join(directory, "meta-copy"))
    names = [name for name in os.listdir(directory) if name.endswith(".sst") and name not in of_meta]
    return max((os.path.join(directory, name) for name in names), key=os.path.getsize)


class Node(local_cluster.Node):
    """A node, and clients that ask it."""

    def ctl(self, *words, stdin=b"", seconds=60):
        """eddyctl asking this node alone; the ended process."""
        return subprocess.run([EDDYCTL, words[0], "--node", self.address, *words[1:]], input=stdin,
                              capture_output=True, timeout=seconds)

    def put(self, key, value, *flags):
        return self.ctl("put", *flags, "--", key, value).returncode

    def get(self, key, *flags):
        """The value, or None where nothing is stored; anything else fails."""
        ended = self.ctl("get", *flags, "--", key)
        if ended.returncode == NOT_FOUND:
            return None
        if ended.returncode != OK:
            raise AssertionError("get %s from %s: %s" % (key, self.name, ended))
        return ended.stdout.decode()

    def put_new(self, values, *options):
        """Stores new keys over one connection, which costs far less than an eddyctl for each. A refusal fails."""
        with self.resp() as client:
            for key, value in values.items():
                client.ask("EDDY.PUT", "default", key, value, *options)

    def assert_holds(self, values, *options):
        """Reads over one connection that each key has this value and no sibling."""
        with self.resp() as client:
            for key, value in values.items():
                found = client.ask("EDDY.GET", "default", key, *options)[1]
                if found != [value.encode()]:
                    raise AssertionError("%s from %s is %s, and not %r" % (key, self.name, found, value))

    def counter(self, name):
        nodes = json.loads(self.ctl("status", "--json").stdout)["nodes"]
        return next(node for node in nodes if node["name"] == self.name)["counters"][name]

    def dynamodb(self, operation, request, headers=None):
        """One request of DynamoDB's API, without an SDK."""
        connection = http.client.HTTPConnection(self.address, HTTP, timeout=60)
        with contextlib.closing(connection):
            connection.request("POST", "/", json.dumps(request), {"X-Amz-Target": "DynamoDB_20120810." + operation, **(headers or {})})
            response = connection.getresponse()
            reply = json.load(response)
        assert response.status == 200, (operation, reply)
        return reply

    def resp(self, port=RESP):
        return RespClient(self.address, port)


class Cluster(local_cluster.Cluster):
    """Nodes n1 to nN, started and ready; a context manager that ends them and removes their folder."""

    node_class = Node

    def __init__(self, nodes=3, flags=(), start=True, addresses=0, environment=None):
        """`addresses` has no effect: every cluster has room for 254 nodes."""
        super().__init__(EDDYD, tempfile.mkdtemp(prefix="eddy-cluster-"), "test", nodes, flags, environment)
        if not start:
            return
        try:
            self.start()
        except BaseException:
            self.close()
            raise

    def spawn(self, *flags, log, settings=None):
        """An eddyd with these flags and no others."""
        return self.launch([self.eddyd, *flags], log, settings)

    def __exit__(self, kind, error, traceback):
        """A failure shows the end of each node's log, because the folder is about to go."""
        try:
            for node in self.nodes if error and not isinstance(error, unittest.SkipTest) else ():
                if node.process and os.path.exists(node.log_path):
                    with open(node.log_path, encoding="utf-8", errors="replace") as log:
                        error.add_note("%s (exit code %s):\n%s" % (node.name, node.process.poll(), log.read()[-3000:]))
        finally:
            self.close()

    def close(self):
        super().close()
        shutil.rmtree(self.folder)

    def wait_for_format(self, number):
        """New nodes may be ready before they have agreed on the newest format, and never do if one of them is stopped first."""
        wait_until(lambda: all(node.counter("now_common_format") >= number for node in self.nodes), "the common format", READY_SECONDS)

    def wait_for_settings(self):
        """Most commands that change a setting end when one node has it."""
        wait_until(lambda: len({node.admin("settings.show")["version"] for node in self.nodes}) == 1, "all nodes to have the settings")

    def end_penalties(self):
        """Lets the first replicas lead again, whatever earlier tests have done to them."""
        ctl = self.nodes[0].ctl
        for name in json.loads(ctl("leader", "list", "--json").stdout)["penalties"]:
            for verb in ("avoid", "reset"):
                ended = ctl("leader", verb, name)
                assert ended.returncode == OK, ended


class RespError(Exception):
    """An error reply."""


class RespClient:
    """Just enough of RESP2 to pipeline commands to one node."""

    def __init__(self, address, port=RESP):
        self.socket = socket.create_connection((address, port), timeout=30)
        self.file = self.socket.makefile("rb")

    def send(self, *words):
        self.send_together([words])

    def send_together(self, commands):
        """In one write, as client libraries do. A database with a log closes a connection whose failed pipeline is still arriving."""
        def encode(words):
            parts = [word if isinstance(word, bytes) else str(word).encode() for word in words]
            return b"*%d\r\n" % len(parts) + b"".join(b"$%d\r\n%s\r\n" % (len(part), part) for part in parts)

        self.socket.sendall(b"".join(map(encode, commands)))

    def receive(self):
        line = self.file.readline()
        if not line.endswith(b"\r\n"):
            raise ConnectionError("the node has closed the connection")
        kind, rest = line[:1], line[1:-2]
        if kind == b"-":
            raise RespError(rest.decode())
        if kind == b"+":
            return rest
        if kind == b":":
            return int(rest)
        if kind == b"$":
            return None if rest == b"-1" else self.file.read(int(rest) + 2)[:-2]
        if kind == b"*":
            return [self.receive() for _ in range(int(rest))]
        raise AssertionError("no RESP2 reply: %r" % line)

    def ask(self, *words):
        self.send(*words)
        return self.receive()

    def close(self):
        self.file.close()
        self.socket.close()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()
