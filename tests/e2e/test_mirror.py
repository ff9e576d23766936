"""A mirror makes a set equal to its records, and a folder's files keep their protection."""

import ctypes
import datetime
import decimal
import json
import shutil
import sqlite3
import subprocess
from pathlib import Path
from typing import Any

import pytest
import test_metadata
from followed import Followed, fill
from provider import whole
from shoald import BIN, scaled, until
from test_access import OPERATOR
from test_metadata import KEY, Rig

pytestmark = test_metadata.pytestmark
rig = test_metadata.rig

HR = ["group:hr"]
PAGES = {"docs/refunds.md": "A refund takes five days.", "docs/fax.md": "Send us a fax.",
         "docs/our hours.md": "We open at nine."}


def rows(*ids: object) -> list[dict[str, Any]]:
    return [{"id": i, "text": f"This is record {i}."} for i in ids]


def counts(done: Any) -> tuple[int, ...]:
    return done.added, done.replaced, done.unchanged, done.deleted


def listed(docs: Any) -> dict[str, Any]:
    return {d.id: d for d in docs.documents(with_text=True)}


def cli(rig: Rig, cwd: Path, *words: str, given: str = "", code: int = 0) -> str:
    done = subprocess.run([BIN / "shoal", "--url", rig.url, "--key", KEY, *words], text=True,
                          cwd=cwd, input=given, capture_output=True, check=False,
                          timeout=scaled(60))
    assert done.returncode == code, done.stderr
    return done.stdout + done.stderr


def checkouts(top: Path) -> tuple[Path, Path]:
    later = {**PAGES, "docs/refunds.md": "A refund takes two days."}
    del later["docs/fax.md"]
    return fill(top / "first", PAGES), fill(top / "second", later)


def test_a_mirror_changes_only_what_differs_in_its_set(rig: Rig) -> None:
    docs = rig.new()
    docs.add(["Of no set.", "It is taken over."], ids=["alone", "3"])
    docs.mirror("other", rows("x"))
    assert counts(docs.mirror("s", rows(1, 2, 3, 4, 5))) == (4, 1, 0, 0)
    version = listed(docs)["1"].version
    records = rows(1, 2, 3, 4, 6)
    records[1]["text"], records[2]["title"], records[3]["state"] = "New.", "Three", "open"
    assert counts(docs.mirror("s", records)) == (1, 3, 1, 1)
    assert counts(docs.mirror("s", rows(1, 4))) == (0, 1, 1, 3)
    now = listed(docs)
    assert (set(now), now["1"].version) == ({"alone", "x", "1", "4"}, version)
    assert not now["4"].metadata
    for bad, why in (([], "no records"), (rows("x"), "set `other`"), (rows(1, 1), "two records"),
                     ([*rows(1), {"id": 2, "text": None}], "row 2: its text is blank"),
                     ([{"id": 1}], "no field `text`"), ([{**rows(1)[0], "readers": 7}], "readers")):
        with pytest.raises(rig.package.Error, match=why):
            docs.mirror("s", bad)
    assert set(listed(docs)) == set(now)
    assert counts(docs.mirror("s", [], allow_empty=True)) == (0, 0, 0, 2)


@pytest.mark.parametrize("paragraphs", [3, 2200])
def test_what_the_backlog_has_embedded_is_unchanged(rig: Rig, paragraphs: int) -> None:
    docs = rig.new()
    book = "\n\n".join(f"{n} " + "tide " * 100 + "ends." for n in range(paragraphs))
    records = [*rows(1, 2), {"id": "book", "text": book}]
    docs.mirror("s", records, defer=True)
    until(lambda: docs._call("GET", "/backlog")["pending"] == 0, [rig.server])
    versions = {d.id: d.version for d in docs.documents()}
    assert counts(docs.mirror("s", records)) == (0, 0, 3, 0)
    assert counts(docs.mirror("s", rows(1))) == (0, 0, 1, 2)
    assert listed(docs)["1"].version == versions["1"]


def test_what_still_waits_is_counted_or_embedded(rig: Rig) -> None:
    docs = rig.new()

    def put(**how: bool) -> tuple[set[str], int]:
        done = docs._call("PUT", "/documents", {"documents": rows("a", "b"), **how})
        return {d["status"] for d in done["documents"]}, done.get("pending", 0)

    rig.model.plan("embeddings", *[whole(400, {"error": {"message": "not now"}})] * 1000)
    assert put(defer=True) == ({"added"}, 2)
    assert put(defer=True) == ({"unchanged"}, 2)
    rig.model.plan("embeddings")
    assert put()[1] == 0
    assert docs._call("GET", "/backlog")["pending"] == 0


def test_a_row_expires(rig: Rig) -> None:
    docs = rig.new()
    soon, past = (datetime.datetime(year, 1, 2, tzinfo=datetime.UTC) for year in (2999, 2001))
    records = [{**row, "expires_at": at} for row, at in zip(rows(1, 2), (soon, None), strict=True)]
    docs.mirror("s", records)
    assert {i: (bool(d.expires_at), d.metadata or {}) for i, d in listed(docs).items()} == {
        "1": (True, {}), "2": (False, {})}
    assert counts(docs.mirror("s", records)) == (0, 0, 2, 0)
    records[0]["expires_at"] = past
    docs.mirror("s", records)
    assert set(listed(docs)) == {"2"}


def test_a_tenants_first_read_indexes_the_tenants(rig: Rig) -> None:
    docs = rig.new()
    eve = rig.tenant("eve", docs)
    eve.mirror("s", rows(1))
    assert eve.count() == 1
    assert "tenant" in docs.info()["payload_schema"]


def test_a_set_belongs_to_its_tenant(rig: Rig) -> None:
    docs = rig.new()
    ada = rig.tenant("ada", docs)
    ada.mirror("s", rows(1, 2))
    docs.mirror("s", rows(1))
    assert counts(docs.mirror("s", rows(3))) == (1, 0, 0, 1)
    assert counts(ada.mirror("s", rows(1))) == (0, 0, 1, 1)


def test_a_mirror_over_http_takes_several_requests(rig: Rig) -> None:
    docs = rig.new()

    def post(*ids: str, **more: object) -> Any:
        status, reply = rig.server.call(
            "POST", f"/v1/collections/{docs.name}/documents/mirror",
            {"set": "s", "documents": rows(*ids), **more}, headers=OPERATOR)
        names = "added", "replaced", "unchanged", "deleted"
        return tuple(reply["result"][name] for name in names) if status == 200 else status

    assert post(*"abcde") == (5, 0, 0, 0)
    assert post("a", "f", more=True) == (1, 0, 1, 0)
    assert post("", keep=["a"]) >= 400 and post() >= 400 and post(keep=["a"], more=True) >= 400
    assert post(keep=["c"], before="e", **{"from": "b"}) == (0, 0, 0, 2)
    assert post("c", keep=["a", "f"]) == (0, 0, 1, 1)
    assert set(listed(docs)) == set("acf")


def test_grown_batches_shrink_to_a_limit(rig: Rig) -> None:
    docs = rig.new()
    rig.db.call("PATCH", f"/collections/{docs.name}",
                {"strict_mode_config": {"enabled": True, "upsert_max_batchsize": 100}})
    assert counts(docs.mirror("s", rows(*range(300)))) == (300, 0, 0, 0)
    long = [{"id": i, "text": f"Boat{i} waits for the tide. " * 400} for i in range(45)]
    rig.db.call("PATCH", f"/collections/{docs.name}",
                {"chunk_words": 400, "strict_mode_config": {"upsert_max_batchsize": 100}})
    assert counts(docs.mirror("s", long)) == (0, 45, 0, 255)


def test_the_library_mirrors_documents(rig: Rig) -> None:
    docs, library = rig.new(), rig.package._library
    docs.mirror("s", rows("old"))
    record = library.Document(id=b"a", text=b"It is late.", fields=library.Fields(title=b"Late"))
    what, done = library.Mirror(b"s", ctypes.pointer(record), 1), library.Mirrored()
    with docs._connected() as handle:
        assert library.lib.shoal_mirror(handle, docs.name.encode(), what, library.OnIngest(), None,
                                        done, library.Why()) == 0
    assert (counts(done), listed(docs)["a"].title) == ((1, 0, 0, 1), "Late")


def test_rows_of_any_kind_have_titles_links_and_metadata(rig: Rig, tmp_path: Path) -> None:
    docs = rig.new()
    table = sqlite3.connect(":memory:")
    query = "SELECT 'a b' AS key, 'Late' AS subject, 'It is late.' AS body, 3 AS n, NULL AS m"
    how = {"id": "t/{key}", "text": "body", "title": "subject", "link": "https://x.org/{key}"}
    assert counts(docs.mirror("s", table.execute(query), **how)) == (1, 0, 0, 0)
    table.row_factory = sqlite3.Row
    assert counts(docs.mirror("s", table.execute(query).fetchall(), **how)) == (0, 0, 1, 0)
    table.close()
    d = listed(docs)["t/a b"]
    assert (d.title, d.source) == ("Late", "https://x.org/a%20b")
    assert d.metadata == {"key": "a b", "n": 3}
    row = {"id": "r", "text": "Paid.", "fee": decimal.Decimal("1.50"), "none": float("nan"),
           "long": decimal.Decimal("0.12345678901234567890123"), "day": datetime.date(2026, 1, 2),
           "readers": HR}
    docs.mirror("s", [row], metadata={"fee": 0, "shop": 1})
    d = listed(docs)["r"]
    assert (d.readers, d.metadata) == (
        HR, {"fee": 1.5, "long": "0.12345678901234567890123", "day": "2026-01-02", "shop": 1})
    lines = "\n".join(map(json.dumps, rows(1, 2)))
    said = cli(rig, tmp_path, "mirror", docs.name, "s", "-", given=lines)
    assert "2 added, 0 replaced, 0 unchanged, 1 deleted" in said
    assert "row 3" in cli(rig, tmp_path, "mirror", docs.name, "s", "-", given=lines + "\n{", code=1)
    assert counts(docs.mirror("s", fill(tmp_path, {"r": lines}) / "r")) == (0, 0, 2, 0)


@pytest.mark.parametrize("library", ["pandas", "polars", "pyarrow"])
def test_a_data_frame_is_mirrored(rig: Rig, library: str) -> None:
    module = pytest.importorskip(library)
    columns = {"id": [1, 2], "text": ["One.", "Two."], "n": [1.5, None],
               "at": [None, datetime.datetime(2026, 1, 2, 3)]}
    frame = module.table(columns) if library == "pyarrow" else module.DataFrame(columns)
    docs = rig.new()
    docs.mirror("s", frame.set_index("id") if library == "pandas" else frame)
    assert {i: d.metadata for i, d in listed(docs).items()} == {
        "1": {"n": 1.5}, "2": {"at": "2026-01-02T03:00:00"}}


@pytest.mark.parametrize("folder", ["docs", "."])
def test_a_second_checkout_replaces_the_first(rig: Rig, tmp_path: Path, folder: str) -> None:
    docs, (first, second) = rig.new(), checkouts(tmp_path)
    cli(rig, first, "ingest", docs.name, folder)
    docs.set_readers("docs/refunds.md", readers=HR)
    assert f"replaces the documents from {first}" in cli(
        rig, second, "ingest", "--sync", docs.name, folder)
    now = listed(docs)
    assert set(now) == {"docs/refunds.md", "docs/our hours.md"}
    assert (now["docs/refunds.md"].readers, "two" in now["docs/refunds.md"].text) == (HR, True)
    assert all("/second/" in d.source for d in now.values())
    assert "2 unchanged" in cli(rig, second, "ingest", "--sync", docs.name, folder)


def test_different_folders_of_one_name_both_stay(rig: Rig, tmp_path: Path) -> None:
    docs = rig.new()
    for name in "abab":
        top = fill(tmp_path / name, {"docs/index.md": f"Of {name}.", f"docs/{name}.md": "A page."})
        said = cli(rig, top, "ingest", "--sync", docs.name, "docs")
    assert "stay" in said and len(listed(docs)) == 4
    cli(rig, top, "ingest", "--set", "docs", docs.name, "docs")
    assert sorted(listed(docs)) == ["docs/b.md", "docs/index.md"]
    assert listed(docs)["docs/index.md"].text == "Of b."


def test_a_named_folder_needs_no_path(rig: Rig, tmp_path: Path) -> None:
    docs, (first, second) = rig.new(), checkouts(tmp_path)
    docs.ingest(first / "docs")
    docs.set_readers(str(first / "docs/our hours.md"), readers=HR)
    link = "https://x.org/{stem}.html"
    asked = len(rig.model.sent("embeddings"))
    docs.mirror("help", first / "docs", link=link)
    assert "refund" not in json.dumps(rig.model.sent("embeddings")[asked:]) and docs.count() == 3
    docs.mirror("other", rows("help/row"))
    assert counts(docs.mirror("help", second / "docs", link=link)) == (0, 1, 1, 1)
    assert {i: (d.source, d.readers) for i, d in listed(docs).items()} == {
        "help/row": (None, None), "help/refunds.md": ("https://x.org/refunds.html", None),
        "help/our hours.md": ("https://x.org/our%20hours.html", HR)}
    assert list(docs.mirror("help", fill(second, {"docs/row": "Mine."}) / "docs").problems)
    empty = fill(tmp_path / "empty", {".hidden": ""})
    with pytest.raises(rig.package.Error, match="no files"):
        docs.mirror("help", empty)
    assert docs.mirror("help", empty, allow_empty=True).deleted == 2


def test_links_replace_the_paths_of_checkouts(rig: Rig, tmp_path: Path) -> None:
    docs, (first, second) = rig.new(), checkouts(tmp_path)
    words = "ingest", "--sync", "--link", "https://x.org/{path}", docs.name, "docs"
    cli(rig, first, "ingest", docs.name, "docs")
    cli(rig, first, *words)
    assert "1 unchanged" in cli(rig, second, *words)
    assert {i: d.source for i, d in listed(docs).items()} == {
        "docs/refunds.md": "https://x.org/refunds.md",
        "docs/our hours.md": "https://x.org/our%20hours.md"}


def test_a_watched_file_keeps_its_readers(rig: Rig, tmp_path: Path) -> None:
    docs = rig.new()
    folder = fill(tmp_path / "d", {"pay.txt": "Ann earns ninety.", "open.txt": "Hi."})

    def await_files(*closed: str) -> None:
        until(lambda: set(listed(docs)) == {"open.txt", *closed}, [rig.server])

    command = [BIN / "shoal", "--url", rig.url, "--key", KEY, "ingest", "--watch", docs.name, "."]
    with subprocess.Popen(command, cwd=folder, stdout=subprocess.DEVNULL) as run:
        try:
            await_files("pay.txt")
            docs.set_readers("pay.txt", readers=HR)
            (folder / "pay.txt").rename(folder / "wage.txt")
            await_files("wage.txt")
            assert listed(docs)["wage.txt"].readers == HR
            (folder / "wage.txt").unlink()
            await_files()
            fill(folder, {"wage.txt": "Ann earns more."})
            await_files("wage.txt")
            assert listed(docs)["wage.txt"].readers == HR
        finally:
            run.kill()


def test_a_change_of_chunking_is_a_change(rig: Rig, tmp_path: Path) -> None:
    docs = rig.new()
    text = " ".join(f"Sentence {i} tells of boats and tides." for i in range(20))
    folder = fill(rig.top / "drives" / docs.name, {"a.txt": text})
    source = Followed(rig.server, docs.name, KEY)
    source.put(folder)
    chunks = []
    for words in 400, 40:
        rig.db.call("PATCH", f"/collections/{docs.name}", {"chunk_words": words})
        source.sync()
        docs.ingest(fill(tmp_path, {"a.txt": text}))
        docs.mirror("s", [{"id": "row", "text": text}])
        chunks.append([d.chunks > 1 for d in docs.documents()])
    assert chunks == [[False] * 3, [True] * 3]
    assert docs.ingest(tmp_path).unchanged == 1


@pytest.mark.parametrize("way", ["ingest", "source"])
def test_a_closed_file_stays_closed(rig: Rig, way: str) -> None:
    docs = rig.new()
    pay = "Ann earns ninety."
    folder = fill(rig.top / "drives" / docs.name, {"pay.txt": pay, "open.txt": "Hi.", "0.txt": ""})
    source = Followed(rig.server, docs.name, KEY)
    if way == "source":
        source.put(folder)

    def sync() -> dict[str, Any]:
        source.sync() if way == "source" else docs.mirror("s", folder)
        found = {i.removeprefix("s/"): d for i, d in listed(docs).items()}
        assert found.pop("open.txt").readers is None and docs.count() == len(found) + 1
        return {i: (d.text, d.readers, d.metadata) for i, d in found.items()}

    def replace(old: str, new: str, text: str) -> None:
        shutil.move(folder / old, fill(rig.top / docs.name, {"kept": ""}) / "old")
        fill(folder, {new: text})

    assert list(sync()) == ["pay.txt"]
    docs.set_readers("s/pay.txt", readers=HR)
    docs.set_metadata("s/pay.txt", metadata={"n": 1})
    for text in "", pay:
        fill(folder, {"pay.txt": text})
        assert sync() == {"pay.txt": (text, HR, {"n": 1})}
    (folder / "pay.txt").rename(folder / "wage.txt")
    assert sync() == {"wage.txt": (pay, HR, {"n": 1})}
    if way == "ingest":  # A source would see the two steps one by one.
        replace("wage.txt", "hr/wage.txt", "Ann earns more.")
        assert sync() == {"hr/wage.txt": ("Ann earns more.", HR, {"n": 1})}
        replace("hr/wage.txt", "wage.txt", pay)
        sync()
    for old, new, text in ("wage.txt", "wage.txt", "New."), ("wage.txt", "back.txt", "New."):
        (folder / old).unlink()
        assert sync() == {}
        fill(folder, {new: text})
        assert sync()[new][:2] == (text, HR)


def test_a_row_that_returns_is_closed_again(rig: Rig) -> None:
    docs = rig.new()
    docs.mirror("s", [row | {"secret": 1} for row in rows("a", "b")])
    docs.set_readers("a", readers=HR)
    assert [docs.mirror("s", rows("b")).deleted for _ in range(2)] == [1, 0]
    assert list(listed(docs)) == ["b"] and "secret" not in str(list(docs.points()))
    docs.mirror("s", rows("a", "b"))
    assert listed(docs)["a"].readers == HR


def test_a_large_row_that_has_not_changed_keeps_its_version(rig: Rig) -> None:
    docs = rig.new(chunk_words=4000)
    large = [{"id": "a", "text": "".join(f"Line {n} has some words.\n\n" for n in range(60000))}]
    docs.mirror("s", large)
    assert counts(docs.mirror("s", large)) == (0, 0, 1, 0)
