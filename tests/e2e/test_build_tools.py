"""What stands around the build: the check of the tools, `make ask`, the count of tests, the version
and the linter."""

import os
import pathlib
import re
import shutil
import subprocess
import sys

import pytest
from shoald import BIN, Shoald

ROOT = pathlib.Path(__file__).parents[2]
GOOD = {"cargo": "cargo 1.85.0 (d73d2caf9 2024-12-31)", "cmake": "cmake version 3.24.0"}


def run(*command, **more):
    return subprocess.run(command, capture_output=True, text=True, check=False, cwd=ROOT, **more)


def check_tools(folder, **versions):
    """With these programs, of which None is missing, and without a package manager."""
    for name in "bash", "dirname", "grep", "head", "sort", "cat":
        (folder / name).symlink_to(shutil.which(name))
    for name, version in {**GOOD, **versions}.items():
        if version:
            (folder / name).write_text(f"#!/bin/sh\necho '{version}'\n")
            (folder / name).chmod(0o755)
    return run("deps/tools.sh", env={"PATH": folder, "HOME": folder, "SHOAL_SKIP_APT": "1"})


@pytest.mark.parametrize("versions", [{}, {"cargo": "cargo 1.100.0", "cmake": "cmake version 4.1"}])
def test_tools_that_are_new_enough_pass(tmp_path, versions):
    done = check_tools(tmp_path, **versions)
    assert (done.returncode, done.stderr) == (0, "")


@pytest.mark.parametrize(("versions", "said"), [
    ({"cargo": None}, "cargo is missing. Run: curl "),
    ({"cargo": "cargo 1.9.0", "rustup": "rustup 1.28"}, "1.85 is needed. Run: rustup update"),
    ({"cmake": None}, "cmake is missing. Run: pip install cmake"),
    ({"cmake": "cmake version 3.18.4"}, "cmake 3.18 is too old, 3.24 is needed. Run: pip install"),
])
def test_a_tool_that_is_missing_or_old_is_named_with_its_line(tmp_path, versions, said):
    done = check_tools(tmp_path, **versions)
    assert done.returncode == 1 and said in done.stderr, done.stderr


def test_make_ask_tells_a_slip_before_it_builds():
    assert "usage: make ask FOLDER=" in run("make", "ask", "Q=Why?").stderr
    said = run("make", "ask", "FOLDER=it's $(not) \"here\"", "Q=Is it $(5?").stderr
    assert "there is no folder it's $(not) \"here\"" in said


def test_cases_are_counted_and_skipped_ones_as_skipped(tmp_path):
    tests = [
        ("python", "run", "..s\n3 passed, 2 skipped, 4 deselected, 1 warning in 61.2s (0:01:01)"),
        ("all_skipped", "run", "s\n1 skipped in 0.01s"),
        ("c", "run", "[  PASSED  ] 5 test(s).\n[  SKIPPED ] 1 test(s), listed below:"),
        ("script", "run", "install: ok"),
        ("wrong", "fail", "2 failed, 1 passed, 1 error in 3.00s"),
        ("leak", "fail", "[  PASSED  ] 2 test(s).\nLeakSanitizer"),
    ]
    report = tmp_path / "tests.xml"
    report.write_text("<testsuite>" + "".join(
        f'<testcase name="{name}" status="{status}"><system-out>{out}</system-out></testcase>'
        for name, status, out in tests) + "</testsuite>")
    assert run(sys.executable, "scripts/test_counts.py", report).stdout == "12 4 4 wrong leak\n"


def test_programs_status_and_upgrade_page_have_the_one_version(tmp_path):
    version = os.environ["SHOAL_VERSION"]
    for program in "shoald", "shoal":
        assert run(BIN / program, "--version").stdout.split()[-1] == version
    with Shoald(tmp_path / "data") as server:
        assert server.ok("GET", "/v1/status")["version"] == version
    newest = re.search(r"^## ([\d.]+)$", (ROOT / "docs/upgrade.md").read_text(), re.MULTILINE)
    assert newest[1] == version


def test_clang_tidy_judges_a_header_in_a_subdirectory(tmp_path):
    header = tmp_path / "server" / "rag" / "new.h"
    header.parent.mkdir(parents=True)
    header.write_text("#define TWICE(x) x * 2\n")
    (tmp_path / "new.c").write_text('#include "server/rag/new.h"\nint four = TWICE(2);\n')
    done = run("clang-tidy", "--config-file=.clang-tidy", tmp_path / "new.c", "--")
    assert done.returncode != 0 and f"{header}:1:" in done.stdout
