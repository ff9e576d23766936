"""Kernels for ARM have pages of 16 or 64 KiB, and LMDB takes its page size from them. Points are
stored with a small payload, and get their text in a second pass."""

import json
import random
import subprocess
from pathlib import Path

import pytest
from machine_faults import LIBRARY, needs_machine
from shoald import Shoald

STOPPED = Path(__file__).parent / "earlier/stopped"
POINTS, BATCH = 4000, 100


def with_pages(size):
    library = LIBRARY.with_name("test_page_size.so").resolve()
    return {"LD_PRELOAD": str(library), "TEST_PAGE_BYTES": str(size)}


def load(server):
    """Returns the length of each text that was sent, up to the first write that fails."""
    server.ok("PUT", "/collections/c",
              {"vectors": {"size": 2, "distance": "Dot"}, "shard_number": 1})
    rand, lengths = random.Random(1), [0] * POINTS
    for shortest, longest in (0, 0), (200, 4000):
        for first in range(0, POINTS, BATCH):
            ids = range(first, first + BATCH)
            lengths[first:first + BATCH] = [rand.randint(shortest, longest) for _ in ids]
            points = [{"id": i, "vector": [i, 1], "payload": {"t": "x" * lengths[i]}} for i in ids]
            if server.call("PUT", "/collections/c/points?wait=true", {"points": points})[0] != 200:
                return lengths
    return lengths


def check(server, lengths):
    points = server.ok("POST", "/collections/c/points/scroll", {"limit": POINTS})["points"]
    assert [len(point["payload"]["t"]) for point in points] == lengths
    server.ok("POST", "/v1/collections/c/verify")
    server.ok("POST", "/collections/c/points/delete?wait=true", {"points": [0]})
    assert server.ok("GET", "/v1/status")["problems"] == []


@needs_machine
@pytest.mark.parametrize("size", [16384, 65536])
def test_points_get_long_texts(tmp_path, size):
    server = Shoald(tmp_path / "data", env=with_pages(size))
    with server:
        lengths = load(server)
        assert all(lengths)
    with server:
        check(server, lengths)


def test_a_shard_that_a_release_stopped_opens_with_the_write_that_stopped_it(tmp_path):
    """earlier/write_stopped.py has made it."""
    subprocess.run(["tar", "-xf", STOPPED / "0814e0a.tar.xz", "--no-same-owner", "-C", tmp_path],
                   check=True)
    with Shoald(tmp_path / "data") as server:
        check(server, json.loads((tmp_path / "lengths.json").read_text()))
