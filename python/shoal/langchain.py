"""A store for LangChain (``pip install "shoal[langchain]"``)::

    store = ShoalVectorStore(shoal.open("./data"))
    store.add_texts(["The harbour opens at six."])
    store.as_retriever().invoke("When can ships come in?")

Shoal embeds the texts itself, and finds passages by meaning and by words. Each comes with the id
and the metadata of its document, and the place where it stands. ``RunnableLambda(db.ask)`` answers
with citations.
"""

from __future__ import annotations

import math
import uuid
from collections.abc import Iterable, Sequence
from typing import Any, Callable

from langchain_core.documents import Document
from langchain_core.embeddings import Embeddings
from langchain_core.vectorstores import VectorStore

from . import _stores
from ._store_filters import with_wholes
from ._verbs import Filter
from .database import Collection, open
from .errors import InvalidRequest
from .results import Passage


def _cosine(a: Sequence[float], b: Sequence[float]) -> float:
    lengths = math.hypot(*a) * math.hypot(*b)
    return sum(x * y for x, y in zip(a, b)) / lengths if lengths > 0 else 0.0


class ShoalVectorStore(VectorStore):
    """Documents of a collection of Shoal."""

    def __init__(self, collection: Collection) -> None:
        self.collection = collection

    @classmethod
    def from_texts(
        cls,
        texts: list[str],
        embedding: Embeddings | None = None,
        metadatas: list[dict[str, Any]] | None = None,
        *,
        ids: list[str] | None = None,
        where: str = "./shoal-data",
        collection_name: str = "documents",
        **more: Any,
    ) -> ShoalVectorStore:
        """Opens the database and stores the texts. ``embedding`` is not used."""
        store = cls(open(where)[collection_name])
        store.add_texts(texts, metadatas, ids=ids)
        return store

    def add_texts(
        self,
        texts: Iterable[str],
        metadatas: list[dict[str, Any]] | None = None,
        *,
        ids: list[str] | None = None,
        **more: Any,
    ) -> list[str]:
        texts = list(texts)
        given: list[Any] = [None] * len(texts) if ids is None or len(ids) == 0 else list(ids)
        chosen = [str(uuid.uuid4()) if id in (None, "") else id for id in given]
        return self.collection.add(texts, ids=chosen, metadatas=metadatas, allow_empty=True)

    def delete(
        self,
        ids: list[str] | None = None,
        *,
        filter: Filter | None = None,
        all: bool = False,
        **more: Any,
    ) -> bool | None:
        """Removes the documents that have one of the ids and match the filter. One that is not
        there is no failure.

        :param all: removes all documents of the collection, whoever has stored them.
        """
        if ids is None and more:
            raise InvalidRequest(
                f"documents are deleted by ids or filter, not by {', '.join(more)}"
            )
        if all and (ids is not None or filter is not None):
            raise InvalidRequest("all=True goes without ids and a filter")
        if ids is None and not all and not filter:
            raise InvalidRequest("give ids or a filter with a condition, or else all=True")
        if isinstance(ids, str):
            ids = [ids]
        if filter:
            bounds = [] if ids is None else [_stores.with_ids(ids)]
            bound = with_wholes(self.collection, filter)
            _stores.remove(self.collection, filter={"$and": [*bounds, bound]})
        else:
            _stores.remove(self.collection, ids or (), all=all)
        return True

    def get_by_ids(self, ids: Sequence[str], /) -> list[Document]:
        """The documents as they were written."""
        found = {d.id: d for d in _stores.read(self.collection, _stores.with_ids(ids))}
        wanted = (found[id] for id in map(str, ids) if id in found)
        return [Document(id=d.id, page_content=d.text, metadata=d.metadata) for d in wanted]

    def similarity_search(
        self, query: str, k: int = 4, *, filter: Filter | None = None, **more: Any
    ) -> list[Document]:
        """The best passages. ``filter`` is one of Shoal, or is about the metadata:
        ``{"source": "crm", "year": {"$gte": 2020}}``."""
        return self._documents(self._search(query, k, filter))

    def similarity_search_with_score(
        self, query: str, k: int = 4, *, filter: Filter | None = None, **more: Any
    ) -> list[tuple[Document, float]]:
        """With the relevance of each passage, from 0 to 1."""
        passages = self._search(query, k, filter)
        return list(zip(self._documents(passages), (p.relevance for p in passages)))

    def max_marginal_relevance_search(
        self,
        query: str,
        k: int = 4,
        fetch_k: int = 20,
        lambda_mult: float = 0.5,
        *,
        filter: Filter | None = None,
        **more: Any,
    ) -> list[Document]:
        """Picks from the best ``fetch_k`` passages some that fit well and differ."""
        left = list(self._search(query, max(k, fetch_k), filter))
        if not left:
            return []
        ids = [p.id for p in left]
        points = self.collection.get(ids, with_payload=False, with_vector=True, of="points")
        vectors = {str(point.id): point.vector or () for point in points}
        likeness = dict.fromkeys((p.id for p in left), -1.0)  # to the nearest that is chosen
        chosen = [left.pop(0)]
        while left and len(chosen) < k:
            last = vectors.get(chosen[-1].id, ())
            for p in left:
                likeness[p.id] = max(likeness[p.id], _cosine(vectors.get(p.id, ()), last))
            best = max(
                left, key=lambda p: lambda_mult * p.score - (1 - lambda_mult) * likeness[p.id]
            )
            left.remove(best)
            chosen.append(best)
        return self._documents(chosen[:k])

    def _search(self, query: str, k: int, filter: Filter | None) -> Sequence[Passage]:
        return _stores.search(self.collection, query, k, with_wholes(self.collection, filter))

    def _documents(self, passages: Sequence[Passage]) -> list[Document]:
        documents = []
        for passage, hit in zip(passages, _stores.hits(self.collection, passages)):
            document = Document(id=hit.id, page_content=hit.text)
            # The constructor would make a plain dictionary of it.
            document.metadata = _stores.HitMetadata.of(hit.metadata, _stores.place_of(passage))
            documents.append(document)
        return documents

    def _select_relevance_score_fn(self) -> Callable[[float], float]:
        return lambda relevance: relevance
