"""Whether the promised recall holds from the first queries on: for queries like and unlike the
rows, for plain searches and for MMR, by default and with min_recall.

    stated_recall.py build/bin/shoald [--index hnsw] [--distance Euclid] [--shards 3] [--seed 2]
    stated_recall.py build/bin/shoald --vectors DIR --dim 384

The rows lie in clusters. With --vectors they are DIR/base.f32, and every other DIR/*.f32 is a kind
of query. Each cell has the share of an exact search's hits that were found, and the server's CPU
time for a query, with its JSON, in the fastest of three rounds.
With --keep, a second build can search the same files.
"""

import argparse
import tempfile
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray

from server import Server

Rows = NDArray[np.floating[Any]]
PATH = "/collections/c"
BATCH = 1000
ROUNDS = 3


def clustered(args: argparse.Namespace) -> tuple[Rows, dict[str, Rows]]:
    """The rows, and queries by their kind."""
    rand = np.random.default_rng(args.seed)
    centres = rand.normal(size=(args.clusters, args.dim))

    def near(count: int, mixed: int = 1, spread: float = args.spread) -> Rows:
        own = centres[rand.integers(args.clusters, size=(count, mixed))].sum(axis=1) / mixed**0.5
        return np.asarray(own + spread * rand.normal(size=own.shape))

    return near(args.rows), {
        "ordinary": near(args.queries),
        "noisy": near(args.queries, spread=3 * args.spread),
        "between": near(args.queries, mixed=3),
        "random": rand.normal(size=(args.queries, args.dim)),
    }


def from_files(args: argparse.Namespace) -> tuple[Rows, dict[str, Rows]]:
    files: dict[str, Rows] = {path.stem: np.fromfile(path, np.float32).reshape(-1, args.dim)
                              for path in sorted(args.vectors.glob("*.f32"))}
    return files.pop("base")[:args.rows], {kind: q[:args.queries] for kind, q in files.items()}


def listed(rows: Rows) -> Any:
    return rows.astype(np.float64).round(4).tolist()


def load(server: Server, args: argparse.Namespace, rows: Rows) -> None:
    server.call("PUT", PATH, {"vectors": {"size": args.dim, "distance": args.distance},
                              "shard_number": args.shards, "shoal": {"index": args.index}})
    for at in range(0, len(rows), BATCH):
        some = listed(rows[at:at + BATCH])
        server.call("PUT", f"{PATH}/points?wait=true",
                    {"batch": {"ids": list(range(at, at + len(some))), "vectors": some}})
    server.call("POST", f"/v1{PATH}/optimize?timeout=900", {})


def search(server: Server, queries: list[Any], limit: int,
           params: dict[str, Any]) -> list[set[int]]:
    searches = [{"query": query, "limit": limit, "params": params} for query in queries]
    answers = server.call("POST", f"{PATH}/points/query/batch", {"searches": searches})
    return [{hit["id"] for hit in answer["points"]} for answer in answers]


def cpu_us(server: Server, queries: list[Any], limit: int, params: dict[str, Any]) -> float:
    before = server.cpu_s()
    search(server, queries, limit, params)
    return float(server.cpu_s() - before) * 1e6 / len(queries)


def measure(server: Server, queries: list[Any], limit: int, recalls: list[float]) -> str:
    exact = search(server, queries, limit, {"exact": True})
    cells = []
    for params in [{}, *({"min_recall": recall} for recall in recalls)]:
        found = search(server, queries, limit, params)
        us = min(cpu_us(server, queries, limit, params) for _ in range(ROUNDS))
        met = sum(len(own & true) for own, true in zip(found, exact, strict=True))
        cells.append(f"{met / sum(map(len, exact)):7.3f} {us:5.0f} us")
    return "".join(cells)


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("shoald", type=Path)
    parser.add_argument("--vectors", type=Path)
    parser.add_argument("--keep", type=Path, help="a data directory, which is filled if it is new")
    parser.add_argument("--limits", type=int, nargs="+", default=[10])
    parser.add_argument("--recalls", type=float, nargs="*", default=[0.95, 0.99])
    for name, default in {"index": "auto", "distance": "Cosine", "shards": 1, "rows": 20000,
                          "dim": 128, "clusters": 200, "spread": 0.8, "queries": 100,
                          "seed": 1, "candidates": 100}.items():
        parser.add_argument(f"--{name}", type=type(default), default=default)
    return parser.parse_args()


def main() -> None:
    args = parse()
    rows, kinds = from_files(args) if args.vectors else clustered(args)
    with tempfile.TemporaryDirectory() as scratch:
        data = args.keep or Path(scratch) / "data"
        is_new = not data.exists()
        with Server(args.shoald, data) as server:
            if is_new:
                load(server, args, rows)
            server.wait_green("c")
            search(server, listed(rows[:args.queries]), 10, {})  # brings the files into memory
            print(f"{'':18}" + "".join(f"{name:>16}" for name in ["default", *args.recalls]))
            for kind, vectors in kinds.items():
                queries = listed(vectors)
                for limit in args.limits:
                    print(f"{kind:10} {limit:<7}{measure(server, queries, limit, args.recalls)}")
                mmr = {"diversity": 0.5, "candidates_limit": args.candidates}
                diverse = [{"nearest": query, "mmr": mmr} for query in queries]
                print(f"{kind:10} MMR    {measure(server, diverse, 10, args.recalls)}", flush=True)


if __name__ == "__main__":
    main()
