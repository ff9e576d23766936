"""Sparse vectors over HTTP, beside the official client's local mode: growing rows, sealed ones,
both; on one shard and on three; after updates and deletes; with filters and thresholds."""

import random

import pytest
from qdrant_client import QdrantClient, models

from shoald import Shoald, layouts, rounds, scaled

DIM = 8
POINTS = 900
TERMS = 200


def draw(rng: random.Random, most: int) -> models.SparseVector:
    """A few terms, common ones more often, in no order."""
    terms = {min(int(rng.paretovariate(0.7)), TERMS) for _ in range(rng.randint(1, most))}
    indices = list(terms)
    rng.shuffle(indices)
    return models.SparseVector(
        indices=indices, values=[round(rng.uniform(0.1, 2), 3) for _ in indices]
    )


def draw_point(rng: random.Random, number: int) -> models.PointStruct:
    vector = {"text": draw(rng, 12)}
    if number % 3 == 0:
        vector["dense"] = [rng.uniform(-1, 1) for _ in range(DIM)]
    if number % 7 == 0:
        del vector["text"]
    return models.PointStruct(id=number, vector=vector, payload={"n": number % 10})


def connect(server):
    return QdrantClient(url=f"http://{server.http}", timeout=scaled(30), check_compatibility=False)


def create(client, modifier=None, **more):
    client.create_collection(
        "words",
        vectors_config={"dense": models.VectorParams(size=DIM, distance=models.Distance.DOT)},
        sparse_vectors_config={"text": models.SparseVectorParams(modifier=modifier)},
        **more,
    )


@pytest.fixture(params=layouts(1, 3))
def pair(request, tmp_path):
    with Shoald(tmp_path / "data") as server:
        remote = connect(server)
        local = QdrantClient(":memory:")
        create(local)
        create(remote, shard_number=request.param)
        yield server, remote, local


def fill(clients, rng, numbers=range(POINTS)):
    points = [draw_point(rng, i) for i in numbers]
    for client in clients:
        client.upsert("words", points, wait=True)


def optimize(server):
    server.ok("POST", "/v1/collections/words/optimize", {})


def check_same(remote, local, query, **more):
    answers = [
        c.query_points("words", query=query, using="text", limit=15, **more).points
        for c in (remote, local)
    ]
    scores = [{p.id: p.score for p in a} for a in answers]
    assert [p.score for p in answers[0]] == pytest.approx([p.score for p in answers[1]], abs=1e-4)
    last = min(scores[1].values(), default=0)
    for point, score in scores[0].items():  # ties at the end may fall either way
        assert scores[1].get(point, last) == pytest.approx(score, abs=1e-4)


def check_all(remote, local, rng):
    even = models.Filter(must=[models.FieldCondition(key="n", range=models.Range(lt=3))])
    for _ in range(rounds(5, 20)):
        query = draw(rng, 8)
        check_same(remote, local, query)
        check_same(remote, local, query, query_filter=even)
        check_same(remote, local, query, score_threshold=1.5)
        check_same(remote, local, query, search_params=models.SearchParams(exact=True))
    check_same(remote, local, models.SparseVector(indices=[4_000_000_000], values=[1.0]))


def test_answers_are_those_of_a_scan(pair):
    server, remote, local = pair
    rng = random.Random(7)
    fill((remote, local), rng)
    check_all(remote, local, rng)  # growing
    optimize(server)
    check_all(remote, local, rng)  # sealed
    for client in (remote, local):
        client.delete("words", list(range(0, POINTS, 5)), wait=True)
    points = [draw_point(rng, i) for i in range(POINTS - 100, POINTS + 100)]
    for client in (remote, local):
        client.upsert("words", points, wait=True)
        client.update_vectors(
            "words", [models.PointVectors(id=1, vector={"text": points[1].vector["text"]})]
        )
        client.delete_vectors("words", ["text"], [2, 3, 4])
    check_all(remote, local, rng)  # both, and dead rows
    optimize(server)
    check_all(remote, local, rng)
    server.ok("POST", "/v1/collections/words/verify", {})


def test_vectors_come_back_and_survive_a_restart(pair):
    server, remote, local = pair
    rng = random.Random(11)
    fill((remote, local), rng)

    def check():
        for number in (1, 3, 7, 8, 21):
            there, here = (
                c.retrieve("words", [number], with_vectors=True)[0].vector for c in (remote, local)
            )
            assert there.keys() == here.keys()
            if "text" in here:
                want = dict(zip(here["text"].indices, here["text"].values))
                assert there["text"].indices == sorted(want)
                assert [want[i] for i in there["text"].indices] == pytest.approx(
                    there["text"].values
                )
        check_same(remote, local, 8)

    check()
    optimize(server)
    check()
    server.keep_ports()
    server.stop()
    server.start()
    check()
    info = remote.get_collection("words")
    assert info.config.params.sparse_vectors["text"].modifier is None
    assert remote.count(
        "words", count_filter=models.Filter(must=[models.HasVectorCondition(has_vector="text")])
    ).count == POINTS - len(range(0, POINTS, 7))


@pytest.mark.parametrize("shards", layouts(1, 3))
def test_rare_terms_count_more(tmp_path, shards):
    with Shoald(tmp_path / "data") as server:
        remote = connect(server)
        local = QdrantClient(":memory:")
        create(local, models.Modifier.IDF)
        create(remote, models.Modifier.IDF, shard_number=shards)
        rng = random.Random(5)
        # The local mode counts points that lack the vector among all, the server does not.
        fill((remote, local), rng, [i for i in range(POINTS) if i % 7 != 0])
        for step in (lambda: None, lambda: optimize(server)):
            step()
            for _ in range(20):
                check_same(remote, local, draw(rng, 8))
        assert remote.get_collection("words").config.params.sparse_vectors["text"].modifier == "idf"


@pytest.mark.parametrize(
    "vector, status, text",
    [
        ({"text": {"indices": [1, 2], "values": [1.0]}}, 422, "must be the same length as indices"),
        ({"text": {"indices": [1, 1], "values": [1.0, 2.0]}}, 422, "twice"),
        ({"text": {"indices": [-1], "values": [1.0]}}, 400, "whole number up to 4294967295"),
        (
            {"text": {"indices": [4294967296], "values": [1.0]}},
            400,
            "whole number up to 4294967295",
        ),
        ({"text": {"indices": [1], "values": ["x"]}}, 400, "must be a number"),
        ({"text": {"indices": [1], "values": [1e300]}}, 422, "must be a number within"),
        ({"text": {"indices": [1]}}, 400, "indices"),
        ({"text": [1.0, 2.0]}, 400, "Conversion between sparse and regular vectors failed"),
        (
            {"dense": {"indices": [1], "values": [1.0]}},
            400,
            "Conversion between sparse and regular vectors failed",
        ),
        ({"text": {"indices": [[1]], "values": [1.0]}}, 400, "whole number"),
    ],
)
def test_bad_vectors_are_refused(tmp_path, vector, status, text):
    with Shoald(tmp_path / "data") as server:
        create(connect(server))
        body = {"points": [{"id": 1, "vector": vector}]}
        got, answer = server.call("PUT", "/collections/words/points?wait=true", body)[:2]
        assert got == status, answer
        assert text in answer["status"]["error"]
        assert server.ok("POST", "/collections/words/points/count", {})["count"] == 0


def test_info_has_no_dense_vectors_where_there_are_none(tmp_path):
    with Shoald(tmp_path / "data") as server:
        client = connect(server)
        client.create_collection("c", sparse_vectors_config={"t": models.SparseVectorParams()})
        params = server.ok("GET", "/collections/c")["config"]["params"]
        assert (params["vectors"], list(params["sparse_vectors"])) == ({}, ["t"])


def test_an_empty_vector_is_kept_and_never_found(tmp_path):
    with Shoald(tmp_path / "data") as server:
        remote = connect(server)
        create(remote)
        remote.upsert(
            "words",
            [models.PointStruct(id=1, vector={"text": models.SparseVector(indices=[], values=[])})],
        )
        assert remote.retrieve("words", [1], with_vectors=True)[0].vector["text"].indices == []
        assert (
            remote.query_points(
                "words", query=models.SparseVector(indices=[], values=[]), using="text"
            ).points
            == []
        )
        query = models.SparseVector(indices=[1], values=[1.0])
        assert remote.query_points("words", query=query, using="text").points == []


def test_texts_are_searched_by_words_without_a_model(tmp_path):
    texts = [
        "The cat sat on the mat, and the cats were purring.",
        "Dogs chase cats around the garden.",
        "A database keeps its promises across a crash.",
        "Gardening for beginners: soil, seeds and patience.",
    ]

    with Shoald(tmp_path / "data") as server:
        remote = connect(server)
        create(remote, models.Modifier.IDF)
        points = [
            {"id": i, "vector": {"text": {"text": t, "model": "qdrant/bm25"}}}
            for i, t in enumerate(texts)
        ]
        server.ok("PUT", "/collections/words/points?wait=true", {"points": points})
        for text, best in (("purring cat", [0, 1]), ("gardens", [3, 1]), ("crashes", [2])):
            body = {"query": {"text": text, "model": "qdrant/bm25"}, "using": "text"}
            found = server.ok("POST", "/collections/words/points/query", body)["points"]
            assert sorted(p["id"] for p in found) == sorted(best)
            assert found[0]["id"] == best[0] or text == "gardens"
        nothing = {"query": {"text": "the and of", "model": "qdrant/bm25"}, "using": "text"}
        assert server.ok("POST", "/collections/words/points/query", nothing)["points"] == []
        status, answer = server.call(
            "POST",
            "/collections/words/points/query",
            {"query": {"text": "x", "model": "other/model"}, "using": "text"},
        )
        assert status == 400 and "qdrant/bm25" in answer["status"]["error"]
