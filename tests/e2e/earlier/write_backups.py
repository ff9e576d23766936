"""Writes the store that test_backups_lost.py restores from, by the programs of an earlier commit:

    SHOAL_BIN_DIR=BUILD/bin PYTHONPATH=tests/e2e python tests/e2e/earlier/write_backups.py COMMIT

The outcome is earlier/backups/COMMIT.tar.xz:

    store/  two scheduled backups of "books" (points 0 to 49) and "notes" (0 to 4)
    data/   the data directory of the server that made them
"""

import pathlib
import sys
import tarfile
import tempfile
import time

from shoald import Shoald


def main(commit: str) -> None:
    with tempfile.TemporaryDirectory() as name:
        folder = pathlib.Path(name)
        with Shoald(folder / "data") as server:
            for collection, count in (("books", 50), ("notes", 5)):
                server.ok("PUT", f"/collections/{collection}",
                          {"vectors": {"size": 2, "distance": "Dot"}})
                server.ok("PUT", f"/collections/{collection}/points?wait=true", {"points": [
                    {"id": i, "vector": [i, 1], "payload": {"n": i}} for i in range(count)]})
        options = ["--backup-to", folder / "store", "--backup-every", "2s"]
        with Shoald(folder / "data", args=options) as server:
            while sum(b["whole"] for b in server.ok("GET", "/v1/snapshots")) < 2:
                time.sleep(0.05)
        for needless in [*folder.rglob("*-lock"), *folder.rglob("*reserve")]:
            needless.unlink()
        place = pathlib.Path(__file__).parent / "backups"
        place.mkdir(exist_ok=True)
        with tarfile.open(place / f"{commit}.tar.xz", "w:xz", preset=9) as archive:
            archive.add(folder / "store", "store")
            archive.add(folder / "data", "data")


if __name__ == "__main__":
    main(sys.argv[1])
