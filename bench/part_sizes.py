"""How a search grows with the rows: Shoal's defaults and the fastest peers over ever more of the
passages (passages.py), measured at each size as part_search.py does. The plot is sizes.svg."""

import math
from typing import Any

import numpy as np
from common import K, say
from data import Data
from part_search import TARGETS, Search
from plot import BOTTOM, COLOURS, LEFT, NAMES, TALL, TOP, WIDTH, apart, begin

CONTENDERS = ("shoal-defaults", "symqg", "zvec", "lorann", "scann", "faiss-ivfpqfs")
QUERIES_AT_ONCE = 100
# NumPy sums in another order than Shoal does.
ROUNDING = 2e-6
# Searches a second by rows, for each contender.
Curves = dict[str, dict[int, float]]


def write_truth(data: Data) -> None:
    """Many queries at once are scanned far sooner than bench_index would scan them."""
    rows, queries = data.vectors(), data.asked()
    worst = [np.partition(queries[at:at + QUERIES_AT_ONCE] @ rows.T, -K, axis=1)[:, -K].copy()
             for at in range(0, len(queries), QUERIES_AT_ONCE)]
    (np.concatenate(worst) - np.float32(ROUNDING)).tofile(data.truth)


def measure(bench: Any, data: Data) -> None:
    search = Search(bench, data)
    search.stored = bench.work / f"{data.name}-{data.rows}"
    try:
        search.start(CONTENDERS)
        search.measure()
    finally:
        search.stop()
        for path in bench.work.glob(f"{search.stored.name}-defaults.*"):
            path.unlink()


def plot(curves: Curves) -> str:
    """Both axes are logarithmic."""
    sizes = sorted({rows for curve in curves.values() for rows in curve})
    speeds = [qps for curve in curves.values() for qps in curve.values()]
    low, high, right = min(speeds) / 1.5, max(speeds) * 1.5, WIDTH - NAMES

    def x_at(rows: int) -> float:
        return LEFT + math.log(rows / sizes[0]) / math.log(sizes[-1] / sizes[0]) * (right - LEFT)

    def y_at(qps: float) -> float:
        return TALL - BOTTOM - math.log(qps / low) / math.log(high / low) * (TALL - TOP - BOTTOM)

    def text(x: float, y: float, words: str, more: str) -> str:
        return f'<text x="{x:.0f}" y="{y:.0f}" {more}>{words}</text>'

    lines = begin(f"Searches a second of CPU time at a recall@10 of {TARGETS[0]}, by rows", TALL)
    for qps in (times * 10 ** power for power in range(7) for times in (1, 2, 5)):
        if low <= qps <= high:
            lines.append(f'<path d="M{LEFT} {y_at(qps):.0f}H{right}" stroke="#ddd"/>')
            lines.append(text(LEFT - 6, y_at(qps) + 4, f"{qps:,}", 'text-anchor="end"'))
    lines += [text(x_at(rows), TALL - 16, f"{rows:,}", 'text-anchor="middle"') for rows in sizes]
    ends = apart([y_at(curve[max(curve)]) for curve in curves.values()], 14)
    for (name, curve), end, colour in zip(curves.items(), ends, COLOURS, strict=False):
        points = " ".join(f"{x_at(rows):.0f},{y_at(qps):.0f}" for rows, qps in curve.items())
        lines.append(f'<polyline points="{points}" fill="none" stroke="{colour}"/>')
        lines.append(text(right + 8, end + 4, name, f'fill="{colour}"'))
    return "\n".join([*lines, "</svg>\n"])


def run(bench: Any) -> None:
    curves: Curves = {}
    sizes = set()
    for rows in sorted(map(int, bench.args.sizes.split(","))):
        data = bench.data("passages", rows)
        sizes.add(data.rows)
        say(f"\n== passages: {data.rows} x {data.dim}, in process; graphs of peers with "
            f"ef_construction {bench.args.ef_construction}")
        if not data.truth.exists():
            write_truth(data)
        first = len(bench.results)
        measure(bench, data)
        for result in bench.results[first:]:
            result["rows"] = data.rows
            if result["kind"] == "search" and result["target"] == TARGETS[0] and "qps" in result:
                curves.setdefault(result["engine"], {})[data.rows] = result["cpu_qps"]
    if len(sizes) > 1 and curves:
        bench.args.json.parent.mkdir(parents=True, exist_ok=True)
        bench.args.json.with_name("sizes.svg").write_text(plot(curves))
