"""The official openai client, unmodified, against a real server and its generator's process."""

import json
import math
import os
import re
import signal
import subprocess
import time

import openai
import pytest
from schemas import reply_faults
from shoald import ALL_ROLES, MODELS, Shoald, rounds, scaled

SAY = [{"role": "user", "content": "Name three colours."}]
TOKENS = rounds(4, 12)  # Each takes a tenth of a second of a core.


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with Shoald(tmp_path_factory.mktemp("openai") / "data", roles=ALL_ROLES) as s:
        s.names = s.wait_models()
        yield s


@pytest.fixture
def client(server):
    return openai.OpenAI(base_url=f"http://{server.http}/v1", api_key="test", max_retries=0,
                         timeout=scaled(120))


def test_models_are_listed(client, server):
    listed = json.loads((MODELS / "models.json").read_text())
    assert {m.id for m in client.models.list()} == {model["name"] for model in listed}
    assert client.models.retrieve(server.names["generator"]).owned_by == "shoal"
    with pytest.raises(openai.NotFoundError):
        client.models.retrieve("nobody")


def test_a_chat_is_answered_and_counted(client, server):
    answer = client.chat.completions.create(model=server.names["generator"], messages=SAY,
                                            max_tokens=TOKENS, temperature=0)
    assert answer.object == "chat.completion"
    choice = answer.choices[0]
    assert choice.message.role == "assistant" and choice.message.content
    assert choice.finish_reason in ("stop", "length")
    assert 1 <= answer.usage.completion_tokens <= TOKENS
    assert answer.usage.prompt_tokens > 5
    assert answer.usage.total_tokens == answer.usage.prompt_tokens + answer.usage.completion_tokens
    if choice.finish_reason == "length":
        assert answer.usage.completion_tokens == TOKENS


def test_a_stream_says_the_same_as_the_whole(client, server):
    asked = dict(model=server.names["generator"], messages=SAY, max_tokens=TOKENS, temperature=0)
    whole = client.chat.completions.create(**asked)
    chunks = list(client.chat.completions.create(
        stream=True, stream_options={"include_usage": True}, **asked))
    text = "".join(c.choices[0].delta.content or "" for c in chunks if c.choices)
    assert text == whole.choices[0].message.content
    assert chunks[0].choices[0].delta.role == "assistant"
    assert chunks[-2].choices[0].finish_reason == whole.choices[0].finish_reason
    assert chunks[-1].choices == [] and chunks[-1].usage.total_tokens == whole.usage.total_tokens
    assert len({c.id for c in chunks}) == 1


def test_a_seed_repeats_the_answer(client, server):
    asked = dict(model=server.names["generator"], messages=SAY, max_tokens=rounds(8, 16),
                 temperature=1, seed=11)
    texts = {client.chat.completions.create(**asked).choices[0].message.content for _ in range(2)}
    assert len(texts) == 1


def test_a_stop_string_ends_the_answer(client, server):
    asked = dict(model=server.names["generator"], messages=SAY, max_tokens=rounds(8, 24),
                 temperature=0)
    whole = client.chat.completions.create(**asked).choices[0].message.content
    word = whole.split()[2]
    cut = client.chat.completions.create(stop=[word], **asked).choices[0]
    assert cut.finish_reason == "stop"
    assert cut.message.content == whole[:whole.index(word)]


def test_errors_are_the_ones_the_client_knows(client):
    with pytest.raises(openai.NotFoundError, match="does not exist"):
        client.chat.completions.create(model="gpt-0", messages=SAY)
    with pytest.raises(openai.BadRequestError, match="temperature"):
        client.chat.completions.create(model="default", messages=SAY, temperature=9)
    with pytest.raises(openai.BadRequestError, match="input"):
        client.embeddings.create(model="default", input="")


def refused_chats(server):
    metrics = server.call("GET", "/metrics")[1]
    counted = re.search(r'route="/v1/chat/completions",status="501"} (\d+)', metrics)
    return int(counted[1]) if counted else 0


def test_the_client_asks_once_for_what_does_not_exist(server):
    patient = openai.OpenAI(base_url=f"http://{server.http}/v1", api_key="test", max_retries=3)
    before = refused_chats(server)
    with pytest.raises(openai.InternalServerError, match="modalities"):
        patient.chat.completions.create(model="default", messages=SAY, modalities=["audio"])
    assert refused_chats(server) == before + 1


def test_the_client_knows_a_chat_that_is_too_long(client):
    long = [{"role": "user", "content": "one two three four " * 20000}]
    with pytest.raises(openai.BadRequestError) as refused:
        client.chat.completions.create(model="default", messages=long)
    assert refused.value.code == "context_length_exceeded"


def test_embeddings_are_near_for_what_means_the_same(client, server):
    answer = client.embeddings.create(model=server.names["embedder"],
                                      input=["a dog runs", "a puppy is running",
                                             "interest rates rose"])
    assert [d.index for d in answer.data] == [0, 1, 2]
    a, b, c = (d.embedding for d in answer.data)
    for v in (a, b, c):
        assert math.isclose(math.hypot(*v), 1, rel_tol=1e-3)
    near = sum(x * y for x, y in zip(a, b))
    far = sum(x * y for x, y in zip(a, c))
    assert near > 0.5 > far
    assert answer.usage.prompt_tokens > 6
    # The client asks for base64 unless told otherwise: both forms carry the same floats.
    plain = client.embeddings.create(model="default", input="a dog runs",
                                     encoding_format="float")
    assert plain.data[0].embedding == pytest.approx(a, abs=1e-6)


@pytest.fixture
def harbour(server):
    """A collection of documents."""
    rules = "# Rules\n\n## Hours\n\nThe harbour opens at six in the morning and closes at ten."
    server.ok("PUT", "/v1/collections/harbour", {})
    server.ok("PUT", "/v1/collections/harbour/documents",
              {"documents": [{"id": "rules.md", "text": rules, "type": "text/markdown"},
                             {"id": "bread.txt", "text": "Rye bread needs a sourdough starter."}]})
    yield "harbour"
    server.ok("DELETE", "/collections/harbour")


def test_a_chat_is_answered_from_documents_by_the_name_of_their_collection(client, harbour):
    assert [m.id for m in client.models.list()][-1] == harbour
    assert client.models.retrieve(harbour).kind == "collection"
    asked = dict(model=harbour, messages=[
        {"role": "system", "content": "You are a kind harbour master."},
        {"role": "user", "content": "When does the harbour open?"},
    ])
    whole = client.chat.completions.create(**asked)
    text = whole.choices[0].message.content
    assert "six" in text and "\n\n[1] rules.md" in text
    assert whole.model == harbour and whole.choices[0].finish_reason == "stop"
    assert whole.citations[0]["document"] == "rules.md" and "six" in whole.citations[0]["quote"]
    chunks = list(client.chat.completions.create(stream=True, **asked))
    assert "".join(c.choices[0].delta.content or "" for c in chunks) == text
    assert chunks[-1].citations == whole.citations


def test_chunks_and_citations_fit_their_schemas(server, harbour):
    chat = next(o for o in server.ok("GET", "/v1/operations")["operations"] if o["name"] == "chat")
    asked = {"model": harbour, "min_p": 0.1, "stream_options": {"include_usage": True},
             "messages": [{"role": "user", "content": "When does the harbour open?"}]}
    for stream in (False, True):
        reply = server.ok("POST", "/v1/chat/completions", {**asked, "stream": stream}, timeout=60)
        assert all(word in str(reply) for word in ("citations", "ignored", "total_tokens"))
        assert isinstance(reply, str) == stream and not reply_faults(chat, reply)


@pytest.mark.parametrize("stream", [False, True])
def test_the_other_dialects_are_answered_from_documents_too(server, harbour, stream):
    question = "When does the harbour open?"
    operations = {o["path"]: o for o in server.ok("GET", "/v1/operations")["operations"]}
    for path, asked in [("/v1/responses", {"model": harbour, "input": question}),
                        ("/api/generate", {"model": f"{harbour}:latest", "prompt": question})]:
        reply = server.ok("POST", path, {**asked, "stream": stream}, timeout=60)
        assert "six" in str(reply) and "citations" in reply
        assert isinstance(reply, str) == stream and not reply_faults(operations[path], reply)


def test_a_collection_goes_without_tools_and_refuses_other_forms(client, harbour):
    asked = dict(model=harbour, messages=[{"role": "user", "content": "Who was Nero?"}],
                 tools=[{"type": "function", "function": {"name": "weather"}}])
    assert client.chat.completions.create(**asked).ignored == "tools"
    for name, argument in {"n other": {"n": 2}, "logprobs": {"logprobs": True}}.items():
        with pytest.raises(openai.InternalServerError, match=f"{name}.* name a language model"):
            client.chat.completions.create(**asked, **argument)


def test_a_collection_writes_json_by_its_grammar(client, harbour):
    schema = {"type": "object", "properties": {"open": {"type": "boolean"}}, "required": ["open"],
              "additionalProperties": False}
    reply = client.chat.completions.create(
        model=harbour, messages=[{"role": "user", "content": "Is the harbour open at seven?"}],
        response_format={"type": "json_schema", "json_schema": {"name": "a", "schema": schema}})
    assert list(json.loads(reply.choices[0].message.content)) == ["open"] and reply.citations


def test_a_chat_is_not_answered_from_documents_that_do_not_say_it(client, harbour):
    asked = [{"role": "user", "content": "Who was the first emperor of Rome?"}]
    answer = client.chat.completions.create(model=harbour, messages=asked)
    text, _, sources = answer.choices[0].message.content.partition("\n\nSources:\n\n")
    assert text == "I am not sure of an answer. The sources may have it." and "\n> " in sources


def test_a_model_of_ones_own_answers_under_its_files_name(server, tmp_path):
    listed = json.loads((MODELS / "models.json").read_text())
    default = next(m["file"] for m in listed if m["kind"] == "generator")
    own = tmp_path / "my.own.gguf"
    own.symlink_to((MODELS / default).resolve())
    with Shoald(tmp_path / "data", roles=ALL_ROLES, args=["--model", own]) as other:
        assert other.wait_models() == {**server.names, "generator": "my.own"}
        answer = other.ok("POST", "/v1/chat/completions",
                          {"model": "my.own", "messages": SAY, "max_tokens": 4}, timeout=60)
        assert answer["model"] == "my.own" and answer["choices"][0]["message"]["content"]


def test_a_generator_that_dies_is_replaced(client, server):
    children = subprocess.run(["pgrep", "-P", str(server.process.pid), "-f", "generator"],
                              capture_output=True, text=True, check=True).stdout.split()
    assert len(children) == 1
    os.kill(int(children[0]), signal.SIGKILL)
    assert server.call("GET", "/readyz")[0] == 200  # the database does not notice
    deadline = time.monotonic() + scaled(60)
    while True:
        try:
            answer = client.chat.completions.create(model="default", messages=SAY, max_tokens=2)
            assert answer.choices
            return
        except openai.APIStatusError as e:
            assert e.status_code == 503, e
            assert time.monotonic() < deadline, server.tail()
            time.sleep(0.1)
