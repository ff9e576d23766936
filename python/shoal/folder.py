"""Folders of files, which are indexed by the process that the command line uses too.

``shoal folders open`` stays beside the program. Before each call it brings the index up to date
and tells where that process is, so a call gets over its replacement.
"""

from __future__ import annotations

import contextlib
import json
import os
import subprocess
import threading
import weakref
from collections.abc import Sequence
from typing import Any, Self

from . import _download, _library, _publication
from ._connection import Connection
from .database import Collection
from .errors import InvalidRequest, NotFound, Unavailable

Patterns = str | Sequence[str]
#: The exit status of a command that was used wrongly.
USAGE = 2


class _Command:
    """A running ``shoal folders open``, whose notes go on to standard error."""

    def __init__(self, arguments: list[str]) -> None:
        self._process = subprocess.Popen(
            [_library.PROGRAMS / "shoal", "folders", "open", *arguments],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            encoding="utf-8",
            errors="replace",
            start_new_session=True,  # Ctrl-C in a notebook is meant for a cell.
        )
        self.owner = os.getpid()
        self._is_new = True
        self._last_note = "the command `shoal` has ended"
        self._relay = threading.Thread(target=self._relay_notes, daemon=True)
        self._relay.start()

    def _relay_notes(self) -> None:
        assert self._process.stderr is not None
        with self._process.stderr as notes:
            for note in notes:
                self._last_note = note.strip().removeprefix("shoal: ")
                _download.say(self._last_note)

    def address(self) -> dict[str, str]:
        """Waits until the words of all files are stored."""
        assert self._process.stdin is not None and self._process.stdout is not None
        if not self._is_new:
            with contextlib.suppress(BrokenPipeError):  # Its last note tells why it has ended.
                os.write(self._process.stdin.fileno(), b"\n")
        self._is_new = False
        line = self._process.stdout.readline()
        if line:
            return dict(json.loads(line))
        self._relay.join()
        raise (InvalidRequest if self._process.wait() == USAGE else Unavailable)(self._last_note)

    def end(self) -> None:
        assert self._process.stdin is not None and self._process.stdout is not None
        self._process.stdin.close()
        self._process.stdout.close()
        if self.owner == os.getpid():
            self._process.terminate()
            self._process.wait()


class Folder(Collection):
    """Files that are searched and asked as they are now. Methods that would store are refused."""

    def __init__(self, arguments: list[str], timeout: float) -> None:
        self._arguments, self._timeout = arguments, timeout
        self._lock = threading.Lock()
        self._is_closed = False
        self._address: dict[str, str] = {}
        self._start()
        self._connected()

    def _start(self) -> None:
        self._command = _Command(self._arguments)
        self._end = weakref.finalize(self, self._command.end)

    def _connected(self) -> Connection:
        with self._lock:
            if self._is_closed:
                raise InvalidRequest("it is closed")
            if not self._end.alive or self._command.owner != os.getpid():
                self._end()
                self._start()
            try:
                address = self._command.address()
            except BaseException:
                self._end()  # The next call must not take a late reply for its own.
                raise
            if address != self._address:
                connection = Connection(address["http"], self._timeout, address["key"])
                super().__init__(connection, address["collection"])
                self._address = address
            return self._connection

    def publish(
        self,
        address: str | os.PathLike[str],
        *,
        force: bool = False,
        grace: float | None = None,
        key_file: str | os.PathLike[str] | None = None,
    ) -> dict[str, Any]:
        """Waits until all files are embedded, and publishes them as ``shoal publish`` does."""
        request = _publication.request_of(address, force, grace)
        words = [word for word in self._arguments if not word.startswith("--model=")]
        options = ["--json", *(word for word in words if word.startswith("--"))]
        options += ["--force"] if force else []
        options += [] if grace is None else [f"--grace={request['grace_s']}s"]
        options += [] if key_file is None else [f"--key-file={os.path.expanduser(key_file)}"]
        paths = [word for word in words if not word.startswith("--")]
        done = subprocess.run(
            [_library.PROGRAMS / "shoal", "publish", *paths, request["address"], *options],
            capture_output=True,
            encoding="utf-8",
            errors="replace",
            check=False,
        )
        notes = [note.removeprefix("shoal: ") for note in done.stderr.splitlines()]
        if done.returncode != 0:
            refusal = InvalidRequest if done.returncode == USAGE else Unavailable
            raise refusal(notes[-1] if notes else "the command `shoal` has ended")
        for note in notes:
            _download.say(note)
        return dict(json.loads(done.stdout))

    def close(self) -> None:
        """The index stays, and its process ends when it is idle."""
        with self._lock:
            self._is_closed = True
            self._connection.close()
            self._end()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


def open_folder(
    *paths: str | os.PathLike[str],
    include: Patterns = (),
    exclude: Patterns = (),
    wait: bool = False,
    model: str | None = None,
    timeout: float = 60,
    encoding: str | None = None,
) -> Folder:
    """Opens folders or files as ``shoal ask ./notes`` does, and writes nothing into them.

    :param include: only files that match one of these patterns, such as ``"*.pdf"``.
    :param exclude: no files that match one of these.
    :param wait: whether each call waits for all vectors and scans, and not only for the words.
    :param model: the language model, as ``shoald --model`` takes it.
    :param timeout: seconds until a request fails. Reading the files may take longer.
    :param encoding: of files that are not UTF-8 and declare none. By default it is guessed.
    """
    if not paths or not all(map(os.fspath, paths)):
        raise InvalidRequest("a folder or a file is needed")
    arguments = [os.path.abspath(os.path.expanduser(path)) for path in paths]
    for path in arguments:
        if not os.path.exists(path):
            raise NotFound(f"there is no folder or file {path}")
    for option, given in (
        ("--include", include),
        ("--exclude", exclude),
        ("--model", model or ()),
        ("--encoding", encoding or ()),
    ):
        arguments += [f"{option}={one}" for one in ([given] if isinstance(given, str) else given)]
    return Folder([*arguments, "--wait"] if wait else arguments, timeout)
