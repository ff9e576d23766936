"""The command line publishes folders, and reads publications without a server."""

from __future__ import annotations

import json
import pathlib
import subprocess
import sys

import pytest
from hub import Hub
from published_folder import check_story, user_at, write_notes
from python_package import ROOT
from s3 import Bucket
from shoald import BIN, MODELS, SLOWDOWN, Shoald, scaled
from web_directory import WebDirectory

pytestmark = pytest.mark.skipif(not MODELS.is_dir(), reason=f"no models in {MODELS}")


def test_a_team_publishes_a_folder_and_others_ask_its_address(tmp_path: pathlib.Path) -> None:
    with WebDirectory(tmp_path / "www") as web:
        check_story(tmp_path, tmp_path / "www/notes", f"{web.url}/notes")


def test_only_the_named_files_go_and_with_the_commands_credentials(tmp_path: pathlib.Path) -> None:
    with user_at(tmp_path / "home") as user, Bucket() as bucket:
        write_notes(user)
        user.write("notes/public/tides.md", "The tide turns at noon.\n")
        user.piped("grep", "./notes", "rye")  # The folders' server now runs without credentials.
        user.env |= bucket.environment()
        user.piped("publish", "./notes/public", "s3://bucket/tides")
        everything = b"".join(bucket.objects.values())
        assert b"tide turns" in everything and b"rye" not in everything
        assert "The tide turns at noon." in user.piped("context", "s3://bucket/tides", "tide").raw
        user.piped("--url", "temporary://", "publication", "withdraw", "s3://bucket/tides")
        assert bucket.objects == {}

        user.piped("publish", "./notes", "../home/site", "--exclude", "bread.md")
        listed = user.piped("documents", "./site").raw
        assert "harbour.md" in listed and "bread.md" not in listed
        assert "can only be read" in user.shown("publish", "./site", "./copy", code=1).notes
        assert "its own" in user.shown("publish", "./notes", "./notes/", code=1).notes
        user.piped("export", "--url", f"publication:{user.home}/site", "documents", "all.jsonl")
        assert "The tide turns" in (user.home / "all.jsonl").read_text()

        user.write("site.key", "a1" * 32)
        key = ("--key-file", "site.key")
        user.piped("publish", "./notes/public", "s3://bucket/tides", *key)
        assert b"tide" not in b"".join(bucket.objects.values())
        assert "tides.md" in user.piped("documents", "s3://bucket/tides", *key).raw
        assert "at noon" in user.piped("context", "s3://bucket/tides", "tide", *key).raw
        assert "--key-file" in user.shown("search", "s3://bucket/tides", "tide", code=1).notes


def test_neither_paths_nor_originals_are_published(tmp_path: pathlib.Path) -> None:
    with user_at(tmp_path / "ada-lovelace") as user:
        user.write("notes/tides.html", "<p>The tide turns at noon.</p><!-- a private remark -->")
        (user.home / "notes/f\udce4hre.txt").write_text("The ferry leaves at nine.")
        user.piped("search", "./notes", "tide")
        for _ in range(2):
            report = json.loads(user.piped("publish", "./notes", "./site", "--json").raw)
            files = [path for path in (user.home / "site").rglob("*") if path.is_file()]
            everything = b"".join(path.read_bytes() for path in files)
            assert b"tide turns" in everything and b"ferry leaves" in everything
            assert b"lovelace" not in everything and b"private remark" not in everything
            assert "file://" in user.piped("search", "./notes", "tide", "--json").raw
        assert report["points"] == 2 and report["sent_objects"] == 1
        assert user.piped("folders").raw.count("for publishing") == 1
        (tmp_path / "other.txt").write_text("Other words.")
        both = user.shown("publish", "./notes", "../other.txt", "./site", code=1)
        assert "would show your home directory" in both.notes


@pytest.mark.skipif(SLOWDOWN > 1, reason="Python would need the sanitizer, too")
def test_python_publishes_a_folder(tmp_path: pathlib.Path) -> None:
    program = """if True:
        import shoal
        with shoal.open_folder("notes", exclude="bread.md") as folder:
            assert folder.publish("site", grace=0)["points"] == 1
            open("site.key", "w").write("a1" * 32)
            assert folder.publish("secret", key_file="site.key")["encrypted"]
        with shoal.open("site") as db:
            assert "six in the morning" in db.ask("When does the harbour open?").text"""
    with user_at(tmp_path / "home") as user:
        write_notes(user)
        env = {"SHOAL_LIBRARY": str(BIN.parent / "lib/libshoal-embedded.so"),
               "PYTHONPATH": str(ROOT / "python"), "PYTHONDONTWRITEBYTECODE": "1", **user.env}
        subprocess.run([sys.executable, "-c", program], cwd=user.home, env=env, check=True,
                       timeout=scaled(120))


def test_passages_without_vectors_are_found_by_their_words(tmp_path: pathlib.Path) -> None:
    with user_at(tmp_path / "home", SHOALD_MODELS="off") as user:
        write_notes(user)
        assert "2 passages have no vectors" in user.piped("publish", "./notes", "./site",
                                                          "--force").notes
        assert "rye bread" in user.piped("search", "./site", "rye").raw


def test_a_publication_makes_its_reader_fetch_no_model(tmp_path: pathlib.Path) -> None:
    site = tmp_path / "site"
    with Shoald(tmp_path / "data", args=[f"--publication-roots={site}"]) as server:
        server.ok("PUT", "/collections/c", {"vectors": {"size": 2, "distance": "Dot"},
                                            "embedder": "someone/unknown"})
        server.ok("PUT", "/collections/c/points?wait=true", {"points": [
            {"id": 1, "vector": [1, 0], "payload": {"document": "a", "text": "Words."}}]})
        server.ok("POST", "/v1/collections/c/publish", {"address": str(site)})
        with Hub({}) as hub, user_at(tmp_path / "home") as user:
            user.env |= {"HF_ENDPOINT": hub.url, "HF_HUB_OFFLINE": "0"}
            assert "someone/unknown" in user.shown("search", str(site), "words", code=1).notes
            assert hub.asked == []
            found = user.piped("search", str(site), "--vector", "1,0", "--json").raw
            assert "Words." in json.dumps(json.loads(found))
            told = user.shown("ask", f"http://{server.http}", "Why?", code=1).notes
            assert "no publication" in told and "--url" in told
