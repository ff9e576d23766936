"""`init_from` with shard keys and with documents. The embedders are those of a mock provider."""

import itertools
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from issuer import Issuer
from shoald import Beside, Shoald, until
from test_backlog import DOWN, Deferred, tenant
from test_embedder_change import Notes, provider, refused, running, text_of  # noqa: F401

# ruff: noqa: F811

VECTORS = {"vectors": {"size": 2, "distance": "Dot"}}


@pytest.fixture
def server(running):
    """Each test has the collection `source`, and copies it to `copy`."""
    yield running[1]
    for name in "source", "copy":
        running[1].ok("DELETE", f"/collections/{name}")


def copy(server, root="", **settings):
    body = {"init_from": {"collection": "source"}, **settings}
    reply = server.call("PUT", f"{root}/collections/copy", body)
    assert server.ok("GET", "/collections/copy/exists")["exists"] == (reply[0] == 200), reply
    return reply


def make_keyed(server):
    server.ok("PUT", "/collections/source", {**VECTORS, "sharding_method": "custom"})
    server.ok("PUT", "/collections/source/index?wait=true",
              {"field_name": "key", "field_schema": "integer"})
    for key, shards in ("7", 1), (7, 2), ("empty", 1):
        server.ok("PUT", "/collections/source/shards", {"shard_key": key, "shards_number": shards})
    for key in "7", 7:
        points = [{"id": n, "vector": [n, 1], "payload": {"key": key}} for n in range(600)]
        server.ok("PUT", "/collections/source/points?wait=true",
                  {"shard_key": key, "points": points})


def keys_of_shards(server):
    return [s["shard_key"] for s in server.ok("GET", "/collections/copy/cluster")["local_shards"]]


@pytest.mark.parametrize(("settings", "shards"), [({}, ["7", 7, 7, "empty"]),
                                                  ({"shard_number": 1}, ["7", 7, "empty"])])
def test_points_with_one_id_stay_apart_under_their_keys(server, settings, shards):
    make_keyed(server)
    refused(copy(server, **VECTORS, sharding_method="auto"), 400, "has shard keys")
    refused(copy(server, **VECTORS, shard_number=86), 400, "at most 85")
    assert "warning" not in copy(server, **VECTORS, **settings)[1]
    assert keys_of_shards(server) == shards
    for key in shards:
        everything = {"shard_key": key, "limit": 1000, "with_vector": True}
        assert (server.ok("POST", "/collections/copy/points/scroll", everything)
                == server.ok("POST", "/collections/source/points/scroll", everything))
    assert server.ok("GET", "/collections/copy")["payload_schema"]["key"]["points"] == 600


def test_readers_hold_in_the_copy_and_hide_the_keys_of_others(tmp_path):
    args = ["--api-key", "root", "--oidc-grant", "manage *"]
    with Issuer(tmp_path) as issuer, Shoald(tmp_path / "a", args=[*issuer.args, *args]) as server:
        def ok(user, method, path, body=None):
            key = user if user == "root" else issuer.token(sub=user)
            return server.ok(method, f"/collections/{path}", body,
                             headers={"Authorization": f"Bearer {key}"})

        ok("root", "PUT", "source", {"sharding_method": "custom"})
        for user in "ada", "eve":
            point = {"id": 1, "vector": {}, "payload": {"_readers": [f"user:{user}"]}}
            ok("root", "PUT", "source/shards", {"shard_key": user})
            ok("root", "PUT", "source/points?wait=true", {"shard_key": user, "points": [point]})
        too_many = {"init_from": {"collection": "source"}, "shard_number": 256}
        refused(server.call("PUT", "/collections/copy", too_many,
                            headers={"Authorization": f"Bearer {issuer.token(sub='ada')}"}),
                400, "at most 255")
        ok("ada", "PUT", "copy", {"init_from": {"collection": "source"}})
        assert ok("root", "GET", "copy/shards")["shard_keys"] == [{"key": "ada"}]
        for user, count in ("root", 1), ("ada", 1), ("eve", 0):
            assert ok(user, "POST", "copy/points/count", {})["count"] == count


@pytest.mark.parametrize("root", ["", "/v1"])
def test_documents_are_copied_without_a_model_and_live_on_their_own(server, provider, root):
    source = Notes(server, "source").make(600, embedder_config={"query_prefix": "asked: "})
    long = "\n\n".join(text_of(n) for n in range(1000, 1400))
    server.ok("PUT", source.path + "/files/long.txt", long.encode())
    ada = tenant(server, f"ada{len(root)}")
    source.put({"7": text_of(7, 1)}, **ada)
    provider.requests.clear()
    assert "warning" not in copy(server, root, shard_number=3)[1]
    assert not provider.has_seen("lies near")
    notes = Notes(server, "copy")
    assert notes.points(True) == source.points(True)

    server.ok("DELETE", "/collections/source")
    assert notes.best(text_of(8))["document"] == "8"
    assert provider.has_seen("asked: " + text_of(8))
    assert notes.best(text_of(8), **ada)["text"] == text_of(7, 1)
    notes.put({"long.txt": text_of(1000)})
    notes.put({"7": text_of(7, 2)}, **ada)
    assert len(notes.points(False)) == 602


def test_a_copy_that_keeps_no_originals_says_that_it_has_some(server):
    server.ok("PUT", Notes(server, "source").make(1).path + "/files/a.txt", b"a boat")
    assert "originals are copied" in copy(server, keep_originals=False)[1]["warning"]


def test_a_copy_keeps_no_originals_if_its_source_keeps_none(server):
    Notes(server, "source").make(1, keep_originals=False)
    assert copy(server)[0] == 200
    server.ok("PUT", "/v1/collections/copy/files/a.txt", b"a boat")
    assert server.call("GET", "/v1/collections/copy/files/a.txt")[0] == 404


def test_documents_are_not_copied_to_where_they_cannot_be_searched(server):
    Notes(server, "source").make(1)
    refused(copy(server, vectors={"size": 96, "distance": "Euclid"}), 400, "Cosine or Dot")
    assert copy(server, vectors={"size": 96, "distance": "Dot"})[0] == 200


def test_a_source_that_demands_a_tenant_says_how_it_can_be_copied(server):
    strict = {"enabled": True, "require_tenant_filter": True}
    server.ok("PUT", "/collections/source", {"strict_mode_config": strict})
    server.ok("PUT", "/collections/source/index?wait=true",
              {"field_name": "shop", "field_schema": {"type": "keyword", "is_tenant": True}})
    refused(copy(server), 400, "lift its strict mode")


def test_a_source_at_its_rate_limit_says_to_wait(server):
    strict = {"enabled": True, "read_rate_limit": 1}
    server.ok("PUT", "/collections/source", {"strict_mode_config": strict})
    server.ok("POST", "/collections/source/points/count", {})
    reply = copy(server)
    refused(reply, 429, "Retry after")
    assert "lift" not in str(reply)


def test_a_source_without_keys_so_far_is_copied(server):
    server.ok("PUT", "/collections/source", {"sharding_method": "custom"})
    assert copy(server, shard_number=2)[0] == 200
    server.ok("PUT", "/collections/copy/shards", {"shard_key": "a"})
    assert keys_of_shards(server) == ["a", "a"]


def test_a_copy_stays_in_the_zones_of_its_source(tmp_path):
    with Shoald(tmp_path / "a", args=["--zone", "eu"]) as server:
        server.ok("PUT", "/collections/source", {"zones": ["eu"]})
        for wider in {}, {"zones": ["eu", "us"]}:
            refused(copy(server, **wider), 400, "zones within those of `source`, [eu]")
        assert copy(server, zones=["eu"])[0] == 200


def test_an_empty_init_from_is_refused_on_the_route_of_documents(server):
    refused(copy(server, "/v1", embedder="old-embed", init_from={}), 400, "collection")


def test_vectors_are_not_passed_off_as_those_of_another_embedder(server):
    source = Notes(server, "source").make(3)
    for other in {"embedder": "twin-embed"}, {"embedder_config": {"passage_prefix": "p: "}}:
        refused(copy(server, **other), 400, "as old-embed has made them")
    source.do("start", model="new-embed")
    source.wait()
    refused(copy(server), 409, "is changing its embedder")
    source.do("switch")
    source.do("finish")
    assert copy(server, embedder="new-embed")[0] == 200
    assert Notes(server, "copy").best(text_of(2))["score"] > 0.999


def test_a_source_is_copied_once_its_backlog_is_done(server, provider):
    provider.before = lambda body: "lies near" in str(body) and DOWN
    source = Deferred(server, "source").make(range(3))
    refused(copy(server), 409, "3 of 3 passages")
    provider.before = lambda _: None
    source.drain()
    assert copy(server)[0] == 200
    notes = Deferred(server, "copy")
    notes.defer({"3": text_of(3)})
    notes.drain()
    notes.check({str(n): text_of(n) for n in range(4)})


@pytest.mark.parametrize(("settings", "status"), [({"embedder": "old-embed"}, 409), ({}, 200)])
def test_a_write_during_the_copy_is_noticed(server, settings, status):
    server.ok("PUT", "/collections/source", {**VECTORS, **settings})
    points = [{"id": n, "vector": [n, 1]} for n in range(3000)]
    server.ok("PUT", "/collections/source/points?wait=true", {"points": points})

    def write():
        for n in itertools.takewhile(lambda _: not writer.stop.is_set(), itertools.count()):
            server.ok("POST", "/collections/source/points/payload?wait=true",
                      {"points": [0], "payload": {"edition": n}})

    def is_noticed():
        told, reply = copy(server, **VECTORS)
        server.ok("DELETE", "/collections/copy")
        return told == status and "has changed during the copy" in str(reply)

    writer = Beside(threading.Thread(target=write))
    with writer:
        until(is_noticed, [server])


@pytest.fixture
def cluster(tmp_path):
    """The source has readers, and the first of those hold a copy up for 10 s in a cluster."""
    points = [{"id": n, "vector": {}, "payload": {"_readers": ["user:ada"]}} for n in range(2)]
    with Shoald(tmp_path / "a", name="a") as a:
        a.ok("PUT", "/collections/source", {})
        a.ok("PUT", "/collections/source/points?wait=true", {"points": points})
        with Shoald(tmp_path / "b", name="b", roles="gateway", join=a.nng) as b:
            yield a, b


def test_a_copy_that_runs_out_of_time_is_deleted(cluster):
    a, b = cluster
    reply = b.call("PUT", "/collections/copy?timeout=8", {"init_from": {"collection": "source"}})
    assert "the copy takes longer than the request's timeout" in str(reply)
    assert not a.ok("GET", "/collections/copy/exists")["exists"]


@pytest.mark.parametrize("name", ["copy", "source"])
def test_a_failed_copy_leaves_a_newer_collection_of_the_same_name_alone(cluster, name):
    a, b = cluster
    path = f"/collections/{name}"
    with ThreadPoolExecutor() as pool:
        copying = pool.submit(b.call, "PUT", "/collections/copy",
                              {"init_from": {"collection": "source"}})
        until(lambda: "_readers" in str(a.call("GET", "/collections/copy")), [a, b])
        a.ok("DELETE", path)
        a.ok("PUT", path, {})
        a.ok("PUT", f"{path}/points?wait=true", {"points": [{"id": 9, "vector": {}}]})
        reply = copying.result()
        assert [p["id"] for p in a.ok("POST", f"{path}/points/scroll", {})["points"]] == [9]
        refused(reply, 409, "deleted, replaced or split meanwhile")
        assert a.ok("GET", "/collections")["collections"][0]["name"] == name


def test_writes_wait_for_the_copy_at_every_gateway(cluster):
    a, b = cluster
    path = "/collections/copy/points"
    later = {"points": [{"id": 0, "vector": {}, "payload": {"is_later": True}}]}
    with ThreadPoolExecutor() as pool:
        copying = pool.submit(b.ok, "PUT", "/collections/copy",
                              {"init_from": {"collection": "source"}})
        until(lambda: a.ok("GET", "/collections/copy/exists")["exists"], [a, b])
        refused(a.call("PUT", f"{path}?timeout=1", later), 503, "init_from is still filling")
        deleting = pool.submit(a.ok, "POST", f"{path}/delete?wait=true", {"points": [1]})
        a.ok("PUT", f"{path}?wait=true", later)
        copying.result()
        deleting.result()
    assert [p["payload"] for p in a.ok("POST", f"{path}/scroll", {})["points"]] == [
        {"is_later": True, "_readers": ["user:ada"]}]


def test_no_read_sees_half_a_copy(cluster):
    a, b = cluster
    a.ok("PUT", "/collections/other", VECTORS)
    path = "/collections/copy/points"
    lookup = {"query": 0, "lookup_from": {"collection": "copy"}}
    chat = {"model": "copy", "messages": [{"role": "user", "content": "Who reads?"}]}
    reads = [("POST", f"{path}/query", {}),
             ("POST", f"{path}/count", {}),
             ("GET", f"{path}/0", None),
             ("POST", "/v1/collections/copy/search", {"text": "ada"}),
             ("POST", "/v1/chat/completions", chat),
             ("POST", "/collections/other/points/query", lookup),
             ("PUT", "/collections/third", {"init_from": {"collection": "copy"}})]
    with ThreadPoolExecutor(len(reads) + 2) as pool:
        copying = pool.submit(b.ok, "PUT", "/collections/copy",
                              {"init_from": {"collection": "source"}})
        until(lambda: "_readers" in str(a.call("GET", "/collections/copy")), [a, b])
        with b.standing_still():
            patient = pool.submit(a.ok, "POST", f"{path}/count", {})
            for reply in pool.map(lambda r: a.call(r[0], f"{r[1]}?timeout=1", r[2]), reads):
                assert reply[0] == 503 and "still filling `copy`" in str(reply), reply
        copying.result()
        assert patient.result()["count"] == 2
