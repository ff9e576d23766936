"""A replica that hears no other stops answering reads, unless it must have every write."""

from shoald import processes, until, wait_for_copies

POINTS = [{"id": i, "vector": [i]} for i in range(10)]


def search(node, name):
    return node.call("POST", f"/collections/{name}/points/query?timeout=3", {"query": [1]})


def test_one_of_three_refuses_and_one_of_two_serves_until_it_may_be_replaced(tmp_path):
    with processes(tmp_path, 3, "--replace-after", "25s") as nodes:
        wait_for_copies(nodes)
        for name, replicas in (("three", 3), ("two", 2)):
            settings = {"shard_number": 1, "replication_factor": replicas}
            settings["vectors"] = {"size": 1, "distance": "Dot"}
            nodes[0].ok("PUT", f"/collections/{name}", settings)
            nodes[0].ok("PUT", f"/collections/{name}/points?wait=true", {"points": POINTS})
        alone = next(n for n in nodes if n.ok("GET", "/collections/two/cluster")["local_shards"])
        until(lambda: alone.times_logged("a replica serves") >= 2, nodes)
        first, second = (n for n in nodes if n is not alone)
        with first.standing_still(), second.standing_still():
            until(lambda: search(alone, "three")[0] == 503, [alone], 20)
            status, answer = search(alone, "two")
            assert status == 200 and len(answer["result"]["points"]) == len(POINTS), answer
            until(lambda: search(alone, "two")[0] == 503, [alone], 40)
        until(lambda: search(alone, "three")[0] == search(alone, "two")[0] == 200, nodes)
