"""The warning about a filter that names a field of the metadata without ``metadata.``.

Such a key is valid, since a payload may have any field. So only a filter that has matched nothing
is suspected, and only a sample of the collection's points can confirm that.
"""

from __future__ import annotations

import warnings
from collections.abc import Iterator, Mapping
from urllib.parse import quote

from ._connection import Connection
from ._filters import CLAUSES, PLAIN_NAME
from .errors import Error

SAMPLE_POINTS = 100
CHECKED_MAX = 1024
#: The members of results that are empty or 0 if nothing has matched.
FOUND = ("passages", "documents", "lines", "tables", "points", "count", "deleted")

#: Each field of a collection is looked up once: the address, the collection and the field.
_checked: set[tuple[str, str, str]] = set()


def _fields(filter: object) -> Iterator[str]:
    """Yields the first name of each key, outside of ``nested``."""
    if isinstance(filter, Mapping):
        if isinstance(filter.get("key"), str):
            yield filter["key"].partition(".")[0].partition("[")[0]
        for clause in (*CLAUSES, "conditions", "is_null"):
            yield from _fields(filter.get(clause))
    elif isinstance(filter, (list, tuple)):
        for condition in filter:
            yield from _fields(condition)


def warn_if_nothing_matched(
    connection: Connection, collection: str, filter: object, result: object
) -> None:
    if not filter or not isinstance(result, Mapping):
        return
    if not any(result.get(name) in ([], 0) for name in FOUND):
        return
    fields = sorted(
        field
        for field in set(_fields(filter)) - {"metadata"}
        if PLAIN_NAME.fullmatch(field) and (connection.url, collection, field) not in _checked
    )
    if not fields:
        return
    wanted = [*fields, *(f"metadata.{field}" for field in fields)]
    path = f"/collections/{quote(collection, safe='')}/points/scroll"
    try:
        page = connection.call("POST", path, {"limit": SAMPLE_POINTS, "with_payload": wanted})
    except Error:  # The call itself has succeeded, and only lacks this advice.
        return
    payloads = [point.get("payload") or {} for point in page["points"]]
    metadatas = [p["metadata"] for p in payloads if isinstance(p.get("metadata"), Mapping)]
    if len(_checked) >= CHECKED_MAX:
        _checked.clear()
    for field in fields if payloads else ():
        _checked.add((connection.url, collection, field))
        if any(field in m for m in metadatas) and not any(field in p for p in payloads):
            warnings.warn(
                f"nothing matches the filter: its key {field} is a field of the documents' "
                f"metadata, whose key is metadata.{field}",
                stacklevel=4,
            )
