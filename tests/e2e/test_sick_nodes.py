"""Nodes of a cluster whose data directory is damaged, old, copied or of another cluster, and those
that end at a bad moment: each is healed by the others, or refused with the reason."""

from __future__ import annotations

import contextlib
import shutil
import subprocess
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import pytest
from shoald import Shoald, processes, scaled, wait_for_copies

POINTS = 400


@pytest.fixture
def cluster(tmp_path: Path) -> Iterator[list[Shoald]]:
    with processes(tmp_path, 3) as nodes:
        wait_for_copies(nodes)
        yield nodes


def create(node: Shoald, name: str, **more: Any) -> None:
    node.ok("PUT", f"/collections/{name}", {
        "vectors": {"size": 2, "distance": "Euclid"}, "shard_number": 1, **more})


def write(node: Shoald, name: str, ids: range) -> None:
    node.ok("PUT", f"/collections/{name}/points?wait=true",
            {"points": [{"id": i, "vector": [i, 1]} for i in ids]})


def assert_has(node: Shoald, name: str, points: int) -> None:
    """The first so many, at least: without a leader it may not know of the last write."""
    node.session.texts.clear()
    found = node.ok("POST", f"/collections/{name}/points/query",
                    {"query": [0, 1], "limit": points, "params": {"exact": True}})
    assert [p["id"] for p in found["points"]] == list(range(points))


def wait(nodes: list[Shoald], has_come: Callable[[], object]) -> None:
    deadline = time.monotonic() + scaled(60)
    while not has_come():
        assert time.monotonic() < deadline, "\n\n".join(n.tail() for n in nodes)
        time.sleep(0.02)  # polls the progress of other processes


def wait_for_all_copies(nodes: list[Shoald]) -> None:
    wait(nodes, lambda: not any((seen := n.ok("GET", "/v1/cluster"))["moving"]
                                or seen["short_of_copies"] for n in nodes))


def serves_anew(node: Shoald, shard: str) -> bool:
    log = node.data.with_suffix(".log").read_text()
    return f'"a replica serves" shard={shard}' in log.partition(f"/damaged/{shard}")[2]


def refusal(node: Shoald) -> str:
    """Of a process that does not start."""
    done = subprocess.run(node.command, capture_output=True, text=True, check=False,
                          timeout=scaled(60))
    assert done.returncode == 1 and "shoald ready" not in done.stdout, done
    return done.stderr


def test_a_collection_begins_though_two_of_three_nodes_had_not_opened_it(
        cluster: list[Shoald]) -> None:
    a, b, c = cluster
    for node in b, c:
        (node.data / "shards").touch()  # no shard can be made there
    with ThreadPoolExecutor() as beside:
        created = beside.submit(create, a, "c")
        wait(cluster, lambda: all(n.times_logged("shard is out of service") for n in (b, c)))
        for node in b, c:
            node.kill()
            (node.data / "shards").unlink()
        for node in b, c:
            node.start(wait=False)
        for node in b, c:
            node.wait_ready()
        created.result()
    write(a, "c", range(10))
    assert not any(n.times_logged("has lost its files") for n in cluster)
    # A replica is read while there is no leader, though nobody has read it since its start.
    b.end()
    served = b.times_logged("a replica serves")
    b.start()
    wait(cluster, lambda: b.times_logged("a replica serves") > served)
    a.kill()
    c.kill()
    assert_has(b, "c", 10)


def test_the_only_copy_of_a_shard_is_not_begun_anew(cluster: list[Shoald]) -> None:
    a, b, _ = cluster
    create(a, "c", shard_number=3, replication_factor=1)
    write(a, "c", range(30))
    b.kill()
    (b.data / "log.mdb").unlink()
    shutil.rmtree(b.data / "shards")
    for name in "d", "e":  # not with the second start either; new shards begin all the same
        b.kill()
        b.start()
        status, answer = b.call("POST", "/collections/c/points/count", {"exact": True})
        assert status >= 500 and "its files are missing" in str(answer), answer
        assert b.call("GET", "/readyz")[0] == 503
        create(b, name, shard_number=3, replication_factor=1)
        write(b, name, range(30))


def test_damaged_replicas_are_copied_from_the_others(cluster: list[Shoald]) -> None:
    a, b, c = cluster
    names = "segment", "state", "vector"
    for name in names:
        create(a, name, shoal={"seal_rows": POINTS})
        write(a, name, range(POINTS))
    wait(cluster, lambda: len(list(b.data.glob("shards/*/segments/*.mdb"))) == len(names))
    b.end()
    segment, state, vector = sorted((b.data / "shards").iterdir())
    next(segment.glob("segments/*.mdb")).write_bytes(b"cut")
    (state / "state.mdb").write_bytes(b"?" * 20000)
    flipped = next(vector.glob("segments/*.mdb"))
    point = bytes.fromhex("00809643 0000803f")  # [301, 1]
    assert point in flipped.read_bytes()
    flipped.write_bytes(flipped.read_bytes().replace(point, b"\1" + point[1:]))
    b.start()
    a.call("POST", "/v1/collections/vector/verify")  # as scrubbing would find it
    wait(cluster, lambda: all(serves_anew(b, s.name) for s in (segment, state, vector)))
    wait_for_all_copies(cluster)
    assert (b.data / "damaged" / state.name / "state.mdb").read_bytes() == b"?" * 20000
    assert (b.data / "damaged" / state.name / "collection").read_text() == "state"
    a.end()  # from now on it takes b for a majority
    for name in names:
        write(c, name, range(POINTS, POINTS + 10))
    c.kill()
    for name in names:
        assert_has(b, name, POINTS)


def test_a_node_that_returns_with_an_old_directory_is_healed(cluster: list[Shoald]) -> None:
    a, b, c = cluster
    create(a, "c")
    write(a, "c", range(10))
    old = b.data.with_name("old")
    b.end()
    shutil.copytree(b.data, old)
    write(a, "c", range(10, 20))  # others lead now, and keep doing so
    served = b.times_logged("a replica serves")
    b.start()
    wait(cluster, lambda: b.times_logged("a replica serves") == served + 1)
    b.kill()
    shutil.rmtree(b.data)
    old.rename(b.data)
    b.start()
    wait(cluster, lambda: b.times_logged("a replica serves") == served + 2)  # with no other write
    wait_for_all_copies(cluster)
    a.end()
    create(b, "d", replication_factor=1)  # its copy of the catalog counts, too
    write(c, "c", range(20, 30))
    c.kill()
    assert_has(b, "c", 20)


def test_directories_that_do_not_belong_are_refused(cluster: list[Shoald], tmp_path: Path) -> None:
    a, b, _ = cluster
    create(a, "c")
    write(a, "c", range(10))

    def joining(name: str, called: str) -> Shoald:
        return Shoald(tmp_path / name, roles="gateway,node", join=a.nng, name=called)

    with b.standing_still():
        shutil.copytree(b.data, tmp_path / "copy")
    assert f'of node "b", which runs at {b.nng}' in refusal(joining("copy", "d"))
    with Shoald(tmp_path / "single") as single:
        create(single, "other")
        write(single, "other", range(100, 110))
    assert "has shards of another cluster" in refusal(joining("single", "e"))
    with processes(tmp_path / "other", 3) as others:
        wait_for_copies(others)
        create(others[1], "theirs")
    with joining("other/b", "b") as stranger:
        stranger.session = others[1].session
        assert stranger.ok("GET", "/collections")["collections"] == [{"name": "theirs"}]
    assert (stranger.data / "catalog/catalog.mdb").exists()
    with contextlib.ExitStack() as running:
        namesake = joining("namesake", "b").start(wait=False)
        running.callback(namesake.kill)
        wait([namesake], lambda: namesake.times_logged("another node is called"))
    assert {n["name"]: n["url"] for n in a.ok("GET", "/v1/cluster")["nodes"]} == {
        n.data.name: n.nng for n in cluster}
    assert_has(b, "c", 10)
