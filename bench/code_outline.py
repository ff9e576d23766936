"""The definitions that Shoal finds in source code, beside Python's ast and Universal Ctags.

    code_outline.py build/release/bench/bench_outline py:DIRECTORY c:.. go:.. rs:.. java:.. js:..

A definition is found if one of Shoal's has its name and holds its line. Ends are compared where
the reference has them. Ctags is no ground truth: it misses definitions too, most in JavaScript,
where --acorn takes the parser within Node.js in its place.
"""

from __future__ import annotations

import argparse
import ast
import json
import re
import subprocess
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

KINDS = {
    "c": "function struct union enum",
    "go": "func struct interface type talias",
    "rs": "function method struct enum interface implementation module macro",
    "java": "method class interface enum annotation",
    "js": "function method class generator getter setter",
}
# Functions and classes, under the name that they are assigned to, or else their own.
ACORN = """
const acorn = require("internal/deps/acorn/acorn/dist/acorn");
function walk(path, node, parent) {
  if (/Function|^Class[DE]/.test(node.type)) {
    const target = parent.init === node ? parent.id : parent.key ?? parent.left;
    const id = target?.property ?? target ?? node.id;
    if (id?.name) console.log(JSON.stringify([path, id.name, id.loc.end.line, node.loc.end.line]));
  }
  for (const child of Object.values(node).flat()) if (child?.type) walk(path, child, node);
}
const options = { ecmaVersion: "latest", locations: true, allowImportExportEverywhere: true };
for (const path of process.argv.slice(1)) {
  walk(path, acorn.parse(fs.readFileSync(path, "utf8"), options));
}
"""


class Definition(NamedTuple):
    path: str
    name: str
    first: int
    last: int  # 0: not known


def lines_of(command: list[str]) -> list[str]:
    return subprocess.check_output(command, text=True, errors="replace").splitlines()


def by_ast(paths: list[str]) -> Iterator[Definition]:
    for path in paths:
        for node in ast.walk(ast.parse(Path(path).read_bytes())):
            if isinstance(node, (ast.FunctionDef, ast.AsyncFunctionDef, ast.ClassDef)):
                yield Definition(path, node.name, node.lineno, node.end_lineno or 0)


def by_ctags(paths: list[str], kinds: list[str]) -> Iterator[Definition]:
    options = ["--output-format=json", "--fields=NFKne", "--sort=no"]
    for tag in map(json.loads, lines_of(["ctags", *options, *paths])):
        if tag["kind"] in kinds and not re.match("__anon|Anonymous[FC]", tag["name"]):
            yield Definition(tag["path"], tag["name"], tag["line"], tag.get("end", 0))


def by_reference(paths: list[str], ending: str, acorn: bool) -> Iterator[Definition]:
    if ending == "js" and acorn:
        lines = lines_of(["node", "--expose-internals", "-e", ACORN, *paths])
        return (Definition(*json.loads(line)) for line in lines)
    return by_ast(paths) if ending == "py" else by_ctags(paths, KINDS[ending].split())


def compare(program: str, source: str, acorn: bool, verbose: bool) -> None:
    ending, directory = source.split(":", 1)
    paths = sorted(str(p) for p in Path(directory).rglob(f"*.{ending}") if p.is_file())
    wanted = list(by_reference(paths, ending, acorn))
    lines = lines_of([program, *paths])
    ours = defaultdict(list)
    for path, name, first, last in (line.split("\t") for line in lines):
        bare = re.split("[.:#]", name)[-1]
        ours[path, bare].append(Definition(path, name, int(first), int(last)))
    found, ends = 0, []
    for one in wanted:
        named = ours[one.path, one.name]
        match = next((d for d in named if d.first <= one.first <= d.last), None)
        if match:
            named.remove(match)
            found += 1
            ends += [match.last == one.last] if one.last else []
        if verbose and (not match or one.last not in (0, match.last)):
            print("end" if match else "missed", *one)
    if verbose:
        for one in (d for named in ours.values() for d in named):
            print("extra", *one)
    print(
        f"{source}: {len(wanted)} definitions, recall {found / len(wanted):.3f}, "
        f"precision {found / len(lines):.3f}, same end {sum(ends)} of {len(ends)}"
    )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program")
    parser.add_argument("sources", nargs="+", metavar="ENDING:DIRECTORY")
    parser.add_argument("--verbose", action="store_true", help="print each difference")
    parser.add_argument("--acorn", action="store_true")
    args = parser.parse_args()
    for source in args.sources:
        compare(args.program, source, args.acorn, args.verbose)


if __name__ == "__main__":
    main()
