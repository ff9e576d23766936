"""Asks the everyday questions of a set in answers/. Never tune on the set "unseen".

    blind_answers.py WORK folders --set SET CLONE..    takes the folders out of their repositories
    blind_answers.py WORK facts RUN --set SET          counts the texts that have a question's fact
    blind_answers.py WORK ask RUN --set SET [--hits]   records replies for a judge
    blind_answers.py WORK sheet --set SET    writes WORK/sheet.md with the replies without a label
    blind_answers.py WORK score --set SET    counts the labels of WORK/labels*.txt

A reply is what `shoal ask` prints into a pipe, or with --hits the whole text of the first three
hits of `shoal search`. A run keeps its collections in WORK/data/RUN, unless --data names those of
another. An interrupted run continues where it was, so give each build and option a new name.
"""

from __future__ import annotations

import argparse
import hashlib
import json
import re
import shlex
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager
from fnmatch import fnmatch
from http import HTTPStatus
from itertools import accumulate, product
from pathlib import Path
from statistics import mean, median
from typing import Any
from urllib.error import HTTPError
from urllib.request import Request, urlopen

from common import ROOT, read_json_lines, say

from server import Server

Line = dict[str, Any]

TOKEN_BYTES = 4
SMALL_TOKENS_MAX = 100_000
WAIT_S = 1800
COLUMNS = (
    *(f"hits-{count}" for count in (1, 3, 5)),
    *(f"{way}-{tokens}" for way in ("passages", "mcp", "context") for tokens in (1000, 2000)),
)
LABELS = ("right", "useful", "useless", "misleading")
DENIAL = "The documents do not say"
WRITTEN = "    written by "
# Timings, scores, paths and the model's name would tell a judge which run a reply is from.
TELLTALES = re.compile(
    r"^    (embed \d|written by |from the documents, after asking ).*\n?"
    r"|  \(score [-\d.]+\)|  file:///\S+",
    re.MULTILINE,
)
INSTRUCTIONS = """# Replies to judge

Write a line `KEY LABEL` for each reply into labels.txt. Judge only by what the reply shows.

| label | the folder has an answer | it has none |
|---|---|---|
| right | The answer alone, without its sources, has the gist of the reference. | It says so. |
| useful | A source or hit has it, and no answer misleads. | It says that it is unsure. |
| useless | The gist is missing, but nothing false is claimed. | It only shows passages. |
| misleading | It answers wrongly or beside the point, or denies an answer. | It gives an answer. |
"""


def output(*command: str | Path, cwd: Path | None = None) -> str:
    return subprocess.check_output(command, cwd=cwd, encoding="utf-8")


def has_commit(clone: Path, commit: str) -> bool:
    command = ["git", "cat-file", "-e", commit]
    return subprocess.run(command, cwd=clone, check=False).returncode == 0


def extract_folders(args: argparse.Namespace) -> None:
    for folder in args.sources:
        commit = folder["commit"]
        clone = next((c for c in args.clones if has_commit(c, commit)), None)
        if clone is None:
            raise SystemExit(f"no clone has commit {commit} of {folder['github']}")
        for name in output("git", "ls-tree", "-rz", "--name-only", commit, cwd=clone).split("\0"):
            if any(fnmatch(name, pattern) for pattern in folder["files"]):
                path = args.work / "folders" / folder["name"] / name
                path.parent.mkdir(parents=True, exist_ok=True)
                path.write_text(output("git", "show", f"{commit}:{name}", cwd=clone), "utf-8")


def client(server: Server, args: argparse.Namespace) -> list[str]:
    return [str(args.bin.resolve() / "shoal"), "--url", server.nng, "--timeout", f"{WAIT_S}s"]


def ingest(name: str, server: Server, args: argparse.Namespace) -> None:
    """`shoal ingest` skips the files that are stored, so it also completes an interrupted run."""
    path = f"/v1/collections/{name}"
    if not server.call("GET", f"/collections/{name}/exists")["exists"]:
        server.call("PUT", path, {"embedder": args.embedder})
    embedder = server.call("GET", f"{path}/embedder")["embedder"]
    if args.embedder not in (None, embedder):
        raise SystemExit(f"{name} in {server.data} has {embedder}, not {args.embedder}")
    stored = output(*client(server, args), "ingest", name, name, cwd=args.work / "folders")
    say(f"{name}, with {embedder}: {stored.strip()}")


@contextmanager
def serving(questions: list[Line], args: argparse.Namespace) -> Iterator[Server]:
    """Starts a server that has the folders of these questions."""
    data = args.work / "data" / (args.data or args.run)
    data.parent.mkdir(exist_ok=True)
    roles, options = "gateway,node,catalog,generator", tuple(shlex.split(args.shoald))
    with Server(args.bin / "shoald", data, roles, options) as server:
        server.wait_models(WAIT_S)
        for name in dict.fromkeys(question["folder"] for question in questions):
            ingest(name, server, args)
        yield server


def open_journal(path: Path) -> list[Line]:
    """Creates the file of a run's results if it is missing, and returns the results so far."""
    path.parent.mkdir(exist_ok=True)
    path.touch()
    return read_json_lines(path)


def append(path: Path, line: Line) -> None:
    with path.open("a", encoding="utf-8") as out:
        print(json.dumps(line, ensure_ascii=False), file=out)


def tokens_of(text: str) -> float:
    return len(text.encode()) / TOKEN_BYTES


def has_fact(question: Line, text: str) -> bool:
    plain = " ".join(re.sub(r"[*_`]", "", text).split())
    return re.search(question["fact"], plain, re.IGNORECASE) is not None


def search_columns(question: Line, server: Server) -> dict[str, str]:
    """One search gives all columns of hits and passages. A budget ends at the first misfit."""
    path = f"/v1/collections/{question['folder']}/search"
    found = server.call("POST", path, {"text": question["question"], "limit": 64}, WAIT_S)
    texts = list(accumulate((hit["text"] for hit in found["passages"]), "{}\n\n{}".format))
    columns = {}
    for column in COLUMNS:
        way, _, size = column.partition("-")
        if way == "hits":
            columns[column] = max(texts[: int(size)], key=len, default="")
        elif way == "passages":
            fitting = (text for text in texts if tokens_of(text) <= int(size))
            columns[column] = max(fitting, key=len, default="")
    return columns


def mcp_text(question: Line, tokens: int, server: Server) -> str:
    call = {"name": "search", "arguments": {"text": question["question"], "max_tokens": tokens}}
    request = Request(
        f"{server.http}/mcp?brief=true&collection={question['folder']}&timeout={WAIT_S}",
        json.dumps({"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": call}).encode(),
        {"Content-Type": "application/json"},
    )
    with urlopen(request, timeout=WAIT_S) as response:
        reply = json.load(response)
    if "error" in reply or reply["result"].get("isError"):
        raise SystemExit(f"{question['id']}: {reply}")
    return "\n".join(part["text"] for part in reply["result"]["content"])


def context_text(question: Line, tokens: int, server: Server) -> str | None:
    """Returns None if the build lacks the operation."""
    path = f"/v1/collections/{question['folder']}/context"
    body = {"text": question["question"], "max_tokens": tokens}
    try:
        return str(server.call("POST", path, body, WAIT_S)["text"])
    except HTTPError as error:
        if error.code != HTTPStatus.NOT_FOUND:
            raise
        return None


def read_columns(question: Line, column: str, server: Server) -> dict[str, str | None]:
    """Makes one request, and returns the text of each column that it gives."""
    way, _, size = column.partition("-")
    if way == "mcp":
        return {column: mcp_text(question, int(size), server)}
    if way == "context":
        return {column: context_text(question, int(size), server)}
    return {**search_columns(question, server)}


def print_facts(texts: dict[str, Line], columns: list[str], args: argparse.Namespace) -> None:
    groups: dict[str, list[Line]] = {"small": [], "large": []}
    for name in (folder["name"] for folder in args.sources):
        files = (path for path in (args.work / "folders" / name).rglob("*") if path.is_file())
        is_small = sum(path.stat().st_size for path in files) < SMALL_TOKENS_MAX * TOKEN_BYTES
        own = [q for q in args.questions.values() if q["folder"] == name and q["id"] in texts]
        groups["small" if is_small else "large"] += own
    say("| folders | questions | text | has the fact | mean tokens |")
    say("|---|---|---|---|---|")
    for group, questions in groups.items():
        for column in columns:
            given = [(q, text) for q in questions if (text := texts[q["id"]][column]) is not None]
            if given:
                share = mean(has_fact(question, text) for question, text in given)
                tokens = mean(tokens_of(text) for _, text in given)
                say(f"| {group} | {len(given)} | {column} | {share:.2f} | {tokens:.0f} |")
            elif questions:
                say(f"| {group} | 0 | {column} | not in this build | |")


def count_facts(args: argparse.Namespace) -> None:
    """The journal keeps the texts themselves, so a corrected pattern needs no new search."""
    columns = [c for c in COLUMNS if {c, c.partition("-")[0]} & set(args.columns)]
    questions = [q for q in args.questions.values() if q["reference"]][:: args.every]
    path = args.work / "facts" / f"{args.run}.jsonl"
    texts: dict[str, Line] = {question["id"]: {} for question in questions}
    for line in open_journal(path):
        texts.get(line["id"], {}).update(line["texts"])
    if missing := [q for q in questions if set(columns) - texts[q["id"]].keys()]:
        with serving(missing, args) as server:
            for question, column in product(missing, columns):
                if column not in texts[question["id"]]:
                    new = read_columns(question, column, server)
                    texts[question["id"]].update(new)
                    append(path, {"id": question["id"], "texts": new})
    print_facts(texts, columns, args)


def reply_to(question: Line, shoal: list[str], args: argparse.Namespace) -> str:
    words = [question["folder"], question["question"], *shlex.split(args.shoal)]
    if not args.hits:
        return output(*shoal, "ask", *words)
    hits = json.loads(output(*shoal, "search", *words, "--json", "--limit", "3"))["passages"]
    return "\n\n".join(
        f"[{number}] {hit['document']}, {hit['section']}\n{hit['text']}"
        for number, hit in enumerate(hits, 1)
    )


def ask(args: argparse.Namespace) -> None:
    path = args.work / "runs" / f"{args.run}.jsonl"
    done = {line["id"] for line in open_journal(path)}
    if missing := [q for q in list(args.questions.values())[:: args.every] if q["id"] not in done]:
        with serving(missing, args) as server:
            for question in missing:
                began = time.monotonic()
                reply = reply_to(question, client(server, args), args)
                seconds = time.monotonic() - began
                append(path, {"id": question["id"], "reply": reply, "seconds": seconds})
    lines = read_json_lines(path)
    written = [line["seconds"] for line in lines if WRITTEN in line["reply"]]
    for name, times in ("all replies", [line["seconds"] for line in lines]), ("written", written):
        if times:
            say(f"{name}: {len(times)}, in a median of {median(times):.1f} s")


def read_run(path: Path, questions: dict[str, Line]) -> list[Line]:
    """A reply's key is a hash. So it hides the run, and equal replies share one label."""
    replies = [line for line in read_json_lines(path) if line["id"] in questions]
    for line in replies:
        line["reply"] = TELLTALES.sub("", line["reply"]).strip()
        line["key"] = hashlib.sha256(f"{line['id']} {line['reply']}".encode()).hexdigest()[:8]
    return replies


def read_labels(work: Path) -> dict[str, str]:
    labels: dict[str, str] = {}
    for path in sorted(work.glob("labels*.txt")):
        for line in filter(str.strip, path.read_text().splitlines()):
            key, _, label = line.strip().partition(" ")
            if label not in LABELS or labels.setdefault(key, label) != label:
                raise SystemExit(f"{path}: an unknown label, or a second one: {line}")
    return labels


def write_sheet(args: argparse.Namespace) -> None:
    """Sorting by the keys shuffles the questions, and the replies to each."""
    runs = args.work.glob("runs/*.jsonl")
    replies = {r["key"]: r for path in runs for r in read_run(path, args.questions)}
    by_question: dict[str, list[str]] = {}
    for key in sorted(replies.keys() - read_labels(args.work).keys()):
        quoted = "\n".join(f"> {line}" for line in replies[key]["reply"].splitlines())
        by_question.setdefault(replies[key]["id"], []).append(f"### {key}\n{quoted}\n")
    parts = [INSTRUCTIONS]
    for name, shown in by_question.items():
        question = args.questions[name]
        reference = question["reference"] or "the folder has no answer."
        parts += [f"## {question['question']}\nReference: {reference}\n", *shown]
    (args.work / "sheet.md").write_text("\n".join(parts), "utf-8")


def figures(replies: list[Line], labels: dict[str, str], questions: dict[str, Line]) -> list[str]:
    answerable = [r for r in replies if questions[r["id"]]["reference"]]
    columns = [
        [labels[r["key"]] in ("right", "useful") for r in answerable],
        [labels[r["key"]] == "right" for r in answerable],
        [r["reply"].startswith(DENIAL) for r in answerable],
        [labels[r["key"]] == "misleading" for r in replies],
    ]
    return [f"{sum(c) / len(c):.2f} of {len(c)}" if c else "-" for c in columns]


def score(args: argparse.Namespace) -> None:
    labels = read_labels(args.work)
    say("| run | questions | useful | the answer alone is right | denied | misleading |")
    say("|---|---|---|---|---|---|")
    for path in sorted(args.work.glob("runs/*.jsonl")):
        replies = read_run(path, args.questions)
        if missing := [r["key"] for r in replies if r["key"] not in labels]:
            raise SystemExit(f"these replies have no label: {' '.join(missing)}")
        for kind in ("all", *dict.fromkeys(q["kind"] for q in args.questions.values())):
            own = [r for r in replies if kind in ("all", args.questions[r["id"]]["kind"])]
            say(f"| {' | '.join([path.stem, kind, *figures(own, labels, args.questions)])} |")


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("work", type=Path)
    commands = parser.add_subparsers(dest="command", required=True)
    steps = {
        "folders": extract_folders,
        "facts": count_facts,
        "ask": ask,
        "sheet": write_sheet,
        "score": score,
    }
    parsers = {name: commands.add_parser(name) for name in steps}
    for each in parsers.values():
        each.add_argument("--set", choices=("tuning", "blind", "unseen"), required=True)
        each.add_argument("--folders", nargs="+", metavar="NAME", help="only these folders")
    for each in (parsers["facts"], parsers["ask"]):
        each.add_argument("run")
        each.add_argument("--bin", type=Path, default=ROOT / "build/bin")
        each.add_argument("--data", help="the run whose collections are used, or an absolute path")
        each.add_argument("--embedder", help="the embedder of the collections")
        each.add_argument("--shoald", default="", help="more options of the server")
        each.add_argument("--every", type=int, default=1, help="asks each nth question")
    ways = dict.fromkeys(column.partition("-")[0] for column in COLUMNS)
    parsers["facts"].add_argument("--columns", nargs="+", choices=[*ways, *COLUMNS], default=ways)
    parsers["folders"].add_argument("clones", type=Path, nargs="+")
    parsers["ask"].add_argument("--hits", action="store_true")
    parsers["ask"].add_argument("--shoal", default="", help="more options of each question")
    args = parser.parse_args()

    home = ROOT / "bench/answers" / args.set
    sources = {folder["name"]: folder for folder in read_json_lines(home / "folders.jsonl")}
    names = dict.fromkeys(args.folders or sources)
    if not names.keys() <= sources.keys():
        parser.error(f"the folders of this set are {', '.join(sources)}")
    args.sources = [sources[name] for name in names]
    questions = read_json_lines(home / "questions.jsonl")
    args.questions = {q["id"]: q for q in questions if q["folder"] in names}
    steps[args.command](args)


if __name__ == "__main__":
    main()
