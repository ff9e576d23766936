"""The methods that bring in a new language model or embedder while a database serves."""

from __future__ import annotations

from abc import ABC, abstractmethod
from typing import Any, Literal

from ._connection import Connection

EmbedderAction = Literal["start", "switch", "rollback", "finish", "cancel"]


def _given(**members: object) -> dict[str, object]:
    return {name: value for name, value in members.items() if value is not None}


class EmbedderChanges(ABC):
    """These methods are those of a collection."""

    @abstractmethod
    def _call(self, method: str, rest: str, body: object | None = None) -> Any: ...

    def change_embedder(
        self,
        action: EmbedderAction,
        model: str | None = None,
        *,
        query_prefix: str | None = None,
        passage_prefix: str | None = None,
        force: bool = False,
    ) -> None:
        """Takes one step of a change of the embedder.

        :param action: ``start`` gives each point a vector of ``model`` in the background.
            ``switch`` has searches use those, and ``rollback`` the old ones again. ``finish`` drops
            the old vectors, and ``cancel`` the new ones.
        :param force: switches although searches will miss points that lack their vector.
        """
        more = _given(model=model, query_prefix=query_prefix, passage_prefix=passage_prefix)
        self._call("POST", "/embedder", {"action": action, "force": force, **more})

    def embedder_status(self) -> dict[str, Any]:
        """The ``state`` of a change of the embedder, with the points that are ``missing``."""
        return dict(self._call("GET", "/embedder"))


class Rollouts:
    """These methods are those of a database."""

    _connection: Connection

    def rollout(
        self,
        model: str,
        replaces: str | None = None,
        *,
        share: int | None = None,
        slower: float | None = None,
        max_wait_s: int | None = None,
    ) -> dict[str, Any]:
        """Gives a language model a growing share of another's requests, unless it proves worse.

        :param replaces: the old model, if it is not the default.
        :param share: the per cent of the requests that the new model gets at first.
        :param slower: how many times as long it may take.
        :param max_wait_s: a request that it has not begun to answer by then has failed.
        """
        body = _given(
            model=model, replaces=replaces, share=share, slower=slower, max_wait_s=max_wait_s
        )
        return dict(self._connection.call("POST", "/v1/rollouts", body))

    def rollouts(self) -> list[dict[str, Any]]:
        """All rollouts, each with its ``state`` and its counts."""
        return list(self._connection.call("GET", "/v1/rollouts"))

    def rollback(self, model: str) -> None:
        """Removes the rollouts of a new model, so that the old ones get their requests again."""
        self._connection.call("POST", "/v1/rollouts/rollback", {"model": model})
