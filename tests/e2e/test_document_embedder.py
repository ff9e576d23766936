"""New collections of documents get another embedder than the default, of the same dimension."""

import json

import pytest
from hub import Hub, tiny_bert
from shoald import ALL_ROLES, DOCUMENT_EMBEDDER, SMALL_EMBEDDER, Shoald, link_models

DOCUMENTS = [
    {"id": "harbour", "text": "The harbour opens at six in the morning."},
    {"id": "bread", "text": "Rye bread needs a sourdough starter."},
    {"id": "printer", "text": "The password of the printer is on a sticker."},
]
QUESTION = "When can ships come in?"
POINTS = "/collections/docs/points"


def with_both(folder, *args):
    models = link_models(folder / "models", ["embedder"], with_document_embedder=True)
    listed = models / "models.json"  # gets the order of a first download
    listed.write_text(json.dumps(json.loads(listed.read_text())[::-1]))
    return Shoald(folder / "data", roles=ALL_ROLES, args=["--models", models, *args])


def create(server, name, **settings):
    """Returns the embedder that the collection has got."""
    server.ok("PUT", f"/v1/collections/{name}", settings)
    return server.ok("GET", f"/collections/{name}")["config"]["embedder"]


def fill(server, name):
    server.ok("PUT", f"/v1/collections/{name}/documents", {"documents": DOCUMENTS})


def embed(server, **model):
    return server.ok("POST", "/v1/embeddings", {"input": QUESTION, **model})["data"][0]["embedding"]


def best(server, name, query):
    body = {"query": query, "with_payload": True}
    return server.ok("POST", f"/collections/{name}/points/query", body)["points"][0]


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with with_both(tmp_path_factory.mktemp("embedders")) as running:
        assert create(running, "docs") == DOCUMENT_EMBEDDER
        fill(running, "docs")
        yield running


def test_a_search_crosses_languages(server):
    asked = {"Где пароль от принтера?": "printer", "港は何時に開きますか": "harbour", "黑麦面包": "bread"}
    for text, document in asked.items():
        found = server.ok("POST", "/v1/collections/docs/search", {"text": text})
        assert found["passages"][0]["document"] == document


def test_all_else_keeps_the_small_embedder(server):
    assert embed(server) == embed(server, model=SMALL_EMBEDDER)
    server.ok("PUT", "/collections/plain", {"vectors": {"size": 384, "distance": "Cosine"}})
    fill(server, "plain")
    found = best(server, "plain", embed(server))
    assert found["payload"]["document"] == "harbour" and found["score"] > 0.3


def test_a_text_for_the_small_embedder_gets_that_of_the_collection(server):
    text = {"text": QUESTION, "model": "sentence-transformers/all-MiniLM-L6-v2"}
    own = best(server, "docs", embed(server, model=DOCUMENT_EMBEDDER))
    assert best(server, "docs", text)["score"] == pytest.approx(own["score"], abs=1e-3)
    _, reply = server.call("POST", f"{POINTS}/query", {"query": text})
    assert DOCUMENT_EMBEDDER in reply["warning"]


def test_vectors_of_the_small_embedder_are_refused(server):
    vector = embed(server)
    create(server, "small", embedder=SMALL_EMBEDDER)
    points = {"points": [{"id": 1, "vector": vector}]}
    server.ok("PUT", "/collections/small/points?wait=true", points)
    for method, path, body in (
        ("PUT", "", points),
        ("POST", "/search", {"vector": vector, "limit": 1}),
        ("POST", "/query", {"prefetch": {"query": vector}, "query": {"fusion": "rrf"}}),
        ("POST", "/query/groups", {"query": vector, "group_by": "document"}),
        ("POST", "/query", {"query": 1, "lookup_from": {"collection": "small"}}),
    ):
        status, reply = server.call(method, POINTS + path, body)
        assert status == 400 and DOCUMENT_EMBEDDER in reply["status"]["error"], path
    for placeholder in ([0.1] * 384, [1.0] + [0.0] * 383):
        assert best(server, "docs", placeholder)


def test_the_operator_chooses_and_a_pin_does_not(tmp_path):
    with with_both(tmp_path / "named", "--document-embedder", SMALL_EMBEDDER) as named:
        assert create(named, "docs") == SMALL_EMBEDDER
    with with_both(tmp_path / "pinned", "--pin", f"{SMALL_EMBEDDER}=elsewhere") as pinned:
        assert pinned.call("POST", "/v1/embeddings", {"input": QUESTION})[0] == 503


def before_download(folder, hub):
    models = link_models(folder / "models", ["embedder"])
    listed = json.loads((models / "models.json").read_text())
    listed.append({"name": DOCUMENT_EMBEDDER, "kind": "embedder", "source": "a/b", "dims": 384})
    (models / "models.json").write_text(json.dumps(listed))
    env = {"HF_ENDPOINT": hub.url, "no_proxy": "*"}
    return Shoald(folder / "data", roles=ALL_ROLES, args=["--models", models], env=env)


def test_a_machine_that_cannot_fetch_it_takes_the_small_embedder(tmp_path):
    with Hub({}) as hub, before_download(tmp_path, hub) as offline:
        assert create(offline, "docs") == SMALL_EMBEDDER
        assert offline.times_logged("gets the small embedder") == 1
        fill(offline, "docs")


def test_a_collection_made_during_the_download_has_the_right_fingerprint(server, tmp_path):
    with Hub({"a/b": tiny_bert()}) as hub:
        hub.weights_given.clear()
        with before_download(tmp_path, hub) as early:
            assert create(early, "docs") == DOCUMENT_EMBEDDER
            config = early.ok("GET", "/collections/docs")["config"]["embedder_config"]
            hub.weights_given.set()
    assert config["fingerprint"]
    create(server, "early", embedder_config=config)
    fill(server, "early")
