"""Every way in reports a guessed encoding, and takes the right one from the user."""

import base64
import os
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from followed import Followed, options
from provider import Provider
from shoald import BIN, Shoald, scaled
from stores import shoal

ROOT = Path(__file__).parents[2]
TEXT = "Die Gebühr für größere Boote beträgt zwölf Euro."
DOS = TEXT.encode("cp850")


@pytest.fixture(scope="module")
def top(tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("encodings")
    (folder / "files").mkdir()
    (folder / "files/dos.txt").write_bytes(DOS)
    (folder / "files/utf8.txt").write_text(TEXT)
    return folder


@pytest.fixture(scope="module")
def server(top: Path) -> Iterator[Shoald]:
    with Provider() as provider, Shoald(top / "data", args=options(provider, top / "files")) as s:
        yield s


@pytest.fixture
def c(server: Shoald) -> Iterator[Followed]:
    followed = Followed(server, "c").create()
    yield followed
    followed.ok("DELETE", "/collections/c")


def texts(c: Followed) -> set[str]:
    points = c.ok("POST", "/collections/c/points/scroll?consistency=majority", {})["points"]
    return {point["payload"]["text"] for point in points}


def dos(c: Followed) -> Any:
    return next(d for d in c.ok("POST", "documents/list", {})["documents"] if "dos" in d["id"])


def test_ingest_reads_a_guessed_file_again_and_keeps_the_result(c: Followed, top: Path) -> None:
    def ingest(*more: str) -> str:
        code, said = shoal(c.server, "ingest", "c", top / "files", *more)
        assert code == 0, said
        return str(said)

    assert "--encoding" in ingest()
    assert " guessed=" in dos(c)["reader"] and "guessed to be" in dos(c)["warnings"][0]
    assert "1 unchanged" in ingest("--encoding", "CP850")
    assert texts(c) == {TEXT} and not dos(c).get("warnings")
    assert dos(c)["reader"].endswith(" encoding=cp850")
    assert "2 unchanged" in ingest("--encoding", "CP850") and "2 unchanged" in ingest()
    assert "1 unchanged" in ingest("--encoding", "macintosh") and texts(c) != {TEXT}
    code, said = shoal(c.server, "ingest", "c", top / "files", "--encoding", "klingon")
    assert code != 0 and "encoding: give a name" in said


def test_a_request_names_the_encoding(c: Followed) -> None:
    def put(**more: str) -> Any:
        file = {"id": "dos.txt", "data": base64.b64encode(DOS).decode(), **more}
        return c.call("PUT", "documents", {"documents": [file]})

    assert "guessed to be" in put()[1]["result"]["documents"][0]["warnings"][0]
    assert put(encoding="cp850")[0] == 200 and texts(c) == {TEXT}
    assert put(encoding="klingon")[0] == 400


def test_a_source_names_the_encoding(c: Followed, top: Path) -> None:
    c.put(top / "files")
    c.sync()
    assert " guessed=" in dos(c)["reader"]
    words = ["source", "add", "c", top / "files", "--name=s", "--encoding=cp850"]
    code, said = shoal(c.server, *words)
    assert code == 0, said
    c.sync()
    assert texts(c) == {TEXT}
    wrong = {"address": str(top / "files"), "encoding": "klingon"}
    assert c.call("PUT", "sources/s", wrong)[0] == 400


def test_python_names_the_encoding(c: Followed, top: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("SHOAL_LIBRARY", str(BIN.parent / "lib/libshoal-embedded.so"))
    monkeypatch.syspath_prepend(ROOT / "python")
    with __import__("shoal").open(f"http://{c.server.http}") as db:
        db["c"].ingest(top / "files", encoding="cp850")
        assert texts(c) == {TEXT}
        db["c"].delete(all=True)
        db["c"].mirror("set", top / "files", encoding="cp850")
        db["c"].upload(DOS, id="one.txt", encoding="cp850")
        db["c"].add([DOS], ids=["two.txt"], encoding="cp850")
    assert texts(c) == {TEXT} and len(c.ids()) == 4


def test_config_changes_a_file_of_windows(tmp_path: Path) -> None:
    def config(*words: str) -> subprocess.CompletedProcess[str]:
        env = os.environ | {"SHOAL_SETTINGS": str(file), "XDG_DATA_HOME": str(tmp_path)}
        return subprocess.run([BIN / "shoal", "config", *words], env=env, capture_output=True,
                              text=True, timeout=scaled(30), check=False)

    file = tmp_path / "settings"
    file.write_text('data-home = "/srv/Büro #2"\r\n', "utf-16")
    assert "data-home = /srv/Büro #2\n" in config().stdout
    assert config("set", "models", "off").returncode == 0
    assert file.read_text() == 'data-home = "/srv/Büro #2"\nmodels = off\n'
    assert "without quotes" in config("set", "embedder", '"x"').stderr
