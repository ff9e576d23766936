"""A cluster is upgraded one process at a time, as docs/upgrade.md says, while clients write and
read. SHOAL_EARLIER_SHOALD names the program of an earlier commit. Without it the cluster begins
with this build, and its processes are only restarted."""

from __future__ import annotations

import contextlib
import os
import time
from pathlib import Path

from shoald import BIN, Shoald, scaled, wait_for_copies

EARLIER = os.environ.get("SHOAL_EARLIER_SHOALD", str(BIN / "shoald"))
BATCH = 20


def earlier(node: Shoald) -> Shoald:
    node.command[0] = EARLIER
    return node


def write_and_read(nodes: list[Shoald], names: list[str], points: dict[str, int]) -> None:
    """Through each process, and what one has written through the next."""
    for name in names:
        for writer, reader in zip(nodes, [*nodes[1:], nodes[0]]):
            first = points.get(name, 0)
            points[name] = first + BATCH
            writer.ok("PUT", f"/collections/{name}/points?wait=true", {
                "points": [{"id": i, "vector": [i, 1]} for i in range(first, points[name])]})
            found = reader.ok("POST", f"/collections/{name}/points/query?consistency=majority",
                              {"query": [0, 1], "limit": 1000, "params": {"exact": True}})
            assert [p["id"] for p in found["points"]] == list(range(points[name]))
            assert reader.ok("GET", f"/collections/{name}")["status"] != "red"


def wait_still(node: Shoald) -> None:
    deadline = time.monotonic() + scaled(60)
    while (seen := node.ok("GET", "/v1/cluster"))["moving"] or seen["short_of_copies"]:
        assert time.monotonic() < deadline, (seen, node.tail())
        time.sleep(0.05)  # polls the progress of other processes


def test_processes_of_two_versions_work_together(tmp_path: Path) -> None:
    points: dict[str, int] = {}
    with contextlib.ExitStack() as running:
        first = running.enter_context(earlier(Shoald(tmp_path / "a", name="a")))
        nodes = [first, *(running.enter_context(earlier(Shoald(
            tmp_path / name, roles="gateway,node", join=first.nng, name=name))) for name in "bc")]
        wait_for_copies(nodes)
        for node in reversed(nodes):
            # Its shards begin on processes of both versions, and are copied between them.
            name = f"before-{node.data.name}"
            node.ok("PUT", f"/collections/{name}", {"vectors": {"size": 2, "distance": "Euclid"},
                                                    "shard_number": 3, "replication_factor": 1})
            write_and_read(nodes, [name], points)
            node.ok("PATCH", f"/collections/{name}", {"params": {"replication_factor": 3}})
            wait_still(node)
            node.end()
            write_and_read([n for n in nodes if n is not node], list(points), points)
            node.command[0] = str(BIN / "shoald")
            node.start()
            write_and_read(nodes, list(points), points)
