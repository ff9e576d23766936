"""A collection is published to a directory or a bucket, and another server attaches it."""

from __future__ import annotations

import fcntl
import json
import os
import pathlib
import random
import stat
import threading
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

import pytest
from s3 import Bucket
from screen import Shell
from shoald import Shoald, until
from test_embedder_change import Embedders, hold_once
from web_directory import WebDirectory

KEY = "operator-key-of-the-test"
OPERATOR = {"api-key": KEY}
DIM = 16
QUERY = [0.5] * DIM
Reply = tuple[int, Any]


@dataclass
class Site:
    """`writer` publishes to `root` or the bucket, and `reader` has no data."""

    root: pathlib.Path
    writer: Shoald
    reader: Shoald
    web: WebDirectory
    bucket: Bucket

    def fill(self, name: str, count: int = 60, **settings: object) -> None:
        self.writer.ok("PUT", f"/collections/{name}",
                       {"vectors": {"size": DIM, "distance": "Euclid"}, **settings})
        self.put(name, range(count))

    def put(self, name: str, ids: range, **payload: object) -> None:
        points = [{"id": i, "vector": [random.Random(i * DIM + d).random() for d in range(DIM)],
                   "payload": {"text": f"text-{i}-of-{name}.", "n": i % 7, **payload}} for i in ids]
        self.writer.ok("PUT", f"/collections/{name}/points?wait=true", {"points": points})

    def try_publish(self, name: str, address: object = None, **more: object) -> Reply:
        body = {"address": str(address or self.root / name), **more}
        status, reply = self.writer.call("POST", f"/v1/collections/{name}/publish", body)
        return status, reply

    def publish(self, name: str, address: object = None, **more: object) -> dict[str, int]:
        status, reply = self.try_publish(name, address, **more)
        assert status == 200, reply
        return dict(reply["result"])

    def ask(self, method: str, path: str, body: object = None) -> Reply:
        status, reply = self.reader.call(method, path, body, headers=OPERATOR)
        return status, reply

    def read(self, method: str, path: str, body: object = None) -> Any:
        return self.reader.ok(method, path, body, headers=OPERATOR)

    def attach(self, name: str, address: str | None = None, **more: object) -> None:
        self.read("PUT", f"/v1/publications/{name}",
                  {"address": address or f"{self.web.url}/{name}", "every_s": 1, **more})

    def count(self, name: str, query: str = "") -> int:
        return int(self.read("POST", f"/collections/{name}/points/count{query}", {})["count"])

    def has(self, name: str, text: str) -> bool:
        files = (path for path in (self.root / name).rglob("*") if path.is_file())
        return any(text.encode() in path.read_bytes() for path in files)


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    top = tmp_path_factory.mktemp("publications").resolve()
    root = top / "www"
    with WebDirectory(root) as web, Bucket() as bucket:
        roots = [f"--publication-roots={r}" for r in (root, web.url, "s3://bucket/public")]
        env = bucket.environment(no_proxy="*")
        own = ["--zone=eu", f"--backup-to={top}/store"]
        with (Shoald(top / "writer", args=[*roots, *own], env=env) as writer,
              Shoald(top / "reader", args=[*roots, "--api-key", KEY], env=env) as reader):
            yield Site(root, writer, reader, web, bucket)


def refused(reply: Reply, status: int, text: str) -> None:
    assert reply[0] == status and text in json.dumps(reply[1]), reply


@pytest.mark.parametrize("place", ["web", "directory", "bucket"])
def test_a_publication_answers_as_its_collection_does(site: Site, place: str) -> None:
    site.fill(place, 300, shard_number=3, metadata={"team": "docs"})
    site.writer.ok("PUT", f"/collections/{place}/index?wait=true",
                   {"field_name": "n", "field_schema": "integer"})
    address = {"web": f"{site.web.url}/web", "directory": str(site.root / place),
               "bucket": "s3://bucket/public/a"}[place]
    assert site.publish(place, address if place == "bucket" else None)["points"] == 300
    site.attach(place, address)
    some = {"must": [{"key": "n", "range": {"lt": 3}}]}
    for path, body in [
        ("points/query", {"query": QUERY, "params": {"exact": True}, "with_payload": True}),
        ("points/query", {"query": 7, "filter": some, "lookup_from": {"collection": place},
                          "params": {"exact": True}}),
        ("points/scroll", {"limit": 400, "filter": some, "with_vector": True}),
        ("points/count", {"filter": some}),
        ("facet", {"key": "n", "exact": True}),
    ]:
        path = f"/collections/{place}/{path}"
        assert site.read("POST", path, body) == site.writer.ok("POST", path, body)
    info = site.read("GET", f"/collections/{place}")
    assert (info["points_count"], info["config"]["metadata"]) == (300, {"team": "docs"})
    assert site.read("GET", f"/collections/{place}/exists") == {"exists": True}
    assert {"name": place} in site.read("GET", "/collections")["collections"]


def test_citations_are_checked_against_a_publication(site: Site) -> None:
    path = "/v1/collections/cited"
    site.writer.ok("PUT", path, {"embedder": "none"})
    site.writer.ok("PUT", f"{path}/documents/a", {"text": "# Bus\n\nNone.\n\n# Ferry\n\nAt nine.",
                                                  "type": "text/markdown"})
    site.publish("cited")
    site.attach("cited")
    (cited,) = site.read("POST", f"{path}/context", {"text": "nine", "limit": 1})["passages"]
    body = {"citations": [cited, {**cited, "digest": "1"}]}
    assert [(c["state"], c["version"])
            for c in site.read("POST", f"{path}/citations/check", body)["citations"]] == [
        ("stands", cited["version"]), ("changed", cited["version"])]


def test_a_second_publish_sends_the_change_and_a_running_reader_sees_it(site: Site) -> None:
    site.fill("grows", 400, shard_number=4)
    first = site.publish("grows")
    site.attach("grows")
    assert first["sent_bytes"] == first["bytes"] and site.count("grows") == 400
    assert site.publish("grows")["sent_objects"] == 1  # the head
    site.put("grows", range(400, 401))
    second = site.publish("grows")
    assert (second["sent_objects"], second["objects"]) == (2, 5)  # one shard's, and the head
    assert (second["kept_objects"], second["removed_objects"]) == (1, 0)
    until(lambda: site.count("grows") == 401, [site.reader])
    site.attach("grows", every_s=3000, max_age_s=9000)
    site.put("grows", range(401, 402))
    site.publish("grows")
    assert (site.count("grows"), site.count("grows", "?consistency=all")) == (401, 402)


def test_deleted_text_goes_with_the_replaced_objects_and_receipts_list_them(site: Site) -> None:
    site.fill("erased", 900)  # The payloads of a few would lie in the head.
    site.put("erased", range(990, 991), _expires_at="2001-01-01T00:00:00Z")
    site.writer.ok("POST", "/collections/erased/points/delete?wait=true", {"points": [3]})
    site.publish("erased")
    assert [site.has("erased", f"text-{i}-of") for i in (3, 4, 990)] == [False, True, False]
    receipt = site.writer.ok("POST", "/v1/collections/erased/points/erase", {"points": [4]})
    listed = {"kind": "publication", "name": str(site.root / "erased"), "where": ""}
    assert listed in receipt["receipt"]["may_hold"] and not receipt["receipt"]["complete"]
    assert site.publish("erased")["kept_objects"] > 0 and site.has("erased", "text-4-of")
    assert site.publish("erased", grace_s=0)["removed_objects"] > 0
    assert not site.has("erased", "text-4-of") and site.has("erased", "text-5-of")

    site.attach("erased")
    mistyped = {"address": f"{site.root}/erazed"}
    refused(site.writer.call("POST", "/v1/publications/withdraw", mistyped), 404, "no publication")
    assert not (site.root / "erazed").exists()
    next((site.root / "erased/objects").iterdir()).with_suffix(".tmp").write_text("half written")
    (site.root / "erased/index.html").write_text("not Shoal's")
    site.writer.ok("POST", "/v1/publications/withdraw", {"address": f"{site.root}/erased/"})
    assert [p.name for p in (site.root / "erased").rglob("*") if p.is_file()] == ["index.html"]
    until(lambda: site.ask("POST", "/collections/erased/points/count", {})[0] == 404)
    receipt = site.writer.ok("POST", "/v1/collections/erased/points/erase", {"points": [5]})
    assert receipt["receipt"]["complete"]


def test_a_request_sees_one_publication_in_all_its_steps(site: Site) -> None:
    site.fill("steady", shard_number=2)
    site.writer.ok("PUT", "/collections/steady/index?wait=true",
                   {"field_name": "n", "field_schema": "integer"})
    site.publish("steady")
    site.attach("steady")
    body = {"query": QUERY, "group_by": "n", "group_size": 1, "with_payload": True,
            "with_lookup": {"collection": "steady"}, "params": {"exact": True}}
    expected = site.writer.ok("POST", "/collections/steady/points/query/groups", body)
    site.put("steady", range(61), text="second")
    is_held, goes_on, replies = threading.Event(), threading.Event(), []

    def hold(path: str) -> None:
        if "/steady/objects/" in path:
            is_held.set()
            goes_on.wait()

    def points_of_latest() -> int:
        attached = site.read("GET", "/v1/publications")["attached"]
        return int(next(a["points"] for a in attached if a["name"] == "steady"))

    site.web.before = hold
    asker = threading.Thread(target=lambda: replies.append(
        site.read("POST", "/collections/steady/points/query/groups", body)))
    asker.start()
    try:
        until(is_held.is_set)
        site.publish("steady")
        until(lambda: points_of_latest() == 61)
    finally:
        goes_on.set()
    asker.join()
    assert replies == [expected] and site.count("steady") == 61


def test_what_is_not_for_everybody_is_refused_before_anything_is_written(site: Site) -> None:
    site.fill("owned")
    site.put("owned", range(5, 6), tenant="acme")
    site.fill("indexed")
    site.writer.ok("PUT", "/collections/indexed/index?wait=true",
                   {"field_name": "text", "field_schema": {"type": "keyword", "is_tenant": True}})
    site.fill("closed")
    site.put("closed", range(1), _readers=["group:hr"])
    site.fill("zoned", zones=["eu"])
    site.fill("local", local_only=True)
    site.writer.ok("PUT", "/v1/collections/staged", {"embedder": "none"})
    site.writer.ok("PUT", "/v1/collections/staged/documents",
                   {"documents": [{"id": "long", "part": 0, "text": "Only its beginning."}]})
    site.writer.ok("PUT", "/v1/collections/paths", {"embedder": "none"})
    site.writer.ok("PUT", "/v1/collections/paths/documents",
                   {"documents": [{"id": "a", "source": "file:///notes/ada", "text": "Tides."}]})
    site.writer.ok("PUT", "/v1/collections/files", {"embedder": "none"})
    site.writer.ok("PUT", "/v1/collections/files/documents",
                   {"documents": [{"id": "a", "name": "a.html", "data": "PHA+VGlkZXMuPC9wPg=="}]})
    for name, text in [("owned", "points of tenants"), ("indexed", "points of tenants"),
                       ("closed", "readers"), ("zoned", "zones")]:
        refused(site.try_publish(name, force=True), 400, text)
        assert not (site.root / name).exists()
    for name, status, text in [("local", 400, "local_only"), ("staged", 409, "hidden points"),
                               ("paths", 400, "path"), ("files", 400, "original file")]:
        refused(site.try_publish(name), status, text)
        assert not (site.root / name).exists()
        assert text in site.try_publish(name, force=True)[1]["warning"]


def test_a_sleeper_is_published_and_the_command_line_attaches_it(site: Site,
                                                                 tmp_path: pathlib.Path) -> None:
    site.fill("sleepy")
    site.writer.ok("POST", "/v1/collections/sleepy/sleep")
    address = str(site.root / "sleepy")
    shell = Shell(tmp_path, SHOALC_URL=f"http://{site.writer.http}")
    said = shell.piped("publish", "sleepy", address).raw
    assert "published 60 points" in said and f" to {address}; " in said
    for mistyped in ("s3:/bucket/x", "s3:bucket/x", "https:/host/x"):
        assert "is no address" in shell.shown("publish", "sleepy", mistyped, code=2).notes
    shell.piped("publication", "attach", "twin", address, "--every", "2s", "--max-age", "1h")
    listed = shell.piped("publication", "list").raw
    assert f"twin is attached from {address}: 60 points" in listed
    assert f"sleepy was published to {address}" in listed
    shell.piped("publication", "detach", "twin")
    assert "no publication" in shell.shown("publication", "detach", "twin", code=1).notes


def test_a_backlog_is_waited_for(site: Site, tmp_path: pathlib.Path) -> None:
    path, body = "/v1/collections/slow", {"address": str(site.root / "slow")}
    with Embedders() as provider, Shoald(
            tmp_path / "a", args=["--provider", provider.url, "--publication-roots=any"]) as server:
        server.ok("PUT", path, {"embedder": "old-embed"})
        has_come, may_go = hold_once(provider, "old-embed", "Rye")
        server.ok("PUT", f"{path}/documents",
                  {"documents": [{"id": "a", "text": "Rye bread."}], "defer": True})
        until(has_come.is_set)
        refused(server.call("POST", f"{path}/publish", body), 409, "1 passages still wait")
        may_go.set()
        until(lambda: server.call("POST", f"{path}/publish", body)[0] == 200)
    assert not site.has("slow", "backlog_key") and not site.has("slow", provider.url)


def test_nodes_seal_for_a_gateway_and_every_gateway_serves_it(site: Site,
                                                              tmp_path: pathlib.Path) -> None:
    roots = [f"--publication-roots={site.root}"]
    body = {"address": str(site.root / "apart")}
    site.fill("apart", shard_number=2)
    with (Shoald(tmp_path / "g", roles="gateway", join=site.writer.nng, args=roots) as gateway,
          Shoald(tmp_path / "h", roles="gateway", join=site.writer.nng) as without_roots):
        assert gateway.ok("POST", "/v1/collections/apart/publish", body)["points"] == 60
        gateway.ok("PUT", "/v1/publications/copy", body)
        count = ("POST", "/collections/copy/points/count", {})
        until(lambda: site.writer.call(*count)[1].get("result") == {"count": 60})
        until(lambda: without_roots.call(*count)[0] == 403)


def test_a_tenant_that_comes_during_a_publish_has_it_taken_back(site: Site) -> None:
    site.fill("late")

    def write_once(method: str, path: str) -> None:
        if method == "PUT" and "/late/objects/" in path:
            site.put("late", range(1), tenant="acme")

    site.bucket.fail = write_once
    refused(site.try_publish("late", "s3://bucket/public/late"), 400, "points of tenants")
    assert [p for p in site.bucket.objects if "/late/" in p] == ["/bucket/public/late/shoal.ledger"]


def test_a_publish_that_fails_or_has_a_rival_changes_nothing_for_readers(site: Site) -> None:
    address, head = "s3://bucket/public/rival", "/bucket/public/rival/shoal.head"
    site.fill("rival")
    first = site.publish("rival", address)
    before = site.bucket.objects[head]
    site.put("rival", range(60, 70))
    site.bucket.fail = lambda method, path: (
        (403, "AccessDenied") if (method, path) == ("PUT", head) else None)
    refused(site.try_publish("rival", address), 500, "the bucket answered 403")
    assert site.bucket.objects[head] == before

    def overtake(method: str, path: str) -> None:
        if (method, path) == ("PUT", head):
            site.bucket.objects[head] = b"another publisher's"

    site.bucket.fail = overtake
    refused(site.try_publish("rival", address), 409, "another publish")
    assert site.bucket.objects[head] == b"another publisher's"
    site.bucket.fail = lambda method, path: None
    site.put("rival", range(70, 80))
    last = site.publish("rival", address, grace_s=0)  # It also removes what the two have left.
    assert last["removed_objects"] >= first["objects"]
    assert sum("/rival/" in p for p in site.bucket.objects) == last["objects"] + 1

    (site.root / "rival").mkdir(parents=True)
    lock = os.open(site.root / "rival", os.O_RDONLY)
    fcntl.flock(lock, fcntl.LOCK_EX)
    refused(site.try_publish("rival"), 409, "another publish")
    os.close(lock)


def test_a_web_server_of_another_user_can_read_it_and_it_has_no_limits(site: Site) -> None:
    site.fill("open", strict_mode_config={"enabled": True, "max_query_limit": 2})
    site.publish("open")
    umask = os.umask(0)
    os.umask(umask)
    for path in (site.root / "open").rglob("*"):
        assert path.stat().st_mode & stat.S_IROTH == stat.S_IROTH & ~umask
    site.attach("open")
    assert len(site.read("POST", "/collections/open/points/query", {"limit": 9})["points"]) == 9


def test_only_the_operator_attaches_within_the_roots_and_nobody_writes(site: Site) -> None:
    site.fill("fixed")
    site.publish("fixed")
    site.attach("fixed")
    site.read("PUT", "/v1/tenants/acme", {})
    key = site.read("POST", "/v1/tenants/acme/keys", {"access": "manage", "all_points": True})
    tenant = {"api-key": key["key"]}
    body = {"address": f"{site.web.url}/fixed"}
    assert site.reader.call("PUT", "/v1/publications/mine", body, headers=tenant)[0] == 403
    assert site.reader.ok("POST", "/collections/fixed/points/count", {}, headers=tenant)["count"]
    for address, status in [(f"{site.root}-other", 403), (f"{site.root}/../reader", 400),
                            ("s3://bucket/private", 403), ("s3://bucket/public/a,region=x", 403),
                            (f"{site.web.url}/fixed?key=1", 400), ("www", 400),
                            (f"{site.web.url}/none", 404)]:
        assert site.ask("PUT", "/v1/publications/other", {"address": address})[0] == status, address
    refused(site.try_publish("fixed", f"{site.root}-other"), 403, "--publication-roots")
    refused(site.try_publish("fixed", environment=["AWS_REGION=x"]), 403, "credentials")
    refused(site.try_publish("fixed", site.web.url), 400, "cannot be written to")
    refused(site.writer.call("PUT", "/v1/publications/fixed", body), 409, "name of a collection")
    for method, path, change in [
        ("PUT", "/points", {"points": [{"id": 1, "vector": QUERY}]}),
        ("POST", "/points/delete", {"points": [1]}), ("PATCH", "", {}), ("DELETE", "", None),
        ("PUT", "", {"vectors": {"size": 2, "distance": "Dot"}}), ("POST", "/snapshots", None),
    ]:
        refused(site.ask(method, f"/collections/fixed{path}", change), 400, "can only be read")


def test_an_attachment_survives_a_restart_and_comes_back_with_a_backup(site: Site) -> None:
    site.fill("kept")
    site.publish("kept")
    site.attach("kept")
    backup = site.read("POST", "/v1/snapshots", {})
    site.reader.stop()
    site.reader.start()
    assert site.count("kept") == 60
    site.read("DELETE", "/v1/publications/kept")
    assert site.ask("POST", "/collections/kept/points/count", {})[0] == 404
    site.read("POST", f"/v1/snapshots/{backup['name']}/restore", {})
    assert site.count("kept") == 60


def test_damage_fails_by_name_and_an_unchecked_publication_is_refused(site: Site) -> None:
    site.fill("frail")
    site.publish("frail")
    head = site.root / "frail/shoal.head"
    good = head.read_bytes()
    for bad, status, text in [(b"<html>" * 9, 404, "no publication"), (good[:-1], 500, "damaged"),
                              (good.replace(b"PB1", b"PB9", 1), 501, "later version")]:
        head.write_bytes(bad)
        refused(site.ask("PUT", "/v1/publications/frail", {"address": str(head.parent)}), status,
                text)
    head.write_bytes(good)
    objects = {path: path.read_bytes() for path in (site.root / "frail/objects").iterdir()}
    for path, data in objects.items():
        path.write_bytes(bytes(len(data)))
    site.attach("frail", max_age_s=2)
    status, reply = site.ask("POST", "/collections/frail/points/scroll", {"with_vector": True})
    assert status >= 500 and any(path.name in json.dumps(reply) for path in objects), reply
    for path, data in objects.items():
        path.write_bytes(data)
    assert len(site.read("POST", "/collections/frail/points/scroll", {})["points"]) == 10

    site.web.before = lambda path: 403 if path == "/frail/shoal.head" else None
    until(lambda: site.ask("POST", "/collections/frail/points/count", {})[0] != 200)
    refused(site.ask("POST", "/collections/frail/points/count", {}), 503, "may be outdated")
    site.web.before = lambda path: None
    until(lambda: site.ask("POST", "/collections/frail/points/count", {})[0] == 200)
