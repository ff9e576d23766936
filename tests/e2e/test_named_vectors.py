"""Points with several vectors, or none, through the official Python client beside its own local
mode: on one shard, on three, and on three in processes of their own."""

import os
import random
import time

import numpy as np
import pytest
from qdrant_client import QdrantClient, models
from qdrant_client.http.exceptions import UnexpectedResponse
from qdrant_points import collection_in, layout  # noqa: F401 (fixtures)

SEED = int(os.environ["SHOAL_TEST_SEED"])
POINTS = 700
DIMS = {"": 5, "image": 8, "text": 12}
DISTANCES = {
    "": models.Distance.DOT,
    "image": models.Distance.COSINE,
    "text": models.Distance.EUCLID,
}
EXACT = models.SearchParams(exact=True)
NAME = "named"


def config():
    return {n: models.VectorParams(size=DIMS[n], distance=DISTANCES[n]) for n in DIMS}


@pytest.fixture
def nodes(layout):
    vectors = {n: {"size": DIMS[n], "distance": DISTANCES[n].value} for n in DIMS}
    with collection_in(layout, NAME, {"vectors": vectors, "shoal": {"seal_rows": 150}}) as nodes:
        yield nodes


@pytest.fixture
def client(nodes):
    made = QdrantClient(url=f"http://{nodes[-1].http}", timeout=30)
    yield made
    made.close()


@pytest.fixture
def local():
    made = QdrantClient(":memory:")
    made.create_collection(NAME, vectors_config=config())
    yield made
    made.close()


EVEN = models.Filter(
    must=[models.FieldCondition(key="even", match=models.MatchValue(value=True))]
)


def row(r, name):
    return r.normal(size=DIMS[name]).astype(np.float32).tolist()


def some_vectors(r):
    """Each of the names or not; now and then none."""
    return {n: row(r, n) for n in DIMS if r.random() < 0.6}


def fill(client, local, r):
    made = [
        models.PointStruct(id=i, vector=some_vectors(r), payload={"n": i, "even": i % 2 == 0})
        for i in range(POINTS)
    ]
    for at in range(0, POINTS, 100):
        client.upsert(NAME, made[at : at + 100], wait=True)
        local.upsert(NAME, made[at : at + 100])


def by_name(vector):
    """A point with the unnamed vector alone has it as a list."""
    return {"": vector} if isinstance(vector, list) else vector or {}


def same_vectors(got, want):
    got, want = by_name(got), by_name(want)
    assert set(got) == set(want)
    for name, vector in got.items():
        assert vector == pytest.approx(want[name], rel=1e-4, abs=1e-4)


def assert_same(client, local, r):
    for name in DIMS:
        for filtered in (None, EVEN):
            asked = dict(
                query=row(r, name), using=name, limit=20, query_filter=filtered, with_vectors=[name]
            )
            got = client.query_points(NAME, search_params=EXACT, **asked).points
            want = local.query_points(NAME, **asked).points
            assert [h.id for h in got] == [h.id for h in want]
            scores = [h.score for h in want]
            assert [h.score for h in got] == pytest.approx(scores, rel=1e-4, abs=1e-4)
            for g, w in zip(got, want):
                assert list(by_name(g.vector)) == [name]
                same_vectors(g.vector, w.vector)
    ids = list(range(0, POINTS, 7))
    got = client.retrieve(NAME, ids, with_vectors=True)
    want = local.retrieve(NAME, ids, with_vectors=True)
    assert [p.id for p in got] == [p.id for p in want]
    for g, w in zip(got, want):
        same_vectors(g.vector, w.vector)


def wait_green(client):
    deadline = time.monotonic() + 60
    while client.get_collection(NAME).status != models.CollectionStatus.GREEN:
        assert time.monotonic() < deadline
        time.sleep(0.05)


def test_named_vectors_answer_as_the_local_mode_does(client, local, nodes):
    r = np.random.default_rng(SEED)
    fill(client, local, r)
    assert_same(client, local, r)
    wait_green(client)
    assert_same(client, local, r)
    for node in nodes:
        node.keep_ports()
        code, _ = node.stop()
        assert code == 0
    for node in nodes:
        node.start()
    assert_same(client, local, r)


def test_a_filter_asks_for_vectors_by_name(client, local):
    r = np.random.default_rng(SEED + 3)
    fill(client, local, r)
    for name in (*DIMS, "nope"):
        condition = models.HasVectorCondition(has_vector=name)
        for filtered in (models.Filter(must=[condition]), models.Filter(must_not=[condition])):
            want = [p.id for p in local.scroll(NAME, filtered, limit=POINTS)[0]]
            assert [p.id for p in client.scroll(NAME, filtered, limit=POINTS)[0]] == want
            assert client.count(NAME, filtered).count == len(want)
            asked = dict(query=row(r, "text"), using="text", limit=20, query_filter=filtered)
            got = client.query_points(NAME, search_params=EXACT, **asked).points
            assert [h.id for h in got] == [h.id for h in local.query_points(NAME, **asked).points]


def test_vectors_change_alone(client, local):
    r = np.random.default_rng(SEED + 1)
    fill(client, local, r)
    wait_green(client)
    changed = [models.PointVectors(id=i, vector={"text": row(r, "text")}) for i in range(0, 300, 3)]
    changed += [models.PointVectors(id=5, vector={"": row(r, ""), "image": row(r, "image")})]
    client.update_vectors(NAME, changed, wait=True)
    local.update_vectors(NAME, changed)
    assert_same(client, local, r)
    client.delete_vectors(NAME, ["image"], list(range(100, 200)), wait=True)
    local.delete_vectors(NAME, ["image"], list(range(100, 200)))
    client.delete_vectors(NAME, ["", "text"], models.FilterSelector(filter=EVEN), wait=True)
    local.delete_vectors(NAME, ["", "text"], models.FilterSelector(filter=EVEN))
    assert_same(client, local, r)
    assert client.count(NAME).count == POINTS
    payloads = client.retrieve(NAME, [100, 101])
    assert [p.payload["n"] for p in payloads] == [100, 101]


def test_search_by_a_stored_vector_of_a_name(client, local):
    r = np.random.default_rng(SEED + 2)
    fill(client, local, r)
    for name in DIMS:
        with_it = [p.id for p in local.scroll(NAME, limit=POINTS, with_vectors=True)[0]
                   if name in by_name(p.vector)]
        asked = dict(query=with_it[3], using=name, limit=10)
        got = client.query_points(NAME, search_params=EXACT, **asked).points
        want = local.query_points(NAME, **asked).points
        assert [h.id for h in got] == [h.id for h in want]


@pytest.mark.parametrize("vector, using, says", [
    ({"nope": [1.0]}, "nope", "Not existing vector name error: nope"),
    ({"image": [1.0] * 7}, "image", "Vector dimension error: expected dim: 8, got 7"),
    ({"image": [1.0] * 12}, "image", "Vector dimension error: expected dim: 8, got 12"),
])
def test_wrong_names_and_lengths_are_refused(client, vector, using, says):
    for call in (
        lambda: client.upsert(NAME, [models.PointStruct(id=1, vector=vector)]),
        lambda: client.update_vectors(NAME, [models.PointVectors(id=1, vector=vector)]),
        lambda: client.query_points(NAME, query=list(vector.values())[0], using=using),
    ):
        with pytest.raises(UnexpectedResponse) as refused:
            call()
        assert refused.value.status_code == 400
        assert says in refused.value.content.decode()
    with pytest.raises(UnexpectedResponse) as missing:
        client.update_vectors(NAME, [models.PointVectors(id=9, vector={"image": [1.0] * 8})])
    assert missing.value.status_code == 404
    assert client.count(NAME).count == 0
