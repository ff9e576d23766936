"""A million passages with their word indexes: BM25 beside tantivy, and hybrid searches.

A passage is one of passages.py with its vector, and goes on for up to 96 more words of its
document, so lengths differ and neighbours overlap. No passage has a held-out one in it. Title,
section and path are words from nearby text. All four fields have the index that documents get.

A query is the first words of a held-out passage, common ones included. Each case has a new
server, so that no query finds its words cached by its own earlier run.
Shoal answers over HTTP; tantivy is called in this process, and looks up no ids.
"""

import contextlib
import json
import socket
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import corpus
import numpy as np
import passages
import tantivy
from common import K, say

import wire
from server import Server, disk_bytes

NAME = "words"
FIELDS = ("text", "section", "title", "path_words")
INDEX = {"type": "text", "tokenizer": "multilingual", "lowercase": True, "ascii_folding": True,
         "scoring": True}
MORE_WORDS_MAX = 96
SECTION_WORDS, DOCUMENT_WORDS = 120, 1200
LENGTHS = (1, 2, 4, 8, 12)
BATCH = 4000
WARM_QUERIES = 300
TURN_QUERIES = 50
CANDIDATES = 16  # as rag/retrieve/passages.c takes from each way of searching
IDLE_WINDOW_S, IDLE_CPU_S = 2.0, 0.05
DIGITS = 9999
COMPONENTS = np.array([b"%5d," % n for n in range(-DIGITS, DIGITS + 1)])


class Texts:
    """The passages in the order of passages.py, each as its place among all words."""

    def __init__(self, cache: Path) -> None:
        self.words: list[str] = []
        place_of: dict[str, int] = {}
        for passage in corpus.passages("prose", cache, passages.WORDS):
            place_of.setdefault(passage, len(self.words))
            self.words += passage.split()
        ordered = sorted(place_of)
        draw = np.random.default_rng(passages.SEED)
        draw.shuffle(ordered)
        places = np.array([place_of[passage] for passage in ordered])
        self.held_out = [passage.split() for passage in ordered[:passages.QUERIES]]
        self.begins = places[passages.QUERIES:]
        stops = np.append(np.sort(places[:passages.QUERIES]), len(self.words))
        more = draw.integers(0, MORE_WORDS_MAX + 1, len(self.begins))
        self.ends = np.minimum(self.begins + passages.WORDS + more,
                               stops[np.searchsorted(stops, self.begins)])

    def text(self, row: int) -> str:
        return " ".join(self.words[self.begins[row]:self.ends[row]])

    def payload(self, row: int) -> dict[str, str]:
        begin = int(self.begins[row])
        section, document = begin - begin % SECTION_WORDS, begin - begin % DOCUMENT_WORDS
        return {"text": self.text(row), "section": " ".join(self.words[section:section + 3]),
                "title": " ".join(self.words[document:document + 4]),
                "path_words": " ".join(self.words[document + 4:document + 6])}


class Connection:
    """HTTP with little of Python's time in it."""

    def __init__(self, server: Server) -> None:
        host, port = server.http.removeprefix("http://").split(":")
        self.socket = socket.create_connection((host, int(port)))
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

    def close(self) -> None:
        self.socket.close()

    def receive(self) -> bytes:
        data = self.socket.recv(1 << 16)
        if not data:
            raise SystemExit("the server has closed the connection")
        return data

    def ask(self, request: bytes) -> tuple[float, Any]:
        """The seconds until the whole answer is here, and the answer."""
        start = time.perf_counter()
        self.socket.sendall(request)
        data = self.receive()
        while b"\r\n\r\n" not in data:
            data += self.receive()
        head, body = data.split(b"\r\n\r\n", 1)
        size = int(head.lower().split(b"content-length:")[1].split()[0])
        while len(body) < size:
            body += self.receive()
        seconds = time.perf_counter() - start
        if head.split()[1] != b"200":
            raise SystemExit(f"the server has refused a request: {body.decode()}")
        return seconds, json.loads(body)


def upsert(texts: Texts, vectors: np.ndarray, first: int) -> bytes:
    """Components are written as integers, which is quick and leaves their cosines."""
    numbers = COMPONENTS[np.rint(vectors * DIGITS).astype(np.int32) + DIGITS]
    body = b'{"points":[%s]}' % b",".join(
        b'{"id":%d,"vector":[%s],"payload":%s}'
        % (row, each.tobytes()[:-1], json.dumps(texts.payload(row)).encode())
        for row, each in enumerate(numbers, first))
    return (f"PUT /collections/{NAME}/points?wait=true&timeout=600 HTTP/1.1\r\nHost: localhost\r\n"
            f"Content-Type: application/json\r\nContent-Length: {len(body)}\r\n\r\n"
            ).encode() + body


def load_shoal(bench: Any, folder: Path, texts: Texts, vectors: np.ndarray) -> None:
    with bench.server(folder) as server, contextlib.closing(Connection(server)) as connection:
        server.call("PUT", f"/collections/{NAME}", {
            "vectors": {"size": passages.SETS["passages"].dim, "distance": "Cosine"},
            "shard_number": 1})
        for field in FIELDS:
            server.call("PUT", f"/collections/{NAME}/index?wait=true",
                        {"field_name": field, "field_schema": INDEX})
        peak_mb = 0.0
        for first in range(0, len(vectors), BATCH):
            connection.ask(upsert(texts, vectors[first:first + BATCH], first))
            peak_mb = max(peak_mb, server.memory_mb()["private_mb"])
        server.wait_green(NAME)
        cpu_s, disk_mb = server.cpu_s(), disk_bytes(folder) >> 20
    bench.keep("words load", cpu_s=cpu_s, peak_private_mb=peak_mb, disk_mb=disk_mb)
    say(f"loaded with vectors: {cpu_s:.0f} s of CPU, {peak_mb:.0f} MB of private memory at most "
        f"between writes, {disk_mb} MB on disk")


def load_tantivy(folder: Path, text_of: Callable[[int], str], rows: int) -> None:
    """One thread with memory for all rows makes one segment, which is searched fastest."""
    schema = tantivy.SchemaBuilder()
    schema.add_text_field("text", index_option="freq")
    schema.add_unsigned_field("id", stored=True)
    folder.mkdir()
    writer = tantivy.Index(schema.build(), str(folder)).writer(2 << 30, 1)
    for row in range(rows):
        document = tantivy.Document()
        document.add_text("text", text_of(row))
        document.add_unsigned("id", row)
        writer.add_document(document)
    writer.commit()
    writer.wait_merging_threads()


def query(body: dict[str, Any]) -> bytes:
    return wire.http("POST", f"/collections/{NAME}/points/query", body)


def by_words(text: str, field: str, limit: int) -> dict[str, Any]:
    return {"query": {"text": text}, "using": field, "limit": limit}


def summary_ms(seconds: list[float]) -> list[float]:
    """The mean, the median and the 99th percentile."""
    summary = (np.mean(seconds), *np.percentile(seconds, (50, 99)))
    return [round(float(each) * 1000, 3) for each in summary]


@dataclass
class Rig:
    bench: Any
    connection: Connection
    index: Any
    held_out: list[list[str]]
    vectors: np.ndarray

    def text(self, number: int, length: int) -> str:
        """Shoal counts a repeated word once, and tantivy would count it twice."""
        return " ".join(dict.fromkeys(self.held_out[number][:length]))

    def turns(self) -> Iterator[range]:
        for first in range(0, len(self.held_out), TURN_QUERIES):
            yield range(first, min(first + TURN_QUERIES, len(self.held_out)))

    def words(self, length: int) -> None:
        searcher = self.index.searcher()
        times: dict[str, list[float]] = {"shoal": [], "inside": [], "tantivy": []}
        shared, same_scores = [], []
        for turn in self.turns():
            asked = [self.text(number, length) for number in turn]
            answers = [self.connection.ask(query(by_words(text, "text", K))) for text in asked]
            for text, (seconds, answer) in zip(asked, answers):
                start = time.perf_counter()
                found = searcher.search(self.index.parse_query(text, ["text"]), K, count=False)
                times["tantivy"].append(time.perf_counter() - start)
                times["shoal"].append(seconds)
                times["inside"].append(answer["time"])
                points = answer["result"]["points"]
                ids = {searcher.doc(address)["id"][0] for _, address in found.hits}
                if points:
                    shared.append(len(ids & {point["id"] for point in points}) / len(points))
                    same_scores.append(points[-1]["score"] / found.hits[-1][0])
        ms = {side: summary_ms(seconds[WARM_QUERIES:]) for side, seconds in times.items()}
        overlap, tenth = float(np.mean(shared)), float(np.median(same_scores))
        self.bench.keep("words", words=length, overlap=overlap, last_score_ratio=tenth, **ms)
        say(f"{length:2} words, mean, p50, p99 in ms: Shoal {ms['shoal']}, inside the server "
            f"{ms['inside']}, tantivy {ms['tantivy']}; overlap {overlap:.3f}, "
            f"ratio of the last scores {tenth:.3f}")

    def hybrid(self, name: str, fields: tuple[str, ...], fused: bool) -> None:
        seconds = []
        for number, row in enumerate(self.vectors):
            vector = row.astype(float).round(5).tolist()
            text = self.text(number, passages.WORDS)
            ways = [{"query": vector, "limit": CANDIDATES},
                    *(by_words(text, field, CANDIDATES) for field in fields)]
            seconds.append(self.connection.ask(query({
                "prefetch": ways, "query": {"fusion": "rrf"} if fused else vector,
                "limit": K if fused else CANDIDATES * len(ways), "with_payload": True}))[0])
        ms = summary_ms(seconds[WARM_QUERIES:])
        self.bench.keep("words hybrid", case=name, ms=ms)
        say(f"{name}, mean, p50, p99 in ms: {ms}")


def wait_idle(server: Server) -> None:
    """After its start a server checks all pages of its store, and reads slowly until then."""
    used_s = -IDLE_CPU_S - 1
    while server.cpu_s() - used_s > IDLE_CPU_S:
        used_s = server.cpu_s()
        time.sleep(IDLE_WINDOW_S)


def run(bench: Any) -> None:
    data = bench.data("passages")
    say(f"\n== words: {data.rows} passages, top {K}")
    folder = (bench.args.words_dir or bench.work) / f"words{data.rows}"
    texts = Texts(bench.args.cache)
    if not (folder / "loaded").exists():
        folder.mkdir(parents=True)
        load_shoal(bench, folder / "shoal", texts, data.vectors())
        load_tantivy(folder / "tantivy", texts.text, data.rows)
        (folder / "loaded").touch()
    index = tantivy.Index.open(str(folder / "tantivy"))

    @contextlib.contextmanager
    def new_rig() -> Iterator[Rig]:
        with bench.server(folder / "shoal") as server:
            server.wait_green(NAME)
            wait_idle(server)
            with contextlib.closing(Connection(server)) as connection:
                yield Rig(bench, connection, index, texts.held_out[:data.queries], data.asked())
            bench.keep("words memory", **server.memory_mb())

    for length in LENGTHS:
        with new_rig() as rig:
            rig.words(length)
    with new_rig() as rig:
        rig.hybrid("vector and text, fused", FIELDS[:1], fused=True)
    with new_rig() as rig:
        rig.hybrid("vector and four fields, as for a question", FIELDS, fused=False)
    say(f"private memory of the server afterwards: {bench.results[-1]['private_mb']:.0f} MB")
