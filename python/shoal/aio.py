"""The same for asyncio::

    import shoal.aio

    db = await shoal.aio.open("./data")
    print(await db.ask("When does the harbour open?"))

Each method is that of :class:`shoal.Database` or :class:`shoal.Collection`, and is awaited. Calls
run on threads, so the event loop goes on.
"""

from __future__ import annotations

import asyncio
import functools
import os
from collections.abc import AsyncIterator, Coroutine, Sequence
from typing import TYPE_CHECKING, Any, Callable, TypeVar

from . import database, folder
from ._answers import AnswerStream
from .database import Collection, Database, Question
from .results import Answer

if TYPE_CHECKING:
    from typing_extensions import Concatenate, ParamSpec, Self

    P = ParamSpec("P")
T = TypeVar("T")


async def _on_thread(call: Callable[[], T]) -> T:
    return await asyncio.get_running_loop().run_in_executor(None, call)


def _awaited(
    method: Callable[Concatenate[Any, P], T],
) -> Callable[Concatenate[AsyncCollection, P], Coroutine[Any, Any, T]]:
    async def run(self: AsyncCollection, /, *args: P.args, **more: P.kwargs) -> T:
        return await _on_thread(lambda: method(self._of, *args, **more))

    functools.update_wrapper(run, method)
    return run


class AsyncAnswerStream(AsyncIterator[str]):
    """An answer piece by piece: ``async for text in db.stream("..."): ...``"""

    def __init__(self, of: AnswerStream) -> None:
        self._of = of

    async def __anext__(self) -> str:
        text = await _on_thread(lambda: next(self._of, None))
        if text is None:
            raise StopAsyncIteration
        return text

    async def answer(self) -> Answer:
        """The whole, with its citations."""
        return await _on_thread(lambda: self._of.answer)

    def close(self) -> None:
        """Ends the answer."""
        self._of.close()


class AsyncCollection:
    """A :class:`shoal.Collection` for asyncio."""

    def __init__(self, of: Collection) -> None:
        self._of = of
        self.name = of.name

    def __repr__(self) -> str:
        return f"<{type(self).__name__} {self.name}>"

    ingest = _awaited(Collection.ingest)
    add = _awaited(Collection.add)
    search = _awaited(Collection.search)
    context = _awaited(Collection.context)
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
    get = _awaited(Collection.get)
    delete = _awaited(Collection.delete)
    count = _awaited(Collection.count)
    info = _awaited(Collection.info)
    change_embedder = _awaited(Collection.change_embedder)
    embedder_status = _awaited(Collection.embedder_status)

    @functools.wraps(Collection.stream)
    def stream(self, question: Question, **more: Any) -> AsyncAnswerStream:
        return AsyncAnswerStream(self._of.stream(question, **more))

    @functools.wraps(Collection.ask)
    async def ask(self, question: Question, **more: Any) -> Answer:
        stream = await _on_thread(lambda: self.stream(question, **more))  # A folder may wait here.
        try:
            return await stream.answer()
        finally:
            stream.close()  # also when the task is cancelled


class AsyncDatabase(AsyncCollection):
    """A :class:`shoal.Database` for asyncio."""

    _of: Database

    def __getitem__(self, name: str) -> AsyncCollection:
        return AsyncCollection(self._of[name])

    collections = _awaited(Database.collections)
    drop = _awaited(Database.drop)
    erase_tenant = _awaited(Database.erase_tenant)
    snapshot = _awaited(Database.snapshot)
    snapshots = _awaited(Database.snapshots)
    restore = _awaited(Database.restore)
    drop_snapshot = _awaited(Database.drop_snapshot)
    rollout = _awaited(Database.rollout)
    rollouts = _awaited(Database.rollouts)
    rollback = _awaited(Database.rollback)
    status = _awaited(Database.status)
    call = _awaited(Database.call)
    close = _awaited(Database.close)

    @functools.wraps(Database.create)
    async def create(self, name: str, **more: Any) -> AsyncCollection:
        return AsyncCollection(await _on_thread(lambda: self._of.create(name, **more)))

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()


class AsyncFolder(AsyncCollection):
    """A :class:`shoal.Folder` for asyncio."""

    close = _awaited(folder.Folder.close)

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()


async def open_folder(*paths: str | os.PathLike[str], **more: Any) -> AsyncFolder:
    """As :func:`shoal.open_folder`."""
    return AsyncFolder(await _on_thread(lambda: folder.open_folder(*paths, **more)))


async def open(
    where: str | os.PathLike[str],
    *,
    timeout: float = 60,
    api_key: str | None = None,
    providers: str | Sequence[str] | None = None,
    local_models: bool = True,
    model: str | None = None,
) -> AsyncDatabase:
    """As :func:`shoal.open`."""
    opened = await _on_thread(
        lambda: database.open(
            where,
            timeout=timeout,
            api_key=api_key,
            providers=providers,
            local_models=local_models,
            model=model,
        )
    )
    return AsyncDatabase(opened)
