"""shoal.aio has the synchronous API, leaves the application's threads alone, and cancels."""

import asyncio
import concurrent.futures
import inspect
import io
import threading

import pytest
from provider import Provider, chunk, silence, stream
from python_package import ROOT
from shoald import Shoald, scaled, until
from test_python_use import LIBRARY, pytestmark  # noqa: F401

CHAT = "chat/completions"
FACT = "The ladder is kept behind the green shed."
QUESTION = "Where is the ladder kept?"
#: These send no request themselves, or are read by `async for`.
NOT_AWAITED = {"stream", "points", "acting_for", "collection"}
WAYS = ["http", "nng", "directory"]


@pytest.fixture(scope="module")
def shoal():
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("SHOAL_LIBRARY", LIBRARY)
        patch.syspath_prepend(ROOT / "python")
        import shoal.aio

        yield shoal


@pytest.fixture(scope="module")
def provider():
    with Provider() as running:
        running.server.socket.listen(128)
        yield running


@pytest.fixture(scope="module")
def places(shoal, provider, tmp_path_factory):
    """The arguments of `open` for each way to a database that has the fact."""
    folder = tmp_path_factory.mktemp("aio")
    own = {"where": folder / "own", "providers": provider.url, "local_models": False}
    with (
        Shoald(folder / "data", args=["--provider", provider.url]) as server,
        shoal.open(f"http://{server.http}") as remote,
        shoal.open(**own) as directory,
    ):
        remote.add(FACT)
        directory.add(FACT)
        yield {"http": {"where": remote.url}, "directory": own,
               "nng": {"where": server.nng.replace("tcp", "shoal")}}


class NoExecutor(concurrent.futures.ThreadPoolExecutor):
    def submit(self, *_):
        raise AssertionError("a thread of the application was taken")


@pytest.fixture
def run(shoal, places):
    """Runs a coroutine function with a database, on a loop whose executor takes nothing."""

    async def main(body, way):
        asyncio.get_running_loop().set_default_executor(NoExecutor())
        async with await shoal.aio.open(**places[way]) as db:
            return await asyncio.wait_for(body(db), scaled(90))

    return lambda body, way="http": asyncio.run(main(body, way))


async def comes(condition):
    """`until`, with the loop going on."""
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        await asyncio.wrap_future(pool.submit(until, condition, seconds=40))


def public(kind):
    return {name for name in dir(kind) if not name.startswith("_")}


@pytest.mark.parametrize("name", ["Collection", "Database", "Folder"])
def test_each_method_is_there_with_its_parameters(shoal, name):
    plain, awaited = getattr(shoal, name), getattr(shoal.aio, f"Async{name}")
    assert public(plain) == public(awaited) - {"url"}
    for method in public(plain):
        ours, theirs = getattr(awaited, method), getattr(plain, method)
        assert inspect.unwrap(ours) is theirs, method
        assert inspect.iscoroutinefunction(ours) == (method not in NOT_AWAITED), method


def test_streams_and_the_ways_to_open_are_alike(shoal):
    def parameters(function):
        return inspect.signature(function).parameters

    assert public(shoal.AnswerStream) == public(shoal.aio.AsyncAnswerStream) - {"aclose"}
    assert parameters(shoal.Collection.ask) == parameters(shoal.Collection.stream)
    assert parameters(shoal.open) == parameters(shoal.aio.open)
    assert parameters(shoal.open_folder) == parameters(shoal.aio.open_folder)


def test_points_come_in_pages_and_errors_reach_the_task(shoal, run):
    async def body(db):
        many = await db.create("many", dim=2)
        await many.upsert([[1, n] for n in range(2100)], ids=list(range(2100)))
        assert [point.id async for point in many.points()] == list(range(2100))
        with pytest.raises(shoal.NotFound):
            await db["missing"].count()
        with pytest.raises(shoal.NotFound):
            await db["missing"].ask(QUESTION)
        with pytest.raises(TypeError, match=r"await db\.collections"):
            _ = "many" in db

    run(body)


@pytest.mark.parametrize("way", WAYS)
def test_a_flood_of_calls_is_served_and_its_threads_end(shoal, run, way):
    def workers():
        return sum(thread.name == "shoal" for thread in threading.enumerate())

    async def body(db):
        return await asyncio.gather(*(db.count() for _ in range(600)))

    assert run(body, way) == [1] * 600
    until(lambda: workers() <= 2 * shoal._library.IDLE_MAX)


def test_calls_beyond_the_limit_wait_and_a_cancelled_one_is_not_sent(shoal, run, monkeypatch):
    monkeypatch.setattr(shoal._awaiting, "CALLS_MAX", 1)
    go_on = threading.Event()

    async def body(db):
        await comes(lambda: shoal._awaiting._queue._workers == 0)
        first = asyncio.ensure_future(shoal._awaiting.on_worker(go_on.wait))
        second = asyncio.ensure_future(db.create("never", dim=2))
        await asyncio.sleep(0)
        second.cancel()
        await asyncio.wait([second])
        go_on.set()
        assert await first and "never" not in await db.collections()

    run(body)


def test_questions_at_a_slow_model_hold_up_nothing(shoal, run, provider, monkeypatch):
    monkeypatch.setattr(shoal._awaiting, "CALLS_MAX", 2)
    go_on, before = threading.Event(), len(provider.sent(CHAT))
    slow = stream(lambda _: go_on.wait(), chunk(content=FACT), chunk("stop"), b"data: [DONE]\n\n")
    provider.plan(CHAT, *[slow] * 12)

    async def body(db):
        asks = [asyncio.ensure_future(db.ask(QUESTION, effort="thorough")) for _ in range(12)]
        try:
            await comes(lambda: len(provider.sent(CHAT)) == before + 12)
            assert await db.count() == 1 and not any(ask.done() for ask in asks)
        finally:
            go_on.set()
        assert all("green shed" in answer.text for answer in await asyncio.gather(*asks))

    run(body)


@pytest.mark.parametrize("way", WAYS)
def test_a_cancelled_question_stops_a_silent_model(run, provider, way):
    asked, hang_ups = len(provider.sent(CHAT)), provider.hang_ups
    provider.plan(CHAT, stream(silence))

    async def body(db):
        task = asyncio.ensure_future(db.ask(QUESTION, effort="thorough"))
        await comes(lambda: len(provider.sent(CHAT)) > asked)
        task.cancel()
        with pytest.raises(asyncio.CancelledError):
            await task
        await comes(lambda: provider.hang_ups > hang_ups)  # The timeout is longer than this wait.

    run(body, way)


def test_a_stream_has_its_sources_before_the_model_speaks_and_ends_with_its_block(run, provider):
    asked, hang_ups = len(provider.sent(CHAT)), provider.hang_ups
    provider.plan(CHAT, stream(silence))

    async def body(db):
        async with db.stream(QUESTION, effort="thorough") as silent:
            assert (await silent.sources())[0].quote == (await silent.passages())[0].text == FACT
            await comes(lambda: len(provider.sent(CHAT)) > asked)
        await comes(lambda: provider.hang_ups > hang_ups)
        async with db.stream(QUESTION, effort="thorough") as whole:
            assert await whole.sources()
            text = "".join([piece async for piece in whole])
            assert "green shed" in text and text == (await whole.answer()).text

    run(body)


@pytest.mark.parametrize("method", ["ingest", "add"])
def test_cancelled_storing_embeds_no_more(run, provider, tmp_path, monkeypatch, method):
    texts = [f"The otter {n} of {method} swims far. " * 300 for n in range(200)]
    for n, text in enumerate(texts):
        (tmp_path / f"{n}.txt").write_text(text)
    has_begun, go_on, usual = threading.Event(), threading.Event(), provider.embeddings

    def held(body):
        has_begun.set()
        go_on.wait()
        return usual(body)

    monkeypatch.setattr(provider, "embeddings", held)

    async def cancel(db):
        call = db[method].ingest(tmp_path) if method == "ingest" else db[method].add(texts)
        task = asyncio.ensure_future(call)
        try:
            await comes(has_begun.is_set)
            task.cancel()
            with pytest.raises(asyncio.CancelledError):
                await task
        finally:
            go_on.set()

    run(cancel)  # Closing the database waits for the call's end.
    assert len(run(lambda db: db[method].documents())) < len(texts) / 2


def test_mistakes_that_would_lose_or_open_documents_are_refused(run):
    async def body(db):
        desk = await db.create("desk")
        await desk.create_index("tenant", is_tenant=True)
        assert (await desk.info())["payload_schema"]["tenant"]["params"]["is_tenant"]
        ada, stream = db.acting_for(tenant="ada")["desk"], io.BytesIO(FACT.encode())
        await ada.upload(stream, id="a.txt")
        with pytest.raises(Exception, match="tenant is None"):
            db.acting_for(tenant=None)
        for call, cause in ((ada.upload(stream, id="a.txt"), "at its end"),
                            (ada.remove(filter={"$or": [{}, {"n": 1}]}), "matches everything"),
                            (ada.set_metadata("a.txt", metadata={"n": 2**70}), "64 bits")):
            with pytest.raises(Exception, match=cause):
                await call
        with pytest.warns(UserWarning, match="name the tenant"):
            assert await desk.remove("a.txt") == 0
        assert await ada.remove(filter={"n": {"$in": []}}) == 0
        assert len(await ada.documents()) == 1

    run(body)


def test_progress_is_told_on_the_loop_and_its_error_ends_the_call(run):
    told = []

    async def note(progress):
        await asyncio.sleep(0)
        told.append((threading.current_thread(), progress.fraction))

    def fail(_):
        raise KeyError("of the application")

    async def body(db):
        ada = db.acting_for(tenant="ada")["uploads"]
        await ada.upload(FACT.encode(), id="a.txt", progress=note)
        assert await ada.set_metadata("a.txt", metadata={"kind": "tools"}) == 1
        assert len(await ada.documents(filter={"kind": "tools"})) == 1
        assert not await db.acting_for(tenant="bob")["uploads"].documents()
        assert await ada.remove(filter={"kind": "tools"}) == 1
        with pytest.raises(KeyError, match="of the application"):
            await ada.upload(FACT, progress=fail)

    run(body)
    assert {thread for thread, _ in told} == {threading.current_thread()} and told[-1][1] == 1
