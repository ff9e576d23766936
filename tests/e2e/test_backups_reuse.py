"""A backup reads and writes only what has changed since the last one, and still restores whole."""

import json
import pathlib
import random
import shutil
import struct

import pytest
from disk import contents
from shoald import Shoald

POINTS, DIM = 4000, 64
PATH = "/collections/c"


def vector(i):
    chance = random.Random(i)
    return [chance.uniform(-1, 1) for _ in range(DIM)]


def put(server, ids, text="first"):
    points = [{"id": i, "vector": vector(i), "payload": {"text": f"{text}-{i}-"}} for i in ids]
    server.ok("PUT", f"{PATH}/points?wait=true", {"points": points})


def texts(server):
    points = server.ok("POST", f"{PATH}/points/scroll", {"limit": 2 * POINTS})["points"]
    return {point["id"]: point["payload"]["text"] for point in points}


def written(server):
    counts = pathlib.Path(f"/proc/{server.process.pid}/io").read_text().split()
    return int(counts[counts.index("wchar:") + 1])


def back_up(server):
    """Returns the backup, with the share of its bytes that the server wrote to make it."""
    before = written(server)
    made = server.ok("POST", "/v1/snapshots")
    assert made["whole"] and made["collections"] == ["c"]
    return {**made, "share": (written(server) - before) / made["bytes"]}


@pytest.fixture
def store(tmp_path):
    return tmp_path / "store"


@pytest.fixture
def server(tmp_path, store):
    """It has made a first backup."""
    with Shoald(tmp_path / "data", args=["--backup-to", str(store)]) as running:
        running.ok("PUT", PATH, {"vectors": {"size": DIM, "distance": "Dot"}, "shard_number": 2})
        put(running, range(POINTS))
        running.ok("POST", "/v1/collections/c/optimize")
        assert back_up(running)["share"] > 2
        yield running


def expect_restored(server, made, tmp_path, store):
    """On another machine, with no other backup left."""
    expected = texts(server)
    for other in server.ok("GET", "/v1/snapshots"):
        if other["name"] != made["name"]:
            server.ok("DELETE", f"/v1/snapshots/{other['name']}")
    with Shoald(tmp_path / "other", args=["--backup-to", str(store)]) as other:
        other.ok("POST", f"/v1/snapshots/{made['name']}/restore")
        assert texts(other) == expected
        assert other.ok("POST", "/v1/collections/c/verify") is True


def test_an_unchanged_one_writes_next_to_nothing_also_after_a_restart(server, tmp_path, store):
    assert back_up(server)["share"] < 0.05
    server.stop()
    server.start()
    made = back_up(server)
    assert made["share"] < 0.05
    expect_restored(server, made, tmp_path, store)


def test_a_changed_shard_gives_its_state_and_no_segment(server, tmp_path, store):
    put(server, [7], "second")
    made = back_up(server)
    assert 0.05 < made["share"] < 0.6
    expect_restored(server, made, tmp_path, store)


def test_parts_that_the_store_has_lost_are_sent_again(server, tmp_path, store):
    max((path for path in store.glob("parts/*/*")), key=lambda path: path.stat().st_size).unlink()
    made = back_up(server)
    assert "reads a whole collection again" in server.tail()
    expect_restored(server, made, tmp_path, store)


def test_a_damaged_list_of_parts_does_not_pass_into_the_next_backup(server, tmp_path, store):
    path, = store.glob("backups/*/0.json")
    listed = json.loads(path.read_text())
    listed["members"][0]["xxh3"] ^= 1
    path.write_text(json.dumps(listed))
    expect_restored(server, back_up(server), tmp_path, store)


def test_an_older_disk_that_comes_to_the_same_index_is_saved_anew(server, tmp_path, store):
    server.stop()
    shutil.copytree(server.data, tmp_path / "older")
    server.start()
    put(server, [7], "lost")
    back_up(server)
    server.stop()
    shutil.rmtree(server.data)
    shutil.copytree(tmp_path / "older", server.data)
    server.start()
    put(server, [7], "kept")
    expect_restored(server, back_up(server), tmp_path, store)


def test_one_after_an_erasure_has_nothing_that_was_erased(server, tmp_path, store):
    def has_vector():
        return any(struct.pack(f"<{DIM}f", *vector(7)) in data for _, data in contents(store))

    server.ok("POST", f"{PATH}/points/delete?wait=true", {"points": [7]})
    back_up(server)
    assert has_vector()
    server.ok("POST", "/v1/collections/c/optimize")
    expect_restored(server, back_up(server), tmp_path, store)
    assert not has_vector()
    assert not any(b"first-7-" in data for _, data in contents(store))


def test_a_segment_that_goes_bad_is_not_read_and_a_check_still_finds_it(server, tmp_path, store):
    bits = struct.pack(f"<{DIM}f", *vector(200))
    path, = (p for p in server.data.glob("shards/*/segments/*.mdb") if bits in p.read_bytes())
    with path.open("r+b") as file:
        file.seek(path.read_bytes().index(bits))
        file.write(bytes(4))
    expect_restored(server, back_up(server), tmp_path, store)
    assert server.call("POST", "/v1/collections/c/verify")[0] == 500
