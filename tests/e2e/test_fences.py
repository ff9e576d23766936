"""A drop is complete only when no node can acknowledge a write to the old collection. Each side of
a partition is tested while the other one is paused."""

import contextlib
import time
from collections.abc import Iterator
from pathlib import Path

from machines import create, put, turns
from shoald import Shoald, processes, until

LEASE_SECONDS = 10


@contextlib.contextmanager
def paused(nodes: list[Shoald]) -> Iterator[None]:
    with contextlib.ExitStack() as stack:
        for node in nodes:
            stack.enter_context(node.standing_still())
        yield


def holders(nodes: list[Shoald], name: str) -> list[Shoald]:
    until(lambda: all(put(node, name, [0]) for node in nodes), nodes)
    return [n for n in nodes if n.ok("GET", f"/collections/{name}/cluster")["local_shards"]]


def test_a_drop_waits_for_a_lease_or_a_majority(tmp_path: Path) -> None:
    with processes(tmp_path, 5) as nodes:
        until(lambda: all(n["has_catalog"] for n in nodes[0].ok("GET", "/v1/cluster")["nodes"]),
              nodes)
        singles = [f"single{i}" for i in range(5)]
        for name, replicas in [*((name, 1) for name in singles), ("pair", 2), ("all", 5)]:
            create(nodes[0], name, shard_number=1, replication_factor=replicas)
        apart = holders(nodes, "pair")
        others = [node for node in nodes if node not in apart]
        names = {holders(nodes, name)[0]: name for name in singles}
        single, replaced = (names[node] for node in apart)
        gateway = others[0]
        gateway.ok("POST", f"/collections/{replaced}/snapshots")
        snapshot = {"location": next(gateway.data.glob("snapshots/*/*.snapshot")).as_uri()}

        with paused(others):
            until(lambda: apart[0].call("GET", "/readyz")[0] == 503, apart)
            for node in apart:
                status, answer = node.call("PUT", f"/collections/{single}/points",
                                           {"points": [{"id": 1, "vector": [1, 1]}]})
                assert status == 503 and "only replica" in str(answer), answer
            until(lambda: put(apart[0], "pair", [1]), apart)
        until(lambda: put(gateway, single, [2]), nodes)
        assert set(until(lambda: turns(gateway, single), nodes)) == {0, 2}

        def waits(method: str, path: str, body: object = None) -> bool:
            status, answer = gateway.call(method, f"/collections/{path}?timeout=2", body)
            assert status != 200, (path, answer)
            return "may still take writes" in str(answer)

        with paused(apart):
            until(lambda: gateway.call("DELETE", "/collections/all")[0] == 200, others)
            until(lambda: waits("DELETE", "pair"), others)
            until(lambda: waits("PUT", f"{replaced}/snapshots/recover", snapshot), others)
            begun = time.monotonic()
            gateway.ok("DELETE", f"/collections/{single}")
            assert time.monotonic() - begun >= LEASE_SECONDS
            until(lambda: waits("DELETE", "pair") and waits("PUT", "pair", {}), others)
        create(gateway, "pair")
