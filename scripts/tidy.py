#!/usr/bin/env python3
"""Runs clang-tidy over the files that are named, those of the named rooms, or all.

A header is judged within the sources that include it. Of the headers that are not named, only the
new ones are judged (tree.new_files).

A source without findings is left out the next time, in any checkout, until something changes that
may matter to them: its code with all that it includes, how it is compiled, the checks, a NOLINT or
clang-tidy itself.
"""

import functools
import hashlib
import json
import os
import re
import shlex
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import tree

TIDY = "clang-tidy-22"
BUILD = tree.ROOT / "build" / "clang"
# tests/e2e/client_library.c is no part of the build: a user's program, it wants shoal.h alone.
INCLUDES = [f"-I{tree.ROOT}/client", f"-I{tree.ROOT}/tests/lint"]
INCLUDE = re.compile(r'^#include "([^"]+)"', re.MULTILINE)


def run(command: list[str], cwd: Path = tree.ROOT) -> subprocess.CompletedProcess:
    return subprocess.run(command, cwd=cwd, capture_output=True)


@functools.cache
def rules(folder: Path) -> bytes:
    """What decides on findings beside the code. A folder may have a .clang-tidy of its own."""
    config = run([TIDY, "--dump-config", folder / "any.c", "--"]).stdout
    version = run([TIDY, "--version"]).stdout
    return re.sub(rb"(?m)^(User| *Host CPU):.*", b"", version + config)


@functools.cache
def text_of(path: Path) -> str:
    return tree.read(path) if (tree.ROOT / path).is_file() else ""


def parts_of(source: Path) -> set[Path]:
    """The source and the files of the tree that it includes, at any depth."""
    found, waiting = set(), [source]
    while waiting:
        path = waiting.pop()
        if path not in found:
            found.add(path)
            waiting += map(Path, INCLUDE.findall(text_of(path)))
    return found


def plan(sources: list[Path], wanted: set[Path]) -> dict[Path, set[Path]]:
    """The sources to run over, each with the files whose findings count. A source that is not
    wanted stands in for headers that no wanted one includes."""
    runs = {source: parts_of(source) & wanted for source in sources if source in wanted}
    left = wanted.difference(*runs.values())
    for source in sources:
        if headers := parts_of(source) & left:
            runs[source] = runs.get(source, set()) | headers
            left -= headers
    return runs


def compile_commands() -> dict[Path, list[dict]]:
    """Several for a file that is part of several libraries."""
    commands: dict[Path, list[dict]] = {}
    for entry in json.loads((BUILD / "compile_commands.json").read_text()):
        commands.setdefault(Path(entry["file"]), []).append(entry)
    return commands


def fingerprint(path: Path, judged: set[Path], entries: list[dict]) -> str | None:
    """None when a file is not in the build or does not get through the preprocessor."""
    waivers = [line for part in sorted(parts_of(path)) for line in text_of(part).splitlines()
               if "NOLINT" in line]
    seen = hashlib.sha256(rules(path.parent) + repr([sorted(judged), waivers]).encode())
    for entry in entries:
        words = shlex.split(entry["command"])
        del words[words.index("-o"):words.index("-o") + 2]
        words.remove("-c")
        # With macros, which are checked, too; without comments and numbers of lines.
        text = run([*words, *INCLUDES, "-E", "-P", "-dD"], Path(entry["directory"]))
        if text.returncode != 0:
            return None
        seen.update(("\0".join(words).encode() + text.stdout).replace(bytes(tree.ROOT), b""))
    return seen.hexdigest() if entries else None


def tidy(path: Path, judged: set[Path], entries: list[dict], clean: Path) -> str:
    """What is wrong with a file; nothing when it is clean."""
    now = fingerprint(path, judged, entries)
    if now is not None and (clean / now).exists():
        return ""
    extra = [f"--extra-arg={word}" for word in INCLUDES]
    files = json.dumps([{"name": str(tree.ROOT / file)} for file in judged])
    done = run([TIDY, "-p", BUILD, *extra, f"--line-filter={files}", "--quiet", path])
    if done.returncode != 0:
        return (done.stdout or done.stderr).decode()
    if now is not None:
        (clean / now).touch()
    return ""


def main() -> int:
    named = set(sys.argv[1:])
    files, new = tree.c_files(), set(tree.new_files())
    sources = [path for path in files if path.suffix in (".c", ".cpp")]
    wanted = {path for path in files if str(path) in named}
    wanted |= {path for path in new.intersection(files).union(sources)
               if not named or tree.room_of(path) in named}
    runs = plan(sources, wanted)
    commands = compile_commands()
    clean = tree.cache() / "tidy"  # an empty file for each fingerprint without findings
    clean.mkdir(parents=True, exist_ok=True)
    problems = 0
    with ThreadPoolExecutor(int(os.environ.get("JOBS") or os.cpu_count() or 1)) as pool:
        for found in pool.map(lambda p: tidy(p, runs[p], commands.get(tree.ROOT / p, []), clean),
                              runs):
            if found:
                print(found, end="", flush=True)
                problems += 1
    print(f"clang-tidy: {len(runs)} files, {problems} with findings")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
