"""A collection with the default settings grows from nothing to a million passages (passages.py).
One client writes batches as fast as the server takes them, and another searches over HTTP at a
fixed rate, until the collection is green and for some seconds more. The plot is growth.svg.

The recall of a search is judged by the rows that were loaded when it ran. The bytes written are
those that the kernel counts for the server: log, state and segments.
"""

import http.client
import json
import time
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import numpy as np
from common import K, run_lines, say
from data import Data
from plot_panels import draw

from server import Server, disk_bytes

COLLECTION = "growth"
QUERIES = 500
BATCH = 1000  # The writer, bench_server, sends so many rows at once.
POLL_S = 0.5
REST_S = 10
# A point of the plot stands for the searches of so many seconds before it.
WINDOW_S = 5
# NumPy sums in another order than Shoal does.
ROUNDING = 1e-5


@dataclass
class Sample:
    """The state of the server, some seconds after the load began."""

    at_s: float
    rows: int
    segments: int
    is_green: bool
    written_bytes: int
    cpu_s: float


@dataclass
class Search:
    at_s: float
    took_ms: float
    recall: float


def growing_truth(data: Data) -> np.ndarray:
    """For each batch and each query, the k-th best score among the rows up to that batch."""
    rows, queries = data.vectors(), data.asked()
    best = np.full((len(queries), K), -np.inf, np.float32)
    worst = []
    for at in range(0, len(rows), BATCH):
        scores = np.hstack([best, queries @ rows[at:at + BATCH].T])
        best = np.partition(scores, -K, axis=1)[:, -K:]
        worst.append(best[:, 0] - ROUNDING)
    return np.stack(worst)


def written_bytes(server: Server) -> int:
    lines = Path(f"/proc/{server.process.pid}/io").read_text().splitlines()
    return int(dict(line.split(": ") for line in lines)["write_bytes"])


class Watcher:
    """Searches a collection while it is loaded, and notes its state."""

    def __init__(self, server: Server, data: Data, truth: np.ndarray) -> None:
        self.server, self.truth = server, truth
        self.bodies = [json.dumps({"query": query.tolist(), "limit": K}).encode()
                       for query in data.asked()]
        self.connection = http.client.HTTPConnection(server.http.removeprefix("http://"))
        self.samples: list[Sample] = []
        self.searches: list[Search] = []
        self.began = time.perf_counter()

    def now_s(self) -> float:
        return time.perf_counter() - self.began

    def sample(self) -> Sample:
        info = self.server.call("GET", f"/collections/{COLLECTION}")
        self.samples.append(Sample(self.now_s(), info["points_count"], info["segments_count"],
                                   info["status"] == "green", written_bytes(self.server),
                                   self.server.cpu_s()))
        return self.samples[-1]

    def search(self) -> None:
        query, at_s = len(self.searches) % len(self.bodies), self.now_s()
        self.connection.request("POST", f"/collections/{COLLECTION}/points/query",
                                self.bodies[query], {"Content-Type": "application/json"})
        response = self.connection.getresponse()
        text = response.read()
        took_ms = (self.now_s() - at_s) * 1e3
        if response.status != http.HTTPStatus.OK:
            raise SystemExit(f"a search failed: {text!r}")
        hits = json.loads(text)["result"]["points"]
        # Batches become visible in order, so a hit proves that all rows before it were there.
        last_row = max(self.samples[-1].rows - 1, *(hit["id"] for hit in hits))
        worst = self.truth[last_row // BATCH, query]
        self.searches.append(Search(at_s, took_ms, sum(hit["score"] >= worst for hit in hits) / K))

    def watch(self, seconds: float, searches_per_s: int) -> None:
        """A search that is late does not make the next ones come sooner."""
        end_s = self.now_s() + seconds
        while searches_per_s > 0 and self.samples[-1].rows > 0 and self.now_s() < end_s:
            next_s = self.now_s() + 1 / searches_per_s
            self.search()
            time.sleep(max(0, next_s - self.now_s()))
        time.sleep(max(0, end_s - self.now_s()))

    def until_green(self, writer: Future[Any], rows: int, searches_per_s: int) -> Sample:
        while True:
            if writer.done():
                writer.result()  # It raises what the writer failed with.
            sample = self.sample()
            if sample.rows == rows and sample.is_green:
                return sample
            self.watch(POLL_S, searches_per_s)

    def between(self, begin_s: float, end_s: float) -> dict[str, float]:
        """The figures of the searches that began in this time; zeros if there were none."""
        found = [s for s in self.searches if begin_s <= s.at_s < end_s] or [Search(0, 0, 0)]
        p50, p99 = np.percentile([s.took_ms for s in found], [50, 99])
        return {"p50_ms": float(p50), "p99_ms": float(p99),
                "recall": float(np.mean([s.recall for s in found]))}


def plot(watcher: Watcher, vector_bytes: int, phases: dict[str, int]) -> str:
    seconds = range(1, int(watcher.samples[-1].at_s) + 1)
    states = [next(s for s in watcher.samples if s.at_s >= second) for second in seconds]
    windows = [watcher.between(second - WINDOW_S, second) for second in seconds]
    return draw({
        "Gigabytes": {"written": [s.written_bytes / 1e9 for s in states],
                      "vectors": [s.rows * vector_bytes / 1e9 for s in states]},
        "Segments": {"": [s.segments for s in states]},
        "Milliseconds of a search": {"p99": [w["p99_ms"] for w in windows],
                                     "p50": [w["p50_ms"] for w in windows]},
        "True neighbours missed, in percent": {
            "": [100 * (1 - w["recall"]) if w["recall"] else 0 for w in windows]},
    }, phases)


def report(bench: Any, watcher: Watcher, data: Data, green: Sample, stored_bytes: int) -> None:
    loaded = next(s for s in watcher.samples if s.rows == data.rows)
    most = max(s.segments for s in watcher.samples)
    vector_bytes = data.dim * 4
    say(f"written after {loaded.at_s:.0f} s, green after {green.at_s:.0f} s and "
        f"{green.cpu_s:.0f} s of the server's CPU; {green.segments} segments, {most} at the most")
    say(f"{green.written_bytes / 1e9:.2f} GB written, {stored_bytes / 1e9:.2f} GB stored: "
        f"{green.written_bytes / stored_bytes:.1f} for each byte stored, "
        f"{green.written_bytes / (data.rows * vector_bytes):.1f} for each byte of vectors")
    bench.keep("growth", rows=data.rows, loaded_s=loaded.at_s, green_s=green.at_s,
               cpu_s=green.cpu_s, segments=green.segments, segments_most=most,
               written_bytes=green.written_bytes, stored_bytes=stored_bytes)
    spans = {"loading": (0, loaded.at_s), "merging": (loaded.at_s, green.at_s),
             "green": (green.at_s, watcher.now_s())}
    for phase, span in spans.items():
        found = watcher.between(*span)
        if found["p50_ms"] > 0:
            bench.keep("growth searches", phase=phase, **found)
            say(f"{phase:8} p50 {found['p50_ms']:.2f} ms, p99 {found['p99_ms']:.2f} ms, "
                f"recall {found['recall']:.3f}")
    phases = {"loading": 0, "merging": round(loaded.at_s), "green": round(green.at_s)}
    bench.args.json.parent.mkdir(parents=True, exist_ok=True)
    bench.args.json.with_name("growth.svg").write_text(plot(watcher, vector_bytes, phases))


def run(bench: Any) -> None:
    data = bench.data("passages", bench.args.growth_rows, QUERIES)
    rate = bench.args.growth_searches
    say(f"\n== growth: {data.rows} x {data.dim} into a server, beside {rate} searches a second")
    truth = growing_truth(data)
    # The server stops before the pool waits for the writer, which then ends too.
    with ThreadPoolExecutor(1) as pool, bench.server(bench.work / "growth") as server:
        server.call("PUT", f"/collections/{COLLECTION}",
                    {"vectors": {"size": data.dim, "distance": "Cosine"}})
        watcher = Watcher(server, data, truth)
        writer = pool.submit(run_lines, [
            bench.program("bench_server"), "--url", server.nng, "--collection", COLLECTION,
            "--dim", data.dim, "--load", data.base, "--create", 0])
        green = watcher.until_green(writer, data.rows, rate)
        writer.result()
        while watcher.sample().at_s < green.at_s + REST_S:
            watcher.watch(POLL_S, rate or QUERIES)
        report(bench, watcher, data, green, disk_bytes(server.data))
