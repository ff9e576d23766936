"""What a call of the Python package costs, beside the same call of Qdrant Edge and of SymphonyQG.

The clock runs from the values that a program has, such as a NumPy query, to the values that it
wants: ids, payloads, and vectors as lists or as one array. It counts the CPU time of all threads.
Shoal has its default settings, and each peer gets the effort that reaches Shoal's recall. Edge is
set up as in peer_qdrant.py. SymphonyQG needs --optional-python. It is asked all queries by one
call (peers.py), so it pays for no Python call, also where Shoal is asked one by one.
"""

import importlib
import os
import time
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

import data as sets
import numpy as np
from common import K, between, ratio_text, ratios, say, spread
from contender import Contender
from data import Data
from embedded import PATIENCE_S, open_database
from part_questions import opened
from part_search import Search
from part_sizes import write_truth

QUERIES = 256
#: Each pass reads so many single points, and so many times a list of MANY_IDS.
ONE_POINTS, MANY_READS, MANY_IDS = 2000, 8, 500
#: So many of the queries are also asked for MANY_HITS.
MANY_QUERIES, MANY_HITS = 64, 100
EDGE_EFFORTS = (100, 130, 170, 220, 300, 400, 600, 1000)
EDGE_BATCH = 1000
Call = Callable[[Any], Any]


def payload_of(row: int) -> dict[str, Any]:
    return {"text": f"passage number {row} " * 10, "page": row}


def microseconds(call: Call, arguments: Sequence[Any]) -> float:
    """The CPU time of one call."""
    start = time.process_time()
    for argument in arguments:
        call(argument)
    return (time.process_time() - start) / len(arguments) * 1e6


def recall(found: Sequence[Sequence[int]], truth: np.ndarray) -> float:
    hits = sum(len(set(ids) & set(best.tolist())) for ids, best in zip(found, truth))
    return hits / truth.size


def open_shoal(folder: Path, library: Path, rows: np.ndarray) -> Any:
    db = open_database(folder, library)
    if "c" not in db or db["c"].count() != len(rows):
        db["c"].upsert(rows, ids=range(len(rows)), payloads=[*map(payload_of, range(len(rows)))])
    db.call("POST", f"/v1/collections/c/optimize?timeout={PATIENCE_S}", {})
    return db


class Edge:
    def __init__(self, folder: Path, rows: np.ndarray) -> None:
        q = self.q = importlib.import_module("qdrant_edge")
        self.shard = q.EdgeShard.load(str(folder)) if folder.exists() else self.load(folder, rows)
        if self.shard.count(q.CountRequest()) != len(rows):
            raise SystemExit(f"{folder} was not loaded to the end; remove it")
        while self.shard.optimize():  # until there is nothing left to do
            pass

    def load(self, folder: Path, rows: np.ndarray) -> Any:
        q = self.q
        folder.mkdir()
        shard = q.EdgeShard.create(str(folder), q.EdgeConfig(
            vectors=q.EdgeVectorParams(rows.shape[1], q.Distance.Cosine), on_disk_payload=False,
            hnsw_config=q.HnswIndexConfig(m=16, ef_construct=100, full_scan_threshold=10000,
                                          max_indexing_threads=os.cpu_count()),
            quantization_config=q.ScalarQuantizationConfig(q.ScalarType.Int8, always_ram=True),
            optimizers=q.EdgeOptimizersConfig(default_segment_number=1, indexing_threshold=1000,
                                              max_segment_size=64 << 20),
            max_search_threads=1))
        for at in range(0, len(rows), EDGE_BATCH):
            shard.update(q.UpdateOperation.upsert_points(
                [q.Point(n, row, payload_of(n))
                 for n, row in enumerate(rows[at:at + EDGE_BATCH].tolist(), at)]))
        shard.flush()
        return shard

    def get(self, ids: list[int], with_vector: bool) -> Any:
        return self.shard.retrieve(ids, with_payload=not with_vector, with_vector=with_vector)

    def nearest(self, query: np.ndarray, effort: int) -> Any:
        q = self.q
        codes = q.QuantizationSearchParams(rescore=True)
        params = q.SearchParams(hnsw_ef=effort, quantization=codes)
        return self.shard.query(q.QueryRequest(MANY_HITS, query=q.Query.Nearest(query.tolist()),
                                               params=params, with_payload=False, with_vector=True))


def as_lists(points: Any) -> list[Any]:
    return [(point.id, point.vector) for point in points]


def as_array(points: Any) -> np.ndarray:
    if hasattr(points, "to_numpy"):
        return np.asarray(points.to_numpy())
    return np.array([point.vector for point in points], np.float32)


class Comparison:
    """Each method gives the microseconds of one pass, of Shoal and of the peer."""

    def __init__(self, c: Any, edge: Edge, data: Data) -> None:
        rows, random = data.vectors(), np.random.default_rng(1)
        self.c, self.edge, self.queries = c, edge, data.asked()
        self.ids = random.integers(data.rows, size=(ONE_POINTS, 1)).tolist()
        self.lists = [random.choice(data.rows, MANY_IDS, replace=False).tolist()
                      for _ in range(MANY_READS)]
        self.truth = np.argsort(-(self.queries @ rows.T), axis=1)[:, :MANY_HITS]
        self.edge_recalls: dict[int, float] = {}
        for points in self.get(self.lists[0]), edge.get(self.lists[0], True):
            assert np.allclose(as_array(points), rows[[point.id for point in points]], atol=1e-5)

    def get(self, ids: list[int]) -> Any:
        return self.c.get(ids, with_payload=False, with_vector=True)

    def one_point(self) -> tuple[float, float]:
        return (microseconds(lambda ids: self.c.get(ids)[0].payload, self.ids),
                microseconds(lambda ids: self.edge.get(ids, False)[0].payload, self.ids))

    def vectors(self, take: Call) -> tuple[float, float]:
        return (microseconds(lambda ids: take(self.get(ids)), self.lists),
                microseconds(lambda ids: take(self.edge.get(ids, True)), self.lists))

    def recall_of_many(self, search: Call) -> float:
        found = [[point.id for point in search(query)] for query in self.queries[:MANY_QUERIES]]
        return recall(found, self.truth[:MANY_QUERIES])

    def edge_recall(self, effort: int) -> float:
        if effort not in self.edge_recalls:
            self.edge_recalls[effort] = self.recall_of_many(lambda q: self.edge.nearest(q, effort))
        return self.edge_recalls[effort]

    def hits(self, take: Call) -> tuple[float, float]:
        def search(query: np.ndarray) -> Any:
            return self.c.nearest(query, limit=MANY_HITS, with_payload=False, with_vector=True)

        def of_edge(effort: int) -> tuple[float, float]:
            took = microseconds(lambda query: take(self.edge.nearest(query, effort)), queries)
            return self.edge_recall(effort), took

        queries, target = list(self.queries[:MANY_QUERIES]), self.recall_of_many(search)
        enough = next((n for n, effort in enumerate(EDGE_EFFORTS)
                       if self.edge_recall(effort) >= target), len(EDGE_EFFORTS) - 1)
        around = [of_edge(effort) for effort in EDGE_EFFORTS[max(0, enough - 1):enough + 1]]
        return (microseconds(lambda query: take(search(query)), queries),
                between(min(target, around[-1][0]), around[0], around[-1]))

    def ten_ids(self, peer: Contender, in_batch: bool) -> tuple[float, float]:
        def search(queries: np.ndarray) -> list[list[int]]:
            found = (self.c.nearest_batch(queries, with_payload=False) if in_batch
                     else (self.c.nearest(query, with_payload=False) for query in queries))
            return [[point.id for point in points] for points in found]

        target = recall(search(self.queries), self.truth[:, :K])
        took = microseconds(search, [self.queries]) / len(self.queries)
        settings = peer.find(target) or peer.settings[-1:]
        passes = {setting: peer.ask(setting) for setting in settings * 2}  # The first warms it.
        return took, 1e6 / peer.at(target, settings, passes, "cpu_qps")


def measure(bench: Any, data: Data) -> list[str]:
    """Returns the rows of the table."""
    keep = bench.args.python_keep or bench.work
    keep.mkdir(parents=True, exist_ok=True)
    library = bench.args.bin.parent / "lib/libshoal-embedded.so"
    search = Search(bench, data)
    search.start(("symqg",))
    edge = Edge(keep / f"edge-{data.name}-{data.rows}", data.vectors())
    try:
        with open_shoal(keep / f"shoal-{data.name}-{data.rows}", library, data.vectors()) as db:
            both = Comparison(db["c"], edge, data)
            calls: dict[tuple[str, str], Callable[[], tuple[float, float]]] = {
                ("one point", "Edge"): both.one_point,
                ("500 vectors as an array", "Edge"): lambda: both.vectors(as_array),
                ("500 vectors as lists", "Edge"): lambda: both.vectors(as_lists),
                ("100 hits with an array", "Edge"): lambda: both.hits(as_array),
                ("100 hits with lists", "Edge"): lambda: both.hits(as_lists)}
            if peers := search.contenders:
                calls["ten ids", "SymphonyQG"] = lambda: both.ten_ids(peers[0], False)
                calls["each search of a batch", "SymphonyQG"] = lambda: both.ten_ids(peers[0], True)
            rounds = [[call() for call in calls.values()] for _ in range(1 + bench.args.rounds)]
    finally:
        search.stop()
        edge.shard.close()
    table = []
    for (call, peer), *passes in zip(calls, *rounds[1:]):  # The first round has warmed all.
        ours, theirs = (list(times) for times in zip(*passes))
        ours_us, theirs_us = spread(ours)["median"], spread(theirs)["median"]
        speed = ratios(theirs, ours)
        bench.keep("python", set=data.name, rows=data.rows, dim=data.dim, call=call, peer=peer,
                   shoal_us=ours_us, peer_us=theirs_us, speed=speed)
        table.append(f"| {data.rows:,} x {data.dim:,} | {call} | {ours_us:,.1f} | {peer} | "
                     f"{theirs_us:,.1f} | {ratio_text(speed)} |")
    return table


def run(bench: Any) -> None:
    say("\n| points | call | Shoal, CPU µs | peer | its CPU µs | speed |")
    say("|---|---|---|---|---|---|")
    for name in bench.args.python_sets.split(","):
        whole = opened(bench, name)
        for rows in map(int, bench.args.python_sizes.split(",")):
            data = sets.opened(name, whole.base.parent, whole.dim, bench.work, rows, QUERIES)
            write_truth(data)
            say("\n".join(measure(bench, data)))
