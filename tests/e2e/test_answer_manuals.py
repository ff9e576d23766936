"""The first questions that people put to a manual. The small models are the real ones."""

import pytest
from shoald import ALL_ROLES, Shoald, scaled

NOTE = "The warden checks it every week, and writes the result into the log book. " * 8
HINTS = "".join(
    f"- Hint {i}: how I do a timeout is a thing that I do not log.\n" for i in range(14)
)

FILES = {
    "README.md": "# larch\n\nA very small logger for boats.\n\n"
    f"{NOTE}\n\n## Installation\n\nWith pip:\n\n```\npip install larch\n```\n\n{NOTE}\n\n"
    f"## Contributing\n\nLarch is an open project. {NOTE}\n\n## License\n\nMIT\n",
    "debug.md": "# Debugging\n\nTo install larch with debugging, install larch-debug:\n\n"
    "```\npip install larch-debug\n```\n",
    "files.md": "# Files\n\nLarch can rotate its log file every night.\n\n"
    "```python\nimport larch\n\n# Keep a week of them.\n"
    "log = larch.open('boat.log', days=7)\n```\n",
    "limits.md": "# Limits of a client\n\nYou can set a timeout on a client:\n\n"
    "```\nclient = Client(timeout=10)\n```\n",
    "terms.md": f"# Terms\n\n{NOTE}A spool is a file in which lines wait to be sent.\n",
    **{
        f"spool-{i}.md": f"# Spool {i}\n\nThe spool. Spool {i} holds the spool.\n" for i in range(9)
    },
    "quota-2023.md": "# Quotas\n\n## Daily limit\n\nThe daily limit is 500 lines.\n",
    "quota-2025.md": "# Quotas\n\n## Lines\n\nThe daily limit is 800 lines.\n",
    "tides.md": "# Tides\n\nTo print the table of tides, run this program:\n\n```python\n"
    + "".join(f"height_{i} = tide.height(hour={i}, port='Kiel', unit='m')\n" for i in range(90))
    + "```\n",
    "options.md": "# Options\n\n## depthLimit\n\nDefault: 5\n\n"
    "It limits how deep objects are printed.\n",
    "kb_00417.md": "## Why is the last bar of the chart lower?\n\nEnlarge\n\nUsage by week\n\n"
    "Figure 3: Usage by week\n\nThe current week is not over, so it has fewer readings.\n\n"
    "## How often is the meter read?\n\nThe meter sends a reading every night.\n",
    "hints.md": f"# Hints\n\n{HINTS}",
    "CHANGELOG.md": "# Changelog\n\n## 2.4.0\n\n### Added\n\n- Add export to Parquet. (#3139)\n\n"
    f"### Fixed\n\n- Fix the clock. {NOTE}\n- Fix the bell. {NOTE}\n\n"
    "## 2.3.0\n\n### Fixed\n\n- Fix colours on Windows. (#3002)\n\n"
    "## 2.2.5\n\nThis release mends a leak. Every boat should upgrade.\n\n"
    "## 2.2.0\n\n- Python 2.7 is supported.\n\n## 1.9.0\n\n- Add a horn.\n",
}


@pytest.fixture(scope="module")
def ask(tmp_path_factory):
    folder = tmp_path_factory.mktemp("manuals")
    kinds = ["embedder", "reranker", "reader"]
    with Shoald(folder / "data", roles=ALL_ROLES, kinds=kinds) as server:
        server.wait_models()
        documents = [{"id": k, "text": v, "type": "text/markdown"} for k, v in FILES.items()]
        server.ok("PUT", "/v1/collections/c", {})
        server.ok(
            "PUT", "/v1/collections/c/documents", {"documents": documents}, timeout=scaled(60)
        )
        yield lambda question: server.ok(
            "POST", "/v1/collections/c/ask", {"question": question}, timeout=scaled(60)
        )


@pytest.mark.parametrize(
    "question, wanted, unwanted",
    [
        ("how do i install larch", "pip install larch\n", "larch-debug"),
        ("What is larch?", "A very small logger", "open project"),
        ("Why is the last bar of the chart lower?", "fewer readings", "every night"),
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
    code = "import larch\n\n# Keep a week of them.\nlog = larch.open('boat.log', days=7)"
    assert f"```\n{code}\n```" in ask("how to rotate the log file")["answer"]


def test_a_listing_that_is_quoted_in_part_says_so(ask):
    said = ask("how to print the table of tides")["answer"]
    assert "height_0 " in said and "height_89" not in said and "more than is quoted" in said
    assert ask("how to rotate the log file")["notes"] == []


def test_an_entry_of_a_changelog_comes_with_its_version(ask):
    answer = ask("In which version was export to Parquet added?")["answer"]
    assert answer.startswith("2.4.0") and "Parquet" in answer


def test_an_old_entry_is_not_said_without_its_version(ask):
    assert "2.2.0" in ask("Which Python is supported?")["answer"]


@pytest.mark.parametrize(
    "question, wanted, unwanted",
    [
        ("what changed in 2.4.0", ["2.4.0", "Parquet", "clock", "bell"], "colours"),
        ("What is the latest version?", ["2.4.0", "Parquet", "clock", "bell"], "colours"),
        ("What's new in v2.3?", ["2.3.0", "colours"], "Parquet"),
        ("what changed in 2.2.5", ["mends a leak", "should upgrade"], "colours"),
        ("what changed between 2.2.0 and 2.4.0", ["Parquet", "bell", "2.3.0", "colours"], "1.9"),
    ],
)
def test_all_changes_of_a_version_are_told_once(ask, question, wanted, unwanted):
    answer = ask(question)
    assert [answer["answer"].count(text) for text in wanted] == [1] * len(wanted)
    assert unwanted not in answer["answer"] and answer["verdict"] == "unverified"


def test_a_definition_comes_before_passages_that_repeat_its_word(ask):
    assert "lines wait to be sent" in ask("what is a spool")["answer"]


def test_a_heading_does_not_hide_the_newer_edition(ask):
    assert "800" in ask("What is the daily limit?")["answer"]


def test_a_line_with_a_default_is_said_with_the_text_below_it(ask):
    assert "Default: 5" in ask("depthlimit default")["answer"]
