"""Real Redis and Valkey servers to import from, alone or as a cluster, on loopback addresses of their own."""

import os
import shutil
import subprocess
import tempfile
import unittest

import harness

PORT = 6379
SLOTS = 16384


def needs_redis_7_0(test):
    """For a test that takes the installed Redis as its model, in details that later versions have changed."""
    said = subprocess.run(["redis-server", "--version"], capture_output=True, text=True).stdout if shutil.which("redis-server") else ""
    return unittest.skipUnless(" v=7.0." in said, "compares with Redis 7.0, which is not the installed version")(test)


class Server:
    """A started server and a connection to it; a context manager that ends it and removes its folder."""

    def __init__(self, program, *flags, host=None):
        self.host = host or harness.reserve_network() + ".1"
        self.url = f"redis://{self.host}"
        self.folder = tempfile.mkdtemp(prefix="eddy-redis-")
        command = [program, "--bind", self.host, "--protected-mode", "no", "--save", "", "--dir", self.folder, *flags]
        self.process = subprocess.Popen(command, stdout=subprocess.DEVNULL, env={**os.environ, "LC_ALL": "C"})
        self.client = None
        try:
            harness.wait_until(self._connect, program)
        except BaseException:
            self.close()
            raise
        self.ask = self.client.ask

    def _connect(self):
        try:
            self.client = self.client or harness.RespClient(self.host, PORT)
            return self.client.ask("PING")
        except (OSError, harness.RespError):
            return None

    def close(self):
        if self.client:
            self.client.close()
        self.process.kill()
        self.process.wait()
        shutil.rmtree(self.folder)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()


def form_cluster(test, program, *flags):
    """Three masters that end with the test. Master k owns the slots from k * 5462 on."""
    network = harness.reserve_network()
    masters = []
    for k in range(3):
        host = f"{network}.{k + 1}"
        master = test.enterContext(Server(program, "--cluster-enabled", "yes", "--cluster-announce-ip", host, *flags, host=host))
        master.id = master.ask("CLUSTER", "MYID")
        master.ask("CLUSTER", "ADDSLOTS", *range(k * 5462, min((k + 1) * 5462, SLOTS)))
        master.ask("CLUSTER", "SET-CONFIG-EPOCH", k + 1)
        for other in masters:
            master.ask("CLUSTER", "MEET", other.host, PORT)
        masters.append(master)
    harness.wait_until(lambda: all(b"cluster_state:ok" in master.ask("CLUSTER", "INFO") for master in masters), "the Redis Cluster")
    return masters


def begin_move(slot, source, target):
    target.ask("CLUSTER", "SETSLOT", slot, "IMPORTING", source.id)
    source.ask("CLUSTER", "SETSLOT", slot, "MIGRATING", target.id)


def move_keys(slot, source, target, count=100_000):
    keys = source.ask("CLUSTER", "GETKEYSINSLOT", slot, count)
    source.ask("MIGRATE", target.host, PORT, "", 0, 10_000, "KEYS", *keys)


def _views_agree(masters):
    """Whether all masters know the same epoch and slots of each other."""
    def view(master):
        lines = (line.split() for line in master.ask("CLUSTER", "NODES").splitlines())
        return sorted((words[0], words[6], *(word for word in words[8:] if not word.startswith(b"["))) for words in lines)
    return all(view(master) == view(masters[0]) for master in masters[1:])


def end_move(slot, target, masters):
    # Redis loses a slot that is handed over while gossip about the previous move is still on its way.
    harness.wait_until(lambda: _views_agree(masters), "the masters to agree")
    for master in sorted(masters, key=lambda each: each is not target):
        master.ask("CLUSTER", "SETSLOT", slot, "NODE", target.id)
