"""A vector store for LlamaIndex, and a query engine whose answers cite their sources
(``pip install "shoal[llama-index]"``)::

    store = ShoalVectorStore(shoal.open("./data"))
    store.add([TextNode(text="The harbour opens at six.")])
    ShoalQueryEngine(store.collection).query("When does the harbour open?").source_nodes

Shoal embeds the texts itself, and finds passages by meaning and by words. Each comes with the id,
the metadata and the relationships of its node.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from llama_index.core.base.base_query_engine import BaseQueryEngine
from llama_index.core.base.response.schema import Response
from llama_index.core.callbacks import CallbackManager
from llama_index.core.schema import (
    BaseNode,
    IndexNode,
    MetadataMode,
    NodeRelationship,
    NodeWithScore,
    QueryBundle,
    TextNode,
)
from llama_index.core.vector_stores.types import (
    BasePydanticVectorStore,
    FilterCondition,
    MetadataFilter,
    MetadataFilters,
    VectorStoreQuery,
    VectorStoreQueryResult,
)
from pydantic import PrivateAttr

from . import _store_filters as _filters
from . import _stores
from ._arrays import to_plain
from ._verbs import metadata_key
from .database import Collection
from .errors import InvalidRequest
from .results import Passage

#: The id of a node's document is stored in the metadata, where filters reach it from each passage.
SOURCE = "ref_doc_id"
SOURCE_KEY = metadata_key(SOURCE)
#: The documents that this store has written.
NODES = _stores.having("original.llama_index", SOURCE_KEY)
#: What is kept of a node beside its id, text and metadata.
KEPT = {
    "relationships",
    "excluded_embed_metadata_keys",
    "excluded_llm_metadata_keys",
    "metadata_template",
    "metadata_separator",
    "metadata_seperator",
    "text_template",
    "mimetype",
    "start_char_idx",
    "end_char_idx",
    "index_id",
}


def _filter(collection: Collection, filters: MetadataFilters | None) -> dict[str, Any]:
    """LlamaIndex' filters as Shoal's."""
    if filters is None or not filters.filters:
        return {}
    inner = [
        _filter(collection, f) if isinstance(f, MetadataFilters) else _comparison(collection, f)
        for f in filters.filters
    ]
    if filters.condition == FilterCondition.OR:
        return {"$or": inner}
    return {"$nor" if filters.condition == FilterCondition.NOT else "$and": inner}


def _comparison(collection: Collection, given: MetadataFilter) -> dict[str, Any]:
    key, operator, value = metadata_key(given.key), given.operator.value, given.value
    if operator == "is_empty":
        return _filters.compare(collection, key, "in", [None, ""])
    if operator == "contains":
        return _filters.contains(key, value)
    if operator in ("any", "all"):
        each = [_filters.contains(key, v) for v in (value if isinstance(value, list) else [value])]
        return {"$or" if operator == "any" else "$and": each}
    if operator == "text_match":
        return {"must": [{"key": key, "match": {"substring": value}}]}
    if operator == "text_match_insensitive":
        wanted = str(value).lower()
        return _filters.where_value(
            collection, key, lambda found: isinstance(found, str) and wanted in found.lower()
        )
    return _filters.compare(collection, key, "not in" if operator == "nin" else operator, value)


def _outcome(filter: Mapping[str, Any]) -> bool | None:
    """What a result of ``_filter`` comes to by its form. None: it depends on the node."""
    for group, parts in filter.items():
        if group not in _filters.GROUPS:  # An empty list decides by itself, too.
            return True if parts == {"$nin": []} else False if parts == {"$in": []} else None
        outcomes, decisive = list(map(_outcome, parts)), group != "$and"
        if decisive in outcomes:
            return group == "$or"
        return None if None in outcomes else group != "$or"
    return True


def _bounds(
    collection: Collection, node_ids: Sequence[str] | None, filters: MetadataFilters | None
) -> dict[str, Any]:
    """A filter for the nodes that have one of the ids, and match."""
    ids = [] if node_ids is None else [_stores.with_ids(node_ids)]
    return {"$and": [*ids, _filter(collection, filters)]}


def _original(node: BaseNode) -> dict[str, Any]:
    kept = {"llama_index": to_plain(node.model_dump(include=KEPT))}
    return {**kept, "metadata": node.metadata} if SOURCE in node.metadata else kept


def _node(stored: _stores.Stored, original: Mapping[str, Any]) -> TextNode:
    metadata = dict(original.get("metadata", stored.metadata))
    source = None if SOURCE in original.get("metadata", ()) else metadata.pop(SOURCE, None)
    fields = dict(original.get("llama_index", {}))
    if not fields and source is not None:  # an earlier version has written it
        fields["relationships"] = {NodeRelationship.SOURCE: {"node_id": source}}
    if not stored.is_whole:
        fields.update(start_char_idx=None, end_char_idx=None)
    fields.update(id_=stored.id, text=stored.text, metadata=metadata)
    return IndexNode(**fields) if "index_id" in fields else TextNode(**fields)


def _nodes(collection: Collection, passages: Sequence[Passage]) -> list[TextNode]:
    hits = _stores.hits(collection, passages)
    parts = {hit.id for hit in hits if not hit.is_whole}
    originals = _stores.originals_of(collection, parts) if parts else {}
    nodes = [_node(hit, originals.get(hit.id, hit.original)) for hit in hits]
    for node, hit, passage in zip(nodes, hits, passages):
        source = {SOURCE: hit.metadata[SOURCE]} if SOURCE in hit.metadata else {}
        metadata = _stores.HitMetadata.of(node.metadata, {**source, **_stores.place_of(passage)})
        vars(node)["metadata"] = metadata  # validation would make a plain dictionary of it
    return nodes


class ShoalVectorStore(BasePydanticVectorStore):
    """Documents of a collection of Shoal."""

    stores_text: bool = True
    is_embedding_query: bool = False
    _collection: Collection = PrivateAttr()

    def __init__(self, collection: Collection) -> None:
        super().__init__(stores_text=True)
        self._collection = collection

    @property
    def client(self) -> Collection:
        return self._collection

    @property
    def collection(self) -> Collection:
        return self._collection

    def add(self, nodes: Sequence[BaseNode], **more: Any) -> list[str]:
        """Stores the nodes' texts. Their embeddings are not used."""
        return _stores.write(
            self._collection,
            [node.get_content(MetadataMode.NONE) for node in nodes],
            [node.node_id for node in nodes],
            [{**node.metadata, SOURCE: node.ref_doc_id} for node in nodes],
            map(_original, nodes),
        )

    def get_nodes(
        self, node_ids: list[str] | None = None, filters: MetadataFilters | None = None
    ) -> list[BaseNode]:
        """The nodes that have one of the ids and match, as they were written."""
        found = _stores.read(self._collection, _bounds(self._collection, node_ids, filters))
        places = {id: at for at, id in enumerate(node_ids or ())}
        return [_node(d, d.original) for d in sorted(found, key=lambda d: places.get(d.id, 0))]

    def delete(self, ref_doc_id: str, **more: Any) -> None:
        """Removes the nodes of a document."""
        self._remove({SOURCE_KEY: ref_doc_id})

    def delete_nodes(
        self,
        node_ids: list[str] | None = None,
        filters: MetadataFilters | None = None,
        **more: Any,
    ) -> None:
        """Removes the nodes that have one of the ids and match; without either, none."""
        if node_ids is None and filters is None:
            return
        bounds = _bounds(self._collection, node_ids, filters)
        if _outcome(bounds):  # The server would take NODES for its condition.
            raise InvalidRequest("the filters match everything; that takes clear()")
        self._remove(bounds if node_ids is not None else {"$and": [NODES, bounds]})

    def clear(self) -> None:
        """Removes all nodes. The other documents of the collection stay."""
        self._remove(NODES)

    def _remove(self, filter: dict[str, Any]) -> None:
        _stores.remove(self._collection, _stores.ids_of(self._collection, filter))

    def query(self, query: VectorStoreQuery, **more: Any) -> VectorStoreQueryResult:
        """The best passages for ``query_str``, within ``node_ids``, ``doc_ids`` and ``filters``."""
        # The retriever of an index always gives an empty list of node_ids, and means all.
        bounds = _bounds(self._collection, query.node_ids or None, query.filters)
        if query.doc_ids is not None:
            bounds["$and"] += [{SOURCE_KEY: {"$in": query.doc_ids}}]
        text = query.query_str or ""
        found = _stores.search(self._collection, text, query.similarity_top_k, bounds)
        nodes = _nodes(self._collection, found)
        return VectorStoreQueryResult(
            nodes=nodes, similarities=[p.relevance for p in found], ids=[n.node_id for n in nodes]
        )


class ShoalQueryEngine(BaseQueryEngine):
    """Answers from the documents. ``source_nodes`` are what the answer cites."""

    def __init__(self, collection: Collection, similarity_top_k: int = 5) -> None:
        super().__init__(CallbackManager())
        self._collection, self._limit = collection, similarity_top_k

    def _get_prompt_modules(self) -> dict[str, Any]:
        return {}

    def _query(self, query_bundle: QueryBundle | str) -> Response:
        question = query_bundle if isinstance(query_bundle, str) else query_bundle.query_str
        answer = self._collection.ask(question, limit=self._limit)
        nodes = _nodes(self._collection, answer.citations)
        return Response(
            response=answer.text,
            source_nodes=[
                NodeWithScore(node=node, score=p.relevance)
                for node, p in zip(nodes, answer.citations)
            ],
            metadata={
                "abstained": answer.abstained,
                "notes": list(answer.notes),
                "verdict": answer.verdict,
                "confidence": answer.confidence,
            },
        )

    async def _aquery(self, query_bundle: QueryBundle | str) -> Response:
        return self._query(query_bundle)
