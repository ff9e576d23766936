"""Queries by several examples over sparse vectors and multivectors, beside the official client's
local mode: growing rows and sealed ones, on one shard, on three, and on another node."""

import contextlib
import functools
import os
import random

import pytest
from qdrant_client import QdrantClient, models
from qdrant_points import Remembering
from shoald import Shoald, layouts, rounds, scaled

SEED = int(os.environ["SHOAL_TEST_SEED"])
NAME, OTHER, POINTS, DIM, ROUNDS = "asked", "other", 400, 12, rounds(4, 8)
SPARSE = {"words": None, "rare": models.Modifier.IDF}
MULTI = {"tokens": models.Distance.COSINE, "parts": models.Distance.DOT}


def create(client, name, **more):
    multi = models.MultiVectorConfig(comparator=models.MultiVectorComparator.MAX_SIM)
    client.create_collection(
        name,
        vectors_config={
            n: models.VectorParams(size=DIM, distance=d, multivector_config=multi)
            for n, d in MULTI.items()
        },
        sparse_vectors_config={n: models.SparseVectorParams(modifier=m) for n, m in SPARSE.items()},
        **more,
    )


def sparse(r):
    indices = r.sample(range(60), r.randint(3, 12))
    return models.SparseVector(
        indices=indices, values=[round(r.uniform(0.1, 2), 3) for _ in indices]
    )


def multi(r):
    return [[r.gauss(0, 1) for _ in range(DIM)] for _ in range(r.randint(1, 4))]


def vector(r, using):
    return sparse(r) if using in SPARSE else multi(r)


@functools.cache
def points():
    """By the name of their collection."""
    r = random.Random(SEED)
    return {
        name: [
            models.PointStruct(
                id=i, vector={n: vector(r, n) for n in (*SPARSE, *MULTI)}, payload={"n": i % 7}
            )
            for i in range(POINTS)
        ]
        for name in (NAME, OTHER)
    }


@functools.cache
def local_mode():
    made = QdrantClient(":memory:")
    for name, all_of_them in points().items():
        create(made, name)
        made.upsert(name, all_of_them)
    return Remembering(made)


@pytest.fixture(scope="module", params=layouts("1shard", "3shards", "2processes"))
def trio(request, tmp_path_factory):
    print(f"seed {SEED} (repeat with SHOAL_TEST_SEED={SEED})")
    folder = tmp_path_factory.mktemp("kinds")
    with contextlib.ExitStack() as stack:
        server = stack.enter_context(Shoald(folder / "a", name="a"))
        if request.param == "2processes":
            more = dict(roles="gateway,node", join=server.nng, name="b")
            server = stack.enter_context(Shoald(folder / "b", **more))
        remote = QdrantClient(
            url=f"http://{server.http}", timeout=scaled(30), check_compatibility=False
        )
        for name, all_of_them in points().items():
            create(remote, name, shard_number=1 if request.param == "1shard" else 3)
            remote.upsert(name, all_of_them[: POINTS // 2], wait=True)
            server.ok("POST", f"/v1/collections/{name}/optimize", {})
            remote.upsert(name, all_of_them[POINTS // 2 :], wait=True)
        yield server, remote, local_mode()


@pytest.fixture
def pair(trio):
    return trio[1:]


def same(got, want):
    near = lambda a: pytest.approx(a, rel=1e-3, abs=1e-3)
    known = {w.id: w.score for w in want}
    assert [g.score for g in got] == near([w.score for w in want])
    assert all(g.score == near(known.get(g.id, want[-1].score)) for g in got)


def examples(r, using, least, most):
    return [
        r.randrange(POINTS) if r.random() < 0.4 else vector(r, using)
        for _ in range(r.randint(least, most))
    ]


def pairs(r, using, least, most):
    return [
        models.ContextPair(positive=p, negative=n)
        for p, n in (examples(r, using, 2, 2) for _ in range(r.randint(least, most)))
    ]


def recommend(r, using, strategy):
    positive, negative = examples(r, using, 1, 3), examples(r, using, 0, 2)
    return models.RecommendQuery(
        recommend=models.RecommendInput(positive=positive, negative=negative, strategy=strategy)
    )


QUERIES = {
    "average": lambda r, using: recommend(r, using, models.RecommendStrategy.AVERAGE_VECTOR),
    "best": lambda r, using: recommend(r, using, models.RecommendStrategy.BEST_SCORE),
    "sum": lambda r, using: recommend(r, using, models.RecommendStrategy.SUM_SCORES),
    "discover": lambda r, using: models.DiscoverQuery(
        discover=models.DiscoverInput(
            target=examples(r, using, 1, 1)[0], context=pairs(r, using, 0, 3)
        )
    ),
    "context": lambda r, using: models.ContextQuery(context=pairs(r, using, 1, 3)),
    "mmr": lambda r, using: models.NearestQuery(
        nearest=vector(r, using), mmr=models.Mmr(diversity=0.4, candidates_limit=40)
    ),
}


# Where rarity counts, diversity goes without it, but local mode begins with the best hit with it.
KINDS = [(k, u) for k in QUERIES for u in (*SPARSE, *MULTI) if (k, u) != ("mmr", "rare")]


@pytest.mark.parametrize("kind, using", KINDS)
def test_examples_of_every_kind(pair, kind, using):
    remote, local = pair
    r = random.Random(f"{SEED}{kind}{using}")
    exact = models.SearchParams(exact=True)
    chosen = models.Filter(must=[models.FieldCondition(key="n", range=models.Range(lt=5))])
    for i in range(ROUNDS):
        more = dict(using=using, limit=15, query_filter=chosen if i % 2 else None)
        if kind == "context":
            more["limit"] = POINTS  # most have the same score
        query = QUERIES[kind](r, using)
        got = remote.query_points(NAME, query=query, search_params=exact, **more).points
        same(got, local.query_points(NAME, query=query, **more).points)


@pytest.mark.parametrize("using", [*SPARSE, *MULTI])
def test_points_are_looked_up_elsewhere(pair, using):
    remote, local = pair
    lookup = models.LookupLocation(collection=OTHER, vector=using)
    more = dict(using=using, limit=15)
    stored = local.retrieve(OTHER, [5], with_vectors=[using])[0].vector[using]
    got = remote.query_points(NAME, query=5, lookup_from=lookup, **more).points
    same(got, local.query_points(NAME, query=stored, **more).points)


def test_rarity_may_be_that_of_some_points(trio):
    """As in a collection of these points alone."""
    server, _, local = trio
    three = models.FieldCondition(key="n", match=models.MatchValue(value=3))
    chosen = models.Filter(must=[three])
    some, _ = local.scroll(NAME, scroll_filter=chosen, limit=POINTS, with_vectors=True)
    twin = QdrantClient(":memory:")
    create(twin, NAME)
    twin.upsert(NAME, [models.PointStruct(id=s.id, vector=s.vector, payload={}) for s in some])
    query = sparse(random.Random(SEED))
    want = twin.query_points(NAME, query=query, using="rare", limit=20).points
    only = {"must": [{"key": "n", "match": {"value": 3}}]}
    body = {"query": query.model_dump(), "using": "rare", "limit": 20, "filter": only}

    def ask(**more):
        found = server.ok("POST", f"/collections/{NAME}/points/query", {**body, **more})
        return [models.ScoredPoint(**f) for f in found["points"]]

    same(ask(params={"idf": {"corpus": only}}), want)
    whole = [w.score for w in ask(params={"idf": "global"})]
    assert whole == [w.score for w in ask()]
    assert whole != pytest.approx([w.score for w in want], rel=1e-3)
