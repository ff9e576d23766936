"""The routes of points neither open a closed point nor break a document."""

import concurrent.futures
import contextlib
import json
import uuid
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from grpc_calls import Grpc
from machine_faults import DAY_S, OnMachine, needs_machine
from shoald import Shoald, rounds, until
from test_document_writes import tenant
from test_embedder_change import Embedders
from test_transfer import shoal

type Point = dict[str, Any]
API = "/v1/collections/docs"
POINTS = "/collections/docs/points"
HR = ["group:hr"]


@pytest.fixture(scope="module")
def running(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Shoald]:
    with (Embedders() as provider,
          Shoald(tmp_path_factory.mktemp("data"),
                 args=["--provider", f"{provider.url},embedder=old-embed"]) as server):
        until(lambda: "old-embed" in str(server.ok("GET", "/v1/models")), [server])
        yield server


@pytest.fixture(scope="module")
def ada(running: Shoald) -> dict[str, str]:
    running.ok("PUT", API, {"embedder": "old-embed", "shard_number": 2})
    return dict(tenant(running, "ada"))


@pytest.fixture
def server(running: Shoald, ada: dict[str, str]) -> Shoald:
    write(running, "POST", "/delete", {"filter": {}})
    assert ada and points(running) == []
    return running


def write(server: Shoald, method: str, path: str, body: Any, **more: Any) -> None:
    server.ok(method, f"{POINTS}{path}?wait=true", body, **more)


def points(server: Shoald) -> list[Point]:
    found = server.ok("POST", f"{POINTS}/scroll", {"limit": 1000, "with_vector": True})["points"]
    return sorted(found, key=lambda p: (p["payload"].get("document", ""),
                                        p["payload"].get("chunk", 0)))


def payloads(server: Shoald) -> list[Point]:
    return [p["payload"] for p in points(server)]


def store(server: Shoald, name: str, parts: int = 1, word: str = "Thing", **more: Any) -> None:
    for part in range(parts):
        text = "".join(f"# {i}\n\n{word} {i} of part {part}.\n\n" for i in range(3))
        piece = {"part": part, "last": part == parts - 1, "hash": word} if parts > 1 else {}
        document = {"id": name, "type": "text/markdown", "text": text, **piece}
        server.ok("PUT", f"{API}/documents", {"documents": [document]}, **more)


def where(key: str, value: Any) -> dict[str, Any]:
    return {"filter": {"must": {"key": key, "match": {"value": value}}}}


def bare(id_: int | str, **payload: Any) -> Point:
    return {"id": id_, "vector": {}, "payload": payload}


REWRITES = {
    "upsert": ("PUT", "", {"points": [bare(1, n=2)]}),
    "upsert of nothing": ("PUT", "", {"points": [{"id": 1, "vector": {}}]}),
    "overwrite": ("PUT", "/payload", {"points": [1], "payload": {"n": 2}}),
    "overwrite by filter": ("PUT", "/payload", {**where("n", 1), "payload": {"n": 2}}),
    "clear": ("POST", "/payload/clear", {"points": [1]}),
    "clear by filter": ("POST", "/payload/clear", where("n", 1)),
    "batch": ("POST", "/batch", {"operations": [{"clear_payload": {"points": [1]}},
                                                {"upsert": {"points": [bare(1, n=2)]}}]}),
}


@pytest.mark.parametrize("way", REWRITES)
def test_a_rewrite_keeps_the_readers(server: Shoald, way: str) -> None:
    write(server, "PUT", "", {"points": [bare(1, n=1, _readers=HR)]})
    write(server, *REWRITES[way])
    [payload] = payloads(server)
    assert payload["_readers"] == HR and payload.get("n") != 1


def test_grpc_and_an_import_keep_the_readers(server: Shoald) -> None:
    write(server, "PUT", "", {"points": [bare(i, n=1, _readers=HR) for i in (1, 2)]})
    with contextlib.closing(Grpc(server)) as client:
        client.ok("Points/ClearPayload",
                  'collection_name: "docs" wait: true points { points { ids { num: 1 } } }')
    vector = [1] * server.ok("GET", "/collections/docs")["config"]["params"]["vectors"]["size"]
    line = json.dumps({"id": 2, "vector": vector, "payload": {"n": 2}})
    shoal(server, "import", "docs", stdin=line.encode())
    assert payloads(server) == [{"_readers": HR}, {"n": 2, "_readers": HR}]


def test_only_a_write_that_names_the_readers_changes_them(server: Shoald) -> None:
    write(server, "PUT", "", {"points": [bare(i, n=i, _readers=HR) for i in range(4)]})
    write(server, "PUT", "", {"points": [bare(0, _readers=["user:x"]), bare(1, _readers=None),
                                         bare(4)]})
    write(server, "POST", "/payload/delete", {"points": [2], "keys": ["_readers"]})
    write(server, "PUT", "/payload", {"filter": {}, "payload": {"n": 9}})
    assert [p.get("_readers") for p in payloads(server)] == [["user:x"], None, None, HR, None]


def test_upserts_undo_no_change_of_readers(server: Shoald) -> None:
    write(server, "PUT", "", {"points": [bare(1, _readers=HR)]})
    with concurrent.futures.ThreadPoolExecutor() as pool:
        for i in range(rounds(10, 200)):
            upserts = [pool.submit(write, server, "PUT", "", {"points": [bare(1, n=n)]})
                       for n in range(3)]
            readers = [f"user:{i}"]
            write(server, "POST", "/payload", {"points": [1], "payload": {"_readers": readers}})
            assert [u.result() for u in upserts] and payloads(server)[0]["_readers"] == readers


@pytest.mark.parametrize("parts", [1, 3])
@pytest.mark.parametrize("by", ["id", "filter", "batch"])
def test_deleting_a_head_deletes_its_document(server: Shoald, ada: dict[str, str], parts: int,
                                              by: str) -> None:
    store(server, "kept")
    kept = points(server)
    store(server, "gone", parts)
    store(server, "gone", parts, headers=ada)
    heads = {"points": [p["id"] for p in points(server)
                        if p["payload"]["chunk"] == 0 and p not in kept]}
    if by == "batch":
        write(server, "POST", "/batch", {"operations": [{"delete": heads}]})
    else:
        first = {"must": [where("chunk", 0)["filter"], where("document", "gone")["filter"]]}
        write(server, "POST", "/delete", heads if by == "id" else {"filter": first})
    assert points(server) == kept


def test_deletions_beside_writes_of_documents_leave_no_orphans(server: Shoald) -> None:
    def keep_storing(name: str, parts: int) -> None:
        for i in range(rounds(5, 100)):
            with contextlib.suppress(AssertionError):  # A deletion ends an upload with 409.
                store(server, name, parts, word=f"Word{i}")

    with concurrent.futures.ThreadPoolExecutor() as pool:
        writers = [pool.submit(keep_storing, f"d{i}", i % 2 + 1) for i in range(4)]
        while not all(writer.done() for writer in writers):
            write(server, "POST", "/delete", where("chunk", 0))
        assert [writer.result() for writer in writers]
    write(server, "POST", "/delete", where("chunk", 0))
    assert points(server) == []


def test_a_tenant_deletes_only_its_own_document(server: Shoald, ada: dict[str, str]) -> None:
    store(server, "d")
    kept = points(server)
    store(server, "d", 2, headers=ada)
    write(server, "POST", "/delete", where("chunk", 0), headers=ada)
    write(server, "POST", "/delete", {"points": [kept[0]["id"]]}, headers=ada)
    assert points(server) == kept


def test_documents_are_guarded_in_a_collection_without_an_embedder(running: Shoald) -> None:
    size = len(running.ok("POST", "/v1/embeddings", {"model": "old-embed", "input": "a"})
               ["data"][0]["embedding"])
    running.ok("PUT", "/collections/plain", {"vectors": {"size": size, "distance": "Cosine"}})
    text = "".join(f"# {i}\n\nThing {i}.\n\n" for i in range(3))
    running.ok("PUT", "/v1/collections/plain/documents",
               {"documents": [{"id": "d", "type": "text/markdown", "text": text}]})
    running.ok("POST", "/collections/plain/points/delete?wait=true", where("chunk", 0))
    assert running.ok("POST", "/collections/plain/points/count", {})["count"] == 0


def test_what_would_break_a_document_is_refused(server: Shoald, ada: dict[str, str]) -> None:
    store(server, "d", 2, headers=ada)
    before = points(server)
    head, passage, part = ({"points": [before[i]["id"]]} for i in (0, 4, 3))
    refused = [
        ("PUT", "", {"points": [bare(before[0]["id"], note="mine")]}),
        ("PUT", "", {"points": [bare(before[0]["id"],
                                     **before[0]["payload"] | {"chunk_ids": []})]}),
        ("PUT", "", {"points": [bare(before[4]["id"], note="mine")]}),
        ("PUT", "/payload", {**head, "payload": {"note": "mine"}}),
        ("PUT", "/payload", {"filter": {}, "payload": {"note": "mine"}}),
        ("POST", "/payload/clear", passage),
        ("POST", "/payload/clear", where("chunk", 1)),
        ("POST", "/payload", {**head, "payload": {"parts": 1}}),
        ("POST", "/payload", {**head, "payload": {"_expires_at": "2999-01-01T00:00:00Z"}}),
        ("POST", "/payload", {**passage, "payload": {"_revision": "other"}}),
        ("POST", "/payload", {**passage, "key": "document", "payload": {"a": 1}}),
        ("POST", "/payload", {"filter": {}, "payload": {"tenant": "bob"}}),
        ("POST", "/payload/delete", {**part, "keys": ["chunk_ids[]"]}),
        ("POST", "/payload/delete", {"filter": {}, "keys": ["document"]}),
        ("POST", "/delete", part),
        ("POST", "/delete", where("chunk", 3)),
    ]
    for method, path, body in refused:
        status, reply = server.call(method, f"{POINTS}{path}?wait=true", body)[:2]
        assert status == 400 and "the document `d` instead" in str(reply), (path, body)
    assert points(server) == before


def test_other_writes_keep_their_meaning(server: Shoald) -> None:
    store(server, "d")
    before = points(server)
    own = [bare(id_, **before[0]["payload"] | {"document": "mine"})
           for id_ in (1, str(uuid.UUID(int=5)), "00000000-0000-8000-8000-000000000001")]
    write(server, "PUT", "", {"points": own})
    write(server, "POST", "/payload", {**where("document", "mine"), "payload": {"parts": 7}})
    write(server, "PUT", "/payload", {**where("parts", 7), "payload": {"document": "mine", "n": 1}})
    assert payloads(server)[3:] == [{"document": "mine", "n": 1}] * 3
    write(server, "PUT", "", {"points": own})
    write(server, "POST", "/delete", where("document", "mine"))
    assert points(server) == before

    write(server, "POST", "/payload", {"filter": {}, "payload": {"seen": 1}})
    write(server, "PUT", "/payload", {"points": [before[0]["id"]], "payload": before[0]["payload"]})
    write(server, "POST", "/delete", where("chunk", 1))
    assert [p.get("seen") for p in payloads(server)] == [None, 1]


@pytest.mark.parametrize(("exported", "stored"), [(1, 1), (1, 3), (3, 1), (2, 3)])
def test_an_import_replaces_another_version(server: Shoald, exported: int, stored: int) -> None:
    store(server, "d", exported)
    export = points(server)
    store(server, "d", stored, word="Other")
    for _ in range(2):
        for point in sorted(export, key=lambda p: p["id"]):
            write(server, "PUT", "", {"points": [point]})
        assert payloads(server) == [p["payload"] for p in export]
    server.ok("POST", f"{API}/documents/delete", {"documents": ["d"]})
    assert points(server) == []


@pytest.mark.parametrize("parts", [1, 3])
def test_an_import_of_an_open_version_opens_no_document(server: Shoald, parts: int) -> None:
    store(server, "d", parts)
    export = sorted(points(server), key=lambda p: p["id"])
    store(server, "d", 2, word="Other")
    server.ok("POST", f"{API}/documents/readers", {"documents": ["d"], "readers": HR})
    for batch in (export[:2], export[2:]):
        write(server, "PUT", "", {"points": batch})
        assert all(p.get("_readers") == HR for p in payloads(server))
    assert len(points(server)) == len(export)


@pytest.mark.parametrize("route", ["delete", "erase"])
def test_a_document_takes_the_passages_of_an_unfinished_import_along(
        server: Shoald, ada: dict[str, str], route: str) -> None:
    store(server, "d", 3)
    strays = [p for p in points(server) if p["payload"]["chunk"] > 0]
    store(server, "d", 1, word="Other")
    store(server, "d", 1, headers=ada)
    write(server, "PUT", "", {"points": [*strays, bare(1, document="d", chunk=1, chunks=2)]})
    others = [p for p in points(server) if p["id"] == 1 or "tenant" in p["payload"]]
    server.ok("POST", f"{API}/documents/{route}", {"documents": ["d"]})
    assert points(server) == others


@needs_machine
def test_the_passages_of_an_abandoned_import_go_after_a_day(tmp_path: Path) -> None:
    with (Embedders() as provider,
          OnMachine(tmp_path, "a", args=["--provider", f"{provider.url},embedder=old-embed"]) as a):
        until(lambda: a.call("PUT", API, {"embedder": "old-embed"})[0] == 200, [a])
        store(a, "d", 1)
        a.end()
        a.start()  # The collection's migration is recorded as done.
        until(lambda: a.times_logged("step=records"), [a])
        strays = [p for p in points(a) if p["payload"]["chunk"] > 0]
        a.ok("POST", f"{API}/documents/delete", {"documents": ["d"]})
        write(a, "PUT", "", {"points": strays})
        assert strays and len(points(a)) == len(strays)
        a.machine.set_clock(2 * DAY_S)
        a.ok("PUT", "/collections/other", {"vectors": {}})  # A change of the catalog wakes the job.
        until(lambda: points(a) == [], [a])


def test_an_export_of_documents_is_imported_whole(server: Shoald, ada: dict[str, str]) -> None:
    store(server, "d", 3)
    store(server, "d", 2, headers=ada)
    before = payloads(server)
    export, _ = shoal(server, "export", "docs")
    write(server, "POST", "/delete", {"filter": {}})
    for _ in range(2):
        shoal(server, "import", "docs", stdin=export)
        assert payloads(server) == before
    assert "Thing 2 of part 2" in server.ok("POST", f"{API}/read", {"document": "d"})["text"]
