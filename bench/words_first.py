"""From a new folder to the first search that finds all of it by words, beside SQLite's FTS5.

    words_first.py --bin build/bin [--folder DIR] [--files N] [--turns 3]

The folder is Linux's documentation unless another is given. Shoal's side is one `shoal search` with
an empty home: it starts the server, reads, parses, chunks and stores the files, and searches.
Its embedder is a stand-in that takes as long as the default model and uses no CPU, so the figures
are those of the words. FTS5 gets each file whole, in one transaction, from Python.
"""

from __future__ import annotations

import argparse
import gzip
import http.server
import json
import os
import resource
import sqlite3
import subprocess
import tempfile
import threading
import time
from pathlib import Path

from common import ROOT, ratio_text, ratios, say, unpack_debian
from kernel_docs import PACKAGE

SECONDS_PER_PASSAGE = 1 / 45
LAST_WORD = "okapi"


class Embedder(http.server.BaseHTTPRequestHandler):
    def log_message(self, *_: object) -> None:
        pass

    def reply(self, value: object) -> None:
        body = json.dumps(value).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_GET(self) -> None:
        self.reply({"data": [{"id": "embed"}]})

    def do_POST(self) -> None:
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        texts = body.get("input", [])  # Shoal also asks which program this is.
        time.sleep(SECONDS_PER_PASSAGE * len(texts))
        vector = [1.0] * 384
        self.reply({"data": [{"index": i, "embedding": vector} for i in range(len(texts))]})


def copy_files(source: Path, to: Path, count: int | None) -> list[Path]:
    """Takes files evenly from all over the source, unpacked. A last one has the word to find."""
    found = sorted(path for path in source.rglob("*") if path.is_file() and not path.is_symlink())
    copies = []
    for path in found[::max(1, len(found) // count) if count else 1]:
        copy = to / str(path.relative_to(source)).removesuffix(".gz")
        copy.parent.mkdir(parents=True, exist_ok=True)
        data = path.read_bytes()
        copy.write_bytes(gzip.decompress(data) if path.suffix == ".gz" else data)
        copies.append(copy)
    (to / "zz.txt").write_text(f"The {LAST_WORD} is fed at noon.")
    return [*copies, to / "zz.txt"]


def run_fts5(files: list[Path], scratch: Path) -> tuple[float, float]:
    """Returns the seconds that passed, and those of the CPU."""
    begin, cpu = time.monotonic(), time.process_time()
    db = sqlite3.connect(scratch / "fts5.db")
    db.execute("CREATE VIRTUAL TABLE docs USING fts5(path, text)")
    with db:
        db.executemany("INSERT INTO docs VALUES (?, ?)",
                       ((str(path), path.read_text(errors="replace")) for path in files))
    if not db.execute("SELECT path FROM docs WHERE docs MATCH ?", (LAST_WORD,)).fetchall():
        raise SystemExit("FTS5 has not found the last file")
    db.close()
    return time.monotonic() - begin, time.process_time() - cpu


def run_shoal(program: Path, folder: Path, scratch: Path, port: int) -> tuple[float, float]:
    """The same for all of Shoal's processes, until the last has ended."""
    env = {"HOME": str(scratch), "PATH": os.environ["PATH"], "SHOALD_MODELS": "off",
           "SHOALD_PROVIDER": f"http://127.0.0.1:{port},embedder=embed", "SHOALD_EXIT_AFTER": "1ms"}
    begin, before = time.monotonic(), resource.getrusage(resource.RUSAGE_CHILDREN)
    done = subprocess.run([program, "search", folder, LAST_WORD], env=env, capture_output=True,
                          text=True, check=False)
    took, after = time.monotonic() - begin, resource.getrusage(resource.RUSAGE_CHILDREN)
    if "zz.txt" not in done.stdout:
        raise SystemExit(f"Shoal has not found the last file:\n{done.stdout}{done.stderr}")
    return took, after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--bin", type=Path, default=ROOT / "build/bin")
    parser.add_argument("--folder", type=Path)
    parser.add_argument("--files", type=int, help="takes only about so many")
    parser.add_argument("--turns", type=int, default=3)
    args = parser.parse_args()
    embedder = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Embedder)
    threading.Thread(target=embedder.serve_forever, daemon=True).start()
    ours, theirs = [], []
    with tempfile.TemporaryDirectory() as name:
        top = Path(name)
        source = args.folder or (
            unpack_debian(PACKAGE, top) / "usr/share/doc" / PACKAGE / "Documentation")
        files = copy_files(source, top / "docs", args.files)
        say(f"{len(files)} files, {sum(path.stat().st_size for path in files) / 1e6:.1f} MB")
        for _ in range(args.turns):
            with tempfile.TemporaryDirectory(dir=top) as scratch:
                theirs.append(run_fts5(files, Path(scratch)))
                ours.append(run_shoal(args.bin.resolve() / "shoal", top / "docs", Path(scratch),
                                      embedder.server_port))
            say("Shoal {:.1f} s, {:.1f} s of CPU; FTS5 {:.1f} s, {:.1f} s of CPU".format(
                *ours[-1], *theirs[-1]))
    for at, what in enumerate(("the clock", "CPU time")):
        ratio = ratios([turn[at] for turn in ours], [turn[at] for turn in theirs])
        say(f"Shoal to FTS5 by {what}: {ratio_text(ratio)}")


if __name__ == "__main__":
    main()
