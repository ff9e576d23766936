"""A backend that acts for a user has the rights that both have. test_isolation.py and
test_readers_proof.py run their proofs with such a credential too, and test_fronts.py has the
library's handle."""

from __future__ import annotations

import json
import pathlib
import re
from collections.abc import Iterator
from typing import Any

import pytest
from provider import Provider
from shoald import Shoald, acting, until
from test_access import OPERATOR, token

KEY, READ_ONLY = OPERATOR["api-key"], "readers-key"
POINTS = "/collections/notes/points"
#: The payloads of the points 1 to 6.
PAYLOADS = [{"tenant": "acme"}, {"tenant": "acme", "_readers": ["user:ada"]},
            {"tenant": "acme", "_readers": ["group:hr"]}, {"tenant": "zeta"},
            {"tenant": "zeta", "_readers": ["group:hr"]}, {"_readers": ["group:a:b&c=d é+%"]}]


def call(server: Shoald, key: str, method: str, path: str, body: object = None) -> tuple[int, Any]:
    status, reply = server.call(method, path, body, headers={"api-key": key})
    return status, reply


def ok(server: Shoald, key: str, method: str, path: str, body: object = None) -> Any:
    return server.ok(method, path, body, headers={"api-key": key})


def seen(server: Shoald, key: str) -> list[int]:
    return [p["id"] for p in ok(server, key, "POST", f"{POINTS}/scroll", {})["points"]]


def new_key(server: Shoald, tenant: str, **rights: object) -> str:
    if call(server, KEY, "GET", f"/v1/tenants/{tenant}")[0] == 404:
        ok(server, KEY, "PUT", f"/v1/tenants/{tenant}")
    return str(ok(server, KEY, "POST", f"/v1/tenants/{tenant}/keys", rights)["key"])


def fill(server: Shoald) -> None:
    ok(server, KEY, "PUT", "/collections/notes", {"vectors": {"size": 1, "distance": "Dot"}})
    ok(server, KEY, "PUT", f"{POINTS}?wait=true", {"points": [
        {"id": n, "vector": [n], "payload": payload} for n, payload in enumerate(PAYLOADS, 1)]})


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Shoald]:
    top = tmp_path_factory.mktemp("acting")
    with Provider() as provider, Shoald(top / "data", args=[
            "--api-key", KEY, "--read-only-api-key", READ_ONLY, "--provider", provider.url,
            "--audit-log", top / "audit"]) as running:
        fill(running)
        yield running


def test_a_key_that_reads_all_lends_any_name(server: Shoald) -> None:
    manager = new_key(server, "app", access="manage", all_points=True)
    for key in (KEY, READ_ONLY, manager, token({"access": "m"}), token({"access": "r"})):
        assert seen(server, key) == [1, 2, 3, 4, 5, 6]
        assert seen(server, acting(key, tenant="acme", user="ada")) == [1, 2]
        assert seen(server, acting(key, tenant="acme", group=["ada", "hr"])) == [1, 3]
        assert seen(server, acting(key, group="a:b&c=d é+%")) == [6]
        assert seen(server, acting(key, tenant="acme")) == [1]
        assert seen(server, acting(key, tenant="zeta", user="ada", group="hr")) == [4, 5]
        assert seen(server, acting(key, tenant="unknown")) == []


def test_no_key_gains_a_name_or_a_tenant(server: Shoald) -> None:
    everybody: dict[str, Any] = {"user": "ada", "group": "hr"}
    own = new_key(server, "acme")
    assert seen(server, acting(own, **everybody)) == seen(server, acting(own, tenant="acme")) == [1]
    assert seen(server, acting(new_key(server, "app", all_points=True), tenant="acme",
                               **everybody)) == [1]
    of_acme = [{"collection": "notes", "access": "r", "payload": {"tenant": "acme"}}]
    for bob in (token({"access": of_acme, "readers": ["user:bob", "group:hr"]}),
                acting(KEY, tenant="acme", user="bob", group="hr")):
        assert seen(server, acting(bob, **everybody)) == [1, 3]
        assert seen(server, acting(bob, user="ada")) == [1]
        assert ok(server, acting(bob, user="ada"), "GET", "/v1/caller")["subject"] == "bob"
    only_zeta = {"must": [{"key": "tenant", "match": {"value": "zeta"}}]}
    filtered = token({"access": [{"collection": "notes", "access": "r", "filter": only_zeta}]})
    assert seen(server, acting(filtered, tenant="zeta")) == [4]
    assert seen(server, acting(filtered, tenant="acme")) == []
    for key in (own, acting(KEY, tenant="acme")):
        assert seen(server, acting(key)) == [1]
        assert call(server, acting(key, tenant="zeta"), "POST", f"{POINTS}/scroll", {})[0] == 403
    assert call(server, acting(KEY, tenant="acme"), "GET",
                "/v1/collections/notes/documents?tenant=zeta")[0] == 403


def test_a_user_without_a_tenant_reaches_no_tenant(server: Shoald) -> None:
    path = "/collections/mixed/points"
    ok(server, KEY, "PUT", "/collections/mixed", {"vectors": {"size": 1, "distance": "Dot"}})
    stored = [{"id": 1, "vector": [1.0], "payload": {"tenant": "acme"}},
              {"id": 2, "vector": [2.0], "payload": {"tenant": "acme", "_readers": ["group:hr"]}},
              {"id": 3, "vector": [3.0], "payload": {}}]
    ok(server, KEY, "PUT", f"{path}?wait=true", {"points": stored})

    def points(key: str) -> Any:
        return ok(server, key, "POST", f"{path}/scroll", {"with_vector": True})["points"]

    grant = {"collection": "mixed", "access": "rw"}
    writers = [acting(KEY), acting(KEY, user="eve", group="hr"),
               acting(new_key(server, "app", all_points=True), user="eve"),
               token({"access": [grant], "readers": ["group:hr"]})]
    for key in (*writers, acting(READ_ONLY, group="hr"),
                token({"access": "r", "readers": ["group:hr"]})):
        assert points(key) == stored[2:]
        assert "tenant" in ok(server, KEY, "GET", "/collections/mixed")["payload_schema"]
        assert call(server, acting(key, tenant="acme"), "POST", f"{path}/count", {})[0] == 403
        assert call(server, key, "GET", "/v1/collections/mixed/documents?tenant=acme")[0] == 403
    for key in writers:
        assert [call(server, key, method, f"{path}{action}?wait=true", body)[0]
                for method, action, body in (
                    ("PUT", "", {"points": [{**stored[0], "id": 4}]}),
                    ("POST", "/payload", {"points": [3], "payload": {"tenant": "acme"}}),
                    ("PUT", "/payload", {"points": [3], "payload": {"tenant": "acme"}}),
                    ("PUT", "", {"points": [{**stored[2], "id": 1}]}),
                    ("POST", "/delete", {"points": [1, 2]}))] == [403, 403, 403, 409, 200]
    assert points(KEY) == points(token({"access": [grant]}))[:1] + stored[1:] == stored
    named = {**grant, "access": "r", "payload": {"tenant": ["acme", "zeta"]}}
    assert points(token({"access": [named], "readers": ["group:hr"]})) == stored[:2]


def test_no_key_gains_a_right_or_a_collection(server: Shoald) -> None:
    delete = ("POST", f"{POINTS}/delete", {"points": [99]})
    assert call(server, acting(KEY, tenant="acme"), *delete)[0] == 200
    for key in (READ_ONLY, token({"access": "r"}), new_key(server, "acme", access="read"),
                new_key(server, "app", access="manage", all_points=True, collections=["other"])):
        assert call(server, acting(key, tenant="acme"), *delete)[0] == 403
    assert call(server, acting(READ_ONLY), "DELETE", "/v1/responses/resp_1")[0] == 403
    indexer = token({"access": [{"collection": "notes", "access": "rw"}]})
    index = ("PUT", "/collections/notes/index", {"field_name": "n", "field_schema": "integer"})
    assert [call(server, key, *index)[0] for key in (acting(indexer), indexer)] == [403, 200]


def test_every_operation_of_managers_and_operators_is_refused(server: Shoald) -> None:
    operations = ok(server, KEY, "GET", "/v1/operations")["operations"]
    refused = 0
    for operation in operations:
        if operation["right"] in ("unsaid", "index", "manage", "operator"):
            target = re.sub(r"\{\w+\}", "notes", operation["path"])
            for key in (acting(KEY), acting(KEY, tenant="acme", user="ada")):
                assert call(server, key, operation["method"], target)[0] == 403, operation
            refused += 1
    assert refused > 50


@pytest.mark.parametrize("names", [
    "role=admin", "tenant=", "user=", "group=", "user", "tenant=a&tenant=b", "user=a&user=b",
    "tenant=a%0Ab", "user=%00", "user=%zz", "user=%ff", "&user=a", "user=" + "a" * 508,
    "&".join(["group=g"] * 1001)], ids=lambda names: names[:20])
def test_what_is_not_understood_is_refused(server: Shoald, names: str) -> None:
    status, reply = call(server, f"shoal_for:{names}:{KEY}", "GET", "/collections")
    assert status == 401 and "acting for a user" in str(reply)


def test_the_key_is_still_needed(server: Shoald) -> None:
    for key in (acting(""), acting("guessed"), "shoal_for:user=ada", "shoal_for::" * 5 + KEY):
        assert call(server, key, "GET", "/collections")[0] == 401
    assert seen(server, "shoal_for:tenant=acme:" * 4 + KEY) == [1]


def test_a_server_without_keys_obeys_or_refuses(tmp_path: pathlib.Path) -> None:
    """An earlier gateway knows only the prefix `shoal_`, and looks for a tenant's key behind it. So
    does this one with a credential that is no acting one by a single letter."""
    with Shoald(tmp_path / "data") as server:
        fill(server)
        assert seen(server, "any key") == [1, 2, 3, 4, 5, 6]
        for key in ("", "any key"):
            assert seen(server, acting(key, tenant="acme")) == [1]
            unknown = acting(key, tenant="acme").replace("for:", "fox:")
            assert call(server, unknown, "POST", f"{POINTS}/scroll", {})[0] == 401


def test_each_user_owns_its_uploads(server: Shoald) -> None:
    manager = new_key(server, "app", access="manage", all_points=True)
    person = token({"sub": "app", "readers": ["user:ada"],
                    "access": [{"collection": "notes", "access": "rw"}]})
    names: list[dict[str, Any]] = [
        {}, {"user": "ada"}, {"user": "bob"}, {"group": "ada"}, {"tenant": "ada"},
        {"tenant": "ada", "user": "ada"}]
    keys = [key for own in (KEY, manager, person)
            for key in (own, *(acting(own, **n) for n in names
                               if own != person or "tenant" not in n))]
    form = ('--b\r\nContent-Disposition: form-data; name="purpose"\r\n\r\nassistants\r\n--b\r\n'
            'Content-Disposition: form-data; name="file"; filename="a.txt"\r\n\r\nx\r\n--b--\r\n')
    ids = [server.ok("POST", "/v1/files", form, headers={
        "api-key": key, "Content-Type": "multipart/form-data; boundary=b"})["id"] for key in keys]
    for key, own in zip(keys, ids, strict=True):
        assert [f["id"] for f in ok(server, key, "GET", "/v1/files")["data"]] == [own], key
    assert call(server, acting(KEY, user="ada", group="hr"), "GET", f"/v1/files/{ids[2]}")[0] == 200


def test_two_users_may_choose_one_idempotency_key(server: Shoald) -> None:
    ok(server, KEY, "PUT", "/collections/twice", {"vectors": {"size": 1, "distance": "Dot"}})
    for number, group in enumerate(("hr", "sales")):
        server.ok("PUT", "/collections/twice/points?wait=true",
                  {"points": [{"id": number, "vector": [1]}]},
                  headers={"api-key": acting(KEY, group=group), "Idempotency-Key": "1"})
    assert ok(server, KEY, "POST", "/collections/twice/points/count", {})["count"] == 2


def test_only_the_operator_spends_the_budget_of_the_tenant(server: Shoald) -> None:
    ok(server, KEY, "PUT", "/v1/tenants/thrifty", {"limits": "all=requests:2/h"})

    def statuses(key: str) -> list[int]:
        return [call(server, key, "POST", f"{POINTS}/count", {})[0] for _ in range(3)]

    for other in (READ_ONLY, new_key(server, "app", all_points=True)):
        assert statuses(acting(other, tenant="thrifty")) == [200, 200, 200]
    assert statuses(acting(KEY, tenant="thrifty")) == [200, 200, 429]
    ok(server, KEY, "PUT", "/v1/tenants/small", {"limits": "all=requests:2/h"})
    assert statuses(acting(new_key(server, "small", all_points=True), tenant="acme")) == [
        200, 200, 429]


def test_the_zones_of_both_hold(tmp_path: pathlib.Path) -> None:
    with Shoald(tmp_path / "data", args=["--api-key", KEY, "--zone", "home"]) as server:
        fill(server)
        ok(server, KEY, "PUT", "/v1/tenants/careful", {"zones": ["home"]})
        careful = new_key(server, "careful", all_points=True)
        for key in (acting(KEY, tenant="careful"), acting(careful, tenant="acme"),
                    acting(new_key(server, "app", all_points=True), tenant="careful")):
            status, reply = call(server, key, "POST", f"{POINTS}/count", {})
            assert status == 403 and "zones [home]" in str(reply)


def test_the_audit_log_names_both_and_no_key(server: Shoald) -> None:
    log = server.data.with_name("audit")

    def is_logged() -> bool:
        """The log takes only so many refusals a second, and the tests above cause many."""
        assert call(server, acting(KEY, tenant="acme", user="a b"), "GET", "/metrics")[0] == 403
        return "operator for acme/a%20b" in [
            json.loads(line)["who"] for line in log.read_text().split("\n")[:-1]]

    until(is_logged)
    assert KEY not in log.read_text()
