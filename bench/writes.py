"""What writes cost: a bulk load, single upserts, a new payload index and backups; and the reads
beside them. Times are the server's CPU time over REST, unless a row says "wall".

    writes.py --size 200000 --other OTHER/shoald --edge

The points are those of kinds_points.py without sparse vectors, with five payload indexes, in
batches of 100. Short operations of two builds are measured in turns. Qdrant Edge loads the same
points in this process, with the graph of kinds_engines.py; only its own calls are timed.
"""

from __future__ import annotations

import argparse
import contextlib
import http.client
import importlib
import json
import statistics
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np
from common import ROOT, say
from kinds_points import DIM, INDEXES, KINDS, QUESTIONS, Json, Points, row_of

from server import Server

BATCH, TURNS, TURN_CALLS, SPARE = 100, 10, 100, 20000
FIELDS = {field: kind for field, kind in INDEXES.items() if kind != "text"}
PATH = "/collections/c"


def point(points: Points, row: int) -> Json:
    payload = {"text": points.text(points.words[row]), "kind": list(KINDS)[points.kind[row]],
               "document": f"report-{points.document[row]}.pdf", "bucket": int(points.bucket[row]),
               "section": f"section-{points.section[row]}", "created": int(points.created[row])}
    return {"id": points.id(row), "vector": points.dense[0][row].tolist(), "payload": payload}


def batches(points: Points, size: int) -> Iterator[list[Json]]:
    for start in range(0, size, BATCH):
        yield [point(points, row) for row in range(start, min(start + BATCH, size))]


class Build:
    """A server, one connection to it, and its figures by name."""

    def __init__(self, server: Server, points: Points, size: int) -> None:
        self.server, self.points, self.size, self.next_row = server, points, size, size
        self.connection = http.client.HTTPConnection(server.http.removeprefix("http://"))
        self.figures: dict[str, list[float]] = {}

    def call(self, method: str, path: str, body: Json) -> Any:
        self.connection.request(method, path, json.dumps(body).encode(),
                                {"Content-Type": "application/json"})
        reply = json.load(self.connection.getresponse())
        if "result" not in reply:
            raise SystemExit(f"{path}: {reply}")
        return reply["result"]

    def note(self, name: str, value: float) -> None:
        self.figures.setdefault(name, []).append(value)

    def written(self) -> int:
        counts = Path(f"/proc/{self.server.process.pid}/io").read_text().split()
        return int(counts[counts.index("wchar:") + 1])

    @contextlib.contextmanager
    def measured(self, name: str, calls: int = 1, writes: bool = False) -> Iterator[None]:
        self.connection.close()  # The server may have closed an idle one.
        cpu_s, written = self.server.cpu_s(), self.written()
        yield
        self.note(f"{name}, ms", 1e3 * (self.server.cpu_s() - cpu_s) / calls)
        if writes:
            self.note(f"{name}, KB written", (self.written() - written) / 1e3 / calls)

    def search(self, number: int, **more: object) -> list[int]:
        query = {"query": self.points.dense[1][number % QUESTIONS].tolist(), **more}
        return [row_of(hit["id"])
                for hit in self.call("POST", f"{PATH}/points/query", query)["points"]]

    def upsert(self, _: int = 0) -> None:
        row = self.size + (self.next_row - self.size) % SPARE
        self.call("PUT", f"{PATH}/points?wait=true", {"points": [point(self.points, row)]})
        self.next_row += 1

    def load(self) -> None:
        self.call("PUT", PATH, {"vectors": {"size": DIM, "distance": "Cosine"}})
        for field, kind in FIELDS.items():
            self.call("PUT", f"{PATH}/index?wait=true", {"field_name": field, "field_schema": kind})
        with self.measured("load until green, for a point", self.size, writes=True):
            begin = time.monotonic()
            for batch in batches(self.points, self.size):
                self.call("PUT", f"{PATH}/points?wait=true", {"points": batch})
            loaded = time.monotonic()
            self.search(0)
            self.note("first search after the load, wall ms", 1e3 * (time.monotonic() - loaded))
            self.server.wait_green("c")
            self.note("load until green, wall s", time.monotonic() - begin)
        self.connection.close()
        best = np.argpartition(-self.points.cosines[:, :self.size], 10)[:, :10]
        self.note("recall", statistics.fmean(len(set(self.search(n)) & set(best[n])) / 10
                                             for n in range(QUESTIONS)))

    def turn(self) -> None:
        """The reads follow the writes, so that they meet the overlay."""
        few = {"must": [{"key": "bucket", "range": {"lt": 50}}]}
        calls: dict[str, Callable[[int], object]] = {
            "single upsert": self.upsert,
            "search with payloads": partial(self.search, with_payload=True),
            "search, 5 % pass": partial(self.search, filter=few),
            "fetch of 16 points": lambda n: self.call("POST", f"{PATH}/points", {
                "ids": [self.points.id((n * 16 + i) * 7919 % self.size) for i in range(16)]}),
            "scroll of 100 points": lambda n: self.call("POST", f"{PATH}/points/scroll", {
                "limit": 100, "offset": self.points.id(n)}),
        }
        for name, call in calls.items():
            with self.measured(name, TURN_CALLS, writes=call == self.upsert):
                for number in range(TURN_CALLS):
                    call(number)

    def back_up(self) -> None:
        self.server.wait_green("c")
        for name in ("first backup", "unchanged backup", "backup after one upsert"):
            if name.endswith("upsert"):
                self.upsert()
            with self.measured(name, writes=True):
                self.server.call("POST", "/v1/snapshots?timeout=900", {})

    def create_index(self, field: str, kind: str) -> None:
        self.server.call("DELETE", f"{PATH}/index/{field}?wait=true")
        self.connection.close()
        index = {"field_name": field, "field_schema": kind}
        creation = threading.Thread(target=self.server.call,
                                    args=("PUT", f"{PATH}/index?wait=true&timeout=900", index))
        times = [time.monotonic()]
        creation.start()
        while creation.is_alive():
            self.upsert()
            times.append(time.monotonic())
        self.server.wait_green("c")
        self.note(f"new {kind} index until green, wall s", time.monotonic() - times[0])
        self.note(f"new {kind} index, longest upsert, wall ms", 1e3 * np.diff(times).max())


def edge_load_ms(folder: Path, points: Points, size: int) -> float:
    q = importlib.import_module("qdrant_edge")
    folder.mkdir()
    shard = q.EdgeShard.create(str(folder), q.EdgeConfig(
        vectors=q.EdgeVectorParams(DIM, q.Distance.Cosine), on_disk_payload=False,
        hnsw_config=q.HnswIndexConfig(m=16, ef_construct=100, full_scan_threshold=10000),
        quantization_config=q.ScalarQuantizationConfig(q.ScalarType.Int8, always_ram=True),
        optimizers=q.EdgeOptimizersConfig(default_segment_number=1, indexing_threshold=1000,
                                          max_segment_size=64 << 20)))
    seconds = 0.0

    def timed(call: Callable[[], object]) -> object:
        nonlocal seconds
        begin = time.process_time()
        result = call()
        seconds += time.process_time() - begin
        return result

    for field, kind in FIELDS.items():  # Links for each value would take longer than the graph.
        params = q.KeywordIndexParams if kind == "keyword" else q.IntegerIndexParams
        shard.update(q.UpdateOperation.create_field_index(field, params(enable_hnsw=False)))
    for batch in batches(points, size):
        timed(partial(shard.update, q.UpdateOperation.upsert_points(
            [q.Point(p["id"], p["vector"], p["payload"]) for p in batch])))
    while timed(shard.optimize):
        pass
    timed(shard.flush)
    shard.close()
    return 1e3 * seconds / size


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--size", type=int, default=200000)
    parser.add_argument("--other", type=Path, help="the shoald of another build")
    parser.add_argument("--edge", action="store_true", help="load Qdrant Edge too")
    parser.add_argument("--load-only", action="store_true")
    args = parser.parse_args()
    points = Points(args.size + SPARE)
    point(points, 0)  # The arrays are made before any clock runs.
    with tempfile.TemporaryDirectory() as work, contextlib.ExitStack() as stack:
        programs = [ROOT / "build/bin/shoald", *([args.other] if args.other else [])]
        builds = [Build(stack.enter_context(Server(program, Path(work, f"data{n}"))), points,
                        args.size) for n, program in enumerate(programs)]
        steps: list[Callable[[Build], None]] = [
            Build.load, *[Build.turn] * TURNS, Build.back_up,
            partial(Build.create_index, field="created", kind="integer"),
            partial(Build.create_index, field="text", kind="text")]
        for n, step in enumerate(steps[:1 if args.load_only else None]):
            for build in builds[::-1] if n % 2 else builds:
                step(build)
        say(f"{args.size} points: this build" + (", the other, their ratio" if args.other else ""))
        for name in builds[0].figures:
            means = [statistics.fmean(build.figures[name]) for build in builds]
            ratio = [means[0] / means[1]] if args.other else []
            say(f"{name:<48}" + "".join(f"{value:12.3f}" for value in means + ratio))
        if args.edge:
            ours = builds[0].figures["load until green, for a point, ms"][0]
            edge = edge_load_ms(Path(work, "edge"), points, args.size)
            say(f"{'load beside Qdrant Edge, ms':<48}{ours:12.3f}{edge:12.3f}{ours / edge:12.3f}")


if __name__ == "__main__":
    main()
