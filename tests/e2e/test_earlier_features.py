"""The formats that only a feature writes open whole: readers, sources, tables, large originals,
vector stores, sleeping collections, the snapshot of one shard, and the indexes of a user's folders.
earlier/write_features.py has made them."""

import contextlib
import fcntl
import json
import os
import pathlib
import shutil
import subprocess

import pytest
from provider import Provider
from shoald import Shoald, until
from test_earlier import differs
from test_earlier_cluster import CAN_SET_CLOCK, clock_at
from test_folder import User

FEATURES = pathlib.Path(__file__).parent / "earlier" / "features"
PLACE = pathlib.Path("/tmp/shoal-earlier")
OPERATOR = {"api-key": "the-operator"}
DOCS = "/v1/collections/docs"
MANUAL = b"# Manual\n\nThe crane lifts nine tonnes.\n\n<!-- " + b"padding " * 2500 + b"-->\n"


@contextlib.contextmanager
def fixed_place():
    """An empty PLACE. Runs in other checkouts wait for it."""
    lock = os.open(PLACE.with_suffix(".lock"), os.O_RDONLY | os.O_CREAT, 0o644)
    try:
        fcntl.flock(lock, fcntl.LOCK_EX)
        shutil.rmtree(PLACE, ignore_errors=True)  # A killed run has left it.
        PLACE.mkdir(mode=0o700)
        yield PLACE
    finally:
        shutil.rmtree(PLACE, ignore_errors=True)
        os.close(lock)


def server_of(folder, data, provider, env=None):
    return Shoald(folder / data, env=env, args=[
        "--api-key", OPERATOR["api-key"], "--provider", f"{provider.url},name=mock",
        "--backup-to", folder / "store", "--source-roots", folder / "drive"])


def user_of(home, provider):
    home.mkdir()
    user = User(home)
    user.env |= {"SHOALD_MODELS": "off",
                 "SHOALD_PROVIDER": f"{provider.url},name=mock,embedder=word-embed"}
    return user


@pytest.fixture(params=sorted(FEATURES.glob("*.tar.xz")), ids=lambda path: path.name.split(".")[0])
def archive(request):
    return request.param


def unpack(archive, folder):
    subprocess.run(["tar", "-xf", archive, "--no-same-owner", "-C", folder], check=True)


def forget_reading(value):
    """A source reads its files again as soon as it has a later reader, and notes when it did.
    Passages that keep their vectors then need no ticket of the backlog."""
    if isinstance(value, dict) and str(value.get("document", value.get("id"))).startswith("drive/"):
        renewed = ("reader", "stored", "modified", "pending_vector")
        return {k: v for k, v in value.items() if k not in renewed}
    return value


def check_answers(server, kept):
    for key, method, path, body, result in kept["answers"]:
        now = server.ok(method, path, body, headers={"api-key": kept["keys"][key]})
        found = differs(result, now)
        assert found is None, f"{key} {method} {path} {json.dumps(body)}\n{found}"


@pytest.mark.skipif(not CAN_SET_CLOCK, reason="the stored response has expired by today's clock")
@pytest.mark.parametrize("data", ["data", "restored"])
def test_its_data_directory_and_its_backup_answer_as_before(archive, data):
    with fixed_place() as folder, Provider() as provider:
        unpack(archive, folder)
        kept = json.loads((folder / "kept.json").read_text(), object_hook=forget_reading)
        env = clock_at(int((folder / "kept.json").stat().st_mtime))
        with server_of(folder, data, provider, env) as server:
            def operate(*request):
                return server.ok(*request, headers=OPERATOR)

            until(lambda: operate("GET", "/v1/status")["models"], [server])
            if data == "restored":
                operate("POST", "/v1/snapshots/latest/restore")
            check_answers(server, kept)
            assert operate("GET", f"{DOCS}/files/manual.md") == MANUAL.decode()
            operate("POST", f"{DOCS}/verify")

            [snapshot] = folder.glob("data/snapshots/halves/**/*.snapshot")
            count = ("POST", "/collections/halves/points/count", {"exact": True})
            operate("POST", "/collections/halves/points/delete?wait=true", {"filter": {}})
            if data == "data":
                operate("PUT", "/collections/halves/shards/1/snapshots/recover",
                        {"location": snapshot.name})
                assert 0 < operate(*count)["count"] < 20

            (folder / "drive/hr/leave.md").write_text("Everybody has thirty days of leave.")
            operate("POST", f"{DOCS}/sources/drive/sync", {"rescan": True, "wait_ms": 30000})
            assert {name: server.call("GET", f"{DOCS}/documents/drive%2Fhr%2Fleave.md",
                                      headers={"api-key": key})[0]
                    for name, key in kept["keys"].items()} == {
                        "operator": 200, "hr": 200, "board": 404}


def test_the_index_of_its_folder_goes_on_and_embeds_only_new_text(archive):
    with fixed_place() as folder, Provider() as provider:
        user = user_of(folder / "user", provider)
        unpack(archive, folder)
        user.write("late.txt", "The ferry leaves at noon.")
        for word, name in ("rye", "bread.txt"), ("ferry", "late.txt"):
            found = user.run("--wait", "--json", "search", "./notes", word)[0]
            assert json.loads(found)["passages"][0]["document"] == f"notes/{name}"
        until(lambda: not user.servers())
        embedded = str([body for path, body in provider.requests if path.endswith("/embeddings")])
        assert "ferry leaves" in embedded and "fifty minutes" not in embedded
