"""Recall and time of multivector searches on vectors of ColBERTv2 (Santhanam and others, 2022).

    colbert.py CLUES DIR [--rows 3000,30000] [--library FILE]

CLUES is the folder that clues.py has filled. Its first texts and last questions are embedded into
DIR; an interrupted run continues where it stopped. Each size is searched in process, without any
setting and exactly, and judged by NumPy's exact scores.
"""

from __future__ import annotations

import argparse
import string
import tempfile
import time
from pathlib import Path
from typing import Any

import numpy as np
from common import K, say
from embedded import LIBRARY, PATIENCE_S, open_database
from numpy.typing import NDArray
from peer_onnx import OnnxEncoder

MODEL = "colbert-ir/colbertv2.0"
DIM, QUERY_TOKENS, QUESTIONS = 128, 32, 300
QUERY_MARK, PASSAGE_MARK, MASK = 1, 2, 103
ROWS_AT_ONCE, BATCH, UPLOAD = 1000, 16, 100
TOLERANCE = 1e-4
Array = NDArray[Any]


class Embedder:
    """Passages lose their punctuation. Questions are filled up with masks, which no token attends
    to."""

    def __init__(self, cache: Path) -> None:
        self.model = OnnxEncoder(MODEL, cache)
        self.session = self.model.session(8)
        self.skipped = [self.model.tokenizer.token_to_id(sign) for sign in string.punctuation]

    def embed(self, texts: list[str], is_query: bool) -> list[Array]:
        ids = [self.model.tokenizer.encode(text).ids for text in texts]
        ids = [[own[0], QUERY_MARK if is_query else PASSAGE_MARK, *own[1:]] for own in ids]
        order = sorted(range(len(ids)), key=lambda i: len(ids[i]))
        found = {}
        for at in range(0, len(order), BATCH):
            group = order[at:at + BATCH]
            width = QUERY_TOKENS if is_query else len(ids[group[-1]])
            words = np.array([(ids[i] + [MASK] * width)[:width] for i in group], np.int32)
            states = self.session.run(None, {
                "word": words, "token_type": np.zeros_like(words),
                "position": np.tile(np.arange(width, dtype=np.int32), (len(group), 1)),
                "lengths": np.array([min(len(ids[i]), width) for i in group], np.int32)})[0]
            vectors = states @ self.model.weights["linear.weight"].T
            vectors /= np.linalg.norm(vectors, axis=-1, keepdims=True)
            for i, own in zip(group, vectors):
                found[i] = own if is_query else own[:len(ids[i])][~np.isin(ids[i], self.skipped)]
        return [found[i] for i in range(len(ids))]


def embedded(clues: Path, folder: Path, rows: int) -> tuple[list[Array], list[Array]]:
    """The passages and the questions."""
    passages = (clues / "base.txt").read_text(encoding="utf-8").splitlines()
    questions = (clues / "query.txt").read_text(encoding="utf-8").splitlines()
    parts = {f"base-{at}": passages[at:at + ROWS_AT_ONCE] for at in range(0, rows, ROWS_AT_ONCE)}
    parts["query"] = questions[-QUESTIONS:]
    embedder = None
    made: list[Array] = []
    folder.mkdir(parents=True, exist_ok=True)
    for name, texts in parts.items():
        path = folder / f"{name}.npz"
        if not path.exists():
            say(f"[colbert] {name}")
            embedder = embedder or Embedder(folder)
            np.savez(folder / "partial.npz", *embedder.embed(texts, name == "query"))
            (folder / "partial.npz").rename(path)
        with np.load(path) as stored:
            made += [stored[f"arr_{i}"] for i in range(len(texts))]
    return made[:rows], made[-QUESTIONS:]


def truths_of(passages: list[Array], questions: list[Array]) -> list[set[int]]:
    """The rows that are as good as the k-th best."""
    tokens = np.concatenate(passages)
    begins = np.cumsum([0, *map(len, passages[:-1])])
    scores = (np.maximum.reduceat(q @ tokens.T, begins, axis=1).sum(0) for q in questions)
    return [set(np.flatnonzero(s >= np.partition(s, -K)[-K] - TOLERANCE)) for s in scores]


def measure(database: Any, passages: list[Array], questions: list[Array]) -> None:
    path = f"/collections/of{len(passages)}"
    database.call("PUT", path, {"vectors": {"size": DIM, "distance": "Cosine",
                                            "multivector_config": {"comparator": "max_sim"}}})
    for at in range(0, len(passages), UPLOAD):
        database.call("PUT", f"{path}/points?wait=true", {"points": [
            {"id": at + i, "vector": own.tolist()}
            for i, own in enumerate(passages[at:at + UPLOAD])]})
    database.call("POST", f"/v1{path}/optimize?timeout={PATIENCE_S}", {})
    truths = truths_of(passages, questions)
    say(f"{len(passages):,} passages with {sum(map(len, passages)):,} vectors")
    for name, params, step in (("defaults", {}, 1), ("exact", {"exact": True}, 10)):
        requests = [{"query": q.tolist(), "limit": K, "params": params} for q in questions[::step]]
        begin = time.process_time()
        answers = [database.call("POST", f"{path}/points/query", request) for request in requests]
        ms = 1e3 * (time.process_time() - begin) / len(requests)
        found = [len(truth & {hit["id"] for hit in answer["points"]}) / K
                 for truth, answer in zip(truths[::step], answers)]
        say(f"  {name:10} recall@{K} {np.mean(found):.4f}, {ms:.1f} CPU ms with Python's JSON")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("clues", type=Path)
    parser.add_argument("dir", type=Path)
    parser.add_argument("--rows", default="3000,30000")
    parser.add_argument("--library", type=Path, default=LIBRARY)
    args = parser.parse_args()
    sizes = [int(rows) for rows in args.rows.split(",")]
    passages, questions = embedded(args.clues, args.dir, max(sizes))
    with (tempfile.TemporaryDirectory(prefix="shoal-colbert-") as scratch,
          open_database(Path(scratch), args.library) as database):
        for rows in sizes:
            measure(database, passages[:rows], questions)


if __name__ == "__main__":
    main()
