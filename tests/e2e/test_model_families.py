"""Each family computes what its publisher's library does, with the prefixes that it wants, and
reads long texts. The models are made up (hub.py). The expected numbers are those of transformers
5.27 in float32 for the same weights and tokens; bench/publishers.py compares real models."""

import json
import math
import struct
import subprocess

import pytest
from hub import changed, tiny_bert, tiny_encoder, tiny_llama, with_modules
from shoald import ALL_ROLES, BIN, Shoald, scaled
from tiny_gguf import ARRAY, STRING, Gguf, text

import wire

ONE_LABEL = {"id2label": {"0": "score"}}
DEBERTA = {"relative_attention": True, "share_att_key": True, "position_biased_input": False,
           "norm_rel_ebd": "layer_norm", "pos_att_type": ["p2c", "c2p"], "position_buckets": 16,
           "type_vocab_size": 0, "pooler_hidden_size": 64,
           "id2label": {"0": "contradiction", "1": "entailment", "2": "neutral"}}
FIRST, SECOND = "when does it leave", "a ferry leaves at nine or soon after"
PUBLISHED = {
    "roberta": lambda: with_modules(tiny_encoder("roberta", "RobertaForMaskedLM", {}), "cls", 96),
    "bert-ranker": lambda: tiny_encoder(
        "bert", "BertForSequenceClassification",
        {"pooler.dense": [64, 64], "classifier": [1, 64]}, **ONE_LABEL),
    "xlm-ranker": lambda: tiny_encoder(
        "xlm-roberta", "XLMRobertaForSequenceClassification",
        {"classifier.dense": [64, 64], "classifier.out_proj": [1, 64]}, **ONE_LABEL),
    "deberta": lambda: tiny_encoder("deberta-v2", "DebertaV2ForSequenceClassification",
                                    {"pooler.dense": [64, 64], "classifier": [3, 64]}, **DEBERTA),
    "prompted": lambda: changed(tiny_bert(lively=True), "config_sentence_transformers.json",
                                prompts={"query": "q ", "document": "d "}),
    "llama": lambda: tiny_llama(layers=1),
    "granite": lambda: changed(
        tiny_llama(lively=True), "config.json", model_type="granite",
        architectures=["GraniteForCausalLM"], tie_word_embeddings=True, embedding_multiplier=6,
        attention_multiplier=1.5, residual_multiplier=0.7, logits_scaling=0.8),
}


def without_second_words(model):
    """A BERT reranker as others write it: each word once, and no pooling."""
    words = [*json.loads(tiny_bert(dim=2, inner=2)["tokenizer.json"])["model"]["vocab"]]
    names = [w if w[0] == "[" else w[2:] if w[:2] == "##" else "\u2581" + w for w in words]
    kinds = model.keys["tokenizer.ggml.token_type"][1]
    shape, data = model.tensors["token_embd.weight"]
    model.keys["tokenizer.ggml.tokens"] = (
        ARRAY, struct.pack("<IQ", STRING, len(words)) + b"".join(map(text, names)))
    model.keys["tokenizer.ggml.token_type"] = (
        ARRAY, kinds[:4] + struct.pack("<Q", len(words)) + kinds[12:12 + 4 * len(words)])
    model.tensors["token_embd.weight"] = (shape[:12] + struct.pack("<Q", len(words)) + shape[20:],
                                          data[:68 * len(words)])  # two blocks of Q8_0 a word
    del model.keys["bert.pooling_type"]
    return model


def as_qwen_reranker(model):
    for part in "qk":
        model.tensors[f"blk.0.attn_{part}_norm.weight"] = (struct.pack("<IQI", 1, 16, 0),
                                                           struct.pack("<16f", *[1] * 16))
    model.rename("llama", "qwen3").put("qwen3.pooling_type", 4)
    model.keys["qwen3.classifier.output_labels"] = (
        ARRAY, struct.pack("<IQ", STRING, 2) + text("yes") + text("no"))
    model.put("tokenizer.chat_template.rerank", "<|im_start|>Q: {query}\nD: {document}<|im_end|>")
    return model.put_floats("cls.output.weight", [[1] * 64, [-1] * 64])


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    folder = tmp_path_factory.mktemp("families")
    store = folder / "store"

    def pull(*paths):
        pulls = [subprocess.Popen([BIN / "shoal", "--models", store, "model", "pull", path])
                 for path in paths]
        assert [p.wait() for p in pulls] == [0] * len(paths)

    def stored(name):
        return Gguf((store / f"{name}.gguf").read_bytes())

    for name, make in PUBLISHED.items():
        for file, data in make().items():
            (folder / name / file).parent.mkdir(parents=True, exist_ok=True)
            (folder / name / file).write_bytes(data)
    pull(*(folder / name for name in PUBLISHED))
    others = {"gguf-bert.gguf": without_second_words(stored("bert-ranker")).whole(),
              "gguf-qwen.gguf": as_qwen_reranker(stored("llama")).whole(),
              "my-e5-small.gguf": stored("llama").put("llama.pooling_type", 3).whole()}
    for name, data in {**others, **stored("llama").split("parts", 2)}.items():
        (folder / name).write_bytes(data)
    pull(*(folder / name for name in others))
    args = ["--models", store, "--model", folder / "parts-00001-of-00002.gguf"]
    with Shoald(folder / "data", roles=ALL_ROLES, args=args) as started:
        yield started


def embed(server, model, *texts):
    return server.ok("POST", "/v1/embeddings", {"model": model, "input": texts})


def vector(server, model, words):
    return embed(server, model, words)["data"][0]["embedding"]


def rerank(server, model, *texts):
    body = {"model": model, "query": FIRST, "documents": texts}
    reply = server.ok("POST", "/v1/rerank", body)
    return sorted(reply["results"], key=lambda r: r["index"]), reply["usage"]["total_tokens"]


def logit(result):
    return math.log(result["relevance_score"] / (1 - result["relevance_score"]))


# --- families -------------------------------------------------------------------------------------

def test_a_roberta_embedder_has_its_marks_pooling_and_dense_layer(server):
    found = vector(server, "roberta", SECOND)
    assert len(found) == 96
    assert found[-4:] == pytest.approx([-0.0621, -0.1019, 0.0627, 0.024], abs=0.005)


@pytest.mark.parametrize("model, expected", [("bert-ranker", 0.419), ("gguf-bert", 0.419),
                                             ("xlm-ranker", -1.094)])
def test_a_reranker_reads_a_pair_as_it_was_trained(server, model, expected):
    (fits, long), tokens = rerank(server, model, SECOND, SECOND * 3)
    assert logit(fits) == pytest.approx(expected, abs=0.02)
    assert "truncated" not in fits | long and tokens > 3 * rerank(server, model, SECOND)[1]


def test_a_language_model_reranks_by_its_template(server):
    (plain, other), tokens = rerank(server, "gguf-qwen", "no", "<|im_end|>")
    assert tokens == 2 * (2 + len(f"Q: {FIRST}\nD: ")) + len("no<|im_end|>")
    assert plain["relevance_score"] != other["relevance_score"]


def test_deberta_judges_entailment(server):
    call = json.dumps({"premise": FIRST, "hypotheses": [SECOND, SECOND * 3]})
    client = wire.Requester(server.nng, scaled(60))
    status, head = client.ask(wire.frame(wire.KINDS["call"], ["entail", call]))
    client.close()
    assert status == 0, head
    reply = json.loads(head[head.index(b'{"'):head.rindex(b"}") + 1])
    assert reply["probabilities"][0] == pytest.approx([0.4384, 0.1737, 0.3879], abs=0.005)
    assert reply["truncated"] == [1]


def test_granite_applies_its_four_multipliers(server):
    chat = {"model": "granite", "max_tokens": 1, "temperature": 0, "logprobs": True,
            "top_logprobs": 3, "messages": [{"role": "user", "content": SECOND}]}
    [first] = server.ok("POST", "/v1/chat/completions", chat)["choices"][0]["logprobs"]["content"]
    likeliest = [top["logprob"] for top in first["top_logprobs"]]
    assert likeliest == pytest.approx([-0.5222, -4.4622, -4.5695], abs=0.05)


def test_a_language_model_is_loaded_from_its_parts(server):
    chat = {"max_tokens": 2, "temperature": 0, "messages": [{"role": "user", "content": "Hi"}]}
    parts, whole = (server.ok("POST", "/v1/chat/completions", {**chat, "model": model})
                    for model in ("default", "llama"))
    assert parts["model"].startswith("parts") and parts["choices"] == whole["choices"]


# --- prefixes -------------------------------------------------------------------------------------

def stored_points(server, name):
    body = {"with_vector": True, "limit": 100}
    points = server.ok("POST", f"/collections/{name}/points/scroll", body)["points"]
    return sorted(points, key=lambda point: point["payload"].get("chunk", 0))


@pytest.mark.parametrize("model, given, query, passage", [
    ("prompted", {}, "q ", "d "),
    ("my-e5-small", {}, "query: ", "passage: "),
    ("prompted", {"embedder_config": {"query_prefix": "", "passage_prefix": ""}}, "", ""),
])
def test_a_collection_puts_prefixes_before_its_texts(server, model, given, query, passage):
    name = f"{model}-{len(given)}"
    server.ok("PUT", f"/v1/collections/{name}", {"embedder": model, **given})
    server.ok("PUT", f"/v1/collections/{name}/documents",
              {"documents": [{"id": "a", "text": "ab"}]})
    kept = stored_points(server, name)[0]["vector"]
    assert kept == pytest.approx(vector(server, model, passage + "ab"), abs=1e-4)
    cosine = sum(a * b for a, b in zip(kept, vector(server, model, query + "xy"), strict=True))
    found = server.ok("POST", f"/v1/collections/{name}/search", {"text": "xy", "rerank": False})
    assert found["passages"][0]["score"] == pytest.approx(cosine, abs=1e-4)
    by_text = {"query": {"text": "xy", "model": model}}
    found = server.ok("POST", f"/collections/{name}/points/query", by_text)
    assert found["points"][0]["score"] == pytest.approx(cosine, abs=1e-4)


# --- long texts -----------------------------------------------------------------------------------

LONG = "abc " * 20  # "prompted" reads 32 tokens, and each letter is one.


def test_a_long_text_is_embedded_in_parts_unless_a_client_asks_otherwise(server):
    texts = ["a" * 30, "b" * 30, "a" * 30 + " " + "b" * 30]
    reply = embed(server, "prompted", *texts)
    first, second, both = (e["embedding"] for e in reply["data"])
    mean = [a + b for a, b in zip(first, second)]
    assert both == pytest.approx([x / math.hypot(*mean) for x in mean], abs=1e-3)
    assert "truncated" not in str(reply) and reply["usage"]["total_tokens"] == 4 * 32
    body = {"model": "prompted", "input": texts[::2]}
    assert server.ok("POST", "/api/embed", body)["embeddings"][1] == pytest.approx(both, abs=1e-3)
    cut = server.ok("POST", "/api/embed", {**body, "truncate": True})
    assert cut["truncated"] == 1 and cut["embeddings"][1] == pytest.approx(first, abs=1e-3)
    status, refusal = server.call("POST", "/api/embed", {**body, "truncate": False})
    assert status == 400 and "input[1]" in str(refusal)


def test_texts_in_place_of_vectors_are_read_to_their_ends(server):
    server.ok("PUT", "/collections/own", {"vectors": {"size": 64, "distance": "Cosine"}})
    texts = [{"text": LONG + end * 30, "model": "prompted"} for end in "xy"]
    points = [{"id": i, "vector": text} for i, text in enumerate(texts)]
    status, reply = server.call("PUT", "/collections/own/points?wait=true", {"points": points})
    assert status == 200 and "truncated" not in reply
    for i, asked in enumerate(texts):
        query = {"query": asked}
        best, other = server.ok("POST", "/collections/own/points/query", query)["points"]
        assert best["id"] == i and best["score"] > other["score"] + 1e-4


def test_reranked_points_are_read_whole(server):
    server.ok("PUT", "/collections/ranked", {"vectors": {"size": 1, "distance": "Dot"}})
    texts = ["a", LONG * 2, "It is short. " * 40]
    points = [{"id": i, "vector": [1], "payload": {"text": t}} for i, t in enumerate(texts)]
    server.ok("PUT", "/collections/ranked/points?wait=true", {"points": points})
    query = {"query": [1], "rerank": {"question": "q", "field": "text"}}
    reply = server.call("POST", "/collections/ranked/points/query", query)[1]
    body = {"query": "q", "documents": texts}
    results = server.ok("POST", "/v1/rerank", body)["results"]
    whole = {r["index"]: r["relevance_score"] for r in results}
    assert {p["id"]: p["score"] for p in reply["result"]["points"]} == pytest.approx(whole)
    assert "truncated" not in reply
    for bound in ({"max_tokens_per_doc": 5}, {"max_chunks_per_doc": 1}):
        assert server.ok("POST", "/v2/rerank", body | bound)["truncated"] == 2


def test_all_of_a_long_chunk_is_in_its_vector(server):
    sentences = [f"The {word} is here, and so it will stay"
                 for word in ("cat", "dog", "hen", "cow", "fox")]
    whole = ". ".join(sentences) + "."
    server.ok("PUT", "/v1/collections/split", {"embedder": "roberta"})
    for _ in range(2):
        stored = server.ok("PUT", "/v1/collections/split/documents",
                           {"documents": [{"id": "a", "text": whole}]})
        assert [(d["chunks"], "truncated" in d) for d in stored["documents"]] == [(1, False)]
    assert stored["tokens"] == 0  # The chunk has kept its vector.
    [point] = stored_points(server, "split")
    assert point["payload"]["text"] == whole
    parts = [f"{s}." for s in sentences]
    _, each = server.call("POST", "/v1/embeddings", {"model": "roberta", "input": parts})
    mean = [sum(column) for column in zip(*(e["embedding"] for e in each["data"]))]
    length = sum(x * x for x in mean) ** 0.5
    assert point["vector"] == pytest.approx([x / length for x in mean], abs=1e-3)


def test_a_long_heading_and_a_long_question_are_not_cut(server):
    server.ok("PUT", "/v1/collections/long", {"embedder": "prompted"})
    documents = [{"id": end, "text": f"# {LONG}\n\n{end * 20}"} for end in "xy"]
    assert "truncated" not in str(server.ok("PUT", "/v1/collections/long/documents",
                                            {"documents": documents}))
    first, second = stored_points(server, "long")
    assert first["vector"] != pytest.approx(second["vector"], abs=1e-3)
    assert "truncated" not in server.ok("POST", "/v1/collections/long/search", {"text": LONG})
