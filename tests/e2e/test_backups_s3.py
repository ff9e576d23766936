"""Backups in a bucket that answers as the documentation of S3 stores says they may."""

import threading

from s3 import REGION, Bucket
from shoald import Shoald, scaled, until

INDEX = "/bucket/index.json"


def server_of(bucket, folder, **variables):
    return Shoald(folder, args=["--backup-to", "s3://bucket"], env=bucket.environment(**variables))


def test_what_passes_is_repeated_and_the_variables_are_read_as_others_do(tmp_path):
    token = "t" * 8000
    passing = {"GET": [(429, "TooManyRequests")], "HEAD": [408, 502],
               "PUT": [(400, "RequestTimeout"), (409, "OperationAborted")]}

    def fail(method, path):
        return passing[method].pop() if passing[method] and (method, path) != ("PUT", INDEX) else 0

    with Bucket(token=token) as bucket:
        endpoint = bucket.environment()["AWS_ENDPOINT_URL"] + "/"
        with server_of(bucket, tmp_path / "a", AWS_SESSION_TOKEN=token, AWS_REGION="",
                       AWS_DEFAULT_REGION=REGION, AWS_ENDPOINT_URL=endpoint) as server:
            server.ok("PUT", "/collections/c", {"vectors": {"size": 2, "distance": "Dot"}})
            bucket.fail = fail
            assert server.ok("POST", "/v1/snapshots")["whole"]
        assert not any(passing.values())


def test_a_key_that_may_not_list_writes_the_index_once_a_second_and_never_blindly(tmp_path):
    with Bucket(may_list=False) as bucket, \
            server_of(bucket, tmp_path / "a", AWS_SESSION_TOKEN="") as server:
        server.ok("PUT", "/collections/c", {"vectors": {"size": 2, "distance": "Dot"}})
        server.ok("POST", "/v1/snapshots")
        begun, ended = (when for path, when in bucket.writes if path == INDEX)
        assert ended - begun >= 1
        server.ok("POST", "/v1/snapshots/latest/restore")
        until(lambda: not any("probe" in name for name in list(bucket.objects)))
        before = {name: body for name, body in dict(bucket.objects).items() if "probe" not in name}
        for denied in (lambda path: True, lambda path: path == INDEX):
            bucket.fail = lambda method, path, denied=denied: (
                (403, "AccessDenied") if method == "GET" and denied(path) else None)
            status, answer = server.call("POST", "/v1/snapshots")
            assert status == 500 and "s3:GetObject" in answer["status"]["error"]
            until(lambda: bucket.objects == before)  # The watch of the store probes too.


def test_a_wrong_bucket_or_region_is_named_and_a_busy_store_holds_up_no_stop(tmp_path):
    asked = threading.Event()
    with Bucket() as bucket, server_of(bucket, tmp_path / "a") as server:
        for failure, said in [((404, "NoSuchBucket"), "no such bucket"),
                              ((301, "PermanentRedirect"), f"set AWS_REGION to {REGION}")]:
            bucket.fail = lambda method, path, failure=failure: failure
            assert said in server.call("GET", "/v1/snapshots")[1]["status"]["error"]
        bucket.fail = lambda method, path: asked.set() or 503
        with Shoald(tmp_path / "b", env=bucket.environment(),
                    args=["--backup-to", "s3://bucket", "--backup-every", "1h"]) as waiting:
            assert asked.wait(scaled(60))
        assert waiting.times_logged("tried 7 times") == 0
