"""Hits by groups, matrices, and what is told of the cluster, beside the official client's local
mode (query_twins.py)."""

import pytest
from qdrant_client import models
from qdrant_points import FILTERS
from query_twins import (  # noqa: F401: fixtures
    DIMS,
    EXACT,
    NAME,
    OTHER,
    POINTS,
    SEED,
    Draw,
    client,
    nodes,
    same,
    twins,
)
from shoald import rounds


def near(value):
    return pytest.approx(value, rel=1e-4, abs=1e-4)


def same_groups(got, want):
    """Groups with the same best hit may stand in any order, and so may hits of equal scores."""
    by_id = {w.id: w for w in want}
    assert {g.id for g in got} == set(by_id) and len(got) == len(want)
    assert [g.hits[0].score for g in got] == near([w.hits[0].score for w in want])
    for g in got:
        same(g.hits, by_id[g.id].hits)


@pytest.mark.parametrize("key", ["color", "n", "tags", "nested.kind", "nested.list[].v", "maybe"])
def test_hits_come_by_groups(twins, key):
    client, twin = twins
    draw = Draw(SEED + len(key))
    for kind in ("nearest", "recommend", "discover") * rounds(1, 3):
        using = draw.r.choice(list(DIMS))
        more = dict(
            query=getattr(draw, kind)(using),
            using=using,
            group_by=key,
            query_filter=draw.filter(),
            limit=10,
            group_size=draw.r.choice([1, 3, 8]),
            with_payload=draw.r.choice([True, ["n"]]),
        )
        got = client.query_points_groups(NAME, search_params=EXACT, **more).groups
        same_groups(got, twin.query_points_groups(NAME, **more).groups)


def test_groups_of_what_prefetches_found(twins):
    """Local mode prefetches all points, whatever the limit."""
    client, twin = twins
    draw = Draw(SEED + 1)
    prefetch = [
        models.Prefetch(query=draw.vector(n), using=n, limit=POINTS, params=EXACT)
        for n in ("image", "text")
    ]
    for query, using in (
        (models.FusionQuery(fusion=models.Fusion.RRF), None),
        (draw.vector("image"), "image"),
    ):
        more = dict(prefetch=prefetch, query=query, using=using, group_by="color", group_size=5)
        got = client.query_points_groups(NAME, **more).groups
        want = twin.query_points_groups(NAME, **more).groups
        assert {g.id for g in got} == {w.id for w in want} and len(got) == 3
        for g in got:
            scores = [w.score for w in next(w for w in want if w.id == g.id).hits]
            assert [h.score for h in g.hits] == near(scores)


def test_groups_are_looked_up_elsewhere(twins):
    client, twin = twins
    more = dict(query=Draw(SEED).vector("image"), using="image", group_by="n", limit=5)
    lookup = models.WithLookup(collection=OTHER, with_payload=["color"], with_vectors=["text"])
    got = client.query_points_groups(NAME, with_lookup=lookup, **more).groups
    want = {r.id: r for r in twin.retrieve(OTHER, list(range(POINTS)), with_vectors=True)}
    for g in got:
        assert g.lookup.id == g.id
        assert g.lookup.payload == {"color": want[g.id].payload["color"]}
        assert g.lookup.vector["text"] == near(want[g.id].vector["text"])
    got = client.query_points_groups(NAME, with_lookup=OTHER, **more).groups
    assert all(g.lookup.payload == want[g.id].payload and not g.lookup.vector for g in got)
    more["group_by"] = "color"
    got = client.query_points_groups(NAME, with_lookup=OTHER, **more).groups
    assert all(g.lookup is None for g in got)


def test_the_older_routes_group_as_queries_do(nodes, twins):
    client, _ = twins
    path = f"/collections/{NAME}/points"
    vector = Draw(SEED).vector("image")
    common = {"group_by": "tags", "group_size": 2, "limit": 4, "params": {"exact": True}}
    named = {"name": "image", "vector": vector}
    got = nodes[-1].ok("POST", f"{path}/search/groups", {"vector": named, **common})
    more = dict(group_by="tags", group_size=2, limit=4, search_params=EXACT, using="image")
    want = client.query_points_groups(NAME, query=vector, with_payload=False, **more)
    as_hits = lambda groups: [(g.id, [h.id for h in g.hits]) for g in groups]
    assert as_hits(models.GroupsResult(**got).groups) == as_hits(want.groups)
    examples = {"positive": [1, 2], "negative": [3], "using": "image"}
    got = nodes[-1].ok("POST", f"{path}/recommend/groups", {**examples, **common})
    query = models.RecommendQuery(recommend=models.RecommendInput(positive=[1, 2], negative=[3]))
    want = client.query_points_groups(NAME, query=query, **more)
    assert as_hits(models.GroupsResult(**got).groups) == as_hits(want.groups)


@pytest.mark.parametrize("using", list(DIMS))
def test_matrices_are_those_of_all_points(twins, using):
    """With as many in the sample as there are, it is no matter of luck."""
    client, twin = twins
    chosen = FILTERS["match string"]
    more = dict(query_filter=chosen, sample=POINTS, limit=4, using=using or None)
    got = client.search_matrix_pairs(NAME, **more).pairs
    want = twin.search_matrix_pairs(NAME, **more).pairs
    assert [(g.a, g.b) for g in got] == [(w.a, w.b) for w in want]
    assert [g.score for g in got] == near([w.score for w in want])
    table = client.search_matrix_offsets(NAME, **more)
    pairs = zip(table.offsets_row, table.offsets_col)
    assert [(table.ids[r], table.ids[c]) for r, c in pairs] == [(g.a, g.b) for g in got]
    assert table.scores == [g.score for g in got]


def test_a_matrix_is_of_a_sample(twins):
    client, _ = twins
    tables = [client.search_matrix_offsets(NAME, using="image", sample=8) for _ in range(6)]
    assert all(len(t.ids) == 8 and len(t.scores) == 24 for t in tables)
    assert len({tuple(t.ids) for t in tables}) > 1


def test_the_cluster_tells_where_shards_lie(nodes, twins):
    client, _ = twins
    api = client.http.distributed_api
    status = api.cluster_status().result
    info = api.collection_cluster_info(collection_name=NAME).result
    shards = [s.shard_id for s in [*info.local_shards, *info.remote_shards]]
    assert sorted(shards) == sorted([*range(info.shard_count)] * len(nodes))  # a copy on each
    if len(nodes) == 1:
        assert status.status == "disabled"
        assert sum(s.points_count for s in info.local_shards) == POINTS
        return
    assert status.status == "enabled" and len(status.peers) == len(nodes)
    assert len(info.local_shards) == info.shard_count and str(info.peer_id) in status.peers
    assert {str(s.peer_id) for s in info.remote_shards} < set(status.peers)


BAD = [
    ("points/query/groups", {"query": 1}, 400, 'Format error in JSON body: key "group_by" is mis'),
    (
        "points/query/groups",
        {"query": 1, "group_by": "n", "group_size": 0},
        422,
        "Validation error in JSON body: [group_size: value 0 invalid, must be 1 or larger]",
    ),
    ("points/query/groups", {"query": 1, "group_by": "a["}, 400, "Format error in JSON body: gr"),
    (
        "points/query/groups",
        {"query": 1, "group_by": "n", "with_lookup": "nowhere"},
        404,
        "Not found: Collection nowhere not found",
    ),
    (
        "points/search/groups",
        {"vector": [0] * DIMS[""], "group_by": "n", "limit": 1},
        400,
        'Format error in JSON body: key "group_size" is missing',
    ),
    (
        "points/search/matrix/pairs",
        {"sample": 1},
        422,
        "Validation error in JSON body: [sample: value 1 invalid, must be 2 or larger]",
    ),
    (
        "points/search/matrix/offsets",
        {"using": "nose"},
        400,
        "Wrong input: Not existing vector name error: nose",
    ),
]


@pytest.mark.parametrize("path, body, status, text", BAD)
def test_what_makes_no_sense_is_refused(nodes, twins, path, body, status, text):
    got, answer = nodes[-1].call("POST", f"/collections/{NAME}/{path}", body)
    assert (got, answer["status"]["error"][: len(text)]) == (status, text)
