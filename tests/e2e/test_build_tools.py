"""What stands around the build: `make ask`, the count of tests, the version
and the linter."""

import os
import pathlib
import re
import subprocess
import sys

from needs import need_program
from shoald import BIN, Shoald

ROOT = pathlib.Path(__file__).parents[2]


def run(*command, **more):
    return subprocess.run(command, capture_output=True, text=True, check=False, cwd=ROOT, **more)


def test_make_ask_tells_a_slip_before_it_builds():
    assert "usage: make ask FOLDER=" in run("make", "ask", "FOLDER=docs").stderr
    said = run("make", "ask", "FOLDER=it's $(not) \"here\"", "Q=Is it $(5?").stderr
    assert "there is no folder it's $(not) \"here\"" in said


def test_the_package_of_models_has_missing_ones_fetched_by_the_built_program(tmp_path):
    """A stand-in for deps/models.sh runs the program that it is given, and then ends the script."""
    scripts = {"packaging/deb.sh": (ROOT / "packaging/deb.sh").read_text(),
               "deps/venv.sh": "#!/bin/sh", "deps/models.sh": '#!/bin/sh\n"$2" --version; exit 7'}
    for name, text in scripts.items():
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text(text)
        (tmp_path / name).chmod(0o755)
    build = pathlib.Path(os.environ["SHOAL_TEST_DIR"]).parent
    done = run(tmp_path / "packaging/deb.sh", build, "shoal-models",
               env=os.environ | {"DEBFULLNAME": "Shoal", "DEBEMAIL": "root@localhost"})
    assert done.returncode == 7 and os.environ["SHOAL_VERSION"] in done.stdout, done.stderr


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


def test_programs_status_and_changelog_have_the_one_version(tmp_path):
    version = os.environ["SHOAL_VERSION"]
    for program in "shoald", "shoal":
        assert run(BIN / program, "--version").stdout.split()[-1] == version
    with Shoald(tmp_path / "data") as server:
        assert server.ok("GET", "/v1/status")["version"] == version
    newest = re.search(r"^## ([\d.]+)", (ROOT / "CHANGELOG.md").read_text(), re.MULTILINE)
    assert newest[1] == version


def test_clang_tidy_judges_a_header_in_a_subdirectory(tmp_path):
    header = tmp_path / "server" / "rag" / "new.h"
    header.parent.mkdir(parents=True)
    header.write_text("#define TWICE(x) x * 2\n")
    (tmp_path / "new.c").write_text('#include "server/rag/new.h"\nint four = TWICE(2);\n')
    done = run(need_program("clang-tidy-22"), "--config-file=.clang-tidy", tmp_path / "new.c", "--")
    assert done.returncode != 0 and f"{header}:1:" in done.stdout
