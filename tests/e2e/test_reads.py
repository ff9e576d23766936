"""Reads other than search by the official Python client, beside its own local mode: pages in the
order of a field, and facets."""

import functools
import random
import uuid

import pytest
from qdrant_client import QdrantClient, models
from qdrant_client.http.exceptions import UnexpectedResponse
from qdrant_points import (  # noqa: F401 (fixtures)
    DIM,
    FILTERS,
    POINTS,
    SEED,
    Remembering,
    client,
    name,
    payload,
    points,
    server,
    shards,
)
from shoald import layouts, rounds

INDEXES = {
    "color": "keyword",
    "tags": "keyword",
    "n": "integer",
    "even": "bool",
    "weight": "float",
    "when": "datetime",
    "nested.list[].v": "integer",
    "nested.kind": "keyword",
}
VECTORS = models.VectorParams(size=DIM, distance=models.Distance.COSINE)
NAME = "read"
FACETS = ["color", "tags", "n", "even", "nested.kind", "nested.list[].v"]


@functools.cache
def local():
    made = QdrantClient(":memory:")
    made.create_collection(NAME, vectors_config=VECTORS)
    made.upsert(NAME, points())
    return Remembering(made)


@pytest.fixture(scope="module", params=layouts(1, 3), ids="{}shards".format)
def read(request, client):
    """A collection that no test changes, and the local client that has the same."""
    client.create_collection(NAME, vectors_config=VECTORS, shard_number=request.param)
    for field, schema in INDEXES.items():
        client.create_payload_index(NAME, field, schema, wait=True)
    client.upsert(NAME, points(), wait=True)
    yield NAME, local()
    client.delete_collection(NAME)


def refused(call, status, text):
    with pytest.raises(UnexpectedResponse) as failure:
        call()
    assert failure.value.status_code == status
    assert text.encode() in failure.value.content


# --- pages in the order of a field ------------------------------------------------------------


def ordered(records):
    """Local mode leaves the order of equal values open; here they go by id."""
    return sorted((r.order_value, r.id) for r in records)


STARTS = {
    "n": [None, 123, 77.5],
    "weight": [None, 0, -2.25],
    "when": [None, "2024-06-01T00:00:00Z"],
    "nested.list[].v": [None, 2],
}


@pytest.mark.parametrize("direction", ["asc", "desc"])
@pytest.mark.parametrize("key", STARTS)
def test_pages_in_the_order_of_a_field(client, read, key, direction):
    name, twin = read
    r = random.Random(SEED)
    for start in STARTS[key]:
        order = models.OrderBy(key=key, direction=direction, start_from=start)
        for chosen in [None] + r.sample(list(FILTERS.values()), rounds(2, 5)):
            all_of_it = dict(scroll_filter=chosen, order_by=order, limit=3 * POINTS)
            want, _ = twin.scroll(name, **all_of_it)
            got, offset = client.scroll(name, **all_of_it)
            assert offset is None
            pairs = [(g.order_value, g.id) for g in got]
            assert pairs == sorted(pairs, reverse=direction == "desc")
            assert ordered(got) == ordered(want)
            by_id = {w.id: w.payload for w in want}
            assert all(g.payload == by_id[g.id] for g in got)
            few, _ = client.scroll(
                name, scroll_filter=chosen, order_by=order, limit=7, with_payload=False
            )
            assert [(f.order_value, f.id) for f in few] == pairs[:7]
            assert all(f.payload is None for f in few)


def test_an_order_by_its_key_alone(client, read):
    name, _ = read
    page, _ = client.scroll(name, order_by="n", limit=3, with_vectors=True)
    assert [(p.id, p.order_value) for p in page] == [(1, 1), (2, 2), (3, 3)]
    assert all(len(p.vector) == 16 for p in page)


def test_limits_beyond_one_message(server, client, name, shards):
    """Callers who want everything give a limit that nothing reaches."""
    client.create_collection(name, shard_number=shards)
    many, everything = (1 << 16) + 9, 10**12
    client.create_payload_index(name, "n", "integer", wait=True)
    for first in range(0, many, 1 << 15):
        ids = range(first, min(first + (1 << 15), many))
        server.ok("PUT", f"/collections/{name}/points?wait=true",
                  {"points": [{"id": i, "vector": {}, "payload": {"n": i}} for i in ids]})
    page, offset = client.scroll(name, limit=everything)
    assert [(p.id, p.payload["n"]) for p in page] == [(i, i) for i in range(many)]
    assert offset is None
    page, offset = client.scroll(name, limit=many - 4, offset=1, with_payload=False)
    assert [p.id for p in page] == list(range(1, many - 3)) and offset == many - 3
    found = client.query_points(name, limit=everything, offset=many - 5).points
    assert [(p.id, p.payload["n"]) for p in found] == [(i, i) for i in range(many - 5, many)]
    few = models.Filter(must=[models.HasIdCondition(has_id=[5, 6])])
    page, _ = client.scroll(name, few, limit=everything, order_by="n")
    assert [p.id for p in page] == [5, 6]
    values = client.facet(name, "n", facet_filter=few, limit=everything).hits
    assert [(v.value, v.count) for v in values] == [(5, 1), (6, 1)]
    for call in (
        lambda: client.scroll(name, limit=everything, order_by="n"),
        lambda: client.facet(name, "n", limit=everything),
    ):
        refused(call, 422, "must be 65536 or smaller")


def test_orders_follow_writes(client, name, shards):
    client.create_collection(
        name,
        shard_number=shards,
        vectors_config=models.VectorParams(size=2, distance=models.Distance.DOT),
    )
    client.create_payload_index(name, "n", "integer", wait=True)
    ids = list(range(40)) + [str(uuid.UUID(int=i)) for i in range(1, 20)]
    r = random.Random(SEED)
    values = {}
    for step in range(120):
        id = r.choice(ids)
        if r.random() < 0.2:
            client.delete(name, [id], wait=True)
            values.pop(id, None)
        else:
            far = r.choice([1, -1]) * (1 << 60) + r.randrange(3)  # shares its double with others
            values[id] = r.choice([r.randrange(5), far])
            made = models.PointStruct(id=id, vector=[1, 1], payload={"n": values[id]})
            client.upsert(name, [made], wait=True)
        if step % 10 == 0:
            page, _ = client.scroll(name, order_by="n", limit=100)
            key = lambda v: (v[0], isinstance(v[1], str), v[1])
            assert [(p.order_value, p.id) for p in page] == sorted(
                ((v, i) for i, v in values.items()), key=key
            )


def test_orders_that_are_refused(client, read):
    name, _ = read
    for key in ("color", "even", "text", "nothing"):
        refused(
            lambda: client.scroll(name, order_by=key), 400, "No range index for `order_by` key: `"
        )
    refused(lambda: client.scroll(name, order_by="n", offset=3), 400, "Cannot use an `offset`")


# --- facets -----------------------------------------------------------------------------------


@pytest.mark.parametrize("key", FACETS)
def test_facets(client, read, key):
    name, twin = read
    step = rounds(3, 1)  # In the short form each filter still meets two of the keys.
    for chosen in [None, *list(FILTERS.values())[FACETS.index(key) % step :: step]]:
        want = twin.facet(name, key, facet_filter=chosen, limit=2 * POINTS).hits
        for limit in (1, 3, 2 * POINTS):
            got = client.facet(name, key, facet_filter=chosen, limit=limit, exact=True)
            assert got.hits == want[:limit]


def test_facets_of_very_many_values(client, name, shards):
    """More than a page of each shard, every value in several of them, and long ones."""
    count = 21000
    client.create_collection(
        name,
        shard_number=shards,
        vectors_config=models.VectorParams(size=1, distance=models.Distance.DOT),
    )
    client.create_payload_index(name, "v", "keyword", wait=True)
    long = "x" * 300
    for at in range(0, count, 1000):
        ids = range(at, at + 1000)
        client.upsert(
            name,
            models.Batch(
                ids=list(ids),
                vectors=[[1.0]] * 1000,
                payloads=[{"v": [f"v{i}", f"v{i * 7 % count}", f"{long}{i % 3}"]} for i in ids],
            ),
            wait=True,
        )
    got = client.facet(name, "v", limit=30000, exact=True).hits
    assert len(got) == count + 3
    assert [(h.value, h.count) for h in got[:3]] == [(f"{long}{i}", count // 3) for i in range(3)]
    rest = [(-h.count, h.value) for h in got[3:]]
    assert rest == sorted(rest)
    assert sum(h.count for h in got[3:]) == sum(1 + (i != i * 7 % count) for i in range(count))


def test_facets_that_are_refused(client, read):
    name, _ = read
    for key in ("weight", "when", "text", "nothing"):
        refused(lambda: client.facet(name, key), 400, "No appropriate index for faceting: `")
