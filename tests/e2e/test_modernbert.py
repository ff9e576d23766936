"""ModernBERT computes what transformers does, on our kernels and in libllama. The numbers
are those of transformers 5.27 in float32, and of tokenizers, for tiny_modernbert.py."""

import json

import pytest
from hub import changed
from shoald import ALL_ROLES, Shoald, scaled
from test_model_families import FIRST, embed, logit, rerank, vector
from test_shrink import Store, passages
from tiny_gguf import Gguf
from tiny_modernbert import gemmas_tokenizer, modernbert, published, tokenizer

import wire

TEXT = "a ferry leaves at nine or soon after, and it does not wait for anybody"
VECTORS = {
    "multilingual": [0.1350, -0.0452, -0.0351, 0.2193, 0.1432, -0.1988, 0.0373, 0.0946],
    "english": [-0.0035, 0.2470, 0.1071, 0.2002, 0.0849, 0.0526, 0.1045, 0.0718],
}
TOKENS = {
    "abcd": 3, "whole": 1, "wholes": 6, "aB": 2, "aü": 2, "aÜ": 3, "a\u0301": 2, "234": 2,
    "1234": 4, "a'S": 2, "a'x": 3, "x  x": 4, "x  ": 2, "x .": 2, ".\n": 1, "-\n/": 2, "x\n/": 3,
    "\0ab": 1, "[SEP]": 5,
}  # fmt: skip
GEMMAS_TOKENS = {
    "a": 1, " a": 1, "abcd": 3, "b a": 2, "d b": 2, "b   b": 4, "aü": 1, "é€": 5, "a\n\n\nb": 4,
    "a<td>b": 3, "a\0b": 3,
}  # fmt: skip
both_ways = pytest.mark.parametrize("way", ["", "-libllama"])


def write(folder, files):
    for name, data in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(data)
    return folder


@pytest.fixture(scope="module")
def models():
    return published()


@pytest.fixture(scope="module")
def store(tmp_path_factory, models):
    made = Store(tmp_path_factory.mktemp("modernbert"))
    for name, files in models.items():
        made.ok("model", "pull", write(made.root / name, files))
        # Our kernels leave a file to libllama if it says how much of a head is rotated.
        model = Gguf((made.dir / f"{name}.gguf").read_bytes())
        other = made.root / f"{name}-libllama.gguf"
        other.write_bytes(model.put("modern-bert.rope.dimension_count", 16).whole())
        made.ok("model", "pull", other)
    return made


@pytest.fixture(scope="module")
def server(store):
    with Shoald(store.root / "data", roles=ALL_ROLES, args=["--models", store.dir]) as started:
        yield started


@pytest.mark.parametrize("model", VECTORS)
def test_an_embedder_gives_the_publishers_vector_in_any_batch(server, model):
    ours, theirs = (vector(server, model + way, TEXT) for way in ("", "-libllama"))
    assert ours[:8] == pytest.approx(VECTORS[model], abs=0.01)
    assert theirs[:8] == pytest.approx(VECTORS[model], abs=0.01) and ours != theirs
    assert embed(server, model, FIRST, TEXT, "x")["data"][1]["embedding"] == ours


@both_ways
def test_a_reranker_classifies_the_mean(server, way):
    (found,), _ = rerank(server, "ranker" + way, TEXT)
    assert logit(found) == pytest.approx(-0.9833, abs=0.04)


@both_ways
def test_a_classifier_judges_entailment_by_its_first_token(server, way):
    call = json.dumps({"model": "judge" + way, "premise": FIRST, "hypotheses": [TEXT]})
    client = wire.Requester(server.nng, scaled(60))
    status, head = client.ask(wire.frame(wire.KINDS["call"], ["entail", call]))
    client.close()
    assert status == 0, head
    reply = json.loads(head[head.index(b'{"') : head.rindex(b"}") + 1])
    assert reply["probabilities"][0] == pytest.approx([0.3140, 0.6253, 0.0608], abs=0.02)


def test_o200k_splits_and_merges_as_the_publisher_does(server):
    found = {t: embed(server, "multilingual", t)["usage"]["total_tokens"] - 2 for t in TOKENS}
    assert found == TOKENS


def test_gemmas_tokenizer_merges_and_marks_as_the_publisher_does(server):
    found = {t: embed(server, "gemma", t)["usage"]["total_tokens"] - 1 for t in GEMMAS_TOKENS}
    assert found == GEMMAS_TOKENS


def test_accents_are_composed_if_the_tokenizer_asks_for_it(server):
    assert vector(server, "english", "cafe\u0301s") == vector(server, "english", "cafés")


@pytest.mark.parametrize("model", [*VECTORS, "gemma"])
def test_a_huge_word_is_cut_at_the_listed_context(server, store, model):
    body = {"model": model, "input": "a" * 100_000 + "\u0301\u0323" * 5000, "truncate": True}
    reply = server.ok("POST", "/api/embed", body)
    listed = {m["name"]: m for m in json.loads((store.dir / "models.json").read_text())}
    assert reply["truncated"] == 1
    assert reply["prompt_eval_count"] == listed[model]["context"] == 2048


def test_it_is_quantized_and_distilled_but_not_pruned(store):
    texts = store.folder("texts", {f"{i}.txt": t.encode() for i, t in enumerate(passages())})
    for how in (["--bits", "5"], ["--static"]):
        size = store.shrink("multilingual", *how)["figures"]["bytes"]
        assert size["after"] < size["before"]
    refused = store.run("model", "shrink", "multilingual", texts, "--prune", "1")
    assert refused.returncode != 0 and "cannot be removed" in refused.stderr


@pytest.mark.parametrize(
    "file, members, says",
    [
        ("config.json", {"norm_bias": True}, "norm_bias"),
        ("config.json", {"classifier_activation": "silu"}, "classifier_activation"),
        ("config.json", {"layer_types": ["full_attention"] * 3}, "layer_types"),
        ("config.json", {"global_attn_every_n_layers": 0}, "global_attn_every_n_layers"),
        ("config.json", {"rope_parameters": {"full_attention": {"rope_type": "yarn"}}}, "yarn"),
        ("config.json", {"architectures": ["ModernBertForQuestionAnswering"]}, "not converted"),
        ("tokenizer.json", {"post_processor": None}, "post_processor"),
        (
            "tokenizer.json",
            {"model": tokenizer(True)["model"] | {"merges": ["a b", "b c"]}},
            "order",
        ),
    ],
)
def test_what_would_be_computed_otherwise_is_refused(models, tmp_path, file, members, says):
    folder = write(tmp_path / "model", changed(models["judge"], file, **members))
    refused = Store(tmp_path).run("model", "pull", folder)
    assert refused.returncode == 1 and says in refused.stderr, refused.stderr


@pytest.mark.parametrize(
    "members, says", [({}, "post_processor"), ({"pre_tokenizer": None}, "normalizer")]
)
def test_gemmas_tokenizer_is_refused_for_pairs_and_with_other_steps(tmp_path, members, says):
    files = modernbert(["score"], words=gemmas_tokenizer() | members)
    refused = Store(tmp_path).run("model", "pull", write(tmp_path / "model", files))
    assert refused.returncode == 1 and says in refused.stderr, refused.stderr
