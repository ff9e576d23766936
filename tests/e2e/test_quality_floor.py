"""A floor for search and answers on real files, with the default models.

The files are a PDF, plain texts and web pages of Debian's packages, and the questions are the
model-labelled ones that the set `everyday` of bench/answers has about them. The rules of bench/
judge the results. Only requests without a limit of time are used, so a busy machine gives the same
results: a search without `rerank` stops reranking after ten seconds.

Each bound leaves room for one or two questions, since kernels for other processors round
differently. Raise a floor when the counts rise. Some questions were tuned with, so the counts guard
against regressions and say nothing of unseen files.
"""

import gzip
import hashlib
import pathlib
import subprocess
import sys
from collections import Counter

import pytest
from shoald import ALL_ROLES, BIN, Shoald, rounds, scaled

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "bench"))
from answer_documents import LISTED
from answer_judge import is_right
from answer_set import written
from answer_table import holds
from common import read_json_lines

FILES = ("fhs.pdf", "constitution.txt", "bug-reporting.txt", "apt-offline.html", "apt-wget.html")
PATH = "/v1/collections/real"
QUESTIONS = [
    q for q in written("everyday", []).questions if q.document in FILES and q.language == "en"
]
ANSWERABLE = [q for q in QUESTIONS if q.answers]
UNANSWERABLE = [q for q in QUESTIONS if not q.answers]
# An answer takes a second of a core, so the short form asks a sample.
ASKED = rounds(ANSWERABLE[::4] + UNANSWERABLE[::2], QUESTIONS)


def copy_files(folder):
    """The labels hold only for the files of Debian 12, so other versions skip the tests."""
    folder.mkdir()
    for listed in read_json_lines(LISTED):
        if listed["name"] in FILES:
            source = pathlib.Path("/", listed["file"])
            package = listed["package"].removeprefix("apt:")
            assert source.exists(), f"{source} is missing: install the Debian package {package}"
            content = source.read_bytes()
            content = gzip.decompress(content) if source.suffix == ".gz" else content
            if hashlib.sha256(content).hexdigest() != listed["sha256"]:
                pytest.skip(f"{source} is not the version that the questions were written for")
            (folder / listed["name"]).write_bytes(content)


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    folder = tmp_path_factory.mktemp("floor")
    copy_files(folder / "real")
    with Shoald(folder / "data", roles=ALL_ROLES) as s:
        s.wait_models()
        url = s.nng.replace("tcp://", "shoal://")
        # The models read a document's path, so it must not have the temporary folder's name.
        command = [BIN.resolve() / "shoal", "--url", url, "ingest", "real", "real"]
        subprocess.run(command, cwd=folder, check=True, timeout=scaled(600))
        yield s


def rank_of(server, question, rerank):
    """Returns the place of the passage that answers, from 1 to 5, or None."""
    body = {"text": question.text, "limit": 5, "rerank": rerank}
    passages = server.ok("POST", f"{PATH}/search", body)["passages"]
    return next((i for i, p in enumerate(passages, 1) if holds(p, question)), None)


@pytest.fixture(scope="module")
def ranks(server):
    return {q.id: rank_of(server, q, rerank=False) for q in ANSWERABLE}


@pytest.fixture(scope="module")
def answers(server):
    path = f"{PATH}/ask?timeout=3600"
    return [(q, server.ok("POST", path, {"question": q.text}, timeout=120)) for q in ASKED]


def outcome_of(question, answer):
    if answer["abstained"]:
        return "missed" if question.answers else "refused"
    return "right" if is_right(answer["answer"], question.answers) else "wrong"


def count_outcomes(answers):
    """Prints each outcome too, which pytest shows if the test fails."""
    for question, answer in answers:
        print(outcome_of(question, answer), answer["verdict"], question.id, question.text)
    return Counter(outcome_of(question, answer) for question, answer in answers)


def test_search_finds_the_passage_that_answers(ranks):
    assert len(ranks) == 58, "the floors are for another number of questions"
    assert sum(rank is not None for rank in ranks.values()) >= 53, ranks
    assert sum(rank == 1 for rank in ranks.values()) >= 39, ranks


def test_the_reranker_puts_the_passage_first_where_search_did_not(server, ranks):
    behind = {q.id: rank_of(server, q, rerank=True) for q in ANSWERABLE if ranks[q.id] != 1}
    assert sum(rank is None for rank in behind.values()) <= 2, behind
    assert sum(rank != 1 for rank in behind.values()) <= 10, behind


def test_answers_are_right_or_refused(answers):
    outcomes = count_outcomes(answers)
    assert outcomes["right"] >= rounds(12, 50)
    assert outcomes["wrong"] <= rounds(1, 6)
    assert outcomes["refused"] >= rounds(3, 6)


def test_many_answers_are_verified_and_those_are_right(answers):
    outcomes = count_outcomes([(q, a) for q, a in answers if a["verdict"] == "verified"])
    assert outcomes["right"] >= rounds(8, 37)
    assert outcomes["wrong"] <= rounds(1, 2)
