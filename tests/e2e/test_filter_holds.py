"""What a filtered search brings matches its filter, also while points change hands: between the
search and the fetch of the payloads a point may have become another tenant's."""

import os
import random
import threading

import pytest
from shoald import Shoald, layouts, rounds

SEED = int(os.environ["SHOAL_TEST_SEED"])
C = "/collections/c"
POINTS, SEARCHES = 60, rounds(600, 1500)


def change_hands(server, stop):
    draw = random.Random(SEED)
    while not stop.is_set():
        points = draw.sample(range(POINTS), 20)
        server.ok("POST", f"{C}/points/payload?wait=true",
                  {"payload": {"tenant": draw.choice("ab")}, "points": points})


def queries(only):
    """The filter where it may stand: over the whole query, or in its prefetches alone."""
    along, across = ({"query": v, "filter": only, "limit": 30} for v in ([1, 0], [0, 1]))
    return [{"query": [1, 0], "filter": only},
            {"prefetch": [along, across], "query": {"fusion": "rrf"}},
            {"prefetch": along, "query": [0, 1]}]


@pytest.mark.parametrize("shards", layouts(1, 3))
def test_no_answer_shows_what_its_filter_forbids(tmp_path, shards):
    print(f"SHOAL_TEST_SEED={SEED}")
    with Shoald(tmp_path / "data") as server:
        server.ok("PUT", C, {"vectors": {"size": 2, "distance": "Dot"}, "shard_number": shards})
        points = [{"id": i, "vector": [i, 1], "payload": {"tenant": "a"}} for i in range(POINTS)]
        server.ok("PUT", f"{C}/points?wait=true", {"points": points})
        stop = threading.Event()
        writer = threading.Thread(target=change_hands, args=(server, stop))
        writer.start()
        found = 0
        try:
            for i in range(SEARCHES):
                only = {"must": [{"key": "tenant", "match": {"value": "ab"[i % 2]}}]}
                body = {**queries(only)[i // 2 % 3], "limit": 30, "with_payload": True}
                hits = server.ok("POST", f"{C}/points/query", body)["points"]
                assert {h["payload"]["tenant"] for h in hits} <= {"ab"[i % 2]}
                found += len(hits)
        finally:
            stop.set()
            writer.join()
        assert found > SEARCHES
