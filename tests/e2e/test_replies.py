"""Replies for end users, on every route that chats with a collection. The language model is
scripted, so these tests tell nothing about the quality of answers."""

import json
import pathlib
from collections.abc import Iterator
from typing import Any

import pytest
from provider import Provider, whole
from shoald import ALL_ROLES, Shoald, until
from test_access import token
from test_capable import CHAT, calls, says

OPERATOR = {"api-key": "operators-key"}
ROUTES = ["/v1/chat/completions", "/v1/responses", "/api/chat", "/api/generate"]
QUESTION = "How do I get into the café?"
OPENS = "The café opens at six."
DOCUMENTS = {"ada": f"{OPENS} A berth costs 12 euros a night.", "bob": "The café's code is canary."}
OF_ADA = {"must": [{"key": "metadata.owner", "match": {"value": "ada"}}]}


class Rig:
    def __init__(self, server: Shoald, model: Provider) -> None:
        self.server, self.model = server, model

    def call(self, path: str, body: Any, *replies: Any, key: Any = OPERATOR) -> tuple[int, Any]:
        self.model.requests.clear()
        self.model.plan(CHAT, *(says(r) if isinstance(r, str) else r for r in replies))
        status, reply = self.server.call("POST", path, body, headers=key)
        return status, reply

    def chat(self, route: str, said: str, *replies: Any, **more: Any) -> tuple[str, Any]:
        """Returns the text that a user reads, and the whole reply."""
        key = more.pop("key", OPERATOR)
        status, reply = self.call(route, {**request_for(route, said), **more}, *replies, key=key)
        assert status == 200, reply
        if route == "/v1/responses":
            return reply["output"][-1]["content"][0]["text"], reply
        message = reply["choices"][0]["message"] if "choices" in reply else reply.get("message")
        return message["content"] if message else reply["response"], reply

    @property
    def prompts(self) -> str:
        return json.dumps(self.model.sent(CHAT), ensure_ascii=False)


def request_for(route: str, said: str) -> dict[str, Any]:
    forms = {"/v1/responses": {"input": said}, "/api/generate": {"prompt": said}}
    form = forms.get(route, {"messages": [{"role": "user", "content": said}]})
    return {"model": "c", "stream": False, **form}


@pytest.fixture(scope="module")
def rig(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Rig]:
    with Provider(["large", "word-embed"]) as model:
        args = ["--provider", f"{model.url},context=128000", "--api-key", OPERATOR["api-key"]]
        with Shoald(tmp_path_factory.mktemp("replies") / "a", args=args) as server:
            until(lambda: server.ok("GET", "/v1/status", headers=OPERATOR)["models"], [server])
            listed = [{"id": i, "text": t, "metadata": {"owner": i}} for i, t in DOCUMENTS.items()]
            server.ok("PUT", "/v1/collections/c", {}, headers=OPERATOR)
            server.ok("PUT", "/v1/collections/c/documents", {"documents": listed}, headers=OPERATOR)
            yield Rig(server, model)


@pytest.mark.parametrize("route", ROUTES)
def test_a_chat_obeys_its_filter(rig: Rig, route: str) -> None:
    looks = calls(search={"text": "code"}, grep={"pattern": "code"}, read={"document": "bob"})
    rig.chat(route, QUESTION, looks, OPENS)
    assert "canary" in rig.prompts
    text, reply = rig.chat(route, QUESTION, looks, OPENS, filter=OF_ADA)
    assert text.startswith(OPENS) and "ignored" not in reply and len(rig.model.sent(CHAT)) == 2
    assert "canary" not in rig.prompts + json.dumps(reply)
    status, reply = rig.call(route, {**request_for(route, QUESTION), "filter": {"must": 3}})
    assert status == 400 and "filter" in str(reply) and not rig.model.sent(CHAT)


def test_a_filter_without_a_collection_is_named_or_refused(rig: Rig) -> None:
    _, reply = rig.chat("/api/chat", QUESTION, OPENS, model="large", filter="anything")
    assert reply["ignored"] == "filter"
    tools = [{"type": "file_search", "vector_store_ids": ["c"]}]
    status, reply = rig.call("/v1/responses", {"input": "q", "tools": tools, "filter": OF_ADA})
    assert status == 400 and "`filters`" in str(reply)


def spans(text: str, reply: Any) -> list[tuple[str, Any]]:
    return [
        (text[a["start_index"] : a["end_index"]], a.get("number") or a["mark"])
        for a in reply.get("annotations", [])
    ]


@pytest.mark.parametrize("route", ROUTES)
def test_bare_text_has_its_citations_and_marks_beside_it(rig: Rig, route: str) -> None:
    invented = "A **berth** costs 95 euros in `rates[1]`."
    written = f"The café opens at six [1]. {invented}"
    marked, _ = rig.chat(route, QUESTION, written, filter=OF_ADA)
    assert marked.startswith(f"{written} [not confirmed]\n\n[1] ada")
    text, reply = rig.chat(route, QUESTION, written, filter=OF_ADA, answer_text="bare")
    assert text == f"{OPENS} {invented}" and reply["citations"][0]["document"] == "ada"
    assert spans(text, reply) == [(OPENS, 1), (invented, "unsupported")]
    assert reply["notes"][-1].startswith("(Not confirmed")
    if route == "/v1/responses":
        (cited,) = reply["output"][0]["content"][0]["annotations"]
        assert (cited["filename"], cited["index"]) == ("ada", len(OPENS))


def test_a_collection_sets_the_default_and_a_stream_has_the_same_text(rig: Rig) -> None:
    def ask(**more: Any) -> Any:
        body = {"question": QUESTION, "filter": OF_ADA, "effort": "thorough", **more}
        return rig.call("/v1/collections/c/ask", body, f"{OPENS} [1]")[1]

    def set_default(word: str) -> None:
        body = {"metadata": {"answer_text": word}}
        rig.server.ok("PATCH", "/collections/c", body, headers=OPERATOR)

    set_default("bare")
    try:
        events = [json.loads(line[6:]) for line in ask(stream=True).splitlines() if "{" in line]
        assert "".join(e["text"] for e in events if e["type"] == "token") == OPENS
        assert spans(events[-1]["answer"], events[-2]) == [(OPENS, 1)]
        assert ask(answer_text="marked")["result"]["answer"] == f"{OPENS} [1]"
        assert "answer_text" in ask(answer_text="plain")["status"]["error"]
    finally:
        set_default("marked")


def test_a_bare_quote_keeps_the_brackets_of_its_document(rig: Rig) -> None:
    texts = ["The gate opens at nine [1] sharp.", "The tower has ninety steps."]
    listed = [{"id": f"d{i}", "text": text} for i, text in enumerate(texts)]
    rig.server.ok("PUT", "/v1/collections/q", {}, headers=OPERATOR)
    rig.server.ok("PUT", "/v1/collections/q/documents", {"documents": listed}, headers=OPERATOR)
    body = {"question": "When does the gate open? How many steps has the tower?", "effort": "quick"}
    marked = rig.call("/v1/collections/q/ask", body)[1]["result"]
    bare = rig.call("/v1/collections/q/ask", {**body, "answer_text": "bare"})[1]["result"]
    assert marked["answer"].endswith("[2]") and bare["answer"] == "\n\n".join(texts)
    for answer in (marked, bare):
        assert spans(answer["answer"], answer) == [(texts[0], 1), (texts[1], 2)]


TALK = {
    "Hi!": "Hello! How can I help you today?",
    "ok great, bye": "Goodbye, and have a lovely day!",
    "Write a short mail to a guest": "Dear guest,\n\nWe look forward to seeing you.\n\nRegards",
    "Make a table of: ropes 10, sails 42": "| Item | Count |\n|---|---|\n| Ropes | 10 |",
}
INVENTED = {
    "Hi!": "Hello! A berth costs 95 euros a night.",
    "Can I bring my dog?": "Pets are allowed on weekdays.",
    "Thanks!": "You are welcome [1].",
}


def check_claims(rig: Rig) -> None:
    for said, written in TALK.items():
        text, reply = rig.chat("/v1/chat/completions", said, written)
        assert text == written and "citations" not in reply and "annotations" not in reply
    for said, written in INVENTED.items():
        text, reply = rig.chat("/v1/chat/completions", said, written)
        (sentence,) = [span for span, kind in spans(text, reply) if isinstance(kind, str)]
        assert sentence == written.removeprefix("Hello! ")


def test_only_claims_are_marked(rig: Rig) -> None:
    check_claims(rig)


def test_only_claims_are_marked_with_the_default_models(tmp_path: pathlib.Path) -> None:
    with Provider(["large"]) as model:
        args = ["--provider", f"{model.url},generator=large", "--api-key", OPERATOR["api-key"]]
        kinds = ["embedder", "entailment", "reranker"]
        with Shoald(tmp_path / "a", roles=ALL_ROLES, args=args, kinds=kinds) as server:

            def listed() -> str:
                return str(server.ok("GET", "/v1/status", headers=OPERATOR)["models"])

            until(lambda: "entailment" in listed() and "granite" in listed(), [server])
            body = {"documents": [{"id": "ada", "text": DOCUMENTS["ada"]}]}
            server.ok("PUT", "/v1/collections/c", {}, headers=OPERATOR)
            server.ok("PUT", "/v1/collections/c/documents", body, headers=OPERATOR)
            check_claims(Rig(server, model))


def test_json_that_a_message_asks_for_parses(rig: Rig) -> None:
    written = '{"title": "A berth. For 95 euros", "ids": [1]}'
    for sent in (written, f"{written} [1]"):
        text, reply = rig.chat("/v1/chat/completions", "Give the price as JSON", sent)
        assert text == written and (written, "unsupported") in spans(text, reply)


def test_a_collection_answers_in_a_format_or_by_a_forced_tool(rig: Rig) -> None:
    route, written = "/v1/chat/completions", '{"hour": 6}'
    form = {"response_format": {"type": "json_object"}}
    text, reply = rig.chat(route, QUESTION, written, filter=OF_ADA, **form)
    assert text == written and (reply["model"], reply["generator"]) == ("c", "large")
    assert [c["document"] for c in reply["citations"]] == ["ada"] and "not checked" in str(reply)
    assert all(part in rig.prompts for part in (OPENS, QUESTION, "json_object"))
    assert "canary" not in rig.prompts and "filter" not in rig.prompts
    nothing = {"must": [{"key": "metadata.owner", "match": {"value": "eve"}}]}
    assert rig.chat("/api/chat", QUESTION, written, filter=OF_ADA, format="json")[0] == written
    _, reply = rig.chat(route, QUESTION, filter=nothing, **form)
    assert reply["choices"][0]["message"]["refusal"] == "The documents do not say."
    assert not rig.model.sent(CHAT)
    status, reply = rig.call(route, {**request_for(route, QUESTION), **form}, "At six.")
    assert status >= 500 and "no JSON" in str(reply)
    tools = [{"type": "function", "function": {"name": "result"}}]
    _, reply = rig.chat(route, QUESTION, calls(result=written), tools=tools, tool_choice="required")
    assert reply["choices"][0]["message"]["tool_calls"][0]["function"]["arguments"] == written


def test_a_model_reads_all_of_a_long_message(rig: Rig) -> None:
    pasted = " ".join(f"Did guest {n} enjoy the voyage?" for n in range(1000))
    message = f"Answer this mail. {pasted} When does the café open?"
    assert rig.chat("/v1/chat/completions", message, OPENS)[0].startswith(f"{OPENS} [")
    assert message in rig.prompts
    assert max(len(str(body["input"])) for body in rig.model.sent("embeddings")) < 1000
    quick = rig.call("/v1/collections/c/ask", {"question": message, "effort": "quick"})[1]
    assert "beginning and the end" in quick["result"]["answer"]
    assert rig.call("/api/chat", request_for("/api/chat", message * 10))[0] == 400


def test_users_read_no_address_and_no_advice(rig: Rig) -> None:
    refusal = whole(401, {})
    text, reply = rig.chat("/v1/chat/completions", QUESTION, refusal)
    assert "No language model has written this: unavailable" in text
    assert rig.model.name not in text + str(reply["notes"]) and "key-env" not in text
    assert rig.model.name in reply["cause"] and "key-env" in reply["cause"]
    body = {"question": QUESTION, "effort": "thorough", "answer_text": "bare"}
    _, reply = rig.call("/v1/collections/c/ask", body, refusal)
    assert "key-env" in reply["warning"] and "key-env" not in str(reply["result"])


def refer(rig: Rig, item: str, key: Any, model: str = "c") -> tuple[int, Any]:
    items = [{"role": "user", "content": "First"}, {"type": "item_reference", "id": item}]
    body = {"model": model, "input": [*items, {"role": "user", "content": QUESTION}]}
    return rig.call("/v1/responses", body, "Noted.", key=key)


def test_nothing_of_another_tenant_is_filtered_for_or_referred_to(rig: Rig) -> None:
    keys = {}
    rig.server.ok("PUT", "/v1/collections/t", {}, headers=OPERATOR)
    for name, text in DOCUMENTS.items():
        rig.server.ok("PUT", f"/v1/tenants/{name}", {}, headers=OPERATOR)
        grant = {"collections": ["t"]}
        made = rig.server.ok("POST", f"/v1/tenants/{name}/keys", grant, headers=OPERATOR)
        keys[name] = {"api-key": made["key"]}
        body = {"documents": [{"id": name, "text": text}]}
        rig.server.ok("PUT", "/v1/collections/t/documents", body, headers=keys[name])
    wide = {"should": [{"key": "tenant", "match": {"any": ["ada", "bob"]}}]}
    forms: list[dict[str, Any]] = [{"answer_text": "bare"}, {"format": "json"}]
    for form in forms:
        _, reply = rig.chat(
            "/api/chat", QUESTION, "{}", model="t", filter=wide, key=keys["ada"], **form
        )
        assert OPENS in rig.prompts and "canary" not in rig.prompts + json.dumps(reply)
    _, reply = rig.chat("/v1/responses", QUESTION, "Enter canary.", model="t", key=keys["bob"])
    item = reply["output"][0]["id"]
    assert refer(rig, item, keys["bob"], "t")[0] == 200 and "Enter canary." in rig.prompts
    for other, key in ((item, keys["ada"]), ("msg_ffff" + item[8:], keys["bob"]), ("", OPERATOR)):
        status, reply = refer(rig, other, key, "t")
        assert status == 404 and "no stored item" in str(reply) and not rig.model.sent(CHAT)


@pytest.mark.parametrize("form", ["text", "json_object"])
def test_a_reference_ends_with_the_right_to_read_its_documents(rig: Rig, form: str) -> None:
    def allow(reader: str) -> None:
        body = {"documents": [{"id": "d", "text": DOCUMENTS["bob"], "readers": [reader]}]}
        rig.server.ok("PUT", f"/v1/collections/{form}/documents", body, headers=OPERATOR)

    rig.server.ok("PUT", f"/v1/collections/{form}", {}, headers=OPERATOR)
    allow("user:ada")
    key = {"api-key": token({"access": "r", "sub": "ada", "readers": ["user:ada"]})}
    text = {"format": {"type": form}}
    _, first = rig.chat("/v1/responses", QUESTION, '["canary"]', model=form, key=key, text=text)
    status, second = refer(rig, first["output"][0]["id"], key, "large")
    assert status == 200 and "canary" in rig.prompts
    allow("user:bob")
    for reply in (first, second):  # The second has read the document only through the first.
        status, refusal = refer(rig, reply["output"][0]["id"], key, "large")
        assert status == 404 and "no longer read" in str(refusal)
