"""What a server says to requests that it cannot serve: the status, a stable code, a sentence; that
nothing was changed by any of them, and that they cost no memory. The requests are in the tables of
bad_input/; here are those that are too large to write down."""

import contextlib
import hashlib
import http.client
import json
import socket

import pytest
from bad_input import AREAS, load, load_raw
from bad_requests import BAD_REQUESTS
from shoald import Shoald, scaled

BODY_MAX = 32 << 20
ROUNDS = 3
GROWTH_MAX = 4 << 20
KEPT = [
    {"id": 1, "vector": [1, 2, 3, 4], "payload": {"a": 1}},
    {"id": 2, "vector": [4, 3, 2, 1], "payload": {}},
    {"id": "550e8400-e29b-41d4-a716-446655440000", "vector": [0, 1, 0, 1], "payload": {"b": [1]}},
]
GOOD = {"id": 7, "vector": [1, 1, 1, 1]}
C = "/collections/c"
TABLE = [row for area in AREAS for row in load(area)]
RAW = load_raw()
SANITIZED = scaled(1) > 1


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with Shoald(tmp_path_factory.mktemp("bad") / "data") as running:
        running.ok("PUT", C, {"vectors": {"size": 4, "distance": "Euclid"}, "shard_number": 2})
        running.ok("PUT", f"{C}/points?wait=true", {"points": KEPT})
        assert stored(running) == KEPT
        running.state = state(running)
        yield running


def stored(server):
    page = server.ok("POST", f"{C}/points/scroll", {"limit": 100, "with_vector": True})
    assert page["next_page_offset"] is None
    return page["points"]


def state(server):
    """A hash of all that a client can see, but for the pages of its files and its write mark: a
    write that names a missing point is refused when it is applied, and takes a place in the log."""
    info = server.ok("GET", C)
    del info["shoal"]["disk_bytes"], info["shoal"]["write_mark"]
    seen = [stored(server), info, server.ok("GET", "/collections")]
    return hashlib.sha256(json.dumps(seen).encode()).hexdigest()


def connect(server):
    host, port = server.http.rsplit(":", 1)
    return socket.create_connection((host, int(port)), timeout=scaled(30))


def ask(server, row):
    """Status and body. The target goes out as it stands in the table."""
    host, port = server.http.rsplit(":", 1)
    connection = http.client.HTTPConnection(host, int(port), timeout=scaled(30))
    connection.putrequest(row.method, row.target, skip_accept_encoding=True)
    body = row.body.encode()
    connection.putheader("Content-Length", str(len(body)))
    connection.endheaders(body)
    response = connection.getresponse()
    answer = json.loads(response.read())
    connection.close()
    return response.status, answer


def told(answer):
    """Code and text, in the form of either API."""
    if "error" in answer:
        return answer["error"]["code"], answer["error"]["message"]
    assert set(answer) == {"status", "time"}, answer
    return answer["status"]["code"], answer["status"]["error"]


def refused(server, method, path, body, status, code, text):
    got, answer = server.call(method, path, body)
    assert got == status, answer
    assert told(answer)[0] == code
    assert text in told(answer)[1]
    assert state(server) == server.state


def test_the_tables_are_of_one_mind():
    names = [str(row) for row in TABLE]
    assert len(TABLE) >= 500
    assert len(set(names)) == len(names)
    assert all(400 <= row.status < 600 for row in TABLE)


@pytest.mark.parametrize("row", TABLE, ids=str)
def test_it_is_refused_and_changes_nothing(server, row):
    status, answer = ask(server, row)
    assert status == row.status, answer
    code, text = told(answer)
    assert code == row.code, answer
    assert text.startswith(row.text), answer
    assert state(server) == server.state


def send_raw(server, sent, leaves=False):
    """What the server says until it hangs up, which it must. Unless the client leaves, the server
    waits some seconds for the rest of what may be the beginning of a request."""
    said = b""
    with connect(server) as connection:
        try:
            connection.sendall(sent)
            if leaves:
                with contextlib.suppress(OSError):  # the server has hung up first
                    connection.shutdown(socket.SHUT_WR)
            while piece := connection.recv(65536):
                said += piece
        except ConnectionError:
            pass  # it need not read what it does not want
    return said


@pytest.mark.parametrize("row", RAW, ids=[row.name for row in RAW])
def test_malformed_http_ends_the_connection(server, row):
    said = send_raw(server, row.sent)
    assert b"HTTP/1.1 200" not in said  # for a part of it, taken for a request
    if row.status == "end":
        assert said == b""
    elif row.status == "any":
        assert not said or said.split(b" ", 2)[1][:1] in (b"4", b"5"), said
    else:
        assert said.startswith(f"HTTP/1.1 {row.status} ".encode()), said
    assert state(server) == server.state


@pytest.mark.parametrize("method, path, body, status, code, text", BAD_REQUESTS)
def test_it_is_refused_as_well(server, method, path, body, status, code, text):
    refused(server, method, C + path, body, status, code, text)


LARGE = [
    ("too many points", "PUT", f"{C}/points?wait=true",
     {"points": [{"id": i, "vector": [1, 2, 3, 4]} for i in range(65537)]},
     413, "too_big", "65537 points in one request; send at most 65536 at a time"),
    ("a payload too deep", "PUT", f"{C}/points?wait=true",
     '{"points": [{"id": 8, "vector": [1, 2, 3, 4], "payload": {"a": %s%s}}]}'
     % ("[" * 500, "]" * 500),
     400, "parse_failed", "Format error in JSON body"),
    ("a filter too deep", "POST", f"{C}/points/scroll",
     '{"filter": %s{}%s}' % ('{"must": [' * 300, "]}" * 300),
     400, "parse_failed", "Format error in JSON body"),
    ("not UTF-8", "PUT", f"{C}/points?wait=true",
     b'{"points": [{"id": 8, "vector": [1, 2, 3, 4], "payload": {"a": "\xff"}}]}',
     400, "parse_failed", "Format error in JSON body"),
    ("a NUL", "PUT", f"{C}/points?wait=true",
     b'{"points": [{"id": 8, "vector": [1, 2, 3, 4], "payload": {"a": "\0"}}]}',
     400, "parse_failed", "Format error in JSON body"),
    ("too many searches", "POST", f"{C}/points/query/batch", {"searches": [{}] * 16385},
     413, "too_big", "16385 searches in one request"),
]


@pytest.mark.parametrize("request_", [row[1:] for row in LARGE], ids=[row[0] for row in LARGE])
def test_large_ones_are_refused(server, request_):
    refused(server, *request_)


def test_a_body_over_the_limit_is_refused_before_it_is_sent(server):
    host, port = server.http.rsplit(":", 1)
    connection = http.client.HTTPConnection(host, int(port), timeout=scaled(30))
    connection.putrequest("PUT", f"{C}/points")
    connection.putheader("Content-Length", str(BODY_MAX + 1))
    connection.endheaders()
    answer = connection.getresponse()
    assert answer.status == 413
    assert json.loads(answer.read())["status"]["code"] == "too_big"
    connection.close()
    assert state(server) == server.state


def test_a_body_of_unannounced_length_is_refused_when_it_is_over_the_limit(server):
    piece = b"%x\r\n%s\r\n" % (1 << 20, b" " * (1 << 20))
    with connect(server) as connection:
        connection.sendall(
            f"PUT {C}/points HTTP/1.1\r\nHost: localhost\r\n"
            "Transfer-Encoding: chunked\r\n\r\n".encode()
        )
        for _ in range((BODY_MAX >> 20) + 1):
            connection.sendall(piece)
        connection.sendall(b"0\r\n\r\n")
        head = connection.recv(64)
    assert head.startswith(b"HTTP/1.1 413 ")
    assert state(server) == server.state


ZERO = [0, 0, 0, 0]


def test_a_zero_vector_is_like_nothing(server):
    """It has no direction that a cosine could be of: it stays what it is, and scores 0."""
    server.ok("PUT", "/collections/cosine", {"vectors": {"size": 4, "distance": "Cosine"}})
    points = [{"id": 1, "vector": ZERO}, {"id": 2, "vector": [3, 0, 0, 4]}]
    server.ok("PUT", "/collections/cosine/points?wait=true", {"points": points})

    def scores(query):
        hits = server.ok("POST", "/collections/cosine/points/query", {"query": query})["points"]
        return [(hit["id"], round(hit["score"], 5)) for hit in hits]

    assert scores([1, 0, 0, 0]) == [(2, 0.6), (1, 0)]
    assert scores([-1, 0, 0, 0]) == [(1, 0), (2, -0.6)]
    assert sorted(scores(ZERO)) == [(1, 0), (2, 0)]
    assert server.ok("POST", "/collections/cosine/points",
                     {"ids": [1], "with_vector": True})[0]["vector"] == ZERO
    assert server.ok("POST", f"{C}/points/query", {"query": ZERO, "limit": 1})["points"]
    server.ok("DELETE", "/collections/cosine")
    assert state(server) == server.state


@pytest.fixture
def odd(server):
    """A collection for what is odd and taken nevertheless (docs/reference/collections.md)."""
    server.ok("PUT", "/collections/odd", {"vectors": {"size": 1, "distance": "Dot"},
                                          "sparse_vectors": {"s": {}}, "shard_number": 2})
    yield lambda method, path, body=None: server.ok(method, f"/collections/odd{path}", body)
    server.ok("DELETE", "/collections/odd")
    assert state(server) == server.state


def test_of_points_with_one_id_the_last_counts(odd):
    points = [{"id": i % 3, "vector": [i], "payload": {"i": i}} for i in range(9)]
    odd("PUT", "/points?wait=true", {"points": points})
    assert odd("POST", "/points/scroll", {"with_vector": True})["points"] == \
        [{"id": i - 6, "vector": [i], "payload": {"i": i}} for i in (6, 7, 8)]


def test_what_is_not_there_may_be_deleted(odd):
    gone = {"must": [{"key": "none", "match": {"value": 1}}]}
    for body in ({"points": [7, 8]}, {"points": []}, {"filter": gone}):
        assert odd("POST", "/points/delete?wait=true", body)["status"] == "completed"
    assert odd("DELETE", "/index/none?wait=true")["status"] == "completed"


def test_a_sparse_vector_may_be_in_any_order_or_empty(odd):
    points = [{"id": 1, "vector": {"s": {"indices": [9, 3, 5], "values": [1, 2, 3]}}},
              {"id": 2, "vector": {"s": {"indices": [], "values": []}}}, {"id": 3, "vector": {}}]
    odd("PUT", "/points?wait=true", {"points": points})
    kept = odd("POST", "/points", {"ids": [1], "with_vector": True})[0]["vector"]["s"]
    assert kept == {"indices": [3, 5, 9], "values": [2, 3, 1]}
    hits = odd("POST", "/points/query", {"query": {"indices": [9, 3], "values": [1, 1]},
                                         "using": "s"})["points"]
    assert [(hit["id"], hit["score"]) for hit in hits] == [(1, 3)]


def test_large_payloads_and_filters_are_taken(odd):
    payload = {"text": "x" * (1 << 20), "n": 7}
    odd("PUT", "/points?wait=true", {"points": [{"id": 1, "vector": [1], "payload": payload}]})
    found = odd("POST", "/points", {"ids": [1], "with_payload": True})
    assert found[0]["payload"] == payload
    one = {"must": [{"key": "n", "match": {"any": list(range(10000))}}]}
    for _ in range(99):
        one = {"must": [one]}
    assert odd("POST", "/points/count", {"filter": one})["count"] == 1


def test_a_value_nested_as_deep_as_can_be_is_answered(server):
    """An answer lays levels of its own around it, also where only a part is asked for."""
    nested = "[" * 396 + "]" * 396
    server.ok("PUT", "/collections/deep", {"vectors": {"size": 1, "distance": "Dot"}})
    server.ok("PUT", "/collections/deep/points?wait=true", {"points": [{"id": 1, "vector": [1]}]})
    status, answer = server.call("POST", "/collections/deep/points/payload?wait=true",
                                 f'{{"payload": {{"a": {nested}, "b": 1}}, "points": [1]}}')
    assert status == 200, answer
    for selected in (["a"], {"exclude": ["b"]}):
        page = server.ok("POST", "/collections/deep/points/scroll", {"with_payload": selected})
        assert json.dumps(page["points"][0]["payload"]) == f'{{"a": {nested}}}'
    server.ok("DELETE", "/collections/deep")
    assert state(server) == server.state


def resident(server):
    for line in open(f"/proc/{server.process.pid}/status"):
        if line.startswith("RssAnon:"):
            return int(line.split()[1]) << 10
    raise AssertionError("no RssAnon")


@pytest.mark.skipif(SANITIZED, reason="a sanitizer keeps freed memory")
def test_refusals_cost_no_memory(server):
    def all_of_them():
        for row in TABLE:
            ask(server, row)
        for row in RAW:
            send_raw(server, row.sent, leaves=True)

    all_of_them()
    before = resident(server)
    for _ in range(ROUNDS):
        all_of_them()
    growth = resident(server) - before
    print(f"{growth >> 10} KiB more after {ROUNDS} x {len(TABLE) + len(RAW)} bad requests")
    assert growth < GROWTH_MAX
    assert state(server) == server.state


def test_after_all_this_a_good_request_is_served(server):
    server.ok("PUT", f"{C}/points?wait=true", {"points": [GOOD]})
    assert server.ok("GET", f"{C}/points/7") == {**GOOD, "payload": {}}
    server.ok("POST", f"{C}/points/delete?wait=true", {"points": [7]})
    assert stored(server) == KEPT


def test_integers_beyond_64_bits_are_kept_as_floats(server):
    """One of them in a payload is no reason to refuse the points."""
    path = "/collections/large"
    server.ok("PUT", path, {"vectors": {"size": 1, "distance": "Dot"}})
    payload = {"a": 2**64, "b": [-(2**63) - 1, 2**64 - 1], "c": '"' + str(2**64)}
    server.ok("PUT", f"{path}/points?wait=true",
              {"points": [{"id": 1, "vector": [1], "payload": payload}]})
    above = {"must": [{"key": "a", "range": {"gt": 2**64 - 2**12}}]}
    found = server.ok("POST", f"{path}/points/scroll", {"filter": above})["points"]
    assert found[0]["payload"] == {"a": 2.0**64, "b": [-(2.0**63), 2**64 - 1], "c": payload["c"]}
    server.ok("DELETE", path)
