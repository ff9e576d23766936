"""Documents over HTTP: stored each by itself, in parts, listed, shown and deleted."""

import base64
import itertools
import json
import urllib.parse

import pytest
from shoald import ALL_ROLES, QUICK_VECTORS, Shoald

COLLECTION = "/v1/collections/docs"
API = f"{COLLECTION}/documents"


@pytest.fixture(scope="module")
def running(tmp_path_factory):
    with Shoald(tmp_path_factory.mktemp("documents") / "data", roles=ALL_ROLES,
                args=QUICK_VECTORS) as s:
        s.wait_models()
        yield s


@pytest.fixture
def server(running):
    running.ok("PUT", "/v1/collections/docs", {"shard_number": 2})
    yield running
    running.ok("DELETE", "/collections/docs")


def put(server, *documents, **more):
    return server.ok("PUT", API, {"documents": documents, **more}, timeout=60)


def chunks(server):
    """All that is stored, by document and number."""
    points = server.ok("POST", "/collections/docs/points/scroll", {"limit": 10000})["points"]
    return sorted((p["payload"] for p in points), key=lambda c: (c["document"], c["chunk"]))


def listed(server, **body):
    return server.ok("POST", f"{API}/list", body)["documents"]


def text(word, sentences=20):
    """Two chunks or more that say which they are of."""
    return " ".join(f"Sentence {i} tells of the {word} and its day {i}." for i in range(sentences))


def test_a_bad_document_costs_no_other_when_the_caller_says_so(server):
    documents = [{"id": "a", "text": "A text."}, {"id": "b"}, {"text": "No id."},
                 {"id": "c", "text": "x", "type": "image/png"}, {"id": "d", "text": "Another."}]
    status, answer = server.call("PUT", API, {"documents": documents})
    assert status == 400 and "documents[1]: text: missing" in answer["status"]["error"]
    assert chunks(server) == []  # all or nothing, unless the caller says so
    stored = put(server, *documents, skip_errors=True)
    assert stored["chunks"] == 2
    assert [d.get("chunks") for d in stored["documents"]] == [1, None, None, None, 1]
    assert [d.get("code") for d in stored["documents"]] == \
        [None, "invalid_argument", "validation_failed", "not_supported", None]
    assert "image/png" in stored["documents"][3]["error"]
    assert [c["document"] for c in chunks(server)] == ["a", "d"]


def part(number, word, last=False, **more):
    return {"id": "big", "part": number, "text": text(word), "last": last,
            **({"hash": "whole"} if last else {}), **more}


def words(server):
    """Of the parts' words those that are still to be found, in the order of the chunks."""
    found = [w for c in chunks(server) for w in ("otter", "heron", "adder", "mole")
             if w in c["text"]]
    return list(dict.fromkeys(found))


def is_unchanged(server):
    return server.ok("POST", f"{API}/check", {"documents": [{"id": "big", "hash": "whole"}]}) \
        == {"unchanged": ["big"]}


def test_a_document_in_parts_is_one_and_whole_with_its_last(server):
    first = put(server, part(0, "otter"))
    second = put(server, part(1, "heron"))
    assert not is_unchanged(server)
    assert listed(server) == [] and chunks(server) == []
    third = put(server, part(2, "adder", last=True, size=12345))
    assert is_unchanged(server)
    (document,) = listed(server)
    total = first["chunks"] + second["chunks"] + third["chunks"]
    assert document["whole"] and document["chunks"] == total and document["size"] == 12345
    stored = chunks(server)
    assert [c["chunk"] for c in stored] == list(range(total))  # numbered through
    assert all(a["begin"] < b["begin"] for a, b in itertools.pairwise(stored))
    shown, offset = [], 0
    while offset is not None:  # a part a page
        page = server.ok("POST", f"{API}/show", {"document": "big", "offset": offset})
        shown += [p["text"] for p in page["passages"]]
        offset = page["next_offset"]
    assert shown == [c["text"] for c in stored]
    assert server.ok("POST", f"{API}/delete", {"documents": ["big"]}) == {"deleted": 1}
    assert chunks(server) == []


def test_a_part_that_is_stored_is_not_embedded_again(server):
    assert put(server, part(0, "otter"))["tokens"] > 0
    assert put(server, part(1, "heron"))["tokens"] > 0
    assert put(server, part(0, "otter"))["tokens"] == 0  # after a break, from the beginning
    assert put(server, part(1, "heron"))["tokens"] == 0
    assert put(server, part(2, "adder", last=True))["tokens"] > 0
    assert put(server, part(2, "adder", last=True))["tokens"] == 0
    assert is_unchanged(server)


def test_a_new_version_in_parts_takes_the_place_of_the_old_one(server):
    put(server, {"id": "big", "text": text("mole"), "hash": "whole"})
    assert is_unchanged(server)
    put(server, part(0, "otter"))
    assert is_unchanged(server) and words(server) == ["mole"]
    put(server, part(1, "heron"))
    put(server, part(2, "adder", last=True))
    assert words(server) == ["otter", "heron", "adder"]
    put(server, part(0, "otter"))
    put(server, part(1, "mole"))  # changed in the middle
    assert words(server) == ["otter", "heron", "adder"]
    put(server, part(2, "adder", last=True))
    assert is_unchanged(server) and words(server) == ["otter", "mole", "adder"]
    put(server, part(0, "otter"))
    put(server, part(1, "mole", last=True))  # shorter by a part
    assert is_unchanged(server) and words(server) == ["otter", "mole"]
    put(server, {"id": "big", "text": "Only a mole.", "hash": "whole"})
    assert is_unchanged(server) and [c["text"] for c in chunks(server)] == ["Only a mole."]


def test_a_part_without_text_takes_no_number(server):
    put(server, part(0, "otter"))
    assert put(server, part(1, "heron") | {"text": " \n "})["chunks"] == 0
    put(server, part(1, "heron"))
    assert put(server, part(2, "", last=True) | {"text": ""})["chunks"] == 0
    assert is_unchanged(server) and words(server) == ["otter", "heron"]
    assert listed(server)[0]["whole"]


def test_of_a_new_version_only_what_is_new_is_embedded(server):
    first = text("otter", 80)
    tokens = put(server, {"id": "a", "text": first})["tokens"]
    vectors = {p["payload"]["text"]: p["vector"] for p in
               server.ok("POST", "/collections/docs/points/scroll",
                         {"limit": 100, "with_vector": True})["points"]}
    assert put(server, {"id": "a", "text": first, "metadata": {"n": 1}})["tokens"] == 0
    changed = put(server, {"id": "a", "text": first + " A heron came."})
    assert 0 < changed["tokens"] < tokens / 2
    for point in server.ok("POST", "/collections/docs/points/scroll",
                           {"limit": 100, "with_vector": True})["points"]:
        known = vectors.get(point["payload"]["text"])
        assert known is None or point["vector"] == pytest.approx(known, abs=1e-6)
    assert put(server, {"id": "a", "text": first, "title": "Another"})["tokens"] > tokens / 2


def test_parts_come_in_their_order(server):
    for wrong in (part(1, "heron"), part(2, "heron")):
        status, answer = server.call("PUT", API, {"documents": [wrong]})
        assert status == 409 and "from 0" in answer["status"]["error"], answer
    put(server, {"id": "big", "text": "In one piece."})
    assert server.call("PUT", API, {"documents": [part(1, "heron")]})[0] == 409
    assert len(chunks(server)) == 1


def test_documents_are_listed_page_by_page_without_their_chunks(server):
    ids = {f"folder/{i}.txt" for i in range(25)}
    source = "file:///folder/"
    put(server, *({"id": i, "text": text("heron") if "/3." in i else "Short.", "size": 7,
                   "title": f"About {i}", "source": source + i, "metadata": {"n": 1}}
                  for i in ids))
    found, offset = [], None
    while True:
        query = "?limit=10" + (f"&offset={offset}" if offset else "")
        page = server.ok("GET", API + query)
        assert len(page["documents"]) <= 10
        found += page["documents"]
        offset = page["next_offset"]
        if offset is None:
            break
    assert {d["id"] for d in found} == ids and len(found) == len(ids)
    one = next(d for d in found if d["id"] == "folder/3.txt")
    assert one["title"] == "About folder/3.txt" and one["chunks"] > 1 and one["size"] == 7
    assert one["source"] == source + one["id"] and one["metadata"] == {"n": 1}
    assert one["whole"] and one["stored"].startswith("20") and one["stored"].endswith("Z")
    only = {"must": {"key": "source", "match": {"prefix": source + "folder/1"}}}
    assert len(listed(server, filter=only)) == 11
    info = server.ok("GET", "/collections/docs")
    assert info["payload_schema"]["chunk"]["data_type"] == "integer"  # which finds the heads


def test_front_matter_is_filtered_by_its_types(server):
    notes = {"a": "status: paused\nbudget: 1200\ndue: 2025-03-04\npaid: true\nwho: [Ada, Bo]",
             "b": "status: done\nbudget: 90\ndue: 2024-12-01\npaid: false\nwho: [Ada]"}
    put(server, *({"id": name, "type": "text/markdown", "text": f"---\n{note}\n---\nOak."}
                  for name, note in notes.items()))
    for key, condition in {"status": {"match": {"value": "paused"}},
                           "budget": {"range": {"gt": 100}},
                           "due": {"range": {"gte": "2025-01-01T00:00:00Z"}},
                           "paid": {"match": {"value": True}},
                           "who": {"match": {"value": "Bo"}}}.items():
        only = {"must": [{"key": f"metadata.{key}", **condition}]}
        assert [d["id"] for d in listed(server, filter=only)] == ["a"], key


def test_a_document_is_shown_by_its_id(server):
    name = "notes/a b?#%.txt"
    put(server, {"id": name, "text": "# Top\n\nSome words.", "type": "text/markdown"})
    shown = server.ok("GET", f"{API}/{urllib.parse.quote(name, safe='')}")
    assert shown["id"] == name and shown["title"] == "Top" and shown["next_offset"] is None
    assert [(p["section"], p["text"]) for p in shown["passages"]] == [("Top", "Some words.")]
    status, answer = server.call("GET", f"{API}/nothing")
    assert status == 404 and "nothing" in answer["status"]["error"]
    assert server.call("GET", f"{API}/{urllib.parse.quote(name, safe='')}?offset=1")[0] == 404


def test_an_original_is_kept_once_and_needs_no_text(server):
    original = {"text": "As it\nwas  written.", "numbers": [0.1, None]}
    put(server, {"id": "long", "text": text("otter"), "original": original},
        {"id": "empty", "text": "", "original": {}, "allow_empty": True})
    assert server.ok("GET", f"{API}/long")["original"] == original
    assert [c["chunk"] for c in chunks(server) if "original" in c] == [0, 0]
    assert sorted(d["id"] for d in listed(server)) == ["empty", "long"]
    found = server.ok("POST", f"{COLLECTION}/search", {"text": "nothing"}, timeout=60)
    assert {p["document"] for p in found["passages"]} == {"long"}
    put(server, {"id": "long", "text": text("otter")})
    assert "original" not in server.ok("GET", f"{API}/long")
    assert server.ok("POST", f"{API}/delete", {"documents": ["empty"]})["deleted"] == 1
    status, answer = server.call("PUT", API, {"documents": [part(0, "mole", original={})]})
    assert status == 400 and "original" in answer["status"]["error"]


def test_a_file_may_come_as_its_bytes(server):
    def file(name, data, **more):
        return {"id": name, "name": name, "data": base64.b64encode(data).decode(), **more}

    page = "<html><head><meta charset='iso-8859-1'></head><body><p>Die Bäckerei öffnet.</p></body>"
    put(server, file("page.html", page.encode("latin-1")),
        file("note.md", b"---\nauthor: Ada\ntags: [a]\n---\n# Top\n\nSome words.\n",
             metadata={"author": "Bea", "n": 1}))
    properties, note, html = chunks(server)
    assert properties["text"] == "author: Ada\n\ntags: a"
    assert html["text"] == "Die Bäckerei öffnet."
    assert note["title"] == "Top" and note["line"] == 7
    assert note["metadata"] == {"author": "Bea", "n": 1, "tags": ["a"]}  # the request's wins
    bad = {"documents": [file("a.bin", bytes(range(256)) * 9), {"id": "b", "data": "?"},
                         {"id": "c", "data": "", "text": "x"}, file("d.txt", b"Fine.")],
           "skip_errors": True}
    told = server.ok("PUT", API, bad)["documents"]
    assert [bool(d.get("error")) for d in told] == [True, True, True, False]
    assert "base64" in told[1]["error"]


def test_lines_count_from_the_beginning_of_the_file(server):
    put(server, {"id": "big", "part": 0, "text": "One.\n\nTwo.", "line": 1},)
    put(server, {"id": "big", "part": 1, "text": "Three.", "line": 5, "last": True, "hash": "h"})
    assert [c["line"] for c in chunks(server)] == [1, 5]


@pytest.mark.parametrize("path, body, says", [
    ("list", {"limit": 0}, "limit"), ("list", {"limit": 1001}, "limit"),
    ("list", {"offset": "x"}, "offset"), ("list", {"filter": {"moost": []}}, "moost"),
    ("list", {"lmit": 1}, "lmit"), ("show", {}, "document"), ("show", {"document": 1}, "document"),
])
def test_what_is_wrong_with_a_request_is_named(server, path, body, says):
    status, answer = server.call("POST", f"{API}/{path}", body)
    assert 400 <= status < 500 and says in json.dumps(answer), answer


def test_what_an_earlier_program_has_stored_is_known(server):
    """Its heads lack what the present ones have."""
    put(server, {"id": "old.txt", "text": text("mole"), "hash": "h"})
    new = ("size", "stored", "source", "part_hash", "next")
    server.ok("POST", "/collections/docs/points/payload/delete?wait=true",
              {"keys": list(new), "filter": {}})
    server.ok("DELETE", "/collections/docs/index/chunk?wait=true")
    (document,) = listed(server)
    assert document["id"] == "old.txt" and document["whole"] and document["chunks"] > 1
    assert server.ok("GET", f"{API}/old.txt")["passages"]
    put(server, {"id": "old.txt", "text": "New."})
    assert [c["text"] for c in chunks(server)] == ["New."]


def test_tenants_have_documents_of_the_same_id(server):
    """They share the collection, and none sees, asks or deletes the other's."""
    headers = {}
    for tenant, word in (("ada", "lighthouse"), ("bob", "volcano")):
        server.call("PUT", f"/v1/tenants/{tenant}")
        key = server.ok("POST", f"/v1/tenants/{tenant}/keys")["key"]
        headers[tenant] = {"api-key": key}
        one = {"id": "same", "text": f"The {word} is open from nine to five."}
        server.ok("PUT", API, {"documents": [one]}, headers=headers[tenant])
    for tenant, word in (("ada", "lighthouse"), ("bob", "volcano")):
        mine = headers[tenant]
        listed = server.ok("GET", API, headers=mine)["documents"]
        assert [d["id"] for d in listed] == ["same"]
        found = server.ok("POST", f"{COLLECTION}/search", {"text": "Is it open?"}, headers=mine)
        assert [word in p["text"] for p in found["passages"]] == [True], found
        answer = server.ok("POST", f"{COLLECTION}/ask", {"question": "When is it open?"},
                           headers=mine)
        assert word in str(answer["passages"])
    server.ok("POST", f"{API}/delete", {"documents": ["same"]}, headers=headers["ada"])
    kept = [server.ok("GET", API, headers=headers[t])["documents"]
            for t in ("ada", "bob")]
    assert [len(k) for k in kept] == [0, 1]


def test_an_upload_that_was_broken_off_is_continued(tmp_path):
    with Shoald(tmp_path / "data", roles=ALL_ROLES, kinds=["embedder"]) as server:
        server.wait_models()
        server.ok("PUT", "/v1/collections/docs", {"shard_number": 2})
        put(server, part(0, "otter"))
        put(server, part(1, "heron"))
        server.kill()
        server.start()
        server.wait_models()
        assert listed(server) == []
        assert put(server, part(0, "otter"))["tokens"] == 0
        assert put(server, part(1, "heron"))["tokens"] == 0
        put(server, part(2, "adder", last=True))
        assert is_unchanged(server) and words(server) == ["otter", "heron", "adder"]
