"""The scrub of a backup store: bad parts are found, sent again, or named with what they cost."""

import json
import os
import pathlib
import random
import subprocess

import pytest
from s3 import Bucket
from shoald import Shoald, until
from stores import count, health, listed, make, restore, shoal, sleep, write

EARLIER = sorted(path for kind in ("backups", "documents", "features")
                 for path in pathlib.Path(__file__).parent.glob(f"earlier/{kind}/*.tar.xz"))
WEEK_MS = 7 * 24 * 3600 * 1000
EXPIRY = {"x-amz-expiration": 'expiry-date="Fri, 21 Dec 2029 00:00:00 GMT", rule-id="tidy"'}


@pytest.fixture
def store(tmp_path):
    return tmp_path / "store"


@pytest.fixture
def server(tmp_path, store):
    with Shoald(tmp_path / "a", args=["--backup-to", store]) as running:
        yield running


def in_bucket(bucket, folder):
    return Shoald(folder, args=["--backup-to", "s3://bucket"], env=bucket.environment())


def back_up(server, **body):
    return server.ok("POST", "/v1/snapshots", body)["name"]


def verify(server):
    return server.ok("POST", "/v1/snapshots/verify")


def states(server):
    return [(b["state"], b["latest"]) for b in server.ok("GET", "/v1/snapshots")]


def problems(server):
    return {p["kind"]: p["cause"] for p in server.ok("GET", "/v1/status")["problems"]}


def part_with(store, text, below="parts/*"):
    path, = (p for p in store.glob(f"{below}/*") if text.encode() in p.read_bytes())
    return path


def flip(path):
    """Changes one bit, and returns the former bytes."""
    sound = path.read_bytes()
    middle = len(sound) // 2
    path.write_bytes(sound[:middle] + bytes([sound[middle] ^ 1]) + sound[middle + 1:])
    return sound


def age_checks(store, by_ms):
    record = json.loads((store / "checks.json").read_text())
    for subject in record["subjects"]:
        subject["checked_ms"] -= by_ms
    (store / "checks.json").write_text(json.dumps(record))


def test_the_next_backup_replaces_a_bad_part_for_the_earlier_ones_too(server, store):
    make(server, "c", 50)
    first = back_up(server)
    part = part_with(store, "of-c")
    sound = part.read_bytes()
    for spoil in (flip, lambda path: os.truncate(path, 10), os.unlink):
        spoil(part)
        back_up(server)
        assert part.read_bytes() == sound and health(server)[0]["state"] == "ok"
    assert "shoal_backup_repaired_parts_total 3" in server.ok("GET", "/metrics")
    restore(server, first)


def test_a_part_that_a_restore_or_the_command_finds_is_sent_again(server, store):
    make(server, "c", 50)
    back_up(server)
    part = part_with(store, "of-c")
    sound = flip(part)
    assert server.call("POST", "/v1/snapshots/latest/restore")[0] == 500
    until(lambda: part.read_bytes() == sound and not problems(server), [server])
    flip(part)
    code, said = shoal(server, "snapshot", "verify")
    assert code == 0 and "sent 1 again; all is sound" in said
    assert part.read_bytes() == sound and "oldest check" in shoal(server, "status")[1]


def test_a_bad_part_is_a_problem_until_it_is_sent_again_whoever_finds_it(tmp_path):
    with Bucket() as bucket, in_bucket(bucket, tmp_path / "a") as server:
        def spoil_and(find, below):
            part, = (path for path, body in dict(bucket.objects).items()
                     if b"of-c" in body and below in path)
            sound = bucket.objects[part]
            seen = []
            bucket.fail = lambda *request: request == ("PUT", part) and seen.append(
                until(lambda: problems(server).get("backup_failing"), [server]))
            bucket.objects[part] = sound[:-1] + bytes([sound[-1] ^ 1])
            find()
            until(lambda: bucket.objects[part] == sound and not problems(server), [server])
            assert "damaged: c in" in seen[0]

        make(server, "c", 5)
        make(server, "other", 1)
        back_up(server)
        spoil_and(lambda: back_up(server), "/parts/")
        spoil_and(lambda: back_up(server, collection="other"), "/parts/")
        spoil_and(lambda: verify(server), "/parts/")
        spoil_and(lambda: server.call("POST", "/v1/snapshots/latest/restore",
                                      {"collection": "c"}), "/parts/")
        for backup in server.ok("GET", "/v1/snapshots"):
            server.ok("DELETE", f"/v1/snapshots/{backup['name']}")
        sleep(server, "c")
        back_up(server)
        spoil_and(lambda: count(server, "c"), "/sleeping/")


def test_what_cannot_be_repaired_is_named_everywhere_until_it_is_deleted(server, store, tmp_path):
    make(server, "c", 5)
    make(server, "other", 5)
    older = back_up(server)
    write(server, "c", [5], mark="only-once")
    newer = back_up(server)
    server.ok("DELETE", "/collections/c")
    part = part_with(store, "only-once")
    sound = flip(part)
    code, said = shoal(server, "snapshot", "verify")
    assert code == 1 and f"damaged: c in {newer}" in said
    server.stop()
    server.start()
    with Shoald(tmp_path / "b", name="b", roles="gateway", join=server.nng,
                args=["--backup-to", store]) as gateway:
        for each in (server, gateway):
            until(lambda at=each: f"c in {newer}" in health(at)[0].get("trouble", ""), [each])
            assert "backup_failing" in problems(each)
            assert states(each) == [("complete", True), ("damaged", False)]
    assert restore(server, collection="other")["backup"] == newer
    report = restore(server)
    assert report["backup"] == older and f'damaged, and not "latest": {newer}' in report["notes"][0]
    part.write_bytes(sound)
    assert restore(server)["backup"] == newer and count(server, "c") == 6
    server.ok("DELETE", "/collections/c")
    part.unlink()
    assert [(d["backup"], d["collection"]) for d in verify(server)["damaged"]] == [(newer, "c")]
    server.ok("DELETE", f"/v1/snapshots/{newer}")
    assert health(server)[0]["state"] == "ok"


def test_the_default_store_remembers_too_and_latest_never_means_an_empty_backup(tmp_path):
    with Shoald(tmp_path / "a") as server:
        back_up(server)
        make(server, "c", 5)
        back_up(server)
        server.ok("DELETE", "/collections/c")
        flip(part_with(server.data / "backups", "of-c"))
        assert not verify(server)["sound"]
        server.stop()
        server.start()
        until(lambda: "backup_failing" in problems(server), [server])
        assert states(server) == [("complete", False), ("damaged", False)]
        assert server.call("POST", "/v1/snapshots/latest/restore")[0] == 500


def test_damaged_lists_and_catalogs_are_found_and_block_no_removal(server, store):
    make(server, "c", 5)
    server.ok("POST", "/collections/aliases",
              {"actions": [{"create_alias": {"collection_name": "c", "alias_name": "d"}}]})
    names = [back_up(server) for _ in range(4)]
    (store / f"backups/{names[0]}/0.json").write_text("{")
    path = store / f"backups/{names[1]}/0.json"
    path.write_text(json.dumps({**json.loads(path.read_text()), "sha256": "0" * 64}))
    flip(store / f"backups/{names[2]}/catalog.json")
    (store / "checks.json").write_text("[")
    assert sorted((d["backup"], d["collection"]) for d in verify(server)["damaged"]) == [
        (names[0], "c"), (names[1], "c"), (names[2], None)]
    for name in reversed(names[:3]):
        server.ok("DELETE", f"/v1/snapshots/{name}")
    assert verify(server)["sound"] and restore(server)["aliases"] == 1


def test_a_backup_reads_a_bounded_share_of_what_was_checked_longest_ago(tmp_path):
    with Bucket() as bucket, in_bucket(bucket, tmp_path / "a") as server:
        make(server, "c", 1)
        chance = random.Random(1)
        for i in range(24):
            write(server, "c", [i], text=chance.randbytes(1 << 19).hex())
        back_up(server)
        parts = {path for path in bucket.objects if "/parts/" in path}
        oldest = health(server)[0]["oldest_check"]
        reads = []
        bucket.fail = lambda method, path: (
            method == "GET" and "/parts/" in path and reads.append(path))
        make(server, "a-later", 1)
        back_up(server)
        assert 15 << 20 < sum(len(bucket.objects[path]) for path in reads) < 17 << 20
        assert health(server)[0]["oldest_check"] == oldest
        later, = (path for path, body in bucket.objects.items() if b"of-a-later" in body)
        back_up(server)
        assert sorted(path for path in reads if path in parts) == sorted(parts)
        assert reads.index(later) >= len(parts)
        # This one lies beyond the next share, so only its size and its class tell of the fault.
        last = max(path for path in parts if len(bucket.objects[path]) > 4096)
        sound = bucket.objects[last]
        bucket.objects[last] = sound[:-1]
        back_up(server)
        assert bucket.objects[last] == sound and reads.count(last) == 1
        bucket.archived.add(min(path for path in parts if len(bucket.objects[path]) > 4096))
        back_up(server)
        assert not bucket.archived


def test_sleepers_are_checked_without_backups_and_the_status_has_the_age(server, store):
    make(server, "c", 5)
    sleep(server, "c")
    assert verify(server)["sound"] and health(server)[0]["check_age_s"] < 600
    server.stop()
    age_checks(store, WEEK_MS // 7)
    server.start()
    until(lambda: health(server)[0].get("check_age_s", 0) >= 86400, [server])
    assert "shoal_backup_check_age_seconds 86" in server.ok("GET", "/metrics")
    server.stop()
    age_checks(store, WEEK_MS)
    part = part_with(store, "of-c", "sleeping")
    sound = flip(part)
    server.start()
    until(lambda: "snapshot_lost" in problems(server), [server])
    until(lambda: listed(server)[0]["damaged"], [server])  # The problem is reported first.
    assert "c in sleep-" in health(server)[0]["trouble"]
    part.write_bytes(sound)
    assert verify(server)["sound"] and not problems(server)
    flip(part)
    assert not verify(server)["sound"]
    server.ok("DELETE", "/collections/c")
    until(lambda: not problems(server), [server])


def test_a_sleeper_and_its_backup_repair_each_other(server, store):
    make(server, "c", 5)
    sleep(server, "c")
    back_up(server)
    own, saved = part_with(store, "of-c", "sleeping"), part_with(store, "of-c")
    for part in (own, saved):
        sound = flip(part)
        assert verify(server)["repaired"] == 1 and part.read_bytes() == sound
    flip(own)
    assert count(server, "c") == 5
    until(lambda: own.read_bytes() == sound and not problems(server), [server])


def test_a_gateway_reads_no_part_of_a_collection_outside_its_zones(tmp_path, store):
    args = ["--backup-to", store, "--backup-zone", "home"]
    with Shoald(tmp_path / "a", args=["--zone", "home", *args]) as a:
        make(a, "secret", 3, zones=["home"])
        back_up(a)
        with Shoald(tmp_path / "out", name="out", roles="gateway", join=a.nng, args=args) as out:
            report = verify(out)
            assert (report["sound"], report["parts"]) == (False, 0)
            assert "NOT checked" in report["faults"][0] and "secret" in report["faults"][0]


def test_archived_parts_and_lifecycle_rules(tmp_path):
    with Bucket() as bucket, in_bucket(bucket, tmp_path / "a") as server:
        make(server, "c", 5)
        back_up(server)
        bucket.archived |= {path for path, body in bucket.objects.items() if b"of-c" in body}
        status, answer = server.call("POST", "/v1/snapshots/latest/restore")
        assert status == 500 and "the object's storage class" in answer["status"]["error"]
        until(lambda: not bucket.archived and not problems(server), [server])
        bucket.fields = lambda path: EXPIRY if "/parts/" in path else {}
        assert "21 Dec 2029" in verify(server)["faults"][0]
        server.stop()
        server.start()
        until(lambda: "lifecycle rule" in problems(server).get("backup_failing", ""), [server])
        bucket.fields = lambda path: EXPIRY if "/sleeping/" in path else {}
        assert verify(server)["sound"] and not problems(server)
        status, answer = server.call("POST", "/v1/collections/c/sleep")
        assert status == 400 and "lifecycle rule" in answer["status"]["error"]
        assert list(server.data.glob("shards/*")) and count(server, "c") == 5


def test_a_locked_bucket_takes_backups_repairs_and_removals(tmp_path):
    with Bucket(is_locked=True) as bucket, in_bucket(bucket, tmp_path / "a") as server:
        make(server, "c", 5)
        name = back_up(server)
        part, = (path for path, body in bucket.objects.items() if b"of-c" in body)
        bucket.objects[part] = b"other bytes"
        assert verify(server)["repaired"] == 1
        restore(server)
        server.ok("DELETE", f"/v1/snapshots/{name}")
        assert part not in bucket.objects and [p for p, _ in bucket.versions].count(part) == 2
        bucket.fail = lambda method, path: method == "PUT" and (403, "AccessDenied", "by a policy")
        assert ": by a policy" in server.call("POST", "/v1/snapshots")[1]["status"]["error"]


@pytest.mark.parametrize("archive", EARLIER, ids=lambda path: f"{path.parent.name}-{path.name[:7]}")
def test_the_store_of_an_earlier_release_is_verified(archive, tmp_path, store):
    subprocess.run(["tar", "-xf", archive, "--no-same-owner", "-C", tmp_path, "store"], check=True)
    parts = [*store.glob("parts/*/*"), *store.glob("sleeping/*." + "?" * 64)]
    with Shoald(tmp_path / "a", args=["--backup-to", store]) as server:
        report = verify(server)
        assert report["sound"] and report["parts"] >= len(parts) > 0, report
        for part in {parts[0], parts[-1]}:
            sound = flip(part)
            report = verify(server)
            assert part.name[-64:] in str(report["damaged"]) or part.read_bytes() == sound
            part.write_bytes(sound)
        assert verify(server)["sound"] and health(server)[0]["check_age_s"] < 600


def test_backups_without_a_record_of_checks_are_read_at_the_start(server, store):
    make(server, "c", 5)
    back_up(server)
    server.stop()
    (store / "checks.json").unlink()  # as an earlier release leaves a store
    part = part_with(store, "of-c")
    sound = flip(part)
    server.start()
    until(lambda: part.read_bytes() == sound and "oldest_check" in health(server)[0], [server])


@pytest.mark.parametrize("harm", [pathlib.Path.unlink, lambda path: os.truncate(path, 40)])
def test_either_copy_of_the_index_repairs_the_other(server, store, harm):
    make(server, "c", 50)
    first = back_up(server)
    for name in "index.json", "index-copy.json", "index.json":
        sound = (store / name).read_bytes()
        harm(store / name)
        assert restore(server, first)["collections"] == ["c"]
        assert verify(server)["sound"] and (store / name).read_bytes() == sound


def test_a_store_that_has_vanished_is_not_sound(server, store):
    make(server, "c", 50)
    back_up(server)
    store.rename(store.with_name("elsewhere"))
    report = verify(server)
    assert not report["sound"] and "has no backup" in str(report)


def test_a_backup_without_its_list_keeps_the_parts_that_it_shares(server, store):
    make(server, "c", 50)
    first, second = back_up(server), back_up(server)
    parts = store / f"backups/{first}/0.json"
    sound = parts.read_bytes()
    parts.unlink()
    server.ok("DELETE", f"/v1/snapshots/{second}")
    assert f"delete the backup {first}" in str(health(server))
    assert "unfinished" in str(server.call("POST", f"/v1/snapshots/{second}/restore", {})[1])
    parts.write_bytes(sound)
    assert restore(server, first)["collections"] == ["c"] and count(server, "c") == 50
    back_up(server)
    assert [state for state, _ in states(server)] == ["complete"] * 2
