"""The distance and the data type of vectors change while others write and search, and while
processes are killed: each answer is right by one distance, in all shards alike."""

import random
import threading
import time

import numpy as np
import pytest
from shoald import Beside, Shoald, processes, restart, rounds, scaled

C = "/collections/c"
DIM, POINTS, K = 12, 4500, 5
ROWS = np.random.default_rng(4).normal(size=(POINTS, DIM)).astype(np.float32)
ROWS *= np.random.default_rng(5).uniform(0.2, 4, size=(POINTS, 1)).astype(np.float32)


def best(rows, query, distance):
    """The scores of the K best."""
    if distance == "Euclid":
        return np.sort(np.linalg.norm(rows - query, axis=1))[:K]
    if distance == "Manhattan":
        return np.sort(np.abs(rows - query).sum(axis=1))[:K]
    scores = rows @ query
    if distance == "Cosine":
        scores /= np.linalg.norm(rows, axis=1) * np.linalg.norm(query)
    return -np.sort(-scores)[:K]


def search(node, query, name="c", **more):
    body = {"query": query.tolist(), "limit": K, "params": {"hnsw_ef": 2000}, **more}
    return [h["score"] for h in node.ok("POST", f"/collections/{name}/points/query",
                                        body)["points"]]


def is_right(scores, query, distance):
    """As far as halves can tell."""
    return len(scores) == K and np.allclose(scores, best(ROWS, query, distance), rtol=3e-3,
                                            atol=2e-2)


def put(node, ids, name="c"):
    node.ok("PUT", f"/collections/{name}/points?wait=true", {
        "points": [{"id": i, "vector": ROWS[i].tolist()} for i in ids]})


def fill(node, shards, distance="Dot"):
    node.ok("PUT", C, {"vectors": {"size": DIM, "distance": distance}, "shard_number": shards,
                       "replication_factor": 1,
                       "shoal": {"seal_rows": 600, "index": "hnsw"}})
    for at in range(0, POINTS, 500):
        put(node, range(at, at + 500))
    node.ok("POST", "/v1/collections/c/optimize", {})
    put(node, range(0, POINTS, 40))  # these grow


def change(node, **settings):
    return node.ok("PATCH", C, {"vectors": {"": settings}})


def wait_green(node, name="c"):
    deadline = time.monotonic() + scaled(300)  # its builders give way to all other work
    while node.ok("GET", f"/collections/{name}")["status"] != "green":
        assert time.monotonic() < deadline
        time.sleep(0.02)


def wait_whole(nodes):
    """Until each has found all shards again."""
    deadline = time.monotonic() + scaled(30)
    for node in nodes:
        answered = 0
        while answered < len(nodes):
            assert time.monotonic() < deadline
            status, answer = node.call("POST", f"{C}/points/query", {"query": ROWS[0].tolist()})
            answered = answer["coverage"]["shards_answered"] if status == 200 else 0


# For each change. Under a writer that never ends, a slow machine's shards never turn green.
WRITES = 200


class Others(Beside):
    """Threads that search through a node, or write what is there already, until told to end."""

    def __init__(self, nodes):
        self.distances = {"Dot"}  # by which an answer of the first node may be right now
        self.wrong, self.searches, self.writes = [], 0, 0
        self.writes_max = WRITES
        jobs = [(self.search, nodes[0], True), (self.search, nodes[-1], False),
                (self.write, nodes[1])]
        super().__init__(*(threading.Thread(target=self.run, args=job) for job in jobs))

    def run(self, job, *args):
        r = random.Random(6)
        while not self.stop.wait(rounds(0.01, 0)):  # A pause leaves time to the builders.
            try:
                job(r, *args)
            except Exception as e:  # noqa: BLE001
                self.wrong.append(repr(e))

    def search(self, r, node, first):
        query = ROWS[r.randrange(POINTS)] + 0.1
        before = set(self.distances)
        scores = search(node, query)
        allowed = before | self.distances if first else {"Dot", "Euclid", "Manhattan", "Cosine"}
        if not any(is_right(scores, query, d) for d in allowed):
            self.wrong.append((first, allowed, scores))
        self.searches += 1

    def write(self, r, node):
        if self.writes >= self.writes_max:
            self.stop.wait(0.01)
            return
        put(node, r.sample(range(POINTS), 20))
        self.writes += 1


def test_each_answer_is_right_by_one_distance(tmp_path):
    with processes(tmp_path, 3) as nodes:
        fill(nodes[0], 3)
        with Others(nodes) as others:
            for distance in "Euclid", "Cosine", "Manhattan", "Dot":
                others.distances = others.distances | {distance}
                others.writes_max = others.writes + WRITES
                change(nodes[0], distance=distance)
                others.distances = {distance}
                for i in range(5):
                    assert is_right(search(nodes[0], ROWS[i]), ROWS[i], distance)
                assert nodes[0].ok("GET", C)["config"]["params"]["vectors"]["distance"] == distance
                wait_green(nodes[0])
                assert is_right(search(nodes[0], ROWS[7]), ROWS[7], distance)
        assert others.wrong == []
        assert others.searches > 20 and others.writes > 5
        nodes[0].ok("POST", "/v1/collections/c/verify", {})


def test_a_change_outlives_a_kill(tmp_path):
    with processes(tmp_path, 3) as nodes:
        fill(nodes[0], 3)
        for distance, datatype in (("Cosine", "float16"), ("Euclid", "float16"),
                                   ("Euclid", "float32"), ("Dot", "float16")):
            change(nodes[0], distance=distance, datatype=datatype)
            restart(nodes)  # in the middle of building
            wait_whole(nodes)
            vectors = nodes[1].ok("GET", C)["config"]["params"]["vectors"]
            assert (vectors["distance"], vectors["datatype"]) == (distance, datatype)
            for i in range(20):
                assert is_right(search(nodes[i % 3], ROWS[i]), ROWS[i], distance)
        wait_green(nodes[0])
        assert is_right(search(nodes[2], ROWS[3]), ROWS[3], "Dot")
        nodes[0].ok("POST", "/v1/collections/c/verify", {})
        assert nodes[0].ok("GET", C)["points_count"] == POINTS


def test_a_shard_that_was_away_takes_the_change(tmp_path):
    with processes(tmp_path, 3) as nodes:
        fill(nodes[0], 3)
        nodes[2].kill()
        status, answer = nodes[0].call("PATCH", f"{C}?timeout=2",
                                       {"vectors": {"": {"distance": "Euclid"}}})
        assert status >= 500 and "not all of its shards know it yet" in str(answer), answer
        nodes[2].start()
        wait_whole(nodes)
        assert is_right(search(nodes[2], ROWS[5]), ROWS[5], "Euclid")
        change(nodes[0], distance="Euclid")
        assert is_right(search(nodes[0], ROWS[6]), ROWS[6], "Euclid")
        wait_green(nodes[0])
        nodes[0].ok("POST", "/v1/collections/c/verify", {})


@pytest.fixture
def server(tmp_path):
    with Shoald(tmp_path / "data") as running:
        yield running


def test_a_snapshot_in_the_middle_is_whole(server):
    fill(server, 3)
    change(server, distance="Cosine", datatype="float16")
    made = server.ok("POST", f"{C}/snapshots")
    at = f"file://{server.data}/snapshots/c/{made['name']}"
    change(server, distance="Euclid")
    server.ok("PUT", "/collections/copy/snapshots/recover", {"location": at})
    assert is_right(search(server, ROWS[1], "copy"), ROWS[1], "Cosine")
    assert is_right(search(server, ROWS[1]), ROWS[1], "Euclid")
    server.ok("PUT", f"{C}/snapshots/recover", {"location": at})  # over what has changed since
    assert is_right(search(server, ROWS[2]), ROWS[2], "Cosine")
    for name in "copy", "c":
        wait_green(server, name)
        assert is_right(search(server, ROWS[4], name), ROWS[4], "Cosine")
        server.ok("POST", f"/v1/collections/{name}/verify", {})


def test_vectors_are_given_back_as_their_datatype_has_them(server):
    fill(server, 2)
    change(server, datatype="float16", distance="Cosine")

    def stored():
        points = server.ok("POST", f"{C}/points", {"ids": list(range(100)), "with_vector": True})
        return np.array([p["vector"] for p in sorted(points, key=lambda p: p["id"])],
                        dtype=np.float32)

    halves = ROWS[:100].astype(np.float16).astype(np.float32)
    assert np.array_equal(stored(), halves)
    wait_green(server)
    assert np.array_equal(stored(), halves)
    change(server, datatype="float32")
    wait_green(server)
    assert np.array_equal(stored(), halves)


def test_bytes_become_floats_for_the_next_write(server):
    server.ok("PUT", C, {"vectors": {"size": 2, "distance": "Cosine", "datatype": "uint8"}})
    server.ok("PUT", f"{C}/points?wait=true", {"points": [{"id": 1, "vector": [3, 200]}]})
    change(server, datatype="float32")
    server.ok("PUT", f"{C}/points?wait=true", {"points": [{"id": 2, "vector": [-1.5, 0.25]}]})
    points = server.ok("POST", f"{C}/points", {"ids": [1, 2], "with_vector": True})
    assert [p["vector"] for p in points] == [[3, 200], [-1.5, 0.25]]
    hits = server.ok("POST", f"{C}/points/query", {"query": [30, 2000]})["points"]
    assert [h["id"] for h in hits] == [1, 2] and abs(hits[0]["score"] - 1) < 1e-6


def test_vectors_with_names_change_alone(server):
    """One of several vectors a point, and a plain one."""
    server.ok("PUT", C, {"vectors": {
        "many": {"size": 3, "distance": "Dot", "multivector_config": {"comparator": "max_sim"}},
        "one": {"size": 2, "distance": "Euclid"}}, "shoal": {"seal_rows": 500}})
    r = np.random.default_rng(8)
    many = [r.uniform(1, 9, size=(1 + i % 3, 3)).round(2) for i in range(900)]
    for at in range(0, 900, 300):
        server.ok("PUT", f"{C}/points?wait=true", {"points": [
            {"id": i, "vector": {"many": many[i].tolist(), "one": [i, 1]}}
            for i in range(at, at + 300)]})
    server.ok("POST", "/v1/collections/c/optimize", {})
    server.ok("PATCH", C, {"vectors": {"many": {"distance": "Cosine", "datatype": "float16"}}})
    query = np.array([[1.0, 2, 9], [7, 1, 1]])
    unit = query / np.linalg.norm(query, axis=1, keepdims=True)
    truth = [(unit @ (m / np.linalg.norm(m, axis=1, keepdims=True)).T).max(axis=1).sum()
             for m in many]
    for _ in range(2):
        hits = server.ok("POST", f"{C}/points/query", {
            "query": query.tolist(), "using": "many", "limit": 5})["points"]
        assert np.allclose([h["score"] for h in hits], np.sort(truth)[::-1][:5], atol=2e-3)
        hit, = server.ok("POST", f"{C}/points/query", {
            "query": [70.2, 1], "using": "one", "limit": 1})["points"]
        assert hit["id"] == 70
        wait_green(server)
    server.ok("POST", "/v1/collections/c/verify", {})


@pytest.mark.parametrize("distance, settings, says", [
    ("Cosine", {"distance": "Dot"}, "scaled its vectors to length 1"),
    ("Cosine", {"datatype": "uint8"}, "whole numbers"),
    ("Dot", {"datatype": "uint8"}, "whole numbers"),
    ("Dot", {"size": 3}, "nothing that can be changed"),
])
def test_what_would_lose_vectors_is_refused(server, distance, settings, says):
    server.ok("PUT", C, {"vectors": {"size": 2, "distance": distance}})
    before = server.ok("GET", C)["config"]
    status, answer = server.call("PATCH", C, {"vectors": {"": settings}})
    assert status == 422 and says in str(answer), answer
    assert server.ok("GET", C)["config"] == before


def test_no_distance_goes_by_an_inner_name(server):
    server.ok("PUT", C, {"vectors": {"size": 2, "distance": "Dot"}})
    for body in {"": {"distance": "CosineRaw"}}, {"": {"distance": 1}}:
        status, answer = server.call("PATCH", C, {"vectors": body})
        assert status == 400 and "Manhattan" in str(answer), answer
