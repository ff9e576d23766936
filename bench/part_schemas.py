"""Whether every JSON schema that Shoal accepts gives valid output: 200 schemas of JSONSchemaBench,
20 from each of its sets, judged by the package jsonschema, formats included.

The writer is a tiny model with random weights, which tries whatever the grammar allows. A bias
lets it close strings and brackets now and then. The default model answers some of the schemas, too.
"""

import json
import random
import re
import struct
import tarfile
import urllib.error
import urllib.request
from collections import Counter
from pathlib import Path
from typing import Any

import jsonschema  # type: ignore[import-untyped]
import numpy as np
from common import say

from server import Server

COMMIT = "ba103c73756198dd9b149ddc7db7867da7a077f6"
ARCHIVE = f"https://github.com/guidance-ai/jsonschemabench/archive/{COMMIT}.tar.gz"
SCHEMAS_A_SET = 20
REAL_SCHEMAS = 12
REAL_SCHEMA_BYTES_MAX = 700
ROLES = "gateway,node,catalog,generator"

DIM = 32
NORMAL, UNKNOWN, CONTROL, BYTE = 1, 2, 3, 6
SPECIAL = [("<unk>", UNKNOWN), ("<s>", CONTROL), ("</s>", CONTROL), ("<|im_start|>", CONTROL)]
TEMPLATE = ("{% for m in messages %}<|im_start|>{{ m.role }}\n{{ m.content }}</s>{% endfor %}"
            "<|im_start|>assistant\n")
BIASES = {"2": 6, **{str(len(SPECIAL) + ord(c)): bias for c, bias in
                     {'"': 5, "]": 2, "}": 1, " ": -3, "\t": -3, "\n": -3}.items()}}


def text(value: str) -> bytes:
    return struct.pack("<Q", len(value.encode())) + value.encode()


def write_random_model(path: Path) -> None:
    """A Llama of one layer. Many of its tokens reach over several parts of JSON."""
    rng = random.Random(1)
    words = {"".join(rng.choices('{}[]":,\\.-eu019aä', k=rng.randint(2, 4))) for _ in range(1000)}
    tokens = [*SPECIAL, *((f"<0x{b:02X}>", BYTE) for b in range(256)),
              *((word, NORMAL) for word in sorted(words))]
    counts = {"context_length": 16384, "embedding_length": DIM, "block_count": 1,
              "feed_forward_length": DIM, "attention.head_count": 1}
    strings = {"general.architecture": "llama", "tokenizer.ggml.model": "llama",
               "tokenizer.chat_template": TEMPLATE}
    keys = {
        **{key: struct.pack("<I", 8) + text(value) for key, value in strings.items()},
        **{f"llama.{key}": struct.pack("<II", 4, value) for key, value in counts.items()},
        "llama.attention.layer_norm_rms_epsilon": struct.pack("<If", 6, 1e-5),
        "tokenizer.ggml.tokens": struct.pack("<IIQ", 9, 8, len(tokens))
        + b"".join(text(token) for token, _ in tokens),
        "tokenizer.ggml.token_type": struct.pack(f"<IIQ{len(tokens)}i", 9, 5, len(tokens),
                                                 *(kind for _, kind in tokens)),
    }
    matrices = ["attn_q", "attn_k", "attn_v", "attn_output", "ffn_gate", "ffn_up", "ffn_down"]
    shapes = {"token_embd": [DIM, len(tokens)], "output_norm": [DIM], "blk.0.attn_norm": [DIM],
              "blk.0.ffn_norm": [DIM], **{f"blk.0.{name}": [DIM, DIM] for name in matrices}}
    head = b"GGUF" + struct.pack("<IQQ", 3, len(shapes), len(keys))
    head += b"".join(text(key) + value for key, value in keys.items())
    weights = np.random.default_rng(1)
    body = b""
    for name, shape in shapes.items():
        head += text(f"{name}.weight")
        head += struct.pack(f"<I{len(shape)}QIQ", len(shape), *shape, 0, len(body))
        body += weights.normal(0, 0.3, shape).astype("<f4").tobytes()
    path.write_bytes(head + bytes(-len(head) % 32) + body)


def download(cache: Path) -> Path:
    folder = cache / "jsonschemabench"
    if not folder.exists():
        partial = cache / "jsonschemabench.partial"
        with urllib.request.urlopen(ARCHIVE, timeout=60) as answer, \
                tarfile.open(fileobj=answer, mode="r|gz") as archive:
            for member in archive:
                found = re.fullmatch(r"[^/]+/data/(\w+/[^/]+\.json)", member.name)
                if found and (content := archive.extractfile(member)):
                    (partial / found[1]).parent.mkdir(parents=True, exist_ok=True)
                    (partial / found[1]).write_bytes(content.read())
        partial.rename(folder)
    return folder


def draw(folder: Path) -> dict[str, Any]:
    rng = random.Random(1)
    return {f"{subset.name}/{path.name}": json.loads(path.read_bytes())
            for subset in sorted(folder.iterdir())
            for path in rng.sample(sorted(subset.glob("*.json")), SCHEMAS_A_SET)}


def try_schema(server: Server, schema: Any, settings: dict[str, Any]) -> tuple[str, str]:
    """What came of it, and for a refusal or invalid output the reason."""
    body = {"messages": [{"role": "user", "content": "Make up an example."}], "seed": 1, **settings,
            "response_format": {"type": "json_schema",
                                "json_schema": {"name": "example", "schema": schema}}}
    request = urllib.request.Request(f"{server.http}/v1/chat/completions",
                                     json.dumps(body).encode(),
                                     {"Content-Type": "application/json"})
    try:
        with urllib.request.urlopen(request, timeout=300) as answer:
            choice = json.load(answer)["choices"][0]
    except urllib.error.HTTPError as error:
        message = json.load(error)["error"]["message"]
        if error.code != 400:
            return "failed", message
        keyword = re.search(r'"([$\w]+)" cannot be enforced', message)
        return "refused", keyword[1] if keyword else message.rsplit("answer: ", 1)[-1]
    if choice["finish_reason"] == "length":
        return "cut", ""
    validator = jsonschema.validators.validator_for(schema)
    try:
        validator(schema, format_checker=validator.FORMAT_CHECKER).validate(
            json.loads(choice["message"]["content"]))
    except (ValueError, jsonschema.ValidationError) as error:
        return "invalid", str(error)
    return "valid", ""


def try_all(bench: Any, writer: str, model: tuple[object, ...], schemas: dict[str, Any],
            settings: dict[str, Any]) -> None:
    options = ("--models", bench.args.model.parent, "--model-threads", 1, *model)
    with Server(bench.args.bin / "shoald", bench.work / writer, ROLES, options) as server:
        server.wait_models()
        results = {name: try_schema(server, schema, settings) for name, schema in schemas.items()}
    counts = Counter(outcome for outcome, _ in results.values())
    reasons = Counter(why for outcome, why in results.values() if outcome == "refused")
    say(f"{writer} model, {len(schemas)} schemas: {len(schemas) - counts['refused']} accepted, "
        f"{counts['refused']} refused; {counts['valid']} valid, {counts['cut']} ended by length, "
        f"{counts['invalid']} invalid, {counts['failed']} failed")
    for why, count in reasons.most_common():
        say(f"  refused {count}: {why}")
    bench.keep("schemas", writer=writer, **counts)
    wrong = [f"{name}: {why}" for name, (outcome, why) in results.items()
             if outcome in ("invalid", "failed")]
    if wrong:
        raise SystemExit("\n".join(wrong))


def run(bench: Any) -> None:
    say("\nJSON schemas")
    try:
        schemas = draw(bench.args.schemas or download(bench.args.cache))
    except urllib.error.URLError as error:
        say(f"left out: JSONSchemaBench cannot be fetched ({error.reason}); --schemas names a copy")
        return
    tiny = bench.work / "random.gguf"
    write_random_model(tiny)
    try_all(bench, "random", ("--model", tiny), schemas,
            {"model": "random", "max_tokens": 3000, "temperature": 1, "top_p": 1,
             "logit_bias": BIASES})
    short = [name for name in schemas if len(json.dumps(schemas[name])) <= REAL_SCHEMA_BYTES_MAX]
    chosen = random.Random(1).sample(short, REAL_SCHEMAS)
    try_all(bench, "default", (), {name: schemas[name] for name in chosen},
            {"max_tokens": 150, "temperature": 0})
