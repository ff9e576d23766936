"""The points of part_kinds.py. They are synthetic, and the same for the same size.

A point has a UUID, a dense vector, a sparse one and a payload. Its dense vector is the sum of its
section's, its topic's, its document's and its own. The text has 1 KB of words by Zipf's law.
`metadata` has no index: it repeats two indexed fields, and the first quarter of the text.
Multivectors are in a smaller collection of their own.
"""

import uuid
from collections.abc import Iterator
from functools import cached_property
from typing import Any

import numpy as np
from numpy.typing import NDArray

Array = NDArray[Any]
Json = dict[str, Any]

DIM = 384
QUESTIONS = 128  # more than Shoal's cache of filters holds
DOCUMENT_POINTS, SECTIONS, TOPICS, BUCKETS = 20, 10, 100, 1000
VOCABULARY, TEXT_WORDS, SUMMARY_WORDS, WORD_LETTERS = 30000, 170, 42, 5
SPARSE_DRAWS, SPARSE_QUERY_DRAWS = 148, 41  # leave about 139 and 40 different terms
TOKEN_DIM, POINT_TOKENS, QUERY_TOKENS, MULTI_POINTS_MAX = 128, 32, 16, 2000
KINDS = {"page": 0.6, "mail": 0.3, "note": 0.1}
INDEXES = {"document": "keyword", "kind": "keyword", "section": "keyword", "bucket": "integer",
           "created": "integer", "text": "text"}
BATCH = 500


def unit(vectors: Array) -> Array:
    return np.asarray(vectors / np.linalg.norm(vectors, axis=-1, keepdims=True), np.float32)


def whole(vectors: Array) -> Array:
    """Stored vectors are integers, whose JSON is quick to write; the cosine ignores their scale."""
    return np.asarray(np.rint(unit(vectors) * 10000), np.int16)


def zipf(random: np.random.Generator, shape: tuple[int, ...], shift: int) -> Array:
    """Numbers of words, with a frequency of about 1 / (number + shift)."""
    drawn = shift * (1 + VOCABULARY / shift) ** random.random(shape, np.float32) - shift
    return np.asarray(np.minimum(drawn, VOCABULARY - 1), np.uint16)


def sparse_vectors(random: np.random.Generator, count: int, draws: int) -> tuple[Array, Array]:
    """Terms and their weights. A term that was drawn again has the weight 0."""
    terms = np.sort(zipf(random, (count, draws), 30), axis=1)
    weights = (0.05 + random.standard_exponential(terms.shape, np.float32)) * np.log(terms + 2.0)
    weights[:, 1:][terms[:, 1:] == terms[:, :-1]] = 0
    return terms, np.round(weights / 8, 3)


def sparse_json(terms: Array, weights: Array) -> Json:
    return {"indices": terms[weights > 0].tolist(), "values": weights[weights > 0].tolist()}


def row_of(point_id: object) -> int:
    """The last eight digits of a point's id are its row."""
    return int(str(point_id)[-8:], 16)


class Places:
    """Where each word stands in a matrix of words, as indexes into the flattened matrix."""

    def __init__(self, words: Array) -> None:
        self.order = np.argsort(words.ravel(), kind="stable")
        self.starts = np.r_[0, np.cumsum(np.bincount(words.ravel(), minlength=VOCABULARY))]

    def of(self, word: int) -> Array:
        return self.order[self.starts[word]:self.starts[word + 1]]


class Points:
    """The large arrays are made when they are first needed."""

    def __init__(self, size: int) -> None:
        self.size, self.multi_size = size, min(size // 20, MULTI_POINTS_MAX)
        random = np.random.default_rng(1)
        self.document = np.arange(size) // DOCUMENT_POINTS
        self.topic = random.integers(TOPICS, size=self.document[-1] + 1)
        self.section = self.topic[self.document] % SECTIONS
        self.kind = random.choice(len(KINDS), size, p=list(KINDS.values()))
        self.bucket = random.permutation(size) % BUCKETS
        self.created = 1_700_000_000 + random.permutation(size)
        self.id_bits = random.integers(1 << 63, size=size)
        #: The row whose document each question is about.
        self.asked = random.integers(size, size=QUESTIONS)
        # All words have one length, so a search for substrings finds what one for words does.
        numbers = random.choice(26 ** WORD_LETTERS, VOCABULARY, replace=False)
        self.letters = np.full((VOCABULARY, WORD_LETTERS + 1), ord(" "), np.uint8)
        self.letters[:, :-1] = ord("a") + numbers[:, None] // 26 ** np.arange(WORD_LETTERS) % 26

    def id(self, row: int) -> str:
        return str(uuid.UUID(int=int(self.id_bits[row]) << 65 | int(row), version=4))

    def text(self, words: Any) -> str:
        return str(self.letters[words].tobytes()[:-1].decode())

    @cached_property
    def dense(self) -> tuple[Array, Array]:
        """Of the points and of the questions."""
        random = np.random.default_rng(2)

        def normal(count: int) -> Array:
            return random.standard_normal((count, DIM), np.float32)

        topics = 0.7 * normal(SECTIONS)[np.arange(TOPICS) % SECTIONS] + 0.7 * normal(TOPICS)
        documents = topics[self.topic] + 0.6 * normal(len(self.topic))
        # As in real embeddings, a few dozen directions have most of the variance.
        spectrum = (np.arange(DIM) + 10.0) ** -0.75
        turn = (spectrum[:, None] * np.linalg.qr(normal(DIM))[0]).astype(np.float32)
        stored = (documents[self.document] + 0.8 * normal(self.size)) @ turn
        asked = (documents[self.document[self.asked]] + 0.8 * normal(QUESTIONS)) @ turn
        return whole(stored), unit(asked)

    @cached_property
    def units(self) -> Array:
        return unit(self.dense[0].astype(np.float32))

    @cached_property
    def cosines(self) -> Array:
        """By question and row."""
        return np.asarray(self.dense[1] @ self.units.T)

    @cached_property
    def words(self) -> Array:
        return zipf(np.random.default_rng(3), (self.size, TEXT_WORDS), 1)

    @cached_property
    def word_places(self) -> Places:
        return Places(self.words)

    def with_phrase(self, phrase: list[int], within: int = TEXT_WORDS) -> Array:
        """Whether each row has the phrase within the first words of its text."""
        places = self.word_places.of(phrase[0])
        places = places[places % TEXT_WORDS <= within - len(phrase)]
        for step, word in enumerate(phrase[1:], 1):
            places = places[self.words.ravel()[places + step] == word]
        return np.bincount(places // TEXT_WORDS, minlength=self.size) > 0

    @cached_property
    def sparse(self) -> tuple[Array, Array]:
        return sparse_vectors(np.random.default_rng(4), self.size, SPARSE_DRAWS)

    @cached_property
    def sparse_places(self) -> Places:
        return Places(self.sparse[0])

    def sparse_question(self, number: int) -> tuple[Json, Array]:
        """The vector, and its product with each row."""
        terms, weights = sparse_vectors(np.random.default_rng([5, number]), 1, SPARSE_QUERY_DRAWS)
        vector, scores = sparse_json(terms[0], weights[0]), np.zeros(self.size)
        for term, weight in zip(vector["indices"], vector["values"]):
            places = self.sparse_places.of(term)
            products = weight * self.sparse[1].ravel()[places]
            scores += np.bincount(places // SPARSE_DRAWS, products, self.size)
        return vector, scores

    @cached_property
    def tokens(self) -> tuple[Array, Array]:
        """Multivectors of the first points, and of the questions. A token is the sum of its word's
        vector, its point's dense one and noise. A question has the words of a stored text."""
        random = np.random.default_rng(6)
        meanings = unit(random.standard_normal((VOCABULARY, TOKEN_DIM), np.float32))

        def of(words: Array, dense: Array) -> Array:
            noise = unit(random.standard_normal((*words.shape, TOKEN_DIM), np.float32))
            context = unit(dense[:, None, :TOKEN_DIM])
            return np.asarray(meanings[words] + 0.7 * context + 0.4 * noise)

        stored = of(self.words[:self.multi_size, :POINT_TOKENS], self.units[:self.multi_size])
        asked = of(self.words[self.asked % self.multi_size, :QUERY_TOKENS], self.dense[1])
        return whole(stored), unit(asked)

    def max_sims(self, number: int) -> Array:
        stored, asked = self.tokens
        products = unit(stored.reshape(-1, TOKEN_DIM).astype(np.float32)) @ asked[number].T
        return np.asarray(products.reshape(self.multi_size, POINT_TOKENS, -1).max(1).sum(1))

    def point(self, row: int) -> Json:
        twice = {"document": f"report-{self.document[row]}.pdf", "bucket": int(self.bucket[row])}
        payload = {"text": self.text(self.words[row]), **twice, "kind": list(KINDS)[self.kind[row]],
                   "section": f"section-{self.section[row]}", "created": int(self.created[row]),
                   "metadata": {**twice, "summary": self.text(self.words[row, :SUMMARY_WORDS])}}
        vector = {"dense": self.dense[0][row].tolist(),
                  "sparse": sparse_json(self.sparse[0][row], self.sparse[1][row])}
        return {"id": self.id(row), "vector": vector, "payload": payload}

    def multi_point(self, row: int) -> Json:
        vector = {"dense": self.dense[0][row].tolist(), "tokens": self.tokens[0][row].tolist()}
        return {"id": self.id(row), "vector": vector, "payload": {}}

    def batches(self, collection: str) -> Iterator[list[Json]]:
        """Of the collection `passages` or `multi`."""
        size, make = ((self.size, self.point) if collection == "passages"
                      else (self.multi_size, self.multi_point))
        for start in range(0, size, BATCH):
            yield [make(row) for row in range(start, min(start + BATCH, size))]
