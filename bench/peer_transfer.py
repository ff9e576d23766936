"""The peer of part_transfer.py, and the writer of its file. Each use prints its CPU seconds, and
the rows of the file.

    peer_transfer.py make FILE ROWS DIM    a Parquet file, as pyarrow writes it by default
    peer_transfer.py import FILE FOLDER    that file into a table of LanceDB
    peer_transfer.py export FILE FOLDER    the table into a Parquet file, by pyarrow's defaults
    peer_transfer.py plain FILE FOLDER     the same without dictionaries, statistics or compression
    peer_transfer.py count FILE            nothing
"""

import sys
import time

import lancedb
import numpy as np
import pyarrow as pa
import pyarrow.parquet as pq

GROUP_ROWS = 30_000
SEED = 5


def make(path: str, rows: int, dim: int) -> None:
    rng = np.random.default_rng(SEED)
    schema = pa.schema({"id": pa.int64(), "vector": pa.list_(pa.float32(), dim),
                        "title": pa.string(), "year": pa.int64()})
    with pq.ParquetWriter(path, schema) as writer:
        for first in range(0, rows, GROUP_ROWS):
            ids = np.arange(first, min(rows, first + GROUP_ROWS))
            vectors = rng.standard_normal((len(ids), dim), np.float32)
            vectors /= np.linalg.norm(vectors, axis=1, keepdims=True)
            writer.write_table(pa.table(
                [ids, pa.FixedSizeListArray.from_arrays(vectors.ravel(), dim),
                 [f"The title of passage {i}" for i in ids], 2000 + ids % 25], schema=schema))


def move(what: str, path: str, folder: str) -> None:
    database = lancedb.connect(folder)
    if what == "import":
        file = pq.ParquetFile(path)
        database.create_table("points", pa.RecordBatchReader.from_batches(
            file.schema_arrow, file.iter_batches(batch_size=8192)))
        return
    plain = {"use_dictionary": False, "write_statistics": False, "compression": "none"}
    batches = database.open_table("points").search().limit(None).to_batches(8192)
    with pq.ParquetWriter(path, batches.schema, **(plain if what == "plain" else {})) as writer:
        for batch in batches:
            writer.write_batch(batch)


def main() -> None:
    what, path, *more = sys.argv[1:]
    start = time.process_time()
    if what == "make":
        make(path, *map(int, more))
    elif what != "count":
        move(what, path, more[0])
    print(time.process_time() - start, pq.read_metadata(path).num_rows)


if __name__ == "__main__":
    main()
