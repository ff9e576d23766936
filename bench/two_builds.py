"""CPU time of searches and upserts in this build beside another one, in turns: in process, over
HTTP and over NNG. Then the time of the default models. It shows what a change has cost.

    two_builds.py --other OTHER_CHECKOUT/build --glove "$(python3 bench/glove.py DIR)"

Both builds need the programs and the target bench_server. They search copies of the same files, as
the part "served" does, with one connection and with client and server on one core. Halfway they
change copies, since it matters how a file lies in the page cache.
"""

import argparse
import contextlib
import itertools
import json
import os
import shutil
import tempfile
import time
import urllib.request
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from pathlib import Path

import data
import glove
from common import ROOT, ratios, run_lines, say, spread
from part_served import EF, on_cores

from server import Server

UPSERTED_ROWS = 50000
PASSES = 1  # Short turns see the same state of a shared machine.
SENTENCE = "The keeper of the lighthouse writes the weather and each passing ship into her book. "
# Each request begins with the number of its turn, so that no cache has it.
MODEL_REQUESTS: dict[str, tuple[str, Callable[[str], dict[str, object]]]] = {
    "embed": ("/v1/embeddings", lambda turn: {"input": [turn + SENTENCE * n for n in (4, 8, 12)]}),
    "rerank": ("/v1/rerank", lambda turn: {
        "query": turn + "Who notes the ships?", "documents": [SENTENCE * n for n in (4, 8, 12)]}),
    "prompt": ("/v1/completions", lambda turn: {"prompt": turn + SENTENCE * 3, "max_tokens": 1}),
    "chat": ("/v1/chat/completions", lambda turn: {
        "messages": [{"role": "user", "content": turn + "Tell a long story."}],
        "max_tokens": 8, "temperature": 0}),
}


class Build:
    """One build with its copy of the data."""

    def __init__(self, build: Path, folder: Path, rows: data.Data) -> None:
        self.shoald, self.harness = build / "bin/shoald", build / "release/bench/bench_server"
        self.folder, self.rows = folder, rows

    def run(self, url: str, collection: str, *options: object) -> dict[str, float]:
        return run_lines(
            [
                self.harness,
                "--url",
                url,
                "--collection",
                collection,
                "--dim",
                self.rows.dim,
                *options,
            ]
        )[0]

    def load(self) -> None:
        with Server(self.shoald, self.folder) as server:
            self.run(server.nng, "bench", "--load", self.rows.base, "--seal-rows", self.rows.rows)
            server.call("POST", "/v1/collections/bench/optimize")

    def ask(self, url: str) -> dict[str, float]:
        return self.run(
            url,
            "bench",
            "--query",
            self.rows.query,
            "--truth",
            self.rows.truth,
            "--ef",
            EF,
            "--threads",
            1,
            "--repeat",
            PASSES,
        )

    @contextlib.contextmanager
    def searching(self, where: str) -> Iterator[Callable[[], float]]:
        """Yields a measure of a search's CPU time: the server's, or in process the caller's."""
        if where == "in process":
            yield lambda: self.ask(f"file://{self.folder}")["cpu_us"]
            return
        with Server(self.shoald, self.folder) as server:
            url = server.http if where == "http" else server.nng
            self.ask(url)  # This maps the pages of its files.

            def search_us() -> float:
                before = server.cpu_s()
                queries = self.ask(url)["queries"]
                return float(server.cpu_s() - before) / (queries + queries // PASSES) * 1e6

            yield search_us

    def upsert_us(self, source: Path) -> float:
        """Returns the server's CPU time for a row that is written over NNG and indexed."""
        with (
            tempfile.TemporaryDirectory(dir=self.folder.parent) as work,
            Server(self.shoald, Path(work, "data")) as server,
        ):
            self.run(server.nng, "new", "--load", source)
            return float(server.cpu_s()) / UPSERTED_ROWS * 1e6


def model_us(server: Server, what: str, turns: Iterator[int]) -> float:
    """Returns the time of one request, by the clock."""
    path, body = MODEL_REQUESTS[what]
    request = urllib.request.Request(
        server.http + path, json.dumps(body(f"{next(turns)}. ")).encode(),
        {"Content-Type": "application/json"})
    began = time.perf_counter()
    with urllib.request.urlopen(request) as reply:
        reply.read()
    return (time.perf_counter() - began) * 1e6


def compare_models(builds: Sequence[Build], rounds: int) -> None:
    with contextlib.ExitStack() as running:
        servers = [running.enter_context(Server(
            build.shoald, build.folder.with_suffix(".models"), "gateway,node,catalog,generator",
            ("--model-threads", 1))) for build in builds]
        for server in servers:
            server.wait_models()
        for what in MODEL_REQUESTS:
            measures = [partial(model_us, s, what, itertools.count()) for s in servers]
            report(what, list(in_turns(measures, rounds)))


def compare_searches(builds: Sequence[Build], where: str, rounds: int) -> None:
    pairs: list[tuple[float, float]] = []
    for _ in builds:
        with builds[0].searching(where) as ours, builds[1].searching(where) as other:
            pairs += in_turns((ours, other), rounds // 2)
        builds[0].folder, builds[1].folder = builds[1].folder, builds[0].folder
    report(where, pairs)


def in_turns(measures: Sequence[Callable[[], float]], rounds: int) -> Iterator[tuple[float, float]]:
    """Yields this build's time and the other's. They take turns in going first."""
    for turn in range(rounds):
        times = {side: measures[side]() for side in (turn % 2, 1 - turn % 2)}
        yield times[0], times[1]


def report(what: str, pairs: Sequence[tuple[float, float]]) -> None:
    times = [pair[0] for pair in pairs], [pair[1] for pair in pairs]
    ours, other = (spread(side)["median"] for side in times)
    ratio = ratios(*times)
    say(
        f"{what:10} {ours:8.1f} us, the other build {other:8.1f} us; "
        f"ratio {ratio['median']:.3f} ({ratio['min']:.2f}..{ratio['max']:.2f})"
    )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", type=Path, default=ROOT / "build")
    parser.add_argument("--other", type=Path, required=True, help="build/ of the other checkout")
    parser.add_argument("--glove", type=Path, required=True, help="what glove.py has made")
    parser.add_argument("--rounds", type=int, default=100)
    args = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="shoal-bench-") as scratch:
        work = Path(scratch)
        rows = data.opened("glove", args.glove, glove.DIM, work, 0, 0)
        rows.truth = work / "truth.f32"
        rows.worst_of_truth().tofile(rows.truth)
        upserted = data.cut(rows.base, work / "upserted.f32", rows.dim, UPSERTED_ROWS)
        builds = Build(args.build, work / "ours", rows), Build(args.other, work / "other", rows)
        builds[1].load()
        shutil.copytree(work / "other", work / "ours", ignore=shutil.ignore_patterns("*.sock"))
        with on_cores({max(os.sched_getaffinity(0))}):
            for where in "in process", "http", "nng":
                compare_searches(builds, where, args.rounds)
            upserts = [partial(b.upsert_us, upserted) for b in builds]
            report("upsert", list(in_turns(upserts, args.rounds // 10)))
            compare_models(builds, args.rounds // 2)


if __name__ == "__main__":
    main()
