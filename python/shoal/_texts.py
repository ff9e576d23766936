"""Texts as the documents of requests.

Passages have their lines joined, and overlap. So each document also has an ``original``, which the
server only keeps: ``{"text", "metadata"?}``, and what a framework's store adds under its own name.
"""

from __future__ import annotations

import uuid
import warnings
from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from ._arrays import batches, to_document_id, to_json
from .errors import InvalidRequest

#: Of one request, which has to be embedded within the timeout.
TEXTS_MAX = 250
TEXT_CHARACTERS = 128 << 10
#: So many bytes of a request weigh as much as one character that is embedded.
BYTES_PER_CHARACTER = 64
#: The server keeps 6 MiB of an original; this leaves room beside the text.
ORIGINAL_TEXT_BYTES = 5 << 20

OLD_SERVER = (
    "this server is too old to keep documents as they are written: texts come back with their "
    "lines joined, and empty ones are not stored"
)
QUERY_CUT = "the query is too long for the embedder, which has cut it"


def documents_of(
    texts: str | Iterable[str],
    ids: Iterable[object] | None,
    metadatas: Iterable[Mapping[str, Any] | None] | None,
) -> list[dict[str, Any]]:
    texts = [texts] if isinstance(texts, str) else list(texts)
    given: list[object] = [str(uuid.uuid4()) for _ in texts] if ids is None else list(ids)
    metadatas = [None] * len(texts) if metadatas is None else list(metadatas)
    if not len(texts) == len(given) == len(metadatas):
        raise InvalidRequest("there must be as many ids and metadatas as texts")
    for at, text in enumerate(texts):
        if not isinstance(text, str):
            raise InvalidRequest(f"texts[{at}] is {text!r:.40}, and not a text")
    return list(map(_document, map(to_document_id, given), texts, metadatas))


def _document(id: str, text: str, metadata: Mapping[str, Any] | None) -> dict[str, Any]:
    original: dict[str, Any] = {}
    if len(text.encode(errors="replace")) <= ORIGINAL_TEXT_BYTES:
        original["text"] = text
    else:
        warnings.warn(f"{id} is over 5 MiB, and will come back with its lines joined", stacklevel=2)
    if text.lstrip("\ufeff").startswith(("---", "+++")):  # front matter adds to the metadata
        original["metadata"] = metadata or {}
    more = {"metadata": metadata} if metadata else {}
    return {"id": id, "text": text, "original": original, **more}


def requests_of(documents: Iterable[dict[str, Any]]) -> Iterator[list[dict[str, Any]]]:
    """The last document of each id, in lists that the server takes. All are encoded first, so that
    a value that cannot be stored refuses the call before any is."""
    last = list({document["id"]: document for document in documents}.values())
    sizes = [max(len(d["text"]), len(to_json(d)) // BYTES_PER_CHARACTER) for d in last]
    return (last[part] for part in batches(sizes, TEXTS_MAX, TEXT_CHARACTERS))


def warn_of_cuts(stored: Iterable[Mapping[str, Any]]) -> None:
    for document in stored:
        if document.get("truncated"):
            warnings.warn(
                f"{document['id']}: the embedder has cut {document['truncated']} of its passages; "
                "their ends are found only by their words",
                stacklevel=2,
            )


def is_unknown_original(error: InvalidRequest) -> bool:
    return "original" in str(error) and "unknown" in str(error)
