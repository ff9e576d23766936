"""The official Python client, unmodified, against a running server; wherever the client's own local
mode (":memory:") can do the same, both are given the same calls and must answer the same."""

import time
import uuid

import numpy as np
import pytest
from qdrant_client import QdrantClient, models
from qdrant_client.http.exceptions import UnexpectedResponse
from qdrant_points import (  # noqa: F401 (fixtures)
    DIM,
    EXACT,
    FILTERS,
    POINTS,
    SEED,
    client,
    field,
    fill,
    local,
    name,
    payload,
    points,
    queries,
    same_choice,
    same_hits,
    same_records,
    server,
    shards,
)
from shoald import Shoald, layouts, processes, scaled

U64_MAX = (1 << 64) - 1


@pytest.fixture(scope="module", params=layouts(1, 3), ids="{}shards".format)
def filled(request, client):
    """A collection that no test changes, and the local client that has the same."""
    made, twin = f"filled{request.param}", QdrantClient(":memory:")
    fill(client, twin, made, request.param)
    yield made, twin
    client.delete_collection(made)
    twin.close()


# --- collections ------------------------------------------------------------------------------


def test_a_collection_comes_and_goes(client, name, shards):
    assert client.collection_exists(name) is False
    assert (
        client.create_collection(
            name,
            shard_number=shards,
            vectors_config=models.VectorParams(
                size=4,
                distance=models.Distance.DOT,
                on_disk=True,
                hnsw_config=models.HnswConfigDiff(m=24, ef_construct=200),
            ),
        )
        is True
    )
    assert client.collection_exists(name) is True
    assert name in [c.name for c in client.get_collections().collections]
    info = client.get_collection(name)
    assert info.status == models.CollectionStatus.GREEN
    assert info.optimizer_status == models.OptimizersStatusOneOf.OK
    assert (info.points_count, info.indexed_vectors_count) == (0, 0)
    params = info.config.params
    assert params.vectors.size == 4
    assert params.vectors.distance == models.Distance.DOT
    assert params.vectors.on_disk is True
    assert params.vectors.hnsw_config.m == 24
    assert params.vectors.datatype is None  # nothing is filled in that was not given
    assert params.shard_number == shards
    assert info.config.hnsw_config.m == 16
    assert info.payload_schema == {}
    with pytest.raises(UnexpectedResponse) as refused:
        client.create_collection(name, vectors_config=models.VectorParams(size=4, distance="Dot"))
    assert refused.value.status_code == 409
    assert b"already exists" in refused.value.content
    assert client.delete_collection(name) is True
    assert client.collection_exists(name) is False
    assert client.delete_collection(name) is False
    with pytest.raises(UnexpectedResponse) as missing:
        client.get_collection(name)
    assert missing.value.status_code == 404
    assert f"Collection `{name}` doesn't exist!".encode() in missing.value.content


def test_settings_are_echoed(client, name):
    assert client.create_collection(
        name,
        vectors_config={"": models.VectorParams(size=4, distance=models.Distance.EUCLID)},
        on_disk_payload=False,
        hnsw_config=models.HnswConfigDiff(ef_construct=77),
        optimizers_config=models.OptimizersConfigDiff(indexing_threshold=123),
        wal_config=models.WalConfigDiff(wal_capacity_mb=7),
        metadata={"owner": {"name": "me"}},
    )
    config = client.get_collection(name).config
    assert list(config.params.vectors) == [""]
    assert config.params.vectors[""].distance == models.Distance.EUCLID
    assert config.params.on_disk_payload is False
    assert (config.hnsw_config.m, config.hnsw_config.ef_construct) == (16, 77)
    assert config.optimizer_config.indexing_threshold == 123
    assert config.optimizer_config.deleted_threshold == pytest.approx(0.2)
    assert config.wal_config.wal_capacity_mb == 7
    assert config.metadata == {"owner": {"name": "me"}}
    client.upsert(name, [models.PointStruct(id=1, vector={"": [1, 2, 3, 4]})], wait=True)
    assert client.query_points(name, query=[1, 2, 3, 4], using="").points[0].id == 1


def test_a_lost_node_shows_in_the_state_of_a_collection(tmp_path):
    with Shoald(tmp_path / "a", name="a") as first:
        second = Shoald(tmp_path / "b", roles="gateway,node", join=first.nng, name="b").start()
        client = QdrantClient(url=f"http://{first.http}", timeout=scaled(30))
        config = models.VectorParams(size=2, distance=models.Distance.DOT)
        client.create_collection("c", vectors_config=config, shard_number=2, replication_factor=1)
        client.upsert("c", [models.PointStruct(id=i, vector=[i, 1]) for i in range(100)])
        assert client.get_collection("c").points_count == 100
        second.kill()
        info = client.get_collection("c")
        assert info.status == models.CollectionStatus.RED
        assert info.optimizer_status.error.startswith("shard ")
        assert 0 < info.points_count < 100
        client.close()


# --- searches ---------------------------------------------------------------------------------


@pytest.mark.parametrize("distance", list(models.Distance))
def test_queries_answer_as_local_mode_does(client, local, name, shards, distance):
    fill(client, local, name, shards, distance)
    for q in queries():
        got = client.query_points(name, query=q, limit=20, search_params=EXACT, with_vectors=True)
        want = local.query_points(name, query=q, limit=20, with_vectors=True)
        same_hits(got.points, want.points)
        for g, w in zip(got.points, want.points):
            assert g.vector == pytest.approx(w.vector, rel=1e-4, abs=1e-5)
        threshold = want.points[9].score + (1e-3 if distance in ("Cosine", "Dot") else -1e-3)
        same_hits(
            client.query_points(
                name, query=q, limit=20, offset=3, score_threshold=threshold, search_params=EXACT
            ).points,
            local.query_points(name, query=q, limit=20, offset=3, score_threshold=threshold).points,
        )


@pytest.mark.parametrize("which", FILTERS)
def test_filters_choose_as_local_mode_does(client, filled, which):
    name, twin = filled
    same_choice(client, twin, name, FILTERS[which])


def test_a_query_by_id_leaves_the_point_out(client, filled):
    name, twin = filled
    got = client.query_points(name, query=17, limit=5, offset=2, search_params=EXACT).points
    same_hits(got, twin.query_points(name, query=17, limit=5, offset=2).points)
    assert 17 not in [h.id for h in got]
    with pytest.raises(UnexpectedResponse) as missing:
        client.query_points(name, query=99999)
    assert missing.value.status_code == 404
    assert b"No point with id 99999 found" in missing.value.content


def test_a_query_without_a_query_gives_points_by_id(client, filled):
    name, _ = filled
    hits = client.query_points(name, limit=4, offset=3).points
    assert [h.id for h in hits] == [3, 4, 5, 6]
    assert {h.score for h in hits} == {1.0}


def test_batches_of_queries_keep_their_order(client, filled):
    name, twin = filled
    requests = [
        models.QueryRequest(query=q.tolist(), limit=7, with_payload=True, params=EXACT)
        for q in queries()
    ]
    got = client.query_batch_points(name, requests=requests)
    want = twin.query_batch_points(name, requests=requests)
    assert len(got) == len(requests)
    for g, w in zip(got, want):
        same_hits(g.points, w.points)


@pytest.mark.parametrize(
    "select",
    [
        False,
        True,
        ["n", "nested.kind"],
        models.PayloadSelectorInclude(include=["color", "nope"]),
        models.PayloadSelectorExclude(exclude=["nested", "text", "where"]),
    ],
    ids=str,
)
def test_payloads_are_shown_in_part(client, filled, select):
    name, twin = filled
    got = client.retrieve(name, ids=[3, 1, 2], with_payload=select)
    want = twin.retrieve(name, ids=[3, 1, 2], with_payload=select)
    same_records(got, want)
    q = queries(1)[0]
    hits = client.query_points(
        name, query=q, limit=3, with_payload=select, search_params=EXACT
    ).points
    expected = twin.query_points(name, query=q, limit=3, with_payload=select).points
    assert [h.payload or {} for h in hits] == [h.payload or {} for h in expected]


def test_sealed_rows_answer_as_local_mode_does(client, server, local, name, shards):
    """The same through segments with an index: exact search must not notice."""
    config = models.VectorParams(size=DIM, distance=models.Distance.COSINE)
    server.ok(
        "PUT",
        f"/collections/{name}",
        {
            "vectors": {"size": DIM, "distance": "Cosine"},
            "shard_number": shards,
            "shoal": {"seal_rows": 64},
        },
    )
    local.create_collection(name, vectors_config=config)
    made = points()
    client.upload_points(name, made, batch_size=50, wait=True)
    local.upload_points(name, made)
    client.delete(name, points_selector=list(range(0, POINTS, 5)), wait=True)
    local.delete(name, points_selector=list(range(0, POINTS, 5)))
    give_up = time.monotonic() + scaled(60)
    while (info := client.get_collection(name)).status != models.CollectionStatus.GREEN:
        assert time.monotonic() < give_up, info
        time.sleep(0.05)
    assert info.indexed_vectors_count > 0
    assert info.points_count == POINTS - POINTS // 5
    told = server.ok("GET", f"/collections/{name}/optimizations?with=queued,%20idle_segments")
    assert (told["running"], told["queued"]) == ([], [])
    assert sum(s["points_count"] for s in told["idle_segments"]) == info.points_count
    for q in queries():
        want = local.query_points(name, query=q, limit=20).points
        same_hits(client.query_points(name, query=q, limit=20, search_params=EXACT).points, want)
        found = client.query_points(
            name, query=q, limit=20, search_params=models.SearchParams(hnsw_ef=256)
        ).points
        assert len({h.id for h in found} & {h.id for h in want}) >= 18


# --- reads ------------------------------------------------------------------------------------


def test_scrolling_sees_every_point_once(client, filled):
    name, twin = filled
    seen, offset = [], None
    while True:
        page, offset = client.scroll(name, limit=77, offset=offset, with_vectors=True)
        seen += page
        if offset is None:
            break
    want, _ = twin.scroll(name, limit=POINTS, with_vectors=True)
    same_records(seen, want)
    for g, w in zip(seen, want):
        assert g.vector == pytest.approx(w.vector, rel=1e-4, abs=1e-5)


def test_retrieve_keeps_the_order_and_drops_what_is_not_there(client, filled):
    name, _ = filled
    got = client.retrieve(name, ids=[400, 3, 77777, 3, 42], with_vectors=True)
    assert [r.id for r in got] == [400, 3, 42]
    assert all(len(r.vector) == DIM for r in got)
    assert client.retrieve(name, ids=[]) == []


def test_ids_of_every_kind(client, name, shards):
    client.create_collection(
        name,
        shard_number=shards,
        vectors_config=models.VectorParams(size=2, distance=models.Distance.DOT),
    )
    ids = [0, 1 << 53, (1 << 53) + 1, U64_MAX, str(uuid.UUID(int=1)), str(uuid.UUID(int=1 << 127))]
    client.upsert(
        name, models.Batch(ids=ids, vectors=[[i, 1.0] for i in range(len(ids))]), wait=True
    )
    page, offset = client.scroll(name, limit=100)
    assert [r.id for r in page] == ids  # numbers first, then UUIDs
    assert offset is None
    assert [r.id for r in client.retrieve(name, ids=list(reversed(ids)))] == list(reversed(ids))
    hex_form = uuid.UUID(ids[4]).hex.upper()
    assert client.retrieve(name, ids=[hex_form])[0].id == ids[4]
    page, offset = client.scroll(name, limit=4)
    assert offset == ids[4]


# --- writes -----------------------------------------------------------------------------------


def everything(client, name):
    records, _ = client.scroll(name, limit=POINTS, with_vectors=True)
    return {r.id: (r.payload or {}, pytest.approx(r.vector, rel=1e-4, abs=1e-5)) for r in records}


def values(client, name):
    records, _ = client.scroll(name, limit=POINTS, with_vectors=True)
    return {r.id: (r.payload or {}, r.vector) for r in records}


def test_updates_leave_what_local_mode_leaves(client, local, name, shards):
    made = fill(client, local, name, shards)
    red = models.Filter(must=[field("color", match=models.MatchValue(value="red"))])
    twice = [
        models.PointStruct(id=9, vector=made[1].vector, payload={"a": 1}),
        models.PointStruct(id=9, vector=made[2].vector, payload={"b": 2}),
    ]
    steps = [
        lambda c: c.upsert(name, twice),  # the later one counts, and nothing of the old point stays
        lambda c: c.upsert(
            name,
            models.Batch(
                ids=[5, 6],
                vectors=[made[7].vector, made[8].vector],
                payloads=[{"x": [1, None]}, {}],
            ),
        ),
        lambda c: c.set_payload(name, payload={"set": True, "n": 7}, points=[1, 2]),
        lambda c: c.set_payload(name, payload={"filtered": {"deep": 1}}, points=red),
        lambda c: c.overwrite_payload(name, payload={"only": "this"}, points=[3]),
        lambda c: c.delete_payload(name, keys=["color", "nested"], points=[4, 8]),
        lambda c: c.clear_payload(name, points_selector=[10, 12]),
        lambda c: c.delete(name, points_selector=[20, 21, 999999]),
        lambda c: c.delete(
            name,
            points_selector=models.FilterSelector(
                filter=models.Filter(must=[field("n", range=models.Range(gte=450))])
            ),
        ),
        lambda c: c.batch_update_points(
            name,
            update_operations=[
                models.UpsertOperation(
                    upsert=models.PointsList(
                        points=[
                            models.PointStruct(id=1000, vector=made[0].vector, payload={"new": 1})
                        ]
                    )
                ),
                models.SetPayloadOperation(
                    set_payload=models.SetPayload(payload={"y": 1}, points=[1000])
                ),
                models.DeleteOperation(delete=models.PointIdsList(points=[30])),
            ],
        ),
    ]
    for number, step in enumerate(steps):
        results = step(client)
        step(local)
        for result in results if isinstance(results, list) else [results]:
            assert result.status == models.UpdateStatus.COMPLETED
            assert isinstance(result.operation_id, int)
        want, got = everything(local, name), values(client, name)
        assert got == want, f"step {number}"
    assert client.count(name).count == local.count(name).count


def test_null_in_set_payload_removes_the_key(client, name):
    client.create_collection(name, vectors_config=models.VectorParams(size=2, distance="Dot"))
    client.upsert(name, [models.PointStruct(id=1, vector=[1, 2], payload={"a": 1, "b": 2})])
    client.set_payload(name, payload={"a": None, "c": 3}, points=[1])
    assert client.retrieve(name, ids=[1])[0].payload == {"b": 2, "c": 3}
    with pytest.raises(UnexpectedResponse) as missing:
        client.set_payload(name, payload={"a": 1}, points=[2])
    assert missing.value.status_code == 404


def test_keys_to_delete_are_paths(client, name):
    """Local mode takes them for plain names; a server does not."""
    client.create_collection(name, vectors_config=models.VectorParams(size=2, distance="Dot"))
    payload = {"a": {"b": 1, "c": 2}, "d": [{"e": 1, "f": 2}, {"e": 3}], "a.b": 4}
    client.upsert(name, [models.PointStruct(id=1, vector=[1, 2], payload=payload)])
    client.delete_payload(name, keys=["a.b", "d[].e"], points=[1])
    assert client.retrieve(name, ids=[1])[0].payload == {
        "a": {"c": 2},
        "d": [{"f": 2}, {}],
        "a.b": 4,
    }


def test_an_upload_without_waiting_is_seen_by_the_next_read(client, name, shards):
    client.create_collection(
        name,
        shard_number=shards,
        vectors_config=models.VectorParams(size=DIM, distance=models.Distance.DOT),
    )
    client.upload_points(name, points(), batch_size=32)  # wait=False
    assert client.count(name).count == POINTS
    rows = np.random.default_rng(SEED + 2).normal(size=(300, DIM)).astype(np.float32)
    client.upload_collection(
        name,
        vectors=rows,
        ids=list(range(1000, 1300)),
        batch_size=64,
        payload=[{"k": i} for i in range(300)],
        wait=True,
    )
    assert client.count(name).count == POINTS + 300
    best = client.query_points(
        name,
        query=rows[5] / np.linalg.norm(rows[5]) * 100,
        limit=1,
        query_filter=models.Filter(must=[models.HasIdCondition(has_id=[1005])]),
    )
    assert best.points[0].payload == {"k": 5}


def test_a_write_is_seen_by_the_next_read(client, name, shards):
    client.create_collection(
        name,
        shard_number=shards,
        vectors_config=models.VectorParams(size=DIM, distance=models.Distance.EUCLID),
    )
    for i, q in enumerate(queries(50)):
        client.upsert(name, [models.PointStruct(id=i, vector=q.tolist())], wait=True)
        nearest = client.query_points(name, query=q, limit=1).points[0]
        assert (nearest.id, nearest.score) == (i, pytest.approx(0, abs=1e-4))


# --- what is counted --------------------------------------------------------------------------


def test_telemetry_is_what_the_client_reads(client, filled):
    name, _ = filled
    for level in (0, 1, 10):
        told = client.http.service_api.telemetry(details_level=level).result
        assert told.app.name == "shoal" and told.cluster.enabled is False
        assert told.collections.number_of_collections >= 1
        assert (told.app.features is None) == (level == 0)
        writes = told.requests.rest.responses["PUT /collections/{collection_name}/points"]["200"]
        assert writes.count > 0 and writes.avg_duration_micros > 0
        assert writes.last_responded.timestamp() == pytest.approx(time.time(), abs=3600)


def test_telemetry_tells_more_of_collections_where_it_is_asked_to(client, filled):
    name, _ = filled
    told = {level: client.http.service_api.telemetry(details_level=level).result
            for level in (0, 1, 2, 3)}
    assert told[0].memory is None and told[0].collections.collections is None
    assert told[1].memory.resident_bytes > 0
    assert told[1].memory.allocated_bytes > 0 or scaled(1) > 1  # a sanitizer has its own heap
    # At first only forms and sums, for who wants to tell others about them.
    assert name not in str(told[1].collections)
    assert client.count(name).count in [c.vectors for c in told[1].collections.collections]
    config = client.get_collection(name).config
    for level in (2, 3):
        c, = (c for c in told[level].collections.collections if c.id == name)
        assert c.config.params == config.params and c.config.hnsw_config == config.hnsw_config
        assert (c.shards is None) == (level == 2)
    assert len(c.shards) == config.params.shard_number
    assert sum(shard.local.num_points for shard in c.shards) == client.count(name).count
    assert all(shard.local.status == "green" for shard in c.shards)


def test_telemetry_tells_where_shards_lie(tmp_path):
    with processes(tmp_path, 2) as nodes:
        nodes[0].ok("PUT", "/collections/c", {"shard_number": 2, "replication_factor": 1})
        seen = []
        for node in nodes:
            told = node.ok("GET", "/telemetry?details_level=3")["collections"]["collections"]
            seen.append([shard["local"] is not None for shard in told[0]["shards"]])
            for shard in told[0]["shards"]:
                (holder, state), = shard["replicate_states"].items()
                assert state == "Active"
                away = [] if shard["local"] else [{"shard_id": shard["id"], "peer_id": int(holder)}]
                assert shard["remote"] == away
        assert sorted(seen) == [[False, True], [True, False]]


def test_metrics_have_the_names_that_dashboards_know(client, server, filled):
    name, _ = filled
    series = dict(line.rsplit(" ", 1) for line in server.call("GET", "/metrics")[1].splitlines()
                  if not line.startswith("#"))
    assert int(series["collections_total"]) == len(client.get_collections().collections)
    assert int(series[f'collection_points{{id="{name}"}}']) == client.count(name).count
    scrolled = ('{method="POST",endpoint="/collections/{collection_name}/points/count",'
                'status="200"}')
    assert float(series["rest_responses_total" + scrolled]) >= 1
    assert float(series["rest_responses_avg_duration_seconds" + scrolled]) > 0
    assert any(key.startswith("app_info{") for key in series)


def responses(server, query=""):
    """Of each collection, how often points were counted."""
    found = {}
    for line in server.call("GET", f"/metrics{query}")[1].splitlines():
        if line.startswith("rest_responses_total{") and "points/count" in line:
            labels, count = line.rsplit(" ", 1)
            found[labels.partition('collection="')[2].rstrip('"}')] = int(count)
    return found


def test_metrics_tell_collections_apart_when_asked(client, server):
    for name, times in ("seldom", 1), ("often", 5):
        client.create_collection(name, models.VectorParams(size=1, distance=models.Distance.DOT))
        for _ in range(times):
            client.count(name)
    counted = responses(server, "?per_collection=true")
    assert (counted["seldom"], counted["often"]) == (1, 5)
    assert set(responses(server)) == {""}
    assert server.call("POST", "/collections/none/points/count", {})[0] == 404
    client.delete_collection("often")
    counted = responses(server, "?per_collection=true")
    assert counted["seldom"] == 1
    assert not {"often", "none"} & set(counted)
    client.delete_collection("seldom")


def test_what_would_hide_new_points_is_told_to_have_no_effect(client, server):
    for hidden in (True, False):
        client.create_collection(
            "hidden",
            models.VectorParams(size=1, distance=models.Distance.DOT),
            optimizers_config=models.OptimizersConfigDiff(prevent_unoptimized=hidden),
        )
        warnings = server.ok("GET", "/collections/hidden").get("warnings", [])
        assert ["new points are found at once" in w["message"] for w in warnings] == [True] * hidden
        client.delete_collection("hidden")


# --- what is not built ------------------------------------------------------------------------


@pytest.mark.parametrize(
    "call",
    [
        lambda c, name: c.cluster_collection_update(
            name,
            models.RestartTransferOperation(
                restart_transfer=models.RestartTransfer(
                    shard_id=0, to_peer_id=2, from_peer_id=1,
                    method=models.ShardTransferMethod.SNAPSHOT,
                )
            ),
        ),
    ],
)
def test_what_is_not_built_says_so(client, filled, call):
    name, _ = filled
    with pytest.raises(UnexpectedResponse) as refused:
        call(client, name)
    assert refused.value.status_code == 501
    assert b"Not supported: " in refused.value.content
    assert b'"code":"not_supported"' in refused.value.content
