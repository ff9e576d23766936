#!/usr/bin/env python3
"""Prints "passed failed skipped names-of-failed" of a JUnit report that ctest wrote.

A test of ctest is a file of cases, which pytest and cmocka count in their closing lines. A test
without such lines is one case. One that fails without naming a case, as by a crash, counts once.
"""

from __future__ import annotations

import re
import sys
from collections import Counter
from xml.etree import ElementTree

CMOCKA = re.compile(r"^\[ +(PASSED|FAILED|SKIPPED) +\] (?:[^\n]*: )?(\d+) test\(s\)", re.MULTILINE)
PYTEST = re.compile(r"^(?:\d+ \w+, )*\d+ \w+ in [\d.]+s", re.MULTILINE)
PYTEST_OUTCOMES = {"passed": "passed", "failed": "failed", "error": "failed", "errors": "failed",
                   "skipped": "skipped", "xfailed": "skipped"}


def cases(output: str) -> Counter[str]:
    found: Counter[str] = Counter()
    if closing := PYTEST.findall(output):
        for number, word in re.findall(r"(\d+) (\w+)", closing[-1]):
            if word in PYTEST_OUTCOMES:
                found[PYTEST_OUTCOMES[word]] += int(number)
    else:
        for word, number in CMOCKA.findall(output):
            found[word.lower()] += int(number)
    return found


def main(report: str) -> None:
    total: Counter[str] = Counter()
    failed = []
    for test in ElementTree.parse(report).iter("testcase"):
        found = cases(test.findtext("system-out", ""))
        if test.get("status") == "run":
            total += found or Counter(passed=1)
        elif test.get("status") == "disabled":
            total["skipped"] += 1
        else:
            total += found | Counter(failed=1)
            failed.append(test.get("name"))
    print(total["passed"], total["failed"], total["skipped"], *failed)


if __name__ == "__main__":
    main(sys.argv[1])
