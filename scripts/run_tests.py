#!/usr/bin/env python3
"""Runs the tests that ctest selects, and records the CPU time and the wall time of each.

    run_tests.py [-j JOBS] [--part I/N] [--list] BUILD [ctest's options, such as -R shard]

It writes BUILD/test-times.txt, and the JUnit report BUILD/tests.xml.

Tests that use the Python interpreter of this program run in a fork of it, so pytest and the
clients' libraries are imported only once. Each file still has a process of its own.
"""

from __future__ import annotations

import argparse
import atexit
import dataclasses
import gc
import importlib
import json
import os
import re
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import IO
from xml.etree import ElementTree

import supervisor

PRELOADED = ("pytest", "pdb", "unittest", "numpy", "qdrant_client")  # pytest loads pdb, unittest
OUTCOMES = {supervisor.PASSED: "passed", supervisor.STOPPED: "TIMEOUT"}
NOT_XML = re.compile("[\x00-\x08\x0b-\x1f\ufffe\uffff]")


@dataclasses.dataclass
class Test:
    """The fields with defaults are the properties of CMake that this runner obeys."""

    name: str
    command: list[str]
    working_directory: str = "."
    environment: list[str] = dataclasses.field(default_factory=list)
    labels: list[str] = dataclasses.field(default_factory=list)
    timeout: float = 300
    cost: float = 0
    run_serial: bool = False

    def is_forked(self) -> bool:
        return self.command[:3] == [sys.executable, "-m", "pytest"]

    def run(self) -> int:
        """Takes over the calling process."""
        os.chdir(self.working_directory)
        for setting in self.environment:
            name, _, value = setting.partition("=")
            os.environ[name] = value
        # A job in the background inherits these as ignored, and tests send them to their programs.
        signal.signal(signal.SIGINT, signal.default_int_handler)
        for number in (signal.SIGHUP, signal.SIGQUIT):
            signal.signal(number, signal.SIG_DFL)
        if self.is_forked():
            return run_pytest(self.command[3:])
        for ignored_by_python in (signal.SIGPIPE, signal.SIGXFSZ):
            signal.signal(ignored_by_python, signal.SIG_DFL)
        os.execvp(self.command[0], self.command)


@dataclasses.dataclass
class Result:
    name: str
    outcome: str
    cpu_seconds: float
    wall_seconds: float
    output: str

    def __str__(self) -> str:
        return f"{self.cpu_seconds:8.1f} {self.wall_seconds:8.1f}  {self.outcome:7}  {self.name}"


HEADING = f"{'CPU s':>8} {'wall s':>8}"


def select(build: Path, options: list[str]) -> list[Test]:
    listed = subprocess.check_output(
        ["ctest", "--test-dir", build, "--show-only=json-v1", *options])
    tests = []
    for test in json.loads(listed)["tests"]:
        if "command" not in test:
            sys.exit(f"The program of {test['name']} is not built.")
        properties = {p["name"].lower(): p["value"] for p in test["properties"]}
        tests.append(Test(test["name"], test["command"], **properties))
    return tests


def preload() -> None:
    os.environ["OMP_NUM_THREADS"] = "1"  # Otherwise numpy starts threads, which a fork lacks.
    gc.disable()
    for module in PRELOADED:
        importlib.import_module(module)
    gc.freeze()  # A collection in a fork would copy every page that holds an object.
    gc.enable()


def run_pytest(arguments: list[str]) -> int:
    sys.path[0] = os.getcwd()
    sys.argv = ["pytest", *arguments]
    code = importlib.import_module("pytest").main(arguments)
    atexit._run_exitfuncs()
    sys.stdout.flush()
    sys.stderr.flush()
    return int(code)


def run_all(tests: list[Test], jobs: int) -> list[Result]:
    waiting = sorted(tests, key=lambda test: (test.run_serial, -test.cost))
    running: dict[int, tuple[Test, float, IO[bytes]]] = {}
    results: list[Result] = []
    print(HEADING, flush=True)
    while waiting or running:
        while waiting and len(running) < (1 if waiting[0].run_serial else jobs):
            test = waiting.pop(0)
            file: IO[bytes] = tempfile.TemporaryFile("a+b")  # noqa: SIM115 -- closed below
            pid = supervisor.start(test.run, file.fileno(), test.timeout)
            running[pid] = test, time.monotonic(), file
        pid, status, usage = os.wait4(-1, 0)
        test, begun, file = running.pop(pid)
        with file:
            file.seek(0)
            output = file.read().decode(errors="replace")
        result = Result(test.name, OUTCOMES.get(os.waitstatus_to_exitcode(status), "FAILED"),
                        usage.ru_utime + usage.ru_stime, time.monotonic() - begun, output)
        results.append(result)
        print(f"{result}  ({len(results)} of {len(tests)})", flush=True)
        if result.outcome != "passed":
            print(output, flush=True)
    return results


def write_times(path: Path, results: list[Result], wall_seconds: float) -> None:
    total = Result(f"all {len(results)} tests", "", sum(r.cpu_seconds for r in results),
                   wall_seconds, "")
    lines = [HEADING, total, *sorted(results, key=lambda result: -result.cpu_seconds)]
    path.write_text("".join(f"{line}\n" for line in lines))


def write_junit(path: Path, results: list[Result]) -> None:
    suite = ElementTree.Element("testsuite", name="shoal", tests=str(len(results)))
    for result in results:
        case = ElementTree.SubElement(
            suite, "testcase", name=result.name, time=f"{result.wall_seconds:.3f}",
            status="run" if result.outcome == "passed" else "fail")
        if result.outcome != "passed":
            ElementTree.SubElement(case, "failure", message=result.outcome)
        ElementTree.SubElement(case, "system-out").text = NOT_XML.sub("", result.output)
    ElementTree.ElementTree(suite).write(path, encoding="utf-8")


def main() -> int:
    parser = argparse.ArgumentParser(usage=__doc__, allow_abbrev=False)
    parser.add_argument("-j", type=int, default=1, help="the number of tests that run at once")
    parser.add_argument("--part", default="1/1", help="run every Nth test, from the Ith on")
    parser.add_argument("--list", action="store_true", help="print the names, and run nothing")
    parser.add_argument("build", type=Path)
    parser.add_argument("options", nargs=argparse.REMAINDER)
    args = parser.parse_args()
    part, parts = map(int, args.part.split("/"))
    tests = select(args.build, args.options)[part - 1::parts]
    if not tests:
        sys.exit("No test is selected.")
    if args.list:
        print(*(test.name for test in tests), sep="\n")
        return 0
    begun = time.monotonic()
    if any(test.is_forked() for test in tests):
        preload()
    results = run_all(tests, args.j)
    write_times(args.build / "test-times.txt", results, time.monotonic() - begun)
    write_junit(args.build / "tests.xml", results)
    return 0 if all(result.outcome == "passed" for result in results) else 1


if __name__ == "__main__":
    sys.exit(main())
