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


@dataclass(frozen=True)
class Entry:
    section: str
    test: str
    reason: str

    def matches(self, test: str) -> bool:
        """A name without parameters matches all parameters, and `*` matches any text."""
        pattern = ".*".join(map(re.escape, self.test.split("*")))
        return re.fullmatch(rf"{pattern}(\[.*\])?", test) is not None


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
        words = line.split(maxsplit=2)
        if section is None or len(words) < 3 or not releases_of(words[0]):
            raise ValueError(f"expected RELEASE TEST REASON below a [section]: {line}")
        if release in releases_of(words[0]):
            entries.append(Entry(section, words[1], words[2]))
    return entries


def load(release: str) -> list[Entry]:
    return parse(FILE.read_text(), release)


def find(entries: list[Entry], test: str) -> Entry | None:
    return next((entry for entry in entries if entry.matches(test)), None)


def judge(entries: list[Entry], results: dict[str, str], whole_files: set[str]) -> Verdict:
    """`results` maps each test to passed, failed or skipped. A listed failure counts as skipped.
    An entry that nothing needed is reported only if all tests of its file have run."""
    verdict = Verdict()
    needed = set()
    for test, outcome in sorted(results.items()):
        entry = find(entries, test)
        if outcome != "passed":
            needed.add(entry)
        if outcome == "failed" and entry:
            outcome = "skipped"
            verdict.counts["breaks" if entry.section == BREAKS else "allowed"] += 1
            if entry.section == BREAKS:
                verdict.lines.append(f"known break: {test}: {entry.reason}")
        elif outcome == "failed":
            verdict.lines.append(f"FAILED, and not listed: {test}")
        verdict.counts[outcome] += 1
    verdict.lines += [f"listed, but no longer fails: {entry.test}" for entry in entries
                      if entry not in needed and entry.test.partition(":")[0] in whole_files]
    return verdict
