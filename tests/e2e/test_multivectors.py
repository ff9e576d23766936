"""Several vectors a point under one name (max_sim), beside the official client's local mode:
growing rows and sealed ones, every distance, on one shard and on three."""

import random

import numpy as np
import pytest
from qdrant_client import QdrantClient, models
from shoald import Shoald, layouts, rounds, scaled

DIM = 24
POINTS = 700
EXACT = models.SearchParams(exact=True)
DISTANCES = [
    models.Distance.COSINE,
    models.Distance.DOT,
    models.Distance.EUCLID,
    models.Distance.MANHATTAN,
]


def connect(server):
    return QdrantClient(url=f"http://{server.http}", timeout=scaled(30), check_compatibility=False)


def draw(rng, most=6):
    return [[rng.gauss(0, 1) for _ in range(DIM)] for _ in range(rng.randint(1, most))]


def create(client, distance, **more):
    params = models.VectorParams(
        size=DIM,
        distance=distance,
        multivector_config=models.MultiVectorConfig(
            comparator=models.MultiVectorComparator.MAX_SIM
        ),
    )
    client.create_collection("texts", vectors_config={"tokens": params}, **more)


def fill(clients, rng):
    points = [
        models.PointStruct(id=i, vector={"tokens": draw(rng)}, payload={"n": i % 10})
        for i in range(POINTS)
    ]
    for client in clients:
        client.upsert("texts", points, wait=True)


def ask(client, query, **more):
    return client.query_points("texts", query=query, using="tokens", limit=10, **more).points


def check_same(remote, local, query, **more):
    answers = [ask(c, query, **more) for c in (remote, local)]
    assert [p.score for p in answers[0]] == pytest.approx([p.score for p in answers[1]], abs=1e-3)
    assert [p.id for p in answers[0]] == [p.id for p in answers[1]]


def check_found(remote, query):
    """By the index, most of what a scan finds."""
    found = {p.id for p in ask(remote, query)}
    return len(found & {p.id for p in ask(remote, query, search_params=EXACT)}) / 10


@pytest.mark.parametrize("shards", layouts(1, 3))
@pytest.mark.parametrize("distance", DISTANCES)
def test_answers_are_those_of_a_scan(tmp_path, distance, shards):
    with Shoald(tmp_path / "data") as server:
        remote, local = connect(server), QdrantClient(":memory:")
        create(remote, distance, shard_number=shards)
        create(local, distance)
        rng = random.Random(3)
        fill((remote, local), rng)
        some = models.Filter(must=[models.FieldCondition(key="n", range=models.Range(lt=3))])
        for step in ("growing", "sealed"):
            if step == "sealed":
                server.ok("POST", "/v1/collections/texts/optimize", {})
                server.ok("POST", "/v1/collections/texts/verify", {})
            for _ in range(rounds(2, 8)):
                query = draw(rng)
                check_same(remote, local, query, search_params=EXACT)
                check_same(remote, local, query, search_params=EXACT, query_filter=some)
        recall = [check_found(remote, draw(rng)) for _ in range(20)]
        assert sum(recall) / len(recall) >= 0.9, recall
        there, here = (
            c.retrieve("texts", [8], with_vectors=True)[0].vector["tokens"] for c in (remote, local)
        )
        assert there == [pytest.approx(row, abs=1e-5) for row in here]


def max_sim(query, tokens):
    return (np.array(query) @ np.array(tokens).T).max(axis=1).sum()


def test_rows_die_and_grow(tmp_path):
    """The local mode knows no point without a vector; here are some."""
    with Shoald(tmp_path / "data") as server:
        remote = connect(server)
        rng = random.Random(4)
        create(remote, models.Distance.DOT)
        there = {i: draw(rng) for i in range(POINTS) if i % 9 != 0}
        remote.upsert(
            "texts",
            [
                models.PointStruct(id=i, vector={"tokens": there[i]} if i in there else {})
                for i in range(POINTS)
            ],
        )
        server.ok("POST", "/v1/collections/texts/optimize", {})
        there.update({i: draw(rng) for i in range(600, 800)})
        remote.upsert(
            "texts",
            [models.PointStruct(id=i, vector={"tokens": there[i]}) for i in range(600, 800)],
        )
        remote.delete("texts", list(range(0, 500, 3)), wait=True)
        remote.delete_vectors("texts", ["tokens"], [700, 701])
        for i in [*range(0, 500, 3), 700, 701]:
            there.pop(i, None)
        for _ in range(2):
            for _ in range(8):
                query = draw(rng)
                best = sorted(
                    ((max_sim(query, tokens), i) for i, tokens in there.items()), reverse=True
                )[:10]
                found = ask(remote, query, search_params=EXACT)
                assert [p.id for p in found] == [i for _, i in best]
                assert [p.score for p in found] == pytest.approx(
                    [score for score, _ in best], abs=1e-3
                )
            server.keep_ports()
            server.stop()
            server.start()
            server.ok("POST", "/v1/collections/texts/optimize", {})
        server.ok("POST", "/v1/collections/texts/verify", {})


@pytest.mark.parametrize(
    "vector, status, text",
    [
        ([], 422, "must not be empty"),
        ([[]], 422, "all vectors must be non-empty"),
        (
            [[1.0] * DIM, [1.0] * 3],
            422,
            "all vectors must have the same dimension, found vector with dimension 3",
        ),
        ([[1.0] * 3], 400, "Vector dimension error: expected dim: 24, got 3"),
        ([[1.0] * DIM, 7], 400, "must be an array of numbers"),
        ([[1e300] * DIM], 422, "infinite"),
        (
            {"indices": [1], "values": [1.0]},
            400,
            "Conversion between sparse and regular vectors failed",
        ),
    ],
)
def test_bad_vectors_are_refused(tmp_path, vector, status, text):
    with Shoald(tmp_path / "data") as server:
        create(connect(server), models.Distance.DOT)
        body = {"points": [{"id": 1, "vector": {"tokens": vector}}]}
        got, answer = server.call("PUT", "/collections/texts/points?wait=true", body)
        assert got == status, answer
        assert text in answer["status"]["error"], answer
