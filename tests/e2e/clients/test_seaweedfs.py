"""Backups and sleep in a real S3-compatible server: SeaweedFS (deps/seaweedfs.sh). It listens on
free ports of loopback, and reports to nobody."""

import random
import signal

import pytest
from remotes import KEY, SECRET, seaweedfs
from shoald import Shoald, until
from stores import count, health, listed, make, restore, sleep, sleeping, write


@pytest.fixture(scope="module")
def seaweed(tmp_path_factory):
    with seaweedfs(tmp_path_factory.mktemp("seaweed")) as running:
        yield running


def server(seaweed, folder, prefix, env=None, **more):
    return Shoald(folder, env=seaweed.env | (env or {}), args=[
        "--zone", "eu", "--backup-to", f"s3://bucket/{prefix}",
        "--backup-to", f"s3://bucket/{prefix}-eu,zone=eu"], **more)


def test_a_successor_gets_backups_and_sleeping_collections_of_two_stores(seaweed, tmp_path):
    with server(seaweed, tmp_path / "a", "p") as a, \
            server(seaweed, tmp_path / "g", "p", roles="gateway", join=a.nng) as gateway:
        make(a, "books", 30)
        make(a, "contracts", 20, zones=["eu"])
        first = a.ok("POST", "/v1/snapshots")["name"]
        write(a, "books", range(40))
        gateway.ok("POST", "/v1/snapshots")
        a.ok("DELETE", f"/v1/snapshots/{first}")
        write(a, "contracts", range(25))
        sleep(gateway, "contracts")
        assert [s["state"] for s in health(a)] == ["ok", "ok"]
    with server(seaweed, tmp_path / "b", "p") as b:
        assert [(c["collection"], c["zone"]) for c in listed(b)] == [("contracts", "eu")]
        assert restore(b)["owns_store"] and sleeping(b) == {"contracts": 25}
        assert (count(b, "books"), count(b, "contracts")) == (40, 25)
        b.ok("DELETE", "/collections/contracts")
        b.ok("DELETE", f"/v1/snapshots/sleep-{listed(b)[0]['cluster']}")
        until(lambda: not listed(b), [b])


def test_a_refused_key_is_read_again_from_its_file(seaweed, tmp_path):
    file = tmp_path / "credentials"
    file.write_text("[default]\naws_access_key_id=revoked\naws_secret_access_key=revoked\n")
    env = {"AWS_ACCESS_KEY_ID": "", "AWS_SHARED_CREDENTIALS_FILE": str(file)}
    with server(seaweed, tmp_path / "a", "keys", env) as a:
        until(lambda: "InvalidAccessKeyId" in health(a)[0].get("trouble", ""), [a])
        file.write_text(f"[default]\naws_access_key_id={KEY}\naws_secret_access_key={SECRET}\n")
        assert a.ok("POST", "/v1/snapshots")["whole"]


def test_a_store_that_stands_still_shows_in_the_status_and_heals(seaweed, tmp_path):
    with server(seaweed, tmp_path / "a", "still") as a:
        make(a, "c", 5)
        make(a, "awake", 5)
        sleep(a, "c")
        seaweed.process.send_signal(signal.SIGSTOP)
        try:
            status, answer = a.call("POST", "/collections/c/points/scroll?timeout=1", {})
            assert status == 503, answer
            until(lambda: health(a)[0]["state"] == "failed", [a])
            assert count(a, "awake") == 5
        finally:
            seaweed.process.send_signal(signal.SIGCONT)
        assert count(a, "c") == 5
        until(lambda: health(a)[0]["state"] == "none", [a])


def test_a_gateway_without_data_reads_a_sleeping_collection_by_range(seaweed, tmp_path):
    notes = [random.Random(i).randbytes(4000).hex() for i in range(600)]
    search = {"query": [1, 0], "limit": 5, "with_payload": True}
    with server(seaweed, tmp_path / "a", "ranges") as a, \
            server(seaweed, tmp_path / "g", "ranges", roles="gateway", join=a.nng) as gateway:
        make(a, "c", 1)
        a.ok("PUT", "/collections/c/points?wait=true", {"points": [
            {"id": i, "vector": [i * 7 % 601, 1], "payload": {"note": note}}
            for i, note in enumerate(notes)]})
        awake = a.ok("POST", "/collections/c/points/query", search)
        sleep(gateway, "c")
        assert gateway.ok("POST", "/collections/c/points/query", search) == awake
        assert gateway.ok("GET", "/v1/status")["store_cache"]["fetched_bytes"] < 1e6
        page = gateway.ok("POST", "/collections/c/points/scroll", {"limit": 600})
        assert [point["payload"]["note"] for point in page["points"]] == notes
        assert sleeping(gateway) == {"c": 600}
