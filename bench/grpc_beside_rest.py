#!/usr/bin/env python3
"""Uploads and searches over gRPC beside the same over REST, in turns, against one server.

    $(deps/venv.sh build tests/requirements.txt)/bin/python bench/grpc_beside_rest.py

"client" is Qdrant's Python client with and without prefer_grpc. "bare" sends requests that were
encoded before, so it shows the server's part. Both APIs must find the same points.
"""

from __future__ import annotations

import argparse
import http.client
import json
import random
import statistics
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import grpc
from qdrant_client import QdrantClient, models
from qdrant_client import grpc as pb
from qdrant_client.conversions.conversion import RestToGrpc

from server import Server

NAME = "points"
BATCH = 256
Work = Callable[[], object]


def server_cpu_s(pid: int) -> float:
    """Linux names the CPU clock of another process by the complement of its id."""
    return time.clock_gettime(~pid << 3 | 2)


def with_client(client: QdrantClient, batches: list[list[models.PointStruct]],
                queries: list[list[float]]) -> tuple[Work, Work]:
    return (lambda: [client.upsert(NAME, batch) for batch in batches],
            lambda: [[hit.id for hit in client.query_points(NAME, query).points]
                     for query in queries])


def bare_rest(address: str, batches: list[list[models.PointStruct]],
              queries: list[list[float]]) -> tuple[Work, Work]:
    connection = http.client.HTTPConnection(address)
    uploads = [json.dumps({"points": [p.model_dump() for p in batch]}).encode()
               for batch in batches]
    searches = [json.dumps({"query": query, "with_payload": True}).encode() for query in queries]

    def ask(method: str, path: str, body: bytes) -> Any:
        connection.request(method, f"/collections/{NAME}/points{path}", body)
        return json.loads(connection.getresponse().read())["result"]

    return (lambda: [ask("PUT", "?wait=true", body) for body in uploads],
            lambda: [[hit["id"] for hit in ask("POST", "/query", body)["points"]]
                     for body in searches])


def bare_grpc(address: str, batches: list[list[models.PointStruct]],
              queries: list[list[float]]) -> tuple[Work, Work]:
    channel = grpc.insecure_channel(address)
    upsert = channel.unary_unary("/qdrant.Points/Upsert")
    query = channel.unary_unary("/qdrant.Points/Query", None, pb.QueryResponse.FromString)
    uploads = [pb.UpsertPoints(collection_name=NAME, wait=True,
                               points=map(RestToGrpc.convert_point_struct, batch)
                               ).SerializeToString() for batch in batches]
    searches = [pb.QueryPoints(collection_name=NAME, query={"nearest": {"dense": {"data": vector}}},
                               with_payload={"enable": True}).SerializeToString()
                for vector in queries]
    return (lambda: [upsert(message) for message in uploads],
            lambda: [[hit.id.num for hit in query(message).result] for message in searches])


def timed(work: Work, pid: int, count: int) -> tuple[object, list[float]]:
    """Returns the result, and the microseconds of each of `count` things: elapsed, of this
    process's CPU, and of the server's."""
    clocks: list[Callable[[], float]] = [time.perf_counter, time.process_time,
                                         lambda: server_cpu_s(pid)]
    before = [clock() for clock in clocks]
    result = work()
    return result, [(clock() - begun) * 1e6 / count for clock, begun in zip(clocks, before)]


def measure(server: Server, options: argparse.Namespace) -> None:
    r = random.Random(1)
    rows = [[round(r.gauss(0, 0.05), 9) for _ in range(options.dim)]
            for _ in range(options.points + options.queries)]
    points = [models.PointStruct(id=i, vector=row, payload={"text": f"passage {i}", "n": i})
              for i, row in enumerate(rows[:options.points])]
    given = ([points[at:at + BATCH] for at in range(0, len(points), BATCH)], rows[options.points:])
    address = server.nng.removeprefix("shoal://")
    rest, over_grpc = (QdrantClient(url=server.http, prefer_grpc=prefers, timeout=600,
                                    grpc_port=int(address.rsplit(":", 1)[1]))
                       for prefers in (False, True))
    ways = {("client", "REST"): with_client(rest, *given),
            ("client", "gRPC"): with_client(over_grpc, *given),
            ("bare", "REST"): bare_rest(server.http.removeprefix("http://"), *given),
            ("bare", "gRPC"): bare_grpc(address, *given)}
    times: dict[tuple[str, str, str], list[list[float]]] = {}
    found = []
    pid = server.process.pid
    for _ in range(options.rounds):
        for (sender, api), works in ways.items():
            rest.delete_collection(NAME)
            rest.create_collection(
                NAME, models.VectorParams(size=options.dim, distance=models.Distance.DOT),
                optimizers_config=models.OptimizersConfigDiff(indexing_threshold=0)
                if options.index_later else None)
            took = timed(works[0], pid, options.points)[1]
            times.setdefault(("upload", sender, api), []).append(took)
    server.call("POST", f"/v1/collections/{NAME}/optimize")  # No builder runs beside the searches.
    server.wait_green(NAME)
    for _ in range(options.rounds):
        for (sender, api), works in ways.items():
            hits, took = timed(works[1], pid, options.queries)
            times.setdefault(("search", sender, api), []).append(took)
            found.append(hits)
    if any(hits != found[0] for hits in found):
        raise SystemExit("the searches have found different points")
    print("us for a point or a search, medians: REST, gRPC, REST / gRPC (least..greatest)")
    for what, sender in sorted({key[:2] for key in times}):
        for i, clock in enumerate(("elapsed", "client CPU", "server CPU")):
            old, new = ([took[i] for took in times[what, sender, api]] for api in ("REST", "gRPC"))
            ratios = [a / b for a, b in zip(old, new)]
            print(f"{what} {sender:6} {clock:10} {statistics.median(old):8.1f} "
                  f"{statistics.median(new):8.1f} {statistics.median(ratios):6.2f} "
                  f"({min(ratios):.2f}..{max(ratios):.2f})")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--shoald", type=Path, default=Path("build/bin/shoald"))
    parser.add_argument("--dim", type=int, default=768)
    parser.add_argument("--points", type=int, default=1024)
    parser.add_argument("--queries", type=int, default=300)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--index-later", action="store_true",
                        help="build no index while uploading, as for a bulk load")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as scratch:
        server = Server(options.shoald, Path(scratch) / "data")
        with server:
            measure(server, options)


if __name__ == "__main__":
    main()
