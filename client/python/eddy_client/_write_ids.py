"""Numbers a client's writes for the header X-Eddy-Request-Id, by which nodes recognise a write that is repeated."""

from __future__ import annotations

import contextlib
import os
import threading
from collections.abc import Iterator


class _Series:
    def __init__(self) -> None:
        self.pid = os.getpid()
        self.name = os.urandom(12).hex()
        self.lock = threading.RLock()
        self.last = 0
        self.open: set[int] = set()


class WriteIds:
    """Safe for any number of threads. A forked child starts a series of its own."""

    def __init__(self) -> None:
        self._series = _Series()

    @contextlib.contextmanager
    def next(self) -> Iterator[str]:
        """The write may be sent until the block ends. Later ids then let the nodes forget it."""
        series = self._series
        if series.pid != os.getpid():
            series = self._series = _Series()
        with series.lock:
            number = series.last = series.last + 1
            series.open.add(number)
            done = min(series.open)
        try:
            yield f"{series.name}; seq={number}; done={done}"
        finally:
            with series.lock:
                series.open.remove(number)
