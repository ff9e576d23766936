"""The server's side of the console: its files, their headers and size, and what a key is told about
itself. tests/e2e/clients/test_screens.py has the screens, in a browser."""

from __future__ import annotations

import gzip
import http.client
import pathlib
import re
from collections.abc import Iterator

import pytest
from shoald import Shoald

SOURCE = pathlib.Path(__file__).parents[2] / "console/src"
FILES = sorted(file for file in SOURCE.iterdir() if not file.name.endswith(".d.ts"))
TYPES = {".html": "text/html", ".css": "text/css", ".js": "text/javascript",
         ".svg": "image/svg+xml"}
OPERATOR = {"api-key": "operators-key"}
BROWSER = "text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8"
JAVA = "text/html, image/gif, image/jpeg, *; q=.2, */*; q=.2"


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Shoald]:
    args = ["--api-key", OPERATOR["api-key"], "--read-only-api-key", "readers-key"]
    with Shoald(tmp_path_factory.mktemp("console") / "data", args=args) as running:
        yield running


def get(server: Shoald, target: str, headers: dict[str, str] | None = None
        ) -> tuple[int, dict[str, str], bytes]:
    connection = http.client.HTTPConnection(server.http)
    connection.request("GET", target, headers=headers or {})
    response = connection.getresponse()
    found = response.status, dict(response.getheaders()), response.read()
    connection.close()
    return found


def test_a_browser_is_led_to_the_console_and_a_program_is_not(server: Shoald) -> None:
    status, fields, _ = get(server, "/", {"Accept": BROWSER})
    assert (status, fields["Location"]) == (302, "/dashboard")
    for headers in ({}, {"Accept": "*/*"}, {"Accept": "application/json"}, {"Accept": JAVA}):
        assert server.ok("GET", "/", headers=headers)["title"] == "shoal - vector search engine"


def test_each_file_is_served_as_it_is_without_a_key(server: Shoald) -> None:
    page = SOURCE / "index.html"
    targets = {"/dashboard": page, "/dashboard/": page, "/dashboard?collection=notes": page,
               **{f"/dashboard/{file.name}": file for file in FILES}}
    for target, file in targets.items():
        status, fields, body = get(server, target)
        assert (status, body) == (200, file.read_bytes()), target
        assert fields["Content-Type"].split(";")[0] == TYPES[file.suffix]
        assert fields["X-Content-Type-Options"] == "nosniff"
    for name in ("types.d.ts", "..%2Fpackage.json", "nothing"):
        assert get(server, f"/dashboard/{name}")[0] == 404


def test_the_policy_allows_nothing_inline_and_nothing_from_elsewhere(server: Shoald) -> None:
    policy = get(server, "/dashboard")[1]["Content-Security-Policy"]
    rules = {name: set(values) for name, *values in map(str.split, policy.split(";"))}
    assert rules.pop("require-trusted-types-for") == {"'script'"}
    assert rules.pop("img-src") == {"'self'", "blob:"}
    for name in ("default-src", "base-uri", "form-action", "frame-ancestors", "trusted-types"):
        assert rules.pop(name) == {"'none'"}
    assert all(values == {"'self'"} for values in rules.values())


def test_a_browser_keeps_a_file_until_it_changes(server: Shoald) -> None:
    fields = get(server, "/dashboard/main.js")[1]
    assert fields["Cache-Control"] == "no-cache"
    held = {"If-None-Match": fields["ETag"]}
    status, _, body = get(server, "/dashboard/main.js", held)
    assert (status, body) == (304, b"")
    assert get(server, "/dashboard/api.js", held)[0] == 200


def test_the_console_is_whole_and_small(server: Shoald) -> None:
    text = "".join(file.read_text() for file in FILES)
    named = set(re.findall(r'"(?:\./|/dashboard/)([\w.]+)"', text))
    assert named | {"index.html"} == {file.name for file in FILES}
    from_afar = {"Accept-Encoding": "gzip", "Forwarded": "for=192.0.2.1"}
    sent = [get(server, f"/dashboard/{file.name}", from_afar)[2] for file in FILES]
    print(sum(map(len, sent)), "bytes are sent;", len(gzip.compress(text.encode())), "as one gzip")
    assert sum(map(len, sent)) < 150_000


def new_key(server: Shoald, tenant: str, settings: dict[str, object]) -> tuple[str, dict[str, str]]:
    made = server.ok("POST", f"/v1/tenants/{tenant}/keys", settings, headers=OPERATOR)
    return f"{tenant}/{made['id']}", {"api-key": made["key"]}


def test_a_key_is_told_whose_it_is_and_what_it_may_do(server: Shoald) -> None:
    server.ok("PUT", "/v1/tenants/cleo", headers=OPERATOR)
    name, key = new_key(server, "cleo", {"access": "read", "collections": ["notes", "team-*"]})
    assert server.ok("GET", "/v1/caller", headers=key) == {
        "name": name, "role": "tenant",
        "grants": [{"collections": pattern, "access": "read", "all_points": False}
                   for pattern in ("notes", "team-*")]}
    for role, access in (("operator", "manage"), ("reader", "read")):
        assert server.ok("GET", "/v1/caller", headers={"api-key": f"{role}s-key"}) == {
            "name": role, "role": role,
            "grants": [{"collections": "*", "access": access, "all_points": True}]}
    assert server.call("GET", "/v1/caller")[0] == 401


def test_a_key_sees_its_own_budgets_and_no_others(server: Shoald) -> None:
    for tenant in ("ada", "bob"):
        server.ok("PUT", f"/v1/tenants/{tenant}", {"limits": "all=requests:50/24h"},
                  headers=OPERATOR)
    keys = [new_key(server, tenant, {"limits": "one=requests:20/24h"})
            for tenant in ("ada", "ada", "bob")]
    for _, key in keys:
        server.ok("GET", "/collections", headers=key)
    name, key = keys[0]
    server.ok("POST", "/v1/limits/check", {"key": "customer"}, headers=key)
    uses = server.ok("GET", "/v1/caller/limits", headers=key)
    assert {(use["of"], use["who"], use["remaining"]) for use in uses} == {
        ("tenant", "ada", 48), ("key", name, 19)}
