"""Every client of HTTPS trusts the certificates that the same variables name."""

import http.server
import json
import os
import pathlib
import ssl
import subprocess
import threading

import pytest
from shoald import BIN, Shoald, scaled, until

TLS = pathlib.Path(__file__).parents[1] / "tls"
VARIABLES = ["REQUESTS_CA_BUNDLE", "CURL_CA_BUNDLE", "SSL_CERT_FILE"]


class Refuser(http.server.BaseHTTPRequestHandler):
    """A request that comes this far has trusted the certificate."""

    def do_GET(self):
        self.server.is_trusted = True
        self.send_error(400)

    do_HEAD = do_GET

    def log_message(self, *_):
        pass


@pytest.fixture
def site(monkeypatch):
    for name in list(os.environ):
        if name in VARIABLES or name.startswith(("AWS_", "HF_")) or "proxy" in name.lower():
            monkeypatch.delenv(name)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(TLS / "node.pem", TLS / "node.key")
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Refuser) as server:
        server.socket = context.wrap_socket(server.socket, server_side=True)
        server.url = f"https://127.0.0.1:{server.server_port}"
        server.is_trusted = False
        threading.Thread(target=server.serve_forever, args=[0.01], daemon=True).start()
        yield server
        server.shutdown()


def shoal(folder, env, *words):
    env = {**os.environ, "HOME": str(folder), "XDG_DATA_HOME": str(folder), **env}
    return subprocess.run([BIN / "shoal", *words], env=env, capture_output=True, text=True,
                          check=False, timeout=scaled(60)).stderr


def hub(url, folder, env):
    return shoal(folder, {**env, "HF_ENDPOINT": url}, "model", "pull", "someone/model")


def client(url, folder, env):
    return shoal(folder, env, "--url", url, "status")


def provider(url, folder, env):
    with Shoald(folder / "data", args=["--provider", url], env=env) as server:
        def status():
            return json.dumps(server.ok("GET", "/v1/status"))
        until(lambda: "answers 400" in status() or "certificate" in status(), [server])
        return status()


def bucket(url, folder, env):
    keys = {"AWS_ACCESS_KEY_ID": "a", "AWS_SECRET_ACCESS_KEY": "b", "AWS_ENDPOINT_URL": url}
    with Shoald(folder / "data", args=["--backup-to", "s3://b"], env={**keys, **env}) as server:
        return json.dumps(server.call("GET", "/v1/snapshots")[1])


USERS = [hub, client, provider, bucket]


@pytest.mark.parametrize("variable", VARIABLES)
@pytest.mark.parametrize("use", USERS)
def test_each_variable_holds_for_each_client(site, tmp_path, use, variable):
    told = use(site.url, tmp_path, {variable: str(TLS / "ca.pem")})
    assert site.is_trusted, told


@pytest.mark.parametrize("use", USERS)
def test_without_a_variable_a_private_authority_is_not_trusted(site, tmp_path, use):
    assert "certificate" in use(site.url, tmp_path, {})
    assert not site.is_trusted


@pytest.mark.parametrize("use", USERS)
def test_a_file_that_cannot_be_read_is_named(site, tmp_path, use):
    told = use(site.url, tmp_path, {"SSL_CERT_FILE": "/no/such.pem"})
    assert "no trusted certificates can be read from /no/such.pem" in told


@pytest.mark.parametrize(("use", "own"), [(provider, "SSL_CERT_FILE"), (bucket, "AWS_CA_BUNDLE")])
def test_the_variable_of_a_client_comes_before_the_others(site, tmp_path, use, own):
    env = {"REQUESTS_CA_BUNDLE": str(TLS / "rsa.pem"), own: str(TLS / "ca.pem")}
    told = use(site.url, tmp_path, env)
    assert site.is_trusted, told
