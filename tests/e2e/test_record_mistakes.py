"""Mistakes with records that must not pass in silence, and messages that must name the way out."""

import datetime
import json
from typing import Any

import pytest
import test_metadata
from test_metadata import KEY, Rig

pytestmark = test_metadata.pytestmark
rig = test_metadata.rig

LATER = datetime.datetime(2100, 1, 1, tzinfo=datetime.UTC)
OPENS = {"question": "When does the harbour open?"}


@pytest.fixture
def docs(rig: Rig) -> Any:
    made = rig.new()
    made.add(["The harbour opens at six."], ids=["a"], metadatas=[{"kind": "fact"}], ttl=3600)
    return made


def refusal(rig: Rig, method: str, path: str, body: Any = None, **headers: str) -> str:
    status, reply = rig.server.call(method, f"/v1/collections/{path}", body,
                                    headers={"api-key": KEY, **headers})
    assert status == 400, reply
    return str(reply["status"]["error"])


@pytest.mark.parametrize("name, key, test", [
    ("created", "created", {"$lt": LATER}), ("updated", "updated", {"$lt": LATER}),
    ("version", "version", {"$gt": 0}), ("id", "document", "a"), ("id", "document", {"$ne": "b"}),
    ("expires_at", "_expires_at", {"$lt": LATER}),
])
def test_a_short_filter_on_an_own_field_is_told_the_long_form(
    rig: Rig, docs: Any, name: str, key: str, test: object
) -> None:
    for call in docs.count, docs.delete:
        with pytest.raises(rig.package.InvalidRequest, match=f'long form.*"key": "{key}"'):
            call(filter={name: test})
    long = {"match": {"value": "a"}} if name == "id" else {
        "range": {"gt": 0} if name == "version" else {"lt": LATER.isoformat()}}
    assert docs.delete(filter={"must": [{"key": key, **long}]}) == 1


def test_the_metadata_may_have_the_name_of_an_own_field(docs: Any) -> None:
    assert docs.count(filter={"set": "x"}) == docs.count(filter={"owner": "ann"}) == 0
    docs.create_index("metadata.version", "integer")
    assert docs.count(filter={"version": 1}) == 0
    docs.add(["Hens."], ids=["b"], metadatas=[{"id": "a"}])
    assert [d.id for d in docs.documents(filter={"id": "a"})] == ["b"]


def test_an_order_by_a_misspelt_field_is_refused(rig: Rig, docs: Any) -> None:
    with pytest.raises(rig.package.InvalidRequest, match=r"order_by: .* mean `metadata\.kind`"):
        docs.documents(order_by="metadata.knd")
    docs.create_index("metadata.due", "datetime")
    assert len(docs.documents(order_by="metadata.due")) == 1


def test_recency_names_the_index_that_declares_its_field(rig: Rig, docs: Any) -> None:
    ada, bob = (rig.db.acting_for(tenant=name)[docs.name] for name in ("ada", "bob"))
    ada.add(["Ada sails."], metadatas=[{"at": 1}])
    bob.add(["Bob sails."], ids=["b"])
    recency = {"half_life": 9, "field": "at"}
    with pytest.warns(UserWarning, match=r"payload index on `metadata\.at`"):
        assert [hit.document for hit in bob.search("sails", recency=recency)] == ["b"]
    with pytest.warns(UserWarning, match=r"order_by: no document has `metadata\.at`"):
        assert [document.id for document in bob.documents(order_by="metadata.at")] == ["b"]
    with pytest.raises(rig.package.InvalidRequest, match=r"payload index on `metadata\.ta`"):
        docs.search("sails", recency=recency | {"field": "ta"})
    docs.create_index("metadata.at", "datetime")
    assert [hit.document for hit in bob.search("sails", recency=recency)] == ["b"]


def test_a_deleted_record_has_another_version_for_every_write(rig: Rig, docs: Any) -> None:
    version = docs.get(["a"])[0].version
    docs.delete(["a"])
    for change in {"text": "x"}, {"title": "x"}, {"metadata": {"k": 1}}:
        with pytest.raises(rig.package.VersionMismatch):
            docs.update("a", if_version=version, **change)
        with pytest.raises(rig.package.NotFound):
            docs.update("a", **change)
    with pytest.raises(rig.package.VersionMismatch):
        docs.add(["x"], ids=["a"], if_version=version)
    with pytest.raises(rig.package.VersionMismatch):
        docs.delete(["a"], if_version=version)


@pytest.mark.parametrize("header", ["If-Match", "If-None-Match", "If-Unmodified-Since"])
def test_a_conditional_write_is_not_made_without_its_condition(
    rig: Rig, docs: Any, header: str
) -> None:
    for method, kind in [("PUT", "documents"), ("PATCH", "documents"), ("DELETE", "documents"),
                         ("PUT", "files"), ("DELETE", "files")]:
        body = None if method == "DELETE" else {"text": "lost"}
        told = refusal(rig, method, f"{docs.name}/{kind}/a", body, **{header: '"1"'})
        assert header in told and "if_version" in told
    got = rig.server.ok("GET", f"/v1/collections/{docs.name}/documents/a",
                        headers={"api-key": KEY, header: '"1"'})
    assert "opens at six" in json.dumps(got)


def test_a_wrong_name_is_told_the_right_ones(rig: Rig, docs: Any) -> None:
    search = f"{docs.name}/search"
    for body in {"query": "x"}, {"text": "x", "top_k": 1}:
        assert "the keys are text, limit, " in refusal(rig, "POST", search, body)
    assert "the keys are" not in refusal(rig, "POST", search, {"text": 1})
    assert "the address takes text, limit, " in refusal(rig, "GET", f"{search}?q=x")
    told = refusal(rig, "PATCH", f"{docs.name}/documents/a?if_version=1", {"text": "x"})
    assert "the address takes timeout, tenant" in told
    with pytest.raises(rig.package.InvalidRequest, match=r"words alone, but .* word-embed"):
        rig.db.collection(docs.name, embedder=False).search("x")
    with pytest.raises(rig.package.InvalidRequest, match="documents that have no tenant"):
        rig.db.acting_for(tenant=None)


def test_eval_tells_of_members_that_it_does_not_use(rig: Rig, docs: Any) -> None:
    with pytest.raises(rig.package.InvalidRequest, match='did you mean "documents"'):
        docs.eval([OPENS | {"document": ["a"]}])
    line = OPENS | {"documents": ["a"], "filter": {"kind": "wish"}, "document": "a", "metadata": {}}
    assert docs.eval([line]).notes == ("members of queries that have no effect: filter, document",)
    judged = docs.eval([OPENS | {"id": "q", "document": "x"}], judgments={"q": {"a": 1}})
    assert judged.notes == ("members of queries that have no effect: document",)


def test_eval_tells_of_a_missing_reranker_and_of_warnings(rig: Rig) -> None:
    queries = [OPENS | {"documents": ["a"]}]
    with rig.package.open(embedder=False, local_models=False) as db:
        db.add(["The harbour opens at six."], ids=["a"])
        for asking in db.search, db.context:
            with pytest.raises(rig.package.InvalidRequest, match="there is no reranker"):
                asking("harbour", rerank=True)
        assert len(db.search("harbour", rerank=True, partial=True)) == 1
        with pytest.raises(rig.package.Error, match="there is no reranker"):
            db.eval(queries, versus={"rerank": True})
        with pytest.warns(UserWarning, match="not reranked"):
            (note,) = db.eval(queries, rerank_depth=2).notes
    assert note.startswith("replies with a warning: 1 (The passages were not reranked")
