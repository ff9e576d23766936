"""Brings the embedder of a collection's handle into its requests.

A query is embedded before it is sent. Which passages of a write lack vectors is known only to the
server, so libshoal asks for them in the middle of its call, on one of its threads. That request
goes as a Job to the thread that waits for the call. So the user's function runs where it would
without Shoal: with the caller's context, and with its exceptions and Ctrl-C in the caller's stack.
"""

from __future__ import annotations

import base64
import contextlib
import ctypes
import os
import queue
import warnings
from collections.abc import Callable, Iterator
from typing import Any

from . import _library
from ._arrays import Matrix, pack_vector, to_json
from ._connection import Connection, _answer
from ._library import Events, Handle, Why, check, lib
from ._temporary import TEMPORARY
from .embedder import ANONYMOUS, AnyEmbedder, Chosen, Embedder
from .errors import InvalidRequest

#: A job that is never taken notices within this time that its call was cancelled.
LOOK_S = 0.1


def chosen(given: AnyEmbedder | None, url: str) -> Chosen:
    """What a handle of the database at ``url`` keeps of an argument ``embedder``."""
    if isinstance(given, str) and (not given or "\0" in given):
        raise InvalidRequest(f"{given!r} is no name of a model")
    if given is None or given is False or isinstance(given, (str, Embedder)):
        return given
    embedder = Embedder(given)
    if embedder.name == ANONYMOUS and url != TEMPORARY:
        warnings.warn(
            "a lambda has no name, so a collection cannot tell it from another with as many "
            'dimensions; write shoal.Embedder(function, name="...")',
            skip_file_prefixes=(os.path.dirname(__file__),),
        )
    return embedder


def name_of(embedder: Embedder | str | bool) -> str:
    """The name in the HTTP API."""
    if isinstance(embedder, Embedder):
        return f"caller:{embedder.name}"
    return embedder if isinstance(embedder, str) else "none"


def has_function(embedder: Chosen) -> bool:
    return isinstance(embedder, Embedder) and (embedder.function or embedder._query) is not None


def encoded(vector: object) -> str:
    return base64.b64encode(pack_vector(vector)).decode()


def query_members(embedder: Chosen, text: str | None, vector: object) -> dict[str, Any]:
    """What a search, a context or a question needs. Without ``text`` nothing is embedded."""
    members = {} if embedder is None else {"embedder": name_of(embedder)}
    if vector is None and text and isinstance(embedder, Embedder) and has_function(embedder):
        vector = embedder._of_query(text).row(0)
    return members if vector is None else {**members, "vector": encoded(vector)}


class Job:
    """Passages for whose vectors a thread of libshoal waits."""

    def __init__(self, embedder: Embedder, texts: list[str]) -> None:
        self._embedder, self._texts = embedder, texts
        self._outcome: queue.SimpleQueue[Matrix | None] = queue.SimpleQueue()

    def run(self, events: Events[Any]) -> None:
        """If the function fails, this ends the call of ``events`` and waits for its requests, so
        that none is stored after the error. Ctrl-C does not wait."""
        try:
            self._outcome.put(self._embedder._of_passages(self._texts))
        except BaseException as error:
            events.cancel()
            self._outcome.put(None)
            if isinstance(error, Exception):
                events.join()
            raise

    def wait(self, is_canceled: Callable[[], bool]) -> Matrix | None:
        while not is_canceled():
            with contextlib.suppress(queue.Empty):
                return self._outcome.get(timeout=LOOK_S)
        return None


@contextlib.contextmanager
def writing(
    connection: Connection, embedder: Chosen, tell: Callable[[Job], bool]
) -> Iterator[ctypes.c_void_p]:
    """The handle for one write, in the call of an ``Events`` whose reader runs the jobs."""
    is_canceled = _library.Cancellation().is_set

    def embed(_: object, request: Any) -> bool:
        assert isinstance(embedder, Embedder)
        asked = request.contents
        job = Job(embedder, [text.decode(errors="replace") for text in asked.texts[: asked.len]])
        rows = job.wait(is_canceled) if tell(job) else None
        room = rows and lib.shoal_embedding_rows(request, rows.dim)
        if rows and room:
            ctypes.memmove(room, rows.address, 4 * rows.len * rows.dim)
        return rows is not None  # Without room, libshoal tells what is wrong.

    with connection as plain:
        if embedder is None:
            yield plain
            return
        given = _library.Embedder(name=name_of(embedder).encode())
        if isinstance(embedder, Embedder):
            given.dim = embedder.dim or 0
            if embedder.function is not None:
                given.embed = _library.OnEmbedding(embed)
        handle, why = Handle(), Why()
        check(lib.shoal_with_embedder(plain, given, handle, why), why)
        try:
            yield handle
        finally:
            lib.shoal_close(handle)


def call(connection: Connection, embedder: Chosen, method: str, path: str, body: object) -> Any:
    """As ``Connection.call``, for a request that stores texts or makes a collection."""
    if embedder is None:
        return connection.call(method, path, body)
    words = method.encode(), path.encode(), to_json(body)

    def run(tell: Callable[[Job], bool]) -> Any:
        with writing(connection, embedder, tell) as handle:
            return _answer(handle, "shoal_call", *words)

    events: Events[Job] = Events(run)
    try:
        for job in events:
            job.run(events)
    finally:
        events.cancel()
    return events.result()
