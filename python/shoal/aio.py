"""The same for asyncio::

    import shoal.aio

    db = await shoal.aio.open("./data")
    print(await db.ask("When does the harbour open?"))

Each method is that of :class:`shoal.Database` or :class:`shoal.Collection`, and is awaited;
``stream`` and ``points`` are read by ``async for``. Calls run on the package's own threads. A task
that is cancelled sends no further request, and ends its answer.
"""

from __future__ import annotations

import asyncio
import functools
import itertools
from collections.abc import AsyncIterator, Coroutine, Iterator
from typing import TYPE_CHECKING, Any, Callable, NoReturn, TypeVar

from . import _embedding, database, errors, folder
from ._answers import AnswerStream
from ._awaiting import on_loop, on_worker, until_ready
from ._verbs import PAGE
from .database import Collection, Database
from .results import Answer, Passages

if TYPE_CHECKING:
    from typing import Concatenate, ParamSpec, Self

    P = ParamSpec("P")
T = TypeVar("T")
U = TypeVar("U")


# These make a method out of the synchronous one, whose parameters and description it keeps.


def _awaited(
    method: Callable[Concatenate[Any, P], T],
) -> Callable[Concatenate[AsyncCollection, P], Coroutine[Any, Any, T]]:
    return _converted(method, lambda result: result)


def _converted(
    method: Callable[Concatenate[Any, P], T], convert: Callable[[T], U]
) -> Callable[Concatenate[AsyncCollection, P], Coroutine[Any, Any, U]]:
    async def run(self: AsyncCollection, /, *args: P.args, **more: P.kwargs) -> U:
        progress = more.get("progress")
        if callable(progress):
            more["progress"] = on_loop(progress)
        return convert(await on_worker(lambda: method(self._of, *args, **more)))

    functools.update_wrapper(run, method)
    return run


def _immediate(
    method: Callable[Concatenate[Any, P], T], convert: Callable[[T], U]
) -> Callable[Concatenate[AsyncCollection, P], U]:
    """The method must not wait."""

    def run(self: AsyncCollection, /, *args: P.args, **more: P.kwargs) -> U:
        return convert(method(self._of, *args, **more))

    functools.update_wrapper(run, method)
    return run


def _streaming(
    method: Callable[Concatenate[Any, P], AnswerStream],
) -> Callable[Concatenate[AsyncCollection, P], AsyncAnswerStream]:
    def run(self: AsyncCollection, /, *args: P.args, **more: P.kwargs) -> AsyncAnswerStream:
        waits = _embedding.has_function(self.embedder)
        return AsyncAnswerStream(lambda: method(self._of, *args, **more), waits)

    functools.update_wrapper(run, method)
    return run


def _streamed(
    method: Callable[Concatenate[Any, P], Answer],
) -> Callable[Concatenate[AsyncCollection, P], Coroutine[Any, Any, Answer]]:
    """The method has the parameters of ``stream``, which waits without a thread."""

    async def run(self: AsyncCollection, /, *args: Any, **more: Any) -> Answer:
        async with self.stream(*args, **more) as stream:
            return await stream.answer()

    functools.update_wrapper(run, method)
    return run


def _opened(
    function: Callable[P, T], convert: Callable[[T], U]
) -> Callable[P, Coroutine[Any, Any, U]]:
    async def run(*args: P.args, **more: P.kwargs) -> U:
        return convert(await on_worker(lambda: function(*args, **more)))

    functools.update_wrapper(run, function, assigned=("__name__", "__qualname__", "__doc__"))
    return run


async def _in_pages(items: Iterator[T]) -> AsyncIterator[T]:
    while page := await on_worker(lambda: list(itertools.islice(items, PAGE))):
        for item in page:
            yield item


class AsyncAnswerStream(AsyncIterator[str]):
    """An answer piece by piece: ``async for text in db.stream("..."): ...``

    The answer is ended by ``close()``, by the end of an ``async with``, and by the cancellation of
    a task that waits for it.
    """

    def __init__(self, begin: Callable[[], AnswerStream], waits: bool) -> None:
        """If ``begin`` waits, as for the user's embedder, it runs on a worker at the first read."""
        self._begin = begin
        self._of = None if waits else begin()
        self._beginning = asyncio.Lock()
        self._is_closed = False

    async def _begun(self) -> AnswerStream:
        async with self._beginning:
            if self._of is None and not self._is_closed:
                self._of = await on_worker(self._begin)
        if self._of is None:
            raise errors.of(errors.CANCELED, "the answer was closed")
        if self._is_closed:
            self._of.close()
        return self._of

    async def _take_until(self, is_there: Callable[[AnswerStream], bool]) -> AnswerStream:
        try:
            stream = await self._begun()
            while not is_there(stream):
                await until_ready(stream._events)
                stream._take()
            return stream
        except asyncio.CancelledError:
            self.close()
            raise

    async def __anext__(self) -> str:
        text = next(await self._take_until(AnswerStream._has_piece), None)
        if text is None:
            raise StopAsyncIteration
        return text

    async def sources(self) -> Passages:
        """The three best hits. It waits only for the search, and takes none of the pieces."""
        return (await self._take_until(AnswerStream._has_hits)).sources

    async def passages(self) -> Passages:
        """All that the search has found; a capable model may find more for the ``answer``."""
        return (await self._take_until(AnswerStream._has_hits)).passages

    async def answer(self) -> Answer:
        """The whole, with its citations."""
        return (await self._take_until(lambda stream: stream._has_ended)).answer

    def close(self) -> None:
        """Ends the answer."""
        self._is_closed = True
        if self._of is not None:
            self._of.close()

    async def aclose(self) -> None:
        """As ``close``, for ``contextlib.aclosing`` and web frameworks."""
        self.close()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        self.close()


class AsyncCollection:
    """A :class:`shoal.Collection` for asyncio."""

    def __init__(self, of: Collection) -> None:
        self._of = of
        self.name = of.name
        self.embedder = of.embedder

    def __repr__(self) -> str:
        return f"<{type(self).__name__} {self.name}>"

    ingest = _awaited(Collection.ingest)
    mirror = _awaited(Collection.mirror)
    add = _awaited(Collection.add)
    upload = _awaited(Collection.upload)
    update = _awaited(Collection.update)
    set_metadata = _awaited(Collection.set_metadata)
    search = _awaited(Collection.search)
    context = _awaited(Collection.context)
    check_citations = _awaited(Collection.check_citations)
    eval = _awaited(Collection.eval)
    grep = _awaited(Collection.grep)
    outline = _awaited(Collection.outline)
    read = _awaited(Collection.read)
    blocks = _awaited(Collection.blocks)
    tables = _awaited(Collection.tables)
    sql = _awaited(Collection.sql)
    documents = _awaited(Collection.documents)
    remove = _awaited(Collection.remove)
    erase = _awaited(Collection.erase)
    upsert = _awaited(Collection.upsert)
    upsert_frame = _awaited(Collection.upsert_frame)
    nearest = _awaited(Collection.nearest)
    nearest_batch = _awaited(Collection.nearest_batch)
    get = _awaited(Collection.get)
    delete = _awaited(Collection.delete)
    count = _awaited(Collection.count)
    create_index = _awaited(Collection.create_index)
    info = _awaited(Collection.info)
    publish = _awaited(Collection.publish)
    change_embedder = _awaited(Collection.change_embedder)
    embedder_status = _awaited(Collection.embedder_status)
    set_readers = _awaited(Collection.set_readers)
    points = _immediate(Collection.points, _in_pages)
    stream = _streaming(Collection.stream)
    ask = _streamed(Collection.ask)


def _database(of: Database) -> AsyncDatabase:
    return AsyncDatabase(of)


class AsyncDatabase(AsyncCollection):
    """A :class:`shoal.Database` for asyncio."""

    _of: Database

    def __getitem__(self, name: str) -> AsyncCollection:
        return AsyncCollection(self._of[name])

    def __iter__(self) -> NoReturn:
        raise TypeError("the names take a request: write `name in await db.collections()`")

    def __contains__(self, name: object) -> NoReturn:
        self.__iter__()

    @property
    def url(self) -> str:
        return self._of.url

    acting_for = _immediate(Database.acting_for, _database)
    collection = _immediate(Database.collection, AsyncCollection)
    collections = _awaited(Database.collections)
    create = _converted(Database.create, AsyncCollection)
    drop = _awaited(Database.drop)
    erase_tenant = _awaited(Database.erase_tenant)
    snapshot = _awaited(Database.snapshot)
    snapshots = _awaited(Database.snapshots)
    verify_snapshots = _awaited(Database.verify_snapshots)
    rotate_master_key = _awaited(Database.rotate_master_key)
    restore = _awaited(Database.restore)
    drop_snapshot = _awaited(Database.drop_snapshot)
    rollout = _awaited(Database.rollout)
    rollouts = _awaited(Database.rollouts)
    rollback = _awaited(Database.rollback)
    status = _awaited(Database.status)
    call = _awaited(Database.call)
    close = _awaited(Database.close)

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()


class AsyncFolder(AsyncCollection):
    """A :class:`shoal.Folder` for asyncio."""

    publish = _awaited(folder.Folder.publish)
    close = _awaited(folder.Folder.close)

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()


open_folder = _opened(folder.open_folder, AsyncFolder)
open = _opened(database.open, AsyncDatabase)
