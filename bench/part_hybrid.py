"""Local, provider and local first on the same questions: right answers, latency, the cost of 1,000
answers, and the bytes that left.

The provider is a second shoald on loopback with a larger model, behind a relay that counts what is
sent to it. It starts anew for each row, so that no row finds another's prompts in its cache.

    part_hybrid.py --provider-model smollm3-3b.gguf --questions 20
"""

from __future__ import annotations

import argparse
import contextlib
import json
import signal
import socket
import socketserver
import statistics
import sys
import tempfile
import threading
import time
import urllib.request
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any

from answer_ask import COLLECTION, Asked, body_of, store
from answer_set import AnswerSet, Question
from answer_table import judge
from common import ROOT, read_json_lines, say
from part_answers import ROLES, SEED, sample

from server import Server


class Forwarder(socketserver.BaseRequestHandler):
    server: Relay

    def handle(self) -> None:
        with contextlib.suppress(OSError), socket.create_connection(self.server.target) as far:
            threading.Thread(target=self.pass_replies, args=(far,), daemon=True).start()
            while data := self.request.recv(1 << 16):
                if not data.startswith(b"GET "):  # These only ask which models there are.
                    self.server.sent += len(data)
                far.sendall(data)
            far.shutdown(socket.SHUT_RDWR)

    def pass_replies(self, far: socket.socket) -> None:
        with contextlib.suppress(OSError):
            while data := far.recv(1 << 16):
                self.request.sendall(data)
            self.request.shutdown(socket.SHUT_RDWR)


class Relay(socketserver.ThreadingTCPServer):
    """Passes connections on to a server, and counts the bytes of the requests."""

    daemon_threads = True

    def __init__(self, target: Server) -> None:
        super().__init__(("127.0.0.1", 0), Forwarder)
        self.sent = 0
        self.target = address_of(target)
        threading.Thread(target=self.serve_forever, daemon=True).start()


@dataclass
class Row:
    policy: str
    questions: int
    right: int
    sent_on: int  # questions of which anything went to the provider
    median_s: float
    mean_s: float
    cost_of_1000: float
    bytes_left: int


def load(folder: Path) -> AnswerSet:
    """Reads a set in the form of `shoal eval`. If it has halves, the one for judging is asked."""
    questions = [
        Question(q["id"], q["question"], q["answers"], "", q.get("half", "judge"))
        for q in read_json_lines(folder / "questions.jsonl")
    ]
    return AnswerSet(folder.name, questions, read_json_lines(folder / "documents.jsonl"))


def address_of(server: Server) -> tuple[str, int]:
    host, port = server.http.removeprefix("http://").split(":")
    return host, int(port)


def default_generator(server: Server) -> str:
    """Has it write one token, so that it is loaded, and returns its name."""
    server.wait_models()
    chat = {"model": "default", "max_tokens": 1, "messages": [{"role": "user", "content": "Hi"}]}
    request = urllib.request.Request(
        f"{server.http}/v1/chat/completions",
        json.dumps(chat).encode(),
        {"Content-Type": "application/json"},
    )
    with urllib.request.urlopen(request, timeout=900) as reply:
        return str(json.load(reply)["model"])


def ask_all(
    server: Server, relay: Relay, policy: str, effort: str, questions: list[Question]
) -> Row:
    seconds, sent, right, cost = [], [], 0, 0.0
    for question in questions:
        body = {"question": question.text, "temperature": 0, "effort": effort, **body_of(question)}
        begin, before = time.monotonic(), relay.sent
        answer = server.call("POST", f"/v1/collections/{COLLECTION}/ask?timeout=800", body)
        seconds.append(time.monotonic() - begin)
        sent.append(relay.sent - before)
        if "No language model has written this" in answer["answer"]:
            raise SystemExit(f"a model has failed, which voids the run: {answer['answer']}")
        verdict = judge(Asked(question, answer))
        right += verdict.good if verdict.answerable else verdict.right
        cost += answer.get("cost", 0)
    return Row(
        policy=policy,
        questions=len(questions),
        right=right,
        sent_on=sum(n > 0 for n in sent),
        median_s=statistics.median(seconds),
        mean_s=statistics.mean(seconds),
        cost_of_1000=cost * 1000 / len(questions),
        bytes_left=sum(sent),
    )


def compare(args: argparse.Namespace, server: Server, provider: Server, relay: Relay) -> list[Row]:
    answers = load(args.set)
    small, large = default_generator(server), default_generator(provider) + "@cloud"
    store(server, args.bin / "shoal", answers)
    questions = sample(args, answers.questions)
    for model, (read, written) in ((small, args.local_price), (large, args.price)):
        server.call("PUT", f"/v1/prices/{model}", {"input": read, "output": written})
        say(f"{model}: {read} and {written} for a million tokens read and written")
    policies: list[tuple[str, str, list[dict[str, Any]]]] = [
        ("local", "auto", [{"model": small}]),
        ("provider", "thorough", [{"model": large}]),
        ("local first", "auto", [{"model": small, "min_confidence": 0.5}, {"model": large}]),
    ]
    rows = []
    for policy, effort, targets in policies:
        if relay.sent > 0 and policy == "local first":
            provider.stop()
            relay.target = address_of(provider.start())
            default_generator(provider)
            await_provider(server)
        server.call("PUT", "/v1/model-aliases/default", {"targets": targets})
        rows.append(ask_all(server, relay, policy, effort, questions))
        show(rows[-1])
    return rows


def await_provider(server: Server) -> None:
    deadline = time.monotonic() + 120
    while not all(p["up"] for p in server.call("GET", "/v1/status")["providers"]):
        if time.monotonic() > deadline:
            raise SystemExit("the provider is not reached after its restart")
        time.sleep(0.5)  # polls the progress of another process


def show(row: Row) -> None:
    say(
        f"{row.policy:12} {row.right} of {row.questions} right; median {row.median_s:.1f} s, "
        f"mean {row.mean_s:.1f} s; {row.cost_of_1000:.4f} for 1,000; "
        f"{row.bytes_left} bytes left, for {row.sent_on} questions"
    )


def measure(args: argparse.Namespace, work: Path) -> list[Row]:
    shoald = args.bin / "shoald"
    local = ("--model", args.local_model) if args.local_model else ()
    with Server(shoald, work / "provider", ROLES, ("--model", args.provider_model)) as provider:
        provider.wait_models()
        with Relay(provider) as relay:
            url = f"http://127.0.0.1:{relay.server_address[1]},name=cloud"
            try:
                with Server(shoald, work / "hybrid", ROLES, ("--provider", url, *local)) as server:
                    return compare(args, server, provider, relay)
            finally:
                relay.shutdown()


def parse(words: list[str] | None = None) -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    add = parser.add_argument
    add("--provider-model", type=Path, required=True, help="the larger model, a GGUF file")
    add("--local-model", type=Path, help="another local generator, a GGUF file")
    add("--price", type=float, nargs=2, default=[0.15, 0.6], help="the provider's: read, written")
    add("--local-price", type=float, nargs=2, default=[0, 0], help="the local generator's")
    add("--set", type=Path, default=ROOT / "bench/answers/sets/notes", help="a folder like this")
    add("--questions", type=int, default=20, help="that the documents answer")
    add("--others", type=int, default=0, help="that they do not answer")
    add("--seed", type=int, default=SEED)
    add("--bin", type=Path, default=ROOT / "build/bin")
    parser.set_defaults(half="judge")
    return parser.parse_args(words)


def run(bench: Any) -> None:
    say("\n== hybrid")
    if bench.args.provider_model is None:
        say("left out: name a larger model with --provider-model")
        return
    words = ["--provider-model", bench.args.provider_model, "--bin", bench.args.bin]
    words += ["--questions", bench.args.answer_questions]
    for row in measure(parse([str(word) for word in words]), bench.work):
        bench.keep("hybrid", **asdict(row))


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # not without stopping the servers
    with tempfile.TemporaryDirectory(prefix="shoal-hybrid-") as scratch:
        measure(parse(), Path(scratch))
