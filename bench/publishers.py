"""Holds each family of models that Shoal converts against its publisher's own results.

    make test-publishers [MODELS="e5 deberta"]

Each model is fetched from huggingface.co, converted by `shoal model pull`, and given the same texts
as transformers or sentence-transformers in float32. The tokens must be equal, and the outputs near.
It fetches about 15 GB. Language models are cut down to their first four layers, the last of which
has no rotary positions in SmolLM3. Models marked "saved anew" are written again by the installed
libraries, so that today's form of their settings is tried, too. ModernBERT's classifiers are seeded
heads on the weights of an embedder.
"""

from __future__ import annotations

import argparse
import json
import subprocess
import sys
import tempfile
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np
import torch
import transformers
from huggingface_hub import snapshot_download
from sentence_transformers import SentenceTransformer

PAIRS = [
    ("When does the ferry leave?", "The ferry leaves at nine, and it doesn't wait for anybody."),
    ("The ferry leaves at nine.", "No boat leaves before noon."),
    ("A man is cooking rice in a small kitchen.", "Somebody is preparing food."),
    ("Wann ist die Rechnung fällig?", "Die Rechnung über 1.234,50 € ist am 3. März fällig."),
    ("Où est la gare ?", "La gare se trouve à côté de l'hôtel de ville, près du cœur de Nîmes."),
    ("¿Cuánto cuesta el envío?", "El envío cuesta cinco euros y tarda dos días en España."),
    ("Когда открывается музей?", "Музей открыт с десяти утра, кроме понедельника."),
    ("图书馆几点关门?", "图书馆每天晚上八点关门。"),
    ("駅はどこですか", "駅は図書館の隣にあります。"),
    ("متى يغادر القطار؟", "يغادر القطار في الساعة التاسعة صباحا."),
    ("How do I sum a list?", "def total(xs):\n    return sum(x for x in xs)  # 12345 items\n"),
    ("What was decided about the roof?",
     " ".join(f"In week {n} the board met and put off the repair of the roof." for n in range(18))
     + " At last it chose slate."),
]  # fmt: skip
# A ModernBERT also gets odd texts, and one that is many times as long as its local window.
ODD_PAIRS = [
    ("Empty?", ""),
    ("Accents?", "Cafe\u0301 A\u030angstro\u0308m \u1112\u1161\u11ab \ufb01n \u212b"),
    ("Capitals?", "HTTPServer getÜberSize РосНефть WE'RE 东京ABC ǅx don\u2019t"),
    ("Marks?", "पुस्तकालय आठ बजे बंद होता है। ห้องสมุดปิดสองทุ่ม"),
    ("Blanks?", "a \t b\r\n\r\n" + " " * 31 + "c\u00a0\u00a0d\u3000e\x0cf\x00g  "),
    ("Signs?", "👩\u200d👩\u200d👧 ½ ٣٤٥٦ https://example.org/a_b?c=1#d */\n// " + "=" * 90),
    ("A long word?", "GATTACA" * 60),
    ("What was decided?", "\n".join(text for _, text in PAIRS * 3)),
]
COSINE_MIN = 0.995
LOGIT_ERROR_MAX = 0.25  # of a reranker, whose logits lie between about -10 and 10
PROBABILITY_ERROR_MAX = 0.03

Pairs = list[tuple[str, str]]
Floats = np.ndarray[Any, np.dtype[np.float32]]


@dataclass
class Reference:
    """What the publisher's library makes of the pairs."""

    tokenizer: Any
    outputs: list[Floats]
    read: list[int]


def embed(folder: Path, pairs: Pairs) -> Reference:
    model = SentenceTransformer(str(folder), device="cpu").float()
    texts = [text for _, text in pairs]
    read = [min(len(model.tokenizer(text).input_ids), model.max_seq_length) for text in texts]
    return Reference(model.tokenizer, list(model.encode(texts, batch_size=1)), read)


def classify(folder: Path, pairs: Pairs) -> Reference:
    tokenizer = transformers.AutoTokenizer.from_pretrained(folder)
    model = transformers.AutoModelForSequenceClassification.from_pretrained(folder).float()
    inputs = [
        tokenizer([a], [b], truncation=True, max_length=512, return_tensors="pt") for a, b in pairs
    ]
    outputs = [model(**given).logits[0] for given in inputs]
    if model.config.num_labels == 3:
        order = [model.config.label2id[k] for k in ("entailment", "neutral", "contradiction")]
        outputs = [logits.softmax(0)[order] for logits in outputs]
    return Reference(tokenizer, [o.numpy() for o in outputs], [i.input_ids.numel() for i in inputs])


def predict(folder: Path, pairs: Pairs) -> Reference:
    tokenizer = transformers.AutoTokenizer.from_pretrained(folder)
    model = transformers.AutoModelForCausalLM.from_pretrained(folder).float()
    inputs = [tokenizer(text, return_tensors="pt").input_ids for _, text in pairs]
    outputs = [model(ids, logits_to_keep=1).logits[0, -1].numpy() for ids in inputs]
    return Reference(tokenizer, outputs, [ids.numel() for ids in inputs])


def save_embedder(source: Path, folder: Path) -> None:
    SentenceTransformer(str(source), device="cpu").save(str(folder), create_model_card=False)


def save_four_layers(source: Path, folder: Path) -> None:
    config = transformers.AutoConfig.from_pretrained(source)
    config.num_hidden_layers = 4
    for name in ("layer_types", "no_rope_layers"):
        if hasattr(config, name):
            setattr(config, name, getattr(config, name)[:4])
    transformers.AutoModelForCausalLM.from_pretrained(source, config=config).save_pretrained(folder)
    transformers.AutoTokenizer.from_pretrained(source).save_pretrained(folder)


def save_with_head(labels: list[str], pooling: str, source: Path, folder: Path) -> None:
    torch.manual_seed(1)
    transformers.AutoModelForSequenceClassification.from_pretrained(
        source,
        id2label=dict(enumerate(labels)),
        label2id={label: i for i, label in enumerate(labels)},
        classifier_pooling=pooling,
        classifier_activation="gelu",
    ).save_pretrained(folder)
    transformers.AutoTokenizer.from_pretrained(source).save_pretrained(folder)


@dataclass
class Model:
    repository: str
    kind: str
    save: Callable[[Path, Path], None] | None = None


MODERNBERT = "ibm-granite/granite-embedding-small-english-r2"
LABELS = ["contradiction", "entailment", "neutral"]
MODELS = [
    Model("intfloat/e5-small-v2", "embedder"),
    Model("sentence-transformers/paraphrase-multilingual-MiniLM-L12-v2", "embedder"),
    Model("sentence-transformers/distiluse-base-multilingual-cased-v2", "embedder"),
    Model("sentence-transformers/all-distilroberta-v1", "embedder"),
    Model("ibm-granite/granite-embedding-30m-english", "embedder"),
    Model("ibm-granite/granite-embedding-30m-english", "embedder", save_embedder),
    Model("ibm-granite/granite-embedding-97m-multilingual-r2", "embedder"),
    Model("ibm-granite/granite-embedding-311m-multilingual-r2", "embedder"),
    Model("ibm-granite/granite-embedding-english-r2", "embedder"),
    Model(MODERNBERT, "embedder"),
    Model(MODERNBERT, "reranker", partial(save_with_head, ["score"], "mean")),
    Model(MODERNBERT, "entailment", partial(save_with_head, LABELS, "cls")),
    Model("cross-encoder/ms-marco-MiniLM-L6-v2", "reranker"),
    Model("cross-encoder/mmarco-mMiniLMv2-L12-H384-v1", "reranker"),
    Model("cross-encoder/nli-deberta-v3-xsmall", "entailment"),
    Model("HuggingFaceTB/SmolLM2-135M-Instruct", "generator", save_four_layers),
    Model("HuggingFaceTB/SmolLM3-3B", "generator", save_four_layers),
    Model("ibm-granite/granite-3.3-2b-instruct", "generator", save_four_layers),
]
REFERENCES = {"embedder": embed, "reranker": classify, "entailment": classify, "generator": predict}


def cosine(a: Floats, b: Floats) -> float:
    return float(a @ b / np.linalg.norm(a) / np.linalg.norm(b))


def judge(kind: str, ours: list[Floats], theirs: list[Floats]) -> tuple[str, bool]:
    """Describes the worst of the outputs, and says whether it is near enough."""
    both = list(zip(ours, theirs, strict=True))
    if kind == "embedder":
        worst = min(cosine(a, b) for a, b in both)
        return f"cosine {worst:.4f}", worst >= COSINE_MIN
    if kind == "generator":  # Adding a number to all logits changes nothing.
        worst = min(cosine(a - a.mean(), b - b.mean()) for a, b in both)
        return f"cosine of logits {worst:.4f}", worst >= COSINE_MIN
    worst = max(float(np.abs(a - b).max()) for a, b in both)
    if kind == "reranker":
        return f"logit off by {worst:.3f}", worst <= LOGIT_ERROR_MAX
    return f"probability off by {worst:.3f}", worst <= PROBABILITY_ERROR_MAX


def run_ours(
    build: Path, kind: str, folder: Path, pairs: Pairs, scratch: Path
) -> list[dict[str, Any]]:
    store = scratch / "store"
    subprocess.run(
        [build.parent / "bin/shoal", "--models", store, "model", "pull", folder],
        check=True,
        stdout=subprocess.DEVNULL,
    )
    (scratch / "pairs.json").write_text(json.dumps(pairs))
    printed = subprocess.check_output(
        [build / "bench/bench_outputs", kind, next(store.glob("*.gguf")), scratch / "pairs.json"]
    )
    return [json.loads(line) for line in printed.splitlines()]


def compare(model: Model, build: Path, scratch: Path) -> bool:
    wanted = ["*.json", "*.safetensors", "*.txt", "*.jinja"]
    folder = Path(
        snapshot_download(
            model.repository, allow_patterns=wanted, ignore_patterns=["onnx/*", "openvino/*"]
        )
    )
    if model.save:
        model.save(folder, scratch / "model")
        folder = scratch / "model"
    is_modern = json.loads((folder / "config.json").read_text())["model_type"] == "modernbert"
    pairs = PAIRS + ODD_PAIRS if is_modern else PAIRS
    ours = run_ours(build, model.kind, folder, pairs, scratch)
    with torch.no_grad():
        theirs = REFERENCES[model.kind](folder, pairs)
    differing = [
        text
        for (_, text), own, read in zip(pairs, ours, theirs.read, strict=True)
        if own["tokens"] != theirs.tokenizer(text, add_special_tokens=False).input_ids
        or own["read"] != read
    ]
    outputs = [np.array(own["outputs"], dtype=np.float32) for own in ours]
    figure, is_near = judge(model.kind, outputs, theirs.outputs)
    name = model.repository + (f" ({model.kind}, saved anew)" if model.save else "")
    verdict = "ok" if is_near and not differing else "FAILED"
    print(f"{name:62} tokens equal {len(pairs) - len(differing)}/{len(pairs)}, {figure}: {verdict}")
    for text in differing:
        print(f"    other tokens: {text[:60]!r}")
    sys.stdout.flush()
    return verdict == "ok"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--build", type=Path, default=Path("build/release"))
    parser.add_argument("words", nargs="*", help="only the models whose names have one of these")
    args = parser.parse_args()
    transformers.logging.set_verbosity_error()
    transformers.logging.disable_progress_bar()
    results = []
    for model in MODELS:
        if not args.words or any(word.lower() in model.repository.lower() for word in args.words):
            with tempfile.TemporaryDirectory() as scratch:
                results.append(compare(model, args.build, Path(scratch)))
    return 0 if results and all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
