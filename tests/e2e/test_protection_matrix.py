"""Erasure and readers, for every kind of credential, kind of object and way to write.

Each cell stores a mark of its own. A new credential or way is one more row of its table."""

from __future__ import annotations

import base64
import json
import time
import uuid
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from typing import Any

import pytest
from disk import contents
from owners import DOCUMENTS, KEY, POINTS, Client, Site, jwt, running_site, tenant_path
from shoald import acting, until
from test_access import token

HR = ["group:hr"]
WAIT = "?wait=true"


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    with running_site(tmp_path_factory.mktemp("matrix")) as running:
        yield running


# --- credentials


def backend_key(site: Site) -> str:
    return site.new_key("app", access="manage", all_points=True)


def as_hr(key: str, tenant: str) -> str:
    return acting(key, tenant=tenant, user="ann", group="hr")


#: Each gives a new credential for the points of a tenant. All but the first read as one of hr.
CONFINED: dict[str, Callable[[Site, str], str]] = {
    "tenant_key": lambda site, tenant: site.new_key(tenant),
    "operator_acting": lambda site, tenant: as_hr(KEY, tenant),
    "backend_key_acting": lambda site, tenant: as_hr(backend_key(site), tenant),
    "backend_jwt_acting": lambda site, tenant: as_hr(token({"sub": "app"}), tenant),
    "own_jwt": lambda site, tenant: jwt({"tenant": tenant}, sub=tenant, readers=HR),
    "jwt_of_a_payer": lambda site, tenant: jwt({"tenant": tenant}, sub="app", readers=HR),
    "jwt_without_sub": lambda site, tenant: jwt({"tenant": tenant}, readers=HR),
    "openid": lambda site, tenant: site.person(tenant, groups=["hr"]),
}
#: These reach all points, so those that they write have no owner.
UNCONFINED: dict[str, Callable[[Site, str], str]] = {
    "operator": lambda site, tenant: KEY,
    "manager_key": lambda site, tenant: site.new_key(tenant, access="manage", all_points=True),
    "operator_jwt": lambda site, tenant: token({"sub": tenant, "iat": time.time()}),
}
CREDENTIALS = CONFINED | UNCONFINED
#: These belong to the tenant, and not to a backend that names it.
TENANTS_OWN = [name for name in CREDENTIALS if name != "operator" and "acting" not in name]


# --- ways to write


@dataclass
class Cell:
    """One client's document and point, both named after the mark."""

    site: Site
    client: Client
    mark: str

    @property
    def point(self) -> str:
        return str(uuid.uuid5(uuid.NAMESPACE_URL, self.name))

    @property
    def name(self) -> str:
        return f"{uuid.uuid5(uuid.NAMESPACE_DNS, self.mark).hex}.txt"

    @property
    def text(self) -> str:
        return f"The ladder is kept in {self.mark}."

    def put(self, **members: object) -> None:
        self.client.put(id=self.name, **members)

    def upsert(self, **payload: object) -> dict[str, Any]:
        return {"points": [{"id": self.point, "vector": [1, 2, 3, 4], "payload": payload}]}

    def change(self, method: str, route: str, **body: object) -> None:
        self.client.ok(method, f"{POINTS}{route}{WAIT}", body)

    def by_filter(self) -> dict[str, Any]:
        return {"must": [{"has_id": [self.point]}]}

    def ingest(self, text: str, *options: str, name: str = "") -> str:
        """Returns the command's complaint, which is empty after a success."""
        folder = self.site.top / "folders" / self.point
        folder.mkdir(parents=True, exist_ok=True)
        for old in folder.iterdir():
            old.unlink()
        (folder / (name or self.name)).write_text(text)
        done = self.client.command("ingest", "desk", folder, *options)
        return "" if done.returncode == 0 else done.stderr


def rewrite(c: Cell) -> None:
    c.put(text=c.text)


def rewrite_later(c: Cell) -> None:
    c.client.ok("PUT", DOCUMENTS, {"documents": [{"id": c.name, "text": c.text}], "defer": True})


def blank(c: Cell) -> None:
    refused = c.client.call("PUT", DOCUMENTS, {"documents": [{"id": c.name, "text": " \n"}]})
    assert refused[0] in (400, 422), refused
    rewrite(c)


def empty(c: Cell) -> None:
    c.put(text="", allow_empty=True)
    rewrite(c)


def parts(c: Cell) -> None:
    c.put(text=c.text, part=0)
    c.put(text=f"Also {c.text}", part=1, last=True, hash="whole")


def unfinished_parts(c: Cell) -> None:
    c.put(text=c.text, part=0)


def data(c: Cell) -> None:
    c.put(data=base64.b64encode(c.text.encode()).decode(), name="a.txt")


def file_upload(c: Cell) -> None:
    """Only the original has the mark, beside the name that says whose it is."""
    page = f"<html><!-- {c.mark} --><body><p>{c.name} has a comment.</p></body></html>"
    c.client.ok("PUT", f"/v1/collections/desk/files/{c.name}", page.encode())


def metadata(c: Cell) -> None:
    c.put(text="The rake is kept elsewhere.")
    c.client.ok("POST", f"{DOCUMENTS}/metadata",
                {"documents": [c.name], "metadata": {"note": c.mark}, "replace": True})


def update(c: Cell) -> None:
    c.put(text="The rake is kept elsewhere.")
    c.client.ok("POST", f"{DOCUMENTS}/update", {"documents": [{"id": c.name, "text": c.text}]})


def put_alone(c: Cell) -> None:
    c.client.ok("PUT", f"{DOCUMENTS}/{c.name}", {"text": c.text})


def update_alone(c: Cell) -> None:
    c.put(text="The rake is kept elsewhere.")
    c.client.ok("PATCH", f"{DOCUMENTS}/{c.name}", {"text": c.text})


def ingest(c: Cell) -> None:
    assert not c.ingest(c.text)


def emptied_file(c: Cell) -> None:
    c.ingest("", "--sync")
    assert not c.ingest(c.text, "--sync")


def upsert(c: Cell) -> None:
    c.change("PUT", "", **c.upsert(note=c.mark))


def upsert_columns(c: Cell) -> None:
    c.change("PUT", "", batch={"ids": [c.point], "vectors": [[1, 2, 3, 4]],
                               "payloads": [{"note": c.mark}]})


def set_payload(c: Cell) -> None:
    c.change("POST", "/payload", filter=c.by_filter(), payload={"note": c.mark})


def overwrite(c: Cell) -> None:
    c.change("PUT", "/payload", points=[c.point], payload={"note": c.mark})


def overwrite_by_filter(c: Cell) -> None:
    c.change("PUT", "/payload", filter=c.by_filter(), payload={"note": c.mark})


def clear(c: Cell) -> None:
    c.change("POST", "/payload/clear", points=[c.point])
    set_payload(c)


def batch(c: Cell) -> None:
    c.change("POST", "/batch", operations=[
        {"clear_payload": {"filter": c.by_filter()}}, {"upsert": c.upsert()},
        {"overwrite_payload": {"points": [c.point], "payload": {"note": c.mark}}}])


def upload(c: Cell) -> None:
    c.client.upload(c.text)


def response(c: Cell) -> None:
    c.client.ok("POST", "/v1/responses", {"model": "default", "input": c.text})


def vector_store(c: Cell) -> None:
    c.client.ok("POST", "/v1/vector_stores", {"file_ids": [c.client.upload(c.text)]})


Way = Callable[[Cell], None]
OF_DOCUMENTS: list[Way] = [rewrite, rewrite_later, blank, empty, parts, unfinished_parts, data,
                           file_upload, metadata, update, put_alone, update_alone]
OF_FOLDERS: list[Way] = [ingest, emptied_file]
OF_POINTS: list[Way] = [upsert, upsert_columns, set_payload, overwrite, overwrite_by_filter, clear,
                        batch]
MAKE_STORES = ("openid", "manager_key", "operator_jwt")


def cells_of(pairs: list[tuple[str, Way]]) -> list[Any]:
    return [pytest.param(name, way, id=f"{name}-{way.__name__}") for name, way in pairs]


# --- erasure

ERASED: list[tuple[str, Way]] = [
    *((name, way) for name in CONFINED for way in OF_DOCUMENTS + OF_FOLDERS + OF_POINTS),
    *((name, way) for name in CREDENTIALS if name != "operator" for way in (upload, response)),
    *((name, vector_store) for name in MAKE_STORES),
]


def tenant_of(credential: str) -> str:
    return f"{credential}@example.com/a b"


def mark_of(credential: str, way: Way, side: str) -> str:
    return f"zq{side}{credential}0{way.__name__}qz".replace("_", "")


def on_disk(site: Site) -> bytes:
    return b"".join(content for _, content in contents(site.server.data))


def served(site: Site, clients: list[Client]) -> str:
    """All that the operator finds, and the uploads of these clients."""
    stores = [store["id"] for store in site.operator.ok("GET", "/v1/vector_stores")["data"]]
    found = [site.operator.scroll(name) for name in ("desk", "notes", ".openai", *stores)]
    for client in clients:
        found += [client.ok("GET", f"/v1/files/{file['id']}/content")
                  for file in client.ok("GET", "/v1/files")["data"]]
    return json.dumps(found)


@dataclass
class Erasure:
    keys: dict[str, str] = field(default_factory=dict)  # from before it
    failures: dict[str, AssertionError] = field(default_factory=dict)  # of writes, by mark
    receipts: list[Any] = field(default_factory=list)
    before: bytes = b""
    disk: bytes = b""
    served: str = ""


def quote_documents(site: Site) -> None:
    """The operator's stored responses, which have read a tenant's document and another's store."""
    text = "The anvil is kept in zqquotedqz."
    site.client(acting(KEY, tenant=tenant_of("operator_acting"))).put(id="q", text=text)
    person = site.client(site.person(tenant_of("openid")))
    store = person.ok("POST", "/v1/vector_stores", {})["id"]
    person.ok("PUT", f"/v1/collections/{store}/documents",
              {"documents": [{"id": "q", "text": text}]})
    for collection in ("desk", store):
        tool = {"type": "file_search", "vector_store_ids": [collection]}
        reply = site.operator.ok("POST", "/v1/responses", {
            "model": "default", "input": "Where is the anvil kept?", "tools": [tool]})
        assert "zqquotedqz" in json.dumps(reply)


def add_source(site: Site, tenant: str) -> None:
    folder = site.top / "followed"
    folder.mkdir()
    (folder / "a.txt").write_text("The saw is kept in zqsourceqz.")
    site.create(tenant)
    site.operator.ok("PUT", "/v1/collections/desk/sources/followed",
                     {"address": str(folder), "tenant": tenant})
    until(lambda: "zqsourceqz" in json.dumps(site.operator.scroll("desk")), [site.server])


@pytest.fixture(scope="module")
def erasure(site: Site) -> Erasure:
    e = Erasure()
    quote_documents(site)
    add_source(site, 'the "source\\')
    e.keys = {name: make(site, tenant_of(name)) for name, make in CREDENTIALS.items()}
    del e.keys["operator"]
    for credential, way in ERASED:
        cell = Cell(site, site.client(e.keys[credential]), mark_of(credential, way, "gone"))
        try:
            if way in OF_POINTS:
                cell.change("PUT", "", **cell.upsert())
            way(cell)
        except AssertionError as failure:
            e.failures[cell.mark] = failure
    neighbour = site.client(as_hr(backend_key(site), "neighbour"))
    for way in (rewrite, upsert, upload, response):
        way(Cell(site, neighbour, mark_of("neighbour", way, "kept")))
    e.before = on_disk(site)
    for tenant in ('the "source\\', *map(tenant_of, e.keys)):
        erased = site.operator.ok("POST", f"{tenant_path(tenant)}/erase", {"from_disks": True})
        e.receipts.append(erased["receipt"])
    e.disk = on_disk(site)
    returning = [site.client(CREDENTIALS[name](site, tenant_of(name))) for name in e.keys]
    e.served = served(site, [neighbour, *returning])
    return e


@pytest.mark.parametrize(("credential", "way"), cells_of(ERASED))
def test_an_erasure_leaves_no_byte(erasure: Erasure, credential: str, way: Way) -> None:
    mark = mark_of(credential, way, "gone")
    if mark in erasure.failures:
        raise erasure.failures[mark]
    places = {"stored": mark.encode() in erasure.before, "on disk": mark.encode() in erasure.disk,
              "served": mark in erasure.served}
    assert places == {"stored": True, "on disk": False, "served": False}


def test_an_erasure_takes_sources_stores_and_quotes_and_spares_others(site: Site,
                                                                      erasure: Erasure) -> None:
    assert all(receipt["complete"] for receipt in erasure.receipts)
    assert [mark for mark in (b"zqquotedqz", b"zqsourceqz") if mark in erasure.disk] == []
    assert site.operator.ok("GET", "/v1/sources")["sources"] == []
    assert site.operator.ok("GET", "/v1/vector_stores")["data"] == []
    kept = [mark_of("neighbour", way, "kept") for way in (rewrite, upsert, upload, response)]
    assert [mark.encode() in erasure.disk for mark in kept] == [True] * 4
    assert [mark in erasure.served for mark in kept[:3]] == [True] * 3


@pytest.mark.parametrize("credential", TENANTS_OWN)
def test_an_erasure_ends_earlier_credentials(site: Site, erasure: Erasure, credential: str) -> None:
    """The name has a new tenant, whose credentials work."""
    site.create(tenant_of(credential))
    new = CREDENTIALS[credential](site, tenant_of(credential))
    assert [site.client(key).call("GET", "/v1/caller")[0]
            for key in (erasure.keys[credential], new)] == [401, 200]


def test_an_upload_of_a_token_also_goes_with_its_sub(site: Site, erasure: Erasure) -> None:
    site.client(jwt({"tenant": "stays"}, sub="leaves")).upload("zqofbothqz")
    assert b"zqofbothqz" in on_disk(site)
    site.operator.ok("POST", "/v1/tenants/leaves/erase", {"from_disks": True})
    assert b"zqofbothqz" not in on_disk(site)


def test_a_token_without_a_time_may_be_an_earlier_one(site: Site, erasure: Erasure) -> None:
    assert site.client(token({"sub": "neighbour"})).call("GET", "/v1/caller")[0] == 200
    for key in (token({"sub": tenant_of("own_jwt")}), site.person(tenant_of("openid"), iat=...)):
        status, reply = site.client(key).call("GET", "/v1/caller")
        assert status == 401 and "was erased; its tokens need" in str(reply)


# --- readers


def renamed_file(c: Cell) -> None:
    assert not c.ingest(f"{c.text} It is closed.", "--sync", name="renamed.txt")


@pytest.fixture(scope="module")
def writers(site: Site) -> dict[str, Client]:
    return {name: site.client(make(site, "team")) for name, make in CREDENTIALS.items()}


@pytest.mark.parametrize(("credential", "way"), cells_of([
    (name, way) for name in CREDENTIALS
    for way in [*OF_DOCUMENTS, *OF_FOLDERS, renamed_file, *OF_POINTS]]))
def test_no_write_opens_what_it_does_not_name(site: Site, writers: dict[str, Client],
                                              credential: str, way: Way) -> None:
    whose = {"tenant": "team"} if credential in CONFINED else {}
    bob = site.client(acting(KEY, user="bob", **whose))
    ann = site.client(acting(KEY, user="ann", group="hr", **whose))
    c = Cell(site, ann if whose else site.operator, mark_of(credential, way, "closed"))
    if way in OF_POINTS:
        c.change("PUT", "", **c.upsert(note=c.mark, _readers=HR))
    elif way in OF_DOCUMENTS:
        c.put(text=f"{c.text} It is closed.", readers=HR)
    else:
        assert not c.ingest(f"{c.text} It is closed.", "--sync", "--readers", "group:hr")
    c.client = writers[credential]
    try:
        way(c)
    except AssertionError:
        if credential != "tenant_key":  # It is not one of hr, and may be refused.
            raise
    collection = "notes" if way in OF_POINTS else "desk"
    # Who cannot see the closed file cannot move it, and stores a copy of their own beside it.
    traces = [c.name] if (credential, way) == ("tenant_key", renamed_file) else [c.name, c.mark]
    finds = [any(trace in json.dumps(reader.scroll(collection)) for trace in traces)
             for reader in (bob, ann)]
    assert finds == [False, True]
    assert bob.call("GET", f"/v1/collections/desk/files/{c.name}")[0] == 404
