"""Measures the check of written answers (docs/reference/answers.md) on replies of real models.

The replies are those to the questions of RAGTruth (Niu and others, 2024, MIT), whose annotators
have marked the hallucinated spans. The file is eval_data/ragtruth_qa.jsonl of
github.com/vectara/FaithJudge. A mock provider replays one faithful and one hallucinating reply to
each question, over its own passages. Every third question is for tuning.
"""

import argparse
import json
import random
import re
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from check_replies import Case, checking_server, replay

REPLY_CHARACTERS_MAX = 1100
# These refer to the prompt of RAGTruth, and claim nothing.
REFERENCE = re.compile(
    r" ?\((?:\w+ )*passages? [^)]*\)|(?:based on|according to)[\w ]* passages?[\w ]*, ?",
    re.IGNORECASE,
)


def draw(row: dict[str, Any]) -> Iterator[tuple[str, list[bool]]]:
    """Yields replies without references, and for each character whether it is hallucinated."""
    by_kind = {}
    for response in random.Random(row["source_id"]).sample(row["responses"], len(row["responses"])):
        text, labels = response["response"], response["labels"]
        dropped = {i for found in REFERENCE.finditer(text) for i in range(*found.span())}
        kept = [i for i in range(len(text)) if i not in dropped]
        reply = "".join(text[i] for i in kept)
        if len(reply) <= REPLY_CHARACTERS_MAX and "passage" not in reply.lower():
            marked = [any(span["start"] <= i < span["end"] for span in labels) for i in kept]
            by_kind[bool(labels)] = reply, marked
    yield from by_kind.values()


def outcomes(reply: str, marked: list[bool], answer: dict[str, Any]) -> Iterator[str]:
    at = 0
    for sentence in answer["sentences"] if answer["generated"] else []:
        begin = reply.index(sentence["text"], at)
        at = begin + len(sentence["text"])
        kind = "hallucinated" if any(marked[begin:at]) else "true"
        yield f"{kind} sentences"
        if sentence["mark"] in ("supported", "calculated"):
            yield f"{kind} sentences confirmed"
    for step in answer["trace"]:
        if step["detail"].startswith("no claim: "):  # It is neither confirmed nor caught.
            said = step["detail"].split(": ", 2)[2]
            begin = reply.index(said)
            kind = "hallucinated" if any(marked[begin : begin + len(said)]) else "true"
            yield from (f"{kind} sentences", f"{kind} sentences taken for no claim")
    kind = "hallucinating" if any(marked) else "faithful"
    yield f"{kind} replies"
    if answer["generated"] and answer["verdict"] == "verified":
        yield f"{kind} replies verified"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("file", type=Path, help="ragtruth_qa.jsonl")
    parser.add_argument("--tuning", action="store_true", help="ask the tuning third instead")
    parser.add_argument("--build", type=Path, default=Path("build"))
    args = parser.parse_args()
    rows = [json.loads(line) for line in args.file.read_text().splitlines()]
    counts: Counter[str] = Counter()
    with checking_server(args.build) as (server, provider):
        for row in (row for i, row in enumerate(rows) if (i % 3 == 0) == args.tuning):
            evidence = re.split(r"passage \d:", row["source"]["passages"])[1:]
            drawn = dict(draw(row))
            case = Case(row["source"]["question"], "web", evidence, {text: text for text in drawn})
            for got in replay(server, provider, case, forms_max=1):
                counts.update(outcomes(got["reply"], drawn[got["reply"]], got["answer"]))
    for name, count in sorted(counts.items()):
        print(f"{name}: {count}")


if __name__ == "__main__":
    main()
