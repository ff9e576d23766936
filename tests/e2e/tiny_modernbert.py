"""Seeded ModernBERTs of three layers, in a publisher's files. The middle layer is local."""

import json

from hub import byte_letters, safetensors, with_modules

DIM, INNER = 64, 160
UPPER, LOWER = r"[\p{Lu}\p{Lt}\p{Lm}\p{Lo}\p{M}]", r"[\p{Ll}\p{Lm}\p{Lo}\p{M}]"
LEAD, ENDING = r"[^\r\n\p{L}\p{N}]?", r"(?i:'s|'t|'re|'ve|'m|'ll|'d)?"
O200K = (
    f"{LEAD}{UPPER}*{LOWER}+{ENDING}|{LEAD}{UPPER}+{LOWER}*{ENDING}|"
    r"\p{N}{1,3}| ?[^\s\p{L}\p{N}]+[\r\n/]*|\s*[\r\n]+|\s+(?!\S)|\s+"
)
# Most of these pairs of bytes are joined only if the text is not split between them.
MERGES = [
    b"bc",
    b"ab",
    b"cd",
    b"aB",
    b"a\xc3",
    b"a\xcc",
    b"34",
    b"a'",
    b"  ",
    b".\n",
    b"\n/",
    b" .",
]


def tokenizer(is_o200k):
    letters = byte_letters()
    merges = [[letters[a], letters[b]] for a, b in MERGES]
    tokens = ["[CLS]", "[SEP]", *letters[1:], *map("".join, merges), "whole"]
    first, last = ({"SpecialToken": {"id": mark, "type_id": 0}} for mark in tokens[:2])
    a, b = ({"Sequence": {"id": name, "type_id": 0}} for name in "AB")
    split = {"type": "Split", "pattern": {"Regex": O200K}, "behavior": "Isolated", "invert": False}
    level = {
        "type": "ByteLevel",
        "add_prefix_space": False,
        "trim_offsets": True,
        "use_regex": not is_o200k,
    }
    return {
        "added_tokens": [{"id": i, "content": tokens[i], "special": True} for i in range(2)],
        "normalizer": None if is_o200k else {"type": "NFC"},
        "pre_tokenizer": {"type": "Sequence", "pretokenizers": [split] * is_o200k + [level]},
        "post_processor": {"single": [first, a, last], "pair": [first, a, last, b, last]},
        "model": {
            "type": "BPE",
            "vocab": {token: i for i, token in enumerate(tokens)},
            "merges": merges,
            "ignore_merges": is_o200k,
        },
    }


def gemmas_tokenizer():
    """It merges characters, also across a space, and puts a mark only before a text."""
    merges = [list(pair) for pair in ("bc", "ab", "▁▁", "▁a", "aü", "d▁")]
    added = ["<bos>", "<unk>", "\n", "\n\n", "<td>"]
    tokens = [*added, *(f"<0x{byte:02X}>" for byte in range(256)), *"abcdü▁", *map("".join, merges)]
    first, text = {"SpecialToken": {"id": "<bos>", "type_id": 0}}, {"Sequence": {"id": "A"}}
    space = {"pattern": {"String": " "}}
    return {
        "added_tokens": [{"id": i, "content": t, "special": i < 2} for i, t in enumerate(added)],
        "normalizer": {"type": "Replace", "content": "▁"} | space,
        "pre_tokenizer": {"type": "Split", "behavior": "MergedWithPrevious", "invert": False}
        | space,
        "post_processor": {"single": [first, text], "pair": [first, text, first, text]},
        "model": {
            "type": "BPE",
            "vocab": {token: i for i, token in enumerate(tokens)},
            "merges": merges,
            "byte_fallback": True,
        },
    }


def modernbert(labels=(), is_o200k=False, words=None, **settings):
    words = words or tokenizer(is_o200k)
    size = len(words["model"]["vocab"])
    shapes = {
        "embeddings.tok_embeddings": [size, DIM],
        "embeddings.norm": [DIM],
        "final_norm": [DIM],
    }
    layer = {
        "attn_norm": [DIM],
        "attn.Wqkv": [3 * DIM, DIM],
        "attn.Wo": [DIM, DIM],
        "mlp_norm": [DIM],
        "mlp.Wi": [2 * INNER, DIM],
        "mlp.Wo": [DIM, INNER],
    }
    shapes |= {f"layers.{n}.{name}": shape for n in range(3) for name, shape in layer.items()}
    del shapes["layers.0.attn_norm"]
    shapes = {f"{'model.' * bool(labels)}{name}.weight": shape for name, shape in shapes.items()}
    if labels:
        settings["id2label"] = dict(enumerate(labels))
        shapes |= {
            "head.dense.weight": [DIM, DIM],
            "head.norm.weight": [DIM],
            "classifier.weight": [len(labels), DIM],
            "classifier.bias": [len(labels)],
        }
    config = {
        "architectures": ["ModernBertForSequenceClassification" if labels else "ModernBertModel"],
        "model_type": "modernbert",
        "hidden_size": DIM,
        "intermediate_size": INNER,
        "num_hidden_layers": 3,
        "num_attention_heads": 4,
        "vocab_size": size,
        "pad_token_id": 1,
        "max_position_embeddings": 8192,
        "global_attn_every_n_layers": 2,
        "local_attention": 6,
        **settings,
    }
    return {
        "config.json": json.dumps(config).encode(),
        "tokenizer.json": json.dumps(words).encode(),
        "model.safetensors": safetensors(shapes, 6, lively=True),
    }


def published():
    """The first has its bases as transformers 4 saves them, and the second as version 5 does."""
    bases = {
        "full_attention": {"rope_type": "default", "rope_theta": 5},
        "sliding_attention": {"rope_type": "default", "rope_theta": 300},
    }
    multilingual = modernbert(
        is_o200k=True, hidden_activation="silu", global_rope_theta=300, local_rope_theta=5
    )
    return {
        "multilingual": with_modules(multilingual, "cls"),
        "english": with_modules(modernbert(rope_parameters=bases), "mean"),
        "gemma": with_modules(modernbert(words=gemmas_tokenizer()), "cls"),
        "ranker": modernbert(["score"], classifier_pooling="mean"),
        "judge": modernbert(["neutral", "contradiction", "entailment"], is_o200k=True),
    }
