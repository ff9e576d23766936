"""The one process of a user's folders, and which index a command gets. A mock provider embeds."""

import contextlib
import hashlib
import json
import os
import shutil
import signal
import socket
import subprocess
import urllib.error
import urllib.request

import pytest
from disk import holders
from shoald import Shoald, until
from test_backlog import DOWN, MODEL, embedded
from test_embedder_change import Embedders, text_of
from test_folder import SHOAL, User, call


class Owner(User):
    """A user whose process stays between commands."""

    def __init__(self, home, provider):
        super().__init__(home)
        self.provider = provider
        del self.env["SHOALD_EXIT_AFTER"]
        self.env |= {"SHOALD_MODELS": "off", "SHOALD_PROVIDER": f"{provider.url},embedder={MODEL}"}
        self.written = 0

    def fill(self, *paths):
        for path in paths:
            (self.home / path).parent.mkdir(parents=True, exist_ok=True)
            (self.home / path).write_text(text_of(self.written))
            self.written += 1

    def ids(self, *words, **more):
        out = self.run("--json", "--wait", "documents", *words, **more)[0]
        return [d["id"] for d in json.loads(out)["documents"]]

    def open(self, *words, **more):
        return json.loads(self.run("folders", "open", *words, **more)[0])

    @contextlib.contextmanager
    def opened(self, *words):
        """The port ends with the command."""
        with self.running("folders", "open", *words) as script:
            yield json.loads(script.stdout.readline())

    def folders(self, within=""):
        listed = json.loads(self.run("--json", "folders")[0])["folders"]
        return [f for f in listed if f["paths"][0].startswith(str(self.home / within))]

    def holds(self, text):
        return bool(holders(self.index(), text))


def make_owner(home):
    with Embedders() as provider:
        made = Owner(home.resolve(), provider)
        yield made
        made.run("folders", "stop")
        until(lambda: not made.servers())


@pytest.fixture(scope="module")
def shared(tmp_path_factory):
    yield from make_owner(tmp_path_factory.mktemp("home"))


@pytest.fixture
def owner(tmp_path):
    yield from make_owner(tmp_path)


def post(opened, route, body):
    url = f"{opened['http']}/v1/collections/{opened['collection']}/{route}"
    request = urllib.request.Request(url, json.dumps(body).encode(), {"api-key": opened["key"]})
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as got:
            return got.read().decode()
    except urllib.error.HTTPError as error:
        return error.code


def earlier_place(user, folder):
    """Where the versions with a server for each folder kept its index."""
    def digest(text):
        return hashlib.sha256(text.encode()).hexdigest()

    user.index().mkdir(parents=True, exist_ok=True)
    name = digest(digest(digest(str(folder)) + digest("")) + digest(""))[:16]
    return user.index() / f"{folder.name}-{name}"


def test_a_part_of_a_folder_is_a_filter_that_binds_everybody(shared):
    shared.fill("a[1]/a.md", "a[1]/b.txt", "a[1]/in/c.MD", "a[1]/in/d.txt", "a[1]/inn/e.md",
                "a[1]/out/f.md")
    (shared.home / "a[1]/.gitignore").write_text("out/\n")
    assert len(shared.ids("./a[1]")) == 5
    for words, names in [("./a[1]/in", "in/c.MD in/d.txt"),
                         ("./a[1]/b.txt ./a[1]/inn", "b.txt inn/e.md"),
                         ("./a[1] --include *.md", "a.md in/c.MD inn/e.md"),
                         ("./a[1] --include a*", "a.md"),
                         ("./a[1]/in --include /c.md", "in/c.MD"),
                         ("./a[1]/in --include in/*.txt", "in/d.txt")]:
        assert shared.ids(*words.split()) == [f"a[1]/{name}" for name in names.split()], words
    assert len(shared.folders("a[1]")) == 1
    assert shared.ids("./a[1]/out") == ["out/f.md"]
    assert "ignores" in shared.run("documents", "./a[1]", "./a[1]/out", code=1)[1]

    for name in "d.txt", "in/d.txt", "a[1]/in/d.txt":
        assert "lies near" in shared.run("read", "./a[1]/in", name)[0]
    shared.run("read", "./a[1]/in", "a[1]/b.txt", code=1)
    with shared.running("mcp", "./a[1]/in") as assistant:
        found = json.dumps(call(assistant, "search", text="lies near"))
        assert "d.txt" in found and "b.txt" not in found
    with shared.running("mcp", "./a[1]") as assistant:
        assert "f.md" not in json.dumps(call(assistant, "search", text="near", collection="out"))
    with shared.opened("./a[1]/in") as opened:
        found = post(opened, "documents/list", {})
        assert "d.txt" in found and "b.txt" not in found
        assert post(opened, "documents/delete", {"documents": ["a[1]/in/d.txt"]}) == 403
        assert post({**opened, "collection": "out"}, "documents/list", {}) == 403
    assert len(shared.servers()) == 1


def test_a_subfolder_has_its_parents_ids_and_any_folder_is_also_named_documents(shared):
    shared.fill("top/a.txt", "top/sub/b.txt")
    assert len(shared.ids("./top")) == 2
    with shared.opened("./top/sub") as opened:
        found = post({**opened, "collection": "documents"}, "documents/list", {})
    assert "top/sub/b.txt" in found and "a.txt" not in found
    assert shared.ids("./top/sub") == ["top/sub/b.txt"]
    assert 'unknown option "own-index"' in shared.run("--own-index", "folders", code=2)[1]
    assert embedded(shared.provider)[text_of(shared.written - 1)] == 1


def test_nothing_unnamed_is_read_and_nothing_is_embedded_twice(shared):
    shared.fill("b/one/a.txt", "b/two/b.txt", "b/two/secret.txt", "b/beside.txt")
    unnamed = {text_of(shared.written - i) for i in (1, 2)}
    assert shared.ids("./b/one") == ["one/a.txt"]
    assert shared.ids("./b/two", "--exclude", "secret*") == ["two/b.txt"]
    assert not unnamed & set(embedded(shared.provider))
    assert shared.ids("./b/two") == ["two/b.txt", "two/secret.txt"]
    (shared.home / "b/one").rename(shared.home / "b/moved")
    assert shared.ids("./b/moved") == ["moved/a.txt"]
    assert [f["state"] for f in shared.folders("b/")] == ["current"] * 2
    assert shared.ids("./b/moved", "./b/two") == ["moved/a.txt", "two/b.txt", "two/secret.txt"]
    assert text_of(shared.written - 1) not in embedded(shared.provider)
    assert len(shared.ids("./b")) == 4
    shutil.copytree(shared.home / "b", shared.home / "copy/b")
    assert shared.open("--wait", "./copy/b")["collection"] == "b-2"
    assert set(embedded(shared.provider).values()) == {1}


def test_arguments_are_obeyed_or_refused(shared):
    only = json.dumps({"must": [{"key": "document", "match": {"value": "notes/bread.txt"}}]})
    found = shared.run("search", "./notes", "harbour", "and/or", "bread", "--filter", only)[0]
    assert "bread.txt" in found and "harbour.txt" not in found
    assert "at six" in shared.run("documents", "./notes", "show", "harbour.txt")[0]
    (shared.home / "q.jsonl").write_text('{"question": "When does it open?", "answers": ["six"]}')
    shared.run("eval", "./notes", "./q.jsonl")
    (shared.home / "q.jsonl").write_text('{"question": "harbour", "documents": ["harbour.txt"]}')
    report = json.loads(shared.run("eval", "./notes", "./q.jsonl", "--json")[0])
    assert report["metrics"]["search"]["mrr"]["mean"] == 1 and not report["notes"]
    shared.run("eval", "./notes", "./q.jsonl", "--versus", "collection=other", code=2)
    for words in ("search ./notes/bread.txt ./notes/harbour.txt", "ask ./notes why ./notes",
                  "mcp ./notes --filter {}", "forget ./notes --dry-run",
                  "search notes boats --exclude a", "ask ./notes why --tenant ada"):
        shared.run(*words.split(), code=2)
    assert "No such file" in shared.run("search", "./notes", "./ntoes", "bread", code=1)[1]
    shared.run("documents", "./notes", "delete", "harbour.txt", code=1)


def test_names_may_have_any_bytes(shared):
    shared.fill("latin\udce9/in/a.txt", "t\tb%41/a.txt", "t\tb%41/in/\udce9.txt")
    for words in ["./latin\udce9"], ["./latin\udce9/in", "--include=", "--include=*.txt"]:
        (found,) = shared.ids(*words, errors="replace")
        assert found.endswith("in/a.txt")
    assert "t\tb%41/a.txt" in shared.ids("./t\tb%41")
    (found,) = shared.ids("./t\tb%41/in")
    assert found.endswith("/in/%E9.txt") and len(shared.folders("t\tb%41")) == 1
    shared.run("forget", "./latin\udce9", errors="replace")
    assert not shared.folders("latin")


def test_new_files_are_awaited_while_a_subfolder_cannot_be_read(shared):
    shared.fill("part/in/a.txt", *(f"batch/{i}.txt" for i in range(152)))
    assert shared.ids("./part") == ["part/in/a.txt"]
    (shared.home / "part/in/.gitignore").write_bytes(bytes(2 << 20))
    assert "nothing is removed" in shared.run("--wait", "documents", "./part", code=1)[1]
    (shared.home / "batch").rename(shared.home / "part/batch")
    out, err = shared.run("grep", "./part", f"thing{shared.written - 1}x")
    assert "151.txt" in out and "152 files read" in err and "last read" in err


def test_forget_erases_an_index_whose_folder_is_gone(shared):
    shared.fill("diary/in/a.txt")
    word = f"thing{shared.written - 1}x"
    with shared.running("folders", "open", "--wait", "./diary") as script:
        assert json.loads(script.stdout.readline())["collection"] == "diary"
        assert "running command" in shared.run("forget", "./diary", code=1)[1]
    assert "a part of" in shared.run("forget", "./diary/in", code=1)[1]
    (shared.home / "diary").rename(shared.home / "bin")
    (listed,) = shared.folders("diary")
    assert (listed["state"], listed["passages"], listed["pending"]) == ("away", 1, 0)
    assert listed["bytes"] > 0 and "1 of 1" in shared.run("folders")[0] and shared.holds(word)
    shared.run("forget", "diary/")
    assert not shared.holds(word) and not shared.folders("diary")
    assert "no index" in shared.run("forget", "./diary", code=1)[1]


def make_earlier_index(user, name):
    user.fill(f"{name}/in/a.txt", f"{name}/b.txt")
    place = earlier_place(user, user.home / name)
    with Shoald(user.home / "data", args=["--provider", user.env["SHOALD_PROVIDER"]]) as server:
        user.run("--url", f"http://{server.http}", "ingest", "documents", name)
    place.mkdir()
    (user.home / "data").rename(place / "data")
    return place


def test_an_earlier_index_survives_a_full_disk_and_kills(shared):
    shared.ids("./notes")  # The server of the folders runs, and has no limit.
    place = make_earlier_index(shared, "aged")
    # No file of the command, or of the server that it starts for the index, may grow beyond 4 KiB.
    limited = 'trap "" XFSZ; ulimit -f 8; exec "$0" documents ./aged'
    full = subprocess.run(["sh", "-c", limited, SHOAL], env=shared.env, cwd=shared.home,
                          capture_output=True, text=True, check=False)
    assert full.returncode == 1 and "not taken over" in full.stderr
    # It is killed when it starts that server, and again when the snapshot is being made.
    (place / "output").unlink(missing_ok=True)
    for sign in place / "output", place / "data/snapshots/documents":
        with subprocess.Popen([SHOAL, "documents", "./aged"], env=shared.env,
                              cwd=shared.home) as command:
            until(lambda sign=sign: sign.exists() or command.poll() is not None)
            command.kill()
    assert shared.ids("./aged") == ["aged/b.txt", "aged/in/a.txt"]
    assert embedded(shared.provider)[text_of(shared.written - 2)] == 1
    until(lambda: shared.ids("./aged") and not place.exists())


def test_an_earlier_index_is_taken_over_after_a_failure_too(shared):
    place = make_earlier_index(shared, "old")
    (place / "history").write_text("asked")
    (place / "stamps").write_text(f"program\n1\n1 1 1 file://{shared.home}/old/b.txt\n")
    with_patterns = shutil.copytree(place, place.with_name("old-" + "0" * 16))
    assert [f["state"] for f in shared.folders("old")] == ["earlier"] * 2
    (place / "output").mkdir()
    assert "not taken over" in shared.run("documents", "./old", code=1)[1]
    (place / "output").rmdir()
    assert shared.ids("./old/in") == ["old/in/a.txt"]
    assert embedded(shared.provider)[text_of(shared.written - 2)] == 1
    assert not place.exists() and (shared.index() / "indexes/old/history").exists()
    shared.run("forget", "./old")
    assert not with_patterns.exists()


def test_no_text_goes_to_the_provider_of_another_command(owner):
    owner.fill("mine/a.txt", "mine/public/b.txt")
    owner.provider.before = lambda body: "lies near" in str(body) and DOWN
    with Embedders() as other, owner.running("mcp", "./mine") as assistant:
        env = {"SHOALD_PROVIDER": f"{other.url},embedder={MODEL}"}
        assert "a.txt" in json.dumps(call(assistant, "search", text="thing0x"))
        with owner.running("folders", "open", "--wait", "./mine/public", env=env) as script:
            assert script.stdout.readline()
            states = [(f["state"], f["pending"]) for f in owner.folders()]
            assert states == [("closed", 2), ("current", 0)]
            assert "a.txt" in json.dumps(call(assistant, "search", text="thing0x"))
            assert len(owner.servers()) == 2
        assert "a.txt" in json.dumps(call(assistant, "search", text="thing0x"))
        assert list(embedded(other)) == [text_of(1)]


def test_a_newer_command_replaces_the_process_at_the_same_port(owner):
    def pretend_version(text):
        (owner.home / "program").write_text(text)
        (owner.home / "program").replace(owner.index() / "program")

    with owner.running("ui", "./notes") as ui:
        address, key = ui.stdout.readline().strip().split("#key=")
        console = {"http": address.partition("/dashboard")[0], "collection": "notes", "key": key}
        pretend_version("libshoal 99.0.0 1")
        assert owner.open("./notes")["key"] == key
        pretend_version("libshoal 0.0.1 1")
        second = owner.open("./notes")["key"]
        assert ui.stdout.readline().strip() == f"{address}#key={second}"
        assert post(console, "documents/list", {}) == 401
        assert "bread.txt" in post({**console, "key": second}, "documents/list", {})
    with owner.running("ui", "./notes") as ui:
        assert ui.stdout.readline().startswith(address)
    with (socket.create_server(("127.0.0.1", int(console["http"].rpartition(":")[2]))),
          owner.running("ui", "./notes") as ui):
        url = ui.stdout.readline()
        assert "/dashboard" in url and not url.startswith(address)
    os.rename(owner.index(), owner.home / "trash")
    until(lambda: not owner.servers())


def test_a_command_runs_again_if_the_process_ends_under_it(owner):
    def kill_once(body):
        if "when does it open" in str(body) and doomed:
            os.kill(doomed.pop(), signal.SIGKILL)

    owner.ids("./notes")
    doomed = owner.servers()
    owner.provider.before = kill_once
    out, err = owner.run("--json", "search", "./notes", "when does it open")
    assert "runs again" in err and "opens at six" in str(json.loads(out))


def test_the_process_ends_when_its_work_is_done_or_cannot_go_on(owner):
    owner.env["SHOALD_EXIT_AFTER"] = "50ms"
    owner.fill(*(f"many/{i}.txt" for i in range(20)))
    owner.open("./many")
    until(lambda: not owner.servers())
    assert len(embedded(owner.provider)) == 20
    owner.provider.before = lambda body: "lies near" in str(body) and DOWN
    owner.fill("many/late.txt")
    assert "late.txt" in owner.run("search", "./many", "thing20x")[0]
    until(lambda: not owner.servers())
    assert owner.folders()[0]["pending"] == 1 and not owner.servers()
