"""The Python package: installed as its users install it, and its API."""

import asyncio
import dataclasses
import os
import pathlib
import re
import shutil
import sys

import numpy as np
import pytest
import scans
from provider import Provider
from python_package import ROOT, Home, build_wheel
from shoald import ALL_ROLES, SLOWDOWN, Shoald, until
from test_docs import FENCE, pattern

pytestmark = pytest.mark.skipif(SLOWDOWN > 1, reason="Python would need the sanitizer, too")


@pytest.fixture(scope="module")
def home(tmp_path_factory):
    folder = tmp_path_factory.mktemp("home")
    wheel = build_wheel(folder, pathlib.Path(os.environ["SHOAL_TEST_DIR"]).parent)
    return Home(folder, "--no-index", wheel)


@pytest.fixture(scope="module")
def shoal(home):
    """The installed package, here."""
    sys.path.insert(0, str(home.packages))
    os.environ.update({k: v for k, v in home.env.items() if k == "SHOALD_MODELS"})
    import shoal.aio

    return shoal


@pytest.fixture
def db(shoal, tmp_path):
    with shoal.open(tmp_path / "data") as opened:
        yield opened


def test_the_examples_of_the_manual_print_what_it_says(home):
    """In their order, as one program."""
    blocks = FENCE.findall((ROOT / "docs/python.md").read_text())
    program = "".join(text for language, text in blocks if language == "python")
    wanted = [text for language, text in blocks if language == "text"]
    printed = home.run(home.python, "-c", program)
    assert re.fullmatch(".*?".join(map(pattern, wanted)) + ".*", printed, re.DOTALL), printed
    assert len(wanted) > 3


def test_points_expire(shoal, db):
    points = db["points"]
    points.upsert([[1, 0]], ids=[1], ttl=3600)
    points.upsert([[1, 0]], ids=[2], payloads=[{"a": 1}], expires_at="2001-01-01T00:00:00Z")
    (left,) = points.nearest([1, 0])
    assert left.id == 1 and "_expires_at" in left.payload
    for wrong in {"ttl": 0}, {"ttl": 1, "expires_at": "2001-01-01"}, {"expires_at": "soon"}:
        with pytest.raises(shoal.InvalidRequest):
            points.upsert([[1, 0]], **wrong)


def test_the_readme_makes_a_context(home, tmp_path):
    use = (ROOT / "README.md").read_text().partition("# Context for your own model\n")[2]
    (_, program), (_, wanted), *_ = FENCE.findall(use)
    printed = home.run(home.python, "-c", program.replace("./data", str(tmp_path / "data")))
    assert re.fullmatch(pattern(wanted), printed, re.DOTALL), printed


def test_a_directory_needs_no_model_of_its_own_beside_a_provider(shoal, tmp_path):
    with Provider() as provider:
        models = {"providers": [f"{provider.url},name=mock"], "local_models": False}
        with shoal.open(tmp_path / "data", **models) as db:
            db.add(["The ladder is kept behind the green shed."])
            answer = db.ask("Where is the ladder kept?")
            assert (answer.generated, answer.model, answer.place) == (True, "big-chat", "mock")
            assert "green shed" in answer.text and not answer.notes
            quick = db.ask("Where is the ladder kept?", effort="quick", trace=True)
            assert quick.step in [step["step"] for step in quick.trace] and not answer.trace
            assert quick.verdict in ("verified", "unverified") and 0 < quick.confidence <= 1
            assert "not verified" in str(dataclasses.replace(quick, verdict="unverified"))
            with pytest.raises(shoal.InvalidRequest, match="effort"):
                db.ask("Where?", effort="utmost")
            with pytest.raises(shoal.Denied, match="local_only"):
                db.create("vault", local_only=True)
            with pytest.raises(shoal.InvalidRequest, match="other providers"):
                shoal.open(tmp_path / "data")
        assert not list((tmp_path / "data").glob("generator*"))
        with pytest.raises(shoal.Error, match="--provider"):
            shoal.open(provider.url, **models)


def test_a_model_that_is_nowhere_is_refused(shoal, tmp_path):
    with pytest.raises(shoal.Error, match="neither a file nor a model"):
        shoal.open(tmp_path / "data", model="best")


def test_the_programs_come_along(home):
    assert home.run("shoal", "--version").startswith("libshoal ")
    assert home.run("shoald", "--version").startswith("shoald ")


@pytest.mark.parametrize("port", ["http", "nng"])
def test_a_program_goes_on_with_a_server_that_begins_anew(shoal, tmp_path, port):
    """It tells the server what it has seen, which is another server's."""
    with Shoald(tmp_path / "data") as server:
        url = f"http://{server.http}" if port == "http" else server.nng.replace("tcp", "shoal")
        with shoal.open(url) as db:
            db["v"].upsert([[1, 2]], ids=[1])
            server.kill()
            shutil.rmtree(server.data)
            server.start()
            db["v"].upsert([[1, 2], [3, 4]], ids=[1, 2])
            assert db["v"].count() == 2
        assert port == "nng" or 'status="409"' in server.call("GET", "/metrics")[1]


def test_vectors_come_as_lists_and_arrays(db):
    rows = np.random.default_rng(1).random((3000, 8))
    ids = db["v"].upsert(rows, ids=range(3000), payloads=[{"n": np.int64(i)} for i in range(3000)])
    assert ids[-1] == 2999 and db["v"].count() == 3000
    best = db["v"].nearest(rows[7], limit=2, with_vector=True)
    assert best[0].id == 7 and best[0].payload == {"n": 7} and best.is_complete
    assert np.allclose(best[0].vector, rows[7] / np.linalg.norm(rows[7]), atol=1e-5)
    others = {"must_not": [{"has_id": [7]}]}
    assert db["v"].nearest(list(rows[7]), exact=True, filter=others)[0].id != 7
    late = {"must": [{"key": "n", "range": {"gte": 2998}}]}
    assert [p.id for p in db["v"].points(filter=late)] == [2998, 2999]
    db["v"].delete([7])
    assert not db["v"].get([7])
    assert "<td>" in best._repr_html_()


def test_a_snapshot_brings_back_what_was(shoal, db):
    db["v"].upsert([[1, 2], [3, 4]], ids=[1, 2])
    made = db.snapshot()
    assert made.whole and made.collections == ["v"]
    db["v"].delete([1])
    db.restore(made.name, "v")
    assert db["v"].count() == 2
    assert [s.name for s in db.snapshots()] == [made.name]
    assert db.verify_snapshots()["sound"]
    other = db.snapshot(partial=True)
    assert (other.state, other.missing) == ("complete", [])
    db.drop_snapshot(other.name)
    db.drop_snapshot(made.name)
    assert not db.snapshots()
    with pytest.raises(shoal.NotFound, match=made.name):
        db.restore(made.name)


def test_errors_are_exceptions_with_the_sentences_of_the_engine(shoal, db):
    with pytest.raises(shoal.NotFound, match="books"):
        db["books"].info()
    db.create("books", dim=2)
    with pytest.raises(shoal.AlreadyExists):
        db.create("books", dim=2)
    with pytest.raises(ValueError, match="2"):  # InvalidRequest is one
        db["books"].upsert([[1, 2, 3]])
    with pytest.raises(shoal.InvalidRequest, match="one length"):
        db["books"].upsert([[1, 2], [3]])
    db.close()
    with pytest.raises(shoal.InvalidRequest, match="closed"):
        db.collections()


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with Shoald(tmp_path_factory.mktemp("server") / "data", roles=ALL_ROLES) as s:
        s.wait_models()
        yield s


def test_a_server_does_the_same(shoal, home, server):
    with shoal.open(server.nng.replace("tcp", "shoal")) as db:
        with pytest.warns(UserWarning, match="nothing.txt"):
            made = db.ingest(home.path / "notes", home.path / "nothing.txt", progress=False)
        assert made.stored == 2 and made.failed == 1
        assert made.problems == {str(home.path / "nothing.txt"): "cannot find it"}
        again = db.ingest(home.path / "notes")
        assert again.unchanged == 2 and again.stored == 0
        answer = db.ask("When does the harbour open?")
        assert "six" in answer.text and answer.citations[0].document.endswith("harbour.txt")
        assert "six" in answer.sources[0].quote and "\nSources:\n- " in str(answer)
        assert "".join(db.stream("When does the harbour open?")) == answer.text
        assert "<li>" in answer._repr_html_()
        assert db.ask("Who was the first emperor of China?").abstained
        assert db.add("Rye bread needs sourdough.", ids=["x"], metadatas=[{"by": "Ann"}]) == ["x"]
        by_ann = {"must": [{"key": "metadata.by", "match": {"value": "Ann"}}]}
        assert [d.id for d in db.documents(filter=by_ann)] == ["x"]
        assert [p.document for p in db.search("bread", filter=by_ann)] == ["x"]
        assert db.search("sourdough", weights={"vectors": 0})[0].document == "x"
        assert db.search("sourdough", recency=3600)[0].boost > 2.9
        for call in db.search, db.ask:
            for name, wrong in ("weights", {"words": -1}), ("rerank_depth", 65), ("recency", 0):
                with pytest.raises(shoal.Error, match=name):
                    call("bread", **{name: wrong})
        assert db.remove("x", "y") == 1 and len(db.documents()) == 2
        assert db.erase("x")["receipt"]["nodes"][0]["state"] == "clean"


def test_scans_warn_and_are_marked(shoal, server, tmp_path, monkeypatch):
    lease = tmp_path / "lease.pdf"
    lease.write_bytes(scans.letter_with_scan())
    with shoal.open(server.nng.replace("tcp", "shoal")) as db:
        monkeypatch.setenv("SHOAL_OCR", "off")
        with pytest.warns(UserWarning, match="lease.pdf: page 2: it has only pictures"):
            made = db["scans"].ingest(lease)
        assert made.warnings == {str(lease): db["scans"].documents()[0].warnings}
        monkeypatch.delenv("SHOAL_OCR")
        assert db["scans"].ingest(lease).warnings == {}
        assert db["scans"].search("rent")[0].place.endswith("(OCR)")


def test_models_are_rolled_out_and_embedders_changed(shoal, tmp_path):
    with Provider(["old", "new", "word-embed"]) as provider, \
            Shoald(tmp_path / "a", args=["--provider", f"{provider.url},generator=old"]) as a, \
            shoal.open(f"http://{a.http}") as db:
        assert db.rollout("new", share=10)["replaces"] == "old"
        assert [(r["model"], r["state"]) for r in db.rollouts()] == [("new", "running")]
        db.rollback("new")
        assert db.rollouts() == []
        notes = db.create("notes", embedder="word-embed")
        notes.add(["The ladder is kept behind the green shed."])
        notes.change_embedder("start", "word-embed", passage_prefix="tell: ")
        until(lambda: notes.embedder_status()["state"] == "ready", [a])
        notes.change_embedder("switch")
        assert notes.embedder_status()["state"] == "switched"
        assert provider.has_seen("tell: The ladder")
        with pytest.warns(UserWarning, match="no model `gone`"):
            db.call("PUT", "/v1/prices/gone", {"input": 1})


def test_the_event_loop_goes_on(shoal, home, server):
    async def run():
        async with await shoal.aio.open(server.nng.replace("tcp", "shoal")) as db:
            await db.ingest(home.path / "notes")
            await db["a"].upsert([[1.0, 0.0], [0.0, 1.0]], ids=[1, 2])
            turns = 0
            asked = asyncio.create_task(db.ask("When does the harbour open?"))
            while not asked.done():
                await asyncio.sleep(0)
                turns += 1
            pieces = [text async for text in db.stream("When does the harbour open?")]
            return turns, "".join(pieces) == (await asked).text, await db["a"].nearest([0.0, 1.0])

    turns, same, found = asyncio.run(run())
    assert turns > 1 and same and found[0].id == 2


def test_ctrl_c_ends_a_call(home, server):
    """It comes while the call is in C, and the server does not answer."""
    program = """
import os, signal, sys, shoal
from shoal._library import lib

call = lib.shoal_call
lib.shoal_call = lambda *words: os.kill(os.getpid(), signal.SIGINT) or call(*words)
try:
    shoal.open(sys.argv[1]).collections()
except KeyboardInterrupt:
    print("ended")
"""
    with server.standing_still():
        said = home.run(home.python, "-c", program, server.nng.replace("tcp", "shoal"))
    assert said == "ended\n"
