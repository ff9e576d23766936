"""A directory that several processes share through one shoald in the background.

The processes and the server know of each other by locks on the bytes of ``.shared/lock``, as the
commands on folders do (base/folder_lock.h). The kernel drops a lock with its last holder, so a
crash leaves nothing to clean up. The same file, which only its owner can read, has the server's
address and key. Each start draws a new key, so whoever takes the port later learns nothing of use.
"""

from __future__ import annotations

import contextlib
import fcntl
import hashlib
import json
import os
import re
import secrets
import struct
import subprocess
import threading
import time
import weakref
from collections.abc import Callable, Iterator
from pathlib import Path

from . import _library
from ._address import warn_among_files
from ._connection import FILE, REPLACED, Connection
from ._delegate import DelegatingConnection
from .errors import InvalidRequest, TimedOut, Unavailable

#: The bytes of ``enum folder_lock``. The server ends when somebody holds STOP.
USERS, SERVER, DOOR, STOP = 0, 1, 2, 5
#: Linux has these numbers everywhere. A Python that was built for an old C library lacks the names.
F_OFD_GETLK, F_OFD_SETLK, F_OFD_SETLKW = 36, 37, 38
FLOCK = struct.Struct("hhqqi4x")
RECORD_BYTES_MAX = 4096
LOOK_S = 0.01
#: A server may take so long to start, or to end.
WAIT_S = 300
#: A server whose users have all gone without closing it ends after this time without work.
EXIT_AFTER = "10s"
#: These variables are meant for another server, and would keep this one from its users.
FOREIGN = re.compile(r"SHOALD_(CONFIG$|JOIN$|READ_ONLY_|OIDC_|TLS_)")


def _lock(fd: int, byte: int, kind: int, command: int = F_OFD_SETLKW) -> int:
    return int(FLOCK.unpack(fcntl.fcntl(fd, command, FLOCK.pack(kind, 0, byte, 1, 0)))[0])


def _is_held(fd: int, byte: int) -> bool:
    """Whether another opening of the file has the lock."""
    return _lock(fd, byte, fcntl.F_WRLCK, F_OFD_GETLK) != fcntl.F_UNLCK


@contextlib.contextmanager
def _holding(path: Path, byte: int, command: int = F_OFD_SETLKW) -> Iterator[int]:
    """The file is opened anew, since a forked process shares the locks of what it has inherited."""
    with open(path, "r+b") as file:
        _lock(file.fileno(), byte, fcntl.F_WRLCK, command)
        try:
            yield file.fileno()
        finally:
            _lock(file.fileno(), byte, fcntl.F_UNLCK)


def _wait(has_come: Callable[[], object], failure: str) -> None:
    deadline = time.monotonic() + WAIT_S
    while not has_come():
        if time.monotonic() > deadline:
            raise TimedOut(failure)
        time.sleep(LOOK_S)


def _stop(path: Path) -> None:
    """Ends the server, if one runs. The caller has the door."""
    with _holding(path, STOP) as fd:
        _wait(lambda: not _is_held(fd, SERVER), f"shoald does not end; see {path.parent}/log")


def _is_at(fd: int, path: Path) -> bool:
    return path.exists() and os.path.samestat(os.fstat(fd), path.stat())


def _leave(fd: int, path: Path) -> None:
    """The last user ends the server, so that the directory is free. The garbage collector may call
    this in a thread that has the door, so it never waits for that."""
    is_there = _is_at(fd, path)  # A server whose file has gone ends at once.
    os.close(fd)
    if is_there:
        with contextlib.suppress(BlockingIOError), _holding(path, DOOR, F_OFD_SETLK) as door:
            if not _is_held(door, USERS):
                _stop(path)


def _version() -> list[int]:
    return [int(part) for part in re.findall(r"\d+", _library.lib.shoal_version().decode())]


class SharedConnection(DelegatingConnection):
    """Calls go over HTTP, which works after a fork. Each finds the server that runs then, or starts
    one."""

    def __init__(
        self, url: str, timeout: float, providers: str | None, local_models: bool, model: str | None
    ) -> None:
        if not url.startswith(FILE + "/"):
            raise InvalidRequest("`shared` is for a directory; a server is shared as it is")
        if model is not None and not local_models:
            raise InvalidRequest("a language model is named, but local models are off")
        super().__init__(url)
        self._directory = Path(os.path.realpath(url.removeprefix(FILE)))
        self._path = self._directory / ".shared/lock"
        self._timeout = timeout
        self._roles = "gateway,node,catalog" + (",generator" if local_models else "")
        given = {"SHOALD_PROVIDER": providers, "SHOALD_MODEL": model}
        self._variables = {name: value for name, value in given.items() if value is not None}
        self._choice = hashlib.sha256(json.dumps([self._roles, given]).encode()).hexdigest()
        try:
            self._directory.mkdir(0o700, parents=True, exist_ok=True)
            self._path.parent.mkdir(0o700, exist_ok=True)
            self._fd = os.open(self._path, os.O_RDWR | os.O_CREAT, 0o600)
        except OSError as error:
            raise InvalidRequest(f"{url}: {error}") from error
        self._end = weakref.finalize(self, _leave, self._fd, self._path)  # also at the exit
        try:
            self._current = self._join()
        except BaseException:
            self._end()
            raise

    def _record(self) -> bytes:
        """Describes the server that runs. It is empty if none is ready."""
        return os.pread(self._fd, RECORD_BYTES_MAX, 0) if _is_held(self._fd, SERVER) else b""

    def _join(self) -> tuple[bytes, Connection]:
        if not _is_at(self._fd, self._path):
            raise InvalidRequest(REPLACED)
        with _holding(self._path, DOOR):
            # A server that ends for idleness has this lock until it has gone.
            _lock(self._fd, USERS, fcntl.F_RDLCK)
            server = json.loads(self._record() or "{}")
            differs = bool(server) and server["models"] != self._choice
            if differs and _is_held(self._fd, USERS):
                raise InvalidRequest(
                    "the directory is shared with other providers or local_models, or another "
                    "model; give the same ones, or close it everywhere first"
                )
            if not server or differs or server["version"] < _version():
                _stop(self._path)
                self._start()
            record = os.pread(self._fd, RECORD_BYTES_MAX, 0)
        server = json.loads(record)
        return record, Connection(server["http"], self._timeout, server["key"])

    def _spawn(self, key: str, ready: Path, log: Path) -> subprocess.Popen[bytes]:
        """The key goes by the environment, which other users cannot read."""
        options = {"data": self._directory, "roles": self._roles, "advertise": "off"}
        options |= {"http": "127.0.0.1:0", "nng": "tcp://127.0.0.1:0"}
        with open(self._path, "r+b") as lock, ready.open("wb") as out, log.open("wb") as errors:
            _lock(lock.fileno(), SERVER, fcntl.F_WRLCK)
            variables = {
                "SHOALD_BACKUP_TO": f"{FILE}{self._directory}/backups",
                "SHOALD_EXIT_AFTER": EXIT_AFTER,
                "SHOALD_LOG_LEVEL": "warn",
                **{name: value for name, value in os.environ.items() if not FOREIGN.match(name)},
                **self._variables,
                "SHOALD_API_KEY": key,
                "SHOALD_CLUSTER_SECRET": key,
                "SHOAL_USERS_LOCK_FD": str(lock.fileno()),
            }
            variables.pop("NOTIFY_SOCKET", None)  # The service manager listens to the application.
            return subprocess.Popen(
                [_library.PROGRAMS / "shoald", *(f"--{name}={v}" for name, v in options.items())],
                stdin=subprocess.DEVNULL,
                stdout=out,
                stderr=errors,
                env=variables,
                pass_fds=[lock.fileno()],
                start_new_session=True,  # Signals for this process must not end it for the others.
            )

    def _start(self) -> None:
        warn_among_files(self.url, stacklevel=7)
        os.ftruncate(self._fd, 0)
        key, ready, log = secrets.token_hex(32), *map(self._path.with_name, ("ready", "log"))
        process = self._spawn(key, ready, log)
        reaper = threading.Thread(target=process.wait, daemon=True)
        reaper.start()
        _wait(
            lambda: "\n" in ready.read_text() or not reaper.is_alive(),
            f"shoald does not start; see {log}",
        )
        address = re.search(r" http=(\S+)", ready.read_text())
        if address is None:
            cause = log.read_text(errors="replace").strip().rpartition("\n")[2]
            raise Unavailable(f"{self.url} cannot be shared: {cause} (see {log})")
        server = {"http": f"http://{address[1]}", "key": key, "models": self._choice}
        os.pwrite(self._fd, json.dumps({**server, "version": _version()}).encode(), 0)

    def _borrow(self) -> Connection:
        current = self._current
        if self._record() != current[0]:
            current = self._current = self._join()
        return current[1]

    def close(self) -> None:
        """Waits for the calls under way and, as the last user, for the end of the server."""
        super().close()
        self._current[1].close()
        self._end()
