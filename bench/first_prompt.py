#!/usr/bin/env python3
"""Measures how often the evidence of a judged set is in a capable model's first prompt.

    first_prompt.py [--bin build/bin] [--context TOKENS] DATA SOURCE

SOURCE is one of retrieval_sets.py. It is stored in the directory DATA, unless that has it already.
The model is a mock that records its prompts, so this tells nothing about answers.
"""

import argparse
import importlib
import re
import statistics
import sys
from pathlib import Path
from typing import Any

from retrieval_sets import JudgedSet, load

from server import Server


def store(server: Server, judged: JudgedSet) -> None:
    if server.call("GET", f"/collections/{judged.name}/exists")["exists"]:
        return
    server.call("PUT", f"/v1/collections/{judged.name}", {})
    for document in judged.documents:
        server.call("PUT", f"/v1/collections/{judged.name}/documents", {"documents": [document]})


def measure(server: Server, model: Any, judged: JudgedSet, effort: str) -> str:
    """Returns a row of the table. The answer's passages tell the pages of the prompt's."""
    some = every = 0
    sizes = []
    for query in judged.queries:
        model.requests.clear()
        body = {"question": query.text, "effort": effort}
        passages = server.call("POST", f"/v1/collections/{judged.name}/ask", body)["passages"]
        prompts = [sent for sent in model.sent("chat/completions") if "tools" in sent]
        if not prompts:
            continue
        prompt = prompts[0]["messages"][-1]["content"]
        if len(re.findall(r"^\[\d+\] ", prompt, re.MULTILINE)) != len(passages):
            raise SystemExit(f"the answer does not list what the model has read: {query.text}")
        units = {query.unit_of(p) for p in passages}
        units |= {f"{p['document']}#{box['page']}" for p in passages for box in p.get("boxes", [])}
        some += bool(query.relevant & units)
        every += query.relevant <= units
        sizes.append(len(prompt.encode()) / 1000)
    return f"| {effort} | {len(sizes)} | {some} | {every} | {statistics.median(sizes):.0f} KB |"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", type=Path, default=Path("build/bin"))
    parser.add_argument("--context", type=int, default=128000)
    parser.add_argument("data", type=Path)
    parser.add_argument("source", type=Path)
    args = parser.parse_args()
    judged = load(args.source)
    sys.path.append(str(Path(__file__).parents[1] / "tests/e2e"))
    with importlib.import_module("provider").Provider(["large"]) as model:
        options = ("--provider", f"{model.url},generator=large,context={args.context}")
        roles = "gateway,node,catalog,generator"
        with Server(args.bin / "shoald", args.data, roles, options) as server:
            server.wait_models()
            store(server, judged)
            print(f"| of {len(judged.queries)} | asked | some evidence | all | median prompt |")
            for effort in ("auto", "thorough"):
                print(measure(server, model, judged, effort), flush=True)


if __name__ == "__main__":
    main()
