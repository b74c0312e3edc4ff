"""The only difference between Client and AsyncClient: how they wait.

Every operation is written once, as a coroutine that waits through a Runtime. BlockingRuntime blocks the thread instead of
suspending the coroutine, so run_blocking() completes the coroutine in one step, without an event loop.
"""

from __future__ import annotations

import asyncio
import concurrent.futures
import contextlib
import selectors
import socket
import threading
import time
from collections.abc import Callable, Coroutine
from typing import Any, Protocol, TypeVar, cast

T = TypeVar("T")
Worker = Callable[[], Coroutine[Any, Any, None]]

_WAIT_MAX_SECONDS = 2_000_000  # 31 bits of milliseconds


class Signal(Protocol):
    def set(self) -> None:
        """From any thread."""

    async def wait(self, seconds: float) -> bool:
        """Returns whether it has been set."""


class Runtime(Protocol):
    async def wait(self, sock: socket.socket, writable: bool, seconds: float) -> bool:
        """Returns whether the socket became readable, or writable, in time."""

    async def sleep(self, seconds: float) -> None: ...

    async def resolve(self, host: str, port: int, seconds: float) -> list[Any]:
        """Like socket.getaddrinfo."""

    async def run_workers(self, worker: Worker, count: int) -> None:
        """Runs `count` calls of `worker` concurrently."""

    def lock(self) -> contextlib.AbstractAsyncContextManager[Any]: ...

    def signal(self) -> Signal: ...


def run_blocking(coroutine: Coroutine[Any, Any, T]) -> T:
    try:
        coroutine.send(None)
    except StopIteration as done:
        return cast(T, done.value)
    coroutine.close()
    raise TypeError("Client cannot run an async function: use AsyncClient")


def is_ready(sock: socket.socket, writable: bool, seconds: float) -> bool:
    with selectors.DefaultSelector() as selector:
        selector.register(sock, selectors.EVENT_WRITE if writable else selectors.EVENT_READ)
        return bool(selector.select(min(max(0.0, seconds), _WAIT_MAX_SECONDS)))


class _ThreadSignal:
    def __init__(self) -> None:
        self._event = threading.Event()

    def set(self) -> None:
        self._event.set()

    async def wait(self, seconds: float) -> bool:
        return self._event.wait(min(seconds, _WAIT_MAX_SECONDS))


class _TaskSignal:
    def __init__(self) -> None:
        self._loop = asyncio.get_running_loop()
        self._future: asyncio.Future[None] = self._loop.create_future()
        self._is_set = False

    def set(self) -> None:
        if not self._is_set:
            self._is_set = True
            with contextlib.suppress(RuntimeError):  # the loop has been closed
                self._loop.call_soon_threadsafe(self._future.set_result, None)

    async def wait(self, seconds: float) -> bool:
        await asyncio.wait([self._future], timeout=min(seconds, _WAIT_MAX_SECONDS))
        return self._is_set


class _ThreadLock:
    def __init__(self) -> None:
        self._lock = threading.Lock()

    async def __aenter__(self) -> None:
        self._lock.acquire()

    async def __aexit__(self, *_: object) -> None:
        self._lock.release()


class BlockingRuntime:
    async def wait(self, sock: socket.socket, writable: bool, seconds: float) -> bool:
        return is_ready(sock, writable, seconds)

    async def sleep(self, seconds: float) -> None:
        time.sleep(seconds)

    async def resolve(self, host: str, port: int, seconds: float) -> list[Any]:
        with contextlib.suppress(socket.gaierror):
            # Eventlet's getaddrinfo has other names for its arguments.
            return socket.getaddrinfo(host, port, 0, socket.SOCK_STREAM, 0, socket.AI_NUMERICHOST)
        found: concurrent.futures.Future[list[Any]] = concurrent.futures.Future()

        def look_up() -> None:
            try:
                found.set_result(socket.getaddrinfo(host, port, 0, socket.SOCK_STREAM))
            except OSError as error:
                found.set_exception(error)

        # getaddrinfo has no timeout, and another node may be able to serve the request.
        try:
            threading.Thread(target=look_up, name="eddy-lookup", daemon=True).start()
        except RuntimeError:  # the interpreter is exiting
            look_up()
        try:
            return found.result(min(seconds, threading.TIMEOUT_MAX))
        except TimeoutError:
            raise TimeoutError("the name was not resolved in time") from None

    async def run_workers(self, worker: Worker, count: int) -> None:
        # The calling thread is one of the workers, so that it notices a KeyboardInterrupt.
        with concurrent.futures.ThreadPoolExecutor(count) as pool:
            others = [pool.submit(lambda: run_blocking(worker())) for _ in range(count - 1)]
            await worker()
        for other in others:
            other.result()

    def lock(self) -> contextlib.AbstractAsyncContextManager[Any]:
        return _ThreadLock()

    def signal(self) -> Signal:
        return _ThreadSignal()


class AsyncioRuntime:
    """Registers a socket with the event loop only while it waits. Idle connections thus belong to no loop, and survive its end."""

    async def wait(self, sock: socket.socket, writable: bool, seconds: float) -> bool:
        loop = asyncio.get_running_loop()
        ready: asyncio.Future[bool] = loop.create_future()

        def finish(result: bool) -> None:
            if not ready.done():
                ready.set_result(result)

        descriptor = sock.fileno()
        (loop.add_writer if writable else loop.add_reader)(descriptor, finish, True)
        timer = loop.call_later(max(0.0, seconds), finish, False)
        try:
            return await ready
        finally:
            timer.cancel()
            (loop.remove_writer if writable else loop.remove_reader)(descriptor)

    async def sleep(self, seconds: float) -> None:
        await asyncio.sleep(seconds)

    async def resolve(self, host: str, port: int, seconds: float) -> list[Any]:
        try:
            return socket.getaddrinfo(host, port, type=socket.SOCK_STREAM, flags=socket.AI_NUMERICHOST)
        except socket.gaierror:
            lookup = asyncio.get_running_loop().getaddrinfo(host, port, type=socket.SOCK_STREAM)
        try:
            return await asyncio.wait_for(lookup, seconds)
        except TimeoutError:
            raise TimeoutError("the name was not resolved in time") from None

    async def run_workers(self, worker: Worker, count: int) -> None:
        await asyncio.gather(*(worker() for _ in range(count)))

    def lock(self) -> contextlib.AbstractAsyncContextManager[Any]:
        return asyncio.Lock()

    def signal(self) -> Signal:
        return _TaskSignal()
