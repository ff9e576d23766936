"""Qdrant's gRPC on the NNG port: every call, statuses, keys, limits, TLS and the end of a server.
clients/test_grpc_like_rest.py compares random requests with REST."""

from __future__ import annotations

import contextlib
import json
import os
import pathlib
import socket
import ssl
import struct
import time
from collections.abc import Iterator
from typing import Any

import grpc
import h2.connection
import h2.events
import pytest
from every_route import COLLECTION, FIELDS, POINTS
from google.protobuf import json_format
from grpc_calls import METHODS, READS, REQUESTS, C, Grpc, pb, request_of
from shoald import Shoald, scaled, until

from wire import KINDS, Requester, frame

KEY = "operators-key"
OPERATOR = {"api-key": KEY}
TLS = pathlib.Path(os.environ.get("SHOAL_TEST_FILES", "tests")) / "tls"
CERTIFICATE = ["--tls-cert", TLS / "node.pem", "--tls-key", TLS / "node.key"]
HEALTH = "/grpc.health.v1.Health/Check"
SERVING, NOT_SERVING = b"\x08\x01", b"\x08\x02"
BODY_MAX = 1 << 20
GET_PAYLOAD = f"{C} ids {{ num: 1 }} with_payload {{ enable: true }}"


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Shoald]:
    args = ["--api-key", KEY, "--body-max", BODY_MAX]
    with Shoald(tmp_path_factory.mktemp("grpc") / "data", args=args) as running:
        yield running


@pytest.fixture
def db(server: Shoald) -> Iterator[Grpc]:
    with contextlib.closing(Grpc(server, KEY, primary_user_agent="a-client/1.16.0")) as opened:
        yield opened


@pytest.fixture
def victim(server: Shoald) -> Iterator[None]:
    server.ok("PUT", "/collections/victim", COLLECTION, headers=OPERATOR)
    server.ok("PUT", "/collections/victim/points?wait=true", {"points": POINTS}, headers=OPERATOR)
    yield
    server.ok("DELETE", "/collections/victim", headers=OPERATOR)


def figures(value: Any, key: str = "") -> list[tuple[str, str]]:
    """Returns the ids, scores and counts of a result of either API, in an order that both share."""
    if isinstance(value, list):
        return [found for item in value for found in figures(item, key)]
    if not isinstance(value, dict):
        wanted = key in ("id", "ids", "a", "b", "count", "next_page_offset", "value")
        return [(key, f"{value:.5g}")] if key.startswith("score") else [(key, str(value))] * wanted
    if value.keys() in ({"num"}, {"string_value"}):
        return figures(*value.values(), key)
    lists_last = sorted(value, key=lambda name: (name in ("points", "result"), name))
    return [found for name in lists_last if name not in ("payload", "vector", "vectors")
            for found in figures(value[name], name)]


@pytest.mark.usefixtures("victim")
def test_every_call_is_answered_and_reads_are_those_of_rest(server: Shoald, db: Grpc) -> None:
    for field, schema in FIELDS.items():
        server.ok("PUT", "/collections/victim/index?wait=true",
                  {"field_name": field, "field_schema": schema}, headers=OPERATOR)
    assert REQUESTS.keys() == METHODS.keys()
    replies, snapshot = {}, ""
    for call, text in REQUESTS.items():
        reply = replies[call] = db.ok(call, text.replace("SNAPSHOT", snapshot))
        assert "shoal-ignored" not in db.trailers, call
        if call.startswith("Snapshots/Create"):
            snapshot = reply.snapshot_description.name
        if call in READS:
            _, path, body = READS[call]
            wanted = server.ok("POST", f"/collections/victim/{path}", body, headers=OPERATOR)
            got = json_format.MessageToDict(reply, preserving_proto_field_name=True,
                                            always_print_fields_with_no_presence=True)
            assert figures(got) == figures(wanted) != [], call
    root = server.ok("GET", "/", headers={"User-Agent": "a-client/1.16.0"})
    assert replies["Qdrant/HealthCheck"].version == root["version"]
    assert replies["Points/Upsert"].result.status == pb.Completed
    assert [done.status for done in replies["Points/UpdateBatch"].result] == [pb.Completed] * 3
    assert replies["Collections/CollectionExists"].result.exists
    assert [c.name for c in replies["Collections/List"].collections] == ["victim"]
    assert [a.alias_name for a in replies["Collections/ListAliases"].aliases] == ["other"]
    assert len(replies["Collections/CollectionClusterInfo"].local_shards) == 2
    assert {(k.key.number, k.key.keyword) for k in replies["Collections/ListShardKeys"].shard_keys
            } == {(7, ""), (0, "eu")}
    (listed,) = replies["Snapshots/List"].snapshot_descriptions
    assert listed == replies["Snapshots/Create"].snapshot_description
    assert listed.size > 0 and abs(listed.creation_time.seconds - time.time()) < scaled(600)


@pytest.mark.usefixtures("victim")
def test_older_clients_write_and_read_vectors_in_the_deprecated_fields(server: Shoald,
                                                                       db: Grpc) -> None:
    flat = {"b": pb.VectorOutput(data=[1, 2]),
            "m": pb.VectorOutput(data=[1, 2, 3, 4], vectors_count=2),
            "s": pb.VectorOutput(data=[0.5, 2], indices=pb.SparseIndices(data=[3, 9]))}
    given = " ".join(f'vectors {{ key: "{name}" value {{ {v} }} }}' for name, v in flat.items())
    db.ok("Points/Upsert",
          f"{C} wait: true points {{ id {{ num: 0 }} vectors {{ vectors {{ {given} }} }} }}")
    assert server.ok("GET", "/collections/victim/points/0", headers=OPERATOR)["vector"] == {
        "b": [1, 2], "m": [[1, 2], [3, 4]], "s": {"indices": [3, 9], "values": [0.5, 2]}}
    get = f"{C} ids {{ num: 0 }} with_vectors {{ enable: true }}"
    present = db.ok("Points/Get", get).result[0].vectors.vectors.vectors
    assert present["b"] == pb.VectorOutput(dense=pb.DenseVector(data=[1, 2]))
    with contextlib.closing(Grpc(server, KEY, primary_user_agent="a-client/v1.15.0")) as older:
        both = older.ok("Points/Get", get).result[0].vectors.vectors.vectors
    for name, vector in flat.items():
        vector.MergeFrom(present[name])
        assert both[name] == vector


def test_settings_without_an_effect_are_named_in_a_trailer(db: Grpc) -> None:
    name = 'collection_name: "warned"'
    # The fields id_tracker and rescoring_strategy are newer than these messages.
    for call, fields, words in [("Create", b"\xa2\x01\x00", "id_tracker"),
                                ("Update", b"\x58\x02", "rescoring_strategy")]:
        message = request_of(f"Collections/{call}", name).SerializeToString() + fields
        assert db.send(f"/qdrant.Collections/{call}", message)[0] == "OK", db.details
        assert words in db.trailers["shoal-warning"]
    db.ok("Collections/Delete", name)


@pytest.mark.usefixtures("victim")
def test_an_earlier_clients_init_from_is_read(db: Grpc) -> None:
    name = 'collection_name: "copy"'
    message = request_of("Collections/Create", name).SerializeToString() + b"\x6a\x06victim"
    assert db.send("/qdrant.Collections/Create", message)[0] == "INVALID_ARGUMENT"
    assert "init_from" in db.details and "`victim`" in db.details  # The copy has no vectors.


@pytest.mark.usefixtures("victim")
def test_errors_have_qdrants_statuses_and_the_words_of_rest(server: Shoald, db: Grpc) -> None:
    search = f"{C} limit: 1 vector:"
    for call, text, status, words in [
        ("Collections/Get", 'collection_name: "a/é%"', "NOT_FOUND", "`a/é%` doesn't exist"),
        ("Collections/Get", "", "INVALID_ARGUMENT", "collection_name must not be empty"),
        ("Collections/Create", f"{C} vectors_config {{ params {{ size: 1 distance: Dot }} }}",
         "ALREADY_EXISTS", "already exists"),
        ("Points/Search", f"{search} [1, 2]", "INVALID_ARGUMENT", "expected dim: 3, got 2"),
        ("Points/Search", f"{search} [1, 2, nan]", "INVALID_ARGUMENT", "is not a number"),
        ("Points/Search", f"{search} [1, 2, 3] score_threshold: inf", "INVALID_ARGUMENT",
         "score_threshold: must be a finite number"),
        ("Points/Search", f"{C} vector: [1, 2, 3]", "INVALID_ARGUMENT", "limit"),
        ("Points/Scroll", f"{C} limit: 0", "INVALID_ARGUMENT", "Validation error in body: [limit"),
        ("Points/Facet", f'{C} key: "a["', "INVALID_ARGUMENT", "Format error in body: key"),
        ("Points/Count", f"{C} filter {{ must {{ }} }}", "INVALID_ARGUMENT", "must: is empty"),
        ("Points/Query", f'{C} query {{ nearest {{ image {{ model: "m" }} }} }}', "UNIMPLEMENTED",
         "an image"),
    ]:
        assert (db.call(call, text)[0], words in db.details) == (status, True), db.details
        assert "JSON" not in db.details
    short = "points { id { num: 1 } vectors { vector { data: [1, 2] } } }"
    assert db.call("Points/Upsert", f"{C} {short}")[0] == "INVALID_ARGUMENT"
    assert db.trailers["shoal-at"] == "points[0].vector"
    assert db.send("/qdrant.Points/Sing", b"")[0] == "UNIMPLEMENTED"
    assert db.send("/qdrant.Points/Count", b"\x0a\x7f")[0] == "INVALID_ARGUMENT"
    db.ok("Points/Search", f"{search} [1, 2, 3]")
    _, over_rest = server.call("POST", "/collections/victim/points/search",
                               {"vector": [1, 2, 3], "limit": 1}, headers=OPERATOR)
    assert json.loads(db.trailers["shoal-coverage"]) == over_rest["coverage"]


def test_points_tell_their_shard_keys_and_notes_are_trailers(server: Shoald, db: Grpc) -> None:
    def put(path: str, body: Any) -> None:
        server.ok("PUT", f"/collections/keyed{path}", body, headers=OPERATOR)

    uuid, name = "550e8400-e29b-41d4-a716-446655440000", 'collection_name: "keyed"'
    put("", {"vectors": {"size": 1, "distance": "Dot"}, "sharding_method": "custom"})
    for key, point, group in (('e"u', 1, -5), (7, uuid, (1 << 64) - 1)):
        put("/shards", {"shard_key": key})
        put("/points?wait=true",
            {"shard_key": key, "points": [{"id": point, "vector": [2], "payload": {"g": group}}]})
    page = db.ok("Points/Scroll", f"{name} limit: 1 with_vectors {{ enable: true }}")
    assert page.next_page_offset.uuid == uuid and page.time > 0
    assert page.result[0].shard_key.keyword == 'e"u'
    assert page.result[0].vectors.vector.dense.data == [2]
    groups = db.ok("Points/QueryGroups", f"""{name} group_by: "g" with_payload {{ enable: true }}
        params {{ acorn {{ enable: true }} }}""").result.groups
    assert db.trailers["shoal-ignored"] == '"acorn"'
    assert [(g.id.integer_value, g.id.unsigned_value, g.hits[0].shard_key.number,
             g.hits[0].payload["g"].WhichOneof("kind")) for g in groups] == [
        (-5, 0, 0, "integer_value"), (0, (1 << 64) - 1, 7, "double_value")]
    server.ok("DELETE", "/collections/keyed", headers=OPERATOR)


def record(number: int, content: bytes) -> bytes:
    length, left = b"", len(content)
    while left >= 0x80:
        length, left = length + bytes([left & 0x7F | 0x80]), left >> 7
    return bytes([number << 3 | 2]) + length + bytes([left]) + content


@pytest.mark.usefixtures("victim")
def test_forms_of_the_wire_that_clients_do_not_write(db: Grpc) -> None:
    head = request_of("Points/Search", f"{C} limit: 3").SerializeToString()
    one, two, three = (struct.pack("<f", x) for x in (1, 2, 3))
    forms = [record(2, one + two + three), record(2, one) + record(2, two + three),
             b"".join(b"\x15" + x for x in (one, two, three)),  # not packed
             record(2, one + two + three) + b"\xf8\x7f\x01"]  # with the unknown field 2047
    hits = [pb.SearchResponse.FromString(db.send("/qdrant.Points/Search", form + head)[1]).result
            for form in forms]
    assert len(hits[0]) == 3 and all(other == hits[0] for other in hits)

    def nested(levels: int) -> bytes:
        inner = b""
        for _ in range(levels):
            inner = record(2, record(4, inner))  # Filter.must, Condition.filter
        return record(1, b"victim") + record(2, inner)

    assert db.send("/qdrant.Points/Count", nested(50))[0] == "OK"
    assert db.send("/qdrant.Points/Count", nested(5000))[0] == "INVALID_ARGUMENT"
    assert "nested deeper" in db.details


def test_a_key_is_metadata_and_health_needs_none(server: Shoald) -> None:
    with contextlib.closing(Grpc(server)) as db:
        assert db.call("Collections/List")[0] == "UNAUTHENTICATED"
        large = pb.UpsertPoints(collection_name="c" * 100_000)
        assert db.call("Points/Upsert", large)[0] == "UNAUTHENTICATED"
        db.ok("Collections/List", metadata=[("authorization", f"Bearer {KEY}")])
        db.ok("Qdrant/HealthCheck")
        assert db.send(HEALTH, b"") == db.send(HEALTH, b"\x0a\x0dqdrant.Points") == ("OK", SERVING)
        assert db.send(HEALTH, b"\x0a\x05other")[0] == "NOT_FOUND"


def with_text(length: int) -> Any:
    request = request_of("Points/SetPayload",
                         f"{C} wait: true points_selector {{ points {{ ids {{ num: 1 }} }} }}")
    request.payload["text"].string_value = "a" * length
    return request


@pytest.mark.usefixtures("victim")
@pytest.mark.parametrize("compression", [grpc.Compression.NoCompression, grpc.Compression.Gzip])
def test_a_message_has_the_limit_of_a_body(db: Grpc, compression: grpc.Compression) -> None:
    db.ok("Points/SetPayload", with_text(BODY_MAX // 2), compression=compression)
    status, _ = db.call("Points/SetPayload", with_text(BODY_MAX), compression=compression)
    assert status == "RESOURCE_EXHAUSTED" and f"{BODY_MAX} bytes" in db.details
    (point,) = db.ok("Points/Get", GET_PAYLOAD, compression=compression).result
    assert point.payload["text"].string_value == "a" * (BODY_MAX // 2)


@pytest.mark.usefixtures("victim")
def test_more_calls_at_once_than_a_connection_has_streams(db: Grpc) -> None:
    get = db.channel.unary_unary("/qdrant.Points/Get", pb.GetPoints.SerializeToString,
                                 pb.GetResponse.FromString)
    ids = [1 + i % 15 for i in range(300)]
    asked = [get.future(pb.GetPoints(collection_name="victim", ids=[pb.PointId(num=i)]),
                        metadata=db.metadata, timeout=scaled(60)) for i in ids]
    for given_up in asked[::7]:
        given_up.cancel()
    assert all(reply.cancelled() or reply.result().result[0].id.num == i
               for i, reply in zip(ids, asked))
    assert db.ok("Points/Count", C).result.count == 15


def over_http2(server: Shoald, path: str, body: bytes, **fields: str) -> dict[str, str]:
    """Sends what a client of gRPC would not. Returns the reply's header fields and trailers."""
    host, port = server.nng.split("://")[1].split(":")
    http2 = h2.connection.H2Connection()
    http2.initiate_connection()
    head = {":method": "POST", ":scheme": "http", ":authority": host, ":path": path, **OPERATOR,
            "content-type": "application/grpc",
            **{name.replace("_", "-"): value for name, value in fields.items()}}
    http2.send_headers(1, list(head.items()))
    http2.send_data(1, body, end_stream=True)
    told: dict[str, str] = {}
    with socket.create_connection((host, int(port)), scaled(60)) as connection:
        connection.sendall(http2.data_to_send())
        while "grpc-status" not in told:
            received = connection.recv(65536)
            assert received
            for event in http2.receive_data(received):
                if isinstance(event, (h2.events.ResponseReceived, h2.events.TrailersReceived)):
                    told.update((name.decode(), value.decode()) for name, value in event.headers)
    return told


def test_deadlines_and_frames_that_are_wrong(server: Shoald) -> None:
    def status(body: bytes = bytes(5), **fields: str) -> int:
        return int(over_http2(server, "/qdrant.Collections/List", body, **fields)["grpc-status"])

    assert [status(grpc_timeout=t) for t in ("99999999H", "60S", "1n", "5", "S")] == [0, 0, 4, 3, 3]
    assert [status(b""), status(bytes(10)), status(b"\0\0\0\0\1"), status(b"\1\0\0\0\0")] == [3] * 4
    assert status(b"\1\0\0\0\3abc", grpc_encoding="gzip") == 3
    assert status(grpc_encoding="snappy") == 12
    assert status(b"\0" + struct.pack(">I", BODY_MAX + 1)) == 8
    assert [status(long="a" * n, more="a" * n) for n in (35_000, 42_000)] == [0, 8]
    assert over_http2(server, "/collections", b"", content_type="text/plain")[":status"] == "415"


def test_a_tenants_limit_says_when_to_come_again(server: Shoald) -> None:
    server.ok("PUT", "/v1/tenants/ada", {"limits": "all=requests:1/h"}, headers=OPERATOR)
    key = server.ok("POST", "/v1/tenants/ada/keys", {"collections": ["a"]}, headers=OPERATOR)["key"]
    with contextlib.closing(Grpc(server, key)) as ada:
        assert [ada.call("Collections/List")[0] for _ in range(2)] == ["OK", "RESOURCE_EXHAUSTED"]
        assert 0 < int(ada.trailers["retry-after"]) <= 3600 and "ratelimit" in ada.trailers


def test_tls_is_that_of_https_and_nng_stays_plain(tmp_path: pathlib.Path) -> None:
    with (Shoald(tmp_path / "data", args=CERTIFICATE) as server,
          contextlib.closing(Grpc(server, ca=TLS / "ca.pem")) as secure,
          contextlib.closing(Grpc(server)) as plain):
        secure.ok("Collections/Create", f"{C} vectors_config {{ params_map {{ }} }}")
        secure.ok("Points/Upsert", f"{C} points {{ id {{ num: 1 }} vectors {{ vectors {{ }} }} }}")
        secure.ok("Points/SetPayload", with_text(900_000))
        (point,) = secure.ok("Points/Get", GET_PAYLOAD).result
        assert len(point.payload["text"].string_value) == 900_000
        assert plain.call("Collections/List")[0] == "PERMISSION_DENIED" and "TLS" in plain.details
        over_nng = Requester(server.nng, scaled(30))
        assert over_nng.ask(frame(KINDS["call"], ["GET /collections", "", "", ""]))[0] == 0


@pytest.mark.parametrize("key", [None, KEY])
def test_a_port_with_mutual_tls_lets_grpc_in_only_by_a_key(tmp_path: pathlib.Path,
                                                           key: str | None) -> None:
    args = [*CERTIFICATE, "--tls-ca", TLS / "ca.pem", *(["--api-key", key] if key else [])]
    with (Shoald(tmp_path / "data", args=args,
                 tls=ssl.create_default_context(cafile=TLS / "ca.pem")) as server,
          contextlib.closing(Grpc(server, KEY, ca=TLS / "ca.pem")) as db):
        assert db.call("Collections/List")[0] == ("OK" if key else "PERMISSION_DENIED")
        assert db.call("Collections/List", metadata=[])[0] == (
            "UNAUTHENTICATED" if key else "PERMISSION_DENIED")


def test_it_can_be_turned_off(tmp_path: pathlib.Path) -> None:
    with (Shoald(tmp_path / "data", args=["--grpc", "false"]) as server,
          contextlib.closing(Grpc(server)) as db):
        assert db.call("Collections/List")[0] == "UNAVAILABLE"


def test_connections_count_with_those_of_http(tmp_path: pathlib.Path) -> None:
    with (Shoald(tmp_path / "data", args=["--connections", 2]) as server,
          contextlib.ExitStack() as opened):
        three = [opened.enter_context(contextlib.closing(Grpc(server))) for _ in range(3)]
        assert [db.call("Collections/List")[0] for db in three] == ["OK", "OK", "UNAVAILABLE"]


def test_a_server_that_drains_says_so_and_still_answers(tmp_path: pathlib.Path) -> None:
    with (Shoald(tmp_path / "data", args=["--drain", "60s"]) as server,
          contextlib.closing(Grpc(server)) as db):
        assert db.send(HEALTH, b"") == ("OK", SERVING)
        server.process.terminate()
        until(lambda: db.send(HEALTH, b"") == ("OK", NOT_SERVING), [server])
        db.ok("Collections/List")
        server.kill()


def test_a_server_ends_with_open_connections(tmp_path: pathlib.Path) -> None:
    with Shoald(tmp_path / "data") as server, contextlib.closing(Grpc(server)) as db:
        db.ok("Collections/List")
        host, port = server.nng.split("://")[1].split(":")
        with socket.create_connection((host, int(port))) as stalled:
            stalled.sendall(b"PRI * HTTP/2.0")
            assert stalled.recv(1)
            assert server.stop()[0] == 0
