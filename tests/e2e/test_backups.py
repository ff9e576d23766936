"""Backups in a store: what is sent, what comes back, and what is left when one fails half-way."""

import contextlib
import pathlib
import re
import subprocess
import threading
import time

import pytest
from disk import contents
from s3 import Bucket
from shoald import BIN, Shoald, scaled

POINTS = 3000


def shoal(server, *words):
    run = subprocess.run([BIN / "shoal", "--url", f"shoal://{server.nng[6:]}", *words],
                         capture_output=True, text=True, timeout=scaled(120), check=False)
    assert run.returncode == 0, run.stderr
    return run.stdout


def fill(server, name, begin=0, end=POINTS):
    if begin == 0:
        server.ok("PUT", f"/collections/{name}", {"vectors": {"size": 64, "distance": "Dot"}})
    for at in range(begin, end, 500):
        server.ok("PUT", f"/collections/{name}/points?wait=true", {
            "points": [{"id": i, "vector": [(i * 7 + k * k) % 101 for k in range(64)],
                        "payload": {"n": i}} for i in range(at, min(at + 500, end))]})
    server.ok("POST", f"/v1/collections/{name}/optimize")


def count(server, name):
    return server.ok("POST", f"/collections/{name}/points/count", {"exact": True})["count"]


@pytest.fixture(params=["directory", "s3"])
def store(request, tmp_path):
    """The options and variables of a server with this kind of store, and what is in it."""
    if request.param == "directory":
        place = tmp_path / "elsewhere"
        yield (["--backup-to", str(place)], {},
               lambda: {str(path): len(content) for path, content in contents(place)
                        if path != place / "gateways/store"})
        return
    with Bucket() as bucket:
        yield (["--backup-to", "s3://bucket/some/prefix"], bucket.environment(),
               lambda: {name: len(body) for name, body in bucket.objects.items()})


def test_a_lost_machine_comes_back_from_its_backup(tmp_path, store):
    options, env, objects = store
    with Shoald(tmp_path / "a", args=options, env=env) as server:
        fill(server, "books")
        fill(server, "notes", 0, 100)
        first = server.ok("POST", "/v1/snapshots")
        assert first["collections"] == ["books", "notes"] and first["whole"]
        assert first["sent_bytes"] == first["bytes"]
        again = server.ok("POST", "/v1/snapshots", {"collection": "books"})
        assert again["collections"] == ["books"]
        assert again["sent_bytes"] < first["bytes"] / 2  # the segments are there already
    with Shoald(tmp_path / "b", args=options, env=env) as server:
        listed = shoal(server, "snapshot", "list").splitlines()
        assert [line.split()[0] for line in listed] == [first["name"], again["name"]]
        shoal(server, "snapshot", "restore", first["name"])
        assert (count(server, "books"), count(server, "notes")) == (POINTS, 100)
        fill(server, "books", POINTS, POINTS + 100)
        fill(server, "notes", 100, 200)
        shoal(server, "snapshot", "restore", again["name"], "books")
        assert (count(server, "books"), count(server, "notes")) == (POINTS, 200)
        shoal(server, "snapshot", "restore", "latest", "notes")  # is not in the very latest
        assert count(server, "notes") == 100
        fill(server, "notes", 100, 200)
        shoal(server, "snapshot", "restore", "latest")  # of all
        assert count(server, "notes") == 100
        shoal(server, "snapshot", "delete", first["name"])
        assert server.ok("GET", "/v1/snapshots")[0]["name"] == again["name"]
        assert sum(objects().values()) < again["bytes"] * 1.1  # the parts of the other one went
        shoal(server, "snapshot", "restore", "latest")
        assert count(server, "books") == POINTS
        shoal(server, "snapshot", "delete", again["name"])
        assert [pathlib.Path(name).name for name in objects()] == ["index.json"]


def test_a_backup_that_fails_half_way_is_removed_by_the_next(tmp_path):
    with Bucket() as bucket, Shoald(tmp_path / "a", args=["--backup-to", "s3://bucket"],
                                    env=bucket.environment()) as server:
        fill(server, "books")
        tries = []

        def refuse(method, path):
            if method == "PUT" and "/parts/" in path:
                tries.append(path)
                if len(tries) > 3:
                    return 403, "AccessDenied"
                return 503 if len(tries) == 1 else None
            return None

        bucket.fail = refuse
        status, answer = server.call("POST", "/v1/snapshots")
        assert status == 500 and "s3:PutObject" in answer["status"]["error"]
        assert tries[0] == tries[1]  # a server that has no time is asked again
        left, = server.ok("GET", "/v1/snapshots")
        assert (left["whole"], left["state"], left["latest"]) == (False, "unfinished", False)
        assert server.call("POST", "/v1/snapshots/latest/restore")[0] == 404
        assert server.call("POST", f"/v1/snapshots/{left['name']}/restore")[0] == 404
        bucket.fail = lambda method, path: None
        made = server.ok("POST", "/v1/snapshots")
        assert [b["name"] for b in server.ok("GET", "/v1/snapshots")] == [made["name"]]
        assert sum("/backups/" in name for name in bucket.objects) == 1  # of its one collection

        part = max((n for n in bucket.objects if "/parts/" in n),
                   key=lambda n: len(bucket.objects[n]))
        bucket.objects[part] = bucket.objects[part][:-1] + b"?"
        status, answer = server.call("POST", f"/v1/snapshots/{made['name']}/restore")
        assert status == 500 and part.rsplit("/", 1)[1] in answer["status"]["error"]
        assert count(server, "books") == POINTS


def test_backups_are_made_on_schedule_and_the_oldest_go(tmp_path):
    with Shoald(tmp_path / "a", args=["--backup-every", "500ms", "--backup-keep", "2"]) as server:
        server.ok("PUT", "/collections/c", {"vectors": {"size": 2, "distance": "Dot"}})
        by_hand = server.ok("POST", "/v1/snapshots")["name"]
        seen = {}
        deadline = time.monotonic() + scaled(60)
        while len(seen) < 5:
            assert time.monotonic() < deadline, server.tail()
            listed = [b for b in server.ok("GET", "/v1/snapshots") if b["scheduled"]]
            assert len(listed) <= 4  # one that is being made, and one that is being removed
            seen.update({b["name"]: b for b in listed})
            time.sleep(0.05)  # polls what the server does by itself
        assert by_hand in [b["name"] for b in server.ok("GET", "/v1/snapshots")]
        assert "shoal_backup_timestamp_seconds 1" in server.call("GET", "/metrics")[1]
    assert (tmp_path / "a" / "backups" / "index.json").is_file()


def test_one_process_of_a_cluster_makes_the_backup_that_is_due(tmp_path):
    """One begins it and is killed half-way; then another one makes it."""
    begun, goes_on = threading.Event(), threading.Event()

    def hold(method, path):
        if method == "PUT" and "/parts/" in path:
            begun.set()
            goes_on.wait(scaled(60))

    with Bucket() as bucket, contextlib.ExitStack() as running:
        def gateway(name, **more):
            args = ["--backup-to", "s3://bucket", *more.pop("args", [])]
            return Shoald(tmp_path / name, name=name, args=args, env=bucket.environment(), **more)

        a = running.enter_context(gateway("a"))
        a.ok("PUT", "/collections/c", {"vectors": {"size": 2, "distance": "Dot"}})
        bucket.fail = hold
        b, c = (gateway(name, roles="gateway", join=a.nng, args=["--backup-every", "1h"])
                for name in "bc")
        running.callback(b.kill)
        b.start()
        assert begun.wait(scaled(60)), b.tail()
        running.enter_context(c)
        status, answer = a.call("POST", "/v1/snapshots?timeout=1")
        # If a's own check of the store waits for the turn already, the request waits behind it.
        holders = "another process still works", "another backup is still being made"
        assert status == 408 and any(h in answer["status"]["error"] for h in holders), answer
        left, = a.ok("GET", "/v1/snapshots")
        assert left["scheduled"] and not left["whole"]
        b.kill()
        goes_on.set()
        deadline = time.monotonic() + scaled(60)
        while not any(made["whole"] for made in a.ok("GET", "/v1/snapshots")):
            assert time.monotonic() < deadline, c.tail()
            time.sleep(0.05)  # polls what another process does
        made, = a.ok("GET", "/v1/snapshots")
        assert made["scheduled"] and made["name"] != left["name"]


@pytest.mark.parametrize(("place", "said"), [
    ("elsewhere", "/DIR or s3://"), ("file://x", "file:///DIR"),
    ("s3://bucket", "AWS_ACCESS_KEY_ID"), ("s3://", "s3://BUCKET/PREFIX")])
def test_a_place_that_is_none_is_refused_at_the_start(tmp_path, place, said):
    run = subprocess.run([BIN / "shoald", "--data", tmp_path / "d", "--http", "127.0.0.1:0",
                          "--nng", "tcp://127.0.0.1:0", "--backup-to", place],
                         capture_output=True, text=True, timeout=scaled(60), check=False)
    assert run.returncode == 2 and said in run.stderr


def test_the_service_may_write_where_its_configuration_suggests_and_outlives_a_model():
    packaging = pathlib.Path(__file__).parents[2] / "packaging"
    unit = dict(re.findall(r"^(\w+)=(.*)$", (packaging / "systemd/shoald.service").read_text(),
                           re.MULTILINE))
    place, = re.findall(r"^#backup-to = (.*)$", (packaging / "debian/shoald.conf").read_text(),
                        re.MULTILINE)
    assert f"-{place}" in unit["ReadWritePaths"].split()  # with "-", it need not exist
    assert unit["EnvironmentFile"] == "-/etc/shoal/shoald.env"
    assert unit["OOMPolicy"] == "continue"
