#!/usr/bin/env python3
"""The CPU time from a clean clone with an empty cache to the first answer of `make ask`, by step.

    python3 bench/first_answer.py [--commit COMMIT]

The question goes to the commit's own manual, and the run is stopped after the answer. Like a new
user's, the build has neither ccache nor lld. The system's packages should be installed already. The
received bytes are those of the whole machine."""

import argparse
import contextlib
import ctypes
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
QUESTION = "How many replicas does a shard have by default?"
WITHOUT_TEST_TOOLS = """
set(SHOAL_CCACHE "" CACHE FILEPATH "")
set(SHOAL_HAS_lld "" CACHE INTERNAL "")
"""
PR_SET_CHILD_SUBREAPER = 36


def descendants() -> dict[int, float]:
    """Returns each process below this one, with its CPU seconds and those of its ended children."""
    parents, seconds = {}, {}
    for stat in Path("/proc").glob("[0-9]*/stat"):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            fields = stat.read_text().rpartition(")")[2].split()
            pid = int(stat.parent.name)
            parents[pid] = int(fields[1])
            seconds[pid] = sum(map(int, fields[11:15])) / os.sysconf("SC_CLK_TCK")
    found = [os.getpid()]
    for parent in found:
        found.extend(pid for pid in parents if parents[pid] == parent)
    return {pid: seconds[pid] for pid in found[1:]}


def stop_descendants() -> None:
    while running := descendants():
        for pid in running:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
        os.wait()


def received_bytes() -> int:
    counters = Path("/sys/class/net").glob("*/statistics/rx_bytes")
    return sum(int(path.read_text()) for path in counters if "lo" not in path.parts)


def new_user(folder: Path) -> dict[str, str]:
    """Returns an environment without caches, which keeps the settings for mirrors."""
    (folder / "cargo").mkdir()
    for config in Path(os.environ.get("CARGO_HOME", Path.home() / ".cargo")).glob("config*"):
        shutil.copy(config, folder / "cargo")
    (folder / "toolchain.cmake").write_text(WITHOUT_TEST_TOOLS)
    (folder / "settings").touch(0o600)
    places = {"SHOAL_CACHE": "cache", "CARGO_HOME": "cargo", "PIP_CACHE_DIR": "pip",
              "XDG_DATA_HOME": "data", "SHOAL_SETTINGS": "settings", "TMPDIR": ".",
              "CMAKE_TOOLCHAIN_FILE": "toolchain.cmake"}  # fmt: skip
    own = {name: str(folder / place) for name, place in places.items()}
    return os.environ | own | {"SHOAL_WERROR": "OFF"}


def measure(commit: str, folder: Path) -> None:
    clone = folder / "shoal"
    subprocess.run(["git", "clone", "-q", "--no-checkout", ROOT, clone], check=True)
    subprocess.run(["git", "checkout", "-q", commit], cwd=clone, check=True)
    begun, received, built = time.monotonic(), received_bytes(), 0.0
    make = subprocess.Popen(["make", "ask", "FOLDER=docs", f"Q={QUESTION}"], cwd=clone, text=True,
                            env=new_user(folder), stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    assert make.stdout is not None
    for line in make.stdout:
        print(line, end="", file=sys.stderr, flush=True)
        if line.startswith("[deps] models: done"):
            built = sum(descendants().values())
        elif line.startswith("[1] "):
            break
    else:
        sys.exit("There was no answer with a citation.")
    whole = sum(descendants().values())

    costs = (folder / "cache/steps").iterdir()
    steps = {path.name: float(path.read_text()) for path in costs if "probe" not in path.name}
    steps["scripts, downloads and CMake"] = built - sum(steps.values())
    steps["the answer"] = whole - built
    print("| step | CPU seconds |\n|---|---|")
    for name, seconds in [*sorted(steps.items(), key=lambda step: -step[1]), ("all", whole)]:
        print(f"| {name} | {seconds:.0f} |")
    print(f"\n{time.monotonic() - begun:.0f} s on {os.process_cpu_count()} cores,",
          f"{(received_bytes() - received) / 1e6:.0f} MB received")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--commit", default="HEAD")
    args = parser.parse_args()
    commit = subprocess.check_output(["git", "rev-parse", args.commit], cwd=ROOT, text=True).strip()
    # The folder's server leaves its parent, and then becomes a child of this process.
    ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    with tempfile.TemporaryDirectory() as folder:
        try:
            measure(commit, Path(folder))
        finally:
            stop_descendants()


if __name__ == "__main__":
    main()
