"""Fits the two probes that tell statements about documents from other text (rag/ask/claim.h), and
writes them into rag/ask/claim_weights.c.

    python3 bench/fit_claims.py ragtruth_qa.jsonl

Each is a logistic regression on hashed words, with and without the default embedder's vector. The
examples in turns/examples are model-written, and "{}" in them stands for any topic. The tuning
questions of answers/ and the tuning third of RAGTruth (check_ragtruth.py) add questions and
statements. Some examples follow errors on turns/tuning.txt; turns/held_out.txt was not consulted.
"""

import argparse
import functools
import json
import random
import re
import tempfile
import urllib.request
from pathlib import Path

import numpy as np
from check_ragtruth import draw
from check_replies import EMBEDDER, link_models
from numpy.typing import NDArray

from server import Server

HERE = Path(__file__).parent
HEAD = """/* bench/fit_claims.py writes this file. claim.h says what the numbers are. */
#include "rag/ask/claim.h"

/* clang-format off */
"""
STATEMENTS = 250
RIDGE = 0.2
TOPICS = 4
# rag/ask/claim.c has these too, and the same features.
BUCKETS = 509
VECTOR_FACTOR = 4
ZERO_WEIGHT = ord("P")
Floats = NDArray[np.float64]


def examples(name: str) -> list[str]:
    """Both classes get the same topics, so that a probe learns the form and not the subject."""
    lines, topics = (
        (HERE / "turns/examples" / f"{file}.txt").read_text().splitlines()
        for file in (name, "topics")
    )
    chance = random.Random(name)
    return [
        line.replace("{}", topic.capitalize() if line.startswith("{}") else topic)
        for line in lines
        for topic in (chance.sample(topics, TOPICS) if "{}" in line else [""])
    ]


def word_features(text: str) -> Floats:
    data = text.encode().lower()
    words = re.findall(rb"[a-z0-9\x80-\xff]+", data)
    hashes = [functools.reduce(lambda h, c: (31 * h + c) % 2**32, word, 0) for word in words]
    features = np.zeros(BUCKETS)
    for each in hashes:
        features[each % BUCKETS] += len(hashes) ** -0.5
    last = 0 if words and data.endswith(words[-1]) else data[-1]
    for index in (sum(hashes[:1]) // 7 % BUCKETS, last, 1 + min(len(words), 6)):
        features[index] += 1
    return features


def embed(server: Server, texts: list[str]) -> Floats:
    rows = []
    for at in range(0, len(texts), 64):
        body = json.dumps({"model": EMBEDDER, "input": texts[at : at + 64]}).encode()
        headers = {"Content-Type": "application/json"}
        request = urllib.request.Request(f"{server.http}/v1/embeddings", body, headers)
        with urllib.request.urlopen(request) as reply:
            rows += [item["embedding"] for item in json.load(reply)["data"]]
    return np.array(rows)


def fit(x: Floats, y: Floats) -> Floats:
    """Newton's method. The last column of x is 1, and its weight is not penalized."""
    ridge = np.diag([RIDGE] * (x.shape[1] - 1) + [0.0])
    weights = np.zeros(x.shape[1])
    for _ in range(8):
        p = 1 / (1 + np.exp(-x @ weights))
        curvature = (x.T * (p * (1 - p))) @ x + ridge
        weights -= np.linalg.solve(curvature, x.T @ (p - y) + ridge @ weights)
    return weights


def initializer(x: Floats, y: Floats) -> str:
    *weights, bias = fit(np.c_[x, np.ones(len(x))], y)
    scale = max(map(abs, weights)) / 45
    text = "".join(chr(ZERO_WEIGHT + round(weight / scale)) for weight in weights)
    pieces = re.findall(r"(?:\\.|[^\\]){1,84}", re.sub(r"\\|(?<=\?)\?", r"\\\g<0>", text))
    lines = "".join(f'\n    "{piece}"' for piece in pieces)
    return f"{{ {bias:.4f}F, {scale:.6f}F,{lines} }}"


def probes(server: Server, name: str, yes: list[str], no: list[str]) -> str:
    words = np.array([word_features(text) for text in yes + no])
    both = np.c_[words, VECTOR_FACTOR * embed(server, yes + no)]
    y = np.array([1.0] * len(yes) + [0.0] * len(no))
    pair = f"{initializer(words, y)}, {initializer(both, y)}"
    return f"const struct claim_probe claim_probes_of_{name}[2] = {{ {pair} }};\n"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("file", type=Path, help="ragtruth_qa.jsonl")
    parser.add_argument("--build", type=Path, default=Path("build"))
    args = parser.parse_args()
    rows = [json.loads(line) for line in args.file.read_text().splitlines()[::3]]
    replies = "\n".join(reply for row in rows for reply, _ in draw(row))
    stated = sorted(set(re.findall(r"[A-Z][^.!?:\n]{20,300}\.", replies)))
    facts = examples("facts") + random.Random(1).sample(stated, STATEMENTS)
    labelled = (HERE / "answers/tuning/questions.jsonl").read_text().splitlines()
    questions = examples("questions") + [json.loads(line)["question"] for line in labelled]
    questions += [row["source"]["question"] for row in rows]
    with tempfile.TemporaryDirectory() as folder:
        link_models(args.build / "models", Path(folder, "models"))
        roles, options = "gateway,node,catalog,generator", ("--models", Path(folder, "models"))
        with Server(args.build / "bin/shoald", Path(folder, "data"), roles, options) as server:
            text = probes(server, "sentences", facts, examples("talk"))
            text += probes(server, "messages", questions, examples("other"))
    (HERE.parent / "rag/ask/claim_weights.c").write_text(HEAD + text)


if __name__ == "__main__":
    main()
