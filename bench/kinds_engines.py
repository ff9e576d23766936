"""Shoal and Qdrant Edge in this process, behind one interface for part_kinds.py.

Both take requests in Qdrant's JSON. A request is prepared before the clock runs, and a reply is
turned into Python's values after it has stopped. Shoal's time includes reading and writing JSON;
Edge is given objects. Shoal has its default settings. Edge has Qdrant's default graph over bytes,
in one segment, and compares the originals again, as in peer_qdrant.py.
"""

from __future__ import annotations

import ctypes
import importlib
import json
import mmap
import os
import shutil
import time
from abc import ABC, abstractmethod
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np
from common import say
from embedded import PATIENCE_S, open_database
from kinds_points import DIM, INDEXES, TOKEN_DIM, Json, Points, row_of

COLLECTIONS = ("passages", "multi")
EXACT = "exact"
OVERSAMPLING = 2
Effort = float | str
Call = Callable[[], Any]


def rows_of(hits: list[Json]) -> list[int]:
    return [row_of(hit["id"]) for hit in hits]


def with_params(request: Json, params: Json) -> Json:
    """The request with these parameters in each of its searches."""
    if "searches" in request:
        return {"searches": [with_params(search, params) for search in request["searches"]]}
    if "prefetch" in request:
        request = {**request, "prefetch": [with_params(p, params) for p in request["prefetch"]]}
    return {**request, "params": params} if "using" in request else request


def touch_pages(folder: Path) -> None:
    """Reads a byte of each page that this process has mapped from the folder's files. Otherwise the
    first rows would pay for the page faults of all."""
    for line in Path("/proc/self/maps").read_text().splitlines():
        span, rights, offset, _, _, *name = line.split(maxsplit=5)
        path = Path(*name)
        if rights.startswith("r") and path.is_relative_to(folder.resolve()) and path.is_file():
            start, end = (int(address, 16) for address in span.split("-"))
            size = max(0, min(end - start, path.stat().st_size - int(offset, 16)))
            mapped = (ctypes.c_char * size).from_address(start)
            np.frombuffer(memoryview(mapped), np.uint8)[::mmap.PAGESIZE].sum()


class Engine(ABC):
    name: str
    #: Ascending.
    efforts: tuple[Effort, ...]

    def __init__(self, folder: Path, points: Points) -> None:
        """Opens the folder, and loads the points unless an earlier run has loaded them all."""
        done = folder.with_name(folder.name + ".loaded")
        is_loaded = done.exists() and folder.exists()
        if not is_loaded:
            done.unlink(missing_ok=True)
            if folder.exists():
                shutil.rmtree(folder)
            folder.mkdir(parents=True)
        start = time.process_time()
        self.open(folder, None if is_loaded else points)
        if not is_loaded:
            done.touch()
            say(f"loaded {self.name} in {time.process_time() - start:.0f} CPU s")
        touch_pages(folder)

    @abstractmethod
    def open(self, folder: Path, points: Points | None) -> None:
        """Loads the points, if there are any, and returns when all is indexed."""

    @abstractmethod
    def prepare(self, collection: str, route: str, request: Json, effort: Effort | None) -> Call:
        """Without an effort the request is sent as it is."""

    @abstractmethod
    def answer(self, route: str, reply: Any) -> Any:
        """Rows; a list of them for each search of a batch; a count; or counts by value."""

    @abstractmethod
    def close(self) -> None:
        """Nothing is asked afterwards."""


class Shoal(Engine):
    """An effort is a `min_recall`. The default is left out: it changes while it is measured."""

    name = "shoal"
    efforts = (0.95, 0.97, 0.98, 0.99, 0.995, 0.999, EXACT)

    def __init__(self, folder: Path, points: Points, library: Path) -> None:
        self.library = library
        super().__init__(folder, points)

    def open(self, folder: Path, points: Points | None) -> None:
        self.database = open_database(folder, self.library)
        self.native = importlib.import_module("shoal._library")
        # The package's own calls change threads and decode the reply, which is not to be timed.
        with self.database._connection as handle:
            self.handle = handle
        if points is not None:
            self.load(points)
        for name in COLLECTIONS:
            self.database.call("POST", f"/v1/collections/{name}/optimize?timeout={PATIENCE_S}", {})

    def load(self, points: Points) -> None:
        put = partial(self.database.call, "PUT")
        dense = {"size": DIM, "distance": "Cosine"}
        tokens = {**dense, "size": TOKEN_DIM, "multivector_config": {"comparator": "max_sim"}}
        put("/collections/passages",
            {"vectors": {"dense": dense}, "sparse_vectors": {"sparse": {}}})
        put("/collections/multi", {"vectors": {"dense": dense, "tokens": tokens}})
        for field, kind in INDEXES.items():
            schema = {"type": kind, "phrase_matching": True} if kind == "text" else kind
            put("/collections/passages/index?wait=true",
                {"field_name": field, "field_schema": schema})
        for name in COLLECTIONS:
            for batch in points.batches(name):
                put(f"/collections/{name}/points?wait=true", {"points": batch})

    def prepare(self, collection: str, route: str, request: Json, effort: Effort | None) -> Call:
        if effort is not None:
            request = with_params(request, {EXACT: True} if effort == EXACT
                                  else {"min_recall": effort})
        path, body = f"/collections/{collection}/{route}".encode(), json.dumps(request).encode()
        lib, reply, why = self.native.lib, ctypes.c_void_p(), self.native.Why()
        ask = partial(lib.shoal_call, self.handle, b"POST", path, body, ctypes.byref(reply), why)

        def call() -> bytes:
            if code := ask():
                self.native.check(code, why)
            text = ctypes.string_at(reply)
            lib.shoal_text_free(reply)
            return text

        return call

    def answer(self, route: str, reply: Any) -> Any:
        result = json.loads(reply)["result"]
        if route == "points/query/batch":
            return [rows_of(search["points"]) for search in result]
        if route == "points/query/groups":
            return [row for group in result["groups"] for row in rows_of(group["hits"])]
        if route == "facet":
            return {hit["value"]: hit["count"] for hit in result["hits"]}
        return result["count"] if route == "points/count" else rows_of(result["points"])

    def close(self) -> None:
        self.database.close()


class Edge(Engine):
    """An effort is `hnsw_ef` as a multiple of the hits wanted. It is the oversampling too, up to
    OVERSAMPLING, since without that the bytes hold recall down at any `hnsw_ef`."""

    name = "edge"
    efforts = (1, 1.2, 1.6, 2.4, 3.2, 4.8, 6.4, 9.6, 13, 19, 26, 38, 51, 77, 100, 200, 400, EXACT)

    def open(self, folder: Path, points: Points | None) -> None:
        self.q = importlib.import_module("qdrant_edge")
        self.shards = {name: self.q.EdgeShard.load(str(folder / name)) if points is None
                       else self.load(folder / name, points) for name in COLLECTIONS}

    def create(self, folder: Path) -> Any:
        q = self.q
        vectors = {"dense": q.EdgeVectorParams(DIM, q.Distance.Cosine)}
        sparse = {"sparse": q.EdgeSparseVectorParams()}
        if folder.name == "multi":
            sparse = {}
            vectors["tokens"] = q.EdgeVectorParams(
                TOKEN_DIM, q.Distance.Cosine,
                multivector_config=q.MultiVectorConfig(q.MultiVectorComparator.MaxSim))
        folder.mkdir()
        return q.EdgeShard.create(str(folder), q.EdgeConfig(
            vectors=vectors, sparse_vectors=sparse, on_disk_payload=False, max_search_threads=1,
            hnsw_config=q.HnswIndexConfig(m=16, ef_construct=100, full_scan_threshold=10000,
                                          max_indexing_threads=os.cpu_count()),
            quantization_config=q.ScalarQuantizationConfig(q.ScalarType.Int8, always_ram=True),
            optimizers=q.EdgeOptimizersConfig(default_segment_number=1, indexing_threshold=1000,
                                              max_segment_size=64 << 20)))

    def load(self, folder: Path, points: Points) -> Any:
        q, shard = self.q, self.create(folder)
        for batch in points.batches(folder.name):
            shard.update(q.UpdateOperation.upsert_points([
                q.Point(p["id"], {name: self.vector(v) for name, v in p["vector"].items()},
                        p["payload"]) for p in batch]))
        # Links for each frequent word would take many times as long to build as the graph.
        schemas = {"keyword": q.KeywordIndexParams(), "integer": q.IntegerIndexParams(),
                   "text": q.TextIndexParams(phrase_matching=True, enable_hnsw=False)}
        for field, kind in INDEXES.items() if folder.name == "passages" else ():
            only_orders = field == "created"
            shard.update(q.UpdateOperation.create_field_index(
                field, q.IntegerIndexParams(enable_hnsw=False) if only_orders else schemas[kind]))
        while shard.optimize():  # until there is nothing left to do
            pass
        shard.flush()
        return shard

    def vector(self, vector: Any) -> Any:
        return self.q.SparseVector(**vector) if isinstance(vector, dict) else vector

    def condition(self, condition: Json) -> Any:
        q = self.q
        if "has_id" in condition:
            return q.HasIdCondition(set(condition["has_id"]))
        if "range" in condition:
            return q.FieldCondition(condition["key"], range=q.RangeFloat(**condition["range"]))
        (how, value), = condition["match"].items()
        match = {"value": q.MatchValue, "text": q.MatchText, "phrase": q.MatchPhrase}[how]
        return q.FieldCondition(condition["key"], match=match(value))

    def filter(self, request: Json) -> Any:
        if "filter" not in request:
            return None
        return self.q.Filter(**{clause: [self.condition(c) for c in conditions]
                                for clause, conditions in request["filter"].items()})

    def query(self, request: Json) -> Any:
        q, query = self.q, request["query"]
        if query == {"sample": "random"}:
            return q.Sample.Random
        if query == {"fusion": "rrf"}:
            return q.Fusion.Rrf(k=2)
        if isinstance(query, dict) and "mmr" in query:
            return q.Mmr(query["nearest"], 1 - query["mmr"]["diversity"],
                         query["mmr"]["candidates_limit"], request["using"])
        return q.Query.Nearest(self.vector(query), request["using"])

    def params(self, request: Json) -> Any:
        q, params, query = self.q, request.get("params"), request["query"]
        if params is None:
            return None
        if EXACT in params:
            return q.SearchParams(exact=True, quantization=q.QuantizationSearchParams(ignore=True))
        is_mmr = isinstance(query, dict) and "mmr" in query
        wanted = query["mmr"]["candidates_limit"] if is_mmr else request["limit"]
        codes = q.QuantizationSearchParams(rescore=True,
                                           oversampling=min(params["effort"], OVERSAMPLING))
        return q.SearchParams(hnsw_ef=round(params["effort"] * wanted), quantization=codes)

    def search(self, request: Json) -> Json:
        """The arguments that a query and a prefetch share."""
        q = self.q
        return {"limit": request["limit"], "query": self.query(request),
                "filter": self.filter(request), "params": self.params(request),
                "prefetches": [q.Prefetch(**self.search(p)) for p in request.get("prefetch", [])]}

    def prepare(self, collection: str, route: str, request: Json, effort: Effort | None) -> Call:
        q, shard = self.q, self.shards[collection]
        if effort is not None:
            request = with_params(request, {EXACT: True} if effort == EXACT else {"effort": effort})
        payload = request.get("with_payload", False)
        if route == "points/query":
            query = q.QueryRequest(**self.search(request), with_payload=payload)
            return partial(shard.query, query)
        if route == "points/query/batch":
            queries = [q.QueryRequest(**self.search(search), with_payload=False)
                       for search in request["searches"]]
            return partial(shard.query_batch, q.QueryBatchRequest(queries))
        if route == "points/scroll":
            order = q.OrderBy(request["order_by"]) if "order_by" in request else None
            return partial(shard.scroll, q.ScrollRequest(
                limit=request["limit"], filter=self.filter(request), with_payload=payload,
                order_by=order))
        if route == "points/count":
            return partial(shard.count, q.CountRequest(request[EXACT], self.filter(request)))
        if route == "facet":
            return partial(shard.facet, q.FacetRequest(request["key"]))
        raise ValueError(f"Qdrant Edge has no {route}")

    def answer(self, route: str, reply: Any) -> Any:
        if route == "points/query/batch":
            return [self.answer("points/query", hits) for hits in reply]
        if route == "facet":
            return {hit.value: hit.count for hit in reply.hits}
        if route == "points/count":
            return reply
        return [row_of(hit.id) for hit in (reply[0] if route == "points/scroll" else reply)]

    def close(self) -> None:
        for shard in self.shards.values():
            shard.close()
