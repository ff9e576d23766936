"""The JavaScript clients: node's own test runner against a server of this test."""

import os
import pathlib
import subprocess

import pytest
from provider import Provider, chunk, stream
from shoald import Shoald, scaled, until

HERE = pathlib.Path(__file__).parent / "js"
PACKAGES = pathlib.Path(os.environ["SHOAL_NPM"])


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with Shoald(tmp_path_factory.mktemp("js") / "data") as running:
        yield running


@pytest.mark.parametrize("suite", ["client", "langchain"])
def test_suite(server, suite):
    run(server, suite)


def test_two_turns_of_vercels_sdk(tmp_path):
    said = stream(chunk(content="The ferry leaves from the north pier."), chunk("stop"),
                  b"data: [DONE]\n\n")
    with Provider(["large", "word-embed"]) as model, Shoald(
            tmp_path / "data", args=["--provider", f"{model.url},context=128000"]) as server:
        until(lambda: server.ok("GET", "/v1/status")["models"], [server])
        server.ok("PUT", "/v1/collections/docs", {})
        server.ok("PATCH", "/collections/docs", {"metadata": {"answer_text": "bare"}})
        server.ok("PUT", "/v1/collections/docs/documents", {"documents": [
            {"id": "ferry.txt", "text": "The ferry leaves from the north pier."}]})
        model.plan("chat/completions", *[said] * 8)
        run(server, "vercel")
        earlier = [[m["content"] for m in body["messages"] if m["role"] == "assistant"]
                   for body in model.sent("chat/completions")]
        assert earlier == [[], ["The ferry leaves from the north pier."]] * 4


def run(server, suite):
    env = {**os.environ, "NODE_PATH": str(PACKAGES / "node_modules"),
           "SHOAL_URL": f"http://{server.http}"}
    done = subprocess.run([PACKAGES / "node/bin/node", "--test", HERE / f"{suite}.cjs"], env=env,
                          capture_output=True, text=True, timeout=scaled(120))
    assert done.returncode == 0, done.stdout + done.stderr
