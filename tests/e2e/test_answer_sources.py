"""Every front shows the best hits beside an answer. The small models are the real ones."""

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from provider import Provider, chunk, stream
from screen import Shell
from shoald import ALL_ROLES, Shoald, until

ASK = "/v1/collections/c/ask"
PERKS = "- Ferry pass: we pay half\n- Bicycle loan: up to 900 euros\n- Lunch: free on Fridays"
YARD = [
    "The gate opens with the code 4711. " + "It changes after each summer. " * 5 + "Ask then.",
    "Trucks unload at the ramp. " + "The ramp is swept at dawn. " * 10 + "Mind the step.",
    "Smoking is forbidden near the tanks.",
]
FILES = {
    "perks.md": f"# Perks\n\nA few extras:\n\n{PERKS}\n\n## History\n\nRun `hr log` for it.\n",
    "pay.md": "# Pay\n\nSalaries are paid on the 25th of each month.\n",
    "sick.md": "# Illness\n\nSick leave is paid from the 4th day of an absence.\n",
    "keys.md": "# Keys\n\nThe porter hands out the keys.\n",
    "yard.md": "# Yard\n\n" + "\n\n".join(YARD),
    "vpn.md": "# VPN\n\n## Setting up the VPN\n\n1. Install WireGuard.\n2. Load your profile.\n",
}
UNSURE = "Who approves a bicycle loan?"


@pytest.fixture(scope="module")
def model() -> Iterator[Provider]:
    with Provider(["writer", "larger", "capable"]) as provider:
        yield provider


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory, model: Provider) -> Iterator[Shoald]:
    kinds = ["embedder", "reranker", "reader", "entailment"]
    args = ["--provider", f"{model.url},generator=writer,billions=3"]
    folder = tmp_path_factory.mktemp("sources") / "data"
    with Shoald(folder, roles=ALL_ROLES, kinds=kinds, args=args) as running:
        running.wait_models()
        until(lambda: running.ok("GET", "/v1/status")["providers"][0]["up"], [running])
        # With this way it writes no answers.
        running.ok("PUT", "/v1/model-checks/writer", {"way": "none"})
        documents = [{"id": k, "text": v, "type": "text/markdown"} for k, v in FILES.items()]
        running.ok("PUT", "/v1/collections/c", {})
        running.ok("PUT", "/v1/collections/c/documents", {"documents": documents}, timeout=120)
        yield running


def ask(server: Shoald, question: str, **more: object) -> Any:
    return server.ok("POST", ASK, {"question": question, **more}, timeout=120)


def test_low_confidence_is_no_claim_about_the_documents(server: Shoald) -> None:
    answer = ask(server, UNSURE)
    assert answer["abstained"]
    assert answer["answer"].startswith("I am not sure")
    assert answer["sources"][0]["quote"].endswith(f"A few extras:\n\n{PERKS}")
    far = ask(server, "What is the boiling point of tungsten?")
    assert far["answer"].startswith("I am not sure") and far["sources"]
    nothing = {"must": [{"key": "document", "match": {"value": "none"}}]}
    assert ask(server, UNSURE, filter=nothing)["answer"] == "The documents do not say."


def test_a_short_section_is_shown_whole(server: Shoald) -> None:
    answer = ask(server, "Where do trucks unload?")
    assert answer["sources"][0]["quote"].endswith("\n\n".join(YARD))


def test_the_first_event_has_the_three_best_hits(server: Shoald) -> None:
    first = json.loads(ask(server, UNSURE, stream=True).splitlines()[0].removeprefix("data: "))
    found = server.ok("POST", "/v1/collections/c/search", {"text": UNSURE, "rerank": True})
    assert [s["id"] for s in first["sources"]] == [p["id"] for p in found["passages"][:3]]
    assert len(ask(server, UNSURE, limit=1)["sources"]) == 1


def test_answers_to_different_questions_do_not_disagree(server: Shoald) -> None:
    answer = ask(server, "When do I get paid?")
    assert answer["verdict"] != "conflicting"
    assert {s["document"] for s in answer["sources"][:2]} == {"pay.md", "sick.md"}


def test_only_a_terminal_shows_the_sources_while_a_model_writes(
    server: Shoald, model: Provider, tmp_path: Path, request: pytest.FixtureRequest
) -> None:
    shell = Shell(tmp_path)
    command = ["--url", server.nng.replace("tcp", "shoal"), "ask", "c"]
    reply = "The keys the porter hands out."
    server.ok("PUT", "/v1/model-aliases/default", {"targets": [{"model": "larger"}]})
    request.addfinalizer(lambda: server.ok("DELETE", "/v1/model-aliases/default"))
    for run, is_first in (shell.piped, True), (shell.shown, False):
        model.plan("chat/completions", stream(chunk("stop", content=reply), b"data: [DONE]\n\n"))
        text = run(*command, "Who hands out the keys?", "--effort", "thorough").text
        assert (text.index(reply) < text.index("Sources:")) == is_first
        assert (text.count("\n["), text.count("Sources:")) == (1, 1)


def test_a_terminal_has_the_best_passage_in_place_of_the_apology(
    server: Shoald, tmp_path: Path
) -> None:
    shell = Shell(tmp_path)
    command = ["--url", server.nng.replace("tcp", "shoal"), "ask", "c", UNSURE]
    assert "Lunch: free on Fridays" in shell.piped(*command).text.partition("Sources:")[2]
    text = shell.shown(*command).text
    assert text.startswith("perks.md:") and text.count("Lunch: free on Fridays") == 1
    assert "not sure" not in text and "%" not in text


def test_steps_have_no_lone_mark_and_no_weak_source(server: Shoald, tmp_path: Path) -> None:
    shell = Shell(tmp_path)
    command = ["--url", server.nng.replace("tcp", "shoal"), "ask", "c", "How do I set up the VPN?"]
    text = shell.shown(*command).text
    assert "2. Load your profile. [1]\n\n[1] vpn.md:5" in text
    assert "Sources:" not in text
    assert "Sources:" in shell.shown(*command, "--verbose").text


@pytest.mark.parametrize("path", ["/v1/chat/completions", "/api/chat"])
def test_a_chat_ends_with_the_sources(server: Shoald, path: str) -> None:
    body = {"model": "c", "messages": [{"role": "user", "content": UNSURE}], "stream": False}
    reply = server.ok("POST", path, body, timeout=120)
    text = reply.get("choices", [reply])[0]["message"]["content"]
    assert "\n> - Lunch: free on Fridays" in text.partition("\n\nSources:\n\nperks.md")[2]
    assert PERKS in reply["sources"][0]["quote"]


@pytest.mark.parametrize("brief", [True, False])
def test_an_assistant_gets_the_sources(server: Shoald, brief: bool) -> None:
    params = {"name": "ask", "arguments": {"collection": "c", "question": UNSURE, "brief": brief}}
    body = {"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": params}
    text = server.ok("POST", "/mcp", body, timeout=120)["content"][0]["text"]
    assert "Lunch: free on Fridays" in text.partition("source: " if brief else '"sources"')[2]
    assert not brief or text.count("Bicycle loan") == 1


def test_a_model_without_tools_is_asked_whatever_the_relevance(server: Shoald) -> None:
    far = "What is the boiling point of tungsten?"
    assert ask(server, far, model="larger")["model"] == "larger"
    assert ask(server, UNSURE, model="larger")["model"] == "larger"
    assert ask(server, far, model="larger", effort="thorough")["model"] == "larger"
    targets = [{"model": "larger", "min_confidence": 0.5}, {"model": "capable"}]
    server.ok("PUT", "/v1/model-checks/capable", {"way": "tools"})
    server.ok("PUT", "/v1/model-aliases/both", {"targets": targets})
    assert ask(server, far, model="both")["model"] == "capable"


def written(server: Shoald, model: Provider, reply: str) -> Any:
    pieces = [chunk(content=character) for character in reply]
    model.plan("chat/completions", stream(*pieces, chunk("stop"), b"data: [DONE]\n\n"))
    return ask(server, UNSURE, model="larger", effort="thorough")


@pytest.mark.parametrize(
    ("reply", "abstains"),
    [
        ("The documents do not say.\n\nThey only list some extras.", True),
        ('The passage does not mention who approves it. So: "The documents do not say."', True),
        ("The passage does not mention who approves it. A loan is up to 900 euros.", False),
    ],
)
def test_a_refusal_with_an_explanation_is_no_answer(
    server: Shoald, model: Provider, reply: str, abstains: bool
) -> None:
    answer = written(server, model, reply)
    assert answer["abstained"] == abstains
    assert answer["answer"].startswith("I am not sure" if abstains else "The passage")


@pytest.mark.parametrize(("command", "mark"), [("hr log", "[1]"), ("hr lo", "[not confirmed]")])
def test_a_command_is_found_within_a_sentence(
    server: Shoald, model: Provider, command: str, mark: str
) -> None:
    reply = f"Use this command:\n\n```sh\n{command}\n```"
    assert written(server, model, reply)["answer"] == f"{reply}\n{mark}"
