"""A connection that has no handle of its own, and borrows one for each call."""

from __future__ import annotations

import contextlib
import threading
from collections.abc import Callable, Hashable
from ctypes import c_void_p

from ._connection import Connection
from .errors import InvalidRequest


class _Calls(threading.local):
    """The calls that a thread is in, the innermost last."""

    def __init__(self) -> None:
        self.stack: list[contextlib.AbstractContextManager[c_void_p]] = []


_calls = _Calls()


class DelegatingConnection(Connection):
    def __init__(self, url: str) -> None:
        self.url = url
        self._is_closed = False

    def _borrow(self) -> contextlib.AbstractContextManager[c_void_p]:
        """Gives the handle for the time of one call."""
        raise NotImplementedError

    def close(self) -> None:
        self._is_closed = True

    def __enter__(self) -> c_void_p:
        if self._is_closed:
            raise InvalidRequest("it is closed")
        call = self._borrow()
        handle = call.__enter__()
        _calls.stack.append(call)
        return handle

    def __exit__(self, _kind: object, error: object, _trace: object) -> None:
        """The error is passed on, since the lender may add to its message."""
        failure = error if isinstance(error, BaseException) else None
        _calls.stack.pop().__exit__(None if failure is None else type(failure), failure, None)

    def read[T](self, kind: Hashable, call: Callable[[c_void_p], T]) -> T:
        return self.using_handle(call)
