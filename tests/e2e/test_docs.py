"""The documentation beside the programs: what its pages show is run, in their order and then once
more, and prints what stands below it; each option of shoald has its line; the links, source paths
and messages that pages name exist; the pages for users name no C source and no earlier release, and
no table packs several figures into a cell.

In what is printed, "..." stands for anything, and numbers with a point may differ."""

import functools
import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile

import pytest
import vendors
from qdrant_client import QdrantClient, models
from shoald import ALL_ROLES, BIN, SLOWDOWN, Shoald, scaled

ROOT = pathlib.Path(__file__).parents[2]
PAGES = [ROOT / "README.md", ROOT / "CONTRIBUTING.md", ROOT / "bench/README.md",
         ROOT / "deps/README.md", *sorted((ROOT / "docs").rglob("*.md"))]
PRODUCT = ("base", "index", "wire", "limit", "shard", "query", "text", "slm", "extract", "sync",
           "server", "models", "rag", "client")
TOP = "|".join((*PRODUCT, "python", "tests", "bench", "deps", "cmake", "scripts", "docs",
                "packaging", "examples", "typescript"))
# A directory or a file that is named from the root; "text/html" and "tests/<room>" are neither.
SOURCE_PATH = re.compile(
    rf"(?<![\w/.-])(?:{TOP})/(?:[\w-]+/)*(?:[\w-]+\.[a-z]+\b(?!\.\w)|(?![\w<*]))")
SOURCE_NAME = re.compile(r"(?<![\w/.*<>-])\w+\.(?:c|h|cpp|py|sh)\b")
# The examples of these pages ask no questions.
WITHOUT_ANSWERS = ("docs/reference/collections.md", "docs/reference/filters.md",
                   "docs/reference/libshoal.md", "docs/backups.md")
OLLAMA = "http://localhost:11434"
# A page of the manual that a message, a comment or a package names.
NAMED_PAGE = re.compile(r"(?<![\w/.-])docs/[\w/-]+\.md\b")
FENCE = re.compile(r"^```(\w*)\n(.*?)^```$", re.M | re.S)
HELP = re.compile(r"^  --([\w-]+).*?  \[\w+\](?: \(default: (.*)\))?$", re.M)
REQUEST = re.compile(r"^(GET|PUT|POST|PATCH|DELETE) (\S+)((?:\n +.*)*)", re.M)
# What a collection is refused with that an example makes once more.
EXISTS = "already exists"
# The pages that are not about the source tree.
FOR_USERS = [page for page in PAGES if page.is_relative_to(ROOT / "docs")
             and page.parent.name != "internals" and page.name != "ARCHITECTURE.md"]
# A number with at most three words after it, such as "16 MiB" or "2 to 5 times".
FIGURE = re.compile(r"(?:about |up to )?\.?\d[\d,.]*(?: ?[^\s;]+){0,3}")
ROW = re.compile(r"^\| `--([\w-]+)[^`]*` \| (.*?) ?\|", re.M)


@pytest.fixture(scope="module")
def installed():
    """The libraries' directory after an installation without the models."""
    build = pathlib.Path(os.environ["SHOAL_TEST_DIR"]).parent
    with tempfile.TemporaryDirectory() as prefix:
        subprocess.run(["cmake", "--install", build, "--prefix", prefix, "--component",
                        "Unspecified"], check=True, stdout=subprocess.DEVNULL)
        yield next(pathlib.Path(prefix).glob("lib*/pkgconfig")).parent


def pattern(printed):
    parts = [re.split(r"\d+\.\d+", part) for part in printed.split("...")]
    return ".*?".join(r"\d+\.\d+".join(map(re.escape, texts)) for texts in parts)


class Reader:
    """Somebody who does what a page shows, from the top to the bottom: commands and programs, which
    print what stands below them, and requests that are given without a command.

    The page's server is this test's, and so are other machines; the user's files are in a home of
    its own."""

    def __init__(self, server, installed, home):
        self.server = server
        self.folder = home / "here"
        self.folder.mkdir()
        nng = server.nng.removeprefix("tcp://")
        self.env = {**os.environ, "PATH": f"{BIN.resolve()}:{os.environ['PATH']}",
                    "HOME": str(home), "SHOALC_URL": f"shoal://{nng}", "SHOALD_EXIT_AFTER": "1ms",
                    "PKG_CONFIG_PATH": str(installed / "pkgconfig"),
                    "LD_LIBRARY_PATH": str(installed)}
        self.here = {"localhost:6333": server.http, "127.0.0.1:6334": nng, "10.0.0.1:6334": nng,
                     "other:6334": nng, "/tmp/shoal-example": str(home / "example-data"),
                     "https://example.org/": f"file://{home}/web/", "file:///data/":
                     f"file://{server.data}/", "file:///var/lib/shoal": f"file://{home}/database"}

    def read(self, page, is_first):
        """Tells how many examples ran. What they print is compared the first time: later, files
        have not changed, and collections are there."""
        printed, ran = "", 0
        programs = {"sh": ["bash", "-euo", "pipefail", "-c"], "python": [sys.executable, "-c"]}
        for language, text in FENCE.findall((ROOT / page).read_text()):
            for there, here in self.here.items():
                text = text.replace(there, here)
            if language == "c":
                (self.folder / "example.c").write_text(text)
            elif re.search(r"^shoald ", text, re.M):
                continue  # a server, which does not end
            elif language in programs:
                printed, ran = self.run([*programs[language], text]), ran + 1
            elif language == "text" and ran and is_first:
                assert re.fullmatch(pattern(text), printed, re.S), f"not {text}\nbut {printed}"
            elif language == "":
                ran += self.send(text)
        return ran

    def run(self, command):
        done = subprocess.run(command, cwd=self.folder, env=self.env, text=True, check=False,
                              capture_output=True, timeout=scaled(120))
        assert done.returncode == 0, f"{command[-1]}\n{done.stdout}\n{done.stderr}"
        refused = '"error"' in done.stdout and EXISTS not in done.stdout
        assert not refused, f"{command[-1]}\n{done.stdout}"
        return done.stdout

    def send(self, text):
        """Requests with a body that is whole; ".." stands for what the page leaves out."""
        sent = 0
        for method, path, body in REQUEST.findall(text):
            if ".." not in body:
                status, answer = self.server.call(method, path.replace("{c}", "example"), body)
                assert status == 200 or EXISTS in str(answer), f"{method} {path}{body}: {answer}"
                sent += 1
        return sent


@pytest.fixture
def reader(installed, tmp_path, request):
    """The files that the pages speak of, and a database without a server."""
    for name, text in {"notes/plan.md": "# Backups\n\nBackups run at two in the morning.\n",
                       "north/office.txt": "The office in the north opens at nine.\n",
                       "web/a.pdf": "Not every file that is called so is a PDF.\n"}.items():
        (tmp_path / name).parent.mkdir()
        (tmp_path / name).write_text(text)
    with Shoald(tmp_path / "database"):
        pass
    page = request.node.callspec.params["page"] if hasattr(request.node, "callspec") else None
    kinds = ["embedder"] if page in WITHOUT_ANSWERS else None
    roots = ["--source-roots", tmp_path / "notes"]
    with Shoald(tmp_path / "data", roles=ALL_ROLES, kinds=kinds, args=roots) as server:
        server.wait_models()
        server.ok("PUT", "/collections/example", {"vectors": {"size": 4, "distance": "Dot"}})
        yield Reader(server, installed, tmp_path)


@pytest.mark.skipif(SLOWDOWN > 1, reason="a program in C would need the sanitizer, too")
@pytest.mark.parametrize("page, examples", [
    ("docs/tour.md", 6), ("docs/command-line.md", 5), ("docs/reference/collections.md", 7),
    ("docs/reference/filters.md", 3), ("docs/reference/libshoal.md", 1), ("docs/backups.md", 4)])
def test_examples_run_twice_and_print_what_the_page_says(reader, page, examples):
    if page == "docs/backups.md":  # it speaks of the tour's collection
        reader.server.ok("PUT", "/collections/books", {"vectors": {"size": 4, "distance": "Dot"}})
    for is_first in (True, False):
        assert reader.read(page, is_first) >= examples


@pytest.mark.skipif(SLOWDOWN > 1, reason="as above")
def test_examples_of_pages_with_few(reader):
    """These pages share a server, since starting one takes longer than their examples."""
    pages = {"concepts": 1, "packages": 1, "access": 4, "limits": 4, "answers": 1, "monitoring": 1,
             "text-search": 3, "mcp": 1, "models": 1, "reference/cluster": 1,
             "sizing-and-tuning": 6, "troubleshooting": 1, "reference/http-api": 1,
             "openai-and-ollama": 5, "documents": 5, "sql": 1, "erasure": 1, "single-sign-on": 1,
             "upgrade": 1, "sources": 1, "evaluation": 3, "own-models": 9}
    for page, examples in pages.items():
        for is_first in (True, False):
            assert reader.read(f"docs/{page}.md", is_first) >= examples, page


def test_the_guide_to_migrating_copies_a_collection(installed, tmp_path):
    """The local mode of Qdrant's client stands in for a server of Qdrant."""
    source = QdrantClient(path=str(tmp_path / "qdrant"))
    source.create_collection("products", models.VectorParams(size=64, distance="Euclid"))
    source.upsert("products", [models.PointStruct(id=n, vector=[float(n)] * 64, payload={"n": n})
                               for n in range(1, 101)])
    source.close()
    with Shoald(tmp_path / "data") as server:
        reader = Reader(server, installed, tmp_path)
        reader.here['url="http://qdrant-host:6333"'] = f'path="{tmp_path}/qdrant"'
        assert reader.read("docs/migrate-from-qdrant.md", True) == 2
        config = server.ok("GET", "/collections/products")["config"]
        assert config["shoal"]["index"] == "ivf_flat"
        assert config["params"]["replication_factor"] == 3
        assert server.ok("GET", "/collections/products/points/100")["payload"] == {"n": 100}


def test_the_guide_to_providers_checks_one():
    """A mock stands in for Ollama, which `make test-clients` runs."""
    _, command = FENCE.findall((ROOT / "docs/providers.md").read_text())[0]
    *words, provider = command.split()
    assert words == ["shoal", "provider", "check"] and provider.startswith(OLLAMA)
    with vendors.Vllm() as mock:
        provider = provider.replace(OLLAMA, mock.url)
        provider = provider.replace("llama3.2", "Qwen/Qwen3-8B")
        subprocess.run([BIN / "shoal", *words[1:], provider], check=True, timeout=scaled(120))


def hits_shown(result, titles):
    """The lines by which the guide shows a result: id, score and title, behind the group if any."""
    groups = result.get("groups") or [{"id": None, "hits": result["points"]}]
    return [(f"{group['id']}: " if group["id"] else "")
            + f"{hit['id']}  {hit['score']:5.2f}  {titles[hit['id']]}"
            for group in groups for hit in group["hits"]]


def test_the_guide_to_vector_search_shows_the_hits_of_its_queries(tmp_path):
    """Scores are compared too, and a key that the server ignores is a mistake of the guide."""
    titles, hits, compared = {}, None, 0
    with Shoald(tmp_path) as server:
        for language, text in FENCE.findall((ROOT / "docs/vector-search.md").read_text()):
            if language == "text":
                assert hits and hits == text.splitlines()
                hits, compared = None, compared + 1
                continue
            for method, path, body in REQUEST.findall(text):
                assert hits is None, "the hits of the last query are not shown"
                status, answer = server.call(method, path, body)
                assert status == 200 and "ignored" not in answer, f"{path}{body}: {answer}"
                titles |= {point["id"]: point["payload"]["title"]
                           for point in json.loads(body).get("points", []) if "payload" in point}
                if "/query" in path:
                    hits = hits_shown(answer["result"], titles)
    assert hits is None and compared >= 12


def test_each_option_of_the_server_has_its_line():
    told = subprocess.run([BIN / "shoald", "--help"], capture_output=True, text=True, check=True)
    rows = dict(ROW.findall((ROOT / "docs/reference/configuration.md").read_text()))
    options = {name: default or rows.get(name) for name, default in HELP.findall(told.stdout)}
    assert options == rows and len(rows) > 9


def test_each_command_has_its_guide_and_the_options_named_exist():
    shown = subprocess.run([BIN / "shoal", "help"], capture_output=True, text=True,
                           check=True).stdout
    page = (ROOT / "docs/reference/commands.md").read_text()
    table = page.partition("\n## Commands\n")[2].split("\n\n")[0]
    assert set(re.findall(r"`(\w+)`", table)) == set(re.findall(r"^  ([a-z]+)", shown, re.M))
    assert set(re.findall(r"`--([\w-]+)", page)) <= {name for name, _ in HELP.findall(shown)}


@functools.cache
def anchors(page):
    return {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-")
            for heading in re.findall(r"^#+ (.*)$", page.read_text(), re.M)}


@pytest.mark.parametrize("page", PAGES, ids=lambda page: str(page.relative_to(ROOT)))
def test_links_lead_somewhere(page):
    for target, anchor in re.findall(r"\]\((?!https?:)([^)#]*)#?([^)]*)\)", page.read_text()):
        other = page.parent / target if target else page
        assert other.exists(), target
        assert not anchor or anchor in anchors(other), f"{target}#{anchor}"


def named_sources(text):
    """The paths from the root that a text names, and the source files that it names alone."""
    return set(SOURCE_PATH.findall(text)), set(SOURCE_NAME.findall(text))


def test_source_paths_are_recognised():
    text = "See base/err.h, `rag/` (gone.c), but not text/html or tests/<room>/test_*.c."
    assert named_sources(text) == ({"base/err.h", "rag/"}, {"gone.c"})


def test_source_paths_exist():
    names = {path.name for top in TOP.split("|") for path in (ROOT / top).rglob("*")}
    names |= {"example.c", "program.c", "llama.cpp", "part_NAME.py"}  # These are not our files.
    missing = []
    for page in PAGES:
        paths, alone = named_sources(page.read_text())
        missing += [f"{page.name}: {path}" for path in paths if not (ROOT / path).exists()]
        missing += [f"{page.name}: {name}" for name in alone - names]
    assert not missing, "\n".join(missing)


def test_users_are_not_sent_to_c_sources():
    """client/shoal.h is the interface of the C library, and so is written for users."""
    sources = {path.name for top in PRODUCT for path in (ROOT / top).rglob("*.[ch]")} - {"shoal.h"}
    named = [f"{page.relative_to(ROOT)}: {name}" for page in FOR_USERS
             for name in re.findall(r"\b\w+\.[ch]\b", FENCE.sub("", page.read_text()))
             if name in sources]
    assert not named, "\n".join(named)


def packed_cells(text):
    """The cells of tables that have several figures with semicolons between them."""
    text = re.sub(r"`[^`\n]*`", "code", re.sub(r"\[([^]]*)\]\([^)]*\)", r"\1", text))
    rows = re.findall(r"^\|(.*)\|$", text, re.M)
    cells = [cell.strip() for row in rows for cell in row.split("|")]
    return [cell for cell in cells
            if sum(bool(FIGURE.fullmatch(part)) for part in cell.split("; ")) > 1]


def test_packed_cells_are_recognised():
    table = "| 1.11; 3.82 | [16 MiB](a.md); 64 KiB | 0.67 to 1.40 | `1; 2` | 400; no write |"
    assert packed_cells(table) == ["1.11; 3.82", "16 MiB; 64 KiB"]


def test_no_cell_packs_several_figures():
    packed = [f"{page.relative_to(ROOT)}: {cell}" for page in PAGES
              for cell in packed_cells(page.read_text())]
    assert not packed, "\n".join(packed)


def test_only_the_guide_to_upgrades_names_earlier_releases():
    _, *earlier = re.findall(r"^## (\d+\.\d+\.\d+)", (ROOT / "CHANGELOG.md").read_text(), re.M)
    assert "0.6.0" in earlier
    named = [f"{page.relative_to(ROOT)}: {version}" for page in [ROOT / "README.md", *FOR_USERS]
             for version in re.findall(r"\d+(?:\.\d+)+", page.read_text())
             if version in earlier and page.name != "upgrade.md"]
    assert not named, "\n".join(named)


def test_troubleshooting_quotes_messages_of_the_code():
    """A quote is what stands in backticks in a table's first column and has several words."""
    code = "".join(path.read_text() for top in PRODUCT for path in (ROOT / top).rglob("*.[ch]"))
    code = re.sub(r'"\s*\n\s*"', "", code)  # a message may be broken over lines
    cells = re.findall(r"^\| (.*?) \|", (ROOT / "docs/troubleshooting.md").read_text(), re.M)
    quotes = [quote for cell in cells for quote in re.findall(r"`(.*?)`", cell)
              if " " in quote and not quote.startswith("shoal ")]
    assert len(quotes) > 30
    assert [quote for quote in quotes if quote not in code] == []


def test_the_index_lists_every_page():
    docs = ROOT / "docs"
    index = docs / "README.md"
    listed = {docs / target for target in re.findall(r"\]\(([^)#]+)", index.read_text())}
    assert set(docs.rglob("*.md")) - listed == {index}


def test_pages_that_the_code_names_exist():
    files = [path for top in PRODUCT for path in (ROOT / top).rglob("*.[ch]")]
    files += [ROOT / "Makefile", ROOT / "pyproject.toml", *(ROOT / "packaging").rglob("*")]
    named = {page for path in files if path.is_file()
             for page in NAMED_PAGE.findall(path.read_text(errors="replace"))}
    assert "docs/limits.md" in named  # by a message
    assert [page for page in named if not (ROOT / page).exists()] == []
