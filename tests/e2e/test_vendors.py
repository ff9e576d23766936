"""The manual's line for each provider, against a mock with that provider's rules (vendors.py)."""

import contextlib
import json
import os
import pathlib
import re
import subprocess

import pytest
import vendors
from shoald import BIN, Shoald, until
from vendors import KEY, SIGNATURE

MANUAL = (pathlib.Path(__file__).parents[2] / "docs/providers.md").read_text()
MOCKS = {
    "OpenAI": vendors.OpenAI,
    "Azure": vendors.Azure,
    "Anthropic": vendors.Anthropic,
    "Gemini": vendors.Gemini,
    "OpenRouter": vendors.OpenRouter,
    "vLLM": vendors.Vllm,
    "LM Studio": vendors.LmStudio,
    "TEI": vendors.Tei,
}
WRITERS = [name for name in MOCKS if name != "TEI"]
KEYS = dict.fromkeys(re.findall(r"key-env=(\w+)", MANUAL), KEY)
HELLO = [{"role": "user", "content": "Hi"}]
WEATHER = {"name": "weather", "parameters": {"type": "object"}}


def spec_of(name, mock):
    """The manual's line, with the mock in the place of the host."""
    line = re.search(rf"^\| {name} \| `([^`]+)`", MANUAL, re.MULTILINE)[1]
    return re.sub(r"^https?://[^/,]+", mock.url, line) + f",name={name.replace(' ', '')}"


def model_of(name, mock, kind="generator"):
    return re.search(rf"{kind}=([^,]+)", spec_of(name, mock))[1] + "@" + name.replace(" ", "")


def check(spec, *options, **env):
    command = [BIN / "shoal", "provider", "check", spec, *options]
    env = {**os.environ, **KEYS, **env}
    return subprocess.run(command, capture_output=True, text=True, check=False, env=env)


def findings(spec, **env):
    lines = check(spec, "--json", **env).stdout.splitlines()
    return {finding["check"]: finding for finding in map(json.loads, lines)}


@pytest.fixture(scope="module")
def running(tmp_path_factory):
    with contextlib.ExitStack() as stack:
        mocks = {name: stack.enter_context(kind()) for name, kind in MOCKS.items()}
        specs = " ".join(spec_of(*pair) for pair in mocks.items())
        data = tmp_path_factory.mktemp("vendors") / "a"
        server = stack.enter_context(Shoald(data, env={**KEYS, "SHOALD_PROVIDER": specs}))
        until(lambda: all(p["up"] for p in server.ok("GET", "/v1/status")["providers"]), [server])
        embedder = model_of("TEI", mocks["TEI"], "embedder")
        server.ok("PUT", "/v1/collections/shed", {"embedder": embedder})
        documents = [{"id": "a", "text": "The ladder is kept behind the green shed."}]
        server.ok("PUT", "/v1/collections/shed/documents", {"documents": documents})
        yield server, mocks


@pytest.mark.parametrize("name", WRITERS)
def test_its_model_writes_answers_and_chats(running, name):
    server, mocks = running
    model = model_of(name, mocks[name])
    server.ok("PUT", "/v1/model-aliases/default", {"targets": [{"model": model}]})
    question = {"question": "Where is the ladder kept?", "effort": "thorough"}
    for is_known in (False, True):
        mocks[name].requests.clear()
        answer = server.ok("POST", "/v1/collections/shed/ask", question)
        assert answer["answer"] == "The ladder is kept behind the green shed [1]."
        assert answer["generated"] and answer["finish"] == "stop"
        assert not is_known or len(mocks[name].chats()) == 1
    efforts = [body.get("reasoning_effort") for body in mocks[name].chats()]
    assert efforts == ["none" if name in ("OpenAI", "OpenRouter", "LM Studio") else None]
    body = {"model": model, "messages": HELLO, "max_tokens": 2000}
    reply = server.ok("POST", "/v1/chat/completions", body)
    assert reply["choices"][0]["message"]["content"].endswith("Hello there")


def test_models_for_speech_and_pictures_are_not_listed(running):
    listed = running[0].ok("GET", "/v1/models")["data"]
    names = {m["id"] for m in listed if m.get("provider") == "OpenAI"}
    assert names == {"gpt-5-mini", "text-embedding-3-small"}


def test_a_clients_own_member_is_refused_with_the_providers_code(running):
    body = {"model": "gpt-5-mini", "messages": HELLO, "temperature": 0}
    status, reply = running[0].call("POST", "/v1/chat/completions", body)
    error = reply["error"]
    assert (status, error["code"], error["param"]) == (400, "unsupported_value", "temperature")


def test_a_signature_returns_with_its_call_through_each_api(running):
    server, mocks = running
    model = "gemini-flash-latest"
    tools = [{"type": "function", "function": WEATHER}]
    for path, message_of in (
        ("/v1/chat/completions", lambda reply: reply["choices"][0]["message"]),
        ("/api/chat", lambda reply: reply["message"]),
    ):
        body = {"model": model, "messages": HELLO, "tools": tools, "stream": False}
        called = message_of(server.ok("POST", path, body))
        result = {"role": "tool", "content": "rain", "tool_call_id": called["tool_calls"][0]["id"]}
        server.ok("POST", path, {**body, "messages": [*HELLO, called, result]})
    body = {"model": model, "input": HELLO, "tools": [{"type": "function", **WEATHER}]}
    call = server.ok("POST", "/v1/responses", body)["output"][0]
    result = {"type": "function_call_output", "call_id": call["call_id"], "output": "rain"}
    server.ok("POST", "/v1/responses", {**body, "input": [*HELLO, call, result]})
    _, called, result = mocks["Gemini"].chats()[-1]["messages"]
    assert called["tool_calls"][0]["extra_content"] == SIGNATURE
    assert called["tool_calls"][0]["id"] == result["tool_call_id"] == "c1"


def test_the_reranker_of_tei_is_found_outside_of_v1(running):
    body = {"query": "which red cherry", "documents": ["a pear", "the red cherry"]}
    assert running[0].ok("POST", "/v1/rerank", body)["results"][0]["index"] == 1


@pytest.mark.parametrize("name", MOCKS)
def test_the_check_finds_that_its_line_works(running, name):
    spec = spec_of(name, running[1][name])
    wanted = {"models"}
    wanted |= {"chat", "stream", "tools", "context"} if "generator=" in spec else set()
    wanted |= {"schema"} if "generator=" in spec else set()
    wanted |= {"embeddings"} if "embedder=" in spec else set()
    wanted |= {"reranking"} if "reranker=" in spec else set()
    found = findings(spec)
    assert {key for key in found if found[key]["outcome"] != "skipped"} == wanted
    assert all(found[key]["outcome"] == "works" for key in wanted), found


def test_the_check_says_what_to_set(running):
    mocks = running[1]
    done = check(mocks["OpenAI"].url + ",key-env=OPENAI_API_KEY")
    assert done.returncode == 0 and "Shoal leaves out temperature" in done.stdout
    settings = ",generator=gpt-5-mini,context=4096,embedder=text-embedding-3-small\n"
    assert done.stdout.endswith(settings)
    assert "name one, as in generator=" in check(mocks["OpenRouter"].url + "/api/v1").stdout
    found = findings(mocks["TEI"].url + ",embedder=e,batch=100")
    assert found["batch"]["setting"] == "batch=25" and "splits" in found["embeddings"]["detail"]
    found = findings(mocks["vLLM"].url + ",context=8192")
    assert (found["context"]["outcome"], found["context"]["setting"]) == ("fails", "context=2048")


def test_the_check_names_what_fails_and_shows_no_key(running):
    done = check(spec_of("OpenAI", running[1]["OpenAI"]), OPENAI_API_KEY="a-wrong-key-12345")
    assert done.returncode == 1 and "does not accept" in done.stdout
    assert "works" not in done.stdout and "12345" not in done.stdout + done.stderr

    class Deaf(vendors.Vendor):
        """It takes every member, heeds none, and reads 1,000 tokens."""

        listed = ("deaf",)

        def chat(self, path, body):
            words = " ".join(body["messages"][-1]["content"].split()[:997])
            messages = [{"role": "user", "content": words}]
            return super().chat(path, {"messages": messages, "stream": body.get("stream")})

    with Deaf() as deaf:
        found = findings(deaf.url + ",generator=deaf")
    assert [key for key in found if found[key]["outcome"] == "fails"] == [
        "tools",
        "schema",
        "context",
    ]
    assert found["context"]["setting"] == "context=1000"
