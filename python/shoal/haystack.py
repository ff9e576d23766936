"""A document store for Haystack, its retriever, and answers with citations
(``pip install "shoal[haystack]"``)::

    store = ShoalDocumentStore("./data")
    store.write_documents([Document(content="The harbour opens at six.")])
    ShoalRetriever(store).run("When can ships come in?")["documents"]
    ShoalAnswerer(store).run("When does the harbour open?")["answers"]

Shoal embeds the texts itself, so pipelines need no embedder. The store gives documents back as they
were written; the retriever gives passages, each with the id of its document.
"""

from __future__ import annotations

import dataclasses
import re
import time
from collections.abc import Sequence
from typing import Any, TypeVar

from haystack import Document, component, default_from_dict, default_to_dict
from haystack.dataclasses import GeneratedAnswer
from haystack.document_stores.errors import DuplicateDocumentError
from haystack.document_stores.types import DuplicatePolicy
from haystack.errors import FilterError
from haystack.utils.filters import document_matches_filter

from . import _store_filters as _filters
from . import _stores
from ._arrays import to_plain
from ._verbs import metadata_key
from .database import Collection, open
from .errors import InvalidRequest
from .results import Passage

T = TypeVar("T")

FIELDS = {field.name for field in dataclasses.fields(Document)}
DATE = re.compile(r"\d{4}-\d\d-\d\d")


class InvalidFilter(FilterError, InvalidRequest):
    """A filter is wrong. Haystack expects the first class, and users of Shoal the second."""


def _filter(collection: Collection, filters: dict[str, Any] | None) -> dict[str, Any] | None:
    """Haystack's filters as Shoal's."""
    return _condition(collection, filters) if filters else None


def _condition(collection: Collection, given: dict[str, Any]) -> dict[str, Any]:
    for name in ("operator", "value") if "field" in given else ("operator", "conditions"):
        if name not in given:
            raise InvalidFilter(f"{name!r} is missing in {given}")
    if "field" in given:
        return _comparison(collection, given)
    if given["operator"] not in ("AND", "OR", "NOT"):
        raise InvalidFilter(f"filters cannot combine by {given['operator']!r}")
    inner = [_condition(collection, condition) for condition in given["conditions"]]
    combined = {"$or" if given["operator"] == "OR" else "$and": inner}
    return {"$nor": [combined]} if given["operator"] == "NOT" else combined


def _comparison(collection: Collection, given: dict[str, Any]) -> dict[str, Any]:
    field, operator, value = str(given["field"]), given["operator"], given["value"]
    plain = to_plain(value)
    if operator not in _filters.OPERATORS:
        raise InvalidFilter(f"filters cannot compare by {operator!r}")
    if operator in ("in", "not in") and (isinstance(value, tuple) or not isinstance(plain, list)):
        raise InvalidFilter(f"{operator!r} needs a list, not {value!r}")
    is_date = isinstance(plain, str) and DATE.match(plain)
    if operator in _filters.RANGES and not (is_date or type(plain) in (int, float, type(None))):
        raise InvalidFilter(f"{operator!r} needs a number or a date in ISO form, not {value!r}")
    if field == "id" and operator not in _filters.RANGES:
        values = plain if operator in ("in", "not in") else [plain]
        found = _stores.with_ids(id for id in values if isinstance(id, str))
        return found if operator in ("==", "in") else {"$nor": [found]}
    if field.startswith("meta.") or field.partition(".")[0] not in FIELDS:
        key = metadata_key(field.removeprefix("meta."))
        return _filters.compare(collection, key, operator, value)
    return _filters.where(collection, lambda d: document_matches_filter(given, _document(d)))


def _original(document: Document, written: int) -> dict[str, Any]:
    """What a document has beside its id, content and meta, and when it was first written."""
    fields = dataclasses.replace(document, meta={}).to_dict(flatten=False)
    kept = {name: value for name, value in fields.items() if value is not None}
    kept = {name: value for name, value in kept.items() if name not in ("id", "content", "meta")}
    if document.content is None:
        kept["content"] = None
    return {"haystack": kept, "written": written}


def _document(stored: _stores.Stored) -> Document:
    fields = {"id": stored.id, "content": stored.text, **stored.original.get("haystack", {})}
    return dataclasses.replace(Document.from_dict(fields), meta=stored.metadata)


class ShoalDocumentStore:
    """Documents of a collection of Shoal."""

    def __init__(self, where: str, collection: str = "documents") -> None:
        self.where, self.name = where, collection
        self.collection = open(where)[collection]

    def to_dict(self) -> dict[str, Any]:
        return default_to_dict(self, where=self.where, collection=self.name)

    @classmethod
    def from_dict(cls, data: dict[str, Any]) -> ShoalDocumentStore:
        made: ShoalDocumentStore = default_from_dict(cls, data)
        return made

    def count_documents(self) -> int:
        return _stores.count(self.collection)

    def filter_documents(self, filters: dict[str, Any] | None = None) -> list[Document]:
        """The documents that match, in the order in which they were first written."""
        found = _stores.read(self.collection, _filter(self.collection, filters))
        return [_document(d) for d in sorted(found, key=lambda d: d.original.get("written", 0))]

    def write_documents(
        self, documents: list[Document], policy: DuplicatePolicy = DuplicatePolicy.NONE
    ) -> int:
        """Documents that are there already are replaced, unless the policy says otherwise. Their
        embeddings are kept, and not searched."""
        given: list[Any] = list(documents)
        if isinstance(documents, str) or not all(isinstance(d, Document) for d in given):
            raise InvalidRequest("a list of Haystack's documents is needed")
        if policy in (DuplicatePolicy.FAIL, DuplicatePolicy.SKIP):
            given = self._new_among(given, policy)
        now = time.time_ns()
        # A document keeps its place in the order, so one that is the same is not written again.
        former = _stores.originals_of(self.collection, (d.id for d in given))
        times = [former.get(d.id, {}).get("written", now + at) for at, d in enumerate(given)]
        _stores.write(
            self.collection,
            [d.content or "" for d in given],
            [d.id for d in given],
            [d.meta for d in given],
            map(_original, given, times),
        )
        return len(given)

    def _new_among(self, documents: list[Document], policy: DuplicatePolicy) -> list[Document]:
        there = set(_stores.ids_of(self.collection, _stores.with_ids(d.id for d in documents)))
        new = []
        for document in documents:
            if document.id not in there:
                new.append(document)
            elif policy == DuplicatePolicy.FAIL:
                raise DuplicateDocumentError(f"stored already, or given twice: {document.id}")
            there.add(document.id)
        return new

    def delete_documents(self, document_ids: list[str]) -> None:
        _stores.remove(self.collection, document_ids)

    def delete_all_documents(self) -> None:
        """Removes all that such a store has written. The collection's other documents stay."""
        self.delete_documents(_stores.ids_of(self.collection, _stores.having("original.written")))


def _documents(store: ShoalDocumentStore, passages: Sequence[Passage]) -> list[Document]:
    return [
        Document(
            id=hit.id,
            content=hit.text,
            meta=_stores.HitMetadata.of(hit.metadata, _stores.place_of(passage)),
            score=passage.relevance,
        )
        for passage, hit in zip(passages, _stores.hits(store.collection, passages))
    ]


@component
class ShoalRetriever:
    """Finds passages by meaning and by words."""

    def __init__(
        self,
        document_store: ShoalDocumentStore,
        top_k: int = 10,
        filters: dict[str, Any] | None = None,
    ) -> None:
        self.document_store, self.top_k, self.filters = document_store, top_k, filters

    def to_dict(self) -> dict[str, Any]:
        store = self.document_store.to_dict()
        return default_to_dict(self, document_store=store, top_k=self.top_k, filters=self.filters)

    @classmethod
    def from_dict(cls, data: dict[str, Any]) -> ShoalRetriever:
        return _with_store(cls, data)

    @component.output_types(documents=list[Document])
    def run(
        self, query: str, filters: dict[str, Any] | None = None, top_k: int | None = None
    ) -> dict[str, Any]:
        collection = self.document_store.collection
        filter = _filter(collection, filters or self.filters)
        found = _stores.search(collection, query, top_k or self.top_k, filter)
        return {"documents": _documents(self.document_store, found)}


@component
class ShoalAnswerer:
    """Answers from the documents. The answer's ``documents`` are what it cites."""

    def __init__(self, document_store: ShoalDocumentStore, top_k: int = 5) -> None:
        self.document_store, self.top_k = document_store, top_k

    def to_dict(self) -> dict[str, Any]:
        return default_to_dict(self, document_store=self.document_store.to_dict(), top_k=self.top_k)

    @classmethod
    def from_dict(cls, data: dict[str, Any]) -> ShoalAnswerer:
        return _with_store(cls, data)

    @component.output_types(answers=list[GeneratedAnswer])
    def run(self, query: str, filters: dict[str, Any] | None = None) -> dict[str, Any]:
        collection = self.document_store.collection
        answer = collection.ask(query, limit=self.top_k, filter=_filter(collection, filters))
        cited = _documents(self.document_store, answer.citations)
        meta = {
            "abstained": answer.abstained,
            "notes": list(answer.notes),
            "verdict": answer.verdict,
            "confidence": answer.confidence,
        }
        return {"answers": [GeneratedAnswer(answer.text, query, cited, meta)]}


def _with_store(cls: type[T], data: dict[str, Any]) -> T:
    parameters = data["init_parameters"]
    parameters["document_store"] = ShoalDocumentStore.from_dict(parameters["document_store"])
    made: T = default_from_dict(cls, data)
    return made
