"""The comparisons of the frameworks' filters, as short filters of Shoal.

What the server cannot compare, such as a whole list, is decided here, by reading the documents.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Any

from . import _stores
from ._arrays import to_plain
from ._verbs import Filter, metadata_key
from .errors import InvalidRequest

if TYPE_CHECKING:
    from .database import Collection

RANGES = {">": "$gt", ">=": "$gte", "<": "$lt", "<=": "$lte"}
OPERATORS = {"==": "$eq", "!=": "$ne", "in": "$in", "not in": "$nin", **RANGES}
GROUPS = ("$and", "$or", "$nor")
CLAUSES = {"must", "should", "must_not", "min_should"}


def compare(collection: Collection, key: str, operator: str, value: Any) -> dict[str, Any]:
    """A field that is a list is compared by each of its elements, as everywhere in Shoal."""
    if operator not in OPERATORS:
        raise InvalidRequest(f"filters cannot compare by {operator!r}")
    return _compare(collection, key, OPERATORS[operator], value)


def _compare(collection: Collection, key: str, operator: str, value: Any) -> dict[str, Any]:
    plain = to_plain(value)
    is_list = operator in ("$in", "$nin") and isinstance(plain, list)
    values = plain if is_list else [plain] if operator in ("$eq", "$ne") else []
    wholes = [v for v in values if isinstance(v, (list, dict))]
    if not wholes:
        return {key: {operator: plain}}
    singles = {key: {"$in": [v for v in values if v not in wholes]}}
    found = [singles, where_value(collection, key, lambda found: found in wholes)]
    return {"$or" if operator in ("$eq", "$in") else "$nor": found}


def with_wholes(collection: Collection, given: Filter | None) -> Filter:
    """A filter of Shoal, whose short form may here also compare with whole lists and objects."""
    if not isinstance(given, Mapping) or CLAUSES & given.keys():
        return {} if given is None else given
    parts: list[Filter] = []
    for name, value in given.items():
        if name in GROUPS and isinstance(value, (list, tuple)):
            parts.append({name: [with_wholes(collection, part) for part in value]})
        elif name.startswith("$"):
            parts.append({name: value})  # The server refuses it.
        else:
            is_test = isinstance(value, Mapping) and any(str(k).startswith("$") for k in value)
            tests = value if is_test else {"$eq": value}
            parts += [_compare(collection, metadata_key(name), *test) for test in tests.items()]
    return {"$and": parts} if parts else {}


def contains(key: str, value: Any) -> dict[str, Any]:
    """A list has the value, or a text has it as a part."""
    plain = to_plain(value)
    in_list = {f"{key}[]": plain}
    if not isinstance(plain, str):
        return in_list
    in_text = [{"key": key, "match": {"substring": plain}}, {"is_empty": {"key": f"{key}[]"}}]
    return {"$or": [in_list, {"must": in_text}]}


def where(collection: Collection, holds: Callable[[_stores.Stored], bool]) -> dict[str, Any]:
    """A condition that the server does not have. All documents are read for it."""
    return _stores.with_ids(d.id for d in _stores.read(collection, None) if holds(d))


def where_value(collection: Collection, key: str, holds: Callable[[Any], bool]) -> dict[str, Any]:
    """The same for a condition about one field."""

    def holds_for(document: _stores.Stored) -> bool:
        found: Any = {"metadata": document.metadata}
        for quoted, plain in re.findall(r'"([^"]*)"|([^."]+)', key):
            found = found.get(quoted or plain) if isinstance(found, dict) else None
        return holds(found)

    return where(collection, holds_for)
