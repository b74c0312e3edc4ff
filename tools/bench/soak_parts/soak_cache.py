"""The soak of a cache: a steady flow of new keys that soon expire or are deleted. Garbage collection must keep up, so that the
number of records and the disk use of each node level off."""

import os
import random
import re
import time
import urllib.request
from collections.abc import Callable, Sequence
from typing import Any

from soak_parts.soak_clients import Connection, Refused

SETTINGS = {"EDDY_BACKGROUND_REAP_MINUTES": "1"}
MINUTES_MIN = 6
TTL_MS = 2000
# A key is due a minute after it has died, and a minute later again if a replica has not answered in time.
COLLECTED_AFTER_SECONDS = 150
# Each second: small keys that expire, as many that are deleted, and large values that expire.
SMALL_KEYS, LARGE_KEYS = 200, 200
LARGE_BYTES = 20_000
# Disk use that only grows is 1.5 times as high after the last third of the time as after the second.
GROWTH_MAX = 1.3


def commands_of(second: int, drawn: random.Random) -> list[tuple[bytes, ...]]:
    expiry = (b"PX", b"%d" % TTL_MS)
    commands: list[tuple[bytes, ...]] = [(b"SET", b"large:%d:%d" % (second, i), drawn.randbytes(LARGE_BYTES), *expiry)
                                         for i in range(LARGE_KEYS)]
    for i in range(SMALL_KEYS):
        deleted = b"deleted:%d:%d" % (second, i)
        commands += [(b"SET", b"small:%d:%d" % (second, i), b"x", *expiry), (b"SET", deleted, b"x"), (b"UNLINK", deleted)]
    return commands


def reaped_by(host: str) -> int:
    with urllib.request.urlopen("http://%s:7480/metrics" % host, timeout=30) as reply:
        return sum(map(int, re.findall(r"^eddy_tombstones_reaped_total\S* (\d+)", reply.read().decode(), re.MULTILINE)))


def bytes_in(directory: str) -> int:
    """Of tables and logs. RocksDB removes some of them meanwhile."""
    total = 0
    for entry in os.scandir(directory):
        try:
            total += entry.stat().st_size if entry.name.endswith((".sst", ".log")) else 0
        except FileNotFoundError:
            continue
    return total


def run_cache(hosts: Sequence[str], directories: Sequence[str], seconds: int, seed: int, say: Callable[[str], None]) -> dict[str, Any]:
    """The report. A machine that cannot keep the pace takes longer."""
    drawn = random.Random(seed)
    connections = [Connection(host) for host in hosts]
    written_at, disk_bytes, refusals = [], [], 0
    try:
        for second in range(seconds):
            next_at = time.monotonic() + 1
            connection = connections[second % len(connections)]
            commands = commands_of(second, drawn)
            connection.send(commands)
            refusals += sum(isinstance(connection.receive(), Refused) for _ in commands)
            written_at.append(time.monotonic())
            disk_bytes.append(max(bytes_in(directory) for directory in directories))
            if second % 30 == 29:
                say("after %d s: %d MiB on the fullest node" % (second + 1, disk_bytes[-1] >> 20))
            time.sleep(max(0.0, next_at - time.monotonic()))
    finally:
        for connection in connections:
            connection.close()
    keys_a_second = LARGE_KEYS + 2 * SMALL_KEYS
    due = keys_a_second * sum(at < time.monotonic() - COLLECTED_AFTER_SECONDS for at in written_at) - refusals
    reaped = sum(reaped_by(host) for host in hosts)
    peaks = [max(disk_bytes[third * seconds // 3:(third + 1) * seconds // 3]) for third in range(3)]
    broken = []
    if reaped < due:
        broken.append("%d keys died more than %d s ago, and only %d were collected" % (due, COLLECTED_AFTER_SECONDS, reaped))
    if peaks[2] > GROWTH_MAX * peaks[1]:
        broken.append("disk use still grows: from %d MiB to %d MiB in the last third" % (peaks[1] >> 20, peaks[2] >> 20))
    return {"kept": not broken, "broken": broken, "seed": seed, "keys": keys_a_second * seconds, "collected": reaped,
            "refusals": refusals, "written_bytes": LARGE_KEYS * LARGE_BYTES * seconds, "disk_bytes_max_by_third": peaks}


def show_cache_report(report: dict[str, Any]) -> None:
    print("disk use of the fullest node, by thirds of the time: %s MiB, of %d MiB written" % (
        ", ".join(str(peak >> 20) for peak in report["disk_bytes_max_by_third"]), report["written_bytes"] >> 20))
    for broken in report["broken"]:
        print(broken)
    print("%s: seed %d, %d keys, %d collected" % ("KEPT" if report["kept"] else "BROKEN", report["seed"], report["keys"],
                                                  report["collected"]))
