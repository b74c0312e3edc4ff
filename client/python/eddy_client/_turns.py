"""Queues that let a few callers through at a time, in the order of arrival.

A semaphore would not do, because it belongs to one event loop, and a forked child would wait for its parent's threads."""

from __future__ import annotations

import collections
import contextlib
import math
import os
import threading
import time
from collections.abc import AsyncIterator

from ._runtime import Runtime, Signal


class _Queue:
    def __init__(self) -> None:
        self.callers: collections.deque[Signal] = collections.deque()  # the first ones have their turn
        self.moved_at = -math.inf  # when a turn last ended without an error


class _Queues:
    def __init__(self) -> None:
        self.pid = os.getpid()
        # Reentrant, because the garbage collector may end the turn of an abandoned task at any moment.
        self.lock = threading.RLock()
        self.by_name: dict[str, _Queue] = collections.defaultdict(_Queue)


class Turns:
    """A caller goes ahead out of turn if its queue has not moved for `patience` seconds."""

    def __init__(self, runtime: Runtime, width: int, patience: float = math.inf):
        self._runtime = runtime
        self._width = width
        self._patience = patience
        self._queues = _Queues()

    @contextlib.asynccontextmanager
    async def take(self, name: str = "") -> AsyncIterator[None]:
        queues = self._queues
        if queues.pid != os.getpid():
            queues = self._queues = _Queues()
        signal, began = self._runtime.signal(), time.monotonic()
        with queues.lock:
            queue = queues.by_name[name]
            queue.callers.append(signal)
            has_turn = len(queue.callers) <= self._width
        try:
            while not has_turn and (left := max(began, queue.moved_at) + self._patience - time.monotonic()) > 0:
                has_turn = await signal.wait(left)
            yield
            queue.moved_at = time.monotonic()
        finally:
            with queues.lock:
                queue.callers.remove(signal)
                if len(queue.callers) >= self._width:
                    queue.callers[self._width - 1].set()
                elif not queue.callers:
                    del queues.by_name[name]
