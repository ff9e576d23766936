"""Python publishes a collection and opens a publication, with no model but its own."""

from __future__ import annotations

import pathlib
import subprocess
import sys

import pytest
from python_package import ROOT
from shoald import BIN, SLOWDOWN, Shoald, scaled
from web_directory import WebDirectory

pytestmark = pytest.mark.skipif(SLOWDOWN > 1, reason="Python would need the sanitizer, too")

PROGRAM = """
import os
import pathlib
import sys
import pytest
import shoal

root, web, server = sys.argv[1:]

def letters(texts):
    return [[float(text.count(c)) + 0.01 for c in "abcdefgh"] for text in texts]

for name, embedder in [("words", False), ("own", letters)]:
    with shoal.open(embedder=embedder, local_models=False) as db:
        db.add(["The harbour opens at six.", "Bake the bread."], ids=["harbour", "bread"])
        assert db.publish(f"{root}/{name}")["points"] == 2
        expected = [(p.document, p.score) for p in db.search("bake bread")]
    for address in (f"{root}/{name}", f"{web}/{name}/", f"publication:{web}/{name}"):
        with shoal.open(address, embedder=embedder, local_models=False) as db:
            assert [(p.document, p.score) for p in db.search("bake bread")] == expected
            assert db.collections() == ["documents"] and db.count() == 2
            for collection in (db, db["other"]):
                with pytest.raises(shoal.InvalidRequest, match="can only be read"):
                    collection.add("More.")

with shoal.open(f"{web}/words", local_models=False) as db:
    assert db.search("harbour")[0].document == "harbour"
key = pathlib.Path(root).with_name("key")
key.write_text("a1" * 32)
with shoal.open(embedder=False, local_models=False) as db:
    db.add(["The safe opens at nine."], ids=["safe"])
    assert db.publish(f"{root}/secret", key_file=key)["encrypted"]
with shoal.open(f"{web}/secret", local_models=False, key_file=key) as db:
    assert db.search("safe")[0].document == "safe"
with pytest.raises(shoal.Error, match="needs the key .* key_file"):
    shoal.open(f"{web}/secret", local_models=False)
with pytest.raises(shoal.Error, match="not encrypted"):
    shoal.open(f"{web}/words", local_models=False, key_file=key)
os.environ["SHOALD_MASTER_KEY_FILE"] = str(key)
with shoal.open(key.with_name("embedded"), embedder=False, local_models=False) as db:
    db.snapshot()
    assert len(db.rotate_master_key()) == 16
assert (key.parent / "embedded/backups/index.json").read_bytes().startswith(b"SHOALEN1")
with pytest.raises(shoal.NotFound, match="no publication"):
    shoal.open(f"publication:{web}/none")
with pytest.raises(shoal.Error, match="no publication"):
    shoal.open(f"{web}/none").search("harbour")
with shoal.open(server) as db:
    with pytest.raises(shoal.InvalidRequest, match="is no address"):
        db.publish("s3:/bucket/x")
    db.create("made", dim=2)
"""


def test_python_reads_a_publication_and_a_server_stays_one(tmp_path: pathlib.Path) -> None:
    env = {"HOME": str(tmp_path), "SHOAL_LIBRARY": str(BIN.parent / "lib/libshoal-embedded.so"),
           "PYTHONPATH": str(ROOT / "python"), "PYTHONDONTWRITEBYTECODE": "1", "no_proxy": "*"}
    root = tmp_path / "www"
    with WebDirectory(root) as web, Shoald(tmp_path / "data") as server:
        subprocess.run([sys.executable, "-c", PROGRAM, root, web.url, f"http://{server.http}"],
                       env=env, check=True, timeout=scaled(120))
        assert server.ok("GET", "/collections/made/exists") == {"exists": True}
    assert sorted(path.name for path in (root / "words").iterdir()) == [
        "objects", "shoal.head", "shoal.ledger"]
