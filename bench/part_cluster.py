"""A cluster of three on this machine: what copies cost a write, how long writes and reads stand
still when a process is killed, and what a stopped or slow one costs searches.

Every figure has its healthy or single counterpart from the same run. All processes share the cores,
so a cluster on machines of its own does better."""

import contextlib
import itertools
import json
import random
import re
import signal
import statistics
import threading
import time
import urllib.request
from collections.abc import Callable, Iterator
from functools import partial
from typing import Any

from cluster_rig import Client, at, joining, times_ms, vector
from common import say
from slow_link import SlowLink

from server import Server

DIM = 100
TURNS = 5
WRITES = 300
# Some seconds of them, so that a replica that was left out is tried again meanwhile.
SEARCHES = 4000
SICK_TURNS = 3
SLOW_S = 0.5
KILLS = 9


def write(client: Client, collection: str, r: random.Random) -> bool:
    return client.call("PUT", f"/collections/{collection}/points?wait=true",
                       {"points": [{"id": r.randrange(1 << 40), "vector": vector(r, DIM)}]})


def searches(server: Server) -> Callable[[], bool]:
    """Each call is another search of the collection with three copies."""
    r, client = random.Random(3), Client(server)
    bodies = itertools.cycle([json.dumps({"query": vector(r, DIM), "limit": 10}).encode()
                              for _ in range(1000)])
    return lambda: client.call("POST", "/collections/three/points/query", next(bodies))


def make(server: Server, name: str, copies: int) -> None:
    server.call("PUT", f"/collections/{name}", {
        "vectors": {"size": DIM, "distance": "Euclid"}, "replication_factor": copies})


def cost_of_writes(bench: Any, nodes: list[Server]) -> None:
    r, client = random.Random(1), Client(nodes[0])
    found: dict[str, list[float]] = {"one": [], "three": []}
    make(nodes[0], "one", 1)
    make(nodes[0], "three", 3)
    for name in found:
        times_ms(50, partial(write, client, name, r))
    for _ in range(TURNS):
        for name, medians in found.items():
            medians.append(at(times_ms(WRITES, partial(write, client, name, r)), 0.5))
    one, three = (statistics.median(medians) for medians in found.values())
    bench.keep("cluster writes", one_ms=round(one, 2), three_ms=round(three, 2))
    say(f"a write, one after another: {one:.2f} ms with one copy, {three:.2f} ms with three "
        f"({three / one:.2f} times)")


class Gaps(threading.Thread):
    """Repeats a request, and remembers the longest time without an answer."""

    def __init__(self, do: Callable[[], bool]) -> None:
        super().__init__()
        self.do = do
        self.over = threading.Event()
        self.longest_s = 0.0

    def run(self) -> None:
        last = time.perf_counter()
        while not self.over.is_set():
            if self.do():
                now = time.perf_counter()
                self.longest_s = max(self.longest_s, now - last)
                last = now
        self.longest_s = max(self.longest_s, time.perf_counter() - last)


def leader_of(nodes: list[Server]) -> Server:
    """Of the collection with three copies: after a write, reads of the latest state go there."""
    write(Client(nodes[0]), "three", random.Random(0))
    before = [reads(node) for node in nodes]
    for _ in range(20):
        nodes[0].call("POST", "/collections/three/points/count?consistency=majority", {})
    return max(zip(nodes, before), key=lambda seen: reads(seen[0]) - seen[1])[0]


def standstill(bench: Any, nodes: list[Server]) -> None:
    """Kills the process that leads the shard, while another one is asked."""
    gaps: dict[str, list[float]] = {"write": [], "search": []}
    for kill in range(KILLS):
        victim = leader_of(nodes)
        asked = next(node for node in nodes if node is not victim)
        threads = [Gaps(partial(write, Client(asked), "three", random.Random(kill))),
                   Gaps(searches(asked))]
        for thread in threads:
            thread.start()
        time.sleep(0.5)
        victim.process.kill()
        victim.process.wait()
        time.sleep(3.5)
        for thread, kept in zip(threads, gaps.values()):
            thread.over.set()
            thread.join()
            kept.append(thread.longest_s)
        victim.start()
        time.sleep(1.5)
    for what, kept in gaps.items():
        bench.keep("cluster standstill", what=what, median_s=round(statistics.median(kept), 2),
                   worst_s=round(max(kept), 2), kills=KILLS)
        say(f"{what} after kill -9 of the leader: no answer for {statistics.median(kept):.2f} s in "
            f"the median of {KILLS}, {max(kept):.2f} s at worst")


def reads(node: Server) -> int:
    """That its replicas were asked for."""
    with urllib.request.urlopen(f"{node.http}/metrics") as answer:
        found = re.findall(r"^shoal_shard_reads_total\S* (\d+)", answer.read().decode(),
                           re.MULTILINE)
    return sum(map(int, found))


@contextlib.contextmanager
def well(_node: Server, _link: SlowLink) -> Iterator[None]:
    yield


@contextlib.contextmanager
def stopped(node: Server, _link: SlowLink) -> Iterator[None]:
    node.process.send_signal(signal.SIGSTOP)
    try:
        yield
    finally:
        node.process.send_signal(signal.SIGCONT)


@contextlib.contextmanager
def slowed(_node: Server, link: SlowLink) -> Iterator[None]:
    link.slow_by(SLOW_S)
    yield
    link.slow_by(0)


def sick(bench: Any, gateway: Server, nodes: list[Server], links: list[SlowLink]) -> None:
    """The gateway has no replica of its own. The one that it asks most falls sick."""
    r, search = random.Random(2), searches(gateway)
    make(gateway, "three", 3)
    gateway.call("PUT", "/collections/three/points?wait=true",
                 {"points": [{"id": i, "vector": vector(r, DIM)} for i in range(2000)]})
    times_ms(1000, search)
    turns: dict[str, list[tuple[float, float, float]]] = {}
    busiest = 0
    for _ in range(SICK_TURNS):
        for state in well, stopped, well, slowed:
            before = [reads(node) for node in nodes]
            with state(nodes[busiest], links[busiest]):
                times = times_ms(SEARCHES, search)
            time.sleep(0 if state is well else 2)  # it takes what has waited, and catches up
            asked = [reads(node) - was for node, was in zip(nodes, before)]
            busiest = asked.index(max(asked))
            turns.setdefault(state.__name__, []).append(
                (at(times, 0.99), times[-1], sum(asked) / SEARCHES))
    middle = {name: [statistics.median(values) for values in zip(*seen)]
              for name, seen in turns.items()}
    for name, (p99, worst, load) in middle.items():
        bench.keep("cluster sick", replica=name, p99_ms=round(p99, 2), worst_ms=round(worst, 1),
                   reads_a_search=round(load, 4))
        say(f"a search, one replica {name:7}: p99 {p99:.2f} ms ({p99 / middle['well'][0]:.2f} "
            f"times), at worst {worst:.1f} ms; {load:.4f} reads of replicas each")


def run_sick(bench: Any) -> None:
    with contextlib.ExitStack() as running:
        first = running.enter_context(Server(bench.args.bin / "shoald", bench.work / "asked",
                                             "gateway,catalog"))
        links = [running.enter_context(SlowLink()) for _ in range(3)]
        nodes = []
        for name, link in zip("def", links):
            nodes.append(running.enter_context(
                joining(first, bench.work / name, options=("--advertise", link.url))))
            link.lead_to(nodes[-1].nng)
        sick(bench, first, nodes, links)


def run(bench: Any) -> None:
    say("\n== cluster: three processes on this machine")
    with contextlib.ExitStack() as running:
        first = running.enter_context(Server(bench.args.bin / "shoald", bench.work / "a"))
        nodes = [first, *(running.enter_context(joining(first, bench.work / name))
                          for name in "bc")]
        cost_of_writes(bench, nodes)
        standstill(bench, nodes)
    run_sick(bench)
