"""The first and the second SQL query on a sheet of 100,000 rows, beside SQLite.

    sql.py --bin build/bin [--rows 100000] [--notes 0] [--turns 5]

Shoal's side is a `shoal sql` against a server that has stored the sheet, and has just been started.
SQLite's first query includes loading the CSV file into memory, from Python. The embedder is a
stand-in. Each result is checked. --notes adds small documents without a table to the collection.
"""

from __future__ import annotations

import argparse
import contextlib
import csv
import http.server
import json
import socket
import sqlite3
import subprocess
import tempfile
import threading
import time
import urllib.request
from collections.abc import Iterator
from pathlib import Path

import words_first
from common import ROOT, ratio_text, ratios, say

QUERY = "SELECT substr(day, 1, 7), count(*), round(sum(amount), 2) FROM sales GROUP BY 1"


@contextlib.contextmanager
def server(programs: Path, data: Path, embedder_port: int) -> Iterator[list[str]]:
    """Gives the words with which a command for it begins."""
    with socket.create_server(("127.0.0.1", 0)) as free:
        address = f"127.0.0.1:{free.getsockname()[1]}"
    with subprocess.Popen(
            [programs / "shoald", "--data", data, "--http", address, "--nng", "tcp://127.0.0.1:0",
             "--models", "off",
             "--provider", f"http://127.0.0.1:{embedder_port},embedder=embed"],
            stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as process:
        try:
            if not process.stdout or not process.stdout.readline():
                raise SystemExit("shoald has not started")
            yield [str(programs / "shoal"), "--url", f"http://{address}"]
        finally:
            process.terminate()


def store_notes(url: str, count: int) -> None:
    for first in range(0, count, 1000):
        notes = [{"id": f"note-{i}", "text": f"Gate {i} opens at six."}
                 for i in range(first, min(first + 1000, count))]
        urllib.request.urlopen(urllib.request.Request(
            f"{url}/v1/collections/c/documents", json.dumps({"documents": notes}).encode(),
            {"Content-Type": "application/json"}, method="PUT")).close()


def run_shoal(shoal: list[str], query: str) -> tuple[float, object]:
    begin = time.monotonic()
    reply = subprocess.check_output([*shoal, "sql", "c", query, "--json"])
    return time.monotonic() - begin, json.loads(reply)["rows"]


def run_sqlite(db: sqlite3.Connection, load: Path | None) -> tuple[float, object]:
    begin = time.monotonic()
    if load:
        db.execute("CREATE TABLE sales(sale INT, day TEXT, shop TEXT, amount REAL)")
        db.executemany("INSERT INTO sales VALUES (?, ?, ?, ?)",
                       csv.reader(load.read_text().splitlines()[1:]))
    rows = [list(row) for row in db.execute(QUERY)]
    return time.monotonic() - begin, rows


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--bin", type=Path, default=ROOT / "build/bin")
    parser.add_argument("--rows", type=int, default=100000)
    parser.add_argument("--notes", type=int, default=0)
    parser.add_argument("--turns", type=int, default=5)
    args = parser.parse_args()
    words_first.SECONDS_PER_PASSAGE = 0
    embedder = http.server.ThreadingHTTPServer(("127.0.0.1", 0), words_first.Embedder)
    threading.Thread(target=embedder.serve_forever, daemon=True).start()
    turns = []
    with tempfile.TemporaryDirectory() as name:
        sheet, data = Path(name) / "sales.csv", Path(name) / "data"
        sheet.write_text("Sale,Day,Shop,Amount\n" + "".join(
            f"{i},2025-{1 + i % 12:02}-{1 + i % 28:02},Shop {i % 50},{i * 37 % 9973 / 100:.2f}\n"
            for i in range(args.rows)))
        with server(args.bin, data, embedder.server_port) as shoal:
            subprocess.run([*shoal, "ingest", "c", sheet], check=True, capture_output=True)
            store_notes(shoal[-1], args.notes)
        for _ in range(args.turns):
            with (server(args.bin, data, embedder.server_port) as shoal,
                  contextlib.closing(sqlite3.connect(":memory:")) as db):
                run_shoal(shoal, "SELECT 1")  # It waits until the shards are open.
                runs = [run_shoal(shoal, QUERY), run_shoal(shoal, QUERY),
                        run_sqlite(db, sheet), run_sqlite(db, None)]
            if any(rows != runs[0][1] for _, rows in runs):
                raise SystemExit(f"the results differ: {runs}")
            turns.append([seconds for seconds, _ in runs])
            say("Shoal {:.3f} s, then {:.3f} s; SQLite {:.3f} s, then {:.3f} s".format(*turns[-1]))
    for at, which in enumerate(("first", "second")):
        ratio = ratios([turn[at] for turn in turns], [turn[at + 2] for turn in turns])
        say(f"Shoal to SQLite, {which} query: {ratio_text(ratio)}")


if __name__ == "__main__":
    main()
