"""A store for LangGraph's long-term memory (``pip install "shoal[langgraph]"``)::

    store = ShoalStore(shoal.open("./data"), index={"fields": ["text"]})
    store.setup()
    store.put(("users", "ada"), "home", {"text": "Ada lives in Oslo."}, ttl=60)
    store.search(("users", "ada"), query="Where does she live?")

An item is one record, and so changes and expires in one step:

    id         the labels of its namespace with dots between them, two dots, and its key
    text       each indexed field as a passage
    metadata   ``value``; ``updated``; ``ttl`` in seconds; ``terms`` (see _item_terms.py)
"""

from __future__ import annotations

import asyncio
import datetime
import itertools
from collections.abc import Iterable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from typing import Any

from langgraph.store.base import (
    BaseStore,
    GetOp,
    IndexConfig,
    Item,
    ListNamespacesOp,
    MatchCondition,
    Op,
    PutOp,
    Result,
    SearchItem,
    SearchOp,
    TTLConfig,
    ensure_embeddings,
    get_text_at_path,
    validate_op_namespace,
)

from . import Collection, Database, Document, Embedder, NotFound, VersionMismatch, _item_terms

Namespace = tuple[str, ...]

#: No label is empty or has a dot.
BEFORE_KEY = ".."
PASSAGES = "text/vnd.shoal.passages"
WHOLE_VALUE = "$"
PAGE = 1000


class ShoalStore(BaseStore):
    """Items in a collection of Shoal, for synchronous and asynchronous graphs.

    :param db: a database, or what its ``acting_for`` gives.
    :param index: ``fields`` are the paths that a query searches; by default the whole value. With
        ``embed``, a search goes by the cosine of those vectors. Without it, a search is Shoal's
        own, with the embedder of ``db``.
    :param ttl: ``default_ttl`` in minutes, and ``refresh_on_read``. No sweeper is needed.
    """

    supports_ttl = True

    def __init__(
        self,
        db: Database,
        name: str = "store",
        *,
        index: IndexConfig | None = None,
        ttl: TTLConfig | None = None,
    ) -> None:
        self.db, self.name = db, name
        self.index_config: IndexConfig = index or {}
        self.ttl_config = ttl
        embed = self.index_config.get("embed")
        self.embeddings = None if embed is None else ensure_embeddings(embed)
        # A call that waits for an embedder must not hold a thread that the embedder needs.
        self._threads = ThreadPoolExecutor(thread_name_prefix="shoal-store")

    def setup(self) -> None:
        """Makes the collection if it is missing, and the index that keeps a large store fast."""
        made = self.db.create(self.name, embedder=self._embedder(None), exist_ok=True)
        made.create_index(f"metadata.{_item_terms.FIELD}")

    def batch(self, ops: Iterable[Op]) -> list[Result]:
        """Runs the operations in their order."""
        return self._run(list(ops), None)

    async def abatch(self, ops: Iterable[Op]) -> list[Result]:
        loop = asyncio.get_running_loop()
        return await loop.run_in_executor(self._threads, self._run, list(ops), loop)

    def _embedder(self, loop: asyncio.AbstractEventLoop | None) -> Embedder | None:
        """With a loop, the embeddings are awaited there."""
        if (embeddings := self.embeddings) is None:
            return None
        embed, dim = self.index_config["embed"], self.index_config.get("dims")
        name = embed if isinstance(embed, str) else Embedder(embed).name
        if loop is None:
            return Embedder(embeddings, name=name, dim=dim)
        wait = asyncio.run_coroutine_threadsafe
        return Embedder(
            lambda texts: wait(embeddings.aembed_documents(texts), loop).result(),
            query=lambda text: wait(embeddings.aembed_query(text), loop).result(),
            name=name,
            dim=dim,
        )

    def _run(self, ops: list[Op], loop: asyncio.AbstractEventLoop | None) -> list[Result]:
        for op in ops:
            validate_op_namespace(op)
        records = self.db.collection(self.name, embedder=self._embedder(loop))
        results: list[Result] = []
        for is_write, run in itertools.groupby(ops, lambda op: isinstance(op, PutOp)):
            if is_write:
                puts = [op for op in run if isinstance(op, PutOp)]
                self._put(records, puts)
                results += [None] * len(puts)
            else:
                results += [self._read(records, op) for op in run]
        return results

    def _read(self, records: Collection, op: Op) -> Result:
        with _unless_empty():
            match op:
                case GetOp():
                    return _get(records, op)
                case SearchOp():
                    return self._search(records, op)
                case ListNamespacesOp():
                    return _list_namespaces(records, op)
            raise TypeError(f"{op!r} is no operation of a store")
        return None if isinstance(op, GetOp) else list[Item]()

    def _put(self, records: Collection, ops: Sequence[PutOp]) -> None:
        last = {_id_of(op.namespace, op.key): op for op in ops}
        by_ttl: dict[float | None, dict[str, PutOp]] = {}
        for id, op in last.items():
            if op.value is not None:
                by_ttl.setdefault(None if op.ttl is None else op.ttl * 60, {})[id] = op
        for ttl, puts in by_ttl.items():
            records.add(
                [self._text_of(op) for op in puts.values()],
                ids=list(puts),
                metadatas=[_metadata_of(op, ttl) for op in puts.values()],
                ttl=ttl,
                type=PASSAGES,
                allow_empty=True,
            )
        if gone := [id for id, op in last.items() if op.value is None]:
            with _unless_empty():
                records.delete(gone, of="documents")

    def _text_of(self, op: PutOp) -> str:
        paths = (self.index_config.get("fields") or [WHOLE_VALUE]) if op.index is None else op.index
        texts = (text for path in paths or () for text in get_text_at_path(op.value, path))
        return "\n\n".join(texts)

    def _search(self, records: Collection, op: SearchOp) -> list[SearchItem]:
        filter = _item_terms.filter_of(tuple(op.namespace_prefix), op.filter or {})
        end = op.offset + op.limit
        scores: dict[str, float] = {}
        if op.limit == 0:
            return []
        if op.query and not op.query.isspace():
            scores = dict(self._rank(records, op.query, filter, end)[op.offset :])
            found = records.get(list(scores), of="documents") if scores else []
        else:
            newest = records.documents(
                filter=filter, order_by="metadata.updated", descending=True, limit=end
            )
            found = newest[op.offset :]
        if op.refresh_ttl:
            _prolong(records, found)
        return [SearchItem(**_fields_of(record), score=scores.get(record.id)) for record in found]

    def _rank(
        self, records: Collection, query: str, filter: Mapping[str, Any] | None, limit: int
    ) -> list[tuple[str, float]]:
        if self.embeddings is None:
            hits = records.search(query, filter=filter, limit=limit, per_document=1)
            return [(hit.document, hit.relevance) for hit in hits]
        by_vectors = {"words": 0, "name": 0}
        hits = records.search(
            query, filter=filter, limit=limit, per_document=1, weights=by_vectors, keep_copies=True
        )
        return sorted(((hit.document, hit.score) for hit in hits), key=lambda pair: -pair[1])


@contextmanager
def _unless_empty() -> Iterator[None]:
    """A store has no collection before its first item."""
    try:
        yield
    except NotFound as error:
        if error.cause != "collection_missing":
            raise


def _id_of(namespace: Namespace, key: str) -> str:
    return ".".join(namespace) + BEFORE_KEY + key


def _namespace_of(record: Document) -> Namespace:
    return tuple(record.id.partition(BEFORE_KEY)[0].split("."))


def _metadata_of(op: PutOp, ttl: float | None) -> dict[str, Any]:
    value = dict(op.value or {})
    return {
        "value": value,
        # A record's own time also moves when a read prolongs it.
        "updated": datetime.datetime.now(datetime.UTC).isoformat(),
        "ttl": ttl,
        _item_terms.FIELD: _item_terms.terms_of(tuple(op.namespace), value),
    }


def _fields_of(record: Document) -> dict[str, Any]:
    metadata = record.metadata or {}
    updated = datetime.datetime.fromisoformat(metadata["updated"])
    created = datetime.datetime.fromisoformat(record.created or metadata["updated"])
    return {
        "namespace": _namespace_of(record),
        "key": record.id.partition(BEFORE_KEY)[2],
        "value": metadata["value"],
        "created_at": created,
        "updated_at": max(created, updated),  # They are from two clocks.
    }


def _prolong(records: Collection, found: Iterable[Document]) -> None:
    for record in found:
        if ttl := (record.metadata or {}).get("ttl"):
            with suppress(NotFound, VersionMismatch):  # Another call has changed it since.
                records.update(record.id, ttl=ttl, if_version=record.version)


def _get(records: Collection, op: GetOp) -> Item | None:
    found = records.get([_id_of(op.namespace, op.key)], of="documents")
    if op.refresh_ttl:
        _prolong(records, found)
    return Item(**_fields_of(found[0])) if found else None


def _matches(namespace: Namespace, condition: MatchCondition) -> bool:
    step = 1 if condition.match_type == "prefix" else -1
    pairs = zip(namespace[::step], condition.path[::step], strict=False)
    return len(namespace) >= len(condition.path) and all(p in ("*", n) for n, p in pairs)


def _list_namespaces(records: Collection, op: ListNamespacesOp) -> list[Namespace]:
    conditions = op.match_conditions or ()
    prefix = next((c.path for c in conditions if c.match_type == "prefix"), ())
    filter = _item_terms.filter_of(tuple(itertools.takewhile(lambda p: p != "*", prefix)), {})
    page = records.documents(filter=filter, limit=PAGE)
    found = set(map(_namespace_of, page))
    while page.next_offset is not None:
        page = records.documents(filter=filter, limit=PAGE, offset=page.next_offset)
        found.update(map(_namespace_of, page))
    matching = {n[: op.max_depth] for n in found if all(_matches(n, c) for c in conditions)}
    return sorted(matching)[op.offset : op.offset + op.limit]
