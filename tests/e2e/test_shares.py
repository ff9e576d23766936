"""The shards of a collection share the work of a search: in their own process, and behind a
gateway that has none of them."""

import os

import numpy as np
import pytest
from shoald import Shoald, until

DIM = 64
SHARDS = 4
POINTS = SHARDS * 4400
QUERIES = 100
QUERY = "/collections/c/points/query"


class Collection:
    def __init__(self, node, gateway):
        self.node, self.gateway = node, gateway
        draw = np.random.default_rng(int(os.environ["SHOAL_TEST_SEED"]))
        drawn = draw.normal(size=(POINTS + QUERIES, 12)) @ draw.normal(size=(12, DIM))
        drawn = (drawn / np.linalg.norm(drawn, axis=1, keepdims=True)).round(4)
        self.rows, self.queries = drawn[:POINTS], drawn[POINTS:]
        node.ok("PUT", "/collections/c", {"vectors": {"size": DIM, "distance": "Dot"},
                                          "shard_number": SHARDS, "shoal": {"seal_rows": POINTS}})
        self.put(list(range(POINTS)), self.rows)
        node.ok("POST", "/v1/collections/c/optimize")
        until(lambda: gateway.call("GET", "/collections/c")[0] == 200, [gateway])

    def put(self, ids, rows):
        self.node.ok("PUT", "/collections/c/points?wait=true",
                     {"batch": {"ids": ids, "vectors": rows.tolist()}})

    def plans(self, **body):
        status, answer = self.gateway.call("POST", f"{QUERY}?trace=true", body)
        assert status == 200, answer
        return [shard["plan"] for shard in answer["trace"][0]["shards"]]

    def recall(self, server, limit, **more):
        met = 0
        for query in self.queries:
            hits = server.ok("POST", QUERY, {"query": query.tolist(), "limit": limit, **more})
            assert len({hit["id"] for hit in hits["points"]}) == limit
            worst = np.sort(self.rows @ query)[-limit] - 1e-5
            met += sum(hit["score"] >= worst for hit in hits["points"])
        return met / (limit * QUERIES)


@pytest.fixture(scope="module")
def c(tmp_path_factory):
    folder = tmp_path_factory.mktemp("shares")
    with Shoald(folder / "a", name="a") as node, \
            Shoald(folder / "b", roles="gateway", join=node.nng, name="b") as gateway:
        yield Collection(node, gateway)


@pytest.mark.parametrize("limit", [1, 10, 100])
def test_the_merged_hits_keep_the_recall(c, limit):
    least = 0.95 if limit > 1 else 0.9  # A hundred single hits are a small sample.
    assert c.recall(c.node, limit) >= least
    assert c.recall(c.gateway, limit) >= least


def test_an_exact_search_stays_exact(c):
    assert c.recall(c.gateway, 30, params={"exact": True}) == 1


def test_only_a_search_that_names_no_effort_is_shared(c):
    query = {"query": c.queries[0].tolist(), "limit": 100}
    assert sum("for its share of 38 hits" in plan for plan in c.plans(**query)) >= SHARDS - 1
    for params in ({"exact": True}, {"nprobe": 8}, {"hnsw_ef": 200}, {"min_recall": 0.9}):
        assert not any("share" in plan for plan in c.plans(**query, params=params))


def test_hits_that_all_lie_in_one_shard_are_all_found(c):
    def is_in_first_shard(point):
        plans = c.plans(query=[1] * DIM, filter={"must": [{"has_id": [point]}]})
        return plans[0].startswith("filter 1 of")

    planted = [point for point in range(200) if is_in_first_shard(point)][:20]
    query = c.queries[0]
    c.rows[planted] = query * np.linspace(3, 2, 20)[:, None]
    c.put(planted, c.rows[planted])
    for server in (c.node, c.gateway):
        hits = server.ok("POST", QUERY, {"query": query.tolist(), "limit": 20})["points"]
        assert [hit["id"] for hit in hits] == planted
    plans = c.plans(query=query.tolist(), limit=20)
    assert ["share" in plan for plan in plans] == [False, True, True, True]
