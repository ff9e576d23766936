"""What test_released.sh runs.

Each release is unpacked from git, so its tests read their own helpers, data, manual and shoal.h.
The files in CURRENT are replaced by those of this checkout, and the environment names this build.
"""

from __future__ import annotations

import contextlib
import functools
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import released_list
from released_list import Result

ROOT = Path(__file__).resolve().parents[1]
BUILD = ROOT / "build"
# The tests take these parts of the product from the source tree. The last two have its version.
CURRENT = ("python", "setup.py", "pyproject.toml", "packaging", "console/src", "CMakeLists.txt",
           "docs/upgrade.md")
# The tests of clients/ that run, and the requirements of those that need their own.
CLIENTS = ("clients/test_client.py", "clients/test_python_package.py")
REQUIREMENTS = {"clients/test_python_package.py": "tests/e2e/clients/frameworks.txt"}
# These measure time, so they run when no other test does.
ALONE = {"test_cluster.py", "test_hostile.py", "test_http.py", "test_start_stop.py"}
# Importing Qdrant's client takes two seconds. The releases ran the files that do so six to a
# process, so those are known to leave no global state behind.
SLOW_IMPORT = re.compile(r"^(from|import) (qdrant_client|qdrant_points|query_twins)", re.MULTILINE)
BATCH_FILES = 6
PROCESS_SECONDS = 1800
TEST_NAME = re.compile(r"(?:tests/e2e/)?((?:\w+/)?test_\w+\.(?:py|sh)(?:::.*)?)")
# A shell test ends at its first call of fail(). Here that call is recorded by its line and the test
# goes on, so that one listed check does not hide all later ones.
SHELL = """exit() {
    [ "${FUNCNAME[1]:-}" = fail ] || builtin exit "$@"
    printf '["failed", "%s", ""]\\n' "${0##*/}:${BASH_LINENO[-2]}" |
        tee -a "$SHOAL_RELEASE_RESULTS" >&2
}
. "$0"
"""


def file_of(test: str) -> str:
    return test.partition(":")[0]


def unpack(release: str, tree: Path) -> None:
    archive = subprocess.run(["git", "-C", ROOT, "archive", release], stdout=subprocess.PIPE,
                             check=False)
    if archive.returncode != 0:
        sys.exit(f"this clone lacks commit {release}; a shallow one needs `git fetch --unshallow`")
    subprocess.run(["tar", "-x", "-C", tree], input=archive.stdout, check=True)
    for name in CURRENT:
        if (ROOT / name).is_dir():
            shutil.rmtree(tree / name)
            shutil.copytree(ROOT / name, tree / name, ignore=shutil.ignore_patterns("*.egg-info"))
        else:
            shutil.copy(ROOT / name, tree / name)


@functools.cache
def python_for(requirements: Path) -> str:
    venv = subprocess.check_output([ROOT / "deps/venv.sh", "build", requirements], text=True)
    return f"{venv.strip()}/bin/python"


def environment(release: str, tree: Path) -> dict[str, str]:
    """What ctest gave the tests of the releases, with a directory of settings that is empty."""
    version = re.findall(r"project\(shoal VERSION ([\d.]+)", (ROOT / "CMakeLists.txt").read_text())
    return {
        "SHOAL_TEST_SEED": "1", **os.environ, "SHOAL_RELEASE": release, "SHOAL_VERSION": version[0],
        "SHOAL_BIN_DIR": str(BUILD / "bin"), "SHOAL_LIB_DIR": str(BUILD / "lib"),
        "SHOAL_MODELS": str((BUILD / "models").resolve()), "SHOAL_TEST_FILES": str(tree / "tests"),
        "SHOAL_SETTINGS": "/nonexistent",
        "SHOAL_TEST_DIR": str(BUILD / "release/tests"), "XDG_CONFIG_HOME": str(tree / "config"),
        "OMP_NUM_THREADS": "1", "GOMP_SPINCOUNT": "5000", "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1",
        "PYTHONPATH": str(tree / "plugin"),
    }


class Run:
    """The tests of one release, in its unpacked tree."""

    def __init__(self, release: str, tree: Path, options: list[str]) -> None:
        unpack(release, tree)
        (tree / "plugin").mkdir()
        for name in "released_plugin.py", "released_list.py":
            (tree / "plugin" / name).symlink_to(ROOT / "scripts" / name)
        self.tree = tree
        self.tests = tree / "tests/e2e"
        self.options = options
        self.env = environment(release, tree)
        self.logs = BUILD / "released" / release
        self.logs.mkdir(parents=True, exist_ok=True)
        self.stopping = threading.Event()

    def all_files(self) -> list[str]:
        kinds = (".py",) if self.options else (".py", ".sh")
        return [*sorted(f.name for f in self.tests.glob("test_*") if f.suffix in kinds), *CLIENTS]

    def batches(self, tests: list[str]) -> list[list[str]]:
        """The tests of each process."""
        files: dict[str, list[str]] = {}
        for test in tests:
            files.setdefault(file_of(test), []).append(test)
        shared = [name for name in files if name not in ALONE and "/" not in name
                  and SLOW_IMPORT.search((self.tests / name).read_text())]
        groups = [shared[at:at + BATCH_FILES] for at in range(0, len(shared), BATCH_FILES)]
        groups += [[name] for name in files if name not in shared]
        return [[test for name in group for test in files[name]] for group in groups]

    def python(self, test: str) -> str:
        return python_for(self.tree / REQUIREMENTS.get(file_of(test), "tests/requirements.txt"))

    def command(self, batch: list[str]) -> list[str]:
        paths = [str(self.tests / test) for test in batch]
        if batch[0].endswith(".sh"):
            return ["bash", "-c", SHELL, *paths]
        return [self.python(batch[0]), "-m", "pytest", "-q", "-rfEs",
                "-p", "no:cacheprovider", "-p", "released_plugin", "--rootdir", str(self.tests),
                "--continue-on-collection-errors", *paths, *self.options]

    def execute(self, batch: list[str], log: Path, results: Path) -> int:
        """Returns the exit status. No process of the batch's group outlives it."""
        deadline = time.monotonic() + PROCESS_SECONDS
        env = {**self.env, "SHOAL_RELEASE_RESULTS": str(results)}
        if file_of(batch[0]) in CLIENTS:  # LangChain's tests need pytest-asyncio.
            del env["PYTEST_DISABLE_PLUGIN_AUTOLOAD"]
        with log.open("w") as output, subprocess.Popen(
                self.command(batch), cwd=self.tree, stdin=subprocess.DEVNULL, stdout=output,
                stderr=output, env=env, start_new_session=True) as process:
            while process.poll() is None and time.monotonic() < deadline:
                if self.stopping.wait(0.1):
                    break
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
        return process.returncode

    def run_batch(self, batch: list[str]) -> dict[str, Result]:
        began = time.monotonic()
        first = file_of(batch[0])
        log = self.logs / f"{first.replace('/', '_')}.log"
        recorded = self.tree / f"{log.stem}.results"
        recorded.touch()
        status = self.execute(batch, log, recorded)
        results: dict[str, Result] = {}
        for line in recorded.read_text().splitlines():  # A failed teardown follows a passed call.
            outcome, test, failure = json.loads(line)
            result = results.setdefault(test, Result(outcome))
            if result.outcome != "failed":
                result.outcome = outcome
            if outcome == "failed":
                result.failures.append(failure)
        has_failures = any(result.failures for result in results.values())
        if first.endswith(".sh"):
            results[first] = Result("failed" if status else "passed")
        elif status not in (0, 5) and (status != 1 or not has_failures):  # 5: none selected
            results[f"{first}: pytest ended with status {status}"] = Result("failed")
        failed = sum(result.outcome == "failed" for result in results.values())
        note = f": {failed} to judge, see {log.relative_to(ROOT)}" if failed else ""
        names = " ".join(dict.fromkeys(map(file_of, batch)))
        print(f"{time.monotonic() - began:5.0f} s  {names}{note}", flush=True)
        return results

    def run(self, tests: list[str]) -> dict[str, Result]:
        for test in tests:
            if not (self.tests / file_of(test)).is_file():
                sys.exit(f"the release has no tests/e2e/{file_of(test)}")
            self.python(test)  # An environment that cannot be made stops the run at its start.
        if "test_wheel.py" in map(file_of, tests) and "SHOAL_WHEEL" not in self.env:
            subprocess.run([ROOT / "scripts/wheel.sh", self.tree / "dist"], check=True)
            self.env["SHOAL_WHEEL"] = str(next(self.tree.glob("dist/shoal-*.whl")))
        results: dict[str, Result] = {}
        jobs = int(os.environ.get("JOBS") or os.cpu_count() or 1)
        for is_alone in False, True:
            batches = self.batches([t for t in tests if (file_of(t) in ALONE) == is_alone])
            with ThreadPoolExecutor(1 if is_alone else jobs) as pool:
                try:
                    for found in pool.map(self.run_batch, batches):
                        results |= found
                except BaseException:
                    self.stopping.set()
                    raise
        return results


def check_release(release: str, words: list[str]) -> released_list.Verdict:
    entries = released_list.load(release)
    named = [found[1] for found in map(TEST_NAME.fullmatch, words) if found]
    options = [word for word in words if not TEST_NAME.fullmatch(word)]
    print(f"== the tests of {release}", flush=True)
    with tempfile.TemporaryDirectory(prefix="shoal-released-") as tree:
        run = Run(release, Path(tree), options)
        tests = named or run.all_files()
        return released_list.judge(entries, run.run(tests), set() if options else set(tests))


def main(words: list[str]) -> int:
    # A job in the background inherits an ignored SIGINT, and would pass that on to tests of Ctrl-C.
    for number in signal.SIGINT, signal.SIGTERM:
        signal.signal(number, signal.default_int_handler)
    releases = [r for r in released_list.RELEASES if not words or r[:7] == words[0][:7]]
    if not releases:
        sys.exit(f"usage: test_released.sh [{' | '.join(released_list.RELEASES)} [TEST]...]")
    if not (BUILD / "bin/shoald").exists() or not (BUILD / "models").is_dir():
        sys.exit("the programs or the models are missing: run make")
    verdicts = {release: check_release(release, words[1:]) for release in releases}
    counts: Counter[str] = Counter()
    print()
    for release, verdict in verdicts.items():
        counts += verdict.counts
        for line in verdict.lines:
            print(release, line)
    print(f"Counted as skipped: {counts['allowed']} allowed failures and {counts['breaks']} known "
          "breaks of tests/released.txt")
    print(f"{counts['passed']} passed, {counts['failed']} failed, {counts['skipped']} skipped")
    return 1 if counts["failed"] or not counts else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
