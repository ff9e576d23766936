"""Short filters, and the comparisons of the frameworks' filters, as conditions of Shoal."""

from __future__ import annotations

import datetime
import re
from collections.abc import Callable, Mapping, Sequence
from typing import TYPE_CHECKING, Any

from . import _stores
from ._arrays import to_plain
from .errors import InvalidRequest

if TYPE_CHECKING:
    from ._verbs import Filter
    from .database import Collection

RANGES = {">": "gt", ">=": "gte", "<": "lt", "<=": "lte"}
OPERATORS = ("==", "!=", "in", "not in", *RANGES)
NOTHING: dict[str, Any] = {"must_not": [{}]}
CLAUSES = {"must", "should", "must_not", "min_should"}
SHORT_OPERATORS = {
    "$eq": "==",
    "$ne": "!=",
    "$gt": ">",
    "$gte": ">=",
    "$lt": "<",
    "$lte": "<=",
    "$in": "in",
    "$nin": "not in",
}
PLAIN_NAME = re.compile(r"[A-Za-z0-9_-]+(\[\d*\])*")


def payload_key(field: str) -> str:
    """The path of a field of the payload. Dots lead into objects."""
    if '"' in field:  # it is a path already
        return field
    return ".".join(n if PLAIN_NAME.fullmatch(n) else f'"{n}"' for n in field.split("."))


def metadata_key(field: str) -> str:
    """The same for a field of the metadata."""
    return f"metadata.{payload_key(field)}"


def for_points(given: Filter | None) -> Filter | None:
    """A short filter names fields of the payload."""
    return expand(None, given, payload_key)


def for_documents(given: Filter | None) -> Filter | None:
    """A short filter names fields of the metadata, with or without that word."""
    return expand(None, given, lambda field: metadata_key(field.removeprefix("metadata.")))


def expand(
    collection: Collection | None, given: Filter | None, key_of: Callable[[str], str]
) -> Filter | None:
    """A filter of Shoal as it is, or a short one as Shoal's. To compare with a whole list or object
    takes the collection, whose documents are read for it."""
    if not given or not isinstance(given, Mapping) or CLAUSES & given.keys():
        return given
    conditions: list[Any] = []
    for name, value in given.items():
        if name in ("$and", "$or"):
            inner = [expand(collection, part, key_of) or {} for part in value]
            conditions.append({"must": inner} if name == "$and" else any_of(inner))
            continue
        has_operators = isinstance(value, Mapping) and any(str(k).startswith("$") for k in value)
        for operator, operand in (value if has_operators else {"$eq": value}).items():
            if name.startswith("$") or operator not in SHORT_OPERATORS:
                raise InvalidRequest(f"filters have no {name if name[0] == '$' else operator!r}")
            conditions.append(compare(collection, key_of(name), SHORT_OPERATORS[operator], operand))
    return {"must": conditions}


def always_holds(filter: Any) -> bool:
    """Whether a filter of Shoal matches everything by its form. Qdrant's routes accept that."""
    return _outcome(filter) is True


def _outcome(filter: Any) -> bool | None:
    """None: it depends on the point."""
    if not isinstance(filter, Mapping) or not filter.keys() <= CLAUSES:
        return None

    def each(clause: Any) -> list[bool | None]:
        return [_outcome(c) for c in ([clause] if isinstance(clause, Mapping) else clause or ())]

    def at_least(count: int, outcomes: list[bool | None]) -> bool | None:
        if outcomes.count(True) >= count:
            return True
        return False if len(outcomes) - outcomes.count(False) < count else None

    should, some = each(filter.get("should")), filter.get("min_should") or {}
    parts = [
        *each(filter.get("must")),
        *(None if outcome is None else not outcome for outcome in each(filter.get("must_not"))),
        at_least(min(1, len(should)), should),
        at_least(some.get("min_count", 0), each(some.get("conditions"))),
    ]
    return at_least(len(parts), parts)


def any_of(conditions: Sequence[Mapping[str, Any]]) -> dict[str, Any]:
    return {"should": list(conditions)} if conditions else NOTHING  # an empty clause matches all


def compare(collection: Collection | None, key: str, operator: str, value: Any) -> dict[str, Any]:
    """A field that is a list is compared by each of its elements, as everywhere in Shoal."""
    plain = to_plain(value)
    if operator in RANGES:
        return NOTHING if plain is None else {"key": key, "range": {RANGES[operator]: plain}}
    if operator not in OPERATORS:
        raise InvalidRequest(f"filters cannot compare by {operator!r}")
    if operator in ("in", "not in") and not isinstance(plain, list):
        raise InvalidRequest(f"{operator!r} needs a list, not {value!r}")
    found = _one_of(collection, key, list(value) if operator in ("in", "not in") else [value])
    return {"must_not": [found]} if operator in ("!=", "not in") else found


def _one_of(collection: Collection | None, key: str, given: list[Any]) -> dict[str, Any]:
    values = to_plain(given)
    texts = [v for v in values if isinstance(v, str)]
    wholes = [v for v in values if isinstance(v, (list, dict))]
    conditions = [{"key": key, "match": {"any": texts}}] if texts else []
    conditions += [_equal(key, v) for v in values if not isinstance(v, (str, list, dict))]
    conditions += [  # the same moment may be written in another time zone
        {"key": key, "range": {"gte": plain, "lte": plain}}
        for value, plain in zip(given, values)
        if isinstance(value, datetime.datetime) and plain is not None
    ]
    if wholes:
        if collection is None:  # So a mistyped clause is refused too.
            raise InvalidRequest(
                f"filter: {key.removeprefix('metadata.')} is no clause (must, should, must_not, "
                'min_should), and a field is compared with single values or by {"$in": [..]}'
            )
        conditions.append(where_value(collection, key, lambda found: found in wholes))
    return any_of(conditions)


def _equal(key: str, value: object) -> dict[str, Any]:
    if value is None:
        return {"is_empty": {"key": key}}
    if type(value) in (int, float):  # unlike `match`, a range takes 1.0 for 1
        return {"key": key, "range": {"gte": value, "lte": value}}
    return {"key": key, "match": {"value": value}}


def contains(key: str, value: Any) -> dict[str, Any]:
    """A list has the value, or a text has it as a part."""
    plain = to_plain(value)
    in_list = _equal(f"{key}[]", plain)
    if not isinstance(plain, str):
        return in_list
    in_text = [{"key": key, "match": {"substring": plain}}, {"is_empty": {"key": f"{key}[]"}}]
    return any_of([in_list, {"must": in_text}])


def where(collection: Collection, holds: Callable[[_stores.Stored], bool]) -> dict[str, Any]:
    """A condition that the server does not have. All documents are read for it."""
    return _stores.with_ids(d.id for d in _stores.read(collection, None) if holds(d))


def where_value(collection: Collection, key: str, holds: Callable[[Any], bool]) -> dict[str, Any]:
    """The same for a condition about one field."""

    def holds_for(document: _stores.Stored) -> bool:
        found: Any = {"document": document.id, "metadata": document.metadata}
        for quoted, plain in re.findall(r'"([^"]*)"|([^."]+)', key):
            found = found.get(quoted or plain) if isinstance(found, dict) else None
        return holds(found)

    return where(collection, holds_for)
