"""SeaweedFS and rclone (deps/seaweedfs.sh, deps/rclone.sh) on free ports of loopback.

Each of REMOTES serves the folder `files` as a source. It gives the address, the server's variables,
its process, and `publish`, which is called after the files have changed."""

import contextlib
import http.client
import json
import os
import pathlib
import signal
import socket
import subprocess
import types
from urllib.parse import quote

import pytest
from s3 import Bucket
from shoald import scaled, until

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


def installed(name):
    script = pathlib.Path(__file__).parents[2] / f"deps/{name}.sh"
    subprocess.run([script, "build"], check=True)
    folder = pathlib.Path(subprocess.check_output([script, "path"], text=True).strip())
    if not (folder / "ready").exists():
        pytest.skip(f"{name} is missing: install micromamba")
    return folder / "bin"


def takes_writes(filer_port):
    """The first write to a bucket waits for the volume server, and for new volumes."""
    def status(method, body=None):
        filer = http.client.HTTPConnection("127.0.0.1", filer_port, timeout=scaled(90))
        with contextlib.closing(filer):
            filer.request(method, "/buckets/bucket/probe", body)
            return filer.getresponse().status

    return status("PUT", b"x" * 4096) == 201 and status("DELETE") == 204


@contextlib.contextmanager
def seaweedfs(folder):
    ports, weed = free_ports(), installed("seaweedfs") / "weed"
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
            until(lambda: takes_writes(ports["filer.port"]))
            env = {name: "" for name in os.environ if name.startswith("AWS_")}
            yield types.SimpleNamespace(process=process, env=env | {
                "AWS_ACCESS_KEY_ID": KEY, "AWS_SECRET_ACCESS_KEY": SECRET,
                "AWS_ENDPOINT_URL": f"http://127.0.0.1:{ports['s3.port']}"})
        finally:
            process.kill()


def rclone_environment(folder, **remote):
    """Describes the remote `far`."""
    lines = "".join(f"{name} = {value}\n" for name, value in remote.items())
    (folder / "rclone.conf").write_text(f"[far]\n{lines}")
    return {"PATH": f"{installed('rclone')}:{os.environ['PATH']}", "HOME": str(folder),
            "RCLONE_CONFIG": str(folder / "rclone.conf"), "RCLONE_LOW_LEVEL_RETRIES": "2"}


@contextlib.contextmanager
def in_seaweedfs(folder, files):
    with seaweedfs(folder) as weed:
        env = rclone_environment(folder, type="s3", provider="SeaweedFS", access_key_id=KEY,
                                 secret_access_key=SECRET, endpoint=weed.env["AWS_ENDPOINT_URL"],
                                 env_auth="false", no_check_bucket="true", no_head="true")
        weed.address = "s3://bucket/team docs"
        weed.publish = lambda: subprocess.run(
            ["rclone", "sync", "--checksum", files, "far:bucket/team docs"], env=env, check=True)
        yield weed


@contextlib.contextmanager
def over_webdav(folder, files):
    """SIGHUP makes the server forget its listings."""
    port = free_ports()["s3.port"]
    hidden = subprocess.check_output(["rclone", "obscure", SECRET], text=True,
                                     env=rclone_environment(folder)).strip()
    env = rclone_environment(folder, type="webdav", url=f"http://127.0.0.1:{port}", user=KEY,
                             pacer_min_sleep="0.01ms", **{"pass": hidden})
    with subprocess.Popen(["rclone", "serve", "webdav", "-q", files, f"--addr=127.0.0.1:{port}",
                           "--user", KEY, "--pass", SECRET],
                          env=env) as process:
        try:
            until(lambda: listens(port))
            yield types.SimpleNamespace(address="rclone:far:", env=env, process=process,
                                        publish=lambda: process.send_signal(signal.SIGHUP))
        finally:
            process.kill()


@contextlib.contextmanager
def in_stand_in(_, files):
    """It has no process, but lists what is `fetched`."""
    def publish():
        bucket.objects = {quote(f"/bucket/{path.relative_to(files)}"): path.read_bytes()
                          for path in files.rglob("*") if path.is_file()}

    with Bucket() as bucket:
        fetched = []
        bucket.fail = lambda _, path: None if "?" in path else fetched.append(path)
        bucket.server.handle_error = lambda *_: None  # A killed client hangs up.
        yield types.SimpleNamespace(address="s3://bucket", env=bucket.environment(),
                                    publish=publish, fetched=fetched)


REMOTES = {"stand-in": in_stand_in, "seaweedfs": in_seaweedfs, "rclone": over_webdav}
