"""Fits the confidence of answers, and writes it into deps/calibration.json.

    fit_answers.py TRACES.jsonl..                   prints what a fit would give
    fit_answers.py TRACES.jsonl.. --write WRITTEN.jsonl POINTS.jsonl SEARCHED.jsonl   and writes it
    fit_answers.py TRACES.jsonl.. --judge [--plot FILE.svg]   judges the answers as they were given
    fit_answers.py TRACES.jsonl.. --only FEATURE..   writes only these weights of "final"

answer_traces.py makes the traces. Each candidate in them is labelled by the rule of its question,
and each logistic regression of rag/calibration.h is fitted to its candidates. A regression
for fewer models is fitted to the same candidates without the features of the missing ones. The two
thresholds and the printed table come from cross-validation: no question is judged by weights that
it was fitted with. The three further traces are made with a provider, --points and --search. They
are for the confidence of a trusted language model, for that of lists and comparisons, and for the
relevance of a passage that is not reranked. A regression without candidates keeps its weights.
"""

from __future__ import annotations

import argparse
import statistics
import zlib
from dataclasses import dataclass, replace
from itertools import groupby
from pathlib import Path

import calibration
import numpy as np
from answer_traces import Line, Traced, read_traces, says
from numpy.typing import NDArray
from plot_confidence import plot_confidence

Vector = NDArray[np.float64]
LOGIT_UNIT = 5.0  # FEATURE_LOGIT_UNIT of calibration.h
FOLDS = 5
RIDGE = 1.0
# Of the verified answers so many must be right.
VERIFIED_RIGHT = 0.92
# The threshold for an answer comes as near to these aims as it can. They are shares: of the
# answerable questions that get a right answer, of all that get a wrong one, and of the others that
# are refused.
RIGHT_AIM, WRONG_AIM, REFUSALS_AIM = 0.72, 0.12, 0.85
# It is never so high that fewer of XQuAD's answers are right.
XQUAD_RIGHT_MIN = 0.88
# With such a step in its trace, a follow-up has more to it than its candidates.
TRIES = ("tried as", "no passage has", "the draft repeats")
# These sets are of files as users have them. The others are of encyclopedias, and larger.
SET_WEIGHTS = {"notes": 3, "everyday": 2, "office": 2}
# A question without an answer counts so many times. At the same share of right answers, that
# refuses more of them. It also makes the confidence cautious.
NO_ANSWER_WEIGHT = 2

# The features of a regression, each with the sign that its weight must have, or 0 for either. The
# signs keep a fit from learning the accidents of its sets.
WORDS = {
    "bias": 0,
    "sentence_overlap": 1,
    "passage_overlap": 1,
    "cosine": 1,
    "kind_missing": -1,
    "names_missing": -1,
    "has_code": 1,
    "rest_overlap": 1,
    "row_overlap": 1,
    "is_headed": 1,
    "is_first": 1,
    "follows_up": 0,
    "topic_gap": -1,
    "not_prose": 0,
    "uncalculated": -1,
    "is_foreign": 1,
    "is_open": 0,
    "question_words": 0,
    "answer_bytes": 0,
}
RERANKER = {
    "sentence_logit": 1,
    "sentence_lead": 1,
    "quote_logit": 1,
    "quote_share": 1,
    "open_share": 0,
    "passage_logit": 1,
}
READER = {
    "reader_score": 1,
    "has_words": 1,
    "words_score": 1,
    "entailed": 1,
    "open_words": 0,
    "words_unfit": -1,
}
PROBE = {"located": 1, "located_share": 1}
HOP = {
    "bias": 0,
    "sentence_logit": 1,
    "reader_score": 1,
    "passage_overlap": 1,
    "hop_by_title": 1,
    "kind_missing": -1,
    "names_missing": -1,
    "question_words": 1,
    "entailed": 1,
    "rest_overlap": 1,
    "follows_up": 0,
    "words_unfit": -1,
    "not_prose": -1,
    "uncalculated": -1,
}
# The other regressions mostly learn which sentence is best. This one weighs anew whether the
# passage answers at all. The models are less sure of a right answer in a manual than in an
# encyclopedia.
FINAL = {
    "bias": 0,
    "best_logit": 1,
    "has_section": 1,
    "is_foreign": 1,
    "passage_logit": 1,
    "quote_logit": 0,
    "reader_score": 1,
    "located": 1,
    "rest_overlap": 1,
    "wants_several": -1,
}
WRITE = {"bias": 0, "best_logit": 1, "entailed": 1}
# A regression has its features, and the regressions whose candidates it is fitted to.
REGRESSIONS = {
    "full": (WORDS | RERANKER | READER, ["full"]),
    "reader": (WORDS | READER, ["full"]),
    "reranker": (WORDS | RERANKER, ["full"]),
    "multilingual": (WORDS | RERANKER, ["probe"]),
    "probe": (WORDS | RERANKER | PROBE, ["probe"]),
    "words": (WORDS, ["full", "probe"]),
    "hop": (HOP, ["hop"]),
    "final": (FINAL, ["final"]),
    "write": (WRITE, ["write"]),
}


@dataclass
class Sample:
    regression: str
    features: dict[str, float]
    is_right: bool
    fold: int
    weight: int
    reading: int  # the index in Traced.readings


@dataclass
class Outcome:
    """The best try at a question."""

    set: str
    is_answerable: bool
    confidence: float
    is_right: bool


def sigmoid(x: Vector) -> Vector:
    return np.asarray(1 / (1 + np.exp(-x)), dtype=np.float64)


def newton(x: Vector, y: Vector, offset: Vector | float = 0) -> Vector:
    """Logistic regression with a ridge."""
    weights = np.zeros(x.shape[1])
    for _ in range(25):
        p = sigmoid(x @ weights + offset)
        curvature = (x.T * (p * (1 - p))) @ x + RIDGE * np.eye(len(weights))
        weights -= np.linalg.solve(curvature, x.T @ (p - y) + RIDGE * weights)
    return weights


def fit(name: str, samples: list[Sample]) -> dict[str, float]:
    """Drops the feature whose weight has the wrong sign most, until none has."""
    signs, sources = REGRESSIONS[name]
    own = [s for s in samples if s.regression in sources for _ in range(s.weight)]
    y = np.array([float(s.is_right) for s in own])
    names = list(signs)
    while True:
        x = np.array([[s.features.get(n, 0.0) for n in names] for s in own]).reshape(-1, len(names))
        weights = newton(x, y)
        agreement = weights * [signs[n] for n in names]
        if agreement.min() >= 0:
            return dict(zip(names, weights.tolist(), strict=True))
        del names[int(agreement.argmin())]


def samples_of(traced: Traced) -> list[Sample]:
    fold = zlib.crc32(f"{traced.set}{traced.question.get('documents')}".encode()) % FOLDS
    weight = SET_WEIGHTS.get(traced.set, 1)
    weight *= 1 if traced.question["answers"] else NO_ANSWER_WEIGHT
    return [
        Sample(c["regression"], c["features"], says(traced.question, c["text"]), fold, weight, i)
        for i, reading in enumerate(traced.readings)
        for c in reading
    ]


def written_samples(traced: Traced) -> list[Sample]:
    """The answer is judged as it was given, with a quote that may follow it. Rules that count
    shared words fail half of the right answers in other words, so they are left out."""
    if traced.question.get("judge") in ("evidence", "reference"):
        return []
    is_right = as_given(traced).is_right
    return [Sample("write", c["features"], is_right, 0, 1, 0) for c in traced.weighed_in("write")]


def as_given(traced: Traced) -> Outcome:
    r = traced.response
    is_right = not r["abstained"] and says(traced.question, r["answer"])
    return Outcome(traced.set, bool(traced.question["answers"]), r["confidence"], is_right)


def choose(own: list[Sample], weights: dict[str, dict[str, float]]) -> tuple[float, Sample]:
    """Returns the logit of a reading's answer, and its candidate. A final one is the last."""

    def logit(regression: str, features: dict[str, float]) -> float:
        return sum(w * features.get(name, 0) for name, w in weights[regression].items())

    firsts = [(logit(s.regression, s.features), s) for s in own if s.regression != "final"]
    best_logit, best = max(firsts, key=lambda pair: pair[0])
    if own[-1].regression != "final":
        return best_logit, best
    return logit("final", own[-1].features | {"best_logit": best_logit / LOGIT_UNIT}), own[-1]


def cross_validate(traces: list[Traced], samples: list[list[Sample]]) -> list[Outcome]:
    """An answer of a step without candidates, such as a calculation, counts as it was given. So
    does that of a follow-up which was tried with its subject."""
    flat = [s for own in samples for s in own]
    weights = [
        {name: fit(name, [s for s in flat if s.fold != fold]) for name in REGRESSIONS}
        for fold in range(FOLDS)
    ]
    outcomes = []
    for traced, own in zip(traces, samples, strict=True):
        outcome = as_given(traced)
        is_tried = any(step["detail"].startswith(TRIES) for step in traced.response["trace"])
        if traced.response["step"] in ("read", "hop") and not is_tried:
            readings = [list(group) for _, group in groupby(own, lambda s: s.reading)]
            chosen = [choose(reading, weights[own[0].fold]) for reading in readings]
            logit, best = max(chosen, key=lambda pair: pair[0])
            outcome.confidence = float(sigmoid(np.array(logit)))
            outcome.is_right = best.is_right
        outcomes.append(outcome)
    return outcomes


def shares_at(outcomes: list[Outcome], least: float) -> tuple[float, float, float]:
    """Right answers, wrong ones and refusals, if an answer needs this confidence."""
    return (
        statistics.fmean(o.is_right and o.confidence >= least for o in outcomes if o.is_answerable),
        statistics.fmean(not o.is_right and o.confidence >= least for o in outcomes),
        statistics.fmean([o.confidence < least for o in outcomes if not o.is_answerable] or [1]),
    )


def misses(outcomes: list[Outcome], least: float) -> list[float]:
    """By how much each aim is missed. It is met where that is negative."""
    right, wrong, refusals = shares_at(outcomes, least)
    return [RIGHT_AIM - right, wrong - WRONG_AIM, REFUSALS_AIM - refusals]


def show_curve(outcomes: list[Outcome], lowest: float) -> None:
    print("least confidence  right  wrong  refusals")
    for least in (step / 100 for step in range(30, 75, 5) if step / 100 >= lowest):
        print("{:16.2f}{:7.2f}{:7.2f}{:10.2f}".format(least, *shares_at(outcomes, least)))


def choose_thresholds(outcomes: list[Outcome]) -> tuple[float, float]:
    def shortfall(least: float) -> float:
        """The sum of the squares by which the aims are missed, also at nearby thresholds, so that
        a few questions do not decide."""
        return sum(max(0, m) ** 2 for d in range(-3, 4) for m in misses(outcomes, least + d / 100))

    def share_right(least: float) -> float:
        """The count and the confidences weigh alike, for a count of few answers is noisy."""
        above = [
            (o.is_right + o.confidence) / 2
            for o in outcomes
            if o.confidence >= least
        ]
        return statistics.fmean(above or [1])

    steps = [step / 100 for step in range(10, 100)]
    verified_min = min((s for s in steps if share_right(s) >= VERIFIED_RIGHT), default=steps[-1])
    xquad = [o for o in outcomes if o.set == "qa"]
    allowed = [s for s in steps if not xquad or shares_at(xquad, s)[0] >= XQUAD_RIGHT_MIN]
    return min(allowed or steps[:1], key=shortfall), verified_min


def show_table(outcomes: list[Outcome], is_given: list[bool], is_verified: list[bool]) -> None:
    def share(part: list[bool]) -> str:
        return f"{sum(part) / len(part):.2f} of {len(part)}" if part else "-"

    row = "{:12}{:>16}{:>16}{:>18}{:>16}".format
    print(row("set", "right", "wrong, of all", "verified: right", "refusals"))
    for name in [*dict.fromkeys(o.set for o in outcomes), "all"]:
        own = [
            t
            for t in zip(outcomes, is_given, is_verified, strict=True)
            if name in (t[0].set, "all")
        ]
        print(
            row(
                name,
                share([given and o.is_right for o, given, _ in own if o.is_answerable]),
                share([given and not o.is_right for o, given, _ in own]),
                share([o.is_right for o, _, verified in own if verified]),
                share([not given for o, given, _ in own if not o.is_answerable]),
            )
        )


def has_answer(question: Line, passage: Line) -> bool:
    if question.get("judge") in ("yes-no", "number", "reference"):  # No text has these as such.
        return bool(question["answers"]) and passage["document"] in question["documents"]
    return says(question, f"{passage['title']}\n{passage['section']}\n{passage['text']}")


def fit_relevance(traces: list[Traced]) -> Vector:
    """The bias and the weight of the reranker's logit in a passage's relevance. A candidate tells
    the logit of its passage, and is matched with it by the cosine."""
    rows = []
    for traced in traces:
        logits = {
            round(c["features"].get("cosine", 0), 4): LOGIT_UNIT * c["features"]["passage_logit"]
            for c in traced.candidates
            if "passage_logit" in c["features"]
        }
        rows += [
            (has_answer(traced.question, passage), 1, logits[cosine])
            for passage in traced.response["passages"]
            if (cosine := round(passage["similarity"], 4)) in logits
        ]
    table = np.array(rows, dtype=np.float64)
    return newton(table[:, 1:], table[:, 0])


def fit_answering(samples: list[Sample]) -> Vector:
    """The bias and the weight of the reranker's logit in the chance that a text answers."""
    table = np.array(
        [
            (s.is_right, 1, LOGIT_UNIT * s.features["quote_logit"])
            for s in samples
            if s.regression == "final" and "quote_logit" in s.features
        ]
    )
    return newton(table[:, 1:], table[:, 0])


def fit_retrieved(searched: list[Traced]) -> Vector:
    """The bias and the weights of cosine and overlap in a passage's relevance."""
    rows = [
        (has_answer(traced.question, p), 1, p["similarity"], p["overlap"])
        for traced in searched
        for p in traced.response["passages"]
    ]
    table = np.array(rows, dtype=np.float64)
    return newton(table[:, 1:], table[:, 0])


def write_weights(name: str, samples: list[Sample]) -> None:
    """Without samples a regression keeps its weights."""
    signs, sources = REGRESSIONS[name]
    if any(s.regression in sources for s in samples):
        weights = fit(name, samples)
        for feature in signs:
            calibration.put(f"weights.{name}.{feature}", weights.get(feature, 0))


def write_only(names: list[str], samples: list[Sample]) -> None:
    """The other weights stay as they are, so a few hundred questions are enough."""
    own = [s for s in samples if s.regression == "final" for _ in range(s.weight)]
    kept = {n: calibration.get(f"weights.final.{n}") for n in FINAL if n not in names}
    offset = np.array([sum(w * s.features.get(n, 0) for n, w in kept.items()) for s in own])
    x = np.array([[s.features.get(n, 0.0) for n in names] for s in own])
    weights = newton(x, np.array([float(s.is_right) for s in own]), offset)
    for name, weight in zip(names, weights, strict=True):
        calibration.put(f"weights.final.{name}", weight)


def write(
    traces: list[Traced], further: list[Path], answer_min: float, verified_min: float
) -> None:
    written, points, searched = map(read_traces, further)
    samples = [s for traced in traces for s in samples_of(traced)]
    samples += [s for traced in points for s in samples_of(traced) if s.regression == "final"]
    samples += [s for traced in written for s in written_samples(traced)]
    for name in REGRESSIONS:
        write_weights(name, samples)
    for group, members, values in (
        ("reranked", ("bias", "logit"), fit_relevance(traces)),
        ("retrieved", ("bias", "cosine", "overlap"), fit_retrieved(searched)),
        ("answers", ("bias", "logit"), fit_answering(samples)),
    ):
        for member, value in zip(members, values, strict=True):
            calibration.put(f"fitted.{group}.{member}", value)
    calibration.put("fitted.answer_min", answer_min)
    calibration.put("fitted.verified_min", verified_min)


def judge(traces: list[Traced], plot: Path | None) -> None:
    outcomes = [as_given(t) for t in traces]
    is_given = [not t.response["abstained"] for t in traces]
    show_table(outcomes, is_given, [t.response["verdict"] == "verified" for t in traces])
    given = [o for o, is_one in zip(outcomes, is_given, strict=True) if is_one]
    refused = [replace(as_given(t), confidence=0) for t in traces if t.response["abstained"]]
    show_curve(given + refused, min(o.confidence for o in given))
    sizes = [len(t.response["answer"].encode()) for t in traces if not t.response["abstained"]]
    print(f"median length of an answer: {statistics.median(sizes):.0f} bytes")
    waits = [t.response["timings"]["first_token_ms"] for t in traces]
    print(f"median time to the first words: {statistics.median(waits):.0f} ms")
    if plot is not None:
        plot.write_text(plot_confidence([(o.confidence, o.is_right) for o in given]))


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("traces", type=Path, nargs="+")
    parser.add_argument("--write", type=Path, nargs=3, metavar=("WRITTEN", "POINTS", "SEARCHED"))
    parser.add_argument("--only", nargs="+", choices=list(FINAL), metavar="FEATURE")
    parser.add_argument("--judge", action="store_true")
    parser.add_argument("--plot", type=Path)
    args = parser.parse_args()
    traces = [traced for path in args.traces for traced in read_traces(path)]
    if args.judge:
        judge(traces, args.plot)
        return
    samples = [samples_of(traced) for traced in traces]
    if args.only:
        write_only(args.only, [s for own in samples for s in own])
        return
    outcomes = cross_validate(traces, samples)
    answer_min, verified_min = choose_thresholds(outcomes)
    show_table(
        outcomes,
        [o.confidence >= answer_min for o in outcomes],
        [o.confidence >= verified_min for o in outcomes],
    )
    show_curve(outcomes, 0)
    print(f"an answer needs {answer_min}, and a verified one {verified_min}")
    if args.write:
        write(traces, args.write, answer_min, verified_min)


if __name__ == "__main__":
    main()
