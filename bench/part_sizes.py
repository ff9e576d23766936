"""How a search grows with the rows: Shoal's defaults and the fastest peers over ever more of the
passages (passages.py), measured at each size as part_search.py does. Then Shoal's indexes of all
sizes take turns. The plot is sizes.svg."""

import contextlib
import math
from typing import Any

import numpy as np
from common import K, ratio_text, ratios, say
from contender import Contender, take_turns
from data import Data
from part_search import TARGETS, Search
from plot import BOTTOM, COLOURS, LEFT, NAMES, TALL, TOP, WIDTH, apart, begin

OURS = "shoal-defaults"
CONTENDERS = (OURS, "symqg", "zvec", "lorann", "scann", "faiss-ivfpqfs")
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


def measure(bench: Any, data: Data) -> list[Contender]:
    """Returns Shoal's contender, unless it was skipped. The caller stops it."""
    search = Search(bench, data)
    search.stored = bench.work / f"{data.name}-{data.rows}"
    try:
        search.start(CONTENDERS)
        search.measure()
        ours = [c for c in search.contenders if c.name == OURS]
        search.contenders = [c for c in search.contenders if c.name != OURS]
        return ours
    finally:
        search.stop()
        for path in bench.work.glob(f"{search.stored.name}-defaults.*"):
            path.unlink()


def report_growth(bench: Any, ours: dict[int, Contender]) -> None:
    """How many times longer a search takes than among the fewest rows."""
    for rows, c in ours.items():
        c.name = str(rows)
    for target in TARGETS:
        wanted = {c.name: c.find(target) for c in ours.values()}
        reach = [c for c in ours.values() if wanted[c.name]]
        rounds = take_turns(reach, wanted, bench.args.rounds)
        speeds = [[c.at(target, wanted[c.name], passes, "cpu_qps") for passes in rounds[c.name]]
                  for c in reach]
        for c, own in zip(reach[1:], speeds[1:], strict=True):
            ratio = ratios(speeds[0], own)
            bench.keep("sizes growth", target=target, rows=int(c.name), cost=ratio)
            say(f"recall@10 {target}: a search among {c.name} rows costs {ratio_text(ratio)} of "
                f"one among {reach[0].name}")


def plot(curves: Curves, by: str) -> str:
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

    lines = begin(f"Searches a second of CPU time at a recall@10 of {TARGETS[0]}, by {by}", TALL)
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
    ours = {}
    with contextlib.ExitStack() as running:
        for rows in sorted(map(int, bench.args.sizes.split(","))):
            data = bench.data("passages", rows)
            sizes.add(data.rows)
            say(f"\n== passages: {data.rows} x {data.dim}, in process; graphs of peers with "
                f"ef_construction {bench.args.ef_construction}")
            if not data.truth.exists():
                write_truth(data)
            first = len(bench.results)
            for contender in measure(bench, data):
                running.callback(contender.stop)
                ours[data.rows] = contender
            for result in bench.results[first:]:
                result["rows"] = data.rows
                is_speed = result["kind"] == "search" and "qps" in result
                if is_speed and result["target"] == TARGETS[0]:
                    curves.setdefault(result["engine"], {})[data.rows] = result["cpu_qps"]
        report_growth(bench, ours)
    if len(sizes) > 1 and curves:
        bench.args.json.parent.mkdir(parents=True, exist_ok=True)
        bench.args.json.with_name("sizes.svg").write_text(plot(curves, "rows"))
