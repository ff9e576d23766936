"""Backups, collections that go to sleep again and replicas that fell behind send what has changed,
wherever in the payloads that is."""

import random
import re

from s3 import Bucket
from shoald import INFLIGHT_APPENDS, Shoald, processes, until

POINTS = 2000
TEXT_BYTES = 4000
ALL_BYTES = POINTS * TEXT_BYTES


def text(i, edition=0):
    return random.Random(i + edition * POINTS * 10).randbytes(TEXT_BYTES // 2).hex()


def write(server, ids, edition=0):
    server.ok("PUT", "/collections/c/points?wait=true", {"points": [
        {"id": i, "vector": [i, 1], "payload": {"text": text(i, edition)}} for i in ids]})


def fill(server, **settings):
    """The ids are even, so that a new point can go between any two."""
    server.ok("PUT", "/collections/c", {"vectors": {"size": 2, "distance": "Dot"}, **settings})
    write(server, range(0, 2 * POINTS, 2))


def read(server, i):
    found = server.ok("POST", "/collections/c/points", {"ids": [i], "with_payload": True})
    return found[0]["payload"]["text"] if found else None


def logged(server, line, member):
    log = server.data.with_suffix(".log").read_text()
    return [int(n) for n in re.findall(rf'{line}.*{member}"?[=:](\d+)', log)]


def sleep(server):
    server.ok("POST", "/v1/collections/c/sleep")
    return logged(server, "a collection fell asleep", "sent_bytes")[-1]


def test_a_backup_after_a_few_changes_sends_little_and_is_whole(tmp_path):
    with Shoald(tmp_path / "a") as server:
        fill(server)
        first = server.ok("POST", "/v1/snapshots")
        write(server, [1])
        write(server, [1000], 1)
        server.ok("POST", "/collections/c/points/delete?wait=true", {"points": [500]})
        second = server.ok("POST", "/v1/snapshots")
        assert second["sent_bytes"] < ALL_BYTES / 3 < first["sent_bytes"]
        server.ok("DELETE", f"/v1/snapshots/{first['name']}")
        parts = [p.stat().st_size for p in (server.data / "backups").glob("parts/*/*")]
        assert sum(parts) == second["bytes"]
        server.ok("DELETE", "/collections/c")
        server.ok("POST", "/v1/snapshots/latest/restore")
        assert [read(server, i) for i in (1, 500, 1000)] == [text(1), None, text(1000, 1)]


def test_a_directory_links_the_parts_of_the_last_sleep_unless_they_are_damaged(tmp_path):
    store = tmp_path / "store"
    with Shoald(tmp_path / "a", args=["--backup-to", store]) as server:
        fill(server)
        assert sleep(server) > ALL_BYTES
        write(server, [1])
        assert sleep(server) < ALL_BYTES / 4
        write(server, [3])
        until(lambda: len(list(store.glob("sleeping/*.parts.json"))) == 1, [server])
        for part in store.glob("sleeping/*[!n]"):
            part.write_bytes(b"damaged")
        assert sleep(server) > ALL_BYTES
        assert [read(server, i) for i in (1, 3, 2000)] == [text(1), text(3), text(2000)]


def test_a_bucket_copies_the_parts_of_a_backup_and_then_of_the_last_sleep(tmp_path):
    with Bucket() as bucket, Shoald(tmp_path / "a", args=["--backup-to", "s3://bucket/p/"],
                                    env=bucket.environment()) as server:
        fill(server)
        sleep(server)
        server.ok("POST", "/v1/snapshots")  # Only a backup of a sleeper has sealed parts.
        server.ok("POST", "/v1/collections/c/wake")
        server.ok("POST", "/v1/snapshots")
        until(lambda: not any("/sleeping/" in path for path in list(bucket.objects)), [server])
        for new in 1, 3:
            write(server, [new])
            bucket.writes.clear()
            sleep(server)
            sent = sum(len(bucket.objects.get(path, "")) for path, _ in bucket.writes)
            assert sent < ALL_BYTES / 4


def test_a_replica_behind_the_log_fetches_what_it_lacks(tmp_path):
    with processes(tmp_path, 3, "--log-keep", "16384") as (first, second, away):
        fill(first, shard_number=1, replication_factor=3)
        first.ok("POST", "/v1/collections/c/verify")  # All replicas have caught up.
        away.keep_ports()
        for edition in range(1, 30):  # A log is cut when there is time for it.
            away.kill()
            for _ in range(INFLIGHT_APPENDS):
                write(first, [1001], edition)
            for _ in range(4):
                write(first, range(1001, 1101, 2), edition)
            away.start()
            until(lambda: first.call("POST", "/v1/collections/c/verify")[0] == 200, [away])
            if away.times_logged("fetched from another replica"):
                break
        assert logged(away, "fetched from another replica", "fetched_bytes")[-1] < ALL_BYTES / 10
        assert logged(away, "fetched from another replica", "reused_bytes")[-1] > ALL_BYTES * 0.9
        assert read(second, 1001) == read(away, 1001) == text(1001, edition)
