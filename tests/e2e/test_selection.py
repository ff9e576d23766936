"""Every way in has one selection. No secret, and nothing that is ignored or excluded, stays stored
or reaches the provider. All secrets here are made up."""

import base64
import gzip
import io
import json
import subprocess
import types
import zipfile

import pytest
from followed import Followed, fill, options
from provider import Provider
from s3 import Bucket
from shoald import BIN, Shoald, until
from test_backlog import DOWN, embedded
from test_embedder_change import text_of
from test_folders import make_owner
from test_ingest import Folder

SECRETS = {"prod.env": "A=madeup1", "id_rsa": "madeup2", "in/app.yml": "db:\n  password: madeup3\n"}
PLAIN = {"a.md": "The ferry leaves at seven.", "in/b.yml": "db:\n  password: ${PASSWORD}\n"}


@pytest.fixture(scope="module")
def rig(tmp_path_factory):
    top = tmp_path_factory.mktemp("selection").resolve()
    with Provider() as provider, Bucket() as bucket:
        args = options(provider, top, "s3://bucket/docs")
        with Shoald(top / "data", env=bucket.environment(), args=args) as server:
            yield types.SimpleNamespace(top=top, provider=provider, bucket=bucket, server=server)


@pytest.fixture
def c(rig):
    followed = Followed(rig.server, "c").create()
    rig.provider.requests.clear()
    yield followed
    followed.ok("DELETE", "/collections/c")


@pytest.fixture
def here(rig, request):
    path = rig.top / request.node.name
    fill(path / "d", SECRETS | PLAIN)
    return Folder(rig.server, path)


@pytest.fixture
def owner(tmp_path):
    yield from make_owner(tmp_path)


def sent(rig):
    return json.dumps(rig.provider.sent("embeddings"))


def below(c):
    return {name.removeprefix("d/") for name in c.ids()}


@pytest.mark.parametrize("words", ["ingest c d", "ingest c d --include *", "mirror c d d"])
def test_secrets_are_skipped_and_named_in_the_report(rig, c, here, words):
    (here.path / "d/link.txt").symlink_to("prod.env")
    err = here.shoal(*words.split())[1]
    assert below(c) == set(PLAIN) and "ferry" in sent(rig) and "madeup" not in sent(rig)
    assert "d/in/app.yml holds a password or token" in err
    (line,) = (line for line in err.splitlines() if "as files of secrets" in line)
    assert "d/prod.env" in line and "d/id_rsa" in line and "d/link.txt" in line


def test_a_gzip_file_is_judged_as_the_file_that_it_holds(rig, c, here):
    packed = {"old.env.gz": gzip.compress(b"A=madeup4"),
              "app.yml.gz": gzip.compress(b"db:\n") + gzip.compress(b"  password: madeup5\n"),
              "tide.txt.gz": gzip.compress(b"The tide is low.")}
    with zipfile.ZipFile(here.path / "d/all.zip", "w") as archive:
        for name, data in packed.items():
            (here.path / "d" / name).write_bytes(data)
            archive.writestr(name, data)
    assert "d/app.yml.gz holds a password or token" in here.ingest("d")[1]
    assert below(c) == {*PLAIN, "tide.txt.gz", "all.zip"}
    assert "tide" in sent(rig) and "madeup" not in sent(rig)
    here.ingest("d/app.yml.gz")
    assert "app.yml.gz" in below(c)


def test_only_a_name_takes_a_secret_in_and_a_sync_removes_it_again(c, here):
    fill(here.path, {"d/.shoalignore": "!*.env\n!*.yml\n"})
    here.ingest("d")
    assert below(c) == set(PLAIN)
    fill(here.path, {"d/.shoalignore": "!prod.env\n!in/app.yml\n"})
    here.ingest("d", "d/id_rsa")
    assert below(c) == {*PLAIN, *SECRETS}
    (here.path / "d/.shoalignore").unlink()
    here.ingest("--sync", "d", "d/in/app.yml", "d/prod.env", "d/id_rsa")
    assert here.ingest("d")[1].count("is left out, and is still stored") == len(SECRETS)
    assert "3 removed" in here.ingest("--sync", "d")[0]
    assert below(c) == set(PLAIN)


def test_a_sync_removes_what_becomes_ignored_and_it_does_not_come_back_open(c, here):
    here.ingest("d", "--readers", "user:ann")
    fill(here.path, {"d/.shoalignore": "in/\n", "d/new.md": "New."})
    here.ingest("--sync", "d")
    assert below(c) == {"a.md", "new.md"}
    (here.path / "d/.shoalignore").unlink()
    here.ingest("--sync", "d")
    (back,) = c.ok("POST", "documents/list", {"documents": ["d/in/b.yml"]})["documents"]
    assert back["readers"] == ["user:ann"]


def test_a_watch_removes_what_becomes_ignored_or_secret(rig, c, here):
    with subprocess.Popen([BIN / "shoal", "ingest", "--watch", "c", "d"], cwd=here.path,
                          env=here.env) as watch:
        try:
            until(lambda: below(c) == set(PLAIN))
            fill(here.path, {"d/in/b.yml": "db:\n  password: madeup4\n"})
            until(lambda: below(c) == {"a.md"})
            fill(here.path, {"d/.shoalignore": "a.md\n", "d/in/b.yml": PLAIN["in/b.yml"]})
            until(lambda: below(c) == {"in/b.yml"})
        finally:
            watch.terminate()
    assert "madeup" not in sent(rig)


@pytest.mark.parametrize("place", ["folder", "bucket"])
def test_a_source_skips_secrets_and_removes_what_becomes_one(rig, c, here, place):
    def write(texts):
        fill(here.path / "d", texts)
        rig.bucket.objects.update(
            {f"/bucket/docs/{name}": text.encode() for name, text in texts.items()})
        c.sync("all")
        until(lambda: c.ok("GET", "backlog")["pending"] == 0)
        return c.ids()

    c.put(here.path / "d" if place == "folder" else "s3://bucket/docs")
    assert write(SECRETS | PLAIN | {".shoalignore": "#"}) == set(PLAIN)
    assert "3 of secrets" in c.call("POST", "grep", {"pattern": "absent"})[1]["warning"]
    assert write({"in/b.yml": "db:\n  password: madeup4\n"}) == {"a.md"}
    assert "ferry" in sent(rig) and "madeup" not in sent(rig)
    assert write({".shoalignore": "!app.yml\n"}) == {"a.md", "in/app.yml"}
    assert write({".shoalignore": "# none\n"}) == {"a.md"}


def test_an_archive_leaves_out_secrets_and_obeys_its_ignore_files(rig, c):
    members = SECRETS | PLAIN | {".env": "A=madeup5", ".gitignore": "*.log\nout/\n",
                                 "in/.shoalignore": "/pay.md\n!kept.log\n", "in/pay.md": "madeup6",
                                 "in/out/x.md": "madeup7", "x.log": "madeup8",
                                 "in/kept.log": "The tide is low.", "pay.md": "Wages rise."}
    with zipfile.ZipFile(data := io.BytesIO(), "w") as archive:
        for name, text in members.items():
            archive.writestr(f"p/{name}", text)
    document = {"id": "p.zip", "data": base64.b64encode(data.getvalue()).decode()}
    told = json.dumps(c.ok("PUT", "documents", {"documents": [document]}))
    assert all(word in sent(rig) for word in ("ferry", "tide", "Wages"))
    assert "madeup" not in sent(rig)
    for warning in "p/id_rsa is not read", "p/in/app.yml is not read", "hidden files", ".gitignore":
        assert warning in told


def test_a_client_learns_what_to_upload(c):
    def offered(texts):
        return [{"path": path, "data": base64.b64encode(text.encode()).decode()}
                for path, text in texts.items()]

    def select(entries):
        rules = offered({".gitignore": "out/\n*.log\n", "in/.shoalignore": "pay.md\n!kept.ini\n"})
        return c.call("POST", "documents/select",
                      {"entries": offered(entries), "ignore_files": rules})

    entries = {"in/a.md": "", "in/out/": "", "in/pay.md": "", "in/.git/": "", "in/a.md.bak": "",
               "in/id_rsa": "", "in/app.ini": "pwd=madeup1", "in/kept.ini": "pwd=madeup2"}
    assert select(entries)[1]["result"]["entries"] == [
        "taken", "gitignore", "shoalignore", "hidden", "leftover", "secret", "secret", "taken"]
    assert select({"out/deep/a.md": ""})[1]["result"]["entries"] == ["gitignore"]
    for paths in [""], ["/"], ["../a"], ["a//b"], ["a", "in/b"], ["a" * 2000]:
        assert select(dict.fromkeys(paths, ""))[0] == 400
    assert select(dict.fromkeys(map(str, range(1001)), ""))[0] == 400


@pytest.mark.parametrize("way", ["ignored", "excluded", "excluded by a user with settings"])
def test_the_backlog_of_a_folder_sends_nothing_that_is_left_out_since(owner, way):
    if "settings" in way:
        owner.run("config", "set", "provider", owner.env.pop("SHOALD_PROVIDER"))
    owner.provider.before = lambda body: "lies near" in str(body) and DOWN
    owner.fill("crew/a.txt", "crew/pay.txt")
    fill(owner.home / "crew", {f"many/{n}/.keep": "" for n in range(2000)})  # Its look is slow.
    assert "pay.txt" in owner.run("documents", "./crew")[0]
    owner.run("folders", "stop")
    until(lambda: not owner.servers())
    owner.provider.before = lambda _: None
    owner.provider.requests.clear()
    owner.fill("crew/pay-2.txt")
    fill(owner.home / "crew", {".shoalignore": "pay*\n"} if way == "ignored" else {})
    assert owner.ids("./crew", *([] if way == "ignored" else ["--exclude", "pay*"])) == [
        "crew/a.txt"]
    assert set(embedded(owner.provider)) == {text_of(0)}
    assert len(owner.folders()) == 1
    until(lambda: not owner.holds(text_of(1)))


def test_a_command_on_a_folder_reads_a_secret_only_if_it_is_named(owner):
    fill(owner.home / "d", SECRETS | PLAIN)
    assert owner.ids("./d") == [f"d/{name}" for name in PLAIN]
    assert "madeup" not in json.dumps(owner.provider.sent("embeddings"))
    assert "madeup3" in owner.run("read", "./d/in/app.yml")[0]
