"""The stores for LangChain, LlamaIndex and Haystack, each with the real framework. Run by
test_python_stores.py in their environment."""

import asyncio

import pytest
import shoal

TEXTS = [
    "The harbour opens at six. Boats longer than forty metres need a pilot.",
    "Bake the rye bread for fifty minutes at 210 degrees.",
    "The museum is closed on Mondays.",
]
METADATAS = [{"about": "boats", "year": 2021}, {"about": "bread", "year": 2019},
             {"about": "art", "year": 2023}]
IDS = ["harbour", "bread", "museum"]
QUESTION = "When does the harbour open?"


@pytest.fixture(scope="session")
def folder(tmp_path_factory):
    return tmp_path_factory.mktemp("data")


@pytest.fixture(scope="session")
def db(folder):
    with shoal.open(folder / "shared") as opened:
        yield opened


def test_langchain(db):
    from langchain_core.runnables import RunnableLambda
    from shoal.langchain import ShoalVectorStore

    store = ShoalVectorStore(db["langchain"])
    assert store.add_texts(TEXTS, METADATAS, ids=IDS) == IDS
    best, relevance = store.similarity_search_with_relevance_scores("ships and pilots", k=1)[0]
    assert best.page_content == TEXTS[0] and 0 < relevance <= 1
    assert best.metadata["about"] == "boats" and best.metadata["document"] == "harbour"
    late = {"must": [{"key": "metadata.year", "range": {"gte": 2020}}]}
    found = store.as_retriever(search_kwargs={"k": 3, "filter": late}).invoke("rye bread")
    assert {d.metadata["document"] for d in found} == {"harbour", "museum"}
    assert [d.page_content for d in store.get_by_ids(["museum", "nothing"])] == [TEXTS[2]]
    answer = RunnableLambda(store.collection.ask).invoke(QUESTION)
    assert "six" in answer.text and answer.citations[0].document == "harbour"
    with pytest.raises(shoal.InvalidRequest, match="all=True"):
        store.delete(filter={})
    assert store.delete("museum") and not store.get_by_ids(["museum"])
    assert asyncio.run(store.asimilarity_search("bread", k=1))[0].metadata["about"] == "bread"


def test_llama_index(db):
    from llama_index.core.schema import NodeRelationship, RelatedNodeInfo, TextNode
    from llama_index.core.vector_stores.types import (
        FilterCondition,
        FilterOperator,
        MetadataFilter,
        MetadataFilters,
        VectorStoreQuery,
    )
    from shoal.llama_index import ShoalQueryEngine, ShoalVectorStore

    store = ShoalVectorStore(db["llama"])
    source = {NodeRelationship.SOURCE: RelatedNodeInfo(node_id="guide")}
    nodes = [TextNode(id_=id, text=text, metadata=m, relationships=source if id != "bread" else {})
             for id, text, m in zip(IDS, TEXTS, METADATAS)]
    assert store.add(nodes) == IDS

    def ask(text, filters=None):
        query = VectorStoreQuery(query_str=text, similarity_top_k=3, filters=filters)
        return [n.metadata["document"] for n in store.query(query).nodes]

    assert ask("ships and pilots")[0] == "harbour"
    early = MetadataFilter(key="year", operator=FilterOperator.LT, value=2020)
    art = MetadataFilter(key="about", operator=FilterOperator.IN, value=["art"])
    either = MetadataFilters(filters=[early, art], condition=FilterCondition.OR)
    assert set(ask("opening hours", either)) == {"bread", "museum"}
    response = ShoalQueryEngine(store.collection).query(QUESTION)
    assert "six" in str(response) and response.source_nodes[0].metadata["document"] == "harbour"
    store.delete("guide")
    assert ask("ships and pilots") == ["bread"]


def test_haystack(folder):
    from haystack import Document, Pipeline
    from haystack.document_stores.errors import DuplicateDocumentError
    from haystack.document_stores.types import DuplicatePolicy
    from shoal.haystack import ShoalAnswerer, ShoalDocumentStore, ShoalRetriever

    store = ShoalDocumentStore(str(folder / "haystack"))
    documents = [Document(id=i, content=t, meta=m) for i, t, m in zip(IDS, TEXTS, METADATAS)]
    assert store.count_documents() == 0 and store.filter_documents() == []
    assert store.write_documents(documents) == 3 and store.count_documents() == 3
    assert store.write_documents(documents, DuplicatePolicy.SKIP) == 0
    with pytest.raises(DuplicateDocumentError):
        store.write_documents(documents[:1], DuplicatePolicy.FAIL)
    late = {"operator": "AND", "conditions": [
        {"field": "meta.year", "operator": ">", "value": 2020},
        {"operator": "NOT", "conditions": [
            {"field": "meta.about", "operator": "==", "value": "art"}]}]}
    assert [d.id for d in store.filter_documents(late)] == ["harbour"]

    pipeline = Pipeline()
    pipeline.add_component("find", ShoalRetriever(store, top_k=1))
    pipeline.add_component("answer", ShoalAnswerer(store))
    told = pipeline.run({"find": {"query": "rye bread"}, "answer": {"query": QUESTION}})
    assert told["find"]["documents"][0].content == TEXTS[1]
    answer = told["answer"]["answers"][0]
    assert "six" in answer.data and answer.documents[0].meta["document"] == "harbour"
    store.delete_documents(["bread"])
    assert store.count_documents() == 2
    # It makes a store for each component.
    again = Pipeline.loads(pipeline.dumps(), allowed_modules=["shoal.haystack"])
    assert again.get_component("find").document_store.count_documents() == 2
