"""Sentence embeddings: the glosses of WordNet 3.0 (Debian's package wordnet-base) through the
default embedder, all of unit length: all but 1,000 to search in, and those held out to ask with.

    glosses.py DIR --embed PROGRAM --model FILE

makes DIR/base.f32 and DIR/query.f32 unless they are there, and prints DIR. PROGRAM is bench_embed;
what it has embedded stays in DIR when it is interrupted, and the next run goes on from there.
"""

import argparse
import hashlib
import subprocess
import sys
import tempfile
from pathlib import Path

import numpy as np

from common import unpack_debian

PACKAGE = "wordnet-base"
PARTS = ("noun", "verb", "adj", "adv")
# Of the text below, one gloss a line: another edition of WordNet would be another data set.
GLOSSES = 117033
SHA256 = "e7637704e490a8f3d4a96b32a15a2f21788c0a45cff8bc44cf9e191522ccb59c"
DIM = 384
QUERIES = 1000
SEED = 20240502


def say(text: str) -> None:
    print(f"[glosses] {text}", file=sys.stderr, flush=True)


def unpack(scratch: Path) -> Path:
    say(f"download Debian's {PACKAGE} (6 MB)")
    return unpack_debian(PACKAGE, scratch) / "usr/share/wordnet"


def read_glosses(folder: Path) -> str:
    """Each gloss once, in the order of the files, one a line."""
    found = {}
    for part in PARTS:
        for line in (folder / f"data.{part}").read_text(encoding="utf-8").splitlines():
            # The licence at the top is indented; an entry is its links, " | " and the gloss.
            if not line.startswith("  "):
                found[line.split(" | ", 1)[1].strip()] = None
    text = "\n".join(found) + "\n"
    if len(found) != GLOSSES or hashlib.sha256(text.encode()).hexdigest() != SHA256:
        raise SystemExit(f"{PACKAGE} holds {len(found)} glosses that are not those of WordNet 3.0: "
                         "these figures would be of another data set")
    return text


def embed(to: Path, program: Path, model: Path) -> np.ndarray:
    text, vectors = to / "glosses.txt", to / "vectors.f32"
    if not text.exists():
        with tempfile.TemporaryDirectory(dir=to) as scratch:
            partial = Path(scratch) / "glosses.txt"
            partial.write_text(read_glosses(unpack(Path(scratch))), encoding="utf-8")
            partial.rename(text)
    say(f"embed {GLOSSES} glosses; done once, about ten minutes on two cores")
    subprocess.run([program, "--model", model, "--text", text, "--out", vectors], check=True,
                   stdout=subprocess.DEVNULL)
    return np.fromfile(vectors, np.float32).reshape(GLOSSES, DIM)


def make(to: Path, program: Path, model: Path) -> None:
    to.mkdir(parents=True, exist_ok=True)
    rows = embed(to, program, model)
    order = np.random.default_rng(SEED).permutation(len(rows))
    rows[order[:QUERIES]].tofile(to / "query.f32")
    rows[order[QUERIES:]].tofile(to / "base.partial")
    (to / "base.partial").rename(to / "base.f32")  # the last: its name says complete
    (to / "vectors.f32").unlink()
    say(f"{len(order) - QUERIES} rows and {QUERIES} queries in {to}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("dir", type=Path)
    parser.add_argument("--embed", type=Path, required=True)
    parser.add_argument("--model", type=Path, required=True)
    args = parser.parse_args()
    if not (args.dir / "base.f32").exists():
        make(args.dir, args.embed, args.model)
    print(args.dir)


if __name__ == "__main__":
    main()
