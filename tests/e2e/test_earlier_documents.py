"""Documents that an earlier version has stored open whole: their passages, words, tables and
originals, in a data directory, in a backup and in the index of a folder.
earlier/write_documents.py has made them."""

import pathlib
import shutil
import subprocess
import urllib.request

import pytest
from shoald import ALL_ROLES, BIN, Shoald, until
from test_earlier import UNERASED, check_answers
from test_folder import User
from test_folders import earlier_place

ARCHIVES = sorted((pathlib.Path(__file__).parent / "earlier" / "documents").glob("*.tar.xz"))
# This release stored no blocks, and had an index for each folder.
BEFORE_BLOCKS = ARCHIVES[0].with_name("49a14de.tar.xz")
KINDS = ["embedder", "reranker", "reader"]


def commit_of(archive):
    return archive.name.split(".")[0]


@pytest.fixture
def earlier(archive, tmp_path):
    subprocess.run(["tar", "-xf", archive, "--no-same-owner", "-C", tmp_path], check=True)
    return tmp_path


def check_documents(server, collection, notes):
    path = f"/v1/collections/{collection}"
    for word, document in ("pontoon", "harbour.md"), ("Skua", "fees.csv"), ("pets", "lease.pdf"):
        found = server.ok("POST", f"{path}/search", {"text": word})["passages"]
        assert found[0]["document"] == f"notes/{document}"
        url = f"http://{server.http}{path}/files/notes%2F{document}"
        with urllib.request.urlopen(url) as original:
            assert original.read() == (notes / document).read_bytes()
    total = server.ok("POST", f"{path}/ask", {"question": "What is the total fee of all boats?"})
    assert "560" in total["answer"]
    check_citations(server, path, total["citations"])
    check_lines_and_stems(server, collection)
    check_reading(server, path)
    check_order(server, path)


def check_citations(server, path, calculated):
    cited = calculated + server.ok("POST", f"{path}/context", {"text": "pontoon"})["passages"]
    check = server.ok("POST", f"{path}/citations/check", {"citations": cited})
    assert [(c["state"], c["version"]) for c in check["citations"]] == [
        ("stands", c["version"]) for c in cited]


def check_order(server, path):
    """These heads have no times but "stored"."""
    stored = server.ok("GET", f"{path}/documents")["documents"]
    for time in "created", "updated":
        asked = {"order_by": time, "with_text": True}
        listed = server.ok("POST", f"{path}/documents/list", asked)["documents"]
        assert [d[time][:19] for d in listed] == sorted(d["stored"][:19] for d in stored)
        assert all(d["text"] and d["version"] for d in listed)


def check_reading(server, path):
    def read(name, **part):
        return server.ok("POST", f"{path}/read", {"document": f"notes/{name}", **part})["text"]

    outline = server.ok("POST", f"{path}/outline", {"document": "notes/harbour.md"})["entries"]
    assert "\n2. Tie up at the east pontoon.\n" in read("harbour.md", section=outline[0]["name"])
    assert read("harbour.md", line=8) == "2. Tie up at the east pontoon.\n"
    assert "\n| Skua | " in read("fees.csv")
    assert "Pets" in read("lease.pdf", page=2) and "Pets" not in read("lease.pdf", page=1)


def check_lines_and_stems(server, collection):
    def lines(pattern):
        page = server.ok("POST", f"/v1/collections/{collection}/grep", {"pattern": pattern})
        return [(line.get("line"), line.get("page"), line["text"]) for line in page["lines"]]

    assert lines("pontoon") == [(8, None, "2. Tie up at the east pontoon.")]
    assert lines("Pets") == [(None, 2, "Pets are allowed in the cabin.")]
    by_stem = {"query": {"text": "pontoons"}, "using": "text"}
    until(lambda: server.ok("POST", f"/collections/{collection}/points/query", by_stem)["points"],
          [server])


def check_structure(server, folder, has_blocks):
    def post(route, **body):
        return server.ok("POST", f"/v1/collections/docs/{route}", body)

    def check_reading():
        entries = post("outline", document="notes/harbour.md")["entries"]
        assert [entry["name"] for entry in entries] == ["Harbour", "Mooring"]
        text = post("read", document="notes/harbour.md", section="Mooring")["text"]
        assert "1. Call the warden.\n2. Tie up at the east pontoon." in text and "six" not in text
        assert "| Skua | 14 | 260 |" in post("read", document="notes/fees.csv")["text"]

    check_reading()
    if not has_blocks:
        listed = post("tables")
        assert not listed["tables"] and "earlier release has stored (3)" in listed["warnings"][0]
        subprocess.run([BIN / "shoal", "--url", f"http://{server.http}", "ingest", "docs", "notes"],
                       cwd=folder, check=True)
    result = post("sql", query="SELECT sum(fee) FROM fees")
    assert (result["rows"], result["warnings"]) == ([[560]], [])
    check_reading()


def check_indexes(server):
    for name in "lists", "graph":
        server.ok("POST", f"/v1/collections/{name}/verify")
        found = server.ok("POST", f"/collections/{name}/points/query", {
            "query": server.ok("GET", f"/collections/{name}/points/7")["vector"], "limit": 1,
            "params": {"indexed_only": True}})
        assert found["points"][0]["id"] == 7


@pytest.mark.parametrize("source", ["data", "store"])
@pytest.mark.parametrize("archive", ARCHIVES, ids=commit_of)
def test_its_data_directory_and_its_backup_answer_as_before(earlier, archive, source):
    data = earlier / ("data" if source == "data" else "empty")
    with Shoald(data, roles=ALL_ROLES, kinds=KINDS,
                args=["--backup-to", earlier / "store", *UNERASED]) as server:
        if source == "store":
            server.ok("POST", "/v1/snapshots/latest/restore")
        server.wait_models()
        check_answers(server, earlier)
        check_documents(server, "docs", earlier / "notes")
        check_indexes(server)
        check_structure(server, earlier, has_blocks=archive != BEFORE_BLOCKS)


@pytest.mark.parametrize("archive", [ARCHIVES[0].with_name("e6d6c66.tar.xz")], ids=commit_of)
def test_sections_that_share_a_chunk_stay_so_and_fill_a_context(earlier):
    with Shoald(earlier / "data", roles=ALL_ROLES, kinds=KINDS, args=UNERASED) as server:
        server.wait_models()
        found = server.ok("POST", "/v1/collections/docs/context", {"text": "pontoon", "limit": 1})
        (passage,) = found["passages"]
        assert "opens at six" in passage["text"] and "\n  ## Mooring\n" in found["text"]
        assert passage["section"] == "Harbour" and found["backlog"]["pending"] == 0


@pytest.mark.parametrize("archive", [BEFORE_BLOCKS], ids=commit_of)
def test_the_index_of_its_folder_has_all_and_goes_on(earlier):
    shutil.copytree(earlier / "index" / "data", earlier / "copy")
    with Shoald(earlier / "copy", roles=ALL_ROLES, kinds=KINDS) as server:
        server.wait_models()
        check_documents(server, "documents", earlier / "notes")

    (earlier / "home").mkdir()
    user = User(earlier / "home")
    shutil.rmtree(user.notes)
    (earlier / "notes").rename(user.notes)
    place = earlier_place(user, user.notes)
    (earlier / "index").rename(place)
    user.write("late.txt", "The ferry leaves at noon.")
    assert "notes/lease.pdf" in user.run("search", "./notes", "pets", "--limit", "1")[0]
    assert "notes/late.txt" in user.run("search", "./notes", "ferry", "--limit", "1")[0]
    assert not place.exists()
