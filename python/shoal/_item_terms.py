"""LangGraph's namespaces and filters as short filters of Shoal.

LangGraph compares whole values, where Shoal compares a list by its elements. So an item has a term
for each prefix of its namespace, for each path in its value, and for each path with what is there.
One index of these then serves all but ranges, which read the value itself.
"""

from __future__ import annotations

import hashlib
import json
import math
import sys
from collections.abc import Iterator, Mapping
from typing import Any

FIELD = "terms"
RANGES = ("$gt", "$gte", "$lt", "$lte")
NOTHING: dict[str, Any] = {"$or": []}


def _term(*parts: object) -> str:
    text = json.dumps(parts, sort_keys=True, default=str)
    return hashlib.blake2b(text.encode(), digest_size=12).hexdigest()


def _normal(value: object) -> object:
    """Makes equal values read the same, such as 1.0 and 1."""
    if isinstance(value, Mapping):
        return {str(name): _normal(member) for name, member in value.items()}
    if isinstance(value, (list, tuple)):
        return [_normal(element) for element in value]
    return int(value) if isinstance(value, float) and value.is_integer() else value


def _terms_in(members: Mapping[str, Any], above: str) -> Iterator[str]:
    for name, value in members.items():
        path = f"{above}.{name}"
        if value is not None:
            yield _term("has", path)
            yield _term("is", path, _normal(value))
        if isinstance(value, Mapping):
            yield from _terms_in(value, path)


def terms_of(namespace: tuple[str, ...], value: Mapping[str, Any]) -> list[str]:
    prefixes = [_term("in", namespace[: depth + 1]) for depth in range(len(namespace))]
    return [*prefixes, *_terms_in(value, "value")]


def _comparison(path: str, operator: str, operand: object) -> dict[str, Any]:
    if operator in ("$eq", "$ne"):
        term = _term("has", path) if operand is None else _term("is", path, _normal(operand))
        is_wanted = (operator == "$eq") != (operand is None)
        return {FIELD: term if is_wanted else {"$ne": term}}
    if operator not in RANGES:
        raise ValueError(f"a store's filter has no operator {operator!r}")
    if isinstance(operand, float) and math.isnan(operand):
        return NOTHING
    if isinstance(operand, (int, float)):  # JSON has no infinity.
        operand = float(min(max(operand, -sys.float_info.max), sys.float_info.max))
    return {path: {operator: operand}}


def _conditions(members: Mapping[str, Any], above: str) -> Iterator[dict[str, Any]]:
    for name, wanted in members.items():
        path = f"{above}.{name}"
        if not isinstance(wanted, Mapping):
            yield _comparison(path, "$eq", wanted)
        elif any(str(key).startswith("$") for key in wanted):
            yield from (_comparison(path, *pair) for pair in wanted.items())
        else:
            yield from _conditions(wanted, path)


def filter_of(prefix: tuple[str, ...], filter: Mapping[str, Any]) -> dict[str, Any] | None:
    """Matches the items below a namespace that pass a filter of LangGraph."""
    below = [{FIELD: _term("in", prefix)}] if prefix else []
    conditions = [*below, *_conditions(filter, "value")]
    return {"$and": conditions} if conditions else None
