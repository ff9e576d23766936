"""Pictures: Fashion-MNIST (Xiao, Rasul and Vollgraf 2017, Zalando Research; MIT licence) out of
Debian's package. The 784 grey values of each are a row, scaled to unit length: the 60,000 that are
meant for training to search in, and the first 1,000 of the others to ask with.

    fashion.py DIR    makes DIR/base.f32 and DIR/query.f32 unless they are there; prints DIR
"""

import gzip
import sys
import tempfile
from pathlib import Path

import numpy as np

from common import unpack_debian

PACKAGE = "dataset-fashion-mnist"
DIM = 784
ROWS = 60000
QUERIES = 1000
HEADER_BYTES = 16


def read_rows(path: Path, count: int) -> np.ndarray:
    greys = np.frombuffer(gzip.decompress(path.read_bytes()), np.uint8, count * DIM, HEADER_BYTES)
    rows = greys.reshape(count, DIM).astype(np.float32)
    return rows / np.linalg.norm(rows, axis=1, keepdims=True)


def make(to: Path) -> None:
    to.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=to) as scratch:
        folder = unpack_debian(PACKAGE, Path(scratch)) / "usr/share/datasets/fashion-mnist"
        read_rows(folder / "t10k-images-idx3-ubyte.gz", QUERIES).tofile(to / "query.f32")
        read_rows(folder / "train-images-idx3-ubyte.gz", ROWS).tofile(Path(scratch) / "base.f32")
        (Path(scratch) / "base.f32").rename(to / "base.f32")  # the last: its name says complete


def main() -> None:
    to = Path(sys.argv[1])
    if not (to / "base.f32").exists():
        make(to)
    print(to)


if __name__ == "__main__":
    main()
