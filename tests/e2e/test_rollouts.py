"""Rollouts of language models, which a mock provider serves."""

import subprocess
import time

import pytest
from provider import Provider, chunk, silence, stream, whole
from shoald import ALL_ROLES, BIN, Shoald, link_models, rounds, until

MODELS = ("old-chat", "new-chat", "newer-chat", "word-embed", "word-rerank")
FAILURE = whole(400, {"error": {"message": "unknown template"}})


class Models(Provider):
    """`faults` has, by model, the reply that takes the place of the usual one."""

    def __init__(self):
        super().__init__(MODELS)
        self.faults = {}

    def completions(self, body):
        return self.faults.get(body["model"]) or super().completions(body)


def says(text, after_s=0.0):
    parts = (chunk(content=text), chunk("stop"), b"data: [DONE]\n\n")
    return stream(lambda _: time.sleep(after_s), *parts)


def chat(server, model="old-chat"):
    body = {"model": model, "messages": [{"role": "user", "content": "Hi"}]}
    return server.ok("POST", "/v1/chat/completions", body)["model"]


def ask(server):
    body = {"question": "Where is the ladder kept?", "effort": "thorough"}
    return server.ok("POST", "/v1/collections/notes/ask", body)


def start(server, model="new-chat", **more):
    return server.ok("POST", "/v1/rollouts", {"model": model, "share": 50, **more})


def rollout(server):
    return server.ok("GET", "/v1/rollouts")[0]


def run_until(server, has_come, request=chat):
    """Sends requests, none of which may fail, until the rollout has come so far."""

    def step():
        for _ in range(10):
            request(server)
        return has_come(rollout(server))

    until(step, [server])
    return rollout(server)


def has_ended(record):
    return record["state"] != "running"


def shoal(server, *words):
    command = [BIN / "shoal", "--url", f"http://{server.http}", "model", *words]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    return done.stdout + done.stderr


@pytest.fixture(scope="module")
def running(tmp_path_factory):
    with Models() as provider:
        args = ["--provider", f"{provider.url},generator=old-chat"]
        with Shoald(tmp_path_factory.mktemp("rollouts") / "a", args=args) as server:
            yield provider, server


@pytest.fixture
def provider(running):
    return running[0]


@pytest.fixture
def server(running):
    yield running[1]
    running[0].faults.clear()
    for record in running[1].ok("GET", "/v1/rollouts"):
        running[1].ok("POST", "/v1/rollouts/rollback", {"model": record["model"]})


def test_a_good_model_takes_over_through_a_restart_and_can_be_taken_back(server):
    assert "running" in shoal(server, "rollout", "new-chat", "--share", "50", "--slower", "100")
    for _ in range(20):  # Of each two requests, a share of 50 % is one.
        assert {chat(server), chat(server)} == {"old-chat", "new-chat"}
    before = run_until(server, lambda record: record["stage"] >= 1)
    server.kill()
    server.start()
    assert rollout(server)["new_requests"] >= before["new_requests"]
    assert run_until(server, has_ended)["state"] == "complete"
    assert {chat(server, name) for name in ("old-chat", "default") * 10} == {"new-chat"}
    assert "has a rollout to new-chat" in shoal(server, "rollout", "old-chat")
    assert start(server, "newer-chat")["replaces"] == "new-chat"
    assert {chat(server) for _ in range(40)} == {"new-chat", "newer-chat"}
    shown = shoal(server, "rollback", "newer-chat")
    assert "new-chat gets its requests again" in shown and "old-chat gets" not in shown
    assert "old-chat gets its requests again" in shoal(server, "rollback", "new-chat")
    assert chat(server) == "old-chat"


def test_a_failing_model_is_rolled_back_and_no_request_fails(server, provider):
    server.ok("PUT", "/v1/model-aliases/talk", {"targets": [{"model": "old-chat"}]})
    start(server, replaces="old-chat")
    provider.faults["new-chat"] = FAILURE
    record = run_until(server, has_ended, lambda server: chat(server, "talk"))
    assert record["cause"] == "errors" and record["new_requests"] < 60
    assert "rolled back (errors)" in shoal(server, "rollouts")
    assert "does not answer" in shoal(server, "rollout", "new-chat")
    server.ok("DELETE", "/v1/model-aliases/talk")


@pytest.mark.parametrize("reply", [
    stream(chunk("stop"), b"data: [DONE]\n\n"),
    stream(chunk("length", content="The answer is"), b"data: [DONE]\n\n"),
    says("the " * 30),
], ids=["empty", "cut", "looping"])
def test_a_model_with_useless_replies_is_rolled_back(server, provider, reply):
    start(server, slower=1000)
    provider.faults["new-chat"] = reply
    provider.requests.clear()
    for _ in range(60):
        body = {"model": "old-chat", "messages": [{"role": "user", "content": "Hi"}]}
        assert server.ok("POST", "/v1/chat/completions", body)["choices"][0]["message"]["content"]
    # The gateway stops offering by its own counts, seconds before they reach the record.
    assert sum(sent["model"] == "new-chat" for sent in provider.sent("chat/completions")) < 20


def test_a_slow_model_is_rolled_back(server, provider):
    start(server, slower=1)
    provider.faults["new-chat"] = says("Hello", after_s=0.05)
    assert run_until(server, has_ended)["cause"] == "speed"


def test_a_silent_model_gives_way_to_the_old_one(server, provider):
    start(server, max_wait_s=1)
    provider.faults["new-chat"] = silence
    until(lambda: chat(server) == "old-chat" and provider.hang_ups > 0, [server])


@pytest.mark.skipif(rounds(True, False), reason="a real model judges each answer")
def test_a_model_with_fewer_verified_answers_is_rolled_back(tmp_path):
    with Models() as provider:
        models = link_models(tmp_path / "models", ["entailment"])
        args = ["--provider", f"{provider.url},generator=old-chat", "--models", models]
        with Shoald(tmp_path / "a", args=args, roles=ALL_ROLES) as server:
            server.ok("PUT", "/v1/collections/notes", {"embedder": "word-embed"})
            document = {"id": "a", "text": "The ladder is kept behind the green shed."}
            server.ok("PUT", "/v1/collections/notes/documents", {"documents": [document]})
            assert [sentence["mark"] for sentence in ask(server)["sentences"]] == ["supported"]
            start(server, slower=1000)
            provider.faults["new-chat"] = says("Penguins enjoy marmalade [1].")
            assert run_until(server, has_ended, ask)["cause"] == "verified"


@pytest.mark.skipif(rounds(True, False), reason="it waits for providers to be found")
def test_a_rollout_waits_for_a_model_that_is_away(tmp_path, provider):
    with Provider(["far-chat"]) as far:
        args = ["--provider", f"{provider.url},generator=old-chat"]
        far_args = ["--provider", far.url]
        with (
            Shoald(tmp_path / "a", args=args) as a,
            Shoald(tmp_path / "b", roles="gateway,node", join=a.nng, args=far_args) as b,
        ):
            until(lambda: "far-chat" in str(a.ok("GET", "/v1/models")), [a, b])
            start(a, "far-chat", replaces="old-chat", slower=1000)
            b.kill()
            until(lambda: "far-chat" not in str(a.ok("GET", "/v1/models")), [a])
            assert {chat(a) for _ in range(100)} == {"old-chat"}
            b.start()
            assert run_until(a, has_ended)["state"] == "complete"
