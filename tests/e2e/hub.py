"""A model hub for tests, over files in memory. It answers as public logs of huggingface.co show: a
small file gets 307 to another path of the hub, and weights get 302 to another host. It can break a
transfer off, and keeps what it was asked. And tiny models to hand out: their weights are random,
so what they say means nothing."""

import contextlib
import hashlib
import http.server
import json
import random
import struct
import threading
import urllib.parse

COMMIT = "0123456789abcdef0123456789abcdef01234567"
LARGE = (".safetensors", ".gguf")


class Hub:
    """`files` is {"ORG/NAME": {path: bytes}}. A with runs it; `url` is for HF_ENDPOINT."""

    def __init__(self, files, token=None):
        self.files = files
        self.token = token
        self.stale_token = None  # It is refused, also for public files.
        self.redirects = True  # False: a mirror that has all files itself
        self.knows_head = True  # False: a mirror that answers GET alone
        self.knows_ranges = True
        self.knows_sizes = True  # False: a mirror that redirects without X-Linked-Size
        self.gone = set()  # revisions
        self.renamed = {}  # {former name: name}
        self.refusals = []  # (end of a path, status, fields): each answers one request
        self.break_after = None  # bytes of the next large file that are sent before it breaks off
        self.asked = []  # (method, path, value of Range), before any redirect
        self.storage_asked = []  # (method, value of Authorization) at the other host
        self.weights_asked = threading.Event()
        self.weights_given = threading.Event()  # cleared: they are held back
        self.weights_given.set()
        self.server, self.storage = serve(self.answer), serve(self.answer_from_storage)
        self.url = f"http://127.0.0.1:{self.server.server_port}"

    def __enter__(self):
        for server in (self.server, self.storage):
            threading.Thread(target=server.serve_forever, args=[0.01], daemon=True).start()
        return self

    def __exit__(self, *_):
        for server in (self.server, self.storage):
            server.shutdown()
            server.server_close()

    def find(self, repository, revision, name):
        return self.files.get(repository, {}).get(name)

    def commit(self, repository, revision):
        return revision if len(revision) == len(COMMIT) else COMMIT

    def checksum(self, name, data):
        """Git's for a small file, and SHA-256 for a large one."""
        if name.endswith(LARGE):
            return hashlib.sha256(data).hexdigest()
        return hashlib.sha1(b"blob %d\0" % len(data) + data).hexdigest()

    def answer(self, request):
        parts = parts_of(request)
        is_cache = parts[:2] == ["api", "resolve-cache"]
        if not is_cache:
            self.asked.append((request.command, request.path, request.headers.get("Range")))
        if self.refusals and request.path.endswith(self.refusals[0][0]):
            _, status, fields = self.refusals.pop(0)
            return self.send(request, status, b"not now", fields)
        if request.headers.get("Authorization") == f"Bearer {self.stale_token}":
            return self.send(request, 401, b"", {"X-Error-Message": "The token has expired"})
        if self.token and request.headers.get("Authorization") != f"Bearer {self.token}":
            return self.refuse(request, 401, "GatedRepo")
        if request.command == "HEAD" and not self.knows_head:
            return self.send(request, 404, b"")
        if is_cache:  # api/resolve-cache/models/ORG/NAME/COMMIT/FILE
            parts = [*parts[3:5], "resolve", *parts[5:]]
        elif parts[0] == "api":  # api/models/ORG/NAME/revision/REVISION
            parts = parts[2:]
        repository, revision, name = "/".join(parts[:2]), "".join(parts[3:4]), "/".join(parts[4:])
        if repository in self.renamed:
            to = request.path.replace(repository, self.renamed[repository], 1)
            return self.redirect(request, 307, to, {})
        if repository not in self.files:
            # The hub does not reveal to strangers whether a private repository exists.
            return self.refuse(request, 404 if self.token else 401, "RepoNotFound")
        if revision in self.gone:
            return self.refuse(request, 404, "RevisionNotFound")
        commit = self.commit(repository, revision)
        if not name:
            siblings = [{"rfilename": file} for file in self.files[repository]]
            listing = {"id": repository, "sha": commit, "siblings": siblings}
            return self.send(request, 200, json.dumps(listing).encode())
        data = self.find(repository, revision, name)
        if data is None:
            return self.refuse(request, 404, "EntryNotFound", {"X-Repo-Commit": commit})
        if request.command == "GET" and name.endswith("model.safetensors"):
            self.weights_asked.set()
            self.weights_given.wait()
        etag = f'"{self.checksum(name, data)}"'
        if is_cache or not self.redirects:
            return self.send_file(request, data, {"ETag": etag, "X-Repo-Commit": commit})
        fields = {"X-Linked-ETag": etag, "X-Repo-Commit": commit, "Accept-Ranges": "bytes"}
        place = urllib.parse.quote(f"{repository}/{commit}/{name}")
        if not name.endswith(LARGE):
            query = urllib.parse.urlencode({request.path: "", "etag": etag})
            return self.redirect(request, 307, f"/api/resolve-cache/models/{place}?{query}", fields)
        if self.knows_sizes:
            fields["X-Linked-Size"] = str(len(data))
        to = f"http://localhost:{self.storage.server_port}/{place}?Signature={'x' * 2500}"
        return self.redirect(request, 302, to, fields)

    def answer_from_storage(self, request):
        """Its ETag looks like a SHA-256, but is Xet's hash."""
        parts = parts_of(request)
        self.storage_asked.append((request.command, request.headers.get("Authorization")))
        data = self.find("/".join(parts[:2]), parts[2], "/".join(parts[3:]))
        self.send_file(request, data, {"ETag": f'"{"5e" * 32}"'})

    def refuse(self, request, status, code, fields=None):
        self.send(request, status, code.encode(), {"X-Error-Code": code, **(fields or {})})

    def redirect(self, request, status, to, fields):
        text = f"{http.HTTPStatus(status).phrase}. Redirecting to {to}"
        self.send(request, status, text.encode(), {"Location": to, **fields})

    def send_file(self, request, data, fields):
        wanted = request.headers.get("Range") if self.knows_ranges else None
        data = memoryview(data)
        if wanted:
            begin, end = wanted.removeprefix("bytes=").split("-")
            first, last = int(begin), min(int(end or len(data)), len(data) - 1)
            fields = {**fields, "Content-Range": f"bytes {first}-{last}/{len(data)}"}
            data = data[first:last + 1]
        sent = len(data)
        if request.command == "GET" and self.break_after is not None and sent > self.break_after:
            sent, self.break_after = self.break_after, None
            request.close_connection = True
        self.send(request, 206 if wanted else 200, data, fields, sent)

    def send(self, request, status, data, fields=None, sent=None):
        with contextlib.suppress(ConnectionError):  # The client may want only a range.
            request.send_response(status)
            request.send_header("Content-Length", str(len(data)))
            for name, value in (fields or {}).items():
                request.send_header(name, value)
            request.end_headers()
            if request.command == "GET":
                request.wfile.write(data[:sent])


def parts_of(request):
    path = urllib.parse.urlsplit(request.path).path
    return [urllib.parse.unquote(part) for part in path.strip("/").split("/")]


def serve(answer):
    class Handler(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"
        disable_nagle_algorithm = True

        def log_message(self, *args):
            pass

        def do_GET(self):
            answer(self)

        do_HEAD = do_GET

    return http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)


def safetensors(shapes, seed, lively=False):
    """Random float32 weights of these shapes. With lively ones, outputs depend on every token."""
    rand = random.Random(seed)
    head, body = {}, bytearray()
    for name, shape in shapes.items():
        count = shape[0] * (shape[1] if len(shape) > 1 else 1)
        first = len(body)
        mean = 1 if lively and name.lower().endswith("norm.weight") else 0
        spread = 0.05 if not lively else 0.2 if "attention.self" in name else 0.12
        body += struct.pack(f"<{count}f", *(rand.gauss(mean, spread) for _ in range(count)))
        head[name] = {"dtype": "F32", "shape": shape, "data_offsets": [first, len(body)]}
    text = json.dumps(head).encode()
    text += b" " * (-len(text) % 8)
    return struct.pack("<Q", len(text)) + text + bytes(body)


def byte_letters():
    """The letters by which byte-level tokenizers write bytes."""
    plain = [*range(33, 127), *range(161, 173), *range(174, 256)]
    odd = iter(range(256, 512))
    return [chr(byte) if byte in plain else chr(next(odd)) for byte in range(256)]


def sentence_piece(letters, merges):
    """tokenizer.json and its config as Llama 2 has them, and the number of tokens."""
    tokens = ["<unk>", "<s>", "</s>", *(f"<0x{byte:02X}>" for byte in range(256)),
              *("".join(pair) for pair in merges), *letters]
    tokenizer = {
        "added_tokens": [{"id": i, "content": s, "special": True}
                         for i, s in enumerate(tokens[:3])],
        "normalizer": {"type": "Sequence", "normalizers": [
            {"type": "Prepend", "prepend": "\u2581"},
            {"type": "Replace", "pattern": {"String": " "}, "content": "\u2581"}]},
        "model": {"type": "BPE", "byte_fallback": True, "unk_token": "<unk>",
                  "vocab": {token: i for i, token in enumerate(tokens)},
                  "merges": [" ".join(pair) for pair in merges]},
    }
    config = {"bos_token": "<s>", "eos_token": "</s>", "unk_token": "<unk>", "add_bos_token": True,
              "chat_template": "{{ '[INST] ' + messages[0]['content'] + ' [/INST]' }}"}
    return tokenizer, config, len(tokens)


def tiny_llama(dim=64, layers=2, heads=4, key_heads=2, inner=96, spm=None, lively=False):
    specials = ["<|endoftext|>", "<|im_start|>", "<|im_end|>"]
    tokens = [*specials, *byte_letters(), "th", "in"]
    tokens = range(spm[2]) if spm else tokens
    shapes = {"model.embed_tokens.weight": [len(tokens), dim], "model.norm.weight": [dim]}
    for n in range(layers):
        layer = f"model.layers.{n}."
        shapes |= {
            layer + "input_layernorm.weight": [dim],
            layer + "self_attn.q_proj.weight": [dim, dim],
            layer + "self_attn.k_proj.weight": [dim * key_heads // heads, dim],
            layer + "self_attn.v_proj.weight": [dim * key_heads // heads, dim],
            layer + "self_attn.o_proj.weight": [dim, dim],
            layer + "post_attention_layernorm.weight": [dim],
            layer + "mlp.gate_proj.weight": [inner, dim],
            layer + "mlp.up_proj.weight": [inner, dim],
            layer + "mlp.down_proj.weight": [dim, inner],
        }
    config = {
        "architectures": ["LlamaForCausalLM"], "model_type": "llama", "hidden_act": "silu",
        "hidden_size": dim, "num_hidden_layers": layers, "num_attention_heads": heads,
        "num_key_value_heads": key_heads, "intermediate_size": inner, "vocab_size": len(tokens),
        "max_position_embeddings": 512, "rms_norm_eps": 1e-5, "rope_theta": 10000,
        "rope_scaling": None,
    }
    tokenizer = spm[0] if spm else {
        "added_tokens": [{"id": i, "content": s, "special": True} for i, s in enumerate(specials)],
        "pre_tokenizer": {"type": "Sequence", "pretokenizers": [
            {"type": "Digits", "individual_digits": True},
            {"type": "ByteLevel", "add_prefix_space": False, "use_regex": True}]},
        "model": {"type": "BPE", "vocab": {token: i for i, token in enumerate(tokens)},
                  "merges": ["t h", ["i", "n"]]},
    }
    template = ("{% for message in messages %}{{'<|im_start|>' + message['role'] + '\n' + "
                "message['content'] + '<|im_end|>' + '\n'}}{% endfor %}"
                "{% if add_generation_prompt %}{{ '<|im_start|>assistant\n' }}{% endif %}")
    return {
        "config.json": json.dumps(config).encode(),
        "tokenizer.json": json.dumps(tokenizer).encode(),
        "tokenizer_config.json": json.dumps(spm[1] if spm else {
            "bos_token": "<|im_start|>", "eos_token": "<|im_end|>",
            "chat_template": template}).encode(),
        "generation_config.json": json.dumps({"temperature": 0.5, "top_p": 0.7}).encode(),
        "model.safetensors": safetensors(shapes, 1, lively),
    }


def tiny_roberta(dim=64, heads=2, inner=128, positions=386):
    """A reader with the older files of a tokenizer."""
    tokens = ["<s>", "<pad>", "</s>", "<unk>", *byte_letters(), "th", "in", "<mask>"]
    shapes = {
        "roberta.embeddings.word_embeddings.weight": [len(tokens), dim],
        "roberta.embeddings.position_embeddings.weight": [positions, dim],
        "roberta.embeddings.token_type_embeddings.weight": [1, dim],
        "roberta.embeddings.LayerNorm.weight": [dim], "roberta.embeddings.LayerNorm.bias": [dim],
        "qa_outputs.weight": [2, dim], "qa_outputs.bias": [2],
    }
    for name, shape in {"attention.self.query": [dim, dim], "attention.self.key": [dim, dim],
                        "attention.self.value": [dim, dim], "attention.output.dense": [dim, dim],
                        "intermediate.dense": [inner, dim], "output.dense": [dim, inner],
                        "attention.output.LayerNorm": [dim], "output.LayerNorm": [dim]}.items():
        layer = f"roberta.encoder.layer.0.{name}"
        shapes |= {f"{layer}.weight": shape, f"{layer}.bias": shape[:1]}
    config = {
        "architectures": ["RobertaForQuestionAnswering"], "model_type": "roberta",
        "hidden_act": "gelu", "hidden_size": dim, "num_hidden_layers": 1,
        "num_attention_heads": heads, "intermediate_size": inner, "vocab_size": len(tokens),
        "max_position_embeddings": positions, "pad_token_id": 1, "layer_norm_eps": 1e-5,
    }
    return {
        "config.json": json.dumps(config).encode(),
        "vocab.json": json.dumps({token: i for i, token in enumerate(tokens)}).encode(),
        "merges.txt": b"#version: 0.2\nt h\ni n\n",
        "model.safetensors": safetensors(shapes, 3),
    }


def tiny_bert(dim=64, layers=1, heads=2, inner=128, positions=64, reads=32, lively=False):
    tokens = ["[PAD]", "[UNK]", "[CLS]", "[SEP]", "[MASK]",
              *(chr(c) for c in range(ord("a"), ord("z") + 1)),
              *(f"##{chr(c)}" for c in range(ord("a"), ord("z") + 1))]
    shapes = {
        "embeddings.word_embeddings.weight": [len(tokens), dim],
        "embeddings.position_embeddings.weight": [positions, dim],
        "embeddings.token_type_embeddings.weight": [2, dim],
        "embeddings.LayerNorm.weight": [dim], "embeddings.LayerNorm.bias": [dim],
    }
    for n in range(layers):
        layer = f"encoder.layer.{n}."
        for name, shape in {"attention.self.query": [dim, dim], "attention.self.key": [dim, dim],
                            "attention.self.value": [dim, dim],
                            "attention.output.dense": [dim, dim],
                            "intermediate.dense": [inner, dim], "output.dense": [dim, inner],
                            "attention.output.LayerNorm": [dim], "output.LayerNorm": [dim]}.items():
            shapes |= {f"{layer}{name}.weight": shape, f"{layer}{name}.bias": shape[:1]}
    config = {
        "architectures": ["BertModel"], "model_type": "bert", "hidden_act": "gelu",
        "hidden_size": dim, "num_hidden_layers": layers, "num_attention_heads": heads,
        "intermediate_size": inner, "vocab_size": len(tokens),
        "max_position_embeddings": positions, "layer_norm_eps": 1e-12,
    }
    tokenizer = {
        "added_tokens": [{"id": i, "content": t, "special": True}
                         for i, t in enumerate(tokens[:5])],
        "normalizer": {"type": "BertNormalizer", "lowercase": True, "strip_accents": None},
        "model": {"type": "WordPiece", "vocab": {token: i for i, token in enumerate(tokens)}},
    }
    return {
        "config.json": json.dumps(config).encode(),
        "tokenizer.json": json.dumps(tokenizer).encode(),
        "tokenizer_config.json": json.dumps({"unk_token": "[UNK]", "sep_token": "[SEP]",
                                             "pad_token": "[PAD]", "cls_token": "[CLS]",
                                             "mask_token": "[MASK]"}).encode(),
        "sentence_bert_config.json": json.dumps({"max_seq_length": reads}).encode(),
        "model.safetensors": safetensors(shapes, 2, lively),
    }


def changed(files, name, **members):
    """The same files, with these members in one of JSON."""
    return {**files, name: json.dumps({**json.loads(files.get(name, "{}")), **members}).encode()}


def with_modules(files, pooling, dense=0):
    """The files of sentence-transformers, perhaps with a dense layer of so many outputs."""
    steps = {"": "Transformer", "1_Pooling": "Pooling", **({"2_Dense": "Dense"} if dense else {})}
    listed = [{"name": step, "path": path, "type": f"sentence_transformers.models.{step}"}
              for path, step in steps.items()]
    dim = json.loads(files["config.json"])["hidden_size"]
    files = changed({**files, "modules.json": json.dumps(listed).encode()}, "1_Pooling/config.json",
                    embedding_dimension=dim, pooling_mode=pooling)
    if dense:
        shapes = {"linear.weight": [dense, dim], "linear.bias": [dense]}
        files = changed({**files, "2_Dense/model.safetensors": safetensors(shapes, 4, lively=True)},
                        "2_Dense/config.json", in_features=dim, out_features=dense, bias=True,
                        activation_function="torch.nn.modules.activation.Tanh")
    return files


def tiny_encoder(family, architecture, head, **settings):
    """A lively model of one layer that reads 64 tokens. `head` has the shapes of its last steps."""
    dim, is_deberta = 64, family == "deberta-v2"
    words = [*"\u2581abcdefghijklmnopqrstuvwxyz"]
    if family == "bert":
        tokenizer = json.loads(tiny_bert(dim=2, inner=2)["tokenizer.json"])
        size, marks = len(tokenizer["model"]["vocab"]), {}
    else:
        specials = ["[PAD]", "[CLS]", "[SEP]", "[UNK]"] if is_deberta else [
            "<s>", "<pad>", "</s>", "<unk>"]
        first, last = specials[1 if is_deberta else 0], specials[2]
        marks = {"bos_token": first, "cls_token": first, "eos_token": last, "sep_token": last}
        tokens = [*specials, *([*byte_letters(), "th"] if family == "roberta" else words)]
        size = len(tokens)
        tokenizer = {
            "added_tokens": [{"id": i, "content": s, "special": True}
                             for i, s in enumerate(specials)],
            "pre_tokenizer": {"type": "ByteLevel" if family == "roberta" else "Metaspace"},
            "model": {"vocab": {t: i for i, t in enumerate(tokens)}, "merges": ["t h"]}
            if family == "roberta" else {"vocab": [[t, -1.0] for t in tokens], "unk_id": 3}}
    positions = 66 if "roberta" in family else 64
    shapes = {"embeddings.word_embeddings.weight": [size, dim]}
    shapes |= {"encoder.rel_embeddings.weight": [32, dim]} if is_deberta else {
        "embeddings.position_embeddings.weight": [positions, dim],
        "embeddings.token_type_embeddings.weight": [2, dim]}
    layer = {f"attention.self.{part}{'_proj' * is_deberta}": [dim, dim]
             for part in ("query", "key", "value")}
    layer |= {"attention.output.dense": [dim, dim], "attention.output.LayerNorm": [dim],
              "intermediate.dense": [dim, dim], "output.dense": [dim, dim],
              "output.LayerNorm": [dim]}
    parts = {"embeddings.LayerNorm": [dim], **({"encoder.LayerNorm": [dim]} if is_deberta else {}),
             **{f"encoder.layer.0.{name}": shape for name, shape in layer.items()}, **head}
    for name, shape in parts.items():
        shapes |= {f"{name}.weight": shape, f"{name}.bias": shape[:1]}
    config = {"architectures": [architecture], "model_type": family, "hidden_size": dim,
              "num_hidden_layers": 1, "num_attention_heads": 2, "intermediate_size": dim,
              "vocab_size": size, "max_position_embeddings": positions, "type_vocab_size": 2,
              **settings}
    return {"config.json": json.dumps(config).encode(),
            "tokenizer.json": json.dumps(tokenizer).encode(),
            "tokenizer_config.json": json.dumps(marks).encode(),
            "model.safetensors": safetensors(shapes, 5, lively=True)}
