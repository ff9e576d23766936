"""A provider's embedder or reranker reads all of a text, and its reasoning is no answer."""

import json
import subprocess
import threading
import urllib.request

import pytest
from provider import Provider, chunk, stream, vector_of, whole, words_of
from shoald import BIN, Shoald, scaled, until
from test_python_aio import shoal  # noqa: F401

CHAT = "chat/completions"
DONE = b"data: [DONE]\n\n"
LIMIT = 256  # words
FILLER = "The committee met again. " * 200
LADDER = "The ladder is kept behind the green shed."
THOUGHT = "The ladder is kept behind the green shed [1], but let me think about the attic."
EMBEDDERS = ("silent-embed", "strict-embed", "marking-embed")
RERANKERS = ("silent-rerank", "strict-rerank", "marking-rerank")
GENERATORS = ("plain-chat", "opened-chat", "whole-chat", "moody-chat")


def head(text):
    return " ".join(text.split()[:LIMIT])


def says(*pieces, finish="stop"):
    return stream(*(chunk(content=piece) for piece in pieces), chunk(finish), DONE)


class Limited(Provider):
    """It lists no contexts. Beyond the limit a model cuts in silence, as Infinity does, refuses as
    OpenAI does, or marks the text as Shoal 0.6.0 does. Two templates open the reasoning."""

    def usual(self, path, body):
        if path == "/v1/models":
            return whole(200, {"data": [{"id": name} for name in self.models]})
        return super().usual(path, body)

    def read(self, body, texts, member, result_of, spent=0):
        is_long = [spent + len(text.split()) > LIMIT or "endless" in text for text in texts]
        if body["model"].startswith("strict") and any(is_long):
            return whole(400, {"error": {"message": "maximum context length is 256 tokens"}})
        marks = body["model"].startswith("marking")
        items = [
            {"index": i, **result_of(head(text)), "truncated": marks and is_long[i]}
            for i, text in enumerate(texts)
        ]
        return whole(200, {member: items})

    def embeddings(self, body):
        return self.read(body, body["input"], "data", lambda t: {"embedding": vector_of(t, "")})

    def rerank(self, body):
        asked = set(words_of(head(body["query"])))

        def score(text):
            shared = sum(word in asked for word in words_of(text) if word != "the")
            return {"relevance_score": (shared + 0.1) / (shared + 1) - len(asked) / 1000}

        return self.read(body, body["documents"], "results", score, len(body["query"].split()))

    def greet(self, body):
        if body["model"] in ("plain-chat", "moody-chat"):
            return says("OK")
        return self.reason(body, "They want OK.", "OK")

    def completions(self, body):
        return self.reason(body, THOUGHT, LADDER[:-1] + " [1].")

    def reason(self, body, thought, answer):
        if body["model"] == "whole-chat":
            message = {"content": f"{thought}\n</think>\n\n{answer}"}
            return whole(200, {"choices": [{"message": message, "finish_reason": "stop"}]})
        return says(thought, " Yes.\n</th", "ink>\n\n", answer)


@pytest.fixture(scope="module")
def running(tmp_path_factory):
    """The second gateway knows the provider only through the first."""
    folder = tmp_path_factory.mktemp("whole")
    with Limited(EMBEDDERS + RERANKERS + GENERATORS) as provider:
        spec = f"{provider.url},embedder=strict-embed,generator=plain-chat,context=100000"
        with (
            Shoald(folder / "a", name="a", args=["--provider", spec]) as a,
            Shoald(folder / "b", name="b", roles="gateway", join=a.nng) as b,
        ):
            until(lambda: len(b.ok("GET", "/v1/status")["models"]) == len(provider.models), [a, b])
            a.ok("PUT", "/v1/collections/shed")
            documents = [{"id": "a", "text": LADDER}]
            a.ok("PUT", "/v1/collections/shed/documents", {"documents": documents})
            yield provider, a, b


@pytest.fixture
def provider(running):
    running[0].requests.clear()
    return running[0]


@pytest.fixture(params=[1, 2], ids=["direct", "relayed"])
def gateway(running, request):
    return running[request.param]


def dot(a, b):
    return sum(x * y for x, y in zip(a, b, strict=True))


def embed(gateway, model, *texts):
    reply = gateway.ok("POST", "/v1/embeddings", {"model": model, "input": texts})
    assert "truncated" not in str(reply)
    return [item["embedding"] for item in reply["data"]]


def rerank(gateway, model, query, *texts, **more):
    body = {"model": model, "query": query, "documents": texts, **more}
    reply = gateway.ok("POST", "/v2/rerank", body)
    return sorted(reply["results"], key=lambda result: result["index"])


# --- long texts -----------------------------------------------------------------------------------


@pytest.mark.parametrize("model", EMBEDDERS)
def test_the_end_of_a_long_text_is_in_its_vector(gateway, provider, model):
    krill, invoice = "penguins krill " * 40, "invoice march " * 40
    a, b, first, second = embed(gateway, model, krill, invoice, FILLER + krill, FILLER + invoice)
    assert dot(first, a) > dot(second, a) + 0.05 and dot(second, b) > dot(first, b) + 0.05
    provider.requests.clear()
    assert embed(gateway, model, "ladder " * 60) and len(provider.sent("embeddings")) == 1


@pytest.mark.parametrize("model", EMBEDDERS)
def test_a_text_that_just_fits_keeps_its_vector(gateway, model):
    text = "committee " * 200 + "krill " * 30
    plain = vector_of(text, "")
    expected = [x / dot(plain, plain) ** 0.5 for x in plain]
    assert embed(gateway, model, text)[0] == pytest.approx(expected, abs=1e-5)


@pytest.mark.parametrize("model", EMBEDDERS)
def test_ollamas_truncate_is_obeyed(gateway, model):
    body = {"model": model, "input": ["short", FILLER + "krill " * 50, FILLER + "march " * 50]}
    cut = gateway.ok("POST", "/api/embed", {**body, "truncate": True})
    assert cut["truncated"] == 2 and dot(*cut["embeddings"][1:]) > 0.9999
    status, refusal = gateway.call("POST", "/api/embed", {**body, "truncate": False})
    assert status == 400 and "input[1]" in str(refusal)
    assert gateway.ok("POST", "/api/embed", {**body, "input": "short", "truncate": False})


def test_a_request_that_is_passed_through_is_refused_unless_it_asks_for_the_cut(gateway):
    body = {"model": "silent-embed", "input": ["short", FILLER], "input_type": "document"}
    status, refusal = gateway.call("POST", "/v1/embeddings", body)
    assert status == 400 and "input[1]: the input length exceeds" in str(refusal)
    assert len(gateway.ok("POST", "/v1/embeddings", {**body, "truncation": True})["data"]) == 2


def test_each_part_of_a_long_query_has_the_prefix(gateway, provider):
    name = "prefixed" + gateway.data.name
    gateway.ok("PUT", f"/v1/collections/{name}", {"embedder_config": {"query_prefix": "find: "}})
    documents = [{"id": "a", "text": LADDER}]
    gateway.ok("PUT", f"/v1/collections/{name}/documents", {"documents": documents})
    provider.requests.clear()
    found = gateway.ok("POST", f"/v1/collections/{name}/search", {"text": FILLER + "ladder"})
    sent = [text for body in provider.sent("embeddings") for text in body["input"]]
    parts = [text for text in sent if "committee" in text and len(text.split()) <= LIMIT]
    assert "truncated" not in found and parts[-1].endswith("ladder")
    assert all(part.startswith("find: ") for part in parts)


def test_a_short_text_that_a_provider_still_cuts_is_told(running, shoal, tmp_path):  # noqa: F811
    def run(*words):
        return subprocess.run(
            [BIN / "shoal", "--url", url, *words], text=True, capture_output=True, check=True
        ).stderr

    server = running[1]
    url = f"http://{server.http}"
    server.ok("PUT", "/v1/collections/cut", {"embedder": "marking-embed"})
    (tmp_path / "a.md").write_text("An endless text.")
    assert "a.md: the embedder has cut 1 of" in run("ingest", "cut", tmp_path / "a.md")
    assert "has cut it" in run("search", "cut", "endless") and not run("search", "cut", "short")
    body = {"question": "What is endless?", "effort": "quick"}
    assert "too long for the embedder" in str(server.ok("POST", "/v1/collections/cut/ask", body))
    (tmp_path / "c.md").write_text("An endless file.")
    with shoal.open(url) as db:
        with pytest.warns(UserWarning, match="c.md: the embedder has cut 1 of"):
            db["cut"].ingest(tmp_path / "c.md")
        with pytest.warns(UserWarning, match="b: the embedder has cut 1 of"):
            db["cut"].add("endless", ids=["b"])
        with pytest.warns(UserWarning, match="query is too long"):
            db["cut"].search("endless")


@pytest.mark.parametrize("model", RERANKERS)
def test_the_end_of_a_long_document_or_query_counts(gateway, model):
    for query, texts in (
        ("ladder shed", (FILLER + "Nothing.", FILLER + LADDER)),
        (FILLER + "ladder shed", ("Nothing here.", LADDER)),
    ):
        other, answer = rerank(gateway, model, query, *texts)
        assert answer["relevance_score"] > other["relevance_score"] + 0.005
        assert "truncated" not in answer | other


@pytest.mark.parametrize("model", RERANKERS)
@pytest.mark.parametrize("bound", [{"max_tokens_per_doc": 50}, {"max_chunks_per_doc": 2}])
def test_coheres_bounds_are_obeyed(gateway, model, bound):
    short, long = rerank(gateway, model, "ladder shed", LADDER, FILLER + LADDER, **bound)
    assert "truncated" not in short and long["truncated"] and long["relevance_score"] < 0.5


# --- reasoning ------------------------------------------------------------------------------------


def ask(gateway, model):
    gateway.ok("PUT", "/v1/model-aliases/default", {"targets": [{"model": model}]})
    body = {"question": "Where is the ladder kept?", "effort": "thorough"}
    answer = gateway.ok("POST", "/v1/collections/shed/ask", body)
    gateway.ok("DELETE", "/v1/model-aliases/default")
    return answer


def chat(gateway, model, **more):
    body = {"model": model, "messages": [{"role": "user", "content": "Where?"}], "stream": False}
    return gateway.ok("POST", "/api/chat", body | more)["message"]


@pytest.mark.parametrize("model", ["opened-chat", "whole-chat"])
def test_reasoning_before_a_lone_mark_is_no_answer(gateway, provider, model):
    answer = ask(gateway, model)
    assert answer["generated"] and answer["answer"] == LADDER[:-1] + " [1]."
    assert chat(gateway, model)["content"] == answer["answer"]
    shown = chat(gateway, model, think=True)
    assert shown["content"] == answer["answer"] and shown["thinking"].startswith(THOUGHT)
    assert sum(body["model"] == model for body in provider.greetings) == 2


def test_reasoning_that_breaks_off_is_no_answer(gateway, provider):
    provider.plan(CHAT, says(THOUGHT, " And", finish="length"))
    answer = ask(gateway, "opened-chat")
    assert not answer["generated"] and "attic" not in answer["answer"]
    provider.plan(CHAT, says("Here", " it is."))
    assert chat(gateway, "opened-chat")["content"] == "Here it is."


def test_a_model_that_has_reasoned_unannounced_is_held_back_from_then_on(running):
    assert "reasoning as if it were the answer" in str(ask(running[1], "moody-chat")["notes"])
    assert ask(running[1], "moody-chat")["answer"] == LADDER[:-1] + " [1]."


def test_the_first_answer_of_a_model_that_does_not_reason_is_streamed(running, provider):
    is_read = threading.Event()
    waits = []
    pause = lambda _: waits.append(is_read.wait(scaled(30)))
    provider.plan(CHAT, stream(chunk(content="Here"), pause, chunk("stop", content="."), DONE))
    body = {"model": "plain-chat", "messages": [{"role": "user", "content": "Where?"}]}
    url = f"http://{running[1].http}/api/chat"
    with urllib.request.urlopen(url, json.dumps(body).encode(), scaled(60)) as reply:
        assert json.loads(reply.readline())["message"]["content"] == "Here"
        is_read.set()
        assert b'"."' in reply.read() and waits == [True]
