"""LanceDB as the peer of part_bucket.py, and the writer of the file that both import.

    peer_bucket.py make FILE BASE DIM TEXTS    a Parquet file of those vectors and lines of text
    peer_bucket.py build FILE FOLDER           that file as a table, with its three indexes
    peer_bucket.py search                      answers each line of JSON by one

A search has a `place`, `kind`, `vector`, `text`, `part` and `setting`, and says if it `is_cold`:
then the table is opened anew, with empty caches. The answer has the rows and the seconds.
"""

import json
import math
import sys
import time
import uuid
from pathlib import Path
from typing import Any

import lancedb
import numpy as np
import pyarrow as pa
import pyarrow.parquet as pq

K = 10
PARTS = 10
GROUP_ROWS = 20_000
SAMPLED_PER_LIST = 32


def make(path: str, base: str, dim: int, texts: str) -> None:
    vectors = np.memmap(base, np.float32, mode="r").reshape(-1, dim)
    lines = Path(texts).read_text(encoding="utf-8").split("\n")
    schema = pa.schema({"id": pa.string(), "vector": pa.list_(pa.float32(), dim),
                        "text": pa.string(), "row": pa.int64(), "part": pa.int64()})
    with pq.ParquetWriter(path, schema, compression="none") as writer:
        for first in range(0, len(vectors), GROUP_ROWS):
            block = np.array(vectors[first:first + GROUP_ROWS])
            rows = np.arange(first, first + len(block))
            writer.write_table(pa.table(
                [[str(uuid.uuid5(uuid.NAMESPACE_URL, str(row))) for row in rows],
                 pa.FixedSizeListArray.from_arrays(block.ravel(), dim),
                 lines[first:first + len(block)], rows, rows % PARTS], schema=schema))


def build(path: str, folder: str) -> None:
    """IVF with RaBitQ, which its manual recommends for data larger than memory."""
    file = pq.ParquetFile(path)
    table = lancedb.connect(folder).create_table("points", pa.RecordBatchReader.from_batches(
        file.schema_arrow, file.iter_batches(batch_size=8192)))
    table.create_index("vector", config=lancedb.index.IvfRq(
        distance_type="dot", num_partitions=int(math.sqrt(file.metadata.num_rows)),
        max_iterations=10, sample_rate=SAMPLED_PER_LIST))
    table.create_index("text", config=lancedb.index.FTS())
    table.create_index("part", config=lancedb.index.Bitmap())


def find(table: Any, asked: dict[str, Any]) -> list[int]:
    """The setting is nprobes and refine_factor, which is left out if it is 0."""
    kind = asked["kind"]
    if kind == "words":
        query = table.search(asked["text"], query_type="fts")
    else:
        probes, times = asked["setting"]
        query = (table.search(query_type="hybrid").vector(asked["vector"]).text(asked["text"])
                 if kind == "hybrid" else table.search(asked["vector"]))
        query = query.distance_type("dot").nprobes(probes)
        query = query.refine_factor(times) if times else query
    if kind == "filtered":
        query = query.where(f"part = {asked['part']}", prefilter=True)
    found = query.select(["id", "text", "row", "part"]).limit(K).to_arrow()
    return list(found["row"].to_pylist())


def search() -> None:
    table = None
    for line in sys.stdin:
        asked = json.loads(line)
        began = time.perf_counter()
        if asked["is_cold"]:
            table = lancedb.connect(asked["place"], session=lancedb.Session()).open_table("points")
        rows = find(table, asked)
        print(json.dumps([rows, time.perf_counter() - began]), flush=True)


if __name__ == "__main__":
    match sys.argv[1:]:
        case ["make", path, base, dim, texts]:
            make(path, base, int(dim), texts)
        case ["build", path, folder]:
            build(path, folder)
        case ["search"]:
            search()
        case _:
            raise SystemExit(__doc__)
