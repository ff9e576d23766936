#!/usr/bin/env python3
"""Measures answers from tables without a server or a model, and fits their confidence.

    cmake --build --preset release --target bench_tables
    bench/tables.py judge --reports FILE     on the questions that nothing was tuned with
    bench/tables.py tune --reports FILE      on the others; --show wrong or --show missed lists them
    bench/tables.py search --reports FILE    tries other values for the constants of GRID
    bench/tables.py fit --reports FILE       fits the weights of the doubts; run it after a search

--wiki DIR adds WikiTableQuestions (Pasupat and Liang, 2015; CC BY-SA 4.0), from a copy of
github.com/ppasupat/WikiTableQuestions. Only `judge` reads its test split. --workbooks DIR asks a
whole server, that in --bin, the questions of answers/workbooks.txt instead. DIR has those files.

`search` and `fit` write into rag/calibration_tables.c. A search varies one constant at a
time, and keeps a value if it gains more than one answer, and more than its standard error.

FILE is a set of TAT-QA with its answers (Zhu and others, 2021; CC BY 4.0), such as
dataset_raw/tatqa_dataset_test_gold.json of github.com/NExTplusplus/TAT-QA. Every third report is
kept to judge by. The sheets are those of answers/sheets.txt. Each question about a report is also
put to another report with like words, which must not answer it.
"""

from __future__ import annotations

import argparse
import json
import math
import random
import re
import sqlite3
import subprocess
import tempfile
import unicodedata
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from datetime import date, timedelta
from functools import partial
from pathlib import Path
from typing import Any

import calibration

from server import Server

HERE = Path(__file__).resolve().parent
CALIBRATION = HERE.parent / "rag/calibration_tables.c"
ANSWER_MIN, VERIFIED_MIN = map(calibration.get, ("fitted.answer_min", "fitted.verified_min"))
PRIOR_STRENGTH = 1.0  # pulls each weight towards PRIOR, so that a rare doubt keeps some weight
PRIOR = 1.5
GRID = {
    "aside_weight": (0.05, 0.15, 0.3),
    "missing_max": (0.67, 0.76, 1.0),
    "topic_missing_min": (0.15, 0.3, 0.5),
    "missing_penalty": (0.4, 0.7, 1.0),
    "disorder_penalty": (0.1, 0.3, 0.6),
    "weak_max": (0.25, 0.5, 1.0),
    "slight": (0.25, 0.4, 0.6),
    "grave": (2.0, 3.0),
    "name_share": (0.25, 0.5, 0.75),
    "alike_rows_max": (2, 3, 5),
}


@dataclass
class Question:
    text: str
    kind: str
    expected: str
    is_right: Callable[[str], bool]
    answer: str = ""
    confidence: float = 0
    guess: str = ""
    doubts: dict[str, float] = field(default_factory=dict)


@dataclass
class Document:
    name: str
    markdown: str
    is_for_judging: bool
    questions: list[Question]


def markdown_table(rows: list[list[Any]]) -> str:
    lines = ["| " + " | ".join(" ".join(str(c).split()) for c in row) + " |" for row in rows]
    return "\n".join([lines[0], "|" + "---|" * len(rows[0]), *lines[1:]])


def words(text: str) -> list[str]:
    return re.findall(r"\d+(?:\.\d+)?|[^\W\d]+", re.sub(r"(?<=\d),(?=\d{3})", "", text.lower()))


def contains(text: str, part: str) -> bool:
    return f" {' '.join(words(part))} " in f" {' '.join(words(text))} "


def results(text: str) -> list[float]:
    """Returns the numbers behind the calculation or the name of each line, without signs."""
    ends = [re.split(r" = |: ", line)[-1] for line in text.split("\n")]
    return [float(w) for w in words(" ".join(ends)) if w[0].isdigit()]


def has_result(text: str, wanted: float) -> bool:
    wanted = abs(wanted)
    return any(abs(n - wanted) < 0.011 or (wanted < 1 and abs(n - 100 * wanted) < 0.6)
               for n in results(text))


def has_rounded(text: str, span: str) -> bool:
    """A report may state 28% where the calculation gives 28.48%."""
    match = re.fullmatch(r"\W?(\d+(?:\.(\d+))?) ?%\W?", span.strip())
    return match is not None and any(round(n, len(match[2] or "")) == float(match[1])
                                     for n in results(text))


def never(_answer: str) -> bool:
    return False


# --- reports -------------------------------------------------------------------------------------


def report_is_right(q: dict[str, Any], answer: str) -> bool:
    lines = answer.split("\n")
    if q["answer_type"] in ("arithmetic", "count"):
        return len(lines) == 1 and has_result(answer, float(q["answer"]))
    return len(lines) <= max(len(q["answer"]), 3) and all(
        contains(answer, span) or has_rounded(answer, span) for span in q["answer"])


def read_reports(path: Path) -> list[Document]:
    documents = []
    for i, report in enumerate(json.loads(path.read_text())):
        texts = [p["text"] for p in report["paragraphs"]]
        # The set does not say where the table stood. It goes behind the text that announces it.
        at = next((k for k, text in enumerate(texts) if re.search(r"follow|below|:$", text)), 0) + 1
        markdown = "\n\n".join([*texts[:at], markdown_table(report["table"]["table"]), *texts[at:]])
        questions = []
        for q in report["questions"]:
            kind = "prose" if q["answer_from"] == "text" else \
                "cells" if "span" in q["answer_type"] else "arithmetic"
            questions.append(Question(q["question"], f"reports: {kind}",
                                      f"{q['answer']} {q['derivation']}",
                                      partial(report_is_right, q)))
        documents.append(Document("report", markdown, i % 3 == 1, questions))
    add_strangers(documents)
    return documents


def add_strangers(documents: list[Document]) -> None:
    """Puts each question to the most alike report that lacks one of its longer words."""
    known = [{w[:5] for w in words(d.markdown)} for d in documents]
    for own, q in [(i, q) for i, d in enumerate(documents) for q in d.questions]:
        asked = {w[:5] for w in words(q.text) if len(w) > 3} & known[own] - {
            "what", "which", "chang", "avera", "perce", "betwe", "from", "total", "year", "years",
            "amoun", "value", "diffe", "fisca", "respe", "were", "many", "much", "incre", "decre"}
        others = [i for i, d in enumerate(documents)
                  if d.is_for_judging == documents[own].is_for_judging and asked - known[i]]
        if others:
            other = max(others, key=[len(asked & k) for k in known].__getitem__)
            documents[other].questions.append(Question(q.text, "another report", "-", never))


# --- sheets --------------------------------------------------------------------------------------


def draw(spec: str, row: int, rand: random.Random) -> str | int:
    if spec == "dates":
        return str(date(2024, 1, 1) + timedelta(rand.randrange(730)))
    if match := re.fullmatch(r"(\d+)\.\.(\d*)", spec):
        return rand.randint(int(match[1]), int(match[2])) if match[2] else int(match[1]) + row
    return spec[2:].split(", ")[row] if spec[0] == "!" else rand.choice(spec.split(", "))


def sheet_is_right(wanted: list[Any], is_list: bool, answer: str) -> bool:
    if is_list and wanted and max(1, f"\n{answer}".count("\n- ")) != len(wanted):
        return False
    if not wanted:
        return bool(re.match(r"No|Keine|Aucun|Pas de|Ninguno", answer))
    return all(contains(answer, str(w)) if is_list else has_result(answer, w) for w in wanted)


def sheet_question(db: sqlite3.Connection, line: str) -> Question:
    text, sql = line.split(" => ")
    if sql == "-":
        return Question(text, "sheets: no answer", "-", never)
    columns, *rest = re.split(r" (?=where|group by|order by)", sql, maxsplit=1)
    wanted = [row[0] or 0 for row in db.execute(f"select {columns} from t {' '.join(rest)}")]
    is_list = not re.match(r"sum|avg|count|abs|100", columns)
    return Question(text, "sheets", str(wanted), partial(sheet_is_right, wanted, is_list))


def read_sheets() -> Iterator[Document]:
    for section in (HERE / "answers/sheets.txt").read_text().split("\n== ")[1:]:
        head, *lines = section.strip().split("\n")
        name, half, count = head.split()
        specs = dict(line.split(" = ") for line in lines if " => " not in line)
        rand = random.Random(name)
        rows = [[draw(spec, i, rand) for spec in specs.values()] for i in range(int(count))]
        db = sqlite3.connect(":memory:")
        db.execute(f"create table t ([{'], ['.join(specs)}])")
        db.executemany(f"insert into t values ({', '.join('?' * len(specs))})", rows)
        yield Document(name, markdown_table([list(specs), *rows]), half == "judge",
                       [sheet_question(db, line) for line in lines if " => " in line])


# --- tables of Wikipedia, and workbooks ----------------------------------------------------------


def without_accents(text: str) -> str:
    return "".join(c for c in unicodedata.normalize("NFKD", text) if not unicodedata.combining(c))


def gives(wanted: list[str], answer: str) -> bool:
    """Only the result of a calculation counts. A row counts if it has what is wanted, and a list if
    each of its lines does. Signs are not compared."""
    answer = re.sub(r" ?\[\d+\]|\n+\(.*", "", answer)
    head = re.match(r"((Count|Sum|Average|None) \(.*?\)|(Number of|Sum of|Average of|Different"
                    r"|No rows|Highest|Lowest) .*?)(:\s|$)", answer)
    body = answer[head.end():] if head else answer
    result = re.search(r"[\d)] = \D{0,4}(\d[\d,.]*)[^=:]*$", body) or (
        head and re.match(r"-?\W?(\d[\d,.]*)( \(.*|[^:|\d]*)$", body))
    wanted = [re.sub(r"^\.", "0.", w) for w in wanted]
    numbers = [float(w) for w in words(" ".join(wanted)) if w[0].isdigit()]
    if result and len(wanted) == 1:
        return len(numbers) == 1 and abs(float(words(result[1])[0]) - numbers[0]) < 0.011
    found = [[contains(without_accents(line), without_accents(w)) or (
                  re.fullmatch(r"[\d.]+", w) is not None and has_result(line, numbers[0]))
              for w in wanted] for line in body.split("\n- ")]
    return all(map(any, found)) and all(map(any, zip(*found, strict=True)))


def read_tsv(path: Path) -> list[list[str]]:
    text = path.read_text().replace(r"\n", " ").replace(r"\p", r"\|")
    return [line.split("\t") for line in text.split("\n") if line]


def read_wiki(root: Path, is_for_judging: bool) -> list[Document]:
    documents: dict[str, Document] = {}
    split = "pristine-unseen-tables" if is_for_judging else "training"
    for _, text, name, target in read_tsv(root / f"data/{split}.tsv")[1:]:
        if name not in documents:
            rows = read_tsv((root / name).with_suffix(".tsv"))
            documents[name] = Document("table", markdown_table(rows), is_for_judging, [])
        documents[name].questions.append(
            Question(text, "wiki", f"{target} ({name})", partial(gives, target.split("|"))))
    return list(documents.values())


def ask_workbooks(programs: Path, folder: Path, half: str) -> Iterator[Question]:
    """Each workbook has a collection of its own."""
    sections = (HERE / "answers/workbooks.txt").read_text().split("\n== ")[1:]
    with tempfile.TemporaryDirectory() as home, Server(
            programs / "shoald", Path(home) / "data", "gateway,node,catalog,generator") as server:
        server.wait_models()
        for i, section in enumerate(s for s in sections if s.startswith(half)):
            head, *lines = section.strip().split("\n")
            subprocess.run([programs.resolve() / "shoal", "--url", server.http, "ingest", f"c{i}",
                            Path(head.split(" ", 2)[2]).name],
                           cwd=folder, check=True, capture_output=True)
            for text, label in (line.split(" => ") for line in lines):
                wanted = json.loads(label) if label[0] == "[" else [label.removesuffix(".0")]
                reply = server.call("POST", f"/v1/collections/c{i}/ask", {"question": text})
                confidence = {"verified": 1, "no_answer": 0}.get(reply["verdict"], ANSWER_MIN)
                yield Question(text, "workbooks", label, partial(gives, wanted), reply["answer"],
                               confidence)


# --- measuring and fitting -----------------------------------------------------------------------


def ask(program: Path, documents: list[Document]) -> list[Question]:
    lines = [json.dumps({"name": d.name, "markdown": d.markdown,
                         "questions": [q.text for q in d.questions]}) for d in documents]
    output = subprocess.run([program], input="\n".join(lines), stdout=subprocess.PIPE, text=True,
                            check=True).stdout
    questions = [q for d in documents for q in d.questions]
    for q, reply in zip(questions, map(json.loads, output.strip().split("\n")), strict=True):
        q.answer, q.confidence, q.doubts = reply["answer"], reply["confidence"], reply["doubts"]
        q.guess = reply.get("guess", "")
    return questions


def print_table(questions: list[Question]) -> None:
    print("| questions | asked | verified | of them right | unverified | of them right |\n"
          "|---|---|---|---|---|---|")
    for kind in [*sorted({q.kind for q in questions}), "all"]:
        these = [q for q in questions if kind in (q.kind, "all")]
        cells = [len(these)]
        for low, high in ((VERIFIED_MIN, 2), (ANSWER_MIN, VERIFIED_MIN)):
            given = [q for q in these if low <= q.confidence < high]
            cells += [len(given), sum(q.is_right(q.answer) for q in given)]
        print(f"| {kind} | {' | '.join(map(str, cells))} |")


def fit_weights(questions: list[Question]) -> None:
    """Logistic regression by coordinate descent. No doubt may raise the confidence."""
    given = [q for q in questions if q.answer]
    labels = [float(q.is_right(q.answer)) for q in given]
    features = {"bias": [1.0] * len(given),
                **{name: [-q.doubts[name] for q in given] for name in given[0].doubts}}
    weights = dict.fromkeys(features, 0.0)
    logits = [0.0] * len(given)
    for _ in range(150):
        for name, xs in features.items():
            pull = 0 if name == "bias" else PRIOR_STRENGTH
            rows = [(x, 1 / (1 + math.exp(-z)), y)
                    for x, z, y in zip(xs, logits, labels, strict=True) if x]
            slope = sum(x * (y - p) for x, p, y in rows) - pull * (weights[name] - PRIOR)
            curve = sum(x * x * p * (1 - p) for x, p, _ in rows) + PRIOR_STRENGTH
            step = max(max(-1, min(1, slope / curve)), -weights[name])
            weights[name] += step
            logits = [z + step * x for x, z in zip(xs, logits, strict=True)]
    text = CALIBRATION.read_text()
    for name, weight in weights.items():
        text = with_value(text, ".bias" if name == "bias" else f"[DOUBT_{name.upper()}]",
                          f"{weight:.2f}")
    CALIBRATION.write_text(text)


def with_value(text: str, member: str, value: object) -> str:
    (found,) = re.finditer(rf"{re.escape(member)} = ([\d.]+)", text)
    return f"{text[:found.start(1)]}{value}{text[found.end(1):]}"


def measure(program: Path, documents: list[Document]) -> list[float]:
    """Builds the program anew, and returns each answer's worth by the Brier score: a sure one has 1
    if it is right and -1 if it is wrong, and a refusal has 0."""
    subprocess.run(["cmake", "--build", program.parents[1], "--target", program.name],
                   stdout=subprocess.DEVNULL, check=True)
    return [q.confidence * (2 * q.is_right(q.answer) - q.confidence)
            for q in ask(program, documents)]


def search(program: Path, documents: list[Document]) -> None:
    kept, best = CALIBRATION.read_text(), measure(program, documents)
    try:
        for name, value in ((name, value) for name, values in GRID.items() for value in values):
            if (text := with_value(kept, f".{name}", value)) != kept:
                CALIBRATION.write_text(text)
                tried = measure(program, documents)
                changes = [new - old for new, old in zip(tried, best, strict=True)]
                gain, error = sum(changes), math.hypot(*changes)
                print(f"{name}: {value} gains {gain:.1f} ± {error:.1f}", flush=True)
                if gain > max(error, 1):
                    kept, best = text, tried
    finally:
        CALIBRATION.write_text(kept)
    measure(program, documents)  # The program must have the values that were kept.


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("action", choices=["judge", "tune", "search", "fit"])
    parser.add_argument("--reports", type=Path)
    parser.add_argument("--wiki", type=Path)
    parser.add_argument("--workbooks", type=Path)
    parser.add_argument("--bin", type=Path, default=HERE.parent / "build/bin")
    parser.add_argument("--program", type=Path,
                        default=HERE.parent / "build/release/bench/bench_tables")
    parser.add_argument("--show", choices=["wrong", "missed"])
    args = parser.parse_args()
    documents = [*read_sheets(), *(read_reports(args.reports) if args.reports else [])]
    documents = [d for d in documents if d.is_for_judging == (args.action == "judge")]
    documents += read_wiki(args.wiki, args.action == "judge") if args.wiki else []
    if args.action in ("search", "fit") and not args.reports:
        parser.error("the sheets alone are too few to tune with; give --reports")
    if args.action == "search":
        search(args.program, documents)
        return
    questions = (list(ask_workbooks(args.bin, args.workbooks, args.action)) if args.workbooks
                 else ask(args.program, documents))
    if args.action == "fit":
        fit_weights(questions)
        return
    for q in questions if args.show else []:
        is_wrong = q.confidence >= VERIFIED_MIN and not q.is_right(q.answer)
        is_missed = q.confidence < VERIFIED_MIN and q.expected != "-" and "prose" not in q.kind
        if is_wrong if args.show == "wrong" else is_missed:
            doubts = " ".join(f"{name}={n:.2g}" for name, n in q.doubts.items() if n)
            print(f"[{q.kind}] {q.text} => {q.expected[:80]}\n"
                  f"    {q.confidence:.2f} {q.answer[:200]!r} {q.guess} {doubts}")
    print_table(questions)


if __name__ == "__main__":
    main()
