"""Searches of a sleeping collection straight from its bucket, beside LanceDB on the same bucket.

Each point has a UUID, a text and two numbers, which come back with the ten hits. The filter passes
a tenth. `clusters` has 900 bytes of text for each point, and `clues` its real texts (clues.py).

A cold search includes the opening: Shoal's server has just started, and LanceDB has a new session.
Each is made twice: with 30 ms a request, for its time, and with a long delay, for its rounds.
Shoal searches by its defaults. LanceDB gets its least setting with a recall of 0.95.
"""

import json
import os
import shutil
import statistics
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import clues
import data as sets
import numpy as np
from common import ROOT, K, ratio_text, ratios, say
from slow_store import BUCKET, Counts, SlowStore

from server import Server, disk_bytes

KINDS = ("plain", "words", "filtered", "hybrid")
DELAY_MS = 30
LONG_DELAY_MS = 250
RECALL = 0.95
RECALL_QUERIES = 100
PASS_QUERIES = 100
SPREAD_QUERIES = 20
QUERIES = 1000
PARTS = 10
# LanceDB's nprobes and refine_factor.
SETTINGS = [(probes, times) for probes in (1, 2, 4, 8, 12, 20, 32, 48, 64, 96, 128, 192, 256)
            for times in (0, 3)]
DIM = 384
CLUSTER_POINTS = 200
VOCABULARY = 20_000
TEXT_WORDS = 180
SEED = 7
LOCAL_WAIT_S = 300
# S3 Standard in us-east-1.
DOLLARS_PER_GB_MONTH = 0.023
DOLLARS_PER_GET = 0.0004 / 1000


@dataclass(frozen=True)
class Points:
    vectors: sets.Data
    texts: Path  # a line for each point
    questions: list[str]
    asked: np.ndarray


@dataclass(frozen=True)
class Found:
    rows: list[int]
    seconds: float


def make_clusters(folder: Path, rows: int) -> None:
    """Points around random centres, and texts whose words follow Zipf's law."""
    rng = np.random.default_rng(SEED)
    centres = rng.standard_normal((max(1, rows // CLUSTER_POINTS), DIM), np.float32)
    words = np.array([f"w{i}" for i in range(VOCABULARY)], dtype=object)
    shares = np.cumsum(1 / np.arange(1, VOCABULARY + 1))

    def write_vectors(name: str, count: int) -> None:
        near = rng.standard_normal((count, DIM), np.float32) * np.float32(0.7)
        near += centres[rng.integers(len(centres), size=count)]
        (near / np.linalg.norm(near, axis=1, keepdims=True)).tofile(folder / name)

    folder.mkdir(parents=True, exist_ok=True)
    with open(folder / "base.txt", "w") as out:
        for _ in range(rows):
            drawn = np.searchsorted(shares, rng.random(TEXT_WORDS) * shares[-1])
            out.write(" ".join(words[drawn]) + "\n")
    (folder / "query.txt").write_text("\n".join(
        " ".join(words[rng.integers(100, 5000, size=3)]) for _ in range(QUERIES)))
    write_vectors("query.f32", QUERIES)
    write_vectors("base.f32", rows)


def open_points(bench: Any, name: str, rows: int, kept: Path) -> Points:
    folder = bench.args.clues if name == "clues" else kept / "set"
    if name == "clusters" and not (folder / "base.f32").exists():
        make_clusters(folder, rows)
    if not folder or not (folder / "base.txt").exists():
        raise SystemExit("the sets are clusters and clues, which needs --clues")
    vectors = sets.opened(name, folder, clues.DIM if name == "clues" else DIM, bench.work, rows, 0)
    questions = (folder / "query.txt").read_text(encoding="utf-8").split("\n")
    return Points(vectors, folder / "base.txt", questions, vectors.asked())


def find_truth(points: Points) -> dict[str, list[set[int]]]:
    scores = points.asked[:RECALL_QUERIES] @ points.vectors.vectors().T
    return {"plain": [set(np.argpartition(own, -K)[-K:].tolist()) for own in scores],
            "filtered": [set((np.argpartition(own[i % PARTS::PARTS], -K)[-K:] * PARTS
                              + i % PARTS).tolist()) for i, own in enumerate(scores)]}


def recall_of(found: list[Found], truth: list[set[int]]) -> float:
    return statistics.mean(len(best.intersection(each.rows)) / K
                           for each, best in zip(found, truth, strict=True))


def peer_command(bench: Any, *words: object) -> list[str]:
    return list(map(str, (bench.args.optional_python, ROOT / "bench/peer_bucket.py", *words)))


def load(bench: Any, points: Points, kept: Path) -> None:
    """Fills what is missing of an awake server's directory and of LanceDB's table."""
    file, table = bench.work / "points.parquet", kept / "bucket/lancedb"
    if table.exists() and (kept / "awake").exists():
        return
    subprocess.run(peer_command(bench, "make", file, points.vectors.base, points.vectors.dim,
                                points.texts), check=True)
    if not table.exists():
        subprocess.run(peer_command(bench, "build", file, kept / "partial"), check=True)
        table.parent.mkdir(exist_ok=True)
        (kept / "partial").rename(table)
    if not (kept / "awake").exists():
        with bench.server(kept / "loading") as server:
            server.call("PUT", "/collections/points",
                        {"vectors": {"size": points.vectors.dim, "distance": "Cosine"}})
            for field, schema in ("part", "integer"), ("text", {"type": "text", "scoring": True}):
                server.call("PUT", "/collections/points/index?wait=true",
                            {"field_name": field, "field_schema": schema})
            subprocess.run([bench.args.bin / "shoal", "--url", server.nng, "import", "points",
                            file], check=True, capture_output=True)
            server.call("POST", "/v1/collections/points/optimize?timeout=3600", {}, 3600)
        (kept / "loading").rename(kept / "awake")
    file.unlink()


def ask_shoal(server: Server, points: Points, kind: str, i: int) -> Found:
    by_vector = {"query": points.asked[i].tolist(), "limit": K}
    by_words = {"query": {"text": points.questions[i]}, "using": "text", "limit": K}
    bodies: dict[str, dict[str, Any]] = {
        "plain": by_vector, "words": by_words,
        "filtered": by_vector | {"filter": {"must": [{"key": "part",
                                                      "match": {"value": i % PARTS}}]}},
        "hybrid": {"prefetch": [by_vector, by_words], "query": {"fusion": "rrf"}, "limit": K}}
    began = time.perf_counter()
    hits = server.call("POST", "/collections/points/points/query?timeout=300",
                       bodies[kind] | {"with_payload": True})["points"]
    return Found([hit["payload"]["row"] for hit in hits], time.perf_counter() - began)


class Peer:
    """LanceDB in a process of its own. Its first search must be cold."""

    def __init__(self, process: subprocess.Popen[str], points: Points) -> None:
        self.process, self.points = process, points
        self.settings = dict.fromkeys(KINDS, SETTINGS[0])

    def ask(self, kind: str, i: int, cold_place: str = "") -> Found:
        assert self.process.stdin and self.process.stdout
        print(json.dumps({"place": cold_place, "is_cold": bool(cold_place), "kind": kind,
                          "vector": self.points.asked[i].tolist(), "text": self.points.questions[i],
                          "part": i % PARTS, "setting": self.settings[kind]}),
              file=self.process.stdin, flush=True)
        return Found(*json.loads(self.process.stdout.readline()))

    def tune(self, table: Path, truth: dict[str, list[set[int]]]) -> dict[str, float]:
        """Chooses the settings on the local files, and returns their recalls."""
        self.ask("plain", 0, str(table))
        recalls = {}
        for kind, best in truth.items():
            for self.settings[kind] in SETTINGS:
                recalls[kind] = recall_of([self.ask(kind, i) for i in range(len(best))], best)
                if recalls[kind] >= RECALL:
                    break
        self.settings["hybrid"] = self.settings["plain"]
        return recalls


@dataclass(frozen=True)
class Rig:
    bench: Any
    name: str
    points: Points
    store: SlowStore
    peer: Peer
    folder: Path  # of the server whose collection sleeps

    @contextmanager
    def server(self, *options: object) -> Iterator[Server]:
        """It has ended its first calls to the store, which then has no delay."""
        variables = tuple(f"{name}={value}" for name, value in self.store.environment.items())
        self.store.restart(0)
        with Server(self.bench.args.bin / "shoald", self.folder, prefix=("env", *variables),
                    options=("--backup-to", f"s3://{BUCKET}/shoal", *options)) as server:
            while True:
                time.sleep(0.2)  # polls the progress of another process
                if self.store.restart(0).requests == 0:
                    break
            yield server

    def search_cold(self, who: str, kind: str, i: int, delay_ms: int) -> tuple[Found, Counts]:
        if who == "lancedb":
            self.store.restart(delay_ms)
            return self.peer.ask(kind, i, f"s3://{BUCKET}/lancedb"), self.store.restart(0)
        with self.server() as server:
            self.store.restart(delay_ms)
            return ask_shoal(server, self.points, kind, i), self.store.restart(0)

    def keep(self, what: str, **result: object) -> None:
        self.bench.keep("bucket", set=self.name, what=what, **result)


def measure_cold(rig: Rig, recalls: dict[str, dict[str, float]]) -> Counts:
    """Returns the counts of Shoal's plain search."""
    medians = {}
    turns = range(RECALL_QUERIES, RECALL_QUERIES + rig.bench.args.rounds)
    say("cold, medians     rounds  requests      MB  recall      ms  time to LanceDB's")
    for kind in KINDS:
        seconds: dict[str, list[float]] = {"lancedb": [], "shoal": []}
        for i in turns:
            for who, own in seconds.items():
                own.append(rig.search_cold(who, kind, i, DELAY_MS)[0].seconds)
        ratio = ratios(seconds["shoal"], seconds["lancedb"])
        for who, own in seconds.items():
            counts = [vars(rig.search_cold(who, kind, i, LONG_DELAY_MS)[1]) for i in turns]
            median = medians[who, kind] = Counts(**{
                key: statistics.median_high(each[key] for each in counts) for key in counts[0]})
            recall, ms = recalls[who].get(kind), statistics.median(own) * 1e3
            rig.keep("cold", who=who, search=kind, recall=recall, ms=ms, **vars(median))
            say(f"{kind:9}{who:9}{median.rounds:6}{median.requests:10}{median.bytes / 1e6:8.1f}"
                f"{f'{recall:.3f}' if recall else '':>8}{ms:8.0f}"
                f"  {ratio_text(ratio) if who == 'shoal' else ''}")
        rig.keep("cold time", search=kind, ratio=ratio)
    return medians["shoal", "plain"]


def measure_small_cache(rig: Rig, cache_bytes: int,
                        truth: dict[str, list[set[int]]]) -> dict[str, float]:
    """Returns the recalls, which are thus those of searches by range."""
    with rig.server("--store-cache", cache_bytes) as server:
        recalls = {kind: recall_of([ask_shoal(server, rig.points, kind, i)
                                    for i in range(len(best))], best)
                   for kind, best in truth.items()}
        counts = []
        for i in range(QUERIES - SPREAD_QUERIES, QUERIES):
            rig.store.restart(LONG_DELAY_MS)
            ask_shoal(server, rig.points, "plain", i)
            counts.append(rig.store.restart(0))
    rounds = [each.rounds for each in counts]
    requests = statistics.mean(each.requests for each in counts)
    mb = statistics.mean(each.bytes for each in counts) / 1e6
    rig.keep("small cache", rounds=rounds, requests=requests, mb=mb)
    say(f"warm, with a cache of a fifth: {statistics.mean(rounds):.1f} rounds, at most "
        f"{max(rounds)}; {requests:.1f} requests; {mb:.1f} MB")
    return recalls


def measure_warm(rig: Rig, awake: Server) -> None:
    def one_pass(server: Server, kind: str) -> float:
        return statistics.median(ask_shoal(server, rig.points, kind, i).seconds
                                 for i in range(PASS_QUERIES))

    with rig.server() as asleep:
        deadline = time.monotonic() + LOCAL_WAIT_S
        for first in range(0, 1 << 30, PASS_QUERIES):  # New queries fetch until it is copied.
            for i in range(first, first + PASS_QUERIES):
                ask_shoal(asleep, rig.points, KINDS[i % len(KINDS)], i % QUERIES)
            if rig.store.restart(0).requests == 0:
                break
            if time.monotonic() > deadline:
                raise SystemExit("the sleeping collection is still being fetched")
        copied = asleep.call("GET", "/v1/status")["store_cache"]["copy_bytes"]
        for kind in KINDS:
            turns = [(one_pass(asleep, kind), one_pass(awake, kind))
                     for _ in range(rig.bench.args.rounds + 1)][1:]
            ratio = ratios([ours for ours, _ in turns], [theirs for _, theirs in turns])
            rig.keep("warm", search=kind, ratio=ratio, copy_bytes=copied)
            say(f"warm {kind}, with {copied / 1e6:.0f} MB copied, to awake: {ratio_text(ratio)}")


def state_cost(rig: Rig, stored_bytes: int, cold: Counts) -> None:
    """Stored bytes grow with the points. Requests are taken as measured, so they are a floor."""
    gb = stored_bytes / rig.points.vectors.rows * 1e7 / 2**30
    storage, searches = gb * DOLLARS_PER_GB_MONTH, 1e6 * cold.requests * DOLLARS_PER_GET
    rig.keep("cost", gb=gb, storage_dollars=storage, search_dollars=searches)
    say(f"a month of ten million such points on S3: ${storage:.2f} for {gb:.1f} GiB, and "
        f"${searches:.2f} for a million cold searches of {cold.requests} requests")


def measure(bench: Any, name: str, rows: int) -> None:
    kept = (bench.args.bucket_keep or bench.work) / f"{name}-{rows}"
    kept.mkdir(parents=True, exist_ok=True)
    points = open_points(bench, name, rows, kept)
    load(bench, points, kept)
    truth = find_truth(points)
    shutil.rmtree(kept / "bucket/shoal", ignore_errors=True)
    with SlowStore(kept / "bucket") as store, subprocess.Popen(
            peer_command(bench, "search"), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
            env=os.environ | store.environment | {"LANCEDB_LOG": "error"}) as process:
        rig = Rig(bench, name, points, store, Peer(process, points), bench.work / f"asleep-{name}")
        shutil.copytree(kept / "awake", rig.folder)
        with rig.server() as server:
            server.call("POST", "/v1/collections/points/sleep?timeout=3600", timeout_s=3600)
            ask_shoal(server, points, "plain", 0)
            if not server.call("GET", "/v1/status")["collections"][0].get("asleep"):
                raise SystemExit("a search has woken the collection")
        stored = disk_bytes(kept / "bucket/shoal")
        recalls = {"lancedb": rig.peer.tune(kept / "bucket/lancedb", truth)}
        say(f"\n== {points.vectors.rows:,} points of {name} in a bucket: Shoal {stored / 1e6:.0f} "
            f"MB, LanceDB {disk_bytes(kept / 'bucket/lancedb') / 1e6:.0f} MB with nprobes and "
            f"refine_factor {rig.peer.settings['plain']}, filtered {rig.peer.settings['filtered']}")
        recalls["shoal"] = measure_small_cache(rig, stored // 5, truth)
        cold = measure_cold(rig, recalls)
        with bench.server(kept / "awake") as awake:
            measure_warm(rig, awake)
        state_cost(rig, stored, cold)


def run(bench: Any) -> None:
    if not bench.args.optional_python:
        say("\n== bucket is left out: it needs --optional-python")
        return
    for each in bench.args.bucket_sets.split(","):
        name, rows = each.split(":")
        measure(bench, name, int(rows))
