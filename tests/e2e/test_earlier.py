"""A data directory that the server of an earlier version left is opened whole, and answers as it
did there. earlier/write.py has made it."""

import contextlib
import json
import pathlib
import subprocess

import pytest
from shoald import Shoald, wait_for_copies

ARCHIVES = sorted((pathlib.Path(__file__).parent / "earlier").glob("*.tar.xz"))
# The archives' deletions are overdue by today's clock. Erasing them changes the IDF, and so scores.
UNERASED = ["--erase-within", "87600h"]


@pytest.fixture(params=ARCHIVES, ids=lambda archive: archive.name.split(".")[0])
def earlier(request, tmp_path):
    subprocess.run(["tar", "-xf", request.param, "--no-same-owner", "-C", tmp_path], check=True)
    return tmp_path


def differs(was, now, where=""):
    """The first place where an answer is another, or None. Processors round differently."""
    if isinstance(was, dict) and isinstance(now, dict):
        missing = was.keys() - now.keys()
        found = (differs(was[key], now[key], f"{where}.{key}") for key in was.keys() & now.keys())
        return f"{where} lacks {missing}" if missing else next(filter(None, found), None)
    if isinstance(was, list) and isinstance(now, list) and len(was) == len(now):
        found = (differs(a, b, f"{where}[{i}]") for i, (a, b) in enumerate(zip(was, now)))
        return next(filter(None, found), None)
    same = was == pytest.approx(now, rel=1e-4) if isinstance(was, float) else was == now
    return None if same else f"{where}: {was!r} became {now!r}"


def check_answers(server, folder):
    for method, path, body, result in json.loads((folder / "answers.json").read_text()):
        found = differs(result, server.ok(method, path, body))
        assert found is None, f"{method} {path} {json.dumps(body)}\n{found}"


def test_its_data_opens_whole(earlier):
    server = Shoald(earlier / "data", args=UNERASED)
    with server:
        check_answers(server, earlier)
        for found in server.ok("GET", "/collections")["collections"]:
            server.ok("POST", f"/v1/collections/{found['name']}/verify")
            assert server.ok("GET", f"/collections/{found['name']}")["status"] == "green"
        server.ok("PUT", "/collections/victim/points?wait=true", {"points": [
            {"id": 12345, "vector": {"": [1, 2, 3]}}]})
    with server:  # after this version has written to it
        assert server.ok("GET", "/collections/victim/points/12345")["id"] == 12345
        server.ok("POST", "/collections/victim/points/delete?wait=true", {"points": [12345]})
        check_answers(server, earlier)


def test_its_catalog_gets_copies_by_adding_processes(earlier):
    """Nothing is copied by hand, and then the process that it lies in may die."""
    with contextlib.ExitStack() as running:
        first = running.enter_context(Shoald(earlier / "data", args=UNERASED))
        others = [running.enter_context(Shoald(earlier / name, roles="gateway,node",
                                               join=first.nng, name=name)) for name in "bc"]
        wait_for_copies([first, *others])
        collections = first.ok("GET", "/collections")
        first.kill()
        others[0].ok("PUT", "/collections/new", {"vectors": {"size": 2, "distance": "Dot"}})
        others[0].ok("DELETE", "/collections/new")
        assert others[0].ok("GET", "/collections") == collections


def test_its_snapshot_is_restored(earlier):
    [snapshot] = (earlier / "data" / "snapshots" / "victim").glob("*.snapshot")
    with Shoald(earlier / "data", args=UNERASED) as server:
        server.ok("DELETE", "/collections/victim")
        server.ok("PUT", "/collections/victim/snapshots/recover",
                  {"location": f"file://{snapshot.resolve()}"})
        check_answers(server, earlier)
