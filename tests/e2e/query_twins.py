"""What the tests of the Query API share: servers of one shard, of three, and of three in processes
of their own; the official client's local mode, filled alike; and queries drawn at random. Where
local mode differs from the server that the clients were written for, it is given what makes it
answer the same, and it is said so."""

import copy
import functools
import os
import random

import numpy as np
import pytest
from qdrant_client import QdrantClient, models
from qdrant_points import FILTERS, Remembering, payload
from shoald import layouts, processes, rounds, scaled

SEED = int(os.environ["SHOAL_TEST_SEED"])
POINTS = 400
ROUNDS = rounds(12, 40)
# In few dimensions many differences of Manhattan distances are equal.
DIMS = {"": 8, "image": 6, "text": 10, "grid": 32}
DISTANCES = {
    "": models.Distance.DOT,
    "image": models.Distance.COSINE,
    "text": models.Distance.EUCLID,
    "grid": models.Distance.MANHATTAN,
}
NAME, OTHER = "asked", "other"
EXACT = models.SearchParams(exact=True)


def config():
    return {n: models.VectorParams(size=DIMS[n], distance=DISTANCES[n]) for n in DIMS}


@pytest.fixture(scope="module", params=layouts("1shard", "3shards", "3processes"))
def nodes(request, tmp_path_factory):
    print(f"seed {SEED} (repeat with SHOAL_TEST_SEED={SEED})")
    folder = tmp_path_factory.mktemp("query")
    with processes(folder, 3 if request.param == "3processes" else 1) as nodes:
        body = {
            "vectors": {n: {"size": DIMS[n], "distance": DISTANCES[n].value} for n in DIMS},
            "shard_number": 1 if request.param == "1shard" else 3,
            "shoal": {"seal_rows": 150},
        }
        for made in (NAME, OTHER):
            nodes[0].ok("PUT", f"/collections/{made}", body)
        yield nodes


@pytest.fixture(scope="module")
def client(nodes):
    made = QdrantClient(url=f"http://{nodes[-1].http}", timeout=scaled(30))
    yield made
    made.close()


@functools.cache
def points():
    """Of each collection."""
    r = random.Random(SEED)
    rows = np.random.default_rng(SEED)
    return {
        made: [
            models.PointStruct(
                id=i,
                vector={n: rows.normal(size=DIMS[n]).astype(np.float32).tolist() for n in DIMS},
                payload=payload(r, i),
            )
            for i in range(POINTS)
        ]
        for made in (NAME, OTHER)
    }


@functools.cache
def local():
    made = QdrantClient(":memory:")
    for name, all_of_it in points().items():
        made.create_collection(name, vectors_config=config())
        made.upsert(name, all_of_it)
    return Remembering(made)


@pytest.fixture(scope="module")
def twins(client):
    """The client of the server and the local one, filled alike."""
    for name, all_of_it in points().items():
        for at in range(0, POINTS, 100):
            client.upsert(name, all_of_it[at : at + 100], wait=True)
    for key, kind in {"n": "integer", "weight": "float", "when": "datetime"}.items():
        client.create_payload_index(NAME, key, kind, wait=True)
    return client, local()


# --- comparing ----------------------------------------------------------------------------------


def same(got, want, payloads=True):
    """The same scores in the same order. Points of equal scores may stand in any order, and at the
    end of the list other such points may stand there."""
    near = lambda a, b: a == pytest.approx(b, rel=1e-4, abs=1e-4)
    assert len(got) == len(want)
    assert [g.score for g in got] == pytest.approx([w.score for w in want], rel=1e-4, abs=1e-4)
    assert len({g.id for g in got}) == len(got)
    known = {w.id: w for w in want}
    for g in got:
        assert near(g.score, known[g.id].score if g.id in known else want[-1].score)
        if payloads and g.id in known:
            assert g.payload == known[g.id].payload


def both(twins, query, **more):
    client, twin = twins
    same(
        client.query_points(NAME, query=query, search_params=EXACT, **more).points,
        twin.query_points(NAME, query=query, **more).points,
    )


def merged(*filters):
    there = [f for f in filters if f is not None]
    return models.Filter(must=there) if there else None


def raw(query, rows):
    """The query with vectors in the place of points: local mode does not find those of prefetches
    in prefetches."""
    if isinstance(query, int):
        return rows[query]
    if isinstance(query, list) and query and not isinstance(query[0], float):
        return [raw(q, rows) for q in query]
    if query is None or isinstance(query, (str, list)):
        return query
    made = query.model_copy()
    for name in ("nearest", "recommend", "discover", "relevance_feedback", "feedback", "example"):
        if hasattr(made, name):
            setattr(made, name, raw(getattr(made, name), rows))
    for name in ("positive", "negative", "target", "context"):
        if hasattr(made, name):
            setattr(made, name, raw(getattr(made, name), rows))
    return made


def spread(prefetch, outer, banned, stored):
    """Local mode asks a filter of the node alone that has it, and leaves out only the points that
    stand in the same node; the server does both for all that is below."""
    made = []
    for p in prefetch if isinstance(prefetch, list) else [prefetch]:
        p = copy.deepcopy(p)
        here = merged(outer, p.filter)
        if p.using is not None:
            p.query = raw(p.query, stored[p.using])
        if p.prefetch:
            p.prefetch = spread(p.prefetch, here, banned, stored)
            p.filter = None
        else:
            not_these = models.HasIdCondition(has_id=banned)
            p.filter = merged(here, models.Filter(must_not=[not_these]))
        made.append(p)
    return made


def ids_in(query):
    if isinstance(query, int):
        return [query]
    if isinstance(query, models.NearestQuery):
        return ids_in(query.nearest)
    if isinstance(query, models.RecommendQuery):
        r = query.recommend
        return [x for x in (r.positive or []) + (r.negative or []) if isinstance(x, int)]
    if isinstance(query, models.DiscoverQuery):
        d = query.discover
        inputs = [d.target, *(x for p in d.context for x in (p.positive, p.negative))]
        return [x for x in inputs if isinstance(x, int)]
    if isinstance(query, models.RelevanceFeedbackQuery):
        f = query.relevance_feedback
        return [x for x in [f.target, *(i.example for i in f.feedback)] if isinstance(x, int)]
    return []


def ids_below(prefetch):
    found = []
    for p in prefetch or []:
        found += ids_in(p.query) + ids_below(p.prefetch)
    return found


# --- drawing queries ----------------------------------------------------------------------------


class Draw:
    def __init__(self, seed):
        self.r = random.Random(seed)
        # Another stream than that of the points: a query that is a point's vector is near to all
        # others as that point is, and diversity has nothing to choose by.
        self.rows = np.random.default_rng([seed, 1])

    def vector(self, name):
        return self.rows.normal(size=DIMS[name]).astype(np.float32).tolist()

    def input(self, name):
        return self.r.randrange(POINTS) if self.r.random() < 0.4 else self.vector(name)

    def inputs(self, name, least, most):
        return [self.input(name) for _ in range(self.r.randint(least, most))]

    def pair(self, name):
        """Two different inputs: of the same one twice, local mode may call either the nearer."""
        positive, negative = self.input(name), self.input(name)
        if positive == negative:
            return self.pair(name)
        return models.ContextPair(positive=positive, negative=negative)

    def pairs(self, name, least, most):
        return [self.pair(name) for _ in range(self.r.randint(least, most))]

    def filter(self):
        names = [n for n in FILTERS if n not in ("nothing matches", "has id", "match integer")]
        return FILTERS[self.r.choice(names)] if self.r.random() < 0.5 else None

    def nearest(self, name):
        return self.input(name)

    def mmr(self, name):
        return models.NearestQuery(
            nearest=self.input(name),
            mmr=models.Mmr(
                diversity=self.r.choice([None, 0.0, 0.3, 0.9]),
                candidates_limit=self.r.choice([30, 60]),
            ),
        )

    def recommend(self, name):
        strategy = self.r.choice(["average_vector", "best_score", "sum_scores", None])
        least = 0 if strategy in ("best_score", "sum_scores") else 1
        positive = self.inputs(name, least, 3)
        return models.RecommendQuery(
            recommend=models.RecommendInput(
                positive=positive,
                negative=self.inputs(name, 0 if positive else 1, 3),
                strategy=strategy,
            )
        )

    def discover(self, name):
        return models.DiscoverQuery(
            discover=models.DiscoverInput(
                target=self.input(name), context=self.pairs(name, 0, 4)
            )
        )

    def feedback(self, name):
        items = [
            models.FeedbackItem(example=self.input(name), score=round(self.r.random(), 2))
            for _ in range(self.r.randint(1, 4))
        ]
        return models.RelevanceFeedbackQuery(
            relevance_feedback=models.RelevanceFeedbackInput(
                target=self.input(name),
                feedback=items,
                strategy=models.NaiveFeedbackStrategy(
                    naive=models.NaiveFeedbackStrategyParams(
                        a=self.r.uniform(0.1, 2), b=self.r.uniform(0, 2), c=self.r.uniform(-1, 1)
                    )
                ),
            )
        )

    def using(self, kind):
        """Local mode puts feedback over distances upside down."""
        names = ["", "image"] if kind == "feedback" else list(DIMS)
        return self.r.choice(names)

    def scoring(self):
        kind = self.r.choice(["nearest", "nearest", "mmr", "recommend", "discover", "feedback"])
        using = self.using(kind)
        return getattr(self, kind)(using), using

    def fusion(self, sources, inner=False):
        """Points of equal scores stand in any order, so nothing may be built upon an order in which
        there may be some: without weights, or where a list has one point."""
        k = self.r.choice([None, 1, 60])
        weights = [self.r.uniform(0.1, 3) for _ in sources]
        kinds = [models.RrfQuery(rrf=models.Rrf(k=k, weights=weights))]
        if not inner:
            # Local mode's dbsf puts the farthest point first (qdrant/qdrant-client#1455).
            has_distances = any(source.using in ("text", "grid") for source in sources)
            kinds.append(models.FusionQuery(fusion="rrf" if has_distances else "dbsf"))
            kinds.append(models.FusionQuery(fusion=models.Fusion.RRF))
            kinds.append(models.RrfQuery(rrf=models.Rrf(k=k)))
        return self.r.choice(kinds)

    def prefetch(self, depth):
        limit = self.r.choice([None, 5, 25, 80])
        if depth == 0 or self.r.random() < 0.6:
            query, using = self.scoring()
            return models.Prefetch(
                query=query, using=using, filter=self.filter(), limit=limit, params=EXACT
            )
        inner = [self.prefetch(depth - 1) for _ in range(self.r.randint(1, 3))]
        query, using = (
            (self.fusion(inner, True), None) if self.r.random() < 0.5 else self.scoring()
        )
        return models.Prefetch(
            prefetch=inner, query=query, using=using, filter=self.filter(), limit=limit
        )
