"""The replicas of idle shards send no heartbeats, and still replace a leader that is gone."""

import re
import time

from shoald import processes, scaled, wait_for_copies

SHARDS = 6


def wait_quiescent(nodes, count):
    def quiescent(node):
        _, text = node.call("GET", "/metrics")
        return int(re.search(r"^shoal_replicas_quiescent (\d+)", text, re.MULTILINE)[1])

    deadline = time.monotonic() + scaled(60)
    for node in nodes:
        while quiescent(node) != count:
            assert time.monotonic() < deadline, node.tail()
            time.sleep(0.05)  # polls the progress of other processes


def test_idle_replicas_elect_a_leader_though_nobody_asks(tmp_path):
    with processes(tmp_path, 3) as nodes:
        wait_for_copies(nodes)
        a, b, c = nodes
        a.ok("PUT", "/collections/c", {"vectors": {"size": 1, "distance": "Dot"},
                                       "shard_number": SHARDS, "replication_factor": 3})
        wait_quiescent(nodes, SHARDS)
        # Replicas are quiescent only under a leader whose process answers.
        a.kill()
        b.kill()
        wait_quiescent([c], 0)
        b.start()
        wait_quiescent([b, c], SHARDS)
        b.ok("PUT", "/collections/c/points?wait=true",
             {"points": [{"id": i, "vector": [i]} for i in range(100)]})
        a.start()
        wait_quiescent(nodes, SHARDS)
        # A leader lets a follower be quiescent only when that has applied every entry.
        b.kill()
        c.kill()
        assert a.ok("POST", "/collections/c/points/count", {"exact": True})["count"] == 100
