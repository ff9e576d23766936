"""A default context: its CPU time, and how often it has the fact. The embedder is the fast one.

It stands beside the same request with `"rerank": true`, or beside the default of the build that
--earlier names. The CPU time is that of the server and its model worker. They take turns, source by
source. A source is one of retrieval_sets.py.
"""

import contextlib
import shutil
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path
from statistics import fmean
from typing import Any

from common import say
from embedders import total_cpu_s
from part_answers import ROLES
from part_words import wait_idle
from ranking import store
from retrieval_sets import Json, Query, load

from server import Server


@dataclass
class Contender:
    name: str
    server: Server
    options: Json
    seconds: list[float] = field(default_factory=list)
    facts: list[bool] = field(default_factory=list)
    reranked: int = 0

    def context(self, collection: str, text: str, **more: object) -> Json:
        body = {"text": text, **self.options, **more}
        return self.server.call("POST", f"/v1/collections/{collection}/context?timeout=900", body)

    def ask(self, collection: str, query: Query) -> None:
        before = total_cpu_s(self.server)
        context = self.context(collection, query.text)
        self.seconds.append(total_cpu_s(self.server) - before)
        self.facts.append(any(query.unit_of(p) in query.relevant for p in context["passages"]))
        self.reranked += context.get("reranked", False)


@contextlib.contextmanager
def serving(programs: Path, data: Path) -> Iterator[Server]:
    with Server(programs / "shoald", data, ROLES, ("--document-embedder", "fast")) as server:
        server.wait_models()
        yield server


def run(bench: Any) -> None:
    args = bench.args
    data = args.context_data or bench.work / "contexts"
    sets = [load(Path(source)) for source in args.context_sources.split(",")]
    say(f"\n== contexts: {', '.join(judged.name for judged in sets)}")
    with serving(args.bin, data) as server:
        names = [store(server, judged, "") for judged in sets]
    with contextlib.ExitStack() as stack:
        copy = shutil.copytree(data, bench.work / "contexts-earlier") if args.earlier else None
        ours = Contender("default", stack.enter_context(serving(args.bin, data)), {})
        other = (
            Contender("earlier", stack.enter_context(serving(args.earlier, copy)), {})
            if copy
            else Contender("reranked", ours.server, {"rerank": True})
        )
        for name, judged in zip(names, sets, strict=True):
            for contender in ours, other:
                contender.context(name, judged.queries[0].text, rerank=True)  # loads the models
                wait_idle(contender.server)
                for query in judged.queries[: args.queries or None]:
                    contender.ask(name, query)
    for one in ours, other:
        cpu_ms, facts = 1000 * fmean(one.seconds), sum(one.facts)
        bench.keep("contexts", contender=one.name, cpu_ms=cpu_ms, facts=facts, of=len(one.facts))
        say(f"{one.name}: {cpu_ms:.1f} CPU ms; {facts} of {len(one.facts)} have the fact")
    speed = sum(other.seconds) / sum(ours.seconds)
    bench.keep("contexts speed", speed=speed, reranked=ours.reranked)
    say(f"the default is {speed:.1f} times as fast, and has reranked {ours.reranked}")
