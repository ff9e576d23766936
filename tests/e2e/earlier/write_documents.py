"""Writes what test_earlier_documents.py opens, by the programs of an earlier commit:

    SHOAL_BIN_DIR=BUILD/bin PYTHONPATH=tests/e2e python tests/e2e/earlier/write_documents.py COMMIT

The outcome is earlier/documents/COMMIT.tar.xz:

    notes/        a folder with Markdown, a table and a PDF file
    index/        the index that `shoal search` has made of that folder, up to 0.3.0. Later
                  releases have one index for all folders, which write_features.py keeps
    data/         the data directory of a server that was killed. "docs" has the same files with
                  their originals; "lists" and "graph" have indexes with sketches
    store/        a backup of that server
    answers.json  what that server answered: [method, path, body, result]
"""

import json
import pathlib
import random
import subprocess
import sys
import tempfile

from shoald import ALL_ROLES, BIN, MODELS, Shoald
from test_files import pdf
from write import HERE, pack

FILES = {
    "harbour.md": b"# Harbour\n\nThe harbour opens at six.\n\n## Mooring\n\n1. Call the warden.\n"
                  b"2. Tie up at the east pontoon.\n\n```\nradio --channel 12\n```\n",
    "fees.csv": b"boat,metres,fee\nGull,8,120\nTern,11,180\nSkua,14,260\n",
    "lease.pdf": pdf(["The rent is 640 euros each month."], ["Pets are allowed in the cabin."]),
    "erased.md": b"The old crane lifts nine tonnes.\n",
}
INDEXED = {"lists": (64, 2100, {}), "graph": (256, 300, {"index": "hnsw", "codec": "rabitq4"})}


def fill(server, notes):
    server.wait_models()
    server.ok("PUT", "/v1/collections/docs", {"shard_number": 2})
    subprocess.run([BIN / "shoal", "--url", server.nng.replace("tcp:", "shoal:"), "ingest",
                    "--keep-originals", "docs", "notes"], cwd=notes.parent, check=True)
    server.ok("POST", "/v1/collections/docs/documents/delete", {"documents": ["notes/erased.md"]})
    draw = random.Random(1)
    for name, (size, count, settings) in INDEXED.items():
        server.ok("PUT", f"/collections/{name}",
                  {"vectors": {"size": size, "distance": "Euclid"}, "shoal": settings})
        server.ok("PUT", f"/collections/{name}/points?wait=true", {"points": [
            {"id": i, "vector": draw.choices(range(2), k=size)} for i in range(count)]})
        server.ok("POST", f"/v1/collections/{name}/optimize")


def requests():
    yield "GET", "/v1/collections/docs/documents", None
    yield "POST", "/collections/docs/points/scroll", {"limit": 100, "with_vector": True}
    for word in "pontoon", "skua", "pets", "crane":
        yield "POST", "/collections/docs/points/scroll", {
            "with_payload": False, "filter": {"must": [{"key": "text", "match": {"text": word}}]}}
    for name in INDEXED:
        yield "POST", f"/collections/{name}/points/count", {"exact": True}


def write_index(folder):
    subprocess.run([BIN / "shoal", "search", folder / "notes", "harbour"], check=True,
                   env={"HOME": folder, "SHOALD_MODELS": str(MODELS)})
    [index] = folder.glob(".local/share/shoal/folders/*")
    index.rename(folder / "index")
    for of_that_run in "log", "key", "ready":
        (folder / "index" / of_that_run).unlink()


def main(commit):
    with tempfile.TemporaryDirectory() as made:
        folder = pathlib.Path(made)
        notes = folder / "notes"
        notes.mkdir()
        for name, content in FILES.items():
            (notes / name).write_bytes(content)
        server = Shoald(folder / "data", roles=ALL_ROLES, kinds=["embedder"],
                        args=["--backup-to", folder / "store"]).start()
        try:
            fill(server, notes)
            answers = [[*request, server.ok(*request)] for request in requests()]
            server.ok("POST", "/v1/snapshots")
        finally:
            server.kill()
        (folder / "answers.json").write_text(json.dumps(answers))

        (notes / "erased.md").unlink()
        names = ["notes", "data", "store", "answers.json"]
        if commit == "49a14de":
            write_index(folder)
            names.append("index")
        (HERE / "documents").mkdir(exist_ok=True)
        pack(folder, names, HERE / "documents" / f"{commit}.tar.xz")


if __name__ == "__main__":
    main(sys.argv[1])
