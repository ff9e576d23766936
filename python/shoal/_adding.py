"""Texts, bytes, streams and files as the documents of ``shoal_add``.

Passages have their lines joined, and overlap. So a text also has an ``original``, which the server
only keeps: ``{"text", "metadata"?}``, and what a framework's store adds under its own name.
"""

from __future__ import annotations

import ctypes
import datetime
import math
import operator
import os
import tempfile
import uuid
import warnings
from collections.abc import Iterable, Mapping
from contextlib import ExitStack
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Protocol, Union

from . import _ingest, _library
from ._arrays import Matrix, inexact_integer, to_document_id, to_json, to_plain
from ._ingest import OnProgress
from .errors import InvalidRequest, NotFound
from .results import Ingested

if TYPE_CHECKING:
    from ._documents import DocumentWriting

#: The server keeps 6 MiB of an original; this leaves room beside the text.
ORIGINAL_TEXT_BYTES = 5 << 20
BLOCK_BYTES = 1 << 20


class Readable(Protocol):
    def read(self, size: int, /) -> bytes | str: ...


#: A text, the bytes of a file, a stream of either, or the path of a file.
Content = Union[str, bytes, bytearray, memoryview, Readable, "os.PathLike[str]"]
Moment = datetime.datetime | str
#: Seconds, or a timedelta.
Duration = float | datetime.timedelta


@dataclass
class NewDocument:
    id: str
    content: Content
    metadata: Mapping[str, Any] | None
    original: dict[str, Any] = field(default_factory=dict)
    title: str | None = None
    source: str | None = None
    if_version: int | None = None
    vector: memoryview[float] | None = None


@dataclass(frozen=True)
class Options:
    """These hold for all documents of a call."""

    type: str | None = None
    readers: list[str] | str | None = None
    shard_key: int | str | None = None
    defer: bool = False
    keep_originals: bool = False
    progress: OnProgress = False
    expires_at: Moment | None = None
    ttl: Duration | None = None
    allow_empty: bool = False
    encoding: str | None = None


def expiry_of(expires_at: Moment | None, ttl: Duration | None) -> dict[str, Any]:
    """The members of a request. A time without a zone is local, as everywhere in Python."""
    if isinstance(expires_at, datetime.datetime):
        expires_at = expires_at.astimezone(datetime.UTC)
    members = {} if expires_at is None else {"expires_at": to_plain(expires_at)}
    if not isinstance(members.get("expires_at", ""), str):
        raise InvalidRequest(f"expires_at is {expires_at!r}, and not a datetime or a text")
    if ttl is not None:
        seconds = ttl.total_seconds() if isinstance(ttl, datetime.timedelta) else ttl
        if not 0 < seconds <= (1 << 32) - 1:
            raise InvalidRequest(f"ttl is {ttl!r}; it must be over 0, and below 136 years")
        members["ttl"] = math.ceil(seconds)
    return members


def _each(name: str, values: Any, count: int) -> list[Any]:
    """A single value is not taken for a list of its characters or keys."""
    is_single = isinstance(values, (str, Mapping)) or not isinstance(values, Iterable)
    listed = [None] * count if values is None else [values] if is_single else list(values)
    if len(listed) != count:
        raise InvalidRequest(f"there must be as many {name} as texts")
    return listed


def _is_content(value: object) -> bool:
    is_data = isinstance(value, (str, bytes, bytearray, memoryview, os.PathLike))
    return is_data or hasattr(value, "read")


def _default_id(content: Content) -> str:
    name = content if isinstance(content, os.PathLike) else getattr(content, "name", None)
    is_named = isinstance(name, (str, os.PathLike)) and name != ""
    return os.fsdecode(name) if name is not None and is_named else str(uuid.uuid4())


def documents_of(
    contents: Any,
    ids: Iterable[object] | None,
    metadatas: Iterable[Mapping[str, Any] | None] | None,
    titles: Iterable[str | None] | None = None,
    sources: Iterable[str | None] | None = None,
    if_versions: Iterable[int | None] | int | None = None,
    vectors: object = None,
) -> list[NewDocument]:
    if isinstance(contents, Mapping):
        raise InvalidRequest("texts is a mapping; write add(d.values(), ids=d.keys())")
    if hasattr(type(contents), "columns"):
        raise InvalidRequest('texts is a table; write add(frame["text"], ids=frame["id"])')
    contents = [contents] if _is_content(contents) else list(contents)
    for at, content in enumerate(contents):
        if not _is_content(content):
            raise InvalidRequest(
                f"texts[{at}] is {content!r:.40}, and not a text, bytes, a stream or a path"
            )
    count = len(contents)
    given = _each("ids", list(map(_default_id, contents)) if ids is None else ids, count)
    documents = list(
        map(NewDocument, map(to_document_id, given), contents, _each("metadatas", metadatas, count))
    )
    for document, title, source, version in zip(
        documents,
        _each("titles", titles, count),
        _each("sources", sources, count),
        _each("versions", if_versions, count),
    ):
        document.title, document.source, document.if_version = title, source, version
    if vectors is not None:
        rows = Matrix(vectors)
        for document, row in zip(documents, _each("vectors", range(rows.len), count)):
            document.vector = rows.row(row)
    return documents


def _encode(text: str, id: str) -> bytes:
    try:
        return text.encode()
    except UnicodeEncodeError as error:
        raise InvalidRequest(f"{id!r}: {error}") from None


def _set_text(out: _library.Document, document: NewDocument, text: str) -> None:
    data = _encode(text, document.id)
    out.text, out.len = data, len(data)
    original = dict(document.original)
    if len(data) <= ORIGINAL_TEXT_BYTES:
        original["text"] = text
    else:
        message = f"{document.id} is over 5 MiB, and will come back with its lines joined"
        warnings.warn(message, stacklevel=2)
    if text.lstrip("\ufeff").startswith(("---", "+++")):  # front matter adds to the metadata
        original["metadata"] = document.metadata or {}
    out.original = to_json(original) if original else None


def _set_stream(
    out: _library.Document, document: NewDocument, stream: Any, files: ExitStack
) -> None:
    """Bytes go through a file, so that a large stream is never in memory."""
    block = stream.read(BLOCK_BYTES)
    if block in ("", b""):
        raise InvalidRequest(f"{document.id}: the stream is empty or at its end; try `seek(0)`")
    if isinstance(block, str):
        _set_text(out, document, block + "".join(iter(lambda: stream.read(BLOCK_BYTES), "")))
        return
    if not isinstance(block, (bytes, bytearray)):
        getattr(block, "close", lambda: None)()  # a coroutine that nobody will await
        raise InvalidRequest(f"{document.id}: read() must give bytes or a text, without `await`")
    folder = files.enter_context(tempfile.TemporaryDirectory(prefix="shoal-"))
    out.path = os.fsencode(os.path.join(folder, "stream"))
    with open(out.path, "wb") as copy:
        while block:
            copy.write(block)
            block = stream.read(BLOCK_BYTES)


def _fields_of(document: NewDocument, options: Options) -> _library.Fields:
    expiry = expiry_of(options.expires_at, options.ttl)
    out = _library.Fields(ttl_s=expiry.get("ttl", 0), allow_empty=options.allow_empty)
    texts = {"title": document.title, "source": document.source}
    for name, value in {**texts, "expires_at": expiry.get("expires_at")}.items():
        if value is not None and (not isinstance(value, str) or "\0" in value):
            raise InvalidRequest(f"{document.id}: its {name} must be a text without NUL")
        setattr(out, name, None if value is None else _encode(value, document.id))
    if document.if_version is not None:
        version = operator.index(document.if_version)
        if not 0 <= version < 1 << 64:
            raise InvalidRequest(f"{document.id}: {version} is no version")
        out.if_version = ctypes.pointer(ctypes.c_uint64(version))
    if document.vector is not None:
        out.dim = len(document.vector)
        out.vector = (ctypes.c_float * out.dim).from_buffer_copy(document.vector)
    return out


def _convert(document: NewDocument, options: Options, files: ExitStack) -> _library.Document:
    content = document.content
    if "\0" in document.id:
        raise InvalidRequest(f"the id {document.id!r} has a NUL character")
    if problem := inexact_integer(document.metadata):
        warnings.warn(f"{document.id}: {problem}", stacklevel=2)
    out = _library.Document(
        id=_encode(document.id, document.id),
        type=_library.text(options.type),
        labels=_ingest.labels_of(document.metadata, options.readers),
        fields=_fields_of(document, options),
    )
    if isinstance(content, str):
        _set_text(out, document, content)
    elif isinstance(content, (bytes, bytearray, memoryview)):
        data = bytes(content)
        out.bytes, out.len = data, len(data)
    elif isinstance(content, os.PathLike):
        path = os.path.expanduser(content)
        if not os.path.exists(path):
            raise NotFound(_ingest.not_there(path))
        out.path = os.fsencode(path)
    else:
        _set_stream(out, document, content, files)
    return out


def add(
    collection: DocumentWriting, documents: Iterable[NewDocument], options: Options
) -> Ingested:
    """Stores the last document of each id. All are encoded first, so that a value that cannot be
    stored refuses the call before any is."""
    last = {document.id: document for document in documents}.values()
    with ExitStack() as files:
        array = (_library.Document * len(last))(*(_convert(d, options, files) for d in last))
        what = _library.Add(
            documents=array,
            len=len(last),
            shard_key=_ingest.key_of(options.shard_key),
            flags=_ingest.flags_of(options.keep_originals, options.defer),
            encoding=_library.text(options.encoding),
        )
        connection, name, embedder = collection._connected(), collection.name, collection.embedder
        return _ingest.run(connection, "shoal_add", name, what, options.progress, embedder)
