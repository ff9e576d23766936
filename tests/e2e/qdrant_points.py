"""What the tests by the official Python client share: a server, points of every kind, filters over
them, and the client's own local mode (":memory:") beside the server."""

import contextlib
import os
import random
import uuid

import numpy as np
import pytest
from qdrant_client import QdrantClient, models
from shoald import Shoald, layouts, processes, scaled

DIM = 16
POINTS = 500
SEED = int(os.environ["SHOAL_TEST_SEED"])
EXACT = models.SearchParams(exact=True)


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    print(f"seed {SEED} (repeat with SHOAL_TEST_SEED={SEED})")
    with Shoald(tmp_path_factory.mktemp("qdrant") / "data") as running:
        yield running


@pytest.fixture(scope="module")
def client(server):
    made = QdrantClient(url=f"http://{server.http}", timeout=scaled(30))
    yield made
    made.close()


@pytest.fixture
def local():
    made = QdrantClient(":memory:")
    yield made
    made.close()


class Remembering:
    """Local mode, asked each thing once: it is slow, and the servers of a run are all asked the
    same."""

    def __init__(self, client):
        self.client = client
        self.answers = {}

    def __getattr__(self, name):
        def ask(*args, **more):
            key = name, repr(args), repr(more)
            if key not in self.answers:
                self.answers[key] = getattr(self.client, name)(*args, **more)
            return self.answers[key]

        return ask


@pytest.fixture(scope="module", params=layouts("1shard", "3shards", "3processes"))
def layout(request, tmp_path_factory):
    """The processes that the tests of a file share, and the number of shards for a collection."""
    count = 3 if request.param == "3processes" else 1
    with processes(tmp_path_factory.mktemp("layout"), count) as nodes:
        yield nodes, 1 if request.param == "1shard" else 3


@contextlib.contextmanager
def collection_in(layout, name, body):
    """Yields the processes with this collection, and deletes all collections afterwards."""
    nodes, shard_number = layout
    nodes[0].ok("PUT", f"/collections/{name}", {**body, "shard_number": shard_number})
    yield nodes
    for collection in nodes[0].ok("GET", "/collections")["collections"]:
        nodes[0].ok("DELETE", f"/collections/{collection['name']}")


@pytest.fixture(params=layouts(1, 3), ids="{}shards".format)
def shards(request):
    return request.param


@pytest.fixture
def name(client):
    made = f"c{uuid.uuid4().hex}"
    yield made
    client.delete_collection(made)


def create(client, local, name, shards, distance=models.Distance.COSINE):
    config = models.VectorParams(size=DIM, distance=distance)
    assert client.create_collection(name, vectors_config=config, shard_number=shards) is True
    local.create_collection(name, vectors_config=config)


def payload(r, i):
    """Fields of every kind, some of them missing, null or empty now and then."""
    made = {
        "n": i,
        "color": r.choice(["red", "green", "blue"]),
        "weight": round(r.uniform(-10, 10), 3),
        "even": i % 2 == 0,
        "tags": r.sample(["a", "b", "c", "d"], r.randrange(4)),
        "nested": {"kind": r.choice(["x", "y"]), "list": [{"v": r.randrange(5)} for _ in range(2)]},
        "text": r.choice(["the quick brown fox", "jumps over", "the lazy dog"]),
        "where": {"lon": r.uniform(-180, 180), "lat": r.uniform(-80, 80)},
        "when": f"2024-{r.randrange(1, 13):02d}-{r.randrange(1, 28):02d}T00:00:00Z",
    }
    if i % 7 == 0:
        made["maybe"] = None
    elif i % 3 == 0:
        made["maybe"] = r.randrange(3)
    return made


def points(seed=SEED, count=POINTS):
    r = random.Random(seed)
    rows = np.random.default_rng(seed).normal(size=(count, DIM)).astype(np.float32)
    return [
        models.PointStruct(id=i, vector=rows[i].tolist(), payload=payload(r, i) if i % 11 else None)
        for i in range(count)
    ]


def queries(count=5):
    return np.random.default_rng(SEED + 1).normal(size=(count, DIM)).astype(np.float32)


def fill(client, local, name, shards, distance=models.Distance.COSINE):
    create(client, local, name, shards, distance)
    made = points()
    for at in range(0, POINTS, 100):
        part = made[at : at + 100]
        assert client.upsert(name, part, wait=True).status == models.UpdateStatus.COMPLETED
        local.upsert(name, part)
    return made


def same_hits(got, want):
    assert [h.id for h in got] == [h.id for h in want]
    assert [h.score for h in got] == pytest.approx([h.score for h in want], rel=1e-4, abs=1e-4)
    assert [h.payload for h in got] == [h.payload or {} for h in want]


def same_records(got, want):
    assert [r.id for r in got] == [r.id for r in want]
    assert [r.payload or {} for r in got] == [r.payload or {} for r in want]


def field(key, **test):
    return models.FieldCondition(key=key, **test)


FILTERS = {
    "match string": models.Filter(must=[field("color", match=models.MatchValue(value="red"))]),
    "match integer": models.Filter(must=[field("n", match=models.MatchValue(value=42))]),
    "match bool": models.Filter(must=[field("even", match=models.MatchValue(value=True))]),
    "match in array": models.Filter(must=[field("tags", match=models.MatchValue(value="b"))]),
    "match any": models.Filter(must=[field("color", match=models.MatchAny(any=["red", "blue"]))]),
    "match except": models.Filter(
        must=[field("color", match=models.MatchExcept(**{"except": ["red"]}))]
    ),
    "match text": models.Filter(must=[field("text", match=models.MatchText(text="lazy"))]),
    "range": models.Filter(must=[field("weight", range=models.Range(gt=-3, lte=4.5))]),
    "datetime range": models.Filter(
        must=[
            field(
                "when",
                range=models.DatetimeRange(gte="2024-03-01T00:00:00Z", lt="2024-09-01T00:00:00Z"),
            )
        ]
    ),
    "nested path": models.Filter(must=[field("nested.kind", match=models.MatchValue(value="x"))]),
    "path through arrays": models.Filter(
        must=[field("nested.list[].v", range=models.Range(gte=3))]
    ),
    "nested filter": models.Filter(
        must=[
            models.NestedCondition(
                nested=models.Nested(
                    key="nested.list",
                    filter=models.Filter(must=[field("v", match=models.MatchValue(value=2))]),
                )
            )
        ]
    ),
    "should": models.Filter(
        should=[
            field("color", match=models.MatchValue(value="red")),
            field("n", range=models.Range(lt=50)),
        ]
    ),
    "must not": models.Filter(must_not=[field("even", match=models.MatchValue(value=True))]),
    "min should": models.Filter(
        min_should=models.MinShould(
            min_count=2,
            conditions=[
                field("color", match=models.MatchValue(value="red")),
                field("n", range=models.Range(lt=200)),
                field("even", match=models.MatchValue(value=False)),
            ],
        )
    ),
    "has id": models.Filter(must=[models.HasIdCondition(has_id=[1, 2, 3, 499, 100000])]),
    "is empty": models.Filter(
        must=[models.IsEmptyCondition(is_empty=models.PayloadField(key="maybe"))]
    ),
    "is null": models.Filter(
        must=[models.IsNullCondition(is_null=models.PayloadField(key="maybe"))]
    ),
    "values count": models.Filter(must=[field("tags", values_count=models.ValuesCount(gte=2))]),
    "geo radius": models.Filter(
        must=[
            field(
                "where",
                geo_radius=models.GeoRadius(
                    center=models.GeoPoint(lon=10, lat=20), radius=5_000_000
                ),
            )
        ]
    ),
    "geo box": models.Filter(
        must=[
            field(
                "where",
                geo_bounding_box=models.GeoBoundingBox(
                    top_left=models.GeoPoint(lon=-60, lat=50),
                    bottom_right=models.GeoPoint(lon=60, lat=-30),
                ),
            )
        ]
    ),
    "clauses in clauses": models.Filter(
        must=[
            models.Filter(
                should=[
                    field("color", match=models.MatchValue(value="red")),
                    field("color", match=models.MatchValue(value="green")),
                ]
            )
        ],
        must_not=[
            models.Filter(
                must=[
                    field("even", match=models.MatchValue(value=True)),
                    field("n", range=models.Range(gt=250)),
                ]
            )
        ],
    ),
    "nothing matches": models.Filter(must=[field("color", match=models.MatchValue(value="pink"))]),
}


def same_choice(client, twin, name, chosen):
    q = queries(1)[0]
    same_hits(
        client.query_points(name, query=q, query_filter=chosen, limit=30).points,
        twin.query_points(name, query=q, query_filter=chosen, limit=30).points,
    )
    got, _ = client.scroll(name, scroll_filter=chosen, limit=POINTS)
    want, _ = twin.scroll(name, scroll_filter=chosen, limit=POINTS)
    same_records(got, want)
    assert client.count(name, count_filter=chosen).count == len(want)
