"""Documents that 0.6.0 has stored in parts become records, without being embedded again.
Half-replaced ones are repaired, and orphans go. earlier/write_parts.py has made the data."""

import json
import subprocess
import urllib.request
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from shoald import Shoald, rounds, until
from test_documents_migration import DEBUG, MARKS
from test_embedder_change import Embedders

type Point = dict[str, Any]
ARCHIVE = Path(__file__).parent / "earlier" / "parts" / "0814e0a.tar.xz"
HR = ["group:hr"]
# The chunks that each document keeps, of which version, with whose readers, and if it is whole.
KEPT: dict[str, tuple[list[int], str, list[str] | None, bool]] = {
    "small": ([0, 1, 2], "Old", None, True),
    "whole": (list(range(24)), "Old", None, True),
    "mixed": ([0, 1, 2], "New", HR, False),
    "begun": (list(range(6)), "New", None, False),
    "closed": (list(range(6)), "Old", HR, True),
    "holed": ([0, 1, 2, 6, 7, 8], "Old", None, False),
    "blanked": ([0, 1, 2], "New", None, True),
    "marked": ([0, 1, 2], "New", HR, False),
}


def unpack(folder: Path, provider: Embedders) -> Shoald:
    subprocess.run(["tar", "-xf", ARCHIVE, "--no-same-owner", "-C", folder], check=True)
    args = [*DEBUG, "--provider", f"{provider.url},embedder=old-embed"]
    return Shoald(folder / "data", args=args)


def is_done(server: Shoald, collection: str) -> bool:
    return bool(server.times_logged(f'form" collection={collection} step=records'))


@pytest.fixture(scope="module")
def provider() -> Iterator[Embedders]:
    with Embedders() as running:
        yield running


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory, provider: Embedders) -> Iterator[Shoald]:
    with unpack(tmp_path_factory.mktemp("parts"), provider) as running:
        until(lambda: is_done(running, "kb") and is_done(running, "docs"), [running])
        yield running


def points(server: Shoald, collection: str) -> list[Point]:
    return list(server.ok("POST", f"/collections/{collection}/points/scroll?consistency=majority",
                          {"limit": 1000, "with_vector": True})["points"])


def former(server: Shoald, collection: str) -> list[Point]:
    return list(json.loads((server.data.parent / "points.json").read_text())[collection])


def of(found: list[Point], name: str, tenant: str | None = None) -> list[Point]:
    return sorted((p for p in found if (p["payload"].get("document"), p["payload"].get("tenant"))
                   == (name, tenant)), key=lambda p: p["payload"]["chunk"])


def passage(point: Point) -> tuple[int, str, list[float]]:
    return (point["payload"]["chunk"], point["payload"]["text"],
            [round(x, 4) for x in point["vector"]])


def check_document(server: Shoald, collection: str, now: list[Point], name: str,
                   tenant: str | None) -> None:
    chunks, word, readers, is_whole = KEPT[name]
    stored = [p for p in of(now, name, tenant) if p["payload"]["chunk"] in chunks]
    assert [passage(p) for p in stored] == [
        passage(p) for p in of(former(server, collection), name, tenant)
        if p["payload"]["chunk"] in chunks and word in p["payload"]["text"]]
    for payload in (p["payload"] for p in stored):
        is_own = (name, payload["chunk"]) == ("closed", 5)
        assert payload.get("_readers") == (["group:board"] if is_own else readers)
        assert not (MARKS | {"former_parts"}) & payload.keys()
        part = payload["chunk"] // 3
        assert part == 0 or payload["_revision"] == stored[0]["payload"]["revisions"][part]
    named = [one for p in stored for one in p["payload"].get("chunk_ids", [])]
    assert named == [p["id"] for p in stored]
    path = f"/v1/collections/{collection}"
    query = f"?tenant={tenant}" if tenant else ""
    assert server.ok("GET", f"{path}/documents/{name}{query}")["whole"] == is_whole
    if name == "whole":
        read = server.ok("POST", f"{path}/read{query}", {"document": name})["text"]
        assert all(f"Old {part}.2 of" in read for part in range(8))
        with urllib.request.urlopen(f"http://{server.http}{path}/files/{name}{query}") as file:
            assert file.read() == b"the file"


def check_converted(server: Shoald, collection: str) -> None:
    now = points(server, collection)
    for tenant in None, "ada":
        for name in KEPT:
            check_document(server, collection, now, name, tenant)
    assert of(now, "own") == of(former(server, collection), "own")
    assert len(now) == 2 * sum(len(kept[0]) for kept in KEPT.values()) + 3


def test_a_start_converts_repairs_and_asks_no_model(server: Shoald, provider: Embedders) -> None:
    check_converted(server, "kb")
    assert " of " not in str(provider.sent("embeddings"))
    assert server.times_logged('repaired" collection=kb document=mixed') == 2
    for query in "", "?tenant=ada":
        server.ok("POST", f"/v1/collections/kb/documents/delete{query}", {"documents": list(KEPT)})
    assert [p["payload"]["document"] for p in points(server, "kb")] == ["own"] * 3


def test_parts_of_the_first_layout_join_their_head_under_a_shard_key(server: Shoald) -> None:
    now = of(points(server, "docs"), "big")
    assert [passage(p) for p in now] == [passage(p) for p in of(former(server, "docs"), "big")]
    assert {p["shard_key"] for p in now} == {"b"} and len(now[0]["payload"]["revisions"]) == 3
    server.ok("POST", "/v1/collections/docs/documents/delete",
              {"documents": ["big"], "shard_key": "b"})
    assert points(server, "docs") == []


def test_a_write_converts_and_repairs_before_the_job(server: Shoald) -> None:
    assert len(points(server, "plain")) == len(former(server, "plain"))
    for query in "", "?tenant=ada":
        server.ok("POST", f"/v1/collections/plain/documents/metadata{query}",
                  {"documents": [*KEPT, "deleted"], "metadata": {"absent": None}})
    now = points(server, "plain")
    for tenant in None, "ada":
        assert of(now, "deleted", tenant) == []
        assert all("New" in p["payload"]["text"] for name in ("mixed", "marked")
                   for p in of(now, name, tenant))
        for name in KEPT:
            check_document(server, "plain", now, name, tenant)


def test_kills_lose_nothing_and_leave_nothing(tmp_path: Path, provider: Embedders) -> None:
    def ids() -> set[str]:
        return {p["id"] for p in points(server, "kb")}

    with unpack(tmp_path, provider) as server:
        for _ in range(rounds(4, 30)):
            at_start = ids()
            until(lambda before=at_start: ids() != before or is_done(server, "kb"), [server])
            server.kill()
            server.start()
        until(lambda: is_done(server, "kb"), [server])
        check_converted(server, "kb")


def test_an_import_is_left_alone_until_it_is_restored(server: Shoald) -> None:
    """The heads of its passages may still come."""
    server.ok("PUT", "/v1/collections/copy", {"embedder": "old-embed", "shard_number": 2})
    server.ok("PUT", "/collections/copy/points?wait=true", {"points": former(server, "kb")})
    server.end()
    server.start()
    until(lambda: server.times_logged('waits for an import" collection=copy'), [server])
    assert len(points(server, "copy")) == len(former(server, "kb"))
    name = server.ok("POST", "/collections/copy/snapshots")["name"]
    server.ok("PUT", "/collections/later/snapshots/recover",
              {"location": (server.data / "snapshots" / "copy" / name).as_uri()})
    until(lambda: is_done(server, "later"), [server])
    assert (sorted(passage(p) for p in points(server, "later") if p["payload"]["chunk"] > 2) ==
            sorted(passage(p) for tenant in (None, "ada") for name, kept in KEPT.items()
                   for p in of(former(server, "kb"), name, tenant)
                   if p["payload"]["chunk"] in kept[0][3:]))
