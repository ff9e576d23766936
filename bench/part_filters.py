"""Filtered search beside Qdrant Edge, both engines in process with an index on the field.

    random  50% .. 0.01%   a field that has nothing to do with the vectors
    far     10% .. 0.1%    rows at the other end of the data's widest direction from the query: what
                           matches is far from where a search begins to look
    near    10% .. 0.1%    rows at the query's own end
    behind  100, 1000      all rows but so many that are nearest to the query

The truth is a scan by numpy. Each engine takes the least ef with which its recall@10 is .95, and
the ratio of QPS is that of turns at these. With --filter-keep the engines' directories stay, and a
later run opens them instead of loading.
"""

import json
import sys

import numpy as np

from common import K, ROOT, ratio_text, ratios, say, spread
from contender import Contender, take_turns

SHARES = {"50%": 0.5, "10%": 0.1, "1%": 0.01, "0.1%": 0.001, "0.01%": 0.0001}
CORRELATED_SHARES = {"10%": 0.1, "1%": 0.01, "0.1%": 0.001}
EXCLUDED = (100, 1000)
GRAIN = 10000  # values of a field: 0..GRAIN-1, as many rows with each
TARGET = 0.95
EFS = [str(n) for n in (16, 24, 32, 48, 64, 80, 96, 112, 128, 160, 192, 256, 320, 400, 512, 800)]
SEED = 20240503


def ranks(values: np.ndarray) -> np.ndarray:
    order = np.empty(len(values), np.int64)
    order[np.argsort(values, kind="stable")] = np.arange(len(values))
    return order * GRAIN // len(values)


class Workload:
    """Payloads, and the questions of each case with their truth, as files."""

    def __init__(self, bench, data):
        self.data = data
        self.base, self.queries = data.vectors(), data.asked()
        rng = np.random.default_rng(SEED)
        self.fields = {"random": rng.permutation(len(self.base)) * GRAIN // len(self.base)}
        middle = self.base.mean(axis=0)
        sample = self.base[rng.choice(len(self.base), min(len(self.base), 20000), replace=False)]
        self.direction = np.linalg.svd(sample - middle, full_matrices=False)[2][0]
        self.fields["end"] = ranks(self.base @ self.direction)
        self.upper = self.queries @ self.direction > np.median(self.base @ self.direction)
        self.payloads, self.cases = bench.work / "payloads.jsonl", bench.work / "cases.txt"
        self.write()

    def ranges(self) -> dict:
        """By case: for each query the field and its range."""
        found = {}
        for name, share in SHARES.items():
            found[f"random-{name}"] = [("random", 0, int(GRAIN * share))] * len(self.queries)
        for name, share in CORRELATED_SHARES.items():
            low, high = ("end", 0, int(GRAIN * share)), ("end", GRAIN - int(GRAIN * share), GRAIN)
            found[f"far-{name}"] = [low if upper else high for upper in self.upper]
            found[f"near-{name}"] = [high if upper else low for upper in self.upper]
        return found

    def write(self) -> None:
        columns = [values.tolist() for values in self.fields.values()]
        with open(self.payloads, "w") as out:
            for values in zip(*columns):
                out.write(json.dumps(dict(zip(self.fields, values))) + "\n")
        scores = self.queries @ self.base.T
        matching = {}  # the rows of each range
        with open(self.cases, "w") as out:
            for name, by_query in self.ranges().items():
                for at, (field, begin, end) in enumerate(by_query):
                    if by_query[at] not in matching:
                        values = self.fields[field]
                        matching[by_query[at]] = np.flatnonzero((values >= begin) & (values < end))
                    condition = {"must": [{"key": field, "range": {"gte": begin, "lt": end}}]}
                    out.write(self.line(name, at, scores[at][matching[by_query[at]]], condition))
            for excluded in EXCLUDED:
                for at, own in enumerate(scores):
                    order = np.argpartition(own, -excluded)
                    condition = {"must_not": [{"has_id": order[-excluded:].tolist()}]}
                    behind = own[order[:-excluded]]
                    out.write(self.line(f"behind-{excluded}", at, behind, condition))

    def line(self, name, at, scores, condition) -> str:
        count = min(K, len(scores))
        worst = np.partition(scores, -count)[-count]
        return f"{name} {at} {worst:.9g} {count} {json.dumps(condition)}\n"


def contenders(bench, load: Workload) -> list[Contender]:
    a, d = bench.args, load.data

    def files(engine):
        folder = (a.filter_keep or bench.work) / f"filters-{d.name}-{d.rows}-{engine}"
        return ["--dir", folder, "--base", d.base, "--payloads", load.payloads, "--query", d.query,
                "--cases", load.cases, "--dim", d.dim, "--index", ",".join(load.fields)]

    shoal = Contender("shoal", [bench.program("bench_filter"), *files("shoal")], EFS)
    qdrant = Contender("qdrant-edge", [sys.executable, ROOT / "bench/peer_qdrant.py",
                                       *files("qdrant"), "--m", a.m, "--ef-construction",
                                       a.ef_construction, "--threads", a.threads], EFS)
    return [c for c in (shoal, qdrant) if c.name not in a.skip.split(",")]


def measure(bench, pair: list[Contender], case: str, name: str) -> None:
    wanted = {}
    for c in pair:
        c.settings = [f"{case} {ef}" for ef in EFS]
        wanted[c.name] = c.find(TARGET)[-1:] or c.settings[-1:]
    rounds = take_turns(pair, wanted, bench.args.rounds)
    text, speeds = f"{case:13}", {}
    for c in pair:
        setting, default = wanted[c.name][0], c.first(f"{case} 0")
        speeds[c.name] = [passes[setting]["cpu_qps"] for passes in rounds[c.name]]
        wall = spread([passes[setting]["qps"] for passes in rounds[c.name]])["median"]
        cpu = spread(speeds[c.name])["median"]
        ef = setting.split()[1]
        recall = c.first(setting)["recall"]
        bench.keep("filter", set=name, case=case, engine=c.name, ef=int(ef), recall=recall,
                   qps=wall, cpu_qps=cpu, default_recall=default["recall"],
                   default_cpu_qps=default["cpu_qps"])
        text += (f"  {c.name} {recall:.3f} at ef {ef:>3} {wall:8.0f} QPS {cpu:8.0f} by CPU "
                 f"(default {default['recall']:.3f} {default['cpu_qps']:.0f})")
    if len(speeds) == 2:
        ratio = ratios(speeds["shoal"], speeds["qdrant-edge"])
        bench.keep("filter ratio", set=name, case=case, shoal_to_qdrant=ratio)
        text += f"  ratio {ratio_text(ratio)}"
    say(text)


def run(bench) -> None:
    for name in bench.args.filter_sets.split(","):
        data = bench.data(name, bench.args.filter_rows, bench.args.filter_queries)
        say(f"\n== filters: {name}, {data.rows} x {data.dim}, {data.queries} queries a case")
        load = Workload(bench, data)
        pair = contenders(bench, load)
        try:
            for c in pair:
                build = c.start().line("build")
                if build is None:  # an earlier run has loaded it
                    continue
                bench.keep("filter build", set=name, engine=c.name, **build)
                say(f"{c.name:13} loaded and indexed in {build['seconds']:.1f} s "
                    f"({build['cpu_s']:.1f} CPU)")
            for case in [*load.ranges(), *(f"behind-{n}" for n in EXCLUDED)]:
                measure(bench, pair, case, name)
        finally:
            for c in pair:
                c.stop()
