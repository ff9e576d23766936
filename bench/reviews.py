"""Passages and questions that people wrote, embedded by all-mpnet-base-v2.

The passages are the sentences of customers' reviews of books, films, electronics, groceries, hotels
and restaurants. Crowd workers wrote the questions. Both are from SubjQA (Bjerva, Bhutani, Golshan,
Tan and Augenstein, 2020), which keeps its own terms of use.

    reviews.py SUBJQA DIR ROWS

SUBJQA is a checkout of github.com/megagonlabs/SubjQA. The first rows are always the same.
"""

import csv
import random
import re
import sys
from pathlib import Path

import mpnet

QUERIES = 1000
SEED = 4
# Other pieces are fragments, or whole paragraphs without a full stop.
WORDS = range(4, 61)
SENTENCE_END = re.compile(r"(?<=[.!?])\s*(?=[A-Z])")
# The measurements were made without the two largest files.
LEFT_OUT = ("books/splits/train.csv", "movies/splits/train.csv")


def shuffled(texts: list[str]) -> list[str]:
    """Texts that differ only in case, blanks or punctuation count once."""
    distinct = sorted({re.sub(r"\W", "", text.lower()): text for text in texts}.values())
    random.Random(SEED).shuffle(distinct)
    return distinct


def read(checkout: Path) -> tuple[list[str], list[str]]:
    """Returns the passages and the questions."""
    sentences, questions = [], []
    for path in sorted(checkout.glob("SubjQA/*/splits/*.csv")):
        if any(map(path.match, LEFT_OUT)):
            continue
        with open(path, encoding="utf-8", newline="") as file:
            for line in csv.DictReader(file):
                sentences += SENTENCE_END.split(line["review"].removesuffix(" ANSWERNOTFOUND"))
                questions.append(line["question"])
    if not questions:
        raise SystemExit(f"{checkout} is no checkout of github.com/megagonlabs/SubjQA")
    return shuffled([s for s in sentences if len(s.split()) in WORDS]), shuffled(questions)


def make(checkout: Path, folder: Path, rows: int) -> None:
    passages, questions = read(checkout)
    mpnet.write_set(folder, passages[:rows], questions[:QUERIES])


if __name__ == "__main__":
    make(Path(sys.argv[1]), Path(sys.argv[2]), int(sys.argv[3]))
