"""The programs under build/tests that the tests of durability stand on: a shard that is written to
in steps (tests/durability/main_durability.c), and a recorder of its system calls."""

import os
import pathlib
import shutil
import subprocess
import tempfile

import pytest
from shoald import scaled

TESTS = pathlib.Path(os.environ.get("SHOAL_TEST_DIR", "build/release/tests")).resolve()
PROGRAM = TESTS / "test_durability"
RECORDER = TESTS / "test_recorder.so"
# In memory, where a sync costs nothing: what it would do is what is looked at.
FAST = "/dev/shm" if os.access("/dev/shm", os.W_OK) else None


@pytest.fixture
def fast_dir():
    """As tmp_path, in memory; left behind when the test fails."""
    path = pathlib.Path(os.path.realpath(tempfile.mkdtemp(prefix="shoal-durability-", dir=FAST)))
    yield path
    shutil.rmtree(path)


def environment(**more):
    env = {**os.environ, "OMP_NUM_THREADS": "1", **more}
    if FAST:
        env["TMPDIR"] = FAST
    # Preloading and tracing do not go with what a sanitizer does at the beginning and at the end.
    env["ASAN_OPTIONS"] = env.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0:detect_leaks=0"
    return env


def run(*args, seconds=60, env=None, stdin="\n"):
    """One of the program's commands; the finished process, with its output."""
    return subprocess.run([str(PROGRAM), *map(str, args)], input=stdin, capture_output=True,
                          text=True, timeout=scaled(seconds), env=env or environment())


def recorded_run(directory, recording, seed, steps, kill_at=0, unsynced=False):
    directory.mkdir(exist_ok=True)
    env = environment(LD_PRELOAD=str(RECORDER), SHOAL_RECORD_DIR=str(directory),
                      SHOAL_RECORD_TO=str(recording))
    if kill_at:
        env["SHOAL_RECORD_KILL_AT"] = str(kill_at)
    if unsynced:
        env["SHOAL_RECORD_KILL_UNSYNCED"] = "1"
    return run("run", directory, seed, steps, env=env)
