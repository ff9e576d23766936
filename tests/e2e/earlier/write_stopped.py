"""Writes the stopped shard that test_large_pages.py opens, by a release up to 0.6.0:

    SHOAL_BIN_DIR=BUILD/bin PYTHONPATH=tests/e2e python tests/e2e/earlier/write_stopped.py COMMIT

The outcome is earlier/stopped/COMMIT.tar.xz:

    data/         the data directory after the write that stopped the shard, and a restart
    lengths.json  the length of each point's text, with that write
"""

import json
import pathlib
import sys
import tempfile

from shoald import Shoald, until
from test_large_pages import STOPPED, load, with_pages
from write import pack


def main(commit: str) -> None:
    with tempfile.TemporaryDirectory() as name:
        folder = pathlib.Path(name)
        server = Shoald(folder / "data", env=with_pages(65536))
        with server:
            lengths = load(server)
        failures = server.times_logged("MDB_PAGE_FULL")
        assert failures > 0
        with server:
            until(lambda: server.call("POST", "/collections/c/points/count", {})[0] != 200)
        (folder / "lengths.json").write_text(json.dumps(lengths))
        STOPPED.mkdir(exist_ok=True)
        pack(folder, ["data", "lengths.json"], STOPPED / f"{commit}.tar.xz")


if __name__ == "__main__":
    main(sys.argv[1])
