"""A document's facts: metadata that are stored once, the update without a text, and filters that
name a field which no document has."""

import json
from collections.abc import Iterator
from typing import Any

import pytest
from provider import Provider
from shoald import Shoald
from test_access import OPERATOR
from test_readers import ADMIN, Client

Json = dict[str, Any]


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Shoald]:
    with Provider(["large", "word-embed"]) as model:
        args = ["--api-key", ADMIN, "--provider", f"{model.url},context=128000,embedder=word-embed"]
        with Shoald(tmp_path_factory.mktemp("facts") / "a", args=args) as running:
            running.ok("PUT", "/v1/tenants/acme", headers=OPERATOR)
            yield running


@pytest.fixture
def docs(server: Shoald) -> Client:
    made = Client(server)
    made.ok("PUT", "", {"embedder": "word-embed"})
    return made


def text(word: str, sections: int = 4) -> str:
    return "".join(f"# Part {i}\n\nThe ferry {word} leaves at {i}.\n\n" for i in range(sections))


def put(docs: Client, id: str, metadata: Json, parts: int = 0) -> None:
    whole = {"id": id, "type": "markdown", "text": text(id), "metadata": metadata}
    pieces = [{**whole, "part": n, "hash": "h", "last": n == parts - 1} for n in range(parts)]
    for document in pieces or [whole]:
        docs.ok("PUT", "/documents", {"documents": [document]})


def points(docs: Client, filter: Json | None = None) -> list[Json]:
    return docs.ok("POST", "/points/scroll", {"limit": 1000, "filter": filter})["points"]


def has(field: str, value: object) -> Json:
    return {"key": f"metadata.{field}", "match": {"value": value}}


def long(word: str) -> Json:
    return {"state": word, "tags": [f"{word}{i}" for i in range(200)],
            "summary": f"{word} sails " * 100,
            "crew": [{"name": f"{word}{i}", "age": len(word) * 100 + i} for i in range(30)],
            **{f"field{i}": f"{word}{i}" for i in range(150)}}


METADATA = {"tern": long("tern"), "puffin": long("puffin"), "auk": {**long("auk"), "tags": []},
            "skua": {"state": "skua", "tags": ["tern7"]}}
OLDER = {"key": "age", "range": {"gte": 600}}
FILTERS = [
    ({"must": [has("tags", "tern7")]}, {"tern", "skua"}),
    ({"must_not": [has("tags", "tern7")]}, {"puffin", "auk"}),
    ({"must": [{"is_empty": {"key": "metadata.tags"}}]}, {"auk"}),
    ({"must": [{"is_empty": {"key": "metadata.summary"}}]}, {"skua"}),
    ({"must": [{"key": "metadata.tags", "values_count": {"gt": 1}}]}, {"tern", "puffin"}),
    ({"must": [{"key": "metadata.summary", "match": {"text": "puffin"}}]}, {"puffin"}),
    ({"must": [{"nested": {"key": "metadata.crew", "filter": {"must": [OLDER]}}}]}, {"puffin"}),
    ({"must": [has("tags", "none")]}, set()),
    ({"must": [has("tags", "puffin7")]}, {"puffin"}),
    ({"should": [has("field149", "auk149"), {"must": [has("state", "tern")]}]}, {"auk", "tern"}),
]


def test_filters_on_long_metadata_select_all_chunks(docs: Client) -> None:
    for name, metadata in METADATA.items():
        put(docs, name, metadata, parts=2 if name == "puffin" else 0)
    stored = [p["payload"] for p in points(docs)]
    for payload in stored:
        if payload["chunk"] == 0:
            assert payload["metadata"] == METADATA[payload["document"]]
        else:
            assert len(json.dumps(payload["metadata"], separators=(",", ":"))) <= 1024
    indexes = {"tags": "keyword", "summary": "text", "crew[].age": "integer", "field149": "keyword"}
    for fields in {}, indexes:
        for field, kind in fields.items():
            index = {"field_name": f"metadata.{field}", "field_schema": kind}
            docs.ok("PUT", "/index?wait=true", index)
        for filter, names in FILTERS:
            wanted = sorted(p["document"] for p in stored if p["document"] in names)
            assert sorted(p["payload"]["document"] for p in points(docs, filter)) == wanted
            assert len(points(docs.person([], "r", filter=filter))) == len(wanted)
            hits = docs.ok("POST", "/search", {"text": "ferry", "limit": 64, "filter": filter})
            assert sorted(p["document"] for p in hits["passages"]) == wanted
    change = {"documents": ["tern", "puffin"], "metadata": {"tags": ["new"] * 300}}
    docs.ok("POST", "/documents/metadata", change)
    assert len(points(docs, {"must": [has("tags", "new")]})) == 12
    assert docs.ok("POST", "/verify") is True
    assert docs.ok("POST", "/documents/delete", {"filter": FILTERS[1][0]})["deleted"] == 3


def test_passages_have_whole_metadata(docs: Client) -> None:
    for name, metadata in METADATA.items():
        put(docs, name, metadata)
    question = "When does the ferry tern leave at 2?"
    found = [*docs.ok("POST", "/search", {"text": question, "limit": 16})["passages"],
             *docs.ok("POST", "/search", {"text": question, "per_document": 1})["passages"],
             *docs.ok("POST", "/context", {"text": question})["passages"]]
    assert all(p["metadata"] == METADATA[p["document"]] for p in found)
    later = {"must": [{"key": "chunk", "range": {"gt": 0}}, has("state", "tern")]}
    asked = {"filter": later, "show_metadata": ["summary"]}
    assert "tern sails" in docs.ok("POST", "/context", {"text": question, **asked})["text"]
    answer = json.dumps(docs.ok("POST", "/ask", {"question": question, **asked}))
    assert "tern199" in answer and "_rest_in" not in answer


def test_a_title_is_short(docs: Client) -> None:
    document = {"id": "tern", "text": "The ferry leaves.", "title": "t" * 4097}
    status, reply = docs.call("PUT", "/documents", {"documents": [document]})
    assert status == 422 and "title" in json.dumps(reply)


def test_a_head_answers_only_for_its_own_chunks(docs: Client) -> None:
    put(docs, "tern", long("tern"))
    link = next(p["payload"]["metadata"] for p in points(docs) if p["payload"]["chunk"] > 0)
    acme = docs.tenant()
    acme.ok("PUT", "/points?wait=true",
            {"points": [{"id": 1, "vector": {}, "payload": {"metadata": link}}]})
    assert len(points(acme)) == 1
    assert points(acme, {"must": [has("tags", "tern7")]}) == []


def test_an_update_is_one_step_and_writes_only_a_change(docs: Client) -> None:
    def written() -> tuple[set[int], int]:
        found = docs.ok("POST", "/points/query", {"limit": 100, "with_payload": True})["points"]
        assert len(found) == 12
        (version,) = [p["payload"]["version"] for p in found if "version" in p["payload"]]
        return {p["version"] for p in found}, version

    put(docs, "tern", long("tern"), parts=3)
    before = written()
    for route, change in (("metadata", {"metadata": {"state": "sold"}}),
                          ("readers", {"readers": []}), ("readers", {"readers": "everybody"})):
        docs.ok("POST", f"/documents/{route}", {"documents": ["tern"], **change})
        entries, version = after = written()
        assert len(entries) == 1 and version > before[1]
        docs.ok("POST", f"/documents/{route}", {"documents": ["tern"], **change})
        assert written() == after
        before = after
    docs.ok("POST", "/documents/metadata", {"documents": ["tern"], "metadata": {"field9": "tern9"}})
    assert written() == before


READS = {"/search": {"text": "ferry"}, "/context": {"text": "ferry"}, "/ask": {"question": "When?"},
         "/documents/list": {}, "/grep": {"pattern": "ferry"}, "/sql": {"query": "SELECT 1"},
         "/read": {"document": "tern"}, "/documents/delete": {}}


def test_a_misspelt_field_widens_nothing(docs: Client) -> None:
    def refusal(filter: Json, who: Client = docs, route: str = "/search") -> str:
        status, reply = who.call("POST", route, {**READS[route], "filter": filter})
        assert status in (200, 400), reply
        return json.dumps(reply) if status == 400 else ""

    misspelt = {"must_not": [has("stat", "final")]}
    assert not refusal(misspelt)
    put(docs, "tern", {"state": "final", "tags": [], "owner": None})
    for route in READS:
        assert "`metadata.stat`; did you mean `metadata.state`" in refusal(misspelt, route=route)
    bare = {"key": "state", "match": {"value": "final"}}
    for filter in {"must_not": [bare]}, {"must": [bare]}:
        assert "did you mean `metadata.state`" in refusal(filter)
    assert refusal({"must": [{"is_empty": {"key": "metadata.ownr"}}]})
    for narrow in ({"must": [has("stat", "final")]}, {"must_not": [misspelt]},
                   {"must": [has("stat", "final"), {"is_empty": {"key": "metadata.stat[]"}}]},
                   {"must_not": [has("tags", "x"), has("owner", "x"), {**bare, "key": "page"}]}):
        assert not refusal(narrow)
    assert len(points(docs, misspelt)) == 4

    acme = docs.tenant()
    put(acme, "own", {"kind": "note"})
    excluding = {"must_not": [has("state", "draft")]}
    assert not refusal(excluding) and refusal(excluding, acme)
    docs.ok("PUT", "/index?wait=true", {"field_name": "metadata.state", "field_schema": "keyword"})
    assert not refusal(excluding, acme)


def test_a_chat_refuses_an_unknown_argument(docs: Client) -> None:
    put(docs, "tern", {"state": "final"})
    messages = {"messages": [{"role": "user", "content": "When does the ferry leave?"}]}
    for path, body in (("/v1/chat/completions", {**messages, "reasoning_effort": "low"}),
                       ("/api/chat", {**messages, "stream": False}),
                       ("/api/generate", {"prompt": "When?", "stream": False}),
                       ("/v1/responses", {"input": "When?", "store": False})):
        for model, more, wanted in ((docs.name, {}, 200), (docs.name, {"filters": {}}, 400),
                                    ("large", {"filters": {}}, 200)):
            status, reply = docs.server.call("POST", path, {**body, "model": model, **more},
                                             headers=OPERATOR)
            assert status == wanted, reply
