"""`shoal eval` of searches and contexts. A server with planned replies gives known ranks, and a
real one with mock embedders gives collections, BEIR's files and a standby."""

import json
import math
import subprocess
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any

import pytest
from provider import Provider, stream, whole
from shoald import BIN, Shoald, acting, scaled
from test_embedder_change import Embedders, Notes, text_of, vector_of

type Json = dict[str, Any]


def shoal(url: str, *words: object, lines: Iterable[Json] = (), code: int = 0) -> tuple[str, str]:
    done = subprocess.run([BIN / "shoal", "--url", url, *map(str, words)], text=True, check=False,
                          input="".join(json.dumps(line) + "\n" for line in lines),
                          capture_output=True, timeout=scaled(60))
    assert done.returncode == code, done.stdout + done.stderr
    return done.stdout, done.stderr


class Planned(Provider):  # type: ignore[misc]
    """A search finds the documents that its text names: in "a b|c" a and b, or with `rerank` c."""

    stored = ("a", "b", "c", "d", "x", "y", "docs/e.md", "one/f.md", "two/f.md")

    def usual(self, path: str, body: Json) -> object:
        if path.endswith("/documents/list"):
            at = body.get("offset", 0)
            page = set(body["documents"]) & set(self.stored) if "documents" in body else None
            result: Json = {"documents": [{"id": d} for d in self.stored[at : at + 4]],
                            "next_offset": at + 4 if at + 4 < len(self.stored) else None}
            return whole(200, {"result": result if page is None
                               else {"documents": [{"id": d} for d in page]}})
        names = body["text"].split("|")["rerank" in body].split()
        result = {"passages": [{"document": d} for d in names], "text": " ".join(names),
                  "tokens": 10 * len(names)}
        return whole(200, {"result": result, **({"warning": "slow"} if "y" in names else {})})

    def run(self, lines: Iterable[Json], *words: object, code: int = 0) -> tuple[str, str]:
        return shoal(self.url, "eval", "c", "-", *words, lines=lines, code=code)

    def report(self, lines: Iterable[Json], *words: object) -> Json:
        return dict(json.loads(self.run(lines, "--json", *words)[0]))


@pytest.fixture
def planned() -> Iterator[Planned]:
    with Planned() as running:
        yield running


def queries(*texts: str) -> list[Json]:
    return [{"question": text, "documents": ["a"]} for text in texts]


def test_passages_are_ranked_as_documents_with_grades(planned: Planned) -> None:
    lines: list[Json] = [{"question": "x x b b a c", "documents": {"a": 3, "b": 1, "c": 2, "d": 1}},
                         {"question": "x c e", "documents": {"x": 0, "c": -1, "a": 1}}]
    report = planned.report(lines, "--cutoff=3")
    graded, missed = (query["search"] for query in report["queries"])
    ideal = 3 + 2 / math.log2(3) + 1 / 2
    assert graded["ndcg"] == pytest.approx((1 / math.log2(3) + 3 / 2) / ideal)
    assert (graded["recall"], graded["mrr"], graded["documents"]) == (0.5, 0.5, list("xbac"))
    assert missed["ndcg"] == missed["recall"] == missed["mrr"] == 0
    assert report["metrics"]["search"]["recall"] == {"mean": 0.25, "queries": 2}
    assert planned.sent("collections/c/search")[0] == {
        "text": "x x b b a c", "limit": 3, "per_document": 1}
    assert not planned.sent("collections/c/ask") and not report["notes"]
    assert "No relevant document was found for:\n  line 2: x c e\n" in planned.run(lines)[0]


def test_nothing_is_counted_or_left_out_in_silence(planned: Planned) -> None:
    lines: list[Json] = [
        {"question": "a", "documents": ["a", "a", "gone"]},
        {"question": "docs/e.md", "documents": ["e.md", "docs/e.md"]},
        {"question": "two/f.md one/f.md", "documents": ["f.md"]},
        {"question": "y", "documents": {"y": 0}},
        {"question": "a", "documents": ["a"]},
        {"question": "b", "id": "bare"},
    ]
    out, err = planned.run(lines, "--json")
    report = json.loads(out)
    assert [query["search"]["recall"] for query in report["queries"]] == [0.5, 1, 1, 0, 1]
    assert report["notes"] == [line.removeprefix("shoal: ") for line in err.splitlines()[-8:]] == [
        "repeated judgments, of which the highest grade counts once: 1 (a)",
        "queries that repeat an earlier one, and count again: 1 (line 5)",
        "queries without judged documents, which are left out of search: 1 (bare)",
        "queries without a relevant document, which score 0: 1 (line 4)",
        "relevant documents that c lacks, which count as missed: 1 (gone)",
        "names that fit several documents of c, of which the first hit counts: 1 (f.md)",
        "documents of c that a query names in two ways, which count once: 1 (docs/e.md)",
        "replies with a warning: 1 (slow)",
    ]


def test_a_comparison_has_the_paired_interval_and_the_worst_change_first(planned: Planned) -> None:
    lines = queries("x a|a", "a|x a", "b a|b a", "a|x", "x|a")
    report = planned.report(lines, "--versus", "rerank=true")
    mrr = report["metrics"]["search"]["mrr"]
    margin = 2.776445 * math.sqrt(2.5 / 4 / 5)  # Student's t for 4 degrees of freedom
    assert (mrr["mean"], mrr["versus"], mrr["better"], mrr["worse"]) == (0.6, 0.6, 2, 2)
    assert mrr["interval"] == pytest.approx([-margin, margin]) and mrr["verdict"] == "undecided"
    assert [change["line"] for change in report["changed"]] == [4, 2, 1, 5]
    assert report["queries"][3]["versus"]["search"]["documents"] == ["x"]
    assert report["versus"] == {"collection": "c", "settings": {"rerank": True}}
    out = planned.run(lines, "--versus", "rerank=true")[0]
    assert "decides nothing" in out
    assert "worst first:\n  nDCG@10 1.000 -> 0.000  line 4: a|x\n" in out


@pytest.mark.parametrize("texts, verdict, said", [
    (["x|a"] * 6, "better", "B is better than A"),
    (["a|x"] * 7 + ["a|a"], "worse", "B is worse than A"),
    (["x|a"] * 5, "undecided", "decides nothing: only 5 queries have changed"),
    (["x|a"], "undecided", "decides nothing: only 1 query has changed"),
    (["x|a"] * 5 + ["a|x"] * 3, "undecided", "decides nothing: the interval includes 0"),
    (["a|a"] * 9, "same", "no query has changed"),
])
def test_a_verdict_needs_more_than_chance(
    planned: Planned, texts: list[str], verdict: str, said: str
) -> None:
    report = planned.report(queries(*texts), "--versus=rerank=true")
    assert report["metrics"]["search"]["ndcg"]["verdict"] == verdict
    assert said in planned.run(queries(*texts), "--versus=rerank=true")[0]


def test_each_request_gets_the_settings_that_it_takes(planned: Planned, tmp_path: Path) -> None:
    def answer(text: str) -> object:
        return stream({"type": "done", "answer": text, "step": "write"})

    planned.plan("collections/c/ask", answer("Crane."))
    planned.plan("collections/other/ask", answer("Ferry."))
    lines: list[Json] = [{"question": "x a crane|x", "documents": ["a", "b"], "answers": ["crane"]}]
    report = planned.report(
        lines, "--measure=context,answers", "--weights=words=2", "--max-tokens=99", "--model=big",
        "--effort=thorough", "--versus=collection=other", "--versus=rerank=false",
        "--versus=max_tokens=", "--versus=model=small", "--save", tmp_path / "saved")
    weights = {"weights": {"words": 2}}
    asked = {"question": "x a crane|x", "temperature": 0, "effort": "thorough", **weights}
    assert planned.sent("collections/c/context") == [
        {"text": "x a crane|x", "max_tokens": 99, **weights}]
    assert planned.sent("collections/other/context") == [
        {"text": "x a crane|x", "rerank": False, **weights}]
    for name, model in ("c", "big"), ("other", "small"):
        (sent,) = planned.sent(f"collections/{name}/ask")
        assert sent.items() >= {**asked, "model": model}.items() and "max_tokens" not in sent
    pairs = {name: (m["mean"], m["versus"]) for name, m in report["metrics"]["context"].items()}
    assert pairs == {"recall": (0.5, 0), "has_answer": (1, 0), "tokens": (30, 10),
                     "precision": (pytest.approx(1 / 3), 0)}
    assert [(c["measure"], c["metric"]) for c in report["changed"]] == [
        ("context", "recall"), ("answers", "right")]
    assert report["metrics"]["answers"]["wrong"]["worse"] == 1 and not report["failures"]
    assert report["versus"]["failures"][0]["answer"] == "Ferry."
    saved = [json.loads(line) for line in (tmp_path / "saved").read_text().splitlines()]
    assert [(s["side"], "context" in s) for s in saved] == [
        ("A", True), ("B", True), ("A", False), ("B", False)]


@pytest.mark.parametrize("option, code, said", [
    ("--effort=quick", 2, "does not use --effort unless it measures answers"),
    ("--versus=max-tokens=9", 2, "does not use --max-tokens unless it measures context"),
    ("--limit=20", 2, "a search has the cutoff"),
    ("--versus=other", 2, "write collection=NAME"),
    ("--versus=cutoff=3", 2, "write collection=NAME"),
    ("--versus=rerank=perhaps", 2, "rerank"),
    ("--versus=rerank=true\nrerank=false", 2, "twice"),
    ("--measure=speed", 2, 'not "speed"'),
    ("--measure=answers", 1, "no query has answers"),
])
def test_what_would_not_be_measured_is_refused(
    planned: Planned, option: str, code: int, said: str
) -> None:
    assert said in planned.run(queries("a"), option, code=code)[1] and not planned.requests


def test_judgments_may_be_those_of_trec_and_bad_ones_are_named(
    planned: Planned, tmp_path: Path
) -> None:
    def run(judgments: str, lines: list[Json], code: int) -> tuple[str, str]:
        (tmp_path / "qrels").write_text(judgments)
        return planned.run(lines, "--qrels", tmp_path / "qrels", "--json", code=code)

    lines: list[Json] = [{"id": 7, "question": "x a"}]
    out, err = run("7  Q0 a 2\r\n\n8 Q0 a 1\n", lines, 0)
    assert json.loads(out)["metrics"]["search"]["mrr"]["mean"] == 0.5
    assert "judgments of unknown queries, which are left out: 1 (8)" in err
    said = run("q\td\tscore\n7\ta\n7\ta\t0.5\n7\ta\thigh\n", lines, 1)[1].splitlines()
    assert [line.split(": ")[1] for line in said] == [f"the judgments, line {n}" for n in (2, 3, 4)]
    assert "no judgment has" in run("8\ta\t1\n", lines, 1)[1]
    assert "line 2: an earlier query has the id 7" in run("7\ta\t1\n", lines * 2, 1)[1]
    for wrong in [1], {"a": "high"}, {"a": 1.5}, "a":
        assert "line 1: " in planned.run([{"question": "a", "documents": wrong}], code=1)[1]


def test_a_failure_leaves_only_whole_pairs(planned: Planned) -> None:
    found = whole(200, {"result": {"passages": [{"document": "a"}]}})
    planned.plan("collections/c/search", found, found, found, whole(400, {}))
    out, err = planned.run(queries("a", "b", "c"), "--versus=rerank=true", "--json", code=1)
    assert json.loads(out)["metrics"]["search"]["ndcg"]["queries"] == 1
    assert "line 2 of A: " in err and "ended after 1 of 3 queries" in err


@pytest.fixture(scope="module")
def real(tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[Embedders, Shoald]]:
    with Embedders() as provider, Shoald(tmp_path_factory.mktemp("eval") / "a",
                                         args=["--provider", provider.url]) as server:
        yield provider, server


def test_the_files_of_beir_are_loaded_and_measured(
    real: tuple[Embedders, Shoald], tmp_path: Path
) -> None:
    url = f"http://{real[1].http}"
    long = "\n\n".join(f"The ferry sails on day {n} of the summer. " * 20 for n in range(12))
    corpus = [("1", "Ferries", long), ("2", "", "A ferry needs a pilot."), ("3", "Cranes", "")]
    shoal(url, "collection", "create", "beir", "--embedder", "none")
    shoal(url, "mirror", "beir", "corpus", "-", "--row-id", "_id", "--row-text", "{title}\n{text}",
          lines=[{"_id": d, "title": title, "text": text, "metadata": {}}
                 for d, title, text in corpus])
    (tmp_path / "test.tsv").write_text(
        "query-id\tcorpus-id\tscore\nq1\t2\t1\nq2\t3\t1\nq2\t404\t1\n")
    asked = {"q1": "ferry sails summer", "q2": "cranes", "train": "pilot"}
    out = shoal(url, "eval", "beir", "-", "--qrels", tmp_path / "test.tsv", "--json", "--cutoff=2",
                lines=[{"_id": q, "text": text, "metadata": {}} for q, text in asked.items()])[0]
    report = json.loads(out)
    assert [(q["id"], q["search"]["documents"], q["search"]["mrr"]) for q in report["queries"]] == [
        ("q1", ["1", "2"], 0.5), ("q2", ["3"], 1)]
    assert [note.rpartition(": ")[2] for note in report["notes"]] == ["1 (train)", "1 (404)"]


def test_a_standby_is_measured_and_another_embedder_is_refused(
    real: tuple[Embedders, Shoald]
) -> None:
    provider, server = real
    url = f"http://{server.http}"
    notes = Notes(server, "changing").make(4)
    lines: list[Json] = [{"question": f"where is thing{n}x", "documents": [str(n)]} for n in (1, 2)]
    said = shoal(url, "eval", "changing", "-", "--embedder=new-embed", lines=lines, code=1)
    assert not said[0] and "no vectors of new-embed" in said[1]
    notes.do("start", model="new-embed")
    notes.wait()
    out = shoal(url, "eval", "changing", "-", "--versus=embedder=new-embed", lines=lines)[0]
    assert 'B: changing {"embedder":"new-embed"}' in out and "no query has changed" in out
    for model in "old-embed", "new-embed":
        texts = {t for b in provider.sent("embeddings") if b["model"] == model for t in b["input"]}
        assert texts >= {text_of(1), "where is thing1x", "where is thing2x"}


def test_the_standby_shows_a_tenant_only_its_own(tmp_path: Path) -> None:
    with Embedders() as provider, Shoald(
        tmp_path / "a", args=["--provider", provider.url, "--api-key", "k"]
    ) as server:
        url, path = f"http://{server.http}", "/v1/collections/c"
        shoal(url, "--key=k", "collection", "create", "c", "--embedder=old-embed")
        for n, tenant in enumerate(["ada", "bob"]):
            body = {"documents": [{"id": tenant, "text": text_of(n)}]}
            server.ok("PUT", f"{path}/documents", body,
                      headers={"api-key": acting("k", tenant=tenant)})
        shoal(url, "--key=k", "embedder", "start", "c", "new-embed")
        shoal(url, "--key=k", "embedder", "wait", "c")
        (hit,) = server.ok("POST", f"{path}/search", {"text": text_of(1), "embedder": "standby"},
                           headers={"api-key": acting("k", tenant="ada")})["passages"]
        cosine = math.sumprod(*(vector_of("new-embed", text_of(n)) for n in (0, 1)))
        assert hit["document"] == "ada" and hit["score"] == pytest.approx(cosine, abs=1e-5)
        out = shoal(url, "--key=k", "eval", "c", "-", "--json", "--embedder=standby",
                    "--tenant=ada", "--versus=tenant=bob",
                    lines=[{"question": text_of(0), "documents": ["ada"]}])[0]
        (query,) = json.loads(out)["queries"]
        assert [side["search"]["documents"] for side in (query, query["versus"])] == [
            ["ada"], ["bob"]]
