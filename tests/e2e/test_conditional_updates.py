"""Conditional writes by the official Python client, beside its own local mode."""

import random

import pytest
from qdrant_client import models
from qdrant_client.http.exceptions import UnexpectedResponse
from qdrant_points import (  # noqa: F401 (fixtures)
    DIM,
    FILTERS,
    POINTS,
    SEED,
    client,
    fill,
    local,
    name,
    payload,
    points,
    queries,
    server,
    shards,
)
from shoald import rounds


def everything(client, name):
    records, _ = client.scroll(name, limit=2 * POINTS, with_vectors=True)
    return {r.id: (r.payload or {}, pytest.approx(r.vector, rel=1e-4, abs=1e-5)) for r in records}


def values(client, name):
    records, _ = client.scroll(name, limit=2 * POINTS, with_vectors=True)
    return {r.id: (r.payload or {}, r.vector) for r in records}


def some_points(r, step):
    """Some that are there and some that are not."""
    ids = r.sample(range(POINTS + 50), 40)
    rows = queries(len(ids)) + step
    return [
        models.PointStruct(id=i, vector=v.tolist(), payload={**payload(r, i), "step": step})
        for i, v in zip(ids, rows)
    ]


def test_upserts_of_every_mode(client, local, name, shards):
    fill(client, local, name, shards)
    r = random.Random(SEED)
    modes = [None, "upsert", "insert_only", "update_only"]
    for step in range(rounds(8, 24)):
        made = some_points(r, step)
        if step % 2:
            made = models.Batch(
                ids=[p.id for p in made],
                vectors=[p.vector for p in made],
                payloads=[p.payload for p in made],
            )
        chosen = {
            "update_mode": modes[step % 4],
            "update_filter": r.choice([None, *FILTERS.values()]),
        }
        client.upsert(name, made, wait=True, **chosen)
        local.upsert(name, made, **chosen)
        assert values(client, name) == everything(local, name), chosen


def test_vectors_of_what_matches(client, local, name, shards):
    fill(client, local, name, shards)
    r = random.Random(SEED)
    rows = queries(60)
    for step in range(rounds(30, 60)):
        # One at a time: local mode stops at the first point that does not match.
        new = [models.PointVectors(id=r.randrange(POINTS), vector=rows[step].tolist())]
        chosen = r.choice([None, *FILTERS.values()])
        client.update_vectors(name, new, update_filter=chosen, wait=True)
        local.update_vectors(name, new, update_filter=chosen)
    assert values(client, name) == everything(local, name)


def test_conditions_in_a_batch_see_what_came_before_them(client, name, shards):
    client.create_collection(
        name,
        shard_number=shards,
        vectors_config=models.VectorParams(size=2, distance=models.Distance.DOT),
    )

    def upsert(v, **condition):
        made = [models.PointStruct(id=i, vector=[v, v], payload={"v": v}) for i in range(9)]
        return models.UpsertOperation(upsert=models.PointsList(points=made, **condition))

    is_two = models.Filter(
        must=[models.FieldCondition(key="v", match=models.MatchValue(value=2))]
    )
    client.batch_update_points(
        name,
        [
            upsert(1, update_mode="update_only"),  # nobody is there
            upsert(2, update_mode="insert_only"),
            upsert(3, update_mode="insert_only"),  # all are there
            upsert(4, update_filter=is_two),
            upsert(5, update_filter=is_two),  # by now they have 4
        ],
        wait=True,
    )
    page, _ = client.scroll(name, limit=20, with_vectors=True)
    assert [(p.id, p.vector, p.payload) for p in page] == [
        (i, [4.0, 4.0], {"v": 4}) for i in range(9)
    ]


def test_what_conditions_are_refused(client, name, shards):
    client.create_collection(
        name,
        shard_number=shards,
        vectors_config=models.VectorParams(size=DIM, distance=models.Distance.DOT),
    )
    new = [models.PointVectors(id=7, vector=[0.5] * DIM)]
    with pytest.raises(UnexpectedResponse) as missing:
        client.update_vectors(name, new, update_filter=FILTERS["should"], wait=True)
    assert missing.value.status_code == 404
    assert b"No point with id 7 found" in missing.value.content
    assert client.upsert(name, [], update_mode="insert_only", wait=True).status == "completed"
