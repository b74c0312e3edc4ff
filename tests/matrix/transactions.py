"""Linearizable transactions for the data set: finished ones, and ones whose coordinator died while they held their keys."""

import base64
import copy
import json
import time

from deployment import SECONDS, quoted, wait_until
from values import CHUNKED, Counter, Hash, List, Plain, Set, SortedSet

BANK, DATABASE = "bank", "redis:5"

# The coordinator's messages are this late, which leaves as much time to kill it between two steps of the commit. A busy
# machine can miss that time, so there are several attempts. From 300 ms on, a commit takes longer than the default deadline.
DELAYS_MS = (150, 200, 250) * 4

# A locked key stores its new value beside the old one, so the size of its record shows the lock.
PADDING = b"." * 2000


class Transaction:
    """Creates its own keys in two buckets. It then changes a key of each type, creates one, deletes one and only reads one."""

    def __init__(self, deployment, data, name):
        data.transactions += 1
        self.deployment, self.data = deployment, data
        self.prefix = f"{name}{data.transactions}:"
        self.coordinator = deployment.nodes[data.transactions % len(deployment.nodes)]
        # The leader of the first key, which is only read, coordinates the transaction. It can finish the keys that it leads at once,
        # so the key whose lock we watch is led by another node.
        self.read = self.plain("read", lambda leader: leader == self.coordinator.name)
        self.deleted = self.plain("deleted", lambda leader: leader == self.coordinator.name)
        self.replaced = self.plain("replaced", lambda leader: leader != self.coordinator.name)
        self.created = Plain(BANK, (self.prefix + "created").encode(), 1, False)
        self.typed = [model(DATABASE, (self.prefix + model.__name__).encode(), size)
                      for model, size in ((Counter, 1), (Hash, CHUNKED), (Set, 5), (SortedSet, 5), (List, 5))]
        data.add(deployment, [self.read, self.replaced, self.deleted, *self.typed])
        data.absent.append((BANK, self.created.key))

    def replicas(self, key):
        return self.deployment.ctl_json("ring", "--bucket", BANK, key)["preference_list"]

    def plain(self, role, suits):
        """A key in the bank whose leader suits."""
        keys = (f"{self.prefix}{role}{number}" for number in range(200))
        return Plain(BANK, next(key for key in keys if suits(self.replicas(key)[0])).encode(), 1, False)

    def send(self, client, holds=True):
        """Does not wait for the reply. Unless `holds`, the transaction's check fails."""
        def entry(value, /, **fields):
            return {"bucket": value.bucket, "key": value.key.decode(), **fields}

        commands = [entry(value, command=[word.decode() if isinstance(word, bytes) else str(word) for word in (name, *words)])
                    for value in copy.deepcopy(self.typed) for (name, _key, *words), *_ in value.change()]
        expected = self.read.siblings[0] if holds else b"something else"
        body = {"checks": [entry(self.read, value_base64=base64.b64encode(expected).decode())],
                "writes": [entry(self.replaced, value=PADDING.decode()), entry(self.created, value="created"),
                           entry(self.deleted, delete=True), *commands]}
        client.send("POST", "/txn", json.dumps(body), {"Content-Type": "application/json"})

    def note_committed(self):
        for value in self.typed:
            value.change()
        self.replaced.siblings, self.created.siblings = [PADDING], [b"created"]
        self.data.values.remove(self.deleted)
        self.data.values.append(self.created)
        self.data.absent.remove((BANK, self.created.key))
        self.data.absent.append((BANK, self.deleted.key))

    def discard(self):
        """Deletes the keys of a transaction whose outcome is unknown."""
        for value in (self.read, self.replaced, self.deleted, self.created, *self.typed):
            with self.deployment.http() as client:
                status, body = client.request("DELETE", f"/kv/{quoted(value.bucket)}/{quoted(value.key)}")
            assert status == 204, (value, status, body)
            if value in self.data.values:
                self.data.values.remove(value)
                self.data.absent.append((value.bucket, value.key))

    def state_at(self, client):
        """Of the watched key on one replica."""
        record = client.get_json(f"/admin/v1/key.show?bucket={BANK}&key={quoted(self.replaced.key)}")["record"]
        if not record or record["bytes"] < len(PADDING):
            return "untouched"
        return "locked" if sum(sibling["bytes"] for sibling in record["siblings"]) < len(PADDING) else "changed"

    def other_replicas(self):
        """HTTP clients of two replicas of the watched key, neither of them the coordinator. Every majority includes one of them."""
        names = [name for name in self.replicas(self.replaced.key.decode()) if name != self.coordinator.name]
        return [self.deployment.http_of_member(name) for name in names[:2]]

    def is_locked(self):
        first, second = self.other_replicas()
        with first, second:
            return "locked" in (self.state_at(first), self.state_at(second))


def finish(deployment, data):
    """Adds a committed transaction, and one whose check failed."""
    for holds in (True, False):
        transaction = Transaction(deployment, data, "committed" if holds else "refused")
        with deployment.http() as client:
            transaction.send(client, holds)
            status, body = client.receive()
        assert status == (200 if holds else 412), (status, body)
        if holds:
            transaction.note_committed()


def interrupt(deployment, data):
    """Adds two unfinished transactions that hold their keys: one that the client was told is committed, and one that is pending.

    The replicas resolve a lock after a few seconds unless all of them have restarted, so this kills and restarts every node. The locks
    then stay until a request reads their keys.
    """
    unfinished = {}
    for delay_ms in DELAYS_MS:
        transaction = Transaction(deployment, data, "unfinished")
        outcome = "pending" if "committed" in unfinished else "committed"
        if not crash_during(transaction, outcome, delay_ms):
            transaction.discard()
            continue
        if outcome == "committed":
            transaction.note_committed()
        unfinished = {state: each for state, each in {**unfinished, outcome: transaction}.items() if each.is_locked()}
        if len(unfinished) == 2:
            return
    raise AssertionError(f"no two transactions stayed unfinished in {len(DELAYS_MS)} attempts")


def crash_during(transaction, outcome, delay_ms):
    """Kills and restarts all nodes. Returns whether the transaction's record is certain to have that outcome."""
    deployment, coordinator = transaction.deployment, transaction.coordinator
    peers = [name for name in deployment.member_names() if name != coordinator.name]
    # With a penalty from an earlier restart, a node would not lead its keys.
    for node in json.loads(deployment.run("status", "--json").stdout)["nodes"]:
        if node.get("penalty"):
            deployment.ctl("leader", "avoid", node["name"])
            deployment.ctl("leader", "reset", node["name"])
    deployment.set_faults(coordinator.name, [{"peer": name, "way": "out", "delay_ms": delay_ms, "tunnel": False} for name in peers])
    first, second = transaction.other_replicas()
    with first, second, deployment.http(coordinator) as client:
        last_unlocked = time.monotonic()

        def locked():
            nonlocal last_unlocked
            asked = time.monotonic()
            if {transaction.state_at(first), transaction.state_at(second)} != {"untouched"}:
                return True
            last_unlocked = asked
            return False

        transaction.send(client)
        if outcome == "committed":
            certain = client.receive()[0] == 200
            coordinator.process.kill()
        else:
            wait_until(locked, "the transaction to lock its keys", SECONDS, every=0.01)
            coordinator.process.kill()
            # Between locking and committing, the coordinator reads a key again, which takes one delayed message.
            certain = time.monotonic() - last_unlocked < delay_ms / 1000
        deployment.kill(*deployment.nodes)
    deployment.start(*deployment.nodes)
    deployment.wait_healthy()
    return certain
