"""How much the nodes read and write, and the soak test's rules for that. Bytes are those of system calls, so the figures do not
depend on the operating system's page cache."""

import dataclasses
import http.client
import pathlib
from collections.abc import Iterable

from bench_servers import HTTP_PORT

METRICS_SECONDS = 30
GROWTH_MAX = 2
# A first phase that is served from memory reads next to nothing, and twice that would be no useful limit.
BYTES_PER_OPERATION_MIN = 1024
# For each node. An idle one still gossips and compares the roots of its Merkle trees.
IDLE_BYTES_PER_SECOND_MAX = 64 << 10
IDLE_CORES_MAX = 0.1


@dataclasses.dataclass(frozen=True)
class Usage:
    """In bytes. The first two leave out RocksDB's flushes and compactions."""

    read: int = 0  # also without the event loop, which reads the sockets
    written: int = 0
    compaction_read: int = 0
    compaction_written: int = 0

    def __add__(self, other: "Usage") -> "Usage":
        return Usage(*(a + b for a, b in zip(dataclasses.astuple(self), dataclasses.astuple(other))))

    def __sub__(self, other: "Usage") -> "Usage":
        return Usage(*(a - b for a, b in zip(dataclasses.astuple(self), dataclasses.astuple(other))))


def usage_of(pids: Iterable[int]) -> Usage:
    """Since these running nodes started."""
    def bytes_of(task: pathlib.Path) -> tuple[int, int]:
        fields = dict(line.split(": ") for line in (task / "io").read_text().splitlines())
        return int(fields["rchar"]), int(fields["wchar"])

    usage = Usage()
    for pid in pids:
        process = pathlib.Path(f"/proc/{pid}")
        for thread in (process / "task").iterdir():
            try:
                read, written = bytes_of(thread)
                name = (thread / "comm").read_text()
            except (FileNotFoundError, ProcessLookupError):
                continue  # the process's totals include the threads that have ended
            if thread.name == process.name:
                usage -= Usage(read=read)
            elif name.startswith("rocksdb:"):
                usage += Usage(-read, -written, read, written)
        usage += Usage(*bytes_of(process))
    return usage


def metrics_of(host: str) -> dict[str, float]:
    """By name with labels, without the prefix `eddy_`."""
    connection = http.client.HTTPConnection(host, HTTP_PORT, timeout=METRICS_SECONDS)
    try:
        connection.request("GET", "/metrics")
        lines = connection.getresponse().read().decode().splitlines()
    finally:
        connection.close()
    samples = (line.removeprefix("eddy_").rsplit(" ", 1) for line in lines if line.startswith("eddy_"))
    return {name: float(value) for name, value in samples}


def read_by_loop(metrics: dict[str, float]) -> Usage:
    """What usage_of leaves out. Before version 0.6, the event loop read no files."""
    return Usage(read=int(metrics.get("engine_page_cache_read_bytes_total", 0)))


@dataclasses.dataclass(frozen=True)
class Phase:
    """A time in which all nodes were healthy."""

    operations: int
    usage: Usage

    def per_operation(self) -> Usage:
        return Usage(*(round(total / max(self.operations, 1)) for total in dataclasses.astuple(self.usage)))

    def report(self) -> dict[str, int]:
        costs = dataclasses.asdict(self.per_operation())
        return {"operations": self.operations, **{f"{name}_bytes_per_op": cost for name, cost in costs.items()}}


def judge_growth(first: Phase, last: Phase, disk_bytes: int) -> list[str]:
    """What has become too expensive. Compactions come in bursts that the first phase may have missed, so those of the last phase may
    also rewrite the nodes' `disk_bytes` once."""
    before, after = first.per_operation(), last.per_operation()
    burst = disk_bytes / max(last.operations, 1)
    costs = (("the nodes read", before.read, after.read, 0.0), ("the nodes wrote", before.written, after.written, 0.0),
             ("compactions read", before.compaction_read, after.compaction_read, burst),
             ("compactions wrote", before.compaction_written, after.compaction_written, burst))
    return [f"{what} {now:,} bytes for each operation in the last healthy phase, against {then:,} in the first"
            for what, then, now, allowance in costs if now > GROWTH_MAX * max(then, BYTES_PER_OPERATION_MIN) + allowance]


def judge_idleness(node: str, usage: Usage, cpu_seconds: float, seconds: float) -> str | None:
    """What is wrong with a node that has used this much without clients."""
    rate, cores = sum(dataclasses.astuple(usage)) / seconds, cpu_seconds / seconds
    if rate <= IDLE_BYTES_PER_SECOND_MAX and cores <= IDLE_CORES_MAX:
        return None
    return f"{node} does not fall idle: without clients it reads and writes {rate:,.0f} bytes a second, and uses {cores:.0%} of a core"
