"""Recency in searches, contexts and answers, with the default models."""

import json
import subprocess
import time

import pytest
from shoald import ALL_ROLES, BIN, Shoald

DAY_S = 86400
QUESTION = "Where does Ada live?"
BY_DATE = {"half_life": 30 * DAY_S, "field": "said at"}
MEMORIES = {
    "lisbon": ("Ada lives in Lisbon.", 400),
    "oslo": ("Ada has moved to Oslo.", 0),
    "bees": ("Ada keeps bees.", 0),
    "tea": ("Ada drinks her tea without sugar.", 0),
    "cat": ("The name of Ada's cat is Turing.", 400),
    **{f"note{n}": (f"Invoice {n} was paid by transfer.", n) for n in range(10)},
}


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    kinds = ("embedder", "reranker", "reader")
    with Shoald(tmp_path_factory.mktemp("recency") / "data", roles=ALL_ROLES, kinds=kinds) as s:
        s.wait_models()
        s.ok("PUT", "/v1/collections/memory", {"shard_number": 2})
        documents = [
            {"id": id, "text": text, "metadata": {"said at": int(time.time()) - days * DAY_S}}
            for id, (text, days) in MEMORIES.items()
        ]
        s.ok("PUT", "/v1/collections/memory/documents", {"documents": documents})
        yield s


def post(server, route, **body):
    return server.ok("POST", f"/v1/collections/memory/{route}", body)


def order(server, text=QUESTION, **body):
    return [p["document"] for p in post(server, "search", text=text, **body)["passages"]]


@pytest.mark.parametrize("rerank", [True, False])
def test_the_newer_of_two_that_fit_comes_first(server, rerank):
    assert order(server, rerank=rerank)[0] == "lisbon"
    assert order(server, rerank=rerank, recency=BY_DATE)[:2] == ["oslo", "lisbon"]


@pytest.mark.parametrize("rerank", [True, False])
def test_a_new_passage_that_does_not_fit_stays_behind(server, rerank):
    assert order(server, "What is Ada's cat called?", rerank=rerank, recency=BY_DATE)[0] == "cat"
    other_words = {"text": "Which pet does she own?", "rerank": rerank}
    assert order(server, **other_words, recency=BY_DATE)[:2] == order(server, **other_words)[:2]


def test_passages_of_one_age_keep_their_order(server):
    found = post(server, "search", text=QUESTION, rerank=False, recency={"half_life": DAY_S * 365})
    assert [p["document"] for p in found["passages"]] == order(server, rerank=False)
    assert all(p["boost"] == pytest.approx(3, abs=0.01) for p in found["passages"])


def test_a_context_has_the_order_and_the_times(server):
    text = post(server, "context", text=QUESTION, rerank=True, recency=BY_DATE)["text"]
    assert text.index("Oslo") < text.index("Lisbon") and "as of: 2" in text
    assert "as of" not in post(server, "context", text=QUESTION)["text"]


def test_an_answer_follows_the_newer_document(server):
    assert "Lisbon" in post(server, "ask", question=QUESTION)["answer"]
    newer = post(server, "ask", question=QUESTION, recency=BY_DATE)["answer"]
    assert "Oslo" in newer and "Lisbon" not in newer


def test_the_command_line_has_it(server):
    words = ["--recency", "30d", "--recency-field", "said at", "--recency-weight", "1.5", "--json"]
    command = [BIN / "shoal", "--url", f"http://{server.http}", "search", "memory", QUESTION]
    printed = subprocess.run([*command, *words], capture_output=True, text=True, check=True).stdout
    best = json.loads(printed)["passages"][0]
    assert best["document"] == "oslo" and best["boost"] == pytest.approx(2.5, abs=0.01)


@pytest.mark.parametrize(("half_life", "is_dated"), [(DAY_S, True), (0, False)])
def test_an_assistant_has_it(server, half_life, is_dated):
    arguments = {"text": QUESTION, "recency": {"half_life": half_life}}
    body = {"jsonrpc": "2.0", "id": 1, "method": "tools/call",
            "params": {"name": "search", "arguments": arguments}}
    result = server.ok("POST", "/mcp?collection=memory", body)
    assert ("boost" in result["structuredContent"]["passages"][0]) == is_dated


@pytest.mark.parametrize("wrong", [{}, 30, {"half_life": 0}, {"half_life": 1, "weight": 11},
                                   {"half_life": 1, "field": ""}, {"half_life": 1, "colour": 1}])
def test_a_wrong_option_is_refused(server, wrong):
    body = {"text": QUESTION, "recency": wrong}
    status, reply = server.call("POST", "/v1/collections/memory/search", body)
    assert status in (400, 422) and "recency" in reply["status"]["error"]


@pytest.mark.parametrize("field", ["siad at", "metadata.said at"])
def test_a_field_that_no_document_has_is_refused(server, field):
    body = {"text": QUESTION, "recency": BY_DATE | {"field": field}}
    status, answer = server.call("POST", "/v1/collections/memory/search", body)
    assert status == 400 and field in answer["status"]["error"]
