"""Scores beside those of the engine that the API's clients were written for: qdrant-edge-py is its
code as a library. So what is compared here is the server's behaviour and no client's picture of
it: every kind of query over every kind of vector, fusions, formulas, thresholds."""

import os
import random

import pytest
import qdrant_edge as edge
from shoald import Shoald

SEED = int(os.environ["SHOAL_TEST_SEED"])
POINTS, DIM, ROUNDS = 400, 8, 8
C = "/collections/c"
DISTANCES = {
    "Cosine": edge.Distance.Cosine,
    "Dot": edge.Distance.Dot,
    "Euclid": edge.Distance.Euclid,
    "Manhattan": edge.Distance.Manhattan,
}
DENSE = [f"dense {d}" for d in DISTANCES]
MULTI = [f"multi {d}" for d in DISTANCES]
SPARSE = {"words": None, "rare words": edge.Modifier.Idf}
ALL = [*DENSE, *MULTI, *SPARSE]
EXACT = edge.SearchParams(exact=True)


class Both:
    """One thing as the API wants it, and as the engine does."""

    def __init__(self, api, engine):
        self.api, self.engine = api, engine


class Draw(random.Random):
    def numbers(self):
        """With all their digits: of two equal scores either may come first."""
        return [self.gauss(0, 1) for _ in range(DIM)]

    def vector(self, using):
        if using in DENSE:
            numbers = self.numbers()
            return Both(numbers, numbers)
        if using in MULTI:
            rows = [self.numbers() for _ in range(self.randint(1, 3))]
            return Both(rows, rows)
        indices = sorted(self.sample(range(40), self.randint(2, 9)))
        values = [self.uniform(0.1, 2) for _ in indices]
        return Both({"indices": indices, "values": values}, edge.SparseVector(indices, values))

    def vectors(self, using, least, most):
        drawn = [self.vector(using) for _ in range(self.randint(least, most))]
        return Both([d.api for d in drawn], [d.engine for d in drawn])


def config(using, distance):
    api = {"size": DIM, "distance": distance}
    multi = None
    if using in MULTI:
        api["multivector_config"] = {"comparator": "max_sim"}
        multi = edge.MultiVectorConfig(edge.MultiVectorComparator.MaxSim)
    return Both(api, edge.EdgeVectorParams(DIM, DISTANCES[distance], multivector_config=multi))


def create(server, folder):
    spaces = {u: config(u, u.split()[1]) for u in (*DENSE, *MULTI)}
    sparse = {u: {"modifier": "idf"} if m else {} for u, m in SPARSE.items()}
    body = {"vectors": {u: s.api for u, s in spaces.items()}, "sparse_vectors": sparse}
    server.ok("PUT", C, {**body, "shard_number": 3})
    engine = edge.EdgeConfig(
        vectors={u: s.engine for u, s in spaces.items()},
        sparse_vectors={u: edge.EdgeSparseVectorParams(modifier=m) for u, m in SPARSE.items()},
    )
    return edge.EdgeShard.create(str(folder), engine)


@pytest.fixture(scope="module")
def engines(tmp_path_factory):
    print(f"seed {SEED} (repeat with SHOAL_TEST_SEED={SEED})")
    folder = tmp_path_factory.mktemp("engines")
    draw = Draw(SEED)
    with Shoald(folder / "shoal") as server:
        twin = create(server, folder / "edge")
        points = []
        for i in range(POINTS):
            vectors = {u: draw.vector(u) for u in ALL if draw.random() < 0.95}
            payload = {"n": i, "color": draw.choice("rgb"), "weight": round(draw.uniform(-5, 5), 2)}
            if i % 9 == 0:
                payload["maybe"] = i / 10
            api = {"id": i, "vector": {u: v.api for u, v in vectors.items()}, "payload": payload}
            twin_vectors = {u: v.engine for u, v in vectors.items()}
            points.append(Both(api, edge.Point(i, twin_vectors, payload)))
        server.ok("PUT", f"{C}/points?wait=true", {"points": [p.api for p in points]})
        twin.update(edge.UpdateOperation.upsert_points([p.engine for p in points]))
        yield server, twin
        twin.close()


def compare(engines, body, **request):
    server, twin = engines
    limit = body.setdefault("limit", 30)
    got = server.ok("POST", f"{C}/points/query", body)["points"]
    want = twin.query(edge.QueryRequest(limit=limit, **request))
    near = pytest.approx([w.score for w in want], rel=1e-3, abs=1e-3)
    assert [g["score"] for g in got] == near, body
    return want


# --- one stage ----------------------------------------------------------------------------------


def nearest(draw, using):
    vector = draw.vector(using)
    return Both(vector.api, edge.Query.Nearest(vector.engine, using))


def recommend(draw, using, strategy, made):
    positive, negative = draw.vectors(using, 1, 3), draw.vectors(using, 0, 3)
    api = {"positive": positive.api, "negative": negative.api, "strategy": strategy}
    engine = made(edge.RecommendQuery(positive.engine, negative.engine), using)
    return Both({"recommend": api}, engine)


def best(draw, using):
    return recommend(draw, using, "best_score", edge.Query.RecommendBestScore)


def summed(draw, using):
    return recommend(draw, using, "sum_scores", edge.Query.RecommendSumScores)


def pairs(draw, using):
    drawn = [(draw.vector(using), draw.vector(using)) for _ in range(draw.randint(1, 3))]
    return Both(
        [{"positive": p.api, "negative": n.api} for p, n in drawn],
        [edge.ContextPair(p.engine, n.engine) for p, n in drawn],
    )


def discover(draw, using):
    target, context = draw.vector(using), pairs(draw, using)
    engine = edge.DiscoverQuery(target.engine, context.engine)
    api = {"discover": {"target": target.api, "context": context.api}}
    return Both(api, edge.Query.Discover(engine, using))


def context(draw, using):
    drawn = pairs(draw, using)
    return Both(
        {"context": drawn.api}, edge.Query.Context(edge.ContextQuery(drawn.engine), using)
    )


def feedback(draw, using):
    target, examples = draw.vector(using), draw.vectors(using, 1, 4)
    scores = [round(draw.random(), 2) for _ in examples.api]
    naive = {k: round(draw.uniform(0.1, 2), 2) for k in "abc"}
    items = [{"example": e, "score": s} for e, s in zip(examples.api, scores)]
    api = {"target": target.api, "feedback": items, "strategy": {"naive": naive}}
    engine = edge.FeedbackNaiveQuery(
        target.engine,
        [edge.FeedbackItem(e, s) for e, s in zip(examples.engine, scores)],
        edge.NaiveFeedbackStrategy(**naive),
    )
    return Both({"relevance_feedback": api}, edge.Query.FeedbackNaive(engine, using))


def mmr(draw, using):
    vector, diversity = draw.vector(using), draw.choice([0, 0.3, 0.7, 1])
    api = {"nearest": vector.api, "mmr": {"diversity": diversity, "candidates_limit": 40}}
    return Both(api, edge.Mmr(vector.engine, 1 - diversity, 40, using))


def cuts(kind, using):
    """Whether a threshold can be compared: diversity is an order of its own, and by examples the
    engine holds it against distances, where higher is better: nothing is left."""
    return kind == "nearest" or (kind != "mmr" and not using.endswith(("Euclid", "Manhattan")))


KINDS = {f.__name__: f for f in (nearest, best, summed, discover, context, feedback, mmr)}
# The library has no diversity over sparse vectors.
CASES = [(k, u) for k in KINDS for u in ALL if k != "mmr" or u not in SPARSE]


@pytest.mark.parametrize("kind, using", CASES)
def test_scores_are_those_of_the_engine(engines, kind, using):
    draw = Draw(f"{SEED}{kind}{using}")
    for _ in range(ROUNDS):
        query = KINDS[kind](draw, using)
        body = {"query": query.api, "using": using, "params": {"exact": True}}
        found = compare(engines, dict(body), query=query.engine, params=EXACT)
        if cuts(kind, using) and found[9].score != pytest.approx(found[10].score, rel=1e-4):
            cut = (found[9].score + found[10].score) / 2
            body["score_threshold"] = cut
            more = dict(query=query.engine, params=EXACT, score_threshold=cut)
            assert len(compare(engines, body, **more)) == 10


# --- several stages -----------------------------------------------------------------------------


def prefetches(draw, names=ALL):
    drawn = []
    for _ in range(draw.randint(1, 3)):
        using, limit = draw.choice(names), draw.choice([1, 7, 40])
        query = nearest(draw, using)
        api = {"query": query.api, "using": using, "limit": limit, "params": {"exact": True}}
        drawn.append(Both(api, edge.Prefetch(limit=limit, query=query.engine, params=EXACT)))
    return Both([d.api for d in drawn], [d.engine for d in drawn])


def stage(draw, kind, sources):
    if kind == "dbsf":
        return Both({"fusion": "dbsf"}, edge.Fusion.Dbsf())
    if kind == "rrf":
        return Both({"fusion": "rrf"}, edge.Fusion.Rrf(2))
    k, weights = draw.choice([1, 2, 60]), [round(draw.uniform(0, 3), 2) for _ in range(sources)]
    return Both({"rrf": {"k": k, "weights": weights}}, edge.Fusion.Rrf(k, weights))


@pytest.mark.parametrize("kind", ["rrf", "weighted rrf", "dbsf"])
def test_fusions_are_those_of_the_engine(engines, kind):
    draw = Draw(f"{SEED}{kind}")
    # The engine's dbsf puts the farthest point first (qdrant/qdrant#10611).
    names = [n for n in ALL if kind != "dbsf" or not n.endswith(("Euclid", "Manhattan"))]
    for _ in range(5 * ROUNDS):
        sources = prefetches(draw, names)
        query = stage(draw, kind, len(sources.api))
        more = draw.choice([{}, {"score_threshold": draw.choice([0.1, 0.25, 0.5])}])
        body = {"prefetch": sources.api, "query": query.api, **more}
        compare(engines, body, prefetches=sources.engine, query=query.engine, **more)


@pytest.mark.parametrize("using", ALL)
def test_what_was_found_is_scored_as_by_the_engine(engines, using):
    draw = Draw(f"{SEED}{using}")
    for _ in range(ROUNDS):
        sources, query = prefetches(draw), nearest(draw, using)
        body = {"prefetch": sources.api, "query": query.api, "using": using}
        compare(engines, body, prefetches=sources.engine, query=query.engine)


E = edge.Expression
SCORE, WEIGHT = E.Variable("$score"), E.Variable("weight")
RED = {"key": "color", "match": {"value": "r"}}
FORMULAS = [
    Both(
        {"sum": ["$score", {"mult": ["weight", 0.5]}]},
        E.Sum([SCORE, E.Mult([WEIGHT, E.Constant(0.5)])]),
    ),
    Both(
        {"max": ["$score", "$score[1]", "maybe"]},
        E.Max([SCORE, E.Variable("$score[1]"), E.Variable("maybe")]),
    ),
    Both({"min": ["weight", {"neg": "$score"}]}, E.Min([WEIGHT, E.Neg(SCORE)])),
    Both(
        {"gauss_decay": {"x": "weight", "target": 1, "scale": 2, "midpoint": 0.3}},
        E.Decay(edge.DecayKind.Gauss, WEIGHT, E.Constant(1), 0.3, 2),
    ),
    Both(
        {"exp_decay": {"x": "n", "target": 200, "scale": 50}},
        E.Decay(edge.DecayKind.Exp, E.Variable("n"), E.Constant(200), None, 50),
    ),
    Both(
        {"lin_decay": {"x": "weight", "scale": 2}},
        E.Decay(edge.DecayKind.Lin, WEIGHT, None, None, 2),
    ),
    Both(
        {"div": {"left": "n", "right": "weight", "by_zero_default": 3}},
        E.Div(E.Variable("n"), WEIGHT, 3),
    ),
    Both(
        {"mult": [RED, {"acosh": {"sum": [1, {"abs": "weight"}]}}]},
        E.Mult(
            [
                E.Condition(edge.FieldCondition("color", match=edge.MatchValue("r"))),
                E.Acosh(E.Sum([E.Constant(1), E.Abs(WEIGHT)])),
            ]
        ),
    ),
]


@pytest.mark.parametrize("formula", FORMULAS, ids=lambda f: next(iter(f.api)))
def test_formulas_are_those_of_the_engine(engines, formula):
    draw = Draw(f"{SEED}{formula.api}")
    defaults = {"maybe": 2.5, "$score[1]": 0.25}
    for _ in range(ROUNDS):
        sources = prefetches(draw)
        more = draw.choice([{}, {"score_threshold": 0.5}])
        query = {"formula": formula.api, "defaults": defaults}
        engine = edge.Formula(formula.engine, defaults)
        body = {"prefetch": sources.api, "query": query, **more}
        compare(engines, body, prefetches=sources.engine, query=engine, **more)


# --- texts --------------------------------------------------------------------------------------

WORDS = [f"{a}{b}" for a in "bdfgklm" for b in "aeiou"]


def text(draw, most):
    """Few words often, many seldom."""
    ranks = [int(draw.paretovariate(0.6)) for _ in range(draw.randint(0, most))]
    return " ".join(WORDS[min(rank, len(WORDS)) - 1] for rank in ranks)


@pytest.fixture(scope="module")
def libraries(tmp_path_factory):
    """Points with texts: some are indexed as they are written, some were there before; some were
    changed since, and some are gone."""
    folder = tmp_path_factory.mktemp("texts")
    draw = Draw(SEED)
    with Shoald(folder / "shoal") as server:
        server.ok("PUT", C, {"vectors": {"size": 2, "distance": "Dot"}, "shard_number": 3})
        config = edge.EdgeConfig(vectors=edge.EdgeVectorParams(2, edge.Distance.Dot))
        twin = edge.EdgeShard.create(str(folder / "edge"), config)

        def write(ids):
            for i in ids:
                texts = draw.choice([text(draw, 30), [text(draw, 9), text(draw, 9)], None])
                payload = {"n": i} if texts is None else {"n": i, "t": texts}
                point = {"id": i, "vector": [i, 1], "payload": payload}
                server.ok("PUT", f"{C}/points?wait=true", {"points": [point]})
                twin.update(edge.UpdateOperation.upsert_points([edge.Point(i, [i, 1], payload)]))

        write(range(150))
        schema = {"type": "text", "scoring": True}
        server.ok("PUT", f"{C}/index?wait=true", {"field_name": "t", "field_schema": schema})
        params = edge.TextIndexParams(scoring=True)
        twin.update(edge.UpdateOperation.create_field_index("t", params))
        write(range(100, 300))
        gone = list(range(0, 300, 7))
        server.ok("POST", f"{C}/points/delete?wait=true", {"points": gone})
        twin.update(edge.UpdateOperation.delete_points(gone))
        twin.optimize()
        yield server, twin
        twin.close()


def test_texts_are_ranked_as_by_the_engine(libraries):
    draw = Draw(SEED)
    for _ in range(10 * ROUNDS):
        words = text(draw, 5)
        k, b = draw.choice([1.2, 0, 3]), draw.choice([0.75, 0, 1])
        scoring = {"bm25": {"k": k, "b": b}}
        query = {"text": {"query": words, "scoring": scoring}}
        more = draw.choice([{}, {"score_threshold": 1.234}])
        body = {"query": query, "using": "t", "limit": 300, **more}
        engine = edge.TextQuery("t", words, edge.Bm25Params(k, b))
        compare(libraries, body, query=engine, **more)


def test_texts_stand_in_several_stages(libraries):
    """With a filter, and among what was found, which the engine has only as a filter."""
    server, _ = libraries
    draw = Draw(SEED)
    few = {"must": [{"key": "n", "range": {"lt": 200}}]}
    only = edge.Filter(must=[edge.FieldCondition("n", range=edge.RangeFloat(lt=200))])
    near = {"query": [1, 1], "limit": 40, "params": {"exact": True}}
    last = server.ok("POST", f"{C}/points/query", near)["points"][-1]["id"]
    found = edge.Filter(must=[edge.FieldCondition("n", range=edge.RangeFloat(gte=last))])
    for _ in range(ROUNDS):
        words = text(draw, 4)
        asked, engine = {"query": {"text": words}, "using": "t"}, edge.TextQuery("t", words)
        compare(libraries, {**asked, "filter": few}, query=engine, filter=only)
        compare(libraries, {**asked, "prefetch": near}, query=engine, filter=found)


def test_a_field_that_does_not_count_words_says_so(libraries):
    server, _ = libraries
    query = {"query": {"text": "ba"}, "using": "n"}
    status, answer = server.call("POST", f"{C}/points/query", query)
    want = "Wrong input: BM25 requires a text index on field n, which has none"
    assert (status, answer["status"]["error"]) == (400, want)
    schema = {"field_name": "u", "field_schema": "text"}
    server.ok("PUT", f"{C}/index?wait=true", schema)
    status, answer = server.call("POST", f"{C}/points/query", {**query, "using": "u"})
    assert (status, "does not score" in answer["status"]["error"]) == (400, True)
