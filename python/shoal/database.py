"""Databases and their collections."""

from __future__ import annotations

import datetime
import os
import uuid
import warnings
from collections import Counter
from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from ctypes import c_float, c_void_p, pointer
from typing import TYPE_CHECKING, Any, Callable, Literal, Union
from urllib.parse import quote

from . import _blocks, _filters
from ._acting import ActingConnection
from ._address import url_of
from ._answers import AnswerStream, _explained
from ._arrays import Matrix, batches, from_frame, pack_vector, to_json
from ._blocks import ID_BYTES, listed, pack_ids, to_point_ids, unpack_ids
from ._connection import Connection, reading
from ._documents import _key
from ._erasure import DocumentErasure, TenantErasure
from ._library import Page, Search, interruptible, text
from ._mirror import DocumentMirror
from ._opening import connect
from ._point_expiry import expiring
from ._reading import DocumentReading
from ._rollouts import EmbedderChanges, Rollouts
from ._temporary import TEMPORARY
from ._verbs import PAGE, POINTS_MAX, Verbs
from .errors import AlreadyExists, InvalidRequest, NotFound
from .results import (
    Answer,
    Context,
    Passages,
    Point,
    PointId,
    Points,
    Snapshot,
    Snapshots,
    has_every_shard,
)

if TYPE_CHECKING:
    from typing import Self

    from ._arrays import Frame, Vector, Vectors

Filter = Mapping[str, Any]
ShardKey = Union[int, str]
Question = Union[str, Sequence[Mapping[str, str]]]
Recency = float | datetime.timedelta | Mapping[str, Any]
Effort = Literal["quick", "auto", "thorough"]
AnswerText = Literal["bare", "marked"]

DEFAULT_COLLECTION = "documents"
DEFAULT_PORT = 6334
#: Of one request about points.
POINTS_BYTES = 8 << 20
#: A request of a batch has at most so many searches, and asks for at most so many hits.
BATCH_SEARCHES, BATCH_HITS = 256, 4096
#: Of one search.
PASSAGES_MAX = 64
QUERY_CUT = "the query is too long for the embedder, which has cut it"
_ALL_TENANTS: Any = ...
_NOWHERE: Any = ...


class Collection(EmbedderChanges, DocumentErasure, DocumentMirror, DocumentReading, Verbs):
    """A collection of documents, or of vectors. It is made when something is stored in it."""

    def __init__(self, connection: Connection, name: str) -> None:
        self._connection = connection
        self.name = name

    def __repr__(self) -> str:
        return f"<{type(self).__name__} {self.name}>"

    def _connected(self) -> Connection:
        """The connection for the next request. A folder first looks for changes."""
        return self._connection

    def _call(self, method: str, rest: str, body: object | None = None) -> Any:
        connection = self._connected()
        root = "" if rest == "" or rest.startswith("/points") else "/v1"  # "": Qdrant's API
        path = f"{root}/collections/{quote(self.name, safe='')}{rest}"
        filter = body.get("filter") if isinstance(body, dict) else None
        if isinstance(body, dict) and filter:
            filter = _filters.for_documents(filter) if root else _filters.for_points(filter)
            body = {**body, "filter": filter}
        with _explained(connection, self.name):
            return connection.call(method, path, body)

    def _read[T](self, kind: Hashable, call: Callable[[c_void_p], T]) -> T:
        """Runs a read of points, as ``Connection.read`` does."""
        connection = self._connected()
        try:
            return connection.read((self.name, kind), call)
        except NotFound:
            with _explained(connection, self.name):
                raise

    # --- documents ---

    def search(
        self,
        query: str,
        *,
        limit: int = 10,
        filter: Filter | None = None,
        rerank: bool | None = None,
        weights: Mapping[str, float] | None = None,
        rerank_depth: int | None = None,
        recency: Recency | None = None,
        shard_key: ShardKey | None = None,
        per_document: int | None = None,
        partial: bool = False,
    ) -> Passages:
        """Finds passages by meaning and by words.

        :param filter: fields of the metadata, as in ``{"author": "Ann", "year": {"$gte": 2020}}``,
            or conditions as in the HTTP API:
            ``{"must": [{"key": "metadata.author", "match": {"value": "Ann"}}]}``
        :param rerank: True always reranks, and False never; by default only in doubt.
        :param weights: factors for "vectors", "words", "name" and "reranker"; each is 1 by default.
        :param rerank_depth: has the model read so many passages whole, up to 64.
        :param recency: prefers newer passages. It is a half-life, in seconds or as a ``timedelta``,
            or a mapping with ``half_life`` and perhaps ``weight`` and ``field``.
        :param per_document: gives at most so many passages of each document.
        :param partial: goes on without shards that do not answer, instead of raising
            ``Unavailable``. The result's ``is_complete`` tells whether all did.
        """
        body = _request(
            filter, weights, rerank_depth, recency, rerank=rerank, per_document=per_document
        )
        body.update(text=query, **_key(shard_key))
        found: list[dict[str, Any]] = []
        filter = body.get("filter")  # in its long form
        counts: Counter[tuple[str, str | None]] = Counter()
        is_complete = True
        while True:
            body["limit"] = min(limit - len(found), PASSAGES_MAX)
            result = self._call("POST", "/search" + _arguments(partial), body)
            is_complete = is_complete and has_every_shard(result)
            if result.get("truncated") and not found:
                warnings.warn(QUERY_CUT, stacklevel=2)
            page = result["passages"]
            for passage in page:
                document = passage["document"], passage.get("tenant")
                counts[document] += 1
                found += [passage] if counts[document] <= (per_document or limit) else []
            if len(page) < body["limit"] or len(found) >= limit:
                break
            seen = {"has_id": to_point_ids(p["id"] for p in found)}
            full = [_of_document(*d) for d, n in counts.items() if n >= (per_document or limit)]
            body["filter"] = {"must": [filter] if filter else [], "must_not": [seen, *full]}
        if len(found) > PASSAGES_MAX:
            found.sort(key=lambda p: -p["relevance"])
        passages = Passages.of({**p, "number": n} for n, p in enumerate(found, 1))
        passages.is_complete = is_complete
        return passages

    def context(
        self,
        query: str,
        *,
        max_tokens: int = 2000,
        limit: int | None = None,
        filter: Filter | None = None,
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
        return AnswerStream(lambda: (self._connected(), self.name), request, trace, partial)

    def ask(
        self,
        question: Question,
        *,
        limit: int | None = None,
        filter: Filter | None = None,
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
        :param weights: as for ``search``, and so are ``rerank_depth`` and ``recency``.
        :param show_metadata: the fields of the metadata that a language model reads.
        :param partial: as for ``search``. An answer that lacks a shard is never verified.
        """
        with self.stream(
            question,
            limit=limit,
            filter=filter,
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

    # --- points ---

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
            _make_if_missing(
                lambda: self._connection.using_handle(store),  # noqa: B023
                lambda: _create(self._connection.as_itself(), self.name, settings),
            )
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
            with _explained(connection, self.name), reading(connection, True) as handle:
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
        page = Page(None, PAGE, to_json(_filters.for_points(filter)) if filter else None)
        while True:
            points, offset = self._read(
                ("points", not filter),
                lambda h: _blocks.scroll(h, self.name.encode(), page, with_payload, with_vector),
            )
            yield from points
            if offset is None:
                return
            page.offset = offset

    def create_index(self, key: str, type: str = "keyword", *, is_tenant: bool = False) -> None:
        """Indexes a field of the payload, which makes filters on it faster. It may be repeated.

        :param key: such as ``tenant``, or ``metadata.status`` for a field of documents' metadata.
        :param type: keyword, integer, float, bool, datetime, uuid, geo or text.
        :param is_tenant: the field names the tenant, and most searches are for one tenant.
        """
        schema = {"type": type, **({"is_tenant": True} if is_tenant else {})}
        path = f"/collections/{quote(self.name, safe='')}/index?wait=true"
        self._connected().call("PUT", path, {"field_name": key, "field_schema": schema})

    def info(self) -> dict[str, Any]:
        """Settings and state, as the HTTP API gives them."""
        return dict(self._call("GET", ""))


class Database(Collection, Rollouts, TenantErasure):
    """A database that is open, with its collections: ``db["notes"].search("...")``.

    Its own methods for documents and points are those of the collection ``documents``.
    """

    def __init__(self, connection: Connection, url: str) -> None:
        super().__init__(connection, DEFAULT_COLLECTION)
        self.url = url

    def __repr__(self) -> str:
        return f"<Database {self.url}>"

    def __iter__(self) -> Iterator[str]:
        """The names of the collections, so that ``"notes" in db`` tells whether there is one."""
        return iter(self.collections())

    def __getitem__(self, name: str) -> Collection:
        return Collection(self._connection, name)

    def acting_for(
        self, *, tenant: str = _ALL_TENANTS, user: str | None = None, groups: Iterable[str] = ()
    ) -> Database:
        """This database for one of your users: it may do what both your key and the user may.

        It sees the documents that have no readers, or list the user or one of the groups. It cannot
        manage collections or the server. It shares the connection, sends nothing until it is used,
        and need not be closed, so make one for each request.

        :param tenant: confines it to this tenant's points and documents, also when it writes.
            Without it the handle reaches all tenants, so None is refused.
        :param user: a name as in ``readers``, without ``user:``.
        :param groups: names as in ``readers``, without ``group:``. Like users, they span tenants.
        """
        if tenant is None:
            raise InvalidRequest("tenant is None; to reach all tenants, leave the argument out")
        named = None if tenant is _ALL_TENANTS else tenant
        return Database(ActingConnection(self._connection, named, user, groups), self.url)

    def collections(self) -> list[str]:
        """The names of all collections."""
        found = self._connection.call("GET", "/collections")["collections"]
        return sorted(c["name"] for c in found)

    def create(
        self,
        name: str,
        *,
        dim: int | None = None,
        distance: str = "Cosine",
        shards: int = 1,
        settings: Mapping[str, Any] | None = None,
        embedder: str | None = None,
        local_only: bool = False,
        chunk_words: int | None = None,
    ) -> Collection:
        """Makes a collection: for vectors of ``dim`` components, or for documents.

        :param distance: ``Cosine``, ``Dot``, ``Euclid`` or ``Manhattan``.
        :param settings: more of them, as in the HTTP API: ``{"hnsw_config": {"m": 32}}``
        :param embedder: the model that makes the vectors of its documents, if not the default.
        :param local_only: none of its texts, and no question to it, ever goes to a provider.
        :param chunk_words: the size of its documents' passages, from 16 to 4,096; by default 150.
        """
        body: dict[str, Any] = {"shard_number": shards, **(settings or {})}
        if embedder is not None:
            body["embedder"] = embedder
        if local_only:
            body["local_only"] = True
        if chunk_words is not None:
            body["chunk_words"] = chunk_words
        if dim is None:
            self._connection.call("PUT", f"/v1/collections/{quote(name, safe='')}", body)
        else:
            _create(
                self._connection, name, {"vectors": {"size": dim, "distance": distance}, **body}
            )
        return self[name]

    def drop(self, name: str) -> None:
        """Removes a collection with all that is in it."""
        if self._connection.call("DELETE", f"/collections/{quote(name, safe='')}") is not True:
            raise NotFound(f"there is no collection {name}")

    def snapshot(self, collection: str | None = None, *, partial: bool = False) -> Snapshot:
        """Keeps all collections, or one, as they are now. Only what earlier snapshots do not have
        is stored: by a server where its ``--backup-to`` says; of a directory in its folder
        ``backups``, or where the variable ``SHOALD_BACKUP_TO`` says.

        :param partial: a snapshot of all goes on without the collections that cannot be saved, and
            names them in ``missing``. By default it fails.
        """
        made = self._connection.answer("shoal_snapshot_create", text(collection), partial)
        return Snapshots.of([made])[0]

    def verify_snapshots(self) -> dict[str, Any]:
        """Reads all snapshots back, and repairs what it can. ``sound`` in the report is false if
        ``damaged`` or ``faults`` lists anything."""
        return dict(self._connection.answer("shoal_snapshot_verify"))

    def snapshots(self) -> Snapshots:
        """All that are kept."""
        return Snapshots.of(self._connection.call("GET", "/v1/snapshots"))

    def restore(self, snapshot: str = "latest", collection: str | None = None) -> None:
        """Brings back all collections of a snapshot, or one, as they were."""
        self._connection.run("shoal_snapshot_restore", snapshot.encode(), text(collection))

    def drop_snapshot(self, snapshot: str) -> None:
        """Removes a snapshot."""
        self._connection.run("shoal_snapshot_delete", snapshot.encode())

    def status(self) -> dict[str, Any]:
        """The server, its nodes, models and collections."""
        return dict(self._connection.call("GET", "/v1/status"))

    def call(self, method: str, path: str, body: object | None = None) -> Any:
        """Any request of the HTTP API, and its ``result``: ``db.call("GET", "/collections")``"""
        return self._connection.call(method, path, body)

    def close(self) -> None:
        """Closes the database. A program that ends without it loses nothing.

        Either waits for the first download of the models, if this has begun it."""
        self._connection.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


def open(
    where: str | os.PathLike[str] = _NOWHERE,
    *,
    timeout: float = 60,
    api_key: str | None = None,
    providers: str | Sequence[str] | None = None,
    local_models: bool = True,
    model: str | None = None,
    shared: bool = False,
) -> Database:
    """Opens a database.

    :param where: a directory (``"./data"``), which is made if it is not there and which no other
        process uses; or a server: ``"http://HOST:PORT"``, or ``"shoal://HOST:PORT"`` of its
        ``--nng`` address, which is faster. A process may open its directory any number of times.
        Without it the database is temporary: it is new, and is deleted when it is closed.
    :param timeout: seconds until a request fails.
    :param api_key: of a server.
    :param providers: servers with OpenAI's API whose models a directory may use, each as
        ``shoald --provider`` takes it: ``"http://localhost:11434,generator=llama3.2"``.
    :param local_models: with ``False`` a directory fetches and runs no model of its own.
    :param model: a directory's language model, as ``shoald --model`` takes it.
    :param shared: other processes may open the directory too, with the same arguments. They share
        one server, which runs in the background until the last of them has closed it.
    """
    if where is None:  # as from a variable of the environment that is not set
        raise InvalidRequest("where is None; for a temporary database, leave the argument out")
    url = url_of(TEMPORARY if where is _NOWHERE else where)
    return Database(connect(url, timeout, api_key, providers, local_models, model, shared), url)


def _make_if_missing(store: Callable[[], Any], make: Callable[[], Any]) -> None:
    try:
        store()
    except NotFound:
        with suppress(AlreadyExists):  # another thread or process was faster
            make()
        store()


def _create(connection: Connection, name: str, body: Mapping[str, Any]) -> None:
    connection.call("PUT", f"/collections/{quote(name, safe='')}", body)


def _request(
    filter: Filter | None,
    weights: Mapping[str, float] | None,
    depth: int | None,
    recency: Recency | None,
    **given: Any,
) -> dict[str, Any]:
    """Returns the members of a search or a question that are set."""
    filter = _filters.for_documents(filter)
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


def _of_document(id: str, tenant: str | None) -> Filter:
    names = {"document": id, **({"tenant": tenant} if tenant else {})}
    return {"must": [{"key": key, "match": {"value": name}} for key, name in names.items()]}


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
        search.filter = to_json(_filters.for_points(filter))
    if using is not None:
        search.vector_name = using.encode()
    if score_threshold is not None:
        search.score_threshold = pointer(c_float(score_threshold))
    return search
