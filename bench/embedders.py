"""Compares embedders, BM25 and Shoal's default search on judged sets, beside published scores.

    embedders.py WORK SOURCE.. --embedder NAME.. [--way WAY].. [--bin DIR] [--label NAME]

retrieval_sets.py tells what a source is. `shoal model pull` fetches an embedder.

Each set is embedded once by each embedder, into the data directory WORK/SET-EMBEDDER. The hits of
each way are kept in WORK/runs, and the table shows all that are there. An interrupted run
continues where it was. Builds share the directories, so run the oldest one first, and give each a
--label, which names its row of the default search. Models get one thread.
"""

from __future__ import annotations

import argparse
import json
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from statistics import fmean, stdev
from typing import TextIO

from common import ROOT, read_json_lines, say
from part_answers import ROLES
from retrieval_sets import Json, JudgedSet, load

from server import Server, cpu_s

PASSAGES = 32  # enough for ten documents
DOCUMENTS_AT_ONCE = 32
WAYS = ("bm25", "vectors", "default")
# nDCG@10, from GitHub's embeddings-benchmark/results and terrierteam/pyterrier_t5.
PUBLISHED = {
    "scifact": {
        "BM25": 0.687,
        "granite-embedding-97m-multilingual-r2": 0.687,
        "granite-embedding-small-english-r2": 0.755,
        "granite-embedding-english-r2": 0.758,
        "text-embedding-3-small": 0.734,
        "text-embedding-3-large": 0.778,
    },
    "vaswani": {"BM25": 0.447, "BM25, reranked by monoT5": 0.491},
}


def total_cpu_s(server: Server) -> float:
    """Returns the CPU time of the server and its model worker."""
    spent = server.cpu_s()
    for path in Path("/proc").glob("[0-9]*/stat"):
        with suppress(FileNotFoundError, ProcessLookupError):  # The process has ended.
            parent = int(path.read_text().rpartition(")")[2].split()[1])
            if parent == server.process.pid:
                spent += cpu_s(int(path.parent.name))
    return spent


@contextmanager
def journal(path: Path) -> Iterator[tuple[int, TextIO]]:
    """Yields the number of lines that a file has, and the file to append further ones."""
    path.parent.mkdir(parents=True, exist_ok=True)
    with path.open("a", buffering=1, encoding="utf-8") as out:
        yield len(read_json_lines(path)), out


def store(server: Server, judged: JudgedSet, embedder: str, path: Path) -> None:
    name = f"{judged.name}-{embedder}"
    if not server.call("GET", f"/collections/{name}/exists")["exists"]:
        server.call("PUT", f"/v1/collections/{name}?timeout=900", {"embedder": embedder})
    with journal(path) as (done, out):
        for at in range(done * DOCUMENTS_AT_ONCE, len(judged.documents), DOCUMENTS_AT_ONCE):
            body = {"documents": judged.documents[at : at + DOCUMENTS_AT_ONCE]}
            before = total_cpu_s(server)
            stored = server.call("PUT", f"/v1/collections/{name}/documents?timeout=900", body)
            spent = total_cpu_s(server) - before
            print(json.dumps({"tokens": stored["tokens"], "cpu_s": spent}), file=out)


def find(server: Server, name: str, embedder: str, way: str, text: str) -> list[Json]:
    if way == "default":
        body: Json = {"text": text, "limit": PASSAGES}
        for _ in range(10):  # On a busy machine a search may give up on the reranker.
            found = server.call("POST", f"/v1/collections/{name}/search?timeout=900", body)
            if "rerank_problem" not in found:
                return list(found["passages"])
        raise SystemExit(found["rerank_problem"])
    body = {"query": {"text": text}, "limit": PASSAGES, "with_payload": True}
    body |= {"using": "text"} if way == "bm25" else {"query": {"text": text, "model": embedder}}
    found = server.call("POST", f"/collections/{name}/points/query?timeout=900", body)
    return [point["payload"] for point in found["points"]]


def search(server: Server, judged: JudgedSet, embedder: str, way: str, path: Path) -> None:
    with journal(path) as (done, out):
        for query in judged.queries[done:]:
            before = total_cpu_s(server)
            passages = find(server, f"{judged.name}-{embedder}", embedder, way, query.text)
            spent = total_cpu_s(server) - before
            units = [query.unit_of(passage) for passage in passages]
            print(json.dumps({"units": units, "cpu_s": spent}), file=out)


def measure(judged: JudgedSet, embedder: str, args: argparse.Namespace) -> None:
    runs = args.work / "runs" / judged.name
    data = args.work / f"{judged.name}-{embedder}"
    args.work.mkdir(parents=True, exist_ok=True)
    with Server(args.bin / "shoald", data, ROLES, ("--model-threads", 1)) as server:
        server.wait_models(wait_s=900)
        store(server, judged, embedder, runs / "stored" / f"{embedder}.jsonl")
        for way in args.way or WAYS:
            row = {"bm25": "BM25", "vectors": embedder, "default": f"{embedder}, {args.label}"}[way]
            search(server, judged, embedder, way, runs / f"{row}.jsonl")


def show(judged: JudgedSet, runs: Path) -> None:
    say(f"\n{judged.name}: {len(judged.documents)} documents, {len(judged.queries)} queries\n")
    say("| search | nDCG@10 | standard error | recall@10 | hit in three | CPU s a query |")
    say("|---|---|---|---|---|---|")
    for path in sorted(runs.glob("*.jsonl")):
        lines = read_json_lines(path)
        if len(lines) < len(judged.queries):
            say(f"| {path.stem} | only {len(lines)} queries so far | | | | |")
            continue
        found = [(q, line["units"]) for q, line in zip(judged.queries, lines, strict=True)]
        ndcg = [q.ndcg(units) for q, units in found]
        recall = fmean(q.recall(units) for q, units in found)
        in_three = fmean(not q.relevant.isdisjoint(units[:3]) for q, units in found)
        say(
            f"| {path.stem} | {fmean(ndcg):.3f} | {stdev(ndcg) / len(ndcg) ** 0.5:.3f} |"
            f" {recall:.3f} | {in_three:.3f} | {fmean(line['cpu_s'] for line in lines):.2f} |"
        )
    for name, score in PUBLISHED.get(judged.name, {}).items():
        say(f"| {name}, as published | {score:.3f} | | | | |")
    say()
    for path in sorted(runs.glob("stored/*.jsonl")):
        lines = read_json_lines(path)
        tokens, spent = (sum(line[key] for line in lines) for key in ("tokens", "cpu_s"))
        say(f"{path.stem} has stored {tokens} tokens in {spent:.0f} CPU s")


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("work", type=Path, metavar="WORK")
    parser.add_argument("sources", nargs="+", type=Path, metavar="SOURCE")
    parser.add_argument("--embedder", action="append", default=[], metavar="NAME")
    parser.add_argument("--way", action="append", choices=WAYS, help="by default all")
    parser.add_argument("--bin", type=Path, default=ROOT / "build/bin", metavar="DIR")
    parser.add_argument("--label", default="default search", metavar="NAME")
    args = parser.parse_args()
    for judged in map(load, args.sources):
        for embedder in args.embedder:
            measure(judged, embedder, args)
        show(judged, args.work / "runs" / judged.name)


if __name__ == "__main__":
    main()
