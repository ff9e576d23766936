"""Nodes whose disks hang, crawl or fail while their processes run."""

import contextlib
import time

import pytest
from machine_faults import HANGS_MS, needs_machine, on_machines
from shoald import until
from test_sick_nodes import create, write

import wire

pytestmark = needs_machine
SICK = "other nodes take over"
MARKED = "gets no new shards"  # A moment after it is sick, the catalog knows.
SHARDS = 6


def writes(node, name="c", timeout=2):
    """To every shard."""
    points = [{"id": i, "vector": [i, 1]} for i in range(100, 160)]
    status, answer = node.call("PUT", f"/collections/{name}/points?wait=true&timeout={timeout}",
                               {"points": points})
    return status == 200 and answer["result"]["status"] == "completed"


def count(node, name="c"):
    node.session.texts.clear()  # A session would make a stale replica wait.
    status, answer = node.call("POST", f"/collections/{name}/points/count?timeout=3",
                               {"exact": True})
    coverage = answer.get("coverage", {})
    is_whole = status == 200 and coverage.get("shards_asked") == coverage.get("shards_answered")
    return answer["result"]["count"] if is_whole else None


def metric(node, name):
    return sum(float(line.split()[-1]) for line in node.ok("GET", "/metrics").splitlines()
               if line.startswith(name + "{"))


def is_ready(node):
    return node.call("GET", "/readyz")[0] == 200


def held(node):
    return {n["name"]: n["shards"] for n in node.ok("GET", "/v1/cluster")["nodes"]}


@pytest.fixture
def cluster(tmp_path):
    with on_machines(tmp_path, 3) as nodes:
        create(nodes[0], "c", shard_number=SHARDS)
        write(nodes[0], "c", range(100))
        until(lambda: all(metric(n, "shoal_shard_points") == 100 for n in nodes), nodes)
        yield nodes


def test_a_node_with_a_hung_disk_stands_back_and_returns(cluster):
    a, b, c = cluster
    a.machine.set_disk(HANGS_MS)
    began = time.monotonic()
    until(lambda: writes(b), cluster)
    print(f"writes resumed after {time.monotonic() - began:.1f} s")
    until(lambda: all(("disk_failing", "a") in n.problems() for n in cluster), cluster)
    until(lambda: not is_ready(a), cluster)
    assert "disk" in str(a.call("GET", "/readyz")[1]) and is_ready(b) and is_ready(c)
    assert writes(a) and writes(c)
    assert {n["state"] for n in b.ok("GET", "/v1/cluster")["nodes"]} == {"up"}

    b.ok("POST", "/collections/c/points/delete?wait=true", {"points": list(range(50))})
    until(lambda: count(b) == count(c) == 110, cluster)
    reads = metric(a, "shoal_shard_reads_total")
    until(lambda: count(a) == 110, cluster)
    for node in cluster * 10:
        assert count(node) == 110
    assert metric(a, "shoal_shard_reads_total") == reads
    assert b.ok("POST", "/v1/snapshots")["state"] == "complete"
    assert not b.times_logged("a node failed while a snapshot was taken")  # It has not asked a.

    until(lambda: a.times_logged(MARKED), cluster)
    create(b, "one", shard_number=3, replication_factor=1)
    create(b, "three", shard_number=3)
    until(lambda: a.ok("GET", "/collections/three/exists")["exists"], cluster)
    assert writes(b, "one", 30) and writes(a, "three", 30) and held(b)["a"] == SHARDS

    a.machine.set_disk()
    until(lambda: held(b)["a"] == SHARDS + 3, cluster)
    until(lambda: is_ready(a) and not any(n.problems() for n in cluster), cluster)
    assert a.times_logged(SICK) == 1 and not b.times_logged(SICK) + c.times_logged(SICK)


def test_a_sick_node_answers_when_no_other_can(cluster):
    a, b, c = cluster
    create(a, "pairs", shard_number=3, replication_factor=2)  # The last of three would refuse.
    write(a, "pairs", range(100))
    until(lambda: c.times_logged("a replica serves") == SHARDS + 2, cluster)
    until(lambda: metric(c, "shoal_shard_points") > 100 and count(c, "pairs") == 100, cluster)
    c.machine.set_disk(HANGS_MS)
    until(lambda: c.times_logged(SICK), cluster)  # It has noticed without any write.
    reads = metric(c, "shoal_shard_reads_total")
    assert [count(c) for _ in range(10)] == [100] * 10
    assert metric(c, "shoal_shard_reads_total") == reads
    a.kill()
    until(lambda: count(c, "pairs") == 100, [c])
    b.kill()
    until(lambda: "disk" not in str(c.call("GET", "/readyz")[1]), [c])


def test_a_follower_that_lags_refuses_reads_whoever_asks(cluster):
    """A gateway of an earlier release knows of no sick disk."""
    a, _, c = cluster
    shards = [int(folder.name) for folder in (c.data / "shards").iterdir()]
    with contextlib.closing(wire.Requester(c.nng, 60)) as gateway:
        def answers():
            return [gateway.ask(wire.frame(wire.KINDS["shard_count"], [s, ""])) for s in shards]

        until(lambda: all(status == 0 for status, _ in answers()), cluster)
        c.machine.set_disk(HANGS_MS)
        until(lambda: writes(a), cluster)
        until(lambda: all(b"this replica is behind" in head for _, head in answers()), cluster)
        c.machine.set_disk()
        until(lambda: all(status == 0 for status, _ in answers()), cluster)


def test_two_slow_nodes_leave_the_lead_to_the_third_and_still_vote(cluster):
    a, b, c = cluster
    for node in a, b:
        node.machine.set_disk(1200)
    until(lambda: c.problems() >= {("disk_slow", "a"), ("disk_slow", "b")}, cluster)
    until(lambda: not is_ready(a) and not is_ready(b) and is_ready(c), cluster)
    until(lambda: writes(c, timeout=30), cluster)
    b.machine.set_disk()
    until(lambda: writes(c, timeout=1), cluster)  # No write that waits for a is so quick.


def test_a_node_whose_syncs_fail_stops_no_write(cluster):
    a, b, c = cluster
    a.machine.set_disk(fails=True)
    for node in cluster:
        until(lambda n=node: writes(n), cluster)
    until(lambda: ("disk_failing", "a") in b.problems() and not is_ready(a), cluster)
    until(lambda: a.times_logged(MARKED), cluster)
    create(c, "d", replication_factor=1)
    assert writes(c, "d", 30) and writes(a, timeout=30)
    a.kill()
    a.machine.set_disk()
    a.start()
    until(lambda: is_ready(a) and not any(n.problems() for n in cluster), cluster)
    until(lambda: count(a) == 160, cluster)


def test_nothing_flaps_when_all_disks_are_slow(tmp_path):
    with on_machines(tmp_path, 3) as nodes:
        a, b, c = nodes
        create(a, "c")
        write(a, "c", range(10))
        for node in nodes:
            node.machine.set_disk(2000)
        while not b.problems() >= {("disk_slow", n.name) for n in nodes}:
            assert writes(b, timeout=60) and all(is_ready(n) for n in nodes)
        assert writes(c, timeout=60) and all(is_ready(n) for n in nodes)
        assert not any(n.times_logged(SICK) for n in nodes)
        a.kill()  # An election ends too, though each vote takes longer than its timeout.
        until(lambda: writes(b, timeout=30), nodes[1:])


def test_a_single_server_tells_of_its_disk_and_stays_ready(tmp_path):
    with on_machines(tmp_path, 1) as (a,):
        create(a, "c")
        write(a, "c", range(10))
        a.machine.set_disk(HANGS_MS)
        assert not writes(a)
        until(lambda: a.problems() >= {("disk_failing", "a"), ("read_only", "c")}, [a])
        assert is_ready(a) and count(a) == 10
        a.machine.set_disk()
        until(lambda: not a.problems() and writes(a), [a])
