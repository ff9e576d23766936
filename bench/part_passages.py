"""The hybrid search of passages without models, beside LanceDB, and BM25 beside tantivy.

The documents are real text (corpus.py), with a heading over each section. A provider in this
process gives static embeddings (passages.py), and there is no reranker. The peers get the texts
and vectors that Shoal has asked that provider for.

A question is some words in a row of a stored passage, and `found` is how often the hits have them.
Shoal answers over HTTP, and its CPU time includes its call to the provider. The peers are called in
their own processes, and LanceDB is given the question's vector.
"""

import contextlib
import http.server
import itertools
import json
import os
import shutil
import threading
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path
from statistics import fmean, median
from subprocess import PIPE, Popen
from typing import Any

import corpus
import numpy as np
import passages
import tantivy
from common import ROOT, K, ratio_text, ratios, say
from part_words import COMPONENTS, DIGITS, Connection, load_tantivy, wait_idle

import wire
from server import Server

PATH = "/v1/collections/passages"
MODELS = {384: passages.SMALL, 1536: passages.LARGE[:2]}
SECTION_WORDS, SECTIONS, DOCUMENTS_AT_ONCE = 110, 10, 50
QUESTION_WORDS = {"long": 24, "short": 4}
TURN_QUESTIONS = 40

# The CPU seconds of some questions, and the texts of each one's hits.
Turn = tuple[float, list[list[str]]]
Contender = Callable[[list[str]], Turn]


class Embedder(http.server.ThreadingHTTPServer):
    """A provider on loopback, which keeps the texts that it is sent."""

    def __init__(self, words: list[str], dim: int) -> None:
        super().__init__(("127.0.0.1", 0), EmbedderHandler)
        self.numbers: dict[str, int] = {}
        uses = np.bincount([self.numbers.setdefault(word, len(self.numbers)) for word in words])
        known = list(self.numbers)
        self.table = np.hstack([passages.embed_words(m, known, uses) for m in MODELS[dim]])
        self.texts: list[str] = []
        self.option = ("--provider", f"http://127.0.0.1:{self.server_address[1]},embedder=embed")
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def vector(self, text: str) -> np.ndarray:
        rows = [self.numbers[word] for word in text.split() if word in self.numbers]
        total = self.table[rows or [0]].sum(axis=0)
        return np.asarray(total / np.linalg.norm(total))


class EmbedderHandler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: Embedder

    def log_message(self, *_: object) -> None:
        pass

    def reply(self, items: list[bytes]) -> None:
        body = b'{"data":[%s]}' % b",".join(items)
        self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body))

    def do_GET(self) -> None:
        self.reply([b'{"id":"embed"}'])

    def do_POST(self) -> None:
        """Components are written as integers, which is quick and leaves their cosines."""
        if self.path != "/v1/embeddings":
            self.send_error(404)
            return
        texts = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["input"]
        self.server.texts += texts
        rows = (np.rint(self.server.vector(text) * DIGITS).astype(np.int32) for text in texts)
        self.reply(
            [
                b'{"index":%d,"embedding":[%s]}' % (i, COMPONENTS[row + DIGITS].tobytes()[:-1])
                for i, row in enumerate(rows)
            ]
        )


def documents_of(sections: list[str]) -> Iterator[dict[str, str]]:
    """A heading, a title and a path are the first words of what they name."""
    for number, own in enumerate(itertools.batched(sections, SECTIONS, strict=False)):
        first = own[0].split()
        yield {
            "id": f"{first[4]}/{first[5]}-{number}.md",
            "type": "text/markdown",
            "title": " ".join(first[:4]),
            "text": "".join(f"## {' '.join(text.split()[:3])}\n\n{text}\n\n" for text in own),
        }


def load(bench: Any, folder: Path, sections: list[str], embedder: Embedder) -> None:
    with Server(bench.args.bin / "shoald", folder / "shoal", options=embedder.option) as server:
        while not server.call("GET", "/v1/status")["models"]:
            time.sleep(0.1)  # polls the progress of another process
        server.call("PUT", PATH, {"embedder": "embed", "shard_number": 1})
        embedder.texts.clear()
        for batch in itertools.batched(documents_of(sections), DOCUMENTS_AT_ONCE, strict=False):
            server.call("PUT", f"{PATH}/documents?timeout=600", {"documents": batch})
        server.wait_green("passages")
    texts = embedder.texts
    (folder / "texts.json").write_text(json.dumps(texts))
    np.save(folder / "vectors.npy", np.stack([embedder.vector(text) for text in texts]))
    load_tantivy(folder / "tantivy", texts.__getitem__, len(texts))


@dataclass
class Shoal:
    server: Server

    def turn(self, requests: list[bytes]) -> tuple[float, list[Any]]:
        with contextlib.closing(Connection(self.server)) as connection:
            before = self.server.cpu_s()
            results = [connection.ask(request)[1]["result"] for request in requests]
            return self.server.cpu_s() - before, results

    def hybrid(self, questions: list[str]) -> Turn:
        bodies = ({"text": text, "limit": K, "rerank": False} for text in questions)
        seconds, results = self.turn([wire.http("POST", f"{PATH}/search", b) for b in bodies])
        return seconds, [[hit["text"] for hit in result["passages"]] for result in results]

    def words(self, questions: list[str]) -> Turn:
        path = "/collections/passages/points/query"
        options = {"using": "text", "limit": K, "with_payload": ["text"]}
        bodies = ({"query": {"text": text}, **options} for text in questions)
        seconds, results = self.turn([wire.http("POST", path, body) for body in bodies])
        return seconds, [[hit["payload"]["text"] for hit in r["points"]] for r in results]


@contextlib.contextmanager
def shoal(programs: Path, data: Path, embedder: Embedder) -> Iterator[Shoal]:
    with Server(programs / "shoald", data, options=embedder.option) as server:
        server.wait_green("passages")
        wait_idle(server)
        yield Shoal(server)


@contextlib.contextmanager
def lancedb(python: str, folder: Path, embedder: Embedder) -> Iterator[Contender]:
    command = [python, str(ROOT / "bench/peer_hybrid.py"), str(folder)]
    quiet = {**os.environ, "LANCEDB_LOG": "error"}
    with Popen(command, stdin=PIPE, stdout=PIPE, text=True, env=quiet) as peer:

        def turn(questions: list[str]) -> Turn:
            assert peer.stdin and peer.stdout
            asked = [(text, embedder.vector(text).tolist()) for text in questions]
            print(json.dumps(asked), file=peer.stdin, flush=True)
            seconds, hits = json.loads(peer.stdout.readline())
            return seconds, hits

        turn([])  # It has its indexes when it answers.
        yield turn


def by_tantivy(folder: Path) -> Contender:
    """Its time is that of the search alone, without the texts of the hits."""
    index = tantivy.Index.open(str(folder / "tantivy"))
    searcher = index.searcher()
    texts = json.loads((folder / "texts.json").read_text())

    def turn(questions: list[str]) -> Turn:
        before = time.process_time()
        queries = (index.parse_query(text, ["text"]) for text in questions)
        found = [searcher.search(query, K, count=False).hits for query in queries]
        seconds = time.process_time() - before
        return seconds, [[texts[searcher.doc(at)["id"][0]] for _, at in hits] for hits in found]

    return turn


def draw_questions(sections: list[str], words: int, rounds: int) -> list[list[str]]:
    draw = np.random.default_rng(words)

    def question() -> str:
        at = draw.integers(SECTION_WORDS - words)
        return " ".join(sections[draw.integers(len(sections))].split()[at : at + words])

    return [[question() for _ in range(TURN_QUESTIONS)] for _ in range(rounds)]


def compare(
    bench: Any, case: str, contenders: dict[str, Contender], turns: list[list[str]]
) -> None:
    """The first turn warms up."""
    ms: dict[str, list[float]] = {name: [] for name in contenders}
    found: dict[str, list[bool]] = {name: [] for name in contenders}
    for questions in turns:
        for name, contender in contenders.items():
            seconds, hits = contender(questions)
            ms[name].append(1000 * seconds / len(questions))
            found[name] += [
                any(q in t for t in own) for q, own in zip(questions, hits, strict=True)
            ]
    for name in contenders:
        speed = ratios(ms[name][1:], ms["Shoal"][1:])
        cpu_ms, share = median(ms[name][1:]), fmean(found[name])
        bench.keep("passages", case=case, contender=name, cpu_ms=cpu_ms, found=share, speed=speed)
        beside = "" if name == "Shoal" else f"; Shoal's speed {ratio_text(speed)}"
        say(f"{case}: {name} {cpu_ms:.2f} CPU ms, found {share:.2f}{beside}")


def measure(bench: Any, rows: int, dim: int) -> None:
    args = bench.args
    kinds = (corpus.passages(kind, args.cache, SECTION_WORDS) for kind in corpus.PACKAGES)
    sections = list(itertools.islice(itertools.chain.from_iterable(kinds), rows))
    folder = (args.words_dir or bench.work) / f"passages{rows}x{dim}"
    say(f"\n== passages: {len(sections)} sections, {dim} dimensions, top {K}")
    with contextlib.ExitStack() as stack:
        embedder = stack.enter_context(Embedder(" ".join(sections).split(), dim))
        if not (folder / "tantivy").exists():
            folder.mkdir(parents=True)
            load(bench, folder, sections, embedder)
        builds = {"Shoal": (args.bin, folder / "shoal")}
        if args.earlier:
            copy = shutil.copytree(folder / "shoal", bench.work / f"earlier{rows}x{dim}")
            builds["earlier"] = (args.earlier, copy)
        ours = {name: stack.enter_context(shoal(*b, embedder)) for name, b in builds.items()}
        hybrid: dict[str, Contender] = {name: one.hybrid for name, one in ours.items()}
        words: dict[str, Contender] = {name: one.words for name, one in ours.items()}
        words["tantivy"] = by_tantivy(folder)
        if args.optional_python and "lancedb" not in args.skip.split(","):
            hybrid["LanceDB"] = stack.enter_context(lancedb(args.optional_python, folder, embedder))
        for length, count in QUESTION_WORDS.items():
            turns = draw_questions(sections, count, args.rounds + 1)
            compare(bench, f"{rows} x {dim}, hybrid, {length}", hybrid, turns)
            compare(bench, f"{rows} x {dim}, BM25, {length}", words, turns)


def run(bench: Any) -> None:
    for size in bench.args.passage_sizes.split(","):
        rows, dim = map(int, size.split("x"))
        measure(bench, rows, dim)
