"""What an application's unit test costs, beside Chroma in memory.

A test opens a database with an embedding function, adds ten texts, searches and closes. Each round
starts a process for each contender, which runs TESTS of them. The first includes the import of the
package. The CPU time is that of the process with all its threads and children.

Chroma's EphemeralClient is one database for the whole process, so its test makes a collection and
deletes it. Shoal's has a database of its own, and also parses, chunks and indexes the words.

    python3 bench/part_unit_tests.py    # the same as run.py --only tests, and needs no data set
"""

import importlib
import json
import os
import resource
import statistics
import subprocess
import sys
import tempfile
import time
import zlib
from collections.abc import Callable
from pathlib import Path
from typing import Any

TESTS, ROUNDS, DIM = 30, 5, 64
THINGS = ["harbour", "bakery", "museum", "zoo", "bank", "market", "school", "park", "pool", "inn"]
TEXTS = [f"The {thing} opens at {hour} on weekdays." for hour, thing in enumerate(THINGS, 1)]
QUERY = "The museum opens at 3"


def embed(texts: list[str]) -> list[list[float]]:
    vectors = [[0.0] * DIM for _ in texts]
    for vector, text in zip(vectors, texts, strict=True):
        for word in text.split():
            vector[zlib.crc32(word.encode()) % DIM] += 1
    return vectors


def shoal_test(*where: str) -> str:
    with importlib.import_module("shoal").open(*where, embedder=embed) as db:
        db.add(TEXTS, ids=THINGS)
        return str(db.search(QUERY, limit=3)[0].document)


def directory_test() -> str:
    with tempfile.TemporaryDirectory() as folder:
        return shoal_test(folder)


def chroma_test() -> str:
    chromadb: Any = importlib.import_module("chromadb")
    members = {"__init__": lambda self: None, "__call__": lambda self, input: embed(input)}
    function = type("Words", (chromadb.EmbeddingFunction,), members)()
    client = chromadb.EphemeralClient(chromadb.Settings(anonymized_telemetry=False))
    collection = client.create_collection("documents", embedding_function=function)
    collection.add(ids=THINGS, documents=TEXTS)
    best = collection.query(query_texts=[QUERY], n_results=3)["ids"][0][0]
    client.delete_collection("documents")
    return str(best)


CONTENDERS: dict[str, Callable[[], str]] = {
    "Chroma": chroma_test,
    "Shoal, temporary": shoal_test,
    "Shoal, directory": directory_test,
}


def clocks() -> tuple[float, float]:
    children = resource.getrusage(resource.RUSAGE_CHILDREN)
    return time.process_time() + children.ru_utime + children.ru_stime, time.perf_counter()


def measure(name: str) -> dict[str, float]:
    """Runs in the contender's own process."""
    marks = [clocks()]
    for _ in range(TESTS):
        if (found := CONTENDERS[name]()) != "museum":
            raise SystemExit(f"{name} has found {found}")
        marks.append(clocks())
    figures = {}
    for at, clock in enumerate(("CPU", "wall")):
        figures[f"first, {clock}"] = marks[1][at] - marks[0][at]
        figures[f"later, {clock}"] = (marks[-1][at] - marks[1][at]) / (TESTS - 1)
    return figures


def compare(library: Path, rounds: int) -> dict[str, list[dict[str, float]]]:
    # A contender's process must not import beforehand what its package needs.
    from common import ROOT, ratio_text, ratios, say

    env = {**os.environ, "SHOAL_LIBRARY": str(library), "PYTHONPATH": str(ROOT / "python")}
    env.pop("PYTHONDONTWRITEBYTECODE", None)  # An installed package is compiled.
    runs: dict[str, list[dict[str, float]]] = {name: [] for name in CONTENDERS}
    for number in range(rounds + 1):
        for name, figures in runs.items():
            printed = subprocess.check_output([sys.executable, __file__, name], env=env)
            figures += [json.loads(printed)] if number > 0 else []  # The first fills the caches.
    for figure in runs["Chroma"][0]:
        theirs = [one[figure] for one in runs["Chroma"]]
        for name, figures in runs.items():
            ours = [one[figure] for one in figures]
            say(f"{figure:12} {name:17} {statistics.median(ours) * 1000:7.1f} ms   "
                f"{ratio_text(ratios(ours, theirs))} times Chroma's")
    return runs


def run(bench: Any) -> None:
    library = bench.args.bin.parent / "lib/libshoal-embedded.so"
    bench.keep("tests", runs=compare(library, bench.args.rounds))


if __name__ == "__main__":
    if len(sys.argv) > 1:
        print(json.dumps(measure(sys.argv[1])))
    else:
        compare(Path(__file__).resolve().parents[1] / "build/lib/libshoal-embedded.so", ROUNDS)
