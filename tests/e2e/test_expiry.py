"""Points with `_expires_at` vanish from reads, are deleted, and leave the disks."""

import datetime
import time

import pytest
from disk import holders
from machine_faults import DAY_S, needs_machine, on_machines
from shoald import Shoald, until

PAST = "2001-01-01T00:00:00Z"


def in_seconds(seconds):
    return datetime.datetime.fromtimestamp(time.time() + seconds, datetime.UTC).isoformat()


def create(node, name, **settings):
    node.ok("PUT", f"/collections/{name}", {"vectors": {"size": 2, "distance": "Dot"}, **settings})


def put(node, name, payloads, **more):
    points = [{"id": id, "vector": [1, id], "payload": p} for id, p in payloads.items()]
    return node.call("PUT", f"/collections/{name}/points?wait=true", {"points": points, **more})


def ids(node, name):
    """All kinds of reads agree on them."""
    path = f"/collections/{name}/points"
    listed = [p["id"] for p in node.ok("POST", f"{path}/scroll", {})["points"]]
    found = node.ok("POST", f"{path}/query", {"query": [0, -1]})["points"]
    assert [p["id"] for p in found] == listed
    assert [p["id"] for p in node.ok("POST", path, {"ids": list(range(10))})] == listed
    assert node.ok("POST", f"{path}/count", {})["count"] == len(listed)
    return listed


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with Shoald(tmp_path_factory.mktemp("expiry") / "data") as s:
        yield s


def test_a_point_expires_for_reads_and_for_writes(server):
    create(server, "c", shard_number=2)
    path = "/collections/c/points"
    put(server, "c", {1: {}, 2: {"_expires_at": in_seconds(DAY_S)}, 3: {"_expires_at": PAST}})
    assert ids(server, "c") == [1, 2]
    soon = {"payload": {"_expires_at": in_seconds(0.3)}, "points": [2]}
    server.ok("POST", f"{path}/payload?wait=true", soon)
    until(lambda: server.ok("GET", "/collections/c")["points_count"] == 1, [server])
    revival = {"payload": {"_expires_at": None}}
    assert server.call("POST", f"{path}/payload?wait=true", {**revival, "points": [2]})[0] == 404
    server.ok("POST", f"{path}/payload?wait=true", {**revival, "filter": {}})
    assert ids(server, "c") == [1]
    put(server, "c", {2: {}}, update_mode="insert_only")
    assert ids(server, "c") == [1, 2]
    assert server.ok("GET", "/collections/c")["payload_schema"] == {}


@pytest.mark.parametrize("payload", [{"_expires_at": "soon"}, {"_expires_at": 1_900_000_000},
                                     {"_expires_at": [PAST]}, {"_hides": ["a"]}])
def test_what_is_no_time_is_refused(server, payload):
    server.call("PUT", "/collections/wrong", {"vectors": {"size": 2, "distance": "Dot"}})
    (member,) = payload
    path = "/collections/wrong/points/payload"
    for status, reply in (put(server, "wrong", {1: payload}),
                          server.call("POST", path, {"payload": payload, "filter": {}}),
                          server.call("POST", path, {"payload": {"a": 1}, "key": member,
                                                     "filter": {}})):
        assert status == 422 and member in reply["status"]["error"]


def test_a_snapshot_keeps_the_expiry(server):
    create(server, "saved")
    put(server, "saved", {1: {}, 2: {"_expires_at": in_seconds(0.5)}})
    name = server.ok("POST", "/collections/saved/snapshots")["name"]
    location = (server.data / "snapshots/saved" / name).as_uri()
    server.ok("PUT", "/collections/back/snapshots/recover?wait=true", {"location": location})
    until(lambda: server.ok("POST", "/collections/back/points/count", {})["count"] == 1, [server])
    assert ids(server, "back") == [1]


def test_it_leaves_the_disk_by_itself_after_a_restart(tmp_path):
    with Shoald(tmp_path / "data", args=["--erase-within", "2s"]) as server:
        create(server, "c")
        put(server, "c", {1: {"word": "lasting"},
                          2: {"word": "fleeting", "_expires_at": in_seconds(1)}})
        server.kill()
        assert holders(server.data, b"fleeting")
        server.start()
        until(lambda: not holders(server.data, b"fleeting"), [server])
        assert ids(server, "c") == [1]


@needs_machine
def test_replicas_go_by_the_majority_and_an_erasure_takes_all_that_has_expired(tmp_path):
    with on_machines(tmp_path, 3) as nodes:
        a = nodes[0]
        create(a, "c", shard_number=3, replication_factor=3)
        later = {"word": "lasting", "_expires_at": in_seconds(DAY_S)}
        put(a, "c", dict.fromkeys(range(6), later))
        a.machine.set_clock(365 * DAY_S)
        until(lambda: any(kind == "clock_skew" for kind, _ in a.problems()), nodes)
        for word, route in ((b"fleeting", "/v1/collections/c/documents/erase"),
                            (b"passing", "/v1/collections/c/optimize")):
            # The job leaves what has only just expired, since clocks may differ by that much.
            gone = {"word": word.decode(), "_expires_at": in_seconds(-1)}
            put(a, "c", dict.fromkeys(range(6, 10), gone))
            until(lambda w=word: all(holders(n.data, w) for n in nodes), nodes)
            nodes[1].ok("POST", route, {"documents": []} if "erase" in route else None)
            assert not any(holders(n.data, word) for n in nodes)
        assert all(ids(n, "c") == list(range(6)) for n in nodes)
