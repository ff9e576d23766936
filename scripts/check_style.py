#!/usr/bin/env python3
"""Refuses what the house style forbids and a machine can see.

A line that must break a rule says so with a comment "style: <reason>" at its end; there are no
other exceptions than those written here.
"""

import re
import sys
from pathlib import Path

import tree

LINE_COLUMNS_MAX = 100

WAIVER = "style: "

# Function -> what to use instead. Matched as a call, never as a member or a part of a longer name.
BANNED = {
    "strcpy": "a bounded copy (base/bytes.h or snprintf)",
    "strncpy": "a bounded copy that ends the string (snprintf)",
    "strcat": "struct buf (base/buf.h) or snprintf",
    "strncat": "struct buf (base/buf.h) or snprintf",
    "sprintf": "snprintf or struct buf (base/buf.h)",
    "vsprintf": "vsnprintf",
    "gets": "fgets",
    "scanf": "a parser that bounds its input",
    "sscanf": "a parser that reports what it did not understand",
    "atoi": "strtol with its end and range checked",
    "atol": "strtol with its end and range checked",
    "atoll": "strtoll with its end and range checked",
    "atof": "strtod with its end and range checked",
    "strtok": "an explicit loop over the text",
    "alloca": "an arena (base/arena.h)",
    "rand": "base/rand.h",
    "srand": "base/rand.h",
    "random": "base/rand.h",
    "gmtime": "gmtime_r",
    "localtime": "localtime_r",
    "ctime": "strftime",
    "asctime": "strftime",
    "strerror": "strerror_r, or err_set_errno (base/err.h)",
    "system": "posix_spawn with an argument list",
    "popen": "posix_spawn with an argument list",
    "tmpnam": "mkstemp",
    "mktemp": "mkstemp",
}
# Allowed in the one file that wraps them, and in tests and benches.
MEMORY = ("malloc", "calloc", "realloc", "reallocarray", "free", "strdup", "strndup", "asprintf",
          "vasprintf", "posix_memalign", "aligned_alloc")
MEMORY_HOMES = {Path("base/mem.c"), Path("base/mem_cache.c")}
# Waiting for time to pass is no synchronisation; base/ wraps the clock.
SLEEPS = ("sleep", "usleep", "nanosleep", "clock_nanosleep")
# A request that blocks in one of these keeps its slot, and a few such requests stop all others.
WAITS = ("poll", "ppoll", "select", "pselect", "epoll_wait", "wait", "waitpid", "waitid", "wait4")
NEVER_BLOCKS = re.compile(r"\bWNOHANG\b|^poll\([^;]*?, \w+, 0\)")
# Beside the wrapper: other programs, and threads that serve no request.
WAIT_HOMES = ("base/wait.c", "client/cli/", "extract/main_extract.c", "server/process/",
              "server/front/http/http_accept.c", "server/front/http/http_linger.c", "sync/watch.c",
              "wire/tcp_port.c")

MACHINE_PATH = re.compile(r"(?<![\w.$}])/(?:work|root|home/\w+|Users/\w+)/")
REGISTRY = re.compile(
    r"\b(?:pypi\.org|pythonhosted\.org|crates\.io|npmjs\.(?:org|com)"
    r"|(?:deb|ftp|security)\.debian\.org|golang\.org|maven\.org)\b"
)
# Cargo writes the registry's name into its lock files itself.
REGISTRY_EXEMPT = "Cargo.lock"
TEXT_SUFFIXES = (".c", ".h", ".cpp", ".hpp", ".py", ".sh", ".rs", ".txt", ".in", ".md", ".cmake",
                 ".toml", ".json", ".yml", ".yaml", ".js", ".ts", ".html", ".css", ".lock", "")


def call_pattern(names) -> re.Pattern:
    return re.compile(r"(?<![\w.>])(?:" + "|".join(names) + r")\s*\(")


BANNED_CALL = call_pattern(BANNED)
MEMORY_CALL = call_pattern(MEMORY)
SLEEP_CALL = call_pattern(SLEEPS)
WAIT_CALL = call_pattern(WAITS)


def called(match: re.Match) -> str:
    return match.group().rstrip("( \t")


def check_calls(path: Path, code: list[str], lines: list[str]) -> list[tuple[int, str]]:
    in_room = tree.room_of(path) in tree.ROOMS
    found = []
    for number, (line, original) in enumerate(zip(code, lines), start=1):
        if WAIVER in original:
            continue
        for match in BANNED_CALL.finditer(line):
            found.append((number, f"{called(match)}() is banned: use {BANNED[called(match)]}"))
        if in_room and path not in MEMORY_HOMES and path.suffix in (".c", ".h"):
            for match in MEMORY_CALL.finditer(line):
                found.append((number, f"{called(match)}() outside base/mem.c: use base/mem.h"))
        if in_room and not str(path).startswith(WAIT_HOMES):
            for match in WAIT_CALL.finditer(line):
                if not NEVER_BLOCKS.search(line[match.start():]):
                    found.append((number, f"{called(match)}() keeps a request's slot: use "
                                  "base/wait.h, behind a guard of server/service/dependency.h"))
        if tree.room_of(path) != "base":
            for match in SLEEP_CALL.finditer(line):
                found.append((number, f"{called(match)}() waits for time, not for an event: "
                              "use a condition with a deadline (base/thread.h)"))
    return found


EARLY_RETURN = re.compile(r"\b(?:TRY\w*|SCOPED)\(")
# The older idiom carries an error past later steps, or spells out what TRY does.
CARRIED_ERROR = re.compile(
    r"\bgoto\b|\b(\w+) = \1 [=!]= SHOAL_OK\b"
    r"|\b(?:for \([^{]*|while \([^{;]*)\brc == SHOAL_OK\b"
    r"|    if \((\w+) == SHOAL_OK\b[^{]*\{\s*\2 = "
    r"|    if \((\w+) != SHOAL_OK\) \{\s*return \3;"
    r"|return (\w+) (?:== SHOAL_OK\s*\? \w+\([^;]*: \4;|!= SHOAL_OK\s*\? \4\b)")


def check_idioms(code: list[str]) -> list[tuple[int, str]]:
    text = "\n".join(code)
    return [(text.count("\n", 0, body.start() + carried.start()) + 1,
             "two error idioms in one function: use TRY and SCOPED (base/scope.h) throughout")
            for body in re.finditer(r"^\{$.*?^\}$", text, re.MULTILINE | re.DOTALL)
            if EARLY_RETURN.search(body[0]) and (carried := CARRIED_ERROR.search(body[0]))]


def check_lines(lines: list[str]) -> list[tuple[int, str]]:
    found = []
    for number, line in enumerate(lines, start=1):
        if len(line) > LINE_COLUMNS_MAX:
            found.append((number, f"line of {len(line)} columns: the limit is {LINE_COLUMNS_MAX}"))
        if line != line.rstrip():
            found.append((number, "blanks at the end of the line"))
        if "\t" in line:
            found.append((number, "a tab: indent with 4 spaces"))
    return found


def check_places(path: Path, lines: list[str]) -> list[tuple[int, str]]:
    found = []
    for number, line in enumerate(lines, start=1):
        if WAIVER in line:
            continue
        if MACHINE_PATH.search(line):
            found.append((number, "a path of one machine: derive it or take it as an argument"))
        if path.name != REGISTRY_EXEMPT and REGISTRY.search(line):
            found.append((number, "a registry's host name: name the package alone"))
    return found


TYPE = re.compile(r"^(?:static |const )*(?:struct|enum|union) (\w+) \{")


def check_types(paths: list[Path]) -> list[str]:
    """A name belongs to one type, so that whoever searches for it finds that one."""
    found: dict[str, str] = {}
    problems = []
    for path in paths:
        if tree.room_of(path) not in tree.ROOMS or path.suffix not in tree.C_SUFFIXES:
            continue
        for number, line in enumerate(tree.read(path).split("\n"), start=1):
            match = TYPE.match(line)
            if match and match[1] in found:
                problems.append(f"{path}:{number}: {match[1]} is also a type in {found[match[1]]}")
            elif match:
                found[match[1]] = str(path)
    return problems


def check_file(path: Path, is_new: bool) -> list[tuple[int, str]]:
    text = tree.read(path)
    lines = text.removesuffix("\n").split("\n")
    found = check_places(path, lines)
    if path.suffix in tree.C_SUFFIXES:
        code = tree.code_lines(text)
        found += check_calls(path, code, lines)
        found += check_idioms(code) if is_new and tree.room_of(path) in tree.ROOMS else []
    if path.suffix in (*tree.C_SUFFIXES, ".py", ".sh", ".rs", ".cmake"):
        found += check_lines(lines)
    return sorted(found)


def main() -> int:
    paths = [path for path in tree.files() if path.suffix in TEXT_SUFFIXES]
    new = set(tree.new_files() if tree.has_history() else [])
    if not tree.has_history():
        print(f"style: this clone lacks commit {tree.FIRST_LINTED}, so error idioms go unchecked")
    problems = 0
    for path in paths:
        try:
            found = check_file(path, path in new)
        except UnicodeDecodeError:
            continue  # a binary file without a suffix, such as a fuzzer's input
        for number, problem in found:
            print(f"{path}:{number}: {problem}")
        problems += len(found)
    for problem in check_types(paths):
        print(problem)
        problems += 1
    print(f"style: {len(paths)} files, {problems} problems")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
