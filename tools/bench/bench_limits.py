"""Whether memory, disk and time stay bounded: what listing and counting keys cost, what a slow reader does to other clients, how much
memory large keys take, whether sustained writes fail, and how soon a full disk gets its space back."""

import argparse
import contextlib
import http.client
import os
import re
import socket
import statistics
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor

from bench_console import check_programs, fail, folder_of, list_of, parser_of, say, show, show_json
from bench_servers import RESP_PORT, Eddy, settle
from local_cluster import HTTP, cpu_seconds
from soak_parts.soak_cache import bytes_in
from soak_parts.soak_clients import Connection, Refused

MIB = 1 << 20
SETTINGS = {"EDDY_STORAGE_MEMORY_LIMIT": "256MiB"}
# Where errors are not what is measured, a busy machine should not cause one.
PATIENT = {**SETTINGS, "EDDY_LIMITS_DEADLINE_MS": "30000"}
PATIENCE_SECONDS = 600
Row = tuple[str, float]  # what was measured, and the result


@contextlib.contextmanager
def client_of(servers: Eddy, number: int = 0) -> Iterator[Connection]:
    with contextlib.closing(Connection(servers.host(1 + number % len(servers.processes)))) as client:
        client.socket.settimeout(PATIENCE_SECONDS)
        yield client


def ask(client: Connection, *commands: tuple[bytes, ...]) -> None:
    client.send(commands)
    for command in commands:
        if isinstance(reply := client.receive(), Refused):
            fail("%s: %s" % (command[0].decode(), reply))


def set_keys(client: Connection, keys: int, *options: bytes) -> None:
    for first in range(0, keys, 500):
        ask(client, *((b"SET", b"key:%d" % number, b"x", *options) for number in range(first, first + 500)))


def milliseconds_of(client: Connection, *command: bytes) -> float:
    began = time.monotonic()
    ask(client, command)
    return 1000 * (time.monotonic() - began)


def peak_mib(servers: Eddy) -> float:
    peaks = []
    for process in servers.processes:
        with open("/proc/%d/status" % process.pid, encoding="ascii") as status:
            peaks += [int(line.split()[1]) / 1024 for line in status if line.startswith("VmHWM:")]
    return max(peaks)


def memory_of(host: str) -> dict[str, float]:
    """A node's resident memory and its accounts, in MiB."""
    with contextlib.closing(http.client.HTTPConnection(host, HTTP, timeout=PATIENCE_SECONDS)) as connection:
        connection.request("GET", "/metrics")
        page = connection.getresponse().read().decode()
    series = r'^(?:process_(resident)_memory_bytes|eddy_memory_account_bytes\{account="(\w+)"\}) (\d+)'
    return {resident or account: int(value) / MIB for resident, account, value in re.findall(series, page, re.MULTILINE)}


def count_errors(servers: Eddy, clients: int, work: Callable[[Connection, int], int]) -> int:
    def run(number: int) -> int:
        with client_of(servers, number) as client:
            return work(client, number)

    with ThreadPoolExecutor(clients) as pool:
        return sum(pool.map(run, range(clients)))


def listing(options: argparse.Namespace) -> Iterator[Row]:
    few = 2000 if options.quick else 100_000
    seconds: dict[bytes, list[float]] = {b"KEYS": [], b"FLUSHDB": []}
    for keys in (few, 10 * few):
        with folder_of(options) as folder, Eddy(options, folder, nodes=1, settings=PATIENT) as servers, client_of(servers) as client:
            set_keys(client, keys)
            for command in ((b"KEYS", b"*"), (b"FLUSHDB",)):
                settle(servers)
                before = cpu_seconds(servers.processes)
                ask(client, command)
                seconds[command[0]].append(max(cpu_seconds(servers.processes) - before, 0.01))
    for name, (small, large) in seconds.items():
        yield f"{name.decode()} of {10 * few:,} keys: CPU seconds", large
        yield f"{name.decode()} of {10 * few:,} keys: times that of {few:,}", large / small


def counting(options: argparse.Namespace) -> Iterator[Row]:
    keys = 2000 if options.quick else 1_500_000
    with folder_of(options) as folder, Eddy(options, folder, nodes=1, settings=PATIENT) as servers, client_of(servers) as client:
        set_keys(client, keys, b"PX", b"1")
        ask(client, (b"SET", b"alive", b"x"))
        settle(servers)
        for name in (b"DBSIZE", b"INFO", b"RANDOMKEY"):
            yield f"{name.decode()} among {keys:,} expired keys: ms", statistics.median(milliseconds_of(client, name) for _ in range(9))


def slow_reader(options: argparse.Namespace) -> Iterator[Row]:
    def read_slowly(until: float) -> None:
        with socket.create_connection((servers.host(1), RESP_PORT)) as reader:
            reader.sendall(b"GET large\r\n" * 30)
            while time.monotonic() < until:
                reader.recv(2 * MIB // 50, socket.MSG_WAITALL)
                time.sleep(0.02)

    with folder_of(options) as folder, Eddy(options, folder, settings=SETTINGS) as servers, client_of(servers) as client:
        ask(client, (b"SET", b"large", os.urandom(MIB)), (b"SET", b"small", b"x"))
        times: dict[bool, list[float]] = {False: [], True: []}
        for beside_reader in (False, True) * (1 if options.quick else 4):
            until = time.monotonic() + (0.3 if options.quick else 4)
            thread = threading.Thread(target=read_slowly if beside_reader else None, args=(until,))
            thread.start()
            while time.monotonic() < until:
                times[beside_reader].append(milliseconds_of(client, b"GET", b"small"))
                time.sleep(0.001)
            thread.join()
    yield "p99 of GET alone: ms", statistics.quantiles(times[False], n=100)[-1]
    yield "p99 of GET beside a client that reads 30 MB at 2 MB/s: ms", statistics.quantiles(times[True], n=100)[-1]


def large_keys(options: argparse.Namespace) -> Iterator[Row]:
    def change(client: Connection, number: int) -> int:
        key = b"large:%d" % (number % keys)
        client.send([(b"APPEND", key, b"x"), (b"EVAL", b"return redis.call('APPEND', KEYS[1], 'x')", b"1", key)])
        return sum(isinstance(client.receive(), Refused) for _ in range(2))

    keys = 2 if options.quick else 24
    with folder_of(options) as folder, Eddy(options, folder, settings=SETTINGS) as servers, client_of(servers) as client:
        for number in range(keys):
            ask(client, (b"SET", b"large:%d" % number, os.urandom(5_000_000)))
        yield f"{2 * keys} clients change values of 5 MB at once: errors", count_errors(servers, 2 * keys, change)
        yield f"{2 * keys} clients change values of 5 MB at once: peak MiB of 256", peak_mib(servers)


def mixed_large_keys(options: argparse.Namespace) -> Iterator[Row]:
    """On four nodes, so that some requests are forwarded."""
    def use(client: Connection, number: int) -> int:
        errors = 0
        for step in range(number, number + (1 if options.quick else 10)):
            key = b"large:%d" % ((number + step // 2) % clients)
            commands = [(b"GET", key), (b"APPEND", key, b"x"), (b"SET", key, value), (b"GET", key),
                        (b"EVAL", b"return redis.call('APPEND', KEYS[1], 'x')", b"1", key)]
            client.send([commands[step % len(commands)]])
            errors += isinstance(client.receive(), Refused)
        return errors

    clients = 12
    value = os.urandom(2_000_000 if options.quick else 8_000_000)
    settings = {"EDDY_STORAGE_MEMORY_LIMIT": "192MiB"}
    with folder_of(options) as folder, Eddy(options, folder, nodes=4, settings=settings) as servers, ThreadPoolExecutor(1) as pool:
        with client_of(servers) as client:
            for number in range(clients):
                ask(client, (b"SET", b"large:%d" % number, value))
        load = pool.submit(count_errors, servers, clients, use)
        samples: list[dict[str, float]] = []
        while not (samples and load.done()):
            samples += [memory_of(servers.host(k)) for k in range(1, 5)]
            time.sleep(0.1)
        what = f"{clients} clients read and change values of {len(value) // 1_000_000} MB"
        yield f"{what}: errors", load.result()
        yield f"{what}: peak MiB of 192", peak_mib(servers)
        highest = max(samples, key=lambda sample: sample["resident"])
        charged = sum(mib for name, mib in highest.items() if name != "resident")
        for account, mib in (*highest.items(), ("in no account", highest["resident"] - charged)):
            yield f"{what}: MiB in the highest sample, {account}", mib


def sustained_writes(options: argparse.Namespace) -> Iterator[Row]:
    def write(client: Connection, number: int) -> int:
        errors = 0
        while time.monotonic() < until:
            first = written[number]
            client.send([(b"SET", b"%d:%d" % (number, i), noise[i % MIB:i % MIB + 20_000]) for i in range(first, first + 16)])
            errors += sum(isinstance(client.receive(), Refused) for _ in range(16))
            written[number] += 16
        return errors

    noise = os.urandom(2 * MIB)
    written = [0] * 48
    with folder_of(options) as folder, Eddy(options, folder, durability="sync", settings=SETTINGS) as servers:
        until = time.monotonic() + (0.5 if options.quick else 60)
        errors = count_errors(servers, len(written), write)
        yield "sustained writes of 20 KB: writes", sum(written)
        yield "sustained writes of 20 KB: errors", errors
        yield "sustained writes of 20 KB: peak MiB of 256", peak_mib(servers)


def full_disk(options: argparse.Namespace) -> Iterator[Row]:
    megabytes = 4 if options.quick else 400
    with folder_of(options) as folder, Eddy(options, folder, nodes=1, settings=PATIENT, can_be_slowed=1) as servers:
        with client_of(servers) as client:
            for number in range(10 * megabytes):
                ask(client, (b"SET", b"key:%d" % number, os.urandom(100_000)))
            with contextlib.closing(http.client.HTTPConnection(servers.host(1), HTTP)) as admin:
                admin.request("POST", "/admin/v1/fault.set", '{"rules": [], "disk_full": true}', {"Content-Type": "application/json"})
                if (reply := admin.getresponse()).status != 200:
                    fail("no full disk: " + reply.read().decode())
            began = time.monotonic()
            ask(client, (b"FLUSHDB",))
        while bytes_in(servers.group.nodes[0].directory) > megabytes * MIB // 10:
            if time.monotonic() > began + PATIENCE_SECONDS:
                fail("the space of the deleted keys has not returned")
            time.sleep(0.1)
        yield f"FLUSHDB of {megabytes} MB on a full disk: seconds until 90 % of the space is free", time.monotonic() - began


CASES = {case.__name__.replace("_", "-"): case
         for case in (listing, counting, slow_reader, large_keys, mixed_large_keys, sustained_writes, full_disk)}


def main(arguments: list[str]) -> None:
    parser = parser_of("./dev bench --limits", __doc__)
    parser.add_argument("--cases", type=list_of(str, list(CASES)), default=list(CASES), help="some of %s [all]" % ",".join(CASES))
    options = parser.parse_args(arguments)
    check_programs(options, "eddyd")
    rows: list[Row] = []
    for name in options.cases:
        say(options, name)
        for what, result in CASES[name](options):
            say(options, f"{what}: {result:,.2f}")
            rows.append((what, result))
    if options.json:
        show_json({what: round(result, 2) for what, result in rows})
    else:
        show(["measurement", "result"], [[what, f"{round(result, 2):,}"] for what, result in rows])
