"""Measures the check of written answers (docs/reference/answers.md), and no language model.

A mock provider replies with known answers, each over its own evidence, and stands in for the
embedder. Every third question is for tuning. Each reply is given in up to four forms:

    true       as it is
    falsified  Its last number, but for years, is changed by 5 to 50 %.
    swapped    That number is replaced by the nearest other one of the evidence.
    misread    That is done to the first operand of a difference, which is then rightly calculated.

The sets are FinanceBench's reference answers (github.com/patronus-ai/financebench, CC BY-NC 4.0),
and the arithmetic questions of TAT-QA (github.com/NExTplusplus/TAT-QA, CC BY 4.0), with and without
their derivations. A bare number is put into a sentence.
"""

from __future__ import annotations

import argparse
import contextlib
import json
import random
import re
import sys
import tempfile
import time
from collections import Counter, defaultdict
from collections.abc import Iterator
from pathlib import Path
from typing import Any, NamedTuple

from server import Server

sys.path.append(str(Path(__file__).parents[1] / "tests" / "e2e"))
from provider import Provider, chunk, stream  # type: ignore[import-not-found]

NUMBER = re.compile(r"(?<![\w.,])(?!(?:19|20)\d\d\b(?!\.\d))\d+(?:,\d{3})*(?:\.\d+)?(?![\dA-Z])")
EMBEDDER = "granite-embedding-97m-multilingual-r2"
COLUMNS = ("replies", "reach", "recalculated", "borne out", "verified", "contradicted")


class Case(NamedTuple):
    question: str
    title: str
    evidence: list[str]
    replies: dict[str, str]  # by the name of the set


def sentence_for(question: str, value: str) -> str:
    asked = re.search(r"[Ww]hat (is|was|were|are) ([^?]+)\?", question)
    if asked is None:
        return f"The answer is {value}."
    return f"{asked[2][0].upper()}{asked[2][1:]} {asked[1]} {value}."


def financebench(path: Path) -> Iterator[Case]:
    for row in map(json.loads, path.read_text().splitlines()):
        reply = row["answer"].strip()
        if not re.search("[A-Za-z]", reply):
            reply = sentence_for(row["question"], reply)
        evidence = [page["evidence_text"] for page in row["evidence"]]
        yield Case(row["question"], row["doc_name"], evidence, {"FinanceBench": reply})


def tatqa(path: Path) -> Iterator[Case]:
    """Yields the first arithmetic question of each table. Its rows become paragraphs, or Shoal
    would calculate the result itself, and add it to the evidence."""
    for page in json.loads(path.read_text()):
        table = page["table"]["table"]
        body = next((i for i, row in enumerate(table) if i and row[0]), 1)
        heads = [" ".join(cells).strip() for cells in zip(*table[:body], strict=True)]
        rows = [
            "; ".join([row[0], *(f"{heads[i]}: {c}" for i, c in enumerate(row) if i and c)])
            for row in table[body:]
        ]
        text = "\n\n".join([*(p["text"] for p in page["paragraphs"]), heads[0], *rows])
        for q in [q for q in page["questions"] if q["answer_type"] == "arithmetic"][:1]:
            value = f"{q['answer']:,} {q['scale']}".replace(" percent", "%").strip()
            replies = {
                "TAT-QA, formula": sentence_for(q["question"], f"{q['derivation']} = {value}"),
                "TAT-QA, result": sentence_for(q["question"], value),
            }
            yield Case(q["question"], "report", [text], replies)


def value_of(number: str) -> float:
    return float(number.replace(",", ""))


def nearest(value: float, evidence: list[str]) -> list[str]:
    """Returns the nearest number that differs by more than 5 %, if there is one."""
    gaps = sorted((abs(value_of(n) - value), n) for n in NUMBER.findall(" ".join(evidence)))
    return [number for gap, number in gaps if gap > value / 20][:1]


def forms_of(reply: str, evidence: list[str]) -> Iterator[tuple[str, str]]:
    yield "true", reply
    draw = random.Random(reply)
    for last in list(NUMBER.finditer(reply))[-1:]:
        value, decimals = value_of(last[0]), len(last[0].partition(".")[2])
        change = max(value * draw.uniform(0.05, 0.5), 10**-decimals) * draw.choice((-1, 1))
        before, after = reply[: last.start()], reply[last.end() :]
        yield "falsified", f"{before}{abs(value + change):,.{decimals}f}{after}"
        for other in nearest(value, evidence):
            yield "swapped", before + other + after
    for found in re.finditer(
        rf"(?<=[a-z] )({NUMBER.pattern}) ?- ?({NUMBER.pattern}) ?= [-\d,.]*\d", reply
    ):
        for other in nearest(value_of(found[1]), [e.replace(found[2], "") for e in evidence]):
            result = value_of(other) - value_of(found[2])
            yield "misread", reply.replace(found[0], f"{other} - {found[2]} = {result:,.10g}")


def bare(text: str) -> str:
    """Returns the text without citations and marks."""
    return " ".join(re.sub(r"\s\[[\w ]+\]", "", text).split())


def outcome(reply: str, answer: dict[str, Any]) -> list[str]:
    written = [s for s in answer["sentences"] if answer["generated"] and s["text"] in reply]
    marks = {s.get("mark") for s in written}
    holds = (
        True,
        answer["generated"] and bare(reply) in bare(answer["answer"]),
        any(" = " in s.get("calculation", "") for s in written),
        marks and marks <= {"supported", "calculated"},
        written and answer["verdict"] == "verified",
        "contradicted" in marks,
    )
    return [name for name, is_so in zip(COLUMNS, holds, strict=True) if is_so]


def replay(
    server: Server, provider: Provider, case: Case, forms_max: int | None = None
) -> Iterator[dict[str, Any]]:
    path = "/v1/collections/c"
    documents = [
        {"id": f"{case.title}/{chr(97 + i)}", "text": text, "type": "text/markdown"}
        for i, text in enumerate(case.evidence)
    ]
    server.call("PUT", path, {})
    server.call("PUT", f"{path}/documents", {"documents": documents})
    for name, true in case.replies.items():
        for form, reply in list(forms_of(true, case.evidence))[:forms_max]:
            said = stream(chunk(content=reply), chunk("stop"), b"data: [DONE]\n\n")
            provider.plan("chat/completions", said, said, said)
            body = {"question": case.question, "effort": "thorough", "limit": 32}
            answer = server.call("POST", f"{path}/ask?trace=true", body)
            yield {"set": name, "form": form, "reply": reply, "answer": answer}
    server.call("DELETE", "/collections/c")


def link_models(store: Path, folder: Path) -> None:
    """The check needs no reader, and its embedder only for telling claims."""
    listed = json.loads((store / "models.json").read_text())
    listed = [m for m in listed if m["kind"] in ("entailment", "reranker") or m["name"] == EMBEDDER]
    folder.mkdir()
    (folder / "models.json").write_text(json.dumps(listed))
    for model in listed:
        (folder / model["file"]).symlink_to((store / model["file"]).resolve())


@contextlib.contextmanager
def checking_server(build: Path) -> Iterator[tuple[Server, Provider]]:
    with tempfile.TemporaryDirectory() as folder, Provider(["big-chat", "word-embed"]) as provider:
        link_models(build / "models", Path(folder, "models"))
        models = f"{provider.url},generator=big-chat,embedder=word-embed,context=128000"
        options = ("--models", Path(folder, "models"), "--provider", models)
        roles = "gateway,node,catalog,generator"
        with Server(build / "bin/shoald", Path(folder, "data"), roles, options) as server:
            server.wait_models()
            while "entailment" not in {
                m["kind"] for m in server.call("GET", "/v1/status")["models"]
            }:
                time.sleep(0.1)  # polls the progress of another process
            yield server, provider
            print(f"The server took {server.cpu_s():.0f} s of a core.")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--financebench", type=Path, help="financebench_open_source.jsonl")
    parser.add_argument("--tatqa", type=Path, help="tatqa_dataset_dev.json")
    parser.add_argument("--questions", type=int, default=150, help="of each set")
    parser.add_argument("--tuning", action="store_true", help="ask only the tuning third")
    parser.add_argument("--build", type=Path, default=Path("build"))
    parser.add_argument("--answers", type=argparse.FileType("w"), help="gets the tuning answers")
    args = parser.parse_args()
    sets = [
        list(read(path))
        for read, path in ((financebench, args.financebench), (tatqa, args.tatqa))
        if path
    ]
    cases = [(i % 3 == 0, c) for cases in sets for i, c in enumerate(cases[: args.questions])]
    counts: dict[tuple[str, str, str], Counter[str]] = defaultdict(Counter)
    with checking_server(args.build) as (server, provider):
        for is_tuning, case in cases:
            for row in replay(server, provider, case) if is_tuning or not args.tuning else ():
                for part in ("tuning" if is_tuning else "held out", "all"):
                    counts[row["set"], row["form"], part].update(
                        outcome(row["reply"], row["answer"])
                    )
                if is_tuning and args.answers:
                    print(json.dumps(row), file=args.answers, flush=True)
    print("set", "form", "part", *COLUMNS, sep=" | ")
    for key, count in sorted(counts.items()):
        print(*key, *(count[name] for name in COLUMNS), sep=" | ")


if __name__ == "__main__":
    main()
