"""scripts/run_tests.py, with small tests of its own."""

import os
import pathlib
import subprocess
import sys

from shoald import scaled

ROOT = pathlib.Path(__file__).parents[2]
# The second fork detaches a process that uses CPU time, closes the pipe and stays.
DETACHES = """
import os, signal, time
done, held = os.pipe()
if os.fork() == 0:
    os.setsid()
    if os.fork() == 0:
        with open("pid", "w") as file:
            file.write(str(os.getpid()))
        while time.process_time() < 0.5:
            pass
        os.close(held)
        signal.pause()
    os._exit(0)
os.close(held)
os.read(done, 1)
"""
FORKED = """
import os, sys

def test_it_has_its_environment_and_the_modules_of_the_runner():
    assert os.environ["GIVEN"] == "a=b" and "qdrant_client" in sys.modules
    assert not hasattr(sys, "left_behind")
    sys.left_behind = True
"""


def run_tests(folder, tests, *options):
    """`tests` has a command and properties for each name."""
    (folder / "CTestTestfile.cmake").write_text("".join(
        f"add_test({name} {command})\nset_tests_properties({name} PROPERTIES LABELS any {more})\n"
        for name, (command, more) in tests.items()))
    return subprocess.run([sys.executable, ROOT / "scripts/run_tests.py", *options, folder],
                          text=True, capture_output=True, timeout=scaled(120), check=False)


def recorded(folder):
    """The CPU time and the outcome of each test."""
    rows = [line.split() for line in (folder / "test-times.txt").read_text().splitlines()[2:]]
    return {name: (float(cpu), outcome) for cpu, _, outcome, name in rows}


def test_a_detached_process_is_measured_and_ended(tmp_path):
    (tmp_path / "detaches.py").write_text(DETACHES)
    done = run_tests(tmp_path, {"detaches": (f"{sys.executable} detaches.py", "")})
    assert done.returncode == 0, done.stdout + done.stderr
    assert recorded(tmp_path)["detaches"][0] >= 0.5
    assert not os.path.exists(f"/proc/{(tmp_path / 'pid').read_text()}")


def test_failures_crashes_and_timeouts_fail_the_run(tmp_path):
    (tmp_path / "test_forked.py").write_text(FORKED)
    forked = f"{sys.executable} -m pytest -q -p no:cacheprovider test_forked.py"
    done = run_tests(tmp_path, {
        "first": (forked, "ENVIRONMENT GIVEN=a=b"),
        "second": (forked, "ENVIRONMENT GIVEN=a=b"),
        "wrong": (forked, "ENVIRONMENT GIVEN=other"),
        "crash": ('/bin/sh -c "kill -KILL $$"', ""),
        "slow": ("/bin/sleep 1000", "TIMEOUT 0.1"),
    })
    assert done.returncode == 1 and "died of SIGKILL" in done.stdout, done.stdout + done.stderr
    assert {name: outcome for name, (_, outcome) in recorded(tmp_path).items()} == {
        "first": "passed", "second": "passed", "wrong": "FAILED", "crash": "FAILED",
        "slow": "TIMEOUT"}
    counts = subprocess.check_output(
        [sys.executable, ROOT / "scripts/test_counts.py", tmp_path / "tests.xml"], text=True)
    assert counts == "2 3 0 wrong crash slow\n"


def test_the_parts_have_each_test_once(tmp_path):
    tests = dict.fromkeys("abcde", ("/bin/true", ""))
    parts = [run_tests(tmp_path, tests, "--list", "--part", f"{i}/2").stdout for i in (1, 2)]
    assert [part.split() for part in parts] == [["a", "c", "e"], ["b", "d"]]
