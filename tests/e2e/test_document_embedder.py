"""With `--document-embedder fast`, new collections of documents get another embedder than the
default, of the same dimension."""

import json

import pytest
from hub import Hub, tiny_bert
from provider import Provider
from shoald import ALL_ROLES, DOCUMENT_EMBEDDER, SMALL_EMBEDDER, Shoald, link_models, until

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
    folder = tmp_path_factory.mktemp("embedders")
    with Provider(["word-embed"]) as other, with_both(folder, "--provider", other.url) as running:
        until(lambda: SMALL_EMBEDDER in str(running.ok("GET", "/v1/models")), [running])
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


def test_vectors_of_both_embedders_find_documents(server):
    vector, own = embed(server), embed(server, model=DOCUMENT_EMBEDDER)
    for name, settings in ("both", {}), ("small", {"embedder": SMALL_EMBEDDER}):
        create(server, name, **settings)
        fill(server, name)
    for other in own, [0.1] * 384, [1.0] + [0.0] * 383:
        assert best(server, "both", other)
    assert server.ok("GET", "/v1/collections/both/embedder")["state"] == "steady"
    score = pytest.approx(best(server, "small", vector)["score"], abs=1e-3)
    assert best(server, "both", vector)["score"] == score
    assert best(server, "both", own)["score"] == pytest.approx(best(server, "docs", own)["score"])

    def post(route, **body):
        return server.ok("POST", f"/collections/both/points/{route}", body)

    point = {"id": 1, "vector": vector}
    server.ok("PUT", "/collections/small/points?wait=true", {"points": [point]})
    for hits in (
        post("search", vector=vector, limit=1),
        post("query", prefetch={"query": vector}, query={"formula": "$score"})["points"],
        post("query/groups", query=vector, group_by="document")["groups"][0]["hits"],
        post("query", query=1, lookup_from={"collection": "small"})["points"],
    ):
        assert hits[0]["score"] == score
    mixed = {"query": {"recommend": {"positive": [vector, own]}}}
    assert server.call("POST", "/collections/both/points/query", mixed)[0] == 400
    create(server, "copy", init_from={"collection": "both"})
    assert best(server, "copy", vector)["score"] == score
    later = {"id": "q", "text": QUESTION}
    server.ok("PUT", "/v1/collections/both/documents", {"documents": [later]})
    assert best(server, "both", vector)["payload"]["document"] == "q"


def test_points_may_come_with_default_vectors(server):
    vector, own = embed(server), embed(server, model=DOCUMENT_EMBEDDER)
    create(server, "written")
    points = [{"id": 1, "vector": vector},
              {"id": 2, "vector": vector, "payload": {"text": QUESTION}}]
    server.ok("PUT", "/collections/written/points?wait=true", {"points": points})
    found = server.ok("POST", "/collections/written/points/query", {"query": vector})["points"]
    assert [hit["score"] for hit in found] == pytest.approx([1, 1], abs=1e-3)
    stored = server.ok("GET", "/collections/written/points/1")["vector"]
    assert stored == pytest.approx(vector, abs=1e-3)
    until(lambda: best(server, "written", own)["score"] > 0.99, [server])


def test_the_second_vectors_give_way_to_a_change_of_the_embedder(server):
    create(server, "changed")
    fill(server, "changed")
    assert best(server, "changed", embed(server))
    start = {"action": "start", "model": "word-embed"}
    server.ok("POST", "/v1/collections/changed/embedder", start)
    body = {"query": embed(server)}
    status, reply = server.call("POST", "/collections/changed/points/query", body)
    assert status == 400 and DOCUMENT_EMBEDDER in reply["status"]["error"]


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


@pytest.mark.parametrize(
    "word, name",
    [
        ("best", "granite-embedding-english-r2"),
        ("best-multilingual", "granite-embedding-311m-multilingual-r2"),
    ],
)
def test_the_best_embedder_is_fetched_and_outlasts_the_option(tmp_path, word, name):
    args = ["--models", link_models(tmp_path / "models", ["embedder"])]

    def started(hub, *more):
        env = {"HF_ENDPOINT": hub.url, "no_proxy": "*", "XDG_DATA_HOME": str(tmp_path / "home")}
        return Shoald(tmp_path / "data", roles=ALL_ROLES, args=[*args, *more], env=env)

    with Hub({f"ibm-granite/{name}": tiny_bert()}) as hub:
        hub.weights_given.clear()
        with started(hub, "--document-embedder", word) as server:
            assert create(server, "early") == name
            early = server.ok("GET", "/collections/early")["config"]
            hub.weights_given.set()
            assert early["params"]["vectors"]["size"] == 768
            assert early["embedder_config"]["fingerprint"]
            asked = {"input": QUESTION, "model": name}
            until(lambda: server.call("POST", "/v1/embeddings", asked)[0] == 200, [server])
            assert create(server, "docs") == name
            fill(server, "docs")
            assert len(embed(server)) == 384
    with Hub({}) as hub, started(hub) as server:
        assert create(server, "later") == SMALL_EMBEDDER
        assert best(server, "docs", {"text": QUESTION, "model": name}) and not hub.asked
