"""libshoal by ctypes: its structs, its functions, and calls that Ctrl-C can end.

A call of C cannot be interrupted, and Python handles signals on the main thread alone. So calls of
the main thread run on a worker, while the main thread waits in a way that it can be woken from.
Only reads of a directory are first tried on the main thread itself (``Connection.read``).
"""

from __future__ import annotations

import contextlib
import ctypes
import os
import queue
import shutil
import threading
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
    _fields_ = [
        ("timeout_ms", c_uint32),
        ("api_key", c_char_p),
        ("providers", c_char_p),
        ("model", c_char_p),
        ("no_local_models", c_bool),
    ]


class User(ctypes.Structure):
    _fields_ = [
        ("tenant", c_char_p),
        ("name", c_char_p),
        ("groups", POINTER(c_char_p)),
        ("groups_len", c_size_t),
    ]


class Id(ctypes.Structure):
    _fields_ = [("is_uuid", c_bool), ("number", c_uint64), ("uuid", c_uint8 * 16)]


class Vectors(ctypes.Structure):
    _fields_ = [
        ("name", c_char_p),
        ("kind", c_int),
        ("dim", c_uint32),
        ("present", POINTER(c_bool)),
        ("values", POINTER(c_char)),  # A slice of such a pointer is bytes.
        ("indices", POINTER(c_uint32)),
        ("offsets", POINTER(c_uint64)),
    ]


class Block(ctypes.Structure):
    _fields_ = [
        ("len", c_size_t),
        ("ids", POINTER(c_char)),
        ("vectors", POINTER(Vectors)),
        ("vectors_len", c_size_t),
        ("payloads", POINTER(c_char_p)),
        ("shard_keys", POINTER(c_char_p)),
    ]


class Result(Block):
    """It begins with its block."""

    _fields_ = [
        ("starts", POINTER(c_size_t)),
        ("scores", POINTER(c_float)),
        ("versions", POINTER(c_uint64)),
        ("shards_asked", c_uint32),
        ("shards_answered", c_uint32),
        ("more", c_bool),
        ("next", Id),
    ]


class Write(ctypes.Structure):
    _fields_ = [("operation_id", c_char_p), ("wait", c_bool)]


class Select(ctypes.Structure):
    _fields_ = [
        ("with_payload", c_bool),
        ("with_vectors", c_bool),
        ("vector_name", c_char_p),
        ("shard_key", c_char_p),
    ]


class Page(ctypes.Structure):
    _fields_ = [("offset", c_char_p), ("limit", c_uint32), ("filter", c_char_p)]


class Search(ctypes.Structure):
    _fields_ = [
        ("vector", c_char_p),  # the bytes of its floats, or their address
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


class Labels(ctypes.Structure):
    _fields_ = [("metadata", c_char_p), ("readers", c_char_p)]


class Ingest(ctypes.Structure):
    _fields_ = [
        ("paths", POINTER(c_char_p)),
        ("paths_len", c_size_t),
        ("sync", c_bool),
        ("shard_key", c_char_p),
        ("shards", c_uint32),
        ("flags", c_uint32),
        ("include", c_char_p),
        ("exclude", c_char_p),
        ("labels", Labels),
        ("encoding", c_char_p),
    ]


class Fields(ctypes.Structure):
    _fields_ = [
        ("title", c_char_p),
        ("source", c_char_p),
        ("expires_at", c_char_p),
        ("ttl_s", c_uint32),
        ("allow_empty", c_bool),
        ("if_version", POINTER(c_uint64)),
        ("vector", POINTER(ctypes.c_float)),
        ("dim", c_uint32),
    ]


class Document(ctypes.Structure):
    _fields_ = [
        ("id", c_char_p),
        ("type", c_char_p),
        ("text", c_char_p),
        ("bytes", c_char_p),
        ("len", c_size_t),
        ("path", c_char_p),
        ("stream", c_void_p),
        ("labels", Labels),
        ("original", c_char_p),
        ("fields", Fields),
    ]


class Add(ctypes.Structure):
    _fields_ = [
        ("documents", POINTER(Document)),
        ("len", c_size_t),
        ("shard_key", c_char_p),
        ("flags", c_uint32),
        ("encoding", c_char_p),
    ]


class Rows(ctypes.Structure):
    _fields_ = [
        ("lines", c_char_p),
        ("len", c_size_t),
        ("id", c_char_p),
        ("text", c_char_p),
        ("title", c_char_p),
        ("type", c_char_p),
    ]


class Mirror(ctypes.Structure):
    _fields_ = [
        ("set", c_char_p),
        ("records", POINTER(Document)),
        ("len", c_size_t),
        ("rows", POINTER(Rows)),
        ("folder", c_char_p),
        ("link", c_char_p),
        ("include", c_char_p),
        ("exclude", c_char_p),
        ("labels", Labels),
        ("allow_empty", c_bool),
        ("shard_key", c_char_p),
        ("flags", c_uint32),
        ("encoding", c_char_p),
    ]


class Mirrored(ctypes.Structure):
    _fields_ = [
        (name, c_uint64) for name in ("added", "replaced", "unchanged", "deleted", "failed")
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
        ("note", c_int),
    ]


class LastError(ctypes.Structure):
    _fields_ = [("cause", c_char_p), ("retry_after_s", c_uint32)]


class Embedding(ctypes.Structure):
    _fields_ = [("texts", POINTER(c_char_p)), ("len", c_size_t), ("is_query", c_bool)]


OnEmbedding = ctypes.CFUNCTYPE(c_bool, c_void_p, POINTER(Embedding))


class Embedder(ctypes.Structure):
    _fields_ = [("name", c_char_p), ("dim", c_uint32), ("embed", OnEmbedding), ("arg", c_void_p)]


OnAnswer = ctypes.CFUNCTYPE(c_bool, c_void_p, c_char_p)
OnIngest = ctypes.CFUNCTYPE(c_bool, c_void_p, POINTER(IngestEvent))

Handle = c_void_p
Why = c_char * WHY_MAX
Out = POINTER(c_void_p)

# The functions that are used here; each gives a status but those that free.
SIGNATURES: dict[str, tuple[Any, list[Any]]] = {
    "shoal_version": (c_char_p, []),
    "shoal_last_error": (LastError, []),
    "shoal_open": (c_int, [c_char_p, POINTER(Options), POINTER(Handle), Why]),
    "shoal_share": (c_int, [Handle, c_uint32, POINTER(Handle), Why]),
    "shoal_acting_for": (c_int, [Handle, POINTER(User), POINTER(Handle), Why]),
    "shoal_with_embedder": (c_int, [Handle, POINTER(Embedder), POINTER(Handle), Why]),
    "shoal_embedding_rows": (c_void_p, [POINTER(Embedding), c_uint32]),
    "shoal_close": (None, [Handle]),
    "shoal_id_parse": (c_int, [c_char_p, POINTER(Id)]),
    "shoal_call": (c_int, [Handle, c_char_p, c_char_p, c_char_p, POINTER(c_void_p), Why]),
    "shoal_text_free": (None, [c_void_p]),
    "shoal_eval": (c_int, [c_void_p, Out, Out, Why]),
    "shoal_snapshot_create": (c_int, [Handle, c_char_p, c_bool, POINTER(c_void_p), Why]),
    "shoal_snapshot_verify": (c_int, [Handle, POINTER(c_void_p), Why]),
    "shoal_snapshot_restore": (c_int, [Handle, c_char_p, c_char_p, Why]),
    "shoal_snapshot_delete": (c_int, [Handle, c_char_p, Why]),
    "shoal_upsert_block": (c_int, [Handle, c_char_p, POINTER(Block), POINTER(Write), Why]),
    "shoal_get_block": (c_int, [Handle, c_char_p, c_char_p, c_size_t, POINTER(Select), Out, Why]),
    "shoal_scroll_block": (c_int, [Handle, c_char_p, POINTER(Page), POINTER(Select), Out, Why]),
    "shoal_search_batch": (c_int, [Handle, c_char_p, POINTER(Search), c_size_t, Out, Why]),
    "shoal_result_free": (None, [c_void_p]),
    "shoal_partial": (c_int, [Handle, POINTER(Handle), Why]),
    "shoal_ask": (c_int, [Handle, c_char_p, c_char_p, c_uint32, OnAnswer, c_void_p, Why]),
    "shoal_add": (
        c_int,
        [Handle, c_char_p, POINTER(Add), OnIngest, c_void_p, POINTER(Ingested), Why],
    ),
    "shoal_mirror": (
        c_int,
        [Handle, c_char_p, POINTER(Mirror), OnIngest, c_void_p, POINTER(Mirrored), Why],
    ),
    "shoal_ingest": (
        c_int,
        [Handle, c_char_p, POINTER(Ingest), OnIngest, c_void_p, POINTER(Ingested), Why],
    ),
}


#: OpenBLAS starts a thread for each core when it is loaded, and each spins for 2 to the power of
#: this many cycles: by default for a tenth of a second. Shoal never gives them work.
BLAS_SPIN = "OPENBLAS_THREAD_TIMEOUT"


def _load(path: str) -> ctypes.CDLL:
    is_set = BLAS_SPIN in os.environ
    os.environ.setdefault(BLAS_SPIN, "4")
    try:
        library = ctypes.CDLL(path)
    finally:
        if not is_set:
            del os.environ[BLAS_SPIN]
    for name, (result, arguments) in SIGNATURES.items():
        function = getattr(library, name)
        function.restype, function.argtypes = result, arguments
    return library


# SHOAL_LIBRARY names another libshoal-embedded.so than the one in the package.
_named = os.environ.get("SHOAL_LIBRARY") or str(NATIVE / "lib" / "libshoal-embedded.so")
lib = _load(_named)
_file = Path(_named).resolve()
#: The programs that were built with the library.
PROGRAMS = _file.parents[1] / "bin"
MFD_CLOEXEC = 1


class _Threads:
    """Which process has had the library start threads."""

    process: int | None = None
    copies = 0
    lock = threading.Lock()


os.register_at_fork(after_in_child=lambda: setattr(_Threads, "lock", threading.Lock()))


def prepare_threads() -> None:
    """To be called before the library starts threads, as it does for shoal:// and a directory.

    After a fork the library's state tells of threads that are gone, and NNG cannot be started a
    second time. So a forked process loads a copy of the library, whose state is new. Where the
    system forbids that, the first one stays, and refuses what it cannot do.
    """
    with _Threads.lock:
        if _Threads.process not in (None, os.getpid()):
            with contextlib.suppress(OSError):
                _load_copy()
        _Threads.process = os.getpid()


def _load_copy() -> None:
    _Threads.copies += 1
    # A Python that was built for old systems, as conda's is, lacks os.memfd_create.
    memory = ctypes.CDLL(None, use_errno=True).memfd_create(b"libshoal", MFD_CLOEXEC)
    if memory < 0:
        raise OSError(ctypes.get_errno(), "memfd_create")
    with open(memory, "wb") as copy, _file.open("rb") as original:
        shutil.copyfileobj(original, copy)
        copy.flush()
        # The loader takes a name that it has seen for the same library, so each copy gets another.
        fresh = _load(f"/proc/self/fd/{'./' * _Threads.copies}{copy.fileno()}")
    for name in SIGNATURES:
        setattr(lib, name, getattr(fresh, name))
    # The copy lies in no folder, so it is told where its programs are (base/sibling.c).
    for variable, name in ("SHOAL_SHOALD", "shoald"), ("SHOAL_EXTRACT", "shoal-extract"):
        for folder in "../bin", "../libexec/shoal", "../../bin", "../../libexec/shoal":
            program = (_file.parent / folder / name).resolve()
            if not os.environ.get(variable) and program.exists():
                os.environ[variable] = str(program)


def check(status: int, why: ctypes.Array[c_char]) -> None:
    """Raises what a call of libshoal failed with, on the thread that has made the call."""
    if status != 0:
        last = lib.shoal_last_error()
        said = why.value.decode(errors="replace")
        raise errors.of(status, said, last.cause.decode(), last.retry_after_s)


def text(value: str | None) -> bytes | None:
    return None if value is None else value.encode()


def chars(memory: Any) -> Any:
    """A pointer to bytes, which it keeps alive, or to an address."""
    return ctypes.cast(c_char_p(memory), POINTER(c_char))


# --- workers ------------------------------------------------------------------------------------


#: So many workers are kept without a job. Others end after theirs.
IDLE_MAX = 16
_idle: list[_Worker] = []


class Cancellation:
    """Tells a call on a worker that nobody waits for it any more. It extends to the calls that this
    one starts."""

    def __init__(self) -> None:
        self._outer = _running.cancellation
        self._is_set = False

    def set(self) -> None:
        self._is_set = True

    def is_set(self) -> bool:
        return self._is_set or (self._outer is not None and self._outer.is_set())


class _Running(threading.local):
    cancellation: Cancellation | None = None


_running = _Running()


def is_canceled() -> bool:
    """Whether the call that this thread runs was cancelled."""
    return _running.cancellation is not None and _running.cancellation.is_set()


def run_under(cancellation: Cancellation, call: Callable[[], T]) -> T:
    outer, _running.cancellation = _running.cancellation, cancellation
    try:
        return call()
    finally:
        _running.cancellation = outer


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
            if len(_idle) >= IDLE_MAX:
                return
            _idle.append(self)


os.register_at_fork(after_in_child=_idle.clear)  # threads do not come along


class _Result:
    """What a call on a worker came to."""

    def __init__(self) -> None:
        self.value: Any = None
        self.error: BaseException | None = None
        self.done = threading.Lock()
        self.done.acquire()


def start(call: Callable[[], Any], then: Callable[[], None] = lambda: None) -> _Result:
    """Runs the call on a worker; ``wait`` gives its result. ``then`` runs once that is there."""
    result = _Result()

    def run() -> None:
        try:
            result.value = call()
        except BaseException as error:  # noqa: BLE001 - raised where it is waited for
            result.error = error
        result.done.release()
        then()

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


class Events(Iterator[T]):
    """What a long call tells while it runs. Who stops listening ends the call."""

    def __init__(self, call: Callable[[Callable[[T], bool]], Any]) -> None:
        self._told: queue.SimpleQueue[T | None] = queue.SimpleQueue()
        self._cancellation = Cancellation()
        #: Called on the teller's thread whenever ``is_ready`` may have become true.
        self.wakers: list[Callable[[], None]] = []

        def put(event: T | None) -> None:
            self._told.put(event)
            for wake in tuple(self.wakers):
                wake()

        def tell(event: T) -> bool:
            put(event)
            return not self._cancellation.is_set()

        def run() -> Any:
            return run_under(self._cancellation, lambda: call(tell))

        self._result = start(run, lambda: put(None))

    def is_ready(self) -> bool:
        """Whether ``next`` returns without a wait."""
        return not self._told.empty()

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

    def join(self) -> None:
        """Waits for the end of the call, whatever its outcome, and drops its events."""
        while self._next() is not None:
            pass
        self._told.put(None)

    def cancel(self) -> None:
        self._cancellation.set()
