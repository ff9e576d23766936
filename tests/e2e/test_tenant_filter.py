"""Strict mode's require_tenant_filter holds whatever reads or writes by a filter."""

import pytest
from mcp_messages import call_tool
from provider import Provider
from shoald import Shoald, scaled, until

from wire import KINDS, Requester, frame, search

RULE = {"strict_mode_config": {"enabled": True, "require_tenant_filter": True}}
TENANT_INDEX = {"type": "keyword", "is_tenant": True}
ADA = {"key": "tenant", "match": {"value": "ada"}}
FIRST = {"key": "n", "match": {"value": 0}}
OWN = {"must": [ADA]}
NEAR = {"query": [1, 1]}
FUSED = {"query": {"fusion": "rrf"}}
C = "/collections/c"


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    data = tmp_path_factory.mktemp("tenant_filter") / "data"
    with Provider(["word-embed"]) as mock, Shoald(data, args=["--provider", mock.url]) as running:
        until(lambda: running.ok("GET", "/v1/status")["models"], [running])
        yield running


@pytest.fixture(autouse=True)
def collection(server):
    server.ok("PUT", C, {"vectors": {"size": 2, "distance": "Dot"}, "shard_number": 2, **RULE})
    index(server, "c", "tenant")
    server.ok("PUT", f"{C}/points?wait=true", {"points": [
        {"id": n, "vector": [1, n], "payload": {"tenant": ["ada", "bob"][n % 2], "n": n}}
        for n in range(6)]})
    yield
    server.ok("DELETE", C)


def index(server, name, field):
    server.ok("PUT", f"/collections/{name}/index?wait=true",
              {"field_name": field, "field_schema": TENANT_INDEX})


def passes(server, path, body, method="POST", **more):
    status, answer = server.call(method, path, body, **more)
    assert status == 200 or (status == 400 and "require_tenant_filter" in str(answer)), answer
    return status == 200


def test_the_rule_gets_a_warning_until_there_is_an_index_of_tenants(server):
    server.ok("PUT", "/collections/early", RULE)
    [warning] = server.ok("GET", "/collections/early")["warnings"]
    assert "require_tenant_filter has no effect" in warning["message"]
    index(server, "early", "tenant")
    assert "warnings" not in server.ok("GET", "/collections/early")


def test_only_a_match_that_must_hold_names_a_tenant(server):
    for named in (OWN, {"must": ADA}, {"must": [FIRST, ADA], "should": [FIRST]}, {"must": [OWN]},
                  {"must": [{"key": '"tenant"', "match": {"any": ["ada", "bob"]}}]}):
        assert passes(server, f"{C}/points/count", {"filter": named}), named
    for other in (None, {}, {"must": [FIRST]}, {"should": [ADA, FIRST]}, {"must_not": [ADA]},
                  {"must": [{"should": [ADA, FIRST]}]}, {"must": [{"has_id": [1]}]},
                  {"must": [{"key": "tenant", "match": {"except": ["ada"]}}]},
                  {"must": [{"key": "tenant", "match": {"prefix": ""}}]},
                  {"must": [{**ADA, "is_empty": False}]},
                  {"must": [{"nested": {"key": "list", "filter": OWN}}]}):
        assert not passes(server, f"{C}/points/count", {"filter": other}), other


def test_any_tenant_index_will_do_and_without_one_nothing_is_asked(server):
    shop = {"filter": {"must": [{"key": "shop", "match": {"value": "a"}}]}}
    assert not passes(server, f"{C}/points/scroll", shop)
    index(server, "c", "shop")
    assert passes(server, f"{C}/points/scroll", shop)
    assert passes(server, f"{C}/points/scroll", {"filter": OWN})
    for field in ("shop", "tenant"):
        assert not passes(server, f"{C}/points/scroll", {})
        server.ok("DELETE", f"{C}/index/{field}?wait=true")
    assert passes(server, f"{C}/points/scroll", {})


def test_every_read_by_a_filter_is_held(server):
    vector, groups = {"vector": [1, 1], "limit": 2}, {"group_by": "tenant", "group_size": 1}
    for path, body in {
        "points/scroll": {}, "points/count": {"exact": False}, "facet": {"key": "tenant"},
        "points/query": NEAR, "points/query/groups": {**NEAR, **groups},
        "points/search": vector, "points/search/groups": {**vector, **groups},
        "points/recommend": {"positive": [0], "limit": 2},
        "points/discover": {"target": 0, "limit": 2},
        "points/search/matrix/pairs": {}, "points/search/matrix/offsets": {},
    }.items():
        assert not passes(server, f"{C}/{path}", body), path
        assert passes(server, f"{C}/{path}", {**body, "filter": OWN}), path
    own = {**NEAR, "filter": OWN}
    assert passes(server, f"{C}/points/query/batch", {"searches": [own, own]})
    assert not passes(server, f"{C}/points/query/batch", {"searches": [own, NEAR]})
    assert passes(server, f"{C}/points", {"ids": [0, 1]})
    assert passes(server, f"{C}/points/1", None, "GET")


def test_each_prefetch_needs_a_tenant_of_its_own_or_from_above(server):
    own = {**NEAR, "filter": OWN}
    for query in ({"prefetch": [NEAR, NEAR], "filter": OWN}, {"prefetch": [own, own]},
                  {"prefetch": [own, {**own, "prefetch": NEAR}]}):
        hits = server.ok("POST", f"{C}/points/query", {**FUSED, **query})["points"]
        assert {hit["id"] for hit in hits} == {0, 2, 4}
    for prefetch in ([own, NEAR], [own, {**FUSED, "prefetch": [own, NEAR]}]):
        assert not passes(server, f"{C}/points/query", {**FUSED, "prefetch": prefetch})


def test_every_write_by_a_filter_is_held(server):
    writes = [("POST", "payload", {"payload": {"n": 9}}),
              ("POST", "payload/delete", {"keys": ["n"]}),
              ("PUT", "payload", {"payload": {}}), ("POST", "payload/clear", {}),
              ("POST", "vectors/delete", {"vector": [""]}), ("POST", "delete", {})]
    everything = {"ids": [*range(6)], "with_vector": True}
    before = server.ok("POST", f"{C}/points", everything)
    for method, path, body in writes:
        for other in ({}, {"must": [FIRST]}):
            assert not passes(server, f"{C}/points/{path}?wait=true", {**body, "filter": other},
                              method), path
    assert not passes(server, f"{C}/points/batch?wait=true", {"operations": [
        {"delete": {"points": [1]}}, {"delete": {"filter": {"must": [FIRST]}}}]})
    assert server.ok("POST", f"{C}/points", everything) == before
    for method, path, body in writes:
        assert passes(server, f"{C}/points/{path}", {**body, "filter": OWN}, method), path
        assert passes(server, f"{C}/points/{path}", {**body, "points": [1]}, method), path


def test_the_binary_port_is_held(server):
    requester = Requester(server.nng, scaled(30))

    def ask(**fields):
        message, raw = search(vector=(1, 1), spaces=0, **fields)
        return requester.ask(frame(KINDS["search"], ["c", *message[1:]], raw))

    assert b"require_tenant_filter" in ask()[1]
    assert ask(filter='{"must":[{"key":"tenant","match":{"value":"ada"}}]}')[0] == 0


def test_a_call_for_a_tenant_names_it_already(server):
    server.ok("PUT", "/v1/tenants/ada", {})
    key = server.ok("POST", "/v1/tenants/ada/keys", {"access": "read", "collections": ["c"]})["key"]
    assert server.ok("POST", f"{C}/points/count", {}, headers={"api-key": key})["count"] == 3


def test_documents_are_held(server):
    d = "/v1/collections/d"
    own = {"must": [{"key": "metadata.shop", "match": {"value": "a"}}]}
    server.ok("PUT", d, {"embedder": "word-embed", **RULE})
    index(server, "d", "metadata.shop")
    server.ok("PUT", f"{d}/documents", {"documents": [
        {"id": "one", "text": "The quay opens at six.", "metadata": {"shop": "a"}}]})
    for path, body in {"search": {"text": "quay"}, "grep": {"pattern": "quay"}, "browse": {},
                       "documents/list": {}, "tables": {}}.items():
        assert not passes(server, f"{d}/{path}", body), path
        assert passes(server, f"{d}/{path}", {**body, "filter": own}), path
    assert not passes(server, f"{d}/documents/delete",
                      {"filter": {"must": [{**FIRST, "key": "metadata.n"}]}})
    assert not passes(server, f"{d}/ask", {"question": "When does the quay open?"})
    assert not passes(server, f"{d}/sql", {"query": "select 1"})
    assert not passes(server, "/v1/chat/completions", {
        "model": "d", "messages": [{"role": "user", "content": "When does the quay open?"}]})
    found = call_tool(server, "search", {"collection": "d", "text": "quay"})
    assert "require_tenant_filter" in str(found)
    assert passes(server, f"{d}/documents/one", None, "GET")
    assert passes(server, f"{d}/documents/list", {"documents": ["one"]})
    assert passes(server, f"{d}/read", {"document": "one"})
    assert passes(server, f"{d}/documents/delete", {"documents": ["one"]})
