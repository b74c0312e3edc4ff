"""Three members of etcd, and as much of gRPC as it takes to put keys: its gateway for JSON would cost it more than its clients do."""

import argparse
import os
import shutil
import subprocess

from bench_clients import Script
from bench_console import fail
from bench_servers import Servers

CLIENT_PORT, PEER_PORT = 23790, 23800
# Of HTTP/2.
DATA, HEADERS, SETTINGS, WINDOW_UPDATE = 0, 1, 4, 8
END_STREAM, END_HEADERS = 1, 4
FRAME_HEAD_BYTES = 9


def frame(kind: int, flags: int, stream: int, body: bytes) -> bytes:
    return len(body).to_bytes(3, "big") + bytes([kind, flags]) + stream.to_bytes(4, "big") + body


def short(text: str) -> bytes:
    """Below 127 bytes HPACK and Protocol Buffers agree."""
    return bytes([len(text)]) + text.encode()


def put(number: int, key: str, value: str) -> bytes:
    """The first of a connection opens it, and enters the headers in the table from which the others name them."""
    names = {":method": "POST", ":scheme": "http", ":path": "/etcdserverpb.KV/Put", "content-type": "application/grpc", "te": "trailers"}
    opening, headers = b"", bytes(0x80 | 62 + place for place in reversed(range(len(names))))
    if number == 0:
        opening = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(SETTINGS, 0, 0, b"") + frame(WINDOW_UPDATE, 0, 0, b"\x40\0\0\0")
        headers = b"".join(b"\x40" + short(name) + short(text) for name, text in names.items())
    request = b"\x0a" + short(key) + b"\x12" + short(value)
    stream = 2 * number + 1
    return opening + frame(HEADERS, END_HEADERS, stream, headers) + frame(DATA, END_STREAM, stream, len(request).to_bytes(5, "big") + request)


def grpc_replies_in(received: bytearray) -> int:
    at = answers = ends = 0
    while at + FRAME_HEAD_BYTES <= len(received):
        answers += received[at + 3] == DATA
        ends += received[at + 3] == HEADERS and received[at + 4] & END_STREAM
        at += FRAME_HEAD_BYTES + int.from_bytes(received[at:at + 3], "big")
    if ends > answers:
        fail("etcd has refused a put: is the machine busy? Try again")
    return ends if at == len(received) else 0


class Etcd(Servers):
    @staticmethod
    def is_installed() -> bool:
        return bool(shutil.which("etcd") and shutil.which("etcdctl"))

    def __init__(self, options: argparse.Namespace, folder: str, flags: tuple[str, ...] = ()) -> None:
        super().__init__(options, folder)
        peers = {"e%d" % k: "http://%s:%d" % (self.host(k), PEER_PORT) for k in (1, 2, 3)}
        try:
            for k, (name, peer) in enumerate(peers.items(), 1):
                clients = "http://%s:%d" % (self.host(k), CLIENT_PORT)
                self.spawn(name, ["etcd", "--name", name, "--data-dir", os.path.join(folder, name), "--listen-peer-urls", peer,
                                  "--initial-advertise-peer-urls", peer, "--listen-client-urls", clients, "--advertise-client-urls", clients,
                                  "--initial-cluster", ",".join(map("=".join, peers.items())), *flags], stdout=subprocess.DEVNULL)
            self.wait_until(self.leader, "etcd had no leader")
        except BaseException:
            self.stop()
            raise

    def leader(self) -> str:
        """Its host; empty: there is none."""
        members = ",".join("%s:%d" % (self.host(k), CLIENT_PORT) for k in (1, 2, 3))
        said = subprocess.run(["etcdctl", "--endpoints", members, "endpoint", "status"], capture_output=True, text=True).stdout
        return next((line.partition(":")[0] for line in said.splitlines() if line.split(", ")[4] == "true"), "")

    def puts(self, keys: list[str], value: str, connections: int, depth: int) -> list[Script]:
        """To the leader, which saves it a hop."""
        address = (self.leader(), CLIENT_PORT)
        scripts = []
        for k in range(min(connections, len(keys))):
            own = [put(number, key, value) for number, key in enumerate(keys[k::connections])]
            scripts.append(Script(address, [(b"".join(own[at:at + depth]), len(own[at:at + depth])) for at in range(0, len(own), depth)]))
        return scripts
