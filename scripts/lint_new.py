#!/usr/bin/env python3
"""Runs the usual linters over the files that were made after commit 60f6744, tests too, and mypy
over those that are Python source. A file that only moved is not new.

    C, C++   clang-format, clang-tidy        Python   ruff, mypy
    shell    shellcheck                      Rust     clippy
    console/ Biome, TypeScript               other TypeScript   Biome; tsc over typescript/
"""

from __future__ import annotations

import json
import os
import subprocess
import sys
import tempfile
from pathlib import Path

import tree

BIOME = ("biome", "ci", "--error-on-warnings")


def output(*command: str | Path) -> str:
    return subprocess.check_output(command, cwd=tree.ROOT, text=True)


def passes(command: list[str | Path], files: list[Path]) -> bool:
    print(f"== {Path(command[0]).name}: {len(files)} files", flush=True)
    return not files or subprocess.run([*command, *files], cwd=tree.ROOT,
                                       check=False).returncode == 0


def passes_clippy(files: list[Path]) -> bool:
    """Clippy reads whole crates, so its findings in older files are left out."""
    print(f"== clippy: {len(files)} files", flush=True)
    findings = []
    for crate in sorted({file.parents[1] for file in files}):
        lines = output("cargo", "clippy", "--quiet", "--locked", "--message-format=json",
                       "--manifest-path", crate / "Cargo.toml",
                       "--target-dir", tree.cache() / "cargo-clippy")
        messages = [json.loads(line).get("message") for line in lines.splitlines()]
        findings += [message["rendered"] for message in messages if message and any(
            span["is_primary"] and crate / span["file_name"] in files for span in message["spans"])]
    print(*findings, sep="", end="")
    return not findings


def passes_in_package(directory: str, *commands: list[str | Path]) -> bool:
    """Runs the commands in a directory with a package.json, and with its tools."""
    print(f"== biome, tsc: {directory}/", flush=True)
    packages = Path(output("deps/npm.sh", "build", directory).strip())
    env = {**os.environ, "PATH": f"{packages}/node/bin:{packages}/node_modules/.bin:"
                                 + os.environ["PATH"]}
    codes = [subprocess.run(command, cwd=tree.ROOT / directory, env=env, check=False).returncode
             for command in commands]
    return not any(codes)


def passes_console() -> bool:
    """All of the console is new, and TypeScript reads it as a whole."""
    return passes_in_package("console", [*BIOME], ["tsc"])


def passes_typescript(files: list[Path]) -> bool:
    """The client's types are generated and checked when it is packed."""
    paths = [tree.ROOT / file for file in files if file.parts[0] != "console"]
    with tempfile.TemporaryDirectory() as scratch:
        return passes_in_package("typescript", [*BIOME, "--config-path=.", *paths],
                                 [tree.ROOT / "scripts/typescript.sh", scratch])


def main() -> int:
    files = tree.new_files()
    tools = Path(output("deps/venv.sh", "build", "scripts/linters.txt").strip()) / "bin"

    def ending(*suffixes: str) -> list[Path]:
        return [file for file in files if file.suffix in suffixes]

    output("cmake", "--preset", "clang", "--log-level=WARNING")
    results = [
        passes(["clang-format", "--dry-run", "--Werror"], ending(*tree.C_SUFFIXES)),
        passes([tools / "ruff", "check", "--quiet", "--no-cache"], ending(".py")),
        passes([tools / "mypy", "--follow-imports=silent", "--cache-dir", tree.cache() / "mypy"],
               [file for file in ending(".py") if file.parts[0] != "tests"]),
        passes(["shellcheck", "--external-sources", "--source-path=SCRIPTDIR"], ending(".sh")),
        passes_clippy(ending(".rs")),
        passes_console(),
        passes_typescript(ending(".ts")),
        passes(["scripts/tidy.py"], ending(*tree.C_SUFFIXES)),
    ]
    print(f"linters: {sum(results)} passed, {len(results) - sum(results)} failed")
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
