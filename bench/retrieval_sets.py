"""Judged sets for the search of texts. A source is one of these:

- The git directory of one of these repositories. People have judged them.

      sumithra-p-v/claimverifier       a copy of SciFact (Wadden et al. 2020; claims CC BY 4.0,
                                       abstracts ODC-By 1.0)
      patronus-ai/financebench         FinanceBench (Islam et al. 2023; CC BY-NC 4.0)
      Jun-jie-Huang/CoCLR              CoSQA (Huang et al. 2021; C-UDA)
      Christoph911/AIKE2021_Appendix   LegalQuAD (Hoppe et al. 2021; it states no licence)

- A folder with documents.jsonl and questions.jsonl. A question lists its `documents`.
- The word `manuals`: five files of Debian, with the model-labelled questions of `everyday`.

The sets are cut down to save time, so their figures are higher than published ones.
"""

from __future__ import annotations

import ast
import base64
import csv
import gzip
import io
import json
import math
import re
import subprocess
import zipfile
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from answer_documents import LISTED
from answer_set import Question, written
from answer_table import holds
from common import read_json_lines

Json = dict[str, Any]
MANUALS = ("fhs.pdf", "constitution.txt", "bug-reporting.txt", "apt-offline.html", "apt-wget.html")


@dataclass(frozen=True)
class Query:
    text: str
    relevant: frozenset[str]  # units, as unit_of() gives them
    question: Question | None = None  # If it is given, a passage must have its evidence.

    def unit_of(self, passage: Json) -> str:
        """Returns what is judged: the passage's document, or in a PDF file its best page."""
        if self.question:
            return self.question.id if holds(passage, self.question) else passage["text"]
        pages = [f"{passage['document']}#{box['page']}" for box in passage.get("boxes", [])]
        return max(pages or [passage["document"]], key=lambda unit: unit in self.relevant)

    def ndcg(self, units: Iterable[str]) -> float:
        """Returns nDCG@10. A unit has the rank of its first passage."""
        top = list(dict.fromkeys(units))[:10]
        gain = sum(1 / math.log2(i + 2) for i, unit in enumerate(top) if unit in self.relevant)
        return gain / sum(1 / math.log2(i + 2) for i in range(min(10, len(self.relevant))))


@dataclass(frozen=True)
class JudgedSet:
    name: str
    documents: list[Json]  # as Shoal's API takes them
    queries: list[Query]


@dataclass(frozen=True)
class Repository:
    git_dir: Path

    def _git(self, *arguments: str) -> bytes:
        return subprocess.check_output(["git", "--git-dir", self.git_dir, *arguments])

    def has(self, path: str) -> bool:
        return bool(self._git("ls-tree", "HEAD", path))

    def read(self, path: str) -> bytes:
        return self._git("show", f"HEAD:{path}")


def as_file(name: str, content: bytes) -> Json:
    return {"id": name, "name": name, "data": base64.b64encode(content).decode()}


def scifact(repository: Repository) -> JudgedSet:
    """The 300 claims of BEIR's test split against their abstracts, and every sixth other one."""
    archive = zipfile.ZipFile(io.BytesIO(repository.read("data/scifact.zip")))

    def rows(name: str) -> Iterator[dict[str, str]]:
        return csv.DictReader(io.StringIO(archive.read(name).decode()))

    def abstract(printed_array: str) -> str:
        literals = re.findall(r"""'(?:[^'\\]|\\.)*'|"(?:[^"\\]|\\.)*\"""", printed_array)
        return " ".join(ast.literal_eval(literal).strip() for literal in literals)

    claims = {row["id"]: row for row in rows("claims_validation.csv")}
    queries = [
        Query(row["claim"], frozenset(f"d{n}" for n in re.findall(r"\d+", row["cited_doc_ids"])))
        for row in claims.values()
    ]
    wanted = {document for query in queries for document in query.relevant}
    documents = [
        {"id": f"d{row['doc_id']}", "title": row["title"], "text": abstract(row["abstract"])}
        for i, row in enumerate(rows("corpus_train.csv"))
        if f"d{row['doc_id']}" in wanted or i % 6 == 0
    ]
    return JudgedSet("scifact", documents, queries)


FILINGS = (
    "ADOBE_2022_10K",
    "AMAZON_2017_10K",
    "AMAZON_2019_10K",
    "AMCOR_2023Q4_EARNINGS",
    "BESTBUY_2023_10K",
    "BESTBUY_2024Q2_10Q",
    "BOEING_2022_10K",
    "JOHNSON_JOHNSON_2022Q4_EARNINGS",
    "JOHNSON_JOHNSON_2023_8K_dated-2023-08-30",
    "MGMRESORTS_2022Q4_EARNINGS",
    "PEPSICO_2023Q1_EARNINGS",
    "ULTABEAUTY_2023Q4_EARNINGS",
)


def financebench(repository: Repository) -> JudgedSet:
    """Analysts' questions against the 667 pages of twelve filings, with their evidence pages."""
    documents = [as_file(f"{name}.pdf", repository.read(f"pdfs/{name}.pdf")) for name in FILINGS]
    queries = []
    for row in map(json.loads, repository.read("data/financebench_open_source.jsonl").splitlines()):
        if row["doc_name"] in FILINGS:
            pages = (f"{row['doc_name']}.pdf#{e['evidence_page_num'] + 1}" for e in row["evidence"])
            queries.append(Query(row["question"], frozenset(pages)))
    return JudgedSet("financebench", documents, queries)


def cosqa(repository: Repository) -> JudgedSet:
    """250 web searches against Python functions: their answers, and every fourth other one."""
    rows = json.loads(repository.read("data/search/cosqa-retrieval-test-500.json"))[:250]
    wanted = {row["retrieval_idx"] for row in rows}
    documents = [
        as_file(f"f{number}.py", code.encode())
        for code, number in json.loads(repository.read("data/search/code_idx_map.txt")).items()
        if number in wanted or number % 4 == 0
    ]
    queries = [Query(row["doc"], frozenset([f"f{row['retrieval_idx']}.py"])) for row in rows]
    return JudgedSet("cosqa", documents, queries)


def legalquad(repository: Repository) -> JudgedSet:
    """German questions against the shorter half of 200 German judgments."""
    entries = json.loads(repository.read("data/LegalQuAD.json"))["data"]
    cases = [case for entry in entries for case in entry["paragraphs"]]
    cases = sorted(cases, key=lambda case: len(case["context"]))[:100]
    documents = [{"id": f"u{i}", "text": case["context"]} for i, case in enumerate(cases)]
    queries = [
        Query(asked["question"], frozenset([f"u{i}"]))
        for i, case in enumerate(cases)
        for asked in case["qas"]
    ]
    return JudgedSet("legalquad", documents, queries)


def manuals() -> JudgedSet:
    """These are the files of tests/e2e/test_quality_floor.py."""
    documents = []
    for listed in read_json_lines(LISTED):
        if listed["name"] in MANUALS:
            path = Path("/", listed["file"])
            content = path.read_bytes()
            content = gzip.decompress(content) if path.suffix == ".gz" else content
            documents.append(as_file(f"real/{listed['name']}", content) | {"name": listed["name"]})
    queries = [
        Query(q.text, frozenset([q.id]), q)
        for q in written("everyday", []).questions
        if q.document in MANUALS and q.answers and q.language == "en"
    ]
    return JudgedSet("manuals", documents, queries)


def of_folder(folder: Path) -> JudgedSet:
    """Of a conversation, only the last message is searched for."""
    documents = [
        {key: value for key, value in document.items() if value}
        for document in read_json_lines(folder / "documents.jsonl")
    ]
    queries = [
        Query(q.get("question") or q["messages"][-1]["content"], frozenset(q["documents"]))
        for q in read_json_lines(folder / "questions.jsonl")
        if q.get("answerable", True)
    ]
    return JudgedSet(folder.name, documents, queries)


# A repository is recognised by a path that it has.
LOADERS = {
    "data/scifact.zip": scifact,
    "data/financebench_open_source.jsonl": financebench,
    "data/search/code_idx_map.txt": cosqa,
    "data/LegalQuAD.json": legalquad,
}


def load(source: Path) -> JudgedSet:
    if source == Path("manuals"):
        return manuals()
    if (source / "questions.jsonl").exists():
        return of_folder(source)
    repository = Repository(source)
    for path, loader in LOADERS.items():
        if repository.has(path):
            return loader(repository)
    raise SystemExit(f"{source} has none of the sets")
