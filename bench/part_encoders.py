"""The default embedder, reranker and reader beside ONNX Runtime in 8 bits: tokens a CPU second on
one thread, tokenizing included, for short texts and long. The peer gets the batch size that suits
it best. Both are held against the publisher's weights in floats.

SHOAL_CPU=v3 makes Shoal use AVX2 alone; ONNX Runtime has no such switch.
"""

import statistics
import time
from dataclasses import dataclass
from typing import Any

import kernel_docs
import numpy as np
from common import ratio_text, ratios, run_lines, say
from peer_onnx import OnnxEncoder

QUESTION = "How does the driver tell the kernel that a device is ready?"
BATCHES = (1, 4, 16)
ANSWER_TOKENS_MAX = 30


@dataclass
class Model:
    kind: str
    name: str
    words: tuple[int, ...]  # of a text, from short to long
    words_a_turn: int
    tokens_max: int  # Shoal would cut a longer text, or read it in windows.


MODELS = (Model("embedder", "sentence-transformers/all-MiniLM-L6-v2", (10, 115, 200), 6000, 256),
          Model("reranker", "cross-encoder/ms-marco-MiniLM-L6-v2", (30, 115, 380), 6000, 512),
          Model("reader", "deepset/tinyroberta-squad2", (30, 115, 280), 1200, 384))


def result_of(kind: str, peer: OnnxEncoder, states: np.ndarray) -> np.ndarray:
    """What Shoal's model of this kind gives for a text whose tokens have these states."""
    w = peer.weights
    if kind == "embedder":
        return np.asarray(states.mean(0) / np.linalg.norm(states.mean(0)))
    if kind == "reranker":
        pooled = np.tanh(w["pooler.dense.weight"] @ states[0] + w["pooler.dense.bias"])
        return np.asarray(w["classifier.weight"] @ pooled + w["classifier.bias"])
    begins, ends = w["qa_outputs.weight"] @ states.T
    first = len(peer.tokenizer.encode(QUESTION)) + 1
    spans = np.tril(np.triu(np.add.outer(begins[first:-1], ends[first:-1] + 1000)),
                    ANSWER_TOKENS_MAX - 1)
    return np.array([spans.max() - 1000 - begins[0] - ends[0]])


def agreement(kind: str, found: np.ndarray, exact: np.ndarray) -> str:
    if kind == "embedder":
        cosines = (found * exact).sum(1)
        return f"cosine {cosines.mean():.4f}, at least {cosines.min():.4f}"
    errors = np.abs(found - exact)
    return f"score off by {errors.mean():.2f}, at most {errors.max():.2f}"


def measure(bench: Any, model: Model, peer: OnnxEncoder, words: int) -> None:
    passages = kernel_docs.passages(bench.args.cache, words, model.words_a_turn // words)
    texts = [(text,) if model.kind == "embedder" else (QUESTION, text) for text in passages]
    texts = [text for text in texts if len(peer.tokenizer.encode(*text)) <= model.tokens_max]
    lines, out = bench.work / "texts.tsv", bench.work / "results.f32"
    lines.write_text("".join(f"{QUESTION}\t{text[-1]}\n" for text in texts))
    file = bench.args.model.with_name(model.name.split("/")[1].lower() + ".gguf")
    session = peer.session(8)

    def peer_seconds(batch: int) -> float:
        start = time.process_time()
        peer.states(session, texts, batch)
        return time.process_time() - start

    exact, rounded = (peer.states(s, texts, 1) for s in (peer.session(32), session))
    tokens = sum(len(states) for states in exact)
    batch = min(BATCHES, key=peer_seconds)
    ours, theirs = [], []
    for _ in range(bench.args.rounds):
        line = run_lines([bench.program("bench_encoder"), model.kind, file, lines, out, 1])[0]
        ours.append(tokens / line["cpu_seconds"])
        theirs.append(tokens / peer_seconds(batch))
    wanted, peers = (np.stack([result_of(model.kind, peer, s) for s in all_states])
                     for all_states in (exact, rounded))
    found = np.fromfile(out, np.float32).reshape(wanted.shape)
    ratio = ratios(ours, theirs)
    bench.keep("encoder", model=model.name, tokens=tokens // len(texts), shoal=ours, onnx=theirs,
               ratio=ratio)
    say(f"{model.kind}, {tokens // len(texts)} tokens: Shoal {statistics.median(ours):,.0f}, ONNX "
        f"Runtime {statistics.median(theirs):,.0f} (batches of {batch}): {ratio_text(ratio)}\n"
        f"    Shoal {agreement(model.kind, found, wanted)}; "
        f"ONNX Runtime {agreement(model.kind, peers, wanted)}")


def run(bench: Any) -> None:
    say("\n== encoders: tokens a CPU second, beside ONNX Runtime in 8 bits")
    for model in MODELS:
        if model.kind not in bench.args.skip.split(","):
            peer = OnnxEncoder(model.name, bench.args.cache)
            for words in model.words:
                measure(bench, model, peer, words)
