"""Hits, lines, answers and tables on a terminal. No model runs: the folder is searched by its
words, and a mock stands for the servers of other versions and for a language model."""

import http.server
import json
import re
import threading

import pytest
from screen import COLOUR, Shell, width

HARBOUR = ("# Harbour\n\nThe harbour was rebuilt after the great storm, and has been run by the "
           "town ever since that winter.\n\nThe mooring fee is 14 euros.\n\nDogs stay on a lead.\n")
BOATS = ("Boat,Owner,Berth,Remark\nTern,Ada,7,Needs a new mast before the regatta in the autumn\n"
         "海鸥,Bo,112,Sold\nPuffin,Cy,30,\n")
CODE = ("package db\n\n// Wait so long between two runs.\nconst DefaultSyncInterval = 5\n\n"
        "func run() {\n\tsleep(DefaultSyncInterval)\n}\n")
CONTROLS = "\x1b]0;title\x07 \x1b[2J \x9b31m \u202e \x08"
CONTROL = re.compile("[\x00-\x08\x0b-\x1f\x7f-\x9f\u202e]")


@pytest.fixture(scope="module")
def shell(tmp_path_factory):
    made = Shell(tmp_path_factory.mktemp("hits"), SHOALD_MODELS="off")
    made.write("notes/harbour.md", HARBOUR)
    made.write("notes/boats/rent 1.txt",
               "Garages are dear.\n\nThe Garage rent is 45 or 120 euros.\n")
    made.write("notes/boats/list.csv", BOATS)
    made.write("notes/db.go", CODE)
    made.write("notes/lighthouse.txt", "灯塔每天晚上八点亮灯，" * 12 + "\n")
    made.write("notes/odd\x1b[7m.py", f"walrus = '{CONTROLS}'\n")
    made.write("letters/ada.txt", "Ada has paid the rent.\n")
    yield made
    made.piped("folders", "stop")


def test_a_hit_shows_its_match_and_its_line(shell):
    shown = shell.shown("search", "./notes", "What are the mooring fees?")
    assert re.fullmatch(r"notes/harbour.md:5 § Harbour( +\(fits \d+ %\))?", shown.lines[0])
    assert shown.lines[1:3] == ["    The mooring fee is 14 euros.", "    Dogs stay on a lead."]
    assert shown.matches == ["mooring", "fee"]
    assert shown.links[0] == f"file://{shell.home}/notes/harbour.md#5"


def test_a_hit_among_small_sections_names_its_own(shell):
    shell.write("club/rules.md", "# Club\n\n## Keys\n\nAsk the warden.\n\n## Showers\n\n"
                "A token buys five minutes.\n\n## Pets\n\nCats are welcome.\n")
    for question in "token", "showers":
        head, *lines = shell.shown("search", "./club", question).lines
        assert head.startswith("club/rules.md:9 § Club > Showers")
        assert lines == ["    A token buys five minutes."]


def test_weak_hits_are_counted(shell):
    shell.write("log/best.txt", "The crane lifts a mast weekly.\n")
    for number in range(4):
        shell.write(f"log/{number}.txt", f"Bin {number} is emptied weekly.\n")
    shown = shell.shown("search", "./log", "crane lifts mast weekly")
    assert len(shown.links) == 3 and "2 weak hits are left out; --limit 5" in shown.notes
    assert len(shell.shown("search", "./log", "crane lifts mast weekly", "-m5").links) == 5


def test_code_has_its_numbers_and_marks_parts_of_names(shell):
    shown = shell.shown("search", "./notes", "sync interval")
    assert "    4  const DefaultSyncInterval = 5" in shown.lines
    assert "SyncInterval" in shown.matches


@pytest.mark.parametrize(("cwd", "folders", "paths"), [
    ("notes", ["."], ["boats/rent 1.txt"]),
    ("notes/boats", [".."], ["rent 1.txt"]),
    ("letters", ["../notes/boats"], ["../notes/boats/rent 1.txt"]),
    ("notes", [".", "../letters"], ["../letters/ada.txt", "boats/rent 1.txt"])])
def test_paths_open_from_the_current_directory(shell, cwd, folders, paths):
    assert sorted(shell.shown("--files", "grep", *folders, "rent", cwd=cwd).lines) == paths
    found = shell.shown("search", *folders, "rent", cwd=cwd).text
    assert sorted(re.findall(r"^(\S.*):\d+", found, re.MULTILINE)) == paths
    assert "rent" in shell.piped("read", *folders, paths[0], cwd=cwd).text


def test_grep_names_a_file_once_and_marks_each_match(shell):
    shown = shell.shown("--regex", "--ignore-case", "grep", "./notes",
                        r"garage\w*|\d+ (or|euros\.$)", "--include", "*.txt")
    assert shown.lines == ["notes/boats/rent 1.txt", "1:Garages are dear.",
                           "3:The Garage rent is 45 or 120 euros."]
    assert shown.matches == ["Garages", "Garage", "45 or", "120 euros."]
    assert shown.links[-1].endswith("/rent%201.txt#3")
    assert shell.shown("--regex", "grep", "./notes", "^Ga|^ra|x*").matches.count("ra") == 0


def test_a_pipe_and_json_keep_their_form(shell):
    assert shell.piped("grep", ".", "Garage r", cwd="notes").raw == (
        "notes/boats/rent 1.txt:3:The Garage rent is 45 or 120 euros.\n")
    rows = shell.piped("search", "./notes", "mooring").lines
    assert rows[0].split() == ["FITS", "DOCUMENT", "SECTION", "TEXT"]
    assert "notes/harbour.md, line 3" in rows[1] and "great storm" in rows[1]
    assert set(json.loads(shell.shown("--json", "grep", "./notes", "Garage r").raw)) == {
        "document", "line", "text"}
    assert "excerpt" not in shell.shown("--json", "search", "./notes", "mooring").raw
    assert "| Puffin | Cy | 30 | |" in shell.piped("read", "./notes/boats/list.csv").lines


TABLE = ["Boat    Owner  Berth  Remark",
         "------  -----  -----  ----------------------------",
         "Tern    Ada        7  Needs a new mast before the",
         "                      regatta in the autumn",
         "海鸥    Bo       112  Sold",
         "Puffin  Cy        30"]


def test_tables_have_columns(shell):
    assert shell.shown("read", "./notes", "boats/list.csv", columns=50).lines[-6:] == TABLE
    found = shell.shown("search", "./notes", "Tern mast", columns=52)
    assert [line[4:] for line in found.lines[1:]] == [line[:4] + line[6:] for line in TABLE[:4]] + [
        "海鸥  Bo       112  Sold"]
    assert found.matches == ["Tern", "mast"]
    narrow = shell.shown("read", "./notes", "boats/list.csv", columns=24).lines
    assert narrow[-3:] == ["Boat    Puffin", "Owner   Cy", "Berth   30"]


@pytest.mark.parametrize("columns", [25, 41])
def test_text_is_wrapped_and_never_cut(shell, columns):
    for question, whole in [("灯塔", "灯塔每天晚上八点亮灯，" * 12), ("storm", "eversincethatwinter.")]:
        shown = shell.shown("search", "./notes", question, columns=columns)
        assert max(map(width, shown.lines)) <= columns
        assert whole in "".join(shown.text.split()) and question in shown.matches


def test_colours_and_links_can_be_turned_off(shell):
    for command in ("search", "grep", "ask"):
        plain = shell.shown(command, "./notes", "mooring fee", NO_COLOR="1")
        assert not COLOUR.search(plain.raw) and plain.links and "14 euros" in plain.text
        assert "\x1b" not in shell.shown(command, "./notes", "mooring fee", TERM="dumb").raw


@pytest.mark.parametrize("words", [
    ["search", "./notes", "walrus"], ["grep", "./notes", "walrus"], ["ask", "./notes", "walrus"],
    ["read", "./notes", "odd\x1b[7m.py"], ["--format", "text", "read", "./notes", "odd\x1b[7m.py"]])
def test_no_control_character_of_a_document_reaches_the_terminal(shell, words):
    shown = shell.shown(*words, TERM="dumb")
    assert "walrus" in shown.raw and not CONTROL.search(shown.raw)


def test_json_on_a_terminal_escapes_all_control_characters(shell):
    shown = shell.shown("--json", "grep", "./notes", "walrus").raw
    assert "\x9b" not in shown and "\x9b" in json.loads(shown)["text"]


def test_an_answer_of_rows_is_one_table(shell):
    shown = shell.shown("ask", "./notes", "Which boats have a berth over 20?")
    assert re.search(r"^    Puffin +Cy +30 +\[1\]$", shown.text, re.MULTILINE), shown.text
    assert shown.text.count("Puffin") == 1 and "Owner: " not in shown.text


def test_a_citation_has_the_line_of_its_quote(shell):
    words = "ask", "./notes", "Which boats have a berth over 100?"
    citation = shell.shown(*words).text.partition("\n[1] ")[2].partition("Sources:")[0]
    assert citation.startswith("notes/boats/list.csv:3") and "Tern" not in citation
    assert re.search(r"\n\[1\] .*\n +notes/boats/list.csv, line 3 .*#3\n", shell.piped(*words).text)


PASSAGE = {"number": 1, "document": "rules", "title": "Rules", "section": "", "line": 3,
           "relevance": 0.9, "score": 0.5, "begin": 0, "end": 0,
           "text": "Swimming is not allowed anywhere in the basin. " * 5
                   + "The gate opens\nat six. It closes at ten."}
TOKENS = ["The gate opens at six. [1]", " It stays open for the whole day [1].",
          "\n\n```\nopen --gate north --and-keep-it-open\n```"]

PASSAGE["excerpt"] = {"begin": PASSAGE["text"].index("The gate"), "end": len(PASSAGE["text"]),
                      "keywords": "gate open"}
UNSURE = "I am not sure of an answer. The sources may have it."
GATE, DOGS, FEES = "The gate opens at six.", "Dogs stay on a lead.", "A berth costs 14 euros."
HITS = [{**PASSAGE, "id": name, "document": name, "title": name, "text": text, "quote": text,
         "excerpt": {"begin": 0, "end": len(text)}}
        for name, text in [("a", f"{DOGS} {FEES}"), ("b", f"Ring twice. {GATE} Mind the step."),
                           ("c", f"Cats may roam. {DOGS} Bring a bag.")]]


def reply(text, cited=None, notes=(), writing=False, sentences=(), **done):
    """Returns the events of an answer that quotes GATE of the second hit, or abstains."""
    first = {"type": "passages", "passages": [HITS[1], HITS[0]], "sources": HITS}
    quotes = [{"text": cited, "quote": GATE, "passage": 1}] if cited else []
    return [{**first, "writing": writing},
            *({"type": "token", "text": t, "unsure": text == UNSURE}
              for t in [text, *(f"\n\n{note}" for note in notes)]),
            {"type": "citations", "citations": [{**HITS[1], "quote": GATE}] if cited else [],
             "sentences": [*quotes, *sentences]},
            {"type": "done", "abstained": not cited, "notes": notes, "step": "read",
             "verdict": "unverified" if cited else "no_answer", **done}]


REPLIES = {
    "abstains": reply(UNSURE, notes=["(A note.)"], unsure=True),
    "refuses": reply(UNSURE, writing=True, unsure=True),
    "fails": reply("There is no answer, since the language model has failed."),
    "quotes": reply(GATE, GATE, unsure=True),
    "is sure": reply(GATE, GATE, verdict="verified", timings={"embed_ms": 1.5}),
    "adds up": reply(f"{GATE} [1]\n\nSum of Fee: 245 [2]", GATE,
                     sentences=[{"text": "Sum of Fee: 245", "passage": 2, "cells": [{}]}]),
}


class Server(http.server.BaseHTTPRequestHandler):
    """It gives prepared replies, so that their layout can be tested without a model."""

    def log_message(self, *_):
        pass

    def do_POST(self):
        request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        if request.get("question") in REPLIES:
            self.stream(REPLIES[request["question"]])
        elif self.path.endswith("/ask"):
            cited = {**PASSAGE, "quote": "The gate opens\nat six. It closes at ten."}
            events = [{"type": "passages", "passages": [PASSAGE]},
                      *({"type": "token", "text": text} for text in TOKENS),
                      {"type": "citations", "citations": [cited]},
                      {"type": "done", "verdict": "verified", "model": "tiny", "place": "worker",
                       "generated": False, "warning": "2 files were left out"}]
            self.stream(events)
        else:
            last = request.get("offset")
            lines = [{"document": "rules", "line": 9 if last else 8, "text": "The gate opens"}]
            result = {"passages": [PASSAGE], "lines": lines,
                      "next_offset": None if last else "1"}
            self.send(200, json.dumps({"result": result, "warning": "2 files were left out"}))

    def stream(self, events):
        self.send(200, "".join(f"data: {json.dumps(e)}\n\n" for e in events), "text/event-stream")

    def send(self, status, body, kind="application/json"):
        self.send_response(status)
        self.send_header("Content-Type", kind)
        self.send_header("Content-Length", len(body))
        self.end_headers()
        self.wfile.write(body.encode())


@pytest.fixture(scope="module")
def prepared():
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Server) as server:
        threading.Thread(target=server.serve_forever, args=[0.01], daemon=True).start()
        yield ["--url", f"http://127.0.0.1:{server.server_port}"]
        server.shutdown()


def test_a_warning_is_shown_once_behind_hits_and_lines(shell, prepared):
    found = shell.shown(*prepared, "search", "town", "When does the gate open?")
    assert found.lines[0] == "rules:3 § Rules  (fits 90 %)" and found.matches == ["gate", "opens"]
    assert found.text.count("Swimming") < 5
    lines = shell.shown(*prepared, "grep", "town", "gate")
    assert lines.lines == ["rules", "8:The gate opens", "9:The gate opens"]
    assert found.notes == lines.notes == "shoal: 2 files were left out\n"


def test_an_answer_is_not_repeated_by_its_citation(shell, prepared):
    shown = shell.shown(*prepared, "ask", "town", "When does the gate open?", columns=32)
    assert shown.lines == ["The gate opens at six. [1] It", "stays open for the whole day",
                           "[1].", "", "    open --gate north --and-keep-it-open", "",
                           "[1] rules:3 § Rules", "    It closes at ten."]
    assert shown.notes == "shoal: 2 files were left out\n"
    assert "after asking tiny at worker" in shell.piped(*prepared, "ask", "town", "When?").text


def test_an_unsure_reply_leads_with_the_best_passage(shell, prepared):
    assert shell.shown(*prepared, "ask", "town", "abstains").lines == [
        "a:3", f"    {DOGS} {FEES}", "    (best match, not a verified answer)", "", "(A note.)", "",
        "Other sources:", "b:3", f"    Ring twice. {GATE} Mind the step.", "",
        "c:3", "    Cats may roam.", "    [...]", "    Bring a bag."]
    piped = shell.piped(*prepared, "ask", "town", "abstains").text
    assert piped.startswith(f"{UNSURE}\n\n(A note.)\n\nSources:\n- a  (score 0.500)")
    assert piped.count(DOGS) == 2


@pytest.mark.parametrize(("question", "cited"), [("is sure", GATE), ("quotes", HITS[1]["text"])])
def test_a_pipe_gets_each_source_once(shell, prepared, question, cited):
    piped = shell.piped(*prepared, "ask", "town", question).text
    citation, _, sources = piped.partition("Sources:")
    assert "\n[1] b" in citation and f'    "{cited}"\n' in citation
    assert [line[:3] for line in sources.splitlines() if line.startswith("- ")] == ["- a", "- c"]


def test_timings_are_printed_only_when_asked(shell, prepared):
    ask = [*prepared, "ask", "town", "is sure"]
    assert "embed" not in shell.piped(*ask).text
    assert "embed 1.5 ms" in shell.piped(*ask, "--verbose").text


@pytest.mark.parametrize(("question", "first", "wanted"), [
    ("refuses", "Sources:", "no answer was confirmed"), ("fails", "a:3", "model has failed"),
    ("quotes", "[1] b:3", "not a verified answer)"),
    ("is sure", GATE, "\n[1] b:3\n"), ("adds up", f"{GATE} [1]", "Sum of Fee: 245")])
def test_no_reply_has_an_apology_a_percentage_or_a_repeat(shell, prepared, question, first, wanted):
    shown = shell.shown(*prepared, "ask", "town", question)
    assert shown.lines[0] == first and wanted in shown.text
    assert [shown.text.count(sentence) for sentence in (GATE, DOGS, FEES)] == [1, 1, 1]
    assert "not sure" not in shown.text and "%" not in shown.text
