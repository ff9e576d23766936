"""What the stores for LangChain, LlamaIndex and Haystack share: documents as they were written.

A collection that is not there yet is an empty store.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from . import _adding
from ._arrays import to_document_id
from .errors import NotFound
from .results import Passage

if TYPE_CHECKING:
    from ._verbs import Filter
    from .database import Collection

#: The first chunk of a document has its original.
FIRST_CHUNK = {"must": [{"key": "chunk", "match": {"value": 0}}]}
#: Of long metadata a passage has a part, in which this names the point with the whole.
REST_IN = "_rest_in"
#: Documents of one request; each comes with all its text.
PAGE = 100


@dataclass(frozen=True)
class Stored:
    """A document, or the passage of one that a search has found."""

    id: str
    text: str
    metadata: dict[str, Any]
    #: What a framework's store has written beside these, under its name.
    original: Mapping[str, Any]
    is_whole: bool = True


class HitMetadata(dict[str, Any]):
    """The metadata of a document, with the place of a passage under the names that it leaves free.

    It is equal to the metadata as it was written, too: frameworks compare a hit with what they have
    stored.
    """

    added: frozenset[str] = frozenset()

    @classmethod
    def of(cls, written: Mapping[str, Any], place: Mapping[str, Any]) -> HitMetadata:
        added = {name: value for name, value in place.items() if name not in written}
        made = cls({**written, **added})
        made.added = frozenset(added)
        return made

    def __eq__(self, other: object) -> bool:
        written = {name: value for name, value in self.items() if name not in self.added}
        return dict(self) == other or written == other

    def __ne__(self, other: object) -> bool:
        return not self == other


def write(
    collection: Collection,
    texts: Iterable[str],
    ids: Iterable[object],
    metadatas: Iterable[Mapping[str, Any] | None],
    originals: Iterable[Mapping[str, Any]],
) -> list[str]:
    documents = _adding.documents_of(texts, ids, metadatas)
    for document, original in zip(documents, originals):
        document.original.update(original)
    options = _adding.Options(allow_empty=True)  # Frameworks have documents without content.
    _adding.add(collection, documents, options)
    return [document.id for document in documents]


def remove(
    collection: Collection, ids: Iterable[str] = (), filter: Filter | None = None, all: bool = False
) -> None:
    with suppress(NotFound):
        collection.remove(*ids, filter=filter, all=all)


def search(
    collection: Collection, query: str, limit: int, filter: Filter | None
) -> Sequence[Passage]:
    try:
        return collection.search(query, limit=limit, filter=filter)
    except NotFound:
        return []


def count(collection: Collection) -> int:
    try:
        return collection.count(of="documents")
    except NotFound:
        return 0


def having(*paths: str) -> dict[str, Any]:
    """A filter for the documents that have one of these members, as a store writes them."""
    return {"should": [{"must_not": [{"is_empty": {"key": path}}]} for path in paths]}


def with_ids(ids: Iterable[object]) -> dict[str, Any]:
    """A filter for these documents."""
    return {"must": [{"key": "document", "match": {"any": list(map(to_document_id, ids))}}]}


def ids_of(collection: Collection, filter: Filter | None) -> list[str]:
    try:
        return [document.id for document in collection.documents(filter=filter)]
    except NotFound:
        return []


def read(collection: Collection, filter: Filter | None) -> Iterator[Stored]:
    """The documents that match."""
    for payload in _first_chunks(collection, filter, True):
        text = payload.get("original", {}).get("text")
        if text is None:
            found = collection.get([payload["document"]], of="documents")
            text = found[0].text if found else None  # It may have been removed meanwhile.
        if text is not None:
            yield _stored(payload["document"], text, payload, True)


def originals_of(collection: Collection, ids: Iterable[str]) -> dict[str, Mapping[str, Any]]:
    """The originals of documents, without their texts."""
    found = _first_chunks(collection, with_ids(ids), {"exclude": ["original.text"]})
    return {payload["document"]: payload.get("original", {}) for payload in found}


def hits(collection: Collection, passages: Sequence[Passage]) -> list[Stored]:
    """Each passage with the id and the metadata of its document. One that is all of its document
    has the text as it was written."""
    points = collection.get([p.id for p in passages], of="points") if passages else []
    payloads = {str(point.id): point.payload or {} for point in points}
    head_ids = {id: (p.get("metadata") or {}).get(REST_IN) for id, p in payloads.items()}
    wanted = [id for id in head_ids.values() if id]
    asked = {"ids": wanted, "with_payload": ["metadata"]}
    heads = collection._call("POST", "/points", asked) if wanted else []
    wholes = {str(head["id"]): head.get("payload") or {} for head in heads}
    found = []
    for passage in passages:
        payload = payloads.get(passage.id, {})
        if head_id := head_ids.get(passage.id):
            payload = {**payload, "metadata": wholes.get(head_id, {}).get("metadata")}
        is_whole = payload.get("chunks") == 1
        text = passage.text or payload.get("text") or passage.quote or ""
        text = payload.get("original", {}).get("text", text) if is_whole else text
        found.append(_stored(passage.document, text, payload, is_whole))
    return found


def place_of(passage: Passage) -> dict[str, Any]:
    names = ("document", "title", "section", "source", "page", "line", "relevance", "quote")
    place = {**{name: getattr(passage, name) for name in names}, "passage": passage.id}
    return {name: value for name, value in place.items() if value not in (None, "")}


def _stored(id: str, text: str, payload: Mapping[str, Any], is_whole: bool) -> Stored:
    original = payload.get("original", {})
    metadata = payload.get("metadata") or {}
    if "metadata" in original:  # It has front matter, whose fields were not written.
        is_current = "given_fields" in payload or "file_metadata" in payload
        given = {name: v for name, v in metadata.items() if name in payload.get("given_fields", ())}
        metadata = given if is_current else original["metadata"]
    return Stored(id, text, dict(metadata), original, is_whole)


def _first_chunks(
    collection: Collection, filter: Filter | None, with_payload: object
) -> Iterator[Mapping[str, Any]]:
    """A short filter must name the fields with ``metadata.``, since this is a route of points."""
    conditions = [FIRST_CHUNK, *([filter] if filter else [])]
    body = {"limit": PAGE, "with_payload": with_payload, "filter": {"$and": conditions}}
    while True:
        try:
            page = collection._call("POST", "/points/scroll", body)
        except NotFound:
            return
        yield from (point["payload"] for point in page["points"] if "document" in point["payload"])
        body["offset"] = page.get("next_page_offset")
        if body["offset"] is None:
            return
