"""Collections whose points lie where those who write say: shard keys, by the official Python
client, on one process and on three, over restarts and snapshots."""

import pytest
from qdrant_client import QdrantClient, models
from qdrant_client.http.exceptions import UnexpectedResponse
from shoald import layouts, processes

NAME = "keyed"
CATS, DOGS = range(0, 40), range(20, 60)  # 20 ids are in both, as different points


@pytest.fixture(params=layouts(1, 3))
def nodes(request, tmp_path):
    with processes(tmp_path, request.param) as nodes:
        yield nodes


def connect(node):
    return QdrantClient(url=f"http://{node.http}", timeout=30)


def points(ids, kind):
    return [
        models.PointStruct(id=i, vector=[i, 1.0], payload={"kind": kind, "n": i, "word": "w"})
        for i in ids
    ]


@pytest.fixture
def client(nodes):
    """Two shards of "cats" and one of 7; the index is older than both keys."""
    client = connect(nodes[-1])
    client.create_collection(
        NAME,
        vectors_config=models.VectorParams(size=2, distance=models.Distance.EUCLID),
        sharding_method=models.ShardingMethod.CUSTOM,
        shard_number=2,
    )
    client.create_payload_index(NAME, "kind", models.PayloadSchemaType.KEYWORD, wait=True)
    client.create_payload_index(NAME, "n", models.PayloadSchemaType.INTEGER, wait=True)
    assert client.create_shard_key(NAME, "cats")
    assert client.create_shard_key(NAME, 7, shards_number=1)
    client.upsert(NAME, points(CATS, "cat"), shard_key_selector="cats", wait=True)
    client.upsert(NAME, points(DOGS, "dog"), shard_key_selector=7, wait=True)
    yield client
    client.close()


def refused(call):
    with pytest.raises(UnexpectedResponse) as e:
        call()
    return e.value.status_code, e.value.content.decode()


def count(client, key=None):
    return client.count(NAME, shard_key_selector=key).count


def near(client, x, key=None, **more):
    found = client.query_points(
        NAME, query=[x, 1.0], limit=3, shard_key_selector=key, with_payload=True, **more
    ).points
    return [(p.id, p.payload["kind"], p.shard_key) for p in found]


def check_contents(client):
    assert count(client, "cats") == 40
    assert count(client, 7) == 40
    assert count(client, ["cats", 7]) == count(client) == 80
    assert near(client, 0, "cats") == [(i, "cat", "cats") for i in (0, 1, 2)]
    assert near(client, 0, 7) == [(i, "dog", 7) for i in (20, 21, 22)]
    assert near(client, 59) == [(i, "dog", 7) for i in (59, 58, 57)]
    facets = client.facet(NAME, "kind", shard_key_selector=7).hits
    assert [(h.value, h.count) for h in facets] == [("dog", 40)]
    ordered, _ = client.scroll(NAME, limit=2, order_by="n", shard_key_selector=7)
    assert [p.id for p in ordered] == [20, 21]


def test_reads_see_the_keys_that_they_name(client):
    check_contents(client)
    kinds = {r.payload["kind"] for r in client.retrieve(NAME, [25, 26], shard_key_selector=7)}
    assert kinds == {"dog"}
    assert {r.shard_key for r in client.retrieve(NAME, [25], shard_key_selector="cats")} == {"cats"}
    fallback = models.ShardKeyWithFallback(target="birds", fallback=7)
    assert near(client, 0, fallback) == near(client, 0, 7)
    groups = client.query_points_groups(
        NAME, group_by="kind", query=[0.0, 1.0], shard_key_selector=7, group_size=1
    ).groups
    assert [(g.id, g.hits[0].shard_key) for g in groups] == [("dog", 7)]
    answers = client.query_batch_points(
        NAME,
        [models.QueryRequest(query=[0.0, 1.0], limit=1, shard_key=k) for k in ("cats", 7, None)],
    )
    assert [a.points[0].id for a in answers] == [0, 20, 0]


def test_an_id_in_two_keys_is_answered_once(client):
    """The best of both; a page has each id once."""
    found = client.query_points(NAME, query=[30.0, 1.0], limit=5, with_payload=True).points
    assert sorted(p.id for p in found) == [28, 29, 30, 31, 32]
    seen, offset = [], None
    while True:
        page, offset = client.scroll(NAME, limit=7, offset=offset)
        seen += [p.id for p in page]
        if offset is None:
            break
    assert seen == list(range(60))
    # Payload and key are of the point that was found, also when it is scored anew.
    for p in client.query_points(
        NAME,
        prefetch=models.Prefetch(
            query=[30.0, 1.0],
            limit=10,
            filter=models.Filter(
                must=models.FieldCondition(key="kind", match=models.MatchValue(value="dog"))
            ),
        ),
        query=[29.0, 1.0],
        limit=5,
        with_payload=True,
    ).points:
        assert (p.payload["kind"], p.shard_key) == ("dog", 7)


def test_writes_change_the_keys_that_they_name(client):
    client.set_payload(NAME, {"seen": True}, points=[25], shard_key_selector=7, wait=True)
    assert client.retrieve(NAME, [25], shard_key_selector=7)[0].payload["seen"]
    assert "seen" not in client.retrieve(NAME, [25], shard_key_selector="cats")[0].payload
    both = ["cats", 7]
    client.upsert(NAME, points([1000], "both"), shard_key_selector=both, wait=True)
    assert (count(client, "cats"), count(client, 7)) == (41, 41)
    client.delete(NAME, [1000], shard_key_selector=both, wait=True)
    client.delete(
        NAME,
        models.Filter(must=models.FieldCondition(key="n", range=models.Range(lt=30))),
        shard_key_selector="cats",
        wait=True,
    )
    assert (count(client, "cats"), count(client, 7)) == (10, 40)
    client.batch_update_points(
        NAME,
        [
            models.DeleteOperation(delete=models.PointIdsList(points=[30], shard_key="cats")),
            models.UpsertOperation(
                upsert=models.PointsList(points=points([1], "dog"), shard_key=7)
            ),
        ],
        wait=True,
    )
    assert (count(client, "cats"), count(client, 7)) == (9, 41)


def test_documents_without_a_key_are_refused_before_a_model_is_asked(nodes):
    node = nodes[-1]  # none has a model
    node.ok("PUT", "/collections/texts", {"vectors": {"size": 2, "distance": "Cosine"},
                                          "sharding_method": "custom"})
    code, answer = node.call("PUT", "/v1/collections/texts/documents",
                             {"documents": [{"id": "a", "text": "Some text."}]})
    assert (code, "Shard key not specified" in answer["status"]["error"]) == (400, True), answer


def test_nodes_for_a_key_are_given_once(nodes):
    """There is room for one list."""
    code, answer = nodes[0].call("PUT", "/collections/none/shards",
                                 '{"shard_key":"k","placement":[1],"placement":[1]}')
    assert (code, "placement is given twice" in answer["status"]["error"]) == (400, True), answer


def test_what_makes_no_sense_is_refused(client):
    code, text = refused(lambda: client.upsert(NAME, points([1], "x"), wait=True))
    assert (code, "Shard key not specified" in text) == (400, True), text
    code, text = refused(lambda: client.delete(NAME, [1], wait=True))
    assert (code, "Shard key not specified" in text) == (400, True), text
    code, text = refused(lambda: near(client, 0, "birds"))
    assert (code, 'Shard key \\"birds\\" not found' in text) == (400, True), text
    code, text = refused(lambda: near(client, 0, "7"))
    assert code == 400, "a text is no number"
    neither = models.ShardKeyWithFallback(target="birds", fallback="fish")
    assert refused(lambda: near(client, 0, neither))[0] == 404
    code, text = refused(lambda: client.create_shard_key(NAME, "cats"))
    assert (code, "already exists" in text) == (400, True), text
    assert refused(lambda: client.delete_shard_key(NAME, "birds"))[0] == 400
    assert refused(lambda: client.create_shard_key(NAME, "x", placement=[77]))[0] == 400
    client.create_collection(
        "plain", vectors_config=models.VectorParams(size=2, distance=models.Distance.DOT)
    )
    code, text = refused(lambda: client.create_shard_key("plain", "cats"))
    assert (code, "custom" in text) == (400, True), text
    check_contents(client)


def test_keys_are_told_and_go_with_their_points(nodes, client):
    keys = nodes[0].ok("GET", f"/collections/{NAME}/shards")["shard_keys"]
    assert keys == [{"key": "cats"}, {"key": 7}]
    info = nodes[0].ok("GET", f"/collections/{NAME}/cluster")
    keys = {s["shard_id"]: str(s["shard_key"]) for s in info["local_shards"]}
    assert sorted(keys.values()) == ["7", "cats", "cats"]
    assert len(info["remote_shards"]) == 3 * (len(nodes) - 1)
    assert info["shard_count"] == 3
    config = client.get_collection(NAME).config.params
    assert (config.sharding_method, config.shard_number) == ("custom", 2)
    assert client.delete_shard_key(NAME, "cats")
    assert count(client) == 40
    assert client.create_shard_key(NAME, "cats")
    assert (count(client, "cats"), count(client)) == (0, 40)


def test_a_key_is_placed_where_it_is_wanted(nodes, client):
    peers = nodes[0].ok("GET", "/cluster").get("peers", {"1": {}})
    last = max(int(p) for p in peers)
    assert client.create_shard_key(NAME, "here", shards_number=4, placement=[last])
    info = nodes[-1].ok("GET", f"/collections/{NAME}/cluster")
    assert sum(s.get("shard_key") == "here" for s in info["local_shards"]) == 4


def test_keys_survive_restarts_and_snapshots(nodes, client):
    taken = client.create_snapshot(NAME)
    for node in nodes:
        node.stop()
    for node in nodes:
        node.start()
    check_contents(client)
    client.delete_shard_key(NAME, "cats")
    client.upsert(NAME, points(range(500, 510), "late"), shard_key_selector=7, wait=True)
    at = f"file://{nodes[-1].data}/snapshots/{NAME}/{taken.name}"
    for name in (NAME, "other"):
        assert client.recover_snapshot(name, at, wait=True)
    check_contents(client)
    assert client.count("other", shard_key_selector="cats").count == 40
    client.create_shard_key("other", "birds")
    client.upsert("other", points([1], "bird"), shard_key_selector="birds", wait=True)
    assert [h.value for h in client.facet("other", "kind", shard_key_selector="birds").hits] == [
        "bird"
    ]
