"""Passages of twelve words (corpus.py) as static embeddings: each is the mean of its word pieces in
the table of all-MiniLM-L6-v2, weighted by their rarity. Another 1,000 are held out to ask with.

    passages   a million, of prose
    many       five million, of prose and code
"""

import itertools
from pathlib import Path

import corpus
import numpy as np

MODEL = "sentence-transformers/all-MiniLM-L6-v2"
DIM = 384
# The rows of each set, and the kinds of their text.
SETS = {"passages": (1_000_000, ("prose",)), "many": (5_000_000, ("prose", "code"))}
QUERIES = 1000
WORDS = 12
# A piece with this share of the text weighs half as much as a rare one (Arora et al. 2017).
HALF_WEIGHT_SHARE = 1e-3
SEED = 2
ROWS_AT_ONCE = 20_000


def embed(passages: list[str], to: Path) -> None:
    """Writes query.f32 of the first passages, and partial.f32 of the others."""
    from huggingface_hub import hf_hub_download
    from safetensors.numpy import load_file
    from tokenizers import Tokenizer

    tokenizer = Tokenizer.from_file(hf_hub_download(MODEL, "tokenizer.json"))
    tokenizer.no_padding()
    weights = load_file(hf_hub_download(MODEL, "model.safetensors"))
    table = weights["embeddings.word_embeddings.weight"]
    numbers: dict[str, int] = {}
    numbered = np.fromiter((numbers.setdefault(word, len(numbers)) for passage in passages
                            for word in passage.split()), np.int32).reshape(-1, WORDS)
    pieces = [each.ids for each in tokenizer.encode_batch(list(numbers), add_special_tokens=False)]
    times = np.repeat(np.bincount(numbered.ravel()), [len(own) for own in pieces])
    counts = np.bincount(list(itertools.chain.from_iterable(pieces)), times, len(table))
    rarity = HALF_WEIGHT_SHARE / (HALF_WEIGHT_SHARE + counts / counts.sum())
    table = table * rarity.astype(np.float32)[:, None]
    of_words = np.stack([table[own].sum(axis=0) for own in pieces])

    def rows_of(words: np.ndarray) -> np.ndarray:
        rows: np.ndarray = of_words[words[:, 0]]
        for column in words.T[1:]:
            rows += of_words[column]
        rows /= np.linalg.norm(rows, axis=1, keepdims=True)
        return rows

    rows_of(numbered[:QUERIES]).tofile(to / "query.f32")
    with open(to / "partial.f32", "wb") as out:
        for at in range(QUERIES, len(numbered), ROWS_AT_ONCE):
            rows_of(numbered[at:at + ROWS_AT_ONCE]).tofile(out)


def make(name: str, cache: Path) -> None:
    rows, kinds = SETS[name]
    passages = sorted({passage for kind in kinds
                       for passage in corpus.passages(kind, cache, WORDS)})
    if len(passages) < rows + QUERIES:
        raise SystemExit(f"the packages have only {len(passages)} passages")
    np.random.default_rng(SEED).shuffle(passages)
    to = cache / name
    to.mkdir(parents=True, exist_ok=True)
    embed(passages[:rows + QUERIES], to)
    (to / "partial.f32").rename(to / "base.f32")  # It comes last, so its name says complete.
