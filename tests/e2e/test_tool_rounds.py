"""A mock provider's model gets its own turn back with the results of its tools."""

from collections.abc import Iterator
from typing import Any

import pytest
import vendors
from provider import Provider, chunk, stream, whole
from shoald import Shoald, until
from test_vendors import HELLO, WEATHER, findings

Rig = tuple[Provider, Shoald]
CHAT = "chat/completions"
MODELS = ["thinker", "forgetful", "streamed", "whole", "proxied"]
CALL = {"id": "c1", "type": "function", "function": {"name": "weather", "arguments": "{}"}}
DEMAND = vendors.refusal("To use function tools, use /v1/responses.", param="reasoning_effort")


@pytest.fixture(scope="module")
def rig(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Rig]:
    """The gateway knows the provider only through another."""
    folder = tmp_path_factory.mktemp("rounds")
    with (
        Provider(MODELS) as provider,
        Shoald(folder / "a", name="a", args=["--provider", provider.url]) as a,
        Shoald(folder / "b", name="b", roles="gateway", join=a.nng) as b,
    ):
        until(lambda: len(b.ok("GET", "/v1/status")["models"]) == len(MODELS), [a, b])
        yield provider, b


def request(model: str, *items: object) -> dict[str, object]:
    tools = [{"type": "function", **WEATHER}]
    return {"model": model, "input": [*HELLO, *items], "tools": tools, "store": False}


def two_rounds(server: Shoald, model: str) -> Any:
    call = server.ok("POST", "/v1/responses", request(model))["output"][0]
    result = {"type": "function_call_output", "call_id": call["call_id"], "output": "rain"}
    return server.ok("POST", "/v1/responses", request(model, call, result))


def test_streamed_reasoning_returns_in_one_piece(rig: Rig) -> None:
    """agno-agi/agno#8794 shows the fragments of OpenRouter."""
    provider, server = rig
    part = {"type": "reasoning.text", "format": "v1", "index": 0}
    sealed = {"type": "reasoning.encrypted", "data": "c2lnbmVk", "index": 0}
    thought = chunk(reasoning_content="hm " * 50, reasoning_details=[{**part, "text": "so "}])
    late = chunk("tool_calls", reasoning_details=[{**part, "signature": "s"}, sealed])
    provider.plan(CHAT, stream(*[thought] * 400, chunk(tool_calls=[CALL]), late))
    two_rounds(server, "thinker")
    _, turn, result = provider.sent(CHAT)[-1]["messages"]
    assert turn["reasoning_content"] == "hm " * 20000
    assert turn["reasoning_details"] == [{**part, "text": "so " * 400, "signature": "s"}, sealed]
    assert turn["tool_calls"] == [CALL] and result["tool_call_id"] == "c1"


def test_reasoning_is_left_out_for_a_model_that_refuses_it(rig: Rig) -> None:
    provider, server = rig
    called = stream(chunk("tool_calls", reasoning="hm", tool_calls=[CALL]))
    provider.plan(CHAT, called, vendors.refusal("property 'reasoning' is unsupported"))
    two_rounds(server, "forgetful")
    assert ["reasoning" in b["messages"][1] for b in provider.sent(CHAT)[-2:]] == [True, False]


@pytest.mark.parametrize("model", ["streamed", "whole"])
def test_tools_go_to_the_route_that_a_refusal_demands(rig: Rig, model: str) -> None:
    provider, server = rig

    def reply(*items: Any, status: str = "completed", **more: object) -> Any:
        usage = {"input_tokens": 90, "output_tokens": 8}
        response = {"status": status, "output": items, "usage": usage, "error": None, **more}
        texts = [part["text"] for item in items for part in item.get("content", ())]
        events = [{"type": "response.output_text.delta", "delta": text} for text in texts]
        events += [{"type": "response.output_item.done", "item": item} for item in items]
        events += [{"type": f"response.{status}", "response": response}]
        return whole(200, response) if model == "whole" else stream(*events)

    thought = {"type": "reasoning", "id": "rs_1", "summary": [], "encrypted_content": "gAAA"}
    call = {"type": "function_call", "call_id": "c1", "name": "weather", "arguments": "{}"}
    text = {"type": "message", "content": [{"type": "output_text", "text": "It rains."}]}
    provider.plan(CHAT, DEMAND)
    provider.plan("responses", reply(thought, call), reply(text))
    answer = two_rounds(server, model)
    assert answer["output"][0]["content"][0]["text"] == "It rains."
    assert answer["usage"]["total_tokens"] == 98
    result = {"type": "function_call_output", "call_id": "c1", "output": "rain"}
    assert provider.sent("responses")[-1] == {
        "model": model,
        "input": [{"type": "message", **HELLO[0]}, thought, call, result],
        "tools": [{"type": "function", **WEATHER, "strict": False}],
        "stream": True,
        "store": False,
        "include": ["reasoning.encrypted_content"],
    }
    failed = reply(status="failed", error={"message": "GPU lost"})
    provider.plan("responses", reply(text, status="incomplete"), failed)
    assert server.ok("POST", "/v1/responses", request(model))["status"] == "incomplete"
    status, refused = server.call("POST", "/v1/responses", request(model))
    assert status == 503 and "GPU lost" in str(refused)


def test_the_refusal_stands_if_the_demanded_route_is_missing(rig: Rig) -> None:
    provider, server = rig
    provider.plan(CHAT, DEMAND, DEMAND)
    status, reply = server.call("POST", "/v1/responses", request("proxied"))
    assert status == 400 and "function tools" in str(reply)


def test_the_check_makes_the_second_round() -> None:
    with vendors.Gemini() as mock:
        mock.call_members = {}  # It still demands the signature.
        found = findings(f"{mock.url}{mock.base},generator=gemini-flash-latest")["tools"]
    assert found["outcome"] == "fails" and "second round" in found["detail"]


def test_ollama_tells_the_context_of_a_loaded_model() -> None:
    with vendors.Ollama() as mock:
        for settings, context in ("loaded", 65536), ("idle", 4096), ("loaded,context=9000", 9000):
            found = findings(f"{mock.url},generator={settings}")["context"]
            assert f"it has {context} tokens" in found["detail"]
