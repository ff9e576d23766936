"""Scale to zero: how soon a server that systemd-socket-activate starts answers its first search,
what sleeping collections leave on the local disk, and how soon one of them answers a search."""

import shutil
import socket
import statistics
import subprocess
import time
from pathlib import Path
from typing import Any

from common import say
from part_collections import disk_mb, make, search

from server import Server

STARTS = 7
READ = 50
POINTS = 100
WAIT_S = 120


def free_ports() -> list[int]:
    with socket.create_server(("127.0.0.1", 0)) as a, socket.create_server(("127.0.0.1", 0)) as b:
        return [a.getsockname()[1], b.getsockname()[1]]


def first_search_ms(program: Path, folder: Path, by_text: bool) -> float:
    ports = free_ports()
    client = Server(program, folder)
    client.http = f"http://127.0.0.1:{ports[0]}"
    with subprocess.Popen(
            ["systemd-socket-activate", *(f"--listen=127.0.0.1:{port}" for port in ports),
             "--setenv=HOME", str(program), "--data", str(folder), "--exit-after", "200ms",
             "--log-level", "off"], stdout=subprocess.DEVNULL, stderr=subprocess.PIPE) as manager:
        try:
            assert manager.stderr is not None
            for _ in ports:
                manager.stderr.readline()  # It says where it listens.
            begin = time.perf_counter()
            if not by_text:
                search(client, 0)
            elif not client.call("POST", "/v1/collections/notes/search",
                                 {"text": "When do backups run?"})["passages"]:
                raise RuntimeError("the first search has found nothing")
            took_ms = (time.perf_counter() - begin) * 1e3
            if manager.wait(timeout=WAIT_S) != 0:
                raise RuntimeError("the idle server has not ended cleanly")
        finally:
            manager.kill()
    return took_ms


def run_activation(bench: Any) -> None:
    if shutil.which("systemd-socket-activate") is None:
        raise SystemExit("this part needs systemd-socket-activate, of the package systemd")
    program, folder = bench.args.bin / "shoald", bench.work / "activation"
    with Server(program, folder, "gateway,node,catalog,generator") as server:
        make(server, 0, 1000)
        server.wait_models()
        server.call("PUT", "/v1/collections/notes", {})
        server.call("PUT", "/v1/collections/notes/documents",
                    {"documents": [{"id": "backups", "text": "Backups run at three at night."}]})
    say(f"\n== socket activation: from the connection to the first hits, {STARTS} starts")
    for kind in ("vector", "text"):
        times = [first_search_ms(program, folder, kind == "text") for _ in range(STARTS)]
        line = {"median_ms": round(statistics.median(times)), "max_ms": round(max(times))}
        bench.keep("activation", search=kind, **line)
        say(f"by {kind}: {line}")


def run_sleep(bench: Any) -> None:
    count = bench.args.collections
    folder, store = bench.work / "sleep", bench.work / "store"
    with Server(bench.args.bin / "shoald", folder, options=("--backup-to", store)) as server:
        empty_mb = disk_mb(folder)
        falling = []
        for i in range(count):
            make(server, i, POINTS)
            begin = time.perf_counter()
            server.call("POST", f"/v1/collections/customer-{i}/sleep")
            falling.append((time.perf_counter() - begin) * 1e3)
        deadline = time.monotonic() + WAIT_S
        while any((folder / "shards").iterdir()):
            if time.monotonic() > deadline:
                raise RuntimeError("the shards of sleeping collections are still there")
            time.sleep(0.2)  # polls the progress of another process
        line = {"collections": count, "empty_mb": round(empty_mb, 1),
                "local_mb": round(disk_mb(folder), 1),
                "catalog_mb": round((folder / "catalog.mdb").stat().st_blocks * 512 / 1e6, 1),
                "log_mb": round((folder / "log.mdb").stat().st_blocks * 512 / 1e6, 1),
                "store_mb": round(disk_mb(store), 1),
                "sleep_ms": round(statistics.median(falling), 1), **server.memory_mb()}
        reading = [search(server, i) for i in range(0, count, max(1, count // READ))]
    line |= {"read_ms": round(statistics.median(reading), 1),
             "read_max_ms": round(max(reading), 1)}
    bench.keep("sleep", **line)
    say(f"\n== sleeping collections of {POINTS} points each\n{line}")
