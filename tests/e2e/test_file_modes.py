"""Other users of the machine can read nothing of what a server or the embedded library stores."""

import os
import subprocess

import pytest
from shoald import BIN, Shoald, scaled


@pytest.fixture(autouse=True)
def open_umask():
    before = os.umask(0)
    yield
    os.umask(before)


def mode(path):
    return path.stat().st_mode & 0o7777


def server_in(folder):
    given = ["--backup-to", folder / "backups", "--audit-log", folder / "audit",
             "--request-log", folder / "requests"]
    return Shoald(folder / "data", args=given)


def test_all_that_a_server_writes_is_private(tmp_path):
    with server_in(tmp_path) as server:
        server.ok("PUT", "/collections/c", {"vectors": {"size": 1, "distance": "Dot"}})
        server.ok("PUT", "/collections/c/points?wait=true", {"points": [{"id": 1, "vector": [1]}]})
        server.ok("POST", "/v1/collections/c/optimize")
        server.ok("POST", "/collections/c/snapshots")
        server.ok("POST", "/v1/snapshots")
    tops = [tmp_path / name for name in ("data", "backups", "audit", "requests")]
    assert [mode(top) for top in tops] == [0o700, 0o700, 0o600, 0o600]
    below = [path for top in tops[:2] for path in top.rglob("*")]
    assert len(below) > 10
    assert [path for path in below if mode(path) & 0o077] == []
    for top in tops:  # as earlier versions left them
        top.chmod(0o755 if top.is_dir() else 0o644)
    with server_in(tmp_path):
        assert [mode(top) for top in tops] == [0o700, 0o700, 0o600, 0o600]


@pytest.mark.parametrize(("before", "after"), [
    (None, 0o700), (0o755, 0o700), (0o750, 0o750), (0o1777, 0o1777)])
def test_the_embedded_library_closes_a_directory_unless_it_is_shared_on_purpose(tmp_path, before,
                                                                               after):
    data = tmp_path / "data"
    if before is not None:
        data.mkdir()
        data.chmod(before)
    subprocess.run([BIN / "shoal", "--url", f"file://{data}", "collection", "create", "c", "--dim",
                    "2"], check=True, timeout=scaled(60))
    assert mode(data) == after
    assert [path for path in data.iterdir() if mode(path) & 0o007] == []
