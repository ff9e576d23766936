"""The rows of part_kinds.py: for each kind of query its requests, and NumPy's exact answers."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from typing import Any

import numpy as np
from common import K
from kinds_points import (
    BUCKETS,
    KINDS,
    QUESTIONS,
    SECTIONS,
    SUMMARY_WORDS,
    TEXT_WORDS,
    Array,
    Json,
    Points,
    row_of,
)

# A hit as good as the worst of the truth counts; sums may have another order.
TOLERANCE = 1e-5
BATCH, GROUP_SIZE, CANDIDATES, EXCLUDED = 64, 3, 100, 1000

#: A request and its truth.
Question = tuple[Json, Any]
#: A filter, and whether each row passes it.
Filter = tuple[Json, Array]
MakeFilter = Callable[[Points, int], Filter]


def best(scores: Array, limit: int = K) -> Json:
    """The rows that count as hits, and how many are wanted. Rows with -inf never count."""
    wanted = min(limit, int(np.isfinite(scores).sum()))
    worst = np.partition(scores, -wanted)[-wanted] if wanted else np.inf
    return {"rows": np.flatnonzero(scores >= worst - TOLERANCE).tolist(), "wanted": wanted}


def ranked(scores: Array, limit: int) -> Array:
    limit = min(limit, len(scores))
    rows = np.argpartition(-scores, limit - 1)[:limit]
    return rows[np.argsort(-scores[rows])]


# --- how right an answer is, from 0 to 1 ---


def recall(rows: list[int], truth: Json) -> float:
    if not truth["wanted"] or len(rows) > truth["wanted"]:
        return float(not rows)
    return len(set(rows).intersection(truth["rows"])) / int(truth["wanted"])


def mean_recall(answers: list[list[int]], truths: list[Json]) -> float:
    return sum(map(recall, answers, truths)) / len(truths)


def is_equal(answer: Any, truth: Any) -> float:
    return float(answer == truth)


def closeness(count: int, truth: int) -> float:
    return max(0.0, 1 - abs(count - truth) / truth)


def is_sample(rows: list[int], size: int) -> float:
    return float(len(rows) == len(set(rows)) == K and max(rows) < size)


# --- filters, by the question's number ---


def must(key: str, **condition: Any) -> Json:
    return {"must": [{"key": key, **condition}]}


def buckets(key: str, width: int) -> MakeFilter:
    def make(p: Points, number: int) -> Filter:
        low = number * 7 % (BUCKETS - width + 1)
        passing = (p.bucket >= low) & (p.bucket < low + width)
        if width == 1:
            return must(key, match={"value": low}), passing
        return must(key, range={"gte": low, "lt": low + width}), passing

    return make


def rare_kind(p: Points, _number: int) -> Filter:
    return must("kind", match={"value": "note"}), p.kind == list(KINDS).index("note")


def other_section(p: Points, number: int) -> Filter:
    section = (p.section[p.asked[number]] + 1 + number % (SECTIONS - 1)) % SECTIONS
    return must("section", match={"value": f"section-{section}"}), p.section == section


def without_nearest(p: Points, number: int) -> Filter:
    rows, passing = ranked(p.cosines[number], EXCLUDED), np.ones(p.size, bool)
    passing[rows] = False
    return {"must_not": [{"has_id": [p.id(row) for row in rows]}]}, passing


def summary_word(p: Points, number: int) -> Filter:
    """A word that 3 to 18 % of the summaries have."""
    word = [20 + number]
    return (must("metadata.summary", match={"text": p.text(word)}),
            p.with_phrase(word, SUMMARY_WORDS))


def phrase(p: Points, words: list[int]) -> Filter:
    return must("text", match={"phrase": p.text(words)}), p.with_phrase(words)


def common_phrase(p: Points, number: int) -> Filter:
    """Two of the 24 most frequent words."""
    return phrase(p, [number % 8, 8 + number // 8])


def stored_phrase(p: Points, number: int) -> Filter:
    start = number % (TEXT_WORDS - 2)
    return phrase(p, p.words[p.asked[number], start:start + 3].tolist())


# --- questions, by their number ---


def nearest(p: Points, number: int, limit: int = K) -> Json:
    return {"query": p.dense[1][number].tolist(), "using": "dense", "limit": limit}


def search(p: Points, number: int, limit: int = K, **more: Any) -> Question:
    return {**nearest(p, number, limit), **more}, best(p.cosines[number], limit)


def filtered(make: MakeFilter, p: Points, number: int) -> Question:
    conditions, passing = make(p, number)
    return ({**nearest(p, number), "filter": conditions},
            best(np.where(passing, p.cosines[number], -np.inf)))


def count(make: MakeFilter, p: Points, number: int, exact: bool = True) -> Question:
    conditions, passing = make(p, number)
    return {"filter": conditions, "exact": exact, "estimate": not exact}, int(passing.sum())


def groups(key: str, p: Points, number: int) -> Question:
    scores = p.cosines[number]
    tops = np.maximum.reduceat(scores, np.flatnonzero(np.diff(p.document, prepend=-1)))
    members = [np.flatnonzero(p.document == document) for document in ranked(tops, K)]
    rows = [int(row) for own in members for row in own[ranked(scores[own], GROUP_SIZE)]]
    return ({**nearest(p, number), "group_by": key, "group_size": GROUP_SIZE},
            {"rows": rows, "wanted": len(rows)})


def sample(p: Points, _number: int) -> Question:
    return {"query": {"sample": "random"}, "limit": K}, p.size


def first_page(make: MakeFilter | None, p: Points, number: int) -> Question:
    request: Json = {"limit": K, "with_payload": True}
    rows = np.arange(p.size)
    if make is not None:
        request["filter"], passing = make(p, number)
        rows = rows[passing]
    # Ids begin with these bits, except for those that give a UUID its version.
    first = rows[np.argsort(p.id_bits[rows])[:2 * K]]
    return request, [row_of(point_id) for point_id in sorted(map(p.id, first.tolist()))[:K]]


def ordered(p: Points, number: int) -> Question:
    document = p.document[p.asked[number]]
    rows = np.flatnonzero(p.document == document)
    return ({"filter": must("document", match={"value": f"report-{document}.pdf"}), "limit": K,
             "order_by": "created", "with_payload": True},
            rows[np.argsort(p.created[rows])[:K]].tolist())


def facet(p: Points, _number: int) -> Question:
    return {"key": "kind"}, dict(zip(KINDS, np.bincount(p.kind).tolist()))


def batch(p: Points, number: int, **more: Any) -> Question:
    searches = [search(p, (number * BATCH + i) % QUESTIONS, **more) for i in range(BATCH)]
    return {"searches": [request for request, _ in searches]}, [truth for _, truth in searches]


def diverse(p: Points, number: int) -> Question:
    rows = ranked(p.cosines[number], CANDIDATES)
    alike, chosen = p.units[rows] @ p.units[rows].T, [0]
    while len(chosen) < K:
        gains = p.cosines[number][rows] - alike[chosen].max(0)
        gains[chosen] = -np.inf
        chosen.append(int(gains.argmax()))
    request = nearest(p, number)
    query = {"nearest": request["query"], "mmr": {"diversity": 0.5, "candidates_limit": CANDIDATES}}
    return {**request, "query": query}, {"rows": rows[chosen].tolist(), "wanted": K}


def sparse(p: Points, number: int) -> Question:
    vector, scores = p.sparse_question(number)
    return {"query": vector, "using": "sparse", "limit": K}, best(scores)


def hybrid(p: Points, number: int) -> Question:
    vector, scores = p.sparse_question(number)
    fused = np.zeros(p.size)
    for one in (p.cosines[number], scores):
        fused[ranked(one, CANDIDATES)] += 1 / (2 + np.arange(CANDIDATES))
    prefetch = [nearest(p, number, CANDIDATES),
                {"query": vector, "using": "sparse", "limit": CANDIDATES}]
    return {"prefetch": prefetch, "query": {"fusion": "rrf"}, "limit": K}, best(fused)


def multi(p: Points, number: int) -> Question:
    request = {"query": p.tokens[1][number].tolist(), "using": "tokens", "limit": K}
    return request, best(p.max_sims(number))


def reranked(p: Points, number: int) -> Question:
    rows = ranked(p.cosines[number][:p.multi_size], CANDIDATES)
    scores = np.full(p.multi_size, -np.inf)
    scores[rows] = p.max_sims(number)[rows]
    return ({"prefetch": [nearest(p, number, CANDIDATES)], "using": "tokens", "limit": K,
             "query": p.tokens[1][number].tolist()}, best(scores))


@dataclass(frozen=True)
class Row:
    name: str
    question: Callable[[Points, int], Question]
    route: str = "points/query"
    judge: Callable[[Any, Any], float] = recall
    #: `approximate` rows have an effort, `exact` ones must be right, and an `estimate` is neither.
    kind: str = "approximate"
    questions: int = QUESTIONS
    collection: str = "passages"
    has_peer: bool = True
    #: A dense search that a tenth of the points or more pass.
    is_wide: bool = False


def wide(name: str, make: MakeFilter) -> Row:
    return Row(name, partial(filtered, make), is_wide=True)


def exact(name: str, question: Callable[[Points, int], Question], route: str) -> Row:
    return Row(name, question, route, is_equal, "exact")


def estimate(name: str, key: str) -> Row:
    return Row(name, partial(count, buckets(key, 100), exact=False), "points/count", closeness,
               "estimate")


ROWS = (
    Row("plain search", search, is_wide=True),
    Row("search with payloads", partial(search, with_payload=True), is_wide=True),
    Row("limit 100", partial(search, limit=100), is_wide=True),
    Row("limit 1,000", partial(search, limit=1000), questions=32, is_wide=True),
    Row("limit 10,000", partial(search, limit=10000), questions=8, is_wide=True),
    wide("keyword filter, 10 %", rare_kind),
    wide("filter 95 %, indexed", buckets("bucket", 950)),
    wide("filter 95 %, no index", buckets("metadata.bucket", 950)),
    wide("filter 10 %, indexed", buckets("bucket", 100)),
    wide("filter 10 %, no index", buckets("metadata.bucket", 100)),
    Row("filter 0.1 %, indexed", partial(filtered, buckets("bucket", 1))),
    Row("filter 0.1 %, no index", partial(filtered, buckets("metadata.bucket", 1))),
    Row("match.text, no index", partial(filtered, summary_word)),
    Row("common phrase, search", partial(filtered, common_phrase)),
    exact("common phrase, count", partial(count, common_phrase), "points/count"),
    Row("stored phrase, search", partial(filtered, stored_phrase)),
    exact("stored phrase, count", partial(count, stored_phrase), "points/count"),
    wide("far filter, 10 %", other_section),
    wide("without the 1,000 nearest", without_nearest),
    Row("groups, indexed", partial(groups, "document"), "points/query/groups", has_peer=False),
    Row("groups, no index", partial(groups, "metadata.document"), "points/query/groups",
        has_peer=False),
    Row("random sample", sample, judge=is_sample, kind="exact"),
    exact("scroll", partial(first_page, None), "points/scroll"),
    exact("scroll, 20 %", partial(first_page, buckets("bucket", 200)), "points/scroll"),
    exact("order_by in a document", ordered, "points/scroll"),
    exact("facet", facet, "facet"),
    estimate("approximate count, indexed", "bucket"),
    estimate("approximate count, no index", "metadata.bucket"),
    Row("batch of 64", batch, "points/query/batch", mean_recall, questions=2, is_wide=True),
    Row("batch of 64, exact", partial(batch, params={"exact": True}), "points/query/batch",
        mean_recall, "exact", questions=2),
    Row("MMR", diverse, is_wide=True),
    Row("sparse", sparse, kind="exact"),
    Row("hybrid RRF", hybrid),
    Row("multivector search", multi, questions=32, collection="multi"),
    Row("multivector rerank", reranked, questions=32, collection="multi"),
)
