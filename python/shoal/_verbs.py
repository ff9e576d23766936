"""``get``, ``delete`` and ``count``, which mean documents in a collection of documents, and points
in one of vectors. Where both could be meant, the caller has to say which."""

from __future__ import annotations

import re
import uuid
from collections.abc import Callable, Hashable, Iterable, Mapping
from ctypes import c_void_p
from typing import Any, Literal
from weakref import WeakKeyDictionary

from . import _blocks
from ._arrays import to_document_id
from ._blocks import ID_BYTES, listed, pack_ids, pack_possible_ids, to_point_ids
from ._connection import Connection
from ._documents import DocumentWriting, ShardKey, _key, _parts
from .errors import InvalidRequest
from .results import Documents, PointId, Points, Table

Filter = Mapping[str, Any]
Ids = Iterable[PointId | uuid.UUID] | PointId | uuid.UUID
Kind = Literal["documents", "points"]

#: Of one request.
PAGE = 1000
TEXTS_PAGE = 100
POINTS_MAX = 10_000
#: The payload index of these words is in every collection that has had a document.
PATH_WORDS = "path_words"
SAY_WHICH = 'say which are meant: of="documents" or of="points"'
PLAIN_NAME = re.compile(r"[A-Za-z0-9_-]+(\[\d*\])*")

KNOWN_MAX = 1024
#: Whether a collection was for documents when it was last asked: by the connection and its name.
_known: WeakKeyDictionary[Connection, dict[str, bool]] = WeakKeyDictionary()


def metadata_key(field: str) -> str:
    """The path of a field of the metadata. Dots lead into objects."""
    if '"' not in field:  # Otherwise it is a path already.
        field = ".".join(n if PLAIN_NAME.fullmatch(n) else f'"{n}"' for n in field.split("."))
    return f"metadata.{field}"


def _checked(of: Kind | None) -> Kind | None:
    if of not in (None, "documents", "points"):
        raise InvalidRequest(f'of is {of!r}, and not "documents" or "points"')
    return of


class Verbs(DocumentWriting):
    """These methods are those of a collection."""

    def _read[T](self, kind: Hashable, call: Callable[[c_void_p], T]) -> T:
        raise NotImplementedError

    def get(
        self,
        ids: Ids,
        *,
        with_payload: bool = True,
        with_vector: bool = False,
        of: Kind | None = None,
    ) -> Table[Any]:
        """Documents with their texts, or points, in the order of their ids. Those that are not
        there are left out. The id of a search's hit gives the point of that passage.

        :param with_payload: is about points, as is ``with_vector``.
        :param of: what the ids name. It is needed only if some name documents and some points.
        """
        given = listed(ids)
        if of is not None and _checked(of) == "points":
            return self._get_points(pack_ids(given), with_payload, with_vector)
        points = None
        if of is None:
            was_for_documents = self._known().get(self.name)
            points = self._get_points(pack_possible_ids(given), with_payload, with_vector)
            if was_for_documents is False and len(points) == len(given):
                return points
            if not self._is_for_documents():
                to_point_ids(given)  # refuses the others
                return points
        documents = self._get_documents(given, with_text=True)
        if documents and points:
            raise InvalidRequest(f"these ids name documents and points; {SAY_WHICH}")
        if documents and with_vector:
            raise InvalidRequest("a document has no vector; its passages do, by the ids of hits")
        return points or documents

    def delete(
        self,
        ids: Ids | None = None,
        *,
        filter: Filter | None = None,
        all: bool = False,
        if_version: int | None = None,
        of: Kind | None = None,
        shard_key: ShardKey | None = None,
    ) -> int | None:
        """Deletes documents and gives how many there were, or deletes points and gives None.

        :param ids: as ``add`` or ``upsert`` took them. That of a search's hit is refused.
        :param filter: names fields of a document's metadata, or of a point's payload. One that
            matches everything by its form is refused.
        :param all: deletes everything, instead of ``ids`` or ``filter``.
        :param if_version: deletes one document only if it has this version, or else raises
            :class:`VersionMismatch`.
        :param of: what is meant, in a collection with both documents and points of your own.
        """
        if [ids is not None, filter is not None, bool(all)].count(True) != 1:
            raise InvalidRequest("give one of ids, a filter and all=True")
        if filter is not None and not filter:
            raise InvalidRequest("the filter matches everything; that takes delete(all=True)")
        given = [] if ids is None else listed(ids)
        of = _checked(of) or (self._kind() if ids is None else self._kind_of(given))
        if of == "documents":
            return self.remove(
                *given, filter=filter, all=all, if_version=if_version, shard_key=shard_key
            )
        if if_version is not None:
            raise InvalidRequest("if_version is for documents, and these are points")
        chosen: Iterable[dict[str, Any]] = (
            # Qdrant's own form may match everything, but within the short form that is refused.
            [{"filter": {} if filter is None else {"$and": [filter]}}]
            if ids is None
            else ({"points": part} for part in _parts(to_point_ids(given), POINTS_MAX))
        )
        for body in chosen:
            self._call("POST", "/points/delete?wait=true", {**body, **_key(shard_key)})
        return None

    def count(self, *, filter: Filter | None = None, of: Kind | None = None) -> int:
        """The number of documents or of points, or of those that match.

        :param of: as for ``delete``. In a collection of documents, "points" counts the passages.
        """
        body = {"filter": filter} if filter else {}
        if (_checked(of) or self._kind()) == "documents":
            return int(self._call("POST", "/documents/count", body)["count"])
        return int(self._call("POST", "/points/count", {"exact": True, **body})["count"])

    def documents(
        self,
        *,
        filter: Filter | None = None,
        order_by: str | None = None,
        descending: bool = False,
        limit: int | None = None,
        offset: PointId | None = None,
        with_text: bool = False,
        shard_key: ShardKey | None = None,
    ) -> Documents:
        """Lists the documents that are stored, or those that match.

        :param order_by: "updated", "created", "id", "name", or a field such as "metadata.year".
            Documents without that field come last. "name" sorts the ids as people do.
        :param limit: gives at most so many; by default all.
        :param offset: the ``next_offset`` of an earlier result, to go on behind it.
        :param with_text: whether each has its ``text``.
        """
        if limit is not None and limit < 1:
            raise InvalidRequest("limit must be at least 1")
        if order_by is not None and order_by.startswith("metadata."):
            order_by = metadata_key(order_by.removeprefix("metadata."))
        asked = {"filter": filter, "order_by": order_by, "descending": descending}
        body = {name: value for name, value in asked.items() if value} | _key(shard_key)
        return self._list(body, with_text, limit, offset)

    def _list(
        self,
        body: Mapping[str, Any],
        with_text: bool,
        limit: int | None = None,
        offset: PointId | None = None,
    ) -> Documents:
        found: list[Mapping[str, Any]] = []
        size = len(body.get("documents", ())) or (TEXTS_PAGE if with_text else PAGE)
        while True:
            request = {**body, "limit": size if limit is None else min(size, limit - len(found))}
            request |= {"with_text": True} if with_text else {}
            request |= {} if offset is None else {"offset": offset}
            page = self._call("POST", "/documents/list", request)
            found += page["documents"]
            offset = page.get("next_offset")
            if offset is None or len(found) == limit:
                documents = Documents.of(found)
                documents.next_offset = offset
                return documents

    def _get_documents(self, ids: list[Any], with_text: bool) -> Documents:
        distinct = list(dict.fromkeys(map(to_document_id, ids)))
        parts = _parts(distinct, TEXTS_PAGE if with_text else PAGE)
        return Documents(d for part in parts for d in self._list({"documents": part}, with_text))

    def _get_points(self, ids: bytes, with_payload: bool, with_vector: bool) -> Points:
        size = PAGE * ID_BYTES
        if 0 < len(ids) <= size:
            return self._read(
                "get", lambda h: _blocks.get(h, self.name.encode(), ids, with_payload, with_vector)
            )
        points = Points()
        for at in range(0, len(ids), size):
            points += self._get_points(ids[at : at + size], with_payload, with_vector)
        return points

    # --- what is meant ---

    def _known(self) -> dict[str, bool]:
        return _known.setdefault(self._connection.as_itself(), {})

    def _is_for_documents(self) -> bool:
        """A yes is remembered, since the callers then look at what the collection holds."""
        known = self._known()
        is_for_documents = known.get(self.name, False)
        if not is_for_documents:
            info = self._call("GET", "")
            is_for_documents = "embedder" in info["config"] or PATH_WORDS in info["payload_schema"]
            if len(known) >= KNOWN_MAX:
                known.clear()
            known[self.name] = is_for_documents
        return is_for_documents

    def _kind(self) -> Kind:
        if not self._is_for_documents():
            return "points"
        no_passage = {"must": [{"is_empty": {"key": "chunk"}}]}
        probe = {"limit": 1, "with_payload": False, "filter": no_passage}
        try:
            if not self._call("POST", "/points/scroll", probe)["points"]:
                return "documents"
        except InvalidRequest as error:  # as from strict mode
            raise InvalidRequest(f"{error} Or {SAY_WHICH}.") from error
        if self._call("POST", "/documents/list", {"limit": 1})["documents"]:
            raise InvalidRequest(f"{self.name} has documents and points of its own; {SAY_WHICH}")
        return "points"

    def _kind_of(self, ids: list[Any]) -> Kind:
        if not self._is_for_documents():
            return "points"
        points = self._points_but_no_passages(ids)
        if points and self._get_documents(ids, with_text=False):
            raise InvalidRequest(f"these ids name documents and points; {SAY_WHICH}")
        return "points" if points else "documents"
