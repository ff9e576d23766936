"""An answer that is streamed, and what explains its failure or its lack of a model."""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import replace
from typing import TYPE_CHECKING, Any, Callable

from . import _download, _library
from ._arrays import to_json
from ._connection import FILE, Connection
from ._library import Events, Why, check, lib
from .errors import Error, InvalidRequest, NotFound, Unavailable
from .results import Answer

if TYPE_CHECKING:
    from typing_extensions import Self

#: An event that says nothing, by which a stream that waits for a model learns that it was closed.
WAITING = b'{"type": "waiting"}'


class AnswerStream(Iterator[str]):
    """An answer piece by piece, as it is written. ``answer`` is the whole, with its citations.

    To stop reading early is fine: ``close()`` ends the answer, and so does the end of a ``with``.
    """

    def __init__(
        self,
        connection: Connection,
        collection: str,
        request: Mapping[str, Any],
        trace: bool = False,
    ) -> None:
        self._question = _question_of(request)
        self._told: list[Mapping[str, Any]] = []
        body = to_json(request)
        send = lib.shoal_ask_traced if trace else lib.shoal_ask

        def ask(tell: Callable[[bytes], bool]) -> None:
            on_event = _library.OnAnswer(lambda _, event: tell(event))
            why = Why()
            with _explained(connection, collection), connection as handle:
                check(send(handle, collection.encode(), body, on_event, None, why), why)

        def run(tell: Callable[[bytes], bool]) -> tuple[str, ...]:
            with _download.Progress() as progress:
                while tell(WAITING):
                    try:
                        ask(tell)
                        return _notes_on_models(connection)
                    except Unavailable as error:
                        progress.wait_after(error)
            return ()

        self._events: Events[bytes] = Events(run)

    def __next__(self) -> str:
        while True:
            event = json.loads(next(self._events))
            if event["type"] == "token":
                return str(event["text"])
            if "hint" in event:
                _download.say(event["hint"])
            self._told.append(event)

    @property
    def answer(self) -> Answer:
        """Waits for the end of the answer."""
        for _ in self:
            pass
        answer = Answer.of(self._question, self._told)
        return replace(answer, notes=answer.notes + self._events.result())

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
def _explained(connection: Connection, collection: str) -> Iterator[None]:
    """Adds to the error about a missing collection what may have been mistyped."""
    try:
        yield
    except NotFound as error:
        if f"`{collection}` doesn't exist" in str(error):
            place = (
                connection.url.removeprefix(FILE)
                if connection.url.startswith(FILE)
                else "the server"
            )
            with suppress(Error):  # a key may not be good for the list
                names = [c["name"] for c in connection.call("GET", "/collections")["collections"]]
                hint = f"Nothing is stored in {place} yet; `ingest`, `add` and `upsert` do that."
                hint = f"The collections are: {', '.join(sorted(names)[:20])}." if names else hint
                error.args = (f"{error} {hint}",)
        raise


def _notes_on_models(connection: Connection) -> tuple[str, ...]:
    """Says, also on standard error, which models an answer had to do without."""
    try:
        states = connection.missing_models()
    except InvalidRequest:  # another thread has closed it; the answer is there all the same
        return ()
    missing = ", ".join(f"{name} ({state})" for name, state in states.items())
    if not missing:
        return ()
    note = f"Answers may be mere quotes until these models are fetched: {missing}."
    _download.say(note)
    return (note,)
