"""Outlines and parts of documents, held against the files that they come from. A mock provider
embeds."""

import asyncio
import base64
import importlib
import io
import os
import pathlib
import tarfile
import zipfile

import pytest
from machines import cli
from mcp_messages import call_tool
from provider import Provider
from shoald import SLOWDOWN, Shoald, until
from test_access import OPERATOR, token

HERE = pathlib.Path(__file__).parent
STEPS = "".join(f"{n}. Tie rope {n} to the größte bollard.\n" for n in range(1, 121))
HEAD = "| Boat | Fee |\n|---|---|\n"
FEES = HEAD + "".join(f"| Tern {n} | ${n}.50 |\n" for n in range(3000))
SECTIONS = ["# Harbour\n\nIt opens at six.\n", f"## Mooring\n\nDo it so.\n\n{STEPS}",
            "### Notes\n\nMind the tide.\n", f"## Fees\n\n{FEES}", "### Notes\n\nPay in cash.\n"]
GUIDE = "\n".join(SECTIONS)
METHODS = [f"\tdef price_{n}(self, count):  \n\t\tif count > {n}:\n\t\t\treturn '```'\n\n"
           f"\t\treturn count * {n}\n" for n in range(60)]
CODE = "import os\n\n\nclass Till:\n" + "\n".join(METHODS)
LOG = "".join(f"2025-03-04 10:00:00 INFO gate {n} opened\n" for n in range(300))


@pytest.fixture(scope="module")
def mock():
    with Provider(["word-embed"]) as started:
        yield started


@pytest.fixture(scope="module")
def server(tmp_path_factory, mock):
    with Shoald(tmp_path_factory.mktemp("reading") / "data",
                args=["--provider", mock.url]) as started:
        until(lambda: started.ok("GET", "/v1/status")["models"], [started])
        create(started, "notes", shard_number=2)
        store(started, "notes", {"guide.md": GUIDE, "till.py": CODE, "gate.log": LOG})
        yield started


def create(server, name, headers=None, **settings):
    server.ok("PUT", f"/v1/collections/{name}", {"embedder": "word-embed", **settings},
              headers=headers)


def store(server, name, files, headers=None, **more):
    documents = [{"id": key, "name": key,
                  "data": base64.b64encode(x.encode() if isinstance(x, str) else x).decode()}
                 for key, x in files.items()]
    server.ok("PUT", f"/v1/collections/{name}/documents", {"documents": documents, **more},
              headers=headers)


def call(server, route, document, name="notes", headers=None, **more):
    return server.call("POST", f"/v1/collections/{name}/{route}", {"document": document, **more},
                       headers=headers)


def pages(*arguments, **more):
    while more.get("offset", "") is not None:
        status, reply = call(*arguments, **more)
        assert status == 200, reply
        yield reply["result"]
        more["offset"] = reply["result"]["next_offset"]


def read(server, document, max_bytes=1 << 18, **more):
    return "".join(p["text"] for p in pages(server, "read", document, max_bytes=max_bytes, **more))


def outline(server, document, **more):
    return [e for page in pages(server, "outline", document, **more) for e in page["entries"]]


@pytest.mark.parametrize(("document", "text", "form"),
                         [("guide.md", GUIDE, "markdown"), ("till.py", CODE, "text")],
                         ids=["markdown", "code"])
def test_each_entry_of_an_outline_reads_as_its_lines_of_the_file(server, document, text, form):
    entries = outline(server, document)
    assert entries and outline(server, document, limit=2) == entries
    for e in entries[:12]:
        wanted = text.splitlines()[e["line"] - 1:e["last_line"]]
        for keys in ("begin", "end"), ("line", "last_line"):
            part = {key: e[key] for key in keys}
            assert read(server, document, format=form, **part).splitlines() == wanted, e


def test_a_clause_is_found_by_its_title_or_its_number(server):
    terms = "binds both parties from the first day, and their successors too. " * 3
    titles = ["Services", "Limitation of Liability", "Governing Law"]
    create(server, "contracts")
    store(server, "contracts", {"a.txt": "".join(f"{n}. {title}. Clause {n} {terms}\n\n"
                                                 for n, title in enumerate(titles, 1))})
    assert [(e["name"], e["line"]) for e in outline(server, "a.txt", name="contracts")] == [
        ("1. Services.", 1), ("2. Limitation of Liability.", 3), ("3. Governing Law.", 5)]
    for section in ("limitation of liability", "2", "2. Limitation of Liability",
                    "2. Limitation of Liability."):
        assert read(server, "a.txt", name="contracts", section=section) == (
            f"# 2. Limitation of Liability.\n\nClause 2 {terms.strip()}\n")
    assert call(server, "read", "a.txt", name="contracts", section="Liability")[0] == 404


def test_a_page_that_loses_prose_has_a_warning(server, tmp_path):
    prose = "<p>" + "The crew looked at the slipway, and wrote down what they found. " * 5 + "</p>"
    page = f"<html><body>{prose * 2}<div hidden>{prose}</div>"
    (tmp_path / "a.html").write_text(page)
    create(server, "pages")
    assert "a.html: warning: 33 % of its prose" in cli(server, "ingest", "pages", str(tmp_path))
    assert "33 % of its prose" in cli(server, "documents", "pages")
    store(server, "pages", {"b.html": page})
    assert cli(server, "documents", "pages").count("33 % of its prose") == 2


def test_sections_are_found_by_names_and_paths(server):
    assert [(e["name"], e.get("level"), e.get("rows")) for e in outline(server, "guide.md")] == [
        ("Harbour", 1, None), ("Mooring", 2, None), ("Notes", 3, None), ("Fees", 2, None),
        ("", None, 3000), ("Notes", 3, None)]
    assert read(server, "guide.md") == GUIDE
    assert read(server, "guide.md", section="fees > notes") == SECTIONS[4]
    reply = call(server, "read", "guide.md", section="Notes")[1]
    assert reply["result"]["text"] == SECTIONS[2] and "first of 2" in reply["warning"]
    assert read(server, "till.py", section="Till > price_7").endswith(f"\n{METHODS[7]}````\n")


def test_a_hit_leads_to_its_list_table_and_section(server):
    hit = server.ok("POST", "/v1/collections/notes/search",
                    {"text": "Tie rope 60 to the bollard"})["passages"][0]
    place = {"begin": hit["begin"], "end": hit["end"]}
    assert read(server, "guide.md", **place, expand="block") == STEPS
    for part in {**place, "expand": "section"}, {"section": hit["section"]}:
        assert read(server, "guide.md", **part) == "\n".join(SECTIONS[1:3])
    assert read(server, "guide.md", line=3000, expand="block") == FEES
    assert read(server, "guide.md", line=3000, expand="section") == "\n".join(SECTIONS[3:])
    assert read(server, "till.py", line=12, expand="section", format="text") == METHODS[1][:-1]


def test_lines_of_code_and_of_logs_are_exact(server):
    for name, text in ("till.py", CODE), ("gate.log", LOG):
        lines = text.splitlines()
        for n in range(1, 290, 7):
            page = next(pages(server, "read", name, line=n, last_line=n + 6, format="text"))
            assert page["text"] == "\n".join(lines[n - 1:n + 6]) and page["line"] == n, (name, n)


def test_the_lines_of_a_workbook_are_the_rows_of_one_sheet(server):
    def sheet(name, count):
        rows = [("Boat", "Fee"), *((f"{name} boat", n) for n in range(2, count))]
        cell = "<table:table-cell><text:p>{}</text:p></table:table-cell>"
        row = f"<table:table-row>{cell * 2}</table:table-row>"
        body = "".join(row.format(*cells) for cells in rows)
        return f'<table:table table:name="{name}">{body}</table:table>'

    spaces = " ".join(f'xmlns:{name}="urn:oasis:names:tc:opendocument:xmlns:{name}:1.0"'
                      for name in ("office", "table", "text"))
    file = io.BytesIO()
    with zipfile.ZipFile(file, "w") as book:
        book.writestr("mimetype", "application/vnd.oasis.opendocument.spreadsheet")
        book.writestr("content.xml", f"<office:document-content {spaces}><office:body>"
                      f"<office:spreadsheet>{sheet('Red', 90)}{sheet('Blue', 200)}{sheet('Tan', 5)}"
                      "</office:spreadsheet></office:body></office:document-content>")
    create(server, "books")
    store(server, "books", {"a.ods": file.getvalue()})
    for section, line, name in (None, 3, "Red"), (None, 150, "Blue"), ("Tan", 3, "Tan"):
        assert read(server, "a.ods", name="books", section=section, line=line) == (
            f"{HEAD}| {name} boat | {line} |\n")


def test_replies_are_bounded_and_lose_nothing(server):
    assert read(server, "till.py", 64, format="text") == CODE[:-1]
    found = list(pages(server, "read", "guide.md", line=3000, expand="block"))
    assert len(found) > 4 and all(p["end"] - p["begin"] <= 16384 for p in found)
    assert HEAD + "".join(p["text"].removeprefix(HEAD) for p in found) == FEES
    assert all(p["text"].startswith(HEAD) for p in found)
    store(server, "notes", {"word.txt": "港" * 900})
    assert read(server, "word.txt", 100, format="text") == "港" * 900


def test_blocks_have_exact_values_pages_and_boxes(server):
    page = next(pages(server, "read", "guide.md", section="Fees", format="blocks", max_bytes=100))
    heading, table, head, row, *_ = page["blocks"]
    assert (page["version"], heading["level"], head["row"], row["parent"]) == (1, 2, "head", 1)
    assert table["cut_after"] and table["columns"][1]["role"] == "amount"
    assert row["cells"][1] == {"column": 1, "text": "$0.50", "type": "number", "value": "0.5",
                               "unit": "$"}
    with tarfile.open(min((HERE / "earlier/documents").glob("*.tar*"))) as archive:
        name = next(name for name in archive.getnames() if name.endswith("lease.pdf"))
        store(server, "notes", {"lease.pdf": archive.extractfile(name).read()})
    blocks = next(pages(server, "read", "lease.pdf", page=2, format="blocks"))["blocks"]
    assert {(b["page"], b["box"]["page"]) for b in blocks} == {(2, 2)} and "Pets" in str(blocks)


def test_a_table_that_goes_on_in_the_next_part_is_one(server):
    rows = [(f"Tern {n}{' navigation' * 60}", n) for n in range(2, 1702)]
    create(server, "csv")
    server.ok("PUT", "/v1/collections/csv/files/a.csv",
              "Boat,Fee\n" + "".join(f"{a},{b}\n" for a, b in rows))
    second = call(server, "documents/show", "a.csv", "csv", offset=1, limit=1)[1]["result"]
    n = second["passages"][0]["line"]
    assert [e["rows"] for e in outline(server, "a.csv", name="csv")] == [1700]
    assert read(server, "a.csv", name="csv", line=n - 2, last_line=n + 2) == HEAD + "".join(
        f"| {a} | {b} |\n" for a, b in rows[n - 4:n + 1])


def test_what_later_parts_repeat_is_shown_once(server):
    create(server, "parts")
    start = f"# Port\n\n## Fees\n\n{HEAD}"
    for n in range(3):
        server.ok("PUT", "/v1/collections/parts/documents", {"documents": [{
            "id": "a", "hash": "1", "part": n, "last": n == 2, "type": "text/markdown",
            "text": f"---\ntitle: Dues\n---\n{start}" + "| Tern | 12 |\n" * 50}]})
    assert [e["name"] for e in outline(server, "a", name="parts")] == ["Port", "Fees", ""]
    assert read(server, "a", name="parts").endswith(start + "| Tern | 12 |\n" * 150)
    assert read(server, "a", 64, name="parts", format="text").count("Port") == 1


def test_wrong_requests_are_told_what_to_mend(server):
    for body, status, said in (
        ({"section": "otes"}, 404, "no section"), ({"page": 1}, 404, "no text"),
        ({"line": 9999}, 404, "no text"), ({"line": 5, "last_line": 4}, 400, "begin before"),
        ({"section": "Fees", "end": 1}, 400, "either"), ({"offset": "1.x"}, 400, "next_offset"),
    ):
        got, reply = call(server, "read", "guide.md", **body)
        assert got == status and said in str(reply), reply
    store(server, "notes", {"new.md": STEPS})
    offset = next(pages(server, "read", "new.md", max_bytes=100))["next_offset"]
    server.ok("PUT", "/v1/collections/notes/documents",
              {"documents": [{"id": "new.md", "text": "", "allow_empty": True}]})
    assert call(server, "read", "new.md", offset=offset)[0] == 409
    assert (read(server, "new.md"), outline(server, "new.md")) == ("", [])


def test_a_filter_hides_single_chunks(server):
    rest = {"must_not": [{"key": "chunk", "range": {"gte": 1, "lte": 70}}]}
    text = read(server, "guide.md", 9000, filter=rest)
    assert "rope 60" not in text and "Tern 9 " not in text and text.endswith(SECTIONS[4])
    assert "filtered out" in call(server, "outline", "guide.md", filter=rest)[1]["warning"]


def test_a_hidden_document_is_refused_like_a_missing_one(mock, tmp_path):
    with Shoald(tmp_path / "data", args=["--provider", mock.url, "--api-key",
                                         OPERATOR["api-key"]]) as server:
        until(lambda: server.ok("GET", "/v1/status", headers=OPERATOR)["models"], [server])
        create(server, "notes", OPERATOR, sharding_method="custom")
        keys = {"red": {"api-key": token({"access": [
            {"collection": "notes", "access": "rw", "payload": {"team": "red"}}]})}}
        for name in "ada", "bo":
            server.ok("PUT", "/collections/notes/shards", {"shard_key": name}, headers=OPERATOR)
            server.ok("PUT", f"/v1/tenants/{name}", {}, headers=OPERATOR)
            made = server.ok("POST", f"/v1/tenants/{name}/keys", {}, headers=OPERATOR)
            keys[name] = {"api-key": made["key"]}
        other = {"must": [{"key": "document", "match": {"value": "b.md"}}]}

        def refusals():
            replies = [call(server, route, "a.md", offset=offset, **scope)
                       for route in ("read", "outline") for offset in (None, "0.1.2")
                       for scope in ({"headers": keys["bo"]}, {"headers": keys["red"]},
                                     {"headers": OPERATOR, "filter": other},
                                     {"headers": OPERATOR, "shard_key": "bo"})]
            return {(status, str(reply["status"])) for status, reply in replies}

        [missing] = refusals()
        store(server, "notes", {"a.md": "Ours."}, OPERATOR, shard_key="ada")
        store(server, "notes", {"a.md": "Hers."}, keys["ada"], shard_key="ada")
        assert refusals() == {missing} and missing[0] == 404
        store(server, "notes", {"a.md": "Red."}, keys["red"], shard_key="ada")
        assert [read(server, "a.md", headers=key) for key in (OPERATOR, keys["ada"], keys["red"])
                ] == ["Ours.\n", "Hers.\n", "Red.\n"]
        assert cli(server, "read", "notes", "a.md", "--tenant", "ada", "--consistency", "majority",
                   "--key", OPERATOR["api-key"]) == "Hers.\n"


def test_strict_mode_counts_each_request(server):
    create(server, "strict", strict_mode_config={"enabled": True, "read_rate_limit": 2})
    store(server, "strict", {"a.md": STEPS})
    assert [call(server, route, "a.md", "strict")[0] for route in ["read", "outline"] * 2] == [
        200, 200, 429, 429]


def test_the_command_line_and_an_assistant_read(server):
    def use(tool, **arguments):
        result = call_tool(server, tool, {"collection": "notes", **arguments})
        return result.get("structuredContent") or result["content"][0]["text"].splitlines()

    assert cli(server, "read", "notes", "till.py", "--format", "text") == CODE
    last = cli(server, "outline", "notes", "guide.md").split()[-1]
    assert cli(server, "read", "notes", "guide.md", "--bytes", last) == SECTIONS[4]
    assert "--lines 10-20" in cli(server, "read", "notes", "guide.md", "--lines", "3..4", code=2)
    hit = use("search", text="Tie rope 60 to the bollard")["passages"][0]
    place = {key: hit[key] for key in ("document", "begin", "end")}
    assert use("read", **place, expand="block")[1:] == STEPS.splitlines()
    assert [line.strip() for line in use("outline", document="till.py", depth=9)[1:]] == [
        "{name} L{line}-{last_line}".format(**entry) for entry in outline(server, "till.py")
    ]
    stored = "\n".join(p["text"] for p in use("get_document", document="till.py")["passages"])
    assert set(stored.splitlines()) == set(CODE.splitlines())
    table, _ = use("tables")
    assert use("sql", query=f'SELECT count(*) FROM "{table.split(":")[0]}"')[1:] == ["[3000]"]


@pytest.mark.skipif(SLOWDOWN > 1, reason="Python would need the sanitizer, too")
@pytest.mark.parametrize("front", ["http", "nng", "embedded"])
def test_python_reads_what_it_has_found(server, mock, front, tmp_path, monkeypatch):
    monkeypatch.setenv("SHOAL_LIBRARY", os.environ["SHOAL_LIB_DIR"] + "/libshoal-embedded.so")
    monkeypatch.syspath_prepend(HERE.parents[1] / "python")
    monkeypatch.setattr("sys.dont_write_bytecode", True)
    monkeypatch.chdir(tmp_path)
    shoal, aio = map(importlib.import_module, ["shoal", "shoal.aio"])
    fees = f"## Fees\n\n{HEAD}| Tern | 12 |\n| Skua | 30 |\n"
    (tmp_path / "a.md").write_text(f"{SECTIONS[1]}\n{fees}")
    url = {"http": f"http://{server.http}", "nng": server.nng.replace("tcp", "shoal")}.get(front)
    own = {} if url else {"providers": mock.url, "local_models": False}
    with shoal.open(url or "data", **own) as db:
        notes = db[front]
        notes.ingest("a.md")
        assert notes.read(notes.outline("a.md")[1]) == fees
        assert notes.read(notes.search("rope 60")[0], expand="section") == SECTIONS[1]
        assert notes.read(notes.grep("rope 60")[0], expand="block") == STEPS
        assert asyncio.run(aio.AsyncCollection(notes).read("a.md", section="Fees")) == fees
        blocks = notes.blocks("a.md", max_bytes=2000)
        assert blocks[blocks[-1]["parent"]]["kind"] == "table"
        [table] = notes.tables()
        with pytest.warns(match="first 1 rows"):
            found = notes.sql(f'SELECT fee AS f FROM "{table["name"]}"', limit=1)
        assert found == [(12,)] and found.rows() == [{"f": 12}]
