"""`ingest --sync` takes a new, empty folder for a disk that is not mounted."""

from pathlib import Path

from machines import cli
from provider import Provider
from shoald import Shoald


def test_its_documents_are_removed_only_with_allow_empty(tmp_path: Path) -> None:
    disk = tmp_path / "disk"
    disk.mkdir()
    (disk / "b.txt").write_text("Apples.")
    with Provider() as provider, Shoald(
        tmp_path / "data", args=["--provider", f"{provider.url},embedder=word-embed"]
    ) as server:
        cli(server, "ingest", "c", str(disk))
        disk.rename(tmp_path / "away")
        disk.mkdir()
        cli(server, "--sync", "ingest", "c", str(disk), code=1)
        assert "b.txt" in str(server.ok("GET", "/v1/collections/c/documents"))
        cli(server, "--sync", "--allow-empty", "ingest", "c", str(disk))
        assert "b.txt" not in str(server.ok("GET", "/v1/collections/c/documents"))
