"""One contender of part_disk.py: a library that keeps its data on the disk, or a client of shoald.

    peer_disk.py PEER PLACE BASE --dim N                      builds in the folder PLACE
    peer_disk.py PEER PLACE BASE --dim N --queries FILE       searches there

For shoal-http, PLACE is the URL of a server, and --pid its process. A search prints `ready`, and
answers each line `search SETTING FIRST LEN` by asking those queries of the file one at a time. The
answer is a line of JSON: the hits and the milliseconds of each query, and what the process used
meanwhile.
"""

import argparse
import http.client
import json
import math
import os
import sys
import time
from collections.abc import Callable
from typing import Any

import numpy as np
from memory_limit import io_bytes

from server import cpu_s

K = 10
BLOCK_ROWS = 100_000
ZVEC_BATCH_ROWS = 1000
SAMPLED_PER_LIST = 32
# The server closes idle connections, so after so long a new one is made.
IDLE_S = 5
# Takes a setting and a query, and returns the numbers of the rows that it finds.
Search = Callable[[str, np.ndarray], list[int]]


def lists_for(rows: np.ndarray) -> int:
    return int(math.sqrt(len(rows)))


def build_lancedb(folder: str, rows: np.ndarray) -> None:
    """IVF with RaBitQ, which its manual recommends for data larger than memory."""
    import lancedb
    import pyarrow as pa

    dim = rows.shape[1]
    schema = pa.schema([("id", pa.int64()), ("vector", pa.list_(pa.float32(), dim))])

    def batch(at: int) -> Any:
        block = np.array(rows[at:at + BLOCK_ROWS])
        vectors = pa.FixedSizeListArray.from_arrays(pa.array(block.ravel()), dim)
        return pa.record_batch([pa.array(np.arange(at, at + len(block))), vectors], schema=schema)

    table = lancedb.connect(folder).create_table(
        "disk", map(batch, range(0, len(rows), BLOCK_ROWS)), schema=schema)
    table.create_index("vector", config=lancedb.index.IvfRq(
        distance_type="dot", num_partitions=lists_for(rows), max_iterations=10,
        sample_rate=SAMPLED_PER_LIST))


def open_lancedb(folder: str) -> Search:
    """The setting is nprobes:refine_factor."""
    import lancedb

    table = lancedb.connect(folder).open_table("disk")

    def search(setting: str, query: np.ndarray) -> list[int]:
        probes, times = map(int, setting.split(":"))
        found = table.search(query).distance_type("dot").nprobes(probes).refine_factor(times)
        return list(found.select(["id", "_distance"]).limit(K).to_arrow()["id"].to_pylist())

    return search


def build_zvec(folder: str, rows: np.ndarray) -> None:
    """IVF with RaBitQ of its default seven bits, in mapped files."""
    import zvec

    index = zvec.IvfRabitqIndexParam(zvec.MetricType.IP, nlist=lists_for(rows),
                                     sample_count=SAMPLED_PER_LIST * lists_for(rows))
    vectors = zvec.VectorSchema("vector", zvec.DataType.VECTOR_FP32, rows.shape[1], index)
    collection = zvec.create_and_open(folder, zvec.CollectionSchema("disk", vectors=vectors))
    for at in range(0, len(rows), ZVEC_BATCH_ROWS):
        block = rows[at:at + ZVEC_BATCH_ROWS].tolist()
        statuses = collection.insert([zvec.Doc(str(at + i), vectors={"vector": row})
                                      for i, row in enumerate(block)])
        if not all(status.ok() for status in statuses):
            raise SystemExit(f"zvec refused one of the rows from {at} on")
    collection.optimize()
    collection.flush()


def open_zvec(folder: str) -> Search:
    """The setting is nprobe."""
    import zvec

    collection = zvec.open(folder, zvec.CollectionOption(read_only=True))

    def search(setting: str, query: np.ndarray) -> list[int]:
        asked = zvec.Query("vector", vector=query, param=zvec.IvfRabitqQueryParam(int(setting)))
        return [int(doc.id) for doc in collection.query(asked, topk=K, output_fields=[])]

    return search


def open_shoal(folder: str) -> Search:
    """The Python package, with the engine in this process. The setting is ef."""
    import shoal

    collection = shoal.open(folder, local_models=False)["disk"]

    def search(setting: str, query: np.ndarray) -> list[int]:
        found = collection.nearest(query, limit=K, with_payload=False, ef=int(setting))
        return [int(point.id) for point in found]

    return search


def open_shoal_http(url: str) -> Search:
    """The setting is nprobe; 0 is the default. The time includes Python's JSON and HTTP."""
    connection = http.client.HTTPConnection(url.removeprefix("http://"))
    last = time.monotonic()

    def search(setting: str, query: np.ndarray) -> list[int]:
        nonlocal last
        if time.monotonic() - last > IDLE_S:
            connection.close()
        last = time.monotonic()
        params = {"nprobe": int(setting)} if setting != "0" else {}
        body = json.dumps({"query": query.tolist(), "limit": K, "params": params}).encode()
        connection.request("POST", "/collections/disk/points/query", body,
                           {"Content-Type": "application/json"})
        return [point["id"] for point in json.load(connection.getresponse())["result"]["points"]]

    return search


BUILDS = {"lancedb": build_lancedb, "zvec": build_zvec}
OPENS = {"lancedb": open_lancedb, "zvec": open_zvec, "shoal": open_shoal,
         "shoal-http": open_shoal_http}


def serve(search: Search, queries: np.ndarray, pid: int) -> None:
    print("ready", flush=True)
    for line in sys.stdin:
        _, setting, first, length = line.split()
        hits, times_ms, read = [], [], io_bytes(pid, "read_bytes")
        used_s = cpu_s(pid)
        for query in queries[int(first):int(first) + int(length)]:
            start = time.perf_counter()
            hits.append(search(setting, query))
            times_ms.append((time.perf_counter() - start) * 1e3)
        print(json.dumps({"hits": hits, "ms": times_ms, "cpu_s": cpu_s(pid) - used_s,
                          "read_bytes": io_bytes(pid, "read_bytes") - read}), flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("peer", choices=OPENS)
    parser.add_argument("place")
    parser.add_argument("base")
    parser.add_argument("--dim", type=int, required=True)
    parser.add_argument("--queries")
    parser.add_argument("--pid", type=int, default=os.getpid())
    args = parser.parse_args()
    # What a library prints by itself is no answer.
    sys.stdout = os.fdopen(os.dup(1), "w")
    os.dup2(2, 1)
    if args.queries:
        queries = np.fromfile(args.queries, np.float32).reshape(-1, args.dim)
        serve(OPENS[args.peer](args.place), queries, args.pid)
        return
    BUILDS[args.peer](args.place, np.memmap(args.base, np.float32, mode="r").reshape(-1, args.dim))
    print(f"build cpu_s={time.process_time():.0f}", flush=True)


if __name__ == "__main__":
    main()
