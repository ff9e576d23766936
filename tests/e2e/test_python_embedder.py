"""Python with the caller's embedder, with given vectors and with words alone. No model runs."""

import asyncio
import contextvars
import functools
import itertools
import os
import signal
import threading
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import numpy as np
import pytest
from python_package import ROOT
from shoald import BIN, SLOWDOWN, Shoald

pytestmark = pytest.mark.skipif(SLOWDOWN > 1, reason="Python would need the sanitizer, too")

#: Each text's vector says which of these it is about, so a hit by meaning shares no word.
TOPICS = (("harbour", "ships"), ("bread", "baking"), ("ladder", "climbing"))
TEXTS = ["The harbour opens at six.", "Rye bread takes an hour.", "The ladder is in the shed."]
IDS = ["harbour", "bread", "ladder"]
names = (f"c{number}" for number in itertools.count())


def topics(texts: list[str]) -> list[list[float]]:
    return [[0.01 + any(word in text for word in words) for words in TOPICS] for text in texts]


class Recording:
    def __init__(self) -> None:
        self.calls: list[list[str]] = []

    def __call__(self, texts: list[str]) -> Any:
        self.calls.append(texts)
        return np.array(topics(texts))


class Failure(ValueError):
    pass


@pytest.fixture(scope="module")
def shoal() -> Iterator[Any]:
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("SHOAL_LIBRARY", str(BIN.parent / "lib/libshoal-embedded.so"))
        patch.syspath_prepend(ROOT / "python")
        import shoal.aio

        yield shoal


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Shoald]:
    with Shoald(tmp_path_factory.mktemp("server")) as running:
        yield running


@pytest.fixture(scope="module")
def db(shoal: Any) -> Iterator[Any]:
    with shoal.open(embedder=topics, local_models=False) as opened:
        yield opened


@pytest.fixture(params=["temporary", "shared", "http", "nng"])
def anywhere(request: Any, shoal: Any, server: Shoald, tmp_path: Path) -> Iterator[Any]:
    arguments = {
        "temporary": {"local_models": False},
        "shared": {"where": tmp_path / "data", "shared": True, "local_models": False},
        "http": {"where": f"http://{server.http}"},
        "nng": {"where": server.nng.replace("tcp", "shoal")},
    }
    with shoal.open(**arguments[request.param], embedder=topics) as opened:
        yield opened


def best(collection: Any, query: str, **more: Any) -> str:
    return str(collection.search(query, limit=1, **more)[0].document)


def test_every_write_and_read_uses_the_function(anywhere: Any, tmp_path: Path) -> None:
    notes = anywhere[next(names)]
    notes.add(TEXTS[:1], ids=IDS[:1])
    notes.upload(TEXTS[1].encode(), id="bread.txt")
    notes.mirror("rows", [{"id": "row", "text": TEXTS[2]}])
    assert [best(notes, words[1]) for words in TOPICS] == ["harbour", "bread.txt", "row"]
    assert notes.context("baking", limit=1).passages[0].text == TEXTS[1]
    assert notes.ask("climbing", limit=1).passages[0].text == TEXTS[2]
    notes.remove("row")
    notes.update("bread.txt", "A ladder leans on the wall.")
    assert best(notes, "climbing") == "bread.txt"
    (tmp_path / "loaf.md").write_text("# Loaves\n\nWhite bread is quicker.")
    assert notes.ingest(tmp_path / "loaf.md").stored == 1
    assert best(notes, "baking").endswith("loaf.md")
    ada = anywhere.acting_for(tenant="ada")[next(names)]
    ada.add(TEXTS, ids=IDS)
    assert best(ada, "ships") == "harbour"


def test_a_whole_test_starts_no_model_and_prints_nothing(shoal: Any, capfd: Any) -> None:
    def children() -> set[str]:
        lists = Path("/proc/self/task").glob("*/children")
        return {pid for path in lists for pid in path.read_text().split()}

    before = children()
    with shoal.open(embedder=lambda texts: topics(texts)) as brief:
        brief.add(TEXTS, ids=IDS)
        assert best(brief, "baking") == "bread"
        started = [Path(f"/proc/{pid}/exe").resolve().name for pid in children() - before]
        assert started == ["shoal-extract-text"]
    assert capfd.readouterr() == ("", "")


def test_only_new_texts_are_embedded_and_in_one_call(db: Any) -> None:
    embed = Recording()
    notes = db.collection(next(names), embedder=embed)
    notes.add(TEXTS, ids=IDS)
    notes.add([*TEXTS, "More ships."], ids=[*IDS, "more"])
    notes.update("bread", metadata={"kind": "rye"})
    notes.search("baking")
    notes.search("bread", weights={"vectors": 0})
    assert embed.calls == [TEXTS, ["More ships."], ["baking"]]


def test_a_collection_refuses_another_name_or_dimension(shoal: Any, tmp_path: Path) -> None:
    with shoal.open(tmp_path, embedder=topics, local_models=False) as first:
        first.add(TEXTS, ids=IDS)
    with shoal.open(tmp_path, local_models=False) as plain:
        longer = shoal.Embedder(lambda texts: np.ones((len(texts), 4)), name="topics")
        for other, cause in (Recording(), "embedder_mismatch"), (longer, "vector_dimension"), (
                False, "embedder_mismatch"), (None, "vector_missing"):
            handle = plain.collection("documents", embedder=other)
            for call in handle.add, handle.search, functools.partial(handle.update, "bread"):
                with pytest.raises(shoal.InvalidRequest) as refusal:
                    call("Other ships.")
                assert refusal.value.cause == cause
        assert [d.text for d in plain.get(IDS)] == TEXTS and plain.count() == 3
        same = plain.collection("documents", embedder=shoal.Embedder(Recording(), name="topics"))
        assert best(same, "ships") == "harbour"


def test_names(shoal: Any, db: Any, tmp_path: Path) -> None:
    class Model:
        def __init__(self, **members: str) -> None:
            vars(self).update(members)

        def __call__(self, texts: list[str], **_: str) -> Any:
            return topics(texts)

        encode = __call__

    named = {
        "topics": topics,
        "Model": Model().encode,
        "mine": Model(name="mine"),
        "Model/acme/small v2": Model(model_name="acme/small v2"),
        "Model/large": functools.partial(Model(), model="large", api_key="secret"),
        "<lambda>": lambda texts: topics(texts),
    }
    for name, function in named.items():
        made = db.create(next(names), embedder=function)
        assert made.embedder.name == name
        config = made.info()["config"]
        assert (config["embedder"], config["params"]["vectors"]["size"]) == (f"caller:{name}", 3)
    with pytest.warns(UserWarning, match="a lambda has no name") as warned:
        shoal.open(tmp_path, embedder=named["<lambda>"]).close()
    assert warned[0].filename == __file__
    for wrong in True, 3, "", [1.0]:
        with pytest.raises(shoal.InvalidRequest):
            shoal.open(embedder=wrong)


def test_queries_of_langchains_objects_have_their_own_method(db: Any) -> None:
    class Embeddings:
        embed_documents = staticmethod(topics)

        def embed_query(self, text: str) -> list[float]:
            return topics(["baking"])[0]

    notes = db.collection(next(names), embedder=Embeddings())
    notes.add(TEXTS, ids=IDS)
    assert best(notes, "ships") == "bread"
    assert notes.embedder.embed_query("ships") == pytest.approx([0.01, 1.01, 0.01])


@pytest.mark.parametrize("failure", [Failure("the quota is spent"), StopIteration()])
def test_the_function_fails_in_the_callers_thread(shoal: Any, db: Any, failure: Exception) -> None:
    threads = set()

    def fail(texts: list[str]) -> None:
        threads.add(threading.current_thread())
        raise failure

    good = db[next(names)]
    good.add(TEXTS, ids=IDS)
    bad = db.collection(good.name, embedder=shoal.Embedder(fail, name="topics"))
    many = [f"Text number {n}." for n in range(600)]
    for call in (bad.add, bad.upload, bad.search, bad.context, bad.ask,
                 functools.partial(bad.update, "bread"), lambda _: bad.add(many),
                 lambda text: bad.mirror("rows", [{"id": "row", "text": text}])):
        with pytest.raises(type(failure)) as raised:
            call("Other ships.")
        assert raised.value is failure
    assert threads == {threading.current_thread()}
    assert [d.text for d in good.get(IDS)] == TEXTS and good.count() == 3


def test_ctrl_c_ends_the_function_and_the_write(shoal: Any) -> None:
    def hang(texts: list[str]) -> None:
        os.kill(os.getpid(), signal.SIGINT)
        threading.Event().wait()

    former = signal.signal(signal.SIGINT, signal.default_int_handler)
    try:
        with shoal.open(embedder=topics) as brief:
            brief.add(TEXTS, ids=IDS)
            stuck = brief.collection(brief.name, embedder=shoal.Embedder(hang, name="topics"))
            with pytest.raises(KeyboardInterrupt):
                stuck.add([f"Text number {n}." for n in range(600)])
            assert brief.count() == 3
    finally:
        signal.signal(signal.SIGINT, former)


@pytest.mark.parametrize("result, complaint", [
    ([[1.0, 2.0, 3.0]], "gave 1 vectors, not 2"), ([[1, 2, 3], [1, 2]], "all of one length"),
    (None, "must be numbers"), ([[], []], "0 dimensions"), ([[1, 2], [3, 4]], "2 dimensions"),
    ([[1, 2, 3], [1, 2, float("nan")]], "finite")])
def test_what_is_no_vectors_is_refused(shoal: Any, db: Any, result: Any, complaint: str) -> None:
    notes = db.create(next(names), embedder=shoal.Embedder(lambda _: result, name="odd", dim=3))
    with pytest.raises(shoal.InvalidRequest, match=complaint):
        notes.add(TEXTS[:2])
    assert notes.count() == 0


@pytest.mark.parametrize("named", [False, True])
def test_texts_and_queries_come_with_their_vectors(shoal: Any, named: bool) -> None:
    with shoal.open(embedder=shoal.Embedder(name="mine", dim=4) if named else None) as brief:
        rows = np.eye(4)
        brief.add(TEXTS[:2], ids=IDS[:2], vectors=rows[:2])
        brief.upload(TEXTS[2], id=IDS[2], vector=[0, 0, 1, 0])
        assert [best(brief, "anything", vector=row) for row in rows[:3]] == IDS
        brief.update("bread", vector=rows[3])
        assert brief.context("anything", vector=rows[3], limit=1).passages[0].text == TEXTS[1]
        with pytest.raises(shoal.InvalidRequest, match="as many vectors as texts"):
            brief.add(TEXTS, vectors=rows)
        with pytest.raises(shoal.InvalidRequest, match="vector"):
            brief.search("anything")


def test_a_given_vector_takes_the_place_of_the_functions(db: Any) -> None:
    embed = Recording()
    notes = db.collection(next(names), embedder=embed)
    notes.add(TEXTS, ids=IDS, vectors=np.eye(3)[::-1])
    assert notes.ask("anything", vector=[1, 0, 0], limit=1).passages[0].document == "ladder"
    assert embed.calls == []


def test_create_accepts_only_the_same_collection(shoal: Any, db: Any) -> None:
    for settings, other in (({"chunk_words": 40}, {"chunk_words": 50}),
                            ({"shards": 2}, {"embedder": Recording()}),
                            ({"embedder": False}, {}), ({"dim": 2}, {"dim": 3})):
        name = next(names)
        made = db.create(name, exist_ok=True, **settings)
        made.upsert([[1, 0]]) if "dim" in settings else made.add(TEXTS[:1])
        assert db.create(name, exist_ok=True, **settings).count() == 1
        for refused in settings, {"exist_ok": True, **other}:
            with pytest.raises(shoal.AlreadyExists):
                db.create(name, **refused)
    sharded = db.create(next(names), shards=2)
    assert db.create(sharded.name, exist_ok=True).info()["config"]["params"]["shard_number"] == 2


def test_a_long_list_of_hits_is_one_search(db: Any) -> None:
    embed = Recording()
    notes = db.collection(next(names), embedder=embed)
    notes.add([f"Ship number {n} is in the harbour." for n in range(150)])
    embed.calls.clear()
    hits = notes.search("harbour", limit=1000)
    assert [hit.number for hit in hits] == list(range(1, 151)) and embed.calls == [["harbour"]]
    assert len({hit.document for hit in hits}) == 150


def test_words_alone(shoal: Any, db: Any) -> None:
    for words in db.create(next(names), embedder=False), db.collection(next(names), embedder=False):
        words.add(TEXTS, ids=IDS)
        assert [hit.document for hit in words.search("rye")] == ["bread"]
        assert words.search("baking") == []
        with pytest.raises(shoal.InvalidRequest):
            db[words.name].add("More ships.")


def test_an_async_function_runs_on_the_callers_loop(shoal: Any) -> None:
    user: contextvars.ContextVar[str] = contextvars.ContextVar("user")
    seen, hangs, ended = set(), asyncio.Event(), asyncio.Event()

    async def embed(texts: list[str]) -> Any:
        seen.add((asyncio.get_running_loop(), user.get()))
        if texts == ["fail"]:
            raise Failure
        if texts == ["hang"]:
            hangs.set()
            try:
                await asyncio.Event().wait()
            finally:
                ended.set()
        return topics(texts)

    async def use() -> None:
        user.set("ada")
        async with await shoal.aio.open(embedder=embed, local_models=False) as brief:
            await brief.add(TEXTS, ids=IDS)
            await brief.update("ladder", "A ladder leans on the wall.")
            assert (await brief.search("baking"))[0].document == "bread"
            assert (await brief.ask("climbing")).passages[0].document == "ladder"
            async with brief.stream("ships") as stream:
                for hits in await asyncio.gather(stream.sources(), stream.passages()):
                    assert hits[0].document == "harbour"
            for call in brief.add, brief.search, brief.ask:
                with pytest.raises(Failure):
                    await call("fail")
            adding = asyncio.create_task(brief.add("hang"))
            await hangs.wait()
            adding.cancel()
            await ended.wait()
            assert await brief.count() == 3
        assert seen == {(asyncio.get_running_loop(), "ada")}

    asyncio.run(use())
    with shoal.open(embedder=embed) as brief, pytest.raises(shoal.InvalidRequest, match="aio"):
        brief.add(TEXTS)
