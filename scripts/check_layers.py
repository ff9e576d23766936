#!/usr/bin/env python3
"""Refuses an #include or a call that goes against the direction of dependencies between the rooms.

    the database: base <- index <- shard <- query <- server;  wire and limit stand on base
    the RAG half, of which the database sees nothing: server <- models <- rag;  text stands on base;
    slm and extract stand on text, whose parse/ runs in the sandbox alone;
    sync (of folders) stands on extract and slm, and knows neither server nor client: both use it;
    client stands on wire, sync, slm and text, and in its embedded*.c on server as well

Within server/, shard/ and client/cli/ the directories are ordered in the same way. A third-party
header belongs to one room, which wraps it for the others. A function named <noun>__<verb> belongs
to its room alone. A main_*.c file exports nothing but main(). One file makes HTTP requests; others
may use libcurl only to parse URLs.
"""

import re
import sys
from pathlib import Path

import tree

DATABASE = {"server", "query", "limit", "shard", "index", "wire", "base"}
ALLOWED = {
    "base": set(),
    "index": {"base"},
    "wire": {"base"},
    "limit": {"base"},
    "shard": {"index", "base"},
    "query": {"shard", "index", "wire", "base"},
    "text": {"base"},
    "slm": {"text", "base"},
    "extract": {"text", "base"},
    "sync": {"extract", "slm", "text", "base"},
    "server": DATABASE,
    "models": DATABASE | {"slm", "text"},
    "rag": DATABASE | {"models", "slm", "text", "extract", "sync"},
    "client": {"wire", "extract", "sync", "slm", "text", "base"},
}
# The directories of a room; each may see those before it. "" is the room's own.
DIRECTORIES = {
    "client/cli": ("core", "admin", "transfer", "display", "folders", "models", "documents",
                   "answers", ""),
    "shard": ("blocks", "store", "log", "field", "segment", "state", "migrate", "filter", "upkeep",
              "", "search", "sealed"),
    "server": ("catalog", "catalog/control", "directory", "collection", "node", "gateway",
               "cluster", "auth", "limits", "documents", "snapshot", "backup", "publication", "",
               "service", "background",
               "service/points", "service/admin", "front/nng", "front/http", "front/qdrant",
               "front/grpc", "front/v1", "front/console", "front", "process"),
    "models": ("", "scheduling", "workers", "providers", "routing"),
    "rag": ("source", "", "retrieve", "migrate", "ingest", "tables", "compute", "question",
            "answer", "citation", "context", "ask", "source/origin", "service", "background",
            "service/documents", "service/tools", "service/inference", "front", "front/nng",
            "front/v1", "front/openai", "front/ollama", "front/cohere", "front/mcp",
            "process"),
}
EMBEDDED_CLIENT = {"rag", "models", "server", "extract", "query", "shard", "index", "wire", "base"}
PARSERS = ("text/parse/", "extract/parser/worker.c", "extract/markup.", "extract/block_parts.",
           "extract/inner_text.", "extract/html_scan.", "extract/markup/", "extract/office/",
           "extract/pdf/", "extract/converted/")

# Header prefix -> the room that wraps it, or the rooms that each use it for themselves. Headers
# that are not listed are the C library's.
THIRD_PARTY = {
    "simdjson": "base",
    "xxh": "base",
    "uchardet/": "base",
    "faiss/": "index",
    "cblas.h": "index",
    "omp.h": "index",
    "lmdb.h": "shard",
    "nng/": "wire",
    "hiredis/": "limit",
    "llama": "slm",
    "common/": "slm",
    "ggml": "slm",
    "gguf": "slm",
    "utf8proc.h": ("base", "shard", "text", "slm", "extract"),
    "libstemmer.h": ("shard", "text"),
    "curl/": ("base", "limit", "server", "models"),
    "histedit.h": "client",
    "microhttpd.h": "server",
    "gnutls/": ("base", "server"),
    "nghttp2/": "server",
    "libdeflate.h": ("server", "extract", "text"),
    "zstd.h": "server",
    "zlib.h": "client",
    "sqlite3.h": "rag",
    "cmark": "text",
    "gumbo": "text",
    "expat.h": "extract",
    "unzip.h": "extract",
    "cmocka.h": "tests",
}
HTTP_CLIENT = "base/http_transfer.c"
CURL_TRANSFER = re.compile(r"\bcurl_(?:easy|multi|share|global)_\w+")

INCLUDE = re.compile(r'^\s*#\s*include\s*([<"])([^>"]+)[>"]')
EXPORTED = re.compile(r"(?!static |extern |typedef |int main\()[a-z][\w *]*[ *]\w+(\(|(\[.*])? =)")
PRIVATE_NAME = re.compile(r"\b([a-z][a-z0-9]*(?:_[a-z0-9]+)*__[a-z0-9_]+)\s*\(")


def directory_in_room(room: str, name: str) -> str:
    """The migrate/ of a directory is a part of that directory."""
    return "/".join(name.removeprefix(room).split("/")[1:-1]).removesuffix("/migrate")


def check_within_room(room: str, path: Path, header: str) -> str | None:
    order = DIRECTORIES[room]
    own, target = directory_in_room(room, path.as_posix()), directory_in_room(room, header)
    if path.name.endswith("module.c"):  # A descriptor names parts of all directories.
        return None
    if not {own, target} <= set(order):
        return f"a new directory of {room}/ needs its place in scripts/check_layers.py"
    if order.index(target) <= order.index(own):
        return None
    return f"{room}/{own} may not see {room}/{target}: pass what is needed as an argument, or " \
        "move it down"


def check_own_include(path: Path, header: str) -> str | None:
    room, target = tree.room_of(path), header.split("/")[0]
    if room == "tests" or room == "bench":
        return None if (tree.ROOT / header).exists() else f'"{header}" is not in the tree; ' \
            "includes are written from the root"
    if not (tree.ROOT / header).exists():
        return f'"{header}" is not in the tree: write it from the root, as in "base/err.h"'
    if header.startswith("text/parse/") and not path.as_posix().startswith(PARSERS):
        return "foreign text is parsed in the sandbox alone: use extract/parser/pool.h"
    if header.startswith("client/cli/"):
        if not path.as_posix().startswith("client/cli/"):
            return "client/cli/ belongs to the program shoal, and no library may see it"
        return check_within_room("client/cli", path, header)
    allowed = ALLOWED[room]
    if room == "client" and path.stem.split("_")[0] == "embedded":
        allowed = EMBEDDED_CLIENT
    if room == target and room in DIRECTORIES:
        return check_within_room(room, path, header)
    if target == room or target in allowed:
        return None
    return f"{room}/ may not see {target}/: pass what is needed as an argument, or move it down " \
        f"to a room that {room}/ stands on ({', '.join(sorted(allowed)) or 'none'})"


def check_library_include(path: Path, header: str) -> str | None:
    room = tree.room_of(path)
    for prefix, owner in THIRD_PARTY.items():
        owners = (owner,) if isinstance(owner, str) else owner
        if not header.startswith(prefix) or room in owners:
            continue
        if room == "tests" and len(path.parts) > 2 and path.parts[1] in owners:
            return None
        names = " and ".join(f"{name}/" for name in owners)
        return f"<{header}> belongs to {names}: use what is offered there over it"
    return None


def check_includes(path: Path, text: str) -> list[tuple[int, str]]:
    found = []
    for number, line in enumerate(text.split("\n"), start=1):
        match = INCLUDE.match(line)
        if match is None:
            continue
        check = check_own_include if match.group(1) == '"' else check_library_include
        problem = check(path, match.group(2))
        if problem is not None:
            found.append((number, problem))
    return found


def private_names(sources: dict[Path, list[str]]) -> dict[str, str]:
    """Name of each <noun>__<verb> that a header declares -> the header's room."""
    names = {}
    for path, lines in sources.items():
        if path.suffix in (".h", ".hpp") and tree.room_of(path) in ALLOWED:
            for match in PRIVATE_NAME.finditer("\n".join(lines)):
                names[match.group(1)] = tree.room_of(path)
    return names


def check_private_calls(
    path: Path, lines: list[str], owners: dict[str, str]
) -> list[tuple[int, str]]:
    found = []
    for number, line in enumerate(lines, start=1):
        for match in PRIVATE_NAME.finditer(line):
            owner = owners.get(match.group(1))
            if owner is not None and owner != tree.room_of(path):
                found.append((number, f"{match.group(1)}() is {owner}/'s own: use what its "
                              "headers offer to other rooms"))
    return found


def check_transfers(path: Path, lines: list[str]) -> list[tuple[int, str]]:
    if path.as_posix() == HTTP_CLIENT:
        return []
    return [(number, f"{match.group()}() belongs to {HTTP_CLIENT}: use http_transfer_run()")
            for number, line in enumerate(lines, start=1)
            for match in CURL_TRANSFER.finditer(line)]


def check_main_file(lines: list[str]) -> list[tuple[int, str]]:
    return [(number, "no file may depend on a program's main file: make this static, or move it")
            for number, line in enumerate(lines, start=1) if EXPORTED.match(line)]


def main() -> int:
    paths = [path for path in tree.c_files() if tree.room_of(path) in (*ALLOWED, "tests", "bench")]
    texts = {path: tree.read(path) for path in paths}
    codes = {path: tree.code_lines(text) for path, text in texts.items()}
    owners = private_names(codes)
    problems = 0
    for path in paths:
        found = check_includes(path, texts[path])
        if tree.room_of(path) in ALLOWED:
            found += check_private_calls(path, codes[path], owners)
            found += check_transfers(path, codes[path])
            found += check_main_file(codes[path]) if path.name.startswith("main_") else []
        for number, problem in sorted(found):
            print(f"{path}:{number}: {problem}")
            problems += 1
    print(f"layers: {len(paths)} files, {problems} problems")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
