"""Recall asked for, by a query and by a collection, and recall as the server itself measures it."""

import os
import random
import re
import time

import numpy as np
import pytest
from shoald import Shoald, scaled

SEED = int(os.environ["SHOAL_TEST_SEED"])
DIM = 32
POINTS = 8000
QUERIES = 150


def query(server, name, vector, **params):
    hits = server.ok("POST", f"/collections/{name}/points/query",
                     {"query": vector, "limit": 10, "params": params})["points"]
    return {h["id"]: h["score"] for h in hits}


def recall(server, name, queries, exact, **params):
    """A hit as good as the last of the exact ones counts: sums may have another order."""
    met = 0
    for q, best in zip(queries, exact):
        last = pytest.approx(list(best.values())[-1], rel=1e-5)
        met += sum(i in best or score == last
                   for i, score in query(server, name, q, **params).items())
    return met / (10 * len(queries))


@pytest.fixture(scope="module")
def filled(tmp_path_factory):
    """Rows without clusters and a graph with few links: little effort finds little."""
    print(f"seed {SEED} (repeat with SHOAL_TEST_SEED={SEED})")
    r = np.random.default_rng(SEED)
    with Shoald(tmp_path_factory.mktemp("recall") / "data") as server:
        rows = r.normal(size=(POINTS, DIM)).astype(np.float32)
        for name, own in (("plain", {}), ("aimed", {"recall_target": 0.95})):
            server.ok("PUT", f"/collections/{name}", {
                "vectors": {"size": DIM, "distance": "Euclid"},
                "hnsw_config": {"m": 6, "ef_construct": 40}, "shoal": own,
            })
            for at in range(0, POINTS, 1000):
                ids = list(range(at, at + 1000))
                server.ok("PUT", f"/collections/{name}/points?wait=true",
                          {"batch": {"ids": ids, "vectors": rows[at : at + 1000].tolist()}})
            server.ok("POST", f"/v1/collections/{name}/optimize")
        yield server, r.normal(size=(QUERIES, DIM)).tolist()


def test_a_query_gets_the_recall_it_asks_for(filled):
    server, queries = filled
    exact = [query(server, "plain", q, exact=True) for q in queries]
    assert recall(server, "plain", queries, exact, hnsw_ef=10) < 0.75
    low = recall(server, "plain", queries, exact, min_recall=0.8)
    high = recall(server, "plain", queries, exact, min_recall=0.98)
    assert 0.75 <= low < high
    assert high >= 0.95
    assert recall(server, "plain", queries, exact, min_recall=1.0) >= 0.99


def test_a_collection_keeps_its_target_and_a_query_may_choose_otherwise(filled):
    server, queries = filled
    exact = [query(server, "aimed", q, exact=True) for q in queries]
    assert recall(server, "aimed", queries, exact) >= 0.92
    assert recall(server, "aimed", queries, exact, hnsw_ef=10) < 0.75
    server.keep_ports()
    assert server.stop()[0] == 0
    server.start()  # what was measured is kept
    assert recall(server, "aimed", queries, exact) >= 0.92


def test_a_query_over_lists_reads_as_many_as_it_says(filled):
    server, queries = filled
    rows = np.random.default_rng(SEED).normal(size=(POINTS, DIM)).astype(np.float32)
    server.ok("PUT", "/collections/lists", {"vectors": {"size": DIM, "distance": "Euclid"},
                                            "shoal": {"index": "ivf_flat", "nlist": 64}})
    for at in range(0, POINTS, 1000):
        server.ok("PUT", "/collections/lists/points?wait=true",
                  {"batch": {"ids": list(range(at, at + 1000)),
                             "vectors": rows[at : at + 1000].tolist()}})
    server.ok("POST", "/v1/collections/lists/optimize")
    exact = [query(server, "lists", q, exact=True) for q in queries]
    few, many, all_of_them = (recall(server, "lists", queries, exact, nprobe=n) for n in (1, 8, 64))
    assert few < many < all_of_them
    assert all_of_them >= 0.998  # Codes may rank a hit behind the rows that are rescored.
    assert recall(server, "lists", queries, exact, nprobe=64, quantization={"ignore": True}) == 1


def counted(server, name, what):
    text = server.call("GET", "/metrics")[1]
    series = rf'shoal_recall_neighbours_{what}_total{{.*collection="{name}".*}} (\d+)'
    return sum(map(int, re.findall(series, text)))


def test_live_searches_are_measured(filled):
    server, queries = filled
    deadline = time.monotonic() + scaled(30)
    before = counted(server, "plain", "sampled")
    while counted(server, "plain", "sampled") < before + 30:
        assert time.monotonic() < deadline
        query(server, "plain", random.choice(queries), hnsw_ef=300)
    assert counted(server, "plain", "found") <= counted(server, "plain", "sampled")
    assert counted(server, "plain", "found") >= 0.6 * counted(server, "plain", "sampled")


@pytest.mark.parametrize("params", [{"min_recall": 0}, {"min_recall": 1.01}, {"min_recall": "x"}])
def test_what_is_no_share_is_refused(filled, params):
    status, answer = filled[0].call("POST", "/collections/plain/points/query",
                                    {"query": [0.0] * DIM, "params": params})
    assert status in (400, 422)
    assert "min_recall" in answer["status"]["error"]


def test_the_info_says_which_index_was_chosen_and_why(tmp_path):
    rows = np.random.default_rng(SEED).normal(size=(40000, 8)).astype(np.float32)
    with Shoald(tmp_path / "data") as server:
        server.ok("PUT", "/collections/c", {"vectors": {"size": 8, "distance": "Euclid"}})
        server.ok("PUT", "/collections/c/points?wait=true",
                  {"batch": {"ids": list(range(100)), "vectors": rows[:100].tolist()}})
        server.ok("POST", "/v1/collections/c/optimize")
        own = server.ok("GET", "/collections/c")["shoal"]
        assert own["vectors_by_index"] == {"hnsw": 0, "ivf_flat": 0, "flat": 100}
        assert own["index_trial"] is None
        for at in range(0, len(rows), 5000):
            server.ok("PUT", "/collections/c/points?wait=true",
                      {"batch": {"ids": list(range(at, at + 5000)),
                                 "vectors": rows[at : at + 5000].tolist()}})
        server.ok("POST", "/v1/collections/c/optimize")
        own = server.ok("GET", "/collections/c")["shoal"]
        trial = own["index_trial"]
        # The times are rounded, so both kinds may show the least one.
        faster = [kind for kind in ("hnsw", "ivf_flat")
                  if trial[f"{kind}_us"] == min(trial.values())]
        assert len(rows) in [own["vectors_by_index"][kind] for kind in faster]
        assert sum(own["vectors_by_index"].values()) == len(rows)


@pytest.mark.parametrize("distance", ["Cosine", "Euclid", "Manhattan"])
def test_more_hits_than_a_cluster_has_keep_their_recall(filled, distance):
    """The curves see only hits of a row's own cluster, which few lists find."""
    server, _ = filled
    r = np.random.default_rng(SEED)
    rows = r.normal(size=(40, 64))[r.integers(40, size=POINTS + 5)]
    rows = (rows + 0.8 * r.normal(size=rows.shape)).round(3).tolist()
    path = f"/collections/{distance}"
    server.ok("PUT", path, {"vectors": {"size": 64, "distance": distance},
                            "shoal": {"index": "ivf_flat"}})
    server.ok("PUT", f"{path}/points?wait=true",
              {"batch": {"ids": list(range(POINTS)), "vectors": rows[:POINTS]}})
    server.ok("POST", f"/v1{path}/optimize")

    def hits(**params):
        return {(i, hit["id"]) for i, vector in enumerate(rows[POINTS:]) for hit in server.ok(
            "POST", f"{path}/points/query", {"query": vector, "limit": 500, "params": params}
        )["points"]}

    exact = hits(exact=True)
    assert len(hits() & exact) >= 0.95 * len(exact)
    assert len(hits(min_recall=0.99) & exact) >= 0.98 * len(exact)


@pytest.mark.parametrize("shards", [1, 2])
def test_mmr_and_unlike_queries_keep_their_recall(filled, shards):
    """MMR prefers the candidates from other clusters, which few lists miss."""
    server, _ = filled
    r = np.random.default_rng(SEED)
    rows = r.normal(size=(80, 64))[r.integers(80, size=POINTS + 60)]
    rows = (rows + 0.8 * r.normal(size=rows.shape)).round(3).tolist()
    path = f"/collections/diverse{shards}"
    server.ok("PUT", path, {"vectors": {"size": 64, "distance": "Cosine"}, "shard_number": shards})
    server.ok("PUT", f"{path}/points?wait=true",
              {"batch": {"ids": list(range(POINTS)), "vectors": rows[:POINTS]}})
    server.ok("POST", f"/v1{path}/optimize")

    def hits(queries, **params):
        answers = server.ok("POST", f"{path}/points/query/batch", {
            "searches": [{"query": q, "limit": 10, "params": params} for q in queries]})
        return {(i, hit["id"]) for i, answer in enumerate(answers) for hit in answer["points"]}

    unlike = r.normal(size=(60, 64)).round(3).tolist()
    mmr = {"diversity": 0.5, "candidates_limit": 100}
    for queries in (unlike, *([{"nearest": v, "mmr": mmr} for v in vectors]
                              for vectors in (rows[POINTS:], unlike))):
        exact = hits(queries, exact=True)
        assert len(hits(queries) & exact) >= 0.95 * len(exact)
        assert len(hits(queries, min_recall=0.95) & exact) >= 0.95 * len(exact)
