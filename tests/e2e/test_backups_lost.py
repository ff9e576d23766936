"""After a cluster is lost: what a restore brings back, and whose backups a store has."""

import contextlib
import json
import pathlib
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

import machines
import pytest
from disk import paths_below
from s3 import Bucket
from shoald import BIN, Shoald, processes, scaled, wait_for_copies

EARLIER = sorted((pathlib.Path(__file__).parent / "earlier" / "backups").glob("*.tar.xz"))
LATEST = "/v1/snapshots/latest/restore"


def shoal(server, *words):
    run = subprocess.run([BIN / "shoal", "--url", f"shoal://{server.nng[6:]}", *words],
                         capture_output=True, text=True, timeout=scaled(120), check=False)
    assert run.returncode == 0, run.stderr
    return run.stdout


def until(server, holds):
    machines.until(holds, [server], seconds=60)


def create(server, name, points=0, **settings):
    server.ok("PUT", f"/collections/{name}",
              {"vectors": {"size": 2, "distance": "Dot"}, **settings})
    if points:
        write(server, name, range(points))


def write(server, name, ids):
    server.ok("PUT", f"/collections/{name}/points?wait=true", {
        "points": [{"id": i, "vector": [i, 1], "payload": {"tenant": "ada"}} for i in ids]})


def count(server, name, key=None):
    """The number of points, or the status of a refusal as a text."""
    status, answer = server.call("POST", f"/collections/{name}/points/count?consistency=majority",
                                 {"exact": True}, headers={"api-key": key} if key else {})
    return answer["result"]["count"] if status == 200 else str(status)


def alias(server, name, collection):
    server.ok("POST", "/collections/aliases",
              {"actions": [{"create_alias": {"alias_name": name, "collection_name": collection}}]})


def aliases(server):
    return {a["alias_name"]: a["collection_name"] for a in server.ok("GET", "/aliases")["aliases"]}


def tenant(server, name, **settings):
    server.ok("PUT", f"/v1/tenants/{name}", settings)
    return key_of(server, name)


def key_of(server, name):
    return server.ok("POST", f"/v1/tenants/{name}/keys", {})


def restore(server, name="latest", **body):
    status, answer = server.call("POST", f"/v1/snapshots/{name}/restore", body)
    assert status == 200 and answer["result"] is True, answer
    return answer["restored"]


def whole(server):
    return {b["name"]: b for b in server.ok("GET", "/v1/snapshots") if b["whole"]}


def pictures(server):
    """How many files it still has open from which another node has copied a shard."""
    found = 0
    for file in pathlib.Path(f"/proc/{server.process.pid}/fd").iterdir():
        with contextlib.suppress(FileNotFoundError):  # It was closed meanwhile.
            found += "/scratch/picture-" in str(file.readlink())
    return found


def test_the_procedure_for_having_lost_everything(tmp_path):
    options = ("--backup-to", tmp_path / "store")
    with Shoald(tmp_path / "old", args=options) as a:
        create(a, "books-2", 60, shard_number=6)
        alias(a, "books", "books-2")
        a.ok("PUT", "/v1/tenants/zoo", {"limits": "all=requests:1000/s"})
        ada = tenant(a, "ada", parent="zoo", weight=3, limits="r=requests:500/s")["key"]
        shown = a.ok("GET", "/v1/tenants/ada")
        shoal(a, "snapshot", "create")
    stored = list((tmp_path / "store").rglob("*"))
    assert not any(ada.encode() in p.read_bytes() for p in stored if p.is_file())
    assert not any(p.stat().st_mode & 0o007 for p in stored)

    with processes(tmp_path / "new", 3, *options, "--backup-every", "24h") as nodes:
        a, b, c = nodes
        wait_for_copies(nodes)
        assert "books-2  (latest)" in shoal(a, "snapshot", "list")
        said = shoal(a, "snapshot", "restore", "latest")
        assert "1 collection, 1 alias, 2 tenants, 1 key\nall copies are there\n" in said
        assert f"these keys work again:\n  ada {shown['keys'][0]['id']}\n" in said
        assert a.ok("GET", "/v1/cluster")["short_of_copies"] == []
        until(a, lambda: sum(map(pictures, nodes)) < 6)  # Those that stay hold up later copies.
        assert a.ok("GET", "/v1/tenants/ada") == shown
        assert "(latest)" in shoal(a, "snapshot", "create")
        write(a, "books", range(60, 70))
        c.kill()
        until(b, lambda: count(b, "books", ada) == 70)
        # A restore does not wait for copies on a node that is down, and says so.
        assert "6 shards are still short of copies" in shoal(a, "snapshot", "restore", "latest")


@pytest.mark.parametrize("by", ["the catalog's process", "a gateway"])
def test_what_is_used_of_a_quota_stays_used(tmp_path, by):
    options = ("--backup-to", tmp_path / "store")
    month = time.gmtime().tm_mon
    with Shoald(tmp_path / "a", args=options) as a, \
            Shoald(tmp_path / "g", roles="gateway", join=a.nng, args=options) as gateway:
        create(a, "c")
        key = tenant(a, "ada", limits="plan=requests:3/month")["key"]
        assert [count(a, "c", key) for _ in range(4)] == [0, 0, 0, "429"]
        until(gateway, lambda: gateway.call("GET", "/v1/tenants/ada")[1]["result"]["keys"])
        (gateway if by == "a gateway" else a).ok("POST", "/v1/snapshots")
    with Shoald(tmp_path / "b", args=options) as b:
        restore(b)
        restore(b, tenants_only=True)  # counts nothing twice
        b.ok("PATCH", "/v1/tenants/ada", {"limits": "plan=requests:5/month"})
        answers = [count(b, "c", key) for _ in range(3)]
        assert answers == [0, 0, "429"] or month != time.gmtime().tm_mon


def test_a_restore_takes_no_key_away_and_gives_no_revoked_one_back(tmp_path):
    options = ("--backup-to", tmp_path / "store")
    with Shoald(tmp_path / "a", args=options) as a:
        create(a, "c", 1)
        good, leaked, bob = tenant(a, "ada"), key_of(a, "ada"), tenant(a, "bob")
        first = a.ok("POST", "/v1/snapshots")
        assert (first["aliases"], first["tenants"]) == (0, 2)
        a.ok("DELETE", f"/v1/tenants/ada/keys/{leaked['id']}")
        a.ok("DELETE", "/v1/tenants/bob")
        newer = key_of(a, "ada")
        assert restore(a, collection="c")["tenants"] == 0 and count(a, "c", bob["key"]) == "401"
        report = restore(a)
        assert (report["tenants"], report["keys"]) == (1, 1)
        assert report["revived_keys"] == [{"tenant": "bob", "id": bob["id"]}]
        assert any("count as revoked" in note and note.endswith("ada") for note in report["notes"])
        assert [count(a, "c", k["key"]) for k in (good, leaked, newer, bob)] == [1, "401", 1, 0]
        a.ok("POST", "/v1/snapshots")
    with Shoald(tmp_path / "b", args=options) as b:
        own, eve = tenant(b, "ada", weight=7), tenant(b, "eve")
        report = restore(b, first["name"], tenants_only=True)  # The later backup knows of the leak.
        assert report["collections"] == [] and not report["owns_store"]
        assert {key["id"] for key in report["revived_keys"]} == {good["id"], bob["id"]}
        create(b, "c", 1)
        assert [count(b, "c", k["key"]) for k in (good, leaked, own, eve)] == [1, "401", 1, 0]
        assert b.ok("GET", "/v1/tenants/ada")["weight"] == 7
        b.ok("DELETE", f"/v1/tenants/ada/keys/{good['id']}")
        assert restore(b)["owns_store"] and count(b, "c", good["key"]) == "401"


def test_aliases_come_back_with_their_collection(tmp_path):
    with Shoald(tmp_path / "a") as a:
        create(a, "v1", 1)
        for name in ("live", "gone", "taken"):
            alias(a, name, "v1")
        name = a.ok("POST", "/v1/snapshots")["name"]
        a.ok("DELETE", "/collections/v1")
        create(a, "v2")
        create(a, "taken")
        alias(a, "live", "v2")
        report = restore(a, collection="v1")
        assert aliases(a) == {"live": "v2", "gone": "v1"}
        assert report["aliases"] == 1 and report["notes"][0].endswith("in use: live, taken")
        assert restore(a)["aliases"] == 2 and aliases(a) == {"live": "v1", "gone": "v1"}

        catalog = a.data / "backups" / "backups" / name / "catalog.json"
        catalog.write_text(catalog.read_text().replace("gone", "evil"))
        status, answer = a.call("POST", LATEST)
        assert status == 500 and "catalog.json" in answer["status"]["error"]
        assert "no aliases" in restore(a, collection="v1")["notes"][0]
        a.ok("DELETE", f"/v1/snapshots/{name}")
        assert not catalog.exists()


def test_what_is_set_during_a_restore_stays_and_does_not_fail_it(tmp_path):
    args = ["--backup-to", str(tmp_path / "store")]
    models = [f"model-{i:03}" for i in range(300)]
    with Shoald(tmp_path / "a", args=args) as a:
        create(a, "c", 1)
        for model in models:
            a.ok("PUT", f"/v1/prices/{model}", {"input": 1})
        a.ok("POST", "/v1/snapshots")
    with Shoald(tmp_path / "b", args=args) as b, ThreadPoolExecutor() as pool:
        restoring = pool.submit(restore, b)
        while not b.ok("GET", "/v1/prices") and not restoring.done():
            pass
        b.ok("PUT", f"/v1/prices/{models[-1]}", {"input": 2})
        restoring.result()
        prices = {price["model"]: price["input"] for price in b.ok("GET", "/v1/prices")}
        assert prices == dict.fromkeys(models, 1) | {models[-1]: 2}


def scheduled(folder, name):
    return Shoald(folder / name, args=["--backup-to", folder / "store", "--backup-every", "100ms",
                                       "--backup-keep", "2"])


def check_succession(folder):
    """The store has two scheduled backups of 50 books and 5 notes, of a server that is lost."""
    with scheduled(folder, "successor") as b:
        until(b, lambda: b.times_logged("this cluster is empty and makes no backups"))
        good = whole(b)
        assert len(good) >= 2 and all(g["collections"] == ["books", "notes"] for g in good.values())
        create(b, "books")  # as a program does when it starts
        create(b, "notes")
        until(b, lambda: b.times_logged("the backup is detached") >= 4)
        assert "shoal_backup_detached 1" in b.call("GET", "/metrics")[1]
        assert "shoal snapshot adopt" in shoal(b, "snapshot", "create")
        listed = whole(b)
        assert {n: listed[n] for n in good} == good
        assert sum(o["detached"] and o["scheduled"] for o in listed.values()) == 2

        assert not restore(b, collection="notes")["owns_store"]
        report = restore(b)
        assert report["backup"] in good and report["owns_store"]
        assert any("newer, but detached" in note for note in report["notes"])
        assert (count(b, "books"), count(b, "notes")) == (50, 5)
        until(b, lambda: not any(n in good or (o["detached"] and o["scheduled"])
                                 for n, o in whole(b).items()))
        assert "shoal_backup_detached 0" in b.call("GET", "/metrics")[1]


def test_a_successor_carries_the_line_on_only_after_it_has_restored(tmp_path):
    with Shoald(tmp_path / "a") as a:
        create(a, "books", 50)
        create(a, "notes", 5)
    with scheduled(tmp_path, "a") as a:
        until(a, lambda: len(whole(a)) == 2)
    check_succession(tmp_path)


@pytest.fixture(params=EARLIER, ids=lambda archive: archive.name.split(".")[0])
def earlier(request, tmp_path):
    subprocess.run(["tar", "-xf", request.param, "--no-same-owner", "-C", tmp_path], check=True)
    return tmp_path


def test_a_store_of_an_earlier_version_is_restored_from_and_safe_from_a_successor(earlier):
    check_succession(earlier)


def test_the_server_that_wrote_an_earlier_store_carries_it_on(earlier):
    index = json.loads((earlier / "store" / "index.json").read_text())
    with scheduled(earlier, "data") as a:
        until(a, lambda: not whole(a).keys() & {b["name"] for b in index["backups"]})
        assert a.times_logged("detached") == 0


def test_a_store_is_adopted_on_purpose_and_empty_backups_push_out_no_others(tmp_path):
    with Shoald(tmp_path / "a", args=["--backup-to", tmp_path / "store"]) as a:
        create(a, "old", 1)
        a.ok("POST", "/v1/snapshots")
        with Shoald(tmp_path / "b", args=["--backup-to", tmp_path / "store"]) as b:
            create(b, "new", 1)
            assert "new  (detached)" in shoal(b, "snapshot", "create")
            assert "new  (latest)" in shoal(b, "snapshot", "adopt")
        assert a.ok("POST", "/v1/snapshots")["detached"]
    with scheduled(tmp_path, "b") as b:
        until(b, lambda: any(o["scheduled"] for o in whole(b).values()))
        b.ok("DELETE", "/collections/new")
        made = b.times_logged("backup made")
        until(b, lambda: b.times_logged("backup made") >= made + 4)
        assert whole(b)[restore(b)["backup"]]["collections"] == ["new"]
        assert any(o["scheduled"] and o["collections"] for o in whole(b).values())


@pytest.mark.parametrize("route", ["/v1/snapshots", "/snapshots"])
@pytest.mark.parametrize("is_made_anew", [False, True])
def test_a_collection_that_is_dropped_while_it_is_read_costs_no_backup(tmp_path, route,
                                                                       is_made_anew):
    with Shoald(tmp_path / "a") as a, ThreadPoolExecutor() as pool:
        create(a, "keep", 3)
        create(a, "c", shard_number=8)
        a.ok("PUT", "/collections/c/points?wait=true", {"points": [
            {"id": i, "vector": [i, 1], "payload": {"pad": "x" * 8000}} for i in range(1000)]})
        made = pool.submit(a.ok, "POST", route)
        while not made.done() and not any((a.data / "snapshots").glob(".tmp/*")):
            time.sleep(0.001)  # polls for the file that the backup begins with
        a.ok("DELETE", "/collections/c")
        if is_made_anew:
            create(a, "c")
        name = made.result()["name"]
        a.ok("DELETE", "/collections/keep")
        if route == "/snapshots":
            a.ok("PUT", "/collections/keep/snapshots/recover", {"location": name})
        else:
            assert restore(a)["collections"] == made.result()["collections"]
            assert not any(p.is_file() for p in paths_below(a.data / "snapshots"))
        assert count(a, "keep") == 3


def test_a_collection_that_takes_anothers_place_meanwhile_is_in_the_backup(tmp_path):
    with Bucket() as bucket, Shoald(tmp_path / "a", args=["--backup-to", "s3://bucket"],
                                    env=bucket.environment()) as a:
        def replace_once_the_backup_has_begun(method, path):
            if method == "PUT" and not bucket.objects:
                create(a, "v2", 4)
                alias(a, "live", "v2")
                a.ok("DELETE", "/collections/v1")

        create(a, "v1", 9)
        alias(a, "live", "v1")
        bucket.fail = replace_once_the_backup_has_begun
        assert a.ok("POST", "/v1/snapshots")["collections"] == ["v2"]
        a.ok("DELETE", "/collections/v2")
        restore(a)
        assert count(a, "live") == 4


def test_backups_that_are_made_during_a_split_have_all_points(tmp_path):
    with Shoald(tmp_path / "a") as a:
        create(a, "c", 2000)
        shoal(a, "cluster", "split", "c/0", "4")
        names = [a.ok("POST", "/v1/snapshots")["name"]]
        while a.ok("GET", "/v1/cluster")["splits"]:
            names.append(a.ok("POST", "/v1/snapshots")["name"])
        for name in names[-3:]:
            restore(a, name)
            assert count(a, "c") == 2000


def test_a_backup_that_is_due_at_the_start_has_every_collection(tmp_path):
    """Each start has another port, and the catalog has the last one until the node has joined."""
    with Shoald(tmp_path / "a") as a:
        create(a, "books", 5)
    for start in range(30):
        options = ["--backup-to", tmp_path / f"store{start}", "--backup-every", "24h"]
        with Shoald(tmp_path / "a", args=options) as a:
            until(a, lambda: whole(a))
            assert [b["collections"] for b in whole(a).values()] == [["books"]]
