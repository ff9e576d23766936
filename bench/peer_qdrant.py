"""Qdrant Edge, Qdrant's engine in this process, asked as bench_filter asks Shoal's: the same
points, integer indexes and questions; its vectors as bytes, the originals
compared again.

    peer_qdrant.py --dir DIR --base FILE --payloads FILE --query FILE --cases FILE --dim N
                   --index FIELD,FIELD --m N --ef-construction N --threads N

A DIR that exists is opened as an earlier run left it.
Answers `search CASE EF` with `pass recall= qps= cpu_qps=`. Requests are made before anything is
measured.
"""

import argparse
import json
import sys
import time
from pathlib import Path

import numpy as np
import qdrant_edge as q

K = 10
BATCH = 1000
SEGMENT_KB = 64 << 20
# A hit as good as the worst of the truth counts; sums may have another order.
TOLERANCE = 1e-5


def make(a) -> q.EdgeShard:
    Path(a.dir).mkdir(parents=True)
    # Everything in one segment, as the other side has it; no size at which it would not be indexed.
    config = q.EdgeConfig(
        vectors=q.EdgeVectorParams(size=a.dim, distance=q.Distance.Cosine),
        hnsw_config=q.HnswIndexConfig(m=a.m, ef_construct=a.ef_construction,
                                      full_scan_threshold=10000,
                                      max_indexing_threads=a.threads),
        quantization_config=q.ScalarQuantizationConfig(type=q.ScalarType.Int8, always_ram=True),
        optimizers=q.EdgeOptimizersConfig(default_segment_number=1, indexing_threshold=1000,
                                          max_segment_size=SEGMENT_KB),
        max_search_threads=1)
    return q.EdgeShard.create(a.dir, config)


def load(shard, a) -> None:
    base = np.memmap(a.base, np.float32, mode="r").reshape(-1, a.dim)
    payloads = [json.loads(line) for line in Path(a.payloads).read_text().splitlines()]
    for at in range(0, len(base), BATCH):
        points = [q.Point(at + i, row.tolist(), payloads[at + i])
                  for i, row in enumerate(base[at:at + BATCH])]
        shard.update(q.UpdateOperation.upsert_points(points))
    for field in a.index.split(","):
        shard.update(q.UpdateOperation.create_field_index(field, q.PayloadSchemaType.Integer))
    while shard.optimize():  # until there is nothing left to do
        pass


def condition(c: dict):
    return q.FieldCondition(key=c["key"], range=q.RangeFloat(**c["range"]))


def read_cases(a) -> dict:
    """By case: for each question the vector, the filter, the worst of the truth and its count."""
    queries = np.fromfile(a.query, np.float32).reshape(-1, a.dim)
    cases = {}
    for line in Path(a.cases).read_text().splitlines():
        name, query, worst, count, text = line.split(" ", 4)
        must = [condition(c) for c in json.loads(text)["must"]]
        cases.setdefault(name, []).append(
            (queries[int(query)].tolist(), q.Filter(must=must), float(worst), int(count)))
    return cases


def requests(questions, ef) -> list:
    # Not its default, which leaves recall where the bytes leave it (.94) and never reaches .95.
    params = q.SearchParams(hnsw_ef=ef or None,
                            quantization=q.QuantizationSearchParams(rescore=True))
    return [q.QueryRequest(K, query=q.Query.Nearest(vector), filter=filter, params=params)
            for vector, filter, _, _ in questions]


def one_pass(shard, questions, ef) -> str:
    asked, answers = requests(questions, ef), []
    start, cpu = time.perf_counter(), time.process_time()
    for request in asked:
        answers.append(shard.query(request))
    wall_s, cpu_s = time.perf_counter() - start, time.process_time() - cpu
    found = sum(hit.score >= worst - TOLERANCE
                for hits, (_, _, worst, _) in zip(answers, questions) for hit in hits)
    recall = found / sum(count for _, _, _, count in questions)
    return (f"pass recall={recall:.4f} qps={len(asked) / wall_s:.1f} "
            f"cpu_qps={len(asked) / cpu_s:.1f}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    for name in ("dir", "base", "payloads", "query", "cases", "index"):
        parser.add_argument(f"--{name}", required=True)
    for name in ("dim", "m", "ef-construction", "threads"):
        parser.add_argument(f"--{name}", type=int, required=True)
    a = parser.parse_args()
    start, cpu = time.perf_counter(), time.process_time()
    if Path(a.dir).exists():
        shard = q.EdgeShard.load(a.dir)
        while shard.optimize():
            pass
        if shard.count(q.CountRequest()) != Path(a.base).stat().st_size // (4 * a.dim):
            raise SystemExit(f"{a.dir} was not loaded to the end; remove it")
    else:
        shard = make(a)
        load(shard, a)
        print(f"build seconds={time.perf_counter() - start:.2f} "
              f"cpu_s={time.process_time() - cpu:.2f}", flush=True)
    cases = read_cases(a)
    print("ready", flush=True)
    for line in sys.stdin:
        _, name, ef = line.split()
        print(one_pass(shard, cases[name], int(ef)), flush=True)
    shard.close()


if __name__ == "__main__":
    main()
