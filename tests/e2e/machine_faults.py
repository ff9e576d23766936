"""A machine whose clock can be set, and whose disk can be slow, hang or fail, while a process runs
on it. The process preloads machine_faults.c."""

import contextlib
import errno
import os
import struct
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from shoald import SLOWDOWN, Shoald, wait_for_copies

LIBRARY = Path(os.environ.get("SHOAL_TEST_DIR", "build/release/tests"), "test_machine_faults.so")
DAY_S = 86400
HANGS_MS = 10**9
needs_machine = pytest.mark.skipif(SLOWDOWN > 1, reason="a sanitizer wants to be loaded first")


class Machine:
    def __init__(self, path: Path) -> None:
        self.path = path
        path.write_bytes(bytes(24))
        self.env = {"LD_PRELOAD": str(LIBRARY.resolve()), "SHOAL_TEST_MACHINE": str(path)}

    def put(self, at: int, *numbers: int) -> None:
        with self.path.open("r+b") as file:
            os.pwrite(file.fileno(), struct.pack(f"{len(numbers)}q", *numbers), at)

    def set_clock(self, ahead_s: int) -> None:
        self.put(0, ahead_s)

    def set_disk(self, sync_ms: int = 0, *, fails: bool = False) -> None:
        self.put(8, sync_ms, errno.EIO if fails else 0)


class OnMachine(Shoald):
    """A process on a machine of its own."""

    def __init__(self, folder: Path, name: str, **more: Any) -> None:
        self.name = name
        self.machine = Machine(folder / f"{name}.machine")
        super().__init__(folder / name, name=name, env=self.machine.env, **more)

    def __exit__(self, *failure: object) -> None:
        self.machine.set_disk()
        super().__exit__(*failure)

    def problems(self) -> set[tuple[str, str]]:
        return {(p["kind"], p.get("subject") or p.get("collection", ""))
                for p in self.ok("GET", "/v1/status")["problems"]}


@contextlib.contextmanager
def on_machines(folder: Path, count: int, *args: object) -> Iterator[list[OnMachine]]:
    """A cluster of a, b and so on, in which a leads the catalog."""
    with contextlib.ExitStack() as running:
        nodes = [running.enter_context(OnMachine(folder, "a", args=args))]
        nodes += [running.enter_context(OnMachine(folder, name, roles="gateway,node", args=args,
                                                  join=nodes[0].nng))
                  for name in "bcde"[: count - 1]]
        if count >= 3:
            wait_for_copies(nodes)
        yield nodes
