"""Several operations in one request leave what they would leave one by one, in fewer commits."""

import os
import random

import pytest
from shoald import Shoald, layouts

SEED = int(os.environ["SHOAL_TEST_SEED"])
POINTS = 12


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    print(f"seed {SEED} (repeat with SHOAL_TEST_SEED={SEED})")
    with Shoald(tmp_path_factory.mktemp("batch") / "data") as running:
        yield running


def create(server, name, shards=1):
    path = f"/collections/{name}"
    server.ok("PUT", path, {"vectors": {"a": {"size": 2, "distance": "Dot"},
                                        "b": {"size": 2, "distance": "Dot"}},
                            "shard_number": shards})
    return path


def points(ids):
    return [{"id": i, "vector": {"a": [i, 1], "b": [1, i]}, "payload": {"i": i}} for i in ids]


def everything(server, path):
    return server.ok("POST", f"{path}/points/scroll", {"limit": 1000, "with_vector": True})


def draw(r, n):
    """An operation on a point or two that are there. Often on those of the one before."""
    ids = r.sample(range(POINTS), r.choice([1, 1, 1, 2]))
    kind = r.choice(["upsert", "set_payload", "set_payload", "overwrite_payload", "delete_payload",
                     "clear_payload", "update_vectors", "delete_vectors", "by filter"])
    if kind == "upsert":
        return {kind: {"points": [{**p, "payload": {"n": n}} for p in points(ids)]}}
    if kind in ("set_payload", "overwrite_payload"):
        return {kind: {"payload": {r.choice("xyz"): n}, "points": ids}}
    if kind == "delete_payload":
        return {kind: {"keys": [r.choice("xyz")], "points": ids}}
    if kind == "update_vectors":
        return {kind: {"points": [{"id": i, "vector": {r.choice("ab"): [n, n]}} for i in ids]}}
    if kind == "delete_vectors":
        return {kind: {"vector": [r.choice("ab")], "points": ids}}
    if kind == "by filter":
        some = {"must": [{"key": r.choice("xyz"), "range": {"gte": n / 2}}]}
        return {"set_payload": {"payload": {"f": n}, "filter": some}}
    return {kind: {"points": ids}}


@pytest.mark.parametrize("shards", layouts(1, 3))
def test_a_batch_leaves_what_its_operations_leave(server, shards):
    r = random.Random(f"{SEED}{shards}")
    one, all_at_once = (create(server, f"{n}{shards}", shards) for n in ("one", "all"))
    for path in (one, all_at_once):
        server.ok("PUT", f"{path}/points?wait=true", {"points": points(range(POINTS))})
    for _ in range(10):
        operations = [draw(r, n) for n in range(r.choice([2, 10, 40]))]
        for operation in operations:
            server.ok("POST", f"{one}/points/batch?wait=true", {"operations": [operation]})
        done = server.ok("POST", f"{all_at_once}/points/batch?wait=true",
                         {"operations": operations})
        assert [d["status"] for d in done] == ["completed"] * len(operations)
        assert everything(server, all_at_once) == everything(server, one), operations


def test_a_batch_of_thousands(server):
    path, many = create(server, "many"), 3000
    server.ok("PUT", f"{path}/points?wait=true", {"points": points(range(many))})
    operations = [{"set_payload": {"payload": {"x": i}, "points": [i]}} for i in range(many)]
    done = server.ok("POST", f"{path}/points/batch?wait=true", {"operations": operations})
    assert len(done) == many
    assert all(p["payload"] == {"i": p["id"], "x": p["id"]}
               for p in server.ok("POST", f"{path}/points/scroll", {"limit": many})["points"])
    searches = [{"query": [1, 0], "using": "b", "limit": 1, "with_payload": True,
                 "filter": {"must": [{"has_id": [i]}]}} for i in range(many)]
    found = server.ok("POST", f"{path}/points/query/batch", {"searches": searches})
    assert [f["points"][0]["payload"]["x"] for f in found] == list(range(many))


def test_nothing_is_written_behind_what_fails(server):
    path = create(server, "fails")
    server.ok("PUT", f"{path}/points?wait=true", {"points": points(range(POINTS))})
    operations = [{"set_payload": {"payload": {"x": 1}, "points": [i]}} for i in (3, 4, 99, 5, 6)]
    status, answer = server.call("POST", f"{path}/points/batch?wait=true",
                                 {"operations": operations})
    assert status == 404
    assert "operations[2], after those before it were applied" in answer["status"]["error"]
    changed = [p["id"] for p in everything(server, path)["points"] if "x" in p["payload"]]
    assert changed == [3, 4]


def commits(server, name):
    """Each batch that a shard applies is one commit, and waits for the disk once."""
    return sum(float(line.split()[-1]) for line in server.ok("GET", "/metrics").splitlines()
               if line.startswith("shoal_shard_apply_seconds_count{") and f'"{name}"' in line)


def test_a_batch_does_not_wait_for_the_disk_with_each_operation(server):
    path, many = create(server, "fast"), 400
    server.ok("PUT", f"{path}/points?wait=true", {"points": points(range(many))})
    operations = [{"set_payload": {"payload": {"x": 1}, "points": [i]}} for i in range(many)]
    before = commits(server, "fast")
    for operation in operations:
        server.ok("POST", f"{path}/points/batch?wait=true", {"operations": [operation]})
    one_by_one = commits(server, "fast") - before
    server.ok("POST", f"{path}/points/batch?wait=true", {"operations": operations})
    together = commits(server, "fast") - before - one_by_one
    assert together < one_by_one / 5
