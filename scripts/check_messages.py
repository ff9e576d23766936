#!/usr/bin/env python3
"""Refuses a member of a request to a shard, or of its answer, that is not sent to other processes.

base/point/shard_request.h has the structs, and the tables of wire/message.c say what messages
carry. A member without a row works in one process and is silently lost between two.
"""

import re
import sys
from pathlib import Path

import tree

REQUESTS = Path("base/point/shard_request.h")
# Other headers with structs that are members there.
HEADERS = (Path("base/point/scalar.h"), REQUESTS)
MESSAGES = Path("wire/message.c")
INFO = Path("query/info_json.c")

# (struct, member or "" for all, where it is sent, what stands before the members there)
SENT = (
    ("shard_request", "search", "search_rows", "of."),
    ("shard_request", "what", "fetch_rows", ""),
    ("shard_request", "fetch", "fetch_rows", ""),
    ("shard_request", "scroll", "scroll_rows", ""),
    ("shard_request", "order", "order_rows", ""),
    ("shard_request", "facet", "facet_rows", ""),
    ("shard_request", "terms", "terms_rows", ""),
    ("shard_request", "words", "words_rows", ""),
    ("shard_request", "count", "count_rows", ""),
    ("shard_request", "write", "write_rows", ""),
    ("shard_request", "fresh", "search_rows", "of."),
    ("shard_request", "fresh", "fetch_rows", ""),
    ("shard_request", "fresh", "scroll_rows", ""),
    ("shard_request", "fresh", "order_rows", ""),
    ("shard_request", "fresh", "facet_rows", ""),
    ("shard_request", "fresh", "terms_rows", ""),
    ("shard_request", "fresh", "words_rows", ""),
    ("shard_request", "fresh", "count_rows", ""),
    *(("shard_request", member, "search_rows", "of.") for member in ("flow", "sees_hidden")),
    *(("shard_request", member, f"{kind}_rows", "") for member in ("flow", "sees_hidden")
      for kind in ("fetch", "scroll", "order", "facet", "terms", "words", "count", "write")),
    ("shard_record", "", "record_rows", ""),
    ("shard_facet_value", "", "facet_value_rows", ""),
    ("shard_answer", "terms", "terms_counts_rows", ""),
    ("shard_answer", "words", "words_counts_rows", ""),
    ("shard_answer", "written", "written_rows", ""),
    ("shard_answer", "seen", "found_rows", ""),
    ("shard_answer", "seen", "records_rows", ""),
    ("shard_answer", "seen", "values_rows", ""),
    ("shard_answer", "seen", "terms_counts_rows", ""),
    ("shard_answer", "seen", "words_counts_rows", ""),
    ("shard_answer", "seen", "counted_rows", ""),
    ("shard_answer", "seen", "written_rows", ""),
    *(("shard_answer", "work", f"{kind}_rows", "")
      for kind in ("found", "records", "values", "terms_counts", "words_counts", "counted",
                   "written")),
    ("shard_guard", "", "guard_rows", ""),
    ("shard_info", "", INFO, ""),
)
# Of a request as a whole: these are in the frame's header, or follow from its kind.
OF_ALL = {"kind", "shard", "deadline_ns", "trace_id", "filter_json", "formula_json"}
# Trees in memory, and the JSON that a message has instead.
AS_JSON = {"filter": "filter_json", "formula.tree": "formula_json"}
NOT_SENT = {
    # The frame's header has the deadline.
    "search.deadline_ns", "order.deadline_ns", "facet.deadline_ns", "terms.deadline_ns",
    "words.deadline_ns",
    # Only SHARD_FETCH knows these.
    "scroll.what.path", "scroll.what.filter", "order.what.path", "order.what.filter",
    "scroll.what.attachment", "order.what.attachment",
    # Only SHARD_SEARCH knows it.
    "what.small_bytes", "scroll.what.small_bytes", "order.what.small_bytes",
    # They only save work within a process.
    "search.prepared", "search.shared_scan", "fetch.rows",
    # The op has it.
    "write.filter",
    # The receiver fills these in.
    "found", "shard",
}


def block(text: str, start: int) -> str:
    """What stands between the brace at `start` and the one that closes it."""
    depth = 0
    for at in range(start, len(text)):
        depth += {"{": 1, "}": -1}.get(text[at], 0)
        if depth == 0:
            return text[start + 1:at]
    raise ValueError("a brace is not closed")


def declarations(body: str) -> list[str]:
    found, depth, start = [], 0, 0
    for at, char in enumerate(body):
        depth += {"{": 1, "}": -1}.get(char, 0)
        if char == ";" and depth == 0:
            found.append(" ".join(body[start:at].split()))
            start = at + 1
    return found


def members(body: str, structs: dict[str, str]) -> list[str]:
    """The paths of all members, such as "params.ef"."""
    paths = []
    for declaration in declarations(body):
        if "{" in declaration:
            name = declaration[declaration.rindex("}") + 1:].strip()
            inner = block(declaration, declaration.index("{"))
        else:
            known = re.fullmatch(r"struct (\w+) (\w+)", declaration)
            inner = structs.get(known.group(1), "") if known else ""
            name = known.group(2) if known else ""
        if inner:
            prefix = name + "." if name else ""
            paths += [prefix + path for path in members(inner, structs)]
            continue
        first, *others = re.sub(r"\[[^\]]*\]", "", declaration).split(",")
        paths += [re.findall(r"\w+", part)[-1] for part in (first, *others)]
    return paths


def code_of(path: Path) -> str:
    return "\n".join(tree.code_lines(tree.read(path)))


def names_in(place: str | Path) -> set[str]:
    if isinstance(place, Path):
        text = code_of(place)
    else:
        text = code_of(MESSAGES)
        text = block(text, text.index("{", text.index(f" {place}[]")))
    return set(re.findall(r"[a-z_][\w.]*", text))


def main() -> int:
    structs = {}
    for header in HEADERS:
        text = code_of(header)
        for match in re.finditer(r"^struct (\w+) \{", text, re.MULTILINE):
            structs[match.group(1)] = block(text, match.end() - 1)
    problems = []
    for struct, member, place, prefix in SENT:
        names = names_in(place)
        for path in members(structs[struct], structs):
            if member and path.split(".")[0] != member or path in NOT_SENT:
                continue
            if prefix + AS_JSON.get(path.partition(".")[2], path) not in names:
                problems.append(f"{REQUESTS}: {path} of struct {struct} is not sent: {place} needs "
                                f"a row for it, or {Path(__file__).name} a reason")
    kinds = {path.split(".")[0] for path in members(structs["shard_request"], structs)}
    for kind in sorted(kinds - {member for _, member, _, _ in SENT} - OF_ALL):
        problems.append(f"{REQUESTS}: {kind} of struct shard_request: {Path(__file__).name} must "
                        "know its table")
    print("\n".join([*problems, f"messages: {len(SENT)} structs, {len(problems)} problems"]))
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
