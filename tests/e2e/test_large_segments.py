"""Segments in the format of those over 4 GiB, by a lowered limit, on each path that copies or reads
them. test_crash.py and test_damage.py have the kills and the damaged files."""

import struct
import subprocess
from pathlib import Path
from typing import Any

from disk import holders, large_segments
from s3 import Bucket
from shoald import BIN, Shoald, scaled, until

C = "/collections/c"
V1 = "/v1/collections/c"
LIMIT = {"SHOAL_TEST_SEGMENT_ROWS": "300"}
POINTS = 1000


def vector(i: int) -> list[float]:
    return [i + 0.25, 7654.5]


def fill(server: Shoald) -> None:
    server.ok("PUT", C, {"vectors": {"size": 2, "distance": "Euclid"}, "shard_number": 1,
                         "replication_factor": 1})
    server.ok("PUT", f"{C}/points?wait=true",
              {"points": [{"id": i, "vector": vector(i)} for i in range(POINTS)]})
    server.ok("POST", f"{V1}/optimize")


def segments(server: Shoald) -> Any:
    return server.ok("GET", C)["segments_count"]


def assert_has(server: Shoald, ids: range) -> None:
    page = server.ok("POST", f"{C}/points/scroll", {"limit": 2 * POINTS, "with_vector": True})
    assert [(p["id"], p["vector"]) for p in page["points"]] == [(i, vector(i)) for i in ids]
    found = server.ok("POST", f"{C}/points/query", {"query": vector(700), "limit": 1})
    assert found["points"][0]["id"] == 700
    server.ok("POST", f"{V1}/verify")


def recover(server: Shoald, name: str) -> Any:
    location = f"file://{server.data}/snapshots/c/{name}"
    return server.call("PUT", f"{C}/snapshots/recover", {"location": location})


def test_a_large_segment_is_restored_and_erased(tmp_path: Path) -> None:
    with Bucket() as bucket, Shoald(tmp_path / "a", args=["--backup-to", "s3://bucket"],
                                    env=bucket.environment(**LIMIT)) as server:
        fill(server)
        assert segments(server) == len(large_segments(server.data)) == 1
        server.ok("POST", f"{C}/points/delete?wait=true", {"points": [0]})
        erased = struct.pack("<2f", *vector(0))
        assert holders(server.data, erased)
        server.ok("POST", f"{V1}/optimize")
        assert holders(server.data, erased) == []

        snapshot = server.ok("POST", f"{C}/snapshots")["name"]
        assert server.ok("POST", "/v1/snapshots")["whole"]
        server.ok("DELETE", C)
        server.ok("POST", "/v1/snapshots/latest/restore")
        assert_has(server, range(1, POINTS))
        assert recover(server, snapshot)[0] == 200
        server.end()
        del server.env["SHOAL_TEST_SEGMENT_ROWS"]
        server.start()
        assert_has(server, range(1, POINTS))
        assert large_segments(server.data)


def test_a_large_segment_is_copied_and_split(tmp_path: Path) -> None:
    with Shoald(tmp_path / "a", name="a", env=LIMIT) as a:
        fill(a)
        with Shoald(tmp_path / "b", name="b", roles="gateway,node", join=a.nng, env=LIMIT) as b:
            a.ok("PATCH", C, {"params": {"replication_factor": 2}})
            until(lambda: b.times_logged("fetched from another replica"), [a, b])
            until(lambda: large_segments(b.data / "shards"), [a, b])
            assert large_segments(b.data / "shards")[0].read_bytes() == (
                large_segments(a.data)[0].read_bytes())
            split = [BIN / "shoal", "--url", a.nng.replace("tcp:", "shoal:"), "cluster", "split",
                     "c/0"]
            until(lambda: subprocess.run(split, capture_output=True, check=False,
                                         timeout=scaled(60)).returncode == 0, [a, b])
            until(lambda: a.ok("GET", f"{C}/cluster")["shard_count"] == 2, [a, b])
            assert_has(b, range(POINTS))
