"""A document's passages lie together, and its backlog is embedded without another write of them."""

import threading

import pytest
from shoald import Shoald, scaled, until
from test_backlog import DOWN, Deferred, embedded, tenant
from test_embedder_change import Embedders, text_of

BATCH = 8
TICKET = "pending_vector"


@pytest.fixture(scope="module")
def running(tmp_path_factory):
    with Embedders() as provider, Shoald(tmp_path_factory.mktemp("once") / "a", args=[
            "--provider", f"{provider.url},batch={BATCH}"]) as server:
        yield server, provider


@pytest.fixture
def server(running):
    return running[0]


@pytest.fixture
def provider(running):
    running[1].requests.clear()
    yield running[1]
    running[1].before = lambda _: None


def refuse_passages(body):
    return "lies near" in str(body) and DOWN


def payloads(notes):
    return {point["id"]: point["payload"] for point in notes.points(False)}


def waiting(notes):
    """Gateways poll this number, and leave the shards alone while it is 0."""
    return notes.server.ok("GET", f"/collections/{notes.name}")["payload_schema"][TICKET]["points"]


def count(server, name, **clauses):
    return server.ok("POST", f"/collections/{name}/points/count", {"filter": clauses})["count"]


def test_a_missing_vector_marks_the_backlog_and_no_payload_changes(server, provider):
    provider.before = refuse_passages
    notes = Deferred(server, "marked").make(range(50))
    stored = payloads(notes)
    assert waiting(notes) == 50
    provider.before = lambda body: "thing7x" in str(body) and DOWN
    notes.defer({})
    until(lambda: notes.backlog()["pending"] == 1, [server])
    server.ok("POST", "/v1/collections/marked/optimize")
    assert notes.backlog()["pending"] == waiting(notes) == 1
    absent = {"is_empty": {"key": TICKET}}
    ticket = {"key": TICKET, "match": {"value": next(iter(stored.values()))[TICKET]}}
    assert count(server, "marked", must_not=[absent]) == count(server, "marked", must=[ticket]) == 1
    assert count(server, "marked", should=[{"must": [absent]}]) == 49
    provider.before = lambda _: None
    notes.defer({})
    notes.drain()
    notes.check({str(i): text_of(i) for i in range(50)})
    assert payloads(notes) == stored and waiting(notes) == 0


def test_filters_see_a_clients_own_member_of_that_name(server):
    server.ok("PUT", "/collections/own", {"vectors": {"size": 2, "distance": "Dot"}})
    server.ok("PUT", "/collections/own/points?wait=true", {"points": [
        {"id": 1, "vector": [1, 0], "payload": {TICKET: "yes"}}, {"id": 2, "vector": [0, 1]}]})
    assert count(server, "own", must=[{"key": TICKET, "match": {"value": "yes"}}]) == 1
    assert count(server, "own", must=[{"is_empty": {"key": TICKET}}]) == 1


def test_a_provider_gets_full_batches_at_the_same_time(server, provider):
    """Only the first page is short."""
    together = threading.Barrier(4)

    def before(body):
        if "lies near" in str(body) and len(embedded(provider)) > BATCH:
            together.wait(scaled(60))

    provider.before = before
    notes = Deferred(server, "parallel").make(range(5 * BATCH))
    notes.drain()
    notes.check({str(i): text_of(i) for i in range(5 * BATCH)})
    calls = [body["input"] for body in provider.sent("embeddings") if "lies near" in str(body)]
    assert not together.broken and list(map(len, calls)) == [BATCH] * 5


def sections(*texts):
    return {"id": "old.md", "type": "text/markdown", "title": "A",
            "text": "".join(f"# {i}\n\n{text}\n\n" for i, text in enumerate(texts))}


@pytest.mark.parametrize(("owner", "count"), [(None, 20), ("ada", 12_000)])
def test_the_ids_of_a_document_share_a_prefix_and_all_differ(server, provider, owner, count):
    """So many ids of one owner collide in the three bytes that are left."""
    more = tenant(server, owner) if owner else {}
    provider.before = refuse_passages
    notes = Deferred(server, f"near{count}").make(shard_number=3)
    document = sections(*map(text_of, range(count)))
    notes.server.ok("PUT", notes.path + "/documents", {"documents": [document], "defer": True},
                    **more)
    assert notes.backlog(**more)["pending"] == count
    scroll = {"filter": {"must": [{"key": "chunk", "match": {"value": 0}}]}}
    (head,) = server.ok("POST", f"/collections/{notes.name}/points/scroll", scroll)["points"]
    assert {id_[:6] for id_ in head["payload"]["chunk_ids"]} == {head["id"][:6]}
    server.ok("DELETE", f"/collections/{notes.name}")


# Release 0.4.0 gives these ids to sections("One otter.", "One heron.", "One mole.").
EARLIER = {
    None: ["a072302e-0afc-84d2-b48e-337de8be0e7d", "c3e097ef-a947-8b50-acab-fcdf80516611",
           "1f651570-b785-8432-9b87-dd4b25a9f804"],
    "bob": ["49310ce3-ffb2-850a-9d0c-2b598ba4f651", "61ed797e-686b-850a-9d0c-152854ed9b00",
            "41b6142d-e749-850a-9d0c-360a08b25a03"],
}


@pytest.mark.parametrize("owner", EARLIER)
def test_passages_keep_the_ids_of_an_earlier_release_through_an_edit(server, owner):
    more = tenant(server, owner) if owner else {}
    notes = Deferred(server, f"kept-{owner}").make(shard_number=3)
    ids, texts = EARLIER[owner], ["One otter.", "One heron.", "One mole."]
    points = [{"id": id_, "vector": {},
               "payload": {"document": "old.md", "text": text, "chunk": i, "chunks": 3,
                           **({"hash": "h", "chunk_ids": ids} if i == 0 else {})}}
              for i, (id_, text) in enumerate(zip(ids, texts, strict=True))]
    server.ok("PUT", f"/collections/{notes.name}/points?wait=true", {"points": points}, **more)
    for last in ("One vole.", "One stoat."):
        body = {"documents": [sections(*texts[:2], last)]}
        server.ok("PUT", notes.path + "/documents", body, **more)
        found = {payload["text"]: id_ for id_, payload in payloads(notes).items()}
        assert found.pop(last)[:6] == ids[0][:6]
        assert found == dict(zip(texts[:2], ids[:2], strict=True))
