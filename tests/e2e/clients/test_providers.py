"""Real providers on loopback: llama-server and Ollama (deps/providers.sh), with Shoal's own model
files. Each has a free port and a home directory of its own, and neither uses a network."""

import contextlib
import json
import os
import pathlib
import socket
import subprocess
import urllib.request

import pytest
from shoald import ALL_ROLES, BIN, MODELS, Shoald, scaled, until

ROOT = pathlib.Path(__file__).parents[3]
INSTALLED = pathlib.Path(
    subprocess.check_output([ROOT / "deps/providers.sh", "path"], text=True).strip()
)
EMBEDDER, RERANKER, GENERATOR = "all-minilm-l6-v2", "ms-marco-minilm-l6-v2", "smollm2-360m-instruct"
NOTES = {
    "harbour": "The harbour opens at six. Boats longer than forty metres need a pilot.",
    "bread": "Bake the rye bread for fifty minutes at 210 degrees.",
}
# The small model may call no tool.
GENERATES = {"models", "chat", "stream", "schema", "context"}
HELLO = [{"role": "user", "content": "Say hello."}]

pytestmark = pytest.mark.skipif(
    not (INSTALLED / "ready").exists(),
    reason="llama-server and Ollama are missing: install micromamba, then deps/providers.sh build",
)


def free_port():
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return probe.getsockname()[1]


def answers(url):
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with contextlib.suppress(OSError), opener.open(url, timeout=scaled(10)):
        return True
    return False


@contextlib.contextmanager
def running(command, env, log, url):
    with open(log, "ab") as out:
        process = subprocess.Popen(command, env=env, stdout=out, stderr=out)
    try:
        until(lambda: process.poll() is not None or answers(url))
        assert process.poll() is None, log.read_text()[-2000:]
        yield
    finally:
        process.terminate()
        process.wait()


@contextlib.contextmanager
def llama_server(home, model, *args, port=None):
    port = port or free_port()
    command = [INSTALLED / "llama.cpp/bin/llama-server", "-m", MODELS / f"{model}.gguf", *args]
    command += ["--host", "127.0.0.1", "--port", str(port), "-t", "1", "--offline", "--no-warmup"]
    env = {"HOME": str(home), "OMP_NUM_THREADS": "1", "MKL_NUM_THREADS": "1"}
    with running(command, env, home / f"{model}.log", f"http://127.0.0.1:{port}/health"):
        yield f"http://127.0.0.1:{port}"


class Ollama:
    def __init__(self, home):
        self.home = home
        self.url = f"http://127.0.0.1:{free_port()}"
        self.program = INSTALLED / "ollama/bin/ollama"
        self.env = {
            "HOME": str(home),
            "PATH": os.environ["PATH"],
            "OLLAMA_HOST": self.url,
            "OLLAMA_NO_CLOUD": "1",
        }

    def serve(self):
        return running([self.program, "serve"], self.env, self.home / "ollama.log", self.url)

    def create(self, name, model, *lines):
        file = self.home / "Modelfile"
        file.write_text(
            "\n".join([f"FROM {MODELS / model}.gguf", "PARAMETER num_thread 1", *lines])
        )
        command = [self.program, "create", name, "-f", file]
        subprocess.run(command, env=self.env, check=True, capture_output=True)


def models_of(server):
    listed = server.ok("GET", "/v1/status")["models"]
    return {m["name"]: (m["kind"], m["context"]) for m in listed if "provider" in m}


def chat(server, **more):
    body = {"model": "default", "messages": HELLO, "max_tokens": 6, "temperature": 0, **more}
    return server.ok("POST", "/v1/chat/completions", body)


def store(server, notes=NOTES):
    documents = [{"id": name, "text": text} for name, text in notes.items()]
    return server.call("PUT", "/v1/collections/notes/documents", {"documents": documents})


def check_provider(spec):
    """Returns the findings of `shoal provider check` that it has not skipped."""
    command = [BIN / "shoal", "provider", "check", spec, "--json"]
    lines = subprocess.run(command, capture_output=True, check=False).stdout.splitlines()
    return {f["check"]: f for f in map(json.loads, lines) if f["outcome"] != "skipped"}


def working(findings):
    return {name for name, finding in findings.items() if finding["outcome"] == "works"}


def check_answers(server, place):
    server.ok("PUT", "/v1/collections/notes")
    assert store(server)[0] == 200
    answer = server.ok(
        "POST", "/v1/collections/notes/ask", {"question": "When does the harbour open?"}
    )
    assert "six" in answer["answer"] and answer["citations"][0]["document"] == "harbour"

    # A model for texts must refuse an image, and not embed its URL.
    embedder = next(name for name, (kind, _) in models_of(server).items() if kind == "embedder")
    query = {"query": {"image": "iVBORw0KGgo=", "model": embedder}}
    status, reply = server.call("POST", "/collections/notes/points/query", query)
    assert status == 400 and "not these images" in json.dumps(reply), reply

    question = {"question": "When does the harbour open?", "effort": "thorough", "max_tokens": 4000}
    answer = server.ok("POST", "/v1/collections/notes/ask", question)
    assert "six" in answer["answer"] and answer["place"] == place
    assert "No language model" not in answer["answer"]

    reply = chat(server, logprobs=True, top_logprobs=2)
    choice = reply["choices"][0]
    tokens = choice["logprobs"]["content"]
    assert "hello" in choice["message"]["content"].lower() and reply["place"] == place
    assert "".join(t["token"] for t in tokens) == choice["message"]["content"]
    assert len(tokens[0]["top_logprobs"]) == 2 and reply["usage"]["prompt_tokens"] > 5

    schema = {
        "type": "object",
        "properties": {"polite": {"type": "boolean"}},
        "required": ["polite"],
        "additionalProperties": False,
    }
    form = {"type": "json_schema", "json_schema": {"name": "n", "schema": schema}}
    text = chat(server, response_format=form, max_tokens=40)["choices"][0]["message"]["content"]
    assert isinstance(json.loads(text)["polite"], bool)

    body = {"model": "default", "prompt": "One, two,", "max_tokens": 2}
    assert server.ok("POST", "/v1/completions", body)["choices"][0]["text"]


def test_three_llama_servers_do_all_that_shoal_needs(tmp_path):
    (tmp_path / "key").write_text("a-key-of-this-test\n")
    with (
        llama_server(
            tmp_path, GENERATOR, "-c", "1024", "--api-key-file", tmp_path / "key"
        ) as chats,
        llama_server(tmp_path, EMBEDDER, "--embeddings", "--alias", "first") as embeds,
        llama_server(tmp_path, RERANKER, "--reranking", "--alias", "second") as ranks,
    ):
        specs = f"{chats},name=chats,key-file={tmp_path}/key {embeds}/v1 {ranks}"
        with Shoald(tmp_path / "data", env={"SHOALD_PROVIDER": specs}) as server:
            until(lambda: len(models_of(server)) == 3, [server])
            assert models_of(server) == {
                f"{GENERATOR}.gguf": ("generator", 1024),
                "first": ("embedder", 256),
                "second": ("reranker", 512),
            }
            check_answers(server, "chats")
            rerank = {"question": "How long is the bread baked?", "field": "text"}
            query = {"query": [1.0] * 384, "rerank": rerank, "with_payload": True}
            best, other = server.ok("POST", "/collections/notes/points/query", query)["points"]
            assert best["payload"]["document"] == "bread" and 1 > best["score"] > other["score"] > 0

            city = {"type": "object", "properties": {"city": {"type": "string"}}}
            tools = [{"type": "function", "function": {"name": "weather", "parameters": city}}]
            assert chat(server, tools=tools)["usage"]["completion_tokens"] > 0
            assert "timings" in chat(server)  # This member is llama-server's own.

            # The first has over 256 tokens, which get 400, and the second over 512, which get 500.
            notes = {
                "russian": "Паром на остров отходит в девять часов от северного причала. " * 6,
                "sums": "\n".join(f"{n} {n**30:x}" for n in range(700, 714)),
            }
            status, reply = store(server, notes)
            assert status == 200 and "truncated" not in json.dumps(reply), reply

        found = check_provider(specs)
        assert working(found) >= GENERATES | {"embeddings", "reranking"}, found
        assert "refuses a long text" in found["embeddings"]["detail"]


def test_a_collection_moves_to_another_runtime_but_not_to_another_pooling(tmp_path):
    with Shoald(tmp_path / "data", roles=ALL_ROLES) as server:
        server.ok("PUT", "/v1/collections/notes", {"embedder": EMBEDDER})
        assert store(server)[0] == 200
    port = free_port()
    with Shoald(tmp_path / "data", args=["--provider", f"http://127.0.0.1:{port}"]) as server:
        for pooling, status in (("mean", 200), ("last", 409)):
            args = ["--embeddings", "--alias", EMBEDDER, "--pooling", pooling]
            with llama_server(tmp_path, EMBEDDER, *args, port=port):
                until(lambda: models_of(server), [server])
                got, reply = store(server, {pooling: f"A note on {pooling} words."})
                assert got == status, reply


def test_ollama_that_starts_late_and_gets_its_models_later(tmp_path):
    ollama = Ollama(tmp_path)
    with Shoald(tmp_path / "data", args=["--provider", f"{ollama.url},name=ollama"]) as server:
        status, reply = server.call("PUT", "/v1/collections/notes")
        assert status == 503 and "provider ollama cannot be reached" in json.dumps(reply)
        with ollama.serve():
            ollama.create("first", EMBEDDER)
            ollama.create("second", GENERATOR, "PARAMETER num_ctx 1024")
            body = {"model": "second", "messages": HELLO, "max_tokens": 1}
            until(lambda: server.call("POST", "/v1/chat/completions", body)[0] == 200, [server])
            assert models_of(server) == {
                "first:latest": ("embedder", 256),
                "second:latest": ("generator", 1024),
            }
            check_answers(server, "ollama")
            body = {"model": "first", "input": "Hello", "dimensions": 8}
            assert len(server.ok("POST", "/v1/embeddings", body)["data"][0]["embedding"]) == 8
            body = {"model": "first", "input": ["Hello", "The harbour opens. " * 100, "Bye"]}
            items = server.ok("POST", "/v1/embeddings", body)["data"]
            assert len(items) == 3 and not any("truncated" in item for item in items)
            assert server.ok("POST", "/api/embed", {**body, "truncate": True})["truncated"] == 1
            found = check_provider(ollama.url)
            assert working(found) >= GENERATES | {"embeddings"}, found
            assert found["chat"]["setting"] == "generator=second:latest"
            cut = check_provider(ollama.url + ",context=1500")["context"]
            assert cut["outcome"] == "fails" and "cut the rest" in cut["detail"], cut
