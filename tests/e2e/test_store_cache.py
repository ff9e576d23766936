"""The store cache and the bound on a request's bytes, with a sleeping collection in a bucket that
fails, hangs and returns wrong bytes. Its shards are too large to be copied into the cache."""

import random
import threading

import pytest
from s3 import KEY, SECRET, Bucket
from shoald import Shoald, until
from stores import shoal, sleep

POINTS = 600
NOTES = [random.Random(i).randbytes(4000).hex() for i in range(POINTS)]  # 2.4 MB in each shard
CACHE = ["--store-cache", "1MiB"]


def start(folder, bucket, *args, **env):
    return Shoald(folder, args=["--backup-to", "s3://bucket/p", *CACHE, *args],
                  env=bucket.environment(**env))


@pytest.fixture(scope="module")
def bucket():
    with Bucket() as running:
        yield running


@pytest.fixture(scope="module")
def folder(tmp_path_factory, bucket):
    data = tmp_path_factory.mktemp("cache") / "a"
    with start(data, bucket) as server:
        server.ok("PUT", "/collections/c", {"vectors": {"size": 2, "distance": "Dot"},
                                            "sparse_vectors": {"s": {}}, "shard_number": 2})
        server.ok("PUT", "/collections/c/points?wait=true", {"points": [
            {"id": i, "vector": {"": [i, 1], "s": {"indices": [i], "values": [1]}},
             "payload": {"note": note, "n": i}}
            for i, note in enumerate(NOTES)]})
        sleep(server, "c")
    return data


@pytest.fixture(autouse=True)
def healthy_bucket(bucket):
    yield
    bucket.fail = lambda method, path: None


def get(server, point, query=""):
    return server.call("GET", f"/collections/c/points/{point}{query}")


def has_point(server, point):
    status, answer = get(server, point)
    assert status == 200, answer
    return answer["result"]["payload"]["note"] == NOTES[point]


def count_unindexed(server):
    return server.call("POST", "/collections/c/points/count",
                       {"filter": {"must": [{"key": "n", "range": {"gte": 100}}]}})


def metric(server, name):
    lines = server.ok("GET", "/metrics").splitlines()
    return float(next(line for line in lines if line.startswith(f"shoal_store_{name} ")).split()[1])


def test_cached_reads_outlast_the_store_and_others_fail_by_name(folder, bucket):
    with start(folder, bucket) as server:
        assert "store_cache" not in server.ok("GET", "/v1/status")
        assert has_point(server, 0)
        assert count_unindexed(server)[1]["result"]["count"] == POINTS - 100
        cache = server.ok("GET", "/v1/status")["store_cache"]
        assert cache["block_bytes"] + cache["copy_bytes"] <= cache["limit_bytes"] == 1 << 20
        assert metric(server, "fetched_bytes_total") == cache["fetched_bytes"] > 4e6
        assert "in blocks" in shoal(server, "status")[1]

        bucket.fail = lambda method, path: 503
        assert has_point(server, 0)  # The scan has not displaced it.
        status, answer = get(server, 200)
        assert status == 503 and "cannot read" in answer["status"]["error"]

        released = threading.Event()
        bucket.fail = lambda method, path: released.wait() and None
        try:
            status, answer = get(server, 200, "?timeout=1")
            assert status == 503 and "does not answer" in answer["status"]["error"], answer
            assert has_point(server, 0)
        finally:
            released.set()

        good = bucket.objects.copy()
        bucket.objects.update({path: data[1:] + b"." for path, data in good.items()
                               if len(data) > 100_000})
        try:
            status, answer = get(server, 200)
        finally:
            bucket.objects.update(good)
        assert status >= 500 and "is damaged" in answer["status"]["error"]
        assert any(path[-64:] in answer["status"]["error"] for path in good)
        assert metric(server, "damaged_total") >= 2
        assert has_point(server, 200)


def test_the_bound_counts_all_shards_of_a_request(folder, bucket):
    with start(folder, bucket, SHOALD_FETCH_MAX="3500000") as server:
        status, answer = count_unindexed(server)
        assert status in (400, 413) and "--fetch-max" in answer["status"]["error"], answer
        assert metric(server, "fetched_bytes_total") < 3.6e6
        assert has_point(server, 7)


def test_reads_go_on_without_the_caches_disk_and_with_renewed_keys(folder, bucket, tmp_path):
    def write_key(name):
        file.write_text(f"[default]\naws_access_key_id={name}\naws_secret_access_key={SECRET}\n")

    file, cache = tmp_path / "credentials", tmp_path / "cache"
    bucket.keys["old"] = bucket.keys[KEY]
    write_key("old")
    with start(folder, bucket, "--store-cache-dir", cache, AWS_ACCESS_KEY_ID="",
               AWS_SHARED_CREDENTIALS_FILE=str(file)) as server:
        cache.rmdir()
        cache.touch()
        assert has_point(server, 3)
        sparse = {"query": {"indices": [9], "values": [1]}, "using": "s"}  # It is held whole.
        assert server.ok("POST", "/collections/c/points/query", sparse)["points"][0]["id"] == 9
        until(lambda: "cache_disk_failing" in [
            problem["kind"] for problem in server.ok("GET", "/v1/status")["problems"]], [server])
        write_key(KEY)
        del bucket.keys["old"]
        assert has_point(server, 500)
