"""A restore brings back what was deleted, and nothing that was erased, closed or revoked since.
The embedder is a stand-in."""

import pathlib
import shutil
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest
from followed import Followed, fill, options
from machines import cli
from provider import Provider
from shoald import Shoald, acting, until

KEY = "k" * 40
LATEST = "/v1/snapshots/latest/restore"
HR = {"_readers": ["user:hr"]}


class Site:
    """A server, and the operator's requests to it."""

    def __init__(self, server: Shoald) -> None:
        self.server = server

    def call(self, method: str, path: str, body: object = None, key: str = KEY) -> Any:
        return self.server.call(method, path, body, headers={"api-key": key})

    def ok(self, method: str, path: str, body: object = None) -> Any:
        return self.server.ok(method, path, body, headers={"api-key": KEY})

    def create(self, name: str, payloads: dict[int, Any], **settings: object) -> None:
        self.ok("PUT", f"/collections/{name}",
                {"vectors": {"size": 1, "distance": "Dot"}, **settings})
        self.write(name, payloads)

    def write(self, name: str, payloads: dict[int, Any], **more: object) -> None:
        points = [{"id": i, "vector": [1], "payload": p} for i, p in payloads.items()]
        self.ok("PUT", f"/collections/{name}/points?wait=true", {"points": points, **more})

    def close(self, name: str, readers: object, **which: object) -> None:
        self.ok("POST", f"/collections/{name}/points/payload?wait=true",
                {"payload": {"_readers": readers}, **which})

    def erase(self, name: str, *ids: int, **more: object) -> Any:
        return self.ok("POST", f"/v1/collections/{name}/points/erase", {"points": ids, **more})

    def ids(self, name: str, user: str | None = None) -> set[int]:
        page = self.server.ok("POST", f"/collections/{name}/points/scroll", {"limit": 100},
                              headers={"api-key": acting(KEY, user=user) if user else KEY})
        return {p["id"] for p in page["points"]}

    def snapshot(self, name: str, below: str = "") -> dict[str, str]:
        file = self.ok("POST", f"/collections/{name}{below}/snapshots")["name"]
        return {"location": f"file://{self.server.data}/snapshots/{name}/{file}"}

    def key(self, tenant: str) -> Any:
        self.call("PUT", f"/v1/tenants/{tenant}")
        return self.ok("POST", f"/v1/tenants/{tenant}/keys")

    def works(self, key: Any) -> bool:
        return bool(self.call("GET", "/collections", key=key["key"])[0] == 200)


def serve(top: pathlib.Path, name: str, *args: object) -> Shoald:
    return Shoald(top / name, args=["--api-key", KEY, "--backup-to", top / "store", *args])


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    with serve(tmp_path_factory.mktemp("obey"), "data") as server:
        yield Site(server)


@pytest.mark.parametrize("way", ["backup", "dropped", "file", "other name", "shards"])
def test_every_way_to_restore_points(site: Site, way: str) -> None:
    name = way.replace(" ", "-")
    site.create(name, {1: {}, 2: {}, 3: {}, 4: {}, 5: {"tenant": f"{name}.gone"}, 6: {"n": 6},
                       7: {}, 8: {}, 9: {"tenant": ["other", f"{name}.gone"]}}, shard_number=2)
    site.ok("POST", "/v1/snapshots", {"collection": name})
    whole = site.snapshot(name)
    shards = [site.snapshot(name, f"/shards/{n}") for n in range(2)]
    assert site.erase(name, 1)["deleted"] == 1
    site.close(name, ["user:hr"], points=[2, 3])
    site.write(name, {4: HR})
    site.close(name, ["user:hr"], filter={"must": [{"key": "n", "match": {"value": 6}}]})
    site.ok("POST", f"/v1/tenants/{name}.gone/erase")
    site.ok("POST", f"/collections/{name}/points/delete?wait=true", {"points": [3, 4, 6, 7]})
    if way in ("dropped", "other name"):
        site.ok("DELETE", f"/collections/{name}")
    if way in ("backup", "dropped"):
        site.ok("POST", LATEST, {"collection": name})
    elif way == "shards":
        for n, file in enumerate(shards):
            site.ok("PUT", f"/collections/{name}/shards/{n}/snapshots/recover", file)
    else:
        name = "renamed" if way == "other name" else name
        site.ok("PUT", f"/collections/{name}/snapshots/recover", whole)
    assert site.ids(name) == site.ids(name, "hr") == {2, 3, 4, 6, 7, 8}
    assert site.ids(name, "bob") == {7, 8}


def test_which_readers_a_restored_point_has(site: Site) -> None:
    site.create("lists", {1: HR, 2: HR, 3: {}, 4: {"_readers": ["user:hr", "user:bob"]}})
    file = site.snapshot("lists")
    site.close("lists", ["user:bob"], points=[1])
    site.close("lists", ["user:bob", "user:hr"], points=[2])  # It may have had other content.
    site.close("lists", ["user:hr"], points=[3])
    site.close("lists", None, points=[3])
    site.ok("POST", "/collections/lists/points/delete?wait=true", {"points": [4]})
    site.write("lists", {4: {"_readers": ["user:hr", "user:eve"]}})  # No change is logged.
    site.ok("PUT", "/collections/lists/snapshots/recover", file)
    assert [site.ids("lists", user) for user in ("hr", "bob", "eve")] == [{2, 3, 4}, {1, 3}, {3}]


def test_an_erasure_holds_for_earlier_snapshots_and_its_own_shard_key(site: Site) -> None:
    site.ok("PUT", "/collections/keyed",
            {"vectors": {"size": 1, "distance": "Dot"}, "sharding_method": "custom"})
    for key, ids in ("a", (1, 2)), ("b", (1, 3)):
        site.ok("PUT", "/collections/keyed/shards", {"shard_key": key})
        site.write("keyed", {i: {} for i in ids}, shard_key=key)
    earlier = site.snapshot("keyed")
    site.erase("keyed", 1, 2, shard_key="a")
    site.write("keyed", {2: {}}, shard_key="a")
    for file, ids in (site.snapshot("keyed"), (1, 2, 3)), (earlier, (1, 3)):
        site.ok("PUT", "/collections/keyed/snapshots/recover", file)
        assert site.ids("keyed") == set(ids)


def test_nothing_is_served_in_between_even_after_a_crash(tmp_path: pathlib.Path) -> None:
    many = 36_000  # Their change is more than the catalog keeps.
    with serve(tmp_path, "data") as server:
        site = Site(server)
        site.create("c", {i: {} for i in range(many)})
        file = site.snapshot("c")
        site.close("c", ["user:hr"], filter={"must_not": [{"has_id": [0]}]})
        until(lambda: (tmp_path / "store" / "protections.json").exists(), [server])
        assert "points deleted now: 2" in cli(server, "--key", KEY, "erase", "c", "--points", "1,2")
        site.ok("POST", "/collections/c/points/delete?wait=true", {"filter": {}})
        seen: set[int] = set()
        ended = threading.Event()

        def watch() -> None:
            while not ended.is_set():
                seen.update(site.ids("c", "bob"))

        with ThreadPoolExecutor() as pool:
            watcher = pool.submit(watch)
            try:
                site.ok("PUT", "/collections/c/snapshots/recover", file)
            finally:
                ended.set()
            watcher.result()
            assert seen <= {0}
            site.ok("POST", "/collections/c/points/delete?wait=true", {"filter": {}})
            assert site.call("PUT", "/collections/c/snapshots/recover?wait=false", file)[0] == 202
            until(lambda: site.ok("GET", "/collections/c")["points_count"] > 0, [server])
        server.kill()
        server.start()
        assert site.ids("c", "bob") == {0}
        assert site.ok("POST", "/collections/c/points/count", {"exact": True})["count"] == many - 2


def test_a_new_cluster_obeys_what_its_store_knows(tmp_path: pathlib.Path) -> None:
    with serve(tmp_path, "a") as server:
        a = Site(server)
        a.create("c", {1: {}, 2: {}, 3: {"tenant": "former"}, 4: {}})
        a.create("asleep", {1: {}, 2: {}})
        kept, revoked, leaked, graced = (a.key("ada") for _ in range(4))
        former = a.key("former")
        a.ok("POST", "/v1/collections/asleep/sleep")
        first = a.ok("POST", "/v1/snapshots")["name"]
        a.close("asleep", [], points=[1])
        a.ok("POST", "/v1/tenants/former/erase")
        a.ok("DELETE", "/v1/snapshots/" + a.ok("POST", "/v1/snapshots")["name"])
        a.close("c", ["user:hr"], points=[2])
        assert "untold" not in str(a.erase("c", 1)["receipt"])
        a.ok("DELETE", f"/v1/tenants/ada/keys/{revoked['id']}")
        a.ok("POST", f"/v1/tenants/ada/keys/{leaked['id']}/rotate", {"grace_s": 0})
        ends = a.ok("POST", f"/v1/tenants/ada/keys/{graced['id']}/rotate")["former_until"]
        server.kill()
    stored = tmp_path / "store" / "protections.json"
    text = stored.read_text()
    assert "former" not in text and "asleep" not in text
    with serve(tmp_path, "b") as server:
        b = Site(server)
        stored.write_text(text.replace("false", "true "))
        status, reply = b.call("POST", f"/v1/snapshots/{first}/restore", {})
        assert status == 409 and "protections.json" in str(reply)
        stored.write_text(text)
        b.ok("POST", f"/v1/snapshots/{first}/restore", {})
        assert (b.ids("c"), b.ids("c", "bob"), b.ids("asleep", "hr")) == ({2, 4}, {4}, {2})
        assert [k for k in (kept, revoked, leaked, graced, former) if b.works(k)] == [kept, graced]
        assert {k["expires"] for k in b.ok("GET", "/v1/tenants/ada")["keys"]} == {None, ends}
        assert b.call("GET", "/v1/tenants/former")[0] == 404

        successor = b.key("former")
        b.write("c", {3: {"tenant": "former"}})
        b.ok("POST", "/v1/snapshots")
        b.ok("DELETE", "/v1/tenants/former")
        b.ok("POST", LATEST, {})
        assert b.works(successor) and not b.works(former) and b.ids("c") == {2, 3, 4}

        shutil.move(stored, tmp_path / "aside")
        stored.mkdir()
        assert "untold" in [h["kind"] for h in b.erase("c", 4)["receipt"]["may_hold"]]
        stored.rmdir()
        until(stored.is_file, [server])


def test_readers_change_while_the_catalog_is_away(tmp_path: pathlib.Path) -> None:
    with serve(tmp_path, "first") as server:  # In a cluster, the first readers take ten seconds.
        Site(server).create("c", {1: HR, 2: {}})
        Site(server).ok("POST", "/v1/snapshots")
    args = ["--api-key", KEY, "--backup-to", tmp_path / "store"]
    with Shoald(tmp_path / "catalog", roles="catalog", args=args[:2]) as catalog, \
            Shoald(tmp_path / "node", roles="gateway,node", join=catalog.nng, args=args) as node:
        site = Site(node)
        site.ok("POST", LATEST, {})
        with catalog.standing_still():
            site.close("c", ["user:hr"], points=[2])
        until(lambda: (tmp_path / "store" / "protections.json").exists(), [node])
        site.ok("DELETE", "/collections/c")
        site.ok("POST", LATEST, {})
        assert (site.ids("c", "hr"), site.ids("c", "bob")) == ({1, 2}, set())


def test_documents_and_sources_on_a_new_cluster(tmp_path: pathlib.Path) -> None:
    drive = fill(tmp_path / "drives" / "d", {"pay.txt": "Pay rises.", "menu.txt": "Soup.",
                                             "gone.txt": "A diagnosis."})
    path = "/v1/collections/c/documents"

    def store(site: Site, name: str, text: str, key: str = KEY, **more: object) -> None:
        body = {"documents": [{"id": name, "text": text, **more}]}
        assert site.call("PUT", path, body, key)[0] == 200

    def found(site: Site, user: str | None = None) -> set[tuple[str, str]]:
        page = site.server.ok("POST", "/collections/c/points/scroll", {"limit": 1000},
                              headers={"api-key": acting(KEY, user=user) if user else KEY})
        return {(p["payload"]["document"], p["payload"].get("tenant", "")) for p in page["points"]}

    with Provider() as provider:
        with serve(tmp_path, "a", *options(provider, tmp_path / "drives")) as server:
            a = Site(server)
            source = Followed(server, "c", KEY).create()
            source.put(drive)
            source.sync("all")
            ada = a.key("ada")["key"]
            long = "\n\n".join(f"# Part {i}\n\n" + "Some words. " * 100 for i in range(4))
            for name in "erased", "closed", "rewritten", "deleted", "ada's":
                store(a, name, long)
                store(a, name, long, ada)
            store(a, "upload", long, part=0, hash="h")
            a.create(f"vs_zoe~{'0' * 32}", {1: {}})
            upload = a.key("uma")["key"]
            form = (b'--b\r\nContent-Disposition: form-data; name="purpose"\r\n\r\nassistants\r\n'
                    b'--b\r\nContent-Disposition: form-data; name="file"; filename="u.txt"\r\n\r\n'
                    b'Some words.\r\n--b--\r\n')
            assert server.call("POST", "/v1/files", form, headers={
                "api-key": upload, "Content-Type": "multipart/form-data; boundary=b"})[0] == 200
            a.ok("POST", "/v1/snapshots")
            a.ok("POST", "/v1/tenants/uma/erase")
            a.ok("POST", "/v1/tenants/zoe/erase")
            store(a, "erased", "Another text.")
            a.ok("POST", f"{path}/readers", {"documents": ["closed"], "readers": ["user:hr"]})
            store(a, "rewritten", "Another text.", readers=["user:hr"])
            a.ok("POST", f"{path}/delete", {"documents": ["deleted", "rewritten"]})
            source.put(drive, readers=[{"path": "menu.txt", "readers": ["user:bob"]}])
            a.ok("POST", f"{path}/erase?tenant=ada", {"documents": ["ada's"]})
            a.ok("POST", f"{path}/erase", {"documents": ["erased", "upload", "s/gone.txt"]})
        with serve(tmp_path, "b", *options(provider, tmp_path / "drives")) as server:
            b = Site(server)
            internal, *others = b.call("POST", LATEST, {})[1]["restored"]["collections"]
            assert others == ["c"]
            assert b.ok("POST", f"/collections/{internal}/points/count", {})["count"] == 0
            Followed(server, "c", KEY).sync("all")
            rest = {"id": "upload", "text": "The end.", "part": 1, "hash": "h", "last": True}
            assert b.call("PUT", path, {"documents": [rest]})[0] in (400, 409)
            own = {"closed", "rewritten", "deleted", "ada's", "s/pay.txt", "s/menu.txt"}
            assert found(b) == {(name, "") for name in own} | {
                (name, "ada") for name in ("erased", "closed", "rewritten", "deleted")}
            assert found(b, "bob") == {(name, "") for name in ("deleted", "ada's", "s/menu.txt")}
            assert {("closed", ""), ("rewritten", "")} <= found(b, "hr")
