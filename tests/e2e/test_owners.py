"""Any text names a tenant, and a tenant has a quota of stored bytes."""

from __future__ import annotations

import json
import uuid
from collections.abc import Iterator
from typing import Any

import pytest
from owners import DOCUMENTS, KEY, POINTS, Client, Site, jwt, running_site, tenant_path
from shoald import acting, until

#: Some differ only by an escape, and some look like the names of keys, people or the operator.
NAMES = ["ada@example.com", "auth0|64f1", "a", "a/b", "a%2Fb", "a=2Fb", "a b", "a+b", "api key",
         "user:ada", 'say "hi" \\ <b>', "a&user=x:y~*", "Zoë 山田", "é" * 127 + "/", "é" * 127 + " "]
MAX = 1 << 40


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    with running_site(tmp_path_factory.mktemp("owners")) as running:
        yield running


def point(name: str, **payload: object) -> dict[str, Any]:
    return {"id": str(uuid.uuid5(uuid.NAMESPACE_URL, name)), "vector": [1, 2, 3, 4],
            "payload": payload}


def upsert(client: Client, *points: dict[str, Any]) -> tuple[int, Any]:
    return client.call("PUT", f"{POINTS}?wait=true", {"points": points})


def account(name: str) -> str:
    return "".join(f"%{ord(c):02X}" if c in "%/: " else c for c in name)


# --- names


@pytest.fixture(scope="module")
def keys(site: Site) -> dict[str, str]:
    for n, name in enumerate(NAMES):
        site.create(name, limits=f"points=points_written:{n + 1}/month")
        points = [point(f"{name}{i}", n=n) for i in range(n + 1)]
        assert upsert(site.client(acting(KEY, tenant=name)), *points)[0] == 200
    return {name: site.new_key(name, limits="own=requests:1000/day") for name in NAMES}


@pytest.mark.parametrize("n", range(len(NAMES)))
def test_a_name_has_its_own_points_and_budget(site: Site, keys: dict[str, str], n: int) -> None:
    name = NAMES[n]
    for key in (keys[name], acting(KEY, tenant=name), jwt({"tenant": name}, sub=name),
                site.person(name)):
        client = site.client(key)
        payloads = [p["payload"] for p in client.scroll("notes")]
        assert payloads == [{"tenant": name, "n": n}] * (n + 1)
        assert upsert(client, point("one more"))[0] == 429
    tenant = site.operator.ok("GET", tenant_path(name))
    key_name = f"{account(name)}/{tenant['keys'][0]['id']}"
    uses = site.operator.ok("GET", f"{tenant_path(name)}/limits")
    assert tenant["name"] == name
    assert {(use["who"], use["limit"]["quota"]) for use in uses} == {(account(name), n + 1),
                                                                     (key_name, 1000)}
    assert site.operator.ok("GET", f"{tenant_path(name)}/costs")["costs"] == []
    label = json.dumps(account(name), ensure_ascii=False)
    assert f"tenant={label}" in site.operator.ok("GET", "/metrics")
    until(lambda: key_name in [json.loads(line)["who"] for line in
                               (site.top / "requests").read_text().split("\n")[:-1]])


def test_the_operators_budget_is_no_tenants(site: Site, keys: dict[str, str]) -> None:
    for key in (KEY, jwt()):
        assert upsert(site.client(key), point("of nobody"))[0] == 200


def test_a_name_is_refused_rather_than_cut(site: Site) -> None:
    for name in ("x" * 256, "a\nb"):
        status, reply = site.operator.call("PUT", tenant_path(name), {})
        assert status == 422 and "1 to 255 bytes" in reply["status"]["error"]
        assert site.client(acting(KEY, tenant=name)).call("GET", "/v1/caller")[0] == 401
    assert site.client(jwt(sub="x" * 256)).call("GET", "/v1/caller")[0] == 401


@pytest.mark.parametrize("name", ["x/y z%", "ü" * 127])
def test_commands_and_stores_take_any_name(site: Site, name: str) -> None:
    def run(*words: str) -> str:
        done = site.operator.command(*words)
        assert done.returncode == 0, done.stderr
        return done.stdout.strip()

    run("tenant", "create", name)
    manager = site.client(run("key", "create", name, "--manage", "--all-points"))
    for maker in (manager, site.client(site.person(name))):
        maker.ok("POST", "/v1/vector_stores", {})
    key = f"{name}/{site.operator.ok('GET', tenant_path(name))['keys'][0]['id']}"
    assert key in run("key", "list", name)
    rotated = site.client(run("key", "rotate", key))
    assert rotated.call("GET", "/v1/caller")[0] == 200
    run("limits", name)
    run("key", "revoke", key)
    assert rotated.call("GET", "/v1/caller")[0] == 401
    assert len(site.operator.ok("GET", "/v1/vector_stores")["data"]) == 2
    run("tenant", "delete", name, "--with-data")
    assert site.operator.ok("GET", "/v1/vector_stores")["data"] == []


def test_tenants_that_were_never_created_are_found(site: Site, keys: dict[str, str]) -> None:
    site.client(acting(KEY, tenant="a friend")).put(id="a", text="A note.")
    expected = sorted([("a friend", 1, False), *((name, n + 1, True)
                                                 for n, name in enumerate(NAMES))])
    for _ in ("by payloads", "by the index"):
        found: list[tuple[str, int, bool]] = []
        page = {"next_offset": ""}
        while page["next_offset"] is not None:
            offset = tenant_path(page["next_offset"]).removeprefix("/v1/tenants/")
            page = site.operator.ok("GET", f"/v1/owners?limit=3&offset={offset}")
            found += [tuple(owner.values()) for owner in page["owners"]]  # type: ignore
        assert found == expected
        site.operator.ok("PUT", "/collections/notes/index?wait=true",
                         {"field_name": "tenant", "field_schema": "keyword"})
    assert "a friend" in site.operator.command("tenant", "owners").stdout


def test_a_backup_has_the_names(site: Site, keys: dict[str, str]) -> None:
    backup = site.operator.ok("POST", "/v1/snapshots", {})["name"]
    for name in ("desk", "notes"):
        site.operator.ok("DELETE", f"/collections/{name}")
    site.operator.ok("POST", f"/v1/snapshots/{backup}/restore", {})
    assert [len(site.client(key).scroll("notes")) for key in keys.values()] == [
        n + 1 for n in range(len(NAMES))]


# --- bytes


def used(site: Site, tenant: str, unit: str = "stored_bytes") -> int:
    uses = site.operator.ok("GET", f"{tenant_path(tenant)}/limits")
    return sum(use["limit"]["quota"] - use["remaining"] for use in uses
               if use["limit"]["unit"] == unit and use["who"] == tenant)


def test_a_deletion_frees_stored_bytes(site: Site) -> None:
    site.create("small", limits="disk=stored_bytes:10000")
    backend = site.new_key("app", all_points=True)
    for key in (site.new_key("small"), acting(backend, tenant="small"), jwt({"tenant": "small"})):
        client = site.client(key)
        points = [point(f"small{n}", text="x" * 4000) for n in range(3)]
        replies = [upsert(client, p) for p in points]
        assert [status for status, _ in replies] == [200, 200, 429]
        assert "allows 10000 stored_bytes" in replies[2][1]["status"]["error"]
        assert used(site, "small") == 2 * (4 * 4 + len('{"tenant":"small","text":""}') + 4000)
        assert client.ok("GET", "/v1/caller/limits")[0]["limit"]["name"] == "disk"
        client.ok("POST", f"{POINTS}/delete?wait=true", {"points": [points[0]["id"]]})
        assert upsert(client, points[2])[0] == 200
        client.ok("POST", f"{POINTS}/delete?wait=true", {"filter": {}})
        assert used(site, "small") == 0


def test_a_change_by_filter_counts_for_each_point(site: Site) -> None:
    for unit, rule in (("stored_bytes", "100000"), ("bytes_written", "100000/day")):
        site.create(unit, limits=f"bytes={unit}:{rule}")
        client = site.client(site.new_key(unit))
        assert upsert(client, *(point(f"{unit}{n}") for n in range(100)))[0] == 200
        statuses = [client.call("POST", f"{POINTS}/payload?wait=true",
                                {"filter": {}, "payload": {"note": "x" * size}})[0]
                    for size in (1000, 500)]
        assert statuses == [429, 200] and used(site, unit, unit) > 50000


@pytest.mark.parametrize("defer", [False, True])
def test_a_document_counts_with_its_vectors(site: Site, defer: bool) -> None:
    name = f"writer{defer}"
    site.create(name, limits=f"disk=stored_bytes:{MAX}; in=bytes_written:{MAX}/24h")
    text = "".join(f"# Part {n}\n\n{'Some words stand here. ' * 40}\n\n" for n in range(20))
    body = {"documents": [{"id": "a", "text": text, "type": "text/markdown"}], "defer": defer}
    client = site.client(site.new_key(name))
    chunks = client.ok("PUT", DOCUMENTS, body)["chunks"]
    least = len(text) + chunks * 96 * 4
    assert used(site, name) > least
    site.operator.ok("PATCH", tenant_path(name), {"limits": f"in=bytes_written:{least}/day"})
    body["documents"] = [{"id": "b", "text": text, "type": "text/markdown"}]
    assert len(json.dumps(body)) < least and client.call("PUT", DOCUMENTS, body)[0] == 429


def test_originals_uploads_and_stores_count_and_a_full_tenant_deletes(site: Site) -> None:
    site.create("filer", limits="disk=stored_bytes:100000")
    client = site.client(site.new_key("filer"))
    page = f"<html><!-- {'x' * 30000} --><body><p>A short text.</p></body></html>"
    client.ok("PUT", "/v1/collections/desk/files/a.html", page.encode())
    assert 30000 < used(site, "filer") < 35000
    manager = site.client(site.new_key("filer", access="manage", all_points=True))
    manager.ok("POST", "/v1/vector_stores", {"file_ids": [manager.upload("word " * 4000)]})
    assert used(site, "filer") == 100000, "the store's original has passed the quota"
    assert client.try_upload("x")[0] == 429
    assert client.ok("POST", f"{DOCUMENTS}/delete", {"documents": ["a.html"]})


@pytest.mark.parametrize("route", ["documents", "points"])
def test_a_full_tenant_deletes_a_document_in_parts(site: Site, route: str) -> None:
    """Such a deletion is an upsert of a blank and a draft."""
    site.create(route, limits="disk=stored_bytes:100000")
    client = site.client(site.new_key(route))
    client.put(id="a", text="The first part.", part=0)
    client.put(id="a", text="The last part.", part=1, last=True, hash="whole")
    site.operator.ok("PATCH", tenant_path(route), {"limits": "disk=stored_bytes:1"})
    if route == "documents":
        client.ok("POST", f"{DOCUMENTS}/delete", {"documents": ["a"]})
    else:
        client.ok("POST", "/collections/desk/points/delete?wait=true", {"filter": {}})
    until(lambda: used(site, route) == 0, [site.server])


def test_a_full_tenant_closes_a_document(site: Site) -> None:
    site.create("closer")
    client = site.client(acting(KEY, tenant="closer", user="ann"))
    client.put(id="a", text="A text.")
    site.operator.ok("PATCH", tenant_path("closer"), {"limits": "disk=stored_bytes:1"})
    assert client.call("POST", f"{DOCUMENTS}/metadata",
                       {"documents": ["a"], "metadata": {"n": 1}})[0] == 429
    client.ok("POST", f"{DOCUMENTS}/readers", {"documents": ["a"], "readers": ["user:ann"]})


def test_children_share_their_parents_quota_and_a_dry_run_counts(site: Site) -> None:
    site.create("group", limits="disk=stored_bytes:10000; try=stored_bytes:10,dry_run")
    statuses = []
    for name in ("first", "second", "third"):
        site.create(name, parent="group")
        client = site.client(acting(KEY, tenant=name))
        statuses.append(upsert(client, point(name, text="x" * 4000))[0])
    assert statuses == [200, 200, 429]
    assert ('{rule="organisation.try",enforced="false",tenant="group"} 2'
            in site.operator.ok("GET", "/metrics"))
    assert site.operator.call("POST", "/v1/tenants/group/keys",
                              {"limits": "disk=stored_bytes:1"})[0] == 422
