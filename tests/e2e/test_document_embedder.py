"""With `--document-embedder fast`, new collections of documents get another embedder than the
default, of the same dimension."""

import json

import pytest
from hub import Hub, tiny_bert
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
    with with_both(folder) as running:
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


def refusal(server, method, path, body):
    status, reply = server.call(method, path, body)
    assert status == 400, reply
    return reply["status"]["error"]


def test_vectors_of_the_small_embedder_are_refused_with_the_right_name(server):
    vector, own = embed(server), embed(server, model=DOCUMENT_EMBEDDER)
    text = {"text": QUESTION, "model": "sentence-transformers/all-MiniLM-L6-v2"}
    create(server, "small", embedder=SMALL_EMBEDDER)
    point = {"id": 1, "vector": vector}
    server.ok("PUT", "/collections/small/points?wait=true", {"points": [point]})
    for method, route, body in (
        ("POST", "/search", {"vector": vector, "limit": 1}),
        ("POST", "/query", {"query": vector}),
        ("POST", "/query", {"query": text}),
        ("POST", "/query", {"prefetch": {"query": vector}, "query": {"formula": "$score"}}),
        ("POST", "/query", {"query": {"recommend": {"positive": [own, vector]}}}),
        ("POST", "/query", {"query": 1, "lookup_from": {"collection": "small"}}),
        ("POST", "/query/groups", {"query": vector, "group_by": "document"}),
        ("PUT", "", {"points": [{"id": 1, "vector": own}, {"id": 2, "vector": vector}]}),
        ("PUT", "", {"points": [{"id": 1, "vector": text}]}),
    ):
        assert DOCUMENT_EMBEDDER in refusal(server, method, POINTS + route, body)
    assert server.ok("GET", "/v1/collections/docs/embedder")["state"] == "steady"
    assert server.ok("POST", f"{POINTS}/count", {})["count"] == len(DOCUMENTS)
    for other in own, {**text, "model": DOCUMENT_EMBEDDER}, [0.1] * 384, [1.0] + [0.0] * 383:
        assert best(server, "docs", other)


@pytest.mark.parametrize("steps", [["cancel"], ["switch", "finish"]])
def test_second_vectors_of_the_small_embedder_are_a_change_like_any(server, steps):
    """Up to 0.6.0 a query started this change, so stored collections may be in it."""
    name, vector = steps[0], embed(server)
    embedder = f"/v1/collections/{name}/embedder"
    create(server, name)
    fill(server, name)
    server.ok("POST", embedder, {"action": "start", "model": SMALL_EMBEDDER})
    until(lambda: server.ok("GET", embedder)["state"] == "ready", [server])
    query = f"/collections/{name}/points/query"
    assert DOCUMENT_EMBEDDER in refusal(server, "POST", query, {"query": vector})
    for step in steps:
        server.ok("POST", embedder, {"action": step})
    kept = vector if "switch" in steps else embed(server, model=DOCUMENT_EMBEDDER)
    assert best(server, name, kept)["payload"]["document"] == "harbour"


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


def test_a_machine_that_cannot_fetch_it_does_not_take_the_small_embedder(tmp_path):
    with Hub({}) as hub, before_download(tmp_path, hub) as offline:
        until(lambda: offline.times_logged("a model cannot be fetched"), [offline])
        assert create(offline, "docs") == DOCUMENT_EMBEDDER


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
