"""An index with `nested` has is_empty ask each element of that array."""

import pytest
from shoald import Shoald

C = "/collections/c"
PRICE = "offers[].price"
PAYLOADS = [
    {"offers": [{"price": 1}, {"price": 2}]},
    {"offers": [{"price": 1}, {"shop": "b"}]},
    {"offers": [{"price": None}, {"price": 3}]},
    {"offers": [{"price": []}]},
    {"offers": []},
    {},
    {"offers": [7, {"price": 1}]},
    {"offers": {"shop": "a"}},
]
LACKING, WITHOUT_ANY = {1, 2, 3}, {3, 4, 5, 7}
EMPTY = {"is_empty": {"key": PRICE}}


@pytest.fixture(scope="module")
def running(tmp_path_factory):
    with Shoald(tmp_path_factory.mktemp("nested") / "data", kinds=["none"]) as started:
        yield started


@pytest.fixture
def server(running):
    running.ok("PUT", C, {"vectors": {"size": 1, "distance": "Dot"}, "shard_number": 2})
    store(running, PAYLOADS)
    yield running
    running.ok("DELETE", C)


def store(server, payloads):
    server.ok("PUT", f"{C}/points?wait=true", {"points": [
        {"id": n, "vector": [n], "payload": payload} for n, payload in enumerate(payloads)]})


def index(server, field=PRICE, **schema):
    """Creates the index, and returns the reply's warning."""
    status, answer = server.call("PUT", f"{C}/index?wait=true", {
        "field_name": field, "field_schema": {"type": "integer", **schema}})
    assert status == 200, answer
    return answer.get("warning")


def matching(server, **clauses):
    body = {"filter": clauses, "limit": 1000}
    ids = {point["id"] for point in server.ok("POST", f"{C}/points/scroll", body)["points"]}
    hits = server.ok("POST", f"{C}/points/query", {**body, "query": [1]})["points"]
    assert {hit["id"] for hit in hits} == ids
    assert server.ok("POST", f"{C}/points/count", {"filter": clauses})["count"] == len(ids)
    return ids


def test_one_element_without_the_field_is_enough_and_one_is_needed(server):
    assert matching(server, must=EMPTY) == WITHOUT_ANY
    for array in ("offers", "offers[]", '"offers"'):
        assert index(server, nested=array) is None
        assert matching(server, must=EMPTY) == LACKING
    assert matching(server, must={"key": PRICE, "is_empty": True}) == LACKING
    assert matching(server, must_not=EMPTY) == set(range(len(PAYLOADS))) - LACKING
    assert matching(server, must={"key": PRICE, "is_empty": False}) == {0, 1, 2, 6}
    index(server)
    assert matching(server, must=EMPTY) == WITHOUT_ANY


def test_writes_go_by_it_after_a_restart(server):
    index(server, nested="offers")
    server.stop()
    server.start()
    server.ok("POST", f"{C}/points/delete?wait=true", {"filter": {"must": EMPTY}})
    assert matching(server) == set(range(len(PAYLOADS))) - LACKING


def test_a_nested_condition_chooses_the_element_itself(server):
    store(server, [{"shops": [{"open": n % 2 == 0, **shop}]} for n, shop in enumerate(PAYLOADS)])
    index(server, f"shops[].{PRICE}", nested="shops[].offers")
    is_open = {"key": "open", "match": {"value": True}}

    def within(key, *must):
        return matching(server, must={"nested": {"key": key, "filter": {"must": must}}})

    assert within("shops", EMPTY, is_open) == {2}
    assert within("shops[].offers", {"is_empty": {"key": "price"}}) == LACKING
    index(server, f"shops[].{PRICE}", nested="shops")
    assert matching(server, must={"is_empty": {"key": f"shops[].{PRICE}"}}) == WITHOUT_ANY
    assert within("shops", EMPTY) == WITHOUT_ANY


def test_groups_take_a_point_of_which_one_element_has_the_key(server):
    """A condition on words has the shards look up the indexes of the whole filter."""
    index(server, nested="offers")
    groups = server.ok("POST", f"{C}/points/query/groups", {
        "query": [1], "group_by": PRICE, "group_size": 8,
        "filter": {"must_not": {"key": "note", "match": {"text": "sold"}}}})["groups"]
    ids = {group["id"]: {hit["id"] for hit in group["hits"]} for group in groups}
    assert ids[1] == {0, 1, 6}


def test_the_reply_says_what_it_does_not_do(server):
    for other in ("offer", "offers[0]", PRICE, "", "[", True):
        assert "nested: has no effect" in index(server, nested=other), other
        assert matching(server, must=EMPTY) == WITHOUT_ANY
    assert "BM25" in index(server, "offers[].shop", type="text", scoring=True, nested="offers")
