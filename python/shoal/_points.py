"""The methods that store, search and list the points of a collection."""

from __future__ import annotations

import datetime
import uuid
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from ctypes import c_float, c_void_p, pointer
from typing import TYPE_CHECKING, Any
from urllib.parse import quote

from . import _blocks
from ._answers import _explained
from ._arrays import Matrix, batches, from_frame, pack_vector, to_json
from ._blocks import ID_BYTES, listed, pack_ids, unpack_ids
from ._connection import reading
from ._library import Page, Search, interruptible, text
from ._point_expiry import expiring
from ._verbs import PAGE, POINTS_MAX, Filter, Verbs
from .errors import AlreadyExists, InvalidRequest, NotFound
from .results import Point, PointId, Points

if TYPE_CHECKING:
    from ._arrays import Frame, Vector, Vectors

#: Of one request about points.
POINTS_BYTES = 8 << 20
#: A request of a batch has at most so many searches, and asks for at most so many hits.
BATCH_SEARCHES, BATCH_HITS = 256, 4096


class PointMethods(Verbs):
    """These methods are those of a collection."""

    def upsert(
        self,
        vectors: Vectors,
        *,
        ids: Sequence[PointId | uuid.UUID] | None = None,
        payloads: Sequence[Mapping[str, Any] | None] | None = None,
        using: str | None = None,
        expires_at: datetime.datetime | str | None = None,
        ttl: float | datetime.timedelta | None = None,
    ) -> list[PointId]:
        """Stores vectors with their payloads, and gives their ids. Those that are there already are
        replaced. When it returns, searches find them.

        If the collection is not there, it is made for vectors of this length, by cosine.

        :param vectors: a list of vectors, or a NumPy array with a row for each.
        :param ids: whole numbers or UUIDs; new UUIDs if not given.
        :param using: the name of the vector, if points have several.
        :param expires_at: when the points vanish, as a ``datetime`` or a text of RFC 3339.
        :param ttl: the same as a time from now, in seconds or as a ``timedelta``.
        """
        rows = Matrix(vectors)
        made = pack_ids(listed(ids) if ids is not None else [uuid.uuid4() for _ in range(rows.len)])
        given = expiring([None] * rows.len if payloads is None else payloads, expires_at, ttl)
        texts = [None if payload is None else to_json(payload) for payload in given]
        if not len(made) // ID_BYTES == len(texts) == rows.len:
            raise InvalidRequest("there must be as many ids and payloads as vectors")
        space = {"size": rows.dim, "distance": "Cosine"}
        settings = {"vectors": {using: space} if using else space}
        sizes = [4 * rows.dim + len(payload or b"") for payload in texts]
        for part in batches(sizes, POINTS_MAX, POINTS_BYTES):
            store = _blocks.upserter(self.name.encode(), rows, part, made, texts, text(using))
            try:
                self._connection.using_handle(store)
            except NotFound:  # Unlike a document, a point makes no collection, as in Qdrant.
                path = f"/collections/{quote(self.name, safe='')}"
                with suppress(AlreadyExists):  # Another was faster, with settings of its own.
                    self._connection.as_itself().call("PUT", path, settings)
                self._connection.using_handle(store)
        return unpack_ids(made)

    def upsert_frame(
        self, frame: Frame, *, vector: str = "vector", id: str = "id"
    ) -> list[PointId]:
        """Stores the rows of a table of pandas, polars or Arrow: a column of vectors, one of ids,
        and all others as payload. Only a column of ids that is called ``id`` may be missing."""
        vectors, ids, payloads = from_frame(frame, vector, id)
        return self.upsert(vectors, ids=ids, payloads=payloads)

    def nearest(
        self,
        vector: Vector,
        *,
        limit: int = 10,
        filter: Filter | None = None,
        using: str | None = None,
        with_payload: bool = True,
        with_vector: bool = False,
        score_threshold: float | None = None,
        ef: int = 0,
        exact: bool = False,
        partial: bool = False,
    ) -> Points:
        """Finds the points nearest to a vector.

        :param ef: how thoroughly the index is searched; 0 is the collection's own setting.
        :param exact: compares with all vectors instead of using the index.
        :param partial: as for ``search``.
        """
        floats = pack_vector(vector)
        search = _search(
            limit, filter, using, with_payload, with_vector, score_threshold, ef, exact
        )
        search.vector, search.dim = floats, len(floats) // 4
        return self._nearest(search, 1, search, partial)[0]

    def nearest_batch(
        self,
        vectors: Vectors,
        *,
        limit: int = 10,
        filter: Filter | None = None,
        using: str | None = None,
        with_payload: bool = True,
        with_vector: bool = False,
        score_threshold: float | None = None,
        ef: int = 0,
        exact: bool = False,
        partial: bool = False,
    ) -> list[Points]:
        """What :meth:`nearest` finds for each of the vectors, in less time.

        :param vectors: a list of vectors, or a NumPy array with a row for each.
        """
        rows = Matrix(vectors)
        search = _search(
            limit, filter, using, with_payload, with_vector, score_threshold, ef, exact
        )
        search.dim = rows.dim
        most = max(1, min(BATCH_SEARCHES, BATCH_HITS // limit))
        found: list[Points] = []
        for begin in range(0, rows.len, most):
            count = min(most, rows.len - begin)
            searches = _blocks.for_rows(search, rows, begin, count)
            try:
                found += self._nearest(searches, count, search, partial)
            except InvalidRequest as error:
                error.args = (f"from vector {begin} on: {error}",) if begin else error.args
                raise
        return found

    def _nearest(self, searches: Any, count: int, like: Search, partial: bool) -> list[Points]:
        """Runs searches that differ from ``like`` only in their vectors."""

        def run(handle: c_void_p) -> list[Points]:
            return _blocks.search(handle, self.name.encode(), searches, count, like.with_vector)

        if not partial:
            return self._read(("nearest", count > 1, like.exact, like.filter is None), run)

        def run_partial() -> list[Points]:  # The short timeout of a read would cost it shards.
            with _explained(connection, of_points=True), reading(connection, True) as handle:
                return run(handle)

        connection = self._connected()
        return interruptible(run_partial)

    def points(
        self,
        *,
        filter: Filter | None = None,
        with_payload: bool = True,
        with_vector: bool = False,
    ) -> Iterator[Point]:
        """All points, or those that match, in the order of their ids."""
        page = Page(None, PAGE, to_json(filter) if filter else None)
        while True:
            points, offset = self._read(
                ("points", not filter),
                lambda h: _blocks.scroll(h, self.name.encode(), page, with_payload, with_vector),
            )
            yield from points
            if offset is None:
                return
            page.offset = offset


def _search(
    limit: int,
    filter: Filter | None,
    using: str | None,
    with_payload: bool,
    with_vector: bool,
    score_threshold: float | None,
    ef: int,
    exact: bool,
) -> Search:
    """A search that still lacks its vector."""
    if limit < 1:
        raise InvalidRequest("limit must be at least 1")
    search = Search()
    # The field has 32 bits, and ctypes would drop the higher ones.
    search.limit, search.ef, search.exact = min(limit, 2**32 - 1), ef, exact
    search.with_payload, search.with_vector = with_payload, with_vector
    if filter:
        search.filter = to_json(filter)
    if using is not None:
        search.vector_name = using.encode()
    if score_threshold is not None:
        search.score_threshold = pointer(c_float(score_threshold))
    return search
