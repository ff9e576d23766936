"""The README's examples print what it shows, and its figures are those of the benchmarks.
test_python.py runs the example with the wheel, and clients/test_mcp_clients.py that of MCP."""

import re
import shlex
import sys

from python_package import NOTES, ROOT, run
from screen import Shell
from shoald import Shoald
from test_docs import FENCE

README = (ROOT / "README.md").read_text()
NUMBER = re.compile(r"(?<![\w.,-])\d*(?:[.,]\d+)+|(?<![\w.,-])\d+")


def section(heading):
    """The text up to the next heading, without the addresses of its links."""
    return re.sub(r"\]\(.*?\)", "]", README.split(f"# {heading}\n")[1].split("\n#")[0])


def figures(text):
    return {re.sub(r"^\.", "0.", number) for number in NUMBER.findall(text)}


def test_qdrants_client_finds_the_nearest_vector(tmp_path):
    (_, program), (_, printed) = FENCE.findall(section("A vector database in place of Qdrant"))
    with Shoald(tmp_path) as server:
        assert run(sys.executable, "-c", program.replace("localhost:6333", server.http)) == printed


def test_a_folder_answers_with_a_citation(tmp_path):
    [(_, session)] = FENCE.findall(section("Cited answers from a folder"))
    command, printed = session.split("\n", 1)
    shell = Shell(tmp_path, SHOALD_EXIT_AFTER="1ms")
    for name, text in NOTES.items():
        shell.write(f"notes/{name}", text)
    assert shell.shown(*shlex.split(command.removeprefix("$ shoal "))).text == printed


def test_each_figure_stands_in_the_benchmarks():
    pages = [ROOT / "docs/BENCHMARK.md", *(ROOT / "docs/benchmarks").glob("*.md")]
    measured = figures("".join(page.read_text() for page in pages))
    shown = figures(section("Quality") + section("Speed") + section("Limits"))
    assert len(shown) > 30 and shown - measured == set()
