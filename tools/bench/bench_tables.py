"""What tables cost, against their targets: the CPU time of all nodes per request, with items of 1 KB, beside /kv in a linearizable
bucket and beside one dynalite process that keeps its data in memory. Clients spread their requests over all nodes, and send
the headers of an SDK with made-up credentials.

  items       GetItem, PutItem, UpdateItem and Query, without and with an index
  statements  PartiQL statements, against the operations that they become
  members     a query on an index with 12 members
  partition   a partition key of a million items, against one of a thousand
  tombstones  the first item behind 100,000 deleted ones
  scan        CreateTable, and a Scan of ten items, alone and beside a million other keys
  backfill    adding an index to 10,000 and to 100,000 items
  beside      a Scan and a Query from disk, cold and warm, alone and beside a hundred times as much data; then, beside that data:
              idle CPU time, an index of keys, the writes of a busy item, contended transactions, and the memory of large batches
  memory      ten times as much data as storage.memory_limit; only if --only names it
  ttl         the CPU use of an idle node, before and while it searches a table for expired items; only if --only names it
  streams     PutItem with a stream and without, the delay of a record, a hundred idle streams, and the memory of writing at full
              rate without a consumer; only if --only names it

--quick divides the sizes by ten or more. A target that names a size is then not judged."""

import argparse
import contextlib
import http.client
import itertools
import json
import os
import pathlib
import random
import re
import shutil
import socket
import statistics
import time
import uuid
from collections.abc import Callable, Iterable, Iterator
from typing import Any

from bench_clients import PATIENCE_SECONDS, Address, Load, Script, costs_in_turns
from bench_console import check_programs, count, fail, folder_of, list_of, parser_of, positive, say, show, show_json
from bench_load import load_without_errors
from bench_servers import HTTP_PORT, Eddy, Servers, settle
from local_cluster import Cluster, cpu_seconds

ITEM_BYTES = 1000
PAGE_ITEMS = 100
QUERIES_FEWER = 10  # than other requests, because they cost more
FILL_ITEMS_AT_ONCE = 20_000
INDEX = {"IndexName": "by-group", "KeySchema": [{"AttributeName": "group", "KeyType": "HASH"}], "Projection": {"ProjectionType": "ALL"}}
STREAM = {"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"}
IDLE_STREAMS = 100
# The option, its help, and its value in a full and in a quick run.
SIZES = (("rounds", "how often each cost is measured", 3, 1), ("requests", "per measurement", 10_000, 4000),
         ("items", "in the tables of items and members", 5000, 2000), ("members", "of the larger cluster", 12, 12),
         ("partition-items", "of the large partition key", 1_000_000, 30_000), ("tombstones", "before the first item", 100_000, 10_000),
         ("other-keys", "beside the scanned table", 1_000_000, 100_000), ("backfill-items", "of the larger backfill", 100_000, 5000),
         ("memory-mib", "storage.memory_limit of the parts beside, memory and streams", 128, 128),
         ("connections", "of each measurement", 24, 24),
         ("ttl-items", "in the table of the part ttl", 10_000, 1000), ("ttl-item-bytes", "of each, besides its keys and its time", 20, 20),
         ("idle-seconds", "of each measurement of an idle node", 20, 2),
         ("beside-items", "in the smaller table of the part beside", 6000, 300), ("batch-clients", "that read 15 MB each", 48, 4),
         ("delay-records", "whose delay is measured", 1000, 100), ("write-seconds", "at full rate into a stream", 600, 5))

Options = argparse.Namespace
Json = dict[str, Any]
Requests = Callable[[int], bytes]  # makes the request with this number


class Dynalite(Servers):
    def __init__(self, options: Options, folder: str) -> None:
        super().__init__(options, folder)
        # Its command line would close the connections that are idle for five seconds, while Eddy has its turn.
        serve = ("const [, folder, host, port] = process.argv; const server = require(folder)({createTableMs: 0}); "
                 "server.keepAliveTimeout = server.headersTimeout = server.requestTimeout = 0; server.listen(Number(port), host)")
        self.spawn("dynalite", ["node", "-e", serve, os.path.abspath(options.dynalite), self.host(1), str(HTTP_PORT)])
        try:
            self.wait_until(self.listens, "dynalite did not listen")
        except BaseException:
            self.stop()
            raise

    def listens(self) -> bool:
        with socket.socket() as probe:
            return probe.connect_ex((self.host(1), HTTP_PORT)) == 0


def addresses_of(servers: Servers) -> list[Address]:
    return [(servers.host(k + 1), HTTP_PORT) for k in range(len(servers.processes))]


def http_request(method: str, path: str, body: bytes = b"", headers: str = "") -> bytes:
    return f"{method} {path} HTTP/1.1\r\nHost: localhost\r\n{headers}Content-Length: {len(body)}\r\n\r\n".encode() + body


def api_request(operation: str, **body: Any) -> bytes:
    now = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
    service = "DynamoDBStreams" if operation in ("DescribeStream", "GetShardIterator", "GetRecords") else "DynamoDB"
    headers = (f"X-Amz-Target: {service}_20120810.{operation}\r\nContent-Type: application/x-amz-json-1.0\r\nX-Amz-Date: {now}\r\n"
               f"Authorization: AWS4-HMAC-SHA256 Credential=madeup/{now[:8]}/us-east-1/dynamodb/aws4_request, "
               f"SignedHeaders=host;x-amz-date;x-amz-target, Signature={'0' * 64}\r\n"
               f"amz-sdk-invocation-id: {uuid.uuid4()}\r\namz-sdk-request: attempt=1\r\n")
    return http_request("POST", "/", json.dumps(body).encode(), headers)


def http_replies_in(received: bytearray) -> int:
    """Of a connection that has one request outstanding."""
    end = received.find(b"\r\n\r\n")
    length = re.search(rb"(?i)content-length: *(\d+)", received[:max(end, 0)])
    if end < 0 or len(received) < end + 4 + (int(length[1]) if length else 0):
        return 0
    if not received.startswith(b"HTTP/1.1 2"):
        fail("a request has failed: " + received[end + 4:].decode(errors="replace"))
    return 1


def call(servers: Servers, request: bytes) -> Json:
    with socket.create_connection(addresses_of(servers)[0], PATIENCE_SECONDS) as connection:
        connection.sendall(request)
        with http.client.HTTPResponse(connection) as response:
            response.begin()
            body = response.read()
    if response.status != http.client.OK:
        fail("a request has failed: " + body.decode(errors="replace"))
    return dict(json.loads(body))


def load_of(options: Options, servers: Servers, requests: Iterable[bytes]) -> Load:
    batches = [(request, 1) for request in requests]
    addresses = zip(range(options.connections), itertools.cycle(addresses_of(servers)))
    return Load(servers, [Script(address, batches[k::options.connections]) for k, address in addresses], http_replies_in)


def send_all(options: Options, servers: Servers, requests: Requests, total: int) -> None:
    for first in range(0, total, FILL_ITEMS_AT_ONCE):
        with load_of(options, servers, map(requests, range(first, min(first + FILL_ITEMS_AT_ONCE, total)))) as load:
            load.play()


class Table:
    """Items 0 to `size` - 1. Each run of `run` items has one partition key, and each group of the index has PAGE_ITEMS items
    from all over the table."""

    def __init__(self, options: Options, servers: Servers, name: str, size: int, run: int = PAGE_ITEMS, indexed: bool = False,
                 **more: Any) -> None:
        self.servers, self.name, self.size, self.run = servers, name, size, run
        self.groups = max(size // PAGE_ITEMS, 1)
        self.serial = itertools.count()
        attributes = [{"AttributeName": each, "AttributeType": "S"} for each in ("pk", "sk", "group")[:3 if indexed else 2]]
        keys = [{"AttributeName": "pk", "KeyType": "HASH"}, {"AttributeName": "sk", "KeyType": "RANGE"}]
        call(servers, api_request("CreateTable", TableName=name, KeySchema=keys, AttributeDefinitions=attributes,
                                  BillingMode="PAY_PER_REQUEST", **({"GlobalSecondaryIndexes": [INDEX]} if indexed else {}), **more))
        self.wait_until_active()
        send_all(options, servers, self.put, size)

    def wait_until_active(self) -> None:
        while True:
            table = call(self.servers, api_request("DescribeTable", TableName=self.name))["Table"]
            if {table["TableStatus"], *(index["IndexStatus"] for index in table.get("GlobalSecondaryIndexes", ()))} == {"ACTIVE"}:
                return
            time.sleep(0.02)

    def key(self, number: int) -> Json:
        number %= self.size
        return {"pk": {"S": f"p{number // self.run}"}, "sk": {"S": f"{number:010}"}}

    def put(self, number: int, group: str = "") -> bytes:
        item = {**self.key(number), "group": {"S": group or f"g{number % self.size % self.groups}"}, "count": {"N": "0"},
                "text": {"S": random.randbytes((ITEM_BYTES - 50) // 2).hex()}}
        return api_request("PutItem", TableName=self.name, Item=item)

    def move(self, number: int) -> bytes:
        return self.put(number, f"moved{next(self.serial)}")

    def get(self, number: int) -> bytes:
        return api_request("GetItem", TableName=self.name, Key=self.key(number), ConsistentRead=True)

    def delete(self, number: int) -> bytes:
        return api_request("DeleteItem", TableName=self.name, Key=self.key(number))

    def update(self, number: int, **more: Any) -> bytes:
        return api_request("UpdateItem", TableName=self.name, Key=self.key(number), UpdateExpression="SET #c = #c + :one",
                           ExpressionAttributeNames={"#c": "count"}, ExpressionAttributeValues={":one": {"N": "1"}}, **more)

    def query(self, number: int, limit: int = PAGE_ITEMS) -> bytes:
        first = self.key(number % self.size // PAGE_ITEMS * PAGE_ITEMS)
        return api_request("Query", TableName=self.name, KeyConditionExpression="pk = :p AND sk >= :s", Limit=limit,
                           ExpressionAttributeValues={":p": first["pk"], ":s": first["sk"]}, ConsistentRead=True)

    def query_index(self, number: int) -> bytes:
        return api_request("Query", TableName=self.name, IndexName=INDEX["IndexName"], KeyConditionExpression="#g = :g", Limit=PAGE_ITEMS,
                           ExpressionAttributeNames={"#g": "group"}, ExpressionAttributeValues={":g": {"S": f"g{number % self.groups}"}})


def costs_of(options: Options, cells: dict[str, tuple[Servers, Requests]]) -> dict[str, float]:
    """The median CPU time of each cell's requests, in microseconds."""
    totals = [max(options.requests // QUERIES_FEWER, 1) if "Query" in name else options.requests for name in cells]
    for name, (servers, requests) in cells.items():
        if "Query" in name and (found := call(servers, requests(0))["Count"]) != PAGE_ITEMS:
            fail(f"{name} has found {found} items instead of {PAGE_ITEMS}")
    rounds = [costs_in_turns([load_of(options, servers, (requests(random.getrandbits(40)) for _ in range(total)))
                              for (servers, requests), total in zip(cells.values(), totals)], 1) for _ in range(options.rounds)]
    return {name: statistics.median(costs[k].us for costs in rounds) / totals[k] for k, name in enumerate(cells)}


def milliseconds_of(action: Callable[[int], object]) -> float:
    times = []
    for number in range(5):
        began = time.monotonic()
        action(number)
        times.append(1000 * (time.monotonic() - began))
    return statistics.median(times)


def row(name: str, value: float, unit: str, base: tuple[str, float] | None = None, most: float | None = None, judged: bool = True) -> Json:
    """`most` is the target: of the ratio to `base`, or else of the value."""
    ratio = value / base[1] if base else None
    return {"name": name, "value": round(value, 1), "unit": unit, "base": base and base[0], "ratio": ratio and round(ratio, 2),
            "most": most, "met": (ratio or value) <= most if most and judged else None}


def cost_rows(costs: dict[str, float], targets: dict[str, tuple[str, float | None]], judged: bool = True) -> Iterator[Json]:
    for name, us in costs.items():
        base, most = targets.get(name, ("", None))
        yield row(name, us, "us", (base, costs[base]) if base else None, most, judged)


@contextlib.contextmanager
def cluster(options: Options, nodes: int = 3, settings: dict[str, str] | None = None) -> Iterator[Eddy]:
    with folder_of(options) as folder, Eddy(options, folder, options.durability, nodes, settings=settings) as servers:
        yield servers


def measure_items(options: Options) -> Iterator[Json]:
    def put_key(number: int) -> bytes:
        return http_request("PUT", f"/kv/bench/{number % options.items}", random.randbytes(ITEM_BYTES // 2).hex().encode())

    with cluster(options) as eddy, contextlib.ExitStack() as running:
        eddy.create_bucket("bench", "consistency=linearizable")
        plain, indexed, moving = (Table(options, eddy, name, options.items, indexed=name != "plain")
                                  for name in ("plain", "indexed", "moving"))
        send_all(options, eddy, put_key, options.items)
        cells: dict[str, tuple[Servers, Requests]] = {
            "/kv GET": (eddy, lambda number: http_request("GET", f"/kv/bench/{number % options.items}")), "/kv PUT": (eddy, put_key),
            "GetItem": (eddy, plain.get), "PutItem": (eddy, plain.put), "UpdateItem": (eddy, plain.update),
            "Query of 100": (eddy, plain.query), "Query of 100 on an index": (eddy, indexed.query_index),
            "PutItem, same index key": (eddy, indexed.put), "PutItem, new index key": (eddy, moving.move)}
        if options.dynalite:
            dynalite = running.enter_context(Dynalite(options, running.enter_context(folder_of(options))))
            other = Table(options, dynalite, "plain", options.items)
            cells |= {"dynalite GetItem": (dynalite, other.get), "dynalite PutItem": (dynalite, other.put),
                      "dynalite UpdateItem": (dynalite, other.update), "dynalite Query of 100": (dynalite, other.query)}
        costs = costs_of(options, cells)
    yield from cost_rows(costs, {"GetItem": ("/kv GET", 1.5), "PutItem": ("/kv PUT", 1.5), "UpdateItem": ("/kv PUT", 1.5),
                                 "Query of 100": ("GetItem", 15), "Query of 100 on an index": ("GetItem", 50),
                                 "PutItem, same index key": ("PutItem", 1.1), "PutItem, new index key": ("PutItem", 3)})
    for name in ("GetItem", "PutItem", "UpdateItem") if options.dynalite else ():
        yield row(name, costs[name], "us", ("dynalite " + name, costs["dynalite " + name]), 1)


def measure_statements(options: Options) -> Iterator[Json]:
    import bench_statements  # here, because it builds on this module
    return bench_statements.measure(options)


def measure_other_build(options: Options) -> Iterator[Json]:
    other = argparse.Namespace(**{**vars(options), "bin": options.build})
    with cluster(options) as ours, cluster(other) as theirs:
        cells: dict[str, tuple[Servers, Requests]] = {}
        for label, eddy in ((" in the other build", theirs), (" in this build", ours)):
            table = Table(options, eddy, "plain", options.items)
            operations: dict[str, Requests] = {"GetItem": table.get, "PutItem": table.put, "UpdateItem": table.update, "Query": table.query}
            cells.update({name + label: (eddy, requests) for name, requests in operations.items()})
        costs = costs_of(options, cells)
    yield from cost_rows(costs, {name + " in this build": (name + " in the other build", None) for name in operations})


def measure_members(options: Options) -> Iterator[Json]:
    get, query = (f"{name}, {options.members} members" for name in ("GetItem", "Query of 100 on an index"))
    with cluster(options, options.members) as eddy:
        table = Table(options, eddy, "indexed", options.items, indexed=True)
        yield from cost_rows(costs_of(options, {get: (eddy, table.get), query: (eddy, table.query_index)}), {query: (get, 50)})


def compare_sizes(options: Options, small: Table, large: Table, what: str, most: float | None, judged: bool) -> Iterator[Json]:
    cells: dict[str, tuple[Servers, Requests]] = {}
    targets: dict[str, tuple[str, float | None]] = {}
    for name, method in (("GetItem", "get"), ("PutItem", "put"), ("Query of 100", "query")):
        names = [f"{name}, {what} of {count(table.size)}" for table in (small, large)]
        cells |= {each: (table.servers, getattr(table, method)) for each, table in zip(names, (small, large))}
        targets[names[1]] = (names[0], most)
    return cost_rows(costs_of(options, cells), targets, judged)


def measure_partition(options: Options) -> Iterator[Json]:
    # Apart, so that the small one does not pay for the other's compactions and anti-entropy.
    with cluster(options) as one, cluster(options) as other:
        small, large = (Table(options, eddy, "items", size, run=size) for eddy, size in ((one, 1000), (other, options.partition_items)))
        yield from compare_sizes(options, small, large, "partition key", 1.5, large.size >= 1_000_000)


def measure_memory(options: Options) -> Iterator[Json]:
    settings = {"EDDY_STORAGE_MEMORY_LIMIT": f"{options.memory_mib}MiB"}
    with cluster(options, settings=settings) as one, cluster(options, settings=settings) as other:
        size = 10 * options.memory_mib * 2 ** 20 // ITEM_BYTES // PAGE_ITEMS * PAGE_ITEMS
        small, large = Table(options, one, "items", options.items), Table(options, other, "items", size)
        yield from compare_sizes(options, small, large, "table", None, False)


def measure_tombstones(options: Options) -> Iterator[Json]:
    def read_first(_: int) -> None:
        if call(eddy, table.query(0, 1))["Count"] != 1:
            fail("a query has ended among the tombstones without an item")

    with cluster(options) as eddy:
        table = Table(options, eddy, "queue", options.tombstones + 1, run=options.tombstones + 1)
        send_all(options, eddy, table.delete, options.tombstones)
        settle(eddy)
        yield row(f"first item behind {count(options.tombstones)} tombstones", milliseconds_of(read_first), "ms", most=250,
                  judged=options.tombstones >= 100_000)


def measure_scan(options: Options) -> Iterator[Json]:
    def scan(_: int) -> None:
        if call(eddy, api_request("Scan", TableName="ten"))["Count"] != 10:
            fail("a Scan has not found its ten items at once")

    with cluster(options) as eddy:
        Table(options, eddy, "ten", 10, run=1)
        alone = ("Scan of 10", milliseconds_of(scan))
        yield row("CreateTable", milliseconds_of(lambda number: Table(options, eddy, f"new{number}", 0)), "ms", most=200)
        load_without_errors(eddy, op="set", depth=16, fill=True, value_bytes=100, connections=options.connections, keys=options.other_keys,
                            duration="100ms", warm_up="100ms")
        settle(eddy)
        beside = milliseconds_of(scan)
    name, judged = f"Scan of 10 beside {count(options.other_keys)} keys", options.other_keys >= 1_000_000
    yield from (row(*alone, "ms"), row(name, beside, "ms", most=100, judged=judged), row(name, beside, "ms", alone, 2, judged))


def measure_backfill(options: Options) -> Iterator[Json]:
    base = None
    with cluster(options) as eddy:
        for size in (options.backfill_items // 10, options.backfill_items):
            table = Table(options, eddy, f"items{size}", size)
            settle(eddy)
            began = time.monotonic()
            call(eddy, api_request("UpdateTable", TableName=table.name, GlobalSecondaryIndexUpdates=[{"Create": INDEX}],
                                   AttributeDefinitions=[{"AttributeName": "group", "AttributeType": "S"}]))
            table.wait_until_active()
            measured = (f"backfill of {count(size)}", 1000 * (time.monotonic() - began))
            yield row(*measured, "ms", base, 12 if base else None)
            base = measured


def idle_percent(options: Options, servers: Servers) -> float:
    """Of one core, for the average node."""
    began, before = time.monotonic(), cpu_seconds(servers.processes)
    time.sleep(options.idle_seconds)
    return float(100 * (cpu_seconds(servers.processes) - before) / (time.monotonic() - began) / len(servers.processes))


def measure_ttl(options: Options) -> Iterator[Json]:
    def key(number: int) -> Json:
        return {"pk": {"S": f"p{number}"}, "sk": {"S": "0"}}

    def put(number: int, expires: int) -> bytes:
        text = random.randbytes(options.ttl_item_bytes).hex()[:options.ttl_item_bytes]
        item = {**key(number), "group": {"S": f"g{number // PAGE_ITEMS}"}, "expires": {"N": str(expires)}, "text": {"S": text}}
        return api_request("PutItem", TableName=table.name, Item=item)

    with cluster(options) as eddy:
        table = Table(options, eddy, "expiring", 0, indexed=not options.ttl_no_index)
        # Nodes have to search only for items that were written before TTL was enabled.
        tomorrow = int(time.time()) + 24 * 3600
        send_all(options, eddy, lambda number: put(number, tomorrow), options.ttl_items)
        settle(eddy)
        yield row("idle node without TTL", idle_percent(options, eddy), "% of a core")
        call(eddy, api_request("UpdateTimeToLive", TableName=table.name,
                               TimeToLiveSpecification={"Enabled": True, "AttributeName": "expires"}))
        yield row(f"idle node with TTL, {count(options.ttl_items)} items of {count(options.ttl_item_bytes)} bytes",
                  idle_percent(options, eddy), "% of a core")
        due = int(time.time()) + 1
        call(eddy, put(options.ttl_items, due))
        while "Item" in call(eddy, api_request("GetItem", TableName=table.name, Key=key(options.ttl_items), ConsistentRead=True)):
            if time.time() > due + PATIENCE_SECONDS:
                fail("an expired item has not been deleted")
            time.sleep(0.05)
        yield row("deletion of a new item after its time", 1000 * (time.time() - due), "ms")


def cpu_milliseconds_of(servers: Servers, action: Callable[[], object]) -> float:
    before = cpu_seconds(servers.processes)
    action()
    return float(1000 * (cpu_seconds(servers.processes) - before))


def process_figures(servers: Servers, file: str, name: str) -> list[int]:
    """One field of /proc/PID/FILE for each node."""
    texts = (pathlib.Path(f"/proc/{process.pid}/{file}").read_text() for process in servers.processes)
    return [int(text.split(name + ":")[1].split()[0]) for text in texts]


def restart_cold(eddy: Eddy) -> None:
    """Leaves the data in neither the nodes' caches nor the kernel's."""
    assert isinstance(eddy.group, Cluster)
    for node in eddy.group.nodes:
        node.stop()
    eddy.processes.clear()
    for node in eddy.group.nodes:
        node.start()
    for node in eddy.group.nodes:
        node.wait_ready()
    # A node reads all its rows once after a start, which must not count as the cost of a request.
    settle(eddy, seconds=600)
    for path in pathlib.Path(eddy.folder).rglob("*.sst"):
        with contextlib.suppress(FileNotFoundError), path.open("rb") as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def read_costs(eddy: Eddy, scanned: Table, queried: Table) -> dict[str, float]:
    def scan() -> None:
        start: Json = {}
        while key := call(eddy, api_request("Scan", TableName=scanned.name, **start)).get("LastEvaluatedKey"):
            start = {"ExclusiveStartKey": key}

    def query() -> None:
        for first in range(0, queried.size, PAGE_ITEMS):
            call(eddy, queried.query(first))

    restart_cold(eddy)
    return {f"{state} {name}": cpu_milliseconds_of(eddy, action)
            for name, action in (("Query", query), ("Scan", scan)) for state in ("cold", "warm")}


def put_large(table: Table, number: int, size: int) -> bytes:
    item = {"pk": {"S": f"p{number}"}, "sk": {"S": "0"}, "group": {"S": "g0"}, "text": {"S": random.randbytes(size // 2).hex()}}
    return api_request("PutItem", TableName=table.name, Item=item)


def busy_item_rows(options: Options, eddy: Eddy) -> Iterator[Json]:
    table = Table(options, eddy, "busy", 1, indexed=True)
    total: int = max(options.requests // QUERIES_FEWER, 16)

    def change(number: int) -> Json:
        return {"TableName": table.name, "Key": table.key(0), "UpdateExpression": "SET #g = :g",
                "ExpressionAttributeNames": {"#g": "group"}, "ExpressionAttributeValues": {":g": {"S": f"g{number}"}}}

    def written_bytes(id_header: bytes) -> float:
        before = sum(process_figures(eddy, "io", "wchar"))
        for _ in range(total):
            call(eddy, table.update(0, ReturnValues="ALL_NEW").replace(b"amz-sdk-invocation-id", id_header))
        return (sum(process_figures(eddy, "io", "wchar")) - before) / total

    def transaction_us(clients: int) -> float:
        requests = [api_request("TransactWriteItems", TransactItems=[{"Update": change(number)}]) for number in range(total)]
        spread = argparse.Namespace(connections=clients)
        return 1000 * cpu_milliseconds_of(eddy, lambda: send_all(spread, eddy, requests.__getitem__, total)) / total

    plain = ("writes to files and sockets per update", written_bytes(b"x-ignored"))
    yield from (row(*plain, "bytes"), row(plain[0] + " by an SDK", written_bytes(b"amz-sdk-invocation-id"), "bytes", plain, 4))
    alone = ("transaction", transaction_us(1))
    yield from (row(*alone, "us"), row("transaction, 16 clients on one item", transaction_us(16), "us", alone, 3))


def large_item_rows(options: Options, eddy: Eddy) -> Iterator[Json]:
    table = Table(options, eddy, "large", 0)
    send_all(options, eddy, lambda number: put_large(table, number, 150_000), PAGE_ITEMS)
    call(eddy, api_request("UpdateTable", TableName=table.name, AttributeDefinitions=[{"AttributeName": "group", "AttributeType": "S"}],
                           GlobalSecondaryIndexUpdates=[{"Create": {**INDEX, "Projection": {"ProjectionType": "KEYS_ONLY"}}}]))
    table.wait_until_active()
    yield row("first page of the keys of 100 large items", call(eddy, table.query_index(0))["Count"], "keys")
    keys = [{"pk": {"S": f"p{number}"}, "sk": {"S": "0"}} for number in range(PAGE_ITEMS)]
    batch = api_request("BatchGetItem", RequestItems={table.name: {"Keys": keys}})
    with Load(eddy, [Script(addresses_of(eddy)[0], [(batch, 1)]) for _ in range(options.batch_clients)], http_replies_in) as load:
        load.play()
    # Four replies and the client buffers may come on top of the limit.
    allowed = options.memory_mib + 64 + max(options.memory_mib // 4, 32)
    yield row(f"peak memory with {options.batch_clients} large batches", max(process_figures(eddy, "status", "VmHWM")) / 1024, "MiB",
              most=allowed)


def measure_beside(options: Options) -> Iterator[Json]:
    with cluster(options, settings={"EDDY_STORAGE_MEMORY_LIMIT": f"{options.memory_mib}MiB"}) as eddy:
        scanned = Table(options, eddy, "scanned", options.beside_items, run=1)
        queried = Table(options, eddy, "queried", options.beside_items)
        alone = read_costs(eddy, scanned, queried)
        other = Table(options, eddy, "other", 0)
        send_all(options, eddy, lambda number: put_large(other, number, 4 * ITEM_BYTES), 25 * options.beside_items)
        for name, cost in read_costs(eddy, scanned, queried).items():
            yield row(name, alone[name], "ms")
            yield row(name + " beside other data", cost, "ms", (name, alone[name]), 2)
        yield row("idle node with tables on disk", idle_percent(options, eddy), "% of a core")
        yield from busy_item_rows(options, eddy)
        yield from large_item_rows(options, eddy)


def wait_for_streams(eddy: Eddy) -> None:
    """Until no change waits in an item."""
    assert isinstance(eddy.group, Cluster)
    node = eddy.group.nodes[0]
    eddy.wait_until(lambda: not any(each["delay_ms"] for each in node.admin("cluster.status")["streams"]), "a stream did not catch up")


def put_us(options: Options, table: Table) -> float:
    """With the work that the stream does after the last reply."""
    assert isinstance(table.servers, Eddy)
    settle(table.servers)
    with load_of(options, table.servers, (table.put(random.getrandbits(40)) for _ in range(options.requests))) as load:
        before = cpu_seconds(table.servers.processes)
        load.play()
        wait_for_streams(table.servers)
        return float(1e6 * (cpu_seconds(table.servers.processes) - before) / options.requests)


def record_delays_ms(options: Options, table: Table) -> list[float]:
    """From the reply to a write until a consumer, which polls every few milliseconds, has its record. Writes come every 10 ms."""
    def ask(operation: str, **body: Any) -> Json:
        return call(table.servers, api_request(operation, **body))

    arn = ask("DescribeTable", TableName=table.name)["Table"]["LatestStreamArn"]
    iterators = [ask("GetShardIterator", StreamArn=arn, ShardId=shard["ShardId"], ShardIteratorType="TRIM_HORIZON")["ShardIterator"]
                 for shard in ask("DescribeStream", StreamArn=arn)["StreamDescription"]["Shards"]]
    written: list[float] = []
    delays: list[float] = []
    while len(delays) < options.delay_records:
        if len(written) < options.delay_records and time.monotonic() > max(written, default=0) + 0.01:
            call(table.servers, put_large(table, len(written), ITEM_BYTES))
            written.append(time.monotonic())
        for shard, iterator in enumerate(iterators):
            page = ask("GetRecords", ShardIterator=iterator)
            iterators[shard] = page["NextShardIterator"]
            delays += [1000 * (time.monotonic() - written[int(each["dynamodb"]["Keys"]["pk"]["S"][1:])]) for each in page["Records"]]
        if time.monotonic() > written[-1] + PATIENCE_SECONDS:
            fail("a record has not reached the stream")
        time.sleep(0.002)
    return delays


def stream_memory_rows(options: Options) -> Iterator[Json]:
    with cluster(options, settings={"EDDY_STORAGE_MEMORY_LIMIT": f"{options.memory_mib}MiB"}) as eddy:
        table = Table(options, eddy, "unread", options.items, StreamSpecification=STREAM)
        writes, seconds = 0, 0.0
        while seconds < options.write_seconds:
            with load_of(options, eddy, map(table.put, range(writes, writes + options.requests))) as load:
                began = time.monotonic()
                load.play()
                writes, seconds = writes + options.requests, seconds + time.monotonic() - began
        yield row("writes into a stream without a consumer", writes / seconds, "per s")
        yield row(f"peak memory in {options.write_seconds} s of them", max(process_figures(eddy, "status", "VmHWM")) / 1024, "MiB",
                  most=options.memory_mib, judged=options.write_seconds >= 600)


def measure_streams(options: Options) -> Iterator[Json]:
    with cluster(options) as eddy:
        tables = {"PutItem without a stream": Table(options, eddy, "plain", options.items),
                  "PutItem with a stream": Table(options, eddy, "streamed", options.items, StreamSpecification=STREAM)}
        rounds = [{name: put_us(options, table) for name, table in tables.items()} for _ in range(options.rounds)]
        yield from cost_rows({name: statistics.median(costs[name] for costs in rounds) for name in tables},
                             {"PutItem with a stream": ("PutItem without a stream", 2.3)})
        delays = record_delays_ms(options, Table(options, eddy, "followed", 0, StreamSpecification=STREAM))
        yield row("delay of a record, median", statistics.median(delays), "ms")
        yield row("delay of a record, p99", sorted(delays)[len(delays) * 99 // 100], "ms", most=250)
    with cluster(options) as eddy:
        settle(eddy)
        without = idle_percent(options, eddy)
        for number in range(IDLE_STREAMS):
            Table(options, eddy, f"idle{number}", 1, StreamSpecification=STREAM)
        wait_for_streams(eddy)
        settle(eddy)
        yield row("idle node without streams", without, "% of a core")
        yield row(f"{IDLE_STREAMS} idle streams add", idle_percent(options, eddy) - without, "% of a core", most=1)
    yield from stream_memory_rows(options)


PARTS = {"items": measure_items, "members": measure_members, "partition": measure_partition, "tombstones": measure_tombstones,
         "scan": measure_scan, "backfill": measure_backfill, "beside": measure_beside, "memory": measure_memory, "ttl": measure_ttl,
         "streams": measure_streams, "statements": measure_statements}
SLOW_PARTS = ("memory", "ttl", "streams")


def parse_options(arguments: list[str]) -> Options:
    parser = parser_of("./dev bench --tables", __doc__)
    parser.add_argument("--only", type=list_of(str, PARTS), default=[part for part in PARTS if part not in SLOW_PARTS],
                        metavar="PART,..", help=f"[all but {', '.join(SLOW_PARTS)}]")
    parser.add_argument("--durability", choices=("os", "sync"), default="os", help="[os]")
    parser.add_argument("--dynalite", metavar="DIR", help="the folder of npm's package dynalite [the one in NODE_PATH]")
    parser.add_argument("--build", metavar="DIR", help="instead, compare a table without a stream with the build whose programs are in DIR")
    parser.add_argument("--ttl-no-index", action="store_true", help="give the table of the part ttl no index")
    for name, about, full, _ in SIZES:
        parser.add_argument("--" + name, type=positive, metavar="N", help=f"{about} [{full}]")
    options: Options = parser.parse_args(arguments)
    for name, _, full, quick in SIZES:
        name = name.replace("-", "_")
        setattr(options, name, getattr(options, name) or (quick if options.quick else full))
    if options.items % PAGE_ITEMS or options.partition_items % PAGE_ITEMS:
        fail(f"--items and --partition-items must be multiples of {PAGE_ITEMS}")
    for folder in (options.bin, options.build or options.bin):
        check_programs(argparse.Namespace(bin=folder, dir=options.dir), "eddyd", "eddyctl")
    options.dynalite = options.dynalite or os.path.join(os.environ.get("NODE_PATH", ""), "dynalite")
    if not (os.path.exists(os.path.join(options.dynalite, "cli.js")) and shutil.which("node")):
        options.dynalite = None
        say(options, "without dynalite: install Node.js, run 'npm install dynalite', and pass --dynalite node_modules/dynalite")
    return options


def main(arguments: list[str]) -> None:
    options = parse_options(arguments)
    rows = []
    for measure in [measure_other_build] if options.build else [PARTS[part] for part in options.only]:
        for each in measure(options):
            say(options, f"{each['name']}: {each['value']} {each['unit']}")
            rows.append(each)
    if options.json:
        show_json({"rows": rows})
        return
    show(["measured", "time", "compared with", "times", "target", "met"],
         [[each["name"], f"{each['value']:,.1f} {each['unit']}", each["base"] or "", f"{each['ratio']:.2f}" if each["base"] else "",
           f"{each['most']} {'times' if each['base'] else each['unit']}" if each["most"] else "",
           {True: "yes", False: "NO", None: ""}[each["met"]]] for each in rows])
