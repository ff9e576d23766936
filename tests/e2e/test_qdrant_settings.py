"""Settings, parameters and routes that Qdrant's API has had since 1.20 and 1.21."""

import datetime
import time

import pytest
from disk import find_file
from shoald import Shoald, processes, until

C = "/collections/c"
SHARED = "/cluster/settings/shared_indexing"


@pytest.fixture
def server(tmp_path):
    with Shoald(tmp_path / "data", kinds=["none"]) as running:
        yield running


def test_an_earlier_client_is_told_the_earlier_version(server):
    def told(agent):
        return server.ok("GET", "/", headers={"User-Agent": agent})["version"]

    for agent in "python-client/1.18.0 python/3.11", "go-client/v1.19.0", "qdrant-js/1.19":
        assert told(agent) == "1.19.0"
    for agent in "python-client/1.20.1", "curl/1.2", "a-client/", "a-client/v1.", "a-client/2.1":
        assert told(agent) == "1.21.0"


def test_settings_and_the_time_of_creation_survive(server):
    assert server.ok("GET", "/")["version"] == "1.21.0"
    began = int(time.time())
    server.ok("PUT", C, {
        "vectors": {"size": 2, "distance": "Dot", "datatype": "turbo16"},
        "quantization_config": {"turbo": {"bits": "bits8"}},
        "hnsw_config": {"indexing_effort": "high"}, "id_tracker": {"memory": "cold"}})
    created = server.ok("GET", C)["created_at"]
    created_s = datetime.datetime.strptime(created, "%Y-%m-%dT%H:%M:%S%z").timestamp()
    assert began <= created_s <= time.time()
    server.ok("PATCH", C, {"rescoring_strategy": "by_shard",
                           "strict_mode_config": {"enabled": True, "require_tenant_filter": True}})
    server.ok("PUT", f"{C}/index?wait=true",
              {"field_name": "shop", "field_schema": {"type": "keyword", "is_tenant": True}})
    config = server.ok("GET", C)["config"]
    snapshot = server.ok("POST", f"{C}/snapshots")["name"]
    backup = server.ok("POST", "/v1/snapshots", {})["name"]
    until(lambda: time.time() > created_s + 1)

    def check(collection):
        info = server.ok("GET", collection)
        assert (info["created_at"], info["config"]) == (created, config)
        status, answer = server.call("POST", f"{collection}/points/scroll", {})
        assert status == 400 and "require_tenant_filter" in answer["status"]["error"]

    server.stop()
    server.start()
    check(C)
    file = find_file(server.data, snapshot)
    server.ok("PUT", "/collections/copy/snapshots/recover", {"location": file.as_uri()})
    check("/collections/copy")
    server.ok("DELETE", C)
    server.ok("POST", f"/v1/snapshots/{backup}/restore", {})
    check(C)


def test_every_setting_without_an_effect_is_named_in_the_reply_and_in_the_info(server):
    tracker, strategy = {"id_tracker": {"memory": "cold"}}, {"rescoring_strategy": "by_shard"}
    server.ok("PUT", "/collections/changed", {})
    for method, path, body in [("PUT", C, {**tracker, **strategy}),
                               ("PATCH", "/collections/changed", {"params": tracker, **strategy})]:
        told = server.call(method, path, body)[1]["warning"]
        assert told == server.ok("GET", path)["warnings"][0]["message"]
        assert "id_tracker" in told and "rescoring_strategy" in told
        assert told.count("has no effect") == 2
    assert "warning" not in server.call("PUT", "/collections/plain", {})[1]


def test_turbo8_and_turbo16_are_stored_as_halves(server):
    server.ok("PUT", C, {})
    kept = {"turbo4": "float32", "turbo8": "float16", "turbo16": "float16"}
    for name, stored in kept.items():
        answer = server.call("PUT", f"{C}/vectors/{name}?wait=true",
                             {"dense": {"size": 1, "distance": "Dot", "datatype": name}})[1]
        assert stored in answer["warning"]
    server.ok("PUT", f"{C}/points?wait=true",
              {"points": [{"id": 1, "vector": {name: [2049] for name in kept}}]})
    assert server.ok("GET", f"{C}/points/1")["vector"] == {
        "turbo4": [2049], "turbo8": [2048], "turbo16": [2048]}


@pytest.mark.parametrize("datatype", ["float16", "uint8"])
def test_sparse_vectors_of_any_datatype_are_kept_as_float32(server, datatype):
    for path, body in (("", {"sparse_vectors": {"s": {"index": {"datatype": datatype}}}}),
                       ("/vectors/t?wait=true", {"sparse": {"datatype": datatype}})):
        assert "float32" in server.call("PUT", C + path, body)[1]["warning"]
    shown = server.ok("GET", C)["config"]["params"]["sparse_vectors"]
    assert [shown[name]["index"]["datatype"] for name in "st"] == [datatype] * 2
    vector = {"indices": [3, 7], "values": [2049, -0.25]}
    server.ok("PUT", f"{C}/points?wait=true",
              {"points": [{"id": 1, "vector": {"s": vector, "t": vector}}]})
    for name in "st":
        query = {"query": {"indices": [3, 7], "values": [1, 1]}, "using": name}
        assert server.ok("POST", f"{C}/points/query", query)["points"][0]["score"] == 2048.75


def test_init_from_copies_points_and_indexes_by_the_names_of_vectors(server):
    dense, late = {"size": 2, "distance": "Dot"}, {"multivector_config": {"comparator": "max_sim"}}
    sparse = {"sparse_vectors": {"s": {}}}
    server.ok("PUT", C, {"vectors": {"d": dense, "m": {**dense, **late}}, **sparse})
    server.ok("PUT", f"{C}/index?wait=true", {"field_name": "n", "field_schema": "integer"})
    server.ok("PUT", f"{C}/points?wait=true", {"points": [{"id": 600, "vector": {}}] + [
        {"id": n, "payload": {"n": n},
         "vector": {"d": [n, 1], "m": [[1, n]] * (1 + n % 2), "s": {"indices": [n], "values": [2]}}}
        for n in range(600)]})
    copy = {**sparse, "init_from": {"collection": "c"}, "shard_number": 2, "vectors": {
        "more": dense, "m": {**dense, **late}, "d": {**dense, "distance": "Euclid"}}}
    server.ok("PUT", "/collections/copy", copy)
    everything = {"limit": 1000, "with_vector": True}
    assert (server.ok("POST", "/collections/copy/points/scroll", everything)
            == server.ok("POST", f"{C}/points/scroll", everything))
    assert server.ok("GET", "/collections/copy")["payload_schema"]["n"]["points"] == 600

    server.ok("PUT", f"{C}/points?wait=true", {"points": [{"id": 999, "vector": {"d": [1e6, 1]}}]})
    halves = {**copy["vectors"], "d": {**dense, "datatype": "float16"}}
    for change, status, cause in [({"vectors": {"d": dense}}, 400, 'vector "m"'),
                                  ({"init_from": {"collection": "none"}}, 404, "none"),
                                  ({"init_from": "c"}, 400, "collection"),
                                  ({"init_from": {"collection": "c", "filter": {}}}, 400, "filter"),
                                  ({"sharding_method": "custom"}, 400, "shard keys"),
                                  ({"vectors": halves}, 422, "is not created")]:
        told, answer = server.call("PUT", "/collections/no", {**copy, **change})
        assert told == status and cause in answer["status"]["error"], answer
        assert not server.ok("GET", "/collections/no/exists")["exists"]
    server.ok("PATCH", C, {"local_only": True})
    assert "local_only" in str(server.call("PUT", "/collections/no", copy)[1])


def test_an_empty_init_from_is_refused(server):
    for path in C, f"/v1{C}":
        status, answer = server.call("PUT", path, {"init_from": {}})
        assert status == 400 and "init_from" in answer["status"]["error"]


def test_init_from_needs_the_right_to_read_the_source(server):
    for name in "c", "secret":
        server.ok("PUT", f"/collections/{name}", {})
    server.ok("PUT", "/v1/tenants/ada")
    rights = {"access": "manage", "all_points": True, "collections": ["c", "own"]}
    ada = {"api-key": server.ok("POST", "/v1/tenants/ada/keys", rights)["key"]}
    for source, status in ("secret", 403), ("c", 200):
        body = {"init_from": {"collection": source}}
        assert server.call("PUT", "/collections/own", body, headers=ada)[0] == status


def test_a_wrong_strategy_is_named_in_a_warning_and_shown_as_the_default(server):
    server.ok("PUT", C, {"rescoring_strategy": "by_chance"})
    info = server.ok("GET", C)
    assert "by_chance" in info["warnings"][0]["message"]
    assert info["config"]["rescoring_strategy"] == "auto"


def test_a_wrong_effort_of_one_vector_is_shown_as_the_default(server):
    vector = {"size": 2, "distance": "Dot", "hnsw_config": {"indexing_effort": "HIGH"}}
    server.ok("PUT", C, {"vectors": {"v": vector}})
    info = server.ok("GET", C)
    assert "HIGH" in info["warnings"][0]["message"]
    assert info["config"]["params"]["vectors"]["v"]["hnsw_config"] == {"indexing_effort": "medium"}


def test_telemetry_always_has_a_rescoring_strategy(server):
    server.ok("PUT", C, {})
    server.ok("PUT", "/collections/d", {"rescoring_strategy": "by_shard"})
    shown = server.ok("GET", "/telemetry?details_level=2")["collections"]["collections"]
    strategies = {c["id"]: c["config"]["rescoring_strategy"] for c in shown}
    assert strategies == {"c": "auto", "d": "by_shard"}


def test_telemetry_says_that_it_is_not_anonymized(server):
    assert "anonymize" in server.call("GET", "/telemetry?anonymize=true")[1]["warning"]
    assert "warning" not in server.call("GET", "/telemetry?anonymize=false")[1]


def test_a_sparse_query_keeps_its_largest_weights(server):
    server.ok("PUT", C, {"vectors": {"size": 4, "distance": "Dot"}, "sparse_vectors": {"s": {}}})
    server.ok("PUT", f"{C}/points?wait=true", {"points": [
        {"id": n, "vector": {"": [0, 0, 0, n], "s": {"indices": [n], "values": [1]}}}
        for n in range(4)]})
    vector = {"indices": [0, 1, 2, 3], "values": [1, 2, -3, 2]}

    def scores(query=vector, using="s", **params):
        status, answer = server.call("POST", f"{C}/points/query",
                                     {"query": query, "using": using, "params": params})
        assert status == 200, answer
        hits = answer["result"]["points"]
        return {hit["id"]: hit["score"] for hit in hits}, answer.get("ignored")

    whole = {0: 1, 1: 2, 2: -3, 3: 2}
    for query in (vector, {"nearest": vector, "mmr": {}}, {"recommend": {"positive": [vector]}}):
        assert scores(query, max_sparse_dims=2) == ({1: 2, 2: -3}, None), query
    summed = {"recommend": {"positive": [vector], "strategy": "sum_scores"}}
    assert scores(summed, max_sparse_dims=2) == ({0: 0, 1: 2, 2: -3, 3: 0}, None)
    assert scores(max_sparse_dims=4) == (whole, None)
    assert scores(max_sparse_dims=1, exact=True) == (whole, "max_sparse_dims")
    wrong = {"query": vector, "using": "s", "params": {"max_sparse_dims": 0}}
    assert "max_sparse_dims" in str(server.call("POST", f"{C}/points/query", wrong)[1]["status"])
    dense = {n: n for n in range(4)}
    assert scores([2, 2, 2, 1], "", max_sparse_dims=1) == (dense, "max_sparse_dims")


def test_shared_indexing_is_off_and_stays_so(server):
    assert server.ok("PUT", f"{SHARED}?wait=true", {"enabled": False}) is True
    status, answer = server.call("PUT", SHARED, {"enabled": True})
    assert status == 501 and "shared_indexing" in answer["status"]["error"]
    assert server.call("PUT", SHARED, {})[0] == 400
    assert server.ok("GET", SHARED) == {"configured": False, "enabled": False}


def test_telemetry_of_a_cluster_tells_which_replicas_are_away(tmp_path):
    with processes(tmp_path, 3) as (first, _, last):
        until(lambda: first.ok("GET", "/cluster/telemetry")["cluster"]["number_of_peers"] == 3,
              [first])
        first.ok("PUT", C, {"shard_number": 2})
        first.ok("PUT", "/collections/keyed", {"sharding_method": "custom"})
        first.ok("PUT", "/collections/keyed/shards", {"shard_key": "north"})
        away = last.ok("GET", "/cluster")["peer_id"]
        last.kill()

        def silent():
            peers = first.ok("GET", "/cluster/telemetry")["cluster"]["peers"]
            return [int(peer) for peer in peers if not peers[peer]["responsive"]]

        until(lambda: silent() == [away], [first])
        collections = first.ok("GET", "/cluster/telemetry")["collections"]
        assert [shard["key"] for shard in collections["keyed"]["shards"]] == ["north"]
        assert [shard["id"] for shard in collections["c"]["shards"]] == [0, 1]
        for shard in collections["c"]["shards"]:
            states = {replica["peer_id"]: replica["state"] for replica in shard["replicas"]}
            assert states.pop(away) == "Dead" and [*states.values()] == ["Active", "Active"]

        def dead():
            placement = first.ok("GET", C + "/cluster")["remote_shards"]
            told = first.ok("GET", "/telemetry?details_level=3")["collections"]["collections"]
            [shards] = [each["shards"] for each in told if each["id"] == "c"]
            return ([replica["peer_id"] for replica in placement if replica["state"] == "Dead"],
                    [int(peer) for shard in shards
                     for peer, state in shard["replicate_states"].items() if state == "Dead"])

        until(lambda: dead() == ([away, away], [away, away]), [first])
