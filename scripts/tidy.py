#!/usr/bin/env python3
"""Runs clang-tidy over the sources, those that are named, those of the named rooms, or all.

A file without findings is left out the next time, until something changes that may matter to them:
its code with all that it includes, how it is compiled, the checks, a NOLINT or clang-tidy itself.
"""

import functools
import hashlib
import json
import os
import shlex
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import tree

BUILD = tree.ROOT / "build" / "clang"
CLEAN = BUILD / "tidy"  # a file each for the sources without findings: what they were then
# tests/e2e/client_library.c is no part of the build: a user's program, it wants shoal.h alone.
INCLUDES = [f"-I{tree.ROOT}/client", f"-I{tree.ROOT}/tests/lint"]


def run(command: list[str], cwd: Path = tree.ROOT) -> subprocess.CompletedProcess:
    return subprocess.run(command, cwd=cwd, capture_output=True)


@functools.cache
def rules(folder: Path) -> bytes:
    """What decides on findings beside the code. A folder may have a .clang-tidy of its own."""
    config = run(["clang-tidy", "--dump-config", folder / "any.c", "--"])
    return run(["clang-tidy", "--version"]).stdout + config.stdout + \
        run(["git", "grep", "-h", "NOLINT"]).stdout


def compile_commands() -> dict[Path, list[dict]]:
    """Several for a file that is part of several libraries."""
    commands: dict[Path, list[dict]] = {}
    for entry in json.loads((BUILD / "compile_commands.json").read_text()):
        commands.setdefault(Path(entry["file"]), []).append(entry)
    return commands


def fingerprint(path: Path, entries: list[dict]) -> str | None:
    """None when a file is not in the build or does not get through the preprocessor."""
    seen = hashlib.sha256(rules(path.parent))
    for entry in entries:
        words = shlex.split(entry["command"])
        del words[words.index("-o"):words.index("-o") + 2]
        # With macros, which are checked, too; without comments and numbers of lines.
        text = run([*words, *INCLUDES, "-E", "-P", "-dD"], Path(entry["directory"]))
        if text.returncode != 0:
            return None
        seen.update("\0".join(words).encode() + b"\0" + text.stdout)
    return seen.hexdigest() if entries else None


def tidy(path: Path, entries: list[dict]) -> str:
    """What is wrong with a file; nothing when it is clean."""
    now = fingerprint(path, entries)
    clean = CLEAN / str(path).replace("/", ".")
    if now is not None and clean.exists() and clean.read_text() == now:
        return ""
    extra = [f"--extra-arg={word}" for word in INCLUDES]
    done = run(["clang-tidy", "-p", BUILD, *extra, "--quiet", path])
    if done.returncode != 0:
        return (done.stdout or done.stderr).decode()
    if now is not None:
        clean.write_text(now)
    return ""


def main() -> int:
    rooms = sys.argv[1:]
    paths = [path for path in tree.c_files() if path.suffix in (".c", ".cpp")
             and (not rooms or tree.room_of(path) in rooms or str(path) in rooms)]
    commands = compile_commands()
    CLEAN.mkdir(exist_ok=True)
    problems = 0
    with ThreadPoolExecutor(int(os.environ.get("JOBS") or os.cpu_count() or 1)) as pool:
        for found in pool.map(lambda p: tidy(p, commands.get(tree.ROOT / p, [])), paths):
            if found:
                print(found, end="", flush=True)
                problems += 1
    print(f"clang-tidy: {len(paths)} files, {problems} with findings")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
