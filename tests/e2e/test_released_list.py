"""How scripts/test_released.sh judges the tests of a release by tests/released.txt."""

import json
import os
import pathlib
import subprocess
import sys

import pytest

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "scripts"))
import released
import released_list

LIST = """# a comment
[for people]
all test_a.py::test_help  the help is shorter  @ assert a == 1  @ assert b == 2
49a14de0 test_a.py::test_old  the hits have context  @ assert a == 1
b66db40e test_a.py::test_rank[*-fast]  another order  @ assert a == 1
[real breaks]
all test_b.sh:7  a field is gone
"""


def judge(outcomes, whole_files=(), failures=("assert a == 1",)):
    results = {test: released_list.Result(outcome, list(failures) if outcome == "failed" else [])
               for test, outcome in outcomes.items()}
    entries = released_list.parse(LIST, "b66db40e")
    verdict = released_list.judge(entries, results, set(whole_files))
    return dict(verdict.counts), verdict.lines


def test_a_range_includes_its_ends_and_no_other_release():
    text = ("[not run]\n..b66db40e test_a.py::test_old  why\n"
            "b66db40e.. test_a.py::test_new  why")
    found = {r: [e.test[-3:] for e in released_list.parse(text, r)] for r in released_list.RELEASES}
    assert found == {"49a14de0": ["old"], "b66db40e": ["old", "new"], "e6d6c667": ["new"]}


@pytest.mark.parametrize("test", ["test_a.py::test_help", "test_a.py::test_help[a b]",
                                  "test_a.py::test_rank[x-fast]"])
def test_a_listed_failure_counts_as_skipped(test):
    assert judge({test: "failed"}) == ({"skipped": 1, "allowed": 1}, [])


@pytest.mark.parametrize("test", ["test_a.py::test_helper", "test_a.py::test_old", "test_a.py",
                                  "test_a.py::test_rank[x-slow]", "test_b.sh:70", "test_b.sh"])
def test_any_other_failure_fails(test):
    assert judge({test: "failed"}) == (
        {"failed": 1}, [f"FAILED, and not listed: {test}  @ assert a == 1"])


@pytest.mark.parametrize("failures", [["assert c == 3"], ["assert a == 1 -> ConnectionError"],
                                      ["assert a == 1", "stop() -> AssertionError in stop"]])
def test_an_entry_excuses_only_the_failures_that_it_names(failures):
    assert judge({"test_a.py::test_help": "failed"}, failures=failures) == (
        {"failed": 1}, [f"FAILED, but not as listed: test_a.py::test_help  @ {failures[-1]}"])


def test_a_failure_without_a_statement_is_not_excused():
    assert judge({"test_a.py::test_help": "failed"}, failures=[])[0] == {"failed": 1}


def test_the_plugin_tells_a_wrong_value_from_a_crash(tmp_path):
    (tmp_path / "test_a.py").write_text("""import pytest
@pytest.fixture
def server(request):
    yield
    assert request.node.name != "test_it[dies]", "status"
def ask(how):
    if how == "lost":
        raise ConnectionError
    assert how != "refused"
    return {} if how == "empty" else {"a": 2}
@pytest.mark.parametrize("how", ["wrong", "lost", "refused", "empty", "dies"])
def test_it(server, how):
    assert (ask(how)["a"] ==
            1)
""")
    results = tmp_path / "results"
    env = {**os.environ, "SHOAL_RELEASE": "b66db40e", "SHOAL_RELEASE_RESULTS": str(results),
           "PYTHONPATH": str(released.ROOT / "scripts"), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    subprocess.run([sys.executable, "-B", "-m", "pytest", "-p", "released_plugin", "--rootdir",
                    tmp_path, tmp_path], env=env, check=False)
    statement = 'assert (ask(how)["a"] == 1)'
    assert [json.loads(line)[2] for line in results.read_text().splitlines()] == [
        statement, f"{statement} -> ConnectionError in ask",
        f"{statement} -> AssertionError in ask", f"{statement} -> KeyError", statement,
        'assert request.node.name != "test_it[dies]", "status"']


def test_a_real_break_is_reported_apart():
    assert judge({"test_b.sh:7": "failed"}) == (
        {"skipped": 1, "breaks": 1}, ["known break: test_b.sh:7: a field is gone"])


def test_an_entry_that_no_longer_fails_is_reported_if_its_whole_file_ran():
    results = {"test_a.py::test_help": "passed", "test_a.py::test_rank[x-fast]": "passed",
               "test_a.py::test_rank[y-fast]": "failed"}
    assert judge(results)[1] == []
    assert judge(results, ["test_a.py"])[1] == ["listed, but no longer fails: test_a.py::test_help"]


@pytest.mark.parametrize("text", ["[flaky]", "all test_a.py::test_b  no section",
                                  "[internals]\nall test_a.py::test_without_reason  @ assert a",
                                  "[internals]\nall test_a.py::test_b  no statement",
                                  "[internals]\n1234567 test_a.py::test_b  no release  @ assert a"])
def test_an_entry_needs_a_release_a_statement_and_a_reason_that_counts(text):
    with pytest.raises(ValueError):
        released_list.parse(text, "b66db40e")


@pytest.mark.parametrize("release", released_list.RELEASES)
def test_the_list_is_well_formed(release):
    assert released_list.load(release)


def test_a_shell_test_goes_on_after_a_failed_check(tmp_path):
    script, results = tmp_path / "test_b.sh", tmp_path / "results"
    script.write_text('set -eu\nfail() { exit 1; }\nexpect() { "$1" || fail; }\n'
                      "expect false\nexpect true\nfalse || fail\nexit 3\n")
    done = subprocess.run(["bash", "-c", released.SHELL, script], check=False,
                          env={"PATH": "/usr/bin:/bin", "SHOAL_RELEASE_RESULTS": results})
    assert done.returncode == 3
    assert list(map(json.loads, results.read_text().splitlines())) == [
        ["failed", "test_b.sh:4", ""], ["failed", "test_b.sh:6", ""]]
