"""Judged sets for the search of texts. A source is one of these:

- The git directory of one of these repositories. People have judged them, but GPT-4 wrote ObliQA.

      sumithra-p-v/claimverifier       a copy of SciFact (Wadden et al. 2020; claims CC BY 4.0,
                                       abstracts ODC-By 1.0)
      terrier-org/terrier-core         a copy of Vaswani, the NPL collection (it states no licence)
      RegNLP/ObliQADataset             ObliQA (Gokhan et al. 2024; it states no licence)
      02noDarling/MyLegalBenchRag      a copy of LegalBench-RAG (Pipitone and Alami 2024; MIT, and
                                       each corpus has its own licence)
      patronus-ai/financebench         FinanceBench (Islam et al. 2023; CC BY-NC 4.0)
      Jun-jie-Huang/CoCLR              CoSQA (Huang et al. 2021; C-UDA)
      Christoph911/AIKE2021_Appendix   LegalQuAD (Hoppe et al. 2021; it states no licence)

- A folder with documents.jsonl and questions.jsonl. A question lists its `documents`.
- A folder WORK/folders/NAME, as `blind_answers.py WORK folders` makes it. Fit only on those of the
  set `tuning`.
- The word `manuals`: five files of Debian, with the model-labelled questions of `everyday`.

SciFact and Vaswani are whole. The others are cut down to save time, so their figures are higher
than published ones. Fit nothing on the `queries` of a set that has `training` queries.
"""

from __future__ import annotations

import ast
import base64
import csv
import gzip
import io
import itertools
import json
import math
import random
import re
import subprocess
import zipfile
import zlib
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from answer_documents import LISTED
from answer_set import Question, written
from answer_table import holds
from common import ROOT, read_json_lines

Json = dict[str, Any]
MANUALS = ("fhs.pdf", "constitution.txt", "bug-reporting.txt", "apt-offline.html", "apt-wget.html")
SAMPLED_QUERIES = 200
SAMPLED_BYTES = 1_500_000  # about 300,000 tokens
SHINGLE_WORDS = 4


def shingles(text: str) -> frozenset[tuple[str, ...]]:
    words = re.findall(r"\w+", text.lower())
    size = min(SHINGLE_WORDS, len(words))
    return frozenset(tuple(words[i : i + size]) for i in range(len(words) - size + 1))


@dataclass(frozen=True)
class Span:
    """A part of a document that answers a question. It does not depend on Shoal's chunks."""

    document: str
    text: str

    def matches(self, passage: Json) -> bool:
        """Returns whether they share at least half of the shorter one."""
        if passage["document"] != self.document:
            return False
        own, other = shingles(self.text), shingles(passage["text"])
        return 2 * len(own & other) >= min(len(own), len(other))


@dataclass(frozen=True)
class Query:
    text: str
    relevant: frozenset[str]  # units, as unit_of() gives them
    question: Question | None = None  # If it is given, a passage must have its evidence.
    spans: tuple[Span, ...] = ()  # If there are any, their texts are the units.
    fact: str = ""  # If it is given, it is the one unit: a pattern that a passage must match.

    def unit_of(self, passage: Json) -> str:
        """Returns what is judged: the passage's document, or in a PDF file its best page."""
        if self.question:
            return self.question.id if holds(passage, self.question) else passage["text"]
        if self.fact:
            has_fact = re.search(self.fact, " ".join(passage["text"].split()), re.IGNORECASE)
            return self.fact if has_fact else f"{passage['document']}: {passage['text']}"
        if self.spans:
            matching = (span.text for span in self.spans if span.matches(passage))
            return next(matching, f"{passage['document']}: {passage['text']}")
        pages = [f"{passage['document']}#{box['page']}" for box in passage.get("boxes", [])]
        return max(pages or [passage["document"]], key=lambda unit: unit in self.relevant)

    def ndcg(self, units: Iterable[str]) -> float:
        """Returns nDCG@10. A unit has the rank of its first passage."""
        top = list(dict.fromkeys(units))[:10]
        gain = sum(1 / math.log2(i + 2) for i, unit in enumerate(top) if unit in self.relevant)
        return gain / sum(1 / math.log2(i + 2) for i in range(min(10, len(self.relevant))))

    def recall(self, units: Iterable[str]) -> float:
        """Returns recall@10."""
        return len(self.relevant.intersection(list(dict.fromkeys(units))[:10])) / len(self.relevant)


@dataclass(frozen=True)
class JudgedSet:
    name: str
    documents: list[Json]  # as Shoal's API takes them
    queries: list[Query]
    training: list[Query] = field(default_factory=list)  # other queries of the same documents


@dataclass(frozen=True)
class Repository:
    git_dir: Path

    def _git(self, *arguments: str) -> bytes:
        return subprocess.check_output(["git", "--git-dir", self.git_dir, *arguments])

    def has(self, path: str) -> bool:
        return bool(self._git("ls-tree", "HEAD", path))

    def read(self, path: str) -> bytes:
        return self._git("show", f"HEAD:{path}")

    def sizes(self, directory: str) -> dict[str, int]:
        """Returns the bytes of each file below the directory, by its path from there."""
        rows = self._git("ls-tree", "-rlz", f"HEAD:{directory}").decode().split("\0")[:-1]
        return {row.split("\t")[1]: int(row.split()[3]) for row in rows}


def as_file(name: str, content: bytes) -> Json:
    return {"id": name, "name": name, "data": base64.b64encode(content).decode()}


def unlike(queries: list[Query], others: list[Query]) -> list[Query]:
    texts = {query.text for query in queries}
    return [other for other in others if other.text not in texts]


def scifact(repository: Repository) -> JudgedSet:
    """The 300 claims of BEIR's test split against all 5,183 abstracts."""
    archive = zipfile.ZipFile(io.BytesIO(repository.read("data/scifact.zip")))

    def rows(name: str) -> Iterator[dict[str, str]]:
        return csv.DictReader(io.StringIO(archive.read(name).decode()))

    def abstract(printed_array: str) -> str:
        literals = re.findall(r"""'(?:[^'\\]|\\.)*'|"(?:[^"\\]|\\.)*\"""", printed_array)
        return " ".join(ast.literal_eval(literal).strip() for literal in literals)

    def claims(name: str) -> list[Query]:
        cited = {row["id"]: (row["claim"], row["cited_doc_ids"]) for row in rows(name)}
        return [
            Query(claim, frozenset(f"d{n}" for n in re.findall(r"\d+", documents)))
            for claim, documents in cited.values()
        ]

    documents = [
        {"id": f"d{row['doc_id']}", "title": row["title"], "text": abstract(row["abstract"])}
        for row in rows("corpus_train.csv")
    ]
    queries = claims("claims_validation.csv")
    return JudgedSet("scifact", documents, queries, unlike(queries, claims("claims_train.csv")))


def vaswani(repository: Repository) -> JudgedSet:
    """93 queries against all 11,429 abstracts, both in lower case."""

    def numbered(name: str, pattern: str) -> dict[str, str]:
        found = re.findall(pattern, repository.read(f"share/vaswani_npl/{name}").decode())
        return {number: " ".join(text.lower().split()) for number, text in found}

    abstracts = numbered("corpus/doc-text.trec", r"<DOCNO>(\d+)</DOCNO>([^<]*)")
    topics = numbered("query-text.trec", r"<num>(\d+)</num><title>([^<]*)")
    qrels = repository.read("share/vaswani_npl/qrels").decode().splitlines()
    judged = [line.split() for line in qrels]
    queries = [
        Query(text, frozenset(f"d{row[2]}" for row in judged if row[0] == number))
        for number, text in topics.items()
    ]
    documents = [{"id": f"d{number}", "text": text} for number, text in abstracts.items()]
    return JudgedSet("vaswani", documents, queries)


def obliqa(repository: Repository) -> JudgedSet:
    """200 test questions against whole regulations, drawn at random. A passage is a document."""
    rng = random.Random(1)
    texts: dict[str, str] = {}

    def id_of(passage: Json) -> str:
        return f"d{zlib.crc32(passage['Passage'].strip().encode()):08x}"

    def questions(name: str) -> list[Query]:
        rows = json.loads(repository.read(name))
        asked = [Query(row["Question"], frozenset(map(id_of, row["Passages"]))) for row in rows]
        return rng.sample([q for q in asked if q.relevant <= texts.keys()], SAMPLED_QUERIES)

    for number in rng.sample(range(1, 41), 40):
        rows = json.loads(repository.read(f"StructuredRegulatoryDocuments/{number}.json"))
        more = texts | {id_of(row): row["Passage"] for row in rows if row["Passage"].strip()}
        texts = more if sum(map(len, more.values())) <= SAMPLED_BYTES else texts
    documents = [{"id": name, "text": text} for name, text in texts.items()]
    return JudgedSet(
        "obliqa", documents, questions("ObliQA_test.json"), questions("ObliQA_dev.json")
    )


def legalbench(repository: Repository) -> JudgedSet:
    """200 questions, from each corpus in turn, against all privacy policies and non-disclosure
    agreements, and the two shortest merger agreements."""
    rng = random.Random(1)
    sizes = repository.sizes("src/data/corpus")
    names = [name for name in sizes if name.startswith(("privacy_qa/", "contractnli/"))]
    names += sorted((name for name in sizes if name.startswith("maud/")), key=sizes.__getitem__)[:2]

    def questions(corpus: str) -> list[Query]:
        queries = []
        for test in json.loads(repository.read(f"src/data/benchmarks/{corpus}.json"))["tests"]:
            spans = tuple(Span(s["file_path"], s["answer"]) for s in test["snippets"])
            if all(span.document in names for span in spans):
                queries.append(Query(test["query"], frozenset(s.text for s in spans), spans=spans))
        return rng.sample(queries, len(queries))

    turns = itertools.zip_longest(*map(questions, ("privacy_qa", "contractnli", "maud")))
    queries = [query for turn in turns for query in turn if query]
    documents = [as_file(name, repository.read(f"src/data/corpus/{name}")) for name in names]
    queries, others = queries[:SAMPLED_QUERIES], queries[SAMPLED_QUERIES : 2 * SAMPLED_QUERIES]
    return JudgedSet("legalbench", documents, queries, unlike(queries, others))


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


def of_real_folder(folder: Path) -> JudgedSet:
    files = sorted(path for path in folder.rglob("*") if path.is_file())
    documents = [as_file(str(path.relative_to(folder)), path.read_bytes()) for path in files]
    queries = [
        Query(q["question"], frozenset([q["fact"]]), fact=q["fact"])
        for name in ("tuning", "blind", "unseen")
        for q in read_json_lines(ROOT / "bench/answers" / name / "questions.jsonl")
        if q["folder"] == folder.name and q.get("fact")
    ]
    return JudgedSet(folder.name, documents, queries)


# A repository is recognised by a path that it has.
LOADERS = {
    "data/scifact.zip": scifact,
    "share/vaswani_npl/qrels": vaswani,
    "ObliQA_test.json": obliqa,
    "src/data/benchmarks/maud.json": legalbench,
    "data/financebench_open_source.jsonl": financebench,
    "data/search/code_idx_map.txt": cosqa,
    "data/LegalQuAD.json": legalquad,
}


def load(source: Path) -> JudgedSet:
    if source == Path("manuals"):
        return manuals()
    if (source / "questions.jsonl").exists():
        return of_folder(source)
    if source.parent.name == "folders":
        return of_real_folder(source)
    repository = Repository(source)
    for path, loader in LOADERS.items():
        if repository.has(path):
            return loader(repository)
    raise SystemExit(f"{source} has none of the sets")
