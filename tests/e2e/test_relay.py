"""What reaches a provider and what comes back: clients' requests, Shoal's own, and long chunks."""

import http.client
import json

import pytest
from provider import Provider, chunk, silence, stream, whole
from shoald import Shoald, until

CHAT = "chat/completions"
DONE = b"data: [DONE]\n\n"
HELLO = [{"role": "user", "content": "Hi"}]
PICTURE = {"type": "image_url", "image_url": {"url": "data:image/png;base64,iVBORw0K"}}
LADDER = "The ladder is kept behind the green shed."
CALL = {
    "id": "c1",
    "type": "function",
    "function": {"name": "tide", "arguments": '{"port":"Holm"}'},
    "extra_content": {"google": {"thought_signature": "c2lnbmVk"}},
}
USAGE = {"prompt_tokens": 9, "completion_tokens": 7, "total_tokens": 16, "details": {"audio": 1}}
MESSAGE = {"role": "assistant", "content": "Yes", "reasoning": "Hm, hm", "tool_calls": [CALL]}
REPLY = {
    "id": "theirs",
    "object": "chat.completion",
    "created": 5,
    "model": "big-chat-2026",
    "choices": [{"index": 0, "message": MESSAGE, "finish_reason": "content_filter", "new": [1]}],
    "usage": USAGE,
    "service_tier": "flex",
}
OURS = {"model": "big-chat", "provider_model": "big-chat-2026", "place": "mock"}


class Strict(Provider):
    """Its embedder refuses texts of over 400 bytes as llama-server does, and one word always."""

    def embeddings(self, body):
        if any(len(text) > 400 for text in body["input"]):
            return whole(500, {"error": {"message": "input is too large to process"}})
        if any("plague" in text for text in body["input"]):
            return whole(400, {"error": {"message": "The filter objects."}})
        if any("firewall" in text for text in body["input"]):
            return whole(403, b"<html>blocked</html>")
        if any("nought" in text for text in body["input"]):
            return whole(200, {"data": [{"embedding": [0, None]} for _ in body["input"]]})
        self.embedded += body["input"]
        return super().embeddings(body)


@pytest.fixture(scope="module")
def running(tmp_path_factory):
    """The second gateway knows the provider only through the first."""
    folder = tmp_path_factory.mktemp("relay")
    with Strict(["big-chat", "picky-chat", "slow-chat", "word-embed"]) as provider:
        provider.embedded = []
        spec = f"{provider.url},name=mock,generator=big-chat,context=100000"
        with (
            Shoald(folder / "a", name="a", args=["--provider", spec]) as a,
            Shoald(folder / "b", name="b", roles="gateway", join=a.nng) as b,
        ):
            until(lambda: len(b.ok("GET", "/v1/status")["models"]) == 4, [a, b])
            a.ok("PUT", "/v1/collections/shed")
            store(a, "shed", a=LADDER)
            yield provider, a, b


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


def store(server, name, skip_errors=False, **texts):
    documents = [{"id": key, "text": text} for key, text in texts.items()]
    body = {"documents": documents, "skip_errors": skip_errors}
    return server.call("PUT", f"/v1/collections/{name}/documents", body)


def events(server, body):
    client = http.client.HTTPConnection(server.http, timeout=60)
    client.request("POST", "/v1/" + CHAT, json.dumps({**body, "stream": True}))
    lines = [line[6:] for line in client.getresponse() if line.startswith(b"data: ")]
    client.close()
    assert lines[-1] == b"[DONE]\n"
    return [json.loads(line) for line in lines[:-1]]


def ask(server, query="", **more):
    body = {"question": "Where is the ladder kept?", "effort": "thorough", **more}
    return server.ok("POST", "/v1/collections/shed/ask" + query, body)


# --- a client's requests --------------------------------------------------------------------------


@pytest.mark.parametrize(
    "members",
    [
        {"temperature": 0.2, "reasoning_effort": "none", "novel": {"a": [1, None]}},
        {"response_format": {"type": "json_schema", "json_schema": {"name": "x", "schema": {}}}},
        {"messages": [{"role": "developer", "content": [PICTURE], "name": "me"}]},
        {"messages": HELLO * 300, "max_completion_tokens": 90000, "n": 3},
        {"tools": [{"type": "custom", "custom": {"name": "sql"}}], "modalities": ["audio"]},
    ],
    ids=["sampling", "schema", "picture", "long", "unknown kinds"],
)
def test_a_chat_passes_as_it_is_in_both_directions(gateway, provider, members):
    provider.plan(CHAT, whole(200, REPLY))
    body = {"model": "big-chat", "messages": HELLO, **members}
    assert gateway.ok("POST", "/v1/" + CHAT, body) == {**REPLY, **OURS}
    assert provider.sent(CHAT) == [body]


def test_a_member_for_another_server_is_left_out_if_it_is_refused(gateway, provider):
    refusals = [whole(400, {"error": f"Unknown: {name}"}) for name in ("keep_alive", "n_predict")]
    provider.plan(CHAT, *refusals, whole(200, REPLY), whole(400, {"error": "Bad seed"}))
    body = {"model": "big-chat", "messages": HELLO, "provider": {"only": ["a"]}, "seed": 1}
    reply = gateway.ok("POST", "/v1/" + CHAT, {**body, "n_predict": 9, "keep_alive": "5m"})
    assert reply["ignored"] == "keep_alive" and provider.sent(CHAT)[-1] == {**body, "max_tokens": 9}
    assert gateway.call("POST", "/v1/" + CHAT, body)[0] == 400


def test_a_call_gets_the_id_the_arguments_and_the_finish_that_it_lacks(server, provider):
    bare = stream(chunk(tool_calls=[{"function": {"name": "time"}}]), chunk("stop"), DONE)
    provider.plan(CHAT, bare, bare)
    body = {"model": "big-chat", "messages": HELLO}
    (choice,) = server.ok("POST", "/v1/" + CHAT, body)["choices"]
    (call,) = choice["message"]["tool_calls"]
    assert call["id"] and call["function"] == {"name": "time", "arguments": "{}"}
    streamed = events(server, body)[-1]["choices"][0]
    assert choice["finish_reason"] == streamed["finish_reason"] == "tool_calls"


def test_a_stream_passes_as_it_is_and_has_no_bound(gateway, provider):
    head = {"id": "theirs", "object": "chat.completion.chunk", "created": 5}
    chunks = [chunk(reasoning_content="Hm"), *[chunk(content=" a")] * 600, chunk("recitation")]
    chunks = [{**head, **one} for one in (*chunks, {"choices": [], "usage": USAGE})]
    body = {"model": "big-chat", "messages": HELLO}
    for options, wanted in (({}, chunks[:-1]), ({"include_usage": True}, chunks)):
        provider.plan(CHAT, stream(*chunks, DONE))
        got = events(gateway, {**body, "stream_options": options})
        assert got == [{**one, "model": "big-chat", "place": "mock"} for one in wanted]
    sent = {**body, "stream": True, "stream_options": {"include_usage": True}}
    assert provider.sent(CHAT) == [sent, sent]


def test_the_client_gets_the_form_that_it_asked_for(server, provider):
    body = {"model": "patient", "messages": HELLO}
    targets = [{"model": "big-chat", "max_wait_s": 50}]
    server.ok("PUT", "/v1/model-aliases/patient", {"targets": targets})
    begun = {**CALL, "index": 0, "function": {"name": "tide", "arguments": '{"port":'}}
    provider.plan(
        CHAT,
        stream(
            chunk(role="assistant", reasoning="Hm,"),
            chunk(role="assistant", reasoning=" hm", content="Ye"),
            chunk(content="s", tool_calls=[begun]),
            chunk(tool_calls=[{"index": 0, "function": {"arguments": '"Holm"}'}}]),
            chunk("tool_calls", tool_calls=[{**CALL, "index": 0, "id": "c2"}]),
            {"choices": [], "usage": USAGE},
            DONE,
        ),
        whole(200, REPLY),
    )
    reply = server.ok("POST", "/v1/" + CHAT, body)
    calls = [{**CALL, "index": 0}, {**CALL, "index": 0, "id": "c2"}]
    assert reply["choices"][0]["message"] == {**MESSAGE, "tool_calls": calls}
    assert reply["usage"] == USAGE and provider.sent(CHAT)[0]["stream"]
    (only,) = events(server, body)
    assert only["choices"][0]["delta"] == {**MESSAGE, "tool_calls": calls[:1]}
    server.ok("DELETE", "/v1/model-aliases/patient")


def test_a_chunk_without_a_word_does_not_end_the_wait_of_an_alias(server, provider):
    targets = [{"model": "slow-chat", "max_wait_s": 1}, {"model": "big-chat"}]
    server.ok("PUT", "/v1/model-aliases/hasty", {"targets": targets})
    provider.plan(CHAT, stream(chunk(role="assistant", content=""), silence))
    got = events(server, {"model": "hasty", "messages": HELLO})
    server.ok("DELETE", "/v1/model-aliases/hasty")
    assert {one["model"] for one in got} == {"big-chat"}


def test_a_budget_bounds_an_answer_that_has_no_bound(server, provider):
    server.ok("PUT", "/v1/tenants/poor", {"limits": "g=generated_tokens:700/day"})
    key = {"api-key": server.ok("POST", "/v1/tenants/poor/keys", {})["key"]}
    provider.plan(CHAT, stream(*[chunk(content="a")] * 900, chunk("stop"), DONE))
    body = {"model": "big-chat", "messages": HELLO}
    choice = server.ok("POST", "/v1/" + CHAT, body, headers=key)["choices"][0]
    assert provider.sent(CHAT) == [{**body, "max_tokens": 700}]
    assert (len(choice["message"]["content"]), choice["finish_reason"]) == (700, "length")
    assert server.call("POST", "/v1/" + CHAT, body, headers=key)[0] == 429


def test_a_collection_refuses_what_only_a_provider_takes(server, provider):
    body = {"model": "shed", "messages": [{"role": "user", "content": [PICTURE]}]}
    status, reply = server.call("POST", "/v1/" + CHAT, body)
    assert status == 501 and "image_url" in reply["error"]["message"] and not provider.sent(CHAT)


def test_other_apis_send_only_what_was_given(gateway, provider):
    thinks = stream(chunk(reasoning="Hm"), chunk(content="Yes"), chunk("content_filter"), DONE)
    provider.plan(CHAT, thinks, thinks)
    messages = [*HELLO * 299, {"role": "user", "content": "Hi", "images": ["iVBORw0K"]}]
    body = {"messages": messages, "think": "low", "options": {"temperature": 1}, "stream": False}
    reply = gateway.ok("POST", "/api/chat", body)
    assert (reply["message"]["thinking"], reply["done_reason"]) == ("Hm", "content_filter")
    picture = {"type": "input_image", "image_url": PICTURE["image_url"]["url"]}
    content = [{"type": "input_text", "text": "Hi"}, picture]
    body = {"input": [*HELLO * 299, {"role": "user", "content": content}], "temperature": 1}
    reply = gateway.ok("POST", "/v1/responses", {**body, "reasoning": {"effort": "low"}})
    assert reply["incomplete_details"] == {"reason": "content_filter"} and "ignored" not in reply
    last = {"role": "user", "content": [{"type": "text", "text": "Hi"}, PICTURE]}
    sent = {"model": "big-chat", "messages": [*HELLO * 299, last], "temperature": 1}
    sent |= {"reasoning_effort": "low", "stream": True, "stream_options": {"include_usage": True}}
    assert provider.sent(CHAT) == [sent, sent]


def test_a_completion_has_16_tokens_unless_it_asks_for_no_bound(server, provider):
    reply = whole(200, {"choices": [{"text": "b", "finish_reason": "stop"}]})
    provider.plan("completions", reply, reply)
    for more, added in (({"echo": True}, {"max_tokens": 16}), ({"n_predict": -1}, {})):
        body = {"model": "big-chat", "prompt": "a", **more}
        assert server.ok("POST", "/v1/completions", body)["choices"][0]["text"] == "b"
        assert provider.sent("completions")[-1] == {**body, **added}


def test_embeddings_pass_with_dimensions_and_other_members(gateway, provider):
    data = [{"object": "embedding", "index": 0, "embedding": [3, 4], "novel": 1}]
    reply = {"data": data, "usage": {"prompt_tokens": 2, "total_tokens": 2}, "id": "theirs"}
    provider.plan("embeddings", *[whole(200, reply)] * 3)
    for more in ({"input": "a", "dimensions": 2}, {"input": [[5, 6]], "input_type": "query"}):
        body = {"model": "word-embed", **more}
        assert gateway.ok("POST", "/v1/embeddings", body) == {**reply, "model": "word-embed"}
        assert provider.sent("embeddings")[-1] == body
    body = {"model": "word-embed", "input": "a", "dimensions": 2}
    assert gateway.ok("POST", "/api/embed", body)["embeddings"] == [[3, 4]]


# --- long chunks ----------------------------------------------------------------------------------


def test_a_chunk_that_is_refused_is_split_and_stops_no_other_document(gateway, provider):
    name = "long" + gateway.data.name
    gateway.ok("PUT", f"/v1/collections/{name}")
    lines = [f"part-{number}.tar has the sum {number**20}." for number in range(700, 714)]
    texts = {
        "long": "\n".join(lines),
        "banned": "The plague came by ship, and it stayed in the town for a year.",
        "titled": "# " + "Heading " * 60 + "\n\nThe rake leans on the wall.",
        "short": LADDER,
    }
    provider.embedded.clear()
    status, reply = store(gateway, name, **texts)
    assert status == 400 and "the document banned" in json.dumps(reply)
    stored = store(gateway, name, skip_errors=True, **texts)[1]["result"]["documents"]
    assert [d["id"] for d in stored if "error" in d] == ["banned"]
    assert "The filter objects" in stored[1]["error"]
    words = " ".join((*lines, "The rake leans on the wall.", LADDER)).split()
    assert set(words) <= set(" ".join(provider.embedded).split())
    found = gateway.ok("POST", f"/v1/collections/{name}/search", {"text": "ladder shed " * 50})
    assert "truncated" not in found and found["passages"][0]["document"] == "short"


def test_a_text_that_is_blocked_or_has_no_vector_stops_no_other_document(server):
    server.ok("PUT", "/v1/collections/odd")
    reply = store(server, "odd", skip_errors=True, a="firewall", b=LADDER, c="nought")[1]
    assert [d["id"] for d in reply["result"]["documents"] if "error" in d] == ["a", "c"]


def test_an_embedder_that_fails_on_everything_is_no_fault_of_a_document(server, provider):
    provider.plan("embeddings", *[whole(500, {"error": "GPU lost"})] * 5)
    assert store(server, "shed", skip_errors=True, b="The rake leans on the wall.")[0] == 503


# --- Shoal's own requests -------------------------------------------------------------------------


def refusal(status, code, **fields):
    return whole(status, {"error": {"message": "No.", "code": code}}, **fields)


@pytest.mark.parametrize(
    ("replies", "cause"),
    [
        ([refusal(429, "insufficient_quota", Retry_After=60)], "insufficient_quota"),
        ([refusal(400, "content_filter")], "content_filter"),
        ([refusal(400, "context_length_exceeded")] * 4, "context_length_exceeded"),
        ([refusal(501, "absent")] * 2, "501"),  # with tools, and without
        ([stream(chunk("stop"), DONE)], "empty text"),
        ([stream(chunk("content_filter"), DONE)], "content filter"),
        ([stream(chunk(content="The ladder is kept"), chunk("length"), DONE)], "limit"),
        ([stream(chunk(content="The ladder"))], "without its end"),
        ([silence], "in time"),
    ],
)
def test_ask_gives_its_own_answer_and_names_the_cause(server, provider, replies, cause):
    provider.plan(CHAT, *replies)
    answer = ask(server, "?timeout=2" if replies == [silence] else "")
    assert not answer["generated"] and answer["answer"].startswith(LADDER)
    assert cause in answer["notes"][0]


def test_sentences_that_were_written_before_a_failure_stand(gateway, provider):
    written = chunk(content="The ladder is kept behind the green shed [1]. It is")
    provider.plan(CHAT, stream(written, {"error": {"message": "GPU lost"}}))
    answer = ask(gateway)
    assert answer["generated"] and "It is" not in answer["answer"]
    assert "incomplete" in answer["notes"][0] and "GPU lost" in answer["notes"][0]


def test_a_bound_holds_for_the_text_and_not_for_thoughts(gateway, provider):
    words = [chunk(content=f" {word}") for word in LADDER.split()] * 30
    thoughts = [chunk(content="<thi"), *[chunk(content="nk> hm")] * 700, chunk(content="</think>")]
    provider.plan(CHAT, *[stream(*thoughts, *words, chunk("stop"), DONE)] * 2)
    answer = ask(gateway, max_tokens=20)
    assert answer["answer"].count(LADDER) == 2 and answer["finish"] == "length"
    messages = [{"role": "user", "content": "Is the ladder kept in the attic, and why?"}]
    body = {"model": "shed", "messages": messages, "max_tokens": 4000}
    gateway.ok("POST", "/v1/" + CHAT, body)
    assert [sent["max_tokens"] - 8192 for sent in provider.sent(CHAT)] == [20, 4000]


def test_a_refusal_that_names_nothing_is_met_by_the_barest_request(server, provider):
    server.ok("PUT", "/v1/model-aliases/default", {"targets": [{"model": "picky-chat"}]})
    provider.plan(CHAT, whole(400, [{"error": {"code": 400, "message": "Invalid argument."}}]))
    assert ask(server)["generated"] and ask(server)["generated"]
    server.ok("DELETE", "/v1/model-aliases/default")
    needed = {"model", "messages", "stream", "tools"}
    first, *later = (set(body) - needed for body in provider.sent(CHAT))
    assert first == {"max_tokens", "temperature", "stream_options"} and later == [set(), set()]
