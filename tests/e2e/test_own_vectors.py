"""Collections whose vectors the caller brings, and those of words alone. The server has a provider
with models of each kind, which none of them may ask."""

import base64
import json
import struct
import uuid
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from mcp_messages import call_tool
from provider import DIM, Provider, vector_of
from shoald import Shoald, acting, until
from test_transfer import shoal

type Json = dict[str, Any]
OWN: Json = {"embedder": "caller:mine", "dimensions": DIM}
WORDS: Json = {"embedder": "none"}
TEXTS = {
    "harbour": "The harbour opens at six.",
    "bread": "Bake the rye bread for fifty minutes.",
    "bees": "Bees swarm in May.",
    "tax": "Invoices are due within thirty days.",
    "train": "Night trains leave from platform nine.",
}


def embed(text: str) -> list[float]:
    return list(vector_of(text, ""))


def paragraphs(*words: str) -> str:
    """Each becomes a passage."""
    return "\n\n".join(f"The {w} keeps its own rule, and it holds on every day." for w in words)


class Docs:
    def __init__(self, server: Shoald, settings: Json) -> None:
        self.server, self.name = server, uuid.uuid4().hex
        self.path = f"/v1/collections/{self.name}"
        self.is_own = settings.get("embedder", "").startswith("caller:")
        self.headers: dict[str, str] = {}
        self.ok("PUT", "", chunk_words=16, **settings)

    def ok(self, method: str, path: str, **body: object) -> Any:
        return self.server.ok(method, self.path + path, body or None, headers=self.headers)

    def refusal(self, method: str, path: str, **body: object) -> tuple[str, str]:
        """Returns the cause and the message."""
        status, answer = self.server.call(method, self.path + path, body)
        assert status in (400, 422), answer
        return answer["status"].get("cause", ""), answer["status"]["error"]

    def given(self, text: str) -> Json:
        return {"vector": embed(text)} if self.is_own else {}

    def fill(self) -> Docs:
        documents = [{"id": i, "text": text, **self.given(text)} for i, text in TEXTS.items()]
        self.ok("PUT", "/documents", documents=documents)
        return self

    def search(self, text: str, **more: object) -> list[Json]:
        return list(self.ok("POST", "/search", text=text, **(self.given(text) | more))["passages"])

    def write(self, method: str, path: str, **body: object) -> list[str]:
        """Writes as a client with an embedder does, and returns the texts that it has embedded."""
        missing = self.ok(method, path, list_missing=True, **body).get("missing", [])
        if missing:
            vectors = [{"text": text, "vector": embed(text)} for text in missing]
            assert "missing" not in self.ok(method, path, vectors=vectors, **body)
        return list(missing)

    def put(self, document: str, text: str) -> list[str]:
        return self.write("PUT", "/documents", documents=[{"id": document, "text": text}])

    def texts(self) -> dict[str, str]:
        listed = self.ok("POST", "/documents/list", with_text=True)["documents"]
        return {d["id"]: d["text"] for d in listed}


@pytest.fixture(scope="module")
def provider() -> Iterator[Provider]:
    with Provider(["word-embed", "word-rerank"]) as running:
        yield running


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory, provider: Provider) -> Iterator[Shoald]:
    folder = tmp_path_factory.mktemp("own")
    args = ["--provider", f"{provider.url},embedder=word-embed,reranker=word-rerank"]
    args += ["--backup-to", f"file://{folder}/backups", "--source-roots", str(folder / "files")]
    (folder / "files").mkdir()
    with Shoald(folder / "data", args=args) as running:
        until(lambda: "word-rerank" in str(running.ok("GET", "/v1/models")), [running])
        yield running


@pytest.fixture
def own(server: Shoald) -> Docs:
    return Docs(server, OWN)


@pytest.fixture(params=[OWN, WORDS], ids=["own", "words"])
def either(server: Shoald, request: pytest.FixtureRequest) -> Docs:
    return Docs(server, request.param).fill()


def model_calls(provider: Provider) -> int:
    return len(provider.requests)


# --- both kinds -------------------------------------------------------------------------------


def test_only_a_request_for_reranking_asks_a_model(either: Docs, provider: Provider) -> None:
    before = model_calls(provider)
    either.fill()
    question = "When does the harbour open?"
    found = either.search(question, highlight=True, recency={"half_life": 3600})
    assert found[0]["document"] == "harbour" and found[0]["relevance"] > 0.5
    assert all(p["relevance"] < 0.25 for p in found[1:] + either.search("rye of Mars and Venus"))
    context = either.ok("POST", "/context", text=question, max_tokens=40, **either.given(question))
    assert "opens at six" in context["text"] and not context["reranked"]
    assert model_calls(provider) == before
    assert either.ok("POST", "/search", text="bees", rerank=True, **either.given("x"))["reranked"]
    assert model_calls(provider) > before


def test_nothing_waits_for_a_vector(either: Docs) -> None:
    late = {"id": "late", "text": "It is late.", **either.given("It is late.")}
    assert "pending" not in either.ok("PUT", "/documents", documents=[late], defer=True)
    again = either.ok("PUT", "/documents", documents=[late])
    assert again["documents"][0]["status"] == "unchanged"
    assert either.ok("GET", "/backlog")["pending"] == 0
    assert either.name not in json.dumps(either.server.ok("GET", "/v1/status")["problems"])


def test_questions_tools_and_tables_work(either: Docs) -> None:
    table = "| boat | fee |\n|---|---|\n| Ada | 3 |\n| Bea | 4 |\n"
    fees = {"id": "fees.md", "text": table, "type": "text/markdown", **either.given(table)}
    either.ok("PUT", "/documents", documents=[fees])
    name = either.ok("POST", "/tables", limit=5)["tables"][0]["name"]
    assert either.ok("POST", "/sql", query=f'SELECT sum(fee) FROM "{name}"')["rows"] == [[7]]
    assert "rye bread" in json.dumps(either.ok("POST", "/grep", pattern="rye"))
    question = "When does the harbour open?"
    answer = either.ok("POST", "/ask", question=question, **either.given(question))
    assert "six" in answer["answer"]
    talk = [("user", question), ("assistant", "At six."), ("user", "And the bakery?")]
    messages = [{"role": role, "content": content} for role, content in talk]
    assert either.ok("POST", "/ask", messages=messages, **either.given("bakery"))["answer"]
    for tool, arguments in ("search", {"text": "harbour"}), ("ask", {"question": question}):
        result = call_tool(either.server, tool, {"collection": either.name, **arguments})
        assert not result["isError"] and "six" in json.dumps(result)
        assert ("by words alone" in json.dumps(result)) == either.is_own


def test_the_embedder_outlasts_sleep_backups_and_exports(either: Docs, tmp_path: Path) -> None:
    server, name = either.server, either.name

    def state() -> object:
        config = server.ok("GET", f"/collections/{either.name}")["config"]
        return config["embedder"], config["params"]["vectors"], either.search("rye bread")

    before = state()
    either.ok("POST", "/sleep")
    assert state() == before
    server.ok("POST", "/v1/snapshots", {"collection": name})
    shoal(server, "export", name, tmp_path / "x.jsonl")
    server.ok("DELETE", f"/collections/{name}")
    server.ok("POST", "/v1/snapshots/latest/restore", {"collection": name})
    assert state() == before
    server.ok("DELETE", f"/collections/{name}")
    shoal(server, "import", name, tmp_path / "x.jsonl")
    assert state() == before


def test_other_ways_make_such_collections(either: Docs) -> None:
    server, source = either.server, either.name
    config = server.ok("GET", f"/collections/{source}")["config"]
    name, vectors = config["embedder"], config["params"]["vectors"]
    server.ok("PUT", f"/v1/collections/{source}-copy", {"init_from": {"collection": source}})
    server.ok("PUT", f"/collections/{source}-qdrant", {"embedder": name, "vectors": vectors})
    dim = ["--dim", DIM] if either.is_own else []
    shoal(server, "collection", "create", f"{source}-cli", "--embedder", name, *dim)
    for way in "copy", "qdrant", "cli":
        either.path = f"/v1/collections/{source}-{way}"
        found = (either if way == "copy" else either.fill()).search("rye bread")
        assert found[0]["document"] == "bread", way
        assert either.ok("GET", "/embedder")["embedder"] == name


def test_a_change_of_the_embedder_is_refused(either: Docs) -> None:
    _, said = either.refusal("POST", "/embedder", action="start", model="word-embed")
    assert "cannot change" in said and "new collection" in said
    name = either.ok("GET", "/embedder")["embedder"]
    _, said = Docs(either.server, {}).refusal("POST", "/embedder", action="start", model=name)
    assert f"cannot change from word-embed to {name}" in said


# --- the caller's vectors ---------------------------------------------------------------------


def test_the_vector_of_a_text_decides(own: Docs) -> None:
    own.fill()
    assert own.search("xyzzy", vector=embed("bees swarm"))[0]["document"] == "bees"
    packed = base64.b64encode(struct.pack(f"<{DIM}f", *embed("zebra"))).decode()
    long = {"id": "long", "text": paragraphs("mole", "vole", "hare"), "vector": packed}
    assert own.ok("PUT", "/documents", documents=[long])["chunks"] == 3
    found = own.search("zebra", limit=3)
    assert [(p["document"], round(p["score"], 3)) for p in found] == [("long", 1)] * 3
    # It is not the vector of a passage, so no other text gets it.
    assert own.put("other", paragraphs("mole")) == [paragraphs("mole")]
    own.ok("POST", "/documents/update", documents=[{"id": "tax", "vector": embed("walrus")}])
    assert own.search("walrus")[0]["text"] == TEXTS["tax"]


def test_only_new_passages_are_listed_and_nothing_is_stored_before(own: Docs) -> None:
    text = paragraphs("mole", "vole", "mole")
    listed = own.ok("PUT", "/documents", documents=[{"id": "a", "text": text}], list_missing=True)
    assert listed["missing"] == [paragraphs("mole"), paragraphs("vole")] and own.texts() == {}
    assert len(own.put("a", text)) == 2
    assert own.put("a", text) == own.put("copy", text) == []
    assert own.put("a", paragraphs("hare", "vole")) == [paragraphs("hare")]
    assert own.search("xyzzy", vector=embed(paragraphs("hare")))[0]["text"] == paragraphs("hare")


def test_a_listing_changes_no_other_document(own: Docs) -> None:
    own.write("POST", "/documents/mirror", set="s", documents=[{"id": "a", "text": "Old moles."}])
    own.put("b", "Old voles.")
    mirror: Json = {"set": "s", "documents": [{"id": "c", "text": "New hares."}]}
    update = [{"id": "a", "metadata": {"n": 1}}, {"id": "b", "text": "New voles."}]
    before = own.ok("GET", "/documents")
    assert own.ok("POST", "/documents/mirror", list_missing=True, **mirror)["missing"]
    assert own.ok("POST", "/documents/update", list_missing=True, documents=update)["missing"]
    assert own.ok("GET", "/documents") == before
    assert own.write("POST", "/documents/update", documents=update) == ["New voles."]
    assert own.write("POST", "/documents/mirror", **mirror) == ["New hares."]
    assert own.texts() == {"b": "New voles.", "c": "New hares."}


def test_a_listing_tells_nothing_of_other_tenants(own: Docs) -> None:
    for tenant in "ada", "bob":
        own.headers = {"api-key": acting("", tenant=tenant)}
        assert own.put("a", "A secret.") == ["A secret."]


def test_relevance_does_not_depend_on_what_all_vectors_share(server: Shoald) -> None:
    relevances = []
    for shared in 0, 15:
        docs = Docs(server, OWN | {"dimensions": DIM + 1})
        documents = [{"id": i, "text": t, "vector": [shared, *embed(t)]} for i, t in TEXTS.items()]
        docs.ok("PUT", "/documents", documents=documents)
        found = docs.search("xyzzy", vector=[shared, *embed(TEXTS["bees"])])
        relevances.append([p["relevance"] for p in found])
    assert relevances[1] == pytest.approx(relevances[0], abs=0.02)


def test_a_missing_vector_is_refused(own: Docs) -> None:
    own.fill()
    new = [{"id": "new", "text": "It is new."}]
    requests: list[tuple[str, str, Json]] = [
        ("PUT", "/documents", {"documents": new}),
        ("PUT", "/documents", {"documents": new, "defer": True, "skip_errors": True}),
        ("POST", "/documents/update", {"documents": [{"id": "bees", "text": "It is new."}]}),
        ("POST", "/documents/mirror", {"set": "s", "documents": new}),
        ("PUT", "/sources/s", {"address": str(own.server.data.with_name("files"))}),
        ("POST", "/search", {"text": "bees"}),
        ("POST", "/context", {"text": "bees"}),
        ("POST", "/ask", {"question": "bees"}),
    ]
    for method, path, body in requests:
        cause, said = own.refusal(method, path, **body)
        assert cause == "vector_missing" and "caller:mine" in said, path
    assert own.texts() == TEXTS
    found = own.ok("POST", "/search", text="bees", weights={"vectors": 0})["passages"]
    assert [p["document"] for p in found] == ["bees"]


def test_the_other_apis_take_a_vector(own: Docs) -> None:
    question = "When do bees swarm?"
    chat = {"model": own.fill().name, "messages": [{"role": "user", "content": question}]}
    for path, body in (
        ("/v1/chat/completions", chat),
        ("/api/chat", chat | {"stream": False}),
        ("/v1/responses", {"model": own.name, "input": question}),
        (f"/v1/vector_stores/{own.name}/search", {"query": "xyzzy", "max_num_results": 1}),
    ):
        status, answer = own.server.call("POST", path, body)
        assert status == 400 and "needs its `vector`" in str(answer), path
        assert "in May" in str(own.server.ok("POST", path, body | own.given(question))), path


NAN = base64.b64encode(struct.pack(f"<{DIM}f", *[float("nan")] * DIM)).decode()


@pytest.mark.parametrize(
    "wrong, cause, told",
    [
        ({"embedder": "caller:other"}, "embedder_mismatch", ["caller:other", "caller:mine"]),
        ({"vector": [1, 2, 3]}, "vector_dimension", [f"{DIM} dimensions, not 3"]),
        ({"vector": [0] * DIM}, "", ["zeros"]),
        ({"vector": NAN}, "", ["NaN"]),
        ({"vector": [1e300] * DIM}, "", ["finite"]),
        ({"vector": [None] * DIM}, "", ["a number"]),
        ({"vector": []}, "", ["1 to 65536"]),
    ],
)
def test_a_wrong_vector_is_refused(own: Docs, wrong: Json, cause: str, told: list[str]) -> None:
    vector, name = wrong.get("vector", embed("a")), wrong.get("embedder")
    documents = [{"id": "a", "text": "Bees."}]
    passages = [{"text": "Bees.", "vector": vector}]
    for found, said in (
        own.refusal("PUT", "/documents", documents=documents, vectors=passages, embedder=name),
        own.refusal("PUT", "/documents", documents=[{"id": "a", **passages[0]}], embedder=name),
        own.refusal("POST", "/search", text="bees", vector=vector, embedder=name),
    ):
        assert found == cause and all(words in said for words in told), said
    assert own.texts() == {}


@pytest.mark.parametrize("settings", [{}, WORDS], ids=["server", "words"])
def test_other_collections_take_no_vector(server: Shoald, settings: Json) -> None:
    docs, vector = Docs(server, settings), embed("bees")
    documents = [{"id": "a", "text": "Bees.", "vector": vector}]
    assert docs.refusal("PUT", "/documents", documents=documents)[0] == "embedder_mismatch"
    assert docs.refusal("POST", "/search", text="bees", vector=vector)[0] == "embedder_mismatch"


@pytest.mark.parametrize(
    "settings",
    [
        {"embedder": "caller:mine"},
        OWN | {"dimensions": 70000},
        OWN | {"embedder": "caller:"},
        OWN | {"embedder": "caller:" + "x" * 121},
        OWN | {"embedder_config": {"query_prefix": "q: "}},
        WORDS | {"dimensions": 3},
        {"dimensions": 3},
    ],
)
def test_wrong_settings_make_no_collection(server: Shoald, settings: Json) -> None:
    assert server.call("PUT", "/v1/collections/wrong", settings)[0] == 400
    assert not server.ok("GET", "/collections/wrong/exists")["exists"]
