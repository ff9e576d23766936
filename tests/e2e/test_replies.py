"""Replies for end users, on every route that chats with a collection. The language model is
scripted, so these tests tell nothing about the quality of answers."""

import json
from collections.abc import Iterator
from typing import Any

import pytest
from provider import Provider
from shoald import Shoald, until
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
