"""The pytest plugin of released.py. It skips the tests that must not run, and writes each result to
a file at once, so that a crash of pytest loses none."""

from __future__ import annotations

import json
import os
import sys
from pathlib import Path
from typing import Any

import released_list

STATEMENT_CHARS = 80
# The wording of each exception, from the phase of a test that raised it to that phase's report.
raised: dict[str, str] = {}


def pytest_configure() -> None:
    """A release that tests its own released_list.py must not get today's."""
    del sys.modules["released_list"]
    sys.path.remove(str(Path(__file__).parent))


def pytest_collection_modifyitems(items: list[Any]) -> None:
    entries = released_list.load(os.environ["SHOAL_RELEASE"])
    for item in items:
        entry = released_list.find(entries, item.nodeid)
        if entry and entry.section == released_list.NOT_RUN:
            item.add_marker("skip")


def pytest_runtest_call(item: Any) -> None:
    """Up to 0.3.0 the process of a folder ended with its last command, and every test of folders
    waits for that. They get the setting that restores this, or each would fail after 90 seconds."""
    if item.path.name == "test_folder.py" and "user" in item.funcargs:
        item.funcargs["user"].env.setdefault("SHOALD_EXIT_AFTER", "1ms")


def describe(error: Any, tests: Path) -> str:
    """Names the test's statement by its text, which outlasts line numbers. A lost connection or a
    helper's assertion is another failure than the statement's own assertion."""
    # Whether a comprehension has a frame depends on Python's version.
    named = [frame for frame in error.traceback if not frame.name.startswith("<")]
    frames = [frame for frame in named if tests in Path(frame.path).parents]
    if not frames:
        return str(error.typename)
    statement = " ".join(str(frames[0].statement).split())[:STATEMENT_CHARS].rstrip()
    if len(frames) > 1:
        return f"{statement} -> {error.typename} in {frames[-1].name}"
    is_own = error.typename == "AssertionError" and frames[0] is named[-1]
    return statement if is_own else f"{statement} -> {error.typename}"


def pytest_runtest_makereport(item: Any, call: Any) -> None:
    if call.excinfo is not None:
        raised[item.nodeid] = describe(call.excinfo, item.config.rootpath)


def pytest_runtest_logreport(report: Any) -> None:
    if report.when == "call" or not report.passed:
        record(report)


def pytest_collectreport(report: Any) -> None:
    if not report.passed:
        record(report)


def record(report: Any) -> None:
    with open(os.environ["SHOAL_RELEASE_RESULTS"], "a") as results:
        print(json.dumps([report.outcome, report.nodeid, raised.pop(report.nodeid, "")]),
              file=results)
