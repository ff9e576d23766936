"""From exec to the first answer, over so many rows on disk: with the files in the page cache, and
with none of them there; and what memory of its own an idle node holds with every segment open.

The rows are GloVe's, and more of them with noise beside each until there are enough.
"""

import statistics
import time

import numpy as np

from common import say
from data import Data
from memory_limit import drop_cached

STARTS = 5
NOISE = 0.05
SEED = 20240504
BLOCK = 100000


def rows_file(bench, data: Data, rows: int):
    """`rows` of unit length: the set again and again, every time but the first a little beside."""
    path = bench.work / "cold.f32"
    base, rng = data.vectors(), np.random.default_rng(SEED)
    with open(path, "wb") as out:
        for begin in range(0, rows, BLOCK):
            at = np.arange(begin, min(begin + BLOCK, rows))
            block = np.array(base[at % data.rows])
            noise = rng.standard_normal(block.shape, np.float32) * NOISE
            block += noise * (at >= data.rows)[:, None]
            (block / np.linalg.norm(block, axis=1, keepdims=True)).tofile(out)
    return path


def load(bench, folder, path, dim: int) -> dict:
    with bench.server(folder) as server:
        line = bench.load(server, "cold", path, dim)
        server.wait_green("cold")
    return line


def starts(bench, folder, query, before=None) -> tuple[list[float], list[float], dict]:
    """Milliseconds to readiness and to the first answer, and the memory after it."""
    ready, answered, memory = [], [], {}
    body = {"query": query, "limit": 10}
    for _ in range(STARTS):
        if before:
            before()
        with bench.server(folder) as server:
            ready.append((time.perf_counter() - server.started) * 1e3)
            points = server.call("POST", "/collections/cold/points/query", body)["points"]
            answered.append((time.perf_counter() - server.started) * 1e3)
            if len(points) != 10:
                raise SystemExit(f"the first answer has {len(points)} points of 10")
            memory = server.memory_mb()
    return ready, answered, memory


def run(bench) -> None:
    data = bench.data("glove")
    rows, folder = bench.args.cold_rows, bench.work / "cold"
    say(f"\n== cold start: {rows} x {data.dim}, m 16, ef_construction 100")
    path = rows_file(bench, data, rows)
    line = load(bench, folder, path, data.dim)
    path.unlink()
    say(f"load     {line['rows_per_s']:.0f} rows/s written, all indexed after "
        f"{line['indexed_s']:.1f} s")
    bench.keep("cold load", **line)
    query = data.asked()[0].tolist()
    stored = [p for p in folder.rglob("*") if p.is_file()] + [bench.args.bin / "shoald"]
    for kind, before in (("warm", None), ("cold", lambda: drop_cached(stored))):
        ready, answered, memory = starts(bench, folder, query, before)
        bench.keep("cold start", rows=rows, page_cache=kind, ready_ms=ready, answered_ms=answered,
                   **memory)
        say(f"{kind:8} ready {statistics.median(ready):.0f} ms after exec, first answer "
            f"{statistics.median(answered):.0f} ms ({min(answered):.0f}..{max(answered):.0f}), "
            f"private {memory['private_mb']} MB, mapped {memory['mapped_mb']} MB")
