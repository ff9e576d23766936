"""What readers cost a search: callers in 1, 10 and 100 groups beside the operator, who sees all.

    python bench/readers.py build/bin/shoald --passages 1000000

The data is drawn. A document has 10 passages near one of many overlapping topics, with words by
Zipf's law. One document in 50 is open, and the others name 1 to 3 of 100 groups. A time is the
median of the server's CPU time for a request over HTTP, with the callers taking turns. Recall@10 is
against the caller's own exact search.
"""

import argparse
import base64
import hmac
import json
import socket
import statistics
import tempfile
import time
from pathlib import Path
from typing import Any

import numpy as np

import wire
from server import Server

KEY = "the-key-of-this-measurement"
PATH = "/collections/c"
GROUPS = [f"group:g{i}" for i in range(100)]
PER_DOCUMENT, BATCH, TOPICS, LATENT = 10, 5000, 1000, 24
WORDS = np.array([f"w{i}" for i in range(50000)], dtype=object)
TURN, EXACT_QUERIES, COLD_QUERIES = 25, 100, 20


class Caller:
    """One connection. `seconds` is what its last request has cost the server."""

    def __init__(self, server: Server, groups: int = 0) -> None:
        self.name = f"{groups} groups" if groups else "operator"
        self.key = token(["user:ada", *GROUPS[:groups]]) if groups else KEY.encode()
        host, port = server.http.removeprefix("http://").split(":")
        self.address = (host, int(port))
        self.server = server
        self.seconds = 0.0
        self.effort: dict[str, Any] = {}
        self.exact: list[set[int]] = []

    def connect(self) -> None:
        self.stream = socket.create_connection(self.address).makefile("rwb")

    def call(self, method: str, path: str, body: dict[str, Any]) -> Any:
        request = wire.http(method, path, body)
        request = request.replace(b"\r\n", b"\r\napi-key: %s\r\n" % self.key, 1)
        start = self.server.cpu_s()
        self.stream.write(request)
        self.stream.flush()
        head = b""
        while (line := self.stream.readline()).strip():
            head += line
        reply = self.stream.read(int(head.lower().split(b"content-length:")[1].split()[0]))
        self.seconds = self.server.cpu_s() - start
        if head.split()[1] != b"200":
            raise SystemExit(f"{path}: {reply!r}")
        return json.loads(reply)["result"]

    def search(self, query: dict[str, Any]) -> set[int]:
        query = {**self.effort, **query}
        return {p["id"] for p in self.call("POST", f"{PATH}/points/query", query)["points"]}


def token(readers: list[str]) -> bytes:
    def code(data: bytes) -> bytes:
        return base64.urlsafe_b64encode(data).rstrip(b"=")

    parts = ({"alg": "HS256"}, {"access": "r", "readers": readers})
    signed = b".".join(code(json.dumps(part).encode()) for part in parts)
    return signed + b"." + code(hmac.digest(KEY.encode(), signed, "sha256"))


class Data:
    def __init__(self, dim: int) -> None:
        self.draw = np.random.default_rng(1)
        self.topics = self.draw.normal(size=(TOPICS, LATENT))
        self.basis = self.draw.normal(size=(LATENT, dim))

    def vectors(self, documents: int, each: int) -> Any:
        near = self.topics[self.draw.integers(TOPICS, size=documents)].repeat(each, axis=0)
        rows = self.draw.normal(near, 0.8) @ self.basis
        return np.rint(20 * self.draw.normal(rows)).astype(int).tolist()

    def text(self, least: int, most: int) -> str:
        ranks = len(WORDS) ** self.draw.random(self.draw.integers(least, most + 1))
        return " ".join(WORDS[ranks.astype(int) - 1])

    def payloads(self) -> list[dict[str, Any]]:
        groups = {GROUPS[i] for i in self.draw.integers(100, size=self.draw.integers(1, 4))}
        readers = {} if self.draw.random() < 0.02 else {"_readers": sorted(groups)}
        return [{"text": self.text(20, 60), **readers} for _ in range(PER_DOCUMENT)]


def load(operator: Caller, data: Data, passages: int, dim: int) -> None:
    operator.connect()
    operator.call("PUT", PATH, {"vectors": {"size": dim, "distance": "Cosine"}, "shard_number": 1})
    operator.call("PUT", f"{PATH}/index?wait=true",
                  {"field_name": "text", "field_schema": {"type": "text", "scoring": True}})
    documents = BATCH // PER_DOCUMENT
    for first in range(0, passages, BATCH):
        operator.call("PUT", f"{PATH}/points?wait=true&timeout=600", {"batch": {
            "ids": list(range(first, first + BATCH)),
            "vectors": data.vectors(documents, PER_DOCUMENT),
            "payloads": [p for _ in range(documents) for p in data.payloads()]}})
    operator.call("POST", f"/v1{PATH}/optimize?timeout=3600", {})


def recall(caller: Caller, queries: list[dict[str, Any]]) -> float:
    caller.connect()
    if not caller.exact:
        caller.exact = [caller.search({**q, "params": {"exact": True}})
                        for q in queries[:EXACT_QUERIES]]
    return statistics.mean(len(caller.search(q) & best) / 10
                           for q, best in zip(queries, caller.exact))


def match_recall(callers: list[Caller], queries: list[dict[str, Any]]) -> None:
    """Gives each caller the least effort at which it finds as much as the operator by default."""
    wanted = recall(callers[0], queries)
    for caller in callers[1:-1]:
        for nprobe in (1, 2, 3, 4, 6, 8, 11, 16, 22, 32, 45, 64, 90, 128):
            caller.effort = {"params": {"nprobe": nprobe}}
            if recall(caller, queries) >= wanted:
                break


def measure(kind: str, callers: list[Caller], queries: list[dict[str, Any]]) -> None:
    warm: dict[Caller, list[float]] = {caller: [] for caller in callers}
    cold: dict[Caller, list[float]] = {caller: [] for caller in callers}
    for caller in callers:
        caller.connect()
    for first in range(0, len(queries), TURN):
        for caller in callers:
            for query in queries[first:first + TURN]:
                caller.search(query)
                warm[caller].append(caller.seconds)
    for n, query in enumerate(queries[:COLD_QUERIES]):
        for caller in callers:
            callers[0].call("POST", f"{PATH}/points/payload?wait=true",
                            {"points": [0], "payload": {"n": n}})
            caller.search(query)
            cold[caller].append(caller.seconds)
    for caller in callers:
        caller.connect()
        seen = caller.call("POST", f"{PATH}/points/count", {})["count"]
        ms, base, after = (1000 * statistics.median(times)
                           for times in (warm[caller], warm[callers[0]], cold[caller]))
        shown = "exact" if kind == "words" else f"{recall(caller, queries):.3f}"
        print(f"| {kind} | {caller.name} | {seen:,} | {ms:.2f} | {ms / base:.2f} | {shown} "
              f"| {after:.2f} |", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("shoald", type=Path)
    parser.add_argument("--passages", type=int, default=1_000_000)
    parser.add_argument("--dim", type=int, default=128)
    parser.add_argument("--queries", type=int, default=500)
    parser.add_argument("--data", type=Path, help="keeps the loaded collection for the next run")
    args = parser.parse_args()
    data = Data(args.dim)
    vectors = [{"query": v} for v in data.vectors(args.queries, 1)]
    words = [{"query": {"text": data.text(2, 8)}, "using": "text"} for _ in range(args.queries)]
    with tempfile.TemporaryDirectory() as scratch:
        folder = args.data or Path(scratch) / "data"
        is_loaded = folder.exists()
        with Server(args.shoald, folder, options=("--api-key", KEY)) as server:
            callers = [Caller(server, groups) for groups in (0, 1, 10, 100)]
            if not is_loaded:
                load(callers[0], data, args.passages, args.dim)
            print("| search | caller | may read | ms | ratio | recall | ms after a write |")
            print("|---|---|---|---|---|---|---|")
            measure("words", callers, words)
            measure("vectors", callers, vectors)
            match_recall(callers, vectors)
            measure("vectors, same recall", callers, vectors)
            print(f"{server.cpu_s() + time.process_time():.0f} s of CPU in all")


if __name__ == "__main__":
    main()
