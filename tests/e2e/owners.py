"""A server that takes every kind of credential, and clients of it."""

from __future__ import annotations

import contextlib
import os
import pathlib
import subprocess
import time
import urllib.parse
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

from issuer import Issuer
from provider import Provider
from shoald import BIN, Shoald, until
from test_access import OPERATOR, token

KEY = OPERATOR["api-key"]
DOCUMENTS = "/v1/collections/desk/documents"
POINTS = "/collections/notes/points"


def tenant_path(name: str) -> str:
    return f"/v1/tenants/{urllib.parse.quote(name, safe='')}"


@dataclass
class Client:
    server: Shoald
    key: str

    def call(self, method: str, path: str, body: object = None) -> tuple[int, Any]:
        status, reply = self.server.call(method, path, body, headers={"api-key": self.key})
        return status, reply

    def ok(self, method: str, path: str, body: object = None) -> Any:
        return self.server.ok(method, path, body, headers={"api-key": self.key})

    def put(self, **document: object) -> Any:
        return self.ok("PUT", DOCUMENTS, {"documents": [document]})

    def try_upload(self, text: str) -> tuple[int, Any]:
        part = "--X\r\nContent-Disposition: form-data; name="
        form = (f'{part}"purpose"\r\n\r\nassistants\r\n'
                f'{part}"file"; filename="a.txt"\r\n\r\n{text}\r\n--X--\r\n')
        status, reply = self.server.call("POST", "/v1/files", form.encode(), headers={
            "api-key": self.key, "Content-Type": "multipart/form-data; boundary=X"})
        return status, reply

    def upload(self, text: str) -> str:
        status, reply = self.try_upload(text)
        assert status == 200, reply
        return str(reply["id"])

    def scroll(self, collection: str) -> list[Any]:
        path = f"/collections/{urllib.parse.quote(collection, safe='')}/points/scroll"
        return list(self.ok("POST", path, {"limit": 10000})["points"])

    def command(self, *words: object) -> subprocess.CompletedProcess[str]:
        own = {"SHOALC_URL": f"http://{self.server.http}", "SHOALC_KEY": self.key,
               "XDG_DATA_HOME": f"{self.server.data}.share"}
        return subprocess.run([str(BIN / "shoal"), *map(str, words)], env={**os.environ, **own},
                              capture_output=True, text=True, check=False)


@dataclass
class Site:
    """It has the documents of `desk` and the points of `notes`, whose vectors have four numbers."""

    server: Shoald
    issuer: Issuer
    top: pathlib.Path

    @property
    def operator(self) -> Client:
        return Client(self.server, KEY)

    def client(self, key: str) -> Client:
        return Client(self.server, key)

    def create(self, tenant: str, **members: object) -> None:
        if self.operator.call("GET", tenant_path(tenant))[0] == 404:
            self.operator.ok("PUT", tenant_path(tenant), members)

    def new_key(self, tenant: str, **rights: object) -> str:
        self.create(tenant)
        return str(self.operator.ok("POST", f"{tenant_path(tenant)}/keys", rights)["key"])

    def person(self, tenant: str, **claims: object) -> str:
        self.create(tenant)
        return self.issuer.token(**{"org": tenant, "iat": time.time(), **claims})


def jwt(payload: dict[str, str] | None = None, **claims: object) -> str:
    """A token that writes to `desk` and `notes`, and is confined by the payload."""
    confined = {"payload": payload} if payload else {}
    access = [{"collection": name, "access": "rw", **confined} for name in ("desk", "notes")]
    return token({"iat": time.time(), "access": access, **claims})


@contextlib.contextmanager
def running_site(top: pathlib.Path) -> Iterator[Site]:
    with Provider(["big-chat", "word-embed"]) as provider, Issuer(top) as issuer, Shoald(
            top / "data", args=[
                "--api-key", KEY, "--request-log", top / "requests", "--source-roots", top,
                "--provider", f"{provider.url},generator=big-chat,context=100000",
                *issuer.args, "--oidc-tenant-claim", "org", "--oidc-grant", "write desk,notes",
                "--oidc-grant", "private-stores"]) as server:
        site = Site(server, issuer, top)
        until(lambda: len(site.operator.ok("GET", "/v1/status")["models"]) >= 2, [server])
        site.operator.ok("PUT", "/v1/collections/desk", {})
        site.operator.ok("PUT", "/collections/notes", {"vectors": {"size": 4, "distance": "Dot"}})
        yield site
