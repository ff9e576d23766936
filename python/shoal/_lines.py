"""The search of a collection's documents for lines."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Mapping
from typing import Any

from .results import Lines

PAGE_LINES = 1000


class LineSearch(ABC):
    """This method is one of a collection."""

    @abstractmethod
    def _call(self, method: str, rest: str, body: object | None = None) -> Any: ...

    def grep(
        self,
        pattern: str,
        *,
        regex: bool = False,
        ignore_case: bool = False,
        first_only: bool = False,
        filter: Mapping[str, Any] | None = None,
        shard_key: int | str | None = None,
    ) -> Lines:
        """Finds all lines that have a text, or with ``regex`` match a regular expression.

        :param first_only: each document gives only its first such line.
        """
        found: list[Mapping[str, Any]] = []
        body: dict[str, Any] = {"pattern": pattern, "regex": regex, "ignore_case": ignore_case}
        body.update(first_only=first_only, filter=filter, shard_key=shard_key, limit=PAGE_LINES)
        while True:
            page = self._call("POST", "/grep", body)
            found += page["lines"]
            body["offset"] = page["next_offset"]
            if body["offset"] is None:
                return Lines.of(found)
