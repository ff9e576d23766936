"""`shoal model shrink`, `shoal model adapt` and `shoal examples`, with tiny models whose weights
are set so that the right result is known."""

import json
import math
import random
import struct
import subprocess
from pathlib import Path

import pytest
from hub import safetensors, tiny_bert, tiny_llama
from needs import need_program
from provider import Provider, stream
from shoald import ALL_ROLES, BIN, Shoald, scaled
from tiny_gguf import Gguf, write

RANK, ALPHA = 2, 8
Q, V = "model.layers.1.self_attn.q_proj", "model.layers.1.self_attn.v_proj"


def tensors_of(data):
    """Returns {name: (offset, count)} of the floats in a safetensors file."""
    size = struct.unpack_from("<Q", data)[0]
    spans = {name: t["data_offsets"] for name, t in json.loads(data[8:8 + size]).items()}
    return {name: (8 + size + a, (b - a) // 4) for name, (a, b) in spans.items()}


def floats(data, name):
    offset, count = tensors_of(data)[name]
    return struct.unpack_from(f"<{count}f", data, offset)


def edited(files, changes):
    """Each tensor whose name has a key of `changes` gets that function of its index and value."""
    before = files["model.safetensors"]
    data = bytearray(before)
    for name, (offset, count) in tensors_of(before).items():
        for change in (change for part, change in changes.items() if part in name):
            values = (change(i, value) for i, value in enumerate(floats(before, name)))
            struct.pack_into(f"<{count}f", data, offset, *values)
    return {**files, "model.safetensors": bytes(data)}


class Store:
    def __init__(self, root):
        self.root, self.dir = root, root / "models"

    def run(self, *words):
        threads = ["--threads", "1"] if {"shrink", "adapt"} & set(words) else []
        command = [BIN / "shoal", "--models", self.dir, *threads, *words]
        return subprocess.run(command, capture_output=True, text=True, check=False,
                              timeout=scaled(120))

    def ok(self, *words):
        done = self.run(*words)
        assert done.returncode == 0, done.stderr
        return done.stdout

    def folder(self, name, files):
        (self.root / name).mkdir()
        for file, data in files.items():
            (self.root / name / file).write_bytes(data)
        return self.root / name

    def shrink(self, name, *words):
        return json.loads(self.ok("--json", "model", "shrink", name, self.root / "texts", *words))

    def weights(self, model, tensor):
        """Reads a tensor in Q8_0."""
        data = Gguf((self.dir / f"{model}.gguf").read_bytes()).tensors[tensor][1]
        return [block[0] * q for block in struct.iter_unpack("<e32b", data) for q in block[1:]]


def passages():
    rand = random.Random(1)

    def sentence():
        letters = rand.sample("abcdefghijklmnopqrstuvwxyz", 5)
        return " ".join("".join(rand.choices(letters, k=5)) for _ in range(5)).capitalize() + "."
    return [" ".join(sentence() for _ in range(3)) for _ in range(30)]


@pytest.fixture(scope="module")
def llama():
    """Its layer 2 adds nothing."""
    return edited(tiny_llama(layers=5), {"norm.weight": lambda *_: 1,
                                         "2.self_attn.o_proj": lambda *_: 0,
                                         "2.mlp.down_proj": lambda *_: 0})


@pytest.fixture(scope="module")
def store(tmp_path_factory, llama):
    made = Store(tmp_path_factory.mktemp("shrink"))
    bert = edited(tiny_bert(layers=3, positions=128, reads=128, lively=True),
                  {"LayerNorm.weight": lambda *_: 1, "LayerNorm.bias": lambda *_: 0,
                   "1.attention.output.dense": lambda *_: 0, "1.output.dense": lambda *_: 0})
    made.ok("model", "pull", made.folder("llama", llama))
    made.ok("model", "pull", made.folder("bert", bert))
    made.folder("texts", {f"{i}.txt": text.encode() for i, text in enumerate(passages())})
    return made


def adapter(store, name, matrices, **settings):
    shapes = {}
    for matrix, (rows, cols) in matrices.items():
        shapes |= {f"base_model.model.{matrix}.lora_A.weight": [RANK, cols],
                   f"base_model.model.{matrix}.lora_B.weight": [rows, RANK]}
    config = {"peft_type": "LORA", "r": RANK, "lora_alpha": ALPHA, "alpha_pattern": {}, **settings}
    return store.folder(name, {"adapter_config.json": json.dumps(config).encode(),
                               "adapter_model.safetensors": safetensors(shapes, 5)})


def pair_of(folder, matrix):
    data = (folder / "adapter_model.safetensors").read_bytes()
    return [floats(data, f"base_model.model.{matrix}.lora_{half}.weight") for half in "AB"]


def change_of(folder, matrix, alpha=ALPHA):
    a, b = pair_of(folder, matrix)
    return [alpha / RANK * sum(b[row * RANK + k] * a[k * 64 + col] for k in range(RANK))
            for row in range(len(b) // RANK) for col in range(64)]


@pytest.mark.parametrize("name, idle", [("llama", 2), ("bert", 1)])
def test_the_layer_that_does_nothing_is_pruned(store, name, idle):
    report = store.shrink(name, "--prune", "1")
    assert report["removed_layers"] == [idle] and report["name"] == f"{name}-pruned1"
    assert report["figures"]["same"]["after"] > 0.95
    size = report["figures"]["bytes"]
    assert (store.dir / f"{name}-pruned1.gguf").stat().st_size == size["after"] < size["before"]


def test_a_shrunk_model_is_signed_if_a_key_is_given(store):
    key = store.root / "key"
    keygen = need_program("ssh-keygen")
    subprocess.run([keygen, "-q", "-t", "ed25519", "-N", "", "-f", key], check=True)
    store.shrink("bert", "--static", "--as", "signed", "--signing-key", key)
    signers = {m["name"]: m["signer"] for m in json.loads(store.ok("--json", "model", "list"))}
    assert signers["signed"].startswith("SHA256:") and not signers["bert"]
    store.ok("model", "remove", "signed")


def test_fewer_bits_make_a_smaller_file_that_differs_more(store):
    five, four = (store.shrink("llama", "--bits", bits, "--dry-run")["figures"] for bits in "54")
    assert four["bytes"]["after"] < five["bytes"]["after"] < five["bytes"]["before"]
    assert 0.3 < four["same"]["after"] < five["same"]["after"] < 1
    assert not list(store.dir.glob("llama-q*"))
    assert "save disk, not time" in store.ok("model", "shrink", "bert", store.root / "texts",
                                             "--bits", "8", "--dry-run")


def test_a_static_embedder_and_an_adapted_generator_are_served(store, llama, tmp_path):
    store.shrink("bert", "--static")
    folder = adapter(store, "both", {Q: (64, 64), V: (32, 64)}, lora_alpha=40)
    store.ok("model", "adapt", "llama", folder, "--as", "tuned")
    q, v = change_of(folder, Q, 40), change_of(folder, V, 40)
    by_hand = edited(llama, {Q: lambda i, w: w + q[i], V: lambda i, w: w + v[i]})
    store.ok("model", "pull", store.folder("expected", by_hand))
    for tensor in ("blk.1.attn_q.weight", "blk.1.attn_v.weight"):
        wanted = store.weights("expected", tensor)
        assert math.dist(store.weights("tuned", tensor), wanted) < \
            0.05 * math.dist(store.weights("llama", tensor), wanted)

    with Shoald(tmp_path / "data", roles=ALL_ROLES, args=["--models", store.dir]) as server:
        server.wait_models()

        def embed(model, texts):
            reply = server.ok("POST", "/v1/embeddings", {"model": model, "input": texts})
            return [one["embedding"] for one in reply["data"]]

        def logprobs(model):
            chat = {"model": model, "max_tokens": 1, "temperature": 0, "logprobs": True,
                    "top_logprobs": 10, "messages": [{"role": "user", "content": "Hello"}]}
            first = server.ok("POST", "/v1/chat/completions", chat)["choices"][0]["logprobs"]
            return [top["logprob"] for top in first["content"][0]["top_logprobs"]]

        wanted = logprobs("expected")
        assert math.dist(logprobs("tuned"), wanted) < 0.3 * math.dist(logprobs("llama"), wanted)
        forward, backward, empty = embed("bert-static", ["abc xyz", "xyz abc", "."])
        assert math.dist(forward, backward) < 1e-4 < math.dist(forward, empty)
        both = zip(embed("bert", passages()), embed("bert-static", passages()), strict=True)
        assert sum(math.dist(a, b) for a, b in both) < 0.5 * len(passages())


def test_a_change_below_a_step_of_the_weights_is_not_rounded_away(store):
    folder = adapter(store, "faint", {V: (32, 64)}, lora_alpha=0.05)
    store.ok("model", "adapt", "llama", folder, "--as", "faint")
    before, after = (store.weights(name, "blk.1.attn_v.weight") for name in ("llama", "faint"))
    change = change_of(folder, V, 0.05)
    kept = sum((a - b) * c for a, b, c in zip(after, before, change, strict=True))
    assert 0.75 < kept / sum(c * c for c in change) < 1.25


def test_an_adapter_is_the_same_as_a_gguf_file(store):
    folder = adapter(store, "peft", {V: (32, 64)})
    a, b = pair_of(folder, V)
    file = Gguf(write({}, {"x": (struct.pack("<IQI", 1, 1, 0), bytes(4))}))
    file.tensors = {}
    file.put("general.architecture", "llama").put("adapter.type", "lora")
    file.keys["adapter.lora.alpha"] = (6, struct.pack("<f", ALPHA))
    file.put_floats("blk.1.attn_v.weight.lora_a", [a[:64], a[64:]])
    file.put_floats("blk.1.attn_v.weight.lora_b", [b[i:i + RANK] for i in range(0, len(b), RANK)])
    (store.root / "lora.gguf").write_bytes(file.whole())
    store.ok("model", "adapt", "llama", folder, "--as", "of-peft")
    store.ok("model", "adapt", "llama", store.root / "lora.gguf", "--as", "of-gguf")
    of_gguf, of_peft, base = (store.weights(name, "blk.1.attn_v.weight")
                              for name in ("of-gguf", "of-peft", "llama"))
    assert of_gguf == of_peft != base


def test_what_cannot_be_done_is_refused_and_leaves_nothing(store):
    texts = store.root / "texts"
    few = store.folder("few", {"a.txt": passages()[0].encode()})
    before = sorted(store.dir.iterdir())
    for words, says in [
        (("shrink", "llama", texts, "--bits", "8"), "no matrix"),
        (("shrink", "llama", few, "--bits", "4", "--signing-key", "no-key"), "no-key"),
        (("shrink", "llama", texts, "--static"), "only an embedder"),
        (("shrink", "llama", texts, "--prune", "3"), "at most 2"),
        (("shrink", "llama", texts, "--bits", "4", "--as", "bert"), "here already"),
        (("shrink", "llama", texts, "--bits", "4", "--as", "a/b"), "no name"),
        (("shrink", "llama", few, "--bits", "4"), "20 are needed"),
        (("shrink", "llama", Path("missing"), "--bits", "4"), "missing"),
        (("shrink", "nobody", texts, "--bits", "4"), "no model"),
        (("adapt", "llama", adapter(store, "wide", {V: (64, 64)}), "--as", "x"), "does not fit"),
        (("adapt", "llama", adapter(store, "more", {V: (32, 64), "lm_head": (9, 64)}), "--as", "x"),
         "only 2 of its 4"),
        (("adapt", "llama", adapter(store, "dora", {V: (32, 64)}, use_dora=True), "--as", "x"),
         "use_dora"),
        (("adapt", "llama", adapter(store, "rank", {V: (32, 64)}, r=RANK + 1), "--as", "x"),
         f"has the rank {RANK}"),
        (("adapt", "llama", store.root / "rank/adapter_model.safetensors", "--as", "x"),
         "name the folder"),
    ]:
        done = store.run("model", *words)
        assert done.returncode == 1 and says in done.stderr, (words, done.stderr)
    for bits in "6", "0", "16":
        done = store.run("model", "shrink", "llama", texts, "--bits", bits)
        assert done.returncode == 2 and "8, 5 or 4" in done.stderr, done.stderr
    assert sorted(store.dir.iterdir()) == before


def test_only_answers_that_can_be_trusted_become_examples():
    found = [{"id": "a", "document": "bus", "text": "The bus leaves at five."},
             {"id": "b", "document": "port", "text": "The port opens at six."}]

    def reply(verdict):
        return stream({"type": "passages", "passages": found},
                      {"type": "citations", "citations": [{"number": 1, **found[1]}],
                       "sentences": [{"text": "At six.", "passage": 1}]},
                      {"type": "done", "answer": "At six.", "verdict": verdict,
                       "abstained": verdict == "no_answer"})
    cases = [({}, "verified"), ({}, "unverified"), ({"answers": ["seven"]}, "verified"),
             ({}, "no_answer"), ({"answerable": False}, "no_answer"),
             ({"answers": []}, "no_answer")]
    lines = "".join(json.dumps({"question": "When does it open?", **c}) + "\n" for c, _ in cases)
    with Provider() as server:
        server.plan("collections/c/ask", *(reply(verdict) for _, verdict in cases))
        done = subprocess.run([BIN / "shoal", "--url", server.url, "examples", "c", "-"],
                              input=lines, capture_output=True, text=True, check=True,
                              timeout=scaled(30))
    chats = [json.loads(line)["messages"] for line in done.stdout.splitlines()]
    refusal = "The documents do not say."
    assert [chat[2]["content"] for chat in chats] == ["At six. [2]", refusal, refusal]
    assert [message["role"] for message in chats[0]] == ["system", "user", "assistant"]
    assert "[2] port\n  The port opens at six." in chats[0][1]["content"]
    assert "2 not verified, 1 wrong" in done.stderr
