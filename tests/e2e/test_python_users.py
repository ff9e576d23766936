"""The Python package under an application with many users: `acting_for`, and a directory that
several processes share."""

from __future__ import annotations

import http.server
import json
import os
import pathlib
import signal
import stat
import subprocess
import sys
import threading
from collections.abc import Iterator
from typing import Any

import pytest
from provider import Provider
from python_package import ROOT
from shoald import BIN, SLOWDOWN, Shoald, scaled, until

pytestmark = pytest.mark.skipif(SLOWDOWN > 1, reason="Python would need the sanitizer, too")


@pytest.fixture
def shoal(tmp_path: pathlib.Path, monkeypatch: pytest.MonkeyPatch) -> Any:
    monkeypatch.setenv("SHOAL_LIBRARY", str(BIN.parent / "lib/libshoal-embedded.so"))
    monkeypatch.setenv("PYTHONPATH", str(ROOT / "python"))
    monkeypatch.setenv("PYTHONDONTWRITEBYTECODE", "1")
    monkeypatch.setenv("XDG_DATA_HOME", str(tmp_path))
    monkeypatch.syspath_prepend(ROOT / "python")
    monkeypatch.chdir(tmp_path)
    import shoal

    return shoal


@pytest.fixture(params=["directory", "shared", "http", "nng"])
def db(request: pytest.FixtureRequest, shoal: Any, tmp_path: pathlib.Path) -> Iterator[Any]:
    with Provider() as provider:
        models = f"{provider.url},embedder=word-embed"
        if request.param in ("directory", "shared"):
            with shoal.open("data", providers=models, local_models=False,
                            shared=request.param == "shared") as opened:
                yield opened
            return
        with Shoald(tmp_path / "data", args=["--api-key", "key", "--provider", models]) as server:
            url = (f"http://{server.http}" if request.param == "http"
                   else server.nng.replace("tcp", "shoal"))
            with shoal.open(url, api_key="key") as opened:
                yield opened


def test_tenants_have_documents_of_their_own(shoal: Any, db: Any, tmp_path: pathlib.Path) -> None:
    ada, bob = db.acting_for(tenant="ada"), db.acting_for(tenant="bob")
    ada.add(["The gate opens with the word anchor."], ids=["gate.txt"])
    bob.add(["The gate opens with the word barrel."], ids=["gate.txt"])
    (tmp_path / "boat.txt").write_text("The boat is green.")
    bob["files"].ingest("boat.txt")
    bob["vectors"].upsert([[1, 0]], ids=[1])
    for user, own, other in ((ada, "anchor", "barrel"), (bob, "barrel", "anchor")):
        assert [own in p.text for p in user.search("gate")] == [True]
        assert [d.id for d in user.documents()] == ["gate.txt"]
        stream = user.stream("Which word opens the gate?")
        for told in (user.ask("Which word opens the gate?"), (list(stream), stream.answer)[1]):
            assert own in repr(told.sources) and other not in repr(told.sources)
    assert [len(user["files"].documents()) for user in (ada, bob)] == [0, 1]
    assert [len(user["vectors"].nearest([1, 0])) for user in (ada, bob)] == [0, 1]
    assert ada.remove("gate.txt") == 1 and len(bob.documents()) == 1
    for refused in (lambda: bob.drop("files"), lambda: bob.create("new"), bob.status, bob.snapshot,
                    lambda: bob.erase_tenant("ada"), bob.acting_for(tenant="ada").count):
        with pytest.raises(shoal.Denied):
            refused()
    db.erase_tenant("bob")
    assert [db[name].count() for name in db.collections()] == [0, 0, 0]


def test_users_read_what_lists_them(shoal: Any, db: Any) -> None:
    for name, readers in (("open", None), ("ada", ["user:ada"]), ("hr", ["group:h r:&é"])):
        db.add([f"A note for {name}."], ids=[name], readers=readers)

    def found(**names: object) -> set[str]:
        return {passage.document for passage in db.acting_for(**names).search("note")}

    with pytest.raises(shoal.Denied, match=r"act for this user: acting for a user: tenant name"):
        found(tenant="a\tb")
    assert found() == found(user="bob", groups=["ada"]) == {"open"}
    assert found(user="ada") == {"open", "ada"}
    assert found(groups=["h r:&é"]) == found(groups="h r:&é") == {"open", "hr"}
    for wrong in ("", "ada\0", 7):
        with pytest.raises(shoal.InvalidRequest):
            db.acting_for(user=wrong)
    with pytest.raises(shoal.Denied, match="tenant name"):
        found(tenant="a\tb")
    with pytest.raises(shoal.InvalidRequest, match="tenant is None"):
        db.acting_for(tenant=None, user="ada")
    first, second = db.acting_for(), db.acting_for()
    first.close()
    assert second.count() == 1 and db.count() == 3
    db.close()
    for closed in (first, second):
        with pytest.raises(shoal.InvalidRequest, match="closed"):
            closed.count()


@pytest.mark.parametrize("status", [401, 200])
def test_nothing_is_sent_to_a_server_that_cannot_act(shoal: Any, status: int) -> None:
    """The last case is a proxy that puts the operator's key in the place of this one."""
    paths = []

    class Proxy(http.server.BaseHTTPRequestHandler):
        def answer(self) -> None:
            paths.append(self.path)
            self.send_response(status if self.path == "/v1/caller" else 200)
            self.end_headers()
            self.wfile.write(json.dumps({"result": {"role": "operator", "count": 9}}).encode())

        do_GET = do_POST = answer

    with http.server.HTTPServer(("127.0.0.1", 0), Proxy) as server:
        threading.Thread(target=server.serve_forever, args=[0.01], daemon=True).start()
        with shoal.open(f"http://127.0.0.1:{server.server_port}") as db:
            for _ in range(2):
                with pytest.raises(shoal.Error, match="act for"):
                    db.acting_for(tenant="ada").count()
        server.shutdown()
    assert paths == ["/shoal.head", "/v1/caller", "/v1/caller"]


# --- a shared directory ---------------------------------------------------------------------------

WORKER = """
import shoal, sys
db = shoal.open("data", shared=True, local_models=False)
db.upsert([[1, 0]], ids=[int(sys.argv[1])])
print("stored", flush=True)
sys.stdin.read()
print(db.count())
"""


def start(program: str, *words: str) -> subprocess.Popen[str]:
    return subprocess.Popen([sys.executable, "-W", "error::UserWarning", "-c", program, *words],
                            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)


def line(process: subprocess.Popen[str]) -> str:
    assert process.stdout is not None
    return process.stdout.readline().strip()


def servers(top: pathlib.Path) -> list[int]:
    """The processes that were started for this test's directory."""
    found = []
    for process in pathlib.Path("/proc").glob("[0-9]*"):
        try:
            if f"--data={top.resolve()}/data\0".encode() in (process / "cmdline").read_bytes():
                found.append(int(process.name))
        except OSError:
            continue  # It has ended meanwhile.
    return found


def share(shoal: Any, **more: object) -> Any:
    return shoal.open("data", shared=True, local_models=False, **more)


def test_processes_that_begin_together_get_one_server(shoal: Any, tmp_path: pathlib.Path) -> None:
    workers = [start(WORKER, str(number)) for number in range(4)]
    assert [line(worker) for worker in workers] == ["stored"] * 4
    (server,) = servers(tmp_path)
    with pytest.raises(shoal.Unavailable, match="shared=True"):
        shoal.open("data")
    for worker in workers:  # The server outlives whichever has started it.
        assert servers(tmp_path) == [server]
        assert worker.communicate(timeout=scaled(60))[0] == "4\n"
    with shoal.open("data", local_models=False) as alone:
        assert alone.count() == 4


def test_a_directory_is_opened_either_way_with_its_snapshots(shoal: Any) -> None:
    with shoal.open("data", local_models=False) as alone:
        alone.upsert([[1, 0]], ids=[1])
        alone.snapshot()
        with pytest.raises(shoal.Unavailable, match="in use"):
            share(shoal)
    with share(shoal) as db:
        db.delete([1])
        db.restore()
        db.upsert([[0, 1]], ids=[2])
        db.snapshot()
    with shoal.open("data", local_models=False) as alone:
        assert alone.count() == 2 and len(alone.snapshots()) == 2


def test_a_crash_of_either_side_is_survived(shoal: Any, tmp_path: pathlib.Path,
                                            monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("SHOALD_EXIT_AFTER", "50ms")
    with start(WORKER, "1") as worker:
        assert line(worker) == "stored"
        with share(shoal) as db:
            user = db.acting_for()
            os.kill(*servers(tmp_path), signal.SIGKILL)
            until(lambda: not shoal._shared._is_held(db._connection._fd, shoal._shared.SERVER))
            assert user.count() == 1
        assert len(servers(tmp_path)) == 1
        worker.kill()
    until(lambda: not servers(tmp_path))


FORKS = """
import os, shoal, sys
db = shoal.open("data", shared=True, local_models=False)
db.upsert([[1, 0]], ids=[1])
closed, tell = os.pipe()
if os.fork() == 0:
    os.read(closed, 1)
    db.acting_for(tenant="ada").upsert([[0, 1]], ids=[2])
    print(db.count())
    sys.exit()
db.close()
os.write(tell, b"x")
os.wait()
"""


def test_a_forked_process_keeps_the_server(shoal: Any) -> None:
    assert start(FORKS).communicate(timeout=scaled(60))[0] == "2\n"
    shoal.open("data", local_models=False).close()


def test_only_the_owner_gets_in_and_with_the_same_models(shoal: Any, tmp_path: pathlib.Path,
                                                         monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("SHOALD_READ_ONLY_API_KEY", "of-another-server")
    with share(shoal) as db:
        record = tmp_path / "data/.shared/lock"
        assert stat.S_IMODE(record.stat().st_mode) == 0o600
        address = json.loads(record.read_text())["http"]
        assert address.startswith("http://127.0.0.1:")
        for key in (None, "of-another-server"):
            with shoal.open(address, api_key=key) as stranger, pytest.raises(shoal.Denied):
                stranger.collections()
        with pytest.raises(shoal.InvalidRequest, match="other providers"):
            shoal.open("data", shared=True)
        assert db.collections() == []
        for where, more in ((address, {}), ("data", {"api_key": "key"})):
            with pytest.raises(shoal.InvalidRequest, match="shared"):
                shoal.open(where, shared=True, **more)


def test_a_later_package_replaces_the_server(shoal: Any, tmp_path: pathlib.Path,
                                             monkeypatch: pytest.MonkeyPatch) -> None:
    with share(shoal) as earlier:
        earlier.upsert([[1, 0]], ids=[1])
        (first,) = servers(tmp_path)
        with monkeypatch.context() as patch:
            patch.setattr(shoal._shared, "_version", lambda: [999])
            later = share(shoal)
        with later:
            second = set(servers(tmp_path)) - {first}
            assert earlier.count() == later.count() == 1
            assert len(second) == 1 and second <= set(servers(tmp_path))
