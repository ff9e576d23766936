"""Searches a second of one to eight nodes with a core each: by a model, and measured up to three.

A search costs its gateway and its shards some time of a core. With all S shards in the gateway's
process that is alone(S), which one process tells. Each shard that has no copy there costs a
message more, which a gateway in front of one node tells. Of N nodes a gateway has a copy of
copies / N of the shards, so

    searches a second = N / (alone(S) + S * (1 - copies / N) * message)

The model knows no network and no limit but the cores. This machine has no core for each node, so
the nodes share one and their clients take another. They are asked one after the other, so that they
do not push each other out of its caches. What is measured is the time that a search takes of all
nodes together, of which N nodes have N seconds in a second. Each layout is a cluster of its own.
All of them and the model's terms take short turns, so that a machine that drifts moves them alike.
"""

import contextlib
import math
import os
import shutil
import statistics
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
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
SECONDS = 0.3
TURNS = 15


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


@dataclass(frozen=True)
class Case:
    """Searches of the collection with so many shards; each asked process has its fill in turn."""

    shards: int
    asked: tuple[Server, ...]
    working: tuple[Server, ...]


class Scale:
    def __init__(self, bench: Any, running: contextlib.ExitStack) -> None:
        self.bench = bench
        self.running = running
        self.data = bench.data("glove", ROWS, 1000)
        self.loaded = bench.work / "loaded"
        for shards in SHARDS:
            wire.write_requests(bench.work / f"requests{shards}", (
                wire.http("POST", f"/collections/of{shards}/points/query",
                          {"query": q.round(5).tolist(), "limit": K})
                for q in self.data.asked().astype(float)))

    def first_node(self, folder: Path) -> Server:
        return Server(self.bench.args.bin / "shoald", folder, options=("--name", "node1"))

    def load(self) -> None:
        data = self.data
        with self.first_node(self.loaded) as first:
            for shards in SHARDS:
                first.call("PUT", f"/collections/of{shards}", {
                    "vectors": {"size": data.dim, "distance": "Cosine"}, "shard_number": shards,
                    "replication_factor": 1, "hnsw_config": {"m": 16, "ef_construct": 100},
                    "shoal": {"index": "hnsw", "ef": 100,
                              "seal_rows": int(data.rows / shards * 0.98)}})
                self.bench.load(first, f"of{shards}", data.base, data.dim, "--create", 0)

    def cluster(self, name: str, count: int, roles: str = "gateway,node") -> tuple[Server, ...]:
        """The first process has all that was loaded."""
        folder = self.bench.work / name
        shutil.copytree(self.loaded, folder / "node1")
        with on_core(0):
            first = self.running.enter_context(self.first_node(folder / "node1"))
            return (first, *(self.running.enter_context(joining(first, folder / f"node{n}", roles))
                             for n in range(2, count + 1)))

    def laid_out(self, layout: Layout) -> Case:
        """Shard i of several with one copy goes to node i."""
        nodes = self.cluster(f"{layout.nodes}-{layout.shards}-{layout.copies}", layout.nodes)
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
        return Case(layout.shards, nodes, nodes)

    def turn_s(self, case: Case, turn: int) -> float:
        """What a search takes of all working processes."""
        server = case.asked[turn % len(case.asked)]
        before_s = sum(s.cpu_s() for s in case.working)
        with on_core(1):
            searches = run_lines([
                self.bench.program("bench_load"), "--address", server.http.removeprefix("http://"),
                "--protocol", "http", "--requests", self.bench.work / f"requests{case.shards}",
                "--connections", CONNECTIONS, "--seconds", SECONDS])[0]["asked"]
        return (sum(s.cpu_s() for s in case.working) - before_s) / searches

    def costs_s(self, cases: list[Case]) -> dict[Case, float]:
        """Medians of all rounds, each of which is scaled to the pace of the median one."""
        rounds = [[self.turn_s(case, turn) for case in cases] for turn in range(TURNS)]
        paces = [statistics.geometric_mean(turns) for turns in rounds]
        usual = statistics.median(paces)
        return {case: statistics.median(turns[i] * usual / pace
                                        for turns, pace in zip(rounds, paces))
                for i, case in enumerate(cases)}

    def run(self) -> None:
        self.load()
        first, front = self.cluster("terms", 2, "gateway")
        alone = [Case(shards, (first,), (first,)) for shards in SHARDS]
        apart = Case(2, (front,), (front, first))
        measured = {layout: self.laid_out(layout) for count in range(1, MEASURED_MAX + 1)
                    for layout in dict.fromkeys(layouts(count))}
        costs_s = self.costs_s([*alone, apart, *measured.values()])
        alone_s = {case.shards: costs_s[case] for case in alone}
        model = Model(alone_s, (costs_s[apart] - alone_s[2]) / 2)
        self.bench.keep("scale terms", alone_s=alone_s, message_s=model.message_s)
        say("a search in one process: " +
            ", ".join(f"{s * 1e6:.0f} us with {n}" for n, s in alone_s.items()) +
            f" shards; a message: {model.message_s * 1e6:.0f} us")
        self.tell(model, {layout: layout.nodes / costs_s[case]
                          for layout, case in measured.items()})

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
    with contextlib.ExitStack() as running:
        scale = Scale(bench, running)
        say(f"\n== scale: searches a second of {scale.data.rows} x {scale.data.dim}, a core a node")
        scale.run()
