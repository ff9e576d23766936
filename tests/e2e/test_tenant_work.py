"""No tenant's request holds up another's or stands in for it, and its work is counted."""

import concurrent.futures

import pytest
from shoald import Shoald, scaled
from test_access import OPERATOR, token

from wire import KINDS, Requester, floats, frame

POINTS = "/collections/c/points"
# It reads 45 GB of text over the points that `fill` writes.
SLOW = {"should": [{"key": "text", "match": {"substring": f"ab{i}"}} for i in range(5000)]}


def start(folder):
    return Shoald(folder / "data", args=("--api-key", OPERATOR["api-key"]))


@pytest.fixture(scope="module")
def running(tmp_path_factory):
    with start(tmp_path_factory.mktemp("tenant_work")) as s:
        yield s


def create(server):
    server.ok("PUT", "/collections/c", {"vectors": {"size": 1, "distance": "Dot"}},
              headers=OPERATOR)


@pytest.fixture
def server(running):
    create(running)
    yield running
    running.ok("DELETE", "/collections/c", headers=OPERATOR)


def tenant(server, name, **wanted):
    server.ok("PUT", f"/v1/tenants/{name}", wanted, headers=OPERATOR)
    return {"api-key": server.ok("POST", f"/v1/tenants/{name}/keys", headers=OPERATOR)["key"]}


def upsert(server, headers, ids, query="?wait=true", **payload):
    body = {"points": [{"id": i, "vector": [1], "payload": payload} for i in ids]}
    return server.call("PUT", POINTS + query, body, headers=headers)[0]


def fill(server, headers):
    assert upsert(server, headers, range(100), text="ab " * 30000) == 200


def payloads(server):
    found = server.ok("POST", f"{POINTS}/scroll", {}, headers=OPERATOR)["points"]
    return [p["payload"] for p in found]


def test_others_write_beside_a_slow_filter_and_a_stop_ends_it(tmp_path):
    with start(tmp_path) as server, concurrent.futures.ThreadPoolExecutor() as pool:
        create(server)
        ada, bob = tenant(server, "ada"), tenant(server, "bob")
        fill(server, ada)
        slow = [pool.submit(server.call, "POST", f"{POINTS}/{path}?timeout=3600", {"filter": SLOW},
                            headers=ada) for path in ("delete", "count")]
        assert server.call("POST", f"{POINTS}/payload/clear?wait=true&timeout=1", {"filter": SLOW},
                           headers=ada)[0] == 408
        assert upsert(server, bob, [1000]) == 200
        assert not any(s.done() for s in slow)
        server.stop()
        server.start()
        assert server.ok("POST", f"{POINTS}/count", {}, headers=OPERATOR)["count"] == 101


def test_a_write_by_filter_counts_the_points_that_it_finds(server):
    eve = tenant(server, "eve", limits="p=points_written:150/h")
    assert upsert(server, eve, range(100)) == 200
    server.ok("POST", f"{POINTS}/payload", {"payload": {"a": 1}, "filter": {}}, headers=eve)
    assert upsert(server, eve, [1]) == 429


def test_a_costly_filter_counts_as_several_requests(server):
    ivy = tenant(server, "ivy", limits="r=requests:4/h")
    fill(server, ivy)
    costly = {"should": [{"key": "text", "match": {"substring": "q"}}] * 50}
    assert server.ok("POST", f"{POINTS}/count", {"filter": costly}, headers=ivy)["count"] == 0
    assert server.call("POST", f"{POINTS}/count", {}, headers=ivy)[0] == 429


def test_updating_vectors_does_not_tell_that_an_id_is_taken(server):
    una, leo = tenant(server, "una"), tenant(server, "leo")
    assert upsert(server, leo, [1]) == 200

    def answers():
        found = []
        for ids in ([2], [1, 2], [2, 3], [1, 1]):
            body = {"points": [{"id": i, "vector": [2]} for i in ids]}
            status, answer = server.call("PUT", f"{POINTS}/vectors?wait=true", body, headers=leo)
            found.append((status, answer["status"]))
        return found

    alone = answers()
    assert upsert(server, una, [2]) == 200
    assert answers() == alone
    assert [status for status, _ in alone] == [404, 404, 404, 200]


def test_an_idempotency_key_belongs_to_the_operation_and_not_to_the_query(server):
    key = {**OPERATOR, "Idempotency-Key": "k"}
    assert upsert(server, key, [1], "?wait=true&timeout=20", v="old") == 200
    assert upsert(server, OPERATOR, [1], v="new") == 200
    for query in ("", "?wait=true", "?timeout=30&wait=true", "/?wait=true&ordering=strong"):
        assert upsert(server, key, [1], query, v="old") == 200
    assert payloads(server) == [{"v": "new"}]
    for method, payload in (("PUT", {"a": 1}), ("POST", {"b": 2})):  # two operations of one path
        server.ok(method, f"{POINTS}/payload?wait=true", {"payload": payload, "points": [1]},
                  headers=key)
    assert payloads(server) == [{"a": 1, "b": 2}]


def test_an_operation_id_belongs_to_the_caller(server):
    claims = [("app", {"payload": {"user": 1}}), ("app", {"payload": {"user": 2}}), ("app", {}),
              ("other", {})]
    callers = [token({"sub": sub, "access": [{"collection": "c", "access": "rw", **own}]})
               for sub, own in claims]
    nng = Requester(server.nng, scaled(30))
    for again in (0, 100):  # a repeat writes nothing, whatever it names
        for n, jwt in enumerate(callers):
            assert upsert(server, {"api-key": jwt, "Idempotency-Key": "k"}, [n + again]) == 200
            fields = ["c", b"0123456789abcdef", True, [["", 0, 1]], [10 + n + again], [""], [1], "",
                      jwt]
            assert nng.ask(frame(KINDS["upsert"], fields, floats(1)))[0] == 0
    nng.close()
    assert len(payloads(server)) == 8
