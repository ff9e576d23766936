"""`eval` in Python. test_eval_searches.py has the metrics, which are the same code."""

import asyncio
import importlib
import json
import re
import threading
from pathlib import Path
from typing import Any

import pytest
import test_metadata
from test_capable import CHAT, says
from test_metadata import FERRY, KEY, ROOT, WHEN, Rig

pytestmark = test_metadata.pytestmark
rig = test_metadata.rig

TEXTS = {f"d{n}": f"Shelf number{n} holds parts." for n in range(8)}
# No word of a query is in a text, so only an embedder that knows "code" can find them.
QUERIES = [{"id": n, "question": f"code{n}", "documents": [f"d{n}"]} for n in range(8)]


def knowing(texts: list[str]) -> list[list[float]]:
    return [[float(str(n) in text) for n in range(8)] for text in texts]


def mistaken(texts: list[str]) -> list[list[float]]:
    return [row[::-1] if "code" in text else row
            for text, row in zip(texts, knowing(texts), strict=True)]


def filled(db: Any, embedder: Any) -> Any:
    docs = db.collection(embedder.__name__, embedder=embedder)
    docs.add(list(TEXTS.values()), ids=list(TEXTS))
    return docs


def test_two_embedders_of_the_caller_are_compared(rig: Rig) -> None:
    told: list[tuple[int, int]] = []
    with rig.package.open() as db:
        old, new = filled(db, mistaken), filled(rig.db, knowing)
        result = old.eval(QUERIES, versus=new, cutoff=1, progress=told.append)
        narrowed = old.eval(QUERIES, versus={"collection": new, "filter": {"must": [
            {"key": "document", "match": {"value": "d3"}}]}}, cutoff=1)
    assert result.search["ndcg"] == rig.package.Metric(0, 8, 1, 1, (1, 1), 8, 0, "better")
    assert told[-1] == (8, 8) and not result.context and not result.answers and not result.notes
    assert "B is better than A" in str(result) and "B: knowing" in repr(result)
    assert str(narrowed.changed) == "search ndcg 0.000 -> 1.000  code3"
    assert narrowed.changed.rows()[0]["id"] == 3


def test_files_and_mappings_give_the_same(rig: Rig, tmp_path: Path) -> None:
    docs = filled(rig.db, knowing)
    beir = [{"_id": f"q{n}", "text": f"code{n}"} for n in range(3)]
    (tmp_path / "queries.jsonl").write_text("\n".join(map(json.dumps, beir)))
    (tmp_path / "test.tsv").write_text("query-id\tcorpus-id\tscore\nq0\td0\t2\nq1\tgone\t1\n")
    of_files = docs.eval(tmp_path / "queries.jsonl", judgments=str(tmp_path / "test.tsv"))
    given = docs.eval(iter(beir), judgments={"q0": {"d0": 2}, "q1": {"gone": 1}})
    assert of_files.search["mrr"] == given.search["mrr"] == rig.package.Metric(0.5, 2)
    assert of_files.notes == given.notes and len(given.notes) == 2
    assert "Note: relevant documents that knowing lacks" in str(given)


def test_contexts_and_answers_are_measured_as_the_handles_user(rig: Rig) -> None:
    docs = rig.new()
    ada, bob = rig.tenant("ada", docs), rig.tenant("bob", docs)
    ada.add([FERRY], ids=["ferry"])
    bob.add(["Hens lay eggs."], ids=["hens"])
    asked = [{"question": WHEN, "answers": ["nine"], "documents": ["ferry"]}]
    result = ada.eval(asked, versus=bob, measure="context", max_tokens=100)
    assert (result.context["has_answer"].mean, result.context["has_answer"].versus) == (1, 0)
    assert result.context["recall"].interval is None and "(ferry)" in result.notes[0]
    rig.model.plan(CHAT, says("It leaves at nine [1]."))
    answered = ada.eval(asked, effort="thorough")
    assert answered.answers["right"].mean == answered.report["all"]["recall"] == 1
    assert "nine" in answered.report["queries"][0]["answers"]["answer"] and not answered.search


def test_what_is_wrong_is_raised(rig: Rig) -> None:
    docs = filled(rig.db, knowing)
    for queries, more, said in [
        ([{"question": "a", "documents": "d1"}, {}], {}, "(?s)question 1: .*question 2: "),
        (QUERIES, {"effort": "quick"}, "does not use effort unless it measures answers"),
        (QUERIES, {"versus": {"max_tokens": 5}}, "does not use max_tokens"),
        (QUERIES, {"versus": "other"}, "versus is a collection"),
        (QUERIES, {"embedder": knowing}, "one of your own"),
        (QUERIES, {"embedder": "word-embed"}, "word-embed"),
        (QUERIES, {"measure": ["search", "speed"]}, "speed"),
        (QUERIES, {"cutoff": 0}, "cutoff"),
        (QUERIES, {"judgments": {0: {"a\tb": 1}}}, "tab"),
        (QUERIES[0], {}, "a list"),
    ]:
        with pytest.raises(rig.package.InvalidRequest, match=said):
            docs.eval(queries, **more)
    with pytest.raises(TypeError, match="no setting rerankk"):
        docs.eval(QUERIES, versus={"rerankk": True})
    with pytest.raises(rig.package.NotFound):
        docs.eval(QUERIES, versus=rig.db["absent"])

    def interrupted(_: object) -> list[list[float]]:
        raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        docs.eval(QUERIES, progress=interrupted)
    with pytest.raises(KeyboardInterrupt):
        rig.db.collection("knowing", embedder=rig.package.Embedder(interrupted, name="knowing")
                          ).eval(QUERIES)


def test_asyncio_awaits_the_embedder_on_its_loop(rig: Rig) -> None:
    filled(rig.db, knowing)
    threads = set()

    async def embed(texts: list[str]) -> list[list[float]]:
        threads.add(threading.current_thread())
        return knowing(texts)

    async def run() -> Any:
        async with await importlib.import_module("shoal.aio").open(rig.url, api_key=KEY) as db:
            docs = db.collection("knowing", embedder=rig.package.Embedder(embed, name="knowing"))
            return await docs.eval(QUERIES, versus=docs)

    ndcg = asyncio.run(run()).search["ndcg"]
    assert (ndcg.mean, ndcg.verdict) == (1, "same") and threads == {threading.main_thread()}


@pytest.mark.usefixtures("rig")
def test_the_example_of_the_guide_runs(capsys: pytest.CaptureFixture[str]) -> None:
    guide = (ROOT / "docs/evaluation.md").read_text()
    (example,) = re.findall(r"```py\n(.*?)```", guide, re.DOTALL)
    names: dict[str, Any] = {}
    exec(example, names)  # noqa: S102
    names["db"].close()
    assert "no query has changed" in capsys.readouterr().out
