"""Backups that cannot save everything, stores for zones, and what the status tells of them."""

import json
import time

from s3 import Bucket
from shoald import Shoald, until
from stores import count, health, holds, make, restore, shoal, sleep, sleeping, write

PARTIAL = {"partial": True}


def last(server):
    return [b for b in server.ok("GET", "/v1/snapshots") if b["whole"]][-1]


def test_the_rest_is_saved_and_the_last_good_copy_outlives_pruning(tmp_path):
    store = ["--zone", "home", "--backup-to", tmp_path / "store"]
    schedule = ["--backup-every", "100ms", "--backup-keep", "1"]
    with Shoald(tmp_path / "a", args=store + schedule) as a:
        def await_backups():
            made = a.times_logged("backup made")
            until(lambda: a.times_logged("backup made") >= made + 3, [a])

        make(a, "books", 3)
        make(a, "narrowed", 4)
        await_backups()
        assert health(a)[0]["state"] == "ok"
        a.ok("PATCH", "/collections/narrowed", {"zones": ["home"]})
        make(a, "secret", 5, zones=["home"])
        assert health(a)[0]["missing"] == ["narrowed", "secret"]  # before any backup has tried
        await_backups()
        write(a, "narrowed", [4])
        write(a, "books", [3])
        await_backups()
        assert {m["name"]: bool(m["kept"]) for m in last(a)["missing"]} == {"narrowed": True,
                                                                           "secret": False}
        metrics = a.ok("GET", "/metrics")
        assert "backup_missing_collections 2" in metrics and "backup_healthy 0" in metrics
        assert "incomplete" in shoal(a, "status")[1]
        code, said = shoal(a, "snapshot", "create")
        assert code == 1 and "collection narrowed cannot be saved" in said
        code, said = shoal(a, "snapshot", "create", "--partial")
        assert code == 0 and "could not save secret, and has no copy" in said
    assert holds(tmp_path / "store", "books") and not holds(tmp_path / "store", "secret")
    with Shoald(tmp_path / "b", args=store) as b:
        notes = "\n".join(restore(b)["notes"])
        assert (count(b, "books"), count(b, "narrowed")) == (4, 4)
        assert "earlier copies: narrowed (" in notes and "could not save them: secret" in notes


def test_a_backup_of_nothing_fails_and_the_time_stands_while_one_lacks_a_collection(tmp_path):
    args = ["--zone", "home", "--backup-to", tmp_path / "store", "--backup-every", "24h"]
    with Shoald(tmp_path / "a", args=args) as a:
        def stamp():
            metrics = a.ok("GET", "/metrics")
            return float(metrics.split("\nshoal_backup_timestamp_seconds ")[1].split()[0])

        until(lambda: a.times_logged("backup made"), [a])
        with Shoald(tmp_path / "b", name="b", roles="node", join=a.nng):
            make(a, "spread", 4, shard_number=2, replication_factor=1)
            good = until(lambda: a.call("POST", "/v1/snapshots")[1].get("result"), [a])
            saved = int(time.time())
        until(lambda: time.time() > saved + 1)
        status, reply = a.call("POST", "/v1/snapshots", PARTIAL)
        assert status == 503 and "nothing was saved" in reply["status"]["error"]
        assert last(a)["name"] == good["name"]
        make(a, "books", 1, zones=["home"])
        a.ok("PATCH", "/collections/books", {"zones": []})
        status, reply = a.call("POST", "/v1/snapshots")
        assert status == 503 and "collection spread cannot be saved" in reply["status"]["error"]
        assert a.ok("GET", "/v1/snapshots")[-1]["name"] == good["name"]
        made = a.ok("POST", "/v1/snapshots", PARTIAL)
        assert (made["state"], [m["name"] for m in made["missing"]]) == ("partial", ["spread"])
        assert 0 < stamp() <= saved


def test_the_schedule_goes_on_beside_a_dead_collection_and_keeps_the_last_complete_one(tmp_path):
    args = ["--backup-to", tmp_path / "store", "--backup-every", "100ms", "--backup-keep", "1"]
    with Shoald(tmp_path / "a", args=args) as a:
        def finished():
            return [(b["state"], b["collections"]) for b in a.ok("GET", "/v1/snapshots")
                    if b["whole"]]

        make(a, "books", 1)
        with Shoald(tmp_path / "b", name="b", roles="node", join=a.nng):
            make(a, "spread", 4, shard_number=2, replication_factor=1)
            until(lambda: finished() == [("complete", ["books", "spread"])], [a])
        until(lambda: a.times_logged("missing=1") >= 2, [a])
        assert finished() == [("complete", ["books", "spread"]), ("partial", ["books", "spread"])]


def test_each_zone_has_its_store_and_one_that_fails_stops_no_other(tmp_path):
    with Bucket() as bucket:
        endpoint = bucket.environment()["AWS_ENDPOINT_URL"]
        options = {"env": bucket.environment(), "args": [
            "--zone", "eu", "--backup-to", f"s3://bucket/eu,zone=eu,endpoint={endpoint}",
            "--backup-to", tmp_path / "main"]}
        with Shoald(tmp_path / "a", **options) as a:
            make(a, "open", 2)
            make(a, "kept", 3, zones=["eu"])
            made = a.ok("POST", "/v1/snapshots")
            assert [(b.get("zone"), b["collections"], b["missing"])
                    for b in (made, *made["other_stores"])] == [(None, ["open"], []),
                                                                ("eu", ["kept"], [])]
            write(a, "kept", [3])
            sleep(a, "kept")
            assert [s["state"] for s in health(a)] == ["ok", "ok"]
            bucket.fail = lambda method, path: (403, "InvalidAccessKeyId")
            write(a, "open", [2])
            status, answer = a.call("POST", "/v1/snapshots")
            assert status == 500 and "1 of 2 stores" in answer["status"]["error"]
            assert [s["state"] for s in health(a)] == ["ok", "failed"]
            assert 'shoal_backup_healthy{zone="eu"} 0' in a.ok("GET", "/metrics")
            assert "s3://bucket/eu" in a.call("GET", "/v1/snapshots")[1]["warning"]
        assert not holds(tmp_path / "main", "kept")
        with Shoald(tmp_path / "b", **options) as b:
            assert "NOTHING was restored from s3" in restore(b, collection="open")["notes"][0]
            bucket.fail = lambda method, path: None
            assert restore(b)["owns_store"] and sleeping(b) == {"kept": 4}
            assert (count(b, "open"), count(b, "kept")) == (3, 4)


def test_the_former_store_keeps_a_collection_until_the_new_one_has_it(tmp_path):
    with Bucket() as bucket, Shoald(tmp_path / "a", env=bucket.environment(), args=[
            "--zone", "eu", "--backup-to", "s3://bucket", "--backup-to", f"{tmp_path}/eu,zone=eu",
            "--backup-every", "100ms", "--backup-keep", "1"]) as a:
        make(a, "stays", 1, zones=["eu"])
        make(a, "widened", 2, zones=["eu"])
        until(lambda: holds(tmp_path / "eu", "widened"), [a])
        bucket.fail = lambda method, path: (403, "AccessDenied")
        made = f"store={tmp_path}/eu collections"
        for change in ({"zones": ["eu"]}, {"zones": []}):
            a.ok("PATCH", "/collections/widened", change)
            goal = a.times_logged(made) + 3
            until(lambda goal=goal: a.times_logged(made) >= goal, [a])
        assert a.times_logged(made + "=2") > 0 and last(a)["collections"] == ["stays", "widened"]
        bucket.fail = lambda method, path: None
        until(lambda: [b["collections"] for b in a.ok("GET", "/v1/snapshots")
                       if b.get("zone")] == [["stays"]], [a])


def test_a_store_that_comes_back_empty_gets_a_backup_at_once(tmp_path):
    args = ["--backup-to", tmp_path / "store", "--backup-every", "24h"]
    with Shoald(tmp_path / "a", args=args) as a:
        until(lambda: a.times_logged("backup made") and health(a)[0]["state"] == "ok", [a])
        make(a, "books", 1)
        for name in "index-copy.json", "index.json":
            (tmp_path / "store" / name).unlink()
        until(lambda: [b["collections"] for b in a.ok("GET", "/v1/snapshots")] == [["books"]], [a])
        assert a.times_logged("no longer in the store")


def test_a_gateway_in_the_zone_completes_the_backup_of_one_outside(tmp_path):
    store = ["--backup-to", tmp_path / "store", "--backup-zone", "home"]
    with Shoald(tmp_path / "a", args=["--zone", "home", *store]) as a:
        make(a, "books", 2)
        make(a, "secret", 3, zones=["home"])
        store += ["--backup-every", "1h"]
        with Shoald(tmp_path / "out", name="out", roles="gateway", join=a.nng, args=store) as out:
            until(lambda: out.times_logged("backup made"), [out])
            first = last(a)
            assert [m["name"] for m in first["missing"]] == ["secret"]
            until(lambda: ("out", "incomplete") in [(s.get("gateway"), s["state"])
                                                    for s in health(a)], [a, out])
            with Shoald(tmp_path / "in", roles="gateway", join=a.nng,
                        args=["--zone", "home", *store]) as inside:
                until(lambda: not last(a)["missing"], [inside])
                assert last(a)["name"] == first["name"]
                a.ok("DELETE", "/collections/secret")
                restore(a, collection="secret")
                assert count(a, "secret") == 3


def test_the_status_has_the_time_of_a_copy_that_waits_for_its_zone(tmp_path):
    store = ["--backup-to", tmp_path / "store", "--backup-zone", "home"]
    with Shoald(tmp_path / "a", args=["--zone", "home", *store]) as a:
        make(a, "secret", 3, zones=["home"])
        a.ok("POST", "/v1/snapshots")
        time.sleep(1)  # Times are told in whole seconds.
        with Shoald(tmp_path / "out", name="out", roles="gateway", join=a.nng,
                    args=[*store, "--backup-every", "1h"]) as out:
            until(lambda: out.times_logged("backup made"), [out])
            out.ok("GET", "/v1/snapshots")  # The gateway looks at the store.
            status = health(out)[0]
            assert (status["state"], status["last_backup"]) == ("ok", last(a)["missing"][0]["kept"])


def test_failed_and_late_backups_show_until_one_is_made(tmp_path):
    with Bucket() as bucket, Shoald(tmp_path / "a", env=bucket.environment(), args=[
            "--backup-to", "s3://bucket", "--backup-every", "1h"]) as a:
        until(lambda: a.times_logged("backup made"), [a])
        a.end()
        index = json.loads(bucket.objects["/bucket/index.json"])
        index["backups"][0]["created"] -= 7200
        bucket.objects["/bucket/index.json"] = json.dumps(index).encode()
        bucket.fail = lambda method, path: method == "PUT" and (403, "AccessDenied")
        a.start()
        until(lambda: health(a)[0]["state"] == "failed", [a])
        assert health(a)[0]["late"] and "s3:PutObject" in health(a)[0]["trouble"]
        metrics = a.ok("GET", "/metrics")
        assert "shoal_backup_late 1" in metrics and "shoal_backup_failures_total 1" in metrics
        bucket.fail = lambda method, path: None
        a.ok("POST", "/v1/snapshots")
        assert health(a)[0]["state"] == "ok" and "shoal_backup_healthy 1" in a.ok("GET", "/metrics")
