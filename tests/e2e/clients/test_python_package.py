"""The Python package with the libraries that people use it with: the frameworks' own tests of a
store, what those leave out, and data frames."""

import datetime
import os
import pathlib
import sys
import uuid

import numpy as np
import pandas
import polars
import pytest
from haystack import Document as HaystackDocument
from haystack.dataclasses import ByteStream
from haystack.document_stores.in_memory import InMemoryDocumentStore
from haystack.document_stores.types import DuplicatePolicy
from haystack.testing import document_store as haystack_tests
from langchain_core.documents import Document
from langchain_core.indexing import InMemoryRecordManager, index
from langchain_tests import integration_tests as langchain_tests
from llama_index.core import MockEmbedding, VectorStoreIndex
from llama_index.core.schema import MetadataMode, NodeRelationship, RelatedNodeInfo, TextNode
from llama_index.core.vector_stores import SimpleVectorStore
from llama_index.core.vector_stores.types import MetadataFilter, MetadataFilters, VectorStoreQuery
from shoald import BIN, MODELS

sys.path.insert(0, str(pathlib.Path(__file__).parents[3] / "python"))
os.environ.update(SHOAL_LIBRARY=str(BIN.parent / "lib/libshoal-embedded.so"),
                  SHOALD_MODELS=str(MODELS), HAYSTACK_TELEMETRY_ENABLED="False")

import shoal
from shoal.haystack import ShoalDocumentStore, ShoalRetriever
from shoal.langchain import ShoalVectorStore
from shoal.llama_index import ShoalVectorStore as LlamaStore

LONG = " ".join(f"Sentence {i} tells of the otter and its däy {i}." for i in range(60))
AT = "2025-03-01T12:00:00Z"
TEXTS = {
    "long": LONG,
    "lines": "  Title\n=====\n\nA line that was\nwrapped,\twith  blanks.\r\n\n\n- an item\n",
    "front": "---\nauthor: Ann\n---\nThe museum is closed on Mondays.",
    "blank": " \n",
    "empty": "",
}


@pytest.fixture(scope="module")
def db(tmp_path_factory):
    with shoal.open(tmp_path_factory.mktemp("package") / "data") as opened:
        yield opened


@pytest.fixture
def collection(db):
    """One that is not there yet."""
    name = uuid.uuid4().hex
    yield db[name]
    if name in db.collections():
        db.drop(name)


@pytest.fixture
def haystack_store(db, collection):
    return ShoalDocumentStore(db.url, collection.name)


# --- LangChain ---


@pytest.mark.asyncio
@pytest.mark.filterwarnings("ignore:.*is not an async function")
class TestLangChain(langchain_tests.VectorStoreIntegrationTests):
    @pytest.fixture
    def vectorstore(self, collection):
        return ShoalVectorStore(collection)


def test_langchain_gets_back_what_it_wrote(collection):
    store = ShoalVectorStore(collection)
    written = [Document(id=id, page_content=text, metadata={"line": 40, "document": "D-7"})
               for id, text in TEXTS.items()]
    store.add_documents(written)
    assert store.get_by_ids(list(TEXTS)) == written
    hit = store.similarity_search("a wrapped line", k=1)[0]
    assert hit == written[1] and hit.metadata["line"] == 40 and 0 < hit.metadata["relevance"] <= 1
    assert hit.metadata != {"line": 40}
    passage = store.similarity_search("otter 59", k=1)[0]
    assert passage.id == "long" and passage.page_content in LONG and passage.page_content != LONG
    assert {d.id for d in store.similarity_search("x", k=20)} == {"long", "lines", "front"}
    assert store.delete([passage.id]) and not store.get_by_ids(["long"])


def test_what_was_stored_without_an_original_comes_back_without_the_overlap(db, collection):
    """So have earlier versions of the package stored texts, and so are files stored."""
    texts = {"long": LONG, "paragraphs": f"{LONG}\n\nA short one.\n\n{LONG.upper()}"}
    db.create(collection.name)
    documents = [{"id": id, "text": text, "metadata": {"ref_doc_id": "r"}}
                 for id, text in texts.items()]
    db.call("PUT", f"/v1/collections/{collection.name}/documents", {"documents": documents})
    found = ShoalVectorStore(collection).get_by_ids(list(texts))
    assert {d.id: d.page_content for d in found} == texts
    node = LlamaStore(collection).query(VectorStoreQuery(query_str="otter")).nodes[0]
    assert node.node_id in texts and node.ref_doc_id == "r"


def test_langchain_filters_takes_many_and_spreads(collection):
    store = ShoalVectorStore(collection)
    metadatas = [{"n": n, "from where": "crm" if n % 2 else "web"} for n in range(150)]
    store.add_texts([f"screw {n}" for n in range(150)], metadatas, ids=np.arange(150))
    found = store.similarity_search_with_score("screw", k=140)
    scores = [score for _, score in found]
    assert len({d.id for d, _ in found}) == 140 and scores == sorted(scores, reverse=True)
    assert len(store.similarity_search("screw", k=100, filter={"from where": "crm"})) == 75
    ends = {"$or": [{"n": {"$lt": 1}}, {"n": {"$in": [148, 149.0]}}]}
    assert {d.id for d in store.similarity_search("screw", filter=ends)} == {"0", "148", "149"}
    with pytest.raises(shoal.InvalidRequest, match="like"):
        store.similarity_search("screw", filter={"n": {"$like": 1}})
    with pytest.raises(shoal.InvalidRequest, match="where"):
        store.delete(where={"n": 1})
    assert store.delete(["0", "1", "2"], filter=ends) and len(collection.documents()) == 149
    assert store.delete([]) and len(collection.documents()) == 149
    for nothing in {}, {"filter": {}}, {"filter": {"$and": []}}:
        with pytest.raises(shoal.InvalidRequest, match="all=True|takes `all`"):
            store.delete(**nothing)
    assert store.delete(all=True) and not collection.documents()
    store.add_texts(["The harbour opens at six."] * 3 + ["Ships need a pilot in the harbour."])
    spread = store.max_marginal_relevance_search("When does the harbour open?", 2, lambda_mult=0.3)
    assert [d.page_content[:5] for d in spread] == ["The h", "Ships"]


def test_langchain_cleans_up_what_is_gone_already(collection):
    store, records = ShoalVectorStore(collection), InMemoryRecordManager("n")
    index([Document("old")], records, store, cleanup="full", key_encoder="sha256")
    store.delete(all=True)
    done = index([Document("new")], records, store, cleanup="full", key_encoder="sha256")
    assert done["num_added"] == done["num_deleted"] == 1


# --- Haystack ---


class TestHaystack(haystack_tests.DocumentStoreBaseTests):
    @pytest.fixture
    def document_store(self, haystack_store):
        return haystack_store

    def test_write_documents(self, document_store):
        """The suite leaves it to each store what no policy means: here it replaces."""
        for content in "first", "second":
            assert document_store.write_documents([HaystackDocument(id="a", content=content)]) == 1
        assert document_store.filter_documents() == [HaystackDocument(id="a", content="second")]


def test_haystack_gets_back_what_it_wrote_and_filters_as_its_own_store(haystack_store):
    written = [HaystackDocument(id=id, content=text, meta={"p": n / 2, "id": "x", "a b": [n]})
               for n, (id, text) in enumerate(TEXTS.items())]
    written += [HaystackDocument(embedding=[1.0, 0.1], meta={"in": {"year": 2020}, "at": AT}),
                HaystackDocument(blob=ByteStream(b"\x00\xff", mime_type="image/png"))]
    theirs = InMemoryDocumentStore()
    assert haystack_store.write_documents(written) == theirs.write_documents(written) == 7
    assert haystack_store.count_documents() == 7 and haystack_store.filter_documents() == written
    for field, operator, value in [
        ("id", "==", "long"), ("id", "!=", "long"), ("id", "in", ["empty", "no"]), ("id", "in", []),
        ("meta.id", "==", "x"), ("content", "==", LONG), ("content", "==", None),
        ("embedding", "!=", None), ("meta.p", "==", 1.5), ("meta.p", "==", 1), ("p", ">", 0.5),
        ("meta.p", "not in", [0.5, 2, None]), ("meta.a b", "==", [2]), ("meta.in.year", ">=", 2020),
        ("meta.at", "==", datetime.datetime.fromisoformat("2025-03-01T13:00:00+01:00")),
    ]:
        filters = {"field": field, "operator": operator, "value": value}
        assert haystack_store.filter_documents(filters) == theirs.filter_documents(filters), filters
    assert haystack_store.filter_documents({"operator": "OR", "conditions": []}) == []
    by_id = {"field": "id", "operator": "==", "value": "lines"}
    (hit,) = ShoalRetriever(haystack_store).run("otter", filters=by_id)["documents"]
    assert (hit.id, hit.content, hit.meta) == ("lines", TEXTS["lines"], written[1].meta)
    assert hit.meta["document"] == hit.to_dict()["document"] == "lines"
    twice = [HaystackDocument(id="t", content=text) for text in ("first", "second")]
    assert haystack_store.write_documents(twice, DuplicatePolicy.SKIP) == 1


# --- LlamaIndex ---


def nodes():
    metadatas = [{"u": "a", "tags": ["red", "big"], "name": "Otter Bay"},
                 {"u": "a", "tags": ["reddish"], "name": ""}, {"u": "b", "tags": []}]
    return [TextNode(id_=f"n{n}", text=f"Node {n}\ntells.", metadata=metadata, embedding=[1.0],
                     relationships={NodeRelationship.SOURCE: RelatedNodeInfo(node_id=f"d{n % 2}")})
            for n, metadata in enumerate(metadatas, 1)]


def where(key, operator, value):
    return MetadataFilters(filters=[MetadataFilter(key=key, operator=operator, value=value)])


@pytest.mark.parametrize(("ids", "filters"), [
    (["n1", "n3"], where("u", "==", "a")), ([], where("u", "==", "a")), (["n2"], None),
    (None, where("u", "!=", "a")), (None, where("tags", "contains", "red")),
    (None, where("name", "contains", "Bay")), (None, where("tags", "any", ["big", "reddish"])),
    (None, where("tags", "all", ["big", "red"])), (None, where("name", "is_empty", None)),
    (None, where("name", "text_match", "ter")), (None, where("u", "in", [])),
    (None, where("name", "text_match_insensitive", "otter")),
])
def test_llama_index_deletes_what_its_own_store_does(collection, ids, filters):
    ours, theirs = LlamaStore(collection), SimpleVectorStore()
    for store in ours, theirs:
        store.add(nodes())
        store.delete_nodes(ids, filters)
    assert {node.node_id for node in ours.get_nodes()} == set(theirs.data.embedding_dict)


def test_llama_index_queries_keep_to_their_bounds(collection):
    store = LlamaStore(collection)

    def found(**bounds):
        return sorted(store.query(VectorStoreQuery(query_str="node", similarity_top_k=9,
                                                   **bounds)).ids)

    assert found() == []
    store.delete("d1")
    store.add(nodes())
    assert found(node_ids=["n1"]) == ["n1"] and found(doc_ids=["d1"]) == ["n1", "n3"]
    assert found(doc_ids=[]) == []
    assert found(node_ids=["n2", "n3"], doc_ids=["d1"], filters=where("u", "==", "a")) == []
    retriever = VectorStoreIndex.from_vector_store(store, MockEmbedding(1)).as_retriever()
    assert len(retriever.retrieve("node")) == 2
    store.delete("d1")
    assert found() == ["n2"]


def test_llama_index_gets_back_its_nodes(collection):
    store = LlamaStore(collection)
    written = [node.model_copy(update={"embedding": None, "excluded_llm_metadata_keys": ["u"]})
               for node in nodes()]
    written[1].text = LONG
    store.add(written)
    assert store.get_nodes(["n1", "n2", "n3"]) == written
    hits = store.query(VectorStoreQuery(query_str="node", similarity_top_k=9)).nodes
    assert written[0] in hits and len(hits) > 3
    for hit in hits:
        assert hit.ref_doc_id == hit.metadata["ref_doc_id"] == f"d{int(hit.node_id[1]) % 2}"
        assert "u: " not in hit.get_content(MetadataMode.LLM)


# --- frames ---


def test_frames_go_in_with_their_names_dates_and_gaps(collection):
    day = datetime.datetime(2025, 3, 1)
    frame = pandas.DataFrame({"id": [1, 2], "vector": [[1.0, 0.0], [0.0, 1.0]], 0: ["a", None],
                              "day": [day, pandas.NaT]})
    with pytest.raises(shoal.InvalidRequest, match="sku"):
        collection.upsert_frame(frame, id="sku")
    assert collection.upsert_frame(frame) == [1, 2]
    payloads = [p.payload for p in collection.get(frame["id"])]
    assert payloads == [{"0": "a", "day": day.isoformat()}, {}]
    gaps = [{"day": pandas.NaT, "n": pandas.NA, "days": polars.Series([day])}] * 2
    for vectors in (frame["vector"], polars.Series(frame["vector"].tolist()),
                    pandas.DataFrame(frame["vector"].tolist())):
        collection.upsert(vectors, ids=frame["id"] + 2, payloads=gaps)
        point = collection.get([4], with_vector=True)[0]
        assert point.vector == [0, 1]
        assert point.payload == {"day": None, "n": None, "days": [day.isoformat()]}


def test_ten_thousand_texts_go_in_and_out_in_one_call(collection):
    ids = collection.add(np.array([f"screw {n}" for n in range(10_000)]))
    assert len(collection.documents()) == 10_000 == collection.remove(*ids)


def test_a_store_clears_only_what_it_has_written(collection, haystack_store):
    collection.add(["A file of somebody else."], ids=["other"])
    nodes = LlamaStore(collection)
    nodes.add([TextNode(id_="node", text="Bees.")])
    with pytest.raises(shoal.InvalidRequest, match="clear"):
        nodes.delete_nodes(filters=MetadataFilters(filters=[]))
    haystack_store.write_documents([HaystackDocument(id="straw", content="Hens.")])
    version = collection.get("straw")[0].version
    haystack_store.write_documents([HaystackDocument(id="straw", content="Hens.")])
    nodes.clear()
    assert collection.count() == 2 and collection.get("straw")[0].version == version
    haystack_store.delete_all_documents()
    assert [d.id for d in collection.documents()] == ["other"]


def test_each_hit_of_a_store_has_long_metadata_whole(collection):
    store, metadata = ShoalVectorStore(collection), {"n": 1, "summary": "otter " * 500}
    store.add_texts([LONG], [metadata])
    hits = store.similarity_search("otter", k=3)
    assert len(hits) == 3 and all(hit.metadata == metadata for hit in hits)
