"""Temporary keys are renewed. Every source is a mock on loopback, which a variable names.

The mocks follow the shapes that Amazon's own programs expect of STS's AssumeRoleWithWebIdentity, of
a container's credentials endpoint, and of the second version of EC2's metadata service."""

import http.server
import json
import os
import threading
import time
import urllib.parse

import pytest
from s3 import Bucket
from shoald import Shoald, until

ROLE = "arn:aws:iam::1:role/backups"


class Issuer(http.server.ThreadingHTTPServer):
    """It gives the keys that `rotate` has made last, to those who bring the last token."""

    def __init__(self, bucket, folder):
        super().__init__(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.bucket, self.folder = bucket, folder
        self.serial, self.seconds, self.is_down = 0, 3600, False
        bucket.keys.clear()
        self.rotate()
        threading.Thread(target=self.serve_forever, args=[0.02], daemon=True).start()

    def rotate(self):
        self.serial += 1
        self.key, self.secret, self.token = (f"{w}{self.serial}" for w in ("key", "s/+", "t+="))
        self.identity = f"identity/+{self.serial}"
        self.bucket.keys[self.key] = (self.secret, self.token)
        (self.folder / "identity").write_text(self.identity + "\n")
        (self.folder / "credentials").write_text(
            f"[default]\naws_access_key_id=other\n\n[ours]\naws_access_key_id = {self.key}\r\n"
            f"aws_secret_access_key = {self.secret}\naws_session_token={self.token}\n")

    def variables(self, source):
        identity = str(self.folder / "identity")
        return {
            "file": {"AWS_SHARED_CREDENTIALS_FILE": str(self.folder / "credentials"),
                     "AWS_PROFILE": "ours"},
            "web identity": {"AWS_ROLE_ARN": ROLE, "AWS_WEB_IDENTITY_TOKEN_FILE": identity,
                             "AWS_ENDPOINT_URL_STS": self.url},
            "container": {"AWS_CONTAINER_CREDENTIALS_FULL_URI": f"{self.url}/v1/credentials",
                          "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": identity},
            "instance": {"AWS_EC2_METADATA_SERVICE_ENDPOINT": self.url},
        }[source]


class Handler(http.server.BaseHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def reply(self):
        issuer = self.server
        form = dict(urllib.parse.parse_qsl(
            self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()))
        keys = {"AccessKeyId": issuer.key, "SecretAccessKey": issuer.secret, "Token": issuer.token,
                "Expiration": time.strftime("%FT%TZ", time.gmtime(time.time() + issuer.seconds))}
        roles = "/latest/meta-data/iam/security-credentials/"
        if (form.get("Action"), form.get("RoleArn"), form.get("WebIdentityToken")) == (
                "AssumeRoleWithWebIdentity", ROLE, issuer.identity):
            keys["SessionToken"] = keys.pop("Token")
            return "".join(f"<{name}>{value}</{name}>" for name, value in keys.items())
        if self.path == "/v1/credentials" and self.headers["Authorization"] == issuer.identity:
            return json.dumps(keys)
        if (self.command, self.path) == ("PUT", "/latest/api/token"):
            return self.headers["X-aws-ec2-metadata-token-ttl-seconds"] and "session"
        if self.headers["X-aws-ec2-metadata-token"] == "session":
            return {roles: "backups", f"{roles}backups": json.dumps(keys)}.get(self.path)
        return None

    def do_GET(self):
        body = "" if self.server.is_down else self.reply() or ""
        self.send_response(200 if body else 403)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body.encode())

    do_PUT = do_POST = do_GET


@pytest.fixture
def issuer(tmp_path):
    with Bucket() as bucket, Issuer(bucket, tmp_path) as running:
        yield running
        running.shutdown()


def server_of(issuer, source):
    # No variable of whoever runs the test may name a real source.
    env = {name: "" for name in os.environ if name.startswith("AWS_")}
    env |= issuer.bucket.environment(AWS_ACCESS_KEY_ID="", **issuer.variables(source))
    return Shoald(issuer.folder / "a", args=["--backup-to", "s3://bucket"], env=env)


@pytest.mark.parametrize("source", ["file", "web identity", "container", "instance"])
def test_keys_that_the_store_refuses_are_renewed(issuer, source):
    with server_of(issuer, source) as server:
        server.ok("GET", "/v1/snapshots")
        issuer.rotate()
        del issuer.bucket.keys["key1"]
        server.ok("GET", "/v1/snapshots")
        assert issuer.bucket.callers[-1][0] == "key2"


def test_keys_are_renewed_before_their_end_and_a_source_that_fails_is_named(issuer):
    issuer.seconds = 2
    callers = issuer.bucket.callers
    with server_of(issuer, "container") as server:
        server.ok("GET", "/v1/snapshots")
        issuer.seconds = 3600
        issuer.rotate()
        until(lambda: server.ok("GET", "/v1/snapshots") == [] and callers[-1][0] == "key2")
        assert len({port for _, port in callers}) <= 2 < len(callers)  # Connections are kept.
        issuer.is_down = True
        issuer.bucket.keys.clear()
        said = server.call("GET", "/v1/snapshots")[1]["status"]["error"]
        assert "ExpiredToken" in said and f"no credentials from {issuer.url}" in said
    assert server.times_logged(issuer.secret) == 0
