"""Sources keep collections in step with folders, buckets and rclone. The bucket, rclone and the
embedder are stand-ins; clients/test_remote_sources.py has the real programs."""

import json
import os
import shutil
import threading
import types
from urllib.parse import quote

import pytest
from disk import holders
from followed import Followed, fill, options
from provider import Provider, whole
from s3 import SECRET, Bucket
from shoald import Shoald, scaled, until
from stores import shoal
from test_access import token
from test_repositories import git

KEY = "the-key-of-the-operator"
TEXTS = {"hr/pay.txt": "Pay rises in May.", "open/menu.txt": "Soup on Monday.", "top.txt": "Hello."}
RCLONE = """#!/bin/sh
cd "$(dirname "$0")"
echo "$1" >> calls; env > environment
for last; do :; done
[ "$1" = copy ] && mkdir -p "$last" && cd files && exec xargs -d '\\n' cp --parents -t "$last"
echo '['; find files -type f -printf '{"Path":"%P","Size":%s,"ModTime":"%T@"},\\n'
[ ! -e log ] || { printf '{"Path":"last.txt","Size":1}'; cat log >&2; exit 1; }
echo ']'
[ ! -e broken ] || { echo 'https://host/?token=hunter2' >&2; exit 1; }
"""


@pytest.fixture(scope="module")
def rig(tmp_path_factory):
    top = tmp_path_factory.mktemp("sources")
    (fill(top / "bin", {"rclone": RCLONE}) / "rclone").chmod(0o700)
    with Provider() as provider, Bucket() as bucket:
        env = bucket.environment(PATH=f"{top}/bin:{os.environ['PATH']}", SHOALD_API_KEY=KEY)
        args = options(provider, top / "drives", "s3://bucket/docs", "rclone:drive:")
        with Shoald(top / "data", env=env, args=[*args, "--backup-to", top / "store"]) as server:
            yield types.SimpleNamespace(top=top, provider=provider, bucket=bucket, server=server)


@pytest.fixture
def c(rig):
    followed = Followed(rig.server, "c", KEY).create()
    yield followed
    followed.ok("DELETE", "/collections/c")


@pytest.fixture
def drive(rig, request):
    return fill(rig.top / "drives" / request.node.name, TEXTS)


def person(c, *readers):
    claims = {"access": [{"collection": "c", "access": "r"}], "readers": list(readers)}
    return Followed(c.server, "c", token(claims, KEY))


def test_the_next_read_follows_a_folder(c, drive):
    c.ok("PUT", "documents", {"documents": [{"id": "own", "text": "Not of the source."}]})
    c.put(drive, exclude=["top.*"])
    assert c.sync("all")["last_success"] and c.ids() == {"own", "hr/pay.txt", "open/menu.txt"}
    fill(drive, {"open/menu.txt": "Stew on Monday."})
    assert c.ids("Stew") == {"open/menu.txt"}
    (drive / "hr/pay.txt").unlink()
    assert "Pay" not in json.dumps(c.ok("POST", "/collections/c/points/scroll", {}))
    c.ok("DELETE", "sources/s?with=documents")
    assert c.ids() == {"own"} and c.ok("GET", "sync") == {"state": "none"}


def test_failures_are_shown_and_delete_nothing(c, drive):
    c.put(fill(drive, {"hr/bad.pdf": "%PDF-1.4 and no more"}), readers=[])
    assert [f["path"] for f in c.sync()["failures"]] == ["s/hr/bad.pdf"]
    assert c.ok("GET", "sync")["failed"] == 1
    assert person(c, "user:ada").ok("GET", "sync") == {"state": "running"}
    until(lambda: 'shoal_source_failed_files{source="c/s"} 1' in c.call("GET", "/metrics")[1])
    drive.rename(drive.with_suffix(".away"))
    assert c.ids() == set(TEXTS) and "away" in c.warning() and "/" not in c.warning()
    assert "away" in person(c, "user:ada").warning()
    [shown] = c.ok("GET", "/v1/status")["sources"]
    assert shown["state"] == "failing" and shown["problem"] and shown["last_success"]
    drive.mkdir()
    assert c.sync()["state"] == "failing" and c.ids() == set(TEXTS)


def test_a_read_is_refused_while_a_removal_cannot_be_stored(c, drive):
    c.put(drive)
    c.sync("all")
    c.ok("PATCH", "/collections/c",
         {"strict_mode_config": {"enabled": True, "write_rate_limit": 1}})
    until(lambda: c.call("POST", "documents/delete", {"documents": ["none"]})[0] == 429)
    (drive / "top.txt").unlink()
    status, reply = c.call("POST", "documents/list?timeout=1", {})
    assert status == 503 and "stale" in str(reply)


def test_a_restricted_caller_is_not_told_of_a_hidden_edit_that_cannot_be_stored(c, drive):
    c.put(drive, readers=[{"path": "open/", "readers": ["user:ada"]}])
    c.sync("all")
    c.ok("PATCH", "/collections/c",
         {"strict_mode_config": {"enabled": True, "write_rate_limit": 1}})
    until(lambda: c.call("POST", "documents/delete", {"documents": ["none"]})[0] == 429)
    fill(drive, {"hr/pay.txt": "Pay falls in May."})
    assert "edited files" in c.call("POST", "documents/list?timeout=2", {})[1]["warning"]
    ada = person(c, "user:ada")
    status, reply = ada.call("POST", "documents/list?timeout=2", {})
    assert status == 200 and "warning" not in reply
    assert ada.ok("GET", "sync") == {"state": "running"}


def test_rules_give_the_readers(rig, c, drive):
    fill(drive, {"hr/open/plan.txt": "A plan.", "HR/other.txt": "Another."})
    (drive / "open/link.txt").symlink_to(drive / "hr/pay.txt")
    rules = [{"path": "hr/", "readers": ["group:hr"]}, {"path": "open", "readers": "everybody"}]
    c.put(drive, readers=rules)
    c.sync("all")
    ada, bob = person(c, "user:ada", "group:hr"), person(c, "user:bob")
    assert ada.ids() == {"hr/pay.txt", "hr/open/plan.txt", "open/menu.txt"}
    assert bob.ids() == {"open/menu.txt"}
    embedded = len(rig.provider.sent("embeddings"))
    c.put(drive, readers=[{"path": "/", "readers": ["user:bob"]}, {"path": "hr", "readers": []}])
    assert ada.ids() == set() and bob.ids() == {"top.txt", "open/menu.txt"}
    assert c.sync("all") and len(rig.provider.sent("embeddings")) == embedded
    assert c.call("PUT", "sources/s", {"address": str(drive)})[0] == 409


def test_a_source_gains_hidden_files_only_if_asked_and_tells_no_reader_their_names(c, drive):
    def warning(who):
        return who.call("POST", "grep", {"pattern": "absent"})[1].get("warning", "")

    fill(drive, dict.fromkeys([".ci/plan.yml", ".ci/.env", ".ci/key.pem", "kept.log"], "Text."))
    git(fill(drive, {".gitignore": "*.log"}), "init -q", "add -f .")
    for settings, more in [({"include": ["*"]}, set()), ({}, set()),
                           ({"include": ["*.txt", ".ci/**"]}, {".ci/plan.yml"}),
                           ({"tracked": True}, {".ci/plan.yml", ".gitignore", "kept.log"})]:
        c.put(drive, **settings)
        assert c.sync() and c.ids() == {*TEXTS, *more}
    assert "2 of secrets;" in warning(person(c)) and "key.pem" not in warning(c)
    c.put(drive, readers=[{"path": "open", "readers": "everybody"}])
    assert c.sync() and "1 hidden" in warning(c) and not warning(person(c, "user:bob"))


def test_a_rule_in_another_spelling_leaves_nothing_open(c, drive):
    fill(drive, {f"{name}/a.txt": "Pay." for name in ("Geha\u0308lter", "ÄRZTE", "[x]", "[y]")})
    closed = [{"path": path, "readers": ["group:hr"]}
              for path in ("Gehälter/", "ärzte/", "[x]/", r"\[y]/")]
    c.put(drive, readers=[{"path": "/", "readers": "everybody"}, *closed])
    assert c.sync()["documents"] == 7 and person(c).ids() == set(TEXTS)
    assert person(c, "group:hr").ids() == {*TEXTS, "[y]/a.txt"}


@pytest.mark.parametrize("kind", ["folder", "s3", "rclone"])
def test_a_rule_for_a_missing_path_gets_a_warning(rig, c, drive, kind, request):
    def add(address, pattern):
        code, said = shoal(rig.server, "--key", KEY, "source", "add", "c", address, "--name", "s",
                           "--wait", "--readers", f"{pattern}=group:hr")
        assert code == 0, said
        return said

    rig.bucket.objects = {f"/bucket/docs/{name}": text.encode() for name, text in TEXTS.items()}
    shutil.copytree(drive, rig.top / "bin/files")
    request.addfinalizer(lambda: shutil.rmtree(rig.top / "bin/files"))
    address = {"folder": drive, "s3": "s3://bucket/docs", "rclone": "rclone:drive:"}[kind]
    assert "s/hr/ matches no file" in add(address, "s/hr/")
    assert "s/hr/ matches no file" in c.status()["warning"]
    assert "s/hr/ matches no file" in shoal(rig.server, "--key", KEY, "source", "list")[1]
    same = address if kind == "rclone" else f"{address}/"
    assert "matches no file" not in add(same, "hr/p*.txt") and "warning" not in c.status()
    assert person(c, "group:hr").ids() == {"hr/pay.txt"}


def test_a_rule_gets_a_warning_when_its_folder_is_renamed(c, drive):
    c.put(drive, readers=[{"path": "hr/", "readers": ["group:hr"]}])
    assert "warning" not in c.sync()
    (drive / "hr").rename(drive / "people")
    assert "people/pay.txt" in c.ids() and "hr/ matches no file" in c.status()["warning"]


def test_a_source_that_comes_back_without_its_rules_keeps_them(c, drive):
    c.ok("PATCH", "/collections/c", {"metadata": {"takes_readers": "This is only a user's text."}})
    assert "warning" not in c.call("PUT", "sources/s", {"address": str(drive)})[1]
    c.put(drive, readers=[{"path": "hr/", "readers": ["group:hr"]}])
    c.sync()
    c.ok("DELETE", "sources/s")
    fill(drive, {"hr/new.txt": "News."})
    assert "no rules" in c.call("PUT", "sources/s", {"address": str(drive)})[1]["warning"]
    assert c.sync() and person(c).ids() == set()
    assert person(c, "group:hr").ids() == {"hr/pay.txt", "hr/new.txt"}


def test_removing_a_source_keeps_documents_with_the_addresses_of_its_files(c, drive):
    other = (drive / "top.txt").as_uri()
    c.ok("PUT", "documents", {"documents": [{"id": other, "text": "Not of the source."}]})
    c.put(fill(drive, {os.fsdecode(b"caf\xe9.txt"): "Coffee."}))
    assert c.sync("all")["documents"] == 4
    c.ok("DELETE", "sources/s?with=documents")
    assert c.ids() == {other}


def test_only_the_operator_adds_a_source_and_only_within_the_roots(rig, c, drive):
    (drive / "out").symlink_to(fill(rig.top / "drives-not", TEXTS))
    outside = [f"{rig.top}/drives-not", f"{drive}/out", f"{drive}/../../bin", "s3://bucket",
               "s3://bucket/docs2", "rclone:other:", "rclone:drive:/top"]
    odd = ["notes", f"{drive}/missing", "s3://bucket/docs/../x", "s3://a:hunter2@bucket/docs",
           "s3://bucket/docs/,profile=hunter2", "rclone:drive,pass=hunter2:", "rclone::memory:",
           "rclone:--version:", "rclone:drive:a/../..", "rclone:drive:a\nb"]
    for address in outside + odd:
        status, reply = c.call("PUT", "sources/s", {"address": address})
        assert status == (403 if address in outside else 400), address
        assert "hunter2" not in str(reply)
    body = {"address": str(drive)}
    assert c.call("PUT", "sources/s", body | {"mirror": True, "paths": ["out"]})[0] == 403
    rules = {"readers": [{"path": "/", "readers": ["hr"]}]}
    assert c.call("PUT", "sources/s", body | rules)[0] == 422
    assert person(c).call("PUT", "sources/s", body)[0] == 403
    assert person(c).call("GET", "/v1/sources")[0] == 403
    assert c.status() is None and not rig.server.times_logged("hunter2")


def test_a_bucket_is_fetched_where_it_has_changed(rig, c, monkeypatch):
    bucket, fetched, go = rig.bucket, [], threading.Event()

    def note(_, path):
        if "?" not in path:
            fetched.append(path)
            go.wait(scaled(60))

    names = {"a.txt", "b.txt", "c.txt", "sub/ä &+%?.txt"}
    bucket.objects = {quote(f"/bucket/docs/{n}"): b"Barley." for n in names}
    bucket.objects |= {"/bucket/docs2/no.txt": b"No.", "/bucket/docs/": b""}
    bucket.page_len = 2
    monkeypatch.setattr(bucket, "fail", note)
    c.put("s3://bucket/docs/", readers=[])
    until(lambda: "4 files are not read yet" in c.warning())
    by_filter = {"collection": "c", "access": "r", "filter": {"must": {"has_id": [1]}}}
    assert not person(c, "user:ada").warning()
    assert not Followed(c.server, "c", token({"access": [by_filter]}, KEY)).warning()
    go.set()
    assert c.sync()["documents"] == 4 and c.ids() == names and not c.warning()
    fetched.clear()
    bucket.objects["/bucket/docs/a.txt"] = b"Millet."
    assert c.sync() and c.ids("Millet") == {"a.txt"} and fetched == ["/bucket/docs/a.txt"]

    del bucket.objects["/bucket/docs/b.txt"]
    bucket.fail = lambda _, path: (403, "AccessDenied") if "token" in path else None
    assert "s3:ListBucket" in c.sync()["problem"] and c.ids() == names
    bucket.fail, intact = note, bucket.listing
    for damage in lambda page: page[:-30], lambda page: page.replace(b"NextCont", b"Other"):
        monkeypatch.setattr(bucket, "listing", lambda target, d=damage: d(intact(target)))
        assert "incomplete" in c.sync()["problem"] and c.ids() == names
    bucket.listing = intact
    assert c.sync()["state"] == "current" and c.ids() == names - {"b.txt"}
    assert not holders(rig.server.data, SECRET) and not rig.server.times_logged(SECRET)


def test_rclone_fetches_in_batches_and_shows_no_secret(rig, c):
    files = fill(rig.top / "bin/files", {f"{n} $x.txt": f"Load {n}." for n in range(20)})
    (rig.top / "bin/calls").write_text("")
    c.put("rclone:drive:")
    assert c.sync()["documents"] == 20
    assert (rig.top / "bin/calls").read_text().count("copy") <= 6
    environment = (rig.top / "bin/environment").read_text()
    assert KEY not in environment and SECRET not in environment
    (rig.top / "bin/broken").touch()
    (files / "0 $x.txt").unlink()
    status = c.sync()
    assert "exit code 1" in status["problem"] and len(c.ids()) == 20
    assert "hunter2" not in str(status) and not rig.server.times_logged("hunter2")


def test_rclone_gets_the_proxy_in_either_case(tmp_path):
    (fill(tmp_path / "bin", {"rclone": RCLONE, "files/a.txt": "Barley."}) / "rclone").chmod(0o700)
    with Provider() as provider:
        proxy = {"http_proxy": provider.url, "https_proxy": provider.url, "no_proxy": "*"}
        proxy |= {name.upper(): value for name, value in proxy.items()}
        env = {"PATH": f"{tmp_path}/bin:{os.environ['PATH']}", **proxy}
        with Shoald(tmp_path / "data", env=env, args=options(provider, "rclone:drive:")) as server:
            c = Followed(server, "c").create()
            c.put("rclone:drive:")
            assert c.sync()["documents"] == 1
    given = (tmp_path / "bin/environment").read_text().splitlines()
    assert {f"{name}={value}" for name, value in proxy.items()} <= set(given)


def test_a_folder_that_rclone_cannot_list_keeps_only_its_own_documents(rig, c):
    def fail(*lines):
        fill(rig.top / "bin", {"log": "".join(json.dumps(line) + "\n" for line in lines)})
        return c.sync()

    closed = {"level": "error", "msg": "error listing: hunter2", "object": "hr",
              "objectType": "string"}
    end = {"level": "notice", "msg": "Failed to lsjson with 2 errors"}
    (rig.top / "bin/broken").unlink(missing_ok=True)
    shutil.rmtree(rig.top / "bin/files", ignore_errors=True)
    files = fill(rig.top / "bin/files", TEXTS)
    c.put("rclone:drive:")
    assert c.sync()["documents"] == 3
    try:
        shutil.rmtree(files / "hr")
        (files / "top.txt").unlink()
        for unexplained in ([closed], [end], [closed, {"level": "error"}, end]):
            assert "exit code 1" in fail(*unexplained)["problem"] and len(c.ids()) == 3
        fill(files.parent, {"last.txt": "Last."})  # Only the unfinished line lists a link.
        (files / "last.txt").symlink_to(files.parent / "last.txt")
        status = fail(closed, end)
        assert [f["path"] for f in status["failures"]] == ["s/hr"] and "hunter2" not in str(status)
        until(lambda: c.ids() == {"hr/pay.txt", "open/menu.txt", "last.txt"})
    finally:
        (rig.top / "bin/log").unlink(missing_ok=True)


def test_a_source_ends_with_its_collection_and_returns_with_a_backup(rig, c, drive):
    c.put(drive)
    c.sync("all")
    backup = c.ok("POST", "/v1/snapshots", {})["name"]
    (drive / "top.txt").unlink()
    assert len(c.ids()) == 2
    c.ok("POST", f"/v1/snapshots/{backup}/restore", {"collection": "c"})
    assert len(c.ids()) == 2
    c.ok("DELETE", "/collections/c")
    assert c.create().status() is None and not list((rig.server.data / "sources").iterdir())
    c.ok("POST", f"/v1/snapshots/{backup}/restore", {})
    assert len(c.ids()) == 2

    def is_asleep():
        return c.ok("GET", "/v1/status")["collections"][0].get("asleep")

    c.put(drive, interval_seconds=1)
    c.sync("all")
    c.ok("POST", "sleep")
    before = c.status()["last_success"]
    until(lambda: c.status()["last_success"] != before)
    assert is_asleep()
    fill(drive, {"new.txt": "News."})
    until(lambda: not is_asleep())
    assert "new.txt" in c.ids()


def test_a_source_of_a_tenant_is_its_own_and_ends_with_it(c, drive):
    def tenant(name):
        c.ok("PUT", f"/v1/tenants/{name}")
        return Followed(c.server, "c", c.ok("POST", f"/v1/tenants/{name}/keys")["key"])

    assert c.call("PUT", "sources/s", {"address": str(drive), "tenant": "ada"})[0] == 400
    ada, bob = tenant("ada"), tenant("bob")
    c.put(drive, tenant="ada")
    assert c.sync("all") and ada.ids() == set(TEXTS) and bob.ids() == set()
    assert [t.ok("GET", "sync")["state"] for t in (ada, bob)] == ["current", "none"]
    c.ok("PATCH", "/v1/tenants/bob", {"parent": "ada"})
    assert c.call("DELETE", "/v1/tenants/ada")[0] != 200 and c.status()
    c.ok("DELETE", "/v1/tenants/bob")
    c.ok("DELETE", "/v1/tenants/ada")
    assert c.status() is None


def test_the_command_line(rig, drive):
    def run(*words):
        return shoal(rig.server, "--key", KEY, *words)

    made = Followed(rig.server, "made", KEY)
    assert "--source-roots" in run("source", "add", "made", rig.top)[1]
    assert made.call("GET", "/collections/made")[0] == 404
    code, said = run("source", "add", "made", drive, "--wait", "--every", "1h",
                     "--readers", "everybody", "--readers", "hr/=group:hr,user:ada")
    assert code == 0 and "documents: 3" in said, said
    assert made.status()["settings"]["readers"] == [
        {"path": "/", "readers": "everybody"}, {"path": "hr/", "readers": ["group:hr", "user:ada"]}]
    ldap = "group:CN=Sales, EMEA,DC=acme"
    code, said = run("source", "add", "made", drive, "--wait", "--every", "1h",
                     "--readers", ldap, "--readers", f"hr/=user:ada, {ldap}")
    assert code == 0 and made.status()["settings"]["readers"] == [
        {"path": "/", "readers": [ldap]}, {"path": "hr/", "readers": ["user:ada", ldap]}], said
    fill(drive, {"bad.pdf": "%PDF-1.4 and no more"})
    assert run("source", "sync", "made", drive.name)[0] == 1
    assert "bad.pdf" in run("source", "list")[1] and "1 failed" in run("status")[1]
    assert run("source", "remove", "made", drive.name)[0] == 0 and len(made.ids()) == 3
    made.ok("DELETE", "/collections/made")


def test_a_mirror_on_demand_rests_moves_and_erases(rig, tmp_path):
    fill(tmp_path / "old", TEXTS | {"hr/locker.txt": "It opens with quokka7731."})
    mirror = {"paths": ["hr", "top.txt"], "mirror": True, "on_demand": True, "originals": True}
    with Shoald(tmp_path / "data", args=options(rig.provider, tmp_path)) as server:
        c = Followed(server, "c").create()
        c.put(tmp_path / "old", **mirror)
        assert c.sync("all") and holders(server.data, "quokka7731")
        told = [c.ok("POST", "sources/s/sync", {"unseen": True})["source"] for _ in range(2)]
        assert [source["stored"] for source in told] == [3, 0]
        server.kill()
        (tmp_path / "old/hr/locker.txt").unlink()
        server.start()
        assert c.status()["state"] == "waiting"
        assert c.ids() == {"hr/pay.txt", "top.txt"}
        until(lambda: not holders(server.data, "quokka7731"))
        rig.provider.requests.clear()
        c.put((tmp_path / "old").rename(tmp_path / "new"), **mirror)
        c.sync("all")
        assert "/new/hr/pay.txt" in str(c.ok("GET", "documents"))
        other = Followed(server, "other").create()
        other.put(tmp_path / "new", **mirror, reuse_from=["missing", "c"])
        assert other.sync("all")["documents"] == 2
        assert "Pay rises" not in str(rig.provider.sent("embeddings"))

        rig.provider.planned["/v1/embeddings"] = [whole(401, {})] * 1000
        fill(tmp_path / "new", {"hr/late.txt": "It waits for its vector."})
        assert c.sync() and other.sync()
        server.kill()
        rig.provider.planned.clear()
        server.start()
        assert other.sync("all") and c.ok("GET", "backlog")["pending"] == 1


def test_another_gateway_takes_over_and_fetches_nothing_again(rig, tmp_path):
    """The first process has no roots, and the second is outside the collection's zone."""
    def gateway(name, zone):
        return Shoald(tmp_path / name, roles="gateway", join=home.nng, name=name,
                      env=bucket.environment(),
                      args=[*options(rig.provider, "s3://bucket", tmp_path), "--zone", zone])

    with Bucket() as bucket, \
            Shoald(tmp_path / "home", args=[*options(rig.provider), "--zone", "eu"]) as home, \
            gateway("far", "us"), gateway("a", "eu") as a:
        bucket.objects = {f"/bucket/{n}.txt": b"Barley." for n in range(3)}
        c = Followed(home, "c").create(zones=["eu"])
        assert c.call("PUT", "sources/s", {"address": "s3://bucket"})[0] == 403
        until(lambda: a.call("GET", "/collections/c")[0] == 200)
        Followed(a, "c").put("s3://bucket", readers=[{"path": "hr/", "readers": "everybody"},
                                                     {"path": "/", "readers": "everybody"}])
        folder = Followed(a, "folder").create(zones=["eu"])
        folder.put(fill(tmp_path / "drive", {"a.txt": "Barley."}))
        folder.server = home
        until(folder.status)
        with gateway("b", "eu") as b:
            assert c.sync()["gateway"] == "a" and len(c.ids()) == 3
            assert "hr/ matches no file" in c.status()["warning"]
            folder.sync()
            a.kill()
            (tmp_path / "drive/a.txt").unlink()
            asked = []
            bucket.fail = lambda _, path: asked.append(path)
            bucket.objects["/bucket/new.txt"] = bucket.objects.pop("/bucket/0.txt")
            assert c.sync()["gateway"] == "b" and c.ids() == {"1.txt", "2.txt", "new.txt"}
            assert [path for path in asked if "?" not in path] == ["/bucket/new.txt"]
            assert Followed(b, "folder").ids() == {"a.txt"}
