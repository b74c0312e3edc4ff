"""Clients for measuring commands: each connection sends a batch, waits for its replies, and sends the next. All bytes are made
before, so that Python keeps up with the servers."""

import binascii
import contextlib
import selectors
import socket
import time
from collections.abc import Callable, Iterable
from typing import NamedTuple

from bench_console import fail
from bench_servers import Servers, cpu_seconds, settle

SLOTS = 16384
TURNS = 10
PATIENCE_SECONDS = 60

Address = tuple[str, int]
Command = tuple[str, list[str]]  # its key, and its words


class Script(NamedTuple):
    """What one connection does."""
    address: Address
    batches: list[tuple[bytes, int]]  # each with the number of its replies


class Cost(NamedTuple):
    us: float  # of all servers, for a command
    per_second: float


def packed(words: list[str]) -> bytes:
    return b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(word), word) for word in map(str.encode, words))


def resp_replies_in(received: bytearray) -> int:
    """Of replies that are no arrays, and hold neither a line break nor a dollar."""
    if received.endswith(b"\n") and b"\n-" in b"\n" + received:
        fail((b"\n" + received).partition(b"\n-")[2].splitlines()[0].decode())
    return received.count(b"\n") - received.count(b"$") + received.count(b"$-1")


def masters_of(address: Address) -> list[Address]:
    """By slot, as a cluster client learns them."""
    with socket.create_connection(address, PATIENCE_SECONDS) as connection, connection.makefile("rb") as replies:
        connection.sendall(packed(["CLUSTER", "NODES"]))
        nodes = replies.read(int(replies.readline()[1:])).decode()
    masters = [address] * SLOTS
    for words in map(str.split, nodes.splitlines()):
        host, port = words[1].partition("@")[0].split(":")
        for first, _, last in (slots.partition("-") for slots in words[8:]):
            for slot in range(int(first), int(last or first) + 1):
                masters[slot] = (host, int(port))
    return masters


def scripts_of(commands: Iterable[Command], masters: list[Address], connections: int, depth: int, waits: bool = False) -> list[Script]:
    """`waits`: each batch ends with WAIT 1."""
    by_master: dict[Address, list[bytes]] = {}
    for key, words in commands:
        by_master.setdefault(masters[binascii.crc_hqx(key.encode(), 0) % SLOTS], []).append(packed(words))
    end = [packed(["WAIT", "1", "0"])] if waits else []
    scripts = []
    for number, (master, own) in enumerate(by_master.items()):
        batches = [(b"".join(batch), len(batch)) for at in range(0, len(own), depth) for batch in [own[at:at + depth] + end]]
        share = max((connections + number) // len(by_master), 1)
        scripts += [Script(master, batches[k::share]) for k in range(min(share, len(batches)))]
    return scripts


class Load:
    """Connections that play their scripts, a part at a time. As a context they are closed at its end."""

    def __init__(self, servers: Servers, scripts: list[Script], replies_in: Callable[[bytearray], int] = resp_replies_in) -> None:
        self.servers = servers
        self.replies_in = replies_in
        self.batches = {socket.create_connection(script.address, PATIENCE_SECONDS): script.batches for script in scripts}

    def __enter__(self) -> "Load":
        return self

    def __exit__(self, *_: object) -> None:
        for connection in self.batches:
            connection.close()

    def play(self, part: int = 0, parts: int = 1) -> None:
        with selectors.DefaultSelector() as selector:
            for connection, batches in self.batches.items():
                if left := batches[len(batches) * part // parts:len(batches) * (part + 1) // parts]:
                    connection.sendall(left[0][0])
                    selector.register(connection, selectors.EVENT_READ, (connection, left[::-1], bytearray()))
            while selector.get_map():
                for ready, _ in selector.select(PATIENCE_SECONDS) or fail("no reply within %d s" % PATIENCE_SECONDS):
                    connection, left, received = ready.data
                    received += connection.recv(1 << 16) or fail("a server has hung up")
                    if self.replies_in(received) < left[-1][1]:
                        continue
                    received.clear()
                    left.pop()
                    if left:
                        connection.sendall(left[-1][0])
                    else:
                        selector.unregister(connection)


def play(servers: Servers, scripts: list[Script]) -> None:
    with Load(servers, scripts) as load:
        load.play()


def costs_in_turns(loads: list[Load], commands: int) -> list[Cost]:
    """Of loads of so many commands each, which it closes. They take short turns, since a machine's speed changes within seconds."""
    spent, taken = [0.0] * len(loads), [0.0] * len(loads)
    with contextlib.ExitStack() as opened:
        settle(*{opened.enter_context(load).servers for load in loads})
        for turn in range(TURNS):
            for k, load in enumerate(loads):
                spent[k] -= cpu_seconds(load.servers.processes)
                taken[k] -= time.monotonic()
                load.play(turn, TURNS)
                taken[k] += time.monotonic()
                spent[k] += cpu_seconds(load.servers.processes)
    return [Cost(1e6 * cpu / commands, commands / seconds) for cpu, seconds in zip(spent, taken)]
