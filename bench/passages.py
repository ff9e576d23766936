"""Passages of twelve words (corpus.py) as static embeddings: each is the mean of its word pieces in
the table of a model, weighted by their rarity. Another 1,000 are held out to ask with. They are
stand-ins for sets that an encoder would take days to embed.

    passages      a million, of prose, by all-MiniLM-L6-v2
    many          five million, of prose and code, by that model
    joined-1536   300,000 of prose, by the tables of two larger models side by side
    joined-3072   the same by four
"""

import itertools
from dataclasses import dataclass
from pathlib import Path

import corpus
import numpy as np


@dataclass(frozen=True)
class Recipe:
    rows: int
    kinds: tuple[str, ...]  # of text
    models: tuple[str, ...]
    dim: int


SMALL = ("sentence-transformers/all-MiniLM-L6-v2",)
LARGE = ("sentence-transformers/all-mpnet-base-v2", "google-bert/bert-base-uncased",
         "google-bert/bert-base-cased", "distilbert/distilbert-base-uncased")
SETS = {"passages": Recipe(1_000_000, ("prose",), SMALL, 384),
        "many": Recipe(5_000_000, ("prose", "code"), SMALL, 384),
        "joined-1536": Recipe(300_000, ("prose",), LARGE[:2], 1536),
        "joined-3072": Recipe(300_000, ("prose",), LARGE, 3072)}
QUERIES = 1000
WORDS = 12
# A piece with this share of the text weighs half as much as a rare one (Arora et al. 2017).
HALF_WEIGHT_SHARE = 1e-3
SEED = 2
ROWS_AT_ONCE = 200


def embed_words(model: str, words: list[str], uses: np.ndarray) -> np.ndarray:
    """Returns a row for each word; `uses` says how often the text has each."""
    from huggingface_hub import hf_hub_download
    from safetensors import safe_open
    from tokenizers import Tokenizer

    tokenizer = Tokenizer.from_file(hf_hub_download(model, "tokenizer.json"))
    tokenizer.no_padding()
    with safe_open(hf_hub_download(model, "model.safetensors"), "np") as weights:
        names = weights.keys()
        table = weights.get_tensor(next(n for n in names if n.endswith("word_embeddings.weight")))
    pieces = [each.ids for each in tokenizer.encode_batch(words, add_special_tokens=False)]
    times = np.repeat(uses, [len(own) for own in pieces])
    counts = np.bincount(list(itertools.chain.from_iterable(pieces)), times, len(table))
    rarity = HALF_WEIGHT_SHARE / (HALF_WEIGHT_SHARE + counts / counts.sum())
    table = table * rarity.astype(np.float32)[:, None]
    return np.stack([table[own].sum(axis=0) for own in pieces])


def embed(passages: list[str], models: tuple[str, ...], to: Path) -> None:
    """Writes query.f32 of the first passages, and partial.f32 of the others."""
    numbers: dict[str, int] = {}
    numbered = np.fromiter((numbers.setdefault(word, len(numbers)) for passage in passages
                            for word in passage.split()), np.int32).reshape(-1, WORDS)
    tables = [embed_words(model, list(numbers), np.bincount(numbered.ravel())) for model in models]

    def part_of(table: np.ndarray, words: np.ndarray) -> np.ndarray:
        rows: np.ndarray = table[words[:, 0]]
        for column in words.T[1:]:
            rows += table[column]
        rows /= np.linalg.norm(rows, axis=1, keepdims=True) * len(tables) ** 0.5
        return rows

    def rows_of(words: np.ndarray) -> np.ndarray:
        return np.hstack([part_of(table, words) for table in tables])

    rows_of(numbered[:QUERIES]).tofile(to / "query.f32")
    with open(to / "partial.f32", "wb") as out:
        for at in range(QUERIES, len(numbered), ROWS_AT_ONCE):
            rows_of(numbered[at:at + ROWS_AT_ONCE]).tofile(out)


def make(name: str, cache: Path) -> None:
    recipe = SETS[name]
    passages = sorted({passage for kind in recipe.kinds
                       for passage in corpus.passages(kind, cache, WORDS)})
    if len(passages) < recipe.rows + QUERIES:
        raise SystemExit(f"the packages have only {len(passages)} passages")
    np.random.default_rng(SEED).shuffle(passages)
    to = cache / name
    to.mkdir(parents=True, exist_ok=True)
    embed(passages[:recipe.rows + QUERIES], recipe.models, to)
    (to / "partial.f32").rename(to / "base.f32")  # It comes last, so its name says complete.
