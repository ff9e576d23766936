"""Collections that sleep in the store: what wakes them, and that nothing acknowledged is lost."""

import concurrent.futures
import contextlib
import subprocess
import threading
import time

import pytest
from s3 import Bucket
from shoald import BIN, Shoald, processes, rounds, scaled, until, wait_for_copies

VECTORS = {"vectors": {"size": 2, "distance": "Dot"}}


def write(server, name, *ids):
    server.ok("PUT", f"/collections/{name}/points?wait=true",
              {"points": [{"id": i, "vector": [i, 1], "payload": {"n": i}} for i in ids]})


def make(server, name, **settings):
    server.ok("PUT", f"/collections/{name}", {**VECTORS, **settings})
    write(server, name, *range(5))


def count(server, name):
    return server.ok("POST", f"/collections/{name}/points/count?consistency=majority", {})["count"]


def sleep(server, name):
    return server.call("POST", f"/v1/collections/{name}/sleep")


def sleeping(server):
    return {c["name"]: c["points"] for c in server.ok("GET", "/v1/status")["collections"]
            if c.get("asleep")}


def asleep(server, name, **settings):
    make(server, name, **settings)
    assert sleep(server, name)[0] == 200
    assert sleeping(server)[name] == 5


def objects(bucket):
    return sorted(name for name in list(bucket.objects) if "/sleeping/" in name)


@pytest.fixture(scope="module")
def bucket():
    with Bucket() as running:
        yield running


@pytest.fixture(scope="module")
def shared(tmp_path_factory, bucket):
    with Shoald(tmp_path_factory.mktemp("sleep") / "a", args=["--backup-to", "s3://bucket/p"],
                env=bucket.environment()) as running:
        yield running


@pytest.fixture
def server(shared, bucket):
    """Whatever a test has done, its objects leave the store with its collections."""
    yield shared
    bucket.fail = lambda method, path: None
    for c in shared.ok("GET", "/collections")["collections"]:
        shared.ok("DELETE", f"/collections/{c['name']}")
    until(lambda: not objects(bucket), [shared])


@contextlib.contextmanager
def held(bucket, method, work):
    """Runs the block while `work` waits for its first such request for a part; gives its future."""
    asked, go_on = threading.Event(), threading.Event()

    def hold(seen, path):
        if seen == method and "/sleeping/" in path and "json" not in path and not go_on.is_set():
            asked.set()
            go_on.wait()
            return 503  # A process that was killed meanwhile leaves no late object.
        return None

    bucket.fail = hold
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        try:
            future = pool.submit(work)
            until(asked.is_set)
            yield future
        finally:
            go_on.set()


def test_listing_does_not_wake_it_nor_does_a_search_but_a_write_does(server):
    make(server, "c", shard_number=2)
    server.ok("PUT", "/collections/c/index?wait=true",
              {"field_name": "n", "field_schema": "integer"})
    server.ok("POST", "/collections/aliases",
              {"actions": [{"create_alias": {"collection_name": "c", "alias_name": "other"}}]})
    subprocess.run([BIN / "shoal", "--url", f"shoal://{server.nng[6:]}", "collection", "sleep",
                    "other"], timeout=scaled(60), check=True)
    assert server.ok("GET", "/collections")["collections"] == [{"name": "c"}]
    assert server.ok("GET", "/collections/c/exists")["exists"]
    for path in ("/collections/c/aliases", "/collections/c/cluster", "/v1/cluster", "/v1/models",
                 "/metrics?per_collection=true",
                 *(f"/telemetry?details_level={n}" for n in range(5))):
        server.ok("GET", path)
    assert server.call("PUT", "/collections/c", VECTORS)[0] == 409
    assert sleep(server, "c")[0] == 200
    assert sleep(server, "none")[0] == 404
    assert sleeping(server) == {"c": 5}
    until(lambda: "shoal_collections_sleeping 1" in server.ok("GET", "/metrics"), [server])
    found = server.ok("POST", "/collections/other/points/query", {"query": [1, 0], "limit": 2})
    assert [p["id"] for p in found["points"]] == [4, 3]
    assert list(server.ok("GET", "/collections/c")["payload_schema"]) == ["n"]
    assert sleeping(server) == {"c": 5}
    write(server, "other", 5)
    assert sleeping(server) == {}
    assert list(server.ok("GET", "/collections/c")["payload_schema"]) == ["n"]


def test_many_requests_share_one_restore(server):
    asleep(server, "c")
    before = server.times_logged("a collection woke")
    with concurrent.futures.ThreadPoolExecutor(12) as pool:
        list(pool.map(lambda i: write(server, "c", i), range(5, 17)))
    assert count(server, "c") == 17
    assert server.times_logged("a collection woke") == before + 1


def test_a_write_keeps_it_awake(server, bucket):
    make(server, "c")
    with held(bucket, "PUT", lambda: sleep(server, "c")) as falling:
        write(server, "c", 5)
    assert falling.result()[0] == 409
    assert sleeping(server) == {}
    assert count(server, "c") == 6


def test_a_kill_while_it_falls_asleep_sleeps_or_wakes(server, bucket):
    make(server, "c")
    with held(bucket, "PUT", lambda: sleep(server, "c")):
        server.kill()
    server.start()
    write(server, "c", 5)
    assert sleep(server, "c")[0] == 200
    server.kill()
    server.start()
    until(lambda: not list(server.data.glob("shards/*/closed")), [server])
    with held(bucket, "GET", lambda: server.ok("POST", "/v1/collections/c/wake")):
        server.kill()
    server.start()
    assert count(server, "c") == 6


def test_a_store_that_refuses_or_lies(server, bucket):
    asleep(server, "old")
    make(server, "c")
    bucket.fail = lambda method, path: (403, "AccessDenied") if method != "DELETE" else None
    assert sleep(server, "c")[0] != 200
    status, answer = server.call("POST", "/v1/collections/old/wake")
    assert status == 503 and "cannot wake" in answer["status"]["error"]

    def spoil(method, path):
        if method == "GET" and "json" not in path and path in bucket.objects:
            bucket.objects[path] = b"other bytes"

    bucket.fail = spoil
    assert sleep(server, "c")[0] == 500
    bucket.fail = lambda method, path: None
    write(server, "c", 5)
    assert sleeping(server) == {"old": 5}
    until(lambda: server.call("POST", "/v1/collections/old/wake")[0] == 200, [server])
    assert (count(server, "old"), count(server, "c")) == (5, 6)


def test_a_store_that_hangs_holds_up_only_those_who_need_it(server, bucket):
    asleep(server, "c")
    make(server, "awake")
    with concurrent.futures.ThreadPoolExecutor(40) as pool:
        with held(bucket, "GET", lambda: count(server, "c")) as first:
            others = [pool.submit(server.call, "GET", "/collections/c") for _ in range(40)]
            until(lambda: sum(f.done() for f in others) >= 36, [server])
            assert all("store is slow" in f.result()[1]["status"]["error"]
                       for f in others if f.done())
            write(server, "awake", 5)
            server.ok("POST", "/v1/collections/awake/optimize")  # It needs a slow thread too.
        assert 200 in {f.result()[0] for f in others} and first.done()


def test_a_read_of_a_store_that_hangs_ends_with_its_timeout(server, bucket):
    asleep(server, "c")
    with held(bucket, "GET", lambda: server.call("POST", "/collections/c/points/count?timeout=1",
                                                 {})) as reading:
        assert reading.result()[0] == 503
    assert count(server, "c") == 5


def test_lost_and_damaged_objects_are_named_and_a_backup_mends_them(tmp_path):
    store = tmp_path / "store"
    with Shoald(tmp_path / "a", args=["--backup-to", store]) as server:
        asleep(server, "damaged")
        damaged = max(store.glob("sleeping/*"), key=lambda path: path.stat().st_size)
        asleep(server, "lost")
        first = server.ok("POST", "/v1/snapshots")
        assert first["collections"] == ["damaged", "lost"]
        server.ok("DELETE", f"/v1/snapshots/{first['name']}")
        server.ok("POST", "/v1/snapshots")  # It reads all objects that the removal has left.
        assert sleeping(server) == {"damaged": 5, "lost": 5}
        server.end()  # Its scrub would repair what is only half damaged.
        sound = damaged.read_bytes()
        damaged.write_bytes(b"other bytes")
        twin, = store.glob(f"parts/*/{damaged.suffix[1:]}")  # It would repair the snapshot.
        twin.unlink()
        twins = {}
        for path in store.glob("sleeping/*"):
            if path.name[:16] != damaged.name[:16]:
                if path.read_bytes().startswith(b"SHOALSC1"):  # Reads begin with this part.
                    root, = store.glob(f"parts/*/{path.suffix[1:]}")
                    twins[root] = root.read_bytes()
                    root.unlink()
                path.unlink()
        server.start()
        for name, text in (("damaged", "is damaged"), ("lost", "has lost")):
            status, answer = server.call("POST", f"/collections/{name}/points/scroll",
                                         {"with_vector": True})
            assert status == 500 and text in answer["status"]["error"]
        told = server.ok("GET", "/v1/status")
        assert {c["status"] for c in told["collections"]} == {"red"}
        assert told["backups"][0]["state"] == "failed"
        make(server, "sound")
        twin.write_bytes(sound)
        made = server.ok("POST", "/v1/snapshots", {"partial": True})
        assert [(m["name"], bool(m["kept"])) for m in made["missing"]] == [("lost", True)]
        assert sorted(made["collections"]) == ["damaged", "lost", "sound"]
        for path, content in twins.items():
            path.write_bytes(content)
        server.ok("POST", "/v1/snapshots/latest/restore")
        assert sleeping(server) == {"damaged": 5, "lost": 5}
        assert (count(server, "damaged"), count(server, "lost")) == (5, 5)


def test_all_go_back_to_sleep_when_a_backup_replaces_lost_sleepers(tmp_path):
    store = tmp_path / "store"
    with Shoald(tmp_path / "a", args=["--backup-to", store]) as server:
        for name in "abc":
            asleep(server, name)
        server.ok("POST", "/v1/snapshots")
        server.end()
        for path in store.glob("sleeping/*"):
            path.unlink()
        server.start().ok("POST", "/v1/snapshots/latest/restore")
        assert sleeping(server) == {"a": 5, "b": 5, "c": 5}


def test_it_does_not_sleep_outside_its_zones(tmp_path):
    store = tmp_path / "store"
    with Shoald(tmp_path / "a", args=["--zone", "home", "--backup-to", store]) as server:
        make(server, "c", zones=["home"])
        status, answer = sleep(server, "c")
        assert status == 403 and "--backup-zone" in answer["status"]["error"]
        assert not list(store.glob("sleeping/*"))
        server.end()
        server.command += ["--backup-zone", "home"]
        assert sleep(server.start(), "c")[0] == 200
        assert server.ok("GET", "/collections/c")["config"]["zones"] == ["home"]
        with Shoald(tmp_path / "out", name="out", roles="gateway", join=server.nng,
                    args=["--backup-to", store, "--backup-zone", "home"]) as outside:
            assert outside.call("POST", "/collections/c/points/scroll", {})[0] == 403


def test_it_needs_a_store(tmp_path):
    run = subprocess.run(Shoald(tmp_path / "a", args=["--sleep-after", "1h"]).command,
                         capture_output=True, text=True, timeout=scaled(60), check=False)
    assert run.returncode == 2 and "needs a store" in run.stderr


def test_only_the_idle_one_falls_asleep(tmp_path):
    args = ["--backup-to", tmp_path / "store", "--sleep-after", f"{scaled(1000)}ms"]
    with Shoald(tmp_path / "a", args=args) as server:
        used = [time.monotonic()]
        make(server, "busy")
        make(server, "idle")

        def use_and_look():
            used.append(time.monotonic())
            return count(server, "busy") and "idle" in sleeping(server)

        until(use_and_look, [server])
        has_slept = server.times_logged('fell asleep" collection=busy') > 0
        used += [time.monotonic()] * 2
        # A machine that stalls the test may leave the busy one idle too.
        longest = max(b - a for a, b in zip(used, used[2:], strict=False))
        assert not has_slept or longest >= scaled(1)


def test_a_cluster_loses_no_write(tmp_path):
    with processes(tmp_path, 3, "--backup-to", tmp_path / "store") as nodes:
        wait_for_copies(nodes)
        make(nodes[0], "c", replication_factor=3)
        total = 5
        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            for i in range(rounds(2, 40)):
                until(lambda at=i: sleep(nodes[at % 3], "c")[0] == 200, nodes)
                list(pool.map(write, nodes, "ccc", range(total, total + 3)))  # All wake it.
                falling = pool.submit(sleep, nodes[i % 3], "c")
                total += 3
                while not falling.done():
                    write(nodes[total % 3], "c", total)
                    total += 1
                assert falling.result()[0] in (200, 409)
        until(lambda: sleep(nodes[0], "c")[0] == 200, nodes)
        nodes[2].end()
        write(nodes[1], "c", total)
        assert count(nodes[0], "c") == total + 1
        assert nodes[1].ok("GET", "/collections/c/cluster")["remote_shards"]
