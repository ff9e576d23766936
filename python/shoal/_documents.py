"""The methods that store, change and remove the documents of a collection."""

from __future__ import annotations

import os
from abc import ABC, abstractmethod
from collections.abc import Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Any

from . import _adding, _embedding, _ingest
from ._adding import Content, Duration, Moment
from ._arrays import inexact_integer, to_document_id
from ._blocks import point_ids_among
from ._connection import Connection
from ._ingest import OnProgress
from .embedder import Chosen
from .errors import InvalidRequest
from .results import Ingested, Uploaded

if TYPE_CHECKING:
    from ._arrays import Vector, Vectors

Metadata = Mapping[str, Any]
Readers = list[str] | str
ShardKey = int | str

#: Of one request that changes or removes documents.
DOCUMENTS_MAX = 1000


def _parts(items: list[Any], len_max: int) -> Iterable[list[Any]]:
    """An empty list is one part, so that its request is made and checked too."""
    return (items[at : at + len_max] for at in range(0, max(1, len(items)), len_max))


def _key(shard_key: ShardKey | None) -> dict[str, Any]:
    return {} if shard_key is None else {"shard_key": shard_key}


def _exact(metadata: Metadata | None) -> Metadata | None:
    if problem := inexact_integer(metadata):
        raise InvalidRequest(problem)
    return metadata


class DocumentWriting(ABC):
    """These methods are those of a collection."""

    name: str
    embedder: Chosen
    _connection: Connection

    @abstractmethod
    def _connected(self) -> Connection: ...

    @abstractmethod
    def _call(
        self, method: str, rest: str, body: object | None = None, embedder: Chosen = None
    ) -> Any: ...

    def ingest(
        self,
        *paths: str | os.PathLike[str],
        sync: bool = False,
        shard_key: ShardKey | None = None,
        shards: int = 1,
        progress: OnProgress = None,
        include: str | Sequence[str] = (),
        exclude: str | Sequence[str] = (),
        keep_originals: bool = False,
        defer: bool = False,
        metadata: Metadata | None = None,
        readers: Readers | None = None,
        encoding: str | None = None,
    ) -> Ingested:
        """Stores files and folders: PDF, Office, mail, web pages, Markdown, text and many more.

        Files that have not changed are skipped. A file that cannot be stored is named in
        ``problems`` of the result, and all others are stored. A path that does not exist also
        gets a warning; if none exists, that is :class:`NotFound`. So does a file of which something
        is not read; ``warnings`` of the result has those.

        :param sync: also removes documents whose files are gone from the folders, or left out.
        :param shards: of the collection, if it is made.
        :param progress: a progress bar. By default there is one if tqdm is installed and somebody
            looks on: in a notebook or on a terminal. A function is called with each
            :class:`Progress` instead.
        :param include: patterns as in a ``.gitignore``. Of a folder only what matches is stored,
            even if its ``.gitignore`` names it. Secrets and what ``.shoalignore`` names stay out.
        :param exclude: patterns of what is left out. ``ignored`` of the result says what was.
        :param keep_originals: the collection also keeps each file of up to 16 MiB, so that the
            console can show the pages of a PDF file.
        :param defer: returns when all is found by its words; the vectors follow in the background.
        :param metadata: fields that all files get, also those that have not changed.
        :param readers: likewise, as for ``set_readers``.
        :param encoding: of files that are not UTF-8 and declare none, such as ``"cp850"``. By
            default it is guessed, and a warning names the guess.
        """
        return _ingest.ingest(
            self._connection,
            self.name,
            paths,
            sync,
            shard_key,
            shards,
            progress,
            include,
            exclude,
            keep_originals=keep_originals,
            defer=defer,
            labels=_ingest.labels_of(_exact(metadata), readers),
            encoding=encoding,
            embedder=self.embedder,
        )

    def add(
        self,
        texts: Content | Sequence[Content],
        *,
        ids: Sequence[str | int] | None = None,
        metadatas: Sequence[Metadata | None] | None = None,
        vectors: Vectors | None = None,
        titles: Sequence[str | None] | None = None,
        sources: Sequence[str | None] | None = None,
        expires_at: Moment | None = None,
        ttl: Duration | None = None,
        if_version: Sequence[int | None] | int | None = None,
        allow_empty: bool = False,
        shard_key: ShardKey | None = None,
        readers: Readers | None = None,
        type: str | None = None,
        defer: bool = False,
        progress: OnProgress = False,
        encoding: str | None = None,
    ) -> list[str]:
        """Stores documents and gives their ids. One that is there already is replaced, or is left
        alone if it is the same.

        Each may be anything that :meth:`upload` takes, which explains the parameters. The first
        that cannot be stored raises an error; earlier ones may be stored.

        :param vectors: one for each text, as lists or as an array.
        :param if_version: one for each text.
        """
        documents = _adding.documents_of(
            texts, ids, metadatas, titles, sources, if_version, vectors
        )
        options = _adding.Options(
            type, readers, shard_key, defer, False, progress, expires_at, ttl, allow_empty, encoding
        )
        _adding.add(self, documents, options)
        return [document.id for document in documents]

    def upload(
        self,
        content: Content,
        *,
        id: str | None = None,
        type: str | None = None,
        metadata: Metadata | None = None,
        vector: Vector | None = None,
        title: str | None = None,
        source: str | None = None,
        expires_at: Moment | None = None,
        ttl: Duration | None = None,
        if_version: int | None = None,
        allow_empty: bool = False,
        readers: Readers | None = None,
        defer: bool = False,
        progress: OnProgress = False,
        keep_original: bool = False,
        shard_key: ShardKey | None = None,
        encoding: str | None = None,
    ) -> Uploaded:
        """Stores one document of any size, in the place of one with the same id.

        Content without text is refused, as is a stream at its end. The stored version then stays.

        :param content: a text, the bytes of a file of any format, a stream, or a ``pathlib.Path``.
        :param id: by default the path or the stream's name, or else a new UUID. Its extension helps
            to tell the format: a text ``fees.md`` is Markdown.
        :param type: a media type such as ``text/markdown``, which counts before the extension.
        :param vector: your own vector of the whole content, which each of its passages gets.
        :param source: its address, which citations show.
        :param expires_at: when it vanishes: a datetime, or a text of RFC 3339.
        :param ttl: the seconds or the timedelta until then, instead.
        :param if_version: stores it only if the stored one has this version, or with 0, if there is
            none. Otherwise it raises :class:`VersionMismatch`.
        :param allow_empty: content without text leaves a document without passages.
        :param readers: as for ``set_readers``. By default a document keeps those that it has.
        :param defer: returns when it is found by its words; the vectors follow in the background.
        :param progress: True for a bar, or a function that is called with each :class:`Progress`.
        :param keep_original: the collection also keeps a file of up to 16 MiB.
        :param encoding: as for :meth:`ingest`.
        """
        ids = None if id is None else [id]
        documents = _adding.documents_of(
            [content], ids, [_exact(metadata)], [title], [source], [if_version], vector
        )
        options = _adding.Options(
            type,
            readers,
            shard_key,
            defer,
            keep_original,
            progress,
            expires_at,
            ttl,
            allow_empty,
            encoding,
        )
        result = _adding.add(self, documents, options)
        id = documents[0].id
        return Uploaded(id, result.chunks, tuple(result.warnings.get(id, ())))

    def update(
        self,
        id: str | int,
        text: str | None = None,
        *,
        metadata: Metadata | None = None,
        vector: Vector | None = None,
        title: str | None = None,
        source: str | None = None,
        readers: Readers | None = None,
        expires_at: Moment | None = None,
        ttl: Duration | None = None,
        if_version: int | None = None,
        type: str | None = None,
        allow_empty: bool = False,
        defer: bool = False,
        shard_key: ShardKey | None = None,
    ) -> int:
        """Changes a document, which keeps all that is not named, and gives its new version. One
        that is not stored is :class:`NotFound`. Only a new text or title is embedded.

        :param metadata: the fields to set. None removes one, and the others stay.
        :param expires_at: "never" removes the expiry.

        The other parameters are those of :meth:`upload`.
        """
        named: dict[str, Any] = {"text": text, "metadata": _exact(metadata), "title": title}
        named |= {"source": source, "readers": readers, "type": type}
        document: dict[str, Any] = {name: v for name, v in named.items() if v is not None}
        document |= _adding.expiry_of(expires_at, ttl)
        document |= {} if if_version is None else {"if_version": if_version}
        document |= {} if vector is None else {"vector": _embedding.encoded(vector)}
        document |= {"id": to_document_id(id), "allow_empty": allow_empty}
        body = {"documents": [document], "defer": defer, **_key(shard_key)}
        result = self._call("POST", "/documents/update", body, self.embedder)
        return int(result["documents"][0]["version"])

    def _change(self, route: str, documents: Iterable[str | int], key: str, **body: object) -> int:
        ids = list(dict.fromkeys(map(to_document_id, documents)))
        bodies = ({"documents": part, **body} for part in _parts(ids, DOCUMENTS_MAX))
        found: int = sum(self._call("POST", f"/documents/{route}", each)[key] for each in bodies)
        if found < len(ids):
            self._points_but_no_passages(ids)
        return found

    def _points_but_no_passages(self, ids: Iterable[Any]) -> list[Any]:
        """Gives the points that have these ids. That of a search's hit is refused."""
        asked = point_ids_among(ids)
        points = [
            point
            for part in (_parts(asked, DOCUMENTS_MAX) if asked else ())
            for point in self._call(
                "POST", "/points", {"ids": part, "with_payload": ["document", "chunk"]}
            )
        ]
        for point in points:
            payload = point.get("payload") or {}
            if {"document", "chunk"} <= payload.keys():
                raise InvalidRequest(
                    f"{point['id']} is a passage of the document {payload['document']!r}; "
                    "give a hit's `document`, and not its `id`"
                )
        return points

    def remove(
        self,
        *documents: str | int,
        filter: Mapping[str, Any] | None = None,
        all: bool = False,
        if_version: int | None = None,
        shard_key: ShardKey | None = None,
    ) -> int:
        """Removes documents by their ids, or those that match, and gives how many there were.

        :param filter: as for ``search``. One that matches everything by its form is refused, and so
            is a key that no passage has.
        :param all: removes all documents, instead of ids or a filter.
        :param if_version: removes one document only if it has this version, or else raises
            :class:`VersionMismatch`.
        """
        if bool(documents) + (filter is not None) + bool(all) > 1:
            raise InvalidRequest("give either ids, a filter or all=True")
        body: dict[str, Any] = {"all": True} if all else {"filter": filter}
        if if_version is not None:
            if len(documents) != 1:
                raise InvalidRequest("if_version is for one document, by its id")
            body = {"documents": [{"id": to_document_id(documents[0]), "if_version": if_version}]}
        elif filter is None and not all:
            return self._change("delete", documents, "deleted", **_key(shard_key))
        return int(self._call("POST", "/documents/delete", body | _key(shard_key))["deleted"])

    def set_readers(
        self, *documents: str, readers: Readers, shard_key: ShardKey | None = None
    ) -> int:
        """Says who may read the documents, and gives how many there are.

        :param readers: names such as "user:ada" and "group:sales", or the word "everybody".
        """
        return self._change("readers", documents, "changed", readers=readers, **_key(shard_key))

    def set_metadata(
        self,
        *documents: str,
        metadata: Metadata,
        replace: bool = False,
        shard_key: ShardKey | None = None,
    ) -> int:
        """Sets fields of the documents' metadata, and gives how many documents there are. Nothing
        is embedded again, and the fields stay when a changed file is ingested.

        :param metadata: a value of None takes a field back; that of the front matter returns.
        :param replace: takes back all other fields.
        """
        body = {"metadata": _exact(metadata), "replace": replace, **_key(shard_key)}
        return self._change("metadata", documents, "changed", **body)
