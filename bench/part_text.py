"""What text costs without vectors, beside tantivy and SQLite's FTS5: the bytes written, the CPU
time and the disk of a load, and then searches by words.

All three store the passages of part_words.py with their ids, index them for BM25 without positions,
and make each batch durable before the next. The load is measured at a tenth of the rows and at all
of them. Bytes written are those of write calls or those that the kernel charges, whichever are
more; Shoal's include its log, and its disk is the whole data directory of the running server.

Shoal's CPU time is the server's, with HTTP. The peers run in this process, and the time in which
Python prepares their batches is not counted. A search of Shoal is timed inside the server, with the
ids of its hits; tantivy looks up no ids. Both search the segments that the load has left, in turns,
with their files in the page cache.
"""

import contextlib
import json
import os
import re
import sqlite3
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import numpy as np
import tantivy
from common import K, say
from part_words import INDEX, LENGTHS, NAME, TURN_QUERIES, Connection, Texts, by_words, query

import wire
from server import Server, disk_bytes

Batch = list[tuple[int, str]]
Cost = dict[str, float]
WARM_QUERIES = 100


def written(pid: int) -> int:
    counters = Path(f"/proc/{pid}/io").read_text()
    return max(map(int, re.findall(r"^(?:wchar|write_bytes): (\d+)", counters, re.MULTILINE)))


def load_shoal(server: Server, folder: Path, batches: list[Batch]) -> Cost:
    server.call("PUT", f"/collections/{NAME}", {"vectors": {}, "shard_number": 1})
    server.call("PUT", f"/collections/{NAME}/index?wait=true",
                {"field_name": "text", "field_schema": INDEX})
    before, cpu_s = written(server.process.pid), server.cpu_s()
    with contextlib.closing(Connection(server)) as connection:
        for batch in batches:
            points = [{"id": row, "vector": {}, "payload": {"text": text}} for row, text in batch]
            connection.ask(wire.http("PUT", f"/collections/{NAME}/points?wait=true",
                                     {"points": points}))
    if server.wait_green(NAME)["points_count"] != sum(map(len, batches)):
        raise SystemExit("Shoal lacks some passages")
    return {"written": written(server.process.pid) - before, "cpu_s": server.cpu_s() - cpu_s,
            "disk": disk_bytes(folder)}


def load_tantivy(folder: Path, batches: list[Batch]) -> float:
    """Returns the CPU time that Python took to make the documents."""
    schema = tantivy.SchemaBuilder()
    schema.add_text_field("text", stored=True, index_option="freq")
    schema.add_unsigned_field("id", stored=True, indexed=True)
    writer = tantivy.Index(schema.build(), str(folder)).writer(128 << 20, 1)
    preparing_s = 0.0
    for batch in batches:
        start = time.thread_time()
        documents = [tantivy.Document(text=text) for _, text in batch]
        for document, (row, _) in zip(documents, batch, strict=True):
            document.add_unsigned("id", row)
        preparing_s += time.thread_time() - start
        for document in documents:
            writer.add_document(document)
        writer.commit()
    writer.wait_merging_threads()
    return preparing_s


def load_fts5(folder: Path, batches: list[Batch]) -> float:
    with contextlib.closing(sqlite3.connect(folder / "text.db")) as db:
        db.executescript("PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL;"
                         "CREATE VIRTUAL TABLE passages USING fts5(text, detail = column)")
        for batch in batches:
            with db:
                db.executemany("INSERT INTO passages (rowid, text) VALUES (?, ?)", batch)
    return 0.0


def load_peer(load: Callable[[Path, list[Batch]], float], folder: Path,
              batches: list[Batch]) -> Cost:
    folder.mkdir()
    before, start = written(os.getpid()), time.process_time()
    preparing_s = load(folder, batches)
    return {"written": written(os.getpid()) - before,
            "cpu_s": time.process_time() - start - preparing_s, "disk": disk_bytes(folder)}


def search(bench: Any, server: Server, folder: Path, held_out: list[list[str]]) -> None:
    index = tantivy.Index.open(str(folder))
    searcher = index.searcher()
    with contextlib.closing(Connection(server)) as connection:
        for length in LENGTHS:
            ours, theirs = [], []
            for first in range(0, len(held_out), TURN_QUERIES):
                asked = [" ".join(dict.fromkeys(words[:length]))
                         for words in held_out[first:first + TURN_QUERIES]]
                answers = [connection.ask(query(by_words(text, "text", K)))[1] for text in asked]
                for text, answer in zip(asked, answers, strict=True):
                    start = time.perf_counter()
                    found = searcher.search(index.parse_query(text, ["text"]), K, count=False)
                    theirs.append(time.perf_counter() - start)
                    ours.append(answer["time"])
                    if len(answer["result"]["points"]) != len(found.hits):
                        raise SystemExit(f"the numbers of hits differ for {json.dumps(text)}")
            shoal_ms, tantivy_ms = (1000 * float(np.median(seconds[WARM_QUERIES:]))
                                    for seconds in (ours, theirs))
            bench.keep("text search", words=length, shoal_ms=shoal_ms, tantivy_ms=tantivy_ms)
            say(f"{length:2} words, median: Shoal {shoal_ms:.3f} ms, tantivy {tantivy_ms:.3f} ms, "
                f"ratio {shoal_ms / tantivy_ms:.2f}")


def measure(bench: Any, texts: Texts, rows: int, searches: bool) -> None:
    size = bench.args.text_batch
    batches = [[(row, texts.text(row)) for row in range(first, min(first + size, rows))]
               for first in range(0, rows, size)]
    text_bytes = sum(len(text) for batch in batches for _, text in batch)
    folder = bench.work / f"text{rows}"
    folder.mkdir()
    say(f"\n== text: {rows} passages, {text_bytes / 1e6:.0f} MB, in batches of {size}")
    with bench.server(folder / "shoal") as server:
        costs = {"Shoal": load_shoal(server, folder / "shoal", batches),
                 "tantivy": load_peer(load_tantivy, folder / "tantivy", batches),
                 "FTS5": load_peer(load_fts5, folder / "fts5", batches)}
        for name, cost in costs.items():
            bench.keep("text load", engine=name, rows=rows, text_bytes=text_bytes, **cost)
            say(f"{name:8} for a byte of text {cost['written'] / text_bytes:.1f} written and "
                f"{cost['disk'] / text_bytes:.2f} on disk; {cost['cpu_s']:.1f} s of CPU, "
                f"{cost['cpu_s'] / costs['tantivy']['cpu_s']:.2f} of tantivy's")
        if searches:
            for file in filter(Path.is_file, folder.rglob("*")):
                file.read_bytes()  # A machine may evict the pages of the engine that waits.
            search(bench, server, folder / "tantivy", texts.held_out)


def run(bench: Any) -> None:
    texts = Texts(bench.args.cache)
    rows = bench.args.rows or 1_000_000
    measure(bench, texts, rows // 10, searches=False)
    measure(bench, texts, rows, searches=True)
