"""Documents in the layout of 0.2.0 get today's, whole and with their readers: at a start, after a
restore, and at a write. A kill or a full disk only delays that.

Most are laid out here, through the points API. test_earlier_cluster.py has those that 0.2.0 wrote,
and test_earlier_parts.py documents in parts.
"""

import concurrent.futures
import random
import resource
import threading
import time
import uuid
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from s3 import Bucket
from shoald import Shoald, rounds, scaled, until
from test_document_writes import FORMER, tenant
from test_embedder_change import Embedders

API = "/v1/collections/docs"
POINTS = "/collections/docs/points"
DONE = "step=layout"
DEBUG = ["--log-level", "debug"]
MARKS = {"revision", "spare_ids", "copied_version"}
type Point = dict[str, Any]


@pytest.fixture(scope="module")
def provider() -> Iterator[Embedders]:
    with Embedders() as running:
        yield running


@pytest.fixture
def server(tmp_path: Path, provider: Embedders) -> Iterator[Shoald]:
    args = [*DEBUG, "--provider", provider.url, "--backup-to", tmp_path / "store"]
    with Shoald(tmp_path / "data", args=args) as running:
        create(running)
        yield running


def create(server: Shoald, **settings: Any) -> None:
    """Returns when the job has found the collection empty, and so leaves it alone."""
    looks = server.times_logged("is not due")
    until(lambda: "old-embed" in str(server.ok("GET", "/v1/models")), [server])
    server.ok("PUT", API, {"embedder": "old-embed", "shard_number": 3, **settings})
    until(lambda: server.times_logged("is not due") > looks, [server])


def take_snapshot(server: Shoald) -> str:
    name = server.ok("POST", "/collections/docs/snapshots")["name"]
    return str((server.data / "snapshots" / "docs" / name).as_uri())


def document(name: str, chunks: int = 4) -> dict[str, Any]:
    return {"id": name, "type": "text/markdown", "title": "T", "readers": [f"user:{name}"],
            "text": "".join(f"# {i}\n\nThing {i} of {name}.\n\n" for i in range(chunks))}


def points(server: Shoald) -> list[Point]:
    body = {"limit": 10_000, "with_vector": True}
    return list(server.ok("POST", f"{POINTS}/scroll?consistency=majority", body)["points"])


def upsert(server: Shoald, written: list[Point], **more: Any) -> None:
    server.ok("PUT", f"{POINTS}?wait=true", {"points": written}, **more)


def lay_out_as_before(server: Shoald, *requests: list[dict[str, Any]], **key: str) -> list[Point]:
    """Stores the documents, scatters their chunks over the shards, and takes their digests."""
    for documents in requests:
        server.ok("PUT", f"{API}/documents", {"documents": documents, **key})
    stored, draw = points(server), random.Random(1)
    heads = {p["id"] for p in stored if "chunk_ids" in p["payload"]}
    ids = {p["id"]: p["id"] if p["id"] in heads else str(uuid.UUID(int=draw.getrandbits(128)))
           for p in stored}
    server.ok("POST", f"{POINTS}/delete?wait=true", {"points": list(ids.keys() - heads), **key})
    for point in stored:
        point["id"] = ids[point["id"]]
        del point["payload"]["text_digest"]
        if point["id"] in heads:
            point["payload"]["chunk_ids"] = [ids[one] for one in point["payload"]["chunk_ids"]]
    server.ok("PUT", f"{POINTS}?wait=true", {"points": stored, **key})
    return stored


def add_document_of_ada(server: Shoald) -> None:
    ada = tenant(server, "ada")
    size = server.ok("GET", "/collections/docs")["config"]["params"]["vectors"]["size"]
    head = {"hash": "h", "embedder": "old-embed", "chunk_ids": list(FORMER)}
    upsert(server, [{"id": id_, "vector": [i + 1] + [1] * (size - 1),
                     "payload": {"document": "old.md", "title": "A", "section": section,
                                 "text": text, "chunk": i, "chunks": 3, "_readers": ["user:x"],
                                 **(head if i == 0 else {})}}
                    for i, (id_, (section, text)) in enumerate(FORMER.items())], headers=ada)


def contents(found: list[Point]) -> list[Any]:
    """Returns all but what a migration may change."""
    found = sorted(found, key=lambda p: (p["payload"]["document"], p["payload"]["chunk"]))
    return [({key: value for key, value in p["payload"].items()
              if key not in ("chunk_ids", "text_digest")}, [round(x, 4) for x in p["vector"]])
            for p in found]


def check_readable(server: Shoald, before: list[Point]) -> None:
    """Each document has each of its chunks once, in whatever state its move is."""
    texts: dict[tuple[str, str], list[str]] = {}
    for payload, _ in contents(before):
        owner = f"?tenant={payload['tenant']}" if "tenant" in payload else ""
        texts.setdefault((payload["document"], owner), []).append(payload["text"])
    for (name, owner), expected in texts.items():
        shown = server.ok("GET", f"{API}/documents/{name}{owner}")
        assert [passage["text"] for passage in shown["passages"]] == expected


def is_converted(server: Shoald, before: list[Point]) -> bool:
    """One chunk in 4,096 lies in its head's slot by chance, and stays."""
    now = points(server)
    scattered = {p["id"] for p in before if p["payload"]["chunk"] > 0 or "tenant" in p["payload"]}
    return (len(now) == len(before) and not any(MARKS & p["payload"].keys() for p in now) and
            len(scattered & {p["id"] for p in now}) <= len(scattered) // 500)


def check_converted(server: Shoald, before: list[Point]) -> None:
    until(lambda: is_converted(server, before), [server])
    now = points(server)
    assert contents(now) == contents(before)
    named = [one for p in now for one in p["payload"].get("chunk_ids", [])]
    assert sorted(named) == sorted(p["id"] for p in now)
    check_readable(server, before)


def fill(server: Shoald, count: int) -> list[Point]:
    lay_out_as_before(server, [document(f"d{i}") for i in range(count)])
    add_document_of_ada(server)
    return points(server)


def test_a_start_converts_once_and_asks_no_model(server: Shoald, provider: Embedders) -> None:
    before = fill(server, 70)
    check_readable(server, before)
    server.end()
    provider.requests.clear()
    server.start()
    check_converted(server, before)
    until(lambda: server.times_logged(DONE) == 1, [server])
    assert "Thing" not in str(provider.requests)
    assert server.ok("PUT", f"{API}/documents", {"documents": [document("d1", 5)]})
    assert str(provider.sent("embeddings")).count("Thing") == 1  # The others keep their vectors.

    server.end()
    server.start()
    server.ok("PUT", "/v1/collections/later", {"embedder": "old-embed"})
    location = take_snapshot(server)
    server.ok("PUT", "/collections/zz/snapshots/recover", {"location": location})
    until(lambda: server.times_logged(f"collection=zz {DONE}"), [server])
    assert server.times_logged(f"collection=docs {DONE}") == 1


@pytest.mark.parametrize("source", ["backup", "snapshot"])
def test_a_restore_converts_again(server: Shoald, source: str) -> None:
    before = fill(server, 5)
    server.ok("POST", "/v1/snapshots")
    location = take_snapshot(server)
    server.end()
    server.start()
    until(lambda: server.times_logged(DONE) == 1, [server])
    if source == "backup":
        server.ok("POST", "/v1/snapshots/latest/restore", {"collection": "docs"})
    else:
        server.ok("PUT", "/collections/docs/snapshots/recover", {"location": location})
    until(lambda: server.times_logged(DONE) == 2, [server])
    check_converted(server, before)


def test_a_collection_is_converted_when_it_wakes(server: Shoald) -> None:
    before = fill(server, 5)
    server.ok("POST", f"{API}/sleep")
    check_readable(server, before)
    server.ok("POST", f"{API}/wake")
    check_converted(server, before)


def test_kills_lose_nothing(server: Shoald) -> None:
    before = fill(server, 200)
    old = [p["id"] for p in before]

    def left() -> int:
        body = {"filter": {"must": {"has_id": old}}}
        return int(server.ok("POST", f"{POINTS}/count", body)["count"])

    server.kill()
    for _ in range(rounds(6, 30)):
        server.start()
        at_start = left()
        until(lambda n=at_start: left() < n or server.times_logged(DONE), [server])
        server.kill()
    server.start()
    check_converted(server, before)


def test_no_point_moves_while_a_backup_is_made(tmp_path: Path, provider: Embedders) -> None:
    """It saves the shards at different moments, and would miss one that moves between them."""
    begun, goes_on = threading.Event(), threading.Event()

    def hold(method: str, path: str) -> None:
        if method == "PUT" and "/parts/" in path:
            begun.set()
            goes_on.wait(scaled(60))

    args = [*DEBUG, "--provider", provider.url, "--backup-to", "s3://bucket"]
    with (Bucket() as bucket, concurrent.futures.ThreadPoolExecutor() as pool,
          Shoald(tmp_path / "data", args=args, env=bucket.environment()) as server):
        create(server)
        before = fill(server, 3)
        location = take_snapshot(server)
        server.ok("DELETE", "/collections/docs")
        server.ok("PUT", "/collections/other", {"vectors": {"size": 2, "distance": "Dot"}})
        bucket.fail = hold
        backup = pool.submit(server.ok, "POST", "/v1/snapshots")
        assert begun.wait(scaled(60))
        server.ok("PUT", "/collections/docs/snapshots/recover", {"location": location})
        time.sleep(scaled(2))  # Nothing tells that the job has come to wait.
        held = {p["id"] for p in points(server)}
        goes_on.set()
        backup.result()
        assert held == {p["id"] for p in before}
        check_converted(server, before)


def test_a_snapshot_during_the_migration_has_every_chunk(server: Shoald) -> None:
    before = fill(server, 200)
    server.end()
    server.start()
    taken = []
    while not server.times_logged(DONE) and len(taken) < rounds(4, 40):
        taken.append(take_snapshot(server))
    check_converted(server, before)
    for location in taken:
        server.ok("PUT", "/collections/docs/snapshots/recover", {"location": location})
        check_converted(server, before)


def test_without_room_documents_are_read_and_the_migration_waits(server: Shoald) -> None:
    padding = {"metadata": {"padding": random.Random(2).randbytes(8000).hex()}}
    lay_out_as_before(server, [document(f"d{i}") | padding for i in range(60)])
    before = points(server)
    server.end()
    largest = max(path.stat().st_blocks * 512 for path in server.data.rglob("*") if path.is_file())
    server.command = ["prlimit", f"--fsize={largest}:unlimited", *server.command]
    server.start()
    until(lambda: server.times_logged("stored documents were not converted"), [server])
    assert not is_converted(server, before)
    check_readable(server, before)
    resource.prlimit(server.process.pid, resource.RLIMIT_FSIZE, (resource.RLIM_INFINITY,) * 2)
    check_converted(server, before)


@pytest.mark.parametrize("is_switched", [False, True])
def test_a_change_of_readers_in_the_middle_of_a_move_holds(server: Shoald,
                                                           is_switched: bool) -> None:
    """The state is that after a kill: the copies are there, and so are their originals."""
    before = lay_out_as_before(server, [document("d")])
    server.end()
    server.start()
    check_converted(server, before)
    [old_head], [head] = ([p for p in found if p["payload"]["chunk"] == 0]
                          for found in (before, points(server)))
    old, new = old_head["payload"]["chunk_ids"], head["payload"]["chunk_ids"]
    named = new + old[1:] if is_switched else old + new[1:]
    head["payload"] |= {"chunk_ids": named, "spare_ids": 3}
    for point in before:
        point["payload"]["_readers"] = ["user:d" if point is old_head else "user:other"]
    upsert(server, [head, *(p for p in before if p is not old_head)])
    check_readable(server, before)
    server.ok("POST", f"{API}/documents/metadata", {"documents": ["d"], "metadata": {"n": 1}})
    now = points(server)
    assert sorted(p["id"] for p in now) == sorted(new)
    assert sorted(p["payload"]["_readers"][0] for p in now) == ["user:d"] + ["user:other"] * 3


@pytest.mark.parametrize("state", ["reserved", "copied", "confirmed", "deleted"])
def test_the_move_of_a_head_goes_on_from_each_step(server: Shoald, state: str) -> None:
    """In the last state, a deletion of points has come between the copy and its confirmation."""
    change = {"documents": ["old.md"], "metadata": {"absent": None}}
    add_document_of_ada(server)
    before = points(server)
    server.end()
    server.start()
    check_converted(server, before)
    [head] = (p for p in points(server) if p["payload"]["chunk"] == 0)
    server.ok("POST", f"{POINTS}/delete?wait=true", {"filter": {}})
    head["payload"] |= {"chunk_ids": [head["id"], *list(FORMER)[1:]], "copied_version": 1,
                        "_readers": ["user:outdated"]}
    if state == "reserved":
        head = {"id": head["id"], "vector": {}, "payload": {"tenant": "ada"}}
    if state != "confirmed":
        head["payload"]["revision"] = "moving"
    upsert(server, [head] if state == "deleted" else [head, *before])
    if state != "deleted":
        check_readable(server, before)
    server.ok("POST", f"{API}/documents/metadata?tenant=ada", change)
    assert contents(points(server)) == contents([] if state == "deleted" else before)


def test_a_write_converts_what_an_import_has_brought(server: Shoald) -> None:
    lay_out_as_before(server, [document("kept"), document("gone")])
    add_document_of_ada(server)
    before = [p for p in points(server) if p["payload"]["document"] != "gone"]
    assert server.ok("POST", f"{API}/documents/delete", {"documents": ["gone"]})["deleted"] == 1
    for name, owner in ("kept", ""), ("old.md", "?tenant=ada"):
        body = {"documents": [name], "readers": ["user:new"]}
        server.ok("POST", f"{API}/documents/readers{owner}", body)
    heads = {p["payload"]["document"]: p["payload"] for p in points(server)
             if p["payload"]["chunk"] == 0}
    for payload in (point["payload"] for point in before):
        payload["_readers"] = ["user:new"]
        if payload["chunk"] == 0:  # New readers make a new version.
            payload |= {key: heads[payload["document"]][key] for key in ("version", "updated")}
    assert is_converted(server, before)
    check_converted(server, before)


def test_a_head_moves_no_point_of_another_document(server: Shoald) -> None:
    before = lay_out_as_before(server, [document("d")])
    [head] = (p for p in before if p["payload"]["chunk"] == 0)
    other = {**head, "id": str(uuid.UUID(int=7)), "payload": {"document": "other", "chunk": 1}}
    head["payload"]["chunk_ids"].append(other["id"])
    upsert(server, [head, other])
    server.end()
    server.start()
    until(lambda: server.times_logged(DONE), [server])
    assert server.ok("GET", f"{POINTS}/{other['id']}")["payload"] == other["payload"]
