"""libshoal by ctypes: its structs, its functions, and calls that Ctrl-C can end.

A call of C cannot be interrupted, and Python handles signals on the main thread alone. So calls of
the main thread run on a worker, while the main thread waits in a way that it can be woken from.
"""

from __future__ import annotations

import ctypes
import json
import os
import queue
import threading
import time
import weakref
from collections.abc import Iterator
from ctypes import (
    POINTER,
    c_bool,
    c_char,
    c_char_p,
    c_float,
    c_int,
    c_size_t,
    c_uint8,
    c_uint32,
    c_uint64,
    c_void_p,
)
from pathlib import Path
from typing import Any, Callable, TypeVar

from . import errors

T = TypeVar("T")

NATIVE = Path(__file__).parent / "native"
WHY_MAX = 512


class Options(ctypes.Structure):
    _fields_ = [("timeout_ms", c_uint32), ("api_key", c_char_p)]


class Id(ctypes.Structure):
    _fields_ = [("is_uuid", c_bool), ("number", c_uint64), ("uuid", c_uint8 * 16)]


class Points(ctypes.Structure):
    _fields_ = [
        ("len", c_size_t),
        ("dim", c_uint32),
        ("ids", POINTER(Id)),
        ("vectors", c_void_p),
        ("payloads", POINTER(c_char_p)),
        ("operation_id", c_char_p),
        ("wait", c_bool),
        ("vector_name", c_char_p),
    ]


class Search(ctypes.Structure):
    _fields_ = [
        ("vector", c_void_p),
        ("dim", c_uint32),
        ("limit", c_uint32),
        ("ef", c_uint32),
        ("exact", c_bool),
        ("filter", c_char_p),
        ("with_payload", c_bool),
        ("with_vector", c_bool),
        ("score_threshold", POINTER(c_float)),
        ("vector_name", c_char_p),
    ]


class Hit(ctypes.Structure):
    _fields_ = [
        ("id", Id),
        ("score", c_float),
        ("version", c_uint64),
        ("payload", c_char_p),
        ("vector", POINTER(c_float)),
    ]


class Hits(ctypes.Structure):
    _fields_ = [
        ("len", c_size_t),
        ("hits", POINTER(Hit)),
        ("shards_asked", c_uint32),
        ("shards_answered", c_uint32),
    ]


class Ingest(ctypes.Structure):
    _fields_ = [
        ("paths", POINTER(c_char_p)),
        ("paths_len", c_size_t),
        ("sync", c_bool),
        ("shard_key", c_char_p),
        ("shards", c_uint32),
    ]


class Ingested(ctypes.Structure):
    _fields_ = [
        (name, c_uint64)
        for name in (
            "stored",
            "chunks",
            "unchanged",
            "empty",
            "left_out",
            "failed",
            "gone",
            "removed",
        )
    ]


class IngestEvent(ctypes.Structure):
    _fields_ = [
        ("kind", c_int),
        ("path", c_char_p),
        ("text", c_char_p),
        ("files_done", c_uint64),
        ("files_total", c_uint64),
        ("text_done", c_uint64),
        ("text_left", c_uint64),
        ("so_far", Ingested),
    ]


OnAnswer = ctypes.CFUNCTYPE(c_bool, c_void_p, c_char_p)
OnIngest = ctypes.CFUNCTYPE(c_bool, c_void_p, POINTER(IngestEvent))

Handle = c_void_p
Why = c_char * WHY_MAX

# The functions that are used here; each gives a status but those that free.
SIGNATURES: dict[str, tuple[Any, list[Any]]] = {
    "shoal_version": (c_char_p, []),
    "shoal_open": (c_int, [c_char_p, POINTER(Options), POINTER(Handle), Why]),
    "shoal_close": (None, [Handle]),
    "shoal_id_parse": (c_int, [c_char_p, POINTER(Id)]),
    "shoal_id_print": (None, [POINTER(Id), c_char * 37]),
    "shoal_call": (c_int, [Handle, c_char_p, c_char_p, c_char_p, POINTER(c_void_p), Why]),
    "shoal_text_free": (None, [c_void_p]),
    "shoal_snapshot_create": (c_int, [Handle, c_char_p, POINTER(c_void_p), Why]),
    "shoal_snapshot_restore": (c_int, [Handle, c_char_p, c_char_p, Why]),
    "shoal_snapshot_delete": (c_int, [Handle, c_char_p, Why]),
    "shoal_upsert": (c_int, [Handle, c_char_p, POINTER(Points), Why]),
    "shoal_search": (c_int, [Handle, c_char_p, POINTER(Search), POINTER(POINTER(Hits)), Why]),
    "shoal_get": (
        c_int,
        [Handle, c_char_p, POINTER(Id), c_size_t, c_bool, c_bool, POINTER(POINTER(Hits)), Why],
    ),
    "shoal_hits_free": (None, [POINTER(Hits)]),
    "shoal_ask": (c_int, [Handle, c_char_p, c_char_p, OnAnswer, c_void_p, Why]),
    "shoal_ingest": (
        c_int,
        [Handle, c_char_p, POINTER(Ingest), OnIngest, c_void_p, POINTER(Ingested), Why],
    ),
}


def _load() -> ctypes.CDLL:
    """SHOAL_LIBRARY names another libshoal-embedded.so than the one in the package."""
    path = os.environ.get("SHOAL_LIBRARY") or str(NATIVE / "lib" / "libshoal-embedded.so")
    library = ctypes.CDLL(path)
    for name, (result, arguments) in SIGNATURES.items():
        function = getattr(library, name)
        function.restype, function.argtypes = result, arguments
    return library


lib = _load()


def check(status: int, why: ctypes.Array[c_char]) -> None:
    """Raises what a call of libshoal failed with."""
    if status != 0:
        raise errors.of(status, why.value.decode(errors="replace"))


def text(value: str | None) -> bytes | None:
    return None if value is None else value.encode()


# --- workers ------------------------------------------------------------------------------------


_idle: list[_Worker] = []


class _Worker(threading.Thread):
    """Runs one call after the other. A daemon, so that a server that hangs does not keep a program
    from ending."""

    def __init__(self) -> None:
        super().__init__(name="shoal", daemon=True)
        self.jobs: queue.SimpleQueue[Callable[[], None]] = queue.SimpleQueue()
        self.start()

    def run(self) -> None:
        while True:
            self.jobs.get()()
            _idle.append(self)


os.register_at_fork(after_in_child=_idle.clear)  # threads do not come along


class _Result:
    """What a call on a worker came to."""

    def __init__(self) -> None:
        self.value: Any = None
        self.error: BaseException | None = None
        self.done = threading.Lock()
        self.done.acquire()


def start(call: Callable[[], Any]) -> _Result:
    """Runs the call on a worker; ``wait`` gives its result."""
    result = _Result()

    def run() -> None:
        try:
            result.value = call()
        except BaseException as error:  # noqa: BLE001 - raised where it is waited for
            result.error = error
        result.done.release()

    try:
        worker = _idle.pop()
    except IndexError:
        worker = _Worker()
    worker.jobs.put(run)
    return result


def wait(result: _Result) -> Any:
    # A signal that comes just before the wait does not end it: so it begins anew each second.
    while not result.done.acquire(timeout=1):
        pass
    result.done.release()
    if result.error is not None:
        raise result.error
    return result.value


def interruptible(call: Callable[[], T]) -> T:
    """The call's result. On the main thread Ctrl-C ends the wait; the call then ends by itself."""
    if threading.current_thread() is not threading.main_thread():
        return call()
    value: T = wait(start(call))
    return value


# --- a handle -----------------------------------------------------------------------------------

# What a server says while it fetches a model. Nothing was done then; a fetch that fails says why.
MODEL_COMES = " is not ready yet: "
MODEL_LOOK_S = 0.25


class _Open:
    """An open ``struct shoal``, and how many calls use it."""

    def __init__(self) -> None:
        self.handle = Handle()
        self.process = os.getpid()
        self.idle = threading.Condition()
        self.calls = 0
        self.is_closed = False

    def close(self) -> None:
        """Unless it is in use, or belongs to the process that this one was forked from."""
        with self.idle:
            is_mine = self.calls == 0 and not self.is_closed and self.process == os.getpid()
            self.is_closed = True
        if is_mine:
            lib.shoal_close(self.handle)


class Connection:
    """A database that is open. Any number of threads may use it."""

    def __init__(self, url: str, timeout: float, api_key: str | None) -> None:
        self._open = _Open()
        options = Options(int(timeout * 1000), text(api_key))

        def open_it() -> None:
            why = Why()
            status = lib.shoal_open(url.encode(), options, ctypes.byref(self._open.handle), why)
            check(status, why)

        interruptible(open_it)
        self._unused = weakref.finalize(self, self._open.close)  # also when the program ends

    def close(self) -> None:
        """Waits for the calls under way. To close it again does nothing."""
        with self._open.idle:
            while self._open.calls > 0:
                self._open.idle.wait()
        if self._unused.detach() is not None:
            interruptible(self._open.close)

    def __enter__(self) -> c_void_p:
        """For the time of one call: it is not closed meanwhile."""
        if self._open.process != os.getpid():
            raise errors.InvalidRequest("another process has opened it: open it again in this one")
        with self._open.idle:
            if self._open.is_closed:
                raise errors.InvalidRequest("it is closed")
            self._open.calls += 1
        return self._open.handle

    def __exit__(self, *_: object) -> None:
        with self._open.idle:
            self._open.calls -= 1
            self._open.idle.notify_all()

    def call(self, method: str, path: str, body: object | None = None) -> Any:
        """The ``result`` of a request of the HTTP API."""
        sent = None if body is None else json.dumps(body).encode()
        return self.answer("shoal_call", method.encode(), path.encode(), sent)

    def run(self, function: str, *words: bytes | None) -> None:
        """Calls a function of libshoal."""

        def run() -> None:
            why = Why()
            with self as handle:
                check(getattr(lib, function)(handle, *words, why), why)

        interruptible(run)

    def answer(self, function: str, *words: bytes | None) -> Any:
        """The ``result`` of a function of libshoal that answers as the HTTP API does. It waits for
        a model that is being fetched."""

        def run() -> bytes:
            answer, why = c_void_p(), Why()
            with self as handle:
                status = getattr(lib, function)(handle, *words, ctypes.byref(answer), why)
            check(status, why)
            try:
                return ctypes.string_at(answer.value or 0)
            finally:
                lib.shoal_text_free(answer)

        while True:
            try:
                return json.loads(interruptible(run)).get("result")
            except errors.Unavailable as error:
                if MODEL_COMES not in str(error):
                    raise
            time.sleep(MODEL_LOOK_S)


class Events(Iterator[T]):
    """What a long call tells while it runs. Who stops listening ends the call."""

    def __init__(self, call: Callable[[Callable[[T], bool]], Any]) -> None:
        self._told: queue.SimpleQueue[T | None] = queue.SimpleQueue()
        self._is_canceled = False

        def tell(event: T) -> bool:
            self._told.put(event)
            return not self._is_canceled

        def run() -> Any:
            try:
                return call(tell)
            finally:
                self._told.put(None)

        self._result = start(run)

    def __next__(self) -> T:
        event = self._next()
        if event is None:
            self._told.put(None)
            wait(self._result)
            raise StopIteration
        return event

    def _next(self) -> T | None:
        while True:
            try:
                return self._told.get(timeout=1)  # as in wait()
            except queue.Empty:
                pass

    def result(self) -> Any:
        """Of the call, which has ended."""
        return wait(self._result)

    def cancel(self) -> None:
        self._is_canceled = True
