"""A replica that hears no other stops answering reads, unless it must have every write. The loss
of one node is no such case, and fails no search."""

import time

import pytest
from shoald import processes, until, wait_for_copies

POINTS = [{"id": i, "vector": [i]} for i in range(10)]
CUT_OFF_S = 10


def create(node, name, replicas, shards):
    settings = {"shard_number": shards, "replication_factor": replicas}
    node.ok("PUT", f"/collections/{name}", {"vectors": {"size": 1, "distance": "Dot"}, **settings})
    node.ok("PUT", f"/collections/{name}/points?wait=true", {"points": POINTS})


def await_replicas(nodes, replicas, points):
    """Waits until so many replicas serve, and have applied so many points in all."""

    def held(node):
        lines = node.ok("GET", "/metrics").splitlines()
        return sum(float(x.split()[-1]) for x in lines if x.startswith("shoal_shard_points{"))

    until(lambda: sum(n.times_logged("a replica serves") for n in nodes) >= replicas, nodes)
    until(lambda: sum(map(held, nodes)) == points, nodes)


def search(node, name):
    return node.call("POST", f"/collections/{name}/points/query", {"query": [1]})


def assert_finds_all(node, name):
    status, answer = search(node, name)
    assert status == 200 and len(answer["result"]["points"]) == len(POINTS), answer


def is_refused(node, name):
    status, answer = search(node, name)
    assert status == 200 or f"of `{name}` did not answer" in str(answer), answer
    return status == 503


def test_one_of_three_refuses_and_one_of_two_serves_until_it_may_be_replaced(tmp_path):
    with processes(tmp_path, 3, "--replace-after", "25s") as nodes:
        wait_for_copies(nodes)
        create(nodes[0], "three", 3, 1)
        create(nodes[0], "two", 2, 1)
        await_replicas(nodes, 5, 5 * len(POINTS))
        alone = next(n for n in nodes if n.ok("GET", "/collections/two/cluster")["local_shards"])
        first, second = (n for n in nodes if n is not alone)
        with first.standing_still(), second.standing_still():
            cut = time.monotonic()

            def has_stopped():
                is_due = time.monotonic() - cut > CUT_OFF_S
                refuses = is_refused(alone, "three")
                assert refuses or not is_due
                return refuses

            until(has_stopped, [alone])
            assert_finds_all(alone, "two")
            until(lambda: is_refused(alone, "two"), [alone])
        until(lambda: search(alone, "three")[0] == search(alone, "two")[0] == 200, nodes)


@pytest.mark.parametrize("count", [2, 3])
def test_no_search_fails_after_the_loss_of_one_node(tmp_path, count):
    """The lost node has begun the cluster, and leads some shards. The searches go on through the
    elections, and for longer than a lease."""
    with processes(tmp_path, count) as nodes:
        names = {f"of-{replicas}": replicas for replicas in range(2, count + 1)}
        for name, replicas in names.items():
            create(nodes[0], name, replicas, 6)
        await_replicas(nodes, 6 * sum(names.values()), len(POINTS) * sum(names.values()))
        nodes[0].kill()
        lost = time.monotonic()

        def outlasts_lease():
            is_over = time.monotonic() - lost > CUT_OFF_S
            for node in nodes[1:]:
                for name in names:
                    assert_finds_all(node, name)
            return is_over

        until(outlasts_lease, nodes[1:])


def test_the_survivor_of_two_replicas_is_backed_up_and_a_lost_shard_is_named(tmp_path):
    with processes(tmp_path, 2) as (first, second):
        create(first, "two", 2, 2)
        create(first, "one", 1, 2)
        await_replicas([first, second], 4, 3 * len(POINTS))
        (remote,) = first.ok("GET", "/collections/one/cluster")["remote_shards"]
        second.kill()
        until(lambda: first.call("POST", "/collections/two/snapshots")[0] == 200, [first])
        named = f"shard {remote['shard_id']} of `one` did not answer"
        snapshot = first.call("POST", "/collections/one/snapshots")
        for status, answer in search(first, "one"), snapshot:
            assert status == 503 and named in str(answer) and "shard_missing" in str(answer)
        partial = first.call("POST", "/collections/one/points/query?partial=true", {"query": [1]})
        assert partial[1]["coverage"]["shards_missing"] == [remote["shard_id"]]
