"""The data sets: GloVe's words (glove.py), sentence embeddings (glosses.py), pictures
(fashion.py) and millions of passages (passages.py), made once and kept in the cache, and what the
bench cuts out of them for a run."""

import hashlib
from dataclasses import dataclass
from pathlib import Path

import numpy as np

import fashion
import glosses
import glove
import passages
from common import K


@dataclass
class Data:
    name: str
    dim: int
    base: Path
    query: Path
    truth: Path  # of each query the k-th best score; bench_index makes it when it is not there
    rows: int
    queries: int

    def vectors(self) -> np.ndarray:
        return np.memmap(self.base, np.float32, mode="r").reshape(-1, self.dim)

    def asked(self) -> np.ndarray:
        return np.fromfile(self.query, np.float32).reshape(-1, self.dim)

    def worst_of_truth(self) -> np.ndarray:
        """The k-th best score of each query."""
        rows = np.array(self.vectors())
        return np.stack([np.partition(rows @ query, -K)[-K] for query in self.asked()])


def cut(source: Path, target: Path, dim: int, rows: int) -> Path:
    with open(source, "rb") as whole, open(target, "wb") as part:
        part.write(whole.read(rows * dim * 4))
    return target


def rows_of(path: Path, dim: int) -> int:
    return path.stat().st_size // (4 * dim)


def make(name: str, cache: Path, embed: Path, model: Path) -> tuple[Path, int]:
    if name == "glove":
        folder, dim = cache / "glove-1.1.0", glove.DIM
        if not (folder / "base.f32").exists():
            glove.make(folder)
        return folder, dim
    if name == "sentences":
        # Another model, other vectors.
        of_model = hashlib.sha256(model.read_bytes()).hexdigest()[:16]
        folder, dim = cache / f"glosses-{of_model}", glosses.DIM
        if not (folder / "base.f32").exists():
            glosses.make(folder, embed, model)
        return folder, dim
    if name == "pictures":
        folder = cache / "fashion-mnist"
        if not (folder / "base.f32").exists():
            fashion.make(folder)
        return folder, fashion.DIM
    if name in passages.SETS:
        folder = cache / name
        if not (folder / "base.f32").exists():
            passages.make(name, cache)
        return folder, passages.SETS[name].dim
    raise SystemExit(f"there is no data set {name!r}: glove, sentences, pictures, "
                     + ", ".join(passages.SETS))


def opened(name: str, folder: Path, dim: int, work: Path, rows: int, queries: int) -> Data:
    """All of it, or the first rows and queries; 0: all."""
    base, query, truth = folder / "base.f32", folder / "query.f32", folder / "truth.f32"
    tag = f"{name}-{rows}-{queries}"
    if 0 < rows < rows_of(base, dim):
        base, truth = cut(base, work / f"{tag}.base.f32", dim, rows), work / f"{tag}.truth.f32"
    if 0 < queries < rows_of(query, dim):
        query = cut(query, work / f"{tag}.query.f32", dim, queries)
        truth = work / f"{tag}.truth.f32"
    return Data(name, dim, base, query, truth, rows_of(base, dim), rows_of(query, dim))
