"""A cluster on a network of the test's own, which loses what one process sends to another.

Each process has a network namespace to itself. A bridge joins them, and nothing leads anywhere
else. To cut a link, the sender is told a hardware address that nobody has: what it sends is lost
without a word, as on a broken wire, and what comes back on the same link is not."""

from __future__ import annotations

import contextlib
import ctypes
import os
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from needs import need_program
from shoald import Shoald

OWN = "/proc/thread-self/ns/net"
CLONE_NEWNET = 0x40000000
LIBC = ctypes.CDLL(None, use_errno=True)
NOBODY = "02:00:00:00:00:ff"


def check(result: int) -> None:
    if result != 0:
        error = ctypes.get_errno()
        raise OSError(error, os.strerror(error))


class Namespace:
    """A network without any link, which goes when nobody has it open. OSError: none may be made."""

    def __init__(self) -> None:
        home = os.open(OWN, os.O_RDONLY)
        try:
            check(LIBC.unshare(CLONE_NEWNET))
            self.file = os.open(OWN, os.O_RDONLY)
            check(LIBC.setns(home, CLONE_NEWNET))
        finally:
            os.close(home)
        self.path = f"/proc/{os.getpid()}/fd/{self.file}"

    def close(self) -> None:
        os.close(self.file)

    @contextlib.contextmanager
    def entered(self) -> Iterator[None]:
        """Sockets that this thread opens are there, and so are the processes that it starts."""
        home = os.open(OWN, os.O_RDONLY)
        try:
            check(LIBC.setns(self.file, CLONE_NEWNET))
            try:
                yield
            finally:
                check(LIBC.setns(home, CLONE_NEWNET))
        finally:
            os.close(home)

    def ip(self, *commands: str) -> None:
        with self.entered():
            subprocess.run([need_program("ip"), "-batch", "-"], input="\n".join(commands),
                           text=True, check=True)


def may_link() -> bool:
    """Whether this process may make such a network."""
    try:
        Namespace().close()
    except OSError:
        return False
    return True


def hardware_of(number: int) -> str:
    return f"02:00:00:00:00:{number + 1:02x}"


@contextlib.contextmanager
def bridged(count: int) -> Iterator[tuple[Namespace, list[Namespace]]]:
    """The namespace of a bridge at 10.0.0.254, and `count` others from 10.0.0.1 on."""
    with contextlib.ExitStack() as made:
        spaces = [made.enter_context(contextlib.closing(Namespace())) for _ in range(count + 1)]
        outside = spaces.pop()
        outside.ip("link add bridge type bridge", "address add 10.0.0.254/24 dev bridge",
                   "link set bridge up", "link set lo up")
        for i, place in enumerate(spaces):
            outside.ip(f"link add to-{i} type veth peer name eth0 address {hardware_of(i)} "
                       f"netns {place.path}", f"link set to-{i} master bridge up")
            place.ip("link set lo up", f"address add 10.0.0.{i + 1}/24 dev eth0",
                     "link set eth0 up")
        yield outside, spaces


class Linked(Shoald):
    """A process in a namespace. It is asked from another one, which reaches it always."""

    def __init__(self, number: int, place: Namespace, outside: Namespace, data: Path,
                 **more: Any) -> None:
        self.place, self.outside = place, outside
        self.address = f"10.0.0.{number + 1}"
        self.hardware = hardware_of(number)
        super().__init__(data, http=f"{self.address}:0", nng=f"tcp://{self.address}:0", **more)

    def start(self, wait: bool = True) -> Linked:
        with self.place.entered():
            super().start(wait)
        return self

    def call(self, *words: Any, **more: Any) -> Any:
        with self.outside.entered():
            return super().call(*words, **more)

    def sends_to(self, other: Linked, arrives: bool) -> None:
        hardware = other.hardware if arrives else NOBODY
        self.place.ip(f"neigh replace {other.address} lladdr {hardware} nud permanent dev eth0")


@contextlib.contextmanager
def linked_processes(folder: Path, count: int) -> Iterator[list[Linked]]:
    """As processes() of shoald.py."""
    with bridged(count) as (outside, spaces), contextlib.ExitStack() as running:
        nodes: list[Linked] = []
        for i, place in enumerate(spaces):
            name = "abcdefgh"[i]
            more = {"roles": "gateway,node", "join": nodes[0].nng} if nodes else {}
            node = Linked(i, place, outside, folder / name, name=name, **more)
            nodes.append(running.enter_context(node))
        yield nodes
