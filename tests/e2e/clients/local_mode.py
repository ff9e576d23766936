"""The official client's local mode beside a server: both are given the same requests, as JSON.

KNOWN has what local mode does otherwise than the server that it stands for; there it is put right
while the tests run. Everything else that differs is an error of ours."""

import contextlib
import warnings

import pytest
from pydantic import TypeAdapter
from qdrant_client import QdrantClient, models
from qdrant_client.hybrid import formula
from qdrant_client.local import local_collection, payload_filters
from qdrant_client.local.local_collection import LocalCollection
from qdrant_client.local.qdrant_local import QdrantLocal

check_match, check_range = payload_filters.check_match, payload_filters.check_range
check_condition = payload_filters.check_condition


def match_words_or_bytes(condition, value):
    texts = {
        models.MatchText: lambda: [condition.text],
        models.MatchPhrase: lambda: [condition.phrase],
        models.MatchTextAny: lambda: condition.text_any.split(),
    }.get(type(condition))
    found = texts is not None and isinstance(value, str) and any(t in value for t in texts())
    return found or check_match(condition, value)


def range_of_doubles(condition, value):
    return check_range(condition, float(value) if type(value) is int else value)


def each_value_is_asked(condition, payload, *point):
    if isinstance(condition, models.FieldCondition):
        values = payload_filters.value_by_key(payload, condition.key, flat=False) or []
        if condition.is_empty is not None and values:
            return any(payload_filters.value_is_empty(v) == condition.is_empty for v in values)
        if condition.is_null is not None and values:
            return any(payload_filters.value_is_null(v) == condition.is_null for v in values)
    return check_condition(condition, payload, *point)


create_payload_index, facet = LocalCollection.create_payload_index, LocalCollection.facet
FACET_TYPES = {"integer": int, "bool": bool, "keyword": str, "uuid": str}


def remember_index(collection, field_name, field_schema):
    collection.__dict__.setdefault("indexes", {})[field_name] = field_schema
    create_payload_index(collection, field_name, field_schema)


def facet_of_index(collection, key, facet_filter=None, limit=10):
    counted = facet(collection, key, facet_filter, limit=1 << 30)
    kind = FACET_TYPES[collection.indexes[key]]
    return models.FacetResponse(hits=[h for h in counted.hits if type(h.value) is kind][:limit])


scroll = LocalCollection.scroll


def of_index(value, kind):
    return type(value) is str if kind == "datetime" else type(value) in (int, float)


def scroll_by_index(collection, scroll_filter=None, limit=10, order_by=None, **more):
    """All are asked for where there is an order."""
    records, page = scroll(collection, scroll_filter, limit, order_by, **more)
    if order_by is None:
        return records, page
    kind = collection.indexes[order_by.key]
    kept = []
    for record in records:
        values = payload_filters.value_by_key(record.payload, order_by.key)
        typed = [local_collection.to_order_value(v) for v in values if of_index(v, kind)]
        if record.order_value in typed:
            if kind == "float":
                record.order_value = float(record.order_value)
            kept.append(record)
    return kept, page


def values_that_are_there(payload, key):
    return [v for v in payload_filters.value_by_key(payload, key) or [] if v is not None]


def first_defaults(defaults):
    return formula.parse_defaults(dict(reversed(defaults.items())))


def both_filters(outer, inner):
    there = [f for f in (outer, inner) if f is not None]
    return models.Filter(must=there) if there else None


query_batch_points = QdrantLocal.query_batch_points
EXAMPLES = ("nearest", "target", "example", "positive", "negative")


def named_points(value, key=None):
    """The ids that stand in the place of vectors, in a query and below it."""
    if isinstance(value, dict):
        return [id for k, inner in value.items() for id in named_points(inner, k)]
    if isinstance(value, list):
        return [id for inner in value for id in named_points(inner, key)]
    return [value] if type(value) is int and key in EXAMPLES else []


def without_named_points(client, collection_name, requests, **more):
    for request in requests:
        ids = named_points(request.model_dump(exclude_none=True))
        if ids:
            not_these = [models.HasIdCondition(has_id=ids)]
            others = [request.filter] if request.filter else None
            request.filter = models.Filter(must=others, must_not=not_these)
    return query_batch_points(client, collection_name, requests, **more)


# (where, what stands there instead, why)
KNOWN = [
    (
        (payload_filters, "check_match"),
        match_words_or_bytes,
        "A text without a text index is searched for bytes by servers up to 1.19, and for words by "
        "later ones. Shoal takes either.",
    ),
    (
        (payload_filters, "check_range"),
        range_of_doubles,
        "Both ends of a range are doubles, and so is what they are compared with: Python compares "
        "a large integer with a double exactly.",
    ),
    (
        (payload_filters, "check_condition"),
        each_value_is_asked,
        "Of a path to several values, `is_empty: false` asks for one that is not empty, as every "
        "condition asks for one that fits; local mode takes it for the opposite of `true`.",
    ),
    (
        (formula, "check_condition"),
        each_value_is_asked,
        "The same conditions in a formula.",
    ),
    (
        (QdrantLocal, "query_batch_points"),
        without_named_points,
        "A point that a request names in the place of a vector is left out of all that the request "
        "finds; local mode leaves it out of the prefetch that names it.",
    ),
    (
        (local_collection, "_merge_filters"),
        both_filters,
        "The filter of a query and that of its prefetch both hold. The server that local mode is "
        "like makes alternatives of their `should` clauses, which lets in what one forbids.",
    ),
    (
        (formula, "value_by_key"),
        values_that_are_there,
        "A null in a payload is no value for a formula, with an index or without one: its default "
        "stands there. For local mode it is one of the wrong type.",
    ),
    (
        (local_collection, "parse_defaults"),
        first_defaults,
        "`$score` and `$score[0]` are one score. Of a default for each, Shoal takes the first and "
        "local mode the last. Qdrant's server keeps them in a map that has no order.",
    ),
    (
        (LocalCollection, "create_payload_index"),
        remember_index,
        "Local mode has no indexes: it only remembers which there would be.",
    ),
    (
        (LocalCollection, "scroll"),
        scroll_by_index,
        "The order of a field is that of its index, which holds numbers or moments, not both.",
    ),
    (
        (LocalCollection, "facet"),
        facet_of_index,
        "A facet counts what its index holds, which is of one type.",
    ),
]


@contextlib.contextmanager
def local_mode():
    """A client in local mode that differs in nothing that is known."""
    with pytest.MonkeyPatch.context() as patch, warnings.catch_warnings():
        warnings.simplefilter("ignore")
        for (owner, name), ours, _ in KNOWN:
            patch.setattr(owner, name, ours)
        client = QdrantClient(":memory:")
        yield client
        client.close()


FILTER = TypeAdapter(models.Filter)
OPERATION = TypeAdapter(models.UpdateOperation)
QUERY = TypeAdapter(models.QueryRequest)
GROUPS = TypeAdapter(models.QueryGroupsRequest)
