"""Parquet in and out: `shoal import` and `shoal export` beside LanceDB, by CPU time.

Shoal's time is that of the command and its server, until the server has nothing left to do.
LanceDB's is that of its calls, without the start of Python. Neither builds an index. The vectors
are random, since no step depends on their values.
"""

import resource
import shutil
import subprocess
from pathlib import Path
from typing import Any

from common import ROOT, ratio_text, ratios, say, spread

from server import Server

ROUNDS_MAX = 3


def peer_s(bench: Any, rows: int, *words: object) -> float:
    command = [bench.args.optional_python, ROOT / "bench/peer_transfer.py", *words]
    seconds, found = subprocess.check_output([str(word) for word in command], text=True).split()
    if int(found) != rows:
        raise SystemExit(f"LanceDB's file has {found} rows of {rows}")
    return float(seconds)


def shoal_s(bench: Any, server: Server, *words: object) -> float:
    def used() -> float:
        return float(server.cpu_s()) + sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])

    before = used()
    subprocess.run([bench.args.bin / "shoal", "--url", server.nng, *map(str, words)], check=True,
                   capture_output=True)
    server.wait_green("points")
    return used() - before


def one_round(bench: Any, source: Path, rows: int, dim: int) -> dict[str, float]:
    folder = bench.work / "transfer"
    folder.mkdir()
    copy = folder / "copy.parquet"
    with bench.server(folder / "shoal") as server:
        server.call("PUT", "/collections/points", {"vectors": {"size": dim, "distance": "Cosine"},
                                                   "optimizers_config": {"indexing_threshold": 0}})
        took = {"shoal import": shoal_s(bench, server, "import", "points", source),
                "lancedb import": peer_s(bench, rows, "import", source, folder / "lancedb"),
                "shoal export": shoal_s(bench, server, "export", "points", copy)}
    peer_s(bench, rows, "count", copy)
    for what in "export", "plain":
        took[f"lancedb {what}"] = peer_s(bench, rows, what, copy, folder / "lancedb")
    shutil.rmtree(folder)
    return took


def run(bench: Any) -> None:
    say("\n== Parquet beside LanceDB: CPU seconds, and Shoal's speed as a multiple of LanceDB's")
    if not bench.args.optional_python:
        say("left out, since it needs --optional-python")
        return
    source = bench.work / "source.parquet"
    for size in bench.args.transfer_sizes.split(","):
        rows, dim = map(int, size.split("x"))
        peer_s(bench, rows, "make", source, rows, dim)
        rounds = [one_round(bench, source, rows, dim)
                  for _ in range(min(bench.args.rounds, ROUNDS_MAX))]
        for ours, theirs in ("import", "import"), ("export", "export"), ("export", "plain"):
            shoal = [took[f"shoal {ours}"] for took in rounds]
            lancedb = [took[f"lancedb {theirs}"] for took in rounds]
            speed = ratios(lancedb, shoal)
            bench.keep("transfer", rows=rows, dim=dim, what=theirs, shoal_s=spread(shoal),
                       lancedb_s=spread(lancedb), speed=speed)
            say(f"{rows:>7,} x {dim:<5,} {theirs:<6} Shoal {spread(shoal)['median']:6.2f}  "
                f"LanceDB {spread(lancedb)['median']:6.2f}  speed {ratio_text(speed)}")
        source.unlink()
