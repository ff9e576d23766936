"""Reads tests/released.txt, and judges the results of a release's tests by it."""

from __future__ import annotations

import re
from collections import Counter
from dataclasses import dataclass, field
from pathlib import Path

FILE = Path(__file__).resolve().parents[1] / "tests/released.txt"
RELEASES = ("49a14de0", "b66db40e", "e6d6c667")
NOT_RUN = "not run"
BREAKS = "real breaks"
SECTIONS = ("wrong result", "refusal succeeds", "internals", "for people", "contradictions",
            NOT_RUN, BREAKS)
FAILURE_MARK = "  @ "
SHELL_CHECK = re.compile(r"\.sh:\d+$")


@dataclass(frozen=True)
class Entry:
    section: str
    test: str
    reason: str
    failures: tuple[str, ...]  # as released_plugin.py words them

    def matches(self, test: str) -> bool:
        """A name without parameters matches all parameters, and `*` matches any text."""
        pattern = ".*".join(map(re.escape, self.test.split("*")))
        return re.fullmatch(rf"{pattern}(\[.*\])?", test) is not None

    def excuses(self, test: str, failure: str) -> bool:
        """The name of a shell test's check has its line already."""
        return self.matches(test) and (failure in self.failures or bool(SHELL_CHECK.search(test)))


@dataclass
class Result:
    outcome: str  # passed, failed or skipped
    failures: list[str] = field(default_factory=list)  # A teardown may fail as well.


@dataclass
class Verdict:
    counts: Counter[str] = field(default_factory=Counter)
    lines: list[str] = field(default_factory=list)


def releases_of(word: str) -> tuple[str, ...]:
    """A line names "all", one release, or a range such as "..b66db40e" that includes its ends."""
    first, dots, last = (".." if word == "all" else word).partition("..")
    if not {first, last} <= {*RELEASES, ""}:
        return ()
    if not dots:
        return (first,)
    return RELEASES[RELEASES.index(first or RELEASES[0]) : RELEASES.index(last or RELEASES[-1]) + 1]


def parse(text: str, release: str) -> list[Entry]:
    entries, section = [], None
    for line in text.splitlines():
        if not line.strip() or line.startswith("#"):
            continue
        if line.startswith("["):
            section = line.strip("[]")
            if section not in SECTIONS:
                raise ValueError(f"{line} is no reason that counts: {', '.join(SECTIONS)}")
            continue
        head, *failures = line.split(FAILURE_MARK)
        words = head.split(maxsplit=2)
        if section is None or len(words) < 3 or not releases_of(words[0]):
            raise ValueError(f"expected RELEASE TEST REASON below a [section]: {line}")
        if not failures and section != NOT_RUN and not SHELL_CHECK.search(words[1]):
            raise ValueError(f"expected{FAILURE_MARK}and the statement that may fail: {line}")
        if release in releases_of(words[0]):
            entries.append(Entry(section, words[1], words[2], tuple(failures)))
    return entries


def load(release: str) -> list[Entry]:
    return parse(FILE.read_text(), release)


def find(entries: list[Entry], test: str) -> Entry | None:
    return next((entry for entry in entries if entry.matches(test)), None)


def judge(entries: list[Entry], results: dict[str, Result], whole_files: set[str]) -> Verdict:
    """A failed test counts as skipped if each of its failures is listed. An entry that nothing
    needed is reported only if all tests of its file have run."""
    verdict = Verdict()
    needed = set()
    for test, result in sorted(results.items()):
        outcome, entry = result.outcome, find(entries, test)
        if outcome != "passed":
            needed.add(entry)
        unlisted = [failure for failure in result.failures or [""]
                    if not (entry and entry.excuses(test, failure))]
        if outcome == "failed" and entry and not unlisted:
            outcome = "skipped"
            verdict.counts["breaks" if entry.section == BREAKS else "allowed"] += 1
            if entry.section == BREAKS:
                verdict.lines.append(f"known break: {test}: {entry.reason}")
        elif outcome == "failed":
            where = "".join(FAILURE_MARK + failure for failure in unlisted if failure)
            how = "but not as listed" if entry else "and not listed"
            verdict.lines.append(f"FAILED, {how}: {test}{where}")
        verdict.counts[outcome] += 1
    verdict.lines += [f"listed, but no longer fails: {entry.test}" for entry in entries
                      if entry not in needed and entry.test.partition(":")[0] in whole_files]
    return verdict
