"""The methods that search a collection's documents, and answer from them."""

from __future__ import annotations

import datetime
import warnings
from abc import ABC, abstractmethod
from collections.abc import Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Any, Literal

from . import _embedding
from ._answers import AnswerStream, _question_of
from ._connection import Connection
from ._documents import ShardKey, _key
from ._verbs import Filter
from .embedder import Chosen
from .results import Answer, CitationCheck, Context, Passage, Passages, has_every_shard

if TYPE_CHECKING:
    from ._arrays import Vector

Question = str | Sequence[Mapping[str, str]]
Recency = float | datetime.timedelta | Mapping[str, Any]
Effort = Literal["quick", "auto", "thorough"]
AnswerText = Literal["bare", "marked"]
Cited = Answer | Context | Mapping[str, Any] | Iterable[Passage | Mapping[str, Any]]

#: The server reads these members of a citation.
CHECKED_MEMBERS = ("document", "tenant", "id", "digest", "quote", "uncited")
QUERY_CUT = "the query is too long for the embedder, which has cut it"


class DocumentSearch(ABC):
    """These methods are those of a collection."""

    name: str
    embedder: Chosen

    @abstractmethod
    def _connected(self) -> Connection: ...

    @abstractmethod
    def _call(self, method: str, rest: str, body: object | None = None) -> Any: ...

    def _query(
        self, text: str, vector: Vector | None = None, weights: Mapping[str, float] | None = None
    ) -> dict[str, Any]:
        """The members that a search, a context or a question needs for this handle's embedder."""
        is_embedded = isinstance(text, str) and (weights or {}).get("vectors") != 0
        return _embedding.query_members(self.embedder, text if is_embedded else None, vector)

    def search(
        self,
        query: str,
        *,
        limit: int = 10,
        filter: Filter | None = None,
        vector: Vector | None = None,
        rerank: bool | None = None,
        weights: Mapping[str, float] | None = None,
        rerank_depth: int | None = None,
        recency: Recency | None = None,
        shard_key: ShardKey | None = None,
        per_document: int | None = None,
        keep_copies: bool = False,
        partial: bool = False,
    ) -> Passages:
        """Finds passages by meaning and by words.

        :param limit: up to 1,000.
        :param filter: fields of the metadata, as in ``{"author": "Ann", "year": {"$gte": 2020}}``,
            or conditions as in the HTTP API:
            ``{"must": [{"key": "metadata.author", "match": {"value": "Ann"}}]}``
        :param vector: that of the query, in a collection with an embedder of your own.
        :param rerank: True always reranks, and False never; by default only in doubt.
        :param weights: factors for "vectors", "words", "name" and "reranker"; each is 1 by default.
        :param rerank_depth: has the model read so many passages whole, up to 64.
        :param recency: prefers newer passages. It is a half-life, in seconds or as a ``timedelta``,
            or a mapping with ``half_life`` and perhaps ``weight`` and ``field``.
        :param per_document: gives at most so many passages of each document.
        :param keep_copies: passages with the same text keep their places, and do not come last.
        :param partial: goes on without shards that do not answer, instead of raising
            ``Unavailable``. The result's ``is_complete`` tells whether all did.
        """
        body = _request(
            filter, weights, rerank_depth, recency, rerank=rerank, per_document=per_document
        )
        body.update(text=query, limit=limit, **_key(shard_key))
        body.update({"keep_copies": True} if keep_copies else {})
        body.update(self._query(query, vector, weights))
        result = self._call("POST", "/search" + _arguments(partial), body)
        if result.get("truncated"):
            warnings.warn(QUERY_CUT, stacklevel=2)
        passages = Passages.of({**p, "number": n} for n, p in enumerate(result["passages"], 1))
        passages.is_complete = has_every_shard(result)
        return passages

    def context(
        self,
        query: str,
        *,
        max_tokens: int = 2000,
        limit: int | None = None,
        filter: Filter | None = None,
        vector: Vector | None = None,
        rerank: bool | None = None,
        weights: Mapping[str, float] | None = None,
        rerank_depth: int | None = None,
        recency: Recency | None = None,
        shard_key: ShardKey | None = None,
        show_metadata: Sequence[str] | None = None,
        partial: bool = False,
    ) -> Context:
        """Fills a budget of tokens with the best passages, as numbered text for your own model.

        :param limit: takes only so many hits, which leaves room for their sections.
        :param show_metadata: the fields of the metadata that the text has with each passage.

        The other parameters are those of :meth:`search`.
        """
        body = _request(filter, weights, rerank_depth, recency, rerank=rerank, limit=limit)
        body.update(text=query, max_tokens=max_tokens, **_key(shard_key), **_shown(show_metadata))
        body.update(self._query(query, vector, weights))
        result = self._call("POST", "/context" + _arguments(partial), body)
        if result.get("truncated"):
            warnings.warn(QUERY_CUT, stacklevel=2)
        return Context.of(result)

    def stream(
        self,
        question: Question,
        *,
        limit: int | None = None,
        filter: Filter | None = None,
        vector: Vector | None = None,
        shard_key: ShardKey | None = None,
        model: str | None = None,
        answer_text: AnswerText | None = None,
        effort: Effort | None = None,
        instructions: str | None = None,
        trace: bool = False,
        weights: Mapping[str, float] | None = None,
        rerank_depth: int | None = None,
        recency: Recency | None = None,
        show_metadata: Sequence[str] | None = None,
        partial: bool = False,
    ) -> AnswerStream:
        """Answers a question piece by piece::

        for text in db.stream("..."):
            print(text, end="")
        """
        asked = {"question" if isinstance(question, str) else "messages": question}
        request = _request(
            filter, weights, rerank_depth, recency, limit=limit, effort=effort, model=model
        )
        request.update(asked, **_key(shard_key), **_shown(show_metadata))
        request.update({"instructions": instructions} if instructions else {})
        request.update({"answer_text": answer_text} if answer_text else {})
        request.update(self._query(_question_of(request), vector, weights))
        return AnswerStream(lambda: (self._connected(), self.name), request, trace, partial)

    def ask(
        self,
        question: Question,
        *,
        limit: int | None = None,
        filter: Filter | None = None,
        vector: Vector | None = None,
        shard_key: ShardKey | None = None,
        model: str | None = None,
        answer_text: AnswerText | None = None,
        effort: Effort | None = None,
        instructions: str | None = None,
        trace: bool = False,
        weights: Mapping[str, float] | None = None,
        rerank_depth: int | None = None,
        recency: Recency | None = None,
        show_metadata: Sequence[str] | None = None,
        partial: bool = False,
    ) -> Answer:
        """Answers a question from the documents, with citations.

        :param question: a text, or a conversation that ends with one. Each of its messages has a
            ``role``, which is "user" or "assistant", and a ``content``.
        :param limit: how many passages it may stand on; by default 5, or more for a capable model.
        :param instructions: how a language model is to write.
        :param model: a language model or an alias, instead of the default one.
        :param answer_text: "bare" leaves citations, marks and notes out of the text, for end users;
            see the answer's ``annotations``. By default the collection decides, or it is "marked".
        :param effort: how much work it may take; "auto" if not given.
        :param trace: whether the answer's ``trace`` lists the steps that were taken.
        :param weights: as for ``search``, and so are ``vector``, ``rerank_depth`` and ``recency``.
        :param show_metadata: the fields of the metadata that a language model reads.
        :param partial: as for ``search``. An answer that lacks a shard is never verified.
        """
        with self.stream(
            question,
            limit=limit,
            filter=filter,
            vector=vector,
            shard_key=shard_key,
            model=model,
            answer_text=answer_text,
            effort=effort,
            instructions=instructions,
            trace=trace,
            weights=weights,
            rerank_depth=rerank_depth,
            recency=recency,
            show_metadata=show_metadata,
            partial=partial,
        ) as stream:
            return stream.answer

    def check_citations(self, cited: Cited, *, shard_key: ShardKey | None = None) -> CitationCheck:
        """Tells whether the passages that an earlier answer has cited still stand.

        :param cited: an answer, a context, or up to 256 citations, sources or passages. They may
            be dictionaries, as ``Answer.to_dict`` and the HTTP API give them.
        """
        sent = [{name: c.get(name) for name in CHECKED_MEMBERS} for c in _citations_of(cited)]
        body = {"citations": sent, **_key(shard_key)}
        return CitationCheck.of(self._call("POST", "/citations/check", body))


def _citations_of(cited: Cited) -> list[Mapping[str, Any]]:
    """An answer has both citations and passages, and stands only on the former."""
    whole = vars(cited) if isinstance(cited, (Answer, Context, Passage)) else cited
    if isinstance(whole, Mapping):
        whole = whole.get("citations", whole.get("passages", [whole]))
    return [c if isinstance(c, Mapping) else vars(c) for c in whole]


def _request(
    filter: Filter | None,
    weights: Mapping[str, float] | None,
    depth: int | None,
    recency: Recency | None,
    **given: Any,
) -> dict[str, Any]:
    """Returns the members of a search or a question that are set."""
    given.update(filter=filter or None, weights=dict(weights or {}) or None, rerank_depth=depth)
    if recency is not None:
        members = dict(recency) if isinstance(recency, Mapping) else {"half_life": recency}
        given["recency"] = {
            name: value.total_seconds() if isinstance(value, datetime.timedelta) else value
            for name, value in members.items()
        }
    return {name: value for name, value in given.items() if value is not None}


def _arguments(partial: bool) -> str:
    return "?partial=true" if partial else ""


def _shown(fields: Sequence[str] | None) -> dict[str, Any]:
    names = [fields] if isinstance(fields, str) else fields
    return {} if names is None else {"show_metadata": list(names)}
