"""Get, list, count, update and delete on the caller's ids: in Python, HTTP, C and the shell."""

import asyncio
import ctypes
import datetime
import importlib
import json
import re
import runpy
import subprocess
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest
import test_metadata
from shoald import BIN
from test_metadata import KEY, ROOT, Rig

pytestmark = test_metadata.pytestmark
rig = test_metadata.rig

MARKUP = "# Fees\n\nA *wrapped*\nline,  with blanks.\n"
LONG = "\n\n".join(f"Paragraph {i} tells of " + "boats and tides, " * 40 + "too." for i in range(4))


@pytest.fixture
def docs(rig: Rig) -> Any:
    return rig.new()


def ids_of(documents: Any) -> list[str]:
    return [d.id for d in documents]


def own_point(docs: Any, id: int) -> None:
    size = docs.info()["config"]["params"]["vectors"]["size"]
    docs.upsert([[1.0] * size], ids=[id], payloads=[{"thread": "t1"}])


def test_the_verbs_take_what_add_took(docs: Any) -> None:
    made = docs.add([LONG])
    docs.add([MARKUP, "Hens."], ids=[7, "hens"], metadatas=[None, {"thread": "t1"}],
             titles=["Fees", None], sources=["https://a.example/7", None], ttl=3600)
    assert (docs.count(), docs.count(filter={"thread": "t1"})) == (3, 1)
    assert docs.count(of="points") > 3
    found = docs.get([7, "absent", *made])
    assert [(d.id, d.text) for d in found] == [("7", MARKUP), (made[0], LONG)]
    assert (found[0].title, found[0].source) == ("Fees", "https://a.example/7")
    assert found[0].version > 1 and found[0].created == found[0].updated < found[0].expires_at
    assert [docs.delete(made), docs.delete(7), docs.delete(filter={"thread": "t1"})] == [1, 1, 1]
    assert docs.delete(made) == docs.count(of="points") == 0


def test_what_is_ambiguous_is_refused(rig: Rig, docs: Any) -> None:
    docs.add([LONG], ids=[1])
    hit = docs.search("boats")[0]
    assert docs.get([hit.id])[0].payload["document"] == "1"
    with pytest.raises(rig.package.InvalidRequest, match="passage of the document '1'"):
        docs.delete([hit.id])
    own_point(docs, 1)
    own_point(docs, 2)
    for call in (docs.count, lambda: docs.get([1]), lambda: docs.delete([1]),
                 lambda: docs.delete(all=True), lambda: docs.delete(filter={"thread": "t1"})):
        with pytest.raises(rig.package.InvalidRequest, match="say which"):
            call()
    docs.delete([2])
    docs.delete([1], of="points")
    assert ids_of(docs.get([1, 2])) == ["1"] and docs.count() == 1
    for wrong in {"a": "Bees."}, type("Frame", (list,), {"columns": ()})(["text"]):
        with pytest.raises(rig.package.InvalidRequest, match="write add"):
            docs.add(wrong)


def test_the_id_of_a_hit_names_no_document(rig: Rig, docs: Any) -> None:
    docs.add(["Ada keeps bees."], ids=["bees"])
    hit = docs.search("bees")[0].id
    for call in (docs.remove, lambda hit: docs.set_readers(hit, readers=["user:ada"])):
        with pytest.raises(rig.package.InvalidRequest, match="passage of the document 'bees'"):
            call(hit)


def test_documents_among_vectors_are_found(rig: Rig, docs: Any) -> None:
    mixed = rig.db.create("mixed", dim=docs.info()["config"]["params"]["vectors"]["size"])
    own_point(mixed, 1)
    assert mixed.count() == len(mixed.get([1])) == 1
    assert mixed.delete(mixed.add(["Bees."])) == 1


def test_deleting_everything_takes_its_own_word(rig: Rig, docs: Any) -> None:
    docs.add(["Bees.", "Hens."])
    vectors = rig.db["vectors"]
    vectors.upsert([[1, 0], [0, 1]])
    for of in docs, vectors:
        for wrong in (None, {}, {"must": []}, {"$or": [{}, {"a": 1}]},
                      {"must_not": {"must_not": {}}}):
            with pytest.raises(rig.package.InvalidRequest, match="all"):
                of.delete(filter=wrong)
    for body in {"filter": {}}, {}, {"all": False}, {"all": True, "documents": []}:
        with pytest.raises(rig.package.InvalidRequest):
            docs._call("POST", "/documents/delete", body)
    assert docs.count() == vectors.count() == 2 and docs.delete(all=True) == 2
    vectors.delete(all=True)
    assert docs.count() == vectors.count() == 0


def test_texts_of_http_come_back_as_they_were_sent(docs: Any) -> None:
    texts = {"a": MARKUP, "b": LONG, "c": "One line."}
    sent = [{"id": id, "text": text, "type": "text/markdown"} for id, text in texts.items()]
    docs._call("PUT", "/documents", {"documents": sent})
    docs.upload(LONG.encode(), id="file.txt")
    assert {d.id: d.text for d in docs.documents(with_text=True)} == texts | {"file.txt": LONG}
    assert [p.payload["document"] for p in docs.points() if "text" in p.payload.get("original", ())
            ] == ["a"], "a text that the passages give back is not stored twice"


def test_large_texts_come_whole_and_end_a_page(docs: Any) -> None:
    book = "\n\n".join(f"{n} " + "tide " * 100 + "ends." for n in range(2200))
    docs.upload(book.encode(), id="book.txt", defer=True)
    assert docs._call("POST", "/documents/show", {"document": "book.txt"})["next_offset"] == 1
    assert docs.get("book.txt")[0].text == book and docs.delete("book.txt") == 1
    for id in "abc":
        sent = {"id": id, "text": "Bees.", "original": {"text": id * (4 << 20)}}
        docs._call("PUT", "/documents", {"documents": [sent]})
    assert len(docs._call("POST", "/documents/list", {"with_text": True})["documents"]) == 2
    for found in (docs.get(["a", "b", "c"]), docs.documents(with_text=True),
                  docs.documents(with_text=True, order_by="created")):
        assert sorted(d.text[0] for d in found) == ["a", "b", "c"]


def paged(docs: Any, size: int, **order: Any) -> list[str]:
    page = docs.documents(limit=size, **order)
    found = ids_of(page)
    while page.next_offset is not None:
        page = docs.documents(limit=size, offset=page.next_offset, **order)
        found += ids_of(page)
    return found


def test_names_are_ordered_as_people_read_them(rig: Rig) -> None:
    docs = rig.new(shards=2)
    names = ["2", "10", "a", "a 1", "A 02", "a 10", "ab", "Äc", "A\u0308d", "ae", "B", "é", "z"]
    docs.add(["Bees."] * len(names), ids=sorted(names))
    assert paged(docs, 3, order_by="name") == names
    assert paged(docs, 4, order_by="name", descending=True) == names[::-1]


def test_lists_are_ordered_and_paged(rig: Rig) -> None:
    docs = rig.new(shards=2)
    values = {"e": -1, "d": 2.5, "a": 10, "c": "x/y", "f": "z", "b": None}
    for id, value in values.items():
        docs.add(["Bees."], ids=[id], metadatas=[{"the n": value, "is_late": id > "b"}])
    docs.update("d", metadata={"seen": True})
    for by, up, down in (("id", "abcdef", "fedcba"), ("created", "edacfb", "bfcade"),
                         ("updated", "eacfbd", "dbfcae"), ("metadata.the n", "edacfb", "adefcb")):
        for size in 1, 4:
            assert "".join(paged(docs, size, order_by=by)) == up
            assert "".join(paged(docs, size, order_by=by, descending=True)) == down
    assert paged(docs, 1, order_by="updated", filter={"is_late": False}) == ["a", "b"]
    since = {"key": "updated", "range": {"gt": docs.get("f")[0].updated}}
    assert docs.delete(filter={"must": [since]}) == 2
    for wrong in ({"order_by": "size"}, {"descending": True}, {"order_by": "id", "offset": 1},
                  {"order_by": "id", "offset": "1/i"}, {"offset": "1/-"}):
        with pytest.raises(rig.package.InvalidRequest):
            docs.documents(**wrong)


def test_a_tenant_lists_and_updates_its_own(rig: Rig, docs: Any) -> None:
    ada, bob = (rig.db.acting_for(tenant=name)[docs.name] for name in ("ada", "bob"))
    ada.add([LONG, "Bees."], ids=["a", "b"])
    bob.add("Hens.", ids=["a"])
    bob.update("a", "Goats.", metadata={"n": 1})
    assert [d.text for d in bob.documents(order_by="updated", with_text=True)] == ["Goats."]
    assert (ada.get("a")[0].text, ada.count(), docs.count()) == (LONG, 2, 3)
    assert ada.delete(all=True) == 2 and bob.count() == 1


def test_a_collection_without_indexes_of_times_gets_them(rig: Rig, docs: Any) -> None:
    def indexes() -> set[str]:
        return docs.info()["payload_schema"].keys() & {"created", "updated", "stored"}

    added = docs.add([f"Bee {n}." for n in range(300)], defer=True)
    assert indexes() == {"created", "updated"}
    newest = paged(docs, 70, order_by="updated", descending=True)
    assert sorted(newest) == sorted(added)
    rig.db.call("DELETE", f"/collections/{docs.name}/index/updated?wait=true")
    assert ids_of(docs.documents(order_by="updated", descending=True)) == newest
    test_metadata.until(lambda: len(indexes()) == 3)


def test_an_update_keeps_what_it_does_not_name(rig: Rig, docs: Any) -> None:
    def facts() -> tuple[Any, ...]:
        d = docs.get("a")[0]
        return d.text, d.title, d.source, d.metadata, d.readers, d.expires_at

    end = datetime.datetime(2100, 1, 1, tzinfo=datetime.UTC)
    docs.upload("# Old\n\nBees.", id="a", type="text/markdown", title="T", source="s:1",
                metadata={"a": 1, "b": 2}, readers=["user:ada"], expires_at=end)
    rest = ["user:ada"], "2100-01-01T00:00:00Z"
    version = docs.update("a", MARKUP, metadata={"b": None, "c": 3})
    assert facts() == (MARKUP, "T", "s:1", {"a": 1, "c": 3}, *rest)
    assert docs.search("blanks")[0].section == "Fees"
    asked = len(rig.model.sent("embeddings"))  # The backlogs of other collections may be at work.
    assert docs.update("a", source="s:2", metadata={"a": None}) > version
    assert "blanks" not in str(rig.model.sent("embeddings")[asked:])
    docs.update("a", title="New")
    assert facts() == (MARKUP, "New", "s:2", {"c": 3}, *rest)
    docs.update("a", readers="everybody", expires_at="never")
    for blank in (lambda: docs.update("a", " "), lambda: docs.add("", ids=["a"]),
                  lambda: docs.upload(b" \n", id="a")):
        with pytest.raises(rig.package.InvalidRequest):
            blank()
    assert facts() == (MARKUP, "New", "s:2", {"c": 3}, None, None)
    for text in None, "Hens.":
        with pytest.raises(rig.package.NotFound):
            docs.update("absent", text, metadata={"a": 1})


def test_writes_obey_if_version(rig: Rig, docs: Any) -> None:
    docs.add("Bees.", ids=["a"], if_version=0)
    version = docs.get("a")[0].version
    docs.add("Bees.", ids=["a"])
    assert docs.get("a")[0].version == version, "the same text is skipped"
    for stale in (lambda: docs.add("Hens.", ids=["a"], if_version=0),
                  lambda: docs.update("a", "Hens.", if_version=version - 1),
                  lambda: docs.update("a", metadata={"n": 1}, if_version=version - 1),
                  lambda: docs.delete("a", if_version=version - 1)):
        with pytest.raises(rig.package.VersionMismatch):
            stale()
    with pytest.raises(rig.package.InvalidRequest, match="all versions"):
        docs._call("POST", "/documents/erase", {"documents": [{"id": "a", "if_version": 1}]})
    assert docs.delete("a", if_version=version) == 1


def test_four_workers_keep_all_their_additions(rig: Rig, docs: Any) -> None:
    def append(worker: int) -> None:
        for n in range(10):
            while True:
                found = docs.get("profile")[0]
                try:
                    docs.update("profile", f"{found.text}\n{worker}-{n}", if_version=found.version)
                    break
                except rig.package.VersionMismatch:
                    continue

    docs.add("Ada", ids=["profile"])
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(append, range(4)))
    lines = docs.get("profile")[0].text.split("\n")[1:]
    assert sorted(lines) == [f"{worker}-{n}" for worker in range(4) for n in range(10)]


def test_asyncio_has_the_verbs(rig: Rig, docs: Any) -> None:
    async def run() -> None:
        async with await importlib.import_module("shoal.aio").open(rig.url, api_key=KEY) as db:
            of = db[docs.name]
            ids = await of.add(["Bees."])
            await of.update(ids[0], "Hens.")
            assert (await of.get(ids))[0].text == "Hens."
            assert await of.count() == await of.delete(ids) == 1

    asyncio.run(run())


def test_the_command_line_has_the_verbs(rig: Rig, docs: Any) -> None:
    def run(*words: str, fails: bool = False) -> str:
        done = subprocess.run([BIN / "shoal", "--url", rig.url, "--key", KEY, "documents",
                               docs.name, *words], capture_output=True, text=True, check=False)
        assert (done.returncode != 0) == fails, done.stderr
        return done.stdout

    run("add", "a.md", MARKUP, "--title=T", "--ttl=1h", "--if-version=0")
    assert int(run("add", "b", "Hens.").removeprefix("added b, version ")) > 0
    run("set", "b", '--metadata={"n": 2}', "--readers=user:boss", fails=True)
    version = json.loads(run("update", "a.md", '--metadata={"n": 1}', "--json"))["version"]
    assert run("get", "a.md") == MARKUP and run("count") == "2\n"
    newest = "--order-by=updated", "--descending", "--limit=1", "--with-text", "--json"
    page = json.loads(run(*newest))
    assert [(d["title"], d["metadata"]) for d in page["documents"]] == [("T", {"n": 1})]
    page = json.loads(run(*newest, "--offset", page["next_offset"]))
    assert page["documents"][0]["text"] == "Hens."
    for wrong in ([], ["--filter={}"], ["b", "--all"], ["--all", "--limit=1"],
                  ["a.md", f"--if-version={version - 1}"]):
        run("delete", *wrong, fails=True)
    assert run("delete", "--all") == "deleted 2 documents\n"


def test_c_has_the_verbs(rig: Rig, docs: Any) -> None:
    library = rig.package._library
    text, size, flag, words = ctypes.c_char_p, ctypes.c_size_t, ctypes.c_bool, ctypes.c_void_p

    def struct(*members: tuple[Any, Any]) -> Any:
        fields = [(f"m{at}", kind) for at, (kind, _) in enumerate(members)]
        made = type("Made", (ctypes.Structure,), {"_fields_": fields})
        return ctypes.pointer(made(*(value for _, value in members)))

    def call(name: str, *arguments: Any) -> None:
        why = library.Why()
        with rig.db._connection as handle:
            getattr(library.lib, name)(handle, docs.name.encode(), *arguments, why)
        assert not why.value

    docs.add(["Bees.", "Hens."], ids=["a", "b"])
    number, answer, offset = ctypes.c_uint64(), text(), text()
    call("shoal_update_document", struct(
        (text, b"b"), (text, b"Goats."), (text, None), (library.Labels, library.Labels()),
        (library.Fields, library.Fields(title=b"T")), (text, None)), ctypes.byref(number))
    found = []
    for _ in range(2):
        call("shoal_list_documents", struct(
            (words, None), (size, 0), (text, None), (text, b"id"), (flag, True), (flag, True),
            (ctypes.c_uint32, 1), (text, offset.value), (text, None)),
            ctypes.byref(answer), ctypes.byref(offset))
        found += json.loads(answer.value or "")["result"]["documents"]
    assert [d["text"] for d in found] == ["Goats.", "Bees."] and offset.value is None
    assert (found[0]["title"], found[0]["version"]) == ("T", number.value)
    call("shoal_delete_documents", struct(
        (ctypes.POINTER(text), (text * 1)(b"b")), (size, 1), (words, ctypes.addressof(number)),
        (text, None), (flag, False), (text, None)), None)
    call("shoal_count_documents", None, ctypes.byref(number))
    assert number.value == 1


def test_the_examples_of_the_guide_print_what_it_says(rig: Rig, capsys: Any) -> None:
    guide = (ROOT / "docs/records.md").read_text().partition("\n## Expiry")[0]
    blocks = re.findall(r"^```(\w+)\n(.*?)^```", guide, re.MULTILINE | re.DOTALL)
    program = "".join(text for language, text in blocks if language == "python")
    path = rig.top / "guide.py"
    path.write_text(program.replace('"./data"', f"{rig.url!r}, api_key={KEY!r}"))
    runpy.run_path(str(path))
    assert capsys.readouterr().out == "".join(text for kind, text in blocks if kind == "text")
