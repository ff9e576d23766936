"""A shard of 1 GB moves from one node to another and back, while a third process searches it: how
fast a replica is made, and what the searches notice.

Its rows are GloVe's, turned into 768 components, so that they have neighbours as real ones do. The
shard takes minutes to build, so it is kept in the cache."""

import contextlib
import itertools
import json
import os
import shutil
import statistics
import time
from pathlib import Path
from typing import Any

import numpy as np
from cluster_rig import Client, at, joining, times_ms
from common import say

from server import Server, disk_bytes

DIM = 768
ROWS = 290_000
# Quick searches, which notice more.
PARAMS = {"hnsw_ef": 64, "indexed_only": True}
MOVES = 3
SEARCHES = 2000
# Between two looks whether the move has ended.
SEARCHES_A_LOOK = 100


def widened(rows: np.ndarray) -> np.ndarray:
    """With the same angles between them."""
    axes, _ = np.linalg.qr(np.random.default_rng(1).standard_normal((DIM, rows.shape[1])))
    return rows @ axes.T.astype(np.float32)


def built(bench: Any, data: Any) -> Path:
    """The data directory of a server with the shard."""
    kept = bench.args.cache / f"moved-{data.rows}x{DIM}"
    if not kept.exists():
        rows, folder = bench.work / "wide.f32", bench.work / "built"
        widened(data.vectors()).tofile(rows)
        with Server(bench.args.bin / "shoald", folder, options=("--name", "here")) as server:
            server.call("PUT", "/collections/large", {
                "vectors": {"size": DIM, "distance": "Cosine"}, "replication_factor": 1,
                "hnsw_config": {"m": 16, "ef_construct": 100},
                "shoal": {"index": "hnsw", "seal_rows": 20_000}})
            bench.load(server, "large", rows, DIM, "--create", 0)
        rows.unlink()
        shutil.move(folder, kept.with_suffix(".part"))
        kept.with_suffix(".part").rename(kept)
    return kept


def plain_copy(shards: Path, to: Path) -> float:
    """MB/s at which this machine copies the same files, and syncs them."""
    begin = time.perf_counter()
    with open(to, "wb") as copy:
        for path in shards.rglob("*.mdb"):
            with open(path, "rb") as file:
                shutil.copyfileobj(file, copy, 1 << 20)
        copy.flush()
        os.fsync(copy.fileno())
    rate = to.stat().st_size / 1e6 / (time.perf_counter() - begin)
    to.unlink()
    return rate


def measure(bench: Any, gateway: Server, asked: np.ndarray) -> None:
    client = Client(gateway)
    bodies = itertools.cycle([json.dumps({"query": q.round(5).tolist(), "limit": 10,
                                          "params": PARAMS}).encode()
                              for q in asked.astype(float)])

    def search() -> bool:
        return client.call("POST", "/collections/large/points/query", next(bodies))

    turns = []
    places = ["here", "there"]
    for _ in range(MOVES):
        times_ms(SEARCHES, search)  # its files come into this process's map
        before = times_ms(SEARCHES, search)
        beside: list[float] = []
        begin = time.perf_counter()
        gateway.call("POST", "/v1/cluster", {"move": {"collection": "large", "shard": 0,
                                                      "from": places[0], "to": places[1]}})
        while gateway.call("GET", "/collections/large/cluster")["shard_transfers"]:
            beside += times_ms(SEARCHES_A_LOOK, search)
        took = time.perf_counter() - begin
        beside.sort()
        places.reverse()
        size = disk_bytes(bench.work / places[0] / "shards") / 1e6
        turns.append((size, size / took, at(before, 0.99), at(beside, 0.99),
                      at(beside, 0.99) / at(before, 0.99), beside[-1]))
    size, rate, p99_before, p99_beside, ratio, worst = map(statistics.median, zip(*turns))
    bench.keep("move", megabytes=round(size), megabytes_per_s=round(rate),
               p99_before_ms=round(p99_before, 2), p99_beside_ms=round(p99_beside, 2),
               p99_ratio=round(ratio, 2), worst_ms=round(worst, 1))
    say(f"{size:.0f} MB at {rate:.0f} MB/s; p99 of a search {p99_before:.2f} ms before and "
        f"{p99_beside:.2f} ms meanwhile ({ratio:.2f} times), at worst {worst:.0f} ms")


def run(bench: Any) -> None:
    say(f"\n== move: a shard between two processes on this machine, medians of {MOVES} times")
    data = bench.data("glove", ROWS, 1000)
    shutil.copytree(built(bench, data), bench.work / "here")
    os.sync()
    plain = plain_copy(bench.work / "here/shards", bench.work / "plain")
    bench.keep("move plain", megabytes_per_s=round(plain))
    say(f"a plain copy of its files: {plain:.0f} MB/s")
    with contextlib.ExitStack() as running:
        here = running.enter_context(Server(bench.args.bin / "shoald", bench.work / "here",
                                            options=("--name", "here")))
        running.enter_context(joining(here, bench.work / "there"))
        gateway = running.enter_context(joining(here, bench.work / "asking", "gateway"))
        measure(bench, gateway, widened(data.asked()))
