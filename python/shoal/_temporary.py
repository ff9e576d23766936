"""A database that ends with its connection. libshoal makes and removes its directory."""

from __future__ import annotations

from ._connection import Connection
from .errors import InvalidRequest

TEMPORARY = "temporary://"


class TemporaryConnection(Connection):
    def _reconnect(self) -> None:
        """To connect again would give the forked process another database, without a word."""
        raise InvalidRequest(
            "a temporary database belongs to the process that has opened it; open another one "
            "here, or share a directory with shared=True"
        )
