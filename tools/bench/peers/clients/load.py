"""The load of the Python client. tools/bench/peers/libraries.py describes its arguments and its output."""

import os
import sys
import time
from collections.abc import Callable

from eddy_client import Client

VALUE_BYTES = 1000


def repeat(request: Callable[[int], None], keys: int, seconds: float) -> int:
    began, requests = time.monotonic(), 0
    while requests == 0 or time.monotonic() < began + seconds:
        request(requests)
        requests += 1
    print(requests * keys / (time.monotonic() - began))
    return requests


def write_and_read(client: Client, prefix: str, keys: int, seconds: float) -> None:
    values = [os.urandom(VALUE_BYTES) for _ in range(keys)]

    def names_of(request: int) -> list[str]:
        return [f"{prefix}{request}-{k}" for k in range(keys)]

    def write(request: int) -> None:
        if keys == 1:
            client.put("values", names_of(request)[0], values[0])
        else:
            client.put_many("values", dict(zip(names_of(request), values)))

    def read(request: int) -> None:
        names = names_of(request % written)
        entries = [client.get("values", names[0])] if keys == 1 else client.get_many("values", names)
        if [entry.value for entry in entries] != values:
            sys.exit("a read has returned other values than were written")

    written = repeat(write, keys, seconds)
    repeat(read, keys, seconds)


if __name__ == "__main__":
    with Client(sys.argv[1].split(",")) as nodes:
        for name in ("warm-", "measured-"):
            write_and_read(nodes, sys.argv[2] + name, int(sys.argv[3]), float(sys.argv[4]))
