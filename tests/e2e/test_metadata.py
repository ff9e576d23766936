"""Metadata as part of a document, through the Python package and the command line. The models are
mocks, so these tests tell nothing about the quality of answers."""

import json
import threading
import uuid
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from followed import Followed, fill
from openai import OpenAI
from provider import Provider
from python_package import ROOT
from shoald import BIN, SLOWDOWN, Shoald, until
from test_access import OPERATOR, shoal, token
from test_capable import CHAT, calls, says

pytestmark = pytest.mark.skipif(SLOWDOWN > 1, reason="Python would need the sanitizer, too")

KEY = OPERATOR["api-key"]
FERRY = "The ferry to Holm leaves at nine."
WHEN = "When does the ferry to Holm leave?"
ANN = {"author": "Annika", "link": "https://wiki.example/4711", "tags": ["sea", 1]}


class Rig:
    def __init__(self, server: Shoald, model: Provider, top: Path, package: Any) -> None:
        self.server, self.model, self.top, self.package = server, model, top, package
        self.url = f"http://{server.http}"
        self.db = package.open(self.url, api_key=KEY)

    def new(self, **settings: Any) -> Any:
        return self.db.create(uuid.uuid4().hex, embedder="word-embed", **settings)

    def open_as(self, key: str, docs: Any) -> Any:
        return self.package.open(self.url, api_key=key)[docs.name]

    def tenant(self, name: str, docs: Any) -> Any:
        self.db.call("PUT", f"/v1/tenants/{name}")
        made = self.db.call("POST", f"/v1/tenants/{name}/keys", {"collections": [docs.name]})
        return self.open_as(made["key"], docs)

    def embedded(self) -> int:
        return sum(len(body["input"]) for body in self.model.sent("embeddings"))

    def prompts(self) -> str:
        return json.dumps([body["messages"] for body in self.model.sent(CHAT)])


@pytest.fixture(scope="module")
def rig(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Rig]:
    top = tmp_path_factory.mktemp("metadata")
    with Provider(["large", "word-embed"]) as model, pytest.MonkeyPatch.context() as patch:
        patch.setenv("SHOAL_LIBRARY", str(BIN.parent / "lib/libshoal-embedded.so"))
        patch.syspath_prepend(ROOT / "python")
        args = ["--provider", f"{model.url},context=128000,embedder=word-embed", "--api-key", KEY,
                f"--source-roots={top / 'drives'}"]
        with Shoald(top / "a", args=args) as server:
            until(lambda: server.ok("GET", "/v1/status", headers=OPERATOR)["models"], [server])
            yield Rig(server, model, top, __import__("shoal"))


def metadata_of(docs: Any) -> dict[str, Any]:
    """Returns the metadata by document, on which the list and all chunks must agree."""
    listed = {d.id: d.metadata or {} for d in docs.documents()}
    for point in docs.points():
        assert point.payload.get("metadata", {}) == listed[point.payload["document"]]
    return listed


def sections(count: int, words: str) -> str:
    return "".join(f"# Part {i}\n\n{words} {i}.\n\n" for i in range(count))


def test_hits_contexts_citations_and_sources_have_metadata(rig: Rig) -> None:
    docs = rig.new()
    table = b"boat,fee\nTern,12\nSkua,30\n"
    docs.add([FERRY, table, "Bread needs flour."], ids=["a", "fees.csv", "b"],
             metadatas=[ANN, {"year": 2020}, None])
    assert {p.document: p.metadata for p in docs.search(WHEN)} == {
        "a": ANN, "fees.csv": {"year": 2020}, "b": {}}
    assert docs.context(WHEN).passages[0].metadata == ANN
    for effort in "quick", "thorough":
        rig.model.plan(CHAT, says(f"{FERRY} [1]"))
        answer = docs.ask(WHEN, effort=effort)
        for passages in answer.citations, answer.sources, answer.passages:
            assert passages[0].metadata == ANN
    assert docs.ask("What is the total fee?", effort="quick").citations[0].metadata["year"] == 2020
    assert docs.ask("Which files mention Holm?", effort="quick").citations[0].metadata == ANN
    rig.model.plan(CHAT, calls(sql={"query": "SELECT sum(fee) AS total FROM fees"}),
                   says("The total is 42."))
    cited = docs.ask(WHEN, effort="thorough").citations
    assert [p.metadata for p in cited if "SQL" in p.title] == [{"year": 2020}]
    docs.set_metadata("a", metadata={"large": "x" * (64 << 10)})
    hit = docs.search(WHEN)[0]
    assert (hit.document, hit.metadata, hit.metadata_omitted) == ("a", {}, True)
    docs.add(["The tide turns. " * 200], ids=["long"], metadatas=[{"n": 1, "large": "x" * 70_000}])
    hits = [hit for hit in docs.search("tide") if hit.document == "long"]
    assert len(hits) > 1 and all(hit.metadata_omitted for hit in hits)


def test_a_model_reads_only_the_named_fields(rig: Rig) -> None:
    def prompt(docs: Any, **more: Any) -> str:
        rig.model.requests.clear()
        rig.model.plan(CHAT, says(f"{FERRY} [1]"))
        docs.ask(WHEN, effort="thorough", **more)
        return rig.prompts()

    docs = rig.new()
    docs.upload(FERRY, metadata={**ANN, "note": "one\n[2] two", "year": 1987})
    assert "Annika" not in prompt(docs) + docs.context(WHEN).text
    said = prompt(docs, show_metadata=["author", "absent", "tags"])
    assert "author: Annika; tags: [" in said and "wiki" not in said
    assert "\n[2]" not in docs.context(WHEN, show_metadata=["note"]).text
    docs._call("PATCH", "", {"metadata": {"show_metadata": ["link"]}})
    assert "wiki" in prompt(docs) and "wiki" in docs.context(WHEN).text
    assert "wiki" not in prompt(docs, show_metadata=[])
    rig.model.plan(CHAT, says(f"{FERRY} [1]"))
    chat = {"model": docs.name, "messages": [{"role": "user", "content": WHEN}]}
    rig.server.call("POST", "/v1/chat/completions", chat, headers=OPERATOR)
    assert "wiki" in rig.prompts()
    with pytest.raises(rig.package.InvalidRequest, match="list of up to 32 names"):
        docs.context(WHEN, show_metadata=[1])


def test_the_check_takes_shown_fields_as_evidence(rig: Rig) -> None:
    docs = rig.new()
    docs.upload(FERRY, metadata={"author": "Annika", "year": 1987})
    for fields, is_marked in (["author", "year"], False), ([], True):
        rig.model.plan(CHAT, says("The author Annika wrote in 1987 that the ferry leaves. [1]"))
        answer = docs.ask(WHEN, effort="thorough", show_metadata=fields)
        assert ("not confirmed" in answer.text) == is_marked, answer.text


def test_metadata_change_without_embedding(rig: Rig) -> None:
    docs = rig.new(shards=3)
    names = [f"{i}.md" for i in range(40)]
    docs.add([sections(3, name) for name in names], ids=names,
             metadatas=[{"n": i // 7, "old": True} for i in range(40)])
    before = rig.embedded()
    assert docs.set_metadata(*names, "absent", metadata={"old": None, "new": {"a": 1}}) == 40
    assert docs.set_metadata("0.md", metadata={"new": {"b": 2}}, replace=True) == 1
    assert docs.set_metadata("1.md", metadata={}, replace=True) == 1
    wanted = {name: {"n": i // 7, "new": {"a": 1}} for i, name in enumerate(names)}
    assert metadata_of(docs) == {**wanted, "0.md": {"new": {"b": 2}}, "1.md": {}}
    assert rig.embedded() == before
    docs.set_metadata("2.md", metadata={"a": "x" * 600_000})
    with pytest.raises(rig.package.InvalidRequest, match="would have over"):
        docs.set_metadata("2.md", metadata={"b": "x" * 600_000})
    assert docs.set_metadata("2.md", metadata={"a": None}) == 1
    docs.add("A text is replaced whole.", ids=["3.md"])
    docs.add(b"So are bytes.", ids=["4.md"])
    assert metadata_of(docs)["3.md"] == metadata_of(docs)["4.md"] == {}


@pytest.mark.parametrize("way", ["ingest", "source", "upload"])
def test_given_fields_survive_and_front_matter_follows_the_file(rig: Rig, way: str) -> None:
    docs = rig.new()
    folder = rig.top / "drives" / docs.name
    source = Followed(rig.server, docs.name, KEY)

    def store(text: str) -> Any:
        fill(folder, {"a.md": text})
        if way == "ingest":
            docs.ingest(folder, sync=True)
        elif way == "source":
            source.put(folder)
            source.sync()
        else:
            source.ok("PUT", "files/a.md", text.encode())
        return next(iter(metadata_of(docs).values()))

    assert store("---\nauthor: Ann\nstate: draft\nold: x\n---\nOne.")["state"] == "draft"
    name = docs.documents()[0].id
    docs.set_metadata(name, metadata={"author": "Ann", "team": "sea"})
    given = {"author": "Ann", "team": "sea"}
    assert store("---\nauthor: Bob\nstate: final\n---\nTwo.") == {**given, "state": "final"}
    assert store("---\nauthor: Bob\n---\nThree.") == given
    docs.set_metadata(name, metadata={"author": None})
    assert metadata_of(docs) == {name: {"author": "Bob", "team": "sea"}}
    assert store("---\nauthor: Cleo\n---\nFour.") == {"author": "Cleo", "team": "sea"}


def test_a_file_that_is_empty_for_a_moment_keeps_its_fields(rig: Rig, tmp_path: Path) -> None:
    docs = rig.new()
    name = str(tmp_path / "a.txt")
    docs.ingest(fill(tmp_path, {"a.txt": FERRY, "b.txt": FERRY}))
    docs.set_metadata(name, metadata=ANN)
    docs.ingest(fill(tmp_path, {"a.txt": "", "b.txt": ""}))
    assert metadata_of(docs) == {name: ANN, str(tmp_path / "b.txt"): {}} and not docs.search(WHEN)
    docs.ingest(fill(tmp_path, {"a.txt": FERRY}))
    assert [p.metadata for p in docs.search(WHEN)] == [ANN]


def test_all_parts_of_a_document_change_and_keep_their_fields(rig: Rig) -> None:
    def send(version: str, **first: Any) -> Any:
        for part in range(3):
            text = f"---\nstate: {version}\n---\n" * (part == 0) + sections(2, f"{version} {part}")
            docs._call("PUT", "/documents", {"documents": [
                {"id": "a", "type": "text/markdown", "text": text, "part": part, "line": 1,
                 "last": part == 2, "hash": version, **(first if part == 0 else {})}]})
        return metadata_of(docs)["a"]

    docs = rig.new(shards=2)
    assert send("one", metadata={"team": "sea"}) == {"state": "one", "team": "sea"}
    docs.set_metadata("a", metadata={"team": "land", "n": 1})
    assert metadata_of(docs)["a"] == {"state": "one", "team": "land", "n": 1}
    assert send("one", metadata={"team": "sea"}) == {"state": "one", "team": "sea"}
    assert send("two") == {"state": "two", "team": "sea"}


def test_no_change_is_lost_beside_a_sync(rig: Rig) -> None:
    def store(version: int) -> None:
        file = sections(2, f"v{version}").encode()
        Followed(rig.server, docs.name, KEY).ok("PUT", "files/a.md", file)

    docs = rig.new()
    store(0)
    syncing = threading.Thread(target=lambda: list(map(store, range(1, 8))))
    syncing.start()
    count = 0
    while syncing.is_alive() and count < 200:
        docs.set_metadata("a.md", metadata={f"f{count}": count})
        count += 1
    syncing.join()
    assert metadata_of(docs) == {"a.md": {f"f{i}": i for i in range(count)}}


def test_an_ingest_labels_new_changed_and_unchanged_files(rig: Rig, tmp_path: Path) -> None:
    docs = rig.new()
    docs.ingest(fill(tmp_path, {"same.txt": "Same.", "edited.txt": "Old."}))
    docs.set_metadata(str(tmp_path / "edited.txt"), metadata={"own": 1})
    fill(tmp_path, {"edited.txt": "Edited.", "new.txt": "New."})
    assert docs.ingest(tmp_path, metadata={"team": "sea"}, readers=["user:ada"]).unchanged == 1
    assert {Path(name).stem: fields for name, fields in metadata_of(docs).items()} == {
        "same": {"team": "sea"}, "new": {"team": "sea"}, "edited": {"team": "sea", "own": 1}}
    assert [d.readers for d in docs.documents()] == [["user:ada"]] * 3


def where(key: str, value: object) -> dict[str, Any]:
    return {"must": [{"key": f"metadata.{key}", "match": {"value": value}}]}


def test_documents_are_deleted_by_a_filter_that_is_not_empty(rig: Rig) -> None:
    docs = rig.new(shards=2)
    docs.add([sections(2, f"n{i}") for i in range(230)], type="text/markdown",
             metadatas=[{"keep": i < 9} for i in range(230)])
    for empty in ({}, {"must": []}, {"must": [{"should": []}], "must_not": None},
                  {"$or": [{}, {"keep": False}]}, {"keep": {"$nin": []}},
                  {"must_not": [{"has_id": []}, {"key": "title", "match": {"any": []}}]},
                  {"min_should": {"conditions": [{}, where("keep", False)], "min_count": 1}}):
        with pytest.raises(rig.package.InvalidRequest, match="must have a condition"):
            docs.remove(filter=empty)
    with pytest.raises(rig.package.InvalidRequest):
        docs._call("POST", "/documents/delete", {"documents": [], "filter": where("keep", True)})
    bare = {"key": "keep", "match": {"value": True}}
    for mistyped in {"must_not": [bare]}, {"should": [{"must": [{"is_empty": {"key": "keep"}}]}]}:
        with pytest.raises(rig.package.InvalidRequest, match=r"write `metadata\.keep`"):
            docs.remove(filter=mistyped)
    with pytest.raises(rig.package.InvalidRequest, match="erased by their ids"):
        docs._call("POST", "/documents/erase", {"filter": where("keep", True)})
    for nothing in ({"keep": {"$in": []}}, {"$or": []}, {"$and": [{}, {"keep": 7}]},
                    {"must": [{"key": "document", "match": {"value": "absent"}}]}):
        assert docs.remove(filter=nothing) == 0
    assert docs.remove(filter=where("keep", False)) == 221
    assert (docs.count(), docs.count(of="points")) == (9, 18)


def test_a_search_limits_the_hits_of_each_document(rig: Rig) -> None:
    docs = rig.new()
    docs.add([sections(300, "ferry Holm"), sections(80, "ferry Holm pier")], ids=["a.md", "b.md"])
    docs.add([sections(2, f"A ferry and bread, flour, salt{i}") for i in range(40)], type="md")
    assert {p.document for p in docs.search("ferry Holm", limit=8)} <= {"a.md", "b.md"}
    for limit, most, found in (8, 2, 8), (64, 1, 42), (90, 3, 86):
        hits = docs.search("ferry Holm", limit=limit, per_document=most)
        names = [p.document for p in hits]
        assert len({p.id for p in hits}) == len(hits) == found
        assert max(map(names.count, names)) == names.count("a.md") == most
        assert [p.relevance for p in hits] == sorted((p.relevance for p in hits), reverse=True)


def test_a_collection_sets_its_chunk_size(rig: Rig) -> None:
    text = " ".join(f"The boat {i} is red." for i in range(200))
    small, usual = rig.new(chunk_words=30), rig.new()
    assert small.info()["config"]["chunk_words"] == 30
    for content in text, text.encode():
        assert small.upload(content).chunks > 4 * usual.upload(content).chunks
    assert max(len(p.payload["text"].split()) for p in small.points()) <= 30
    small._call("PATCH", "", {"chunk_words": 2000})
    assert small.upload(text).chunks == 1
    rig.db.call("PUT", "/v1/collections/copy", {"init_from": {"collection": small.name}})
    assert rig.db["copy"].info()["config"]["chunk_words"] == 2000
    with pytest.raises(rig.package.InvalidRequest, match="chunk_words"):
        rig.new(chunk_words=15)


@pytest.mark.filterwarnings("error")
def test_the_operator_is_warned_of_a_tenants_id(rig: Rig) -> None:
    docs = rig.new()
    ada, bob = (rig.db.acting_for(tenant=name)[docs.name] for name in ("ada", "bob"))
    ada.upload(FERRY, id="T-1", metadata={"n": 1})
    for change in (lambda of, name: of.remove(name),
                   lambda of, name: of.set_metadata(name, metadata={"n": 2}),
                   lambda of, name: of.set_readers(name, readers="everybody")):
        with pytest.warns(UserWarning, match="name the tenant"):
            assert change(docs, "T-1") == 0
        assert change(docs, "T-2") == change(bob, "T-1") == 0
    assert metadata_of(ada) == {"T-1": {"n": 1}}


def test_no_integer_becomes_a_float_in_silence(rig: Rig, tmp_path: Path) -> None:
    docs, widest, wider = rig.new(), {"n": [2**64 - 1, -(2**63)]}, {"n": [{"m": 2**70}]}
    docs.upload(FERRY, id="a", metadata=widest)
    for store in (lambda: docs.upload(FERRY, id="a", metadata=wider),
                  lambda: docs.set_metadata("a", metadata={"n": -(2**63) - 1}),
                  lambda: docs.ingest(tmp_path, metadata={"n": 2**64})):
        with pytest.raises(rig.package.InvalidRequest, match="64 bits"):
            store()
    assert repr(metadata_of(docs)) == repr({"a": widest})
    with pytest.warns(UserWarning, match="64 bits"):
        docs.add([FERRY], metadatas=[wider])


def test_a_collection_gets_a_tenant_index(rig: Rig) -> None:
    docs = rig.new()
    for _ in range(2):
        docs.create_index("tenant", is_tenant=True)
    docs.create_index("metadata.year", "integer")
    indexes = docs.info()["payload_schema"]
    assert indexes["tenant"]["params"]["is_tenant"]
    assert indexes["metadata.year"]["data_type"] == "integer"


def test_the_guide_gets_json_through_openais_client(rig: Rig, capsys: Any) -> None:
    lines = (ROOT / "docs/application.md").read_text().partition("\n    ai = ")[2].split("\n\n")[0]
    program = "ai = " + lines.replace("\n    ", "\n").replace("localhost:6333", rig.server.http)
    rig.db.create("chat", embedder="word-embed")
    for tenant, hour, day in ("ada", "six", 4), ("ada", "eleven", 5), ("bob", "twelve", 4):
        rig.db.acting_for(tenant=tenant)["chat"].upload(
            f"The harbour opens at {hour}.", metadata={"uploaded": f"2026-05-0{day}"})
    rig.model.plan(CHAT, says('{"opens": "six"}'))
    exec(program, {"OpenAI": OpenAI, "json": json, "KEY": KEY})  # noqa: S102
    assert capsys.readouterr().out == "{'opens': 'six'}\n"
    told = [f"opens at {hour}" in rig.prompts() for hour in ("six", "eleven", "twelve")]
    assert told == [True, False, False]


def test_tenants_change_and_delete_only_their_own(rig: Rig) -> None:
    docs = rig.new()
    owners = {"operator": docs, **{name: rig.tenant(name, docs) for name in ("ada", "bob")}}
    for name, own in owners.items():
        own.upload(sections(2, FERRY), id="a.md", metadata={"owner": name})
    ada, bob = owners["ada"], owners["bob"]
    assert ada.set_metadata("a.md", metadata={"tenant": "bob", "seen": 1}) == 1
    assert docs.set_metadata("a.md", metadata={"seen": 2}) == 1
    assert metadata_of(bob) == {"a.md": {"owner": "bob"}}
    assert [p.metadata["seen"] for p in ada.search(WHEN, per_document=1)] == [1]
    assert len(docs.search(WHEN, per_document=1)) == 3
    assert "owner: bob" not in ada.context(WHEN, show_metadata=["owner"]).text
    assert ada.remove(filter=where("owner", "bob")) == 0
    with pytest.warns(UserWarning, match="tenants were kept: 1"):
        assert docs.remove(filter=where("owner", "bob")) == 0
    assert len(docs.documents()) == 3
    everything = {"filter": {"must_not": where("owner", "nobody")["must"]}}
    assert docs._call("POST", "/documents/delete?tenant=ada", everything) == {"deleted": 1}
    assert sorted(d.metadata["owner"] for d in docs.documents()) == ["bob", "operator"]


def test_a_writer_changes_and_deletes_only_what_it_may_read(rig: Rig) -> None:
    docs = rig.new()
    for name in "ada", "bob":
        docs.upload(FERRY, id=name, metadata={"kind": "note"}, readers=[f"user:{name}"])
    writer, reader = (rig.open_as(token({"access": [{"collection": docs.name, "access": access}],
                                         "readers": ["user:ada"]}), docs) for access in ("rw", "r"))
    with pytest.raises(rig.package.Denied):
        reader.set_metadata("ada", metadata={"n": 1})
    with pytest.raises(rig.package.Denied):
        reader.remove(filter=where("kind", "note"))
    assert writer.set_metadata("ada", "bob", metadata={"_readers": ["user:bob"]}) == 1
    assert writer.remove(filter=where("kind", "note")) == 1
    assert metadata_of(docs) == {"bob": {"kind": "note"}}


def test_the_command_line(rig: Rig, tmp_path: Path) -> None:
    def run(*words: str, code: int = 0) -> str:
        status, said = shoal(rig.url, KEY, *words)
        assert status == code, said
        return said

    docs = rig.new()
    fill(tmp_path, {"a.md": sections(3, FERRY), "b.txt": "Bread."})
    assert "JSON object" in run("ingest", docs.name, str(tmp_path), "--metadata=[]", code=1)
    run("ingest", docs.name, str(tmp_path), '--metadata={"team": "sea"}')
    run("documents", docs.name, "set", str(tmp_path / "b.txt"), '--metadata={"team": "land"}')
    assert run("search", docs.name, WHEN, "--per-document=1", "--json").count('"sea"') == 1
    assert "team: sea" in run("context", docs.name, WHEN, "--show-metadata=year,team")
    by_filter = ("documents", docs.name, "delete", "--filter", json.dumps(where("team", "land")))
    run(*by_filter[:3], code=2)
    run(*by_filter, str(tmp_path / "a.md"), code=2)
    assert run(*by_filter).startswith("deleted 1 document")
    assert list(metadata_of(docs).values()) == [{"team": "sea"}]
