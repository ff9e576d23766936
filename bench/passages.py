"""A million passages of twelve words, out of two dictionaries and the manuals of Linux and Python
as Debian has them. Each is a static embedding: the mean of its word pieces in the table of
all-MiniLM-L6-v2, weighted by their rarity. Another 1,000 are held out to ask with."""

import gzip
import re
import tempfile
from pathlib import Path

import numpy as np
from common import say, unpack_debian

PACKAGES = ("dict-gcide", "dict-wn", "linux-doc-6.1", "python3.11-doc")
MODEL = "sentence-transformers/all-MiniLM-L6-v2"
DIM = 384
ROWS = 1_000_000
QUERIES = 1000
WORDS = 12
# A piece with this share of the text weighs half as much as a rare one (Arora et al. 2017).
HALF_WEIGHT_SHARE = 1e-3
SEED = 2


def read_passages(folder: Path) -> set[str]:
    found: set[str] = set()
    for path in folder.rglob("*"):
        if not path.name.endswith((".dict.dz", ".rst.txt")) or "translations" in path.parts:
            continue
        raw = path.read_bytes()
        text = (gzip.decompress(raw) if path.suffix == ".dz" else raw).decode("latin1")
        words = re.findall(r"[a-z]{2,}", text.lower())
        found.update(" ".join(words[i:i + WORDS]) for i in range(0, len(words) - WORDS, WORDS))
    return found


def embed(passages: list[str]) -> np.ndarray:
    from huggingface_hub import hf_hub_download
    from safetensors.numpy import load_file
    from tokenizers import Tokenizer

    tokenizer = Tokenizer.from_file(hf_hub_download(MODEL, "tokenizer.json"))
    tokenizer.no_padding()
    weights = load_file(hf_hub_download(MODEL, "model.safetensors"))
    table = weights["embeddings.word_embeddings.weight"]
    words = sorted({word for passage in passages for word in passage.split()})
    encoded = tokenizer.encode_batch(words, add_special_tokens=False)
    pieces_of = {word: each.ids for word, each in zip(words, encoded, strict=True)}
    pieces = [[i for word in passage.split() for i in pieces_of[word]] for passage in passages]
    counts = np.bincount(np.fromiter((i for row in pieces for i in row), int), minlength=len(table))
    rarity = HALF_WEIGHT_SHARE / (HALF_WEIGHT_SHARE + counts / counts.sum())
    table = table * rarity.astype(np.float32)[:, None]
    rows = np.empty((len(passages), DIM), np.float32)
    for row, own in zip(rows, pieces, strict=True):
        table[own].sum(axis=0, out=row)
    rows /= np.linalg.norm(rows, axis=1, keepdims=True)
    return rows


def make(to: Path) -> None:
    to.mkdir(parents=True, exist_ok=True)
    found: set[str] = set()
    for package in PACKAGES:
        say(f"[passages] download Debian's {package}")
        with tempfile.TemporaryDirectory(dir=to) as scratch:
            found |= read_passages(unpack_debian(package, Path(scratch)))
    if len(found) < ROWS + QUERIES:
        raise SystemExit(f"the packages have only {len(found)} passages")
    passages = sorted(found)
    np.random.default_rng(SEED).shuffle(passages)
    rows = embed(passages[:ROWS + QUERIES])
    rows[:QUERIES].tofile(to / "query.f32")
    rows[QUERIES:].tofile(to / "partial.f32")
    (to / "partial.f32").rename(to / "base.f32")  # It comes last, so its name says complete.
