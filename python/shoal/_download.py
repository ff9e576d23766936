"""The progress line of a call that waits for a model's download. libshoal does the waiting."""

from __future__ import annotations

import ctypes
import shutil
import sys
import threading
from typing import Self

from ._library import is_canceled, lib


def _is_terminal() -> bool:
    return sys.stderr is not None and sys.stderr.isatty()


def is_watched() -> bool:
    """Whether somebody looks on: in a notebook or on a terminal."""
    return _is_terminal() or "ipykernel" in sys.modules


def _write(text: str) -> None:
    if sys.stderr is not None:
        print(text, end="", file=sys.stderr, flush=True)


def say(text: str) -> None:
    _write(f"shoal: {text}\n")


class Progress:
    """One line on standard error. Where somebody looks on, it is written over, and erased at the
    end. A log gets it once."""

    def __init__(self) -> None:
        self._is_logged = False
        self._width = 0

    def show(self, state: str) -> None:
        if is_watched():
            line = f"shoal: {state}"
            if _is_terminal():  # A line that wraps cannot be written over.
                line = line[: shutil.get_terminal_size().columns - 1]
            _write("\r" + line.ljust(self._width))
            self._width = len(line)
        elif not self._is_logged:
            say(f"waiting for the models of this call; {state}")
            self._is_logged = True

    def end(self) -> None:
        if self._width > 0:
            _write("\r" + " " * self._width + "\r")
        self._is_logged, self._width = False, 0

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.end()


class _CallProgress(Progress, threading.local):
    """That of the call which a thread runs."""


_progress = _CallProgress()
_OnDownload = ctypes.CFUNCTYPE(ctypes.c_bool, ctypes.c_void_p, ctypes.c_char_p)


def _on_download(_: object, state: bytes | None) -> bool:
    if state is None:
        _progress.end()
    elif not is_canceled():
        _progress.show(state.decode(errors="replace"))
    return not is_canceled()


_callback = _OnDownload(_on_download)  # libshoal keeps its address.
lib.shoal_on_download.restype = None
lib.shoal_on_download(_callback, None)
