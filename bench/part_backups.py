"""What a backup sends after one change, beside the first one. Half of the bytes are payloads under
random ids, and half are the originals of documents. Then the payloads go to sleep, twice."""

from __future__ import annotations

import contextlib
import random
import time
import urllib.request
import uuid
from collections.abc import Callable
from pathlib import Path
from typing import Any

from common import say

from server import Server

TEXT_BYTES = 1000
BATCH = 2000
ORIGINAL_BYTES = 500_000
# The passages of a document have ids that lie far apart.
DOCUMENT_PASSAGES = 30


def point_id(n: int) -> str:
    return str(uuid.UUID(bytes=random.Random(n).randbytes(16)))


def write(server: Server, numbers: range, draw: random.Random) -> None:
    server.call("PUT", "/collections/texts/points?wait=true", {"points": [
        {"id": point_id(n), "vector": [draw.random() for _ in range(4)],
         "payload": {"document": f"d{n // DOCUMENT_PASSAGES}",
                     "text": draw.randbytes(TEXT_BYTES // 2).hex()}} for n in numbers]})


def delete(server: Server, numbers: range) -> None:
    server.call("POST", "/collections/texts/points/delete?wait=true",
                {"points": [point_id(n) for n in numbers]})


def upload(server: Server, number: int, draw: random.Random) -> None:
    """The file's bulk is a comment, so that there is little to embed."""
    text = f"File number {number}.\n\n<!-- {draw.randbytes(ORIGINAL_BYTES // 2).hex()} -->\n"
    request = urllib.request.Request(f"{server.http}/v1/collections/files/files/{number}.md",
                                     method="PUT", data=text.encode())
    with urllib.request.urlopen(request, timeout=900) as answer:
        answer.read()


def fill(server: Server, points: int, files: int, draw: random.Random) -> None:
    server.wait_models()
    server.call("PUT", "/collections/texts",
                {"vectors": {"size": 4, "distance": "Euclid"}, "shard_number": 1})
    server.call("PUT", "/collections/texts/index?wait=true",
                {"field_name": "document", "field_schema": "keyword"})
    for at in range(0, points, BATCH):
        write(server, range(at, min(at + BATCH, points)), draw)
    server.call("PUT", "/v1/collections/files", {"shard_number": 1})
    for number in range(files):
        upload(server, number, draw)
    for name in "texts", "files":
        server.call("POST", f"/v1/collections/{name}/optimize", {})


def stored(store: Path) -> dict[tuple[int, int], int]:
    """The sizes of the store's files, each once however many names it has. A file that is written
    again has another time."""
    sizes = {}
    for path in filter(Path.is_file, store.rglob("*")):
        with contextlib.suppress(FileNotFoundError):  # The server is removing an older snapshot.
            found = path.stat()
            sizes[found.st_ino, found.st_mtime_ns] = found.st_size
    return sizes


def measure(bench: Any, server: Server, path: str, change: str, first: int | None) -> int:
    """Returns the bytes that a request writes to the store, its lists included."""
    store = bench.work / "backups-store"
    before, cpu_s, start = stored(store), server.cpu_s(), time.monotonic()
    server.call("POST", path, {})
    seconds, cpu_s = time.monotonic() - start, server.cpu_s() - cpu_s
    sent = sum(size for key, size in stored(store).items() if key not in before)
    share = sent / (first or sent)
    bench.keep("backups", change=change, sent_mb=sent / 1e6, share=share, seconds=seconds,
               cpu_s=cpu_s)
    say(f"{change:34} {sent / 1e6:8.2f} MB {share:8.2%}  {seconds:5.1f} s, {cpu_s:5.1f} s of CPU")
    return sent


def run(bench: Any) -> None:
    half = bench.args.backup_mb * 1_000_000 // 2
    points, files = half // TEXT_BYTES, half // ORIGINAL_BYTES
    draw = random.Random(1)
    say(f"\n== backups: {points} payloads and {files} originals, {bench.args.backup_mb} MB")
    with Server(bench.args.bin / "shoald", bench.work / "backups", "gateway,node,catalog,generator",
                ("--backup-to", bench.work / "backups-store")) as server:
        fill(server, points, files, draw)
        changes: dict[str, Callable[[], object]] = {
            "one more point": lambda: write(server, range(points, points + 1), draw),
            "one point edited": lambda: write(server, range(1), draw),
            "one point deleted": lambda: delete(server, range(1, 2)),
            f"{DOCUMENT_PASSAGES} points of a document deleted":
                lambda: delete(server, range(DOCUMENT_PASSAGES, 2 * DOCUMENT_PASSAGES)),
            "one more file": lambda: upload(server, files, draw),
            "one file deleted": lambda: server.call(
                "POST", "/v1/collections/files/documents/delete", {"documents": ["0.md"]}),
        }
        first = measure(bench, server, "/v1/snapshots", "the first backup", None)
        for name, change in changes.items():
            change()
            measure(bench, server, "/v1/snapshots", name, first)
        first = measure(bench, server, "/v1/collections/texts/sleep", "the first sleep", None)
        write(server, range(2, 3), draw)
        measure(bench, server, "/v1/collections/texts/sleep", "a sleep after one edit", first)
