"""An open database: its handle of libshoal, for threads, for a second opening and after a fork.

A directory has one engine in a process, however often it is opened. The engine ends with the last
of its connections. A forked process has none of its parent's threads: it connects to a server anew,
and has no use of a directory that its parent has open.
"""

from __future__ import annotations

import contextlib
import ctypes
import json
import os
import threading
import time
import warnings
import weakref
from collections.abc import Callable, Hashable, Iterator
from ctypes import byref, c_void_p
from typing import Any

from . import _library
from ._arrays import to_json
from ._library import Handle, Options, Why, check, interruptible, lib, text
from .errors import CANCELED, Error, InvalidRequest, RateLimited, TimedOut, Unavailable, of

FILE = "file://"
REPLACED = "its directory was deleted or moved while it was open; open it again"
LOCKED_FILES = ("log.mdb", "catalog.mdb", "state.mdb")
#: The main thread runs a read of a directory itself for so long. Ctrl-C waits meanwhile.
INLINE_MS = 200
#: A read that ends within this time is run on the main thread again.
QUICK_S = 0.02
SLOW_MAX = 1024


def _answer(handle: c_void_p, function: str, *words: bytes | bool | None) -> Any:
    """The ``result`` of a function of libshoal that answers as the HTTP API does."""
    answer, why = c_void_p(), Why()
    check(getattr(lib, function)(handle, *words, byref(answer), why), why)
    try:
        reply = json.loads(ctypes.string_at(answer.value or 0))
    finally:
        lib.shoal_text_free(answer)
    if "warning" in reply:
        warnings.warn(reply["warning"], stacklevel=2)
    result = reply.get("result")
    if isinstance(result, dict) and "passages" in result:
        for beside in reply.keys() & {"coverage", "warning"}:
            result.setdefault(beside, reply[beside])
    return result


@contextlib.contextmanager
def reading(connection: Connection, partial: bool) -> Iterator[c_void_p]:
    """The handle for one search, which with ``partial`` may go on without some shards."""
    with connection as whole:
        if not partial:
            yield whole
            return
        handle, why = Handle(), Why()
        check(lib.shoal_partial(whole, byref(handle), why), why)
        try:
            yield handle
        finally:
            lib.shoal_close(handle)


def _open_handle(url: str, options: Options) -> c_void_p:
    if not url.startswith(("http://", "https://")):
        _library.prepare_threads()
    handle, why = Handle(), Why()
    check(lib.shoal_open(os.fsencode(url), options, byref(handle), why), why)
    return handle


def _identity(path: str) -> tuple[int, int] | None:
    """Tells a database from another that has taken its place, under whatever name it is opened."""
    try:
        log = os.stat(os.path.join(path, "log.mdb"))
    except OSError:
        return None
    return log.st_dev, log.st_ino


def _choice_of(options: Options) -> tuple[bytes | None, bool, bytes | None]:
    return options.providers, options.no_local_models, options.model


class _Engine:
    """The engine of a directory, and the handles that share it."""

    def __init__(self, url: str, options: Options) -> None:
        self.handle = _open_handle(url, options)
        self.models = _choice_of(options)
        self.path = os.path.realpath(url.removeprefix(FILE))
        self.identity = _identity(self.path)
        self.users: list[_Open] = []

    def is_replaced(self) -> bool:
        return _identity(self.path) != self.identity


# The lock guards the list, and is held while an engine starts or ends. It is re-entrant because the
# garbage collector may close a connection at any time.
_engines: list[_Engine] = []
_lock = threading.RLock()


def _after_fork() -> None:
    """Lets go of the parent's locked files, which would stay locked if the parent were killed."""
    global _lock
    _lock = threading.RLock()
    folders = tuple(engine.path + os.sep for engine in _engines)
    for engine in _engines:
        for user in engine.users:
            user.inline = Handle()
    _engines.clear()
    with contextlib.suppress(OSError):
        for number in os.listdir("/proc/self/fd") if folders else ():
            with contextlib.suppress(OSError):  # the listing's own descriptor is gone
                name = os.readlink(f"/proc/self/fd/{number}")
                if name.startswith(folders) and os.path.basename(name) in LOCKED_FILES:
                    os.close(int(number))


os.register_at_fork(after_in_child=_after_fork)


class _Open:
    """An open ``struct shoal``, and how many calls use it."""

    def __init__(self) -> None:
        self.handle = Handle()
        self.engine: _Engine | None = None
        self.process = os.getpid()
        self.idle = threading.Condition()
        self.calls = 0
        #: Why it takes no more calls; empty while it does.
        self.refusal = ""
        #: The handle of a directory for reads on the main thread, with a short timeout.
        self.inline = Handle()
        #: Such a read holds this lock and is not counted, since Ctrl-C could come between a count
        #: and its end. It is re-entrant, since a signal's handler may close the handle meanwhile.
        self.inline_lock = threading.RLock()
        #: The kinds of reads that have taken too long for that.
        self.slow: set[Hashable] = set()

    def open(self, url: str, options: Options) -> None:
        if not url.startswith(FILE + "/") or options.api_key is not None:
            self.handle = _open_handle(url, options)
            return
        path = os.path.realpath(url.removeprefix(FILE))
        # The engine of a directory that was deleted or moved would disturb the next one.
        for old in [e for e in _engines if e.is_replaced()]:
            for user in list(old.users):
                user.stop_calls(REPLACED)
                user.free()
        with _lock:
            identity = _identity(path)
            engine = next((e for e in _engines if e.identity == identity and identity), None)
            if engine is not None:
                if engine.models != _choice_of(options):
                    raise InvalidRequest(
                        "this process has the directory open with other providers or "
                        "local_models, or another model; give the same ones, or close it first"
                    )
                engine.users.append(self)
            if engine is None or engine not in _engines:  # the collector may just have ended it
                engine = _Engine(url, options)
                engine.users.append(self)
                _engines.append(engine)
            self.engine, why = engine, Why()
            check(lib.shoal_share(engine.handle, options.timeout_ms, byref(self.handle), why), why)
            if not 0 < options.timeout_ms < INLINE_MS:
                check(lib.shoal_share(engine.handle, INLINE_MS, byref(self.inline), why), why)

    def stop_calls(self, refusal: str) -> None:
        """Waits for the calls under way, and refuses those that come later."""
        with self.idle:
            while self.calls > 0:
                self.idle.wait()
            self.refusal = self.refusal or refusal
        with self.inline_lock:
            pass

    def explain(self, error: Error) -> None:
        if self.engine is not None and self.engine.is_replaced() and not self.refusal:
            error.args = (f"{error}: {REPLACED}",)

    def free(self) -> None:
        """No call is under way. To free it again does nothing."""
        with _lock if self.engine is not None else self.idle:
            handle, self.handle = self.handle, Handle()
            lib.shoal_close(handle)
            # A read that a signal has interrupted still has this object, and must find it empty.
            inline, self.inline.value = self.inline.value, None
            lib.shoal_close(inline)
            engine = self.engine
            if engine is not None and self in engine.users:
                engine.users.remove(self)
                if not engine.users:
                    _engines.remove(engine)
                    lib.shoal_close(engine.handle)

    def drop(self) -> None:
        """Closes what nobody refers to, or what is open when the program ends. A handle that is in
        use, or belongs to the process that this one was forked from, is left alone."""
        if self.process != os.getpid():
            return
        with self.idle:
            self.refusal = self.refusal or "it is closed"
            if self.calls > 0:
                return
        self.free()


class Connection:
    """A database that is open. Any number of threads may use it."""

    def __init__(
        self,
        url: str,
        timeout: float,
        api_key: str | None,
        *,
        providers: str | None = None,
        model: str | None = None,
        local_models: bool = True,
    ) -> None:
        self.url = url
        self._options = Options(
            int(timeout * 1000), text(api_key), text(providers), text(model), not local_models
        )
        interruptible(self._connect)

    def _connect(self) -> None:
        opened = _Open()
        weakref.finalize(self, opened.drop)  # also when the program ends
        opened.open(self.url, self._options)
        self._open = opened

    def close(self) -> None:
        """Waits for the calls under way. To close it again does nothing."""
        opened = self._open
        if opened.process != os.getpid():
            opened.refusal = "it is closed"
            return
        opened.stop_calls("it is closed")
        interruptible(opened.free)

    def as_itself(self) -> Connection:
        """The connection with the rights of its own key, whomever this one acts for."""
        return self

    def _reconnect(self) -> None:
        """Takes the place of a handle that came along from the parent process."""
        if self._open.refusal:
            raise InvalidRequest(self._open.refusal)
        if self.url.startswith(FILE):
            raise InvalidRequest(
                "another process has opened it, and a directory has one at a time: close it before "
                "the fork and open it again in this one, or open it with shared=True"
            )
        with _lock:
            if self._open.process != os.getpid():
                self._connect()

    def __enter__(self) -> c_void_p:
        """For the time of one call: it is not closed meanwhile."""
        if _library.is_canceled():
            raise of(CANCELED, "the call was cancelled")
        if self._open.process != os.getpid():
            self._reconnect()
        with self._open.idle:
            if self._open.refusal:
                raise InvalidRequest(self._open.refusal)
            self._open.calls += 1
        return self._open.handle

    def __exit__(self, _kind: object, error: object, _trace: object) -> None:
        with self._open.idle:
            self._open.calls -= 1
            self._open.idle.notify_all()
        if isinstance(error, Error):
            self._open.explain(error)

    def read[T](self, kind: Hashable, call: Callable[[c_void_p], T]) -> T:
        """The result of a call that only reads, and that Ctrl-C can end.

        Handing a call to a worker takes longer than most reads of a directory. So the main thread
        tries these itself, with a short timeout. One that takes longer is repeated on a worker, and
        later reads of that ``kind`` begin there, until one of them is quick.
        """
        opened = self._open
        if not opened.inline or threading.get_ident() != threading.main_thread().ident:
            return self.using_handle(call)
        if kind not in opened.slow:
            try:
                with opened.inline_lock:
                    if opened.refusal:
                        raise InvalidRequest(opened.refusal)
                    return call(opened.inline)
            except (TimedOut, Unavailable) as error:
                if isinstance(error, RateLimited):
                    raise
                if len(opened.slow) >= SLOW_MAX:
                    opened.slow.clear()
                opened.slow.add(kind)
            except Error as error:
                opened.explain(error)
                raise
        begun = time.monotonic()
        result = self.using_handle(call)
        if time.monotonic() - begun < QUICK_S:
            opened.slow.discard(kind)
        return result

    def using_handle[T](self, call: Callable[[c_void_p], T]) -> T:
        """The result of a call with the handle. For the main thread it runs on a worker."""

        def run() -> T:
            with self as handle:
                return call(handle)

        return interruptible(run)

    def call(self, method: str, path: str, body: object | None = None) -> Any:
        """The ``result`` of a request of the HTTP API."""
        sent = None if body is None else to_json(body)
        return self.answer("shoal_call", method.encode(), path.encode(), sent)

    def run(self, function: str, *words: bytes | bool | None) -> None:
        """Calls a function of libshoal."""
        why = Why()
        self.using_handle(lambda handle: check(getattr(lib, function)(handle, *words, why), why))

    def answer(self, function: str, *words: bytes | bool | None) -> Any:
        """The ``result`` of a function of libshoal that answers as the HTTP API does."""
        return self.using_handle(lambda handle: _answer(handle, function, *words))
