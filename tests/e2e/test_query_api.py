"""The Query API whole, beside the official client's local mode (query_twins.py)."""

import pytest
from qdrant_client import models
from qdrant_client.http.exceptions import UnexpectedResponse
from qdrant_points import FILTERS
from query_twins import (  # noqa: F401: fixtures
    DIMS,
    DISTANCES,
    EXACT,
    NAME,
    OTHER,
    POINTS,
    ROUNDS,
    SEED,
    Draw,
    both,
    client,
    ids_below,
    ids_in,
    nodes,
    same,
    spread,
    twins,
)


# --- leaves -------------------------------------------------------------------------------------


@pytest.mark.parametrize("kind", ["nearest", "mmr", "recommend", "discover", "feedback"])
def test_queries_of_one_stage(twins, kind):
    draw = Draw(SEED)
    for _ in range(ROUNDS):
        using = draw.using(kind)
        both(
            twins,
            getattr(draw, kind)(using),
            using=using,
            query_filter=draw.filter(),
            limit=draw.r.choice([1, 10, 37]),
            offset=0 if kind == "mmr" else draw.r.choice([0, 0, 5]),
            with_payload=draw.r.choice([True, ["color", "nested.kind"]]),
        )


def test_context_scores_what_lies_on_the_wrong_side(twins):
    draw = Draw(SEED + 1)
    for _ in range(ROUNDS):
        using = draw.r.choice(list(DIMS))
        query = models.ContextQuery(context=draw.pairs(using, 1, 4))
        # As many as there are: most have the same score, and which of them come is left open.
        both(twins, query, using=using, query_filter=draw.filter(), limit=POINTS)


def test_no_query_is_points_by_id(twins):
    client, twin = twins
    for more in ({}, {"offset": 7, "limit": 20}, {"query_filter": FILTERS["match string"]}):
        got = client.query_points(NAME, **more).points
        want = twin.query_points(NAME, **more).points
        assert [(g.id, g.score, g.payload) for g in got] == [
            (w.id, 1.0, w.payload) for w in want
        ]


def test_order_by_answers_its_values(twins):
    client, twin = twins
    for key in ("n", "weight", "when"):
        for direction in ("asc", "desc"):
            query = models.OrderByQuery(
                order_by=models.OrderBy(key=key, direction=direction)
            )
            more = dict(query_filter=FILTERS["match string"], limit=50)
            got = client.query_points(NAME, query=query, **more).points
            want = twin.query_points(NAME, query=query, **more).points
            assert [g.order_value for g in got] == [w.order_value for w in want]
            assert all(g.score == 1.0 for g in got)
            by_id = {w.id: w for w in twin.retrieve(NAME, [g.id for g in got])}
            assert all(g.payload == by_id[g.id].payload for g in got)


def test_samples_are_drawn_from_what_matches(twins):
    client, twin = twins
    query = models.SampleQuery(sample=models.Sample.RANDOM)
    chosen = FILTERS["match string"]
    allowed = {r.id for r in twin.scroll(NAME, scroll_filter=chosen, limit=POINTS)[0]}
    seen = set()
    for _ in range(12):
        got = client.query_points(NAME, query=query, query_filter=chosen, limit=30).points
        ids = {g.id for g in got}
        assert len(ids) == 30 and ids <= allowed
        assert all(g.score == 1.0 and g.payload["color"] == "red" for g in got)
        seen |= ids
    assert len(seen) > 60


def test_thresholds_are_strict(twins):
    client, _ = twins
    draw = Draw(SEED + 2)
    for using, distance in DISTANCES.items():
        more = dict(query=draw.vector(using), using=using, limit=20, search_params=EXACT)
        all_of_it = client.query_points(NAME, **more).points
        cut = all_of_it[9].score
        got = client.query_points(NAME, score_threshold=cut, **more).points
        higher = distance in (models.Distance.DOT, models.Distance.COSINE)
        better = [a.id for a in all_of_it if (a.score > cut if higher else a.score < cut)]
        assert [g.id for g in got] == better


def test_points_are_looked_up_elsewhere(twins):
    """A point of another collection is no part of this one, though it may have the same id."""
    client, twin = twins
    stored = {p.id: p.vector for p in twin.retrieve(OTHER, list(range(20)), with_vectors=True)}
    for using in DIMS:
        for query, raw in (
            (3, stored[3][using]),
            (
                models.RecommendQuery(
                    recommend=models.RecommendInput(
                        positive=[4, 5], negative=[6], strategy="best_score"
                    )
                ),
                models.RecommendQuery(
                    recommend=models.RecommendInput(
                        positive=[stored[4][using], stored[5][using]],
                        negative=[stored[6][using]],
                        strategy="best_score",
                    )
                ),
            ),
        ):
            got = client.query_points(
                NAME,
                query=query,
                using=using,
                limit=30,
                lookup_from=models.LookupLocation(collection=OTHER, vector=using),
                search_params=EXACT,
            ).points
            same(got, twin.query_points(NAME, query=raw, using=using, limit=30).points)


def test_vectors_come_along_where_they_are_wanted(twins):
    draw = Draw(SEED + 3)
    client, twin = twins
    query = models.NearestQuery(nearest=draw.vector("text"), mmr=models.Mmr())
    for chosen in (True, ["image"], False):
        more = dict(query=query, using="text", with_vectors=chosen)
        got = client.query_points(NAME, search_params=EXACT, **more).points
        want = twin.query_points(NAME, **more).points
        assert [g.id for g in got] == [w.id for w in want]
        for g, w in zip(got, want):
            assert (g.vector is None) == (chosen is False)
            for name in g.vector or {}:
                assert g.vector[name] == pytest.approx(w.vector[name], abs=1e-5)


# --- several stages -----------------------------------------------------------------------------


def test_prefetches_that_nest(twins):
    client, twin = twins
    draw = Draw(SEED + 4)
    all_of_it = twin.retrieve(NAME, list(range(POINTS)), with_vectors=True)
    stored = {n: {p.id: p.vector[n] for p in all_of_it} for n in DIMS}
    for _ in range(3 * ROUNDS):
        prefetch = [draw.prefetch(2) for _ in range(draw.r.randint(1, 3))]
        query, using = (
            (draw.fusion(prefetch), None) if draw.r.random() < 0.5 else draw.scoring()
        )
        outer = draw.filter()
        more = dict(query=query, using=using, limit=draw.r.choice([5, 20]))
        banned = ids_in(query) + ids_below(prefetch)
        got = client.query_points(NAME, prefetch=prefetch, query_filter=outer, **more).points
        alike = spread(prefetch, outer, banned, stored)
        want = twin.query_points(NAME, prefetch=alike, **more).points
        same(got, want)


def test_offsets_pass_over_what_was_fused(twins):
    client, twin = twins
    draw = Draw(SEED + 5)
    prefetch = [
        models.Prefetch(query=draw.vector(n), using=n, limit=50, params=EXACT)
        for n in ("image", "text")
    ]
    more = dict(prefetch=prefetch, query=models.FusionQuery(fusion=models.Fusion.RRF))
    whole = client.query_points(NAME, limit=30, **more).points
    part = client.query_points(NAME, limit=10, offset=12, **more).points
    assert [p.id for p in part] == [w.id for w in whole[12:22]]
    # Of points with equal scores others may stand before the offset there.
    same(whole, twin.query_points(NAME, limit=30, **more).points)
    want = twin.query_points(NAME, limit=10, offset=12, **more).points
    assert [p.score for p in part] == pytest.approx([w.score for w in want])


def test_what_was_found_is_ordered_or_drawn(twins):
    client, _ = twins
    draw = Draw(SEED + 6)
    nearest = models.Prefetch(query=draw.vector("image"), using="image", limit=40, params=EXACT)
    found = client.query_points(
        NAME, query=nearest.query, using="image", limit=40, search_params=EXACT
    ).points
    order = models.OrderByQuery(order_by=models.OrderBy(key="n", direction="desc"))
    got = client.query_points(NAME, prefetch=nearest, query=order, limit=15).points
    numbers = sorted((f.payload["n"] for f in found), reverse=True)
    assert [g.order_value for g in got] == numbers[:15]
    sample = models.SampleQuery(sample=models.Sample.RANDOM)
    drawn = client.query_points(NAME, prefetch=nearest, query=sample, limit=40).points
    assert {d.id for d in drawn} == {f.id for f in found}


def test_batches_answer_in_their_order(twins):
    client, twin = twins
    draw = Draw(SEED + 7)
    requests = []
    for _ in range(10):
        query, using = draw.scoring()
        requests.append(
            models.QueryRequest(
                query=query, using=using, limit=7, with_payload=True, params=EXACT
            )
        )
    got = client.query_batch_points(NAME, requests)
    for answer, q in zip(got, requests):
        want = twin.query_points(NAME, query=q.query, using=q.using, limit=7).points
        same(answer.points, want)


def test_a_batch_fails_by_its_first_search_that_does(nodes):
    path = f"/collections/{NAME}/points/query/batch"
    searches = [{"query": 1, "using": "image", "limit": 3} for _ in range(60)]
    answers = nodes[0].ok("POST", path, {"searches": searches})
    assert len(answers) == 60 and all(a == answers[0] for a in answers)
    for unknown in (17, 18, 40):
        searches[unknown]["query"] = 10**9 + unknown
    status, answer = nodes[0].call("POST", path, {"searches": searches})
    assert status == 404
    assert "searches[17]: No point with id 1000000017 found" in answer["status"]["error"]


# --- the routes that came before ----------------------------------------------------------------


def test_the_older_routes_answer_as_queries_do(nodes, twins):
    _, twin = twins
    path = f"/collections/{NAME}/points"
    recommend = {
        "positive": [1, 2],
        "negative": [3],
        "strategy": "best_score",
        "using": "image",
        "limit": 12,
        "with_payload": True,
        "params": {"exact": True},
    }
    want = twin.query_points(
        NAME,
        query=models.RecommendQuery(
            recommend=models.RecommendInput(positive=[1, 2], negative=[3], strategy="best_score")
        ),
        using="image",
        limit=12,
    ).points
    as_points = lambda found: [models.ScoredPoint(**f) for f in found]
    got = nodes[-1].ok("POST", f"{path}/recommend", recommend)
    same(as_points(got), want)
    many = nodes[-1].ok("POST", f"{path}/recommend/batch", {"searches": [recommend, recommend]})
    assert many == [got, got]
    discover = {
        "target": 7,
        "context": [{"positive": 8, "negative": 9}],
        "using": "text",
        "limit": 12,
        "with_payload": True,
        "params": {"exact": True},
    }
    query = models.DiscoverQuery(
        discover=models.DiscoverInput(
            target=7, context=[models.ContextPair(positive=8, negative=9)]
        )
    )
    want = twin.query_points(NAME, query=query, using="text", limit=12).points
    got = nodes[-1].ok("POST", f"{path}/discover", discover)
    same(as_points(got), want)
    many = nodes[-1].ok("POST", f"{path}/discover/batch", {"searches": [discover]})
    assert many == [got]
    context = dict(discover, target=None, limit=5)
    assert len(nodes[-1].ok("POST", f"{path}/discover", context)) == 5


def test_keys_without_effect_are_told_and_any_limit_means_all(nodes, twins):
    path = f"/collections/{NAME}/points/query"
    body = {"query": 1, "using": "image", "limit": 18446744073709551615, "limt": 3}
    status, answer = nodes[-1].call("POST", path, body)
    assert (status, answer["ignored"]) == (200, "limt")
    assert len(answer["result"]["points"]) == POINTS - 1  # the one that is asked with is none
    status, answer = nodes[-1].call("POST", path, {"query": 1, "using": "image"})
    assert "ignored" not in answer


# --- refusals -----------------------------------------------------------------------------------

BAD = [
    ({"prefetch": {"query": 1}}, 400, "Bad request: A query is needed to merge the prefetches."),
    ({"score_threshold": 1}, 400, "Bad request: A query is needed to use the score_threshold."),
    ({"query": {"fusion": "rrf"}}, 400, "Wrong input: cannot apply Fusion without prefetches"),
    (
        {"prefetch": {"query": 1}, "query": {"fusion": "rrf"}, "using": "image"},
        400,
        "Bad request: Fusion queries cannot be combined with the 'using' field.",
    ),
    (
        {"prefetch": {"query": 1}, "query": {"rrf": {"weights": [1, 2]}}},
        400,
        "Bad request: Number of weights in RRF should match number of pre-fetches: got 2, expec",
    ),
    ({"query": 4000}, 404, "Not found: No point with id 4000 found"),
    (
        {"query": {"recommend": {"positive": [1, 4001]}}},
        404,
        "Not found: No point with id 4001 found",
    ),
    ({"query": {"recommend": {"negative": [1]}}}, 400, "Bad request: At least one positive"),
    ({"query": {"context": []}}, 400, "Bad request: target and/or context_pairs must be"),
    (
        {"query": {"nearest": 1, "mmr": {"diversity": 1.5}}},
        422,
        "Validation error in JSON body: [query.mmr.diversity: value 1.5 invalid",
    ),
    (
        {"query": {"nearest": 1, "mmr": {"candidates_limit": 16385}}},
        422,
        "Validation error in JSON body: [query.mmr.candidates_limit: value 16385 invalid",
    ),
    (
        {"prefetch": {"query": 1}, "query": {"rrf": {"k": 0}}},
        422,
        "Validation error in JSON body: [query.rrf.k: value 0 invalid, must be 1 or larger",
    ),
    ({"query": 1, "using": "nose"}, 400, "Wrong input: Not existing vector name error: no"),
    (
        {"query": 1, "lookup_from": {"collection": "nowhere"}},
        404,
        "Not found: Collection nowhere not found",
    ),
    (
        {"query": 1, "using": "image", "lookup_from": {"collection": OTHER, "vector": "text"}},
        400,
        "Wrong input: Vector dimension error: expected dim: 6, got 10",
    ),
    (
        {"query": 1, "using": "image", "params": {"idf": {"corpus": {}}}},
        400,
        "Wrong input: params: idf is for sparse vectors",
    ),
    ({"query": {"order_by": "color"}}, 400, "Wrong input: No range index for `order_by` key"),
    (
        {"query": {"order_by": "n"}, "score_threshold": 0.1},
        400,
        "Bad request: Can't use score_threshold with an order_by query.",
    ),
    ({"query": {"sample": "all"}}, 400, "Format error in JSON body: query: sample: must be"),
    ({"query": {"fusion": "max"}}, 400, "Format error in JSON body: query: fusion: must be"),
]


@pytest.mark.parametrize("body, status, text", BAD)
def test_what_makes_no_sense_is_refused(nodes, twins, body, status, text):
    got, answer = nodes[-1].call("POST", f"/collections/{NAME}/points/query", body)
    assert (got, answer["status"]["error"][: len(text)]) == (status, text)


def test_a_client_sees_refusals(twins):
    client, _ = twins
    with pytest.raises(UnexpectedResponse) as failure:
        client.query_points(NAME, query=5000, using="image")
    assert failure.value.status_code == 404
