"""Three processes, three shards of one collection."""

import random
import re
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from shoald import BIN, Shoald, processes, scaled, until

DIM = 16
POINTS = 600
PARTIAL = "/collections/c/points/query?partial=true"
LOST_NODE_SECONDS = scaled(2)
KNOWN_SECONDS = scaled(0.5)  # where it is known already that a node does not answer
HEALED_SECONDS = scaled(10)  # that it heals is the point; a busy machine takes its time


def vectors(seed, n):
    r = random.Random(seed)
    return [[r.gauss(0, 1) for _ in range(DIM)] for _ in range(n)]


@pytest.fixture
def cluster(tmp_path):
    with processes(tmp_path, 3) as nodes:
        yield nodes


def fill(node):
    data = vectors(7, POINTS)
    node.ok("PUT", "/collections/c", {"vectors": {"size": DIM, "distance": "Euclid"},
                                      "shard_number": 3, "replication_factor": 1})
    for at in range(0, POINTS, 100):
        points = [{"id": i, "vector": data[i], "payload": {"n": i}} for i in range(at, at + 100)]
        node.ok("PUT", "/collections/c/points?wait=true", {"points": points})
    return data


def timed(node, method, path, body):
    begin = time.monotonic()
    status, answer = node.call(method, path, body, timeout=90)
    return time.monotonic() - begin, status, answer


def assert_one_is_missing(answer):
    """Which shard it is."""
    coverage = answer["coverage"]
    assert (coverage["shards_asked"], coverage["shards_answered"]) == (3, 2)
    assert len(coverage["shards_missing"]) == 1
    return coverage["shards_missing"][0]


def wait_for_all_shards(node, query):
    """The first answer that covers them all."""
    begin = time.monotonic()
    while True:
        status, answer = node.call("POST", PARTIAL, query)
        assert status == 200, answer
        if answer["coverage"]["shards_answered"] == answer["coverage"]["shards_asked"]:
            return answer
        assert time.monotonic() - begin < HEALED_SECONDS


def nearest(data, q, k):
    order = sorted(range(len(data)), key=lambda i: sum((a - b) ** 2 for a, b in zip(data[i], q)))
    return order[:k]


def test_every_gateway_gives_the_exact_answer_over_all_shards(cluster):
    data = fill(cluster[1])
    for q in vectors(11, 10):
        want = nearest(data, q, 10)
        for node in cluster:
            status, answer = node.call("POST", "/collections/c/points/query",
                                       {"query": q, "limit": 10, "with_payload": True,
                                        "params": {"exact": True}})
            assert status == 200, answer
            got = answer["result"]["points"]
            assert [p["id"] for p in got] == want
            assert [p["payload"]["n"] for p in got] == want
            assert answer["coverage"] == {"shards_asked": 3, "shards_answered": 3}


def test_scroll_count_and_fetch_go_over_all_shards(cluster):
    fill(cluster[0])
    seen, offset = [], None
    while True:
        page = cluster[2].ok("POST", "/collections/c/points/scroll",
                             {"limit": 77, "offset": offset})
        seen += [p["id"] for p in page["points"]]
        offset = page["next_page_offset"]
        if offset is None:
            break
    assert seen == list(range(POINTS))
    assert cluster[1].ok("POST", "/collections/c/points/count", {})["count"] == POINTS
    got = cluster[1].ok("POST", "/collections/c/points", {"ids": [500, 3, 77777, 3, 42]})
    assert [p["id"] for p in got] == [500, 3, 42]


def test_a_lost_node_gives_a_partial_answer_that_says_so_and_heals(cluster):
    data = fill(cluster[0])
    cluster[2].kill()
    q = vectors(13, 1)[0]
    # The deadline is the default, a minute: a lost node must not be waited for so long.
    for _ in range(3):
        seconds, status, answer = timed(cluster[0], "POST", PARTIAL,
                                        {"query": q, "limit": 10, "params": {"exact": True}})
        assert status == 200, answer
        assert_one_is_missing(answer)
        assert len(answer["result"]["points"]) == 10
        assert seconds < LOST_NODE_SECONDS
    told = subprocess.run([BIN / "shoal", "--url", f"http://{cluster[0].http}", "--vector", str(q),
                           "search", "c", "--partial"], capture_output=True, text=True, check=True,
                          timeout=scaled(60))
    assert "1 of 3 shards did not answer" in told.stderr
    # All else needs every shard: an error, not a wrong answer.
    for method, path, body in (
            ("POST", "/collections/c/points/query", {"query": q}),
            ("POST", "/collections/c/points/count", {}),
            ("POST", "/collections/c/points/scroll", {"limit": 5}),
            ("PUT", "/collections/c/points?wait=true",
             {"points": [{"id": i, "vector": data[i], "payload": {"n": i}} for i in range(50)]})):
        seconds, status, answer = timed(cluster[0], method, path, body)
        assert status == 503, answer
        assert seconds < LOST_NODE_SECONDS
    cluster[2].start()
    answer = wait_for_all_shards(cluster[0],
                                 {"query": q, "limit": 10, "params": {"exact": True}})
    assert [p["id"] for p in answer["result"]["points"]] == nearest(data, q, 10)


def test_a_hung_node_is_waited_for_once_and_heals(cluster):
    """A process that stands still keeps its connections: nothing tells of it but its silence."""
    data = fill(cluster[0])
    query = {"query": data[0], "limit": 10, "params": {"exact": True}}
    write = {"points": [{"id": i, "vector": data[i], "payload": {"n": i}} for i in range(50)]}
    with cluster[2].standing_still():
        # The deadline is the default, a minute.
        seconds, status, answer = timed(cluster[0], "POST", PARTIAL, query)
        assert status == 200, answer
        missing = assert_one_is_missing(answer)
        assert seconds < scaled(5)
        for _ in range(20):
            seconds, status, answer = timed(cluster[0], "POST", PARTIAL, query)
            assert status == 200, answer
            assert assert_one_is_missing(answer) == missing
            assert len(answer["result"]["points"]) == 10
            assert seconds < KNOWN_SECONDS
        for method, path, body in (("POST", "/collections/c/points/query", query),
                                   ("POST", "/collections/c/points/count", {}),
                                   ("PUT", "/collections/c/points?wait=true", write)):
            seconds, status, answer = timed(cluster[0], method, path, body)
            assert status == 503, answer
            assert seconds < KNOWN_SECONDS
        assert "shoal_peers_silent 1\n" in cluster[0].call("GET", "/metrics")[1]
    answer = wait_for_all_shards(cluster[0], query)
    assert [p["id"] for p in answer["result"]["points"]] == nearest(data, data[0], 10)
    cluster[0].ok("PUT", "/collections/c/points?wait=true", write)


def test_searches_go_on_while_the_only_catalog_is_away(tmp_path):
    """Of two processes the first alone has it."""
    with processes(tmp_path, 2) as nodes:
        fill(nodes[1])
        nodes[0].kill()
        seconds, status, answer = timed(nodes[1], "POST", PARTIAL,
                                        {"query": vectors(17, 1)[0], "limit": 5})
        assert status == 200 and answer["coverage"]["shards_answered"] > 0
        assert seconds < LOST_NODE_SECONDS
        body = {"vectors": {"size": 4, "distance": "Dot"}}
        seconds, status, answer = timed(nodes[1], "PUT", "/collections/d", body)
        assert status == 503, answer
        assert seconds < LOST_NODE_SECONDS
        nodes[0].start()
        # The other notices by its next try that it is back; until then it refuses at once.
        begin = time.monotonic()
        while nodes[1].call("PUT", "/collections/d", body)[0] != 200:
            assert time.monotonic() - begin < HEALED_SECONDS
            time.sleep(0.02)


def in_flight(node):
    metrics = node.call("GET", "/metrics")[1]
    return int(re.search(r"^shoal_http_requests_in_flight (\d+)", metrics, re.M)[1])


def test_changes_that_wait_for_a_hung_catalog_hold_up_no_search(tmp_path):
    threads = 2
    with Shoald(tmp_path / "a", roles="catalog", name="a") as catalog, \
            Shoald(tmp_path / "b", roles="gateway,node", join=catalog.nng, name="b",
                   args=("--threads", threads)) as node:
        data = fill(node)
        changes = [threading.Thread(target=node.call,
                                    args=("DELETE", f"/collections/{i}?timeout=8"))
                   for i in range(threads)]
        try:
            with catalog.standing_still():
                begin = time.monotonic()
                for change in changes:
                    change.start()
                while in_flight(node) <= threads:  # this request is one more
                    time.sleep(0.01)
                node.ok("POST", "/collections/c/points/query", {"query": data[0], "limit": 5})
                assert time.monotonic() - begin < scaled(4)
        finally:
            for change in changes:
                change.join()


def test_searches_that_wait_for_a_node_hold_up_no_other(tmp_path):
    clients = 12
    with Shoald(tmp_path / "a", name="a", args=("--threads", 2)) as first:
        first.ok("PUT", "/collections/near", {"vectors": {"size": DIM, "distance": "Dot"},
                                              "replication_factor": 1})
        with Shoald(tmp_path / "b", roles="node", join=first.nng, name="b") as second, \
                ThreadPoolExecutor(clients) as pool:
            query = {"query": fill(first)[0]}

            def is_answered_beside_them():
                """A node that stands still is soon given up, so a slow machine tries again."""
                with second.standing_still():
                    far = [pool.submit(first.call, "POST", PARTIAL, query)
                           for _ in range(clients)]
                    until(lambda: in_flight(first) > clients or any(f.done() for f in far))
                    first.ok("POST", "/collections/near/points/query", query)
                    all_wait = in_flight(first) > clients
                assert [f.result()[0] for f in far] == [200] * clients
                return all_wait

            until(is_answered_beside_them, seconds=30)


@pytest.mark.parametrize("text_bytes, rounds", [(400, 1), (40_000, 2)])
def test_small_payloads_come_with_the_hits(cluster, text_bytes, rounds):
    def reads():
        return sum(int(n) for node in cluster for n in re.findall(
            r"^shoal_shard_reads_total\S* (\d+)", node.call("GET", "/metrics")[1], re.M))

    data = fill(cluster[0])
    query = {"query": data[0], "limit": 10}
    best = [p["id"] for p in cluster[0].ok("POST", "/collections/c/points/query", query)["points"]]
    text = "x" * text_bytes
    cluster[0].ok("POST", "/collections/c/points/payload?wait=true",
                  {"points": best[:1], "payload": {"text": text}})
    costs = []
    for _ in range(3):  # Background work may read, too.
        before = reads()
        hits = cluster[0].ok("POST", "/collections/c/points/query", {**query, "with_payload": True})
        costs.append(reads() - before)
        assert [p["payload"] for p in hits["points"]] == [{"n": best[0], "text": text},
                                                          *({"n": n} for n in best[1:])]
    assert min(costs) == 3 * rounds


def test_the_process_with_the_catalog_ends_while_others_follow_it(cluster):
    fill(cluster[1])
    for node in cluster:
        code, seconds = node.stop()
        assert code == 0 and seconds < scaled(5)


def test_a_client_that_loses_the_race_to_create_a_collection_can_use_it(cluster):
    def create_and_write(node, path):
        created = node.call("PUT", path, {"vectors": {"size": 1, "distance": "Dot"}})[0]
        written = node.call("PUT", f"{path}/points", {"points": [{"id": 1, "vector": [1]}]})[0]
        return created, written in (200, 503)  # A shard may still be opening, but it exists.

    with ThreadPoolExecutor(6) as threads:
        for i in range(20):
            outcomes = threads.map(create_and_write, cluster * 2, [f"/collections/c{i}"] * 6)
            assert sorted(outcomes) == [(200, True)] + [(409, True)] * 5
