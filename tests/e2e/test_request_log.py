"""What --audit-log and --request-log write down: who, what, status, time and tokens; no secret."""

import json
import os
import pathlib
import signal
import struct
import subprocess
import time
from collections.abc import Iterator
from typing import Any

import pytest
from shoald import ALL_ROLES, BIN, Shoald, scaled

OPERATOR = {"api-key": "operators-key"}
VECTORS = {"vectors": {"size": 2, "distance": "Dot"}}
POINTS = {"points": [{"id": 1, "vector": [1, 2], "payload": {"said": "private words"}}]}


class Log:
    """The lines that a file gets from now on."""

    def __init__(self, path: pathlib.Path) -> None:
        self.path = path
        self.seen = len(path.read_text().splitlines())

    def new(self, count: int) -> list[dict[str, Any]]:
        """Waits for so many: an answer may arrive before its line does."""
        deadline = time.monotonic() + scaled(30)
        while True:
            lines = self.path.read_text().splitlines()[self.seen:]
            if len(lines) >= count or time.monotonic() > deadline:
                break
            time.sleep(0.01)  # polls the progress of another process
        self.seen += len(lines)
        return [json.loads(line) for line in lines]


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Shoald]:
    folder = tmp_path_factory.mktemp("request_log")
    with Shoald(folder / "data", args=[
            "--api-key", OPERATOR["api-key"], "--cluster-secret", "what the processes share",
            "--audit-log", folder / "audit", "--request-log", folder / "requests"]) as started:
        started.ok("PUT", "/collections/notes", VECTORS, headers=OPERATOR)
        started.ok("PUT", "/v1/tenants/ada", headers=OPERATOR)
        yield started


def over_nng(server: Shoald, key: str, *words: str) -> None:
    url = server.nng.replace("tcp://", "shoal://")
    subprocess.run([BIN / "shoal", "--url", url, "--key", key, *words], capture_output=True,
                   check=False, timeout=scaled(60))


def short(line: dict[str, Any]) -> tuple[str, str, str, int]:
    return line["who"], line["method"], line["path"], line["status"]


def test_who_did_what(server: Shoald) -> None:
    audit, requests = Log(server.data.parent / "audit"), Log(server.data.parent / "requests")
    made = server.ok("POST", "/v1/tenants/ada/keys", {"access": "write"}, headers=OPERATOR)
    key = {"api-key": made["key"]}
    ada = f"ada/{made['id']}"
    path = "/collections/notes/points"
    assert server.call("PUT", path + "?wait=true", POINTS, headers=key)[0] == 200
    assert server.call("DELETE", "/collections/notes", headers=key)[0] == 403
    assert server.call("GET", "/collections", headers={"api-key": "guessed-key"})[0] == 401
    assert server.call("GET", "/healthz")[0] == 200
    over_nng(server, made["key"], "--vector", "1,0", "search", "notes")
    over_nng(server, made["key"], "status")
    refused = [(ada, "DELETE", "/collections/notes", 403), ("unknown", "GET", "/collections", 401)]
    told = requests.new(6)
    assert [short(line) for line in told] == [
        ("operator", "POST", "/v1/tenants/ada/keys", 200), (ada, "PUT", path, 200), *refused,
        (ada, "POST", path + "/query", 200), (ada, "GET", "/v1/status", 403)]
    assert [line["from"] for line in told] == ["127.0.0.1"] * 4 + ["nng"] * 2
    assert all(line["ms"] > 0 and line["time"].endswith("Z") for line in told)
    assert [short(line) for line in audit.new(4)] == [
        ("operator", "POST", "/v1/tenants/ada/keys", 200), *refused,
        (ada, "GET", "/v1/status", 403)]
    written = "".join((server.data.parent / name).read_text() for name in ("audit", "requests"))
    for secret in (made["key"], "guessed-key", OPERATOR["api-key"], "private words"):
        assert secret not in written


def test_points_that_come_as_a_message_of_their_own(server: Shoald) -> None:
    requests = Log(server.data.parent / "requests")
    vectors = server.data.parent / "two.fvecs"
    vectors.write_bytes(struct.pack("<iffiff", 2, 1, 0, 2, 0, 1))
    over_nng(server, OPERATOR["api-key"], "import", "notes", str(vectors))
    told = [(*short(line), line["from"]) for line in requests.new(1)]
    assert ("operator", "PUT", "/collections/notes/points", 200, "nng") in told


def test_refusals_do_not_fill_the_disk(server: Shoald) -> None:
    audit = Log(server.data.parent / "audit")
    begun = time.monotonic()
    for _ in range(400):
        assert server.call("GET", "/collections")[0] == 401
    seconds = int(time.monotonic() - begun) + 2  # that it touched
    time.sleep(1)  # the next second has room again
    assert server.call("GET", "/aliases")[0] == 401
    lines = audit.new(1)
    while lines[-1]["path"] != "/aliases":
        more = audit.new(1)
        assert more, "the last refusal got no line"
        lines += more
    assert len(lines[:-1]) <= 100 * seconds
    assert len(lines) + sum(line.get("left_out", 0) for line in lines) == 401


def test_a_renamed_file_is_left_alone_after_sighup(server: Shoald) -> None:
    path = server.data.parent / "requests"
    path.rename(server.data.parent / "old")
    os.kill(server.process.pid, signal.SIGHUP)
    deadline = time.monotonic() + scaled(30)
    while not path.exists():
        assert time.monotonic() < deadline, server.tail()
        time.sleep(0.01)  # polls the progress of another process
    new = Log(path)
    while not new.new(0):  # it exists a moment before it is written to
        assert time.monotonic() < deadline, server.tail()
        server.ok("GET", "/collections", headers=OPERATOR)
    old = Log(server.data.parent / "old")
    server.ok("GET", "/collections", headers=OPERATOR)
    assert new.new(1) and not old.new(0)


def test_tokens(tmp_path: pathlib.Path) -> None:
    options = ["--request-log", tmp_path / "requests"]
    with Shoald(tmp_path / "data", roles=ALL_ROLES, args=options) as server:
        models = server.wait_models()
        requests = Log(tmp_path / "requests")
        told = server.ok("POST", "/v1/embeddings", {"input": "few words"})["usage"]
        chat = {"model": models["generator"], "max_tokens": 3, "stream": False,
                "messages": [{"role": "user", "content": "Say a few words."}]}
        said = server.ok("POST", "/v1/chat/completions", chat, timeout=120)["usage"]
        embedding, chatting = requests.new(2)
        assert embedding["embedded_tokens"] == told["prompt_tokens"] > 0
        assert chatting["prompt_tokens"] == said["prompt_tokens"] > 0
        assert chatting["generated_tokens"] == said["completion_tokens"] > 0
