"""Rollouts of language models: how many requests a bad model gets, and whether any request fails.

The models of a mock provider take 5 ms; the new one is good, fails, is slow, or answers wrongly.
Two gateways share the requests. In the last run two real workers have the default generator under
two names, and one of them is killed and started again. The plot is build/bench/rollouts.svg.
"""

from __future__ import annotations

import contextlib
import importlib
import json
import math
import sys
import time
import urllib.error
import urllib.request
from collections.abc import Callable
from pathlib import Path
from typing import Any

from common import ROOT, say

from server import Server

MOCK_S = 0.005
REQUESTS_A_LOOK = 20
REQUESTS_MAX = 100_000
WIDTH, HEIGHT, MARGIN = 720, 300, 56
COLOURS = ("#2060a0", "#c03030", "#d08020", "#8040a0")
# The number of requests so far, and the percentage of them that the new model has had.
Curve = list[tuple[int, float]]


def post(server: Server, path: str, body: dict[str, Any]) -> dict[str, Any] | None:
    """Returns None if the request has failed."""
    request = urllib.request.Request(
        server.http + path, json.dumps(body).encode(), {"Content-Type": "application/json"}
    )
    try:
        with urllib.request.urlopen(request, timeout=120) as reply:
            answer: dict[str, Any] = json.load(reply)
    except urllib.error.HTTPError:
        return None
    return answer


def chat(server: Server) -> bool:
    messages = [{"role": "user", "content": "Hi"}]
    body = {"model": "old-chat", "messages": messages, "max_tokens": 2}
    return post(server, "/v1/chat/completions", body) is not None


def ask(server: Server) -> bool:
    body = {"question": "Where is the ladder kept?", "effort": "thorough"}
    return post(server, "/v1/collections/notes/ask", body) is not None


def drive(bench: Any, name: str, gateways: list[Server], request: Callable[[int], bool]) -> Curve:
    """Sends requests until the rollout has ended."""
    curve: Curve = []
    failed = 0
    for sent in range(REQUESTS_A_LOOK, REQUESTS_MAX, REQUESTS_A_LOOK):
        failed += sum(not request(i) for i in range(sent - REQUESTS_A_LOOK, sent))
        listed: Any = gateways[0].call("GET", "/v1/rollouts")
        record = listed[0]
        counted = record["new_requests"] + record["old_requests"]
        if counted > 0 and (not curve or curve[-1][0] != counted):
            curve.append((counted, 100 * record["new_requests"] / counted))
        if record["state"] != "running":
            break
    gateways[0].call("POST", "/v1/rollouts/rollback", {"model": "new-chat"})
    say(
        f"{name:14} {record['state']:11} {record.get('cause', ''):9}it got "
        f"{record['new_requests']} of {counted} requests ({curve[-1][1]:.1f} %); {failed} failed"
    )
    bench.keep("rollout", name=name, failed=failed, record=record)
    return curve


def run_mocks(bench: Any) -> dict[str, Curve]:
    sys.path.append(str(ROOT / "tests/e2e"))
    mock: Any = importlib.import_module("provider")
    wrong = (mock.chunk(content="Penguins enjoy marmalade [1]."), mock.chunk("stop"))
    cases = {
        "good": (chat, MOCK_S, None),
        "fails": (chat, MOCK_S, mock.whole(400, {"error": {"message": "unknown template"}})),
        "slow": (chat, 10 * MOCK_S, None),
        "wrong answers": (ask, MOCK_S, mock.stream(*wrong, b"data: [DONE]\n\n")),
    }
    provider = mock.Provider(["old-chat", "new-chat", "word-embed", "word-rerank"])
    usual = provider.completions
    models: dict[str, tuple[float, Any]] = {}

    def completions(body: dict[str, Any]) -> Any:
        wait_s, reply = models.get(body["model"], (MOCK_S, None))
        time.sleep(wait_s)
        provider.requests.clear()
        return reply or usual(body)

    provider.completions = completions
    program = bench.args.bin / "shoald"
    options = ("--provider", f"{provider.url},generator=old-chat")
    curves = {}
    judge = (*options, "--models", link_model(bench, "entailment", "judge"))
    roles = "gateway,node,catalog,generator"
    with provider, Server(program, bench.work / "rollout-a", roles, judge) as a:
        join = ("--join", a.nng.replace("shoal://", "tcp://"))
        a.call("PUT", "/v1/collections/notes", {"embedder": "word-embed"})
        document = {"id": "a", "text": "The ladder is kept behind the green shed."}
        a.call("PUT", "/v1/collections/notes/documents", {"documents": [document]})
        with Server(program, bench.work / "rollout-b", "gateway", (*options, *join)) as b:
            for name, (request, wait_s, reply) in cases.items():
                models.clear()
                a.call("POST", "/v1/rollouts", {"model": "new-chat"})
                models["new-chat"] = (wait_s, reply)
                curves[name] = drive(bench, name, [a, b], in_turns(request, [a, b]))
    return curves


def in_turns(request: Callable[[Server], bool], gateways: list[Server]) -> Callable[[int], bool]:
    return lambda turn: request(gateways[turn % len(gateways)])


def link_model(bench: Any, kind: str, *names: str) -> Path:
    """Makes a folder of models that has only the default one of a kind, under these names."""
    models = bench.args.model.parent
    found = next(m for m in json.loads((models / "models.json").read_text()) if m["kind"] == kind)
    folder: Path = bench.work / f"rollout-{kind}"
    folder.mkdir()
    for name in names:
        (folder / f"{name}.gguf").symlink_to(models.resolve() / found["file"])
    listed = [{**found, "name": name, "file": f"{name}.gguf"} for name in names]
    (folder / "models.json").write_text(json.dumps(listed))
    return folder


def run_workers(bench: Any) -> None:
    program = bench.args.bin / "shoald"
    models = link_model(bench, "generator", "old-chat", "new-chat")
    with contextlib.ExitStack() as running:
        gateway = running.enter_context(Server(program, bench.work / "rollout-gateway"))
        options = ("--join", gateway.nng.replace("shoal://", "tcp://"), "--models", models)
        workers = [
            running.enter_context(
                Server(program, bench.work / name, "generator", (*options, "--name", name))
            )
            for name in ("rollout-w1", "rollout-w2")
        ]
        for _ in range(600):
            if chat(gateway):
                break
            time.sleep(0.1)  # The workers are registering.
        body = {"model": "new-chat", "replaces": "old-chat", "share": 50}
        gateway.call("POST", "/v1/rollouts", body)

        def request(turn: int) -> bool:
            if turn == 100:
                workers[0].process.kill()
                workers[0].process.wait()
            if turn == 300:
                workers[0].start()
            return chat(gateway)

        drive(bench, "real workers", [gateway], request)


def plot(curves: dict[str, Curve]) -> str:
    most = max(curve[-1][0] for curve in curves.values())
    top = 5 * (1 + int(max(share for curve in curves.values() for _, share in curve)) // 5)

    def x_at(requests: float) -> float:
        return MARGIN + math.sqrt(requests / most) * (WIDTH - 3 * MARGIN)

    def y_at(share: float) -> float:
        return HEIGHT - MARGIN / 2 - share / top * (HEIGHT - 1.25 * MARGIN)

    lines = [
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{HEIGHT}"',
        ' font-family="sans-serif" font-size="12"><rect width="100%" height="100%" fill="white"/>',
        f'<text x="{MARGIN}" y="18">Share of all requests so far that the new model got</text>',
    ]
    for share in range(0, top + 1, 5):
        y = y_at(share)
        lines.append(f'<path d="M{MARGIN} {y:.0f}H{x_at(most):.0f}" stroke="#ddd"/>')
        lines.append(f'<text x="12" y="{y + 4:.0f}">{share} %</text>')
    for requests in (most // 100, most // 10, most // 3, most):
        lines.append(f'<text x="{x_at(requests) - 12:.0f}" y="{HEIGHT - 10}">{requests}</text>')
    for i, (name, curve) in enumerate(curves.items()):
        points = " ".join(f"{x_at(n):.0f},{y_at(share):.0f}" for n, share in curve)
        x, y = x_at(curve[-1][0]), y_at(curve[-1][1])
        lines.append(f'<polyline points="{points}" fill="none" stroke="{COLOURS[i]}"/>')
        lines.append(f'<circle cx="{x:.0f}" cy="{y:.0f}" r="4" fill="{COLOURS[i]}"/>')
        lines.append(f'<text x="{WIDTH - 100}" y="{50 + 18 * i}" fill="{COLOURS[i]}">{name}</text>')
    return "\n".join([*lines, "</svg>\n"])


def run(bench: Any) -> None:
    picture = bench.args.json.with_name("rollouts.svg")
    picture.parent.mkdir(parents=True, exist_ok=True)
    picture.write_text(plot(run_mocks(bench)))
    run_workers(bench)
