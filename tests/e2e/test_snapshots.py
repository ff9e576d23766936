"""Snapshots of collections: what was there is there again, in the same server, in another, over
several nodes; whatever is killed, full or damaged meanwhile leaves the old or the new, and no
rubbish."""

import contextlib
import hashlib
import http.client
import io
import os
import random
import subprocess
import tarfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from disk import paths_below
from qdrant_client import QdrantClient
from shoald import Shoald, processes, scaled, until

DIM = 8
C = "/collections/c"


def vector(i, version=0):
    r = random.Random(i * 1000 + version)
    return [r.gauss(0, 1) for _ in range(DIM)]


def point(i, version=0):
    return {"id": i, "vector": vector(i, version), "payload": {"n": i, "version": version}}


def create(server, name="c", shards=1):
    server.ok("PUT", f"/collections/{name}",
              {"vectors": {"size": DIM, "distance": "Euclid"}, "shard_number": shards,
               "shoal": {"seal_rows": 500}})


def upsert(server, ids, version=0, name="c"):
    ids = list(ids)
    for at in range(0, len(ids), 200):
        server.ok("PUT", f"/collections/{name}/points?wait=true",
                  {"points": [point(i, version) for i in ids[at:at + 200]]})


def content(server, name="c"):
    """Every point as it is told."""
    seen, offset = {}, None
    while True:
        page = server.ok("POST", f"/collections/{name}/points/scroll",
                         {"limit": 500, "offset": offset, "with_vector": True})
        for p in page["points"]:
            seen[p["id"]] = (p["payload"], p["vector"])
        offset = page["next_page_offset"]
        if offset is None:
            return seen


def fill(server, shards=1):
    """Sealed and growing rows, deleted and overwritten ones."""
    create(server, shards=shards)
    server.ok("PUT", f"{C}/index?wait=true", {"field_name": "n", "field_schema": "integer"})
    upsert(server, range(1500))
    server.ok("POST", "/v1/collections/c/optimize")
    server.ok("POST", f"{C}/points/delete?wait=true", {"points": list(range(0, 1500, 7))})
    upsert(server, range(1, 1500, 10), version=1)


def download(server, path):
    host, port = server.http.rsplit(":", 1)
    connection = http.client.HTTPConnection(host, int(port), timeout=scaled(60))
    try:
        connection.request("GET", path)
        response = connection.getresponse()
        return response.status, response.read()
    finally:
        connection.close()


def upload(server, data, name="c", args="", field="snapshot"):
    boundary = "b0undary"
    body = (f"--{boundary}\r\nContent-Disposition: form-data; name=\"{field}\"; "
            f"filename=\"../../x\"\r\nContent-Type: application/octet-stream\r\n\r\n").encode()
    body += data + f"\r\n--{boundary}--\r\n".encode()
    return server.call("POST", f"/collections/{name}/snapshots/upload{args}", body, timeout=120,
                       headers={"Content-Type": f"multipart/form-data; boundary={boundary}"})


def location(server, name, collection="c"):
    return f"file://{server.data}/snapshots/{collection}/{name}"


def rubbish(server):
    """Files that belong to nothing: of restores, of scratch, half written."""
    found = []
    for folder in ("restores", "scratch", "snapshots/.tmp"):
        found += [str(p) for p in paths_below(server.data / folder)]
    return found


def no_rubbish(server, seconds=10):
    deadline = time.monotonic() + scaled(seconds)
    while rubbish(server) and time.monotonic() < deadline:
        time.sleep(0.05)
    assert rubbish(server) == []


def wait_green(server):
    deadline = time.monotonic() + scaled(30)
    while server.ok("GET", C)["status"] != "green":
        assert time.monotonic() < deadline
        time.sleep(0.02)


@pytest.fixture
def server(tmp_path):
    with Shoald(tmp_path / "data") as running:
        yield running


def test_recovered_collection_is_as_it_was(server):
    fill(server)
    before = content(server)
    made = server.ok("POST", f"{C}/snapshots")
    assert server.ok("GET", f"{C}/snapshots") == [made]
    upsert(server, range(1000, 3000), version=2)
    server.ok("POST", f"{C}/points/delete?wait=true", {"points": list(range(500))})
    assert content(server) != before
    assert server.ok("PUT", f"{C}/snapshots/recover", {"location": location(server, made["name"]),
                                                       "checksum": made["checksum"],
                                                       "priority": "snapshot"}) is True
    assert content(server) == before
    wait_green(server)
    upsert(server, range(3000, 3100))
    server.ok("POST", "/v1/collections/c/verify")
    assert len(content(server)) == len(before) + 100
    after = content(server)
    server.stop()
    server.start()
    assert content(server) == after
    assert server.ok("POST", f"{C}/points/count", {"filter": {"must": [
        {"key": "n", "range": {"lt": 100}}]}})["count"] == len([i for i in after if i < 100])
    no_rubbish(server)
    assert server.ok("DELETE", f"{C}/snapshots/{made['name']}") is True
    assert server.ok("GET", f"{C}/snapshots") == []


def test_downloaded_file_makes_the_collection_in_a_fresh_server(server, tmp_path):
    fill(server)
    made = server.ok("POST", f"{C}/snapshots")
    status, data = download(server, f"{C}/snapshots/{made['name']}")
    assert status == 200 and len(data) == made["size"]
    assert hashlib.sha256(data).hexdigest() == made["checksum"]
    names = tarfile.open(fileobj=io.BytesIO(data)).getnames()
    assert names[0] == "c0/s0/state" and names[-1] == "manifest.json"
    with Shoald(tmp_path / "fresh") as other:
        status, answer = upload(other, data, "new", f"?checksum={made['checksum']}")
        assert status == 200, answer
        assert content(other, "new") == content(server)
        [listed] = other.ok("GET", "/collections/new/snapshots")
        assert listed["checksum"] == made["checksum"]
        assert other.ok("GET", "/collections/new")["points_count"] == len(content(server))
        no_rubbish(other)


def test_snapshot_under_writes_is_of_one_moment(server, tmp_path):
    create(server)
    done, stop = [], threading.Event()

    def write():
        for version in range(1, 10_000):
            if stop.is_set():
                return
            ids = [(version * 50 + k) % 3000 for k in range(50)]
            server.ok("PUT", f"{C}/points?wait=true", {"points": [point(i, version) for i in ids]})
            done.append((version, ids))

    writer = threading.Thread(target=write)
    writer.start()
    try:
        files = []
        for _ in range(5):
            before = len(done)
            while len(done) < before + 20:
                time.sleep(0.01)
            acked = len(done)
            made = server.ok("POST", f"{C}/snapshots", timeout=120)
            files.append((acked, len(done), made["name"]))
    finally:
        stop.set()
        writer.join()
    with Shoald(tmp_path / "fresh") as other:
        for acked, later, name in files:
            _, data = download(server, f"{C}/snapshots/{name}")
            assert upload(other, data)[0] == 200
            got = content(other)
            newest = max(p["version"] for p, _ in got.values())
            assert acked <= newest <= later + 1
            want = {}
            for version in range(1, newest + 1):  # writes are in order: a prefix of them
                want.update({(version * 50 + k) % 3000: version for k in range(50)})
            assert {i: p["version"] for i, (p, _) in got.items()} == want
            other.ok("POST", "/v1/collections/c/verify")


def test_shards_of_three_processes(tmp_path):
    with processes(tmp_path, 3) as nodes:
        fill(nodes[1], shards=3)
        before = content(nodes[0])
        made = nodes[1].ok("POST", f"{C}/snapshots", timeout=120)
        upsert(nodes[2], range(2000, 2500))
        nodes[1].ok("PUT", f"{C}/snapshots/recover",
                    {"location": location(nodes[1], made["name"])}, timeout=120)
        for node in nodes:
            assert content(node) == before
        upsert(nodes[2], range(2000, 2500))
        nodes[0].ok("POST", "/v1/collections/c/verify")
        for node in nodes:
            no_rubbish(node)
        _, data = download(nodes[1], f"{C}/snapshots/{made['name']}")
        with Shoald(tmp_path / "one") as one:
            assert upload(one, data)[0] == 200
            assert content(one) == before


def test_a_restore_that_the_catalog_begins_too_late_is_given_up(tmp_path):
    with processes(tmp_path, 2) as nodes:
        catalog, gateway = nodes
        create(gateway)
        upsert(gateway, range(10))
        made = gateway.ok("POST", f"{C}/snapshots")
        upsert(gateway, range(10, 20))
        with catalog.standing_still():
            status, _ = gateway.call("PUT", f"{C}/snapshots/recover?timeout=2",
                                     {"location": location(gateway, made["name"])})
        assert status != 200
        until(lambda: gateway.times_logged("an unfinished restore is given up"), nodes)
        assert set(content(gateway)) == set(range(20))


def test_whole_storage(server, tmp_path):
    fill(server)
    create(server, "other", shards=2)
    upsert(server, range(300), name="other")
    made = server.ok("POST", "/snapshots")
    assert server.ok("GET", "/snapshots") == [made]
    status, data = download(server, f"/snapshots/{made['name']}")
    assert status == 200 and hashlib.sha256(data).hexdigest() == made["checksum"]
    with Shoald(tmp_path / "fresh") as fresh:
        for name in ("c", "other"):
            assert upload(fresh, data, name)[0] == 200
            assert content(fresh, name) == content(server, name)
        assert upload(fresh, data, "third")[0] == 400
    assert server.ok("DELETE", f"/snapshots/{made['name']}") is True


def test_the_only_shard_of_a_collection_has_snapshots_too(server):
    """With the official client's calls. They are the snapshots of the collection."""
    shard = f"{C}/shards/0"
    fill(server)
    before = content(server)
    with contextlib.closing(QdrantClient(url=f"http://{server.http}", timeout=60)) as client:
        assert client.list_shard_snapshots("c", 0) == []
        made = client.create_shard_snapshot("c", 0)
        assert client.list_shard_snapshots("c", 0) == [made]
        status, streamed = download(server, f"{shard}/snapshot")
        assert status == 200 and client.list_shard_snapshots("c", 0) == [made]
        upsert(server, range(1000), version=2)
        assert client.recover_shard_snapshot("c", 0, location(server, made.name))
        assert content(server) == before
        assert client.delete_shard_snapshot("c", 0, made.name)
        status, _ = download(server, f"{shard}/snapshots/{made.name}")
        assert status == 404
    create(server, "other")
    assert upload(server, streamed, "other")[0] == 200
    assert content(server, "other") == before
    assert server.call("GET", f"{C}/shards/1/snapshots")[0] == 404
    assert server.call("GET", "/collections/none/shards/0/snapshots")[0] == 404


def test_what_is_no_name_no_place_and_no_snapshot_is_refused(server, tmp_path):
    fill(server)
    before = content(server)
    made = server.ok("POST", f"{C}/snapshots")
    outside = tmp_path / "outside.snapshot"
    outside.write_bytes((server.data / "snapshots/c" / made["name"]).read_bytes())
    (server.data / "snapshots/link").symlink_to(outside)
    for where in ("http://127.0.0.1/x", "https://example.org/x", "s3://b/x", "ftp://h/x",
                  "file://../../etc/passwd", "link", f"file://{server.data}/snapshots/link",
                  "file://", "", "c", "\u0000", "x" * 9000):
        status, answer = server.call("PUT", f"{C}/snapshots/recover", {"location": where})
        assert status in (400, 422), (where, answer)
    # Elsewhere, whether it is there or not.
    for where in ("/etc/passwd", "/etc/nothing", outside, f"{server.data}/snapshots/../identity",
                  f"{server.data}/snapshots/../nothing"):
        status, answer = server.call("PUT", f"{C}/snapshots/recover",
                                     {"location": f"file://{where}"})
        assert status == 403 and "inside the snapshots directory" in answer["status"]["error"]
    assert server.ok("PUT", f"{C}/snapshots/recover", {
        "location": location(server, made["name"]).replace("file://", "file://localhost")})
    for name in ("..", "%2e%2e", "%2e%2e%2fc", "..%2f..%2fidentity", ".tmp", "x.snapshot",
                 f"..%2fc%2f{made['name']}", made["name"] + ".sha256", "%00", "a" * 300):
        for method in ("GET", "DELETE"):
            status, answer = server.call(method, f"{C}/snapshots/{name}")
            assert status == (400 if name == "%00" else 404), (method, name, answer)
    for body in ({}, {"location": 1}, {"location": "c", "checksum": 7}, {"location": "c",
                 "checksum": "abc"}, {"location": "c", "priority": "all"}, []):
        assert server.call("PUT", f"{C}/snapshots/recover", body)[0] in (400, 422), body
    status, answer = server.call("PUT", f"{C}/snapshots/recover",
                                 {"location": location(server, made["name"]), "checksum": "0" * 64})
    assert status == 400 and "checksum" in answer["status"]["error"]
    for path in ("/collections/none/snapshots", f"/collections/none/snapshots/{made['name']}"):
        assert server.call("GET", path)[0] == 404
    assert server.call("POST", f"{C}/snapshots/upload", b"x")[0] == 400
    assert upload(server, b"", field="snapshot")[0] == 400
    assert upload(server, b"not a snapshot" * 1000)[0] == 400
    assert upload(server, b"x", field="file")[0] == 400
    assert content(server) == before
    assert len(server.ok("GET", f"{C}/snapshots")) == 1
    no_rubbish(server)


def test_damaged_file_changes_nothing(server):
    fill(server)
    before = content(server)
    made = server.ok("POST", f"{C}/snapshots")
    _, data = download(server, f"{C}/snapshots/{made['name']}")
    r = random.Random(5)
    for i in range(40):
        broken = bytearray(data)
        if i % 4 == 0:
            broken = broken[:r.randrange(len(broken))]
        else:
            broken[r.randrange(len(broken))] ^= 1 << r.randrange(8)
        status, answer = upload(server, bytes(broken))
        # Padding between members means nothing to anybody, and has no checksum but the file's.
        if status != 200:
            assert status == 400, answer
        assert content(server) == before
    create(server, "other")
    assert upload(server, data, "c")[0] == 200
    server.ok("PUT", "/collections/wide", {"vectors": {"size": DIM + 1, "distance": "Euclid"}})
    status, answer = upload(server, data, "wide")
    assert status == 400 and "other vectors" in answer["status"]["error"]
    no_rubbish(server)


def test_killed_meanwhile_leaves_the_old_or_the_new(tmp_path):
    server = Shoald(tmp_path / "data").start()
    fill(server)
    old = content(server)
    made = server.ok("POST", f"{C}/snapshots")
    upsert(server, range(2000, 2400))
    new = content(server)
    r = random.Random(9)
    states = {"old": 0, "new": 0}
    for i in range(16):
        taking = i % 2 == 0
        path = f"{C}/snapshots" if taking else f"{C}/snapshots/recover"
        body = None if taking else {"location": location(server, made["name"])}

        def ask():
            with contextlib.suppress(OSError, http.client.HTTPException, AssertionError):
                server.call("POST" if taking else "PUT", path, body)

        asking = threading.Thread(target=ask)
        asking.start()
        time.sleep(r.random() * scaled(0.25))
        server.kill()
        asking.join()
        server.start()
        found = content(server)
        assert found in (old, new)
        states["old" if found == old else "new"] += 1
        server.ok("POST", "/v1/collections/c/verify")
        no_rubbish(server)
        names = [c["name"] for c in server.ok("GET", "/collections")["collections"]]
        assert names == ["c"]
        if found == old:  # put the later state back for the next round
            upsert(server, range(2000, 2400))
        for file in server.ok("GET", f"{C}/snapshots"):
            status, data = download(server, f"{C}/snapshots/{file['name']}")
            assert status == 200 and len(data) == file["size"]  # never half of one under its name
            tarfile.open(fileobj=io.BytesIO(data)).getnames()
    print(states)
    server.end()


def test_full_disk_leaves_no_rubbish(tmp_path):
    data = tmp_path / "data"
    data.mkdir()
    mount = subprocess.run(["mount", "-t", "tmpfs", "-o", "size=64m", "shoal-test", data],
                           capture_output=True, text=True)
    if mount.returncode != 0:
        pytest.skip(f"a small file system cannot be mounted here: {mount.stderr.strip()}")
    try:
        with Shoald(data) as server:
            fill(server)
            before = content(server)
            made = server.ok("POST", f"{C}/snapshots")
            _, file = download(server, f"{C}/snapshots/{made['name']}")
            filler = data / "filler"
            with open(filler, "wb", buffering=0) as f, contextlib.suppress(OSError):
                while True:
                    f.write(os.urandom(1 << 16))
            with open(filler, "r+b") as f:
                f.truncate(filler.stat().st_size - (100 << 10))
            assert server.call("POST", f"{C}/snapshots")[0] == 507
            assert upload(server, file)[0] == 507
            assert server.call("PUT", f"{C}/snapshots/recover",
                               {"location": location(server, made["name"])})[0] == 507
            no_rubbish(server)
            assert content(server) == before
            filler.unlink()
            server.ok("PUT", f"{C}/snapshots/recover", {"location": location(server, made["name"])})
            assert content(server) == before
    finally:
        subprocess.run(["umount", "--lazy", data], check=True)


def test_not_waited_for(server):
    fill(server)
    before = content(server)
    status, answer = server.call("POST", f"{C}/snapshots?wait=false")
    assert status == 202 and answer["status"] == "accepted"
    deadline = time.monotonic() + scaled(30)
    while not server.ok("GET", f"{C}/snapshots"):
        assert time.monotonic() < deadline
        time.sleep(0.02)
    [made] = server.ok("GET", f"{C}/snapshots")
    upsert(server, range(5000, 5010))
    status, answer = server.call("PUT", f"{C}/snapshots/recover?wait=false",
                                 {"location": location(server, made["name"])})
    assert status == 202, answer
    while content(server) != before:
        assert time.monotonic() < deadline
        time.sleep(0.05)
    status, answer = server.call("DELETE", f"{C}/snapshots/{made['name']}?wait=false")
    assert (status, answer["status"]) == (202, "accepted")
    assert server.ok("GET", f"{C}/snapshots") == []


def test_qdrant_client(server):
    fill(server)
    client = QdrantClient(url=f"http://{server.http}", timeout=60, check_compatibility=False)
    made = client.create_snapshot("c")
    assert [s.name for s in client.list_snapshots("c")] == [made.name]
    before = content(server)
    upsert(server, range(4000, 4100))
    assert client.recover_snapshot("c", location=location(server, made.name),
                                   checksum=made.checksum, priority="snapshot")
    assert content(server) == before
    assert client.recover_snapshot("copy", location=location(server, made.name))
    assert content(server, "copy") == before
    full = client.create_full_snapshot()
    assert [s.name for s in client.list_full_snapshots()] == [full.name]
    assert client.delete_full_snapshot(full.name)
    assert client.delete_snapshot("c", made.name)
    assert client.list_snapshots("c") == []


def test_a_restore_lifts_no_protection_that_is_set_meanwhile(tmp_path):
    """The restore notes the file's sum after its plan, and then waits for the silent node."""
    with Shoald(tmp_path / "a") as a:
        a.ok("PUT", C, {"vectors": {"size": DIM, "distance": "Dot"}})
        name = a.ok("POST", f"{C}/snapshots")["name"]
        file, noted = sorted(a.data.glob(f"snapshots/**/{name}*"))
        noted.unlink()
        with Shoald(tmp_path / "b", roles="node", join=a.nng) as b:
            a.ok("PUT", "/collections/other", {})  # This raises the cluster's version.
            with b.standing_still(), ThreadPoolExecutor() as pool:
                restoring = pool.submit(a.call, "PUT", f"{C}/snapshots/recover",
                                        {"location": file.as_uri()})
                until(noted.exists, [a])
                a.ok("PATCH", C, {"local_only": True})
                status, reply = restoring.result()
            assert status == 200 or "protection has changed" in str(reply)
            assert "'local_only': True" in str(a.ok("GET", C))
