"""An export describes its collection, so that an import makes the same one again. Documents arrive
whole or not at all."""

import json
import threading
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pyarrow.parquet
import pytest
from shoald import Shoald, until
from test_document_writes import tenant
from test_embedder_change import Embedders
from test_transfer import shoal

type Point = dict[str, Any]
FORMATS = ["jsonl", "parquet"]
PLAIN = {"vectors": {"size": 2, "distance": "Euclid"}}


@pytest.fixture(scope="module")
def provider() -> Iterator[Embedders]:
    with Embedders() as running:
        yield running


@pytest.fixture(scope="module")
def running(tmp_path_factory: pytest.TempPathFactory, provider: Embedders) -> Iterator[Shoald]:
    args = ["--zone", "home", "--provider", f"{provider.url},embedder=old-embed"]
    with Shoald(tmp_path_factory.mktemp("trip") / "data", args=args) as server:
        until(lambda: "old-embed" in str(server.ok("GET", "/v1/models")), [server])
        yield server


@pytest.fixture
def server(running: Shoald) -> Shoald:
    for name in "a", "b":
        running.call("DELETE", f"/collections/{name}")
    return running


def points(server: Shoald, name: str, **more: Any) -> list[Point]:
    body = {"limit": 1000, "with_vector": True}
    return list(server.ok("POST", f"/collections/{name}/points/scroll", body, **more)["points"])


def put(server: Shoald, name: str, rows: list[Point], **more: Any) -> None:
    server.ok("PUT", f"/collections/{name}/points?wait=true", {"points": rows, **more})


def copy(server: Shoald, path: Path, *options: str, code: int = 0) -> str:
    shoal(server, "export", "a", path)
    return str(shoal(server, *options, "import", "b", path, code=code)[1])


def settings(server: Shoald, name: str) -> tuple[Any, ...]:
    info = server.ok("GET", f"/collections/{name}")
    return info["config"], info["payload_schema"], info["shoal"].get("hnsw_config_is_set")


@pytest.mark.parametrize("ending", FORMATS)
@pytest.mark.parametrize(
    "given",
    [
        PLAIN,
        {
            "vectors": {"id": {"size": 2, "distance": "Manhattan", "datatype": "float16"}},
            "sparse_vectors": {"s": {"modifier": "idf"}},
            "shard_number": 2,
            "hnsw_config": {"m": 16},
            "local_only": True,
            "zones": ["home"],
            "metadata": {"owner": "ada"},
            "shoal": {"ef": 50},
            "strict_mode_config": {
                "enabled": True,
                "max_query_limit": 3,
                "upsert_max_batchsize": 2,
            },
        },
    ],
)
def test_settings_and_indexes_survive(
    server: Shoald, tmp_path: Path, ending: str, given: dict[str, Any]
) -> None:
    server.ok("PUT", "/collections/a", given)
    server.ok(
        "PUT",
        "/collections/a/index?wait=true",
        {"field_name": "n", "field_schema": {"type": "keyword", "is_tenant": True}},
    )
    copy(server, tmp_path / f"empty.{ending}")
    assert settings(server, "b") == settings(server, "a")
    for i in range(5):
        put(
            server,
            "a",
            [
                {
                    "id": i,
                    "vector": [30, i] if given is PLAIN else {"id": [30, i]},
                    "payload": {"_expires_at": "2999-01-01T00:00:00Z", "_readers": ["user:x"]},
                }
            ],
        )
    assert "5 points added, 0 replaced, 0 without" in copy(server, tmp_path / f"x.{ending}")
    assert "keeps its own" not in copy(server, tmp_path / f"x.{ending}")
    assert shoal(server, "export", "b")[0] == shoal(server, "export", "a")[0]


@pytest.mark.parametrize(
    "given, cause",
    [
        ({"vectors": {"size": 2, "distance": "Dot"}}, "(2 components, Dot)"),
        ({"vectors": {"size": 2, "distance": "Euclid", "datatype": "uint8"}}, "uint8"),
        ({"local_only": True}, "local_only"),
        ({"zones": ["home"]}, "must stay in the zones home"),
        ({"embedder": "old-embed"}, "embedder is old-embed"),
    ],
)
def test_a_collection_that_differs_is_refused(
    server: Shoald, tmp_path: Path, given: dict[str, Any], cause: str
) -> None:
    server.ok("PUT", "/collections/a", PLAIN | given | {"shard_number": 2})
    server.ok("PUT", "/collections/b", PLAIN)
    put(server, "a", [{"id": 1, "vector": [3, 4]}])
    assert cause in copy(server, tmp_path / "x.jsonl", code=1) and points(server, "b") == []
    behind = b'{"id": 2, "vector": [0, 1]}\n' + (tmp_path / "x.jsonl").read_bytes()
    assert cause in shoal(server, "import", "b", stdin=behind, code=1)[1]
    said = copy(server, tmp_path / "x.jsonl", "--force")
    assert cause in said and "shard_number" in said and "1 point added" in said


def test_an_option_changes_the_distance(server: Shoald, tmp_path: Path) -> None:
    server.ok("PUT", "/collections/a", PLAIN)
    copy(server, tmp_path / "x.parquet", "--distance", "Dot", "--shards", "2")
    params = settings(server, "b")[0]["params"]
    assert (params["vectors"]["distance"], params["shard_number"]) == ("Dot", 2)


def test_a_renamed_column_keeps_its_distance(server: Shoald, tmp_path: Path) -> None:
    path = tmp_path / "x.parquet"
    server.ok("PUT", "/collections/a", PLAIN)
    put(server, "a", [{"id": 1, "vector": [3, 4]}])
    shoal(server, "export", "a", path)
    metadata = {"shoal_export": pyarrow.parquet.read_metadata(path).metadata[b"shoal_export"]}
    table = pyarrow.parquet.read_table(path).rename_columns({"vector": "v"})
    pyarrow.parquet.write_table(table.replace_schema_metadata(metadata), path)
    assert "lost the column vector" in shoal(server, "import", "b", path, code=1)[1]
    shoal(server, "--vector", "v", "import", "b", path)
    assert points(server, "b") == points(server, "a")


@pytest.mark.parametrize("ending", FORMATS)
def test_shard_keys_survive(server: Shoald, tmp_path: Path, ending: str) -> None:
    server.ok("PUT", "/collections/a", PLAIN | {"sharding_method": "custom"})
    for key in "7", 7, "empty":
        server.ok("PUT", "/collections/a/shards", {"shard_key": key})
    for y, key in enumerate(["7", 7]):
        put(server, "a", [{"id": i, "vector": [i, y]} for i in range(101)], shard_key=key)
    assert "202 points added" in copy(server, tmp_path / f"x.{ending}")
    whole = shoal(server, "export", "a")[0]
    assert shoal(server, "export", "b")[0] == whole and b'"empty"' in whole
    (tmp_path / "y.jsonl.partial").write_bytes(whole[: len(whole) * 3 // 4])
    shoal(server, "--resume", "export", "a", tmp_path / "y.jsonl")
    assert (tmp_path / "y.jsonl").read_bytes() == whole
    row = b'{"id": 0, "vector": [1, 1]}'
    assert "needs a shard key" in shoal(server, "import", "b", stdin=row, code=1)[1]
    assert "1 point added" in shoal(server, "--shard-key", "new", "import", "b", stdin=row)[1]


def store(
    server: Shoald,
    collection: str,
    name: str,
    parts: int = 1,
    word: str = "Thing",
    defer: bool = False,
    **more: Any,
) -> None:
    for part in range(parts):
        text = "".join(f"# {i}\n\n{word} {i} of part {part}.\n\n" for i in range(3))
        piece = {"part": part, "last": part == parts - 1, "hash": word} if parts > 1 else {}
        document = {"id": name, "type": "text/markdown", "text": text, **piece}
        server.ok(
            "PUT",
            f"/v1/collections/{collection}/documents",
            {"documents": [document], "defer": defer},
            **more,
        )


@pytest.fixture
def documents(server: Shoald) -> Shoald:
    server.ok("PUT", "/v1/collections/a", {"embedder": "old-embed", "shard_number": 2})
    return server


@pytest.mark.parametrize("ending", FORMATS)
def test_documents_work_in_the_copy(documents: Shoald, tmp_path: Path, ending: str) -> None:
    ada = tenant(documents, "ada")
    store(documents, "a", "d", 3)
    store(documents, "a", "d", word="Secret", headers=ada)
    assert "2 documents among them" in copy(documents, tmp_path / f"x.{ending}")
    assert points(documents, "b") == points(documents, "a")
    assert settings(documents, "b") == settings(documents, "a")
    for more, word in ({}, "Thing"), ({"headers": ada}, "Secret"):
        assert (
            word
            in documents.ok("POST", "/v1/collections/b/read", {"document": "d"}, **more)["text"]
        )
    found = documents.ok("POST", "/v1/collections/b/search", {"text": "Thing"}, headers=ada)
    assert "Secret" in str(found) and "Thing" not in str(found["passages"])


def test_pending_passages_get_their_vectors(
    documents: Shoald, provider: Embedders, tmp_path: Path
) -> None:
    exported = threading.Event()
    provider.before = lambda _: exported.wait() and None
    try:
        store(documents, "a", "d", defer=True)
        shoal(documents, "export", "a", tmp_path / "x.jsonl")
    finally:
        exported.set()
    assert "3 without a vector" in shoal(documents, "import", "b", tmp_path / "x.jsonl")[1]
    until(lambda: all(p["vector"] for p in points(documents, "b")), [documents], seconds=20)


def test_an_incomplete_document_is_left_out(documents: Shoald) -> None:
    store(documents, "a", "small")
    store(documents, "a", "large", 2)
    rows = [json.loads(line) for line in shoal(documents, "export", "a")[0].splitlines()]
    description = {"shoal_export": rows[0].pop("shoal_export")}
    for name, chunks in ("small", [0]), ("small", [2]), ("large", [3, 4, 5]):
        documents.call("DELETE", "/collections/b")
        kept = [
            row
            for row in rows
            if row["payload"]["document"] != name or row["payload"]["chunk"] not in chunks
        ]
        text = "\n".join(map(json.dumps, [description, *kept])).encode()
        assert f"{name} is not complete" in shoal(documents, "import", "b", stdin=text, code=1)[1]
        assert {p["payload"]["document"] for p in points(documents, "b")} == {"small", "large"} - {
            name
        }
    shoal(documents, "--force", "import", "b", stdin=text)
    assert len(points(documents, "b")) == len(kept)


def test_a_small_document_is_never_parted(documents: Shoald, tmp_path: Path) -> None:
    strict = {"enabled": True, "upsert_max_batchsize": 2}
    documents.ok(
        "PUT", "/v1/collections/b", {"embedder": "old-embed", "strict_mode_config": strict}
    )
    store(documents, "a", "large", 2)
    assert "6 points added" in copy(documents, tmp_path / "x.jsonl")
    store(documents, "a", "small")
    assert "its document" in copy(documents, tmp_path / "x.jsonl", code=1)
    assert [p["payload"]["document"] for p in points(documents, "b")] == ["large"] * 6


@pytest.mark.parametrize("is_tenant", [False, True])
def test_a_large_document_replaces_another_with_its_head(
    documents: Shoald, is_tenant: bool
) -> None:
    more: dict[str, Any] = {"headers": tenant(documents, "ada")} if is_tenant else {}
    documents.ok("PUT", "/v1/collections/b", {"embedder": "old-embed"})
    store(documents, "a", "d", 2, **more)
    store(documents, "b", "d", 3, word="Former", **more)
    former, new = points(documents, "b"), points(documents, "a")
    *passages, head = sorted(new, key=lambda p: -p["payload"]["chunk"])

    def upsert(point: Point) -> int:
        return int(
            documents.call("PUT", "/collections/b/points?wait=true", {"points": [point]}, **more)[0]
        )

    for passage in passages:
        assert upsert(passage) == 200 and points(documents, "b") == former
    assert upsert({**head, "payload": {**head["payload"], "_rule_readers": [[5]]}}) == 422
    assert points(documents, "b") == former
    assert upsert(head) == 200 and points(documents, "b") == new
    store(documents, "b", "d", 2, word="Later", **more)
    assert all("Later" in p["payload"]["text"] for p in points(documents, "b"))


def test_a_replacement_that_fits_no_upsert_is_refused(documents: Shoald) -> None:
    documents.ok("PUT", "/v1/collections/b", {"embedder": "old-embed"})
    store(documents, "a", "d", 1)
    store(documents, "b", "d", 3, word="Former")
    former, new = points(documents, "b"), points(documents, "a")
    others = [{"id": i, "vector": {}} for i in range(65536 - len(new) - 1)]
    status, reply = documents.call(
        "PUT", "/collections/b/points?wait=true", {"points": new + others}
    )
    assert status >= 400 and "`d` has more passages than one upsert" in reply["status"]["error"]
    assert points(documents, "b") == former


def test_a_tenant_hides_no_document_of_another(documents: Shoald) -> None:
    ada = tenant(documents, "ada")
    documents.ok("PUT", "/v1/collections/b", {"embedder": "old-embed"})
    store(documents, "a", "d", 2, headers=ada)
    store(documents, "b", "other", 2)
    stored = points(documents, "b")
    passage = next(p for p in points(documents, "a") if p["payload"]["chunk"] == 1)
    passage["payload"]["_revision"] = stored[0]["payload"]["_revision"]
    assert (
        documents.call(
            "PUT", "/collections/b/points?wait=true", {"points": [passage]}, headers=ada
        )[0]
        == 409
    )
    assert points(documents, "b") == stored
