"""Searches a second of one to eight nodes with a core each: by a model, and measured up to three.

A search costs its gateway and its shards some time of a core. With all S shards in the gateway's
process that is alone(S), which one process tells. Each shard that has no copy there costs a
message more, which a gateway in front of one node tells. Of N nodes a gateway has a copy of
copies / N of the shards, so

    searches a second = N / (alone(S) + S * (1 - copies / N) * message)

The model knows no network and no limit but the cores. This machine has no core for each node, so
the nodes share one and their clients take another. What is measured is the searches of all nodes in
a second of the core's time of the busiest one."""

import contextlib
import math
import os
import shutil
import statistics
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from typing import Any

import numpy as np
from cluster_rig import joining, wait_still
from common import K, run_lines, say

import wire
from server import Server

ROWS = 50_000
SHARDS = (1, 2, 3, 5, 8)
NODES_MAX = 8
MEASURED_MAX = 3
COPIES_MAX = 5
CONNECTIONS = 4
SECONDS = 0.7
TURNS = 4


@dataclass(frozen=True)
class Layout:
    nodes: int
    shards: int
    copies: int


def layouts(nodes: int) -> list[Layout]:
    """A shard for each node, with one copy and with three; and as few shards as use all nodes."""
    fewest = math.ceil(nodes / COPIES_MAX)
    return [Layout(nodes, nodes, 1), Layout(nodes, nodes, min(3, nodes)),
            Layout(nodes, fewest, math.ceil(nodes / fewest))]


@dataclass
class Model:
    alone_s: dict[int, float]  # by the number of shards
    message_s: float

    def rate(self, layout: Layout) -> float:
        alone_s = float(np.interp(layout.shards, list(self.alone_s), list(self.alone_s.values())))
        messages = layout.shards * (1 - layout.copies / layout.nodes)
        return layout.nodes / (alone_s + messages * self.message_s)


@contextlib.contextmanager
def on_core(number: int) -> Iterator[None]:
    """For processes that are started meanwhile."""
    cores = os.sched_getaffinity(0)
    os.sched_setaffinity(0, {sorted(cores)[number % len(cores)]})
    try:
        yield
    finally:
        os.sched_setaffinity(0, cores)


class Scale:
    def __init__(self, bench: Any) -> None:
        self.bench = bench
        self.data = bench.data("glove", ROWS, 1000)
        self.reference = Server(bench.args.bin / "shoald", bench.work / "reference")
        self.reference_s = 0.0  # what a search took there at first
        for shards in SHARDS:
            wire.write_requests(bench.work / f"requests{shards}", (
                wire.http("POST", f"/collections/of{shards}/points/query",
                          {"query": q.round(5).tolist(), "limit": K})
                for q in self.data.asked().astype(float)))

    def turn_s(self, shards: int, asked: list[Server], working: list[Server]) -> list[float]:
        """What a search takes of each working process, while all asked ones have their fill."""
        def ask(server: Server) -> int:
            with on_core(1):
                return run_lines([
                    self.bench.program("bench_load"), "--address",
                    server.http.removeprefix("http://"), "--protocol", "http", "--requests",
                    self.bench.work / f"requests{shards}", "--connections", CONNECTIONS,
                    "--seconds", SECONDS])[0]["asked"]

        before = [server.cpu_s() for server in working]
        with ThreadPoolExecutor() as beside:
            searches = sum(beside.map(ask, asked))
        return [(server.cpu_s() - was) / searches for server, was in zip(working, before)]

    def costs_s(self, shards: int, asked: list[Server], working: list[Server]) -> list[float]:
        """The same in turns with a single server, by which the machine's drift is taken out."""
        turns = []
        for _ in range(TURNS):
            now_s = self.turn_s(1, [self.reference], [self.reference])[0]
            self.reference_s = self.reference_s or now_s
            turns.append([cost * self.reference_s / now_s
                          for cost in self.turn_s(shards, asked, working)])
        return [statistics.median(costs) for costs in zip(*turns)]

    def terms(self, first: Server) -> Model:
        alone_s = {shards: self.costs_s(shards, [first], [first])[0] for shards in SHARDS}
        with on_core(0), joining(first, self.bench.work / "front", "gateway") as front:
            apart_s = sum(self.costs_s(2, [front], [front, first]))
        model = Model(alone_s, (apart_s - alone_s[2]) / 2)
        self.bench.keep("scale terms", alone_s=alone_s, message_s=model.message_s)
        say("a search in one process: " +
            ", ".join(f"{s * 1e6:.0f} us with {n}" for n, s in alone_s.items()) +
            f" shards; a message: {model.message_s * 1e6:.0f} us")
        return model

    def measure(self, layout: Layout, nodes: list[Server]) -> float:
        """Shard i of several with one copy goes to node i."""
        first, name = nodes[0], f"of{layout.shards}"
        for shard in range(1, layout.shards if layout.copies == 1 else 0):
            first.call("POST", "/v1/cluster", {"move": {
                "collection": name, "shard": shard, "from": first.data.name,
                "to": nodes[shard].data.name}})
            wait_still(first)
        first.call("PATCH", f"/collections/{name}",
                   {"params": {"replication_factor": layout.copies}})
        wait_still(first)
        first.wait_green(name)
        return 1 / max(self.costs_s(layout.shards, nodes, nodes))

    def run(self) -> None:
        bench, data = self.bench, self.data
        first = Server(bench.args.bin / "shoald", bench.work / "node1", options=("--name", "node1"))
        with first:
            for shards in SHARDS:
                first.call("PUT", f"/collections/of{shards}", {
                    "vectors": {"size": data.dim, "distance": "Cosine"}, "shard_number": shards,
                    "replication_factor": 1, "hnsw_config": {"m": 16, "ef_construct": 100},
                    "shoal": {"index": "hnsw", "ef": 100,
                              "seal_rows": int(data.rows / shards * 0.98)}})
                bench.load(first, f"of{shards}", data.base, data.dim, "--create", 0)
        shutil.copytree(first.data, self.reference.data)
        measured: dict[Layout, float] = {}
        with contextlib.ExitStack() as running:
            with on_core(0):
                running.enter_context(self.reference)
                nodes = [running.enter_context(first)]
            model = self.terms(first)
            for count in range(1, MEASURED_MAX + 1):
                if count > 1:
                    with on_core(0):
                        nodes.append(running.enter_context(
                            joining(first, bench.work / f"node{count}")))
                for layout in dict.fromkeys(layouts(count)):
                    measured[layout] = self.measure(layout, nodes)
        self.tell(model, measured)

    def tell(self, model: Model, measured: dict[Layout, float]) -> None:
        for count in range(1, NODES_MAX + 1):
            for layout in dict.fromkeys(layouts(count)):
                rate = model.rate(layout)
                found = measured.get(layout)
                self.bench.keep("scale", **vars(layout), model=round(rate),
                                measured=found and round(found))
                say(f"{count} nodes, {layout.shards} shards, {layout.copies} copies: {rate:6.0f} "
                    "by the model" + (f", {found:6.0f} measured ({100 * (rate / found - 1):+.0f} %)"
                                      if found else ""))


def run(bench: Any) -> None:
    scale = Scale(bench)
    say(f"\n== scale: searches a second of {scale.data.rows} x {scale.data.dim}, a core a node")
    scale.run()
