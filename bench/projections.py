"""What sketches would gain from a fitted projection in place of their random rotation.

    projections.py DIR DIM

DIR has a set's base.f32 and query.f32. Sketches are simulated over its first rows. For each
projection this prints how many of the rows in a question's nearest lists must pass to keep .99 of
the ten best, and the KB that a search reads: sketches, those codes, and a matrix of bytes.
"""

import sys
from pathlib import Path

import numpy as np

ROWS, LIST_ROWS, READ_ROWS = 20_000, 64, 2000
# The other questions fit a projection.
JUDGED = 300
BITS = (256, 384)


def principal(moments: np.ndarray) -> np.ndarray:
    return np.asarray(np.linalg.eigh(moments)[1][:, ::-1])


def moments_of(vectors: np.ndarray) -> np.ndarray:
    return np.asarray(vectors.T @ vectors / (vectors * vectors).sum())


def rotation(dim: int) -> np.ndarray:
    return np.asarray(np.linalg.qr(np.random.default_rng(0).normal(size=(dim, dim)))[0], np.float32)


def centroid_of_each(rows: np.ndarray) -> np.ndarray:
    centroids = rows[:len(rows) // LIST_ROWS]
    for _ in range(5):
        homes = (rows @ centroids.T).argmax(axis=1)
        centroids = np.stack([rows[homes == i].sum(axis=0) + 1e-9 for i in range(len(centroids))])
        centroids /= np.linalg.norm(centroids, axis=1, keepdims=True)
    return np.asarray(centroids[homes])


def fitted_to_questions(rests: np.ndarray, questions: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Returns a matrix for questions and one for rows, as LeanVec has. The questions are fewer than
    the dimensions, so the rows make up half of their moments."""
    values, axes = np.linalg.eigh(moments_of(questions) + moments_of(rests))
    roots = np.maximum(values, 1e-6) ** 0.5
    weigh, unweigh = axes * roots @ axes.T, axes / roots @ axes.T
    leading = principal(weigh @ moments_of(rests) @ weigh)
    asking, stored = unweigh @ leading, weigh @ leading
    balance = (np.linalg.norm(stored, axis=0) / np.linalg.norm(asking, axis=0)) ** 0.5
    return asking * balance, stored / balance


def main(folder: Path, dim: int) -> None:
    rows = np.fromfile(folder / "base.f32", np.float32, ROWS * dim).reshape(-1, dim)
    asked, others = np.split(np.fromfile(folder / "query.f32", np.float32).reshape(-1, dim),
                             [JUDGED])
    centroids = centroid_of_each(rows)
    along = (rows * centroids).sum(axis=1)
    rests = rows - along[:, None] * centroids
    nearness = asked @ centroids.T
    read = np.argsort(-nearness)[:, :READ_ROWS]
    best = np.argsort(-np.take_along_axis(asked @ rows.T, read, 1))[:, :10]

    def report(name: str, bits: int, asking: np.ndarray, stored: np.ndarray) -> None:
        asking, stored = asking[:, :bits] @ rotation(bits), stored[:, :bits] @ rotation(bits)
        signs = np.sign(rests @ stored)
        scales = (rests * rests).sum(axis=1) / ((rests @ asking * signs).sum(axis=1) + 1e-20)
        own = along - scales * (centroids @ asking * signs).sum(axis=1)
        estimates = np.take_along_axis(asked @ asking @ signs.T * scales + nearness * own, read, 1)
        ranks = np.take_along_axis(np.argsort(np.argsort(-estimates)), best, 1)
        codes = int(np.quantile(ranks, 0.99)) + 1
        matrix = 0 if name == "random" else bits * dim
        total = READ_ROWS * (bits / 8 + 4) + codes * dim / 2 + matrix
        print(f"| {name} | {bits} | {codes} | {total / 1000:.0f} |")

    print("| projection | bits | codes | KB |\n|---|---|---|---|")
    random, leading = rotation(dim), principal(moments_of(rests))
    report("random", dim, random, random)
    for bits in BITS:
        report("random", bits, random, random)
        report("principal components", bits, leading, leading)
        report("fitted to questions", bits, *fitted_to_questions(rests, others))


if __name__ == "__main__":
    main(Path(sys.argv[1]), int(sys.argv[2]))
