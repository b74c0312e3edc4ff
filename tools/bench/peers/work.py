"""The work that every store gets. Requests are made before the clock starts, so that a protocol that is hard to write in Python
is not at a disadvantage."""

import contextlib
import itertools
import random
import select
import time
from collections.abc import Callable, Iterable, Iterator
from typing import NamedTuple

from bench_clients import PATIENCE_SECONDS
from bench_console import fail
from bench_servers import settle
from local_cluster import cpu_seconds
from peers.stores import SORT_KEY, Store

# A measurement ends early when it has used the requests that these allow for.
REQUESTS_PER_SECOND_MAX, BYTES_PER_SECOND_MAX = 20_000, 100_000_000
DISTINCT_READS_MAX = 5000
KEYS_WITH_ROWS = 64
SETTLE_SECONDS = 6


class Work(NamedTuple):
    """Writes of new keys, and then reads of those. `write` and `read` are methods of Store."""
    title: str
    write: str
    read: str | None
    value_bytes: int
    connections: int = 18
    keys: int = 1  # of a request


WORKS = {"100B": Work("100 B", "put", "get", 100),
         "1KB": Work("1 KB", "put", "get", 1000),
         "100KB": Work("100 KB", "put", "get", 100_000),
         "4MB": Work("4 MB", "put", "get", 4_000_000, connections=3),
         "conditional": Work("1 KB if absent", "create", None, 1000),
         "batches": Work("100 keys of 1 KB", "put_batch", "get_batch", 1000, connections=3, keys=100),
         "rows": Work("100 rows of 1 KB", "put_rows", "get_rows", 1000, connections=3, keys=100)}


class Figures(NamedTuple):
    keys_per_s: float
    cpu_us: float  # of the servers, for a key, until they are idle again
    p99_ms: float
    client_us: float  # the CPU time of this program, for a key


def request_of(store: Store, work: Work, operation: str, prefix: str, number: int) -> bytes:
    def value() -> bytes:
        return random.randbytes(work.value_bytes)

    first = (number // KEYS_WITH_ROWS if operation.endswith("_rows") else number) * work.keys
    numbers = range(first, first + work.keys)
    match operation:
        case "put":
            return store.put(f"{prefix}{number}", value())
        case "get":
            return store.get(f"{prefix}{number}")
        case "create":
            return store.create(f"{prefix}{number}", value())
        case "put_batch":
            return store.put_batch({f"{prefix}{each}": value() for each in numbers})
        case "get_batch":
            return store.get_batch([f"{prefix}{each}" for each in numbers])
        case "put_rows":
            return store.put_rows(f"{prefix}{number % KEYS_WITH_ROWS}", {SORT_KEY.format(each): value() for each in numbers})
    return store.get_rows(f"{prefix}{number % KEYS_WITH_ROWS}", numbers)


def play(store: Store, work: Work, requests: Iterable[bytes], seconds: float, check: Callable[[memoryview], None],
         settle_seconds: float) -> tuple[int, Figures]:
    """Sends the first requests, as many as the time allows, and returns their number. The connections go to all three nodes."""
    unsent, latencies = iter(requests), []
    with select.epoll() as poll, contextlib.ExitStack() as opened:
        channels = {}
        for k in range(work.connections):
            channel = store.connect(store.servers.host(k % 3 + 1))
            channels[opened.enter_context(channel.socket).fileno()] = channel
            poll.register(channel.socket, select.EPOLLIN)
        cpu_before, own_cpu_before, began = cpu_seconds(store.servers.processes), time.process_time(), time.monotonic()
        sent_at = {}
        for descriptor, channel in channels.items():
            sent_at[descriptor] = time.monotonic()
            channel.send(next(unsent))
        while sent_at:
            for descriptor, _ in poll.poll(PATIENCE_SECONDS) or fail(f"no reply within {PATIENCE_SECONDS} s"):
                channel = channels[descriptor]
                if (body := channel.receive()) is None:
                    continue
                check(body)
                now = time.monotonic()
                latencies.append(now - sent_at[descriptor])
                if now < began + seconds and (request := next(unsent, None)):
                    sent_at[descriptor] = now
                    channel.send(request)
                else:
                    del sent_at[descriptor]
                    poll.unregister(descriptor)
        took, own_cpu = time.monotonic() - began, time.process_time() - own_cpu_before
    settle(store.servers, seconds=settle_seconds)
    keys = len(latencies) * work.keys
    return len(latencies), Figures(keys / took, 1e6 * (cpu_seconds(store.servers.processes) - cpu_before) / keys,
                                   1e3 * sorted(latencies)[len(latencies) * 99 // 100], 1e6 * own_cpu / keys)


def measure(store: Store, work: Work, prefix: str, seconds: float, is_warm_up: bool = False) -> dict[str, Figures]:
    """By the name of the table's row. Empty if the store lacks the operation. Fails unless every request succeeds.
    A warm-up makes no pauses, and accepts a page that a slow machine has ended early."""
    def check_write(body: memoryview) -> None:
        if not store.confirms(work.write, work.keys, bytes(body)):
            fail(f"a write of {work.title} was not done: {bytes(body[:500])!r}")

    def check_read(body: memoryview) -> None:
        if not is_warm_up and len(body) < work.keys * work.value_bytes:
            fail(f"a read of {work.title} has returned only {len(body)} bytes: {bytes(body[:500])!r}")

    def requests(operation: str, numbers: Iterable[int]) -> Iterator[bytes]:
        return (request_of(store, work, operation, prefix, number) for number in numbers)

    if work.write in store.lacks:
        return {}
    most = int(seconds * min(REQUESTS_PER_SECOND_MAX, BYTES_PER_SECOND_MAX / (work.keys * work.value_bytes)))
    writes = requests(work.write, range(max(most, work.connections)))
    written, of_writes = play(store, work, writes if is_warm_up else list(writes), seconds, check_write,
                              settle_seconds=0 if is_warm_up else min(SETTLE_SECONDS, 3 * seconds))
    if work.read is None:
        return {f"write {work.title}": of_writes}
    reads = list(requests(work.read, random.sample(range(written), min(written, DISTINCT_READS_MAX))))
    _, of_reads = play(store, work, itertools.cycle(reads), seconds, check_read, settle_seconds=0)
    return {f"write {work.title}": of_writes, f"read {work.title}": of_reads}
