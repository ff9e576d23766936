"""A language model behind a server: what is cached for whom, its options, its metrics, and searches
beside many chats. tests/slm/test_serving.c has the cache and the context in depth."""

import concurrent.futures
import contextlib
import http.client
import json
import re

import pytest
from shoald import ALL_ROLES, MODELS, Shoald, scaled, until
from test_access import token

import wire

KEY = "operators-key"
CONTEXT = 2048
CHAT = "/v1/chat/completions"
BRIEF = {"role": "system", "content": "Be brief."}


class Server(Shoald):
    def call(self, *args, headers=None, **more):
        return super().call(*args, headers=headers or {"api-key": KEY}, **more)

    def metric(self, name, kind="generator"):
        text = self.call("GET", "/metrics")[1]
        line = rf'^shoal_model_{name}{{model="[^"]+",kind="{kind}"[^}}]*}} (\S+)$'
        return sum(map(float, re.findall(line, text, re.MULTILINE)))

    def chat(self, messages, key=KEY, **more):
        body = {"model": "default", "messages": messages, "max_tokens": 1, "temperature": 0}
        return self.ok("POST", CHAT, {**body, **more}, headers={"api-key": key})


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    if not MODELS.is_dir():
        pytest.skip(f"no models in {MODELS}")
    with Server(tmp_path_factory.mktemp("serving") / "data", roles=ALL_ROLES,
                args=["--api-key", KEY, "--model-slots", 1, "--model-context", CONTEXT]) as s:
        s.wait_models()
        yield s


def cached(answer):
    return answer["usage"]["prompt_tokens_details"]["cached_tokens"]


def test_a_turn_reads_only_what_is_new_and_is_counted(server):
    counts = ("input_tokens_total", "cached_tokens_total", "generated_tokens_total",
              "first_token_seconds_count", "queue_seconds_count", "requests_total")
    before = [server.metric(name) for name in counts]
    messages = [BRIEF, {"role": "user", "content": "Hello"}]
    first = server.chat(messages, max_tokens=2)
    messages += [{"role": "assistant", "content": first["choices"][0]["message"]["content"]},
                 {"role": "user", "content": "Go on"}]
    second = server.chat(messages)
    assert cached(second) >= first["usage"]["total_tokens"] - 1

    def total(member):
        return first["usage"][member] + second["usage"][member]

    assert [server.metric(name) - was for name, was in zip(counts, before)] == [
        total("prompt_tokens"), cached(first) + cached(second), total("completion_tokens"), 2, 2, 2]
    assert server.metric("requests_in_flight") == server.metric("requests_waiting") == 0


def test_tenants_share_nothing(server):
    def key_of(tenant):
        server.ok("PUT", f"/v1/tenants/{tenant}", {})
        return server.ok("POST", f"/v1/tenants/{tenant}/keys", {})["key"]

    def jwt_of(user):  # These have no subject, so only their rights tell them apart.
        return token({"access": [{"collection": "c", "access": "r", "payload": {"user": user}}]},
                     secret=KEY)

    keys = [key_of("ada"), key_of("bob"), jwt_of(1), jwt_of(2)]
    assert [cached(server.chat([BRIEF], key)) for key in keys] == [0, 0, 0, 0]
    again = server.chat([BRIEF], keys[0])
    assert cached(again) == again["usage"]["prompt_tokens"] - 1


def test_a_chat_beyond_the_context_is_refused(server):
    messages = [{"role": "user", "content": " one" * CONTEXT}]
    status, answer = server.call("POST", CHAT, {"model": "default", "messages": messages})
    assert status == 400 and answer["error"]["code"] == "context_length_exceeded"
    assert str(CONTEXT) in answer["error"]["message"]


def over_nng(server, path, body):
    with contextlib.closing(wire.Requester(server.nng, scaled(120))) as connection:
        fields = [f"POST {path}", json.dumps(body), "", KEY]
        return connection.ask(wire.frame(wire.KINDS["call"], fields, timeout_ms=scaled(120_000)))[0]


def test_waiting_chats_hold_up_no_search(server):
    server.ok("PUT", "/v1/collections/c", {})
    server.ok("PUT", "/v1/collections/c/documents",
              {"documents": [{"id": "ferry.txt", "text": "The ferry leaves at nine."}]})
    story = {"model": "default", "messages": [
        BRIEF, {"role": "user", "content": "Write a very long story about dragons."}]}
    search = "/v1/collections/c/search", {"text": "ferry", "rerank": False}
    embedded = server.metric("texts_total", "embedder")
    with concurrent.futures.ThreadPoolExecutor(10) as threads:
        with contextlib.ExitStack() as chats:
            for _ in range(64):
                chat = chats.enter_context(contextlib.closing(
                    http.client.HTTPConnection(server.http)))
                chat.request("POST", CHAT, json.dumps({**story, "max_tokens": 1900}),
                             {"api-key": KEY})
            until(lambda: server.metric("requests_in_flight") >= 60, [server])
            behind = [threads.submit(over_nng, server, CHAT, {**story, "max_tokens": 1})
                      for _ in range(10)]
            until(lambda: server.metric("requests_waiting") >= 70, [server])
            assert "nine" in json.dumps(server.ok("POST", *search))
            assert over_nng(server, *search) == 0
            assert not any(answer.done() for answer in behind)
        assert [answer.result() for answer in behind] == [0] * 10
    assert server.metric("texts_total", "embedder") == embedded + 2
    until(lambda: server.metric("requests_in_flight") == 0, [server])
    assert server.metric("requests_waiting") == 0
