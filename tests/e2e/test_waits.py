"""Requests that wait for one thing hold up no others. The models are those of a mock provider."""

import contextlib
import re
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from provider import Provider
from shoald import Shoald, until
from test_tenant_work import OPERATOR, tenant

DOCUMENTS = "/v1/collections/d"
POINT = {"points": [{"id": 1, "vector": [1, 0]}]}
VECTORS = {"vectors": {"size": 2, "distance": "Dot"}}


class Stalling(Provider):
    """Holds every request with the word "stall" until `goes_on` is set."""

    def __init__(self):
        super().__init__(("word-embed", "big-chat", "small-chat"))
        self.goes_on = threading.Event()
        self.stalled = []

    def usual(self, path, body):
        if "stall" in str(body) and not self.goes_on.is_set():
            self.stalled.append(path)
            self.goes_on.wait()
        return super().usual(path, body)


@pytest.fixture(scope="module")
def rig(tmp_path_factory):
    with Stalling() as provider:
        provider.server.socket.listen(256)
        args = ["--provider", f"{provider.url},embedder=word-embed", "--api-key",
                OPERATOR["api-key"]]
        with Shoald(tmp_path_factory.mktemp("waits") / "data", args=args) as server:
            until(lambda: server.call("PUT", DOCUMENTS, {}, headers=OPERATOR)[0] == 200, [server])
            ok(server, "PUT", f"{DOCUMENTS}/documents", document("first", "The port opens at six."))
            ok(server, "PUT", "/collections/v", VECTORS)
            yield server, provider


def ok(server, *request):
    return server.ok(*request, headers=OPERATOR)


def document(name, text):
    return {"documents": [{"id": name, "text": text}]}


def chat(model, text):
    body = {"model": model, "messages": [{"role": "user", "content": text}], "stream": True}
    return "POST", "/v1/chat/completions", body


def has_begun(server, count):
    """So many requests are under way, beside this one, and none waits for a slot."""
    metrics = ok(server, "GET", "/metrics")
    queued = re.findall(r"(?m)^shoal_http_queue_length\S* (\d+)", metrics)
    return set(queued) == {"0"} and f"shoal_http_requests_in_flight {count + 1}\n" in metrics


@contextlib.contextmanager
def stalled(rig, requests, at_provider):
    server, provider = rig
    provider.goes_on.clear()
    provider.stalled.clear()
    with ThreadPoolExecutor(len(requests)) as pool:
        replies = [pool.submit(ok, server, *request) for request in requests]
        try:
            until(lambda: has_begun(server, len(requests)) and len(provider.stalled) >= at_provider,
                  [server])
            yield
            assert len(provider.stalled) == at_provider and not any(r.done() for r in replies)
        finally:
            provider.goes_on.set()
        for reply in replies:
            reply.result()


def test_searches_and_uploads_queue_for_a_provider_and_others_pass(rig):
    server = rig[0]
    requests = [("POST", f"{DOCUMENTS}/search", {"text": f"stall {n}"}) for n in range(170)]
    requests += [("PUT", f"{DOCUMENTS}/documents", document(str(n), f"Visit stall {n}."))
                 for n in range(30)]
    with stalled(rig, requests, at_provider=32):
        ok(server, "PUT", "/collections/v/points?wait=true", POINT)
        assert "port opens" in str(ok(server, "POST", f"{DOCUMENTS}/grep", {"pattern": "six"}))


def test_chats_with_one_model_leave_threads_to_another(rig):
    with stalled(rig, [chat("big-chat", f"stall {n}") for n in range(120)], at_provider=96):
        assert "Hello" in ok(rig[0], *chat("small-chat", "Good morning"))


def test_keys_change_while_every_slot_computes(rig):
    """It ends the server, and so comes last."""
    server = rig[0]
    key = tenant(server, "ada")
    forever = {"query": "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) "
                        "SELECT count(*) FROM n"}
    with ThreadPoolExecutor(40) as pool:
        for _ in range(40):
            pool.submit(server.call, "POST", f"{DOCUMENTS}/sql", forever, headers=OPERATOR)
        try:
            waiting = 'shoal_http_queue_length{lane="slow"} 24\n'
            until(lambda: waiting in ok(server, "GET", "/metrics"), [server])
            made = ok(server, "GET", "/v1/tenants/ada")["keys"][0]["id"]
            ok(server, "DELETE", f"/v1/tenants/ada/keys/{made}")
            assert server.call("GET", "/collections", headers=key)[0] == 401
            assert '{lane="slow"} 0\n' not in ok(server, "GET", "/metrics")
        finally:
            server.kill()
