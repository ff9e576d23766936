"""The Python package does what habits from other libraries lead its users to expect."""

import dataclasses
import json
import pickle

import pyarrow
import pytest
from provider import Provider, whole
from shoald import Shoald
from test_python_aio import FACT, QUESTION, shoal  # noqa: F401
from test_python_use import pytestmark  # noqa: F401

KEY = "operators-key"


@pytest.fixture(scope="module")
def provider():
    with Provider(["big-chat", "other-chat", "word-embed", "word-rerank"]) as running:
        yield running


@pytest.fixture(scope="module")
def server(provider, tmp_path_factory):
    args = ["--provider", f"{provider.url},generator=big-chat", "--api-key", KEY]
    with Shoald(tmp_path_factory.mktemp("habits") / "data", args=args) as running:
        yield running


@pytest.fixture(scope="module")
def db(shoal, server):  # noqa: F811
    with shoal.open(f"http://{server.http}", api_key=KEY) as opened:
        opened.add([FACT, "The ladder is kept in the cellar."], ids=["ada", "bo"],
                   metadatas=[{"user": "ada", "year": 2019}, {"user": "bo", "year": 2024}])
        yield opened


def test_in_tells_whether_a_collection_exists(db):
    assert "documents" in db and "docs" not in db
    assert list(db) == db.collections()


@pytest.mark.parametrize("short", [
    {"user": "ada"}, {"metadata.user": "ada"}, {"year": {"$lt": 2020}}, {"user": {"$ne": "bo"}},
    {"$or": [{"user": {"$in": ["ada", "cy"]}}, {"year": 1}]}])
def test_a_short_filter_names_the_metadata_of_documents(db, short):
    found = [db.search(QUESTION, filter=short), db.context(QUESTION, filter=short).passages,
             db.ask(QUESTION, filter=short).passages, db.grep("ladder", filter=short)]
    assert [[hit.document for hit in hits] for hits in found] == [["ada"]] * 4
    assert [document.id for document in db.documents(filter=short)] == ["ada"]


def test_a_short_filter_holds_on_each_page_of_a_search(db):
    db["pages"].add([f"Ladder {n}" for n in range(150)],
                    metadatas=[{"is_even": n % 2 == 0} for n in range(150)])
    assert len(db["pages"].search("ladder", limit=100, filter={"is_even": True})) == 75


def test_a_short_filter_names_the_payload_of_points(shoal, db):  # noqa: F811
    points = db["points"]
    points.upsert([[1, 0], [0, 1]], ids=[1, 2], payloads=[{"user": "ada"}, {"user": "bo"}])
    assert [p.id for p in points.nearest([1, 0], filter={"user": "bo"})] == [2]
    assert len(points.nearest([1, 0], limit=2**32 + 1)) == points.count() > 1
    for limit in (0, -1):
        with pytest.raises(ValueError, match="at least 1"):
            points.nearest([1, 0], limit=limit)
    for wrong in [{"mustnot": [{"has_id": [1]}]}, {"user": {"$ne": ["ada"]}}, {"$not": 1},
                  {"key": "user", "match": {"value": "ada"}}, {"must": [], "user": "ada"}]:
        with pytest.raises(shoal.InvalidRequest):
            points.delete(filter=wrong)
    points.delete(filter={"user": "ada"})
    assert [p.id for p in points.points()] == [2]
    points.delete(all=True)
    assert points.count() == 0


@pytest.mark.parametrize("method", ["search", "ask", "documents"])
def test_a_key_without_metadata_is_refused(shoal, db, method):  # noqa: F811
    notes = db[f"missed-{method}"]
    notes.add(FACT, metadatas=[{"user": "ada", "title": "Tools"}])

    def filter_by(key):
        filter = {"must": [{"key": key, "match": {"value": "nobody"}}]}
        getattr(notes, method)(*[QUESTION][:method != "documents"], filter=filter)

    for key in "metadata.user", "document", "colour":
        filter_by(key)
    with pytest.raises(shoal.InvalidRequest, match=r"did you mean `metadata\.user`"):
        filter_by("user")


def test_a_frame_loses_no_column_to_the_payload(db):
    shop = db["shop"]
    shop.upsert([[1, 0]], ids=[7], payloads=[{"id": "sku", "score": 3, "vector": "v"}])
    hits = shop.nearest([1, 0], with_vector=True)
    with pytest.warns(UserWarning, match="point.id, point.score, payload.vector"):
        assert hits.rows() == [{"id": "sku", "score": 3, "vector": [1, 0], "point.id": 7,
                                "point.score": 1, "payload.vector": "v"}]
    assert hits.rows("p.") == [{"id": 7, "score": 1, "vector": [1, 0], "p.id": "sku", "p.score": 3,
                                "p.vector": "v"}]


def test_an_arrow_table_is_stored(shoal, db):  # noqa: F811
    table = pyarrow.table({"id": [1, 2], "vector": [[1.0, 0.0], [0.0, 1.0]], "kind": ["a", None]})
    for frame in (table, table.to_batches()[0]):
        assert db["arrow"].upsert_frame(frame) == [1, 2]
    assert [p.payload or {} for p in db["arrow"].points()] == [{"kind": "a"}, {}]
    with pytest.raises(shoal.InvalidRequest, match=r"no column 'v'; it has id, vector, kind$"):
        db["arrow"].upsert_frame(table, vector="v")


def test_an_answer_has_its_model_sentences_tokens_and_cost_also_as_json(db):
    db.call("PUT", "/v1/prices/other-chat", {"input": 1000, "output": 2000})
    answer = db.ask(QUESTION, filter={"user": "ada"}, model="other-chat", effort="thorough")
    assert (answer.model, answer.prompt_tokens, answer.tokens) == ("other-chat", 50, 5)
    assert answer.cost == pytest.approx(0.06)
    assert [(s.passage, s.mark) for s in answer.sentences] == [(1, "supported")]
    plain = answer.to_dict()
    assert plain == json.loads(answer.to_json())
    assert plain == json.loads(json.dumps(dataclasses.asdict(answer)))
    assert plain["citations"][0]["document"] == "ada" and plain["sentences"][0]["passage"] == 1


def test_a_bare_answer_has_its_citations_as_annotations(db):
    answer = db.ask(QUESTION, filter={"user": "ada"}, effort="thorough", answer_text="bare")
    [note] = answer.annotations
    assert answer.text == answer.text[note.start_index:note.end_index] == FACT
    assert answer.citations[note.number - 1].document == "ada"


def test_small_talk_is_printed_without_sources(shoal):  # noqa: F811
    hit = {"document": "a.txt", "quote": FACT}
    told = {"answer": "Hello!", "generated": True, "verdict": "unverified", "sources": [hit]}
    talk = shoal.Answer.of("Hi!", [told])
    assert (str(talk), talk._repr_html_()) == ("Hello!", "<p>Hello!</p>")
    claim = str(shoal.Answer.of("Hi!", [told, {"sentences": [{"text": "Hello!"}]}]))
    assert "(not verified)" in claim and "a.txt" in claim


def test_a_stream_gives_its_sources_first_and_loses_no_text(db):
    with db.stream(QUESTION, filter={"user": "ada"}, effort="thorough") as stream:
        assert stream.sources[0].document == stream.passages[0].document == "ada"
        assert "".join(stream) == stream.answer.text != ""


@pytest.mark.parametrize("way", ["http", "nng"])
def test_a_rate_limit_says_how_long_to_wait(shoal, db, server, way):  # noqa: F811
    db.call("PUT", f"/v1/tenants/{way}", {"limits": "calls=requests:1/24h"})
    key = db.call("POST", f"/v1/tenants/{way}/keys", {})["key"]
    with shoal.open(db.url if way == "http" else server.nng.replace("tcp", "shoal"),
                    api_key=key) as tenant:
        tenant.count(of="points")
        for call in (tenant.count, lambda: tenant.ask(QUESTION)):
            with pytest.raises(shoal.RateLimited) as refused:
                call()
            assert isinstance(refused.value, shoal.Unavailable)
            assert 80_000 < pickle.loads(pickle.dumps(refused.value)).retry_after <= 2 * 86_400


def test_so_do_strict_mode_and_a_provider(shoal, db, provider):  # noqa: F811
    strict = db.create("strict", dim=2, settings={
        "strict_mode_config": {"enabled": True, "read_rate_limit": 1}})
    with pytest.raises(shoal.RateLimited) as refused:
        for _ in range(5):
            strict.count()
    assert 0 < refused.value.retry_after <= 60
    provider.plan("embeddings", whole(429, {"error": {"message": "Slow down"}}, Retry_After=700))
    with pytest.raises(shoal.RateLimited) as refused:
        db.call("PUT", "/v1/collections/documents/documents",
                {"documents": [{"id": "otter", "text": "An otter swims."}]})
    assert refused.value.retry_after == 700
