"""The Python package in everyday use: forks, threads, notebooks, odd values, typing errors, and the
first download. It is taken from the source tree; test_python.py installs it."""

import datetime
import json
import os
import shutil
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import numpy as np
import pytest
from hub import Hub, tiny_bert, tiny_llama
from python_package import ROOT
from shoald import BIN, SLOWDOWN, Shoald, scaled

pytestmark = pytest.mark.skipif(SLOWDOWN > 1, reason="Python would need the sanitizer, too")

LIBRARY = str(BIN.parent / "lib/libshoal-embedded.so")
BERT, LLAMA = "someone/Tiny-BERT", "someone/Tiny-Llama"


@pytest.fixture(scope="module")
def hub():
    with Hub({BERT: tiny_bert(), LLAMA: tiny_llama()}) as running:
        yield running


def new_user(folder, hub):
    """The environment of somebody whose two tiny models are still to be fetched."""
    (folder / "list").mkdir()
    (folder / "list/models.json").write_text(json.dumps([
        {"name": "tiny-bert", "kind": "embedder", "source": BERT, "dims": 64},
        {"name": "tiny-llama", "kind": "generator", "source": LLAMA, "dims": 64}]))
    return {"HOME": str(folder), "XDG_DATA_HOME": str(folder), "HF_ENDPOINT": hub.url,
            "SHOALD_MODELS": str(folder / "list"), "SHOAL_LIBRARY": LIBRARY, "no_proxy": "*",
            "PYTHONPATH": str(ROOT / "python"), "PYTHONDONTWRITEBYTECODE": "1"}


@pytest.fixture(scope="module")
def user(tmp_path_factory, hub):
    return new_user(tmp_path_factory.mktemp("user"), hub)


@pytest.fixture
def shoal(user, tmp_path, monkeypatch):
    for name, value in user.items():
        monkeypatch.setenv(name, value)
    monkeypatch.syspath_prepend(ROOT / "python")
    monkeypatch.chdir(tmp_path)
    import shoal

    return shoal


def start(env, folder, *command):
    return subprocess.Popen(command, env=env, cwd=folder, text=True, stdin=subprocess.PIPE,
                            stdout=subprocess.PIPE, stderr=subprocess.PIPE)


def script(env, folder, program, *words):
    with start(env, folder, sys.executable, "-c", program, *words) as process:
        out, err = process.communicate(timeout=scaled(120))
    assert process.returncode == 0, err
    return out


FORKS = """
import multiprocessing, os, pathlib, sys, shoal

def work(n):
    server["v"].upsert([[1, n]], ids=[n])  # the parent's
    with shoal.open(sys.argv[1]) as again:
        assert again["v"].get([n])
    try:
        folder.count()
    except shoal.InvalidRequest as error:
        assert "another process" in str(error)
    else:
        raise AssertionError("two processes use one directory")
    with shoal.open(f"own{n}") as own:
        assert own.ingest("a.txt").stored == 1
    if n == 1:  # a child of the child
        pid = os.fork()
        if pid == 0:
            os._exit(len(shoal.open(sys.argv[1]).collections()))
        assert os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]) == 1

pathlib.Path("a.txt").write_text("The harbour opens at six.")
server, folder = shoal.open(sys.argv[1]), shoal.open("data")
server["v"].upsert([[1, 0]], ids=[0])
folder.add("a text")
with multiprocessing.get_context("fork").Pool(2) as pool:
    pool.map(work, [1, 2])
    folder.close()
    assert len(shoal.open("data").documents()) == 1  # while the workers live
print(server["v"].count())
"""


def test_forked_processes_work(user, tmp_path):
    with Shoald(tmp_path / "server") as server:
        assert script(user, tmp_path, FORKS, server.nng.replace("tcp", "shoal")) == "3\n"


def test_the_workers_of_a_killed_program_do_not_keep_its_directory(shoal, user, tmp_path):
    program = """
import os, sys, shoal
db = shoal.open("data")
db.upsert([[1, 2]], ids=[1])
if os.fork() == 0:
    print(flush=True)
    sys.stdin.read()
os._exit(0)
"""
    with start(user, tmp_path, sys.executable, "-c", program) as process:
        assert process.stdout.readline() == "\n" and process.wait() == 0
        with shoal.open("data") as db:
            assert db.count() == 1


def test_threads_make_the_first_write_together(shoal):
    with shoal.open("data") as db, ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda n: db["v"].upsert([[1, n]], ids=[n]), range(8)))
        list(pool.map(lambda n: shoal.open("data").add(f"text {n}"), range(8)))
        assert db["v"].count() == len(db.documents()) == 8


def test_a_directory_is_opened_again_and_is_free_after_the_last_close(shoal, user, tmp_path):
    other = """
import shoal
try:
    print(shoal.open("data").count())
except shoal.Unavailable as error:
    print(error)
"""
    first = shoal.open("data")
    os.symlink("data", "link")
    second = shoal.open("link", timeout=5)
    first.upsert([[1, 2]], ids=[1])
    first.close()
    assert second.count() == 1
    refusal = script(user, tmp_path, other)
    assert "in use by another process" in refusal and "--data" not in refusal
    second.close()
    assert script(user, tmp_path, other) == "1\n"


def test_a_deleted_directory_takes_no_writes_and_a_new_one_does(shoal):
    old = shoal.open("data")
    old.upsert([[1, 2]], ids=[1])
    shutil.rmtree("data")
    with pytest.raises(shoal.Error, match="deleted"):
        old.upsert([[3, 4]], ids=[2])
    with shoal.open("data") as new:
        new.upsert([[5, 6]], ids=[3])
        with pytest.raises(shoal.InvalidRequest, match="deleted"):
            old.count()
        old.close()
    with shoal.open("data") as new:
        assert [p.id for p in new.points()] == [3]


def test_a_moved_directory_takes_writes_once_it_is_opened_there(shoal):
    old = shoal.open("data")
    old.upsert([[1, 2]], ids=[1])
    os.rename("data", "moved")
    with pytest.raises(shoal.Error, match="moved"):
        old["other"].upsert([[3, 4]], ids=[2])
    with shoal.open("moved") as new:
        new.upsert([[5, 6]], ids=[3])
        assert new.count() == 2 and os.listdir() == ["moved"]


def test_deleted_shards_take_no_writes_and_end_no_program(shoal):
    with shoal.open("data") as db:
        db.upsert([[1, 2]], ids=[1])
        shutil.rmtree("data/shards")
        with pytest.raises(shoal.Error):
            db.upsert([[3, 4]], ids=[2])
        assert [c["name"] for c in db.status()["collections"]] == ["documents"]


def test_calls_are_cut_by_every_limit(shoal):
    with shoal.open("data") as db:
        ids = db.add([f"screw {n}" for n in range(1001)])
        assert [p.number for p in db.search("screw", limit=70)] == list(range(1, 71))
        assert sorted(line.text for line in db.grep(r"SCREW \d", regex=True, ignore_case=True)) == (
            sorted(f"screw {n}" for n in range(1001)))
        assert db.remove(*ids) == 1001


def test_dates_and_numpy_values_are_taken_everywhere(shoal):
    day = datetime.datetime(2025, 3, 1)
    payload = {"day": np.datetime64(day, "ns"), "days": np.array([day, "NaT"], "M8[ns]"),
               np.int64(7): np.float32(0.5), "took": np.timedelta64(10**9, "ns")}
    stored = {"day": day.isoformat(), "days": [day.isoformat(), None], "7": 0.5, "took": "PT1.0S"}

    def since(key):
        return {"must": [{"key": key, "range": {"gte": day.date()}}]}

    with shoal.open("data") as db:
        points = db["v"]
        points.upsert([[1, 2]], ids=np.array([12]), payloads=[payload], using="title")
        assert points.get(np.array([12]))[0].payload == stored == points.get("12")[0].payload
        assert points.count(filter=since("day")) == 1
        assert list(points.points(filter=since("day")))
        assert points.nearest([1, 2], using="title", limit=np.int64(1), filter=since("day"))
        points.delete(["12"])
        assert points.count() == 0
        assert db.add(np.array(["a", ""]), ids=np.arange(2), metadatas=[payload] * 2,
                      allow_empty=True) == ["0", "1"]
        assert [d.metadata for d in db.documents(filter=since("metadata.day"))] == [stored] * 2
        assert len(db.search("a", limit=np.int64(5), filter=since("metadata.day"))) == 1
        with pytest.raises(shoal.InvalidRequest, match=r"texts\[1\] is None"):
            db.add(["a", None])


@pytest.mark.parametrize("where", ["127.0.0.1:6333", "localhost", "db:6334", "[::1]:6333", "",
                                   "shoal.example.com:6333/", "http:/localhost:6333", ":memory:",
                                   "http//localhost", "htp://localhost:6333"])
def test_a_mistyped_address_makes_no_folder(shoal, where):
    with pytest.raises(shoal.InvalidRequest):
        shoal.open(where)
    assert os.listdir() == []


def test_a_folder_may_have_any_name(shoal):
    for where in "./db:6334", "db:6334", "run:2":
        shoal.open(where).close()
    assert sorted(os.listdir()) == ["db:6334", "run:2"]


def test_a_mistyped_path_or_collection_is_named(shoal):
    os.mkdir("notes")
    with shoal.open("dtaa") as db:
        with pytest.raises(shoal.NotFound, match=r"ntoes \(is it notes"):
            db.ingest("ntoes")
        with pytest.warns(UserWarning, match="ntoes"):
            db.ingest("notes", "ntoes")
        with pytest.raises(shoal.NotFound, match="Nothing is stored in /.*/dtaa yet"):
            db.ask("When?")
        db["books"].upsert([[1, 2]])
        with pytest.raises(shoal.NotFound, match="collections are: books"):
            db["boks"].nearest([1, 2])


def test_patterns_choose_the_files_of_a_folder(shoal, tmp_path):
    folder = tmp_path / "some"
    folder.mkdir()
    for name in ("a.md", "b c.md", "d.txt"):
        (folder / name).write_text("Short.")
    (folder / "a.md~").write_text("Earlier.")
    with shoal.open("chosen") as db:
        made = db.ingest(folder, include="*.md", exclude=["b c.*"])
    assert made.ignored[-1].endswith("include='*' takes all files, include=PATTERN only those "
                                     "that match")
    assert made.stored == 1
    assert made.ignored[0] == f"left out by --exclude: {folder}/b c.md"


def test_originals_are_kept_and_an_empty_folder_is_synced_on_demand(shoal, tmp_path):
    folder = tmp_path / "disk"
    folder.mkdir()
    (folder / "a.md").write_text("Short.")
    with shoal.open("kept") as db:
        db.ingest(folder, keep_originals=True)
        (listed,) = db.call("GET", "/v1/collections/documents/documents")["documents"]
        assert listed["file"]["size"] == 6
        db.call("PATCH", "/collections/documents", {"keep_originals": False})
        (folder / "a.md").write_text("Shorter.")
        with pytest.warns(UserWarning, match="keep_originals is false"):
            db.ingest(folder, keep_originals=True)
        (folder / "a.md").unlink()
        assert db.ingest(folder, sync=True).removed == 1


# --- the first download ---


def test_a_wrong_option_of_the_models_is_named(shoal, monkeypatch):
    for value, said in (("many", "SHOALD_MODEL_CONTEXT"), ("7", "model-context: at least 256")):
        monkeypatch.setenv("SHOALD_MODEL_CONTEXT", value)
        with shoal.open("options") as db:
            with pytest.raises(shoal.InvalidRequest, match=said):
                db.add("A text.")
            with pytest.raises(shoal.InvalidRequest, match=said):
                db.ask("Which text?")


def fetched(folder):
    return sorted(path.name for path in (folder / "shoal/models").iterdir())


def test_two_programs_wait_for_one_download(hub, tmp_path):
    (tmp_path / "a.txt").write_text("a b")
    with Hub(hub.files) as slow:
        slow.weights_given.clear()
        env = new_user(tmp_path, slow)
        adds = [sys.executable, "-c", "import shoal; shoal.open('a').add('a')"]
        ingests = [BIN / "shoal", "--url", f"file://{tmp_path}/b", "ingest", "c", "a.txt"]
        with start(env, tmp_path, *adds) as a, start(env, tmp_path, *ingests) as b:
            told = [next((line for line in p.stderr if "tiny-bert" in line), None) for p in (a, b)]
            slow.weights_given.set()
            said = [p.communicate(timeout=scaled(60))[1] for p in (a, b)]
    assert all(told) and a.returncode == b.returncode == 0, said
    assert fetched(tmp_path) == ["models.json", "tiny-bert.gguf"]
    assert sum(m == "GET" and p.endswith(".safetensors") for m, p, _ in slow.asked) == 1


def test_a_download_that_cannot_be_made_fails_at_once(hub, tmp_path):
    program = """
import shoal
for store in shoal.open("data").ingest, shoal.open("data").add:
    try:
        store("a.txt")
    except shoal.Unavailable as error:
        print(error)
"""
    (tmp_path / "a.txt").write_text("a b")
    said = script({**new_user(tmp_path, hub), "HF_HUB_OFFLINE": "1"}, tmp_path, program)
    assert said.count("HF_HUB_OFFLINE") == 2
