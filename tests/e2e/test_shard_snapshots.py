"""Snapshots of one shard of several: a restore changes that shard alone, and takes no file that is
of another. clients/test_client.py has the calls of Qdrant's client."""

from __future__ import annotations

import contextlib
import http.client
import io
import json
import pathlib
import subprocess
import tarfile
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest
from shoald import BIN, Shoald, processes, scaled, until, wait_for_copies

C = "/collections/c"
VECTORS = {"vectors": {"size": 2, "distance": "Dot"}}
LEN = 60


@pytest.fixture(scope="module")
def running(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Shoald]:
    with Shoald(tmp_path_factory.mktemp("shards") / "data", kinds=["none"],
                args=["--zone", "home"]) as started:
        yield started


@pytest.fixture
def server(running: Shoald) -> Iterator[Shoald]:
    yield running
    running.ok("DELETE", C)


def write(server: Shoald, version: int, **more: Any) -> None:
    points = [{"id": i, "vector": [i, version], "payload": {"v": version}} for i in range(LEN)]
    server.ok("PUT", f"{C}/points?wait=true", {"points": points, **more})


def having(server: Shoald, version: int, **more: Any) -> set[int]:
    page = server.ok("POST", f"{C}/points/scroll?consistency=majority",
                     {"limit": 2 * LEN, "with_vector": True, **more})["points"]
    assert all(p["vector"] == [p["id"], p["payload"]["v"]] for p in page)
    return {p["id"] for p in page if p["payload"]["v"] == version}


def stream(server: Shoald, shard: int) -> bytes:
    connection = http.client.HTTPConnection(server.http, timeout=scaled(60))
    with contextlib.closing(connection):
        connection.request("GET", f"{C}/shards/{shard}/snapshot")
        response = connection.getresponse()
        assert response.status == 200
        return response.read()


def upload(server: Shoald, path: str, data: bytes) -> tuple[int, str]:
    body = (b'--b0undary\r\nContent-Disposition: form-data; name="snapshot"; filename="s"\r\n\r\n'
            + data + b"\r\n--b0undary--\r\n")
    status, answer = server.call("POST", f"{path}/snapshots/upload", body, headers={
        "Content-Type": "multipart/form-data; boundary=b0undary"})
    return status, json.dumps(answer)


def refuses(server: Shoald, path: str, data: bytes, cause: str) -> None:
    status, answer = upload(server, path, data)
    assert status == 400 and cause in answer, answer


def test_a_shard_is_restored_alone_and_gets_the_present_indexes(server: Shoald) -> None:
    server.ok("PUT", C, {**VECTORS, "shard_number": 3})
    server.ok("PUT", f"{C}/index?wait=true", {"field_name": "old", "field_schema": "keyword"})
    write(server, 1)
    shard = f"{C}/shards/1/snapshots"
    made = server.ok("POST", shard)
    assert server.ok("GET", shard) == [made]
    assert server.ok("GET", f"{C}/snapshots") == server.ok("GET", f"{C}/shards/0/snapshots") == []
    assert server.call("DELETE", f"{C}/shards/0/snapshots/{made['name']}")[0] == 404
    assert server.call("POST", f"{C}/shards/3/snapshots")[0] == 404
    with tarfile.open(fileobj=io.BytesIO(stream(server, 1))) as tar:
        manifest = json.load(tar.extractfile("manifest.json"))
    assert manifest["version"] == 6
    [saved] = manifest["collections"][0]["shards"]

    write(server, 2)
    server.ok("DELETE", f"{C}/index/old?wait=true")
    server.ok("PUT", f"{C}/index?wait=true", {"field_name": "v", "field_schema": "integer"})
    status, answer = server.call("PUT", f"{shard}/recover",
                                 {"location": made["name"], "priority": "replica"})
    assert status == 200 and "priority: has no effect" in answer["warning"]
    assert "are not restored" in answer["warning"] and "`old`" in answer["warning"]
    restored = having(server, 1)
    assert 0 < len(restored) == saved["points"] < LEN
    assert having(server, 2) == set(range(LEN)) - restored
    indexes = server.ok("GET", C)["payload_schema"]
    assert {name: index["points"] for name, index in indexes.items()} == {"v": LEN}
    server.kill()
    server.start()
    assert having(server, 1) == restored
    write(server, 3)
    assert server.ok("POST", f"{C}/points/count", {})["count"] == len(having(server, 3)) == LEN
    assert server.ok("DELETE", f"{shard}/{made['name']}") is True


def test_shards_that_are_restored_at_once_keep_the_present_indexes(server: Shoald) -> None:
    server.ok("PUT", C, {**VECTORS, "shard_number": 3})
    server.ok("PUT", f"{C}/index?wait=true", {"field_name": "old", "field_schema": "keyword"})
    write(server, 1)
    files = [stream(server, shard) for shard in range(3)]
    server.ok("DELETE", f"{C}/index/old?wait=true")
    server.ok("PUT", f"{C}/index?wait=true", {"field_name": "v", "field_schema": "integer"})

    def restore(*shards: int) -> list[tuple[int, str]]:
        with ThreadPoolExecutor(len(shards)) as pool:
            return list(pool.map(lambda n: upload(server, f"{C}/shards/{n}", files[n]), shards))

    for _ in range(3):
        assert all(status == 200 and "`old`" in answer for status, answer in restore(0, 1, 2))
        indexes = server.ok("GET", C)["payload_schema"]
        assert {name: index["points"] for name, index in indexes.items()} == {"v": LEN}

    def one_loses() -> bool:
        refused = [(status, answer) for status, answer in restore(1, 1) if status != 200]
        assert all(status == 409 for status, _ in refused), refused
        return any("shard 1 was replaced" in answer for _, answer in refused)

    until(one_loses, [server])


def test_the_file_of_another_shard_or_collection_is_refused(server: Shoald) -> None:
    settings = {**VECTORS, "shard_number": 2}
    confined = {"local_only": True, "zones": ["home"]}
    server.ok("PUT", C, {**settings, **confined})
    write(server, 1)
    first, second = stream(server, 0), stream(server, 1)
    whole = (server.data / "snapshots/c" / server.ok("POST", f"{C}/snapshots")["name"]).read_bytes()
    write(server, 2)
    refuses(server, f"{C}/shards/0", second, "of another shard")
    refuses(server, f"{C}/shards/0", whole, "of a whole collection")
    refuses(server, C, second, "only one of the shards")
    server.ok("PUT", "/collections/other", settings)
    refuses(server, "/collections/other/shards/1", second, "another collection, `c`")
    assert len(having(server, 2)) == LEN

    subprocess.run([BIN / "shoal", "--url", f"http://{server.http}", "cluster", "split", "c/0"],
                   check=True, capture_output=True)
    until(lambda: server.ok("GET", f"{C}/cluster")["shard_count"] == 3, [server])
    refuses(server, f"{C}/shards/0", first, "before a split")
    refuses(server, f"{C}/shards/1", second, "of another shard")
    assert upload(server, f"{C}/shards/2", second)[0] == 200  # The split has given it this number.
    restored = having(server, 1)
    server.ok("PUT", f"{C}/vectors/more?wait=true", {"sparse": {}})
    refuses(server, f"{C}/shards/2", second, "other vectors")

    for more, cause in [({"zones": ["home"]}, "local_only"), ({"local_only": True}, "zones"),
                        ({**confined, "embedder": "another"}, "another embedder")]:
        server.ok("DELETE", C)
        server.ok("PUT", C, {**settings, **more})
        refuses(server, f"{C}/shards/1", second, cause)
    server.ok("DELETE", C)
    server.ok("PUT", C, {**settings, **confined})
    assert upload(server, f"{C}/shards/1", second)[0] == 200
    assert having(server, 1) == restored and upload(server, f"{C}/shards/0", first)[0] == 200
    assert len(having(server, 1)) == LEN


def test_a_shard_keeps_its_key_and_its_readers(server: Shoald) -> None:
    def create() -> None:
        server.ok("PUT", C, {**VECTORS, "sharding_method": "custom"})
        for key in "north", "south":
            server.ok("PUT", f"{C}/shards", {"shard_key": key})
            write(server, 1, shard_key=key)

    create()
    assert server.call("POST", f"{C}/shards/0/snapshots")[0] == 404
    north = stream(server, 1)
    for key in "north", "south":
        write(server, 2, shard_key=key)
    refuses(server, f"{C}/shards/2", north, "has the shard key")
    assert upload(server, f"{C}/shards/1", north)[0] == 200
    assert len(having(server, 1, shard_key="north")) == LEN
    assert len(having(server, 2, shard_key="south")) == LEN

    server.ok("POST", f"{C}/points/payload?wait=true",
              {"points": [1], "shard_key": "north", "payload": {"_readers": ["user:ada"]}})
    north = stream(server, 1)
    server.ok("DELETE", C)
    create()
    refuses(server, f"{C}/shards/1", north, "has readers")


def test_a_shard_stays_on_its_nodes_and_a_lost_one_comes_back(tmp_path: pathlib.Path) -> None:
    with processes(tmp_path, 3, "--replace-after", "3s") as nodes:
        wait_for_copies(nodes)
        a = nodes[0]
        by_id = {node.ok("GET", "/cluster")["peer_id"]: node for node in nodes}

        def places() -> set[tuple[int, int]]:
            info = a.ok("GET", f"{C}/cluster")
            return {(r["shard_id"], r.get("peer_id", info["peer_id"]))
                    for r in info["local_shards"] + info["remote_shards"] if r["state"] == "Active"}

        def shard_elsewhere() -> int:
            here = {shard for shard, peer in places() if by_id[peer] is a}
            return min({0, 1, 2} - here)

        a.ok("PUT", C, {**VECTORS, "shard_number": 3, "replication_factor": 2})
        write(a, 1)
        before, shard = places(), shard_elsewhere()
        data = stream(a, shard)
        write(a, 2)
        status, answer = upload(a, f"{C}/shards/{shard}", data)
        assert status == 200 and "short_of_copies" not in answer and places() == before
        restored = having(a, 1)
        assert 0 < len(restored) < LEN
        until(lambda: all(having(node, 1) == restored for node in nodes), nodes)
        a.ok("POST", "/v1/collections/c/verify")

        a.ok("DELETE", C)
        a.ok("PUT", C, {**VECTORS, "shard_number": 3, "replication_factor": 1})
        write(a, 1)
        shard = shard_elsewhere()
        data = stream(a, shard)
        by_id[dict(places())[shard]].kill()
        status, told = a.call("PUT", "/collections/copy?timeout=2",
                              {**VECTORS, "init_from": {"collection": "c"}})
        assert status == 503 and f"shard {shard} of `c`" in told["status"]["error"], told
        status, answer = upload(a, f"{C}/shards/{shard}", data)
        assert status == 200, answer
        assert len(having(a, 1)) == LEN
