"""Fits the probe that lets the multilingual reranker tell which sentence of a passage has the
answer, and writes it into slm/probe_weights.c.

    "$(deps/venv.sh build bench/publishers.txt)/bin/python" bench/fit_probe.py SOURCES

SOURCES is the folder of answer_sources.py. No paragraph is used that one of its sets has, and no
article of the set `qa`. The reranker stays as it is: the probe is a logistic regression on the
last state of each token, which says whether the token is a part of the answer.
"""

from __future__ import annotations

import argparse
import random
import re
import textwrap
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import islice
from pathlib import Path

import answer_sources
import torch
from common import ROOT
from torch import Tensor
from transformers import AutoConfig, AutoModel, AutoTokenizer

WEIGHTS = ROOT / "slm/probe_weights.c"
HEAD = """/* bench/fit_probe.py writes this file. probe.h says what the numbers are. */
#include "slm/probe.h"

/* clang-format off */
"""
RERANKER = "cross-encoder/mmarco-mMiniLMv2-L12-H384-v1"
LANGUAGES = ["en", "de", "es", "ru", "zh"]
SEED = 28
EXAMPLES = 900
SENTENCES_MAX = 4
TOKENS_MAX = 384
WITHOUT_ANSWER_SHARE = 0.25
OTHER_LANGUAGE_SHARE = 0.25
RIDGE = 20.0
SENTENCE_END = re.compile(r"(?<=[^\W\dA-ZА-Я][^\WA-ZА-Я][.!?])\s+(?=[A-ZА-Я¿])|(?<=[。！？])")


@dataclass
class Example:
    question: str
    parts: list[str]
    answer: str  # It is empty if no part has it.


@dataclass
class Reading:
    """What a reranker has made of the examples. Each tensor has a row for each token."""

    states: Tensor
    is_answer: Tensor
    part: Tensor  # the number of its part, among those of all examples


def cut(question: str, title: str, text: str, answer: str, draw: random.Random) -> Example:
    """Takes some sentences around the answer, and at times removes those that have it."""
    sentences = [s for s in SENTENCE_END.split(text) if s.strip()]
    at = next((i for i, s in enumerate(sentences) if answer in s), 0)
    if draw.random() < WITHOUT_ANSWER_SHARE:
        sentences, answer = [s for s in sentences if answer not in s], ""
    first = max(0, at - draw.randrange(SENTENCES_MAX))
    return Example(question, [title, *sentences[first : first + SENTENCES_MAX]], answer)


def xquad(sources: Path, qa: Path, draw: random.Random) -> Iterator[Example]:
    files = {each: answer_sources.load(sources / f"xquad.{each}.json") for each in LANGUAGES}
    judged = "".join(path.read_text() for path in qa.glob("*.jsonl"))
    places = [
        (a, p, q)
        for a, article in enumerate(files["en"]["data"])
        for p, paragraph in enumerate(article["paragraphs"])
        if paragraph is not answer_sources.shuffled(article["paragraphs"])[0]
        if article["title"] not in judged and article["title"].replace("_", " ") not in judged
        for q in range(len(paragraph["qas"]))
    ]
    while True:
        for a, p, q in draw.sample(places, len(places)):
            written = draw.choice(LANGUAGES)
            asked = draw.choice(LANGUAGES) if draw.random() < OTHER_LANGUAGE_SHARE else written
            article = files[written]["data"][a]
            paragraph = article["paragraphs"][p]
            yield cut(
                files[asked]["data"][a]["paragraphs"][p]["qas"][q]["question"],
                article["title"].replace("_", " "),
                paragraph["context"],
                paragraph["qas"][q]["answers"][0]["text"],
                draw,
            )


def hotpot(sources: Path, draw: random.Random) -> Iterator[Example]:
    """These questions have fewer of the words of their answer's sentence."""
    used = next(most for name, _, _, most in answer_sources.SETS if name == "hotpot")
    for group in islice(answer_sources.hotpot(sources / "hotpot.json"), used, None):
        asked = group.questions[0]
        answer = asked["answers"][0]
        for document in islice((d for d in group.documents[:2] if answer in d["text"]), 1):
            yield cut(asked["question"], document["title"], document["text"], answer, draw)


def examples(sources: Path, qa: Path) -> list[Example]:
    draw = random.Random(SEED)
    hard = list(islice(hotpot(sources, draw), EXAMPLES // 3))
    return hard + list(islice(xquad(sources, qa, draw), EXAMPLES - len(hard)))


def read(cases: list[Example]) -> Reading:
    tokenizer, model = AutoTokenizer.from_pretrained(RERANKER), AutoModel.from_pretrained(RERANKER)
    model.requires_grad_(False)
    states, is_answer, part = [], [], []
    parts_before = 0
    for case in cases:
        text = "\n".join(p.replace("\n", " ") for p in case.parts)
        spans = [m.span() for m in re.finditer(re.escape(case.answer), text) if case.answer]
        tokens = tokenizer(
            case.question,
            text,
            truncation=True,
            max_length=TOKENS_MAX,
            return_offsets_mapping=True,
            return_tensors="pt",
        )
        offsets = tokens.pop("offset_mapping")[0].tolist()
        own = [i for i, place in enumerate(tokens.sequence_ids()) if place == 1]
        states.append(model(**tokens).last_hidden_state[0, own])
        for begin, end in (offsets[i] for i in own):
            is_answer.append(float(any(begin < e and end > b for b, e in spans)))
            part.append(parts_before + text.count("\n", 0, end))
        parts_before += len(case.parts)
    return Reading(torch.cat(states), torch.tensor(is_answer), torch.tensor(part))


def fit(reading: Reading) -> Tensor:
    """Returns the weights, and behind them the bias. The loss is that of the tokens, of which an
    answer counts once however long it is, plus that of the parts as Shoal scores them."""
    mean, spread = reading.states.mean(0), reading.states.std(0)
    states = (reading.states - mean) / spread
    zeros = torch.zeros(int(reading.part.max()) + 1)
    answer_tokens = zeros.index_add(0, reading.part, reading.is_answer)
    counts = torch.where(reading.is_answer > 0, 1 / answer_tokens[reading.part], 1)
    weights = torch.zeros(states.shape[1], requires_grad=True)
    bias = torch.tensor(-5.0, requires_grad=True)
    search = torch.optim.LBFGS([weights, bias], max_iter=60, line_search_fn="strong_wolfe")
    entropy = torch.nn.functional.binary_cross_entropy_with_logits

    def loss() -> Tensor:
        search.zero_grad()
        logits = states @ weights + bias
        of_parts = (zeros.index_add(0, reading.part, logits.clamp(max=20).exp()) + 1e-9).log()
        total = (
            entropy(logits, reading.is_answer, counts, reduction="sum")
            + entropy(of_parts, (answer_tokens > 0).float(), reduction="sum")
            + RIDGE * weights.square().sum()
        )
        total.backward()
        return total

    search.step(loss)
    return torch.cat([weights / spread, (bias - weights @ (mean / spread))[None]]).detach()


def write(probe: Tensor) -> None:
    *weights, bias = (f"{value:.4f}f" for value in probe.tolist())
    name = RERANKER.split("/")[1].lower()
    layers = AutoConfig.from_pretrained(RERANKER).num_hidden_layers
    rows = textwrap.fill(", ".join(weights), 100, initial_indent=" " * 4, subsequent_indent=" " * 4)
    WEIGHTS.write_text(
        f'{HEAD}const struct probe probe_of_multilingual = {{ "{name}", {layers}, {bias}, {{\n'
        f"{rows}\n}} }};\n"
    )


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("sources", type=Path)
    parser.add_argument("--qa", type=Path, default=ROOT.parent / "shared/data/qa")
    args = parser.parse_args()
    write(fit(read(examples(args.sources, args.qa))))


if __name__ == "__main__":
    main()
