"""The steps of a build (deps/lib.sh, deps/plan.sh), with stand-ins for compilers and downloads."""

import contextlib
import os
import pty
import re
import shutil
import signal
import subprocess
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
CURL = """
while [ $# -gt 0 ]; do
    case $1 in
    -o) echo weights >"$2" ;;
    -D) echo "Content-Length: 8" >"$2" ;;
    esac
    shift
done
"""
# A step of install.sh is a script with the last word `path` or `build`.
STEP = """
case $* in
*path) echo /none ;;
*) {build} ;;
esac
"""


@pytest.fixture
def tree(tmp_path):
    (tmp_path / "deps").mkdir()
    (tmp_path / "bin").mkdir()
    shutil.copy(ROOT / ".python-version", tmp_path)
    for name in "lib.sh", "plan.sh", "models.sh", "install.sh", "steps.mk":
        shutil.copy(ROOT / "deps" / name, tmp_path / "deps")
    return tmp_path


def stand_in(path, script):
    path.write_text(f"#!/bin/sh\n{script}\n")
    path.chmod(0o755)


def start(tree, script, **more):
    env = {"PATH": f"{tree}/bin:/usr/bin:/bin", "SHOAL_CACHE": tree / "cache", "TMPDIR": tree,
           "TERM": "xterm"}
    return subprocess.Popen(["bash", "-c", f". deps/lib.sh\n{script}"], cwd=tree, env=env,
                            text=True, start_new_session=True, **more)


def on_terminal(tree, script):
    screen, terminal = pty.openpty()
    shown = b""
    with start(tree, script, stdout=terminal, stderr=terminal) as shell:
        os.close(terminal)
        with contextlib.suppress(OSError):  # Linux reports the end as an error.
            while piece := os.read(screen, 4096):
                shown += piece
    os.close(screen)
    assert shell.returncode == 0, shown
    return shown.decode()


def progress_lines(shown):
    """A progress line counts only if the terminal cannot wrap it."""
    return re.findall(r"\033\[\?7l\[deps\] about \d+ \w+ left:? ?(.*?)\033\[\?7h", shown)


@pytest.mark.parametrize("status", [0, 22])
def test_a_download_leaves_the_line_when_it_ends(tree, status):
    stand_in(tree / "bin/curl", f"{CURL}\nexit {status}")
    (tree / "deps/models.txt").write_text("someone/tiny@1 sum\n")
    shown = on_terminal(tree, """plan shoal models
        plan_go_on shoal Shoal 40 0
        deps/models.sh fetch
        plan_tell""")
    *during, after = progress_lines(shown)
    assert during[-1].startswith("tiny 0 of 0 MB at ") and during[-1].endswith(", Shoal 40%")
    assert after == "Shoal 40%"
    assert ("tiny: downloaded" in shown) == (status == 0)


@pytest.mark.parametrize(("command", "told"), [("true", "done in"), ("false", "failed after")])
def test_a_step_leaves_the_line_when_it_ends(tree, command, told):
    shown = on_terminal(tree, f"""plan lmdb shoal
        plan_go_on lmdb LMDB 10 0
        plan_tell
        (run_logged LMDB logs/lmdb.log {command}) || true
        plan_tell""")
    lines = progress_lines(shown)
    assert (lines[0], lines[-1]) == ("LMDB 10%", "") and f"LMDB: {told}" in shown


@pytest.mark.parametrize(("holder", "is_told"), [("", False), ("SHOAL_PLAN=", True)])
def test_only_a_wait_for_another_run_is_told(tree, holder, is_told):
    """The stand-in finds the lock taken, and then gets it."""
    stand_in(tree / "bin/flock", '[ "$1" != -n ]')
    shown = on_terminal(tree, f"""plan lmdb
        ({holder} with_lock venv true 2>/dev/null)
        with_lock venv true""")
    assert ("another run is building it" in shown) == is_told


def test_ctrl_c_ends_the_compilers(tree):
    """The step holds a pipe open, which ends only with the step."""
    script = "exec 3>&1; run_logged Shoal logs/shoal.log sh -c 'echo begun >&3; exec cat <&4' 4<&0"
    with start(tree, script, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
               preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL)) as shell:
        assert shell.stdout.readline() == "begun\n"
        os.killpg(shell.pid, signal.SIGINT)
        assert shell.stdout.read() == ""


def test_downloads_run_beside_the_only_compiler(tree):
    """PDFium's download and the compilation of LMDB each end only when the other has begun."""
    os.mkfifo(tree / "meeting")
    builds = {"tools": "", "face": "", "native": "", "llama": "", "qdrant": "",
              "lmdb": "echo met >meeting", "pdfium": "cat meeting"}
    for name, build in builds.items():
        stand_in(tree / f"deps/{name}.sh", STEP.format(build=build))
    with start(tree, "JOBS=1 deps/install.sh", stdout=subprocess.PIPE) as shell:
        assert shell.stdout.read() == "met\n"
    assert shell.returncode == 0
