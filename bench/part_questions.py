"""Questions against passages (definitions.py, reviews.py, manuals.py, clues.py): 10 hits and 100.

A server is asked without any setting: first while it knows only its stored rows, and again after
its effort has followed the live recall for a while. It samples one half of the queries meanwhile,
and is judged by the other. Then Shoal's default index and the peers take turns in process, as in
part_search.py. Shoal searches one query after the other, and in batches of 16; graphs get all
queries in one call. With AVX-512, Shoal also uses the kernels for AVX2; peers keep their best.
"""

import random
import re
import time
import urllib.request
from dataclasses import replace
from pathlib import Path
from typing import Any

import clues
import data as sets
import definitions
import manuals
import mpnet
import numpy as np
import reviews
from common import ratio_text, ratios, run_lines, say, spread
from contender import Contender, NotReady, take_turns
from data import Data
from part_search import OPTIONAL_PEERS, Search
from part_sizes import QUERIES_AT_ONCE, ROUNDING

from server import Server

TARGET = 0.95
OURS, BATCH, AVX2 = "shoal-defaults", "shoal-batch", "shoal-avx2"
PEERS = ("symqg", "glass", "ngt-qg", "faiss-hnsw", "faiss-ivfpqfs")
# A server samples one search a second at most, so more would teach it nothing.
SEARCHES_A_SECOND = 20


def opened(bench: Any, name: str) -> Data:
    folder = bench.args.cache / name
    if name in ("definitions", "manuals"):
        rows = bench.args.question_rows
        (definitions if name == "definitions" else manuals).make(folder, rows)
    elif name == "reviews":
        if not bench.args.subjqa:
            raise SystemExit("the set reviews needs --subjqa")
        rows = bench.args.review_rows
        reviews.make(bench.args.subjqa, folder, rows)
    elif name == "clues":
        if not bench.args.clues or not (bench.args.clues / "base.f32").exists():
            raise SystemExit("the set clues needs --clues, a folder that bench/clues.py has filled")
        return sets.opened(name, bench.args.clues, clues.DIM, bench.work, bench.args.rows,
                           bench.args.queries)
    else:
        found: Data = bench.data(name)
        return found
    return sets.opened(name, folder, mpnet.DIM, bench.work, rows, bench.args.queries)


def with_truth(data: Data, queries: np.ndarray, k: int, stem: Path) -> Data:
    """The set with these queries, and with the k-th best score of each as its truth."""
    made = replace(data, query=stem.with_suffix(".query"), truth=stem.with_suffix(".truth"),
                   queries=len(queries))
    rows = data.vectors()
    worst = [np.partition(queries[at:at + QUERIES_AT_ONCE] @ rows.T, -k, axis=1)[:, -k].copy()
             for at in range(0, len(queries), QUERIES_AT_ONCE)]
    (np.concatenate(worst) - np.float32(ROUNDING)).tofile(made.truth)
    queries.tofile(made.query)
    return made


def metric(server: Server, name: str) -> float:
    with urllib.request.urlopen(server.http + "/metrics") as answer:
        return float(re.findall(rf"^{name}{{.*}} (\S+)$", answer.read().decode(), re.MULTILINE)[0])


def report_defaults(bench: Any, server: Server, judged: dict[int, Data], when: str) -> None:
    samples = round(metric(server, "shoal_recall_neighbours_sampled_total") / 10)
    factor = metric(server, "shoal_recall_effort_factor")
    say(f"{when}, after {samples} samples; the greatest factor on the effort is {factor:.2f}")
    for k, data in judged.items():
        line = run_lines([bench.program("bench_server"), "--url", server.nng, "--collection",
                          data.name, "--dim", data.dim, "--query", data.query, "--truth",
                          data.truth, "--k", k, "--repeat", 1])[0]
        bench.keep("questions default", set=data.name, rows=data.rows, k=k, when=when,
                   samples=samples, recall=line["recall"])
        say(f"  recall@{k} {line['recall']:.4f}")


def measure_defaults(bench: Any, data: Data, judged: dict[int, Data], live: np.ndarray) -> None:
    draw = random.Random(1)
    with bench.server(bench.work / f"questions-{data.name}") as server:
        bench.load(server, data.name, data.base, data.dim, "--m", 0)
        server.call("POST", f"/v1/collections/{data.name}/optimize")
        server.wait_green(data.name)
        report_defaults(bench, server, judged, "at first")
        end = time.monotonic() + bench.args.question_seconds
        while time.monotonic() < end:
            server.call("POST", f"/collections/{data.name}/points/query",
                        {"query": live[draw.randrange(len(live))].tolist(),
                         "limit": draw.choice(list(judged))})
            time.sleep(1 / SEARCHES_A_SECOND)
        report_defaults(bench, server, judged, "settled")


def start_variant(search: Search, ours: Contender, k: int, name: str, verb: str,
                  *options: str) -> None:
    """A further process that searches the same index."""
    if chosen := ours.line("chosen"):
        c = search.index(name, "--kind", chosen["kind"], "--codec", "auto", "--k", k, *options,
                         settings=ours.settings, stored=f"{search.stored}-defaults")
        c.verb = verb
        search.contenders.append(c.start())


def start_avx2(search: Search, ours: Contender, k: int) -> None:
    if "avx512bw" in Path("/proc/cpuinfo").read_text():
        start_variant(search, ours, k, AVX2, "search", "--no-avx512")


def start(search: Search, k: int) -> None:
    for c in search.shoals() + search.peers():
        if c.name not in (OURS, *PEERS) or c.name in search.args.skip.split(","):
            continue
        c.command += ["--k", str(k)]
        if c.name != OURS and not c.grid:  # A graph needs an ef of k at least.
            c.settings = [ef for ef in c.settings if int(ef) >= k]
        try:
            search.contenders.append(c.start())
        except NotReady as why:
            if c.name not in OPTIONAL_PEERS:
                raise
            say(f"{c.name:15} left out: {why}")
            continue
        search.say_start(c)
        if c.name == OURS:
            start_variant(search, c, k, BATCH, "batch")
            start_avx2(search, c, k)


def measure_speed(bench: Any, data: Data, k: int) -> None:
    search = Search(bench, data)
    try:
        start(search, k)
        wanted = {c.name: c.find(TARGET) for c in search.contenders}
        rounds = take_turns(search.contenders, wanted, bench.args.rounds)
    finally:
        search.stop()
    say(f"recall@{k} {TARGET}: QPS by CPU on one thread, median of {bench.args.rounds} rounds")
    speeds: dict[str, list[float]] = {}
    for c in search.contenders:
        settings = wanted[c.name]
        if not settings:
            say(f"  {c.name:15} not reached")
            continue
        speeds[c.name] = [c.at(TARGET, settings, passes, "cpu_qps") for passes in rounds[c.name]]
        qps = spread(speeds[c.name])["median"]
        to_it = {ours: ratios(speeds[ours], speeds[c.name]) for ours in (OURS, BATCH, AVX2)
                 if ours in speeds and c.name in PEERS}
        bench.keep("questions", set=data.name, rows=data.rows, k=k, engine=c.name, cpu_qps=qps,
                   settings=settings, shoal_to_it=to_it.get(OURS), batch_to_it=to_it.get(BATCH),
                   avx2_to_it=to_it.get(AVX2))
        at = " to ".join(f"{s} ({c.first(s)['recall']:.3f})" for s in settings)
        say(f"  {c.name:15} {qps:7.0f} at {at}"
            + "".join(f"; {ours} {ratio_text(ratio)}" for ours, ratio in to_it.items()))


def run(bench: Any) -> None:
    for name in bench.args.question_sets.split(","):
        data = opened(bench, name)
        say(f"\n== {name}: {data.rows} x {data.dim}, {data.queries} queries")
        queries = data.asked()
        judged = {k: with_truth(data, queries[::2], k, bench.work / f"{name}-k{k}")
                  for k in map(int, bench.args.question_hits.split(","))}
        measure_defaults(bench, data, judged, queries[1::2])
        for k, own in judged.items():
            measure_speed(bench, own, k)
