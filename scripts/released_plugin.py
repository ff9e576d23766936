"""The pytest plugin of released.py. It skips the tests that must not run, and writes each result to
a file at once, so that a crash of pytest loses none."""

from __future__ import annotations

import os
from typing import Any

import released_list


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


def pytest_runtest_logreport(report: Any) -> None:
    if report.when == "call" or not report.passed:
        record(report)


def pytest_collectreport(report: Any) -> None:
    if not report.passed:
        record(report)


def record(report: Any) -> None:
    with open(os.environ["SHOAL_RELEASE_RESULTS"], "a") as results:
        results.write(f"{report.outcome} {report.nodeid}\n")
