"""Backups and sleep in a real S3-compatible server: SeaweedFS (deps/seaweedfs.sh). It listens on
free ports of loopback, and reports to nobody."""

import contextlib
import json
import os
import pathlib
import signal
import socket
import subprocess
import types

import pytest
from shoald import Shoald, scaled, until
from stores import count, health, listed, make, restore, sleep, sleeping, write

SCRIPT = pathlib.Path(__file__).parents[3] / "deps/seaweedfs.sh"
KEY, SECRET = "shoal", "secret/with+signs"
SERVICES = [f"{name}.port{kind}" for name in ("master", "volume", "filer", "s3")
            for kind in ("", ".grpc")]


def free_ports():
    with contextlib.ExitStack() as held:
        probes = [held.enter_context(socket.create_server(("127.0.0.1", 0))) for _ in SERVICES]
        return {name: probe.getsockname()[1] for name, probe in zip(SERVICES, probes, strict=True)}


def listens(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


@pytest.fixture(scope="module")
def seaweed(tmp_path_factory):
    subprocess.run([SCRIPT, "build"], check=True)
    installed = pathlib.Path(subprocess.check_output([SCRIPT, "path"], text=True).strip())
    if not (installed / "ready").exists():
        pytest.skip("SeaweedFS is missing: install micromamba")
    folder, ports, weed = tmp_path_factory.mktemp("seaweed"), free_ports(), installed / "bin/weed"
    (folder / "s3.json").write_text(json.dumps({"identities": [{
        "name": "shoal", "credentials": [{"accessKey": KEY, "secretKey": SECRET}],
        "actions": ["Read", "Write", "List"]}]}))
    alone = {"cwd": folder, "env": {"HOME": str(folder), "PATH": os.environ["PATH"]}}
    with open(folder / "log", "wb") as log, subprocess.Popen(
            [weed, "server", "-s3", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", f"-dir={folder}",
             "-master.telemetry=false", "-master.peers=none", "-master.volumeSizeLimitMB=64",
             "-volume.max=32", "-s3.port.iceberg=0", "-s3.config=s3.json",
             "-s3.localSocket=s3.sock", "-filer.localSocket=filer.sock",
             *(f"-{name}={port}" for name, port in ports.items())],
            stdout=log, stderr=log, **alone) as process:
        try:
            until(lambda: process.poll() is not None or listens(ports["s3.port"]))
            assert process.poll() is None, (folder / "log").read_text()
            master = f"127.0.0.1:{ports['master.port']}.{ports['master.port.grpc']}"
            subprocess.run([weed, "shell", f"-master={master}"], check=True, timeout=scaled(90),
                           input=b"s3.bucket.create -name bucket\n", **alone)
            env = {name: "" for name in os.environ if name.startswith("AWS_")}
            yield types.SimpleNamespace(process=process, env=env | {
                "AWS_ACCESS_KEY_ID": KEY, "AWS_SECRET_ACCESS_KEY": SECRET,
                "AWS_ENDPOINT_URL": f"http://127.0.0.1:{ports['s3.port']}"})
        finally:
            process.kill()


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
            assert a.call("POST", "/collections/c/points/count?timeout=1", {})[0] == 503
            until(lambda: health(a)[0]["state"] == "failed", [a])
            assert count(a, "awake") == 5
        finally:
            seaweed.process.send_signal(signal.SIGCONT)
        assert count(a, "c") == 5
        until(lambda: health(a)[0]["state"] == "none", [a])
