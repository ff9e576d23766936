"""Half a million quiz clues, and questions that people asked, embedded by all-MiniLM-L6-v2.

The clues are those of github.com/jwolle1/jeopardy_clue_dataset. All rights to them are reserved:
measure with them, and pass neither texts nor vectors on. Half of the questions are from TriviaQA
(Joshi and others, 2017) and half from Natural Questions (Kwiatkowski and others, 2019), as
github.com/castorini/anserini-tools has them.

    clues.py CLUES TOPICS DIR --embed PROGRAM --model FILE

CLUES and TOPICS are checkouts of these repositories, and PROGRAM is bench_embed. An interrupted
run continues where it stopped.
"""

import argparse
import random
import re
import subprocess
from pathlib import Path

DIM = 384
QUERIES = 2000
SEED = 5
TOPICS = ("topics.dpr.trivia.dev.txt", "topics.nq.dev.txt")


def shuffled(texts: list[str]) -> list[str]:
    """Texts that differ only in case, blanks or punctuation count once."""
    distinct = sorted({re.sub(r"\W", "", text.lower()): text for text in texts}.values())
    random.Random(SEED).shuffle(distinct)
    return [text for text in distinct if text.strip()]


def rows_of(path: Path) -> list[list[str]]:
    return [line.split("\t") for line in path.read_text(encoding="utf-8").splitlines()]


def read_clues(checkout: Path) -> dict[str, dict[str, str]]:
    """The columns of each clue by its text, in the order of the set."""
    clues: dict[str, dict[str, str]] = {}
    texts = []
    for path in sorted(checkout.glob("seasons/*.tsv")):
        header, *rows = rows_of(path)
        for row in (dict(zip(header, row)) for row in rows if len(row) == len(header)):
            texts.append(row["answer"].replace("\\", ""))  # The quiz calls its clues answers.
            clues[texts[-1]] = row
    if not clues:
        raise SystemExit(f"{checkout} is no checkout of jwolle1/jeopardy_clue_dataset")
    return {text: clues[text] for text in shuffled(texts)}


def read_questions(checkout: Path) -> list[str]:
    each = QUERIES // len(TOPICS)
    return shuffled([question for name in TOPICS for question
                     in shuffled([row[0] for row in rows_of(checkout / "topics" / name)])[:each]])


def embed(texts: list[str], target: Path, program: Path, model: Path) -> None:
    lines, partial = target.with_suffix(".txt"), target.with_suffix(".partial")
    lines.write_text("\n".join(texts) + "\n", encoding="utf-8")
    subprocess.run([program, "--model", model, "--text", lines, "--out", partial, "--threads", "1"],
                   check=True, stdout=subprocess.DEVNULL)
    partial.rename(target)


def make(clues: Path, topics: Path, folder: Path, program: Path, model: Path) -> None:
    """Writes query.f32 and base.f32, unless they are there."""
    folder.mkdir(parents=True, exist_ok=True)
    if not (folder / "query.f32").exists():
        embed(read_questions(topics), folder / "query.f32", program, model)
    if not (folder / "base.f32").exists():
        embed(list(read_clues(clues)), folder / "base.f32", program, model)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    for positional in ("clues", "topics", "dir"):
        parser.add_argument(positional, type=Path)
    parser.add_argument("--embed", type=Path, required=True)
    parser.add_argument("--model", type=Path, required=True)
    args = parser.parse_args()
    make(args.clues, args.topics, args.dir, args.embed, args.model)
