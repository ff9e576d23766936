"""Collections without vectors: their points have payloads alone, until a vector is added. Beside
the local mode of the official client, over restarts, snapshots and segments."""

import functools
import random

import pytest
from qdrant_client import QdrantClient, models
from qdrant_client.http.exceptions import UnexpectedResponse
from qdrant_points import (  # noqa: F401 (fixtures)
    FILTERS,
    POINTS,
    SEED,
    Remembering,
    collection_in,
    layout,
    payload,
    same_records,
)
from shoald import restart

NAME = "plain"
C = f"/collections/{NAME}"
INDEXES = {"color": "keyword", "n": "integer", "weight": "float", "text": "text"}


@pytest.fixture
def nodes(layout):
    with collection_in(layout, NAME, {"shoal": {"seal_rows": 100}}) as nodes:
        yield nodes


@pytest.fixture
def client(nodes):
    made = QdrantClient(url=f"http://{nodes[-1].http}", timeout=30)
    yield made
    made.close()


@pytest.fixture
def local():
    made = QdrantClient(":memory:")
    made.create_collection(NAME, vectors_config={})
    yield made
    made.close()


def fill(client):
    r = random.Random(SEED)
    made = [models.PointStruct(id=i, vector={}, payload=payload(r, i)) for i in range(POINTS)]
    for at in range(0, POINTS, 100):
        client.upsert(NAME, made[at : at + 100])


@functools.cache
def local_without(*deleted):
    """Local mode with the points of fill(), but for these."""
    made = QdrantClient(":memory:")
    made.create_collection(NAME, vectors_config={})
    fill(made)
    made.delete(NAME, points_selector=list(deleted))
    return Remembering(made)


def same_content(client, local):
    """Every filter chooses the same points, which are told the same."""
    for chosen in [None, *FILTERS.values()]:
        got, more = client.scroll(NAME, chosen, limit=POINTS, with_vectors=True)
        want, _ = local.scroll(NAME, chosen, limit=POINTS)
        same_records(got, want)
        assert more is None and {len(r.vector) for r in got} <= {0}
        assert client.count(NAME, chosen).count == len(want)


def test_points_are_read_by_payload(nodes, client):
    assert client.get_collection(NAME).config.params.vectors == {}
    fill(client)
    local = local_without()
    same_content(client, local)
    for name, schema in INDEXES.items():
        client.create_payload_index(NAME, name, schema)
    nodes[0].ok("POST", f"/v1{C}/optimize")
    same_content(client, local)
    got, want = ({h.value: h.count for h in one.facet(NAME, "color", exact=True).hits}
                 for one in (client, local))
    assert got == want
    got, _ = client.scroll(NAME, order_by=models.OrderBy(key="n", direction="desc"), limit=7)
    assert [p.id for p in got] == list(range(POINTS - 1, POINTS - 8, -1))
    by_weight = models.OrderByQuery(order_by=models.OrderBy(key="weight"))
    assert ([p.id for p in client.query_points(NAME, by_weight, limit=20).points]
            == [p.id for p in local.query_points(NAME, by_weight, limit=20).points])
    assert [p.id for p in client.query_points(NAME, limit=5).points] == list(range(5))
    sample = models.SampleQuery(sample=models.Sample.RANDOM)
    assert len({p.id for p in client.query_points(NAME, sample, limit=30).points}) == 30


def test_a_batch_and_changes_of_payloads(nodes, client, local):
    ids = list(range(200))
    for one in (client, local):
        one.upsert(NAME, models.Batch(ids=ids, vectors={}, payloads=[{"n": i} for i in ids]))
        one.set_payload(NAME, {"even": True}, points=ids[::2])
        one.delete_payload(NAME, ["n"], points=ids[:50])
        one.overwrite_payload(NAME, {"color": "red"}, points=[7])
        one.clear_payload(NAME, points_selector=[8])
        one.delete(NAME, points_selector=ids[100:150])
        one.delete(NAME, points_selector=models.FilterSelector(filter=FILTERS["match integer"]))
    same_content(client, local)


def test_no_vector_is_taken_or_asked_for(client):
    for refused in (
        lambda: client.upsert(NAME, [models.PointStruct(id=1, vector=[1.0, 2.0])]),
        lambda: client.upsert(NAME, [models.PointStruct(id=1, vector={"a": [1.0, 2.0]})]),
        lambda: client.query_points(NAME, [1.0, 2.0]),
        lambda: client.query_points(NAME, 1),
    ):
        with pytest.raises(UnexpectedResponse, match="Not existing vector name error"):
            refused()
    assert client.count(NAME).count == 0


def test_they_outlive_restarts_and_snapshots_and_get_a_vector(nodes, client):
    fill(client)
    nodes[0].ok("POST", f"/v1{C}/optimize")
    client.delete(NAME, points_selector=[1, 2, 3])
    local = local_without(1, 2, 3)
    restart(nodes)
    same_content(client, local)
    file = nodes[0].ok("POST", f"{C}/snapshots")
    nodes[0].ok("DELETE", C)
    location = f"file://{nodes[0].data}/snapshots/{NAME}/{file['name']}"
    nodes[0].ok("PUT", f"{C}/snapshots/recover", {"location": location}, timeout=60)
    same_content(client, local)
    nodes[0].ok("POST", f"/v1{C}/verify")

    nodes[0].ok("PUT", f"{C}/vectors/text?wait=true", {"dense": {"size": 2, "distance": "Dot"}})
    client.update_vectors(NAME, [models.PointVectors(id=i, vector={"text": [float(i), 1.0]})
                                 for i in range(100, 200)])
    for _ in range(2):
        found = client.query_points(NAME, [1.0, 0.0], using="text", limit=3).points
        assert [p.id for p in found] == [199, 198, 197]
        record, = client.retrieve(NAME, [4], with_vectors=True)
        assert record.vector == {}
        assert client.count(NAME).count == POINTS - 3
        nodes[0].ok("POST", f"/v1{C}/optimize")
        restart(nodes)
    nodes[0].ok("DELETE", f"{C}/vectors/text?wait=true")
    nodes[0].ok("POST", f"/v1{C}/optimize")
    same_content(client, local)
