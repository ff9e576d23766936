"""The first questions that people put to a manual of software. The small models are the real ones."""

import pytest
from shoald import ALL_ROLES, Shoald, scaled

NOTE = "The warden checks it every week, and writes the result into the log book. " * 8
HINTS = "".join(f"- Hint {i}: how I do a timeout is a thing that I do not log.\n" for i in range(14))

FILES = {
    "README.md": "# larch\n\nA very small logger for boats.\n\n"
    f"{NOTE}\n\n## Installation\n\nWith pip:\n\n```\npip install larch\n```\n\n{NOTE}\n\n"
    f"## Contributing\n\nLarch is an open project. {NOTE}\n\n## License\n\nMIT\n",
    "debug.md": "# Debugging\n\nTo install larch with debugging, install larch-debug:\n\n"
    "```\npip install larch-debug\n```\n",
    "files.md": "# Files\n\nLarch can rotate its log file every night.\n\n"
    "```python\nimport larch\n\n# Keep a week of them.\nlog = larch.open('boat.log', days=7)\n```\n",
    "limits.md": "# Limits of a client\n\nYou can set a timeout on a client:\n\n"
    "```\nclient = Client(timeout=10)\n```\n",
    "hints.md": f"# Hints\n\n{HINTS}",
    "CHANGELOG.md": "# Changelog\n\n## 2.4.0\n\n### Added\n\n- Add export to Parquet. (#3139)\n\n"
    "## 2.3.0\n\n### Fixed\n\n- Fix colours on Windows. (#3002)\n",
}


@pytest.fixture(scope="module")
def ask(tmp_path_factory):
    folder = tmp_path_factory.mktemp("manuals")
    kinds = ["embedder", "reranker", "reader"]
    with Shoald(folder / "data", roles=ALL_ROLES, kinds=kinds) as server:
        server.wait_models()
        documents = [{"id": k, "text": v, "type": "text/markdown"} for k, v in FILES.items()]
        server.ok("PUT", "/v1/collections/c", {})
        server.ok("PUT", "/v1/collections/c/documents", {"documents": documents}, timeout=scaled(60))
        yield lambda question: server.ok(
            "POST", "/v1/collections/c/ask", {"question": question}, timeout=scaled(60)
        )


@pytest.mark.parametrize(
    "question, wanted, unwanted",
    [
        ("how do i install larch", "pip install larch\n", "larch-debug"),
        ("What is larch?", "A very small logger", "open project"),
        ("what is the license of larch", "MIT", "logger"),
    ],
)
def test_a_heading_that_says_what_is_asked_has_the_answer(ask, question, wanted, unwanted):
    answer = ask(question)["answer"]
    assert wanted in answer and unwanted not in answer


def test_a_heading_does_not_answer_what_is_asked_about_it(ask):
    assert ask("Who is larch?")["verdict"] != "verified"
    assert ask("When was the license signed?")["abstained"]


def test_the_words_that_ask_find_no_passage(ask):
    assert "Client(timeout=10)" in ask("how do i set a timeout")["answer"]


def test_an_example_is_quoted_whole_and_with_its_lines(ask):
    listing = "```\nimport larch\n\n# Keep a week of them.\nlog = larch.open('boat.log', days=7)\n```"
    assert listing in ask("how to rotate the log file")["answer"]


def test_an_entry_of_a_changelog_comes_with_its_version(ask):
    answer = ask("In which version was export to Parquet added?")["answer"]
    assert answer.startswith("2.4.0") and "Parquet" in answer
