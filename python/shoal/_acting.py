"""A connection that acts for a user, over the connection of the backend."""

from __future__ import annotations

import contextlib
from collections.abc import Callable, Hashable, Iterable, Iterator
from ctypes import byref, c_char_p, c_void_p

from ._connection import Connection
from ._delegate import DelegatingConnection
from ._library import Handle, User, Why, check, lib
from .errors import InvalidRequest


def _name(name: object) -> bytes:
    """C would cut a name at a NUL, and so take it for that of another."""
    if not isinstance(name, str) or not name or "\0" in name:
        raise InvalidRequest(f"a tenant, a user or a group is named by a text, not by {name!r}")
    return name.encode()


class ActingConnection(DelegatingConnection):
    """Each call gets a handle of its own from the backend's. So this holds nothing between calls,
    and follows the backend's connection through a fork and to its close."""

    def __init__(
        self, backend: Connection, tenant: str | None, user: str | None, groups: Iterable[str]
    ) -> None:
        super().__init__(backend.url)
        names = [_name(group) for group in ([groups] if isinstance(groups, str) else groups)]
        self._backend = backend
        self._user = User(
            None if tenant is None else _name(tenant),
            None if user is None else _name(user),
            (c_char_p * len(names))(*names),
            len(names),
        )

    def as_itself(self) -> Connection:
        return self._backend.as_itself()

    @contextlib.contextmanager
    def _borrow(self) -> Iterator[c_void_p]:
        handle, why = Handle(), Why()
        with self._backend as whole:
            check(lib.shoal_acting_for(whole, self._user, byref(handle), why), why)
            try:
                yield handle
            finally:
                lib.shoal_close(handle)

    def read[T](self, kind: Hashable, call: Callable[[c_void_p], T]) -> T:
        def as_user(whole: c_void_p) -> T:
            handle, why = Handle(), Why()
            try:
                if self._is_closed or not whole:
                    raise InvalidRequest("it is closed")
                check(lib.shoal_acting_for(whole, self._user, handle, why), why)
                return call(handle)
            finally:
                lib.shoal_close(handle)

        return self._backend.read(kind, as_user)
