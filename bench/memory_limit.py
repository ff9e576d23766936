"""A limit on the memory of some processes, page cache included, as a container has it. It is a new
control group below that of the bench, so it needs the right to make one."""

import os
import tempfile
from collections.abc import Iterable
from pathlib import Path
from typing import Self

ROOT = Path("/sys/fs/cgroup")


def own_group() -> tuple[Path, bool]:
    """The folder of this process's group for memory, and whether that is of version 1."""
    lines = [line.split(":", 2) for line in Path("/proc/self/cgroup").read_text().splitlines()]
    paths = {controllers: path.lstrip("/") for _, controllers, path in lines}
    if "memory" in paths:
        return ROOT / "memory" / paths["memory"], True
    return ROOT / paths.get("", ""), False


class MemoryLimit:
    """Its processes have ended when the `with` does. Raises OSError if it cannot be made."""

    def __init__(self, limit_bytes: int) -> None:
        parent, is_v1 = own_group()
        self.folder = Path(tempfile.mkdtemp(prefix="shoal-bench-", dir=parent))
        limit = self.folder / ("memory.limit_in_bytes" if is_v1 else "memory.max")
        if not limit.exists():
            self.folder.rmdir()
            raise OSError(f"the groups below {parent} have no limit on memory")
        limit.write_text(str(limit_bytes))
        if (self.folder / "memory.swap.max").exists():
            (self.folder / "memory.swap.max").write_text("0")
        if is_v1:
            (self.folder / "memory.swappiness").write_text("0")

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.folder.rmdir()

    def prefix(self) -> list[str]:
        """The words to put before a command, so that it runs within the limit from its start."""
        return ["sh", "-c", 'echo $$ > "$0" && exec "$@"', str(self.folder / "cgroup.procs")]


def drop_cached(paths: Iterable[Path]) -> None:
    """Puts the files out of the page cache. A page counts for the group that reads it first."""
    for path in filter(Path.is_file, paths):
        with open(path, "rb") as file:
            os.fsync(file.fileno())
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def io_bytes(pid: int, field: str) -> int:
    """read_bytes or write_bytes: what a process has had the disk do."""
    lines = Path(f"/proc/{pid}/io").read_text().splitlines()
    return next(int(line.split()[1]) for line in lines if line.startswith(field + ":"))
