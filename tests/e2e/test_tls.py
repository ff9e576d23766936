"""TLS on both ports: a cluster whose processes, clients and generator know each other by
certificates."""

import concurrent.futures
import contextlib
import http.client
import os
import pathlib
import shutil
import signal
import socket
import ssl
import subprocess

import pytest
from shoald import ALL_ROLES, BIN, MODELS, Shoald, scaled, until

FILES = pathlib.Path(os.environ.get("SHOAL_TEST_FILES", "tests")) / "tls"
CA = FILES / "ca.pem"


def options(name, folder=FILES):
    return ["--tls-cert", folder / f"{name}.pem", "--tls-key", folder / f"{name}.key",
            "--tls-ca", CA]


def shoal(url, *words):
    return subprocess.run([BIN / "shoal", "--url", url, *words], capture_output=True, text=True,
                          timeout=scaled(60), check=False)


def address(node, name):
    """Of the NNG port, with the files of TLS."""
    port = node.nng.rsplit(":", 1)[1]
    return (f"shoal://127.0.0.1:{port}?ca={CA}&cert={FILES / name}.pem&key={FILES / name}.key")


@pytest.fixture
def trusting():
    return ssl.create_default_context(cafile=CA)


def test_a_cluster_speaks_tls_and_lets_in_only_its_own(tmp_path, trusting):
    with contextlib.ExitStack() as running:
        a = running.enter_context(Shoald(tmp_path / "a", name="a", roles=ALL_ROLES, tls=trusting,
                                         kinds=["embedder"], args=options("node")))
        assert a.nng.startswith("tls+tcp://")
        b = running.enter_context(Shoald(tmp_path / "b", name="b", roles="gateway,node",
                                         join=a.nng, tls=trusting, args=options("node")))
        a.ok("PUT", "/collections/c", {"vectors": {"size": 2, "distance": "Dot"},
                                       "shard_number": 2, "replication_factor": 1})
        a.ok("PUT", "/collections/c/points?wait=true",
             {"points": [{"id": i, "vector": [i, 1]} for i in range(50)]})
        assert b.ok("POST", "/collections/c/points/count", {})["count"] == 50
        a.wait_models()
        a.ok("POST", "/v1/embeddings", {"input": "by a process that joined over TLS"})

        assert "50 points" in shoal(address(b, "node"), "status").stdout
        https = f"https://{b.http}?ca={CA}"
        assert "50 points" in shoal(https, "status").stdout
        assert shoal(address(b, "stranger"), "--timeout", "3s", "status").returncode != 0
        for url, advice in ((f"https://{b.http}", "?ca=FILE"),
                            (f"http://{b.http}", f"https://{b.http}"),
                            (f"shoal://{b.nng.split('//')[1]}", "whether it speaks TLS")):
            assert advice in shoal(url, "--timeout", "3s", "status").stderr
        refused = shoal(f"https://{b.http}?ca={FILES}/stranger.pem", "status").stderr
        assert "certificate" in refused and "?ca=FILE" not in refused
        c = running.enter_context(Shoald(tmp_path / "c", name="c", roles="gateway", join=a.nng,
                                         http="http://127.0.0.1:0", args=options("node")))
        until(lambda: "50 points" in shoal(f"http://{c.http}", "status").stdout, [c])
        with pytest.raises(ssl.SSLError):
            ssl.create_default_context().wrap_socket(
                socket.create_connection(b.http.split(":")), server_hostname="127.0.0.1")


def test_new_certificates_are_taken_without_a_restart(tmp_path, trusting):
    def shown(server):
        host, port = server.http.split(":")
        with trusting.wrap_socket(socket.create_connection((host, port)),
                                  server_hostname=host) as s:
            return s.getpeercert()["subject"][0][0][1]

    for kind in ("pem", "key"):
        shutil.copy(FILES / f"node.{kind}", tmp_path / f"own.{kind}")
    with contextlib.ExitStack() as stack:
        manager = stack.enter_context(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        manager.bind(str(tmp_path / "notify"))
        manager.settimeout(scaled(60))
        server = stack.enter_context(Shoald(tmp_path / "a", tls=trusting,
                                            args=options("own", tmp_path),
                                            env={"NOTIFY_SOCKET": manager.getsockname()}))
        assert manager.recv(200) == b"READY=1"

        def reload():
            server.process.send_signal(signal.SIGHUP)
            assert manager.recv(200).startswith(b"RELOADING=1\n")
            assert manager.recv(200) == b"READY=1"

        stays = http.client.HTTPSConnection(*server.http.split(":"), context=trusting)
        stays.request("GET", "/livez")
        assert stays.getresponse().read()
        (tmp_path / "own.key").write_text("half written")
        reload()
        assert shown(server) == "node"
        assert "own.key" in server.tail()
        for kind in ("pem", "key"):
            shutil.copy(FILES / f"elsewhere.{kind}", tmp_path / f"own.{kind}")
        reload()
        trusting.check_hostname = False
        assert shown(server) == "elsewhere"
        stays.request("GET", "/livez")
        assert stays.getresponse().status == 200


@pytest.mark.parametrize(("given", "said"), [
    ([], ["nng=tcp://0.0.0.0", "http=0.0.0.0"]),
    (["--api-key", "k", "--tls-cert", FILES / "node.pem", "--tls-key", FILES / "node.key"], []),
    (["--api-key", "k", *options("node")], []),
    (["--read-only-api-key", "k", *options("node")], []),
    (["--api-key", "k", *options("node"), "--http", "http://0.0.0.0:0"], []),
    pytest.param(["--roles", "generator", "--join", "tcp://127.0.0.1:1", "--advertise",
                  "tcp://127.0.0.1:2"], ["use the models"],
                 marks=pytest.mark.skipif(not MODELS.is_dir(), reason="no models")),
])
def test_a_port_that_is_open_to_all_is_told_at_the_start(tmp_path, given, said):
    with Shoald(tmp_path / "a", http="0.0.0.0:0", nng="tcp://0.0.0.0:0", args=given) as server:
        told = [line for line in server.tail().splitlines() if "OPEN PORT" in line]
    assert len(told) == len(said)
    assert all(any(s in line for line in told) for s in said)


@pytest.mark.parametrize(("given", "said"), [
    (["--tls-cert", FILES / "node.pem"], "--tls-key"),
    (["--tls-ca", CA], "--tls-cert"),
    (["--http", "https://127.0.0.1:0"], "--tls-cert"),
    (["--tls-cert", FILES / "node.pem", "--tls-key", FILES / "stranger.key"], "is not the key of"),
    (["--tls-cert", FILES / "none.pem", "--tls-key", FILES / "node.key"], "none.pem"),
])
def test_files_that_do_not_fit_are_refused_at_the_start(tmp_path, given, said):
    run = subprocess.run([BIN / "shoald", "--data", tmp_path / "d", "--http", "127.0.0.1:0",
                          "--nng", "tcp://127.0.0.1:0", *given],
                         capture_output=True, text=True, timeout=scaled(60), check=False)
    assert run.returncode == 2 and said in run.stderr


def test_clients_shake_hands_at_once_with_an_rsa_key(tmp_path):
    """Signing changes an RSA key, and all connections of a port share one."""
    cert, key = FILES / "rsa.pem", FILES / "rsa.key"
    context = ssl.create_default_context(cafile=cert)
    context.load_cert_chain(cert, key)

    def shake(address):
        with socket.create_connection(("127.0.0.1", int(address.rsplit(":", 1)[1]))) as plain:
            plain.settimeout(scaled(60))
            context.wrap_socket(plain, server_hostname="127.0.0.1").close()

    given = ["--tls-cert", cert, "--tls-key", key, "--tls-ca", cert]
    with (Shoald(tmp_path / "a", args=given) as server,
          concurrent.futures.ThreadPoolExecutor(8) as clients):
        list(clients.map(shake, [server.nng] * 150 + [server.http] * 30))
