"""What payloads cost a server, beside another build of it.

    payloads.py OTHER/bin [--bin build/bin] [--points 50000] [--text-bytes 900]

Loads points with UUIDs, a text and 32 dimensions into both, in batches of 100. Then it reads them
in rounds that take turns. It prints the servers' CPU time, and what the load wrote (/proc/PID/io).
"""

import argparse
import random
import statistics
import tempfile
import uuid
from collections.abc import Callable
from pathlib import Path
from typing import Any

from common import ROOT, say

from server import Server, disk_bytes

DIM = 32
BATCH = 100
ROUNDS = 9
POINTS = "/collections/c/points"

type Body = dict[str, Any]


def vector(draw: random.Random) -> list[float]:
    return [round(draw.random(), 3) for _ in range(DIM)]


def written_mb(server: Server) -> float:
    lines = Path(f"/proc/{server.process.pid}/io").read_text().splitlines()
    return int(dict(line.split(": ") for line in lines)["write_bytes"]) / 1e6


def load(servers: list[Server], ids: list[str], text_bytes: int) -> None:
    draw = random.Random(2)
    for server in servers:
        server.call("PUT", "/collections/c", {"vectors": {"size": DIM, "distance": "Euclid"}})
    for at in range(0, len(ids), BATCH):
        points = [{"id": point, "vector": vector(draw),
                   "payload": {"n": draw.randrange(100),
                               "text": draw.randbytes(text_bytes // 2).hex()} if text_bytes else {}}
                  for point in ids[at:at + BATCH]]
        for server in servers:
            server.call("PUT", f"{POINTS}?wait=true", {"points": points})
    for server in servers:
        server.wait_green("c")


def reads(ids: list[str]) -> dict[str, tuple[str, int, Callable[[random.Random], Body]]]:
    """The route of each, how often a round asks it, and its body."""
    def unindexed(draw: random.Random) -> Body:
        return {"must": [{"key": "n", "match": {"value": draw.randrange(100)}}]}

    return {
        "get 1 id": ("", 300, lambda d: {"ids": d.sample(ids, 1)}),
        "get 100 ids": ("", 50, lambda d: {"ids": d.sample(ids, 100)}),
        "scroll 100": ("/scroll", 50, lambda d: {"offset": d.choice(ids), "limit": 100}),
        "scroll 10, unindexed filter": (
            "/scroll", 50, lambda d: {"offset": d.choice(ids), "filter": unindexed(d)}),
        "count, unindexed filter": ("/count", 3, lambda d: {"filter": unindexed(d)}),
        "search 10 with payloads": (
            "/query", 200, lambda d: {"query": vector(d), "with_payload": True}),
        "search 100 with payloads": (
            "/query", 50, lambda d: {"query": vector(d), "with_payload": True, "limit": 100}),
        "search 10, unindexed filter": (
            "/query", 10, lambda d: {"query": vector(d), "filter": unindexed(d)}),
    }


def cpu_us(servers: list[Server], path: str, bodies: list[Body]) -> list[float]:
    """The servers take turns for each request, so that both meet the same machine."""
    before = [server.cpu_s() for server in servers]
    for body in bodies:
        for server in servers:
            server.call("POST", POINTS + path, body)
    return [(server.cpu_s() - at) / len(bodies) * 1e6
            for server, at in zip(servers, before, strict=True)]


def report(what: str, other: float, own: float) -> None:
    say(f"{what:36} {other:10.1f} {own:10.1f} {own / other:6.2f}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("other", type=Path)
    parser.add_argument("--bin", type=Path, default=ROOT / "build/bin")
    parser.add_argument("--points", type=int, default=50000)
    parser.add_argument("--text-bytes", type=int, default=900)
    args = parser.parse_args()
    draw = random.Random(1)
    ids = [str(uuid.UUID(bytes=draw.randbytes(16))) for _ in range(args.points)]
    with (tempfile.TemporaryDirectory() as top,
          Server(args.other / "shoald", Path(top) / "other") as other,
          Server(args.bin / "shoald", Path(top) / "own") as own):
        servers = [other, own]
        load(servers, ids, args.text_bytes)
        say(f"{'':36} {'other':>10} {'own':>10} {'ratio':>6}")
        report("load, CPU s", *(server.cpu_s() for server in servers))
        report("load, MB written", *map(written_mb, servers))
        report("shards, MB on disk", *(disk_bytes(s.data / "shards") / 1e6 for s in servers))
        for what, (path, times, body) in reads(ids).items():
            rounds = [[body(draw) for _ in range(times)] for _ in range(ROUNDS)]
            costs = [cpu_us(servers, path, bodies) for bodies in rounds]
            report(f"{what}, CPU us", *map(statistics.median, zip(*costs, strict=True)))


if __name__ == "__main__":
    main()
