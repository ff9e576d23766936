"""Exact and inflected: stems, names as they are written, and the search for lines, which is held
against grep. A mock provider embeds."""

import base64
import os
import random
import re
import subprocess
import textwrap

import pytest
from machines import cli
from mcp_messages import call_tool
from provider import Provider
from shoald import Shoald, rounds, until
from test_files import pdf

SEED = int(os.environ.get("SHOAL_TEST_SEED") or random.randrange(1 << 32))
WORDS = ["quay", "pilot", "ferry", "rope", "barge", "tide", "crane", "buoy", "the", "of", "and",
         "a", "is", "Oslo", "größe"]
NAMES = ["MAX_BASKET_SIZE", "is_not_null", "get_or_create", "parseConfig", "src/net/conn.c",
         "ERR-4012", "ERR-40121", "max_basket_size"]
# Documents in the first have no originals, so their lines come from their chunks.
COLLECTIONS = ["chunks", "originals"]
EARLIER_INDEX = {"type": "text", "tokenizer": "multilingual", "lowercase": True,
                 "ascii_folding": True, "scoring": True}


def make_files(rng):
    """Prose that is wrapped or not, headings, lists and code, each over several chunks."""
    def words(count):
        return " ".join(rng.choice(NAMES if rng.random() < 0.004 else WORDS) for _ in range(count))

    def prose():
        text = " ".join(f"Then {words(rng.randint(3, 25))}." for _ in range(rng.randint(1, 30)))
        return textwrap.fill(text, rng.choice([60, 900]), break_on_hyphens=False)

    def items():
        return "\n".join(f"- {words(rng.randint(1, 9))}" for _ in range(rng.randint(2, 40)))

    def function():
        return "def f():\n" + "\n".join("    " * rng.randint(1, 3) + words(rng.randint(1, 9))
                                        for _ in range(rng.randint(1, 60)))

    kinds = {"txt": [prose, items], "py": [function],
             "md": [prose, items, lambda: "#" * rng.randint(1, 3) + " " + words(3)]}
    return {f"f{n}.{kind}": "".join(rng.choice(blocks)() + "\n" * rng.randint(2, 4)
                                    for _ in range(rng.randint(1, 8)))
            for n in range(rounds(6, 60)) for kind, blocks in kinds.items()}


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    print("SHOAL_TEST_SEED", SEED)
    made = tmp_path_factory.mktemp("files")
    for name, text in make_files(random.Random(SEED)).items():
        (made / name).write_text(text)
    return made


@pytest.fixture(scope="module")
def server(tmp_path_factory, folder):
    data = tmp_path_factory.mktemp("exact") / "data"
    with Provider(["word-embed"]) as mock, Shoald(data, args=["--provider", mock.url]) as started:
        until(lambda: started.ok("GET", "/v1/status")["models"], [started])
        files = [{"id": file.name, "name": file.name,
                  "data": base64.b64encode(file.read_bytes()).decode()}
                 for file in folder.iterdir()]
        for name in COLLECTIONS:
            create(started, name, shard_number=2, keep_originals=name == "originals")
            started.ok("PUT", f"/v1/collections/{name}/documents", {"documents": files})
        yield started


def create(server, name, **settings):
    server.ok("PUT", f"/v1/collections/{name}", {"embedder": "word-embed", **settings})


def store(server, name, texts, **more):
    documents = [{"id": key, "text": text} for key, text in texts.items()]
    server.ok("PUT", f"/v1/collections/{name}/documents", {"documents": documents}, **more)


def pages(server, name, pattern, headers=None, **more):
    body = {"pattern": pattern, **more}
    while True:
        page = server.ok("POST", f"/v1/collections/{name}/grep", body, headers=headers)
        yield page
        body["offset"] = page["next_offset"]
        if body["offset"] is None:
            return


def lines(*arguments, **more):
    return sorted((line["document"], line.get("line", 0), line["text"])
                  for page in pages(*arguments, **more) for line in page["lines"])


def grep(folder, *arguments):
    done = subprocess.run(["grep", "-r", *arguments], cwd=folder, text=True, capture_output=True,
                          env={**os.environ, "LC_ALL": "C.UTF-8"}, check=False)
    assert done.returncode < 2, done.stderr
    return sorted(done.stdout.splitlines())


def grep_lines(folder, *arguments):
    found = (line.split(":", 2) for line in grep(folder, "-n", *arguments))
    return sorted((name, int(number), text) for name, number, text in found)


# --- lines ---------------------------------------------------------------------------------------


@pytest.mark.parametrize("name", COLLECTIONS)
@pytest.mark.parametrize(("pattern", "flag", "options"), [
    ("[a-zA-Z]", "-E", {"regex": True}), (". Then the", "-F", {}), ("ERR-4012", "-F", {}),
    ("GRÖßE OSLO", "-iF", {"ignore_case": True}),
    ("(rope|tide) [a-z]+\\.?$", "-E", {"regex": True}),
])
def test_lines_are_those_of_grep(server, folder, name, pattern, flag, options):
    wanted = grep_lines(folder, flag, "-e", pattern)
    if name == "chunks":  # The plain text of Markdown has no marks of headings.
        wanted = [(file, number, text.lstrip("# ") if text[0] == "#" else text)
                  for file, number, text in wanted]
    assert lines(server, name, pattern, limit=97, **options) == wanted


@pytest.mark.parametrize("name", COLLECTIONS)
def test_a_page_that_ends_at_the_bound_says_so_and_the_next_goes_on(server, name):
    all_pages = list(pages(server, name, "pilot ferry", max_bytes=5000))
    assert len(all_pages) > 2
    assert [page["stopped"] for page in all_pages] == [True] * (len(all_pages) - 1) + [False]
    assert lines(server, name, "pilot ferry", max_bytes=5000) == lines(server, name, "pilot ferry")


def test_chunks_of_earlier_versions_give_their_lines_and_headings(server):
    create(server, "gapless")
    rows = [f"Berth {n} is free." for n in range(100)]
    server.ok("PUT", "/v1/collections/gapless/documents", {"documents": [{
        "id": "a", "type": "text/markdown", "text": "# Berths\n\n- " + "\n- ".join(rows)}]})
    server.ok("POST", "/collections/gapless/points/payload/delete?wait=true",
              {"keys": ["gap", "lines"], "filter": {}})
    assert lines(server, "gapless", "Berth") == [
        ("a", 0, "Berths"), *(("a", n, f"- {row}") for n, row in enumerate(rows, 3))]
    assert next(pages(server, "gapless", "Berth 7"))["lines"][0]["approximate"]


def test_a_page_is_searched_as_a_file_once_its_original_has_followed(server):
    create(server, "later")
    path = "/v1/collections/later"
    page = '<img alt="A chart of the quay"><h1>Tides</h1>\n<p>See <a href="x">the quay</a>.</p>\n'
    document = {"id": "a.html", "hash": "1"}
    server.ok("PUT", f"{path}/documents", {"documents": [
        {**document, "type": "text/html", "text": page, "file_follows": True}]})
    question = {"question": 'Which files mention "quay"?'}
    reply = server.call("POST", f"{path}/grep", {"pattern": "href="})[1]
    assert reply["result"]["lines"] == [] and "not stored yet" in reply["warning"]
    answer = server.ok("POST", f"{path}/ask", question)
    assert "≥ 1" in answer["answer"] and answer["verdict"] == "unverified"

    server.ok("PUT", f"{path}/documents", {"documents": [
        {**document, "file": base64.b64encode(page.encode()).decode()}]})
    reply = server.call("POST", f"{path}/grep", {"pattern": "href="})[1]
    assert [line["line"] for line in reply["result"]["lines"]] == [2] and "warning" not in reply
    assert server.ok("POST", f"{path}/ask", question)["verdict"] == "verified"


def test_no_expression_takes_without_end(server):
    create(server, "long")
    store(server, "long", {"a": "a" * 9000 + " needle " + "é" * 2000})
    assert lines(server, "long", "(a+)+b", regex=True) == []
    [line] = next(pages(server, "long", "needle"))["lines"]
    assert line["truncated"] and "a needle é" in line["text"] and len(line["text"]) < 1000
    for body, status, said in (
        ({"pattern": "(a{200}){200}b", "regex": True}, 413, "filter out `a`"),
        ({"pattern": "((a{999}){999}){999}", "regex": True}, 400, "too large"),
        ({"pattern": "(a)\\1", "regex": True}, 400, "backreferences"),
        ({"pattern": ""}, 400, "one line"),
        ({"pattern": "a", "offset": "1.x.2"}, 400, "next_offset"),
    ):
        got, reply = server.call("POST", "/v1/collections/long/grep", body)
        assert got == status and said in str(reply), reply


def test_tenants_find_their_own_lines_in_all_parts(server):
    create(server, "shared")
    keys = {}
    for tenant in "ada", "bo":
        server.ok("PUT", f"/v1/tenants/{tenant}", {})
        keys[tenant] = {"api-key": server.ok("POST", f"/v1/tenants/{tenant}/keys", {})["key"]}
        for part in 0, 1:
            server.ok("PUT", "/v1/collections/shared/documents", {"documents": [{
                "id": "log", "hash": "1", "part": part, "last": part == 1, "line": 1 + 10 * part,
                "text": f"Code {part} of {tenant}."}]}, headers=keys[tenant])
    assert lines(server, "shared", "Code", headers=keys["bo"], limit=1) == [
        ("log", 1, "Code 0 of bo."), ("log", 11, "Code 1 of bo.")]
    assert cli(server, "grep", "shared", "Code 1", "--tenant", "ada") == (
        "log (ada):11:Code 1 of ada.\n")


def test_every_front_has_it(server, folder):
    wanted = grep(folder, "-n", "rope tide")
    assert sorted(cli(server, "grep", "originals", "rope tide").splitlines()) == wanted
    assert sorted(cli(server, "grep", "chunks", "r.pe", "--regex", "--files").split()) == grep(
        folder, "-l", "rope")
    assert cli(server, "grep", "chunks", "nowhere", code=1) == ""

    only = {"must": [{"key": "document", "match": {"value": wanted[0].split(":")[0]}}]}
    found = call_tool(server, "grep", {"collection": "originals", "pattern": "rope tide",
                                       "filter": only, "limit": 100, "width": 1000})
    name, *lines = found["content"][0]["text"].split("\n")[:-1]
    assert sorted(f"{name}:{line}" for line in lines) == [
        line for line in wanted if line.split(":")[0] == wanted[0].split(":")[0]]


@pytest.mark.parametrize("name", COLLECTIONS)
def test_the_files_that_mention_something_are_the_list_of_grep(server, folder, name):
    def mention(subject):
        answer = server.ok("POST", f"/v1/collections/{name}/ask",
                           {"question": f"Which files mention {subject}?", "effort": "quick"})
        assert (answer["step"], answer["verdict"]) == ("files", "verified"), answer
        return re.findall(r"^- (\S+)", answer["answer"], re.MULTILINE)

    for literal in [*NAMES, "DEFAULT_MAX_RETRIES"]:
        assert mention(literal) == grep(folder, "-lF", literal), literal
    assert mention('"of the and"') == grep(folder, "-lF", "of the and")
    assert mention("the oslo ferry") == grep(folder, "-ilF", "oslo ferry")
    assert mention("parseConfig and ERR-4012") == sorted(
        set(grep(folder, "-l", "parseConfig")) & set(grep(folder, "-l", "ERR-4012")))


# --- words ---------------------------------------------------------------------------------------

INFLECTED = {
    "pump": "The valves of the pumps were replaced.",
    "Wohnung": "Die Heizungen in den Wohnungen sind alt.",
    "instalación": "Las instalaciones de la casa son nuevas.",
    "αντλία": "Ο έλεγχος της αντλίας.",
    "книга": "На полке нет книги.",
    "config": "def parseConfig(): pass",
}


def by_words(server, name, text):
    found = server.ok("POST", f"/collections/{name}/points/query",
                      {"query": {"text": text}, "using": "text", "with_payload": True})
    return [point["payload"]["document"] for point in found["points"]]


def first_found(server, name, text, count=1):
    found = server.ok("POST", f"/v1/collections/{name}/search", {"text": text, "rerank": False})
    return sorted(passage["document"] for passage in found["passages"][:count])


def test_other_forms_of_a_word_rank_and_filters_keep_to_the_word(server):
    create(server, "forms")
    store(server, "forms", {**INFLECTED, "exact": "The valve of the pump was replaced."})
    for word in list(INFLECTED)[1:]:
        assert by_words(server, "forms", word) == [word]
    assert by_words(server, "forms", "pump") == ["exact", "pump"]
    assert by_words(server, "forms", "pumps") == ["pump", "exact"]
    assert first_found(server, "forms", "config") == ["config"]
    for kind in "text", "phrase":
        only = {"must": [{"key": "text", "match": {kind: "pump"}}]}
        assert server.ok("POST", "/collections/forms/points/count", {"filter": only})["count"] == 1
    # Qdrant's clients refuse a definition with a member that they do not know.
    shown = server.ok("GET", "/collections/forms")["payload_schema"]["text"]
    assert shown["params"] == EARLIER_INDEX


def test_an_index_without_stems_gets_them_after_a_search(server):
    create(server, "earlier", shard_number=3)
    server.ok("PUT", "/collections/earlier/index?wait=true",
              {"field_name": "text", "field_schema": EARLIER_INDEX})
    store(server, "earlier", INFLECTED)
    assert by_words(server, "earlier", "Wohnung") == []
    assert first_found(server, "earlier", "Wohnungen") == ["Wohnung"]
    until(lambda: by_words(server, "earlier", "Wohnung") == ["Wohnung"], [server])


def test_what_has_a_literal_as_it_is_written_comes_first(server):
    create(server, "names")
    filler = " It stands in a long text about other things." * 9
    store(server, "names", {
        **{f"parts{n}": f"Size max basket, heron blue, conn net src c, 4012 err, used {n}."
           for n in range(40)},
        "longer": "MAX_BASKET_SIZE_2 and ERR-40121.",
        "a": "Set MAX_BASKET_SIZE in src/net/conn.c now." + filler,
        "b": "A blue heron saw ERR-4012 and MAX_BASKET_SIZE." + filler})
    assert first_found(server, "names", "Where is MAX_BASKET_SIZE used?", 2) == ["a", "b"]
    assert first_found(server, "names", "src/net/conn.c") == ["a"]
    assert first_found(server, "names", "ERR-4012") == ["b"]
    assert first_found(server, "names", 'size of a "blue heron"') == ["b"]


def test_the_tokenizer_for_code_finds_parts(server):
    server.ok("PUT", "/collections/code", {"vectors": {}})
    server.ok("PUT", "/collections/code/index?wait=true", {
        "field_name": "text",
        "field_schema": {"type": "text", "tokenizer": "code", "scoring": True}})
    texts = ["config = parse", "x = parseConfig(file)", "reconfigure"]
    server.ok("PUT", "/collections/code/points?wait=true", {"points": [
        {"id": n, "vector": {}, "payload": {"text": text, "document": n}}
        for n, text in enumerate(texts)]})
    only = {"must": [{"key": "text", "match": {"text": "config"}}]}
    assert server.ok("POST", "/collections/code/points/count", {"filter": only})["count"] == 2
    assert by_words(server, "code", "parse_config") == [1, 0]


def test_a_paragraph_that_goes_on_in_the_next_chunk_has_its_own_page(server):
    create(server, "paged")
    long = [f"Guest {n} leaves a bag in the long hall of the inn, where a porter sorts it out."
            for n in range(17)]
    server.ok("PUT", "/v1/collections/paged/files/a.pdf", pdf(["The inn opens at six."], long))
    assert [line["page"] for line in next(pages(server, "paged", "Guest 9 "))["lines"]] == [2]
