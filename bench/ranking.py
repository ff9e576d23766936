"""Measures the ranking of passages on judged sets, and fits the weights of its signals.

    ranking.py [--data DIR] [--embedder NAME].. [--most N] [--fit] SOURCE..

retrieval_sets.py tells what a source is. Each figure is the nDCG@10 of the first 16 passages.
`vectors` and `BM25` are plain queries of the same collection.

--fit prints each embedder's weights for deps/calibration.json, and judges each set by weights that
were fitted without it. It asks a set's training queries, if it has any. It reorders what the search
has found and reranked, so measure again after a change.
"""

import argparse
import itertools
import json
import tempfile
from dataclasses import dataclass
from pathlib import Path
from statistics import fmean

import calibration
import numpy as np
from common import ROOT, say
from part_answers import ROLES
from retrieval_sets import Json, JudgedSet, Query, load

from server import Server

JUDGED_PASSAGES = 16
DOCUMENTS_AT_ONCE = 4
SIGNALS = ("vectors", "words", "name", "reranker")
FITTED_DEPTH = 8
FACTORS = (0.1, 0.25, 0.5, 0.7, 1, 1.4, 2)
GRID = list(itertools.product([1.0], FACTORS, [1.0], FACTORS))
# A set should be no further behind the better of its vectors and its words. Beyond that, a loss
# counts so many times more.
BEHIND_MAX = 0.02
BEHIND_PENALTY = 3

Factors = tuple[float, ...]


@dataclass(frozen=True)
class Measured:
    name: str
    embedder: str
    best_part: float
    by_factors: dict[Factors, float]

    def worth(self, factors: Factors) -> float:
        ndcg = self.by_factors[factors]
        return ndcg - BEHIND_PENALTY * max(0, self.best_part - BEHIND_MAX - ndcg)


def store(server: Server, judged: JudgedSet, embedder: str) -> str:
    """Returns the collection's name. One that has the last document is taken as it is."""
    name = f"{judged.name}-{embedder}" if embedder else judged.name
    if not server.call("GET", f"/collections/{name}/exists")["exists"]:
        server.call("PUT", f"/v1/collections/{name}", {"embedder": embedder} if embedder else {})
    last = {"must": [{"key": "document", "match": {"value": judged.documents[-1]["id"]}}]}
    if server.call("POST", f"/collections/{name}/points/count", {"filter": last})["count"] == 0:
        for at in range(0, len(judged.documents), DOCUMENTS_AT_ONCE):
            body = {"documents": judged.documents[at : at + DOCUMENTS_AT_ONCE]}
            server.call("PUT", f"/v1/collections/{name}/documents?timeout=900", body)
    return name


def find(server: Server, name: str, text: str, args: argparse.Namespace) -> dict[str, list[Json]]:
    """Returns the passages that each way finds."""

    def points(**body: object) -> list[Json]:
        body |= {"limit": JUDGED_PASSAGES, "with_payload": True}
        found = server.call("POST", f"/collections/{name}/points/query", body)
        return [point["payload"] for point in found["points"]]

    def search(**body: object) -> list[Json]:
        body |= {"text": text, "limit": 64 if args.fit else JUDGED_PASSAGES, "explain": True}
        for _ in range(10):
            found = server.call("POST", f"/v1/collections/{name}/search?timeout=900", body)
            if "rerank_problem" not in found:
                return list(found["passages"])
        raise SystemExit(found["rerank_problem"])

    model = server.call("GET", f"/v1/collections/{name}/embedder")["embedder"]
    return {
        "vectors": points(query={"text": text, "model": model}),
        "BM25": points(query={"text": text}, using="text"),
        "rerank off": search(rerank=False),
        "default": search(rerank_depth=FITTED_DEPTH) if args.fit else search(),
        **{f"depth {depth}": search(rerank_depth=depth) for depth in args.depth},
    }


def reweighed(query: Query, passages: list[Json]) -> list[float]:
    """Returns the nDCG for each point of the grid."""
    units = [query.unit_of(passage) for passage in passages]
    signals = np.array([[passage["signals"][name] for passage in passages] for name in SIGNALS])
    orders = np.argsort(-np.array(GRID) @ signals, kind="stable")[:, :JUDGED_PASSAGES]
    return [query.ndcg(units[i] for i in order) for order in orders.tolist()]


def measure(server: Server, judged: JudgedSet, embedder: str, args: argparse.Namespace) -> Measured:
    name = store(server, judged, embedder)
    queries = judged.training if args.fit and judged.training else judged.queries
    found = [(query, find(server, name, query.text, args)) for query in queries[: args.most]]
    ndcg = {
        way: fmean(q.ndcg(map(q.unit_of, ways[way][:JUDGED_PASSAGES])) for q, ways in found)
        for way in found[0][1]
    }
    say(f"{name}, {len(found)} queries: " + ", ".join(f"{w} {n:.3f}" for w, n in ndcg.items()))
    grid = np.mean([reweighed(query, ways["default"]) for query, ways in found], axis=0)
    best_part = max(ndcg["vectors"], ndcg["BM25"])
    embedder = server.call("GET", f"/v1/collections/{name}/embedder")["embedder"]
    return Measured(judged.name, embedder, best_part, dict(zip(GRID, grid, strict=True)))


def fit(sets: list[Measured]) -> Factors:
    return max(GRID, key=lambda factors: sum(one.worth(factors) for one in sets))


def show_fit(embedder: str, sets: list[Measured]) -> None:
    best = fit(sets)
    values = json.loads(calibration.PATH.read_text())
    is_listed = f"embedders.{embedder}.baseline" in values and embedder != values["embedder.name"]
    group = f"embedders.{embedder}" if is_listed else "embedder"
    for signal in "words", "reranker":
        key = f"{group}.{signal}_weight"
        say(f'"{key}": {values[key] * best[SIGNALS.index(signal)]:.2f},')
    for one in sets:
        blind = fit([other for other in sets if other is not one])
        say(
            f"{one.name}: {one.by_factors[best]:.3f};"
            f" fitted without it {one.by_factors[blind]:.3f}, by the factors {blind}"
        )


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("sources", nargs="+", type=Path, metavar="SOURCE")
    parser.add_argument("--bin", type=Path, default=ROOT / "build/bin", metavar="DIR")
    parser.add_argument("--data", type=Path, metavar="DIR", help="keeps the collections")
    parser.add_argument("--embedder", action="append", metavar="NAME", help="a pulled one")
    parser.add_argument("--depth", action="append", type=int, default=[], help="of reranking")
    parser.add_argument("--most", type=int, metavar="N", help="queries of each set")
    parser.add_argument("--fit", action="store_true")
    args = parser.parse_args()
    if args.fit and len(args.sources) < 2:
        parser.error("--fit needs two sets or more")
    with (
        tempfile.TemporaryDirectory(prefix="shoal-ranking-") as scratch,
        Server(args.bin / "shoald", args.data or Path(scratch) / "data", ROLES) as server,
    ):
        server.wait_models()
        sets = [
            measure(server, judged, embedder, args)
            for judged in map(load, args.sources)
            for embedder in args.embedder or [""]
        ]
    for embedder in sorted({one.embedder for one in sets}) if args.fit else ():
        show_fit(embedder, [one for one in sets if one.embedder == embedder])


if __name__ == "__main__":
    main()
