"""The official Python client, in the oldest release that is in wide use (Dify pins it), in the
newest, and in one between: what frameworks do with it, and what only some of them can."""

import asyncio
import importlib.metadata
import io
import urllib.request
import uuid

import pytest
from corpus import DIM, DOCUMENTS, TEXTS, diverse, embed, fused, ranked, ranked_sparse, same, sparse
from qdrant_client import AsyncQdrantClient, QdrantClient, models

ALL = len(TEXTS)
NAME = "texts"
LATE = models.Filter(must=[models.FieldCondition(key="year", range=models.Range(gte=2020))])
HAS_QUERIES = hasattr(QdrantClient, "query_points")  # since 1.10; in place of searches since 1.16
HAS_SEARCHES = hasattr(QdrantClient, "search")
needs_queries = pytest.mark.skipif(not HAS_QUERIES, reason="this client asks by searches alone")
needs_searches = pytest.mark.skipif(not HAS_SEARCHES, reason="this client asks by queries alone")


def words(text):
    indices, values = sparse(text)
    return models.SparseVector(indices=indices, values=values)


def are_words(vector, text):
    """Over gRPC the values come back as floats of 32 bits."""
    wanted = words(text)
    return vector.indices == wanted.indices and vector.values == pytest.approx(wanted.values)


def identity(i):
    """Numbers and UUIDs."""
    return i if i % 2 else str(uuid.UUID(int=i + 1))


def points():
    return [
        models.PointStruct(
            id=identity(i),
            vector={"dense": embed(d["text"]), "words": words(d["text"])},
            payload=d,
        )
        for i, d in enumerate(DOCUMENTS)
    ]


def settings():
    return dict(
        vectors_config={"dense": models.VectorParams(size=DIM, distance=models.Distance.COSINE)},
        sparse_vectors_config={"words": models.SparseVectorParams()},
    )


@pytest.fixture
def filled(client):
    client.create_collection(NAME, **settings())
    client.upload_points(NAME, points(), batch_size=3, wait=True)
    yield client
    client.delete_collection(NAME)


def found(hits):
    return [(hit.payload["text"], hit.score) for hit in hits]


def test_the_client_takes_the_server_for_one_of_its_time(client):
    """Otherwise it warns at every start."""
    versions = pytest.importorskip("qdrant_client.common.version_check", reason="it does not ask")
    ours = importlib.metadata.version("qdrant-client")
    assert versions.is_compatible(ours, client.info().version)


def test_collections_are_described(filled):
    info = filled.get_collection(NAME)
    assert (info.status, info.points_count) == (models.CollectionStatus.GREEN, ALL)
    assert info.config.params.vectors == settings()["vectors_config"]
    assert [c.name for c in filled.get_collections().collections] == [NAME]
    assert filled.collection_exists(NAME)
    filled.create_payload_index(NAME, "kind", models.PayloadSchemaType.KEYWORD)
    assert filled.get_collection(NAME).payload_schema["kind"].points == ALL


@needs_searches
def test_searches(filled):
    question = "sweet apple"
    vector = models.NamedVector(name="dense", vector=embed(question))
    same(found(filled.search(NAME, vector, limit=ALL)), ranked(question))
    hits = filled.search(NAME, vector, LATE, limit=ALL, with_vectors=True, score_threshold=0.0)
    same(found(hits), ranked(question, lambda d: d["year"] >= 2020))
    assert all(len(hit.vector["dense"]) == DIM for hit in hits)
    by_words = models.NamedSparseVector(name="words", vector=words(question))
    same(found(filled.search(NAME, by_words, limit=ALL)), ranked_sparse(question))
    requests = [
        models.SearchRequest(vector=v, limit=ALL, with_payload=True) for v in (vector, by_words)
    ]
    answers = filled.search_batch(NAME, requests)
    same(found(answers[0]), ranked(question))
    same(found(answers[1]), ranked_sparse(question))
    like = filled.recommend(NAME, positive=[identity(1)], using="dense", limit=ALL)
    same(found(like), ranked(TEXTS[1], lambda d: d["text"] != TEXTS[1]))


@needs_queries
def test_queries(filled):
    question = "red cherry pie"
    more = dict(limit=ALL, with_payload=True)
    ask = lambda **query: found(filled.query_points(NAME, **query, **more).points)
    same(ask(query=embed(question), using="dense"), ranked(question))
    kept = ranked(question, lambda d: d["year"] >= 2020)
    same(ask(query=embed(question), using="dense", query_filter=LATE), kept)
    same(ask(query=words(question), using="words"), ranked_sparse(question))
    prefetch = [
        models.Prefetch(query=embed(question), using="dense", limit=ALL),
        models.Prefetch(query=words(question), using="words", limit=ALL),
    ]
    fusion = models.FusionQuery(fusion=models.Fusion.RRF)
    same(ask(prefetch=prefetch, query=fusion), fused(ranked(question), ranked_sparse(question)))
    best = models.RecommendQuery(recommend=models.RecommendInput(positive=[identity(1)]))
    same(ask(query=best, using="dense"), ranked(TEXTS[1], lambda d: d["text"] != TEXTS[1]))
    if hasattr(models, "Mmr"):
        mmr = models.NearestQuery(
            nearest=embed(question), mmr=models.Mmr(diversity=0.6, candidates_limit=8)
        )
        hits = filled.query_points(NAME, query=mmr, using="dense", limit=4).points
        assert [text for text, _ in found(hits)] == diverse(question, 4, 0.6, 8)


def test_points_are_read(filled):
    late = {d["text"] for d in DOCUMENTS if d["year"] >= 2020}
    assert filled.count(NAME, count_filter=LATE).count == len(late)
    seen, offset = [], None
    while True:
        page, offset = filled.scroll(NAME, LATE, limit=2, offset=offset)
        seen += [record.payload["text"] for record in page]
        if offset is None:
            break
    assert set(seen) == late and len(seen) == len(late)
    asked = [identity(i) for i in (4, 1, 0)]
    records = filled.retrieve(NAME, asked, with_payload=["text"], with_vectors=["words"])
    assert [r.id for r in records] == asked
    assert [r.payload for r in records] == [{"text": TEXTS[i]} for i in (4, 1, 0)]
    assert are_words(records[0].vector["words"], TEXTS[4])


def test_points_change_and_go(filled):
    done = filled.set_payload(NAME, {"kind": "gone"}, points=[identity(0), identity(3)])
    assert done.status == models.UpdateStatus.COMPLETED
    filled.overwrite_payload(NAME, {"only": 1}, points=[identity(1)])
    filled.delete_payload(NAME, ["year"], points=[identity(2)])
    filled.update_vectors(
        NAME, [models.PointVectors(id=identity(2), vector={"dense": embed("winter")})]
    )
    changed = filled.retrieve(NAME, [identity(1), identity(2)], with_vectors=True)
    assert changed[0].payload == {"only": 1}
    assert changed[1].payload == {"text": TEXTS[2], "kind": DOCUMENTS[2]["kind"]}
    assert are_words(changed[1].vector["words"], TEXTS[2])  # stays
    gone = models.Filter(
        must=[models.FieldCondition(key="kind", match=models.MatchValue(value="gone"))]
    )
    filled.delete(NAME, models.FilterSelector(filter=gone))
    filled.delete(NAME, [identity(5)])
    left = {record.id for record in filled.scroll(NAME, limit=100)[0]}
    assert left == {identity(i) for i in range(ALL) if i not in (0, 3, 5)}


def test_one_shard_of_several_is_restored(client, url):
    client.create_collection(NAME, **settings(), shard_number=2)
    client.upsert(NAME, points())
    made = [client.create_shard_snapshot(NAME, shard) for shard in (0, 1)]
    assert [client.list_shard_snapshots(NAME, shard) for shard in (0, 1)] == [made[:1], made[1:]]
    client.delete(NAME, [identity(i) for i in range(ALL)])
    assert client.recover_shard_snapshot(NAME, 0, made[0].name)
    assert 0 < client.count(NAME).count < ALL
    address = f"{url}/collections/{NAME}/shards/1/snapshots/{made[1].name}"
    with urllib.request.urlopen(address) as download:
        file = io.BytesIO(download.read())
    assert client.http.snapshots_api.recover_shard_from_uploaded_snapshot(
        NAME, 1, wait=True, checksum=made[1].checksum, snapshot=file).result
    assert client.count(NAME).count == ALL
    assert client.delete_shard_snapshot(NAME, 0, made[0].name)
    assert client.list_shard_snapshots(NAME, 0) == []
    client.delete_collection(NAME)


@pytest.mark.skipif(not hasattr(models, "InitFrom"), reason="this client has no init_from")
def test_a_collection_begins_with_the_points_of_another(filled):
    filled.create_collection("copy", **settings(), init_from=models.InitFrom(collection=NAME))
    assert filled.scroll("copy", limit=ALL) == filled.scroll(NAME, limit=ALL)
    filled.delete_collection("copy")


@pytest.mark.skipif(not hasattr(models, "QuotaConfig"), reason="this client has no quotas")
def test_a_quota_of_the_node_refuses_points(filled):
    quotas = filled.http.quotas_api
    config = models.QuotaConfig(enabled=True, max_disk_usage_percent=1, release_margin_percent=0)
    assert quotas.update_quotas(wait=True, quota_config=config).result
    try:
        assert quotas.get_quotas().result.config == config
        assert filled.http.service_api.telemetry().result.quota.exceeded.disk_usage
        with pytest.raises(Exception, match="max_disk_usage_percent"):
            filled.upsert(NAME, points())
    finally:
        quotas.update_quotas(quota_config=models.QuotaConfig())
    filled.upsert(NAME, points())


def test_the_asynchronous_client_does_the_same(url):
    async def run():
        client = AsyncQdrantClient(url=url)
        await client.create_collection(NAME, **settings())
        await client.upsert(NAME, points(), wait=True)
        if HAS_QUERIES:
            answer = await client.query_points(NAME, embed("sour lemon"), using="dense", limit=3)
            hits = answer.points
        else:
            hits = await client.search(NAME, ("dense", embed("sour lemon")), limit=3)
        await client.delete(NAME, [identity(0)])
        count = await client.count(NAME)
        await client.delete_collection(NAME)
        await client.close()
        return hits, count.count

    hits, count = asyncio.run(run())
    same(found(hits), ranked("sour lemon")[:3])
    assert count == ALL - 1
