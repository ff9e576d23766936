"""What the fan-out costs: eight nodes with two replicas of eight shards, beside the same shards in
one process.

The searches come over HTTP to one gateway, for ten hits without payloads. The time is the CPU time
of all processes without their builders, which scan for live recall. A sleep is a thread that waits,
and a switch is one that leaves its core although it could go on. System calls are counted by
`perf`, in turns of their own, where it may do that. What the processes use when nobody asks is
subtracted from all of these. `ms` is the median time of a request by the clock. With --earlier,
that build takes turns with this one.
"""

import contextlib
import re
import shutil
import statistics
import subprocess
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import numpy as np
from cluster_rig import joining, wait_still
from common import K, fields, ratio_text, ratios, run_lines, say
from data import Data
from part_shards import BUILD_S, OPTIONS

import wire
from server import Server

NODES = 8
REPLICAS = 2
QUERIES = 512
SECONDS = 1
IDLE_S = 3
#: `perf` fails if a thread ends while it attaches.
PERF_TRIES = 5
PATH = "/collections/c/points/query"


@dataclass(frozen=True)
class Load:
    clients: int
    batch: int  # searches in a request


LOADS = (Load(1, 1), Load(32, 1), Load(1, 16))


def usage(nodes: list[Server]) -> dict[str, np.ndarray | None]:
    """Returns each thread's CPU microseconds, sleeps and switches so far; None for a builder."""
    threads: dict[str, np.ndarray | None] = {}
    for node in nodes:
        for task in Path(f"/proc/{node.process.pid}/task").iterdir():
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # It has ended.
                status = (task / "status").read_text()
                ns = int((task / "schedstat").read_text().split()[0])
                counts = re.findall(r"voluntary_ctxt_switches:\s+(\d+)", status)
                is_builder = status.startswith("Name:\tbuild")
                threads[task.name] = None if is_builder else np.array([ns / 1e3, *map(int, counts)])
    return threads


def usage_during[T](nodes: list[Server], work: Callable[[], T]) -> tuple[np.ndarray, float, T]:
    """Returns the sum of all threads, the seconds that it covers, and the work's result."""
    begun = time.monotonic()
    before = usage(nodes)
    begun += time.monotonic()
    result = work()
    ended = time.monotonic()
    after = usage(nodes)
    ended += time.monotonic()
    pairs = [(before.get(thread, np.zeros(3)), now) for thread, now in after.items()]
    used = np.sum([now - was for was, now in pairs if was is not None and now is not None], axis=0)
    return used, (ended - begun) / 2, result


def system_calls_during(nodes: list[Server], command: list[str]) -> tuple[int, str] | None:
    """Also returns what the command has printed."""
    for _ in range(PERF_TRIES if shutil.which("perf") else 0):
        done = subprocess.run(
            ["perf", "stat", "-x", ",", "-e", "raw_syscalls:sys_enter", "-p",
             ",".join(str(node.process.pid) for node in nodes), "--", *command],
            capture_output=True, text=True, check=False)
        count = re.search(r"^(\d+),", done.stderr, re.MULTILINE)
        if done.returncode == 0 and count:
            return int(count[1]), done.stdout
    return None


class Fanout:
    def __init__(self, bench: Any, data: Data, running: contextlib.ExitStack) -> None:
        self.bench, self.data, self.running = bench, data, running
        self.work = bench.work / f"fanout-{data.name}-{data.rows}"
        self.work.mkdir()
        self.idle: dict[Server, np.ndarray] = {}  # the usage in a second, by the first process
        searches = [{"query": q.round(5).tolist(), "limit": K} for q in data.asked().astype(float)]
        for size in {load.batch for load in LOADS}:
            wire.write_requests(self.work / f"requests{size}", (
                wire.http("POST", PATH, searches[i]) if size == 1 else
                wire.http("POST", f"{PATH}/batch", {"searches": searches[i:i + size]})
                for i in range(0, len(searches) - size + 1, size)))

    def loaded(self, programs: Path, build: str) -> Path:
        """Returns the folder of a process that has all shards."""
        data = self.data
        folder: Path = (self.bench.args.shard_folder or self.work) / f"{self.work.name}-{build}"
        if not folder.exists():
            folder.parent.mkdir(parents=True, exist_ok=True)
            with Server(programs / "shoald", folder, options=OPTIONS) as first:
                first.call("PUT", "/collections/c", {
                    "vectors": {"size": data.dim, "distance": "Cosine"}, "shard_number": NODES,
                    "replication_factor": 1, "shoal": {"seal_rows": 2 * data.rows}})
                self.bench.load(first, "c", data.base, data.dim, "--create", 0)
                first.call("POST", f"/v1/collections/c/optimize?timeout={BUILD_S}",
                           timeout_s=BUILD_S)
        return folder

    def start(self, programs: Path, build: str, count: int) -> list[Server]:
        """Shard i goes to node i, and the cluster places its second replica."""
        folder = self.work / f"{build}-{count}"
        shutil.copytree(self.loaded(programs, build), folder / "node1")
        first = self.running.enter_context(
            Server(programs / "shoald", folder / "node1", options=OPTIONS))
        nodes = [first, *(self.running.enter_context(joining(first, folder / f"node{n}"))
                          for n in range(2, count + 1))]
        for shard in range(1, count):
            first.call("POST", "/v1/cluster", {"move": {
                "collection": "c", "shard": shard, "from": "node1", "to": nodes[shard].data.name}})
            wait_still(first)
        first.call("PATCH", "/collections/c",
                   {"params": {"replication_factor": min(count, REPLICAS)}})
        wait_still(first)
        first.wait_green("c")
        return nodes

    def command(self, nodes: list[Server], load: Load) -> list[str]:
        return [*map(str, (
            self.bench.program("bench_load"), "--address", nodes[0].http.removeprefix("http://"),
            "--protocol", "http", "--requests", self.work / f"requests{load.batch}",
            "--connections", load.clients, "--seconds", SECONDS))]

    def turn(self, nodes: list[Server], load: Load) -> np.ndarray:
        """Returns the usage of one search, and the median milliseconds of a request."""
        used, seconds, lines = usage_during(nodes, lambda: run_lines(self.command(nodes, load)))
        each = (used - self.idle[nodes[0]] * seconds) / load.batch / lines[0]["asked"]
        return np.append(each, lines[0]["p50_us"] / 1e3)

    def system_calls(self, nodes: list[Server], load: Load) -> float | None:
        """Returns the median of three turns."""
        idle = system_calls_during(nodes, ["sleep", str(SECONDS)])
        turns = [system_calls_during(nodes, self.command(nodes, load)) for _ in range(3)]
        counts = [(busy[0] - idle[0]) / (load.batch * int(fields(busy[1])["asked"]))
                  for busy in turns if idle is not None and busy is not None]
        return statistics.median(counts) if counts else None

    def hits(self, nodes: list[Server], load: Load) -> list[set[int]]:
        run_lines([*self.command(nodes, load), "--answers", self.work / "answers"])
        results = [wire.http_json(a)["result"] for a in wire.read_answers(self.work / "answers")]
        return [{point["id"] for point in found["points"]}
                for result in results for found in (result if load.batch > 1 else [result])]

    def measure(self, builds: dict[str, list[list[Server]]], load: Load) -> None:
        """Each build has one process, and the eight nodes."""
        shared = {build: statistics.mean(len(a & b) / K for a, b in zip(
            *(self.hits(nodes, load) for nodes in sides), strict=True))
            for build, sides in builds.items()}
        rounds = [{build: [self.turn(nodes, load) for nodes in sides]
                   for build, sides in builds.items()} for _ in range(self.bench.args.rounds + 1)]
        for build, sides in builds.items():
            costs = np.array([turns[build] for turns in rounds[1:]])  # by round and side
            for side, nodes in enumerate(sides):
                speed = ratios(costs[:, 0, 0].tolist(), costs[:, side, 0].tolist())
                us, sleeps, switches, ms = np.median(costs[:, side], axis=0).tolist()
                calls = self.system_calls(nodes, load)
                self.bench.keep("fanout", set=self.data.name, rows=self.data.rows, build=build,
                                nodes=len(nodes), **vars(load), us=us, system_calls=calls,
                                sleeps=sleeps, switches=switches, same_hits=shared[build],
                                ms=ms, speed=speed)
                say(f"| {build} | {load.clients} | {load.batch} | {len(nodes)} | {us:.0f} | "
                    f"{'-' if calls is None else f'{calls:.1f}'} | {sleeps:.1f} | {switches:.1f} | "
                    f"{ms:.1f} | {shared[build]:.3f} | {ratio_text(speed)} |")

    def run(self) -> None:
        args = self.bench.args
        programs = {"this": args.bin} | ({"earlier": args.earlier} if args.earlier else {})
        builds = {build: [self.start(folder, build, count) for count in (1, NODES)]
                  for build, folder in programs.items()}
        say(f"\n== fanout: {self.data.name}, {self.data.rows} x {self.data.dim}")
        say("| build | clients | batch | nodes | CPU us | system calls | sleeps | switches | "
            "ms | same hits | speed to one process |\n" + "|---" * 11 + "|")
        for nodes in (nodes for sides in builds.values() for nodes in sides):
            used, seconds, _ = usage_during(nodes, lambda: time.sleep(IDLE_S))
            self.idle[nodes[0]] = used / seconds
        for load in LOADS:
            self.measure(builds, load)


def run(bench: Any) -> None:
    for name in bench.args.fanout_sets.split(","):
        for rows in map(int, bench.args.fanout_sizes.split(",")):
            with contextlib.ExitStack() as running:
                fanout = Fanout(bench, bench.data(name, rows, QUERIES), running)
                fanout.run()
            shutil.rmtree(fanout.work)
