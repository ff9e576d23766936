"""Asks the same questions of the default models, of a language model with a plain prompt, and of
that model in Shoal's loop with tools.

    capable_model.py OUT.jsonl SET.. --ask defaults
    capable_model.py OUT.jsonl SET.. --ask plain --model HuggingFaceTB/SmolLM3-3B
    capable_model.py OUT.jsonl SET.. --ask loop --model HuggingFaceTB/SmolLM3-3B

A SET is a folder as `shoal eval` reads it. Each run adds the missing responses to OUT.jsonl, so it
can be interrupted. It then prints a table of all that the file has, judged by answer_traces.py.
"""

import argparse
import json
import shlex
import statistics
import subprocess
import tempfile
import time
import urllib.request
from concurrent.futures import ThreadPoolExecutor, as_completed
from pathlib import Path

import answer_ask
from answer_set import words_shown
from answer_traces import Line, folder_questions, says
from common import ROOT, read_json_lines

from server import Server

WAYS = ("defaults", "plain", "loop")
WAIT_S = 3600
TOKENS_MAX = 300
REFUSAL = "The documents do not say"
INSTRUCTION = f'Answer briefly from the passages. If they have no answer, reply "{REFUSAL}."'


def post(server: Server, path: str, body: Line, query: str = "") -> Line:
    url = f"{server.http}{path}?timeout={WAIT_S}{query}"
    headers = {"Content-Type": "application/json"}
    request = urllib.request.Request(url, json.dumps(body).encode(), headers)
    with urllib.request.urlopen(request, timeout=WAIT_S) as response:
        return dict(json.load(response))


def ask_plainly(server: Server, path: str, question: str, limit: int) -> Line:
    """One search and one chat, as a user's own pipeline has them. Nothing checks the reply."""
    found = post(server, f"{path}/search", {"text": question, "limit": limit, "rerank": True})
    texts = [words_shown(passage) for passage in found["result"]["passages"]]
    messages = [
        {"role": "system", "content": INSTRUCTION},
        {"role": "user", "content": "\n\n".join([*texts, f"Question: {question}"])},
    ]
    chat = {"model": "default", "messages": messages, "temperature": 0, "max_tokens": TOKENS_MAX}
    reply = post(server, "/v1/chat/completions", chat)
    text = reply["choices"][0]["message"]["content"].strip()
    return {"answer": text, "abstained": text.startswith(REFUSAL), "timings": reply["usage"]}


def ask(server: Server, args: argparse.Namespace, name: str, question: Line) -> Line:
    path = f"/v1/collections/{name}"
    body = {"question": question["question"], "temperature": 0}
    begun = time.monotonic()
    if args.ask == "loop":
        body |= {"effort": "thorough", "limit": args.limit, "max_tokens": TOKENS_MAX}
    if args.ask == "plain":
        response = ask_plainly(server, path, question["question"], args.limit)
    else:
        response = post(server, f"{path}/ask", body, "&trace=true")["result"]
    asked = {"way": args.ask, "set": name, "question": question}
    return asked | {"response": response, "seconds": time.monotonic() - begun}


def ask_missing(server: Server, args: argparse.Namespace) -> None:
    shoal = args.bin / "shoal"
    had = {(x["way"], x["set"], x["question"]["id"]) for x in read_json_lines(args.out)}
    missing = []
    for folder in args.sets:
        name = answer_ask.COLLECTION = folder.name
        questions = list(folder_questions(server, shoal, folder / "questions.jsonl"))[: args.first]
        missing += [(name, q) for q in questions if (args.ask, name, q["id"]) not in had]
    if args.ask == "loop":
        model = Path(args.model).name.lower().removesuffix(".gguf")
        command = ["model", "check", model, "--way", "tools"]
        subprocess.run([shoal, "--url", server.nng, *command], check=True)
    with ThreadPoolExecutor(args.clients) as pool, args.out.open("a", encoding="utf-8") as out:
        # The first question alone brings the instructions into the prompt cache.
        for batch in (missing[:1], missing[1:]):
            asked = [pool.submit(ask, server, args, *one) for one in batch]
            for done in as_completed(asked):
                if done.exception() is None:
                    print(json.dumps(done.result()), file=out, flush=True)
            for done in asked:
                done.result()  # A failure is raised only now, so that the other answers are kept.


def without_notes(response: Line) -> str:
    text = str(response["answer"])
    for note in response.get("notes", []):
        text = text.replace(note, "")
    return text


def print_row(way: str, name: str, lines: list[Line]) -> None:
    given = [x for x in lines if not x["response"]["abstained"]]
    right = [x for x in given if says(x["question"], without_notes(x["response"]))]
    verified = [x for x in given if x["response"].get("verdict") == "verified"]
    tokens = statistics.median(x["response"]["timings"].get("prompt_tokens", 0) for x in lines)
    print(
        f"| {way} | {name} | {len(right)} of {sum(bool(x['question']['answers']) for x in lines)} "
        f"| {len(given) - len(right)} of {len(lines)} "
        f"| {sum(x in right for x in verified)} of {len(verified)} | {tokens:.0f} |"
    )


def print_table(lines: list[Line]) -> None:
    print("| way | set | right | wrong | verified answers that are right | median tokens read |")
    print("|---|---|---|---|---|---|")
    for way in dict.fromkeys(x["way"] for x in lines):
        own = [x for x in lines if x["way"] == way]
        for name in sorted({x["set"] for x in own}):
            print_row(way, name, [x for x in own if x["set"] == name])
        print_row(way, "all", own)


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("out", type=Path)
    parser.add_argument("sets", type=Path, nargs="*")
    parser.add_argument("--ask", choices=WAYS)
    parser.add_argument("--model")
    parser.add_argument("--first", type=int, default=20, help="questions of each set")
    parser.add_argument("--limit", type=int, default=3, help="passages of the first prompt")
    parser.add_argument("--clients", type=int, default=1)
    parser.add_argument("--bin", type=Path, default=ROOT / "build/bin")
    parser.add_argument("--shoald", default="", help="further options of the server")
    args = parser.parse_args()
    if (args.ask in WAYS[1:]) != bool(args.model):
        parser.error("--model goes with --ask plain and --ask loop")
    args.out.touch()
    if args.ask:
        options = (*shlex.split(args.shoald), *(("--model", args.model) if args.model else ()))
        roles = "gateway,node,catalog,generator"
        with (
            tempfile.TemporaryDirectory() as folder,
            Server(args.bin / "shoald", Path(folder) / "data", roles, options) as server,
        ):
            server.wait_models()
            ask_missing(server, args)
    print_table(read_json_lines(args.out))


if __name__ == "__main__":
    main()
