"""Models at other servers, with a mock provider. clients/test_providers.py has real ones."""

import http.client
import json
import os
import subprocess
import threading
import uuid

import pytest
from provider import DIM, Provider, chunk, silence, stream, whole
from shoald import ALL_ROLES, BIN, DOCUMENT_EMBEDDER, Shoald, until

KEY = "sk-test-0123456789abcdefghijklmnop"
CHAT = "chat/completions"
DONE = b"data: [DONE]\n\n"
HELLO = {"model": "big-chat", "messages": [{"role": "user", "content": "Hi"}]}
TOOLS = [
    {"type": "function", "function": {"name": name, "parameters": {"type": "object"}}}
    for name in ("weather", "time")
]
SECRET = "zanzibar"  # Only texts of local_only collections have this word.


def chat(server, fields=None, **more):
    return server.call("POST", "/v1/" + CHAT, {**HELLO, **more}, fields=fields)


def embed(server, texts, fields=None, model="word-embed", **more):
    return server.call(
        "POST", "/v1/embeddings", {"model": model, "input": texts}, fields=fields, **more
    )


def store(server, name, thing="ladder", **more):
    text = f"The {thing} is kept behind the green shed."
    return server.call(
        "PUT",
        f"/v1/collections/{name}/documents",
        {"documents": [{"id": thing, "text": text}]},
        **more,
    )


def ask(server, name, thing="ladder", **more):
    return server.call(
        "POST", f"/v1/collections/{name}/ask", {"question": f"Where is the {thing} kept?", **more}
    )


def make(server, name, thing="ladder", **settings):
    server.ok("PUT", f"/v1/collections/{name}", settings)
    assert store(server, name, thing)[0] == 200


def refused(reply, status, *words):
    assert reply[0] == status and all(word in json.dumps(reply[1]) for word in words), reply


def status_of(server):
    return server.ok("GET", "/v1/status")


def shoal(server, *words):
    done = subprocess.run(
        [BIN / "shoal", "--url", f"http://{server.http}", *words],
        capture_output=True,
        text=True,
        check=False,
    )
    return done.stdout + done.stderr


@pytest.fixture(scope="module")
def running(tmp_path_factory):
    """A server without models of its own, and a gateway that knows the provider only through it."""
    folder = tmp_path_factory.mktemp("providers")
    with Provider() as provider:
        args = [
            "--provider",
            f"{provider.url},key-env=TEST_KEY,name=mock,batch=4",
            "--audit-log",
            folder / "audit",
            "--request-log",
            folder / "requests",
            "--log-level",
            "debug",
        ]
        with (
            Shoald(folder / "a", name="a", args=args, env={"TEST_KEY": KEY}) as a,
            Shoald(folder / "b", name="b", roles="gateway", join=a.nng) as b,
        ):
            until(lambda: len(status_of(b)["models"]) == 3, [a, b])
            yield provider, a, b
        assert provider.keys == {f"Bearer {KEY}"}
        for file in (p for p in folder.rglob("*") if p.is_file() and p.stat().st_size < 1 << 22):
            assert KEY[8:20].encode() not in file.read_bytes(), file


@pytest.fixture
def provider(running):
    running[0].requests.clear()
    yield running[0]
    assert not any(running[0].planned.values())


@pytest.fixture
def server(running):
    return running[1]


@pytest.fixture(params=["direct", "relayed"])
def gateway(running, request):
    return running[1 if request.param == "direct" else 2]


# --- models ---------------------------------------------------------------------------------------


def test_its_models_are_listed(gateway, provider):
    listed = gateway.ok("GET", "/v1/models")["data"]
    assert [(m["id"], m["kind"], m["provider"]) for m in listed[:3]] == [
        ("big-chat", "generator", "mock"),
        ("word-embed", "embedder", "mock"),
        ("word-rerank", "reranker", "mock"),
    ]
    status = status_of(gateway)
    assert status["models"][0]["context"] == 4000
    assert [(p["name"], p["url"], p["up"]) for p in status["providers"]] == [
        ("mock", provider.url + "/v1", True)
    ]
    shown = " ".join(shoal(gateway, "status").split())
    assert "provider mock up" in shown and "big-chat 4000 tokens generator at mock" in shown
    refused(chat(gateway, model="nobody"), 404, "does not exist")


def test_a_model_is_shown_by_the_names_that_a_chat_takes(tmp_path):
    with Provider(["one:latest", "two:latest"]) as provider:
        args = ["--provider", f"{provider.url},generator=two"]
        with Shoald(tmp_path / "data", args=args) as server:
            until(lambda: len(status_of(server)["models"]) == 2, [server])
            for name, found in ("One", "one:latest"), ("default", "two:latest"):
                assert server.ok("GET", f"/v1/models/{name}")["id"] == found
                assert "tools" in server.ok("POST", "/api/show", {"model": name})["capabilities"]
            refused(server.call("GET", "/v1/models/on"), 404, "does not exist")


def test_the_context_and_size_that_another_shoal_lists_are_taken(tmp_path):
    told = {"id": "big-chat", "kind": "generator", "context_length": 512, "parameter_count": 7}
    with Provider() as provider:
        provider.plan("models", *[whole(200, {"data": [{**told, "owned_by": "shoal"}]})] * 50)
        with Shoald(tmp_path / "data", args=["--provider", provider.url]) as server:
            until(lambda: status_of(server)["models"], [server])
            assert told.items() <= server.ok("GET", "/v1/models/big-chat").items()


def test_the_status_shows_the_long_address_of_a_node_that_is_down():
    """The mock stands in for a server here."""
    url = "tcp://shoal-0.shoal-nodes.a-long-namespace.svc.cluster.invalid:6334"
    with Provider() as mock:
        mock.plan("status", whole(200, {"result": {"nodes": [{"state": "down", "url": url}]}}))
        command = [BIN / "shoal", "--url", mock.url, "status"]
        done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert f"down: {url}" in done.stdout, done.stderr


def test_the_status_shows_a_long_line_whole(tmp_path):
    with (
        Provider() as provider,
        Shoald(tmp_path / "a", args=["--provider", f"{provider.url}/{'far/' * 20}v1"]) as server,
    ):
        until(lambda: "far/" * 20 in shoal(server, "status"), [server], seconds=30)


def test_texts_are_embedded_in_batches_in_order_and_to_unit_length(gateway, provider):
    embed(gateway, ["the dimension is known from now on"])
    provider.requests.clear()
    texts = ["apple", "pear", "plum", "fig", "lime", "apple"]
    _, reply = embed(gateway, texts)
    assert [len(body["input"]) for body in provider.sent("embeddings")] == [4, 2]
    vectors = [row["embedding"] for row in reply["data"]]
    assert vectors[0] == vectors[5] != vectors[1] and len(vectors[0]) == DIM
    assert sum(x * x for x in vectors[1]) == pytest.approx(1, abs=1e-5)
    assert reply["usage"]["prompt_tokens"] == 42


def test_an_answer_says_which_model_wrote_it_and_where(gateway, provider):
    name = "shed" + gateway.data.name
    make(gateway, name)
    answer = ask(gateway, name)[1]["result"]
    assert (answer["generated"], answer["model"], answer["place"]) == (True, "big-chat", "mock")
    assert "green shed" in answer["answer"] and provider.sent("rerank")
    assert "written by big-chat at mock" in shoal(gateway, "ask", name, "Where is the ladder kept?")
    reply = chat(gateway, model="big-chat@mock")[1]
    assert reply["choices"][0]["message"]["content"] == "Hello there" and reply["place"] == "mock"
    assert (reply["usage"]["prompt_tokens"], reply["usage"]["completion_tokens"]) == (50, 5)

    provider.plan(CHAT, whole(404, {"error": "it was removed"}))
    answer = ask(gateway, name)[1]["result"]
    assert not answer["generated"] and "green shed" in answer["answer"]
    assert "it was removed" in answer["notes"][0]


def test_a_client_reranks_at_the_provider(gateway, provider):
    texts = ["apple", "pear", "plum", "fig", "lime", "the red cherry"]
    body = {"model": "word-rerank", "query": "which red cherry", "documents": texts, "top_n": 1}
    reply = gateway.ok("POST", "/v1/rerank", body)
    assert reply["results"][0]["index"] == 5
    assert reply["results"][0]["relevance_score"] == pytest.approx(0.999, abs=1e-4)
    assert reply["usage"]["total_tokens"] == 2000
    assert [len(body["documents"]) for body in provider.sent("rerank")][-2:] == [4, 2]


def test_a_text_that_the_provider_has_cut_is_marked(gateway, provider):
    texts = ["apple", "pear", "plum", "fig", "lime", "endless cherries"]
    vectors = embed(gateway, texts)[1]["data"]
    body = {"model": "word-rerank", "query": "which fruit", "documents": texts}
    scores = gateway.ok("POST", "/v1/rerank", body)["results"]
    for rows in (vectors, scores):
        assert [row["index"] for row in rows if row.get("truncated")] == [5]


def test_its_models_are_counted_once_by_the_gateway_that_was_asked(running, gateway, provider):
    series = {
        'input_tokens_total{model="word-embed",kind="embedder"}': 14,
        'texts_total{model="word-rerank",kind="reranker"}': 3,
        'generated_tokens_total{model="big-chat",kind="generator"}': 5,
        'first_token_seconds_count{model="big-chat",kind="generator"}': 1,
    }

    def counts(node):
        lines = node.call("GET", "/metrics")[1].splitlines()
        told = dict(line.rsplit(" ", 1) for line in lines)
        return {name: float(told.get("shoal_model_" + name, 0)) for name in series}

    embed(gateway, ["the dimension is known from now on"])
    before = {node: counts(node) for node in running[1:]}
    embed(gateway, ["apple", "pear"])
    gateway.ok("POST", "/v1/rerank", {"model": "word-rerank", "query": "a", "documents": [*"abc"]})
    assert chat(gateway)[0] == 200
    for node, was in before.items():
        grown = {name: count - was[name] for name, count in counts(node).items()}
        assert grown == (series if node is gateway else dict.fromkeys(series, 0))


def test_low_scores_of_a_providers_reranker_do_not_make_shoal_abstain(server, provider):
    make(server, "strict")
    assert ask(server, "strict")[0] == 200  # The scale of scores is known from now on.
    provider.plan("rerank", whole(200, {"results": [{"index": 0, "relevance_score": 0.001}]}))
    assert "green shed" in ask(server, "strict")[1]["result"]["answer"]


# --- generating -----------------------------------------------------------------------------------


def test_tools_are_translated_in_both_directions(gateway, provider):
    def part(index, **function):
        return chunk(tool_calls=[{"index": index, "function": function}])

    provider.plan(
        CHAT,
        stream(
            chunk(tool_calls=[{"index": 0, "id": "c1", "function": {"name": "wea"}}]),
            part(0, name="ther"),
            part(0, arguments='{"city":'),
            part(0, arguments='"Oslo"}'),
            part(1, name="time"),
            chunk("stop"),
            DONE,
        ),
    )
    earlier = [
        {
            "role": "assistant",
            "content": "",
            "tool_calls": [
                {"id": "c0", "type": "function", "function": {"name": "time", "arguments": "{}"}}
            ],
        },
        {"role": "tool", "content": "noon", "tool_call_id": "c0"},
    ]
    asked = {"messages": HELLO["messages"] + earlier, "tools": TOOLS}
    reply = gateway.ok("POST", "/api/chat", {**HELLO, **asked, "stream": False})
    calls = reply["message"]["tool_calls"]
    assert [(c["function"]["name"], c["function"]["arguments"]) for c in calls] == [
        ("weather", {"city": "Oslo"}),
        ("time", {}),
    ]
    assert calls[0]["id"] == "c1" and calls[1]["id"]
    assert {key: provider.sent(CHAT)[0][key] for key in asked} == asked


def test_schemas_logprobs_and_penalties_pass(server, provider):
    token = {"token": "{}", "bytes": [123, 125], "logprob": -0.5}
    piece = chunk(content="{}")
    piece["choices"][0]["logprobs"] = {"content": [{**token, "top_logprobs": [token]}]}
    provider.plan(CHAT, stream(piece, chunk("length"), DONE))
    schema = {"type": "object", "properties": {"a": {"type": "integer"}}}
    asked = {
        "presence_penalty": 0.5,
        "frequency_penalty": -1,
        "logit_bias": {"5": 2},
        "logprobs": True,
        "top_logprobs": 1,
        "seed": 7,
        "stop": ["x"],
        "max_tokens": 9,
        "temperature": 0.25,
    }
    form = {"type": "json_schema", "json_schema": {"name": "n", "schema": schema}}
    choice = chat(server, response_format=form, **asked)[1]["choices"][0]
    sent = provider.sent(CHAT)[0]
    assert {key: sent[key] for key in asked} == asked
    assert sent["response_format"]["json_schema"]["schema"] == schema
    assert choice["logprobs"]["content"] == [{**token, "top_logprobs": [token]}]
    assert choice["finish_reason"] == "length"


@pytest.mark.parametrize(
    "reply",
    [
        stream(
            b": ping\r\n\r\nevent: x\r\nda",
            b'ta:{"choices":[{"delta":\r\ndata: {"content":"Yes"}}]}\r\n\r\n',
            b"data: [DONE]",
        ),
        whole(200, {"choices": [{"message": {"content": "Yes"}, "finish_reason": "stop"}]}),
        stream(chunk(reasoning_content="Hm"), chunk(content="Yes"), chunk("stop")),
    ],
    ids=["cut lines", "not streamed", "thoughts"],
)
def test_other_forms_of_an_answer_are_read(server, provider, reply):
    provider.plan(CHAT, reply)
    answer = chat(server)[1]
    assert answer["choices"][0]["message"]["content"] == "Yes"
    assert answer["usage"]["prompt_tokens"] > 0 and answer["usage"]["completion_tokens"] > 0


def test_an_answer_ends_at_max_tokens_whatever_the_provider_does(server, provider):
    provider.plan(CHAT, stream(*[chunk(content="a")] * 40, chunk("stop"), DONE))
    choice = chat(server, max_tokens=3)[1]["choices"][0]
    assert (choice["message"]["content"], choice["finish_reason"]) == ("aaa", "length")


def test_a_member_of_ours_that_is_refused_is_left_out(server, provider):
    provider.plan(CHAT, whole(400, {"error": "Unknown member seed"}))
    refused(chat(server, seed=1, stream=True), 400, "Unknown member seed")
    provider.requests.clear()
    provider.plan(CHAT, whole(400, {"error": {"message": "Unknown member stream_options"}}))
    assert server.call("POST", "/api/chat", {**HELLO, "stream": False})[0] == 200
    assert ["stream_options" in body for body in provider.sent(CHAT)] == [True, False]


def test_pieces_come_at_once_and_a_client_that_leaves_ends_the_request(gateway, provider):
    before = provider.hang_ups
    provider.plan(CHAT, stream(chunk(content="First"), silence))
    client = http.client.HTTPConnection(gateway.http, timeout=60)
    client.request("POST", "/v1/" + CHAT, json.dumps({**HELLO, "stream": True}))
    with client.getresponse() as response:
        assert any(b"First" in line for line in response)
    client.close()
    until(lambda: provider.hang_ups > before, [gateway])


def test_a_relayed_answer_may_be_larger_than_what_a_stream_keeps(running, provider):
    """The provider writes each piece when the client has the one before, as a slow model does."""
    texts = [letter * 500_000 for letter in "abcdefghijk"]
    received = threading.Semaphore(0)
    parts = []
    for text in texts:
        parts += [chunk(content=text), lambda _: received.acquire(timeout=60)]
    provider.plan(CHAT, stream(*parts, chunk("stop"), DONE))
    client = http.client.HTTPConnection(running[2].http, timeout=60)
    client.request("POST", "/v1/" + CHAT, json.dumps({**HELLO, "stream": True}))
    got = []
    with client.getresponse() as response:
        for line in response:
            assert b'"error"' not in line, line
            if len(line) > len(texts[0]):
                got.append(json.loads(line[len("data: ") :])["choices"][0]["delta"]["content"])
                received.release()
    client.close()
    assert got == texts


# --- failures -------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("error", "code"),
    [
        ({"message": "Too long", "code": "context_length_exceeded"}, "context_length_exceeded"),
        ({"message": "Too long", "type": "exceed_context_size_error"}, "context_length_exceeded"),
        ({"message": "The maximum context length is 8"}, "context_length_exceeded"),
        ({"message": "Too warm"}, "invalid_argument"),
    ],
)
def test_a_prompt_that_is_too_long_has_the_code_that_clients_know(gateway, provider, error, code):
    provider.plan(CHAT, whole(400, {"error": error}))
    refused(chat(gateway), 400, error["message"], f'"code": "{code}"')


def test_429_is_waited_for_within_the_deadline_and_else_passed_on(gateway, provider):
    for route, request in ((CHAT, chat), ("embeddings", lambda g, fields: embed(g, ["a"], fields))):
        assert request(gateway, {})[0] == 200
        fields = {}
        provider.plan(route, whole(429, {"error": {"message": "slow; down"}}, Retry_After=7200))
        refused(request(gateway, fields), 429, "provider mock", "slow; down")
        assert fields["Retry-After"] == "7200"
    provider.plan(CHAT, whole(429, b"", Retry_After=1))
    assert chat(gateway)[0] == 200


def test_a_server_error_is_tried_again_twice(server, provider):
    provider.plan(CHAT, whole(500, b""), whole(503, b""))
    assert chat(server)[0] == 200
    provider.plan(CHAT, *[whole(502, b"Bad\ngateway")] * 3)
    refused(chat(server), 503, "provider mock answers 502: Bad gateway")


VECTOR = {"index": 0, "embedding": [1.0] * DIM}
BROKEN = {
    "no JSON": ("embeddings", whole(200, b"<html>"), 503, "no JSON"),
    "too few": ("embeddings", whole(200, {"data": [VECTOR]}), 503, "vectors"),
    "twice": ("embeddings", whole(200, {"data": [VECTOR, VECTOR]}), 503, "vectors"),
    "zeros": (
        "embeddings",
        whole(200, {"data": [VECTOR, {"embedding": [0] * DIM}]}),
        503,
        "vectors",
    ),
    "infinite": (
        "embeddings",
        whole(200, {"data": [VECTOR, {"embedding": [1e300] * DIM}]}),
        503,
        "vectors",
    ),
    "short": ("embeddings", whole(200, {"data": [VECTOR, {"embedding": [1]}]}), 503, "vectors"),
    "oversized": ("embeddings", stream(*[b" " * (1 << 20)] * 33), 503, "32 MiB"),
    "refused": ("embeddings", whole(400, {"error": {"message": "too long"}}), 400, "too long"),
    "no end": (CHAT, stream(chunk(content="Half")), 503, "without its end"),
    "broken event": (CHAT, stream(b"data: {\n\n"), 503, "no JSON"),
    "endless event": (CHAT, stream(b"data: ", *[b"x" * (1 << 20)] * 9), 503, "8 MiB"),
    "late error": (
        CHAT,
        stream(chunk(content="Half"), {"error": {"message": "GPU lost"}}),
        503,
        "GPU lost",
    ),
    "no answer": (CHAT, whole(200, {"choices": []}), 503, "without an answer"),
    "echoed key": (
        CHAT,
        whole(400, {"error": {"message": f"bad {KEY}, or {KEY[4:22]}!"}}),
        400,
        "bad ***, or ***!",
    ),
    "late key": (CHAT, stream({"error": "x" * 230 + KEY}), 503, "x***"),
    "wrong key": (
        CHAT,
        whole(401, {"error": {"message": f"{KEY[:6]}..{KEY[-4:]}"}}),
        503,
        "does not accept",
    ),
}


@pytest.mark.parametrize("case", BROKEN)
def test_a_bad_reply_is_an_error_without_the_key(server, provider, case):
    route, reply, status, words = BROKEN[case]
    assert embed(server, ["a"])[0] == 200
    # Zeros are the model's fault, and not the texts', if a short text gets them too.
    provider.plan(route, reply, *[whole(200, {"data": [{"embedding": [0]}]})] * (case == "zeros"))
    answer = chat(server) if route == CHAT else embed(server, ["a", "b"])
    refused(answer, status, "provider mock", words)
    assert KEY[:6] not in json.dumps(answer)


def test_a_call_of_a_tool_that_was_not_offered_is_not_translated(server, provider):
    provider.plan(CHAT, stream(chunk(tool_calls=[{"function": {"name": "x", "arguments": "{}"}}])))
    refused(server.call("POST", "/api/chat", {**HELLO, "stream": False}), 503, "no tool")


def test_a_redirect_is_not_followed(server, provider):
    with Provider() as other:
        provider.plan(CHAT, whole(307, b"", Location=f"{other.url}/v1/{CHAT}"))
        refused(chat(server), 503, "redirects are not followed")
        assert not other.requests


# --- collections ----------------------------------------------------------------------------------


def test_an_embedder_that_changes_behind_its_name_is_refused(gateway, provider):
    name = "changed" + gateway.data.name
    make(gateway, name)
    point = {"id": 1, "vector": {"text": "rake", "model": "word-embed"}}
    provider.weights = "second"
    try:
        refused(
            store(gateway, name, "rake"),
            409,
            "word-embed at mock is not the model",
            "shoal embedder start",
        )
        refused(ask(gateway, name), 409, "is not the model")
        refused(gateway.call("PUT", f"/collections/{name}/points", {"points": [point]}), 409)
    finally:
        provider.weights = "first"
    assert gateway.ok("POST", f"/collections/{name}/points/count", {})["count"] == 1
    assert ask(gateway, name)[0] == 200


def send_secrets(server, name, embedder):
    """Uses every route by which texts of a collection reach a model, and returns the statuses."""
    text = {"text": SECRET, "model": embedder}
    question = f"Where is the {SECRET} kept?"
    messages = [{"role": "user", "content": question}]
    points = f"/collections/{name}/points"
    return [
        status
        for status, _ in (
            store(server, name, f"{SECRET} {uuid.uuid4()}"),  # A stored text needs no model.
            ask(server, name, SECRET, effort="thorough"),
            server.call("POST", f"/v1/collections/{name}/ask", {"question": f"Summarize {SECRET}"}),
            server.call("POST", f"/v1/collections/{name}/search", {"text": question}),
            server.call(
                "PUT",
                points + "?wait=true",
                {"points": [{"id": 1, "vector": text, "payload": {"text": SECRET}}]},
            ),
            server.call("POST", points + "/query", {"query": text}),
            server.call("POST", points + "/query/batch", {"searches": [{"query": text}]}),
            server.call("POST", points + "/query/groups", {"query": text, "group_by": "text"}),
            chat(server, model=name, messages=messages),
            server.call(
                "POST",
                "/api/chat",
                {"model": name + ":latest", "messages": messages, "stream": False},
            ),
        )
    ]


def test_local_only_is_refused_where_only_providers_have_models(running, gateway, provider):
    refused(
        gateway.call("PUT", "/v1/collections/never", {"local_only": True}),
        403,
        "local_only",
        "mock",
    )
    name = "vault" + gateway.data.name
    make(gateway, name)
    old = running[1].ok("POST", f"/collections/{name}/snapshots")["name"]
    location = f"file://{running[1].data}/snapshots/{name}/{old}"
    gateway.ok("PATCH", f"/collections/{name}", {"local_only": True})
    assert set(send_secrets(gateway, name, "word-embed")) == {403}
    assert set(send_secrets(gateway, name, "word-embed@mock")) == {403}
    reranked = {"query": [1.0] * DIM, "rerank": {"question": SECRET, "field": "text"}}
    refused(gateway.call("POST", f"/collections/{name}/points/query", reranked), 503, "local_only")
    running[1].ok("PUT", f"/collections/{name}/snapshots/recover", {"location": location})
    assert set(send_secrets(running[1], name, "word-embed")) == {403}
    assert not provider.has_seen(SECRET)


def test_local_only_uses_local_models_whatever_the_defaults_are(tmp_path):
    """The provider also has models with the names of the collection and of the local embedder."""
    local = DOCUMENT_EMBEDDER
    with Provider(
        ["big-chat", "word-embed", "word-rerank", "vault", "vault:latest", local]
    ) as provider:
        spec = f"{provider.url}/v1/,generator=big-chat,embedder=word-embed,reranker=word-rerank"
        with Shoald(tmp_path / "a", roles=ALL_ROLES, env={"SHOALD_PROVIDER": spec}) as server:
            until(
                lambda: any(
                    m["name"] == local and "provider" not in m for m in status_of(server)["models"]
                )
            )
            make(server, "open")
            assert ask(server, "open", effort="thorough")[1]["result"]["place"] == provider.name
            assert "created" in shoal(server, "collection", "create", "vault", "--local-only")
            assert set(send_secrets(server, "vault", local)) == {200}
            backup = shoal(server, "snapshot", "create")
            server.ok("DELETE", "/collections/vault")
            assert "2 collections" in shoal(server, "snapshot", "restore", "latest"), backup
            server.stop()
            server.command[server.command.index(ALL_ROLES)] = "gateway,node,catalog"
            server.start()
            assert server.ok("GET", "/collections/vault")["config"]["embedder"] == local
            until(lambda: status_of(server)["providers"][0]["up"], [server])
            assert set(send_secrets(server, "vault", local)) == {403}
        assert not provider.has_seen(SECRET)


# --- options --------------------------------------------------------------------------------------


def test_providers_that_go_and_come(tmp_path):
    (tmp_path / "key").write_text("first-key\n")
    with Provider(["big-chat"]) as first, Provider(["big-chat"]) as second:
        first.stop()
        second.stop()
        args = [
            "--provider",
            f"{first.url},name=one,generator=big-chat,timeout=1,key-file={tmp_path}/key",
            "--provider",
            f"http://me:pass%20word@{second.name},name=two",
        ]
        with Shoald(tmp_path / "a", args=args) as server:
            refused(chat(server, model="default"), 503, "provider one cannot be reached")
            refused(
                embed(server, ["a"]), 503, "no embedder word-embed is known", "cannot be reached"
            )
            assert [p["up"] for p in status_of(server)["providers"]] == [False, False]

            second.start()
            until(lambda: chat(server)[0] == 200, [server])
            assert chat(server)[1]["place"] == "two" and second.keys == {"Basic bWU6cGFzcyB3b3Jk"}

            (tmp_path / "key").write_text("second-key\n")
            first.models = ["big-chat", "a-embed", "b-embed"]
            first.start()
            until(lambda: embed(server, ["a"], model="a-embed")[0] == 200, [server])
            assert chat(server)[1]["place"] == "one" and "Bearer second-key" in first.keys
            refused(
                embed(server, ["a"], model="default"),
                503,
                "none is the default",
                "embedder=a-embed",
            )
            first.plan(CHAT, silence)
            assert chat(server)[1]["place"] == "two"

            second.requests.clear()
            first.plan(CHAT, stream(chunk(content="Half")))
            refused(chat(server), 503, "without its end")
            assert not second.sent(CHAT)

            second.plan(CHAT, whole(400, b"me:pass word bWU6cGFzcyB3b3Jk"))
            refused(chat(server, model="big-chat@two"), 400, "400: *** ***")
            assert "pass" not in json.dumps(status_of(server)) + server.tail()


def test_tokens_count_in_the_budget_also_when_the_provider_tells_none(tmp_path):
    with Provider(["word-embed"]) as provider:
        args = ["--provider", provider.url, "--limits", "e=embedded_tokens:100/h"]
        with Shoald(tmp_path / "a", args=args) as server:
            assert embed(server, ["a"] * 10, model="default")[1]["usage"]["prompt_tokens"] == 70
            provider.tells_usage = False
            assert embed(server, ["word " * 40])[1]["usage"]["prompt_tokens"] == 50
            refused(embed(server, ["word " * 20]), 429)


@pytest.mark.parametrize(
    ("spec", "words"),
    [
        (f"localhost:1/{KEY}", "must begin with a URL"),
        (f"http://127.0.0.1:1/?key={KEY}", "without a query"),
        (f"http://127.0.0.1:1,key={KEY}", "key-env="),
        (f"http://127.0.0.1:1,key-env={KEY}", "is not set"),
        (f"http://127.0.0.1:1,key-file={KEY}", "cannot be read"),
        (f"http://127.0.0.1:1/?api-version=1&key={KEY}", "without a query"),
        (f"http://127.0.0.1:1,header={KEY}", "give NAME:VALUE"),
        ("http://127.0.0.1:1,batch=0", "batch: give a whole number"),
        ("http://127.0.0.1:1 http://127.0.0.1:1/v1", "tell them apart"),
    ],
)
def test_a_wrong_option_ends_the_start_and_is_not_repeated(tmp_path, spec, words):
    command = Shoald(tmp_path / "a", args=["--provider", spec]).command
    done = subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)
    assert done.returncode != 0 and words in done.stderr and KEY not in done.stderr


@pytest.mark.skipif("SHOAL_EARLIER_SHOALD" not in os.environ, reason="scripts/test_upgrade.sh")
def test_a_gateway_of_an_earlier_release_reaches_no_provider_and_keeps_the_settings(
    running, provider, tmp_path
):
    new = running[1]
    make(new, "mixed")
    new.ok("PATCH", "/collections/mixed", {"local_only": True})
    before = new.ok("GET", "/collections/mixed")["config"]
    old = Shoald(tmp_path / "old", roles="gateway", join=new.nng)
    old.command[0] = os.environ["SHOAL_EARLIER_SHOALD"]
    with old:
        until(lambda: old.call("GET", "/collections/mixed")[0] == 200, [old])
        old.ok("PATCH", "/collections/mixed", {"metadata": {"by": "old"}})
        until(lambda: status_of(old)["models"], [old])  # Until then it searches by words.
        for name in ("word-embed", "word-embed@mock"):
            assert 200 not in send_secrets(old, "mixed", name)
    until(lambda: "metadata" in new.ok("GET", "/collections/mixed")["config"], [new])
    after = new.ok("GET", "/collections/mixed")["config"]
    assert after["local_only"] and after["embedder_config"] == before["embedder_config"]
    assert not provider.has_seen(SECRET)
