"""The documentation beside the programs: what its pages show is run, in their order and then once
more, and prints what stands below it; each option has its line; links lead somewhere.

In what is printed, "..." stands for anything, and numbers with a point may differ."""

import os
import pathlib
import re
import subprocess
import sys
import tempfile

import pytest
from shoald import ALL_ROLES, BIN, SLOWDOWN, Shoald, scaled

ROOT = pathlib.Path(__file__).parents[2]
PAGES = [ROOT / "README.md", ROOT / "CONTRIBUTING.md", *sorted((ROOT / "docs").glob("*.md"))]
FENCE = re.compile(r"^```(\w*)\n(.*?)^```$", re.M | re.S)
HELP = re.compile(r"^  --([\w-]+).*?  \[\w+\](?: \(default: (.*)\))?$", re.M)
REQUEST = re.compile(r"^(GET|PUT|POST|PATCH|DELETE) (\S+)((?:\n +.*)*)", re.M)
# What a collection is refused with that an example makes once more.
EXISTS = "already exists"
ROW = re.compile(r"^\| `--([\w-]+)[^`]*` \| (.*?) ?\|", re.M)


@pytest.fixture(scope="module")
def installed():
    """The libraries' directory after an installation. That is not kept, as it has the models."""
    build = pathlib.Path(os.environ["SHOAL_TEST_DIR"]).parent
    with tempfile.TemporaryDirectory() as prefix:
        subprocess.run(["cmake", "--install", build, "--prefix", prefix], check=True,
                       stdout=subprocess.DEVNULL)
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
                    "HOME": str(home), "SHOALC_URL": f"shoal://{nng}",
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
            elif text.startswith("shoald "):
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
def reader(installed, tmp_path):
    """The files that the pages speak of, and a database without a server."""
    for name, text in {"notes/plan.md": "# Backups\n\nBackups run at two in the morning.\n",
                       "north/office.txt": "The office in the north opens at nine.\n",
                       "web/a.pdf": "Not every file that is called so is a PDF.\n"}.items():
        (tmp_path / name).parent.mkdir()
        (tmp_path / name).write_text(text)
    with Shoald(tmp_path / "database"):
        pass
    with Shoald(tmp_path / "data", roles=ALL_ROLES) as server:
        server.wait_models()
        server.ok("PUT", "/collections/example", {"vectors": {"size": 4, "distance": "Dot"}})
        yield Reader(server, installed, tmp_path)


@pytest.mark.skipif(SLOWDOWN > 1, reason="a program in C would need the sanitizer, too")
@pytest.mark.parametrize("page, examples", [
    ("README.md", 3), ("docs/tour.md", 5), ("docs/command-line.md", 5), ("docs/collections.md", 6),
    ("docs/filters.md", 3), ("docs/libshoal.md", 1), ("docs/operation.md", 2),
    ("docs/backups.md", 1)])
def test_examples_run_twice_and_print_what_the_page_says(reader, page, examples):
    if page in ("docs/operation.md", "docs/backups.md"):  # they speak of the README's collection
        reader.server.ok("PUT", "/collections/books", {"vectors": {"size": 4, "distance": "Dot"}})
    for is_first in (True, False):
        assert reader.read(page, is_first) >= examples


@pytest.mark.parametrize("program, page", [("shoald", "configuration"), ("shoal", "command-line")])
def test_each_option_has_its_line(program, page):
    told = subprocess.run([BIN / program, "--help"], capture_output=True, text=True, check=True)
    rows = dict(ROW.findall((ROOT / f"docs/{page}.md").read_text()))
    options = {name: default or rows.get(name) for name, default in HELP.findall(told.stdout)}
    assert options == rows and len(rows) > 9


def anchors(page):
    for heading in re.findall(r"^#+ (.*)$", page.read_text(), re.M):
        yield re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-")


@pytest.mark.parametrize("page", PAGES, ids=lambda page: page.name)
def test_links_lead_somewhere(page):
    for target, anchor in re.findall(r"\]\((?!https?:)([^)#]*)#?([^)]*)\)", page.read_text()):
        other = page.parent / target if target else page
        assert other.exists(), target
        assert not anchor or anchor in anchors(other), f"{target}#{anchor}"
