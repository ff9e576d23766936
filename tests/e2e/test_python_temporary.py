"""`shoal.open()` without a path: a database of its own for each call, which leaves nothing."""

import asyncio
import gc
import os
import signal
import subprocess
import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import pytest
from python_package import ROOT
from shoald import BIN, SLOWDOWN, rounds, scaled

pytestmark = pytest.mark.skipif(SLOWDOWN > 1, reason="Python would need the sanitizer, too")

LIBRARY = str(BIN.parent / "lib/libshoal-embedded.so")
OPENED = "import os, sys, shoal\ndb = shoal.open()\ndb['v'].upsert([[1, 0]], ids=[1])\n"


@pytest.fixture
def place(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    (tmp_path / "tmp").mkdir()
    monkeypatch.setenv("TMPDIR", str(tmp_path / "tmp"))
    monkeypatch.setenv("SHOAL_LIBRARY", LIBRARY)
    monkeypatch.setenv("PYTHONPATH", str(ROOT / "python"))
    return tmp_path / "tmp"


@pytest.fixture
def shoal(place: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Any]:
    monkeypatch.syspath_prepend(ROOT / "python")
    import shoal.aio

    yield shoal
    assert os.listdir(place) == []


def start(program: str) -> subprocess.Popen[str]:
    command = [sys.executable, "-c", OPENED + program]
    return subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)


def run(program: str) -> str:
    with start(program) as process:
        printed = process.communicate(timeout=scaled(60))[0]
    assert process.returncode == 0
    return printed


def test_each_is_a_database_of_its_own(shoal: Any, place: Path) -> None:
    with shoal.open() as one, shoal.open() as other:
        one["v"].upsert([[1, 0]], ids=[1])
        assert (one.collections(), other.collections()) == (["v"], [])
        assert [path.stat().st_mode & 0o777 for path in place.iterdir()] == [0o700] * 2
        other.close()
        assert len(os.listdir(place)) == 1
        one.snapshot()
        one["v"].delete([1])
        one.restore()
        assert one["v"].nearest([1, 0])[0].id == 1


def test_a_start_never_loses_to_itself(shoal: Any, capfd: pytest.CaptureFixture[str]) -> None:
    """The catalog and the node both raise the version of a new cluster. The loser used to warn, and
    to pause for half a second."""
    with ThreadPoolExecutor(4) as threads:
        list(threads.map(lambda _: shoal.open().close(), range(rounds(40, 1000))))
    assert capfd.readouterr().err == ""


def test_only_a_directory_sets_space_aside(shoal: Any, place: Path, tmp_path: Path) -> None:
    with shoal.open() as brief, shoal.open(tmp_path / "data") as lasting:
        for db in brief, lasting:
            db["v"].upsert([[1, 0]])
        assert (tmp_path / "data/log.mdb-reserve").exists()
        assert [path.name for path in place.glob("*/log.mdb*")].count("log.mdb") == 1
        assert not list(place.glob("*/*reserve"))


def test_it_goes_with_the_last_reference(shoal: Any, place: Path) -> None:
    points = shoal.open()["v"]
    gc.collect()
    points.upsert([[1, 0]])
    assert len(os.listdir(place)) == 1
    del points
    gc.collect()
    assert os.listdir(place) == []


def test_asyncio_has_it_too(shoal: Any) -> None:
    async def count() -> int:
        async with await shoal.aio.open() as db:
            await db["v"].upsert([[1, 0]])
            return int(await db["v"].count())

    assert asyncio.run(count()) == 1


def test_what_cannot_be_meant_is_refused(shoal: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    with pytest.raises(shoal.InvalidRequest, match="leave the argument out"):
        shoal.open(None)
    with pytest.raises(shoal.InvalidRequest, match="cannot be shared"):
        shoal.open(shared=True)
    with pytest.raises(shoal.InvalidRequest, match="local models are off"):
        shoal.open(local_models=False, model="some")
    monkeypatch.setenv("TMPDIR", "/nowhere")
    with pytest.raises(shoal.Error, match="TMPDIR"):
        shoal.open()


@pytest.mark.parametrize("end", ["", "db._connection.__enter__()"], ids=["idle", "in a call"])
def test_it_goes_at_the_exit(place: Path, end: str) -> None:
    assert run(f"print(len(os.listdir({str(place)!r})))\n{end}") == "1\n"
    assert os.listdir(place) == []


def test_the_import_leaves_the_environment_as_it_was(place: Path) -> None:
    name = "OPENBLAS_THREAD_TIMEOUT"
    assert run(f"os.system('printenv {name}')").strip() == os.environ.get(name, "")


FORK = """
if os.fork() == 0:
    try:
        db['v'].count()
    except shoal.InvalidRequest as error:
        print('belongs to the process' in str(error), flush=True)
    db.close()
    print(shoal.open().collections(), flush=True)
    sys.exit()
os.wait()
db['v'].upsert([[0, 1]], ids=[2])
print(db['v'].count(), len(os.listdir(os.environ['TMPDIR'])))
"""


def test_a_forked_process_leaves_it_to_its_parent(place: Path) -> None:
    assert run(FORK).splitlines() == ["True", "[]", "2 1"]
    assert os.listdir(place) == []


def test_the_next_process_removes_what_a_killed_one_has_left(place: Path, tmp_path: Path) -> None:
    wait = "print(flush=True)\ninput()\nprint(db['v'].upsert([[0, 1]], ids=[2]))"
    with start(wait) as living, start(wait) as killed:
        assert living.stdout is not None and killed.stdout is not None
        assert living.stdout.readline() == killed.stdout.readline() == "\n"
        killed.send_signal(signal.SIGKILL)
        killed.wait()
        assert len(os.listdir(place)) == 2
        (tmp_path / "kept").write_text("")
        (place / "shoal-temporary-linked").symlink_to(tmp_path)
        (place / "shoal-temporary-notes").mkdir()
        run("")
        assert len(os.listdir(place)) == 3
        assert living.communicate("\n", timeout=scaled(60))[0] == "[2]\n"
    assert sorted(os.listdir(place)) == ["shoal-temporary-linked", "shoal-temporary-notes"]
    assert (tmp_path / "kept").exists()
