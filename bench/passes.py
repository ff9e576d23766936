"""Recall and time of lazy filters, excluded ids and groups on real embeddings, without any setting.

    passes.py CLUES DIR [--rows 200000] [--index hnsw] [--library FILE]

CLUES is the checkout and DIR the folder of clues.py. The clues' own columns are the payloads, and
none has an index. Each kind of query is judged by NumPy's exact answers.
"""

from __future__ import annotations

import argparse
import tempfile
import time
from collections import defaultdict
from collections.abc import Callable
from pathlib import Path
from typing import Any

import clues
import numpy as np
from common import K, say
from embedded import LIBRARY, PATIENCE_S, open_database
from numpy.typing import NDArray

PATH = "/collections/clues"
QUESTIONS, UPLOAD, EXCLUDED, GROUP_SIZE = 100, 2000, 1000, 3
Json = dict[str, Any]
#: Makes a request and its true hits from all rows, nearest first.
Kind = Callable[[NDArray[Any]], tuple[Json, list[int]]]


def filtered(condition: Json, passing: list[bool]) -> Kind:
    mask = np.array(passing)
    return lambda order: ({"filter": {"must": [condition]}}, order[mask[order]][:K].tolist())


def without_nearest(order: NDArray[Any]) -> tuple[Json, list[int]]:
    return ({"filter": {"must_not": [{"has_id": order[:EXCLUDED].tolist()}]}},
            order[EXCLUDED:EXCLUDED + K].tolist())


def grouped(payloads: list[Json]) -> Kind:
    def make(order: NDArray[Any]) -> tuple[Json, list[int]]:
        groups: dict[str, list[int]] = defaultdict(list)
        for row in order.tolist():
            if len(groups) < K or payloads[row]["category"] in groups:
                groups[payloads[row]["category"]].append(row)
        return ({"group_by": "category", "group_size": GROUP_SIZE},
                [row for rows in groups.values() for row in rows[:GROUP_SIZE]])

    return make


def kinds_of(payloads: list[Json]) -> dict[str, Kind]:
    return {
        "plain search": lambda order: ({}, order[:K].tolist()),
        "since 2000": filtered({"key": "year", "range": {"gte": 2000}},
                               [p["year"] >= 2000 for p in payloads]),
        "since 2021": filtered({"key": "year", "range": {"gte": 2021}},
                               [p["year"] >= 2021 for p in payloads]),
        "with the word who": filtered({"key": "text", "match": {"substring": " who "}},
                                      [" who " in p["text"] for p in payloads]),
        f"without the {EXCLUDED:,} nearest": without_nearest,
        "groups by category": grouped(payloads),
    }


def measure(database: Any, kind: Kind, rows: NDArray[Any], queries: NDArray[Any]) -> str:
    found, wanted, seconds = 0, 0, 0.0
    for query in queries:
        request, truth = kind(np.argsort(-(rows @ query)))
        route = "query/groups" if "group_by" in request else "query"
        begin = time.process_time()
        answer = database.call("POST", f"{PATH}/points/{route}",
                               {"query": query.tolist(), "limit": K, **request})
        seconds += time.process_time() - begin
        hits = answer.get("points") or [hit for group in answer["groups"] for hit in group["hits"]]
        found += len({hit["id"] for hit in hits}.intersection(truth))
        wanted += len(truth)
    return f"recall {found / wanted:.3f}, {1e3 * seconds / len(queries):7.2f} CPU ms"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("clues", type=Path)
    parser.add_argument("dir", type=Path)
    parser.add_argument("--rows", type=int, default=200000)
    parser.add_argument("--index", default="auto")
    parser.add_argument("--library", type=Path, default=LIBRARY)
    args = parser.parse_args()
    rows, queries = (np.fromfile(args.dir / name, np.float32, count * clues.DIM).reshape(count, -1)
                     for name, count in (("base.f32", args.rows), ("query.f32", QUESTIONS)))
    payloads = [{"text": text, "category": row["category"], "year": int(row["air_date"][:4])}
                for text, row in list(clues.read_clues(args.clues).items())[:args.rows]]
    with (tempfile.TemporaryDirectory(prefix="shoal-passes-") as scratch,
          open_database(Path(scratch), args.library) as database):
        database.call("PUT", PATH, {"vectors": {"size": clues.DIM, "distance": "Cosine"},
                                    "shoal": {"index": args.index}})
        for at in range(0, args.rows, UPLOAD):
            database.call("PUT", f"{PATH}/points?wait=true", {"batch": {
                "ids": list(range(at, min(at + UPLOAD, args.rows))),
                "vectors": np.rint(rows[at:at + UPLOAD] * 1e6).astype(int).tolist(),
                "payloads": payloads[at:at + UPLOAD]}})
        database.call("POST", f"/v1{PATH}/optimize?timeout={PATIENCE_S}", {})
        for name, kind in kinds_of(payloads).items():
            say(f"{name:28}{measure(database, kind, rows, queries)}")


if __name__ == "__main__":
    main()
