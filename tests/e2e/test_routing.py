"""What the router remembers and counts: failing places, relayed models, gateways and costs."""

import json
import threading
from decimal import Decimal

import pytest
from provider import Provider, chunk, stream, whole
from shoald import Shoald, processes, until

CHAT = "chat/completions"
DONE = b"data: [DONE]\n\n"
LIMITED = whole(429, {"error": {"message": "slow down"}}, Retry_After=30)
BROKEN = whole(500, {"error": {"message": "broken"}})
SHARED = ["twin", "word-embed", "word-rerank"]
RELAYED = ["renamed:latest", "large:120b-cloud", "unshown:latest"]


class Models(Provider):
    """`faults` has, by model, the reply that takes the place of the usual one. A pause outlasts
    its test, so each test has models of its own."""

    def __init__(self, models):
        super().__init__(models)
        self.faults = {}

    def usual(self, path, body):
        return self.faults.get((body or {}).get("model")) or super().usual(path, body)

    def asked(self, model):
        return sum(path.startswith("/v1/") and (body or {}).get("model") == model
                   for path, body in self.requests)


class Ollama(Models):
    def usual(self, path, body):
        if path != "/api/show":
            return super().usual(path, body)
        if body["model"] == "unshown:latest":
            return whole(502, {"error": "the cloud is away"})
        remote = {"remote_host": "https://cloud.invalid"} if "renamed" in body["model"] else {}
        return whole(200, {"capabilities": ["completion"], **remote})


def alias(server, name, *targets):
    targets = [{"model": t} if isinstance(t, str) else t for t in targets]
    server.ok("PUT", f"/v1/model-aliases/{name}", {"targets": targets})


def chat(server, model, key=None, fields=None):
    body = {"model": model, "messages": [{"role": "user", "content": "Hi"}]}
    headers = {"api-key": key} if key else None
    return server.call("POST", "/v1/" + CHAT, body, headers=headers, fields=fields)


def place(reply):
    assert reply[0] == 200, reply
    return reply[1]["place"]


def tenant(server, name, **settings):
    server.ok("PUT", f"/v1/tenants/{name}", settings)
    return server.ok("POST", f"/v1/tenants/{name}/keys", {})["key"]


def costs(server, name=None):
    rows = server.ok("GET", "/v1/costs")["costs"]
    return sum(Decimal(str(row["cost"])) for row in rows if row["tenant"] == name)


@pytest.fixture(scope="module")
def rig(tmp_path_factory):
    folder = tmp_path_factory.mktemp("routing")
    with Models(["limited", "broken", "resting", "remote", "half", "dear", "unpaid",
                 *SHARED]) as first, \
            Models(["spare", "paid-embed", "next-embed", "paid-rerank", *SHARED]) as second, \
            Ollama(["own:latest", *RELAYED]) as ollama:
        args = ["--zone", "home", "--provider", f"{first.url},name=first", "--provider",
                f"{second.url},name=second", "--provider", f"{ollama.url},name=ollama,zone=home"]
        with Shoald(folder / "a", name="a", args=args) as a, \
                Shoald(folder / "b", name="b", roles="gateway", join=a.nng,
                       args=args[:2]) as b:
            for server in (a, b):
                until(lambda s=server: len(s.ok("GET", "/v1/status")["models"]) == 21, [a, b])
            yield a, b, first, second, ollama


@pytest.mark.parametrize(("model", "fault", "asked"), [("limited", LIMITED, 1),
                                                       ("broken", BROKEN, 3)])
def test_an_alias_goes_on_at_once_and_pauses_what_fails(rig, model, fault, asked):
    a, _, first, _, _ = rig
    alias(a, f"via-{model}", model, "spare")
    first.faults[model] = fault
    assert {place(chat(a, f"via-{model}")) for _ in range(6)} == {"second"}
    assert first.asked(model) == asked
    assert f'model="{model}",outcome="paused"}} {6 - asked}' in a.call("GET", "/metrics")[1]


def test_a_dead_account_is_told_from_a_bad_request(rig):
    a, _, first, _, _ = rig
    refusal = whole(400, {"error": {"message": "The balance is too low."}})
    alias(a, "via-unpaid", "unpaid", "spare")
    first.plan(CHAT, refusal)
    assert chat(a, "via-unpaid")[0] == 400
    first.plan(CHAT, whole(200, {"choices": [{"message": {}, "finish_reason": "error"}]}))
    assert place(chat(a, "via-unpaid")) == "second"
    first.faults["unpaid"] = refusal
    assert {place(chat(a, "via-unpaid")) for _ in range(4)} == {"second"}
    assert 'model="unpaid",outcome="paused"} 2' in a.call("GET", "/metrics")[1]


def test_a_pause_refuses_no_request(rig):
    a, _, first, _, _ = rig
    alias(a, "rested", "resting", "spare")
    alias(a, "narrow", "resting", {"model": "spare", "max_prompt_tokens": 1})
    first.faults["resting"] = LIMITED
    assert place(chat(a, "rested")) == "second"
    first.faults.clear()
    assert place(chat(a, "rested")) == "second"
    body = {"model": "narrow", "messages": [{"role": "user", "content": "Too long for the spare"}]}
    assert place(a.call("POST", "/v1/" + CHAT, body)) == "first"
    assert place(chat(a, "rested")) == "first"


def test_another_gateways_provider_is_asked_once_too(rig):
    _, b, first, _, _ = rig
    alias(b, "far", "remote", "spare")
    first.faults["remote"] = LIMITED
    assert {place(chat(b, "far")) for _ in range(3)} == {"second"}
    assert first.asked("remote") == 1
    alias(b, "far-embed", "word-embed@first", "word-embed@second")
    body = {"model": "far-embed", "input": ["Hi"], "user": "ada"}
    assert b.call("POST", "/v1/embeddings", body)[0] == 200
    first.plan("embeddings", whole(503, {}))
    first.requests.clear()
    assert b.call("POST", "/v1/embeddings", body)[0] == 200
    assert first.sent("embeddings") == [{**body, "model": "word-embed"}]


def test_a_model_of_the_same_name_takes_over_without_an_alias(rig):
    a, _, first, _, _ = rig
    first.faults["twin"] = LIMITED
    assert {place(chat(a, "twin")) for _ in range(4)} == {"second"}
    assert first.asked("twin") == 1


@pytest.mark.parametrize(("model", "path", "body"), [
    ("word-embed", "/v1/embeddings", {"input": "Hi"}),
    ("word-rerank", "/v1/rerank", {"query": "Hi", "documents": ["Hello"]}),
])
def test_aliases_of_embedders_and_rerankers_go_on(rig, model, path, body):
    a, _, first, _, _ = rig
    alias(a, f"any-{model}", f"{model}@first", f"{model}@second")
    body = {**body, "model": f"any-{model}"}
    assert a.call("POST", path, body)[0] == 200
    first.requests.clear()
    first.faults[model] = LIMITED
    assert [a.call("POST", path, body)[0] for _ in range(3)] == [200] * 3
    assert first.asked(model) == 1


def test_a_relayed_model_is_in_no_zone(rig):
    a, b, _, _, ollama = rig
    key = tenant(b, "homely", zones=["home"])
    shown = a.ok("GET", "/v1/status")["models"]
    assert sorted(m["name"] for m in shown if m.get("relayed")) == sorted(RELAYED)
    until(lambda: chat(a, "own", key)[0] == 200, [a])
    for server in (a, b):
        assert place(chat(server, "own", key)) == "ollama"
        listed = server.call("GET", "/v1/models", headers={"api-key": key})[1]["data"]
        assert [m["id"] for m in listed] == ["own:latest"]
    for server, model in zip((a, b, b), RELAYED):
        status, reply = chat(server, model + "@ollama", key)
        assert status == 503 and "to another host" in json.dumps(reply)
        assert ollama.asked(model) == 0
        assert place(chat(server, model)) == "ollama"


def test_a_relayed_model_is_no_default_by_itself(tmp_path):
    with Ollama(RELAYED[:1]) as ollama, \
            Shoald(tmp_path / "a", args=["--provider", ollama.url]) as server:
        status, reply = chat(server, "default")
        assert status == 503 and "only if you name it" in json.dumps(reply)


def test_every_token_of_a_provider_is_in_the_costs(rig):
    a, _, _, second, _ = rig
    for model in ("paid-embed", "next-embed", "paid-rerank"):
        a.ok("PUT", f"/v1/prices/{model}", {"input": 1_000_000})
    second.requests.clear()
    path = "/v1/collections/notes"

    def store(name):
        a.ok("PUT", f"{path}/documents", {"documents": [{"id": name, "text": f"About {name}."}]})

    def owed():
        texts = sum(len(body["input"]) for body in second.sent("embeddings"))
        return 7 * texts + 1000 * len(second.sent("rerank"))

    a.ok("PUT", path, {"embedder": "paid-embed"})
    store("ladders")
    a.ok("POST", f"{path}/embedder", {"action": "start", "model": "next-embed"})
    until(lambda: a.ok("GET", f"{path}/embedder")["state"] == "ready", [a])
    store("sheds")
    body = {"model": "paid-rerank", "query": "Hi", "documents": ["Hello"]}
    assert a.call("POST", "/v1/rerank", body)[0] == 200
    body = {"model": "paid-embed", "input": ["Hi"], "dimensions": 8}
    assert a.call("POST", "/v1/embeddings", body)[0] == 200
    assert len(second.sent("rerank")) == 2  # The first finds the scale of its scores.
    until(lambda: costs(a) == owed(), [a], 10)


def test_a_call_that_fails_over_pays_each_place_at_its_price(rig):
    a, _, first, _, _ = rig
    a.ok("PUT", "/v1/prices/half", {"input": 1_000_000})
    alias(a, "whole", "half", "spare")
    first.faults["half"] = stream({"choices": [], "usage": {"prompt_tokens": 40}})
    assert place(chat(a, "whole", tenant(a, "bob"))) == "second"
    assert costs(a, "bob") == 40


def test_money_that_is_only_reserved_sends_nobody_away_for_long(rig):
    a, _, first, _, _ = rig
    a.ok("PUT", "/v1/prices/dear", {"input": 0, "output": 1000})
    key = tenant(a, "ada", limits="spend=money:0.03/month")
    go_on = threading.Event()
    first.faults["dear"] = stream(lambda _: go_on.wait(60), chunk("stop", content="Hi"), DONE)
    holder = threading.Thread(target=chat, args=(a, "dear", key))
    holder.start()
    fields = {}
    try:
        until(lambda: first.asked("dear"))
        status, reply = chat(a, "dear", key, fields)
    finally:
        go_on.set()
        holder.join()
    assert status == 429 and reply["error"]["message"].endswith("repeat in 1 s")
    assert {name.lower(): value for name, value in fields.items()}["retry-after"] == "1"
    assert chat(a, "dear", key)[0] == 200


def test_a_worker_moves_to_a_gateway_that_it_was_not_told_of(tmp_path):
    def has_worker(gateway):
        return any(w["name"] == "w" and w.get("gateway") in (None, "", "a")
                   for w in gateway.ok("GET", "/v1/fleet")["workers"])

    with processes(tmp_path, 2) as (a, b), \
            Shoald(tmp_path / "w", name="w", roles="generator", join=b.nng, http="off",
                   args=["--models", "off"]) as worker:
        until(lambda: worker.times_logged("generator registered"), [b, worker])
        b.kill()
        until(lambda: worker.times_logged("at another gateway"), [a, worker])
        assert has_worker(a)
