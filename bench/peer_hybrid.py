"""LanceDB's hybrid search, as a contender of part_passages.py.

    peer_hybrid.py FOLDER

It indexes texts.json and vectors.npy of the folder, unless it has done so before. Each line of its
input is a list of questions with their vectors. It answers with a line that has the CPU seconds
that they took, and the texts of their hits.
"""

import json
import sys
import time
from pathlib import Path
from typing import Any

import lancedb
import numpy as np
import pyarrow as pa
from common import K
from peer_disk import SAMPLED_PER_LIST, lists_for


def build(folder: Path) -> None:
    rows = np.load(folder / "vectors.npy")
    columns = {
        "text": json.loads((folder / "texts.json").read_text()),
        "vector": pa.FixedSizeListArray.from_arrays(pa.array(rows.ravel()), rows.shape[1]),
    }
    table = lancedb.connect(folder / "lancedb").create_table("passages", pa.table(columns))
    lists = lancedb.index.IvfRq(
        distance_type="dot",
        num_partitions=lists_for(rows),
        max_iterations=10,
        sample_rate=SAMPLED_PER_LIST,
    )
    table.create_index("vector", config=lists)
    table.create_index("text", config=lancedb.index.FTS())


def search(table: Any, text: str, vector: list[float]) -> list[str]:
    query = table.search(query_type="hybrid").vector(vector).text(text).distance_type("dot")
    return list(query.select(["text"]).limit(K).to_arrow()["text"].to_pylist())


def main() -> None:
    folder = Path(sys.argv[1])
    if not (folder / "lancedb").exists():
        build(folder)
    table = lancedb.connect(folder / "lancedb").open_table("passages")
    for line in sys.stdin:
        questions = json.loads(line)
        before = time.process_time()
        hits = [search(table, text, vector) for text, vector in questions]
        print(json.dumps([time.process_time() - before, hits]), flush=True)


if __name__ == "__main__":
    main()
