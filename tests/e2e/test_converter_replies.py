"""Docling and Tika: a stand-in plays back their recorded replies (converters/README.md)."""

import base64
import copy
import http.server
import json
import threading
from collections.abc import Iterator
from pathlib import Path
from typing import Any, ClassVar

import pytest
from converters.record import DOCLING_OPTIONS
from provider import Provider, whole
from shoald import Shoald, until

FOLDER = Path(__file__).parent / "converters"
SERVERS = ["docling", "tika3", "tika4"]
RECORDED = {server: json.loads((FOLDER / f"{server}.json").read_text()) for server in SERVERS}
SIGN_IN = ('<html xmlns="http://www.w3.org/1999/xhtml"><body><div class="page">'
           "<p>Please sign in.</p></div></body></html>")


class Player(http.server.BaseHTTPRequestHandler):
    """Answers only the request that comes next in the recording."""

    coming: ClassVar[list[dict[str, Any]]] = []
    requests: ClassVar[list[tuple[Any, bytes]]] = []

    def log_message(self, *_: Any) -> None:
        pass

    def do_GET(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.requests.append((self.headers, body))
        said = self.coming[0] if self.coming else {}
        if (said.get("method"), f"/in{said.get('path')}?a=1") != (self.command, self.path):
            whole(404, b"")(self)
            return
        del self.coming[0]
        fields = {"Content_Type": said["type"]} if said["type"] else {}
        whole(said["status"], said["body"].encode(), **fields)(self)

    do_PUT = do_POST = do_GET


class Rig:
    def __init__(self, server: Shoald) -> None:
        self.server, self.count = server, 0

    def ok(self, method: str, rest: str, body: Any = None) -> Any:
        return self.server.ok(method, f"/v1/collections/c{self.count}{rest}", body)

    def put(self, server: str, name: str, replies: Any = None, data: bytes = b"") -> Any:
        """Returns the document, in a collection of its own."""
        self.count += 1
        self.ok("PUT", "", {"embedder": "word-embed"})
        Player.coming[:] = replies or RECORDED[server][name]
        Player.requests.clear()
        self.ok("PUT", f"/files/{server}-{name}", data or (FOLDER / "files" / name).read_bytes())
        document = self.ok("GET", f"/documents/{server}-{name}")
        document["warned"] = " ".join(document.get("warnings", []))
        document["said"] = "\n".join(passage["text"] for passage in document["passages"])
        return document

    def convert(self, server: str, name: str, replies: Any = None, data: bytes = b"") -> Any:
        document = self.put(server, name, replies, data)
        assert "converter=" in document["reader"] and Player.coming == [], document["warned"]
        return document

    def page(self, document: Any, number: int) -> str:
        return json.dumps(self.ok("POST", "/read", {"document": document["id"], "page": number}))


@pytest.fixture(scope="module")
def rig(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Rig]:
    player = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Player)
    threading.Thread(target=player.serve_forever, args=(0.05,), daemon=True).start()
    url = f"http://127.0.0.1:{player.server_port}/in"
    converters = [f"docling-slow* timeout=1 {url}/v1/convert/source?a=1",
                  f"docling* key-env=SECRET {url}/v1/convert/source?a=1",
                  f"tika* key-env=SECRET {url}/tika?a=1", f"markdown* {url}/md?a=1"]
    with Provider() as provider, Shoald(
            tmp_path_factory.mktemp("replies"), env={"SECRET": "hush"},
            args=["--models", "off", "--provider", f"{provider.url},embedder=word-embed",
                  *(f"--converter={c}" for c in converters)]) as server:
        until(lambda: server.ok("GET", "/v1/status")["providers"][0]["up"], [server])
        yield Rig(server)
    player.shutdown()


def recording(server: str, name: str) -> tuple[list[dict[str, Any]], Any]:
    """Returns a copy, and the JSON of its last reply, for with_result()."""
    replies = copy.deepcopy(RECORDED[server][name])
    return replies, json.loads(replies[-1]["body"])


def with_result(replies: list[dict[str, Any]], result: Any) -> list[dict[str, Any]]:
    return [*replies[:-1], replies[-1] | {"body": json.dumps(result)}]


def passage_with(document: Any, words: str) -> Any:
    [passage] = [p for p in document["passages"] if words in p["text"]]
    return passage


@pytest.mark.parametrize("server", SERVERS)
def test_the_request_is_the_recorded_one(rig: Rig, server: str) -> None:
    rig.convert(server, "report.pdf")
    file = (FOLDER / "files" / "report.pdf").read_bytes()
    fields, body = Player.requests[0]
    if server == "docling":
        assert json.loads(body) == {"options": DOCLING_OPTIONS, "sources": [
            {"kind": "file", "filename": "document.pdf",
             "base64_string": base64.b64encode(file).decode()}]}
        assert {fields["X-Api-Key"] for fields, _ in Player.requests} == {"hush"}
    else:
        assert (body, fields["Accept"]) == (file, "application/json")
        assert fields["Authorization"] == "Bearer hush"


@pytest.mark.parametrize("name", ["report.pdf", "deck.pptx", "sales.xlsx", "letter.docx",
                                  "mail.eml"])
@pytest.mark.parametrize("server", SERVERS)
def test_title_and_metadata_are_those_of_the_own_reader(rig: Rig, server: str, name: str) -> None:
    own = rig.put("own", name, [{}])
    converted = rig.convert(server, name)
    assert own["metadata"]["author"].startswith("Ada Marsh")
    assert converted["metadata"] == own["metadata"]
    assert converted["title"].replace(server, "own") == own["title"]


@pytest.mark.parametrize("server", ["tika3", "tika4"])
def test_tika_gives_the_metadata_of_a_kind_that_shoal_cannot_read(rig: Rig, server: str) -> None:
    document = rig.convert(server, "odd.bin", RECORDED[server]["report.pdf"], b"\0\1\2\3" * 50)
    assert document["title"] == "Harbour report" and document["warned"] == ""
    assert document["metadata"] == {"author": "Ada Marsh", "date": "2024-03-05"}


def test_a_file_without_text_keeps_its_metadata(rig: Rig) -> None:
    blank = (FOLDER / "files" / "report.pdf").read_bytes().replace(b"/Contents", b"/Cxntents")
    document = rig.convert("docling", "report.pdf", data=blank)
    assert (document["title"], document["metadata"]["author"]) == ("Harbour report", "Ada Marsh")


@pytest.mark.parametrize("server", SERVERS)
def test_empty_pages_count(rig: Rig, server: str) -> None:
    document = rig.convert(server, "report.pdf")
    assert document["pages"] == 5 and document["warned"] == ""
    assert "lighthouse" in rig.page(document, 2) and "ferry" not in rig.page(document, 2)
    assert "ferry" in rig.page(document, 4) and "lighthouse" not in rig.page(document, 4)


def test_docling_gives_boxes(rig: Rig) -> None:
    own, converted = (
        [box for passage in document["passages"] for box in passage["boxes"]]
        for document in (rig.put("own", "report.pdf", [{}]), rig.convert("docling", "report.pdf")))
    assert len(own) == 2 and converted == [pytest.approx(box, abs=0.01) for box in own]


@pytest.mark.parametrize("server", SERVERS)
def test_slides_have_their_numbers_titles_and_notes(rig: Rig, server: str) -> None:
    """Tika lists these slides as 3, 4, 5, 1, 2."""
    document = rig.convert(server, "deck.pptx")
    for words, page in ("crane lifts", 1), ("inspection", 1), ("Channel", 3), ("tug", 4):
        assert [n for n in (1, 3, 4) if words in rig.page(document, n)] == [page]
    for words, heading in ("dredger", "Dredging"), ("tug", "Slide 4"):
        assert heading in json.dumps(passage_with(document, words))
    assert "pilot" not in document["said"] and "hidden" in document["warned"]


def test_slides_that_only_tika_can_read_get_no_wrong_number(rig: Rig) -> None:
    document = rig.convert("tika3", "odd.key", RECORDED["tika3"]["deck.pptx"], b"\0\1\2\3" * 50)
    assert "dredger" in document["said"] and not any(p.get("page") for p in document["passages"])
    assert "not known, and hidden slides" in document["warned"]


@pytest.mark.parametrize("server", SERVERS)
def test_sheets_keep_their_names_and_stay_apart(rig: Rig, server: str) -> None:
    document = rig.convert(server, "sales.xlsx")
    [table] = rig.ok("POST", "/tables", {})["tables"]
    sums = {s["sheet"]: rig.ok("POST", "/sql", {"query": f"SELECT sum(amount) FROM {s['table']}"})
            ["rows"] for s in table["sources"]}
    assert sums == {"Sales 2023": [[150]], "Sales 2024": [[195]]} and not table.get("unconfirmed")
    assert "777" not in document["said"] and "hidden" in document["warned"]


@pytest.mark.parametrize("server", SERVERS)
def test_text_arrives_as_it_is_shown(rig: Rig, server: str) -> None:
    document = rig.convert(server, "letter.docx")
    for words in ("The volume is a*b*c, and it is never rounded. Причал открыт.", "HB-2291",
                  "Pay the fee.", "Quay: North | Boat: Tern <A&B> | Fee: 12"):
        assert words in document["said"]
    assert "surveyor" not in document["said"] and document["warned"] == ""
    if server == "docling":
        assert "2. Pay the fee." in document["said"]
        assert "Quay: North | Boat: Gull" in document["said"]


@pytest.mark.parametrize("server", ["tika3", "tika4"])
def test_a_mail_has_its_sender_and_its_attachments(rig: Rig, server: str) -> None:
    document = rig.convert(server, "mail.eml")
    for words in "From: Ada Marsh <ada@example.org>", "To: bo@example.org", "shed", "ferry":
        assert words in document["said"]
    assert "report.pdf" in json.dumps(passage_with(document, "lighthouse"))
    assert 'all of the attachment "damaged.pdf"' in document["warned"]
    assert "hunter22" not in document["said"] and document["warned"].count("holds secrets") == 2


def refusal(rig: Rig, server: str, replies: Any) -> str:
    document = rig.put(server, "report.pdf", replies)
    assert "converter=" not in document["reader"] and "ferry" in document["said"]
    assert "sign in" not in document["said"] and "without its converter" in document["warned"]
    return str(document["warned"])


@pytest.mark.parametrize("server", SERVERS)
def test_a_file_that_the_converter_cannot_read_is_a_failure(rig: Rig, server: str) -> None:
    """All three answer with the status 200."""
    assert "could not read" in refusal(rig, server, RECORDED[server]["damaged.pdf"])


# The replies below are not recorded: they are made from the recordings, or made up.

def test_docling_numbers_slides_whose_items_have_no_page(rig: Rig) -> None:
    """It answers so for OpenDocument."""
    replies, result = recording("docling", "deck.pptx")
    for text in result["document"]["json_content"]["texts"]:
        text["prov"] = []
    document = rig.convert("docling", "deck.pptx", with_result(replies, result))
    assert [passage_with(document, words)["page"] for words in ("crane", "tug")] == [1, 4]


def test_tika_s_comments_on_slides_are_left_out(rig: Rig) -> None:
    replies, result = recording("tika3", "deck.pptx")
    result[0]["X-TIKA:content"] = result[0]["X-TIKA:content"].replace(
        "<p>Mention", '<p class="slide-comment"><b>Bo</b>Too dull.</p><p>Mention')
    said = rig.convert("tika3", "deck.pptx", with_result(replies, result))["said"]
    assert "inspection" in said and "dull" not in said


@pytest.mark.parametrize("kind, body", [
    ("text/html", SIGN_IN), ("", SIGN_IN), ("application/json", SIGN_IN),
    ("application/json", '{"error": "Please sign in."}'), ("application/json", '["sign in"]')])
@pytest.mark.parametrize("server, step", [("tika3", 0), ("docling", 0), ("docling", 1),
                                          ("docling", -1), ("markdown", 0)])
def test_a_reply_that_is_no_conversion_is_a_failure(rig: Rig, server: str, step: int, kind: str,
                                                    body: str) -> None:
    replies = [{"method": "PUT", "path": "/md", "status": 200}]
    if server != "markdown":
        replies, _ = recording(server, "report.pdf")
    replies[step] |= {"type": kind, "body": body}
    refusal(rig, server, replies)


def test_a_part_of_a_file_is_a_failure(rig: Rig) -> None:
    replies, result = recording("docling", "report.pdf")
    assert "only a part" in refusal(
        rig, "docling", with_result(replies, result | {"status": "partial_success"}))
    replies, [result] = recording("tika3", "report.pdf")
    assert "only a part" in refusal(rig, "tika3", with_result(
        replies, [result | {"X-TIKA:EXCEPTION:write_limit_reached": "true"}]))


def test_a_job_outlasts_a_failed_poll_but_not_its_own_failure_or_the_timeout(rig: Rig) -> None:
    submitted, *_, done, result = RECORDED["docling"]["report.pdf"]

    def state(status: str) -> dict[str, Any]:
        return done | {"body": done["body"].replace("success", status)}

    rig.convert("docling", "report.pdf",
                [submitted, state("started"), done | {"status": 502}, done, result])
    assert "job has failed" in refusal(rig, "docling", [submitted, state("failure")])
    assert "status 404" in refusal(rig, "docling", [submitted])
    assert "in time" in refusal(rig, "docling-slow", [submitted, *[state("started")] * 99])


def cell(text: str, row: int, column: int, width: int = 1) -> dict[str, Any]:
    return {"text": text, "start_row_offset_idx": row, "end_row_offset_idx": row + 1,
            "start_col_offset_idx": column, "end_col_offset_idx": column + width,
            "column_header": row == 0}


def test_a_table_of_several_parts_keeps_its_head_and_rows(rig: Rig) -> None:
    replies, result = recording("docling", "sales.xlsx")
    rows = [("Item", "Amount"), *((f"r{n}" + " " * 500 + "x", "1") for n in range(2500))]
    result["document"]["json_content"]["tables"][0]["data"] = {
        "num_rows": len(rows), "num_cols": 2,
        "table_cells": [cell(row[k], n, k) for n, row in enumerate(rows) for k in (0, 1)]}
    rig.convert("docling", "sales.xlsx", with_result(replies, result))
    tables = rig.ok("POST", "/tables", {})["tables"]
    assert [source["rows"] for table in tables for source in table["sources"]
            if source["sheet"] == "Sales 2023"] == [2500], tables


def test_docling_s_other_items_arrive_and_a_loop_ends(rig: Rig) -> None:
    replies, result = recording("docling", "report.pdf")
    tree = result["document"]["json_content"]
    first = tree["texts"][0]

    def add(kind: str, label: str, **members: Any) -> dict[str, str]:
        tree.setdefault(kind, []).append({"label": label, "prov": first["prov"], **members})
        return {"$ref": f"#/{kind}/{len(tree[kind]) - 1}"}

    caption = add("texts", "caption", text="Figure 1: Tides")
    tree["body"]["children"] = [
        add("texts", "page_header", text="Running head", content_layer="furniture"),
        add("texts", "formula", text="", orig="h = a + b"),
        add("pictures", "picture", captions=[caption], children=[
            caption, add("texts", "text", text="High"), add("texts", "text", text="Low")]),
        add("field_items", "field_item", children=[
            add("texts", "field_key", text="Insured"), add("texts", "checkbox_selected", text="")]),
        add("tables", "table", footnotes=[add("texts", "footnote", text="Without tax.")],
            data={"num_rows": 3, "num_cols": 2, "table_cells": [
                cell("Boat", 0, 0), cell("Fee", 0, 1), cell("Tern", 1, 0, width=2),
                cell("12", 1, 1), cell("Gull", 2, 0), cell("15", 2, 1)]}),
        add("groups", "section", children=[{"$ref": "#/groups/0"}, {"$ref": "#/texts/0"}])]
    document = rig.convert("docling", "report.pdf", with_result(replies, result))
    for words in ("h = a + b", "Figure 1: Tides", "High Low", "Insured ☒", "Boat: Tern | Fee: 12",
                  "Without tax.", "lighthouse"):
        assert document["said"].count(words) == 1, words
    assert "Running head" not in document["said"]
    assert passage_with(document, "Tern")["boxes"]
    tree["body"]["children"].append({"$ref": "#/texts/999"})
    refusal(rig, "docling", with_result(replies, result))
    del tree["body"]["children"][-1], tree["tables"][0]["data"]["num_rows"]
    refusal(rig, "docling", with_result(replies, result))
