"""Equal scores rank by id in every kind of query, so its pages add up to one long result.

The oracle asks for the scores of all points, which selects nothing, and sorts them in Python."""

import os
import random
import uuid
from collections import defaultdict

import pytest
from provider import Provider
from shoald import processes, rounds, until

SEED = int(os.environ.get("SHOAL_TEST_SEED", "1"))
EXACT = {"exact": True}
DEPTH = 60
# Copies of three vectors lie near the query, and every other point lies far from it.
CROWDS = [7, 25, 2600]
OTHERS = 1500


class Collection:
    """Points in a random order: most in one segment, some in a second one, the last growing."""

    def __init__(self, nodes, name, *, dim=64, distance="Cosine", others=OTHERS, plain=False,
                 copies=True, **settings):
        self.nodes, self.path = nodes, f"/collections/{name}"
        self.r = r = random.Random(f"{SEED} {name}")
        self.dim, self.sign = dim, 1 if distance in ("Euclid", "Manhattan") else -1
        self.query = self.vector()
        self.crowds = [self.near(self.query, rank) for rank in range(len(CROWDS))]
        dense = [v for v, size in zip(self.crowds, CROWDS) for _ in range(size)]
        if not copies:  # The vectors of a crowd agree only in the component that is asked for.
            self.query = [1] + [0] * (dim - 1)
            dense = [[30 - 5 * rank, *self.vector()[1:]]
                     for rank, size in enumerate(CROWDS) for _ in range(size)]
        dense += [self.vector() for _ in range(others)]
        r.shuffle(dense)
        ids = [n if n % 2 else str(uuid.UUID(int=r.getrandbits(128)))
               for n in r.sample(range(1 << 40), len(dense))]
        points = [self.point(name, v, plain) for name, v in zip(ids, dense)]
        self.payloads = {p["id"]: p["payload"] for p in points}
        spaces = {"": {"size": dim, "distance": distance},
                  "multi": {"size": 4, "distance": "Dot",
                            "multivector_config": {"comparator": "max_sim"}}}
        self.ok("PUT", "", {"vectors": spaces, "sparse_vectors": {"sparse": {}}, "shard_number": 1,
                            "replication_factor": 1, **settings})
        indexes = {"shelf": "integer", "text": {"type": "text", "scoring": True},
                   "owner": {"type": "keyword", "is_tenant": "hnsw_config" in settings}}
        for field, schema in indexes.items():
            self.ok("PUT", "/index?wait=true", {"field_name": field, "field_schema": schema})
        self.store(points, settings.get("shard_number", 1))

    def ok(self, method, path, body=None):
        return self.r.choice(self.nodes).ok(method, self.path + path, body)

    def vector(self):
        return [round(self.r.gauss(0, 1), 2) for _ in range(self.dim)]

    def near(self, vector, rank):
        """A higher rank is farther away, by every distance."""
        return [round((1 - 0.15 * rank) * v + (0.05 + 0.1 * rank) * n, 2)
                for v, n in zip(vector, self.vector())]

    def point(self, name, dense, plain):
        r = self.r
        vectors = {"": dense}
        if not plain:
            vectors["sparse"] = {"indices": [r.randrange(2), 5], "values": [1, r.choice([1, 2])]}
            vectors["multi"] = r.choice([[[1, 0, 0, 0], [0, 1, 0, 0]], [[0, 0, 1, 0]]])
        shelf = r.randrange(40)
        payload = {"shelf": shelf, "unindexed": shelf, "owner": "bo" if shelf == 0 else "ada",
                   "text": r.choice(["red shoe", "red shoe lace", "blue hat"])}
        return {"id": name, "vector": vectors, "payload": payload}

    def store(self, points, shards):
        second, growing = len(points) - 450 * shards, len(points) - 60
        for at in range(0, second, 2000):
            self.ok("PUT", "/points?wait=true", {"points": points[at:min(at + 2000, second)]})
        self.nodes[0].ok("POST", f"/v1{self.path}/optimize?timeout=100", {})
        segments = self.ok("GET", "")["segments_count"]
        self.ok("PATCH", "", {"shoal": {"seal_rows": 300}})
        self.ok("PUT", "/points?wait=true", {"points": points[second:growing]})
        until(lambda: self.ok("GET", "")["segments_count"] > segments, self.nodes)
        self.ok("PUT", "/points?wait=true", {"points": points[growing:]})
        gone = self.r.sample(list(self.payloads), 40)
        self.ok("POST", "/points/delete?wait=true", {"points": gone})

    def hits(self, request):
        return [(p["id"], p["score"]) for p in self.ok("POST", "/points/query", request)["points"]]

    def truth(self, request):
        """All hits, in the order that is promised."""
        is_nearness = isinstance(request["query"], list) and "using" not in request
        everything = self.hits({**request, "limit": len(self.payloads), "params": EXACT})
        return in_order(everything, self.sign if is_nearness else -1)

    def pages(self, request, depth=DEPTH):
        found = []
        while len(found) < depth:
            limit = min(self.r.choice([1, 4, 10, 25]), depth - len(found))
            page = self.hits({**request, "offset": len(found), "limit": limit})
            found += page
            if len(page) < limit:
                break
        return found

    def check(self, request, truth=None, depth=DEPTH):
        truth = (self.truth(request) if truth is None else truth)[:depth]
        assert len({score for _, score in truth}) < len(truth), "there are no ties"
        assert self.hits({**request, "limit": depth}) == truth
        assert self.pages(request, depth) == truth


def in_order(hits, sign=-1):
    """Numbers come before UUIDs."""
    return sorted(hits, key=lambda hit: (sign * hit[1], isinstance(hit[0], str), hit[0]))


def ids(hits):
    return [name for name, _ in hits]


def shelves(key):
    return {"must": [{"key": key, "range": {"gte": 10}}]}


@pytest.fixture(scope="module")
def nodes(tmp_path_factory):
    with Provider(["word-embed"]) as model, processes(
            tmp_path_factory.mktemp("order"), 2,
            "--provider", f"{model.url},embedder=word-embed") as running:
        yield running


LAYOUTS = {
    "segments": {"shoal": {"index": "ivf_flat"}, "distance": "Euclid"},
    "replicas": {"shard_number": 2, "replication_factor": 2, "distance": "Dot"},
}


@pytest.fixture(scope="module", params=LAYOUTS)
def c(request, nodes):
    return Collection(nodes, request.param, **LAYOUTS[request.param])


def check_nearness(c):
    for condition in (None, shelves("shelf"), shelves("unindexed")):
        request = {"query": c.query, "filter": condition}
        truth = c.truth(request)
        c.check(request, truth)
        c.check({**request, "params": EXACT}, truth)
    if c.sign < 0:
        c.check({"query": [0] * c.dim})


def test_copies_of_vectors(c):
    check_nearness(c)
    truth = c.truth({"query": c.query})
    c.check({"query": c.query, "filter": {"must_not": [{"has_id": ids(truth[2:40:3])}]}})
    c.check({"query": c.query, "score_threshold": truth[DEPTH][1]})
    c.check({"query": truth[DEPTH][0]}, [hit for hit in c.truth({"query": c.crowds[-1]})
                                        if hit[0] != truth[DEPTH][0]])


OTHER_INDEXES = {
    "lists": {"shoal": {"index": "ivf_flat"}},
    "graph": {"shoal": {"index": "hnsw", "codec": "none"}, "dim": 24, "others": 6000},
    "floats": {"shoal": {"index": "ivf_flat", "codec": "none"}, "distance": "Manhattan", "dim": 16},
    "bytes": {"shoal": {"index": "flat", "codec": "sq8"}, "dim": 32},
    "bits": {"shoal": {"index": "ivf_flat", "codec": "rabitq"}},
    "products": {"shoal": {"index": "ivf_flat", "codec": "pq"}},
    "shares": {"shard_number": 2, "others": 8000, "dim": 24},
    "links": {"dim": 384, "others": 18000},
}


@pytest.mark.parametrize("name", rounds(list(OTHER_INDEXES)[:-1], list(OTHER_INDEXES)))
def test_copies_in_other_indexes(nodes, name):
    check_nearness(Collection(nodes, name, plain=True, **OTHER_INDEXES[name]))


def test_different_vectors_with_equal_scores(nodes):
    check_nearness(Collection(nodes, "plateau", plain=True, copies=False, distance="Dot",
                              shoal={"index": "ivf_flat"}))


@pytest.mark.parametrize("copies", [True, False])
def test_the_graph_of_a_tenant(nodes, copies):
    c = Collection(nodes, f"tenants{copies}", plain=True, dim=24, others=7000, copies=copies,
                   distance="Cosine" if copies else "Dot", hnsw_config={"m": 0, "payload_m": 16})
    c.check({"query": c.query, "filter": {"must": [{"key": "owner", "match": {"value": "ada"}}]}})


def test_distances_that_only_their_root_makes_equal(nodes):
    path = "/collections/roots"
    nodes[0].ok("PUT", path, {"vectors": {"size": 2, "distance": "Euclid"}, "shard_number": 1})
    nodes[0].ok("PUT", f"{path}/points?wait=true", {"points": [
        {"id": n, "vector": [1, 2**-11.5 if n < 150 else 0]} for n in range(300)]})
    nodes[0].ok("POST", f"/v1{path}/optimize?timeout=100", {})
    found = nodes[0].ok("POST", f"{path}/points/query", {"query": [0, 0], "params": EXACT})
    assert [(p["id"], p["score"]) for p in found["points"]] == [(n, 1) for n in range(10)]


def test_exact_searches_of_a_batch(c):
    searches = [{"query": c.query, "params": EXACT, "offset": at, "limit": 6}
                for at in range(0, DEPTH, 6)]
    pages = c.ok("POST", "/points/query/batch", {"searches": searches})
    assert [p["id"] for page in pages for p in page["points"]] == ids(
        c.truth({"query": c.query})[:DEPTH])


def other_kinds(c):
    far = [-v for v in c.query]
    pair = {"positive": c.query, "negative": far}
    examples = {"positive": [c.query, c.crowds[0]], "negative": [far]}
    return {
        "sparse": {"query": {"indices": [0, 5], "values": [1, 1]}, "using": "sparse"},
        "text": {"query": {"text": "red shoe"}, "using": "text"},
        "multi": {"query": [[1, 0, 0, 0], [0, 1, 0, 0]], "using": "multi"},
        "best": {"query": {"recommend": {**examples, "strategy": "best_score"}}},
        "sum": {"query": {"recommend": {**examples, "strategy": "sum_scores"}}},
        "discover": {"query": {"discover": {"target": c.query, "context": [pair]}}},
        "context": {"query": {"context": [pair]}},
    }


@pytest.mark.parametrize("kind", ["sparse", "text", "multi", "best", "sum", "discover", "context"])
def test_other_kinds(c, kind):
    for condition in (None, shelves("shelf"), shelves("unindexed")):
        c.check({**other_kinds(c)[kind], "filter": condition})


def test_a_context_so_large_that_the_index_is_asked(nodes):
    c = Collection(nodes, "context", plain=True, others=2000, shoal={"index": "ivf_flat"})
    pair = {"positive": c.vector(), "negative": c.vector()}
    c.check({"query": {"context": [pair] * 140}}, c.truth({"query": {"context": [pair]}}), depth=40)


def test_what_is_built_on_prefetches(c):
    ways = [{"query": c.query}, other_kinds(c)["text"], other_kinds(c)["sparse"]]
    found = [ids(c.truth(way))[:45] for way in ways]
    prefetch = [{**way, "limit": 45} for way in ways]
    for query in ({"fusion": "rrf"}, {"fusion": "dbsf"}, {"formula": "shelf"}, c.crowds[1]):
        request = {"query": query, "prefetch": prefetch}
        truth = c.truth(request)
        assert set(ids(truth)) == set().union(*found)
        c.check(request, truth)
    ranks = defaultdict(float)
    for names in found:
        for rank, name in enumerate(names):
            ranks[name] += 1 / (rank + 2)
    assert dict(c.truth({"query": {"fusion": "rrf"}, "prefetch": prefetch})) == pytest.approx(ranks)


def test_diversity_chooses_among_copies_by_id(c):
    request = {"query": {"nearest": c.query, "mmr": {"diversity": 0.5, "candidates_limit": 90}}}
    chosen = c.hits({**request, "limit": DEPTH})
    assert c.pages(request) == chosen
    truth = c.truth({"query": c.query})
    for score in {score for _, score in chosen}:
        copies = [hit for hit in chosen if hit[1] == score]
        assert copies == [hit for hit in truth if hit[1] == score][:len(copies)]


@pytest.mark.parametrize("key", ["shelf", "unindexed"])
def test_groups_and_their_hits(c, key):
    for request in ({"query": c.query}, *map(other_kinds(c).get, ["text", "sparse", "context"])):
        truth = defaultdict(list)
        for name in ids(c.truth(request)):
            truth[c.payloads[name][key]].append(name)
        for limit, size in ((1, 1), (3, 4), (30, 2)):
            groups = c.ok("POST", "/points/query/groups", {
                **request, "group_by": key, "limit": limit, "group_size": size})["groups"]
            assert [(g["id"], [p["id"] for p in g["hits"]]) for g in groups] == [
                (value, names[:size]) for value, names in truth.items()][:limit]


def test_the_order_of_a_field_and_facets(c):
    alive = ids(c.truth({"query": c.query}))
    rising = ids(in_order([(name, c.payloads[name]["shelf"]) for name in alive], +1))
    for direction, truth in (("asc", rising), ("desc", rising[::-1])):
        request = {"query": {"order_by": {"key": "shelf", "direction": direction}}}
        assert ids(c.pages(request)) == truth[:DEPTH]
    one_each = {"must": [{"has_id": list({c.payloads[n]["shelf"]: n for n in alive}.values())}]}
    facets = c.ok("POST", "/facet", {"key": "shelf", "filter": one_each, "limit": 7})["hits"]
    assert facets == [{"value": shelf, "count": 1} for shelf in range(7)]


def test_the_neighbours_in_a_matrix(c):
    copies = ids(c.truth({"query": c.query}))[DEPTH:DEPTH + 12]
    pairs = c.ok("POST", "/points/search/matrix/pairs", {
        "filter": {"must": [{"has_id": copies}]}, "sample": 12, "limit": 3})["pairs"]
    assert [(p["a"], p["b"]) for p in pairs] == [
        (a, b) for a in copies for b in [b for b in copies if b != a][:3]]


def test_passages_of_equal_documents(nodes):
    """There are more of them than a search takes for candidates."""
    path = "/v1/collections/documents"
    nodes[0].ok("PUT", path, {"embedder": "word-embed"})
    names = random.Random(SEED).sample(range(1000, 9999), 300)
    nodes[0].ok("PUT", f"{path}/documents", {"documents": [
        {"id": str(n), "title": "Notice", "text": "The ferry leaves at nine."} for n in names]})
    points = nodes[0].ok("POST", "/collections/documents/points/scroll", {"limit": 300})["points"]
    by_id = [p["payload"]["document"] for p in sorted(points, key=lambda p: p["id"])]
    for limit in (1, 7, 30):
        found = nodes[0].ok("POST", f"{path}/search", {"text": "ferry", "limit": limit})
        assert [p["document"] for p in found["passages"]] == by_id[:limit]
