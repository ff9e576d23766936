"""Trust zones: where the data of a collection or a tenant may go, and where it never does."""

import contextlib
import json
import pathlib
import subprocess
import sys
import types

import pytest
from disk import find_file
from provider import Provider
from shoald import BIN, MODELS, Shoald, link_models, rounds, scaled, until

import wire

TESTS = pathlib.Path(__file__).resolve().parents[1]
sys.path.append(str(TESTS.parent / "bench"))
import zone_leaks

CERTIFICATES = TESTS / "tls/zones"
VECTORS = {"vectors": {"size": 3, "distance": "Dot"}}
POINT = {"points": [{"id": 1, "vector": [1, 2, 3], "payload": {"word": "zanzibar"}}]}
CHAT = {"messages": [{"role": "user", "content": "Where is zanzibar?"}]}


def refused(answer, status, words):
    assert answer[0] == status and words in json.dumps(answer[1]), answer


def shoal(server, *words):
    return subprocess.run([BIN / "shoal", "--url", f"http://{server.http}", *words], text=True,
                          capture_output=True, timeout=scaled(60), check=False)


def holders(server, name):
    """The names of the nodes that hold a replica of the collection."""
    names = {node["id"]: node["name"] for node in server.ok("GET", "/v1/cluster")["nodes"]}
    info = server.ok("GET", f"/collections/{name}/cluster")
    ids = [shard["peer_id"] for shard in info["remote_shards"]]
    return {names[peer] for peer in ids + [info["peer_id"]] * bool(info["local_shards"])}


def zones_of(server, name):
    """None until this process has heard of the collection with zones."""
    status, answer = server.call("GET", f"/collections/{name}")
    return answer["result"]["config"].get("zones") if status == 200 else None


def key_of(server, tenant, **settings):
    server.ok("PUT", f"/v1/tenants/{tenant}", settings)
    rights = {"access": "manage", "all_points": True}
    return {"api-key": server.ok("POST", f"/v1/tenants/{tenant}/keys", rights)["key"]}


def audited(server):
    return [json.loads(line) for line in server.data.with_suffix(".audit").read_text().splitlines()]


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    """Nodes a and b are at home, and c is in the cloud. Only a knows the two providers."""
    folder = tmp_path_factory.mktemp("zones")
    with contextlib.ExitStack() as running:
        near, far = running.enter_context(Provider()), running.enter_context(Provider())
        providers = (f"{far.url},name=far,zone=cloud,generator=big-chat,embedder=word-embed "
                     f"{near.url},name=near,zone=home")

        def start(name, zone, *args, **more):
            args = ("--zone", zone, "--audit-log", folder / f"{name}.audit", *args)
            return running.enter_context(Shoald(folder / name, name=name, args=args, **more))

        a = start("a", "home", "--provider", providers)
        b = start("b", "home", "--backup-to", folder / "far", roles="gateway,node", join=a.nng)
        c = start("c", "cloud", roles="gateway,node", join=a.nng)
        yield types.SimpleNamespace(a=a, b=b, c=c, near=near, far=far)


def test_no_byte_leaves_its_zone_while_workers_die(tmp_path):
    if not MODELS.is_dir():
        pytest.skip(f"no models in {MODELS}")
    models = link_models(tmp_path / "models", rounds(["embedder"], ["embedder", "generator"]))
    outcome = zone_leaks.measure(BIN / "shoald", tmp_path, models, rounds(60, 600), rounds(1, 3),
                                 chats=rounds(False, True))
    assert outcome.leaked() == 0
    assert all(place.bytes[zone_leaks.PUBLIC] > 0 for place in outcome.places.values())
    assert outcome.statuses[200] > 0 and outcome.statuses[503] > 0
    assert set(outcome.causes) == {"names the zone"}


def test_only_nodes_and_gateways_in_the_zones_have_a_collection(site):
    a, c = site.a, site.c
    assert shoal(a, "collection", "create", "kept", "--dim", "3", "--zones", "home").returncode == 0
    assert "zone cloud" in shoal(a, "cluster", "status").stdout
    assert shoal(a, "ingest", "kept", "nothing.txt", "--zones", "home").returncode != 0
    a.ok("PUT", "/collections/kept/points?wait=true", POINT)
    until(lambda: holders(a, "kept") == {"a", "b"} and zones_of(c, "kept") == ["home"], [a, c])
    refused(c.call("POST", "/collections/kept/points/scroll", {}), 403, "in the zone cloud")
    for route in "outline", "read":
        refused(c.call("POST", f"/v1/collections/kept/{route}", {"document": "a"}), 403, "[home]")
    refused(c.call("POST", "/v1/chat/completions", {**CHAT, "model": "kept"}), 403, "[home]")
    refused(c.call("POST", "/snapshots"), 403, "[home]")
    move = {"move": {"collection": "kept", "shard": 0, "from": "b", "to": "c"}}
    refused(a.call("POST", "/v1/cluster", move), 400, "outside")
    refused(a.call("PUT", "/collections/no", {**VECTORS, "zones": ["moon"]}), 400, "[moon]")
    refused(a.call("PUT", "/collections/no", {**VECTORS, "zones": "home"}), 422, "list of names")
    refused(a.call("PUT", "/collections/no", {**VECTORS, "zones": ["a,b"]}), 422, "lower-case")


def test_tables_and_sections_come_through_each_gateway_in_the_zones_and_after_a_restore(site):
    path = "/v1/collections/books"
    bodies = {"tables": {}, "sql": {"query": "SELECT sum(fee) FROM fees"},
              "outline": {"document": "fees-1.md"},
              "read": {"document": "fees-1.md", "section": "Fees"}}

    def store(month, fee):
        text = f"# Fees\n\n| Boat | Fee |\n|---|---|\n| Tern | {fee} |\n| Pike | 0.10 |\n"
        site.a.ok("PUT", f"{path}/files/fees-{month}.md", text.encode())

    def check(fee, total):
        for gateway in site.a, site.b:
            got = {to: gateway.ok("POST", f"{path}/{to}", body) for to, body in bodies.items()}
            assert got["tables"]["tables"][0]["rows"] == 12 and got["sql"]["rows"] == [[total]]
            assert "Fees" in str(got["outline"]["entries"])
            assert f"| Tern | {fee} |" in got["read"]["text"]
        for to, body in bodies.items():
            refused(site.c.call("POST", f"{path}/{to}", body), 403, "in the zone cloud")

    until(lambda: all(p["up"] for p in site.a.ok("GET", "/v1/status")["providers"]), [site.a])
    site.a.ok("PUT", path, {"embedder": "word-embed", "zones": ["home"], "shard_number": 2,
                            "replication_factor": 1})
    for month in range(1, 7):
        store(month, month)
    assert holders(site.a, "books") == {"a", "b"}
    check(1, 21.6)
    backup = site.a.ok("POST", "/v1/snapshots", {"collection": "books"})["name"]
    store(1, 101)
    check(101, 121.6)
    site.a.ok("DELETE", "/collections/books")
    site.a.ok("POST", f"/v1/snapshots/{backup}/restore")
    check(1, 21.6)


def test_a_wrong_zone_is_told_in_plain_words(site):
    done = shoal(site.a, "tenant", "create", "typo", "--zones", "home,cluod")
    assert done.returncode == 0 and "in the zone `cluod`" in done.stderr, done.stderr
    assert "warning" not in site.a.call("PATCH", "/v1/tenants/typo", {"zones": ["cloud"]})[1]
    for path, body in (("/v1/tenants/no", {}), ("/collections/no", VECTORS),
                       ("/v1/collections/no", {})):
        for zones in ("home", ["Home"]):
            answer = site.a.call("PUT", path, {**body, "zones": zones})[1]
            assert answer["status"]["error"].count("zones") == 1, answer


def test_a_node_gives_nothing_to_a_process_that_shows_no_zone(tmp_path):
    """Released gateways ask a shard like this, without a handshake."""
    with Shoald(tmp_path / "a", args=["--zone", "home"]) as node:
        node.ok("PUT", "/collections/c", VECTORS)
        node.ok("PUT", "/collections/c/points?wait=true", POINT)
        with contextlib.closing(wire.Requester(node.nng, scaled(30))) as asker:
            search = wire.frame(wire.KINDS["shard_search"], *wire.search(shard=16))
            assert asker.ask(search)[0] == 0
            node.ok("PATCH", "/collections/c", {"zones": ["home"]})
            until(lambda: b"outside them" in asker.ask(search)[1], [node])
        node.end()
        node.command[node.command.index("home")] = "cloud"
        done = subprocess.run(node.command, capture_output=True, text=True, timeout=scaled(60),
                              check=False)
        assert done.returncode != 0 and "drain it first" in done.stderr


def test_narrowed_zones_move_the_replicas_before_the_next_write(site):
    a = site.a
    a.ok("PUT", "/collections/wide", VECTORS)
    a.ok("PUT", "/collections/wide/points?wait=true", POINT)
    until(lambda: holders(a, "wide") == {"a", "b", "c"}, [a])
    a.ok("PATCH", "/collections/wide", {"zones": ["cloud"]})
    later = {"points": [{"id": 2, "vector": [1, 1, 1]}]}
    until(lambda: zones_of(site.c, "wide"), [site.c])
    until(lambda: site.c.call("PUT", "/collections/wide/points?wait=true", later)[0] == 200,
          [a, site.c])
    assert holders(site.c, "wide") == {"c"}
    assert site.c.ok("POST", "/collections/wide/points/count", {})["count"] == 2
    site.c.ok("DELETE", "/collections/wide")


def test_a_restore_never_lifts_zones_and_a_backup_keeps_to_them(site):
    a = site.a
    a.ok("PUT", "/collections/saved", VECTORS)
    a.ok("PUT", "/collections/saved/points?wait=true", POINT)

    def snapshot():
        name = a.ok("POST", "/collections/saved/snapshots")["name"]
        return {"location": f"file://{find_file(a.data, name)}"}

    without = snapshot()
    a.ok("PATCH", "/collections/saved", {"zones": ["home"]})
    a.ok("PUT", "/collections/saved/snapshots/recover", without)
    a.ok("PUT", "/collections/copy/snapshots/recover", snapshot())
    for name in ("saved", "copy"):
        assert zones_of(a, name) == ["home"] and holders(a, name) <= {"a", "b"}
    until(lambda: site.b.call("GET", "/collections/copy")[0] == 200, [site.b])
    refused(site.b.call("POST", "/v1/snapshots", {"collection": "saved"}), 403, "--backup-zone")
    a.ok("POST", "/v1/snapshots", {"collection": "saved"})


def test_a_tenant_keeps_to_its_zones_and_the_audit_says_where(site):
    a, b = site.a, site.b
    assert shoal(a, "tenant", "create", "firm", "--zones", "home").returncode == 0
    assert "home" in shoal(a, "tenant", "list").stdout
    ada = key_of(a, "ada", parent="firm")
    a.ok("PUT", "/collections/open", VECTORS)
    refused(a.call("PUT", "/collections/open/points", POINT, headers=ada), 403, "[home]")
    until(lambda: site.c.call("GET", "/collections", headers=ada)[0] == 403, [site.c])

    chat = {**CHAT, "model": "big-chat"}
    until(lambda: b.call("POST", "/v1/chat/completions", chat, headers=ada)[0] == 200, [a, b])
    line = until(lambda: [entry for entry in audited(b) if entry["status"] == 200
                          and entry["path"] == "/v1/chat/completions"])[0]
    assert line["zones"] == ["home"] and line["sent_to"] == [
        {"gateway": "a", "zone": "home"}, {"provider": "near", "zone": "home"}]
    assert [entry["sent_to"] for entry in audited(a) if entry["method"] == "FORWARD"][-1] == [
        {"provider": "near", "zone": "home"}]
    pinned = {**CHAT, "model": "big-chat@far"}
    refused(a.call("POST", "/v1/chat/completions", pinned, headers=ada), 503, "[home]")
    site.near.stop()
    refused(a.call("POST", "/v1/chat/completions", chat, headers=ada), 503, "[home]")
    site.near.start()
    assert site.near.has_seen("zanzibar") and not site.far.has_seen("zanzibar")


def test_a_tenant_cannot_widen_zones(site):
    a = site.a
    bob = key_of(a, "bob", zones=["home"])
    wider = {"zones": ["home", "cloud"]}
    refused(a.call("PUT", "/collections/bobs", {**VECTORS, **wider}, headers=bob), 403, "within")
    a.ok("PUT", "/collections/bobs", VECTORS, headers=bob)
    assert zones_of(a, "bobs") == ["home"]
    until(lambda: holders(a, "bobs") == {"a", "b"}, [a])
    refused(a.call("PATCH", "/collections/bobs", {"zones": []}, headers=bob), 403, "operator")
    a.ok("PUT", "/collections/bobs/points?wait=true", POINT, headers=bob)
    line = until(lambda: [e for e in audited(a) if e["path"] == "/collections/bobs/points"])[0]
    assert line["sent_to"] == [{"replica": "a", "zone": "home"}, {"replica": "b", "zone": "home"}]
    a.ok("PATCH", "/collections/bobs", {"zones": []})
    refused(a.call("POST", "/collections/bobs/points/scroll", {}, headers=bob), 403, "[home]")


def test_a_certificate_gives_a_process_its_zone(tmp_path):
    def process(name, *args, **more):
        files = ["--tls-cert", CERTIFICATES / f"{name}.pem", "--tls-ca", CERTIFICATES / "ca.pem",
                 "--tls-key", CERTIFICATES / f"{name}.key"]
        return Shoald(tmp_path / name, name=name, http="http://127.0.0.1:0", args=[*files, *args],
                      **more)

    for wrong, words in ((process("cloud", "--zone", "home"), "is for the zone cloud"),
                         (process("both"), "several zones")):
        done = subprocess.run(wrong.command, capture_output=True, text=True, timeout=scaled(60),
                              check=False)
        assert done.returncode != 0 and words in done.stderr
    with process("home") as home:
        home.ok("PUT", "/collections/c", {**VECTORS, "zones": ["home"]})
        home.ok("PUT", "/collections/c/points?wait=true", POINT)
        with process("plain", "--zone", "home", roles="gateway", join=home.nng) as unproved:
            answer = unproved.call("POST", "/collections/c/points/scroll", {})
            assert answer[0] != 200 and "outside them" in json.dumps(answer), answer
        with process("plain", "--zone", "home", roles="node", join=home.nng) as unproved:
            nodes = until(lambda: home.ok("GET", "/v1/cluster")["nodes"][1:], [home, unproved])
            assert not nodes[0].get("zone") and unproved.times_logged("believes only certificates")
            home.ok("PUT", "/collections/d", {**VECTORS, "zones": ["home"], "shard_number": 2})
            home.ok("PUT", "/collections/d/points?wait=true", POINT)
            assert holders(home, "d") == {"home"}
