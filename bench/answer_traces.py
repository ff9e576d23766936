"""Asks sets of questions with `?trace=true`, keeps the responses, and judges any text by the rule
of its question.

    answer_traces.py OUT.jsonl FOLDER.. [--half tune|judge] [--sets NAME..] [--data DIR]

A FOLDER has a folder for each set, with documents.jsonl and questions.jsonl as `shoal eval` reads
them; answer_sources.py makes such folders. In those of answers/folders/, documents.jsonl names
files of packages instead (answer_documents.py). With --half, that half of the sets `qa` and
`everyday` of part_answers.py is asked too. With --shoald "--provider URL,generator=NAME", the
language model is that provider's.
With --points, the questions are those of each points.jsonl, in the sets summary, comparison, list.
With --follow-ups, they are those of each follow_ups.jsonl, in a set for each of their kinds.
With --own-answers, the earlier turns of a conversation are answered by Shoal, as in a chat.
With --search, passages are only searched for, without a reranker.
With --among, all sets share one collection, which also has the files of that folder.
"""

from __future__ import annotations

import argparse
import json
import math
import re
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import answer_ask
import calibration
import part_answers
from answer_documents import fetch_missing
from answer_judge import is_right, words_of
from common import ROOT, read_json_lines

from server import Server

Line = dict[str, Any]

# An answer is right if it has this share of the words of a sentence that the labellers marked.
EVIDENCE_SHARE = 0.7
# It is right by a reference answer if they share so many words, which are half of either's.
REFERENCE_WORDS = 3
QA_QUESTIONS, QA_WITHOUT_ANSWER = 80, 50
SMALL_WORDS = frozenset(
    words_of(
        "of to in on at by for from with and or but as is are was were be been it its this that "
        "these those you your we our they their he she his her i my not no do does did can may "
        "will would should have has had if so than then there which who what when where how also "
        "such any all more other about into documents say"
    )
)


def stems(text: str) -> set[str]:
    return {word[:5] for word in words_of(re.sub(r"\[\d+\]", "", text)) if word not in SMALL_WORDS}


def share_said(question: Line, text: str) -> float:
    """The share of the question's accepted texts that stand in the text."""
    answers = question["answers"]
    return sum(is_right(text, [answer]) for answer in answers) / max(1, len(answers))


def says(question: Line, text: str) -> bool:
    """Whether the text is a right answer."""
    rule, answers = question.get("judge", "any"), question["answers"]
    if not answers:
        return False
    if rule == "yes-no":
        return re.match(rf"{answers[0]}[.,]", text, re.IGNORECASE) is not None
    if rule == "most":
        return share_said(question, text) >= 0.5
    if rule == "number":
        wanted = abs(float(answers[0]))
        numbers = [float(n) for n in re.findall(r"\d+(?:\.\d+)?", text.replace(",", ""))]
        return any(abs(n - wanted) < 0.006 or abs(n - 100 * wanted) < 0.6 > wanted for n in numbers)
    if rule == "evidence":
        return any(
            len(stems(text) & marked) >= EVIDENCE_SHARE * len(marked)
            for marked in map(stems, question["evidence"])
        )
    if rule == "reference":
        asked = stems(question["messages"][-1]["content"])
        said, reference = stems(text) - asked, stems(answers[0]) - asked
        return len(said & reference) >= max(REFERENCE_WORDS, min(len(said), len(reference)) / 2)
    # That rule reads a whole date as one word, in which it would not find the year.
    return any(
        is_right(form, [answers] if rule == "all" else answers)
        for form in (text, re.sub(r"\b(\d{4})\b", r"; \1", text))
    )


@dataclass
class Traced:
    set: str
    question: Line
    response: Line

    @property
    def readings(self) -> list[list[Line]]:
        """The candidates for the question, and then those of each second try."""
        steps = [s for s in self.response["trace"] if s["step"] not in ("write", "points")]
        return [step["candidates"] for step in steps if step.get("candidates")]

    def weighed_in(self, name: str) -> list[Line]:
        """The candidates of the step "write" or "points"."""
        steps = [step for step in self.response["trace"] if step["step"] == name]
        return [c for step in steps for c in step.get("candidates", [])]

    @property
    def candidates(self) -> list[Line]:
        """Those that the answer was chosen from."""
        return [c for reading in self.readings for c in reading]


def read_traces(path: Path) -> list[Traced]:
    return [Traced(**line) for line in read_json_lines(path)]


def own_questions(server: Server, args: argparse.Namespace, name: str) -> Iterator[Line]:
    """Stores a set of part_answers.py, and yields its questions."""
    options = part_answers.parse(["--half", args.half, "--qa", str(args.qa)])
    if name == "qa":
        options.questions, options.others = QA_QUESTIONS, QA_WITHOUT_ANSWER
    answers = part_answers.load(name, options.qa, part_answers.cache_folder())
    answer_ask.store(server, args.bin / "shoal", answers)
    sample = part_answers.sample(options, answers.questions)
    for q in part_answers.askable(sample, answer_ask.stored_texts(server)):
        yield {
            "id": q.id,
            "question": q.text,
            "answers": q.answers,
            "documents": [q.document],
            "language": q.language,
            **answer_ask.body_of(q),
        }


def folder_questions(server: Server, shoal: Path, questions: Path) -> Iterator[Line]:
    folder = questions.parent
    documents = read_json_lines(folder / "documents.jsonl")
    if "package" in documents[0]:
        files = fetch_missing(documents, part_answers.cache_folder() / "folders" / folder.name)
        answer_ask.store_files(server, shoal, [files])
    else:
        answer_ask.store_texts(server, [{k: v for k, v in d.items() if v} for d in documents])
    yield from read_json_lines(questions)


def add_similarities(server: Server, response: Line) -> Line:
    """Weights are fitted to cosines as the server scales them: by the baseline that the
    calibration has for the embedder. Those of MiniLM are not scaled."""
    embedder = server.call("GET", f"/collections/{answer_ask.COLLECTION}")["config"]["embedder"]
    values = json.loads(calibration.PATH.read_text())
    group = "embedder" if embedder == values["embedder.name"] else f"embedders.{embedder}"
    baseline = values.get(f"{group}.baseline", 0)
    for p in response["passages"]:
        p["similarity"] = max(-1, (p["score"] - baseline) / (1 - baseline))
    return response


def with_overlaps(passages: list[Line]) -> Iterator[Line]:
    """A passage's overlap follows from its relevance, by the weights that the server was built
    with. One whose relevance was lowered to that of the passage before is left out."""
    names = ("retrieved.bias", "retrieved.cosine", "retrieved.overlap")
    bias, by_cosine, by_overlap = map(calibration.get, names)
    before = 1.0
    for p in passages:
        if 0 < p["relevance"] < before:
            logit = math.log(p["relevance"] / (1 - p["relevance"]))
            yield p | {"overlap": (logit - bias - by_cosine * p["similarity"]) / by_overlap}
        before = p["relevance"]


def ask(server: Server, args: argparse.Namespace, question: Line) -> Line:
    path = f"/v1/collections/{answer_ask.COLLECTION}"
    body: Line = {k: question[k] for k in ("question", "messages", "filter") if k in question}
    if args.search:
        text = body["messages"][-1]["content"] if "messages" in body else body["question"]
        found = server.call("POST", f"{path}/search", {"text": text, "rerank": False})
        return {"passages": list(with_overlaps(add_similarities(server, found)["passages"]))}
    body["effort"] = args.effort
    for i, message in enumerate(body.get("messages", []) if args.own_answers else []):
        if message["role"] == "assistant":
            earlier = body | {"messages": body["messages"][:i]}
            message["content"] = server.call("POST", f"{path}/ask?timeout=600", earlier)["answer"]
    return add_similarities(server, server.call("POST", f"{path}/ask?trace=true&timeout=600", body))


def ask_all(server: Server, args: argparse.Namespace) -> Iterator[Traced]:
    is_by_kind = args.file != "questions"
    sets: list[tuple[str, str, Iterator[Line]]] = [
        (
            path.parent.name,
            f"{folder.name}-{path.parent.name}",
            folder_questions(server, args.bin / "shoal", path),
        )
        for folder in args.folders
        for path in sorted(folder.glob(f"*/{args.file}.jsonl"))
    ]
    sets += [
        (name, name, own_questions(server, args, name)) for name in ("qa", "everyday") if args.half
    ]
    if args.among:
        answer_ask.COLLECTION = "among"
        answer_ask.store_files(server, args.bin / "shoal", [args.among])
        sets = [(name, "among", iter(list(questions))) for name, _, questions in sets]
    for name, collection, questions in sets:
        answer_ask.COLLECTION = collection
        for q in questions if is_by_kind or name in (args.sets or [name]) else []:
            group = q["kind"] if is_by_kind else name
            if group in (args.sets or [group]):
                yield Traced(group, q, ask(server, args, q))


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("out", type=Path)
    parser.add_argument("folders", type=Path, nargs="*")
    parser.add_argument("--half", choices=["tune", "judge"])
    parser.add_argument("--sets", nargs="+", help="ask only these")
    parser.set_defaults(file="questions")
    parser.add_argument("--points", dest="file", action="store_const", const="points")
    parser.add_argument("--follow-ups", dest="file", action="store_const", const="follow_ups")
    parser.add_argument("--own-answers", action="store_true")
    parser.add_argument("--search", action="store_true")
    parser.add_argument("--among", type=Path)
    parser.add_argument("--qa", type=Path, default=ROOT.parent / "shared/data/qa")
    parser.add_argument("--effort", default="auto", choices=["quick", "auto", "thorough"])
    parser.add_argument("--bin", type=Path, default=ROOT / "build/bin")
    parser.add_argument("--shoald", default="", help="more options of the server")
    parser.add_argument(
        "--data", type=Path, help="keep the stored documents there for the next run"
    )
    args = parser.parse_args()
    with (
        tempfile.TemporaryDirectory() as scratch,
        args.out.open("w", buffering=1) as out,
        Server(
            args.bin / "shoald",
            args.data or Path(scratch) / "data",
            part_answers.ROLES,
            tuple(args.shoald.split()),
        ) as server,
    ):
        server.wait_models()
        for traced in ask_all(server, args):
            print(json.dumps(vars(traced)), file=out)


if __name__ == "__main__":
    main()
