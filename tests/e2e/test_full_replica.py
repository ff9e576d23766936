"""Three replicas, of which one has a small disk that fills up: the other two go on, it is named and
not read, and it catches up when there is room."""

import contextlib
import os
import subprocess

import pytest
from shoald import Shoald, wait_for_copies
from test_full_disk import ballast, is_full
from test_sick_nodes import create, wait

DISK_MIB = 700  # more than a node wants to have free
SHARDS = 3
BATCH = 12
POINTS = "/collections/c/points"


@pytest.fixture
def cluster(tmp_path):
    with contextlib.ExitStack() as running:
        nodes = []
        for name in "abc":
            data = tmp_path / name
            data.mkdir()
            mount = subprocess.run(
                ["mount", "-t", "tmpfs", "-o", f"size={DISK_MIB}m", "shoal-test", data],
                capture_output=True, text=True, check=False)
            if mount.returncode != 0:
                pytest.skip(f"a small file system cannot be mounted here: {mount.stderr.strip()}")
            running.callback(subprocess.run, ["umount", "--lazy", data], check=True)
            joins = {"roles": "gateway,node", "join": nodes[0].nng} if nodes else {}
            nodes.append(running.enter_context(Shoald(data, name=name, **joins)))
        wait_for_copies(nodes)
        create(nodes[0], "c", shard_number=SHARDS)
        yield nodes


class Writer:
    def __init__(self):
        self.written = 0

    def write(self, node):
        answer = node.call("PUT", f"{POINTS}?wait=true&timeout=3", {"points": [
            {"id": i, "vector": [i, 1], "payload": {"text": os.urandom(20_000).hex()}}
            for i in range(self.written, self.written + BATCH)]})
        self.written += BATCH * (answer[0] == 200)
        return answer


def states(node):
    return [n["state"] for n in node.ok("GET", "/v1/cluster")["nodes"]]


def count(node):
    """As a client that has written nothing."""
    node.session.texts.clear()
    return node.ok("POST", f"{POINTS}/count", {"exact": True})["count"]


def test_one_full_disk_stops_no_write(cluster):
    a, b, c = cluster  # a leads the catalog, and at least one shard
    writer = Writer()
    assert writer.write(a)[0] == 200
    filler = ballast(a.data)
    wait(cluster, lambda: states(b) == ["full", "up", "up"])
    assert a.times_logged("this node is short of room") == 1
    wait(cluster, lambda: writer.write(b)[0] == 200)  # the lead is handed over
    for _ in range(60):  # more than its reserve holds
        assert writer.write(b)[0] == 200
    wait(cluster, lambda: count(a) == writer.written)  # though nothing was written through it
    for node in cluster:
        assert writer.write(node)[0] == 200
    create(a, "d", replication_factor=2)
    filler.unlink()
    wait(cluster, lambda: states(b) == ["up"] * 3)
    c.kill()  # from now on it takes a for a majority
    wait(cluster, lambda: writer.write(a)[0] == 200)
    wait(cluster, lambda: count(a) == writer.written)


def test_two_full_disks_refuse_what_grows_and_take_deletes(cluster):
    a, b, c = cluster
    writer = Writer()
    assert writer.write(a)[0] == 200
    fillers = [ballast(node.data) for node in (b, c)]
    for filler in fillers:
        os.truncate(filler, filler.stat().st_size - (2 << 20))
    wait(cluster, lambda: states(a) == ["up", "full", "full"])

    def is_refused(node):
        """While the lead moves, and while a majority has room for it, a write is still taken."""
        status, answer = writer.write(node)
        return status == 507 and "make room" in is_full(status, answer)

    for node in cluster:
        wait(cluster, lambda node=node: is_refused(node))
    before = count(a)
    # A build may take the last of a disk for a moment, and the log then has no room even for this.
    deletion = {"points": list(range(BATCH))}
    wait(cluster, lambda: a.call("POST", f"{POINTS}/delete?wait=true", deletion)[0] == 200)
    assert count(a) == before - BATCH
    fillers[0].unlink()
    wait(cluster, lambda: writer.write(c)[0] == 200)
