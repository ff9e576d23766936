"""What documents cost as records, with a mock embedder.

    records.py mirror [--bin build/bin] [--texts FILE..]
    records.py search [--bin build/bin] [--tenants 2000] [--memories 50000] [--index]
    records.py hits [--bin build/bin] [--memories 50000]

`mirror` counts the bytes that the server writes (/proc/PID/io) to mirror 3,000 rows with 1.2 MB of
text: at first, when none has changed, and after 30 edits and 30 deletions. If LanceDB is installed,
its merge_insert does the same, without any index. With `--texts`, each of those files is a row.

`search` measures the server's CPU time for a tenant's hybrid search among its memories, without
the reranker. `--index` creates a tenant index first. It uses only HTTP, so `--bin` may name the
programs of another release.

`hits` measures that time for longer and longer lists, in documents of ten passages.
"""

import argparse
import contextlib
import functools
import importlib
import json
import os
import random
import statistics
import sys
import tempfile
import time
import urllib.request
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from common import ROOT, say

from server import Server

sys.path += [str(ROOT / "tests/e2e"), str(ROOT / "python")]
provider = importlib.import_module("provider")

ROWS = 3000
CHANGES = 30
QUIET_S = 3
FLUSH_S = 31  # A shard writes small changes to state.mdb so much later.
KEY = "k" * 40
SEARCHES = 200
ROUNDS = 5

DRAW = random.Random(1)
WORDS = ["".join(DRAW.choices("abcdefghilmnoprstu", k=6)) for _ in range(3000)]

type Rows = list[dict[str, Any]]


def sentence(words: int) -> str:
    return " ".join(DRAW.choices(WORDS, k=words)) + "."


@contextlib.contextmanager
def serve(programs: Path, *options: str) -> Iterator[Server]:
    with tempfile.TemporaryDirectory() as top, provider.Provider(["word-embed"]) as model:
        options += ("--provider", f"{model.url},embedder=word-embed")
        with Server(programs / "shoald", Path(top) / "data", options=options) as server:
            while not send(server, KEY, "GET", "/v1/status")["models"]:
                time.sleep(0.1)
            yield server


def send(server: Server, key: str, method: str, path: str, body: object = None) -> Any:
    data = None if body is None else json.dumps(body).encode()
    headers = {"Content-Type": "application/json", "api-key": key}
    request = urllib.request.Request(server.http + path, data, headers, method=method)
    with urllib.request.urlopen(request) as reply:
        return json.load(reply)["result"]


def await_indexes(server: Server, collection: str) -> None:
    while send(server, KEY, "GET", f"/collections/{collection}")["status"] != "green":
        time.sleep(0.2)


def written(pid: int) -> int:
    counts = dict(line.split(": ") for line in Path(f"/proc/{pid}/io").read_text().splitlines())
    return int(counts["write_bytes"])


def written_at_rest(pid: int, wait_s: float) -> int:
    """Waits for the work in the background, which belongs to the step before."""
    last = written(pid)
    time.sleep(wait_s)
    while (now := written(pid)) != last:
        last = now
        time.sleep(QUIET_S)
    return last


def make_steps(files: list[Path]) -> dict[str, Rows]:
    texts = [f.read_text(errors="replace") for f in files] or [sentence(57) for _ in range(ROWS)]
    say(f"{len(texts)} rows with {sum(len(text.encode()) for text in texts) / 1e6:.1f} MB of text")
    rows: Rows = [
        {"id": f"row-{i}", "title": f"Ticket {i}", "text": text, "state": "open"}
        for i, text in enumerate(texts)
    ]
    edited = [{**row, "text": sentence(57)} for row in rows[:CHANGES]]
    return {
        "first load": rows,
        "no row has changed": rows,
        f"{CHANGES} edits and {CHANGES} deletions": edited + rows[CHANGES:-CHANGES],
    }


def measure(
    name: str, pid: int, wait_s: float, steps: dict[str, Rows], mirror: Callable[[Rows], object]
) -> None:
    before = written_at_rest(pid, min(wait_s, QUIET_S))
    for step, rows in steps.items():
        counts = mirror(rows)
        at_once = written(pid)
        after = written_at_rest(pid, wait_s if at_once > before else min(wait_s, QUIET_S))
        say(f"{name:8} {step:26} {(after - before) / 1e6:8.3f} MB   {counts}")
        before = after


def merge(table: Any, rows: Rows) -> str:
    """Only the rows that have changed would be embedded, so that is not measured."""
    done = (
        table.merge_insert("id")
        .when_matched_update_all(where="target.text != source.text")
        .when_not_matched_insert_all()
        .when_not_matched_by_source_delete()
        .execute([{**row, "vector": provider.vector_of(row["text"], "first")} for row in rows])
    )
    return f"{done.num_inserted_rows} + {done.num_updated_rows} - {done.num_deleted_rows}"


def measure_lancedb(steps: dict[str, Rows]) -> None:
    try:
        lancedb, arrow = map(importlib.import_module, ("lancedb", "pyarrow"))
    except ImportError:
        say("LanceDB is not installed")
        return
    texts = [(name, arrow.string()) for name in ("id", "title", "text", "state")]
    schema = arrow.schema([*texts, ("vector", arrow.list_(arrow.float32(), provider.DIM))])
    with tempfile.TemporaryDirectory() as top:
        table = lancedb.connect(top).create_table("rows", schema=schema)
        measure("LanceDB", os.getpid(), 0, steps, functools.partial(merge, table))


def measure_mirror(programs: Path, files: list[Path]) -> None:
    os.environ["SHOAL_LIBRARY"] = str(programs.parent / "lib/libshoal-embedded.so")
    shoal = importlib.import_module("shoal")
    steps = make_steps(files)
    with serve(programs, "--api-key", KEY) as server:
        tickets = shoal.open(server.http, api_key=KEY)["tickets"]

        def mirror(rows: Rows) -> object:
            counts = tickets.mirror("rows", rows, link="https://desk.example.org/{id}")
            await_indexes(server, "tickets")
            return counts

        measure("Shoal", server.process.pid, FLUSH_S, steps, mirror)
    measure_lancedb(steps)


def measure_search(programs: Path, tenants: int, memories: int, has_index: bool) -> None:
    path = "/v1/collections/memories"
    with serve(programs, "--api-key", KEY) as server:
        send(server, KEY, "PUT", path, {})
        if has_index:
            schema = {"type": "keyword", "is_tenant": True}
            index = {"field_name": "tenant", "field_schema": schema}
            send(server, KEY, "PUT", "/collections/memories/index?wait=true", index)
        keys = [f"shoal_for:tenant=user{i}:{KEY}" for i in range(tenants)]
        for key in keys:
            own = [{"id": f"m{i}", "text": sentence(12)} for i in range(memories // tenants)]
            send(server, key, "PUT", f"{path}/documents", {"documents": own})
        await_indexes(server, "memories")
        times_ms = []
        for _ in range(1 + ROUNDS):  # The first round warms the caches.
            begin_s = server.cpu_s()
            for key in DRAW.choices(keys, k=SEARCHES):
                query = {"text": sentence(4), "rerank": False}
                found = send(server, key, "POST", f"{path}/search", query)
                assert found["passages"]
            times_ms.append((server.cpu_s() - begin_s) * 1000 / SEARCHES)
    del times_ms[0]
    say(
        f"{tenants} tenants, {memories} memories: {statistics.median(times_ms):.2f} ms of CPU time "
        f"for a search ({min(times_ms):.2f}..{max(times_ms):.2f})"
    )


def measure_hits(programs: Path, passages: int) -> None:
    path = "/v1/collections/memories"
    with serve(programs, "--api-key", KEY) as server:
        for first in range(0, passages // 10, 500):
            texts = ("\n\n".join(sentence(14) for _ in range(10)) for _ in range(500))
            own = [{"id": f"m{i}", "text": text} for i, text in enumerate(texts, first)]
            body = {"documents": own, "create": {"chunk_words": 16}}
            send(server, KEY, "PUT", f"{path}/documents", body)
        await_indexes(server, "memories")
        queries = [sentence(4) for _ in range(20)]
        for per_document in (None, 1):
            for limit in (64, 256, 1000):
                begin_s = server.cpu_s()
                for text in queries:
                    query = {"text": text, "limit": limit, "per_document": per_document}
                    found = send(server, KEY, "POST", f"{path}/search", query | {"rerank": False})
                    assert len(found["passages"]) == limit
                took_ms = (server.cpu_s() - begin_s) * 1000 / len(queries)
                say(
                    f"limit {limit}, per_document {per_document}: {took_ms:.1f} ms of CPU time, "
                    f"{took_ms * 1000 / limit:.0f} us for each hit"
                )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("part", choices=["mirror", "search", "hits"])
    parser.add_argument("--bin", type=Path, default=ROOT / "build/bin")
    parser.add_argument("--texts", type=Path, nargs="+", default=[])
    parser.add_argument("--tenants", type=int, default=2000)
    parser.add_argument("--memories", type=int, default=50000)
    parser.add_argument("--index", action="store_true")
    args = parser.parse_args()
    if args.part == "mirror":
        measure_mirror(args.bin.resolve(), args.texts)
    elif args.part == "hits":
        measure_hits(args.bin.resolve(), args.memories)
    else:
        measure_search(args.bin.resolve(), args.tenants, args.memories, args.index)


if __name__ == "__main__":
    main()
