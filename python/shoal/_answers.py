"""An answer that is streamed, and what explains its failure."""

from __future__ import annotations

import json
from collections import deque
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager, suppress
from typing import Any, Self

from . import _library
from ._arrays import to_json
from ._connection import FILE, Connection, reading
from ._library import Events, Why, check, lib
from .errors import Error, NotFound
from .results import Answer, Passages

TRACE, POLL = 1, 2  # enum shoal_ask_flag

Event = Mapping[str, Any]


class AnswerStream(Iterator[str]):
    """An answer piece by piece, as it is written. ``sources`` and ``passages`` are there before the
    first piece. ``answer`` is the whole, with its citations.

    To stop reading early is fine: ``close()`` ends the answer, and so does the end of a ``with``.
    """

    def __init__(
        self,
        connect: Callable[[], tuple[Connection, str]],
        request: Mapping[str, Any],
        trace: bool = False,
        partial: bool = False,
    ) -> None:
        """``connect`` gives the connection and the collection. It may wait, as a folder's does."""
        self._question = _question_of(request)
        self._told: list[Event] = []
        self._pieces: deque[str] = deque()
        self._has_ended = False
        body, flags = to_json(request), POLL | TRACE * trace

        def ask(connection: Connection, collection: str, tell: Callable[[Event], bool]) -> None:
            def on_event(_: object, text: bytes | None) -> bool:
                if text is None:
                    return not _library.is_canceled()
                return tell(json.loads(text.decode(errors="replace")))

            callback, name, why = _library.OnAnswer(on_event), collection.encode(), Why()
            with _explained(connection), reading(connection, partial) as handle:
                check(lib.shoal_ask(handle, name, body, flags, callback, None, why), why)

        self._events: Events[Event] = Events(lambda tell: ask(*connect(), tell))

    def _take(self) -> None:
        """Waits for one event, or for the end. After a failure each call raises it."""
        event = next(self._events, None)
        if event is None:
            self._has_ended = True
        elif event["type"] == "token":
            self._pieces.append(str(event["text"]))
        else:
            self._told.append(event)

    def _has_piece(self) -> bool:
        return bool(self._pieces) or self._has_ended

    def _has_hits(self) -> bool:
        return bool(self._told) or self._has_ended

    def __next__(self) -> str:
        while not self._has_piece():
            self._take()
        if not self._pieces:
            raise StopIteration
        return self._pieces.popleft()

    def _hits(self, name: str) -> Passages:
        while not self._has_hits():
            self._take()
        return Passages.of(self._told[0].get(name, ()) if self._told else ())

    @property
    def sources(self) -> Passages:
        """The three best hits. It waits only for the search, and takes none of the pieces."""
        return self._hits("sources")

    @property
    def passages(self) -> Passages:
        """All that the search has found; a capable model may find more for the ``answer``."""
        return self._hits("passages")

    @property
    def answer(self) -> Answer:
        """Waits for the end of the answer."""
        for _ in self:
            pass
        self._events.result()
        return Answer.of(self._question, self._told)

    def close(self) -> None:
        self._events.cancel()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def __del__(self) -> None:
        if hasattr(self, "_events"):  # a request that is no JSON has none
            self.close()


def _question_of(request: Mapping[str, Any]) -> str:
    """The server refuses a conversation that has no question."""
    question = request.get("question", "")
    messages = request.get("messages")
    for message in messages if isinstance(messages, (list, tuple)) else ():
        if isinstance(message, Mapping) and message.get("role") == "user":
            question = message.get("content")
    return str(question)


@contextmanager
def _explained(connection: Connection, of_points: bool = False) -> Iterator[None]:
    """Adds to the error about a missing collection what may have been mistyped: the directory, or
    the collection of points. For documents the server names the collections itself."""
    try:
        yield
    except NotFound as error:
        is_directory = connection.url.startswith(FILE)
        if error.cause == "collection_missing" and (is_directory or of_points):
            with suppress(Error):  # a key may not be good for the list
                names = [c["name"] for c in connection.call("GET", "/collections")["collections"]]
                if not names:
                    place = connection.url.removeprefix(FILE) if is_directory else "the database"
                    error.args = (f"{error} Nothing is stored in {place} yet.",)
                elif of_points:
                    error.args = (f"{error} The collections are: {', '.join(sorted(names)[:20])}.",)
        raise
