"""Texts, bytes, streams and files go one way from Python through libshoal's shoal_add()."""

import ctypes
import io
import threading
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import test_metadata
from provider import silence, whole
from scans import PICTURE
from shoald import scaled, until
from test_metadata import FERRY, KEY, Rig, metadata_of

pytestmark = test_metadata.pytestmark
rig = test_metadata.rig

FEES = "# Fees\n\n| Boat | Fee |\n|---|---|\n| Tern | 12 |\n| Skua | 30 |\n"
BOOK = "\n\n".join(f"Paragraph {i} tells of " + f"boat{i} and tide, " * 35 for i in range(260))


@pytest.fixture
def docs(rig: Rig) -> Iterator[Any]:
    yield rig.new()
    rig.model.plan("embeddings")


def test_every_kind_of_content_is_stored_alike(docs: Any, tmp_path: Path) -> None:
    path = tmp_path / "fees.md"
    path.write_text(FEES)
    for content in FEES, FEES.encode(), io.BytesIO(FEES.encode()), io.StringIO(FEES), path:
        for name, kind in ("a.md", None), ("a", "text/markdown"):
            seen: list[Any] = []
            stored = docs.upload(content, id=name, type=kind, metadata={"n": 1},
                                 readers=["user:ada"], progress=seen.append)
            assert (stored.id, stored.chunks, seen[-1].fraction) == (name, 1, 1)
            assert docs.search("Tern")[0].section == "Fees"
            assert list(docs.sql("SELECT sum(Fee) FROM a")) == [(42,)]
            assert [(d.metadata, d.readers) for d in docs.documents()] == [({"n": 1}, ["user:ada"])]
            docs.remove(name)
            getattr(content, "seek", int)(0)
    with path.open("rb") as file:
        assert docs.add([file, path]) == [str(path)] * 2
    docs.add(["# Fees\n\n*a*"] * 2, ids=["b.txt", "b.md"], type="text/plain")
    assert [p.payload["text"].count("*a*") for p in docs.points()].count(1) == 2


def test_a_collection_is_made_and_keeps_an_original(rig: Rig) -> None:
    rig.db["made"].upload(FERRY.encode(), id="a.txt", keep_original=True)
    kept = rig.server.ok("GET", "/v1/collections/made/files/a.txt", headers={"api-key": KEY})
    assert kept == FERRY


def test_a_shard_key_of_digits_stays_a_text(rig: Rig) -> None:
    docs = rig.new(settings={"sharding_method": "custom"})
    for key in 7, "7":
        rig.db.call("PUT", f"/collections/{docs.name}/shards", {"shard_key": key})
        docs.upload(FERRY, id=repr(key), shard_key=key)
    assert [[p.document for p in docs.search(FERRY, shard_key=k)] for k in (7, "7")] == [
        ["7"], ["'7'"]]


def test_what_cannot_be_stored_raises(rig: Rig, docs: Any, tmp_path: Path) -> None:
    with pytest.raises(rig.package.InvalidRequest, match=r"bad\.pdf: "):
        docs.add([b"Before.", b"%PDF-1.4 and no more", b"After."], ids=["a", "bad.pdf", "b"])
    assert list(metadata_of(docs)) == ["a"]
    with pytest.raises(rig.package.NotFound):
        docs.upload(tmp_path / "absent.txt")
    for content, more in (tmp_path, {}), ("a", {"readers": ["ada"]}), ("a", {"id": "a\0b"}):
        with pytest.raises(rig.package.InvalidRequest):
            docs.upload(content, **more)
    with pytest.raises(rig.package.InvalidRequest, match="it has no text"):
        docs.upload(b" ", id="blank.txt")


def test_an_upload_without_bytes_is_refused(rig: Rig, docs: Any, tmp_path: Path) -> None:
    (tmp_path / "empty").touch()
    for stream in io.BytesIO(FERRY.encode()), io.StringIO(FERRY):
        docs.upload(stream, id="a.txt", readers=["user:ada"])
        with pytest.raises(rig.package.InvalidRequest, match=r"a\.txt: .* at its end"):
            docs.upload(stream, id="a.txt")
    for empty in b"", "", tmp_path / "empty":
        with pytest.raises(rig.package.InvalidRequest, match="it has no (bytes|text)"):
            docs.upload(empty, id="a.txt")
    assert [p.text for p in docs.search(FERRY)] == [FERRY]
    assert [d.readers for d in docs.documents()] == [["user:ada"]]


@pytest.mark.parametrize("keeps", [False, True])
@pytest.mark.parametrize("name, blank", [
    ("a.txt", b" \n"), ("a.txt", " "), ("a.html", b"<p></p>"), ("a.txt", b" \n" * 300_000),
], ids=["bytes", "text", "page", "long"])
def test_an_upload_without_text_opens_no_document(
    rig: Rig, docs: Any, name: str, blank: Any, keeps: bool
) -> None:
    docs.upload(FERRY, id=name, readers=["user:ada"])
    with pytest.raises(rig.package.InvalidRequest, match="it has no text"):
        docs.upload(blank, id=name, keep_original=keeps)
    assert docs.get(name)[0].text == FERRY
    assert docs.upload(blank, id=name, keep_original=keeps, allow_empty=True).chunks == 0
    assert not docs.search(FERRY)
    docs.upload(FERRY, id=name)
    assert [len(rig.db.acting_for(user=user)[docs.name].search(FERRY))
            for user in ("ada", "bob")] == [1, 0]


def test_a_file_that_begins_without_text_keeps_its_readers(docs: Any) -> None:
    docs.upload(FERRY, id="a.txt", readers=["user:ada"])
    docs.upload(b" \n" * 300_000 + BOOK.encode(), id="a.txt")
    assert [d.readers for d in docs.documents()] == [["user:ada"]]


def test_a_scan_keeps_its_readers(docs: Any) -> None:
    docs.upload(FERRY, id="a.png", readers=["user:ada"])
    for keeps in False, True:
        assert docs.upload(PICTURE, id="a.png", keep_original=keeps).chunks == 1
        assert [d.readers for d in docs.documents()] == [["user:ada"]]


def test_a_book_is_embedded_once_and_shows_its_progress(rig: Rig, docs: Any) -> None:
    """The embedder goes on only when the call has told of some progress."""
    fractions: list[float] = []
    told = threading.Event()

    def hold(handler: Any) -> None:
        body = rig.model.sent("embeddings")[-1]
        told.wait(scaled(60))
        rig.model.usual("/v1/embeddings", body)(handler)

    def note(progress: Any) -> None:
        fractions.append(progress.fraction)
        if 0 < progress.fraction < 1:
            told.set()

    def usual(handler: Any) -> None:
        rig.model.usual("/v1/embeddings", rig.model.sent("embeddings")[-1])(handler)

    docs.upload(FERRY)
    before = rig.embedded()
    rig.model.plan("embeddings", usual, usual, usual, hold)
    stored = docs.upload(BOOK, id="book", progress=note)
    assert told.is_set() and fractions == sorted(fractions) and fractions[-1] == 1
    assert docs._call("GET", "/backlog")["pending"] == 0
    assert 260 <= stored.chunks <= rig.embedded() - before < 1.2 * stored.chunks
    assert docs._call("GET", "/documents/book")["original"]["text"] == BOOK


def test_a_text_that_outlasts_its_request_is_stored(rig: Rig, docs: Any) -> None:
    rig.model.plan("embeddings", silence)
    hasty = rig.package.open(rig.url, api_key=KEY, timeout=scaled(6))[docs.name]
    hasty.upload("The first try of this text hangs.")
    assert not rig.model.planned["/v1/embeddings"]
    assert [bool(p.vector) for p in docs.points(with_vector=True)] == [True]


def test_a_user_and_a_tenant_at_its_limit_wait_for_a_book(rig: Rig, docs: Any) -> None:
    rig.db.acting_for(tenant="ada", user="ada")[docs.name].upload(BOOK, readers=["user:ada"])
    rig.db.call("PUT", "/v1/tenants/slow", {"limits": "api=requests:2/s,burst=1"})
    key = rig.db.call("POST", "/v1/tenants/slow/keys", {"collections": [docs.name]})["key"]
    rig.open_as(key, docs).upload(BOOK)
    assert docs._call("GET", "/backlog")["pending"] == 0 and len(docs.documents()) == 2


def test_a_failing_embedder_ends_the_wait_and_defer_does_not_wait(rig: Rig, docs: Any) -> None:
    rig.model.plan("embeddings", *[whole(400, {"error": {"message": "it is out"}})] * 5000)
    docs.upload(FERRY.encode(), defer=True)
    assert docs._call("GET", "/backlog")["pending"] == 1
    hasty = rig.package.open(rig.url, api_key=KEY, timeout=scaled(6))[docs.name]
    with pytest.raises(rig.package.Unavailable, match="book is stored, but .* it is out"):
        hasty.upload(BOOK, id="book")
    rig.db.drop(docs.name)


def test_an_error_of_the_callback_ends_the_call(rig: Rig, docs: Any) -> None:
    with pytest.raises(ZeroDivisionError):
        docs.add([f"Text {i}." for i in range(20_000)], progress=lambda p: 1 / (p.done == 0))
    until(lambda: rig.db._connection._open.calls == 0)
    assert 0 < docs.count() < 20_000


def test_c_takes_a_stream_and_checks_its_arguments(rig: Rig, docs: Any, tmp_path: Path) -> None:
    def add(**members: Any) -> str:
        why = library.Why()
        what = library.Add(ctypes.pointer(library.Document(id=b"fees.md", **members)), 1)
        with rig.db._connection as handle:
            status = library.lib.shoal_add(handle, docs.name.encode(), what, library.OnIngest(),
                                           None, None, why)
        assert (status == 0) == (not why.value)
        return str(why.value.decode())

    library, libc = rig.package._library, ctypes.CDLL(None)
    libc.fopen.restype = ctypes.c_void_p
    (tmp_path / "a").write_text(FEES)
    stream = ctypes.c_void_p(libc.fopen(bytes(tmp_path / "a"), b"r"))
    assert add(stream=stream) == "" and libc.fclose(stream) == 0
    assert docs.search("Tern")[0].section == "Fees"
    assert add(text=FERRY.encode()) == "" and docs.search("Holm")[0].text == FERRY
    assert "one of text" in add() and "one of text" in add(text=b"a", path=b"a")
    assert "metadata" in add(text=b"a", labels=library.Labels(b'{}, "readers": []'))
