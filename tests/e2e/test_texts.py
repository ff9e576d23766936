"""Points and queries whose vectors the server makes: a text and the name of its embedder stand
where a vector is wanted."""

import pytest
from qdrant_client import QdrantClient, models
from shoald import ALL_ROLES, Shoald

TEXTS = [
    "The harbour opens at six in the morning.",
    "Rye bread needs a sourdough starter.",
    "The tower clock was built in 1706.",
]
C = "/collections/c"
MANY = 150  # more than are embedded at a time


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with Shoald(tmp_path_factory.mktemp("texts") / "data", roles=ALL_ROLES,
                kinds=["embedder"]) as running:
        running.embedder = running.wait_models()["embedder"]
        running.ok("PUT", C, {"vectors": {"": {"size": 384, "distance": "Cosine"},
                                          "small": {"size": 8, "distance": "Cosine"}}})
        points = [{"id": i, "vector": document(running, text)} for i, text in enumerate(TEXTS)]
        running.ok("PUT", f"{C}/points?wait=true", {"points": points})
        yield running


def document(server, text):
    return {"text": text, "model": server.embedder}


def embedded(server, text):
    """The vector as the embedder gives it when it is asked for that alone."""
    answer = server.ok("POST", "/v1/embeddings", {"input": text, "model": server.embedder})
    return answer["data"][0]["embedding"]


def nearest(server, query, **more):
    return server.ok("POST", f"{C}/points/query", {"query": query, **more})["points"]


def test_stored_vectors_are_those_of_the_texts(server):
    stored = server.ok("POST", f"{C}/points", {"ids": [0, 1, 2], "with_vector": True})
    for point, text in zip(stored, TEXTS, strict=True):
        assert point["vector"] == pytest.approx(embedded(server, text), abs=1e-5)


def test_a_query_may_be_a_text(server):
    asked = "When can boats come in?"
    by_text = nearest(server, document(server, asked), limit=3)
    assert by_text[0]["id"] == 0
    by_vector = nearest(server, embedded(server, asked), limit=3)
    assert [p["id"] for p in by_text] == [p["id"] for p in by_vector]
    assert by_text[0]["score"] == pytest.approx(by_vector[0]["score"], abs=1e-5)
    searches = [{"query": document(server, t), "limit": 1} for t in TEXTS]
    found = server.ok("POST", f"{C}/points/query/batch", {"searches": searches})
    assert [f["points"][0]["id"] for f in found] == [0, 1, 2]
    examples = {"positive": [document(server, "baking"), 0], "negative": [document(server, "time")]}
    assert nearest(server, {"recommend": examples}, limit=1)[0]["id"] == 1


def test_an_embedder_goes_by_the_name_of_its_hub_too(server):
    text = {"text": TEXTS[2], "model": "sentence-transformers/all-MiniLM-L6-v2"}
    assert nearest(server, text, limit=1)[0]["id"] == 2


def test_many_texts_are_embedded_in_one_request(server):
    points = [{"id": 100 + i, "vector": {"": document(server, f"number {i}")}} for i in range(MANY)]
    server.ok("PUT", f"{C}/points?wait=true", {"points": points}, timeout=120)
    assert nearest(server, document(server, f"number {MANY - 1}"), limit=1)[0]["id"] == 99 + MANY
    server.ok("POST", f"{C}/points/delete?wait=true", {"points": [100 + i for i in range(MANY)]})


def test_the_clients_documents_are_understood(server):
    client = QdrantClient(url=f"http://{server.http}", cloud_inference=True)
    text = models.Document(text="The moon is far away.", model=server.embedder)
    client.upsert("c", [models.PointStruct(id=7, vector=text, payload={})])
    assert client.query_points("c", query=text, limit=1).points[0].id == 7
    client.delete("c", [7])


@pytest.mark.parametrize("vector, status, text", [
    ({"text": "x", "model": "nobody/knows"}, 400, 'no embedder "nobody/knows" is served here'),
    ({"text": "x", "model": ""}, 400, "no embedder"),
    ({"text": "x", "model": "qdrant/bm25"}, 400, "makes sparse vectors"),
    ({"image": "x", "model": "y"}, 400, "neither a URL"),
    ({"object": "x", "model": "y"}, 501, "made from an object"),
])
def test_what_cannot_be_embedded_is_refused_whole(server, vector, status, text):
    points = [{"id": 50, "vector": document(server, "good")}, {"id": 51, "vector": vector}]
    got, answer = server.call("PUT", f"{C}/points?wait=true", {"points": points})
    assert got == status and text in answer["status"]["error"], answer
    assert server.call("POST", f"{C}/points/query", {"query": vector})[0] == status
    assert server.ok("POST", f"{C}/points/count", {}) == {"count": len(TEXTS)}


def test_a_text_is_one_vector_of_a_multivector(server):
    many = {"size": 384, "distance": "Cosine", "multivector_config": {"comparator": "max_sim"}}
    server.ok("PUT", "/collections/many", {"vectors": {"v": many}})
    points = [{"id": i, "vector": {"v": document(server, text)}} for i, text in enumerate(TEXTS)]
    server.ok("PUT", "/collections/many/points?wait=true", {"points": points})
    query = {"query": document(server, TEXTS[2]), "using": "v", "with_vector": True, "limit": 1}
    best = server.ok("POST", "/collections/many/points/query", query)["points"][0]
    assert best["id"] == 2 and best["score"] == pytest.approx(1, abs=1e-3)
    assert [len(v) for v in best["vector"]["v"]] == [384]
    server.ok("DELETE", "/collections/many")


def test_an_embedder_must_fit_the_vector(server):
    point = {"id": 50, "vector": {"small": document(server, "x")}}
    status, answer = server.call("PUT", f"{C}/points", {"points": [point]})
    assert status == 400
    assert "expected dim: 8, got 384" in answer["status"]["error"]
