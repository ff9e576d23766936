"""Passages and questions through a text model of 768 components, all-mpnet-base-v2.

The passages are WordNet's definitions, each behind its term, in a shuffled order. The questions ask
for the meaning of terms that the first of them define.

    definitions.py DIR ROWS

embeds until DIR/base.f32 has so many rows. An interrupted run goes on where it stopped, and the
first rows are always the same.
"""

from __future__ import annotations

import json
import random
import re
import sys
import tempfile
from pathlib import Path

import glosses
import mpnet

QUERIES = 1000
# How one asks for the meaning of each part of speech.
QUESTIONS = {"noun": "What is {}?", "verb": "What does it mean to {}?",
             "adj": "What does {} mean?", "adv": "What does {} mean?"}
SEED = 3


def entries(folder: Path) -> list[list[str]]:
    """The part of speech, the term and the definition of each entry, without its examples."""
    path = folder / "entries.json"
    if not path.exists():
        with tempfile.TemporaryDirectory(dir=folder) as scratch:
            wordnet = glosses.unpack(Path(scratch))
            found = [[part, re.sub(r"\(\w+\)", "", line.split()[4]).replace("_", " "),
                      line.split(" | ", 1)[1].split(";")[0].strip()]
                     for part in QUESTIONS
                     for line in (wordnet / f"data.{part}").read_text().splitlines()
                     if not line.startswith("  ")]
        random.Random(SEED).shuffle(found)
        path.write_text(json.dumps(found))
    read: list[list[str]] = json.loads(path.read_text())
    return read


def make(folder: Path, rows: int) -> None:
    """Makes query.f32, and base.f32 with so many rows at least, or with all that there are."""
    folder.mkdir(parents=True, exist_ok=True)
    known = entries(folder)
    passages = [f"{term}: {definition}" for _, term, definition in known[:rows]]
    questions = [QUESTIONS[part].format(term) for part, term, _ in known[:QUERIES]]
    mpnet.write_set(folder, passages, questions)


if __name__ == "__main__":
    make(Path(sys.argv[1]), int(sys.argv[2]))
