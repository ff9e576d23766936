"""Blocking calls as coroutines. They run on the package's workers, never on asyncio's executor."""

from __future__ import annotations

import asyncio
import concurrent.futures
import contextlib
import contextvars
import os
import threading
from collections import deque
from collections.abc import Awaitable, Callable, Coroutine
from typing import Any

from . import _library
from .errors import CANCELED, InvalidRequest, of

#: So many calls run at once in a process, each on a thread. Further ones wait for their turn.
#: Answers are not counted, so that a slow model holds up nothing else; the server limits them.
CALLS_MAX = 128


class _Queue:
    """Runs jobs in their order, on up to CALLS_MAX workers."""

    def __init__(self) -> None:
        self.reset()

    def reset(self) -> None:
        self._lock = threading.Lock()
        self._jobs: deque[Callable[[], None]] = deque()
        self._workers = 0

    def submit(self, job: Callable[[], None]) -> None:
        with self._lock:
            if self._workers < CALLS_MAX:
                _library.start(self._work)  # If no thread can be started, nothing is queued.
                self._workers += 1
            self._jobs.append(job)

    def _work(self) -> None:
        while True:
            with self._lock:
                if not self._jobs:
                    self._workers -= 1
                    return
                job = self._jobs.popleft()
            job()
            del job  # Its result may be a database, whose end must not run under the lock.


_loop: contextvars.ContextVar[asyncio.AbstractEventLoop] = contextvars.ContextVar("loop")
_queue = _Queue()
os.register_at_fork(after_in_child=_queue.reset)


def _waker(future: asyncio.Future[None]) -> Callable[[], None]:
    """Returns a function by which any thread completes the future."""

    def complete() -> None:
        if not future.done():
            future.set_result(None)

    def wake() -> None:
        with contextlib.suppress(RuntimeError):  # The loop is closed, so nobody waits.
            future.get_loop().call_soon_threadsafe(complete)

    return wake


async def on_worker[T](call: Callable[[], T]) -> T:
    """Returns the call's result. It runs with a copy of the task's context. Once the task is
    cancelled, the call sends no further request."""
    done: asyncio.Future[None] = asyncio.get_running_loop().create_future()
    outcome: concurrent.futures.Future[T] = concurrent.futures.Future()
    cancellation, wake = _library.Cancellation(), _waker(done)
    context = contextvars.copy_context()
    context.run(_loop.set, done.get_loop())

    def job() -> None:
        try:
            outcome.set_result(context.run(_library.run_under, cancellation, call))
        except BaseException as error:  # noqa: BLE001 - raised in the task
            outcome.set_exception(error)
        wake()

    _queue.submit(job)
    try:
        await done
    except asyncio.CancelledError:
        cancellation.set()
        raise
    return outcome.result()


async def until_ready(events: _library.Events[Any]) -> None:
    """Returns when the next event can be taken without a wait. It occupies no thread."""
    while not events.is_ready():
        told: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        wake = _waker(told)
        events.wakers.append(wake)
        try:
            if not events.is_ready():  # An event may have come before the waker was there.
                await told
        finally:
            events.wakers.remove(wake)


def _run_on(loop: asyncio.AbstractEventLoop, coroutine: Coroutine[Any, Any, object]) -> object:
    """A worker waits for the coroutine, and raises what that raises."""
    if _library.is_canceled():
        coroutine.close()
    else:
        future = asyncio.run_coroutine_threadsafe(coroutine, loop)
        while not _library.is_canceled():
            if concurrent.futures.wait([future], timeout=1).done:
                return future.result()
        future.cancel()
    raise of(CANCELED, "the call was cancelled")


def on_loop[T](callback: Callable[[T], object]) -> Callable[[T], object]:
    """Returns a function by which a worker has the callback run on this event loop. It waits for
    the callback, which may be a coroutine function, and raises what that raises."""
    loop = asyncio.get_running_loop()

    async def run(value: T) -> object:
        result = callback(value)
        return await result if isinstance(result, Awaitable) else result

    return lambda value: _run_on(loop, run(value))


def result_of(awaitable: Awaitable[object]) -> object:
    """Within a call of ``on_worker``, awaits on the loop of that call's task."""

    async def run() -> object:
        return await awaitable

    loop = _loop.get(None)
    if loop is None:
        getattr(awaitable, "close", lambda: None)()  # a coroutine that nobody will await
        raise InvalidRequest("an async embedder needs shoal.aio")
    return _run_on(loop, awaitable if isinstance(awaitable, Coroutine) else run())
